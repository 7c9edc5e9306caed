//! How long an [announced](Link::announce) segment may be on its way.
//!
//! Nothing else gets through in that direction, so probes go unanswered, and the link may
//! [stall](Link::is_stalled) at either end. Messages in the other direction do not change that:
//! they prove only that the neighbour can send. But both ends know when the segment should have
//! arrived, and until then they keep large items off other routes.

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
        if let Some(transfer_time) = segment.transfer_ms.map(Duration::from_millis) {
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

    /// Records whether `segment` replies to this node's announcement. Until one does, the neighbour
    /// may have been unreachable all along.
    pub(super) fn track_announcement_reply(&mut self, segment: &Segment<I>) {
        let Some(flight) = self.outgoing.flights.front_mut() else {
            return;
        };

        // The announcement has the same timestamp as the flight.
        let transfer_time = self.window.transfer_time(flight.load);
        let is_reply = segment.echo == Some(flight.sent_at.as_micros());
        if is_reply && transfer_time > ACK_DELAY {
            flight.awaited_until = Some(flight.sent_at + transfer_time.min(MAX_ANNOUNCED));
        }
    }

    /// Until when an announced segment may be on its way, in either direction; `now` if none is.
    pub(crate) fn busy_until(&self, now: Instant) -> Instant {
        let flight = self.outgoing.flights.front();
        let sending_until = flight.and_then(|flight| flight.awaited_until);
        let until = sending_until.max(self.announced_until(now));
        until.unwrap_or(now).max(now)
    }
}
