//! Normal operation: the leader appends commands, and the followers acknowledge them.

use std::fmt::Debug;

use super::configuration::{Configuration, count_jointly};
use super::durable::Record;
use super::log::{Entry, LogPart};
use super::{Committed, Contact, Election, Founding, OnTimeout, Replica, Tally};
use crate::limits::Limit;

impl<C: Clone + Eq + Debug, S: Clone + Debug> Replica<C, S> {
    /// Adopts the log from `term`'s leader, starting where `part` starts.
    pub(super) fn adopt_log(&mut self, term: u64, mut part: LogPart<C, S>) {
        let configuration = Configuration::new(self.peers.len());
        part.configuration.get_or_insert(configuration);

        // A snapshot of entries that are already committed here adds nothing.
        let commit = self.durable.commit;
        part.snapshot = part.snapshot.filter(|snapshot| snapshot.index > commit);
        if let Some(snapshot) = &part.snapshot {
            // A snapshot does not list its commands, so only the caller can tell which of the
            // pending ones it includes.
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

        // The new log may be missing this voter's commands.
        self.mark_unsent();
        self.on_timeout = OnTimeout::Retransmit;
        self.needed_voters = None;
    }

    /// Handles entries from the leader of `term`.
    ///
    /// `commit` is the leader's commit index, and `is_everywhere` says whether all other voters
    /// store its whole log. Entries that would leave a gap are ignored, and retransmitted later.
    pub(super) fn handle_append(
        &mut self,
        term: u64,
        commit: u64,
        is_everywhere: bool,
        part: LogPart<C, S>,
    ) {
        let is_new_term = self.durable.log_term < Some(term);

        // In a new term, only committed entries are certain to match the leader's, so the first
        // message replaces all the others at once. Leftovers from an older log would be mistaken
        // for part of the new one.
        let matching_end = if is_new_term {
            self.durable.commit
        } else {
            self.durable.log.end()
        };
        let has_gap = part.snapshot.is_none() && part.start > matching_end;
        if has_gap {
            return;
        }

        if is_new_term && self.is_contradicted_by(&part) {
            // The others have moved on without entries that are committed here. This voter can
            // only follow them by starting afresh.
            self.lose_memory(self.incarnation_above(self.incarnation()));
            self.retransmit(self.leader_of(term));
            return;
        }

        // Keep monitoring the leader until all voters store the log (see "Quiescence" in `mod.rs`).
        // A delayed message may announce that for a shorter log than this voter now has, which says
        // nothing about the later entries.
        let was_watching = self.is_watching;
        let is_current = is_new_term || part.end() >= self.durable.log.end();
        self.is_watching = !(is_everywhere && is_current);
        let has_stopped_watching = was_watching && !self.is_watching;

        let has_entries = !part.entries.is_empty();
        if is_new_term {
            self.join_term(term);
            self.adopt_log(term, part);
        } else {
            self.store_new_entries(term, part);
        }

        let commit = commit.min(self.durable.log.end());
        let has_new_commit = commit > self.durable.commit;
        if has_new_commit {
            self.commit(commit);
        }

        // Progress postpones an election. A voter that is only monitoring needs no more than a
        // sign of life.
        if has_new_commit || self.is_only_watching() {
            self.on_timeout = OnTimeout::Retransmit;
        }

        // A message that only advances the commit index or ends the monitoring needs no ack. One
        // with nothing new is a probe, which does.
        let is_notice = has_new_commit || has_stopped_watching;
        if is_new_term || has_entries || !is_notice {
            let leader = self.leader();
            self.peers[leader].is_due = true;
        }
    }

    /// Stores whatever `part` adds to the log of a term that this voter has already joined. Within
    /// a term the log only grows, so a part that ends earlier is just stale.
    fn store_new_entries(&mut self, term: u64, part: LogPart<C, S>) {
        let end = self.durable.log.end();
        if part.snapshot.is_some() && part.start > end {
            // The leader has compacted entries that this voter lacks.
            self.adopt_log(term, part);
        } else if part.end() > end {
            let already_stored = (end - part.start) as usize;
            let entries = part.entries.into_iter().skip(already_stored).collect();
            self.record(Record::Entries(entries));
        }
    }

    /// Whether a later term's log lacks entries that are committed here. That happens only if a
    /// majority lost them.
    pub(super) fn is_contradicted_by(&self, part: &LogPart<C, S>) -> bool {
        let commit = self.durable.commit;
        let log = &self.durable.log;

        // Compare from the first index that both logs still hold.
        let start = part.start.max(log.first());
        let theirs = part.entries.iter().skip((start - part.start) as usize);
        let own = log.range(start, commit);
        part.end() < commit || own.zip(theirs).any(|(own, theirs)| own != theirs)
    }

    /// Joins a term whose leader has already sent its log, so no vote is needed.
    fn join_term(&mut self, term: u64) {
        if term > self.durable.term {
            self.enter_term(term);
        }
        self.election = Election::None;
    }

    /// Handles an ack from the current term. Older acks do not count, because the next leader could
    /// still overwrite the entries they cover.
    ///
    /// The voter stores the log up to `end`, and `commit` is its own commit index.
    pub(super) fn handle_ack(&mut self, from: usize, end: u64, commit: u64, commands: Vec<C>) {
        let peer = &mut self.peers[from];
        let is_in_flight = peer.sent > end;
        let is_duplicate = commands.is_empty() && peer.acked >= Some(end);
        if is_duplicate && !is_in_flight && commit < self.durable.commit {
            // The voter repeats its ack and its commit index is behind, so the message with the new
            // index was probably dropped. Send the index again.
            //
            // Not while entries are in flight, though. The reply would repeat them, the voter would
            // ack both copies, and the second ack would look like another retry.
            peer.sent_commit = commit;
            peer.awaits_commit = true;
        }

        if peer.acked < Some(end) {
            peer.is_stalled = false;
        }
        // Acks can arrive out of order.
        let stored = end.min(self.durable.log.end());
        peer.acked = peer.acked.max(Some(stored));

        if !commands.is_empty() {
            peer.awaits_commit = true;
        }
        self.append_commands(commands, commit);
    }

    /// Appends a voter's commands, skipping any already in the log.
    ///
    /// When the voter sent them, its commit index was `commit` and they were still pending, so only
    /// later entries need searching. If some of those have been compacted, the search could miss a
    /// duplicate, which the state machine then skips. Dropping the commands instead could starve a
    /// slow voter: if two compactions happen in each round trip, its index is always too old.
    ///
    /// A full log drops the commands.
    fn append_commands(&mut self, commands: Vec<C>, commit: u64) {
        if self.is_log_full() {
            return;
        }

        let log = &self.durable.log;
        let mut entries: Vec<Entry<C>> = Vec::new();
        for command in commands {
            let entry = Entry::Command(command);
            let is_in_log = log.range(commit, log.end()).any(|other| *other == entry);
            if !is_in_log && !entries.contains(&entry) {
                entries.push(entry);
            }
        }

        if self.awaits_founding() {
            // No command enters the log before the cluster has an ID, so these wait along with
            // this leader's own.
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

    /// Appends the commands from this leader's clients, and the admissions that are due.
    pub(super) fn append_own(&mut self) {
        self.append_pending();
        self.append_admissions();
        self.append_configuration_change();
    }

    /// Appends the new commands from this leader's clients, unless commands have to wait.
    fn append_pending(&mut self) {
        if self.is_log_full() || self.awaits_founding() {
            return;
        }

        let mut commands = Vec::new();
        for pending in &mut self.pending {
            if !pending.is_sent {
                pending.is_sent = true;
                commands.push(pending.command.clone());
            }
        }
        self.append_commands(commands, self.durable.commit);
    }

    /// Appends an admission for each voter that awaits one, unless it is in the log already.
    fn append_admissions(&mut self) {
        for voter in 0..self.peers.len() {
            let incarnation = self.durable.incarnations[voter];
            let admission = Entry::Admission { voter, incarnation };
            let is_due = self.awaits_admission(voter)
                && self.durable.uncommitted().all(|entry| *entry != admission);
            if is_due {
                self.record(Record::Entries(vec![admission]));
            }
        }
    }

    /// Gives a new configuration its first entry, if it has none. The old configurations apply
    /// until that entry commits.
    fn append_configuration_change(&mut self) {
        let configuration = &self.durable.configuration;
        if !configuration.former.is_empty() && configuration.start == self.durable.log.end() {
            // Repeating the leader's last admission serves as a no-op. Its current incarnation may
            // not have caught up yet.
            self.record(Record::Entries(vec![Entry::Admission {
                voter: self.own,
                incarnation: self.durable.admitted[self.own],
            }]));
        }
    }

    /// Counts the voters that store this leader's log up to `end`.
    pub(super) fn count_acks(&self, end: u64) -> Tally {
        let voters = (0..self.peers.len())
            .filter(|&voter| self.acked(voter) >= Some(end))
            .map(|voter| (voter, self.durable.is_admitted(voter)));
        let needed: Vec<usize> = self.configuration_sizes().collect();
        count_jointly(&needed, voters)
    }

    /// How much of the log a voter is known to have stored.
    fn acked(&self, voter: usize) -> Option<u64> {
        if voter == self.own {
            Some(self.durable.log.end())
        } else {
            self.peers[voter].acked
        }
    }

    /// Whether every voter other than `except` stores this leader's whole log.
    pub(super) fn is_stored_by_others(&self, except: usize) -> bool {
        let end = self.durable.log.end();
        let mut others = (0..self.peers.len()).filter(|voter| *voter != except);
        end == 0 || others.all(|voter| self.acked(voter) >= Some(end))
    }

    /// Whether the log up to `end` would outlast this voter's process.
    ///
    /// With three or more voters, every majority includes a second copy. But the first of two
    /// voters is a majority on its own. It waits for the second, unless that one is unreachable
    /// and a disk can stand in for it.
    fn has_second_copy(&self, end: u64) -> bool {
        let mut others = self
            .peers
            .iter()
            .enumerate()
            .filter(|(voter, _)| *voter != self.own);
        let is_stored = others.clone().any(|(_, peer)| peer.acked >= Some(end));
        is_stored || others.all(|(_, peer)| self.has_disk && peer.contact == Contact::Away)
    }

    /// Whether this leader has a majority for its log, but no [second copy](Self::has_second_copy).
    pub(crate) fn lacks_second_copy(&self) -> bool {
        let end = self.durable.log.end();
        self.is_leading() && self.tally().is_majority() && !self.has_second_copy(end)
    }

    /// Commits the entries that enough voters have stored.
    pub(super) fn advance_commit(&mut self) {
        // The commit index can advance to any point that some voter has acknowledged.
        let decided = (0..self.peers.len())
            .filter_map(|voter| self.acked(voter))
            .filter(|&end| end > self.durable.commit && self.can_commit(end));

        // This log has every entry committed in earlier terms, so whatever another voter has
        // committed is committed here too.
        let reported = self
            .peers
            .iter()
            .filter_map(|peer| peer.commit)
            .filter(|commit| *commit <= self.durable.log.end());

        let commit = decided.chain(reported).max().unwrap_or(0);
        if commit > self.durable.commit {
            self.commit(commit);
        }
    }

    /// Whether enough voters store the log up to `end` to commit it.
    fn can_commit(&self, end: u64) -> bool {
        let tally = self.count_acks(end);

        // A voter that has lost its memory is not part of any majority until it is admitted. If
        // most voters have, acks from *all* voters decide instead.
        //
        // That is safe only after a unanimous election. Otherwise a voter could have elected a
        // later leader, forgotten that, and acknowledged this log, while another voter has since
        // moved on to the later leader's log.
        let is_unanimous = self.election == Election::Unanimous;
        let is_decided = tally.is_majority() || (is_unanimous && tally.is_complete());
        is_decided && self.has_second_copy(end)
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
