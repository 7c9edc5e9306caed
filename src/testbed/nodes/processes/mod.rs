//! Nodes as real processes on the real clock.
//!
//! **Threads.** The engine's own thread serves every stdin and stdout, in [one poll loop](router).
//! A second one [copies all logs](log_thread), and a third [watches for stalls](super::stalls).
//!
//! **Limits.** Every buffer is bounded. Of a node's output, we hold one read and an unfinished line
//! of up to 16 MiB. The rest queues in its pipe, so a testbed that cannot keep up slows the nodes
//! down. Unread input queues in memory, and exceeding `MAX_UNREAD` ends the run. A log keeps at most
//! `MAX_LOG` of stderr.
//!
//! **Shutdown.** The testbed always stops its nodes. Dropping [`Processes`] kills and reaps them,
//! even after an error or a panic. [`signals`] catches signals, which end the run like an error.
//! Each node has its own process group, so Ctrl-C reaches only the testbed. If the testbed itself
//! is killed, the nodes see EOF on stdin.

mod exit_report;
mod go_programs;
mod hints;
mod log;
mod log_thread;
mod pipes;
mod process;
mod readers;
mod router;

use std::collections::VecDeque;
use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::thread;
use std::time::Duration;

use super::backlog::Backlog;
use super::cpu::{self, CpuUsage};
use super::diagnosis::Diagnosis;
use super::intake::StoppedReader;
use super::stalls::{Stall, Watch};
use super::{Host, NodeLog, Overdue, file_limit, log_path, signals};
use crate::support::failure::{Failure, FailureKind, describe_path};
use crate::support::words::plural;
pub use hints::{build_hint, error_hint};
use hints::{is_plain_script, script_hint};
use hubcast::json::Json;
use hubcast::stdio::MAX_LINE;
use hubcast::time::Instant;
use log::Log;
pub use log_thread::BATCH_INTERVAL;
use log_thread::LogThread;
use pipes::{Event, Input, Output};
use process::{End, Process};

/// How many bytes of an unterminated line are shown; enough to recognise it.
const MAX_SHOWN: usize = 200;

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

/// What to do with the nodes' stderr, besides logging it.
#[derive(Clone, Copy, Debug, Default)]
pub struct Logging {
    /// Whether it also goes to the testbed's stderr.
    pub is_forwarded: bool,
    /// Whether each line is timed and stored at once, as a story needs.
    pub is_live: bool,
}

/// Running nodes. Each one leads its own process group.
#[derive(Debug)]
pub struct Processes {
    nodes: Vec<Process>,
    /// This is dropped after the nodes, so it gets their last lines.
    log_thread: LogThread,
    /// The nodes that have events for the engine, in the order of their turns.
    turns: VecDeque<usize>,
    polled_at: Instant,
    /// When a poll that did not wait last found no line.
    found_idle_at: Instant,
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
    program: PathBuf,
    args: Vec<String>,
    /// The run's directory, which is the nodes' working directory.
    dir: PathBuf,
    /// The nodes' log paths, as shown to the user.
    logs: Vec<PathBuf>,
}

impl Processes {
    /// Starts one process per node. Each node's stderr is logged in the run's directory. Also
    /// starts a [`Watch`], which measures how long the nodes and the testbed are starved of CPU.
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
        logging: Logging,
    ) -> Result<Processes, Failure> {
        file_limit::check_room_for(nodes.len())?;

        let logs = nodes.iter().map(|name| open_log(dir, name, logging));
        let logs = logs.collect::<Result<_, _>>()?;
        let started = std::time::Instant::now();
        let log_thread = LogThread::start(logs, started, logging.is_live);
        let mut processes = Processes {
            nodes: Vec::new(),
            log_thread: log_thread.map_err(Failure::no_thread)?,
            turns: VecDeque::new(),
            polled_at: Instant::ZERO,
            found_idle_at: Instant::ZERO,
            started,
            watch: Watch::start(started, file_limit::count_spare(nodes.len())),
            caught_up_at: Instant::ZERO,
            backlogs: Vec::new(),
            sampled_at: Instant::ZERO,
            program: program.to_owned(),
            args: with_absolute_paths(args),
            dir: std::fs::canonicalize(dir).map_err(Failure::cannot("find the run's directory"))?,
            logs: nodes.iter().map(|name| log_path(dir, name)).collect(),
        };

        for index in 0..nodes.len() {
            // If this node fails to start, dropping `processes` kills the earlier nodes.
            let node = processes.start_one(index)?;
            processes.nodes.push(node);
        }
        Ok(processes)
    }

    fn start_one(&self, index: usize) -> Result<Process, Failure> {
        let process = Process::start(index, self.build_command(), &self.log_thread)
            .map_err(|error| self.explain_failed_start(&error))?;

        self.watch.watch_group(index, process.group.id());
        Ok(process)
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
        if node.input.queued.len() > MAX_UNREAD {
            let text =
                format!("is not keeping up with its stdin: over {MAX_UNREAD} bytes are queued");
            return Err(Failure::of(index, text));
        }

        node.intake.add_line(now, line.len() + 1);
        node.input.queued.extend(line);
        node.input.queued.push_back(b'\n');
        node.input.write();
        Ok(())
    }

    fn wait(&mut self, until: Instant) -> Result<Option<(usize, Vec<u8>)>, Failure> {
        loop {
            if let Some(number) = signals::signal_received() {
                return Err(Failure::new(format!("interrupted by signal {number}")));
            }
            self.sample_inputs_if_due();

            // Wait in short steps, because a signal may go to another thread.
            let time = (until - self.now()).min(SIGNAL_INTERVAL);
            match self.next_event(time) {
                Some((node, event)) => return Ok(Some((node, self.take_line(node, event)?))),
                None if self.now() < until => {}
                None => return Ok(None),
            }
        }
    }

    fn kill(&mut self, index: usize) -> Result<(), Failure> {
        let node = &mut self.nodes[index];
        node.group.end().map_err(Failure::cannot("kill a node"))?;
        node.input = Input::default();
        node.output = Output::default();
        self.turns.retain(|other| *other != index);
        Ok(())
    }

    fn start(&mut self, index: usize) -> Result<(), Failure> {
        self.nodes[index] = self.start_one(index)?;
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
        self.log_thread.catch_up();
        self.nodes.iter().map(Process::diagnosis).collect()
    }

    fn dump_goroutines(&mut self) {
        self.dump_goroutines_of(0..self.nodes.len());
    }

    fn partial_line(&self, index: usize) -> String {
        let output = &self.nodes[index].output;
        match output.since_newline {
            Some(0) => String::new(),
            // We have stopped reading, so the newline may be in the pipe.
            Some(_) if matches!(output.events.back(), Some(Event::Line(_))) => String::new(),
            Some(length) => {
                let mut start = output.lines.partial_line().to_vec();
                start.truncate(length.min(MAX_SHOWN));
                let (bytes, text) = (plural(length, "byte"), String::from_utf8_lossy(&start));
                format!("; it wrote {bytes} with no trailing newline: {text}")
            }
            // If the node has exited, its exit status is the better explanation.
            None if output.pipe.is_some() => "; it wrote nothing to stdout".into(),
            None => String::new(),
        }
    }

    fn end_input(&mut self) -> Vec<(usize, Vec<u8>)> {
        // Discard earlier output.
        self.serve_pipes(Duration::ZERO);
        for node in self.turns.drain(..) {
            self.nodes[node].output.events.clear();
        }
        self.close_stdin_of(0..self.nodes.len())
    }

    fn exit_report(&mut self, index: usize, overdue: Option<Overdue>) -> String {
        self.examine_failed_node(index, overdue)
    }
}

impl Processes {
    /// Returns the line that a node has written. Any other event on its stdout fails the run.
    fn take_line(&mut self, node: usize, event: Event) -> Result<Vec<u8>, Failure> {
        match event {
            Event::Line(line) => {
                self.watch_for_init_ok(node, &line);
                Ok(line)
            }
            Event::TooLong => {
                let text = format!("wrote a malformed line: more than {MAX_LINE} bytes");
                Err(Failure::of(node, text).with_kind(FailureKind::MalformedLine))
            }
            // Only ending the process shows whether it had exited or was still running.
            Event::Closed => match self.nodes[node].end() {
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
            !dumping.iter().any(|node| node.is_stderr_open())
        });
    }

    /// Closes these nodes' stdin and waits for them to exit. Returns all output written in the
    /// meantime, as (node, line) pairs.
    fn close_stdin_of(&mut self, nodes: Range<usize>) -> Vec<(usize, Vec<u8>)> {
        let mut lines = Vec::new();
        for node in &mut self.nodes[nodes.clone()] {
            node.input.is_ending = true;
            node.input.write();
        }

        // Keep reading, or the nodes would block on full pipes.
        let deadline = self.now() + EXIT_TIMEOUT;
        while self.now() < deadline
            && self.nodes[nodes.clone()]
                .iter()
                .any(Process::is_any_output_open)
        {
            if let Some((node, Event::Line(line))) = self.next_event(EXIT_POLL_INTERVAL) {
                lines.push((node, line));
                lines.truncate(MAX_LATE_LINES);
            }
        }
        lines
    }
}

fn open_log(dir: &Path, name: &str, logging: Logging) -> Result<Log, Failure> {
    let file = NodeLog::open(dir, name).map_err(|error| {
        Failure::new(format!("{}: {error}", describe_path(&log_path(dir, name))))
    })?;
    Ok(Log::new(file, logging.is_forwarded.then_some(name)))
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
mod tests;
