//! A node's process: its start and its termination.

use std::io;
use std::os::unix::process::ExitStatusExt;
use std::process::{Command, Stdio};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant as Clock};

use super::log::Stderr;
use super::log_thread::{LogThread, Request};
use super::pipes::{Input, Output};
use super::{MAX_LATE_LINES, wait_for};
use crate::nodes::diagnosis::{Diagnosis, ProcessState};
use crate::nodes::group::{Group, KILL};
use crate::nodes::intake::Intake;
use crate::nodes::locked;
use crate::nodes::poll::make_nonblocking;

/// How long a failed node may take to exit. The OS closes a process's files before it terminates.
const FAILED_NODE_TIMEOUT: Duration = Duration::from_millis(250);

/// How long we go on reading a pipe that outlives its node. A `tee` may have lines left to pass on,
/// but a background loop holds the pipe forever.
const PIPE_GRACE: Duration = Duration::from_millis(100);

#[derive(Debug)]
pub struct Process {
    pub group: Group,
    pub input: Input,
    pub output: Output,
    /// Updated by the [`LogThread`].
    stderr: Arc<Mutex<Stderr>>,
    pub intake: Intake,
    /// Whether it has sent `init_ok`.
    pub has_started: bool,
    /// Whether the testbed has paused it.
    pub is_paused: bool,
    /// When the kernel first said that it had exited.
    exited_at: Option<Clock>,
    /// `None` until its group is killed.
    end: Option<End>,
}

/// How a node terminated.
#[derive(Clone, Debug)]
pub enum End {
    /// It exited by itself, with this status.
    Exited(String),
    /// The testbed killed it.
    Killed,
}

impl Process {
    /// Starts node `index`, and hands its stderr to `logs`.
    pub fn start(index: usize, mut command: Command, logs: &LogThread) -> io::Result<Process> {
        command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped());
        // From here on, any error drops the group, which kills the process.
        let mut group = Group::start(&mut command)?;
        let (Some(stdin), Some(stdout), Some(stderr)) = group.pipes() else {
            return Err(io::Error::other("a pipe is missing"));
        };

        let mut node = Process {
            group,
            input: Input::default(),
            output: Output::default(),
            stderr: Arc::default(),
            intake: Intake::default(),
            has_started: false,
            is_paused: false,
            exited_at: None,
            end: None,
        };
        node.input.pipe = Some(make_nonblocking(stdin)?);
        node.output.pipe = Some(make_nonblocking(stdout)?);
        let stderr = make_nonblocking(stderr)?;
        logs.request(Request::Follow(index, stderr, Arc::clone(&node.stderr)));
        Ok(node)
    }

    /// Whether the node has exited, and its last lines have had time to arrive.
    pub fn has_finished(&mut self) -> bool {
        if self.exited_at.is_none() && self.group.has_exited() {
            self.exited_at = Some(Clock::now());
        }

        let are_pipes_closed = self.output.pipe.is_none() && locked(&self.stderr).is_closed;
        let is_drained = |exit: Clock| are_pipes_closed || exit.elapsed() >= PIPE_GRACE;
        self.exited_at.is_some_and(is_drained)
    }

    /// Gives a failed node time to finish, and reads its output meanwhile, up to a limit.
    pub fn read_to_end(&mut self) {
        wait_for(FAILED_NODE_TIMEOUT, || {
            self.output.read();
            self.output.events.truncate(MAX_LATE_LINES);
            self.has_finished()
        });
    }

    /// Kills the node's group, and says how the node ended. Later calls say the same.
    pub fn kill(&mut self) -> End {
        // It may exit between the check and the signal, and then its status is its own.
        let was_running = !self.group.has_exited();
        let end = match self.group.end() {
            Ok(status) if was_running && status.signal() == Some(KILL) => End::Killed,
            Ok(status) => End::Exited(status.to_string()),
            Err(error) => End::Exited(format!("exit status unknown: {error}")),
        };
        self.end.get_or_insert(end).clone()
    }

    pub fn diagnosis(&self) -> Diagnosis {
        locked(&self.stderr).diagnosis.clone()
    }

    /// Formats the last lines of stderr for an error message about a node that is still running.
    pub fn last_log_lines(&self) -> String {
        self.diagnosis().describe_last_lines(ProcessState::Running)
    }
}
