//! Pulse: under load, the deltas from the node above double as its heartbeat.
//!
//! A busy hub sends each child a delta every period. When the next one is overdue, the child pings
//! it, without waiting for an ack timeout. That costs one ping per child when the load stops.

use std::time::Duration;

use crate::gossip::timetable::Load;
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

/// The rate of items from the node above, and when its next delta is overdue.
#[derive(Clone, Debug, Default)]
pub(super) struct Pulse {
    load: Load,
    /// Whether the cluster was busy at the last delta, and when that was.
    is_busy: bool,
    measured_at: Instant,
    /// When the last delta arrived, and its timestamp.
    last: Option<(Instant, Instant)>,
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

    /// Handles a delta from the node above. `trip` is the round trip to it.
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
        let sent = Instant::from_micros(delta.ts.unwrap_or(0));
        if let Some((last_arrived, last_sent)) = self.last.replace((now, sent)) {
            let change = (now - last_arrived + (last_sent - sent)).abs_diff(sent - last_sent);
            self.jitter = (self.jitter * 3 + change.min(MAX_LULL)) / 4;
        }
        let lull = MISSED_ITEMS / self.load.rate();
        self.is_busy = lull <= MAX_LULL.as_secs_f64();
        self.overdue_at = (self.is_busy && trip.is_measured()).then(|| {
            let period = match delta.next {
                // No child can make a slot that is this close, so it may pass without a delta.
                Some((next, every)) if Duration::from_millis(next) < trip.smoothed() => {
                    Duration::from_millis(next.saturating_add(every))
                }
                Some((next, _)) => Duration::from_millis(next),
                None if trip.smoothed() > target => target,
                None => target.saturating_sub(trip.smoothed()).max(target / 2),
            };
            let lull = Duration::from_secs_f64(lull).max(MIN_LULL);
            now + period + lull.max(self.half_of_tail())
        });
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

    fn stall(&self) -> Duration {
        if self.is_busy { STALL } else { Duration::ZERO }
    }

    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        self.overdue_at
    }

    /// Returns whether a delta has just become overdue.
    pub(super) fn take_overdue(&mut self, now: Instant) -> bool {
        self.overdue_at.take_if(|at| *at <= now).is_some()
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
