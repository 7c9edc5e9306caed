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

use std::fs;
use std::path::Path;
use std::sync::atomic::{AtomicUsize, Ordering};

use crate::recording::writer::Recording;
use crate::run::options::Options;
use crate::run::result::RunResult;
use crate::run::{ProgressLine, run_virtual};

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
        let (result, _) = run_virtual(options, recording, None, ProgressLine::Hidden).unwrap();
        inspect(result, dir)
    })
}

fn words(line: &str) -> Vec<String> {
    line.split_whitespace().map(String::from).collect()
}
