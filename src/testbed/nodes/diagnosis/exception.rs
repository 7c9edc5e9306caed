//! An exception or a panic, reduced to its message and the user's line.

use std::fmt;

use super::vocabulary::has_any_word;
use crate::support::terminal::strip_controls;
use crate::support::words::abridge;

/// Parts of the messages that a correct node logs on a faulty network, in lower case.
const ROUTINE: [&str; 3] = ["timeout", "timed out", "rpc"];

/// Types that are bugs, even if the message names a variable called `timeout`.
const BUGS: &str =
    "TypeError NameError AttributeError KeyError ReferenceError NullPointerException";

/// How likely an exception is to be a bug, most likely first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Severity {
    /// The runtime says that it ended a thread or a task.
    Uncaught,
    /// It has a stack trace, which the program itself may have printed.
    Logged,
    /// The same, but about a failed request.
    Routine,
}

/// One link in a chain of exceptions.
#[derive(Clone, Debug, Default)]
pub(super) struct Throw {
    /// The type and the message.
    pub text: String,
    /// The innermost line of the user's code.
    pub place: Option<String>,
    /// The innermost function of the user's, for a trace without lines.
    pub function: Option<String>,
    /// Whether it is a Rust panic that was printed without a backtrace.
    pub lacks_backtrace: bool,
}

impl Throw {
    pub fn new(text: &str) -> Throw {
        Throw {
            text: text.into(),
            ..Throw::default()
        }
    }
}

impl fmt::Display for Throw {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&abridge(strip_controls(&self.text)))?;
        match (&self.place, &self.function) {
            (Some(place), _) => write!(f, " (at {place})"),
            (None, Some(function)) => write!(f, " (in {function})"),
            (None, None) if self.lacks_backtrace => {
                f.write_str(" (in a library; set RUST_BACKTRACE=1 to see your line)")
            }
            (None, None) => Ok(()),
        }
    }
}

/// An exception or a panic. Displays as `KeyError: 'n1' (at node.py:12)`.
#[derive(Clone, Debug, Default)]
pub struct Exception {
    pub(super) last: Throw,
    /// The exception that started the chain, if there is one.
    pub(super) root: Option<Throw>,
    pub(super) is_uncaught: bool,
    /// How many more of its type were thrown at the same line.
    pub repeats: usize,
}

impl Exception {
    /// The type and the message, without the place.
    pub fn text(&self) -> &str {
        &self.last.text
    }

    /// How likely it is to be a bug.
    pub fn severity(&self) -> Severity {
        if self.is_uncaught {
            Severity::Uncaught
        } else if self.is_about_failed_request() {
            Severity::Routine
        } else {
            Severity::Logged
        }
    }

    /// Whether it ended a thread or a task, for a reason other than a failed request.
    pub fn is_crash(&self) -> bool {
        self.is_uncaught && !self.is_about_failed_request()
    }

    fn is_about_failed_request(&self) -> bool {
        let text = self.last.text.to_lowercase();
        ROUTINE.iter().any(|part| text.contains(part)) && !has_any_word(&text, BUGS)
    }

    /// Its type and line, which stay the same when it recurs.
    pub(super) fn signature(&self) -> String {
        let kind = self.last.text.split(':').next().unwrap_or_default();
        let place = self.last.place.as_deref().unwrap_or_default();
        format!("{kind} {place}")
    }

    /// Whether both have the same type, line and fate.
    pub(super) fn is_like(&self, other: &Exception) -> bool {
        self.signature() == other.signature() && self.is_uncaught == other.is_uncaught
    }
}

impl fmt::Display for Exception {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let last = &self.last;
        match &self.root {
            None => write!(f, "{last}"),
            Some(root) if !last.text.contains(&root.text) => write!(f, "{last}, after {root}"),
            // A wrapper only repeats its cause.
            Some(root) if root.place.is_some() => write!(f, "{root}"),
            Some(_) => write!(f, "{last}"),
        }
    }
}
