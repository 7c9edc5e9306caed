//! Building the outgoing messages.
//!
//! Handlers never send anything themselves: they mark a voter as *due*. Its message is built from
//! the state at the end of the turn, so one message replies to any number of inputs.

use std::fmt::Debug;
use std::hash::{Hash, Hasher};

use super::log::{Entry, LogPart};
use super::message::{Body, Message, Vote};
use super::{Election, Replica, Role};
use crate::limits::Limit;

/// Returns a command's size in bytes. It is not part of a replica's state, so comparisons ignore
/// it.
#[derive(Clone, Debug)]
pub(super) struct Weigher<C>(pub fn(&C) -> usize);

impl<C> Weigher<C> {
    fn weigh(&self, command: &C) -> usize {
        (self.0)(command)
    }
}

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

    /// Queues one message for each voter that is due one. A voter that is still receiving a long
    /// message stays due.
    pub(super) fn build_messages(&mut self) {
        for voter in 0..self.peers.len() {
            let peer = &mut self.peers[voter];
            if peer.is_receiving || !peer.is_due {
                continue;
            }
            peer.is_due = false;

            if voter != self.own {
                let message = self.build_message(voter);
                self.outbox.push_back((voter, message));
            }
        }
    }

    fn build_message(&mut self, voter: usize) -> Message<C, S> {
        let body = self.build_body(voter);

        // If the others have the whole log and this message completes the voter's copy, the voter
        // can stop monitoring the leader.
        let completes_log =
            matches!(&body, Body::Append(part) if part.end() == self.durable.log.end());
        let is_everywhere = completes_log && self.is_stored_by_others(voter);
        self.peers[voter].is_watching = !is_everywhere;

        Message {
            body,
            is_everywhere,
            incarnation: self.durable.incarnations[self.own],
            peer: self.durable.incarnations[voter],
            term: self.durable.term,
            commit: self.durable.commit,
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
        // A follower normally acks. But the leader need not reply to an ack, so one that wants to
        // know whether the log is everywhere sends `NewTerm`, which requests an append.
        let is_asking = std::mem::take(&mut self.is_asking);
        if self.has_joined() && !is_asking {
            return Body::Ack {
                commands: self.take_commands(),
                end: self.durable.log.end(),
            };
        }

        // A vote can be long, so each request gets only one.
        let election = std::mem::replace(&mut self.election, Election::None);
        match election {
            Election::VoteRequested { start } => Body::Vote(Vote {
                log_term: self.durable.log_term,
                log: LogPart {
                    configuration: Some(self.durable.configuration.clone()),
                    ..self.durable.log.part(start)
                },
                is_admitted: self.durable.is_admitted(self.own),
            }),
            _ => Body::NewTerm,
        }
    }

    /// Returns the commands to forward: all new ones, plus the oldest that were sent but are not in
    /// the log yet. Each ack thus makes up for a dropped one at no extra cost.
    fn take_commands(&mut self) -> Vec<C> {
        let mut commands = Vec::new();
        let mut bytes = 0;
        for (index, pending) in self.pending.iter_mut().enumerate() {
            let is_new = !pending.is_sent;
            pending.is_sent = true;

            // The oldest commands are cheap to repeat, up to a limit on their number and size.
            bytes += self.weigher.weigh(&pending.command);
            let is_cheap = index < self.limits.get(Limit::RepeatedEntries)
                && bytes <= self.limits.get(Limit::RepeatedBytes);

            // A command in this voter's log has reached the leader, and need not be sent again. A
            // timeout makes all commands count as new, so even a new one may be there. The search
            // is skipped only if the command is both new and cheap.
            let should_send = if is_new {
                is_cheap || !self.durable.has_uncommitted(&pending.command)
            } else {
                is_cheap && !self.durable.has_uncommitted(&pending.command)
            };
            if should_send {
                commands.push(pending.command.clone());
            }
        }
        commands
    }

    /// Builds an append with a voter's unacknowledged entries, or a probe for its position.
    ///
    /// The probe is a [`NewTerm`](Body::NewTerm), which makes the voter reply with its commit
    /// index.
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
        if self.durable.commit >= log.end() {
            peer.awaits_commit = false;
        }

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
            Entry::Command(command) => self.weigher.weigh(command),
            Entry::Admission { .. } => 0,
        });

        // Entries that have been compacted would have to travel as a snapshot.
        start < log.first()
            || self.limits.is_exceeded(Limit::RepeatedEntries, entries)
            || self.limits.is_exceeded(Limit::RepeatedBytes, weights.sum())
    }
}
