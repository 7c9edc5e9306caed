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

use crate::cli::{self, Command};
use crate::run::options::Options;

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

fn words(line: &str) -> Vec<String> {
    line.split_whitespace().map(String::from).collect()
}

/// Parses the command line of a run.
fn parse_run(line: &str) -> Options {
    match cli::parse_line(line) {
        Ok(Command::Run(options)) => *options,
        other => panic!("`{line}` should start a run, but parses as {other:?}"),
    }
}
