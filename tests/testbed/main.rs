//! Tests the `testbed` binary as a user runs it.

#[path = "../support/terminal.rs"]
mod terminal;
#[path = "../support/size.rs"]
mod test_size;
#[path = "../support/text.rs"]
mod text;

mod blame;
mod broken_stars;
mod built_on_star;
mod default_node;
mod explanations;
mod facts;
mod faulty_nodes;
mod grading;
mod index;
mod input;
mod installed;
mod interruptions;
mod maelstrom;
mod node_arguments;
mod old_journals;
mod open_files;
mod own_programs;
mod previous_run;
mod quoted_text;
mod recording;
mod reports;
mod results_json;
mod run_sh;
mod saved_files;
mod search;
mod silence;
mod sources;
mod star_challenges;
mod star_in_python;
mod star_trace;
mod stepper;
mod store;
mod story_verdicts;
mod suggestions;
mod system;
mod torture;
mod usage;
mod vacuous;
mod verdicts;
mod workloads;

#[path = "../support/patch.rs"]
mod patch;
#[path = "../support/processes.rs"]
mod processes;
#[path = "../support/random.rs"]
mod random;
#[path = "../support/star_edit/mod.rs"]
mod star_edit;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

// What the modules share. Each imports all of it.
use patch::Patch;
use processes::*;
use text::Text;

/// The command `testbed ARGS` after `ulimit LIMIT`, without core dumps.
fn testbed_with_ulimit(dir: &Path, limit: &str, args: &str) -> Command {
    let script = format!("ulimit -c 0; ulimit {limit}; exec \"$0\" {args}");
    let mut command = shell(&script, env!("CARGO_BIN_EXE_testbed"));
    command.current_dir(dir);
    command
}

/// Runs `testbed ARGS` in an empty directory, and checks its exit status.
#[track_caller]
fn run(status: i32, name: &str, args: &str) -> Exited {
    run_command(status, testbed(&empty_dir(name), args))
}

/// Reads a file that a run wrote. The path starts with the name of the run's directory.
fn read(path: &str) -> String {
    let path = dir(path);
    fs::read_to_string(&path).unwrap_or_else(|error| panic!("cannot read {path:?}: {error}"))
}

/// Writes an executable shell script, and returns its path.
fn write_bin(name: &str, text: &str) -> PathBuf {
    let path = empty_dir(&format!("{name}-bin")).join("program");
    write_script(&path, text);
    path
}

/// Like [`write_bin`], with the path quoted for a command line.
fn write_node(name: &str, text: &str) -> String {
    quote(write_bin(name, text))
}

/// Like [`run`], with a shell script as the node.
#[track_caller]
fn run_script(status: i32, name: &str, script: &str, args: &str) -> Exited {
    let node = write_node(name, script);
    run(status, name, &format!("{args} --bin {node}"))
}

/// Returns the command that traces a story in an empty directory, with a shell script as the node.
fn trace_script(name: &str, script: &str, story: &str) -> Command {
    let node = write_node(name, script);
    trace_story(&empty_dir(name), story, &format!("--bin {node}"))
}

/// Returns a shell script for a node that acknowledges every `broadcast`, stores nothing, and
/// handles a read with the shell code `on_read`.
fn broadcast_node(on_read: &str) -> String {
    shell_node(&format!(
        r#"*'"topology"'*) body='"type":"topology_ok"' ;;
        *'"broadcast"'*) body='"type":"broadcast_ok"' ;;
        *) {on_read} ;;"#
    ))
}

/// Links the testbed and hubcast into `dir`, where a test can put its own `star` or `star-stepper`
/// next to them. Returns the command `testbed ARGS` for that copy.
fn testbed_beside(dir: &Path, args: &str) -> Command {
    for program in [env!("CARGO_BIN_EXE_testbed"), env!("CARGO_BIN_EXE_hubcast")] {
        let link = dir.join(Path::new(program).file_name().unwrap());
        if !link.exists() {
            fs::hard_link(program, link).unwrap();
        }
    }
    let program = clean_command(dir.join("testbed"));
    as_typed(program, "testbed", dir, args)
}

/// The shell code for a read that returns no values.
const READS_NOTHING: &str = r#"body='"type":"read_ok","messages":[]'"#;

/// The arguments for a short `echo` run on one node.
const TEST_ECHO: &str = "test -w echo --node-count 1 --time-limit 1";

/// Options for a short run, with enough quiet time for the last values to spread on a busy machine.
const SHORT: &str = "--time-limit 1 --latency 1 --quiet 3";
