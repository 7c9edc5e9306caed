//! The workloads: what their clients send and which properties must hold.
//!
//! | directory | workloads | property |
//! |---|---|---|
//! | [`broadcast`] | `broadcast`, `g-set` | no value is lost |
//! | [`counter`] | `g-counter`, `pn-counter` | the sum contains each addition once |
//! | [`echo`] | `echo` | each string comes back |
//! | [`unique_ids`] | `unique-ids` | no id is returned twice |
//! | [`kafka`] | `kafka` | each key is a log: no message is lost, and all clients see one order |
//! | [`lin_kv`] | `lin-kv` | each key is a linearizable register |
//! | [`txn_rw_register`] | `txn-rw-register` | the chosen consistency models |
//! | [`txn_list_append`] | `txn-list-append` | the same |
//!
//! A client's *operation* is a request with its outcome. Some operations go on with a second
//! request, the *follow-up*, as when a `kafka` client commits what it has polled. Clients first
//! send random operations. After a quiet period they send the *final* operations, which reveal what
//! the nodes have kept. Most of those are *final reads*.
//!
//! Each workload has two parts. The *load* ([`Load`]) chooses operations and passes the replies to
//! the *checker*, which produces a [`Verdict`]. The directory's `mod.rs` describes the workload in
//! an [`Entry`]. For what a new workload needs, see `src/docs/contributing.md`.
//!
//! The other modules are shared: the [keys] that clients draw, the checkers' [`Problems`] and
//! [`Contradiction`]s, and the searches that order [transactions] and [register
//! operations](linearizable). A [story](crate::story) replaces the random load with scripted
//! steps.

mod anomaly_kind;
mod batches;
pub mod broadcast;
mod contradiction;
pub mod counter;
pub mod echo;
mod entry;
pub mod errors;
mod finding_kind;
pub mod kafka;
mod keys;
pub mod lin_kv;
pub mod linearizable;
mod load;
mod moments;
mod problems;
mod profile;
pub mod transactions;
pub mod txn_list_append;
pub mod txn_rw_register;
pub mod unique_ids;
mod verdict;
mod warning;

use hubcast::workload_name::Name;

pub use anomaly_kind::{AnomalyKind, Pair};
pub use contradiction::{Contradiction, FinalRead, OperationId};
pub use entry::{Entry, Failures, Group};
pub use finding_kind::FindingKind;
pub use keys::KeyDistribution;
pub use load::{Fields, Load, LocalEnd, Operation, Recovery, count, elements, is_integer};
pub use moments::{Boundary, Mark, Peak};
pub use problems::{CheckId, Group as ProblemGroup, Place, ProblemId, Problems, Rule};
pub use profile::{Kind, Profile, Repetition, Role};
use transactions::Consistency;
pub use verdict::{PossibleSums, StableItem, Verdict, quantile};
pub use warning::{Topic, Warning, list_texts};

pub fn create(
    workload: Name,
    consistency: Consistency,
    distribution: KeyDistribution,
    nodes: usize,
) -> Box<dyn Load> {
    (entry(workload).create_load)(consistency, distribution, nodes)
}

pub fn entry(workload: Name) -> Entry {
    match workload {
        Name::Broadcast => broadcast::BROADCAST,
        Name::Echo => echo::ECHO,
        Name::UniqueIds => unique_ids::UNIQUE_IDS,
        Name::GSet => broadcast::G_SET,
        Name::GCounter => counter::G_COUNTER,
        Name::PnCounter => counter::PN_COUNTER,
        Name::Kafka => kafka::KAFKA,
        Name::Txn => txn_rw_register::TXN_RW_REGISTER,
        Name::LinKv => lin_kv::LIN_KV,
        Name::TxnListAppend => txn_list_append::TXN_LIST_APPEND,
    }
}

/// The field of a reply that the recording may [replace](Load::shorten) with a `count`.
pub fn long_field(workload: Name) -> Option<&'static str> {
    match workload {
        Name::Broadcast => Some("messages"),
        Name::GSet => Some("value"),
        Name::Kafka => Some("msgs"),
        Name::Txn | Name::TxnListAppend => Some("txn"),
        Name::Echo | Name::UniqueIds | Name::GCounter | Name::PnCounter | Name::LinKv => None,
    }
}

#[cfg(test)]
mod tests;
