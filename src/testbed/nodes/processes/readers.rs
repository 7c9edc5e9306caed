//! Samples the nodes' stdin pipes, and finds the nodes that have
//! [stopped reading](crate::nodes::intake).

use std::time::Duration;

use super::process::Process;
use super::router::Router;
use crate::nodes::intake::StoppedReader;
use crate::nodes::stalls::{SUSPENSION, find_unhindered};
use hubcast::time::Instant;

#[derive(Debug, Default)]
pub struct Readers {
    pub sampled_at: Instant,
}

impl Readers {
    pub fn sample(&mut self, nodes: &mut [Process], router: &Router) {
        let now = router.now();
        let elapsed = now - self.sampled_at;
        self.sampled_at = now;

        // While the testbed does not read a node's output, the node may be blocked in a write.
        let is_behind = elapsed >= SUSPENSION || router.backlogs.is_behind(now);
        for node in nodes.iter_mut().filter(|it| it.intake.has_unread()) {
            let is_held_up = is_behind || node.is_paused;
            let free = if is_held_up { Duration::ZERO } else { elapsed };
            let position = node.input.position();
            node.intake.add_sample(now, position, free);
        }
    }

    /// The nodes that ignore their input, although the machine lets them run.
    pub fn find_stopped(&mut self, nodes: &mut [Process], router: &Router) -> Vec<StoppedReader> {
        let suspects = self.list_stops(nodes, router);
        let groups = Vec::from_iter(suspects.iter().map(|it| nodes[it.node].group.id()));
        let unhindered = find_unhindered(&groups);

        // A starved node may have got its turn just now.
        let mut stops = self.list_stops(nodes, router);
        stops.retain(|stop| unhindered.contains(&nodes[stop.node].group.id()));
        stops
    }

    fn list_stops(&mut self, nodes: &mut [Process], router: &Router) -> Vec<StoppedReader> {
        self.sample(nodes, router);

        let nodes = nodes.iter().enumerate();
        nodes
            .filter_map(|(index, node)| node.intake.find_stop(index))
            .collect()
    }
}
