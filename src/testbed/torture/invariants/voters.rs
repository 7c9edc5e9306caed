//! The replicated log's invariants: voters agree on the committed entries and on the resulting
//! state.

use std::collections::{BTreeMap, BTreeSet};

use hubcast::consensus::{Entry, MAX_VOTERS, Record};
use hubcast::journal::crc32;
use hubcast::workload::Item;

use crate::torture::plan::is_majority;

/// One voter's log. It is empty for non-voters.
#[derive(Clone, Debug, Default)]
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
    /// Reads the log from a node's journal records. `state` serialises the state. Returns `None` if
    /// the log is unchanged.
    pub fn read<C: Item, S>(
        &self,
        records: impl Iterator<Item = Record<C, S>>,
        state: impl FnOnce() -> String,
    ) -> Option<VoterLog> {
        let (mut log_term, mut log, mut commit) = (0, None, 0);
        let mut has_lost_memory = false;
        for record in records {
            match record {
                Record::Log { term, part } => (log_term, log) = (term, Some(part)),
                Record::Commit(index) => commit = index,
                Record::MemoryLoss => has_lost_memory = true,
                _ => {}
            }
        }
        let (start, entries) = log.map_or((0, Vec::new()), |part| (part.start, part.entries));
        let is_same = (log_term, start, commit) == (self.term, self.start, self.commit)
            && has_lost_memory == self.has_lost_memory
            && entries.len() == self.entries.len();
        (!is_same).then(|| VoterLog {
            has_lost_memory,
            term: log_term,
            start,
            entries: entries.iter().map(entry_text).collect(),
            commit,
            state: state(),
        })
    }

    /// Finds the first entry in `before` that is missing from this log. A log from a later term's
    /// leader may drop uncommitted entries.
    fn find_lost<'a>(&self, before: &'a VoterLog) -> Option<(u64, &'a String)> {
        (before.start..)
            .zip(&before.entries)
            .filter(|(at, _)| self.term == before.term || *at < before.commit)
            .find(|(at, entry)| !self.contains(*at, entry))
    }

    /// Whether the log starts with a cluster's ID, which is stored as an admission of no voter.
    fn has_founding_entry(&self) -> bool {
        let is_id = |entry: &String| entry.starts_with(&format!("[{},", usize::MAX));
        self.start == 0 && self.entries.first().is_some_and(is_id)
    }

    fn end(&self) -> u64 {
        self.start + self.entries.len() as u64
    }

    /// Whether the log contains this entry at this index.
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
    String::from_utf8_lossy(&text).into_owned() + &end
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
    has_old_copy: bool,
    /// Whether the manual's conditions for losing nothing have been broken.
    pub is_unprotected: bool,
    /// The term each voter last restored from an old copy. That copy may be the only trace of the
    /// term, so the others may have reused it.
    restored_terms: BTreeMap<usize, u64>,
    /// Whether a committed entry may have been lost because a majority of voters no longer have it.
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

    /// After a turn, checks node `index`'s log against all voter logs seen so far. `read` is given
    /// the previous log and returns the new one, or `None` if nothing changed.
    pub fn check_turn(
        &mut self,
        index: usize,
        read: impl FnOnce(&VoterLog) -> Option<VoterLog>,
    ) -> Result<(), String> {
        let Some(log) = read(self.logs.entry(index).or_default()) else {
            return Ok(());
        };
        if log.has_lost_memory && !self.logs[&index].has_lost_memory {
            // The voter has discarded its log, which is safe only if it had nothing that counts.
            self.logs.insert(index, VoterLog::default());
            self.is_loss_possible |= self.is_unprotected && self.is_any_at_risk();
        }
        self.check_term(index, &log)?;
        if log.commit != self.logs[&index].commit && !self.may_disagree() {
            for (at, entry) in (log.start..log.commit).zip(&log.entries) {
                let first = self.committed.entry(at).or_insert_with(|| entry.clone());
                if first != entry {
                    return Err(format!(
                        "has committed {entry} at {at}, where another voter has {first}"
                    ));
                }
            }
            let first = self
                .states
                .entry(log.commit)
                .or_insert_with(|| log.state.clone());
            if *first != log.state {
                return Err(format!(
                    "has the state {} after {} entries, where another voter has {first}",
                    log.state, log.commit
                ));
            }
        }
        self.logs.insert(index, log);
        Ok(())
    }

    /// Checks that logs of the same term agree wherever they overlap (Raft's *log matching*). This
    /// must survive any loss, because voters in the same term never compare their entries.
    fn check_term(&self, index: usize, log: &VoterLog) -> Result<(), String> {
        let term = log.term;
        for (&voter, other) in self.logs.iter().filter(|(_, other)| other.term == term) {
            let is_restored = |voter| self.restored_terms.get(&voter) == Some(&term);
            // Until the founding entry commits, a leader that lost its disk may propose another.
            // The loser is dropped once the cluster's ID is known, before any command.
            let is_proposal = |log: &VoterLog| (log.commit, log.end()) == (0, 1);
            let may_differ = (is_proposal(log) || is_proposal(other))
                && log.has_founding_entry()
                && other.has_founding_entry();
            if voter == index || may_differ || is_restored(index) || is_restored(voter) {
                continue;
            }
            let mut overlap = (log.start..other.end()).zip(&log.entries);
            if let Some((at, entry)) = overlap.find(|(at, entry)| !other.contains(*at, entry)) {
                return Err(format!(
                    "has {entry} at {at} in term {term}, unlike n{voter}"
                ));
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

    /// Finds a voter that lacks the last committed entry, and returns its index and the entry. This
    /// must not happen in a quiet cluster: by then, a voter that lost its memory has recovered the
    /// log.
    pub fn find_incomplete(&self) -> Option<(usize, String)> {
        let (&last, entry) = self.committed.last_key_value()?;
        let voter = (0..self.count).find(|&voter| !self.stores(voter, last, entry))?;
        Some((voter, format!("the committed entry {entry}")))
    }

    /// Checks that a restarted node's log still contains everything it had stored, whole or in
    /// parts.
    pub fn check_restart(&mut self, index: usize, restored: &VoterLog) -> Result<(), String> {
        // Removing it makes the next turn compare the whole log and state against the other voters.
        let Some(before) = self.logs.remove(&index) else {
            return Ok(());
        };
        if restored.has_lost_memory {
            // During the turn it crashed in, the voter learned of an earlier memory loss and
            // discarded its log.
            return Ok(());
        }
        if let Some((at, entry)) = restored.find_lost(&before) {
            return Err(format!("its journal has lost the entry {entry} at {at}"));
        }
        if restored.term < before.term || restored.commit < before.commit {
            return Err(format!(
                "its journal has {} committed entries of term {}, and before the restart it had {} of term {}",
                restored.commit, restored.term, before.commit, before.term
            ));
        }
        Ok(())
    }

    /// Finds a voter whose log or state differs from the first voter's. This must not happen in a
    /// quiet cluster, no matter what was lost.
    pub fn find_difference(&self) -> Option<(usize, String)> {
        let first = self.logs.get(&0)?;
        let is_same = |log: &VoterLog| {
            let mut entries = (first.start..).zip(&first.entries);
            (log.end(), log.commit) == (first.end(), first.commit)
                && log.state == first.state
                && entries.all(|(at, entry)| log.contains(at, entry))
        };
        let (&voter, log) = self
            .logs
            .range(1..self.count)
            .find(|(_, log)| !is_same(log))?;
        let text = format!("the same log as n0, after a loss: {log:?}; n0 has {first:?}");
        Some((voter, text))
    }

    /// Whether the voters may have committed different entries at the same index.
    pub fn may_disagree(&self) -> bool {
        self.is_loss_possible || self.has_second_cluster
    }

    /// Records that a node restarted with an older copy of its journal.
    pub fn handle_old_copy(&mut self, index: usize, restored: VoterLog) {
        (self.has_old_copy, self.is_unprotected) = (true, true);
        // The voter may have committed an entry just as it crashed, before any check saw it. If the
        // journals were then lost, the others will have committed a different entry.
        let mut committed = (restored.start..restored.commit).zip(&restored.entries);
        self.is_loss_possible |= committed
            .any(|(at, entry)| self.committed.get(&at).is_some_and(|first| first != entry));
        if restored.end() > 0 {
            self.restored_terms.insert(index, restored.term);
        }
        self.logs.insert(index, restored);
        self.is_loss_possible |= self.is_any_at_risk();
        // The next turn compares the whole log.
        self.logs.remove(&index);
    }

    /// Forgets the log of node `index`, which belongs to another cluster or has just left one.
    pub fn forget(&mut self, index: usize) {
        self.logs.remove(&index);
        self.counting.remove(&index);
    }

    /// Records that a node lost its memory. `has_copy` is set if the others have everything.
    ///
    /// The manual promises that nothing is lost while a majority of the voters count. It does not
    /// matter how many of them store a given entry: one is enough.
    pub fn handle_memory_loss(&mut self, index: usize, has_copy: bool) {
        self.forget(index);
        if index >= self.count {
            return;
        }
        if let Some((&last, _)) = self.committed.last_key_value() {
            self.owed.insert(index, last);
        }
        let has_majority = is_majority(self.count, |voter| self.counting.contains(voter));
        if !has_copy && (!has_majority || self.has_old_copy) {
            self.is_unprotected = true;
            self.is_loss_possible |= self.is_any_at_risk();
        }
    }

    /// Records whether a voter counts. Returns true if it has just started to.
    ///
    /// # Errors
    ///
    /// It has lost its memory, and counts before it has caught up.
    pub fn check_vote(&mut self, index: usize, has_vote: bool) -> Result<bool, String> {
        if !has_vote {
            self.counting.remove(&index);
            return Ok(false);
        }
        if let Some(at) = self.owed.remove(&index)
            && !self.may_disagree()
            && !self.has_old_copy
            && !self.stores(index, at, &self.committed[&at])
        {
            return Err(format!(
                "counts again, but lacks the entry at {at}, committed before its memory loss"
            ));
        }
        Ok(self.counting.insert(index))
    }

    /// Whether a majority lacks any committed entry. It may then carry on without it, while cut off
    /// from the rest.
    fn is_any_at_risk(&self) -> bool {
        // An entry that was compacted in the turn that committed it left only its state behind.
        let last = self
            .states
            .last_key_value()
            .map_or(0, |(commit, _)| *commit);
        let is_short = |voter: &usize| self.logs.get(voter).map_or(0, VoterLog::end) < last;
        let mut entries = self.committed.iter();
        is_majority(self.count, is_short)
            || entries.any(|(&at, entry)| {
                is_majority(self.count, |&voter| !self.stores(voter, at, entry))
            })
    }
}
