//! Checks the command lines in the docs, in doc comments and in program output, since readers paste
//! them into a shell.

use std::collections::BTreeSet;

use crate::pages::{chapters, code_blocks, find_files, read, reference};

/// Prefixes that identify a command in prose. In an `sh` block, every line is a command.
const PROGRAMS: [&str; 5] = ["./run.sh ", "hubcast ", "testbed ", "cargo ", "git "];

fn has_comment(command: &str) -> bool {
    command
        .split_whitespace()
        .any(|word| word.starts_with('#') && !word.starts_with("#!"))
}

/// Returns the command within a line, if any.
fn find_command(line: &str) -> Option<&str> {
    PROGRAMS
        .iter()
        .filter_map(|program| line.find(program))
        .min()
        .map(|start| &line[start..])
}

/// Interactive zsh would treat the comment as extra arguments.
#[test]
fn no_command_ends_in_a_comment() {
    let (mut commands, mut comments) = (0, BTreeSet::new());
    for path in [chapters(), reference()].concat() {
        let text = read(&path);
        for block in code_blocks(&text).iter().filter(|it| it.language == "sh") {
            commands += block.lines.len();
            let lines = block.lines.iter().filter(|line| has_comment(line));
            comments.extend(lines.map(|line| format!("{path}: {line}")));
        }
    }
    assert!(commands > 60, "expected over 60 commands, got {commands}");
    let files = ["README.md", "run.sh"].map(String::from);
    let paths = find_files("src").into_iter().chain(files);
    for path in paths.filter(|path| !path.ends_with(".png")) {
        let text = read(&path);
        let lines = text
            .lines()
            .filter_map(find_command)
            .filter(|command| has_comment(command));
        comments.extend(lines.map(|line| format!("{path}: {line}")));
    }
    assert!(
        comments.is_empty(),
        "no command should end in a comment, but these do: {comments:#?}"
    );
}
