//! Decides which node a command tests.
//!
//! There is one rule: without `--bin`, `broadcast` runs the star, and the other workloads run the
//! full node. The project that `examples` writes has only its star, which runs them all. No option
//! and no fault chooses the node, so a command that asks the star for something that it lacks is
//! [refused](Failure::refusal).

use std::path::{Path, PathBuf};

use hubcast::config::UsageError;

use super::program::{self, Program};
use super::tested::{FULL_NODE, TestedNode};
use crate::story::{Story, Subject};
use crate::support::args::caller;
use crate::support::failure::{Failure, Remedy};

/// The star's name, for `--bin`.
pub const STAR: &str = "star";

/// The star's source, from the root of a clone or of the project that `examples` writes.
const STAR_SOURCE: &str = "src/star.rs";

/// What the command line says about the node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Choice {
    /// There is no `--bin`.
    #[default]
    Open,
    /// `--bin` names this node.
    Named(TestedNode),
}

impl Choice {
    /// Parses the value of `--bin`.
    ///
    /// # Errors
    ///
    /// [`UsageError`] if it names a source that is missing or cannot be compiled.
    pub fn parse(typed: &str) -> Result<Choice, UsageError> {
        Ok(Choice::Named(match typed {
            FULL_NODE if program::names_our_node(typed) => TestedNode::Full,
            STAR if program::names_our_node(typed) => find_star()?.into(),
            _ => Program::identify(typed)?.into(),
        }))
    }

    /// Whether the rule picks the star, because there is no `--bin`.
    pub fn defaults_to_star(&self, is_broadcast: bool) -> bool {
        *self == Choice::Open && (is_broadcast || find_star_project().is_some())
    }

    /// The node that runs a workload.
    ///
    /// # Errors
    ///
    /// [`UsageError`] if that is the user's copy of the star, and it cannot be compiled.
    pub fn decide(&self, is_broadcast: bool) -> Result<TestedNode, UsageError> {
        match self {
            Choice::Named(node) => Ok(node.clone()),
            Choice::Open if self.defaults_to_star(is_broadcast) => Ok(find_star()?.into()),
            Choice::Open => Ok(TestedNode::Full),
        }
    }

    /// The node that runs a story. The settings `within` and `journal` name the full node.
    ///
    /// # Errors
    ///
    /// As for [`Choice::decide`], and a refusal of those settings in the star's project.
    pub fn decide_for_story(&self, story: &Story) -> Result<TestedNode, Failure> {
        if *self != Choice::Open || !story.names_full_node {
            return Ok(self.decide(story.subject() == Subject::Broadcast)?);
        }
        if find_star_project().is_some() {
            let reason = "a story with 'within' or 'journal' is for the full node, and this \
                          project has only the star";
            return Err(Failure::refusal(reason, Remedy::FullNode));
        }
        Ok(TestedNode::Full)
    }

    /// The program that `--bin` names, unless that is the full node.
    pub fn program(&self) -> Option<&Program> {
        match self {
            Choice::Named(node) => node.program(),
            Choice::Open => None,
        }
    }
}

/// The value of `--bin` for our node of this `name`, which a file of the user's may hide.
pub fn spell_our_node(name: &str) -> String {
    let path = match name {
        _ if program::names_our_node(name) => None,
        STAR => find_star().ok().map(|star| star.option_value()),
        _ => caller::own_program(name).ok(),
    };
    path.map_or(name.into(), |path| path.to_string_lossy().into_owned())
}

/// The star that the user means. A clone's `run.sh` has just built it, next to the testbed. An
/// installed star has none of the user's edits, so it gives way to the copy in their project.
fn find_star() -> Result<Program, UsageError> {
    let here = caller::project_dir();
    let is_clone = || caller::is_hubcast() && builds_star(&read_manifest(here));

    match find_star_project().or_else(|| is_clone().then(|| here.into())) {
        Some(root) => Program::identify(root.join(STAR_SOURCE)),
        None => Ok(Program::built_in_star()),
    }
}

/// The root of the project that `examples` has written, if an installed `hubcast` runs inside it.
/// As for cargo, the nearest manifest counts.
fn find_star_project() -> Option<PathBuf> {
    let start = caller::project_dir();
    let depth = start.join(".").canonicalize().ok()?.ancestors().count();
    let mut dirs = (0..depth).map(|steps| start.join("../".repeat(steps)));
    let root = dirs.find(|dir| dir.join("Cargo.toml").is_file())?;

    let manifest = read_manifest(&root);
    let is_clone = manifest.contains(&format!("name = \"{FULL_NODE}\""));
    (caller::is_hubcast() && builds_star(&manifest) && !is_clone).then_some(root)
}

fn read_manifest(dir: &Path) -> String {
    std::fs::read_to_string(dir.join("Cargo.toml")).unwrap_or_default()
}

/// Whether a cargo project has a star. Its manifest says so, however the star is edited.
fn builds_star(manifest: &str) -> bool {
    manifest.contains(&format!("\"{STAR_SOURCE}\""))
}
