//! A voter's log: a snapshot and the most recent entries.

use std::collections::VecDeque;

use super::Configuration;

/// The sentinel voter index that marks an admission as the founding entry.
const CLUSTER: usize = usize::MAX;

/// A log entry.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Entry<C> {
    /// A command for the state machine.
    Command(C),
    /// Readmits a voter that has lost its memory. The entry commits without that voter's help.
    ///
    /// If the index is `usize::MAX`, this is the [founding entry](super#founding), and the
    /// incarnation is the cluster's ID.
    Admission {
        /// The voter's index.
        voter: usize,
        /// The incarnation that is admitted.
        incarnation: u64,
    },
}

/// The state that replaces all entries below an index.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Snapshot<S> {
    /// The number of entries that the snapshot replaces.
    pub index: u64,
    /// Each voter's admitted incarnation, as in [`Durable::admitted`](super::Durable::admitted).
    pub admitted: Vec<u64>,
    /// The caller's state.
    pub state: S,
}

/// Gives each of the `voters` a place among the `admitted` incarnations. A removed voter keeps its
/// admission: if it returns with its journal, it will not ask for another.
pub(super) fn fit_admitted(admitted: &mut Vec<u64>, voters: usize) {
    let last = admitted.iter().rposition(|incarnation| *incarnation > 0);
    let used = last.map_or(0, |last| last + 1);
    admitted.resize(voters.max(used), 0);
}

/// A suffix of a log, as carried by messages and records.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct LogPart<C, S> {
    /// The snapshot, if the receiver may lack entries that the sender has dropped. Its index is
    /// `start`.
    pub(crate) snapshot: Option<Snapshot<S>>,
    /// The index of the first entry.
    pub start: u64,
    /// The entries from `start` to the end of the log.
    pub entries: Vec<Entry<C>>,
    /// The log's configuration; `None`, as in old journals, stands for the current voters.
    pub(crate) configuration: Option<Configuration>,
}

impl<C, S> LogPart<C, S> {
    pub(super) fn empty(start: u64) -> LogPart<C, S> {
        LogPart {
            snapshot: None,
            start,
            entries: Vec::new(),
            configuration: None,
        }
    }

    /// One past the index of the last entry.
    pub(crate) fn end(&self) -> u64 {
        self.start + self.entries.len() as u64
    }

    /// The number of voters recorded in this part, if any. Old journals omit it.
    pub(crate) fn voters(&self) -> Option<usize> {
        self.configuration
            .as_ref()
            .map(|configuration| configuration.voters)
            .or_else(|| Some(self.snapshot.as_ref()?.admitted.len()))
    }

    /// The `(voter, incarnation)` pairs admitted in this part.
    pub(super) fn admissions(&self) -> Vec<(usize, u64)> {
        self.snapshot
            .iter()
            .flat_map(|snapshot| snapshot.admitted.iter().copied().enumerate())
            .chain(self.entries.iter().filter_map(Entry::admission))
            .collect()
    }
}

impl<C> Entry<C> {
    /// Creates a founding entry that proposes `id`.
    pub(crate) fn founding(id: u64) -> Entry<C> {
        Entry::Admission {
            voter: CLUSTER,
            incarnation: id,
        }
    }

    /// The cluster ID that a founding entry proposes.
    pub(crate) fn cluster(&self) -> Option<u64> {
        match *self {
            Entry::Admission {
                voter: CLUSTER,
                incarnation,
            } => Some(incarnation),
            _ => None,
        }
    }

    /// The voter and its incarnation, if this entry is an admission.
    pub(super) fn admission(&self) -> Option<(usize, u64)> {
        match *self {
            Entry::Command(_) | Entry::Admission { voter: CLUSTER, .. } => None,
            Entry::Admission { voter, incarnation } => Some((voter, incarnation)),
        }
    }
}

/// A voter's log.
///
/// ```text
///        first        snapshot.index       commit          end
///   ......|==================|===============|==============|
///  dropped | kept for voters | needed after  | not committed
///          | a little behind | the snapshot  |
/// ```
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Log<C, S> {
    snapshot: Option<Snapshot<S>>,
    /// The index of the first retained entry.
    first: u64,
    entries: VecDeque<Entry<C>>,
}

impl<C: Clone, S: Clone> Log<C, S> {
    pub(super) fn new() -> Log<C, S> {
        Log {
            snapshot: None,
            first: 0,
            entries: VecDeque::new(),
        }
    }

    /// The snapshot that replaces the dropped entries.
    pub fn snapshot(&self) -> Option<&Snapshot<S>> {
        self.snapshot.as_ref()
    }

    /// The number of entries that the snapshot covers; 0 if there is none.
    pub(super) fn snapshot_index(&self) -> u64 {
        self.snapshot().map_or(0, |snapshot| snapshot.index)
    }

    /// The index of the first retained entry.
    pub fn first(&self) -> u64 {
        self.first
    }

    /// One past the last index, which equals the entry count including compacted entries.
    pub fn end(&self) -> u64 {
        self.first + self.entries.len() as u64
    }

    /// The retained entries in `start..end`. `end` must not exceed the end of the log.
    pub fn range(&self, start: u64, end: u64) -> impl Iterator<Item = &Entry<C>> {
        let start = start.max(self.first).min(end);
        let offset = |index: u64| index.saturating_sub(self.first) as usize;
        self.entries.range(offset(start)..offset(end))
    }

    /// The log from `start` on. If part of that has been compacted, returns the snapshot and the
    /// entries after it.
    pub(super) fn part(&self, start: u64) -> LogPart<C, S> {
        let snapshot = if start < self.first {
            self.snapshot()
        } else {
            None
        };
        let start = snapshot.map_or(start, |snapshot| snapshot.index);
        LogPart {
            snapshot: snapshot.cloned(),
            start,
            entries: self.range(start, self.end()).cloned().collect(),
            configuration: None,
        }
    }

    /// Changes the number of voters in the snapshot.
    pub(super) fn set_voters(&mut self, voters: usize) {
        if let Some(snapshot) = &mut self.snapshot {
            fit_admitted(&mut snapshot.admitted, voters);
        }
    }

    pub(super) fn append(&mut self, entries: Vec<Entry<C>>) {
        self.entries.extend(entries);
    }

    /// Replaces everything from the start of `part` on, or everything if the part has a snapshot.
    pub(super) fn replace(&mut self, part: LogPart<C, S>) {
        if let Some(snapshot) = part.snapshot {
            self.first = snapshot.index;
            self.snapshot = Some(snapshot);
            self.entries = part.entries.into();
            return;
        }

        // The part may start before the first retained entry, or after it. Skip what has been
        // compacted in the first case, and keep the entries before the part in the second.
        let dropped = self.first.saturating_sub(part.start);
        let kept = part.start.saturating_sub(self.first);
        self.entries.truncate(kept as usize);
        self.entries
            .extend(part.entries.into_iter().skip(dropped as usize));
    }

    /// Stores a new snapshot, and drops the entries below the previous one.
    ///
    /// The entries in between are kept for voters that are slightly behind, and to detect duplicate
    /// commands.
    pub(super) fn compact(&mut self, snapshot: Snapshot<S>) {
        let before = self.snapshot.replace(snapshot);
        let first = before.map_or(0, |before| before.index);
        self.entries.drain(..(first - self.first) as usize);
        self.first = first;
    }
}
