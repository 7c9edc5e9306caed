//! The scoreboard: one row per run, then the evidence for a failure, the verdict, and the reasons.

use std::path::{Path, PathBuf};

use super::Challenges;
use super::list::{CHALLENGES, Challenge, numbers};
use super::schedule::{self, FirstAttempt, Runner};
use super::summary::Summary;
use crate::commands::bin_option;
use crate::report::summary::nonzero;
use crate::run::options::DEFAULT_SEED;
use crate::run::result::{Outcome, limits};
use crate::support::args::caller;
use crate::support::failure::Failure;
use crate::support::screen::{self, Part, Rank};
use crate::support::terminal::{self, Style, fill, paint};

/// The workloads that `torture` has stories for.
const TORTURE_WORKLOADS: [&str; 3] = ["broadcast", "g-counter", "kafka"];

/// The most lines that the table may take from the screen for a failure. That is enough for 3d and
/// 3e, with a repeat of each.
const MAX_TABLE: usize = 11;

/// Up to this many failed challenges, the screen gives the reason for each.
const MAX_REASONS: usize = 2;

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
    let title = if runs.iter().any(|run| !run.is_broadcast()) {
        "challenge (* reply time)"
    } else {
        "challenge"
    };
    let mut table = row("", title, ["msgs/op", "median", "max"]);
    print(&table);

    let mut results = Vec::new();
    schedule::run_all(
        &runs,
        challenges.capacity(),
        runner,
        |run, summary, first| {
            let mut rows = result_rows(challenges, run, &summary);
            rows.extend(first.as_ref().map(first_attempt_rows));
            print(&rows);
            table += &rows;

            let report = finish(run, &summary)?;
            results.push(Finished {
                run,
                report,
                summary,
            });
            Ok(())
        },
    )?;

    let has_passed = results.iter().all(Finished::has_passed) && !runs.is_empty();
    print(&if has_passed {
        describe_success(challenges, &results, all_reports)
    } else {
        // A long table may scroll away, since the verdict names the runs again.
        let used = Some(screen::height(&table)).filter(|lines| *lines <= MAX_TABLE);
        let parts = describe_failure(challenges, &results);
        screen::fit(&parts, used.unwrap_or_default(), challenges.verbose)
    });
    Ok(has_passed)
}

/// A run that has ended.
struct Finished {
    run: &'static Challenge,
    report: Option<PathBuf>,
    summary: Summary,
}

impl Finished {
    fn has_passed(&self) -> bool {
        self.summary.outcome == Outcome::Pass
    }

    /// The run's evidence and report, under its name if it is one of several runs.
    fn evidence(&self, run_count: usize) -> Vec<Part> {
        let name = paint(self.summary.outcome.style(), self.run.id);
        let mut evidence = self.summary.brief.evidence.clone();
        if run_count > 1 {
            evidence.insert(0, Rank::Cause.of(format!("{name} {}\n", self.run.title)));
        }
        if let Some(path) = &self.report {
            evidence.push(Rank::Verdict.of(format!("report: {}\n", path.display())));
        }
        evidence
    }

    /// The run's warnings or reasons, each prefixed with its ID.
    fn notes(&self) -> impl Iterator<Item = Part> {
        let Summary { outcome, brief, .. } = &self.summary;
        let format = |part: &Part| part.rank.of(format_note(self.run.id, *outcome, &part.text));
        brief.reasons.iter().map(format)
    }
}

/// The line that counts the challenges that passed.
fn describe_total(challenges: &Challenges, results: &[Finished], verdict: Outcome) -> String {
    let count = |is_counted: fn(Outcome) -> bool| {
        let counted = results.iter().filter(|it| is_counted(it.summary.outcome));
        numbers(counted.map(|it| it.run)).len()
    };
    let (all, not_passed) = (count(|_| true), count(|outcome| outcome != Outcome::Pass));
    let label = paint(verdict.style(), verdict.label());
    let inconclusive = not_passed - count(|outcome| outcome == Outcome::Fail);
    let mut parts = vec![format!("{} of {all} passed", all - not_passed)];
    parts.extend(nonzero(&[
        (inconclusive as u64, "inconclusive"),
        (challenges.without_program().len() as u64, "left out"),
    ]));
    format!("\n{label}: {}\n", parts.join(", "))
}

fn describe_success(challenges: &Challenges, results: &[Finished], all_reports: &Path) -> String {
    let runs = challenges.runnable();
    let warnings = results.iter().flat_map(Finished::notes);
    let mut text: String = warnings.map(|part| part.text).collect();
    text += &(describe_pairs(&runs) + &describe_programs(challenges, &runs));
    if !text.is_empty() {
        text.insert(0, '\n');
    }
    text += &describe_total(challenges, results, Outcome::Pass);
    text += &suggest_torture(challenges, &runs).unwrap_or_else(|| suggest_next(challenges, &runs));
    let reports: Vec<&PathBuf> = results.iter().flat_map(|it| &it.report).collect();
    text + &match reports[..] {
        [] => String::new(),
        [report] => format!("report: {}\n", report.display()),
        _ => format!("reports: {}\n", all_reports.display()),
    }
}

/// The evidence for one run, then the verdict and every run's reasons.
fn describe_failure(challenges: &Challenges, results: &[Finished]) -> Vec<Part> {
    let (passed, others): (Vec<_>, Vec<_>) = results.iter().partition(|it| it.has_passed());
    let not_passed = numbers(others.iter().map(|it| it.run));
    let runs = challenges.runnable();
    let mut passing = runs.clone();
    passing.retain(|run| !not_passed.contains(&run.number()));

    // A missed limit speaks for itself, and an inconclusive run has no evidence.
    let needs_no_evidence = |it: &Summary| (it.outcome != Outcome::Fail, it.missed_only_limits);
    let shown = others
        .iter()
        .min_by_key(|it| needs_no_evidence(&it.summary))
        .map(|it| it.run);
    let is_shown = |it: &Finished| shown.is_some_and(|run| run.id == it.run.id);

    let mut parts = vec![Rank::Verdict.of("\n")];
    parts.extend(passed.iter().flat_map(|it| it.notes()));
    parts.push(Rank::Verbose.of(describe_pairs(&runs)));
    parts.push(Rank::Detail.of(describe_programs(challenges, &runs)));

    // The screen has room for one run's evidence. The rest is left to `--verbose`.
    for it in &others {
        let evidence = it.evidence(results.len());
        let min_rank = if is_shown(it) {
            Rank::Verdict
        } else {
            Rank::Verbose
        };
        parts.extend(evidence.iter().map(|it| it.rank.max(min_rank).of(&it.text)));
    }

    // If everything failed, the rerun command would just repeat what the user typed.
    if !passing.is_empty() {
        parts.extend(suggest_torture(challenges, &passing).map(|text| Rank::Detail.of(text)));
        let command = rerun_command(challenges, &not_passed);
        parts.push(Rank::Verdict.of(format!("rerun:  {command}\n")));
    }

    let worst = others.iter().map(|it| it.summary.outcome).max();
    let total = describe_total(challenges, results, worst.unwrap_or(Outcome::Fail));
    parts.push(Rank::Verdict.of(total));
    for it in &others {
        let is_same_challenge = shown.is_some_and(|run| run.number() == it.run.number());
        let lower = |rank: Rank| match rank {
            _ if is_shown(it) => rank,
            // A few failures all keep their reason, even if the evidence has to make room.
            Rank::Verdict if not_passed.len() <= MAX_REASONS => Rank::Cause,
            _ if is_same_challenge => rank.max(Rank::Cause),
            _ => rank.max(Rank::Detail),
        };
        parts.extend(it.notes().map(|part| lower(part.rank).of(part.text)));
    }
    parts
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
    let mut later = CHALLENGES.iter().skip_while(|run| Some(run.id) != last);
    let next = later.nth(1);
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

/// The result of an attempt that was repeated, and where its files are.
fn first_attempt_rows(first: &FirstAttempt) -> String {
    let name = format!("   attempt 1: {}", first.summary.outcome.label());
    let figures = first.summary.figures.each_ref().map(String::as_str);
    let files = format!("{:17}kept in {}\n", "", first.directory.display());
    row("", &name, figures) + &files
}

fn row(verdict: &str, name: &str, [messages, median, max]: [&str; 3]) -> String {
    format!("{verdict:<14}{name:<28} {messages:>9} {median:>10} {max:>10}\n")
}

/// The wrap width for a run's notes, leaving room for the `id` prefix.
pub fn notes_width(id: &str) -> usize {
    terminal::width().saturating_sub(id.len() + 2)
}

/// Prefixes a run's wrapped note with its ID.
fn format_note(id: &str, outcome: Outcome, note: &str) -> String {
    let style = match outcome {
        Outcome::Pass => Style::Warning,
        other => other.style(),
    };
    note.lines()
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
