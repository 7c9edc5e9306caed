//! The scoreboard: one row per run, then evidence for any failures, the verdict, and the reasons.

use std::path::{Path, PathBuf};

use super::Challenges;
use super::list::{CHALLENGES, Challenge, numbers};
use super::schedule::{self, Runner};
use super::summary::Summary;
use crate::commands::bin_option;
use crate::explain::causes::diagram::fill;
use crate::run::options::DEFAULT_SEED;
use crate::run::result::{Outcome, limits};
use crate::support::args::caller;
use crate::support::failure::Failure;
use crate::support::terminal::{self, Style, paint};

/// The workloads that `torture` has stories for.
const TORTURE_WORKLOADS: [&str; 3] = ["broadcast", "g-counter", "kafka"];

/// Executes the chosen runs with `runner` and prints the scoreboard with `print`. Rows appear in
/// order, as soon as they are final. `finish` takes each final summary and returns the run's
/// report, if any. `all_reports` is the path to print if there are several. Returns whether every
/// challenge passed.
///
/// # Errors
///
/// [`Failure`] if the testbed receives a signal, or from `finish`.
pub fn run(
    challenges: &Challenges,
    runner: &mut impl Runner,
    mut finish: impl FnMut(&Challenge, &Summary) -> Result<Option<PathBuf>, Failure>,
    all_reports: &Path,
    mut print: impl FnMut(&str),
) -> Result<bool, Failure> {
    let runs = challenges.runnable();
    let has_reply_times = runs.iter().any(|run| !run.is_broadcast());
    let title = if has_reply_times {
        "challenge (* reply time)"
    } else {
        "challenge"
    };
    print(&row("", title, ["msgs/op", "median", "max"]));
    let mut results = Vec::new();
    schedule::run_all(&runs, challenges.capacity(), runner, |run, summary| {
        print(&result_rows(challenges, run, &summary));
        results.push((run, finish(run, &summary)?, summary));
        Ok(())
    })?;
    let (passed, others): (Vec<_>, Vec<_>) = results
        .iter()
        .partition(|(.., summary)| summary.outcome == Outcome::Pass);
    let not_passed = numbers(others.iter().map(|(run, ..)| *run));
    let mut passing = runs.clone();
    passing.retain(|run| !not_passed.contains(&run.number()));

    let mut notes: String = passed
        .iter()
        .map(|(run, _, summary)| format_notes(run.id, summary))
        .collect();
    notes += &(describe_pairs(&runs) + &describe_programs(challenges, &runs));
    for (run, report, summary) in &others {
        if others.len() > 1 || !passed.is_empty() && run.number() != passed[0].0.number() {
            let space = if notes.is_empty() { "" } else { "\n" };
            notes += &format!(
                "{space}{} {}\n",
                paint(summary.outcome.style(), run.id),
                run.title
            );
        }
        notes += &summary.evidence;
        notes.extend(
            report
                .iter()
                .map(|path| format!("report: {}\n", path.display())),
        );
    }
    if !notes.is_empty() {
        print(&format!("\n{notes}"));
    }

    let has_passed = others.is_empty() && !runs.is_empty();
    let failed = others
        .iter()
        .filter(|(.., summary)| summary.outcome == Outcome::Fail);
    let inconclusive = not_passed.len() - numbers(failed.map(|(run, ..)| *run)).len();
    let verdict = if has_passed {
        Outcome::Pass
    } else {
        Outcome::Fail
    };
    let (label, all) = (
        paint(verdict.style(), verdict.label()),
        numbers(runs.iter().copied()).len(),
    );
    let mut line = format!("\n{label}: {} of {all} passed", all - not_passed.len());
    for (count, what) in [
        (inconclusive, "inconclusive"),
        (challenges.without_program().len(), "left out"),
    ] {
        if count > 0 {
            line += &format!(", {count} {what}");
        }
    }
    line.push('\n');
    if has_passed {
        let reports: Vec<&PathBuf> = passed
            .iter()
            .filter_map(|(_, report, _)| report.as_ref())
            .collect();
        line += &suggest_torture(challenges, &passing)
            .unwrap_or_else(|| suggest_next(challenges, &runs));
        line += &match reports[..] {
            [] => String::new(),
            [report] => format!("report: {}\n", report.display()),
            _ => format!("reports: {}\n", all_reports.display()),
        };
    } else {
        // If everything failed, the rerun command would just repeat what the user typed.
        if !passing.is_empty() {
            print(&suggest_torture(challenges, &passing).unwrap_or_default());
            print(&format!(
                "rerun:  {}\n",
                rerun_command(challenges, &not_passed)
            ));
        }
        line.extend(
            others
                .iter()
                .map(|(run, _, summary)| format_notes(run.id, summary)),
        );
    }
    print(&line);
    Ok(has_passed)
}

/// If `--bin` is a directory, lists the files tested and the challenges that had no program.
fn describe_programs(challenges: &Challenges, runs: &[&Challenge]) -> String {
    if !challenges.bin.as_deref().is_some_and(Path::is_dir) {
        return String::new();
    }
    let programs: Vec<String> = numbers(runs.iter().copied())
        .into_iter()
        .filter_map(|id| challenges.program_for(id))
        .map(|path| caller::quote_path(&path))
        .collect();
    let mut text = format!("tested {}", programs.join(", "));
    if let skipped @ [_, ..] = &challenges.without_program()[..] {
        text += &format!("; no program in the directory for {}", skipped.join(" "));
    }
    fill(&text)
}

/// Lists the runs that get separate rows but count as one challenge in the verdict.
fn describe_pairs(runs: &[&Challenge]) -> String {
    let pairs: Vec<String> = runs
        .iter()
        .filter(|run| run.id != run.number())
        .map(|run| format!("{} and {}", run.number(), run.id))
        .collect();
    if pairs.is_empty() {
        return String::new();
    }
    format!("counted as one challenge: {}\n", pairs.join("; "))
}

/// The command that reruns only these challenges, with the same settings.
fn rerun_command(challenges: &Challenges, numbers: &[&str]) -> String {
    let mut text = caller::adapt_text("./run.sh challenges ") + &numbers.join(" ");
    text += &challenges.run_options();
    if challenges.seed != DEFAULT_SEED {
        text += &format!(" --seed {}", challenges.seed);
    }
    if let Some(jobs) = challenges.jobs {
        text += &format!(" --jobs {jobs}");
    }
    text + &bin_option(challenges.bin.as_deref())
}

/// Suggests `torture` for the user's most advanced passing program in each workload. Torture
/// stories need several nodes, so single-node challenges do not count.
fn suggest_torture(challenges: &Challenges, passing: &[&Challenge]) -> Option<String> {
    let command = |workload: &&str| {
        let run = passing
            .iter()
            .rfind(|run| run.workload() == *workload && run.has_several_nodes())?;
        let bin = bin_option(Some(&challenges.program_for(run.number())?));
        let torture = caller::adapt_text("./run.sh torture");
        Some(format!("  {torture} -w {workload}{bin}\n"))
    };
    let commands: String = TORTURE_WORKLOADS.iter().filter_map(command).collect();
    (!commands.is_empty() && !challenges.virtual_time)
        .then(|| format!("To look for bugs that the challenges miss, try:\n{commands}"))
}

/// Suggests the challenge after the last one that the user's node has passed.
fn suggest_next(challenges: &Challenges, runs: &[&Challenge]) -> String {
    let last = runs.last().map(|run| run.id);
    let next = CHALLENGES
        .iter()
        .skip_while(|run| Some(run.id) != last)
        .nth(1);
    match next.filter(|_| challenges.bin.is_some() && !challenges.virtual_time) {
        Some(next) => format!("next:   {}\n", rerun_command(challenges, &[next.number()])),
        None => String::new(),
    }
}

/// A run's row, followed by its limits, if any.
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

/// The wrap width for a run's notes, leaving room for the `id` prefix.
pub fn notes_width(id: &str) -> usize {
    terminal::width().saturating_sub(id.len() + 2)
}

/// A run's notes, each prefixed with its ID.
fn format_notes(id: &str, summary: &Summary) -> String {
    let style = match summary.outcome {
        Outcome::Pass => Style::Warning,
        other => other.style(),
    };
    summary
        .notes
        .lines()
        .filter(|line| !line.is_empty())
        .map(|line| {
            if line.starts_with(' ') {
                format!("{:indent$}{line}\n", "", indent = id.len() + 2)
            } else {
                format!("{}: {line}\n", paint(style, id))
            }
        })
        .collect()
}
