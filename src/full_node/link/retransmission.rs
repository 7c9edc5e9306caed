//! The retransmission timer, and the replies that set and stop it. Recovery takes three steps:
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
//! probes without becoming suspect ([`handle_silence`](Link::handle_silence)), and is
//! [stalled](Link::is_stalled) once such a probe goes unanswered.

use std::fmt;

use super::*;

/// Why a link retransmits.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum RetransmitCause {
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
impl fmt::Display for RetransmitCause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            RetransmitCause::Missing => "missing",
            RetransmitCause::AckOverdue => "ack-overdue",
            RetransmitCause::Timeout => "timeout",
            RetransmitCause::Backoff => "backoff",
            RetransmitCause::PeerActive => "peer-active",
            RetransmitCause::Recovery => "recovery",
            RetransmitCause::RoundRobin => "round-robin",
        })
    }
}

/// The timeout doubles at most this many times, so that the factor cannot overflow.
const MAX_DOUBLINGS: u32 = 20;

/// A longer first trip needs confirming even if no timer expired. This is a client's timeout. With
/// a lower limit, nodes on a slow network would retransmit for longer before they trust a sample.
const MAX_UNTIMED_TRIP: Duration = Duration::from_secs(5);

impl<I: Item> Link<I> {
    /// Marks the link as healthy, and restarts the retransmission timer if more replies are
    /// outstanding (RFC 6298, 5.2 and 5.3). Returns whether the link was suspect.
    pub(super) fn handle_reply(&mut self, now: Instant) -> bool {
        let was_suspect = self.is_suspect();
        self.timeouts = 0;
        self.prober.handle_reply();
        self.grace_until = None;
        self.is_stalled = false;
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
            self.prober.cause = RetransmitCause::Timeout;

            // If a grace period is running already, the probe at its start has gone unanswered.
            let is_in_grace = self.grace_until.is_some_and(|until| until > now);
            self.is_stalled |= is_in_grace && self.congested_until <= now;

            // Large messages may be holding up the reply: this link's, another link's, or one that
            // the neighbour has announced. Only an announcement extends a running grace period.
            let until = self.congested_until.max(now + self.grace_period());
            self.grace_until.get_or_insert(until);
            self.grace_until = self.grace_until.max(self.announced_until(now));
        }

        // The silence counts as a timeout only once the grace period is over. With no large
        // messages about, that period ends at `now`, so it counts at once.
        if self.grace_until.is_none_or(|until| until <= now) {
            self.timeouts = self.timeouts.saturating_add(1);
            self.timed_out_at = Some(now);
        }
        self.prober.is_due = true;
    }

    /// Counts no silence until an ack delay from `now`. The link only probes in the meantime.
    pub(crate) fn allow_ack_delay(&mut self, now: Instant) {
        self.congested_until = self.congested_until.max(now + self.ack_delay);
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
        // Count the bytes ahead of whatever awaits a reply. For a ping or a sync request, that is
        // everything in flight. For the oldest flight, it is what was in flight when it was sent.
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
    /// If those items were dropped and no timer asked for them again, the node would never finish
    /// catching up.
    pub(crate) fn is_awaiting_reply(&self) -> bool {
        self.has_open_request() || !self.outgoing.flights.is_empty() || self.is_syncing()
    }

    /// Whether a ping or a sync request is outstanding. Replies to these skip the ack delay.
    pub(crate) fn has_open_request(&self) -> bool {
        self.sync_request.is_some() || self.prober.is_pinging()
    }

    /// When the current wait began: the send time of the first unanswered probe, otherwise of an
    /// open request, otherwise of the oldest unacknowledged items. `None` if nothing was sent.
    pub(crate) fn waiting_since(&self) -> Option<Instant> {
        let items_sent_at = self.in_flight_since().filter(|_| !self.has_open_request());
        let prober = &self.prober;
        prober.asked_at().or(items_sent_at).or(prober.sent_at)
    }

    /// When the oldest items in flight were last sent.
    pub(crate) fn in_flight_since(&self) -> Option<Instant> {
        self.outgoing.flights.front().map(|flight| flight.sent_at)
    }

    /// Makes the retransmission timer expire at `now`, without waiting any longer for a reply.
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

        // Two trips that overlap may include the same outage, so one cannot confirm the other.
        if !self.round_trip.is_measured() && Some(start) < self.measured_at {
            return None;
        }
        self.measured_at = Some(now);

        // A trip that began before the last timeout may include the outage. So may a very long
        // one that had no timer, as after `request_echo`.
        let was_measured = self.round_trip.is_measured();
        let was_suspect = self.is_suspect() || Some(start) <= self.timed_out_at;
        let limit = self.timeout().max(MAX_UNTIMED_TRIP);
        let is_overdue = now - start > limit && self.grace_until.is_none();
        self.round_trip
            .sample(now - start, was_suspect || is_overdue);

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
            self.adapt_window(segment, trip);
        }

        let has_new_ack = self.outgoing.handle_ack(segment.ack);
        self.outgoing.refill(self.window_bytes(), &self.limits);
        has_new_ack
    }

    /// Adapts the congestion window to the round trip that `segment` has completed. Call it before
    /// the acknowledged flights are removed.
    fn adapt_window(&mut self, segment: &Segment<I>, trip: Duration) {
        // The load during the trip is known only if the echo is that of the last acked flight.
        let load = self
            .outgoing
            .last_flight_below(segment.ack)
            .filter(|flight| Some(flight.sent_at.as_micros()) == segment.echo)
            .map_or(0, |flight| flight.load);
        self.window.sample(trip, load);

        // Look among the unacknowledged flights for one that was sent before the echoed timestamp,
        // followed by the echoed flight itself. The echoed one has arrived, so it has overtaken the
        // other. Equal timestamps prove nothing, as all flights in one burst share theirs.
        let is_reordered = self
            .outgoing
            .flights
            .iter()
            .filter(|flight| flight.end > segment.ack)
            .map(|flight| Some(flight.sent_at.as_micros()))
            .skip_while(|sent_at| *sent_at >= segment.echo)
            .any(|sent_at| sent_at == segment.echo);

        // A small window has few flights, so that sign can take many seconds to show. A gap in the
        // incoming stream is the same sign, in the other direction.
        if is_reordered || self.incoming.has_gaps() {
            self.window.handle_reordering();
        }
    }

    /// Probes the neighbour if it is suspect: now, or one loss delay after the last probe. Call it
    /// whenever `cause` suggests that the neighbour may be reachable again.
    pub(crate) fn probe_if_suspect(&mut self, now: Instant, cause: RetransmitCause) {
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
    pub(crate) fn is_settled(&self) -> bool {
        self.unacked() == 0 && !self.is_suspect() && !self.needs_digest()
    }

    /// Sends the queued items ahead of their flush, and requests an immediate ack.
    pub(crate) fn elicit_ack(&mut self) {
        self.prober.is_due = true;
    }

    /// Creates a probe: a segment that requests an immediate ack. If only a few items are in
    /// flight, it retransmits them all, lost or not. Otherwise it is empty, and the reply shows
    /// what was lost.
    pub(super) fn probe_segment(&mut self, now: Instant) -> Segment<I> {
        self.prober.record_probe(now);
        self.retransmit_cause = std::mem::take(&mut self.prober.cause);

        // In a grace period, probe once per ack delay, and once more when it ends.
        self.retry_at = Some(match self.grace_until {
            Some(until) if until > now => until.min(now + self.ack_delay),
            _ => now + self.timeout(),
        });

        let una = self.outgoing.una;
        let count = self.outgoing.count_for_probe(&self.limits);
        let segment = if count == 0 {
            self.empty_segment(now)
        } else {
            if !self.outgoing.flights.is_empty() {
                self.stats.retransmitted += 1;
            }
            self.send(now, una, una + count)
        };
        Segment {
            probe: true,
            ts: Some(now.as_micros()),
            ..segment
        }
    }

    /// The retransmission timeout. It doubles each time it expires (RFC 6298, 5.5), up to
    /// [`BACKOFF_CAP`].
    pub(super) fn timeout(&self) -> Duration {
        let timeout = self.first_timeout();
        if self.timeouts == 0 {
            return timeout;
        }

        let doublings = self.timeouts.min(MAX_DOUBLINGS);
        timeout.saturating_mul(1 << doublings).min(BACKOFF_CAP)
    }

    /// How long a healthy neighbour may take to reply: the longest expected round trip, plus the
    /// time for which it may delay its ack.
    fn first_timeout(&self) -> Duration {
        let round_trip = self.round_trip.longest();
        let is_guess = !self.round_trip.is_measured();

        // Replies to sync requests and pings are not delayed. A ping still gets the extra time
        // while the round trip is only a guess.
        let is_unmeasured_ping = is_guess && self.prober.is_pinging();
        if self.has_open_request() && !is_unmeasured_ping {
            round_trip
        } else if is_guess {
            // Without a sample, allow for any round trip that can meet the latency target.
            round_trip.max(latency_target(self.ack_delay)) + self.ack_delay
        } else {
            round_trip + self.ack_delay
        }
    }
}
