//! Starts and ends faults, and restarts killed nodes.

use super::{Planned, Run};
use crate::full_node::torture::plan::{FaultEffect, Kill};
use crate::full_node::torture::statistics::Counter;
use crate::full_node::torture::violation::Violation;

impl Run<'_> {
    /// Starts the plan's fault with this index.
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
            FaultEffect::Kill(kill) => {
                // The operator replaces a disk only when the manual allows it.
                let is_called_off = kill.is_planned && !self.may_replace_disk(kill.nodes[0]);
                if is_called_off {
                    self.skipped.insert(fault);
                } else {
                    self.begin_kill(kill);
                }
            }
        }
    }

    /// Kills each of the kill's nodes at once, or arms its disk so that a later write goes wrong.
    fn begin_kill(&mut self, kill: &Kill) {
        self.statistics[Counter::ReplacedDisks] += u64::from(kill.is_planned);
        for &index in &kill.nodes {
            self.kills[index] += 1;

            // A node without a journal has no disk to arm.
            let is_disk_armed = match kill.crash_after {
                Some(steps) if kill.is_disk_error => self.cluster.fail_disk_after(index, steps),
                Some(steps) => self.cluster.crash_after(index, steps),
                None => false,
            };
            if !is_disk_armed {
                self.kill(index, kill);
            }
        }
    }

    /// Ends a fault. A node resumes or restarts unless another fault keeps it down.
    pub(super) fn end_fault(&mut self, fault: usize) -> Result<(), Violation> {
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
            FaultEffect::Kill(kill) => self.end_kill(kill)?,
        }
        Ok(())
    }

    /// Restarts those of the kill's nodes that no other fault keeps down.
    fn end_kill(&mut self, kill: &Kill) -> Result<(), Violation> {
        for &index in &kill.nodes {
            self.kills[index] -= 1;
        }
        let mut returning = kill.nodes.clone();
        returning.retain(|&index| self.kills[index] == 0);

        if let Some(time) = kill.stale_at {
            self.restore_stale_journals(&returning, time)?;
        }
        for index in returning {
            // A node that wrote nothing during the fault is still running.
            self.kill(index, kill);
            self.restart(index, kill)?;
        }
        Ok(())
    }

    /// Kills the next node in the rolling restart. Returns false if none is left.
    pub(super) fn begin_next_restart(&mut self) -> bool {
        let number = self.restarts;
        let Some(restart) = self.plan.restarts.get(number) else {
            return false;
        };
        self.restarts += 1;

        // A resize may have removed the node, or left a single one, which would lose everything.
        let index = restart.kill.nodes[0];
        if index >= self.size || self.size == 1 {
            return self.begin_next_restart();
        }

        self.kills[index] += 1;
        self.kill(index, &restart.kill);
        self.recovery_start = self.cluster.now() + restart.pause;
        self.cluster
            .schedule(self.recovery_start, Planned::EndRestart(number));
        true
    }

    /// Restarts the node that this step of the rolling restart has killed.
    pub(super) fn end_restart(&mut self, restart: usize) -> Result<(), Violation> {
        let kill = &self.plan.restarts[restart].kill;
        let index = kill.nodes[0];
        self.kills[index] -= 1;
        self.statistics[Counter::RollingRestarts] += 1;
        self.restart(index, kill)
    }

    /// Kills a node. If `kill` says so, also deletes the node's journal, or replaces the journal
    /// with an older copy. Then tells the clients and the invariant checker what the node may have
    /// forgotten, so that they do not report that as a bug.
    pub(super) fn kill(&mut self, index: usize, kill: &Kill) {
        // The node may be down already, because a fault has made it crash during a write.
        let has_crashed = self.cluster.is_down(index);
        // The seed decides which unsynced writes survive on the disk.
        self.cluster.kill(index, kill.disk_seed ^ index as u64);

        if kill.is_journal_lost {
            self.cluster.lose_journal(index);
        }
        // The node's memory counts as lost if the node will restart with no saved state at all.
        let mut is_memory_lost = kill.is_journal_lost || !self.plan.has_journals();

        // `kill.copies` says from which time the copy is, and `self.copies` holds its bytes.
        let old_copy = kill
            .copies
            .get(&index)
            .and_then(|&time| self.copies.get(&(index, time)));
        if let Some(copy) = old_copy {
            self.statistics[Counter::OldCopies] += 1;
            self.cluster.restore_journal(index, copy.clone());
            is_memory_lost |= copy.is_empty();
            self.invariants.handle_old_copy(index);
        }

        self.clients.handle_kill(index);
        if is_memory_lost || old_copy.is_some() {
            self.clients.handle_memory_loss(self.cluster.now(), index);
        }

        // Once the network has healed, the checker assumes that other nodes have this node's state.
        let may_have_lost_data = self
            .invariants
            .handle_kill(index, is_memory_lost, self.is_healed);
        self.statistics[Counter::CrashesInWrite] += u64::from(has_crashed && may_have_lost_data);
    }

    /// Restarts a killed node, unless it has been removed, and checks the state it recovered from
    /// its journal.
    pub(super) fn restart(&mut self, index: usize, kill: &Kill) -> Result<(), Violation> {
        if !self.is_on_own_list(index) {
            return Ok(());
        }
        self.count_restart(kill);

        match kill.earlier_epoch {
            Some(epoch) => self.cluster.start_at(index, epoch),
            None => self.cluster.start(index),
        }
        self.cluster.init_with_list(index, self.lists[index]);

        if let Some(error) = self.cluster.journal_error() {
            return Err(Violation::JournalRejected(error.into()));
        }
        let node = self.cluster.nodes()[index].as_ref();
        self.invariants.check_restart(index, node)?;

        // Only its links show a node's epoch. Without any, it counts as below every other epoch.
        let epochs = node.links().first().map(|(_, link)| link.epochs);
        let own_epoch = epochs.map_or(0, |(own, _)| own);
        self.begin_incarnation(index, own_epoch);
        self.check_turn(index)
    }

    fn count_restart(&mut self, kill: &Kill) {
        if self.plan.has_journals() && !kill.is_journal_lost {
            self.statistics[Counter::RestartsWithJournal] += 1;
        } else {
            self.statistics[Counter::RestartsWithoutJournal] += 1;
        }
        self.statistics[Counter::ClocksSetBack] += u64::from(kill.earlier_epoch.is_some());
    }
}
