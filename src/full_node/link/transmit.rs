//! Choosing and building the next segment to send.
//!
//! The rest of the link only notes what is due. Segments are built here, at the end of the turn, so
//! that one message can carry items, an ack and gap reports together. [`link`](super) has a diagram
//! of the offsets `una` (first unacknowledged) and `nxt` (next to send).

use super::*;

/// Redundancy for jitter may make a delta this many times larger. A busy link, with many small
/// deltas in flight, would otherwise send each item hundreds of times.
const MAX_JITTER_COPIES: u64 = 16;

impl<I: Item> Link<I> {
    /// Returns the next segment to send at `now`, if there is one. It contains a digest only if
    /// `may_send_digest`; otherwise the digest remains due.
    pub fn poll_transmit(&mut self, now: Instant, may_send_digest: bool) -> Option<Segment<I>> {
        let Some(segment) = self.next_segment(now, may_send_digest) else {
            self.assert_invariants();
            return None;
        };
        self.stats.count_sent(&segment);
        Some(segment)
    }

    /// Checks the end-of-turn invariants in debug builds.
    fn assert_invariants(&self) {
        self.outgoing.assert_invariants();
        debug_assert!(!self.rejects_items() || self.unacked() == 0);
        debug_assert!(!self.owes_digest || self.is_digest_due);
        // A deferred digest starts the timer only once it is sent.
        debug_assert!(self.retry_at.is_some() || !self.is_awaiting_reply() || self.is_digest_due);
    }

    /// Creates the next segment. In order of priority: a digest, a probe, a delta or an ack.
    fn next_segment(&mut self, now: Instant, may_send_digest: bool) -> Option<Segment<I>> {
        if self.is_digest_due && may_send_digest {
            // A hash can match only once the neighbour has this node's new items.
            if self.is_comparing()
                && let Some(delta) = self.next_delta(now)
            {
                return Some(delta);
            }

            // A sync request asks for an immediate reply as well, so it replaces a probe.
            if self.sync_request.is_some() {
                self.prober.is_due = false;
            }
            if !self.is_suspect() && self.grace_until.is_none() {
                // The neighbour has just asked for this digest, so it needs no ping.
                self.prober.cancel_ping();
            }
            return Some(self.digest_segment(now));
        }

        // If a digest is still due here, the caller is holding it back (`gossip/catch_up.rs`). The
        // neighbour has not seen the request, so its silence is no reason to probe. An unreachable
        // neighbour is probed regardless, to notice when it is back.
        let is_request_held = self.is_digest_due
            && self.sync_request.is_some()
            && self.timeouts < UNREACHABLE_TIMEOUTS;
        let needs_probe = self.prober.is_due && !is_request_held;
        self.prober.is_due = false;
        if needs_probe && (self.is_awaiting_reply() || !self.outgoing.queue.is_empty()) {
            return Some(self.probe_segment(now));
        }

        let delta = self.next_delta(now);
        if delta.is_none() && self.ack.is_due {
            return Some(self.ack_segment(now));
        }
        delta
    }

    /// Creates a standalone ack, which asks for a reply if the round trip needs measuring.
    fn ack_segment(&mut self, now: Instant) -> Segment<I> {
        let wants_echo = std::mem::take(&mut self.is_echo_wanted);
        // No timer is set, so a slow reply causes no false alarm.
        Segment {
            ts: wants_echo.then(|| now.as_micros()),
            probe: wants_echo,
            ..self.empty_segment(now)
        }
    }

    /// Creates a delta: lost items first, then any new ones that are ready. Suspects get no deltas.
    fn next_delta(&mut self, now: Instant) -> Option<Segment<I>> {
        if self.is_suspect() {
            return None;
        }

        // The network may have changed if the last sample is older than two exchanges with delayed
        // acks (RFC 5681, 4.1).
        let exchange = self.round_trip.longest() + self.ack_delay;
        if self.measured_at.is_some_and(|at| now - at > 2 * exchange) {
            self.window.restart();
        }

        match self.outgoing.first_lost_range() {
            Some(lost) => Some(self.retransmit(now, lost.start, lost.end)),
            None => self.send_new_items(now),
        }
    }

    /// Retransmits the lost items in `start..end`, or first announces them if they are large.
    fn retransmit(&mut self, now: Instant, start: u64, end: u64) -> Segment<I> {
        if let Some(announcement) = self.announce(now, start, end) {
            return announcement;
        }

        // Give a first retransmission a full timeout: stop the timer, and `send` starts it afresh.
        // Later ones leave it running. Otherwise a neighbour that can send but not receive would
        // trigger one retransmission after another, and never become suspect.
        if !self.outgoing.has_lost_retransmission() {
            self.retry_at = None;
        }

        self.stats.retransmitted += 1;
        self.send(now, start, end)
    }

    /// Sends the released items that fit in the window, or first announces them if they are large.
    fn send_new_items(&mut self, now: Instant) -> Option<Segment<I>> {
        let count = self
            .outgoing
            .count_sendable(self.window_bytes(), &self.limits);
        // The timer has expired, and only a grace period (`handle_silence`) keeps the link from
        // being suspect. It is congested or down, so sending more would not help.
        if self.grace_until.is_some() {
            return None;
        }
        if count == 0 {
            return self.copy_flights_onto_ack(now);
        }

        let una = self.outgoing.una;
        let nxt = self.outgoing.nxt();
        if let Some(announcement) = self.announce(now, nxt, nxt + count) {
            return Some(announcement);
        }

        // The items in flight, `una..nxt`, come just before the new ones.
        let is_redundant = self.use_redundancy(count);
        let start = if is_redundant { una } else { nxt };
        Some(self.send(now, start, nxt + count))
    }

    /// On a jittery link, turns a due ack into a delta with a copy of the items in flight. The ack
    /// costs a message anyway, and the copy may arrive before the original.
    fn copy_flights_onto_ack(&mut self, now: Instant) -> Option<Segment<I>> {
        let una = self.outgoing.una;
        let nxt = self.outgoing.nxt();
        let is_plain_ack_due = self.ack.is_due && !self.is_echo_wanted;
        if !is_plain_ack_due || una >= nxt || !self.round_trip.has_jitter() {
            return None;
        }

        let is_redundant = self.use_redundancy(0);
        if !is_redundant {
            return None;
        }
        Some(self.send(now, una, nxt))
    }

    /// Decides whether the next delta, with `count` new items, also carries a copy of the in-flight
    /// items. Call it once per delta, because it counts down the deltas since the last loss.
    fn use_redundancy(&mut self, count: u64) -> bool {
        let una = self.outgoing.una;
        let total = self.outgoing.nxt() - una + count;

        // On a jittery network, a later segment often overtakes a slow one.
        let is_cheap = count == 0 || total <= count * MAX_JITTER_COPIES;
        let has_recent_loss = self.redundant_deltas > 0;
        let is_worthwhile = has_recent_loss || (self.round_trip.has_jitter() && is_cheap);
        if !is_worthwhile {
            return false;
        }
        self.redundant_deltas = self.redundant_deltas.saturating_sub(1);

        // The copy must be small, and must not cost a second message.
        let limits = &self.limits;
        !limits.is_exceeded(Limit::RedundantItems, total as usize)
            && !limits.is_exceeded(Limit::RedundantBytes, self.outgoing.bytes(una, una + total))
            && self.count_fitting_segment(una, una + total) == total
    }

    /// Creates an ack that announces the items in `start..end`, if sending them may take longer
    /// than the ack delay. Otherwise the neighbour would mistake the silence for a failure.
    ///
    /// The call after an announcement returns `None`, so that the items themselves are sent.
    pub(super) fn announce(&mut self, now: Instant, start: u64, end: u64) -> Option<Segment<I>> {
        let count = self.count_fitting_segment(start, end);
        let bytes = self.outgoing.bytes(start, start + count);
        let transfer_time = self.window.transfer_time(bytes);
        if self.has_announced || transfer_time <= ACK_DELAY {
            self.has_announced = false;
            return None;
        }

        self.has_announced = true;
        Some(Segment {
            // The reply measures the round trip without the transfer.
            probe: true,
            ts: Some(now.as_micros()),
            transfer_ms: Some(transfer_time.as_millis() as u64),
            ..self.segment(now, start, 0)
        })
    }

    /// How many of the items in `start..end` fit in one segment.
    fn count_fitting_segment(&self, start: u64, end: u64) -> u64 {
        self.outgoing
            .count_fitting(start, end - start, self.max_segment_bytes(), &self.limits)
    }

    /// Sends as many items from `start..end` as fit in one segment. Some may already be in flight.
    pub(super) fn send(&mut self, now: Instant, start: u64, end: u64) -> Segment<I> {
        let end = start + self.count_fitting_segment(start, end);
        self.outgoing.mark_sent(now, start, end);
        self.retry_at.get_or_insert(now + self.timeout());

        Segment {
            // Request an ack early enough to free up room before the window fills.
            probe: self.outgoing.flight_bytes() >= self.max_segment_bytes(),
            ..self.segment(now, start, end - start)
        }
    }

    /// The congestion window: how many bytes may be in flight.
    pub(super) fn window_bytes(&self) -> usize {
        self.window.bytes(&self.limits)
    }

    /// The segment size in bytes: half the window, so one half can be in flight while the other is
    /// acked.
    fn max_segment_bytes(&self) -> usize {
        self.window_bytes().div_ceil(2)
    }

    /// Creates a segment without items. Its offset tells the neighbour how much has been sent.
    pub(super) fn empty_segment(&mut self, now: Instant) -> Segment<I> {
        self.segment(now, self.outgoing.nxt(), 0)
    }

    /// Creates a segment with `count` items starting at `start`, the ack, and any gap reports that
    /// are due.
    fn segment(&mut self, now: Instant, start: u64, count: u64) -> Segment<I> {
        let missing = self
            .incoming
            .report_gaps(now, self.round_trip.longest(), &self.limits);

        // This segment carries the pending ack.
        self.ack.deadline = None;
        self.ack.new_items = 0;
        // If there are more gaps than one segment can report, the next segment follows immediately.
        self.ack.is_due = self.is_report_due(now);

        let held = self.ack.arrived_at.map_or(Duration::ZERO, |at| now - at);
        Segment {
            epoch: self.epoch,
            peer: self.peer_epoch,
            una: self.outgoing.una,
            offset: start,
            ts: (count > 0).then(|| now.as_micros()),
            items: self.outgoing.items(start, count),
            ack: self.received(),
            echo: self.ack.echo.take(),
            held: held.as_millis() as u64,
            // Gossip fills in `waited`, `next_flush`, `need`, `watch` and `reach`.
            waited: 0,
            next_flush: None,
            transfer_ms: None,
            digest: false,
            end: self.outgoing.moved_end(),
            missing,
            need: 0,
            watch: false,
            probe: false,
            reach: Reach::default(),
        }
    }
}
