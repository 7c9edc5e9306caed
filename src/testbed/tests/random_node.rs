//! A property test: no well-formed message from a node, however nonsensical, makes the testbed
//! panic, whether it is running, analysing or reporting. `SEEDS=1000` tries more runs.

use std::cell::Cell;
use std::panic::{self, AssertUnwindSafe};
use std::path::Path;

use hubcast::json::Json;
use hubcast::time::Instant;
use hubcast::workload_name::Name;

use crate::cli::run_options;
use crate::explain::ExplainedRun;
use crate::explain::causes;
use crate::nodes::sans_io::{Node, SansIoHost};
use crate::recording::reader::Files;
use crate::recording::writer::Recording;
use crate::report::{maelstrom, page};
use crate::run::options::Options;
use crate::run::{ProgressLine, run};
use crate::support::rng::Rng;
use crate::tests::in_scratch_dir;
use crate::tests::lines::{addresses, field, send, text};

/// The addresses that the network accepts in a three-node cluster.
const NAMES: &str = "n0 n1 n2 c0 c1 c2 c6 c7 c9 c01 c+1 seq-kv lin-kv lww-kv lin-tso";

const TYPES: &str = "init init_ok topology_ok error read read_ok write write_ok cas cas_ok ts ts_ok \
                     broadcast add_ok txn txn_ok send_ok poll_ok delta sync ack é";

const FIELDS: &str = "msg_id in_reply_to key value from to create_if_not_exists code text message \
                      messages values offset offsets msgs txn id echo totals 0 1";

const SCALARS: &str = r#"null true 0 1 2 3 -1 20 22 1.5 1e400 9223372036854775807
    -9223372036854775808 18446744073709551616 "" "0" "n1" "r" "append" "é€" "[1,2]" "WzFd" "a(b)""#;

/// Replies to clients with random values, and sends random messages to anyone under any name.
struct RandomNode {
    rng: Rng,
    /// The probability that any one part of a message is random rather than plausible.
    noise: f64,
}

impl RandomNode {
    fn pick(&mut self, words: &str) -> String {
        let words: Vec<&str> = words.split_whitespace().collect();
        words[self.rng.below(words.len() as u64) as usize].to_owned()
    }

    fn several(&mut self, mut draw: impl FnMut(&mut Self) -> String) -> Vec<String> {
        (0..self.rng.below(4)).map(|_| draw(self)).collect()
    }

    fn list(&mut self, draw: impl FnMut(&mut Self) -> String) -> String {
        format!("[{}]", self.several(draw).join(","))
    }

    fn number(&mut self) -> String {
        if self.rng.chance(self.noise) {
            self.value(1)
        } else {
            self.rng.below(8).to_string()
        }
    }

    fn value(&mut self, depth: u32) -> String {
        match self.rng.below(if depth == 0 { 1 } else { 4 }) {
            0 | 1 => self.pick(SCALARS),
            2 => self.list(|node| node.value(depth - 1)),
            _ => format!("{{{}}}", self.fields(depth - 1).join(",")),
        }
    }

    fn fields(&mut self, depth: u32) -> Vec<String> {
        self.several(|node| format!("\"{}\":{}", node.pick(FIELDS), node.value(depth)))
    }

    /// Generates the result field that the checker expects in the reply, with a random value.
    fn result(&mut self, kind: &str, request: &Json<'_>) -> Option<String> {
        Some(match kind {
            "echo" => format!("\"echo\":{}", self.value(1)),
            "generate" => format!("\"id\":{}", self.number()),
            "read" => match self.rng.below(3) {
                0 => format!("\"value\":{}", self.number()),
                1 => format!("\"value\":{}", self.list(Self::number)),
                _ => format!("\"messages\":{}", self.list(Self::number)),
            },
            "send" => format!("\"offset\":{}", self.number()),
            "poll" => {
                let entries = self.list(|node| format!("[{},{}]", node.number(), node.number()));
                format!("\"msgs\":{{\"{}\":{entries}}}", self.rng.below(10))
            }
            "list_committed_offsets" => {
                format!(
                    "\"offsets\":{{\"{}\":{}}}",
                    self.rng.below(10),
                    self.number()
                )
            }
            "txn" => {
                let steps: Vec<String> = request
                    .get("txn")?
                    .as_array()?
                    .iter()
                    .map(|step| match step.as_array() {
                        Some([kind, key, Json::Null]) if self.rng.chance(0.5) => {
                            format!("[{kind},{key},{}]", self.number())
                        }
                        Some([kind, key, Json::Null]) => {
                            format!("[{kind},{key},{}]", self.list(Self::number))
                        }
                        _ => step.to_string(),
                    })
                    .collect();
                format!("\"txn\":[{}]", steps.join(","))
            }
            _ => return None,
        })
    }

    fn name_or(&mut self, plausible: &str) -> String {
        if self.rng.chance(self.noise) {
            self.pick(NAMES)
        } else {
            plausible.to_owned()
        }
    }
}

impl Node for RandomNode {
    fn handle_line(&mut self, _now: Instant, line: &[u8], out: &mut Vec<u8>) {
        let message = Json::parse(line).unwrap();
        let [src, node_id] = addresses(&message);
        let (body, kind) = (message.get("body").unwrap(), text(field(&message, "type")));
        let mut send =
            |src: &str, dest: &str, fields: &[String]| send(out, src, dest, &fields.join(","));
        if src.starts_with('c') {
            let id = field(&message, "msg_id");
            let mut fields = vec![format!("\"type\":\"{kind}_ok\",\"in_reply_to\":{id}")];
            // Setup must succeed, or the run would end before testing anything.
            if matches!(&*kind, "init" | "topology") {
                return send(&node_id, &src, &fields);
            }
            fields.extend(self.result(&kind, body));
            if self.rng.chance(self.noise) {
                fields = vec![format!("\"type\":\"error\",\"in_reply_to\":{id}")];
                fields.extend(self.fields(1));
            }
            send(&self.name_or(&node_id), &self.name_or(&src), &fields);
        }
        // Each message triggers fewer than one more on average, so the traffic dies down.
        if self.rng.chance(0.7) {
            let mut fields = self.fields(2);
            fields.extend(
                body.as_object()
                    .unwrap_or_default()
                    .iter()
                    .filter(|(name, _)| name != "type" && self.rng.chance(0.5))
                    .map(|(name, value)| format!("\"{name}\":{value}")),
            );
            fields.push(format!("\"type\":\"{}\"", self.pick(TYPES)));
            send(&self.name_or(&node_id), &self.pick(NAMES), &fields);
        }
    }
}

fn draw_options(seed: u64) -> Options {
    let mut rng = Rng::new(seed, "options");
    let workload = Name::ALL[seed as usize % Name::ALL.len()].0;
    let command = ["test -w", "workload"][rng.below(2) as usize];
    let faults = [
        "",
        "--nemesis partition",
        "--nemesis kill,pause --loss 0.1 --duplicate 0.1",
    ][rng.below(3) as usize];
    let line = format!(
        "{command} {workload} --bin ./random-node --node-count 3 --concurrency 2n --rate 40 \
         --time-limit 2 --latency 5 --nemesis-interval 0.3 {faults} --seed {seed}"
    );
    run_options(&line)
}

/// Runs, analyses and reports. Returns whether the run got as far as a verdict.
fn run_and_report(seed: u64, dir: &Path) -> bool {
    let options = draw_options(seed);
    let starts = Cell::new(0);
    let mut nodes = SansIoHost::new(options.nodes.count, move || {
        starts.set(starts.get() + 1);
        Box::new(RandomNode {
            rng: Rng::new(seed, &format!("node {}", starts.get())),
            noise: [0.01, 0.1, 0.4][Rng::new(seed, "noise").below(3) as usize],
        })
    });
    let recording = Recording::create(dir).unwrap();
    let finished = run(&options, &mut nodes, recording, ProgressLine::Hidden);
    let result = ExplainedRun::decide(finished, dir).unwrap();
    Json::parse(result.to_json().to_string().as_bytes()).unwrap();
    page::write(&result, dir).unwrap();
    if let Some(failure) = result.early_end() {
        assert!(
            failure.node.is_some_and(|node| node < options.nodes.count),
            "the failure should blame a node: {failure}"
        );
        return false;
    }

    maelstrom::write(&result, &result.text(), dir).unwrap();
    let files = Files::read(dir).unwrap();
    let recorded = files.parse();
    let items = result.verdict.problems.items();
    let items = items.iter().take(3).map(String::as_str).chain(["n0", "1"]);
    for item in items.map(Some).chain([None]) {
        if let Ok(explanation) = causes::explain(&recorded, item) {
            explanation.text(&recorded);
        }
    }
    true
}

#[test]
fn one_run_of_nonsense_per_workload_does_not_crash_the_testbed() {
    check_nonsense(Name::ALL.len() as u64);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn nonsense_messages_never_crash_the_testbed() {
    check_nonsense(std::env::var("SEEDS").map_or(150, |seeds| seeds.parse().unwrap()));
}

fn check_nonsense(seeds: u64) {
    let (mut verdicts, mut crashes) = (0, Vec::new());
    for seed in 0..seeds {
        let run = |dir: &Path| panic::catch_unwind(AssertUnwindSafe(|| run_and_report(seed, dir)));
        match in_scratch_dir(run) {
            Ok(has_verdict) => verdicts += u64::from(has_verdict),
            Err(_) => crashes.push(seed),
        }
    }
    assert!(crashes.is_empty(), "these seeds panicked: {crashes:?}");
    assert!(
        verdicts > seeds / 2,
        "most runs should reach a verdict, but only {verdicts} of {seeds} did"
    );
}
