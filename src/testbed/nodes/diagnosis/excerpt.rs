//! A node's log without start-up lines and copies of messages: the evidence for a language that has
//! no parser.
//!
//! It is read from disk once a run has failed. Sorting the lines as they arrive would slow down
//! a node that logs every message.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufRead, BufReader, Read, Seek, SeekFrom};
use std::path::Path;

use super::echoes::{is_complaint, is_continuation, is_echo, is_indented};
use super::vocabulary::{has_any_word, shape_of};
use super::{DUMP_HEADING, Diagnosis, join_lines};
use crate::nodes::GAP_NOTE;
use crate::support::terminal::strip_controls;
use crate::support::words::abridge;

/// The most lines in an excerpt.
const MAX_LINES: usize = 6;

/// The words that introduce a stack trace below an error.
const STACK_HEADINGS: &str = "stack callstack stacktrace traceback backtrace";

/// The words with which a node announces that it is up, and who its peers are.
const START_UP: &str = "init initialized initialised initializing initialising started starting \
                        listening ready topology neighbors neighbours";

/// The words with which a node reports that a part of it has stopped working.
const CRASH: &str = "fatal crash crashed deadlock deadlocked died panic panicked critical";

/// The entries of a log that differ only in their numbers, IDs and punctuation.
#[derive(Clone, Debug, PartialEq)]
struct Group {
    /// The lines of the first entry, clipped.
    lines: Vec<String>,
    /// How many groups begin earlier in the log.
    position: usize,
    count: usize,
    is_complaint: bool,
    is_crash: bool,
}

impl Group {
    fn is_start_up(&self) -> bool {
        self.count == 1
            && !self.is_complaint
            && !self.is_crash
            && has_any_word(&self.lines[0], START_UP)
    }

    fn quote(&self) -> Vec<String> {
        let mut lines = Vec::from_iter(self.lines.iter().map(|line| line.replace('\t', "  ")));
        if self.count > 1 {
            lines[0] += &format!(" ({} like this)", self.count);
        }
        lines
    }
}

/// What a node has logged: crashes first, then complaints, and then the rarest entries.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Excerpt(Vec<Group>);

impl Excerpt {
    /// Searches as much of the log at `path` as `diagnosis` has seen. If that is over `budget`
    /// bytes, the middle is skipped. An unreadable log counts as empty.
    pub fn read(path: &Path, diagnosis: &Diagnosis, budget: u64) -> Excerpt {
        read_ends(path, diagnosis.length, budget)
            .map(|log| Excerpt::of(&log[..]))
            .unwrap_or_default()
    }

    pub(super) fn of(log: impl BufRead) -> Excerpt {
        let mut groups = group_entries(log);
        groups.retain(|group| !group.is_start_up());

        groups.sort_by_key(|group| (!group.is_crash, !group.is_complaint, group.count));
        groups.truncate(MAX_LINES);
        Excerpt(groups)
    }

    /// The number of different entries.
    pub fn variety(&self) -> usize {
        self.0.len()
    }

    /// Whether an entry reads as if a part of the node has stopped working.
    pub fn has_crash(&self) -> bool {
        self.0.iter().any(|group| group.is_crash)
    }

    /// Whether an entry reads as if something went wrong.
    pub fn has_complaint(&self) -> bool {
        self.0.iter().any(|group| group.is_complaint)
    }

    /// The lines to show, with their counts, in the log's order. A complaint is not padded with
    /// repeated chatter.
    pub fn quote(&self) -> Vec<String> {
        let is_chatter = |group: &Group| !group.is_complaint && !group.is_crash && group.count > 1;
        let mut lines: Vec<(usize, String)> = self
            .0
            .iter()
            .filter(|group| !(self.has_complaint() && is_chatter(group)))
            .flat_map(|group| std::iter::repeat(group.position).zip(group.quote()))
            .take(MAX_LINES)
            .collect();

        lines.sort_by_key(|(position, _)| *position);
        lines.into_iter().map(|(_, line)| line).collect()
    }
}

/// Groups the entries of `log` by their words, in order of appearance. Skips copies of messages.
fn group_entries(log: impl BufRead) -> Vec<Group> {
    let mut groups: Vec<Group> = Vec::new();
    let mut indices = BTreeMap::new();
    for entry in read_entries(log) {
        let text = join_lines(&entry);
        if is_echo(&text) {
            continue;
        }

        let index = *indices.entry(shape_of(&text)).or_insert(groups.len());
        match groups.get_mut(index) {
            Some(group) => group.count += 1,
            None => groups.push(Group {
                lines: entry.iter().map(abridge).collect(),
                position: index,
                count: 1,
                is_complaint: is_complaint(&text, ""),
                is_crash: has_any_word(&text, CRASH),
            }),
        }
    }
    groups
}

/// Reads up to `budget` of a file's first `length` bytes: whole lines, from both ends.
fn read_ends(path: &Path, length: u64, budget: u64) -> io::Result<Vec<u8>> {
    let mut file = BufReader::new(File::open(path)?);
    let length = length.min(file.get_ref().metadata()?.len());

    let mut text = Vec::new();
    if length > budget {
        file.by_ref().take(budget / 2).read_to_end(&mut text)?;
        file.read_until(b'\n', &mut text)?;
        let tail_start = file.stream_position()?.max(length - budget / 2);
        file.seek(SeekFrom::Start(tail_start))?;
        file.skip_until(b'\n')?;
    }

    let rest = length.saturating_sub(file.stream_position()?);
    file.take(rest).read_to_end(&mut text)?;
    Ok(text)
}

/// Reads a log's entries: single lines, or the several lines of a value or of an error with its
/// stack trace. Blank lines, control codes and the goroutine dump are dropped.
fn read_entries(log: impl BufRead) -> impl Iterator<Item = Vec<String>> {
    let mut lines = log
        .split(b'\n')
        .map_while(Result::ok)
        .map(|line| strip_controls(String::from_utf8_lossy(&line).trim_end()))
        .take_while(|line| line != DUMP_HEADING)
        .filter(|line| !line.is_empty() && !line.contains(GAP_NOTE))
        .peekable();

    std::iter::from_fn(move || {
        let mut entry = vec![lines.next()?];
        while let Some(last) = entry.last()
            && let Some(next) = lines.next_if(|next| is_same_entry(last, next))
        {
            entry.push(next);
        }
        Some(entry)
    })
}

/// Whether `next` belongs to `line`, as the rest of a value, a detail or a stack trace.
pub(super) fn is_same_entry(line: &str, next: &str) -> bool {
    let introduces_stack = next.ends_with(':') && has_any_word(next, STACK_HEADINGS);
    let is_detail = line.ends_with(':') || is_indented(next);
    is_continuation(line, next) || introduces_stack || is_detail
}
