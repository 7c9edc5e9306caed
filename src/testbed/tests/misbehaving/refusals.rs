//! Nodes that reject requests. Error 11 is definite, so the request must not take effect. Error 13
//! is indefinite, so it may.

use std::collections::BTreeSet;

use super::Bug::{Receives, Stateful};
use super::{ALL, Case, Effect, LATER, Message, StatefulBug, check, maelstrom, strict};
use hubcast::json::Json;

const CASES: &[Case] = &[
    Case {
        behaviour: "refuses every third request",
        bug: Stateful(|| Box::new(RejectsSome::new(11, false))),
        runs: &[
            strict(ALL, "partition").passes(),
            strict(ALL, "efficient").fails_with(&["FAIL: efficient requires 100% of operations"]),
            maelstrom("n1", "workload echo")
                .fails_with(&["failed with definite error 11, but every echo must succeed"]),
        ],
    },
    Case {
        behaviour: "refuses every third request and executes it",
        bug: Stateful(|| Box::new(RejectsSome::new(11, true))),
        runs: &[
            strict(ALL, "partition")
                .fails_with(&["although its broadcast failed with definite error 11"]),
            maelstrom(ALL, "partition").passes_with(&[
                " was returned by a read, although its broadcast failed with definite error 11",
            ]),
            strict(ALL, "workload g-counter --rate 100").fails_with(&[
                "but without the increments that failed with a definite error, the sum is ",
            ]),
            maelstrom(ALL, "workload g-counter --rate 100").passes_with(&[" final read returned "]),
        ],
    },
    Case {
        behaviour: "answers every third request with the indefinite error 13 and executes it",
        bug: Stateful(|| Box::new(RejectsSome::new(13, true))),
        runs: &[
            strict(ALL, "partition").passes(),
            maelstrom("n1", "workload echo").passes(),
        ],
    },
    Case {
        behaviour: "refuses all broadcasts",
        bug: Receives(&["broadcast"], |request| request.reject(11)),
        runs: &[strict(ALL, "partition").fails_with(&[
            r#"problem: no broadcast succeeded, of *replied with {"type":"error","in_reply_to":"#,
        ])],
    },
    Case {
        behaviour: "sends an error's code as a string",
        bug: Receives(&["echo"], |request| request.reject(r#""11""#)),
        runs: &[strict("n1", "workload echo").fails_with(&[r#"no integer code: *"code":"11""#])],
    },
    Case {
        behaviour: "refuses its final read",
        bug: Receives(&["read"], |request| {
            request.deliver_unless(request.age > LATER * 2, request.reject(11))
        }),
        runs: &[strict("n1", "partition").fails_with(&["n1 replied to its final read with"])],
    },
    Case {
        behaviour: "refuses some values, shows them, and drops them",
        bug: Stateful(|| Box::new(DropsRejectedValues::default())),
        runs: &[maelstrom(ALL, "partition").fails_with(&[" values were lost: "])],
    },
];

#[test]
fn a_rejected_request_must_not_take_effect() {
    check(CASES);
}

/// Replies to every third client request with an error.
struct RejectsSome {
    code: i64,
    /// Whether the node executes those requests anyway.
    is_executed: bool,
    requests: u64,
    /// The `msg_id`s of executed requests whose reply becomes an error.
    rejected: BTreeSet<i64>,
}

impl RejectsSome {
    fn new(code: i64, is_executed: bool) -> RejectsSome {
        RejectsSome {
            code,
            is_executed,
            requests: 0,
            rejected: BTreeSet::new(),
        }
    }
}

impl StatefulBug for RejectsSome {
    fn receive(&mut self, message: &Message<'_>) -> Effect {
        if !["broadcast", "add", "echo"].contains(&message.kind) {
            return message.deliver();
        }
        self.requests += 1;
        if !self.requests.is_multiple_of(3) {
            return message.deliver();
        }
        if !self.is_executed {
            return message.reject(self.code);
        }
        self.rejected.insert(message.int("msg_id"));
        message.deliver()
    }

    fn send(&mut self, message: &Message<'_>) -> Effect {
        let is_reply = ["broadcast_ok", "add_ok", "echo_ok"].contains(&message.kind);
        if is_reply && self.rejected.remove(&message.int("in_reply_to")) {
            message.deliver_as_error(self.code)
        } else {
            message.deliver()
        }
    }
}

/// Rejects every third value with a definite error, but returns it in reads for a while.
#[derive(Default)]
struct DropsRejectedValues {
    /// The `msg_id`s of rejected requests.
    rejected: BTreeSet<i64>,
}

fn is_rejected(value: &Json<'_>) -> bool {
    value.as_int().is_some_and(|value| value % 3 == 0)
}

impl StatefulBug for DropsRejectedValues {
    fn receive(&mut self, message: &Message<'_>) -> Effect {
        if message.kind == "broadcast" && message.get("message").is_some_and(is_rejected) {
            self.rejected.insert(message.int("msg_id"));
        }
        message.deliver()
    }

    fn send(&mut self, message: &Message<'_>) -> Effect {
        match message.kind {
            "read_ok" if message.age > LATER => message.change_list("messages", |values| {
                values.retain(|value| !is_rejected(value));
            }),
            "broadcast_ok" if self.rejected.remove(&message.int("in_reply_to")) => {
                message.deliver_as_error(11)
            }
            _ => message.deliver(),
        }
    }
}
