//! Restores journals from another cluster, and simulates the operator who steps in when no cluster
//! has a majority.
//!
//! A [journal](hubcast::journal) includes the ID of its node's [cluster](hubcast::cluster). Nodes
//! that start without journals may agree on a new ID, so lost or replaced journals can leave the
//! nodes of one run in several clusters.

use std::collections::BTreeSet;

use hubcast::cluster::{Claim, ClusterId};
use hubcast::consensus::MAX_VOTERS;
use hubcast::time::Instant;

use super::Run;
use crate::full_node::torture::plan::{Kill, is_majority};
use crate::full_node::torture::statistics::Counter;
use crate::full_node::torture::violation::Violation;

impl Run<'_> {
    /// What a node says about its cluster. `None` if it knows of none.
    pub(super) fn claim(&self, node: usize) -> Option<Claim> {
        self.invariants.claim(self.cluster.nodes()[node].as_ref())
    }

    fn cluster_of(&self, node: usize) -> Option<ClusterId> {
        self.claim(node).map(|claim| claim.id)
    }

    fn cluster_ids(&self) -> BTreeSet<ClusterId> {
        (0..self.plan.nodes)
            .filter_map(|node| self.cluster_of(node))
            .collect()
    }

    /// Whether the nodes hold different cluster IDs, as they can after journals were lost or
    /// replaced.
    pub(super) fn has_several_clusters(&self) -> bool {
        self.plan.has_replicated_log() && self.cluster_ids().len() > 1
    }

    /// Whether a majority of voters are running, admitted and in the same cluster.
    fn has_majority(&self) -> bool {
        let voters = self.plan.nodes.min(MAX_VOTERS);
        self.cluster_ids()
            .into_iter()
            .any(|id| is_majority(voters, |&voter| self.has_vote_in(voter, id)))
    }

    /// Whether a voter is running, and counts towards the majority of this cluster.
    fn has_vote_in(&self, voter: usize, id: ClusterId) -> bool {
        let claim = self.claim(voter);
        !self.cluster.is_down(voter) && claim.is_some_and(|claim| claim.id == id && claim.has_vote)
    }

    /// Whether a node would serve polls from the earlier cluster's log. It has no way of knowing
    /// until it hears from the others.
    pub(super) fn serves_stale_polls(&self, node: usize) -> bool {
        self.plan.traits().has_local_messages
            && self.stale_id.is_some()
            && self.cluster_of(node) == self.stale_id
    }

    /// Keeps a copy of a node's journal as it is at `time`, which is now, for a later fault.
    pub(super) fn copy_journal(&mut self, node: usize, time: Instant) {
        let seed = self.plan.seed ^ node as u64;
        let copy = self.cluster.copy_journal(node, seed);
        self.copies.insert((node, time), copy);
    }

    /// Gives these stopped nodes the journals of an
    /// [earlier cluster](crate::full_node::torture::plan::Plan::earlier_cluster), as of `time`.
    /// Does nothing unless the other voters form a majority in the current cluster.
    pub(super) fn restore_stale_journals(
        &mut self,
        nodes: &[usize],
        time: Instant,
    ) -> Result<(), Violation> {
        if !self.has_majority() {
            return Ok(());
        }

        // The journals come from a second simulation.
        let plan = self.plan.earlier_cluster();
        let mut earlier = Run::new(&plan);
        while earlier.cluster.due().is_some_and(|due| due <= time) {
            earlier
                .take_step()
                .map_err(|violation| Violation::InEarlierCluster(Box::new(violation)))?;
        }

        for &node in nodes {
            self.restore_stale_journal(node, &mut earlier);
        }
        Ok(())
    }

    /// Replaces a node's journal with the one that it has in the `earlier` cluster. Tells the
    /// clients and the invariant checker that the node has forgotten its state. Does nothing in the
    /// two cases below.
    fn restore_stale_journal(&mut self, node: usize, earlier: &mut Run<'_>) {
        // The journal's cluster ID is read from the node's memory in `earlier`. If the node is down
        // there, it may have crashed before it saved that ID.
        if earlier.cluster.is_down(node) {
            return;
        }
        // The checks can track only one earlier cluster, `stale_id`, so skip a journal of another.
        let id = earlier.cluster_of(node);
        if let (Some(id), Some(stale_id)) = (id, self.stale_id)
            && id != stale_id
        {
            return;
        }

        self.statistics[Counter::StaleJournals] += 1;
        self.stale_id = self.stale_id.or(id);
        let copy = earlier.cluster.copy_whole_journal(node);
        self.cluster.restore_journal(node, copy);

        self.clients.handle_kill(node);
        self.clients.handle_memory_loss(self.cluster.now(), node);
        match id {
            Some(id) => self.invariants.handle_stale_journal(node, id),
            // A journal without an ID looks like an early copy of the node's current journal.
            None => self.invariants.handle_old_copy(node),
        }
    }

    /// Acts as the operator if there are several clusters and none has a majority, a conflict that
    /// the nodes cannot resolve. Keeps the first node's cluster (skipping nodes that have none),
    /// restarts all nodes outside it without their journals, and times the recovery from now on.
    /// Returns whether it did so.
    pub(super) fn resolve_conflict(&mut self) -> Result<bool, Violation> {
        // Step in only if the faults were severe enough to lose data. After milder faults, a
        // conflict is a bug, and must fail the run.
        let needs_operator = self.plan.has_journals()
            && self.has_several_clusters()
            && !self.has_majority()
            && self.invariants.is_loss_possible();
        if !needs_operator {
            return Ok(false);
        }
        self.statistics[Counter::ResolvedConflicts] += 1;

        let kept = (0..self.plan.nodes).find_map(|node| self.cluster_of(node));
        let is_outside = |node: &usize| self.cluster_of(*node) != kept;
        let kill = Kill {
            nodes: (0..self.plan.nodes).filter(is_outside).collect(),
            is_journal_lost: true,
            ..Kill::default()
        };

        for &node in &kill.nodes {
            self.kill(node, &kill);
        }
        for &node in &kill.nodes {
            self.restart(node, &kill)?;
        }
        self.recovery_start = self.cluster.now();
        Ok(true)
    }
}
