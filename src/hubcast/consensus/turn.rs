//! A turn: handle incoming messages, then send each voter at most one.

use std::fmt::Debug;
use std::hash::{Hash, Hasher};

use super::configuration::count_jointly;
use super::durable::Record;
use super::log::{Entry, LogPart};
use super::message::{Body, Message};
use super::peer::{Contact, Peer, Vote};
use super::{Election, Replica, Role};
use crate::limits::Limit;

/// Returns a command's size in bytes. It is not part of a replica's state, so comparisons ignore
/// it.
#[derive(Clone, Debug)]
pub(super) struct Weigher<C>(pub fn(&C) -> usize);

impl<C> PartialEq for Weigher<C> {
    fn eq(&self, _: &Weigher<C>) -> bool {
        true
    }
}

impl<C> Eq for Weigher<C> {}

impl<C> Hash for Weigher<C> {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

impl<C: Clone + Eq + Debug, S: Clone + Debug> Replica<C, S> {
    /// Handles a message from voter `from`.
    ///
    /// Messages may be dropped, duplicated or reordered. Invalid ones are ignored.
    pub fn handle_message(&mut self, from: usize, message: Message<C, S>) {
        let voters = self.peers.len();
        if from == self.own || from >= voters || !message.body.is_valid(voters) {
            return;
        }
        if self.is_from_other_list(&message) {
            return;
        }
        if self.is_dead(message.body.entries().iter()) {
            // The reply tells the sender the cluster's ID.
            return self.retransmit(from);
        }
        if message.peer > self.incarnation() {
            // The clock was set back, so this incarnation is lower than an earlier one.
            self.lose_memory(self.incarnation_above(message.peer));
        }
        self.update_incarnation(from, message.incarnation);
        if message.incarnation < self.durable.incarnations[from] {
            // The message is stale: its sender has since lost its memory. The sender may not
            // know that it had a later incarnation, so the reply tells it.
            self.retransmit(from);
            return;
        }
        self.peers[from].contact = Contact::Responsive;
        if message.peer != self.durable.incarnations[self.own] {
            // The message predates this voter's memory loss, and votes for the old incarnation do
            // not count. The reply carries the current one.
            self.retransmit(from);
            return;
        }
        for (voter, incarnation) in message.body.admissions() {
            // An admission proves that the voter has lost its memory, even if its new incarnation
            // has not been in touch.
            self.update_incarnation(voter, incarnation);
        }
        let Message {
            term,
            commit,
            is_everywhere,
            ..
        } = message;
        if term > self.durable.term && !matches!(message.body, Body::Append(_)) {
            // A voter whose journal is unverified may have led this term before. `min_term` alone
            // does not rule that out, since the clock may have been set back.
            let may_have_led = self.min_term > 0 && self.leader_of(term) == self.own;
            self.begin_term(term + if may_have_led { voters as u64 } else { 0 });
        }
        if term < self.durable.term {
            // A voter that has entered a term ignores older ones. The reply carries the current
            // term.
            self.update_commit(from, commit);
            self.retransmit(from);
            return;
        }
        if let Body::Append(part) = message.body {
            if from == self.leader_of(term) {
                self.handle_append(term, commit, is_everywhere, part);
            }
            return;
        }
        if self.is_leading() && self.peers[from].acked.is_none() {
            // Restoring an old journal may have lowered the voter's commit index. A log sent from
            // the higher index would leave a gap, and the voter would never join the term.
            self.peers[from].commit = None;
        }
        self.update_commit(from, commit);
        match message.body {
            Body::NewTerm if from == self.leader() => self.handle_vote_request(commit),
            Body::NewTerm if self.own == self.leader() => self.retransmit(from),
            Body::Vote {
                log_term,
                log,
                is_admitted,
            } if self.own == self.leader() => self.handle_vote(
                from,
                Vote {
                    log_term,
                    log,
                    is_admitted,
                },
            ),
            Body::Ack { end, commands } if self.is_leading() => {
                self.handle_ack(from, end, commit, commands);
            }
            // This voter led the term before it lost its memory, so it can never win it again.
            Body::Ack { .. } if self.own == self.leader() => self.begin_term(term + 1),
            _ => {}
        }
    }

    /// Records the commit index of a voter whose term is no later than ours. If we are the leader,
    /// we hold every entry that it has committed.
    fn update_commit(&mut self, voter: usize, commit: u64) {
        let peer = &mut self.peers[voter];
        peer.commit = peer.commit.max(Some(commit));
    }

    /// Stores a voter's higher incarnation, which invalidates replies from the old one.
    pub(super) fn update_incarnation(&mut self, voter: usize, incarnation: u64) {
        let is_present = voter < self.peers.len() && voter != self.own;
        if is_present && incarnation > self.durable.incarnations[voter] {
            self.record(Record::Incarnation { voter, incarnation });
            self.peers[voter] = Peer::new();
            if self.election == Election::Unanimous {
                self.election = Election::None;
            }
        }
    }

    /// Schedules a message with everything that a voter may be missing.
    pub(super) fn retransmit(&mut self, voter: usize) {
        let peer = &mut self.peers[voter];
        if !peer.is_receiving {
            peer.forget_sent();
            peer.is_due = true;
        }
    }

    /// Sets whether the last message to a voter is still being delivered. Until it has arrived, the
    /// voter gets no other message, and neither timeouts nor its requests cause a retransmission.
    pub(crate) fn set_receiving(&mut self, voter: usize, is_receiving: bool) {
        self.peers[voter].is_receiving = is_receiving;
    }

    /// Whether the last message to a voter is [being delivered](Replica::set_receiving) and still
    /// matters. A new term or incarnation makes it obsolete.
    pub(crate) fn is_receiving(&self, voter: usize) -> bool {
        self.peers[voter].is_receiving
    }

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
                self.append_founding();
                if self.awaits_founding() {
                    // If this commits the ID, the waiting commands go out in the same turn.
                    self.append_own();
                    self.advance_commit();
                }
                self.append_own();
                self.advance_commit();
                self.find_due_voters();
            }
            Role::Follower => {
                let leader = self.leader();
                self.peers[leader].is_due |= self.has_unsent_commands();
            }
            Role::Candidate | Role::Joining => {}
        }
        self.build_messages();
        self.hand_back_if_idle();
        self.build_messages();
        self.assert_invariants();
    }

    /// Checks the end-of-turn invariants in debug builds.
    fn assert_invariants(&self) {
        let (log, commit) = (&self.durable.log, self.durable.commit);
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
    fn has_unsent_commands(&self) -> bool {
        let mut pending = self.pending.iter();
        !pending.clone().any(|pending| pending.is_sent) && pending.any(|pending| !pending.is_sent)
    }

    /// Marks the voters that need an update from this leader.
    ///
    /// Only a quorum gets new entries immediately. The others get them in one batch at the next
    /// timeout, or sooner if they fall far behind.
    fn find_due_voters(&mut self) {
        let (end, commit) = (self.durable.log.end(), self.durable.commit);
        let quorum = self.choose_quorum();
        let is_released = |voter: &usize| commit == end && self.is_stored_by_others(*voter);
        let released: Vec<usize> = (0..self.peers.len()).filter(is_released).collect();
        for voter in 0..self.peers.len() {
            let Some(start) = self.peers[voter].start().filter(|_| voter != self.own) else {
                continue;
            };
            let is_long = self.is_long(start);
            let peer = &mut self.peers[voter];
            let is_needed = quorum.contains(&voter) || is_long;
            // New entries wait for the previous ones to commit, and travel with the commit index. A
            // voter that is far behind gets no duplicates, so its entries wait for its ack.
            let awaited = if is_long { start } else { commit };
            let has_entries = end > peer.sent && peer.sent <= awaited && !peer.is_silent();
            let has_new_commit = peer
                .acked
                .is_some_and(|acked| peer.sent_commit < commit.min(acked));
            let is_watch_over =
                peer.is_watching && peer.acked >= Some(end) && released.contains(&voter);
            peer.is_due |=
                has_entries && is_needed || has_new_commit && peer.awaits_commit || is_watch_over;
        }
    }

    /// Picks the voters whose acks will commit the log, preferring responsive ones, and among them
    /// those that sent commands and need the commit index anyway.
    fn choose_quorum(&self) -> Vec<usize> {
        if self.durable.commit == self.durable.log.end() {
            return (0..self.peers.len())
                .filter(|&voter| self.peers[voter].awaits_commit)
                .collect();
        }
        let mut voters: Vec<usize> = (0..self.peers.len()).filter(|v| *v != self.own).collect();
        if self.awaits_founding() {
            // A voter that misses the founding entry needs an admission.
            return voters;
        }
        voters.sort_by_key(|&voter| {
            let peer = &self.peers[voter];
            let is_catching_up = peer.is_receiving && peer.start() < Some(self.durable.commit);
            (
                peer.is_silent() || is_catching_up,
                !peer.awaits_commit,
                !self.durable.is_admitted(voter),
            )
        });
        let needed: Vec<usize> = self.lists().collect();
        let tally = |count: usize| {
            let acks = voters[..count]
                .iter()
                .chain([&self.own])
                .map(|&voter| (voter, self.durable.is_admitted(voter)));
            count_jointly(&needed, acks)
        };
        // Always make a second copy, even if this leader is a majority on its own.
        let count = (1..=voters.len())
            .find(|&count| tally(count).is_majority())
            .unwrap_or(voters.len());
        let others = voters[count..]
            .iter()
            .filter(|voter| self.peers[**voter].awaits_commit);
        voters[..count].iter().chain(others).copied().collect()
    }

    fn build_messages(&mut self) {
        for voter in 0..self.peers.len() {
            let peer = &mut self.peers[voter];
            if !peer.is_receiving && std::mem::take(&mut peer.is_due) && voter != self.own {
                let body = self.build_body(voter);
                let is_everywhere = matches!(&body, Body::Append(part)
                    if part.end() == self.durable.log.end() && self.is_stored_by_others(voter));
                self.peers[voter].is_watching = !is_everywhere;
                let message = Message {
                    body,
                    is_everywhere,
                    incarnation: self.durable.incarnations[self.own],
                    peer: self.durable.incarnations[voter],
                    term: self.durable.term,
                    commit: self.durable.commit,
                };
                self.outbox.push_back((voter, message));
            }
        }
    }

    /// Builds the message for a voter. It depends only on the current state, so it can be sent or
    /// retransmitted at any time.
    fn build_body(&mut self, voter: usize) -> Body<C, S> {
        match self.role() {
            Role::Leader => self.build_append(voter),
            Role::Joining | Role::Follower if voter == self.leader() => {
                self.build_body_for_leader()
            }
            Role::Candidate | Role::Joining | Role::Follower => Body::NewTerm,
        }
    }

    /// Builds an ack, a vote, or a request for the term's log.
    fn build_body_for_leader(&mut self) -> Body<C, S> {
        let is_asking = std::mem::take(&mut self.is_asking);
        if self.has_joined() && !is_asking {
            return Body::Ack {
                commands: self.take_commands(),
                end: self.durable.log.end(),
            };
        }
        match std::mem::replace(&mut self.election, Election::None) {
            Election::VoteRequested { start } => Body::Vote {
                log_term: self.durable.log_term,
                log: LogPart {
                    configuration: Some(self.durable.configuration.clone()),
                    ..self.durable.log.part(start)
                },
                is_admitted: self.durable.is_admitted(self.own),
            },
            _ => Body::NewTerm,
        }
    }

    /// Returns the commands to forward: all new ones, plus the oldest that were sent but are not in
    /// the log yet. Each ack thus makes up for a dropped one at no extra cost.
    fn take_commands(&mut self) -> Vec<C> {
        let log = &self.durable.log;
        let is_in_log = |command: &C| {
            let mut uncommitted = log.range(self.durable.commit, log.end());
            uncommitted.any(|entry| matches!(entry, Entry::Command(other) if other == command))
        };
        let (mut commands, mut bytes) = (Vec::new(), 0);
        for (index, pending) in self.pending.iter_mut().enumerate() {
            bytes += self.weigher.0(&pending.command);
            let is_cheap = index < self.limits.get(Limit::RepeatedEntries)
                && bytes <= self.limits.get(Limit::RepeatedBytes);
            let is_new = !std::mem::replace(&mut pending.is_sent, true);
            if is_new && is_cheap || (is_new || is_cheap) && !is_in_log(&pending.command) {
                commands.push(pending.command.clone());
            }
        }
        commands
    }

    /// Builds an append with a voter's unacknowledged entries, or a probe for its position.
    fn build_append(&mut self, voter: usize) -> Body<C, S> {
        let Some(start) = self.peers[voter].start() else {
            return Body::NewTerm;
        };
        let is_long = self.is_long(start);
        let log = &self.durable.log;
        let peer = &mut self.peers[voter];
        if is_long && peer.is_silent() {
            // The voter may be unreachable for a long time, and a probe is cheaper than the log.
            return Body::NewTerm;
        }
        let part = if is_long && peer.sent > start {
            // The entries are in flight, so send only the commit index.
            LogPart::empty(start)
        } else if peer.acked.is_none() && start > log.first() {
            // Include the voter's last committed entry, so that it can check that the logs agree.
            log.part(start - 1)
        } else {
            log.part(start)
        };
        peer.sent = peer.sent.max(part.end());
        peer.sent_commit = self.durable.commit.min(part.end());
        // Once everything is committed, the voter's clients are no longer waiting.
        peer.awaits_commit &= self.durable.commit < log.end();
        Body::Append(LogPart {
            configuration: Some(self.durable.configuration.clone()),
            ..part
        })
    }

    /// Whether the log from `start` on is too long to retransmit speculatively.
    pub(super) fn is_long(&self, start: u64) -> bool {
        let log = &self.durable.log;
        let entries = log.end().saturating_sub(start) as usize;
        let weights = log.range(start, log.end()).map(|entry| match entry {
            Entry::Command(command) => self.weigher.0(command),
            Entry::Admission { .. } => 0,
        });
        start < log.first()
            || self.limits.is_exceeded(Limit::RepeatedEntries, entries)
            || self.limits.is_exceeded(Limit::RepeatedBytes, weights.sum())
    }
}
