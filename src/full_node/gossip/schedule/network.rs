//! A summary of the round trips to all neighbours, for the schedules.

use std::time::Duration;

use crate::link::RoundTrip;

/// The variation that rounding alone can cause: four deviations of 1 ms, the resolution of a
/// segment's `held` field.
const ROUNDING: Duration = Duration::from_millis(4);

/// The round trips to a hub's neighbours.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Network {
    /// The smoothed round trip to the farthest neighbour, minus one mean deviation.
    ///
    /// With many links, one of them has always just seen a slow sample. That raises both its
    /// smoothed round trip and its deviation, so the subtraction makes up for it.
    pub(super) smoothed: Duration,
    /// The same, for the average neighbour.
    typical: Duration,
    /// The highest [floor](RoundTrip::floor) of any link.
    pub(super) floor: Duration,
    /// The round-trip variation (four mean deviations), averaged over the links that have measured
    /// it. A link with a single sample would pass for one without jitter.
    ///
    /// Using the maximum would let one link's worst sample shorten the period for everyone.
    pub(crate) variation: Duration,
}

impl Network {
    /// Summarises the links' round trips. Returns `None` if none of them is measured yet.
    pub fn of<'a>(trips: impl IntoIterator<Item = &'a RoundTrip>) -> Option<Network> {
        let mut farthest = Duration::ZERO;
        let mut floor = Duration::ZERO;
        let mut trip_sum = Duration::ZERO;
        let mut variation_sum = Duration::ZERO;
        let mut count = 0;
        let mut variation_count = 0;
        for trip in trips.into_iter().filter(|trip| trip.is_measured()) {
            let mean_deviation = trip.variation() / 4;
            let smoothed = trip.smoothed().saturating_sub(mean_deviation);
            farthest = farthest.max(smoothed);
            floor = floor.max(trip.floor());
            trip_sum += smoothed;
            count += 1;

            if trip.is_variation_measured() {
                variation_sum += trip.variation();
                variation_count += 1;
            }
        }

        if count == 0 {
            return None;
        }
        Some(Network {
            smoothed: farthest,
            typical: trip_sum / count,
            floor,
            variation: variation_sum / variation_count.max(1),
        })
    }

    /// The longest expected round trip, ignoring the tail of a jittery network: two mean deviations
    /// above the smoothed one.
    ///
    /// On machines that stall, four deviations cost 1 % more messages and save no late values.
    pub fn longest(self) -> Duration {
        self.smoothed + self.variation / 2
    }

    /// Whether the round trips are constant, as far as a node can tell.
    pub(super) fn is_steady(self) -> bool {
        self.variation < ROUNDING
    }

    /// A fast round trip: two mean deviations below that of the average neighbour.
    pub(super) fn shortest(self) -> Duration {
        self.typical.saturating_sub(self.variation / 2)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_link_with_one_sample_does_not_dilute_the_variation() {
        let (new, jittery) = (RoundTrip::of(&[200]), RoundTrip::of(&[200, 150]));
        let network = Network::of([&new, &jittery]).unwrap();
        assert_eq!(network.variation, Duration::from_millis(4 * 50));
    }
}
