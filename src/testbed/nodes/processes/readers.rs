//! Samples the nodes' stdin pipes, and finds the nodes that have
//! [stopped reading](crate::nodes::intake).

use std::time::Duration;

use super::{MIN_BACKLOG, Processes};
use crate::nodes::Host;
use crate::nodes::intake::StoppedReader;
use crate::nodes::stalls::{SUSPENSION, find_unhindered};

/// The minimum time between samples.
const SAMPLE_INTERVAL: Duration = Duration::from_millis(50);

impl Processes {
    pub(super) fn sample_inputs_if_due(&mut self) {
        if self.now() - self.sampled_at >= SAMPLE_INTERVAL {
            self.sample_inputs();
        }
    }

    fn sample_inputs(&mut self) {
        let now = self.now();
        let elapsed = now - self.sampled_at;
        self.sampled_at = now;

        // While the testbed does not read a node's output, the node may be blocked in a write.
        let is_behind = elapsed >= SUSPENSION || now - self.caught_up_at >= MIN_BACKLOG;
        for node in self.nodes.iter_mut().filter(|it| it.intake.has_unread()) {
            let is_held_up = is_behind || node.is_paused;
            let free = if is_held_up { Duration::ZERO } else { elapsed };
            let position = node.input.position();
            node.intake.add_sample(now, position, free);
        }
    }

    /// The nodes that ignore their input, although the machine lets them run.
    pub(super) fn find_stopped_readers(&mut self) -> Vec<StoppedReader> {
        let suspects = self.list_stops();
        let groups: Vec<u32> = suspects.iter().map(|it| self.group_of(it)).collect();
        let unhindered = find_unhindered(&groups);

        // A starved node may have got its turn just now.
        let mut stops = self.list_stops();
        stops.retain(|stop| unhindered.contains(&self.group_of(stop)));
        stops
    }

    fn list_stops(&mut self) -> Vec<StoppedReader> {
        self.sample_inputs();

        let nodes = self.nodes.iter().enumerate();
        nodes
            .filter_map(|(index, node)| node.intake.find_stop(index))
            .collect()
    }

    fn group_of(&self, stop: &StoppedReader) -> u32 {
        self.nodes[stop.node].group.id()
    }
}
