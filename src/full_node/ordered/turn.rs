//! The end of a turn: running the voter, applying what it has committed, and expiring requests.

use super::compaction::LogSize;
use super::obstacle::Obstacle;
use super::voter::Voter;
use super::{OrderedCommands, Packet, Record, Results, StateMachine, parts};
use crate::consensus::Committed;
use crate::item::{Effects, Item};
use crate::limits::Limit;
use crate::time::Instant;

impl<M: StateMachine> OrderedCommands<M> {
    /// When [`end_turn`](OrderedCommands::end_turn) is due; `None` if idle.
    pub fn poll_timeout(&self) -> Option<Instant> {
        let voter = self.voter.as_ref().and_then(Voter::poll_timeout);
        let backlog = self.has_backlog.then_some(Instant::ZERO);
        let timers = [
            backlog,
            voter,
            self.requests.poll_timeout(),
            self.transport.poll_timeout(),
        ];
        timers.into_iter().flatten().min()
    }

    /// Runs the next due step, and returns the results of newly committed commands. Call this until
    /// it returns `None`, then call [`expire`](OrderedCommands::expire). If there is a
    /// [backlog](OrderedCommands::has_backlog), stop instead, and continue once the replies have
    /// been drained.
    pub fn end_turn<I>(&mut self, effects: &mut Effects<'_, I>) -> Option<Results<M>>
    where
        I: From<Packet<M>> + From<Record<M>>,
    {
        let now = effects.now;
        let Some(voter) = &mut self.voter else {
            self.retry(effects);
            return None;
        };
        if self.has_backlog {
            return Some(self.apply_committed(now));
        }

        let timers = [voter.poll_timeout(), self.transport.poll_timeout()];
        let is_due = timers.into_iter().flatten().any(|at| at <= now);
        if !is_due {
            return None;
        }

        // Records go to the journal, and reach the disk before any packet leaves.
        let (records, packets) = voter.end_turn(now);
        for record in records {
            for part in parts::split_record::<M>(record, &self.limits) {
                effects.spread(part.into());
            }
        }

        self.send_voter_packets(now, packets);
        self.flush(effects);
        Some(self.apply_committed(now))
    }

    /// Sends a turn's packets, and keeps the voter and the transport in agreement about which long
    /// messages are in flight.
    fn send_voter_packets(&mut self, now: Instant, packets: Vec<Packet<M>>) {
        let Some(voter) = &mut self.voter else {
            return;
        };
        let transport = &mut self.transport;

        // The turn may have made transfers obsolete, so drop those before retrying any.
        transport.retain_transfers(|to| voter.is_delivering(to), voter.log_end());
        transport.handle_timeout(now);

        // A long packet starts a transfer, during which its receiver gets no other message.
        for packet in packets {
            transport.send_packet(now, packet);
        }
        for to in transport.receivers() {
            voter.begin_delivery(to);
        }

        for to in voter.take_pings() {
            transport.search(now, to);
        }
    }

    /// Whether committed commands may remain unapplied because the last batch of results hit
    /// [`Limit::TurnReplyBytes`].
    pub fn has_backlog(&self) -> bool {
        self.has_backlog
    }

    /// Applies committed commands until the results reach their size limit.
    pub(super) fn apply_committed(&mut self, now: Instant) -> Results<M> {
        let mut results = Vec::new();
        let Some(voter) = &mut self.voter else {
            return results;
        };

        // A voter that has lost its memory receives the whole log again.
        if voter.take_reset() {
            self.machine = M::default();
            self.log_size = LogSize::default();
            self.has_new_machine = true;
        }

        self.has_backlog = false;
        let mut reply_bytes = 0;
        while let Some(committed) = self.voter.as_mut().and_then(Voter::poll_committed) {
            match committed {
                Committed::Snapshot {
                    state, unresolved, ..
                } => self.apply_snapshot(now, state, unresolved, &mut results),
                Committed::Command { index, command } => {
                    let output_bytes = self.apply_command(now, index, command, &mut results);
                    reply_bytes += output_bytes;
                    if self.limits.is_reached(Limit::TurnReplyBytes, reply_bytes) {
                        self.has_backlog = true;
                        return results;
                    }
                }
            }
        }

        self.compact_if_due(now);
        results
    }

    /// Replaces the state machine with a snapshot.
    ///
    /// The snapshot may or may not include the `unresolved` commands. The missing ones are proposed
    /// again, and the others add their cached outputs to `results`.
    fn apply_snapshot(
        &mut self,
        now: Instant,
        state: M,
        unresolved: Vec<M::Command>,
        results: &mut Results<M>,
    ) {
        let Some(voter) = &mut self.voter else {
            return;
        };

        self.machine = state;
        self.has_new_machine = true;
        self.log_size = LogSize::of_snapshot(self.machine.weight());

        for command in unresolved {
            if !self.machine.has_applied(&command) {
                voter.propose(now, command);
            } else if let Some(output) = self.machine.recall(&command) {
                results.push((command, output));
            }
        }
    }

    /// Applies a command and adds its output to `results`. Returns the output's size in bytes.
    fn apply_command(
        &mut self,
        now: Instant,
        index: u64,
        command: M::Command,
        results: &mut Results<M>,
    ) -> usize {
        // A retried command can commit twice. Its sender may still need the first result.
        let output = self
            .machine
            .apply(&command)
            .or_else(|| self.machine.recall(&command));
        let output_bytes = output.as_ref().map_or(0, M::output_weight);
        self.machine.trim(&self.limits);

        // Outputs count towards the log's size, because a replay would build them again. They are
        // left out while a snapshot may be on its way to another voter: an early compaction would
        // drop the entries that follow it, and that voter would need another snapshot.
        let replay_bytes = if self.transport.is_sending(now) {
            0
        } else {
            output_bytes
        };
        self.log_size.add(index, command.weight(), replay_bytes);

        if let Some(output) = output {
            results.push((command, output));
        }
        output_bytes
    }

    /// Gives the voter a snapshot if the log has outgrown the state.
    fn compact_if_due(&mut self, now: Instant) {
        if let Some(voter) = &mut self.voter
            && let Some(end) = self.log_size.poll_compaction(&self.machine, &self.limits)
        {
            voter.compact(now, end, self.machine.clone());
        }
    }

    /// Sends an error to clients that have waited too long. The text is `reason`, which says what
    /// they were waiting for, followed by what is missing.
    pub fn expire<I>(&mut self, effects: &mut Effects<'_, I>, reason: &str) {
        let voter = &self.voter;
        let obstacle = match voter {
            Some(voter) => voter.obstacle(),
            None if self.adopted.is_none() && !self.absent_voters.is_empty() => {
                Obstacle::AbsentVoters(self.absent_voters.clone())
            }
            None => Obstacle::SilentVoter(self.requests.target),
        };
        let count_before = self.requests.len();
        self.requests.expire(effects, || {
            format!("{reason}: {}", obstacle.describe(&self.voter_names))
        });

        // The voter keeps retrying the commands of dropped requests, so they still count towards
        // the byte limit. This scans all pending commands, so a healthy voter skips it.
        if self.abandoned_bytes > 0 || self.requests.len() < count_before {
            let pending_bytes = voter.as_ref().map_or(0, Voter::pending_bytes);
            self.abandoned_bytes = pending_bytes.saturating_sub(self.requests.bytes());
        }

        self.assert_invariants();
    }

    /// Checks the end-of-turn invariants in debug builds.
    fn assert_invariants(&self) {
        debug_assert!(
            !self.has_backlog,
            "no command should be left unapplied after a turn"
        );
        debug_assert!(self.requests.len() <= self.limits.get(Limit::WaitingRequests));
        debug_assert!(self.abandoned_bytes == 0 || self.has_pending());
        self.requests.assert_invariants();
        self.machine.assert_invariants();
    }
}
