//! A node's process: its pipes, their threads, and its termination.

use std::fs::File;
use std::io::{self, Read, Write};
use std::os::fd::OwnedFd;
use std::os::unix::process::ExitStatusExt;
use std::process::{Command, Stdio};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::mpsc::{self, Receiver, Sender, SyncSender};
use std::sync::{Arc, Mutex, Weak};
use std::thread;
use std::time::Duration;

use super::log::StderrSink;
use super::{EXIT_DELAY, EXIT_TIMEOUT, wait_for};
use crate::sim::nodes::diagnosis::Diagnosis;
use crate::sim::nodes::intake::Intake;
use crate::sim::nodes::locked;
use crate::sim::nodes::signals::{self, Group};
use hubcast::stdio::{self, Line, Lines};

/// How many bytes of an unterminated line are shown; enough to recognise it.
const MAX_SHOWN: usize = 200;

/// How long to wait for a failed node to exit and its stderr to drain.
const FAILED_NODE_TIMEOUT: Duration = Duration::from_millis(200);

#[derive(Debug)]
pub struct Process {
    /// Starts at 0 and increases whenever the process is replaced.
    pub incarnation: u64,
    pub group: Group,
    /// Lines for the node's stdin; `None` once the testbed has closed it.
    pub input: Option<Sender<Vec<u8>>>,
    /// Owned by the writer thread.
    stdin: Weak<File>,
    pub pipes: Arc<Pipes>,
    pub intake: Intake,
    /// Whether it has sent `init_ok`.
    pub has_started: bool,
    /// Whether the testbed has paused it.
    pub is_paused: bool,
    /// Whether the node's stderr was open when it was killed; `None` until then.
    was_running: Option<bool>,
}

/// A line that has no newline yet.
#[derive(Debug, Default, PartialEq)]
pub struct PartialLine {
    /// The length in bytes; 0 if the last line is complete.
    pub length: usize,
    /// The start of the line, or a later part if it is long.
    pub text: String,
}

/// The state of a node's pipes, updated by the pipe threads.
#[derive(Debug, Default)]
pub struct Pipes {
    /// How many bytes were written to stdin.
    written: AtomicUsize,
    /// How many bytes are queued for stdin.
    pub unread: AtomicUsize,
    pub diagnosis: Mutex<Diagnosis>,
    /// The unfinished line on stdout; `None` if the node has written nothing at all.
    pub partial_line: Mutex<Option<PartialLine>>,
    /// Both outputs close when the node exits, unless a child process has inherited them.
    is_stdout_closed: AtomicBool,
    is_stderr_closed: AtomicBool,
}

impl Pipes {
    pub fn is_stdout_open(&self) -> bool {
        !self.is_stdout_closed.load(Ordering::Relaxed)
    }

    pub fn is_stderr_open(&self) -> bool {
        !self.is_stderr_closed.load(Ordering::Relaxed)
    }

    pub fn is_any_output_open(&self) -> bool {
        self.is_stdout_open() || self.is_stderr_open()
    }
}

/// An event on a node's stdout.
#[derive(Debug)]
pub struct StdoutEvent {
    pub node: usize,
    pub incarnation: u64,
    pub kind: EventKind,
}

#[derive(Debug)]
pub enum EventKind {
    Line(Vec<u8>),
    /// A line exceeded [`stdio::MAX_LINE`].
    TooLong,
    Closed,
}

/// How a failed node terminated.
pub enum End {
    /// It exited by itself, with this status.
    Exited(String),
    /// The testbed killed it.
    Killed,
}

impl Process {
    /// Starts node `index`, with a thread for each pipe. Its stdout goes to `events`, and its
    /// stderr to `log`.
    pub fn start(
        index: usize,
        incarnation: u64,
        mut command: Command,
        mut log: StderrSink,
        events: SyncSender<StdoutEvent>,
    ) -> io::Result<Process> {
        // From here on, any error drops the group, which kills the process.
        let mut group = Group::start(
            command
                .stdin(Stdio::piped())
                .stdout(Stdio::piped())
                .stderr(Stdio::piped()),
        )?;
        let (input, lines) = mpsc::channel();
        let (Some(stdin), Some(stdout), Some(stderr)) = group.pipes() else {
            return Err(io::Error::other("a pipe is missing"));
        };

        // Only the writer thread owns stdin, so the pipe closes when that thread ends.
        let stdin = Arc::new(File::from(OwnedFd::from(stdin)));
        let node = Process {
            incarnation,
            group,
            input: Some(input),
            stdin: Arc::downgrade(&stdin),
            pipes: Arc::default(),
            intake: Intake::default(),
            has_started: false,
            is_paused: false,
            was_running: None,
        };

        // The threads exit when their pipes close.
        let pipes = Arc::clone(&node.pipes);
        thread::Builder::new().spawn(move || write_lines(&*stdin, &lines, &pipes))?;

        let pipes = Arc::clone(&node.pipes);
        thread::Builder::new().spawn(move || {
            let send = |kind| {
                let event = StdoutEvent {
                    node: index,
                    incarnation,
                    kind,
                };
                events.send(event).is_ok()
            };
            read_lines(stdout, &pipes.partial_line, send);
            pipes.is_stdout_closed.store(true, Ordering::Relaxed);
            // The receiver reads that flag, so set it first.
            send(EventKind::Closed);
        })?;

        let pipes = Arc::clone(&node.pipes);
        thread::Builder::new().spawn(move || {
            log.copy_from(stderr, &pipes.diagnosis);
            pipes.is_stderr_closed.store(true, Ordering::Relaxed);
        })?;
        Ok(node)
    }

    /// Terminates a failed node and reports how it ended.
    ///
    /// The only way to learn whether the node has exited is to reap it, which must not happen
    /// before its group is killed. So this gives it time to exit, kills it, and reads its status,
    /// which is unchanged if it had already exited. SIGKILL is ambiguous: it was ours if stderr was
    /// still open, and someone else's otherwise.
    pub fn end(&mut self) -> End {
        wait_for(FAILED_NODE_TIMEOUT, || !self.pipes.is_any_output_open());
        thread::sleep(EXIT_DELAY);
        let is_stderr_open = || self.pipes.is_stderr_open();
        let was_running = *self.was_running.get_or_insert_with(is_stderr_open);
        let status = self.group.end();
        // The group is dead, so its last log lines are in the pipe. They drain quickly, unless a
        // process that left the group holds it open.
        wait_for(EXIT_TIMEOUT, || !is_stderr_open());
        match status {
            Ok(status) if was_running && status.signal() == Some(signals::KILL) => End::Killed,
            Ok(status) => End::Exited(status.to_string()),
            Err(error) => End::Exited(format!("exit status unknown: {error}")),
        }
    }

    /// How many bytes of its stdin the node has read, at least. `None` if the OS cannot tell, or the
    /// pipe is closed.
    pub fn input_position(&self) -> Option<usize> {
        let pipe = self.stdin.upgrade()?;
        let written = self.pipes.written.load(Ordering::Relaxed);
        Some(written.saturating_sub(signals::pipe_length(&pipe)?))
    }

    /// Whether the node has input but has read none of it. `false` if the OS cannot tell.
    pub fn ignores_input(&self) -> bool {
        let written = || self.pipes.written.load(Ordering::Relaxed);
        self.stdin
            .upgrade()
            .and_then(|pipe| signals::pipe_length(&pipe))
            .is_some_and(|length| length > 0 && length == written())
    }

    /// Formats the last lines of stderr for an error message.
    pub fn last_log_lines(&self, has_ended: bool) -> String {
        locked(&self.pipes.diagnosis).describe_last_lines(has_ended)
    }
}

fn write_lines(mut stdin: impl Write, lines: &Receiver<Vec<u8>>, pipes: &Pipes) {
    while let Ok(line) = lines.recv() {
        if stdin.write_all(&line).is_err() {
            return;
        }
        pipes.unread.fetch_sub(line.len(), Ordering::Relaxed);
        pipes.written.fetch_add(line.len(), Ordering::Relaxed);
    }
}

/// Forwards a node's stdout to the engine until EOF or until the engine stops. `send` returns
/// whether the engine is still listening.
fn read_lines(
    mut stdout: impl Read,
    partial_line: &Mutex<Option<PartialLine>>,
    send: impl Fn(EventKind) -> bool,
) {
    let mut lines = Lines::default();
    // The number of bytes since the last newline. A line is reported as soon as it is too long,
    // because its end may never come.
    let mut open = 0;
    while let Ok(count @ 1..) = lines.read_from(&mut stdout) {
        open += count;
        while let Some(line) = lines.next_line() {
            open = 0;
            let event = match line {
                Line::Complete(line) => EventKind::Line(line.to_vec()),
                Line::TooLong => EventKind::TooLong,
            };
            // Update this first, because the engine may read it as soon as it gets the event.
            *locked(partial_line) = Some(PartialLine::default());
            if !send(event) {
                return;
            }
        }
        // If a line spans many reads, this is a later part of it, which is just as useful.
        let start = lines.partial_line();
        // A single read may end one line and start the next.
        open = open.max(start.len());
        let start = String::from_utf8_lossy(&start[..start.len().min(MAX_SHOWN)]);
        *locked(partial_line) = Some(PartialLine {
            length: open,
            text: start.into_owned(),
        });
        if open > stdio::MAX_LINE {
            open = 0;
            if !send(EventKind::TooLong) {
                return;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_partial_line_is_cleared_before_the_engine_is_notified() {
        // An unbuffered program writes the newline separately.
        let pieces = b"Starting".chain(&b"\n"[..]);
        let partial_line = Mutex::default();
        let was_sent = std::cell::Cell::new(false);
        read_lines(pieces, &partial_line, |_| {
            assert_eq!(*locked(&partial_line), Some(PartialLine::default()));
            was_sent.replace(true);
            true
        });
        assert!(was_sent.get());
    }

    #[test]
    fn counts_a_partial_line_that_arrives_with_a_complete_one() {
        let partial_line = Mutex::<Option<PartialLine>>::default();
        read_lines(&b"{}\n{\"src\""[..], &partial_line, |_| true);
        let expected = PartialLine {
            length: 6,
            text: "{\"src\"".into(),
        };
        assert_eq!(*locked(&partial_line), Some(expected));
    }
}
