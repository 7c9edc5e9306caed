//! Watch: how an item reaches all nodes although a hub dies before it has noticed a loss.
//!
//! With its ack a hub takes over an item, and with it the promise to the client. If the hub dies
//! then, and its message to one neighbour was lost, an idle cluster would not notice. So a few
//! neighbours watch over the hub until all of them have the item. These *guards* are the first
//! ones that answer: the next in line when the hub has to be replaced.
//!
//! 1. While a neighbour is *unsettled*, because it has not acknowledged everything, each segment to
//!    a guard says so (`watch`).
//! 2. Under load there is always a next segment. After the last one, an ack without `watch` ends
//!    the watch.
//! 3. A guard that gets no such ack pings the hub. If the hub does not answer, the guard searches
//!    for a [backup hub](super::backup_hub), and digests show which node lacks what.
//!
//! Some nodes watch without being asked, as long as the reason lasts: over their backup hub, and a
//! root over the leaves of a hub that does not answer. A node that watches over a neighbour in the
//! tree asks for guards, too. So two deaths in a row are noticed.

use super::*;

/// The maximum number of neighbours that watch over a node.
///
/// Unit: nodes. Each costs one ack at the end of the load. Of 21 000 random runs with dead hubs and
/// lost messages, 32 ended with different nodes with one guard, 4 with two, and none with three. Of
/// 41 000 more with three, 3 did: the messages to all guards were lost, and the hub died before it
/// could repeat them.
pub(super) const MAX_GUARDS: usize = 3;

impl<I: Item> Gossip<I> {
    /// Whether the next segment to a neighbour asks it to watch over this node, because another
    /// neighbour is unsettled.
    ///
    /// These are asked: the guards, those that watch already, and a neighbour whose items are
    /// acknowledged by an ack alone. It hands over its promise with them, and knows for sure that
    /// there are any.
    pub(super) fn needs_watch(&self, index: usize, is_ack_alone: bool) -> bool {
        let watches = self.watching.contains(&index) || self.guards.contains(&index);
        (watches || is_ack_alone) && self.unsettled.iter().any(|other| *other != index)
    }

    /// Whether this node has to watch over a neighbour after this segment from it.
    ///
    /// - The segment asks for it, on a link on which items travel.
    /// - The neighbour is the backup hub of this node, whichever of the two has opened the link.
    /// - The neighbour is a leaf whose hub does not answer this node. That hub may still answer the
    ///   leaf, and die later. Each ping makes the leaf ping its hub.
    pub(super) fn has_reason_to_watch(&self, index: usize, segment: &Segment<I>) -> bool {
        let Neighbour { kind, position, .. } = &self.neighbours[index];
        let is_asked = segment.watch && kind.is_open();
        if index < self.in_tree {
            return is_asked;
        }
        let is_backup_hub = self.needs_backup && kind.is_open() && *position < self.own_position;
        let has_lost_hub = || {
            let hub = tree::place(self.ids.len(), self.hubs, *position).parent;
            let mut suspects = self.suspects.range(..self.in_tree);
            suspects.any(|suspect| Some(self.neighbours[*suspect].position) == hub)
        };
        let is_unasked = is_backup_hub || kind.is_needed() || self.children() > 0 && has_lost_hub();
        is_asked || is_unasked
    }

    /// Finds out which neighbours are unsettled, and tells the others whether to watch. Runs at the
    /// end of each turn.
    pub(super) fn update_watch(&mut self) {
        self.end_watch_below_recovered_hubs();
        let mut has_lost_guard = false;
        for &index in &self.touched {
            let neighbour = &self.neighbours[index];
            let is_suspect = neighbour.link.is_suspect();
            // An earlier node that does not answer has its items from others, or gets them when it
            // answers again.
            let is_ignored = !neighbour.kind.is_wanted() || neighbour.is_parent && is_suspect;
            // This node may be the only one that watches over the neighbour, so it needs guards itself.
            // On backup links two nodes would watch over each other for good.
            let is_watching = index < self.in_tree && neighbour.link.is_watching();
            if is_ignored || neighbour.link.is_settled() && !is_watching {
                self.unsettled.remove(&index);
            } else {
                self.unsettled.insert(index);
            }
            if !neighbour.kind.is_open() {
                // The watch ends with the link, at both ends.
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
            self.choose_guards();
        }

        // Normally the next segment says whether the watch begins, goes on or ends. If there may be
        // none for long, an ack does so.
        let is_long = !self.unsettled.is_disjoint(&self.suspects);
        let asked = self.guards.union(&self.watching).copied();
        let is_wrong = |index: &usize| match self.watching.contains(index) {
            true => !self.needs_watch(*index, false),
            false => is_long && self.needs_watch(*index, false),
        };
        for index in asked.filter(is_wrong).collect::<Vec<_>>() {
            self.neighbours[index].link.ack_soon(self.now);
            self.touched.insert(index);
        }
    }

    /// Stops watching over the children of each suspect hub that has just answered. After a long
    /// outage the next ping, which would also end the watch, is minutes away.
    fn end_watch_below_recovered_hubs(&mut self) {
        let (tree, backups) = self.neighbours.split_at_mut(self.in_tree);
        let recovered: Vec<usize> = (self.touched.range(..self.in_tree))
            .filter(|&&index| self.suspects.contains(&index) && !tree[index].link.is_suspect())
            .map(|&index| tree[index].position)
            .collect();
        if recovered.is_empty() {
            return;
        }
        for (index, neighbour) in (self.in_tree..).zip(backups) {
            let hub = tree::place(self.ids.len(), self.hubs, neighbour.position).parent;
            // An open link has other reasons for a watch, which ends when the link closes.
            if !neighbour.kind.is_open() && hub.is_some_and(|hub| recovered.contains(&hub)) {
                neighbour.link.end_watch();
                self.touched.insert(index);
            }
        }
    }

    /// Chooses the guards anew: the first neighbours that answer.
    pub(super) fn choose_guards(&mut self) {
        let neighbours = self.neighbours.iter().enumerate();
        let answering = neighbours.filter(|(_, n)| n.kind.is_open() && !n.link.is_suspect());
        self.guards = answering.map(|(index, _)| index).take(MAX_GUARDS).collect();
    }
}
