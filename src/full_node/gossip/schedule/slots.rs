//! Slots: regular flush times, and how they are announced to the children.

use std::time::Duration;

use crate::link::NextFlush;
use crate::time::Instant;

/// Flush times, one period apart.
#[derive(Clone, Copy, Debug)]
pub(super) struct Slots {
    pub next: Instant,
    /// Must not be zero.
    pub period: Duration,
}

impl Slots {
    /// Skips the slots before `now`, and returns the next one.
    pub fn skip_to(&mut self, now: Instant) -> Instant {
        while self.next < now {
            self.next = self.next + self.period;
        }
        self.next
    }
}

/// The announcement that a parent sends to its children with each flush.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Announcement {
    /// The time left until items must arrive for the next flush.
    pub next: Duration,
    /// The flush interval.
    pub period: Duration,
}

impl Announcement {
    /// Converts from a segment's field, in milliseconds.
    pub fn from_millis(flush: NextFlush) -> Announcement {
        Announcement {
            next: Duration::from_millis(flush.due_in_ms),
            period: Duration::from_millis(flush.period_ms),
        }
    }

    /// Converts to a segment's field, in whole milliseconds.
    pub fn as_millis(self) -> NextFlush {
        NextFlush {
            due_in_ms: self.next.as_millis() as u64,
            period_ms: self.period.as_millis() as u64,
        }
    }
}
