//! `torture --bin`: tries to break a user's node with the built-in [stories].

use std::collections::BTreeSet;
use std::fs::File;
use std::path::{Path, PathBuf};

use hubcast::workload::Name;

use super::plays::{Finding, Player, Symptom};
use super::report::Report;
use super::verdict::{LONG_SILENCE, Tally, Verdict, count_replays, describe_verdict, labeled};
use crate::commands::{handle_signals, job, print, stories::story_options};
use crate::report::store;
use crate::run::result::Ranking;
use crate::sim::nodes::file_limit;
use crate::sim::nodes::program::Program;
use crate::support::args::caller::{self, quote_path};
use crate::support::failure::{Failure, FailureKind};
use crate::support::screen::{self, Rank};
use crate::support::terminal::{Style, fill, paint};
use crate::support::words::list;
use crate::torture::stories::{self, BuiltIn};

/// How many `torture` commands can test one workload in the same directory at once.
const MAX_COMMANDS: usize = 32;

/// Tortures `program` and prints the report. Returns whether it held up; late and slow nodes count
/// as passing.
///
/// # Errors
///
/// [`Failure`] if the workload has no stories, the program cannot be started, a file cannot be
/// written, or a signal arrives.
pub fn main(program: &Program, workload: Option<Name>, is_verbose: bool) -> Result<bool, Failure> {
    let stories = workload.map_or(Vec::new(), stories::for_workload);
    let (Some(workload), Some(first)) = (workload, stories.first()) else {
        return Err(Failure::usage(
            "torture --bin needs -w broadcast, g-counter, pn-counter or kafka",
        ));
    };

    // Reject a bad program before creating a directory.
    let options = story_options(&first.parsed, Some(program), Path::new(""));
    if !options.map_err(Failure::usage)?.virtual_time {
        job::find_program(Some(program))?;
        let largest = stories.iter().map(|story| story.parsed.nodes).max();
        file_limit::check_room_for(largest.unwrap_or_default())?;
    }

    let (dir, _lock) = claim_dir(workload)?;
    let player = Player {
        program,
        dir: dir.join("plays"),
        repeated: Default::default(),
    };
    player.delete_old_plays(&stories);
    handle_signals();

    let bin = quote_path(program);
    let count = stories.chunk_by(|a, b| a.name == b.name).count();
    let name = workload.name();
    let mut report = Report::new(&stories, &dir, &bin, is_verbose);
    report.print(&fill(&format!(
        "Playing {count} {name} stories against {bin}"
    )));

    let worst = torture(&player, &stories, &mut report);
    if let Some(text) = player.describe_repeats() {
        report
            .parts
            .push(Rank::Verdict.of(labeled(Style::Warning, "warning", &text)));
    }

    let (verdict, has_passed) = match worst {
        Ok(Some((verdict, story, finding))) => {
            report.add_story(story, &finding)?;
            let has_passed = verdict >= Verdict::Late;
            (describe_verdict(verdict, story, &finding), has_passed)
        }
        Ok(None) => {
            let text = format!("{count} stories did not break {bin}");
            print(&(screen::fit(&report.parts, 0, true) + &labeled(Style::Pass, "PASS", &text)));
            return Ok(true);
        }
        Err(failure) if failure.node.is_some() => {
            report.add_evidence(None, &Finding::abort(&failure).evidence);
            let outcome = Ranking::of_abort(&failure).outcome();
            let text = if failure.kind == FailureKind::NoReply {
                "a story could not be played, because its setup timed out every time"
            } else {
                "a node failed during setup"
            };
            let verdict = labeled(outcome.style(), outcome.label(), text);
            (verdict, false)
        }
        Err(failure) => return Err(failure),
    };
    report.finish(verdict);
    Ok(has_passed)
}

/// Plays all stories, then replays those that failed, simplest first, until one fails again.
/// Returns the story with the worst verdict, if any failed. Adds what it did to `report`.
fn torture<'a>(
    player: &Player<'_>,
    stories: &'a [BuiltIn],
    report: &mut Report<'_>,
) -> Result<Option<(Verdict, &'a BuiltIn, Finding)>, Failure> {
    let findings = player.play_all("running", stories, &mut |ended| report.tell_news(ended))?;
    let failed = summarize_round(stories, findings, report);
    if !failed.is_empty() {
        // The replays take a while, so say this now.
        let names = list(failed.iter().map(|(story, _)| story.name));
        report.print(&format!("Replaying what failed: {names}\n"));
    }

    let mut results = Vec::new();
    for (story, finding) in failed {
        let (verdict, finding) = replay_failure(player, story, finding, report)?;
        results.push((verdict, story, finding));
        if matches!(verdict, Verdict::Broken(_)) {
            break;
        }
    }
    Ok(results.into_iter().min_by_key(|(verdict, ..)| *verdict))
}

/// Adds each story's result and the warnings to `report`. Returns the stories that failed, each
/// with the seed that had the most serious symptom.
fn summarize_round<'a>(
    stories: &'a [BuiltIn],
    findings: Vec<Option<Finding>>,
    report: &mut Report<'_>,
) -> Vec<(&'a BuiltIn, Finding)> {
    let mut findings = findings.into_iter();
    let mut failed = Vec::new();
    let mut warnings = Vec::new();

    report.parts.push(Rank::Verbose.of("\n"));
    for seeds in stories.chunk_by(|a, b| a.name == b.name) {
        let (warned, mut found): (Vec<_>, Vec<_>) = seeds
            .iter()
            .zip(findings.by_ref())
            .filter_map(|(story, finding)| Some((story, finding?)))
            .partition(|(_, finding)| finding.symptom == Symptom::Warning);
        report
            .parts
            .push(Rank::Verbose.of(format_row(seeds, &found)));

        warnings.extend(warned.into_iter().take(1));
        found.sort_by_key(|(_, finding)| finding.symptom as u8);
        failed.extend(found.into_iter().next());
    }

    // A race or an exception shows up in story after story.
    let mut seen = BTreeSet::new();
    warnings.retain(|(_, it)| it.signature.clone().is_none_or(|bug| seen.insert(bug)));
    for (story, finding) in warnings {
        let text = format!("in '{}', {}", story.name, finding.summary);
        report
            .parts
            .push(Rank::Detail.of(labeled(Style::Warning, "warning", &text)));
    }
    failed
}

/// A story's row in the `--verbose` table. `found` holds those of its `seeds` that failed.
fn format_row(seeds: &[BuiltIn], found: &[(&BuiltIn, Finding)]) -> String {
    let mark = paint(Style::Fail, "failed");
    let mut result = match (found.len(), seeds.len()) {
        (0, _) => paint(Style::Pass, "ok"),
        (_, 1) => mark,
        (count, all) => format!("{mark} with {count} of {all} seeds"),
    };
    if found.iter().any(|(_, it)| it.symptom == Symptom::Abort) {
        result += " (aborted by a node)";
    }

    format!("  {:<9}{:<18}{result}\n", seeds[0].name, seeds[0].class())
}

/// Replays a failed story. Returns the verdict, and the finding to show with it.
fn replay_failure(
    player: &Player<'_>,
    story: &BuiltIn,
    finding: Finding,
    report: &mut Report<'_>,
) -> Result<(Verdict, Finding), Failure> {
    // Remove what could excuse the symptom, to tell a slow node from a broken one.
    let (replay, change) = match finding.symptom {
        Symptom::Incomplete => {
            let seconds = LONG_SILENCE.as_secs();
            let change = format!(", with {seconds} s of silence before the final reads");
            (story.with_silence(LONG_SILENCE), change)
        }
        Symptom::Timeouts => (story.without_latency(), ", without latency".into()),
        _ => (story.clone(), String::new()),
    };
    let count = count_replays(story);
    let text = format!("\nReplayed '{}' {count} times{change}\n", story.name);
    report.parts.push(Rank::Verbose.of(text));

    let replays = player.replay(&replay, count)?;
    let tally = Tally::of(&list_symptoms(&replays));

    // Keep the first finding, unless a replay shows that the machine was not to blame.
    let finding = match replays.into_iter().rfind(|it| it.symptom.is_failure()) {
        Some(clean) if finding.symptom == Symptom::Delayed => clean,
        _ => finding,
    };

    let mut verdict = Verdict::new(finding.symptom, tally);
    if verdict == Verdict::Late {
        let unchanged = player.replay(story, count)?;
        verdict = Verdict::of_lateness(&list_symptoms(&unchanged), count);
    }
    Ok((verdict, finding))
}

fn list_symptoms(findings: &[Finding]) -> Vec<Symptom> {
    findings.iter().map(|it| it.symptom).collect()
}

/// Locks a directory that no other `torture` is using: `torture/<workload>`, with a numeric suffix
/// if needed. It is not listed in the store, so it never evicts a run.
fn claim_dir(workload: Name) -> Result<(PathBuf, File), Failure> {
    let parent = caller::runs_dir().join("torture");
    let claim = |name: &str| Ok((parent.join(name), store::lock(&parent, name)?));
    (2..=MAX_COMMANDS).fold(claim(workload.name()), |claimed, number| {
        claimed.or_else(|_: Failure| claim(&format!("{}-{number}", workload.name())))
    })
}
