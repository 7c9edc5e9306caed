//! Backup hubs and bridges: how items spread while the tree is broken.
//!
//! **The rule.** If working links connect two nodes, directly or through others, each gets the
//! other's items. No election is needed, because all nodes have the same node list from `init`.
//! *Earlier* and *later* refer to its order.
//!
//! **Groups.** A node whose parent is unreachable [searches](super::search) for an earlier node,
//! and uses the first to reply as its *backup hub* until the parent recovers. So each node has at
//! most one node *above* it, always an earlier one. Going up must therefore end, at the root or at
//! a node that reaches no earlier one. All nodes that end at the same *first* node are a *group*.
//! Each learns its group from the node above it ([`Reach`]).
//!
//! **Bridges.** A group without the root keeps searching. A member that finds an earlier group, or
//! one that is joined to the root's, opens one link to it: a *bridge*. The nodes below that member
//! then need none. Here only the drawn links work:
//!
//! ```text
//!   n0 ---- n3 ==== n2 ---- n1        n2's backup hub is n1, which reaches no earlier node.
//!   group 0    bridge   group 1       n1 cannot reach n3, so it tells n2 to look for it.
//! ```
//!
//! A bridge does not change the group's name. If it did, two nodes could each believe that they
//! reach the root through the other, long after it has died (*counting to infinity*).
//!
//! **Backup links** serve both purposes. When one opens, its ends exchange digests, as after a
//! restart. Every segment on it states whether its sender needs the link (`need`). It closes when
//! neither end does, or when the neighbour becomes unreachable. Some items then arrive twice by
//! different routes, which is harmless because merging is idempotent.

use std::time::Duration;

use super::detector::Doubt;
use super::link_kind::{LinkKind, Need};
use super::neighbours::{Neighbour, Neighbours, PARENT};
use super::reach::{self, Reach};
use super::search::{self, Role, Search};
use crate::event::{Event, Events, SyncCause};
use crate::item::{Item, Ranges};
use crate::link::Segment;
use crate::time::Instant;

/// How long news of a fault waits to piggyback on a delta.
const NEWS_DELAY: Duration = Duration::from_millis(300);

/// How long a search waits for its first round in a busy cluster, where the missing nodes notice
/// the fault and search for themselves.
const BUSY_DELAY: Duration = Duration::from_millis(2500);

/// Where this node is attached, and what it tells its neighbours about that.
#[derive(Clone, Debug, Default)]
pub(super) struct BackupHubs {
    /// The neighbour above this node: its parent or backup hub.
    above: Option<usize>,
    /// Whether this node has lost its parent and has no backup hub.
    is_first: bool,
    reach: Reach,
    /// This node's unreachable children, and theirs.
    lost: Ranges,
    /// The nodes that need a backup link to this node, or to one below it.
    adopted: Ranges,
    search: Search,
    /// When to choose the links again, because something has changed.
    update_at: Option<Instant>,
}

impl BackupHubs {
    pub(super) fn new(neighbours: &Neighbours<impl Item>) -> BackupHubs {
        BackupHubs {
            above: neighbours.parent().map(|_| PARENT),
            ..BackupHubs::default()
        }
    }

    pub(super) fn above(&self) -> Option<usize> {
        self.above
    }

    /// Whether this node stands in for the root: it reaches no earlier node, and no bridge does.
    pub(super) fn is_acting_hub(&self) -> bool {
        self.is_first && !self.reach.includes_root() && !self.search.is_in_stages()
    }

    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        let timers = [self.update_at, self.search.poll_timeout()];
        timers.into_iter().flatten().min()
    }

    /// What to tell a neighbour. The parent hears only of this node's own children, so that no
    /// `unreached` can travel in a circle.
    pub(super) fn reach_for<I>(&self, index: usize, neighbour: &Neighbour<I>) -> Reach {
        let unreached = match neighbour.kind {
            _ if neighbour.is_below() => self.reach.unreached.clone(),
            LinkKind::Tree => self.lost.clone(),
            LinkKind::Backup(_) => Ranges::default(),
        };
        let adopted = if self.above == Some(index) {
            self.adopted.clone()
        } else {
            Ranges::default()
        };

        Reach {
            group: self.reach.group,
            joined: self.reach.joined.clone(),
            unreached,
            adopted,
        }
    }

    /// Handles a segment, after its link has: records what it says about the sender, and opens or
    /// closes a backup link as the sender asks. Returns any reason to check on the node above.
    pub(super) fn handle_segment<I: Item>(
        &mut self,
        now: Instant,
        neighbours: &mut Neighbours<I>,
        from: usize,
        (segment, reach): (&Segment<I>, Reach),
        has_restarted: bool,
    ) -> Option<Doubt> {
        let own_position = neighbours.own_position();
        let neighbour = &mut neighbours[from];
        let (kind, was_open) = (neighbour.kind, neighbour.kind.is_open());
        let is_probe = segment.probe && segment.items.is_empty() && !segment.digest;
        let is_reply = segment.echo.is_some() && neighbour.link.is_for_this_incarnation(segment);
        let mut is_alert = is_probe && !was_open && !is_reply;
        if let LinkKind::Backup(backup) = &mut neighbour.kind {
            if has_restarted {
                // A new incarnation starts again with version 0.
                backup.peer_need = Need::default();
            }
            is_alert |= backup.peer_need.update(segment.need);
            neighbour.apply_needs(was_open, own_position);
            if !neighbour.kind.is_open() && !segment.missing.is_empty() {
                // The neighbour's end is still open and waiting for items.
                neighbour.link.ack_immediately();
            }
        }

        let is_below = neighbour.is_below();
        let position = neighbour.position;
        let is_cut_off = reach.group != 0;
        let contact = &mut neighbour.contact;
        contact.heard_at = now;
        if contact.reach != reach || neighbour.kind != kind || is_reply && !was_open {
            contact.reach = reach;
            self.update_soon(now);
        }
        if is_reply && kind != LinkKind::Tree {
            neighbours.probes.record_reply(now, position);
        }

        // If the parent turns out to be down, this node will need the sender.
        let is_offer = is_alert && position < own_position && is_cut_off;
        if is_offer {
            self.search.handle_offer(position);
            self.update_soon(now);
        }
        // The sender could be a bridge, but this group has not noticed yet that it has left.
        let is_way_out = is_alert
            && !is_cut_off
            && self.role() == Role::CutOff
            && !self.search.is_in_scope(position);
        if (is_offer || is_way_out) && !neighbours.probes.was_just_probed(now, position) {
            search::probe(now, position, neighbours);
        }

        if is_alert {
            Some(Doubt::Alert)
        } else {
            (is_probe && is_below).then_some(Doubt::Routine)
        }
    }

    /// Makes the next [`update`](BackupHubs::update) choose the links again.
    pub(super) fn update_soon(&mut self, now: Instant) {
        self.update_at = Some(now);
    }

    /// Chooses the backup links, and sends the probes that are due. Runs at the end of each turn.
    pub(super) fn update(
        &mut self,
        now: Instant,
        neighbours: &mut Neighbours<impl Item>,
        is_busy: bool,
        events: &mut Events,
    ) {
        if self.poll_timeout().is_none_or(|at| at > now) {
            return;
        }
        self.update_at = None;
        self.close_dead_links(now, neighbours);
        self.choose_above(now, neighbours);
        let (mut reach, source) = self.choose_links(now, neighbours, events);

        let mut scope = vec![source.is_none() && self.is_first; neighbours.ids().len()];
        if let Some(source) = source {
            reach::set_all(&mut scope, &neighbours[source].contact.reach.unreached);
        }
        let lost = self.find_lost(now, neighbours);
        reach::set_all(&mut scope, &lost);
        scope[neighbours.own_position()] = false;

        let adopted = find_adopted(neighbours);
        let unreached: Vec<bool> = (0..scope.len())
            .map(|position| {
                scope[position] && !adopted[position] && !neighbours.is_in_contact(position)
            })
            .collect();
        reach.unreached = reach::to_ranges(&unreached, neighbours.limits());

        let has_new_group = (reach.group, &reach.joined) != (self.reach.group, &self.reach.joined);
        let uses_backup = reach.group != 0 || self.above.is_some_and(|above| above != 0);
        let delay = match neighbours.parent() {
            Some(_) if is_busy => BUSY_DELAY,
            // The replies to the first node's probes will shrink the scope. Wait for that news.
            Some(parent) if reach.group != 0 => parent.link.loss_delay() + NEWS_DELAY,
            _ => Duration::ZERO,
        };
        self.announce(now, neighbours, (reach, lost), has_new_group);
        self.announce_adopted(now, neighbours, &adopted);

        self.search
            .set_scope(now, scope, (has_new_group, uses_backup), delay);
        self.search.handle_timeout(now, neighbours, self.role());
    }

    fn role(&self) -> Role {
        if self.reach.includes_root() {
            Role::Connected
        } else if self.is_acting_hub() {
            Role::First
        } else {
            Role::CutOff
        }
    }

    /// Makes sure that the node above will hear whom this node has adopted. It is urgent only if
    /// somebody has been dropped, because the others must then look for that node again.
    fn announce_adopted(
        &mut self,
        now: Instant,
        neighbours: &mut Neighbours<impl Item>,
        is_adopted: &[bool],
    ) {
        let adopted = reach::to_exact_ranges(is_adopted, neighbours.limits());
        if adopted != self.adopted
            && let Some(above) = self.above
        {
            let link = &mut neighbours.touch(above).link;
            link.ack_soon(now);
            if !adopted.covers(&self.adopted) {
                link.ack_by(now + NEWS_DELAY);
            }
        }
        self.adopted = adopted;
    }

    /// Closes the backup links to unreachable neighbours, and forgets outdated replies.
    fn close_dead_links(&self, now: Instant, neighbours: &mut Neighbours<impl Item>) {
        neighbours
            .probes
            .forget_outdated(now, |position| self.search.is_in_scope(position));

        let own_position = neighbours.own_position();
        for index in neighbours.backup_indices() {
            let neighbour = &mut neighbours[index];
            if let LinkKind::Backup(backup) = &mut neighbour.kind
                && neighbour.contact.unreachable_since.take().is_some()
            {
                backup.own_need.end();
                backup.peer_need.suspend();
                let position = neighbour.position;
                neighbours.probes.forget(position);
                neighbours.touch(index).apply_needs(true, own_position);
            }
        }
    }

    /// Chooses the node above this one: the parent, or else an earlier node with a working link.
    fn choose_above(&mut self, now: Instant, neighbours: &Neighbours<impl Item>) {
        let Some(parent) = neighbours.parent() else {
            return;
        };
        let can_serve = |index: &usize| {
            let neighbour = &neighbours[*index];
            let is_earlier = neighbour.position < neighbours.own_position();
            let is_candidate = neighbours.probes.has_just_replied(now, neighbour.position)
                && !self.search.is_witness(neighbour.position);
            is_earlier && (neighbour.kind.is_open() || is_candidate)
        };
        let current = self.above.filter(|above| *above != 0);
        let above = if parent.contact.unreachable_since.is_some() {
            current
                .into_iter()
                .chain(neighbours.backup_indices())
                .find(can_serve)
        } else {
            Some(0)
        };
        if above.is_none() && !self.is_first {
            let lost = &neighbours[self.above.unwrap_or(PARENT)];
            self.search
                .start_stages(now, neighbours.own_position(), lost.position);
        } else if above != self.above {
            self.search.end_stages();
        }
        (self.above, self.is_first) = (above, above.is_none());
    }

    /// Opens the link to the backup hub and the bridges, and releases all other backup links.
    /// Returns this node's groups, and the neighbour whose `unreached` applies to it.
    fn choose_links(
        &self,
        now: Instant,
        neighbours: &mut Neighbours<impl Item>,
        events: &mut Events,
    ) -> (Reach, Option<usize>) {
        let own_position = neighbours.own_position();
        let mut reach = match self.above {
            Some(above) => neighbours[above].contact.reach.clone(),
            None => Reach {
                group: own_position,
                ..Reach::default()
            },
        };
        let (mut source, mut needed) = (self.above, Vec::from_iter(self.above));
        // Bridges to the root's group come first, as they make the others unnecessary. Among
        // equals, an open link is cheaper than a new one.
        for (is_to_root, is_open) in [(true, true), (true, false), (false, true), (false, false)] {
            for index in neighbours.backup_indices() {
                let neighbour = &neighbours[index];
                let other = &neighbour.contact.reach;
                let replied_at = neighbours.probes.replied_at(neighbour.position);
                let is_working = if is_open {
                    neighbour.kind.is_needed()
                } else {
                    // A node below this one only repeats what it last heard from here.
                    !neighbour.is_below()
                        && neighbours.probes.has_just_replied(now, neighbour.position)
                        && replied_at.is_some_and(|at| self.search.is_current(at))
                };
                let is_useful = other.group < reach.group || other.includes_root();
                let is_new = !reach.includes_root() && !reach.includes(other.group);
                if (other.group == 0) == is_to_root && is_working && is_useful && is_new {
                    reach.joined.push(other.group);
                    needed.push(index);
                    source = if is_to_root { Some(index) } else { source };
                }
            }
        }
        for index in neighbours.backup_indices() {
            if needed.contains(&index) != neighbours[index].kind.is_needed() {
                toggle_need(neighbours.touch(index), own_position, events);
            }
        }
        (reach, source)
    }

    /// The children that have been unreachable for a round trip, with their own children, and those
    /// that the hubs below have lost.
    fn find_lost(&mut self, now: Instant, neighbours: &Neighbours<impl Item>) -> Ranges {
        let mut is_lost = vec![false; neighbours.ids().len()];
        for child in neighbours.tree().iter().filter(|n| !n.is_parent) {
            // After a dropped message, the next probe usually gets through.
            let since = child.contact.unreachable_since;
            match since.map(|since| since + child.link.loss_delay()) {
                Some(at) if at > now => self.update_at = Some(self.update_at.unwrap_or(at).min(at)),
                Some(_) => {
                    is_lost[child.position] = true;
                    for leaf in neighbours.children_of(child.position) {
                        is_lost[leaf] = true;
                    }
                }
                None => reach::set_all(&mut is_lost, &child.contact.reach.unreached),
            }
        }
        reach::to_ranges(&is_lost, neighbours.limits())
    }

    /// Adopts the new state, and makes sure that the neighbours it concerns will hear of it.
    fn announce(
        &mut self,
        now: Instant,
        neighbours: &mut Neighbours<impl Item>,
        (reach, lost): (Reach, Ranges),
        has_new_group: bool,
    ) {
        for index in neighbours.indices() {
            let neighbour = &neighbours[index];
            let (old, new, is_news) = match neighbour.kind {
                _ if neighbour.is_below() => {
                    (&self.reach.unreached, &reach.unreached, has_new_group)
                }
                LinkKind::Tree => (&self.lost, &lost, false),
                LinkKind::Backup(_) => continue,
            };
            if (is_news || old != new) && !neighbour.link.is_suspect() {
                let link = &mut neighbours.touch(index).link;
                link.ack_soon(now);
                if is_news || !old.covers(new) {
                    link.ack_by(now + NEWS_DELAY);
                }
            }
        }
        (self.reach, self.lost) = (reach, lost);
    }
}

/// For each position, whether that node needs a backup link to this one, or to one below it.
///
/// Nobody has to look for such a node. If it loses that link too, it enters the others' scope
/// afresh, and they probe it at once, however old the first fault is.
fn find_adopted(neighbours: &Neighbours<impl Item>) -> Vec<bool> {
    let mut is_adopted = vec![false; neighbours.ids().len()];
    for neighbour in neighbours.all() {
        if neighbour.is_below() && neighbour.contact.unreachable_since.is_none() {
            is_adopted[neighbour.position] |= neighbour.kind.is_needed_by_peer();
            reach::set_all(&mut is_adopted, &neighbour.contact.reach.adopted);
        }
    }
    is_adopted
}

/// Starts or ends this node's need for a backup link, and tells the neighbour.
fn toggle_need(neighbour: &mut Neighbour<impl Item>, own_position: usize, events: &mut Events) {
    let LinkKind::Backup(backup) = &mut neighbour.kind else {
        return;
    };
    let was_open = backup.is_open();
    if backup.own_need.is_active() {
        backup.own_need.end();
    } else {
        backup.own_need.start();
        events.push(Event::StandIn(neighbour.id.clone()));
    }
    neighbour.apply_needs(was_open, own_position);
    if was_open {
        neighbour.link.ack_immediately();
    }
}

impl<I: Item> Neighbour<I> {
    /// Opens or closes a backup link according to who needs it, and points it away from that end.
    fn apply_needs(&mut self, was_open: bool, own_position: usize) {
        if !self.kind.is_open() {
            // A closed link replies to probes but keeps no other state.
            self.link.close();
        } else if !was_open {
            self.link.request_digest();
            self.sync_cause.get_or_insert(SyncCause::NewLink);
        }
        let is_parent = match (self.kind.is_needed(), self.kind.is_needed_by_peer()) {
            (true, false) => true,
            (false, true) => false,
            _ => self.position < own_position,
        };
        if std::mem::replace(&mut self.is_parent, is_parent) != is_parent {
            // The queued items were waiting for the other batch.
            self.link.release();
        }
    }
}
