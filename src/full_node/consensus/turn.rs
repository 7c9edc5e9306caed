//! The end of a turn: acting on a batch of inputs, and deciding which voters get a message.

use std::fmt::Debug;

use super::configuration::count_jointly;
use super::{Election, Replica, Role};
use crate::limits::Limit;

impl<C: Clone + Eq + Debug, S: Clone + Debug> Replica<C, S> {
    /// Ends the turn, acting on all inputs since the last one.
    ///
    /// Afterwards, persist all [records](Replica::poll_record) before polling the
    /// [messages](Replica::poll_transmit) and [committed](Replica::poll_committed) commands.
    pub fn end_turn(&mut self) {
        if self.role() == Role::Candidate {
            self.try_to_lead();
        }

        match self.role() {
            Role::Leader => {
                self.extend_log();
                self.mark_due_voters();
            }
            Role::Follower if self.should_forward_commands() => {
                let leader = self.leader();
                self.peers[leader].is_due = true;
            }
            Role::Follower | Role::Candidate | Role::Joining => {}
        }
        self.build_messages();

        // Those messages may have left a leader idle. If it hands back, it announces the new term.
        self.hand_back_if_idle();
        self.build_messages();

        self.assert_invariants();
    }

    /// Appends this leader's own entries, and commits whatever enough voters have stored.
    fn extend_log(&mut self) {
        self.append_founding();
        if self.awaits_founding() {
            // If this commits the ID, the waiting commands go out in the same turn.
            self.append_own();
            self.advance_commit();
        }

        self.append_own();
        self.advance_commit();
    }

    /// Checks the end-of-turn invariants in debug builds.
    fn assert_invariants(&self) {
        let log = &self.durable.log;
        let commit = self.durable.commit;
        debug_assert!([log.first(), log.snapshot_index(), commit, log.end()].is_sorted());
        debug_assert!(self.durable.log_term <= Some(self.durable.term));
        debug_assert!(match self.election {
            Election::None => true,
            Election::VoteRequested { .. } => self.leader() != self.own,
            Election::Unanimous => self.leader() == self.own,
        });

        let limits = [Limit::PendingCommands, Limit::WaitingRequests];
        debug_assert!(
            self.pending.len() <= limits.map(|limit| self.limits.get(limit)).iter().sum()
        );
        debug_assert!(self.peers.iter().all(|peer| peer.acked <= Some(log.end())));
    }

    /// Whether this voter should forward commands to the leader now.
    ///
    /// While earlier commands are in flight, new ones wait for the ack that the leader's next
    /// entries trigger. A busy voter thus sends one message per round trip (Nagle's algorithm, RFC
    /// 896).
    fn should_forward_commands(&self) -> bool {
        self.has_pending() && self.pending.iter().all(|pending| !pending.is_sent)
    }

    /// Marks the voters that need an update from this leader.
    ///
    /// Only a quorum gets new entries immediately. The others get them in one batch at the next
    /// timeout, or sooner if they fall far behind.
    fn mark_due_voters(&mut self) {
        let quorum = self.choose_quorum();
        for voter in 0..self.peers.len() {
            if voter != self.own && self.needs_update(voter, &quorum) {
                self.peers[voter].is_due = true;
            }
        }
    }

    /// Whether this leader has news for a voter that should not wait for the next timeout: entries,
    /// a commit index, or that the log is everywhere.
    fn needs_update(&self, voter: usize, quorum: &[usize]) -> bool {
        let end = self.durable.log.end();
        let commit = self.durable.commit;
        let peer = &self.peers[voter];

        // Until the voter has said where its log stands, there is nothing to send it.
        let Some(start) = peer.start() else {
            return false;
        };

        // Send one batch of entries at a time. The next may go once the last is *settled*:
        // - Normally that means committed, so that one message has both entries and commit index.
        // - For a voter that is far behind it means acknowledged. An append repeats all
        //   unacknowledged entries, which would be too many here.
        let is_far_behind = self.is_long(start);
        let settled_end = if is_far_behind { start } else { commit };
        let has_entries = end > peer.sent && peer.sent <= settled_end && !peer.is_silent();
        if has_entries && (quorum.contains(&voter) || is_far_behind) {
            return true;
        }

        // The commit index is urgent only if the voter's clients are waiting for it.
        let has_new_commit = peer
            .acked
            .is_some_and(|acked| peer.sent_commit < commit.min(acked));
        if has_new_commit && peer.awaits_commit {
            return true;
        }

        // The voter keeps monitoring this leader until it hears that the log is everywhere.
        peer.is_watching
            && peer.acked >= Some(end)
            && commit == end
            && self.is_stored_by_others(voter)
    }

    /// Picks the voters whose acks will commit the log, preferring responsive ones, and among them
    /// those that sent commands and need the commit index anyway.
    fn choose_quorum(&self) -> Vec<usize> {
        if self.durable.commit == self.durable.log.end() {
            // With nothing left to commit, no acks are needed.
            return (0..self.peers.len())
                .filter(|&voter| self.peers[voter].awaits_commit)
                .collect();
        }

        let mut voters: Vec<usize> = (0..self.peers.len()).filter(|v| *v != self.own).collect();
        if self.awaits_founding() {
            // A voter that misses the founding entry would hear the cluster's ID with an empty
            // log, and conclude that it has lost its memory (see `ordered/voter/join.rs`).
            return voters;
        }

        // `false` sorts first, so the key lists a voter's drawbacks, starting with the worst.
        voters.sort_by_key(|&voter| {
            let peer = &self.peers[voter];
            let is_catching_up = peer.is_receiving && peer.start() < Some(self.durable.commit);
            (
                peer.is_silent() || is_catching_up,
                !peer.awaits_commit,
                !self.durable.is_admitted(voter),
            )
        });

        // Beyond the quorum, include the voters whose clients are waiting.
        let (quorum, others) = voters.split_at(self.quorum_size(&voters));
        let waiting = others
            .iter()
            .filter(|voter| self.peers[**voter].awaits_commit);
        quorum.iter().chain(waiting).copied().collect()
    }

    /// How many of `voters`, taken from the front, form a majority together with this leader. If no
    /// number does, all of them are needed.
    fn quorum_size(&self, voters: &[usize]) -> usize {
        let configurations: Vec<usize> = self.configuration_sizes().collect();

        // Start at 1 to always make a second copy, even if this leader is a majority on its own.
        for count in 1..=voters.len() {
            let acks = voters[..count]
                .iter()
                .chain([&self.own])
                .map(|&voter| (voter, self.durable.is_admitted(voter)));
            if count_jointly(&configurations, acks).is_majority() {
                return count;
            }
        }
        voters.len()
    }
}
