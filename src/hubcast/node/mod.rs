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
#[cfg(test)]
mod tests;
mod wrong_workload;

use std::any::Any;
use std::collections::VecDeque;
use std::time::Duration;

use crate::cluster::{Census, ClusterError, ClusterId, Verdict};
use crate::config::Config;
use crate::event::{self, Event, Events};
use crate::gossip::Gossip;
use crate::item::{Digest, Effects, Item, NodeInfo, Route};
use crate::journal::{self, Disk, Header, Journal, RecoveredState};
use crate::json::{self, Json};
use crate::limits::Limits;
use crate::link::{self, Link, LinkState, LinkStats, Segment};
use crate::message::{self, BYTE_ORDER_MARK, Message, Refusal};
use crate::time::Instant;
use crate::workload::{Workload, echo};

#[allow(deprecated)]
pub use crate::hubcast::deprecated::node;
pub use any::{AnyNode, create_node, create_node_with_limits};
use cluster::write_cluster;

/// The maximum length of a refused line in its event. Unit: bytes. The log shows even less.
const MAX_REFUSED_LINE: usize = 1000;

/// The capacity that the buffer for replies keeps after each turn.
///
/// Unit: bytes. All small replies of one turn fit in.
const REPLY_CAPACITY: usize = 64 << 10;

/// The requests whose only effect is their reply. Without a `msg_id`, they do nothing.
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
#[derive(Clone, Debug)]
pub struct Node<W: Workload> {
    config: Config,
    limits: Limits,
    workload: W,
    /// The node list in the first `init`, which a repeated `init` must not change. `None` before
    /// `init`: the node then has neither a name nor neighbours.
    node_ids: Option<String>,
    /// The node's name.
    id: String,
    place: NodeInfo,
    /// The names of the nodes that keep the replicated log. Empty if the workload has none.
    voters: Vec<String>,
    gossip: Gossip<W::Item>,
    /// Direct messages for the driver to take, each with its receiver's position.
    direct: VecDeque<(usize, Vec<W::Item>)>,
    /// Replies to clients, for the driver to take.
    replies: Vec<u8>,
    /// The time of a turn that continues when the driver has taken its output.
    unfinished_turn: Option<Instant>,
    /// Journal records, for the driver to take.
    records: Vec<u8>,
    /// New items, for the next journal record.
    unsaved_items: Vec<W::Item>,
    /// Whether the driver has to open the journal.
    needs_journal: bool,
    /// Whether the state comes from a journal.
    is_restored: bool,
    /// The cluster's ID in the journal.
    stored_cluster: Option<ClusterId>,
    census: Census,
    /// The present conflict, once it has been logged.
    logged_conflict: Option<ClusterError>,
    /// An error for the driver to take.
    cluster_error: Option<ClusterError>,
    events: Events,
}

impl<W: Workload> AnyNode for Node<W> {
    fn handle_line(&mut self, now: Instant, line: &[u8]) {
        // The turn of this line takes over any backlog.
        self.unfinished_turn = None;
        // Editors and PowerShell put a byte-order mark before the first message.
        let line = match line.strip_prefix(BYTE_ORDER_MARK) {
            Some([]) => return,
            Some(message) => message,
            None => line,
        };
        let json = match Json::parse(line) {
            Ok(json) => json,
            Err(error) => {
                let cause = message::likely_cause(line, &error);
                let cause = cause.map_or(String::new(), |cause| format!("; {cause}"));
                return self.report_refused(line, format!("{error}{cause}"));
            }
        };
        let message = match Message::read(&json) {
            Ok(message) => message,
            Err(reason) => return self.report_refused(line, reason),
        };
        if let Err(mut refusal) = self.handle_message(now, &message) {
            self.add_workload_hint(&message, &mut refusal);
            self.report_ignored(&message, &refusal.text);
            // Before `init` the node has no name, so it uses the one to which the message was sent.
            let name = self.node_ids.as_ref().map_or(message.dest, |_| &self.id);
            let mut effects = Effects::<()>::new(now, name, &mut self.replies);
            effects.reply(&message, "error", |body| {
                body.count("code", refusal.code as u8);
                body.text("text", &refusal.text);
            });
        }
    }

    fn wants_journal(&self) -> Option<&str> {
        self.needs_journal.then_some(self.id.as_str())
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
        matches!(self.census.verdict(), Verdict::Join(_))
    }

    fn set_journal_aside(&mut self, now: Instant, journal: &mut Journal) -> std::io::Result<()> {
        self.leave_stale_cluster(now, journal)
    }

    fn end_turn(&mut self, now: Instant) {
        if self.workload.poll_timeout().is_some_and(|at| at <= now) {
            if let Some(round_trip) = self.mean_round_trip() {
                self.workload.set_round_trip(round_trip);
            }
            let mut effects = Effects::new(now, &self.id, &mut self.replies);
            self.workload.handle_timeout(&mut effects);
            let items = effects.into_created();
            self.spread(now, items);
        }
        self.end_cluster_turn(now);
        self.gossip.end_turn(now, &mut self.events);
        self.unfinished_turn = self.workload.has_backlog().then_some(now);
    }

    fn poll_persist(&mut self, out: &mut Vec<u8>) -> bool {
        let start = out.len();
        out.append(&mut self.records);
        journal::write_items(out, &self.unsaved_items);
        self.unsaved_items.clear();
        out.len() > start
    }

    fn short_form(&self) -> Box<dyn Iterator<Item = Vec<u8>> + '_> {
        Box::new(journal::snapshot(
            self.journal_header(),
            self.config.epoch,
            &self.workload,
        ))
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
            self.workload.poll_timeout(),
            self.census.poll_timeout(),
        ];
        timers.into_iter().flatten().min()
    }

    fn poll_event(&mut self) -> Option<Event> {
        self.events.pop()
    }

    fn poll_cluster_error(&mut self) -> Option<ClusterError> {
        self.cluster_error.take()
    }

    fn links(&self) -> Vec<(&str, LinkState)> {
        let links = self.gossip.links();
        links.map(|(peer, link)| (peer, link.state())).collect()
    }

    fn items(&self) -> u64 {
        self.workload.len()
    }

    fn copy(&self) -> Box<dyn AnyNode> {
        Box::new(self.clone())
    }

    fn as_any(&self) -> &dyn Any {
        self
    }
}

impl<W: Workload> Node<W> {
    /// Creates a node that waits for its `init`.
    pub fn new(config: Config) -> Node<W> {
        Node::with_limits(config, Limits::default())
    }

    /// As [`new`](Node::new), with other limits. For simulators.
    pub fn with_limits(config: Config, limits: Limits) -> Node<W> {
        let no_neighbours = Gossip::new(&config, Instant::ZERO, "", &[String::new()]);
        Node {
            events: Events::new(config.log),
            config,
            limits,
            workload: W::default(),
            node_ids: None,
            id: String::new(),
            place: NodeInfo::default(),
            voters: Vec::new(),
            gossip: no_neighbours.expect("a list that names only the node is valid"),
            direct: VecDeque::new(),
            replies: Vec::new(),
            unfinished_turn: None,
            records: Vec::new(),
            unsaved_items: Vec::new(),
            needs_journal: false,
            is_restored: false,
            stored_cluster: None,
            census: Census::default(),
            logged_conflict: None,
            cluster_error: None,
        }
    }

    /// The workload, with all items that the node holds.
    pub fn workload(&self) -> &W {
        &self.workload
    }

    /// The neighbours and their links, in the order of the tree. There are none before `init`.
    pub fn links(&self) -> impl Iterator<Item = (&str, &Link<W::Item>)> {
        self.gossip.links()
    }

    /// The mean round trip of the links that have received anything; `None` if none has. Links
    /// without a sample have only a guess, which counts until any link has been measured.
    ///
    /// A link with a lot of jitter counts with its longest expected round trip. Its estimate is too
    /// low then, because fast messages overtake slow ones and long samples are capped, and a
    /// deadline that is too early fails requests that would have succeeded.
    fn mean_round_trip(&self) -> Option<Duration> {
        let heard = || self.links().filter(|(_, link)| link.stats().received > 0);
        let has_sample = heard().any(|(_, link)| link.round_trip().is_measured());
        let (sum, count) = heard()
            .map(|(_, link)| link.round_trip())
            .filter(|trip| trip.is_measured() || !has_sample)
            .map(|trip| {
                let has_jitter = trip.variation() > trip.smoothed() / 2;
                if has_jitter {
                    trip.smoothed() + trip.variation()
                } else {
                    trip.smoothed()
                }
            })
            .fold((Duration::ZERO, 0), |(sum, count), trip| {
                (sum + trip, count + 1)
            });
        sum.checked_div(count)
    }

    /// Appends output that is ready. Returns whether there was any.
    fn take_output(&mut self, out: &mut Vec<u8>) -> bool {
        if !self.replies.is_empty() {
            if out.is_empty() && self.replies.len() > out.capacity() {
                // A huge reply is handed over, not copied.
                std::mem::swap(out, &mut self.replies);
            } else {
                out.append(&mut self.replies);
            }
            // The memory of a huge reply is released.
            self.replies.shrink_to(REPLY_CAPACITY);
            return true;
        }
        if self.workload.poll_reply(out) || self.write_inquiry(out) || self.write_direct(out) {
            return true;
        }
        let Some((peer, segment)) = self.gossip.poll_transmit(&mut self.events) else {
            return false;
        };
        let start = out.len();
        message::write(out, &self.id, peer, |body| {
            segment.write(body);
            write_cluster(&self.workload, body);
            if segment.digest {
                self.workload.digest().write(body.field("have"));
            }
        });
        if segment.digest {
            self.gossip.record_digest(out.len() - start);
        }
        true
    }

    /// The header of this node's journal.
    fn journal_header(&self) -> Header<'_> {
        Header {
            node: &self.id,
            workload: Some(self.config.workload),
            voters: &self.voters,
        }
    }

    /// Restores the state that was read from the journal, which may be empty. The node continues
    /// in a new incarnation.
    pub fn restore(&mut self, now: Instant, recovered: RecoveredState<W>) {
        self.needs_journal = false;
        self.is_restored = recovered.length > 0;
        // The configured epoch comes from the clock, which may have been set back. The other epoch
        // comes from the journal, which may have been lost. So the node takes the higher one.
        self.config.epoch = self.config.epoch.max(recovered.epoch + 1);
        let epoch = self.config.epoch;
        if recovered.length == 0 {
            let mut records = std::mem::take(&mut self.records);
            self.journal_header().write(&mut records);
            self.records = records;
        }
        journal::write_epoch(&mut self.records, epoch);
        self.workload = recovered.workload;
        self.gossip.restart(now, epoch, !self.workload.is_empty());
        if let Some(damage) = recovered.torn {
            self.events.push(Event::Torn(damage.to_string()));
        }
        self.begin(now);
        self.events
            .push(Event::Restored(self.workload.len(), epoch));
    }

    /// Executes a message.
    ///
    /// # Errors
    ///
    /// [`Refusal`] if the message is invalid or cannot be executed now. The caller sends it as an
    /// error reply.
    fn handle_message(&mut self, now: Instant, message: &Message<'_>) -> Result<(), Refusal> {
        let is_initialised = self.node_ids.is_some();
        // In an `init`, `node_id` names the receiver. Hand-typed ones often have another `dest`.
        let is_own_init =
            || message.kind() == Ok("init") && message.body.text("node_id") == Ok(&self.id);
        if is_initialised && message.dest != self.id && !is_own_init() {
            let dest = event::clip(message.dest);
            let reason = format!(
                "this node is {}, but the message is addressed to {dest}",
                self.id
            );
            self.report_ignored(message, &reason);
            return Ok(());
        }
        if message.is_reply {
            self.report_ignored(
                message,
                "it is a reply, but this node has not sent a request",
            );
            return Ok(());
        }
        let kind = message.kind()?;
        if message.msg_id.is_some() {
            message.body.int("msg_id")?;
        }
        match kind {
            "init" => self.handle_init(now, message)?,
            _ if !is_initialised => return Err(Self::refusal_before_init(kind)),
            "delta" | "ack" | "sync" | "direct" if !self.check_cluster(message)? => {}
            "census" => self.handle_inquiry(message)?,
            "delta" | "ack" | "sync" => self.handle_segment(now, kind, message)?,
            "direct" => self.handle_direct(now, message)?,
            "stats" => self.reply_stats(now, message),
            "echo" => {
                let mut effects = Effects::<()>::new(now, &self.id, &mut self.replies);
                echo::echo(message, &mut effects)?;
            }
            _ => {
                self.reject_foreign_read(message)?;
                self.reject_in_conflict()?;
                let mut effects = Effects::new(now, &self.id, &mut self.replies);
                self.workload.request(kind, message, &mut effects)?;
                let items = effects.into_created();
                self.spread(now, items);
            }
        }
        if message.msg_id.is_none() && QUERIES.contains(&kind) {
            self.report_ignored(message, "msg_id is missing, so there is no reply");
        }
        Ok(())
    }

    /// Sends the items that this node's workload has created to the neighbours, and to the
    /// journal.
    fn spread(&mut self, now: Instant, items: impl Iterator<Item = (W::Item, Route)>) {
        for (item, route) in items {
            if let Route::To(position) = route
                && item.is_direct()
            {
                self.send_direct(now, position, item);
                continue;
            }
            self.gossip.spread_on_route(now, &item, route, None);
            if is_stored(&self.config, &item) {
                self.unsaved_items.push(item);
            }
        }
    }

    /// Starts the workload, when the node has its place and its incarnation.
    fn begin(&mut self, now: Instant) {
        self.place.epoch = self.config.epoch;
        self.begin_cluster();
        self.workload.set_limits(&self.limits);
        self.workload.begin(self.place, now);
    }

    /// Raises this node's epoch above `seen`, the epoch that node `src` has seen. Does nothing if
    /// the epoch is not below `seen`.
    ///
    /// The epoch is below `seen` if the clock was set back between two runs. The neighbour would
    /// then reject all segments of this node as stale.
    ///
    /// The node keeps its items. Its links restart, and it catches up with its neighbours as after
    /// a restart. The workload keeps the epoch with which it began: its memory is intact, so the
    /// numbers that it has derived from that epoch remain unique.
    fn raise_epoch_above(&mut self, now: Instant, src: &str, seen: u64) {
        let Some(epoch) = link::epoch_above(self.config.epoch, seen) else {
            return;
        };
        if !self.gossip.has_node(src) {
            return;
        }
        self.config.epoch = epoch;
        if self.config.data_dir.is_some() {
            journal::write_epoch(&mut self.records, epoch);
        }
        self.events.push(Event::Raised(src.to_owned(), seen, epoch));
        self.gossip.restart(now, epoch, false);
    }

    /// Handles a segment from a neighbour: merges its items, and sends the new ones on.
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
        self.raise_epoch_above(now, message.src, segment.peer);

        let events = &mut self.events;
        let result = (self.gossip).handle_segment(now, message.src, &segment, events);
        let delivery = match result {
            Ok(Some(delivery)) => delivery,
            // The segment is stale.
            Ok(None) => return Ok(()),
            Err(reason) => {
                self.report_ignored(message, &reason);
                return Ok(());
            }
        };

        // After a restart, this node has no record of earlier incarnations of its neighbours. They may
        // have restarted at the same time.
        let new = delivery.first_contact.filter(|_| self.is_restored);
        if let Some(neighbour) = delivery.restarted.or(new) {
            self.workload.handle_restart(now, neighbour);
        }
        let mut effects = Effects::new(now, &self.id, &mut self.replies);
        for item in &segment.items {
            let is_new = self.workload.merge(item);
            if !is_new {
                continue;
            }
            if is_stored(&self.config, item) {
                self.unsaved_items.push(item.clone());
            }
            self.gossip.spread(now, item, Some(delivery));
            self.workload.heard(item, &mut effects);
        }
        let created_items = effects.into_created();

        if let Some(digest) = digest
            && self.gossip.needs_digest(delivery.from)
        {
            let missing = self.workload.missing(&digest);
            self.gossip.queue_missing_items(now, delivery.from, missing);
        }
        self.spread(now, created_items);
        Ok(())
    }

    /// Replies with the number of items, the counters of each link and their totals.
    fn reply_stats(&mut self, now: Instant, message: &Message<'_>) {
        let links = self.gossip.links();
        let links: Vec<_> = links
            .map(|(peer, link)| (peer, link.stats().counts(link.unacked() as u64)))
            .collect();
        let mut totals = LinkStats::default().counts(0);
        for (_, counts) in &links {
            for ((_, total), (_, count)) in totals.iter_mut().zip(counts) {
                *total += count;
            }
        }
        let write_counts = |object: &mut json::Object<'_>, counts: &[(&'static str, u64)]| {
            for (name, count) in counts {
                object.count(name, *count);
            }
        };
        let mut effects = Effects::<()>::new(now, &self.id, &mut self.replies);
        effects.reply(message, "stats_ok", |body| {
            body.count("values", self.workload.len());
            body.list("links", &links, |(peer, counts), out| {
                json::object(out, |link| {
                    link.text("peer", peer);
                    write_counts(link, counts);
                });
            });
            body.object("totals", |object| write_counts(object, &totals));
        });
    }

    /// Reports a line that is not a valid message.
    fn report_refused(&mut self, line: &[u8], reason: String) {
        let start = &line[..line.len().min(MAX_REFUSED_LINE)];
        let line = String::from_utf8_lossy(start).into_owned();
        self.events.push(Event::Refused(reason, line));
    }

    /// Reports a message that the node does not execute.
    fn report_ignored(&mut self, message: &Message<'_>, reason: &str) {
        self.events.push(Event::Ignored(
            event::clip(message.kind().unwrap_or("-")),
            event::clip(message.src),
            reason.to_owned(),
        ));
    }
}

/// Whether the journal keeps an item. Items to one node only are messages, not state.
fn is_stored(config: &Config, item: &impl Item) -> bool {
    config.data_dir.is_some() && !matches!(item.route(), Route::To(_))
}
