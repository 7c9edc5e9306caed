//! Checks that run after each [turn](hubcast::node), when connectivity changes, and at the end of a
//! run.

use std::collections::BTreeMap;
use std::time::Duration;

use hubcast::event::Event;
use hubcast::limits::Limit;
use hubcast::link::LinkState;
use hubcast::time::Instant;

use super::Run;
use crate::full_node::torture::statistics::Counter;
use crate::full_node::torture::violation::{Shortfall, Timer, Violation};
use crate::nodes::wire;
use crate::run::spread;
use crate::world::network::Distribution;

impl Run<'_> {
    /// Checks a node after its turn: it has neither exited nor rejected a message without reason,
    /// and its state, its timer and its links are consistent.
    ///
    /// Also updates the statistics, and now and then makes the node compact its journal.
    pub(super) fn check_turn(&mut self, index: usize) -> Result<(), Violation> {
        if self.cluster.is_held(index) {
            // A fault has frozen the node, so its turn has been postponed.
            return Ok(());
        }
        self.statistics[Counter::Steps] += 1;

        // The turn's replies have left, so its state counts even if the compaction crashes the node.
        if !self.cluster.is_down(index) {
            self.check_running_node(index)?;
        }

        if self.compaction_rng.chance(self.plan.compaction_chance) {
            let is_compacted = self.cluster.compact_journal(index);
            self.statistics[Counter::ForcedCompactions] += u64::from(is_compacted);
        }

        // The node may be down only if a fault has crashed it, for example during a write, or if
        // the operator has removed it from the node list. Either changes which nodes are connected.
        if self.cluster.is_down(index) {
            let should_be_running = self.kills[index] == 0 && self.is_on_own_list(index);
            if should_be_running {
                return Err(Violation::UnexpectedExit { node: index });
            }
            self.last_change = self.cluster.now();
        }
        Ok(())
    }

    fn check_running_node(&mut self, index: usize) -> Result<(), Violation> {
        self.check_events(index)?;

        // In a steady run, `audit` checks the invariants instead.
        let node = self.cluster.nodes()[index].as_ref();
        if !self.plan.is_steady() {
            self.invariants.check_turn(index, node)?;
        }

        // A timer that is still due after a turn would wake the node again and again.
        if let Some(timer) = node.poll_timeout()
            && timer <= self.cluster.now()
        {
            return Err(Violation::TimerNotInFuture { node: index, timer });
        }

        self.check_links(index)
    }

    /// Checks invariants and sizes on every running node. Steady runs use this because their states
    /// are too large to check after every turn.
    pub(super) fn audit(&mut self) -> Result<(), Violation> {
        for index in 0..self.plan.nodes {
            if self.plan.is_steady() && !self.cluster.is_down(index) {
                let node = self.cluster.nodes()[index].as_ref();
                self.invariants.check_turn(index, node)?;
                self.check_sizes(index)?;
            }
        }
        Ok(())
    }

    /// Counts a node's new events, and checks that it has not rejected a valid message.
    fn check_events(&mut self, index: usize) -> Result<(), Violation> {
        while let Some(event) = self.cluster.poll_event(index) {
            match &event {
                Event::TornWrite { .. } => self.statistics[Counter::DamagedJournals] += 1,
                Event::EpochRaised { .. } => self.statistics[Counter::RaisedEpochs] += 1,
                Event::ClusterConflict { .. } => self.statistics[Counter::Conflicts] += 1,
                Event::ClusterChanged { .. } => {
                    self.statistics[Counter::JournalsSetAside] += 1;
                    self.last_change = self.cluster.now();
                }
                Event::LogDiscarded { .. } => self.statistics[Counter::DiscardedLogs] += 1,
                Event::ShrinkBlocked { voters } => self.needed_voters = Some(*voters),
                Event::Ignored { from, .. } if self.may_ignore(index, from) => {}
                Event::Ignored { .. } | Event::Rejected { .. } => {
                    return Err(Violation::MessageRejected { node: index, event });
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// Whether a node may have a good reason to ignore a message from `sender`.
    fn may_ignore(&self, index: usize, sender: &str) -> bool {
        if let Some(sender) = wire::index(sender) {
            return self.may_have_other_list(index, sender);
        }

        // A client gets an error, and decides whether it was justified. But nobody waits for the
        // replies to the requests that build a large state, so their rejection has to show here.
        let awaits_roll_call = self.plan.has_replicated_log() && self.claim(index).is_none();
        !self.plan.has_large_state || self.has_several_clusters() || awaits_roll_call
    }

    /// Records the state of a node's links, and checks those that have changed.
    fn check_links(&mut self, index: usize) -> Result<(), Violation> {
        let mut links = BTreeMap::new();
        for (peer, link) in self.cluster.nodes()[index].links() {
            let peer = wire::index(peer).ok_or(Violation::UnknownNeighbour)?;
            links.insert(peer, link);
        }
        let before = std::mem::replace(&mut self.links[index], links);

        // A node that forgets an unused link forgets the neighbour's epoch with it.
        for (&peer, old_link) in &before {
            let (own_epoch, _) = old_link.epochs;
            let is_gone = !self.links[index].contains_key(&peer);
            if is_gone && own_epoch == self.epochs[index] {
                self.seen_epochs.remove(&(index, peer));
            }
        }

        self.check_received_counts(index, &before)
    }

    /// Checks that none of a node's links has received more [items](hubcast::workload) than its
    /// peer has sent. Such a link would acknowledge items that it does not have.
    ///
    /// `before` holds the links as they were after the node's previous turn. A link that has
    /// received nothing since then is skipped.
    fn check_received_counts(
        &self,
        index: usize,
        before: &BTreeMap<usize, LinkState>,
    ) -> Result<(), Violation> {
        let own_name = wire::name(index);
        for (&peer, link) in &self.links[index] {
            let is_unchanged = before
                .get(&peer)
                .is_some_and(|old| old.epochs == link.epochs && old.received == link.received);
            if link.received == 0 || is_unchanged {
                continue;
            }

            // Find the peer's end of the link. It may be missing, because nodes open and drop links
            // on their own while they look for a route around a fault.
            let peer_links = self.cluster.nodes()[peer].links();
            let Some((_, peer_link)) = peer_links.iter().find(|(name, _)| *name == own_name) else {
                continue;
            };

            // The counts are comparable only if both ends agree on both epochs, of which each end
            // lists its own first.
            let (own_epoch, peer_epoch) = link.epochs;
            let is_same_connection = peer_link.epochs == (peer_epoch, own_epoch);
            let sent = peer_link.nxt;
            if is_same_connection && link.received > sent {
                return Err(Violation::ReceivedMoreThanSent { node: index, peer });
            }
        }
        Ok(())
    }

    /// Checks the connected components just before connectivity changes.
    pub(super) fn check_components(&mut self) -> Result<(), Violation> {
        let since = std::mem::replace(&mut self.last_change, self.cluster.now());
        self.check_split_cost(since)?;
        self.check_convergence(since)
    }

    /// Checks that the nodes of each [component](crate::full_node::torture) have the same state,
    /// if they have had enough time. `since` is when connectivity last changed. The statistics
    /// count the checks.
    ///
    /// During the faults, a component must converge once none of its nodes has had a request for
    /// the length of the time limit. If none has got new data after `since`, it gets more time:
    /// only those who watch a hub can then notice that it is gone.
    ///
    /// After the network has healed, only dead nodes are missing, and the survivors must converge
    /// regardless of requests.
    pub(super) fn check_convergence(&mut self, since: Instant) -> Result<(), Violation> {
        let now = self.cluster.now();
        let (limit, counter) = if self.is_healed {
            (Some(self.plan.survivors_limit()), Counter::Survivors)
        } else {
            (self.plan.component_sync_limit(since), Counter::Components)
        };

        let Some(limit) = limit else {
            // With random drops, or a workload that needs a majority, no time limit applies yet.
            return Ok(());
        };
        if now < since + limit {
            return Ok(());
        }
        if self.has_several_clusters() {
            // Lost or replaced journals have left the nodes with different cluster IDs. Some nodes
            // rightly wait until a majority tells them which cluster to join.
            return Ok(());
        }

        for component in self.components() {
            let is_idle = component
                .iter()
                .all(|&node| self.last_request[node] + limit <= now);
            let has_new_item = component
                .iter()
                .any(|&node| self.last_new_item[node] > since);
            let has_noticed = has_new_item || now >= since + limit + self.plan.survivors_limit();
            let must_have_converged = self.is_healed || (is_idle && has_noticed);
            if !must_have_converged {
                continue;
            }

            self.statistics[counter] += 1;
            if !self.invariants.is_synced(self.cluster.nodes(), &component) {
                return Err(Violation::ComponentDiverged {
                    item_counts: self.count_items(&component),
                    component,
                    since,
                });
            }
        }
        Ok(())
    }

    /// How much more time the nodes are owed, if `violation` is only that items are still on a long
    /// route.
    ///
    /// A component's time limit covers a route of two links. An idle node learns of a fault only
    /// when it is probed, so the search for each further link may begin only when the one before it
    /// has ended, and gets that limit again. Clusters whose links change are too small to need this.
    pub(super) fn find_time_owed(&self, violation: &Violation) -> Option<Duration> {
        let Violation::ComponentDiverged {
            component, since, ..
        } = violation
        else {
            return None;
        };
        let hops = self.count_hops(component);
        if hops <= 2 || self.plan.has_changing_links {
            return None;
        }

        let requests = component.iter().map(|&node| self.last_request[node]);
        let limit = self.plan.component_sync_limit(*since)? * (hops - 1);
        let deadline = requests.fold(*since, Instant::max) + limit;
        let now = self.cluster.now();
        (now < deadline).then(|| deadline - now)
    }

    /// How many two-way links lie between the two farthest nodes of a component.
    fn count_hops(&self, component: &[usize]) -> u32 {
        let is_near = |a, b| a == b || !(self.network.is_cut(a, b) || self.network.is_cut(b, a));
        let hops_from = |&first: &usize| {
            let (mut reached, mut hops) = (vec![first], 0);
            while reached.len() < component.len() {
                let is_reached = |&node: &usize| reached.iter().any(|&from| is_near(from, node));
                reached = component.iter().copied().filter(is_reached).collect();
                hops += 1;
            }
            hops
        };
        component.iter().map(hops_from).max().unwrap_or(0)
    }

    /// Checks that every node has the small values that were sent up to `cut_at`, when a link was
    /// cut during a large transfer.
    pub(super) fn check_detour(&mut self, cut_at: Instant) -> Result<(), Violation> {
        let plan = self.plan;
        let small_values = plan
            .requests
            .iter()
            .filter(|request| request.time <= cut_at)
            .map(|request| request.value)
            .filter(|&value| plan.substitutes.text(value).is_none());

        for value in small_values {
            let lacks_value = |&node: &usize| !self.invariants.has_value(node, value);
            if let Some(node) = (0..plan.nodes).find(lacks_value) {
                return Err(Violation::SlowDetour {
                    node,
                    value,
                    cut_at,
                });
            }
        }
        self.statistics[Counter::CutUploads] += 1;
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
        let count = |&node: &usize| self.cluster.nodes()[node].items();
        nodes.iter().map(count).collect()
    }

    /// Checks a cluster that has no timer set and no message in flight, and records how long it
    /// took to recover.
    pub(super) fn check_quiet(&mut self, converged_at: Option<Instant>) -> Result<(), Violation> {
        for (index, node) in self.cluster.nodes()[..self.size].iter().enumerate() {
            if let Some((peer, _)) = node.links().into_iter().find(|(_, link)| !link.is_quiet) {
                let peer = peer.to_string();
                return Err(Violation::UnackedWithoutTimer { node: index, peer });
            }
        }

        let Some(converged_at) = converged_at else {
            return Err(Violation::QuietTooEarly(self.find_shortfall()));
        };

        if self.plan.is_steady() {
            // Audits are too rare to time a recovery.
            return Ok(());
        }
        let recovery_time = converged_at - self.recovery_start;
        let share_of_limit = recovery_time.div_duration_f64(self.plan.recovery_limit());
        self.statistics.recovery = self.statistics.recovery.max(share_of_limit);
        Ok(())
    }

    /// Checks all replies at the end of the run, and records the final statistics.
    pub(super) fn check_end(&mut self) -> Result<(), Violation> {
        // Streams increment the counter behind the checker's back.
        let has_unknown_sum = self.plan.is_steady() && self.plan.traits().is_counter;
        if !self.invariants.is_loss_possible() && !has_unknown_sum {
            self.clients.check()?;
        }

        self.record_kind_of_run();
        self.record_totals();
        Ok(())
    }

    /// Counts this run once in each of the counters of runs that apply to it.
    fn record_kind_of_run(&mut self) {
        let plan = self.plan;
        let has_checked_components = self.statistics[Counter::Components] > 0;
        let has_jvm_delays = plan.network.latency_dist == Distribution::Jvm;

        for (counter, applies) in [
            (Counter::RunsWithComponents, has_checked_components),
            (Counter::GossipRuns, !plan.has_replicated_log()),
            (Counter::RunsWithStalls, !plan.max_stall.is_zero()),
            (Counter::RunsWithJvmDelays, has_jvm_delays),
            (Counter::RunsWithBandwidth, plan.bandwidth.is_some()),
            (Counter::RunsWithSmallLimits, !plan.small_limits.is_empty()),
            (Counter::RunsWithChangingLinks, plan.has_changing_links),
            (Counter::SteadyRuns, plan.is_steady()),
        ] {
            self.statistics[counter] = u64::from(applies);
        }
    }

    /// Copies the counts that the checker, the disks, the links and the limits have kept.
    fn record_totals(&mut self) {
        let statistics = &mut self.statistics;
        statistics[Counter::LostValues] = self.invariants.lost_values();
        statistics[Counter::DiskErrors] = self.cluster.disk_errors();
        statistics[Counter::SkippedCompactions] = self.cluster.skipped_compactions();

        let links = self.cluster.nodes().iter().flat_map(|node| node.links());
        statistics[Counter::Retransmissions] =
            links.map(|(_, link)| link.stats.retransmitted).sum();

        let count = |&limit: &Limit| (limit, self.limits.times_reached(limit));
        statistics.limits = Limit::ALL.iter().map(count).collect();
    }

    /// Lists the timers that are set for `due`.
    pub(super) fn list_timers(&self, due: Instant) -> Vec<Timer> {
        let mut timers = Vec::new();
        for (index, node) in self.cluster.nodes()[..self.size].iter().enumerate() {
            if node.poll_timeout() != Some(due) {
                continue;
            }

            let mut due_links = node.links();
            due_links.retain(|(_, link)| link.due == Some(due));
            if due_links.is_empty() {
                timers.push(Timer::Other { node: index });
            }
            timers.extend(due_links.iter().map(|(peer, link)| Timer::Link {
                node: index,
                peer: peer.to_string(),
                state: format!("{link:?}"),
            }));
        }
        timers
    }

    /// Finds out why the cluster has not converged.
    pub(super) fn find_shortfall(&self) -> Shortfall {
        if self.has_several_clusters() {
            return Shortfall::SeveralClusters;
        }
        let Some(lack) = self.invariants.find_missing(self.cluster.nodes()) else {
            return Shortfall::Reply(self.clients.oldest_request());
        };

        let nodes: Vec<usize> = (0..self.size).collect();
        let item_counts = self.count_items(&nodes);
        Shortfall::State { lack, item_counts }
    }
}
