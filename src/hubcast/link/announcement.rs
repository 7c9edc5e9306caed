//! What both ends do while an [announced](Link::announce) segment is on its way.
//!
//! Nothing else gets through in that direction, so the receiver cannot tell whether the sender is
//! alive. The other direction is free, though. The receiver keeps sending acks on it, and the sender
//! needs no other route for as long as they arrive.

use super::*;

/// The longest transfer time a neighbour can announce: enough for 8 MB at 64 kB a second.
pub(crate) const MAX_ANNOUNCED: Duration = Duration::from_secs(128);

/// A large segment that the neighbour has announced.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Announced {
    /// The offset of its first item.
    offset: u64,
    /// When it should have arrived.
    until: Instant,
}

impl<I: Item> Link<I> {
    /// Records the announcement in `segment`, if it has one.
    pub(super) fn track_announcement(&mut self, now: Instant, segment: &Segment<I>) {
        if let Some(transfer_time) = segment.transfer_time() {
            self.announced = Some(Announced {
                offset: segment.offset,
                until: now + transfer_time.min(MAX_ANNOUNCED),
            });
        }
    }

    /// When the announced segment should have arrived; `None` if this node is not waiting for one.
    pub(crate) fn announced_until(&self, now: Instant) -> Option<Instant> {
        let Announced { offset, until } = self.announced?;
        (until > now && !self.incoming.contains(offset)).then_some(until)
    }

    /// When to send the next ack, if this node is waiting for an announced segment. The neighbour
    /// expects one in every ack delay.
    pub(super) fn next_sign_of_life(&self, now: Instant) -> Option<Instant> {
        self.announced_until(now).map(|_| now + self.ack_delay / 2)
    }

    /// Takes `segment` as a sign of life, if the neighbour is waiting for this node's large segment.
    /// It must have replied to the announcement, or it may be able to send but not receive.
    pub(super) fn track_receiver(&mut self, now: Instant, segment: &Segment<I>) {
        let Some(flight) = self.outgoing.flights.front_mut() else {
            return;
        };

        // The announcement has the same timestamp as the flight.
        let is_large = self.window.transfer_time(flight.load) > ACK_DELAY;
        flight.is_awaited |= is_large && segment.echo == Some(flight.sent_at.as_micros());
        if flight.is_awaited {
            self.allow_ack_delay(now);
        }
    }
}
