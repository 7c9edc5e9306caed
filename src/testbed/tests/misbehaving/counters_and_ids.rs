//! Counters that return the wrong sum, and `unique-ids` nodes that return invalid ids.

use hubcast::json::Json;

use super::Bug::{Receives, Sends, Stateful};
use super::{ALL, Case, LATER, Message, StatefulBug, check, maelstrom, strict};
use std::time::Duration;

const CASES: &[Case] = &[
    Case {
        behaviour: "shows an old sum",
        bug: Stateful(|| repeat_field("read_ok", "value", LATER)),
        runs: &[strict("n1", "workload g-counter --time-limit 2")
            .fails_with(&["n1's final read returned "])],
    },
    Case {
        behaviour: "counts additions twice",
        bug: Receives(&["add"], |request| {
            request.deliver_with("delta", Json::Int(2 * request.int("delta")))
        }),
        runs: &[strict("n1", "workload pn-counter").fails_with(&["n0's final read returned "])],
    },
    Case {
        behaviour: "returns an impossible sum, but only early in the run",
        bug: Sends(&["read_ok"], |reply| {
            let impossible = reply.deliver_with("value", Json::Int(9999));
            reply.deliver_unless(reply.age < LATER, impossible)
        }),
        runs: &[
            strict("n1", "workload g-counter --time-limit 2").fails_with(&[
                "FAIL: a read at n1 returned 9999",
                "n1 -> c*  read_ok value=9999",
                "trace: * op",
            ]),
        ],
    },
    Case {
        behaviour: "returns the same id again",
        bug: Stateful(|| repeat_field("generate_ok", "id", Duration::ZERO)),
        runs: &[strict("n1", "workload unique-ids")
            .fails_with(&["n1 returned the id ", "This id was returned * times."])],
    },
    Case {
        behaviour: "returns objects as ids",
        bug: Sends(&["generate_ok"], |reply| {
            let id = Json::Object(vec![("id".into(), reply.copy("id"))]);
            reply.deliver_with("id", id)
        }),
        runs: &[maelstrom(ALL, "workload unique-ids").fails_with(&[
            ", which Maelstrom cannot compare with ",
            "-> c*  generate_ok id={",
            "trace: * op2",
        ])],
    },
];

#[test]
fn wrong_sums_and_invalid_ids_fail() {
    check(CASES);
}

/// Returns the same value for `field` in every reply of one type, from `after` past `init`.
fn repeat_field(kind: &'static str, field: &'static str, after: Duration) -> Box<dyn StatefulBug> {
    let mut first = None;
    Box::new(move |reply: &Message<'_>| {
        if reply.kind != kind || reply.age < after {
            return reply.deliver();
        }
        let first = first.get_or_insert_with(|| reply.copy(field));
        reply.deliver_with(field, first.clone())
    })
}
