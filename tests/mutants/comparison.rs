//! Comparison of a mutant with the original. The last table of `src/docs/mechanisms.md` has a command
//! for some mutants. `./run.sh mutants` runs it with both versions, and prints the lines that differ.

use std::process::Command;

use crate::patched::{self, Copy, Patch};

/// A row of the table: a mutant, and a command that shows its effect.
pub struct Example {
    pub mistake: String,
    /// The command without `./run.sh`.
    pub command: String,
}

/// Returns the rows of the table, in order.
pub fn examples() -> Vec<Example> {
    let page = patched::root().join("src/docs/mechanisms.md");
    let page = std::fs::read_to_string(page).expect("the page of mechanisms");
    let rows = page.lines().filter_map(|line| {
        let row = line.strip_prefix("| `./run.sh ")?.strip_suffix(" |")?;
        let (command, mistake) = row.split_once("` | ")?;
        Some(Example {
            mistake: mistake.to_owned(),
            command: command.to_owned(),
        })
    });
    rows.collect()
}

/// Returns the names that the lesson gives to `./run.sh mutants`. Each is a part of a mistake.
pub fn names_in_the_lesson() -> Vec<String> {
    let pages = std::fs::read_dir(patched::root().join("src/lesson")).expect("a lesson");
    let pages = pages.map(|file| file.expect("a file").path());
    let pages = pages.filter(|path| path.is_file());
    let pages = pages.chain([patched::root().join("src/docs/mechanisms.md")]);
    let text: String = pages
        .map(|path| std::fs::read_to_string(path).expect("a page"))
        .collect();
    let names = text.split("./run.sh mutants \"").skip(1);
    let names = names.filter_map(|rest| rest.split('"').next());
    let names = names.filter(|name| *name != "...");
    names.map(str::to_owned).collect()
}

/// Prints the effect of the mutant on the output of its commands. The left column has the lines that
/// only the original prints, the right one those of the mutant.
pub fn print_comparison(copy: &Copy, mutant: &Patch) {
    let examples = examples().into_iter();
    let examples = examples.filter(|example| example.mistake == mutant.mistake);
    let commands: Vec<String> = examples.map(|example| example.command).collect();
    if commands.is_empty() {
        return;
    }
    let run_all = |copy: &Copy| -> Vec<String> {
        let testbed = copy.testbed().expect("the testbed compiles");
        let run = |command: &String| {
            let mut testbed = Command::new(&testbed);
            let args = command.split_whitespace();
            let output = testbed.args(args).current_dir(&copy.folder).output();
            String::from_utf8_lossy(&output.expect("the testbed runs").stdout).into_owned()
        };
        commands.iter().map(run).collect()
    };
    let (original, mutated) = (run_all(copy), copy.with(mutant, run_all));
    for (command, (original, mutated)) in commands.iter().zip(original.iter().zip(&mutated)) {
        print_differences(command, original, mutated);
    }
}

fn print_differences(command: &str, original: &str, mutated: &str) {
    let missing_in = |other: &str, text: &str| -> Vec<String> {
        let lines = text.lines();
        let lines = lines.filter(|&line| other.lines().all(|present| present != line));
        lines.map(str::to_owned).collect()
    };
    let left = missing_in(mutated, original);
    let right = missing_in(original, mutated);
    let width = left.iter().map(|line| line.chars().count() + 2).max();
    let width = width.unwrap_or_default().max(12);
    println!("./run.sh {command}\n{:<width$}with the mistake", "as it is");
    for index in 0..left.len().max(right.len()) {
        let [left, right] = [&left, &right].map(|lines| lines.get(index).map_or("", |line| line));
        println!("{left:<width$}{right}");
    }
    println!();
}
