//! Solutions to challenge 4: counters in `seq-kv`.

use std::collections::BTreeMap;

use hubcast::json::Json;

use super::{Node, Solution, field, int, start};
use crate::tests::misbehaving::Bug::Program;
use crate::tests::misbehaving::{ALL, Case, check, maelstrom, strict};

/// A shortened challenge 4. It needs a quiet phase, because some nodes only poll their sum.
const CHALLENGE_4: &str = "workload g-counter --node-count 3 --rate 100 --latency 0 \
                           --time-limit 3 --quiet 3 --nemesis partition --nemesis-interval 0.5";

const CASES: &[Case] = &[
    Case {
        behaviour: "adds to one sum in seq-kv, and reads it now and then",
        bug: Program(|| start(Counter::new(Variant::OneKey))),
        runs: &[strict(ALL, CHALLENGE_4).passes()],
    },
    Case {
        behaviour: "has a sum of its own in seq-kv, and reads all sums now and then",
        bug: Program(|| start(Counter::new(Variant::KeyPerNode))),
        runs: &[strict(ALL, CHALLENGE_4).passes()],
    },
    Case {
        behaviour: "adds to one sum in seq-kv, and writes before it reads it",
        bug: Program(|| start(Counter::new(Variant::WriteBeforeRead))),
        runs: &[strict(ALL, CHALLENGE_4).passes_with(&["seq-kv rejected * of * cas calls"])],
    },
    Case {
        behaviour: "reads its sum from seq-kv only when a client requests it",
        bug: Program(|| start(Counter::new(Variant::ReadOnRequest))),
        runs: &[
            maelstrom(ALL, "workload g-counter --node-count 10 --rate 100").fails_with(&[
                "FAIL: *'s final read returned ",
                "seq-kv -> n*  read_ok value=*  (stale: * since ",
                "seq-kv may do this",
            ]),
        ],
    },
    Case {
        behaviour: "treats a failed cas as a successful one",
        bug: Program(|| start(Counter::new(Variant::IgnoreFailedCas))),
        runs: &[strict(ALL, CHALLENGE_4).fails_with(&[
            "'s final read returned ",
            "seq-kv -> n*  error code=22",
            "seq-kv rejected * of * cas calls",
        ])],
    },
    Case {
        behaviour: "reads the sum and writes a new one, without a cas",
        bug: Program(|| start(Counter::new(Variant::BlindWrite))),
        runs: &[strict(ALL, CHALLENGE_4).fails_with(&[
            "'s final read returned ",
            "seq-kv -> n*  read_ok value=",
            "n* -> seq-kv  write key=\"sum\" value=*  (replaces *, which n* had not read)",
        ])],
    },
    Case {
        behaviour: "uses a service that does not exist",
        bug: Program(|| start(Counter::new(Variant::UnknownService))),
        runs: &[strict(ALL, CHALLENGE_4).fails_with(&[
            "which does not exist: * and the services lin-kv, seq-kv, lww-kv, lin-tso",
        ])],
    },
];

#[test]
fn challenge_4_solutions_get_the_expected_verdicts() {
    check(CASES);
}

#[test]
fn a_challenge_4_failure_keeps_its_verdict_in_view() {
    crate::tests::misbehaving::agreement::check_screens(CASES);
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Variant {
    /// All nodes update one sum with `cas`, and poll it.
    OneKey,
    /// Each node writes its own sum, and polls and adds up everyone's.
    KeyPerNode,
    /// Like `OneKey`, but writes a fresh value before each read to get the latest state.
    WriteBeforeRead,
    /// Like `OneKey`, but reads the sum only when a client asks.
    ReadOnRequest,
    /// Like `WriteBeforeRead`, but treats a failed `cas` as a success.
    IgnoreFailedCas,
    /// Like `WriteBeforeRead`, but uses a read and a write instead of `cas`.
    BlindWrite,
    /// Like `WriteBeforeRead`, but calls a service that does not exist.
    UnknownService,
}

struct Counter {
    variant: Variant,
    /// The sum last read or written under each key.
    sums: BTreeMap<String, i64>,
}

impl Counter {
    fn new(variant: Variant) -> Counter {
        Counter {
            variant,
            sums: BTreeMap::new(),
        }
    }

    async fn add(&mut self, node: &mut Node, delta: i64) {
        let increase = |sum: &Json<'_>| Json::Int(int(sum) + delta);
        let before = match self.variant {
            Variant::KeyPerNode => {
                let sum = self.sums.entry(node.name.clone()).or_default();
                *sum += delta;
                let (name, sum) = (node.name.clone(), Json::Int(*sum));
                node.write(&name, &sum).await;
                return;
            }
            Variant::IgnoreFailedCas => {
                let before = node.read("sum").await;
                let after = increase(&before);
                node.compare_and_set("sum", &before, &after).await;
                before
            }
            Variant::BlindWrite => {
                let before = node.read("sum").await;
                node.write("sum", &increase(&before)).await;
                before
            }
            _ => node.update("sum", increase).await,
        };
        self.sums.insert("sum".into(), int(&before) + delta);
    }

    /// Returns the sum to report to a client.
    async fn read(&mut self, node: &mut Node) -> i64 {
        match self.variant {
            Variant::OneKey | Variant::KeyPerNode => {}
            Variant::ReadOnRequest => return int(&node.read("sum").await),
            _ => {
                // A fresh write forces even `seq-kv` to show this node the latest state.
                let (key, unique) = (format!("barrier-{}", node.name), node.last_id);
                node.write(&key, &Json::Int(unique)).await;
                self.refresh(node).await;
            }
        }
        self.sums.values().sum()
    }
}

impl Solution for Counter {
    async fn handle(&mut self, node: &mut Node, request: &Json<'static>) -> Option<String> {
        match field(request, "type").as_str()? {
            "add" => {
                self.add(node, int(field(request, "delta"))).await;
                Some(r#""type":"add_ok""#.into())
            }
            "read" => Some(format!(
                r#""type":"read_ok","value":{}"#,
                self.read(node).await
            )),
            _ => None,
        }
    }

    fn service(&self) -> &'static str {
        match self.variant {
            Variant::UnknownService => "big-kv",
            _ => "seq-kv",
        }
    }

    async fn refresh(&mut self, node: &mut Node) {
        let keys = match self.variant {
            Variant::KeyPerNode => node.nodes.clone(),
            Variant::ReadOnRequest | Variant::UnknownService => return,
            _ => vec!["sum".to_owned()],
        };
        let values = node.read_all(&keys).await;
        for (key, value) in keys.into_iter().zip(values) {
            let sum = self.sums.entry(key).or_default();
            *sum = int(&value).max(*sum);
        }
    }
}
