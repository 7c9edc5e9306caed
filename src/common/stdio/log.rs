//! Logging to stderr.

use std::collections::VecDeque;
use std::fs::File;
use std::io::{self, Write};
use std::os::fd::AsFd;
use std::time::{Duration, Instant};

use super::poll::{POLLOUT, wait_until_ready};
use super::{is_temporary, unbuffered};

/// How many bytes of records may wait for stderr before new ones are dropped. This matches a Linux
/// pipe and the read buffer, and holds the warnings for one turn of invalid lines.
const MAX_LOG: usize = 64 << 10;

/// The maximum number of bytes to write once poll(2) reports room. POSIX guarantees that a writable
/// pipe accepts PIPE_BUF bytes without blocking: 512 on macOS, the smallest, and 4096 on Linux.
const MAX_WRITE_SIZE: usize = 512;

/// Standard error, for a log that never waits for its reader.
///
/// A log that nobody reads must not delay replies, so it is written after them, and only while the
/// pipe has room. Dropped records are counted.
///
/// The descriptor stays blocking, because the parent process shares it and may rely on that.
/// Instead, poll(2) checks for room before each small write.
#[derive(Debug)]
pub struct LogOutput {
    pub(super) file: File,
    /// Queued records. The first may be partly written.
    queue: VecDeque<u8>,
    /// Dropped records not yet reported.
    dropped: u64,
}

impl LogOutput {
    /// Opens standard error. Nothing else should write to it from now on.
    ///
    /// # Errors
    ///
    /// If the descriptor cannot be duplicated.
    pub fn stderr() -> io::Result<LogOutput> {
        Ok(LogOutput {
            file: unbuffered(io::stderr())?,
            queue: VecDeque::new(),
            dropped: 0,
        })
    }

    /// Whether everything has been written.
    pub(crate) fn is_empty(&self) -> bool {
        self.queue.is_empty() && self.dropped == 0
    }

    /// Adds a record, which is one or more whole lines. If the queue is full and stderr has no
    /// room, the record is dropped and counted.
    pub fn push(&mut self, text: &str) {
        if !self.has_room_for(text) || self.dropped > 0 {
            self.flush(Duration::ZERO);
        }

        // After one drop, keep dropping until it is reported, so that the report marks the gap.
        if self.dropped == 0 && self.has_room_for(text) {
            self.queue.extend(text.as_bytes());
            self.queue.push_back(b'\n');
        } else {
            self.dropped += 1;
        }
    }

    fn has_room_for(&self, text: &str) -> bool {
        self.queue.len() + text.len() < MAX_LOG
    }

    /// Writes as much as stderr accepts, waiting at most `timeout` in total. If stderr is
    /// unwritable, the records are dropped.
    pub fn flush(&mut self, timeout: Duration) {
        let started = Instant::now();
        while !self.is_empty() {
            // The records from before the gap are out, so now report how many were dropped.
            if self.queue.is_empty() {
                let dropped = std::mem::take(&mut self.dropped);
                let line = format!("level=warn event=dropped records={dropped}\n");
                self.queue.extend(line.as_bytes());
            }

            let remaining = timeout.saturating_sub(started.elapsed());
            let has_room = wait_until_ready([(self.file.as_fd(), POLLOUT)], Some(remaining));
            if matches!(has_room, Ok([false])) {
                return;
            }

            // The queue is a ring buffer. If it wraps around, a later pass writes the second part.
            let (bytes, _) = self.queue.as_slices();
            let bytes = &bytes[..bytes.len().min(MAX_WRITE_SIZE)];
            match has_room.and_then(|_| self.file.write(bytes)) {
                Ok(written) => {
                    self.queue.drain(..written);
                }
                // Interrupted by a signal, or another process filled the pipe. The next flush
                // resumes.
                Err(error) if is_temporary(&error) => return,
                Err(_) => self.queue.clear(),
            }
        }
    }
}
