//! Explains a run of Maelstrom that left no results.

use std::path::Path;
use std::process::ExitStatus;

use hubcast::message::clip;

use super::{rejected, unread};
use crate::run::options::Options;
use crate::sim::nodes::diagnosis::Diagnosis;
use crate::support::failure::Failure;

/// The error if Maelstrom rejects the `kill` or `pause` nemesis.
const NEMESIS_REJECTED: &str = "this version of Maelstrom can only inject partitions. `crash` and \
--nemesis kill or pause need a version newer than 0.2.4, such as a build of its main branch. Add \
--nemesis partition, or run on the built-in testbed: drop --maelstrom and unset MAELSTROM";

/// How many lines of Maelstrom's output are quoted.
const MAX_QUOTED: usize = 6;

/// Describes the failure, given `what` Maelstrom did, its output, and the file that holds it.
pub fn describe(
    options: &Options,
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
    let mut failure = find_crashed_node(options, log, dir).unwrap_or_else(|| {
        // Replies that it rejects during the load do not end the run.
        let fatal = log.rsplit_once("Here's why:").map_or(log, |(_, why)| why);
        if let Some(reply) = rejected::describe_in_text(fatal) {
            return Failure::new(format!("{reply}; it {what} ({status})"));
        }
        if let Some(silence) = describe_unanswered(fatal) {
            return Failure::new(format!("{silence}, so Maelstrom {what} ({status})"));
        }

        let mut lines: Vec<&str> = log.lines().collect();
        lines.retain(|line| !line.starts_with("\tat ") && !line.trim().is_empty());
        let reason = lines.iter().rposition(|line| line.ends_with("Here's why:"));
        let from = reason.map_or(lines.len().saturating_sub(MAX_QUOTED), |at| at + 1);
        let quoted = lines[from..].iter().take(MAX_QUOTED);
        let mut quoted: String = quoted.map(|line| format!("\n  {}", clip(line))).collect();
        if !quoted.is_empty() {
            quoted.insert_str(0, "\nfrom its output:");
        }
        Failure::new(format!("Maelstrom {what} ({status}){quoted}"))
    });
    for warning in unread::describe_unread_nodes(log) {
        failure.text += &format!("\n{}", warning.text);
    }
    failure.text += &format!("\nMaelstrom's log: {}", path.display());
    failure
}

/// Names the request whose timeout ended the run, given the fatal exception and its stack trace.
fn describe_unanswered(fatal: &str) -> Option<String> {
    // Maelstrom names the node only for `init`.
    if let Some((before, _)) = fatal.split_once(" to respond to an init message") {
        let name = before.rsplit(' ').next()?;
        return Some(format!("{name} did not reply to init within 10 s"));
    }

    let (_, trace) = fatal.split_once("Client read timeout")?;
    let (request, seconds) = trace.lines().find_map(|line| {
        let frame = line.trim_start().strip_prefix("at maelstrom.")?;
        let is_topology = frame.starts_with("workload.broadcast$") && frame.contains("topology");
        let is_init = frame.starts_with("db$");
        is_topology
            .then_some(("topology", 5))
            .or(is_init.then_some(("init", 10)))
    })?;
    Some(format!(
        "a node did not reply to {request} within {seconds} s"
    ))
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
    // Maelstrom quotes only the last lines, which may all be stacks.
    let mut diagnosis = Diagnosis::of_file(&file);
    if !file.is_file() {
        diagnosis.read(stderr.trim_start().as_bytes());
    }
    let last_lines = diagnosis.describe_last_lines(true);
    let file = file.display();
    let mut text =
        format!("{name} crashed with exit status {status}{last_lines}\nfull log: {file}");
    // Maelstrom leaves no recording that the testbed can read.
    if let Some(message) = diagnosis.last_echo() {
        text += &format!("\nthe last message that it logged: {message}");
    }
    Some(Failure::of(node, text))
}
