//! The flush schedule for the children's batch.
//!
//! The [parent module](super) explains the terms: period, slot, margin and lazy mode.

use std::time::Duration;

use super::slots::Slots;
use super::{Announcement, Load, MARGIN, Network};
use crate::config::BatchMode;
use crate::event::Event;
use crate::time::Instant;

/// A late item is treated as having waited this fraction of the period.
///
/// It waits out the last tenth together with other late items. At 1, a healed partition would cost
/// one flush per node that was cut off.
const LATE_ITEM_AGE: f64 = 0.9;

/// Even without jitter, items must arrive 1/75 of the latency target before a slot: 8 ms of 585 ms,
/// 23 ms of 1700 ms. With a longer period, missing a slot costs more and arriving early costs less.
const SLOT_MARGIN_DIVISOR: u32 = 75;

/// Until the network is measured, the period is the latency target divided by this, then by the
/// number of round trips per value.
///
/// So with one hub, the first values meet the target as long as the network takes at most five
/// sixths of it. Guaranteeing that on any network would rule out batching them.
const UNMEASURED_DIVISOR: u32 = 6;

/// The minimum period is the time that a fast round trip leaves of the latency target, divided by
/// this. If the target is out of reach, the minimum is the whole target divided by this.
///
/// On a jittery network, the longest round trip keeps growing the longer you measure, and one far
/// child would leave no time for anybody.
const MIN_PERIOD_DIVISOR: u32 = 2;

/// If the target is out of reach, the period grows to the round trip divided by this, up to the
/// target. The slower the network, the less the wait matters.
const SLOW_NETWORK_DIVISOR: u32 = 3;

/// Decides when to flush the batch for the children, and what to announce to them.
#[derive(Clone, Debug)]
pub(crate) struct ChildrenSchedule {
    /// The latency target.
    target: Duration,
    /// How many round trips a value takes from one leaf to another: 1 with one hub, 2 with several.
    round_trips: u32,
    /// How many nodes are below this one.
    descendants: u32,
    mode: BatchMode,
    /// The round trips to the neighbours; `None` before the first measurement.
    network: Option<Network>,
    /// The shortest round trip ever sampled, on any link.
    fastest_trip: Option<Duration>,

    /// When the batch's oldest item was created; `None` if it is empty.
    oldest: Option<Instant>,
    /// Whether the parent already batched some of the items, which makes the flush immediate.
    is_batched_by_parent: bool,
    /// The flush times announced to the children; `None` in lazy mode.
    slots: Option<Slots>,

    /// When the first item was added.
    first_item_at: Option<Instant>,
    load: Load,
    /// When the oldest item in the last flushed batch was created.
    oldest_sent: Instant,
    /// Whether the network is too slow for the latency target, as last logged.
    is_target_missed: bool,
}

impl ChildrenSchedule {
    /// Creates the schedule for a node with this many `descendants`. That includes its `children`;
    /// the rest are below other hubs.
    pub fn new(
        target: Duration,
        mode: BatchMode,
        descendants: usize,
        children: usize,
    ) -> ChildrenSchedule {
        ChildrenSchedule {
            target,
            round_trips: if descendants > children { 2 } else { 1 },
            descendants: u32::try_from(descendants).unwrap_or(u32::MAX),
            mode,
            network: None,
            fastest_trip: None,
            oldest: None,
            is_batched_by_parent: false,
            slots: None,
            first_item_at: None,
            load: Load::default(),
            oldest_sent: Instant::ZERO,
            is_target_missed: false,
        }
    }

    /// The [latency target](crate::gossip::schedule).
    pub fn target(&self) -> Duration {
        self.target
    }

    /// When the batch is due; `None` if it is empty.
    ///
    /// It is due at the next slot if the oldest item can wait that long, or else one period after
    /// that item was created.
    pub fn flushes_at(&self) -> Option<Instant> {
        if self.is_batched_by_parent {
            // A time in the past means "at once".
            return Some(Instant::ZERO);
        }
        let oldest = self.oldest?;

        let latest_slot = oldest + self.longest_wait_for_slot();
        if let Some(slots) = self.slots
            && slots.next <= latest_slot
        {
            return Some(slots.next);
        }
        Some(oldest + self.lazy_period())
    }

    /// How long an item may wait if that saves an extra flush before a slot. This reckons with the
    /// smoothed round trip rather than the longest, so it can exceed a period.
    fn longest_wait_for_slot(&self) -> Duration {
        let network = self.network.unwrap_or_default();

        // With jitter, an item that arrives before the slot had a fast trip, which leaves slack.
        let slack = if network.is_steady() {
            Duration::ZERO
        } else {
            MARGIN
        };

        // A stall inflates the deviation, which can take this estimate below any real round trip.
        let trip = network.smoothed.max(self.fastest_trip.unwrap_or_default());
        self.time_left(trip * self.round_trips) + slack
    }

    /// The age at `now` of the oldest item in the last batch.
    pub fn waited(&self, now: Instant) -> Duration {
        now - self.oldest_sent
    }

    /// Adds an item that arrives at `now` and has already `waited`.
    ///
    /// `trip` is the round-trip sample that came with the item, or zero.
    pub fn add_item(&mut self, now: Instant, waited: Duration, trip: Duration) {
        self.load.add(1);
        self.first_item_at.get_or_insert(now);

        // The flush is due one period after the oldest item was created, so backdate the item by
        // the time that it has used up.
        let created = now - self.counted_wait(waited) - self.time_lost_in_transit(trip);

        if self.oldest.is_none()
            && let Some(slots) = &mut self.slots
        {
            // This item starts a batch. The slots before it have passed unused.
            slots.skip_to(now);
        }
        self.oldest = Some(self.oldest.map_or(created, |oldest| oldest.min(created)));
    }

    /// How much of the time that an item has `waited` counts against the period.
    fn counted_wait(&self, waited: Duration) -> Duration {
        let is_late = waited > self.target;
        if !is_late {
            return waited;
        }

        // A late item was dropped or cut off along the way, and more are probably close behind. By
        // its true age it would be flushed at once, and so would each of the others. Treat it as
        // younger, so that they share a flush. If no item can be on time, it waits a whole period.
        if self.is_out_of_reach() {
            Duration::ZERO
        } else {
            self.lazy_period().mul_f64(LATE_ITEM_AGE)
        }
    }

    /// How much sooner to flush an item whose `trip` took longer than expected. That is the excess,
    /// as far as the minimum period allows.
    fn time_lost_in_transit(&self, trip: Duration) -> Duration {
        let excess = trip.saturating_sub(self.longest_round_trip());
        self.lazy_period() - self.lazy_period_after(excess)
    }

    /// Adds an item that the parent already batched, which makes the flush immediate.
    pub fn add_batched_item(&mut self) {
        self.is_batched_by_parent = true;
    }

    /// Whether no batch has been started yet.
    pub fn is_new(&self) -> bool {
        self.first_item_at.is_none()
    }

    /// Adopts the first network measurement immediately, so that it applies to the first batch.
    /// Later ones take effect at each flush.
    pub fn init_network(&mut self, network: impl FnOnce() -> Option<Network>) {
        if self.network.is_none() {
            self.network = network();
        }
    }

    /// Records a round-trip sample from any link.
    pub(crate) fn handle_sample(&mut self, trip: Duration) {
        self.fastest_trip = Some(self.fastest_trip.map_or(trip, |fastest| fastest.min(trip)));
    }

    /// Flushes the batch at `now`, and plans the next period from the latest `network`
    /// measurements.
    pub fn flush(&mut self, now: Instant, network: Option<Network>) {
        self.oldest_sent = self.oldest.take().unwrap_or(now);
        self.is_batched_by_parent = false;
        self.network = network;

        // An extra flush for items that missed their slot does not move the next slot, unless the
        // network has become too slow for these slots.
        let period = self.slot_period();
        if let Some(slots) = self.slots {
            let is_extra_flush = now < slots.next;
            let is_period_valid = slots.period <= period + self.slot_margin();
            if is_extra_flush && is_period_valid {
                return;
            }
        }

        // A period has ended. The load so far decides the mode of the next.
        self.load.update(now);
        if !self.prefers_slots() {
            self.slots = None;
            return;
        }

        // Count from the planned slot, so that a late timer does not shift the following ones. A
        // slot at exactly `now` is used up by this flush.
        let next = self.slots.map_or(now, |slots| slots.next);
        let mut slots = Slots { next, period };
        slots.skip_to(now + Duration::from_micros(1));
        self.slots = Some(slots);
    }

    /// The announcement for the children at `now`; `None` if they should send immediately.
    pub fn announcement(&self, now: Instant) -> Option<Announcement> {
        let slots = self.slots?;
        Some(Announcement {
            next: (slots.next - now).saturating_sub(self.slot_margin()),
            period: slots.period,
        })
    }

    /// The longest expected round trip; zero before the first measurement.
    pub fn longest_round_trip(&self) -> Duration {
        self.network.unwrap_or_default().longest()
    }

    /// Whether the network is fast enough for the latency target.
    pub fn is_target_feasible(&self) -> bool {
        self.network
            .is_none_or(|network| self.target >= (network.longest() + MARGIN) * self.round_trips)
    }

    /// Returns an event when the network becomes too slow for the latency target, and when it
    /// recovers.
    pub fn poll_target_event(&mut self) -> Option<Event> {
        let is_missed = !self.is_target_feasible();
        if is_missed == self.is_target_missed {
            return None;
        }
        self.is_target_missed = is_missed;

        let target_ms = self.target.as_millis() as u64;
        let round_trip_ms = self.longest_round_trip().as_millis() as u64;
        Some(if is_missed {
            Event::TargetMissed {
                target_ms,
                round_trip_ms,
            }
        } else {
            Event::TargetMet {
                target_ms,
                round_trip_ms,
            }
        })
    }

    /// Whether the network alone exceeds the latency target, so that no schedule can meet it.
    fn is_out_of_reach(&self) -> bool {
        let round_trip = match (self.network, self.first_item_at) {
            (Some(network), _) => network.longest() * self.round_trips,
            // Nothing is measured, although the first item asked for an immediate ack. So the round
            // trip is at least the time from that item to the start of the last flushed batch.
            (None, Some(first)) => self.oldest_sent - first,
            (None, None) => Duration::ZERO,
        };
        round_trip > self.target + MARGIN
    }

    /// The period in lazy mode: the total time a value may wait here and at a child.
    fn lazy_period(&self) -> Duration {
        self.lazy_period_after(Duration::ZERO)
    }

    /// The lazy period for a value whose trip took `delay` longer than expected.
    fn lazy_period_after(&self, delay: Duration) -> Duration {
        let period = self.estimated_period(delay);
        self.max_period().map_or(period, |max| period.min(max))
    }

    /// The period that leaves time for the fastest round trip, whatever a stall has done to the
    /// estimates. `None` if no sample fits the target, or if some link is consistently too slow.
    fn max_period(&self) -> Option<Duration> {
        let fastest = self.fastest_trip?;
        let best_case = fastest.max(self.network.unwrap_or_default().floor);

        let fits_target = best_case * self.round_trips <= self.target;
        fits_target.then(|| self.time_left((fastest + MARGIN) * self.round_trips))
    }

    /// The [lazy period](Self::lazy_period_after), going only by the smoothed round trips.
    fn estimated_period(&self, delay: Duration) -> Duration {
        if self.is_out_of_reach() {
            // The value will be late anyway, so at least save messages.
            let share = self.longest_round_trip() / SLOW_NETWORK_DIVISOR;
            return share.clamp(self.target / MIN_PERIOD_DIVISOR, self.target);
        }

        // Before the first sample, assume that the network takes most of the target.
        let Some(network) = self.network else {
            let period = self.target / (UNMEASURED_DIVISOR * self.round_trips);
            return self.time_left(self.target - period);
        };

        // Wait for as long as a slow trip allows, but do not let jitter or one far child end
        // batching for everybody.
        let left_by_slow_trip =
            self.time_left((network.longest() + MARGIN) * self.round_trips + delay);
        let left_by_fast_trip = self.time_left(network.shortest() * self.round_trips);
        left_by_slow_trip.max(left_by_fast_trip / MIN_PERIOD_DIVISOR)
    }

    /// The period between two slots.
    fn slot_period(&self) -> Duration {
        self.time_left((self.longest_round_trip() + self.slot_margin()) * self.round_trips)
    }

    /// How long before a slot the children's items must arrive.
    fn slot_margin(&self) -> Duration {
        // Rounding errors would move the slots back and forth on a constant network.
        let jittery = self.network.filter(|network| !network.is_steady());
        let variation = jittery.unwrap_or_default().variation;
        MARGIN + self.target / SLOT_MARGIN_DIVISOR + variation
    }

    /// The latency target minus `network`, rounded down to whole milliseconds as on the wire.
    fn time_left(&self, network: Duration) -> Duration {
        let left = self.target.saturating_sub(network);
        Duration::from_millis(left.as_millis() as u64)
    }

    /// Whether the next period should end at an announced slot.
    fn prefers_slots(&self) -> bool {
        let period = self.slot_period();
        if self.network.is_none() || period.is_zero() {
            return false;
        }

        match self.mode {
            BatchMode::Lazy => false,
            BatchMode::Timetable => true,
            BatchMode::Cheaper => self.are_slots_cheaper(period),
        }
    }

    /// Whether slots spaced `period` apart cost fewer messages per value than lazy mode. The
    /// [module docs](super) explain the formulas.
    fn are_slots_cheaper(&self, period: Duration) -> bool {
        let nodes = f64::from(self.descendants);

        // Lazy mode: each value goes up alone, in two messages if there are several hubs. A batch's
        // first value and those that follow it share one message down to each node.
        let messages_up = f64::from(self.round_trips);
        let later_values = self.load.rate() * self.lazy_period().as_secs_f64();
        let lazy_cost = messages_up + nodes / (later_values + 1.0);

        // Slots: each node costs two messages a period, or only the one down if it has no value.
        let values = self.load.rate() * period.as_secs_f64();
        let idle_share = (-values / nodes).exp();
        let slot_cost = nodes * (2.0 - idle_share) / values;

        values > 0.0 && slot_cost < lazy_cost
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::link::RoundTrip;
    use crate::time::test_units::{at, ms};

    /// A network whose round trips vary widely.
    fn jittery() -> RoundTrip {
        RoundTrip::of(&[200, 50, 350, 60, 390, 20, 380, 200, 580])
    }

    /// A root with 24 children and a 600 ms latency target.
    fn schedule(descendants: usize, network: &RoundTrip) -> ChildrenSchedule {
        let mut schedule = ChildrenSchedule::new(ms(600), BatchMode::Cheaper, descendants, 24);
        schedule.flush(at(0), Network::of([network]));
        schedule
    }

    /// Adds `items` items at `now` and flushes them when due. Returns the flush time in
    /// milliseconds.
    fn flush(schedule: &mut ChildrenSchedule, now: u64, items: usize) -> u64 {
        (0..items).for_each(|_| schedule.add_item(at(now), ms(0), ms(0)));
        let due = schedule.flushes_at().unwrap();
        schedule.flush(due, schedule.network);
        due.as_micros() / 1000
    }

    /// The flush time in milliseconds for an item that arrives at `now` and has already `waited`.
    fn flush_time_with(schedule: &ChildrenSchedule, now: u64, waited: u64) -> u64 {
        let mut schedule = schedule.clone();
        schedule.add_item(at(now), ms(waited), ms(0));
        schedule.flushes_at().unwrap().as_micros() / 1000
    }

    fn next_slot(schedule: &ChildrenSchedule) -> u64 {
        schedule.slots.unwrap().next.as_micros() / 1000
    }

    /// Returns a schedule that has just switched to slots, its last flush time and its next slot.
    fn with_slots() -> (ChildrenSchedule, u64, u64) {
        let mut schedule = schedule(24, &RoundTrip::of(&[200]));
        let now = flush(&mut schedule, 5, 200);
        let slot = next_slot(&schedule);
        (schedule, now, slot)
    }

    #[test]
    fn period_is_the_target_minus_round_trips_and_margins() {
        let even = RoundTrip::of(&[200, 200, 200]);
        assert_eq!(schedule(24, &even).lazy_period(), ms(394));
        assert_eq!(schedule(99, &RoundTrip::of(&[200])).lazy_period(), ms(188));
    }

    #[test]
    fn a_rounding_error_does_not_widen_the_slot_margin() {
        let exact = RoundTrip::of(&[200]);
        let mut rounded = exact.clone();
        rounded.sample(Duration::from_micros(200_900), false);

        let margin = |trip| schedule(24, trip).slot_margin();
        assert_eq!(margin(&rounded), margin(&exact));
    }

    #[test]
    fn one_jittery_link_among_many_barely_shortens_the_period() {
        let (even, odd) = (
            RoundTrip::of(&[200; 5]),
            RoundTrip::of(&[200, 230, 170, 240, 160]),
        );
        let period = |links: Vec<&RoundTrip>| {
            let mut schedule = schedule(24, &even);
            schedule.flush(at(0), Network::of(links));
            schedule.lazy_period()
        };
        let among_many = period([&odd].into_iter().chain([&even; 23]).collect());
        let alone = period(vec![&odd]);
        assert!(
            among_many > ms(385),
            "one jittery link among many should barely shorten the period, got {among_many:?}"
        );
        assert!(
            alone < ms(370),
            "a lone jittery link should shorten the period, got {alone:?}"
        );
    }

    #[test]
    fn first_sample_reschedules_a_pending_batch() {
        for (target, before, trip, after) in [(600, 107, 200, 401), (6000, 1007, 2000, 4001)] {
            let mut schedule = ChildrenSchedule::new(ms(target), BatchMode::Cheaper, 24, 24);
            schedule.add_item(at(7), ms(0), ms(0));
            assert_eq!(schedule.flushes_at(), Some(at(before)));
            schedule.init_network(|| Network::of([&RoundTrip::of(&[trip])]));
            assert_eq!(schedule.flushes_at(), Some(at(after)));
        }
    }

    #[test]
    fn jittery_network_keeps_a_minimum_period() {
        let schedule = schedule(24, &jittery());
        let period = schedule.lazy_period();
        assert!(
            period > ms(150),
            "expected a period over 150 ms, got {period:?}"
        );
    }

    #[test]
    fn a_target_out_of_reach_leaves_half_of_it_to_all_of_it_for_batching() {
        for (trip, period) in [(600, 0), (610, 300), (1200, 400), (5000, 600)] {
            let schedule = schedule(24, &RoundTrip::of(&[trip]));
            assert_eq!(
                schedule.lazy_period(),
                ms(period),
                "with a round trip of {trip} ms"
            );
        }
        let mut at_once = ChildrenSchedule::new(ms(0), BatchMode::Cheaper, 24, 24);
        at_once.flush(at(0), Network::of([&RoundTrip::of(&[200])]));
        assert_eq!(at_once.lazy_period(), ms(0));
    }

    #[test]
    fn one_fast_sample_outweighs_a_stalled_one() {
        for (trip, period) in [(200, 394), (500, 94), (700, 600)] {
            let mut schedule = schedule(24, &RoundTrip::of(&[2000]));
            for sample in [2000, trip, 2000] {
                schedule.handle_sample(ms(sample));
            }
            assert_eq!(schedule.lazy_period(), ms(period), "after {trip} ms");
        }
    }

    #[test]
    fn one_near_child_does_not_end_batching() {
        let (near, far) = (RoundTrip::of(&[590; 8]), RoundTrip::of(&[1200; 8]));
        let mut schedule = schedule(24, &far);
        schedule.handle_sample(ms(590));
        schedule.flush(at(0), Network::of([&far, &near]));
        assert_eq!(schedule.lazy_period(), ms(400));
    }

    #[test]
    fn a_burst_of_stalled_samples_is_not_a_slow_network() {
        let stalled = RoundTrip::of(&[3000, 3000, 3000, 3000, 200, 200, 200, 200]);
        let mut schedule = schedule(24, &stalled);
        schedule.handle_sample(ms(200));
        assert_eq!(schedule.lazy_period(), ms(394));
    }

    #[test]
    fn one_far_child_does_not_end_batching() {
        let (near, far) = (RoundTrip::of(&[200]), RoundTrip::of(&[600]));
        let mut schedule = schedule(24, &near);
        schedule.flush(at(0), Network::of([&far].into_iter().chain([&near; 24])));
        assert_eq!(schedule.lazy_period(), ms(192));
    }

    #[test]
    fn an_extra_flush_drops_slots_that_the_network_is_too_slow_for() {
        let (mut schedule, now, _) = with_slots();
        schedule.flush(at(now + 1), Network::of([&RoundTrip::of(&[700])]));
        assert_eq!(schedule.announcement(at(now + 1)), None);
    }

    #[test]
    fn batch_is_flushed_one_period_after_its_oldest_item() {
        let schedule = schedule(24, &RoundTrip::of(&[200]));
        assert_eq!(flush_time_with(&schedule, 1000, 0), 1394);
        assert_eq!(flush_time_with(&schedule, 1000, 300), 1094);
    }

    #[test]
    fn late_item_waits_a_tenth_of_the_period() {
        let schedule = schedule(24, &RoundTrip::of(&[200]));
        assert_eq!(flush_time_with(&schedule, 1000, 5000), 1000 + 394 / 10);
        assert_eq!(flush_time_with(&schedule, 10_000, 9000), 10_000 + 394 / 10);
    }

    #[test]
    fn slots_start_under_high_load_and_stop_under_low_load() {
        let (mut schedule, mut now, slot) = with_slots();
        let announcement = schedule.announcement(at(now)).unwrap();
        assert_eq!(announcement.period, ms(386));
        assert_eq!(announcement.next, ms(slot - now) - schedule.slot_margin());
        while schedule.announcement(at(now)).is_some() {
            now = flush(&mut schedule, now + 1000, 1);
        }
        assert!(now < 20_000, "slots should stop in 20 s, not {now} ms");
        assert_eq!(flush_time_with(&schedule, now + 1, 0), now + 395);
    }

    #[test]
    fn an_item_that_arrives_before_a_slot_waits_for_it() {
        let (schedule, _, slot) = with_slots();
        for (before, waited) in [(14, 386), (2, 386), (100, 0)] {
            let flush_at = flush_time_with(&schedule, slot - before, waited);
            assert_eq!(flush_at, slot, "for an item {before} ms before the slot");
        }
    }

    #[test]
    fn jitter_lets_an_item_wait_slightly_longer_for_a_slot() {
        let (mut schedule, _, slot) = with_slots();
        assert!(flush_time_with(&schedule, slot - 17, 386) < slot);
        schedule.network = Network::of([&RoundTrip::of(&[200, 208, 192])]);
        assert_eq!(flush_time_with(&schedule, slot - 17, 386), slot);
    }

    #[test]
    fn no_item_waits_for_a_slot_that_the_fastest_trip_rules_out() {
        let (mut schedule, _, slot) = with_slots();
        schedule.network = Network::of([&RoundTrip::of(&[200, 400])]);
        schedule.handle_sample(ms(200));
        assert!(flush_time_with(&schedule, slot - 50, 386) < slot);
    }

    #[test]
    fn item_that_misses_its_slot_is_flushed_after_one_period() {
        let (mut schedule, now, slot) = with_slots();
        assert_eq!(flush(&mut schedule, now, 200), slot);
        let arrival = slot + 3;
        for waited in [385, 200] {
            let flush_at = flush_time_with(&schedule, arrival, waited);
            assert_eq!(flush_at, arrival + 394 - waited);
        }
        // A new item takes the next slot.
        assert_eq!(flush_time_with(&schedule, arrival, 0), next_slot(&schedule));
    }

    #[test]
    fn extra_flush_does_not_move_the_slots() {
        let (mut schedule, now, slot) = with_slots();
        assert_eq!(flush(&mut schedule, now, 200), slot);
        let next = next_slot(&schedule);
        schedule.add_item(at(slot + 3), ms(385), ms(0));
        schedule.flush(at(slot + 10), schedule.network);
        let announcement = schedule.announcement(at(slot + 10)).unwrap();
        let to_next = announcement.next + schedule.slot_margin();
        assert_eq!(slot + 10 + to_next.as_millis() as u64, next);
        assert_eq!(announcement.period, ms(386));
    }

    #[test]
    fn slow_trip_flushes_earlier_unless_there_is_jitter() {
        for (network, sooner) in [(RoundTrip::of(&[200]), 40), (jittery(), 0)] {
            let flush_at = |delay: u64| {
                let mut schedule = schedule(24, &network);
                let trip = schedule.longest_round_trip() + ms(delay);
                schedule.add_item(at(1000), ms(0), trip);
                schedule.flushes_at().unwrap()
            };
            assert_eq!(flush_at(0) - flush_at(40), ms(sooner));
        }
    }
}
