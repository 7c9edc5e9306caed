//! Nodes that fail when a request arrives before `init`, as it can after a restart.

use super::Bug::ReceivesAny;
use super::{ALL, Case, Effect, Message, check, maelstrom};

/// A run with enough restarts for some request to overtake an `init`.
const KILLS: &str = "workload echo --node-count 1 --time-limit 10 --rate 60 --concurrency 50n \
                     --quiet 0 --nemesis kill --nemesis-interval 0.2";

/// A run that continues past a malformed line and then keeps the node up for 10 s.
const TEST_KILLS: &str = "test -w echo --node-count 3 --time-limit 60 --rate 100 --concurrency 100n \
                          --nemesis kill --nemesis-interval 5";

/// An excerpt from the advice shown to the user.
const ADVICE: &str = " before init, as it can in Maelstrom: until init, a node must ignore";

const CASES: &[Case] = &[
    Case {
        behaviour: "exits at a request before its init",
        bug: ReceivesAny(|message| message.deliver_unless(is_early(message), Effect::Exit)),
        runs: &[maelstrom(ALL, KILLS).fails_with(&["n0 died; ", ADVICE])],
    },
    Case {
        behaviour: "answers a request before its init without its name",
        bug: ReceivesAny(|message| {
            let line = r#"{"src":"","dest":"c0","body":{}}"#;
            message.deliver_unless(is_early(message), Effect::Write(line.into()))
        }),
        runs: &[
            maelstrom(ALL, KILLS).fails_with(&["n0 wrote a malformed line: ", ADVICE]),
            // The node replies to `init`, but nobody reads the reply.
            maelstrom(ALL, TEST_KILLS).fails_with(&[
                "n* did not reply to init after a restart within 10 s: n* wrote a malformed line: ",
                ADVICE,
            ]),
        ],
    },
];

#[test]
fn explains_a_failure_caused_by_a_request_before_init() {
    check(CASES);
}

/// Whether the message arrived before `init`.
fn is_early(message: &Message<'_>) -> bool {
    message.received == 1 && message.kind != "init"
}
