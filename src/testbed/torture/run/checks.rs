//! Checks that run after each turn, when connectivity changes, and at the end of a run.

use std::collections::BTreeMap;

use hubcast::cluster::ClusterError;
use hubcast::event::Event;
use hubcast::limits::Limit;
use hubcast::link::LinkState;
use hubcast::time::Instant;

use super::Run;
use crate::run::spread;
use crate::sim::nodes::cluster;
use crate::sim::world::network::Distribution;
use crate::torture::statistics::Counter;

impl Run<'_> {
    /// Checks a node after its turn, which completes a step.
    pub(super) fn check_turn(&mut self, index: usize) -> Result<(), String> {
        if self.cluster.is_held(index) {
            // The node has had no turn yet.
            return Ok(());
        }
        self.statistics[Counter::Steps] += 1;
        if self.compaction_rng.chance(self.plan.compaction_chance) {
            let is_compacted = self.cluster.compact_journal(index);
            self.statistics[Counter::ForcedCompactions] += u64::from(is_compacted);
        }
        if self.cluster.is_down(index) {
            if self.kills[index] == 0 && index < self.lists[index] {
                return Err(format!("n{index} exited although no fault was injected"));
            }
            self.last_change = self.cluster.now();
            return Ok(());
        }
        self.check_events(index)?;
        let node = &self.cluster.nodes()[index];
        if !self.plan.is_steady() {
            self.invariants.check_turn(index, &**node)?;
        }
        let now = self.cluster.now();
        if let Some(timer) = node.poll_timeout().filter(|&timer| timer <= now) {
            return Err(format!(
                "n{index} has set a timer to {timer} s, which is not in the future"
            ));
        }
        self.check_links(index)
    }

    /// Checks invariants and sizes on every running node. Steady runs use this because their states
    /// are too large to check after every turn.
    pub(super) fn audit(&mut self) -> Result<(), String> {
        for index in 0..self.plan.nodes {
            if self.plan.is_steady() && !self.cluster.is_down(index) {
                let node = &*self.cluster.nodes()[index];
                self.invariants.check_turn(index, node)?;
                self.check_sizes(index)?;
            }
        }
        Ok(())
    }

    /// Checks a node's new events. It must not reject any message from another node.
    fn check_events(&mut self, index: usize) -> Result<(), String> {
        while let Some(event) = self.cluster.poll_event(index) {
            let may_reject = || !self.plan.has_large_state || self.has_several_clusters();
            match event {
                Event::Torn(..) => self.statistics[Counter::DamagedJournals] += 1,
                Event::Raised(..) => self.statistics[Counter::RaisedEpochs] += 1,
                // The client gets an error and decides whether it was justified.
                Event::Ignored(_, from, _) if cluster::index(&from).is_none() && may_reject() => {}
                Event::Ignored(_, from, _) if self.may_have_other_list(index, &from) => {}
                Event::Ignored(..) | Event::Refused(..) => {
                    return Err(format!("n{index} rejects a message: {event}"));
                }
                _ => {}
            }
        }
        match self.cluster.poll_cluster_error(index) {
            Some(ClusterError::SetAside { .. }) => {
                self.statistics[Counter::JournalsSetAside] += 1;
                self.last_change = self.cluster.now();
            }
            Some(ClusterError::Discarded { .. }) => self.statistics[Counter::DiscardedLogs] += 1,
            Some(_) => self.statistics[Counter::Conflicts] += 1,
            None => {}
        }
        Ok(())
    }

    /// Records the state of a node's links, and checks those that have changed.
    fn check_links(&mut self, index: usize) -> Result<(), String> {
        let mut links = BTreeMap::new();
        for (peer, link) in self.cluster.nodes()[index].links() {
            let peer = cluster::index(peer).ok_or("a neighbour is not a node")?;
            links.insert(peer, link);
        }

        let before = std::mem::replace(&mut self.links[index], links);
        for &peer in before
            .keys()
            .filter(|peer| !self.links[index].contains_key(peer))
        {
            // The node has forgotten an unused link, and with it the neighbour's epoch.
            if before[&peer].epochs.0 == self.epochs[index] {
                self.seen_epochs.remove(&(index, peer));
            }
        }

        self.check_received_counts(index, &before)
    }

    /// Checks that none of a node's links has received more items than were sent.
    /// `before` holds the links as they were after its previous turn.
    fn check_received_counts(
        &self,
        index: usize,
        before: &BTreeMap<usize, LinkState>,
    ) -> Result<(), String> {
        let own_name = cluster::name(index);
        for (&peer, link) in &self.links[index] {
            let is_unchanged = before
                .get(&peer)
                .is_some_and(|old| (old.epochs, old.received) == (link.epochs, link.received));
            if link.received == 0 || is_unchanged {
                continue;
            }

            // A node that is looking for a backup hub has links that the peer does not know about
            // yet.
            let peer_links = self.cluster.nodes()[peer].links();
            let Some((_, peer_link)) = peer_links.iter().find(|(name, _)| *name == own_name) else {
                continue;
            };

            // The counts are only comparable if both ends agree on both epochs.
            let is_same_connection = link.epochs == (peer_link.epochs.1, peer_link.epochs.0);
            if is_same_connection && link.received > peer_link.nxt {
                return Err(format!(
                    "between n{index} and n{peer}, more items were received than sent"
                ));
            }
        }
        Ok(())
    }

    /// Checks the connected components just before connectivity changes.
    pub(super) fn check_components(&mut self) -> Result<(), String> {
        let since = std::mem::replace(&mut self.last_change, self.cluster.now());
        self.check_split_cost(since)?;
        self.check_convergence(since)
    }

    /// Checks that the components, unchanged `since` that time, have converged if they had to.
    ///
    /// A component is the nodes that two-way links connect, directly or through each other.
    /// They must converge once `Plan::component_sync_limit` has passed without a
    /// connectivity change or a request to any of them.
    ///
    /// This holds only if one of them has received a new item since the last change. Otherwise no
    /// node has anything to send, so none notices that its hub is silent.
    ///
    /// Once the network has healed, it always holds: only dead nodes are missing, and a dead hub's
    /// guards notice its silence.
    pub(super) fn check_convergence(&mut self, since: Instant) -> Result<(), String> {
        let now = self.cluster.now();
        let (limit, counter) = if self.is_healed {
            (Some(self.plan.survivors_limit()), Counter::Survivors)
        } else {
            (self.plan.component_sync_limit(since), Counter::Components)
        };
        let Some(limit) = limit.filter(|&limit| now >= since + limit) else {
            return Ok(());
        };
        if self.has_several_clusters() {
            // Some nodes are waiting to hear from a majority.
            return Ok(());
        }
        for component in self.components() {
            let is_idle = component
                .iter()
                .all(|&node| self.last_request[node] + limit <= now);
            let has_new_item = component
                .iter()
                .any(|&node| self.last_new_item[node] > since);
            if !(self.is_healed || is_idle && has_new_item) {
                continue;
            }
            self.statistics[counter] += 1;
            if !self.invariants.is_synced(self.cluster.nodes(), &component) {
                return Err(format!(
                    "the nodes {component:?} have been connected since {since} s, but their \
                     states differ; item counts: {:?}",
                    self.count_items(&component)
                ));
            }
        }
        Ok(())
    }

    /// The connected components with at least two nodes.
    fn components(&self) -> Vec<Vec<usize>> {
        let is_running = |node: &usize| self.pauses[*node] + self.kills[*node] == 0;
        let running = (0..self.plan.nodes).filter(is_running).collect();
        spread::components(running, |src, dest| !self.network.is_cut(src, dest))
            .into_iter()
            .map(Vec::from_iter)
            .collect()
    }

    fn count_items(&self, nodes: &[usize]) -> Vec<u64> {
        nodes
            .iter()
            .map(|&node| &self.cluster.nodes()[node])
            .map(|node| node.items())
            .collect()
    }

    /// Checks the cluster once it is idle. `complete` is when the nodes converged.
    pub(super) fn check_quiet(&mut self, complete: Option<Instant>) -> Result<(), String> {
        for (index, node) in self.cluster.nodes()[..self.size].iter().enumerate() {
            if let Some((peer, _)) = node.links().into_iter().find(|(_, link)| !link.is_quiet) {
                return Err(format!(
                    "n{index} has items that {peer} has not acknowledged, but no timer"
                ));
            }
        }
        let Some(complete) = complete else {
            let reason = self.describe_incomplete();
            return Err(format!("the cluster is quiet, but {reason}"));
        };
        if self.plan.is_steady() {
            // Audits are too rare to time a recovery.
            return Ok(());
        }
        let recovery =
            (complete - self.recovery_start).div_duration_f64(self.plan.recovery_limit());
        self.statistics.recovery = self.statistics.recovery.max(recovery);
        Ok(())
    }

    /// Checks all replies at the end of the run, and records the final statistics.
    pub(super) fn check_end(&mut self) -> Result<(), String> {
        // Streams increment the counter behind the checker's back.
        let has_unknown_sum = self.plan.is_steady() && self.plan.is_counter();
        if !self.invariants.is_loss_possible() && !has_unknown_sum {
            self.clients.check()?;
        }
        let is_jvm = self.plan.network.latency_dist == Distribution::Jvm;
        let links = self.cluster.nodes().iter().flat_map(|node| node.links());
        let statistics = &mut self.statistics;
        statistics[Counter::RunsWithComponents] = statistics[Counter::Components].min(1);
        statistics[Counter::GossipRuns] = u64::from(!self.plan.has_replicated_log());
        statistics[Counter::LostValues] = self.invariants.lost_values();
        statistics[Counter::DiskErrors] = self.cluster.disk_errors();
        statistics[Counter::SkippedCompactions] = self.cluster.skipped_compactions();
        statistics[Counter::RunsWithStalls] = u64::from(!self.plan.max_stall.is_zero());
        statistics[Counter::RunsWithJvmDelays] = u64::from(is_jvm);
        statistics[Counter::RunsWithBandwidth] = u64::from(self.plan.bandwidth.is_some());
        statistics[Counter::RunsWithSmallLimits] = u64::from(!self.plan.small_limits.is_empty());
        statistics[Counter::RunsWithChangingLinks] = u64::from(self.plan.has_changing_links);
        statistics[Counter::SteadyRuns] = u64::from(self.plan.is_steady());
        let count = |&limit: &Limit| (limit, self.limits.times_reached(limit));
        statistics.limits = Limit::ALL.iter().map(count).collect();
        statistics[Counter::Retransmissions] =
            links.map(|(_, link)| link.stats.retransmitted).sum();
        Ok(())
    }

    /// Lists the links that still have a timer set for `next` after the nodes converged.
    pub(super) fn describe_activity(&self, next: Instant) -> String {
        let mut timers = Vec::new();
        for (index, node) in self.cluster.nodes()[..self.size].iter().enumerate() {
            if node.poll_timeout() != Some(next) {
                continue;
            }
            let due = node
                .links()
                .into_iter()
                .filter(|(_, link)| link.due == Some(next));
            let count = timers.len();
            timers.extend(due.map(|(peer, link)| format!("n{index} to {peer}: {link:?}")));
            if timers.len() == count {
                timers.push(format!("n{index}, for no link"));
            }
        }
        format!(
            "all nodes have everything, but the cluster is not quiet: at {next} s there are timers for {timers:?}"
        )
    }

    /// Explains what is still missing: some of a node's state, or a reply to a client.
    pub(super) fn describe_incomplete(&self) -> String {
        if self.has_several_clusters() {
            return "the nodes still belong to several clusters".into();
        }
        let missing = self.invariants.find_missing(self.cluster.nodes());
        let Some((index, missing)) = missing else {
            return self.clients.describe_waiting();
        };
        let nodes: Vec<usize> = (0..self.size).collect();
        let items = self.count_items(&nodes);
        format!("n{index} does not have {missing}; item counts: {items:?}")
    }
}
