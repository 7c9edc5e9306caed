//! Restores journals from another cluster, and simulates the operator who steps in when no cluster
//! has a majority.

use std::collections::BTreeSet;

use hubcast::cluster::{Claim, ClusterId};
use hubcast::consensus::MAX_VOTERS;
use hubcast::time::Instant;
use hubcast::workload::Name;

use super::Run;
use crate::torture::plan::{Kill, is_majority};
use crate::torture::statistics::Counter;

impl Run<'_> {
    pub(super) fn claim(&self, node: usize) -> Option<Claim> {
        self.invariants.claim(&*self.cluster.nodes()[node])
    }

    fn cluster_of(&self, node: usize) -> Option<ClusterId> {
        self.claim(node).map(|claim| claim.id)
    }

    fn cluster_ids(&self) -> BTreeSet<ClusterId> {
        (0..self.plan.nodes)
            .filter_map(|node| self.cluster_of(node))
            .collect()
    }

    pub(super) fn has_several_clusters(&self) -> bool {
        self.plan.has_replicated_log() && self.cluster_ids().len() > 1
    }

    /// Whether a majority of voters are running, admitted and in the same cluster.
    fn has_majority(&self) -> bool {
        self.cluster_ids().into_iter().any(|id| {
            is_majority(self.plan.nodes.min(MAX_VOTERS), |&voter| {
                let claim = self.claim(voter).filter(|_| !self.cluster.is_down(voter));
                claim.is_some_and(|claim| claim.id == id && claim.has_vote)
            })
        })
    }

    /// Whether a node would serve polls from the earlier cluster's log. It has no way of knowing
    /// until it hears from the others.
    pub(super) fn serves_stale_polls(&self, node: usize) -> bool {
        self.plan.config.workload == Name::Kafka
            && self.stale_id.is_some()
            && self.cluster_of(node) == self.stale_id
    }

    /// Replaces these stopped nodes' journals with the earlier cluster's, as of `time`. Does
    /// nothing unless the other voters form a majority in the current cluster.
    pub(super) fn restore_stale_journals(
        &mut self,
        nodes: &[usize],
        time: Instant,
    ) -> Result<(), String> {
        if !self.has_majority() {
            return Ok(());
        }
        let plan = self.plan.earlier_cluster();
        let mut earlier = Run::new(&plan);
        while earlier.cluster.due().is_some_and(|due| due <= time) {
            earlier
                .take_step()
                .map_err(|reason| format!("in the earlier cluster: {reason}"))?;
        }
        for &node in nodes {
            // A node that is down may have known more than its journal records.
            let id = earlier.cluster_of(node);
            let is_other_id = id.zip(self.stale_id).is_some_and(|(id, stale)| id != stale);
            if earlier.cluster.is_down(node) || is_other_id {
                continue;
            }
            self.statistics[Counter::StaleJournals] += 1;
            self.stale_id = self.stale_id.or(id);
            let copy = earlier.cluster.copy_whole_journal(node);
            self.cluster.restore_journal(node, copy);
            self.clients.handle_kill(self.cluster.now(), node, true);
            match id {
                Some(id) => self.invariants.handle_stale_journal(node, id),
                // With no ID, this is indistinguishable from an early copy of the node's own
                // journal.
                None => self.invariants.handle_old_copy(node),
            }
        }
        Ok(())
    }

    /// If journal losses have left several clusters and none has a majority, follows the advice in
    /// the nodes' error: keeps one cluster and restarts all other nodes without their journals.
    /// Returns whether there was a conflict.
    pub(super) fn resolve_conflict(&mut self) -> Result<bool, String> {
        if !self.plan.has_journals()
            || !self.has_several_clusters()
            || self.has_majority()
            || !self.invariants.is_loss_possible()
        {
            return Ok(false);
        }
        self.statistics[Counter::ResolvedConflicts] += 1;
        let kept = (0..self.plan.nodes).find_map(|node| self.cluster_of(node));
        let is_stale = |node: &usize| self.cluster_of(*node) != kept;
        let kill = Kill {
            nodes: (0..self.plan.nodes).filter(is_stale).collect(),
            is_journal_lost: true,
            ..Kill::default()
        };
        kill.nodes.iter().for_each(|&node| self.kill(node, &kill));
        for &node in &kill.nodes {
            self.restart(node, &kill)?;
        }
        self.recovery_start = self.cluster.now();
        Ok(true)
    }
}
