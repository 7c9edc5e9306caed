//! Points in time, in microseconds since the driver started.
//!
//! The core never reads a clock. Its driver (the poll loop, the testbed or a test) passes in `now`,
//! so a test can simulate an hour almost instantly.

use std::fmt;
use std::ops::{Add, Sub};
use std::time::Duration;

/// A point in time, in whole microseconds since the driver's zero.
///
/// Instants from different drivers cannot be compared. Arithmetic saturates instead of wrapping;
/// `u64::MAX` µs is 584 000 years.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Instant(u64);

impl Instant {
    /// The driver's zero.
    pub const ZERO: Instant = Instant(0);
}

impl Add<Duration> for Instant {
    type Output = Instant;

    fn add(self, duration: Duration) -> Instant {
        let micros = u64::try_from(duration.as_micros()).unwrap_or(u64::MAX);
        Instant(self.0.saturating_add(micros))
    }
}

impl Sub<Instant> for Instant {
    type Output = Duration;

    /// The duration from `earlier` to `self`, or zero if `earlier` is in fact later.
    fn sub(self, earlier: Instant) -> Duration {
        Duration::from_micros(self.0.saturating_sub(earlier.0))
    }
}

impl Sub<Duration> for Instant {
    type Output = Instant;

    fn sub(self, duration: Duration) -> Instant {
        let micros = u64::try_from(duration.as_micros()).unwrap_or(u64::MAX);
        Instant(self.0.saturating_sub(micros))
    }
}

/// Conversions, for messages and reports.
impl Instant {
    /// The time `micros` microseconds after zero.
    pub const fn from_micros(micros: u64) -> Instant {
        Instant(micros)
    }

    /// The time `millis` milliseconds after zero.
    pub const fn from_millis(millis: u64) -> Instant {
        Instant(millis.saturating_mul(1000))
    }

    /// Microseconds since zero.
    pub const fn as_micros(self) -> u64 {
        self.0
    }

    /// Seconds since zero, for reports.
    pub fn as_secs_f64(self) -> f64 {
        self.0 as f64 / 1e6
    }
}

/// Formats as seconds, to six decimal places.
impl fmt::Display for Instant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{:06}", self.0 / 1_000_000, self.0 % 1_000_000)
    }
}

/// Short names for the times in tests.
#[cfg(test)]
pub(crate) mod test_units {
    use super::{Duration, Instant};

    pub const fn ms(millis: u64) -> Duration {
        Duration::from_millis(millis)
    }

    pub const fn secs(secs: u64) -> Duration {
        Duration::from_secs(secs)
    }

    /// The time `millis` milliseconds after zero.
    pub const fn at(millis: u64) -> Instant {
        Instant::from_millis(millis)
    }
}
