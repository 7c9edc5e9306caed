//! Tests of the testbed as a whole: [`misbehaving`] checks its verdicts on buggy nodes, and
//! [`scenarios`] runs whole clusters of hubcast.

mod latency_target;
mod layers;
pub mod misbehaving;
pub mod scenarios;
mod senseless;

use std::fs;
use std::path::Path;
use std::sync::atomic::{AtomicUsize, Ordering};

/// Runs a test with the path of a folder for it alone, and deletes the folder afterwards.
pub fn in_scratch_folder<T>(run: impl FnOnce(&Path) -> T) -> T {
    // Several tests run at the same time in one process.
    static COUNT: AtomicUsize = AtomicUsize::new(0);
    let (process, count) = (std::process::id(), COUNT.fetch_add(1, Ordering::Relaxed));
    let folder = std::env::temp_dir().join(format!("hubcast-testbed-{process}-{count}"));
    let result = run(&folder);
    let _ = fs::remove_dir_all(&folder);
    result
}
