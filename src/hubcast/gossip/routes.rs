//! Routing for items that do not simply go to all nodes, such as consensus packets and log entries.

use super::*;
use crate::limits::Limit;
use crate::link;

impl<I> Neighbour<I> {
    #[allow(deprecated)]
    pub(super) fn is_on_route(&self, route: Route) -> bool {
        match route {
            _ if !self.accepts_items() => false,
            Route::All | Route::First(_) => true,
            Route::Up => self.is_parent,
            Route::Down(_) => !self.is_parent,
            Route::Journal | Route::To(_) => false,
        }
    }
}

impl<I: Item> Gossip<I> {
    /// Sends an item to the neighbours on `route`.
    #[allow(deprecated)]
    pub(super) fn spread_to_some(
        &mut self,
        now: Instant,
        item: &I,
        route: Route,
        delivery: Option<Delivery>,
    ) {
        let from = delivery.map(|delivery| delivery.from);
        let child_on_path = match route {
            Route::To(node) => return self.forward(now, item, node, from),
            // If such an item arrives from a child or a backup hub, this node's parent did not
            // supply it and may be missing it too.
            Route::Down(_) if from.is_some_and(|from| !self.is_parent(from)) => {
                return self.spread_to_all(now, item, delivery);
            }
            Route::First(node) | Route::Down(node) => self.neighbours.child_towards(node),
            _ => None,
        };
        let is_from_parent = self.is_from_parent(delivery);
        let mut first_child = None;
        for index in self.neighbours.indices() {
            if !self.neighbours[index].is_on_route(route) || !self.enqueue(index, item, delivery) {
                continue;
            }
            if route == Route::Up {
                let waited = delivery.unwrap_or_default().waited;
                self.batches
                    .add_for_parent(now, waited, false, is_from_parent);
            } else if self.neighbours[index].is_parent {
                self.batch_for_parent(now, index, delivery);
            } else if child_on_path == Some(index) {
                self.neighbours.touch(index).link.release();
            } else {
                first_child.get_or_insert(index);
            }
        }
        if let Some(child) = first_child {
            // The parent does not batch items that are on their way to the node that needs them
            // first.
            let is_batched = is_from_parent && child_on_path.is_none();
            self.batch_for_children(now, child, delivery, is_batched);
        }
    }

    /// Immediately sends an item one hop towards `node`. Drops it if there is no route; the sender
    /// retries anything that matters.
    fn forward(&mut self, now: Instant, item: &I, node: usize, from: Option<usize>) {
        let next = self
            .neighbours
            .next_hop(node)
            .filter(|next| Some(*next) != from);
        let Some(next) = next.filter(|_| node != self.neighbours.own_position()) else {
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
                self.batches.flush_to_parent(now);
            }
            self.neighbours.touch(next);
        } else {
            let (delayed, limits) = (&mut neighbour.delayed, &self.limits);
            if !limits.is_reached(Limit::DelayedItems, delayed.len())
                && !limits.is_reached(Limit::DelayedBytes, delayed.iter().map(link::size).sum())
            {
                delayed.push(item.clone());
            }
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
