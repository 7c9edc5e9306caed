//! Counters that return the wrong sum, and `unique-ids` nodes that return invalid ids.

use hubcast::json::Json;

use super::Bug::{Receives, Sends, Stateful};
use super::{ALL, Case, Effect, Fail, LATER, Message, StatefulBug, check, maelstrom, strict};
use std::time::Duration;

const CASES: &[Case] = &[
    Case {
        behaviour: "shows an old sum",
        bug: Stateful(|| Box::new(RepeatsField::new("read_ok", "value", LATER))),
        runs: &[strict(
            Fail,
            "n1",
            "workload g-counter --time-limit 2",
            &["n1's final read returned "],
        )],
    },
    Case {
        behaviour: "counts additions twice",
        bug: Receives(&["add"], |request| {
            request.deliver_with("delta", Json::Int(2 * request.int("delta")))
        }),
        runs: &[strict(
            Fail,
            "n1",
            "workload pn-counter",
            &["n0's final read returned "],
        )],
    },
    Case {
        behaviour: "returns an impossible sum, but only early in the run",
        bug: Sends(&["read_ok"], |reply| {
            if reply.age < LATER {
                reply.deliver_with("value", Json::Int(9999))
            } else {
                reply.deliver()
            }
        }),
        runs: &[strict(
            Fail,
            "n1",
            "workload g-counter --time-limit 2",
            &[
                "FAIL: a read at n1 returned 9999",
                "n1 -> c*  read_ok value=9999",
                "trace: * op",
            ],
        )],
    },
    Case {
        behaviour: "returns the same id again",
        bug: Stateful(|| Box::new(RepeatsField::new("generate_ok", "id", Duration::ZERO))),
        runs: &[strict(
            Fail,
            "n1",
            "workload unique-ids",
            &["n1 returned the id ", "This id was returned * times."],
        )],
    },
    Case {
        behaviour: "returns objects as ids",
        bug: Sends(&["generate_ok"], |reply| {
            let id = Json::Object(vec![("id".into(), reply.copy("id"))]);
            reply.deliver_with("id", id)
        }),
        runs: &[maelstrom(
            Fail,
            ALL,
            "workload unique-ids",
            &[
                ", which Maelstrom cannot compare with ",
                "-> c*  generate_ok id={",
                "trace: * op2",
            ],
        )],
    },
];

#[test]
fn wrong_sums_and_invalid_ids_fail() {
    check(CASES);
}

/// Returns the same value for a field in every reply of one type.
struct RepeatsField {
    kind: &'static str,
    field: &'static str,
    /// How long after `init` the value freezes.
    after: Duration,
    first: Option<Json<'static>>,
}

impl RepeatsField {
    fn new(kind: &'static str, field: &'static str, after: Duration) -> RepeatsField {
        RepeatsField {
            kind,
            field,
            after,
            first: None,
        }
    }
}

impl StatefulBug for RepeatsField {
    fn send(&mut self, message: &Message<'_>) -> Effect {
        if message.kind != self.kind || message.age < self.after {
            return message.deliver();
        }
        let first = self.first.get_or_insert_with(|| message.copy(self.field));
        message.deliver_with(self.field, first.clone())
    }
}
