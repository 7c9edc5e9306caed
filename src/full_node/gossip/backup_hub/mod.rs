//! [Backup hubs and bridges](super): how items spread while the tree is broken.
//!
//! **The rule.** If working links connect two nodes, directly or through others, each gets the
//! other's items. No election is needed, because all nodes have the same node list from `init`.
//! *Earlier* and *later* refer to its order.
//!
//! **Groups.** A node whose parent is unreachable [searches](super::search) for an earlier node,
//! and uses the first to reply as its backup hub until the parent recovers. So each node has at
//! most one node *above* it, always an earlier one. Going up must therefore end, at the root or at
//! a node that reaches no earlier one. All nodes that end at the same *first* node are a *group*.
//! Each learns its group from the node above it ([`Reach`]).
//!
//! **Bridges.** A group without the root keeps searching. A member that finds an earlier group, or
//! one that is joined to the root's, opens one bridge to it. The nodes below that member then need
//! none. Here only the drawn links work:
//!
//! ```text
//!   n0 ---- n3 ==== n2 ---- n1        n2's backup hub is n1, which reaches no earlier node.
//!   group 0    bridge   group 1       n1 cannot reach n3, so it tells n2 to look for it.
//! ```
//!
//! A bridge does not change the group's name. If it did, two nodes could each believe that they
//! reach the root through the other, long after it has died (*counting to infinity*).
//!
//! **Backup links** serve both purposes. When one opens, its ends exchange digests, as after a
//! restart. Every segment on it states whether its sender needs the link (`need`). It closes when
//! neither end does, or when the neighbour becomes unreachable. Some items then arrive twice by
//! different routes, which is harmless because merging is idempotent.
//!
//! [`BackupHubs::update`] ties the steps together:
//!
//! | file | step |
//! |---|---|
//! | `receive.rs` | record what the other nodes say |
//! | `choice.rs` | choose the node above, and the bridges |
//! | `links.rs` | open and close backup links to match |
//! | `deferrals.rs` | defer large items that a slow link may yet deliver |
//! | `scope.rs` | work out who is still missing |
//! | `news.rs` | tell the neighbours |

mod choice;
mod deferrals;
mod links;
mod news;
mod receive;
mod scope;

use std::time::Duration;

use super::is_due;
use super::neighbours::{Neighbours, PARENT};
use super::search::{Role, Search, Situation};
use crate::event::Events;
use crate::item::{Item, Ranges};
use crate::link::{ROOT_GROUP, Reach};
use crate::time::Instant;
use deferrals::Deferrals;
use news::NEWS_DELAY;

/// How long a search waits for its first round in a busy cluster, where the missing nodes notice
/// the fault and search for themselves.
const BUSY_DELAY: Duration = Duration::from_millis(2500);

/// Where this node is attached, and what it tells its neighbours about that.
#[derive(Clone, Debug, Default)]
pub(super) struct BackupHubs {
    /// The index of the neighbour above this node: its parent or backup hub. `None` for the root,
    /// and for a node that `is_first`.
    above: Option<usize>,
    /// Whether this node has lost its parent and has no backup hub.
    is_first: bool,
    /// This node's groups, and the nodes that those below it should search for.
    reach: Reach,
    /// This node's unreachable children, and theirs.
    lost: Ranges,
    /// The nodes that need a backup link to this node, or to one below it.
    adopted: Ranges,
    deferrals: Deferrals,
    search: Search,
    /// When to choose the links again, because something has changed.
    update_at: Option<Instant>,
}

impl BackupHubs {
    pub(super) fn new(neighbours: &Neighbours<impl Item>) -> BackupHubs {
        BackupHubs {
            above: neighbours.parent().map(|_| PARENT),
            ..BackupHubs::default()
        }
    }

    pub(super) fn above(&self) -> Option<usize> {
        self.above
    }

    /// The neighbour above this node, unless that is its parent.
    fn backup_hub(&self) -> Option<usize> {
        self.above.filter(|above| *above != PARENT)
    }

    /// Whether this node stands in for the root: it reaches no earlier node, and no bridge does.
    pub(super) fn is_acting_hub(&self) -> bool {
        self.is_first && !self.reach.includes_root() && !self.search.is_in_stages()
    }

    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        let timers = [self.update_at, self.search.poll_timeout()];
        timers.into_iter().flatten().min()
    }

    /// Makes the next [`update`](BackupHubs::update) choose the links again.
    pub(super) fn update_soon(&mut self, now: Instant) {
        self.update_at = Some(now);
    }

    /// Chooses the backup links, and sends the probes that are due. Runs at the end of each turn.
    /// The cluster `is_busy` if items have been arriving steadily.
    pub(super) fn update(
        &mut self,
        now: Instant,
        neighbours: &mut Neighbours<impl Item>,
        is_busy: bool,
        events: &mut Events,
    ) {
        if !is_due(self.poll_timeout(), now) {
            return;
        }
        self.update_at = None;

        // Decide where this node is attached, using only links that still work.
        neighbours
            .probes
            .forget_outdated(now, |position| self.search.is_in_scope(position));
        links::close_unreachable(neighbours);
        self.choose_above(now, neighbours);
        let choice = self.choose_links(now, neighbours);
        links::set_needed(neighbours, &choice.needed, events);
        self.deferrals.update(now, neighbours);

        // Work out whom this node searches for, and which of those it leaves to the nodes below.
        let lost = self.find_lost(now, neighbours);
        let scope = self.find_scope(neighbours, choice.guide, &lost);
        let is_adopted = scope::find_adopted(neighbours);
        let reach = Reach {
            unreached: scope::find_unreached(neighbours, &scope, &is_adopted),
            ..choice.reach
        };

        // Tell the neighbours what has changed.
        let has_new_group = reach.group != self.reach.group || reach.joined != self.reach.joined;
        self.announce(now, neighbours, &reach, &lost, has_new_group);
        self.announce_adopted(now, neighbours, &is_adopted);
        self.reach = reach;
        self.lost = lost;

        // Search for whoever is missing. The replies will trigger another update.
        let situation = Situation {
            has_new_group,
            uses_backup: self.reach.group != ROOT_GROUP || self.backup_hub().is_some(),
            delay: self.search_delay(neighbours, is_busy),
        };
        self.search.set_scope(now, scope, situation);
        self.search.handle_timeout(now, neighbours, self.role());
    }

    /// How long the search waits after a change, in case others make its probes unnecessary.
    fn search_delay(&self, neighbours: &Neighbours<impl Item>, is_busy: bool) -> Duration {
        let Some(parent) = neighbours.parent() else {
            return Duration::ZERO;
        };

        if is_busy {
            BUSY_DELAY
        } else if self.reach.group != ROOT_GROUP {
            // The group's first node starts with everybody in its scope, and strikes off those that
            // reply. Wait one round trip for the replies, and then for the news to get here.
            parent.link.loss_delay() + NEWS_DELAY
        } else {
            Duration::ZERO
        }
    }

    fn role(&self) -> Role {
        if self.reach.includes_root() {
            Role::Connected
        } else if self.is_acting_hub() {
            Role::First
        } else {
            Role::CutOff
        }
    }
}
