//! Loss detection: working out from the neighbour's segments which [flights](super#streams) to
//! retransmit.
//!
//! If no segments arrive at all, the [retransmission timer](super::retransmission) takes over.

use super::outgoing::Flight;
use super::*;

/// How many deltas duplicate the in-flight items after a loss. At 1% loss, a link sends redundant
/// data half the time; after an isolated loss it soon stops.
pub(super) const REDUNDANT_DELTAS: u32 = 64;

impl<I: Item> Link<I> {
    /// Marks flights as lost, based on an incoming segment. There are two signs of loss:
    ///
    /// - *Missing*: the segment reports a gap that overlaps the flight.
    /// - *Overdue*: the flight was last sent over a round trip ago, yet the segment does not
    ///   acknowledge it (RFC 9002, 6.1.2).
    ///
    /// Under heavy load, a flight's age proves nothing, because the link may just be slow. The
    /// flight then counts as lost only if something sent later has arrived (RFC 9002, 6.1).
    pub(super) fn detect_losses(&mut self, now: Instant, segment: &Segment<I>) {
        let loss_delay = self.loss_delay();
        // A loss is reported about one round trip after the send. Any sooner, and the report refers
        // to an earlier transmission; the latest may still arrive.
        let fastest_report = loss_delay.min(self.round_trip.smoothed()) * 7 / 8;
        let reordering_window = self.round_trip.reordering_window();
        let overdue_end = self.overdue_end_under_load(segment, reordering_window);

        let mut start = self.outgoing.una;
        let mut may_be_overdue = true;
        for flight in &mut self.outgoing.flights {
            let age = now - flight.sent_at;
            let mut is_missing = age >= fastest_report && has_gap_in(segment, start, flight.end);
            let mut is_overdue = may_be_overdue && age > loss_delay;

            // Under heavy load, both signs need more evidence. The load is heavy if more bytes were
            // in flight than are cheap to send twice.
            if self.limits.is_exceeded(Limit::RedundantBytes, flight.load) {
                let is_overtaken = is_overtaken(flight, segment, reordering_window);
                is_overdue = is_overdue && is_overtaken && flight.end <= overdue_end;

                // A gap shows that later items arrived before the flight's first transmission. It
                // says nothing about a retransmission, which may still be on its way, so that must
                // be overtaken too. But while the window is full, nothing is sent that could
                // overtake it. Hence a very old retransmission also counts as lost.
                let delay = self.ack_delay + self.window.transfer_time(flight.load);
                let is_stale = age > fastest_report + delay;
                let is_gap_reliable = is_overtaken || !flight.is_retransmitted || is_stale;
                is_missing = is_missing && is_gap_reliable;
            }

            if is_overdue || is_missing {
                flight.is_lost = true;
                self.redundant_deltas = REDUNDANT_DELTAS;
                self.retransmit_cause = if is_missing {
                    RetransmitCause::Missing
                } else {
                    RetransmitCause::AckOverdue
                };
            }

            // Acks are cumulative. After a gap, or a flight that may still arrive, later flights
            // are not acknowledged even if they have arrived.
            may_be_overdue = is_overdue && !is_missing;
            start = flight.end;
        }
    }

    /// The offset up to which flights sent under heavy load may count as overdue; 0 if none may.
    ///
    /// A cumulative ack shows only that the first flight has not arrived. But retransmitting a few
    /// small ones after it is cheaper than probing for each.
    fn overdue_end_under_load(&self, segment: &Segment<I>, reordering_window: Duration) -> u64 {
        match self.outgoing.flights.front() {
            Some(first) if is_overtaken(first, segment, reordering_window) => {
                let probe_end = self.outgoing.una + self.outgoing.count_fitting_probe(&self.limits);
                first.end.max(probe_end)
            }
            _ => 0,
        }
    }

    /// Whether some items are waiting to be retransmitted.
    pub(crate) fn has_lost_items(&self) -> bool {
        self.outgoing.first_lost_range().is_some()
    }

    /// How old an unacknowledged item must be to count as lost. Also the minimum interval between
    /// probes triggered by incoming segments.
    ///
    /// Before the first round-trip sample it is the reordering window: 250 ms, unless the node has
    /// seen more jitter. With a longer delay, only the retransmission timer would detect the loss of
    /// a leaf's first value, after 2.7 s.
    pub(crate) fn loss_delay(&self) -> Duration {
        if self.round_trip.is_measured() {
            self.round_trip.longest()
        } else {
            self.round_trip.reordering_window()
        }
    }
}

/// Whether `segment` echoes something that was sent after `flight`, by more than reordering can
/// explain.
fn is_overtaken<I>(flight: &Flight, segment: &Segment<I>, reordering_window: Duration) -> bool {
    segment
        .echo
        .is_some_and(|echo| Instant::from_micros(echo) > flight.sent_at + reordering_window)
}

/// Whether `segment` reports any offset in `start..end` as missing.
fn has_gap_in<I>(segment: &Segment<I>, start: u64, end: u64) -> bool {
    segment
        .missing
        .iter()
        .any(|&(first, last)| first < end && last >= start)
}
