//! Tests the `testbed` binary as a user runs it.

#[path = "../support/size.rs"]
mod test_size;
#[path = "../support/text.rs"]
mod text;

mod blame;
mod explanations;
mod faulty_nodes;
mod interruptions;
mod maelstrom;
mod old_journals;
mod own_programs;
mod quoted_text;
mod recording;
mod reports;
mod star_in_python;
mod store;
mod system;
mod usage;
mod vacuous;
mod workloads;

#[path = "../support/processes.rs"]
mod processes;

use std::process::Command;
use std::time::{Duration, Instant};

use processes::{dir, empty_dir, testbed, text};

/// Runs `testbed ARGS` in an empty directory, checks its exit status, and returns stdout and
/// stderr.
pub fn run(status: i32, name: &str, args: &str) -> (String, String) {
    run_command(status, testbed(&empty_dir(name), args))
}

pub fn run_command(status: i32, mut command: Command) -> (String, String) {
    let output = command.output().unwrap();
    let (stdout, stderr) = (text(&output.stdout), text(&output.stderr));
    assert_eq!(
        output.status.code(),
        Some(status),
        "{command:?}: {stdout}{stderr}"
    );
    (stdout, stderr)
}

/// Reads a file that a run wrote. The path starts with the name of the run's directory.
pub fn read(path: &str) -> String {
    let path = dir(path);
    std::fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

/// Polls until `is_done`, and fails after a minute.
pub fn wait_until(mut is_done: impl FnMut() -> bool) {
    let started = Instant::now();
    while !is_done() {
        assert!(
            started.elapsed() < Duration::from_secs(60),
            "the run should end within a minute"
        );
        std::thread::sleep(Duration::from_millis(20));
    }
}

/// Writes an executable shell script, and returns its path.
pub fn write_script(name: &str, text: &str) -> String {
    let path = empty_dir(&format!("{name}-bin")).join("program");
    processes::write_script(&path, text);
    path.display().to_string()
}

/// Options for a short run, with enough quiet time for the last values to spread on a busy machine.
pub const SHORT: &str = "--time-limit 1 --latency 1 --quiet 3";
