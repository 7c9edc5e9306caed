//! `torture`: runs the [torture test](crate::torture) and reports the first failure. With `--bin`,
//! it tortures the user's [node] instead.

mod news;
mod node;
pub mod plays;
mod report;
mod verdict;

use std::cell::Cell;
use std::collections::BTreeMap;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};

use hubcast::config::UsageError;
use hubcast::workload::Name;

use crate::sim::nodes::locked;
use crate::sim::nodes::program::Program;
use crate::support::args::{Arg, Spec, caller};
use crate::support::failure::Failure;
use crate::support::terminal::{self, Style};
use crate::torture::plan::{Plan, shrink};
use crate::torture::run::run_and_catch_panics;
use crate::torture::statistics::Statistics;

/// How many runs pass between two updates of the progress line.
const RUNS_PER_REDRAW: u64 = 100;

/// A shrunk plan's requests are listed only if there are at most this many.
const MAX_LISTED_REQUESTS: usize = 20;

/// Options for `torture`.
#[derive(Clone, Debug)]
pub struct Torture {
    pub runs: u64,
    /// The first run's seed. Later runs count up from it.
    pub seed: u64,
    /// Whether to search for a smaller plan that also fails.
    pub shrink: bool,
    /// `None` gives each run a random workload.
    pub workload: Option<Name>,
    /// Whether every run wipes or replaces journals, or resizes the cluster.
    has_journal_faults: bool,
    /// The program to play stories against. If `None`, hubcast itself is tested with random runs.
    bin: Option<Program>,
    /// Whether to print every story's result and the whole trace.
    verbose: bool,
    /// An option the user passed that only applies to random runs.
    random_option: Option<String>,
}

impl Default for Torture {
    fn default() -> Torture {
        Torture {
            runs: 1000,
            seed: 1,
            shrink: false,
            workload: None,
            has_journal_faults: false,
            bin: None,
            verbose: false,
            random_option: None,
        }
    }
}

impl Torture {
    pub const OPTIONS: &[Spec] = &[
        Spec::value("--bin"),
        Spec::value("--workload").or("-w"),
        Spec::flag("--verbose"),
        Spec::value("--runs"),
        Spec::value("--seed"),
        Spec::flag("--journals"),
        Spec::flag("--shrink"),
    ];

    pub fn set(&mut self, arg: Arg<'_>) -> Result<(), UsageError> {
        if !["-w", "--bin", "--verbose"].contains(&arg.name) {
            self.random_option = Some(arg.name.into());
        }
        match arg.name {
            "--bin" => self.bin = Some(Program::resolve(arg.text()?)),
            "--runs" => self.runs = arg.integer(1, 1_000_000_000)?,
            "--seed" => self.seed = arg.integer(0, u64::MAX)?,
            "-w" => self.workload = Some(arg.one_of(Name::ALL)?),
            "--journals" => self.has_journal_faults = true,
            "--verbose" => self.verbose = true,
            "--shrink" => self.shrink = true,
            _ => arg.unhandled(),
        }
        Ok(())
    }

    fn generate_plan(&self, number: u64) -> Plan {
        let seed = self.seed.wrapping_add(number);
        if self.has_journal_faults {
            Plan::draw_with_journal_faults(self.workload, seed)
        } else {
            Plan::draw_for(self.workload, seed)
        }
    }
}

/// Runs the command. Returns whether the nodes held up.
///
/// # Errors
///
/// [`Failure`] if the options contradict each other, or the user's program cannot be tested.
pub fn main(test: &Torture) -> Result<bool, Failure> {
    match (&test.bin, &test.random_option) {
        (None, _) if test.verbose => Err(Failure::usage("torture takes --verbose only with --bin")),
        (None, _) => Ok(run_random_plans(test)),
        (Some(program), None) => node::main(program, test.workload, test.verbose),
        (Some(_), Some(option)) => Err(Failure::usage(format!(
            "torture --bin plays fixed stories, so it takes no {option}"
        ))),
    }
}

/// What the worker threads share.
#[derive(Default)]
struct Progress {
    /// The number of the next run that no worker has taken.
    next_run: AtomicU64,
    passed: Mutex<Passed>,
    /// The reason for each failure, by run number.
    failures: Mutex<BTreeMap<u64, String>>,
}

/// The runs that have passed.
#[derive(Default)]
struct Passed {
    count: u64,
    statistics: Statistics,
}

impl Progress {
    /// Executes runs until none is left or any worker has found a failure. A worker takes one run
    /// at a time, so that a slow plan holds up no other.
    fn work(&self, test: &Torture) {
        loop {
            let number = self.next_run.fetch_add(1, Ordering::Relaxed);
            if number >= test.runs || !locked(&self.failures).is_empty() {
                return;
            }

            let plan = test.generate_plan(number);
            CURRENT_RUN.set(Some(number));
            let result = run_and_catch_panics(&plan);
            CURRENT_RUN.set(None);

            match result {
                Ok(statistics) => self.add_pass(&statistics, test.runs),
                Err(reason) => {
                    locked(&self.failures).insert(number, reason);
                }
            }
        }
    }

    /// Counts a run that passed, out of `runs`, and redraws the progress line now and then.
    fn add_pass(&self, statistics: &Statistics, runs: u64) {
        let mut passed = locked(&self.passed);
        passed.statistics.add(statistics);
        passed.count += 1;

        let done = passed.count;
        if done.is_multiple_of(RUNS_PER_REDRAW) {
            let details = format!("{done}/{runs} runs");
            terminal::draw_progress("running", done as f64 / runs as f64, &details);
        }
    }
}

/// Runs the torture test on all cores, and prints the result. Returns whether every run passed.
fn run_random_plans(test: &Torture) -> bool {
    let started = std::time::Instant::now();
    if cfg!(panic = "abort") {
        report_panics(test.clone());
    }

    let progress = Progress::default();
    let workers = std::thread::available_parallelism().map_or(1, usize::from);
    std::thread::scope(|scope| {
        // This thread is a worker too. If the others cannot start, as under a tight ulimit, fewer
        // threads do the same work.
        for _ in 1..workers {
            let _ = std::thread::Builder::new().spawn_scoped(scope, || progress.work(test));
        }
        progress.work(test);
    });
    terminal::clear_progress();

    // Several workers may have failed. Only the run with the lowest number is reported.
    if let Some((number, reason)) = locked(&progress.failures).first_key_value() {
        terminal::print(&failure_text(test, *number, reason));
        return false;
    }

    let passed = locked(&progress.passed);
    let label = terminal::paint(Style::Pass, "PASS:");
    let seconds = started.elapsed().as_secs_f64();
    terminal::print(&format!(
        "{}\n{label} {} runs in {seconds:.1} s on {workers} CPUs, starting at seed {}\n",
        passed.statistics, passed.count, test.seed
    ));
    true
}

thread_local! {
    /// The number of the run that this thread is executing.
    static CURRENT_RUN: Cell<Option<u64>> = const { Cell::new(None) };
}

/// Makes a panic print its run's seed and exit with 1, for builds that cannot catch it.
fn report_panics(mut test: Torture) {
    test.shrink = false;
    let print_panic = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        terminal::clear_progress();
        print_panic(panic);
        if let Some(number) = CURRENT_RUN.take() {
            terminal::print(&failure_text(&test, number, "a panic; see stderr"));
            std::process::exit(1);
        }
    }));
}

/// Describes a failure: its reason, the plan, and the command that reproduces run `number`.
fn failure_text(test: &Torture, number: u64, failure: &str) -> String {
    let (runs, seed) = (test.runs, test.seed.wrapping_add(number));
    let plan = test.generate_plan(number);
    let command = reproduce_command(test, seed);
    let text = format!(
        "{} run {} of {runs}, seed {seed}: {failure}\n{plan}reproduce: {command}\n",
        terminal::paint(Style::Fail, "FAIL:"),
        number + 1
    );

    if test.shrink {
        text + &describe_smaller_plan(&plan)
    } else {
        text + &format!("minimise:  {command} --shrink\n")
    }
}

/// The command that repeats only the run with this seed.
fn reproduce_command(test: &Torture, seed: u64) -> String {
    let mut command = caller::adapt_text(&format!("./run.sh torture --runs 1 --seed {seed}"));
    if let Some(workload) = test.workload {
        command += &format!(" --workload {}", workload.name());
    }
    if test.has_journal_faults {
        command += " --journals";
    }
    command
}

/// Searches for a smaller plan that also fails, and describes it.
fn describe_smaller_plan(plan: &Plan) -> String {
    let small = shrink(plan, |plan| run_and_catch_panics(plan).is_err());
    let failure = run_and_catch_panics(&small).err().unwrap_or_default();

    let mut text = format!("a smaller run that also fails: {failure}\n{small}");
    if small.requests.len() <= MAX_LISTED_REQUESTS {
        for request in &small.requests {
            let (time, node, value) = (request.time, request.node, request.value);
            text += &format!("  {time} s: n{node} receives a request with {value}\n");
        }
    }
    text
}
