//! Receiving: what a segment from a neighbour means to each gossip mechanism.
//!
//! The link sees the segment first, and deals with offsets and acks. The items and any digest are
//! left to the caller, which owns the node's state.

use std::time::Duration;

use super::link_kind::LinkKind;
use super::neighbours::Neighbour;
use super::{Delivery, Gossip};
use crate::event::{Event, Events, SyncCause};
use crate::item::{Item, Route};
use crate::link::{LinkError, Segment, SegmentEffects};
use crate::time::Instant;

impl<I: Item> Gossip<I> {
    /// Handles a segment from node `src`, except for its items. The caller merges the items, and
    /// passes the new ones to [`spread`](Gossip::spread) with the returned [`Delivery`].
    ///
    /// Returns `None` for a stale segment, which comes from an earlier incarnation of its sender.
    /// Its items must not be merged. It triggers one ack.
    ///
    /// # Errors
    ///
    /// If `src` is not another node or the segment is invalid. Its items must not be merged, and
    /// nothing has changed.
    pub fn handle_segment(
        &mut self,
        now: Instant,
        src: &str,
        segment: &Segment<I>,
        events: &mut Events,
    ) -> Result<Option<Delivery>, String> {
        let from = self.neighbours.find_or_add(src)?;
        let neighbour = self.neighbours.touch(from);
        let is_first_contact = !neighbour.link.has_contact();

        // The link goes first, so that nothing else sees a stale or invalid segment.
        let effects = match neighbour.link.handle_segment(now, segment) {
            Ok(effects) => effects,
            Err(LinkError::StaleSegment { epoch, .. }) => {
                let peer = src.to_owned();
                events.push(Event::StaleSegment { peer, epoch });
                return Ok(None);
            }
            Err(LinkError::Wrong(text)) => return Err(text),
        };
        record_sync_cause(neighbour, segment, effects, is_first_contact);
        self.handle_link_effects(now, from, segment, effects, events);

        // Any segment is a sign of life. A delta from the parent also announces the parent's next
        // flush, and the sender of a digest can be the source to catch up from (`catch_up.rs`).
        self.detector
            .handle_segment(now, from, segment, &mut self.neighbours);
        if self.neighbours[from].is_tree_parent() && !segment.items.is_empty() {
            let trip = self.neighbours[from].link.round_trip();
            self.batches.handle_parent_flush(now, segment, trip);
        }
        if self.neighbours.is_in_tree(from) && segment.digest {
            self.catch_up.handle_digest(from, &mut self.neighbours);
        }

        // If the sender is looking for a backup hub, this node's parent may be down too.
        let doubt = self.backup_hubs.handle_segment(
            now,
            &mut self.neighbours,
            from,
            segment,
            effects.restarted,
        );
        if let Some(doubt) = doubt {
            self.detector.handle_doubt(now, doubt, &mut self.neighbours);
        }

        // The sender may ask this node to check on it if it falls silent (`watch.rs`). This comes
        // last, because the previous step may have opened or closed the link.
        let should_watch = segment.watch && self.neighbours[from].kind.is_open();
        self.neighbours[from].link.watch(now, segment, should_watch);

        Ok(Some(Delivery {
            from,
            waited: Duration::from_millis(segment.waited),
            trip: effects.trip.unwrap_or_default(),
        }))
    }

    /// Acts on what the link has learned from a segment: that either end has restarted, that a
    /// suspect is back, or how long a round trip takes.
    fn handle_link_effects(
        &mut self,
        now: Instant,
        from: usize,
        segment: &Segment<I>,
        effects: SegmentEffects,
        events: &mut Events,
    ) {
        let is_in_tree = self.neighbours.is_in_tree(from);
        if effects.restarted {
            let peer = self.neighbours[from].id.clone();
            events.push(Event::Restarted { peer });
        }

        // One suspect has recovered, so the whole network may have healed.
        if effects.healthy && is_in_tree {
            let peer = self.neighbours[from].id.clone();
            events.push(Event::Healthy { peer });
            self.suspects.probe_all(now, &mut self.neighbours);
        }

        // Without a journal, a node learns of its own restart only from its neighbours. If a tree
        // neighbour holds extra items, they came from an earlier incarnation of this node. On a
        // backup link they may have come from other nodes, so only the segment's epoch counts.
        let link = &self.neighbours[from].link;
        let had_earlier_incarnation = effects.knew_earlier_incarnation
            && (is_in_tree || !link.is_for_this_incarnation(segment));
        if had_earlier_incarnation {
            self.catch_up
                .handle_earlier_incarnation(&mut self.neighbours);
        }

        if let Some(trip) = effects.trip {
            self.batches.handle_sample(trip);
            self.detector.handle_sample(from, &mut self.neighbours);
        }
    }

    /// Whether the link to neighbour `from` is waiting for the digest that just arrived. If so,
    /// pass the missing items to [`queue_missing_items`](Gossip::queue_missing_items).
    pub fn needs_digest(&self, from: usize) -> bool {
        let is_ready = !self.neighbours.is_in_tree(from) || self.catch_up.may_sync_with(from);
        // A closed backup link carries no items, though late digests may still arrive on it.
        let Neighbour { kind, link, .. } = &self.neighbours[from];
        is_ready && kind.is_open() && link.needs_digest()
    }

    /// Handles the hash of an [awaited](Gossip::needs_digest) digest that differs from this node's.
    pub(crate) fn handle_mismatch(&mut self, now: Instant, from: usize) {
        self.begin_comparison(now, from);
        self.neighbours[from].link.handle_mismatch(now);
    }

    /// Records that neighbour `from` has asked for this node's whole digest.
    pub(crate) fn owe_whole_digest(&mut self, from: usize) {
        self.neighbours[from].link.owe_whole_digest();
    }

    /// Lets a link send recent and new items while it compares hashes.
    pub(super) fn begin_comparison(&mut self, now: Instant, index: usize) {
        let Neighbour { link, position, .. } = &mut self.neighbours[index];
        link.begin_comparison(self.recent.items_for(now, *position));
    }

    /// Queues the items that neighbour `to` is missing. From now on its link accepts new items too.
    ///
    /// Items that normally only spread downwards may go up here, so a hub that lost its state
    /// recovers them from below.
    pub fn queue_missing_items(&mut self, now: Instant, to: usize, mut items: Vec<I>) {
        let neighbour = &mut self.neighbours[to];
        items.retain(|item| match item.route() {
            Route::Down(_) => neighbour.is_on_route(Route::All),
            route => neighbour.is_on_route(route),
        });

        // Items that are missing across a backup link were held up by a failover, so they will be
        // marked as late.
        neighbour.has_missing_items = neighbour.kind != LinkKind::Tree && !items.is_empty();
        neighbour.link.queue_missing_items(now, items);

        // No digest covers the items that are addressed to a single node, so they were set aside.
        for item in neighbour.delayed.drain(..) {
            neighbour.link.push(item);
        }
        neighbour.link.release();
    }
}

/// Records why a segment has led to an exchange of digests, if it has. The cause is only for the
/// log, and is written when this node's digest is sent.
fn record_sync_cause<I: Item>(
    neighbour: &mut Neighbour<I>,
    segment: &Segment<I>,
    effects: SegmentEffects,
    is_first_contact: bool,
) {
    if !neighbour.link.needs_sync() {
        return;
    }

    if effects.restarted {
        neighbour.sync_cause = Some(SyncCause::Restart);
    } else if segment.digest && segment.probe {
        neighbour.sync_cause = Some(SyncCause::Requested);
    } else if is_first_contact && effects.knew_earlier_incarnation {
        neighbour.sync_cause = Some(SyncCause::EarlierIncarnation);
    } else if effects.healthy && neighbour.kind == LinkKind::Tree {
        neighbour.sync_cause = Some(SyncCause::Recovery);
    }
}
