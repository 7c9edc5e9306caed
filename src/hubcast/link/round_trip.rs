//! Round-trip estimation (RFC 6298) from echoed timestamps.
//!
//! Every delta, probe and sync request carries a [timestamp](crate::link::Segment::ts). The
//! neighbour echoes it in its next segment (RFC 7323, 3.2), together with how long it
//! [held](crate::link::Segment::held) it, as in QUIC (RFC 9000, 13.2.5). One sample is the time
//! since the timestamp, minus the hold time.
//!
//! A retransmission has a timestamp of its own, so its ack gives a valid sample as well. *Karn's
//! rule* (RFC 6298, 3) is not needed.
//!
//! The neighbour echoes the timestamp that arrived *last*, not the highest. Under reordering, the
//! highest always belongs to a fast message.

use std::time::Duration;

/// The round trip assumed before the first sample (RFC 6298, 2.1). With a shorter one, links on a
/// slow network would send their first items twice.
pub const INITIAL_ROUND_TRIP: Duration = Duration::from_secs(1);

/// The minimum reordering window, which RFC 6298 calls the clock granularity. Here it covers the
/// jitter that a busy machine adds to a constant latency.
const GRANULARITY: Duration = Duration::from_millis(10);

/// Samples are capped at this multiple of the smoothed round trip.
///
/// Otherwise a paused node would measure its pause and use long timeouts from then on. If the
/// network really has slowed down, the estimate catches up after a few samples.
const MAX_SAMPLE_RATIO: u32 = 2;

/// One link's round-trip estimate.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct RoundTrip {
    /// Until the first sample, the estimate is a guess.
    is_measured: bool,
    smoothed: Duration,
    /// The mean deviation from the smoothed round trip; 0 after the first sample. RFC 6298 starts
    /// with a guess, because TCP has no other protection against spurious retransmissions. Here
    /// every timeout also includes an ack delay of at least a second.
    deviation: Duration,
    /// A long first sample from a suspect link, awaiting confirmation.
    unconfirmed: Option<Duration>,
}

impl Default for RoundTrip {
    /// The estimate before the first sample.
    fn default() -> RoundTrip {
        RoundTrip {
            is_measured: false,
            smoothed: INITIAL_ROUND_TRIP,
            // RFC 6298 starts with half the first sample. Use less, because this also sets the age
            // at which a gap is reported and an item counts as lost: 250 ms.
            deviation: INITIAL_ROUND_TRIP / 16,
            unconfirmed: None,
        }
    }
}

impl RoundTrip {
    /// Adds a sample to the estimate (RFC 6298, 2.2 and 2.3). A sample that is much longer than the
    /// estimate is capped first.
    ///
    /// If the link `was_suspect`, the sample may include the neighbour's downtime. So it counts as
    /// the first measurement only if it is no longer than the initial estimate. However, a second
    /// long sample confirms that the network is slow, and the shorter of the two is used.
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

        // Both are moving averages, with the weights of RFC 6298: 1/4 and 1/8 for the new sample.
        let time = time.min(self.smoothed * MAX_SAMPLE_RATIO);
        let deviation = self.smoothed.abs_diff(time);
        self.deviation = self.deviation * 3 / 4 + deviation / 4;
        self.smoothed = self.smoothed * 7 / 8 + time / 8;
    }

    /// The smoothed round trip; one second before the first sample.
    pub fn smoothed(&self) -> Duration {
        self.smoothed
    }

    /// Four times the mean deviation. Few round trips differ from the smoothed one by more.
    pub fn variation(&self) -> Duration {
        self.deviation * 4
    }

    /// Whether the round trips vary by more than half of their mean.
    pub(crate) fn has_jitter(&self) -> bool {
        self.variation() > self.smoothed / 2
    }

    /// How long to wait for a reordered message: the variation, but at least 10 ms.
    pub fn reordering_window(&self) -> Duration {
        self.variation().max(GRANULARITY)
    }

    /// The longest expected round trip. A message with no reply by then is presumed dropped.
    pub fn longest(&self) -> Duration {
        self.smoothed + self.reordering_window()
    }

    /// Whether a valid sample has been taken.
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

    /// An estimate for a constant round trip of 200 ms.
    fn constant() -> RoundTrip {
        let mut trip = RoundTrip::default();
        (0..50).for_each(|_| trip.sample(ms(200), false));
        trip
    }

    #[test]
    fn first_sample_replaces_the_guess_and_later_ones_are_smoothed() {
        let mut trip = RoundTrip::default();
        assert_eq!((trip.smoothed(), trip.is_measured()), (ms(1000), false));
        trip.sample(ms(200), false);
        assert_eq!((trip.smoothed(), trip.is_measured()), (ms(200), true));
        assert_eq!(trip.variation(), ms(0));
        trip.sample(ms(120), false);
        assert_eq!(trip.smoothed(), ms(190));
        assert_eq!(trip.reordering_window(), ms(80));
    }

    #[test]
    fn long_first_sample_on_a_suspect_link_does_not_count() {
        let mut trip = RoundTrip::default();
        trip.sample(ms(7000), true);
        assert_eq!((trip.smoothed(), trip.is_measured()), (ms(1125), false));
        trip.sample(ms(900), true);
        assert_eq!((trip.smoothed(), trip.is_measured()), (ms(900), true));
        let mut slow = RoundTrip::default();
        slow.sample(ms(7000), false);
        assert_eq!(
            slow.smoothed(),
            ms(7000),
            "a healthy link should count a long first sample in full"
        );
    }

    #[test]
    fn second_long_sample_on_a_suspect_link_counts() {
        let mut trip = RoundTrip::default();
        trip.sample(ms(3000), true);
        trip.sample(ms(3100), true);
        assert_eq!((trip.smoothed(), trip.is_measured()), (ms(3000), true));
    }

    #[test]
    fn one_outlier_is_capped_but_several_raise_the_estimate() {
        let mut trip = constant();
        trip.sample(ms(2600), false);
        assert_eq!(trip.longest(), ms(425), "the outlier should be capped");
        let count = (1..100).find(|_| {
            trip.sample(ms(2600), false);
            trip.longest() > ms(2600)
        });
        assert_eq!(
            count,
            Some(10),
            "outliers needed for the estimate to exceed them: {trip:?}"
        );
    }

    #[test]
    fn constant_round_trip_gives_the_minimum_reordering_window() {
        assert_eq!(constant().longest(), ms(210));
    }
}
