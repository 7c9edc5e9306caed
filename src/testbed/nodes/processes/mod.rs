//! Nodes as real processes on the real clock.
//!
//! **Threads.** Each node has three pipes, with a thread for each. One thread moves lines from the
//! node's stdout into the run's channel. One writes lines to its stdin. One copies its stderr to
//! the log. All decisions are made in the engine, on one thread.
//!
//! **Limits.** Every buffer is bounded. Output queues in a channel of `MAX_EVENTS` lines (of up to
//! 16 MiB each), and then in the pipes, so a testbed that cannot keep up slows the nodes down.
//! Unread input queues in memory, and exceeding `MAX_UNREAD` ends the run. A log keeps at most
//! `MAX_LOG` of stderr, which is read in chunks of up to `READ_SIZE` so that a flood cannot starve
//! the run of CPU.
//!
//! **Shutdown.** The testbed always stops its nodes. Dropping [`Processes`] kills and reaps them,
//! even after an error or a panic. [`signals`] catches signals, which end the run like an error.
//! Each node has its own process group, so Ctrl-C reaches only the testbed. If the testbed itself
//! is killed, the nodes see EOF on stdin.

mod exit_report;
mod go_programs;
mod hints;
mod log;
mod process;
mod readers;

use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::Ordering;
use std::sync::mpsc::{self, Receiver, SyncSender};
use std::thread;
use std::time::Duration;

use super::backlog::Backlog;
use super::cpu::{self, CpuUsage};
use super::diagnosis::Diagnosis;
use super::intake::StoppedReader;
use super::stalls::{Stall, Watch};
use super::{Host, NodeLog, Overdue, file_limit, locked, log_path, signals};
use crate::support::failure::{Failure, FailureKind, describe_path};
use crate::support::words::plural;
pub use hints::{build_hint, error_hint};
use hints::{is_plain_script, script_hint};
use hubcast::json::Json;
use hubcast::stdio::MAX_LINE;
use hubcast::time::Instant;
use log::StderrSink;
use process::{End, EventKind, PartialLine, Process, StdoutEvent};

/// How many lines may be queued for the engine, across all nodes.
const MAX_EVENTS: usize = 256;

/// How many bytes may be queued for one node. A healthy node reads immediately.
const MAX_UNREAD: usize = 64 << 20;

/// How long a node has to exit after EOF before it is killed. An interpreter on a busy machine
/// needs a few hundred milliseconds.
const EXIT_TIMEOUT: Duration = Duration::from_secs(2);

/// How long Go programs may take to dump their goroutines. One that catches the signal never does.
const DUMP_TIMEOUT: Duration = Duration::from_secs(5);

/// How many lines of output to keep after closing the nodes' stdin.
const MAX_LATE_LINES: usize = 10_000;

/// How long a node that has closed its outputs may take to exit. The OS closes a process's files
/// before it terminates.
const EXIT_DELAY: Duration = Duration::from_millis(20);

/// How often to check whether a node has exited.
const EXIT_POLL_INTERVAL: Duration = Duration::from_millis(2);

/// How often to check for signals while waiting.
const SIGNAL_INTERVAL: Duration = Duration::from_millis(100);

/// The shortest backlog that is recorded.
const MIN_BACKLOG: Duration = Duration::from_millis(100);

/// hubcast's option for its journal directory.
pub const DATA_DIR: &str = "--data-dir";

/// Running nodes. Each one leads its own process group.
#[derive(Debug)]
pub struct Processes {
    nodes: Vec<Process>,
    events: Receiver<StdoutEvent>,
    started: std::time::Instant,
    /// Measures how long the nodes and the testbed are starved of CPU.
    watch: Watch,
    /// When the engine last found no line waiting.
    caught_up_at: Instant,
    /// The periods in which it never did.
    backlogs: Vec<Backlog>,
    /// When the nodes' stdin pipes were last sampled.
    sampled_at: Instant,
    // The remaining fields are for restarting nodes.
    sender: SyncSender<StdoutEvent>,
    program: PathBuf,
    args: Vec<String>,
    /// The run's directory, which is the nodes' working directory.
    dir: PathBuf,
    names: Vec<String>,
    /// The nodes' log paths, as shown to the user.
    logs: Vec<PathBuf>,
    log_stderr: bool,
}

impl Processes {
    /// Starts one process per node. Each node's stderr is logged in the run's directory and, if
    /// `log_stderr` is set, forwarded to the testbed's stderr. Also starts a [`Watch`], which
    /// measures how long the nodes and the testbed are starved of CPU.
    ///
    /// The run's directory `dir` is the nodes' working directory, so relative paths in `args` are
    /// made absolute. (Under Maelstrom, nodes run in /tmp.)
    ///
    /// # Errors
    ///
    /// [`Failure`] if the limit on open files is too low for this many nodes, if the program cannot
    /// be started, or if its files cannot be opened.
    pub fn start(
        nodes: &[String],
        program: &Path,
        args: Vec<String>,
        dir: &Path,
        log_stderr: bool,
    ) -> Result<Processes, Failure> {
        file_limit::check_room_for(nodes.len())?;

        let (sender, events) = mpsc::sync_channel(MAX_EVENTS);
        let started = std::time::Instant::now();
        let mut processes = Processes {
            nodes: Vec::new(),
            events,
            started,
            watch: Watch::start(started),
            caught_up_at: Instant::ZERO,
            backlogs: Vec::new(),
            sampled_at: Instant::ZERO,
            sender,
            program: program.to_owned(),
            args: with_absolute_paths(args),
            dir: std::fs::canonicalize(dir).map_err(Failure::cannot("find the run's directory"))?,
            names: nodes.to_vec(),
            logs: nodes.iter().map(|name| log_path(dir, name)).collect(),
            log_stderr,
        };

        for index in 0..nodes.len() {
            // If this node fails to start, dropping `processes` kills the earlier nodes.
            let node = processes.start_one(index, 0)?;
            processes.nodes.push(node);
        }
        Ok(processes)
    }

    /// Starts a node's process. `incarnation` tells its output from that of its predecessors.
    fn start_one(&self, index: usize, incarnation: u64) -> Result<Process, Failure> {
        let log = self.open_log(&self.names[index])?;
        let command = self.build_command();
        let process = Process::start(index, incarnation, command, log, self.sender.clone())
            .map_err(|error| self.explain_failed_start(&error))?;

        self.watch.watch_group(index, process.group.id());
        Ok(process)
    }

    fn open_log(&self, name: &str) -> Result<StderrSink, Failure> {
        let file = NodeLog::open(&self.dir, name).map_err(|error| {
            let path = log_path(&self.dir, name);
            Failure::new(format!("{}: {error}", describe_path(&path)))
        })?;
        Ok(StderrSink {
            file,
            run_start: self.started,
            display_name: self.log_stderr.then(|| name.to_owned()),
        })
    }

    /// The command that runs a node. As in Maelstrom, sh runs a script that has no `#!` line.
    fn build_command(&self) -> Command {
        let mut command = Command::new(&self.program);
        if is_plain_script(&self.program) {
            command = Command::new("/bin/sh");
            command.arg(&self.program);
        }
        // Without a backtrace, a panic inside std would not name the line of an edited star.
        if self.program.ends_with("star") {
            command.env("RUST_BACKTRACE", "1");
        }
        command.args(&self.args).current_dir(&self.dir);
        command
    }

    /// Adds a hint to the OS's error. A flaw in the file itself is the more specific one.
    fn explain_failed_start(&self, error: &io::Error) -> Failure {
        let mut hint = script_hint(&self.program);
        if hint.is_empty() {
            hint = error_hint(error);
        }
        let program = self.program.display();
        Failure::new(format!("cannot start {program}: {error}{hint}"))
    }

    /// Closes the nodes' stdin, waits for them to exit, and kills any that do not. The run is over,
    /// so exit statuses are ignored.
    pub fn stop(mut self) {
        self.end_input();
        // Nodes that have closed their outputs may still be exiting. The rest are killed without a
        // further wait.
        thread::sleep(EXIT_DELAY);
    }
}

impl Host for Processes {
    fn now(&self) -> Instant {
        Instant::ZERO + self.started.elapsed()
    }

    fn send(&mut self, index: usize, line: &[u8]) -> Result<(), Failure> {
        let now = self.now();
        let node = &mut self.nodes[index];
        let mut line = line.to_vec();
        line.push(b'\n');

        let already_queued = node.pipes.unread.fetch_add(line.len(), Ordering::Relaxed);
        if already_queued > MAX_UNREAD {
            let text =
                format!("is not keeping up with its stdin: over {MAX_UNREAD} bytes are queued");
            return Err(Failure::of(index, text));
        }

        // If the writer thread is gone, so is the node, which `wait` will report.
        if let Some(input) = &node.input {
            node.intake.add_line(now, line.len());
            let _ = input.send(line);
        }
        Ok(())
    }

    fn wait(&mut self, until: Instant) -> Result<Option<(usize, Vec<u8>)>, Failure> {
        loop {
            if let Some(number) = signals::signal_received() {
                return Err(Failure::new(format!("interrupted by signal {number}")));
            }
            self.sample_inputs_if_due();

            // Wait in short steps, because a signal does not end the wait.
            let time = (until - self.now()).min(SIGNAL_INTERVAL);
            let event = match self.next_event(time) {
                Some(event) => event,
                None if self.now() < until => continue,
                None => return Ok(None),
            };

            // Lines from a killed process may still be in the channel.
            let node = event.node;
            if event.incarnation == self.nodes[node].incarnation {
                let line = self.take_line(node, event.kind)?;
                return Ok(Some((node, line)));
            }
        }
    }

    fn kill(&mut self, index: usize) -> Result<(), Failure> {
        let node = &mut self.nodes[index];
        node.incarnation += 1;
        node.input = None;
        node.group.end().map_err(Failure::cannot("kill a node"))?;
        Ok(())
    }

    fn start(&mut self, index: usize) -> Result<(), Failure> {
        let node = self.start_one(index, self.nodes[index].incarnation + 1)?;
        locked(&node.pipes.diagnosis).inherit(&locked(&self.nodes[index].pipes.diagnosis));
        self.nodes[index] = node;
        Ok(())
    }

    fn pause(&mut self, index: usize) -> Result<(), Failure> {
        self.nodes[index].group.pause();
        self.nodes[index].is_paused = true;
        Ok(())
    }

    fn resume(&mut self, index: usize) -> Result<(), Failure> {
        self.nodes[index].group.resume();
        self.nodes[index].is_paused = false;
        Ok(())
    }

    fn stalls(&self) -> Vec<Stall> {
        self.watch.stalls()
    }

    fn cpu_usage(&self) -> Option<CpuUsage> {
        cpu::is_measurable().then(|| CpuUsage {
            nodes: self.watch.cpu_usage(),
            elapsed: self.started.elapsed(),
            processors: thread::available_parallelism().map_or(1, usize::from),
        })
    }

    fn busy_nodes(&self) -> Vec<usize> {
        self.watch.find_busy_nodes()
    }

    fn backlogs(&self) -> Vec<Backlog> {
        let mut backlogs = self.backlogs.clone();
        for backlog in &mut backlogs {
            backlog.were_nodes_busy = self.watch.were_nodes_busy(&backlog.period);
        }
        backlogs
    }

    fn stopped_readers(&mut self) -> Vec<StoppedReader> {
        self.find_stopped_readers()
    }

    fn diagnoses(&self) -> Vec<Diagnosis> {
        self.nodes
            .iter()
            .map(|node| locked(&node.pipes.diagnosis).clone())
            .collect()
    }

    fn dump_goroutines(&mut self) {
        self.dump_goroutines_of(0..self.nodes.len());
    }

    fn partial_line(&self, index: usize) -> String {
        match &*locked(&self.nodes[index].pipes.partial_line) {
            Some(PartialLine { length: 0, .. }) => String::new(),
            Some(PartialLine { length, text }) => {
                let bytes = plural(*length, "byte");
                format!("; it wrote {bytes} with no trailing newline: {text}")
            }
            // If the node has exited, its exit status is the better explanation.
            None if self.nodes[index].pipes.is_stdout_open() => {
                "; it wrote nothing to stdout".into()
            }
            None => String::new(),
        }
    }

    fn end_input(&mut self) -> Vec<(usize, Vec<u8>)> {
        // Discard earlier output.
        while self.events.try_recv().is_ok() {}
        self.close_stdin_of(0..self.nodes.len())
    }

    fn exit_report(&mut self, index: usize, overdue: Option<Overdue>) -> String {
        self.examine_failed_node(index, overdue)
    }
}

impl Processes {
    /// Returns the line that a node has written. Any other event on its stdout fails the run.
    fn take_line(&mut self, node: usize, event: EventKind) -> Result<Vec<u8>, Failure> {
        match event {
            EventKind::Line(line) => {
                self.watch_for_init_ok(node, &line);
                Ok(line)
            }
            EventKind::TooLong => {
                let text = format!("wrote a malformed line: more than {MAX_LINE} bytes");
                Err(Failure::of(node, text).with_kind(FailureKind::MalformedLine))
            }
            // Only ending the process shows whether it had exited or was still running.
            EventKind::Closed => match self.nodes[node].end() {
                End::Exited(_) => Err(Failure::died(node)),
                End::Killed => Err(Failure::of(node, "closed its stdout")),
            },
        }
    }

    /// Tells the watch when a node has started, because its waits count differently until then.
    fn watch_for_init_ok(&mut self, index: usize, line: &[u8]) {
        let node = &mut self.nodes[index];
        if node.has_started {
            return;
        }

        let message = Json::parse(line).unwrap_or(Json::Null);
        let kind = message.get("body").and_then(|body| body.get("type"));
        if kind.and_then(Json::as_str) == Some("init_ok") {
            node.has_started = true;
            self.watch.end_start(index);
        }
    }

    /// Waits up to `time` for the next event, and keeps track of backlogs: the periods in which
    /// the nodes wrote faster than the engine read.
    fn next_event(&mut self, time: Duration) -> Option<StdoutEvent> {
        let Ok(queued) = self.events.try_recv() else {
            let event = self.events.recv_timeout(time).ok();
            self.caught_up_at = self.now();
            return event;
        };

        let start = self.caught_up_at;
        let now = self.now();
        if now - start >= MIN_BACKLOG {
            match self.backlogs.last_mut() {
                Some(ongoing) if ongoing.period.start == start => ongoing.extend_to(now),
                _ => self.backlogs.push(Backlog::new(start..now)),
            }
        }
        Some(queued)
    }

    /// Makes the Go programs among these nodes dump their goroutines, and waits until they have.
    fn dump_goroutines_of(&mut self, nodes: Range<usize>) {
        let nodes = &self.nodes[nodes];
        let groups: Vec<u32> = nodes.iter().map(|node| node.group.id()).collect();

        // On SIGQUIT, Go's runtime writes all stacks to stderr and exits.
        let mut dumping = Vec::new();
        for (member, group) in go_programs::find_go_processes(&groups, &self.program) {
            if let Some(node) = nodes.iter().find(|node| node.group.id() == group) {
                node.group.quit(member);
                dumping.push(node);
            }
        }

        wait_for(DUMP_TIMEOUT, || {
            !dumping.iter().any(|node| node.pipes.is_stderr_open())
        });
    }

    /// Closes these nodes' stdin and waits for them to exit. Returns all output written in the
    /// meantime, as (node, line) pairs.
    fn close_stdin_of(&mut self, nodes: Range<usize>) -> Vec<(usize, Vec<u8>)> {
        let mut lines = Vec::new();
        for node in &mut self.nodes[nodes.clone()] {
            node.input = None;
        }

        wait_for(EXIT_TIMEOUT, || {
            // Keep draining, or the nodes would block on full pipes.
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

/// Polls a condition until it holds or `time` has passed.
fn wait_for(time: Duration, mut has_happened: impl FnMut() -> bool) {
    let deadline = std::time::Instant::now() + time;
    while !has_happened() && std::time::Instant::now() < deadline {
        thread::sleep(EXIT_POLL_INTERVAL);
    }
}

/// Makes path arguments absolute, for a node that runs in another directory.
///
/// An argument counts as a path if it exists and contains a dot or a slash. hubcast's data
/// directory always counts, even if it does not exist yet. A plain word never does, even if it
/// names a directory.
pub fn with_absolute_paths(args: Vec<String>) -> Vec<String> {
    let mut adapted = Vec::with_capacity(args.len());
    let mut is_data_dir = false;
    for arg in args {
        adapted.push(match arg.split_once('=') {
            Some((name, value)) if name.starts_with("--") && !is_data_dir => {
                format!("{name}={}", absolute_if_path(value, name == DATA_DIR))
            }
            _ => absolute_if_path(&arg, is_data_dir),
        });
        // The option's value is the next argument.
        is_data_dir = arg == DATA_DIR;
    }
    adapted
}

fn absolute_if_path(text: &str, is_data_dir: bool) -> String {
    let is_path = is_data_dir || (text.contains(['.', '/']) && Path::new(text).exists());
    match std::path::absolute(text) {
        Ok(path) if is_path => path.display().to_string(),
        _ => text.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn path_arguments_become_absolute() {
        let typed = "./src Cargo.toml src 1.5 --data-dir new --data-dir=new --config=./src";
        let expected = "$PWD/src $PWD/Cargo.toml src 1.5 --data-dir $PWD/new \
                        --data-dir=$PWD/new --config=$PWD/src";
        let here = std::env::current_dir().unwrap().display().to_string();
        let expand =
            |line: &str| Vec::from_iter(line.split(' ').map(|it| it.replace("$PWD", &here)));
        assert_eq!(with_absolute_paths(expand(typed)), expand(expected));
    }
}
