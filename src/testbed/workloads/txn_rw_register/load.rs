//! `txn-rw-register`: transactions of one to four steps. Each step reads or writes a register.

use hubcast::json::{Json, Object};

use super::checker::{Registers, Step};
use crate::workloads::keys::Pool;
use crate::workloads::transactions::Consistency;
use crate::workloads::transactions::steps::{self, Decoded};
use crate::workloads::{Draws, Load, Operation, Problems, Verdict, elements};
use crate::world::rng::Rng;

/// The maximum number of steps of an answer that is recorded unchanged. A final read has a step for
/// each key of the run.
const MAX_RECORDED: usize = 40;

/// The clients that write each value to a key once, and their checker.
#[derive(Debug)]
pub struct Txn {
    pool: Pool,
    max_steps: u64,
    checker: Registers,
    problems: Problems,
}

fn encode_steps(steps: &[Step]) -> Json<'static> {
    let value = |value: Option<i64>| value.map_or(Json::Null, Json::Int);
    steps::encode(steps.iter().map(|step| match *step {
        Step::Read(key, number) => ("r", key, value(number)),
        Step::Write(key, number) => ("w", key, value(number)),
        Step::Other(_) => unreachable!("all values in requests are integers"),
    }))
}

/// Returns a step of an answer, or `None` if it has an unknown form. Its value may be any JSON.
fn decode_step(kind: &str, key: i64, value: &Json<'_>) -> Option<Step> {
    let integer = match value {
        Json::Null => Some(None),
        value => value.as_int().map(Some),
    };
    match (kind, integer) {
        ("r", Some(value)) => Some(Step::Read(key, value)),
        ("w", Some(value)) => Some(Step::Write(key, value)),
        ("r" | "w", None) => Some(Step::Other(key)),
        _ => None,
    }
}

impl Txn {
    /// Clients whose transactions must follow this consistency model.
    pub fn new(consistency: Consistency, draws: Draws) -> Txn {
        Txn {
            pool: Pool::new(draws),
            max_steps: draws.max_steps,
            checker: Registers::new(consistency),
            problems: Problems::default(),
        }
    }

    fn begin(&mut self, client: usize, steps: Vec<Step>) -> Operation {
        let txn = encode_steps(&steps);
        steps::operation(self.checker.begin_txn(client, steps), txn)
    }
}

impl Load for Txn {
    fn kinds(&self) -> &'static [&'static str] {
        &["txn"]
    }

    fn has_final_phase(&self) -> bool {
        false
    }

    fn has_reusable_clients(&self) -> bool {
        true
    }

    fn next_operation(&mut self, client: usize, rng: &mut Rng) -> Operation {
        let steps = self.pool.draw_txn(self.max_steps, rng).into_iter();
        let steps = steps.map(|(key, value)| match value {
            Some(value) => Step::Write(key, Some(value)),
            None => Step::Read(key, None),
        });
        let steps = steps.collect();
        self.begin(client, steps)
    }

    fn replay(&mut self, client: usize, _kind: usize, request: &Json<'_>) -> Option<Operation> {
        let steps = steps::decode(request, decode_step).ok()?.steps;
        Some(self.begin(client, steps))
    }

    /// A read of all keys. Maelstrom makes no final reads here. Only the testbed's own rules need
    /// them.
    fn final_operation(&mut self, client: usize, count: usize) -> Option<Operation> {
        if count > 0 {
            return None;
        }
        let keys = 0..self.pool.count();
        Some(self.begin(client, keys.map(|key| Step::Read(key, None)).collect()))
    }

    fn handle_begin(&mut self, operation: &Operation) {
        let number = operation.id as usize;
        self.checker.handle_begin(number, operation.begun);
    }

    fn answer_fields(&self, _kind: usize) -> &'static [&'static str] {
        &["txn"]
    }

    fn handle_ok(&mut self, operation: &Operation, body: &Json<'_>) -> Result<(), String> {
        let Decoded { steps, other_key } = steps::decode(body, decode_step)?;
        if let Some(key) = other_key {
            let problem = steps::other_key_problem(operation, &key);
            self.problems.add_about(problem);
            self.checker.handle_other_key();
        }
        let when = [operation.begun, operation.ended];
        (self.checker).handle_txn_ok(
            when,
            &operation.node,
            operation.is_final,
            operation.id as usize,
            steps,
        );
        Ok(())
    }

    fn handle_refusal(&mut self, operation: &Operation, code: i64) {
        self.checker.handle_refusal(operation.id as usize, code);
    }

    fn write_answer(&self, body: &Json<'_>, line: &mut Object<'_>) {
        if let Some(steps) = body.get("txn") {
            line.value("shown", steps);
        }
    }

    fn shorten(&self, body: &Json<'_>) -> Option<Json<'static>> {
        let count = elements(body.get("txn")?)?.len();
        (count > MAX_RECORDED).then(|| crate::workloads::count("txn_ok", count))
    }

    fn verdict(&self) -> Verdict {
        let mut verdict = self.checker.verdict();
        verdict.problems.append(&self.problems);
        verdict
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::workloads::Rule;
    use crate::workloads::tests::{encode_body, executed, problems};

    /// The problems of a run against nodes with one state. `sees` returns the state that a
    /// transaction at node 1 reads. Its arguments are the transaction's number, the real state, and
    /// the state before the last write.
    fn run(
        sees: impl Fn(usize, &BTreeMap<i64, i64>, &BTreeMap<i64, i64>) -> BTreeMap<i64, i64>,
    ) -> Vec<String> {
        let (mut state, mut half) = (BTreeMap::new(), BTreeMap::new());
        let mut count = 0;
        problems(
            &mut Txn::new(Consistency::READ_COMMITTED, Draws::default()),
            |node, request| {
                let decoded = steps::decode(request, decode_step);
                let mut steps = decoded.expect("steps").steps;
                let mut seen = match node {
                    1 => sees(count, &state, &half),
                    _ => state.clone(),
                };
                count += 1;
                for step in &mut steps {
                    match step {
                        Step::Read(key, value) => *value = seen.get(key).copied(),
                        Step::Write(key, value) => {
                            half = state.clone();
                            let value = value.expect("requests write values");
                            seen.insert(*key, value);
                            state.insert(*key, value);
                        }
                        Step::Other(_) => panic!("requests have only integers"),
                    }
                }
                encode_body("txn_ok", |body| body.value("txn", &encode_steps(&steps)))
            },
        )
    }

    #[test]
    fn no_transaction_has_more_steps_than_the_maximum() {
        let draws = Draws {
            max_steps: 2,
            ..Draws::default()
        };
        let mut txn = Txn::new(Consistency::READ_COMMITTED, draws);
        let mut rng = Rng::new(1, "clients");
        let longest = (0..100).map(|_| {
            let body = Json::Object(vec![(
                "txn".into(),
                txn.next_operation(0, &mut rng).fields[0].1.clone(),
            )]);
            steps::decode(&body, decode_step)
                .expect("steps")
                .steps
                .len()
        });
        assert_eq!(longest.max(), Some(2));
    }

    #[test]
    fn nodes_that_run_one_transaction_after_the_other_are_valid() {
        assert_eq!(run(|_, state, _| state.clone()), [""; 0]);
    }

    #[test]
    fn a_node_that_shows_only_a_part_of_a_transaction_is_caught() {
        let problems = run(|count, state, half| if count < 900 { half } else { state }.clone());
        let torn = |problem: &String| problem.contains(" is torn: it saw T");
        let intermediate = |problem: &String| problem.ends_with("before it finished (G1b)");
        assert!(problems.iter().any(torn), "{problems:?}");
        assert!(problems.iter().any(intermediate), "{problems:?}");
    }

    #[test]
    fn a_node_that_loses_a_key_is_caught() {
        let problems = run(|_, state, _| {
            let mut state = state.clone();
            state.retain(|key, _| *key != 9);
            state
        });
        let differs =
            |problem: &String| problem.starts_with("final reads of key 9 differ: n0 returned ");
        assert!(problems.iter().any(differs), "{problems:?}");
    }

    /// The result of this answer to a transaction that reads key 1, and the problems by Maelstrom's
    /// rules that name the answer.
    fn answer(txn: &str) -> (Result<(), String>, Vec<String>) {
        let mut load = Txn::new(Consistency::READ_COMMITTED, Draws::default());
        let operation = executed(load.begin(0, vec![Step::Read(1, None)]));
        assert!(
            !operation.is_idempotent,
            "the outcome is unknown without an answer"
        );
        let body = format!(r#"{{"txn":{txn}}}"#);
        let body = Json::parse(body.as_bytes()).expect("JSON");
        let result = load.handle_ok(&operation, &body);
        (result, load.problems.select(&[Rule::Maelstrom]))
    }

    #[test]
    fn a_value_may_be_any_json_and_a_key_must_be_an_integer() {
        for txn in [r#"[["r",1,"x"]]"#, r#"[["r",1,[1.5]]]"#, "null", "[]"] {
            assert_eq!(answer(txn), (Ok(()), vec![]), "{txn}");
        }
        let (result, problems) = answer(r#"[["r","1",null]]"#);
        assert_eq!(result, Ok(()));
        assert_eq!(
            problems,
            [r#"n0 replied to T0 with the key "1", but all keys in requests are integers"#]
        );
    }

    #[test]
    fn an_answer_without_steps_is_refused() {
        for txn in ["{}", "1", "[1]", r#"[["r",1]]"#, r#"[["append",1,2]]"#] {
            assert!(answer(txn).0.is_err(), "{txn}");
        }
    }
}
