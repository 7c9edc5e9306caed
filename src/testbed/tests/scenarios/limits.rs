//! What the screen says about a run that misses a limit.

use std::fs;
use std::time::Duration;

use hubcast::time::Instant;

use crate::cli::run_options;
use crate::explain::ExplainedRun;
use crate::nodes::cpu::{CpuUsage, NodeUsage};
use crate::nodes::stalls::Stall;
use crate::recording::reader::Files;
use crate::report::summary::Layout;
use crate::run::options::Job;
use crate::run::result::{Finding, Outcome, Quantiles, RunResult};
use crate::test_text::Text;
use crate::tests::simulate;
use crate::workloads::FindingKind;

/// Runs `efficient` for a few seconds, and lets `edit` change the result before it is explained.
fn run_edited(args: &str, edit: impl FnOnce(&mut RunResult)) -> ExplainedRun {
    let options = run_options(&format!("efficient --virtual --time-limit 2 {args}"));
    simulate(&options, |mut result, dir| {
        edit(&mut result);
        ExplainedRun::new(result, dir)
    })
}

#[test]
fn a_long_route_is_shown_with_the_topology() {
    let run = run_edited("--bin flood --topology line --time-limit 10", |_| ());
    run.verdict_line()
        .assert_starts_with("FAIL: median latency of ");
    run.missed_limits[0].assert_contains_all(&[
        " is typical: ",
        " 0.0 ms held",
        "the suggested topology, line;",
    ]);
}

#[test]
fn a_run_that_meets_one_challenge_says_so() {
    let run = run_edited("--bin flood --topology tree4", |result| {
        result.options.load.time_limit = Duration::from_secs(20);
        result.messages_per_op = Some(23.34);
        result.stable_latency = Some(Quantiles::from_array([300; 5]));
        result.rerank();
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
fn a_hubs_batches_do_not_count_as_time_on_the_wire() {
    let run = run_edited("--bin hubcast --within-ms 4000 --time-limit 8", |_| ());
    let latency = &run.missed_limits[0];
    latency.assert_contains_all(&["2 hops", "200 ms on the wire", "mostly in n0"]);
    latency.assert_lacks("Reads went on");
}

#[test]
fn a_high_maximum_is_explained_by_the_slowest_values() {
    let run = run_edited("--bin flood", |result| {
        result.messages_per_op = Some(1.0);
        result.stable_latency.as_mut().unwrap().median = 300;
        result.rerank();
    });
    let stable = run.verdict.stable.iter();
    let slow = stable.filter(|value| value.latency_ms() >= 600).count();
    run.missed_limits[0].assert_contains(&format!(" {slow} slowest"));

    let example = run
        .verdict
        .stable
        .iter()
        .find(|it| Some(it.value) == run.late_value);
    assert!(example.unwrap().latency_ms() >= 600);
}

/// A run of `flood` whose final reads timed out, after `edit` has changed its result.
fn run_without_final_reads(edit: impl FnOnce(&mut RunResult)) -> ExplainedRun {
    run_edited("--bin flood", |result| {
        let timeouts = Finding::new(FindingKind::NoFinalReply, "no final read succeeded");
        result.plant(timeouts);
        edit(result);
    })
}

fn leading_kind(run: &ExplainedRun) -> FindingKind {
    run.ranking().kinds().next().unwrap()
}

fn find_overload_line(run: &ExplainedRun) -> Option<String> {
    let verdict = run.format_verdict(Layout::FILE);
    Some(verdict.split_once("\noverload: ")?.1.unwrapped())
}

/// A run of `flood` in which each hop's 100 ms are `wire_ms` on the wire, and the rest is ours.
fn run_with_delay(wire_ms: u64) -> ExplainedRun {
    let options = run_options("efficient --virtual --time-limit 4 --bin flood --topology line");
    simulate(&options, |result, dir| {
        let path = dir.join("messages.jsonl");
        let text = fs::read_to_string(&path).unwrap();
        let late = format!(r#""recv","wire":{wire_ms}000,"#);
        fs::write(path, text.replace(r#""recv","#, &late)).unwrap();
        ExplainedRun::new(result, dir)
    })
}

#[test]
fn waiting_in_a_simulated_inbox_is_not_the_testbeds_delay() {
    let args = "--bin flood --topology line --quirks yes --latency-dist exponential";
    let options = run_options(&format!("efficient --virtual --time-limit 2 {args}"));
    simulate(&options, |_, dir| {
        // Only a late delivery has this field, and none is late in virtual time.
        let text = fs::read_to_string(dir.join("messages.jsonl")).unwrap();
        assert_eq!(text.matches(r#""wire":"#).count(), 0);
    });
}

#[test]
fn late_deliveries_are_named_but_excuse_nothing() {
    let run = run_with_delay(1);
    run.missed_limits[0].assert_contains_all(&["waiting for the testbed", "--topology"]);
    assert!(run.fails());
}

/// A run of a slow `flood` in which the testbed stalls for 20 ms, `count` times from `start_ms` on.
fn run_with_stalls(start_ms: u64, count: u64, edit: impl FnOnce(&mut RunResult)) -> ExplainedRun {
    run_edited("--bin flood --topology line --time-limit 4", |result| {
        let stall = |index| Stall {
            node: None,
            end: Instant::from_millis(start_ms + 40 * index),
            time: Duration::from_millis(20),
        };
        result.counts.stalls = (1..=count).map(stall).collect();
        result.messages_per_op = Some(12.0);
        edit(result);
        result.rerank();
    })
}

#[test]
fn a_testbed_that_stalls_for_a_quarter_of_the_load_measures_nothing() {
    let starved = run_with_stalls(0, 50, |_| ());
    assert_eq!(starved.outcome(), Outcome::Inconclusive);
    assert!(!starved.exits_successfully() && starved.missed_limits.is_empty());

    for measured in [
        run_with_stalls(0, 49, |_| ()),
        run_with_stalls(3000, 90, |_| ()),
    ] {
        assert_eq!(measured.outcome(), Outcome::Fail);
        measured.missed_limits[0].assert_contains(" is typical: ");
    }
}

#[test]
fn a_starved_testbed_excuses_only_the_messages_of_a_lower_load() {
    for (ops, outcome) in [(100, Outcome::Inconclusive), (400, Outcome::Fail)] {
        let run = run_with_stalls(0, 50, |result| {
            (result.counts.ops, result.messages_per_op) = (ops, Some(60.0));
        });
        assert_eq!(run.outcome(), outcome);
        assert!(!run.exits_successfully());
    }
}

#[test]
fn a_starved_testbed_excuses_no_busy_node_and_no_lost_value() {
    let busy = run_with_stalls(0, 50, |result| result.counts.cpu = Some(cpu_usage(1)));
    let lossy = run_with_stalls(0, 50, |result| {
        let lost = Finding::new(FindingKind::MissingData, "a value was lost");
        result.plant(lost);
    });
    assert_eq!([busy.outcome(), lossy.outcome()], [Outcome::Fail; 2]);
}

/// Each of 25 nodes has computed for this many `seconds` of 12, on two CPUs.
fn cpu_usage(seconds: u64) -> CpuUsage {
    let (used, waited) = (Duration::from_secs(seconds), Duration::ZERO);
    CpuUsage {
        nodes: vec![NodeUsage { used, waited }; 25],
        elapsed: Duration::from_secs(12),
        processors: 2,
    }
}

#[test]
fn full_cpus_follow_the_verdict() {
    for seconds in [0, 1] {
        let run = run_without_final_reads(|result| result.counts.cpu = Some(cpu_usage(seconds)));
        assert_eq!(leading_kind(&run), FindingKind::NoFinalReply);
        let line = find_overload_line(&run).unwrap_or_default();
        assert_eq!(line.contains("25.0 s"), seconds > 0);
        assert_eq!(run.describe_cpu_usage(), None);
    }
}

#[test]
fn an_overloaded_testbed_follows_the_verdict() {
    for job in [Job::Efficient, Job::Test] {
        let run = |per_op, overload_ms| {
            run_without_final_reads(|result| {
                result.options.job = job;
                result.messages_per_op = Some(per_op);
                result.counts.overload = Duration::from_millis(overload_ms);
                result.rerank();
            })
        };

        let overloaded = run(300.0, 5000);
        assert_eq!(leading_kind(&overloaded), FindingKind::NoFinalReply);
        find_overload_line(&overloaded)
            .unwrap()
            .assert_contains("300");
        assert_eq!(
            overloaded.late_value, None,
            "no time is put down to the nodes"
        );
        assert_eq!(find_overload_line(&run(300.0, 100)), None);
        assert_eq!(find_overload_line(&run(5.0, 5000)), None);
    }
}

#[test]
fn an_overload_fails_no_run_and_hides_no_wrong_reply() {
    let run = |problem: Option<Finding>| {
        run_edited("--bin flood", |result| {
            result.options.job = Job::Test;
            result.counts.overload = Duration::from_secs(5);
            result.rerank();
            if let Some(problem) = problem {
                result.plant(problem);
            }
        })
    };

    assert!(run(None).passes());
    let wrong = run(Some(Finding::new(FindingKind::WrongReply, "a wrong reply")));
    assert_eq!(leading_kind(&wrong), FindingKind::WrongReply);
}

#[test]
fn the_start_of_a_recording_serves_as_a_sample() {
    let options = run_options("efficient --virtual --bin flood --node-count 5 --time-limit 4");
    simulate(&options, |_, dir| {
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
fn a_large_recording_gets_a_breakdown_without_a_missed_limit() {
    let options = run_options("test -w broadcast --virtual --bin flood --time-limit 4 --rate 20");
    let run = simulate(&options, |result, dir| {
        ExplainedRun::with_limit(result, dir, Files::read(dir).unwrap().size() - 1)
    });
    assert!(run.passes() && run.missed_limits.is_empty());
    assert!(!run.breakdown.unwrap().caveat.is_empty());
}

#[test]
fn a_challenge_that_only_the_maximum_misses_is_explained_too() {
    let run = run_edited("--bin flood --topology line --time-limit 10", |result| {
        result.stable_latency = Some(Quantiles::from_array([0, 500, 900, 900, 2396]));
        result.rerank();
    });
    run.missed_limits[0].assert_contains(" is typical: ");
    run.missed_limits[1].assert_contains(" slowest");
}

#[test]
fn a_missed_latency_gives_the_waits_for_a_cpu_once() {
    for (latency, used, waited, mentions) in [
        (700, 0, 200, 1),
        (700, 1, 200, 1),
        (700, 0, 0, 0),
        (300, 0, 200, 0),
    ] {
        for job in [Job::Efficient, Job::Test, Job::Challenge("3d")] {
            let run = run_edited("--bin flood --topology tree4 --node-count 3", |result| {
                let mut cpu = cpu_usage(used);
                cpu.nodes[1].waited = Duration::from_millis(waited);
                (result.counts.cpu, result.options.job) = (Some(cpu), job);
                result.stable_latency = Some(Quantiles::from_array([latency; 5]));
                result.rerank();
            });
            let text = run.text();
            assert_eq!(text.matches("waited for a CPU").count(), mentions, "{text}");
        }
    }
}

#[test]
fn a_star_within_a_hop_of_its_limit_gets_a_command_with_quirks() {
    for (args, maximum, is_suggested) in [
        ("", 700, true),
        ("--bin star", 700, true),
        ("--bin star", 701, false),
        ("--bin star", 599, false),
        ("--bin star --quirks no", 700, false),
        ("--bin star --quirks yes", 700, false),
        ("--bin flood", 700, false),
    ] {
        let run = run_edited(&format!("--node-count 3 {args}"), |result| {
            result.stable_latency = Some(Quantiles::from_array([0, 300, 300, 300, maximum]));
            result.rerank();
        });
        let text = run.text();
        let command = text
            .lines()
            .find_map(|it| it.strip_prefix("quirks: ./run.sh "));
        assert_eq!(command.is_some(), is_suggested, "{text}");

        if let Some(again) = command.map(run_options) {
            assert!(again.has_quirks() && again.virtual_time);
            assert_eq!(again.nodes.bin, run.options.nodes.bin);
        }
    }
}

#[test]
fn a_failure_too_large_to_explain_says_why_and_names_trace() {
    let options =
        run_options("efficient --virtual --bin hubcast --time-limit 1 --node-count 3 --loss 1");
    let screen = simulate(&options, |result, dir| {
        let messages = fs::File::options()
            .write(true)
            .open(dir.join("messages.jsonl"));
        messages.unwrap().set_len(120_000_000).unwrap();
        ExplainedRun::new(result, dir).screen(Layout::FILE)
    });
    screen.evidence.assert_contains("120 MB");
    screen.commands.assert_contains("./run.sh trace ");
}
