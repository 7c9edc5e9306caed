//! Loss detection, retransmission and the retransmission timeout.
//!
//! 1. The receiver finds a gap in the stream and reports it in `missing`
//!    ([`report_gaps`](Incoming::report_gaps)).
//! 2. The sender marks the flights in that gap as lost ([`detect_losses`](Link::detect_losses)).
//!    Flights whose ack is overdue count as lost too.
//! 3. The next delta carries the lost flights ([`next_delta`](Link::next_delta)).
//!
//! If nothing comes back, the retransmission timer expires and the link becomes suspect. It then
//! sends probes ([`probe_segment`](Link::probe_segment)) until the neighbour replies
//! ([`handle_reply`](Link::handle_reply)). If a large message could explain the silence, the link
//! probes without becoming suspect ([`handle_silence`](Link::handle_silence)).

use std::fmt;

use super::outgoing::Flight;
use super::*;

/// Why a link retransmits.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum ResendCause {
    /// The neighbour has reported the items as missing.
    Missing,
    /// The ack is overdue.
    AckOverdue,
    /// The retransmission timer has expired, and the link is now suspect.
    Timeout,
    /// The backoff interval for probing a suspect has elapsed.
    #[default]
    Backoff,
    /// A segment has arrived from the suspect neighbour.
    PeerActive,
    /// Another suspect neighbour has replied.
    Recovery,
    /// It is this neighbour's turn in a hub's round-robin probes.
    RoundRobin,
}

/// The name used in the log.
impl fmt::Display for ResendCause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            ResendCause::Missing => "missing",
            ResendCause::AckOverdue => "ack-overdue",
            ResendCause::Timeout => "timeout",
            ResendCause::Backoff => "backoff",
            ResendCause::PeerActive => "peer-active",
            ResendCause::Recovery => "recovery",
            ResendCause::RoundRobin => "round-robin",
        })
    }
}

/// Redundancy for jitter may make a delta this many times larger. A busy link, with many small
/// deltas in flight, would otherwise send each item hundreds of times.
const MAX_JITTER_COPIES: u64 = 16;

impl<I: Item> Link<I> {
    /// Marks the link as healthy, and restarts the retransmission timer if more replies are
    /// outstanding (RFC 6298, 5.2 and 5.3). Returns whether the link was suspect.
    pub(super) fn handle_reply(&mut self, now: Instant) -> bool {
        let was_suspect = std::mem::take(&mut self.timeouts) > 0;
        self.prober.handle_reply();
        self.grace_until = None;
        if !self.needs_sync() {
            self.sync_bytes = 0;
        }
        if was_suspect {
            // All waiting items are sent now, so no probe is needed.
            self.prober.is_due = false;
            self.release();
        }
        self.retry_at = self.is_awaiting_reply().then(|| now + self.timeout());
        was_suspect
    }

    /// Handles a retransmission timeout: probes, and marks the link suspect unless it is in a grace
    /// period.
    pub(crate) fn handle_silence(&mut self, now: Instant) {
        if !self.is_suspect() {
            self.prober.cause = ResendCause::Timeout;
            let until = self.congested_until.max(now + self.grace_period());
            self.grace_until.get_or_insert(until);
            self.grace_until = self.grace_until.max(self.announced_until);
        }
        if self.grace_until.is_none_or(|until| until <= now) {
            self.timeouts = self.timeouts.saturating_add(1);
            self.timed_out_at = Some(now);
        }
        self.prober.is_due = true;
    }

    /// Allows extra time for a digest of `bytes` bytes on another link, which may share bandwidth
    /// with this one.
    pub(crate) fn expect_congestion(&mut self, now: Instant, bytes: usize) {
        let bytes = bytes.saturating_sub(Limit::ProbeBytes.default_value());
        if bytes > 0 {
            self.congested_until = now + self.window.transfer_time(bytes).min(BACKOFF_CAP);
        }
    }

    /// How long after the timeout a reply may still arrive, given the bytes ahead of it. Zero for
    /// amounts that fit in a probe.
    fn grace_period(&self) -> Duration {
        let load = if self.has_open_request() {
            self.outgoing.flight_bytes()
        } else {
            self.outgoing.flights.front().map_or(0, |first| first.load)
        };
        let bytes = (load + self.sync_bytes).saturating_sub(Limit::ProbeBytes.default_value());
        let time = self.window.transfer_time(bytes);
        // A node that starts with a large digest must still notice quickly that its hub is down.
        if self.has_contact() {
            time
        } else {
            time.min(BACKOFF_CAP)
        }
    }

    /// Whether this node is awaiting an ack, a digest, or the items that a digest announced.
    pub(super) fn is_awaiting_reply(&self) -> bool {
        self.has_open_request() || !self.outgoing.flights.is_empty() || self.is_syncing()
    }

    /// Whether a ping or a sync request is outstanding. Replies to these skip the ack delay.
    pub(crate) fn has_open_request(&self) -> bool {
        self.sync_request.is_some() || self.prober.is_pinging()
    }

    /// When the current wait began: the send time of the last probe or sync request if one is open,
    /// otherwise of the oldest unacknowledged items. `None` if nothing was sent.
    pub fn awaiting_since(&self) -> Option<Instant> {
        self.in_flight_since()
            .filter(|_| !self.has_open_request())
            .or(self.prober.sent_at)
    }

    /// Like [`awaiting_since`](Link::awaiting_since), but from the first of several probes.
    pub(crate) fn unanswered_since(&self) -> Option<Instant> {
        self.prober.asked_at().or(self.awaiting_since())
    }

    /// When the oldest items in flight were last sent.
    pub(crate) fn in_flight_since(&self) -> Option<Instant> {
        self.outgoing.flights.front().map(|flight| flight.sent_at)
    }

    pub(crate) fn expire_timer(&mut self, now: Instant) {
        self.retry_at = Some(now);
    }

    /// Takes a round-trip sample from the segment's echo: the time since the echoed timestamp,
    /// minus the time the neighbour held it.
    ///
    /// Only the first echo of a turn counts, because all segments that arrive while this node is
    /// paused measure the same pause. One sample per round trip is enough (RFC 6298, 3).
    pub(super) fn sample_round_trip(
        &mut self,
        now: Instant,
        segment: &Segment<I>,
    ) -> Option<Duration> {
        let held = Duration::from_millis(segment.held);
        let start = Instant::from_micros(segment.echo?) + held;
        // An echo from the future is invalid.
        if start > now || self.measured_at == Some(now) {
            return None;
        }
        self.measured_at = Some(now);
        let was_measured = self.round_trip.is_measured();
        let was_suspect = self.is_suspect() || Some(start) <= self.timed_out_at;
        self.round_trip.sample(now - start, was_suspect);
        if !self.round_trip.is_measured() {
            // The sample was implausible. Take another to see if the network really is that slow.
            self.request_echo();
        }
        if !was_measured && !self.has_open_request() {
            // The running timer was set from a guess.
            self.retry_at = self.retry_at.map(|at| at.min(now + self.timeout()));
        }
        Some(now - start)
    }

    /// Handles the ack and echo in a segment addressed to this incarnation. Returns whether new
    /// items were acknowledged.
    pub(super) fn handle_ack(&mut self, segment: &Segment<I>, trip: Option<Duration>) -> bool {
        if let Some(trip) = trip {
            let load = self
                .outgoing
                .last_flight_below(segment.ack)
                .filter(|flight| Some(flight.sent_at.as_micros()) == segment.echo)
                .map_or(0, |flight| flight.load);
            self.window.sample(trip, load);
            // Flights in one burst share a timestamp, so only an earlier one proves reordering.
            let mut times = self
                .outgoing
                .flights
                .iter()
                .filter(|flight| flight.end > segment.ack)
                .map(|flight| Some(flight.sent_at.as_micros()));
            if times.any(|time| time < segment.echo) && times.any(|time| time == segment.echo) {
                self.window.handle_reordering();
            }
        }
        let has_new_ack = self.outgoing.handle_ack(segment.ack);
        self.outgoing.refill(self.window_bytes(), &self.limits);
        has_new_ack
    }

    /// Marks flights as lost, based on an incoming segment. There are two signs of loss:
    ///
    /// - The segment reports part of the flight as missing.
    /// - The flight was last sent over a round trip ago, yet the segment does not acknowledge it
    ///   (RFC 9002, 6.1.2).
    ///
    /// Under heavy load, a flight's age proves nothing, because the link may just be slow. The
    /// flight then counts as lost only if something sent later has arrived (RFC 9002, 6.1).
    pub(super) fn detect_losses(&mut self, now: Instant, segment: &Segment<I>) {
        let loss_delay = self.loss_delay();
        // A loss is reported about one round trip after the send. Any sooner, and the report refers
        // to an earlier transmission; the latest may still arrive.
        let fastest_report = loss_delay.min(self.round_trip.smoothed()) * 7 / 8;
        let reordering_window = self.round_trip.reordering_window();
        let echo = segment.echo.map(Instant::from_micros);
        let is_overtaken = |flight: &Flight| echo > Some(flight.sent_at + reordering_window);
        // The ack says nothing about later flights, but retransmitting a few small ones is cheaper
        // than probing for each.
        let first = self
            .outgoing
            .flights
            .front()
            .filter(|first| is_overtaken(first));
        let overdue_end = first.map_or(0, |first| {
            first
                .end
                .max(self.outgoing.una + self.outgoing.count_fitting_probe(&self.limits))
        });
        let mut start = self.outgoing.una;
        let mut is_overdue = true;
        for flight in &mut self.outgoing.flights {
            let age = now - flight.sent_at;
            let has_overlap = |(first, last): &Range| *first < flight.end && *last >= start;
            let mut is_missing = age >= fastest_report && segment.missing.iter().any(has_overlap);
            is_overdue &= age > loss_delay;
            if self.limits.is_exceeded(Limit::RedundantBytes, flight.load) {
                // A gap proves that the original was overtaken, but not a retransmission. Nothing
                // can overtake one while the window is full, so fall back on its age.
                let delay = self.ack_delay + self.window.transfer_time(flight.load);
                let is_stale = age > fastest_report + delay;
                is_missing &= is_overtaken(flight) || !flight.is_resent || is_stale;
                is_overdue &= is_overtaken(flight) && flight.end <= overdue_end;
            }
            if is_overdue || is_missing {
                flight.is_lost = true;
                self.redundant_deltas = REDUNDANT_DELTAS;
                self.resend_cause = if is_missing {
                    ResendCause::Missing
                } else {
                    ResendCause::AckOverdue
                };
            }
            // Acks are cumulative, so flights after a gap are not acknowledged even if they have
            // arrived.
            is_overdue &= !is_missing;
            start = flight.end;
        }
    }

    /// Whether some items are waiting to be retransmitted.
    pub(crate) fn has_lost_items(&self) -> bool {
        self.outgoing.first_lost_range().is_some()
    }

    /// How old an unacknowledged item must be to count as lost. Also the minimum interval between
    /// probes triggered by incoming segments.
    ///
    /// Before the first round-trip sample it is 250 ms, the initial reordering window. With a
    /// longer delay, only the retransmission timer would detect the loss of a leaf's first value,
    /// after 2.7 s.
    pub(crate) fn loss_delay(&self) -> Duration {
        if self.round_trip.is_measured() {
            self.round_trip.longest()
        } else {
            self.round_trip.reordering_window()
        }
    }

    /// Probes the neighbour if it is suspect: now, or one loss delay after the last probe. Call it
    /// whenever `cause` suggests that the neighbour may be reachable again.
    pub fn probe_if_suspect(&mut self, now: Instant, cause: ResendCause) {
        if !self.is_suspect() {
            return;
        }
        let earliest = self.prober.sent_at.map_or(now, |at| at + self.loss_delay());
        if earliest > now {
            // The last probe may have been dropped just before the network recovered, and no other
            // sign may follow. So postpone this probe rather than skip it.
            if self.retry_at.is_none_or(|at| at > earliest) {
                self.retry_at = Some(earliest);
                self.prober.cause = cause;
            }
        } else {
            self.prober.is_due = true;
            self.prober.cause = cause;
        }
    }

    /// Whether the neighbour is responsive and has acknowledged all items.
    pub fn is_settled(&self) -> bool {
        self.unacked() == 0 && !self.is_suspect() && !self.needs_digest()
    }

    /// Sends an ack after the ack delay, unless another segment carries it first.
    pub fn ack_soon(&mut self, now: Instant) {
        self.ack.deadline.get_or_insert(now + self.ack_delay);
    }

    /// Sends an ack by `deadline`, unless another segment carries it first.
    pub(crate) fn ack_by(&mut self, deadline: Instant) {
        self.ack.deadline = Some(self.ack.deadline.unwrap_or(deadline).min(deadline));
    }

    /// Sends an ack now, on its own if there are no items to send.
    pub fn ack_immediately(&mut self) {
        self.ack.is_due = true;
    }

    /// Sends the queued items ahead of their flush, and requests an immediate ack.
    pub fn elicit_ack(&mut self) {
        self.prober.is_due = true;
    }

    /// Creates a probe: a segment that requests an immediate ack. If only a few items are in
    /// flight, it retransmits them all, lost or not. Otherwise it is empty, and the reply shows
    /// what was lost.
    pub(super) fn probe_segment(&mut self, now: Instant) -> Segment<I> {
        self.prober.record_probe(now);
        self.resend_cause = std::mem::take(&mut self.prober.cause);
        self.retry_at = Some(match self.grace_until {
            Some(until) if until > now => until.min(now + self.ack_delay),
            _ => now + self.timeout(),
        });
        let (una, count) = (
            self.outgoing.una,
            self.outgoing.count_for_probe(&self.limits),
        );
        let segment = if count == 0 {
            self.segment(now, self.outgoing.nxt(), 0)
        } else {
            self.stats.retransmitted += u64::from(!self.outgoing.flights.is_empty());
            self.send(now, una, una + count)
        };
        Segment {
            probe: true,
            ts: Some(now.as_micros()),
            ..segment
        }
    }

    /// Decides whether the next delta, with `count` new items, also carries a copy of the in-flight
    /// items. Call it once per delta.
    pub(super) fn use_redundancy(&mut self, count: u64) -> bool {
        let una = self.outgoing.una;
        let total = self.outgoing.nxt() - una + count;
        // On a jittery network, a later segment often overtakes a slow one.
        let is_cheap = count == 0 || total <= count * MAX_JITTER_COPIES;
        if self.redundant_deltas == 0 && !(self.round_trip.has_jitter() && is_cheap) {
            return false;
        }
        self.redundant_deltas = self.redundant_deltas.saturating_sub(1);
        let (outgoing, limits) = (&self.outgoing, &self.limits);
        !limits.is_exceeded(Limit::RedundantItems, total as usize)
            && !limits.is_exceeded(Limit::RedundantBytes, outgoing.bytes(una, una + total))
            && outgoing.count_fitting(una, total, self.max_segment_bytes(), limits) == total
    }

    /// The retransmission timeout: the longest expected round trip plus the neighbour's ack delay,
    /// which sync requests skip, and pings do once the link is measured. The timeout doubles each
    /// time (RFC 6298, 5.5), up to [`BACKOFF_CAP`].
    pub(super) fn timeout(&self) -> Duration {
        let is_guess = !self.round_trip.is_measured();
        let timeout = if self.has_open_request() && !(is_guess && self.prober.is_pinging()) {
            self.round_trip.longest()
        } else {
            // Without a sample, allow for any round trip that can meet the latency target.
            let allowed = latency_target(self.ack_delay) * u32::from(is_guess);
            self.round_trip.longest().max(allowed) + self.ack_delay
        };
        match self.timeouts {
            0 => timeout,
            tries => timeout.saturating_mul(1 << tries.min(20)).min(BACKOFF_CAP),
        }
    }
}
