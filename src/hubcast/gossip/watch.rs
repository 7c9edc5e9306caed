//! Watch: how an item reaches all nodes even if a hub dies before noticing a loss.
//!
//! By acknowledging an item, a hub takes responsibility for it, and for the promise made to the
//! client. If its message to one neighbour is dropped and it then dies, an idle cluster would never
//! notice. So a few neighbours watch the hub until every neighbour has the item. These *guards* are
//! its first responsive neighbours, which are next in line to replace it.
//!
//! 1. While any neighbour is *unsettled* (it has not acknowledged everything), each segment to a
//!    guard sets `watch`.
//! 2. Under load, another segment always follows. After the last one, an ack without `watch` ends
//!    the watch.
//! 3. A guard that gets no such ack pings the hub. If the hub does not reply, the guard searches
//!    for a [backup hub](super::backup_hub), and digests reveal who is missing what.
//!
//! A node that watches a tree neighbour asks for guards of its own, so two deaths in a row are
//! noticed.

use std::collections::BTreeSet;

use super::neighbours::{Neighbour, Neighbours};
use super::recovery::Suspects;
use crate::item::Item;
use crate::time::Instant;

/// The maximum number of guards. Each costs one ack when the load stops.
///
/// In 21 000 random runs with dead hubs and dropped messages, 32 diverged with one guard, 4 with
/// two, and none with three. In another 41 000 runs with three guards, 3 diverged: the messages to
/// every guard were dropped, and the hub died before retransmitting.
const MAX_GUARDS: usize = 3;

/// Which neighbours watch this node, and why.
#[derive(Clone, Debug)]
pub(super) struct Watch {
    /// The neighbours that may be missing an item.
    unsettled: BTreeSet<usize>,
    /// The neighbours asked to watch this node while any other neighbour is unsettled.
    guards: BTreeSet<usize>,
    /// The neighbours that were last told to watch this node.
    watching: BTreeSet<usize>,
}

impl Watch {
    /// The initial state: every neighbour is settled, and nobody is watching.
    pub(super) fn new(neighbours: &Neighbours<impl Item>) -> Watch {
        Watch {
            unsettled: BTreeSet::new(),
            guards: choose_guards(neighbours),
            watching: BTreeSet::new(),
        }
    }

    /// Records that an item was queued for a neighbour.
    pub(super) fn mark_unsettled(&mut self, index: usize) {
        self.unsettled.insert(index);
    }

    /// Decides whether an outgoing segment asks the neighbour to watch, and records the decision.
    pub(super) fn ask(&mut self, index: usize, is_standalone_ack: bool) -> bool {
        let is_asked = self.needs_watch(index, is_standalone_ack);
        if is_asked {
            self.watching.insert(index);
        } else {
            self.watching.remove(&index);
        }
        is_asked
    }

    /// Whether the next segment to a neighbour asks it to watch this node, because another
    /// neighbour is unsettled.
    ///
    /// This applies to the guards, to neighbours already watching, and to a neighbour whose items
    /// get a standalone ack: it is handing over responsibility for them, and may be the only other
    /// node that knows they exist.
    fn needs_watch(&self, index: usize, is_standalone_ack: bool) -> bool {
        let watches = self.watching.contains(&index) || self.guards.contains(&index);
        (watches || is_standalone_ack) && self.unsettled.iter().any(|other| *other != index)
    }

    /// Determines which neighbours are unsettled, and tells the others whether to watch. Runs at
    /// the end of each turn.
    pub(super) fn update(
        &mut self,
        now: Instant,
        neighbours: &mut Neighbours<impl Item>,
        suspects: &Suspects,
    ) {
        let mut has_lost_guard = false;
        for &index in neighbours.touched() {
            let neighbour = &neighbours[index];
            let is_suspect = neighbour.link.is_suspect();
            // An unresponsive earlier node gets its items from others, or when it recovers. But
            // until a hub replaces its parent, its children may hold the only other copies, so they
            // keep watching.
            let is_parent_of_hub = neighbours.is_in_tree(index) && neighbours.children() > 0;
            let is_unreachable_parent = neighbour.is_parent && is_suspect && !is_parent_of_hub;
            let is_ignored = !neighbour.kind.is_open() || is_unreachable_parent;
            // This node may be the neighbour's only watcher, so it needs guards itself. Backup
            // links are excluded, or two nodes would watch each other forever.
            let is_watching = neighbours.is_in_tree(index) && neighbour.link.is_watching();
            if is_ignored || neighbour.link.is_settled() && !is_watching {
                self.unsettled.remove(&index);
            } else {
                self.unsettled.insert(index);
            }
            if !neighbour.kind.is_open() {
                // Closing a link ends the watch at both ends.
                self.watching.remove(&index);
            }
            let can_watch = neighbour.kind.is_open() && !is_suspect;
            if !can_watch && self.guards.remove(&index) {
                has_lost_guard = true;
            } else if can_watch {
                self.guards.insert(index);
                if self.guards.len() > MAX_GUARDS {
                    self.guards.pop_last();
                }
            }
        }

        if has_lost_guard {
            self.guards = choose_guards(neighbours);
        }

        // Normally the next segment starts, continues or ends the watch. If there may be none for a
        // while, send an ack instead.
        let is_stalled = !self.unsettled.is_disjoint(suspects.indices());
        let asked = self.guards.union(&self.watching).copied();
        let needs_update = |index: &usize| {
            if self.watching.contains(index) {
                !self.needs_watch(*index, false)
            } else {
                is_stalled && self.needs_watch(*index, false)
            }
        };
        for index in asked.filter(needs_update).collect::<Vec<_>>() {
            neighbours.touch(index).link.ack_soon(now);
        }
    }
}

/// Chooses the guards: the first responsive neighbours.
fn choose_guards(neighbours: &Neighbours<impl Item>) -> BTreeSet<usize> {
    let can_watch = |n: &Neighbour<_>| n.kind.is_open() && !n.link.is_suspect();
    neighbours
        .indices()
        .filter(|&index| can_watch(&neighbours[index]))
        .take(MAX_GUARDS)
        .collect()
}
