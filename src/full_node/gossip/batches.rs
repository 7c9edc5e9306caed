//! A node's two batches: one for its parent, and one for all its children.
//!
//! Items wait in the link queues. When the [schedule](super::schedule) flushes a batch, its links
//! are released to send them.

use std::time::Duration;

use super::link_kind::LinkKind;
use super::neighbours::{Neighbour, Neighbours};
use super::schedule::{Announcement, ChildrenSchedule, Network, ParentSchedule};
use super::{Delivery, as_millis, is_due};
use crate::config::{BatchMode, Config};
use crate::event::{Direction, Event, Events};
use crate::item::Item;
use crate::link::{RoundTrip, Segment};
use crate::time::Instant;

/// The `waited` value for items that are retransmitted or held up by a failover, in milliseconds.
/// It exceeds any latency target, so they count as late.
pub const WAITED_IF_LATE: u64 = 1 << 32;

/// A neighbour that has been unreachable for this long no longer counts for the schedule. A shorter
/// outage leaves the schedule alone, so that it still suits the neighbour when that is back.
const GONE_AFTER: Duration = Duration::from_secs(4);

/// When an item for the parent is flushed.
#[derive(Clone, Copy, Debug)]
pub(super) enum Flush {
    /// In time for the parent's next slot, or immediately if the parent has announced none.
    ForNextSlot,
    /// In this turn.
    Immediately,
}

/// The flush schedules for both batches.
#[derive(Clone, Debug)]
pub(super) struct Batches {
    parent_schedule: ParentSchedule,
    children_schedule: ChildrenSchedule,
    is_root: bool,
}

impl Batches {
    pub(super) fn new(config: &Config, neighbours: &Neighbours<impl Item>) -> Batches {
        let is_root = neighbours.parent().is_none();
        let children = neighbours.children();
        let (mode, descendants) = if is_root {
            (config.batch_mode, neighbours.ids().len() - 1)
        } else {
            // This hub's children follow the flush times that its parent announces.
            (BatchMode::Lazy, children)
        };

        Batches {
            parent_schedule: ParentSchedule::default(),
            children_schedule: ChildrenSchedule::new(
                config.latency_target,
                mode,
                descendants,
                children,
            ),
            is_root,
        }
    }

    /// Adds an item for the parent, which has already `waited` at other nodes.
    pub(super) fn add_for_parent(
        &mut self,
        now: Instant,
        waited: Duration,
        flush: Flush,
        is_from_parent: bool,
    ) {
        let flush_at = match flush {
            Flush::ForNextSlot => self.parent_schedule.next_flush(now, waited),
            Flush::Immediately => now,
        };

        // With a backup link, two neighbours can both count as parents (`Neighbour::is_parent`). An
        // item passing from one to the other has already waited in the first one's batch. Report a
        // whole latency target as used up, so that the second does not wait another period.
        let reported_wait = if is_from_parent {
            self.children_schedule.target()
        } else {
            waited
        };

        self.parent_schedule.add_item(flush_at, now - reported_wait);
    }

    /// Makes the parent's batch due in this turn.
    pub(super) fn flush_to_parent(&mut self, now: Instant) {
        self.parent_schedule.add_item(now, now);
    }

    /// Adds an item for the children. It is flushed immediately if a parent already batched it.
    pub(super) fn add_for_children(&mut self, now: Instant, delivery: Delivery, is_batched: bool) {
        if is_batched {
            self.children_schedule.add_batched_item();
        } else {
            self.children_schedule
                .add_item(now, delivery.waited, delivery.trip);
        }
    }

    /// Whether this is the root and it has yet to queue an item for its children.
    pub(super) fn is_before_first_item(&self) -> bool {
        self.is_root && self.children_schedule.is_new()
    }

    /// Aligns this node's flushes with its parent's, after a delta from the parent. `trip` is the
    /// round trip to the parent.
    pub(super) fn handle_parent_flush<I>(
        &mut self,
        now: Instant,
        segment: &Segment<I>,
        trip: &RoundTrip,
    ) {
        let announcement = segment.next_flush.map(Announcement::from_millis);
        self.parent_schedule
            .handle_parent_flush(now, announcement, trip);
    }

    /// Records a round-trip sample from any link.
    pub(super) fn handle_sample(&mut self, trip: Duration) {
        self.children_schedule.handle_sample(trip);
    }

    /// When the next flush is due.
    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        let flushes = [
            self.parent_schedule.flushes_at(),
            self.children_schedule.flushes_at(),
        ];
        flushes.into_iter().flatten().min()
    }

    /// Releases the batches that are due at `now`.
    pub(super) fn flush(
        &mut self,
        now: Instant,
        neighbours: &mut Neighbours<impl Item>,
        events: &mut Events,
    ) {
        let is_parent_flushed = self.parent_schedule.flush(now);
        if is_parent_flushed {
            release(Direction::Hub, neighbours, events);
        }

        // The children's schedule depends on the round trips. Summarising them visits every link,
        // so after the first sample it is done only once per flush.
        self.children_schedule
            .init_network(|| summarise_network(now, neighbours));
        if is_due(self.children_schedule.flushes_at(), now) {
            let network = summarise_network(now, neighbours);
            share_variation(network.unwrap_or_default(), neighbours);

            self.children_schedule.flush(now, network);
            if let Some(event) = self.children_schedule.poll_target_event() {
                events.push(event);
            }
            release(Direction::Leaves, neighbours, events);
        }
    }

    /// The flush times to announce to the children. The root sets them, and a lower hub derives
    /// them from its parent's.
    pub(super) fn announcement(&mut self, now: Instant) -> Option<Announcement> {
        if self.is_root {
            self.children_schedule.announcement(now)
        } else {
            self.parent_schedule.announcement(now)
        }
    }

    /// The `waited` field for a delta sent to `neighbour`, in milliseconds.
    pub(super) fn waited<I>(&self, now: Instant, neighbour: &Neighbour<I>, is_late: bool) -> u64 {
        if neighbour.is_parent && is_late {
            WAITED_IF_LATE
        } else if neighbour.is_parent {
            as_millis(self.parent_schedule.waited(now))
        } else if neighbour.kind == LinkKind::Tree {
            // A child forwards these items immediately, so their age does not matter.
            0
        } else {
            as_millis(self.children_schedule.waited(now))
        }
    }
}

/// Summarises the round trips of the open links. A neighbour that is gone must not set the pace for
/// the others, so it counts only if none of them is measured.
fn summarise_network(now: Instant, neighbours: &Neighbours<impl Item>) -> Option<Network> {
    let open = neighbours.all().iter().filter(|n| n.kind.is_open());
    let present = open.clone().filter(|n| !is_gone(now, n));
    Network::of(present.map(|n| n.link.round_trip()))
        .or_else(|| Network::of(open.map(|n| n.link.round_trip())))
}

fn is_gone<I>(now: Instant, neighbour: &Neighbour<I>) -> bool {
    neighbour
        .contact
        .unreachable_since
        .is_some_and(|since| now - since >= GONE_AFTER)
}

/// Tells the links to the children how much round trips vary on average. Together they have many
/// samples, while each one alone may have been lucky so far.
fn share_variation(network: Network, neighbours: &mut Neighbours<impl Item>) {
    for index in neighbours.indices() {
        if !neighbours[index].is_parent {
            neighbours[index].link.expect_variation(network.variation);
        }
    }
}

/// Allows all links in one direction to send their items.
fn release(direction: Direction, neighbours: &mut Neighbours<impl Item>, events: &mut Events) {
    events.push(Event::Flush { towards: direction });

    let is_up = direction == Direction::Hub;
    for index in neighbours.indices() {
        if neighbours[index].is_parent == is_up {
            neighbours.touch(index).link.release();
        }
    }
}
