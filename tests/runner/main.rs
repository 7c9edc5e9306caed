//! The commands of `run.sh` that run our own tests. It calls this program with its own name, quoted
//! for messages, followed by its arguments.

use std::os::unix::process::CommandExt;
use std::process::{Command, ExitCode, Stdio};
use std::{env, io};

mod request;
mod suite;
mod tally;

use request::Request;

/// The exit status for a usage error, and cargo's for a failed build or test.
const USAGE: u8 = 2;
const FAILURE: u8 = 101;

/// The ignored tests that `test-long` leaves to commands of their own.
const MUTANTS: &str = "every_mutant_is_caught";
const ABLATION: &str = "measure_the_runs_without_each_mechanism";
const CHALLENGES: &str = "the_challenges_end_as_the_chapters_show";

fn main() -> io::Result<ExitCode> {
    let args: Vec<String> = env::args().skip(1).collect();
    match &args[..] {
        [first, command @ ..] if first == suite::ANNOUNCE => suite::announce(command),
        [run_sh, command, args @ ..] => match Request::parse(command, args) {
            Ok(request) => run(run_sh, request),
            Err(word) => {
                eprintln!("run.sh: unexpected argument '{word}'; see {run_sh} help {command}");
                Ok(USAGE.into())
            }
        },
        _ => Err(io::Error::other("this program is only for run.sh")),
    }
}

fn run(run_sh: &str, request: Request) -> io::Result<ExitCode> {
    match request {
        Request::Suite(args) => suite::run(&args),
        Request::PlainSuite(args) => suite::run_plainly(&args),
        Request::NoRun(args) => exec(command("cargo test").args(args)),
        Request::Star(args) => run_star(&args),
        Request::SmallNode(node) => Ok(explain_small_node(run_sh, node)),
        Request::Long { args, filters } => run_long(&args, &filters),
        Request::Mutants(filter) => exec(ignored_tests("mutants").env("MUTANT", filter)),
        Request::Ablation(filter) => exec(ignored_tests("ablation").env("MUTANT", filter)),
        Request::Lesson => exec(ignored_tests("lesson").args(["--skip", CHALLENGES])),
        Request::LessonChallenges => exec(ignored_tests("lesson").arg(CHALLENGES)),
        Request::Pages => exec(&mut ignored_tests("pages")),
    }
}

/// Gives the two commands that `test --bin NODE` may have meant.
fn explain_small_node(run_sh: &str, node: &str) -> ExitCode {
    let tests = if node == "star" { "--test star" } else { node };
    eprintln!("run.sh: test --bin {node} could mean two things");
    eprintln!("to test the node: {run_sh} test -w broadcast --bin {node}");
    eprintln!("to run its tests: {run_sh} test {tests}");
    USAGE.into()
}

/// Runs the star's tests with plain rustc. Cargo would first build all of our programs.
fn run_star(args: &[String]) -> io::Result<ExitCode> {
    let star = env::current_dir()?.join("target/star-tests/star");
    for source in [
        "src/star.rs",
        "--test tests/star/main.rs --remap-path-prefix tests/star/../../src=src",
    ] {
        let mut rustc = command("rustc --edition 2024 --out-dir target/star-tests");
        rustc
            .args(source.split(' '))
            .env("CARGO_BIN_EXE_star", &star);
        if !rustc.status()?.success() {
            return Ok(FAILURE.into());
        }
    }

    // The harness passes if a filter matches nothing.
    let harness = || command("target/star-tests/main");
    if !request::has_any(args, &["--list", "--help", "-h"]) {
        let listed = list_tests(harness().args(args))?;
        if !listed.is_some_and(|it| it.contains(": test")) {
            eprintln!("No test ran");
            return Ok(FAILURE.into());
        }
    }
    exec(harness().args(args))
}

fn run_long(args: &[String], filters: &[String]) -> io::Result<ExitCode> {
    let cargo = || {
        let mut cargo = with_threads("cargo", 4);
        cargo.args("test --target-dir target --tests --no-fail-fast -- --ignored".split(' '));
        cargo
    };

    // Cargo passes if a filter matches nothing.
    if !filters.is_empty() {
        let Some(listed) = list_tests(&mut cargo())? else {
            return Ok(FAILURE.into());
        };
        if let Some(filter) = filters.iter().find(|filter| !listed.contains(*filter)) {
            eprintln!("run.sh: no long test matches '{filter}'");
            return Ok(USAGE.into());
        }
    }

    let skips = [MUTANTS, ABLATION, CHALLENGES].map(|test| ["--skip", test]);
    exec(cargo().args(skips.as_flattened()).args(args))
}

/// What a command lists instead of running its tests; `None` if it fails.
fn list_tests(command: &mut Command) -> io::Result<Option<String>> {
    let output = command.arg("--list").stderr(Stdio::inherit()).output()?;
    let listed = String::from_utf8_lossy_owned(output.stdout);
    Ok(output.status.success().then_some(listed))
}

fn ignored_tests(target: &str) -> Command {
    let mut cargo = command("cargo test --quiet --target-dir target --test");
    cargo.args([target, "--", "--ignored", "--nocapture"]);
    cargo
}

/// A command from its words.
fn command(line: &str) -> Command {
    let mut words = line.split(' ');
    let mut command = Command::new(words.next().unwrap_or_default());
    command.args(words);
    command
}

/// A command for a `program` that runs this many tests at once unless the user has chosen.
fn with_threads(program: &str, threads: usize) -> Command {
    let threads = env::var("RUST_TEST_THREADS").unwrap_or(threads.to_string());
    let mut command = Command::new(program);
    command.env("RUST_TEST_THREADS", threads);
    command
}

/// Replaces this process, so it returns only an error.
fn exec(command: &mut Command) -> io::Result<ExitCode> {
    Err(command.exec())
}
