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

    pub(super) fn of(log: impl BufRead) -> Excerpt {
        let decode = |line: Vec<u8>| strip_controls(String::from_utf8_lossy(&line).trim_end());
        let lines = log.split(b'\n').map_while(Result::ok).map(decode);
        let mut lines = lines.filter(|line| !line.is_empty()).peekable();

        let mut kept: Vec<(String, usize)> = Vec::new();
        let mut entry = Vec::new();
        while let Some(line) = lines.next() {
            let is_continued = lines.peek().is_some_and(|it| is_continuation(&line, it));
            entry.push(line);
            if is_continued {
                continue;
            }

            if is_echo(&join_lines(&entry)) {
                entry.clear();
            }
            for line in entry.drain(..).map(|line| clip(&line)) {
                match kept.iter().position(|(known, _)| *known == line) {
                    Some(index) => kept[index].1 += 1,
                    None if kept.len() == screen::LINES => return Excerpt::TooLong,
                    None => kept.push((line, 1)),
                }
            }
        }
        Excerpt::Whole(kept)
    }

    /// How much it has to tell: the number of lines that differ in more than their numbers. A log
    /// that cannot be quoted counts as one line.
    pub fn variety(&self) -> usize {
        let Excerpt::Whole(lines) = self else {
            return 1;
        };
        let words = lines.iter().map(|it| Vec::from_iter(split_words(&it.0)));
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
