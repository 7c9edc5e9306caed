//! How a node tells its neighbours about its groups, and about who is [missing](super::scope).
//!
//! Every segment carries a [`Reach`], so news needs no message of its own. A node only makes sure
//! that some segment goes out in time, by scheduling an ack.

use std::time::Duration;

use super::BackupHubs;
use crate::gossip::link_kind::LinkKind;
use crate::gossip::neighbours::{Neighbour, Neighbours};
use crate::gossip::reach;
use crate::item::{Item, Ranges};
use crate::link::Reach;
use crate::time::Instant;

/// How long news of a fault waits to piggyback on a delta.
pub(super) const NEWS_DELAY: Duration = Duration::from_millis(300);

/// How soon a neighbour must hear of a change.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Urgency {
    /// The news only saves some probes, so it can wait as long as any ack.
    Routine,
    /// Somebody has to start searching, so it waits for at most [`NEWS_DELAY`].
    Urgent,
}

impl BackupHubs {
    /// What to tell a neighbour. The nodes below hear whom they should search for. The parent hears
    /// only which descendants this node has lost. If it also got back the `unreached` that it sent
    /// down, the two would keep each other searching after the fault has ended.
    pub(in super::super) fn reach_for<I: Item>(
        &self,
        now: Instant,
        index: usize,
        neighbour: &Neighbour<I>,
    ) -> Reach {
        let unreached = match neighbour.kind {
            _ if neighbour.is_below() => self.reach.unreached.clone(),
            LinkKind::Tree => self.lost.clone(),
            LinkKind::Backup(_) => Ranges::default(),
        };
        let adopted = if self.above == Some(index) {
            self.adopted.clone()
        } else {
            Ranges::default()
        };

        Reach {
            group: self.reach.group,
            joined: self.reach.joined.clone(),
            unreached,
            adopted,
            deferral: self.deferrals.request(now, index, neighbour),
        }
    }

    /// Makes sure that the neighbours will hear of changes. Call it before storing the new `reach`,
    /// which concerns the nodes below, and the new `lost`, which concerns the parent.
    pub(super) fn announce(
        &self,
        now: Instant,
        neighbours: &mut Neighbours<impl Item>,
        reach: &Reach,
        lost: &Ranges,
        has_new_group: bool,
    ) {
        let news_for_parent = compare_missing(&self.lost, lost);
        let news_for_below = if has_new_group {
            Some(Urgency::Urgent)
        } else {
            compare_missing(&self.reach.unreached, &reach.unreached)
        };

        for index in neighbours.indices() {
            let neighbour = &neighbours[index];
            let news = if neighbour.is_below() {
                news_for_below
            } else if neighbour.kind == LinkKind::Tree {
                news_for_parent
            } else {
                None
            };

            // A suspect gets only probes, which carry the news anyway.
            if let Some(urgency) = news
                && !neighbour.link.is_suspect()
            {
                schedule_news(now, neighbours.touch(index), urgency);
            }
        }
    }

    /// Makes sure that the node above will hear whom this node has adopted. It is urgent only if
    /// somebody has been dropped, because the others must then look for that node again.
    pub(super) fn announce_adopted(
        &mut self,
        now: Instant,
        neighbours: &mut Neighbours<impl Item>,
        is_adopted: &[bool],
    ) {
        let adopted = reach::to_exact_ranges(is_adopted, neighbours.limits());
        if adopted != self.adopted
            && let Some(above) = self.above
        {
            let urgency = if adopted.covers(&self.adopted) {
                Urgency::Routine
            } else {
                Urgency::Urgent
            };
            schedule_news(now, neighbours.touch(above), urgency);
        }

        self.adopted = adopted;
    }
}

/// How urgent a change in a set of missing nodes is; `None` if there is no change.
fn compare_missing(old: &Ranges, new: &Ranges) -> Option<Urgency> {
    if old == new {
        None
    } else if old.covers(new) {
        Some(Urgency::Routine)
    } else {
        Some(Urgency::Urgent)
    }
}

/// Schedules an ack to carry the news, in case no other segment does so first.
fn schedule_news(now: Instant, neighbour: &mut Neighbour<impl Item>, urgency: Urgency) {
    neighbour.link.ack_soon(now);
    if urgency == Urgency::Urgent {
        neighbour.link.ack_by(now + NEWS_DELAY);
    }
}
