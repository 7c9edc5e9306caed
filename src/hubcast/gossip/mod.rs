//! Gossip: which items a node sends to which neighbours, and when.
//!
//! An [item](Item) is a change that must reach other nodes, such as a broadcast value. A node's
//! neighbours are its parent and its children in the [tree]. A node with children is a *hub*. A
//! [link](crate::link) to each neighbour delivers items despite message loss.
//!
//! **Split horizon.** A node sends each new item to every neighbour except the one it came from.
//!
//! **Batches.** A node keeps two batches: one for its parent and one for all its children. Items
//! wait until their batch is flushed. Each link then sends its pending items in one message, a
//! *delta*.
//!
//! The [`timetable`] schedules each flush as late as possible within the *latency target*, the time
//! allowed for a value to reach every node. Items from the parent have already been batched, so
//! they do not wait again. They go to the children immediately, along with anything else pending
//! for them.
//!
//! Some items skip the schedule:
//!
//! - An item addressed to a single node, or on its way to the node that needs it first
//!   ([`Route`], `routes.rs`).
//! - The root's first item, whose ack measures the network.
//! - All items for a suspect neighbour that has just responded, or for one that requests a digest.
//!
//! **Suspects** are unresponsive neighbours. They get only probes. When one responds, the node
//! immediately probes all the others, since the whole network may have healed (`recovery.rs`).
//!
//! **Backup hubs** stand in for an unresponsive hub. `init` gives every node the same node list. A
//! node whose parent stops responding probes the nodes ahead of it in that list (`search/`), and
//! the first to respond becomes its backup hub. *Bridges* join the resulting groups, so items reach
//! every node that working links lead to (`backup_hub.rs`). Under load, a node notices a dead hub
//! as soon as a delta is overdue, and otherwise within about two seconds of sending it an item
//! (`detector/mod.rs`).
//!
//! **Watch.** While any of a hub's neighbours may be missing an item, a few others monitor the hub.
//! If it dies, they notice, and the item still reaches every node (`watch.rs`).
//!
//! **Catching up.** A restarted node sends its neighbours a *digest*, a summary of the items it
//! holds, and they send what is missing. A hub's neighbours all hold the same items, so a hub
//! without a journal first asks just one of them, its *source*. The others get its digest once it
//! has caught up with the source (`catch_up.rs`).
//!
//! **Greetings.** One second after starting, a node sends its digest on every link that has had no
//! traffic. The other links need no greeting. However, a node that has sent items to its parent and
//! heard nothing back pings it, so a node that starts out partitioned soon looks for a backup hub.
//!
//! The [lesson](crate::lesson) shows all of this in action, and [the full
//! node](crate::lesson::the_full_node) lists which chapter covers what.
//!
//! [What each mechanism is worth](crate::lesson::mechanisms) measures the effect of disabling each.

mod backup_hub;
mod batches;
mod catch_up;
mod detector;
mod link_kind;
mod neighbours;
mod probes;
mod reach;
mod recovery;
mod routes;
mod search;
#[cfg(test)]
mod tests;
pub mod timetable;
pub mod tree;
mod watch;

use std::time::Duration;

use crate::config::Config;
use crate::event::{Event, Events, SyncCause};
#[allow(deprecated)]
pub use crate::hubcast::deprecated::Came;
use crate::item::{Item, Route};
use crate::limits::Limits;
use crate::link::{Link, LinkError, LinkStats, Segment};
use crate::time::Instant;
use backup_hub::BackupHubs;
use batches::Batches;
use catch_up::CatchUp;
use detector::Detector;
use link_kind::{BackupLink, LinkKind};
use neighbours::{Contact, Neighbour, Neighbours};
pub(crate) use reach::Reach;
pub use recovery::PROBE_INTERVAL;
// Shared with the testbed, but not part of the API.
#[doc(hidden)]
pub use batches::WAITED_IF_LATE;
use recovery::Suspects;
use watch::Watch;

/// Rounds down to whole milliseconds, as on the wire.
fn as_millis(time: Duration) -> u64 {
    time.as_millis() as u64
}

/// A node's neighbours, its links to them, and the pending batches.
#[derive(Clone, Debug)]
pub struct Gossip<I> {
    neighbours: Neighbours<I>,
    batches: Batches,
    catch_up: CatchUp,
    suspects: Suspects,
    watch: Watch,
    detector: Detector,
    backup_hubs: BackupHubs,
    /// The latency target: how long a value may take to reach all nodes.
    target: Duration,
    limits: Limits,
    /// When the last turn ended.
    now: Instant,
}

/// How a segment's items reached this node.
#[derive(Clone, Copy, Debug, Default)]
pub struct Delivery {
    /// The index of the neighbour that sent them.
    pub from: usize,
    /// The neighbour's position in the node list, if this is its first segment since it restarted.
    pub restarted: Option<usize>,
    /// Likewise, if this is its first segment since this node started. A node that has only
    /// exchanged probes with this one is soon forgotten, and then counts as new again.
    pub first_contact: Option<usize>,
    /// How long the oldest item had waited when the neighbour sent it.
    waited: Duration,
    /// The round-trip sample from this segment, or zero.
    trip: Duration,
}

impl<I: Item> Gossip<I> {
    /// Creates node `id`'s links to its neighbours in the tree over `ids`. `now` is the time of
    /// `init`.
    ///
    /// # Errors
    ///
    /// If `ids` has duplicates or does not contain `id`.
    pub fn new(
        config: &Config,
        now: Instant,
        id: &str,
        ids: &[String],
    ) -> Result<Gossip<I>, String> {
        Gossip::with_limits(config, Limits::default(), now, id, ids)
    }

    /// Like [`new`](Gossip::new), with custom limits.
    pub(crate) fn with_limits(
        config: &Config,
        limits: Limits,
        now: Instant,
        id: &str,
        ids: &[String],
    ) -> Result<Gossip<I>, String> {
        let neighbours = Neighbours::new(config, &limits, id, ids)?;
        let mut catch_up = CatchUp::new(now, config.within, false);
        if neighbours.all().is_empty() {
            catch_up.skip_greetings();
        }
        Ok(Gossip {
            batches: Batches::new(config, &neighbours),
            catch_up,
            suspects: Suspects::new(now),
            watch: Watch::new(&neighbours),
            detector: Detector::new(config.within, &neighbours),
            backup_hubs: BackupHubs::new(&neighbours),
            neighbours,
            target: config.within,
            limits,
            now: Instant::ZERO,
        })
    }

    /// Switches to incarnation `epoch`, after the node reads its journal or learns that a neighbour
    /// has seen a later incarnation.
    ///
    /// `has_caught_up` says whether items were restored from the journal. If so, the node is nearly
    /// up to date and can exchange digests with all neighbours at once.
    pub fn restart(&mut self, now: Instant, epoch: u64, has_caught_up: bool) {
        for index in self.neighbours.indices() {
            let neighbour = self.neighbours.touch(index);
            neighbour.link.restart(epoch);
            neighbour.delayed.clear();
            neighbour.contact = Contact::default();
            neighbour.sync_cause = has_caught_up.then_some(SyncCause::NewIncarnation);
            if neighbour.kind != LinkKind::Tree {
                neighbour.kind = LinkKind::Backup(BackupLink::default());
            } else if has_caught_up {
                neighbour.link.request_digest();
            }
        }
        self.watch = Watch::new(&self.neighbours);
        self.neighbours.probes = Default::default();
        self.backup_hubs = BackupHubs::new(&self.neighbours);
        self.detector.restart(&self.neighbours);
        self.catch_up = CatchUp::new(now, self.target, has_caught_up);
    }

    /// The neighbours and their links: the parent, the children, then any backup links.
    pub fn links(&self) -> impl Iterator<Item = (&str, &Link<I>)> {
        self.neighbours
            .all()
            .iter()
            .map(|n| (n.id.as_str(), &n.link))
    }

    /// The summed counters of the links that only carried probes, and are no longer listed.
    pub(crate) fn forgotten_stats(&self) -> &LinkStats {
        self.neighbours.forgotten_stats()
    }

    /// The parent's name; `None` for the root.
    pub fn parent(&self) -> Option<&str> {
        self.neighbours.parent().map(|parent| parent.id.as_str())
    }

    /// How many children this node has in the tree.
    pub fn children(&self) -> usize {
        self.neighbours.children()
    }

    /// The name of a suspect tree neighbour, if any.
    pub fn suspect(&self) -> Option<&str> {
        self.suspects
            .indices()
            .range(self.neighbours.tree_indices())
            .next()
            .map(|&index| self.neighbours[index].id.as_str())
    }

    /// Sends a new item along its [route](Item::route): usually to every neighbour except the one
    /// it came from.
    ///
    /// `delivery` is `None` if this node created the item.
    pub fn spread(&mut self, now: Instant, item: &I, delivery: Option<Delivery>) {
        self.spread_on_route(now, item, item.route(), delivery);
    }

    /// Like [`spread`](Gossip::spread), but overrides the item's route.
    pub(crate) fn spread_on_route(
        &mut self,
        now: Instant,
        item: &I,
        route: Route,
        delivery: Option<Delivery>,
    ) {
        match route {
            Route::All => self.spread_to_all(now, item, delivery),
            _ => self.spread_to_some(now, item, route, delivery),
        }
    }

    /// Queues an item, such as a broadcast value, for all neighbours, and schedules its flush.
    fn spread_to_all(&mut self, now: Instant, item: &I, delivery: Option<Delivery>) {
        let mut first_child = None;
        for index in self.neighbours.indices() {
            if !self.enqueue(index, item, delivery) {
                continue;
            }
            if self.neighbours[index].is_parent {
                self.batch_for_parent(now, index, delivery);
            } else {
                first_child.get_or_insert(index);
            }
        }
        if let Some(child) = first_child {
            // Items from the parent have already been batched there.
            self.batch_for_children(now, child, delivery, self.is_from_parent(delivery));
        }
    }

    /// Queues an item for a neighbour, unless it came from there. Returns whether it was queued.
    fn enqueue(&mut self, index: usize, item: &I, delivery: Option<Delivery>) -> bool {
        let neighbour = &mut self.neighbours[index];
        let is_sender = delivery.is_some_and(|delivery| delivery.from == index);
        let is_queued =
            !is_sender && neighbour.accepts_items() && neighbour.link.push(item.clone());
        if is_queued && neighbour.link.unacked() == 1 {
            self.watch.mark_unsettled(index);
        }
        is_queued
    }

    fn batch_for_parent(&mut self, now: Instant, parent: usize, delivery: Option<Delivery>) {
        let Neighbour { kind, link, .. } = &self.neighbours[parent];
        // Only the tree parent announces flush times, and only while it is healthy.
        let may_wait = *kind == LinkKind::Tree && !link.is_suspect();
        let waited = delivery.unwrap_or_default().waited;
        self.batches
            .add_for_parent(now, waited, may_wait, self.is_from_parent(delivery));
    }

    fn batch_for_children(
        &mut self,
        now: Instant,
        first_child: usize,
        delivery: Option<Delivery>,
        is_batched: bool,
    ) {
        if self.batches.is_before_first_item() {
            // The very first item goes to one child immediately and elicits an ack (RFC 9000,
            // 13.2), which gives the root an early round-trip sample.
            self.neighbours.touch(first_child).link.elicit_ack();
        }
        self.batches
            .add_for_children(now, delivery.unwrap_or_default(), is_batched);
    }

    /// Whether an item came from upstream, in the tree or on a backup link.
    fn is_from_parent(&self, delivery: Option<Delivery>) -> bool {
        delivery.is_some_and(|delivery| self.neighbours[delivery.from].is_parent)
    }

    /// Whether this neighbour is the tree parent.
    fn is_parent(&self, index: usize) -> bool {
        self.neighbours.is_in_tree(index) && self.neighbours[index].is_parent
    }

    /// This node's position in the node list.
    pub(crate) fn own_position(&self) -> usize {
        self.neighbours.own_position()
    }

    /// The name of the node at `position`, if there is one.
    pub(crate) fn name_of(&self, position: usize) -> Option<&str> {
        self.neighbours.ids().get(position).map(String::as_str)
    }

    /// Whether `name` is another node in the cluster.
    pub fn has_node(&self, name: &str) -> bool {
        self.neighbours.position(name).is_some()
    }

    /// The named node's position in the node list.
    pub(crate) fn position_of(&self, name: &str) -> Option<usize> {
        self.neighbours.position(name)
    }

    /// Handles a segment from node `src`, except for its items. The caller merges the items, and
    /// passes the new ones to [`spread`](Gossip::spread) with the returned [`Delivery`].
    ///
    /// Returns `None` for a stale segment, which comes from an earlier incarnation of its sender.
    /// Its items must not be merged. It triggers one ack.
    ///
    /// # Errors
    ///
    /// If `src` is not another node or the segment is invalid. Its items must not be merged, and
    /// nothing has changed.
    pub fn handle_segment(
        &mut self,
        now: Instant,
        src: &str,
        segment: &Segment<I>,
        events: &mut Events,
    ) -> Result<Option<Delivery>, String> {
        self.handle_segment_with_reach(now, src, segment, Reach::default(), events)
    }

    /// Like [`handle_segment`](Gossip::handle_segment), with what the sender says it reaches.
    pub(crate) fn handle_segment_with_reach(
        &mut self,
        now: Instant,
        src: &str,
        segment: &Segment<I>,
        reach: Reach,
        events: &mut Events,
    ) -> Result<Option<Delivery>, String> {
        let from = self.neighbours.find_or_add(src)?;
        let is_in_tree = self.neighbours.is_in_tree(from);
        let neighbour = self.neighbours.touch(from);
        let link = &mut neighbour.link;
        let is_first_contact = !link.has_contact();
        let peer = src.to_owned();
        let effects = match link.handle_segment(now, segment) {
            Ok(effects) => effects,
            Err(LinkError::FromThePast { epoch, .. }) => {
                events.push(Event::FromThePast(peer, epoch));
                return Ok(None);
            }
            Err(LinkError::Wrong(text)) => return Err(text),
        };
        // If a tree neighbour holds extra items, they came from an earlier incarnation of this
        // node. On a backup link they may have come from other nodes, so only the segment's epoch
        // counts.
        let had_earlier_incarnation =
            effects.former_life && (is_in_tree || !link.is_for_this_incarnation(segment));
        let sync_cause = if effects.restarted {
            Some(SyncCause::Restart)
        } else if segment.digest && segment.probe {
            Some(SyncCause::Requested)
        } else if is_first_contact && effects.former_life {
            Some(SyncCause::EarlierIncarnation)
        } else {
            (effects.healthy && is_in_tree).then_some(SyncCause::Recovery)
        };
        if link.needs_sync() {
            neighbour.sync_cause = sync_cause.or(neighbour.sync_cause);
        }
        if effects.restarted {
            events.push(Event::Restarted(peer.clone()));
        }
        if effects.healthy && is_in_tree {
            events.push(Event::Healthy(peer));
            self.suspects.probe_all(now, &mut self.neighbours);
        }
        if had_earlier_incarnation {
            self.catch_up
                .handle_earlier_incarnation(&mut self.neighbours);
        }

        if effects.trip.is_some() {
            self.detector.handle_sample(from, &mut self.neighbours);
        }
        self.detector
            .handle_segment(now, from, segment, &mut self.neighbours);
        if self.is_parent(from) && !segment.items.is_empty() {
            let trip = self.neighbours[from].link.round_trip();
            self.batches.handle_parent_flush(now, segment, trip);
        }
        if is_in_tree && segment.digest {
            self.catch_up.handle_digest(from, &mut self.neighbours);
        }

        let doubt = self.backup_hubs.handle_segment(
            now,
            &mut self.neighbours,
            from,
            (segment, reach),
            effects.restarted,
        );
        if let Some(doubt) = doubt {
            self.detector.handle_doubt(now, doubt, &mut self.neighbours);
        }

        let should_watch = segment.watch && self.neighbours[from].kind.is_open();
        self.neighbours[from].link.watch(now, segment, should_watch);
        Ok(Some(Delivery {
            from,
            restarted: (effects.restarted).then(|| self.neighbours[from].position),
            first_contact: is_first_contact.then(|| self.neighbours[from].position),
            waited: Duration::from_millis(segment.waited),
            trip: effects.trip.unwrap_or_default(),
        }))
    }

    /// Whether the link to neighbour `from` is waiting for the digest that just arrived. If so,
    /// pass the missing items to [`queue_missing_items`](Gossip::queue_missing_items).
    pub fn needs_digest(&self, from: usize) -> bool {
        let is_ready = !self.neighbours.is_in_tree(from) || self.catch_up.may_sync_with(from);
        // A closed backup link carries no items, though late digests may still arrive on it.
        let Neighbour { kind, link, .. } = &self.neighbours[from];
        is_ready && kind.is_open() && link.needs_digest()
    }

    /// Queues the items that neighbour `to` is missing. From now on its link accepts new items too.
    ///
    /// Items that normally only spread downwards may go up here, so a hub that lost its state
    /// recovers them from below.
    pub fn queue_missing_items(&mut self, now: Instant, to: usize, mut items: Vec<I>) {
        let neighbour = &mut self.neighbours[to];
        items.retain(|item| match item.route() {
            Route::Down(_) => neighbour.is_on_route(Route::All),
            route => neighbour.is_on_route(route),
        });
        neighbour.has_missing_items = neighbour.kind != LinkKind::Tree && !items.is_empty();
        neighbour.link.queue_missing_items(now, items);
        for item in neighbour.delayed.drain(..) {
            neighbour.link.push(item);
        }
        neighbour.link.release();
    }

    /// Makes this node wait for items from all its neighbours, not just one: see
    /// [`is_synced`](Gossip::is_synced). Call it before anything is sent or received.
    #[deprecated(note = "no node decides alone: `consensus::Replica` asks a majority")]
    pub fn gather(&mut self) {
        for index in self.neighbours.tree_indices() {
            self.neighbours.touch(index).link.request_stream_end();
        }
    }

    /// Whether all items that the tree neighbours held when digests were exchanged have arrived.
    #[deprecated(note = "no node decides alone: `consensus::Replica` asks a majority")]
    pub fn is_synced(&self) -> bool {
        self.neighbours.tree().iter().all(|n| n.link.is_synced())
    }

    /// Ends a turn, after the caller has handled all available messages. Everything that is due at
    /// `now` becomes ready for [`poll_transmit`](Gossip::poll_transmit).
    pub fn end_turn(&mut self, now: Instant, events: &mut Events) {
        if self.neighbours.touched().is_empty() && self.poll_timeout().is_none_or(|at| at > now) {
            return;
        }
        self.now = now;
        let neighbours = &mut self.neighbours;
        self.catch_up.handle_timeout(now, neighbours);
        self.batches.flush(now, neighbours, events);
        self.suspects.handle_timeout(now, neighbours);

        if self.detector.handle_timeout(now, neighbours) {
            self.backup_hubs.update_soon(now);
        }
        self.suspects.add_new(now, neighbours, events);
        self.catch_up.update(neighbours);

        self.backup_hubs
            .update(now, neighbours, self.detector.is_busy(now), events);
        self.detector.follow(now, self.backup_hubs.above());
        self.watch.update(now, neighbours, &self.suspects);
        neighbours.end_turn();
    }

    /// The next segment to send, and its destination.
    pub fn poll_transmit(&mut self, events: &mut Events) -> Option<(&str, Segment<I>)> {
        let (peer, segment, _) = self.poll_transmit_with_reach(events)?;
        Some((peer, segment))
    }

    /// Like [`poll_transmit`](Gossip::poll_transmit), with what this node reaches.
    pub(crate) fn poll_transmit_with_reach(
        &mut self,
        events: &mut Events,
    ) -> Option<(&str, Segment<I>, Reach)> {
        let announcement = self.batches.announcement(self.now);
        while let Some(index) = self.neighbours.next_to_poll() {
            let neighbour = &mut self.neighbours[index];
            let link = &mut neighbour.link;
            let may_send_digest = match neighbour.kind {
                LinkKind::Tree => self.catch_up.may_sync_with(index),
                kind => kind.is_open(),
            };
            let retransmitted = link.stats().retransmitted;
            let has_new_items = link.has_new_items();
            let nxt = link.nxt();
            let Some(mut segment) = link.poll_transmit(self.now, may_send_digest) else {
                self.finish_polling(index);
                continue;
            };
            let is_resent = link.stats().retransmitted > retransmitted;
            let resend_cause = link.resend_cause();
            if !segment.items.is_empty() {
                let is_late = std::mem::take(&mut neighbour.has_missing_items) || is_resent;
                segment.waited = self.batches.waited(self.now, neighbour, is_late);
                if !neighbour.is_parent && neighbour.kind == LinkKind::Tree {
                    segment.next = announcement;
                }
            }
            if segment.items_end() > nxt {
                self.detector.handle_items_sent(self.now, index);
            }
            segment.need = neighbour.kind.need();
            let peer = neighbour.id.clone();
            if is_resent {
                let (offset, items) = (segment.offset, segment.items.len());
                events.push(Event::ResendCause(peer.clone(), resend_cause));
                events.push(Event::Resent(peer.clone(), offset, items));
            }
            if segment.digest {
                let cause = neighbour.sync_cause.take().unwrap_or_default();
                events.push(Event::SyncCause(peer.clone(), cause));
                events.push(Event::Sync(peer.clone()));
            }
            if let Some((missing, _)) = segment.missing.first() {
                events.push(Event::Hole(peer, *missing, segment.missing.len()));
            }
            let is_standalone_ack = has_new_items && segment.items.is_empty();
            segment.watch = neighbour.kind.is_open() && self.watch.ask(index, is_standalone_ack);
            let neighbour = &self.neighbours[index];
            return Some((
                &neighbour.id,
                segment,
                self.backup_hubs.reach_for(index, neighbour),
            ));
        }

        self.neighbours.forget_unused(self.now);
        None
    }

    /// Records the length in bytes of the digest attached to the segment that
    /// [`poll_transmit`](Gossip::poll_transmit) has just returned.
    pub(crate) fn record_digest(&mut self, bytes: usize) {
        if let Some(index) = self.neighbours.next_to_poll() {
            self.neighbours[index].link.record_digest(bytes);
            if !self.neighbours.is_in_tree(index) && self.neighbours.parent().is_some() {
                // Otherwise these digests could make the parent look dead, triggering even more
                // digests.
                self.neighbours[0].link.expect_congestion(self.now, bytes);
            }
        }
    }

    /// Updates the timer of a link with nothing more to send, and clears its suspect status if the
    /// neighbour has replied.
    fn finish_polling(&mut self, index: usize) {
        self.neighbours.finish_polling(index);
        if !self.neighbours[index].link.is_suspect() {
            self.suspects.remove(self.now, index);
        }
        let is_hub = self.children() > 0 || self.backup_hubs.is_acting_hub();
        self.suspects.schedule_probe(self.now, is_hub);
    }

    /// When [`end_turn`](Gossip::end_turn) is next due, or `None` if no timer is running.
    pub fn poll_timeout(&self) -> Option<Instant> {
        let timers = [
            self.neighbours.poll_timeout(),
            self.batches.poll_timeout(),
            self.catch_up.poll_timeout(),
            self.suspects.poll_timeout(),
            self.backup_hubs.poll_timeout(),
            self.detector.poll_timeout(&self.neighbours),
        ];
        timers.into_iter().flatten().min()
    }
}
