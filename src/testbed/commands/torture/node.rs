//! `torture --bin`: tries to break a user's node with the built-in [stories].

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::time::Duration;

use hubcast::workload::Name;

use super::plays::{Finding, MAX_NODES, Player, Symptom};
use crate::commands::{handle_signals, job, print, stories::story_options};
use crate::recording::writer::cannot_write;
use crate::report::store;
use crate::report::summary::Layout;
use crate::sim::nodes::program::Program;
use crate::support::args::caller::{self, quote_path};
use crate::support::failure::{Failure, FailureKind};
use crate::support::screen::{self, Part, Rank};
use crate::support::terminal::{Style, fill, paint};
use crate::support::words::list;
use crate::torture::stories::{self, BuiltIn, SILENCE};

/// How long a replay stays silent before its final reads, if the first attempt's reads were
/// incomplete. The nodes are not polled in the meantime, since that would refresh their view of
/// `seq-kv`.
const LONG_SILENCE: Duration = Duration::from_secs(60);

/// The maximum number of replays of a failed story. A bug that shows up one time in three slips
/// through eight replays 4% of the time, and would then be mistaken for slowness.
const MAX_REPLAYS: usize = 8;

/// How many `torture` commands can test one workload in the same directory at once.
const MAX_COMMANDS: usize = 32;

/// The outcome of replaying a failed story, from worst to best.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Verdict {
    /// The node gave a wrong reply, lost data or crashed, or it failed again in this many replays.
    Broken(usize),
    /// The failure did not recur, and timing does not explain it.
    Unconfirmed,
    /// The story failed only while the machine was too busy.
    Delayed,
    /// The final reads were correct after a longer silence.
    Late,
    /// The only failures were timeouts, and they went away without latency.
    Slow,
}

impl Verdict {
    /// The verdict on a story that showed `symptom`, and then failed in this many replays.
    fn new(symptom: Symptom, failures: usize) -> Verdict {
        match (failures, symptom) {
            (0, Symptom::Incomplete) => Verdict::Late,
            (0, Symptom::Timeouts) => Verdict::Slow,
            (0, Symptom::Delayed) => Verdict::Delayed,
            (0, Symptom::Other) => Verdict::Unconfirmed,
            _ => Verdict::Broken(failures),
        }
    }
}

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
    let options = story_options(&first.parsed, Some(program), Path::new(""));
    if !options.map_err(Failure::usage)?.virtual_time {
        job::find_program(Some(program))?;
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
    let heading = fill(&format!("Playing {count} {name} stories against {bin}"));
    print(&heading);
    let mut parts = Vec::new();
    let worst = torture(&player, &stories, &mut parts);
    if let Some(text) = player.describe_repeats() {
        parts.push(Rank::Verdict.of(labeled(Style::Warning, "warning", &text)));
    }

    let (verdict, has_passed) = match worst {
        Ok(Some((verdict, story, finding))) => {
            let file = choose_story_file(&dir, story.name, &stories);
            fs::write(&file, &story.parsed.text).map_err(cannot_write(&file))?;
            parts.extend(describe_story(story, &finding, &file, &bin, is_verbose));
            let has_passed = verdict >= Verdict::Late;
            (describe_verdict(verdict, story, &finding), has_passed)
        }
        Ok(None) => {
            let text = format!("{count} stories did not break {bin}");
            print(&(screen::fit(&parts, 0, true) + &labeled(Style::Pass, "PASS", &text)));
            return Ok(true);
        }
        Err(failure) if failure.node.is_some() => {
            parts.push(Rank::Verdict.of("\n"));
            parts.extend(Finding::abort(&failure).evidence);
            let verdict = if failure.kind == FailureKind::NoReply {
                let text = "a story could not be played, because its setup timed out every time";
                labeled(Style::Warning, "INCONCLUSIVE", text)
            } else {
                labeled(Style::Fail, "FAIL", "a node failed during setup")
            };
            (verdict, false)
        }
        Err(failure) => return Err(failure),
    };
    parts.push(Rank::Verdict.of(verdict));
    let used = screen::height(&heading) + 1;
    print(&screen::fit(&parts, used, is_verbose));
    Ok(has_passed)
}

/// Plays all stories, then replays those that failed, simplest first, until one fails again.
/// Returns the story with the worst verdict, if any failed. Adds what it did to `parts`.
fn torture<'a>(
    player: &Player<'_>,
    stories: &'a [BuiltIn],
    parts: &mut Vec<Part>,
) -> Result<Option<(Verdict, &'a BuiltIn, Finding)>, Failure> {
    let mut findings = player.play_all("running", stories)?.into_iter();
    let (mut failed, mut warnings) = (Vec::new(), Vec::new());
    parts.push(Rank::Verbose.of("\n"));
    for seeds in stories.chunk_by(|a, b| a.name == b.name) {
        let (warned, mut found): (Vec<_>, Vec<_>) = seeds
            .iter()
            .zip(findings.by_ref())
            .filter_map(|(story, finding)| Some((story, finding?)))
            .partition(|(_, finding)| finding.symptom == Symptom::Warning);
        warnings.extend(warned.into_iter().take(1));
        let mark = paint(Style::Fail, "failed");
        let mut result = match (found.len(), seeds.len()) {
            (0, _) => paint(Style::Pass, "ok"),
            (_, 1) => mark,
            (count, all) => format!("{mark} with {count} of {all} seeds"),
        };
        let (name, class) = (seeds[0].name, seeds[0].class());
        if found.iter().any(|(_, it)| it.symptom == Symptom::Abort) {
            result += " (aborted by a node)";
        }
        parts.push(Rank::Verbose.of(format!("  {name:<9}{class:<18}{result}\n")));
        found.sort_by_key(|(_, finding)| finding.symptom as u8);
        failed.extend(found.into_iter().next());
    }
    // A race shows up in story after story.
    warnings.dedup_by(|(_, a), (_, b)| a.is_race && b.is_race);
    for (story, finding) in warnings {
        let text = format!("in '{}', {}", story.name, finding.summary);
        parts.push(Rank::Detail.of(labeled(Style::Warning, "warning", &text)));
    }
    if !failed.is_empty() {
        // The replays take a while, so say this now.
        let names = list(failed.iter().map(|(story, _)| story.name));
        print(&format!("Replaying what failed: {names}\n"));
    }
    let mut results = Vec::new();
    for (story, finding) in failed {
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
        parts.push(Rank::Verbose.of(text));
        let replays = player.play_all("replay", &vec![replay; count])?;
        let mut replays: Vec<Finding> = replays.into_iter().flatten().collect();
        replays.retain(|it| it.symptom != Symptom::Warning);
        let delayed = replays
            .extract_if(.., |it| it.symptom == Symptom::Delayed)
            .last();
        let failures = replays.len();
        let finding = match (finding.symptom, replays.pop()) {
            (Symptom::Delayed, Some(clean)) => clean,
            (Symptom::WrongReply | Symptom::Abort, _) | (_, Some(_)) => finding,
            (_, None) => delayed.unwrap_or(finding),
        };
        let verdict = match Verdict::new(finding.symptom, failures) {
            Verdict::Late => confirm_lateness(player, story)?,
            verdict => verdict,
        };
        results.push((verdict, story, finding));
        if matches!(verdict, Verdict::Broken(_)) {
            break;
        }
    }
    Ok(results.into_iter().min_by_key(|(verdict, ..)| *verdict))
}

/// Replays a story unchanged, after a longer silence has made it pass. A slow node is late again in
/// most replays. Otherwise those passes were luck, and the node sometimes loses data.
fn confirm_lateness(player: &Player<'_>, story: &BuiltIn) -> Result<Verdict, Failure> {
    let replays = count_replays(story);
    let findings = player.play_all("replay", &vec![story.clone(); replays])?;
    let count = |symptom| {
        findings
            .iter()
            .flatten()
            .filter(|it| it.symptom == symptom)
            .count()
    };

    let late = count(Symptom::Incomplete);
    let broken = count(Symptom::WrongReply) + count(Symptom::Abort);
    Ok(if broken == 0 && 2 * late > replays {
        Verdict::Late
    } else {
        Verdict::Broken(late + broken)
    })
}

/// How many times to replay a failed story: as many as can run in parallel, up to [`MAX_REPLAYS`].
fn count_replays(story: &BuiltIn) -> usize {
    (MAX_NODES / story.parsed.nodes).min(MAX_REPLAYS)
}

/// What happened, and the commands to replay the story from `file`.
fn describe_story(
    story: &BuiltIn,
    finding: &Finding,
    file: &Path,
    bin: &str,
    is_verbose: bool,
) -> Vec<Part> {
    let lines = story.parsed.text.lines();
    let listing: String = lines.map(|line| format!("  {line}\n")).collect();
    let mut parts = vec![
        Rank::Verbose.of(format!("\n{listing}")),
        Rank::Verdict.of("\n"),
    ];
    if is_verbose && !finding.trace.is_empty() {
        parts.push(Rank::Verbose.of(&finding.trace));
    } else {
        parts.extend_from_slice(&finding.evidence);
    }
    let (hubcast, file) = (caller::adapt_text("./run.sh"), quote_path(file));
    parts.push(Rank::Verdict.of(format!("rerun:  {hubcast} trace {file} --bin {bin}\n")));
    parts.push(Rank::Detail.of(format!("watch:  {hubcast} play {file} --bin {bin}\n")));
    parts
}

fn describe_verdict(verdict: Verdict, story: &BuiltIn, finding: &Finding) -> String {
    let class = if story.has_fault() && !finding.had_fault {
        "its fault had no effect"
    } else {
        story.class()
    };
    let what = format!("in '{}' ({class}), {}", story.name, finding.summary);
    let replays = count_replays(story);
    let (short, long) = (SILENCE.as_secs(), LONG_SILENCE.as_secs());
    let latency = story.parsed.latency.as_millis();
    let text = match verdict {
        Verdict::Broken(0) => format!("{what}. All {replays} replays passed, so suspect a race."),
        Verdict::Broken(count) => {
            format!("{what}. It failed again in {count} of {replays} replays.")
        }
        Verdict::Unconfirmed => format!(
            "{what}, but all {replays} replays passed. Suspect a race, or a timeout that is too \
             short for a busy machine."
        ),
        Verdict::Delayed => format!("{what}."),
        Verdict::Slow => format!(
            "{what}. No answer was wrong, and without the story's {latency} ms of latency all \
             {replays} replays passed. The challenges have no latency, but a real network does."
        ),
        Verdict::Late => format!(
            "{what} after {short} s of silence, which is all that a challenge allows. After \
             {long} s, all {replays} replays passed, so the node looks slow rather than broken."
        ),
    };
    match verdict {
        Verdict::Broken(_) => labeled(Style::Fail, "FAIL", &text),
        Verdict::Unconfirmed | Verdict::Delayed => labeled(Style::Warning, "INCONCLUSIVE", &text),
        Verdict::Slow => labeled(Style::Warning, "SLOW", &text),
        Verdict::Late => labeled(Style::Warning, "LATE", &text),
    }
}

/// The verdict line, preceded by a blank line.
fn labeled(style: Style, label: &str, text: &str) -> String {
    format!("\n{}", Layout::for_terminal().labeled(style, label, text))
}

/// Where to save a story: `<name>.story`, or a numbered file if the user has edited that one.
fn choose_story_file(dir: &Path, name: &str, stories: &[BuiltIn]) -> PathBuf {
    let is_unedited = |text: String| stories.iter().any(|each| each.parsed.text == text);
    let mut file = dir.join(format!("{name}.story"));
    let mut number = 1;
    while file.exists() && !fs::read_to_string(&file).is_ok_and(is_unedited) {
        number += 1;
        file = dir.join(format!("{name}-{number}.story"));
    }
    file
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::in_scratch_dir;

    #[test]
    fn passing_replays_excuse_slowness_but_no_wrong_reply_or_crash() {
        assert_eq!(Verdict::new(Symptom::Incomplete, 0), Verdict::Late);
        assert_eq!(Verdict::new(Symptom::Timeouts, 0), Verdict::Slow);
        assert_eq!(Verdict::new(Symptom::Timeouts, 1), Verdict::Broken(1));
        assert_eq!(Verdict::new(Symptom::WrongReply, 0), Verdict::Broken(0));
        assert_eq!(Verdict::new(Symptom::Abort, 0), Verdict::Broken(0));
    }

    #[test]
    fn an_edited_story_is_not_overwritten() {
        in_scratch_dir(|dir| {
            fs::create_dir_all(dir).unwrap();
            let stories = stories::for_workload(Name::Kafka);
            let saved = dir.join("one.story");
            fs::write(&saved, &stories[0].parsed.text).unwrap();
            let choose = || choose_story_file(dir, "one", &stories);
            assert_eq!(choose(), saved);
            fs::write(&saved, "nodes 2").unwrap();
            assert_eq!(choose(), dir.join("one-2.story"));
        });
    }
}
