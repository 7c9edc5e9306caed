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

/// Runs the torture test on all cores, and prints the result. Returns whether every run passed.
fn run_random_plans(test: &Torture) -> bool {
    let Torture { runs, seed, .. } = *test;
    let started = std::time::Instant::now();
    let next = AtomicU64::new(0);
    let passed = Mutex::new((Statistics::default(), 0u64));
    let failures = Mutex::new(BTreeMap::new());
    if cfg!(panic = "abort") {
        report_panics(test.clone());
    }

    // Each worker takes the next run number, so that a slow plan holds up no other.
    let work = || {
        loop {
            let number = next.fetch_add(1, Ordering::Relaxed);
            if number >= runs || !locked(&failures).is_empty() {
                break;
            }

            let plan = test.generate_plan(number);
            CURRENT_RUN.set(Some(number));
            let result = run_and_catch_panics(&plan);
            CURRENT_RUN.set(None);

            match result {
                Ok(statistics) => {
                    let (total, done) = &mut *locked(&passed);
                    total.add(&statistics);
                    *done += 1;
                    if *done % 100 == 0 {
                        let details = format!("{done}/{runs} runs");
                        terminal::draw_progress("running", *done as f64 / runs as f64, &details);
                    }
                }
                Err(text) => {
                    locked(&failures).insert(number, text);
                }
            }
        }
    };

    let workers = std::thread::available_parallelism().map_or(1, usize::from);
    std::thread::scope(|scope| {
        for _ in 1..workers {
            // Under a tight ulimit, fewer threads do the same work.
            let _ = std::thread::Builder::new().spawn_scoped(scope, work);
        }
        work();
    });
    terminal::clear_progress();

    let (total, done) = &*locked(&passed);
    let failures = locked(&failures);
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
    terminal::print(&text);
    failures.is_empty()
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
    let mut command = caller::adapt_text(&format!("./run.sh torture --runs 1 --seed {seed}"));
    if let Some(workload) = test.workload {
        command += &format!(" --workload {}", workload.name());
    }
    if test.has_journal_faults {
        command += " --journals";
    }
    let mut text = format!(
        "{} run {} of {runs}, seed {seed}: {failure}\n{plan}reproduce: {command}\n",
        terminal::paint(Style::Fail, "FAIL:"),
        number + 1
    );
    if !test.shrink {
        return text + &format!("minimise:  {command} --shrink\n");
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
