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
//! A hub that has just started cannot know whether it has restarted, and has lost items that a
//! neighbour still holds. So a neighbour is also unsettled until the hub has heard from it, and
//! whoever gets the hub's digest in that time watches too.
//!
//! A node that watches a tree neighbour asks for guards of its own, so two deaths in a row are
//! noticed.

use std::collections::BTreeSet;

use super::neighbours::Neighbours;
use super::recovery::Suspects;
use crate::item::Item;
use crate::time::Instant;

/// The maximum number of guards. Each costs one ack when the load stops.
///
/// One is not enough, because the request to watch can be dropped too. The watch fails only if the
/// messages to every guard are dropped, and the hub dies before retransmitting.
const MAX_GUARDS: usize = 3;

/// Which neighbours watch this node, and why.
#[derive(Clone, Debug)]
pub(super) struct Watch {
    /// The neighbours that may be missing an item, or hold one that this node is missing.
    unsettled: BTreeSet<usize>,
    /// The neighbours asked to watch this node while any other neighbour is unsettled.
    guards: BTreeSet<usize>,
    /// The neighbours that were last told to watch this node.
    watching: BTreeSet<usize>,
}

impl Watch {
    /// The initial state: no neighbour has been heard from, and nobody is watching.
    pub(super) fn new(neighbours: &Neighbours<impl Item>) -> Watch {
        Watch {
            unsettled: neighbours.tree_indices().collect(),
            guards: choose_guards(neighbours),
            watching: BTreeSet::new(),
        }
    }

    /// Records that an item was queued for a neighbour.
    pub(super) fn mark_unsettled(&mut self, index: usize) {
        self.unsettled.insert(index);
    }

    /// Decides whether an outgoing segment asks the neighbour to watch, and records the decision.
    pub(super) fn ask(&mut self, index: usize, is_promise: bool) -> bool {
        let is_asked = self.needs_watch(index, is_promise);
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
    /// This applies to the guards, to neighbours already watching, and to a neighbour for which the
    /// segment `is_promise`. A standalone ack promises to pass its items on, and it may be the only
    /// other node that knows they exist. A digest promises that it has nothing more to catch up on.
    fn needs_watch(&self, index: usize, is_promise: bool) -> bool {
        let watches = self.watching.contains(&index) || self.guards.contains(&index);
        (watches || is_promise) && self.unsettled.iter().any(|other| *other != index)
    }

    /// Determines which neighbours are unsettled, and tells the others whether to watch. Runs at
    /// the end of each turn.
    pub(super) fn update(
        &mut self,
        now: Instant,
        neighbours: &mut Neighbours<impl Item>,
        suspects: &Suspects,
    ) {
        // Only the links that were touched in this turn can have changed.
        for &index in neighbours.touched() {
            if is_unsettled(neighbours, index) {
                self.unsettled.insert(index);
            } else {
                self.unsettled.remove(&index);
            }

            // Closing a link ends the watch at both ends.
            if !neighbours[index].kind.is_open() {
                self.watching.remove(&index);
            }
        }

        self.update_guards(neighbours);
        self.notify_watchers(now, neighbours, suspects);
    }

    /// Makes sure that the guards are still the first responsive neighbours.
    fn update_guards(&mut self, neighbours: &Neighbours<impl Item>) {
        for &index in neighbours.touched() {
            if neighbours[index].is_responsive() {
                // A neighbour that has recovered takes the place of a later guard.
                self.guards.insert(index);
                if self.guards.len() > MAX_GUARDS {
                    self.guards.pop_last();
                }
            } else if self.guards.contains(&index) {
                // Its replacement may be any neighbour, touched or not.
                self.guards = choose_guards(neighbours);
                return;
            }
        }
    }

    /// Schedules an ack for each neighbour that must start or stop watching. Normally the next
    /// delta tells it, but there may be none for a while.
    fn notify_watchers(
        &self,
        now: Instant,
        neighbours: &mut Neighbours<impl Item>,
        suspects: &Suspects,
    ) {
        // A healthy neighbour settles soon, so only a suspect is worth an ack to start a watch.
        let is_stalled = !self.unsettled.is_disjoint(suspects.indices());
        let is_promise = false;

        for &index in self.guards.union(&self.watching) {
            let needs_update = if self.watching.contains(&index) {
                !self.needs_watch(index, is_promise)
            } else {
                is_stalled && self.needs_watch(index, is_promise)
            };
            if needs_update {
                neighbours.touch(index).link.ack_soon(now);
            }
        }
    }
}

/// Whether items may still have to cross a link, so that this node's death must be noticed.
fn is_unsettled(neighbours: &Neighbours<impl Item>, index: usize) -> bool {
    let neighbour = &neighbours[index];
    if !neighbour.kind.is_open() {
        return false;
    }

    // A suspect parent normally does not count: it gets its items from others, or when it recovers.
    // The exception is the tree parent of a hub. Until the hub finds a backup, only it and its
    // children may hold an item, so the children must notice if it dies too.
    let is_parent_of_hub = neighbours.is_in_tree(index) && neighbours.children() > 0;
    if neighbour.is_parent && neighbour.link.is_suspect() && !is_parent_of_hub {
        return false;
    }

    // The neighbour may hold items that an earlier incarnation of this node has lost.
    if neighbours.is_in_tree(index) && !neighbour.link.has_contact() {
        return true;
    }

    // If this node is watching the neighbour, it may be the only one to do so. Were both to die,
    // nobody would notice, so this node asks for guards too. Backup links are excluded: they can
    // form a cycle, in which each watch would keep the next one going forever.
    let is_watching = neighbours.is_in_tree(index) && neighbour.link.is_watching();
    is_watching || !neighbour.link.is_settled()
}

/// Chooses the guards: the first responsive neighbours.
fn choose_guards(neighbours: &Neighbours<impl Item>) -> BTreeSet<usize> {
    neighbours
        .indices()
        .filter(|&index| neighbours[index].is_responsive())
        .take(MAX_GUARDS)
        .collect()
}
