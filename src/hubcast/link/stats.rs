//! The counters of a link, and a summary of its state.

use super::{Link, Segment};
use crate::item::Item;
use crate::time::Instant;

/// The counters of one link, since the start of the process.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct LinkStats {
    /// Segments sent with items.
    pub sent: u64,
    /// Acks sent alone.
    pub acks: u64,
    /// Digests sent.
    pub syncs: u64,
    /// Valid segments received, including acks and digests.
    pub received: u64,
    /// Retransmissions: segments sent because some of their items may have been lost.
    pub retransmitted: u64,
    /// Segments sent that report holes.
    pub holes: u64,
    /// Segments received with items of which none is new.
    pub duplicates: u64,
}

impl LinkStats {
    /// Returns names and values in the order of the `stats_ok` reply. The caller adds `unacked`,
    /// the number of items that are not acknowledged at present.
    pub fn counts(&self, unacked: u64) -> [(&'static str, u64); 8] {
        [
            ("sent", self.sent),
            ("acks", self.acks),
            ("syncs", self.syncs),
            ("received", self.received),
            ("retransmitted", self.retransmitted),
            ("holes", self.holes),
            ("duplicates", self.duplicates),
            ("unacked", unacked),
        ]
    }

    /// Counts a segment that is sent.
    pub(super) fn count_sent<I>(&mut self, segment: &Segment<I>) {
        if segment.digest {
            self.syncs += 1;
        } else if segment.items.is_empty() {
            self.acks += 1;
        } else {
            self.sent += 1;
        }
        self.holes += u64::from(!segment.missing.is_empty());
    }
}

/// A summary of a link's state, for tests and traces.
#[derive(Clone, Debug)]
pub struct LinkState {
    /// The epochs of this node and of the neighbour. The latter is 0 before the first segment.
    pub epochs: (u64, u64),
    /// The first offset of the outgoing stream that is not acknowledged, and that is meant for
    /// this incarnation of the neighbour.
    pub una: u64,
    /// The first offset of the outgoing stream that has never been sent.
    pub nxt: u64,
    /// The cumulative ack: every item below this offset of the incoming stream has arrived.
    pub received: u64,
    /// Whether the link has nothing left to do: no item, no ack and no digest to send, and no
    /// timer.
    pub is_quiet: bool,
    /// When the next timer expires.
    pub due: Option<Instant>,
    /// The counters.
    pub stats: LinkStats,
}

impl<I: Item> Link<I> {
    /// The [weight](Item::weight) of all items that are not acknowledged, in bytes. It is summed
    /// afresh, so that tests need not trust a counter.
    pub fn queue_weight(&self) -> usize {
        self.outgoing.queue.iter().map(Item::weight).sum()
    }

    /// Returns a summary of the link's state.
    pub fn state(&self) -> LinkState {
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
