//! Runs tests on a mutant, most promising first, and stops at the first failure.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::Duration;

use crate::patched::{Copy, Patch, TortureFailure, USAGE_ERROR};

/// A mutant must fail within this many torture runs.
const TORTURE_RUNS: u32 = 2000;

/// How long to wait for the next test to finish.
const TIMEOUT: Duration = Duration::from_secs(600);

/// Modules whose tests search many states or seeds, and so run after the others.
const SLOW_MODULES: [&str; 3] = ["::model::", "::random::", "limits::"];

/// Tests that are expected to catch a mutant.
#[derive(Clone, Copy)]
pub enum Catcher {
    /// Cargo options that select a test binary, and the filters to pass to it.
    Tests(&'static [&'static str], &'static [&'static str]),
    Torture,
}

/// Which of a binary's tests run, and on which build.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Tier {
    /// Those of `./run.sh test`. They catch most mutants, and their build is much shorter.
    Everyday,
    /// The long ones too, optimised and with debug assertions.
    All,
}

/// The failure that exposed a mutant.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Catch {
    /// This test of this binary failed.
    Test(&'static [&'static str], Tier, String),
    /// The whole process crashed while it ran these tests.
    Crash(&'static [&'static str], Tier, Vec<String>),
    Torture(TortureFailure),
}

/// The first failure, if any. An error means the tests were inconclusive.
pub type TestResult = Result<Option<Catch>, String>;

/// Runs the catchers on a patched copy: everyday tests first, then the long ones and torture.
pub fn try_to_catch(copy: &Copy, mutant: &Patch, catchers: &[Catcher]) -> TestResult {
    for tier in [Tier::Everyday, Tier::All] {
        for catcher in catchers {
            let catch = match *catcher {
                Catcher::Tests(target, filters) => run_tests(copy, mutant, target, filters, tier)?,
                Catcher::Torture if tier == Tier::Everyday => None,
                Catcher::Torture => run_torture_test(copy, TORTURE_RUNS)?,
            };
            if catch.is_some() {
                return Ok(catch);
            }
        }
    }
    Ok(None)
}

impl Catch {
    /// Reruns the test. It must pass without the mutant, or its failure proved nothing.
    pub fn rerun(&self, copy: &Copy) -> TestResult {
        match self {
            Catch::Test(target, tier, name) => {
                let binary = build(copy, target, *tier)?;
                first_failure(copy, target, *tier, &binary, std::slice::from_ref(name))
            }
            Catch::Crash(target, tier, names) => {
                let binary = build(copy, target, *tier)?;
                first_failure(copy, target, *tier, &binary, names)
            }
            Catch::Torture(failure) => run_torture_test(copy, count_runs(failure)),
        }
    }

    /// How many torture runs [`Catch::rerun`] takes, or `None` if it runs tests.
    pub fn torture_runs(&self) -> Option<u32> {
        match self {
            Catch::Test(..) | Catch::Crash(..) => None,
            Catch::Torture(failure) => Some(count_runs(failure)),
        }
    }
}

impl std::fmt::Display for Catch {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Catch::Test(.., name) => write!(f, "test {name}"),
            Catch::Crash(..) => write!(f, "a test that ends the process"),
            Catch::Torture(TortureFailure { run, reason }) => match run {
                Some(run) => write!(f, "run {run:>4}  {reason:.60}"),
                None => write!(f, "a run that ends the process, {reason}"),
            },
        }
    }
}

/// How many runs it takes to reach a failure. A crash may have happened in any of them.
fn count_runs(failure: &TortureFailure) -> u32 {
    failure.run.unwrap_or(TORTURE_RUNS)
}

fn run_torture_test(copy: &Copy, runs: u32) -> TestResult {
    let failure = copy.torture_test(&copy.testbed()?, runs)?;
    Ok(failure.map(Catch::Torture))
}

fn build(copy: &Copy, target: &[&str], tier: Tier) -> Result<PathBuf, String> {
    let profile = match tier {
        Tier::Everyday => "quick",
        Tier::All => "dev",
    };
    copy.build(&[&["test", "--no-run", "--profile", profile], target].concat())
}

/// Runs a binary's tests, starting with the ones closest to the patch.
fn run_tests(
    copy: &Copy,
    mutant: &Patch,
    target: &'static [&'static str],
    filters: &[&str],
    tier: Tier,
) -> TestResult {
    let binary = build(copy, target, tier)?;
    let list = |options: &[&str]| -> Vec<String> {
        let output = copy.run(&binary).args(options).output().unwrap().stdout;
        let output = String::from_utf8_lossy(&output);
        output
            .lines()
            .filter_map(|l| l.strip_suffix(": test"))
            .map(str::to_owned)
            .collect()
    };

    let every_test = list(&["--list"]);
    for filter in filters.iter().filter(|filter| **filter != "--skip") {
        if !every_test.iter().any(|name| name.contains(filter)) {
            return Err(format!("no test in {target:?} matches {filter:?}"));
        }
    }
    let all = list(&[&["--list"], filters].concat());
    if all.is_empty() {
        return Err(format!("no test in {target:?} matches {filters:?}"));
    }

    let ignored = list(&["--list", "--ignored"]);
    let mut groups: BTreeMap<_, Vec<String>> = BTreeMap::new();
    for name in all
        .into_iter()
        .filter(|name| tier == Tier::All || !ignored.contains(name))
    {
        let is_slow = SLOW_MODULES.iter().any(|module| name.contains(module));
        let rank = (is_slow, Reverse(shared_modules(mutant.file, &name)));
        groups.entry(rank).or_default().push(name);
    }
    groups
        .values()
        .map(|names| first_failure(copy, target, tier, &binary, names))
        .find_map(Result::transpose)
        .transpose()
}

/// Counts the leading modules that a source file and a test have in common.
fn shared_modules(file: &str, test: &str) -> usize {
    let file = file.trim_start_matches("src/").trim_end_matches(".rs");
    file.trim_start_matches("testbed/")
        .split('/')
        .zip(test.split("::"))
        .take_while(|(ours, theirs)| ours == theirs)
        .count()
}

/// Runs the named tests until one fails. It is an error if the binary does not start them all.
pub fn first_failure(
    copy: &Copy,
    target: &'static [&'static str],
    tier: Tier,
    binary: &Path,
    names: &[String],
) -> TestResult {
    let mut command = copy.run(binary);
    command.args(["--include-ignored", "--exact"]).args(names);
    command
        .env("REDUCED", "1")
        .env_remove("RUST_TEST_NOCAPTURE");
    command.stdout(Stdio::piped()).stderr(Stdio::null());
    let mut child = command.spawn().unwrap();
    let stdout = BufReader::new(child.stdout.take().unwrap());
    let (sender, lines) = mpsc::channel();
    std::thread::spawn(move || {
        let mut lines = stdout.lines().map_while(Result::ok);
        lines.try_for_each(|line| sender.send(line))
    });

    let mut has_started = false;
    let outcome = loop {
        match lines.recv_timeout(TIMEOUT) {
            Ok(line) if line.starts_with("test ") && line.ends_with(" ... FAILED") => {
                let name = line.split(' ').nth(1).unwrap().to_owned();
                break Ok(Some(Catch::Test(target, tier, name)));
            }
            Ok(line) => has_started |= line.starts_with(&format!("running {} test", names.len())),
            Err(RecvTimeoutError::Timeout) => break Err("the tests hang".to_owned()),
            Err(RecvTimeoutError::Disconnected) => {
                let status = child.wait().unwrap();
                if !has_started || status.code() == Some(USAGE_ERROR) {
                    return Err(format!("the tests in {target:?} did not run ({status})"));
                }
                return Ok((!status.success()).then(|| Catch::Crash(target, tier, names.to_vec())));
            }
        }
    };
    let _ = child.kill();
    let _ = child.wait();
    outcome
}
