//! Runs all challenges of Gossip Glomers, one after the other, and prints a scoreboard.

use std::cell::RefCell;
use std::path::{Path, PathBuf};

use super::folder::RunFolder;
use super::{job, print};
use crate::nodes::{Failure, describe_path, lesson};
use crate::run::arguments::Given;
use crate::run::caller;
use crate::run::options::{DEFAULT_SEED, Options};
use hubcast::config::UsageError;
use list::{CHALLENGES, Challenge};

mod list;
mod scoreboard;
#[cfg(test)]
mod tests;

/// The settings of the command.
#[derive(Clone, Debug)]
pub struct Challenges {
    /// Whether the challenges run in virtual time.
    pub virtual_time: bool,
    /// Whether the challenges run on the real Maelstrom.
    pub maelstrom: bool,
    /// The seed of each run.
    pub seed: u64,
    /// The node's program, or a folder of programs that are named after the challenges. `None`:
    /// hubcast.
    pub bin: Option<PathBuf>,
    /// The indices of the chosen challenges, ascending. If there are none, all challenges run.
    only: Vec<usize>,
}

impl Default for Challenges {
    fn default() -> Challenges {
        Challenges {
            virtual_time: false,
            maelstrom: false,
            seed: DEFAULT_SEED,
            bin: None,
            only: Vec::new(),
        }
    }
}

impl Challenges {
    /// The chosen challenges, in the order of the series.
    fn chosen(&self) -> impl Iterator<Item = &'static Challenge> + '_ {
        let is_chosen = |index: &usize| self.only.is_empty() || self.only.contains(index);
        let indices = (0..CHALLENGES.len()).filter(is_chosen);
        indices.map(|index| &CHALLENGES[index])
    }

    /// Whether there are nodes in memory for all chosen challenges. The lesson's own nodes can run only
    /// those of `broadcast`.
    pub fn has_nodes_in_memory(&self) -> bool {
        self.bin.as_deref().is_none_or(|program| {
            lesson::create_cluster(program, 0).is_some()
                && self.chosen().all(Challenge::is_broadcast)
        })
    }

    /// The program for the challenge `id`. `None`: hubcast, or the folder has no program for this
    /// challenge. For `3d` the program is called `3d` or, for example, `3d.py`.
    fn program_for(&self, id: &str) -> Option<PathBuf> {
        let bin = self.bin.as_ref()?;
        let Ok(entries) = std::fs::read_dir(bin) else {
            return Some(bin.clone());
        };
        let paths = entries.filter_map(|entry| Some(entry.ok()?.path()));
        let has_name = |path: &PathBuf| path.file_stem().is_some_and(|stem| stem == id);
        // If there are several, this is the first one in the order of a listing.
        paths.filter(has_name).min()
    }

    /// Whether the folder of programs has none for the challenge `id`.
    fn is_program_missing(&self, id: &str) -> bool {
        self.bin.is_some() && self.program_for(id).is_none()
    }

    /// Checks the programs before the first run. With `--only` each chosen challenge must have one.
    /// Without it, one challenge with a program is enough, and those without are left out.
    fn check_programs(&self) -> Result<(), Failure> {
        let Some(bin) = self.bin.as_deref().filter(|_| !self.virtual_time) else {
            return Ok(());
        };
        let ids: Vec<&str> = self.chosen().map(|challenge| challenge.id).collect();
        let is_missing = |id: &&str| self.is_program_missing(id);
        let missing: Vec<&str> = ids.iter().copied().filter(is_missing).collect();
        let needs_all = !self.only.is_empty();
        if let [first, ..] = missing[..]
            && (needs_all || missing.len() == ids.len())
        {
            return Err(Failure::usage(format!(
                "the folder {} has no program for {}: a program is named after its challenge, \
                 {first} or {first}.py",
                describe_path(bin),
                missing.join(", ")
            )));
        }
        let mut programs = ids.iter().filter_map(|id| self.program_for(id));
        programs.try_for_each(|path| job::find_program(Some(&path)).map(|_| ()))
    }
}

impl Challenges {
    /// Adds comma-separated challenges to the selection. A bare number selects all of its parts.
    ///
    /// # Errors
    ///
    /// [`UsageError`] for an unknown challenge.
    pub fn select(&mut self, ids: &str) -> Result<(), UsageError> {
        let known: Vec<&str> = CHALLENGES.iter().map(|challenge| challenge.id).collect();
        for id in ids.split_terminator(',').map(str::trim) {
            let is_selected = |index: &usize| {
                let full = known[*index];
                full.eq_ignore_ascii_case(id) || full.trim_end_matches(char::is_alphabetic) == id
            };
            let selected: Vec<usize> = (0..known.len()).filter(is_selected).collect();
            if selected.is_empty() {
                return Err(UsageError(format!(
                    "unknown challenge '{id}'; choose from {}",
                    known.join(", ")
                )));
            }
            self.only.extend(selected);
        }
        self.only.sort_unstable();
        self.only.dedup();
        Ok(())
    }

    /// Sets one option.
    pub fn set(&mut self, given: Given<'_>) -> Result<(), UsageError> {
        match given.name {
            "--only" => {
                self.only.clear();
                self.select(given.text()?)?;
            }
            "--virtual" => self.virtual_time = true,
            "--maelstrom" => self.maelstrom = true,
            "--seed" => self.seed = given.whole(0, u64::MAX)?,
            "--bin" => self.bin = Some(caller::find_path(Path::new(given.text()?))),
            other => unreachable!("{other} is in the help text alone; a test sets all options"),
        }
        Ok(())
    }

    /// The options for the runs that both `challenges` and `workload` have.
    fn run_options(&self) -> String {
        let mut text = String::new();
        for (is_set, name) in [
            (self.virtual_time, " --virtual"),
            (self.maelstrom, " --maelstrom"),
        ] {
            text += if is_set { name } else { "" };
        }
        text
    }
}

/// Runs the chosen challenges. Returns whether all of them have passed.
///
/// # Errors
///
/// [`Failure`] if the same command is running here already, if `--bin` has no program for a
/// challenge, or if the testbed receives a signal.
pub fn main(challenges: &Challenges) -> Result<bool, Failure> {
    challenges.check_programs()?;
    let folder = RunFolder::new("challenges", "challenges")?;
    // The page of the first challenge that has failed, or of the last one if all have passed. The
    // flag is whether that challenge has passed.
    let shown_page = RefCell::new(None);
    let run = |options: &Options| {
        let options = &job::with_maelstrom(options.clone());
        let id = options.folder().replace("challenges/", "");
        let result = job::carry_out(options, &folder, &id)?;
        let page = folder.path.join(&id).join("report.html");
        let mut shown_page = shown_page.borrow_mut();
        if page.exists() && shown_page.as_ref().is_none_or(|(_, passed)| *passed) {
            *shown_page = Some((page, result.passes()));
        }
        Ok(result)
    };
    let has_passed = scoreboard::run(challenges, run, print)?;
    if let Some((page, _)) = shown_page.take() {
        print(&format!("to watch it, open {}\n", page.display()));
    }
    Ok(has_passed)
}
