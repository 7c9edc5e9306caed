//! Deferrals: why a failover does not multiply a large item.
//!
//! A link that [stalls](crate::link::Link::is_stalled) on an announced segment is either down or
//! still carrying it. The node looks for another route at once, so that small items are not held
//! up. But if the link is merely slow, the sender would send the large item again by that route.
//! And all the children of a hub stall together: they would pass their copies to each other, and
//! each of those links would stall in its turn.
//!
//! So while a link [seems slow](is_slow), the node's other backup links
//! [defer](crate::link#loss-and-retransmission) large items, in both directions, until the
//! announced time is over. If the stalled link recovers first, they close without having sent them.
//!
//! Two more kinds of node are asked to defer:
//!
//! - The nodes below this one, as they search for bridges on its behalf.
//! - Any that time out while this node is receiving an announced segment. If its links share their
//!   bandwidth, their messages are merely queued after that segment.
//!
//! The price is that large items wait for the announced time if the link is really down. One that
//! is sent within about 1.5 s before an earlier deferral ends can wait as long.

use std::time::Duration;

use crate::gossip::neighbours::{Neighbour, Neighbours};
use crate::item::Item;
use crate::time::Instant;

/// A node's reasons for a deferral, each with the time at which it ends.
#[derive(Clone, Debug, Default)]
pub(super) struct Deferrals {
    /// What the parent, a backup hub or a bridge, by its index, means for the other links.
    by_link: Vec<(usize, Instant)>,
    /// When the segments that were announced on any link should have arrived.
    receiving_until: Instant,
}

impl Deferrals {
    /// Records the current reasons, and applies them to the backup links that this node needs.
    pub(super) fn update(&mut self, now: Instant, neighbours: &mut Neighbours<impl Item>) {
        *self = Deferrals::default();
        for (index, neighbour) in neighbours.all().iter().enumerate() {
            let announced = neighbour.link.announced_until(now).unwrap_or(now);
            self.receiving_until = self.receiving_until.max(announced);

            if neighbour.kind.is_needed() || neighbour.is_tree_parent() {
                self.by_link.push((index, neighbour.contact.defer_until()));
                if is_slow(neighbour) {
                    self.by_link.push((index, neighbour.link.busy_until(now)));
                }
            }
        }

        for index in neighbours.backup_indices() {
            let until = self.until(index);
            if until > now && neighbours[index].kind.is_needed() {
                neighbours.touch(index).link.defer_large_items(now, until);
            }
        }
    }

    /// Until when a link should defer large items, because of this node's other links.
    fn until(&self, index: usize) -> Instant {
        let others = self.by_link.iter().filter(|(other, _)| *other != index);
        others.map(|(_, until)| *until).max().unwrap_or_default()
    }

    /// For how long to ask a neighbour to defer large items.
    pub(super) fn request(
        &self,
        now: Instant,
        index: usize,
        neighbour: &Neighbour<impl Item>,
    ) -> Duration {
        let mut until = self.until(index);
        if neighbour.link.is_suspect() {
            until = until.max(self.receiving_until);
        }
        until - now
    }
}

/// Whether a transfer on this link is likely to take long. On a fast network, the announced time is
/// far too generous to wait for.
///
/// An idle node sends no probes, so its link never stalls. But a neighbour whose last segment asked
/// for a deferral has been waiting for a large item, and may now be passing it on.
fn is_slow(neighbour: &Neighbour<impl Item>) -> bool {
    neighbour.link.is_stalled() || !neighbour.contact.reach.deferral.is_zero()
}
