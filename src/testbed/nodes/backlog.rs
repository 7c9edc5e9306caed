//! The periods in which the nodes wrote faster than the testbed read.

use std::ops::Range;
use std::time::Duration;

use hubcast::time::Instant;

/// If the testbed takes longer to get to the next line, the rest counts as a stall, not as work.
const MAX_WORK_PER_LINE: Duration = Duration::from_millis(2);

/// A period in which some line was always waiting to be read.
#[derive(Clone, Debug)]
pub struct Backlog {
    pub period: Range<Instant>,
    /// How much of it the testbed spent on the lines. That is little if a stall held it up.
    pub work: Duration,
    /// Whether the nodes filled the CPUs meanwhile.
    pub were_nodes_busy: bool,
}

impl Backlog {
    pub(super) fn new(period: Range<Instant>) -> Backlog {
        Backlog {
            period,
            work: Duration::ZERO,
            were_nodes_busy: false,
        }
    }

    /// Notes that yet another line was waiting `now`.
    pub(super) fn extend_to(&mut self, now: Instant) {
        self.work += (now - self.period.end).min(MAX_WORK_PER_LINE);
        self.period.end = now;
    }
}
