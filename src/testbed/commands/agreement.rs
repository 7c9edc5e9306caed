//! Checks that virtual-time runs give the same results as runs with real processes.

use std::path::Path;
use std::time::Duration;

use super::series::{efficient, measure, metrics};
use super::{job, open_run_dir, print};
use crate::nodes::signals;
use crate::recording::writer::Recording;
use crate::run::options::Options;
use crate::run::result::{Outcome, RunResult};
use crate::run::{ProgressLine, run};
use crate::support::args::caller;
use crate::support::failure::Failure;

/// How long the nodes get between the load and the final reads. It exceeds every latency target in
/// [`SETTINGS`].
const QUIET_PERIOD: Duration = Duration::from_secs(3);

/// The settings to compare: each is a name and the node's arguments.
const SETTINGS: [(&str, &str); 3] = [
    ("default", ""),
    ("3d", "--within-ms 585"),
    ("3e", "--within-ms 1700"),
];

/// The maximum relative difference in messages per operation between virtual and real runs.
const MAX_MESSAGE_DIFFERENCE: f64 = 0.05;

/// How far virtual and real latencies (median and maximum) may differ, in milliseconds. Real
/// processes lag a little on a busy machine.
const MAX_LATENCY_DIFFERENCE: u64 = 30;

/// Runs the same settings with real processes and in virtual time, and prints the table. Returns
/// whether the results agree.
///
/// # Errors
///
/// [`Failure`] if a node dies or files cannot be written.
pub fn main() -> Result<bool, Failure> {
    let dir = open_run_dir("agreement", "agreement")?;
    signals::defer_signals();
    let is_match = compare(&dir.path)?;

    let outcome = if is_match {
        Outcome::Pass
    } else {
        Outcome::Fail
    };
    dir.list_series("agreement", outcome.into())?;
    Ok(is_match)
}

/// Runs the `efficient` command's broadcast test twice for each of the [`SETTINGS`]: with real
/// processes, and in virtual time. The runs write to `dir`. Prints a table with a row for each run,
/// and returns whether all runs are valid and each pair agrees.
fn compare(dir: &Path) -> Result<bool, Failure> {
    let program = caller::own_program("hubcast")?;

    let mut table = format!(
        "{:<10}{:>9}{:>24}{:>10}{:>10}\n",
        "settings", "clock", "messages per operation", "median", "maximum"
    );
    let mut is_match = true;
    for (name, args) in SETTINGS {
        let mut options = efficient(args);
        options.load.quiet = QUIET_PERIOD;
        let real = measure_processes(&options, &program, dir)?;
        let simulated = measure(&options, dir)?;

        // Two broken runs could agree, too.
        if let Some(problem) = real.problems().first().or(simulated.problems().first()) {
            let problem = &problem.text;
            print(&format!("{table}\nFAIL: a run is invalid: {problem}\n"));
            return Ok(false);
        }

        table += &row(name, "real", &real);
        table += &row(name, "virtual", &simulated);
        is_match &= agree(&real, &simulated);
    }

    print(&format!("{table}\n{}\n", describe_verdict(is_match)));
    Ok(is_match)
}

/// Runs `options` in real time, with one process of `program` per node.
fn measure_processes(options: &Options, program: &Path, dir: &Path) -> Result<RunResult, Failure> {
    let recording = Recording::create(dir)?;
    let mut nodes = job::start_nodes(options, program, dir)?;
    let finished = run(options, &mut nodes, recording, ProgressLine::Hidden).completed()?;
    nodes.stop();
    finished.decide(dir)
}

fn row(settings: &str, clock: &str, result: &RunResult) -> String {
    let (messages, [median, _, max]) = metrics(result);
    format!("{settings:<10}{clock:>9}{messages:>24.3}{median:>7} ms{max:>7} ms\n")
}

/// The last line, such as "PASS: real and virtual runs agree to within 5% of messages and 30 ms".
fn describe_verdict(is_match: bool) -> String {
    let (verdict, joiner) = if is_match {
        ("PASS: real and virtual runs agree to within", "and")
    } else {
        ("FAIL: real and virtual runs differ by more than", "or")
    };
    let percent = MAX_MESSAGE_DIFFERENCE * 100.0;
    format!("{verdict} {percent:.0}% of messages {joiner} {MAX_LATENCY_DIFFERENCE} ms")
}

/// Whether the [`metrics`] of two runs are within the tolerances.
fn agree(real: &RunResult, simulated: &RunResult) -> bool {
    let (messages, [median, _, max]) = metrics(real);
    let (virtual_messages, [virtual_median, _, virtual_max]) = metrics(simulated);

    (messages / virtual_messages - 1.0).abs() <= MAX_MESSAGE_DIFFERENCE
        && median.abs_diff(virtual_median) <= MAX_LATENCY_DIFFERENCE
        && max.abs_diff(virtual_max) <= MAX_LATENCY_DIFFERENCE
}
