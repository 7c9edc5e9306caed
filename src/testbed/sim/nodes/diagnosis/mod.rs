//! What a node's stderr says about its bugs: a crash, an [exception](traces), a data race, a
//! repeated error, or stuck [goroutines](go).
//!
//! Stderr is read as it arrives, because the log on disk may lose its middle. Memory is bounded.

mod echoes;
mod exception;
mod excerpt;
mod frames;
mod go;
mod go_source;
mod go_waits;
#[cfg(test)]
mod tests;
mod traces;
mod vocabulary;

use std::collections::BTreeMap;
use std::fs::File;
use std::io::Read;
use std::path::Path;

use hubcast::message::clip;

use crate::support::terminal::strip_controls;
use echoes::{is_continuation, is_echo, may_continue, remove_echoes};
pub use exception::{Exception, Severity};
pub use excerpt::Excerpt;
use go::{Goroutines, Races};
use traces::{Role, Traces};
pub use vocabulary::is_fatal;
use vocabulary::{is_error_word, split_words};

/// How many trailing bytes of stderr to keep, and how many of any one line. A ten-line stack trace
/// is 1 kB.
const MAX_TAIL: usize = 16 << 10;

/// How many lines of stderr to quote for a failed node.
const TAIL_LINES: usize = 10;

/// How many bytes of each line are searched. This leaves room for a long path.
const MAX_SEARCHED: usize = 500;

/// How many lines of one log entry are searched.
const MAX_ENTRY: usize = 30;

/// How many different errors are counted. When there are more, the rare ones make room.
const MAX_ERRORS: usize = 100;

/// How often an error must be logged to be worth quoting.
const MIN_REPEATS: usize = 5;

/// How the lines start that Node.js prints after any fatal error, and Rust after a panic.
const FOOTERS: [&str; 3] = [
    "Node.js v",
    "(Use `node --trace-uncaught",
    "note: run with `RUST_BACKTRACE",
];

/// The findings in one node's stderr.
#[derive(Clone, Debug, Default)]
pub struct Diagnosis {
    /// How many bytes the node has written to its log.
    length: u64,
    /// The last complete lines. Of a Go program's stacks, only the first is kept, and of other
    /// stack traces only the user's frames.
    tail: Vec<u8>,
    /// The start of a line that has no newline yet.
    partial: Vec<u8>,
    /// The lines of a log entry that may not be complete yet.
    entry: Vec<String>,
    /// Each error's count and first line, keyed by its words.
    errors: BTreeMap<String, (usize, String)>,
    /// Whether the last line announced an error, which is on this one.
    is_error_next: bool,
    traces: Traces,
    races: Races,
    goroutines: Goroutines,
}

impl Diagnosis {
    /// Reads a node's log. An unreadable one counts as empty.
    pub fn of_file(path: &Path) -> Diagnosis {
        let mut diagnosis = Diagnosis::default();
        let mut chunk = vec![0; MAX_TAIL];
        if let Ok(mut file) = File::open(path) {
            while let Ok(count @ 1..) = file.read(&mut chunk) {
                diagnosis.read(&chunk[..count]);
            }
        }
        diagnosis
    }

    /// Reads the next chunk of stderr.
    pub fn read(&mut self, chunk: &[u8]) {
        self.length += chunk.len() as u64;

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

    /// Offers a line to each parser in turn. If none claims it, it is part of a log entry.
    fn read_line(&mut self, bytes: &[u8]) {
        let mut line = String::from_utf8_lossy(&bytes[..bytes.len().min(MAX_SEARCHED)]);
        if bytes.contains(&b'\x1b') {
            line = strip_controls(&line).into();
        }

        let is_in_dump = self.goroutines.read_line(&line);
        if is_in_dump {
            if self.goroutines.is_in_first_stack() {
                self.add_to_tail(go::abbreviate(&line).as_bytes());
            }
            return;
        }

        let role = self.traces.read_line(&line);
        if role != Role::OtherFrame {
            self.add_to_tail(bytes);
        }
        if role != Role::Text {
            return;
        }

        let is_in_race_report = self.races.read_line(&line);
        if !is_in_race_report && !self.goroutines.has_dump() {
            self.add_to_entry(&line);
        }
    }

    fn add_to_tail(&mut self, line: &[u8]) {
        self.tail.extend_from_slice(line);
        self.tail.push(b'\n');

        // Trim whole lines, and only now and then, because trimming moves all the other bytes.
        if self.tail.len() > 2 * MAX_TAIL {
            let excess = self.tail.len() - MAX_TAIL;
            let rest = self.tail[excess..].iter().position(|&byte| byte == b'\n');
            self.tail.drain(..=excess + rest.unwrap_or_default());
        }
    }

    /// Collects the lines of one log entry, such as an object that is printed over several lines.
    fn add_to_entry(&mut self, line: &str) {
        if self
            .entry
            .last()
            .is_some_and(|last| !is_continuation(last, line))
        {
            self.end_entry();
        }

        // Most entries are one line, and need no copy. A node waits while its stderr is unread.
        if self.entry.is_empty() && !may_continue(line) {
            self.count_error(line.trim());
            return;
        }

        self.entry.truncate(MAX_ENTRY);
        self.entry.push(line.into());
        if !may_continue(line) {
            self.end_entry();
        }
    }

    fn end_entry(&mut self) {
        let lines = std::mem::take(&mut self.entry);
        self.count_error(&join_lines(&lines));
    }

    /// Counts a log entry if it reads like an error. Entries with the same words count as one.
    fn count_error(&mut self, line: &str) {
        // Maelstrom's Go library logs the request, and then the handler's error.
        let announces = line.contains("Exception handling maelstrom.");
        let is_announced = std::mem::replace(&mut self.is_error_next, announces);

        // A message that is merely logged may well contain an error.
        let text = line.split('{').next().filter(|text| !text.is_empty());
        let words = || split_words(text.unwrap_or(line));
        let is_error = is_announced || words().any(is_error_word) || is_fatal(line);
        if announces || !is_error || line.contains("<nil>") || is_echo(line) {
            return;
        }

        let key = words().collect::<Vec<_>>().join(" ");
        if self.errors.len() == MAX_ERRORS && !self.errors.contains_key(&key) {
            // The table is full, so this error cancels one occurrence of every other (Misra and
            // Gries's algorithm). Frequent errors survive, but their counts become lower bounds.
            for (count, _) in self.errors.values_mut() {
                *count -= 1;
            }
            self.errors.retain(|_, (count, _)| *count > 0);
            return;
        }

        let (count, _) = self
            .errors
            .entry(key)
            .or_insert_with(|| (0, clip(strip_controls(line).trim())));
        *count += 1;
    }

    /// Takes over the log, the data races and the exceptions of the node's previous process.
    pub fn inherit(&mut self, previous: &Diagnosis) {
        self.length += previous.length;
        self.races.clone_from(&previous.races);
        self.traces.inherit(&previous.traces);
    }

    /// Takes the goroutine dump, and nothing else, from a `later` diagnosis of the same process.
    pub fn adopt_dump(&mut self, later: Diagnosis) {
        self.goroutines = later.goroutines;
    }

    /// The exception or panic that is most likely to be a bug, if the node logged a stack trace.
    pub fn exception(&self) -> Option<Exception> {
        self.traces.worst()
    }

    /// The count and first line of the most frequent error, if the node logged one over and over.
    pub fn repeated_error(&self) -> Option<(usize, String)> {
        // The last entry may still be open.
        let mut ended = self.clone();
        if !ended.entry.is_empty() {
            ended.end_entry();
        }

        let most_frequent = ended.errors.into_values().max();
        most_frequent.filter(|(count, _)| *count >= MIN_REPEATS)
    }

    /// Identifies the data race or else the uncaught exception, to recognise it in another run.
    pub fn bug_signature(&self) -> Option<String> {
        let uncaught = self.exception().filter(|it| it.is_uncaught);
        self.race().or(uncaught.map(|it| it.signature()))
    }

    /// The two accesses in the first report of Go's race detector: "write at main.go:20 and
    /// previous read at main.go:27".
    pub fn race(&self) -> Option<String> {
        self.races.describe()
    }

    /// Where the goroutines were stuck when a Go program dumped them, one line per place. Up to
    /// `max_idle` goroutines in one place may be idle loops, such as one for each peer.
    pub fn stuck_goroutines(&self, max_idle: usize) -> Vec<String> {
        go_waits::describe(&self.goroutines.count_by_place(), max_idle)
    }

    /// Whether a dumped goroutine waits for a lock or a full channel, and so for its own node.
    pub fn has_local_wait(&self) -> bool {
        self.goroutines.has_local_wait()
    }

    /// Whether a Go program has crashed while running the user's code.
    pub fn has_crash_site(&self) -> bool {
        self.goroutines.crash_site().is_some()
    }

    /// The last copy of a message near the end of stderr, clipped.
    pub fn last_echo(&self) -> Option<String> {
        let text = strip_controls(&String::from_utf8_lossy(&self.tail));
        text.lines().rfind(|line| is_echo(line)).map(clip)
    }

    /// A clause about the end of stderr, followed by quoted lines. If the process has ended, the
    /// clause names the error, and the lines are chosen to include it.
    pub fn describe_last_lines(&self, has_ended: bool) -> String {
        let text = [&self.tail[..], &self.partial].concat();
        let text = strip_controls(&String::from_utf8_lossy(text.trim_ascii_end()));
        if text.is_empty() {
            return "; it wrote nothing to stderr".into();
        }

        let lines = quotable_lines(&text);
        let earlier = self.describe_earlier_exception(has_ended);
        let mut entries = lines.chunk_by(|line, next| is_continuation(line, next));
        let Some(last_entry) = entries.next_back() else {
            return format!("; its stderr ends with copies of messages only{earlier}");
        };

        let crash = lines.iter().rposition(|line| has_ended && is_fatal(line));
        let clause = match (self.traces.last(), crash) {
            _ if !has_ended => String::new(),
            (Some(exception), _) => format!("; {exception}"),
            (None, Some(crash)) => format!("; {}", self.describe_crash(&lines[crash..])),
            (None, None) => format!("; it last logged: {}", clip(&join_lines(last_entry))),
        };
        if has_ended && lines.len() == 1 {
            return clause + &earlier;
        }

        // Quote the last lines, or start at the fatal error if they would miss it.
        let from = lines.len().saturating_sub(TAIL_LINES);
        let from = crash.map_or(from, |crash| crash.min(from));
        let quoted = lines[from..lines.len().min(from + TAIL_LINES)].join("\n  ");
        format!("{clause}{earlier}\nfrom its stderr:\n  {quoted}")
    }

    /// The fatal error that `lines` start with.
    fn describe_crash(&self, lines: &[String]) -> String {
        let mut error = lines[0].trim().to_owned();
        if error.ends_with(':')
            && let Some(reason) = lines.get(1)
        {
            error += &format!(" {}", reason.trim());
        }
        if let Some(site) = self.goroutines.crash_site() {
            error += &format!(" (at {site})");
        }
        error
    }

    /// A line about an exception that the process survived; empty if there is none.
    fn describe_earlier_exception(&self, has_ended: bool) -> String {
        let fatal = if has_ended { self.traces.last() } else { None };
        self.exception()
            .filter(|it| it.severity() < Severity::Routine)
            .filter(|it| fatal.is_none_or(|fatal| !fatal.is_like(it)))
            .map_or(String::new(), |it| format!("\nit had logged {it}"))
    }
}

/// A log entry on one line.
fn join_lines(lines: &[String]) -> String {
    let lines: Vec<&str> = lines.iter().map(|line| line.trim()).collect();
    lines.join(" ")
}

/// The lines of `text`, clipped, without blank lines, footers and copies of messages.
fn quotable_lines(text: &str) -> Vec<String> {
    let lines: Vec<&str> = text
        .lines()
        .filter(|line| !line.is_empty())
        .filter(|line| !FOOTERS.iter().any(|start| line.starts_with(start)))
        .collect();
    remove_echoes(&lines, |line| line)
        .into_iter()
        .map(|line| clip(line))
        .collect()
}

/// The lines of a log that can be evidence: all but the copies of messages, and the goroutine dump
/// that the testbed asked for. `text_of` returns a line's text.
pub fn select_evidence<T>(log: &[T], text_of: impl Fn(&T) -> &str) -> Vec<&T> {
    let dump = log.iter().position(|line| text_of(line) == "SIGQUIT: quit");
    remove_echoes(&log[..dump.unwrap_or(log.len())], text_of)
}
