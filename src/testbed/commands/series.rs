//! A series: runs of one job with different settings, each a row of a table.

use std::path::Path;

use super::is_interactive;
use crate::nodes::Failure;
use crate::recording::writer::Recording;
use crate::run::options::{Job, Options};
use crate::run::result::RunResult;
use crate::run::run_virtual;

/// The messages per operation of a run, and the median, the 95th percentile and the maximum of its
/// stable latency in milliseconds. All are 0 without any operation.
pub fn metrics(result: &RunResult) -> (f64, [u64; 3]) {
    let latency = result.stable_latency.unwrap_or_default();
    let [_, median, p95, _, max] = latency;
    (
        result.messages_per_op.unwrap_or_default(),
        [median, p95, max],
    )
}

/// The job `efficient` in virtual time, with these options of the nodes.
pub fn efficient(node_options: &str) -> Options {
    Options {
        virtual_time: true,
        node_args: node_options.split_whitespace().map(String::from).collect(),
        ..Options::new(Job::Efficient)
    }
}

/// Runs `options` in virtual time. The run's files go to `folder`, over those of the last run.
///
/// # Errors
///
/// [`Failure`] if the run fails or its files cannot be written.
pub fn measure(options: &Options, folder: &Path) -> Result<RunResult, Failure> {
    let show_progress = is_interactive(&std::io::stderr());
    let recording = Recording::create(folder)?;
    let (result, _) = run_virtual(options, recording, None, show_progress)?;
    Ok(result)
}
