//! The incoming stream: which items have arrived, and which are missing.
//!
//! Segments get lost and overtake one another. So the receiver stores the end of the stream and
//! its *holes*: the ranges before the end that have not arrived.
//!
//! A new hole may be only a late segment. The receiver waits for as long as the link's round
//! trips vary (the *reordering window*), and then reports the hole to the sender. The sender
//! retransmits that range and nothing else (*selective repeat*). An RFC 2018 receiver reports the
//! ranges that have arrived. Here a report of the missing ranges is shorter.

use std::time::Duration;

use super::BACKOFF_CAP;
use crate::limits::{Limit, Limits};
use crate::time::Instant;

/// A range of offsets: the first and the last, both included.
pub type Range = (u64, u64);

/// The report time of a hole that must not be reported.
const NEVER: Instant = Instant::from_micros(u64::MAX);

/// The part of a stream that has arrived.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Incoming {
    /// One past the highest offset that the sender has mentioned.
    end: u64,
    /// The ranges below `end` that have not arrived, in ascending order.
    holes: Vec<Hole>,
}

/// A range of offsets that have not arrived.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Hole {
    start: u64,
    /// One past its last offset.
    end: u64,
    /// When the hole is reported next.
    report_at: Instant,
    /// The time from the last report to the next one; zero before the first report.
    backoff: Duration,
}

impl Incoming {
    /// The cumulative ack: every offset below it has arrived.
    pub fn received(&self) -> u64 {
        self.holes.first().map_or(self.end, |hole| hole.start)
    }

    /// Skips all offsets below `una`, because this node needs none of their items. Returns
    /// whether the cumulative ack moves beyond `una`, because later items had already arrived.
    pub fn skip_to(&mut self, una: u64) -> bool {
        let received = self.received();
        self.fill_holes(0, una);
        self.end = self.end.max(una);
        self.received() > received.max(una)
    }

    /// Extends the stream to `end`. The new offsets are a hole, to be reported at `report_at`.
    pub fn extend_to(&mut self, end: u64, report_at: Instant) {
        if end > self.end {
            let start = std::mem::replace(&mut self.end, end);
            self.holes.push(Hole {
                start,
                end,
                report_at,
                backoff: Duration::ZERO,
            });
        }
    }

    /// Adds the items from `start` up to `end`, and returns how many of them are new. If earlier
    /// ones are missing, that hole is to be reported at `report_at`.
    pub fn insert(&mut self, start: u64, end: u64, report_at: Instant) -> u64 {
        self.extend_to(start, report_at);
        let appended = end.saturating_sub(self.end);
        self.end = self.end.max(end);
        self.fill_holes(start, end) + appended
    }

    /// Removes a range from the holes. Returns how many of its offsets were missing.
    fn fill_holes(&mut self, start: u64, end: u64) -> u64 {
        let missing_before = self.count_missing();
        let rest = self.holes.iter().flat_map(|&hole| {
            let below = Hole {
                end: hole.end.min(start),
                ..hole
            };
            let above = Hole {
                start: hole.start.max(end),
                ..hole
            };
            [below, above]
        });
        self.holes = rest.filter(|hole| hole.start < hole.end).collect();
        missing_before - self.count_missing()
    }

    fn count_missing(&self) -> u64 {
        self.holes.iter().map(|hole| hole.end - hole.start).sum()
    }

    /// When the next hole is to be reported; `None` if there is none.
    pub fn next_report(&self) -> Option<Instant> {
        let times = self.holes.iter().map(|hole| hole.report_at);
        times.filter(|report_at| *report_at < NEVER).min()
    }

    /// Stops the reports of all present holes.
    pub fn stop_reports(&mut self) {
        for hole in &mut self.holes {
            hole.report_at = NEVER;
        }
    }

    /// Returns the holes to report at `now`, and schedules their next reports.
    ///
    /// A hole that stays open is reported again after one round trip, since the report or the
    /// retransmission may be lost. The next pause is two round trips, then three, and so on up to
    /// [`BACKOFF_CAP`], or to one round trip if that is longer.
    pub fn report_holes(
        &mut self,
        now: Instant,
        round_trip: Duration,
        limits: &Limits,
    ) -> Vec<Range> {
        let due = self.holes.iter_mut().filter(|hole| hole.report_at <= now);
        let due = due
            .enumerate()
            .take_while(|(count, _)| !limits.is_reached(Limit::ReportedGaps, *count));
        let reported = due.map(|(_, hole)| {
            hole.backoff = (hole.backoff + round_trip).min(BACKOFF_CAP.max(round_trip));
            hole.report_at = now + hole.backoff;
            (hole.start, hole.end - 1)
        });
        reported.collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    impl Incoming {
        fn report(&mut self, now: Instant, round_trip: Duration) -> Vec<Range> {
            self.report_holes(now, round_trip, &Limits::default())
        }

        /// Makes every hole new, with its first report at `report_at`.
        pub fn reset_reports(&mut self, report_at: Instant) {
            for hole in &mut self.holes {
                (hole.report_at, hole.backoff) = (report_at, Duration::ZERO);
            }
        }
    }

    const fn ms(millis: u64) -> Instant {
        Instant::from_millis(millis)
    }

    fn missing(incoming: &Incoming) -> Vec<Range> {
        let holes = incoming.holes.iter();
        holes.map(|hole| (hole.start, hole.end - 1)).collect()
    }

    #[test]
    fn items_in_order_leave_no_hole() {
        let mut incoming = Incoming::default();
        assert_eq!(incoming.insert(0, 3, ms(0)), 3);
        assert_eq!(incoming.insert(3, 4, ms(0)), 1);
        assert_eq!(
            incoming.insert(1, 4, ms(0)),
            0,
            "all of them are duplicates"
        );
        assert_eq!((incoming.received(), incoming.next_report()), (4, None));
    }

    #[test]
    fn a_hole_shrinks_from_both_ends_and_splits_in_the_middle() {
        let mut incoming = Incoming::default();
        assert_eq!(incoming.insert(10, 12, ms(7)), 2);
        assert_eq!(missing(&incoming), [(0, 9)]);
        assert_eq!(incoming.insert(4, 6, ms(9)), 2);
        assert_eq!(missing(&incoming), [(0, 3), (6, 9)]);
        assert_eq!(incoming.insert(3, 7, ms(9)), 2);
        assert_eq!(missing(&incoming), [(0, 2), (7, 9)]);
        assert_eq!(incoming.received(), 0);
        assert_eq!(incoming.insert(0, 20, ms(9)), 3 + 3 + 8);
        assert_eq!((incoming.received(), incoming.end), (20, 20));
    }

    #[test]
    fn a_stream_that_ends_beyond_the_last_item_has_a_hole_at_its_end() {
        let mut incoming = Incoming::default();
        incoming.insert(0, 2, ms(0));
        incoming.extend_to(5, ms(8));
        assert_eq!(
            (missing(&incoming), incoming.next_report()),
            (vec![(2, 4)], Some(ms(8)))
        );
    }

    const ROUND_TRIP: Duration = Duration::from_millis(100);

    #[test]
    fn a_hole_is_reported_when_due_and_again_if_it_stays_open() {
        let mut incoming = Incoming::default();
        incoming.insert(1, 2, ms(10));
        incoming.insert(3, 4, ms(20));
        assert_eq!(incoming.report(ms(9), ROUND_TRIP), []);
        assert_eq!(incoming.report(ms(10), ROUND_TRIP), [(0, 0)]);
        assert_eq!(incoming.report(ms(20), ROUND_TRIP), [(2, 2)]);
        assert_eq!(incoming.next_report(), Some(ms(110)));
        assert_eq!(incoming.report(ms(120), ROUND_TRIP), [(0, 0), (2, 2)]);
    }

    #[test]
    fn the_pause_between_reports_grows_by_one_round_trip_up_to_the_cap() {
        let pauses = |round_trip| {
            let mut incoming = Incoming::default();
            incoming.extend_to(1, ms(0));
            let pauses = (0..4).map(|_| {
                let now = incoming.next_report().expect("the hole is open");
                assert_eq!(incoming.report(now, round_trip), [(0, 0)]);
                (incoming.next_report().expect("another report") - now).as_millis()
            });
            pauses.collect::<Vec<_>>()
        };
        assert_eq!(pauses(10 * ROUND_TRIP), [1000, 2000, 3000, 3000]);
        let long = 2 * BACKOFF_CAP;
        assert_eq!(pauses(long), [6000; 4], "never shorter than a round trip");
    }

    #[test]
    fn skipped_offsets_are_not_missing() {
        let mut incoming = Incoming::default();
        incoming.insert(812, 820, ms(0));
        incoming.insert(822, 823, ms(0));
        assert!(!incoming.skip_to(800), "800 to 811 are still missing");
        assert!(incoming.skip_to(812), "812 to 819 have arrived");
        assert_eq!(
            (incoming.received(), missing(&incoming)),
            (820, vec![(820, 821)])
        );
        assert!(!incoming.skip_to(5));
        assert_eq!(incoming.received(), 820, "the ack never goes back");
        assert!(!incoming.skip_to(900));
        assert_eq!((incoming.received(), incoming.next_report()), (900, None));
    }

    #[test]
    fn one_segment_reports_a_limited_number_of_holes() {
        let mut incoming = Incoming::default();
        for start in 0..200 {
            incoming.insert(2 * start + 1, 2 * start + 2, ms(0));
        }
        assert_eq!(
            incoming.report(ms(0), ROUND_TRIP).len(),
            Limit::ReportedGaps.default_value()
        );
        let next = incoming.report(ms(0), ROUND_TRIP);
        assert_eq!(
            next[0],
            (128, 128),
            "the second segment goes on behind them"
        );
    }
}
