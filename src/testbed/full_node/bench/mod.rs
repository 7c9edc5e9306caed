//! Benchmarks both nodes over pipes, and the full node's journal, parser and encoder.
//!
//! Each speed is the median of five rounds. Except for the parser and encoder benchmarks, it
//! covers the whole node process. Requests are prepared in advance; one thread writes them and
//! another only counts newlines, so that the node is the bottleneck.

mod burst;

use std::hint::black_box;
use std::io::{Read, Write};
use std::path::Path;
use std::process::{ChildStdin, ChildStdout, Command, Stdio};
use std::time::{Duration, Instant};

use crate::nodes::group::Group;
use crate::nodes::signals;
use crate::recording::{cleanup, data_dir};
use crate::support::args::caller;
use crate::support::failure::Failure;
use crate::support::rng::Rng;
use hubcast::interval_set::IntervalSet;
use hubcast::json::{Json, Object, encode_str};
use hubcast::link::Segment;
use hubcast::message::{self, Message};
use hubcast::stdio;

const ROUNDS: usize = 5;

/// Requests per round.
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
            cleanup::clear(dir).map_err(Failure::cannot_write)?;
            command.args(["--data-dir", &data_dir(dir)]);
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
        // The program's name is in parentheses, and may contain spaces. The 12th and 13th fields
        // after it are `utime` and `stime`; see proc(5).
        let (_, after_name) = stat.rsplit_once(')')?;
        let mut fields = after_name.split_whitespace();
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

/// The body of a delta, the message that carries values between nodes. It holds [`DELTA_VALUES`]
/// consecutive values from `offset`, and uses none of the protocol's optional fields.
fn plain_delta(offset: u64) -> Segment<i64> {
    Segment {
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
        next_flush: None,
        transfer_ms: None,
        reach: Default::default(),
        digest: false,
        end: None,
        need: 0,
        watch: false,
        missing: Vec::new(),
        probe: false,
    }
}

/// Deltas from the hub n0 to its leaf n1. The reply to the final `echo` shows that the node has
/// handled them all.
fn deltas() -> Vec<u8> {
    let mut out = Vec::new();
    for number in 0..DELTAS {
        let segment = plain_delta((number * DELTA_VALUES) as u64);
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
    signals::defer_signals();

    let program = &caller::own_program("hubcast")?;
    let star = &caller::own_program("star")?;

    let mut text = format!("{:<44}{:>16}{:>20}\n", "", "star", "full node");
    let rows = measure_node(star)?.into_iter().zip(measure_node(program)?);
    for ((name, of_star), (_, of_full_node)) in rows {
        text += &format!("{name:<41}{of_star:>19}{of_full_node:>20}\n");
    }
    text += "(burst: what the leaf sends, and how long after it the values are everywhere)\n\n";

    let parts = [
        text,
        measure_journal(program)?,
        measure_deltas(program)?,
        measure_reads(program)?,
        measure_codec(),
        measure_worst_case_lines(),
    ];
    Ok(parts.concat())
}

/// What was measured, and the result.
type Figure = (String, String);

/// Measures what both nodes can do.
fn measure_node(program: &Path) -> Result<Vec<Figure>, Failure> {
    let mut figures = measure_requests(program, None)?;
    figures.extend(measure_memory(program)?);
    figures.extend(measure_strings(program)?);
    for rate in [1000, 10_000] {
        let name = format!("burst through a leaf, {rate}/s for 5 s");
        figures.push((name, burst::measure(program, rate)?));
    }
    Ok(figures)
}

/// A row with a result only for the full node.
fn row(name: &str, result: String) -> String {
    format!("{name:<60}{result:>20}\n")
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

fn format_millions_per_second(rate: f64) -> String {
    format!("{:.2} M/s", rate / 1e6)
}

/// Measures broadcasts and reads per second, with a journal in this directory if given.
fn measure_requests(program: &Path, journal: Option<&Path>) -> Result<Vec<Figure>, Failure> {
    let init = create_init(&["n1"]);
    let requests = broadcasts(0..REQUESTS as i64);
    let send = |node: &mut Node| node.exchange(&requests);
    let write_rate = measure_rate(program, journal, &init, REQUESTS, &send)?;

    let setup = [init, broadcasts(0..READ_VALUES)].concat();
    let send = |node: &mut Node| node.exchange(&reads(READS));
    let read_rate = measure_rate(program, journal, &setup, READS, &send)? / 1e3;

    Ok(vec![
        ("broadcasts".into(), format_millions_per_second(write_rate)),
        (
            format!("reads of {READ_VALUES} values"),
            format!("{read_rate:.0} k/s"),
        ),
    ])
}

fn measure_journal(program: &Path) -> Result<String, Failure> {
    let dir = caller::runs_dir().join("bench");
    let mut text = String::new();
    for (name, result) in measure_requests(program, Some(&dir))? {
        text += &row(&format!("{name}, with a journal"), result);
    }

    cleanup::delete_bulk(&dir);
    Ok(text)
}

/// Measures how many deltas per second a leaf can take from its hub. Returns one row.
fn measure_deltas(program: &Path) -> Result<String, Failure> {
    const LAST_REPLY: &[u8] = b"echo_ok";
    let init = create_init(&["n0", "n1"]);
    let deltas = deltas();

    // The output also contains acks, so counting lines would not work.
    let send = |node: &mut Node| {
        let mut output = Vec::new();
        node.exchange_until(&deltas, |chunk| {
            output.extend_from_slice(chunk);
            let mut windows = output.windows(LAST_REPLY.len());
            windows.any(|window| window == LAST_REPLY)
        })
    };
    let rate = measure_rate(program, None, &init, DELTAS, &send)?;

    let name = format!("deltas of {DELTA_VALUES} values");
    Ok(row(&name, format_millions_per_second(rate)))
}

/// Measures the cost of a read for each of the [`SETS`], with consecutive and with sparse values.
fn measure_reads(program: &Path) -> Result<String, Failure> {
    let mut text = String::new();
    for (count, read_count) in SETS {
        for (suffix, stride) in [("", 1), (", sparse", 9_973)] {
            let cost = measure_read_cost(program, count, stride, read_count)?;
            text += &row(&format!("read of {count} values{suffix}"), cost);
        }
    }
    text += "(x: CPU time relative to encoding every value from scratch)\n";
    Ok(text)
}

/// Measures the CPU time of a read that follows a broadcast, on a node that starts with `count`
/// values that are `stride` apart. Returns the mean time of `read_count` reads, and its ratio to
/// the time for encoding all values from scratch, in the form "12 us, x0.50". Returns "-" if the
/// node's CPU time is not available.
fn measure_read_cost(
    program: &Path,
    count: i64,
    stride: i64,
    read_count: usize,
) -> Result<String, Failure> {
    let initial_values = (0..count).map(|index| index * stride);
    let mut node = Node::start(program, None)?;
    node.exchange(&create_init(&["n1"]))?;
    node.exchange(&broadcasts(initial_values.clone()))?;

    // This process encodes its own copy of the set after each of the node's reads. Taking turns
    // exposes both to the same machine load.
    let mut copy: IntervalSet = initial_values.collect();
    let mut buffer = Vec::new();
    let mut from_scratch = Duration::ZERO;
    let cpu_before = node.cpu_time();
    for index in count..count + read_count as i64 {
        let value = index * stride;
        node.exchange(&[broadcasts(std::iter::once(value)), reads(1)].concat())?;
        copy.insert(value);
        from_scratch += time_encoding(&copy, &mut buffer);
    }

    let (Some(before), Some(after)) = (cpu_before, node.cpu_time()) else {
        return Ok("-".into());
    };
    let seconds = (after - before).as_secs_f64();
    let micros_per_read = seconds / read_count as f64 * 1e6;
    let ratio = seconds / from_scratch.as_secs_f64();
    Ok(format!("{micros_per_read:.0} us, x{ratio:.2}"))
}

/// How long it takes to overwrite `buffer` with the encoded `set`.
fn time_encoding(set: &IntervalSet, buffer: &mut Vec<u8>) -> Duration {
    let started = Instant::now();
    buffer.clear();
    set.encode(buffer);
    black_box(&*buffer);
    started.elapsed()
}

/// Measures how fast broadcast requests are parsed and read as messages, in bytes per second.
fn measure_decoder() -> f64 {
    let requests = broadcasts(0..100_000);
    let lines: Vec<&[u8]> = requests
        .trim_ascii_end()
        .split(|&byte| byte == b'\n')
        .collect();
    let bytes = lines.iter().map(|line| line.len()).sum();

    measure_throughput(bytes, || {
        for line in &lines {
            let json = Json::parse(line);
            black_box(json.is_ok_and(|json| Message::read(&json).is_ok()));
        }
    })
}

/// Measures the throughput of the parser and the encoder in this process. Returns four rows.
fn measure_codec() -> String {
    let rate_row = |name: &str, rate: f64| row(name, format!("{:.0} MB/s", rate / 1e6));
    let mut text = rate_row("decoding broadcasts", measure_decoder());

    let consecutive: IntervalSet = (0..1_000_000).collect();
    let write_reply = |out: &mut Vec<u8>| {
        write_line(out, "read_ok", |body| {
            consecutive.encode(body.field("messages"))
        });
    };
    let mut reply = Vec::new();
    write_reply(&mut reply);
    let rate = measure_parser(&reply);
    text += &rate_row("parsing a read of a million values", rate);
    let rate = measure_encoder(&write_reply);
    text += &rate_row("encoding a read of a million values", rate);

    let mut rng = Rng::new(1, "sparse values");
    let sparse: IntervalSet = (0..SPARSE_VALUES)
        .map(|_| rng.below(10_000_000_000) as i64)
        .collect();
    let rate = measure_encoder(&|out| sparse.encode(out));
    text + &rate_row("encoding a read of 300,000 sparse values", rate)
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
fn measure_memory(program: &Path) -> Result<Vec<Figure>, Failure> {
    let mut figures = Vec::new();
    for (name, stride) in [("dense", 1), ("sparse", 1000)] {
        let values = (0..1_000_000).map(|value| value * stride);
        let input = [create_init(&["n1"]), broadcasts(values)].concat();
        let mut node = Node::start(program, None)?;
        node.exchange(&input)?;
        let name = format!("peak memory, a million {name} values");
        figures.push((name, format_kib(node.peak_memory())));

        let reply = node.exchange(&reads(1))?.bytes as u64 / 1024;
        let excluding_reply = node.peak_memory().map(|kib| kib.saturating_sub(reply));
        let name = format!("  after one read, less its {reply} KiB");
        figures.push((name, format_kib(excluding_reply)));
    }
    Ok(figures)
}

fn string_broadcasts(count: i64) -> Vec<u8> {
    let mut out = Vec::new();
    for id in 0..count {
        write_line(&mut out, "broadcast", |body| {
            body.int("msg_id", id);
            body.text("message", &format!("value {id}"));
        });
    }
    out
}

/// Measures the median time and the highest memory use of a node that stores strings, not integers.
fn measure_strings(program: &Path) -> Result<Vec<Figure>, Failure> {
    let mut figures = Vec::new();
    for count in [100_000, 1_000_000] {
        let requests = [create_init(&["n1"]), string_broadcasts(count)].concat();

        let mut times = Vec::new();
        let mut memory = None;
        for _ in 0..ROUNDS {
            let mut node = Node::start(program, None)?;
            times.push(node.exchange(&requests)?.time.as_secs_f64());
            memory = memory.max(node.peak_memory());
        }

        let result = format!("{:.0} ms, {}", median(times) * 1e3, format_kib(memory));
        figures.push((format!("time and memory, {count} short strings"), result));
    }
    Ok(figures)
}

fn format_kib(kib: Option<u64>) -> String {
    kib.map_or("-".into(), |kib| format!("{kib} KiB"))
}
