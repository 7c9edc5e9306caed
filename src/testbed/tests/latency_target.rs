//! Checks that hubcast meets its latency target cheaply, across rates, latencies and networks.

use std::time::Duration;

use crate::commands::series::{efficient, measure, metrics};
use crate::explain::ExplainedRun;
use crate::run::options::Options;
use crate::run::result::{Outcome, Validity};
use crate::support::rng::Rng;
use crate::test_size::full_or_reduced;
use crate::tests::in_scratch_dir;
use crate::world::network::Distribution;

/// The minimum number of operations per run. Half of them are broadcasts.
const MIN_OPERATIONS: f64 = 1000.0;

/// What a run cost, and its stable latencies in milliseconds.
#[derive(Clone, Copy)]
struct Metrics {
    /// Per operation.
    messages: f64,
    median: u64,
    max: u64,
}

fn run(options: Options) -> Metrics {
    let result = in_scratch_dir(|dir| measure(&options, dir).unwrap());
    assert_eq!(result.validity(), Validity::Valid, "in the run {options:?}");
    let (messages, [median, _, max]) = metrics(&result);
    Metrics {
        messages,
        median,
        max,
    }
}

fn assert_no_failures(failures: &[String]) {
    assert_eq!(failures, [""; 0], "these runs exceeded their bounds");
}

/// A short run on a healthy network, with a round trip no longer than the target or one second.
/// Most seeds leave little time for batching, since that is the hard case.
fn draw_healthy_run(seed: u64) -> Options {
    let mut rng = Rng::new(seed, "healthy run");
    let mut pick = |choices: &[u64]| choices[rng.below(choices.len() as u64) as usize];
    let nodes = pick(&[2, 3, 5, 10, 25, 40]);
    let hubs = if nodes < 5 { 1 } else { pick(&[1, 1, 2, 3]) };
    let target_ms = pick(&[50, 150, 400, 400, 585, 1000, 1700]);
    let hops = if hubs == 1 { 2 } else { 4 };
    let percent = pick(&[0, 25, 50, 75, 83, 85, 90, 95, 98, 100]);
    let rate = pick(&[3, 10, 30, 100, 300, 1000]);
    let mut options = efficient(&format!("--within-ms {target_ms} --hubs {hubs}"));
    options.seed = seed;
    options.nodes.count = nodes as usize;
    options.load.rate = rate as f64;
    options.load.time_limit = Duration::from_secs((200 / rate).clamp(2, 20));
    options.network.latency = Duration::from_millis(target_ms * percent / 100 / hops);
    options
}

/// Asserts that every run is valid and meets the target by `efficient`'s criteria.
fn check_target_is_met(runs: impl IntoIterator<Item = Options>) {
    for options in runs {
        let result = in_scratch_dir(|dir| measure(&options, dir).unwrap());
        assert_eq!(
            (result.validity(), result.target_outcome()),
            (Validity::Valid, Some(Outcome::Pass)),
            "the run should be valid and meet its target, with {options:?}\n{}",
            ExplainedRun::from(result.clone()).text()
        );
    }
}

#[test]
fn first_values_meet_a_target_barely_above_the_network_latency() {
    let runs = [(400, 170), (400, 200), (1700, 600)].map(|(target_ms, latency)| {
        let mut options = efficient(&format!("--within-ms {target_ms}"));
        options.nodes.count = 5;
        options.load.time_limit = Duration::from_secs(2);
        options.network.latency = Duration::from_millis(latency);
        options
    });
    check_target_is_met(runs);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn the_target_is_met_at_random_latencies_rates_and_cluster_sizes() {
    check_target_is_met((1..=full_or_reduced(500, 60)).map(draw_healthy_run));
}

/// Measurements from before hubcast had a latency target (7e1d2e7), when leaves sent at once and
/// the hub always waited 150 ms.
///
/// Columns: latency distribution, loss, messages per operation, median and maximum latency. Each is
/// the mean of seeds 1 to 3, with default settings.
const FIXED_WAITS: [(Distribution, f64, f64, u64, u64); 6] = [
    (Distribution::Constant, 0.0, 1.96, 261, 349),
    (Distribution::Constant, 0.05, 2.16, 326, 3013),
    (Distribution::Uniform, 0.0, 2.16, 294, 520),
    (Distribution::Uniform, 0.05, 2.41, 406, 3256),
    (Distribution::Exponential, 0.0, 2.61, 333, 1019),
    (Distribution::Exponential, 0.05, 2.70, 454, 3166),
];

/// The maximum messages per operation, relative to the better alternative.
const MAX_RATIO: f64 = 1.05;

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn default_pacing_costs_about_as_much_as_the_better_batch_mode() {
    let mut failures = Vec::new();
    println!("rate   target   max  messages    lazy  slots  of the better");
    let rates = [5.0, 30.0, 100.0, 300.0, 1000.0];
    for &rate in full_or_reduced(&rates[..], &rates[2..3]) {
        for target_ms in [350, 400, 600, 1700] {
            let [default, lazy, scheduled] = ["", "--pace lazy", "--pace timetable"].map(|pace| {
                let mut options = efficient(&format!("--within-ms {target_ms} {pace}"));
                options.load.rate = rate;
                options.load.time_limit =
                    Duration::from_secs_f64((MIN_OPERATIONS / rate).max(20.0));
                run(options)
            });
            let Metrics { messages, max, .. } = default;
            let ratio = messages / lazy.messages.min(scheduled.messages);
            let row = format!(
                "{rate:>4} {target_ms:>5} ms {max:>5} {messages:>9.3} {:>7.3} {:>6.3} {ratio:>6.2}",
                lazy.messages, scheduled.messages
            );
            println!("{row}");
            if max > target_ms || ratio > MAX_RATIO {
                failures.push(row);
            }
        }
    }
    assert_no_failures(&failures);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn batching_amortises_messages_at_a_high_rate() {
    let mut options = efficient("--within-ms 400");
    options.load.rate = 1000.0;
    let Metrics { messages, max, .. } = run(options);
    assert!(
        messages <= 0.28 && max <= 400,
        "expected at most 0.28 msgs/op and 400 ms, got {messages} and {max} ms"
    );
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_faster_network_meets_the_target_with_fewer_messages() {
    let mut failures = Vec::new();
    let mut before = 0.0;
    println!("latency  worst max  messages, mean of ten seeds");
    let latencies = [10, 50, 200, 400];
    for &latency in full_or_reduced(&latencies[..], &latencies[2..]) {
        let runs = [1, 2, 3, 4, 5, 6, 7, 8, 9, 10].map(|seed| {
            let mut options = efficient("--within-ms 1000");
            options.network.latency = Duration::from_millis(latency);
            run(Options { seed, ..options })
        });
        let messages = runs.iter().map(|run| run.messages).sum::<f64>() / 10.0;
        let max = runs.iter().map(|run| run.max).max().unwrap();
        let row = format!("{latency:>4} ms {max:>10} {messages:>9.3}");
        println!("{row}");
        if max > 1000 || messages <= before {
            failures.push(row);
        }
        before = messages;
    }
    assert_no_failures(&failures);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn slow_inboxes_cost_at_most_a_tenth_more_messages() {
    let mut failures = Vec::new();
    println!(" target  service   max  messages  of those without");
    for target_ms in [400, 585, 1700] {
        let services = [0, 500, 1000];
        let runs = services.map(|service| {
            let mut options = efficient(&format!("--within-ms {target_ms}"));
            options.network.service = Duration::from_micros(service);
            run(options)
        });
        for (service, Metrics { messages, max, .. }) in services.into_iter().zip(runs) {
            let ratio = messages / runs[0].messages;
            let row =
                format!("{target_ms:>4} ms {service:>5} us {max:>5} {messages:>9.3} {ratio:>6.2}");
            println!("{row}");
            if max > target_ms + 24 * service / 1000 || ratio > 1.1 {
                failures.push(row);
            }
        }
    }
    assert_no_failures(&failures);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn the_target_costs_no_more_than_fixed_waits_under_jitter() {
    let mut failures = Vec::new();
    println!(
        "distribution  loss    two waits: messages  median   max   now: messages  median   max"
    );
    let rows = full_or_reduced(&FIXED_WAITS[..], &FIXED_WAITS[3..5]);
    for &(latency_dist, loss, before, old_median, old_max) in rows {
        let runs = [1, 2, 3].map(|seed| {
            let mut options = efficient("");
            (options.network.latency_dist, options.network.loss) = (latency_dist, loss);
            run(Options { seed, ..options })
        });
        let messages = runs.iter().map(|run| run.messages).sum::<f64>() / 3.0;
        let median = runs.iter().map(|run| run.median).sum::<u64>() / 3;
        let max = runs.iter().map(|run| run.max).sum::<u64>() / 3;
        let name = latency_dist.name();
        let row = format!(
            "{name:>12} {loss:>5} {before:>22.2} {old_median:>7} {old_max:>5} {messages:>15.2} \
             {median:>7} {max:>5}"
        );
        println!("{row}");
        if messages > before * MAX_RATIO {
            failures.push(row);
        }
    }
    assert_no_failures(&failures);
}
