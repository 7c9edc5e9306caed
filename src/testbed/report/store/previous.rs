//! Finds the previous run of a node that is being tuned, to show what the last change bought.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::Path;

use super::index::find_runs;
use crate::recording::cleanup::strip_attempt;
use crate::run::options::{Job, Options};
use crate::run::result::RunResult;
use crate::support::terminal::strip_controls;

/// Whether a run with these options is compared with the previous one.
fn applies_to(options: &Options) -> bool {
    matches!(options.job, Job::Efficient | Job::Partition) && options.nodes.bin.program().is_some()
}

/// A hash that two runs share if they have the same options, however those were typed. `program`
/// is the node's absolute path, unless it runs in memory. `None` if the run is never compared.
pub fn fingerprint(options: &Options, program: Option<&Path>) -> Option<String> {
    if !applies_to(options) {
        return None;
    }

    let mut options = options.clone();
    let node = std::mem::take(&mut options.nodes.bin);
    let bin = node.program()?;
    // A source is compiled into another directory each time.
    let source = std::path::absolute(node.path())
        .ok()
        .filter(|_| bin.is_source);
    let (kind, program) = (bin.kind, source.as_deref().or(program));
    options.output = Default::default();
    options.has_seed = false;
    options.load.has_concurrency = false;

    // The debug format has every option, so a new one cannot be forgotten here.
    let mut hasher = DefaultHasher::new();
    (format!("{options:?} {kind:?}"), program).hash(&mut hasher);
    Some(format!("{:016x}", hasher.finish()))
}

/// The figures that a user tunes, rounded as in the table of metrics.
pub fn format_figures(result: &RunResult) -> Option<String> {
    let mut text = result.format_messages_per_op()? + " messages per operation";
    if let Some(latency) = result.stable_latency {
        text += &format!(", median {} ms, maximum {} ms", latency.median, latency.max);
    }
    if let Some(bytes) = result
        .bytes_per_op()
        .filter(|_| result.options.job == Job::Efficient)
    {
        text += &format!(", {bytes} bytes per operation");
    }
    Some(text)
}

/// The figures of the newest run in `store` that has this `fingerprint`. Runs that
/// ended early or had to be repeated do not count.
pub fn find_figures(store: &Path, fingerprint: &str) -> Option<String> {
    let figures = find_runs(store)
        .into_iter()
        .filter(|(run, _)| strip_attempt(run) == run)
        .filter(|(_, entry)| entry.fingerprint.as_deref() == Some(fingerprint))
        .find_map(|(_, entry)| entry.figures)?;
    Some(strip_controls(&figures))
}
