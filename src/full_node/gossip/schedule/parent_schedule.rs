//! The flush schedule for items going to the parent.

use std::time::Duration;

use super::slots::Slots;
use super::{Announcement, MARGIN};
use crate::link::RoundTrip;
use crate::time::Instant;

/// Decides when to flush the batch for the parent.
///
/// If the parent has announced its next flush, the batch arrives just before that. Otherwise each
/// item is sent immediately.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct ParentSchedule {
    /// When to send, if the parent has announced its flushes.
    slots: Option<Slots>,
    batch: Option<Batch>,
    /// When the oldest item in the last flushed batch was created.
    oldest_sent: Instant,
}

/// Items waiting to be flushed to the parent.
#[derive(Clone, Copy, Debug)]
struct Batch {
    flush_at: Instant,
    /// When the oldest item was created.
    oldest: Instant,
}

impl ParentSchedule {
    /// Adopts the flush times announced in a delta that arrived from the parent at `now`. Without
    /// an announcement, items are sent immediately from now on.
    ///
    /// `trip` is the round trip to the parent. Until it is measured, announcements are ignored.
    pub fn handle_parent_flush(
        &mut self,
        now: Instant,
        announcement: Option<Announcement>,
        trip: &RoundTrip,
    ) {
        self.slots = announcement.and_then(|announcement| plan_slots(now, announcement, trip));

        if let Some(batch) = self.batch {
            // The new times may bring the pending flush forward.
            let flush_at = self.next_flush(now, now - batch.oldest);
            self.add_item(flush_at, batch.oldest);
        }
    }

    /// Adds an item created at `created`, to be flushed no later than `flush_at`.
    pub fn add_item(&mut self, flush_at: Instant, created: Instant) {
        let batch = self.batch.get_or_insert(Batch {
            flush_at,
            oldest: created,
        });
        batch.flush_at = batch.flush_at.min(flush_at);
        batch.oldest = batch.oldest.min(created);
    }

    /// When the batch is due; `None` if it is empty.
    pub fn flushes_at(&self) -> Option<Instant> {
        self.batch.map(|batch| batch.flush_at)
    }

    /// Flushes the batch if it is due, and returns whether it was.
    pub fn flush(&mut self, now: Instant) -> bool {
        let Some(batch) = self.batch.take_if(|batch| batch.flush_at <= now) else {
            return false;
        };
        self.oldest_sent = batch.oldest;
        true
    }

    /// The age at `now` of the oldest item in the last batch.
    pub fn waited(&self, now: Instant) -> Duration {
        now - self.oldest_sent
    }

    /// When to flush an item that arrives at `now` and has already `waited`: in time for the
    /// parent's next flush, but within one period.
    pub fn next_flush(&mut self, now: Instant, waited: Duration) -> Instant {
        let Some(slots) = &mut self.slots else {
            return now;
        };

        let latest = now + slots.period.saturating_sub(waited);
        slots.skip_to(now).min(latest)
    }

    /// An intermediate hub's announcement: its children's items must arrive one [`MARGIN`] before
    /// it sends to its parent.
    pub fn announcement(&mut self, now: Instant) -> Option<Announcement> {
        let slots = self.slots.as_mut()?;
        Some(Announcement {
            next: (slots.skip_to(now) - now).saturating_sub(MARGIN),
            period: slots.period,
        })
    }
}

/// The times at which to send, so that items reach the parent just when it has asked for them.
/// Returns `None` if the round trip is unknown or the announcement has no period.
fn plan_slots(now: Instant, announcement: Announcement, trip: &RoundTrip) -> Option<Slots> {
    let Announcement { mut next, period } = announcement;
    if !trip.is_measured() || period.is_zero() {
        return None;
    }

    // The announcement's trip down and the items' trip up add up to one round trip. If the next
    // flush is sooner than that, aim for a later one.
    while next < trip.smoothed() {
        next += period;
    }
    Some(Slots {
        next: now + (next - trip.smoothed()),
        period,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::time::test_units::{at, ms};

    /// A child with a 200 ms round trip. At 1000 ms it learned that its parent will flush in `next`
    /// ms, and every 300 ms after that.
    fn announced(next: u64) -> ParentSchedule {
        announced_on(&RoundTrip::of(&[200]), next)
    }

    fn announced_on(trip: &RoundTrip, next: u64) -> ParentSchedule {
        let mut schedule = ParentSchedule::default();
        let announcement = Announcement {
            next: ms(next),
            period: ms(300),
        };
        schedule.handle_parent_flush(at(1000), Some(announcement), trip);
        schedule
    }

    #[test]
    fn items_are_flushed_one_round_trip_before_the_announced_time() {
        let mut schedule = announced(294);
        assert_eq!(schedule.next_flush(at(1001), ms(0)), at(1094));
        assert_eq!(schedule.next_flush(at(1095), ms(0)), at(1394));
    }

    #[test]
    fn item_waits_at_most_one_period() {
        let mut schedule = announced(294);
        assert_eq!(schedule.next_flush(at(1095), ms(200)), at(1195));
    }

    #[test]
    fn slot_that_is_too_close_is_skipped() {
        let mut schedule = announced(190);
        assert_eq!(schedule.next_flush(at(1001), ms(0)), at(1290));
    }

    #[test]
    fn items_are_sent_immediately_without_an_announcement() {
        let mut schedule = ParentSchedule::default();
        assert_eq!(schedule.next_flush(at(7), ms(0)), at(7));
        let mut schedule = announced(294);
        schedule.handle_parent_flush(at(1010), None, &RoundTrip::default());
        assert_eq!(schedule.next_flush(at(1011), ms(0)), at(1011));
    }

    #[test]
    fn items_are_sent_immediately_on_an_unmeasured_link() {
        let mut schedule = announced_on(&RoundTrip::default(), 294);
        assert_eq!(schedule.next_flush(at(1001), ms(0)), at(1001));
    }
}
