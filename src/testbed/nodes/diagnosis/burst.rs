//! Finds the start of a crash report in a language that has no parser.
//!
//! Sanitizers and most runtimes name the error first, and may go on for pages. They do so in one
//! *burst*, which pauses and the node's routine lines set apart from the rest of its stderr.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use hubcast::time::Instant;

use super::TAIL_LINES;
use super::echoes::is_indented;
use super::excerpt::is_same_entry;
use super::vocabulary::{is_error_word, is_exception_name, shape_of, split_words};

/// A pause that separates any two bursts. A busy machine causes shorter ones within a report.
const LONG_PAUSE: Duration = Duration::from_millis(500);

/// A pause that separates two bursts if it is next to a routine line.
const SHORT_PAUSE: Duration = Duration::from_millis(2);

/// How long a line must recur to be routine.
const MIN_RECURRENCE: Duration = Duration::from_millis(100);

/// How many lines a wrapper script may add after a report, such as the shell's "Aborted".
const MAX_POSTSCRIPT: usize = 2;

/// A line of stderr.
#[derive(Clone, Debug)]
pub struct Line {
    pub text: String,
    /// When it was written; `None` in a log of the real Maelstrom.
    pub at: Option<Instant>,
}

/// The last lines of stderr, and where among them the last burst is.
pub struct Burst {
    pub lines: Vec<String>,
    /// The index of its first line that is not routine, or the number of lines if there is none.
    pub start: usize,
    /// The index of the line that names its error, if one reads so or has a trace below it.
    pub heading: Option<usize>,
}

impl Burst {
    /// Finds the last burst, or the report before it if it is only a wrapper's postscript.
    pub fn find_last(lines: Vec<Line>) -> Burst {
        let is_routine = mark_routine(&lines);

        let mut start = find_start(&lines, &is_routine);
        if lines.len() - start <= MAX_POSTSCRIPT {
            let earlier = find_start(&lines[..start], &is_routine);
            let has =
                |test: fn(&str) -> bool| lines[earlier..start].iter().any(|it| test(&it.text));
            if has(is_error) && has(is_indented) {
                start = earlier;
            }
        }

        // Other threads may go on logging between a report's first lines and its frames.
        let mut lines: Vec<String> = lines.into_iter().map(|line| line.text).collect();
        if let Some(frames) = (start..lines.len()).find(|&index| is_indented(&lines[index])) {
            let mut indices = 0..;
            let is_kept = |index| !(start..frames).contains(&index) || !is_routine[index];
            lines.retain(|_| indices.next().is_some_and(is_kept));
        }

        let heading = find_heading(&lines[start..]).map(|offset| start + offset);
        Burst {
            lines,
            start,
            heading,
        }
    }

    /// The last line, if it is a sentence of its own and not the end of a report.
    pub fn find_last_words(&self) -> Option<&str> {
        let last = self.lines[self.start..].last()?;
        let is_in_report = is_indented(last) || split_words(last).any(is_exception_name);
        (!is_in_report && split_words(last).count() > 1).then_some(last)
    }
}

/// Finds the error that is nearest above a burst's first trace, or else the line above that trace.
fn find_heading(burst: &[String]) -> Option<usize> {
    let mut errors = (0..burst.len()).filter(|&index| is_error(&burst[index]));
    match burst.array_windows().position(|[a, b]| is_same_entry(a, b)) {
        Some(above) => errors.rfind(|&index| index <= above).or(Some(above)),
        // A few lines are a log that ends with its error. Many are a report that starts with it.
        None if burst.len() <= TAIL_LINES => errors.next_back(),
        None => errors.next(),
    }
}

/// Says of each line whether it is *routine*: whether lines with its words and indentation recur
/// for longer than the frames of one trace would.
fn mark_routine(lines: &[Line]) -> Vec<bool> {
    let key = |line: &Line| (is_indented(&line.text), shape_of(&line.text));
    let keys: Vec<_> = lines.iter().map(key).collect();

    let mut first_times = BTreeMap::new();
    let mut routine = BTreeSet::new();
    for (key, line) in keys.iter().zip(lines) {
        let Some(&first) = first_times.get(key) else {
            first_times.insert(key, line.at);
            continue;
        };
        if line
            .at
            .zip(first)
            .is_none_or(|(at, first)| at - first >= MIN_RECURRENCE)
        {
            routine.insert(key);
        }
    }
    keys.iter().map(|key| routine.contains(key)).collect()
}

/// Walks back from the last line to the pause before its burst. Returns the [`Burst::start`].
fn find_start(lines: &[Line], is_routine: &[bool]) -> usize {
    let is_log_entry = |index: usize| is_routine[index] && !is_indented(&lines[index].text);
    let mut start = lines.len();
    let mut age = Duration::ZERO;

    for index in (0..lines.len()).rev() {
        if !is_routine[index] {
            start = index;
        }
        let Some(previous) = index.checked_sub(1) else {
            break;
        };

        // Where times are unknown, the routine lines alone decide.
        let times = lines[previous].at.zip(lines[index].at);
        let pause = times.map_or(SHORT_PAUSE, |(from, to)| to - from);
        age += pause;

        let is_by_routine = is_log_entry(previous) || is_log_entry(index);
        let has_begun = match lines.get(start) {
            None => age >= LONG_PAUSE,
            // A sanitizer can take seconds to look up the frames below its heading.
            Some(first) if is_indented(&first.text) => false,
            Some(_) => pause >= LONG_PAUSE || (pause >= SHORT_PAUSE && is_by_routine),
        };
        if has_begun {
            break;
        }
    }
    start
}

/// Whether a line has a word for an error, or names a place as Perl and the shells do: "line 12".
fn is_error(line: &str) -> bool {
    let mut after_line = line.split(" line ").skip(1);
    split_words(line).any(is_error_word) || after_line.any(|it| it.starts_with(char::is_numeric))
}
