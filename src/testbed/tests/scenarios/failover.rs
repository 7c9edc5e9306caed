//! Checks that values reach every running node quickly, no matter when the hub dies.

use super::*;

/// How long a broadcast may take to reach every running node.
const BOUND: Duration = secs(3);

/// The background load, in addition to the value being timed.
#[derive(Clone, Copy, Debug)]
enum Traffic {
    Nothing,
    /// One value, sent to this node at the start.
    OneValue(usize),
    /// This many values per second, sent to the leaves.
    Steady(u64),
}

#[derive(Clone, Copy, Debug)]
struct Case {
    nodes: usize,
    traffic: Traffic,
    killed_at: Duration,
    /// The leaf that gets the timed value.
    leaf: usize,
    sent_at: Duration,
}

impl Case {
    /// How long the value takes to reach every leaf.
    fn spread_time(self) -> Duration {
        let mut test = Scenario::new(self.nodes, ms(100), Distribution::Constant);
        match self.traffic {
            Traffic::Nothing => {}
            Traffic::OneValue(node) => test.send_value(node),
            Traffic::Steady(rate) => test.add_load(rate, self.sent_at + BOUND, 1..self.nodes),
        }
        if self.killed_at <= self.sent_at {
            test.run(Instant::ZERO + self.killed_at);
            test.cluster.kill(HUB, 0);
        }
        test.run(Instant::ZERO + self.sent_at);
        let mut value = IntervalSet::new();
        value.insert(test.all_values.len() as i64);
        test.send_value(self.leaf);
        let leaves: Vec<usize> = (1..self.nodes).collect();
        if self.killed_at > self.sent_at {
            test.run(Instant::ZERO + self.killed_at);
            test.cluster.kill(HUB, 0);
        }
        test.run_until_complete(&leaves, &value);
        test.now() - (Instant::ZERO + self.sent_at)
    }

    /// Picks a random case. The hub dies in the first few seconds, at most half a second after the
    /// broadcast.
    fn draw(rng: &mut Rng) -> Case {
        let nodes = [3, 4, 5, 9, 25][rng.below(5) as usize];
        let traffic = match rng.below(4) {
            0 => Traffic::Nothing,
            1 | 2 => Traffic::OneValue(rng.below(nodes as u64) as usize),
            _ => Traffic::Steady(1 + rng.below(10)),
        };
        let killed_at = ms(rng.below(5000));
        let spread = [600, 1000, 6000][rng.below(3) as usize];
        Case {
            nodes,
            traffic,
            killed_at,
            leaf: 1 + rng.below(nodes as u64 - 1) as usize,
            sent_at: (killed_at + ms(rng.below(spread))).saturating_sub(ms(500)),
        }
    }
}

fn check_failovers(cases: usize) {
    let mut rng = Rng::new(1, "failover");
    let mut times: Vec<(Duration, Case)> = (0..cases)
        .map(|_| Case::draw(&mut rng))
        .map(|case| (case.spread_time(), case))
        .collect();
    times.sort_by_key(|(time, _)| *time);
    let (median, (longest, _)) = (times[cases / 2].0, times[cases - 1]);
    println!("{cases} failovers: median {median:?}, maximum {longest:?} (bound {BOUND:?})");
    times.retain(|(time, _)| *time > BOUND);
    assert!(
        times.is_empty(),
        "every value should spread within {BOUND:?}, but {} did not; the slowest: {:?}",
        times.len(),
        times.last()
    );
}

#[test]
fn a_value_spreads_within_3_s_no_matter_when_the_hub_dies() {
    check_failovers(20);
}

#[test]
fn rare_coincidences_do_not_delay_a_failover() {
    for (nodes, source, killed_at, leaf, sent_at) in [
        // The leaf gets its first sample while the value is in flight.
        (5, 4, 1867, 2, 1683),
        // The hub acknowledges the value just before its flush.
        (5, 0, 3211, 2, 2924),
        // The guards are in the middle of a routine ping.
        (9, 0, 996, 3, 6181),
    ] {
        let case = Case {
            nodes,
            traffic: Traffic::OneValue(source),
            killed_at: ms(killed_at),
            leaf,
            sent_at: ms(sent_at),
        };
        let time = case.spread_time();
        assert!(
            time <= BOUND,
            "the value should spread within {BOUND:?}, but took {time:?} in {case:?}"
        );
    }
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_value_spreads_within_3_s_in_thousands_of_failovers() {
    check_failovers(full_or_reduced(20_000, 1000));
}
