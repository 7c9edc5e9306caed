//! When a link acknowledges the items it has received.
//!
//! Every segment carries an ack, so an ack is free if it can wait for the next one. It waits for at
//! most the [ack delay](super#acks), and not at all if the neighbour needs it to make progress.

use super::*;

/// The [ack delay](ack_delay) exceeds the latency target by at least this much.
///
/// With 25 nodes and 100 operations a second, a leaf sends two values a second, so most acks are
/// piggybacked within a second. Loss reports are not delayed.
pub(super) const ACK_DELAY: Duration = Duration::from_secs(1);

/// The ack delay for the latency `target`. It spans at least two flushes.
pub fn ack_delay(target: Duration) -> Duration {
    target + target.max(ACK_DELAY)
}

/// The inverse of [`ack_delay`].
pub(super) fn latency_target(ack_delay: Duration) -> Duration {
    (ack_delay / 2).min(ack_delay.saturating_sub(ACK_DELAY))
}

/// The ack that a link owes its neighbour. Any outgoing segment carries it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct PendingAck {
    /// Items received since the last ack.
    pub new_items: u64,
    /// When the ack delay ends.
    pub deadline: Option<Instant>,
    /// Whether to send the ack now.
    pub is_due: bool,
    /// When the last segment with items or a timestamp arrived.
    pub arrived_at: Option<Instant>,
    /// That segment's timestamp, until it is echoed.
    pub echo: Option<u64>,
}

impl<I: Item> Link<I> {
    /// Sends an ack after the ack delay, unless another segment carries it first.
    pub(crate) fn ack_soon(&mut self, now: Instant) {
        self.ack.deadline.get_or_insert(now + self.ack_delay);
    }

    /// Sends an ack by `deadline`, unless another segment carries it first.
    pub(crate) fn ack_by(&mut self, deadline: Instant) {
        self.ack.deadline = Some(self.ack.deadline.unwrap_or(deadline).min(deadline));
    }

    /// Sends an ack now, on its own if there are no items to send.
    pub(crate) fn ack_immediately(&mut self) {
        self.ack.is_due = true;
    }

    /// Decides when to acknowledge `segment`, which brought `new_items` items that are not
    /// duplicates.
    pub(super) fn schedule_ack(&mut self, now: Instant, segment: &Segment<I>, new_items: u64) {
        // The ack echoes the timestamp and says how long it was held, so that the neighbour can
        // measure the round trip without the ack delay.
        if segment.ts.is_some() || !segment.items.is_empty() {
            self.ack.arrived_at = Some(now);
            self.ack.echo = segment.ts;
        }

        self.ack.new_items += new_items;
        if new_items > 0 {
            self.ack_soon(now);
        }

        // A sender that has filled a segment may be waiting for room in its window.
        let max_items = self
            .limits
            .get(Limit::SegmentItems)
            .min(self.limits.get(Limit::WindowItems));
        if self.ack.new_items >= max_items as u64 {
            self.ack_immediately();
        }

        // A probe gets an immediate ack, except during a digest exchange (`anti_entropy.rs`):
        //
        // - A probe with a digest is a sync request, and its reply is this node's digest.
        // - While that reply is owed, an ack for a later, empty probe would arrive first. The
        //   neighbour would conclude that its digest was dropped, and send it again.
        let is_digest_exchange = segment.digest || (self.owes_digest && segment.items.is_empty());
        if segment.probe && !is_digest_exchange {
            self.ack_immediately();
        }
    }

    /// Makes the ack due if its delay has ended, or if it is time to report a gap.
    pub(super) fn handle_ack_timeout(&mut self, now: Instant) {
        if self.ack.deadline.is_some_and(|at| at <= now) {
            self.ack.deadline = None;
            self.ack_immediately();
            // This ack costs a message anyway, so use it to get a first round-trip sample.
            if !self.round_trip.is_measured() {
                self.is_echo_wanted = true;
            }
        } else if self.is_report_due(now) {
            self.ack_immediately();
        }
    }

    /// Whether a gap in the incoming stream should be reported now.
    pub(super) fn is_report_due(&self, now: Instant) -> bool {
        self.incoming.next_report().is_some_and(|at| at <= now)
    }
}
