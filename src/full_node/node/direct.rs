//! Direct messages: items sent straight to another node, outside any link.
//!
//! ```text
//! {"type":"direct","values":[{"from":3,"to":1,...}],"w":6}
//! ```
//!
//! These messages are never acknowledged or retransmitted. They carry only
//! [direct](Item::is_direct) items, which the sender retries itself if needed.

use super::Running;
use super::cluster::write_cluster;
use super::options::Options;
use crate::item::{Effects, Item};
use crate::limits::{Limit, Limits};
use crate::message::{self, Message, Refusal};
use crate::time::Instant;
use crate::workload::Workload;

impl<W: Workload> Running<W> {
    /// Sends an item straight to the node at `position`. Prefers a working link, where the item can
    /// share a message. Two kinds of item bypass the link: a large one, which would hold up the
    /// stream, and one that [checks its route](Item::checks_route), whose sender already doubts
    /// that the link works.
    pub(super) fn send_direct(&mut self, now: Instant, position: usize, item: W::Item) {
        if self.gossip.name_of(position).is_none() {
            return;
        }

        let is_small = item.weight() < self.core.limits.get(Limit::RepeatedBytes);
        if is_small && !item.checks_route() && self.gossip.has_working_link(position) {
            self.gossip.spread(now, &item, None);
        } else {
            self.queue_direct(position, item);
        }
    }

    /// Queues an item for the node at `position`, adding it to the last message if there is room.
    fn queue_direct(&mut self, position: usize, item: W::Item) {
        match self.direct.iter_mut().rfind(|(to, _)| *to == position) {
            Some((_, items)) if has_room(items, &self.core.limits) => items.push(item),
            _ => self.direct.push_back((position, vec![item])),
        }
    }

    /// Appends the next direct message. Returns whether there was one.
    pub(super) fn write_direct(&mut self, out: &mut Vec<u8>) -> bool {
        let Some((position, items)) = self.direct.pop_front() else {
            return false;
        };
        let peer = self
            .gossip
            .name_of(position)
            .expect("only known peers should have a queue");

        message::write(out, &self.id, peer, |body| {
            body.word("type", "direct");
            body.list("values", &items, Item::write);
            write_cluster(&self.core.workload, body);
            Options::of(&self.core.config).write(body);
        });
        true
    }

    /// Handles a direct message.
    ///
    /// # Errors
    ///
    /// [`Refusal`] if the message contains any non-direct items.
    pub(super) fn handle_direct(
        &mut self,
        now: Instant,
        message: &Message<'_>,
    ) -> Result<(), Refusal> {
        let items = message
            .body
            .list("values", "a packet on a detour", |json| {
                W::Item::read(json).filter(Item::is_direct)
            })?;
        if !self.gossip.has_node(message.src) {
            self.core
                .report_ignored(message, "not a peer in this cluster");
            return Ok(());
        }

        // Unlike a segment's items, these are neither journalled nor gossiped. Only the items that
        // the workload creates in response travel on.
        let mut effects = Effects::new(now, &self.id, &mut self.core.replies);
        for item in &items {
            let is_new = self.core.workload.merge(item);
            if is_new {
                self.own_digest = None;
                self.core.workload.heard(item, &mut effects);
            }
        }

        let created = effects.into_created();
        self.spread(now, created);
        Ok(())
    }
}

/// Whether a message that holds `items` can take another.
fn has_room(items: &[impl Item], limits: &Limits) -> bool {
    let bytes = items.iter().map(Item::weight).sum();
    !limits.is_reached(Limit::SegmentItems, items.len())
        && !limits.is_reached(Limit::PartBytes, bytes)
}
