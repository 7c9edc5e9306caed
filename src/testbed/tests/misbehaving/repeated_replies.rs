//! Nodes that reply more than once. That matters only if Maelstrom has closed the client by then.

use hubcast::json::Json;

use super::Bug::{Sends, Stateful};
use super::{ALL, Case, Effect, Message, StatefulBug, check, maelstrom, strict};
use crate::recording::event::client_number;

const CASES: &[Case] = &[
    Case {
        behaviour: "sends its init_ok twice",
        bug: Sends(&["init_ok"], |reply| append(reply, reply.line)),
        runs: &[
            maelstrom("n1", "efficient").fails_with(&[
                "n1 sent a second init_ok to c* (the client that sent init), which had closed",
                "a closed client",
            ]),
            maelstrom("n1", "efficient --quirks no").passes_with(&["n1 sent a second init_ok"]),
            strict("n1", "efficient --quirks no").fails_with(&["n1 sent a second init_ok"]),
        ],
    },
    Case {
        behaviour: "repeats its init_ok during the load",
        bug: Stateful(repeat_init_ok_after_read),
        runs: &[maelstrom(ALL, "test -w broadcast --rate 50")
            .fails_with(&["FAIL: n* sent a second init_ok*is a race*the testbed ignored n"])],
    },
    Case {
        behaviour: "sends another message to the client of init",
        bug: Sends(&["init_ok"], |reply| {
            let line = String::from_utf8_lossy(reply.line);
            let other = line.replace("init_ok", "ready").replace("in_reply_to", "n");
            append(reply, other.as_bytes())
        }),
        runs: &[maelstrom("n1", "efficient").fails_with(&["n1 sent its ready to c*had closed"])],
    },
    Case {
        behaviour: "sends its init_ok twice after a restart",
        bug: Sends(&["init_ok"], |reply| {
            let json = Json::parse(reply.line).unwrap();
            let dest = json.get("dest").and_then(Json::as_str).unwrap();
            let is_restart = client_number(dest).unwrap() >= FIRST_LATER_CLIENT;
            reply.deliver_unless(is_restart, append(reply, reply.line))
        }),
        runs: &[
            maelstrom(ALL, "workload echo --nemesis kill --nemesis-interval 0.2")
                .fails_with(&["sent a second init_ok to c* (the client that restarted it)"]),
        ],
    },
    Case {
        behaviour: "sends its topology_ok twice",
        bug: Sends(&["topology_ok"], |reply| append(reply, reply.line)),
        runs: &[strict(ALL, "efficient").passes()],
    },
];

/// Five nodes start with five clients each for the operations, the observer and `init`.
const FIRST_LATER_CLIENT: usize = 15;

#[test]
fn a_message_to_the_client_of_init_silences_the_node() {
    check(CASES);
}

/// Delivers `reply`, and then `line`.
fn append(reply: &Message<'_>, line: &[u8]) -> Effect {
    Effect::Deliver([reply.line, b"\n", line].concat())
}

fn repeat_init_ok_after_read() -> Box<dyn StatefulBug> {
    let mut init_ok = Vec::new();
    Box::new(move |reply: &Message<'_>| {
        if reply.kind == "init_ok" {
            init_ok = reply.line.to_vec();
        }
        reply.deliver_unless(reply.kind == "read_ok", append(reply, &init_ok))
    })
}
