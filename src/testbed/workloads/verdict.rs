//! The verdict of a checker.

use std::collections::BTreeMap;
use std::time::Duration;

use hubcast::time::Instant;

use super::broadcast::element::Element;
use super::{Mark, Problems, linearizable};

/// An item that the last read shows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct StableItem {
    /// The value, or the item's number.
    pub value: i64,
    /// The time from which on the item was known.
    pub known: Instant,
    /// The time from then until no read lacked it any more.
    pub latency: Duration,
}

impl StableItem {
    /// The latency in whole milliseconds, as in Maelstrom.
    pub fn latency_ms(&self) -> u64 {
        self.latency.as_millis() as u64
    }
}

/// The sums that the final reads of a counter show, and those that they may show.
#[derive(Clone, Debug, PartialEq)]
pub struct PossibleSums {
    /// The sums that they show, in the order of the answers.
    pub final_reads: Vec<i64>,
    /// The sum of the acknowledged additions.
    pub acknowledged: i64,
    /// All possible sums, because each addition of unknown outcome may count or not. The ranges
    /// include both ends, ascend, and do not touch each other.
    pub ranges: Vec<(i64, i64)>,
}

/// The result of a checker.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Verdict {
    /// The name of the items in the next three fields, for example "value". It is empty if the
    /// workload has no such items; then these fields are empty, too.
    pub item: &'static str,
    /// The lost items, ascending: they were known, and later reads or a node's final read lack
    /// them.
    pub lost: Vec<i64>,
    /// The number of items that no read showed.
    pub never_read: usize,
    /// The stable items, ascending.
    pub stable: Vec<StableItem>,
    /// The history of each value of a set, for the statistics that Maelstrom would report.
    pub elements: BTreeMap<i64, Element>,
    /// Whether items are lost, and some node's final read has them all. Maelstrom accepts the run
    /// if this read is the last one.
    pub may_pass_maelstrom: bool,
    /// The ids that were given more than once, as JSON, each with the number of times.
    pub duplicated: BTreeMap<String, u64>,
    /// The answers of `seq-kv` that may have caused problems because they showed an old state: for
    /// each one the node that sent the request, and the request's `msg_id`.
    pub old_answers: Vec<(String, i64)>,
    /// The nodes that answered a final read; `None` if the workload has no such reads.
    pub final_readers: Option<Vec<String>>,
    /// Everything else that is wrong.
    pub problems: Problems,
    /// The questions that the checker left open because it reached a limit, one sentence for each.
    /// A run with such a sentence is not valid.
    pub undecided: Vec<String>,
    /// The sums that a counter may have in the end; `None` for other workloads.
    pub sums: Option<PossibleSums>,
    /// For each key that is not linearizable, a short part of its history that shows this.
    pub disorders: Vec<linearizable::Disorder>,
    /// What the checker could not check although the run may pass, one sentence for each.
    pub warnings: Vec<String>,
    /// Facts that are worth knowing and are no problems, one sentence for each.
    pub notes: Vec<String>,
}

impl Verdict {
    /// Adds the stable item `value`. It has been known since `known`. The last read that lacked it
    /// began at `last_absent`.
    pub fn add_stable(&mut self, value: i64, known: Mark, last_absent: Option<Mark>) {
        let latency = last_absent.map_or(Duration::ZERO, |absent| absent.time - known.time);
        self.stable.push(StableItem {
            value,
            known: known.time,
            latency,
        });
    }

    /// The stable latencies in milliseconds, ascending.
    pub fn stable_latencies(&self) -> Vec<u64> {
        let mut latencies: Vec<u64> = self.stable.iter().map(StableItem::latency_ms).collect();
        latencies.sort_unstable();
        latencies
    }

    /// The number of items that were known before they were stable.
    pub fn stale(&self) -> usize {
        let items = self.stable.iter();
        items.filter(|item| item.latency_ms() > 0).count()
    }
}

/// Quantile `p` of ascending values, as in Jepsen: the value at the index min(n - 1, floor(n p)).
/// `None` if there are no values.
pub fn quantile<T: Copy>(sorted: &[T], p: f64) -> Option<T> {
    let last = sorted.len().checked_sub(1)?;
    Some(sorted[last.min((sorted.len() as f64 * p) as usize)])
}
