//! Nodes that cannot be started again: a request may reach them before their `init`.

use super::Mistake::ReceivesAny;
use super::{ALL, Case, Effect, Fail, Message, check, maelstrom};

/// A run with enough restarts for some request to come before an `init`.
const KILLS: &str = "workload echo --node-count 1 --time-limit 10 --rate 60 --concurrency 50n \
                     --quiet 0 --nemesis kill --nemesis-interval 0.2";

/// A run that goes on after a malformed line, and in which a node then stays up for 10 s.
const TEST_KILLS: &str = "test -w echo --node-count 3 --time-limit 60 --rate 100 --concurrency 100n \
                          --nemesis kill --nemesis-interval 5";

/// A part of the explanation for the node's author.
const RULE: &str = " before init, as it can in Maelstrom: until init, a node must ignore";

const CASES: &[Case] = &[
    Case {
        behaviour: "exits at a request before its init",
        mistake: ReceivesAny(|message| match is_early(message) {
            true => Effect::Exit,
            false => message.deliver(),
        }),
        runs: &[maelstrom(Fail, ALL, KILLS, &["n0 died; ", RULE])],
    },
    Case {
        behaviour: "answers a request before its init without its name",
        mistake: ReceivesAny(|message| match is_early(message) {
            true => Effect::Write(br#"{"src":"","dest":"c0","body":{}}"#.to_vec()),
            false => message.deliver(),
        }),
        runs: &[
            maelstrom(Fail, ALL, KILLS, &["n0 wrote a malformed line: ", RULE]),
            // The answer to `init` comes, and is not read.
            maelstrom(
                Fail,
                ALL,
                TEST_KILLS,
                &[
                    "n0 did not reply to its second init within 10 s: Maelstrom would stop \
                     reading n0's output at *, because n0 wrote a malformed line: ",
                    RULE,
                ],
            ),
        ],
    },
];

#[test]
fn a_node_that_fails_because_of_a_request_before_init_is_told_the_rule() {
    check(CASES);
}

/// Whether the message came before the node's `init`.
fn is_early(message: &Message<'_>) -> bool {
    message.received == 1 && message.kind != "init"
}
