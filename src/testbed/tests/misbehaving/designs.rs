//! Unusual designs that the challenges permit, each beside the bug that looks most like it.

use std::time::Duration;

use hubcast::json::Json;

use super::Bug::{ReceivesAny, Sends, Stateful};
use super::{ALL, Case, Effect, LATE, LATER, Message, StatefulBug, check, maelstrom, strict};
use crate::tests::lines::addresses;

const COUNTERS: &[Case] = &[
    Case {
        behaviour: "briefly returns too high a sum",
        bug: Sends(&["read_ok"], |reply| {
            reply.deliver_unless(reply.age < LATER, raise_sum(reply))
        }),
        runs: &[
            maelstrom(ALL, "workload g-counter").passes_with(&["warning: *allow only"]),
            maelstrom(ALL, "workload pn-counter").passes_with(&["warning: *allow only"]),
        ],
    },
    Case {
        behaviour: "always returns too high a sum",
        bug: Sends(&["read_ok"], raise_sum),
        runs: &[maelstrom(ALL, "workload g-counter").fails_with(&["final read returned"])],
    },
];

#[test]
fn a_counter_must_be_right_only_in_the_end() {
    check(COUNTERS);
}

fn raise_sum(reply: &Message<'_>) -> Effect {
    reply.deliver_with("value", Json::Int(reply.int("value") + 1000))
}

const ONE_LOG: &str = "workload kafka --node-count 1 --rate 400 --time-limit 3";
const TWO_LOGS: &str = "workload kafka --node-count 2 --rate 400 --time-limit 3";

const COMMITS: &[Case] = &[
    Case {
        behaviour: "lists only the keys that it owns",
        bug: Sends(&["list_committed_offsets_ok"], |reply| {
            let [node, _] = addresses(&Json::parse(reply.line).unwrap());
            let owner = |key: &str| format!("n{}", key.parse::<u64>().unwrap() % 2);
            list_only(reply, |key| owner(key) == node)
        }),
        runs: &[
            maelstrom(ALL, TWO_LOGS).passes(),
            // Nobody asks n1, which owns the keys that n0 omits.
            maelstrom(
                ALL,
                "workload kafka --node-count 2 --concurrency 1 --rate 400 --time-limit 3",
            )
            .passes(),
            strict(ALL, TWO_LOGS).fails_with(&["listed no committed offset"]),
        ],
    },
    Case {
        behaviour: "lists every commit too high",
        bug: Sends(&["list_committed_offsets_ok"], |reply| {
            let mut offsets = reply.copy("offsets");
            if let Json::Object(members) = &mut offsets {
                for (key, offset) in members {
                    *offset = Json::Int(7000 + key.parse::<i64>().unwrap());
                }
            }
            reply.deliver_with("offsets", offsets)
        }),
        runs: &[maelstrom(ALL, ONE_LOG).fails_with(&[
            "FAIL: n0 listed offset 7000 of key 0",
            "list_committed_offsets_ok*\"0\":7000",
            "!has no offset",
        ])],
    },
    Case {
        behaviour: "keeps only its last commit",
        bug: Stateful(|| Box::new(KeepsLastCommit(Json::Null))),
        runs: &[
            maelstrom(ALL, ONE_LOG).fails_with(&["at the end of the run, n0 listed no"]),
            maelstrom(ALL, TWO_LOGS).fails_with(&["at the end of the run, n* listed no"]),
            maelstrom(
                ALL,
                "test -w kafka --node-count 1 --rate 400 --time-limit 3",
            )
            .passes(),
        ],
    },
];

#[test]
fn some_node_must_list_each_commit_in_the_end() {
    check(COMMITS);
}

/// Delivers a list of committed offsets with only some of its keys.
fn list_only(reply: &Message<'_>, is_kept: impl Fn(&str) -> bool) -> Effect {
    let mut offsets = reply.copy("offsets");
    if let Json::Object(members) = &mut offsets {
        members.retain(|(key, _)| is_kept(key));
    }
    reply.deliver_with("offsets", offsets)
}

/// Holds the offsets of the last commit.
struct KeepsLastCommit(Json<'static>);

impl StatefulBug for KeepsLastCommit {
    fn receive(&mut self, request: &Message<'_>) -> Effect {
        if request.kind == "commit_offsets" {
            self.0 = request.copy("offsets");
        }
        request.deliver()
    }

    fn send(&mut self, reply: &Message<'_>) -> Effect {
        if reply.kind != "list_committed_offsets_ok" {
            return reply.deliver();
        }
        list_only(reply, |key| self.0.get(key).is_some())
    }
}

const REGISTERS: &str =
    "workload txn-rw-register --node-count 1 --consistency-models read-uncommitted";
const LISTS: &str = "workload txn-list-append --node-count 1 --consistency-models read-uncommitted";

const TRANSACTIONS: &[Case] = &[
    Case {
        behaviour: "forgets each transaction once it has replied",
        bug: Sends(&["txn_ok"], |reply| hide_other_writes(reply, |_| true)),
        runs: &[
            maelstrom(ALL, REGISTERS).fails_with(&["no final read has a value"]),
            maelstrom(ALL, LISTS).fails_with(&["no final read has a value"]),
        ],
    },
    Case {
        behaviour: "shows other transactions' writes only after the load",
        bug: Sends(&["txn_ok"], |reply| {
            let is_during_load = reply.age < Duration::from_millis(1500);
            reply.deliver_unless(is_during_load, hide_other_writes(reply, |_| true))
        }),
        runs: &[maelstrom(ALL, REGISTERS).passes()],
    },
    Case {
        behaviour: "forgets every other key",
        bug: Sends(&["txn_ok"], |reply| {
            hide_other_writes(reply, |key| key % 2 == 0)
        }),
        runs: &[
            maelstrom(ALL, REGISTERS).fails_with(&["n0 acknowledged T*, but no final read"]),
            maelstrom(ALL, LISTS).fails_with(&["n0 acknowledged T*, but no final read"]),
            maelstrom(
                ALL,
                "test -w txn-rw-register --node-count 1 --consistency-models read-uncommitted",
            )
            .passes(),
        ],
    },
];

#[test]
fn some_read_must_return_another_transactions_write() {
    check(TRANSACTIONS);
}

/// Delivers a `txn_ok` whose reads of some keys return only what the same transaction has written.
fn hide_other_writes(reply: &Message<'_>, is_hidden: fn(i64) -> bool) -> Effect {
    reply.change_list("txn", |steps| {
        let mut writes = Vec::new();
        for step in steps {
            let Json::Array(step) = step else { continue };
            let key = step[1].as_int();
            if !key.is_some_and(is_hidden) {
                continue;
            }
            let is_own = |value: &Json<'_>| writes.contains(&(key, value.as_int()));

            if step[0].as_str() != Some("r") {
                writes.push((key, step[2].as_int()));
            } else if let Json::Array(list) = &mut step[2] {
                list.retain(is_own);
            } else if !is_own(&step[2]) {
                step[2] = Json::Null;
            }
        }
    })
}

const SILENT: &[&str] = &["problem: *n1", "Maelstrom would accept"];

const HANGS: &[Case] = &[
    Case {
        behaviour: "hangs for good",
        bug: ReceivesAny(|it| it.deliver_unless(it.age > LATER, Effect::Drop)),
        runs: &[
            maelstrom(ALL, "workload broadcast").fails_with(SILENT),
            maelstrom(ALL, "workload echo").fails_with(SILENT),
            maelstrom("n1", "workload echo").fails_with(SILENT),
            maelstrom(ALL, "workload unique-ids").fails_with(SILENT),
            maelstrom(ALL, "workload g-set").fails_with(SILENT),
            maelstrom(ALL, "workload g-counter").fails_with(SILENT),
            maelstrom(ALL, "workload kafka").fails_with(&["FAIL: "]),
            maelstrom(ALL, "workload lin-kv --concurrency 2n").fails_with(SILENT),
            maelstrom(ALL, "workload txn-rw-register").fails_with(SILENT),
            maelstrom(ALL, "workload txn-list-append").fails_with(SILENT),
            strict(ALL, "test -w echo").fails_with(&["did not reply to its final echo"]),
            maelstrom(ALL, "test -w echo").passes(),
            maelstrom(ALL, "test -w broadcast").passes(),
        ],
    },
    Case {
        behaviour: "ignores clients as the load ends, but recovers",
        bug: ReceivesAny(|it| {
            let [src, _] = addresses(&Json::parse(it.line).unwrap());
            let is_busy = (LATER..Duration::from_millis(1500)).contains(&it.age);
            it.deliver_unless(is_busy && src.starts_with('c'), Effect::Drop)
        }),
        runs: &[
            maelstrom(ALL, "workload broadcast").passes(),
            maelstrom(ALL, "workload echo").passes(),
            maelstrom(ALL, "workload unique-ids").passes(),
            maelstrom(ALL, "workload lin-kv --concurrency 2n").passes(),
            maelstrom(ALL, "workload txn-rw-register").passes(),
            maelstrom(ALL, "workload txn-list-append").passes(),
        ],
    },
    Case {
        behaviour: "ignores clients as the load ends, and then rejects them",
        bug: Sends(&["txn_ok"], |reply| match reply.age {
            age if age < LATER => reply.deliver(),
            age if age < Duration::from_millis(1500) => Effect::Drop,
            _ => reply.deliver_as_error(11),
        }),
        runs: &[maelstrom("n1", "workload txn-list-append").passes()],
    },
    Case {
        behaviour: "is ignored for a late reply on n1, and rejects all reads on n2",
        bug: Sends(&["broadcast_ok", "read_ok"], |reply| {
            let [node, _] = addresses(&Json::parse(reply.line).unwrap());
            match (&*node, reply.kind) {
                ("n1", "broadcast_ok") => reply.delay(LATE),
                ("n2", "read_ok") => reply.deliver_as_error(11),
                _ => reply.deliver(),
            }
        }),
        runs: &[
            maelstrom("n1", LONG_BROADCAST).passes_with(&["warning: *n1 replied to "]),
            maelstrom(ALL, LONG_BROADCAST).fails_with(&["no final read succeeded on n1 and n2"]),
        ],
    },
];

/// Long enough for a [`LATE`] reply.
const LONG_BROADCAST: &str = "workload broadcast --time-limit 7 --rate 20";

#[test]
fn every_node_must_reply_in_the_end() {
    check(HANGS);
}
