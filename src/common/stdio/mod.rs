//! Standard I/O: waiting for input, reading lines, and writing replies and a log.
//!
//! A single poll(2) call waits for input or the node's next deadline, whichever comes first. There
//! are no threads and no busy-waiting, so an idle node uses no CPU.
//!
//! ```text
//! loop:   timeout = node.poll_timeout() - now       no deadline: no timeout
//!         poll(stdin, timeout)                      the only place to wait
//!         read once; every complete line -> node.handle_line(now, line)
//!         node.end_turn(now)                        timers that are due fire
//!         write what the node transmits to stdout
//! ```
//!
//! With no deadline pending, the node blocks until input arrives. Chapter 3 of the lesson builds
//! such a loop.
//!
//! Polling does not mix with buffered reads. `std::io::Stdin` reads ahead, so poll would report no
//! input while a message sits in its buffer. This module therefore reads the file descriptor
//! directly into [`Lines`].
//!
//! It needs `unsafe` code, because std has no equivalent of `poll`. Read `poll.rs` and `lines.rs`
//! next. `log.rs` is a non-blocking log, `output.rs` writes large replies, `signals.rs` is for
//! containers, and `exec.rs` starts the testbed.

mod exec;
mod lines;
mod log;
mod output;
mod poll;
mod signals;

pub use exec::exec_neighbour;
pub use lines::{Line, Lines, MAX_LINE};
pub use log::LogOutput;
pub use output::Output;
pub use signals::end_on_signals_as_process_1;

use std::fs::File;
use std::io::{self, ErrorKind};
use std::os::fd::AsFd;
use std::time::Duration;

use poll::{POLLIN, POLLOUT, wait_until_ready};

/// Standard input, as lines.
#[derive(Debug)]
pub struct Input {
    file: File,
    /// Input that has been read but not yet consumed.
    pub lines: Lines,
}

impl Input {
    /// Opens standard input. Nothing else may read it from now on.
    ///
    /// # Errors
    ///
    /// If the descriptor cannot be duplicated.
    pub fn stdin() -> io::Result<Input> {
        Ok(Input {
            file: unbuffered(io::stdin())?,
            lines: Lines::default(),
        })
    }

    /// Waits up to `timeout` for input (forever if `None`), then reads once. While waiting, writes
    /// out `log` whenever stderr has room.
    ///
    /// # Errors
    ///
    /// Errors from poll(2) and read(2), except interruptions.
    pub fn wait_and_read(
        &mut self,
        timeout: Option<Duration>,
        log: &mut LogOutput,
    ) -> io::Result<Arrival> {
        // Watch stderr only if there is something to write. It nearly always has room, which would
        // end the wait at once.
        let stdin = (self.file.as_fd(), POLLIN);
        let has_input = if log.is_empty() {
            wait_until_ready([stdin], timeout)?[0]
        } else {
            let stderr = (log.file.as_fd(), POLLOUT);
            let [has_input, has_room] = wait_until_ready([stdin, stderr], timeout)?;
            if has_room {
                log.flush(Duration::ZERO);
            }
            has_input
        };
        if !has_input {
            return Ok(Arrival::Nothing);
        }

        match self.lines.read_from(&mut self.file) {
            Ok(0) => Ok(Arrival::End),
            Ok(_) => Ok(Arrival::Bytes),
            Err(error) if is_temporary(&error) => Ok(Arrival::Nothing),
            Err(error) => Err(error),
        }
    }
}

/// The result of [`Input::wait_and_read`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Arrival {
    /// New bytes are available in [`Input::lines`].
    Bytes,
    /// Nothing arrived before the timeout.
    Nothing,
    /// End of input.
    End,
}

/// Duplicates the descriptor of a standard stream, to bypass std's buffers. Nothing else may use
/// the stream from now on.
fn unbuffered(stream: impl AsFd) -> io::Result<File> {
    Ok(File::from(stream.as_fd().try_clone_to_owned()?))
}

/// Whether a failed read or write transferred nothing and can be retried: a signal interrupted it,
/// or another process made the descriptor non-blocking.
fn is_temporary(error: &io::Error) -> bool {
    matches!(error.kind(), ErrorKind::Interrupted | ErrorKind::WouldBlock)
}
