//! Decides which runs share the machine and which are retried alone.

use std::collections::{BTreeMap, BTreeSet};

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

/// Executes `runs` and passes each one's final summary to `report`, in order.
///
/// A run is retried once, alone and at the end, if it was inconclusive, or if it was valid but
/// missed its limits on a shared machine: busy nodes can slow each other down without a visible
/// stall.
///
/// # Errors
///
/// Any [`Failure`] from `runner` or `report`. No more runs start after that.
pub fn run_all(
    runs: &[&'static Challenge],
    capacity: Capacity,
    runner: &mut impl Runner,
    mut report: impl FnMut(&'static Challenge, Summary) -> Result<(), Failure>,
) -> Result<(), Failure> {
    let mut waiting = runs.to_vec();
    let mut running: Vec<&Challenge> = Vec::new();
    let mut shared = BTreeSet::new();
    let mut finished = BTreeMap::new();
    for &next in runs {
        let summary = loop {
            waiting.retain(|&run| {
                let can_start = capacity.admits(run, &running);
                if can_start {
                    runner.start(run);
                    running.push(run);
                }
                !can_start
            });
            if let Some(summary) = finished.remove(next.id) {
                break summary;
            }
            if running.is_empty() {
                // Every run has ended, so this one's first result was discarded.
                runner.start(next);
                break runner.wait()?.1;
            }
            if running.len() > 1 {
                shared.extend(running.iter().map(|run| run.id));
            }
            let (id, summary) = runner.wait()?;
            running.retain(|run| run.id != id);
            let needs_rerun = summary.outcome == Outcome::Inconclusive
                || (summary.missed_only_limits && shared.contains(id));
            if !needs_rerun {
                finished.insert(id, summary);
            }
        };
        report(next, summary)?;
    }
    Ok(())
}
