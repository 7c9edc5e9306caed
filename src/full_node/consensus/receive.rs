//! Receiving a message: checking that it is up to date, and passing it to its handler.
//!
//! A message is stale if either voter has since lost its memory, or if its term is over. Every
//! message carries the incarnations and the term, so any reply brings the sender up to date.

use std::fmt::Debug;

use super::durable::Record;
use super::message::{Body, Message};
use super::peer::{Contact, Peer};
use super::{Election, Replica, Role};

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
            // The sender's log proposes another cluster ID. The reply tells it the committed one.
            self.retransmit(from);
            return;
        }

        self.learn_incarnations(from, &message);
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

        // An admission proves that a voter has lost its memory, even if its new incarnation has
        // not been in touch.
        for (voter, incarnation) in message.body.admissions() {
            self.update_incarnation(voter, incarnation);
        }

        self.learn_term(&message);
        if message.term < self.durable.term {
            // A voter that has entered a term ignores older ones. The reply carries the current
            // term.
            self.update_commit(from, message.commit);
            self.retransmit(from);
            return;
        }

        self.dispatch_message(from, message);
    }

    /// Catches up with a message that knows a later incarnation of its sender, or of this voter.
    fn learn_incarnations(&mut self, from: usize, message: &Message<C, S>) {
        if message.peer > self.incarnation() {
            // The clock was set back, so this incarnation is lower than an earlier one.
            self.lose_memory(self.incarnation_above(message.peer));
        }
        self.update_incarnation(from, message.incarnation);
    }

    /// Leaves the current term if a message comes from a later one. An append is the exception: it
    /// needs no election, and [`handle_append`](Replica::handle_append) joins its term directly.
    fn learn_term(&mut self, message: &Message<C, S>) {
        let term = message.term;
        if term <= self.durable.term || matches!(message.body, Body::Append(_)) {
            return;
        }

        // A nonzero `min_term` means that the journal may be an old copy (see `memory.rs`). This
        // voter may then have led `term` and forgotten it, and must not give it a second log.
        // `min_term` normally skips such terms, but it comes from a clock that may have been set
        // back. So skip to this voter's next term.
        let may_have_led = self.min_term > 0 && self.leader_of(term) == self.own;
        if may_have_led {
            let next_own_term = term + self.peers.len() as u64;
            self.begin_term(next_own_term);
        } else {
            self.begin_term(term);
        }
    }

    /// Acts on a message whose incarnations and term are up to date. One that does not fit the
    /// sender's role, or this voter's, is ignored.
    ///
    /// An append may come from a later term. Any other message is from the current one.
    fn dispatch_message(&mut self, from: usize, message: Message<C, S>) {
        let Message { term, commit, .. } = message;
        let is_from_leader = from == self.leader_of(term);
        let own_role = self.role();

        if let Body::Append(part) = message.body {
            if is_from_leader {
                self.handle_append(term, commit, message.is_everywhere, part);
            }
            return;
        }

        // Until a voter joins the term, believe its latest commit index rather than its highest,
        // because restoring an old journal may have lowered it. A log sent from the higher index
        // would leave a gap, and the voter would never join.
        let has_sender_joined = self.peers[from].acked.is_some();
        if own_role == Role::Leader && !has_sender_joined {
            self.peers[from].commit = None;
        }
        self.update_commit(from, commit);

        let is_own_term = matches!(own_role, Role::Candidate | Role::Leader);
        match message.body {
            Body::NewTerm if is_from_leader => self.handle_vote_request(commit),
            // The sender wants the log. A candidate has none yet, and asks for a vote instead.
            Body::NewTerm if is_own_term => self.retransmit(from),
            Body::Vote(vote) if is_own_term => self.handle_vote(from, vote),
            Body::Ack { end, commands } if own_role == Role::Leader => {
                self.handle_ack(from, end, commit, commands);
            }
            // An ack for a mere candidate shows that it led the term before it lost its memory. It
            // can never win that term again.
            Body::Ack { .. } if own_role == Role::Candidate => self.begin_term(term + 1),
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
        let is_peer = voter < self.peers.len() && voter != self.own;
        if is_peer && incarnation > self.durable.incarnations[voter] {
            self.record(Record::Incarnation { voter, incarnation });
            self.peers[voter] = Peer::new();
            if self.election == Election::Unanimous {
                self.election = Election::None;
            }
        }
    }
}
