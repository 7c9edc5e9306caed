//! A `lin-kv` store in which the first node holds the data and the others forward to it. It is
//! linearizable, except for the bug in each [`Variant`].

use hubcast::collections::OrdMap;
use hubcast::json::Json;
use hubcast::time::Instant;

use super::Bug::Program;
use super::{ALL, Case, Fail, Pass, VALID, check, maelstrom, run_nodes, seeds, strict};
use crate::run::options::{Job, Options};
use crate::sim::nodes::sans_io::Node;
use crate::workloads::Verdict;

/// A run with enough operations per key to expose each bug.
const BUSY_RUN: &str = "workload lin-kv --rate 400";

const CASES: &[Case] = &[
    Case {
        behaviour: "forwards all requests to the first node, which has the values",
        bug: Program(|| Store::start(Variant::Correct)),
        runs: &[maelstrom(Pass, ALL, BUSY_RUN, VALID)],
    },
    Case {
        behaviour: "answers a read with the last value that it has seen itself",
        bug: Program(|| Store::start(Variant::LocalReads)),
        runs: &[maelstrom(
            Fail,
            ALL,
            BUSY_RUN,
            &[
                "problem: key 0 is not linearizable: c* read *, when it",
                "sent no message to a node or service between c*'s read at ",
            ],
        )],
    },
    Case {
        behaviour: "acknowledges a write that it does not store",
        bug: Program(|| Store::start(Variant::LosesWrites)),
        // Only every tenth write is lost, so this run is longer.
        runs: &[maelstrom(
            Fail,
            ALL,
            "workload lin-kv --rate 400 --time-limit 3",
            &["problem: key 0 is not linearizable: c*, when it"],
        )],
    },
    Case {
        behaviour: "executes cas without a comparison",
        bug: Program(|| Store::start(Variant::BlindCas)),
        runs: &[maelstrom(
            Fail,
            ALL,
            BUSY_RUN,
            &["problem: key * is not linearizable: c* replaced *, when it"],
        )],
    },
    Case {
        behaviour: "shows null in all reads",
        bug: Program(|| Store::start(Variant::NullReads)),
        runs: &[
            maelstrom(
                Pass,
                ALL,
                BUSY_RUN,
                &[
                    "no read was checked: all * returned null, which Maelstrom accepts as any \
                     value",
                    "this run fails: n* returned null for key 0 after a write",
                ],
            ),
            strict(
                Fail,
                ALL,
                BUSY_RUN,
                &["problem: n* returned null for key 0 after a write to it had succeeded"],
            ),
        ],
    },
    Case {
        behaviour: "forgets all keys after a while",
        bug: Program(|| Store::start(Variant::ForgetsKeys)),
        runs: &[maelstrom(
            Pass,
            ALL,
            BUSY_RUN,
            &["this run fails: n* replied with error 20 (key does not exist) for key"],
        )],
    },
];

#[test]
fn each_store_gets_the_expected_verdict() {
    check(CASES);
}

/// Runs a store under partitions. Returns the verdict and the number of timeouts.
fn run_with_partitions(variant: Variant, seed: u64) -> (Verdict, u64) {
    let words = format!(
        "-w lin-kv --rate 100 --time-limit 20 --latency 10 --nemesis partition \
         --nemesis-interval 2 --bin store --accidents no --seed {seed}"
    );
    let words: Vec<String> = words.split_whitespace().map(String::from).collect();
    let options = Options::new(Job::Test).with(&words).unwrap();
    let result = run_nodes(&options, move || Store::start(variant))
        .unwrap()
        .result;
    (result.verdict, result.counts.timeouts.len() as u64)
}

#[test]
fn a_linearizable_store_is_valid_under_partitions() {
    let (mut runs, mut timeouts) = (0, 0);
    for seed in seeds(3) {
        let (verdict, run_timeouts) = run_with_partitions(Variant::Correct, seed);
        assert_eq!(verdict.problems.all(), [""; 0], "seed {seed}");
        assert_eq!(verdict.undecided, [""; 0], "seed {seed}");
        (runs, timeouts) = (runs + 1, timeouts + run_timeouts);
    }
    assert!(timeouts > 20 * runs, "{timeouts}");
}

#[test]
fn most_counterexamples_have_only_a_few_operations() {
    for variant in [Variant::LocalReads, Variant::LosesWrites, Variant::BlindCas] {
        let mut lengths: Vec<usize> = (1..=9)
            .map(|seed| {
                let (verdict, _) = run_with_partitions(variant, seed);
                verdict
                    .linearizability_violations
                    .first()
                    .unwrap()
                    .operations
                    .len()
            })
            .collect();
        lengths.sort_unstable();
        // An unanswered operation may explain a wrong read, so it has to be listed too.
        assert!(lengths[6] <= 4, "{variant:?}: {lengths:?}");
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Variant {
    /// The store is linearizable.
    Correct,
    /// Reads return the last value that the node itself has seen.
    LocalReads,
    /// The first node acknowledges some writes without storing them.
    LosesWrites,
    /// The first node's `cas` skips the comparison.
    BlindCas,
    /// Every read returns null.
    NullReads,
    /// The first node forgets every key after [`REMEMBERED_WRITES`].
    ForgetsKeys,
}

/// `LosesWrites` drops every nth write.
const WRITES_PER_LOSS: u64 = 10;

const REMEMBERED_WRITES: u64 = 20;

struct Store {
    variant: Variant,
    name: String,
    /// The node that holds the data.
    primary: String,
    /// The first node stores all the data here. The others only cache the writes they forward.
    values: OrdMap<String, Json<'static>>,
    writes: u64,
}

fn text(json: Option<&Json<'_>>) -> String {
    json.and_then(Json::as_str).unwrap_or_default().to_owned()
}

impl Store {
    fn start(variant: Variant) -> Box<dyn Node> {
        Box::new(Store {
            variant,
            name: String::new(),
            primary: String::new(),
            values: OrdMap::new(),
            writes: 0,
        })
    }

    /// Handles a line, and returns the line to send, if any.
    fn handle(&mut self, line: &[u8]) -> Option<String> {
        let message = Json::parse(line).unwrap().to_static();
        let body = message.get("body").unwrap();
        let (kind, src) = (text(body.get("type")), text(message.get("src")));
        let id = body.get("msg_id").cloned().unwrap_or(Json::Null);
        let (dest, body) = match kind.as_str() {
            "init" => {
                self.name = text(body.get("node_id"));
                let nodes = body.get("node_ids").and_then(Json::as_array);
                self.primary = text(nodes.and_then(|nodes| nodes.first()));
                (src, format!(r#"{{"type":"init_ok","in_reply_to":{id}}}"#))
            }
            "forward" => {
                let reply = self.apply(body.get("request").unwrap());
                let client = text(body.get("client"));
                (
                    src,
                    format!(r#"{{"type":"back","client":"{client}","answer":{reply}}}"#),
                )
            }
            "back" => {
                let reply = body.get("answer").unwrap();
                (text(body.get("client")), reply.to_string())
            }
            "read" | "write" | "cas" if self.name == self.primary => (src, self.apply(body)),
            "read" if self.variant == Variant::LocalReads && self.cached_value(body).is_some() => {
                let value = self.cached_value(body).unwrap();
                (
                    src,
                    format!(r#"{{"type":"read_ok","in_reply_to":{id},"value":{value}}}"#),
                )
            }
            "read" | "write" | "cas" => {
                if let (Some(key), Some(value)) = (body.get("key"), body.get("value")) {
                    self.values.insert(key.to_string(), value.clone());
                }
                let forward = format!(r#"{{"type":"forward","client":"{src}","request":{body}}}"#);
                (self.primary.clone(), forward)
            }
            _ => return None,
        };
        Some(format!(
            r#"{{"src":"{}","dest":"{dest}","body":{body}}}"#,
            self.name
        ))
    }

    /// Returns the last value this node saw for the requested key.
    fn cached_value(&self, request: &Json<'static>) -> Option<&Json<'static>> {
        self.values.get(&request.get("key")?.to_string())
    }

    /// Executes a request and returns the reply's body.
    fn apply(&mut self, request: &Json<'static>) -> String {
        let field = |name| request.get(name).cloned().unwrap_or(Json::Null);
        let (kind, id, key) = (
            text(request.get("type")),
            field("msg_id"),
            field("key").to_string(),
        );
        let has_forgotten = self.variant == Variant::ForgetsKeys && self.writes > REMEMBERED_WRITES;
        let value = self.values.get(&key).filter(|_| !has_forgotten);
        let error = |code: i64| {
            format!(r#"{{"type":"error","in_reply_to":{id},"code":{code},"text":"no"}}"#)
        };
        let new = match (kind.as_str(), value) {
            ("read", _) if self.variant == Variant::NullReads => {
                return format!(r#"{{"type":"read_ok","in_reply_to":{id},"value":null}}"#);
            }
            ("read", Some(value)) => {
                return format!(r#"{{"type":"read_ok","in_reply_to":{id},"value":{value}}}"#);
            }
            ("write", _) => field("value"),
            (_, None) => return error(20),
            (_, Some(value)) if *value != field("from") && self.variant != Variant::BlindCas => {
                return error(22);
            }
            _ => field("to"),
        };
        self.writes += u64::from(kind == "write");
        if kind != "write"
            || self.variant != Variant::LosesWrites
            || !self.writes.is_multiple_of(WRITES_PER_LOSS)
        {
            self.values.insert(key, new);
        }
        format!(r#"{{"type":"{kind}_ok","in_reply_to":{id}}}"#)
    }
}

impl Node for Store {
    fn handle_line(&mut self, _now: Instant, line: &[u8], out: &mut Vec<u8>) {
        if let Some(line) = self.handle(line) {
            out.extend_from_slice(line.as_bytes());
            out.push(b'\n');
        }
    }
}
