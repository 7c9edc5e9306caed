//! The progress line of a run.

use super::{Engine, PROGRESS_INTERVAL, Phase};
use crate::terminal;
use crate::workloads::plural;

impl Engine<'_> {
    /// Redraws the progress line if it is due. The machine's clock decides, because a virtual
    /// clock may stand still for minutes.
    pub(super) fn draw_progress(&mut self) {
        let is_old = |drawn: std::time::Instant| drawn.elapsed() >= PROGRESS_INTERVAL;
        if !self.show_progress || !self.progress_drawn.is_none_or(is_old) {
            return;
        }
        self.progress_drawn = Some(std::time::Instant::now());
        let label = match self.phase {
            Phase::Init | Phase::Topology => {
                let nodes = plural(self.node_ids.len(), "node");
                return terminal::draw_progress("starting", 0.0, &nodes);
            }
            Phase::Load => "running",
            Phase::Quiet => "settling",
            _ => "checking",
        };
        let total = (self.options.time_limit + self.quiet_time()).as_secs_f64();
        let elapsed = (self.host.now() - self.load_start).as_secs_f64().min(total);
        let ops = self.counts.ops;
        let messages_per_op = self.counts.server.total as f64 / ops.max(1) as f64;
        let mut details =
            format!("{elapsed:.0}/{total:.0} s  {ops} ops  {messages_per_op:.2} msgs/op");
        for fault in self
            .counts
            .faults
            .iter()
            .filter(|fault| fault.end.is_none())
        {
            details += &format!("  {}", fault.tool.name());
        }
        terminal::draw_progress(label, elapsed / total, &details);
    }
}
