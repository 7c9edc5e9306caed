//! Holds a voter's journal records until the node starts.

use super::parts::add_record;
use super::voter::Past;
use super::{Record, StateMachine, VOTERS};
use crate::consensus::{self, Entry};
use crate::item::NodeInfo;

/// The records read so far.
#[derive(Clone, Debug, Default)]
pub struct RestoredRecords<M: StateMachine> {
    records: Vec<Record<M>>,
    /// How many of them belong to the initial snapshot of a journal in format 3; otherwise 0.
    in_snapshot: usize,
    /// Whether the node has given up its log to join another cluster.
    has_lost_memory: bool,
}

impl<M: StateMachine> RestoredRecords<M> {
    pub fn add(&mut self, record: &Record<M>) {
        add_record(&mut self.records, record);
    }

    /// Marks everything so far as part of a snapshot in format 3.
    pub fn mark_snapshot(&mut self) {
        self.in_snapshot = self.records.len();
    }

    /// Makes the voter start as one that has lost its memory.
    pub fn lose_memory(&mut self) {
        self.has_lost_memory = true;
    }

    /// Takes what this node's voter starts from.
    pub fn take(&mut self, node: NodeInfo) -> Past<M::Command, M> {
        let mut restored = std::mem::take(self);
        if restored.has_lost_memory || restored.was_killed_while_joining() {
            return Past::MemoryLoss;
        }

        restored.drop_duplicate_entries(node);
        Past::Journal(restored.records)
    }

    /// Whether these are the records of a voter that never finished joining. In journal format 6,
    /// such a voter wrote term 0 and nothing else.
    fn was_killed_while_joining(&self) -> bool {
        matches!(self.records[..], [consensus::Record::Term(0)])
    }

    /// Drops the entries that duplicate the end of the snapshot.
    ///
    /// In journal format 3, a leader could write a snapshot mid-turn, so that turn's new entries
    /// appear both in the snapshot and in the following records. In later formats, a repeated entry
    /// is real, and dropping it would shift every index after it.
    fn drop_duplicate_entries(&mut self, node: NodeInfo) {
        let (snapshot, turns) = self.records.split_at_mut(self.in_snapshot);
        let Some(uncommitted) = uncommitted_as_leader(snapshot, node) else {
            return;
        };

        for record in turns {
            match record {
                consensus::Record::Entries(entries) => {
                    entries.retain(|entry| !uncommitted.contains(entry));
                }
                consensus::Record::Incarnation { .. } => {}
                // The turn with the snapshot is over.
                _ => break,
            }
        }
    }
}

/// The uncommitted entries in a journal's snapshot; `None` unless this node led its term.
fn uncommitted_as_leader<M: StateMachine>(
    snapshot: &[Record<M>],
    node: NodeInfo,
) -> Option<&[Entry<M::Command>]> {
    let mut log = None;
    let mut commit = 0;
    let mut term = 0;
    for record in snapshot {
        match record {
            consensus::Record::Log { part, .. } => log = Some(part),
            consensus::Record::Commit(index) => commit = *index,
            consensus::Record::Term(number) => term = *number,
            _ => {}
        }
    }
    let log = log?;

    let voters = log.voters().unwrap_or(node.nodes).clamp(1, VOTERS) as u64;
    let leader = term % voters;
    if leader != node.index as u64 {
        return None;
    }

    let committed = commit.saturating_sub(log.start) as usize;
    log.entries.get(committed..)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ordered::test_cluster::node_info;
    use crate::workload::log::Offsets;

    fn past(records: &[Record<Offsets>]) -> Past<<Offsets as StateMachine>::Command, Offsets> {
        let mut restored = RestoredRecords::<Offsets>::default();
        records.iter().for_each(|record| restored.add(record));
        restored.take(node_info(1, 3, 7))
    }

    #[test]
    fn a_format_6_voter_killed_while_joining_has_lost_its_memory() {
        use consensus::Record::{Commit, Term};

        assert!(matches!(past(&[Term(0)]), Past::MemoryLoss));
        assert!(matches!(past(&[Term(0), Commit(0)]), Past::Journal(_)));
        assert!(matches!(past(&[]), Past::Journal(_)));
    }
}
