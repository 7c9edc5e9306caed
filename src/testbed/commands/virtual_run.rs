//! A run in virtual time, on whichever of our nodes the options name.

use std::path::Path;

use crate::full_node::simulation::Simulation;
use crate::nodes::program::Kind;
use crate::nodes::tested::TestedNode;
use crate::nodes::{built_in, signals};
use crate::recording::writer::Recording;
use crate::run::options::Options;
use crate::run::result::FinishedRun;
use crate::run::{ProgressLine, run};
use crate::support::failure::Failure;

/// Runs hubcast's nodes, floods or stars on a virtual clock. Their logs go to `dir`, if given.
///
/// # Errors
///
/// [`Failure`] if hubcast rejects the node options, a log cannot be created or the node cannot be
/// simulated.
pub fn run_virtual(
    options: &Options,
    recording: Recording,
    dir: Option<&Path>,
    progress: ProgressLine,
) -> Result<FinishedRun, Failure> {
    // Ctrl-C also ends the stars' processes, which is not their fault.
    let ended = simulate(options, recording, dir, progress);
    ended.or_else(|failure| signals::check_for_signal().and(Err(failure)))
}

fn simulate(
    options: &Options,
    recording: Recording,
    dir: Option<&Path>,
    progress: ProgressLine,
) -> Result<FinishedRun, Failure> {
    let program = match &options.nodes.bin {
        TestedNode::Program(program) => program,
        TestedNode::Full => {
            let mut nodes = Simulation::for_run(options, recording.has_values, dir)?;
            return Ok(run(options, &mut nodes, recording, progress));
        }
    };

    // A story has no `--virtual`, and the star that `run.sh` builds is always simulated in one.
    let for_real_time = match options.rules.story {
        None => "leave out --virtual",
        Some(_) if program.is_source => "pass its executable to --bin",
        Some(_) => "build it with `rustc --edition 2024 src/star.rs`, and pass that to --bin",
    };

    let mut nodes = match program.kind {
        Kind::Flood => built_in::start_floods(options.nodes.count),
        Kind::Star => built_in::start_stars(
            program.stepper()?,
            options.node_ids(),
            options.program_args(),
            options.seed,
            dir,
            for_real_time,
        )?,
        Kind::Hubcast | Kind::External => {
            let name = program.display();
            return Err(Failure::usage(format!("cannot simulate {name}")));
        }
    };
    Ok(run(options, &mut nodes, recording, progress))
}
