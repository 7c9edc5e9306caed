//! Totally ordered commands: the common foundation for services that need them.
//!
//! Such a service is a [`StateMachine`]. Each [voter](crate::consensus#the-log) has a copy, and
//! applies the same commands in the same order. [`OrderedCommands`] carries the commands there and
//! the results back:
//!
//! 1. A client's request becomes a command with an [`Origin`]. A voter proposes it; a non-voter
//!    forwards it to a voter, and retries until it has the result.
//! 2. Once a majority has stored the command, every voter applies it.
//! 3. The client gets the result. If there is none just before the client's timeout, or after
//!    4.5 s, it gets an error that says what is missing. The command may still be applied later.
//!
//! The service decides how results reach a non-voter: [`log`](crate::workload::log) broadcasts its
//! entries, while a [`service`](crate::workload::service) replies to one node.
//!
//! | module | job |
//! |---|---|
//! | `machine` | what a service implements |
//! | `requests`, `forwarded` | the clients and non-voters that are waiting for results |
//! | `obstacle` | what a request's error says is missing |
//! | `packets` | exchanging commands and results with other nodes |
//! | `turn` | running the voter, and applying what it commits |
//! | `compaction` | replacing the log with a snapshot once it has outgrown the state |
//! | `voter` | driving the replicated log |
//! | `transport`, `parts`, `wire` | delivering, splitting and encoding packets |
//! | `origin`, `applied` | identifying commands, so that each is applied once |
//! | `restored`, `member` | the journal's records, and the cluster's ID |

mod applied;
mod compaction;
mod forwarded;
mod machine;
mod member;
mod obstacle;
mod origin;
mod packets;
pub mod parts;
pub mod requests;
mod restored;
#[cfg(test)]
pub mod test_cluster;
mod transport;
mod turn;
mod voter;
pub mod wire;

use std::time::Duration;

use crate::cluster::ClusterId;
use crate::consensus;
use crate::item::{Effects, Item, NodeInfo};
use crate::limits::{Limit, Limits};
use crate::message::{ErrorCode, Message, Refusal};
use crate::time::Instant;
pub use applied::AppliedCommands;
use compaction::LogSize;
use forwarded::ForwardedCommands;
pub use machine::StateMachine;
pub(crate) use origin::Origin;
use origin::ProcessId;
use requests::{Client, Requests};
use restored::RestoredRecords;
use transport::Transport;
use voter::Voter;

/// The number of voters, taken from the front of `init`'s node list. In a smaller cluster, every
/// node votes.
const VOTERS: usize = consensus::MAX_VOTERS;

/// A state machine's command type.
pub type CommandOf<M> = <M as StateMachine>::Command;
/// A packet that nodes exchange on behalf of a state machine.
pub(crate) type Packet<M> = wire::Packet<CommandOf<M>, M>;
/// The content of a [`Packet`].
pub type Letter<M> = wire::Letter<CommandOf<M>, M>;
/// What a voter stores in its journal.
pub(crate) type Record<M> = consensus::Record<CommandOf<M>, M>;
/// Committed commands and their results.
pub type Results<M> = Vec<(CommandOf<M>, <M as StateMachine>::Output)>;

/// Tracks a node's client commands and takes part in ordering them.
#[derive(Clone, Debug, Default)]
pub struct OrderedCommands<M: StateMachine> {
    /// `None` until the node has started.
    process: Option<ProcessId>,
    pub limits: Limits,
    voters: usize,
    /// The cluster's ID, if it came from the journal or from another node.
    adopted: Option<ClusterId>,
    voter_names: Vec<String>,
    has_journal: bool,
    /// On a non-voter, the voters that a roll call was last said to be waiting for.
    absent_voters: Vec<usize>,
    /// The number of commands that this node has created.
    sent: u64,
    /// Client requests, by command number.
    requests: Requests<CommandOf<M>>,
    /// How many bytes of commands the voter still holds for expired requests.
    abandoned_bytes: usize,

    /// `None` on a non-voter.
    voter: Option<Voter<CommandOf<M>, M>>,
    /// The voter's journal records, until the node starts.
    restored: RestoredRecords<M>,
    /// Only voters use this.
    machine: M,
    /// Whether the machine was replaced. The workload may clear this.
    pub has_new_machine: bool,
    /// The size of the applied log.
    log_size: LogSize,
    /// Whether committed commands are waiting for the driver to drain the earlier replies.
    has_backlog: bool,

    forwarded: ForwardedCommands,
    transport: Transport<M>,
}

impl<M: StateMachine> OrderedCommands<M> {
    /// Starts up from the journal's records.
    pub fn begin(&mut self, info: NodeInfo) {
        self.process = Some(ProcessId {
            node: info.index,
            epoch: info.epoch,
        });
        self.transport = Transport::new(info, self.limits.clone());
        let past = self.restored.take(info);
        self.voter = Voter::new(info, self.limits.clone(), past, self.has_journal);
        self.voters = info.nodes.min(VOTERS);
        self.update_founding();
    }

    /// Applies the commands from the journal now rather than in the first turn, and drops their
    /// results. The previous incarnation's clients are gone.
    pub fn replay(&mut self, now: Instant) {
        self.apply_committed(now);
        while self.has_backlog {
            self.apply_committed(now);
        }
    }

    /// Sets how long this node's clients wait for a reply, given the network's round trip.
    pub fn set_client_timeout(&mut self, timeout: Duration, round_trip: Duration) {
        self.requests.set_client_timeout(timeout, round_trip);
    }

    /// The state machine, which stays empty on a non-voter.
    pub fn machine(&self) -> &M {
        &self.machine
    }

    /// The number of the oldest command with a waiting client, or else the next unused number.
    pub fn first_waiting(&self) -> u64 {
        self.requests.first_waiting().unwrap_or(self.sent)
    }

    /// Turns a client's request into a command, and proposes it.
    ///
    /// # Errors
    ///
    /// A [`Refusal`] if voters are absent from a new cluster, or if too many requests or bytes are
    /// already waiting.
    pub fn submit<I: From<Packet<M>>>(
        &mut self,
        request: &Message<'_>,
        effects: &mut Effects<'_, I>,
        make_command: impl FnOnce(Origin) -> M::Command,
    ) -> Result<(), Refusal> {
        if let Some(voter) = &self.voter
            && voter.is_stuck_joining(effects.now)
        {
            return Err(Refusal {
                code: ErrorCode::TemporarilyUnavailable,
                text: voter.obstacle().describe(&self.voter_names),
            });
        }

        let count = self.requests.len();
        let waiting_bytes = self.requests.bytes() + self.abandoned_bytes;
        if self.limits.is_reached(Limit::WaitingRequests, count)
            || self.limits.is_reached(M::WAITING_BYTES, waiting_bytes)
        {
            return Err(Refusal {
                code: ErrorCode::TemporarilyUnavailable,
                text: format!("{count} {} ({waiting_bytes} bytes in total)", M::WAITING),
            });
        }

        let number = self.sent;
        self.sent += 1;
        let process = self.process.unwrap_or_default();
        let command = make_command(Origin { process, number });

        // The request stores the client's name, whose length is not otherwise limited.
        let bytes = command.weight() + request.src.len();
        let now = effects.now;
        if let Some(voter) = &mut self.voter {
            // The voter does its own retrying, so the request needs no copy of the command.
            self.requests.insert(now, number, request, bytes, None);
            voter.propose(now, command);
        } else {
            self.forward([command.clone()], false, effects);
            self.requests
                .insert(now, number, request, bytes, Some(command));
        }
        Ok(())
    }

    /// The current term's leader or candidate, if this node knows it.
    pub fn leader(&self) -> Option<usize> {
        self.voter.as_ref()?.leader()
    }

    /// Sets whether the node has all the data that the applied commands stand for. Call this after
    /// each step of a turn; a voter that has lost its memory is not admitted without it.
    pub fn set_caught_up(&mut self, now: Instant, is_caught_up: bool) {
        if let Some(voter) = &mut self.voter {
            voter.set_caught_up(now, is_caught_up);
        }
    }

    /// Takes a record from the journal. Once the node has started it does nothing, because records
    /// may only come from its own journal.
    pub fn restore_record(&mut self, record: &Record<M>) {
        if self.process.is_none() {
            self.restored.add(record);
        }
    }

    /// The records that rebuild the current state.
    pub fn records(&self) -> impl Iterator<Item = Record<M>> {
        self.voter.iter().flat_map(Voter::records)
    }

    /// The same records as items for a compacted journal, with long ones split.
    pub fn stored_items<I: From<Record<M>>>(&self) -> impl Iterator<Item = I> {
        self.records()
            .flat_map(|record| parts::split_record::<M>(record, &self.limits))
            .map(I::from)
    }

    /// Completes a command's request. Returns the client if it is still waiting on this node.
    pub fn take_client(&mut self, now: Instant, origin: Origin) -> Option<Client> {
        if Some(origin.process) != self.process {
            return None;
        }
        self.requests.take(now, origin.number)
    }

    /// Whether any command is pending, from a local client or, on a voter, from another node.
    pub fn has_pending(&self) -> bool {
        match &self.voter {
            Some(voter) => voter.has_pending(),
            None => self.requests.len() > 0,
        }
    }
}
