//! A node's log without its copies of messages: the evidence for a language that has no parser.
//!
//! It is read from disk once a run has failed. Telling copies from other lines as they arrive would
//! slow down a node that logs every message.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{BufRead, BufReader, Read};
use std::path::Path;

use hubcast::message::clip;

use super::echoes::{is_continuation, is_echo};
use super::vocabulary::{is_error_word, is_exception_name, split_words};
use super::{Diagnosis, join_lines};
use crate::support::screen;
use crate::support::terminal::strip_controls;

/// What a node has logged.
#[derive(Clone, Debug, PartialEq)]
pub enum Excerpt {
    /// Each different line, clipped, and how often it was logged. May be empty.
    Whole(Vec<(String, usize)>),
    /// More than a screen holds, or more than was searched.
    TooLong,
}

impl Excerpt {
    /// Reads as much of the log at `path` as `diagnosis` has seen, unless that is over `budget`
    /// bytes. An unreadable log counts as empty.
    pub fn read(path: &Path, diagnosis: &Diagnosis, budget: u64) -> Excerpt {
        match File::open(path) {
            Ok(_) if diagnosis.length > budget => Excerpt::TooLong,
            Ok(file) => Excerpt::of(BufReader::new(file.take(diagnosis.length))),
            Err(_) => Excerpt::Whole(Vec::new()),
        }
    }

    /// Counts each different line of `log`, except for copies of messages. Gives up as soon as the
    /// different lines outgrow a screen.
    pub(super) fn of(log: impl BufRead) -> Excerpt {
        let lines = read_entries(log)
            .filter(|entry| !is_echo(&join_lines(entry)))
            .flatten()
            .map(|line| clip(&line));

        let mut counted: Vec<(String, usize)> = Vec::new();
        for line in lines {
            if let Some((_, count)) = counted.iter_mut().find(|(known, _)| *known == line) {
                *count += 1;
            } else if counted.len() == screen::LINES {
                return Excerpt::TooLong;
            } else {
                counted.push((line, 1));
            }
        }
        Excerpt::Whole(counted)
    }

    /// How much it has to tell: the number of lines that differ in more than their numbers. A log
    /// that cannot be quoted counts as one line.
    pub fn variety(&self) -> usize {
        let Excerpt::Whole(lines) = self else {
            return 1;
        };
        let words = lines
            .iter()
            .map(|(line, _)| Vec::from_iter(split_words(line)));
        BTreeSet::from_iter(words).len()
    }

    /// Whether any of the lines to show reads like an error.
    pub fn has_error(&self) -> bool {
        let is_error = |word: &str| is_error_word(word) || is_exception_name(word);
        let lines = self.quote();
        lines.iter().flat_map(|it| split_words(it)).any(is_error)
    }

    /// The lines to show, with their counts; none if the log is too long.
    pub fn quote(&self) -> Vec<String> {
        let Excerpt::Whole(lines) = self else {
            return Vec::new();
        };
        let quote = |(line, count): &(String, usize)| {
            let line = line.replace('\t', "  ");
            match count {
                1 => line,
                _ => format!("{line} ({count} times)"),
            }
        };
        lines.iter().map(quote).collect()
    }
}

/// Reads a log's entries: single lines, or the several lines over which a value is printed. Blank
/// lines and control codes are dropped.
fn read_entries(log: impl BufRead) -> impl Iterator<Item = Vec<String>> {
    let mut lines = log
        .split(b'\n')
        .map_while(Result::ok)
        .map(|line| strip_controls(String::from_utf8_lossy(&line).trim_end()))
        .filter(|line| !line.is_empty())
        .peekable();

    std::iter::from_fn(move || {
        let mut entry = vec![lines.next()?];
        while let Some(last) = entry.last()
            && let Some(next) = lines.next_if(|next| is_continuation(last, next))
        {
            entry.push(next);
        }
        Some(entry)
    })
}
