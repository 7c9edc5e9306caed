//! Who is missing: the sets of nodes that steer the [search](crate::gossip::search).
//!
//! - *Lost* nodes are below this one in the tree, but cut off from it.
//! - The [scope](crate::gossip::search) is whom this node searches for.
//! - *Adopted* nodes have attached themselves below this one, by a backup link.
//! - *Unreached* nodes are in the scope and still missing. The nodes below search for them too.
//!
//! A set is one flag for each position in the node list, or [`Ranges`] if it goes on the wire.

use super::BackupHubs;
use crate::gossip::neighbours::Neighbours;
use crate::gossip::{expire_by, reach};
use crate::item::{Item, Ranges};
use crate::time::Instant;

impl BackupHubs {
    /// The children that have been unreachable for a round trip, with their own children, and those
    /// that the hubs below have lost. If it is too early to tell, schedules another update.
    pub(super) fn find_lost(&mut self, now: Instant, neighbours: &Neighbours<impl Item>) -> Ranges {
        let mut is_lost = vec![false; neighbours.ids().len()];
        for child in neighbours.tree().iter().filter(|n| n.is_child()) {
            let Some(unreachable_since) = child.contact.unreachable_since else {
                // A child that is a hub reports its own lost children in this field.
                reach::set_all(&mut is_lost, &child.contact.reach.unreached);
                continue;
            };

            // After a dropped message, the next probe usually gets through, so wait for its reply.
            let lost_at = unreachable_since + child.link.loss_delay();
            if now < lost_at {
                expire_by(&mut self.update_at, lost_at);
                continue;
            }

            is_lost[child.position] = true;
            for leaf in neighbours.children_of(child.position) {
                is_lost[leaf] = true;
            }
        }

        reach::to_ranges(&is_lost, neighbours.limits())
    }

    /// For each position, whether this node searches for it: because it has `lost` that node, or
    /// because the neighbour `guide` cannot reach it.
    pub(super) fn find_scope(
        &self,
        neighbours: &Neighbours<impl Item>,
        guide: Option<usize>,
        lost: &Ranges,
    ) -> Vec<bool> {
        let mut scope = vec![false; neighbours.ids().len()];
        if let Some(guide) = guide {
            reach::set_all(&mut scope, &neighbours[guide].contact.reach.unreached);
        } else if self.is_first {
            // Any node could be the way back to the root.
            scope.fill(true);
        }

        reach::set_all(&mut scope, lost);
        scope[neighbours.own_position()] = false;
        scope
    }
}

/// For each position, whether that node needs a backup link to this one, or to one below it.
///
/// Nobody has to look for such a node. If it loses that link too, it enters the others' scope
/// afresh, and they probe it at once, however old the first fault is.
pub(super) fn find_adopted(neighbours: &Neighbours<impl Item>) -> Vec<bool> {
    let mut is_adopted = vec![false; neighbours.ids().len()];
    for neighbour in neighbours.all() {
        if neighbour.is_below() && neighbour.contact.unreachable_since.is_none() {
            if neighbour.kind.is_needed_by_peer() {
                is_adopted[neighbour.position] = true;
            }
            reach::set_all(&mut is_adopted, &neighbour.contact.reach.adopted);
        }
    }
    is_adopted
}

/// The part of the `scope` that is still missing: neither adopted, nor in contact with this node.
pub(super) fn find_unreached(
    neighbours: &Neighbours<impl Item>,
    scope: &[bool],
    is_adopted: &[bool],
) -> Ranges {
    let is_unreached: Vec<bool> = (0..scope.len())
        .map(|position| {
            scope[position] && !is_adopted[position] && !neighbours.is_in_contact(position)
        })
        .collect();
    reach::to_ranges(&is_unreached, neighbours.limits())
}
