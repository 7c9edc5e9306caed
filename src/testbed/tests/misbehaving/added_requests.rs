//! Nodes that fail the requests which the testbed adds at the end, or a few of the load's.

use std::collections::BTreeSet;
use std::time::Duration;

use super::Bug::{Receives, Stateful};
use super::{ALL, Case, Effect, Message, StatefulBug, check, maelstrom, strict};

const TXN: &str = "workload txn-rw-register --node-count 3 --rate 50";
const KAFKA: &str = "workload kafka --node-count 3 --rate 200 --key-count 30";
const LIST: &[&str] = &["list_committed_offsets"];

/// A run in which no `cas` matches by chance, and one with a few lists before the last ones.
const FEW_CAS: &str = "workload lin-kv --node-count 1 --rate 20";
const FEW_LISTS: &str = "partition -w kafka --node-count 1 --rate 200";

const FINAL_READS: &[Case] = &[
    Case {
        behaviour: "rejects its final reads, as a follower may",
        bug: Receives(&["txn"], |it| it.deliver_unless(is_late(it), it.reject(11))),
        runs: &[
            maelstrom("n1", TXN).passes_with(&["PASS: *checked for read-committed"]),
            maelstrom("n1", "partition -w txn-rw-register --rate 50").passes(),
            maelstrom(ALL, TXN).fails_with(&[
                "FAIL: no final read succeeded",
                "checked for read-committed",
                " -> c*error code=11",
                "trace:  * errors",
            ]),
            strict("n1", TXN).fails_with(&["FAIL: n1 replied to its final txn", "n1 -> c1*error"]),
        ],
    },
    Case {
        behaviour: "hangs after the quiet period",
        bug: Receives(&["txn"], |it| it.deliver_unless(is_late(it), Effect::Drop)),
        runs: &[maelstrom("n1", TXN).fails_with(&["c1 -> n1*txn", "trace:  "])],
    },
    Case {
        behaviour: "is unavailable for a moment when the final requests begin",
        bug: Stateful(|| Box::new(SlowToWake(None))),
        runs: &[
            strict(ALL, TXN).passes(),
            strict(ALL, "workload lin-kv --node-count 3 --rate 200").passes(),
        ],
    },
    Case {
        behaviour: "ignores a request with more keys than any before the quiet period",
        bug: Stateful(|| Box::new(Accustomed(1))),
        runs: &[strict(ALL, TXN).passes(), strict(ALL, KAFKA).passes()],
    },
    Case {
        behaviour: "ignores its last lists",
        bug: Receives(LIST, |it| it.deliver_unless(is_late(it), Effect::Drop)),
        runs: &[strict("n1", KAFKA).fails_with(&[
            "FAIL: n1 did not reply to its final list_committed_offsets",
            " -> n1*list_committed_offsets",
            "trace:  * commits",
        ])],
    },
    Case {
        behaviour: "adds a field to the replies to its final reads",
        bug: super::Bug::Sends(&["txn_ok"], |it| {
            it.deliver_unless(is_late(it), it.deliver_with("extra", it.copy("type")))
        }),
        runs: &[maelstrom(ALL, TXN).fails_with(&["Maelstrom rejects this reply"])],
    },
];

const RARE_REQUESTS: &[Case] = &[
    Case {
        behaviour: "rejects the load's few lists",
        bug: Receives(LIST, |it| it.deliver_unless(!is_late(it), it.reject(11))),
        runs: &[maelstrom(ALL, FEW_LISTS).passes_with(&["warning: 0 of *list_committed_offsets"])],
    },
    Case {
        behaviour: "rejects every list",
        bug: Receives(LIST, |it| it.reject(11)),
        runs: &[maelstrom(ALL, FEW_LISTS).fails_with(&["no list_committed_offsets succeeded"])],
    },
    Case {
        behaviour: "finds another value at every cas",
        bug: Receives(&["cas"], |it| it.reject(22)),
        runs: &[
            maelstrom(ALL, FEW_CAS).passes_with(&["warning: 0 of * cas"]),
            maelstrom(ALL, "test -w lin-kv --node-count 1 --rate 20").fails_with(&["no cas succ"]),
            maelstrom(ALL, "workload lin-kv --node-count 1 --rate 200")
                .fails_with(&["no cas succ"]),
        ],
    },
    Case {
        behaviour: "does not support cas",
        bug: Receives(&["cas"], |it| it.reject(10)),
        runs: &[maelstrom(ALL, FEW_CAS).fails_with(&["no cas succeeded"])],
    },
    Case {
        behaviour: "rejects the few sends",
        bug: Receives(&["send"], |it| it.reject(11)),
        runs: &[maelstrom(ALL, "partition -w kafka --rate 5").fails_with(&["no send succeeded"])],
    },
];

const REJECTED_COMMITS: &[Case] = &[Case {
    behaviour: "rejects some commits",
    bug: Receives(&["commit_offsets"], |it| {
        it.deliver_unless(!is_late(it) && it.received % 3 == 0, it.reject(30))
    }),
    runs: &[
        maelstrom(ALL, "workload kafka --node-count 1 --rate 1000").fails_with(&[
            "FAIL: n0 rejected the commit_offsets",
            " -> n0*commit_offsets",
            "error code=30",
            "!had been committed",
        ]),
    ],
}];

#[test]
fn a_skip_that_a_rejected_commit_causes_shows_that_commit() {
    check(REJECTED_COMMITS);
}

#[test]
fn an_added_request_fails_only_a_cluster_that_cannot_answer_it() {
    check(FINAL_READS);
}

#[test]
fn a_few_failures_of_a_rare_request_fail_no_node_that_serves_it() {
    check(RARE_REQUESTS);
}

/// Whether the load is over.
fn is_late(message: &Message<'_>) -> bool {
    message.age > Duration::from_millis(1500)
}

/// Rejects requests for 300 ms, from the first one after the load.
struct SlowToWake(Option<Duration>);

impl StatefulBug for SlowToWake {
    fn receive(&mut self, message: &Message<'_>) -> Effect {
        if !["txn", "read"].contains(&message.kind) || !is_late(message) {
            return message.deliver();
        }
        let woken = *self.0.get_or_insert(message.age);
        let is_asleep = message.age < woken + Duration::from_millis(300);
        message.deliver_unless(is_asleep, message.reject(11))
    }
}

/// Ignores a late request with more keys than any of the load's, which had this many.
struct Accustomed(usize);

impl StatefulBug for Accustomed {
    fn receive(&mut self, message: &Message<'_>) -> Effect {
        let steps = message.list("txn").iter();
        let keys = BTreeSet::from_iter(steps.map(|it| it.as_array().unwrap()[1].as_int()));
        let count = keys.len() + message.list("keys").len();

        if !is_late(message) {
            self.0 = self.0.max(count);
        }
        message.deliver_unless(count > self.0, Effect::Drop)
    }
}
