//! Misbehaving nodes and their expected verdicts.
//!
//! These tests are about what nodes *say*, so the nodes run in memory on a virtual clock: a seed
//! determines the run, and a busy machine cannot change a verdict. Nodes that misbehave as
//! processes, by exiting or writing half a line, are in `tests/testbed/faulty_nodes.rs`.
//!
//! | module | nodes |
//! |---|---|
//! | [`services`] | nodes that use Maelstrom's key-value services, as published solutions do |
//! | [`key_value_store`] | nodes of a key-value store |
//! | all others | hubcast's own nodes, with a [`Bug`] applied to their input or output |
//!
//! ```text
//! $ cargo test --bin testbed misbehaving -- --nocapture
//! $ SEEDS=30 cargo test --bin testbed misbehaving -- --include-ignored
//! ```

mod added_requests;
mod agreement;
mod broadcast;
mod bug;
mod causes;
mod challenges;
mod counters_and_ids;
mod designs;
mod envelopes;
mod key_value_store;
mod logs;
mod message;
mod missing_replies;
mod refusals;
mod repeated_replies;
mod replay;
mod replies;
mod restarts;
mod services;
mod transactions;

use std::ops::RangeInclusive;
use std::time::Duration;

use crate::cli::run_options;
use crate::commands::challenges::tests::show_as_challenge;
use crate::explain::ExplainedRun;
use crate::nodes::sans_io::Node;
use crate::run::options::{self, Options};
use crate::support::failure::Failure;
use crate::tests::{simulate_nodes, words};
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
    /// Whether the testbed's own rules count too (`--strict`), and not only Maelstrom's.
    is_strict: bool,
    verdict: Verdict,
    /// The name of the node that misbehaves, or [`ALL`].
    node: &'static str,
    /// The testbed command line.
    command: &'static str,
    /// Patterns that must each match a line of output. `*` matches anything, and the prefix
    /// `first ` restricts a pattern to the first problem. After `!`, a string must not occur.
    patterns: &'static [&'static str],
    /// Whether the run belongs to the long tests.
    is_slow: bool,
}

/// The [`Run::node`] that makes every node misbehave.
const ALL: &str = "all";

#[derive(Clone, Copy, PartialEq, Eq)]
enum Verdict {
    Pass,
    Fail,
}
use Verdict::{Fail, Pass};

/// A run under Maelstrom's rules, in which `node` misbehaves. It has no patterns yet.
const fn maelstrom(node: &'static str, command: &'static str) -> Run {
    Run {
        is_strict: false,
        verdict: Pass,
        node,
        command,
        patterns: &[],
        is_slow: false,
    }
}

/// The same under the testbed's stricter rules.
const fn strict(node: &'static str, command: &'static str) -> Run {
    Run {
        is_strict: true,
        ..maelstrom(node, command)
    }
}

/// How long after `init_ok` some bugs take effect.
const LATER: Duration = Duration::from_millis(700);

/// How long a late reply is delayed. Clients wait 5 s.
const LATE: Duration = Duration::from_millis(5300);

/// Default options, which a run's own options override.
const DEFAULT_OPTIONS: &str =
    "--node-count 5 --time-limit 1 --latency 2 --quiet 1 --bin misbehaving";

/// The latency target is short because network latency is only a few milliseconds here, and runs
/// with faults should recover within two seconds.
const SETTINGS: &str = "--within-ms 20";

/// Runs a cluster in virtual time, calling `start` to create each node.
fn run_nodes(
    options: &Options,
    start: impl Fn() -> Box<dyn Node> + 'static,
) -> Result<ExplainedRun, Failure> {
    let result = simulate_nodes(options, start, |ended, dir| {
        let result = ExplainedRun::new(ended?, dir);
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

/// Checks that every case gets the expected verdicts, except in its [slow](Run::slow) runs.
fn check(cases: &'static [Case]) {
    check_runs(cases, |run| !run.is_slow);
}

/// Checks the runs that [`check`] leaves out.
fn check_slow(cases: &'static [Case]) {
    check_runs(cases, |run| run.is_slow);
}

fn check_runs(cases: &'static [Case], is_selected: fn(&Run) -> bool) {
    let mut failures = Vec::new();
    for case in cases {
        for run in case.runs.iter().filter(|run| is_selected(run)) {
            let wrong = seeds(1).filter(|&seed| !run.has_expected_result(case, seed));
            failures.extend(wrong.map(|seed| run.describe(case, seed)));
        }
    }
    assert!(failures.is_empty(), "expected, but not seen: {failures:#?}");
}

impl Run {
    const fn passes(self) -> Run {
        self.passes_with(&["PASS: "])
    }

    const fn passes_with(self, patterns: &'static [&'static str]) -> Run {
        Run { patterns, ..self }
    }

    const fn fails_with(self, patterns: &'static [&'static str]) -> Run {
        Run {
            verdict: Fail,
            ..self.passes_with(patterns)
        }
    }

    /// Leaves this run to [`check_slow`], which its module must call in a long test.
    const fn slow(self) -> Run {
        Run {
            is_slow: true,
            ..self
        }
    }

    /// Describes the expected result as a sentence.
    fn describe(&self, case: &Case, seed: u64) -> String {
        let verdict = match self.verdict {
            Pass => "passes",
            Fail => "fails",
        };
        let rules = if self.is_strict {
            ""
        } else {
            " by Maelstrom's rules"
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
            .filter(|text| match text.strip_prefix('!') {
                Some(forbidden) => report.contains(forbidden),
                None => find_line(text).is_none(),
            })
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
        let rules = if self.is_strict { "--strict" } else { "" };
        let line = format!("{command} {DEFAULT_OPTIONS}{overrides} {rules} --seed {seed}");
        run_options(&line)
    }

    /// Returns the run's verdict and report.
    fn execute(&self, case: &'static Case, seed: u64) -> (Verdict, String) {
        let options = self.options(seed);
        let settings = format!("--workload {} {SETTINGS}", options.workload.name());
        let config = options::node_config(&words(&settings)).unwrap();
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
                let problems = result.problems().iter();
                let problems = problems.map(|problem| format!("problem: {}\n", problem.text));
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
        strict(ALL, "efficient").passes(),
        strict(ALL, "workload g-counter").passes(),
        strict(ALL, "workload pn-counter").passes(),
        strict(ALL, "workload unique-ids").passes(),
        strict(ALL, "workload kafka").passes(),
        strict(ALL, "workload txn-rw-register").passes(),
    ],
}];

#[test]
fn the_correct_node_passes() {
    check(CORRECT);
}
