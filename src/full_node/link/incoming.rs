//! The incoming stream: which items have arrived, and which are missing.
//!
//! Segments can be dropped or reordered, so the receiver tracks the end of the stream and its
//! [gaps](super#acks).
//!
//! A new gap may just be a late segment, so the receiver waits out the round-trip variation
//! (the *reordering window*) before reporting it. The sender then retransmits only that range
//! (*selective repeat*). RFC 2018 reports the ranges that arrived; here, listing the missing ones
//! is shorter.

use std::time::Duration;

use super::BACKOFF_CAP;
use crate::limits::{Limit, Limits};
use crate::time::Instant;

/// An inclusive range of offsets.
pub(crate) type Range = (u64, u64);

/// The `report_at` value for a gap that should never be reported.
const NEVER: Instant = Instant::from_micros(u64::MAX);

/// The part of a stream that has arrived.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Incoming {
    /// One past the highest offset known to have been sent.
    end: u64,
    /// The ranges below `end` that have not arrived, in ascending order.
    gaps: Vec<Gap>,
}

/// A range of offsets that have not arrived.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Gap {
    start: u64,
    /// One past its last offset.
    end: u64,
    report_at: Instant,
    /// The interval until the next report; zero before the first.
    backoff: Duration,
}

impl Incoming {
    /// The cumulative ack: every offset below it has arrived.
    pub fn received(&self) -> u64 {
        self.gaps.first().map_or(self.end, |gap| gap.start)
    }

    /// Whether the item at `offset` has arrived, or has been skipped.
    pub fn contains(&self, offset: u64) -> bool {
        let is_in = |gap: &Gap| (gap.start..gap.end).contains(&offset);
        offset < self.end && !self.gaps.iter().any(is_in)
    }

    /// Whether some items are missing although later ones are known to have been sent.
    pub fn has_gaps(&self) -> bool {
        !self.gaps.is_empty()
    }

    /// Skips the offsets below `una`, the first that the sender still has queued. Returns whether
    /// the cumulative ack moves past `una` because later items had already arrived. For example, if
    /// only 5 and 6 have arrived, skipping to 5 moves the ack from 0 to 7.
    pub fn skip_to(&mut self, una: u64) -> bool {
        let received = self.received();
        self.fill_gaps(0, una);
        self.end = self.end.max(una);
        self.received() > received.max(una)
    }

    /// Extends the stream to `end`. The new offsets form a gap, to be reported at `report_at`.
    pub fn extend_to(&mut self, end: u64, report_at: Instant) {
        if end > self.end {
            let start = std::mem::replace(&mut self.end, end);
            self.gaps.push(Gap {
                start,
                end,
                report_at,
                backoff: Duration::ZERO,
            });
        }
    }

    /// Records the items in `start..end` and returns how many are new. A gap before them is
    /// reported at `report_at`.
    pub fn insert(&mut self, start: u64, end: u64, report_at: Instant) -> u64 {
        self.extend_to(start, report_at);
        let appended = end.saturating_sub(self.end);
        self.end = self.end.max(end);

        let filled = self.fill_gaps(start, end);
        filled + appended
    }

    /// Removes a range from the gaps. Returns how many of its offsets were missing.
    fn fill_gaps(&mut self, start: u64, end: u64) -> u64 {
        let missing_before = self.count_missing();

        // The range may split a gap in two. Keep whatever remains on either side of it.
        self.gaps = self
            .gaps
            .iter()
            .flat_map(|&gap| {
                let below = Gap {
                    end: gap.end.min(start),
                    ..gap
                };
                let above = Gap {
                    start: gap.start.max(end),
                    ..gap
                };
                [below, above]
            })
            .filter(|gap| gap.start < gap.end)
            .collect();

        missing_before - self.count_missing()
    }

    fn count_missing(&self) -> u64 {
        self.gaps.iter().map(|gap| gap.end - gap.start).sum()
    }

    /// When the next gap report is due.
    pub fn next_report(&self) -> Option<Instant> {
        self.gaps
            .iter()
            .map(|gap| gap.report_at)
            .filter(|report_at| *report_at < NEVER)
            .min()
    }

    /// Stops reporting the existing gaps.
    pub fn stop_reports(&mut self) {
        for gap in &mut self.gaps {
            gap.report_at = NEVER;
        }
    }

    /// Returns the gaps to report at `now`, and schedules their next reports.
    ///
    /// A gap that stays open is reported again after one round trip, since the report or the
    /// retransmission may be dropped. The sender may also be gone for good, so the interval then
    /// grows to two round trips, then three, and so on. It is capped at [`BACKOFF_CAP`] or one
    /// round trip, whichever is longer.
    pub fn report_gaps(
        &mut self,
        now: Instant,
        round_trip: Duration,
        limits: &Limits,
    ) -> Vec<Range> {
        let mut reports = Vec::new();
        for gap in self.gaps.iter_mut().filter(|gap| gap.report_at <= now) {
            if limits.is_reached(Limit::ReportedGaps, reports.len()) {
                break;
            }

            gap.backoff = (gap.backoff + round_trip).min(BACKOFF_CAP.max(round_trip));
            gap.report_at = now + gap.backoff;
            reports.push((gap.start, gap.end - 1));
        }
        reports
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::time::test_units::at;

    impl Incoming {
        fn report(&mut self, now: Instant, round_trip: Duration) -> Vec<Range> {
            self.report_gaps(now, round_trip, &Limits::default())
        }

        /// Resets every gap's backoff, and schedules its report for `report_at`.
        pub fn reset_reports(&mut self, report_at: Instant) {
            for gap in &mut self.gaps {
                (gap.report_at, gap.backoff) = (report_at, Duration::ZERO);
            }
        }
    }

    fn missing(incoming: &Incoming) -> Vec<Range> {
        Vec::from_iter(incoming.gaps.iter().map(|gap| (gap.start, gap.end - 1)))
    }

    #[test]
    fn in_order_items_leave_no_gap() {
        let mut incoming = Incoming::default();
        assert_eq!(incoming.insert(0, 3, at(0)), 3);
        assert_eq!(incoming.insert(3, 4, at(0)), 1);
        assert_eq!(incoming.insert(1, 4, at(0)), 0);
        assert_eq!((incoming.received(), incoming.next_report()), (4, None));
    }

    #[test]
    fn gap_shrinks_from_either_end_and_splits_in_the_middle() {
        let mut incoming = Incoming::default();
        assert_eq!(incoming.insert(10, 12, at(7)), 2);
        assert_eq!(missing(&incoming), [(0, 9)]);
        assert_eq!(incoming.insert(4, 6, at(9)), 2);
        assert_eq!(missing(&incoming), [(0, 3), (6, 9)]);
        assert_eq!(incoming.insert(3, 7, at(9)), 2);
        assert_eq!(missing(&incoming), [(0, 2), (7, 9)]);
        assert_eq!(incoming.received(), 0);
        assert_eq!(incoming.insert(0, 20, at(9)), 3 + 3 + 8);
        assert_eq!((incoming.received(), incoming.end), (20, 20));
    }

    #[test]
    fn extending_the_stream_leaves_a_trailing_gap() {
        let mut incoming = Incoming::default();
        incoming.insert(0, 2, at(0));
        incoming.extend_to(5, at(8));
        assert_eq!(missing(&incoming), [(2, 4)]);
        assert_eq!(incoming.next_report(), Some(at(8)));
    }

    const ROUND_TRIP: Duration = Duration::from_millis(100);

    #[test]
    fn gap_is_reported_when_due_and_again_while_open() {
        let mut incoming = Incoming::default();
        incoming.insert(1, 2, at(10));
        incoming.insert(3, 4, at(20));
        assert_eq!(incoming.report(at(9), ROUND_TRIP), []);
        assert_eq!(incoming.report(at(10), ROUND_TRIP), [(0, 0)]);
        assert_eq!(incoming.report(at(20), ROUND_TRIP), [(2, 2)]);
        assert_eq!(incoming.next_report(), Some(at(110)));
        assert_eq!(incoming.report(at(120), ROUND_TRIP), [(0, 0), (2, 2)]);
    }

    #[test]
    fn report_interval_grows_by_one_round_trip_up_to_the_cap() {
        let intervals = |round_trip| {
            let mut incoming = Incoming::default();
            incoming.extend_to(1, at(0));
            (0..4)
                .map(|_| {
                    let now = incoming.next_report().unwrap();
                    assert_eq!(incoming.report(now, round_trip), [(0, 0)]);
                    (incoming.next_report().unwrap() - now).as_millis()
                })
                .collect::<Vec<_>>()
        };
        assert_eq!(intervals(10 * ROUND_TRIP), [1000, 2000, 3000, 3000]);
        // The interval is at least a round trip, even above the cap.
        assert_eq!(intervals(2 * BACKOFF_CAP), [6000; 4]);
    }

    #[test]
    fn skipped_offsets_are_not_missing() {
        let mut incoming = Incoming::default();
        incoming.insert(812, 820, at(0));
        incoming.insert(822, 823, at(0));
        assert!(!incoming.skip_to(800), "the ack should stop at the gap");
        assert!(incoming.skip_to(812), "the ack should advance past 812");
        assert_eq!(incoming.received(), 820);
        assert_eq!(missing(&incoming), [(820, 821)]);
        assert!(!incoming.skip_to(5));
        assert_eq!(incoming.received(), 820, "the ack should never go back");
        assert!(!incoming.skip_to(900));
        assert_eq!((incoming.received(), incoming.next_report()), (900, None));
    }

    #[test]
    fn gap_reports_per_segment_are_limited() {
        let mut incoming = Incoming::default();
        for start in 0..200 {
            incoming.insert(2 * start + 1, 2 * start + 2, at(0));
        }
        let first = incoming.report(at(0), ROUND_TRIP);
        assert_eq!(first.len(), Limit::ReportedGaps.default_value());
        let second = incoming.report(at(0), ROUND_TRIP);
        assert_eq!(
            second[0],
            (128, 128),
            "the second report should continue where the first ended"
        );
    }
}
