//! The items that a node has spread in the last few seconds.
//!
//! When a link starts to compare the hashes of two large sets, these are the items that the
//! neighbour is likely to lack. Sending them first keeps them from waiting for the comparison, and
//! often makes the sets equal.

use std::collections::VecDeque;
use std::time::Duration;

use crate::item::Item;
use crate::limits::{Limit, Limits};
use crate::link;
use crate::time::Instant;

/// An item is recent for this many ack delays, which is long enough for two failovers.
const ACK_DELAYS: u32 = 4;

#[derive(Clone, Debug)]
struct Entry<I> {
    item: I,
    spread_at: Instant,
    /// The position of the node that it came from; `None` if this node created it.
    sender: Option<usize>,
}

/// The latest items, oldest first.
#[derive(Clone, Debug)]
pub(super) struct Recent<I> {
    entries: VecDeque<Entry<I>>,
    /// The items' total [size](link::size).
    bytes: usize,
    lifetime: Duration,
}

impl<I: Item> Recent<I> {
    pub(super) fn new(target: Duration) -> Recent<I> {
        Recent {
            entries: VecDeque::new(),
            bytes: 0,
            lifetime: link::ack_delay(target) * ACK_DELAYS,
        }
    }

    /// Remembers an item from the node at position `sender`, unless it is too large.
    pub(super) fn push(&mut self, now: Instant, item: &I, sender: Option<usize>, limits: &Limits) {
        let size = link::size(item);
        if limits.is_exceeded(Limit::RecentBytes, size) {
            return;
        }

        self.bytes += size;
        while (limits.is_reached(Limit::RecentItems, self.entries.len())
            || limits.is_exceeded(Limit::RecentBytes, self.bytes))
            && let Some(oldest) = self.entries.pop_front()
        {
            self.bytes -= link::size(&oldest.item);
        }

        self.entries.push_back(Entry {
            item: item.clone(),
            spread_at: now,
            sender,
        });
    }

    /// The recent items that did not come from the node at `position`.
    pub(super) fn items_for(&self, now: Instant, position: usize) -> impl Iterator<Item = I> {
        self.entries
            .iter()
            .filter(move |entry| now < entry.spread_at + self.lifetime)
            .filter(move |entry| entry.sender != Some(position))
            .map(|entry| entry.item.clone())
    }
}
