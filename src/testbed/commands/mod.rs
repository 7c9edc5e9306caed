//! The commands of the testbed. Each has its own module. Several commands share `job`, which
//! carries out a run, `maelstrom`, and `series` of runs.

pub mod agreement;
pub mod bench;
pub mod challenges;
mod comparison;
pub mod frontier;
pub mod job;
pub mod maelstrom;
pub mod picture;
pub mod play;
pub mod scale;
pub mod series;
pub mod serve;
mod stderr;
pub mod torture;
pub mod trace;

use std::io::{self, Write};
use std::path::PathBuf;

use crate::nodes::Failure;
use crate::terminal::is_interactive;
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

/// Prints a text to stdout. Errors are ignored: a closed stdout must not end the testbed before it
/// has ended its nodes.
pub fn print(text: &str) {
    let _ = io::stdout().write_all(text.as_bytes());
}
