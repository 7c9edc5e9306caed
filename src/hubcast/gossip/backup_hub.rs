//! Backup hubs: how values spread while a hub is unresponsive.
//!
//! A node whose parent is unresponsive uses another node as its *backup hub*. No election is
//! needed, because every node searches the node list from `init` in the same order. *Earlier* and
//! *later* refer to this order.
//!
//! 1. The node probes the earlier nodes: one, then two more, then four more. The first to reply is
//!    its backup hub until its parent recovers.
//! 2. If no earlier node replies, it probes all later nodes and becomes the backup hub of those
//!    that reply. This gives each side of a partition a hub.
//! 3. A node that becomes a backup hub alerts all later nodes with a probe. Otherwise a node with
//!    nothing to send would not notice that its parent is down.
//! 4. Meanwhile the node and its parent probe each other as [suspects](super::recovery). When the
//!    parent replies, the node leaves its backup hub. If the backup hub fails first, the node
//!    searches again.
//!
//! One timeout marks a hub as unresponsive. On an unmeasured link that timeout is a conservative
//! guess, which a ping or the [handover](super::handover) cuts short.
//!
//! For example, if n0, the hub of 25 nodes, is down, n5 probes n1, then n2 and n3, then n4, and
//! finally n6 to n24.
//!
//! **Backup links** connect nodes that are not neighbours in the tree. A probe costs one ack, not a
//! digest. When the other node replies, the link opens and both ends exchange digests, as after a
//! restart. Every segment on the link states whether its sender needs the link (`need`). The link
//! closes when neither end needs it, or when the neighbour becomes suspect.
//!
//! Backup links carry items like any other link: each item goes to every neighbour except its
//! sender. Some arrive twice by different routes, which is harmless because merging is idempotent.

use super::link_kind::{LinkKind, Need};
use super::neighbours::Neighbours;
use crate::event::{Event, Events, SyncCause};
use crate::item::Item;
use crate::link::{self, Segment};
use crate::time::Instant;

/// This node's search for a backup hub, and its role as one.
#[derive(Clone, Debug, Default)]
pub(super) struct BackupHubs {
    /// Whether this node's parent is unreachable.
    needs_backup: bool,
    /// Whether this node is the backup hub of a later node.
    is_backup_hub: bool,
    /// When to probe the next group of candidates; `None` if not searching.
    search_at: Option<Instant>,
    /// The search has probed every node before this position.
    searched: usize,
}

impl BackupHubs {
    /// Whether this node's parent is unreachable.
    pub(super) fn needs_backup(&self) -> bool {
        self.needs_backup
    }

    /// Whether this node is a backup hub with no reachable hub above it.
    pub(super) fn is_acting_hub(&self) -> bool {
        self.is_backup_hub && self.search_at.is_some()
    }

    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        self.search_at
    }

    /// Searches for a backup hub if necessary, and releases unneeded links. Runs at the end of each
    /// turn.
    pub(super) fn update(&mut self, now: Instant, neighbours: &mut Neighbours<impl Item>) {
        let needs_backup = neighbours
            .parent()
            .is_some_and(|hub| hub.link.is_unreachable());
        let is_search_due = self.search_at.is_some_and(|at| at <= now);
        let is_backup_touched = neighbours
            .touched()
            .range(neighbours.backup_indices())
            .next()
            .is_some();
        if needs_backup == self.needs_backup && !is_search_due && !is_backup_touched {
            return;
        }
        self.needs_backup = needs_backup;

        let backup_hub = find_backup_hub(neighbours);
        for index in neighbours.backup_indices() {
            let neighbour = &mut neighbours[index];
            let LinkKind::Backup(backup) = &mut neighbour.kind else {
                continue;
            };
            let link = &mut neighbour.link;
            // Without a backup hub, this node needs every link that it can open.
            let is_useful = needs_backup && backup_hub.is_none_or(|hub| hub == index);
            if backup.is_open() && link.is_suspect() {
                // The neighbour is unresponsive, so the link is useless to both ends.
                backup.release();
                backup.peer_need.suspend();
                link.close();
                if is_useful {
                    // The neighbour may be missing an item, so this node keeps trying.
                    backup.is_opening = true;
                    link.probe_before_sync();
                }
            } else if backup.is_wanted() && !is_useful {
                let was_needed = backup.own_need.is_active();
                backup.release();
                if !backup.is_open() {
                    link.close();
                }
                if was_needed {
                    // The ack tells the neighbour that the link is no longer needed.
                    link.ack_immediately();
                }
            } else {
                continue;
            }
            neighbours.touch(index);
        }

        if let Some(hub) = backup_hub.filter(|_| needs_backup) {
            // The link may be open at this end only, if the message that closed it was dropped.
            neighbours.touch(hub).link.begin_watch(now);
        }

        let was_backup_hub = self.is_backup_hub;
        self.is_backup_hub = is_needed_by_later_node(neighbours);
        if self.is_backup_hub && !was_backup_hub {
            self.alert_later_nodes(neighbours);
        }

        if !needs_backup || backup_hub.is_some() {
            self.search_at = None;
        } else if self.search_at.is_none_or(|at| at <= now) {
            self.continue_search(now, neighbours);
        }
    }

    /// Probes all later nodes until they reply, prompting each to check on its parent. If this node
    /// needs a backup hub itself, it also opens backup links to them.
    pub(super) fn alert_later_nodes(&self, neighbours: &mut Neighbours<impl Item>) {
        for position in neighbours.own_position() + 1..neighbours.ids().len() {
            if neighbours.at(position).is_none_or(|n| !n.kind.is_open()) {
                self.open_link(position, neighbours);
            }
        }
    }

    /// Probes the next group of nodes in the search for a backup hub, and schedules the group
    /// after that.
    ///
    /// After the last group the search starts again, because a node that did not reply may be
    /// reachable by then.
    fn continue_search(&mut self, now: Instant, neighbours: &mut Neighbours<impl Item>) {
        let (own, nodes) = (neighbours.own_position(), neighbours.ids().len());
        let hub = neighbours[0].position;
        let is_new_search = self.search_at.is_none() || self.searched == nodes;
        let start = if is_new_search {
            // Skip the parent, which is usually the first node.
            usize::from(hub == 0)
        } else {
            self.searched
        };
        // Groups double in size until they reach this node; all later nodes form the last group.
        let end = if start < own {
            own.min((start * 2).max(1))
        } else {
            nodes
        };
        for position in (start..end).filter(|position| ![own, hub].contains(position)) {
            self.open_link(position, neighbours);
        }
        let pause = if end < nodes {
            neighbours[0].link.loss_delay()
        } else {
            link::BACKOFF_CAP
        };
        self.searched = end;
        self.search_at = Some(now + pause);
    }

    /// Opens a backup link to the node at `position`: immediately if that node already needs it,
    /// otherwise once it replies to a probe.
    fn open_link(&self, position: usize, neighbours: &mut Neighbours<impl Item>) {
        let name = neighbours.ids()[position].clone();
        let Ok(index) = neighbours.find_or_add(&name) else {
            return;
        };
        let neighbour = &mut neighbours[index];
        let LinkKind::Backup(backup) = &mut neighbour.kind else {
            return;
        };
        if backup.is_wanted() {
            return;
        }
        if backup.is_open() {
            backup.own_need.start();
        } else {
            // This sends only a probe. The digest follows when the node replies.
            backup.is_opening = self.needs_backup;
            backup.is_alerting = !self.needs_backup;
            neighbour.link.probe_before_sync();
        }
        neighbours.touch(index);
    }
}

/// Opens or closes a backup link after a segment has arrived on it. Does nothing on a tree
/// link.
///
/// If the neighbour starts needing the link, or an earlier node sends a probe, the shared hub may
/// be down, so this node pings its parent.
pub(super) fn update_link<I: Item>(
    neighbours: &mut Neighbours<I>,
    from: usize,
    segment: &Segment<I>,
    has_restarted: bool,
    events: &mut Events,
) {
    let own_position = neighbours.own_position();
    let neighbour = &mut neighbours[from];
    let LinkKind::Backup(backup) = &mut neighbour.kind else {
        return;
    };
    let link = &mut neighbour.link;
    let was_open = backup.is_open();
    if has_restarted {
        // A new incarnation starts again with version 0.
        backup.peer_need = Need::default();
    }
    let is_new_need = backup.peer_need.update(segment.need);
    // Only a segment addressed to this incarnation can answer its probe.
    let is_reply = link.is_for_this_incarnation(segment);
    backup.is_alerting &= !is_reply;
    if backup.is_opening && is_reply {
        backup.is_opening = false;
        backup.own_need.start();
        events.push(Event::StandIn(neighbour.id.clone()));
    }
    let is_open = backup.is_open();
    if is_open && !was_open {
        // Both ends exchange digests first.
        link.request_digest();
        neighbour.sync_cause.get_or_insert(SyncCause::NewLink);
    } else if was_open && !is_open {
        link.close();
    } else if !is_open && !backup.is_opening && !backup.is_alerting {
        // A closed link replies to probes but keeps no other state.
        link.close();
        if !segment.missing.is_empty() {
            // The neighbour's end is still open and waiting for items.
            link.ack_immediately();
        }
    } else if !is_open && !link.is_suspect() {
        // A late segment for an earlier incarnation has replaced the probe with a digest, which a
        // closed link does not send.
        link.probe_before_sync();
    }
    let is_alert = !was_open && segment.probe && neighbour.position < own_position;
    if (is_new_need || is_alert) && neighbours.parent().is_some() {
        neighbours.touch(0).link.ping();
    }
}

/// The neighbour that serves as this node's backup hub: a responsive earlier node with an open
/// link.
fn find_backup_hub(neighbours: &Neighbours<impl Item>) -> Option<usize> {
    neighbours.backup_indices().find(|&index| {
        let neighbour = &neighbours[index];
        let is_earlier = neighbour.position < neighbours.own_position();
        is_earlier && neighbour.kind.is_open() && !neighbour.link.is_suspect()
    })
}

/// Whether a later node uses this one as its backup hub.
fn is_needed_by_later_node(neighbours: &Neighbours<impl Item>) -> bool {
    neighbours.all()[neighbours.backup_indices()]
        .iter()
        .any(|neighbour| {
            let is_later = neighbour.position > neighbours.own_position();
            is_later && neighbour.kind.is_needed_by_peer()
        })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::Config;
    use crate::event::Level;
    use crate::gossip::Gossip;

    #[test]
    fn late_segment_for_an_old_incarnation_does_not_stop_probing() {
        for digest in [false, true] {
            assert_eq!(probes_around_a_late_segment(digest), [0, 100]);
        }
    }

    /// Returns the times at which a root probes the leaf of an unresponsive hub. A late segment
    /// from the leaf, optionally with a `digest`, arrives at 100 ms.
    fn probes_around_a_late_segment(digest: bool) -> Vec<u64> {
        let config = Config {
            epoch: 10,
            hubs: Some(2),
            ..Config::default()
        };
        let ids = ["n0", "n1", "n2", "n3"].map(String::from);
        let mut gossip = Gossip::<i64>::new(&config, Instant::ZERO, "n0", &ids).unwrap();
        let events = &mut Events::new(Level::Error);
        // The root is not a neighbour of the other hub's leaf, n3.
        gossip.backup_hubs.alert_later_nodes(&mut gossip.neighbours);
        let late = Segment {
            epoch: 3,
            peer: 9,
            una: 0,
            offset: 0,
            items: Vec::new(),
            ack: 0,
            ts: None,
            echo: None,
            held: 0,
            waited: 0,
            next: None,
            digest,
            end: None,
            need: 0,
            watch: false,
            missing: Vec::new(),
            probe: false,
        };
        let mut probes = Vec::new();
        for millis in [0, 100, 200] {
            let now = Instant::from_millis(millis);
            if millis == 100 {
                let handled = gossip.handle_segment(now, "n3", &late, events);
                let delivery = handled.unwrap().unwrap();
                if digest && gossip.needs_digest(delivery.from) {
                    gossip.queue_missing_items(now, delivery.from, Vec::new());
                }
            }
            gossip.end_turn(now, events);
            while let Some((peer, segment)) = gossip.poll_transmit(events) {
                probes.extend((peer == "n3" && segment.probe).then_some(millis));
            }
        }
        probes
    }
}
