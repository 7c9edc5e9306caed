//! A voter inside a node: runs the replicated log over the tree's links.
//!
//! The first [`VOTERS`] nodes keep the [replicated log](crate::consensus). This module drives it,
//! and knows nothing about any workload.
//!
//! - **Messages** travel as packets, through the [transport](super::transport). They are sent at
//!   once and dropped if the receiver is unresponsive. The log retransmits what matters.
//! - **Turns.** Inputs wait in an inbox. Only [`end_turn`](Voter::end_turn) changes the replica,
//!   and it returns a record of every change. Between turns a voter's state therefore matches its
//!   journal exactly, and the journal can be compacted at any time.
//! - **Records** are items for the journal. They reach the disk before any message leaves.
//!
//! | module | job |
//! |---|---|
//! | `turn` | handling the inbox, and collecting the replica's output |
//! | `join` | starting without a journal |
//! | `recovery` | restarting with a journal |
//! | `packets` | sending and receiving |
//! | `timer` | timeouts, which run only while the log is waiting for something |
//! | `prevote` | whether a timeout may begin a new term |
//! | `hand_back` | returning leadership to the first voter under load |

mod hand_back;
mod join;
mod packets;
mod prevote;
mod recovery;
#[cfg(test)]
mod tests;
mod timer;
mod turn;

use std::collections::BTreeSet;
use std::fmt::Debug;
use std::time::Duration;

use super::VOTERS;
use super::obstacle::Obstacle;
use super::transport::Pong;
use super::wire::{Letter, Packet};
use crate::cluster::{ClusterId, Roll, RollCall, Status};
use crate::consensus::{Committed, Founding, Record, Replica};
use crate::item::{Item, NodeInfo};
use crate::limits::{Limit, Limits};
use crate::time::Instant;
use hand_back::HandBack;
use join::Joining;
use prevote::PreVote;
use recovery::RecoveryCheck;
use timer::Timer;

/// How long a leader waits for more replies after the first. Replies to one round arrive close
/// together, and handling them in one turn batches all their commands into the next round.
const BATCH_DELAY: Duration = Duration::from_millis(2);

/// A turn's records and packets. The records must be on disk before the packets are sent.
pub type TurnOutput<C, S> = (Vec<Record<C, S>>, Vec<Packet<C, S>>);

#[derive(Clone, Debug)]
pub struct Voter<C, S> {
    node: NodeInfo,
    voters: usize,
    limits: Limits,
    has_journal: bool,
    stage: Stage<C, S>,
    /// The processes with which this one founded the cluster; empty if it did not.
    founders: Roll,
    /// What the voter knows about the cluster's ID. It survives memory loss.
    founding: Founding,
    /// The recovery check for its journal; `None` if there is nothing to check.
    recovery: Option<RecoveryCheck>,
    /// Whether the state machine must be reset.
    needs_reset: bool,
    /// Whether the node has all the data that the committed entries stand for.
    is_caught_up: bool,
    /// Whether any packet has arrived.
    has_contact: bool,
    /// The number of the last packet.
    sent: u64,
    /// The inputs since the last turn.
    inbox: Vec<Input<C, S>>,
    /// Client commands, buffered while joining.
    waiting: Vec<C>,
    /// Messages from other voters, buffered while joining or recovering.
    early: Vec<Packet<C, S>>,
    /// When the current turn ends, if there has been any input.
    turn_ends_at: Option<Instant>,
    timer: Timer<C>,
    prevote: PreVote,
    hand_back: HandBack,
    /// Whether to ping the other voters.
    needs_pings: bool,
    outbox: Vec<Packet<C, S>>,
}

/// What a voter starts from.
pub enum Past<C, S> {
    /// The records of its journal; none on a first start, or if the node keeps no journal.
    Journal(Vec<Record<C, S>>),
    /// Nothing, although the cluster is known to exist. The voter has to be admitted.
    MemoryLoss,
}

/// An input, handled at the end of the turn.
#[derive(Clone, Debug)]
enum Input<C, S> {
    /// A client's command.
    Command(C),
    /// A packet for this node.
    Packet(Box<Packet<C, S>>),
    /// An update about the cluster's ID.
    Founding(Founding),
    /// The state after applying all commands below this index.
    Snapshot(u64, S),
}

/// The voter's lifecycle.
#[derive(Clone, Debug)]
enum Stage<C, S> {
    /// The voter is asking the others whether the cluster exists.
    Joining(Joining),
    /// It is running the protocol.
    Active(Box<Replica<C, S>>),
}

impl<C: Item + Eq, S: Item> Voter<C, S> {
    /// Creates a node's voter; `None` if the node does not vote.
    pub fn new(
        node: NodeInfo,
        limits: Limits,
        past: Past<C, S>,
        has_journal: bool,
    ) -> Option<Voter<C, S>> {
        let voters = node.nodes.min(VOTERS);
        if node.index >= voters {
            return None;
        }

        let replica = match past {
            Past::Journal(records) if records.is_empty() => None,
            Past::Journal(records) => Some(Replica::restore(voters, node.index, records)),
            // The epoch becomes the new incarnation.
            Past::MemoryLoss => Some(Replica::new(voters, node.index, node.epoch)),
        };

        // The journal may be an old copy, which only other voters can tell.
        let needs_check = replica.is_some() && voters > 1;
        let roll_call = RollCall::new(node.index, voters, node.epoch);

        let mut voter = Voter {
            node,
            voters,
            has_journal,
            stage: Stage::Joining(Joining::new(roll_call)),
            founders: Roll::new(),
            founding: Founding::Never,
            recovery: needs_check.then(RecoveryCheck::default),
            needs_reset: false,
            limits,
            is_caught_up: false,
            has_contact: false,
            sent: 0,
            inbox: Vec::new(),
            waiting: Vec::new(),
            early: Vec::new(),
            // The first turn begins the roll call, or replays the committed commands.
            turn_ends_at: Some(Instant::ZERO),
            timer: Timer::new(),
            prevote: PreVote::new(voters, node.index),
            hand_back: HandBack::default(),
            needs_pings: false,
            outbox: Vec::new(),
        };
        if let Some(replica) = replica {
            voter.stage = Stage::Active(Box::new(voter.adapt(replica)));
        }
        Some(voter)
    }

    /// Gives a replica this node's settings.
    fn adapt(&self, replica: Replica<C, S>) -> Replica<C, S> {
        let mut replica = replica.with_limits(self.limits.clone(), C::weight);
        replica.has_disk = self.has_journal;
        replica
    }

    /// Proposes a command, or drops it if too many are pending.
    pub fn propose(&mut self, now: Instant, command: C) {
        self.inbox.push(Input::Command(command));
        self.end_turn_at(now);
    }

    /// Queues a packet from another node.
    pub fn handle_packet(&mut self, now: Instant, packet: &Packet<C, S>) {
        self.inbox.push(Input::Packet(Box::new(packet.clone())));
        self.end_turn_at(if self.is_leading() {
            now + BATCH_DELAY
        } else {
            now
        });
    }

    /// Sets whether the node has all the data that the committed entries stand for. A voter that
    /// has lost its memory asks for its admission once it has that and a log.
    pub fn set_caught_up(&mut self, now: Instant, is_caught_up: bool) {
        self.is_caught_up = is_caught_up;
        let Stage::Active(replica) = &mut self.stage else {
            return;
        };
        if !is_caught_up || replica.durable().log_term.is_none() {
            return;
        }

        // The request travels with the next message to the leader, so send one now.
        let is_news = replica.allow_admission(self.node.index, replica.incarnation());
        if is_news && !replica.is_admitted() {
            replica.repeat_messages();
            self.end_turn_at(now);
        }
    }

    /// What the node reports to its operator; `None` until this voter is active.
    pub fn status(&self) -> Option<Status> {
        let replica = self.replica()?;
        let durable = replica.durable();
        let is_live = self.cluster().is_some() && !self.is_recovering();
        let has_joined = is_live && durable.log_term == Some(durable.term);

        Some(Status {
            term: durable.term,
            leader: has_joined.then(|| replica.leader()),
            incarnation: replica.incarnation(),
            commit: durable.commit,
            is_admitted: replica.is_admitted(),
            is_caught_up: has_joined && self.is_caught_up,
            needed_voters: replica.needed_voters(),
        })
    }

    fn replica(&self) -> Option<&Replica<C, S>> {
        match &self.stage {
            Stage::Active(replica) => Some(replica),
            _ => None,
        }
    }

    /// Sets what the node knows about the cluster's ID.
    pub fn set_founding(&mut self, founding: Founding) {
        // Packets that arrived before the update are checked against it too.
        self.inbox
            .retain(|input| !matches!(input, Input::Founding(_)));
        self.inbox.insert(0, Input::Founding(founding));
        self.end_turn_at(Instant::ZERO);
    }

    /// The cluster's ID, if the voter knows it.
    pub fn cluster(&self) -> Option<ClusterId> {
        match self.founding {
            Founding::Founded(id) => Some(ClusterId(id)),
            _ => None,
        }
    }

    /// Whether the voter counts towards a majority.
    pub fn has_vote(&self) -> bool {
        self.replica().is_some_and(Replica::is_admitted)
    }

    /// The sizes of the configurations that the log depends on.
    pub fn lists(&self) -> BTreeSet<usize> {
        self.replica()
            .into_iter()
            .flat_map(Replica::configuration_sizes)
            .collect()
    }

    /// Replaces the log below `index` with a snapshot.
    pub fn compact(&mut self, now: Instant, index: u64, state: S) {
        self.inbox.push(Input::Snapshot(index, state));
        self.end_turn_at(now);
    }

    /// Ends the turn no later than `at`.
    fn end_turn_at(&mut self, at: Instant) {
        self.turn_ends_at = Some(self.turn_ends_at.map_or(at, |before| before.min(at)));
    }

    /// How many pending commands are reserved for this node's clients. Other nodes retry their own,
    /// but nobody would retry these.
    fn reserve(&self) -> usize {
        self.limits.get(Limit::WaitingRequests)
    }

    /// Adds a command, unless the pending limit plus `reserve` has been reached.
    fn add_command(&mut self, now: Instant, command: C, reserve: usize) {
        let waiting = self.waiting.len().saturating_sub(reserve);
        if let Stage::Active(replica) = &mut self.stage {
            let term = replica.durable().term;
            self.timer.begin_measuring(now, &command, term);
            replica.propose_with_reserve(command, reserve);
            if self.sent == 0 {
                // This process has sent nothing yet. A restarted leader first asks how much the
                // others have stored.
                replica.repeat_messages();
            }
        } else if !self.limits.is_reached(Limit::PendingCommands, waiting) {
            self.waiting.push(command);
        }
    }

    /// Whether the state machine must be reset because the voter has lost its memory. Clears the
    /// flag.
    pub fn take_reset(&mut self) -> bool {
        std::mem::take(&mut self.needs_reset)
    }

    /// Notes that a transfer to or from another voter is still alive (see the transport's
    /// `Arrival::Progress`). No other log message travels that way meanwhile, so if the leader is
    /// at either end, its silence should not trigger an election.
    pub fn handle_transfer(&mut self, now: Instant, voter: usize) {
        let involves_leader = self
            .leader()
            .is_some_and(|leader| leader == voter || leader == self.node.index);
        if involves_leader {
            self.prevote.handle_transfer(now);
            self.timer.handle_transfer(now);
            self.timer.restart(self.is_leading());
            self.update_timer(now);
        }
    }

    pub fn handle_pong(&mut self, now: Instant, pong: Pong) {
        if let Stage::Active(replica) = &self.stage {
            self.prevote.handle_pong(now, pong, replica);
        }
    }

    /// Returns the voters to ping now.
    pub fn take_pings(&mut self) -> impl Iterator<Item = usize> + use<C, S> {
        let own = self.node.index;
        let is_due = std::mem::take(&mut self.needs_pings);
        (0..self.voters).filter(move |voter| is_due && *voter != own)
    }

    /// Pauses sending to a voter while a long message is being delivered to it.
    pub fn begin_delivery(&mut self, voter: usize) {
        if let Stage::Active(replica) = &mut self.stage {
            replica.set_receiving(voter, true);
        }
    }

    /// Resumes sending to a voter once its long message has been delivered.
    pub fn end_delivery(&mut self, now: Instant, voter: usize) {
        if let Stage::Active(replica) = &mut self.stage {
            replica.set_receiving(voter, false);
            if voter == replica.leader() {
                self.timer.handle_delivery(now);
                self.prevote.handle_delivery(now);
            }
            self.end_turn_at(now);
        }
    }

    /// Whether the long message in flight to a voter is still needed.
    pub fn is_delivering(&self, voter: usize) -> bool {
        matches!(&self.stage, Stage::Active(replica) if replica.is_receiving(voter))
    }

    /// The index after the last stored entry.
    pub fn log_end(&self) -> u64 {
        self.replica()
            .map_or(0, |replica| replica.durable().log.end())
    }

    /// The current term's leader or candidate; `None` until this voter is active.
    pub fn leader(&self) -> Option<usize> {
        self.replica().map(Replica::leader)
    }

    fn is_leading(&self) -> bool {
        self.replica().is_some_and(Replica::is_leading)
    }

    fn update_timer(&mut self, now: Instant) {
        // Joining and the recovery check have their own timers.
        if let Stage::Active(replica) = &self.stage
            && !self.is_recovering()
        {
            self.timer.update(now, replica);
        }
    }

    /// When [`end_turn`](Voter::end_turn) is due; `None` if the voter is idle.
    pub fn poll_timeout(&self) -> Option<Instant> {
        let retry_at = match &self.stage {
            Stage::Joining(joining) => joining.greet_at,
            Stage::Active(_) => self.recovery.as_ref().map(|recovery| recovery.retry_at),
        };
        [self.turn_ends_at, self.timer.poll_timeout(), retry_at]
            .into_iter()
            .flatten()
            .min()
    }

    /// Whether any client command is uncommitted, or any input is queued.
    pub fn has_pending(&self) -> bool {
        self.pending().next().is_some() || !self.inbox.is_empty()
    }

    pub fn pending_bytes(&self) -> usize {
        self.pending().map(Item::weight).sum()
    }

    /// The uncommitted commands, whether they are still buffered or with the replica.
    fn pending(&self) -> impl Iterator<Item = &C> {
        let proposed = self
            .replica()
            .into_iter()
            .flat_map(Replica::pending_commands);
        self.waiting.iter().chain(proposed)
    }

    /// Returns the next input for the state machine.
    pub fn poll_committed(&mut self) -> Option<Committed<C, S>> {
        match &mut self.stage {
            Stage::Active(replica) => replica.poll_committed(),
            _ => None,
        }
    }

    /// The records that rebuild the state as of the last turn, for compacting the journal. They
    /// supersede all those that [`end_turn`](Voter::end_turn) has returned.
    pub fn records(&self) -> Vec<Record<C, S>> {
        self.replica()
            .map_or(Vec::new(), |replica| replica.durable().records())
    }

    /// What is blocking a commit, for error messages.
    pub fn obstacle(&self) -> Obstacle {
        let replica = match &self.stage {
            Stage::Joining(joining) => return Obstacle::AbsentVoters(joining.roll_call.missing()),
            Stage::Active(replica) => replica,
        };

        if let Some(voters) = replica.needed_voters() {
            Obstacle::BlockedShrink(voters)
        } else if replica.lacks_second_copy() {
            Obstacle::NoSecondCopy
        } else if replica.leader() == self.node.index || !self.has_contact {
            // If the voter has heard from nobody, the leader is not the only one missing.
            Obstacle::TooFewVotes(replica.tally())
        } else {
            Obstacle::SilentLeader(replica.leader())
        }
    }
}
