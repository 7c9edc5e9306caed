//! Where the values' time went, on their way to the last node that each of them reached.
//!
//! Any one value may owe its time to a coincidence, so every figure is a median over many.

use std::collections::BTreeMap;
use std::time::Duration;

use super::Values;
use super::route::Step;
use crate::workloads::{StableItem, quantile};

/// One node does the holding if it accounts for this share of all the time held.
const MAIN_SHARE: f64 = 0.6;

/// The medians over some values.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct TypicalJourney {
    pub hops: usize,
    /// Of the values with that many hops, the one whose trip is closest to the median.
    pub example: i64,
    pub on_wire: Duration,
    /// The time that the nodes [held](super::route) the value, divided by its hops.
    pub held_per_hop: Duration,
    /// The node that accounts for most of the time held, if one does.
    pub main_holder: Option<usize>,
    /// The stable latency without the time held.
    pub unheld_latency: Duration,
    /// For how long reads went on missing the value after its last node had received it.
    pub read_lag: Duration,
}

/// A value, and its route to the last node.
struct Journey {
    value: StableItem,
    route: Vec<Step>,
}

impl Journey {
    fn time_held(&self) -> Duration {
        self.route.iter().map(Step::time_held).sum()
    }

    fn time_on_wire(&self) -> Duration {
        self.route.iter().map(Step::time_on_wire).sum()
    }

    fn trip(&self) -> Duration {
        self.time_on_wire() + self.time_held()
    }

    fn read_lag(&self) -> Duration {
        let last_miss = self.value.known + self.value.latency;
        let has_missed = !self.value.latency.is_zero();
        let last = self.route.last().filter(|_| has_missed);
        last.map_or(Duration::ZERO, |step| last_miss - step.arrived.time)
    }
}

impl Values<'_> {
    /// The medians over those of these `values` that can be followed to every node; `None` if there
    /// are none.
    pub fn find_typical_journey(&self, values: &[StableItem]) -> Option<TypicalJourney> {
        let journeys: Vec<Journey> = values.iter().filter_map(|it| self.follow(it)).collect();
        let median = |measure: fn(&Journey) -> Duration| median_of(&journeys, measure);
        let hops = median_of(&journeys, |it| it.route.len())?;
        let trip = median(Journey::trip)?;

        let alike = journeys.iter().filter(|it| it.route.len() == hops);
        let example = alike.min_by_key(|it| it.trip().abs_diff(trip))?;
        Some(TypicalJourney {
            hops,
            example: example.value.value,
            on_wire: median(Journey::time_on_wire)?,
            held_per_hop: median(|it| it.time_held() / it.route.len() as u32)?,
            main_holder: find_main_holder(&journeys),
            unheld_latency: median(|it| it.value.latency.saturating_sub(it.time_held()))?,
            read_lag: median(Journey::read_lag)?,
        })
    }

    fn follow(&self, value: &StableItem) -> Option<Journey> {
        let spread = self.spread(self.find_index(&value.value.to_string())?);
        let has_reached_all = spread.arrivals.len() == self.run.nodes.len();
        let (&last, _) = spread.arrivals.iter().max_by_key(|(_, it)| it.at)?;

        let (value, route) = (*value, spread.find_route(last));
        (has_reached_all && !route.is_empty()).then_some(Journey { value, route })
    }
}

fn median_of<T: Copy + Ord>(journeys: &[Journey], measure: fn(&Journey) -> T) -> Option<T> {
    let mut figures = Vec::from_iter(journeys.iter().map(measure));
    figures.sort();
    quantile(&figures, 0.5)
}

fn find_main_holder(journeys: &[Journey]) -> Option<usize> {
    let mut by_node: BTreeMap<usize, Duration> = BTreeMap::new();
    for step in journeys.iter().flat_map(|journey| &journey.route) {
        *by_node.entry(step.src).or_default() += step.time_held();
    }

    let total: Duration = by_node.values().sum();
    let (node, longest) = by_node.into_iter().max_by_key(|(_, time)| *time)?;
    (longest > total.mul_f64(MAIN_SHARE)).then_some(node)
}

#[cfg(test)]
mod tests {
    use hubcast::time::Instant;

    use super::*;
    use crate::explain::causes::explain;
    use crate::explain::causes::tests::files;
    use crate::test_text::Text;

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

    fn typical(hops: [&[(u64, &str)]; 3], latency: u64) -> TypicalJourney {
        let values = [5, 6, 7].map(|value| StableItem {
            value,
            known: Instant::from_millis(value as u64 * 1000),
            latency: Duration::from_millis(latency),
        });
        let files = files(&record(hops));
        let run = files.parse();
        Values::new(&run).find_typical_journey(&values).unwrap()
    }

    #[test]
    fn one_slow_value_does_not_move_the_figures() {
        let usual: &[_] = &[(1, "n1 n0"), (120, "n0 n2")];
        let journey = typical([usual, &[(700, "n1 n0"), (721, "n0 n2")], usual], 130);

        let times = [
            journey.on_wire,
            journey.held_per_hop,
            journey.unheld_latency,
        ];
        assert_eq!(times.map(|time| time.as_millis()), [40, 50, 30]);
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
        assert_eq!((journey.hops, journey.held_per_hop.as_millis()), (3, 1));

        let files = files(&record(detour));
        let run = files.parse();
        let trace = explain(&run, Some("6")).unwrap().text(&run);
        trace.assert_contains_all(&["n1 receives it from n0 again", "n1 -> n0 -> n1 -> n2"]);
        trace.assert_lacks("held");
    }

    #[test]
    fn a_requests_wait_in_the_testbed_is_not_held() {
        let files = files(&record([&[(90, "n1 n0"), (90, "n1 n2")]; 3]));
        let trace = |is_queued: bool| {
            let mut run = files.parse();
            for request in run.messages.iter_mut().filter(|_| is_queued) {
                let mut dequeued = request.sent;
                dequeued.time = dequeued.time + Duration::from_millis(89);
                request.dequeued = Some(dequeued);
            }
            explain(&run, Some("6")).unwrap().text(&run)
        };
        trace(false).assert_contains("(held for 90 ms)");
        trace(true).assert_lacks("held");
    }
}
