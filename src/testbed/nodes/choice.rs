//! Decides which node a command tests.
//!
//! There is one rule: a command runs the star, unless it needs the full node. `--bin` overrides it.
//! Once it is decided, the node is an `Option<Program>`, in which `None` is the full node.

use std::path::Path;

use hubcast::config::UsageError;

use super::program::{self, Program};
use crate::support::args::caller;

/// The full node's name, for `--bin` and on the screen.
pub const FULL_NODE: &str = "hubcast";

/// The star's source, from the root of a clone or of the project that `examples` writes.
const STAR_SOURCE: &str = "src/star.rs";

/// What the command line says about the node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Choice {
    /// There is no `--bin`.
    #[default]
    Open,
    /// `--bin hubcast`
    FullNode,
    /// Any other `--bin`.
    Program(Program),
}

impl Choice {
    /// Parses the value of `--bin`.
    ///
    /// # Errors
    ///
    /// [`UsageError`] if it names a source that is missing or cannot be compiled.
    pub fn parse(typed: &str) -> Result<Choice, UsageError> {
        match typed {
            FULL_NODE if program::names_our_node(typed) => Ok(Choice::FullNode),
            "star" if program::names_our_node(typed) => find_star().map(Choice::Program),
            _ => Program::identify(typed).map(Choice::Program),
        }
    }

    /// The node to run, given whether the command asks for something that the star lacks.
    ///
    /// # Errors
    ///
    /// [`UsageError`] if that is the user's copy of the star, and it cannot be compiled.
    pub fn decide(&self, needs_full_node: bool) -> Result<Option<Program>, UsageError> {
        match self {
            Choice::Open if needs_full_node => Ok(None),
            Choice::Open => find_star().map(Some),
            Choice::FullNode => Ok(None),
            Choice::Program(program) => Ok(Some(program.clone())),
        }
    }

    /// The program that `--bin` names, unless that is the full node.
    pub fn program(&self) -> Option<&Program> {
        match self {
            Choice::Program(program) => Some(program),
            Choice::Open | Choice::FullNode => None,
        }
    }
}

/// The star that the user means. A clone's `run.sh` has just built it, next to the testbed. An
/// installed star has none of the user's edits, so it gives way to the copy in their project.
fn find_star() -> Result<Program, UsageError> {
    let project = caller::project_dir();
    if caller::is_hubcast() && builds_star(project) {
        Program::identify(project.join(STAR_SOURCE))
    } else {
        Ok(Program::built_in_star())
    }
}

/// Whether the cargo project in `dir` has a star. Its manifest says so, however the star is edited.
fn builds_star(dir: &Path) -> bool {
    let manifest = std::fs::read_to_string(dir.join("Cargo.toml"));
    manifest.is_ok_and(|text| text.contains(&format!("\"{STAR_SOURCE}\"")))
}

/// A node's name on the first line of a command's output.
pub fn name_node(node: Option<&Program>) -> String {
    let Some(program) = node else {
        return FULL_NODE.into();
    };

    let name = program.file_name().unwrap_or(program.as_os_str()).display();
    if program.is_installed() && caller::is_hubcast() {
        format!("the installed {name}")
    } else {
        name.to_string()
    }
}
