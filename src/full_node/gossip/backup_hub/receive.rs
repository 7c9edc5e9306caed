//! What a segment reveals about its sender: its group, whether the link to it works, and whether it
//! is searching.

use super::BackupHubs;
use super::choice::needs_bridge;
use crate::gossip::detector::Doubt;
use crate::gossip::link_kind::LinkKind;
use crate::gossip::neighbours::Neighbours;
use crate::gossip::search;
use crate::item::Item;
use crate::link::{ROOT_GROUP, Segment};
use crate::time::Instant;

impl BackupHubs {
    /// Handles a segment, after its link has: records what it says about the sender, and opens or
    /// closes a backup link as the sender asks. Returns any reason to check on the node above.
    pub(in super::super) fn handle_segment<I: Item>(
        &mut self,
        now: Instant,
        neighbours: &mut Neighbours<I>,
        from: usize,
        segment: &Segment<I>,
        has_restarted: bool,
    ) -> Option<Doubt> {
        let own_position = neighbours.own_position();
        let neighbour = &mut neighbours[from];
        let position = neighbour.position;
        let old_kind = neighbour.kind;

        // A probe asks for nothing but a reply, and a reply echoes a timestamp from this node. On a
        // closed link, they are part of a search.
        let is_probe = segment.probe && segment.items.is_empty() && !segment.digest;
        let is_reply = segment.echo.is_some() && neighbour.link.is_for_this_incarnation(segment);
        let is_search_probe = is_probe && !is_reply && !old_kind.is_open();
        let is_search_reply = is_reply && !old_kind.is_open();

        let is_newly_needed = neighbour.handle_peer_need(segment, has_restarted, own_position);

        // Any news about the sender may change which links are best.
        neighbour.contact.heard_at = now;
        if neighbour.contact.reach != segment.reach || neighbour.kind != old_kind || is_search_reply
        {
            neighbour.contact.reach = segment.reach.clone();
            self.update_soon(now);
        }
        if neighbour.kind.is_needed_by_peer() {
            let until = neighbour.contact.defer_until();
            neighbour.link.defer_large_items(now, until);
        }
        if is_reply && old_kind != LinkKind::Tree {
            neighbours.probes.record_reply(now, position);
        }

        // Nodes only search after a fault, which may have hit this node unnoticed.
        if is_search_probe || is_newly_needed {
            self.handle_searcher(now, neighbours, from);
            Some(Doubt::Alert)
        } else if is_probe && neighbours[from].is_below() {
            Some(Doubt::Routine)
        } else {
            None
        }
    }

    /// Probes a searching node in return, if it could be this node's backup hub or bridge. Its own
    /// segment shows only that the link works one way.
    fn handle_searcher(
        &mut self,
        now: Instant,
        neighbours: &mut Neighbours<impl Item>,
        from: usize,
    ) {
        let position = neighbours[from].position;
        let sender = &neighbours[from].contact.reach;

        // An earlier node that is cut off *offers* itself as a backup hub. If the parent turns out
        // to be down, this node will need it.
        let is_offer = sender.group != ROOT_GROUP && position < neighbours.own_position();
        if is_offer {
            self.search.handle_offer(position);
            self.update_soon(now);
        }

        // A possible bridge cannot be left to the rounds. The next may be far off, and it skips the
        // sender if this node's group still takes that for a member.
        let is_way_out = needs_bridge(&self.reach, sender);

        if (is_offer || is_way_out) && !neighbours.probes.was_just_probed(now, position) {
            search::probe(now, position, neighbours);
        }
    }
}
