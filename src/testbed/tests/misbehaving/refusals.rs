//! Nodes that refuse requests. Error 11 is definite: the node must not execute the request. After
//! error 13 the client does not know whether it was executed.

use std::collections::BTreeSet;

use super::Mistake::{Receives, Stateful};
use super::broadcast::show;
use super::{
    ALL, Case, Effect, Fail, LATER, Message, Pass, StatefulMistake, VALID, check, maelstrom, strict,
};

const CASES: &[Case] = &[
    Case {
        behaviour: "refuses every third request",
        mistake: Stateful(|| Box::new(RefusesSome::new(11, false))),
        runs: &[
            strict(Pass, ALL, "partition", VALID),
            strict(
                Fail,
                ALL,
                "efficient",
                &["FAIL: efficient requires 100% of operations"],
            ),
            maelstrom(
                Fail,
                "n1",
                "workload echo",
                &["failed with definite error 11, but every echo must succeed"],
            ),
        ],
    },
    Case {
        behaviour: "refuses every third request and executes it",
        mistake: Stateful(|| Box::new(RefusesSome::new(11, true))),
        runs: &[
            strict(
                Fail,
                ALL,
                "partition",
                &["although its broadcast failed with definite error 11"],
            ),
            maelstrom(
                Pass,
                ALL,
                "partition",
                &[" was returned by a read, although its broadcast failed with definite error 11"],
            ),
            strict(
                Fail,
                ALL,
                "workload g-counter --rate 100",
                &["but without the increments that failed with a definite error, the sum is "],
            ),
            maelstrom(
                Pass,
                ALL,
                "workload g-counter --rate 100",
                &[" final read returned "],
            ),
        ],
    },
    Case {
        behaviour: "answers every third request with the indefinite error 13 and executes it",
        mistake: Stateful(|| Box::new(RefusesSome::new(13, true))),
        runs: &[
            strict(Pass, ALL, "partition", VALID),
            maelstrom(Pass, "n1", "workload echo", VALID),
        ],
    },
    Case {
        behaviour: "refuses all broadcasts",
        mistake: Receives(&["broadcast"], |request| request.refuse(11)),
        runs: &[strict(
            Fail,
            ALL,
            "partition",
            &[
                r#"problem: no broadcast succeeded, of *replied with {"type":"error","in_reply_to":"#,
            ],
        )],
    },
    Case {
        behaviour: "refuses its final read",
        mistake: Receives(&["read"], |request| match request.age > LATER * 2 {
            true => request.refuse(11),
            false => request.deliver(),
        }),
        runs: &[strict(
            Fail,
            "n1",
            "partition",
            &["n1 replied to its final read with"],
        )],
    },
    Case {
        behaviour: "refuses some values, shows them, and drops them",
        mistake: Stateful(|| Box::new(DropsRefusedValues::default())),
        runs: &[maelstrom(Fail, ALL, "partition", &[" values were lost: "])],
    },
];

#[test]
fn a_refused_request_must_not_be_executed() {
    check(CASES);
}

/// Answers every third request of a client with an error.
struct RefusesSome {
    code: i64,
    /// Whether the node executes these requests nevertheless.
    is_executed: bool,
    requests: u64,
    /// The `msg_id` of each request that is executed, and answered with the error.
    refused: BTreeSet<i64>,
}

impl RefusesSome {
    fn new(code: i64, is_executed: bool) -> RefusesSome {
        RefusesSome {
            code,
            is_executed,
            requests: 0,
            refused: BTreeSet::new(),
        }
    }
}

impl StatefulMistake for RefusesSome {
    fn receive(&mut self, message: &Message<'_>) -> Effect {
        if !["broadcast", "add", "echo"].contains(&message.kind) {
            return message.deliver();
        }
        self.requests += 1;
        if !self.requests.is_multiple_of(3) {
            return message.deliver();
        }
        if !self.is_executed {
            return message.refuse(self.code);
        }
        self.refused.insert(message.int("msg_id"));
        message.deliver()
    }

    fn send(&mut self, message: &Message<'_>) -> Effect {
        let is_reply = ["broadcast_ok", "add_ok", "echo_ok"].contains(&message.kind);
        match is_reply && self.refused.remove(&message.int("in_reply_to")) {
            true => message.deliver_as_error(self.code),
            false => message.deliver(),
        }
    }
}

/// Refuses every third value with a definite error, but shows it for a while.
#[derive(Default)]
struct DropsRefusedValues {
    /// The `msg_id` of each refused request.
    refused: BTreeSet<i64>,
}

impl DropsRefusedValues {
    fn is_refused(value: i64) -> bool {
        value % 3 == 0
    }
}

impl StatefulMistake for DropsRefusedValues {
    fn receive(&mut self, message: &Message<'_>) -> Effect {
        let value = message.get("message").and_then(|value| value.as_int());
        if message.kind == "broadcast" && value.is_some_and(Self::is_refused) {
            self.refused.insert(message.int("msg_id"));
        }
        message.deliver()
    }

    fn send(&mut self, message: &Message<'_>) -> Effect {
        match message.kind {
            "read_ok" if message.age > LATER => show(message, |values| {
                values.retain(|&value| !Self::is_refused(value));
            }),
            "broadcast_ok" if self.refused.remove(&message.int("in_reply_to")) => {
                message.deliver_as_error(11)
            }
            _ => message.deliver(),
        }
    }
}
