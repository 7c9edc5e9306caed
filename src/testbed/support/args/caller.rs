//! How the user invoked the testbed, and from which directory.
//!
//! | command | its name in messages | a run's files |
//! |---|---|---|
//! | `hubcast COMMAND` | as typed; hubcast passes it on | `store/<workload>/<time>/` |
//! | `maelstrom COMMAND` | the same; a symlink to hubcast can replace Maelstrom | the same |
//! | `testbed COMMAND` | as typed | `target/runs/<command>/` |
//! | a clone's `./run.sh COMMAND` | as typed; passed in `RUN_SH` | the same, in the source tree |
//! | the `./run.sh` of the star's project | the same | as for `hubcast`, which it calls |
//!
//! Paths are relative to the directory where the command was typed. `run.sh` starts the testbed in
//! the source tree, and passes the user's directory as `RUN_SH_FROM` and the cargo profile as
//! `RUN_SH_PROFILE`.

use std::ffi::{OsStr, OsString};
use std::io;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::OnceLock;

pub use hubcast::usage::quote;

use crate::support::failure::Failure;

/// Placeholder for the program name in our messages. [`adapt_text`] replaces it.
const PLACEHOLDER: &str = "./run.sh";

#[derive(Debug)]
struct Caller {
    /// The program as the user typed it.
    program: String,
    /// Whether the testbed was started through `hubcast`, even if `run.sh` did that.
    is_through_hubcast: bool,
    /// The source tree, if `run.sh` was called from elsewhere.
    sources: Option<PathBuf>,
}

static CALLER: OnceLock<Caller> = OnceLock::new();

fn caller() -> &'static Caller {
    CALLER.get_or_init(|| Caller {
        program: PLACEHOLDER.into(),
        is_through_hubcast: false,
        sources: None,
    })
}

/// Records how the testbed was invoked, and changes to the directory where the command was typed.
/// `name` is `argv[0]`.
///
/// # Errors
///
/// [`Failure`] if it cannot change to that directory, where the user's paths begin.
pub fn set_caller(name: Option<OsString>) -> Result<(), Failure> {
    let name = name.unwrap_or_default();
    let is_through_hubcast = Path::new(&name).ends_with("hubcast");
    let program = std::env::var_os("RUN_SH").unwrap_or(name);
    let here = std::env::current_dir().ok();
    let typed_in = std::env::var_os("RUN_SH_FROM").map(PathBuf::from);
    let elsewhere = typed_in.filter(|dir| dir.canonicalize().ok() != here);

    let _ = CALLER.set(Caller {
        program: program.to_string_lossy().into_owned(),
        is_through_hubcast,
        sources: here.filter(|_| elsewhere.is_some()),
    });

    if let Some(dir) = elsewhere {
        std::env::set_current_dir(&dir).map_err(|error| {
            Failure::new(format!("cannot return to {}: {error}", dir.display()))
        })?;
    }
    Ok(())
}

/// Builds a command that relaunches the testbed exactly as the user invoked it.
///
/// # Errors
///
/// If the testbed cannot find its own executable.
pub fn own_command() -> io::Result<Command> {
    let mut command = Command::new(std::env::current_exe()?);
    let mut args = std::env::args_os();
    command.arg0(args.next().unwrap_or_default()).args(args);
    if let Some(sources) = &caller().sources {
        command.current_dir(sources);
    }
    Ok(command)
}

/// The path of another of our programs, such as `hubcast`. They are all next to the testbed.
///
/// # Errors
///
/// [`Failure`] if the testbed cannot find its own executable.
pub fn own_program(name: impl AsRef<OsStr>) -> Result<PathBuf, Failure> {
    let testbed = std::env::current_exe()
        .and_then(|path| path.canonicalize())
        .map_err(Failure::cannot("find the testbed's own binary"))?;
    Ok(testbed.with_file_name(name))
}

/// Whether `run.sh` chose the unoptimised build.
pub fn is_unoptimised() -> bool {
    std::env::var_os("RUN_SH_PROFILE").is_some_and(|profile| profile == "first")
}

/// Replaces this process with the same `run.sh` command on the release build. Returns only if that
/// fails.
pub fn exec_optimised() -> io::Error {
    Command::new("/bin/sh")
        .arg(&caller().program)
        .args(std::env::args_os().skip(1))
        .env("RUN_SH_PROFILE", "release")
        .exec()
}

/// The program's file name, which prefixes error messages.
pub fn program_name() -> String {
    Path::new(&caller().program)
        .file_name()
        .map_or("testbed".into(), |name| name.to_string_lossy().into_owned())
}

/// Whether an installed `hubcast` runs, under its own name or through a link named `maelstrom`.
pub fn is_hubcast() -> bool {
    caller().is_through_hubcast || is_maelstrom()
}

/// Whether the user ran a link named `maelstrom`, as scripts written for Maelstrom do.
pub fn is_maelstrom() -> bool {
    program_name() == "maelstrom"
}

/// Substitutes the program name the user typed into `text`.
///
/// Only pass text the testbed wrote itself: a user's file could be called `./run.sh` too.
pub fn adapt_text(text: &str) -> String {
    text.replace(PLACEHOLDER, &quote(&caller().program))
}

/// Quotes a path for the shell, if necessary.
pub fn quote_path(path: &Path) -> String {
    quote(&path.to_string_lossy())
}

/// The directory that holds all runs.
pub fn runs_dir() -> PathBuf {
    if is_hubcast() {
        return "store".into();
    }
    project_dir().join("target/runs")
}

/// The directory of `run.sh`. It is empty if that is the current one, or if there is no `run.sh`.
pub fn project_dir() -> &'static Path {
    caller().sources.as_deref().unwrap_or(Path::new(""))
}

/// Resolves a path that the user typed, falling back to the source tree. Expands a leading `~`,
/// because shells leave it alone in `--bin=~/node`.
pub fn find_path(path: &Path) -> PathBuf {
    if let Ok(rest) = path.strip_prefix("~")
        && let Some(home) = std::env::var_os("HOME")
        && !path.exists()
    {
        return Path::new(&home).join(rest);
    }
    caller()
        .sources
        .as_ref()
        .map(|dir| dir.join(path))
        .filter(|other| !path.exists() && other.exists())
        .unwrap_or(path.to_owned())
}
