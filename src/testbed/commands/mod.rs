//! The commands, each in a module of its name, and the modules that they share:
//!
//! | module | content |
//! |---|---|
//! | [`job`] | `test`, `workload`, `efficient`, `partition` and `crash`: a run and its report |
//! | [`both_nodes`] | the star beside hubcast, for `efficient` and `partition` |
//! | [`comparison`] | a table that compares hubcast with the star in four situations |
//! | [`maelstrom`] | a run on the real Maelstrom |
//! | [`child`] | a run in a process of its own |
//! | [`series`] | one job with different settings, for a table of measurements |
//! | [`stories`] | reading a story, and turning it into a run |
//! | [`story_ending`] | a story's warnings and its verdict |
//! | [`stderr`] | errors and warnings, wrapped for the terminal |

pub mod agreement;
pub mod bench;
pub mod both_nodes;
pub mod challenges;
mod child;
mod comparison;
pub mod examples;
pub mod frontier;
pub mod job;
pub mod maelstrom;
pub mod picture;
pub mod play;
pub mod scale;
pub mod series;
pub mod serve;
mod stderr;
pub mod stories;
pub mod story_ending;
pub mod torture;
pub mod trace;

use std::path::{Path, PathBuf};
use std::sync::Mutex;

use crate::nodes::program::Program;
use crate::nodes::{locked, signals};
use crate::recording::cleanup::NodeFiles;
use crate::report::store::RunDir;
use crate::support::args::caller;
use crate::support::failure::Failure;
pub use crate::support::terminal::print;
use crate::support::terminal::{clear_progress, is_interactive};
use crate::support::words::join;
pub use stderr::print_error;

/// The node that the user may take for their own, and how to choose another.
static WHOSE_NODE: Mutex<Option<&str>> = Mutex::new(None);

/// Notes whose node runs, if it is the full node (`None`), or an installed `program`, which has none
/// of the user's edits.
fn note_whose_node(program: Option<&Program>) {
    *locked(&WHOSE_NODE) = match program {
        None => Some("the full node; pass --bin PATH, or --bin star for broadcast"),
        Some(program) if !program.is_installed() || caller::is_run_sh() => None,
        Some(star) if star.is_star() => {
            Some("the installed star; for yours, pass --bin src/star.rs")
        }
        Some(_) => Some("the installed flood; for your own node, pass --bin PATH"),
    };
}

/// Prints that note in advance, where a verdict is minutes away or never comes.
fn print_whose_node_runs() {
    if let Some(node) = *locked(&WHOSE_NODE) {
        print_error(&format!("this runs {node}"));
    }
}

/// Prints that note once, after the verdict, where the user looks.
pub fn print_whose_node_ran() {
    if let Some(node) = locked(&WHOSE_NODE).take() {
        print_error(&format!("this ran {node}"));
    }
}

/// ` --bin PATH` and any ` -- ARGS`, quoted for a shell; empty if there is no program. It must end
/// the command line, because whatever follows would go to the node.
fn bin_option(program: Option<&Program>) -> String {
    let Some(program) = program else {
        return String::new();
    };

    let mut text = format!(" --bin {}", caller::quote_path(program));
    if !program.args.is_empty() {
        text += " -- ";
        text += &join(program.args.iter().map(|arg| caller::quote(arg)), " ");
    }
    text
}

/// Every program with this name on the `PATH`, in search order.
fn programs_on_path(name: &Path) -> Vec<PathBuf> {
    let dirs = std::env::var_os("PATH").unwrap_or_default();
    std::env::split_paths(&dirs)
        .map(|dir| dir.join(name))
        .filter(|path| path.is_file())
        .collect()
}

/// Handles Ctrl-C so that the run can stop its nodes first. The testbed exits within a second
/// regardless.
fn handle_signals() {
    signals::store_signals_with_watchdog(|number| {
        NodeFiles::finish_all();
        clear_progress();
        print_error(&format!("interrupted by signal {number}"));
    });
}

/// Fails if the testbed has received a signal.
fn check_for_signal() -> Result<(), Failure> {
    match signals::signal_received() {
        Some(number) => Err(Failure::new(format!("interrupted by signal {number}"))),
        None => Ok(()),
    }
}

/// Creates the directory for a run of `command`, and prints the store's warnings. In `store/`, the
/// run is filed under `name`.
fn open_run_dir(command: &str, name: &str) -> Result<RunDir, Failure> {
    let dir = RunDir::new(command, name)?;
    for warning in &dir.warnings {
        print_error(warning);
    }
    Ok(dir)
}
