//! Benchmarks a real node over pipes, the parser and the encoder, worst-case lines, and memory use.
//!
//! Each result is the median of five rounds. Except for the parser and encoder benchmarks, it
//! covers the whole node process. Requests are prepared in advance; one thread writes them and
//! another only counts newlines, so that the node is the bottleneck.

use std::hint::black_box;
use std::io::{Read, Write};
use std::path::Path;
use std::process::{ChildStdin, ChildStdout, Command, Stdio};
use std::time::{Duration, Instant};

use crate::recording::cleanup;
use crate::sim::nodes::signals::Group;
use crate::support::args::caller;
use crate::support::failure::Failure;
use crate::support::rng::Rng;
use hubcast::interval_set::IntervalSet;
use hubcast::json::{Json, Object, encode_str};
use hubcast::link::Segment;
use hubcast::message::{self, Message};
use hubcast::stdio;

const ROUNDS: usize = 5;

/// Requests per round, about half a second's worth.
const REQUESTS: usize = 1_000_000;

/// Reads per round.
const READS: usize = 20_000;

/// Values per read: as many as a node has at the end of a standard run.
const READ_VALUES: i64 = 1000;

/// Deltas per round.
const DELTAS: usize = 200_000;

/// Values per delta: as many as the hub batches by default.
const DELTA_VALUES: usize = 8;

/// Values in the sparse read. Non-consecutive numbers are the slowest to encode.
const SPARSE_VALUES: usize = 300_000;

/// The unit Linux uses for CPU time.
const TICK: Duration = Duration::from_millis(10);

/// Set size and reads per round, for comparing reads against encoding from scratch.
const SETS: [(i64, usize); 3] = [(1000, 20_000), (300_000, 200), (1_000_000, 60)];

/// A node process, which is killed on drop.
struct Node {
    process: Group,
    stdin: ChildStdin,
    stdout: ChildStdout,
}

/// The elapsed time, and the number of bytes read.
struct Exchange {
    time: Duration,
    bytes: usize,
}

impl Node {
    /// Starts a node, with a fresh journal in `dir` if given.
    fn start(program: &Path, dir: Option<&Path>) -> Result<Node, Failure> {
        let mut command = Command::new(program);
        command.args(["--log", "error"]);
        if let Some(dir) = dir {
            cleanup::delete_journal(dir, "n1");
            command.arg("--data-dir").arg(dir);
        }
        let mut process = Group::start(command.stdin(Stdio::piped()).stdout(Stdio::piped()))
            .map_err(Failure::cannot("start the node"))?;
        let (Some(stdin), Some(stdout), _) = process.pipes() else {
            return Err(Failure::new("cannot open the node's stdin and stdout"));
        };
        Ok(Node {
            process,
            stdin,
            stdout,
        })
    }

    /// Writes `input`, and reads chunks of output until `is_end` accepts one.
    fn exchange_until(
        &mut self,
        input: &[u8],
        mut is_end: impl FnMut(&[u8]) -> bool,
    ) -> Result<Exchange, Failure> {
        let Node { stdin, stdout, .. } = self;
        let started = Instant::now();
        let bytes = std::thread::scope(|scope| {
            scope.spawn(move || stdin.write_all(input));
            let mut buffer = vec![0; 1 << 20];
            let mut bytes = 0;
            loop {
                let count = stdout.read(&mut buffer).ok().filter(|&count| count > 0)?;
                bytes += count;
                if is_end(&buffer[..count]) {
                    return Some(bytes);
                }
            }
        });
        let time = started.elapsed();
        let bytes = bytes.ok_or_else(|| Failure::new("the node exited before its last reply"))?;
        Ok(Exchange { time, bytes })
    }

    /// Writes the requests in `input`, and reads a reply to each.
    fn exchange(&mut self, input: &[u8]) -> Result<Exchange, Failure> {
        let (replies, mut lines) = (count_lines(input), 0);
        self.exchange_until(input, |chunk| {
            lines += count_lines(chunk);
            lines >= replies
        })
    }

    /// The node's CPU time so far, if available.
    fn cpu_time(&self) -> Option<Duration> {
        let stat = std::fs::read_to_string(format!("/proc/{}/stat", self.process.id())).ok()?;
        // The program's name is in parentheses, and may contain spaces.
        let mut fields = stat.rsplit_once(')')?.1.split_whitespace();
        let user: u32 = fields.nth(11)?.parse().ok()?;
        let system: u32 = fields.next()?.parse().ok()?;
        Some(TICK * (user + system))
    }

    /// The node's peak memory in KiB, if the system reports it.
    fn peak_memory(&self) -> Option<u64> {
        let status = std::fs::read_to_string(format!("/proc/{}/status", self.process.id())).ok()?;
        let (_, rest) = status.split_once("\nVmHWM:")?;
        rest.split_whitespace().next()?.parse().ok()
    }
}

fn count_lines(bytes: &[u8]) -> usize {
    bytes.iter().filter(|&&byte| byte == b'\n').count()
}

/// Writes a message from a client to the node.
fn write_line(out: &mut Vec<u8>, kind: &'static str, fields: impl FnOnce(&mut Object<'_>)) {
    message::write(out, "c0", "n1", |body| {
        body.word("type", kind);
        fields(body);
    });
}

fn create_init(nodes: &[&str]) -> Vec<u8> {
    let mut out = Vec::new();
    write_line(&mut out, "init", |body| {
        body.int("msg_id", 1);
        body.text("node_id", "n1");
        body.list("node_ids", nodes, |id, out| encode_str(id, out));
    });
    out
}

fn broadcasts(values: impl Iterator<Item = i64>) -> Vec<u8> {
    let mut out = Vec::new();
    for (value, id) in values.zip(2..) {
        write_line(&mut out, "broadcast", |body| {
            body.int("msg_id", id);
            body.int("message", value);
        });
    }
    out
}

fn reads(count: usize) -> Vec<u8> {
    let mut out = Vec::new();
    for id in 0..count as i64 {
        write_line(&mut out, "read", |body| body.int("msg_id", id));
    }
    out
}

/// Deltas from the hub n0 to its leaf n1. The reply to the final `echo` shows that the node has
/// handled them all.
fn deltas() -> Vec<u8> {
    let mut out = Vec::new();
    for number in 0..DELTAS {
        let offset = (number * DELTA_VALUES) as u64;
        let segment = Segment {
            una: offset,
            offset,
            items: (offset as i64..).take(DELTA_VALUES).collect(),
            epoch: 1,
            peer: 0,
            ack: 0,
            ts: None,
            echo: None,
            held: 0,
            waited: 0,
            next: None,
            digest: false,
            end: None,
            need: 0,
            watch: false,
            missing: Vec::new(),
            probe: false,
        };
        message::write(&mut out, "n0", "n1", |body| segment.write(body));
    }
    write_line(&mut out, "echo", |body| {
        body.int("msg_id", 2);
        body.value("echo", &Json::Null);
    });
    out
}

fn median(mut results: Vec<f64>) -> f64 {
    results.sort_by(f64::total_cmp);
    results[results.len() / 2]
}

/// Measures messages per second on a fresh node. The `setup` requests are not timed, and `send`
/// returns the time that `count` messages took.
fn measure_rate(
    program: &Path,
    journal: Option<&Path>,
    setup: &[u8],
    count: usize,
    send: &dyn Fn(&mut Node) -> Result<Exchange, Failure>,
) -> Result<f64, Failure> {
    let mut rates = Vec::new();
    for _ in 0..ROUNDS {
        let mut node = Node::start(program, journal)?;
        node.exchange(setup)?;
        rates.push(count as f64 / send(&mut node)?.time.as_secs_f64());
    }
    Ok(median(rates))
}

/// Measures bytes per second, given that one call of `work` handles `bytes`.
fn measure_throughput(bytes: usize, mut work: impl FnMut()) -> f64 {
    let results = (0..ROUNDS).map(|_| {
        let started = Instant::now();
        work();
        bytes as f64 / started.elapsed().as_secs_f64()
    });
    median(results.collect())
}

/// Worst-case lines for a parser, `size` bytes each.
fn worst_case_lines(size: usize) -> [(&'static str, Vec<u8>); 6] {
    let fill = |open: &str, chunk: &str, close: &str| {
        let count = (size - open.len() - close.len()) / chunk.len();
        (open.to_owned() + &chunk.repeat(count) + close).into_bytes()
    };
    [
        ("one long string", fill("\"", "a", "\"")),
        ("only escapes", fill("\"", "\\u00e9", "\"")),
        ("one long number", fill("", "1", "")),
        ("many numbers", fill("[", "0,", "0]")),
        ("many small arrays", fill("[", "[0],", "0]")),
        ("only brackets", fill("", "[", "")),
    ]
}

/// Measures everything, and returns the report.
///
/// # Errors
///
/// [`Failure`] if a node cannot be started or does not reply.
pub fn main() -> Result<String, Failure> {
    let program = &super::own_program()?;
    let parts = [
        measure_requests(program)?,
        measure_reads(program)?,
        measure_codec(),
        measure_worst_case_lines(),
        measure_memory(program)?,
        measure_strings(program)?,
    ];
    Ok(parts.concat())
}

fn row(name: &str, result: String) -> String {
    format!("{name:<56}{result:>20}\n")
}

/// Measures how fast the parser gets through this line, in bytes per second.
fn measure_parser(line: &[u8]) -> f64 {
    measure_throughput(line.len(), || {
        black_box(Json::parse(line).is_ok());
    })
}

/// Measures how fast `encode` fills a buffer, in bytes per second.
fn measure_encoder(encode: &dyn Fn(&mut Vec<u8>)) -> f64 {
    let mut wire = Vec::new();
    encode(&mut wire);
    measure_throughput(wire.len(), || {
        wire.clear();
        encode(&mut wire);
        black_box(&wire);
    })
}

/// Measures requests and deltas per second.
fn measure_requests(program: &Path) -> Result<String, Failure> {
    let per_second = |rate: f64| format!("{:.2} M/s", rate / 1e6);
    let mut text = String::new();
    let init = create_init(&["n1"]);
    let requests = broadcasts(0..REQUESTS as i64);
    let dir = &*caller::runs_dir().join("bench");
    for (name, journal) in [("in memory", None), ("with a journal", Some(dir))] {
        let send = |node: &mut Node| node.exchange(&requests);
        let rate = measure_rate(program, journal, &init, REQUESTS, &send)?;
        text += &row(&format!("broadcasts, {name}"), per_second(rate));
    }

    let setup = [init, broadcasts(0..READ_VALUES)].concat();
    for (name, journal) in [("", None), (", with a journal", Some(dir))] {
        let send = |node: &mut Node| node.exchange(&reads(READS));
        let rate = measure_rate(program, journal, &setup, READS, &send)?;
        let name = format!("reads of {READ_VALUES} values{name}");
        text += &row(&name, format!("{:.0} k/s", rate / 1e3));
    }
    cleanup::delete_journal(dir, "n1");

    let (init, deltas) = (create_init(&["n0", "n1"]), deltas());
    let rate = measure_rate(program, None, &init, DELTAS, &|node| {
        // The output also contains acks, so counting lines would not work.
        let mut output = Vec::new();
        node.exchange_until(&deltas, |chunk| {
            output.extend_from_slice(chunk);
            output.windows(7).any(|part| part == b"echo_ok")
        })
    })?;
    let name = format!("deltas of {DELTA_VALUES} values");
    Ok(text + &row(&name, per_second(rate)))
}

/// Compares the CPU cost of a read after a broadcast with encoding all values from scratch. The two
/// are interleaved, so machine load has little effect.
fn measure_reads(program: &Path) -> Result<String, Failure> {
    let mut text = String::new();
    for (count, reads) in SETS {
        for (name, stride) in [("", 1), (", sparse", 9_973)] {
            let values = |from: i64, to: i64| (from..to).map(move |value| value * stride);
            let mut node = Node::start(program, None)?;
            node.exchange(&create_init(&["n1"]))?;
            node.exchange(&broadcasts(values(0, count)))?;
            let mut set: IntervalSet = values(0, count).collect();
            let mut from_scratch = Duration::ZERO;
            let (mut list, before) = (Vec::new(), node.cpu_time());
            for read in 0..reads as i64 {
                let value = count + read;
                let mut requests = broadcasts(values(value, value + 1));
                requests.extend(self::reads(1));
                node.exchange(&requests)?;
                set.insert(value * stride);
                let started = Instant::now();
                list.clear();
                set.encode(&mut list);
                black_box(&list);
                from_scratch += started.elapsed();
            }
            let after = node.cpu_time();
            let result = after.zip(before).map(|(after, before)| {
                let time = (after - before).as_secs_f64();
                let each = time / reads as f64 * 1e6;
                format!("{each:.0} us, x{:.2}", time / from_scratch.as_secs_f64())
            });
            let name = format!("read of {count} values{name}");
            text += &row(&name, result.unwrap_or("-".into()));
        }
    }
    text += "(x: CPU time relative to encoding every value from scratch)\n";
    Ok(text)
}

/// Measures the throughput of the parser and the encoder.
fn measure_codec() -> String {
    let requests = broadcasts(0..100_000);
    let lines: Vec<&[u8]> = requests
        .trim_ascii_end()
        .split(|&byte| byte == b'\n')
        .collect();
    let bytes = lines.iter().map(|line| line.len()).sum();
    let decode = measure_throughput(bytes, || {
        for line in &lines {
            let json = Json::parse(line);
            black_box(json.is_ok_and(|json| Message::read(&json).is_ok()));
        }
    });
    let messages: IntervalSet = (0..1_000_000).collect();
    let read_ok = |out: &mut Vec<u8>| {
        write_line(out, "read_ok", |body| {
            messages.encode(body.field("messages"))
        });
    };
    let mut wire = Vec::new();
    read_ok(&mut wire);
    let (parse, encode) = (measure_parser(&wire), measure_encoder(&read_ok));

    let mut rng = Rng::new(1, "sparse values");
    let sparse: IntervalSet = (0..SPARSE_VALUES)
        .map(|_| rng.below(10_000_000_000) as i64)
        .collect();
    let encode_sparse = measure_encoder(&|out| sparse.encode(out));
    let rates = [
        ("decoding broadcasts", decode),
        ("parsing a read of a million values", parse),
        ("encoding a read of a million values", encode),
        ("encoding a read of 300,000 sparse values", encode_sparse),
    ];
    rates
        .map(|(name, rate)| row(name, format!("{:.0} MB/s", rate / 1e6)))
        .concat()
}

/// Times the parser on worst-case lines of the maximum length, and compares the cost per byte with
/// shorter lines.
fn measure_worst_case_lines() -> String {
    let mut text = String::new();
    let (small, large) = (worst_case_lines(1 << 20), worst_case_lines(stdio::MAX_LINE));
    for ((name, small), (_, large)) in small.iter().zip(&large) {
        let (small_rate, rate) = (measure_parser(small), measure_parser(large));
        let ms = large.len() as f64 / rate * 1e3;
        // With a quadratic parser this ratio would be 16.
        let result = format!("{ms:.1} ms, x{:.1}", small_rate / rate);
        text += &row(&format!("parsing 16 MiB, {name}"), result);
    }
    text += "(x: time per byte relative to a 1 MiB line)\n";
    text
}

/// Measures how much memory a node needs for a million values.
fn measure_memory(program: &Path) -> Result<String, Failure> {
    let mut text = String::new();
    for (name, stride) in [("dense", 1), ("sparse", 1000)] {
        let values = (0..1_000_000).map(|value| value * stride);
        let input = [create_init(&["n1"]), broadcasts(values)].concat();
        let mut node = Node::start(program, None)?;
        node.exchange(&input)?;
        let name = format!("peak memory, a million {name} values");
        text += &row(&name, format_kib(node.peak_memory()));
        let reply = node.exchange(&reads(1))?.bytes as u64 / 1024;
        let excluding_reply = node.peak_memory().map(|kib| kib.saturating_sub(reply));
        let name = format!("  after one read, excluding the {reply} KiB reply");
        text += &row(&name, format_kib(excluding_reply));
    }
    Ok(text)
}

/// Measures the time and the memory that a node needs for values that are not integers.
fn measure_strings(program: &Path) -> Result<String, Failure> {
    let mut text = String::new();
    for count in [100_000, 1_000_000] {
        let mut requests = create_init(&["n1"]);
        for id in 0..count {
            write_line(&mut requests, "broadcast", |body| {
                body.int("msg_id", id);
                body.text("message", &format!("value {id}"));
            });
        }

        let mut times = Vec::new();
        let mut memory = None;
        for _ in 0..ROUNDS {
            let mut node = Node::start(program, None)?;
            times.push(node.exchange(&requests)?.time.as_secs_f64());
            memory = memory.max(node.peak_memory());
        }

        let result = format!("{:.0} ms, {}", median(times) * 1e3, format_kib(memory));
        text += &row(
            &format!("time and peak memory, {count} short strings"),
            result,
        );
    }
    Ok(text)
}

fn format_kib(kib: Option<u64>) -> String {
    kib.map_or("-".into(), |kib| format!("{kib} KiB"))
}
