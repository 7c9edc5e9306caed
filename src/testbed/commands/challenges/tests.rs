use std::collections::BTreeSet;
use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::time::Duration;

use super::*;
use crate::commands::child::notes_width;
use crate::explain::ExplainedRun;
use crate::report::summary::tests::{stall, with_anomaly};
use crate::run::options::{Concurrency, Job, Options};
use crate::run::result::{
    Counts, Finding, FinishedRun, KindCounts, Quantiles, RunResult, Timeout, limits,
};
use crate::test_text::{Text, assert_verdict_in_view};
use crate::tests::in_scratch_dir;
use crate::workloads::{AnomalyKind, FindingKind, Rule, StableItem, Verdict};
use crate::world::topology::Topology;
use hubcast::time::Instant;
use hubcast::workload_name::Name;

/// The IDs of the runs in progress after each start.
type Starts = Vec<Vec<&'static str>>;

/// A runner that finishes runs last in, first out.
struct FakeRunner<'a> {
    summarize: &'a mut dyn FnMut(&Challenge) -> Summary,
    running: Vec<&'static Challenge>,
    starts: Starts,
}

impl schedule::Runner for FakeRunner<'_> {
    fn start(&mut self, run: &'static Challenge) {
        self.running.push(run);
        self.starts
            .push(self.running.iter().map(|run| run.id).collect());
    }

    fn wait(&mut self) -> Result<(&'static str, schedule::Ended), Failure> {
        let run = self.running.pop().unwrap();
        let line = (self.summarize)(run).encode();
        Ok((run.id, Ok(Summary::decode(&line).unwrap())))
    }

    fn keep_files(&mut self, run: &Challenge) -> Result<PathBuf, Failure> {
        Ok(format!("{}-attempt-1", run.id).into())
    }
}

fn fake(summarize: &mut dyn FnMut(&Challenge) -> Summary) -> FakeRunner<'_> {
    FakeRunner {
        summarize,
        running: Vec::new(),
        starts: Vec::new(),
    }
}

/// Returns the scoreboard, in which every run links to `report`.
fn print_scoreboard(
    challenges: &Challenges,
    report: Option<&str>,
    summarize: &mut dyn FnMut(&Challenge) -> Summary,
) -> (String, Starts) {
    let (mut text, mut runner) = (String::new(), fake(summarize));
    let finish = |_: &Challenge, _: &Summary| Ok(report.map(PathBuf::from));
    let print = |part: &str| text += part;
    let has_passed = scoreboard::run(challenges, &mut runner, finish, "all".as_ref(), print);
    assert_eq!(
        has_passed.unwrap(),
        text.contains("\nPASS: "),
        "the result should be a pass exactly if the scoreboard says PASS:\n{text}"
    );
    (text, runner.starts)
}

/// Returns the scoreboard for a command line's arguments. `execute` supplies the results.
fn run_scoreboard(
    args: &str,
    mut execute: impl FnMut(&Options) -> Result<RunResult, Failure>,
) -> (String, Starts) {
    let challenges = parse(args);
    print_scoreboard(&challenges, None, &mut |run| {
        let result = execute(&run.options(&challenges).unwrap()).map(Into::into);
        summarize_ending(&result, notes_width(run.id))
    })
}

/// The summary of a result, or of the run that a failure has ended.
fn summarize_ending(ended: &Result<ExplainedRun, Failure>, width: usize) -> Summary {
    let result = ended.clone().unwrap_or_else(|failure| {
        let finished = FinishedRun::of_failure(&Options::new(Job::Test), failure);
        ExplainedRun::decide(finished, Path::new("")).unwrap()
    });
    Summary::new(&result, width)
}

fn scoreboard(args: &str, execute: impl FnMut(&Options) -> Result<RunResult, Failure>) -> String {
    run_scoreboard(args, execute).0
}

/// Returns the output of a challenge whose runs all end like this, and checks its length.
pub fn show_as_challenge(number: &str, result: &Result<ExplainedRun, Failure>) -> String {
    let challenges = parse(&format!("{number} --jobs 1"));
    let report = Some("store/latest/3d/report.html");
    let mut summarize = |run: &Challenge| summarize_ending(result, notes_width(run.id));
    let (text, _) = print_scoreboard(&challenges, report, &mut summarize);
    assert_verdict_in_view(&text, 30 + 20 * challenges.runnable().len());
    text
}

#[track_caller]
fn assert_fits_80_columns(text: &str) {
    let fits = text.lines().all(|line| line.len() <= 80);
    assert!(fits, "expected at most 80 columns:\n{text}");
}

/// A result that exceeds 3d's latency limits.
fn slow(options: &Options) -> Result<RunResult, Failure> {
    Ok(RunResult {
        stable_latency: Some(Quantiles::from_array([0, 420, 700, 740, 752])),
        ..result(options)?
    }
    .reranked())
}

/// The same on a machine that stalled while the values spread.
fn stalled(options: &Options) -> Result<RunResult, Failure> {
    let mut result = slow(options)?;
    result.verdict.stable = Vec::from([420, 420, 752].map(|latency| StableItem {
        value: latency as i64,
        known: Instant::ZERO,
        latency: Duration::from_millis(latency),
    }));
    result.counts.stalls.push(stall(None, 300, 119));
    result.rerank();
    Ok(result)
}

/// A result for these options. Only `echo` fails.
fn result(options: &Options) -> Result<RunResult, Failure> {
    let mut counts = Counts {
        kinds: vec![KindCounts {
            latency: [1500, 1500, 7000].map(Duration::from_micros).into(),
            ..KindCounts::default()
        }],
        ..Counts::default()
    };
    if options.workload == Name::Echo {
        counts.problems.add("n0 did not answer".into());
    }
    Ok(RunResult {
        messages_per_op: Some(1.25),
        stable_latency: Some(Quantiles::from_array([0, 90, 95, 99, 100])),
        ..RunResult::new(options, counts, Verdict::default())
    }
    .reranked())
}

/// A result with this many messages per operation.
fn with_messages(count: f64, options: &Options) -> Result<RunResult, Failure> {
    Ok(RunResult {
        messages_per_op: Some(count),
        ..result(options)?
    }
    .reranked())
}

/// Parses the arguments to `challenges`. Unless they name a node, it is the full node.
fn parse(args: &str) -> Challenges {
    // An absolute path comes last, and may contain spaces.
    if let Some((others, path)) = args.split_once(" --bin /") {
        let bin = Choice::Named(Program::resolve(format!("/{path}")).into());
        return Challenges {
            bin,
            ..parse(others)
        };
    }

    match crate::cli::parse_line(&format!("challenges --bin hubcast {args}")) {
        Ok(crate::cli::Command::Challenges(challenges)) => challenges,
        other => panic!("expected '{args}' to select challenges, but got {other:?}"),
    }
}

#[test]
fn challenges_use_the_documented_options_and_limits() {
    let options = |id: &str| {
        let run = CHALLENGES.iter().find(|run| run.id == id);
        let run = run.unwrap_or_else(|| panic!("challenge {id} should exist"));
        run.options(&parse("")).unwrap()
    };
    assert_eq!(options("3e").directory(), "challenges/3e");
    assert!(options("3c").has_jepsens_partitions());
    assert_eq!(options("3a").load.concurrency, Concurrency::EachNode(1));

    let page = include_str!("../../../docs/testing.md");
    let (_, table) = page.split_once("| Challenge |").unwrap();
    let mut listed = BTreeSet::new();
    for row in table.lines().skip(2).take_while(|row| !row.is_empty()) {
        let cells = Vec::from_iter(row.trim_matches('|').split('|').map(str::trim));
        for id in cells[0].split(", ") {
            assert_eq!(cells[1..], describe_settings(&options(id)), "{id}");
            listed.insert(id);
        }
    }
    assert_eq!(listed, CHALLENGES.map(|run| run.id).into());
}

/// A run's cells in the manual's table of the challenges.
fn describe_settings(options: &Options) -> [String; 7] {
    let mut demands = Vec::from_iter(limits(options).iter().map(|limit| {
        let (messages, median, maximum) = (limit.messages_per_op, limit.median, limit.maximum);
        format!("{messages} messages, median {median} ms, maximum {maximum} ms")
    }));
    if options.rules.availability == 1.0 {
        demands.push("total availability".into());
    }
    demands.extend(
        options
            .rules
            .consistency
            .map(|model| model.names().join(", ")),
    );

    let faults = Vec::from_iter(options.faults.types.iter().map(|fault| fault.name()));
    [
        format!("`{}`", options.workload.name()),
        options.nodes.count.to_string(),
        options.load.rate.to_string(),
        format!("{} s", options.load.time_limit.as_secs()),
        format!("{} ms", options.network.latency.as_millis()),
        faults.join(", "),
        demands.join(", "),
    ]
}

#[test]
fn by_default_the_star_takes_challenge_3_also_in_a_rerun() {
    let challenges = Challenges::default();
    let (text, _) = print_scoreboard(&challenges, None, &mut |run| {
        let options = run.options(&challenges).unwrap();
        let star = run.id.starts_with('3').then(Program::built_in_star);
        assert_eq!(options.nodes.bin.program(), star.as_ref(), "in {}", run.id);

        let result = with_messages(25.0, &options).map(Into::into);
        summarize_ending(&result, notes_width(run.id))
    });
    text.assert_contains("./run.sh challenges 1 3e\n");
}

#[test]
fn a_footnote_names_the_timed_request_only_if_there_are_others() {
    for (ids, expected) in [
        ("1 2 3a 6a", [0, 0]),
        ("4", [1, 0]),
        ("5a 5b", [0, 1]),
        ("", [1, 1]),
    ] {
        let text = scoreboard(ids, result);
        let footnote: String = text.lines().filter(|it| it.starts_with('*')).collect();
        let counts = ["add", "send"].map(|kind| footnote.matches(kind).count());
        assert_eq!(counts, expected, "{text}");
        assert_eq!(footnote.is_empty(), expected == [0, 0], "{text}");
    }
}

#[test]
fn the_scoreboard_lists_every_challenge_and_every_failure() {
    let text = scoreboard("", result);
    text.assert_contains_all(&[
        "FAIL          1 echo                            1.25    1.5 ms*    7.0 ms*\n",
        "PASS          3d efficient broadcast I          1.25      90 ms     100 ms\n",
        "                 limit                            30     400 ms     600 ms\n",
        "\n1: FAIL: n0 did not answer\n",
        "\nFAIL: 13 of 14 passed\n",
        "\nrerun:  ./run.sh challenges 1 --bin hubcast\n",
    ]);
    assert_fits_80_columns(&text);
    let text = scoreboard("", |_| Err(Failure::of(0, "n0 died")));
    text.assert_contains("\n3a: n0 died\n");
}

#[test]
fn only_failed_challenges_are_rerun() {
    let text = scoreboard("--only 3d,1,3e --virtual", result);
    text.assert_contains("\nFAIL: 2 of 3 passed\n");
    text.assert_contains("passed\n1: FAIL: n0 did not answer\n");
    text.assert_contains("\nrerun:  ./run.sh challenges 1 --virtual --bin hubcast\n");
    assert!(parse("1 --virtual").chosen().map(|run| run.id).eq(["1"]));
}

#[test]
fn a_challenge_without_a_program_is_skipped_unless_chosen() {
    in_scratch_dir(|dir| {
        fs::create_dir_all(dir).unwrap();
        for name in ["3d", "3e.py", "3e.md5.txt", "node"] {
            fs::write(dir.join(name), "").unwrap();
        }
        let with_dir = |args: &str| format!("{args} --bin {}", dir.display());
        let text = scoreboard(&with_dir(""), |options| {
            let name = options.nodes.bin.path().file_stem().unwrap();
            let directory = format!("challenges/{}", name.display());
            options.directory().assert_starts_with(&directory);
            result(options)
        });
        text.assert_contains("\nPASS: 2 of 2 passed, 12 left out\n");
        let error = |args| parse(&with_dir(args)).check_programs().unwrap_err().text;
        let words = "has no program for 5b: a program is named after its challenge, 5b or 5b.py";
        error("--only 5b,3d").assert_contains(words);
        error("--only 3c").assert_contains("has no program for 3c: ");
        scoreboard(&with_dir("--only 3c"), result).assert_contains("\nNO VERDICT: 0 of 0");
    });
}

#[test]
fn a_program_for_all_parts_serves_those_without_their_own() {
    in_scratch_dir(|dir| {
        fs::create_dir_all(dir).unwrap();
        for name in [
            "3.rs", "3.md", "3.pdf", "3a.md", "3b.rs", "3c.go", "4.c", "4.rs", "5.pdf",
        ] {
            fs::write(dir.join(name), "").unwrap();
        }

        let challenges = parse(&format!("--bin {}", dir.display()));
        let find = |id| challenges.program_for(id).map(|it| it.to_path_buf());
        for (id, name) in [
            ("3a", "3.rs"),
            ("3b", "3b.rs"),
            ("3c", "3c.go"),
            ("3e", "3.rs"),
            ("4", "4.rs"),
        ] {
            assert_eq!(find(id), Some(dir.join(name)));
        }
        assert_eq!(find("5a"), None);
    });
}

#[test]
fn rejects_multiple_programs_for_one_challenge() {
    in_scratch_dir(|dir| {
        fs::create_dir_all(dir).unwrap();
        let args = format!("2 --bin {}", dir.display());
        let write = |name| {
            fs::write(dir.join(name), "#!/bin/sh\n").unwrap();
            fs::set_permissions(dir.join(name), Permissions::from_mode(0o755)).unwrap();
        };
        write("2.py");
        scoreboard(&args, result).assert_contains_all(&["tested ", "/2.py"]);
        write("2.bak");
        let failure = parse(&args).check_programs().unwrap_err();
        failure.text.assert_contains_all(&["2.bak", "2.py"]);
    });
}

#[test]
fn passing_a_single_node_challenge_suggests_the_next_one() {
    let text = scoreboard("5a --bin node", result);
    text.assert_lacks("torture");
    text.assert_contains("./run.sh challenges 5b --bin node\n");
}

#[test]
fn a_custom_node_runs_all_challenges_without_extra_arguments() {
    let text = scoreboard("--bin other", |options| {
        assert!(options.program_args().is_empty());
        result(options)
    });
    for workload in ["broadcast", "g-counter", "kafka"] {
        let hint = format!("\n  ./run.sh torture -w {workload} --bin other\n");
        text.assert_contains(&hint);
    }
    text.assert_contains("\nFAIL: 13 of 14 passed\n");
}

#[test]
fn a_node_with_arguments_is_held_to_the_limits_of_3d() {
    let text = scoreboard("3b 3d --bin node -- --fast a;b", |options| {
        assert_eq!(options.program_args(), ["--fast", "a;b"]);
        with_messages(35.0, options)
    });
    text.assert_contains_all(&[
        "\n3d: FAIL: 35.00 messages per operation, over the limit of 30\n",
        "./run.sh challenges 3d --bin node -- --fast 'a;b'\n",
        "./run.sh torture -w broadcast --bin node -- --fast 'a;b'\n",
    ]);
}

#[test]
fn the_reported_command_reproduces_the_run() {
    for args in [
        "--virtual --seed 7 --topology line",
        "--bin ./my-node",
        "--bin ./my-node -- --seed 3",
    ] {
        let challenges = parse(args);
        for challenge in CHALLENGES {
            let options = challenge.options(&challenges).unwrap();
            let command = options.command_line();
            let again = parse(command.strip_prefix("./run.sh challenges ").unwrap());
            assert!(again.chosen().all(|run| run.number() == challenge.number()));
            let same = again.chosen().next().unwrap().options(&again).unwrap();
            assert_eq!(
                format!("{same:?}"),
                format!("{options:?}"),
                "{command:?} should reproduce the run's options"
            );
        }
    }
}

#[test]
fn exceeding_a_limit_reports_the_metric_and_the_limit() {
    let text = scoreboard("--only 3d,3e", |options| with_messages(25.0, options));
    let expected = "\n3e: FAIL: 25.00 messages per operation, over the limit of 20\n";
    text.assert_contains(expected);
    text.assert_lacks("\n3d: ");
}

#[test]
fn only_a_run_that_misses_its_limits_shows_its_bytes() {
    let text = scoreboard("--only 3d,3e", |options| {
        let mut result = with_messages(25.0, options)?;
        (result.counts.ops, result.counts.server.bytes) = (2000, 2000 * 76543);
        Ok(result)
    });
    assert_eq!(text.matches("76543").count(), 1, "in:\n{text}");
}

#[test]
fn minor_warnings_of_a_failed_run_wait_for_verbose() {
    let run = |args: &str, has_problem: bool| {
        let options = parse(args).runnable()[0].options(&parse(args)).unwrap();
        let mut counts = Counts {
            ops: 1,
            is_blocked_side_unwritten: true,
            ..Counts::default()
        };
        counts
            .problems
            .add_finding(Rule::Stricter, FindingKind::WrongReply, "odd".into());
        if has_problem {
            counts.problems.add("a problem".into());
        }
        counts.server.total = 1;
        ExplainedRun::from(RunResult::new(&options, counts, Verdict::default()))
    };
    let count_shown_and_hidden = |run: &ExplainedRun| {
        let sent = Summary::completed(run, 80).encode();
        let screen = Summary::decode(&sent).unwrap().screen;
        let shown = screen.problems.matches("warning:").count();
        (shown, screen.hidden_warnings)
    };

    let failed = run("3c --bin node", true);
    assert_eq!(count_shown_and_hidden(&failed), (0, 3));
    assert_eq!(
        count_shown_and_hidden(&run("3c --bin node --verbose", true)),
        (3, 0)
    );
    assert_eq!(count_shown_and_hidden(&run("3c --bin node", false)), (3, 0));

    let json = failed.to_json();
    let count = |field| json.get(field).unwrap().as_array().unwrap().len();
    assert_eq!((count("warnings"), count("stricter")), (2, 1));
    show_as_challenge("3c", &Ok(failed)).assert_contains("--verbose shows 3 more warnings");
}

#[test]
fn an_invalid_run_still_mentions_a_limit_that_it_misses() {
    let options = CHALLENGES[5].options(&parse("")).unwrap();
    let mut counts = Counts::default();
    counts.problems.add("a problem".into());
    let invalid = RunResult {
        messages_per_op: Some(56.0),
        ..RunResult::new(&options, counts, Verdict::default())
    }
    .reranked();
    let text = show_as_challenge("3d", &Ok(invalid.into()));
    text.assert_contains("3d: problem: 56.00 messages per operation");
}

#[test]
fn the_first_failure_is_shown_whole_and_every_other_gets_a_sentence() {
    let evidence = |id| format!("  evidence of {id}\n").repeat(30);
    let show = |args: &str| {
        let mut summarize = |run: &Challenge| {
            let failure = Failure::of(
                0,
                format!("n0 died\n{}", evidence(run.id).replace("  ", "")),
            );
            summarize_ending(&Err(failure), notes_width(run.id))
        };
        print_scoreboard(&parse(args), Some("report.html"), &mut summarize).0
    };

    let (text, verbose) = (show(""), show("--verbose"));
    for (index, run) in CHALLENGES.iter().enumerate() {
        text.assert_contains(&format!("\n{}: n0 died\n", run.id));
        assert_eq!(text.contains(&evidence(run.id)), index == 0, "in:\n{text}");
        verbose.assert_contains(&evidence(run.id));
    }
    text.assert_contains("\nFAIL: 0 of 14 passed\n1: n0 died\nmore:   --verbose ");
    assert_verdict_in_view(&text, 80);
    assert_eq!(verbose.matches("report.html").count(), CHALLENGES.len());
}

#[test]
fn warns_when_a_passing_run_sends_too_many_messages() {
    let text = scoreboard("--only 3b", |options| with_messages(7564.0, options));
    text.assert_contains("\n3b: warning: 7564 messages per operation\n");
    text.assert_contains("\nPASS: 1 of 1 passed");
}

#[test]
fn one_warning_names_the_runs_in_which_the_machine_stalled() {
    let text = scoreboard("2 3a 3b", |options| {
        let mut result = result(options)?;
        let is_brief = options.job == Job::Challenge("3a");
        let length = if is_brief { 20 } else { 300 };
        result.counts.stalls.push(stall(None, 1000, length));
        result.rerank();
        Ok(result)
    });
    text.assert_contains("\nwarning: the machine stalled in 2 and 3b, so those figures may be");
    assert_eq!(text.matches("stalled").count(), 1, "in:\n{text}");
}

#[test]
fn stalls_are_mentioned_beside_a_failure_only_if_it_is_on_a_figure() {
    for (kind, is_mentioned) in [
        (FindingKind::WrongReply, false),
        (FindingKind::TooManyMessages, true),
    ] {
        let text = scoreboard("2 3b", |options| {
            let mut result = result(options)?;
            result.counts.stalls.push(stall(None, 1000, 300));
            result.rerank();
            if options.job == Job::Challenge("3b") {
                result.plant(Finding::new(kind, "a problem"));
            }
            Ok(result)
        });
        assert_eq!(text.contains("stalled"), is_mentioned, "in:\n{text}");
    }
}

#[test]
fn an_inconclusive_run_is_retried_once_on_its_own() {
    let args = "3b 3d --jobs 3";
    let (text, starts) = run_scoreboard(args, stalled);
    assert_eq!(starts[2..], [vec!["3b", "3d", "3d-partition"], vec!["3d"]]);
    text.assert_contains_all(&[
        "\nINCONCLUSIVE  3d efficient broadcast I          1.25     420 ms     752 ms\n",
        "\nINCONCLUSIVE: 1 of 2 passed, 1 inconclusive\n",
        "challenges 3d --jobs 3 --bin hubcast\n",
    ]);
    assert_fits_80_columns(&text);
    let mut calls = 0;
    let text = scoreboard(args, |options| {
        calls += 1;
        if calls <= 3 {
            stalled(options)
        } else {
            result(options)
        }
    });
    let pairs = "\ncounted as one challenge: 3d and 3d-partition\n";
    text.assert_contains(pairs);
    text.assert_ends_with("\nPASS: 2 of 2 passed\n");
    text.assert_lacks("3d: ");
    text.unwrapped()
        .assert_contains("attempt 1: INCONCLUSIVE 1.25 420 ms 752 ms kept in 3d-attempt-1");
}

#[test]
fn a_busy_machine_earns_a_repeat_for_timeouts_but_not_for_a_loss() {
    let count_starts = |anomaly: AnomalyKind| {
        let (_, starts) = run_scoreboard("3b", |options| {
            let period = Instant::ZERO..Instant::ZERO + Duration::from_secs(5);
            let mut counts = Counts::default();
            counts.backlogs.push(period.clone());
            counts.timeouts.push(Timeout {
                node: 0,
                period,
                is_final: true,
            });
            let verdict = with_anomaly(anomaly, "a problem");
            Ok(RunResult::new(options, counts, verdict))
        });
        starts.len()
    };
    assert_eq!(count_starts(AnomalyKind::NothingStable), 2);
    assert_eq!(count_starts(AnomalyKind::LostValue), 1);
    assert_eq!(count_starts(AnomalyKind::WrongSum), 1);
    assert_eq!(count_starts(AnomalyKind::UnknownValue), 1);
}

#[test]
fn a_missed_limit_earns_no_repeat_if_requests_failed_too() {
    let (_, starts) = run_scoreboard("3d --jobs 2", |options| {
        let mut result = stalled(options)?;
        result.options.rules.availability = 0.9;
        result.availability = Some(0.5);
        result.rerank();
        Ok(result)
    });
    assert_eq!(starts.len(), 2);
}

#[test]
fn jobs_lets_a_run_with_limits_share_the_machine_without_a_repeat() {
    let (text, starts) = run_scoreboard("3d --jobs 2", slow);
    text.assert_contains("\nFAIL: 0 of 1 passed\n");
    assert_eq!(starts, [vec!["3d"], vec!["3d", "3d-partition"]]);
}

#[test]
fn the_topology_reaches_every_run_and_the_rerun_command() {
    let text = scoreboard("1 3e --topology tree4", |options| {
        assert_eq!(options.nodes.topology, Topology::Tree(4));
        result(options)
    });
    text.assert_contains("\nrerun:  ./run.sh challenges 1 --topology tree4 --bin hubcast\n");
}

#[test]
fn the_scoreboard_does_not_depend_on_the_number_of_jobs() {
    let table = |jobs: usize| {
        let (text, starts) = run_scoreboard(&format!("--jobs {jobs}"), result);
        assert_eq!(starts.iter().map(Vec::len).max(), Some(jobs));
        text.replace(&format!(" --jobs {jobs}"), "")
    };
    assert_eq!(table(5), table(1));
}

#[test]
fn runs_with_limits_go_first_and_alone_and_busy_runs_wait_for_a_core() {
    let mut summarize = |_: &Challenge| summarize_ending(&Err(Failure::new("any result")), 80);
    let (runs, mut runner) = (parse("").runnable(), fake(&mut summarize));
    schedule::run_all(&runs, Capacity::Cores(2), &mut runner, |_, _, _| ()).unwrap();
    let light = ["1", "3a", "3b", "3c", "4"];
    assert_eq!(runner.starts[..3], [["3d"], ["3e"], ["1"]]);
    let shared = ["1", "2", "3a", "3b", "3c", "3d-partition", "4"];
    assert_eq!(runner.starts[8], shared);
    assert_eq!(runner.starts.len(), CHALLENGES.len());
    for running in runner.starts {
        assert!(running.iter().filter(|id| !light.contains(id)).count() <= 2);
    }
}

#[test]
fn the_efficient_challenges_must_also_be_valid_under_partitions() {
    let text = scoreboard("3d 3e --bin node", |options| {
        let mut result = result(options)?;
        let has_partitions = options.faults.has_decisive_partitions;
        assert_eq!(has_partitions, !options.faults.types.is_empty());
        assert_eq!(has_partitions, limits(options).is_empty());
        if options.job == Job::Challenge("3e-partition") {
            result.counts.problems.add("a value was lost".into());
            result.rerank();
            result = RunResult::new(options, result.counts, Verdict::default());
        }
        Ok(result)
    });
    text.assert_contains_all(&[
        "\n3e-partition: FAIL: ",
        "\nFAIL: 1 of 2 passed\n",
        "challenges 3e --bin",
    ]);
}

#[test]
fn torture_is_suggested_only_when_the_users_node_passes() {
    for args in ["3b", "2 6 --bin node", "3b --virtual"] {
        scoreboard(args, result).assert_lacks("torture");
    }
    scoreboard("3d --bin node", stalled).assert_lacks("torture");
}

#[test]
fn replicated_transactions_get_a_whole_strict_command() {
    for (id, model) in [("6b", "read-uncommitted"), ("6c", "read-committed")] {
        let text = scoreboard(&format!("{id} --bin node -- fast"), result);
        let command = text
            .lines()
            .find(|it| it.starts_with("  ./run.sh test "))
            .unwrap();
        command.assert_contains_all(&["-w txn-rw-register", model, "--nemesis partition"]);
        command.assert_ends_with("--time-limit 20 --strict --bin node -- fast");
    }
    scoreboard("6b --bin node", result).assert_contains("challenges 6c --bin node\n");

    for args in ["6a --bin node", "6c"] {
        scoreboard(args, result).assert_lacks("--strict");
    }
}
