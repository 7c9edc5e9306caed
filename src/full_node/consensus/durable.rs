//! The state that survives a restart, and the records that restore it.

use super::log::{Entry, Log, LogPart, Snapshot, fit_admitted};
use super::{Configuration, MAX_VOTERS};

/// What a voter must have on disk before it sends a message.
///
/// Only records change this state, so replaying them in order reproduces it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Durable<C, S> {
    /// Each voter's newest known incarnation, including this voter's own.
    pub incarnations: Vec<u64>,
    /// The newest term that this voter has entered.
    ///
    /// It reaches the disk before the vote is sent. Otherwise the voter could acknowledge an older
    /// leader's entries after a restart, and the new leader would lack them.
    pub term: u64,
    /// The term in which this log was received; `None` after memory loss, until a new log arrives.
    pub log_term: Option<u64>,
    /// The log.
    pub log: Log<C, S>,
    /// The [commit index](super#the-leader). The entries below it never change.
    pub commit: u64,
    /// The admitted incarnation of each voter, according to the committed entries. It includes
    /// removed voters that were ever admitted, because they may return.
    pub admitted: Vec<u64>,
    /// The log's configuration.
    pub configuration: Configuration,
}

/// A change to the [`Durable`] state.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Record<C, S> {
    /// A voter has a new incarnation.
    Incarnation {
        /// The voter's index.
        voter: usize,
        /// Its incarnation.
        incarnation: u64,
    },
    /// This voter has lost its memory, and has no log until a leader sends one.
    MemoryLoss,
    /// The voter enters this term and abandons all older ones.
    Term(u64),
    /// Replaces the voter's log with a term's log, starting where `part` starts.
    Log {
        /// The term that the log belongs to.
        term: u64,
        /// A suffix of the log, possibly with a snapshot.
        part: LogPart<C, S>,
    },
    /// New entries at the end of the log.
    Entries(Vec<Entry<C>>),
    /// The new commit index.
    Commit(u64),
    /// A snapshot of the state machine.
    Compaction {
        /// The number of entries that the snapshot replaces.
        index: u64,
        /// The state after those entries.
        state: S,
    },
}

impl<C: Clone, S: Clone> Durable<C, S> {
    pub(super) fn new(voters: usize) -> Durable<C, S> {
        Durable {
            incarnations: vec![0; voters],
            term: 0,
            log_term: Some(0),
            log: Log::new(),
            commit: 0,
            admitted: vec![0; voters],
            configuration: Configuration::new(voters),
        }
    }

    /// The state before replaying a journal, which may have a different number of voters.
    pub(super) fn before_restart() -> Durable<C, S> {
        Durable {
            configuration: Configuration::new(0),
            ..Durable::new(MAX_VOTERS)
        }
    }

    /// Resizes the state for the current voters, but keeps the log's configuration.
    pub(super) fn set_voters(&mut self, voters: usize) {
        self.incarnations.resize(voters, 0);
        fit_admitted(&mut self.admitted, voters);
        self.log.set_voters(voters);
        if self.configuration.voters == 0 {
            self.configuration.voters = voters;
        }
    }

    /// Whether a voter's current incarnation counts: either it has never lost its memory, or its
    /// admission is committed.
    pub(super) fn is_admitted(&self, voter: usize) -> bool {
        self.admitted[voter] == self.incarnations[voter]
    }

    /// The entries from the commit index on.
    pub(super) fn uncommitted(&self) -> impl Iterator<Item = &Entry<C>> {
        self.log.range(self.commit, self.log.end())
    }

    /// Whether a command is among the uncommitted entries.
    pub(super) fn has_uncommitted(&self, command: &C) -> bool
    where
        C: Eq,
    {
        self.uncommitted()
            .any(|entry| matches!(entry, Entry::Command(other) if other == command))
    }

    /// Makes the change that a record describes, whether it is new or replayed from the journal.
    pub(super) fn apply(&mut self, record: Record<C, S>) {
        match record {
            Record::Incarnation { voter, incarnation } => self.incarnations[voter] = incarnation,
            Record::MemoryLoss => self.lose_memory(),
            Record::Term(term) => self.term = term,
            Record::Log { term, part } => self.replace_log(term, part),
            Record::Entries(entries) => self.log.append(entries),
            Record::Commit(commit) => {
                let entries = self.log.range(self.commit, commit);
                admit(&mut self.admitted, entries);
                self.commit = commit;
            }
            Record::Compaction { index, state } => self.compact(index, state),
        }
    }

    /// Forgets everything but the incarnations and the number of voters.
    fn lose_memory(&mut self) {
        let incarnations = std::mem::take(&mut self.incarnations);
        *self = Durable {
            log_term: None,
            configuration: Configuration::new(self.configuration.voters),
            ..Durable::new(incarnations.len())
        };
        self.incarnations = incarnations;
    }

    /// Joins `term`, and overwrites the log from the start of `part` on.
    fn replace_log(&mut self, term: u64, mut part: LogPart<C, S>) {
        // Old journals record no configuration, but a snapshot reveals the number of voters.
        let voters = part.voters();
        if let Some(configuration) = part.configuration.take() {
            self.configuration = configuration;
        } else if let Some(voters) = voters {
            self.configuration = Configuration::new(voters);
        }

        // A snapshot covers only committed entries.
        if let Some(snapshot) = &part.snapshot {
            self.commit = snapshot.index;
            self.admitted.clone_from(&snapshot.admitted);
        }

        self.log.replace(part);
        self.term = term;
        self.log_term = Some(term);
    }

    /// Stores `state` as the snapshot of the entries below `index`.
    fn compact(&mut self, index: u64, state: S) {
        // `self.admitted` may include later admissions, so start from the previous snapshot.
        let mut admitted = match self.log.snapshot() {
            Some(before) => before.admitted.clone(),
            None => vec![0; self.incarnations.len()],
        };
        let start = self.log.snapshot_index();
        admit(&mut admitted, self.log.range(start, index));

        self.log.compact(Snapshot {
            index,
            admitted,
            state,
        });
    }

    /// The records that rebuild this state from scratch, omitting the entries that the snapshot
    /// covers.
    pub fn records(&self) -> Vec<Record<C, S>> {
        let mut records: Vec<_> = self
            .incarnations
            .iter()
            .copied()
            .enumerate()
            .filter(|(_, incarnation)| *incarnation > 0)
            .map(|(voter, incarnation)| Record::Incarnation { voter, incarnation })
            .collect();

        // Even a lost log has a configuration, without which a shrink would go unnoticed.
        let snapshot = self.log.snapshot();
        let part = LogPart {
            snapshot: snapshot.cloned(),
            configuration: Some(self.configuration.clone()),
            ..self.log.part(self.log.snapshot_index())
        };
        let term = self.log_term.unwrap_or(0);
        records.push(Record::Log { term, part });
        if self.log_term.is_none() {
            records.push(Record::MemoryLoss);
        }

        // These come last, because the previous records reset the term and supply the entries.
        records.extend([Record::Term(self.term), Record::Commit(self.commit)]);
        records
    }
}

/// Applies the admissions in `entries`. `admitted` grows as needed: it may come from a snapshot
/// that was taken before the voter was added.
fn admit<'a, C: 'a>(admitted: &mut Vec<u64>, entries: impl Iterator<Item = &'a Entry<C>>) {
    for (voter, incarnation) in entries.filter_map(Entry::admission) {
        let is_new = incarnation > admitted.get(voter).copied().unwrap_or(0);
        if is_new && voter < MAX_VOTERS {
            admitted.resize(admitted.len().max(voter + 1), 0);
            admitted[voter] = incarnation;
        }
    }
}
