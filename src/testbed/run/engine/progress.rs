//! The progress line of a run.

use std::time::Duration;

use super::schedule::Schedule;
use super::{PROGRESS_INTERVAL, Phase};
use crate::nodes::Host;
use crate::run::result::Counts;
use crate::support::terminal;
use crate::support::words::plural;
use hubcast::time::Instant;

/// Whether a run draws a progress line on stderr.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ProgressLine {
    Shown,
    Hidden,
}

impl ProgressLine {
    pub fn shown_if(condition: bool) -> ProgressLine {
        if condition {
            ProgressLine::Shown
        } else {
            ProgressLine::Hidden
        }
    }
}

/// Whether and when the progress line is drawn.
#[derive(Debug)]
pub struct Progress {
    is_shown: bool,
    nodes: usize,
    /// The time from the start of the load to the final requests.
    planned: Duration,
    /// When it was last drawn, in real time, because a virtual clock may stand still for minutes.
    last_drawn: Option<std::time::Instant>,
}

impl Progress {
    pub fn new(line: ProgressLine, nodes: usize, planned: Duration) -> Progress {
        Progress {
            is_shown: line == ProgressLine::Shown,
            nodes,
            planned,
            last_drawn: None,
        }
    }

    pub fn is_shown(&self) -> bool {
        self.is_shown
    }

    pub fn clear(&self) {
        if self.last_drawn.is_some() {
            terminal::clear_progress();
        }
    }

    /// Redraws the progress line, if that is due.
    pub fn draw(&mut self, host: &dyn Host, schedule: &Schedule, counts: &Counts) {
        let is_recent = |at: std::time::Instant| at.elapsed() < PROGRESS_INTERVAL;
        if !self.is_shown || self.last_drawn.is_some_and(is_recent) {
            return;
        }
        self.last_drawn = Some(std::time::Instant::now());

        let label = match schedule.phase {
            Phase::Init | Phase::Topology => {
                return terminal::draw_progress("starting", 0.0, &plural(self.nodes, "node"));
            }
            Phase::Load => "running",
            Phase::Quiet => "settling",
            _ => "checking",
        };
        self.draw_load(label, host.now(), schedule, counts);
    }

    /// Draws the line once the load has begun. It ends with the figures so far and the active
    /// faults: `12/30 s  1200 ops  3.50 msgs/op  partition`.
    fn draw_load(&self, label: &str, now: Instant, schedule: &Schedule, counts: &Counts) {
        let total = self.planned.max(schedule.extended_until()).as_secs_f64();
        let elapsed = schedule.load_time(now).as_secs_f64().min(total);
        let ops = counts.ops;
        let messages_per_op = counts.server.total as f64 / ops.max(1) as f64;

        let mut details =
            format!("{elapsed:.0}/{total:.0} s  {ops} ops  {messages_per_op:.2} msgs/op");
        for fault in &counts.faults {
            if fault.end.is_none() {
                details += &format!("  {}", fault.fault_type.name());
            }
        }
        terminal::draw_progress(label, elapsed / total, &details);
    }
}
