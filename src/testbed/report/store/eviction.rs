//! Evicts old runs from the store.
//!
//! Test runs, stories and `play` sessions each have their own quota of [`MAX_RUNS`]. The newest run
//! of each workload and the target of `store/latest` are kept on top of that. Only runs listed in
//! `runs.js` are evicted, so the real Maelstrom's runs are safe, and only the testbed's
//! [own files](crate::recording::cleanup) are deleted.

use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::path::{Component, Path, PathBuf};

use super::listing::{PAGE, RUN, WARNED};
use crate::recording::cleanup;

/// How many runs of one [`Kind`] are kept.
pub const MAX_RUNS: usize = 10;

/// Runs only evict runs of their own kind.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    Test,
    Story,
    Play,
}

impl Kind {
    /// The kind of run stored in `store/<name>/`.
    pub fn of(name: &str) -> Kind {
        match name {
            "trace" => Kind::Story,
            "play" => Kind::Play,
            _ => Kind::Test,
        }
    }
}

/// The runs listed in `runs.js` that still exist, oldest first, as `<name>/<time>`.
pub fn listed_runs<'a>(store: &Path, list: &'a str) -> Vec<&'a str> {
    list.lines()
        .filter_map(|line| line.strip_prefix(RUN)?.strip_suffix("\");"))
        // The list could name any path.
        .filter(|run| {
            let parts: Vec<_> = Path::new(run).components().collect();
            matches!(parts[..], [Component::Normal(_), Component::Normal(_)])
        })
        .filter(|run| store.join(run).is_dir() && !store.join(run).is_symlink())
        .collect()
}

/// The `<name>` of `<name>/<time>`.
pub fn name_of(run: &str) -> &str {
    run.split('/').next().unwrap_or_default()
}

/// Makes room for one more run of this kind. Returns whether to warn the user, which happens once,
/// on the last run before eviction starts.
pub fn make_room(store: &Path, list: &mut File, kind: Kind) -> io::Result<bool> {
    let mut text = String::new();
    list.read_to_string(&mut text)?;
    let mut runs = listed_runs(store, &text);
    let mut same_kind = runs.clone();
    same_kind.retain(|run| Kind::of(name_of(run)) == kind);
    let latest = store.join("latest").canonicalize().ok();
    for (index, run) in same_kind.iter().enumerate().rev().skip(MAX_RUNS - 1) {
        let is_superseded = same_kind[index + 1..]
            .iter()
            .any(|later| name_of(later) == name_of(run));
        if is_superseded && store.join(run).canonicalize().ok() != latest {
            delete(store, run);
            runs.retain(|other| other != run);
        }
    }

    let needs_warning = same_kind.len() + 1 >= MAX_RUNS && !text.lines().any(|line| line == WARNED);
    let is_kept = |line: &&str| {
        let path = Path::new(line.split('"').nth(1).unwrap_or_default());
        !(line.starts_with(RUN) || line.starts_with(PAGE))
            || runs.iter().any(|run| path.starts_with(run))
    };
    let kept: String = text
        .lines()
        .filter(is_kept)
        .chain(needs_warning.then_some(WARNED))
        .map(|line| format!("{line}\n"))
        .collect();
    list.set_len(0)?;
    list.write_all(kept.as_bytes())?;
    Ok(needs_warning)
}

fn delete(store: &Path, run: &str) {
    let directory = store.join(run);
    let is_part = |part: &PathBuf| {
        let name = part.file_name().unwrap_or_default().to_string_lossy();
        // Challenge names look like `1`, `3b` or `3d-partition`.
        let is_challenge = name_of(run) == "challenges"
            && cleanup::strip_attempt(&name)
                .trim_end_matches("-partition")
                .len()
                <= 2
            && name.starts_with(|c: char| c.is_ascii_digit());
        is_challenge || name == cleanup::COMPARISON
    };
    let parts: Vec<PathBuf> = cleanup::subdirectories(&directory)
        .filter(is_part)
        .collect();
    cleanup::delete(&directory, &parts);
    // The link may be dangling if the user deleted a newer run by hand.
    let link = directory.with_file_name("latest");
    if super::is_run_link(&link) && !link.exists() {
        let _ = fs::remove_file(link);
    }
}
