//! The estimate of a link's round trip (RFC 6298), from timestamps that come back.
//!
//! Each segment with items, each probe and each sync request carries a
//! [timestamp](crate::link::Segment::ts). The neighbour returns it in its next segment (RFC 7323,
//! 3.2), together with the time for which it has [held](crate::link::Segment::held) it, as in QUIC
//! (RFC 9000, 13.2.5). The time since the timestamp, less the held time, is one sample.
//!
//! A retransmission has a timestamp of its own, so its ack gives a valid sample as well. *Karn's
//! rule* (RFC 6298, 3) is not needed.
//!
//! The neighbour returns the timestamp that arrived *last*, not the highest one. If messages
//! overtake one another, the highest one always belongs to a quick message.

use std::time::Duration;

/// The round trip that a link assumes before the first sample.
///
/// Unit: time. It is that of RFC 6298, 2.1. With a shorter one, links in a slow network would
/// send their first items twice.
pub const INITIAL_ROUND_TRIP: Duration = Duration::from_secs(1);

/// The minimum of the reordering window.
///
/// Unit: time. RFC 6298 calls it the clock granularity. Here it is the delay that a busy machine
/// sometimes adds in a network with a constant latency.
const GRANULARITY: Duration = Duration::from_millis(10);

/// The maximum ratio of a sample to the smoothed round trip. A longer sample is reduced to it.
///
/// Unit: times. A node that was stopped for a while measures that stop, and would use long
/// timeouts from then on. If the network has really become slow, the estimate follows after some
/// samples.
const MAX_SAMPLE_RATIO: u32 = 2;

/// The estimate of one link's round trip.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct RoundTrip {
    /// Whether there was a sample. Before that the estimate is a guess.
    is_measured: bool,
    smoothed: Duration,
    /// The mean deviation from the smoothed round trip. It is 0 after the first sample. RFC 6298
    /// starts with a guess, because only the timeout prevents unnecessary retransmissions there.
    /// Here each timeout also includes an ack delay of at least a second.
    deviation: Duration,
    /// A long first sample from a suspect link, which the next sample has to confirm.
    unconfirmed: Option<Duration>,
}

impl Default for RoundTrip {
    /// The estimate before the first sample.
    fn default() -> RoundTrip {
        RoundTrip {
            is_measured: false,
            smoothed: INITIAL_ROUND_TRIP,
            // RFC 6298 starts with a half of the first sample. A smaller part is used here,
            // because it also sets the age at which a hole is reported and an item counts as
            // lost: 250 ms.
            deviation: INITIAL_ROUND_TRIP / 16,
            unconfirmed: None,
        }
    }
}

impl RoundTrip {
    /// Adds a sample to the estimate (RFC 6298, 2.2 and 2.3). A sample that is much longer than
    /// the estimate is reduced first.
    ///
    /// If the link `was_suspect`, the sample may include the time during which the neighbour was
    /// away. So it counts as the first measurement only if it is no longer than the initial
    /// estimate. But a second long sample shows that the network is slow, and the shorter of the
    /// two counts.
    pub fn sample(&mut self, time: Duration, was_suspect: bool) {
        let is_plausible = !was_suspect || time <= INITIAL_ROUND_TRIP;
        if !self.is_measured {
            let previous = self.unconfirmed.take();
            if is_plausible || previous.is_some() {
                self.is_measured = true;
                self.smoothed = previous.map_or(time, |previous| previous.min(time));
                self.deviation = Duration::ZERO;
                return;
            }
            self.unconfirmed = Some(time);
        }
        let time = time.min(self.smoothed * MAX_SAMPLE_RATIO);
        let deviation = self.smoothed.abs_diff(time);
        self.deviation = self.deviation * 3 / 4 + deviation / 4;
        self.smoothed = self.smoothed * 7 / 8 + time / 8;
    }

    /// The smoothed round trip; one second before the first sample.
    pub fn smoothed(&self) -> Duration {
        self.smoothed
    }

    /// The variation of the round trip: four times the mean deviation. Hardly any round trip
    /// differs more from the smoothed one.
    pub fn variation(&self) -> Duration {
        self.deviation * 4
    }

    /// The time for which a missing message may only be late: the variation, and at least 10 ms.
    pub fn reordering_window(&self) -> Duration {
        self.variation().max(GRANULARITY)
    }

    /// The longest round trip to expect. If no answer has arrived after this time, a message is
    /// lost.
    pub fn longest(&self) -> Duration {
        self.smoothed + self.reordering_window()
    }

    /// Whether there was a valid first sample.
    pub fn is_measured(&self) -> bool {
        self.is_measured
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn ms(millis: u64) -> Duration {
        Duration::from_millis(millis)
    }

    /// The estimate in a network with a constant round trip of 200 ms.
    fn constant() -> RoundTrip {
        let mut trip = RoundTrip::default();
        (0..50).for_each(|_| trip.sample(ms(200), false));
        trip
    }

    #[test]
    fn the_first_sample_replaces_the_initial_estimate_and_the_next_ones_are_smoothed() {
        let mut trip = RoundTrip::default();
        assert_eq!((trip.smoothed(), trip.is_measured()), (ms(1000), false));
        trip.sample(ms(200), false);
        assert_eq!((trip.smoothed(), trip.is_measured()), (ms(200), true));
        assert_eq!(trip.variation(), ms(0), "one sample has no variation");
        trip.sample(ms(120), false);
        assert_eq!(
            (trip.smoothed(), trip.reordering_window()),
            (ms(190), ms(80))
        );
    }

    #[test]
    fn a_first_sample_on_a_suspect_link_counts_only_up_to_the_initial_estimate() {
        let mut trip = RoundTrip::default();
        trip.sample(ms(7000), true);
        assert_eq!((trip.smoothed(), trip.is_measured()), (ms(1125), false));
        trip.sample(ms(900), true);
        assert_eq!((trip.smoothed(), trip.is_measured()), (ms(900), true));
        let mut slow = RoundTrip::default();
        slow.sample(ms(7000), false);
        assert_eq!(slow.smoothed(), ms(7000), "the link was healthy");
    }

    #[test]
    fn a_second_long_sample_on_a_suspect_link_confirms_the_first() {
        let mut trip = RoundTrip::default();
        trip.sample(ms(3000), true);
        trip.sample(ms(3100), true);
        assert_eq!((trip.smoothed(), trip.is_measured()), (ms(3000), true));
    }

    #[test]
    fn one_long_sample_is_limited_and_several_raise_the_estimate() {
        let mut trip = constant();
        trip.sample(ms(2600), false);
        assert_eq!(trip.longest(), ms(425), "the sample counts as 400 ms");
        let count = (1..100).find(|_| {
            trip.sample(ms(2600), false);
            trip.longest() > ms(2600)
        });
        assert_eq!(count, Some(10), "{trip:?}");
    }

    #[test]
    fn a_constant_round_trip_leaves_the_minimum_reordering_window() {
        assert_eq!(constant().longest(), ms(210));
    }
}
