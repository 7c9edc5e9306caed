//! When a link sends [probes](super#loss-and-retransmission), and which of them are unanswered.
//!
//! A link probes after a [timeout](super::retransmission). A *ping* is a probe that checks whether
//! a healthy neighbour is still reachable, and a *watch* pings the neighbour whenever it goes
//! quiet. `gossip/detector/mod.rs` explains when and why a node pings.

use super::*;

/// How many times the watch ping interval can double. With the default latency target and a 200 ms
/// round trip, it grows from 5 s to 77 s.
const MAX_WATCH_DOUBLINGS: u32 = 4;

/// Tracks when a link should probe, and which probes are unanswered.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Prober {
    /// Whether the next segment is a probe.
    pub is_due: bool,
    /// The reason for the next probe.
    pub cause: RetransmitCause,
    /// When the last probe or sync request was sent.
    pub sent_at: Option<Instant>,
    /// When the first probe since the last reply or sync request was sent.
    asked_at: Option<Instant>,
    /// Whether a ping is due or unanswered.
    is_pinging: bool,
    /// Whether that ping is routine: from the watch timer or [`Link::ping_routinely`]. Nothing
    /// suggests a fault, and one message may simply be dropped, so it takes two timeouts to make
    /// the neighbour unreachable.
    is_watch_ping: bool,
    /// When the next watch ping is due.
    watch_at: Option<Instant>,
    /// Pings sent since the watch started.
    watch_pings: u32,
}

impl Prober {
    pub(super) fn asked_at(&self) -> Option<Instant> {
        self.asked_at
    }

    pub fn is_pinging(&self) -> bool {
        self.is_pinging
    }

    pub fn is_watch_ping(&self) -> bool {
        self.is_watch_ping
    }

    /// Makes a ping due, unless one is open or the link is suspect and thus probing anyway.
    fn ping(&mut self, is_suspect: bool) {
        // This ping is urgent, even if a routine one is in flight.
        self.is_watch_ping = false;
        if !is_suspect && !self.is_pinging {
            self.is_pinging = true;
            self.asked_at = None;
            self.is_due = true;
        }
    }

    /// Cancels a ping that has not been sent yet.
    pub fn cancel_ping(&mut self) {
        if self.is_due && self.is_pinging {
            self.is_due = false;
            self.is_pinging = false;
            self.is_watch_ping = false;
        }
    }

    pub fn record_probe(&mut self, now: Instant) {
        self.sent_at = Some(now);
        self.asked_at.get_or_insert(now);
    }

    pub fn record_sync_request(&mut self, now: Instant) {
        self.sent_at = Some(now);
        self.asked_at = None;
    }

    /// Whether `echo` proves that the neighbour received a probe, or a later segment.
    /// No other segment counts as a reply, because a neighbour may be able to send but not receive.
    pub fn is_acked_by(&self, echo: Option<Instant>) -> bool {
        self.asked_at.is_some() && echo >= self.asked_at
    }

    pub fn handle_reply(&mut self) {
        self.is_pinging = false;
        self.is_watch_ping = false;
        self.asked_at = None;
    }

    /// Abandons all probes and stops the watch timer.
    pub fn stop(&mut self) {
        self.is_due = false;
        self.is_pinging = false;
        self.is_watch_ping = false;
        self.asked_at = None;
        self.watch_at = None;
    }

    pub fn poll_timeout(&self) -> Option<Instant> {
        self.watch_at
    }

    /// Pings if the watch timer has expired. The ping is routine if the link awaits no other reply.
    pub fn handle_timeout(&mut self, now: Instant, is_suspect: bool, is_routine: bool) {
        if self.watch_at.is_some_and(|at| at <= now) {
            self.watch_at = None;
            self.watch_pings += 1;
            self.ping(is_suspect);
            self.is_watch_ping = is_routine;
        }
    }
}

impl<I: Item> Link<I> {
    /// Sends a probe to check whether the neighbour is still reachable.
    pub(crate) fn ping(&mut self) {
        self.prober.ping(self.is_suspect());
    }

    /// Like [`ping`](Link::ping), but patient: it is repeated for an ack delay, and it then takes
    /// two timeouts to make the neighbour unreachable.
    pub(crate) fn ping_routinely(&mut self, now: Instant) {
        if self.prober.is_pinging || self.is_suspect() {
            return;
        }

        self.ping();
        // With items in flight, the neighbour owes a reply anyway, so one timeout is enough.
        self.prober.is_watch_ping = self.outgoing.flights.is_empty();
        self.allow_ack_delay(now);
    }

    /// When the open ping was sent, unless it is routine or its timer has already expired.
    pub(crate) fn pinged_at(&self) -> Option<Instant> {
        let prober = &self.prober;
        let is_waiting = !self.is_suspect() && self.grace_until.is_none();
        let is_urgent = prober.is_pinging && !prober.is_watch_ping;
        prober.asked_at.filter(|_| is_urgent && is_waiting)
    }

    /// Gives the open ping, if any, a grace period of `extra` beyond the usual round trip.
    pub(crate) fn extend_ping(&mut self, extra: Duration) {
        if let Some(at) = self.pinged_at() {
            self.congested_until = self.congested_until.max(at + self.loss_delay() + extra);
        }
    }

    /// Sends one ack that asks for a reply. No timer runs, so it is not retransmitted.
    pub(crate) fn request_echo(&mut self) {
        self.ack.is_due = true;
        self.is_echo_wanted = true;
    }

    /// How long a watched neighbour may be silent before it is pinged.
    ///
    /// A healthy neighbour ends the watch in two steps: it waits for the other nodes' acks, and
    /// then sends this node an ack of its own. Each step can take a round trip and an ack delay,
    /// and the interval allows for three. It doubles with each ping, since one of the other nodes
    /// may be down for good.
    fn watch_delay(&self) -> Duration {
        let delay = 3 * (self.round_trip.longest() + self.ack_delay);
        delay * (1 << self.prober.watch_pings.min(MAX_WATCH_DOUBLINGS))
    }

    /// Updates the watch after a segment from the neighbour: restarts its timer if this node
    /// `has_reason` to watch, and otherwise ends it.
    pub(crate) fn watch(&mut self, now: Instant, segment: &Segment<I>, has_reason: bool) {
        if has_reason {
            self.prober.watch_at = Some(now + self.watch_delay());
        } else if segment.ack >= self.outgoing.una {
            // A stale segment that predates the last ack does not end the watch.
            self.prober.watch_at = None;
            self.prober.watch_pings = 0;
        }
    }

    /// Whether this node is watching the neighbour, or awaiting the reply to a watch ping.
    pub(crate) fn is_watching(&self) -> bool {
        let prober = &self.prober;
        prober.watch_at.is_some() || (prober.watch_pings > 0 && prober.is_pinging)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_abandoned_routine_ping_does_not_excuse_a_later_timeout() {
        let mut link = Link::<i64>::new(1, ACK_DELAY);
        link.ping_routinely(Instant::ZERO);
        link.close();

        let now = Instant::from_millis(5000);
        link.request_digest();
        link.poll_transmit(now, true).unwrap();
        link.handle_timeout(link.poll_timeout().unwrap());
        assert!(link.is_unreachable());
    }
}
