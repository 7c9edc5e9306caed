//! Starts and ends faults, and restarts killed nodes.

use super::{Planned, Run};
use crate::torture::plan::{FaultEffect, Kill};
use crate::torture::statistics::Counter;

impl Run<'_> {
    pub(super) fn begin_fault(&mut self, fault: usize) {
        match &self.plan.faults[fault].effect {
            FaultEffect::Partition(_, directions) => {
                self.statistics[Counter::Partitions] += 1;
                self.network.cut(directions);
            }
            FaultEffect::Pause(index) => {
                self.statistics[Counter::Pauses] += 1;
                self.pauses[*index] += 1;
                self.cluster.pause(*index);
            }
            FaultEffect::Kill(kill) if kill.is_planned && !self.may_replace_disk(kill.nodes[0]) => {
                self.skipped.insert(fault);
            }
            FaultEffect::Kill(kill) => {
                self.statistics[Counter::ReplacedDisks] += u64::from(kill.is_planned);
                for &index in &kill.nodes {
                    self.kills[index] += 1;
                    let is_crash_deferred = match kill.crash_after {
                        Some(steps) if kill.is_disk_error => {
                            self.cluster.fail_disk_after(index, steps)
                        }
                        Some(steps) => self.cluster.crash_after(index, steps),
                        None => false,
                    };
                    if !is_crash_deferred {
                        self.kill(index, kill);
                    }
                }
            }
        }
    }

    /// Ends a fault. A node resumes or restarts unless another fault keeps it down.
    pub(super) fn end_fault(&mut self, fault: usize) -> Result<(), String> {
        match &self.plan.faults[fault].effect {
            FaultEffect::Partition(_, directions) => self.network.heal(directions),
            FaultEffect::Pause(index) => {
                self.pauses[*index] -= 1;
                if self.pauses[*index] == 0 {
                    self.cluster.resume(*index);
                    self.check_turn(*index)?;
                }
            }
            FaultEffect::Kill(_) if self.skipped.contains(&fault) => {}
            FaultEffect::Kill(kill) => {
                for &index in &kill.nodes {
                    self.kills[index] -= 1;
                }
                let nodes: Vec<usize> = kill
                    .nodes
                    .iter()
                    .copied()
                    .filter(|&index| self.kills[index] == 0)
                    .collect();
                if let Some(time) = kill.stale_at {
                    self.restore_stale_journals(&nodes, time)?;
                }
                for index in nodes {
                    // A node that wrote nothing during the fault is still running.
                    self.kill(index, kill);
                    self.restart(index, kill)?;
                }
            }
        }
        Ok(())
    }

    /// Kills the next node in the rolling restart. Returns false if none is left.
    pub(super) fn begin_next_restart(&mut self) -> bool {
        let Some(restart) = self.plan.restarts.get(self.restarts) else {
            return false;
        };
        let index = restart.kill.nodes[0];
        if index >= self.size || self.size == 1 {
            self.restarts += 1;
            return self.begin_next_restart();
        }
        self.kills[index] += 1;
        self.kill(index, &restart.kill);
        self.recovery_start = self.cluster.now() + restart.pause;
        let event = Planned::EndRestart(self.restarts);
        self.cluster.schedule(self.recovery_start, event);
        self.restarts += 1;
        true
    }

    pub(super) fn end_restart(&mut self, restart: usize) -> Result<(), String> {
        let kill = &self.plan.restarts[restart].kill;
        let index = kill.nodes[0];
        self.kills[index] -= 1;
        self.statistics[Counter::RollingRestarts] += 1;
        self.restart(index, kill)
    }

    pub(super) fn kill(&mut self, index: usize, kill: &Kill) {
        let has_crashed = self.cluster.is_down(index);
        self.cluster.kill(index, kill.disk_seed ^ index as u64);
        if kill.is_journal_lost {
            self.cluster.lose_journal(index);
        }
        let mut is_memory_lost = kill.is_journal_lost || !self.plan.has_journals();
        let copy = kill
            .copies
            .get(&index)
            .and_then(|&time| self.copies.get(&(index, time)));
        if let Some(copy) = copy {
            self.statistics[Counter::OldCopies] += 1;
            self.cluster.restore_journal(index, copy.clone());
            is_memory_lost |= copy.is_empty();
            self.invariants.handle_old_copy(index);
        }
        let is_rolled_back = is_memory_lost || copy.is_some();
        self.clients
            .handle_kill(self.cluster.now(), index, is_rolled_back);
        let has_lost_items = self
            .invariants
            .handle_kill(index, is_memory_lost, self.is_healed);
        self.statistics[Counter::CrashesInWrite] += u64::from(has_crashed && has_lost_items);
    }

    /// Restarts a killed node, unless it has been removed, and checks the state it recovered from
    /// its journal.
    pub(super) fn restart(&mut self, index: usize, kill: &Kill) -> Result<(), String> {
        if index >= self.lists[index] {
            return Ok(());
        }
        let has_journal = self.plan.has_journals() && !kill.is_journal_lost;
        self.statistics[if has_journal {
            Counter::RestartsWithJournal
        } else {
            Counter::RestartsWithoutJournal
        }] += 1;
        self.statistics[Counter::ClocksSetBack] += u64::from(kill.earlier_epoch.is_some());
        match kill.earlier_epoch {
            Some(epoch) => self.cluster.start_at(index, epoch),
            None => self.cluster.start(index),
        }
        self.cluster.init_with_list(index, self.lists[index]);
        if let Some(error) = self.cluster.journal_error() {
            return Err(error.into());
        }
        let node = &*self.cluster.nodes()[index];
        self.invariants.check_restart(index, node)?;
        let epoch = node.links().first().map_or(0, |(_, link)| link.epochs.0);
        self.begin_incarnation(index, epoch);
        self.check_turn(index)
    }
}
