use std::time::Duration;

use super::*;
use crate::run::options::{Concurrency, Job};
use crate::run::recording::in_scratch_folder;
use crate::run::result::{Counts, Judged, KindCounts};
use crate::run::result::{RunResult, limits};
use crate::workloads::Verdict;
use hubcast::workload::Name;

/// The scoreboard if `run` returns the result of each run.
fn scoreboard(challenges: &Challenges, run: fn(&Options) -> Result<RunResult, Failure>) -> String {
    let mut text = String::new();
    let has_passed = scoreboard::run(challenges, run, |part| text += part).expect("no signal");
    assert_eq!(has_passed, text.contains("\nPASS: "), "{text}");
    text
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

/// The settings after this command line.
fn parse(line: &str) -> Challenges {
    let args: Vec<String> = line.split_whitespace().map(String::from).collect();
    match crate::cli::parse(&args) {
        Ok(crate::cli::Command::Challenges(challenges)) => challenges,
        other => panic!("{line}: {other:?}"),
    }
}

#[test]
fn a_challenge_has_the_options_and_the_limits_of_the_series() {
    let options = |id: &str| {
        let challenge = CHALLENGES.iter().find(|challenge| challenge.id == id);
        let options = challenge.expect(id).options(&Challenges::default());
        options.expect("options")
    };
    let broadcast = options("3e");
    assert_eq!((broadcast.nodes, broadcast.rate), (25, 100.0));
    assert_eq!(broadcast.network.latency, Duration::from_millis(100));
    assert_eq!(broadcast.folder(), "challenges/3e");
    let names = |id: &str| limits(&options(id)).iter().map(|limit| limit.name);
    assert!(names("3d").eq(["3d"]) && names("3e").eq(["3e"]));
    assert!(names("3c").next().is_none() && names("1").next().is_none());
    assert!(options("3c").has_jepsens_partitions());
    let one_node = options("3a");
    assert_eq!(
        (one_node.nodes, one_node.concurrency),
        (1, Concurrency::EachNode(1))
    );
    assert!(one_node.network.latency.is_zero() && one_node.nemesis.is_empty());
    assert_eq!(one_node.availability, 0.0);
}

#[test]
fn the_scoreboard_has_a_row_for_each_challenge_and_the_reasons_of_all_failures() {
    let text = scoreboard(&Challenges::default(), result);
    for part in [
        "1         echo                 1     5  FAIL            1.25    1.5 ms    7.0 ms\n",
        "3d        broadcast           25   100  PASS            1.25     90 ms    100 ms\n",
        "\n1: FAIL: n0 did not answer\n",
        "\nFAIL: 13 of 14 passed\n",
        "\nto repeat those that failed: ./run.sh challenges --only 1\n",
    ] {
        assert!(text.contains(part), "{part}:\n{text}");
    }
    let mut rows = text.lines().take_while(|line| !line.is_empty());
    assert!(rows.all(|row| row.len() <= 80), "{text}");
    let text = scoreboard(&Challenges::default(), |_| Err(Failure::of(0, "n0 died")));
    assert!(text.contains("\n3a: n0 died\n"), "{text}");
}

#[test]
fn the_last_line_repeats_only_the_failed_ones_of_the_chosen_challenges() {
    let chosen = parse("challenges --only 3d,1,3e --virtual");
    let text = scoreboard(&chosen, result);
    assert!(text.contains("\nFAIL: 2 of 3 passed\n"), "{text}");
    let (_, command) = text.trim_end().rsplit_once("./run.sh ").expect("a command");
    assert_eq!(command, "challenges --only 1 --virtual");
    assert!(parse(command).chosen().map(|one| one.id).eq(["1"]));
}

#[test]
fn a_challenge_without_a_program_in_the_folder_is_left_out_or_refused_if_it_was_chosen() {
    in_scratch_folder(|folder| {
        std::fs::create_dir_all(folder).expect("a folder");
        for name in ["3d", "3e.py", "3e.md5.txt", "node"] {
            std::fs::write(folder.join(name), "").expect("a program");
        }
        let with_folder =
            |args: &str| parse(&format!("challenges {args} --bin {}", folder.display()));
        let text = scoreboard(&with_folder(""), |options| {
            let Job::Challenge(id) = options.job else {
                panic!("{options:?}");
            };
            let name = options.bin.as_ref().and_then(|bin| bin.file_stem());
            assert!(name.is_some_and(|name| name == id), "{options:?}");
            result(options)
        });
        let verdict = "\nPASS: 2 of 2 passed, 12 left out\n";
        assert!(text.contains(verdict), "{text}");
        let error = |args: &str| {
            let checked = with_folder(args).check_programs();
            checked.expect_err("no program").to_string()
        };
        let text = error("--only 5b,3d");
        let words = "has no program for 5b: a program is named after its challenge, 5b or 5b.py";
        assert!(text.contains(words), "{text}");
        let text = error("--only 3c");
        assert!(text.contains("has no program for 3c: "), "{text}");
        let text = scoreboard(&with_folder("--only 3c"), result);
        assert!(text.contains("\nFAIL: 0 of 0 passed"), "{text}");
    });
}

#[test]
fn another_node_runs_all_challenges_and_gets_no_arguments() {
    let challenges = Challenges {
        bin: Some("other".into()),
        ..Challenges::default()
    };
    let text = scoreboard(&challenges, |options| {
        assert!(options.program_args().is_empty());
        result(options)
    });
    for (id, workload) in [("4", "g-counter"), ("5b", "kafka"), ("5c", "kafka")] {
        assert!(text.contains(&format!("\n{id:<10}{workload}")), "{text}");
    }
    assert!(text.contains("\nFAIL: 13 of 14 passed\n"), "{text}");
}

#[test]
fn the_command_on_a_challenges_page_gives_the_same_run_with_the_same_limits() {
    for line in [
        "challenges --virtual --seed 7",
        "challenges --bin ./my-node",
    ] {
        let challenges = parse(line);
        for challenge in CHALLENGES {
            let options = challenge.options(&challenges).expect("options");
            let command = options.command_line();
            let again = parse(command.strip_prefix("./run.sh ").expect("a command"));
            let chosen: Vec<&Challenge> = again.chosen().collect();
            let [chosen] = chosen[..] else {
                panic!("not one challenge: {command}");
            };
            let same = chosen.options(&again).expect("options");
            assert_eq!(format!("{same:?}"), format!("{options:?}"), "{command}");
        }
    }
}

#[test]
fn a_challenge_above_a_limit_names_the_metric_and_the_limit() {
    let text = scoreboard(&parse("challenges --only 3d,3e"), |options| {
        Ok(RunResult {
            messages_per_op: Some(25.0),
            ..result(options)?
        })
    });
    let expected = "\n3e: FAIL: 25.00 messages per operation, over the limit of 20\n";
    assert!(text.contains(expected), "{text}");
    assert!(!text.contains("\n3d: "), "{text}");
}

#[test]
fn a_challenge_that_passes_with_very_many_messages_gets_a_warning() {
    let text = scoreboard(&parse("challenges --only 3b"), |options| {
        Ok(RunResult {
            messages_per_op: Some(7564.0),
            ..result(options)?
        })
    });
    assert!(
        text.contains("\n3b: warning: 7564 messages per operation; 20 are"),
        "{text}"
    );
    assert!(text.contains("\nPASS: 1 of 1 passed"), "{text}");
}

#[test]
fn a_latency_that_stalls_of_the_machine_may_explain_is_not_judged_and_no_problem() {
    let text = scoreboard(&parse("challenges --only 3d"), |options| {
        Ok(RunResult {
            stable_latency: Some([0, 1096, 2000, 3000, 5400]),
            judged: Judged::Not(5300),
            ..result(options)?
        })
    });
    for part in [
        "100  PASS            1.25          not judged\n",
        "\n3d: latency not judged: the machine stalled for 5.3 s\n",
    ] {
        assert!(text.contains(part), "{part}:\n{text}");
    }
    assert!(!text.contains("problem"), "{text}");
}
