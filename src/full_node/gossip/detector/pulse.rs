//! Pulse: under load, the deltas from the node above double as its heartbeat.
//!
//! A busy hub sends each child a delta every period. When the next one is overdue, the child pings
//! it, without waiting for an ack timeout. That costs one ping per child when the load stops.
//!
//! Two things can delay a healthy hub's delta: a *lull*, in which no items happen to arrive, and
//! *jitter*, the variation in a message's travel time.

use std::time::Duration;

use crate::gossip::schedule::{Announcement, Load};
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
    /// The sender's epoch, and the first offset of its stream that the load has not counted.
    epoch: u64,
    uncounted: u64,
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
        self.uncounted = 0;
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
        // A restarted sender has a new stream and a new clock.
        if delta.epoch != self.epoch {
            self.epoch = delta.epoch;
            self.change_sender();
        }

        self.count_new_items(delta);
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
        let announcement = delta.next_flush.map(Announcement::from_millis);
        let expected_at = now + time_to_next_delta(announcement, trip.smoothed(), target);
        let lull = Duration::from_secs_f64(lull_seconds).max(MIN_LULL);
        self.overdue_at = Some(expected_at + lull.max(self.half_of_tail()));
    }

    /// Adds a delta's items to the load, except for repeats. On a jittery link, every delta repeats
    /// the items in flight. They would overstate the load, so an ordinary lull would cause a ping.
    fn count_new_items<I>(&mut self, delta: &Segment<I>) {
        let start = self.uncounted.max(delta.offset);
        let end = start.max(delta.items_end());
        self.load.add((end - start) as usize);
        self.uncounted = end;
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

    /// How much longer to wait for a reply while the round trip is only a guess. No delta counts as
    /// overdue then, so the half of the tail that would pass before the ping is added here.
    pub(super) fn allowance(&self) -> Duration {
        self.half_of_tail().max(self.stall())
    }

    /// How much longer to wait for a ping's reply than a link with this round trip would. Once that
    /// is measured, the link's own timeout covers the jitter.
    pub(super) fn grace(&self, trip: &RoundTrip) -> Duration {
        if trip.is_measured() {
            self.stall()
        } else {
            self.allowance()
        }
    }

    /// Half of the delay that jitter can explain. One half passes before a ping and the other after
    /// it, so that a silent node gets the benefit of the doubt only once.
    pub(super) fn half_of_tail(&self) -> Duration {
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
        self.overdue_at.take_if(|at| *at <= now).is_some()
    }
}

/// How long after a delta with this `announcement` a busy hub sends the next one.
fn time_to_next_delta(
    announcement: Option<Announcement>,
    round_trip: Duration,
    target: Duration,
) -> Duration {
    match announcement {
        // A slot is an announced flush time (`schedule/mod.rs`). This one is less than a round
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
    use crate::link::NextFlush;
    use crate::message::Fields;
    use crate::time::test_units::{at, ms};

    /// A delta with the items at these offsets, sent at this millisecond.
    fn delta(offsets: std::ops::Range<u64>, sent: u64) -> Segment<i64> {
        let body = Json::parse(br#"{"epoch":1,"peer":1,"offset":0,"ack":0}"#).unwrap();
        Segment {
            offset: offsets.start,
            items: offsets.map(|_| 0).collect(),
            ts: Some(sent * 1000),
            ..Segment::read("ack", Fields(&body)).unwrap()
        }
    }

    fn handle(pulse: &mut Pulse, now: u64, delta: &Segment<i64>) {
        pulse.handle_delta(at(now), delta, &RoundTrip::of(&[200]), ms(1700));
    }

    /// Handles a delta with 50 new items, sent and received at these milliseconds.
    fn receive(pulse: &mut Pulse, [sent, now]: [u64; 2], next_flush: Option<NextFlush>) {
        let mut delta = delta(sent..sent + 50, sent);
        delta.next_flush = next_flush;
        handle(pulse, now, &delta);
    }

    fn flush_in(due_in_ms: u64) -> NextFlush {
        NextFlush {
            due_in_ms,
            period_ms: 1450,
        }
    }

    /// Returns how long after a delta with this announcement the next is overdue.
    fn overdue_after(next_flush: Option<NextFlush>) -> Duration {
        let mut pulse = Pulse::default();
        receive(&mut pulse, [900, 1000], next_flush);
        pulse.poll_timeout().unwrap() - at(1000)
    }

    #[test]
    fn jitter_extends_the_timeouts_once() {
        let mut pulse = Pulse::default();
        receive(&mut pulse, [900, 1000], None);
        receive(&mut pulse, [1900, 2000], None);
        assert_eq!(pulse.allowance(), STALL);
        receive(&mut pulse, [2900, 3100], None);
        assert_eq!(pulse.allowance(), ms(4 * 100 / 4));
        assert_eq!(pulse.poll_timeout(), Some(at(3100 + 1500 + 280)));
        assert_eq!(pulse.grace(&RoundTrip::of(&[200])), STALL);
    }

    #[test]
    fn repeated_items_do_not_add_to_the_load() {
        let mut pulse = Pulse::default();
        for second in 1..=5 {
            let now = second * 1000;
            handle(&mut pulse, now, &delta(0..second * 16, now));
        }
        assert_eq!(pulse.load.rate(), 16.0);
    }

    #[test]
    fn a_new_stream_is_counted_from_its_start() {
        let mut pulse = Pulse::default();
        handle(&mut pulse, 1000, &delta(500..516, 900));

        pulse.change_sender();
        handle(&mut pulse, 2000, &delta(100..116, 1900));
        assert_eq!(pulse.load.rate(), 16.0, "after a failover");

        let restarted = Segment {
            epoch: 2,
            ..delta(0..16, 2900)
        };
        handle(&mut pulse, 3000, &restarted);
        assert_eq!(pulse.load.rate(), 16.0, "after a restart");
    }

    #[test]
    fn the_clock_of_a_restarted_sender_is_not_jitter() {
        let mut pulse = Pulse::default();
        handle(&mut pulse, 9100, &delta(0..16, 9000));
        let restarted = Segment {
            epoch: 2,
            ..delta(0..16, 50)
        };
        handle(&mut pulse, 9400, &restarted);
        assert_eq!(pulse.jitter, Duration::ZERO);
    }

    #[test]
    fn a_delta_is_overdue_after_a_period_and_a_lull() {
        assert_eq!(overdue_after(None), ms(1500 + 280));
        assert_eq!(overdue_after(Some(flush_in(900))), ms(900 + 280));
    }

    #[test]
    fn a_slot_that_no_child_can_make_may_pass_in_silence() {
        assert_eq!(overdue_after(Some(flush_in(10))), ms(10 + 1450 + 280));
    }
}
