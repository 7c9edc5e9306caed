//! Transmitting: after a turn, the caller collects the segments that the links have to send.
//!
//! A link builds each segment from its items and acks. Gossip adds what a single link cannot know:
//! the flush schedule, the need for a backup link, and the request to watch this node.

use super::Gossip;
use super::link_kind::LinkKind;
use super::neighbours::{Neighbour, PARENT};
use super::schedule::Announcement;
use crate::event::{Event, Events};
use crate::item::Item;
use crate::link::{DigestForm, Segment};

impl<I: Item> Gossip<I> {
    /// The next segment to send, and its destination.
    pub fn poll_transmit(&mut self, events: &mut Events) -> Option<(&str, Segment<I>)> {
        let announcement = self.batches.announcement(self.now);

        // A link may have several segments, so it stays first in line until it has none.
        while let Some(index) = self.neighbours.next_to_poll() {
            if let Some(mut segment) = self.poll_link(index, announcement, events) {
                let neighbour = &self.neighbours[index];
                segment.reach = self.backup_hubs.reach_for(self.now, index, neighbour);
                return Some((&neighbour.id, segment));
            }
            self.finish_polling(index);
        }

        self.neighbours.forget_unused(self.now);
        None
    }

    /// Takes the next segment from one link, and fills in gossip's fields. `announcement` tells
    /// children when their items must arrive for the next flush.
    fn poll_link(
        &mut self,
        index: usize,
        announcement: Option<Announcement>,
        events: &mut Events,
    ) -> Option<Segment<I>> {
        let neighbour = &mut self.neighbours[index];
        let may_send_digest = match neighbour.kind {
            LinkKind::Tree => self.catch_up.may_sync_with(index),
            LinkKind::Backup(backup) => backup.is_open(),
        };

        // A segment does not say why it is sent, so compare it with the link's earlier state.
        let link = &mut neighbour.link;
        let retransmitted_before = link.stats().retransmitted;
        let first_unsent_offset = link.nxt();
        let had_items_to_ack = link.has_new_items();
        let mut segment = link.poll_transmit(self.now, may_send_digest)?;
        let is_retransmission = link.stats().retransmitted > retransmitted_before;
        let has_fresh_items = segment.items_end() > first_unsent_offset;
        let is_standalone_ack = had_items_to_ack && segment.items.is_empty();

        // A delta carries the times that its receiver needs to schedule its own flush.
        if !segment.items.is_empty() {
            let is_late = neighbour.has_missing_items || is_retransmission;
            neighbour.has_missing_items = false;
            segment.waited = self.batches.waited(self.now, neighbour, is_late);
            if neighbour.is_child() {
                segment.next_flush = announcement.map(Announcement::as_millis);
            }
        }

        // Say whether this node needs the link (`link_kind.rs`), and whether it wants to be watched
        // (`watch.rs`). Every segment repeats both, so the next one makes up for a dropped one.
        segment.need = neighbour.kind.need();
        segment.watch = if neighbour.kind.is_open() {
            self.watch.ask(index, is_standalone_ack || segment.digest)
        } else {
            false
        };

        if has_fresh_items {
            self.detector.handle_items_sent(self.now, index);
        }
        log_segment(neighbour, &segment, is_retransmission, events);
        Some(segment)
    }

    /// Decides how to send a digest of `bytes` bytes with the segment that
    /// [`poll_transmit`](Gossip::poll_transmit) has just returned.
    pub(crate) fn choose_digest_form(&mut self, bytes: usize) -> DigestForm {
        let Some(index) = self.neighbours.next_to_poll() else {
            return DigestForm::default();
        };
        let form = self.neighbours[index].link.choose_digest_form(bytes);
        if form.is_hash {
            self.begin_comparison(self.now, index);
        }

        // The neighbour's digest is about as long, and takes time to compute even if only its hash
        // is sent.
        self.neighbours[index].link.record_digest(bytes);
        if self.neighbours.is_in_tree(index) {
            return form;
        }

        // On a new link, the neighbour may also hold far more than this node does.
        self.neighbours[index].link.allow_ack_delay(self.now);

        // Whole digests on backup links hold up the traffic with the parent too. That could make
        // the parent look dead, triggering even more digests.
        if (!form.is_hash || form.wants_whole) && self.neighbours.parent().is_some() {
            let parent = &mut self.neighbours[PARENT].link;
            parent.expect_congestion(self.now, bytes);
        }
        form
    }

    /// Updates the timer of a link with nothing more to send, and clears its suspect status if the
    /// neighbour has replied.
    fn finish_polling(&mut self, index: usize) {
        self.neighbours.finish_polling(index);
        if !self.neighbours[index].link.is_suspect() {
            self.suspects.remove(self.now, index);
        }

        let is_hub = self.children() > 0 || self.backup_hubs.is_acting_hub();
        self.suspects.schedule_probe(self.now, is_hub);
    }
}

/// Logs what is unusual about an outgoing segment: a retransmission, a digest or a gap report.
fn log_segment<I: Item>(
    neighbour: &mut Neighbour<I>,
    segment: &Segment<I>,
    is_retransmission: bool,
    events: &mut Events,
) {
    let peer = &neighbour.id;
    if is_retransmission {
        events.push(Event::Retransmitted {
            peer: peer.clone(),
            offset: segment.offset,
            items: segment.items.len(),
            cause: neighbour.link.retransmit_cause(),
        });
    }

    if segment.digest {
        events.push(Event::Sync {
            peer: peer.clone(),
            cause: neighbour.sync_cause.take().unwrap_or_default(),
        });
    }

    if let Some(&(offset, _)) = segment.missing.first() {
        events.push(Event::Gap {
            peer: peer.clone(),
            offset,
            gaps: segment.missing.len(),
        });
    }
}
