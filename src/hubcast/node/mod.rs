//! The node as a state machine: lines and time go in, lines come out.
//!
//! A [`Node`] has no I/O, clock, threads or randomness (*sans-IO*). The poll loop drives it with
//! real input and a real clock, while the testbed and the tests simulate both. All see the same
//! behaviour, because the same inputs produce the same outputs, byte for byte.
//!
//! The node handles `init` and validates every message's envelope. The [workload](crate::workload)
//! executes client requests and creates items. The [gossip](crate::gossip) layer handles messages
//! from neighbours and sends them the items.

mod any;
mod cluster;
mod direct;
mod init;
mod notices;
mod stats;
#[cfg(test)]
mod tests;
mod wrong_workload;

use std::any::Any;
use std::collections::VecDeque;
use std::fmt;
use std::time::Duration;

use crate::cluster::{Census, ClusterError, ClusterId, Verdict};
use crate::config::Config;
use crate::consensus::MAX_VOTERS;
use crate::event::{self, Event, Events};
use crate::gossip::{Gossip, Reach};
use crate::item::{Buckets, Digest, Effects, Item, NodeInfo, Route};
use crate::journal::{self, Disk, Header, Journal, RecoveredState};
use crate::json::Json;
use crate::limits::Limits;
use crate::link::{self, Link, LinkState, RoundTrip, Segment};
use crate::message::{self, BYTE_ORDER_MARK, Fields, Message, Refusal};
use crate::time::Instant;
use crate::workload::{Workload, echo};

#[allow(deprecated)]
pub use crate::hubcast::deprecated::{create_node, create_node_with_limits, node};
pub use any::{AnyNode, build_node, build_node_with_limits};
use cluster::write_cluster;
pub use notices::Notice;
use notices::Notices;
use stats::Stats;
use wrong_workload::Offer;

/// How many bytes of a rejected line to keep in its event. The log shows even fewer.
const MAX_REJECTED_LINE: usize = 1000;

/// The reply buffer's retained capacity in bytes: enough for one turn's small replies.
const REPLY_CAPACITY: usize = 64 << 10;

/// Read-only request types. Without a `msg_id`, they do nothing.
const QUERIES: [&str; 7] = [
    "echo",
    "stats",
    "read",
    "topology",
    "generate",
    "poll",
    "list_committed_offsets",
];

/// A node with workload `W`. Drivers use it as an [`AnyNode`], which documents the contract.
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
    /// The node has neither a name nor neighbours, and rejects everything but `init`.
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
    place: NodeInfo,
    gossip: Gossip<W::Item>,
    /// Direct messages waiting for the driver, each with its receiver's position.
    direct: VecDeque<(usize, Vec<W::Item>)>,
    /// The time of a suspended turn, which resumes once the driver drains the output.
    unfinished_turn: Option<Instant>,
    needs_journal: bool,
    /// The cluster ID stored in the journal.
    stored_cluster: Option<ClusterId>,
    census: Census,
    /// The current conflict, once it has been logged.
    logged_conflict: Option<ClusterError>,
    /// An error waiting for the driver.
    cluster_error: Option<ClusterError>,
    notices: Notices,
}

impl<W: Workload> AnyNode for Node<W> {
    fn handle_line(&mut self, now: Instant, line: &[u8]) {
        if let Some(node) = self.running_mut() {
            // Any backlog carries over into this line's turn.
            node.unfinished_turn = None;
        }
        // Editors and PowerShell put a byte-order mark before the first message.
        let line = match line.strip_prefix(BYTE_ORDER_MARK) {
            Some([]) => return,
            Some(message) => message,
            None => line,
        };
        let json = match Json::parse(line) {
            Ok(json) => json,
            Err(error) => {
                let cause = message::likely_cause(line, &error)
                    .map_or(String::new(), |cause| format!("; {cause}"));
                return self
                    .core_mut()
                    .report_rejected(line, format!("{error}{cause}"));
            }
        };
        let message = match Message::read(&json) {
            Ok(message) => message,
            Err(reason) => return self.core_mut().report_rejected(line, reason),
        };
        if let Err(mut refusal) = self.handle_message(now, &message) {
            let (name, core) = match &mut self.0 {
                // With no name yet, reply as whoever was addressed.
                State::BeforeInit(core) => (message.dest, core),
                State::Running(node) => (&*node.id, &mut node.core),
            };
            core.offer().add_workload_hint(&message, &mut refusal);
            core.report_ignored(&message, &refusal.text);
            reply_error(
                &message,
                &refusal,
                Effects::new(now, name, &mut core.replies),
            );
        }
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
        let (journal, recovered) = Journal::open_with(disk, self.journal_header(), min_length)?;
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

    fn end_turn(&mut self, now: Instant) {
        if let Some(node) = self.running_mut() {
            node.end_turn(now);
        }
    }

    fn poll_persist(&mut self, out: &mut Vec<u8>) -> bool {
        let (core, start) = (self.core_mut(), out.len());
        out.append(&mut core.records);
        journal::write_items(out, &core.unsaved_items);
        core.unsaved_items.clear();
        out.len() > start
    }

    fn short_form(&self) -> Box<dyn Iterator<Item = Vec<u8>> + '_> {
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

    fn poll_notice(&mut self) -> Option<Notice> {
        self.running_mut()?.notices.queue.pop_front()
    }

    fn poll_cluster_error(&mut self) -> Option<ClusterError> {
        self.running_mut()?.cluster_error.take()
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
    pub fn with_limits(config: Config, limits: Limits) -> Node<W> {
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

    /// Restores the state that was read from the journal, which may be empty. The node continues
    /// in a new incarnation.
    pub fn restore(&mut self, now: Instant, recovered: RecoveredState<W>) {
        let mut records = Vec::new();
        if recovered.length == 0 {
            self.journal_header().write(&mut records);
        }
        let core = self.core_mut();
        // The clock may have been set back or the journal lost, so take the higher epoch.
        let epoch = core.config.epoch.max(recovered.epoch + 1);
        core.config.epoch = epoch;
        journal::write_epoch(&mut records, epoch);
        core.records.append(&mut records);
        core.workload = recovered.workload;
        if let Some(damage) = recovered.torn {
            core.events.push(Event::Torn(damage.to_string()));
        }
        if let Some(node) = self.running_mut() {
            node.needs_journal = false;
            node.gossip
                .restart(now, epoch, !node.core.workload.is_empty());
            node.begin(now);
        }
        let core = self.core_mut();
        core.events
            .push(Event::Restored(core.workload.len(), epoch));
    }

    fn journal_header(&self) -> Header<'_> {
        let (node, voters) = self
            .running()
            .map(|node| (&*node.id, node.voters()))
            .unwrap_or_default();
        let workload = Some(self.core().config.workload);
        Header {
            node,
            workload,
            voters,
        }
    }

    /// Validates a message and executes it. The caller turns a [`Refusal`] into an error reply.
    fn handle_message(&mut self, now: Instant, message: &Message<'_>) -> Result<(), Refusal> {
        // In an `init`, `node_id` names the receiver. Hand-typed ones often have a different `dest`.
        if let Some(node) = self.running_mut()
            && message.dest != node.id
            && (message.kind() != Ok("init") || message.body.text("node_id") != Ok(&node.id))
        {
            let (id, dest) = (&node.id, event::clip(message.dest));
            let reason = format!("this node is {id}, but the message is addressed to {dest}");
            node.core.report_ignored(message, &reason);
            return Ok(());
        }
        if message.is_reply {
            self.core_mut().report_ignored(
                message,
                "it is a reply, but this node has not sent a request",
            );
            return Ok(());
        }
        let kind = message.kind()?;
        if message.msg_id.is_some() {
            message.body.int("msg_id")?;
        }
        match &mut self.0 {
            State::Running(node) => node.execute(now, kind, message),
            State::BeforeInit(core) if kind == "init" => {
                self.0 = State::Running(Running::from_init(core, now, message)?.into());
                Ok(())
            }
            State::BeforeInit(_) => Err(init::refusal_before_init(kind, W::REQUESTS)),
        }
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

impl<W: Workload> Running<W> {
    fn execute(&mut self, now: Instant, kind: &str, message: &Message<'_>) -> Result<(), Refusal> {
        match kind {
            "init" => self.handle_duplicate_init(now, message)?,
            "delta" | "ack" | "sync" | "direct" if !self.check_cluster(message)? => {}
            "census" => self.handle_inquiry(message)?,
            "delta" | "ack" | "sync" => self.handle_segment(now, kind, message)?,
            "direct" => self.handle_direct(now, message)?,
            "stats" => self.reply_stats(now, message),
            "echo" => {
                let mut effects = Effects::<()>::new(now, &self.id, &mut self.core.replies);
                echo::echo(message, &mut effects)?;
            }
            _ => {
                self.core.offer().reject_keyed_read(message)?;
                self.reject_in_conflict()?;
                let mut effects = Effects::new(now, &self.id, &mut self.core.replies);
                self.core.workload.request(kind, message, &mut effects)?;
                let items = effects.into_created();
                self.spread(now, items);
            }
        }
        if message.msg_id.is_none() && QUERIES.contains(&kind) {
            self.core
                .report_ignored(message, "msg_id is missing, so there is no reply");
        }
        Ok(())
    }

    /// Sends the workload's new items to the neighbours and the journal.
    fn spread(&mut self, now: Instant, items: impl Iterator<Item = (W::Item, Route)>) {
        for (item, route) in items {
            if let Route::To(position) = route
                && item.is_direct()
            {
                self.send_direct(now, position, item);
                continue;
            }
            self.gossip.spread_on_route(now, &item, route, None);
            if is_stored(&self.core.config, &item) {
                self.core.unsaved_items.push(item);
            }
        }
    }

    /// Runs the workload's timers, if any are due.
    fn run_workload(&mut self, now: Instant) {
        if self
            .core
            .workload
            .poll_timeout()
            .is_some_and(|at| at <= now)
        {
            if let Some(round_trip) = self.mean_round_trip() {
                self.core.workload.set_round_trip(round_trip);
            }
            let mut effects = Effects::new(now, &self.id, &mut self.core.replies);
            self.core.workload.handle_timeout(&mut effects);
            let items = effects.into_created();
            self.spread(now, items);
            self.report_changes();
        }
    }

    fn end_turn(&mut self, now: Instant) {
        self.run_workload(now);
        self.end_cluster_turn(now);
        self.gossip.end_turn(now, &mut self.core.events);
        self.unfinished_turn = self.core.workload.has_backlog().then_some(now);
    }

    fn poll_transmit(&mut self, out: &mut Vec<u8>) -> bool {
        while !self.take_output(out) {
            let Some(now) = self.unfinished_turn else {
                return false;
            };
            self.end_turn(now);
        }
        true
    }

    fn poll_timeout(&self) -> Option<Instant> {
        let timers = [
            self.gossip.poll_timeout(),
            self.core.workload.poll_timeout(),
            self.census.poll_timeout(),
        ];
        timers.into_iter().flatten().min()
    }

    fn mean_round_trip(&self) -> Option<Duration> {
        let mut active = Vec::new();
        for (_, link) in self.gossip.links() {
            if link.stats().received > 0 {
                active.push(link.round_trip());
            }
        }
        mean_round_trip(&active)
    }

    /// Appends any pending output. Returns whether there was any.
    fn take_output(&mut self, out: &mut Vec<u8>) -> bool {
        if self.core.take_replies(out)
            || self.core.workload.poll_reply(out)
            || self.write_inquiry(out)
            || self.write_direct(out)
        {
            return true;
        }
        let Some((peer, segment, reach)) =
            self.gossip.poll_transmit_with_reach(&mut self.core.events)
        else {
            return false;
        };
        let start = out.len();
        message::write(out, &self.id, peer, |body| {
            segment.write(body);
            reach.write(body);
            write_cluster(&self.core.workload, body);
            if segment.digest {
                self.core.workload.digest().write(body.field("have"));
                if let Some(buckets) = self.core.workload.buckets() {
                    buckets.write(body.field("buckets"));
                }
            }
        });
        if segment.digest {
            self.gossip.record_digest(out.len() - start);
        }
        true
    }

    /// The names of the nodes that keep the replicated log. Empty if the workload has none.
    fn voters(&self) -> &[String] {
        let max = if self.core.config.workload.has_log() {
            MAX_VOTERS
        } else {
            0
        };
        &self.node_ids[..self.node_ids.len().min(max)]
    }

    /// Starts the census and the workload, once the node knows its incarnation.
    fn begin(&mut self, now: Instant) {
        self.census = Census::new(self.place.index, self.voters().len());
        self.census.breaks_ties = self.core.config.data_dir.is_none();
        self.stored_cluster = self.cluster();
        let core = &mut self.core;
        self.place.epoch = core.config.epoch;
        if let Some(member) = core.workload.member_mut() {
            member.allow_founding();
        }
        core.workload.set_limits(&core.limits);
        core.workload.begin(self.place, now);
        self.notices.status = self.status();
    }

    /// Raises this node's epoch above `seen` if `src` has seen a higher epoch than ours.
    ///
    /// That happens if the clock was set back between runs. The neighbour would otherwise reject
    /// all our segments as stale.
    ///
    /// The node keeps its items. Its links restart, and it resyncs with its neighbours as if it had
    /// restarted. The workload keeps its original epoch: its memory is intact, so the numbers that
    /// it has derived from that epoch remain unique.
    fn raise_epoch_above(&mut self, now: Instant, src: &str, seen: u64) {
        let Some(epoch) = link::epoch_above(self.core.config.epoch, seen) else {
            return;
        };
        if !self.gossip.has_node(src) {
            return;
        }
        self.core.config.epoch = epoch;
        if self.core.config.data_dir.is_some() {
            journal::write_epoch(&mut self.core.records, epoch);
        }
        self.core
            .events
            .push(Event::Raised(src.to_owned(), seen, epoch));
        self.gossip.restart(now, epoch, false);
    }

    /// Handles a segment from a neighbour: merges its items, and forwards the new ones.
    ///
    /// # Errors
    ///
    /// [`Refusal`] if a field is missing or invalid.
    fn handle_segment(
        &mut self,
        now: Instant,
        kind: &str,
        message: &Message<'_>,
    ) -> Result<(), Refusal> {
        let segment = Segment::read(kind, message.body)?;
        let read_digest = || (message.body).read("have", W::Digest::WHAT, W::Digest::read);
        let digest = segment.digest.then(read_digest).transpose()?;
        let buckets = read_buckets(segment.digest, message.body)?;
        let reach = Reach::read(message.body)?;
        self.raise_epoch_above(now, message.src, segment.peer);

        let events = &mut self.core.events;
        let result =
            (self.gossip).handle_segment_with_reach(now, message.src, &segment, reach, events);
        let delivery = match result {
            Ok(Some(delivery)) => delivery,
            // Stale segment.
            Ok(None) => return Ok(()),
            Err(reason) => {
                self.core.report_ignored(message, &reason);
                return Ok(());
            }
        };

        if let Some(neighbour) = delivery.restarted {
            self.core.workload.handle_restart(now, neighbour);
        }
        // A new disk must not take its predecessor's place among the founders of the cluster.
        let is_for_predecessor = ![0, self.core.config.epoch].contains(&segment.peer);
        let drops_packets = is_for_predecessor && self.cluster().is_none();
        let mut effects = Effects::new(now, &self.id, &mut self.core.replies);
        for item in &segment.items {
            if drops_packets && matches!(item.route(), Route::To(_)) {
                continue;
            }
            let is_new = self.core.workload.merge(item);
            if !is_new {
                continue;
            }
            if is_stored(&self.core.config, item) {
                self.core.unsaved_items.push(item.clone());
            }
            self.gossip.spread(now, item, Some(delivery));
            self.core.workload.heard(item, &mut effects);
        }
        let created_items = effects.into_created();

        if let Some(digest) = digest
            && self.gossip.needs_digest(delivery.from)
        {
            let missing = match &buckets {
                Some(buckets) => self.core.workload.missing_from_buckets(&digest, buckets),
                None => self.core.workload.missing(&digest),
            };
            self.gossip.queue_missing_items(now, delivery.from, missing);
        }
        self.spread(now, created_items);
        Ok(())
    }

    fn reply_stats(&mut self, now: Instant, message: &Message<'_>) {
        let mut stats = Stats::new(self.core.workload.len(), self.gossip.forgotten_stats());
        for (peer, link) in self.gossip.links() {
            stats.add_link(peer, link.stats(), link.unacked());
        }
        stats.reply(message, Effects::new(now, &self.id, &mut self.core.replies));
    }
}

impl<W: Workload> Core<W> {
    fn offer(&self) -> Offer {
        Offer {
            workload: self.config.workload,
            requests: W::REQUESTS,
        }
    }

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

    fn report_rejected(&mut self, line: &[u8], reason: String) {
        let start = &line[..line.len().min(MAX_REJECTED_LINE)];
        let line = String::from_utf8_lossy(start).into_owned();
        self.events.push(Event::Refused(reason, line));
    }

    fn report_ignored(&mut self, message: &Message<'_>, reason: &str) {
        self.events.push(Event::Ignored(
            event::clip(message.kind().unwrap_or("-")),
            event::clip(message.src),
            reason.to_owned(),
        ));
    }
}

/// Reads the hashes that may come with a digest.
fn read_buckets(has_digest: bool, body: Fields<'_>) -> Result<Option<Buckets>, String> {
    let read = || body.read("buckets", Buckets::WHAT, Buckets::read);
    (has_digest && body.get("buckets").is_some())
        .then(read)
        .transpose()
}

fn reply_error(request: &Message<'_>, refusal: &Refusal, mut effects: Effects<'_, ()>) {
    effects.reply(request, "error", |body| {
        body.count("code", refusal.code as u8);
        body.text("text", &refusal.text);
    });
}

/// Whether an item is journalled. Items addressed to one node are messages, not state.
fn is_stored(config: &Config, item: &impl Item) -> bool {
    config.data_dir.is_some() && !matches!(item.route(), Route::To(_))
}

/// The mean of these round trips, or `None` if there are none. Unmeasured links contribute their
/// initial guess only until some link has a real sample.
///
/// Jittery links contribute their longest expected round trip. Their estimate runs low because
/// fast messages overtake slow ones and long samples are capped. A premature deadline would
/// fail requests that could have succeeded.
fn mean_round_trip(trips: &[&RoundTrip]) -> Option<Duration> {
    let has_sample = trips.iter().any(|rtt| rtt.is_measured());
    let (sum, count) = trips
        .iter()
        .filter(|rtt| rtt.is_measured() || !has_sample)
        .map(|rtt| {
            if rtt.has_jitter() {
                rtt.smoothed() + rtt.variation()
            } else {
                rtt.smoothed()
            }
        })
        .fold((Duration::ZERO, 0), |(sum, count), rtt| {
            (sum + rtt, count + 1)
        });
    sum.checked_div(count)
}
