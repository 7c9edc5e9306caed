//! Totally ordered commands: the common foundation for services that need them.
//!
//! Such a service is a [`StateMachine`]. Each voter has a copy, and applies the same commands in
//! the same order. [`OrderedCommands`] carries the commands there and the results back:
//!
//! 1. A client's request becomes a command with an [`Origin`]. A [voter](voter) proposes it; a
//!    non-voter forwards it to a voter, and retries until it has the result.
//! 2. Once a majority has stored the command, every voter applies it.
//! 3. The client gets the result. If there is none just before the client's timeout, or after
//!    4.5 s, it gets an error that says what is missing. The command may still be applied later.
//!
//! The service decides how results reach a non-voter: [`log`](crate::workload::log) broadcasts its
//! entries, while a [`service`](crate::workload::service) replies to one node.
//!
//! A snapshot replaces the log once the log has outgrown the state ([`compaction`]).

mod applied;
mod compaction;
mod forwarded;
mod member;
mod origin;
pub mod parts;
pub mod requests;
mod restored;
#[cfg(test)]
pub mod test_cluster;
mod transport;
mod voter;
pub mod wire;

use std::time::Duration;

use crate::cluster::ClusterId;
use crate::consensus::{self, Committed};
use crate::item::verbatim::Verbatim;
use crate::item::{Effects, Item, NodeInfo};
use crate::limits::{Limit, Limits};
use crate::message::{ErrorCode, Message, Refusal};
use crate::time::Instant;
pub use applied::AppliedCommands;
use compaction::LogSize;
use forwarded::ForwardedCommands;
pub use origin::Origin;
use origin::{ProcessId, RequestId};
use requests::{Client, Requests};
use restored::RestoredRecords;
use transport::{Arrival, Transport};
use voter::Voter;

/// The number of voters, taken from the front of `init`'s node list. In a smaller cluster, every
/// node votes. Five voters tolerate two failures.
const VOTERS: usize = consensus::MAX_VOTERS;

/// A deterministic state machine: the same commands in the same order yield the same state and
/// results. As an [`Item`], it is its own snapshot.
pub trait StateMachine: Item + Default {
    /// The input. Two commands are equal if they have the same [`Origin`].
    type Command: Item + Eq;
    /// The result of a command.
    type Output;

    /// The text after the count in an error such as `3 sends are already waiting for offsets`.
    const WAITING: &'static str;

    /// The byte limit for commands waiting on one node. The replicated log keeps them in memory,
    /// with a copy on each voter.
    const WAITING_BYTES: Limit;

    /// Applies a command. Returns `None` if it was applied before.
    fn apply(&mut self, command: &Self::Command) -> Option<Self::Output>;

    /// The size of a result, in bytes. Small, fixed-size results count as 0.
    fn output_weight(_output: &Self::Output) -> usize {
        0
    }

    /// Checks the state's byte counters, in debug builds.
    fn assert_invariants(&self) {}

    /// Discards state that exceeds the limits. Called after each command.
    fn trim(&mut self, _limits: &Limits) {}

    /// Identifies the request behind a command.
    fn origin(command: &Self::Command) -> Origin;

    /// Whether a command was applied.
    fn has_applied(&self, command: &Self::Command) -> bool;

    /// Splits the state into parts of about [`Limit::PartBytes`], each a small state in its own
    /// right.
    fn into_parts(self) -> Vec<Self>;

    /// Adds the next part. Adding all parts in order to an empty state rebuilds the original.
    fn add_part(&mut self, part: Self);

    /// The result of an earlier command, if it is still cached.
    fn recall(&self, _command: &Self::Command) -> Option<Self::Output> {
        None
    }
}

pub type CommandOf<M> = <M as StateMachine>::Command;
/// A packet that nodes exchange on behalf of a state machine.
pub type Packet<M> = wire::Packet<CommandOf<M>, M>;
/// The content of a [`Packet`].
pub type Letter<M> = wire::Letter<CommandOf<M>, M>;
/// What a voter stores in its journal.
pub type Record<M> = consensus::Record<CommandOf<M>, M>;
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
    /// Whether this node may propose an ID as leader, because its messages will carry it.
    may_found: bool,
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
        self.voter = Voter::new(info, self.limits.clone(), self.restored.take(info));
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
    /// A [`Refusal`] if too many requests or bytes are already waiting.
    pub fn submit<I: From<Packet<M>>>(
        &mut self,
        request: &Message<'_>,
        effects: &mut Effects<'_, I>,
        make_command: impl FnOnce(Origin) -> M::Command,
    ) -> Result<(), Refusal> {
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
        let command = make_command(RequestId { process, number }.into());
        // The request stores the client's name, whose length is not otherwise limited.
        let (now, bytes) = (effects.now, command.weight() + request.src.len());
        if let Some(voter) = &mut self.voter {
            self.requests.insert(now, number, request, bytes, None);
            voter.propose(now, command);
        } else {
            self.propose([command.clone()], false, effects);
            self.requests
                .insert(now, number, request, bytes, Some(command));
        }
        Ok(())
    }

    /// On a non-voter, forwards commands to a voter.
    fn propose<I: From<Packet<M>>>(
        &mut self,
        commands: impl IntoIterator<Item = M::Command>,
        is_retry: bool,
        effects: &mut Effects<'_, I>,
    ) {
        for command in commands {
            let (target, letter) = (self.requests.target, Letter::Propose(command));
            self.transport.send(effects.now, target, letter, is_retry);
        }
        self.flush(effects);
    }

    /// On a non-voter, retries the overdue commands. The route may be at fault rather than the
    /// voter, so this also searches for detours.
    fn retry<I: From<Packet<M>>>(&mut self, effects: &mut Effects<'_, I>) {
        let failed = self.requests.target;
        let overdue = self.requests.take_overdue(effects.now);
        if !overdue.is_empty() || failed != self.requests.target {
            self.transport.search(effects.now, failed);
            self.transport.search(effects.now, self.requests.target);
            self.propose(overdue, true, effects);
        }
    }

    /// Hands the transport's packets to the node.
    fn flush<I: From<Packet<M>>>(&mut self, effects: &mut Effects<'_, I>) {
        for packet in self.transport.take_outbox() {
            effects.spread(packet.into());
        }
    }

    /// Merges a packet. Returns whether it is new.
    pub fn merge_packet(&mut self, packet: &Packet<M>) -> bool {
        self.transport.is_new(packet)
    }

    /// Handles a new packet. `amend` may change each new command in it.
    pub fn handle_packet<I: From<Packet<M>>>(
        &mut self,
        packet: &Packet<M>,
        effects: &mut Effects<'_, I>,
        amend: impl Fn(&mut M::Command),
    ) {
        let now = effects.now;
        match (self.transport.receive(now, packet), &mut self.voter) {
            (Some(Arrival::Packet(mut packet)), Some(voter)) => {
                if let Letter::<M>::Propose(command) = &packet.letter {
                    self.forwarded.insert::<M>(now, M::origin(command), &packet);
                }
                packet.letter.commands_mut().iter_mut().for_each(amend);
                voter.handle_packet(now, &packet);
            }
            (Some(Arrival::Progress(peer)), Some(voter)) => voter.handle_transfer(now, peer),
            (Some(Arrival::Delivered(peer)), Some(voter)) => voter.end_delivery(now, peer),
            (Some(Arrival::Pong(pong)), Some(voter)) => voter.handle_pong(now, pong),
            (Some(Arrival::Packet(packet)), None) => {
                if let Letter::<M>::Answer {
                    origin,
                    reply,
                    leader,
                } = packet.letter
                {
                    self.requests
                        .handle_reply(RequestId::from(origin).number, leader);
                    self.reply(origin, &reply, effects);
                }
            }
            (Some(Arrival::Pong(pong)), None)
                if pong.has_new_route && pong.from == self.requests.target =>
            {
                let commands = self.requests.take_retried(now);
                self.propose(commands, true, effects);
            }
            _ => {}
        }
        self.flush(effects);
    }

    /// Sends a command's reply to the local client, or to the node that forwarded the command.
    pub fn reply<I: From<Packet<M>>>(
        &mut self,
        origin: Origin,
        reply: &Verbatim,
        effects: &mut Effects<'_, I>,
    ) {
        match self.take_client(effects.now, origin) {
            Some(client) => effects.reply_body(&client.name, &client.msg_id, reply),
            None => self.reply_to_forwarder(origin, false, || reply.clone(), effects),
        }
    }

    /// Replies to the node that forwarded a command, if any. If the result is already on its way
    /// (`is_in_flight`), replies only if that node has had trouble with the tree.
    pub fn reply_to_forwarder<I: From<Packet<M>>>(
        &mut self,
        origin: Origin,
        is_in_flight: bool,
        reply: impl FnOnce() -> Verbatim,
        effects: &mut Effects<'_, I>,
    ) {
        if let Some(command) = self.forwarded.take(origin)
            && (command.is_retry || command.has_left_tree || !is_in_flight)
        {
            let leader = self.leader().unwrap_or(0);
            let letter = Letter::Answer {
                origin,
                reply: reply(),
                leader,
            };
            let node = RequestId::from(origin).process.node;
            self.transport
                .send(effects.now, node, letter, command.is_retry);
            self.flush(effects);
        }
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

    /// Sends a letter to the other voters, and returns their number.
    pub fn send_to_voters<I: From<Packet<M>>>(
        &mut self,
        letter: &Letter<M>,
        effects: &mut Effects<'_, I>,
    ) -> usize {
        let own = self.process.unwrap_or_default().node;
        for voter in (0..self.voters).filter(|voter| *voter != own) {
            self.transport
                .send(effects.now, voter, letter.clone(), true);
        }
        self.flush(effects);
        self.voters - 1
    }

    /// The records restored so far, which the journal reader appends to. `None` once the node has
    /// started, because records may only come from its own journal.
    pub fn restored(&mut self) -> Option<&mut RestoredRecords<M>> {
        self.process.is_none().then_some(&mut self.restored)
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

    /// When [`end_turn`](OrderedCommands::end_turn) is due; `None` if idle.
    pub fn poll_timeout(&self) -> Option<Instant> {
        let voter = self.voter.as_ref().and_then(Voter::poll_timeout);
        let backlog = self.has_backlog.then_some(Instant::ZERO);
        let timers = [
            backlog,
            voter,
            self.requests.poll_timeout(),
            self.transport.poll_timeout(),
        ];
        timers.into_iter().flatten().min()
    }

    /// Runs the next due step, and returns the results of newly committed commands. Call this until
    /// it returns `None`, then call [`expire`](OrderedCommands::expire). If there is a
    /// [backlog](OrderedCommands::has_backlog), stop instead, and continue once the replies have
    /// been drained.
    pub fn end_turn<I>(&mut self, effects: &mut Effects<'_, I>) -> Option<Results<M>>
    where
        I: From<Packet<M>> + From<Record<M>>,
    {
        let now = effects.now;
        let Some(voter) = &mut self.voter else {
            self.retry(effects);
            return None;
        };
        if self.has_backlog {
            return Some(self.apply_committed(now));
        }
        let timers = [voter.poll_timeout(), self.transport.poll_timeout()];
        timers.into_iter().flatten().find(|at| *at <= now)?;
        let (records, packets) = voter.end_turn(now);
        records
            .into_iter()
            .flat_map(|record| parts::split_record::<M>(record, &self.limits))
            .for_each(|record| effects.spread(record.into()));
        let transport = &mut self.transport;
        transport.retain_transfers(|to| voter.is_delivering(to), voter.log_end());
        transport.handle_timeout(now);
        packets
            .into_iter()
            .for_each(|packet| transport.send_packet(now, packet));
        transport
            .receivers()
            .for_each(|to| voter.begin_delivery(to));
        voter.take_pings().for_each(|to| transport.search(now, to));
        self.flush(effects);
        Some(self.apply_committed(now))
    }

    /// Whether committed commands may remain unapplied because the last batch of results hit
    /// [`Limit::TurnReplyBytes`].
    pub fn has_backlog(&self) -> bool {
        self.has_backlog
    }

    /// Applies committed commands until the results reach their size limit.
    fn apply_committed(&mut self, now: Instant) -> Results<M> {
        let mut results = Vec::new();
        let Some(voter) = &mut self.voter else {
            return results;
        };
        if voter.take_reset() {
            (self.machine, self.log_size) = (M::default(), LogSize::default());
            self.has_new_machine = true;
        }
        self.has_backlog = false;
        let mut reply_bytes = 0;
        while !self.has_backlog
            && let Some(committed) = voter.poll_committed()
        {
            let (index, command) = match committed {
                Committed::Command { index, command } => (index, command),
                Committed::Snapshot {
                    state, unresolved, ..
                } => {
                    (self.machine, self.has_new_machine) = (state, true);
                    self.log_size = LogSize::of_snapshot(self.machine.weight());
                    for command in unresolved {
                        if !self.machine.has_applied(&command) {
                            voter.propose(now, command);
                        } else if let Some(output) = self.machine.recall(&command) {
                            results.push((command, output));
                        }
                    }
                    continue;
                }
            };
            let output = self
                .machine
                .apply(&command)
                .or_else(|| self.machine.recall(&command));
            let output_bytes = output.as_ref().map_or(0, M::output_weight);
            self.machine.trim(&self.limits);
            // Compacting just to speed up replay would drop entries that another voter will need
            // once it has received its snapshot.
            let replay_bytes = if self.transport.is_sending(now) {
                0
            } else {
                output_bytes
            };
            self.log_size.add(index, command.weight(), replay_bytes);
            results.extend(output.map(|output| (command, output)));
            reply_bytes += output_bytes;
            self.has_backlog = self.limits.is_reached(Limit::TurnReplyBytes, reply_bytes);
        }
        if !self.has_backlog
            && let Some(end) = self.log_size.poll_compaction(&self.machine, &self.limits)
        {
            voter.compact(now, end, self.machine.clone());
        }
        results
    }

    /// Completes a command's request. Returns the client if it is still waiting on this node.
    pub fn take_client(&mut self, now: Instant, origin: Origin) -> Option<Client> {
        let RequestId { process, number } = origin.into();
        if Some(process) != self.process {
            return None;
        }
        self.requests.take(now, number)
    }

    /// Sends an error to clients that have waited too long. The text is `reason`, which says what
    /// they were waiting for, followed by what is missing.
    pub fn expire<I>(&mut self, effects: &mut Effects<'_, I>, reason: &str) {
        let (voter, target) = (&self.voter, self.requests.target);
        let count = self.requests.len();
        self.requests.expire(effects, || {
            let missing = match voter {
                Some(voter) => voter.describe_missing(),
                None => format!("voter {target} has not replied"),
            };
            format!("{reason}: {missing}")
        });
        // This scans all pending commands, so a healthy voter skips it.
        if self.abandoned_bytes > 0 || self.requests.len() < count {
            let pending_bytes = voter.as_ref().map_or(0, Voter::pending_bytes);
            self.abandoned_bytes = pending_bytes.saturating_sub(self.requests.bytes());
        }
        self.assert_invariants();
    }

    /// Checks the end-of-turn invariants in debug builds.
    fn assert_invariants(&self) {
        debug_assert!(
            !self.has_backlog,
            "no command should be left unapplied after a turn"
        );
        debug_assert!(self.requests.len() <= self.limits.get(Limit::WaitingRequests));
        debug_assert!(self.abandoned_bytes == 0 || self.has_pending());
        self.requests.assert_invariants();
        self.machine.assert_invariants();
    }

    /// Whether any command is pending, from a local client or, on a voter, from another node.
    pub fn has_pending(&self) -> bool {
        match &self.voter {
            Some(voter) => voter.has_pending(),
            None => self.requests.len() > 0,
        }
    }
}
