//! What the workloads with transactions share: the consistency models that a run must follow, the
//! search for cycles, and the steps of a transaction as JSON.
//!
//! A consistency model ([`models`]) restricts how transactions may overlap. `serializable`, for
//! example, requires one order of all transactions that explains all answers.
//!
//! No checker tries all orders. Instead, the checkers of [registers](super::txn_rw_register) and of
//! [lists](super::txn_list_append) compare the answers with each other. From the steps of the
//! transactions they derive *dependencies*: one transaction must have come before another one. A
//! cycle of dependencies shows that there is no order. [`cycles`] finds the cycles that the models
//! forbid. This is the method of Kingsbury and Alvaro ("Elle: inferring isolation anomalies from
//! experimental observations", 2020). The anomalies have Adya's names ("Weak consistency", 1999).
//!
//! The time grows almost linearly with the number of steps and dependencies, as long as there are
//! no cycles. The search for the shortest cycles has a limit ([`cycles`]).

pub mod anomalies;
pub mod cycles;
pub mod graph;
pub mod load;
pub mod models;
pub mod steps;

use super::{AnomalyKind, Problems, Rule};
pub use models::Consistency;

/// Reports a history in which no transaction depends on another.
pub fn report_empty_graph(problems: &mut Problems) {
    let text = "no transaction depends on another, so Maelstrom cannot check them \
                (empty-transaction-graph)";
    problems.add_anomaly(Rule::Maelstrom, AnomalyKind::EmptyGraph, text.into());
}

/// The warning if the checker had no value to reason about.
pub const NOTHING_READ: &str = "no read was checked: no transaction read a written value";

/// The open question if the search for cycles has reached a limit.
pub const TOO_MANY: &str = "the transactions have too many dependencies for a complete cycle \
                            search";
