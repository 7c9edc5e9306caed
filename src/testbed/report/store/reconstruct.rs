//! Reconstructs the [`Entry`] of a run that has none: the real Maelstrom's, or an older version's.

use std::fs::{self, File};
use std::io::{Read, Seek, SeekFrom};
use std::path::Path;
use std::time::{Duration, UNIX_EPOCH};

use hubcast::json::Json;

use super::entry::{Entry, Status, read_command_line};
use super::eviction::{Kind, name_of};
use super::listing::Listed;
use super::{MAELSTROM_LOG, timestamp};
use crate::recording::MESSAGES;
use crate::recording::cleanup::strip_attempt;
use crate::run::result::Outcome;

/// The entry for `run`, a path under `store`. `listed` is its line in `runs.js`, if it has one.
pub fn entry(store: &Path, run: &str, listed: Option<&Listed>) -> Entry {
    let dir = store.join(run);
    let results = fs::read(dir.join("results.json")).unwrap_or_default();
    let results = Json::parse(&results).unwrap_or(Json::Null);

    Entry {
        command: command(&dir, run, &results),
        command_line: read_command_line(&dir),
        program: listed.and_then(|listed| listed.program.clone()),
        started: start_time(&dir, run).unwrap_or_default(),
        status: status(&dir, run, &results, listed),
        fingerprint: None,
        figures: None,
    }
}

/// The command that produced a run, judging by its results or else by its path.
fn command(dir: &Path, run: &str, results: &Json<'_>) -> String {
    let name = strip_attempt(name_of(run));
    if name == "challenges" {
        let id = run.rsplit('/').next().unwrap_or_default();
        return format!("challenges --only {}", strip_attempt(id));
    }
    if Kind::of(name) != Kind::Test {
        return name.into();
    }

    let text = |key| results.get(key).and_then(Json::as_str);
    let is_from_maelstrom = dir.join("history.txt").exists();
    let recorded = text("command").zip(text("workload"));
    let parts = recorded
        .or(is_from_maelstrom.then_some(("test", name)))
        .or(name.split_once('-'));
    match parts {
        Some(("workload", workload)) => format!("workload {workload}"),
        Some(("test", workload)) => format!("test -w {workload}"),
        Some((command, "broadcast")) => command.into(),
        Some((command, workload)) if recorded.is_some() => format!("{command} -w {workload}"),
        _ => name.into(),
    }
}

/// The time in the run's path, or else the age of its files.
fn start_time(dir: &Path, run: &str) -> Option<Duration> {
    run.split('/').find_map(timestamp::parse_name).or_else(|| {
        let file = fs::metadata(dir.join(MESSAGES)).or_else(|_| fs::metadata(dir));
        let time = file.and_then(|file| file.created().or_else(|_| file.modified()));
        time.ok()?.duration_since(UNIX_EPOCH).ok()
    })
}

/// How far a run has got. Its verdict comes from `runs.js`, or else from `results.json`, or else
/// from Maelstrom's `results.edn`.
fn status(dir: &Path, run: &str, results: &Json<'_>, listed: Option<&Listed>) -> Status {
    let has_ended = dir.join("story.svg").exists() || dir.join("results.json").exists();
    match Kind::of(name_of(run)) {
        Kind::Play => return Status::Session,
        // Its results have the workload's verdict, which is not the story's.
        Kind::Story if has_ended => return Status::Finished,
        Kind::Story | Kind::Test => {}
    }

    let listed = listed.and_then(|listed| listed.verdict.as_deref());
    let recorded = results.get("verdict").and_then(Json::as_str);
    if let Some(label) = listed.or(recorded) {
        return Status::from_label(label);
    }

    let has_own_store = dir.join(MAELSTROM_LOG).exists();
    let results_dir = dir.join(if has_own_store { "store/latest" } else { "" });
    match read_final_validity(&results_dir).as_deref() {
        Some("true") => Outcome::Pass.into(),
        Some("false") => Outcome::Fail.into(),
        Some(_) => Status::Verdict("not decided".into()),
        None => Status::Running,
    }
}

/// The last `:valid?` in `results.edn`, which is the run's verdict. The file may be long, so only
/// its end is read.
fn read_final_validity(dir: &Path) -> Option<String> {
    const END_BYTES: u64 = 100;
    let mut file = File::open(dir.join("results.edn")).ok()?;
    let length = file.metadata().ok()?.len();
    file.seek(SeekFrom::Start(length.saturating_sub(END_BYTES)))
        .ok()?;
    let mut end = Vec::new();
    file.take(END_BYTES).read_to_end(&mut end).ok()?;

    let end = String::from_utf8_lossy(&end);
    let (_, word) = end.rsplit_once(":valid? ")?;
    Some(word.trim_end().trim_end_matches('}').to_owned())
}
