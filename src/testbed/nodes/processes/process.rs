//! A node's process: its start and its termination.

use std::io;
use std::os::unix::process::ExitStatusExt;
use std::process::{Command, Stdio};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::Duration;

use super::log::Stderr;
use super::log_thread::{LogThread, Request};
use super::pipes::{Input, Output};
use super::{EXIT_DELAY, EXIT_TIMEOUT, wait_for};
use crate::nodes::diagnosis::{Diagnosis, ProcessState};
use crate::nodes::intake::Intake;
use crate::nodes::locked;
use crate::nodes::poll::make_nonblocking;
use crate::nodes::signals::{self, Group};

/// How long to wait for a failed node to exit and its stderr to drain.
const FAILED_NODE_TIMEOUT: Duration = Duration::from_millis(200);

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
    /// Whether the node's stderr was open when it was killed; `None` until then.
    was_running: Option<bool>,
}

/// How a failed node terminated.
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
            was_running: None,
        };
        node.input.pipe = Some(make_nonblocking(stdin)?);
        node.output.pipe = Some(make_nonblocking(stdout)?);
        let stderr = make_nonblocking(stderr)?;
        logs.request(Request::Follow(index, stderr, Arc::clone(&node.stderr)));
        Ok(node)
    }

    /// Terminates a failed node and reports how it ended.
    ///
    /// The only way to learn whether the node has exited is to reap it, which must not happen
    /// before its group is killed. So this gives it time to exit, kills it, and reads its status,
    /// which is unchanged if it had already exited. SIGKILL is ambiguous: it was ours if stderr was
    /// still open, and someone else's otherwise.
    pub fn end(&mut self) -> End {
        wait_for(FAILED_NODE_TIMEOUT, || {
            self.output.read();
            self.output.events.clear();
            !self.is_any_output_open()
        });
        thread::sleep(EXIT_DELAY);
        let was_running = self.was_running.unwrap_or(self.is_stderr_open());
        self.was_running = Some(was_running);

        let status = self.group.end();
        // The group is dead, so its last log lines are in the pipe. They drain quickly, unless a
        // process that left the group holds it open.
        wait_for(EXIT_TIMEOUT, || !self.is_stderr_open());
        match status {
            Ok(status) if was_running && status.signal() == Some(signals::KILL) => End::Killed,
            Ok(status) => End::Exited(status.to_string()),
            Err(error) => End::Exited(format!("exit status unknown: {error}")),
        }
    }

    pub fn is_stderr_open(&self) -> bool {
        !locked(&self.stderr).is_closed
    }

    pub fn is_any_output_open(&self) -> bool {
        self.output.pipe.is_some() || self.is_stderr_open()
    }

    pub fn diagnosis(&self) -> Diagnosis {
        locked(&self.stderr).diagnosis.clone()
    }

    /// Formats the last lines of stderr for an error message about a node that is still running.
    pub fn last_log_lines(&self) -> String {
        self.diagnosis().describe_last_lines(ProcessState::Running)
    }
}
