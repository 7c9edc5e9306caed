//! Failure detection: how a node notices that the node above it is gone.
//!
//! The same rules hold whether the node [above](super::backup_hub) is the parent or a backup hub.
//!
//! An idle cluster is silent, so a node cannot wait for heartbeats. A neighbour is unreachable
//! once it leaves something unanswered until the [link's](crate::link) timer expires. For items,
//! that takes a round trip plus the ack delay. A [ping](crate::link::Link::ping) asks for an
//! immediate reply, so it takes only the round trip. Everything else is a reason to ping:
//!
//! | reason | what it catches |
//! |---|---|
//! | a delta is overdue (`pulse.rs`) | a hub that dies under load |
//! | items were acknowledged, but no flush followed | a hub that dies with this node's items |
//! | another node is [searching](super::search) | a fault that an idle node would not notice |
//! | a client reads after a long silence | a hub that dies together with all who watch it |
//! | a hub that asked to be [watched](super::watch) falls silent | a hub that dies with a third node's items |
//!
//! The last timer is the link's own, since a hub may also have to watch the nodes below it.
//!
//! **Jitter** can explain some silence. Half of that allowance passes before the ping, and half
//! after it. The link measures jitter in its round trips, and the pulse in its deltas. It is the
//! same jitter, so the larger estimate counts, not their sum. A pause of this node looks like
//! jitter to the pulse, and lengthens the timeouts until about ten more deltas have arrived.
//!
//! **Large messages** get a grace period, as the link may be slow. The search does not wait for its
//! end: it starts once the link is [stalled](crate::link::Link::is_stalled), and the link stays open.
//!
//! **Flapping.** A failover costs each node a new link and three digests. That is wasted if the
//! parent is back a moment later, so a node then ignores its overdue deltas for a while.
//!
//! **Before the first round-trip sample**, every timeout is a guess, and the node compares its
//! parent with other nodes (`yardstick.rs`).

mod pulse;
mod yardstick;

use std::time::Duration;

use super::is_due;
use super::neighbours::{Neighbours, PARENT};
use super::search::MIN_SILENCE;
use crate::item::Item;
use crate::link::{self, Segment};
use crate::time::Instant;
use pulse::Pulse;
use yardstick::Yardstick;

/// After an urgent ping for another node's sake, the next ones are routine for this long. On a
/// lossy network, urgent pings cause false failovers, whose searches would cause more pings.
const ALERT_PAUSE: Duration = Duration::from_secs(5);

/// A failover is wasted if the parent is back within this time: a probe, the digests and the first
/// deltas take most of it.
const BRIEF_OUTAGE: Duration = Duration::from_millis(1500);

/// How long overdue deltas are ignored after a wasted failover.
const FLAP_PAUSE: Duration = Duration::from_secs(20);

/// A read makes a node ping a hub that has been silent for this long. It is twice the lull before
/// Maelstrom's final reads, so that those cost no messages.
const LONG_SILENCE: Duration = Duration::from_secs(20);

/// A reason, given by another node, to check on the node above.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Doubt {
    /// The other node is searching, so something has failed.
    Alert,
    /// A node below is checking on this one. It relies on this node's group, which an idle link may
    /// have left outdated.
    Routine,
}

/// Decides when to ping the node above, and how long to wait for its reply.
#[derive(Clone, Debug, Default)]
pub(super) struct Detector {
    /// The latency target.
    target: Duration,
    /// The index of the node above, if there is one.
    above: Option<usize>,
    pulse: Pulse,
    /// When items were last handed to the node above; `None` once it must have forwarded them.
    handed_over_at: Option<Instant>,
    /// When another node's search last caused an urgent ping.
    alerted_at: Option<Instant>,
    /// When this node last gave up on its parent.
    failed_over_at: Instant,
    /// The parent's overdue deltas are ignored until then.
    flapping_until: Instant,
    yardstick: Yardstick,
}

impl Detector {
    pub(super) fn new(target: Duration, neighbours: &Neighbours<impl Item>) -> Detector {
        Detector {
            target,
            above: neighbours.parent().map(|_| PARENT),
            yardstick: Yardstick::new(target),
            ..Detector::default()
        }
    }

    /// Starts afresh in a new incarnation. Like the links, it keeps what it has measured.
    pub(super) fn restart(&mut self, neighbours: &Neighbours<impl Item>) {
        *self = Detector {
            yardstick: self.yardstick.clone(),
            ..Detector::new(self.target, neighbours)
        };
    }

    /// Whether the cluster was busy a moment ago. If so, every node notices a silent hub.
    pub(super) fn is_busy(&self, now: Instant) -> bool {
        self.pulse.is_busy(now)
    }

    /// Watches the neighbour `above` from now on.
    pub(super) fn follow(&mut self, now: Instant, above: Option<usize>) {
        if above == self.above {
            return;
        }

        // A parent that is back soon after a failover is flapping.
        if self.above == Some(PARENT) {
            self.failed_over_at = now;
        } else if above == Some(PARENT) && now - self.failed_over_at < BRIEF_OUTAGE {
            self.flapping_until = now + FLAP_PAUSE;
        }

        self.above = above;
        self.handed_over_at = None;
        self.pulse.change_sender();
    }

    /// Records that new items were sent to a neighbour.
    pub(super) fn handle_items_sent(&mut self, now: Instant, to: usize) {
        if self.above == Some(to) {
            self.handed_over_at = Some(now);
        }
    }

    /// Records that the link to a neighbour has taken a round-trip sample.
    pub(super) fn handle_sample(&mut self, from: usize, neighbours: &mut Neighbours<impl Item>) {
        let trip = neighbours[from].link.round_trip();
        if trip.is_measured() {
            self.yardstick.measure(trip.longest(), neighbours);
        }
    }

    /// Handles a segment from a neighbour, after its link has.
    pub(super) fn handle_segment<I: Item>(
        &mut self,
        now: Instant,
        from: usize,
        segment: &Segment<I>,
        neighbours: &mut Neighbours<I>,
    ) {
        if self.above != Some(from) {
            return;
        }

        let link = &mut neighbours[from].link;
        if !link.round_trip().is_measured() && link.has_lost_items() {
            // The node above can send, but may be receiving nothing. Without a ping, only the
            // timeout would reveal that, and before the first sample that is a long guess.
            link.ping();
        }

        // This node's items are safe once the node above has acknowledged and forwarded them. Any
        // of these shows that it has forwarded them:
        //
        // - It sends a delta, so it has flushed its batch.
        // - Its `watch` flag is clear, so no other neighbour lacks an item (`gossip/watch.rs`).
        // - It is still alive a whole latency target later, and no batch waits longer.
        let is_delta = !segment.items.is_empty();
        let had_time = self
            .handed_over_at
            .is_some_and(|at| now >= at + self.target);
        let has_forwarded = is_delta || !segment.watch || had_time;
        if link.unacked() == 0 && has_forwarded {
            self.handed_over_at = None;
        }

        if is_delta {
            self.pulse
                .handle_delta(now, segment, link.round_trip(), self.target);
        }
    }

    /// Pings the node above and the hubs below, if they have been silent for long.
    pub(super) fn ping_silent_hubs(&self, now: Instant, neighbours: &mut Neighbours<impl Item>) {
        let hubs_below = neighbours.child_hub_indices();
        for index in self.above.into_iter().chain(hubs_below) {
            // A greeting or a delta that is still to be sent checks the link anyway.
            let neighbour = &neighbours[index];
            let has_nothing_to_send = neighbour.link.has_contact() && neighbour.link.unacked() == 0;
            if has_nothing_to_send && neighbour.is_idle_for(LONG_SILENCE, now) {
                neighbours.touch(index).link.ping_routinely(now);
            }
        }
    }

    /// Pings the node above for another node's sake. The root pings the other hubs instead.
    pub(super) fn handle_doubt(
        &mut self,
        now: Instant,
        doubt: Doubt,
        neighbours: &mut Neighbours<impl Item>,
    ) {
        let Some(above) = self.above else {
            return self.ping_silent_hubs(now, neighbours);
        };

        // An urgent ping gives up after one round trip, while a routine one is patient. A routine
        // doubt needs neither if the link is busy, as its own timer will then notice a fault.
        let is_alert = doubt == Doubt::Alert;
        let neighbour = &neighbours[above];
        let is_idle = neighbour.link.is_quiet() || neighbour.is_idle_for(MIN_SILENCE, now);
        if is_alert && self.alerted_at.is_none_or(|at| now - at >= ALERT_PAUSE) {
            self.alerted_at = Some(now);
            neighbours.touch(above).link.ping();
        } else if is_alert || is_idle {
            neighbours.touch(above).link.ping_routinely(now);
        }
    }

    pub(super) fn poll_timeout(&self, neighbours: &Neighbours<impl Item>) -> Option<Instant> {
        let timers = [
            self.pulse.poll_timeout(),
            self.flush_overdue_at(neighbours),
            self.yardstick.ack_overdue_at(neighbours),
            self.yardstick
                .poll_timeout(neighbours, self.pulse.allowance()),
        ];
        timers.into_iter().flatten().min()
    }

    /// Sends the pings that are due, and fires the links' timers. Returns whether any neighbour has
    /// become unreachable, or reachable again.
    pub(super) fn handle_timeout(
        &mut self,
        now: Instant,
        neighbours: &mut Neighbours<impl Item>,
    ) -> bool {
        // The pulse sees jitter in every delta that arrives, the link only in the few that it sends.
        // This comes first, because the deadlines below depend on it.
        if let Some(above) = self.above {
            let link = &mut neighbours[above].link;
            link.expect_variation(self.pulse.half_of_tail());
        }

        // Decide on a ping before the links' timers change what is outstanding.
        let is_flapping = self.above == Some(PARENT) && now < self.flapping_until;
        let has_missed_delta = self.pulse.take_overdue(now);
        let is_delta_overdue = has_missed_delta && !is_flapping;
        let is_flush_overdue = is_due(self.flush_overdue_at(neighbours), now);

        self.yardstick.expire_overdue_ack(now, neighbours);
        if let Some(above) = self.above {
            if is_delta_overdue || is_flush_overdue {
                neighbours.touch(above).link.ping();
            }

            let link = &mut neighbours[above].link;
            link.extend_ping(self.pulse.grace(link.round_trip()));
        }

        // Each link times out by its own round trip. If the parent's link has no sample yet, the
        // yardstick goes by other nodes instead.
        let allowance = self.pulse.allowance();
        neighbours.handle_timeouts(now);
        self.yardstick.handle_timeout(now, neighbours, allowance);

        // The yardstick's timer is suspended while the parent is unreachable. If the parent is
        // back, the timer resumes with its old deadline, which may have passed and must be moved.
        let has_changed = neighbours.note_unreachable(now, self.yardstick.is_measured());
        self.yardstick.skip_missed_probe(now, neighbours, allowance);
        has_changed
    }

    /// When to ping a node that has acknowledged items, but may not have forwarded them. Normally
    /// the ack comes with its flush. But if it acks early, say in reply to a probe, the link's
    /// timer stops, and nothing else would notice if it died before the flush.
    fn flush_overdue_at(&self, neighbours: &Neighbours<impl Item>) -> Option<Instant> {
        let link = &neighbours[self.above?].link;
        if link.is_suspect() || link.has_open_request() || link.unacked() > 0 {
            // The link's own timer is running.
            return None;
        }

        Some(self.handed_over_at? + link::ack_delay(self.target))
    }
}
