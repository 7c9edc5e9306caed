//! The replicated log, through which several nodes agree on a total order of commands.
//!
//! Sets and counters need no order, because they [merge](crate::workload). Other data, such as log
//! offsets, needs a single order that no later fault can change. This is the *consensus* problem.
//!
//! The protocol follows Viewstamped Replication (Liskov and Cowling, "Viewstamped Replication
//! Revisited", 2012), with two differences: there are no heartbeats, and a voter that has lost its
//! state is readmitted through a log entry.
//!
//! # The log
//!
//! Up to five nodes are *voters*, each storing a copy of the log. An entry is *committed* once a
//! quorum has stored it. From then on its index never changes, and every voter passes its command
//! to its state machine, so all state machines apply the same commands in the same order.
//!
//! A [`Replica`] is one voter. Like the rest of the core, it has no clock, disk or network: the
//! *caller* sends its messages, persists its records, and runs a single timer. Throughout this
//! module, that means the replica's owner, which in a node is `ordered::voter`.
//!
//! # The leader
//!
//! Time is divided into numbered *terms*. Voter `t mod n` leads term `t`, so each term has exactly
//! one leader and candidates never compete.
//!
//! ```text
//! client      voter 1       voter 0 (leader)       voter 2
//!    | command   |                 |                  |
//!    |---------->| Ack + command   |                  |
//!    |           |---------------->| Append           |
//!    |           |<----------------|----------------->|
//!    |           | Ack             |              Ack |
//!    |           |---------------->|<-----------------|
//!    |           | Append (commit) | committed        |
//!    |<----------|<----------------|----------------->|
//! ```
//!
//! 1. A voter forwards its clients' commands to the leader.
//! 2. The leader appends them to its log and sends each voter every entry that voter has not
//!    acknowledged.
//! 3. The voters store the entries and acknowledge them.
//! 4. Once a *majority* has acknowledged them, the leader commits the entries and announces the new
//!    *commit index*, which is the number of committed entries. The same messages carry any entries
//!    appended in the meantime.
//!
//! Any two majorities overlap in at least one voter. The whole proof rests on that voter, which
//! remembers what the other majority decided.
//!
//! # Leader election
//!
//! A voter that is waiting on the leader retries its request. If there is still no reply, it starts
//! the next term. (The node's timer first makes sure that the voter can reach a majority.)
//!
//! 1. The new term's leader asks all voters for their *votes*.
//! 2. Each vote carries the voter's log. By voting, the voter abandons all older terms: it never
//!    again accepts entries from their leaders, even after a restart.
//! 3. With a majority of votes, the new leader adopts the *newest* log in full: the one with the
//!    highest term, with ties going to the longest.
//! 4. It sends this log to all voters. The entries are committed once a majority has acknowledged
//!    them in the new term.
//!
//! At least one vote comes from a voter that holds every committed entry, so the newest log holds
//! them too. Any uncommitted entries in that log are now committed as well.
//!
//! Why must the highest term win, rather than the longest log? Voter 0 may have led term 0 in
//! isolation and accumulated many entries that nobody else has, while the others committed a single
//! entry in term 1. The tests in `src/full_node/consensus/tests/scenarios.rs` demonstrate this, and
//! show what the other rules prevent.
//!
//! # Loss of memory
//!
//! A voter that restarts with its [journal](crate::journal) intact carries on as if it had merely
//! been slow. But the journal could be a stale copy, so a restarted voter does not vote until a
//! majority confirms that nothing is missing. This is the *recovery check* (`memory.rs`). A voter
//! that is unreachable at that point may hold entries from later terms that this one has forgotten.
//! The next term's number is therefore taken from the clock, which puts it above all of those, so
//! no term ever has two logs.
//!
//! Without its journal, a voter has no record of its votes and acks. If it counted towards a
//! quorum, two majorities might overlap in that voter alone, and a committed entry would be lost.
//!
//! Each voter therefore has an *incarnation* number that identifies its memory. Unlike a
//! [node's incarnation](crate::node), it outlasts a restart. A voter that starts without its
//! journal takes a higher one, and is initially excluded from quorums. The leader sends it the log
//! and waits for it to say that it has caught up. It then appends an
//! [*admission*](Entry::Admission). Once that entry commits without its help, the voter counts
//! again.
//!
//! Every message carries the sender's and receiver's incarnations, so votes and acks from the
//! earlier incarnation are void. The number comes from a clock. If the clock was set back, the
//! others reply with the number they know, and the voter jumps past it. The size of the jump also
//! comes from the clock, so two processes collide only about once in a million.
//!
//! **Two voters.** The first voter is a quorum on its own. Even so, an entry normally commits only
//! when both have stored it, so either may lose its memory. Only a first voter with a disk carries
//! on alone while the second is down. Those entries are lost if the disk dies before the second
//! returns.
//!
//! If most voters lose their memory, no majority can decide. The full set of voters still can,
//! since between them they hold everything that survives. They must all join a new term, and their
//! acks then commit its entries.
//!
//! # Changing the number of voters
//!
//! At a restart, nodes may be added to or removed from the end of the node list. A majority of
//! the new voters might then know nothing of the log, so the change goes through *joint consensus*,
//! as in Raft (Ongaro, "Consensus: Bridging Theory and Practice", 2014, section 4.3):
//!
//! 1. Each log records its *configuration*, the number of voters. Votes carry it.
//! 2. For its election and its first commit, the leader needs majorities of both the old and the
//!    new voters.
//! 3. After that commit, only the new configuration applies. Both majorities now include a voter
//!    that stores it, so no later decision can bypass it, even if the old list is restored.
//!
//! A removed voter never replies, so after a shrink the full set of voters cannot stand in for a
//! majority of the old ones. If too few of the remaining voters are admitted, the last copy of an
//! entry may have left with a removed voter. No leader is then elected until the old list is back.
//!
//! Each configuration has its own range of terms: `5_000_000_000_002` is term 2 with five voters.
//! A voter ignores the terms of other lists, or a term could have two leaders, one from each.
//!
//! New voters count as having lost their memory.
//!
//! # Founding
//!
//! All of this assumes that the voters' logs share one history. A journal from an earlier cluster
//! does not, yet its terms and indices look perfectly valid. So in a node, the first committed
//! entry fixes the [cluster's ID](crate::cluster), and commands wait for it (`founding.rs`). A node
//! never passes its replica a message with a different ID. A log that predates IDs gets a founding
//! entry appended.
//!
//! Like any entry, the founding entry needs only a majority. That is enough for exactly one ID to
//! commit, because only the founders of a [roll call](crate::cluster::RollCall) start with
//! incarnation 0. An ID cannot detect a stale copy from the *same* cluster; that is the recovery
//! check's job.
//!
//! # Quiescence
//!
//! A voter runs a timer only while it is [waiting for something](Replica::is_waiting). The leader
//! retransmits its log until every voter has acknowledged it, then announces that the log is
//! *everywhere*. Until then the others monitor the leader: if it dies, one of them starts a new
//! term, and the log still reaches all voters. Afterwards nobody is waiting and no messages are
//! sent, so an idle leader's failure goes unnoticed until the next command.
//!
//! # Snapshots
//!
//! The log grows until the caller supplies a [snapshot](Replica::compact) of its state machine,
//! which lets the replica discard old entries. A voter that still needs them receives the snapshot
//! and the subsequent entries in one message. While the caller is delivering such a long message,
//! that voter gets no other. An unresponsive voter gets only short probes.
//!
//! # Terminology
//!
//! | here | Viewstamped Replication | Raft |
//! |---|---|---|
//! | term, leader, voter | view, primary, replica | term, leader, server |
//! | [`Append`](Body::Append), [`Ack`](Body::Ack) | `Prepare`, `PrepareOk` | `AppendEntries` |
//! | [`NewTerm`](Body::NewTerm), [`Vote`](Body::Vote) | `StartViewChange`, `DoViewChange` | `RequestVote` |
//! | the first `Append` of a term | `StartView` | `AppendEntries` |
//! | configuration | configuration | configuration |
//! | incarnation, admission | recovery | none: a server must keep its disk |
//!
//! # Modules
//!
//! | reading order | module | contents |
//! |---|---|---|
//! | 1 | `log`, `message` | entries, and the messages that carry them |
//! | 2 | `durable`, `role` | on-disk state, the records that update it, and the role it implies |
//! | 3 | `replication` | normal operation within a term |
//! | 4 | `election` | starting a term |
//! | 5 | `receive` | checking a message's incarnations and term, and dispatching it |
//! | 6 | `turn`, `send` | which voters get a message when a turn ends, and what it holds |
//! | 7 | `timeout` | what a replica waits for, and what it does if that takes too long |
//! | 8 | `start`, `memory` | first start, restart and its check, and recovery from memory loss |
//! | 9 | `configuration` | restarting with more or fewer voters |
//! | 10 | `founding` | agreeing on the cluster's ID |
//! | 11 | `quorum`, `peer` | which voters form a quorum, and their latest replies |

mod configuration;
mod durable;
mod election;
mod founding;
mod log;
mod memory;
mod message;
mod peer;
mod quorum;
mod receive;
mod replication;
mod role;
mod send;
mod start;
#[cfg(test)]
mod tests;
mod timeout;
mod turn;

use std::collections::VecDeque;
use std::fmt::Debug;

use crate::limits::{Limit, Limits};
pub(crate) use configuration::{Configuration, min_voters};
pub(crate) use durable::Durable;
pub use durable::Record;
use election::Election;
pub(crate) use founding::Founding;
pub(crate) use log::Snapshot;
pub use log::{Entry, LogPart};
pub(crate) use memory::Memory;
pub(crate) use message::{Body, Message, Vote};
use peer::{Contact, Peer};
pub(crate) use quorum::{Tally, is_majority};
use role::Role;
use send::Weigher;

/// The maximum number of voters. Five tolerate two failures; more would cost extra messages per
/// command.
pub const MAX_VOTERS: usize = 5;

/// An uncommitted command from one of this voter's clients.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Pending<C> {
    command: C,
    /// Whether it has been sent to the current leader, or appended if this voter leads.
    is_sent: bool,
}

/// An input for the caller's state machine.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Committed<C, S> {
    /// The next committed command.
    Command {
        /// The entry's index. Indices increase, but not every entry holds a command.
        index: u64,
        /// The command.
        command: C,
    },
    /// A snapshot that replaces the caller's state.
    Snapshot {
        /// The number of entries that the snapshot covers.
        index: u64,
        /// The state.
        state: S,
        /// Pending commands that the snapshot may or may not include. The replica stops retrying
        /// them; the caller may propose the missing ones again.
        unresolved: Vec<C>,
    },
}

/// What the next timeout does, unless this replica is the leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum OnTimeout {
    Retransmit,
    StartNextTerm,
}

/// One voter: a state machine with no clock, disk or network.
///
/// `C` is the type of the commands, and `S` that of the caller's snapshots.
///
/// In each [turn](crate::node), the caller must:
///
/// 1. Pass in the inputs: [`handle_message`](Replica::handle_message),
///    [`propose`](Replica::propose), [`handle_timeout`](Replica::handle_timeout).
/// 2. Call [`end_turn`](Replica::end_turn).
/// 3. Drain [`poll_record`](Replica::poll_record) and sync the records to disk.
/// 4. Drain [`poll_transmit`](Replica::poll_transmit) and send the messages.
/// 5. Drain [`poll_committed`](Replica::poll_committed) into its state machine and send replies.
/// 6. Run a timer while the replica [is waiting](Replica::is_waiting).
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Replica<C, S> {
    /// This voter's index.
    own: usize,
    limits: Limits,
    weigher: Weigher<C>,
    /// Whether the caller persists the records. If not, it must clear this.
    pub(crate) has_disk: bool,
    durable: Durable<C, S>,

    // Everything below is lost on restart.
    founding: Founding,
    /// Indexed by voter. This voter's own slot is unused.
    peers: Vec<Peer<C, S>>,
    /// The incarnation in which each voter last asked to be admitted. A higher one will not do: if
    /// the clock was set back, it belongs to an earlier process.
    admission_requests: [u64; MAX_VOTERS],
    pending: Vec<Pending<C>>,
    /// Whether the leader is known to have the pending commands, so that timeouts need not
    /// retransmit them all. The caller sets this.
    pub(crate) are_commands_delivered: bool,
    on_timeout: OnTimeout,
    /// The lowest new term that this replica may start or vote in. It is 0 unless the replica may
    /// have forgotten terms; see [`resume`](Replica::resume).
    min_term: u64,
    /// Whether this replica is monitoring the leader. It stops when the leader announces that the
    /// log is everywhere, which only the leader can know.
    is_watching: bool,
    /// Whether the next message to the leader asks whether the log is everywhere.
    is_asking: bool,
    election: Election,
    /// See [`needed_voters`](Replica::needed_voters). It outlasts the term of the failed election.
    needed_voters: Option<usize>,

    records: VecDeque<Record<C, S>>,
    outbox: VecDeque<(usize, Message<C, S>)>,
    committed: VecDeque<Committed<C, S>>,
}

impl<C: Clone + Eq + Debug, S: Clone + Debug> Replica<C, S> {
    /// Replaces the default limits. Those in bytes apply to the sizes that `weigh` returns.
    pub(crate) fn with_limits(self, limits: Limits, weigh: fn(&C) -> usize) -> Replica<C, S> {
        Replica {
            limits,
            weigher: Weigher(weigh),
            ..self
        }
    }

    /// Notes that a voter has caught up in this incarnation, so the leader may admit it. Returns
    /// false if that was already known.
    pub(crate) fn allow_admission(&mut self, voter: usize, incarnation: u64) -> bool {
        let is_new = self.admission_requests[voter] != incarnation;
        self.admission_requests[voter] = incarnation;
        is_new
    }

    /// Whether a voter has lost its memory and caught up, but does not count yet.
    pub(crate) fn awaits_admission(&self, voter: usize) -> bool {
        let is_allowed = self.admission_requests[voter] == self.durable.incarnations[voter];
        is_allowed && !self.durable.is_admitted(voter)
    }

    /// Proposes a client's command, and retries it until it commits. A restart ends the retries,
    /// and the command may or may not commit.
    ///
    /// Returns false if [`Limit::PendingCommands`] commands are already pending.
    ///
    /// Equal commands are deduplicated, so each needs an ID that includes the voter and its process.
    /// A command whose entry has been compacted may commit again, and the caller must skip it then.
    pub fn propose(&mut self, command: C) -> bool {
        self.propose_with_reserve(command, 0)
    }

    /// Like [`propose`](Replica::propose), with room for `reserve` extra commands.
    pub(crate) fn propose_with_reserve(&mut self, command: C, reserve: usize) -> bool {
        let count = self.pending.len().saturating_sub(reserve);
        if self.limits.is_reached(Limit::PendingCommands, count) {
            return false;
        }

        if !self.pending_commands().any(|pending| *pending == command) {
            self.pending.push(Pending {
                command,
                is_sent: false,
            });
        }
        true
    }

    /// Makes the pending commands count as new, so that they are forwarded or appended again.
    fn mark_unsent(&mut self) {
        for pending in &mut self.pending {
            pending.is_sent = false;
        }
    }

    /// Stores a snapshot of a state machine that has applied exactly the commands below `index`.
    /// Returns whether it is newer than the last one.
    ///
    /// The replica drops the entries below the previous snapshot. Nothing else shrinks the log, so
    /// the caller must do this regularly. It is also a good time to replace the journal with
    /// [`snapshot_records`](Replica::snapshot_records).
    pub fn compact(&mut self, index: u64, state: S) -> bool {
        let before = self.durable.log.snapshot_index();
        let is_new = before < index && index <= self.durable.commit;
        if !is_new {
            return false;
        }
        self.record(Record::Compaction { index, state });

        // Abandon long messages that end before the retained log. Even after receiving one, the
        // voter would still need a snapshot.
        if self.is_leading() {
            for peer in &mut self.peers {
                if peer.sent < self.durable.log.first() {
                    peer.is_receiving = false;
                }
            }
        }
        true
    }

    /// Applies a change to the durable state, and queues it for the journal.
    fn record(&mut self, record: Record<C, S>) {
        self.durable.apply(record.clone());

        // Consecutive appends share one record.
        match (self.records.back_mut(), record) {
            (Some(Record::Entries(entries)), Record::Entries(more)) => entries.extend(more),
            (_, record) => self.records.push_back(record),
        }
    }

    /// Returns the next record to persist. All records must be on disk before any message or client
    /// reply is sent. A caller without a disk discards them.
    pub fn poll_record(&mut self) -> Option<Record<C, S>> {
        self.records.pop_front()
    }

    /// Returns the next message and the index of its recipient.
    pub fn poll_transmit(&mut self) -> Option<(usize, Message<C, S>)> {
        self.outbox.pop_front()
    }

    /// Returns the next input for the caller's state machine.
    pub fn poll_committed(&mut self) -> Option<Committed<C, S>> {
        self.committed.pop_front()
    }

    /// The uncommitted commands from this replica's clients.
    pub fn pending_commands(&self) -> impl Iterator<Item = &C> {
        self.pending.iter().map(|pending| &pending.command)
    }

    /// This voter's incarnation, which is 0 if it has never lost its memory.
    pub fn incarnation(&self) -> u64 {
        self.durable.incarnations[self.own]
    }

    /// Whether this voter counts towards a majority; false from memory loss until its admission
    /// commits.
    pub(crate) fn is_admitted(&self) -> bool {
        self.durable.is_admitted(self.own)
    }

    /// Whether any command from this replica's clients is still uncommitted.
    pub fn has_pending(&self) -> bool {
        !self.pending.is_empty()
    }

    /// Whether a voter has been silent since we last retransmitted to it.
    pub fn is_silent(&self, voter: usize) -> bool {
        self.peers[voter].is_silent()
    }

    /// The durable state.
    pub fn durable(&self) -> &Durable<C, S> {
        &self.durable
    }

    /// Returns a compact list of records that supersedes all earlier ones, polled or not. The
    /// caller can rewrite its journal with it.
    #[cfg(test)]
    pub fn snapshot_records(&mut self) -> Vec<Record<C, S>> {
        self.records.clear();
        self.durable.records()
    }

    /// On a leader, counts the voters that have stored its whole log. Otherwise, counts this
    /// replica's votes.
    pub fn tally(&self) -> Tally {
        if self.is_leading() {
            self.count_acks(self.durable.log.end())
        } else {
            self.count_votes()
        }
    }
}
