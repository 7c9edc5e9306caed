//! Identifies the `--bin` program: one of this project's nodes, or the user's own.
//!
//! The testbed can run its built-in copy of `flood` or `star` instead of the file. The name alone
//! is not enough to go on, because users call their programs `flood` and `star` too.

use std::fs;
use std::ops::Deref;
use std::path::{Path, PathBuf};

use super::built_in::read_star_source;
use crate::support::args::caller;

const FLOOD_SOURCE: &str = include_str!("../../flood.rs");
const STAR_FILES: [&str; 4] = [
    "star.rs",
    "star/json.rs",
    "star/message.rs",
    "star/stdio.rs",
];

/// Which node implementation a program is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// A build of hubcast. It runs as a process, and understands hubcast's options.
    Hubcast,
    /// The lesson's `flood`, which can also run in virtual time.
    Flood,
    /// The lesson's `star`, which can also run in virtual time.
    Star,
    /// Anything else. It only ever runs as a process.
    External,
}

/// The value of `--bin`. It dereferences to its path.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Program {
    path: PathBuf,
    pub kind: Kind,
    /// The arguments after `--`, for a command that derives its runs' options itself. A command
    /// that is a single run has them in its options instead.
    pub args: Vec<String>,
}

impl Program {
    /// Resolves a path as the user typed it. A missing file is not an error until it is started.
    pub fn resolve(typed: impl AsRef<Path>) -> Program {
        let typed = typed.as_ref();
        // A user's Rust project has a target/release of its own, even before it is built.
        let in_other_project = (typed.starts_with("target") || typed.starts_with("./target"))
            && fs::read_to_string("Cargo.toml").is_ok_and(|text| !text.contains("\"hubcast\""));
        let path = if in_other_project {
            typed.to_owned()
        } else {
            caller::find_path(typed)
        };
        let is_ours = |kind| match path.symlink_metadata() {
            Ok(_) => is_our_binary(&path, kind),
            Err(_) => !in_other_project && is_our_name(&path, kind),
        };
        let kind = match path.file_name().and_then(|name| name.to_str()) {
            Some("flood") if is_ours(Kind::Flood) => Kind::Flood,
            Some("star") if is_ours(Kind::Star) => Kind::Star,
            Some("hubcast") if !path.exists() || contains(&path, b"--within-ms") => Kind::Hubcast,
            _ => Kind::External,
        };
        let args = Vec::new();
        Program { path, kind, args }
    }

    /// The lesson's `star`, regardless of what is in the current directory.
    pub fn built_in_star() -> Program {
        Program::star_at("star".into())
    }

    /// The build of the lesson's `star` at this path.
    pub fn star_at(path: PathBuf) -> Program {
        let (kind, args) = (Kind::Star, Vec::new());
        Program { path, kind, args }
    }

    /// Whether this is the lesson's `star`.
    pub fn is_star(&self) -> bool {
        self.kind == Kind::Star
    }

    /// Whether the testbed has a copy of this node that runs in virtual time.
    pub fn is_built_in(&self) -> bool {
        matches!(self.kind, Kind::Flood | Kind::Star)
    }

    /// Whether this is one of this project's nodes, even if the user has edited or moved it.
    pub fn is_ours(&self) -> bool {
        self.is_built_in() || contains(self, &hubcast::SIGNATURE)
    }

    /// A note for the user if this is a built-in node, and the current directory has a different
    /// source file of that name. Their edits have no effect on the built-in one.
    pub fn describe_other_source(&self) -> Option<String> {
        let name = self.file_name()?.display();
        let (dir, file) = ["src/", ""]
            .into_iter()
            .find_map(|dir| Some((dir, find_edited_file(self.kind, Path::new(dir))?)))?;

        Some(format!(
            "this runs hubcast's own copy of {name}, which differs from your {dir}{file}. For \
             yours, run `rustc --edition 2024 -O {dir}{name}.rs --out-dir target` and pass --bin \
             target/{name}"
        ))
    }
}

impl Deref for Program {
    type Target = Path;

    fn deref(&self) -> &Path {
        &self.path
    }
}

/// Whether a nonexistent path is one of the documented names for a lesson node.
fn is_our_name(path: &Path, kind: Kind) -> bool {
    let directory = path.parent().and_then(Path::to_str);
    matches!(directory, Some("" | "target/release")) || is_built_from(path, kind)
}

/// Whether an existing file is the same lesson node as the testbed's built-in copy.
fn is_our_binary(path: &Path, kind: Kind) -> bool {
    let is_installed_copy = || {
        let testbed = std::env::current_exe().ok()?.canonicalize().ok()?;
        let installed = fs::read(testbed.with_file_name(path.file_name()?)).ok()?;
        Some(fs::read(path).ok()? == installed)
    };
    contains(path, &hubcast::SIGNATURE)
        && (is_built_from(path, kind) || is_installed_copy() == Some(true))
}

/// Whether `path` is `PROJECT/target/PROFILE/NAME`, and `PROJECT/src` has the node's source.
fn is_built_from(path: &Path, kind: Kind) -> bool {
    let target = path.ancestors().nth(2).filter(|up| up.ends_with("target"));
    let (Some(target), Some(name)) = (target, path.file_name()) else {
        return false;
    };

    let sources = target.with_file_name("src");
    sources.join(name).with_extension("rs").exists() && find_edited_file(kind, &sources).is_none()
}

/// The first of a built-in node's source files that `dir` has in another version.
fn find_edited_file(kind: Kind, dir: &Path) -> Option<&'static str> {
    let read = |file: &str| fs::read(dir.join(file)).ok();
    match kind {
        Kind::Flood => (read("flood.rs")? != FLOOD_SOURCE.as_bytes()).then_some("flood.rs"),
        Kind::Star => STAR_FILES.into_iter().find(|file| {
            read(file).is_some_and(|text| read_star_source(file).is_some_and(|own| own != text))
        }),
        Kind::Hubcast | Kind::External => None,
    }
}

/// Whether `path` is a regular file that contains `bytes`.
fn contains(path: &Path, bytes: &[u8]) -> bool {
    let has_bytes = |file: Vec<u8>| file.windows(bytes.len()).any(|window| window == bytes);
    path.is_file() && fs::read(path).is_ok_and(has_bytes)
}
