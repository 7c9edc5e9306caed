//! The stress test: thousands of short runs with random faults. A seed determines each run.
//!
//! A run has three phases, the first and the last one as in TigerBeetle's simulator:
//!
//! - During the faults, the test checks *safety* after every step. No node has a value that no
//!   client has sent, and none loses a value. No ack is ahead of the received items, and no node
//!   sends a message that its neighbour must refuse.
//! - After the heal some nodes may stay dead. Within a [time limit](Plan::survivors_limit) all living
//!   nodes must have the same state, although nobody sends anything new. Then the dead nodes restart.
//! - In the end the test checks *liveness*. Within a [time limit](Plan::recovery_limit) all
//!   nodes must have all values, and all clients their answers. Then all links must be quiet,
//!   without a timer or a message on its way.
//!
//! All this is inside the nodes, and the [`invariants`] say what must hold there. Whether the
//! *answers* are right is decided at the end, by the checker of the workload. It judges the
//! operations of the [clients](run) as it does in every other run of the testbed.
//!
//! There is liveness in connected components even during the faults. If no fault starts or ends for
//! [long enough](Plan::component_sync_limit), connected nodes must have the same state. The hub may
//! be in another component.
//!
//! | fault | what happens |
//! |---|---|
//! | bad network | messages are lost, duplicated and reordered |
//! | partitions | of all kinds, and several at the same time. Some drop the messages of one direction only |
//! | pauses | a node does nothing. The lines for it wait, as in a pipe |
//! | stalls | a node stops for some milliseconds, before the heal and after it |
//! | kills | often in the middle of a write. The disk keeps any pages of the data that were not synced. After the restart, the clock may be set back and the journal lost |
//! | deaths | one or several nodes, mostly hubs and the next in line, are killed soon after the last request. They stay dead until the others have been checked |
//! | disk errors | one operation of a disk fails. The node goes on or ends, as the real process does |
//! | full disks | there is no room to compact a journal |
//! | early compaction | a node compacts its journal after any turn |
//! | old copies | voters of a replicated log restart with older copies of their journals: one, several or all. Or all nodes stop, and one comes back without its journal |
//! | rolling restarts | when all is quiet, nodes restart one after another without their memory. Nothing may be lost |
//!
//! **Load:** single requests and bursts. Half of the runs test `broadcast`, with values that are
//! dense, sparse, negative, huge or repeated. The others test the other workloads. In some of them
//! the state of the replicated log is so large that it is sent and stored in several parts. Then
//! voters are killed while such parts are on their way.
//!
//! The report counts the events ([`statistics`]).
//!
//! A [`Plan`] is plain data. So the test can [shrink] a failing plan to a smaller one.

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};

use hubcast::config::UsageError;
use hubcast::workload::Name;

use crate::run::arguments::Given;
use crate::run::caller;
use crate::terminal::{self, Style};

mod invariants;
mod plan;
mod run;
mod statistics;

use plan::{Plan, shrink};
use run::run_and_catch_panics;
use statistics::Statistics;

/// The settings of the stress test.
#[derive(Clone, Debug)]
pub struct StressTest {
    /// The number of runs.
    pub runs: u64,
    /// The seed of the first run. Each later run has the next seed.
    pub seed: u64,
    /// Whether to search for a smaller plan that also fails.
    pub shrink: bool,
    /// The workload of all runs. `None`: each run has a random one.
    pub workload: Option<Name>,
}

impl StressTest {
    /// The command that repeats the run with this seed.
    fn repeat_command(&self, seed: u64) -> String {
        let workload = self.workload.map(|workload| workload.name());
        let workload = workload.map_or(String::new(), |name| format!(" --workload {name}"));
        caller::adapt_text(&format!(
            "./run.sh torture --runs 1 --seed {seed}{workload}"
        ))
    }
}

impl Default for StressTest {
    fn default() -> StressTest {
        StressTest {
            runs: 1000,
            seed: 1,
            shrink: false,
            workload: None,
        }
    }
}

impl StressTest {
    /// Sets one option.
    pub fn set(&mut self, given: Given<'_>) -> Result<(), UsageError> {
        match given.name {
            "--runs" => self.runs = given.whole(1, 1_000_000_000)?,
            "--seed" => self.seed = given.whole(0, u64::MAX)?,
            "-w" => self.workload = Some(given.one_of(Name::ALL)?),
            "--shrink" => self.shrink = true,
            other => unreachable!("{other} is in the help text alone; a test sets all options"),
        }
        Ok(())
    }
}

/// Runs the stress test on all processors, and prints the result. Returns whether all runs have
/// passed.
pub fn main(test: &StressTest) -> bool {
    let StressTest {
        runs,
        seed,
        workload,
        ..
    } = *test;
    let started = std::time::Instant::now();
    let next = AtomicU64::new(0);
    let total = Mutex::new((Statistics::default(), 0u64));
    let failures: Mutex<BTreeMap<u64, String>> = Mutex::new(BTreeMap::new());
    let workers = std::thread::available_parallelism().map_or(1, usize::from);
    let show_progress = terminal::is_interactive(&io::stderr());
    std::thread::scope(|scope| {
        for _ in 0..workers {
            scope.spawn(|| {
                loop {
                    let run_number = next.fetch_add(1, Ordering::Relaxed);
                    // After a failure no further run begins.
                    let has_failed = failures.lock().is_ok_and(|failures| !failures.is_empty());
                    if run_number >= runs || has_failed {
                        return;
                    }
                    let run_seed = seed.wrapping_add(run_number);
                    match run_and_catch_panics(&Plan::draw_for(workload, run_seed)) {
                        Ok(statistics) => {
                            let Ok(mut total) = total.lock() else { return };
                            total.0.add(&statistics);
                            total.1 += 1;
                            if show_progress && total.1 % 100 == 0 {
                                let details = format!("{}/{runs} runs", total.1);
                                let fraction = total.1 as f64 / runs as f64;
                                terminal::draw_progress("running", fraction, &details);
                            }
                        }
                        Err(text) => {
                            let Ok(mut failures) = failures.lock() else {
                                return;
                            };
                            failures.insert(run_number, text);
                        }
                    }
                }
            });
        }
    });
    if show_progress {
        terminal::clear_progress();
    }
    let (Ok((total, done)), Ok(failures)) = (total.into_inner(), failures.into_inner()) else {
        return false;
    };
    let text = match failures.first_key_value() {
        Some((number, failure)) => failure_text(test, *number, failure),
        None => {
            let time = started.elapsed().as_secs_f64();
            format!(
                "{total}\n{} {done} runs in {time:.1} s on {workers} CPUs, starting at seed {seed}\n",
                terminal::paint(Style::Pass, "PASS:")
            )
        }
    };
    let _ = io::stdout().write_all(text.as_bytes());
    failures.is_empty()
}

/// The report of a failure: its reason, the plan, and the command that repeats run `number`.
fn failure_text(test: &StressTest, number: u64, failure: &str) -> String {
    let (runs, seed) = (test.runs, test.seed.wrapping_add(number));
    let plan = Plan::draw_for(test.workload, seed);
    let repeat = test.repeat_command(seed);
    let mut text = format!(
        "{} run {} of {runs}, seed {seed}: {failure}\n{plan}reproduce: {repeat}\n",
        terminal::paint(Style::Fail, "FAIL:"),
        number + 1
    );
    if !test.shrink {
        return text + &format!("minimise:  {repeat} --shrink\n");
    }
    let small = shrink(&plan, |plan| run_and_catch_panics(plan).is_err());
    let failure = run_and_catch_panics(&small).err().unwrap_or_default();
    text += &format!("a smaller run that also fails: {failure}\n{small}");
    if small.requests.len() <= 20 {
        for request in &small.requests {
            let (time, node, value) = (request.time, request.node, request.value);
            text += &format!("  {time} s: n{node} receives a request with {value}\n");
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;
    use run::run;
    use statistics::Counter;

    #[test]
    fn hundreds_of_random_runs_pass_and_have_every_kind_of_fault() {
        let mut total = Statistics::default();
        for seed in 0..400 {
            let plan = Plan::draw(seed);
            match run(&plan) {
                Ok(statistics) => total.add(&statistics),
                Err(text) => panic!("{text}\n{plan}again: ./run.sh torture --runs 1 --seed {seed}"),
            }
        }
        for fault in [
            Counter::Lost,
            Counter::Duplicated,
            Counter::Reordered,
            Counter::Partitioned,
            Counter::Pauses,
            Counter::Survivors,
        ] {
            assert!(total[fault] > 100, "{fault:?}:\n{total}");
        }
        assert!(total[Counter::RunsWithStalls] > 50 && total[Counter::RunsWithJvmDelays] > 50);
    }

    #[test]
    fn a_run_without_requests_passes_with_every_workload() {
        for (name, workload) in Name::ALL {
            let plan = Plan {
                requests: Vec::new(),
                ..Plan::draw_for(Some(workload), 1)
            };
            assert_eq!(run(&plan).map(|_| ()), Ok(()), "{name}");
        }
    }

    #[test]
    fn a_large_state_travels_in_parts_when_voters_restart() {
        for workload in [Name::Kafka, Name::LinKv, Name::TxnListAppend] {
            let mut plans = (0..).map(|seed| Plan::draw_for(Some(workload), seed));
            let plan = plans.find(|plan| plan.has_large_state && plan.restarts.len() > 2);
            let plan = plan.expect("some plans are like this");
            let statistics = run(&plan).unwrap_or_else(|text| panic!("{text}\n{plan}"));
            assert!(statistics[Counter::Parts] > 2, "{statistics}{plan}");
        }
    }

    #[test]
    fn the_same_seed_leads_to_the_same_run() {
        assert_eq!(Plan::draw(5), Plan::draw(5));
        assert_eq!(run(&Plan::draw(5)), run(&Plan::draw(5)));
    }

    #[test]
    fn a_failing_plan_shrinks_to_the_cause_of_its_failure() {
        let plan = (0..)
            .map(Plan::draw)
            .find(|plan| plan.faults.len() > 2 && plan.nodes > 9);
        let plan = plan.expect("most plans are like this");
        let cause = plan.requests[plan.requests.len() / 2];
        let fault = plan.faults[1].clone();
        let fails = |plan: &Plan| {
            plan.requests
                .iter()
                .any(|request| (request.time, request.value) == (cause.time, cause.value))
                && plan.faults.iter().any(|other| other.start == fault.start)
                && plan.nodes >= 3
        };
        let small = shrink(&plan, fails);
        assert_eq!(
            (small.requests.len(), small.faults.len(), small.nodes),
            (1, 1, 3)
        );
        assert_eq!(
            (small.network.loss, small.network.duplicate, small.reorder),
            (0.0, 0.0, 0.0)
        );
    }
}
