//! The scoreboard: a row for each run, then the warnings and the reasons for failures, and the verdict.

use super::Challenges;
use super::list::{Challenge, numbers};
use super::schedule::{self, Runner};
use super::summary::Summary;
use crate::args::caller;
use crate::commands::bin_option;
use crate::nodes::Failure;
use crate::run::options::DEFAULT_SEED;
use crate::run::result::{Outcome, limits};
use crate::terminal::{self, Style, paint};

/// The workloads that `torture` has stories for.
const TORTURE_WORKLOADS: [&str; 3] = ["broadcast", "g-counter", "kafka"];

/// Carries out the chosen runs with `runner`, and prints the scoreboard with `print`, each row as soon
/// as it and those above it are final. `finish` gets each final summary. Returns whether all
/// challenges passed.
///
/// # Errors
///
/// [`Failure`] if the testbed receives a signal, or from `finish`.
pub fn run(
    challenges: &Challenges,
    runner: &mut impl Runner,
    mut finish: impl FnMut(&Challenge, &Summary) -> Result<(), Failure>,
    mut print: impl FnMut(&str),
) -> Result<bool, Failure> {
    print(&row("", "challenge", ["msgs/op", "median", "max"]));
    let (mut not_passed, mut failed, mut notes) = (Vec::new(), Vec::new(), String::new());
    let runs = challenges.runnable();
    schedule::run_all(&runs, challenges.capacity(), runner, |run, summary| {
        print(&result_rows(challenges, run, &summary));
        notes += &format_notes(run.id, &summary);
        not_passed.extend((summary.outcome != Outcome::Pass).then_some(run));
        failed.extend((summary.outcome == Outcome::Fail).then_some(run));
        finish(run, &summary)
    })?;
    notes += &describe_pairs(&runs);
    let skipped = challenges.without_program();
    if !skipped.is_empty() {
        notes += &format!("no program in the directory for {}\n", skipped.join(" "));
    }
    if !notes.is_empty() {
        print(&format!("\n{notes}"));
    }
    let (all, not_passed) = (numbers(runs.iter().copied()).len(), numbers(not_passed));
    let passed = all - not_passed.len();
    let inconclusive = not_passed.len() - numbers(failed).len();
    let has_passed = passed == all && all > 0;
    let verdict = if has_passed {
        Outcome::Pass
    } else {
        Outcome::Fail
    };
    let mut line = format!(
        "\n{}: {passed} of {all} passed",
        paint(verdict.style(), verdict.label())
    );
    for (count, what) in [(inconclusive, "inconclusive"), (skipped.len(), "left out")] {
        if count > 0 {
            line += &format!(", {count} {what}");
        }
    }
    print(&(line + "\n"));
    if !not_passed.is_empty() {
        let command = rerun_command(challenges, &not_passed);
        print(&format!("rerun:  {command}\n"));
    }
    let mut passing = runs;
    passing.retain(|run| !not_passed.contains(&run.number()));
    print(&suggest_torture(challenges, &passing));
    Ok(has_passed)
}

/// Names the runs that have a row each, but count as one challenge in the verdict.
fn describe_pairs(runs: &[&Challenge]) -> String {
    let pairs: Vec<String> = runs
        .iter()
        .filter(|run| run.id != run.number())
        .map(|run| format!("{} and {}", run.number(), run.id))
        .collect();
    if pairs.is_empty() {
        return String::new();
    }
    format!(
        "counted as one challenge: {}
",
        pairs.join("; ")
    )
}

/// The command that runs only these challenges again, with the same settings.
fn rerun_command(challenges: &Challenges, numbers: &[&str]) -> String {
    let mut text = caller::adapt_text("./run.sh challenges --only ") + &numbers.join(",");
    text += &challenges.run_options();
    if challenges.seed != DEFAULT_SEED {
        text += &format!(" --seed {}", challenges.seed);
    }
    if let Some(jobs) = challenges.jobs {
        text += &format!(" --jobs {jobs}");
    }
    text + &bin_option(challenges.bin.as_deref())
}

/// Suggests `torture` for the user's most advanced passing program of each workload.
fn suggest_torture(challenges: &Challenges, passing: &[&Challenge]) -> String {
    let command = |workload: &&str| {
        let run = passing.iter().rfind(|run| run.workload() == *workload)?;
        let bin = bin_option(Some(&challenges.program_for(run.number())?));
        let torture = caller::adapt_text("./run.sh torture");
        Some(format!("  {torture} -w {workload}{bin}\n"))
    };
    let commands: String = TORTURE_WORKLOADS.iter().filter_map(command).collect();
    if commands.is_empty() || challenges.virtual_time {
        return String::new();
    }
    format!("To look for bugs that the challenges miss, try:\n{commands}")
}

/// The row of a run, followed by its limits if it has any.
fn result_rows(challenges: &Challenges, run: &Challenge, summary: &Summary) -> String {
    let label = summary.outcome.label();
    let name = format!("{} {}", run.id, run.title);
    let figures = summary.figures.each_ref().map(String::as_str);
    let painted = paint(summary.outcome.style(), label);
    let mut rows = row(label, &name, figures).replacen(label, &painted, 1);
    let options = run.options(challenges);
    for limit in options.map_or(&[][..], |options| limits(&options)) {
        let messages = limit.messages_per_op.to_string();
        let [median, max] = [limit.median, limit.maximum].map(|time| format!("{time} ms"));
        rows += &row("", "   limit", [&messages, &median, &max]);
    }
    rows
}

fn row(verdict: &str, name: &str, [messages, median, max]: [&str; 3]) -> String {
    format!("{verdict:<14}{name:<28} {messages:>9} {median:>10} {max:>10}\n")
}

/// Where the notes of the run `id` must wrap to fit beside it. Unit: columns.
pub fn notes_width(id: &str) -> usize {
    terminal::width().saturating_sub(id.len() + 2)
}

/// The notes of a run, with its ID in front of each.
fn format_notes(id: &str, summary: &Summary) -> String {
    let style = match summary.outcome {
        Outcome::Pass => Style::Warning,
        other => other.style(),
    };
    let lines = summary.notes.lines().filter(|line| !line.is_empty());
    lines
        .map(|line| match line.starts_with(' ') {
            true => format!("{:indent$}{line}\n", "", indent = id.len() + 2),
            false => format!("{}: {line}\n", paint(style, id)),
        })
        .collect()
}
