//! Nodes that never reply, or reply after the client has given up.

use super::Bug::{Receives, Sends};
use super::{ALL, Case, Effect, LATE, MIDDLE, check, check_slow, maelstrom, strict};

const CASES: &[Case] = &[
    Case {
        behaviour: "answers no broadcast and no read",
        bug: Sends(&["read_ok", "broadcast_ok"], |_| Effect::Drop),
        runs: &[
            strict(ALL, "partition")
                .fails_with(&["problem: no broadcast succeeded, of *: no reply came within 5 s"]),
            strict("n2", "partition")
                .fails_with(&["n2 did not reply to its final read within 5 s"]),
        ],
    },
    Case {
        behaviour: "does not answer one echo",
        bug: Receives(&["echo"], |request| {
            request.deliver_unless(request.received == MIDDLE, Effect::Drop)
        }),
        runs: &[maelstrom("n1", "workload echo --rate 200").passes()],
    },
    Case {
        behaviour: "answers broadcasts and reads after 5.3 s",
        bug: Sends(&["read_ok", "broadcast_ok"], |reply| reply.delay(LATE)),
        runs: &[strict(ALL, "efficient").fails_with(&["problem: no read succeeded, of "])],
    },
    Case {
        behaviour: "answers broadcasts after 5.3 s",
        bug: Sends(&["broadcast_ok"], |reply| reply.delay(LATE)),
        runs: &[
            strict("n1", "partition").passes(),
            strict("n1", "efficient")
                .fails_with(&["efficient requires 100% of operations to succeed"]),
            maelstrom(
                "n1",
                "workload broadcast --nemesis partition --time-limit 7 --rate 100",
            )
            .passes_with(&[
                "warning: requests to n1: n1 replied to ",
            ]).slow(),
            strict("n1", "partition --quirks no --time-limit 7 --rate 100").fails_with(&[
                " when the client had already given up; Maelstrom would stop reading its output",
            ]).slow(),
        ],
    },
    Case {
        behaviour: "never answers a read, whether or not it is paused",
        bug: Sends(&["read_ok"], |_| Effect::Drop),
        runs: &[
            maelstrom(ALL, "workload g-set --nemesis pause --nemesis-interval 0.3 --rate 50")
                .fails_with(&["no read succeeded, of *: no reply came within"]),
            maelstrom(ALL, "workload g-set --nemesis kill --nemesis-interval 0.3 --rate 50")
                .fails_with(&["no read succeeded, of * of them while the testbed had killed"]),
        ],
    },
    Case {
        behaviour: "answers topology after 5.3 s",
        bug: Sends(&["topology_ok"], |reply| reply.delay(LATE)),
        runs: &[maelstrom("n1", "efficient").fails_with(&["did not reply to topology within 5 s"])],
    },
];

#[test]
fn missing_replies_are_treated_as_in_maelstrom() {
    check(CASES);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn replies_after_the_client_gave_up_are_treated_as_in_maelstrom() {
    check_slow(CASES);
}
