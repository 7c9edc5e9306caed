//! A `lin-kv` store in which the first node holds the data and the others forward to it. It is
//! linearizable, except for the bug in each [`Variant`].

use std::collections::BTreeMap;

use hubcast::json::Json;
use hubcast::time::Instant;

use super::Bug::Program;
use super::{ALL, Case, check, check_slow, maelstrom, run_nodes, seeds, strict};
use crate::nodes::sans_io::Node;
use crate::run::options::{Job, Options};
use crate::tests::lines::{addresses, field, list, send, text};
use crate::tests::words;
use crate::workloads::Verdict;

/// A run with enough operations per key to expose each bug.
const BUSY_RUN: &str = "workload lin-kv --rate 400";
const BUSY_TEST: &str = "test -w lin-kv --rate 400";

const CASES: &[Case] = &[
    Case {
        behaviour: "forwards all requests to the first node, which has the values",
        bug: Program(|| Store::start(Variant::Correct)),
        runs: &[maelstrom(ALL, BUSY_RUN).passes()],
    },
    Case {
        behaviour: "answers a read with the last value that it has seen itself",
        bug: Program(|| Store::start(Variant::LocalReads)),
        runs: &[maelstrom(ALL, BUSY_RUN).fails_with(&[
            "problem: key 0 is not linearizable: c* read *, when it",
            "sent no message to a node or service between c*'s read at ",
        ])],
    },
    Case {
        behaviour: "acknowledges a write that it does not store",
        bug: Program(|| Store::start(Variant::LosesWrites)),
        // Only every tenth write is lost, so this run is longer.
        runs: &[maelstrom(ALL, "workload lin-kv --rate 400 --time-limit 3")
            .fails_with(&["problem: key 0 is not linearizable: c*, when it"])
            .slow()],
    },
    Case {
        behaviour: "executes cas without a comparison",
        bug: Program(|| Store::start(Variant::BlindCas)),
        runs: &[maelstrom(ALL, BUSY_RUN)
            .fails_with(&["problem: key * is not linearizable: c* replaced *, when it"])],
    },
    Case {
        behaviour: "shows null in all reads",
        bug: Program(|| Store::start(Variant::NullReads)),
        runs: &[
            maelstrom(ALL, BUSY_TEST).passes_with(&[
                "no read was checked: all * returned null, which Maelstrom accepts as any value",
                "this run fails: n* returned null for key 0 after a write",
            ]).slow(),
            strict(ALL, BUSY_RUN).fails_with(&[
                "problem: n* returned null for key 0 after a write to it had succeeded",
            ]).slow(),
        ],
    },
    Case {
        behaviour: "forgets all keys after a while",
        bug: Program(|| Store::start(Variant::ForgetsKeys)),
        runs: &[maelstrom(ALL, BUSY_TEST).passes_with(&[
            "this run fails: n* replied with error 20 (key does not exist) for key",
        ]).slow()],
    },
];

#[test]
fn each_store_gets_the_expected_verdict() {
    check(CASES);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn stores_that_lose_data_get_the_expected_verdicts() {
    check_slow(CASES);
}

/// Runs a store under partitions. Returns the verdict and the number of timeouts.
fn run_with_partitions(variant: Variant, seed: u64) -> (Verdict, u64) {
    let line = format!(
        "-w lin-kv --rate 100 --time-limit 20 --latency 10 --nemesis partition \
         --nemesis-interval 2 --bin store --quirks no --seed {seed}"
    );
    let options = Options::new(Job::Test).with(&words(&line)).unwrap();
    let run = run_nodes(&options, move || Store::start(variant));
    let result = run.unwrap().result;
    (result.verdict, result.counts.timeouts.len() as u64)
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_linearizable_store_is_valid_under_partitions() {
    let (mut runs, mut timeouts) = (0, 0);
    for seed in seeds(3) {
        let (verdict, run_timeouts) = run_with_partitions(Variant::Correct, seed);
        assert_eq!(verdict.problems.all(), [""; 0], "seed {seed} failed");
        assert_eq!(verdict.undecided, [""; 0], "seed {seed} is undecided");
        (runs, timeouts) = (runs + 1, timeouts + run_timeouts);
    }
    assert!(
        timeouts > 20 * runs,
        "expected over 20 timeouts per run, got {timeouts} in {runs} runs"
    );
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn most_counterexamples_have_only_a_few_operations() {
    for variant in [Variant::LocalReads, Variant::LosesWrites, Variant::BlindCas] {
        let mut lengths: Vec<usize> = (1..=9)
            .map(|seed| {
                let (verdict, _) = run_with_partitions(variant, seed);
                verdict.linearizability_violations[0].operations.len()
            })
            .collect();
        lengths.sort_unstable();
        // An unanswered operation may explain a wrong read, so it has to be listed too.
        assert!(
            lengths[6] <= 4,
            "most counterexamples for {variant:?} should have at most 4 operations, got {lengths:?}"
        );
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
    /// The node that holds the data.
    primary: String,
    /// The first node stores all the data here. The others only cache the writes they forward.
    values: BTreeMap<String, Json<'static>>,
    writes: u64,
}

impl Store {
    fn start(variant: Variant) -> Box<dyn Node> {
        Box::new(Store {
            variant,
            primary: String::new(),
            values: BTreeMap::new(),
            writes: 0,
        })
    }

    /// Executes a request and returns the fields of the reply.
    fn apply(&mut self, request: &Json<'static>) -> String {
        let field = |name| request.get(name).cloned().unwrap_or(Json::Null);
        let (kind, id) = (text(&field("type")), field("msg_id"));
        let key = field("key").to_string();
        let has_forgotten = self.variant == Variant::ForgetsKeys && self.writes > REMEMBERED_WRITES;
        let value = self.values.get(&key).filter(|_| !has_forgotten);
        let error =
            |code: i64| format!(r#""type":"error","in_reply_to":{id},"code":{code},"text":"no""#);
        let read_ok = |value| format!(r#""type":"read_ok","in_reply_to":{id},"value":{value}"#);
        let new = match (kind.as_str(), value) {
            ("read", _) if self.variant == Variant::NullReads => return read_ok(&Json::Null),
            ("read", Some(value)) => return read_ok(value),
            ("write", _) => field("value"),
            (_, None) => return error(20),
            (_, Some(value)) if *value != field("from") && self.variant != Variant::BlindCas => {
                return error(22);
            }
            _ => field("to"),
        };
        self.writes += u64::from(kind == "write");
        let is_lost = kind == "write" && self.writes.is_multiple_of(WRITES_PER_LOSS);
        if !is_lost || self.variant != Variant::LosesWrites {
            self.values.insert(key, new);
        }
        format!(r#""type":"{kind}_ok","in_reply_to":{id}"#)
    }
}

impl Node for Store {
    fn handle_line(&mut self, _now: Instant, line: &[u8], out: &mut Vec<u8>) {
        let message = Json::parse(line).unwrap().to_static();
        let field = |name| field(&message, name);
        let ([src, name], body) = (addresses(&message), message.get("body").unwrap());
        let key = field("key").to_string();
        let reads_locally = self.variant == Variant::LocalReads && self.values.contains_key(&key);
        let (dest, fields) = match text(field("type")).as_str() {
            "init" => {
                self.primary = text(&list(field("node_ids"))[0]);
                let id = field("msg_id");
                (src, format!(r#""type":"init_ok","in_reply_to":{id}"#))
            }
            "forward" => {
                let (client, reply) = (field("client"), self.apply(field("request")));
                let back = format!(r#""type":"back","client":{client},"answer":{{{reply}}}"#);
                (src, back)
            }
            "back" => {
                let reply = field("answer").to_string();
                (text(field("client")), reply.trim_matches(['{', '}']).into())
            }
            "read" if reads_locally => (src, self.apply(body)),
            "read" | "write" | "cas" if name == self.primary => (src, self.apply(body)),
            "read" | "write" | "cas" => {
                if let Some(value) = body.get("value") {
                    self.values.insert(key, value.clone());
                }
                let forward = format!(r#""type":"forward","client":"{src}","request":{body}"#);
                (self.primary.clone(), forward)
            }
            _ => return,
        };
        send(out, &name, &dest, &fields);
    }
}
