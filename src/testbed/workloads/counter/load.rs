//! `g-counter` and `pn-counter`: clients add to a sum and read it.

use hubcast::json::Json;

use super::checker::Counter;
use crate::support::rng::Rng;
use crate::workloads::{Kind, Load, Operation, Profile, Verdict, is_integer};

/// The distribution of deltas that clients add.
#[derive(Debug)]
pub struct Deltas {
    min: i64,
    /// The fraction of operations that are additions.
    share: f64,
}

/// The largest delta. Maelstrom draws from `-5..5`.
const MAX_DELTA: i64 = 4;

/// The deltas for `g-counter`. Maelstrom takes `pn-counter`'s operations and filters out the
/// negative additions. That removes a quarter of all operations, so additions make up a third of
/// what is left.
pub const NON_NEGATIVE: Deltas = Deltas {
    min: 0,
    share: 1.0 / 3.0,
};

/// The deltas for `pn-counter`, half of which are negative.
pub const SIGNED: Deltas = Deltas {
    min: -5,
    share: 0.5,
};

/// The counter load.
#[derive(Debug)]
pub struct Sum {
    deltas: Deltas,
    checker: Counter,
}

impl Sum {
    pub fn new(deltas: Deltas) -> Sum {
        let checker = Counter::default();
        Sum { deltas, checker }
    }
}

/// Maelstrom's client does not handle errors or timeouts, so even a read is not idempotent.
fn read() -> Operation {
    Operation::new(Kind::Read)
}

fn add(delta: i64) -> Operation {
    Operation {
        id: delta,
        fields: vec![("delta", Json::Int(delta))],
        ..Operation::new(Kind::Add)
    }
}

impl Load for Sum {
    fn profile(&self) -> Profile {
        Profile {
            history_fields: &[("value", "value")],
            has_definite_errors: false,
            has_final_marks: true,
            ..Profile::new(&[(Kind::Add, &[]), (Kind::Read, &["value"])])
        }
    }

    fn next_operation(&mut self, _client: usize, rng: &mut Rng) -> Operation {
        let Deltas { min, share } = self.deltas;
        if !rng.chance(share) {
            return read();
        }
        add(min + rng.below((MAX_DELTA - min + 1) as u64) as i64)
    }

    fn replay(&mut self, _client: usize, kind: Kind, request: &Json<'_>) -> Option<Operation> {
        match kind {
            Kind::Add => Some(add(request.get("delta")?.as_int()?)),
            _ => Some(read()),
        }
    }

    fn final_operation(&mut self, _client: usize, count: usize) -> Option<Operation> {
        (count == 0).then(read)
    }

    fn handle_begin(&mut self, operation: &Operation) {
        if operation.kind == Kind::Add {
            self.checker.begin_add(operation.id);
        }
    }

    fn handle_ok(&mut self, operation: &Operation, body: &Json<'_>) -> Result<(), String> {
        if operation.kind == Kind::Add {
            self.checker.handle_add_ok(operation.id);
            return Ok(());
        }
        let sum = match body.get("value") {
            Some(Json::Int(sum)) => *sum,
            Some(sum) if is_integer(sum) => {
                return Err("replied to a read with a sum that does not fit in 64 bits".into());
            }
            _ => return Err("replied to a read without an integer value".into()),
        };
        if operation.is_final {
            let read = operation.operation_id();
            self.checker.handle_final_read(read, &operation.node, sum);
        }
        self.checker
            .handle_read(operation.marks(), &operation.node, sum);
        Ok(())
    }

    fn handle_rejection(&mut self, operation: &Operation, _code: i64) {
        if operation.kind == Kind::Add {
            self.checker.handle_rejection(operation.id);
        }
    }

    fn shown_values(&self, body: &Json<'_>) -> Option<Vec<i64>> {
        Some(vec![body.get("value")?.as_int()?])
    }

    fn verdict(&self) -> Verdict {
        self.checker.verdict()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_text::Text;
    use crate::workloads::tests::{build_body, problems};

    /// Runs against nodes that share one sum. `times_applied` says how many times the nth addition is
    /// applied, and `view` maps the real sum to the one that node 1 returns.
    fn run(
        deltas: Deltas,
        times_applied: impl Fn(u64) -> i64,
        view: impl Fn(i64) -> i64,
    ) -> Vec<String> {
        let (mut sum, mut added) = (0, 0);
        problems(&mut Sum::new(deltas), |node, request| {
            let Some(delta) = request.get("delta").and_then(Json::as_int) else {
                let returned = if node == 1 { view(sum) } else { sum };
                return build_body("read_ok", &[("value", Json::Int(returned))]);
            };
            added += 1;
            sum += delta * times_applied(added);
            build_body("add_ok", &[])
        })
    }

    #[test]
    fn nodes_that_apply_each_addition_once_pass() {
        assert_eq!(run(NON_NEGATIVE, |_| 1, |sum| sum), [""; 0]);
        assert_eq!(run(SIGNED, |_| 1, |sum| sum), [""; 0]);
    }

    #[test]
    fn a_node_that_returns_a_stale_sum_is_caught() {
        let problems = run(NON_NEGATIVE, |_| 1, |sum| sum.min(20));
        problems[0].assert_starts_with("n1's final read returned 20, but the acknowledged");
        problems[1].assert_starts_with("final reads differ: n0 returned ");
    }

    #[test]
    fn a_node_that_counts_an_addition_twice_is_caught() {
        let twice = |added| if added % 7 == 3 { 2 } else { 1 };
        let problems = run(NON_NEGATIVE, twice, |sum| sum);
        problems[0].assert_starts_with("n0's final read returned ");
    }

    fn share(deltas: Deltas) -> f64 {
        const OPERATIONS: usize = 30_000;
        let (mut load, mut rng) = (Sum::new(deltas), Rng::new(1, "clients"));
        let kinds = (0..OPERATIONS).map(|_| load.next_operation(0, &mut rng).kind);
        kinds.filter(|&kind| kind == Kind::Add).count() as f64 / OPERATIONS as f64
    }

    #[test]
    fn additions_are_a_third_of_g_counter_and_half_of_pn_counter() {
        assert!((0.32..0.35).contains(&share(NON_NEGATIVE)));
        assert!((0.49..0.51).contains(&share(SIGNED)));
    }

    #[test]
    fn errors_and_timeouts_leave_the_outcome_unknown() {
        let mut load = Sum::new(NON_NEGATIVE);
        assert!(!load.profile().has_definite_errors);
        assert!(!load.final_operation(0, 0).unwrap().is_idempotent);
    }
}
