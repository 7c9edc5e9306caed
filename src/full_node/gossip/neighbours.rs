//! The neighbour table, shared by all gossip mechanisms.
//!
//! An *index* identifies a neighbour in this table; a *position* identifies a node in the node list
//! from `init`.
//!
//! Code that changes a link must [touch](Neighbours::touch) it. A turn looks only at touched links
//! and expired timers, so a message costs the same with thousands of neighbours as with ten.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::{Index, IndexMut, Range};
use std::time::Duration;

use super::link_kind::{BackupLink, LinkKind};
use super::probes::Probes;
use super::tree;
use crate::config::Config;
use crate::event::SyncCause;
use crate::item::Item;
use crate::limits::Limits;
use crate::link::{self, Link, LinkStats, Reach};
use crate::time::Instant;

/// The index of the parent, in every node but the root.
pub(super) const PARENT: usize = 0;

/// How long a link that has only carried probes is kept after its last segment, in case one end
/// opens it.
const UNUSED_LIFETIME: Duration = Duration::from_secs(2);

/// A node linked to this one.
#[derive(Clone, Debug)]
pub(super) struct Neighbour<I> {
    pub(super) id: String,
    /// Its position in the node list.
    pub(super) position: usize,
    /// Whether items for it go in the parent's batch. That holds for the tree parent, and on a
    /// backup link that only this node needs. If both ends or neither need it, the earlier node is
    /// the parent.
    pub(super) is_parent: bool,
    pub(super) kind: LinkKind,
    pub(super) link: Link<I>,
    pub(super) contact: Contact,
    /// Single-recipient items held while the link awaits the neighbour's digest.
    pub(super) delayed: Vec<I>,
    /// Whether the next delta on a backup link has items that the digest showed to be missing.
    pub(super) has_missing_items: bool,
    /// The reason to log for the next digest; `None` for a retry.
    pub(super) sync_cause: Option<SyncCause>,
    /// The deadline registered for this link in [`Neighbours::timers`], if any.
    timer: Option<Instant>,
}

/// What the [search](super::search) knows about a neighbour.
#[derive(Clone, Debug, Default)]
pub(super) struct Contact {
    /// What its latest segment said, and when that arrived.
    pub(super) reach: Reach,
    pub(super) heard_at: Instant,
    /// When its link timed out or [stalled](Link::is_stalled); `None` while it replies.
    pub(super) unreachable_since: Option<Instant>,
    /// Whether its link has only stalled so far, and so may yet turn out to be slow but working.
    pub(super) may_be_slow: bool,
    /// Whether its link has ever stalled.
    pub(super) has_stalled: bool,
}

impl Contact {
    /// When the deferral that its latest segment stated ends.
    pub(super) fn defer_until(&self) -> Instant {
        self.heard_at + self.reach.deferral
    }
}

impl<I> Neighbour<I> {
    pub(super) fn accepts_items(&self) -> bool {
        self.kind.is_open()
    }

    /// Whether it is the parent in the tree.
    pub(super) fn is_tree_parent(&self) -> bool {
        self.kind == LinkKind::Tree && self.is_parent
    }

    /// Whether it is a child in the tree.
    pub(super) fn is_child(&self) -> bool {
        self.kind == LinkKind::Tree && !self.is_parent
    }

    /// Whether it is a child, or needs a backup link to this node.
    pub(super) fn is_below(&self) -> bool {
        self.is_child() || self.kind.is_needed_by_peer()
    }
}

impl<I: Item> Neighbour<I> {
    /// Whether its link is open and not suspect.
    pub(super) fn is_responsive(&self) -> bool {
        self.kind.is_open() && !self.link.is_suspect()
    }

    /// Whether it has been silent for at least `silence`, and owes this node no reply. That includes
    /// a watched neighbour, as the watch's own pings can be over a minute apart.
    pub(super) fn is_idle_for(&self, silence: Duration, now: Instant) -> bool {
        let is_silent = now - self.contact.heard_at >= silence;
        !self.link.is_awaiting_reply() && is_silent
    }

    /// Whether its link holds nothing that a new one would lack. One that has ever been open must
    /// remember its offsets, and the versions of its needs.
    fn is_unused(&self, now: Instant) -> bool {
        let was_never_open = self.kind == LinkKind::Backup(BackupLink::default());
        let stats = self.link.stats();
        let has_only_acks = stats.sent == 0 && stats.syncs == 0 && self.link.received() == 0;
        was_never_open && has_only_acks && now - self.contact.heard_at >= UNUSED_LIFETIME
    }
}

/// A node's neighbours, and which of their links need attention.
#[derive(Clone, Debug)]
pub(super) struct Neighbours<I> {
    /// Tree neighbours (parent first), then backup neighbours in order of first contact.
    list: Vec<Neighbour<I>>,
    /// The number of tree neighbours.
    in_tree: usize,
    /// Maps names to indices in `list`.
    index: BTreeMap<String, usize>,
    ack_delay: Duration,
    limits: Limits,
    pub(super) probes: Probes,
    /// The summed counters of the links that were removed as unused.
    forgotten_stats: LinkStats,
    /// When to look for unused links again. No timer runs for this.
    forget_at: Instant,

    /// All node names, in `init` order.
    ids: Vec<String>,
    /// This node's position in `ids`.
    own_position: usize,
    /// The number of hubs, which come first in `ids`.
    hubs: usize,

    /// Each link's next timeout, with its index.
    timers: BTreeSet<(Instant, usize)>,
    /// The neighbours to handle at the end of this turn.
    touched: BTreeSet<usize>,
    /// The neighbours whose links still need polling after the last turn.
    to_poll: BTreeSet<usize>,
}

impl<I> Index<usize> for Neighbours<I> {
    type Output = Neighbour<I>;

    fn index(&self, index: usize) -> &Neighbour<I> {
        &self.list[index]
    }
}

impl<I> IndexMut<usize> for Neighbours<I> {
    fn index_mut(&mut self, index: usize) -> &mut Neighbour<I> {
        &mut self.list[index]
    }
}

/// Returns the position of `id`. Fails if `ids` has duplicates or does not contain it.
fn find_position(id: &str, ids: &[String]) -> Result<usize, String> {
    let mut seen = BTreeSet::new();
    if let Some(name) = ids.iter().find(|name| !seen.insert(*name)) {
        return Err(format!(
            "node_ids lists {name} twice; node IDs must be unique"
        ));
    }

    ids.iter()
        .position(|name| name == id)
        .ok_or_else(|| format!("node_ids must include this node, {id}"))
}

impl<I: Item> Neighbours<I> {
    /// Creates node `id`'s tree links. Fails if `ids` has duplicates or does not contain `id`.
    pub(super) fn new(
        config: &Config,
        limits: Limits,
        id: &str,
        ids: &[String],
    ) -> Result<Self, String> {
        let own_position = find_position(id, ids)?;
        let hubs = config.hubs.unwrap_or_else(|| tree::default_hubs(ids.len()));
        let place = tree::place(ids.len(), hubs, own_position);

        let mut neighbours = Neighbours {
            list: Vec::new(),
            in_tree: 0,
            index: BTreeMap::new(),
            ack_delay: link::ack_delay(config.latency_target),
            limits,
            probes: Probes::default(),
            forgotten_stats: LinkStats::default(),
            forget_at: Instant::ZERO,
            ids: ids.to_vec(),
            own_position,
            hubs,
            timers: BTreeSet::new(),
            touched: BTreeSet::new(),
            to_poll: BTreeSet::new(),
        };

        // The parent comes first, which gives it the index `PARENT`.
        for position in place.parent.into_iter().chain(place.children) {
            neighbours.add(position, LinkKind::Tree, config.epoch);
        }
        neighbours.in_tree = neighbours.list.len();
        Ok(neighbours)
    }

    /// Adds a link to the node at `position`, and returns its index. `epoch` is this node's.
    fn add(&mut self, position: usize, kind: LinkKind, epoch: u64) -> usize {
        let id = &self.ids[position];
        let index = self.list.len();
        self.index.insert(id.clone(), index);
        self.list.push(Neighbour {
            id: id.clone(),
            position,
            // In the tree too, a parent comes before its children.
            is_parent: position < self.own_position,
            kind,
            link: Link::new(epoch, self.ack_delay).with_limits(self.limits.clone()),
            contact: Contact::default(),
            delayed: Vec::new(),
            has_missing_items: false,
            sync_cause: None,
            timer: None,
        });
        index
    }

    /// Returns the index of neighbour `name`. If it is in the cluster but not yet a neighbour, adds
    /// it with a closed backup link.
    pub(super) fn find_or_add(&mut self, name: &str) -> Result<usize, String> {
        if let Some(&index) = self.index.get(name) {
            return Ok(index);
        }
        let position = self.position(name).ok_or("not a peer in this cluster")?;

        // The new link takes this node's epoch from an existing one. That link's round trip is also
        // the best estimate before the first sample.
        let first = self
            .list
            .first()
            .ok_or("this node has no neighbours in the tree")?;
        let (own_epoch, _) = first.link.epochs();
        let estimate = first.link.round_trip().clone();

        let index = self.add(position, LinkKind::Backup(BackupLink::default()), own_epoch);
        self.list[index].link.set_round_trip_estimate(&estimate);
        Ok(index)
    }

    /// Removes the links that probes have left behind, so that a split does not cost memory for
    /// every pair of nodes. Call it once all links have been polled.
    pub(super) fn forget_unused(&mut self, now: Instant) {
        if now < self.forget_at || !self.touched.is_empty() {
            return;
        }
        self.forget_at = now + UNUSED_LIFETIME;

        // Removing a link shifts the indices of all later ones. Timers and other mechanisms hold
        // the indices of active links, so remove only links after the last active one.
        let last_active = self
            .list
            .iter()
            .rposition(|n| n.kind.is_open() || n.timer.is_some());
        let movable = self.list.split_off(last_active.map_or(0, |last| last + 1));

        for neighbour in movable {
            if neighbour.is_unused(now) {
                self.index.remove(&neighbour.id);
                self.forgotten_stats.add(neighbour.link.stats());
            } else {
                self.index.insert(neighbour.id.clone(), self.list.len());
                self.list.push(neighbour);
            }
        }

        // A search may have added a link to every node. Give that memory back.
        self.list.shrink_to(2 * self.list.len());
    }

    pub(super) fn forgotten_stats(&self) -> &LinkStats {
        &self.forgotten_stats
    }

    /// Whether the link to the node at `position` works, as far as this node knows.
    pub(super) fn is_in_contact(&self, position: usize) -> bool {
        match self.at(position) {
            Some(neighbour) if neighbour.kind.is_open() => {
                neighbour.contact.unreachable_since.is_none()
            }
            _ => self.probes.replied_at(position).is_some(),
        }
    }

    /// All neighbours, by index.
    pub(super) fn all(&self) -> &[Neighbour<I>] {
        &self.list
    }

    /// The neighbours in the tree, parent first.
    pub(super) fn tree(&self) -> &[Neighbour<I>] {
        &self.list[..self.in_tree]
    }

    pub(super) fn indices(&self) -> Range<usize> {
        0..self.list.len()
    }

    pub(super) fn tree_indices(&self) -> Range<usize> {
        0..self.in_tree
    }

    /// The indices of the children that are hubs. Only the root has any, and they come first.
    pub(super) fn child_hub_indices(&self) -> Range<usize> {
        let is_root = self.parent().is_none();
        let is_child_hub = |n: &Neighbour<I>| is_root && n.position < self.hubs;
        0..self.tree().partition_point(is_child_hub)
    }

    pub(super) fn backup_indices(&self) -> Range<usize> {
        self.in_tree..self.list.len()
    }

    /// Whether the link to this neighbour is an edge of the tree.
    pub(super) fn is_in_tree(&self, index: usize) -> bool {
        index < self.in_tree
    }

    /// The parent in the tree, which has index 0; `None` for the root.
    pub(super) fn parent(&self) -> Option<&Neighbour<I>> {
        self.tree().first().filter(|n| n.is_parent)
    }

    /// How many children this node has in the tree.
    pub(super) fn children(&self) -> usize {
        match self.parent() {
            Some(_) => self.in_tree - 1,
            None => self.in_tree,
        }
    }

    /// The names of all nodes, by position.
    pub(super) fn ids(&self) -> &[String] {
        &self.ids
    }

    pub(super) fn own_position(&self) -> usize {
        self.own_position
    }

    pub(super) fn limits(&self) -> &Limits {
        &self.limits
    }

    /// The positions of a node's children.
    pub(super) fn children_of(&self, position: usize) -> Vec<usize> {
        tree::place(self.ids.len(), self.hubs, position).children
    }

    /// The position of a node's parent; `None` for the root.
    pub(super) fn parent_of(&self, position: usize) -> Option<usize> {
        tree::place(self.ids.len(), self.hubs, position).parent
    }

    /// The neighbour at `position`, if this node has a link to it.
    pub(super) fn at(&self, position: usize) -> Option<&Neighbour<I>> {
        self.index
            .get(&self.ids[position])
            .map(|&index| &self.list[index])
    }

    /// The next hop towards `node`: the node itself, its parent, or this node's parent or backup
    /// hub. Suspects are skipped.
    pub(super) fn next_hop(&self, node: usize) -> Option<usize> {
        self.list
            .iter()
            .position(|n| n.position == node && n.is_responsive())
            .or_else(|| self.child_towards(node))
            .or_else(|| {
                self.list
                    .iter()
                    .position(|n| n.is_parent && n.is_responsive())
            })
    }

    /// The child on the path to `node`, unless it is suspect.
    pub(super) fn child_towards(&self, node: usize) -> Option<usize> {
        if node >= self.ids.len() {
            return None;
        }

        // The tree has two levels, so that child is the node itself or the node's hub.
        let hub = self.parent_of(node);
        self.tree().iter().position(|n| {
            let leads_there = n.position == node || Some(n.position) == hub;
            leads_there && !n.is_parent && !n.link.is_suspect()
        })
    }

    /// The named node's position in the node list; `None` for this node or an unknown one.
    pub(super) fn position(&self, name: &str) -> Option<usize> {
        self.ids
            .iter()
            .position(|id| id == name)
            .filter(|position| *position != self.own_position)
    }

    /// Marks a neighbour to be handled at the end of this turn, and returns it.
    pub(super) fn touch(&mut self, index: usize) -> &mut Neighbour<I> {
        self.touched.insert(index);
        &mut self.list[index]
    }

    pub(super) fn touched(&self) -> &BTreeSet<usize> {
        &self.touched
    }

    /// Fires the link timers that have expired at `now`, and touches their neighbours.
    pub(super) fn handle_timeouts(&mut self, now: Instant) {
        while let Some(&(at, index)) = self.timers.first()
            && at <= now
        {
            self.touched.insert(index);
            self.list[index].timer = None;
            self.timers.pop_first();
        }

        for &index in &self.touched {
            self.list[index].link.handle_timeout(now);
        }
    }

    /// Records which of the touched neighbours are unreachable. Returns whether that has changed.
    ///
    /// Unless some link `is_measured`, one timeout may mean only that the network is slow.
    pub(super) fn note_unreachable(&mut self, now: Instant, is_measured: bool) -> bool {
        let mut has_changed = false;
        for &index in &self.touched {
            let Neighbour { link, contact, .. } = &mut self.list[index];
            let has_timed_out = link.has_timed_out(is_measured);
            let may_be_slow = link.is_stalled() && !has_timed_out;
            has_changed |= may_be_slow != contact.may_be_slow;
            contact.may_be_slow = may_be_slow;
            contact.has_stalled |= may_be_slow;

            let is_unreachable = has_timed_out || may_be_slow;
            if is_unreachable != contact.unreachable_since.is_some() {
                contact.unreachable_since = is_unreachable.then_some(now);
                has_changed = true;
            }
        }
        has_changed
    }

    /// Queues the touched links for polling.
    pub(super) fn end_turn(&mut self) {
        self.to_poll.append(&mut self.touched);
    }

    /// The next neighbour whose link may have a segment to send.
    pub(super) fn next_to_poll(&self) -> Option<usize> {
        self.to_poll.first().copied()
    }

    /// Records that a link has sent all its segments, and updates its timer.
    pub(super) fn finish_polling(&mut self, index: usize) {
        self.to_poll.remove(&index);

        let neighbour = &mut self.list[index];
        let timer = neighbour.link.poll_timeout();
        if neighbour.timer == timer {
            return;
        }

        if let Some(old) = neighbour.timer {
            self.timers.remove(&(old, index));
        }
        if let Some(new) = timer {
            self.timers.insert((new, index));
        }
        neighbour.timer = timer;
    }

    /// When the first link timer expires.
    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        self.timers.first().map(|(at, _)| *at)
    }
}
