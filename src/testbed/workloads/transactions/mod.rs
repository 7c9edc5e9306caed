//! Code shared by the transactional workloads: consistency models, the cycle search, and the JSON
//! encoding of steps.
//!
//! A consistency model ([`models`]) restricts how transactions may overlap. `serializable`, for
//! example, requires a single order of transactions that explains every reply.
//!
//! Rather than trying every order, the [register](super::txn_rw_register) and
//! [list](super::txn_list_append) checkers compare replies to infer *dependencies*: one transaction
//! must have come before another. A cycle of dependencies proves that no order exists, and
//! [`cycles`] finds those that the models forbid. This is Kingsbury and Alvaro's method ("Elle:
//! inferring isolation anomalies from experimental observations", 2020), with Adya's names for the
//! anomalies ("Weak consistency", 1999).
//!
//! If there are no cycles, the running time is nearly linear in the number of steps and
//! dependencies. The search for shortest cycles is bounded ([`cycles`]).

pub mod anomalies;
pub mod cycles;
pub mod graph;
pub mod load;
pub mod models;
mod origins;
pub mod steps;
#[cfg(test)]
pub mod tests;
pub mod txn;

use super::{AnomalyKind, Problems, Rule};
pub use models::Consistency;

/// Reports a history in which no transaction depends on another.
pub fn report_empty_graph(problems: &mut Problems) {
    let text = "no transaction depends on another, so Maelstrom cannot check them \
                (empty-transaction-graph)";
    problems.add_anomaly(Rule::Maelstrom, AnomalyKind::EmptyGraph, text.into());
}

/// The reason given for an undecided verdict when the cycle search hits a limit.
pub const TOO_MANY_DEPENDENCIES: &str = "the transactions have too many dependencies for a complete cycle \
                            search";
