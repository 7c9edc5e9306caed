//! A turn: messages arrive, and at its end each voter gets at most one message.

use std::fmt::Debug;
use std::hash::{Hash, Hasher};

use super::Replica;
use super::configuration::count_jointly;
use super::durable::Record;
use super::log::{Entry, LogPart};
use super::message::{Body, Message};
use super::peer::{Peer, Vote};
use crate::limits::Limit;

/// Returns the size of a command in bytes. It is no part of a replica's state, so comparisons ignore
/// it.
#[derive(Clone, Debug)]
pub(super) struct Scale<C>(pub fn(&C) -> usize);

impl<C> PartialEq for Scale<C> {
    fn eq(&self, _: &Scale<C>) -> bool {
        true
    }
}

impl<C> Eq for Scale<C> {}

impl<C> Hash for Scale<C> {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

impl<C: Clone + Eq + Debug, S: Clone + Debug> Replica<C, S> {
    /// Handles a message from the voter with the index `from`.
    ///
    /// Messages may be lost, duplicated and reordered. An invalid message changes nothing.
    pub fn handle_message(&mut self, from: usize, message: Message<C, S>) {
        let voters = self.peers.len();
        if from == self.own || from >= voters || !message.body.is_valid(voters) {
            return;
        }
        if self.is_dead(message.body.entries().iter()) {
            // The answer brings the sender the cluster's ID.
            return self.send_again(from);
        }
        if message.peer > self.incarnation() {
            // The clock was set back, so this incarnation is below an earlier one.
            self.lose_memory(self.incarnation_above(message.peer));
        }
        self.update_incarnation(from, message.incarnation);
        if message.incarnation < self.durable.incarnations[from] {
            // The message is void, because the voter has lost its memory since then. The voter may not
            // know that it had a later incarnation. The answer names it.
            self.send_again(from);
            return;
        }
        self.peers[from].is_silent = false;
        self.peers[from].is_away = false;
        if message.peer != self.durable.incarnations[self.own] {
            // The message is for the time before this voter lost its memory. A vote for that
            // incarnation does not count for this one. The answer names the present one.
            self.send_again(from);
            return;
        }
        for (voter, incarnation) in message.body.admissions() {
            // An admission in the log proves that the voter has lost its memory, even if no
            // message of its new incarnation has arrived here.
            self.update_incarnation(voter, incarnation);
        }
        let Message {
            term,
            commit,
            is_everywhere,
            ..
        } = message;
        if term > self.durable.term && !matches!(message.body, Body::Append(_)) {
            // A voter with an unproven memory may have led this term before. `min_term` alone does
            // not rule that out, since the clock may have been set back.
            let may_have_led = self.min_term > 0 && self.leader_of(term) == self.own;
            self.begin_term(term + if may_have_led { voters as u64 } else { 0 });
        }
        if term < self.durable.term {
            // A voter that takes part in a term does nothing for older ones. The answer names the
            // present term.
            self.update_commit(from, commit);
            self.send_again(from);
            return;
        }
        if let Body::Append(part) = message.body {
            if from == self.leader_of(term) {
                self.handle_append(term, commit, is_everywhere, part);
            }
            return;
        }
        if self.is_leading() && self.peers[from].acked.is_none() {
            // An old copy of the voter's journal may have lowered its commit index. A log sent from
            // the higher index would leave a gap, and the voter would never join the term.
            self.peers[from].commit = None;
        }
        self.update_commit(from, commit);
        match message.body {
            Body::NewTerm if from == self.leader() => self.handle_vote_request(commit),
            Body::NewTerm if self.own == self.leader() => self.send_again(from),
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
            _ => {}
        }
    }

    /// Stores the commit index of another voter, which is not in a later term than this one. So if
    /// this replica leads, it has the same committed entries.
    fn update_commit(&mut self, voter: usize, commit: u64) {
        let peer = &mut self.peers[voter];
        peer.commit = peer.commit.max(Some(commit));
    }

    /// Stores a higher incarnation of another voter. The answers of the earlier one are void.
    fn update_incarnation(&mut self, voter: usize, incarnation: u64) {
        let is_present = voter < self.peers.len() && voter != self.own;
        if is_present && incarnation > self.durable.incarnations[voter] {
            self.record(Record::Incarnation { voter, incarnation });
            self.peers[voter] = Peer::new();
            self.is_elected_by_all = false;
        }
    }

    /// Sends a voter at the end of the turn everything that it may lack.
    pub(super) fn send_again(&mut self, voter: usize) {
        let peer = &mut self.peers[voter];
        if !peer.is_receiving {
            peer.send_again();
            peer.is_due = true;
        }
    }

    /// Says whether the caller is still delivering the last message to a voter. Meanwhile that voter
    /// gets no other message, and neither timeouts nor its questions cause a retransmission.
    pub(crate) fn set_receiving(&mut self, voter: usize, is_receiving: bool) {
        self.peers[voter].is_receiving = is_receiving;
    }

    /// Whether the last message to a voter is [being delivered](Replica::set_receiving) and still
    /// matters. A new term or incarnation makes it obsolete.
    pub(crate) fn is_receiving(&self, voter: usize) -> bool {
        self.peers[voter].is_receiving
    }

    /// Ends a turn: decides what the inputs since the last turn lead to.
    ///
    /// Then take all [records](Replica::poll_record) and store them, and only after that take the
    /// [messages](Replica::poll_transmit) and the [committed](Replica::poll_committed) commands.
    pub fn end_turn(&mut self) {
        if self.own == self.leader() && !self.is_leading() {
            self.try_to_lead();
        }
        if self.is_leading() {
            self.append_founding();
            if self.awaits_founding() {
                // If this commits the ID, the commands that waited for it leave in the same turn.
                self.append_own();
                self.advance_commit();
            }
            self.append_own();
            self.advance_commit();
            self.find_due_voters();
        } else if self.has_joined() && self.has_unsent_commands() {
            let leader = self.leader();
            self.peers[leader].is_due = true;
        }
        self.write_messages();
        self.return_lead();
        self.write_messages();
        self.assert_invariants();
    }

    /// Checks what must hold at the end of a turn, in debug builds.
    fn assert_invariants(&self) {
        let (log, commit) = (&self.durable.log, self.durable.commit);
        let snapshot = log.snapshot().map_or(0, |snapshot| snapshot.index);
        debug_assert!([log.first(), snapshot, commit, log.end()].is_sorted());
        debug_assert!(self.durable.log_term <= Some(self.durable.term));
        let limits = [Limit::PendingCommands, Limit::WaitingRequests];
        debug_assert!(
            self.pending.len() <= limits.map(|limit| self.limits.get(limit)).iter().sum()
        );
        debug_assert!(self.peers.iter().all(|peer| peer.acked <= Some(log.end())));
    }

    /// Whether this voter has to send commands to the leader now.
    ///
    /// While earlier commands are on their way, new ones wait for the next ack, which the leader's
    /// next entries elicit. So a busy voter sends one message per round trip (Nagle's algorithm,
    /// RFC 896).
    fn has_unsent_commands(&self) -> bool {
        let mut pending = self.pending.iter();
        !pending.clone().any(|pending| pending.is_sent) && pending.any(|pending| !pending.is_sent)
    }

    /// Finds the voters for which this leader has something new.
    ///
    /// Only as many voters as decide get new entries at once. The others get them with the next
    /// timeout, all together, or sooner if they lack many.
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
            // New entries wait until the last ones are committed, and are sent with this news. To a
            // voter that lacks many, they are not repeated. So they wait for its ack.
            let awaited = if is_long { start } else { commit };
            let has_entries = end > peer.sent && peer.sent <= awaited && !peer.is_silent;
            let has_news = peer
                .acked
                .is_some_and(|acked| peer.sent_commit < commit.min(acked));
            let is_watch_over =
                peer.is_watching && peer.acked >= Some(end) && released.contains(&voter);
            peer.is_due |= has_entries && is_needed || has_news && peer.wants_news || is_watch_over;
        }
    }

    /// The voters whose acks this leader needs to commit its log: those that have sent commands
    /// and want news anyway, then those that answer.
    fn choose_quorum(&self) -> Vec<usize> {
        if self.durable.commit == self.durable.log.end() {
            let voters = 0..self.peers.len();
            return voters
                .filter(|&voter| self.peers[voter].wants_news)
                .collect();
        }
        let mut voters: Vec<usize> = (0..self.peers.len()).filter(|v| *v != self.own).collect();
        voters.sort_by_key(|&voter| {
            let peer = &self.peers[voter];
            let is_catching_up = peer.is_receiving && peer.start() < Some(self.durable.commit);
            (
                peer.is_silent || is_catching_up,
                !peer.wants_news,
                !self.durable.is_admitted(voter),
            )
        });
        let configuration = &self.durable.configuration;
        let needed: Vec<usize> = configuration.needed(self.durable.commit).collect();
        let answers = |count: usize| {
            let chosen = voters[..count].iter().chain([&self.own]);
            let answers = chosen.map(|&voter| (voter, self.durable.is_admitted(voter)));
            count_jointly(&needed, answers)
        };
        // There is always a second copy, also where this leader has a majority alone.
        let mut counts = 1..=voters.len();
        let count = counts.find(|&count| answers(count).is_majority());
        let count = count.unwrap_or(voters.len());
        let with_news = |voter: &&usize| self.peers[**voter].wants_news;
        let others = voters[count..].iter().filter(with_news);
        voters[..count].iter().chain(others).copied().collect()
    }

    /// Writes a message to each voter that gets one.
    fn write_messages(&mut self) {
        for voter in 0..self.peers.len() {
            let peer = &mut self.peers[voter];
            if !peer.is_receiving && std::mem::take(&mut peer.is_due) && voter != self.own {
                let body = self.write_body(voter);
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

    /// The message for a voter. It depends only on the present state, so it may be sent at any
    /// time, and again at any time.
    fn write_body(&mut self, voter: usize) -> Body<C, S> {
        if self.is_leading() {
            return self.write_append(voter);
        }
        if voter != self.leader() {
            return Body::NewTerm;
        }
        let is_asking = std::mem::take(&mut self.is_asking);
        if self.has_joined() && !is_asking {
            return Body::Ack {
                commands: self.take_commands(),
                end: self.durable.log.end(),
            };
        }
        match self.vote_start.take() {
            Some(start) => Body::Vote {
                log_term: self.durable.log_term,
                log: LogPart {
                    configuration: self.unusual_configuration(),
                    ..self.durable.log.part(start)
                },
                is_admitted: self.durable.is_admitted(self.own),
            },
            None => Body::NewTerm,
        }
    }

    /// The commands for the leader: all new ones, and the oldest of those that were sent and are not
    /// in the log yet. So each ack replaces a lost one at no cost.
    fn take_commands(&mut self) -> Vec<C> {
        let log = &self.durable.log;
        let is_in_log = |command: &C| {
            let mut uncommitted = log.range(self.durable.commit, log.end());
            uncommitted.any(|entry| matches!(entry, Entry::Command(other) if other == command))
        };
        let (mut commands, mut bytes) = (Vec::new(), 0);
        for (index, pending) in self.pending.iter_mut().enumerate() {
            bytes += self.scale.0(&pending.command);
            let is_cheap = index < self.limits.get(Limit::RepeatedEntries)
                && bytes <= self.limits.get(Limit::RepeatedBytes);
            let is_new = !std::mem::replace(&mut pending.is_sent, true);
            if is_new && is_cheap || (is_new || is_cheap) && !is_in_log(&pending.command) {
                commands.push(pending.command.clone());
            }
        }
        commands
    }

    /// The entries that a voter has not acknowledged, or the question how much it has.
    fn write_append(&mut self, voter: usize) -> Body<C, S> {
        let configuration = self.unusual_configuration();
        let Some(start) = self.peers[voter].start() else {
            return Body::NewTerm;
        };
        let is_long = self.is_long(start);
        let log = &self.durable.log;
        let peer = &mut self.peers[voter];
        if is_long && peer.is_silent {
            // The voter may be unreachable for a long time. A question costs less than the log.
            return Body::NewTerm;
        }
        let part = if is_long && peer.sent > start {
            // The entries are in flight. This is only the news that some of them are committed.
            LogPart::empty(start)
        } else if peer.acked.is_none() && start > log.first() {
            // The last committed entry of the voter shows it whether its log is still the same.
            log.part(start - 1)
        } else {
            log.part(start)
        };
        peer.sent = peer.sent.max(part.end());
        peer.sent_commit = self.durable.commit.min(part.end());
        // The news of a commit ends the wait of the voter's clients.
        peer.wants_news &= self.durable.commit < log.end();
        Body::Append(LogPart {
            configuration,
            ..part
        })
    }

    /// Whether the log from `start` on is too long to be sent again without need.
    pub(super) fn is_long(&self, start: u64) -> bool {
        let log = &self.durable.log;
        let entries = log.end().saturating_sub(start) as usize;
        let weights = log.range(start, log.end()).map(|entry| match entry {
            Entry::Command(command) => self.scale.0(command),
            Entry::Admission { .. } => 0,
        });
        start < log.first()
            || self.limits.is_exceeded(Limit::RepeatedEntries, entries)
            || self.limits.is_exceeded(Limit::RepeatedBytes, weights.sum())
    }
}
