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
//!
//! # Few samples
//!
//! Acks are delayed, so under light load a link gets less than one sample a second. A link that has
//! not yet seen how much they vary would take every slow message for a lost one. Two rules help:
//!
//! - The first few samples count equally. With the fixed weights of RFC 6298, the very first would
//!   still make up half of the estimate after six samples.
//! - The node tells the link about jitter that it has seen elsewhere. A hub sees it on its other
//!   links, and a child sees it in the deltas from above. The larger of the two estimates counts.

use std::time::Duration;

/// The round trip assumed before the first sample (RFC 6298, 2.1). With a shorter one, links on a
/// slow network would send their first items twice.
pub(crate) const INITIAL_ROUND_TRIP: Duration = Duration::from_secs(1);

/// The minimum reordering window, which RFC 6298 calls the clock granularity. Here it covers the
/// jitter that a busy machine adds to a constant latency.
const GRANULARITY: Duration = Duration::from_millis(10);

/// Samples are capped at this multiple of the smoothed round trip.
///
/// Otherwise a paused node would measure its pause and use long timeouts from then on. If the
/// network really has slowed down, the estimate catches up after a few samples.
const MAX_SAMPLE_RATIO: u32 = 2;

/// In the long run, a new sample makes up 1/8 of the smoothed round trip (RFC 6298, 2.3).
const SMOOTHED_SAMPLES: u32 = 8;

/// Likewise, it makes up 1/4 of the mean deviation.
const DEVIATION_SAMPLES: u32 = 4;

/// One link's round-trip estimate.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct RoundTrip {
    /// The number of valid samples, up to [`SMOOTHED_SAMPLES`]. With none, the estimate is a guess.
    samples: u32,
    smoothed: Duration,
    /// The mean deviation from the smoothed round trip; 0 after the first sample. RFC 6298 starts
    /// with a guess, because TCP has no other protection against spurious retransmissions. Here
    /// every timeout also includes an ack delay of at least a second.
    deviation: Duration,
    /// The variation that the node has seen elsewhere.
    expected_variation: Duration,
    /// A long first sample from a suspect link, awaiting confirmation.
    unconfirmed: Option<Duration>,
}

impl Default for RoundTrip {
    /// The estimate before the first sample.
    fn default() -> RoundTrip {
        RoundTrip {
            samples: 0,
            smoothed: INITIAL_ROUND_TRIP,
            // RFC 6298 starts with half the first sample. Use less, because this also sets the age
            // at which a gap is reported and an item counts as lost: 250 ms.
            deviation: INITIAL_ROUND_TRIP / 16,
            expected_variation: Duration::ZERO,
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
    /// long sample confirms that the network is slow, and the shorter of the two is used. On any link,
    /// a far shorter second sample replaces a long first one.
    pub(crate) fn sample(&mut self, time: Duration, was_suspect: bool) {
        if self.is_measured() && !self.is_first_sample_refuted_by(time) {
            self.samples = (self.samples + 1).min(SMOOTHED_SAMPLES);
            self.update_averages(time, self.samples);
            return;
        }

        let is_plausible = !was_suspect || time <= INITIAL_ROUND_TRIP;
        let previous = self.unconfirmed.take();
        if is_plausible || previous.is_some() {
            self.samples = 1;
            self.smoothed = previous.map_or(time, |previous| previous.min(time));
            self.deviation = Duration::ZERO;
        } else {
            // Until it is confirmed, the sample only nudges the guess.
            self.unconfirmed = Some(time);
            self.update_averages(time, SMOOTHED_SAMPLES);
        }
    }

    /// Whether the only sample so far is long, and `time` shows it to be an outlier. Nothing has
    /// capped that sample, so the difference would count as seconds of jitter.
    fn is_first_sample_refuted_by(&self, time: Duration) -> bool {
        let is_outlier = self.smoothed > INITIAL_ROUND_TRIP.max(time * MAX_SAMPLE_RATIO);
        self.samples == 1 && is_outlier && time <= INITIAL_ROUND_TRIP
    }

    /// Forgets a long sample that awaits confirmation, so that another outage cannot confirm it.
    pub(super) fn forget_unconfirmed(&mut self) {
        self.unconfirmed = None;
    }

    /// Adds `time` to both moving averages, with a weight of 1/`samples` (at most 1/2).
    fn update_averages(&mut self, time: Duration, samples: u32) {
        let time = time.min(self.smoothed * MAX_SAMPLE_RATIO);
        let deviation = self.smoothed.abs_diff(time);

        // The first sample had nothing to deviate from.
        let deviations = (samples - 1).min(DEVIATION_SAMPLES);
        self.deviation = average(self.deviation, deviation, deviations);
        self.smoothed = average(self.smoothed, time, samples);
    }

    /// Sets a floor for the variation that timeouts allow for, replacing the previous floor.
    pub(super) fn expect_variation(&mut self, variation: Duration) {
        self.expected_variation = variation;
    }

    /// The smoothed round trip; one second before the first sample.
    pub(crate) fn smoothed(&self) -> Duration {
        self.smoothed
    }

    /// Four times the mean deviation. Few round trips differ from the smoothed one by more.
    pub(crate) fn variation(&self) -> Duration {
        self.deviation * 4
    }

    /// Whether the variation has been measured, which takes two samples.
    pub(crate) fn is_variation_measured(&self) -> bool {
        self.samples >= 2
    }

    /// The variation on this link or elsewhere. Both measure the same jitter, so they do not add up.
    pub(crate) fn likely_variation(&self) -> Duration {
        self.variation().max(self.expected_variation)
    }

    /// Whether the round trips are likely to vary by more than half of their mean.
    pub(crate) fn has_jitter(&self) -> bool {
        self.likely_variation() > self.smoothed / 2
    }

    /// How long to wait for a reordered message: the variation, here or as the node has seen it
    /// elsewhere, but at least 10 ms.
    pub(crate) fn reordering_window(&self) -> Duration {
        self.likely_variation().max(GRANULARITY)
    }

    /// The longest expected round trip. A message with no reply by then is presumed dropped.
    pub(crate) fn longest(&self) -> Duration {
        self.smoothed + self.reordering_window()
    }

    /// A time that few round trips stay under; zero while the first few samples dominate. A stall
    /// does not raise it, because it adds more to the variation than to the smoothed round trip.
    pub(crate) fn floor(&self) -> Duration {
        if self.samples < SMOOTHED_SAMPLES {
            return Duration::ZERO;
        }
        self.smoothed.saturating_sub(self.variation())
    }

    /// Whether a valid sample has been taken.
    pub fn is_measured(&self) -> bool {
        self.samples > 0
    }
}

/// The mean of `count` values, given the `last` one and the `mean` of the others.
fn average(mean: Duration, last: Duration, count: u32) -> Duration {
    (mean * (count - 1) + last) / count
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::time::test_units::ms;

    impl RoundTrip {
        /// The estimate of a healthy link after these samples, in milliseconds.
        pub(crate) fn of(samples: &[u64]) -> RoundTrip {
            let mut trip = RoundTrip::default();
            for &time in samples {
                trip.sample(ms(time), false);
            }
            trip
        }
    }

    /// An estimate for a constant round trip of 200 ms.
    fn constant() -> RoundTrip {
        RoundTrip::of(&[200; 50])
    }

    #[test]
    fn first_sample_replaces_the_guess_and_later_ones_are_smoothed() {
        let mut trip = RoundTrip::default();
        assert_eq!((trip.smoothed(), trip.is_measured()), (ms(1000), false));
        trip.sample(ms(200), false);
        assert_eq!((trip.smoothed(), trip.is_measured()), (ms(200), true));
        assert_eq!(trip.variation(), ms(0));

        let mut trip = constant();
        trip.sample(ms(120), false);
        assert_eq!(trip.smoothed(), ms(190));
        assert_eq!(trip.reordering_window(), ms(80));
    }

    #[test]
    fn the_first_few_samples_count_equally() {
        let mut trip = RoundTrip::of(&[400, 200]);
        assert_eq!((trip.smoothed(), trip.variation()), (ms(300), ms(4 * 200)));
        trip.sample(ms(240), false);
        assert_eq!((trip.smoothed(), trip.variation()), (ms(280), ms(4 * 130)));
    }

    #[test]
    fn jitter_that_is_seen_twice_counts_once() {
        let mut trip = constant();
        trip.sample(ms(120), false);
        trip.expect_variation(ms(150));
        assert_eq!((trip.longest(), trip.has_jitter()), (ms(190 + 150), true));
        trip.expect_variation(ms(50));
        assert_eq!((trip.longest(), trip.has_jitter()), (ms(190 + 80), false));
    }

    #[test]
    fn long_first_sample_on_a_suspect_link_does_not_count() {
        let mut trip = RoundTrip::default();
        trip.sample(ms(7000), true);
        assert_eq!((trip.smoothed(), trip.is_measured()), (ms(1125), false));
        trip.sample(ms(900), true);
        assert_eq!((trip.smoothed(), trip.is_measured()), (ms(900), true));
        assert_eq!(
            RoundTrip::of(&[7000]).smoothed(),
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
    fn only_a_plausible_and_far_shorter_sample_replaces_the_first() {
        for (samples, smoothed) in [
            (&[4400, 200][..], 200),
            (&[1000, 200], 600),
            (&[1200, 800], 1000),
            (&[4400, 1200], 2800),
            (&[4400, 4400, 200], 3000),
        ] {
            let trip = RoundTrip::of(samples);
            assert_eq!(trip.smoothed(), ms(smoothed), "after {samples:?}");
        }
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
