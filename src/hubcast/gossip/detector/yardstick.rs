//! Yardstick: how a node with no round-trip sample tells a dead parent from a slow network.
//!
//! Until then every timeout is a guess. A short one would make all the nodes of a slow network fail
//! over as they start, and a long one would strand a node that starts out partitioned. So a node
//! whose parent is slow to reply probes a few other nodes. If one of them replies first,
//! the network is not to blame, and that node is also a candidate for a backup hub.

use std::time::Duration;

use crate::gossip::neighbours::{Neighbours, PARENT};
use crate::gossip::search;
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
    /// The longest expected round trip on the link that was measured last.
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
        if self.ack_overdue_at(neighbours).is_some_and(|at| at <= now) {
            let link = &mut neighbours.touch(PARENT).link;
            link.ping();
            link.expire_timer(now);
        }
    }

    pub(super) fn is_measured(&self) -> bool {
        self.round_trip.is_some()
    }

    /// Records a sample from any link.
    pub(super) fn measure(&mut self, round_trip: Duration, neighbours: &mut Neighbours<impl Item>) {
        if self.round_trip.replace(round_trip).is_none() && neighbours.parent().is_some() {
            // A parent that is already suspect now counts as unreachable.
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
        let parent = neighbours.parent()?;
        let link = &parent.link;
        if link.round_trip().is_measured() || parent.contact.unreachable_since.is_some() {
            return None;
        }
        match self.round_trip {
            Some(round_trip) => Some(link.pinged_at()? + link.loss_delay().max(round_trip * 3 / 2)),
            None if link.is_suspect() => Some(self.probe_at),
            None => Some(
                self.probe_at
                    .max(link.pinged_at()? + link.loss_delay() + jitter),
            ),
        }
    }

    /// Reschedules a probe that became overdue while the parent counted as unreachable.
    pub(super) fn skip_missed_probe(
        &mut self,
        now: Instant,
        neighbours: &Neighbours<impl Item>,
        jitter: Duration,
    ) {
        if self
            .poll_timeout(neighbours, jitter)
            .is_some_and(|at| at <= now)
        {
            self.probe_at = now + PAUSE;
        }
    }

    /// Does what is due. Call this after handling the link's own timers.
    pub(super) fn handle_timeout(
        &mut self,
        now: Instant,
        neighbours: &mut Neighbours<impl Item>,
        jitter: Duration,
    ) {
        if self
            .poll_timeout(neighbours, jitter)
            .is_none_or(|at| at > now)
        {
            return;
        }
        if self.is_measured() {
            return neighbours.touch(PARENT).link.handle_silence(now);
        }
        self.probe_at = now + PAUSE;
        // After a whole timeout, a slow network is less likely than a partition.
        let count = if neighbours[PARENT].link.is_suspect() {
            SUSPECT_PROBES
        } else {
            1
        };
        let nodes = neighbours.ids().len();
        let positions = (self.position + 1..nodes).chain(0..=self.position);
        let probed = positions.filter(|position| search::probe(now, *position, neighbours));
        self.position = probed.take(count).last().unwrap_or(0);
    }
}
