//! Names the anomaly that a cycle shows, and explains the cycle to the user.

use super::{Hop, Kind};
use crate::support::words::join;
use crate::workloads::AnomalyKind;
use crate::workloads::transactions::anomalies::Anomaly;
use crate::workloads::transactions::models::{Cycle, Order};

/// The longest cycle that is explained hop by hop.
const MAX_EXPLAINED: usize = 4;

/// Lets each checker describe a cycle in its own terms. `R` is its reason for a dependency.
pub trait Describe<R> {
    /// Explains why transaction `from` came before `to`.
    fn dependency(&self, from: usize, to: usize, reason: R) -> String;

    /// Formats a transaction's steps.
    fn txn(&self, number: usize) -> String;
}

/// Returns a cycle's kind, with the weakest time order that forbids it.
pub(super) fn classify<R>(hops: &[Hop<R>]) -> AnomalyKind {
    let has = |kind| hops.iter().any(|hop| hop.edge.kind == kind);
    // The index wraps around, because the first hop follows the last.
    let is_rw = |index: usize| hops[index % hops.len()].edge.kind == Kind::ReadWrite;
    let rw_count = (0..hops.len()).filter(|&index| is_rw(index)).count();
    let has_adjacent_rws = (0..hops.len()).any(|index| is_rw(index) && is_rw(index + 1));

    let cycle = match rw_count {
        0 if has(Kind::WriteRead) => Cycle::CircularFlow,
        0 => Cycle::DirtyWrite,
        1 => Cycle::ReadSkew,
        _ if has_adjacent_rws => Cycle::WriteSkew,
        _ => Cycle::LongFork,
    };
    let order = if has(Kind::RealTime) {
        Order::RealTime
    } else if has(Kind::Session) {
        Order::Session
    } else {
        Order::Any
    };
    AnomalyKind::Cycle(cycle, order)
}

/// Describes a cycle, ending with the hop that goes furthest back in the history.
pub(super) fn describe<R: Copy>(hops: &[Hop<R>], history: &impl Describe<R>) -> Anomaly {
    let distance_back = |&index: &usize| hops[index].from.saturating_sub(hops[index].edge.to);
    let furthest_back = (0..hops.len()).max_by_key(distance_back).unwrap_or(0);
    let mut hops = hops.to_vec();
    hops.rotate_left(furthest_back + 1);

    let txns: Vec<usize> = hops.iter().map(|hop| hop.from).collect();
    Anomaly {
        steps: txns
            .iter()
            .map(|txn| format!(". T{txn} was {}", history.txn(*txn)))
            .collect(),
        txns,
        text: explain_cycle(&hops, history),
    }
}

/// Joins a cycle's hops into a sentence, in which the last one contradicts the others: "T0 ended
/// before T1 began, but T1 read key 0 without T0's 1, so T1 came before T0". Of a long cycle, only
/// the last hop is explained.
fn explain_cycle<R: Copy>(hops: &[Hop<R>], history: &impl Describe<R>) -> String {
    let (last, earlier) = hops.split_last().expect("a cycle should have hops");
    let premise = if hops.len() > MAX_EXPLAINED {
        let names: Vec<String> = hops.iter().map(|hop| format!("T{}", hop.from)).collect();
        format!("{} took effect in this order", names.join(", "))
    } else {
        join(earlier.iter().map(|hop| explain_hop(hop, history)), ", ")
    };
    format!("{premise}, but {}", explain_hop(last, history))
}

/// Says why one transaction came before another.
fn explain_hop<R: Copy>(hop: &Hop<R>, history: &impl Describe<R>) -> String {
    let (from, to, edge) = (hop.from, hop.edge.to, hop.edge);
    match edge.reason {
        Some(reason) => {
            let reason = history.dependency(from, to, reason);
            format!("{reason}, so T{from} came before T{to}")
        }
        None if edge.kind == Kind::Session => format!("one client sent T{from} before T{to}"),
        None => format!("T{from} ended before T{to} began"),
    }
}
