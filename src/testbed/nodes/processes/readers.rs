//! Samples the nodes' stdin pipes, and finds the nodes that have
//! [stopped reading](crate::nodes::intake).

use std::time::Duration;

use super::Processes;
use crate::nodes::intake::StoppedReader;
use crate::nodes::stalls::{SUSPENSION, find_unhindered};

impl Processes {
    pub(super) fn sample_input(&mut self) {
        let now = self.router.now();
        let elapsed = now - self.sampled_at;
        self.sampled_at = now;

        // While the testbed does not read a node's output, the node may be blocked in a write.
        let is_behind = elapsed >= SUSPENSION || self.router.backlogs.is_behind(now);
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
        let groups = Vec::from_iter(suspects.iter().map(|it| self.nodes[it.node].group.id()));
        let unhindered = find_unhindered(&groups);

        // A starved node may have got its turn just now.
        let mut stops = self.list_stops();
        stops.retain(|stop| unhindered.contains(&self.nodes[stop.node].group.id()));
        stops
    }

    fn list_stops(&mut self) -> Vec<StoppedReader> {
        self.sample_input();

        let nodes = self.nodes.iter().enumerate();
        nodes
            .filter_map(|(index, node)| node.intake.find_stop(index))
            .collect()
    }
}
