//! Where the values' time went, on their way to the last node that each of them reached.
//!
//! The figures are those of one value, so they add up, and its trace shows the same.

use std::collections::BTreeMap;
use std::time::Duration;

use super::Values;
use crate::workloads::StableItem;

/// One node does the holding if it accounts for this share of all the time held.
const MAIN_SHARE: f64 = 0.6;

/// One value's way to the last node that it reached.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Journey {
    pub value: StableItem,
    pub hops: usize,
    /// The delay that the simulated network gave its messages.
    pub on_wire: Duration,
    /// The time that the nodes [held](super::route) the value.
    pub held: Duration,
    /// The rest of the time: the testbed was late to read or deliver a message.
    pub in_testbed: Duration,
    /// The node that accounts for most of the time held, if one does.
    pub main_holder: Option<usize>,
    /// For how long reads went on missing the value after its last node had received it.
    pub read_lag: Duration,
}

impl Values<'_> {
    /// A journey with about the median stable latency, of those of these `values` that can be
    /// followed to every node; `None` if there are none.
    pub fn find_typical_journey(&self, values: &[StableItem]) -> Option<Journey> {
        let mut journeys = Vec::from_iter(values.iter().filter_map(|it| self.follow(*it)));
        journeys.sort_by_key(|it| (it.value.latency, it.on_wire + it.held));

        // The very middle one may have met a stall, so take one with the usual delay of ours.
        let (middle, reach) = (journeys.len() / 2, journeys.len() / 50);
        let around = journeys.get_mut(middle - reach..=middle + reach)?;
        around.sort_by_key(|it| it.in_testbed);
        Some(around[reach])
    }

    fn follow(&self, value: StableItem) -> Option<Journey> {
        let spread = self.spread(self.find_number(value.value)?);
        if spread.arrivals.len() < self.run.nodes.len() || !spread.is_path_known() {
            return None;
        }
        let (&last, arrival) = spread.arrivals.iter().max_by_key(|(_, it)| it.at)?;
        let route = spread.find_route(last);

        let mut by_node: BTreeMap<usize, Duration> = BTreeMap::new();
        for step in &route {
            *by_node.entry(step.src).or_default() += self.run.time_held(step.source.at, step.sent);
            *by_node.entry(step.dest).or_default() += step.time_queued(self.run);
        }
        let held: Duration = by_node.values().sum();
        let (holder, longest) = by_node.into_iter().max_by_key(|(_, time)| *time)?;

        let on_wire = route.iter().map(|step| step.on_wire).sum();
        let total = arrival.at.time - route.first()?.source.at.time;
        let last_miss = (!value.latency.is_zero()).then_some(value.known + value.latency);
        Some(Journey {
            value,
            hops: route.len(),
            on_wire,
            held,
            in_testbed: total.saturating_sub(on_wire + held),
            main_holder: (longest > held.mul_f64(MAIN_SHARE)).then_some(holder),
            read_lag: last_miss.map_or(Duration::ZERO, |at| at - arrival.at.time),
        })
    }
}

#[cfg(test)]
mod tests {
    use hubcast::time::Instant;

    use super::*;
    use crate::explain::causes::set::tests::stable;
    use crate::explain::causes::tests::{files, stall, trace};
    use crate::test_text::Text;
    use crate::workloads::Mark;

    const READS: &str = "9000 c0 n0 read [[5,7]]\n9000 c1 n1 read [[5,7]]\n9000 c2 n2 read [[5,7]]";

    /// Clients give n1 the values 5, 6 and 7, a second apart. Each then makes these hops, which are
    /// a time since the request, a sender and a receiver.
    fn record(hops: [&[(u64, &str)]; 3]) -> String {
        let mut text = String::new();
        for (value, hops) in (5..).zip(hops) {
            let start = value * 1000;
            text += &format!("{start} c1 n1 broadcast {value}\n");
            for (time, link) in hops {
                let body = format!(r#"{{"type":"copy","values":[{value}]}}"#);
                text += &format!("{} {link} {body}\n", start + time);
            }
        }
        text + READS
    }

    fn typical(hops: [&[(u64, &str)]; 3], latency: u64) -> Journey {
        let values = [5, 6, 7].map(|value| stable(value, value as u64 * 1000, latency));
        let files = files(&record(hops));
        let run = files.parse();
        Values::new(&run).find_typical_journey(&values).unwrap()
    }

    #[test]
    fn one_slow_value_does_not_move_the_figures() {
        let usual: &[_] = &[(1, "n1 n0"), (120, "n0 n2")];
        let journey = typical([usual, &[(700, "n1 n0"), (721, "n0 n2")], usual], 130);

        let times = [journey.on_wire, journey.held];
        assert_eq!(times.map(|time| time.as_millis()), [40, 100]);
        assert_eq!((journey.hops, journey.read_lag), (2, Duration::ZERO));
    }

    #[test]
    fn a_hub_that_does_the_holding_is_named_and_late_reads_are_measured() {
        let journey = typical([&[(1, "n1 n0"), (120, "n0 n2")]; 3], 500);
        assert_eq!(journey.main_holder, Some(0));
        assert_eq!(journey.read_lag.as_millis(), 360);
    }

    #[test]
    fn a_trip_to_another_node_and_back_is_not_held() {
        let detour = [&[(1, "n1 n0"), (22, "n0 n1"), (43, "n1 n2")][..]; 3];
        let journey = typical(detour, 60);
        assert_eq!((journey.hops, journey.held.as_millis()), (3, 3));

        let text = trace(&files(&record(detour)).parse());
        text.assert_contains_all(&["n1 receives it from n0 again", "n1 -> n0 -> n1 -> n2"]);
        text.assert_lacks("held");
    }

    #[test]
    fn the_testbeds_backlog_is_not_held() {
        let files = files(&record([&[(300, "n1 n0"), (300, "n1 n2")]; 3]));
        let mut run = files.parse();
        let at = Instant::from_millis;
        run.backlogs = vec![at(5040)..at(5500), at(5990)..at(6300)];

        let follow = |value| Values::new(&run).follow(stable(value, 0, 0)).unwrap();
        let held = [5, 6, 7].map(|value| follow(value).held.as_millis());
        assert_eq!(held, [40, 0, 300]);
        trace(&run).assert_lacks("held");
    }

    #[test]
    fn late_reads_and_deliveries_are_the_testbeds_time() {
        let files = files(&record([&[(50, "n1 n0"), (120, "n0 n2")]; 3]));
        let mut run = files.parse();
        run.backlogs = vec![Instant::from_millis(5010)..Instant::from_millis(5050)];
        for message in &mut run.messages {
            message.passages_mut()[0].wire = Some(Duration::from_millis(15));
        }

        let journey = Values::new(&run).follow(stable(5, 0, 0)).unwrap();
        let times = [journey.on_wire, journey.held, journey.in_testbed];
        assert_eq!(times.map(|time| time.as_millis()), [30, 60, 50]);
    }

    #[test]
    fn a_hold_loses_only_the_delay_that_touches_its_send() {
        let files = files(&record([&[(300, "n1 n0"), (300, "n1 n2")]; 3]));
        let mut run = files.parse();
        let at = Instant::from_millis;
        run.backlogs = vec![at(5020)..at(5120)];
        run.stalls = vec![stall(None, 5250, 30)];

        let held = |sent| {
            let [start, sent] = [5000, sent].map(|time| Mark {
                time: at(time),
                index: 0,
            });
            run.time_held(start, sent).as_millis()
        };
        assert_eq!([5100, 5150, 5252, 5300].map(held), [20, 150, 180, 300]);
    }

    #[test]
    fn a_requests_wait_in_the_testbed_is_not_held() {
        let files = files(&record([&[(90, "n1 n0"), (90, "n1 n2")]; 3]));
        let describe = |is_queued: bool| {
            let mut run = files.parse();
            for request in run.messages.iter_mut().filter(|_| is_queued) {
                let mut dequeued = request.sent;
                dequeued.time = dequeued.time + Duration::from_millis(89);
                request.dequeued = Some(dequeued);
            }
            trace(&run)
        };
        describe(false).assert_contains("(held for 90 ms)");
        describe(true).assert_lacks("held");
    }
}
