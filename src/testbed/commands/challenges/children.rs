//! Gives each run its own process, so that runs do not compete for one process's open files.
//!
//! A child reruns the parent's command line, with [`ASSIGNMENT`] naming its run, and prints a
//! [`Summary`] as its last line. It stops its nodes and exits as soon as its stdin closes, so it
//! never outlives its parent, even if the parent is killed.

use std::ffi::{OsStr, OsString};
use std::io::{self, Read};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Stdio};
use std::sync::mpsc::{self, Receiver, Sender};
use std::thread;
use std::time::{Duration, Instant};

use super::Challenges;
use super::list::{CHALLENGES, Challenge};
use super::schedule::Runner;
use super::scoreboard::notes_width;
use super::summary::Summary;
use crate::commands::{job, print};
use crate::sim::nodes::processes::error_hint;
use crate::sim::nodes::signals;
use crate::support::args::caller;
use crate::support::failure::Failure;
use crate::support::terminal;

/// The environment variable that marks a process as a child. Its value is `WIDTH:DIRECTORY`: the
/// wrap width for notes, and the run's directory, which is named after the run.
const ASSIGNMENT: &str = "HUBCAST_CHALLENGE_RUN";

/// How often the parent checks for signals and redraws the progress line.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// How long a typical run takes. Used only for the progress bar.
const TYPICAL_RUN: Duration = Duration::from_secs(30);

/// If this process is a child, executes its run, prints the summary and returns true.
pub fn run_if_child(challenges: &Challenges) -> bool {
    let Some((run, width, directory)) = assignment() else {
        return false;
    };

    // The parent writes nothing to stdin, and closes it to stop this process.
    let watcher = thread::Builder::new().spawn(|| {
        let _ = io::copy(&mut io::stdin(), &mut io::sink());
        signals::terminate_self();
    });
    let result = watcher
        .map_err(Failure::no_thread)
        .and_then(|_| run.options(challenges))
        .and_then(job::with_maelstrom)
        .and_then(|options| job::execute_in(&options, &options.short_command(), &directory));
    print(&format!("\n{}\n", Summary::new(&result, width).encode()));
    true
}

/// Reads [`ASSIGNMENT`]: this child's run, the wrap width for its notes, and its directory.
fn assignment() -> Option<(&'static Challenge, usize, PathBuf)> {
    let assignment = std::env::var_os(ASSIGNMENT)?;
    let mut parts = assignment.as_bytes().splitn(2, |byte| *byte == b':');
    let width = str::from_utf8(parts.next()?).ok()?.parse().ok()?;
    let directory = Path::new(OsStr::from_bytes(parts.next()?));
    let run = CHALLENGES.iter().find(|run| directory.ends_with(run.id))?;
    Some((run, width, directory.into()))
}

/// A run in progress.
struct Running {
    id: &'static str,
    started: Instant,
    process: io::Result<Child>,
}

/// The runs in progress. Dropping this stops them, and waits until their nodes are gone.
pub struct Children {
    /// The directory that holds one subdirectory per run.
    directory: PathBuf,
    running: Vec<Running>,
    /// The ID and output of each finished child.
    outputs: Receiver<(&'static str, String)>,
    sender: Sender<(&'static str, String)>,
    /// The number of runs, not counting retries.
    planned: usize,
    ended: usize,
    started: Instant,
}

impl Children {
    /// Prepares for `planned` runs, each with a subdirectory of `directory`.
    pub fn new(directory: &Path, planned: usize) -> Children {
        signals::store_signals();
        let (sender, outputs) = mpsc::channel();
        Children {
            directory: directory.into(),
            running: Vec::new(),
            outputs,
            sender,
            planned,
            ended: 0,
            started: Instant::now(),
        }
    }

    fn spawn(&self, id: &'static str) -> io::Result<Child> {
        let mut assignment = OsString::from(format!("{}:", notes_width(id)));
        assignment.push(self.directory.join(id));
        let (mut reader, writer) = io::pipe()?;
        // With its own process group, a child can still stop its nodes when the parent's group is
        // killed.
        let child = caller::own_command()?
            .env(ASSIGNMENT, assignment)
            .process_group(0)
            .stdin(Stdio::piped())
            .stdout(writer.try_clone()?)
            .stderr(writer)
            .spawn()?;
        let sender = self.sender.clone();
        thread::Builder::new().spawn(move || {
            let mut output = Vec::new();
            let _ = reader.read_to_end(&mut output);
            let _ = sender.send((id, String::from_utf8_lossy(&output).into_owned()));
        })?;
        Ok(child)
    }

    fn running_ids(&self) -> String {
        let ids: Vec<&str> = self.running.iter().map(|run| run.id).collect();
        ids.join(", ")
    }

    /// Draws the progress line. Once the planned runs have ended, it shows only the current repeat.
    fn draw_progress(&self) {
        // A run in progress counts in part, but never as done, however long it takes.
        let share = |run: &Running| run.started.elapsed().div_duration_f64(TYPICAL_RUN);
        let partial: f64 = self.running.iter().map(|run| share(run).min(0.95)).sum();
        let (ended, planned, ids) = (self.ended, self.planned, self.running_ids());
        let seconds = self.started.elapsed().as_secs();
        if ended < planned {
            let details = format!("{seconds} s  {ended}/{planned} done  {ids}");
            let fraction = (ended as f64 + partial) / planned as f64;
            terminal::draw_progress("running", fraction, &details);
        } else {
            let details = format!("{seconds} s  {ids} again, alone");
            terminal::draw_progress("running", partial, &details);
        }
    }

    /// Waits for the output of any child.
    fn next_output(&self) -> Result<(&'static str, String), Failure> {
        loop {
            let output = self.outputs.recv_timeout(POLL_INTERVAL);
            if let Some(number) = signals::signal_received() {
                let plural = if self.running.len() > 1 { "s" } else { "" };
                return Err(Failure::new(format!(
                    "interrupted by signal {number} in challenge{plural} {}",
                    self.running_ids()
                )));
            }
            match output {
                Ok(output) => return Ok(output),
                Err(_) => self.draw_progress(),
            }
        }
    }
}

impl Runner for Children {
    fn start(&mut self, run: &'static Challenge) {
        let (id, started) = (run.id, Instant::now());
        let process = self.spawn(id);
        if process.is_err() {
            let _ = self.sender.send((id, String::new()));
        }
        self.running.push(Running {
            id,
            started,
            process,
        });
    }

    fn wait(&mut self) -> Result<(&'static str, Summary), Failure> {
        let output = self.next_output();
        terminal::clear_progress();
        let (id, output) = output?;
        let index = self.running.iter().position(|run| run.id == id);
        let index = index.expect("output should come only from runs that were started");
        let run = self.running.remove(index);
        self.ended += 1;

        let status = run.process.and_then(|mut child| child.wait());
        if let Some(summary) = output.lines().last().and_then(Summary::decode) {
            return Ok((id, summary));
        }

        let reason = match status {
            Ok(status) => format!("the testbed ended without a result ({status})\n{output}"),
            Err(error) => format!(
                "cannot start a testbed process: {error}{}",
                error_hint(&error)
            ),
        };
        let failure = Err(Failure::new(reason));
        Ok((id, Summary::new(&failure, notes_width(id))))
    }

    fn keep_files(&mut self, run: &Challenge) -> Result<PathBuf, Failure> {
        job::keep_first_attempt(&self.directory.join(run.id))
    }
}

impl Drop for Children {
    fn drop(&mut self) {
        let mut children: Vec<Child> = self.running.drain(..).flat_map(|run| run.process).collect();
        for child in &mut children {
            child.stdin = None;
        }
        for child in &mut children {
            let _ = child.wait();
        }
    }
}
