//! A replica with its caller, which does what `ordered::voter` does in a node, without the clock.

use std::collections::BTreeMap;
use std::hash::{Hash, Hasher};

use super::super::{Committed, Entry, Founding, Message, Record, Replica};
use crate::limits::{Limit, Limits};
use crate::ordered::{AppliedCommands, Origin};

/// A client's command. Each is proposed at only one voter.
pub type Command = u32;

/// Commands from this number on are too large to repeat in every message.
pub const LARGE: Command = 1_000_000;

fn weigh(command: &Command) -> usize {
    if *command >= LARGE {
        Limit::RepeatedBytes.default_value() + 1
    } else {
        1
    }
}

/// A caller's state machine. It skips duplicates with the same code as a node's.
#[derive(Clone, Debug, Default)]
pub struct State {
    /// The committed commands by index, duplicates included.
    pub committed: BTreeMap<u64, Command>,
    /// The commands that took effect, in order.
    pub executed: Vec<Command>,
    applied: AppliedCommands,
}

impl State {
    fn apply(&mut self, index: u64, command: Command) {
        self.committed.insert(index, command);
        if self.applied.insert(Origin::new(0, 0, command.into())) {
            self.executed.push(command);
        }
    }

    pub fn has_applied(&self, command: Command) -> bool {
        self.applied.contains(Origin::new(0, 0, command.into()))
    }
}

/// The other fields follow from the committed commands.
impl PartialEq for State {
    fn eq(&self, other: &State) -> bool {
        self.committed == other.committed
    }
}

impl Eq for State {}

impl Hash for State {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.committed.hash(hasher);
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Envelope {
    pub from: usize,
    pub to: usize,
    /// The cluster's ID, if the sender knows it.
    pub cluster: Option<u64>,
    /// The request that the sender's caller sends just ahead of the message.
    pub request: Option<AdmissionRequest>,
    pub message: Message<Command, State>,
}

/// A voter's word that it has caught up in this incarnation: `Letter::Admit` in a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct AdmissionRequest {
    pub voter: usize,
    pub incarnation: u64,
}

/// A replica, with its disk and state machine.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Node {
    pub replica: Replica<Command, State>,
    /// The records that survive a restart.
    pub disk: Vec<Record<Command, State>>,
    pub state: State,
    /// This process's commands that it has not applied yet.
    pub unanswered: Vec<Command>,
    /// Whether the caller has all the data that the committed entries stand for.
    pub is_caught_up: bool,
}

impl Node {
    pub fn new(replica: Replica<Command, State>) -> Node {
        Node {
            replica: replica.with_limits(Limits::default(), weigh),
            disk: Vec::new(),
            state: State::default(),
            unanswered: Vec::new(),
            is_caught_up: true,
        }
    }

    /// Starts a new process with this replica and this disk. A caller that was behind still is.
    pub fn restart(&mut self, replica: Replica<Command, State>, disk: Vec<Record<Command, State>>) {
        *self = Node {
            disk,
            is_caught_up: self.is_caught_up,
            ..Node::new(replica)
        };
    }

    /// Starts a new process with the same disk, as voter `own` of `voters`.
    pub fn restart_from_disk(&mut self, voters: usize, own: usize) {
        let (disk, founding) = (std::mem::take(&mut self.disk), self.replica.founding());
        let replica = if disk.is_empty() {
            // The process died in its first turn.
            Replica::new(voters, own, self.replica.incarnation())
        } else {
            Replica::restore(voters, own, disk.clone())
        };
        self.restart(replica, disk);
        self.replica.set_founding(founding);
    }

    pub fn propose(&mut self, command: Command) {
        assert!(self.replica.propose(command));
        self.unanswered.push(command);
    }

    /// Adopts the cluster's ID, if it is news. A blank voter then starts a new `incarnation`.
    pub fn hear_id(&mut self, id: Option<u64>, incarnation: u64) {
        let (None, Some(id)) = (self.cluster(), id) else {
            return;
        };
        self.with_replica(|replica| {
            replica.set_founding(Founding::Founded(id));
            if replica.is_blank() {
                replica.lose_memory(incarnation);
            }
        });
    }

    /// Runs `act` on the replica, and resets the state machine if that costs it its memory.
    pub fn with_replica(&mut self, act: impl FnOnce(&mut Replica<Command, State>)) {
        let before = self.replica.incarnation();
        act(&mut self.replica);
        if self.replica.incarnation() == before {
            return;
        }

        // The clients of commands that committed earlier in this turn get no reply.
        self.state = State::default();
        self.unanswered = self.replica.pending_commands().copied().collect();
    }

    /// Ends a turn, and any that follow from it at once. Returns the messages to send.
    pub fn end_turn(&mut self, own: usize) -> Vec<Envelope> {
        let mut sent = Vec::new();
        loop {
            self.with_replica(Replica::end_turn);
            self.disk
                .extend(std::iter::from_fn(|| self.replica.poll_record()));
            self.send_messages(own, &mut sent);

            let missing = self.apply_committed();
            for &command in &missing {
                assert!(self.replica.propose(command));
            }

            let has_asked = self.ask_for_admission(own);
            if missing.is_empty() && !has_asked {
                return sent;
            }
        }
    }

    /// Takes the replica's messages. A request for admission goes with each one to the leader.
    fn send_messages(&mut self, own: usize, sent: &mut Vec<Envelope>) {
        let is_asking = self.replica.awaits_admission(own);
        while let Some((to, message)) = self.replica.poll_transmit() {
            let request = AdmissionRequest {
                voter: own,
                incarnation: message.incarnation,
            };
            sent.push(Envelope {
                from: own,
                to,
                cluster: self.cluster(),
                request: (is_asking && to == self.replica.leader()).then_some(request),
                message,
            });
        }
    }

    /// Applies what has committed. Returns the commands that a snapshot left to be proposed again.
    fn apply_committed(&mut self) -> Vec<Command> {
        let mut missing = Vec::new();
        while let Some(committed) = self.replica.poll_committed() {
            match committed {
                Committed::Command { index, command } => self.state.apply(index, command),
                Committed::Snapshot {
                    state, unresolved, ..
                } => {
                    self.state = state;
                    missing.extend(unresolved);
                }
            }
        }

        let is_unapplied = |command: &Command| !self.state.has_applied(*command);
        self.unanswered.retain(is_unapplied);
        missing.retain(is_unapplied);
        missing
    }

    /// Whether the voter may be admitted in its current incarnation.
    pub fn is_ready_for_admission(&self) -> bool {
        self.is_caught_up && self.replica.durable().log_term.is_some()
    }

    /// Allows this voter's own admission once it is ready. Returns whether that needs a new turn.
    fn ask_for_admission(&mut self, own: usize) -> bool {
        if !self.is_ready_for_admission() {
            return false;
        }

        let replica = &mut self.replica;
        let is_news = replica.allow_admission(own, replica.incarnation());
        let must_ask = is_news && !replica.is_admitted();
        if must_ask {
            replica.repeat_messages();
        }
        must_ask
    }

    pub fn cluster(&self) -> Option<u64> {
        match self.replica.founding() {
            Founding::Founded(id) => Some(id),
            _ => None,
        }
    }

    /// All commands in the log by index, including those covered by the snapshot.
    pub fn log(&self) -> Vec<(u64, Command)> {
        let durable = self.replica.durable();
        let uncommitted = durable.uncommitted().zip(durable.commit..);
        let commands = uncommitted.filter_map(|(entry, index)| match entry {
            Entry::Command(command) => Some((index, *command)),
            Entry::Admission { .. } => None,
        });

        let committed = self.state.committed.iter();
        let committed = committed.map(|(index, command)| (*index, *command));
        committed.chain(commands).collect()
    }
}
