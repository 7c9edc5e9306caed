//! Spreading: a new item joins the queues of the links, and the batches that will flush them.
//!
//! This is the path of a broadcast value. Items with other routes branch off to `routes.rs`.

use super::batches::Flush;
use super::link_kind::LinkKind;
use super::neighbours::Neighbour;
use super::{Delivery, Gossip};
use crate::item::{Item, Route};
use crate::time::Instant;

impl<I: Item> Gossip<I> {
    /// Sends a new item along its [route](Item::route): usually to every neighbour except the one
    /// it came from.
    ///
    /// `delivery` is `None` if this node created the item.
    pub fn spread(&mut self, now: Instant, item: &I, delivery: Option<Delivery>) {
        self.spread_on_route(now, item, item.route(), delivery);
    }

    /// Queues an item, such as a broadcast value, for all neighbours, and schedules its flush.
    pub(super) fn spread_to_all(&mut self, now: Instant, item: &I, delivery: Option<Delivery>) {
        let sender = delivery.map(|delivery| self.neighbours[delivery.from].position);
        self.recent
            .push(now, item, sender, self.neighbours.limits());
        self.enqueue_on_route(now, item, Route::All, delivery, None);
    }

    /// Queues an item for the neighbours on `route`, and schedules its flush. If a node below is
    /// waiting for the item, `child_on_path` leads to it, and gets the item immediately.
    pub(super) fn enqueue_on_route(
        &mut self,
        now: Instant,
        item: &I,
        route: Route,
        delivery: Option<Delivery>,
        child_on_path: Option<usize>,
    ) {
        let mut first_child = None;
        for index in self.neighbours.indices() {
            if !self.neighbours[index].is_on_route(route) {
                continue;
            }
            let is_queued = self.enqueue(index, item, delivery);
            if !is_queued {
                continue;
            }

            if self.neighbours[index].is_parent {
                self.batch_for_parent(now, index, delivery);
            } else if child_on_path == Some(index) {
                self.neighbours.touch(index).link.release();
            } else {
                first_child.get_or_insert(index);
            }
        }

        // The other children share one batch, so the item is added to it only once.
        if let Some(child) = first_child {
            // An item from the parent has usually waited in the parent's batch, and need not wait
            // again. But if the waiting node is below this one, the parent sent the item at once.
            let is_batched = self.is_from_parent(delivery) && child_on_path.is_none();
            self.batch_for_children(now, child, delivery, is_batched);
        }
    }

    /// Queues an item for a neighbour, unless it came from there. Returns whether it was queued.
    fn enqueue(&mut self, index: usize, item: &I, delivery: Option<Delivery>) -> bool {
        let is_sender = delivery.is_some_and(|delivery| delivery.from == index);
        if is_sender {
            return false;
        }

        // A link that awaits a digest takes no items: the digest will show which are needed.
        let link = &mut self.neighbours[index].link;
        let is_queued = link.push(item.clone());

        // The neighbour now lacks an item that this node holds, so others must notice if this node
        // dies (`watch.rs`). Marking it for the first such item is enough.
        if is_queued && link.unacked() == 1 {
            self.watch.mark_unsettled(index);
        }
        is_queued
    }

    /// Schedules the flush of an item that was just queued for a parent or backup hub.
    fn batch_for_parent(&mut self, now: Instant, parent: usize, delivery: Option<Delivery>) {
        let Neighbour { kind, link, .. } = &self.neighbours[parent];
        // Only the tree parent announces flush times, and only while it is healthy.
        let flush = if *kind == LinkKind::Tree && !link.is_suspect() {
            Flush::ForNextSlot
        } else {
            Flush::Immediately
        };

        let waited = delivery.unwrap_or_default().waited;
        self.batches
            .add_for_parent(now, waited, flush, self.is_from_parent(delivery));
    }

    /// Schedules the flush of an item that was just queued for the children, starting with
    /// `first_child`. If it `is_batched`, it has waited at the parent and does not wait again.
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
}
