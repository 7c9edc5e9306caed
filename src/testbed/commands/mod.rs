//! The commands of the testbed. Each has its own module. Several commands share `job`, which
//! carries out a run, `maelstrom`, and `series` of runs.

pub mod agreement;
pub mod bench;
pub mod challenges;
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
mod stories;
pub mod torture;
pub mod trace;

use std::path::{Path, PathBuf};

use crate::args::caller;
use crate::nodes::{Failure, signals};
use crate::recording::cleanup::NodeFiles;
use crate::store::RunFolder;
pub use crate::terminal::print;
use crate::terminal::{clear_progress, is_interactive};
pub use stderr::print_error;

/// The path of the program `hubcast`, which is in the testbed's own folder.
///
/// If the variable `NODE_PROFILE` names a profile of cargo, the program is in that profile's folder
/// instead. `run.sh` needs this: it builds the testbed with a profile that compiles in a minute,
/// and the node with the profile of a release.
pub fn own_program() -> Result<PathBuf, Failure> {
    let own = std::env::current_exe()?.canonicalize()?;
    Ok(match std::env::var_os("NODE_PROFILE") {
        Some(profile) => own.with_file_name("..").join(profile).join("hubcast"),
        None => own.with_file_name("hubcast"),
    })
}

/// The option ` --bin PATH`, to append to a command line; empty without a program.
fn bin_option(program: Option<&Path>) -> String {
    let path = program.map(caller::quote_path);
    path.map_or(String::new(), |path| format!(" --bin {path}"))
}

/// The programs with this name in the directories of `PATH`, in order.
fn programs_on_path(name: &Path) -> Vec<PathBuf> {
    let folders = std::env::var_os("PATH").unwrap_or_default();
    let paths = std::env::split_paths(&folders).map(|folder| folder.join(name));
    paths.filter(|path| path.is_file()).collect()
}

/// From now on Ctrl-C lets a run stop its nodes, and ends the testbed within a second in any case.
fn handle_signals() {
    signals::store_signals_with_watchdog(|number| {
        NodeFiles::finish_all();
        clear_progress();
        print_error(&format!("interrupted by signal {number}"));
    });
}

/// Creates the directory for a run of `command`, and prints the store's warnings. In `store/`, the
/// run is filed under `name`.
fn open_folder(command: &str, name: &str) -> Result<RunFolder, Failure> {
    let folder = RunFolder::new(command, name)?;
    for warning in &folder.warnings {
        print_error(warning);
    }
    Ok(folder)
}
