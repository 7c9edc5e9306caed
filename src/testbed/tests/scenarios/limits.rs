//! What the screen says about a run that misses a limit.

use std::time::Duration;

use crate::explain::ExplainedRun;
use crate::nodes::cpu::{CpuUsage, NodeUsage};
use crate::recording::reader::Files;
use crate::recording::writer::Recording;
use crate::run::result::{Finding, Quantiles, RunResult};
use crate::run::{ProgressLine, run_virtual};
use crate::test_text::Text;
use crate::tests::{in_scratch_dir, parse_run};
use crate::workloads::FindingKind;

/// Runs `efficient` for a few seconds, and lets `edit` change the result before it is explained.
fn run_edited(args: &str, edit: impl FnOnce(&mut RunResult)) -> ExplainedRun {
    let options = parse_run(&format!("efficient --virtual --time-limit 2 {args}"));
    in_scratch_dir(|dir| {
        let recording = Recording::create(dir).unwrap();
        let (mut result, _) = run_virtual(&options, recording, None, ProgressLine::Hidden).unwrap();
        edit(&mut result);
        ExplainedRun::new(result, dir)
    })
}

#[test]
fn too_many_hops_name_the_challenge_and_the_topology() {
    let run = run_edited("--bin flood --topology line --time-limit 10", |_| ());
    run.verdict_line()
        .assert_starts_with("FAIL: misses 3d and 3e: median latency of ");
    run.missed_limits[0].assert_contains_all(&[
        "a typical value took 1",
        "0.0 ms held per hop",
        "The hops alone are too many for 3d and 3e",
        "the suggested topology, line;",
    ]);
}

#[test]
fn a_run_that_meets_one_challenge_says_so() {
    let run = run_edited("--bin flood --topology tree4", |result| {
        result.messages_per_op = Some(23.34);
        result.stable_latency = Some(Quantiles::from_array([300; 5]));
    });
    assert_eq!(
        run.verdict_line(),
        "FAIL: meets 3d; misses 3e: 23.34 messages per operation, over the limit of 20"
    );

    // A tree wastes no message, so it is not to blame.
    let [breakdown] = &run.missed_limits[..] else {
        panic!("expected one paragraph: {:?}", run.missed_limits);
    };
    breakdown.assert_starts_with("of the 23.34 messages per operation, 23.34 delivered");
    breakdown.assert_lacks("topology");
}

#[test]
fn the_hops_are_not_blamed_for_a_hubs_batches() {
    let run = run_edited("--within-ms 4000 --time-limit 8", |_| ());
    let latency = &run.missed_limits[0];
    latency.assert_contains_all(&["took 2 hops", "200 ms on the wire"]);
    latency.assert_lacks("hops alone");
    latency.assert_lacks("Reads went on");
}

#[test]
fn a_high_maximum_is_explained_by_the_slowest_values() {
    let run = run_edited("--bin flood", |result| {
        result.messages_per_op = Some(1.0);
        result.stable_latency.as_mut().unwrap().median = 300;
    });
    let stable = run.verdict.stable.iter();
    let slow = stable.filter(|value| value.latency_ms() >= 600).count();
    let start = format!("the {slow} slowest values typically took 8 hops");
    run.missed_limits[0].assert_starts_with(&start);
}

#[test]
fn under_overload_the_messages_lead_and_not_their_consequences() {
    let verdict = |seconds| {
        let run = run_edited("--bin flood", |result| {
            let timeouts = Finding::new(FindingKind::NoFinalReply, "no final read succeeded");
            result.problems.push(timeouts);

            let (used, waited) = (Duration::from_secs(seconds), Duration::ZERO);
            result.counts.cpu = Some(CpuUsage {
                nodes: vec![NodeUsage { used, waited }; 25],
                elapsed: Duration::from_secs(12),
                processors: 2,
            });
        });
        (run.verdict_line(), run.missed_limits[1].contains("CPUs"))
    };

    let ((idle, is_idle_blamed), (overloaded, is_blamed)) = (verdict(0), verdict(1));
    idle.assert_starts_with("FAIL: no final read");
    overloaded.assert_starts_with("FAIL: misses 3d: ");
    assert!(is_blamed && !is_idle_blamed);
}

#[test]
fn the_start_of_a_recording_serves_as_a_sample() {
    let options = parse_run("efficient --virtual --bin flood --node-count 5 --time-limit 4");
    in_scratch_dir(|dir| {
        let recording = Recording::create(dir).unwrap();
        run_virtual(&options, recording, None, ProgressLine::Hidden).unwrap();

        let mut files = Files::read(dir).unwrap();
        assert_eq!(files.keep_start(files.size()), None);
        let end = files.keep_start(files.messages.size() / 2).unwrap();
        assert!((1.5..2.5).contains(&end.as_secs_f64()), "ends at {end}");

        let run = files.parse();
        assert!(run.messages.last().unwrap().sent.time < end);
        assert!(run.operations.iter().all(|it| it.node.is_some()));
    });
}

#[test]
fn a_challenge_that_only_the_maximum_misses_is_explained_too() {
    let run = run_edited("--bin flood --topology line --time-limit 10", |result| {
        result.stable_latency = Some(Quantiles::from_array([0, 500, 900, 900, 2396]));
    });
    run.missed_limits[0].assert_starts_with("a typical value took ");
    run.missed_limits[1].assert_contains(" slowest value");
}
