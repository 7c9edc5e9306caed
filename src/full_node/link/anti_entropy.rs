//! Anti-entropy: how two neighbours work out which items each is missing.
//!
//! They exchange [digests](super#anti-entropy). For example, after a restart:
//!
//! 1. The restarted node sends a sync request with its digest
//!    ([`request_stream_end`](Link::request_stream_end), or
//!    [`request_digest`](Link::request_digest) if it also needs the neighbour's digest).
//! 2. The neighbour notices the higher epoch and drops its old queue
//!    ([`update_peer_epoch`](Link::update_peer_epoch)).
//! 3. The neighbour queues the items missing from the digest
//!    ([`queue_missing_items`](Link::queue_missing_items)), and replies with the end of its stream.
//! 4. The restarted node is synced when all items up to this end have arrived
//!    ([`is_synced`](Link::is_synced)).
//!
//! A digest and its reply may each be megabytes long, so no timer retransmits one. The link probes
//! instead, and retries the request only if the probe's reply arrives first
//! ([`resume_sync`](Link::resume_sync)).

use super::*;

/// What a node asks for when it sends its digest. The request stays open until the neighbour
/// replies.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum SyncRequest {
    /// Where the neighbour's stream ends, once it includes everything this node is missing.
    StreamEnd,
    /// The neighbour's digest as well, because this node does not know what it holds. No items are
    /// queued until it arrives, unless the link is [comparing](super::comparison) hashes.
    Digest,
}

/// Which incarnation of this node a segment is addressed to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Addressee {
    /// Any incarnation: the neighbour has not received a segment from this node yet.
    Any,
    /// The incarnation that is running now.
    Current,
    /// Another incarnation, normally an earlier one.
    Other,
}

impl<I: Item> Link<I> {
    pub(super) fn addressee(&self, segment: &Segment<I>) -> Addressee {
        if segment.peer == 0 {
            Addressee::Any
        } else if segment.peer == self.epoch {
            Addressee::Current
        } else {
            Addressee::Other
        }
    }

    /// Whether `segment` is addressed to this node's current incarnation.
    pub(crate) fn is_for_this_incarnation(&self, segment: &Segment<I>) -> bool {
        self.addressee(segment) == Addressee::Current
    }

    /// Closes a link that neither end needs. From now on it sends only replies.
    pub(crate) fn close(&mut self) {
        self.stop_sending();
        self.is_stalled = false;
        self.deferral.until = None;
        self.announced = None;
        self.incoming.stop_reports();
    }

    /// Drops the queue, the open requests and the retransmission timer.
    fn stop_sending(&mut self) {
        self.outgoing.clear();
        self.deferral = Deferral::until(self.deferral.until);

        self.retry_at = None;
        self.timeouts = 0;
        self.prober.stop();
        self.grace_until = None;

        self.sync_bytes = 0;
        self.comparison = Comparison::default();
        self.owes_digest = false;
        self.sync_request = None;
        self.is_digest_due = false;
        self.sync_end = None;
    }

    /// Drops the queue and requests the neighbour's digest, which will show what it is missing.
    pub(crate) fn request_digest(&mut self) {
        self.stop_sending();
        self.open_request(SyncRequest::Digest);
    }

    /// Like [`request_digest`](Link::request_digest), for a neighbour that may be unreachable:
    /// sends a small probe first, and the digest only after a reply.
    pub(crate) fn probe_before_sync(&mut self) {
        self.stop_sending();
        self.sync_request = Some(SyncRequest::Digest);
        // `stop_sending` has reset the count, but the neighbour has still not replied.
        self.timeouts = UNREACHABLE_TIMEOUTS;
        self.prober.is_due = true;
    }

    /// Seeds the round-trip estimate from another link. Later samples refine it.
    pub(crate) fn set_round_trip_estimate(&mut self, estimate: &RoundTrip) {
        self.round_trip = estimate.clone();
        self.round_trip.forget_unconfirmed();
    }

    /// Sends this node's digest, and asks where the neighbour's stream ends once it includes
    /// everything this node lacks (see [`is_synced`](Link::is_synced)).
    ///
    /// Does nothing while a sync request is open or its items are still arriving. The link retries
    /// such a request itself.
    pub(crate) fn request_stream_end(&mut self) {
        if self.sync_request.is_none() && !self.is_syncing() {
            self.open_request(SyncRequest::StreamEnd);
        }
    }

    /// Forgets the neighbour's stream end, and requests it again. An open request for its digest
    /// stays open, or the items that this node has dropped would never be sent.
    pub(super) fn ask_again_for_stream_end(&mut self) {
        self.open_request(self.sync_request.unwrap_or(SyncRequest::StreamEnd));
    }

    fn open_request(&mut self, request: SyncRequest) {
        self.sync_request = Some(request);
        self.sync_end = None;
        self.is_digest_due = true;
    }

    /// Retries the sync request after a later probe was acknowledged, which shows that the request
    /// or its reply was dropped.
    pub(super) fn resume_sync(&mut self) {
        if self.sync_request.is_some() {
            self.is_digest_due = true;
        }
    }

    /// Records the size in bytes of the digest just sent, so that the timeout allows for it and for
    /// a similar reply.
    pub(crate) fn record_digest(&mut self, bytes: usize) {
        self.sync_bytes = self.sync_bytes.max(2 * bytes);
    }

    /// Whether the link is unused: nothing has been received, queued or requested.
    pub(crate) fn is_untouched(&self) -> bool {
        !self.has_contact() && self.outgoing.end() == 0 && self.sync_request.is_none()
    }

    /// Whether all items that were missing at the last sync request have arrived.
    pub(crate) fn is_synced(&self) -> bool {
        self.sync_end.is_some_and(|end| self.received() >= end)
    }

    /// Whether the sync request got a reply, but some of the items are still missing.
    pub(super) fn is_syncing(&self) -> bool {
        self.sync_end.is_some_and(|end| self.received() < end)
    }

    /// Whether this node has a digest to send, or is awaiting the reply or the items it announced.
    pub(crate) fn needs_sync(&self) -> bool {
        self.is_digest_due || self.sync_request.is_some() || self.is_syncing()
    }

    /// Handles a digest from the neighbour. Returns whether it is the reply to this node's sync
    /// request.
    ///
    /// If the link [needs](Link::needs_digest) the digest, the caller must then
    /// [queue](Link::queue_missing_items) the items that the neighbour is missing.
    pub(super) fn handle_digest(
        &mut self,
        segment: &Segment<I>,
        addressee: Addressee,
        effects: &mut SegmentEffects,
    ) -> bool {
        // A digest with the `probe` flag is a sync request.
        if segment.probe {
            self.is_digest_due = true;
            self.owes_digest = true;
            // The neighbour cannot serve other nodes until it has all items, so flush early.
            self.release();
        }

        if segment.end.is_none() && self.is_syncing() {
            // A digest without an `end` means that the neighbour has dropped its queue. The items
            // up to the end that it reported earlier will therefore never come.
            self.ask_again_for_stream_end();
        }

        // A digest with an `end` is a reply, unless that end was worked out for an earlier
        // incarnation of this node. `Addressee::Any` counts too: a neighbour that has never heard
        // from this node has queued all its items, so its end covers whatever is missing.
        // A digest without an `end` may be a sync request that the neighbour sent at the same time.
        // Taking it for the reply would end the sync while items are still missing.
        let is_reply = addressee != Addressee::Other && segment.end.is_some();
        if is_reply {
            self.sync_end = segment.end;
            // If the neighbour has extra items, an earlier incarnation of this node had them too.
            if self.is_syncing() {
                effects.knew_earlier_incarnation = true;
            }
            // A request for the digest stays open until the caller has queued the missing items.
            if self.sync_request == Some(SyncRequest::StreamEnd) {
                self.sync_request = None;
            }
        }
        is_reply
    }

    /// Whether this node is waiting for a digest to learn what the neighbour is missing.
    pub(crate) fn needs_digest(&self) -> bool {
        self.sync_request == Some(SyncRequest::Digest)
    }

    /// Queues the items missing from the neighbour's digest. They may be sent immediately.
    pub(crate) fn queue_missing_items(&mut self, now: Instant, items: impl IntoIterator<Item = I>) {
        self.comparison.end();

        let mut items = Vec::from_iter(items);
        let mut large = Vec::from_iter(items.extract_if(.., |item| self.must_defer(item)));
        self.deferral.items.append(&mut large);
        self.outgoing.extend_backlog(items);
        self.outgoing.refill(self.window_bytes(), &self.limits);

        // If the digest was a request rather than a reply, the stream end is still to come.
        self.sync_request = self.sync_end.is_none().then_some(SyncRequest::StreamEnd);
        self.handle_reply(now);
        self.release();
    }

    /// Records the neighbour's epoch, and resets the incoming stream if it has increased.
    pub(super) fn update_peer_epoch(&mut self, epoch: u64, addressee: Addressee) -> SegmentEffects {
        let is_first_contact = !self.has_contact();
        let has_restarted = !is_first_contact && epoch > self.peer_epoch;
        let had_earlier_incarnation = addressee == Addressee::Other;

        if has_restarted || (is_first_contact && had_earlier_incarnation) {
            // One end has restarted, so this node no longer knows what the neighbour holds.
            self.request_digest();
        }
        if has_restarted {
            self.round_trip.forget_unconfirmed();
            self.window = Window::default();
            self.incoming = Incoming::default();
            self.announced = None;
            // This also drops the timestamp, which came from the old incarnation's clock.
            self.ack = PendingAck::default();
        }
        self.peer_epoch = epoch;

        // The ack tells the neighbour this node's current epoch.
        if had_earlier_incarnation {
            self.ack_immediately();
        }

        SegmentEffects {
            knew_earlier_incarnation: had_earlier_incarnation,
            restarted: has_restarted,
            ..SegmentEffects::default()
        }
    }

    /// Creates the segment that carries this node's digest, and the sync request if one is open.
    pub(super) fn digest_segment(&mut self, now: Instant) -> Segment<I> {
        self.is_digest_due = false;
        self.owes_digest = false;

        let is_request = self.sync_request.is_some();
        if is_request {
            self.prober.record_sync_request(now);
            self.grace_until = None;
            self.retry_at = Some(now + self.timeout());
        }

        // The end is unknown until this node has queued the items that the neighbour is missing.
        let end = (!self.needs_digest()).then(|| self.outgoing.backlog_end());
        Segment {
            digest: true,
            end,
            probe: is_request,
            ts: is_request.then(|| now.as_micros()),
            ..self.empty_segment(now)
        }
    }
}
