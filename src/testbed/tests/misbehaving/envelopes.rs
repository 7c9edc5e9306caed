//! Nodes that write malformed lines, or that write or expect unusual envelopes. The envelope is
//! everything outside the body: `id`, `src` and `dest`.

use super::Bug::{ReceivesAny, Sends};
use super::{ALL, Case, Effect, Fail, MIDDLE, Message, Pass, VALID, check, maelstrom, strict};

/// The message types that a `broadcast` node gets from Maelstrom and from hubcast's own nodes.
const KNOWN_TYPES: [&str; 7] = [
    "init",
    "topology",
    "broadcast",
    "read",
    "delta",
    "ack",
    "sync",
];

const CASES: &[Case] = &[
    Case {
        behaviour: "writes a line that is not JSON",
        bug: ReceivesAny(|message| write_midway(message, "I am fine")),
        runs: &[strict(
            Fail,
            "n1",
            "partition",
            &[
                "n1 wrote a malformed line: not JSON at byte 0*; stdout is for messages only, so \
                 log to stderr",
                "the line was: I am fine",
            ],
        )],
    },
    Case {
        behaviour: "writes a blank line",
        bug: Sends(&["read_ok"], |reply| {
            Effect::Deliver([b"\n", reply.line].concat())
        }),
        runs: &[maelstrom(
            Fail,
            "n1",
            "efficient",
            &["n1 wrote a malformed line: it is blank, but every line must be a message"],
        )],
    },
    Case {
        behaviour: "sends in the name of a node that does not exist",
        bug: ReceivesAny(|message| {
            write_midway(
                message,
                r#"{"src":"n99","dest":"n2","body":{"type":"hello"}}"#,
            )
        }),
        runs: &[strict(
            Fail,
            "n1",
            "partition",
            &["n1 wrote a malformed line: src must be the name of a node or a client"],
        )],
    },
    Case {
        behaviour: "sends its neighbour more than the network can hold",
        bug: Sends(&["broadcast_ok", "read_ok"], |reply| {
            // Nine of these are enough to exceed the limit, since the network duplicates them.
            let text = "x".repeat((16 << 20) - 100);
            let flood =
                format!(r#"{{"src":"n1","dest":"n2","body":{{"type":"flood","text":"{text}"}}}}"#);
            Effect::Deliver([flood.as_bytes(), b"\n", reply.line].concat())
        }),
        runs: &[strict(
            Fail,
            "n1",
            "partition --latency 20000 --duplicate 1",
            &["n1 sent too much: more than 268435456 bytes are in flight"],
        )],
    },
    Case {
        behaviour: "has an unknown key in the envelope",
        bug: Sends(&["read_ok"], |reply| {
            reply.deliver_with_prefix(r#"{"time":1,"#)
        }),
        runs: &[maelstrom(
            Fail,
            "n1",
            "efficient",
            &["it has the key time, but only id, src, dest and body are allowed"],
        )],
    },
    Case {
        behaviour: "has null for the id in the envelope",
        bug: Sends(&["read_ok"], |reply| {
            reply.deliver_with_prefix(r#"{"id":null,"#)
        }),
        runs: &[maelstrom(
            Fail,
            "n1",
            "efficient",
            &["id must be an integer if present"],
        )],
    },
    Case {
        behaviour: "has an id in the envelope",
        bug: Sends(&["read_ok"], |reply| {
            reply.deliver_with_prefix(r#"{"id":7,"#)
        }),
        runs: &[maelstrom(Pass, ALL, "efficient", VALID)],
    },
    Case {
        behaviour: "sends in the name of another node",
        bug: Sends(&["read_ok"], |reply| reply.deliver_from("n2")),
        runs: &[maelstrom(Pass, "n1", "efficient", VALID)],
    },
    Case {
        behaviour: "exits at a message without an id in the envelope",
        bug: ReceivesAny(|message| {
            if message.has_id() {
                message.deliver()
            } else {
                Effect::Exit
            }
        }),
        runs: &[maelstrom(Pass, ALL, "workload echo", VALID)],
    },
    Case {
        behaviour: "exits at a message of a type that Maelstrom does not send",
        bug: ReceivesAny(|message| {
            if KNOWN_TYPES.contains(&message.kind) {
                message.deliver()
            } else {
                Effect::Exit
            }
        }),
        runs: &[maelstrom(Pass, ALL, "partition", VALID)],
    },
];

#[test]
fn rejects_the_same_lines_as_maelstrom() {
    check(CASES);
}

/// Writes `line` instead of handling one message partway through the run.
fn write_midway(message: &Message<'_>, line: &str) -> Effect {
    if message.received == MIDDLE {
        Effect::Write(line.as_bytes().to_vec())
    } else {
        message.deliver()
    }
}
