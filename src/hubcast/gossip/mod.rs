//! Gossip: which items a node sends to which neighbours, and when.
//!
//! An [item](Item) is a change that must reach other nodes, such as one broadcast value. The
//! neighbours of a node are its parent and its children in the [tree]. A node with children is a
//! *hub*, and the parent of a node is its *own hub*. A [link] to each neighbour delivers the
//! items, whatever the network loses.
//!
//! **Split horizon.** A node sends each new item to every neighbour except the one it came from.
//!
//! **Batches.** A node has two batches: one for its parent, and one for all its children. An item
//! waits until its batch departs. Then each link sends the items that wait on it in one message, a
//! *delta*.
//!
//! The [`timetable`] decides when a batch departs: as late as the *promise* allows. This is the
//! time within which a value must reach all nodes. Items from the parent need no second wait,
//! because the parent has batched them already. They go to the children at once, together with all
//! items that wait for the children.
//!
//! Some items do not wait for a departure:
//!
//! - An item for a single node, or on the path to the one node that needs it first ([`Route`]).
//! - The first item of the root. Its ack measures the network.
//! - All items on a link whose neighbour was suspect and has just answered, or requests a digest.
//!
//! **Suspects** are neighbours that do not answer. They get only probes. When one suspect answers,
//! the node probes all others at once, because the whole network may have healed (`recovery.rs`).
//!
//! **Backup hubs** replace a hub while it does not answer. All nodes have the same list of nodes
//! from `init`. A node whose own hub does not answer probes the nodes before itself in this list.
//! The first one that answers is its backup hub (`backup_hub.rs`).
//!
//! **Watch.** While a neighbour of a hub may lack an item, some others watch over the hub. If it
//! dies, they notice, and the item still reaches all nodes (`watch.rs`).
//!
//! **Catching up.** After a restart a node sends its *digest* to its neighbours, a summary of the
//! items that it holds. They send the missing items. The neighbours of a hub all hold the same
//! items. So a hub without a journal first sends its digest to one of them, its *source*. The
//! others get the digest when the hub has caught up with the source (`catch_up.rs`).
//!
//! **Greetings.** One second after its start, a node sends its digest to each neighbour with which
//! it has exchanged nothing. A link with traffic needs no greeting. But if the node has sent items
//! to its own hub, and nothing has arrived from there, it pings the hub. So a node that was cut off
//! from the start soon searches for a backup hub.
//!
//! The [lesson](crate::lesson) shows all of this at work, and [the full
//! node](crate::lesson::the_full_node) says which chapter has what.
//!
//! [What each mechanism is worth](crate::lesson::mechanisms) shows what is lost without it.

mod backup_hub;
mod catch_up;
mod recovery;
mod release;

#[cfg(test)]
mod tests;
pub mod timetable;
pub mod tree;
mod watch;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::config::{BatchMode, Config};
use crate::event::{Awaited, Direction, Event, Events, SyncCause};
#[allow(deprecated)]
pub use crate::hubcast::deprecated::Came;
use crate::link::{self, Link, LinkError, Segment};
use crate::time::Instant;
use crate::workload::{Item, Route};
use backup_hub::{BackupLink, LinkKind};
pub use recovery::PROBE_INTERVAL;
use timetable::{ChildrenSchedule, ParentSchedule};

/// The minimum time between the start of a node and its greetings.
///
/// Unit: time. In a loaded cluster, all links have had traffic by then. In an idle cluster, a node
/// that has restarted gets its items back soon after.
const GREETING_DELAY: Duration = Duration::from_secs(1);

/// The time between the start of a node and its greetings, in a cluster where a value must reach
/// all nodes `within` this time. The first departure may take that long, so the delay is at least
/// twice as long.
fn greeting_delay(within: Duration) -> Duration {
    GREETING_DELAY.max(within * 2)
}

/// The `waited` field of items that are sent again.
///
/// Unit: milliseconds. It is longer than any promise, so these items count as late.
const WAITED_IF_RESENT: u64 = 1 << 32;

/// The maximum number of items for single nodes that wait for the digest of a neighbour.
///
/// Unit: items. Further ones are dropped.
const MAX_DELAYED: usize = 64;

/// A time in whole milliseconds, as on the wire.
fn as_millis(time: Duration) -> u64 {
    time.as_millis() as u64
}

/// A node's neighbours, its links to them, and the batches that wait for them.
#[derive(Clone, Debug)]
pub struct Gossip<I> {
    /// The neighbours in the tree, the parent first. Behind them are the neighbours with backup
    /// links, in the order of first contact.
    neighbours: Vec<Neighbour<I>>,
    /// How many of the neighbours are in the tree.
    in_tree: usize,
    /// The index in `neighbours`, by name.
    index: BTreeMap<String, usize>,

    /// The names of all nodes, in the order of `init`.
    ids: Vec<String>,
    /// This node's position in `ids`.
    own_position: usize,
    /// How many nodes are hubs. They are the first ones in `ids`.
    hubs: usize,
    /// The promise: how long a value may take to reach all nodes.
    within: Duration,

    /// When the batch for the parent departs.
    parent_schedule: ParentSchedule,
    /// When the batch for the children departs.
    children_schedule: ChildrenSchedule,

    // Catching up after a restart.
    /// When to send the greetings; `None` after that.
    greet_at: Option<Instant>,
    /// Whether this incarnation holds all items that one of its neighbours held, or the items of
    /// its journal.
    has_caught_up: bool,
    /// The neighbour with which this node is catching up.
    source: Option<usize>,

    // Suspects.
    /// The neighbours that are suspect.
    suspects: BTreeSet<usize>,
    /// When a neighbour was last added to them or removed.
    suspects_changed_at: Instant,
    /// When to send the next round-robin probe.
    probe_at: Option<Instant>,
    /// The index from which to look for the suspect that gets this probe.
    next_suspect: usize,

    // Watch.
    /// The neighbours that may lack an item.
    unsettled: BTreeSet<usize>,
    /// The neighbours that this node asks to watch over it while another one is unsettled.
    guards: BTreeSet<usize>,
    /// The neighbours that watch over this node, according to the last segment to each.
    watching: BTreeSet<usize>,

    // Backup hubs.
    /// Whether this node needs a backup hub, because its own hub does not answer.
    needs_backup: bool,
    /// Whether this node is the backup hub of a later node.
    is_backup_hub: bool,
    /// When the search for a backup hub goes on; `None` if there is no search.
    search_at: Option<Instant>,
    /// The position in `ids` up to which the search has probed all nodes.
    searched: usize,

    // Work to do. One message costs as much among thousands of neighbours as among ten, because
    // only the neighbours in these sets are looked at.
    /// The timers of all links.
    timers: BTreeSet<(Instant, usize)>,
    /// The neighbours to handle at the end of this turn.
    touched: BTreeSet<usize>,
    /// The neighbours whose links may have segments to send since the end of the last turn.
    to_poll: BTreeSet<usize>,
    /// When the last turn ended.
    now: Instant,
}

/// A node to which this one has a link.
#[derive(Clone, Debug)]
struct Neighbour<I> {
    id: String,
    /// Its position in the list of all nodes.
    position: usize,
    /// Whether it is the parent in the tree or, on a backup link, the earlier of the two nodes.
    is_parent: bool,
    kind: LinkKind,
    link: Link<I>,
    /// Items for a single node that arrived while the link waited for the neighbour's digest.
    delayed: Vec<I>,
    /// Why the next digest is sent, for the log; `None` if it only repeats the last one.
    sync_cause: Option<SyncCause>,
    /// The time of the link's entry in `timers`, if it has one.
    timer: Option<Instant>,
}

/// How a segment's items have reached this node.
#[derive(Clone, Copy, Debug, Default)]
pub struct Delivery {
    /// The index of the neighbour that sent them.
    pub from: usize,
    /// The neighbour's position in the list of all nodes, if the segment is the first one since its
    /// restart.
    pub restarted: Option<usize>,
    /// The same, if the segment is the first one since the start of this node.
    pub first_contact: Option<usize>,
    /// How long the oldest item had waited when the neighbour sent it.
    waited: Duration,
    /// The round trip that the segment has completed; zero if it has completed none.
    trip: Duration,
}

impl<I> Neighbour<I> {
    /// Whether an item with this route goes to this neighbour.
    #[allow(deprecated)]
    fn is_on_route(&self, route: Route) -> bool {
        match route {
            _ if !self.kind.is_open() => false,
            Route::All | Route::First(_) => true,
            Route::Up => self.is_parent,
            Route::Down(_) => !self.is_parent,
            Route::Journal | Route::To(_) => false,
        }
    }
}

impl<I: Item> Gossip<I> {
    /// Creates the links of node `id` to its neighbours in the tree of the nodes `ids`. `now` is
    /// the time of `init`.
    ///
    /// # Errors
    ///
    /// A sentence that says what is wrong with the list.
    pub fn new(
        config: &Config,
        now: Instant,
        id: &str,
        ids: &[String],
    ) -> Result<Gossip<I>, String> {
        let mut positions = BTreeMap::new();
        for (position, name) in ids.iter().enumerate() {
            if positions.insert(name.as_str(), position).is_some() {
                return Err(format!(
                    "node_ids lists {name} twice; node IDs must be unique"
                ));
            }
        }
        let Some(&own_position) = positions.get(id) else {
            return Err(format!("node_ids must include this node, {id}"));
        };
        let hubs = config.hubs.unwrap_or_else(|| tree::default_hubs(ids.len()));
        let place = tree::place(ids.len(), hubs, own_position);
        let children = place.children.len();
        let children_schedule = if place.parent.is_none() {
            ChildrenSchedule::new(config.within, config.pace, ids.len() - 1, children)
        } else {
            // The children of this hub follow the departures that its parent announces.
            ChildrenSchedule::new(config.within, BatchMode::Lazy, children, children)
        };
        let parent = place.parent.map(|position| (position, true));
        let children = place.children.into_iter().map(|position| (position, false));
        let neighbours = parent.into_iter().chain(children);
        let neighbours: Vec<_> = neighbours
            .map(|(position, is_parent)| Neighbour {
                id: ids[position].clone(),
                position,
                is_parent,
                kind: LinkKind::Tree,
                link: Link::new(config.epoch, link::ack_delay(config.within)),
                delayed: Vec::new(),
                sync_cause: None,
                timer: None,
            })
            .collect();
        let index = neighbours.iter().enumerate();
        let index = index.map(|(index, neighbour)| (neighbour.id.clone(), index));
        Ok(Gossip {
            index: index.collect(),
            greet_at: (!neighbours.is_empty()).then_some(now + greeting_delay(config.within)),
            in_tree: neighbours.len(),
            guards: (0..neighbours.len().min(watch::MAX_GUARDS)).collect(),
            neighbours,
            ids: ids.to_vec(),
            own_position,
            hubs,
            within: config.within,
            needs_backup: false,
            is_backup_hub: false,
            search_at: None,
            searched: 0,
            parent_schedule: ParentSchedule::default(),
            children_schedule,
            has_caught_up: false,
            source: None,
            suspects: BTreeSet::new(),
            suspects_changed_at: now,
            probe_at: None,
            next_suspect: 0,
            unsettled: BTreeSet::new(),
            watching: BTreeSet::new(),
            timers: BTreeSet::new(),
            touched: BTreeSet::new(),
            to_poll: BTreeSet::new(),
            now: Instant::ZERO,
        })
    }

    /// The neighbours and their links, the parent first, in the order of the tree. Neighbours
    /// with backup links are last.
    pub fn links(&self) -> impl Iterator<Item = (&str, &Link<I>)> {
        self.neighbours.iter().map(|n| (n.id.as_str(), &n.link))
    }

    /// The parent's name; `None` for the root.
    pub fn parent(&self) -> Option<&str> {
        let parent = self.neighbours[..self.in_tree].first();
        let parent = parent.filter(|n| n.is_parent);
        parent.map(|parent| parent.id.as_str())
    }

    /// How many children this node has in the tree.
    pub fn children(&self) -> usize {
        self.in_tree - usize::from(self.parent().is_some())
    }

    /// The name of a suspect neighbour, if there is one in the tree.
    pub fn suspect(&self) -> Option<&str> {
        let first = self.suspects.first().filter(|index| **index < self.in_tree);
        first.map(|&index| self.neighbours[index].id.as_str())
    }

    /// Sends a new item to the neighbours on its [route](Item::route): usually to all except the
    /// one that it came from.
    ///
    /// `delivery` is how the item has reached this node, or `None` if this node has just made it.
    /// On most links the item waits for its batch to depart.
    #[allow(deprecated)]
    pub fn spread(&mut self, now: Instant, item: &I, delivery: Option<Delivery>) {
        let from = delivery.map(|delivery| delivery.from);
        let Delivery { waited, trip, .. } = delivery.unwrap_or_default();
        let is_from_parent = from.is_some_and(|index| self.neighbours[index].is_parent);
        let route = match item.route() {
            // A child sends such an item up only if this node lacked it. Then its own hub may have lost
            // it, too.
            Route::Down(_) if from.is_some() && !is_from_parent => Route::All,
            route => route,
        };
        let child_on_path = match route {
            Route::To(node) => return self.forward(now, item, node, from),
            Route::First(node) | Route::Down(node) => self.child_towards(node),
            _ => None,
        };
        let mut waiting_child = None;
        for (index, neighbour) in self.neighbours.iter_mut().enumerate() {
            let is_on_route = neighbour.is_on_route(route);
            if Some(index) == from || !is_on_route || !neighbour.link.push(item.clone()) {
                continue;
            }
            if neighbour.link.unacked() == 1 {
                self.unsettled.insert(index);
            }
            if neighbour.is_parent {
                // Only the own hub announces its departures, and only while it answers.
                let has_slots = neighbour.kind == LinkKind::Tree && !neighbour.link.is_suspect();
                let departs_at = if has_slots && route != Route::Up {
                    self.parent_schedule.next_departure(now, waited)
                } else {
                    now
                };
                // Backup links give a node a second parent. An item from one parent to the other
                // has been batched already, so it counts as having waited long enough.
                let waited = if is_from_parent { self.within } else { waited };
                self.parent_schedule.add_item(departs_at, now - waited);
            } else if child_on_path == Some(index) {
                neighbour.link.release();
                self.touched.insert(index);
            } else {
                waiting_child.get_or_insert(index);
            }
        }
        let Some(child) = waiting_child else { return };
        if self.children_schedule.is_new() && self.parent().is_none() {
            // The very first item goes to one child at once and elicits an ack (RFC 9000, 13.2).
            // So the root soon has a first sample of the round trip.
            self.neighbours[child].link.elicit_ack();
            self.touched.insert(child);
        }
        // A parent batches its items, except those that it sends towards one node at once.
        if is_from_parent && child_on_path.is_none() {
            self.children_schedule.add_batched_item();
        } else {
            self.children_schedule.add_item(now, waited, trip);
        }
    }

    /// Sends an item one step further towards `node`, at once. Drops it if there is no way: the
    /// sender repeats what matters.
    fn forward(&mut self, now: Instant, item: &I, node: usize, from: Option<usize>) {
        let next = self.next_hop(node).filter(|next| Some(*next) != from);
        let Some(next) = next.filter(|_| node != self.own_position) else {
            return;
        };
        let neighbour = &mut self.neighbours[next];
        if neighbour.link.push(item.clone()) {
            neighbour.link.release();
            if item.checks_route() {
                // An unreachable neighbour is soon replaced by a backup hub.
                neighbour.link.ping();
            }
            if neighbour.is_parent {
                self.parent_schedule.add_item(now, now);
            }
            self.touched.insert(next);
        } else if neighbour.delayed.len() < MAX_DELAYED {
            neighbour.delayed.push(item.clone());
        }
    }

    /// The neighbour through which `node` is reached: the node itself, its hub, or the hub or the
    /// backup hub of this node. A suspect neighbour leads nowhere.
    fn next_hop(&self, node: usize) -> Option<usize> {
        let is_usable =
            |neighbour: &Neighbour<I>| neighbour.kind.is_open() && !neighbour.link.is_suspect();
        let mut neighbours = self.neighbours.iter();
        let direct = neighbours.position(|n| n.position == node && is_usable(n));
        let up = || {
            let mut neighbours = self.neighbours.iter();
            neighbours.position(|n| n.is_parent && is_usable(n))
        };
        direct.or_else(|| self.child_towards(node)).or_else(up)
    }

    /// The child that is `node` itself, or the hub of `node`, unless it is suspect.
    fn child_towards(&self, node: usize) -> Option<usize> {
        let nodes = self.ids.len();
        let hub = (node < nodes).then(|| tree::place(nodes, self.hubs, node).parent)?;
        let mut tree = self.neighbours[..self.in_tree].iter();
        tree.position(|n| {
            let leads_there = n.position == node || Some(n.position) == hub;
            leads_there && !n.is_parent && !n.link.is_suspect()
        })
    }

    /// The position of node `name` in the list of all nodes; `None` for this node.
    fn position(&self, name: &str) -> Option<usize> {
        let position = self.ids.iter().position(|id| id == name);
        position.filter(|position| *position != self.own_position)
    }

    /// Whether `name` is another node of the cluster.
    pub fn has_node(&self, name: &str) -> bool {
        self.position(name).is_some()
    }

    /// Handles a segment from node `src`, except for its items. The caller merges the items, and
    /// passes the new ones to [`spread`](Gossip::spread) with the returned [`Delivery`].
    ///
    /// Returns `None` for a stale segment, which comes from an earlier incarnation of its sender.
    /// Its items must not be merged. One ack answers it.
    ///
    /// # Errors
    ///
    /// A sentence, if `src` is not another node or the segment is invalid. Its items must not be
    /// merged, and nothing has changed.
    pub fn handle_segment(
        &mut self,
        now: Instant,
        src: &str,
        segment: &Segment<I>,
        events: &mut Events,
    ) -> Result<Option<Delivery>, String> {
        let from = self.find_or_add_neighbour(src)?;
        self.touched.insert(from);
        let is_in_tree = from < self.in_tree;
        let neighbour = &mut self.neighbours[from];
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
        // A neighbour in the tree that holds more items has them from an earlier incarnation of
        // this node. On a backup link they may come from other nodes, so there only the epoch in the
        // segment counts.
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
            self.handle_recovery(now);
        }
        if had_earlier_incarnation && !self.has_caught_up {
            self.request_digests();
        }
        if is_in_tree && self.neighbours[from].is_parent && !segment.items.is_empty() {
            self.handle_departure(now, from, segment);
        }
        if is_in_tree && segment.digest {
            self.handle_digest(from);
        }
        self.update_backup_link(from, segment, effects.restarted, events);
        let has_reason = self.has_reason_to_watch(from, segment);
        self.neighbours[from].link.watch(now, segment, has_reason);
        Ok(Some(Delivery {
            from,
            restarted: (effects.restarted).then(|| self.neighbours[from].position),
            first_contact: is_first_contact.then(|| self.neighbours[from].position),
            waited: Duration::from_millis(segment.waited),
            trip: effects.trip.unwrap_or_default(),
        }))
    }

    /// Ends a turn, in which the caller has handled all messages at hand. Everything that is due at
    /// `now` becomes ready for [`poll_transmit`](Gossip::poll_transmit).
    pub fn end_turn(&mut self, now: Instant, events: &mut Events) {
        if self.touched.is_empty() && self.poll_timeout().is_none_or(|at| at > now) {
            return;
        }
        self.now = now;
        let is_due = |at: &mut Option<Instant>| at.take_if(|at| *at <= now).is_some();
        if is_due(&mut self.greet_at) {
            self.greet();
        }
        self.depart_batches(now, events);
        if is_due(&mut self.probe_at) {
            self.probe_next_suspect();
        }
        while let Some(&(_, index)) = self.timers.first().filter(|(at, _)| *at <= now) {
            self.touched.insert(index);
            self.neighbours[index].timer = None;
            self.timers.pop_first();
        }
        let mut has_lost_hub_below = false;
        for &index in &self.touched {
            let neighbour = &mut self.neighbours[index];
            let link = &mut neighbour.link;
            link.handle_timeout(now);
            let is_new_suspect = link.is_suspect() && self.suspects.insert(index);
            if is_new_suspect {
                self.suspects_changed_at = now;
            }
            if is_new_suspect && index < self.in_tree {
                has_lost_hub_below |= !neighbour.is_parent && neighbour.position < self.hubs;
                let awaited = match link.needs_sync() {
                    true => Awaited::Digest,
                    false => Awaited::Ack,
                };
                let time = as_millis(now - link.awaiting_since().unwrap_or(now));
                events.push(Event::NoAnswer(neighbour.id.clone(), awaited, time));
                events.push(Event::Suspect(neighbour.id.clone(), link.unacked()));
            }
        }
        self.catch_up();
        self.maintain_backup_links(now);
        if has_lost_hub_below {
            // The leaves of that hub may not have noticed that it does not answer.
            self.alert_later_nodes();
        }
        self.update_watch();
        self.to_poll.append(&mut self.touched);
    }

    /// The next segment to send, and the neighbour to which it goes.
    pub fn poll_transmit(&mut self, events: &mut Events) -> Option<(&str, Segment<I>)> {
        let announcement = self.announcement();
        while let Some(&index) = self.to_poll.first() {
            let neighbour = &mut self.neighbours[index];
            let link = &mut neighbour.link;
            let may_send_digest = match neighbour.kind {
                LinkKind::Tree => self.has_caught_up || self.source == Some(index),
                kind => kind.is_open(),
            };
            let retransmitted = link.stats().retransmitted;
            let has_taken_over = link.has_new_items();
            let Some(mut segment) = link.poll_transmit(self.now, may_send_digest) else {
                self.to_poll.pop_first();
                self.update_timer(index);
                continue;
            };
            let is_resent = link.stats().retransmitted > retransmitted;
            let resend_cause = link.resend_cause();
            if !segment.items.is_empty() {
                if neighbour.is_parent && is_resent {
                    segment.waited = WAITED_IF_RESENT;
                } else if neighbour.is_parent {
                    segment.waited = as_millis(self.parent_schedule.waited(self.now));
                } else if neighbour.kind == LinkKind::Tree {
                    segment.next = announcement;
                } else {
                    segment.waited = as_millis(self.children_schedule.waited(self.now));
                }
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
            let is_ack_alone = has_taken_over && segment.items.is_empty();
            segment.watch = self.needs_watch(index, is_ack_alone);
            if segment.watch {
                self.watching.insert(index);
            } else {
                self.watching.remove(&index);
            }
            return Some((&self.neighbours[index].id, segment));
        }
        None
    }

    /// Updates the timer of a link that has sent all its segments, and removes the link from the
    /// suspects if its neighbour has answered.
    fn update_timer(&mut self, index: usize) {
        let neighbour = &mut self.neighbours[index];
        let at = neighbour.link.poll_timeout();
        if neighbour.timer != at {
            let was = std::mem::replace(&mut neighbour.timer, at);
            was.map(|was| self.timers.remove(&(was, index)));
            self.timers.extend(at.map(|at| (at, index)));
        }
        if !neighbour.link.is_suspect() && self.suspects.remove(&index) {
            self.suspects_changed_at = self.now;
        }
        self.schedule_probe();
    }

    /// When [`end_turn`](Gossip::end_turn) is due; `None` if only a message can make it due.
    pub fn poll_timeout(&self) -> Option<Instant> {
        let timers = [
            self.timers.first().map(|(at, _)| *at),
            self.parent_schedule.departs_at(),
            self.children_schedule.departs_at(),
            self.greet_at,
            self.probe_at,
            self.search_at,
        ];
        timers.into_iter().flatten().min()
    }
}
