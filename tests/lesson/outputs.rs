//! The outputs of `./run.sh` in the README and the reference pages, compared with what the commands
//! print.

use std::collections::BTreeMap;
use std::process::Command;
use std::sync::Mutex;

use crate::compare::{Sentence, Tolerance, compare, correct, split};
use crate::figures::{check_figure, find_figures};
use crate::pages::{CodeBlock, code_blocks, may_refresh, read, reference, root, write};

/// The tests that run commands hold this, because two runs of a command cannot share its folder.
pub static RUNS: Mutex<()> = Mutex::new(());

/// A command of a page, and the part of its output that the page shows.
pub struct Example {
    /// The index of the command's line in the page.
    pub line: usize,
    pub command: String,
    pub output: Vec<Sentence>,
}

impl Example {
    fn new(line: usize, command: &str) -> Example {
        Example {
            line,
            command: command.to_owned(),
            output: Vec::new(),
        }
    }
}

/// Returns whether a command prints the same in each run.
pub fn is_reproducible(command: &str) -> bool {
    let reproducible = [
        "--virtual",
        "./run.sh trace",
        "./run.sh frontier",
        "./run.sh torture",
    ];
    let is_reproducible = reproducible.iter().any(|part| command.contains(part));
    command.starts_with("./run.sh") && is_reproducible
}

/// Returns the lines of a block that are not empty, each with its index in the page.
fn numbered_lines<'a>(block: &CodeBlock<'a>) -> impl Iterator<Item = (usize, &'a str)> {
    let lines = (block.start..).zip(block.lines.clone());
    lines.filter(|(_, line)| !line.trim().is_empty())
}

/// Finds the commands in a page's `sh` blocks. If the next block is `text`, it holds the output of the
/// last command.
pub fn find_examples(text: &str) -> Vec<Example> {
    let blocks = code_blocks(text);
    let mut examples = Vec::new();
    for (index, block) in blocks.iter().enumerate() {
        if block.language != "sh" {
            continue;
        }
        let commands = numbered_lines(block).filter(|(_, line)| line.starts_with("./run.sh"));
        examples.extend(commands.map(|(line, command)| Example::new(line, command)));
        // A block with a mark is checked like those of the lesson.
        if let Some(next) = blocks.get(index + 1).filter(|next| next.language == "text")
            && !next.line_above.starts_with("<!-- ")
            && let Some(example) = examples.last_mut()
        {
            example.output = split(next.start, next.lines.iter().copied());
        }
    }
    examples
}

/// Runs a command. Returns the lines that it prints.
pub fn run(command: &str) -> Vec<String> {
    let output = Command::new("sh")
        .args(["-c", command])
        .current_dir(root())
        .env("NO_COLOR", "1")
        .output()
        .expect("a shell");
    let printed = [output.stdout, output.stderr].concat();
    let printed = String::from_utf8_lossy(&printed);
    let lines = printed.lines().map(|line| line.trim_end().to_owned());
    lines.collect()
}

/// The comparison of all pages with the outputs of their commands.
#[derive(Default)]
struct Comparison {
    /// The lines that each command has printed. Some commands are on several pages.
    printed: BTreeMap<String, Vec<String>>,
    examples: usize,
    lines: usize,
    figures: usize,
    differences: usize,
}

impl Comparison {
    /// Compares a page, and prints each difference. Returns the corrected page.
    fn check_page(&mut self, path: &str) -> String {
        let text = read(path);
        let mut lines: Vec<String> = text.lines().map(str::to_owned).collect();
        let mut all_printed = String::new();
        let examples = find_examples(&text).into_iter();
        for example in examples.filter(|example| is_reproducible(&example.command)) {
            let command = &example.command;
            let printed = self.printed.entry(command.clone());
            let printed = printed.or_insert_with(|| run(command));
            all_printed += &(printed.join("\n") + "\n");
            let printed = split(0, printed.iter().map(String::as_str));
            let matches = compare(&example.output, &printed, Tolerance::Nothing);
            let count = example.output.len();
            println!("{path}:{}: {command}, {count} lines", example.line + 1);
            self.examples += 1;
            self.lines += count;
            for difference in matches.iter().filter(|sentence| !sentence.is_same) {
                println!("{difference}");
                self.differences += 1;
            }
            correct(&mut lines, matches);
        }
        self.check_figures(path, lines.join("\n") + "\n", &all_printed)
    }

    /// Does the same with the figures in the sentences of a page.
    fn check_figures(&mut self, path: &str, text: String, printed: &str) -> String {
        let mut corrected = text.clone();
        // From the end on, because a correction moves what follows it.
        for figure in find_figures(&text).iter().rev() {
            self.figures += 1;
            let Some(mistake) = check_figure(figure, printed) else {
                continue;
            };
            self.differences += 1;
            let line = text[..figure.start].matches('\n').count() + 1;
            let (number, mark) = (figure.number, figure.mark);
            println!("  {path}:{line}: {number} {} ({mark})", mistake.reason);
            if let Some(right) = mistake.right_number {
                corrected.replace_range(figure.start..figure.start + number.len(), &right);
            }
        }
        corrected
    }
}

#[test]
#[ignore = "runs every command of the pages: ./run.sh lesson"]
fn the_commands_print_each_output_and_each_figure_of_the_pages() {
    let _alone = RUNS.lock();
    let mut all = Comparison::default();
    for path in reference() {
        let corrected = all.check_page(&path);
        if may_refresh() && corrected != read(&path) {
            write(&path, &corrected);
        }
    }
    println!(
        "{} outputs compared, {} lines, {} figures in sentences, {} differences",
        all.examples, all.lines, all.figures, all.differences
    );
    assert!(all.examples > 0 && all.figures > 0, "the pages are empty");
    assert_eq!(all.differences, 0, "the pages differ from the outputs");
}
