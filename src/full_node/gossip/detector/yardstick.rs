//! Yardstick: how a node with no round-trip sample tells a dead parent from a slow network.
//!
//! Until then every timeout is a guess. A short one would make all the nodes of a slow network fail
//! over as they start, and a long one would strand a node that starts out partitioned. So a node
//! whose parent is slow to reply probes a few other nodes. If one of them replies first,
//! the network is not to blame, and that node is also a candidate for a backup hub.

use std::time::Duration;

use crate::gossip::neighbours::{Neighbours, PARENT};
use crate::gossip::{is_due, search};
use crate::item::Item;
use crate::link;
use crate::time::Instant;

/// The pause between two probes. On a slow network they are wasted, so there should be few.
const PAUSE: Duration = Duration::from_millis(400);

/// How many nodes to probe at a time once the parent is suspect.
const SUSPECT_PROBES: usize = 3;

/// An unmeasured round trip may take up to the latency target minus this margin. With the default
/// target, waiting any longer would leave no room to fail over within 3 s.
const FAILOVER_MARGIN: Duration = Duration::from_millis(150);

/// The round trip to another node, and the probes that measure it.
#[derive(Clone, Debug, Default)]
pub(super) struct Yardstick {
    /// The latency target.
    target: Duration,
    /// The longest expected round trip on the link that was measured last. `None` until any node
    /// has replied.
    round_trip: Option<Duration>,
    /// When the next probe may be sent.
    probe_at: Instant,
    /// The position that was probed last.
    position: usize,
}

impl Yardstick {
    pub(super) fn new(target: Duration) -> Yardstick {
        Yardstick {
            target,
            ..Yardstick::default()
        }
    }

    /// When to stop waiting for the parent's first ack. The link's own guess is more patient.
    pub(super) fn ack_overdue_at(&self, neighbours: &Neighbours<impl Item>) -> Option<Instant> {
        let link = &neighbours.parent()?.link;
        if link.is_suspect() || link.has_open_request() || link.round_trip().is_measured() {
            return None;
        }

        let round_trip = link
            .loss_delay()
            .max(self.target.saturating_sub(FAILOVER_MARGIN));
        Some(link.in_flight_since()? + link::ack_delay(self.target) + round_trip)
    }

    /// Makes the parent's link time out if that ack is overdue. Call this before its own timers.
    pub(super) fn expire_overdue_ack(&self, now: Instant, neighbours: &mut Neighbours<impl Item>) {
        if is_due(self.ack_overdue_at(neighbours), now) {
            let link = &mut neighbours.touch(PARENT).link;
            link.ping();
            link.expire_timer(now);
        }
    }

    /// Whether any link has a round-trip sample.
    pub(super) fn is_measured(&self) -> bool {
        self.round_trip.is_some()
    }

    /// Records a sample from any link.
    pub(super) fn measure(&mut self, round_trip: Duration, neighbours: &mut Neighbours<impl Item>) {
        let is_first_sample = self.round_trip.is_none();
        self.round_trip = Some(round_trip);

        if is_first_sample && neighbours.parent().is_some() {
            // With a sample, one timeout is enough to count as unreachable. Touch the parent, so
            // that `Neighbours::note_unreachable` judges it again.
            neighbours.touch(PARENT);
        }
    }

    /// When to probe another node or, once one has replied, to give up on a ping to the parent.
    /// `jitter` is how much longer than usual the parent's reply may take.
    pub(super) fn poll_timeout(
        &self,
        neighbours: &Neighbours<impl Item>,
        jitter: Duration,
    ) -> Option<Instant> {
        // No yardstick is needed once the parent has been measured, or given up on.
        let parent = neighbours.parent()?;
        let link = &parent.link;
        if link.round_trip().is_measured() || parent.contact.unreachable_since.is_some() {
            return None;
        }

        // Another node has replied. The parent gets half as long again as that one took.
        if let Some(round_trip) = self.round_trip {
            let patience = link.loss_delay().max(round_trip * 3 / 2);
            return Some(link.pinged_at()? + patience);
        }

        // Nobody has replied. Probe others if the parent has timed out, or is late with a reply.
        if link.is_suspect() {
            return Some(self.probe_at);
        }
        let reply_due_at = link.pinged_at()? + link.loss_delay() + jitter;
        Some(self.probe_at.max(reply_due_at))
    }

    /// Reschedules a probe that became overdue while the parent counted as unreachable.
    pub(super) fn skip_missed_probe(
        &mut self,
        now: Instant,
        neighbours: &Neighbours<impl Item>,
        jitter: Duration,
    ) {
        if is_due(self.poll_timeout(neighbours, jitter), now) {
            self.probe_at = now + PAUSE;
        }
    }

    /// Gives up on the parent's reply or probes other nodes, if that is due. Call this after
    /// handling the link's own timers.
    pub(super) fn handle_timeout(
        &mut self,
        now: Instant,
        neighbours: &mut Neighbours<impl Item>,
        jitter: Duration,
    ) {
        if !is_due(self.poll_timeout(neighbours, jitter), now) {
            return;
        }

        // Another node has replied faster, so the network is not to blame.
        if self.is_measured() {
            neighbours.touch(PARENT).link.handle_silence(now);
            return;
        }

        // After a whole timeout, a slow network is less likely than a partition.
        let count = if neighbours[PARENT].link.is_suspect() {
            SUSPECT_PROBES
        } else {
            1
        };
        self.probe_next_nodes(now, count, neighbours);
        self.probe_at = now + PAUSE;
    }

    /// Probes up to `count` nodes, going round the node list from where the last call stopped.
    fn probe_next_nodes(
        &mut self,
        now: Instant,
        count: usize,
        neighbours: &mut Neighbours<impl Item>,
    ) {
        let nodes = neighbours.ids().len();
        let mut probed = 0;
        let mut last_probed = 0;

        for position in (self.position + 1..nodes).chain(0..=self.position) {
            let is_sent = search::probe(now, position, neighbours);
            if is_sent {
                probed += 1;
                last_probed = position;
            }
            if probed == count {
                break;
            }
        }
        self.position = last_probed;
    }
}
