//! An operator who replaces disks and changes the node list, and follows the manual in doing so.
//!
//! The manual's conditions depend on which voters
//! [count](crate::full_node::torture::invariants::Invariants::is_counting) towards a majority.

use hubcast::consensus::MAX_VOTERS;

use super::{Planned, Run};
use crate::full_node::torture::plan::{Kill, is_majority};
use crate::full_node::torture::statistics::Counter;
use crate::full_node::torture::violation::Violation;

impl Run<'_> {
    /// Whether a node's disk may be replaced: the other voters that count are a majority. During a
    /// resize, that must hold for every list that a node has or that its log depends on.
    pub(super) fn may_replace_disk(&self, node: usize) -> bool {
        let claims = (0..self.size).filter_map(|voter| self.claim(voter));
        let mut lists = claims
            .flat_map(|claim| claim.lists)
            .chain(self.lists.iter().copied())
            .chain([self.size]);

        let counts = |&voter: &usize| voter != node && self.invariants.is_counting(voter);
        node < self.size && lists.all(|list| is_majority(list.min(MAX_VOTERS), counts))
    }

    /// Whether a node is on the node list that it was last given. If not, it stays down.
    pub(super) fn is_on_own_list(&self, node: usize) -> bool {
        node < self.lists[node]
    }

    /// Whether a message to `node` may have been sent with a node list other than the receiver's.
    pub(super) fn may_have_other_list(&self, node: usize, sender: usize) -> bool {
        let differs = |list: usize| list != self.lists[node];
        differs(self.lists[sender]) || self.former_lists[sender].is_some_and(differs)
    }

    /// Schedules a resize's restarts, unless a voter does not count yet.
    pub(super) fn begin_resize(&mut self, index: usize) {
        let resize = &self.plan.resizes[index];
        let counts = |voter| self.invariants.is_counting(voter);
        if resize.nodes == self.size || !(0..self.size.min(MAX_VOTERS)).all(counts) {
            return;
        }

        self.statistics[Counter::Resizes] += 1;
        self.size = resize.nodes;
        self.invariants.handle_resize(self.size);
        for (node, outage) in resize.outages.iter().enumerate() {
            self.cluster.schedule(outage.stop, Planned::Stop(node));
            self.cluster.schedule(outage.restart, Planned::Relist(node));
        }
    }

    /// Restarts all nodes with the old list if one has reported that the cluster cannot shrink, and
    /// times the recovery from then on. Returns whether it did so.
    ///
    /// A report without cause is ignored, so that the run fails for lack of progress.
    pub(super) fn undo_blocked_shrink(&mut self) -> Result<bool, Violation> {
        let Some(voters) = self.needed_voters.take() else {
            return Ok(false);
        };
        let counts = |&voter: &usize| voter < self.size && self.invariants.is_counting(voter);
        if voters <= self.size || is_majority(voters, counts) {
            return Ok(false);
        }

        self.statistics[Counter::BlockedShrinks] += 1;
        self.size = voters;
        self.invariants.handle_resize(self.size);
        (0..self.plan.nodes).for_each(|node| self.stop(node));
        (0..self.plan.nodes).try_for_each(|node| self.relist(node))?;

        self.recovery_start = self.recovery_start.max(self.cluster.now());
        Ok(true)
    }

    pub(super) fn stop(&mut self, node: usize) {
        self.kills[node] += 1;
        self.kill(node, &Kill::default());
    }

    /// Gives a stopped node the current list, and restarts it unless a fault keeps it down.
    pub(super) fn relist(&mut self, node: usize) -> Result<(), Violation> {
        self.former_lists[node] = Some(self.lists[node]);
        self.lists[node] = self.size;
        if node >= self.size {
            self.invariants.handle_removal(node);
        }

        self.kills[node] -= 1;
        if self.kills[node] > 0 {
            return Ok(());
        }
        // This disarms any disk fault that was meant for the node while it was down.
        self.kill(node, &Kill::default());
        self.restart(node, &Kill::default())
    }
}
