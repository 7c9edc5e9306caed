//! Retransmission: which items in flight are lost, when they are sent again, and the retransmission
//! timeout.
//!
//! 1. The receiver finds a hole in the stream, and reports it in the field `missing`
//!    ([`report_holes`](Incoming::report_holes)).
//! 2. The sender marks the flights in that hole as lost ([`detect_losses`](Link::detect_losses)).
//!    It does the same with flights whose ack is overdue.
//! 3. The next delta carries the lost flights ([`next_delta`](Link::next_delta)).
//!
//! If no answer arrives at all, the retransmission timer expires, and the link becomes suspect.
//! Then it sends probes ([`probe_segment`](Link::probe_segment)) until the neighbour answers
//! ([`handle_answer`](Link::handle_answer)). While a large message may explain the silence, the
//! link probes without becoming suspect ([`handle_silence`](Link::handle_silence)).

use std::fmt;

use super::outgoing::Flight;
use super::*;

/// Why a link sends items again.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum ResendCause {
    /// The neighbour has reported the items as missing.
    Missing,
    /// The ack is overdue.
    AckOverdue,
    /// The retransmission timer has expired, and the link is suspect now.
    Timeout,
    /// The link is suspect, and this is the next probe after a growing interval.
    #[default]
    Backoff,
    /// The suspect neighbour has sent something.
    PeerActive,
    /// Another suspect neighbour has answered.
    Recovery,
    /// It is this neighbour's turn in the round-robin probes of a hub.
    RoundRobin,
}

/// The name in the log.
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

impl<I: Item> Link<I> {
    /// Marks the link as healthy, and restarts the retransmission timer if this node awaits more
    /// answers (RFC 6298, 5.2 and 5.3). Returns whether the link was suspect.
    pub(super) fn handle_answer(&mut self, now: Instant) -> bool {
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
        self.retry_at = self.is_awaiting_answer().then(|| now + self.timeout());
        was_suspect
    }

    /// Handles the expiry of the retransmission timer. The link probes, and becomes suspect unless
    /// its grace period lasts.
    pub(super) fn handle_silence(&mut self, now: Instant) {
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

    /// Allows for an exchange of digests of this many bytes on another link, which may share this
    /// one's bandwidth.
    pub(crate) fn expect_congestion(&mut self, now: Instant, bytes: usize) {
        let bytes = bytes.saturating_sub(Limit::ProbeBytes.default_value());
        if bytes > 0 {
            self.congested_until = now + self.window.transfer_time(bytes).min(BACKOFF_CAP);
        }
    }

    /// How much later than the timeout an answer may arrive, because of the size of what precedes
    /// it. Zero for as much as a probe carries.
    fn grace_period(&self) -> Duration {
        let load = if self.has_open_request() {
            self.outgoing.flight_bytes()
        } else {
            self.outgoing.flights.front().map_or(0, |first| first.load)
        };
        let bytes = (load + self.sync_bytes).saturating_sub(Limit::ProbeBytes.default_value());
        let time = self.window.transfer_time(bytes);
        // A node that starts with a large digest must still notice soon that its hub is down.
        if self.has_contact() {
            time
        } else {
            time.min(BACKOFF_CAP)
        }
    }

    /// Whether this node awaits an answer: an ack, a digest, or the items that the neighbour's
    /// digest has announced.
    pub(super) fn is_awaiting_answer(&self) -> bool {
        self.has_open_request() || !self.outgoing.flights.is_empty() || self.is_syncing()
    }

    /// Whether this node awaits an immediate answer, without an ack delay: to a ping or to a sync
    /// request.
    pub(crate) fn has_open_request(&self) -> bool {
        self.sync_request.is_some() || self.prober.is_pinging()
    }

    /// Since when this node awaits the present answer: when it sent the last probe or sync request,
    /// or the oldest items without an ack. `None` if nothing was sent.
    pub fn awaiting_since(&self) -> Option<Instant> {
        self.in_flight_since()
            .filter(|_| !self.has_open_request())
            .or(self.prober.sent_at)
    }

    /// When the oldest items in flight were last sent.
    pub(crate) fn in_flight_since(&self) -> Option<Instant> {
        self.outgoing.flights.front().map(|flight| flight.sent_at)
    }

    /// Makes the retransmission timer expire at `now`.
    pub(crate) fn expire_timer(&mut self, now: Instant) {
        self.retry_at = Some(now);
    }

    /// Takes a round-trip sample from the segment's echo: the time since the echoed timestamp,
    /// less the time for which the neighbour held it. Returns the sample, if there is one.
    ///
    /// Only the first echo of a turn counts, because all segments that arrive while this node is
    /// stopped measure the same stop. One sample per round trip is enough (RFC 6298, 3).
    pub(super) fn sample_round_trip(
        &mut self,
        now: Instant,
        segment: &Segment<I>,
    ) -> Option<Duration> {
        let held = Duration::from_millis(segment.held);
        let start = Instant::from_micros(segment.echo?) + held;
        // This link has sent no timestamp from the future, so such an echo is wrong.
        if start > now || self.measured_at == Some(now) {
            return None;
        }
        self.measured_at = Some(now);
        let was_measured = self.round_trip.is_measured();
        let was_suspect = self.is_suspect() || Some(start) <= self.timed_out_at;
        self.round_trip.sample(now - start, was_suspect);
        if !self.round_trip.is_measured() {
            // The sample was implausible. Another one shows whether the network is that slow.
            self.ack.is_due = true;
            self.is_echo_wanted = true;
        }
        if !was_measured && !self.has_open_request() {
            // The running timer was set from a guess.
            self.retry_at = self.retry_at.map(|at| at.min(now + self.timeout()));
        }
        Some(now - start)
    }

    /// Handles the ack and the echo of a segment for this incarnation. Returns whether it
    /// acknowledges new items.
    pub(super) fn handle_ack(&mut self, segment: &Segment<I>, trip: Option<Duration>) -> bool {
        if let Some(trip) = trip {
            let flight = self.outgoing.last_flight_below(segment.ack);
            let echoed = flight.filter(|flight| Some(flight.sent_at.as_micros()) == segment.echo);
            let load = echoed.map_or(0, |flight| flight.load);
            self.window.sample(trip, load);
            // Flights of one burst share their time, so only an earlier time proves reordering.
            let unacked = self
                .outgoing
                .flights
                .iter()
                .filter(|flight| flight.end > segment.ack);
            let mut times = unacked.map(|flight| Some(flight.sent_at.as_micros()));
            if times.any(|time| time < segment.echo) && times.any(|time| time == segment.echo) {
                self.window.handle_reordering();
            }
        }
        let has_new_ack = self.outgoing.handle_ack(segment.ack);
        self.outgoing.refill(self.window_bytes(), &self.limits);
        has_new_ack
    }

    /// Marks the flights that the segment shows to be lost. There are two signs:
    ///
    /// - The segment reports offsets of the flight as missing.
    /// - The segment does not acknowledge the flight, although the flight was last sent more than
    ///   a round trip ago (RFC 9002, 6.1.2).
    ///
    /// The age of a flight with a large load proves nothing, because the link may be slow. Such a
    /// flight is lost only if something that was sent later has arrived (RFC 9002, 6.1).
    pub(super) fn detect_losses(&mut self, now: Instant, segment: &Segment<I>) {
        let loss_delay = self.loss_delay();
        // A report follows about one round trip after the transmission that was lost. An earlier
        // report is about a previous transmission, and the last one may still arrive.
        let fastest_report = loss_delay.min(self.round_trip.smoothed()) * 7 / 8;
        let reordering_window = self.round_trip.reordering_window();
        let echo = segment.echo.map(Instant::from_micros);
        let is_overtaken = |flight: &Flight| echo > Some(flight.sent_at + reordering_window);
        // The ack says nothing about the flights after the first, but a few small ones are cheaper
        // to repeat than to ask about one by one.
        let first = self
            .outgoing
            .flights
            .front()
            .filter(|first| is_overtaken(first));
        let overdue_end = first.map_or(0, |first| {
            first
                .end
                .max(self.outgoing.una + self.outgoing.count_cheap(&self.limits))
        });
        let mut start = self.outgoing.una;
        let mut is_overdue = true;
        for flight in &mut self.outgoing.flights {
            let age = now - flight.sent_at;
            let has_overlap = |(first, last): &Range| *first < flight.end && *last >= start;
            let mut is_missing = age >= fastest_report && segment.missing.iter().any(has_overlap);
            is_overdue &= age > loss_delay;
            if self.limits.is_exceeded(Limit::RedundantBytes, flight.load) {
                // A gap shows that the first transmission was overtaken, but not a later one. With a
                // full window nothing follows that could overtake it, so its age has to decide.
                let delay = self.ack_delay + self.window.transfer_time(flight.load);
                let is_stale = age > fastest_report + delay;
                is_missing &= is_overtaken(flight) || !flight.is_resent || is_stale;
                is_overdue &= is_overtaken(flight) && flight.end <= overdue_end;
            }
            if is_overdue || is_missing {
                flight.is_lost = true;
                self.redundant_deltas = REDUNDANT_DELTAS;
                self.resend_cause = match is_missing {
                    true => ResendCause::Missing,
                    false => ResendCause::AckOverdue,
                };
            }
            // Acks are cumulative, so flights behind a hole are not acknowledged even if they
            // have arrived.
            is_overdue &= !is_missing;
            start = flight.end;
        }
        let mut flights = self.outgoing.flights.iter();
        if !self.round_trip.is_measured() && flights.any(|flight| flight.is_lost) {
            // The neighbour can send, but perhaps it receives nothing. Only the timer would show
            // that, and it is a guess so far.
            self.ping();
        }
    }

    /// The age at which an item counts as lost for the first time. It is also the minimum time
    /// between two probes that incoming segments trigger.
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

    /// Probes the neighbour if it is suspect: now, or one loss delay after the last probe. Call
    /// it at every sign that the neighbour may be reachable again. The sign is the `cause`.
    pub fn probe_if_suspect(&mut self, now: Instant, cause: ResendCause) {
        if !self.is_suspect() {
            return;
        }
        let earliest = self.prober.sent_at.map_or(now, |at| at + self.loss_delay());
        if earliest > now {
            // The last probe may have been lost just before the network recovered, and no other
            // sign may follow. So this probe is postponed, not omitted.
            if self.retry_at.is_none_or(|at| at > earliest) {
                self.retry_at = Some(earliest);
                self.prober.cause = cause;
            }
        } else {
            self.prober.is_due = true;
            self.prober.cause = cause;
        }
    }

    /// Whether the neighbour has acknowledged all items, and answers.
    pub fn is_settled(&self) -> bool {
        self.unacked() == 0 && !self.is_suspect() && !self.needs_digest()
    }

    /// Sends an ack after the ack delay, unless another segment is sent before.
    pub fn ack_soon(&mut self, now: Instant) {
        self.ack.deadline.get_or_insert(now + self.ack_delay);
    }

    /// Sends an ack without the ack delay. The ack is sent alone if there are no items to send.
    pub fn ack_immediately(&mut self) {
        self.ack.is_due = true;
    }

    /// Sends the waiting items before their batch departs, and asks for an immediate ack.
    pub fn elicit_ack(&mut self) {
        self.prober.is_due = true;
    }

    /// Creates a probe: a segment that asks for an immediate ack. It repeats the items in flight,
    /// lost or not, if they are few. Otherwise it is empty, and the reply shows what was lost.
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

    /// Decides whether the next delta, with `count` new items, also repeats the items in flight.
    /// Call it once for each delta.
    pub(super) fn use_redundancy(&mut self, count: u64) -> bool {
        if self.redundant_deltas == 0 {
            return false;
        }
        self.redundant_deltas -= 1;
        let una = self.outgoing.una;
        let total = self.outgoing.nxt() - una + count;
        let (outgoing, limits) = (&self.outgoing, &self.limits);
        !limits.is_exceeded(Limit::RedundantItems, total as usize)
            && !limits.is_exceeded(Limit::RedundantBytes, outgoing.bytes(una, una + total))
            && outgoing.count_fitting(una, total, self.segment_room(), limits) == total
    }

    /// The retransmission timeout: the longest round trip to expect, and the neighbour's ack
    /// delay. A ping or a sync request asks for an immediate answer, without an ack delay. The
    /// timeout doubles each time (RFC 6298, 5.5), up to [`BACKOFF_CAP`].
    pub(super) fn timeout(&self) -> Duration {
        let timeout = if self.prober.is_pinging() && !self.round_trip.is_measured() {
            // In a network that can keep the promise, the answer arrives within that time.
            super::within(self.ack_delay).max(self.loss_delay())
        } else if self.has_open_request() {
            self.round_trip.longest()
        } else {
            // Without a sample, allow for any round trip that can meet the latency target.
            let is_guess = !self.round_trip.is_measured();
            let allowed = super::within(self.ack_delay) * u32::from(is_guess);
            self.round_trip.longest().max(allowed) + self.ack_delay
        };
        match self.timeouts {
            0 => timeout,
            tries => timeout.saturating_mul(1 << tries.min(20)).min(BACKOFF_CAP),
        }
    }
}
