//! Routing for items that do not simply go to all nodes, such as consensus packets and log entries.

use super::neighbours::Neighbour;
use super::{Delivery, Gossip};
use crate::item::{Item, Route};
use crate::limits::Limit;
use crate::link;
use crate::time::Instant;

impl<I> Neighbour<I> {
    /// Whether this neighbour gets a copy of the items on `route`. An item for a single node is not
    /// copied, but [forwarded](Gossip::forward).
    pub(super) fn is_on_route(&self, route: Route) -> bool {
        match route {
            _ if !self.accepts_items() => false,
            Route::All => true,
            // A backup hub or bridge may have lost the root too, and an open link compares no
            // more digests, so it must carry everything.
            Route::Down(_) => !self.is_tree_parent(),
            Route::Journal | Route::To(_) => false,
        }
    }
}

impl<I: Item> Gossip<I> {
    /// Like [`spread`](Gossip::spread), but overrides the item's route.
    pub(crate) fn spread_on_route(
        &mut self,
        now: Instant,
        item: &I,
        route: Route,
        delivery: Option<Delivery>,
    ) {
        let from = delivery.map(|delivery| delivery.from);
        match route {
            Route::All => self.spread_to_all(now, item, delivery),
            Route::To(node) => self.forward(now, item, node, from),
            // A `Down` item normally comes from the parent. This one came from a child or over a
            // backup link, so the parent may be missing it too: send it up as well.
            Route::Down(_) if from.is_some_and(|from| !self.neighbours[from].is_tree_parent()) => {
                self.spread_to_all(now, item, delivery);
            }
            Route::Down(node) => {
                let child_on_path = self.neighbours.child_towards(node);
                self.enqueue_on_route(now, item, route, delivery, child_on_path);
            }
            Route::Journal => {}
        }
    }

    /// Immediately sends an item one hop towards `node`. Drops it if there is no route; the sender
    /// retries anything that matters.
    fn forward(&mut self, now: Instant, item: &I, node: usize, from: Option<usize>) {
        let Some(next) = self.neighbours.next_hop(node) else {
            return;
        };
        let has_arrived = node == self.neighbours.own_position();
        let would_turn_back = Some(next) == from;
        if has_arrived || would_turn_back {
            return;
        }

        let is_queued = self.neighbours[next].link.push(item.clone());
        if !is_queued {
            self.delay_until_digest(next, item);
            return;
        }

        let neighbour = self.neighbours.touch(next);
        neighbour.link.release();
        if item.checks_route() {
            // The sender doubts that the route works. A ping finds out within a round trip, and an
            // unreachable neighbour is soon replaced by a backup hub.
            neighbour.link.ping();
        }

        // The items that were waiting for the parent go out with this one, which ends their batch.
        if neighbour.is_parent {
            self.batches.flush_to_parent(now);
        }
    }

    /// Sets an item aside for a link that takes none until the neighbour's digest arrives. Drops it
    /// if too much is waiting already.
    fn delay_until_digest(&mut self, index: usize, item: &I) {
        let limits = self.neighbours.limits();
        let delayed = &self.neighbours[index].delayed;
        let is_full = limits.is_reached(Limit::DelayedItems, delayed.len())
            || limits.is_reached(Limit::DelayedBytes, delayed.iter().map(link::size).sum());
        if !is_full {
            self.neighbours[index].delayed.push(item.clone());
        }
    }

    /// Whether there is a link to the node at `position` that can send right now.
    pub(crate) fn has_working_link(&self, position: usize) -> bool {
        self.neighbours.at(position).is_some_and(|neighbour| {
            let Neighbour { kind, link, .. } = neighbour;
            kind.is_open() && !link.is_suspect() && !link.needs_digest()
        })
    }
}
