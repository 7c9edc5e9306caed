//! Linearizability checking for registers.
//!
//! A register is *linearizable* if its operations can be put in an order that explains all replies
//! and respects real time (Herlihy and Wing, 1990): an operation that ended before another began
//! must come first.
//!
//! Linearizability is local, so each key is checked separately. [`search()`] looks for an order. If
//! there is none, [`explain()`] finds a short counterexample.
//!
//! The search is linear in the length of the history, but can be exponential in the number of
//! concurrent operations, so it has limits.

mod explain;
mod frontier;
mod search;

use super::Mark;
pub use explain::{Violation, explain};
pub use search::{Action, SearchResult, Span, search};

/// A client operation on a register.
#[derive(Debug, Default)]
pub struct Record {
    pub key: i64,
    /// `None` for a read without a reply, or an operation that did not happen.
    pub action: Option<Action>,
    pub client: usize,
    pub node: String,
    pub begun: Option<Mark>,
    /// Only set on success.
    pub ended: Option<Mark>,
}

impl Record {
    /// The operation as the search sees it, or `None` if the search can ignore it.
    pub fn span(&self) -> Option<Span> {
        Some(Span {
            action: self.action?,
            begun: self.begun?.index,
            ended: self.ended.map(|mark| mark.index),
        })
    }
}

#[cfg(test)]
pub mod tests;
