//! The work of a term: the leader appends commands, and the voters acknowledge them.

use std::fmt::Debug;

use super::configuration::{Configuration, count_jointly};
use super::durable::Record;
use super::log::{Entry, LogPart};
use super::{Committed, Founding, Replica, Tally};
use crate::limits::Limit;

impl<C: Clone + Eq + Debug, S: Clone + Debug> Replica<C, S> {
    /// Replaces the log by that of the leader of `term`, from the start of `part` on.
    pub(super) fn take_log(&mut self, term: u64, mut part: LogPart<C, S>) {
        let configuration = Configuration::new(self.peers.len());
        part.configuration.get_or_insert(configuration);
        // A snapshot of entries that are committed here brings nothing new.
        let commit = self.durable.commit;
        part.snapshot = part.snapshot.filter(|snapshot| snapshot.index > commit);
        if let Some(snapshot) = &part.snapshot {
            self.committed.push_back(Committed::Snapshot {
                index: snapshot.index,
                state: snapshot.state.clone(),
                unresolved: self
                    .pending
                    .drain(..)
                    .map(|pending| pending.command)
                    .collect(),
            });
        }
        self.record(Record::Log { term, part });
        // A vote that is still being delivered is no longer needed.
        let leader = self.leader();
        self.peers[leader].is_receiving = false;
        // The commands of this voter may be missing in the new log.
        self.propose_again();
        self.is_patient = true;
    }

    /// Handles the log of the leader of `term`, which has committed `commit` entries.
    /// `is_everywhere` says whether all others store it.
    pub(super) fn handle_append(
        &mut self,
        term: u64,
        commit: u64,
        is_everywhere: bool,
        part: LogPart<C, S>,
    ) {
        let is_new_term = self.durable.log_term < Some(term);
        // In a new term only committed entries are certain to be the same as the leader's. So the
        // first message of a term replaces everything else at once. If a part of an older log
        // remained, it would pass for a part of the new one.
        let held = match is_new_term {
            true => self.durable.commit,
            false => self.durable.log.end(),
        };
        let has_gap = part.snapshot.is_none() && part.start > held;
        if has_gap {
            return;
        }
        if is_new_term && self.is_contradicted_by(&part) {
            // The others go on without these entries, so this voter does, too.
            self.lose_memory(self.incarnation_above(self.incarnation()));
            return self.send_again(self.leader_of(term));
        }
        let has_entries = !part.entries.is_empty();
        let end = self.durable.log.end();
        // A late message may be about a shorter log.
        let was_watching = self.is_watching;
        self.is_watching = !(is_everywhere && (is_new_term || part.end() >= end));
        if is_new_term {
            self.begin_term_as_voter(term);
            self.take_log(term, part);
        } else if part.snapshot.is_some() && part.start > end {
            self.take_log(term, part);
        } else if part.end() > end {
            // Within a term the log only grows, so a shorter one is an older message.
            let new = part.entries.into_iter().skip((end - part.start) as usize);
            self.record(Record::Entries(new.collect()));
        }
        let commit = commit.min(self.durable.log.end());
        let is_news = commit > self.durable.commit;
        if is_news {
            self.commit(commit);
            self.is_patient = true;
        }
        // A leader that answers is alive, and a watch needs nothing else.
        self.is_patient |= self.is_only_watching();
        // The mere news of a commit, or of the end of the watch, needs no ack. A message without any
        // news is a question.
        let is_news = is_news || was_watching && !self.is_watching;
        if is_new_term || has_entries || !is_news {
            let leader = self.leader();
            self.peers[leader].is_due = true;
        }
    }

    /// Whether the log of a later term lacks entries that are committed here. None does,
    /// unless a majority of the voters had lost them.
    pub(super) fn is_contradicted_by(&self, part: &LogPart<C, S>) -> bool {
        let commit = self.durable.commit;
        let log = &self.durable.log;
        let start = part.start.max(log.first());
        let theirs = part.entries.iter().skip((start - part.start) as usize);
        let own = log.range(start, commit);
        part.end() < commit || own.zip(theirs).any(|(own, theirs)| own != theirs)
    }

    /// Takes part in a term whose leader has already sent its log, so no vote is needed.
    fn begin_term_as_voter(&mut self, term: u64) {
        if term > self.durable.term {
            self.enter_term(term);
        }
        self.vote_start = None;
    }

    /// Handles an ack of this leader's own term. Acks of older terms do not count: the next
    /// leader might replace entries that only they cover.
    pub(super) fn handle_ack(&mut self, from: usize, end: u64, commit: u64, commands: Vec<C>) {
        let peer = &mut self.peers[from];
        let has_flight = peer.sent > end;
        let is_repeated = commands.is_empty() && peer.acked >= Some(end);
        if is_repeated && !has_flight && commit < self.durable.commit {
            // The voter asks again, so the news of a commit may be lost. While entries are in
            // flight, their ack leads to the news. An answer with these entries would elicit
            // another such ack, and so on for as long as there are new commits.
            peer.sent_commit = commit;
            peer.wants_news = true;
        }
        peer.is_stalled &= peer.acked >= Some(end);
        // An ack that was overtaken by a later one is lower.
        peer.acked = peer.acked.max(Some(end.min(self.durable.log.end())));
        peer.wants_news |= !commands.is_empty();
        self.append_commands(commands, commit);
    }

    /// Appends those of a voter's commands that are not in the log yet.
    ///
    /// The voter sent them when it had committed `commit` entries, and none of the commands was
    /// among these. So only the entries from there on have to be searched. If some of them were
    /// dropped, the commands are ignored. The voter repeats them with a higher commit index.
    fn append_commands(&mut self, commands: Vec<C>, commit: u64) {
        let log = &self.durable.log;
        if commit < log.first() || self.is_log_full() {
            return;
        }
        let mut entries: Vec<Entry<C>> = Vec::new();
        for command in commands {
            let entry = Entry::Command(command);
            let is_in_log = log.range(commit, log.end()).any(|other| *other == entry);
            if !is_in_log && !entries.contains(&entry) {
                entries.push(entry);
            }
        }
        if self.awaits_founding() {
            // The commands wait with this leader's own.
            for entry in entries {
                if let Entry::Command(command) = entry {
                    self.propose(command);
                }
            }
        } else if !entries.is_empty() {
            self.record(Record::Entries(entries));
        }
    }

    /// Whether so many entries are uncommitted that new commands have to wait.
    fn is_log_full(&self) -> bool {
        let uncommitted = self.durable.log.end() - self.durable.commit;
        self.limits
            .is_reached(Limit::UncommittedEntries, uncommitted as usize)
    }

    /// Appends the commands of the leader's own clients, and an admission for each voter that has
    /// lost its memory.
    ///
    /// So the first message of a term already has the admissions of all that have voted for it. A
    /// voter that stores them ignores older messages of these voters.
    pub(super) fn append_own(&mut self) {
        if !self.is_log_full() && !self.awaits_founding() {
            let pending = self.pending.iter_mut().filter(|pending| !pending.is_sent);
            let commands = pending.map(|pending| {
                pending.is_sent = true;
                pending.command.clone()
            });
            let commands = commands.collect();
            self.append_commands(commands, self.durable.commit);
        }
        for voter in 0..self.peers.len() {
            let incarnation = self.durable.incarnations[voter];
            let admission = Entry::Admission { voter, incarnation };
            let log = &self.durable.log;
            let mut uncommitted = log.range(self.durable.commit, log.end());
            let is_in_log =
                self.durable.is_admitted(voter) || uncommitted.any(|entry| *entry == admission);
            drop(uncommitted);
            if !is_in_log {
                self.record(Record::Entries(vec![admission]));
            }
        }
        let configuration = &self.durable.configuration;
        if !configuration.former.is_empty() && configuration.start == self.durable.log.end() {
            // The former configurations are needed until an entry of this one is committed. This
            // entry changes nothing else.
            self.record(Record::Entries(vec![Entry::Admission {
                voter: self.own,
                incarnation: self.incarnation(),
            }]));
        }
    }

    /// The voters that store the log of this leader up to `end`.
    pub(super) fn count_acks(&self, end: u64) -> Tally {
        let voters = 0..self.peers.len();
        let voters = voters.filter(|&voter| self.acked(voter) >= Some(end));
        let voters = voters.map(|voter| (voter, self.durable.is_admitted(voter)));
        let configuration = &self.durable.configuration;
        let needed: Vec<usize> = configuration.needed(self.durable.commit).collect();
        count_jointly(&needed, voters)
    }

    /// The end of the log that a voter stores, as far as this leader has its ack.
    fn acked(&self, voter: usize) -> Option<u64> {
        match voter == self.own {
            true => Some(self.durable.log.end()),
            false => self.peers[voter].acked,
        }
    }

    /// Whether all others except one voter store the whole log of this leader.
    pub(super) fn is_stored_by_others(&self, except: usize) -> bool {
        let end = self.durable.log.end();
        let mut others = (0..self.peers.len()).filter(|voter| *voter != except);
        end == 0 || others.all(|voter| self.acked(voter) >= Some(end))
    }

    /// Whether another voter stores the log of this leader up to `end`, or none answers.
    ///
    /// Every majority of three or more voters has a second copy. But the first one of two voters
    /// has a majority alone, and a committed entry would be lost with its memory.
    fn has_second_copy(&self, end: u64) -> bool {
        let others = self.peers.iter().enumerate();
        let mut others = others.filter(|(voter, _)| *voter != self.own);
        let is_stored = others.clone().any(|(_, peer)| peer.acked >= Some(end));
        is_stored || others.all(|(_, peer)| peer.is_away)
    }

    /// Commits the entries that enough voters store.
    pub(super) fn advance_commit(&mut self) {
        let is_enough = |end| {
            let tally = self.count_acks(end);
            // Acks of voters that do not count are enough only if all voters have begun the term
            // together. Otherwise one of them may have a newer log by now, from a leader that it
            // had elected before it lost its memory.
            let is_decided = tally.is_majority() || self.is_elected_by_all && tally.is_complete();
            is_decided && self.has_second_copy(end)
        };
        let ends = (0..self.peers.len()).filter_map(|voter| self.acked(voter));
        let ends = ends.filter(|&end| end > self.durable.commit && is_enough(end));
        // This log has all entries that were committed in earlier terms. So what is committed at
        // another voter is committed here, too.
        let commits = self.peers.iter().filter_map(|peer| peer.commit);
        let commits = commits.filter(|commit| *commit <= self.durable.log.end());
        let commit = ends.chain(commits).max().unwrap_or(0);
        if commit > self.durable.commit {
            self.commit(commit);
        }
    }

    /// Commits all entries below `commit`, and hands their commands to the caller.
    pub(super) fn commit(&mut self, commit: u64) {
        let start = self.durable.commit;
        for (entry, index) in self.durable.log.range(start, commit).zip(start..) {
            if let Entry::Command(command) = entry {
                let command = command.clone();
                self.pending.retain(|pending| pending.command != command);
                self.committed
                    .push_back(Committed::Command { index, command });
            } else if let Some(id) = entry.cluster() {
                self.founding = Founding::Founded(id);
            }
        }
        self.record(Record::Commit(commit));
    }
}
