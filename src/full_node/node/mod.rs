//! The node as a state machine: lines and time go in, lines come out.
//!
//! A node has no I/O, clock, threads or randomness (*sans-IO*). The poll loop drives it with
//! real input and a real clock, while the testbed and the tests simulate both. All see the same
//! behaviour, because the same inputs produce the same outputs, byte for byte.
//!
//! The node handles `init` and validates every message's envelope. The [workload](crate::workload)
//! executes client requests and creates items. The [gossip](crate::gossip) layer handles messages
//! from neighbours and sends them the items.
//!
//! The node works in *turns*. In each, it handles all the lines that have arrived, and then runs
//! its timers. It sends nothing to its neighbours before the end of the turn, so that many items
//! share a message.
//!
//! An *incarnation* is one run of a node, from a start to the next crash. Each has a number, its
//! *epoch*, which must be higher than all earlier ones. That is how the neighbours tell the node's
//! new streams from its old ones.
//!
//! This file holds the node's state, and `any.rs` its contract with the driver. Then follow a line
//! through the node:
//!
//! - `dispatch.rs` validates it and picks its handler: the workload, `init.rs`, `segments.rs` for a
//!   neighbour's items, `direct.rs`, `cluster.rs` or `stats.rs`. A message from another node must
//!   first pass `options.rs`.
//! - `turn.rs` runs the timers once all waiting lines are handled, and hands the driver the output.
//! - `incarnation.rs` starts the node, with or without a journal.

mod any;
mod cluster;
mod digests;
mod direct;
mod dispatch;
mod incarnation;
mod init;
mod options;
mod segments;
mod stats;
#[cfg(test)]
mod tests;
mod turn;
mod voter_log;
mod wrong_workload;

use std::any::Any;
use std::collections::VecDeque;
use std::fmt;
use std::sync::Arc;

use crate::cluster::{Census, ClusterId, Verdict};
use crate::config::Config;
use crate::event::{Event, Events};
use crate::gossip::Gossip;
use crate::item::{Item, NodeInfo, Route};
use crate::journal::{self, Disk, Journal};
use crate::limits::Limits;
use crate::link::{Link, LinkState};
use crate::message::{self, Message};
use crate::time::Instant;
use crate::workload::Workload;

pub use any::{AnyNode, build_node, build_node_with_limits};
use digests::OwnDigest;
use init::HeldReply;
use options::Doubts;
use voter_log::VoterLog;

/// How many bytes of a rejected line to keep in its event. The log shows even fewer.
const MAX_REJECTED_LINE: usize = 1000;

/// The reply buffer's retained capacity in bytes: enough for one turn's small replies.
const REPLY_CAPACITY: usize = 64 << 10;

/// A node with workload `W`. Drivers use it as an [`AnyNode`], which documents the contract.
#[doc(hidden)]
#[derive(Clone)]
pub struct Node<W: Workload>(State<W>);

/// Shows a summary. The whole state would fill many pages.
impl<W: Workload> fmt::Debug for Node<W> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Node")
            .field("id", &self.journal_header().node)
            .field("config", &self.core().config)
            .field("items", &self.items())
            .field("links", &AnyNode::links(self))
            .finish_non_exhaustive()
    }
}

#[derive(Clone)]
enum State<W: Workload> {
    /// The node has neither a name nor neighbours, and rejects everything but `init` and `echo`.
    BeforeInit(Core<W>),
    Running(Box<Running<W>>),
}

/// State that exists both before and after `init`.
#[derive(Clone)]
struct Core<W: Workload> {
    config: Config,
    limits: Limits,
    workload: W,
    /// Client replies waiting for the driver.
    replies: Vec<u8>,
    /// Journal records waiting for the driver.
    records: Vec<u8>,
    /// New items, for the next journal record.
    unsaved_items: Vec<W::Item>,
    events: Events,
}

/// A node that knows its name and its peers.
#[derive(Clone)]
struct Running<W: Workload> {
    core: Core<W>,
    id: String,
    node_ids: Vec<String>,
    /// This node's place in the cluster, as the workload sees it.
    place: NodeInfo,
    gossip: Gossip<W::Item>,
    /// The workload's digest. Whatever may change the workload's items must clear it.
    own_digest: Option<Arc<OwnDigest<W>>>,
    /// Direct messages waiting for the driver, each with its receiver's position.
    direct: VecDeque<(usize, Vec<W::Item>)>,
    /// The time of a suspended turn, which resumes once the driver drains the output.
    unfinished_turn: Option<Instant>,
    /// Whether the driver has yet to open the journal. The workload begins only after that.
    needs_journal: bool,
    /// The cluster ID stored in the journal.
    stored_cluster: Option<ClusterId>,
    /// Decides which cluster is the right one, if a peer turns out to be in another.
    census: Census,
    /// The description of the current conflict, once it has been logged.
    logged_conflict: Option<String>,
    doubts: Doubts,
    voter_log: VoterLog,
    held_init_ok: Option<HeldReply>,
}

impl<W: Workload> AnyNode for Node<W> {
    fn handle_line(&mut self, now: Instant, line: &[u8]) {
        if let Some(node) = self.running_mut() {
            // This line starts a new turn, whose `end_turn` takes over any unfinished work. The old
            // turn must not resume as well, because its time is now in the past.
            node.unfinished_turn = None;
        }

        self.dispatch_line(now, line);
    }

    fn wants_journal(&self) -> Option<&str> {
        let node = self.running()?;
        node.needs_journal.then_some(&node.id)
    }

    fn open_journal(
        &mut self,
        now: Instant,
        disk: Box<dyn Disk>,
        min_length: u64,
    ) -> std::io::Result<Journal> {
        let (journal, recovered) = Journal::open(disk, self.journal_header(), min_length)?;
        self.restore(now, recovered);
        Ok(journal)
    }

    fn has_stale_journal(&self) -> bool {
        self.running()
            .is_some_and(|node| matches!(node.census.verdict(), Verdict::Join(_)))
    }

    fn set_journal_aside(&mut self, now: Instant, journal: &mut Journal) -> std::io::Result<()> {
        self.running_mut()
            .map_or(Ok(()), |node| node.leave_stale_cluster(now, journal))
    }

    fn back_up_journal(&mut self, journal: &mut Journal) -> std::io::Result<()> {
        self.running_mut()
            .map_or(Ok(()), |node| node.back_up_journal(journal))
    }

    fn handle_end_of_input(&mut self) {
        if let Some(node) = self.running_mut() {
            node.release_init_ok();
        }
    }

    fn end_turn(&mut self, now: Instant) {
        if let Some(node) = self.running_mut() {
            node.end_turn(now);
        }
    }

    fn poll_persist(&mut self, out: &mut Vec<u8>) -> bool {
        let core = self.core_mut();
        let start = out.len();

        out.append(&mut core.records);
        journal::write_items(out, &core.unsaved_items);
        core.unsaved_items.clear();
        out.len() > start
    }

    fn snapshot(&self) -> Box<dyn Iterator<Item = Vec<u8>> + '_> {
        let epoch = self.core().config.epoch;
        Box::new(journal::snapshot(
            self.journal_header(),
            epoch,
            self.workload(),
        ))
    }

    fn poll_transmit(&mut self, out: &mut Vec<u8>) -> bool {
        match &mut self.0 {
            State::BeforeInit(core) => core.take_replies(out),
            State::Running(node) => node.poll_transmit(out),
        }
    }

    fn poll_timeout(&self) -> Option<Instant> {
        self.running()?.poll_timeout()
    }

    fn poll_event(&mut self) -> Option<Event> {
        self.core_mut().events.pop()
    }

    fn links(&self) -> Vec<(&str, LinkState)> {
        Node::links(self)
            .map(|(peer, link)| (peer, link.state()))
            .collect()
    }

    fn items(&self) -> u64 {
        self.workload().len()
    }

    fn copy(&self) -> Box<dyn AnyNode> {
        Box::new(self.clone())
    }

    fn as_any(&self) -> &dyn Any {
        self
    }
}

impl<W: Workload> Node<W> {
    /// Creates an uninitialised node.
    pub fn new(config: Config) -> Node<W> {
        Node::with_limits(config, Limits::default())
    }

    /// Like [`new`](Node::new), but with custom limits. For simulators.
    pub(crate) fn with_limits(config: Config, limits: Limits) -> Node<W> {
        Node(State::BeforeInit(Core {
            events: Events::new(config.log),
            config,
            limits,
            workload: W::default(),
            replies: Vec::new(),
            records: Vec::new(),
            unsaved_items: Vec::new(),
        }))
    }

    /// The workload, which holds all the node's items.
    pub fn workload(&self) -> &W {
        &self.core().workload
    }

    /// The neighbours and their links, in tree order. There are none before `init`.
    pub fn links(&self) -> impl Iterator<Item = (&str, &Link<W::Item>)> {
        self.running()
            .into_iter()
            .flat_map(|node| node.gossip.links())
    }

    fn running(&self) -> Option<&Running<W>> {
        match &self.0 {
            State::BeforeInit(_) => None,
            State::Running(node) => Some(node),
        }
    }

    fn running_mut(&mut self) -> Option<&mut Running<W>> {
        match &mut self.0 {
            State::BeforeInit(_) => None,
            State::Running(node) => Some(node),
        }
    }

    fn core(&self) -> &Core<W> {
        match &self.0 {
            State::BeforeInit(core) => core,
            State::Running(node) => &node.core,
        }
    }

    fn core_mut(&mut self) -> &mut Core<W> {
        match &mut self.0 {
            State::BeforeInit(core) => core,
            State::Running(node) => &mut node.core,
        }
    }
}

impl<W: Workload> Core<W> {
    /// Appends the replies that are ready. Returns whether there were any.
    fn take_replies(&mut self, out: &mut Vec<u8>) -> bool {
        if self.replies.is_empty() {
            return false;
        }

        if out.is_empty() && self.replies.len() > out.capacity() {
            // A huge reply is handed over, not copied.
            std::mem::swap(out, &mut self.replies);
        } else {
            out.append(&mut self.replies);
        }

        self.replies.shrink_to(REPLY_CAPACITY);
        true
    }

    /// Logs a line that is not a message.
    fn report_rejected(&mut self, line: &[u8], reason: String) {
        let start = &line[..line.len().min(MAX_REJECTED_LINE)];
        let line = String::from_utf8_lossy(start).into_owned();
        self.events.push(Event::Rejected { reason, line });
    }

    /// Logs a message that had no effect.
    fn report_ignored(&mut self, message: &Message<'_>, reason: &str) {
        self.events.push(Event::Ignored {
            kind: message::clip(message.kind().unwrap_or("-")),
            from: message::clip(message.src),
            reason: reason.to_owned(),
        });
    }
}

/// Whether an item is journalled. Items addressed to one node are messages, not state.
fn is_stored(config: &Config, item: &impl Item) -> bool {
    config.data_dir.is_some() && !matches!(item.route(), Route::To(_))
}
