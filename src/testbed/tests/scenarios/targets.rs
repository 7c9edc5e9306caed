//! The latency target: how soon a value must reach every node.

use super::*;
use crate::tests::words;

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn first_values_meet_the_target_during_the_initial_digests() {
    for (node, after) in [(HUB, 2000), (LEAF, 2000), (LEAF, 900)] {
        for first in (700..4500).step_by(50) {
            let mut test = Scenario::standard();
            test.run_for(ms(first));
            for (node, wait) in [(node, after), (3, 0)] {
                let mut values = IntervalSet::new();
                values.insert(test.all_values.len() as i64);
                test.send_value(node);
                let time = test.run_until_complete(&test.all_nodes(), &values);
                let within = Config::default().latency_target;
                assert!(
                    time <= within,
                    "n{node}'s value should spread within {within:?}, but took {time:?} \
                     (the first value was sent at {first} ms)"
                );
                test.run_for(ms(wait));
            }
        }
    }
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_long_target_is_met_from_the_start_on_slow_networks() {
    for (latency, hubs, within) in [
        (100, 5, 2663),
        (450, 5, 5000),
        (700, 1, 5000),
        (1000, 1, 6005),
    ] {
        for seed in [1, 2, 3] {
            let mut options = Options::new(Job::Efficient);
            (options.network.latency, options.seed, options.load.rate) = (ms(latency), seed, 5.0);
            let args = format!("--within-ms {within} --hubs {hubs}");
            options.nodes.args = words(&args);
            let result = run_without_loss(&options);
            let slowest = quantile(&result.verdict.stable_latencies(), 1.0).unwrap();
            assert!(
                slowest <= within,
                "the slowest value should meet the target, but took {slowest} ms with a latency \
                 of {latency} ms, {args}, seed {seed}"
            );
        }
    }
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn p99_latency_is_under_a_second_with_5_percent_loss() {
    for seed in 1..=full_or_reduced(20, 10) {
        let mut options = Options::new(Job::Efficient);
        (options.network.loss, options.seed) = (0.05, seed);
        let result = run_without_loss(&options);
        let times = &result.verdict.stable_latencies();
        let [p99, maximum] = [0.99, 1.0].map(|p| quantile(times, p).unwrap());
        println!("seed {seed}: {p99} ms (bound 1000), at most {maximum} ms (bound 2000)");
        assert!(p99 <= 1000 && maximum <= 2000);
    }
}

/// Enough seeds to give about 35 late values in 40,000, so one or two extra can't flip the result.
const SEEDS: u64 = 40;

/// Runs `efficient` with [`SEEDS`] seeds, on stalling machines with JVM-like delays. Returns a
/// summary if the runs miss the target too often or exceed `bound` messages per operation.
fn find_violation_with_stalls(within: u64, bound: f64) -> Option<String> {
    let (mut messages, mut late, mut values, mut longest) = (0.0, 0, 0, 0);
    for seed in 1..=SEEDS {
        let mut options = Options::new(Job::Efficient);
        options.faults.stall = ms(25);
        options.network.latency_dist = Distribution::Jvm;
        options.seed = seed;
        options.nodes.args = vec!["--within-ms".into(), within.to_string()];
        let result = run_without_loss(&options);
        let (server, ops) = (result.counts.server.total, result.counts.ops);
        let run_messages = server as f64 / ops as f64;
        let times = &result.verdict.stable_latencies();
        let run_late = times.iter().filter(|&&time| time > within).count();
        let run_longest = times.last().copied().unwrap_or_default();
        println!(
            "{within} ms, seed {seed}: {run_messages:.3} messages per operation, {run_late} of {} \
             values late, at most {run_longest} ms",
            times.len()
        );
        messages += run_messages / SEEDS as f64;
        (late, values) = (late + run_late, values + times.len());
        longest = longest.max(run_longest);
    }
    let text = format!(
        "{within} ms: {messages:.3} messages per operation (bound {bound}), {late} of {values} \
         values late, at most {longest} ms"
    );
    println!("{text}");
    (messages > bound || late * 1000 > values || longest > within + 50).then_some(text)
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn stalls_make_at_most_1_in_1000_values_late_and_by_at_most_50_ms() {
    let mut violations = Vec::new();
    let targets = [(400, 1.72), (585, 1.12), (1700, 0.39)];
    for &(within, bound) in full_or_reduced(&targets[..], &targets[..1]) {
        violations.extend(find_violation_with_stalls(within, bound));
    }
    assert!(
        violations.is_empty(),
        "these targets had too many messages or late values: {violations:#?}"
    );
}

/// Varies the load between 5 and 500 values per second, and returns the longest any value took to
/// reach every node.
fn run_changing_load(nodes: usize, hubs: usize, within: Duration) -> Duration {
    let config = Config {
        latency_target: within,
        hubs: Some(hubs),
        ..Config::default()
    };
    let mut test = Scenario::with_config(nodes, config);
    for (rate, time) in [
        (5, 20),
        (500, 10),
        (5, 20),
        (500, 1),
        (5, 3),
        (50, 5),
        (5, 5),
    ] {
        test.add_load(rate, secs(time), 0..nodes);
        test.run_for(secs(time));
    }
    test.settle();
    test.longest_spread_time()
}

/// Checks that each cluster meets its targets under changing load. An entry is the node count, the
/// hub count and the targets in milliseconds.
fn check_targets(clusters: &[(usize, usize, &[u64])]) {
    let mut violations = Vec::new();
    for &(nodes, hubs, targets) in clusters {
        for &within in targets {
            let longest = run_changing_load(nodes, hubs, ms(within));
            println!("{nodes} nodes, {hubs} hubs, within {within} ms: {longest:?}");
            if longest > ms(within) {
                violations.push((nodes, hubs, within, longest));
            }
        }
    }
    assert_eq!(violations, []);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn the_target_is_met_under_changing_load() {
    check_targets(&[(25, 1, &[250, 350, 400, 600, 1700])]);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn several_hubs_meet_the_target_under_changing_load() {
    check_targets(&[(100, 5, &[450, 500, 700, 1000, 1700])]);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn any_number_of_hubs_meets_the_target_under_changing_load() {
    let targets = &[450, 500, 700, 1000, 1700];
    let clusters: &[(_, _, &[_])] = &[
        (25, 2, targets),
        (25, 3, targets),
        (25, 24, targets),
        (100, 2, targets),
        (100, 10, targets),
        (100, 32, targets),
        (500, 1, &[250, 300, 400, 1700]),
        (500, 22, &[450, 600, 1000]),
        (1000, 1, &[400]),
        (1000, 32, &[600]),
    ];
    check_targets(full_or_reduced(clusters, &clusters[..2]));
}
