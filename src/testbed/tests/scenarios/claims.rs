//! A verdict claims only what its run has tested, whatever the options.
//!
//! The flood misses both challenges, never retries and does not survive a restart. So a run that
//! says otherwise has tested too little, and must admit it. The exception is a flood that got every
//! value through by another route, although a partition dropped messages.

use std::ops::Range;
use std::time::Duration;

use crate::cli::run_options;
use crate::explain::ExplainedRun;
use crate::nodes::program::Program;
use crate::recording::reader::{Completion, Files};
use crate::report::summary::Layout;
use crate::run::options::Job;
use crate::support::rng::Rng;
use crate::support::words::duration;
use crate::test_size::full_or_reduced;
use crate::test_text::Text;
use crate::tests::simulate;
use crate::world::nemesis::FaultType;

const COMMANDS: [&str; 6] = [
    "efficient --bin flood",
    "test -w broadcast --time-limit 20 --rate 10 --latency 100 --bin flood",
    "partition --bin flood",
    "test -w broadcast --time-limit 20 --rate 10 --nemesis partition --bin flood",
    "crash --bin flood",
    "test -w broadcast --time-limit 20 --rate 10 --nemesis kill --bin flood",
];

const OPTIONS: [(&str, &[&str]); 8] = [
    ("--node-count", &["1", "2", "3", "5", "10"]),
    ("--rate", &["1", "5", "10", "50"]),
    ("--time-limit", &["1", "3", "5", "10"]),
    ("--concurrency", &["1", "2", "2n"]),
    ("--latency", &["0", "10", "100", "500"]),
    ("--quiet", &["2", "5", "20"]),
    ("--nemesis-interval", &["1", "5", "30"]),
    ("--seed", &["1", "2", "3", "4", "5", "6", "7", "8"]),
];

// The words with which a verdict makes a claim. The tests look for their absence.
const MEETS: &str = "meets";
const MISSES: &str = "misses";
const DESPITE: &str = " despite ";
const KILL: &str = "kill";

fn run(line: &str) -> ExplainedRun {
    let options = run_options(&format!("{line} --virtual")).nth_run(0);
    simulate(&options, ExplainedRun::new)
}

/// The screen without `--verbose`, with each sentence on one line.
pub fn screen(run: &ExplainedRun) -> String {
    run.report(Layout {
        is_verbose: false,
        ..Layout::FILE
    })
}

/// A command with one to three options.
fn draw_line(seed: u64) -> String {
    let mut rng = Rng::new(seed, "options");
    let mut line = COMMANDS[seed as usize % COMMANDS.len()].to_owned();
    let mut options = OPTIONS;
    rng.shuffle(&mut options);
    for (name, values) in &options[..=rng.below(3) as usize] {
        let value = values[rng.below(values.len() as u64) as usize];
        line += &format!(" {name} {value}");
    }
    line
}

fn check_claims(seeds: Range<u64>) {
    let mut overclaims = Vec::new();
    for seed in seeds {
        let line = draw_line(seed);
        let run = run(&line);

        let verdict = run.verdict_line();
        let is_lucky = run.counts.server.dropped > 0 && run.counts.has_write_in_partition;
        let is_untested_flood = line.contains("flood") && !is_lucky;
        let has_survived = verdict
            .split_once(DESPITE)
            .is_some_and(|(_, faults)| faults.contains(KILL) || is_untested_flood);
        let warnings = crate::workloads::list_texts(run.warnings()).concat();
        let admits = ["had a client", "partition", "killed"].map(|it| warnings.contains(it));
        if verdict.contains(MEETS) || (has_survived && !admits.contains(&true)) {
            overclaims.push(format!("seed {seed}: {line} --virtual\n  {verdict}"));
        }
    }
    assert!(overclaims.is_empty(), "{}", overclaims.join("\n"));
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn no_ordinary_options_make_a_verdict_claim_too_much() {
    check_claims(full_or_reduced(0..600, 0..48));
}

const SMALL: &str = "--node-count 3 --rate 50 --time-limit 4";

#[test]
fn true_claims_have_the_words_that_these_tests_look_for() {
    let mut efficient = run("efficient --bin star");
    efficient.verdict_line().assert_contains(MEETS);
    efficient.result.messages_per_op = Some(34.0);
    efficient.result.rerank();
    efficient.verdict_line().assert_contains(MISSES);

    let killed = run(
        "test -w broadcast --bin hubcast --nemesis kill --node-count 3 --rate 5 --time-limit 20",
    );
    let verdict = killed.verdict_line();
    let (_, faults) = verdict.split_once(DESPITE).expect(&verdict);
    faults.assert_contains(KILL);
}

#[test]
fn another_load_is_told_what_the_challenges_need() {
    let needs = "--node-count 25 --rate 100 --time-limit 20";
    for (command, label) in [
        ("efficient --bin flood", "PASS"),
        ("test -w broadcast --latency 100 --bin star", "PASS"),
        ("efficient --bin hubcast --within-ms 9000", "FAIL"),
    ] {
        let run = run(&format!("{command} {SMALL}"));
        let verdict = run.verdict_line();
        verdict.assert_starts_with(label);
        verdict.assert_ends_with(needs);
        assert!(!verdict.contains(MEETS) && !verdict.contains(MISSES));
        assert_eq!(screen(&run).matches(needs).count(), 1);

        let json = r#""differing_options":["--node-count","--rate","--time-limit"]"#;
        run.to_json().to_string().assert_contains(json);
    }
}

#[test]
fn a_failure_with_another_load_names_each_figure_and_its_limit() {
    let mut run = run(&format!("efficient --bin flood {SMALL}"));
    run.result.messages_per_op = Some(34.0);
    run.result.stable_latency.as_mut().unwrap().max = 2500;
    run.result.rerank();
    run.verdict_line()
        .assert_contains_all(&["34.00", "of 20;", "2500 ms", "2000 ms"]);
}

#[test]
fn a_run_that_loses_values_still_says_what_the_challenges_need() {
    let run = run(&format!("efficient --bin star {SMALL} --quiet 0"));
    assert!(!run.verdict.lost.is_empty());
    screen(&run).assert_contains("--quiet 10");
}

#[test]
fn only_the_load_and_the_cluster_can_differ_from_the_challenges() {
    let names = |args: &str| {
        let differences =
            run_options(&format!("efficient --bin hubcast {args}")).load_differences();
        Vec::from_iter(differences.into_iter().map(|(name, _)| name))
    };
    for free in [
        "--seed 3 --topology line --virtual --quirks yes -- --hubs 2",
        "--concurrency 25 --maelstrom",
    ] {
        assert!(names(free).is_empty(), "with {free}");
    }
    assert_eq!(names("--concurrency 2n"), ["--concurrency"]);
    assert_eq!(names("--quiet 11"), ["--quiet"]);
    assert_eq!(
        names("--node-count 5 --concurrency 5"),
        ["--node-count", "--concurrency"]
    );
}

#[test]
fn a_partition_that_cuts_no_link_is_not_counted() {
    let run = run("partition --bin star --node-count 3 --rate 10");
    let victims = run.fault_victims();
    let hits = victims.iter().filter(|it| *it != "nobody").count();
    assert!(hits < victims.len(), "one should cut off nobody");
    run.verdict_line()
        .assert_ends_with(&format!("despite {hits} partitions"));
}

#[test]
fn a_kill_before_the_first_write_is_not_counted() {
    for workload in ["broadcast", "unique-ids", "txn-rw-register"] {
        let run = run(&format!(
            "test -w {workload} --bin hubcast --nemesis kill {SMALL} --seed 1"
        ));
        assert!(run.exits_successfully() && run.counts.faults.len() == 1);
        run.verdict_line().assert_lacks(DESPITE);
        screen(&run).assert_contains("warning: no killed node");
    }
}

#[test]
fn the_default_seed_has_a_kill_that_hits() {
    let args = "--bin hubcast --nemesis kill --node-count 3 --rate 5 --time-limit 20";
    assert!(run(&format!("test -w broadcast {args} --bin flood")).fails());

    for workload in ["echo", "g-counter", "txn-rw-register"] {
        let run = run(&format!("test -w {workload} {args}"));
        assert_eq!(run.counts.count_hits(FaultType::Kill), 1, "in {workload}");
    }
}

#[test]
fn the_star_survives_the_kills_of_crash() {
    let run = run("crash --bin star --seed 1");
    assert!(run.passes() && run.counts.count_hits(FaultType::Kill) > 0);
}

#[test]
fn partitions_that_no_value_meets_get_a_warning() {
    let args = "--nemesis partition --node-count 2 --bin flood";
    for (untested, warning) in [
        (
            "--time-limit 20 --nemesis-interval 0.3 --rate 0.2",
            "no write was requested",
        ),
        ("--time-limit 5 --latency 6000", "dropped no message"),
    ] {
        let run = run(&format!("test -w broadcast {args} {untested}"));
        assert!(run.passes(), "with {untested}");
        screen(&run).assert_contains(warning);
    }
}

#[test]
fn partitions_that_drop_values_get_no_warning_on_a_slow_network() {
    let run = run("partition --bin star --node-count 9 --rate 10 --latency 1000");
    assert!(run.passes() && run.counts.server.dropped > 0);
    assert_eq!(run.warnings(), []);
}

#[test]
fn unchecked_copies_get_a_warning_if_messages_were_dropped() {
    let mut run = run(&format!("test -w txn-rw-register {SMALL} --loss 0.1"));
    screen(&run).assert_lacks("--strict");

    // Only a user's node runs without the strict rules.
    run.result.options.nodes.bin = Program::resolve("./node").into();
    run.result.verdict.final_readers = None;
    run.result.rerank();
    screen(&run).assert_contains_all(&["copies agree", "add --strict"]);
    run.result.options.job = Job::Challenge("6c");
    run.result.rerank();
    screen(&run).assert_contains("copies agree");
    screen(&run).assert_lacks("--strict");
    run.result.counts.server.dropped = 0;
    run.result.rerank();
    screen(&run).assert_lacks("copies agree");
}

#[test]
fn the_average_that_explains_a_low_rate_includes_errors() {
    let options = run_options(
        "test -w lin-kv --virtual --node-count 3 --rate 100 --time-limit 5 --latency 100",
    );
    simulate(&options, |result, dir| {
        let files = Files::read(dir).unwrap();
        let operations = files.parse().operations;
        let average = |has_errors: bool| {
            let counted = operations
                .iter()
                .filter(|it| !it.is_final)
                .filter(|it| has_errors || it.outcome == Completion::Ok);
            let times = Vec::from_iter(counted.filter_map(|it| it.duration()));
            duration(times.iter().sum::<Duration>() / times.len() as u32)
        };

        assert_ne!(average(true), average(false));
        let expected = format!("{} on average", average(true));
        screen(&ExplainedRun::new(result, dir)).assert_contains(&expected);
    });
}

#[test]
fn only_5c_shows_rejected_cas_calls_without_verbose() {
    let mut run = run(&format!("test -w kafka {SMALL}"));
    let calls = run.result.counts.cas_calls.entry("lin-kv").or_default();
    (calls.ok, calls.failed) = (7, 3);

    run.text().assert_contains("3 of 10 cas");
    screen(&run).assert_lacks("3 of 10 cas");
    run.result.options.job = Job::Challenge("5c");
    run.result.rerank();
    screen(&run).assert_contains("3 of 10 cas");
}

#[test]
fn nodes_without_a_client_get_a_warning_whatever_the_verdict() {
    for (command, is_success) in [
        ("test -w unique-ids", true),
        ("efficient --bin star", true),
        ("efficient --bin star --quiet 0", false),
    ] {
        let run = run(&format!("{command} {SMALL} --concurrency 2"));
        screen(&run).assert_contains("warning: only 2 of the 3 nodes");
        assert_eq!(run.exits_successfully(), is_success, "in {command}");
    }
}
