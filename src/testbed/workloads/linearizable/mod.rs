//! The search for an order of the operations on a register.
//!
//! A register is *linearizable* if its operations have an order that explains all answers and keeps
//! real time (Herlihy and Wing, 1990). To keep real time means: if one operation ended before
//! another one began, it is also the earlier one in the order.
//!
//! Linearizability is local, so each key is looked at alone. [`search()`] looks for an order of the
//! key's operations. If there is none, [`explain()`] finds a short part of the history that has none
//! either.
//!
//! The time of the search grows linearly with the length of the history. In the worst case it grows
//! exponentially with the number of operations at the same time. Therefore the search has limits.

mod explain;
mod search;

use super::Mark;
pub use explain::{Disorder, explain};
pub use search::{Action, SearchResult, Span, search};

/// An operation of a client.
#[derive(Debug, Default)]
pub struct Record {
    pub key: i64,
    /// `None` for a read without an answer, and for an operation that has not happened.
    pub action: Option<Action>,
    pub client: usize,
    pub node: String,
    pub begun: Option<Mark>,
    /// The moment at which the operation succeeded.
    pub ended: Option<Mark>,
}

impl Record {
    /// The operation for the search. `None` if it has not happened, or need not be in the order.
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
