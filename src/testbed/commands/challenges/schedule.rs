//! Decides which runs share the machine and which are retried alone.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use super::list::Challenge;
use super::summary::Summary;
use crate::run::result::Outcome;
use crate::support::failure::Failure;

/// Executes runs in the background.
pub trait Runner {
    /// Starts a run. If that fails, [`Runner::wait`] reports a failed run.
    fn start(&mut self, run: &'static Challenge);

    /// Waits for any started run to end, and returns its ID and summary.
    ///
    /// # Errors
    ///
    /// [`Failure`] if the testbed receives a signal.
    fn wait(&mut self) -> Result<(&'static str, Summary), Failure>;

    /// Moves an ended run's files out of the way of a repeat, and returns their directory.
    ///
    /// # Errors
    ///
    /// [`Failure`] if they cannot be moved.
    fn keep_files(&mut self, run: &Challenge) -> Result<PathBuf, Failure>;
}

/// The first attempt at a run that was repeated.
pub struct FirstAttempt {
    pub summary: Summary,
    pub directory: PathBuf,
}

/// How many runs may be in progress at once.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Capacity {
    /// At most this many runs of any kind. Never 0.
    Runs(usize),
    /// At most this many runs that [need a core](Challenge::needs_core), and any number of others.
    /// Never 0.
    Cores(usize),
}

impl Capacity {
    fn admits(self, run: &Challenge, running: &[&Challenge]) -> bool {
        match self {
            Capacity::Runs(limit) => running.len() < limit,
            Capacity::Cores(limit) => {
                !run.needs_core() || running.iter().filter(|run| run.needs_core()).count() < limit
            }
        }
    }
}

/// Starts each waiting run that there is room for, and moves it to `running`.
fn start_admitted(
    waiting: &mut Vec<&'static Challenge>,
    running: &mut Vec<&'static Challenge>,
    capacity: Capacity,
    runner: &mut impl Runner,
) {
    waiting.retain(|&run| {
        let can_start = capacity.admits(run, running);
        if can_start {
            runner.start(run);
            running.push(run);
        }
        !can_start
    });
}

/// Executes `runs` and passes each one's summary to `report`, in order.
///
/// A run that [may be repeated](Summary::may_be_repeated) gets a second attempt, alone, if it was
/// inconclusive or shared the machine: busy nodes can slow each other down without a visible stall.
/// `report` then gets the first attempt too.
///
/// # Errors
///
/// Any [`Failure`] from `runner` or `report`. No more runs start after that.
pub fn run_all(
    runs: &[&'static Challenge],
    capacity: Capacity,
    runner: &mut impl Runner,
    mut report: impl FnMut(&'static Challenge, Summary, Option<FirstAttempt>) -> Result<(), Failure>,
) -> Result<(), Failure> {
    let mut waiting = runs.to_vec();
    let mut running: Vec<&Challenge> = Vec::new();
    // The IDs of the runs that have shared the machine at some point.
    let mut shared = BTreeSet::new();
    let mut finished = BTreeMap::new();
    let mut to_repeat = BTreeMap::new();

    // Runs end in any order. The inner loop keeps them going until `next` can be reported.
    for &next in runs {
        loop {
            start_admitted(&mut waiting, &mut running, capacity, runner);
            if running.len() > 1 {
                shared.extend(running.iter().map(|run| run.id));
            }

            if let Some(summary) = finished.remove(next.id) {
                report(next, summary, None)?;
                break;
            }

            // A repeat waits until it has the machine to itself.
            if running.is_empty()
                && let Some(summary) = to_repeat.remove(next.id)
            {
                let directory = runner.keep_files(next)?;
                runner.start(next);
                let (_, second) = runner.wait()?;
                report(next, second, Some(FirstAttempt { summary, directory }))?;
                break;
            }

            let (id, summary) = runner.wait()?;
            running.retain(|run| run.id != id);
            let was_disturbed = summary.outcome == Outcome::Inconclusive || shared.contains(id);
            if summary.may_be_repeated && was_disturbed {
                to_repeat.insert(id, summary);
            } else {
                finished.insert(id, summary);
            }
        }
    }
    Ok(())
}
