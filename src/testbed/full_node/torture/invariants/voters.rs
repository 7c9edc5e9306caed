//! The invariants of the [replicated log](hubcast::consensus): voters agree on the committed
//! entries and on the resulting state.
//!
//! A voter *counts* if it counts towards a majority; after losing its memory, it does not until it
//! has caught up.

use std::collections::{BTreeMap, BTreeSet};

use hubcast::consensus::{Entry, MAX_VOTERS, Record};
use hubcast::journal::crc32;
use hubcast::workload::Item;

use crate::full_node::torture::plan::is_majority;
use crate::full_node::torture::violation::{Lack, LogPosition, Missing, Violation};

/// One voter's log. It is empty for non-voters.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct VoterLog {
    /// Whether the voter has lost its memory, and with it the log.
    has_lost_memory: bool,
    /// The term of the leader that sent this log.
    term: u64,
    /// The index of the first entry. Earlier entries have been replaced by a snapshot.
    start: u64,
    /// The serialised entries.
    entries: Vec<String>,
    /// The number of committed entries.
    commit: u64,
    /// The state after applying those entries, as [`text`]. Empty if the state is shared by all
    /// nodes.
    state: String,
}

impl VoterLog {
    /// Builds a node's current log from `records`, which the node would write to save its state.
    /// `serialise_state` returns the state that results from the committed entries.
    ///
    /// `self` is the log that was last read from the same node. If the log has not changed since,
    /// this returns `None` and skips the costly serialising of the entries and the state.
    pub fn read<C: Item, S>(
        &self,
        records: impl Iterator<Item = Record<C, S>>,
        serialise_state: impl FnOnce() -> String,
    ) -> Option<VoterLog> {
        // A field that no record sets is as in an empty log.
        let mut log = VoterLog::default();
        let mut entries = Vec::new();
        for record in records {
            match record {
                Record::Log { term, part } => {
                    log.term = term;
                    log.start = part.start;
                    entries = part.entries;
                }
                Record::Commit(index) => log.commit = index,
                Record::MemoryLoss => log.has_lost_memory = true,
                _ => {}
            }
        }

        // The position is the term and the commit index. Within a term, a leader only appends, so
        // it is enough to compare the number of entries.
        let is_same = log.position() == self.position()
            && log.start == self.start
            && log.has_lost_memory == self.has_lost_memory
            && entries.len() == self.entries.len();
        if is_same {
            return None;
        }

        log.entries = entries.iter().map(entry_text).collect();
        log.state = serialise_state();
        Some(log)
    }

    fn position(&self) -> LogPosition {
        LogPosition {
            term: self.term,
            commit: self.commit,
        }
    }

    /// Each entry with its index in the log.
    fn indexed_entries(&self) -> impl Iterator<Item = (u64, &String)> {
        (self.start..).zip(&self.entries)
    }

    /// Each committed entry with its index in the log.
    fn committed_entries(&self) -> impl Iterator<Item = (u64, &String)> {
        (self.start..self.commit).zip(&self.entries)
    }

    /// Finds the first entry in `before` that is missing from this log. A log from a later term's
    /// leader may drop uncommitted entries.
    fn find_lost<'a>(&self, before: &'a VoterLog) -> Option<(u64, &'a String)> {
        before
            .indexed_entries()
            .filter(|(at, _)| self.term == before.term || *at < before.commit)
            .find(|(at, entry)| !self.contains(*at, entry))
    }

    /// Whether the log starts with a cluster's ID, which is stored as an admission of no voter.
    fn has_founding_entry(&self) -> bool {
        let is_id = |entry: &String| entry.starts_with(&format!("[{},", usize::MAX));
        self.start == 0 && self.entries.first().is_some_and(is_id)
    }

    /// Whether this log and `other` may be rival attempts to found a cluster.
    ///
    /// Until the founding entry commits, a leader that lost its disk may propose another. The loser
    /// is dropped once the cluster's ID is known, before any command.
    fn may_be_rival_of(&self, other: &VoterLog) -> bool {
        let is_proposal = |log: &VoterLog| log.commit == 0 && log.end() == 1;
        (is_proposal(self) || is_proposal(other))
            && self.has_founding_entry()
            && other.has_founding_entry()
    }

    /// The index after the last entry.
    fn end(&self) -> u64 {
        self.start + self.entries.len() as u64
    }

    /// Whether the log contains this entry at this index. An entry that the snapshot has replaced
    /// cannot be compared, and counts as contained.
    fn contains(&self, index: u64, entry: &String) -> bool {
        index
            .checked_sub(self.start)
            .is_none_or(|offset| self.entries.get(offset as usize) == Some(entry))
    }
}

/// The length at which [`text`] truncates an item, in bytes.
const MAX_TEXT: usize = 10_000;

/// Serialises an item. Long items are truncated, with their full length and checksum appended.
pub fn text(item: &impl Item) -> String {
    let mut text = Vec::new();
    item.write(&mut text);
    let end = match text.len() {
        0..=MAX_TEXT => String::new(),
        length => format!("... ({length} bytes, checksum {:08x})", crc32(&text)),
    };
    text.truncate(MAX_TEXT);
    String::from_utf8_lossy_owned(text) + &end
}

fn entry_text<C: Item>(entry: &Entry<C>) -> String {
    match entry {
        Entry::Command(command) => text(command),
        Entry::Admission { voter, incarnation } => format!("[{voter},{incarnation}]"),
    }
}

/// The logs of all voters.
#[derive(Debug, Default)]
pub struct Voters {
    /// The number of voters, which are the lowest-numbered nodes.
    count: usize,
    logs: BTreeMap<usize, VoterLog>,
    /// The committed entries, as first seen on any voter.
    committed: BTreeMap<u64, String>,
    /// The state at each commit index, as first seen on any voter.
    states: BTreeMap<u64, String>,
    /// The voters that know the cluster's ID and count towards a majority.
    pub counting: BTreeSet<usize>,
    /// For each voter that has lost its memory and does not count yet, the last entry that was
    /// committed before the loss.
    owed: BTreeMap<usize, u64>,
    /// Whether an old copy of a journal has been restored, which the manual forbids.
    pub has_old_copy: bool,
    /// Whether the manual's conditions for losing nothing have been broken.
    pub is_unprotected: bool,
    /// The term each voter last restored from an old copy. That copy may be the only trace of the
    /// term, so the others may have reused it.
    restored_terms: BTreeMap<usize, u64>,
    /// Whether a committed entry may have been lost because too few voters still have it.
    /// If so, the voters no longer have to agree.
    pub is_loss_possible: bool,
    /// Whether a second cluster has formed, with a log of its own. That alone excuses nothing that
    /// a client can see.
    pub has_second_cluster: bool,
}

impl Voters {
    /// Creates the voters for a cluster of this size.
    pub fn new(nodes: usize) -> Voters {
        let mut voters = Voters::default();
        voters.resize(nodes);
        voters
    }

    pub fn resize(&mut self, nodes: usize) {
        self.count = nodes.min(MAX_VOTERS);
    }

    /// After a turn of node `index`, checks its log against the other voters' logs, and records it.
    /// `read` is given the node's previous log and returns the new one, or `None` if nothing
    /// changed.
    ///
    /// Newly committed entries are compared too, unless the voters may disagree because the run's
    /// faults can have lost a committed entry or created a second cluster.
    pub fn check_turn(
        &mut self,
        index: usize,
        read: impl FnOnce(&VoterLog) -> Option<VoterLog>,
    ) -> Result<(), Violation> {
        let previous = self.logs.entry(index).or_default();
        let Some(log) = read(previous) else {
            return Ok(());
        };

        // A voter discards its log when it learns that it has lost its memory earlier.
        let has_discarded_log = log.has_lost_memory && !previous.has_lost_memory;
        if has_discarded_log {
            *previous = VoterLog::default();
            // From now on, excuse a lost entry if the faults have gone beyond what hubcast promises
            // to survive (`is_unprotected`), and some committed entry is at risk.
            self.is_loss_possible |= self.is_unprotected && self.is_any_at_risk();
        }

        self.check_term(index, &log)?;
        let has_new_commit = log.commit != self.logs[&index].commit;
        if has_new_commit && !self.may_disagree() {
            self.check_committed(index, &log)?;
        }

        self.logs.insert(index, log);
        Ok(())
    }

    /// Checks that a voter has committed the same entries as the others, and has reached the same
    /// state (Raft's *state machine safety*). The first entry and the first state seen at each log
    /// index are recorded, and later ones must equal them.
    fn check_committed(&mut self, index: usize, log: &VoterLog) -> Result<(), Violation> {
        for (at, entry) in log.committed_entries() {
            let first = self.committed.entry(at).or_insert_with(|| entry.clone());
            if first != entry {
                return Err(Violation::CommittedEntriesDiffer {
                    node: index,
                    at,
                    entry: entry.clone(),
                    other: first.clone(),
                });
            }
        }

        let first = self
            .states
            .entry(log.commit)
            .or_insert_with(|| log.state.clone());
        if *first != log.state {
            return Err(Violation::CommittedStatesDiffer {
                node: index,
                commit: log.commit,
                state: log.state.clone(),
                other: first.clone(),
            });
        }
        Ok(())
    }

    /// Checks that `log`, the new log of voter `index`, agrees with the other logs of the same term
    /// wherever they overlap (Raft's *log matching*). That must hold even after data was lost:
    /// voters in one term never compare their entries, so they would never repair a difference.
    ///
    /// Two cases are exempt, because a term can then have been used twice:
    /// - A voter got the term from an old copy of its journal. The others may have reused the term.
    /// - The logs are *rivals*: a leader lost its disk before the cluster's very first entry was
    ///   committed, and then proposed another first entry.
    fn check_term(&self, index: usize, log: &VoterLog) -> Result<(), Violation> {
        let term = log.term;
        let has_restored_term = |voter| self.restored_terms.get(&voter) == Some(&term);
        if has_restored_term(index) {
            return Ok(());
        }

        for (&voter, other) in &self.logs {
            let is_in_same_term = voter != index && other.term == term;
            if !is_in_same_term || has_restored_term(voter) || log.may_be_rival_of(other) {
                continue;
            }

            let mut overlap = (log.start..other.end()).zip(&log.entries);
            if let Some((at, entry)) = overlap.find(|(at, entry)| !other.contains(*at, entry)) {
                return Err(Violation::LogsOfTermDiffer {
                    node: index,
                    other_node: voter,
                    term,
                    at,
                    entry: entry.clone(),
                });
            }
        }
        Ok(())
    }

    /// Whether this voter stores `entry` at index `at`. False if the voter has not had a turn yet.
    fn stores(&self, voter: usize, at: u64, entry: &String) -> bool {
        self.logs
            .get(&voter)
            .is_some_and(|log| log.contains(at, entry))
    }

    /// Finds a voter that lacks the last committed entry. This must not happen in a quiet cluster:
    /// by then, a voter that lost its memory has recovered the log.
    pub fn find_incomplete(&self) -> Option<Lack> {
        let (&last, entry) = self.committed.last_key_value()?;
        let node = (0..self.count).find(|&voter| !self.stores(voter, last, entry))?;
        let missing = Missing::CommittedEntry(entry.clone());
        Some(Lack { node, missing })
    }

    /// Checks the log that node `index` has `restored` from its journal against its log before the
    /// restart. The entries must still be there, and the term and the commit index must not have
    /// decreased.
    pub fn check_restart(&mut self, index: usize, restored: &VoterLog) -> Result<(), Violation> {
        // Forget the old log, so that the next `check_turn` compares the node's whole log and state
        // with those of the other voters.
        let Some(before) = self.logs.remove(&index) else {
            return Ok(());
        };
        if restored.has_lost_memory {
            // The voter has discarded its log on purpose. It may have learned of an earlier memory
            // loss just before it crashed, so `before` can still have entries.
            return Ok(());
        }

        if let Some((at, entry)) = restored.find_lost(&before) {
            let entry = entry.clone();
            return Err(Violation::JournalLostEntry {
                node: index,
                at,
                entry,
            });
        }
        if restored.term < before.term || restored.commit < before.commit {
            return Err(Violation::JournalWentBack {
                node: index,
                before: before.position(),
                restored: restored.position(),
            });
        }
        Ok(())
    }

    /// Finds a voter whose log or state differs from the first voter's. This must not happen in a
    /// quiet cluster, no matter what was lost.
    pub fn find_difference(&self) -> Option<Lack> {
        let first = self.logs.get(&0)?;
        let is_same = |log: &VoterLog| {
            (log.end(), log.commit) == (first.end(), first.commit)
                && log.state == first.state
                && first
                    .indexed_entries()
                    .all(|(at, entry)| log.contains(at, entry))
        };

        let mut others = self.logs.range(1..self.count);
        let (&node, log) = others.find(|(_, log)| !is_same(log))?;
        let missing = Missing::SameLog {
            own: format!("{log:?}"),
            first: format!("{first:?}"),
        };
        Some(Lack { node, missing })
    }

    /// Whether the voters may have committed different entries at the same index.
    pub fn may_disagree(&self) -> bool {
        self.is_loss_possible || self.has_second_cluster
    }

    /// Records that a node restarted with an older copy of its journal.
    pub fn handle_old_copy(&mut self, index: usize, restored: VoterLog) {
        self.has_old_copy = true;
        self.is_unprotected = true;

        // The voter may have committed an entry just as it crashed, before any check saw it. If the
        // journals were then lost, the others will have committed a different entry.
        let has_rival_entry = restored
            .committed_entries()
            .any(|(at, entry)| self.committed.get(&at).is_some_and(|first| first != entry));
        self.is_loss_possible |= has_rival_entry;

        if restored.end() > 0 {
            self.restored_terms.insert(index, restored.term);
        }

        // The copy is recorded only to assess the risk. Without it, the next turn compares the
        // whole log.
        self.logs.insert(index, restored);
        self.is_loss_possible |= self.is_any_at_risk();
        self.logs.remove(&index);
    }

    /// Forgets the log of node `index`, which belongs to another cluster or has just left one.
    pub fn forget(&mut self, index: usize) {
        self.logs.remove(&index);
        self.counting.remove(&index);
    }

    /// Records that a node lost its memory. `has_copy` is set if the others have everything.
    ///
    /// Nothing is lost while a majority of the voters count. Otherwise, an entry lasts as long as
    /// any voter stores it.
    pub fn handle_memory_loss(&mut self, index: usize, has_copy: bool) {
        self.forget(index);
        if index >= self.count {
            return;
        }
        if let Some((&last, _)) = self.committed.last_key_value() {
            self.owed.insert(index, last);
        }

        let has_majority = is_majority(self.count, |voter| self.counting.contains(voter));
        let is_safe = has_copy || (has_majority && !self.has_old_copy);
        if !is_safe {
            self.is_unprotected = true;
            self.is_loss_possible |= self.is_any_at_risk();
        }
    }

    /// Records whether a voter counts. Returns true if it has just started to.
    ///
    /// # Errors
    ///
    /// It has lost its memory, and counts before it has caught up.
    pub fn check_vote(&mut self, index: usize, has_vote: bool) -> Result<bool, Violation> {
        if !has_vote {
            self.counting.remove(&index);
            return Ok(false);
        }

        let owed = self.owed.remove(&index);
        let must_have_caught_up = !self.may_disagree() && !self.has_old_copy;
        if let Some(at) = owed
            && must_have_caught_up
            && !self.stores(index, at, &self.committed[&at])
        {
            return Err(Violation::VotesWithoutEntry { node: index, at });
        }

        Ok(self.counting.insert(index))
    }

    /// Whether the cluster may carry on without an entry that these voters lack. That takes all of
    /// them, unless a majority with old copies can take itself for complete.
    fn are_enough_to_forget(&self, lacks_entry: impl Fn(&usize) -> bool) -> bool {
        if self.has_old_copy {
            is_majority(self.count, lacks_entry)
        } else {
            (0..self.count).all(|voter| lacks_entry(&voter))
        }
    }

    /// Whether the cluster may carry on without any committed entry.
    fn is_any_at_risk(&self) -> bool {
        // An entry that was compacted in the turn that committed it left only its state behind.
        let last_commit = self
            .states
            .last_key_value()
            .map_or(0, |(commit, _)| *commit);
        let is_short = |voter: &usize| self.logs.get(voter).map_or(0, VoterLog::end) < last_commit;
        if self.are_enough_to_forget(is_short) {
            return true;
        }

        self.committed.iter().any(|(&at, entry)| {
            let lacks_entry = |&voter: &usize| !self.stores(voter, at, entry);
            self.are_enough_to_forget(lacks_entry)
        })
    }
}
