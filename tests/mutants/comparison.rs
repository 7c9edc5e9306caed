//! Compares a mutant with the original. The last table in `src/docs/mechanisms.md` gives a command
//! for some mutants; `./run.sh mutants` runs it on both versions and prints the lines that differ.

use std::process::Command;

use crate::patched::{self, Copy, Patch};

/// A table row: a mutant, and a command that shows its effect.
pub struct Example {
    pub name: String,
    /// The command without `./run.sh`.
    pub command: String,
}

pub fn examples() -> Vec<Example> {
    let page = patched::root().join("src/docs/mechanisms.md");
    let page = std::fs::read_to_string(page).unwrap();
    page.lines()
        .filter_map(|line| {
            let row = line.strip_prefix("| `./run.sh ")?.strip_suffix(" |")?;
            let (command, name) = row.split_once("` | ")?;
            Some(Example {
                name: name.to_owned(),
                command: command.to_owned(),
            })
        })
        .collect()
}

/// Returns the arguments that the lesson passes to `./run.sh mutants`. Each is a substring of a
/// mutant's name.
pub fn names_in_lesson() -> Vec<String> {
    let text: String = patched::files::list_visible(patched::root().join("src/lesson"))
        .into_iter()
        .filter(|path| path.is_file())
        .chain([patched::root().join("src/docs/mechanisms.md")])
        .map(|path| std::fs::read_to_string(path).unwrap())
        .collect();
    text.split("./run.sh mutants \"")
        .skip(1)
        .filter_map(|rest| rest.split('"').next())
        .filter(|name| *name != "...")
        .map(str::to_owned)
        .collect()
}

/// Prints how the mutant changes its commands' output: the original's lines on the left, the
/// mutant's on the right.
pub fn print_comparison(copy: &Copy, mutant: &Patch) {
    let commands: Vec<String> = examples()
        .into_iter()
        .filter(|example| example.name == mutant.name)
        .map(|example| example.command)
        .collect();
    if commands.is_empty() {
        return;
    }
    let run_all = |copy: &Copy| -> Vec<String> {
        let testbed = copy.testbed().expect("the testbed should compile");
        let run = |command: &String| {
            let mut testbed = Command::new(&testbed);
            let args = command.split_whitespace();
            let output = testbed.args(args).current_dir(&copy.dir).output();
            String::from_utf8_lossy(&output.unwrap().stdout).into_owned()
        };
        commands.iter().map(run).collect()
    };
    let (original, mutated) = (run_all(copy), copy.with(mutant, run_all));
    for (command, (original, mutated)) in commands.iter().zip(original.iter().zip(&mutated)) {
        print_differences(command, original, mutated);
    }
}

fn print_differences(command: &str, original: &str, mutated: &str) {
    let missing_from = |other: &str, text: &str| -> Vec<String> {
        text.lines()
            .filter(|&line| other.lines().all(|other_line| other_line != line))
            .map(str::to_owned)
            .collect()
    };
    let left = missing_from(mutated, original);
    let right = missing_from(original, mutated);
    let width = left
        .iter()
        .map(|line| line.chars().count() + 2)
        .max()
        .unwrap_or_default()
        .max(12);
    println!("./run.sh {command}\n{:<width$}with the mistake", "as it is");
    for index in 0..left.len().max(right.len()) {
        let [left, right] = [&left, &right].map(|lines| lines.get(index).map_or("", |line| line));
        println!("{left:<width$}{right}");
    }
    println!();
}
