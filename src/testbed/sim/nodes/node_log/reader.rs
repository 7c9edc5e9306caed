//! Reads node logs in bounded memory.

use std::collections::VecDeque;
use std::fs::{self, File};
use std::io::{BufRead, BufReader, Read, Seek, SeekFrom};
use std::path::Path;

use super::{log_path, read_entries};
use crate::support::terminal::strip_controls;
use crate::support::words::{name_some, plural};
use hubcast::time::Instant;

/// The memory budget in bytes, split equally among a run's logs.
const MAX_LOADED: usize = 16 << 20;

/// The minimum budget per log in bytes, enough for a stack trace.
const MIN_SHARE: usize = 16 << 10;

/// The per-line overhead, in bytes.
const LINE_OVERHEAD: usize = 48;

/// The head and tail of a log.
#[derive(Debug, Default)]
pub(super) struct Excerpt {
    head: Vec<(Instant, String)>,
    tail: VecDeque<(Instant, String)>,
    /// How many lines were skipped in between.
    skipped: usize,
}

impl Excerpt {
    /// Reads the lines written at or after `since`, up to `budget` bytes.
    pub fn read(log: &Path, since: Instant, budget: usize) -> Excerpt {
        let cost = |line: &str| line.len() + LINE_OVERHEAD;
        let mut excerpt = Excerpt::default();
        let (mut head_size, mut tail_size) = (0, 0);
        for_each_line(log, since, |at, line| {
            if head_size < budget / 2 {
                head_size += cost(&line);
                return excerpt.head.push((at, line));
            }
            tail_size += cost(&line);
            while tail_size > budget / 2
                && let Some((_, oldest)) = excerpt.tail.pop_front()
            {
                tail_size -= cost(&oldest);
                excerpt.skipped += 1;
            }
            excerpt.tail.push_back((at, line));
        });
        excerpt
    }

    /// Returns the lines with control codes stripped and a note marking any gap.
    pub fn into_lines(mut self) -> Vec<(Instant, String)> {
        if self.skipped > 0
            && let Some(&(at, _)) = self.tail.front()
        {
            let lines = plural(self.skipped, "line");
            let note = format!("[{lines} not shown here; see node-logs/]");
            self.head.push((at, note));
        }
        self.head
            .into_iter()
            .chain(self.tail)
            .map(|(at, line)| (at, strip_controls(&line)))
            .collect()
    }
}

/// Calls `handle` for each line written at or after `since`. An unreadable log counts as empty.
fn for_each_line(
    log: &Path,
    since: Instant,
    mut handle: impl FnMut(Instant, String),
) -> Option<()> {
    let mut entries = read_entries(log)
        .map(|(_, entry)| entry)
        .skip_while(|entry| entry.at < since)
        .peekable();
    let mut text = BufReader::new(File::open(log).ok()?);
    text.seek(SeekFrom::Start(entries.peek()?.start)).ok()?;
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
    (MAX_LOADED / (files / 2).max(1)).max(MIN_SHARE)
}

/// Reads a node's timestamped log lines; empty if it never started. The middle of a long log is
/// replaced with a note.
pub fn read_log(dir: &Path, node: &str) -> Vec<(Instant, String)> {
    let log = log_path(dir, node);
    Excerpt::read(&log, Instant::ZERO, share_of(&log)).into_lines()
}

/// Like [`read_log`], but starts at `since` and returns few enough lines to suit polling.
pub fn read_log_since(dir: &Path, node: &str, since: Instant) -> Vec<(Instant, String)> {
    Excerpt::read(&log_path(dir, node), since, 16 * MIN_SHARE).into_lines()
}

/// Warns if any of these nodes' logs were truncated on disk.
pub fn log_warnings(dir: &Path, nodes: &[String]) -> Vec<String> {
    let (mut truncated, mut omitted) = (Vec::new(), 0);
    for node in nodes {
        let log = log_path(dir, node);
        if let Some((_, gap)) = read_entries(&log).find(|(_, entry)| entry.omitted > 0) {
            omitted += gap.omitted;
            truncated.push(node);
        }
    }
    let mut warnings = Vec::new();
    if !truncated.is_empty() {
        warnings.push(format!(
                "the stderr of {} was truncated: node-logs/ keeps its start and its end, and omits {} MB",
                name_some(&truncated),
                omitted >> 20
            ));
    }
    warnings
}
