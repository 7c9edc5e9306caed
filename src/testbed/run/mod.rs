//! Runs nodes against clients, a network and faults, and records what happens.
//!
//! | module | content |
//! |---|---|
//! | [`options`] | command-line options |
//! | [`engine`] | the event loop |
//! | [`observer`], [`spread`] | reads after and during a fault: how soon the nodes have all values |
//! | [`result`] | counts, limits and the verdict |

pub mod engine;
mod evidence;
pub mod observer;
pub mod options;
pub mod result;
pub mod spread;

use std::path::{Path, PathBuf};

use crate::causes::{self, MessageBreakdown};
use crate::recording::reader::Files;
use crate::recording::writer::{MAX_FILE, Recording};
use crate::sim::nodes::Host;
use crate::sim::nodes::lesson;
use crate::sim::nodes::simulation::Simulation;
use crate::support::args::caller;
use crate::support::failure::Failure;
use crate::workloads::entry;
use engine::Engine;
use engine::interactive_steps::InteractiveSteps;
use options::{Job, Options};
use result::{Check, Metric, Outcome, RunResult, Validity};

/// The largest recording to analyse for causes, in bytes. This size takes a few seconds.
const MAX_EXPLAINED: u64 = 100_000_000;

/// The height of a challenge's timeline, chosen so that the whole failure fits in 24 lines.
const CHALLENGE_ROWS: usize = 12;

/// Runs a test on this host's nodes.
///
/// # Errors
///
/// [`Failure`] as for [`Engine::run`].
pub fn run(
    options: &Options,
    nodes: &mut dyn Host,
    recording: Recording,
    show_progress: bool,
) -> Result<(RunResult, Recording), Failure> {
    let load = options.create_load();
    let engine = Engine::new(options, load, nodes, recording, show_progress);
    let (mut result, recording) = engine.run()?;
    evidence::require(&mut result);
    if recording.is_truncated() {
        result.verdict.warnings.push(format!(
            "the recording reached its limit of {} GiB per file, so the report and trace lack the \
             end of the run; the verdict covers all of it",
            MAX_FILE >> 30
        ));
    }
    explain(&mut result, recording.folder());
    Ok((result, recording))
}

/// Runs a test whose steps the user enters interactively.
///
/// # Errors
///
/// [`Failure`] as for [`Engine::run`], and when the user ends the run.
pub fn run_live(
    options: &Options,
    nodes: &mut dyn Host,
    recording: Recording,
    steps: &InteractiveSteps,
) -> Result<(), Failure> {
    let mut engine = Engine::new(options, options.create_load(), nodes, recording, false);
    engine.interactive_steps = Some(steps);
    engine.run().map(drop)
}

/// Analyses the recording to find the causes of problems and, for a user's node, the message
/// breakdown. Adds a note instead if the recording is too large.
fn explain(result: &mut RunResult, dir: &Path) {
    // Strip any trailing slash.
    let path: PathBuf = dir.components().collect();
    let command = format!(
        "{} {}",
        caller::adapt_text("./run.sh trace"),
        caller::quote_path(&path)
    );
    let is_slow =
        |check: &Check| check.metric != Metric::Messages && check.outcome == Outcome::Fail;
    result.trace_command = result.checks().iter().any(is_slow).then(|| command.clone());
    // A timeout is worth explaining even if the run is valid.
    let needs_causes = result.validity == Validity::NotValid
        || result.counts.timeouts > 0
        || !result.is_available();
    let needs_breakdown =
        result.options.bin.is_some() && entry(result.options.workload).has_integer_items;
    if !(needs_causes || needs_breakdown) {
        return;
    }
    let Ok(files) = Files::read(dir) else {
        return;
    };
    if files.size() > MAX_EXPLAINED {
        result.verdict.notes.push(format!(
            "the messages were not analysed, because the recording has {} MB and the limit is {} \
             MB; use a shorter --time-limit, or {}",
            files.size() / 1_000_000,
            MAX_EXPLAINED / 1_000_000,
            caller::adapt_text("./run.sh trace")
        ));
        return;
    }
    let mut run = files.parse();
    run.consistency = result.options.consistency();
    run.timeline_lines = matches!(result.options.job, Job::Challenge(_)).then_some(CHALLENGE_ROWS);
    if needs_causes {
        let items = result.verdict.problems.items();
        result.causes = causes::causes(&run, &items, &command);
        let lacks_successes = result.lacks_successes();
        if result.causes.is_empty()
            && let Some((check, problem)) = result.leading_violation()
        {
            let cause = causes::broken_rule(&run, check, problem, &command);
            result.causes.extend(cause);
        }
        if lacks_successes && let Some(mut cause) = causes::unsuccessful_operations(&run, &command)
        {
            // One example is enough.
            cause.timeline.take_if(|_| !result.causes.is_empty());
            result.causes.push(cause);
        }
    }
    if needs_breakdown {
        result.breakdown = MessageBreakdown::new(&run);
    }
}

/// Runs hubcast's or the lesson's nodes in memory, on a virtual clock. hubcast's logs go to `dir`,
/// if given.
///
/// # Errors
///
/// [`Failure`] if hubcast rejects the node options or a log cannot be created, and as for
/// [`Engine::run`].
pub fn run_virtual(
    options: &Options,
    recording: Recording,
    dir: Option<&Path>,
    show_progress: bool,
) -> Result<(RunResult, Recording), Failure> {
    if let Some(program) = &options.bin
        && let Some(mut nodes) = lesson::create_cluster(program.kind, options.nodes)
    {
        return run(options, &mut nodes, recording, show_progress);
    }
    let config =
        options::node_config(&options.program_args()).map_err(|e| Failure::new(e.to_string()))?;
    let mut nodes = Simulation::new(options.node_ids(), &config, dir)?;
    let stalls = [options.stall, options.stall_every];
    nodes.cluster.set_stalls(stalls, options.seed);
    run(options, &mut nodes, recording, show_progress)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sim::world::topology::Topology;
    use crate::tests::in_scratch_folder;

    fn run_flood(job: Job, topology: Topology) -> (RunResult, Options) {
        let options = Options {
            topology,
            virtual_time: true,
            bin: Some(crate::sim::nodes::program::Program::resolve("flood")),
            ..Options::new(job)
        };
        let (result, _) = in_scratch_folder(|dir| {
            let recording = Recording::create(dir).expect("a directory");
            run_virtual(&options, recording, None, false).expect("a run")
        });
        (result, options)
    }

    #[test]
    #[ignore = "slow: ./run.sh test-long"]
    fn flood_sends_each_value_56_times_in_a_grid() {
        let (result, _) = run_flood(Job::Efficient, Topology::Grid);
        let (counts, verdict) = (&result.counts, &result.verdict);
        assert!(verdict.lost.is_empty() && counts.problems.all().is_empty());
        // There are 40 links, each with two directions. 24 nodes get the value from a neighbour and
        // do not send it back.
        assert_eq!(counts.server.total, counts.kinds[0].begun * (2 * 40 - 24));
    }

    #[test]
    #[ignore = "slow: ./run.sh test-long"]
    fn flood_loses_the_values_that_a_partition_drops() {
        let (result, options) = run_flood(Job::Partition, Topology::Tree(4));
        let broadcasts = result.counts.kinds[0].begun as usize;
        let lost = result.verdict.lost.len();
        assert!((1..broadcasts).contains(&lost), "{lost} of {broadcasts}");
        assert!(
            options.latency_target().is_none(),
            "flood has no latency target"
        );
    }
}
