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

/// Reads the lines written at or after `since`, without control codes. If they exceed `budget`
/// bytes, a note replaces those in the middle.
pub(super) fn read_excerpt(log: &Path, since: Instant, budget: usize) -> Vec<(Instant, String)> {
    let cost = |line: &str| line.len() + LINE_OVERHEAD;
    let (mut head, mut tail) = (Vec::new(), VecDeque::<(Instant, String)>::new());
    let (mut head_size, mut tail_size, mut skipped) = (0, 0, 0);
    for_each_line(log, since, |at, line| {
        if head_size < budget / 2 {
            head_size += cost(&line);
            return head.push((at, line));
        }
        tail_size += cost(&line);
        while tail_size > budget / 2
            && let Some((_, oldest)) = tail.pop_front()
        {
            tail_size -= cost(&oldest);
            skipped += 1;
        }
        tail.push_back((at, line));
    });
    if let Some(&(at, _)) = tail.front().filter(|_| skipped > 0) {
        let lines = plural(skipped, "line");
        head.push((at, format!("[{lines} not shown here; see node-logs/]")));
    }
    let lines = head.into_iter().chain(tail);
    lines
        .map(|(at, line)| (at, strip_controls(&line)))
        .collect()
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
    read_excerpt(&log, Instant::ZERO, share_of(&log))
}

/// Like [`read_log`], but starts at `since` and returns few enough lines to suit polling.
pub fn read_log_since(dir: &Path, node: &str, since: Instant) -> Vec<(Instant, String)> {
    read_excerpt(&log_path(dir, node), since, 16 * MIN_SHARE)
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
    let (nodes, size) = (name_some(&truncated), omitted >> 20);
    let warning = format!(
        "the stderr of {nodes} was truncated: node-logs/ keeps its start and its end, and omits \
         {size} MB"
    );
    Vec::from_iter((!truncated.is_empty()).then_some(warning))
}
