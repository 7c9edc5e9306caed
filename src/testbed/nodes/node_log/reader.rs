//! Reads node logs in bounded memory.

use std::collections::VecDeque;
use std::fs::{self, File};
use std::io::{BufRead, BufReader, Read, Seek, SeekFrom};
use std::path::Path;

use super::{GAP_NOTE, log_path, read_entries};
use crate::support::terminal::strip_controls;
use crate::support::words::plural;
use hubcast::time::Instant;

/// The memory budget in bytes, split equally among a run's logs.
const MAX_LOADED: usize = 16 << 20;

/// The minimum budget per log in bytes, enough for a stack trace.
const MIN_SHARE: usize = 16 << 10;

/// The per-line overhead, in bytes.
const LINE_OVERHEAD: usize = 48;

/// Reads the lines written at or after `since`, without control codes. If they exceed `budget`
/// bytes, a note replaces those in the middle.
pub(super) fn read_excerpt(log: &Path, since: Instant, budget: usize) -> Vec<(Instant, String)> {
    let mut ends = Ends {
        budget_per_end: budget / 2,
        ..Ends::default()
    };
    for_each_line(log, since, |at, line| ends.add(at, line));

    ends.into_lines()
        .map(|(at, line)| (at, strip_controls(&line)))
        .collect()
}

/// The first and the last lines of a log, with their times. Sizes are in bytes of memory.
#[derive(Default)]
struct Ends {
    budget_per_end: usize,
    head: Vec<(Instant, String)>,
    head_size: usize,
    tail: VecDeque<(Instant, String)>,
    tail_size: usize,
    /// How many lines between the two have been dropped.
    skipped: usize,
}

impl Ends {
    /// Adds a line to the head until that is full. After that, it goes to the tail, whose oldest
    /// lines make room for it.
    fn add(&mut self, at: Instant, line: String) {
        let size_of = |line: &str| line.len() + LINE_OVERHEAD;
        if self.head_size < self.budget_per_end {
            self.head_size += size_of(&line);
            self.head.push((at, line));
            return;
        }

        self.tail_size += size_of(&line);
        while self.tail_size > self.budget_per_end
            && let Some((_, oldest)) = self.tail.pop_front()
        {
            self.tail_size -= size_of(&oldest);
            self.skipped += 1;
        }
        self.tail.push_back((at, line));
    }

    /// The head and the tail, with a note in place of any lines between them.
    fn into_lines(mut self) -> impl Iterator<Item = (Instant, String)> {
        if self.skipped > 0
            && let Some(&(at, _)) = self.tail.front()
        {
            let lines = plural(self.skipped, "line");
            let note = format!("{GAP_NOTE}{lines} not shown here; see node-logs/]");
            self.head.push((at, note));
        }
        self.head.into_iter().chain(self.tail)
    }
}

/// Calls `handle` for each line written at or after `since`. An unreadable log counts as empty.
fn for_each_line(
    log: &Path,
    since: Instant,
    mut handle: impl FnMut(Instant, String),
) -> Option<()> {
    let mut entries = read_entries(log)
        .map(|stored| stored.entry)
        .skip_while(|entry| entry.at < since)
        .peekable();
    let mut text = BufReader::new(File::open(log).ok()?);
    text.seek(SeekFrom::Start(entries.peek()?.start)).ok()?;

    // An entry dates the lines up to the next one, and the last entry those up to the end.
    let mut line = Vec::new();
    while let Some(entry) = entries.next() {
        let end = entries.peek().map_or(u64::MAX, |next| next.start);
        let mut lines = text.by_ref().take(end.checked_sub(entry.start)?);
        while lines.read_until(b'\n', &mut line).ok()? > 0 {
            let text = String::from_utf8_lossy(&line);
            handle(entry.at, text.trim_end_matches(['\r', '\n']).to_owned());
            line.clear();
        }
    }
    Some(())
}

/// This log's share of the budget, in bytes.
fn share_of(log: &Path) -> usize {
    // Counting the logs is slow in a large cluster, so skip it if this log is short.
    let length = fs::metadata(log).map_or(0, |file| file.len()) as usize;
    if length * (1 + LINE_OVERHEAD) <= MIN_SHARE {
        return MIN_SHARE;
    }
    let files = log
        .parent()
        .and_then(|dir| fs::read_dir(dir).ok())
        .map_or(0, Iterator::count);
    // Each log has an index beside it.
    let logs = (files / 2).max(1);
    (MAX_LOADED / logs).max(MIN_SHARE)
}

/// Reads a node's timestamped log lines; empty if it never started. The middle of a long log is
/// replaced with a note.
pub fn read_log(dir: &Path, node: &str) -> Vec<(Instant, String)> {
    let log = log_path(dir, node);
    read_excerpt(&log, Instant::ZERO, share_of(&log))
}

/// Like [`read_log`], but starts at `since` and returns few enough lines to suit polling.
pub fn read_log_since(dir: &Path, node: &str, since: Instant) -> Vec<(Instant, String)> {
    read_excerpt(&log_path(dir, node), since, 16 * MIN_SHARE)
}

/// Whether the log at this path has lost its middle.
pub fn is_log_truncated(log: &Path) -> bool {
    read_entries(log).any(|stored| stored.entry.is_gap())
}
