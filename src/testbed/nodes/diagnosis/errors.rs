//! Counts the log entries that read like errors, to find one that a node logs over and over.
//!
//! An *entry* is one line, or the several lines over which a value is printed.

use std::collections::BTreeMap;

use super::echoes::{is_continuation, is_echo, may_continue};
use super::join_lines;
use super::vocabulary::{is_error_word, is_fatal, split_words};
use crate::support::terminal::strip_controls;
use crate::support::words::abridge;

/// How many lines of one log entry are searched.
const MAX_ENTRY: usize = 30;

/// How many different errors are counted. When there are more, the rare ones make room.
const MAX_ERRORS: usize = 100;

/// How often an error must be logged to be worth quoting.
const MIN_REPEATS: usize = 5;

/// How often one error was logged. Ordered by that count first.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Tally {
    count: usize,
    /// Its first occurrence, clipped.
    example: String,
}

/// The errors in one node's stderr.
#[derive(Clone, Debug, Default)]
pub struct Errors {
    /// The lines of an entry that may not be complete yet.
    entry: Vec<String>,
    /// Keyed by an error's words alone, so that "no key 1" and "no key 2" count as one.
    tallies: BTreeMap<String, Tally>,
    /// Whether the last entry announced that the next one is an error.
    is_error_next: bool,
}

impl Errors {
    /// Adds a line to its entry, and counts each entry once it is complete.
    pub fn read_line(&mut self, line: &str) {
        if let Some(previous) = self.entry.last()
            && !is_continuation(previous, line)
        {
            self.end_entry();
        }

        // Most entries are one line, and need no copy. A node waits while its stderr is unread.
        if self.entry.is_empty() && !may_continue(line) {
            self.read_entry(line.trim());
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
        self.read_entry(&join_lines(&lines));
    }

    /// Counts a complete entry if it reads like an error.
    fn read_entry(&mut self, entry: &str) {
        // When a handler fails, Maelstrom's Go library logs this line and then the handler's error,
        // which need not sound like one.
        let is_announced = self.is_error_next;
        self.is_error_next = entry.contains("Exception handling maelstrom.");
        if self.is_error_next {
            return;
        }

        let remark = strip_payload(entry);
        let has_error_word = split_words(remark).any(is_error_word);
        let is_error = is_announced || has_error_word || is_fatal(entry);
        // Go prints the absence of an error as `err=<nil>`.
        if is_error && !entry.contains("<nil>") && !is_echo(entry) {
            let words: Vec<&str> = split_words(remark).collect();
            self.count(words.join(" "), entry);
        }
    }

    /// Counts one occurrence of the error that `key` identifies.
    fn count(&mut self, key: String, entry: &str) {
        let lacks_room = self.tallies.len() == MAX_ERRORS && !self.tallies.contains_key(&key);
        if lacks_room {
            // This error cancels one occurrence of every other (Misra and Gries's algorithm).
            // Frequent errors survive, but their counts become lower bounds.
            for tally in self.tallies.values_mut() {
                tally.count -= 1;
            }
            self.tallies.retain(|_, tally| tally.count > 0);
            return;
        }

        let tally = self.tallies.entry(key).or_insert_with(|| Tally {
            count: 0,
            example: abridge(strip_controls(entry).trim()),
        });
        tally.count += 1;
    }

    /// The count and first occurrence of the most frequent error, if it is worth quoting.
    pub fn most_frequent(&self) -> Option<(usize, String)> {
        // The last entry may still be open.
        let mut ended = self.clone();
        if !ended.entry.is_empty() {
            ended.end_entry();
        }

        let Tally { count, example } = ended.tallies.into_values().max()?;
        (count >= MIN_REPEATS).then_some((count, example))
    }
}

/// The text before an entry's first `{`, or all of it if it starts with one. The rest is left out
/// because a message that is merely logged may well contain an error.
fn strip_payload(entry: &str) -> &str {
    match entry.split_once('{') {
        Some((remark, _)) if !remark.is_empty() => remark,
        _ => entry,
    }
}
