//! Starting a voter: for the first time, from its records, or after memory loss.

use std::collections::VecDeque;
use std::fmt::Debug;

use super::durable::{Durable, Record};
use super::log::{Entry, LogPart};
use super::peer::Peer;
use super::send::Weigher;
use super::{Committed, Configuration, Election, Founding, MAX_VOTERS, OnTimeout, Replica};
use crate::limits::Limits;

/// The maximum step from one incarnation to the next when the clock cannot be used: about a second,
/// in microseconds. It is prime, so even a coarse clock can produce every jump size.
const MAX_INCARNATION_STEP: u64 = 999_983;

impl<C: Clone + Eq + Debug, S: Clone + Debug> Replica<C, S> {
    /// Creates the voter with index `own` and no records.
    ///
    /// `incarnation` is 0 when the cluster first starts. After memory loss it must be nonzero and
    /// never used before, and the voter does not count until the others admit it. If they know a
    /// higher incarnation, the voter jumps past it. Only the caller can tell the two cases apart,
    /// and wrongly passing 0 can lose committed commands.
    ///
    /// # Panics
    ///
    /// If `voters` exceeds [`MAX_VOTERS`], or `own` is not below `voters`.
    pub fn new(voters: usize, own: usize, incarnation: u64) -> Replica<C, S> {
        let mut replica = Replica::with_peers(voters, own, Peer::in_new_cluster);

        // Either way, log the number of voters, since it may change across a restart.
        if incarnation > 0 {
            replica.lose_memory(incarnation);
            replica.records = replica.durable.records().into();
        } else {
            replica.record(Record::Log {
                term: 0,
                part: LogPart {
                    configuration: Some(Configuration::new(voters)),
                    ..LogPart::empty(0)
                },
            });
        }
        replica
    }

    /// Whether this voter has no entries and takes that for a first start. If the cluster turns out
    /// to have committed anything, the voter has lost its memory.
    pub(crate) fn is_blank(&self) -> bool {
        self.incarnation() == 0 && self.durable.log.end() == 0
    }

    /// A new incarnation above `known`.
    ///
    /// `known + 1` will not do. Suppose a process takes that number, acknowledges entries, and
    /// loses its memory. Its successor gets a delayed copy of the same message, and takes the same
    /// number. The others would now count acks for entries that it does not have.
    ///
    /// So the step depends on the current incarnation, which comes from this process's start time.
    pub(super) fn incarnation_above(&self, known: u64) -> u64 {
        known + 1 + self.incarnation() % MAX_INCARNATION_STEP
    }

    /// Starts a new incarnation with no log, but keeps the pending commands.
    pub(super) fn lose_memory(&mut self, incarnation: u64) {
        let voter = self.own;
        self.record(Record::Incarnation { voter, incarnation });
        self.record(Record::MemoryLoss);

        self.peers.fill(Peer::new());
        self.on_timeout = OnTimeout::Retransmit;
        self.election = Election::None;
        self.change_configuration();

        // The caller will receive every command again.
        self.committed.clear();
        self.mark_unsent();
    }

    /// Restores a voter from all its stored records, in order.
    ///
    /// [`poll_committed`](Replica::poll_committed) replays the last snapshot and the commands after
    /// it. If there are no records, use [`new`](Replica::new).
    ///
    /// The records may come from a larger or smaller cluster, provided that indices are unchanged.
    /// See [reconfiguration](super#changing-the-number-of-voters).
    ///
    /// # Panics
    ///
    /// As for [`new`](Replica::new).
    pub fn restore(
        voters: usize,
        own: usize,
        records: impl IntoIterator<Item = Record<C, S>>,
    ) -> Replica<C, S> {
        let mut replica = Replica::with_peers(voters, own, Peer::new);
        replica.durable = Durable::before_restart();
        for record in records {
            replica.durable.apply(record);
        }
        replica.durable.set_voters(voters);
        replica.replay_committed();

        // If the cluster shrank and grew again, the incarnations of the returning voters were
        // dropped. The log still has their admissions, so recover the numbers from those.
        for (voter, incarnation) in replica.durable.log.part(0).admissions() {
            replica.update_incarnation(voter, incarnation);
        }

        replica.change_configuration();

        // The others may have committed more while this voter was down. Monitoring the leader makes
        // it ask.
        replica.is_watching = voters > 1;
        replica
    }

    /// Queues the snapshot and the committed commands after it, for the caller's state machine.
    fn replay_committed(&mut self) {
        let log = &self.durable.log;
        let commit = self.durable.commit;
        let snapshot = log.snapshot().map(|snapshot| Committed::Snapshot {
            index: snapshot.index,
            state: snapshot.state.clone(),
            unresolved: Vec::new(),
        });

        let start = log.snapshot_index();
        let entries = log.range(start, commit).zip(start..);
        let commands = entries.filter_map(|(entry, index)| match entry {
            Entry::Command(command) => Some(Committed::Command {
                index,
                command: command.clone(),
            }),
            Entry::Admission { .. } => None,
        });

        self.committed = snapshot.into_iter().chain(commands).collect();
    }

    /// Creates a voter with an empty log. `peer` supplies what it assumes about each other voter.
    fn with_peers(voters: usize, own: usize, peer: fn() -> Peer<C, S>) -> Replica<C, S> {
        assert!(
            own < voters && voters <= MAX_VOTERS,
            "expected at most {MAX_VOTERS} voters, including voter {own}, got {voters}"
        );

        Replica {
            own,
            limits: Limits::default(),
            weigher: Weigher(|_| 0),
            has_disk: true,
            admission_requests: [0; MAX_VOTERS],
            durable: Durable::new(voters),
            founding: Founding::Never,
            peers: (0..voters).map(|_| peer()).collect(),
            pending: Vec::new(),
            are_commands_delivered: false,
            on_timeout: OnTimeout::Retransmit,
            min_term: 0,
            is_watching: false,
            is_asking: false,
            election: if voters == 1 {
                Election::Unanimous
            } else {
                Election::None
            },
            needed_voters: None,
            records: VecDeque::new(),
            outbox: VecDeque::new(),
            committed: VecDeque::new(),
        }
    }
}
