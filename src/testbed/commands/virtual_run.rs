//! A run in virtual time, on whichever of our nodes the options name.

use std::path::Path;

use crate::full_node::simulation::Simulation;
use crate::nodes::program::Kind;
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
/// [`Failure`] if hubcast rejects the node options, a log cannot be created or the star cannot be
/// simulated, and as for [`run`].
pub fn run_virtual(
    options: &Options,
    recording: Recording,
    dir: Option<&Path>,
    progress: ProgressLine,
) -> Result<FinishedRun, Failure> {
    let count = options.nodes.count;
    let small_nodes = match options.nodes.bin.program() {
        Some(flood) if flood.kind == Kind::Flood => Some(built_in::start_floods(count)),
        Some(star) if star.is_star() => Some(built_in::start_stars(
            star.stepper()?,
            options.node_ids(),
            options.program_args(),
            options.seed,
            dir,
        )?),
        _ => None,
    };
    if let Some(mut nodes) = small_nodes {
        // Ctrl-C also ends the stars' processes, which is not their fault.
        let ended = run(options, &mut nodes, recording, progress);
        return ended.or_else(|failure| signals::check_for_signal().and(Err(failure)));
    }

    let mut nodes = Simulation::for_run(options, recording.has_values, dir)?;
    run(options, &mut nodes, recording, progress)
}
