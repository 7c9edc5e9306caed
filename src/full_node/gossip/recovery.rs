//! Suspects: how a node quickly notices that a neighbour has recovered.
//!
//! A [suspect](crate::link#loss-and-retransmission) neighbour gets only probes, at increasing
//! intervals. This makes a long partition nearly free, but healing takes longer to detect. Two
//! rules compensate:
//!
//! - **One recovery triggers probes to all suspects.** A reply proves that a link works in both
//!   directions again, so the network may have healed elsewhere too, and this node immediately
//!   probes all other suspects. Any other message proves only one direction, so it triggers a probe
//!   on that link alone.
//! - **Round-robin probes.** A hub or backup hub also probes one suspect every [`PROBE_INTERVAL`],
//!   so that the first reply comes quickly. The interval grows during a long outage.

use std::collections::BTreeSet;
use std::time::Duration;

use super::neighbours::{Neighbour, Neighbours};
use super::{as_millis, is_due};
use crate::event::{Awaited, Event, Events};
use crate::item::Item;
use crate::link::{self, RetransmitCause};
use crate::time::Instant;

/// The shortest interval between a hub's round-robin probes.
///
/// A hub detects the end of a short partition within this time. The probes cost four messages a
/// second, however many neighbours are suspect.
pub(crate) const PROBE_INTERVAL: Duration = Duration::from_millis(250);

/// The round-robin interval is the time since the set of suspects last changed, divided by this.
///
/// It starts growing after 8 s and reaches [`BACKOFF_CAP`](link::BACKOFF_CAP) after 96 s, so a node
/// that is down for good costs few messages.
const MAX_OUTAGE_RATIO: u32 = 32;

/// The unresponsive neighbours, and the round-robin probes sent to them.
#[derive(Clone, Debug, Default)]
pub(super) struct Suspects {
    indices: BTreeSet<usize>,
    /// When a neighbour was last added or removed.
    changed_at: Instant,
    /// When to send the next round-robin probe.
    probe_at: Option<Instant>,
    /// The round-robin cursor.
    next: usize,
}

impl Suspects {
    pub(super) fn new(now: Instant) -> Suspects {
        Suspects {
            changed_at: now,
            ..Suspects::default()
        }
    }

    /// The suspects' indices. A suspect that has replied stays listed until its link is polled.
    pub(super) fn indices(&self) -> &BTreeSet<usize> {
        &self.indices
    }

    /// Adds the touched neighbours whose links have become suspect.
    pub(super) fn add_new(
        &mut self,
        now: Instant,
        neighbours: &Neighbours<impl Item>,
        events: &mut Events,
    ) {
        for &index in neighbours.touched() {
            let neighbour = &neighbours[index];
            if !neighbour.link.is_suspect() || self.indices.contains(&index) {
                continue;
            }

            self.indices.insert(index);
            self.changed_at = now;
            if neighbours.is_in_tree(index) {
                log_suspect(now, neighbour, events);
            }
        }
    }

    /// Removes a neighbour that has replied, if it was a suspect.
    pub(super) fn remove(&mut self, now: Instant, index: usize) {
        if self.indices.remove(&index) {
            self.changed_at = now;
        }
    }

    /// Probes all suspects, because one of them has just replied.
    pub(super) fn probe_all(&self, now: Instant, neighbours: &mut Neighbours<impl Item>) {
        for &suspect in &self.indices {
            let link = &mut neighbours.touch(suspect).link;
            link.probe_if_suspect(now, RetransmitCause::Recovery);
        }
    }

    /// Starts the timer for round-robin probes if this node `is_hub` and has suspects, and stops it
    /// otherwise.
    pub(super) fn schedule_probe(&mut self, now: Instant, is_hub: bool) {
        if self.indices.is_empty() || !is_hub {
            self.probe_at = None;
        } else {
            let outage = now - self.changed_at;
            let interval = (outage / MAX_OUTAGE_RATIO).clamp(PROBE_INTERVAL, link::BACKOFF_CAP);
            self.probe_at.get_or_insert(now + interval);
        }
    }

    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        self.probe_at
    }

    /// Probes the next suspect if a probe is due at `now`.
    pub(super) fn handle_timeout(&mut self, now: Instant, neighbours: &mut Neighbours<impl Item>) {
        if !is_due(self.probe_at, now) {
            return;
        }
        self.probe_at = None;

        // Start at the cursor, and wrap around.
        let suspect = self
            .indices
            .range(self.next..)
            .chain(self.indices.range(..self.next))
            .find(|&&index| may_probe(&neighbours[index]));
        if let Some(&index) = suspect {
            let link = &mut neighbours.touch(index).link;
            link.probe_if_suspect(now, RetransmitCause::RoundRobin);
            self.next = index + 1;
        }
    }
}

/// Whether the round robin includes a suspect.
///
/// Some suspects count as unreachable only after a second timeout: a parent before any round trip
/// is measured, or a neighbour that got a routine ping. Every probe restarts the link's timer, so
/// frequent probes would put that timeout off forever. Such suspects are skipped until then.
fn may_probe(suspect: &Neighbour<impl Item>) -> bool {
    let is_timeout_reliable = true;
    suspect.contact.unreachable_since.is_some()
        || (!suspect.is_parent && suspect.link.has_timed_out(is_timeout_reliable))
}

/// Logs a new suspect, with what it has failed to send and for how long.
fn log_suspect(now: Instant, suspect: &Neighbour<impl Item>, events: &mut Events) {
    let link = &suspect.link;
    let awaited = if link.needs_sync() {
        Awaited::Digest
    } else {
        Awaited::Ack
    };

    events.push(Event::Suspect {
        peer: suspect.id.clone(),
        unacked: link.unacked(),
        awaited,
        waited_ms: as_millis(now - link.waiting_since().unwrap_or(now)),
    });
}
