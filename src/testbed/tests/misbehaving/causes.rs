//! Typical beginner bugs. The verdict's first line must name the bug, not its symptoms.

use hubcast::json::Json;

use super::Bug::{Receives, Sends, Stateful};
use super::message::Members;
use super::{ALL, Case, Effect, Fail, Message, Pass, StatefulBug, check, maelstrom};

const CASES: &[Case] = &[
    Case {
        behaviour: "returns the values as texts",
        bug: Sends(&["read_ok"], |reply| {
            let strings = reply
                .list("messages")
                .iter()
                .map(|value| Json::String(value.to_string().into()));
            reply.deliver_with("messages", Json::Array(strings.collect()))
        }),
        runs: &[maelstrom(
            Fail,
            ALL,
            "test -w broadcast",
            &["first problem: n* returned strings where clients sent numbers, such as \"0\""],
        )],
    },
    Case {
        behaviour: "shows messages as objects instead of pairs",
        bug: Sends(&["poll_ok"], |reply| {
            let entry = |entry: &Json<'_>| {
                let [offset, message] = entry.as_array().unwrap_or_default() else {
                    return entry.to_static();
                };
                let members = [("offset", offset), ("msg", message)];
                let members = members.map(|(name, value)| (name.into(), value.to_static()));
                Json::Object(members.into())
            };
            let logs: Members = match reply.copy("msgs") {
                Json::Object(logs) => logs,
                _ => Vec::new(),
            };
            let logs = logs.into_iter().map(|(key, entries)| {
                let entries = entries.as_array().unwrap_or_default().iter();
                (key, Json::Array(entries.map(entry).collect()))
            });
            reply.deliver_with("msgs", Json::Object(logs.collect()))
        }),
        runs: &[maelstrom(
            Fail,
            ALL,
            "test -w kafka --rate 100",
            &[
                "first problem: n* returned {\"offset\":*,\"msg\":*} in a poll instead of an \
                 [offset, message] pair: *; Maelstrom rejects this reply",
            ],
        )],
    },
    Case {
        behaviour: "never sends another node a message",
        bug: Sends(&["delta", "sync", "ack"], |_| Effect::Drop),
        runs: &[maelstrom(
            Fail,
            ALL,
            "test -w broadcast",
            &["first problem: the nodes sent no messages, so nothing was replicated"],
        )],
    },
    Case {
        behaviour: "sends its init_ok to itself",
        bug: Sends(&["init_ok"], |reply| reply.deliver_to("n0")),
        runs: &[maelstrom(
            Fail,
            ALL,
            "test -w echo --node-count 1",
            &[
                "n0 did not reply to init within 10 s: n0 sent its init_ok to n0, but the request \
               came from c0",
            ],
        )],
    },
    Case {
        behaviour: "sends its broadcast_ok to itself",
        bug: Sends(&["broadcast_ok"], |reply| reply.deliver_to("n0")),
        runs: &[maelstrom(
            Fail,
            ALL,
            "test -w broadcast --node-count 1 --rate 50",
            &[
                "first problem: no broadcast succeeded, of *: n0 sent its broadcast_ok to n0, but \
                 the request came from c0",
            ],
        )],
    },
    Case {
        behaviour: "sends more messages than any protocol needs",
        bug: Stateful(|| Box::new(Storm)),
        runs: &[maelstrom(
            Pass,
            ALL,
            "test -w broadcast",
            &[
                "warning: * messages per operation; 20 are enough for each node to send each operation",
            ],
        )],
    },
    Case {
        behaviour: "exits at a broadcast",
        bug: Receives(&["broadcast"], |_| Effect::Exit),
        runs: &[maelstrom(
            Fail,
            ALL,
            "test -w broadcast",
            &["the last message sent to it was {\"id\":*\"type\":\"broadcast\""],
        )],
    },
];

#[test]
fn the_first_problem_names_the_bug() {
    check(CASES);
}

/// Sends 200 copies of each delta.
struct Storm;

impl StatefulBug for Storm {
    fn send(&mut self, message: &Message<'_>) -> Effect {
        match message.kind {
            "delta" => {
                let copies = [message.line, b"\n"].concat().repeat(200);
                Effect::Deliver(copies.trim_ascii().into())
            }
            _ => message.deliver(),
        }
    }
}
