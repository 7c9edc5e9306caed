//! Operator actions on the [journals](hubcast::journal) of a [replicated log](hubcast::consensus):
//! restoring old copies, wiping a cluster, and bringing back journals from before a wipe.

use hubcast::consensus::MAX_VOTERS;
use hubcast::time::Instant;
use hubcast::workload_name::Name;

use super::draw::draw_ms;
use super::{Fault, Kill, Plan, is_majority};
use crate::support::rng::Rng;

/// Makes a kill's nodes restart from copies of their journals, taken one after another by `start`.
fn draw_copies(kill: &mut Kill, start: Instant, rng: &mut Rng) {
    let mut time = Instant::from_micros(rng.below(start.as_micros().max(1)));
    for &node in &kill.nodes {
        kill.copies.insert(node, time);
        time = (time + draw_ms(rng, 0, 500)).min(start);
    }
}

impl Plan {
    /// Draws a plan that wipes or replaces journals or resizes the cluster, trying a sequence of
    /// seeds from `seed` until one fits. For a workload without the replicated log, any plan fits
    /// that kills a node with a journal.
    pub fn draw_with_journal_faults(workload: Option<Name>, seed: u64) -> Plan {
        let is_journal_fault = |kill: &Kill| {
            kill.is_journal_lost || !kill.copies.is_empty() || kill.stale_at.is_some()
        };
        (0..)
            .map(|attempt: u64| Plan::draw_for(workload, seed.wrapping_add(attempt << 32)))
            .filter(|plan| !plan.is_steady())
            .find(|plan| {
                let mut kills = plan.faults.iter().filter_map(Fault::kill);
                if plan.has_replicated_log() {
                    kills.any(is_journal_fault) || !plan.resizes.is_empty()
                } else {
                    workload.is_some() && plan.has_journals() && kills.next().is_some()
                }
            })
            .expect("an endless iterator should not run out")
    }

    /// Simulates operator errors in some clusters with a replicated log. Some or all voters restart
    /// from older copies, taken one after another while the nodes were running. Or all nodes stop,
    /// and one comes back without its journal.
    pub(super) fn draw_old_copies(&mut self, rng: &mut Rng) {
        if !self.has_replicated_log() || !self.has_journals() || !rng.chance(0.5) {
            return;
        }

        // An old copy brings back messages whose offsets have been reused. Non-voters keep the
        // first message that reaches them, so they may diverge.
        let has_deaths = self.faults.iter().any(|fault| fault.end > self.heal);
        if has_deaths && self.traits().has_local_messages {
            return;
        }

        // With an old copy and a clock that was set back, a node could reuse an epoch.
        for kill in self.kills_mut() {
            kill.earlier_epoch = None;
        }

        for _ in 0..1 + rng.below(3) {
            let start = self.draw_time(rng);
            let end = start + draw_ms(rng, 1, 4000);
            if end <= self.heal {
                self.draw_operator_error(start, end, rng);
            }
        }
    }

    /// Adds a fault that stops some nodes from `start` to `end`. Meanwhile a careless operator
    /// replaces their journals with older copies, or deletes one voter's journal.
    fn draw_operator_error(&mut self, start: Instant, end: Instant, rng: &mut Rng) {
        let voters = self.nodes.min(MAX_VOTERS);
        let victim = rng.below(voters as u64) as usize;
        // The operator stops the nodes at once, not in the middle of a write.
        let mut kill = Kill {
            nodes: vec![victim],
            crash_after: None,
            ..self.draw_kill(rng)
        };

        match rng.below(5) {
            // The victim, some voters or all nodes restart from copies.
            0 | 1 => draw_copies(&mut kill, start, rng),
            2 => {
                kill.nodes = (0..voters).filter(|_| rng.chance(0.5)).collect();
                draw_copies(&mut kill, start, rng);
            }
            3 => {
                kill.nodes = (0..self.nodes).collect();
                draw_copies(&mut kill, start, rng);
            }
            // All nodes stop, and only the victim loses its journal. `is_journal_lost` applies to
            // all nodes of a kill, so the victim gets a second kill for the same period.
            _ => {
                let lost = Kill {
                    is_journal_lost: true,
                    ..kill.clone()
                };
                self.add_kill(start, end, lost);
                kill.nodes = (0..self.nodes).collect();
            }
        }

        if !kill.nodes.is_empty() {
            self.add_kill(start, end, kill);
        }
    }

    /// In some plans, lets a minority of the nodes come back with the journals of an earlier
    /// cluster. That cluster ended in a *wipe*, when an operator deleted the other nodes' journals.
    pub(super) fn draw_earlier_journals(&mut self, rng: &mut Rng) {
        if !self.has_replicated_log() || !self.has_journals() {
            return;
        }
        let minority = self.draw_minority(rng);
        let start = self.draw_time(rng);
        let end = (start + draw_ms(rng, 1, 4000)).min(self.heal);

        match rng.below(4) {
            // The wipe happens during the run, and the minority misses it.
            0 => self.add_wipe(minority, start, end, rng),
            // The wipe happened before the run. Half the time, the minority is down from the
            // beginning, and so has never joined this cluster.
            1 | 2 if !minority.is_empty() => {
                let has_joined = rng.chance(0.5);
                let start = if has_joined { start } else { Instant::ZERO };
                self.add_stale_journals(minority, start, end, rng);
            }
            _ => {}
        }
    }

    /// Draws some non-voters, and so few voters that the others are still a majority.
    fn draw_minority(&self, rng: &mut Rng) -> Vec<usize> {
        let voters = self.nodes.min(MAX_VOTERS);
        let mut minority = Vec::new();
        for node in 0..self.nodes {
            let chance = if node < voters { 0.5 } else { 0.2 };
            let is_remaining = |voter: &usize| *voter != node && !minority.contains(voter);
            if rng.chance(chance) && is_majority(voters, is_remaining) {
                minority.push(node);
            }
        }
        minority
    }

    /// Stops all nodes, and deletes the journals of all but the `offline` ones, which return later.
    fn add_wipe(&mut self, offline: Vec<usize>, start: Instant, end: Instant, rng: &mut Rng) {
        let wipe = Kill {
            nodes: (0..self.nodes)
                .filter(|node| !offline.contains(node))
                .collect(),
            is_journal_lost: true,
            ..Kill::default()
        };
        self.add_kill(start, end, wipe);
        if !offline.is_empty() {
            let kill = Kill::draw_plain(offline, rng);
            self.add_kill(start, (end + draw_ms(rng, 0, 8000)).min(self.heal), kill);
        }
    }

    /// Stops `nodes` at `start`, and restarts them at `end` with *stale* journals: those of an
    /// [earlier cluster](Plan::earlier_cluster), which is simulated with a variant of this plan.
    fn add_stale_journals(
        &mut self,
        nodes: Vec<usize>,
        start: Instant,
        end: Instant,
        rng: &mut Rng,
    ) {
        // Make the plan's other faults leave journals and clocks intact. The run can then demand
        // that the stale journals cost no committed entry.
        for kill in self.kills_mut() {
            kill.is_journal_lost = false;
            kill.earlier_epoch = None;
            kill.copies.clear();
        }

        // The earlier cluster follows the same timeline as this one. Its journals are usually
        // copied when its faults end (`heal`). Some are copied within four round trips of its first
        // request, when a node may not know its cluster's ID yet.
        let first_request = self.requests.first().map_or(start, |request| request.time);
        let taken_at = if rng.chance(0.2) {
            first_request + self.network.latency.mul_f64(8.0 * rng.fraction())
        } else {
            self.heal
        };

        let kill = Kill {
            stale_at: Some(taken_at),
            ..Kill::draw_plain(nodes, rng)
        };
        self.add_kill(start, end, kill);
    }

    /// Returns the plan for the cluster that ran on these nodes before the wipe. It gets different
    /// requests, and any node killed on its own loses its journal.
    pub fn earlier_cluster(&self) -> Plan {
        let mut plan = self.clone();
        plan.seed = !self.seed;
        plan.config.epoch /= 2;
        plan.faults
            .retain(|fault| fault.kill().is_none_or(|kill| kill.stale_at.is_none()));
        for kill in plan.kills_mut() {
            kill.is_journal_lost = kill.nodes.len() == 1;
        }
        for request in &mut plan.requests {
            request.value = !request.value;
        }
        plan
    }
}
