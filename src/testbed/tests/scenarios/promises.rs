//! The promise: the time within which a value reaches all nodes.

use super::*;
use crate::test_size::full_or_reduced;

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn the_first_values_of_an_idle_cluster_keep_the_promise_also_during_the_first_digests() {
    for (node, after) in [(HUB, 2000), (LEAF, 2000), (LEAF, 900)] {
        for first in (700..4500).step_by(50) {
            let mut test = TestCluster::standard();
            test.run_for(ms(first));
            for (node, wait) in [(node, after), (3, 0)] {
                let mut values = IntervalSet::new();
                values.insert(test.all_values.len() as i64);
                test.send_value(node);
                let time = test.run_until_complete(&test.all_nodes(), &values);
                let within = Config::default().within;
                assert!(time <= within, "n{node} after {first} ms: {time:?}");
                test.run_for(ms(wait));
            }
        }
    }
}

#[test]
fn a_promise_above_a_second_is_kept_from_the_start_with_any_latency_and_several_hubs() {
    for (latency, hubs, within) in [
        (100, 5, 2663),
        (450, 5, 5000),
        (700, 1, 5000),
        (1000, 1, 6005),
    ] {
        for seed in [1, 2, 3] {
            let mut options = Options::new(Job::Efficient);
            (options.network.latency, options.seed, options.rate) = (ms(latency), seed, 5.0);
            let args = format!("--within-ms {within} --hubs {hubs}");
            options.node_args = args.split(' ').map(String::from).collect();
            let result = run_options(&options);
            let slowest = quantile(&result.verdict.stable_latencies(), 1.0).expect("some");
            assert!(
                slowest <= within,
                "{latency} ms, {args}, seed {seed}: {slowest} ms"
            );
        }
    }
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn with_5_percent_loss_99_of_100_values_reach_all_nodes_within_a_second() {
    for seed in 1..=20 {
        let mut options = Options::new(Job::Efficient);
        (options.network.loss, options.seed) = (0.05, seed);
        let result = run_options(&options);
        let times = &result.verdict.stable_latencies();
        let [p99, maximum] = [0.99, 1.0].map(|p| quantile(times, p).expect("some"));
        println!("seed {seed}: {p99} ms (bound 1000), at most {maximum} ms (bound 2000)");
        assert!(p99 <= 1000 && maximum <= 2000, "seed {seed}");
    }
}

/// The number of seeds with which the late values are counted. Of some 40 000 values about 35 are
/// late, so one or two more do not decide.
const SEEDS: u64 = 40;

/// Runs `efficient` with [`SEEDS`] seeds and this promise, on machines that stall, and with the delays
/// of a JVM. Returns the messages per operation, the number of late values, the number of all
/// values, and the longest latency in milliseconds.
fn run_on_stalling_machines(within: u64) -> (f64, usize, usize, u64) {
    let (mut messages, mut late, mut values, mut longest) = (0.0, 0, 0, 0);
    for seed in 1..=SEEDS {
        let plain = Options::new(Job::Efficient);
        let network = NetworkConfig {
            latency_dist: Distribution::Jvm,
            ..plain.network
        };
        let result = run_options(&Options {
            stall: ms(25),
            network,
            seed,
            node_args: vec!["--within-ms".into(), within.to_string()],
            ..plain
        });
        let (server, ops) = (result.counts.server.total, result.counts.ops);
        let own = server as f64 / ops as f64;
        let times = &result.verdict.stable_latencies();
        let own_late = times.iter().filter(|&&time| time > within).count();
        let own_longest = times.last().copied().unwrap_or_default();
        println!(
            "{within} ms, seed {seed}: {own:.3} messages per operation, {own_late} of {} values \
             late, at most {own_longest} ms",
            times.len()
        );
        messages += own / SEEDS as f64;
        (late, values) = (late + own_late, values + times.len());
        longest = longest.max(own_longest);
    }
    (messages, late, values, longest)
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn on_stalling_machines_at_most_one_value_in_a_thousand_is_late_and_by_50_ms_at_most() {
    let mut violations = Vec::new();
    for (within, bound) in [(400, 1.70), (585, 1.10), (1700, 0.39)] {
        let (messages, late, values, longest) = run_on_stalling_machines(within);
        let text = format!(
            "{within} ms: {messages:.3} messages per operation (bound {bound}), {late} of \
             {values} values late, at most {longest} ms"
        );
        println!("{text}");
        if messages > bound || late * 1000 > values || longest > within + 50 {
            violations.push(text);
        }
    }
    assert!(violations.is_empty(), "{violations:#?}");
}

/// Runs a cluster whose load changes between 5 and 500 values a second. Returns the longest time
/// that a value needed to reach all nodes.
fn run_changing_load(nodes: usize, hubs: usize, within: Duration) -> Duration {
    let config = Config {
        within,
        hubs: Some(hubs),
        ..Config::default()
    };
    let mut test = TestCluster::with_config(nodes, ms(100), Distribution::Constant, config);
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
    test.run_until_quiet();
    assert_eq!(test.count_incomplete(), 0);
    test.longest_spread_time()
}

/// Checks that clusters keep their promises while the load changes. Each entry has the number of
/// nodes, the number of hubs, and the promises in milliseconds.
fn check_promises(clusters: &[(usize, usize, &[u64])]) {
    let mut violations = Vec::new();
    for &(nodes, hubs, promises) in clusters {
        for &within in promises {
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
fn the_promise_holds_while_the_load_changes() {
    check_promises(&[(25, 1, &[250, 350, 400, 600, 1700])]);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn the_promise_holds_under_several_hubs_while_the_load_changes() {
    check_promises(&[(100, 5, &[450, 500, 700, 1000, 1700])]);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn the_promise_holds_under_any_number_of_hubs_while_the_load_changes() {
    let promises = &[450, 500, 700, 1000, 1700];
    let clusters: &[(_, _, &[_])] = &[
        (25, 2, promises),
        (25, 3, promises),
        (25, 24, promises),
        (100, 2, promises),
        (100, 10, promises),
        (100, 32, promises),
        (500, 1, &[250, 300, 400, 1700]),
        (500, 22, &[450, 600, 1000]),
        (1000, 1, &[400]),
        (1000, 32, &[600]),
    ];
    check_promises(full_or_reduced(clusters, &clusters[..4]));
}
