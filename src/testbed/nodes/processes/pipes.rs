//! Our ends of a node's stdin and stdout. Neither ever blocks.

use std::collections::VecDeque;
use std::fs::File;
use std::io::{ErrorKind, Write};

use crate::nodes::poll;
use hubcast::stdio::{Line, Lines, MAX_LINE};

/// A node's stdin.
#[derive(Debug, Default)]
pub struct Input {
    /// `None` once either side has closed it.
    pub pipe: Option<File>,
    /// The bytes that have not fitted into the pipe yet.
    pub queued: VecDeque<u8>,
    /// How many bytes have.
    pub written: usize,
    /// Whether to close the pipe once nothing is queued.
    pub is_ending: bool,
}

impl Input {
    /// Writes as much as the pipe takes.
    pub fn write(&mut self) {
        while let (bytes @ [_, ..], _) = self.queued.as_slices()
            && let Some(pipe) = &mut self.pipe
        {
            match pipe.write(bytes) {
                Ok(count) => {
                    self.queued.drain(..count);
                    self.written += count;
                }
                Err(error) if error.kind() == ErrorKind::WouldBlock => return,
                // A node may close its stdin. If it has exited, the next check shows that.
                Err(_) => self.pipe = None,
            }
        }
        if self.is_ending {
            self.pipe = None;
        }
    }

    /// How many bytes the node has read. `None` if the OS cannot tell, or the pipe is closed.
    pub fn position(&self) -> Option<usize> {
        let unread = poll::pipe_length(self.pipe.as_ref()?)?;
        Some(self.written.saturating_sub(unread))
    }

    /// Whether the node has input but has read none of it. `false` if the OS cannot tell.
    pub fn is_ignored(&self) -> bool {
        self.written > 0 && self.position() == Some(0)
    }
}

/// An event on a node's stdout.
#[derive(Debug)]
pub enum Event {
    Line(Vec<u8>),
    /// A line exceeded [`MAX_LINE`].
    TooLong,
    Closed,
}

/// A node's stdout.
#[derive(Debug, Default)]
pub struct Output {
    /// `None` once either side has closed it.
    pub pipe: Option<File>,
    /// What the engine has yet to see of the last read.
    pub events: VecDeque<Event>,
    pub lines: Lines,
    /// How many bytes follow the last newline; `None` if the node has written nothing at all.
    /// `lines` cannot tell, because it discards an overlong line as it arrives.
    pub since_newline: Option<usize>,
}

impl Output {
    /// Reads once, and queues the events that this completes.
    pub fn read(&mut self) {
        let Some(pipe) = &mut self.pipe else {
            return;
        };
        match self.lines.read_from(pipe) {
            Ok(count @ 1..) => self.queue_lines(count),
            Err(error) if error.kind() == ErrorKind::WouldBlock => {}
            Ok(0) | Err(_) => self.close(),
        }
    }

    /// Stops reading, and queues the event that says so.
    pub fn close(&mut self) {
        self.pipe = None;
        self.events.push_back(Event::Closed);
    }

    /// Splits off the lines after a read of `count` bytes.
    fn queue_lines(&mut self, count: usize) {
        let mut unfinished = self.since_newline.unwrap_or(0) + count;
        while let Some(line) = self.lines.next_line() {
            self.events.push_back(match line {
                Line::Complete(line) => Event::Line(line.to_vec()),
                Line::TooLong => Event::TooLong,
            });
            unfinished = self.lines.partial_line().len();
        }

        // Report an overlong line right away, because its end may never come.
        if unfinished > MAX_LINE {
            self.events.push_back(Event::TooLong);
            unfinished = 0;
        }
        self.since_newline = Some(unfinished);
    }
}
