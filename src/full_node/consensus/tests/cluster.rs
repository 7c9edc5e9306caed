//! A simulated cluster, and the invariants checked after every step.

use std::collections::{BTreeMap, BTreeSet};

use super::super::quorum::Tally;
use super::super::{Entry, Founding, LogPart, Record, Replica};
use super::node::{AdmissionRequest, Command, Envelope, Node, State};
pub use crate::full_node::model_checker::Violation;

/// An input to a voter.
#[derive(Clone, Debug)]
pub enum Input {
    Client(Command),
    Message(Box<Envelope>),
    /// A request for admission arrives without its message.
    Request(AdmissionRequest),
    /// The cluster's ID, if there is one, arrives without a message.
    ClusterId(Option<u64>),
    Timeout,
    /// A timeout while the caller takes the pending commands for delivered, rightly or not.
    TimeoutAfterDelivery,
    /// The caller calls this method of the replica.
    Call(fn(&mut Replica<Command, State>)),
    /// The caller gets the last of the data that the committed entries stand for.
    CatchUp,
    /// The process restarts with its disk.
    Restart,
    /// A majority has verified the disk of a restarted process, which cannot trust its terms yet.
    Resume,
    /// The process restarts without its disk.
    Forget,
    /// The process restarts without its disk, and has yet to hear the cluster's ID.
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

/// All voters, and the results that their clients have seen.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct ReplicaGroup {
    pub nodes: Vec<Node>,
    /// The nodes that have been removed from the list. They keep their disks.
    removed: Vec<Node>,
    /// The committed commands, each with the term in which a client first saw it.
    observed: BTreeMap<u64, (Command, u64)>,
    /// For each index and command, the voters that have forgotten it and not yet recovered it.
    lost_by: BTreeMap<(u64, Command), BTreeSet<usize>>,
    /// Entries that a majority has lost, and that are therefore allowed to disappear.
    excused: BTreeSet<(u64, Command)>,
    /// The number of memory losses. Each yields a new incarnation, which is small if the clock was
    /// set back.
    losses: u64,
    /// Every (voter, incarnation) pair used after a memory loss.
    incarnations: BTreeSet<(usize, u64)>,
    /// Those of the pairs in which the voter has caught up.
    caught_up: BTreeSet<(usize, u64)>,
    /// The index below which some voter has dropped entries.
    compacted: u64,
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
            ..ReplicaGroup::default()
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

        let before = self.nodes[voter].replica.incarnation();
        self.handle_input(voter, input);
        let node = &mut self.nodes[voter];
        let incarnation = node.replica.incarnation();
        if incarnation != before && self.incarnations.contains(&(voter, incarnation)) && !is_restart
        {
            return Err(format!("voter {voter} reuses incarnation {incarnation}"));
        }
        if !ends_turn {
            return Ok(Vec::new());
        }

        // An incarnation becomes visible to others only at the end of a turn.
        let sent = node.end_turn(voter);
        if incarnation > 0 {
            self.incarnations.insert((voter, incarnation));
        }

        // Note what the replica may do from now on.
        let incarnation = node.replica.incarnation();
        if incarnation > 0 && node.is_ready_for_admission() {
            self.caught_up.insert((voter, incarnation));
        }
        self.compacted = self.compacted.max(node.replica.durable().log.first());

        self.check(voter)?;
        Ok(sent)
    }

    fn handle_input(&mut self, voter: usize, input: Input) {
        let voters = self.nodes.len();
        let epoch = self.losses * 1_000_000;
        let node = &mut self.nodes[voter];
        match input {
            Input::Client(command) => node.propose(command),
            Input::Message(envelope) => {
                node.hear_id(envelope.cluster, epoch + 1_000_000);
                node.with_replica(|replica| {
                    if let Some(request) = envelope.request {
                        replica.allow_admission(request.voter, request.incarnation);
                    }
                    replica.handle_message(envelope.from, envelope.message);
                });
            }
            Input::ClusterId(id) => node.hear_id(id, epoch + 1_000_000),
            Input::Request(request) => {
                node.replica
                    .allow_admission(request.voter, request.incarnation);
            }
            Input::Timeout | Input::TimeoutAfterDelivery => {
                node.replica.are_commands_delivered = matches!(input, Input::TimeoutAfterDelivery);
                node.replica.handle_timeout();
            }
            Input::Call(call) => call(&mut node.replica),
            Input::Resume => node.replica.resume(Some(epoch)),
            Input::CatchUp => node.is_caught_up = true,
            Input::Delivering(to, is_running) => node.replica.set_receiving(to, is_running),
            Input::Restart => node.restart_from_disk(voters, voter),
            Input::Stale => {
                let part = LogPart::new(0, vec![Entry::founding(99)]);
                let term = (10 * voters + voter) as u64;
                let disk = vec![Record::Log { term, part }];
                node.restart(Replica::restore(voters, voter, disk.clone()), disk);
                node.replica.set_founding(Founding::Proposing(98));
                node.replica.resume(None);
            }
            Input::Forget => node.restart(Replica::new(voters, voter, epoch), Vec::new()),
            Input::Wipe => {
                // Hearing the ID may have given its last process the incarnation `epoch`.
                node.restart(Replica::new(voters, voter, epoch + 1_000_000), Vec::new());
                node.replica.set_founding(Founding::Proposing(97));
            }
            Input::Rewind => node.restart(Replica::new(voters, voter, epoch / 1000), Vec::new()),
            Input::Restore(disk) if disk.is_empty() => {
                node.restart(Replica::new(voters, voter, epoch), disk);
            }
            Input::Restore(disk) => {
                node.restart(Replica::restore(voters, voter, disk.clone()), disk);
                node.replica.resume(Some(epoch));
            }
            Input::Compact => {
                let last = node.state.committed.last_key_value();
                let applied = last.map_or(0, |(index, _)| index + 1);
                node.replica.compact(applied, node.state.clone());
            }
            Input::EndOfTurn => {}
            Input::RewriteDisk => node.disk = node.replica.snapshot_records(),
        }
    }

    /// Restarts all nodes from their disks with a new node list. Brand-new nodes start empty.
    pub fn reconfigure(&mut self, voters: usize) {
        let mut nodes = std::mem::take(&mut self.nodes);
        nodes.append(&mut self.removed);
        for own in nodes.len()..voters {
            let mut replica = Replica::new(voters, own, 0);
            if nodes[0].replica.founding() != Founding::Never {
                replica.set_founding(Founding::Proposing(own as u64 + 1));
            }
            nodes.push(Node::new(replica));
        }
        self.removed = nodes.split_off(voters);

        for (own, node) in nodes.iter_mut().enumerate() {
            node.restart_from_disk(voters, own);
        }
        self.nodes = nodes;
    }

    /// Records that a voter has lost its memory.
    fn lose_commands(&mut self, voter: usize) {
        let voters = self.nodes.len();
        let held = self.nodes.iter().flat_map(Node::log);
        let observed = self.observed.iter();
        let observed = observed.map(|(index, (command, _))| (*index, *command));
        for entry in held.chain(observed).collect::<BTreeSet<_>>() {
            let lost_by = self.lost_by.entry(entry).or_default();
            lost_by.insert(voter);
            let mut others = (0..voters).filter(|voter| !lost_by.contains(voter));

            // With two voters, anything both have stored must survive on either.
            let holds = |voter| Node::log(&self.nodes[voter]).contains(&entry);
            let is_kept = is_majority(voters, others.clone()) || voters == 2 && others.any(holds);
            if !is_kept {
                self.excused.insert(entry);
            }
        }
    }

    /// The replica with this index, if it has ever been on the list.
    fn replica(&self, voter: usize) -> Option<&Replica<Command, State>> {
        let node = self.nodes.iter().chain(&self.removed).nth(voter)?;
        Some(&node.replica)
    }

    /// Whether a voter has yet to start, or to hear the ID of a cluster that needs one.
    pub fn is_new(&self, voter: usize) -> bool {
        self.replica(voter)
            .is_none_or(|replica| matches!(replica.founding(), Founding::Proposing(_)))
    }

    /// Whether a voter counts, or did when it was removed.
    pub fn is_admitted(&self, voter: usize) -> bool {
        self.replica(voter).is_some_and(Replica::is_admitted)
    }

    /// The number of voters to go back to, if a voter says that the cluster cannot shrink. It may
    /// only say so if the remaining voters that count are no majority of that many.
    pub fn find_needed_voters(&self) -> Result<Option<usize>, Violation> {
        let replicas = self.nodes.iter().map(|node| &node.replica);
        let Some(needed) = replicas.filter_map(Replica::needed_voters).max() else {
            return Ok(None);
        };

        let voters = self.nodes.len();
        let admitted = (0..voters).filter(|&voter| self.is_admitted(voter));
        if needed <= voters || is_majority(needed, admitted) {
            return Err(format!("a voter needlessly asks for {needed} voters"));
        }
        Ok(Some(needed))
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

        self.check_duplicates(voter, &log)?;
        self.check_admissions(voter)?;
        self.check_retries(voter)?;
        self.check_agreement(voter, &log)
    }

    /// Checks that each command takes effect once, at its first index. It may get a second index
    /// only once the first has been compacted.
    fn check_duplicates(&self, voter: usize, log: &[(u64, Command)]) -> Result<(), Violation> {
        let state = &self.nodes[voter].state;
        let mut last_indices = BTreeMap::new();
        let mut expected = Vec::new();
        for &(index, command) in log {
            match last_indices.insert(command, index) {
                Some(earlier) if earlier >= self.compacted => {
                    return Err(format!("a command has two indices: {log:?}"));
                }
                None if state.committed.contains_key(&index) => expected.push(command),
                _ => {}
            }
        }

        if state.executed != expected {
            let executed = &state.executed;
            return Err(format!(
                "voter {voter} executed {executed:?}, not {expected:?}"
            ));
        }
        Ok(())
    }

    /// Checks that a node's log admits only incarnations that have caught up.
    fn check_admissions(&self, holder: usize) -> Result<(), Violation> {
        let log = &self.nodes[holder].replica.durable().log;
        for entry in log.range(log.first(), log.end()) {
            if let Entry::Admission { voter, incarnation } = *entry
                && entry.cluster().is_none()
                && incarnation > 0
                && !self.caught_up.contains(&(voter, incarnation))
            {
                return Err(format!("voter {voter} is admitted before it has caught up"));
            }
        }
        Ok(())
    }

    /// Checks that a voter gives up on no command. Convergence then implies that all take effect.
    fn check_retries(&self, voter: usize) -> Result<(), Violation> {
        let node = &self.nodes[voter];
        let is_pending = |command: &Command| {
            node.replica
                .pending_commands()
                .any(|other| other == command)
        };
        match node.unanswered.iter().find(|command| !is_pending(command)) {
            Some(command) => Err(format!("voter {voter} has dropped command {command}")),
            None => Ok(()),
        }
    }

    /// Checks a voter's `log` against what clients have seen, and adds what they now see of it.
    fn check_agreement(&mut self, voter: usize, log: &[(u64, Command)]) -> Result<(), Violation> {
        let node = &self.nodes[voter];
        let durable = node.replica.durable();
        let log_term = durable.log_term.unwrap_or(0);
        let is_admitted = self.is_admitted(voter);
        for (&index, &command) in &node.state.committed {
            if is_admitted && let Some(lost_by) = self.lost_by.get_mut(&(index, command)) {
                lost_by.remove(&voter);
            }
            let (observed, _) = *self.observed.entry(index).or_insert((command, log_term));
            if observed != command {
                let is_held = |node: &Node| node.state.committed.get(&index) == Some(&observed);
                if !self.excused.contains(&(index, observed)) || self.nodes.iter().any(is_held) {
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
            let entry = (*index, *command);
            if must_hold && !self.excused.contains(&entry) && !log.contains(&entry) {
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

    /// Checks that everything is committed everywhere, that every voter counts, and that the first
    /// one leads.
    pub fn check_end(&self) -> Result<(), Violation> {
        let first = &self.nodes[0];
        let is_complete = |node: &Node| {
            let durable = node.replica.durable();
            node.state == first.state
                && durable.commit == first.replica.durable().commit
                && durable.commit == durable.log.end()
                && durable.admitted == first.replica.durable().admitted
        };
        if !self.nodes.iter().all(is_complete) {
            return Err("all voters are silent, but the voters did not converge".to_owned());
        }
        if !(0..self.nodes.len()).all(|voter| self.is_admitted(voter)) {
            return Err("all voters are silent, but one is not admitted".to_owned());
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
