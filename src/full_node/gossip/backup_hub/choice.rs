//! Which neighbours a node attaches itself to: one above it, and any bridges to other groups.
//!
//! The [parent module](super) explains the terms, with a diagram.

use super::BackupHubs;
use crate::gossip::neighbours::{Neighbours, PARENT};
use crate::item::Item;
use crate::link::{ROOT_GROUP, Reach};
use crate::time::Instant;

/// The links that a node has chosen, and where they lead.
pub(super) struct Choice {
    /// The indices of the neighbour above and of those across bridges.
    pub(super) needed: Vec<usize>,
    /// The groups that these links lead to.
    pub(super) reach: Reach,
    /// The neighbour that tells this node whom to search for: the one across a bridge to the root's
    /// group, or else the one above.
    pub(super) guide: Option<usize>,
}

/// A possible bridge: whether this node has already opened the link, and which group it leads to.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Bridge {
    OpenToRoot,
    NewToRoot,
    OpenToOther,
    NewToOther,
}

/// Bridges to the root's group come first, as they make the others unnecessary. Among equals, an
/// open link is cheaper than a new one, which starts with an exchange of digests.
const BEST_FIRST: [Bridge; 4] = [
    Bridge::OpenToRoot,
    Bridge::NewToRoot,
    Bridge::OpenToOther,
    Bridge::NewToOther,
];

impl BackupHubs {
    /// Chooses the node above this one: the parent, or else an earlier node with a working link.
    pub(super) fn choose_above(&mut self, now: Instant, neighbours: &Neighbours<impl Item>) {
        let Some(parent) = neighbours.parent() else {
            return;
        };

        let above = if parent.contact.unreachable_since.is_some() {
            // A link that replies after a stall comes first. Its stand-in may be just as slow, and
            // if each gave way to the next, none would ever finish its sync.
            let slow_links = neighbours.backup_indices().filter(|&index| {
                neighbours[index].kind.is_needed() && neighbours[index].contact.has_stalled
            });

            // The current backup hub is next, because a change costs digests.
            slow_links
                .chain(self.backup_hub())
                .chain(neighbours.backup_indices())
                .find(|&index| self.can_be_backup_hub(now, neighbours, index))
        } else {
            Some(PARENT)
        };

        // The search's stages look for an earlier node. They run once after each loss.
        let has_just_lost_above = above.is_none() && !self.is_first;
        if has_just_lost_above {
            let lost = &neighbours[self.above.unwrap_or(PARENT)];
            self.search
                .start_stages(now, neighbours.own_position(), lost.position);
        } else if above != self.above {
            self.search.end_stages();
        }

        self.above = above;
        self.is_first = above.is_none();
    }

    /// Whether a neighbour can stand in for the parent. It must be an earlier node, or two nodes
    /// could choose each other.
    fn can_be_backup_hub(
        &self,
        now: Instant,
        neighbours: &Neighbours<impl Item>,
        index: usize,
    ) -> bool {
        let neighbour = &neighbours[index];
        let is_earlier = neighbour.position < neighbours.own_position();
        let is_candidate = neighbours.probes.has_just_replied(now, neighbour.position)
            && !self.search.is_witness(neighbour.position);
        let is_replying = neighbour.contact.unreachable_since.is_none();
        is_earlier && is_replying && (neighbour.kind.is_open() || is_candidate)
    }

    /// Chooses the links that this node needs: the one to the node above, and at most one bridge to
    /// each group that the node above does not reach.
    pub(super) fn choose_links(&self, now: Instant, neighbours: &Neighbours<impl Item>) -> Choice {
        // A node inherits its groups from above. With nobody there, it founds its own.
        let reach = match self.above {
            Some(above) => neighbours[above].contact.reach.clone(),
            None => Reach {
                group: neighbours.own_position(),
                ..Reach::default()
            },
        };
        let mut choice = Choice {
            needed: Vec::from_iter(self.above),
            reach,
            guide: self.above,
        };

        // Each bridge extends the reach, which rules out worse bridges to the same group.
        for kind in BEST_FIRST {
            for index in neighbours.backup_indices() {
                let other = &neighbours[index].contact.reach;
                if needs_bridge(&choice.reach, other)
                    && self.possible_bridge(now, neighbours, index) == Some(kind)
                {
                    choice.needed.push(index);
                    choice.reach.joined.push(other.group);
                    if other.group == ROOT_GROUP {
                        choice.guide = Some(index);
                    }
                }
            }
        }
        choice
    }

    /// The kind of bridge that a backup link would make; `None` if it cannot be relied on.
    fn possible_bridge(
        &self,
        now: Instant,
        neighbours: &Neighbours<impl Item>,
        index: usize,
    ) -> Option<Bridge> {
        let neighbour = &neighbours[index];
        if neighbour.contact.unreachable_since.is_some() {
            return None;
        }

        let group = neighbour.contact.reach.group;
        if neighbour.kind.is_needed() {
            return match group {
                ROOT_GROUP => Some(Bridge::OpenToRoot),
                _ => Some(Bridge::OpenToOther),
            };
        }

        // A node below this one learns its groups from here. If it names another group, that may be
        // this node's own outdated news coming back.
        if neighbour.is_below() {
            return None;
        }

        // Only a fresh reply shows that the link works, and that the group is up to date.
        let replied_at = neighbours.probes.replied_at(neighbour.position)?;
        let is_fresh = neighbours.probes.has_just_replied(now, neighbour.position)
            && self.search.is_current(replied_at);
        if !is_fresh {
            return None;
        }

        match group {
            ROOT_GROUP => Some(Bridge::NewToRoot),
            _ => Some(Bridge::NewToOther),
        }
    }
}

/// Whether a node with this `reach` should have a bridge to a node with the `other`. If groups 1
/// and 4 are both cut off from the root, only group 4 opens a bridge, as one is enough. Once group
/// 4 is joined to the root's, group 1 needs a bridge to it too.
pub(super) fn needs_bridge(reach: &Reach, other: &Reach) -> bool {
    let is_useful = other.group < reach.group || other.includes_root();
    let is_new = !reach.includes_root() && !reach.includes(other.group);
    is_useful && is_new
}
