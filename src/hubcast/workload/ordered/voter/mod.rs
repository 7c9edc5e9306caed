//! A voter inside a node: the replicated log on the links of the tree.
//!
//! Some workloads need one order for all commands, which merging cannot give. Their commands go
//! through a [replicated log](crate::consensus). The first [`VOTERS`] nodes keep it. This module
//! is what the log needs around it, and knows no workload:
//!
//! - **Messages** travel as items with the route [`To`](crate::workload::Route::To): over the
//!   tree, and over backup hubs while the hub is away. They are sent at once, and a message to a
//!   node that does not answer is dropped. The log repeats what matters.
//! - **Turns.** What happens between two turns waits in an inbox. Only
//!   [`end_turn`](Voter::end_turn) changes the replica, and it returns every record of that
//!   change. So between two turns the memory of a voter is exactly what its journal has, and the
//!   journal can be compacted at any moment.
//! - **Records** are items for the journal. They are on disk before a message leaves.
//! - **Timers** run only while the log waits for something.
//! - **Restarts.** The links notice the restart of a neighbour, also in an idle cluster. Then this
//!   voter says hello to it. So a voter without its memory gets the log back at once, and not with
//!   the next command, when others may have lost theirs.
//! - **Proof.** A voter that restarts with its journal asks the others whether that is all it had,
//!   and votes only after a majority has said so ([`Memory`]). If something is
//!   missing, it goes on like a voter without a journal. It asks the voters that were away until
//!   they have answered, too: an absent leader may have acks that nobody else knows of.
//! - **The first start.** A voter without a journal cannot tell whether this is the first start
//!   of the cluster. So it asks the other voters, and waits for their answers for
//!   [`MAX_JOIN_TIME`] at most. If one of them remembers it, its own memory is lost. A voter that
//!   has restarted itself remembers no process of the others. So for it, each voter without a
//!   journal has lost its memory.
//! - **The way.** A packet that repeats an unanswered one checks its way: each node pings the next
//!   one, so a hub that does not answer is soon replaced by a backup hub.

#[cfg(test)]
mod tests;
mod timer;
mod wire;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;
use std::time::Duration;

use crate::consensus::{
    Committed, MAX_PENDING, MAX_VOTERS, Memory, Message, Record, Replica, is_majority,
};
use crate::time::Instant;
use crate::workload::{Item, NodeInfo};
use timer::Timer;
pub use wire::{Letter, Origin, Packet, Part, entry_weight, read_record, write_record};

/// How many nodes vote, the first ones in the list of `init`. In a smaller cluster all nodes do.
///
/// Unit: nodes. Five voters go on while two of them are away.
pub const VOTERS: usize = MAX_VOTERS;

/// How long a voter without a memory waits for the others at its start.
///
/// Unit: time. Where the network is cut from the first moment on, commands are answered this much
/// later.
pub const MAX_JOIN_TIME: Duration = Duration::from_secs(1);

/// The epoch of a process that may have been before, as a voter names it that has restarted itself
/// and remembers no process of the other one.
const UNKNOWN_EPOCH: u64 = i64::MAX as u64;

/// How long a restarted voter waits for the answers of all others. After that a majority is enough.
///
/// Unit: time. The others may suspect this node, because it was away, and drop their first answer.
/// So there must be time for some questions.
const MAX_PROOF_TIME: Duration = Duration::from_secs(2);

/// How long a voter without a memory waits before it asks again those that have not answered.
///
/// Unit: time. On most networks all answers are there by then, so the question costs no message.
const JOIN_PAUSE: Duration = Duration::from_millis(500);

/// The time between the first two questions of a restarted voter. It doubles each time.
const MIN_PROOF_PAUSE: Duration = Duration::from_millis(300);

/// The longest time between two questions of a restarted voter.
///
/// Unit: time. It is that between two messages of a leader to a voter that stays away.
const MAX_PROOF_PAUSE: Duration = Duration::from_secs(3);

/// How many messages a voter keeps while it joins. Unit: messages. The others are repeated.
const MAX_EARLY: usize = 64;

/// The size of the waiting commands from which on a voter ignores those of other nodes.
///
/// Unit: bytes. All waiting commands of the five voters together must fit into one line. The other
/// nodes repeat theirs.
const MAX_PENDING_BYTES: usize = 2 << 20;

/// How long a leader waits for more answers after the first one.
///
/// Unit: time. The answers to one round of messages arrive close together. The leader handles them
/// in one turn, so the next round has the commands in all of them.
const GATHERING_TIME: Duration = Duration::from_millis(2);

/// The records and the packets of a turn. The records must be on disk before the packets leave.
pub type TurnOutput<C, S> = (Vec<Record<C, S>>, Vec<Packet<C, S>>);

/// The state of a voter.
#[derive(Clone, Debug)]
pub struct Voter<C, S> {
    node: NodeInfo,
    voters: usize,
    stage: Stage<C, S>,
    /// Whether the memory of the voter comes from a journal.
    has_records: bool,
    /// The proof of that memory; `None` if there is nothing to prove.
    proof: Option<Proof<C, S>>,
    /// Whether the state machine has to begin anew.
    must_reset: bool,
    /// The first process of each other node that has sent a packet to this one, by its epoch. A
    /// later process of that node learns from it that it has lost a memory.
    epochs: BTreeMap<usize, u64>,
    /// The number of the last packet.
    sent: u64,
    /// What has happened since the last turn.
    inbox: Vec<Input<C, S>>,
    /// When the turn ends in which something has happened.
    turn_ends_at: Option<Instant>,
    /// It runs while the log waits for something.
    timer: Timer<C>,
    outbox: Vec<Packet<C, S>>,
}

/// Something that a voter handles at the end of the turn.
#[derive(Clone, Debug)]
enum Input<C, S> {
    /// A command of a client.
    Command(C),
    /// A packet for this node.
    Packet(Packet<C, S>),
    /// The restart of this node.
    Restart(usize),
    /// The state after the commands below this index.
    Snapshot(u64, S),
}

/// How far a voter has come.
#[derive(Clone, Debug)]
enum Stage<C, S> {
    /// The voter has no memory, and nothing has happened yet.
    New,
    /// It asks the others whether they remember it.
    Joining(Joining<C, S>),
    /// It takes part.
    Active(Box<Replica<C, S>>),
}

/// A voter that has restarted, and asks the others whether its journal is complete.
#[derive(Clone, Debug)]
struct Proof<C, S> {
    /// Whether a majority has confirmed the memory. Until then the voter takes no part in any term.
    has_majority: bool,
    /// The term of the log with which the voter takes part.
    log_term: Option<u64>,
    /// When a majority of answers is enough; `None` before the first question.
    ends_at: Option<Instant>,
    /// When the voter asks again.
    ask_at: Instant,
    pause: Duration,
    /// The voters that have confirmed the memory.
    confirmed: BTreeSet<usize>,
    /// The messages of the other voters meanwhile.
    messages: Vec<(usize, Message<C, S>)>,
}

/// A voter that asks the others whether they remember it.
#[derive(Clone, Debug)]
struct Joining<C, S> {
    until: Instant,
    /// When the voter asks again those that have not answered.
    ask_at: Instant,
    answered: BTreeSet<usize>,
    /// The commands of this voter's clients meanwhile.
    commands: Vec<C>,
    /// The messages of the other voters meanwhile.
    messages: Vec<(usize, Message<C, S>)>,
}

impl<C: Item + Eq, S: Item> Voter<C, S> {
    /// Creates the voter of a node, from the records in its journal. `None` if the node has no
    /// vote.
    pub fn new(node: NodeInfo, records: Vec<Record<C, S>>) -> Option<Voter<C, S>> {
        let voters = node.nodes.min(VOTERS);
        (node.index < voters).then(|| Voter {
            node,
            voters,
            has_records: !records.is_empty(),
            proof: (!records.is_empty() && voters > 1).then(|| Proof {
                has_majority: false,
                log_term: None,
                ends_at: None,
                ask_at: Instant::ZERO,
                pause: MIN_PROOF_PAUSE,
                confirmed: BTreeSet::new(),
                messages: Vec::new(),
            }),
            must_reset: false,
            stage: match records.is_empty() {
                true => Stage::New,
                false => Stage::Active(Box::new(Replica::restore(voters, node.index, records))),
            },
            epochs: BTreeMap::new(),
            sent: 0,
            inbox: Vec::new(),
            // A restored voter returns its committed commands again.
            turn_ends_at: Some(Instant::ZERO),
            timer: Timer::new(),
            outbox: Vec::new(),
        })
    }

    /// Proposes a command. It is dropped if too many wait already.
    pub fn propose(&mut self, now: Instant, command: C) {
        self.inbox.push(Input::Command(command));
        self.end_turn_at(now);
    }

    /// Takes a packet for this node from another one.
    pub fn handle_packet(&mut self, now: Instant, packet: &Packet<C, S>) {
        self.inbox.push(Input::Packet(packet.clone()));
        self.end_turn_at(match self.is_leading() {
            true => now + GATHERING_TIME,
            false => now,
        });
    }

    /// Handles the restart of another node, as the links have noticed it.
    pub fn handle_restart(&mut self, now: Instant, node: usize) {
        let is_active = matches!(self.stage, Stage::Active(_));
        if is_active && node < self.voters && node != self.node.index {
            self.inbox.push(Input::Restart(node));
            self.end_turn_at(now);
        }
    }

    /// Replaces the log below `index` with the `state` of the state machine after it.
    pub fn compact(&mut self, now: Instant, index: u64, state: S) {
        self.inbox.push(Input::Snapshot(index, state));
        self.end_turn_at(now);
    }

    /// Lets the turn end at this time at the latest.
    fn end_turn_at(&mut self, at: Instant) {
        self.turn_ends_at = Some(self.turn_ends_at.map_or(at, |before| before.min(at)));
    }

    fn add_command(&mut self, now: Instant, command: C) {
        self.join(now);
        match &mut self.stage {
            Stage::Active(replica) => {
                let term = replica.durable().term;
                self.timer.begin_measuring(now, &command, term);
                replica.propose(command);
                if self.sent == 0 {
                    // After a restart, a leader first asks how much the others store.
                    replica.repeat_messages();
                }
            }
            Stage::Joining(joining) if joining.commands.len() < MAX_PENDING => {
                joining.commands.push(command);
            }
            _ => {}
        }
    }

    /// Begins to take part, if the voter does not yet.
    fn join(&mut self, now: Instant) {
        if !matches!(self.stage, Stage::New) {
            return;
        }
        self.stage = Stage::Joining(Joining {
            until: now + MAX_JOIN_TIME,
            ask_at: now + JOIN_PAUSE,
            answered: BTreeSet::new(),
            commands: Vec::new(),
            messages: Vec::new(),
        });
        for voter in 0..self.voters {
            if voter != self.node.index {
                self.post(voter, Letter::hello(true));
            }
        }
        self.finish_joining(now);
    }

    /// Asks again, since the network may have lost a question or its answer. Without any answer this
    /// voter would pass for one at its first start.
    fn continue_joining(&mut self, now: Instant) {
        let Stage::Joining(joining) = &mut self.stage else {
            return;
        };
        if joining.ask_at > now || joining.until <= now {
            return;
        }
        joining.ask_at = now + JOIN_PAUSE;
        let silent = |voter: &usize| *voter != self.node.index && !joining.answered.contains(voter);
        let silent: Vec<usize> = (0..self.voters).filter(silent).collect();
        for voter in silent {
            self.post(voter, Letter::hello(true));
        }
    }

    /// Takes part from now on, if all voters have answered or the time is over.
    fn finish_joining(&mut self, now: Instant) {
        if let Stage::Joining(joining) = &self.stage
            && (joining.until <= now || joining.answered.len() + 1 == self.voters)
        {
            let has_all_answers = joining.answered.len() + 1 == self.voters;
            let decides_alone = is_majority(self.voters, [self.node.index].into_iter());
            self.start(0);
            if let Stage::Active(replica) = &mut self.stage
                && !has_all_answers
                && decides_alone
            {
                // A voter that is away may have entries of an earlier first term.
                replica.resume(Some(self.node.epoch));
            }
        }
    }

    /// Takes part with an empty log. `incarnation` is 0 at the first start of the cluster, and
    /// above 0 after a loss of memory.
    fn start(&mut self, incarnation: u64) {
        let mut replica = Replica::new(self.voters, self.node.index, incarnation);
        match std::mem::replace(&mut self.stage, Stage::New) {
            Stage::New => {}
            Stage::Joining(joining) => {
                for command in joining.commands {
                    replica.propose(command);
                }
                for (voter, message) in joining.messages {
                    replica.handle_message(voter, message);
                }
            }
            Stage::Active(earlier) => {
                for command in earlier.pending_commands() {
                    replica.propose(command.clone());
                }
            }
        }
        self.stage = Stage::Active(Box::new(replica));
    }

    fn open_packet(&mut self, now: Instant, packet: Packet<C, S>) {
        let from = packet.from;
        if from >= self.node.nodes || from == self.node.index {
            return;
        }
        let was_new = matches!(self.stage, Stage::New);
        let is_first_contact = !self.epochs.contains_key(&from);
        // A sender that has no packet of this node may have lost its memory. After a restart, this
        // node cannot know. Then the sender counts as one that has, unless it has a journal.
        let may_be_forgetful = packet.peer == 0 && self.has_restarted();
        self.epochs.entry(from).or_insert(match may_be_forgetful {
            true => UNKNOWN_EPOCH,
            false => packet.epoch,
        });
        self.join(now);

        // The sender has received messages from an earlier process of this node, whose memory is
        // lost. That may show only after this process has begun to take part.
        let is_remembered = match packet.peer {
            UNKNOWN_EPOCH => self.is_joining() || is_first_contact && !self.has_committed(),
            peer => peer != 0 && peer != self.node.epoch,
        };
        if is_remembered && !self.has_restarted() {
            self.start(self.node.epoch);
        }
        if let Stage::Joining(joining) = &mut self.stage
            && from < self.voters
            && packet.peer != 0
        {
            joining.answered.insert(from);
            let time = MAX_JOIN_TIME.saturating_sub(joining.until - now);
            self.timer.set_answer_time(time);
        }
        let is_log = matches!(packet.letter, Letter::Log(_));
        match packet.letter {
            Letter::Log(_) if may_be_forgetful => {
                // The answer shows the sender whether its memory is lost. Then it repeats this.
                self.post(from, Letter::hello(false));
            }
            // A voter that joins now has asked the sender itself.
            Letter::Hello { asks, memory, .. } if asks && !was_new => {
                self.answer_hello(from, memory.as_ref());
            }
            Letter::Hello { is_complete, .. } => match (is_complete, &mut self.stage) {
                (Some(true), _) => self.confirm_memory(from),
                (Some(false), _) => self.contradict_memory(from),
                (None, Stage::Active(replica)) if is_first_contact => replica.repeat_messages(),
                (None, _) => {}
            },
            Letter::Propose(command) => {
                if self.pending_bytes() < MAX_PENDING_BYTES {
                    self.add_command(now, command);
                }
            }
            // The node answers its client, and joins the parts.
            Letter::Answer(..) | Letter::Part { .. } | Letter::End { .. } => {}
            Letter::Log(message) => match (&mut self.proof, &mut self.stage) {
                (
                    Some(Proof {
                        has_majority: false,
                        messages,
                        ..
                    }),
                    _,
                )
                | (_, Stage::Joining(Joining { messages, .. })) => {
                    if messages.len() < MAX_EARLY {
                        messages.push((from, message));
                    }
                }
                (_, Stage::Active(replica)) => replica.handle_message(from, message),
                (_, Stage::New) => {}
            },
        }
        self.finish_joining(now);
        if is_log {
            self.timer.restart(self.is_leading());
            self.update_timer(now);
        }
    }

    /// Answers the question of another voter. If that voter has restarted, the answer says whether
    /// its memory is complete.
    fn answer_hello(&mut self, from: usize, memory: Option<&Memory>) {
        let is_complete = memory.filter(|_| from < self.voters).map(|memory| {
            // A voter without any log knows of nothing that could be missing.
            !matches!(&self.stage, Stage::Active(replica)
                if replica.has_more_than(from, memory, wire::checksum))
        });
        self.post(
            from,
            Letter::Hello {
                asks: false,
                memory: None,
                is_complete,
            },
        );
    }

    /// Asks the other voters whether the memory of this one is complete.
    fn ask_for_proof(&mut self, now: Instant) {
        let Stage::Active(replica) = &self.stage else {
            return;
        };
        let Some(memory) = replica.memory(wire::checksum) else {
            self.take_part();
            self.proof = None;
            return;
        };
        let Some(proof) = &mut self.proof else { return };
        proof.ends_at.get_or_insert(now + MAX_PROOF_TIME);
        proof.ask_at = now + proof.pause;
        proof.pause = (proof.pause * 2).min(MAX_PROOF_PAUSE);
        let is_asked =
            |voter: &usize| *voter != self.node.index && !proof.confirmed.contains(voter);
        let asked: Vec<usize> = (0..self.voters).filter(is_asked).collect();
        for voter in asked {
            let memory = Some(memory.clone());
            self.post(
                voter,
                Letter::Hello {
                    asks: true,
                    memory,
                    is_complete: None,
                },
            );
        }
    }

    /// Another voter has confirmed the memory of this one.
    fn confirm_memory(&mut self, voter: usize) {
        if let Some(proof) = &mut self.proof
            && voter < self.voters
        {
            proof.confirmed.insert(voter);
            if proof.confirmed.len() + 1 == self.voters {
                self.take_part();
                self.proof = None;
                if let Stage::Active(replica) = &mut self.stage {
                    replica.trust_memory();
                }
            }
        }
    }

    /// Takes part if a majority is enough by now. Asks again if some answers are missing.
    fn continue_proof(&mut self, now: Instant) {
        let Some(proof) = &self.proof else { return };
        let is_over = proof.ends_at.is_some_and(|at| at <= now);
        let is_due = proof.ask_at <= now;
        let confirmed = proof.confirmed.iter().copied().chain([self.node.index]);
        if is_over && is_majority(self.voters, confirmed) {
            self.take_part();
        }
        if is_due {
            self.ask_for_proof(now);
        }
    }

    /// Takes part from now on, with the memory of the journal.
    fn take_part(&mut self) {
        if let Some(proof) = self.proof.as_mut().filter(|proof| !proof.has_majority)
            && let Stage::Active(replica) = &mut self.stage
        {
            proof.has_majority = true;
            proof.log_term = replica.durable().log_term;
            let is_proven = proof.confirmed.len() + 1 == self.voters;
            replica.resume((!is_proven).then_some(self.node.epoch));
            for (voter, message) in proof.messages.drain(..) {
                replica.handle_message(voter, message);
            }
        }
    }

    /// Whether the voter takes no part yet, because no majority has confirmed its memory.
    fn needs_proof(&self) -> bool {
        self.proof.as_ref().is_some_and(|proof| !proof.has_majority)
    }

    /// Whether the voter has taken part in a later term than that of its journal. A majority may count
    /// on this log, and no leader counts on the earlier acks any more.
    fn has_later_log(&self) -> bool {
        matches!((&self.proof, &self.stage), (Some(proof), Stage::Active(replica))
            if proof.has_majority && replica.durable().log_term > proof.log_term)
    }

    /// Another voter knows that the journal was incomplete. So this voter goes on as one without a
    /// journal, unless its log is a later one by now.
    fn contradict_memory(&mut self, voter: usize) {
        if self.has_later_log() {
            self.confirm_memory(voter);
        } else if self.proof.take().is_some() {
            self.start(self.node.epoch);
        }
    }

    /// Whether the state machine has to begin anew now, because the voter has lost its memory.
    /// Returns it once.
    pub fn take_reset(&mut self) -> bool {
        std::mem::take(&mut self.must_reset)
    }

    /// Gives a long message time, of which a part has arrived.
    pub fn handle_part(&mut self, now: Instant) {
        if matches!(self.stage, Stage::Active(_)) {
            self.timer.restart(self.is_leading());
            self.update_timer(now);
        }
    }

    /// Whether this is not the first process of the node, as far as it has noticed.
    fn has_restarted(&self) -> bool {
        match &self.stage {
            Stage::Active(replica) => self.has_records || replica.incarnation() > 0,
            _ => false,
        }
    }

    fn is_leading(&self) -> bool {
        matches!(&self.stage, Stage::Active(replica) if replica.is_leading())
    }

    fn is_joining(&self) -> bool {
        matches!(self.stage, Stage::Joining(_))
    }

    fn has_committed(&self) -> bool {
        matches!(&self.stage, Stage::Active(replica) if replica.durable().commit > 0)
    }

    /// Ends a turn: handles everything that has happened since the last one. Returns what that
    /// has created: records for the journal and packets to other voters, in this order.
    pub fn end_turn(&mut self, now: Instant) -> TurnOutput<C, S> {
        self.turn_ends_at = None;
        for input in std::mem::take(&mut self.inbox) {
            match (input, &mut self.stage) {
                (Input::Command(command), _) => self.add_command(now, command),
                (Input::Packet(packet), _) => self.open_packet(now, packet),
                // Without a journal that voter has lost its memory, and learns it from this.
                (Input::Restart(node), _) => self.post(node, Letter::hello(false)),
                (Input::Snapshot(index, state), Stage::Active(replica)) => {
                    replica.compact(index, state);
                }
                (Input::Snapshot(..), _) => {}
            }
        }
        self.continue_proof(now);
        let needs_proof = self.needs_proof();
        if self.timer.take_expired(now) {
            self.continue_joining(now);
            self.finish_joining(now);
            if let Stage::Active(replica) = &mut self.stage
                && !needs_proof
            {
                self.timer.handle_timeout(replica);
            }
        }
        let mut records = Vec::new();
        if let Stage::Active(replica) = &mut self.stage {
            if !needs_proof {
                replica.end_turn();
            }
            records.extend(std::iter::from_fn(|| replica.poll_record()));
            let mut changes = records.iter();
            self.must_reset |= changes.any(|record| matches!(record, Record::MemoryLoss));
            let messages: Vec<_> = std::iter::from_fn(|| replica.poll_transmit()).collect();
            for (voter, message) in messages {
                self.post(voter, Letter::Log(message));
            }
        }
        if let Stage::Active(replica) = &self.stage {
            self.timer.end_measuring(now, replica);
        }
        self.update_timer(now);
        (records, std::mem::take(&mut self.outbox))
    }

    fn post(&mut self, to: usize, letter: Letter<C, S>) {
        self.sent += 1;
        // After a restart this voter has no epoch of the others, which may have been before.
        let unknown = match self.has_restarted() {
            true => UNKNOWN_EPOCH,
            false => 0,
        };
        self.outbox.push(Packet {
            from: self.node.index,
            to,
            epoch: self.node.epoch,
            peer: self.epochs.get(&to).copied().unwrap_or(unknown),
            number: self.sent,
            checks_route: match &self.stage {
                Stage::Active(replica) => replica.is_silent(to),
                _ => matches!(letter, Letter::Hello { asks: true, .. }),
            },
            letter,
        });
    }

    fn update_timer(&mut self, now: Instant) {
        match &self.stage {
            Stage::New => {}
            Stage::Joining(joining) => self.timer.set(joining.until.min(joining.ask_at)),
            // The questions have a time of their own.
            Stage::Active(_) if self.needs_proof() => {}
            Stage::Active(replica) => self.timer.update(now, replica),
        }
    }

    /// When [`end_turn`](Voter::end_turn) is due; `None` if the voter waits for nothing.
    pub fn poll_timeout(&self) -> Option<Instant> {
        let ask_at = self.proof.as_ref().map(|proof| proof.ask_at);
        [self.turn_ends_at, self.timer.poll_timeout(), ask_at]
            .into_iter()
            .flatten()
            .min()
    }

    /// Whether commands of this voter's clients are not committed yet, or something waits for the
    /// end of the turn.
    pub fn has_pending(&self) -> bool {
        let is_pending = match &self.stage {
            Stage::New => false,
            Stage::Joining(joining) => !joining.commands.is_empty(),
            Stage::Active(replica) => replica.has_pending(),
        };
        is_pending || !self.inbox.is_empty()
    }

    fn pending_bytes(&self) -> usize {
        match &self.stage {
            Stage::New => 0,
            Stage::Joining(joining) => joining.commands.iter().map(Item::weight).sum(),
            Stage::Active(replica) => replica.pending_commands().map(Item::weight).sum(),
        }
    }

    /// The next result for the state machine.
    pub fn poll_committed(&mut self) -> Option<Committed<C, S>> {
        match &mut self.stage {
            Stage::Active(replica) => replica.poll_committed(),
            _ => None,
        }
    }

    /// The records that lead to the state after the last turn, for a short journal. They replace
    /// all records that [`end_turn`](Voter::end_turn) has returned so far.
    pub fn records(&self) -> Vec<Record<C, S>> {
        match &self.stage {
            Stage::Active(replica) => replica.durable().records(),
            _ => Vec::new(),
        }
    }

    /// What is missing for a command to be committed, for error texts.
    pub fn describe_missing(&self) -> String {
        match &self.stage {
            Stage::New | Stage::Joining(_) => "the other voters have not replied".into(),
            Stage::Active(replica) if replica.leader() == self.node.index => {
                let tally = replica.tally();
                let (received, total, needed) = (tally.received, tally.total, tally.needed());
                format!("{received} of {total} votes; {needed} are needed")
            }
            Stage::Active(replica) => {
                format!("the leader, voter {}, has not replied", replica.leader())
            }
        }
    }
}

impl<C, S> Packet<C, S> {
    /// Whether the packet is newer than the last one of this sender. `seen` has the epoch and the
    /// number of that one, for each sender.
    pub fn is_newer(&self, seen: &mut BTreeMap<(usize, usize), (u64, u64)>) -> bool {
        let last = seen.entry((self.from, self.to)).or_default();
        let is_newer = last.0 != self.epoch || last.1 < self.number;
        if is_newer {
            *last = (self.epoch, self.number);
        }
        is_newer
    }
}
