//! The periods in which the nodes wrote faster than the testbed read.

use std::ops::Range;
use std::time::Duration;

use hubcast::time::Instant;

/// If the testbed takes longer to get to the next line, the rest counts as a stall, not as work.
const MAX_WORK_PER_LINE: Duration = Duration::from_millis(2);

/// The shortest backlog that is recorded.
const MIN_BACKLOG: Duration = Duration::from_millis(100);

/// How often to check for a backlog, which takes a poll that does not wait.
const CHECK_INTERVAL: Duration = Duration::from_millis(20);

/// A period in which some line was always waiting to be read.
#[derive(Clone, Debug)]
pub struct Backlog {
    pub period: Range<Instant>,
    /// How much of it the testbed spent on the lines. That is little if a stall held it up.
    pub work: Duration,
    /// Whether the nodes filled the CPUs meanwhile.
    pub were_nodes_busy: bool,
}

/// Finds the backlogs of a poll loop.
#[derive(Debug, Default)]
pub struct BacklogMeter {
    pub found: Vec<Backlog>,
    /// When the loop last had to wait for a line.
    caught_up_at: Instant,
    /// When to check again that it really has to.
    pub check_at: Instant,
}

impl BacklogMeter {
    /// Notes that a check found no line `now`.
    pub fn note_idle(&mut self, now: Instant) {
        self.check_at = now + CHECK_INTERVAL;
    }

    /// Notes that the loop has waited until `now`.
    pub fn note_caught_up(&mut self, now: Instant) {
        self.caught_up_at = now;
    }

    /// Notes that a line was already waiting `now`.
    pub fn note_waiting_line(&mut self, now: Instant) {
        if !self.is_behind(now) {
            return;
        }

        match self.found.last_mut() {
            Some(ongoing) if ongoing.period.start == self.caught_up_at => {
                ongoing.work += (now - ongoing.period.end).min(MAX_WORK_PER_LINE);
                ongoing.period.end = now;
            }
            _ => self.found.push(Backlog {
                period: self.caught_up_at..now,
                work: Duration::ZERO,
                were_nodes_busy: false,
            }),
        }
    }

    /// Whether the loop has gone without waiting for long enough to call it a backlog.
    pub fn is_behind(&self, now: Instant) -> bool {
        now - self.caught_up_at >= MIN_BACKLOG
    }
}
