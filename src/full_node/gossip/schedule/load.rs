//! The arrival rate of items, as a moving average.

use crate::time::Instant;

/// The decay applied to past load at each flush. The last four flushes dominate the average, so it
/// tracks a changing load.
const DECAY: f64 = 0.75;

/// Counts items and time. Both fade at the same pace, so their ratio is the recent rate.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Load {
    /// The item count, decayed at each update.
    items: f64,
    /// The elapsed time, decayed likewise.
    seconds: f64,
    updated_at: Instant,
    rate: f64,
}

impl Load {
    pub(crate) fn add(&mut self, items: usize) {
        self.items += items as f64;
    }

    /// Starts a new period at `now`.
    pub(crate) fn update(&mut self, now: Instant) {
        self.seconds = self.seconds * DECAY + (now - self.updated_at).as_secs_f64();
        self.updated_at = now;
        self.rate = self.items / self.seconds;
        self.items *= DECAY;
    }

    /// Items per second at the last update.
    pub(crate) fn rate(&self) -> f64 {
        self.rate
    }
}
