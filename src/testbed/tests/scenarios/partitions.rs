//! The partitions in `partition`, the challenges and `test` must expose a node that never retries.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::time::Duration;

use crate::test_text::Text;
use hubcast::json::Json;
use hubcast::time::Instant;

use super::claims::screen;
use crate::explain::ExplainedRun;
use crate::nodes::sans_io::Node;
use crate::run::options::{Job, Options};
use crate::run::result::Validity;
use crate::test_size::full_or_reduced;
use crate::tests::lines::{addresses, field, list, send, text};
use crate::tests::{simulate, simulate_nodes, words};
use crate::world::nemesis::{Kind, Shape};

/// A broadcast node that sends each value to every other node once, and never retries.
#[derive(Default)]
struct SendOnce {
    node_ids: Vec<String>,
    values: BTreeSet<i64>,
}

impl Node for SendOnce {
    fn handle_line(&mut self, _now: Instant, input: &[u8], out: &mut Vec<u8>) {
        let message = Json::parse(input).unwrap();
        let ([src, me], kind) = (addresses(&message), text(field(&message, "type")));
        if kind == "init" {
            self.node_ids = list(field(&message, "node_ids")).iter().map(text).collect();
        }
        if let Some(value) = field(&message, "message").as_int() {
            self.values.insert(value);
            if kind == "copy" {
                return;
            }
            for peer in self.node_ids.iter().filter(|id| **id != me) {
                let copy = format!(r#""type":"copy","message":{value}"#);
                send(out, &me, peer, &copy);
            }
        }
        let id = field(&message, "msg_id");
        let mut reply = format!(r#""type":"{kind}_ok","in_reply_to":{id}"#);
        if kind == "read" {
            let values = Json::Array(self.values.iter().copied().map(Json::Int).collect());
            reply += &format!(r#","messages":{values}"#);
        }
        send(out, &me, &src, &reply);
    }
}

fn parse(job: Job, args: &str) -> Options {
    Options::new(job).with(&words(args)).unwrap()
}

fn run_built_in(options: &Options) -> ExplainedRun {
    simulate(options, ExplainedRun::new)
}

/// Runs [`SendOnce`] in place of the program in `options`.
fn run_send_once(options: &Options) -> ExplainedRun {
    let start = || -> Box<dyn Node> { Box::new(SendOnce::default()) };
    simulate_nodes(options, start, |ended, dir| {
        ExplainedRun::new(ended.unwrap(), dir)
    })
}

fn check_challenges(seeds: RangeInclusive<u64>) {
    // 3d and 3e use the same partition run.
    let challenges = [
        ("3c", "--node-count 5 --rate 10 --latency 0"),
        ("3d and 3e", "--node-count 25 --rate 100 --latency 100"),
    ];
    for seed in seeds {
        for (id, args) in challenges {
            let options = |bin: &str| {
                let mut options = parse(
                    Job::Workload,
                    &format!("{args} --nemesis partition --virtual --seed {seed} {bin}"),
                );
                options.faults.has_decisive_partitions = true;
                options
            };
            let broken = run_send_once(&options("--bin star"));
            let is_caught = !broken.passes() && !broken.verdict.lost.is_empty();
            assert!(
                is_caught,
                "a node that sends only once should lose values in challenge {id} with seed {seed}"
            );
            for bin in ["--bin star", "--bin hubcast"] {
                let correct = run_built_in(&options(bin));
                let verdict = correct.verdict_line();
                assert!(
                    correct.passes(),
                    "challenge {id} should pass with `--seed {seed} {bin}`, got: {verdict}"
                );
                let count = correct.counts.separations().count();
                assert_eq!(count, 2, "{id} should have two partitions with seed {seed}");
            }
        }
    }
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn challenges_fail_only_the_node_that_never_retries() {
    check_challenges(1..=2);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn challenges_fail_only_the_non_retrying_node_across_many_seeds() {
    check_challenges(full_or_reduced(1..=100, 3..=3));
}

/// Checks that the last partition has a write on each side, and ends 3 s after the last write and
/// 10 s before the final reads.
fn check_last_partition(options: &Options) {
    let command = options.command_line();
    let (result, history) = simulate(options, |result, dir| {
        let history = std::fs::read_to_string(dir.join("history.jsonl")).unwrap();
        (result, history)
    });
    let last = result.counts.faults.last().unwrap();
    let (end, Some(Shape::Split(minority))) = (last.end.unwrap(), &last.shape) else {
        panic!("the last partition of `{command}` should split the cluster: {last:?}");
    };

    let mut sides = BTreeSet::new();
    for line in history.lines().filter(|line| line.contains("broadcast")) {
        let event = Json::parse(line.as_bytes()).unwrap();
        let time = Instant::from_micros(event.get("t").and_then(Json::as_count).unwrap());
        assert!(end - time >= Duration::from_secs(3), "in `{command}`");
        if time >= last.start {
            let client = text(event.get("client").unwrap());
            sides.insert(minority.contains(&client[1..].parse().unwrap()));
        }
    }
    for fault in &result.counts.faults {
        let length = fault.end.unwrap() - fault.start;
        assert!(
            length >= Duration::from_secs(1),
            "{length:?} in `{command}`"
        );
    }
    assert_eq!(sides.len(), 2, "both sides should get a write: `{command}`");
    assert_eq!(result.counts.final_start - end, Duration::from_secs(10));
}

#[test]
fn the_last_partition_outlasts_writes_on_both_sides() {
    for seed in 1..=12 {
        let args = format!("--virtual --bin star --node-count 9 --rate 5 --seed {seed}");
        check_last_partition(&parse(Job::Partition, &args));

        let mut challenge = parse(Job::Workload, &format!("{args} --nemesis partition"));
        challenge.faults.has_decisive_partitions = true;
        check_last_partition(&challenge);
    }
}

#[test]
fn the_last_partition_cuts_off_only_our_own_nodes_hub() {
    let kind = |args| {
        parse(Job::Partition, args)
            .plan_last_partition()
            .unwrap()
            .kind
    };
    assert_eq!([kind("--bin hubcast"), kind("--bin star")], [Kind::Hub; 2]);
    assert_eq!(kind("--bin hubcast --nemesis-kind one-way"), Kind::OneWay);
    assert_eq!(kind("--bin /bin/cat --node-count 3"), Kind::One);

    for (job, args) in [
        (Job::Test, TEST),
        (Job::Partition, "--bin hubcast --nemesis kill"),
    ] {
        assert!(parse(job, args).plan_last_partition().is_none(), "{args}");
    }
}

#[test]
fn a_last_partition_without_a_write_gets_a_warning() {
    for (rate, is_expected) in [(0.1, true), (5.0, false)] {
        let args = format!("--virtual --bin star --node-count 3 --rate {rate}");
        let result = run_built_in(&parse(Job::Partition, &args));
        let start = "the nodes whose messages the last partition blocked got no write";
        assert_eq!(has_warning(&result, start), is_expected, "with {args}");
    }
}

const TEST: &str = "--virtual --bin star --time-limit 20 --rate 10 --nemesis partition";

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn test_command_picks_distinct_seeds_that_separate_nodes() {
    for nodes in [2, 3, 5] {
        let options = parse(Job::Test, &format!("{TEST} --node-count {nodes}"));
        let runs: Vec<Options> = (0..8).map(|index| options.nth_run(index)).collect();
        assert!(runs.is_sorted_by(|a, b| a.seed < b.seed));
        for run in runs {
            let validity = run_send_once(&run).validity();
            assert_eq!(
                validity,
                Validity::NotValid,
                "a node that sends only once should fail `{}`",
                run.command_line()
            );
        }
    }
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn an_explicit_seed_is_kept_even_if_it_separates_no_nodes() {
    let result = run_built_in(&parse(Job::Test, &format!("{TEST} --seed 1")).nth_run(0));
    assert_eq!(
        (result.options.seed, result.counts.separations().count()),
        (1, 0)
    );
    assert!(result.passes() && has_warning(&result, "no partition separated any nodes"));
    result.verdict_line().assert_lacks("despite");
}

#[test]
fn effective_partitions_are_counted_without_a_warning() {
    let result = run_built_in(&parse(Job::Test, TEST).nth_run(0));
    assert!(!has_warning(&result, "no partition"));
    result
        .verdict_line()
        .assert_ends_with("despite 1 partition");
}

#[test]
fn partition_count_in_the_verdict_matches_the_table() {
    let line = "--bin hubcast --node-count 5 --rate 5 --time-limit 60 --nemesis partition \
                --nemesis-interval 2";
    let result = run_built_in(&parse(Job::Test, line));
    let text = screen(&result);
    let count = text
        .lines()
        .skip(1)
        .take_while(|row| !row.is_empty() && !row.starts_with("interrupted"))
        .count();
    assert!(
        result.counts.separations().count() < count,
        "a ring should not count as a separation: {text}"
    );
    text.assert_contains(&format!("despite {count} partitions"));
}

#[test]
fn a_valid_run_warns_if_most_requests_failed() {
    let mut result = run_built_in(&parse(Job::Test, TEST));
    for (share, is_expected) in [(1.0, false), (0.5, false), (0.49, true)] {
        result.result.availability = Some(share);
        result.result.rerank();
        assert_eq!(has_warning(&result, "most requests failed"), is_expected);
    }
}

fn has_warning(result: &ExplainedRun, start: &str) -> bool {
    result
        .warnings()
        .iter()
        .any(|it| it.text.starts_with(start))
}
