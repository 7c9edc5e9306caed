//! Nodes in memory on a virtual clock. Virtual runs, the torture test, the trace and tests use them.
//!
//! A [`Cluster`] has the nodes, the time, the nodes' timers and a queue of its owner's events. It
//! has no network. The owner receives each line that a node sends, and can deliver it, drop it, or
//! delay it with an event. If nothing is due now, the clock jumps to the next timer or event.
//!
//! ```text
//!   owner --- deliver(node, line) ---> nodes --- Step::Sent(node, line) ---> owner
//!   owner --- schedule(time, event) -> queue --- Step::Event(event) -------> owner
//! ```
//!
//! Only the [stalls](Cluster::set_stalls) are random, and they come from a seed. So the same calls
//! lead to the same steps. Of several steps that are due at the same time, sent lines come first.
//! Then come the nodes' timers in the order of the nodes, and then events in the order of their
//! queue.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::io;
use std::time::Duration;

use hubcast::cluster::ClusterError;
use hubcast::config::Config;
use hubcast::event;
use hubcast::journal::{Journal, MIN_COMPACTION_LENGTH};
use hubcast::json::{Object, encode_str};
use hubcast::limits::Limits;
use hubcast::message;
use hubcast::node::{AnyNode, Node, create_node_with_limits};
use hubcast::time::Instant;
use hubcast::workload::Workload;

use crate::nodes::disk::Disk;
use crate::nodes::queue::Queue;
use crate::world::stalls::Processor;

/// A second in the unit of epochs: microseconds.
const SECOND: u64 = 1_000_000;

/// The maximum that a node may send in one turn.
///
/// Unit: bytes. A reply with a million values has 20 MB. A node that sends more than the maximum is
/// in a loop, which would fill the machine's memory.
const MAX_OUTPUT: usize = 1 << 30;

/// A step of the simulation.
#[derive(Debug)]
pub enum Step<E> {
    /// One of the owner's events is due.
    Event(E),
    /// A timer of this node was due, or its stall was over. The node had a turn, or will have it at
    /// the end of its present stall.
    Timer(usize),
    /// This node sends a line, here without its line break.
    Sent(usize, Vec<u8>),
}

/// Nodes that share a virtual clock.
#[derive(Debug)]
pub struct Cluster<E> {
    now: Instant,
    nodes: Vec<Box<dyn AnyNode>>,
    queue: Queue<E>,
    timers: BTreeSet<(Instant, usize)>,
    /// Each node's entry in `timers`.
    timer_of: Vec<Option<Instant>>,
    /// Lines that nodes sent and the owner has not received yet.
    sent: VecDeque<(usize, Vec<u8>)>,
    paused: BTreeSet<usize>,
    /// The stalls of each node; empty if there are none.
    processors: Vec<Processor>,
    /// The lines that wait for each paused or stalled node, as in a pipe.
    waiting: BTreeMap<usize, Vec<Vec<u8>>>,
    down: BTreeSet<usize>,
    /// The most bytes that each node has had ready at once.
    largest_outputs: Vec<usize>,
    config: Config,
    limits: Limits,
    /// Each node's disk; empty if the nodes have no journals.
    disks: Vec<Disk>,
    /// Each node's journal, while it is open.
    journals: Vec<Option<Journal>>,
    /// Journals are compacted from this length on. Unit: bytes.
    min_compaction_length: u64,
    /// How often the disk had no room for the compaction of a journal.
    skipped_compactions: u64,
    /// How often an operation on a disk has failed, without a crash.
    disk_errors: u64,
    /// The error of a node that refuses its journal. No crash should cause it.
    journal_error: Option<String>,
}

/// The name of the node with this index.
pub fn name(index: usize) -> String {
    format!("n{index}")
}

/// The index of the node with this name; `None` if it is not a node's name.
pub fn index(name: &str) -> Option<usize> {
    name.strip_prefix('n')?.parse().ok()
}

/// A message as a line, without its line break.
pub fn line(src: &str, dest: &str, body: impl FnOnce(&mut Object<'_>)) -> Vec<u8> {
    let mut line = Vec::new();
    message::write(&mut line, src, dest, body);
    line.pop();
    line
}

/// Writes the fields of an `init` for this node: its own name, and all `names`.
pub fn write_names(body: &mut Object<'_>, node: usize, names: &[String]) {
    body.text("node_id", &names[node]);
    body.list("node_ids", names, |name, out| encode_str(name, out));
}

/// The node with its type, which gives access to its state.
pub fn downcast<W: Workload>(node: &dyn AnyNode) -> &Node<W> {
    let node = node.as_any().downcast_ref();
    node.expect("the caller knows the node's workload")
}

impl<E> Cluster<E> {
    /// Creates a cluster of this many nodes at time zero. They have received nothing yet.
    pub fn new(nodes: usize, config: &Config) -> Cluster<E> {
        Cluster::with_limits(nodes, config, Limits::default())
    }

    /// As [`new`](Cluster::new), with other limits for the nodes.
    pub fn with_limits(nodes: usize, config: &Config, limits: Limits) -> Cluster<E> {
        Cluster {
            now: Instant::ZERO,
            nodes: (0..nodes)
                .map(|_| create_node_with_limits(config.clone(), limits.clone()))
                .collect(),
            queue: Queue::default(),
            timers: BTreeSet::new(),
            timer_of: vec![None; nodes],
            sent: VecDeque::new(),
            paused: BTreeSet::new(),
            processors: Vec::new(),
            waiting: BTreeMap::new(),
            down: BTreeSet::new(),
            largest_outputs: vec![0; nodes],
            config: config.clone(),
            limits,
            disks: match config.data_dir {
                Some(_) => (0..nodes).map(|_| Disk::default()).collect(),
                None => Vec::new(),
            },
            journals: (0..nodes).map(|_| None).collect(),
            min_compaction_length: MIN_COMPACTION_LENGTH,
            skipped_compactions: 0,
            disk_errors: 0,
            journal_error: None,
        }
    }

    /// From now on journals are compacted at this length. With a `room`, each disk has only this
    /// many bytes for the compacted journal.
    pub fn set_compaction(&mut self, length: u64, room: Option<usize>) {
        self.min_compaction_length = length;
        for disk in &self.disks {
            room.inspect(|&room| disk.limit_room(room));
        }
    }

    /// From now on each node stalls at times: it has no processor, as if it were paused. `times`
    /// are the longest stall and the mean gap between two stalls. If the first one is 0, there are
    /// no stalls.
    pub fn set_stalls(&mut self, times: [Duration; 2], seed: u64) {
        if !times[0].is_zero() {
            let nodes = 0..self.nodes.len();
            self.processors = nodes
                .map(|node| Processor::new(node, times, seed))
                .collect();
        }
    }

    /// How often a journal could not be compacted because the disk had no room for that.
    pub fn skipped_compactions(&self) -> u64 {
        self.skipped_compactions
    }

    /// How often an operation on a disk has failed, without a crash.
    pub fn disk_errors(&self) -> u64 {
        self.disk_errors
    }

    /// The length of a node's journal in bytes; 0 if it has none.
    pub fn journal_length(&self, node: usize) -> usize {
        self.disks.get(node).map_or(0, Disk::journal_length)
    }

    /// The most bytes of output that a node has handed over at once.
    pub fn largest_output(&self, node: usize) -> usize {
        self.largest_outputs[node]
    }

    /// Sends `init` to all nodes, without a `msg_id`, so that there is no reply.
    pub fn init(&mut self) {
        (0..self.nodes.len()).for_each(|node| self.init_one(node));
    }

    /// Sends `init` to one node.
    pub fn init_one(&mut self, node: usize) {
        let names: Vec<String> = (0..self.nodes.len()).map(name).collect();
        let init = line("c0", &names[node], |body| {
            body.word("type", "init");
            write_names(body, node, &names);
        });
        self.deliver(node, &init);
    }

    /// Kills a node. Its memory and all lines that wait for it are lost, and so is each line for it
    /// until it [starts](Cluster::start) again. `draw` is a random number. It determines which data
    /// that were not synced are still on the node's disk.
    pub fn kill(&mut self, node: usize, draw: u64) {
        self.down.insert(node);
        self.paused.remove(&node);
        self.waiting.remove(&node);
        self.set_timer(node, None);
        self.journals[node] = None;
        if let Some(disk) = self.disks.get(node) {
            disk.crash(draw);
        }
    }

    /// The node will crash by itself after this many more operations on its disk. Then it is
    /// [down](Cluster::is_down), and the owner must [kill](Cluster::kill) it before it starts
    /// again. Returns whether the node has a disk.
    pub fn crash_after(&mut self, node: usize, steps: u64) -> bool {
        let disk = self.disks.get(node);
        disk.map(|disk| disk.crash_after(steps)).is_some()
    }

    /// One operation on the node's disk will fail, after this many more. Then the node ends if the
    /// real process does. Returns whether the node has a disk.
    pub fn fail_disk_after(&mut self, node: usize, steps: u64) -> bool {
        let disk = self.disks.get(node);
        disk.map(|disk| disk.fail_after(steps)).is_some()
    }

    /// Compacts the journal of a node now, however short it is. Returns whether this has happened.
    pub fn compact_journal(&mut self, node: usize) -> bool {
        let Some(journal) = &mut self.journals[node] else {
            return false;
        };
        if self.down.contains(&node) {
            return false;
        }
        let compacted = journal.compact(self.nodes[node].short_form());
        let is_done = matches!(compacted, Ok(None));
        if !self.goes_on_after(node, compacted) {
            self.down.insert(node);
            self.set_timer(node, None);
        }
        is_done
    }

    /// Starts a node that was killed, with an empty memory. The owner must send it `init`.
    pub fn start(&mut self, node: usize) {
        if self.disks.is_empty() {
            // Two processes of a node never start in the same microsecond. A node with a journal stores
            // its epoch and increases it itself, also if the clock stands still.
            self.config.epoch += SECOND;
        }
        self.start_at(node, self.config.epoch);
    }

    /// As [`start`](Cluster::start), with this epoch from the node's clock. The other nodes' clocks
    /// do not change.
    pub fn start_at(&mut self, index: usize, epoch: u64) {
        self.down.remove(&index);
        if let Some(processor) = self.processors.get_mut(index) {
            // A node that starts has a processor.
            processor.draw_next_stall(self.now);
        }
        self.nodes[index] = create_node_with_limits(
            Config {
                epoch,
                ..self.config.clone()
            },
            self.limits.clone(),
        );
    }

    /// Deletes the journal of a node that is down.
    pub fn lose_journal(&mut self, node: usize) {
        if let Some(disk) = self.disks.get_mut(node) {
            *disk = Disk::default();
            // The clock stood still while the journal increased the epoch. Without this second the
            // node could use an old epoch again.
            self.config.epoch += SECOND;
        }
    }

    /// Copies the journal of a node, which may be writing. `draw` is a random number that determines
    /// where the copy ends then.
    pub fn copy_journal(&self, node: usize, draw: u64) -> Vec<u8> {
        let disk = self.disks.get(node);
        disk.map_or(Vec::new(), |disk| disk.copy_journal(draw))
    }

    /// Copies the journal of a node between two turns.
    pub fn copy_whole_journal(&self, node: usize) -> Vec<u8> {
        self.disks.get(node).map_or(Vec::new(), Disk::journal)
    }

    /// Replaces the journal of a node that is down by an earlier copy.
    pub fn restore_journal(&mut self, node: usize, copy: Vec<u8>) {
        self.lose_journal(node);
        if let Some(disk) = self.disks.get_mut(node) {
            *disk = Disk::with_journal(copy);
        }
    }

    /// The error of a node that refuses its journal.
    pub fn journal_error(&self) -> Option<&str> {
        self.journal_error.as_deref()
    }

    /// Whether a node is held: it does nothing now, because it is paused or stalled.
    pub fn is_held(&mut self, node: usize) -> bool {
        self.paused.contains(&node) || self.stall_end(node).is_some()
    }

    fn stall_end(&mut self, node: usize) -> Option<Instant> {
        self.processors.get_mut(node)?.stall_end(self.now)
    }

    /// Whether a node is down: killed or crashed, and not started again.
    pub fn is_down(&self, node: usize) -> bool {
        self.down.contains(&node)
    }

    /// The time on the virtual clock.
    pub fn now(&self) -> Instant {
        self.now
    }

    /// The nodes.
    pub fn nodes(&self) -> &[Box<dyn AnyNode>] {
        &self.nodes
    }

    /// One node with its type, which gives access to its state.
    pub fn node<W: Workload>(&self, node: usize) -> &Node<W> {
        downcast(&*self.nodes[node])
    }

    /// The next event that a node logs.
    pub fn poll_event(&mut self, node: usize) -> Option<event::Event> {
        self.nodes[node].poll_event()
    }

    /// The latest error that a node logs about its cluster.
    pub fn poll_cluster_error(&mut self, node: usize) -> Option<ClusterError> {
        self.nodes[node].poll_cluster_error()
    }

    /// Queues an event. If its time is past, it is due at once.
    pub fn schedule(&mut self, time: Instant, event: E) {
        self.queue.schedule(time, event);
    }

    /// Delivers a line to a node, which handles it in a turn of its own. If the node is
    /// [held](Cluster::is_held), the line waits.
    pub fn deliver(&mut self, node: usize, line: &[u8]) {
        self.deliver_all(node, [line]);
    }

    /// Delivers several lines, which the node handles in one turn, as if they were in its pipe
    /// together.
    pub fn deliver_all<'a>(&mut self, node: usize, lines: impl IntoIterator<Item = &'a [u8]>) {
        if self.down.contains(&node) {
            return;
        }
        if self.is_held(node) || self.waiting.contains_key(&node) {
            let waiting = self.waiting.entry(node).or_default();
            waiting.extend(lines.into_iter().map(<[u8]>::to_owned));
            return self.run_waiting(node);
        }
        for line in lines {
            self.handle_line(node, line);
        }
        self.end_turn(node);
    }

    fn handle_line(&mut self, node: usize, line: &[u8]) {
        self.nodes[node].handle_line(self.now, line);
        let (Some(_), Some(disk)) = (self.nodes[node].wants_journal(), self.disks.get(node)) else {
            return;
        };
        let disk = Box::new(disk.open());
        match self.nodes[node].open_journal(self.now, disk, self.min_compaction_length) {
            Ok(journal) => self.journals[node] = Some(journal),
            Err(error) => {
                self.down.insert(node);
                if error.kind() == io::ErrorKind::InvalidData {
                    self.journal_error = Some(format!("n{node} rejected its journal: {error}"));
                }
            }
        }
    }

    /// Pauses a node. It does nothing until the owner [resumes](Cluster::resume) it.
    pub fn pause(&mut self, node: usize) {
        if !self.is_down(node) {
            self.paused.insert(node);
            self.set_timer(node, None);
        }
    }

    /// Resumes a paused node. It handles all lines that have waited in one turn.
    pub fn resume(&mut self, node: usize) {
        self.paused.remove(&node);
        self.run_waiting(node);
    }

    /// Lets a node handle all lines that have waited for it, in one turn. If the node is stalled,
    /// this happens at the end of the stall. If it is paused, nothing happens until it is resumed.
    fn run_waiting(&mut self, node: usize) {
        if self.down.contains(&node) || self.paused.contains(&node) {
            return;
        }
        if let Some(end) = self.stall_end(node) {
            return self.set_timer(node, Some(end));
        }
        for line in self.waiting.remove(&node).unwrap_or_default() {
            self.handle_line(node, &line);
        }
        self.end_turn(node);
    }

    /// The time of the next step; `None` if there is none.
    pub fn due(&self) -> Option<Instant> {
        if !self.sent.is_empty() {
            return Some(self.now);
        }
        let timer = self.timers.first().map(|(at, _)| *at);
        timer.into_iter().chain(self.queue.next_time()).min()
    }

    /// Moves the clock to the next step, and returns the step.
    pub fn next(&mut self) -> Option<Step<E>> {
        if let Some((node, line)) = self.sent.pop_front() {
            return Some(Step::Sent(node, line));
        }
        let due = self.due()?;
        self.advance_clock(due);
        match self.timers.first() {
            Some(&(at, node)) if at <= due => {
                self.run_waiting(node);
                Some(Step::Timer(node))
            }
            _ => Some(Step::Event(self.queue.pop()?.1)),
        }
    }

    /// Moves the clock forward. The caller makes sure that nothing is due before `until`.
    pub fn advance_clock(&mut self, until: Instant) {
        self.now = self.now.max(until);
    }

    /// Ends a node's turn, and takes the lines that it sends.
    fn end_turn(&mut self, node: usize) {
        if self.down.contains(&node) {
            return;
        }
        let mut output = Vec::new();
        self.nodes[node].end_turn(self.now);
        let mut taken = 0;
        while self.nodes[node].poll_transmit(&mut output) {
            let largest = &mut self.largest_outputs[node];
            (*largest, taken) = ((output.len() - taken).max(*largest), output.len());
            assert!(output.len() < MAX_OUTPUT, "n{node} never stops sending");
        }
        if !self.store_records(node) {
            self.down.insert(node);
            return self.set_timer(node, None);
        }
        let lines = output.split_inclusive(|&byte| byte == b'\n');
        let lines = lines.map(|line| (node, line[..line.len() - 1].to_owned()));
        self.sent.extend(lines);
        self.set_timer(node, self.nodes[node].poll_timeout());
        if self.nodes[node].has_stale_journal() {
            self.set_journal_aside(node);
        }
    }

    fn set_journal_aside(&mut self, node: usize) {
        let journal = self.journals[node].as_mut().expect("an open journal");
        let result = self.nodes[node].set_journal_aside(self.now, journal);
        if self.goes_on_after(node, result.map(|()| None)) {
            self.end_turn(node);
        } else {
            self.down.insert(node);
            self.set_timer(node, None);
        }
    }

    /// Stores the records on which the node's replies and acks depend. Returns whether the node
    /// still runs: it may crash meanwhile.
    ///
    /// This happens in each turn, also in one without output. So the owner knows after each turn
    /// what a crash leaves.
    fn store_records(&mut self, node: usize) -> bool {
        let mut records = Vec::new();
        match &mut self.journals[node] {
            Some(journal) if self.nodes[node].poll_persist(&mut records) => {
                let stored = journal.store(&records, || self.nodes[node].short_form());
                self.goes_on_after(node, stored)
            }
            _ => true,
        }
    }

    /// Whether a node goes on after this result of its journal. As in the real process, the error
    /// of a compaction is only a warning.
    fn goes_on_after(&mut self, node: usize, stored: io::Result<Option<io::Error>>) -> bool {
        match stored {
            Ok(None) => true,
            Ok(Some(error)) if error.kind() == io::ErrorKind::StorageFull => {
                self.skipped_compactions += 1;
                true
            }
            _ if self.disks[node].has_crashed() => false,
            Ok(Some(_)) | Err(_) => {
                self.disk_errors += 1;
                stored.is_ok()
            }
        }
    }

    fn set_timer(&mut self, node: usize, timer: Option<Instant>) {
        let known = std::mem::replace(&mut self.timer_of[node], timer);
        if known != timer {
            known.map(|at| self.timers.remove(&(at, node)));
            timer.map(|at| self.timers.insert((at, node)));
        }
    }
}

#[cfg(test)]
mod tests;
#[cfg(test)]
pub use tests::broadcast;
