//! What a node's stderr says about its bugs: a crash, a data race, a repeated error, or stuck
//! [goroutines](go).
//!
//! Stderr is read as it arrives, because the log on disk may lose its middle. Memory is bounded.

mod go;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::fs::File;
use std::io::Read;
use std::path::Path;

use hubcast::message::clip;

use super::node_log::is_echo;
use crate::support::terminal::strip_controls;
use go::{Goroutines, Races};

/// How many trailing bytes of stderr to keep, and how many of any one line. A ten-line stack trace
/// is 1 kB.
const MAX_TAIL: usize = 16 << 10;

/// How many lines of stderr to quote for a failed node.
const TAIL_LINES: usize = 10;

/// How many bytes of each line are searched. This leaves room for a long path.
const MAX_SEARCHED: usize = 500;

/// How many different errors are counted. When there are more, the rare ones make room.
const MAX_ERRORS: usize = 100;

/// How often an error must be logged to be worth quoting.
const MIN_REPEATS: usize = 5;

/// The words that mark a log line as an error.
const ERROR_WORDS: [&str; 16] = [
    "err",
    "error",
    "exception",
    "failed",
    "failure",
    "cannot",
    "unable",
    "couldn",
    "invalid",
    "unsupported",
    "unexpected",
    "unknown",
    "exceeded",
    "timeout",
    "timed",
    "panic",
];

/// The findings in one node's stderr.
#[derive(Clone, Debug, Default)]
pub struct Diagnosis {
    /// The last complete lines. Of a Go program's stacks, only the first is kept.
    tail: Vec<u8>,
    /// The start of a line that has no newline yet.
    partial: Vec<u8>,
    /// Each error's count and first line, keyed by its words.
    errors: BTreeMap<String, (usize, String)>,
    /// Whether the last line announced an error, which is on this one.
    is_error_next: bool,
    races: Races,
    goroutines: Goroutines,
}

impl Diagnosis {
    /// Reads a node's log. An unreadable one counts as empty.
    pub fn of_file(path: &Path) -> Diagnosis {
        let (mut diagnosis, mut chunk) = (Diagnosis::default(), vec![0; MAX_TAIL]);
        if let Ok(mut file) = File::open(path) {
            while let Ok(count @ 1..) = file.read(&mut chunk) {
                diagnosis.read(&chunk[..count]);
            }
        }
        diagnosis
    }

    /// Reads the next chunk of stderr.
    pub fn read(&mut self, chunk: &[u8]) {
        let mut line = std::mem::take(&mut self.partial);
        for part in chunk.split_inclusive(|&byte| byte == b'\n') {
            line.extend_from_slice(&part[..part.len().min(MAX_TAIL - line.len())]);
            if part.ends_with(b"\n") {
                self.read_line(line.trim_ascii_end());
                line.clear();
            }
        }
        self.partial = line;
    }

    fn read_line(&mut self, bytes: &[u8]) {
        let line = String::from_utf8_lossy(&bytes[..bytes.len().min(MAX_SEARCHED)]);
        if !self.goroutines.read_line(&line) {
            self.tail.extend(bytes.iter().chain(b"\n"));
        } else if self.goroutines.is_in_first_stack() {
            self.tail
                .extend(go::abbreviate(&line).bytes().chain(*b"\n"));
        }
        if self.tail.len() > 2 * MAX_TAIL {
            let excess = self.tail.len() - MAX_TAIL;
            let rest = self.tail[excess..].iter().position(|&byte| byte == b'\n');
            self.tail.drain(..=excess + rest.unwrap_or_default());
        }
        if !self.races.read_line(&line) && !self.goroutines.has_dump() {
            self.count_error(&line);
        }
    }

    fn count_error(&mut self, line: &str) {
        // Maelstrom's Go library logs the request, and then the handler's error.
        let announces = line.contains("Exception handling maelstrom.");
        let is_announced = std::mem::replace(&mut self.is_error_next, announces);
        // A message that is merely logged may well contain an error.
        let text = line.split('{').next().filter(|text| !text.is_empty());
        let words = || {
            let words = text.unwrap_or(line).split(|c: char| !c.is_alphabetic());
            words.filter(|word| !word.is_empty())
        };
        let is_marker = |word: &str| ERROR_WORDS.iter().any(|it| it.eq_ignore_ascii_case(word));
        let is_error = is_announced || words().any(is_marker) || is_fatal(line);
        if announces || !is_error || line.contains("<nil>") || is_echo(line) {
            return;
        }
        let key = words().collect::<Vec<_>>().join(" ");
        if self.errors.len() == MAX_ERRORS && !self.errors.contains_key(&key) {
            // Misra and Gries's algorithm, so counts are lower bounds from here on.
            self.errors.values_mut().for_each(|(count, _)| *count -= 1);
            return self.errors.retain(|_, (count, _)| *count > 0);
        }
        let first = || (0, clip(strip_controls(line).trim()));
        self.errors.entry(key).or_insert_with(first).0 += 1;
    }

    /// Takes over the data races of the node's previous process.
    pub fn inherit(&mut self, previous: &Diagnosis) {
        self.races.clone_from(&previous.races);
    }

    /// The count and first line of the most frequent error, if the node logged one over and over.
    pub fn repeated_error(&self) -> Option<(usize, &str)> {
        let (count, line) = self.errors.values().max()?;
        (*count >= MIN_REPEATS).then_some((*count, line))
    }

    /// The two accesses in the first report of Go's race detector: "write at main.go:20 and
    /// previous read at main.go:27".
    pub fn race(&self) -> Option<String> {
        self.races.describe()
    }

    /// Where the goroutines were stuck when a Go program dumped them, one line per place. `nodes`
    /// is the size of the cluster.
    pub fn stuck_goroutines(&self, nodes: usize) -> Vec<String> {
        self.goroutines.describe(nodes)
    }

    /// Whether a Go program has crashed while running the user's code.
    pub fn has_crash_site(&self) -> bool {
        self.goroutines.crash_site().is_some()
    }

    /// A clause about the end of stderr, followed by quoted lines. If the process has ended, the
    /// clause names the error, and the lines are chosen to include it.
    pub fn describe_last_lines(&self, has_ended: bool) -> String {
        let text = [&self.tail[..], &self.partial].concat();
        let text = strip_controls(&String::from_utf8_lossy(text.trim_ascii_end()));
        if text.is_empty() {
            return "; it wrote nothing to stderr".into();
        }
        let lines: Vec<String> = text.lines().filter(|it| !is_echo(it)).map(clip).collect();
        let Some(last_line) = lines.last() else {
            return "; its stderr ends with copies of messages only".into();
        };
        let crash = lines.iter().rposition(|line| is_fatal(line));
        let mut from = lines.len().saturating_sub(TAIL_LINES);
        let clause = match crash {
            _ if !has_ended => String::new(),
            Some(crash) => {
                from = from.min(crash);
                let mut error = lines[crash].trim().to_owned();
                if let Some(next) = lines.get(crash + 1).filter(|_| error.ends_with(':')) {
                    // Rust prints the location first, and the reason on the next line.
                    error += &format!(" {}", next.trim());
                }
                error.extend(self.goroutines.crash_site().map(|at| format!(" (at {at})")));
                format!("; {error}")
            }
            None => format!("; it last logged: {}", last_line.trim()),
        };
        if has_ended && lines.len() == 1 {
            return clause;
        }
        let quoted = lines[from..lines.len().min(from + TAIL_LINES)].join("\n  ");
        format!("{clause}\nfrom its stderr:\n  {quoted}")
    }
}

/// Whether a line of stderr names the error that ended the program: `panic: ...` in Go, `TypeError:
/// ...` in JavaScript and Python, `Exception in thread ...` in Java, and the like.
pub fn is_fatal(line: &str) -> bool {
    /// Prefixes used by languages that do not name an error type.
    const PREFIXES: [&str; 6] = [
        "panic: ",
        "fatal error: ",
        "Fatal error: ",
        "terminate called ",
        "Exception in thread ",
        "** (",
    ];
    let line = line.trim_start();
    let line = line.strip_prefix("Caused by: ").unwrap_or(line);
    // A name such as `java.io.IOException` or `KeyError`, alone or before a colon.
    let name = line.split(": ").next().unwrap_or(line);
    let name = name.strip_prefix("Uncaught ").unwrap_or(name);
    let is_name = name
        .chars()
        .all(|c| c.is_alphanumeric() || "._:".contains(c));
    let is_ruby = line.ends_with("Error)");
    let is_rust = line.starts_with("thread '") && line.contains(" panicked at ");
    let is_named = is_name && (name.ends_with("Error") || name.ends_with("Exception"));
    is_rust || is_ruby || is_named || PREFIXES.iter().any(|start| line.starts_with(start))
}
