//! Timeouts: what a replica is waiting for, and what it does if that takes too long.
//!
//! The caller runs the timer. A leader only ever retransmits, while any other voter eventually
//! gives up on the term and starts the next.

use std::fmt::Debug;

use super::{Contact, OnTimeout, Replica, Role};

impl<C: Clone + Eq + Debug, S: Clone + Debug> Replica<C, S> {
    /// Whether this replica is waiting for the leader or, if it leads the term, for the others.
    /// Meanwhile the caller must run a timer, and restart it after each timeout or incoming
    /// message.
    ///
    /// A leader should time out after little more than a round trip. A follower should wait for
    /// several, because its timeouts trigger an election.
    pub fn is_waiting(&self) -> bool {
        let awaits_commit = self.has_pending() || self.durable.commit < self.durable.log.end();
        awaits_commit
            || !self.has_joined()
            || self.awaits_admission(self.own)
            || (self.is_watching && !self.is_leading())
            || self.has_lagging_follower()
    }

    /// Whether this replica is the leader, and some voter still needs an update from it.
    fn has_lagging_follower(&self) -> bool {
        self.is_leading() && (0..self.peers.len()).any(|voter| self.is_behind(voter))
    }

    /// Whether a follower has yet to acknowledge the whole log, to receive the commit index, or to
    /// hear that the log is everywhere.
    fn is_behind(&self, voter: usize) -> bool {
        let end = self.durable.log.end();
        let is_new_cluster = self.durable.term == 0 && end == 0;
        if voter == self.own || is_new_cluster {
            return false;
        }

        let peer = &self.peers[voter];
        peer.acked < Some(end)
            || peer.sent_commit < self.durable.commit
            || (peer.is_watching && self.is_stored_by_others(voter))
    }

    /// Whether this replica is only waiting to hear that the log is everywhere.
    pub fn is_only_watching(&self) -> bool {
        self.is_watching
            && self.role() == Role::Follower
            && self.pending.is_empty()
            && self.durable.commit == self.durable.log.end()
            && !self.awaits_admission(self.own)
    }

    /// Handles the expiry of the caller's timer, if the replica is still
    /// [waiting](Replica::is_waiting).
    ///
    /// A leader always retransmits. Any other voter takes two steps: the first call retransmits,
    /// and the second starts the next term, which has a different leader. Progress in between takes
    /// it back to the first step.
    pub fn handle_timeout(&mut self) {
        if !self.is_waiting() {
            return;
        }

        // A voter that has not replied since the last retransmission now counts as away. That lets
        // the first of two voters rely on its disk; see `has_second_copy` in `replication.rs`.
        if self.is_leading() {
            for peer in self.peers.iter_mut().filter(|peer| peer.is_silent()) {
                peer.contact = Contact::Away;
            }
        }

        if self.is_about_to_give_up() {
            self.begin_term(self.durable.term + 1);
        } else {
            self.on_timeout = OnTimeout::StartNextTerm;
            self.repeat_messages();
        }
    }

    /// Whether the next [timeout](Replica::handle_timeout) would start a new term.
    pub(crate) fn is_about_to_give_up(&self) -> bool {
        !self.is_leading() && self.on_timeout == OnTimeout::StartNextTerm
    }

    /// Retransmits all unanswered messages. Safe to call at any time between timeouts.
    pub fn repeat_messages(&mut self) {
        self.is_asking = self.is_only_watching();

        let leader = self.leader();
        for voter in 0..self.peers.len() {
            if self.is_leading() {
                self.retry_follower(voter);
            } else if leader == self.own || leader == voter {
                // A candidate asks every voter again. The others ask only the leader.
                let peer = &mut self.peers[voter];
                peer.expect_reply();
                peer.is_due = true;
            }
        }

        if !self.are_commands_delivered {
            self.retry_commands();
        }
    }

    /// Retransmits what a follower lacks, unless its ack may still be on the way.
    fn retry_follower(&mut self, voter: usize) {
        if !self.is_behind(voter) {
            return;
        }

        // Entries in flight may still be acknowledged, unless a whole timeout has passed without
        // an ack.
        let peer = &mut self.peers[voter];
        let is_in_flight = peer.start().is_some_and(|start| start < peer.sent);
        let lacks_entries = peer.acked < Some(self.durable.log.end());
        let is_overdue = lacks_entries && peer.is_stalled;

        // A bare commit notice needs no ack, so silence counts only while entries are missing.
        if lacks_entries {
            peer.expect_reply();
            peer.is_stalled = true;
        }

        if is_overdue || !is_in_flight {
            self.retransmit(voter);
        }
    }

    /// Queues the pending commands for retransmission, unless they are still being delivered.
    pub(crate) fn retry_commands(&mut self) {
        if !self.peers[self.leader()].is_receiving {
            self.mark_unsent();
        }
    }
}
