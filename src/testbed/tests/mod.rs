//! End-to-end tests: [`misbehaving`] checks the testbed's verdicts on buggy nodes, and
//! [`scenarios`] runs whole hubcast clusters.

mod clients;
mod latency_target;
mod layers;
mod lines;
pub mod misbehaving;
mod random_node;
mod ranking;
mod recorded_requests;
pub mod scenarios;
mod sentences;
mod transcripts;
mod workload_names;

use std::fmt::Debug;
use std::fs;
use std::ops::RangeBounds;
use std::path::Path;
use std::sync::atomic::{AtomicUsize, Ordering};

use crate::commands::virtual_run::run_virtual;
use crate::nodes::sans_io::{Node, SansIoHost};
use crate::recording::writer::Recording;
use crate::run::options::Options;
use crate::run::result::{FinishedRun, RunResult};
use crate::run::{ProgressLine, run};
use crate::support::failure::Failure;

/// Calls `run` with a fresh temporary path, and deletes that directory afterwards.
pub fn in_scratch_dir<T>(run: impl FnOnce(&Path) -> T) -> T {
    // Tests run concurrently in one process.
    static COUNT: AtomicUsize = AtomicUsize::new(0);
    let (process, count) = (std::process::id(), COUNT.fetch_add(1, Ordering::Relaxed));
    let dir = std::env::temp_dir().join(format!("hubcast-testbed-{process}-{count}"));
    let result = run(&dir);
    let _ = fs::remove_dir_all(&dir);
    result
}

/// Performs a run in virtual time, and calls `inspect` with its result and its temporary directory.
pub fn simulate<T>(options: &Options, inspect: impl FnOnce(RunResult, &Path) -> T) -> T {
    in_scratch_dir(|dir| {
        let recording = Recording::create(dir).unwrap();
        let finished = run_virtual(options, recording, None, ProgressLine::Hidden);
        let finished = finished.and_then(FinishedRun::completed).unwrap();
        inspect(finished.decide(dir).unwrap(), dir)
    })
}

/// Like [`simulate`], but `start` creates each node, and the run may end in a failure.
fn simulate_nodes<T>(
    options: &Options,
    start: impl Fn() -> Box<dyn Node> + 'static,
    inspect: impl FnOnce(Result<RunResult, Failure>, &Path) -> T,
) -> T {
    let mut nodes = SansIoHost::new(options.nodes.count, start);
    in_scratch_dir(|dir| {
        let recording = Recording::create(dir).unwrap();
        let ended = run(options, &mut nodes, recording, ProgressLine::Hidden).completed();
        inspect(ended.and_then(|finished| finished.decide(dir)), dir)
    })
}

/// Asserts that a measured `value` lies in `range`. `what` says what has been measured.
#[track_caller]
pub fn assert_in<T: Debug + PartialOrd>(range: impl RangeBounds<T> + Debug, value: T, what: &str) {
    let is_in_range = range.contains(&value);
    assert!(is_in_range, "{what} should be in {range:?}, got {value:?}");
}

fn words(line: &str) -> Vec<String> {
    line.split_whitespace().map(String::from).collect()
}
