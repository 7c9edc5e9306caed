//! Runs random plans on all cores, and reports the first failure.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};

use hubcast::workload_name::Name;

use super::plan::{Plan, shrink};
use super::run::run_and_catch_panics;
use super::statistics::Statistics;
use super::violation::RunError;
use crate::nodes::choice::spell_full_node;
use crate::nodes::locked;
use crate::support::args::caller;
use crate::support::terminal::{self, Style};
use crate::support::words::plural;

/// A shrunken plan's requests are listed if there are at most this many.
const MAX_LISTED_REQUESTS: usize = 20;

/// Which plans to run.
#[derive(Clone, Debug)]
pub struct RandomRuns {
    pub runs: u64,
    /// The first run's seed. Later runs count up from it.
    pub seed: u64,
    /// Whether to search for a smaller plan that also fails.
    pub shrink: bool,
    /// `None` gives each run a random workload.
    pub workload: Option<Name>,
    /// Whether every run wipes or replaces journals, or resizes the cluster.
    pub has_journal_faults: bool,
}

impl Default for RandomRuns {
    fn default() -> RandomRuns {
        RandomRuns {
            runs: 1000,
            seed: 1,
            shrink: false,
            workload: None,
            has_journal_faults: false,
        }
    }
}

impl RandomRuns {
    fn generate_plan(&self, number: u64) -> Plan {
        let seed = self.seed.wrapping_add(number);
        if self.has_journal_faults {
            Plan::draw_with_journal_faults(self.workload, seed)
        } else {
            Plan::draw_for(self.workload, seed)
        }
    }
}

/// The results of the runs that have ended.
#[derive(Default)]
struct Results {
    passed: u64,
    /// The statistics of the runs that passed.
    total: Statistics,
    /// Why the other runs failed, by run number.
    failures: BTreeMap<u64, RunError>,
}

impl Results {
    /// Records that one more of the test's `runs` has passed, and shows progress now and then.
    fn record_pass(&mut self, statistics: &Statistics, runs: u64) {
        self.total.add(statistics);
        self.passed += 1;

        if self.passed.is_multiple_of(100) {
            let details = format!("{}/{runs} runs", self.passed);
            terminal::draw_progress("running", self.passed as f64 / runs as f64, &details);
        }
    }
}

/// Runs `test.runs` random [plans](super) on all cores, until one fails. Prints that failure, or
/// else the statistics of all runs. Returns whether every run passed.
pub fn run_random_plans(test: &RandomRuns) -> bool {
    let started = std::time::Instant::now();
    // If the build cannot catch a panic, a panic hook has to print the failing run's seed.
    if cfg!(panic = "abort") {
        report_panics(test.clone());
    }

    let next_number = AtomicU64::new(0);
    let results = Mutex::new(Results::default());
    let work = || run_remaining_plans(test, &next_number, &results);
    let workers = std::thread::available_parallelism().map_or(1, usize::from);
    std::thread::scope(|scope| {
        // This thread is one of the workers.
        for _ in 1..workers {
            // If a thread cannot start, as under a tight ulimit, the others do its share.
            let _ = std::thread::Builder::new().spawn_scoped(scope, work);
        }
        work();
    });
    terminal::clear_progress();

    // Several workers may have met a failure. Report the one with the lowest run number.
    let results = locked(&results);
    if let Some((&number, error)) = results.failures.first_key_value() {
        terminal::print(&failure_text(test, number, error));
        return false;
    }

    let seconds = started.elapsed().as_secs_f64();
    let label = terminal::paint(Style::Pass, "PASS:");
    let runs = plural(results.passed as usize, "run");
    let cpus = plural(workers, "CPU");
    terminal::print(&format!(
        "{}\n{label} {runs} in {seconds:.1} s on {cpus}, starting at seed {}\n",
        results.total, test.seed
    ));
    true
}

/// Runs one plan after another, until none is left or any run has failed. Each worker takes the
/// next run number when it is free, so that a slow plan holds up no other.
fn run_remaining_plans(test: &RandomRuns, next_number: &AtomicU64, results: &Mutex<Results>) {
    loop {
        let number = next_number.fetch_add(1, Ordering::Relaxed);
        if number >= test.runs || !locked(results).failures.is_empty() {
            return;
        }

        let plan = test.generate_plan(number);
        CURRENT_RUN.set(Some(number));
        let result = run_and_catch_panics(&plan);
        CURRENT_RUN.set(None);

        match result {
            Ok(statistics) => locked(results).record_pass(&statistics, test.runs),
            Err(error) => {
                locked(results).failures.insert(number, error);
            }
        }
    }
}

thread_local! {
    /// The number of the run that this thread is executing.
    static CURRENT_RUN: Cell<Option<u64>> = const { Cell::new(None) };
}

/// Makes a panic print its run's seed and exit with 1, for builds that cannot catch it.
fn report_panics(mut test: RandomRuns) {
    test.shrink = false;
    let print_panic = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        terminal::clear_progress();
        print_panic(panic);
        if let Some(number) = CURRENT_RUN.take() {
            terminal::print(&failure_text(&test, number, &RunError::Panicked));
            std::process::exit(1);
        }
    }));
}

/// Describes the failure of run `number`: its reason, the plan, and the command that reproduces it.
///
/// ```text
/// FAIL: run 7 of 1000, seed 7: <error>
///   <plan>
/// reproduce: ./run.sh torture --bin hubcast --runs 1 --seed 7
/// minimise:  ./run.sh torture --bin hubcast --runs 1 --seed 7 --shrink
/// ```
fn failure_text(test: &RandomRuns, number: u64, error: &RunError) -> String {
    let (runs, seed) = (test.runs, test.seed.wrapping_add(number));
    let plan = test.generate_plan(number);
    let command = command_to_reproduce(test, seed);
    let text = format!(
        "{} run {} of {runs}, seed {seed}: {error}\n{plan}reproduce: {command}\n",
        terminal::paint(Style::Fail, "FAIL:"),
        number + 1
    );

    if test.shrink {
        text + &shrink_and_describe(&plan)
    } else {
        text + &format!("minimise:  {command} --shrink\n")
    }
}

/// The command that repeats only the run with this seed.
fn command_to_reproduce(test: &RandomRuns, seed: u64) -> String {
    let mut command = caller::adapt_text("./run.sh torture");
    let node = caller::quote(&spell_full_node());
    command += &format!(" --bin {node} --runs 1 --seed {seed}");
    if let Some(workload) = test.workload {
        command += &format!(" --workload {}", workload.name());
    }
    if test.has_journal_faults {
        command += " --journals";
    }
    command
}

/// Shrinks a failing plan, and describes the result. That may fail for another reason than `plan`.
fn shrink_and_describe(plan: &Plan) -> String {
    let small = shrink(plan, |plan| run_and_catch_panics(plan).is_err());
    let error = run_and_catch_panics(&small).err();
    let reason = error.map(|error| error.to_string()).unwrap_or_default();

    let mut text = format!("a smaller run that also fails: {reason}\n{small}");
    if small.requests.len() <= MAX_LISTED_REQUESTS {
        for request in &small.requests {
            let (time, node, value) = (request.time, request.node, request.value);
            text += &format!("  {time} s: n{node} receives a request with {value}\n");
        }
    }
    text
}
