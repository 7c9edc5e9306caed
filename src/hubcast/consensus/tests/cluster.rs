//! A simulated cluster, and the invariants checked after every step.

use std::collections::{BTreeMap, BTreeSet};

use super::super::quorum::Tally;
use super::super::{Committed, Entry, Founding, LogPart, Message, Record, Replica};

/// A client's command. Each is proposed at only one voter.
pub type Command = u32;

/// A caller's state machine: the committed commands by index.
pub type State = BTreeMap<u64, Command>;

#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Envelope<M = Message<Command, State>> {
    pub from: usize,
    pub to: usize,
    /// The cluster's ID, if the sender knows it.
    pub cluster: Option<u64>,
    pub message: M,
}

/// A replica, with its disk and state machine.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Node {
    pub replica: Replica<Command, State>,
    /// The records that survive a restart.
    pub disk: Vec<Record<Command, State>>,
    pub state: State,
}

/// An input to a voter.
#[derive(Clone, Debug)]
pub enum Input {
    Client(Command),
    Message(Envelope),
    Timeout,
    /// The process restarts with its disk.
    Restart,
    /// The process restarts without its disk.
    Forget,
    /// The process restarts without its disk, and takes that for the cluster's first start.
    Wipe,
    /// The process restarts without its disk, and with its clock set back.
    Rewind,
    /// The process restarts from stale records, and no voter that could detect this replies.
    Restore(Vec<Record<Command, State>>),
    /// The process restarts with a disk from an earlier, ID-less cluster, where it led a high term.
    Stale,
    /// The caller supplies a snapshot.
    Compact,
    /// The caller compacts the records on its disk.
    RewriteDisk,
    /// A slow delivery to the given voter starts or finishes.
    Delivering(usize, bool),
    EndOfTurn,
}

/// A description of a broken invariant.
pub type Violation = String;

/// All voters, and the results that their clients have seen.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ReplicaGroup {
    pub nodes: Vec<Node>,
    /// The nodes that have been removed from the list. They keep their disks.
    removed: Vec<Node>,
    /// The committed commands, each with the term in which a client first saw it.
    observed: BTreeMap<u64, (Command, u64)>,
    /// For each command, the voters that have forgotten it and not yet recovered it.
    lost_by: BTreeMap<Command, BTreeSet<usize>>,
    /// Commands that a majority has lost, and that are therefore allowed to disappear.
    excused: BTreeSet<Command>,
    /// The number of memory losses. Each yields a new incarnation, which is small if the clock was
    /// set back.
    losses: u64,
    /// Every (voter, incarnation) pair used after a memory loss.
    incarnations: BTreeSet<(usize, u64)>,
}

impl Node {
    fn new(replica: Replica<Command, State>) -> Node {
        Node {
            replica,
            disk: Vec::new(),
            state: State::new(),
        }
    }

    /// Ends a turn as a real caller would.
    fn end_turn(&mut self, own: usize, sent: &mut Vec<Envelope>) {
        loop {
            self.replica.end_turn();
            self.disk
                .extend(std::iter::from_fn(|| self.replica.poll_record()));
            let cluster = self.cluster();
            let messages = std::iter::from_fn(|| self.replica.poll_transmit());
            sent.extend(messages.map(|(to, message)| Envelope {
                from: own,
                to,
                cluster,
                message,
            }));
            let mut missing = Vec::new();
            while let Some(committed) = self.replica.poll_committed() {
                match committed {
                    Committed::Command { index, command } => {
                        self.state.insert(index, command);
                    }
                    Committed::Snapshot {
                        state, unresolved, ..
                    } => {
                        self.state = state;
                        missing = unresolved;
                    }
                }
            }
            missing.retain(|command| !self.state.values().any(|other| other == command));
            if missing.is_empty() {
                return;
            }
            for command in missing {
                assert!(self.replica.propose(command));
            }
        }
    }

    fn cluster(&self) -> Option<u64> {
        match self.replica.founding() {
            Founding::Founded(id) => Some(id),
            _ => None,
        }
    }

    /// All commands in the log, including those covered by the snapshot.
    fn log(&self) -> Vec<(u64, Command)> {
        let durable = self.replica.durable();
        let commands = durable
            .log
            .range(durable.commit, durable.log.end())
            .zip(durable.commit..)
            .filter_map(|(entry, index)| match entry {
                Entry::Command(command) => Some((index, *command)),
                Entry::Admission { .. } => None,
            });
        let state = self.state.iter().map(|(index, command)| (*index, *command));
        state.chain(commands).collect()
    }
}

pub fn is_majority(voters: usize, members: impl Iterator<Item = usize>) -> bool {
    let tally = Tally::new(voters, members.map(|voter| (voter, true)));
    tally.received >= tally.needed()
}

impl ReplicaGroup {
    pub fn new(voters: usize) -> ReplicaGroup {
        let replicas = (0..voters).map(|own| Replica::new(voters, own, 0));
        ReplicaGroup {
            nodes: replicas.map(Node::new).collect(),
            removed: Vec::new(),
            observed: BTreeMap::new(),
            lost_by: BTreeMap::new(),
            excused: BTreeSet::new(),
            losses: 0,
            incarnations: BTreeSet::new(),
        }
    }

    /// Lets each voter propose its own cluster ID. Afterwards, only a wipe may take a disk.
    pub fn allow_founding(&mut self) {
        for (node, id) in self.nodes.iter_mut().zip(1..) {
            node.replica.set_founding(Founding::Proposing(id));
        }
    }

    /// Feeds an input to a voter. If that ends the turn, returns the messages it sends.
    pub fn step(
        &mut self,
        voter: usize,
        input: Input,
        ends_turn: bool,
    ) -> Result<Vec<Envelope>, Violation> {
        let voters = self.nodes.len();
        let loses_memory = match &input {
            Input::Forget | Input::Wipe | Input::Rewind | Input::Restore(_) => true,
            Input::Message(envelope) => {
                envelope.message.peer > self.nodes[voter].replica.incarnation()
            }
            _ => false,
        };
        let is_restart = matches!(input, Input::Restart);
        if loses_memory {
            self.lose_commands(voter);
            self.losses += 1;
        }
        let node = &mut self.nodes[voter];
        let before = node.replica.incarnation();
        match input {
            Input::Client(command) => assert!(node.replica.propose(command)),
            Input::Message(envelope) => {
                if let (None, Some(id)) = (node.cluster(), envelope.cluster) {
                    node.replica.set_founding(Founding::Founded(id));
                    if node.replica.is_blank() {
                        node.replica.lose_memory((self.losses + 1) * 1_000_000);
                    }
                }
                node.replica.handle_message(envelope.from, envelope.message);
                if loses_memory {
                    node.state.clear();
                }
            }
            Input::Timeout => node.replica.handle_timeout(),
            Input::Delivering(to, is_running) => node.replica.set_receiving(to, is_running),
            Input::Restart => {
                let (records, founding) = (node.disk.iter().cloned(), node.replica.founding());
                node.replica = if node.disk.is_empty() {
                    // The process died in its first turn.
                    Replica::new(voters, voter, node.replica.durable().incarnations[voter])
                } else {
                    Replica::restore(voters, voter, records)
                };
                node.replica.set_founding(founding);
                node.state.clear();
            }
            Input::Stale => {
                let part = LogPart {
                    entries: vec![Entry::founding(99)],
                    ..LogPart::empty(0)
                };
                let term = (10 * voters + voter) as u64;
                let disk = vec![Record::Log { term, part }];
                *node = Node::new(Replica::restore(voters, voter, disk.iter().cloned()));
                node.replica.set_founding(Founding::Proposing(98));
                node.replica.resume(None);
                node.disk = disk;
            }
            Input::Forget => {
                *node = Node::new(Replica::new(voters, voter, self.losses * 1_000_000));
            }
            Input::Wipe => {
                *node = Node::new(Replica::new(voters, voter, 0));
                node.replica.set_founding(Founding::Proposing(97));
                node.replica.assume_new_cluster(self.losses * 1_000_000);
            }
            Input::Rewind => *node = Node::new(Replica::new(voters, voter, self.losses * 1000)),
            Input::Restore(disk) => {
                *node = Node::new(Replica::restore(voters, voter, disk.iter().cloned()));
                let epoch = self.losses * 1_000_000;
                if disk.is_empty() {
                    node.replica.assume_new_cluster(epoch);
                } else {
                    node.replica.resume(Some(epoch));
                }
                node.disk = disk;
            }
            Input::Compact => {
                let last = node.state.last_key_value();
                let applied = last.map_or(0, |(index, _)| index + 1);
                node.replica.compact(applied, node.state.clone());
            }
            Input::EndOfTurn => {}
            Input::RewriteDisk => node.disk = node.replica.snapshot_records(),
        }
        // An incarnation becomes visible to others only at the end of a turn.
        let incarnation = node.replica.incarnation();
        if incarnation != before && self.incarnations.contains(&(voter, incarnation)) && !is_restart
        {
            return Err(format!("voter {voter} reuses incarnation {incarnation}"));
        }
        let mut sent = Vec::new();
        if ends_turn {
            if incarnation > 0 {
                self.incarnations.insert((voter, incarnation));
            }
            node.end_turn(voter, &mut sent);
            self.check(voter)?;
        }
        Ok(sent)
    }

    /// Restarts all nodes from their disks with a new node list. Brand-new nodes start empty.
    pub fn reconfigure(&mut self, voters: usize) {
        let mut nodes = std::mem::take(&mut self.nodes);
        nodes.append(&mut self.removed);
        for own in nodes.len()..voters {
            nodes.push(Node::new(Replica::new(voters, own, 0)));
        }
        self.removed = nodes.split_off(voters);
        for (own, node) in nodes.iter_mut().enumerate() {
            if node.disk.is_empty() {
                *node = Node::new(Replica::new(voters, own, 0));
            } else {
                node.replica = Replica::restore(voters, own, node.disk.iter().cloned());
                node.state.clear();
            }
        }
        self.nodes = nodes;
    }

    /// Records that a voter has lost its memory.
    fn lose_commands(&mut self, voter: usize) {
        let voters = self.nodes.len();
        let held = self
            .nodes
            .iter()
            .flat_map(Node::log)
            .map(|(_, command)| command);
        let observed = self.observed.values().map(|(command, _)| *command);
        for command in held.chain(observed).collect::<BTreeSet<_>>() {
            let lost_by = self.lost_by.entry(command).or_default();
            lost_by.insert(voter);
            let mut others = (0..voters).filter(|voter| !lost_by.contains(voter));
            // With two voters, anything both have stored must survive on either. A copy counts only
            // if it is at the index that clients saw.
            let observed_at = self
                .observed
                .iter()
                .find_map(|(at, (other, _))| (*other == command).then_some(*at));
            let holds = |voter| {
                let log = Node::log(&self.nodes[voter]);
                log.iter()
                    .any(|(at, other)| *other == command && observed_at.is_none_or(|s| s == *at))
            };
            let is_kept = is_majority(voters, others.clone()) || voters == 2 && others.any(holds);
            if !is_kept {
                self.excused.insert(command);
            }
        }
    }

    pub fn is_admitted(&self, voter: usize) -> bool {
        self.nodes[voter].replica.durable().is_admitted(voter)
    }

    /// Checks the invariants that `voter`'s last step may have violated.
    fn check(&mut self, voter: usize) -> Result<(), Violation> {
        let node = &self.nodes[voter];
        let durable = node.replica.durable();
        if durable.commit > durable.log.end() {
            return Err(format!("voter {voter} has lost committed entries"));
        }
        let log = node.log();
        if matches!(node.replica.founding(), Founding::Proposing(_)) && !log.is_empty() {
            return Err(format!("voter {voter} stores a command, but no cluster ID"));
        }
        let ids: BTreeSet<u64> = self.nodes.iter().filter_map(Node::cluster).collect();
        if ids.len() > 1 {
            return Err(format!("the cluster has the IDs {ids:?}"));
        }
        let commands: BTreeSet<Command> = log.iter().map(|(_, command)| *command).collect();
        if commands.len() < log.len() {
            return Err(format!("a command has two indices: {log:?}"));
        }
        let log_term = durable.log_term.unwrap_or(0);
        let is_admitted = self.is_admitted(voter);
        for (&index, &command) in &node.state {
            if is_admitted && let Some(lost_by) = self.lost_by.get_mut(&command) {
                lost_by.remove(&voter);
            }
            let (observed, _) = *self.observed.entry(index).or_insert((command, log_term));
            if observed != command {
                let is_held = |node: &Node| node.state.get(&index) == Some(&observed);
                if !self.excused.contains(&observed) || self.nodes.iter().any(is_held) {
                    return Err(format!(
                        "index {index} had command {observed}, and voter {voter} has {command}"
                    ));
                }
                self.observed.insert(index, (command, log_term));
            }
        }
        let is_leading = node.replica.is_leading();
        for (index, (command, term)) in &self.observed {
            let must_hold = *index < durable.commit || is_leading && *term < log_term;
            if must_hold && !self.excused.contains(command) && !log.contains(&(*index, *command)) {
                return Err(format!(
                    "voter {voter} lacks command {command} at {index} in term {log_term}"
                ));
            }
        }
        Ok(())
    }

    /// Whether all voters but `away` have the same committed commands.
    pub fn agree_except(&self, away: usize) -> bool {
        let mut present = self
            .nodes
            .iter()
            .enumerate()
            .filter(|(voter, _)| *voter != away);
        let first = present.next();
        present.all(|(_, node)| first.is_none_or(|(_, first)| node.state == first.state))
    }

    /// Checks that everything is committed everywhere, and that the first voter leads.
    pub fn check_end(&self) -> Result<(), Violation> {
        let first = &self.nodes[0];
        let is_complete = |node: &Node| {
            let durable = node.replica.durable();
            node.state == first.state
                && durable.commit == first.replica.durable().commit
                && durable.commit == durable.log.end()
        };
        if !self.nodes.iter().all(is_complete) {
            return Err("all voters are silent, but the voters did not converge".to_owned());
        }
        if !first.replica.is_leading() {
            return Err("all voters are silent, but the first one does not lead".to_owned());
        }
        Ok(())
    }

    /// Checks that replaying the disk reproduces the durable state.
    pub fn check_disk(&self, voter: usize) -> Result<(), Violation> {
        let node = &self.nodes[voter];
        let restored = Replica::restore(self.nodes.len(), voter, node.disk.iter().cloned());
        if restored.durable().records() != node.replica.durable().records() {
            return Err(format!("voter {voter} restores to a different state"));
        }
        Ok(())
    }
}
