//! Pulse: under load, the deltas from the node above double as its heartbeat.
//!
//! A busy hub sends each child a delta every period. When the next one is overdue, the child pings
//! it, without waiting for an ack timeout. That costs one ping per child when the load stops.
//!
//! Two things can delay a healthy hub's delta: a *lull*, in which no items happen to arrive, and
//! *jitter*, the variation in a message's travel time.

use std::time::Duration;

use crate::gossip::is_due;
use crate::gossip::timetable::{Announcement, Load};
use crate::link::{RoundTrip, Segment};
use crate::time::Instant;

/// A delta is overdue once this many items should have arrived since it was due. If items arrive at
/// random, such a lull happens by chance once in e^8, or 3000, periods.
const MISSED_ITEMS: f64 = 8.0;

/// The shortest lull. With the default target it lets the next delta stand in for a dropped one.
const MIN_LULL: Duration = Duration::from_millis(280);

/// If a lull could last longer than this, the load is too light to tell, and the ack timeout is
/// about as quick.
const MAX_LULL: Duration = Duration::from_secs(1);

/// With exponentially distributed delays, one message in 3000 is later than this many times the
/// jitter.
const JITTER_FACTOR: u32 = 8;

/// A busy machine may stall for this long, even if the network has shown no jitter so far.
const STALL: Duration = Duration::from_millis(60);

/// After this long without a delta, the load may well have stopped.
const LOAD_LIFETIME: Duration = Duration::from_secs(30);

/// When a delta was sent, by the sender's clock, and when it arrived, by this node's.
#[derive(Clone, Copy, Debug)]
struct Transit {
    sent_at: Instant,
    arrived_at: Instant,
}

/// The rate of items from the node above, and when its next delta is overdue.
#[derive(Clone, Debug, Default)]
pub(super) struct Pulse {
    load: Load,
    /// Whether the cluster was busy at the last delta, and when that was.
    is_busy: bool,
    measured_at: Instant,
    /// The last delta from the current sender.
    last: Option<Transit>,
    /// The mean difference between two deltas' travel times (RFC 3550, 6.4.1).
    jitter: Duration,
    overdue_at: Option<Instant>,
}

impl Pulse {
    /// Whether the cluster was busy a moment ago.
    pub(super) fn is_busy(&self, now: Instant) -> bool {
        self.is_busy && now - self.measured_at < LOAD_LIFETIME
    }

    /// Expects no more deltas from the last sender. The load and the jitter carry over to the next.
    pub(super) fn change_sender(&mut self) {
        self.last = None;
        self.overdue_at = None;
    }

    /// Handles a delta from the node above. `trip` is the round trip to it, and `target` is the
    /// latency target.
    pub(super) fn handle_delta<I>(
        &mut self,
        now: Instant,
        delta: &Segment<I>,
        trip: &RoundTrip,
        target: Duration,
    ) {
        self.load.add(delta.items.len());
        self.load.update(now);
        self.measured_at = now;
        self.measure_jitter(Transit {
            sent_at: Instant::from_micros(delta.ts.unwrap_or(0)),
            arrived_at: now,
        });

        // The lighter the load, the longer a lull can last by chance, until silence says nothing.
        let lull_seconds = MISSED_ITEMS / self.load.rate();
        self.is_busy = lull_seconds <= MAX_LULL.as_secs_f64();
        if !self.is_busy || !trip.is_measured() {
            self.overdue_at = None;
            return;
        }

        // The next delta is overdue once it is later than a lull or jitter would explain.
        let announcement = delta.next.map(Announcement::from_millis);
        let expected_at = now + time_to_next_delta(announcement, trip.smoothed(), target);
        let lull = Duration::from_secs_f64(lull_seconds).max(MIN_LULL);
        self.overdue_at = Some(expected_at + lull.max(self.half_of_tail()));
    }

    /// Updates the jitter from a new delta. Without jitter, two deltas arrive as far apart as they
    /// were sent, so the two nodes' clocks need not agree.
    fn measure_jitter(&mut self, delta: Transit) {
        if let Some(last) = self.last {
            let arrived_apart = delta.arrived_at - last.arrived_at;
            let change = if delta.sent_at >= last.sent_at {
                arrived_apart.abs_diff(delta.sent_at - last.sent_at)
            } else {
                // The last delta overtook this one.
                arrived_apart + (last.sent_at - delta.sent_at)
            };

            // This is a moving average. The cap keeps one outlier from dominating it.
            self.jitter = (self.jitter * 3 + change.min(MAX_LULL)) / 4;
        }
        self.last = Some(delta);
    }

    /// How much longer than usual a message from above may take. The link itself
    /// underestimates this at first, because it gets a sample only for each delta that it sends.
    pub(super) fn allowance(&self) -> Duration {
        (self.jitter * JITTER_FACTOR).max(self.stall())
    }

    /// How much longer to wait for a ping's reply than a link with this round trip would. The link
    /// already allows for the jitter that it has measured itself.
    pub(super) fn grace(&self, trip: &RoundTrip) -> Duration {
        if !trip.is_measured() {
            return self.allowance();
        }

        let unseen = self.half_of_tail().saturating_sub(trip.variation());
        unseen.max(self.stall())
    }

    /// Half of the delay that jitter can explain. One half passes before a ping and the other after
    /// it, so that a silent node gets the benefit of the doubt only once.
    fn half_of_tail(&self) -> Duration {
        self.jitter * JITTER_FACTOR / 2
    }

    /// The allowance for a machine that stalls, which applies only under load.
    fn stall(&self) -> Duration {
        if self.is_busy { STALL } else { Duration::ZERO }
    }

    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        self.overdue_at
    }

    /// Returns whether a delta has just become overdue. Each one is reported only once.
    pub(super) fn take_overdue(&mut self, now: Instant) -> bool {
        let is_overdue = is_due(self.overdue_at, now);
        if is_overdue {
            self.overdue_at = None;
        }
        is_overdue
    }
}

/// How long after a delta with this `announcement` a busy hub sends the next one.
fn time_to_next_delta(
    announcement: Option<Announcement>,
    round_trip: Duration,
    target: Duration,
) -> Duration {
    match announcement {
        // A slot is an announced flush time (`timetable/mod.rs`). This one is less than a round
        // trip away, so the children aim for the one after, and the hub may have nothing to send
        // before then.
        Some(Announcement { next, period }) if next < round_trip => next + period,
        Some(Announcement { next, .. }) => next,
        // A hub that cannot meet the target batches for up to the whole of it.
        None if round_trip > target => target,
        // Otherwise it batches for what the network leaves of the target. Its other links may be
        // faster than this one, so allow for at least half.
        None => target.saturating_sub(round_trip).max(target / 2),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::json::Json;
    use crate::message::Fields;

    const fn ms(millis: u64) -> Duration {
        Duration::from_millis(millis)
    }

    /// Handles a delta with 50 items, sent and received at these milliseconds.
    fn receive(pulse: &mut Pulse, [sent, now]: [u64; 2], next: Option<(u64, u64)>) {
        let mut trip = RoundTrip::default();
        trip.sample(ms(200), false);
        let body = Json::parse(br#"{"epoch":1,"peer":1,"offset":0,"ack":0}"#).unwrap();
        let delta = Segment {
            items: vec![0_i64; 50],
            ts: Some(sent * 1000),
            next,
            ..Segment::read("ack", Fields(&body)).unwrap()
        };
        pulse.handle_delta(Instant::from_millis(now), &delta, &trip, ms(1700));
    }

    /// Returns how long after a delta with this announcement the next is overdue.
    fn overdue_after(next: Option<(u64, u64)>) -> Duration {
        let mut pulse = Pulse::default();
        receive(&mut pulse, [900, 1000], next);
        pulse.poll_timeout().unwrap() - Instant::from_millis(1000)
    }

    #[test]
    fn jitter_extends_the_timeouts_once() {
        let mut pulse = Pulse::default();
        receive(&mut pulse, [900, 1000], None);
        receive(&mut pulse, [1900, 2000], None);
        assert_eq!(pulse.allowance(), STALL);
        receive(&mut pulse, [2900, 3100], None);
        assert_eq!(pulse.allowance(), ms(8 * 100 / 4));
        let overdue_at = Instant::from_millis(3100 + 1500 + 280);
        assert_eq!(pulse.poll_timeout(), Some(overdue_at));

        let mut trip = RoundTrip::default();
        trip.sample(ms(200), false);
        trip.sample(ms(220), false);
        assert_eq!(trip.variation() + pulse.grace(&trip), pulse.allowance() / 2);
    }

    #[test]
    fn a_delta_is_overdue_after_a_period_and_a_lull() {
        assert_eq!(overdue_after(None), ms(1500 + 280));
        assert_eq!(overdue_after(Some((900, 1450))), ms(900 + 280));
    }

    #[test]
    fn a_slot_that_no_child_can_make_may_pass_in_silence() {
        assert_eq!(overdue_after(Some((10, 1450))), ms(10 + 1450 + 280));
    }
}
