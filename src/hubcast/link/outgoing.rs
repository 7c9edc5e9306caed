//! The outgoing stream: the items that the neighbour has not acknowledged yet.
//!
//! Each item has an *offset*, its number in the stream. [`link`](super) has a diagram of the four
//! offsets that divide the stream: `una`, `nxt`, `released` and `end`.
//!
//! A *flight* consists of the items that were sent together. It stores the time when they were
//! last sent. [Loss detection](super::retransmission) marks the lost flights.

use std::collections::VecDeque;

use super::MAX_ITEMS;
use crate::limits::{Limit, Limits};
use crate::time::Instant;
use crate::workload::Item;

/// The part of a stream that the neighbour has not acknowledged.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Outgoing<I> {
    /// The first offset that is not acknowledged, and that is meant for this incarnation of the
    /// neighbour.
    pub una: u64,
    /// The items from `una` on.
    pub queue: VecDeque<I>,
    /// The items that are in flight, from `una` on.
    pub flights: VecDeque<Flight>,
    /// The items below this offset may be sent. The others wait for their batch to depart.
    pub released: u64,
}

/// Items that were sent together and are not acknowledged yet.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Flight {
    /// One past the last offset. The first offset is the end of the flight before.
    pub end: u64,
    /// When the items were last sent.
    pub sent_at: Instant,
    /// Whether some of the items had been sent before.
    pub is_resent: bool,
    /// Whether the items are lost, and have to be sent again.
    pub is_lost: bool,
}

impl<I> Default for Outgoing<I> {
    fn default() -> Outgoing<I> {
        Outgoing {
            una: 0,
            queue: VecDeque::new(),
            flights: VecDeque::new(),
            released: 0,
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

    /// Lets all items in the queue depart.
    pub fn release(&mut self) {
        self.released = self.end();
    }

    /// Drops all items. The stream goes on behind the last offset that was sent, so it stays
    /// within the window of a neighbour that has received some of the items.
    pub fn clear(&mut self) {
        self.una = self.nxt();
        self.queue.clear();
        self.flights.clear();
        self.released = self.una;
    }

    /// Removes all items below `ack` from the queue. Returns whether there were any.
    pub fn handle_ack(&mut self, ack: u64) -> bool {
        let count = ack.saturating_sub(self.una);
        self.queue.drain(..count as usize);
        if self.queue.is_empty() {
            // A neighbour that has restarted may have got all items of the node.
            self.queue.shrink_to(MAX_ITEMS);
        }
        self.una += count;
        self.released = self.released.max(self.una);
        let una = self.una;
        let acked = self.flights.partition_point(|flight| flight.end <= una);
        self.flights.drain(..acked);
        count > 0
    }

    /// How many new items may be sent now. They have departed, the window has room for them
    /// (*flow control*), and they fit into one segment.
    pub fn count_sendable(&self, limits: &Limits) -> u64 {
        let nxt = self.nxt();
        let released = (self.released - self.una) as usize;
        let window_end = self.una + limits.cap(Limit::WindowItems, released) as u64;
        self.count_fitting(nxt, window_end.saturating_sub(nxt), limits)
    }

    /// How many items from `start` on fit into one segment, up to `max`.
    pub fn count_fitting(&self, start: u64, max: u64, limits: &Limits) -> u64 {
        let max = limits.cap(Limit::SegmentItems, max as usize);
        let mut bytes = 0;
        let items = self.queue.range((start - self.una) as usize..);
        let fitting = items.take(max).take_while(|item| {
            // The last item may exceed the limit, so a single item always fits.
            let has_room = !limits.is_reached(Limit::SegmentBytes, bytes);
            bytes += item.weight();
            has_room
        });
        fitting.count() as u64
    }

    /// Returns copies of `count` items from `start` on.
    pub fn items(&self, start: u64, count: u64) -> Vec<I> {
        let first = (start - self.una) as usize;
        let items = self.queue.range(first..first + count as usize);
        items.cloned().collect()
    }

    /// Records that the items from `start` up to `end` are sent at `now`, for the first time or
    /// again.
    pub fn mark_sent(&mut self, now: Instant, start: u64, end: u64) {
        let first = self.flights.partition_point(|flight| flight.end <= start);
        let behind = self.flights.partition_point(|flight| flight.end <= end);
        // Flights that lie within the range become one. A flight that only begins in it keeps its
        // time.
        let replaced = self.flights.drain(first..behind).len();
        let flight = Flight {
            end,
            sent_at: now,
            is_resent: replaced > 0,
            is_lost: false,
        };
        self.flights.insert(first, flight);
    }

    /// The first run of lost flights: the offset of its first item, and one past its last.
    pub fn first_lost_range(&self) -> Option<(u64, u64)> {
        let first = self.flights.iter().position(|flight| flight.is_lost)?;
        let previous = first.checked_sub(1).map(|index| &self.flights[index]);
        let start = previous.map_or(self.una, |flight| flight.end);
        let lost = self.flights.range(first..);
        let last = lost.take_while(|flight| flight.is_lost).last()?;
        Some((start, last.end))
    }
}
