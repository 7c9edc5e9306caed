//! Nodes whose replies have wrong, missing or extra fields.

use hubcast::json::Json;

use super::Bug::{Sends, Sets, Stateful};
use super::{ALL, Case, Message, StatefulBug, check, maelstrom, strict};

const CASES: &[Case] = &[
    Case {
        behaviour: "has null for in_reply_to in its read_ok",
        bug: Sets(&["read_ok"], "in_reply_to", "null"),
        runs: &[
            maelstrom("n1", "test -w broadcast --nemesis partition").passes_with(&[
                "n1 sent c1 *, which has no in_reply_to, so the client cannot match it to a \
                 request",
            ]),
        ],
    },
    Case {
        behaviour: "has null for in_reply_to in all replies",
        bug: Sets(&["read_ok", "broadcast_ok"], "in_reply_to", "null"),
        runs: &[maelstrom(ALL, "partition").fails_with(&[
            "problem: no broadcast succeeded, of *, which has no in_reply_to, so the client cannot \
             match it",
        ])],
    },
    Case {
        behaviour: "has the in_reply_to of another request",
        bug: Sends(&["read_ok", "broadcast_ok"], |reply| {
            let other = reply.int("in_reply_to") + 1000;
            reply.deliver_with("in_reply_to", Json::Int(other))
        }),
        runs: &[strict("n1", "efficient").fails_with(&["n1 replied with in_reply_to 100"])],
    },
    Case {
        behaviour: "has an in_reply_to that is not an integer",
        bug: Sends(&["read_ok", "broadcast_ok"], |reply| {
            let text = reply.int("in_reply_to").to_string();
            reply.deliver_with("in_reply_to", Json::String(text.into()))
        }),
        runs: &[strict("n1", "efficient").fails_with(&["which is not an integer"])],
    },
    Case {
        behaviour: "has a msg_id that is not an integer",
        bug: Sets(&["broadcast_ok"], "msg_id", r#""1""#),
        runs: &[maelstrom(ALL, "efficient")
            .fails_with(&[r#" sent a broadcast_ok whose msg_id, "1", is not an integer"#])],
    },
    Case {
        behaviour: "has a msg_id above 2^63",
        bug: Sets(
            &["broadcast_ok", "topology_ok"],
            "msg_id",
            "13021272457183853949",
        ),
        runs: &[maelstrom(ALL, "efficient").passes()],
    },
    Case {
        behaviour: "answers a broadcast with another type",
        bug: Sets(&["broadcast_ok"], "type", r#""fine""#),
        runs: &[strict("n1", "partition").fails_with(&["where broadcast_ok was expected"])],
    },
    Case {
        behaviour: "leaves out the type of its replies",
        bug: Sends(&["echo_ok"], |reply| reply.deliver_without("type")),
        runs: &[maelstrom(ALL, "workload echo").fails_with(&[
            "problem: no echo succeeded, of *: n*sent a reply without a type where echo_ok was \
             expected",
        ])],
    },
    Case {
        behaviour: "answers a read with a number instead of a list",
        bug: Sets(&["read_ok"], "messages", "1"),
        runs: &[
            strict("n1", "partition").fails_with(&["replied to a read without a messages list"]),
            maelstrom(ALL, "efficient").fails_with(&["problem: no read succeeded, of "]),
        ],
    },
    Case {
        behaviour: "has null for an empty list",
        bug: Sends(&["read_ok"], |reply| match reply.get("messages") {
            Some(Json::Array(values)) if values.is_empty() => {
                reply.deliver_with("messages", Json::Null)
            }
            _ => reply.deliver(),
        }),
        runs: &[
            maelstrom(ALL, "efficient").passes(),
            strict(ALL, "efficient").passes(),
        ],
    },
    Case {
        behaviour: "leaves the message in each broadcast_ok",
        bug: Sets(&["broadcast_ok"], "message", "1"),
        runs: &[maelstrom(ALL, "efficient").fails_with(&[
            "problem: no broadcast succeeded, of ",
            " sent a broadcast_ok with the unexpected field message (disallowed-key)",
        ])],
    },
    Case {
        behaviour: "leaves the message in one broadcast_ok",
        bug: Stateful(echo_message_once),
        runs: &[maelstrom("n1", "partition").passes_with(&[
            "n1 sent a broadcast_ok with the unexpected field message*; Maelstrom rejects this \
             reply",
        ])],
    },
    Case {
        behaviour: "has an additional field in its init_ok",
        bug: Sets(&["init_ok"], "version", "1"),
        runs: &[maelstrom(ALL, "efficient").passes()],
    },
    Case {
        behaviour: "leaves out the type of its topology_ok",
        bug: Sends(&["topology_ok"], |reply| reply.deliver_without("type")),
        runs: &[maelstrom("n1", "efficient")
            .fails_with(&["n1 replied with *, which has no type, where topology_ok was expected"])],
    },
    Case {
        behaviour: "has an additional field in its topology_ok",
        bug: Sets(&["topology_ok"], "version", "1"),
        runs: &[maelstrom("n1", "efficient")
            .fails_with(&["n1 sent a topology_ok with the unexpected field version"])],
    },
];

#[test]
fn replies_with_wrong_fields_are_treated_as_in_maelstrom() {
    check(CASES);
}

/// Echoes the `message` field in the first `broadcast_ok`.
fn echo_message_once() -> Box<dyn StatefulBug> {
    let mut has_echoed = false;
    Box::new(move |reply: &Message<'_>| {
        let is_first = reply.kind == "broadcast_ok" && !has_echoed;
        has_echoed |= is_first;
        reply.deliver_unless(is_first, reply.deliver_with("message", Json::Int(1)))
    })
}
