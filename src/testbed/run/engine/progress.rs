//! The progress line of a run.

use super::{Engine, PROGRESS_INTERVAL, Phase};
use crate::support::terminal;
use crate::support::words::plural;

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
    pub is_shown: bool,
    /// When it was last drawn, in real time, because a virtual clock may stand still for minutes.
    last_drawn: Option<std::time::Instant>,
}

impl Progress {
    pub fn new(line: ProgressLine) -> Progress {
        Progress {
            is_shown: line == ProgressLine::Shown,
            last_drawn: None,
        }
    }

    /// Whether it is time to redraw the line.
    fn is_due(&self) -> bool {
        let is_old = |at: std::time::Instant| at.elapsed() >= PROGRESS_INTERVAL;
        self.is_shown && self.last_drawn.is_none_or(is_old)
    }

    pub fn clear(&self) {
        if self.last_drawn.is_some() {
            terminal::clear_progress();
        }
    }
}

impl Engine<'_> {
    /// Redraws the progress line, if that is due.
    pub(super) fn draw_progress(&mut self) {
        if !self.progress.is_due() {
            return;
        }
        self.progress.last_drawn = Some(std::time::Instant::now());

        match self.phase {
            Phase::Init | Phase::Topology => {
                let nodes = plural(self.node_ids.len(), "node");
                terminal::draw_progress("starting", 0.0, &nodes);
            }
            Phase::Load => self.draw_load_progress("running"),
            Phase::Quiet => self.draw_load_progress("settling"),
            _ => self.draw_load_progress("checking"),
        }
    }

    /// Draws the line once the load has begun. It ends with the figures so far and the active
    /// faults: `12/30 s  1200 ops  3.50 msgs/op  partition`.
    fn draw_load_progress(&self, label: &str) {
        let after_load = self.time_beyond_last_write() + self.quiet_time();
        let planned = self.options.load.time_limit + after_load;
        let total = planned.max(self.extended_until).as_secs_f64();
        let elapsed = self.load_time(self.host.now()).as_secs_f64().min(total);
        let ops = self.counts.ops;
        let messages_per_op = self.counts.server.total as f64 / ops.max(1) as f64;

        let mut details =
            format!("{elapsed:.0}/{total:.0} s  {ops} ops  {messages_per_op:.2} msgs/op");
        for fault in &self.counts.faults {
            if fault.end.is_none() {
                details += &format!("  {}", fault.fault_type.name());
            }
        }
        terminal::draw_progress(label, elapsed / total, &details);
    }
}
