//! Explains a run of Maelstrom that left no results.

use std::path::Path;
use std::process::ExitStatus;

use super::{rejected, unread};
use crate::nodes::diagnosis::{Diagnosis, ProcessState};
use crate::run::options::Options;
use crate::support::failure::{Failure, FailureKind};
use crate::support::words::abridge;

/// The error if Maelstrom rejects the `kill` or `pause` nemesis.
const NEMESIS_REJECTED: &str = "this version of Maelstrom can only inject partitions. `crash` and \
--nemesis kill or pause need a version newer than 0.2.4, such as a build of its main branch. Add \
--nemesis partition, or run on the built-in testbed: drop --maelstrom and unset MAELSTROM";

/// How many lines of Maelstrom's output are quoted.
const MAX_QUOTED: usize = 6;

/// The words that precede, in Maelstrom's log, the exception that ended the run.
const FATAL_MARKER: &str = "Here's why:";

/// How the entries of Maelstrom's log begin.
const LOG_LEVELS: [&str; 3] = ["\nINFO [", "\nWARN [", "\nERROR ["];

/// Parts of the exceptions that quote a node's reply to `init` or `topology`.
const SETUP_REPLIES: [&str; 2] = [":type :rpc-error", "Expected an init_ok"];

/// The errors of `exec` that are about the file: `ENOENT`, `ENOEXEC`, `EACCES`, and macOS's
/// `EBADEXEC`, `EBADARCH` and `EBADMACHO`.
const FILE_ERRORS: [&str; 6] = ["2", "8", "13", "85", "86", "88"];

/// Explains why Maelstrom exited without usable results, from its `log`, which is stored at `path`.
/// `what` completes the sentence "Maelstrom ...", as in "produced no results".
///
/// The failure counts against `program` only if Maelstrom reports what that program did.
pub fn describe(
    options: &Options,
    program: &Path,
    what: &str,
    status: ExitStatus,
    log: &str,
    path: &Path,
) -> Failure {
    // When Maelstrom rejects a nemesis, it lists the ones it supports.
    let is_rejection = |line: &&str| line.ends_with("Must be one of partition");
    if let Some(line) = log.lines().find(is_rejection) {
        return Failure::new(format!("{NEMESIS_REJECTED}\nMaelstrom said: {line}"));
    }

    let dir = path.parent().unwrap_or(path);
    let mut failure = match find_crashed_node(options, log, dir) {
        Some(crash) => crash,
        None => describe_fatal_error(program, log, &format!("{what} ({status})")),
    };

    for warning in unread::describe_unread_nodes(log, &options.node_ids()) {
        failure.text += &format!("\n{}", warning.text);
    }
    failure.text += &format!("\nMaelstrom's log: {}", path.display());
    failure
}

/// Says what ended a run in which no node crashed: a reply that Maelstrom rejected, a missing
/// reply, or else whatever its log says. `ending` completes the sentence "Maelstrom ...".
fn describe_fatal_error(program: &Path, log: &str, ending: &str) -> Failure {
    let blame_program = |text| Failure::new(text).with_kind(FailureKind::BadProgram);

    let fatal = find_fatal_exception(log).unwrap_or_default();
    if let Some(reply) = rejected::describe_in_text(fatal) {
        return blame_program(format!("{reply}; it {ending}"));
    }
    if let Some(silence) = describe_unanswered(fatal) {
        return blame_program(format!("{silence}, so Maelstrom {ending}"));
    }

    let mut text = format!("Maelstrom {ending}");
    let quoted = select_lines_to_quote(log);
    if !quoted.is_empty() {
        text += "\nfrom its output:";
    }
    for line in quoted {
        text += &format!("\n  {}", abridge(line));
    }

    if SETUP_REPLIES.iter().any(|part| fatal.contains(part)) || is_unrunnable(program, fatal) {
        blame_program(text)
    } else {
        Failure::new(text)
    }
}

/// The exception that ended the run, with its stack trace. Any other was survived, such as one for
/// a reply during the load. A JVM that was killed reports none.
fn find_fatal_exception(log: &str) -> Option<&str> {
    let (_, rest) = log.rsplit_once(FATAL_MARKER)?;
    let next_entry = LOG_LEVELS.iter().filter_map(|level| rest.find(level)).min();
    Some(&rest[..next_entry.unwrap_or(rest.len())])
}

/// Whether an exception says that `program` cannot be run because of its file. Jepsen also runs
/// other programs, and the machine may be out of files or processes.
fn is_unrunnable(program: &Path, exception: &str) -> bool {
    // Java says `Cannot run program "/a/b" (in directory "/tmp"): error=8, Exec format error`.
    let read = || {
        let (_, rest) = exception.split_once("Cannot run program \"")?;
        let (name, rest) = rest.lines().next()?.split_once('"')?;
        let (_, error) = rest.split_once("error=").or(rest.split_once("error: "))?;
        let number = error.split([',', ' ']).next()?;

        let is_same = Path::new(name).canonicalize().ok()? == program.canonicalize().ok()?;
        Some(is_same && FILE_ERRORS.contains(&number))
    };
    read() == Some(true)
}

/// The first lines of the fatal exception, or else the last lines of the log, without stack frames.
fn select_lines_to_quote(log: &str) -> Vec<&str> {
    let is_telling = |line: &&str| !line.starts_with("\tat ") && !line.trim().is_empty();
    let lines: Vec<&str> = log.lines().filter(is_telling).collect();

    let start = match lines.iter().rposition(|line| line.ends_with(FATAL_MARKER)) {
        Some(marker) => marker + 1,
        None => lines.len().saturating_sub(MAX_QUOTED),
    };
    lines.into_iter().skip(start).take(MAX_QUOTED).collect()
}

/// Names the request whose timeout ended the run, given the fatal exception and its stack trace.
fn describe_unanswered(fatal: &str) -> Option<String> {
    // Maelstrom names the node only for `init`.
    if let Some((before, _)) = fatal.split_once(" to respond to an init message") {
        let name = before.rsplit(' ').next()?;
        return Some(format!("{name} did not reply to init within 10 s"));
    }

    let (_, trace) = fatal.split_once("Client read timeout")?;
    // Otherwise only the stack frames tell which request it was.
    for line in trace.lines() {
        let Some(frame) = line.trim_start().strip_prefix("at maelstrom.") else {
            continue;
        };
        if frame.starts_with("workload.broadcast$") && frame.contains("topology") {
            return Some("a node did not reply to topology within 5 s".into());
        }
        if frame.starts_with("db$") {
            return Some("a node did not reply to init within 10 s".into());
        }
    }
    None
}

/// Reads Maelstrom's report of a node that has exited (`stop-node!` in process.clj).
fn find_crashed_node(options: &Options, log: &str, dir: &Path) -> Option<Failure> {
    let (before, report) = log.split_once(" crashed with exit status ")?;
    let name = before.rsplit(' ').next()?;
    let node = options.node_ids().iter().position(|id| id == name)?;
    let (status, report) = report.split_once('.')?;
    let (_, report) = report.split_once("And to STDERR:\n")?;
    let (stderr, rest) = report.split_once("Full STDERR logs are available in ")?;
    let file = dir.join(rest.lines().next().unwrap_or_default());

    // Prefer the full log. Maelstrom quotes only the last lines, which may all be stacks.
    let mut diagnosis = Diagnosis::of_file(&file);
    if !file.is_file() {
        diagnosis.read(stderr.trim_start().as_bytes());
    }

    let last_lines = diagnosis.describe_last_lines(ProcessState::Ended);
    let mut text = format!("{name} crashed with exit status {status}{last_lines}");
    if file.is_file() {
        text += &format!("\nlog: {}", file.display());
    }
    // Maelstrom leaves no recording that the testbed can read.
    if let Some(message) = diagnosis.last_echo() {
        text += &format!("\nthe last message that it logged: {message}");
    }

    let output = format!("exit status {status}\n{}", diagnosis.tail());
    Some(match options.find_write_failure(name, &output) {
        Some(own) => Failure::new(format!("{own}\n{text}")),
        None => Failure::of(node, text),
    })
}
