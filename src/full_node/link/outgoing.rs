//! The outgoing stream: the items that the neighbour has not acknowledged yet.
//!
//! [`link`](super) has a diagram of the four offsets that divide the stream: `una`, `nxt`,
//! `released` and `end`. [Loss detection](super::loss) marks flights as lost.
//!
//! The items missing from a digest may be the node's whole state. They wait in a *backlog* and get
//! their offsets only when the window has room, so new items overtake them.

use std::collections::VecDeque;
use std::ops::Range;

use super::MAX_ITEMS;
use crate::item::Item;
use crate::limits::{Limit, Limits};
use crate::time::Instant;

/// The assumed length of an item without weight.
const INTEGER_BYTES: usize = 8;

/// The assumed length of the fixed part of any other item, in bytes.
const ITEM_OVERHEAD: usize = 64;

/// The approximate length of an item in bytes: its [weight](Item::weight), plus a guess at the
/// fixed part. Items without weight are mostly integers.
pub fn size(item: &impl Item) -> usize {
    match item.weight() {
        0 => INTEGER_BYTES,
        weight => weight + ITEM_OVERHEAD,
    }
}

/// An item count and the items' total [size].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Amount {
    pub items: usize,
    pub bytes: usize,
}

/// The part of a stream that the neighbour has not acknowledged.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Outgoing<I> {
    /// The first unacknowledged offset meant for the neighbour's current incarnation.
    pub una: u64,
    /// The unacknowledged items, starting at `una`.
    pub queue: VecDeque<I>,
    /// The flights, in order from `una`.
    pub flights: VecDeque<Flight>,
    /// The items below this offset may be sent. The rest wait for the next flush.
    pub released: u64,
    /// Items missing from the neighbour's digest that are not queued yet.
    pub backlog: VecDeque<I>,
    /// The backlog's end offset after new items have overtaken it; 0 if none have.
    moved_end: u64,
    /// The total [size] of the queue.
    queue_bytes: usize,
    /// The total [size] of the items in flight.
    flight_bytes: usize,
    /// The peak backlog since the queue was last empty. It is exempt from the queue limits;
    /// otherwise a state that exceeds them could never be sent.
    exempt: Amount,
}

/// Items that were sent together and are not acknowledged yet.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Flight {
    /// One past the last offset. The flight starts where the previous one ends.
    pub end: u64,
    /// When the items were last sent.
    pub sent_at: Instant,
    /// Whether some of the items had been sent before.
    pub is_retransmitted: bool,
    /// Whether the items need to be retransmitted.
    pub is_lost: bool,
    /// When the items should have arrived, if the neighbour has replied to their announcement.
    pub awaited_until: Option<Instant>,
    /// The bytes in flight when these items were last sent, including the items themselves.
    pub load: usize,
}

impl<I> Default for Outgoing<I> {
    fn default() -> Outgoing<I> {
        Outgoing {
            una: 0,
            queue: VecDeque::new(),
            flights: VecDeque::new(),
            released: 0,
            backlog: VecDeque::new(),
            moved_end: 0,
            queue_bytes: 0,
            flight_bytes: 0,
            exempt: Amount::default(),
        }
    }
}

impl<I: Item> Outgoing<I> {
    /// One past the offset of the last item in the queue.
    pub fn end(&self) -> u64 {
        self.una + self.queue.len() as u64
    }

    /// The first offset that has never been sent.
    pub fn nxt(&self) -> u64 {
        self.flights.back().map_or(self.una, |flight| flight.end)
    }

    /// The offset at which the backlog will end, unless new items overtake it.
    pub fn backlog_end(&self) -> u64 {
        self.end() + self.backlog.len() as u64
    }

    /// The backlog's new end, if items have overtaken it and the neighbour has not acked that far.
    pub fn moved_end(&self) -> Option<u64> {
        Some(self.moved_end).filter(|end| *end > self.una)
    }

    pub fn flight_bytes(&self) -> usize {
        self.flight_bytes
    }

    /// The part of the queue that counts towards its limits.
    pub fn counted(&self) -> Amount {
        Amount {
            items: self.queue.len().saturating_sub(self.exempt.items),
            bytes: self.queue_bytes.saturating_sub(self.exempt.bytes),
        }
    }

    /// Appends an item to the queue, ahead of the backlog.
    pub fn push(&mut self, item: I) {
        self.queue_bytes += size(&item);
        self.queue.push_back(item);
        if !self.backlog.is_empty() {
            self.moved_end = self.backlog_end();
        }
    }

    /// Adds items that the neighbour's digest lacks, and exempts them from the queue limits.
    pub fn extend_backlog(&mut self, items: impl IntoIterator<Item = I>) {
        if self.backlog.is_empty() {
            // Reuses the allocation of a `Vec`, which may hold all of the node's items.
            self.backlog = items.into_iter().collect();
        } else {
            self.backlog.extend(items);
        }

        self.exempt.items = self.exempt.items.max(self.backlog.len());
        self.exempt.bytes = self.exempt.bytes.max(self.backlog.iter().map(size).sum());
    }

    /// Moves items from the backlog to the queue until it holds `window` bytes, and releases them.
    pub fn refill(&mut self, window: usize, limits: &Limits) {
        while self.queue_bytes < window
            && self.queue.len() < limits.get(Limit::WindowItems)
            && let Some(item) = self.backlog.pop_front()
        {
            self.queue_bytes += size(&item);
            self.queue.push_back(item);
            self.release();
        }

        if self.backlog.is_empty() {
            self.backlog.shrink_to_fit();
        }
    }

    /// Checks the invariants, in debug builds.
    pub fn assert_invariants(&self) {
        debug_assert!(self.flights.iter().map(|flight| flight.end).is_sorted());
        debug_assert!(self.una <= self.released && self.released.max(self.nxt()) <= self.end());
        debug_assert!(self.backlog.is_empty() || !self.queue.is_empty());
        // Summing a long queue on every turn would take quadratic time.
        if self.queue.len() <= MAX_ITEMS {
            debug_assert_eq!(self.queue_bytes, self.bytes(self.una, self.end()));
            debug_assert_eq!(self.flight_bytes, self.bytes(self.una, self.nxt()));
        }
    }

    /// Allows all queued items to be sent.
    pub fn release(&mut self) {
        self.released = self.end();
    }

    /// Drops all items. The stream continues after the last offset sent, so it stays within the
    /// window of a neighbour that has received some of the items.
    pub fn clear(&mut self) {
        *self = Outgoing {
            una: self.nxt(),
            released: self.nxt(),
            ..Outgoing::default()
        };
    }

    /// Removes all items below `ack` from the queue. Returns whether there were any.
    pub fn handle_ack(&mut self, ack: u64) -> bool {
        let count = ack.saturating_sub(self.una);
        let bytes = self.bytes(self.una, self.una + count);
        self.queue_bytes -= bytes;
        self.flight_bytes -= bytes;
        self.queue.drain(..count as usize);

        // The neighbour has caught up, so give back the memory that a burst took.
        if self.queue.is_empty() && self.backlog.is_empty() {
            self.queue.shrink_to(MAX_ITEMS);
            self.exempt = Amount::default();
        }

        self.una += count;
        self.released = self.released.max(self.una);
        let una = self.una;
        let acked = self.flights.partition_point(|flight| flight.end <= una);
        self.flights.drain(..acked);
        count > 0
    }

    /// The last flight that `ack` covers.
    pub fn last_flight_below(&self, ack: u64) -> Option<&Flight> {
        let acked = self.flights.partition_point(|flight| flight.end <= ack);
        self.flights.get(acked.checked_sub(1)?)
    }

    /// How many new items may be sent now: those that are released and fit in both `window` bytes
    /// (flow control) and one segment.
    pub fn count_sendable(&self, window: usize, limits: &Limits) -> u64 {
        let nxt = self.nxt();
        let released = (self.released - self.una) as usize;
        let window_end = self.una + limits.cap(Limit::WindowItems, released) as u64;

        // Wait until a quarter of the window is free. Otherwise each small ack would release one
        // small segment, indefinitely (the *silly window syndrome*, RFC 9293, 3.8.6.2).
        let min_room = window / 4;
        if window_end <= nxt
            || limits.is_reached(Limit::WindowBytes, self.flight_bytes)
            || self.flight_bytes + min_room >= window
        {
            return 0;
        }

        self.count_fitting(nxt, window_end - nxt, window - self.flight_bytes, limits)
    }

    /// How many items from `start` fit in both one segment and `room` bytes, up to `max`.
    pub fn count_fitting(&self, start: u64, max: u64, room: usize, limits: &Limits) -> u64 {
        let max = limits.cap(Limit::SegmentItems, max as usize);
        let room = room.min(limits.get(Limit::SegmentBytes));

        let mut count = 0;
        let mut bytes = 0;
        for item in self.queue.range((start - self.una) as usize..).take(max) {
            // The last item may exceed the limit, so a single item always fits.
            if bytes >= room {
                // The result is not needed. The call lets a simulator count how often the limit is
                // reached.
                limits.is_reached(Limit::SegmentBytes, bytes);
                break;
            }
            bytes += size(item);
            count += 1;
        }
        count
    }

    /// How many items a probe carries, starting at `una`. If the items in flight are too large for
    /// a probe, it carries none. Otherwise it repeats them all, and adds new ones while there is
    /// room. With nothing in flight, it takes the first item however large, as that has to be sent
    /// anyway.
    pub fn count_for_probe(&self, limits: &Limits) -> u64 {
        if limits.is_exceeded(Limit::ProbeBytes, self.flight_bytes) {
            return 0;
        }
        self.count_fitting_probe(limits)
    }

    /// How many items fit in a probe, starting at `una`. The first always does.
    pub fn count_fitting_probe(&self, limits: &Limits) -> u64 {
        let mut bytes = 0;
        let mut count = 0;
        for item in &self.queue {
            bytes += size(item);
            if count > 0 && limits.is_exceeded(Limit::ProbeBytes, bytes) {
                break;
            }
            count += 1;
        }
        count
    }

    /// The size of the items in `start..end`.
    pub fn bytes(&self, start: u64, end: u64) -> usize {
        let range = (start - self.una) as usize..(end - self.una) as usize;
        self.queue.range(range).map(size).sum()
    }

    /// Copies `count` items, starting at offset `start`.
    pub fn items(&self, start: u64, count: u64) -> Vec<I> {
        let first = (start - self.una) as usize;
        self.queue
            .range(first..first + count as usize)
            .cloned()
            .collect()
    }

    /// Records that the items in `start..end` were sent or retransmitted at `now`.
    pub fn mark_sent(&mut self, now: Instant, start: u64, end: u64) {
        // Retransmitted items, those below `nxt`, are already counted.
        let nxt = self.nxt();
        self.flight_bytes += self.bytes(nxt, end.max(nxt));

        let first = self.flights.partition_point(|flight| flight.end <= start);
        let after = self.flights.partition_point(|flight| flight.end <= end);
        // Merge the flights inside the range. One that extends beyond it keeps its send time.
        self.flights.drain(first..after);
        let flight = Flight {
            end,
            sent_at: now,
            is_retransmitted: start < nxt,
            is_lost: false,
            awaited_until: None,
            load: self.flight_bytes,
        };
        self.flights.insert(first, flight);
    }

    /// The half-open offset range of the first run of lost flights.
    pub fn first_lost_range(&self) -> Option<Range<u64>> {
        let first = self.flights.iter().position(|flight| flight.is_lost)?;
        let previous = first.checked_sub(1).map(|index| &self.flights[index]);
        let start = previous.map_or(self.una, |flight| flight.end);
        let last = self
            .flights
            .range(first..)
            .take_while(|flight| flight.is_lost)
            .last()?;
        Some(start..last.end)
    }

    /// Whether a flight that was already a retransmission has been lost too.
    pub fn has_lost_retransmission(&self) -> bool {
        self.flights
            .iter()
            .any(|flight| flight.is_lost && flight.is_retransmitted)
    }
}
