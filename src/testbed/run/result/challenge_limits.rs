//! The challenges' limits.

use crate::run::options::{Job, Options};

/// A Gossip Glomers challenge's limits, all exclusive.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    pub name: &'static str,
    /// Messages between servers per operation.
    pub messages_per_op: f64,
    /// Median stable latency, in milliseconds.
    pub median: u64,
    /// Maximum stable latency, in milliseconds.
    pub maximum: u64,
}

/// Challenge 3d, "Efficient Broadcast, Part I".
const LIMITS_3D: Limits = Limits {
    name: "3d",
    messages_per_op: 30.0,
    median: 400,
    maximum: 600,
};

/// Challenge 3e, "Efficient Broadcast, Part II".
const LIMITS_3E: Limits = Limits {
    name: "3e",
    messages_per_op: 20.0,
    median: 1000,
    maximum: 2000,
};

/// The limits that apply to this run. Each challenge has its own. The standard run uses the same
/// settings as 3d and 3e, so both sets apply.
pub fn limits(options: &Options) -> &'static [Limits] {
    match options.job {
        Job::Challenge("3d") => &[LIMITS_3D],
        Job::Challenge("3e") => &[LIMITS_3E],
        Job::Challenge(_) | Job::Workload => &[],
        _ if !options.limit_waivers().is_empty() => &[],
        _ => &[LIMITS_3D, LIMITS_3E],
    }
}

/// The limits that `results.json` and the report show, even if they do not apply.
pub fn compared(options: &Options) -> &'static [Limits] {
    match options.job {
        Job::Efficient | Job::Partition | Job::Crash if options.is_broadcast() => {
            &[LIMITS_3D, LIMITS_3E]
        }
        _ => limits(options),
    }
}

/// The [`limits`] that decide whether the run passes. With non-default node or load settings, only
/// 3e's do. Maelstrom enforces no limits, so none apply when only its rules are checked.
pub fn deciding(options: &Options) -> &'static [Limits] {
    match limits(options) {
        _ if options.job == Job::Test && !options.is_strict() => &[],
        [_, limits_3e] if options.is_tuned() => std::slice::from_ref(limits_3e),
        limits => limits,
    }
}
