//! The invariants of the replicated log: its voters agree on the committed entries, and on the state
//! to which these lead.

use std::collections::{BTreeMap, BTreeSet};

use hubcast::consensus::{Entry, MAX_VOTERS, Record};
use hubcast::journal::crc32;
use hubcast::workload::Item;

/// The log of one voter. Nodes without a vote have an empty one.
#[derive(Clone, Debug, Default)]
pub struct VoterLog {
    /// Whether the voter has no log, because it has lost its memory.
    has_lost_memory: bool,
    /// The term of the leader who has this log.
    term: u64,
    /// The index of the first entry. A snapshot has replaced those before it.
    start: u64,
    /// The entries as text.
    entries: Vec<String>,
    /// The number of committed entries.
    commit: u64,
    /// The state after these entries, as [`text`]. It is empty if all nodes have the state.
    state: String,
}

impl VoterLog {
    /// Reads the log from the records of a node's journal. `state` returns the state as text.
    /// Returns `None` if the log is as long as before.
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

    /// Finds the first entry that a log had `before` and this one does not have. A log from a leader
    /// of a later term may leave out entries that are not committed.
    fn find_lost<'a>(&self, before: &'a VoterLog) -> Option<(u64, &'a String)> {
        let entries = (before.start..).zip(&before.entries);
        let mut kept = entries.filter(|(at, _)| self.term == before.term || *at < before.commit);
        kept.find(|(at, entry)| !self.contains(*at, entry))
    }

    /// Whether the log contains this entry at this index.
    fn contains(&self, index: u64, entry: &String) -> bool {
        let offset = index.checked_sub(self.start);
        offset.is_none_or(|offset| self.entries.get(offset as usize) == Some(entry))
    }
}

/// The maximum length of a text. Unit: bytes.
const MAX_TEXT: usize = 10_000;

/// An item as text. Of a long one it is the beginning, with the length and the checksum of all.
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
    logs: BTreeMap<usize, VoterLog>,
    /// Each committed entry, as the first voter had it.
    committed: BTreeMap<u64, String>,
    /// The state after this number of entries, as the first voter had it.
    states: BTreeMap<u64, String>,
    /// The voters that have restarted without their memory, and have not found that out yet.
    unaware: BTreeSet<usize>,
    /// Whether a committed entry may be lost, because a majority of the voters no longer has it.
    /// Then the voters need not agree any more.
    pub is_loss_possible: bool,
}

impl Voters {
    /// Compares the log of node `index` after a turn with those of all voters so far, in a cluster of
    /// `nodes` nodes. `read` returns the log, or `None` if it is the same as the given earlier one.
    pub fn check_turn(
        &mut self,
        index: usize,
        nodes: usize,
        read: impl FnOnce(&VoterLog) -> Option<VoterLog>,
    ) -> Result<(), String> {
        let Some(log) = read(self.logs.entry(index).or_default()) else {
            return Ok(());
        };
        if log.has_lost_memory && self.unaware.remove(&index) {
            // The voter has taken its restart for the first start of the cluster, because it reached
            // none that remembers it. Now it gives up what it has committed since.
            let given_up = self.logs.insert(index, VoterLog::default());
            self.is_loss_possible |= self.is_any_in_danger(&given_up.unwrap_or_default(), nodes);
        }
        if log.commit != self.logs[&index].commit && !self.is_loss_possible {
            for (at, entry) in (log.start..log.commit).zip(&log.entries) {
                let first = self.committed.entry(at).or_insert_with(|| entry.clone());
                if first != entry {
                    return Err(format!(
                        "has committed {entry} at {at}, where another voter has {first}"
                    ));
                }
            }
            let first = self.states.entry(log.commit);
            let first = first.or_insert_with(|| log.state.clone());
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

    /// Finds a voter that does not store the last committed entry: its index, and the entry. When a
    /// cluster of `nodes` nodes is quiet there is none. A voter that has restarted without its
    /// memory has the log back by then.
    pub fn find_incomplete(&self, nodes: usize) -> Option<(usize, String)> {
        let (&last, entry) = self.committed.last_key_value()?;
        let stores = |voter: &usize| {
            let log = self.logs.get(voter);
            log.is_some_and(|log| log.contains(last, entry))
        };
        let voter = (0..nodes.min(MAX_VOTERS)).find(|voter| !stores(voter))?;
        Some((voter, format!("the committed entry {entry}")))
    }

    /// Checks the log with which node `index` has restarted. It must have everything that the node
    /// had stored, in one piece or in parts. `read` is the same function as above.
    pub fn check_restart(
        &mut self,
        index: usize,
        read: impl FnOnce(&VoterLog) -> Option<VoterLog>,
    ) -> Result<(), String> {
        // After this the next turn compares the whole log and the state with those of all voters.
        let Some(before) = self.logs.remove(&index) else {
            return Ok(());
        };
        let restored = read(&VoterLog::default()).unwrap_or_default();
        if restored.has_lost_memory {
            // In the turn in which it crashed, the voter has learned from the others that it had lost
            // its memory before. So it has given up its log.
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

    /// Finds a voter whose log or state differs from that of the first one. When a cluster of `nodes`
    /// nodes is quiet there is none, whatever was lost.
    pub fn find_difference(&self, nodes: usize) -> Option<(usize, String)> {
        let first = self.logs.get(&0)?;
        let is_same = |log: &VoterLog| {
            let entries = (first.start..).zip(&first.entries);
            let ends = |log: &VoterLog| (log.start + log.entries.len() as u64, log.commit);
            ends(log) == ends(first) && log.state == first.state && { entries }
                .all(|(at, entry)| log.contains(at, entry))
        };
        let mut others =
            (1..nodes.min(MAX_VOTERS)).filter_map(|voter| Some((voter, self.logs.get(&voter)?)));
        let (voter, log) = others.find(|(_, log)| !is_same(log))?;
        let text = format!("the same log as n0, after a loss: {log:?}; n0 has {first:?}");
        Some((voter, text))
    }

    /// Handles the restart of node `index` with an older copy of its journal, in a cluster of `nodes`
    /// nodes. `read` is the same function as above.
    pub fn handle_old_copy(
        &mut self,
        index: usize,
        nodes: usize,
        read: impl FnOnce(&VoterLog) -> Option<VoterLog>,
    ) {
        let before = self.logs.remove(&index).unwrap_or_default();
        let restored = read(&VoterLog::default()).unwrap_or_default();
        // The voter may have committed an entry in the turn in which it crashed, so that no check has
        // seen it. If the journals were lost after that, the others have committed another entry.
        let mut committed = (restored.start..restored.commit).zip(&restored.entries);
        self.is_loss_possible |= committed
            .any(|(at, entry)| self.committed.get(&at).is_some_and(|first| first != entry));
        if restored.entries.is_empty() && restored.start == 0 {
            // A copy from before the first entry is as good as none.
            self.unaware.insert(index);
        }
        self.logs.insert(index, restored);
        self.is_loss_possible |= self.is_any_in_danger(&before, nodes);
        // The next turn compares the whole log.
        self.logs.remove(&index);
    }

    /// Handles the memory loss of node `index`.
    pub fn handle_memory_loss(&mut self, index: usize) {
        self.logs.remove(&index);
        self.unaware.insert(index);
    }

    /// Finds out whether a committed entry may be lost, because node `index` is about to lose its
    /// memory, in a cluster of `nodes` nodes.
    ///
    pub fn find_endangered(&mut self, index: usize, nodes: usize) {
        if let Some(lost) = self.logs.remove(&index) {
            self.is_loss_possible |= self.is_any_in_danger(&lost, nodes);
            self.logs.insert(index, lost);
        }
    }

    /// Whether one of the committed entries that a voter has `lost` is now on the disks of less than a
    /// majority.
    ///
    /// An entry is safe while a majority of the voters stores it, because then each other majority has
    /// one of them. Otherwise a majority without the entry may go on, if it cannot reach the other
    /// voters. So this is the rule: *a committed entry may be lost only if at some moment less than
    /// a majority had it on disk.*
    fn is_any_in_danger(&self, lost: &VoterLog, nodes: usize) -> bool {
        let voters = nodes.min(MAX_VOTERS);
        // If the number of voters is even, the first one has two votes.
        let votes = |voter: &usize| 1 + usize::from(*voter == 0 && voters.is_multiple_of(2));
        let total: usize = (0..voters).map(|voter| votes(&voter)).sum();
        let is_in_danger = |(&at, entry): (&u64, &String)| {
            // A voter that has had no turn yet stores nothing.
            let stores = |voter: &usize| {
                let log = self.logs.get(voter);
                log.is_some_and(|log| log.contains(at, entry))
            };
            let without = (0..voters).filter(|voter| !stores(voter));
            let votes_without: usize = without.map(|voter| votes(&voter)).sum();
            lost.contains(at, entry) && votes_without > total / 2
        };
        self.committed.iter().any(is_in_danger)
    }
}
