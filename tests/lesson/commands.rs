//! The command lines of the pages, of the documentation in the sources, and of the texts that the
//! programs print. Readers paste them into their shell.

use std::collections::BTreeSet;

use crate::pages::{code_blocks, find_files, lesson, read};

/// The beginnings of a command line. In a block of commands, every line is one.
const PROGRAMS: [&str; 5] = ["./run.sh ", "hubcast ", "testbed ", "cargo ", "git "];

fn has_comment(command: &str) -> bool {
    let mut words = command.split_whitespace();
    words.any(|word| word.starts_with('#') && !word.starts_with("#!"))
}

/// Returns the part of a line that is a command, if it has one.
fn find_command(line: &str) -> Option<&str> {
    let starts = PROGRAMS.iter().filter_map(|program| line.find(program));
    starts.min().map(|start| &line[start..])
}

#[test]
fn no_command_has_a_comment_behind_it_because_zsh_passes_it_on_as_arguments() {
    let pages = lesson().into_iter().chain(["README.md".into()]);
    let (mut commands, mut comments) = (0, BTreeSet::new());
    for path in pages {
        let text = read(&path);
        for block in code_blocks(&text) {
            if block.language == "sh" {
                commands += block.lines.len();
                let lines = block.lines.iter().filter(|line| has_comment(line));
                comments.extend(lines.map(|line| format!("{path}: {line}")));
            }
        }
    }
    assert!(commands > 60, "only {commands} commands");
    let files = ["README.md", "run.sh"].map(String::from);
    let paths = find_files("src").into_iter().chain(files);
    for path in paths.filter(|path| !path.ends_with(".png")) {
        let text = read(&path);
        let lines = text.lines().filter_map(find_command);
        let lines = lines.filter(|command| has_comment(command));
        comments.extend(lines.map(|line| format!("{path}: {line}")));
    }
    assert!(comments.is_empty(), "{comments:#?}");
}
