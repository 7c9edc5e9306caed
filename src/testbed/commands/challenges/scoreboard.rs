//! The scoreboard: one row per run, then the evidence for a failure, the verdict, and the reasons.

use std::path::{Path, PathBuf};

use super::Challenges;
use super::list::{CHALLENGES, Challenge, numbers};
use super::schedule::{self, FirstAttempt, Runner};
use crate::commands::bin_option;
use crate::commands::child::Summary;
use crate::report::summary::{Layout, nonzero};
use crate::run::options::DEFAULT_SEED;
use crate::run::result::{Outcome, limits};
use crate::support::args::caller;
use crate::support::failure::Failure;
use crate::support::screen::{self, Part, Rank};
use crate::support::terminal::{fill, paint};
use crate::support::words::list;

/// The workloads that `torture` has stories for.
const TORTURE_WORKLOADS: [&str; 3] = ["broadcast", "g-counter", "kafka"];

/// The most lines that the table may take from the screen for a failure. That is enough for 3d and
/// 3e, with a repeat of each.
const MAX_TABLE: usize = 11;

/// Up to this many failed challenges, the screen gives the reason for each.
const MAX_REASONS: usize = 2;

/// Executes the runs of the chosen challenges with `runner`, and prints the scoreboard with
/// `print`. Returns whether every challenge passed.
///
/// A run's rows are printed once it and all earlier runs have their final result. If the run had to
/// be repeated, they also show its first attempt. `finish` is then called with the result, and
/// returns the path of the run's report, if any. If there are several reports, the path
/// `all_reports` is printed in their place.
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
    // `table` keeps a copy of what is printed, to work out how much of the screen is left.
    let runs = challenges.runnable();
    let mut table = header_row(&runs);
    print(&table);

    let mut results = Vec::new();
    let mut stalled = Vec::new();
    let add_result = |run: &'static Challenge, summary: Summary, first: Option<FirstAttempt>| {
        let mut rows = result_rows(challenges, run, &summary);
        if let Some(first) = &first {
            rows += &first_attempt_rows(first);
        }
        if summary.stall_warning.is_some() {
            stalled.push(run.id.to_owned());
        } else if first.is_some_and(|first| first.summary.stall_warning.is_some()) {
            stalled.push(format!("attempt 1 of {}", run.id));
        }
        print(&rows);
        table += &rows;

        let report = finish(run, &summary)?;
        results.push(Finished {
            run,
            report,
            summary,
        });
        Ok(())
    };
    schedule::run_all(&runs, challenges.capacity(), runner, add_result)?;

    let warning = warn_about_stalls(&stalled);
    print(&warning);

    let has_passed = !runs.is_empty() && results.iter().all(Finished::has_passed);
    if has_passed {
        print(&describe_success(challenges, &results, all_reports));
    } else if challenges.verbose {
        print(&screen::join_all(&describe_failure(challenges, &results)));
    } else {
        // A long table may scroll away, since the verdict names the runs again.
        let height = screen::height(&table);
        let kept = if height <= MAX_TABLE { height } else { 0 };
        let used = kept + screen::height(&warning);
        print(&screen::fit(&describe_failure(challenges, &results), used));
    }
    Ok(has_passed)
}

/// Names the `stalled` runs, whose figures may be distorted. Empty if there are none.
fn warn_about_stalls(stalled: &[String]) -> String {
    if stalled.is_empty() {
        return String::new();
    }

    let runs = list(stalled);
    let text = format!("the machine stalled in {runs}, so those figures may be too high");
    Layout::for_terminal().warning(&text)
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
        let mut evidence = Vec::from_iter(self.summary.evidence());
        if run_count > 1 {
            evidence.insert(0, Rank::Evidence.of(format!("{name} {}\n", self.run.title)));
        }
        if let Some(path) = &self.report {
            evidence.push(Rank::Verdict.of(format!("report: {}\n", path.display())));
        }
        evidence
    }

    /// The run's warnings or reasons, each prefixed with its ID.
    fn notes(&self) -> impl Iterator<Item = Part> {
        self.summary.notes(self.run.id)
    }
}

/// The line that counts the challenges, such as "INCONCLUSIVE: 1 of 2 passed, 1 inconclusive". A
/// challenge with two runs counts once, with the worse of their outcomes.
fn describe_total(challenges: &Challenges, results: &[Finished], verdict: Outcome) -> String {
    let count = |is_counted: fn(Outcome) -> bool| {
        let counted = results.iter().filter(|it| is_counted(it.summary.outcome));
        numbers(counted.map(|it| it.run)).len()
    };
    let all = count(|_| true);
    let not_passed = count(|outcome| outcome != Outcome::Pass);
    let inconclusive = not_passed - count(|outcome| outcome == Outcome::Fail);

    let label = paint(verdict.style(), verdict.label());
    let mut parts = vec![format!("{} of {all} passed", all - not_passed)];
    parts.extend(nonzero(&[
        (inconclusive as u64, "inconclusive"),
        (challenges.without_program().len() as u64, "left out"),
    ]));
    format!("\n{label}: {}\n", parts.join(", "))
}

/// Returns what follows the table if every run passed: any warnings, the verdict, what to try next,
/// and where the reports are.
fn describe_success(challenges: &Challenges, results: &[Finished], all_reports: &Path) -> String {
    let runs = challenges.runnable();
    let warnings = results.iter().flat_map(Finished::notes);
    let mut text: String = warnings.map(|part| part.text).collect();
    text += &(describe_pairs(&runs) + &describe_programs(challenges, &runs));
    if !text.is_empty() {
        text.insert(0, '\n');
    }

    text += &describe_total(challenges, results, Outcome::Pass);
    let suggestion = suggest_torture(challenges, &runs).or_else(|| suggest_next(challenges, &runs));
    text += &suggestion.unwrap_or_default();

    let reports: Vec<&PathBuf> = results.iter().flat_map(|it| &it.report).collect();
    text + &match reports[..] {
        [] => String::new(),
        [report] => format!("report: {}\n", report.display()),
        _ => format!("reports: {}\n", all_reports.display()),
    }
}

/// Returns what follows the table if not every run passed, in [ranked](Rank) parts. They end like
/// this:
///
/// ```text
/// rerun:  ./run.sh challenges 1
///
/// FAIL: 13 of 14 passed
/// 1: FAIL: n0 did not answer
/// ```
fn describe_failure(challenges: &Challenges, results: &[Finished]) -> Vec<Part> {
    let (passed, failed): (Vec<_>, Vec<_>) = results.iter().partition(|it| it.has_passed());
    let failures = Failures::new(failed);
    let runs = challenges.runnable();

    let mut parts = vec![Rank::Verdict.of("\n")];
    parts.extend(passed.iter().flat_map(|result| result.notes()));
    parts.push(Rank::Verbose.of(describe_pairs(&runs)));
    parts.push(Rank::Detail.of(describe_programs(challenges, &runs)));
    parts.extend(failures.evidence(results.len()));
    parts.push(screen::suggest_verbose());

    // If everything failed, the rerun command would just repeat what the user typed.
    let mut passing = runs;
    passing.retain(|run| !failures.numbers.contains(&run.number()));
    if !passing.is_empty() {
        parts.extend(suggest_torture(challenges, &passing).map(|text| Rank::Detail.of(text)));
        let command = rerun_command(challenges, &failures.numbers);
        parts.push(Rank::Verdict.of(format!("rerun:  {command}\n")));
    }

    let total = describe_total(challenges, results, failures.worst_outcome());
    parts.push(Rank::Verdict.of(total));
    parts.extend(failures.reasons());
    parts
}

/// The runs that failed or were inconclusive.
struct Failures<'a> {
    results: Vec<&'a Finished>,
    /// The numbers of their challenges, such as `3d`.
    numbers: Vec<&'static str>,
    /// The run whose evidence is shown. The screen has no room for that of a second one.
    featured: Option<&'static Challenge>,
}

impl<'a> Failures<'a> {
    fn new(results: Vec<&'a Finished>) -> Failures<'a> {
        // Feature the first run that needs its evidence most. An inconclusive run has none, and a
        // missed limit is explained among the reasons.
        let featured = results.iter().min_by_key(|result| {
            let is_inconclusive = result.summary.outcome != Outcome::Fail;
            (is_inconclusive, result.summary.missed_only_limits)
        });

        Failures {
            featured: featured.map(|result| result.run),
            numbers: numbers(results.iter().map(|result| result.run)),
            results,
        }
    }

    fn is_featured(&self, run: &Challenge) -> bool {
        self.featured.is_some_and(|featured| featured.id == run.id)
    }

    fn worst_outcome(&self) -> Outcome {
        let outcomes = self.results.iter().map(|result| result.summary.outcome);
        outcomes.max().unwrap_or(Outcome::Fail)
    }

    /// Every run's evidence. Only `--verbose` shows that of the runs that are not featured.
    fn evidence(&self, run_count: usize) -> Vec<Part> {
        let mut parts = Vec::new();
        for result in &self.results {
            for mut part in result.evidence(run_count) {
                if !self.is_featured(result.run) {
                    part.rank = Rank::Verbose;
                }
                parts.push(part);
            }
        }
        parts
    }

    /// Every run's reasons, each prefixed with its ID.
    fn reasons(&self) -> Vec<Part> {
        let mut parts = Vec::new();
        for result in &self.results {
            for part in result.notes() {
                parts.push(self.rank_reason(result.run, part.rank).of(part.text));
            }
        }
        parts
    }

    /// Lowers the `rank` of one of a run's reasons, so that it does not crowd out the featured run.
    /// A greater rank is less important.
    fn rank_reason(&self, run: &Challenge, rank: Rank) -> Rank {
        if self.is_featured(run) {
            return rank;
        }

        // A few failures all keep their main reasons, even if the evidence has to make room.
        let is_one_of_few = rank <= Rank::Evidence && self.numbers.len() <= MAX_REASONS;
        let is_featured_challenge = self.featured.is_some_and(|it| it.number() == run.number());
        if is_one_of_few || is_featured_challenge {
            rank.max(Rank::Reason)
        } else {
            rank.max(Rank::Detail)
        }
    }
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
    text + &bin_option(challenges.bin.as_ref())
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
fn suggest_next(challenges: &Challenges, runs: &[&Challenge]) -> Option<String> {
    let is_users_node = challenges.bin.is_some() && !challenges.virtual_time;
    if !is_users_node {
        return None;
    }

    let last = runs.last()?;
    let index = CHALLENGES.iter().position(|run| run.id == last.id)?;
    let next = CHALLENGES.get(index + 1)?;
    let command = rerun_command(challenges, &[next.number()]);
    Some(format!("next:   {command}\n"))
}

/// The table's first line. For workloads other than broadcast, the latencies are reply times, and
/// the line explains the `*` that marks them.
fn header_row(runs: &[&Challenge]) -> String {
    let title = if runs.iter().all(|run| run.is_broadcast()) {
        "challenge"
    } else {
        "challenge (* reply time)"
    };
    row("", title, ["msgs/op", "median", "max"])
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
