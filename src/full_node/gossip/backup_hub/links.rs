//! Opening and closing backup links. A link is open while at least one end [needs](Need) it.
//!
//! A node needs the links that `choice.rs` has picked: to its backup hub, and across its bridges.

use crate::event::{Event, Events, SyncCause};
use crate::gossip::link_kind::{LinkKind, Need};
use crate::gossip::neighbours::{Neighbour, Neighbours};
use crate::item::Item;
use crate::link::Segment;

/// Closes the backup links to unreachable neighbours, except those that may only be slow.
pub(super) fn close_unreachable(neighbours: &mut Neighbours<impl Item>) {
    let own_position = neighbours.own_position();
    for index in neighbours.backup_indices() {
        let neighbour = &mut neighbours[index];
        if let LinkKind::Backup(backup) = &mut neighbour.kind
            && neighbour.contact.unreachable_since.is_some()
            && !neighbour.contact.may_be_slow
        {
            // The neighbour may be alive and still need the link. Its next segment then reopens it.
            backup.own_need.end();
            backup.peer_need.suspend();

            // From now on, the search treats it like a node that it has never probed.
            neighbour.contact.unreachable_since = None;
            let position = neighbour.position;
            neighbours.probes.forget(position);

            let was_open = true;
            neighbours.touch(index).apply_needs(was_open, own_position);
        }
    }
}

/// Makes this node need the backup links with the `needed` indices, and no others. A link that
/// may only be slow stays as it is: closing it would discard the transfer that holds it up.
pub(super) fn set_needed(
    neighbours: &mut Neighbours<impl Item>,
    needed: &[usize],
    events: &mut Events,
) {
    let own_position = neighbours.own_position();
    for index in neighbours.backup_indices() {
        let Neighbour { kind, contact, .. } = &neighbours[index];
        if needed.contains(&index) != kind.is_needed() && !contact.may_be_slow {
            neighbours
                .touch(index)
                .toggle_own_need(own_position, events);
        }
    }
}

impl<I: Item> Neighbour<I> {
    /// Starts or ends this node's need for a backup link, and tells the neighbour.
    fn toggle_own_need(&mut self, own_position: usize, events: &mut Events) {
        let LinkKind::Backup(backup) = &mut self.kind else {
            return;
        };
        let was_open = backup.is_open();

        if backup.own_need.is_active() {
            backup.own_need.end();
        } else {
            backup.own_need.start();
            events.push(Event::BackupLink {
                peer: self.id.clone(),
            });
        }
        self.apply_needs(was_open, own_position);

        // Any segment carries the new need. A link that has just opened sends its digest anyway.
        if was_open {
            self.link.ack_immediately();
        }
    }

    /// Opens or closes a backup link as the neighbour's segment asks. Returns whether the neighbour
    /// has just started to need it.
    pub(super) fn handle_peer_need(
        &mut self,
        segment: &Segment<I>,
        has_restarted: bool,
        own_position: usize,
    ) -> bool {
        let LinkKind::Backup(backup) = &mut self.kind else {
            return false;
        };
        let was_open = backup.is_open();

        if has_restarted {
            // A new incarnation starts again with version 0.
            backup.peer_need = Need::default();
        }
        let is_newly_needed = backup.peer_need.update(segment.need);
        self.apply_needs(was_open, own_position);

        // A gap report shows that the neighbour's end is still open and waiting for items. The ack
        // tells it that this node no longer needs the link.
        if !self.kind.is_open() && !segment.missing.is_empty() {
            self.link.ack_immediately();
        }
        is_newly_needed
    }

    /// Opens or closes a backup link after a change of needs, and decides which end is the parent.
    fn apply_needs(&mut self, was_open: bool, own_position: usize) {
        if !self.kind.is_open() {
            // A closed link replies to probes but keeps no other state.
            self.link.close();
        } else if !was_open {
            // Neither end knows which items the other has.
            self.link.request_digest();
            self.sync_cause.get_or_insert(SyncCause::NewLink);
        }

        // The end that needs the link acts as the child. In a tie, the later node does.
        let is_parent = if self.kind.is_needed() == self.kind.is_needed_by_peer() {
            self.position < own_position
        } else {
            self.kind.is_needed()
        };
        if self.is_parent != is_parent {
            self.is_parent = is_parent;
            // A node has one batch for parents and one for children (`gossip/batches.rs`). This
            // link has just moved from one to the other, so the flush that its queued items were
            // waiting for would skip it. Send them now.
            self.link.release();
        }
    }
}
