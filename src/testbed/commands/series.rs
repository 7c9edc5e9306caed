//! A series runs one job with different settings, producing one table row per run.

use std::path::Path;

use super::is_interactive;
use crate::commands::virtual_run::run_virtual;
use crate::nodes::signals;
use crate::recording::writer::Recording;
use crate::run::ProgressLine;
use crate::run::options::{Job, Options};
use crate::run::result::RunResult;
use crate::support::failure::Failure;

/// Messages per operation, and the median, p95 and maximum stable latency in milliseconds. All are
/// 0 for a run without operations.
pub fn metrics(result: &RunResult) -> (f64, [u64; 3]) {
    let latency = result.stable_latency.unwrap_or_default();
    (
        result.messages_per_op.unwrap_or_default(),
        [latency.median, latency.p95, latency.max],
    )
}

/// The `efficient` job in virtual time, with these node options.
pub fn efficient(node_options: &str) -> Options {
    let mut options = Options::new(Job::Efficient);
    options.virtual_time = true;
    options.nodes.args = node_options.split_whitespace().map(String::from).collect();
    options
}

/// Runs `options` in virtual time, overwriting the previous run's files in `dir`.
///
/// # Errors
///
/// [`Failure`] if the run fails or its files cannot be written.
pub fn measure(options: &Options, dir: &Path) -> Result<RunResult, Failure> {
    signals::defer_signals();

    let progress = ProgressLine::shown_if(is_interactive(&std::io::stderr()));
    let recording = Recording::create(dir)?;
    run_virtual(options, recording, None, progress)?
        .completed()?
        .decide(dir)
}
