//! The congestion window: how many bytes may be in flight (RFC 9002, 7).
//!
//! Anything sent beyond the network's bandwidth sits in a queue and delays every ack, probe and new
//! item behind it. Maelstrom's queues never overflow, so loss is not a useful signal. Instead the
//! window is delay-based, as in TCP Vegas: it is the amount that the network can deliver within the
//! *target delay*.

use std::time::Duration;

use crate::limits::{Limit, Limits};

/// The initial and smallest window, in bytes.
const MIN_BYTES: usize = 64 << 10;

/// The minimum window while flights are being reordered, in bytes. It has room for
/// [`Limit::WindowItems`] integers.
const REORDERING_BYTES: usize = 3 * MIN_BYTES;

/// The target delay is twice the shortest round trip plus this. It is well below the ack delay, so
/// a full window causes no timeouts in the other direction.
const QUEUE_DELAY: Duration = Duration::from_millis(500);

/// The window grows to at most this multiple of the bytes that were actually in flight.
const MAX_GROWTH: usize = 4;

/// A link's bandwidth estimate.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Window {
    /// How many bytes the network can deliver within the target delay.
    bytes: usize,
    /// How far the window may shrink.
    min_bytes: usize,
    /// The shortest round trip under light load, assumed to be free of queueing.
    min_round_trip: Option<Duration>,
}

impl Default for Window {
    fn default() -> Window {
        Window {
            bytes: MIN_BYTES,
            min_bytes: MIN_BYTES,
            min_round_trip: None,
        }
    }
}

impl Window {
    /// The limit on bytes in flight.
    pub fn bytes(&self, limits: &Limits) -> usize {
        self.bytes.min(limits.get(Limit::WindowBytes))
    }

    /// Adapts the window to a round-trip sample. `load` is the number of bytes in flight when the
    /// trip began, or 0 if unknown.
    pub fn sample(&mut self, trip: Duration, load: usize) {
        if load < MIN_BYTES {
            self.min_round_trip = Some(self.min_round_trip.unwrap_or(trip).min(trip));
        }

        // The network delivered `load` bytes in `trip`. At that rate, `fitting` bytes would take
        // the target delay.
        let target = 2 * self.min_round_trip.unwrap_or_default() + QUEUE_DELAY;
        let fitting = load as u128 * target.as_micros() / trip.as_micros().max(1);
        let fitting = fitting.min((MAX_GROWTH * load) as u128) as usize;

        if trip <= target {
            self.bytes = self.bytes.max(fitting);
        } else if load >= MIN_BYTES {
            // The trip was slow, and the load was large enough to be the cause, so shrink.
            self.bytes = self.bytes.min(fitting).max(self.min_bytes);
        }
    }

    /// Widens the window after one flight overtakes another. Queues do not reorder, so the delays
    /// say little about bandwidth.
    pub fn handle_reordering(&mut self) {
        self.bytes = self.bytes.max(REORDERING_BYTES);
        self.min_bytes = REORDERING_BYTES;
    }

    /// Returns to the initial size.
    pub fn restart(&mut self) {
        self.bytes = MIN_BYTES;
        self.min_bytes = MIN_BYTES;
    }

    /// A generous estimate of how long `bytes` take to arrive: one second per window.
    pub fn transfer_time(&self, bytes: usize) -> Duration {
        Duration::from_millis(bytes as u64 * 1000 / self.bytes as u64)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn jitter_does_not_shrink_the_window_of_a_link_that_reorders() {
        let mut window = Window::default();
        window.handle_reordering();
        window.sample(Duration::from_secs(4), REORDERING_BYTES);
        assert_eq!(window.bytes(&Limits::default()), REORDERING_BYTES);
    }

    #[test]
    fn window_grows_on_fast_acks_and_shrinks_on_slow_ones() {
        let mut window = Window::default();
        let mut sample = |millis, load| {
            window.sample(Duration::from_millis(millis), load);
            window.bytes(&Limits::default())
        };
        assert_eq!(sample(9000, 900_000), MIN_BYTES);
        assert_eq!(sample(50, 100), MIN_BYTES, "the window should stay minimal");
        assert_eq!(sample(60, 100_000), 400_000);
        assert_eq!(sample(400, 400_000), 600_000);
        assert_eq!(sample(9000, 100), 600_000);
        assert_eq!(sample(1200, 600_000), 300_000);
        assert_eq!(sample(9000, 300_000), MIN_BYTES);
        assert_eq!(sample(60, 1 << 28), Limit::WindowBytes.default_value());
    }
}
