//! Link counters and state snapshots.

use super::{Link, Segment};
use crate::item::Item;
use crate::time::Instant;

/// One link's counters, since the process started.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct LinkStats {
    /// Segments sent with items.
    pub(crate) sent: u64,
    /// Standalone acks sent.
    pub(crate) acks: u64,
    /// Digests sent.
    pub(crate) syncs: u64,
    /// Valid segments received, including acks and digests.
    pub(crate) received: u64,
    /// Retransmissions: segments sent because some of their items may have been lost.
    pub retransmitted: u64,
    /// Segments sent with gap reports.
    pub(crate) gaps: u64,
    /// Deltas received with no new items.
    pub(crate) duplicates: u64,
}

impl LinkStats {
    /// Returns names and values in the order of the `stats_ok` reply. The caller supplies
    /// `unacked`, the current number of unacknowledged items.
    pub(crate) fn counts(&self, unacked: u64) -> [(&'static str, u64); 8] {
        [
            ("sent", self.sent),
            ("acks", self.acks),
            ("syncs", self.syncs),
            ("received", self.received),
            ("retransmitted", self.retransmitted),
            ("holes", self.gaps),
            ("duplicates", self.duplicates),
            ("unacked", unacked),
        ]
    }

    /// Adds another link's counters to these.
    pub(crate) fn add(&mut self, other: &LinkStats) {
        self.sent += other.sent;
        self.acks += other.acks;
        self.syncs += other.syncs;
        self.received += other.received;
        self.retransmitted += other.retransmitted;
        self.gaps += other.gaps;
        self.duplicates += other.duplicates;
    }

    pub(super) fn count_sent<I>(&mut self, segment: &Segment<I>) {
        if segment.digest {
            self.syncs += 1;
        } else if segment.items.is_empty() {
            self.acks += 1;
        } else {
            self.sent += 1;
        }

        if !segment.missing.is_empty() {
            self.gaps += 1;
        }
    }
}

/// A summary of a link's state, for tests and traces.
#[derive(Clone, Debug)]
pub struct LinkState {
    /// This node's epoch and the neighbour's, which is 0 until its first segment.
    pub epochs: (u64, u64),
    /// The first unacknowledged outgoing offset meant for the neighbour's current incarnation.
    pub una: u64,
    /// The first offset of the outgoing stream that has never been sent.
    pub nxt: u64,
    /// The cumulative ack: every item below this offset of the incoming stream has arrived.
    pub received: u64,
    /// Whether the link has nothing to send and no timer running.
    pub is_quiet: bool,
    /// When the next timer expires.
    pub due: Option<Instant>,
    /// The link's segment counters.
    pub stats: LinkStats,
}

impl<I: Item> Link<I> {
    /// The [weight](Item::weight) of all unacknowledged items, in bytes. It is recomputed on each
    /// call, so tests need not trust a counter.
    pub fn queue_weight(&self) -> usize {
        self.outgoing.queue.iter().map(Item::weight).sum()
    }

    /// Returns a summary of the link's state.
    pub(crate) fn state(&self) -> LinkState {
        LinkState {
            epochs: self.epochs(),
            una: self.outgoing.una,
            nxt: self.outgoing.nxt(),
            received: self.received(),
            is_quiet: self.is_quiet(),
            due: self.poll_timeout(),
            stats: self.stats,
        }
    }
}
