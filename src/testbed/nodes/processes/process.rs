//! One node as a process: its pipes, the threads for them, and its end.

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

use super::hints::is_error;
use super::log::{Log, MAX_LAST};
use super::{EXIT_TIME, EXITING_TIME, wait_for};
use crate::nodes::signals::{self, Group};
use crate::nodes::{is_echo, locked};
use crate::terminal::strip_controls;
use hubcast::message::clip;
use hubcast::stdio::{self, Line, Lines};

/// How many of the last stderr lines of a failed node are shown.
const LAST_LINES: usize = 10;

/// How much of a line without a line break is shown. Unit: bytes. This is enough to recognise it.
const MAX_SHOWN: usize = 200;

/// How long the testbed waits until a node that made the run fail has exited and its stderr is
/// read.
const FAILED_NODE_TIME: Duration = Duration::from_millis(200);

#[derive(Debug)]
pub struct Process {
    /// The incarnation of the node, from 0 on.
    pub incarnation: u64,
    pub group: Group,
    /// Lines for the node's stdin; `None` once the testbed has ended its input.
    pub input: Option<Sender<Vec<u8>>>,
    /// The node's stdin. The thread that writes to it owns it.
    stdin: Weak<File>,
    pub pipes: Arc<Pipes>,
    /// Whether the node's stderr was open when it was killed; `None` until then.
    was_running: Option<bool>,
}

/// A line that a node has begun and not ended.
#[derive(Debug, Default, PartialEq)]
pub struct OpenLine {
    /// How many bytes it has; 0 if the last line is complete.
    pub length: usize,
    /// Its beginning, or of a long line a later part.
    pub text: String,
}

/// The state of a node's pipes, which their threads keep up to date.
#[derive(Debug, Default)]
pub struct Pipes {
    /// How many bytes were written to stdin.
    written: AtomicUsize,
    /// How many bytes are queued for stdin.
    pub unread: AtomicUsize,
    /// The end of stderr.
    stderr_end: Mutex<Vec<u8>>,
    /// The unfinished line on stdout; `None` if the node has written nothing at all.
    pub open_line: Mutex<Option<OpenLine>>,
    /// Both outputs close when the node exits, unless a child process has inherited them.
    is_stdout_closed: AtomicBool,
    is_stderr_closed: AtomicBool,
}

impl Pipes {
    pub fn is_stdout_open(&self) -> bool {
        !self.is_stdout_closed.load(Ordering::Relaxed)
    }

    fn is_stderr_open(&self) -> bool {
        !self.is_stderr_closed.load(Ordering::Relaxed)
    }

    pub fn is_any_output_open(&self) -> bool {
        self.is_stdout_open() || self.is_stderr_open()
    }
}

/// An event on the stdout of a node.
#[derive(Debug)]
pub struct Event {
    pub node: usize,
    pub incarnation: u64,
    pub kind: EventKind,
}

#[derive(Debug)]
pub enum EventKind {
    Line(Vec<u8>),
    /// A line is longer than [`stdio::MAX_LINE`].
    TooLong,
    /// The node has closed its stdout.
    Closed,
}

/// How a node ended that made the run fail.
pub enum End {
    /// The node ended before the testbed killed it. The text is its exit status.
    Exited(String),
    /// The node ran until the testbed killed it.
    Killed,
}

impl Process {
    pub fn start(
        (index, incarnation): (usize, u64),
        mut command: Command,
        mut log: Log,
        events: SyncSender<Event>,
    ) -> io::Result<Process> {
        // From here on, dropping the group ends the process if a later step fails.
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
        let stdin = Arc::new(File::from(OwnedFd::from(stdin)));
        let node = Process {
            incarnation,
            group,
            input: Some(input),
            stdin: Arc::downgrade(&stdin),
            pipes: Arc::default(),
            was_running: None,
        };
        // The threads end with the pipes.
        let thread = thread::Builder::new;
        let pipes = Arc::clone(&node.pipes);
        thread().spawn(move || write_lines(&*stdin, &lines, &pipes.unread, &pipes.written))?;
        let pipes = Arc::clone(&node.pipes);
        thread().spawn(move || {
            let send = |kind| {
                let event = Event {
                    node: index,
                    incarnation,
                    kind,
                };
                events.send(event).is_ok()
            };
            read_lines(stdout, &pipes.open_line, send);
            pipes.is_stdout_closed.store(true, Ordering::Relaxed);
            // The event comes after the line above, because its receiver reads that flag.
            send(EventKind::Closed);
        })?;
        let pipes = Arc::clone(&node.pipes);
        thread().spawn(move || {
            log.copy_from(stderr, &pipes.stderr_end);
            pipes.is_stderr_closed.store(true, Ordering::Relaxed);
        })?;
        Ok(node)
    }

    /// Ends a node that made the run fail. Returns how it ended.
    ///
    /// The system reports whether the node still runs only by reaping it, and the node must not be
    /// reaped before its group is killed. So the testbed waits some time, in which the node may
    /// exit and its stderr is read. Then it kills the node, and reads its status. A process that
    /// had exited before still has its old status. If the status is SIGKILL, there are two cases.
    /// If the node's stderr was open until now, the testbed has killed it; otherwise another
    /// process has done so before.
    pub fn end(&mut self) -> End {
        wait_for(FAILED_NODE_TIME, || !self.pipes.is_any_output_open());
        thread::sleep(EXITING_TIME);
        let is_stderr_open = || self.pipes.is_stderr_open();
        let was_running = *self.was_running.get_or_insert_with(is_stderr_open);
        let status = self.group.end();
        // The whole group has ended, so its last log lines are in the pipe. They are read soon,
        // unless a process that has left the group still has the pipe.
        wait_for(EXIT_TIME, || !is_stderr_open());
        match status {
            Ok(status) if was_running && status.signal() == Some(signals::KILL) => End::Killed,
            Ok(status) => End::Exited(status.to_string()),
            Err(error) => End::Exited(format!("exit status unknown: {error}")),
        }
    }

    /// Whether the node has read nothing from its stdin although there is something. It is `false`,
    /// too, if the system does not tell.
    pub fn ignores_input(&self) -> bool {
        let written = || self.pipes.written.load(Ordering::Relaxed);
        self.stdin
            .upgrade()
            .and_then(|pipe| signals::pipe_length(&pipe))
            .is_some_and(|length| length > 0 && length == written())
    }

    /// The last stderr lines, for the end of a sentence. If the node has crashed, the text begins
    /// with the error, and has the lines from there on.
    pub fn last_log_lines(&self, has_ended: bool) -> String {
        let text = locked(&self.pipes.stderr_end);
        let is_partial = text.len() >= MAX_LAST;
        let text = strip_controls(&String::from_utf8_lossy(text.trim_ascii_end()));
        if text.is_empty() {
            return "; it wrote nothing to stderr".into();
        }
        // The buffer may begin in the middle of a long line.
        let lines = text
            .lines()
            .skip(usize::from(is_partial && text.contains('\n')));
        let lines: Vec<String> = lines.filter(|line| !is_echo(line)).map(clip).collect();
        if lines.is_empty() {
            return "; its stderr ends with copies of messages only".into();
        }
        let last = lines.len().saturating_sub(LAST_LINES);
        let crash = lines.iter().rposition(|line| is_error(line));
        match crash.filter(|_| has_ended) {
            Some(crash) => {
                let from = crash.min(last);
                let shown = &lines[from..lines.len().min(from + LAST_LINES)];
                let mut error = lines[crash].trim().to_owned();
                if let Some(next) = lines.get(crash + 1).filter(|_| error.ends_with(':')) {
                    // Rust has the place in the first line, and the reason in the second one.
                    error += &format!(" {}", next.trim());
                }
                format!("; {error}; from its stderr:\n  {}", shown.join("\n  "))
            }
            None => {
                let shown = lines[last..].join("\n  ");
                format!("; its last lines on stderr:\n  {shown}")
            }
        }
    }
}

fn write_lines(
    mut stdin: impl Write,
    lines: &Receiver<Vec<u8>>,
    unread: &AtomicUsize,
    written: &AtomicUsize,
) {
    while let Ok(line) = lines.recv() {
        if stdin.write_all(&line).is_err() {
            return;
        }
        unread.fetch_sub(line.len(), Ordering::Relaxed);
        written.fetch_add(line.len(), Ordering::Relaxed);
    }
}

/// Reads a node's stdout, and sends its lines to the engine until one of the two has ended. `send`
/// returns whether the engine still receives.
fn read_lines(
    mut stdout: impl Read,
    open_line: &Mutex<Option<OpenLine>>,
    send: impl Fn(EventKind) -> bool,
) {
    let mut lines = Lines::default();
    // The number of bytes since the last line break. A line is reported as soon as it is too long,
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
            // This comes before the event, because the engine may read `open_line` at once.
            *locked(open_line) = Some(OpenLine::default());
            if !send(event) {
                return;
            }
        }
        // If a line comes in many reads, this is a later part of it, which is as useful.
        let start = lines.partial_line();
        // The next line may have begun in the same read in which the last one ended.
        open = open.max(start.len());
        let start = String::from_utf8_lossy(&start[..start.len().min(MAX_SHOWN)]);
        *locked(open_line) = Some(OpenLine {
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
    fn a_line_is_complete_before_the_engine_sees_it() {
        // A program without a buffer writes the line break separately.
        let pieces = b"Starting".chain(&b"\n"[..]);
        let open_line = Mutex::default();
        let was_sent = std::cell::Cell::new(false);
        read_lines(pieces, &open_line, |_| {
            assert_eq!(*locked(&open_line), Some(OpenLine::default()));
            was_sent.replace(true);
            true
        });
        assert!(was_sent.get());
    }

    #[test]
    fn a_line_without_an_end_is_counted_also_if_it_arrives_with_the_line_before() {
        let open_line = Mutex::<Option<OpenLine>>::default();
        let at_the_end = std::cell::RefCell::default();
        let output = b"{}\n{\"src\"".chain(Watched(|| {
            at_the_end.replace(locked(&open_line).take());
        }));
        read_lines(output, &open_line, |_| true);
        let expected = OpenLine {
            length: 6,
            text: "{\"src\"".into(),
        };
        assert_eq!(at_the_end.into_inner(), Some(expected));
    }

    /// An output that ends at once, and calls a function then.
    struct Watched<F>(F);

    impl<F: Fn()> Read for Watched<F> {
        fn read(&mut self, _: &mut [u8]) -> std::io::Result<usize> {
            (self.0)();
            Ok(0)
        }
    }
}
