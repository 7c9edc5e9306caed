//! How to start a node's program.

use std::io;
use std::path::{Path, PathBuf};
use std::process::Command;

use super::hints::{error_hint, is_out_of_resources, is_plain_script, script_hint};
use crate::support::failure::{Failure, FailureKind};

/// hubcast's option for its journal directory.
pub const DATA_DIR: &str = "--data-dir";

#[derive(Debug)]
pub struct Launcher {
    pub program: PathBuf,
    pub args: Vec<String>,
    /// The nodes' working directory.
    pub dir: PathBuf,
}

impl Launcher {
    /// The command that runs a node. As in Maelstrom, sh runs a script that has no `#!` line.
    pub fn build_command(&self) -> Command {
        let mut command = Command::new(&self.program);
        if is_plain_script(&self.program) {
            command = Command::new("/bin/sh");
            command.arg(&self.program);
        }
        // Without a backtrace, a panic inside std would not name the line of an edited star.
        if self.program.ends_with("star") {
            command.env("RUST_BACKTRACE", "1");
        }
        command.args(&self.args).current_dir(&self.dir);
        command
    }

    /// Adds a hint to the OS's error. A flaw in the file itself is the more specific one.
    pub fn explain_failed_start(&self, error: &io::Error) -> Failure {
        let (mut hint, kind) = if is_out_of_resources(error) {
            (String::new(), FailureKind::Other)
        } else {
            (script_hint(&self.program), FailureKind::BadProgram)
        };
        if hint.is_empty() {
            hint = error_hint(error);
        }

        let program = self.program.display();
        Failure::new(format!("cannot start {program}: {error}{hint}")).with_kind(kind)
    }
}

/// Makes path arguments absolute, for a node that runs in another directory.
///
/// An argument counts as a path if it exists and contains a dot or a slash. hubcast's data
/// directory always counts, even if it does not exist yet. A plain word never does, even if it
/// names a directory.
pub fn with_absolute_paths(args: Vec<String>) -> Vec<String> {
    let mut adapted = Vec::with_capacity(args.len());
    let mut is_data_dir = false;
    for arg in args {
        adapted.push(match arg.split_once('=') {
            Some((name, value)) if name.starts_with("--") && !is_data_dir => {
                format!("{name}={}", absolute_if_path(value, name == DATA_DIR))
            }
            _ => absolute_if_path(&arg, is_data_dir),
        });
        // The option's value is the next argument.
        is_data_dir = arg == DATA_DIR;
    }
    adapted
}

fn absolute_if_path(text: &str, is_data_dir: bool) -> String {
    let is_path = is_data_dir || (text.contains(['.', '/']) && Path::new(text).exists());
    match std::path::absolute(text) {
        Ok(path) if is_path => path.display().to_string(),
        _ => text.to_owned(),
    }
}
