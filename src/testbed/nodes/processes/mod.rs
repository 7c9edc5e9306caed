//! Nodes as real processes on the real clock.
//!
//! **Threads.** Each node has three pipes, with a thread for each. One thread moves lines from the
//! node's stdout into the run's channel. One writes lines to its stdin. One copies its stderr to
//! the log. All decisions are made in the engine, on one thread.
//!
//! **Limits.** Every buffer has a limit. Lines from the nodes wait in a channel of `MAX_EVENTS`
//! lines (each of 16 MiB at most), and then in the nodes' pipes. So a testbed that cannot keep up
//! slows the nodes down. Lines that a node does not read wait in memory, up to `MAX_UNREAD`; more
//! of them end the run. The log has at most `MAX_LOG` of the node's stderr. It is read in pieces of
//! up to `READ_SIZE`, because a node that floods its stderr must not take the processor from the
//! run.
//!
//! **The end.** The nodes always end with the testbed. Dropping [`Processes`] kills and reaps them,
//! also after errors and panics. A signal is stored by [`signals`], and ends the run as an error
//! does. Each node has its own process group, so Ctrl-C reaches the testbed alone. If the testbed
//! itself is killed, the nodes see the end of their input.

mod hints;
mod log;
mod process;

use std::ops::Range;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::Ordering;
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, SyncSender};
use std::thread;
use std::time::Duration;

use super::{Failure, FailureKind, Host, NodeLog, describe_path, locked, log_path, log_warnings};
use crate::nodes::stalls::{Stall, Watch, describe_waits};
use crate::nodes::{is_reply, memory_limit, signals};
use crate::workloads::plural;
pub use hints::{build_hint, error_hint};
use hints::{is_plain_script, script_hint};
use hubcast::json::Json;
use hubcast::stdio::MAX_LINE;
use hubcast::time::Instant;
use log::Log;
use process::{End, Event, EventKind, OpenLine, Process};

/// The maximum number of lines of all nodes that wait for the engine.
const MAX_EVENTS: usize = 256;

/// The maximum length of all lines that wait until one node reads them. Unit: bytes. A healthy node
/// reads at once. A node with more unread lines will never read again.
const MAX_UNREAD: usize = 64 << 20;

/// How long a node may take to exit once its input has ended, before it is killed. An interpreter on
/// a busy machine needs some tenths of a second.
const EXIT_TIME: Duration = Duration::from_secs(2);

/// The maximum number of lines that are kept of those that nodes write when their input has ended.
const MAX_LATE_LINES: usize = 10_000;

/// How long a node that has closed its outputs may take to exit. The system closes the files of a
/// process first, and ends it then.
const EXITING_TIME: Duration = Duration::from_millis(20);

/// While the testbed waits for a node's end, it checks for that at this interval.
const END_INTERVAL: Duration = Duration::from_millis(2);

/// While the testbed waits, it checks for signals at this interval.
const SIGNAL_INTERVAL: Duration = Duration::from_millis(100);

/// The node's option that names the folder of its journal.
pub const DATA_DIR: &str = "--data-dir";

/// Running nodes. Each one leads its own process group.
#[derive(Debug)]
pub struct Processes {
    nodes: Vec<Process>,
    events: Receiver<Event>,
    started: std::time::Instant,
    watch: Watch,
    // The fields from here on are needed to start a node again.
    sender: SyncSender<Event>,
    program: PathBuf,
    args: Vec<String>,
    /// The run's folder, in which the nodes run.
    folder: PathBuf,
    names: Vec<String>,
    /// The paths of the nodes' logs, as the user sees them.
    logs: Vec<PathBuf>,
    log_stderr: bool,
}

impl Processes {
    /// Starts one process for each node. Its stderr is written to a log in the run's folder, and
    /// with `log_stderr` also to the testbed's stderr.
    ///
    /// The nodes run in that folder, so the files that they write to a relative path are there.
    /// (Maelstrom's nodes run in /tmp.) Arguments that name a file still name the same file.
    ///
    /// # Errors
    ///
    /// [`Failure`] if the program cannot be started, or a log cannot be created.
    pub fn start(
        nodes: &[String],
        program: &Path,
        args: Vec<String>,
        folder: &Path,
        log_stderr: bool,
    ) -> Result<Processes, Failure> {
        let (sender, events) = mpsc::sync_channel(MAX_EVENTS);
        let started = std::time::Instant::now();
        let mut processes = Processes {
            nodes: Vec::new(),
            events,
            started,
            watch: Watch::start(started),
            sender,
            program: program.to_owned(),
            args: with_absolute_paths(args),
            folder: std::fs::canonicalize(folder)?,
            names: nodes.to_vec(),
            logs: nodes.iter().map(|name| log_path(folder, name)).collect(),
            log_stderr,
        };
        for index in 0..nodes.len() {
            let node = processes.start_one(index, 0)?;
            processes.nodes.push(node);
        }
        Ok(processes)
    }

    fn start_one(&self, index: usize, incarnation: u64) -> Result<Process, Failure> {
        let name = &self.names[index];
        let log = NodeLog::open(&self.folder, name).map_err(|error| {
            let path = log_path(&self.folder, name);
            Failure::new(format!("{}: {error}", describe_path(&path)))
        })?;
        let log = Log {
            file: log,
            run_began: self.started,
            shown_as: self.log_stderr.then(|| name.clone()),
        };
        let mut command = Command::new(&self.program);
        if is_plain_script(&self.program) {
            command = Command::new("/bin/sh");
            command.arg(&self.program);
        }
        command.args(&self.args).current_dir(&self.folder);
        let process = Process::start((index, incarnation), command, log, self.sender.clone());
        let process = process.map_err(|error| {
            let mut hint = script_hint(&self.program);
            if hint.is_empty() {
                hint = error_hint(&error);
            }
            Failure::new(format!(
                "cannot start {}: {error}{hint}",
                self.program.display()
            ))
        })?;
        self.watch.watch_group(index, process.group.id());
        Ok(process)
    }

    /// Ends the nodes' input, waits for them to exit, and kills the nodes that do not. Their exit
    /// status does not matter, because the run is over.
    pub fn stop(mut self) {
        self.end_input();
        // Nodes that have closed their outputs may still be exiting. The others get no more time.
        thread::sleep(EXITING_TIME);
    }
}

impl Host for Processes {
    fn now(&self) -> Instant {
        Instant::ZERO + self.started.elapsed()
    }

    fn send(&mut self, index: usize, line: &[u8]) -> Result<(), Failure> {
        let node = &mut self.nodes[index];
        let mut line = line.to_vec();
        line.push(b'\n');
        if node.pipes.unread.fetch_add(line.len(), Ordering::Relaxed) > MAX_UNREAD {
            let text = format!("is not reading its stdin: more than {MAX_UNREAD} bytes are queued");
            return Err(Failure::of(index, text));
        }
        // If the writing thread has ended, the node has ended, too. `wait` reports that.
        if let Some(input) = &node.input {
            let _ = input.send(line);
        }
        Ok(())
    }

    fn wait(&mut self, until: Instant) -> Result<Option<(usize, Vec<u8>)>, Failure> {
        loop {
            if let Some(number) = signals::signal_received() {
                return Err(Failure::new(format!("interrupted by signal {number}")));
            }
            let time = (until - self.now()).min(SIGNAL_INTERVAL);
            let event = match self.events.recv_timeout(time) {
                Ok(event) => event,
                Err(RecvTimeoutError::Timeout) if self.now() < until => continue,
                // The channel never disconnects, because `self` holds a sender.
                Err(_) => return Ok(None),
            };
            let node = event.node;
            // Lines from a killed process may still be in the channel.
            if event.incarnation != self.nodes[node].incarnation {
                continue;
            }
            return match event.kind {
                EventKind::Line(line) => Ok(Some((node, line))),
                EventKind::TooLong => {
                    let text = format!("wrote a malformed line: more than {MAX_LINE} bytes");
                    Err(Failure::of(node, text).with_kind(FailureKind::MalformedLine))
                }
                EventKind::Closed => Err(match self.nodes[node].end() {
                    End::Exited(_) => Failure::died(node),
                    End::Killed => Failure::of(node, "closed its stdout"),
                }),
            };
        }
    }

    fn kill(&mut self, index: usize) -> Result<(), Failure> {
        let node = &mut self.nodes[index];
        node.incarnation += 1;
        node.input = None;
        node.group.end()?;
        Ok(())
    }

    fn start(&mut self, index: usize) -> Result<(), Failure> {
        self.nodes[index] = self.start_one(index, self.nodes[index].incarnation + 1)?;
        Ok(())
    }

    fn pause(&mut self, index: usize) -> Result<(), Failure> {
        self.nodes[index].group.pause();
        Ok(())
    }

    fn resume(&mut self, index: usize) -> Result<(), Failure> {
        self.nodes[index].group.resume();
        Ok(())
    }

    fn stalls(&self) -> Vec<Stall> {
        self.watch.stalls()
    }

    fn partial_line(&self, index: usize) -> String {
        match &*locked(&self.nodes[index].pipes.open_line) {
            Some(OpenLine { length: 0, .. }) => String::new(),
            Some(OpenLine { length, text }) => {
                let bytes = plural(*length, "byte");
                format!("; it wrote {bytes} with no trailing newline: {text}")
            }
            // If the node has ended, its exit status is the better explanation.
            None if self.nodes[index].pipes.is_stdout_open() => {
                "; it wrote nothing to stdout".into()
            }
            None => String::new(),
        }
    }

    fn end_input(&mut self) -> Vec<(usize, Vec<u8>)> {
        // These lines were written before.
        while self.events.try_recv().is_ok() {}
        self.end_input_of(0..self.nodes.len())
    }

    fn exit_report(&mut self, index: usize, owes: bool) -> String {
        let partial_line = self.partial_line(index);
        let node = &mut self.nodes[index];
        let has_output = locked(&node.pipes.open_line).is_some();
        if !has_output && node.pipes.is_stdout_open() {
            // The testbed reads these lines before it ends the input: an error after that is not
            // the cause.
            let last_lines = node.last_log_lines(false) + &self.log_hint(index);
            if self.nodes[index].ignores_input() {
                let waits = describe_waits(&self.watch.stalls(), index);
                return format!(
                    "the process is still running but has not read its stdin: it is slow to start \
                     (build it before the run) or never reads{waits}{last_lines}"
                );
            }
            let cause = if self.has_output_after_input_ends(index) {
                " until its stdin was closed: read line by line, and flush each line"
            } else {
                ", even after its stdin was closed"
            };
            return format!("the process is still running{partial_line}{cause}{last_lines}");
        }
        let last_lines = node.last_log_lines(false);
        if owes && node.pipes.is_stdout_open() {
            let answer = if self.has_late_answer(index) {
                " and replied only after its stdin was closed: flush each line"
            } else {
                ""
            };
            let log = self.log_hint(index);
            return format!("the process is still running{answer}{partial_line}{last_lines}{log}");
        }
        let (mut end, has_ended) = match self.nodes[index].end() {
            End::Exited(status) => (status, true),
            End::Killed => ("the process is still running".into(), false),
        };
        let mut hints = self.log_hint(index);
        if has_ended && !has_output {
            // Perhaps the node could not find a file.
            end += &script_hint(&self.program);
            hints += &format!("\nits working directory was {}", self.folder.display());
        }
        if has_ended && let Some(limit) = memory_limit::describe() {
            // The runtimes of Go, Java and JavaScript reserve gigabytes when they start.
            hints += &format!("\n{limit}");
        }
        end + &partial_line + &self.nodes[index].last_log_lines(has_ended) + &hints
    }
}

impl Processes {
    /// The path of a node's log, for the end of a text; empty if the log is empty.
    fn log_hint(&self, index: usize) -> String {
        let log = &self.logs[index];
        let has_lines = std::fs::metadata(log).is_ok_and(|file| file.len() > 0);
        if !has_lines {
            return String::new();
        }
        match log_warnings(&self.folder, &self.names[index..=index]).first() {
            Some(warning) => format!("\nlog: {}\n{warning}", log.display()),
            None => format!("\nfull log: {}", log.display()),
        }
    }

    /// Ends the input of a node that has written nothing. Returns whether the node writes then. If
    /// it does, its output or its input was waiting in a buffer.
    fn has_output_after_input_ends(&mut self, index: usize) -> bool {
        self.end_input_of(index..index + 1);
        locked(&self.nodes[index].pipes.open_line).is_some()
    }

    /// Ends the input of a node. Returns whether it writes an answer then.
    fn has_late_answer(&mut self, index: usize) -> bool {
        self.end_input_of(index..index + 1)
            .iter()
            .any(|(node, line)| {
                *node == index && Json::parse(line).is_ok_and(|json| is_reply(&json))
            })
    }

    /// Ends the input of these nodes, and waits until they have ended, too. Returns the lines that all
    /// nodes write meanwhile, each with its node.
    fn end_input_of(&mut self, nodes: Range<usize>) -> Vec<(usize, Vec<u8>)> {
        let mut lines = Vec::new();
        for node in &mut self.nodes[nodes.clone()] {
            node.input = None;
        }
        wait_for(EXIT_TIME, || {
            // Without this the nodes' last lines would fill their pipes, and the nodes would block.
            while let Ok(event) = self.events.try_recv() {
                if let EventKind::Line(line) = event.kind {
                    lines.push((event.node, line));
                    lines.truncate(MAX_LATE_LINES);
                }
            }
            !self.nodes[nodes.clone()]
                .iter()
                .any(|node| node.pipes.is_any_output_open())
        });
        lines
    }
}

/// Waits until something has happened, or until this time is over.
fn wait_for(time: Duration, mut has_happened: impl FnMut() -> bool) {
    let deadline = std::time::Instant::now() + time;
    while !has_happened() && std::time::Instant::now() < deadline {
        thread::sleep(END_INTERVAL);
    }
}

/// Returns the arguments with absolute paths, for a node that runs in another folder.
///
/// An argument is a path if it has a dot or a slash and names an existing file or folder. So is
/// hubcast's data folder, which may not exist yet. A plain word is no path, also if a folder has
/// this name.
pub fn with_absolute_paths(args: Vec<String>) -> Vec<String> {
    let absolute = |text: &str, is_data_dir: bool| {
        let is_path = is_data_dir || text.contains(['.', '/']) && Path::new(text).exists();
        match std::path::absolute(text) {
            Ok(path) if is_path => path.display().to_string(),
            _ => text.to_owned(),
        }
    };
    let mut is_data_dir = false;
    let mut adapt = |arg: String| {
        let is_data_dir = std::mem::replace(&mut is_data_dir, arg == DATA_DIR);
        match arg.split_once('=') {
            Some((name, value)) if name.starts_with("--") && !is_data_dir => {
                format!("{name}={}", absolute(value, name == DATA_DIR))
            }
            _ => absolute(&arg, is_data_dir),
        }
    };
    args.into_iter().map(&mut adapt).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn arguments_that_name_a_file_still_name_it_in_another_folder() {
        let args = [
            "./src",
            "Cargo.toml",
            "src",
            "1.5",
            "--data-dir",
            "journals",
            "--data-dir=journals",
            "--config=./src",
        ];
        let here = std::env::current_dir().expect("a folder");
        let path = |name: &str| here.join(name).display().to_string();
        let expected = [
            path("src"),
            path("Cargo.toml"),
            "src".into(),
            "1.5".into(),
            "--data-dir".into(),
            path("journals"),
            format!("--data-dir={}", path("journals")),
            format!("--config={}", path("src")),
        ];
        assert_eq!(with_absolute_paths(args.map(String::from).into()), expected);
    }
}
