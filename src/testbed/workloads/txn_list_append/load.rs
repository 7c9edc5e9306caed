//! `txn-list-append`: transactions of one to four steps. Each step reads a list or appends to it.

use std::collections::BTreeMap;

use hubcast::json::{Json, Object};

use super::checker::{Lists, Step};
use crate::workloads::keys::Pool;
use crate::workloads::transactions::Consistency;
use crate::workloads::transactions::steps::{self, Decoded};
use crate::workloads::{Draws, Load, Operation, Problems, Verdict, elements};
use crate::world::rng::Rng;

/// The maximum number of keys in one final read.
const LAST_KEYS: usize = 100;

/// The clients that append each element to a key once, and their checker.
#[derive(Debug)]
pub struct TxnListAppend {
    pool: Pool,
    max_steps: u64,
    checker: Lists,
    /// The steps of the transactions without an answer.
    requested: BTreeMap<usize, Vec<Step>>,
    problems: Problems,
}

/// Returns a step of an answer, or `None` if it has an unknown form. Its elements may be any JSON.
fn decode_step(kind: &str, key: i64, value: &Json<'_>) -> Option<Step> {
    let step = match kind {
        "r" => {
            let elements = elements(value)?.iter().map(Json::as_int);
            let elements = elements.collect::<Option<Vec<i64>>>();
            elements.map(|elements| Step::Read(key, elements))
        }
        "append" => value.as_int().map(|element| Step::Append(key, element)),
        _ => return None,
    };
    Some(step.unwrap_or(Step::Other(key)))
}

impl TxnListAppend {
    /// Clients whose transactions must follow these consistency models.
    pub fn new(consistency: Consistency, draws: Draws) -> TxnListAppend {
        TxnListAppend {
            pool: Pool::new(draws),
            max_steps: draws.max_steps,
            checker: Lists::new(consistency),
            requested: BTreeMap::new(),
            problems: Problems::default(),
        }
    }

    fn begin(&mut self, client: usize, steps: Vec<Step>) -> Operation {
        let number = self.checker.begin_txn(client, &steps);
        let txn = steps::encode(steps.iter().map(|step| match *step {
            Step::Read(key, _) => ("r", key, Json::Null),
            Step::Append(key, element) => ("append", key, Json::Int(element)),
            Step::Other(_) => unreachable!("all elements in requests are integers"),
        }));
        self.requested.insert(number, steps);
        steps::operation(number, txn)
    }
}

impl Load for TxnListAppend {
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
        let steps = steps.map(|(key, element)| match element {
            Some(element) => Step::Append(key, element),
            None => Step::Read(key, Vec::new()),
        });
        self.begin(client, steps.collect())
    }

    fn replay(&mut self, client: usize, _kind: usize, request: &Json<'_>) -> Option<Operation> {
        let steps = steps::decode(request, decode_step).ok()?.steps;
        Some(self.begin(client, steps))
    }

    /// Reads of all keys. Maelstrom makes no final reads here. Only the testbed's own rule needs
    /// them.
    fn final_operation(&mut self, client: usize, count: usize) -> Option<Operation> {
        let keys = (0..self.pool.count())
            .skip(count * LAST_KEYS)
            .take(LAST_KEYS);
        let steps: Vec<Step> = keys.map(|key| Step::Read(key, Vec::new())).collect();
        (!steps.is_empty()).then(|| self.begin(client, steps))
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
        let (node, number) = (&operation.node, operation.id as usize);
        if let Some(key) = other_key {
            let problem = steps::other_key_problem(operation, &key);
            self.problems.add_about(problem);
            self.checker.handle_other_key();
        }
        let requested = self.requested.remove(&number).unwrap_or_default();
        match operation.is_final {
            true => self.checker.handle_final_read(node, number, steps),
            false => self.checker.handle_txn_ok(node, number, &requested, &steps),
        }
        Ok(())
    }

    fn handle_refusal(&mut self, operation: &Operation, code: i64) {
        self.requested.remove(&(operation.id as usize));
        self.checker.handle_refusal(operation.id as usize, code);
    }

    fn write_answer(&self, body: &Json<'_>, line: &mut Object<'_>) {
        if let Some(steps) = body.get("txn") {
            line.value("shown", steps);
        }
    }

    fn verdict(&self) -> Verdict {
        let mut verdict = self.checker.verdict();
        verdict.problems.append(&self.problems);
        verdict
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::workloads::Rule;
    use crate::workloads::tests::{encode_body, executed, problems};

    type Lists = BTreeMap<i64, Vec<i64>>;

    /// The problems of a run against nodes with one state. `sees` returns the state that a
    /// transaction at node 1 reads, from the real state and the one before the last transaction.
    fn run(sees: impl Fn(&Lists, &Lists) -> Lists) -> Vec<String> {
        let (mut lists, mut before) = (Lists::new(), Lists::new());
        let mut load = TxnListAppend::new(Consistency::STRICT_SERIALIZABLE, Draws::default());
        problems(&mut load, |node, request| {
            let mut seen = match node {
                1 => sees(&lists, &before),
                _ => lists.clone(),
            };
            before = lists.clone();
            let steps = steps::decode(request, decode_step).expect("steps").steps;
            let done = steps::encode(steps.iter().map(|step| match step {
                Step::Read(key, _) => {
                    let list = seen.get(key).cloned().unwrap_or_default();
                    (
                        "r",
                        *key,
                        Json::Array(list.into_iter().map(Json::Int).collect()),
                    )
                }
                Step::Append(key, element) => {
                    seen.entry(*key).or_default().push(*element);
                    lists.entry(*key).or_default().push(*element);
                    ("append", *key, Json::Int(*element))
                }
                Step::Other(_) => panic!("requests have only integers"),
            }));
            encode_body("txn_ok", |body| body.value("txn", &done))
        })
    }

    #[test]
    fn nodes_that_run_one_transaction_after_the_other_are_valid() {
        assert_eq!(run(|lists, _| lists.clone()), [""; 0]);
    }

    #[test]
    fn a_node_that_misses_the_last_transaction_is_caught() {
        let problems = run(|_, before| before.clone());
        let is_stale =
            |problem: &String| problem.starts_with("stale read (G-single-item-realtime): ");
        assert!(problems.iter().any(is_stale), "{problems:#?}");
    }

    #[test]
    fn a_node_that_loses_a_key_is_caught() {
        let problems = run(|lists, _| {
            let mut lists = lists.clone();
            lists.remove(&9);
            lists
        });
        let is_lost = |problem: &String| problem.starts_with("n1's final read of key ");
        assert!(problems.iter().any(is_lost), "{problems:#?}");
    }

    /// The result of this answer to a transaction that reads key 1, and the problems by Maelstrom's
    /// rules.
    fn answer(txn: &str) -> (Result<(), String>, Vec<String>) {
        let models = Consistency::parse("read-uncommitted").expect("a name");
        let mut load = TxnListAppend::new(models, Draws::default());
        let mut result = Ok(());
        for body in [txn, r#"[["append",1,1]]"#, r#"[["r",1,[1]]]"#] {
            let operation = executed(load.begin(0, vec![Step::Read(1, Vec::new())]));
            let body = format!(r#"{{"txn":{body}}}"#);
            let body = Json::parse(body.as_bytes()).expect("JSON");
            result = result.and(load.handle_ok(&operation, &body));
        }
        (result, load.verdict().problems.select(&[Rule::Maelstrom]))
    }

    #[test]
    fn an_empty_list_may_be_null_and_all_values_are_integers() {
        for txn in [r#"[["r",1,null]]"#, r#"[["r",1,[]]]"#, "null", "[]"] {
            assert_eq!(answer(txn), (Ok(()), vec![]), "{txn}");
        }
        let (result, problems) = answer(r#"[["r",1,["x"]]]"#);
        assert_eq!(result, Ok(()));
        let words = "unknown element: T0 at n0 has a value for key 1 that is not a list of \
                     integers";
        assert_eq!(problems, [words]);
        let (_, problems) = answer(r#"[["r","1",[]]]"#);
        let words = "n0 replied to T0 with the key \"1\", but all keys in requests are integers";
        assert_eq!(problems, [words]);
    }

    #[test]
    fn an_answer_without_steps_is_refused() {
        for txn in [
            "{}",
            "1",
            "[1]",
            r#"[["r",1]]"#,
            r#"[["w",1,2]]"#,
            r#"[["r",1,2]]"#,
        ] {
            assert!(answer(txn).0.is_err(), "{txn}");
        }
    }
}
