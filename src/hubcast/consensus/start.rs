//! The start of a voter: for the first time, with its records, or after a loss of memory.

use std::collections::VecDeque;
use std::fmt::Debug;

use super::durable::{Durable, Record};
use super::log::{Entry, LogPart, Snapshot};
use super::peer::Peer;
use super::turn::Scale;
use super::{Committed, Configuration, Founding, MAX_VOTERS, Replica};
use crate::limits::Limits;

/// The largest step from one incarnation to the next one that does not come from the clock.
///
/// Unit: that of the clock, about a second in microseconds. It is a prime, so that a clock that
/// only gives round numbers still yields every step.
const MAX_INCARNATION_STEP: u64 = 999_983;

impl<C: Clone + Eq + Debug, S: Clone + Debug> Replica<C, S> {
    /// Creates a voter without any records. Its index is `own`, from 0 to `voters` - 1.
    ///
    /// `incarnation` names the memory of the voter. It is 0 at the first start of the cluster.
    /// After a loss of memory it is above 0, and was never used before. Then the voter does not count
    /// until the others have admitted it. If they know a higher one, the voter learns it from their
    /// messages, and takes one above it. The replica cannot distinguish the two cases, so the
    /// caller must: a voter that starts with 0 by mistake may cause the loss of committed commands.
    ///
    /// # Panics
    ///
    /// If there are more than [`MAX_VOTERS`] voters, or `own` is none of them.
    pub fn new(voters: usize, own: usize, incarnation: u64) -> Replica<C, S> {
        let mut replica = Replica::with_peers(voters, own, Peer::at_first_start);
        if incarnation > 0 {
            replica.lose_memory(incarnation);
        } else {
            // The empty log names the number of voters. After a restart it may be another one.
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

    /// A new incarnation above `known`.
    ///
    /// `known + 1` will not do: an earlier process may have taken it in response to the same
    /// message, and the others would credit this one with that process's acks and commit index. So
    /// the step depends on the present incarnation, which stems from this process's own start time.
    pub(super) fn incarnation_above(&self, known: u64) -> u64 {
        known + 1 + self.incarnation() % MAX_INCARNATION_STEP
    }

    /// Begins an incarnation without a log. The commands of this voter's clients remain.
    pub(super) fn lose_memory(&mut self, incarnation: u64) {
        let voter = self.own;
        self.record(Record::Incarnation { voter, incarnation });
        self.record(Record::MemoryLoss);
        self.peers.fill(Peer::new());
        self.is_patient = true;
        self.is_elected_by_all = false;
        self.vote_start = None;
        // The caller gets all commands again.
        self.committed.clear();
        self.propose_again();
    }

    /// Creates a voter whose state at the first start of the cluster is not empty. It has applied
    /// `index` entries, at least 1, which led to `state`.
    ///
    /// All voters need the same state. A voter without it starts as after a loss of memory, with
    /// an incarnation above 0.
    ///
    /// # Panics
    ///
    /// As [`new`](Replica::new).
    pub fn with_state(voters: usize, own: usize, index: u64, state: S) -> Replica<C, S> {
        let mut replica = Replica::with_peers(voters, own, Peer::new);
        let snapshot = Snapshot {
            index,
            admitted: vec![0; voters],
            state,
        };
        let part = LogPart {
            snapshot: Some(snapshot),
            configuration: Some(Configuration::new(voters)),
            ..LogPart::empty(index)
        };
        replica.record(Record::Log { term: 0, part });
        replica
    }

    /// Creates a voter after a restart, from all records that were stored, in order.
    ///
    /// [`poll_committed`](Replica::poll_committed) returns the last snapshot and all commands
    /// after it again. If no record was stored, use [`new`](Replica::new).
    ///
    /// The records may come from a cluster of more or fewer voters, whose indices have not changed.
    /// See [changes of the configuration](super#another-number-of-voters).
    ///
    /// # Panics
    ///
    /// As [`new`](Replica::new).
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
        let log = &replica.durable.log;
        let commit = replica.durable.commit;
        let snapshot = log.snapshot().map(|snapshot| Committed::Snapshot {
            index: snapshot.index,
            state: snapshot.state.clone(),
            unresolved: Vec::new(),
        });
        let start = log.snapshot().map_or(0, |snapshot| snapshot.index);
        let entries = log.range(start, commit).zip(start..);
        let commands = entries.filter_map(|(entry, index)| match entry {
            Entry::Command(command) => Some(Committed::Command {
                index,
                command: command.clone(),
            }),
            Entry::Admission { .. } => None,
        });
        replica.committed = snapshot.into_iter().chain(commands).collect();
        replica.change_configuration();
        // The others may have committed more since then.
        replica.is_watching = voters > 1;
        replica
    }

    fn with_peers(voters: usize, own: usize, peer: fn() -> Peer<C, S>) -> Replica<C, S> {
        assert!(
            own < voters && voters <= MAX_VOTERS,
            "voter {own} of {voters}"
        );
        Replica {
            own,
            limits: Limits::default(),
            scale: Scale(|_| 0),
            durable: Durable::new(voters),
            founding: Founding::Never,
            peers: (0..voters).map(|_| peer()).collect(),
            pending: Vec::new(),
            are_commands_delivered: false,
            is_patient: true,
            min_term: 0,
            may_follow_any_term: false,
            is_watching: false,
            is_asking: false,
            is_elected_by_all: voters == 1,
            vote_start: None,
            records: VecDeque::new(),
            outbox: VecDeque::new(),
            committed: VecDeque::new(),
        }
    }
}
