//! Nodes in memory on a virtual clock. Used by virtual runs, the torture test, traces and tests.
//!
//! A [`Cluster`] holds the nodes, the clock, their timers and a queue of its owner's events. It has
//! no network. The owner receives each line that a node sends, and can deliver it, drop it, or
//! delay it with an event. If nothing is due now, the clock jumps to the next timer or event.
//!
//! ```text
//!   owner --- deliver(node, line) ---> nodes --- Next::Sent(node, line) ---> owner
//!   owner --- schedule(time, event) -> queue --- Next::Event(event) -------> owner
//! ```
//!
//! Only [stalls](Cluster::set_stalls) are random, and they are seeded, so the same calls produce
//! the same steps. Ties go to sent lines first, then timers in node order, then events in queue
//! order.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::io;

use hubcast::config::Config;
use hubcast::event;
use hubcast::journal::{Journal, MIN_COMPACTION_LENGTH};
use hubcast::limits::Limits;
use hubcast::node::{AnyNode, Node, build_node_with_limits};
use hubcast::time::Instant;
use hubcast::workload::Workload;

use crate::full_node::disk::Disk;
use crate::nodes::queue::Queue;
use crate::nodes::wire::{line, name, write_names};
use crate::world::stalls::{Processor, StallTimes};

/// One second in epoch units (microseconds).
const SECOND: u64 = 1_000_000;

/// The maximum number of bytes a node may send per turn.
///
/// A reply with a million values takes 20 MB. A node that exceeds the limit is stuck in a loop and
/// would exhaust memory.
const MAX_OUTPUT: usize = 1 << 30;

#[derive(Debug)]
pub enum Next<E> {
    /// One of the owner's events is due.
    Event(E),
    /// This node's timer fired or its stall ended. The node has run a turn or, if it is stalled,
    /// will run one when the stall ends.
    Timer(usize),
    /// This node sent a line, without its newline.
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
    /// Sent lines that the owner has not received yet.
    sent: VecDeque<(usize, Vec<u8>)>,
    paused: BTreeSet<usize>,
    /// Each node's stalls; empty if stalls are disabled.
    processors: Vec<Processor>,
    /// Input queued for each paused or stalled node, as in a pipe.
    waiting: BTreeMap<usize, Vec<Vec<u8>>>,
    down: BTreeSet<usize>,
    /// Each node's peak output size, in bytes.
    largest_outputs: Vec<usize>,
    config: Config,
    limits: Limits,
    /// Each node's disk; empty if the nodes have no journals.
    disks: Vec<Disk>,
    /// Each node's journal, while it is open.
    journals: Vec<Option<Journal>>,
    /// Journals are compacted once they reach this many bytes.
    min_compaction_length: u64,
    /// How many compactions were skipped for lack of disk space.
    skipped_compactions: u64,
    /// How many disk operations have failed, not counting crashes.
    disk_errors: u64,
    /// Why a node rejected its journal. A crash should never cause this.
    journal_error: Option<String>,
}

/// Recovers a node's concrete type, to inspect its state.
pub fn downcast<W: Workload>(node: &dyn AnyNode) -> &Node<W> {
    node.as_any()
        .downcast_ref()
        .expect("the node should run the workload that the caller names")
}

impl<E> Cluster<E> {
    /// Creates uninitialised nodes at time zero.
    pub fn new(nodes: usize, config: &Config) -> Cluster<E> {
        Cluster::with_limits(nodes, config, Limits::default())
    }

    /// Creates nodes at time zero that have not had their `init` message yet. `limits` replaces the
    /// nodes' default size limits. If `config` names a data directory, each node gets an in-memory
    /// disk for its [journal](hubcast::journal).
    pub fn with_limits(nodes: usize, config: &Config, limits: Limits) -> Cluster<E> {
        Cluster {
            now: Instant::ZERO,
            nodes: (0..nodes)
                .map(|_| build_node_with_limits(config.clone(), limits.clone()))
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

    /// Sets the length at which journals are compacted. `free_space` caps the space for each disk's
    /// compacted copy, in bytes.
    pub fn set_compaction(&mut self, length: u64, free_space: Option<usize>) {
        self.min_compaction_length = length;
        if let Some(bytes) = free_space {
            for disk in &self.disks {
                disk.limit_space(bytes);
            }
        }
    }

    /// Makes each node stall occasionally, as if paused.
    pub fn set_stalls(&mut self, times: StallTimes, seed: u64) {
        self.processors = (0..self.nodes.len())
            .map(|node| Processor::new(node, times, seed))
            .collect();
    }

    pub fn skipped_compactions(&self) -> u64 {
        self.skipped_compactions
    }

    /// How many disk operations have failed, not counting crashes.
    pub fn disk_errors(&self) -> u64 {
        self.disk_errors
    }

    /// The length of a node's journal in bytes; 0 if it has none.
    pub fn journal_length(&self, node: usize) -> usize {
        self.disks.get(node).map_or(0, Disk::journal_length)
    }

    /// The lines that a node has sent and the owner has not received yet.
    pub fn outgoing(&self, node: usize) -> impl Iterator<Item = &[u8]> {
        let own = self.sent.iter().filter(move |(src, _)| *src == node);
        own.map(|(_, line)| &line[..])
    }

    /// A node's peak output size, in bytes.
    pub fn largest_output(&self, node: usize) -> usize {
        self.largest_outputs[node]
    }

    /// Sends `init` to all nodes. It has no `msg_id`, so they do not reply.
    #[cfg(test)]
    pub fn init(&mut self) {
        (0..self.nodes.len()).for_each(|node| self.init_one(node));
    }

    #[cfg(test)]
    pub fn init_one(&mut self, node: usize) {
        self.init_with_list(node, self.nodes.len());
    }

    /// Sends `init` with a list of only the first `nodes` nodes.
    pub fn init_with_list(&mut self, node: usize, nodes: usize) {
        let names: Vec<String> = (0..nodes).map(name).collect();
        let init = line("c0", &names[node], |body| {
            body.word("type", "init");
            write_names(body, node, &names);
        });
        self.deliver(node, &init);
    }

    /// Kills a node. It loses its memory and queued input, and lines for it are dropped until it
    /// [restarts](Cluster::start). `seed` decides which unsynced data survives on its disk.
    pub fn kill(&mut self, node: usize, seed: u64) {
        self.down.insert(node);
        self.paused.remove(&node);
        self.waiting.remove(&node);
        self.set_timer(node, None);
        self.journals[node] = None;
        if let Some(disk) = self.disks.get(node) {
            disk.crash(seed);
        }
    }

    /// Crashes the node after this many more disk operations. It is then [down](Cluster::is_down),
    /// and the owner must [kill](Cluster::kill) it before restarting it. Returns whether the node
    /// has a disk.
    pub fn crash_after(&mut self, node: usize, steps: u64) -> bool {
        let Some(disk) = self.disks.get(node) else {
            return false;
        };
        disk.crash_after(steps);
        true
    }

    /// Lets `steps` disk operations succeed, then fails the next one. The node exits if the real
    /// process would. Returns whether the node has a disk.
    pub fn fail_disk_after(&mut self, node: usize, steps: u64) -> bool {
        let Some(disk) = self.disks.get(node) else {
            return false;
        };
        disk.fail_after(steps);
        true
    }

    /// Compacts a node's journal now, however short it is. Returns whether that succeeded.
    pub fn compact_journal(&mut self, node: usize) -> bool {
        let is_up = !self.down.contains(&node);
        let Some(journal) = self.journals[node].as_mut().filter(|_| is_up) else {
            return false;
        };
        let compacted = journal.compact(self.nodes[node].snapshot());
        let is_done = matches!(compacted, Ok(None));
        if !self.survives(node, compacted) {
            self.mark_down(node);
        }
        is_done
    }

    /// Restarts a killed node with empty memory. The owner must send it `init`.
    pub fn start(&mut self, node: usize) {
        if self.disks.is_empty() {
            // A real node never restarts within a microsecond. A node with a journal increments its
            // stored epoch itself, even if the clock stands still.
            self.advance_epoch();
        }
        self.start_at(node, self.config.epoch);
    }

    /// Makes the next start's epoch higher than all so far. `txn-rw-register` adds the cluster's
    /// time to its epoch to get the wall clock, so its step is small, and the clocks agree.
    fn advance_epoch(&mut self) {
        let is_clock = self.config.workload.reads_wall_clock();
        self.config.epoch += if is_clock { SECOND / 10_000 } else { SECOND };
    }

    /// Like [`start`](Cluster::start), but sets the node's clock to `epoch`. Other nodes' clocks
    /// are unaffected.
    pub fn start_at(&mut self, index: usize, epoch: u64) {
        self.down.remove(&index);
        if let Some(processor) = self.processors.get_mut(index) {
            // A node is never stalled when it starts.
            processor.draw_next_stall(self.now);
        }

        // Counting the starts stands in for randomness, and keeps a run reproducible.
        self.config.nonce += 1;
        let mut config = self.config.clone();
        config.epoch = epoch;
        self.nodes[index] = build_node_with_limits(config, self.limits.clone());
    }

    /// Deletes the journal of a node that is down.
    pub fn lose_journal(&mut self, node: usize) {
        if let Some(disk) = self.disks.get_mut(node) {
            *disk = Disk::default();
            // The journal advanced the epoch while the clock stood still, so without this the node
            // could reuse an epoch.
            self.advance_epoch();
        }
    }

    /// Copies a node's journal, possibly mid-write. `seed` decides where the copy ends.
    pub fn copy_journal(&self, node: usize, seed: u64) -> Vec<u8> {
        self.disks
            .get(node)
            .map_or(Vec::new(), |disk| disk.copy_journal(seed))
    }

    /// Copies a node's journal between turns.
    pub fn copy_whole_journal(&self, node: usize) -> Vec<u8> {
        self.disks.get(node).map_or(Vec::new(), Disk::journal)
    }

    /// Replaces the journal of a node that is down with an earlier copy.
    pub fn restore_journal(&mut self, node: usize, copy: Vec<u8>) {
        self.lose_journal(node);
        if let Some(disk) = self.disks.get_mut(node) {
            *disk = Disk::with_journal(copy);
        }
    }

    /// Why a node rejected its journal, if one did.
    pub fn journal_error(&self) -> Option<&str> {
        self.journal_error.as_deref()
    }

    /// Whether a node is paused or stalled.
    pub fn is_held(&mut self, node: usize) -> bool {
        self.paused.contains(&node) || self.stall_end(node).is_some()
    }

    fn stall_end(&mut self, node: usize) -> Option<Instant> {
        self.processors.get_mut(node)?.stall_end(self.now)
    }

    /// Whether a node was killed or crashed and has not restarted.
    pub fn is_down(&self, node: usize) -> bool {
        self.down.contains(&node)
    }

    pub fn now(&self) -> Instant {
        self.now
    }

    pub fn nodes(&self) -> &[Box<dyn AnyNode>] {
        &self.nodes
    }

    /// A node as its concrete type.
    pub fn node<W: Workload>(&self, node: usize) -> &Node<W> {
        downcast(&*self.nodes[node])
    }

    /// Takes a node's next log event.
    pub fn poll_event(&mut self, node: usize) -> Option<event::Event> {
        self.nodes[node].poll_event()
    }

    /// How much the nodes log.
    pub fn log_level(&self) -> event::Level {
        self.config.log
    }

    /// Queues an event. If `time` has passed, it is due immediately.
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

    /// Passes a line to a node, and opens its journal if it asks for that, as it does after `init`.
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

    /// Pauses a node until the owner [resumes](Cluster::resume) it.
    pub fn pause(&mut self, node: usize) {
        if !self.is_down(node) {
            self.paused.insert(node);
            self.set_timer(node, None);
        }
    }

    /// Resumes a paused node, which handles all its queued input in one turn.
    pub fn resume(&mut self, node: usize) {
        self.paused.remove(&node);
        self.run_waiting(node);
    }

    /// Handles a node's queued input in one turn, unless the node is still stalled or paused.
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
    pub fn next(&mut self) -> Option<Next<E>> {
        if let Some((node, line)) = self.sent.pop_front() {
            return Some(Next::Sent(node, line));
        }
        let due = self.due()?;
        self.advance_clock(due);
        match self.timers.first() {
            Some(&(at, node)) if at <= due => {
                self.run_waiting(node);
                Some(Next::Timer(node))
            }
            _ => {
                let (_, event) = self.queue.pop()?;
                Some(Next::Event(event))
            }
        }
    }

    /// Moves the clock forward. Nothing may be due before `until`.
    pub fn advance_clock(&mut self, until: Instant) {
        self.now = self.now.max(until);
    }

    /// Ends a node's turn: stores its records, queues its output for the owner, and sets its timer.
    fn end_turn(&mut self, node: usize) {
        if self.down.contains(&node) {
            return;
        }
        self.nodes[node].end_turn(self.now);
        let output = self.take_output(node);

        // Nothing may be sent before the records that it depends on are on disk.
        let has_survived = self.store_records(node);
        if !has_survived {
            self.mark_down(node);
            return;
        }

        let lines = output
            .split_inclusive(|&byte| byte == b'\n')
            .map(|line| (node, line[..line.len() - 1].to_owned()));
        self.sent.extend(lines);
        self.set_timer(node, self.nodes[node].poll_timeout());

        if self.nodes[node].has_stale_journal() {
            self.set_journal_aside(node);
        }
    }

    /// Takes all that a node has to send, and notes the largest piece that it hands over at once.
    fn take_output(&mut self, node: usize) -> Vec<u8> {
        let mut output = Vec::new();
        let mut piece_start = 0;
        while self.nodes[node].poll_transmit(&mut output) {
            let piece_length = output.len() - piece_start;
            self.largest_outputs[node] = self.largest_outputs[node].max(piece_length);
            piece_start = output.len();
            assert!(
                output.len() < MAX_OUTPUT,
                "n{node} should stop sending before its output reaches {MAX_OUTPUT} bytes"
            );
        }
        output
    }

    /// Stops a node whose disk has crashed or failed.
    fn mark_down(&mut self, node: usize) {
        self.down.insert(node);
        self.set_timer(node, None);
    }

    /// Archives a journal from another cluster than the majority's, so that the node starts afresh.
    fn set_journal_aside(&mut self, node: usize) {
        let journal = self.journals[node]
            .as_mut()
            .expect("a stale journal should still be open");
        let result = self.nodes[node].set_journal_aside(self.now, journal);
        if self.survives(node, result.map(|()| None)) {
            self.end_turn(node);
        } else {
            self.mark_down(node);
        }
    }

    /// Persists the records that the node's replies and acks depend on. Returns whether the node
    /// survived the write.
    ///
    /// This happens every turn, even without output, so that the owner always knows what would
    /// survive a crash.
    fn store_records(&mut self, node: usize) -> bool {
        let Some(journal) = &mut self.journals[node] else {
            return true;
        };
        let mut records = Vec::new();
        if !self.nodes[node].poll_persist(&mut records) {
            return true;
        }

        let stored = self.nodes[node]
            .back_up_journal(journal)
            .and_then(|()| journal.store(&records, || self.nodes[node].snapshot()));
        self.survives(node, stored)
    }

    /// Counts any failure in a journal operation's result, and returns whether the node keeps
    /// running. `Ok(Some(error))` is a failed compaction, which is only a warning, as in the real
    /// process.
    fn survives(&mut self, node: usize, stored: io::Result<Option<io::Error>>) -> bool {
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
        let previous = std::mem::replace(&mut self.timer_of[node], timer);
        if previous == timer {
            return;
        }

        if let Some(at) = previous {
            self.timers.remove(&(at, node));
        }
        if let Some(at) = timer {
            self.timers.insert((at, node));
        }
    }
}

#[cfg(test)]
mod tests;
#[cfg(test)]
pub use tests::broadcast;
