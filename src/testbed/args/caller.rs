//! How the user called the testbed, and from which folder.
//!
//! | command | its name in all texts | the files of a run |
//! |---|---|---|
//! | `hubcast COMMAND` | as typed; hubcast passes it on | `store/<workload>/<time>/` |
//! | `maelstrom COMMAND` | the same: people replace Maelstrom by a link to hubcast | the same |
//! | `testbed COMMAND` | as typed | `target/runs/<command>/` |
//! | `./run.sh COMMAND` | as typed; the variable `RUN_SH` | the same, in the sources' folder |
//!
//! Paths are taken from the folder where the command was typed. `run.sh` builds and starts the
//! testbed in the folder of the sources, and passes on the other one as `RUN_SH_FROM`.

use std::ffi::OsString;
use std::io;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::OnceLock;

/// The program name in the texts of the testbed's sources. [`adapt_text`] replaces it.
const IN_TEXTS: &str = "./run.sh";

/// How the testbed was called.
#[derive(Debug)]
struct Caller {
    /// The program as the user typed it.
    program: String,
    /// The folder of the sources, if `run.sh` was called from another one.
    sources: Option<PathBuf>,
}

static CALLER: OnceLock<Caller> = OnceLock::new();

fn caller() -> &'static Caller {
    CALLER.get_or_init(|| Caller {
        program: IN_TEXTS.into(),
        sources: None,
    })
}

/// Stores how the testbed was called, and changes to the folder where the command was typed. `name`
/// is the first argument of the process.
pub fn set_caller(name: Option<OsString>) {
    let called = std::env::var_os("RUN_SH").or(name).unwrap_or_default();
    let program = called.to_string_lossy().into_owned();
    let here = std::env::current_dir().ok();
    let typed_in = std::env::var_os("RUN_SH_FROM").map(PathBuf::from);
    let elsewhere = typed_in.filter(|folder| folder.canonicalize().ok() != here);
    let has_moved = elsewhere.is_some_and(|folder| std::env::set_current_dir(folder).is_ok());
    let _ = CALLER.set(Caller {
        program,
        sources: here.filter(|_| has_moved),
    });
}

/// A command that starts the testbed again exactly as the user did.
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

/// The program's name without its folder. Errors begin with it.
pub fn program_name() -> String {
    let name = Path::new(&caller().program).file_name();
    name.map_or("testbed".into(), |name| name.to_string_lossy().into_owned())
}

/// Whether the user called `hubcast`, or a link to it with the name of Maelstrom's program.
pub fn is_hubcast() -> bool {
    program_name() == "hubcast" || is_maelstrom()
}

/// Whether the user called a link named `maelstrom`, as scripts written for Maelstrom do.
pub fn is_maelstrom() -> bool {
    program_name() == "maelstrom"
}

/// Returns `text` with the program name that the user typed. An installed `hubcast` has no folder
/// `target`, but `flood` and `star` beside itself.
///
/// Pass only the testbed's own words: a user's file may also be called `./run.sh`.
pub fn adapt_text(text: &str) -> String {
    let program = &caller().program;
    let text = match is_hubcast() {
        true => &text
            .replace("target/release/flood", "flood")
            .replace("target/release/star", "star"),
        false => text,
    };
    text.replace(IN_TEXTS, &quote(program))
}

/// An argument as a shell takes it: in quotes if it needs them.
pub fn quote(argument: &str) -> String {
    let is_plain = |c: char| c.is_alphanumeric() || "-_./:=,+@%".contains(c);
    match !argument.is_empty() && argument.chars().all(is_plain) {
        true => argument.into(),
        false => format!("'{}'", argument.replace('\'', "'\\''")),
    }
}

/// A path as a shell takes it: in quotes if it needs them.
pub fn quote_path(path: &Path) -> String {
    quote(&path.to_string_lossy())
}

/// The folder in which all runs leave their files.
pub fn runs_folder() -> PathBuf {
    if is_hubcast() {
        return "store".into();
    }
    let sources = caller().sources.as_deref().unwrap_or(Path::new(""));
    sources.join("target/runs")
}

/// Returns the path that the user typed. If it exists in the folder of the sources only, it is
/// taken from there. A `~` at its beginning is the user's home, as in a shell, which leaves it as it is
/// in `--bin=~/node`.
pub fn find_path(path: &Path) -> PathBuf {
    if let Ok(rest) = path.strip_prefix("~")
        && let Some(home) = std::env::var_os("HOME")
        && !path.exists()
    {
        return Path::new(&home).join(rest);
    }
    let in_sources = caller().sources.as_ref().map(|folder| folder.join(path));
    in_sources
        .filter(|other| !path.exists() && other.exists())
        .unwrap_or(path.to_owned())
}
