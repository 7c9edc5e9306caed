//! The schedule of the batch for the children.

use std::time::Duration;

use super::slots::Slots;
use super::{Announcement, MARGIN, Network};
use crate::config::BatchMode;
use crate::event::Event;
use crate::time::Instant;

/// The time that a late item counts as having waited already.
///
/// Unit: part of the period. The item departs after the last tenth, together with other late
/// items. With 1 it would depart at once, and the end of a partition would cost one departure for
/// each node that was cut off: 2.64 messages per operation instead of 2.34.
const LATE_ITEM_AGE: f64 = 0.9;

/// The part of the promise by which items must be early for a slot, even on an even network.
///
/// Unit: the denominator of a fraction. The longer the period, the more a missed slot costs, and
/// the less an early arrival: 8 ms of 585 ms, 23 ms of 1700 ms.
const SLOT_MARGIN_DIVISOR: u32 = 75;

/// The part of the promise by which the first batch is early that departs after the first
/// measurement.
///
/// Unit: the denominator of a fraction. It is 10 ms of 400 ms. The first sample is the round trip
/// of one message to one child. The slowest of the deltas to all children takes longer, above all
/// on a machine that has just started the nodes.
const FIRST_MARGIN_DIVISOR: u32 = 40;

/// Before the first measurement, the period is the latency target divided by this, and by the number
/// of round trips that a value takes.
///
/// Under one hub, the first values therefore meet the target if the network takes at most five
/// sixths of it. Meeting it on any network would mean sending each of them to all children at once.
const UNMEASURED_DIVISOR: u32 = 6;

/// The weight that the load before a departure keeps after it.
///
/// Unit: part of 1. The last four departures make up most of the average. They are few, so that
/// the average follows a load that changes.
const LOAD_DECAY: f64 = 0.75;

/// The minimum period, as a share of the time that a quick round trip leaves of the promise.
///
/// Unit: part of 1. An uneven network has no longest round trip: the longer one measures, the
/// longer it gets. With 100 ms on average and a promise of 400 ms this keeps about 150 ms,
/// whether latencies are uniform or exponential: 2.0 to 2.4 messages per operation.
const MIN_BATCHING_SHARE: f64 = 0.4;

/// When the batch for the children departs, and what the node announces to them.
#[derive(Clone, Debug)]
pub struct ChildrenSchedule {
    /// The promise: how long a value may take to reach all nodes.
    within: Duration,
    /// How many round trips a value takes from one leaf to another: 1 under one hub, 2 under
    /// several.
    round_trips: u32,
    /// How many nodes are below this one.
    descendants: u32,
    mode: BatchMode,
    /// The round trips to the neighbours; `None` before the first measurement.
    network: Option<Network>,
    /// Whether `network` is only the first sample: the round trip of one message to one child.
    is_first_sample: bool,

    /// When the oldest item of the batch was created, if there is a batch.
    oldest: Option<Instant>,
    /// Whether the batch has items that the parent has batched already. Then it departs at once.
    is_batched_by_parent: bool,
    /// Until when late items wait for a whole period, because a suspect has recovered.
    recovery_until: Instant,
    /// The departures that are announced to the children; `None` in lazy mode.
    slots: Option<Slots>,

    load: Load,
    /// When the oldest item of the last batch that has departed was created.
    oldest_sent: Instant,
    /// Whether the network is too slow for the promise, as last logged.
    is_promise_broken: bool,
}

/// The load: how many items arrive per second, as an average that favours recent periods.
#[derive(Clone, Copy, Debug, Default)]
struct Load {
    /// The items that have arrived. Their weight decays with each update.
    items: f64,
    /// The seconds in which they have arrived, with the same weights.
    seconds: f64,
    updated_at: Instant,
    /// Items per second at the last update.
    rate: f64,
}

impl Load {
    /// Begins a new period at `now`.
    fn update(&mut self, now: Instant) {
        self.seconds = self.seconds * LOAD_DECAY + (now - self.updated_at).as_secs_f64();
        self.updated_at = now;
        self.rate = self.items / self.seconds;
        self.items *= LOAD_DECAY;
    }
}

impl ChildrenSchedule {
    /// The schedule of a node with so many `descendants`, of which so many are its `children`. If
    /// there are others, they have hubs of their own.
    pub fn new(
        within: Duration,
        mode: BatchMode,
        descendants: usize,
        children: usize,
    ) -> ChildrenSchedule {
        ChildrenSchedule {
            within,
            round_trips: if descendants > children { 2 } else { 1 },
            descendants: u32::try_from(descendants).unwrap_or(u32::MAX),
            mode,
            network: None,
            is_first_sample: false,
            oldest: None,
            is_batched_by_parent: false,
            recovery_until: Instant::ZERO,
            slots: None,
            load: Load::default(),
            oldest_sent: Instant::ZERO,
            is_promise_broken: false,
        }
    }

    /// The promise: how long a value may take to reach all nodes.
    pub fn within(&self) -> Duration {
        self.within
    }

    /// When the batch departs; `None` if it is empty.
    ///
    /// It departs at the next slot if its oldest item can wait for that. Otherwise it departs one
    /// period after this item was created.
    pub fn departs_at(&self) -> Option<Instant> {
        if self.is_batched_by_parent {
            return Some(Instant::ZERO);
        }
        let oldest = self.oldest?;
        // An item that has arrived before the slot may wait for it as long as the smoothed round trip
        // allows, which is longer than a period. If trips vary, this one was quick and saved some more.
        let network = self.network.unwrap_or_default();
        let saved = if network.is_even() {
            Duration::ZERO
        } else {
            MARGIN
        };
        let latest_slot = oldest + self.time_left(network.smoothed * self.round_trips) + saved;
        if let Some(slots) = self.slots
            && slots.next <= latest_slot
        {
            return Some(slots.next);
        }
        Some(oldest + self.lazy_period())
    }

    /// When the oldest item of the batch was created, if there is a batch.
    pub fn oldest(&self) -> Option<Instant> {
        self.oldest
    }

    /// How long the oldest item of the last batch has waited at `now`, since it was created.
    pub fn waited(&self, now: Instant) -> Duration {
        now - self.oldest_sent
    }

    /// Adds an item that arrives at `now` and has `waited` for some time already.
    ///
    /// `trip` is the round trip that the item has completed, or zero if it has completed none.
    pub fn add_item(&mut self, now: Instant, waited: Duration, trip: Duration) {
        self.load.items += 1.0;
        // A late item was lost on its way, and others probably too. So it counts as younger than it
        // is, and waits for them.
        let is_late = waited > self.within;
        let waited = if !is_late {
            waited
        } else if now < self.recovery_until {
            Duration::ZERO
        } else {
            self.lazy_period().mul_f64(LATE_ITEM_AGE)
        };
        // A trip that took longer than the period allows for counts as waiting time.
        let delay = trip.saturating_sub(self.longest_round_trip());
        let delay = self.lazy_period() - self.lazy_period_after(delay);
        let created = now - waited - delay;
        if self.oldest.is_none()
            && let Some(slots) = &mut self.slots
        {
            // This item begins a batch. The slots before it have passed unused.
            slots.skip_to(now);
        }
        self.oldest = Some(self.oldest.map_or(created, |oldest| oldest.min(created)));
    }

    /// Adds an item that the parent has batched already, so the batch departs at once.
    pub fn add_batched_item(&mut self) {
        self.is_batched_by_parent = true;
    }

    /// Lets late items wait for a whole period, because a suspect child has just answered.
    ///
    /// Other suspects may answer soon and bring more late items. The rule holds for as long as the
    /// promise. Without this rule, the end of a partition costs three departures in 0.2 s.
    pub fn handle_recovery(&mut self, now: Instant) {
        self.recovery_until = now + self.within;
    }

    /// Whether no batch has departed or waits yet.
    pub fn is_new(&self) -> bool {
        self.load.seconds == 0.0 && self.oldest.is_none()
    }

    /// Adopts the first measurement of the network at once, so that it counts for the first
    /// batch. Later ones are adopted with each departure.
    pub fn init_network(&mut self, network: impl FnOnce() -> Option<Network>) {
        if self.network.is_none() {
            self.network = network();
            self.is_first_sample = self.network.is_some();
        }
    }

    /// Lets the batch depart at `now`, and plans the next period with the `network` as measured
    /// now.
    pub fn depart(&mut self, now: Instant, network: Option<Network>) {
        self.oldest_sent = self.oldest.take().unwrap_or(now);
        self.is_batched_by_parent = false;
        self.network = network;
        self.is_first_sample = false;
        if self.slots.is_some_and(|slots| now < slots.next) {
            // This departure is out of turn, for items that have missed their slot. The next slot
            // stays where it is.
            return;
        }
        self.load.update(now);
        let slot = self.slots.map_or(now, |slots| slots.next);
        let period = self.slot_period();
        self.slots = self.prefers_slots().then(|| {
            let mut slots = Slots { next: slot, period };
            slots.skip_to(now + Duration::from_micros(1));
            slots
        });
    }

    /// The announcement for the children at `now`; `None` if they should send at once.
    pub fn announcement(&self, now: Instant) -> Option<Announcement> {
        let slots = self.slots?;
        Some(Announcement {
            next: (slots.next - now).saturating_sub(self.slot_margin()),
            period: slots.period,
        })
    }

    /// The longest round trip to expect; zero before the first measurement.
    pub fn longest_round_trip(&self) -> Duration {
        self.network.unwrap_or_default().longest()
    }

    /// Whether the network is fast enough for the promise.
    pub fn is_promise_kept(&self) -> bool {
        self.network
            .is_none_or(|network| self.within >= (network.longest() + MARGIN) * self.round_trips)
    }

    /// Returns an event when the network has become too slow for the promise, and another one
    /// when it is fast enough again.
    pub fn poll_promise_event(&mut self) -> Option<Event> {
        let is_broken = !self.is_promise_kept();
        if is_broken == self.is_promise_broken {
            return None;
        }
        self.is_promise_broken = is_broken;
        let within = self.within.as_millis() as u64;
        let network = self.longest_round_trip().as_millis() as u64;
        Some(if is_broken {
            Event::PromiseBroken(within, network)
        } else {
            Event::PromiseKept(within, network)
        })
    }

    /// The period in lazy mode: how long a value may wait, here and at a child together.
    fn lazy_period(&self) -> Duration {
        self.lazy_period_after(Duration::ZERO)
    }

    /// The same for a value whose trip took longer than expected, by `delay`.
    fn lazy_period_after(&self, delay: Duration) -> Duration {
        let Some(network) = self.network else {
            let period = self.within / (UNMEASURED_DIVISOR * self.round_trips);
            return self.time_left(self.within - period);
        };
        let quick = self.time_left(network.shortest() * self.round_trips);
        // The slowest of many messages takes longer than the first sample.
        let margin = if self.is_first_sample {
            MARGIN.max(self.within / FIRST_MARGIN_DIVISOR)
        } else {
            MARGIN
        };
        self.time_left((network.longest() + margin) * self.round_trips + delay)
            .max(quick.mul_f64(MIN_BATCHING_SHARE))
    }

    /// The period between two slots.
    fn slot_period(&self) -> Duration {
        self.time_left((self.longest_round_trip() + self.slot_margin()) * self.round_trips)
    }

    /// How long before a slot the children's items must arrive.
    fn slot_margin(&self) -> Duration {
        let variation = self.network.unwrap_or_default().variation;
        MARGIN + self.within / SLOT_MARGIN_DIVISOR + variation
    }

    /// The time that the `network` leaves of the promise, rounded down to whole milliseconds as on
    /// the wire.
    fn time_left(&self, network: Duration) -> Duration {
        let left = self.within.saturating_sub(network);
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

    /// Whether slots that are one `period` apart cost fewer messages per value than lazy mode. The
    /// documentation of the [module](super) explains the formulas.
    fn are_slots_cheaper(&self, period: Duration) -> bool {
        let n = f64::from(self.descendants);
        // Under several hubs a value takes two messages up.
        let up = f64::from(self.round_trips);
        let x = self.load.rate * self.lazy_period().as_secs_f64();
        let lazy_cost = up + n / (x + 1.0);
        let x = self.load.rate * period.as_secs_f64();
        let slot_cost = n * (2.0 - (-x / n).exp()) / x;
        x > 0.0 && slot_cost < lazy_cost
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::link::RoundTrip;

    const fn ms(millis: u64) -> Duration {
        Duration::from_millis(millis)
    }

    fn at(millis: u64) -> Instant {
        Instant::from_millis(millis)
    }

    fn trips(times: &[u64]) -> RoundTrip {
        let mut trip = RoundTrip::default();
        times.iter().for_each(|&time| trip.sample(ms(time), false));
        trip
    }

    /// A network whose round trips vary widely.
    fn uneven() -> RoundTrip {
        trips(&[200, 50, 350, 60, 390, 20, 380, 200, 580])
    }

    /// The schedule of a root with 24 children and a promise of 600 ms, on this network.
    fn schedule(descendants: usize, network: &RoundTrip) -> ChildrenSchedule {
        let mut schedule = ChildrenSchedule::new(ms(600), BatchMode::Cheaper, descendants, 24);
        schedule.depart(at(0), Network::of([network].into_iter()));
        schedule
    }

    /// Adds so many `items` at `now`, and lets their batch depart when it is due. Returns the time
    /// of the departure. Unit: milliseconds.
    fn depart(schedule: &mut ChildrenSchedule, now: u64, items: usize) -> u64 {
        (0..items).for_each(|_| schedule.add_item(at(now), ms(0), ms(0)));
        let due = schedule.departs_at().expect("a batch");
        schedule.depart(due, schedule.network);
        due.as_micros() / 1000
    }

    /// When the batch would depart if an item arrived at `now` that has `waited` for so long.
    /// Unit: milliseconds.
    fn departure_with(schedule: &ChildrenSchedule, now: u64, waited: u64) -> u64 {
        let mut schedule = schedule.clone();
        schedule.add_item(at(now), ms(waited), ms(0));
        schedule.departs_at().expect("a batch").as_micros() / 1000
    }

    fn next_slot(schedule: &ChildrenSchedule) -> u64 {
        schedule.slots.expect("slots").next.as_micros() / 1000
    }

    /// A schedule that has just begun to use slots, the time of its last departure, and its next
    /// slot.
    fn with_slots() -> (ChildrenSchedule, u64, u64) {
        let mut schedule = schedule(24, &trips(&[200]));
        let now = depart(&mut schedule, 5, 200);
        let slot = next_slot(&schedule);
        (schedule, now, slot)
    }

    #[test]
    fn on_an_even_network_the_period_is_the_promise_without_round_trips_and_margins() {
        let even = trips(&[200, 200, 200]);
        assert_eq!(schedule(24, &even).lazy_period(), ms(394));
        assert_eq!(schedule(99, &trips(&[200])).lazy_period(), ms(188));
    }

    #[test]
    fn one_uneven_link_among_many_barely_shortens_the_period() {
        let (even, odd) = (trips(&[200]), trips(&[200, 230, 170, 240, 160]));
        let period = |links: Vec<&RoundTrip>| {
            let mut schedule = schedule(24, &even);
            schedule.depart(at(0), Network::of(links.into_iter()));
            schedule.lazy_period()
        };
        let among_many = period([&odd].into_iter().chain([&even; 23]).collect());
        let alone = period(vec![&odd]);
        assert!(among_many > ms(385), "{among_many:?}");
        assert!(alone < ms(370), "{alone:?}");
    }

    #[test]
    fn the_first_measurement_changes_the_departure_of_a_waiting_batch() {
        for (within, before, trip, after) in [(600, 107, 200, 392), (6000, 1007, 2000, 3857)] {
            let mut schedule = ChildrenSchedule::new(ms(within), BatchMode::Cheaper, 24, 24);
            schedule.add_item(at(7), ms(0), ms(0));
            assert_eq!(schedule.departs_at(), Some(at(before)));
            schedule.init_network(|| Network::of([&trips(&[trip])].into_iter()));
            assert_eq!(schedule.departs_at(), Some(at(after)));
        }
    }

    #[test]
    fn an_uneven_network_leaves_a_minimum_period() {
        let schedule = schedule(24, &uneven());
        assert!(schedule.lazy_period() > ms(150), "{schedule:?}");
    }

    #[test]
    fn a_batch_departs_one_period_after_its_oldest_item_was_created() {
        let schedule = schedule(24, &trips(&[200]));
        assert_eq!(departure_with(&schedule, 1000, 0), 1394);
        assert_eq!(departure_with(&schedule, 1000, 300), 1094);
    }

    #[test]
    fn a_late_item_waits_for_a_tenth_of_a_period_and_after_a_recovery_for_all_of_it() {
        let mut schedule = schedule(24, &trips(&[200]));
        assert_eq!(departure_with(&schedule, 1000, 5000), 1000 + 394 / 10);
        assert_eq!(departure_with(&schedule, 10_000, 9000), 10_000 + 394 / 10);
        schedule.handle_recovery(at(990));
        assert_eq!(departure_with(&schedule, 1000, 5000), 1000 + 394);
        let long_after = departure_with(&schedule, 1600, 5000);
        assert_eq!(long_after, 1600 + 394 / 10);
    }

    #[test]
    fn slots_begin_with_many_items_and_end_with_few() {
        let (mut schedule, mut now, slot) = with_slots();
        let announcement = schedule.announcement(at(now)).expect("slots");
        assert_eq!(announcement.period, ms(386));
        assert_eq!(announcement.next, ms(slot - now) - schedule.slot_margin());
        while schedule.announcement(at(now)).is_some() {
            now = depart(&mut schedule, now + 1000, 1);
        }
        assert!(now < 20_000, "{now}");
        assert_eq!(departure_with(&schedule, now + 1, 0), now + 395);
    }

    #[test]
    fn an_item_that_arrives_before_a_slot_waits_for_it() {
        let (schedule, _, slot) = with_slots();
        for (before, waited) in [(14, 386), (2, 386), (100, 0)] {
            let departs = departure_with(&schedule, slot - before, waited);
            assert_eq!(departs, slot, "{before}");
        }
    }

    #[test]
    fn a_slot_just_beyond_the_target_is_awaited_only_if_trips_vary() {
        let (mut schedule, _, slot) = with_slots();
        assert!(departure_with(&schedule, slot - 17, 386) < slot);
        schedule.network = Network::of([&trips(&[200, 208, 192])].into_iter());
        assert_eq!(departure_with(&schedule, slot - 17, 386), slot);
    }

    #[test]
    fn an_item_that_misses_its_slot_departs_one_period_after_it_was_created() {
        let (mut schedule, now, slot) = with_slots();
        assert_eq!(depart(&mut schedule, now, 200), slot);
        let arrival = slot + 3;
        for waited in [385, 200] {
            let departs = departure_with(&schedule, arrival, waited);
            assert_eq!(departs, arrival + 394 - waited);
        }
        let next = next_slot(&schedule);
        assert_eq!(departure_with(&schedule, arrival, 0), next, "a new item");
    }

    #[test]
    fn a_departure_out_of_turn_leaves_the_slots_where_they_are() {
        let (mut schedule, now, slot) = with_slots();
        assert_eq!(depart(&mut schedule, now, 200), slot);
        let next = next_slot(&schedule);
        schedule.add_item(at(slot + 3), ms(385), ms(0));
        schedule.depart(at(slot + 10), schedule.network);
        let announcement = schedule.announcement(at(slot + 10)).expect("slots");
        let to_next = announcement.next + schedule.slot_margin();
        assert_eq!(slot + 10 + to_next.as_millis() as u64, next);
        assert_eq!(announcement.period, ms(386));
    }

    #[test]
    fn a_slow_trip_brings_the_departure_forward_except_on_an_uneven_network() {
        for (network, sooner) in [(trips(&[200]), 40), (uneven(), 0)] {
            let departs_at = |delay: u64| {
                let mut schedule = schedule(24, &network);
                let trip = schedule.longest_round_trip() + ms(delay);
                schedule.add_item(at(1000), ms(0), trip);
                schedule.departs_at().expect("a batch")
            };
            assert_eq!(departs_at(0) - departs_at(40), ms(sooner));
        }
    }
}
