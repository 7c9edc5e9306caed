//! Typical beginner bugs. The verdict's first line must name the bug, not its symptoms.

use hubcast::json::Json;

use super::Bug::Sends;
use super::logs::change_logs;
use super::{ALL, Case, Effect, LATER, Message, check, maelstrom};

const CASES: &[Case] = &[
    Case {
        behaviour: "returns the values as texts",
        bug: Sends(&["read_ok"], |reply| {
            let quote = |value: &mut Json<'_>| *value = Json::String(value.to_string().into());
            reply.change_list("messages", |values| values.iter_mut().for_each(quote))
        }),
        runs: &[maelstrom(ALL, "test -w broadcast").fails_with(&[
            "first problem: n* returned strings where clients sent numbers, such as \"0\"",
        ])],
    },
    Case {
        behaviour: "shows messages as objects instead of pairs",
        bug: Sends(&["poll_ok"], |reply| {
            let to_object = |entry: &mut Json<'static>| {
                if let Json::Array(pair) = entry {
                    let names = ["offset".into(), "msg".into()].into_iter();
                    *entry = Json::Object(names.zip(pair.drain(..)).collect());
                }
            };
            change_logs(reply, |entries| entries.iter_mut().for_each(to_object))
        }),
        runs: &[maelstrom(ALL, "test -w kafka --rate 100").fails_with(&[
            "first problem: n* returned {\"offset\":*,\"msg\":*} in a poll instead of an [offset, \
             message] pair: *; Maelstrom rejects this reply",
        ])],
    },
    Case {
        behaviour: "leaves out its list of values from some time on",
        bug: Sends(&["read_ok"], |reply| {
            reply.deliver_unless(reply.age > LATER, reply.deliver_without("messages"))
        }),
        runs: &[maelstrom("n1", "partition").fails_with(&["FAIL: *without a messages list"])],
    },
    Case {
        behaviour: "leaves out an empty list of values",
        bug: Sends(&["read_ok"], |reply| {
            let is_empty = reply.list("messages").is_empty();
            reply.deliver_unless(is_empty, reply.deliver_without("messages"))
        }),
        runs: &[maelstrom(
            ALL,
            "test -w broadcast --rate 100 --latency 200 --availability total",
        )
        .fails_with(&["FAIL: *without a messages list"])],
    },
    Case {
        behaviour: "leaves out every other list of values, and value 1 in the rest",
        bug: Sends(&["read_ok"], |reply| {
            if reply.received % 2 == 1 {
                return reply.deliver_without("messages");
            }
            reply.change_list("messages", |it| it.retain(|value| *value != Json::Int(1)))
        }),
        runs: &[maelstrom(ALL, "test -w broadcast --rate 50 --node-count 9")
            .fails_with(&["FAIL: *lost", "without a messages list"])],
    },
    Case {
        behaviour: "never sends another node a message",
        bug: Sends(&["delta", "sync", "ack"], |_| Effect::Drop),
        runs: &[maelstrom(ALL, "test -w broadcast")
            .fails_with(&["first problem: the nodes sent no messages, so nothing was replicated"])],
    },
    Case {
        behaviour: "sends its init_ok to itself",
        bug: Sends(&["init_ok"], send_to_n0),
        runs: &[maelstrom(ALL, "test -w echo --node-count 1").fails_with(&[
            "n0 did not reply to init within 10 s: n0 sent its init_ok to n0, but the request came \
             from c2",
        ])],
    },
    Case {
        behaviour: "sends its broadcast_ok to itself",
        bug: Sends(&["broadcast_ok"], send_to_n0),
        runs: &[
            maelstrom(ALL, "test -w broadcast --node-count 1 --rate 50").fails_with(&[
                "first problem: no broadcast succeeded, of *: n0 sent its broadcast_ok to n0, but \
                 the request came from c0",
            ]),
        ],
    },
    Case {
        behaviour: "sends more messages than any protocol needs",
        bug: Sends(&["delta"], |delta| {
            let copies = [delta.line, b"\n"].concat().repeat(200);
            Effect::Deliver(copies.trim_ascii().into())
        }),
        runs: &[
            maelstrom(ALL, "test -w broadcast").passes_with(&["warning: * messages per operation"])
        ],
    },
];

#[test]
fn the_first_problem_names_the_bug() {
    check(CASES);
}

fn send_to_n0(reply: &Message<'_>) -> Effect {
    reply.deliver_with_address("dest", "n0")
}
