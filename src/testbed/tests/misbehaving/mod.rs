//! Misbehaving nodes and their expected verdicts.
//!
//! These tests are about what nodes *say*, so the nodes run in memory on a virtual clock: a seed
//! determines the run, and a busy machine cannot change a verdict. Nodes that misbehave as
//! processes, by exiting or writing half a line, are in `tests/testbed_process/faulty_nodes.rs`.
//!
//! | module | nodes |
//! |---|---|
//! | [`services`] | nodes that use Maelstrom's key-value services, as published solutions do |
//! | [`key_value_store`] | nodes of a key-value store |
//! | all others | hubcast's own nodes, with a [`Bug`] applied to their input or output |
//!
//! ```text
//! $ cargo test --bin testbed misbehaving -- --nocapture
//! $ SEEDS=30 cargo test --bin testbed misbehaving
//! ```

mod agreement;
mod broadcast;
mod bug;
mod causes;
mod counters_and_ids;
mod envelopes;
mod key_value_store;
mod logs;
mod message;
mod missing_replies;
mod refusals;
mod replay;
mod replies;
mod restarts;
mod services;
mod transactions;

use std::ops::RangeInclusive;
use std::time::Duration;

use crate::cli::{self, Command};
use crate::commands::challenges::tests::show_as_challenge;
use crate::explain::ExplainedRun;
use crate::recording::writer::Recording;
use crate::run::options::{self, Options};
use crate::run::run;
use crate::sim::nodes::sans_io::{Node, SansIoHost};
use crate::support::failure::Failure;
use crate::tests::in_scratch_dir;
use bug::{Bug, MIDDLE, MisbehavingNode, StatefulBug};
use message::{Effect, Message};

/// A misbehaving node and its expected verdicts.
struct Case {
    /// Completes the sentence "the run fails if a node …".
    behaviour: &'static str,
    bug: Bug,
    runs: &'static [Run],
}

/// A testbed run with misbehaving nodes, and its expected result.
struct Run {
    rules: Rules,
    verdict: Verdict,
    /// The name of the node that misbehaves, or [`ALL`].
    node: &'static str,
    /// The testbed command line.
    command: &'static str,
    /// Patterns that must each match a line of output. `*` matches anything, and the prefix
    /// `first ` restricts a pattern to the first problem.
    patterns: &'static [&'static str],
}

/// The [`Run::node`] that makes every node misbehave.
const ALL: &str = "all";

#[derive(Clone, Copy, PartialEq, Eq)]
enum Verdict {
    Pass,
    Fail,
}
use Verdict::{Fail, Pass};

/// The rules that determine the verdict.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Rules {
    /// Maelstrom's rules and the testbed's own, which are stricter (`--strict`).
    Strict,
    /// Only Maelstrom's rules.
    Maelstrom,
}

/// A run under [`Rules::Strict`].
const fn strict(
    verdict: Verdict,
    node: &'static str,
    command: &'static str,
    patterns: &'static [&'static str],
) -> Run {
    Run {
        rules: Rules::Strict,
        verdict,
        node,
        command,
        patterns,
    }
}

/// A run under [`Rules::Maelstrom`].
const fn maelstrom(
    verdict: Verdict,
    node: &'static str,
    command: &'static str,
    patterns: &'static [&'static str],
) -> Run {
    Run {
        rules: Rules::Maelstrom,
        ..strict(verdict, node, command, patterns)
    }
}

/// What a clean run prints.
const VALID: &[&str] = &["PASS: "];

/// How long after `init` some bugs take effect.
const LATER: Duration = Duration::from_millis(700);

/// How long a late reply is delayed. Clients wait 5 s.
const LATE: Duration = Duration::from_millis(5300);

/// Default options, which a run's own options override.
const DEFAULT_OPTIONS: &str =
    "--node-count 5 --time-limit 1 --latency 2 --quiet 1 --bin misbehaving";

/// The latency target is short because network latency is only a few milliseconds here, and runs
/// with faults should recover within two seconds.
const SETTINGS: [&str; 2] = ["--within-ms", "20"];

/// Runs a cluster in virtual time, calling `start` to create each node.
fn run_nodes(
    options: &Options,
    start: impl Fn() -> Box<dyn Node> + 'static,
) -> Result<ExplainedRun, Failure> {
    let mut nodes = SansIoHost::new(options.nodes.count, start);
    let result = in_scratch_dir(|dir| {
        let recording = Recording::create(dir)?;
        let (result, _) = run(options, &mut nodes, recording, false)?;
        let result = ExplainedRun::new(result, dir);
        replay::check_recording(options, &result, dir);
        agreement::check_headline(&result);
        Ok(result)
    });
    if !result.as_ref().is_ok_and(|result| result.passes()) {
        // 3d leaves the least room, with two runs and a row of limits.
        show_as_challenge("3d", &result);
    }
    result
}

/// Returns the seeds from 1 to `$SEEDS`, or to `default` if that is not set.
fn seeds(default: u64) -> RangeInclusive<u64> {
    let last = std::env::var("SEEDS").map(|seeds| seeds.parse().unwrap());
    1..=last.unwrap_or(default)
}

/// Checks that every case gets the expected verdicts.
fn check(cases: &'static [Case]) {
    let failures: Vec<String> = cases
        .iter()
        .flat_map(|case| {
            case.runs
                .iter()
                .flat_map(move |run| seeds(1).map(move |seed| (case, run, seed)))
        })
        .filter(|(case, run, seed)| !run.has_expected_result(case, *seed))
        .map(|(case, run, seed)| run.describe(case, seed))
        .collect();
    assert!(failures.is_empty(), "wrong verdicts: {failures:#?}");
}

impl Run {
    /// Describes the expected result as a sentence.
    fn describe(&self, case: &Case, seed: u64) -> String {
        let verdict = match self.verdict {
            Pass => "passes",
            Fail => "fails",
        };
        let rules = match self.rules {
            Rules::Strict => "",
            Rules::Maelstrom => " by Maelstrom's rules",
        };
        let node = match self.node {
            ALL => "each node",
            node => node,
        };
        let (command, behaviour) = (self.command, case.behaviour);
        format!("seed {seed}: {command} {verdict}{rules} if {node} {behaviour}")
    }

    /// Executes the run and prints its result, with the full report if it is unexpected.
    fn has_expected_result(&self, case: &'static Case, seed: u64) -> bool {
        let (verdict, report) = self.execute(case, seed);
        let first_problem = report.lines().find(|line| line.starts_with("problem: "));
        let find_line = |text: &&str| {
            let has_text = |text: &str, line: &str| text.split('*').all(|part| line.contains(part));
            match text.strip_prefix("first ") {
                Some(text) => first_problem.filter(|line| has_text(text, line)),
                None => report.lines().find(|line| has_text(text, line)),
            }
        };
        let missing: Vec<_> = self
            .patterns
            .iter()
            .filter(|text| find_line(text).is_none())
            .collect();
        let is_expected = verdict == self.verdict && missing.is_empty();
        let line = self
            .patterns
            .first()
            .and_then(find_line)
            .unwrap_or_default();
        println!("{}: {line}", self.describe(case, seed));
        let verdict = report
            .lines()
            .skip_while(|line| !line.starts_with("FAIL: "));
        for cause in verdict.filter(|line| line.starts_with("  ")) {
            println!("  {cause}");
        }
        if !is_expected {
            println!("WRONG, without {missing:?}:\n{report}");
        }
        is_expected
    }

    fn options(&self, seed: u64) -> Options {
        // The defaults go after the command or workload name.
        let end = self.command.find(" --").unwrap_or(self.command.len());
        let (command, overrides) = self.command.split_at(end);
        let rules = match self.rules {
            Rules::Strict => "--strict",
            Rules::Maelstrom => "",
        };
        let line = format!("{command} {DEFAULT_OPTIONS}{overrides} {rules} --seed {seed}");
        match cli::parse_line(&line) {
            Ok(Command::Run(options)) => *options,
            other => panic!("{line}: {other:?}"),
        }
    }

    /// Returns the run's verdict and report.
    fn execute(&self, case: &'static Case, seed: u64) -> (Verdict, String) {
        let options = self.options(seed);
        let mut settings = vec!["--workload", options.workload.name()];
        settings.extend(SETTINGS);
        let settings: Vec<String> = settings.into_iter().map(String::from).collect();
        let config = options::node_config(&settings).expect("the settings should be valid");
        let at = self.node;
        let start = move || -> Box<dyn Node> {
            match case.bug {
                Bug::Program(start) => start(),
                _ => Box::new(MisbehavingNode::new(config.clone(), &case.bug, at)),
            }
        };
        match run_nodes(&options, start) {
            Ok(result) if result.passes() => (Pass, result.text()),
            // The report omits problems already explained by a cause.
            Ok(result) => {
                let problems = result
                    .problems
                    .iter()
                    .map(|problem| format!("problem: {problem}\n"));
                (Fail, problems.collect::<String>() + &result.text())
            }
            Err(failure) => (Fail, failure.text),
        }
    }
}

/// The control case. The other verdicts are meaningless unless a correct node passes.
const CORRECT: &[Case] = &[Case {
    behaviour: "follows the protocol",
    bug: Bug::None,
    runs: &[
        strict(Pass, ALL, "efficient", VALID),
        strict(Pass, ALL, "workload g-counter", VALID),
        strict(Pass, ALL, "workload pn-counter", VALID),
        strict(Pass, ALL, "workload unique-ids", VALID),
        strict(Pass, ALL, "workload kafka", VALID),
        strict(Pass, ALL, "workload txn-rw-register", VALID),
    ],
}];

#[test]
fn the_correct_node_passes() {
    check(CORRECT);
}
