//! Handling a segment from the neighbour.
//!
//! One segment can say several things at once: which incarnation sent it, which of this node's
//! items have arrived, what the neighbour's next items are, and what it holds.
//! [`handle_segment`](Link::handle_segment) takes them in that order.

use super::*;

/// Why a link rejected a segment. The link is unchanged, except that a stale segment triggers an
/// ack.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LinkError {
    /// A [stale](crate::link#incarnations) segment: its epoch is lower than the neighbour's current
    /// one.
    StaleSegment {
        /// The epoch in the segment.
        epoch: u64,
        /// The neighbour's current epoch.
        peer: u64,
    },
    /// An *invalid* segment, which no correct neighbour could have sent, with an error message.
    Wrong(String),
}

/// What the [gossip](crate::gossip) layer, which owns the link, needs to know about a segment.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct SegmentEffects {
    /// This node had an earlier [incarnation](crate::node), that is, it has restarted. The
    /// neighbour remembers its epoch, or holds items that this node lacks.
    pub knew_earlier_incarnation: bool,
    /// The link was suspect and is now healthy.
    pub healthy: bool,
    /// The neighbour has restarted.
    pub restarted: bool,
    /// The round-trip sample, if the segment yielded one.
    pub trip: Option<Duration>,
}

/// What a segment has achieved. This decides whether it counts as a reply.
#[derive(Clone, Copy)]
struct Progress {
    /// It acknowledges items that were still in flight.
    has_new_ack: bool,
    /// It carries items that had not arrived before.
    has_new_items: bool,
    /// It is the digest that replies to a sync request.
    is_sync_reply: bool,
    /// It echoes the timestamp of an open probe, or a later one.
    is_probe_acked: bool,
}

impl<I: Item> Link<I> {
    /// Handles a segment from the neighbour. The caller must merge its items if and only if this
    /// returns `Ok`.
    ///
    /// # Errors
    ///
    /// [`LinkError`] if the segment is stale or invalid.
    pub(crate) fn handle_segment(
        &mut self,
        now: Instant,
        segment: &Segment<I>,
    ) -> Result<SegmentEffects, LinkError> {
        let addressee = self.addressee(segment);
        let is_current = addressee == Addressee::Current;
        self.validate(segment, addressee)?;
        let mut effects = self.update_peer_epoch(segment.epoch, addressee);
        self.stats.received += 1;

        if self.retry_at.is_some_and(|at| at < now) {
            // An overdue timer means this process was paused. An echo that arrived meanwhile would
            // measure the pause, so take no sample this turn.
            self.measured_at = Some(now);
        }

        // The outgoing stream: what has arrived, and what is lost. An ack or an echo means nothing
        // if either end has restarted in between.
        let mut has_new_ack = false;
        if is_current && !effects.restarted {
            effects.trip = self.sample_round_trip(now, segment);
            has_new_ack = self.handle_ack(segment, effects.trip);
            self.track_announcement_reply(segment);
        }
        if addressee != Addressee::Other {
            // A neighbour that does not know this node's epoch has received nothing, so even the
            // first flight may be lost.
            self.detect_losses(now, segment);
        }

        // The incoming stream: the neighbour's items and its digest.
        if self.is_syncing() && !segment.digest {
            // New items may have overtaken the missing ones, which moves the end of the sync.
            self.sync_end = self.sync_end.max(segment.end);
        }
        let new_items = self.handle_items(now, segment);
        let mut is_sync_reply = false;
        if segment.digest {
            is_sync_reply = self.handle_digest(segment, addressee, &mut effects);
        }

        let echo = segment.echo.map(Instant::from_micros);
        let progress = Progress {
            has_new_ack,
            has_new_items: new_items > 0,
            is_sync_reply,
            is_probe_acked: is_current && self.prober.is_acked_by(echo),
        };
        self.retry_stalled_sync(progress);

        if self.is_reply(progress, addressee) {
            effects.healthy = self.handle_reply(now);
        } else {
            // The segment proves only that the neighbour can send, not that it can receive.
            self.probe_if_suspect(now, RetransmitCause::PeerActive);
        }
        Ok(effects)
    }

    /// Retries a sync if the neighbour has replied to a later probe, but the sync has not advanced.
    fn retry_stalled_sync(&mut self, progress: Progress) {
        if !progress.is_probe_acked || progress.is_sync_reply {
            return;
        }

        let is_stalled = self.is_syncing() && !progress.has_new_ack && !progress.has_new_items;
        if is_stalled && !self.prober.is_pinging() {
            // The neighbour replies, yet sends none of the items up to `sync_end`. That end may
            // have come from a delayed digest, for a queue that the neighbour has since dropped.
            self.ask_again_for_stream_end();
        }
        self.resume_sync();
    }

    /// Whether a segment is the reply that the retransmission timer is waiting for. That depends on
    /// what this node has asked for.
    fn is_reply(&self, progress: Progress, addressee: Addressee) -> bool {
        if progress.is_sync_reply {
            return true;
        }
        if self.sync_request.is_some() {
            // The digest is still missing. But an acknowledged probe shows that the link works, and
            // `retry_stalled_sync` has just renewed the request, so the wait starts afresh.
            return progress.is_probe_acked;
        }
        if self.prober.is_pinging() || !self.outgoing.flights.is_empty() {
            // Incoming items prove nothing: the neighbour may be able to send but not receive.
            return progress.has_new_ack || progress.is_probe_acked;
        }

        // Nothing is in flight, so no more acks can arrive, and new items count as a reply. If
        // nothing is outstanding at all, the timer must stop.
        progress.has_new_ack
            || (addressee == Addressee::Current && progress.has_new_items)
            || !self.is_awaiting_reply()
    }

    /// Rejects stale segments, and any that a correct neighbour could not have sent.
    ///
    /// A stale segment would pass for part of the new stream. The new items with the same offsets
    /// would then look like duplicates, and be lost.
    fn validate(&mut self, segment: &Segment<I>, addressee: Addressee) -> Result<(), LinkError> {
        // Compare the sender's epoch with `peer`, the highest that it has used so far.
        let epoch = segment.epoch;
        let peer = self.peer_epoch;
        if epoch < peer {
            // The sender may be a new incarnation whose clock was set back. Only an ack can tell it
            // about the higher epoch.
            self.ack.is_due = true;
            return Err(LinkError::StaleSegment { epoch, peer });
        }

        // The neighbour cannot have received more than was sent. `nxt` is the next offset to send.
        let ack = segment.ack;
        let nxt = self.outgoing.nxt();
        if addressee == Addressee::Current && ack > nxt {
            let text = format!("ack {ack}, but only items below offset {nxt} have been sent");
            return Err(LinkError::Wrong(text));
        }

        // A sender stays within one window of `una`, its first unacknowledged offset.
        let Segment { una, offset, .. } = *segment;
        let end = segment.items_end();
        if offset < una || end > una.saturating_add(WINDOW) {
            let text = format!(
                "items from offset {offset} up to {end}, outside the window of {WINDOW} items \
                 starting at {una}"
            );
            return Err(LinkError::Wrong(text));
        }
        Ok(())
    }

    /// Records a segment's items as received and schedules the ack. Returns how many are new.
    fn handle_items(&mut self, now: Instant, segment: &Segment<I>) -> u64 {
        // The sender will never retransmit anything below `una`, so stop waiting for it. If that
        // closes a gap, the items after it can be acknowledged.
        let has_closed_gap = self.incoming.skip_to(segment.una);
        if has_closed_gap {
            self.ack_immediately();
        }

        // A new gap may just be a late segment, so it is not reported at once.
        let report_at = now + self.round_trip.reordering_window();
        let mut new_items = 0;
        if segment.items.is_empty() {
            // An empty segment's offset shows how much has been sent.
            self.incoming.extend_to(segment.offset, report_at);
        } else {
            new_items = self
                .incoming
                .insert(segment.offset, segment.items_end(), report_at);
            if new_items == 0 {
                self.stats.duplicates += 1;
            }
        }

        self.track_announcement(now, segment);
        self.schedule_ack(now, segment, new_items);
        new_items
    }
}
