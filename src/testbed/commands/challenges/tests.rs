use std::io::Write;
use std::os::unix::fs::OpenOptionsExt;
use std::time::Duration;

use super::*;
use crate::explain::ExplainedRun;
use crate::run::options::{Concurrency, Job, Options};
use crate::run::result::{Counts, KindCounts, StallEffect};
use crate::run::result::{RunResult, limits};
use crate::support::screen;
use crate::test_text::Text;
use crate::tests::in_scratch_dir;
use crate::workloads::Verdict;
use hubcast::workload::Name;

/// A runner that finishes runs last in, first out.
struct FakeRunner<'a, F> {
    challenges: &'a Challenges,
    run: F,
    running: Vec<&'static Challenge>,
    /// The runs in progress after each start.
    starts: Vec<Vec<&'static str>>,
}

impl<F: FnMut(&Options) -> Result<RunResult, Failure>> schedule::Runner for FakeRunner<'_, F> {
    fn start(&mut self, run: &'static Challenge) {
        self.running.push(run);
        self.starts
            .push(self.running.iter().map(|run| run.id).collect());
    }

    fn wait(&mut self) -> Result<(&'static str, Summary), Failure> {
        let run = self.running.pop().unwrap();
        let result = (self.run)(&run.options(self.challenges)?).map(Into::into);
        let line = Summary::new(&result, scoreboard::notes_width(run.id)).encode();
        Ok((run.id, Summary::decode(&line).unwrap()))
    }
}

fn fake<F>(challenges: &Challenges, run: F) -> FakeRunner<'_, F> {
    FakeRunner {
        challenges,
        run,
        running: Vec::new(),
        starts: Vec::new(),
    }
}

/// Returns the scoreboard and the runs in progress after each start. `run` supplies the results.
fn run_scoreboard(
    challenges: &Challenges,
    run: impl FnMut(&Options) -> Result<RunResult, Failure>,
) -> (String, Vec<Vec<&'static str>>) {
    let (mut text, mut runner) = (String::new(), fake(challenges, run));
    let has_passed = scoreboard::run(
        challenges,
        &mut runner,
        |_, _| Ok(None),
        "all".as_ref(),
        |part| text += part,
    );
    assert_eq!(has_passed.unwrap(), text.contains("\nPASS: "), "{text}");
    (text, runner.starts)
}

fn scoreboard(challenges: &Challenges, run: fn(&Options) -> Result<RunResult, Failure>) -> String {
    run_scoreboard(challenges, run).0
}

/// Returns the output of a challenge whose runs all end like this, and checks that it fits 80x24.
pub fn show_as_challenge(number: &str, result: &Result<ExplainedRun, Failure>) -> String {
    struct Replay<'a>(&'a Result<ExplainedRun, Failure>, &'static str);
    impl schedule::Runner for Replay<'_> {
        fn start(&mut self, run: &'static Challenge) {
            self.1 = run.id;
        }

        fn wait(&mut self) -> Result<(&'static str, Summary), Failure> {
            Ok((
                self.1,
                Summary::new(self.0, scoreboard::notes_width(self.1)),
            ))
        }
    }
    let (challenges, mut text) = (
        parse(&format!("challenges {number} --jobs 1")),
        String::new(),
    );
    let report = |_: &Challenge, _: &Summary| Ok(Some("store/latest/3d/report.html".into()));
    let print = |part: &str| text += part;
    scoreboard::run(
        &challenges,
        &mut Replay(result, ""),
        report,
        "all".as_ref(),
        print,
    )
    .unwrap();
    assert!(screen::height(&text) < 24, "{text}");
    text
}

/// A result that exceeds 3d's latency limits, on a machine that stalled throughout.
fn stalled(options: &Options) -> Result<RunResult, Failure> {
    Ok(RunResult {
        stable_latency: Some([0, 420, 700, 740, 752]),
        stall_effect: Some(StallEffect {
            longest: Duration::from_millis(119),
            share: 1.0,
            unaffected: None,
        }),
        ..result(options)?
    })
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
        stable_latency: Some([0, 90, 95, 99, 100]),
        ..RunResult::new(options, counts, Verdict::default())
    })
}

fn parse(line: &str) -> Challenges {
    let args: Vec<String> = line.split_whitespace().map(String::from).collect();
    match crate::cli::parse(&args) {
        Ok(crate::cli::Command::Challenges(challenges)) => challenges,
        other => panic!("{line}: {other:?}"),
    }
}

#[test]
fn challenges_use_the_official_options_and_limits() {
    let options = |id: &str| {
        CHALLENGES
            .iter()
            .find(|challenge| challenge.id == id)
            .expect(id)
            .options(&Challenges::default())
            .unwrap()
    };
    let broadcast = options("3e");
    assert_eq!((broadcast.nodes.count, broadcast.load.rate), (25, 100.0));
    assert_eq!(broadcast.network.latency, Duration::from_millis(100));
    assert_eq!(broadcast.directory(), "challenges/3e");
    let names = |id: &str| limits(&options(id)).iter().map(|limit| limit.name);
    assert!(names("3d").eq(["3d"]) && names("3e").eq(["3e"]));
    assert!(names("3c").next().is_none() && names("1").next().is_none());
    assert!(options("3c").has_jepsens_partitions());
    let one_node = options("3a");
    assert_eq!(
        (one_node.nodes.count, one_node.load.concurrency),
        (1, Concurrency::EachNode(1))
    );
    assert!(one_node.network.latency.is_zero() && one_node.faults.types.is_empty());
    assert_eq!(one_node.rules.availability, 0.0);
}

#[test]
fn the_scoreboard_lists_every_challenge_and_every_failure() {
    let text = scoreboard(&Challenges::default(), result);
    text.assert_contains_all(&[
        "FAIL          1 echo                            1.25    1.5 ms*    7.0 ms*\n",
        "PASS          3d efficient broadcast I          1.25      90 ms     100 ms\n",
        "                 limit                            30     400 ms     600 ms\n",
        "\n1: FAIL: n0 did not answer\n",
        "\nFAIL: 13 of 14 passed\n",
        "\nrerun:  ./run.sh challenges 1\n",
    ]);
    assert!(text.lines().all(|line| line.len() <= 80), "{text}");
    let text = scoreboard(&Challenges::default(), |_| Err(Failure::of(0, "n0 died")));
    text.assert_contains("\n3a: n0 died\n");
}

#[test]
fn the_reason_comes_last_and_only_failed_challenges_are_rerun() {
    let chosen = parse("challenges --only 3d,1,3e --virtual");
    let text = scoreboard(&chosen, result);
    text.assert_contains("\nFAIL: 2 of 3 passed\n");
    text.assert_ends_with("\n1: FAIL: n0 did not answer\n");
    let command = text
        .lines()
        .find_map(|line| line.strip_prefix("rerun:  ./run.sh "))
        .unwrap();
    assert_eq!(command, "challenges 1 --virtual");
    assert!(parse(command).chosen().map(|one| one.id).eq(["1"]));
}

#[test]
fn a_challenge_without_a_program_is_skipped_unless_chosen() {
    in_scratch_dir(|dir| {
        std::fs::create_dir_all(dir).unwrap();
        for name in ["3d", "3e.py", "3e.md5.txt", "node"] {
            std::fs::write(dir.join(name), "").unwrap();
        }
        let with_dir = |args: &str| parse(&format!("challenges {args} --bin {}", dir.display()));
        let text = scoreboard(&with_dir(""), |options| {
            let Job::Challenge(id) = options.job else {
                panic!("{options:?}");
            };
            let name = options.nodes.bin.as_ref().and_then(|bin| bin.file_stem());
            assert!(
                name.is_some_and(|name| id.starts_with(&*name.to_string_lossy())),
                "{options:?}"
            );
            result(options)
        });
        let verdict = "\nPASS: 2 of 2 passed, 12 left out\n";
        text.assert_contains(verdict);
        let error = |args: &str| with_dir(args).check_programs().unwrap_err().to_string();
        let text = error("--only 5b,3d");
        let words = "has no program for 5b: a program is named after its challenge, 5b or 5b.py";
        text.assert_contains(words);
        let text = error("--only 3c");
        text.assert_contains("has no program for 3c: ");
        let text = scoreboard(&with_dir("--only 3c"), result);
        text.assert_contains("\nFAIL: 0 of 0 passed");
    });
}

#[test]
fn rejects_multiple_programs_for_one_challenge() {
    in_scratch_dir(|dir| {
        std::fs::create_dir_all(dir).unwrap();
        let challenges = parse(&format!("challenges 2 --bin {}", dir.display()));
        let write = |name| {
            std::fs::File::options()
                .create_new(true)
                .write(true)
                .mode(0o755)
                .open(dir.join(name))
                .unwrap()
                .write_all(b"#!/bin/sh\n")
                .unwrap();
        };
        write("2.py");
        let text = scoreboard(&challenges, result);
        assert!(text.contains("tested ") && text.contains("/2.py"), "{text}");
        write("2.bak");
        let text = challenges.check_programs().unwrap_err().to_string();
        assert!(text.contains("2.bak") && text.contains("2.py"), "{text}");
    });
}

#[test]
fn passing_a_single_node_challenge_suggests_the_next_one() {
    let text = scoreboard(&parse("challenges 5a --bin node"), result);
    text.assert_lacks("torture");
    text.assert_contains("./run.sh challenges 5b --bin node\n");
}

#[test]
fn a_custom_node_runs_all_challenges_without_extra_arguments() {
    let challenges = Challenges {
        bin: Some(Program::resolve("other")),
        ..Challenges::default()
    };
    let text = scoreboard(&challenges, |options| {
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
fn the_reported_command_reproduces_the_run() {
    for line in [
        "challenges --virtual --seed 7",
        "challenges --bin ./my-node",
    ] {
        let challenges = parse(line);
        for challenge in CHALLENGES {
            let options = challenge.options(&challenges).unwrap();
            let command = options.command_line();
            let again = parse(command.strip_prefix("./run.sh ").unwrap());
            assert!(again.chosen().all(|run| run.number() == challenge.number()));
            let same = again.chosen().next().unwrap().options(&again).unwrap();
            assert_eq!(format!("{same:?}"), format!("{options:?}"), "{command}");
        }
    }
}

#[test]
fn exceeding_a_limit_reports_the_metric_and_the_limit() {
    let text = scoreboard(&parse("challenges --only 3d,3e"), |options| {
        Ok(RunResult {
            messages_per_op: Some(25.0),
            ..result(options)?
        })
    });
    let expected = "\n3e: FAIL: 25.00 messages per operation, over the limit of 20\n";
    text.assert_contains(expected);
    text.assert_lacks("\n3d: ");
}

#[test]
fn an_invalid_run_still_mentions_a_limit_that_it_misses() {
    let options = CHALLENGES[5].options(&Challenges::default()).unwrap();
    let mut counts = Counts::default();
    counts.problems.add("a very long problem ".repeat(100));
    let invalid = RunResult {
        messages_per_op: Some(56.0),
        ..RunResult::new(&options, counts, Verdict::default())
    };
    let text = show_as_challenge("3d", &Ok(invalid.into()));
    text.assert_contains("3d: problem: 56.00 messages per operation");
}

#[test]
fn warns_when_a_passing_run_sends_too_many_messages() {
    let text = scoreboard(&parse("challenges --only 3b"), |options| {
        Ok(RunResult {
            messages_per_op: Some(7564.0),
            ..result(options)?
        })
    });
    text.assert_contains("\n3b: warning: 7564 messages per operation; 20 are");
    text.assert_contains("\nPASS: 1 of 1 passed");
}

#[test]
fn an_inconclusive_run_is_retried_once_on_its_own() {
    let challenges = parse("challenges 3b 3d --jobs 3");
    let (text, starts) = run_scoreboard(&challenges, stalled);
    assert_eq!(starts[2..], [vec!["3b", "3d", "3d-partition"], vec!["3d"]]);
    text.assert_contains_all(&[
        "\nINCONCLUSIVE  3d efficient broadcast I          1.25     420 ms     752 ms\n",
        "\nFAIL: 1 of 2 passed, 1 inconclusive\n",
        "challenges 3d --jobs 3\n",
    ]);
    assert!(text.lines().all(|line| line.len() <= 80), "{text}");
    let mut calls = 0;
    let (text, _) = run_scoreboard(&challenges, |options| {
        calls += 1;
        if calls <= 3 {
            stalled(options)
        } else {
            result(options)
        }
    });
    let end = "\ncounted as one challenge: 3d and 3d-partition\n\nPASS: 2 of 2 passed\n";
    text.assert_ends_with(end);
    text.assert_lacks("3d: ");
}

#[test]
fn a_missed_limit_is_retried_only_if_the_machine_was_shared() {
    let count_starts = |line| {
        let slow = |options: &Options| {
            Ok(RunResult {
                stall_effect: None,
                ..stalled(options)?
            })
        };
        let (text, starts) = run_scoreboard(&parse(line), slow);
        text.assert_contains("\nFAIL: 0 of 1 passed\n");
        starts.len()
    };
    assert_eq!(count_starts("challenges 3d --jobs 1"), 2);
    assert_eq!(count_starts("challenges 3d --jobs 2"), 3);
}

#[test]
fn the_scoreboard_does_not_depend_on_the_number_of_jobs() {
    let table = |jobs: usize| {
        let (text, starts) = run_scoreboard(&parse(&format!("challenges --jobs {jobs}")), result);
        assert_eq!(starts.iter().map(Vec::len).max(), Some(jobs));
        text.replace(&format!(" --jobs {jobs}"), "")
    };
    assert_eq!(table(5), table(1));
}

#[test]
fn by_default_only_the_busy_runs_wait_for_a_core() {
    let challenges = Challenges::default();
    let (runs, mut runner) = (challenges.runnable(), fake(&challenges, result));
    schedule::run_all(&runs, Capacity::Cores(2), &mut runner, |_, _| Ok(())).unwrap();
    let light = ["1", "3a", "3b", "3c", "4"];
    assert_eq!(runner.starts[6], ["1", "2", "3a", "3b", "3c", "3d", "4"]);
    assert_eq!(runner.starts.len(), CHALLENGES.len());
    for running in runner.starts {
        assert!(running.iter().filter(|id| !light.contains(id)).count() <= 2);
    }
}

#[test]
fn the_efficient_challenges_must_also_be_valid_under_partitions() {
    let challenges = parse("challenges 3d 3e --bin node");
    let text = scoreboard(&challenges, |options| {
        let mut result = result(options)?;
        assert_eq!(
            options.faults.has_decisive_partitions,
            !options.faults.types.is_empty()
        );
        assert_eq!(
            limits(options).is_empty(),
            options.faults.has_decisive_partitions
        );
        if options.job == Job::Challenge("3e-partition") {
            result.counts.problems.add("a value was lost".into());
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
    for line in [
        "challenges 3b",
        "challenges 2 6 --bin node",
        "challenges 3b --virtual --bin star",
    ] {
        assert!(
            !scoreboard(&parse(line), result).contains("torture"),
            "{line}"
        );
    }
    let text = scoreboard(&parse("challenges 3d --bin node"), stalled);
    text.assert_lacks("torture");
}
