//! Writing messages to stdout.
#![allow(unsafe_code)]

use std::ffi::c_int;
use std::fs::File;
use std::io::{self, ErrorKind, Write};
use std::os::fd::AsFd;
use std::sync::atomic::{AtomicBool, Ordering};

use super::poll::{POLLOUT, wait_until_ready};
use super::{is_temporary, unbuffered};

unsafe extern "C" {
    fn fcntl(fd: c_int, command: c_int, ...) -> c_int;
}

/// Unbuffered standard output.
///
/// Writes block. If the reader is slow, the pipe fills and the node stops reading input
/// (*backpressure*), so its memory does not grow and no message is torn or dropped.
#[derive(Debug)]
pub struct Output {
    file: File,
}

impl Output {
    /// Opens standard output. Nothing else may write to it from now on.
    ///
    /// # Errors
    ///
    /// If stdout was closed when the process started, or if its descriptor cannot be duplicated.
    pub fn stdout() -> io::Result<Output> {
        if STDOUT_WAS_CLOSED.load(Ordering::Relaxed) {
            return Err(io::Error::new(ErrorKind::BrokenPipe, "stdout is closed"));
        }

        let file = unbuffered(io::stdout())?;
        Ok(Output { file })
    }

    /// Writes all of `bytes`, in one write if the pipe has room for them.
    ///
    /// Otherwise it waits for room, even if another process has made the descriptor non-blocking.
    ///
    /// # Errors
    ///
    /// `BrokenPipe` if the reader has closed the pipe, or any other write(2) error.
    pub fn write_all(&mut self, mut bytes: &[u8]) -> io::Result<()> {
        while !bytes.is_empty() {
            match self.file.write(bytes) {
                Ok(0) => return Err(ErrorKind::WriteZero.into()),
                Ok(written) => bytes = &bytes[written..],
                Err(error) if is_temporary(&error) => {
                    wait_until_ready([(self.file.as_fd(), POLLOUT)], None)?;
                }
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }
}

/// Whether the process was started without a stdout (`hubcast >&-`).
///
/// Before `main`, std reopens a closed stdout as /dev/null, so that the next file opened does not
/// take its descriptor. It then looks like a deliberate redirect, and output would vanish silently.
/// The loader therefore calls [`check_stdout`] before std starts.
///
/// The descriptor's flags do not help: std opens /dev/null read-write, and so does Python's
/// `subprocess.DEVNULL`.
static STDOUT_WAS_CLOSED: AtomicBool = AtomicBool::new(false);

// std has no hook that runs before its own startup, and afterwards the evidence is gone.
// SAFETY: both sections hold pointers to functions, and the loader calls each function once
// before `main`. This function uses nothing that std has to set up first.
#[used]
#[cfg_attr(
    target_vendor = "apple",
    unsafe(link_section = "__DATA,__mod_init_func")
)]
#[cfg_attr(not(target_vendor = "apple"), unsafe(link_section = ".init_array"))]
static CHECK_STDOUT: extern "C" fn() = check_stdout;

extern "C" fn check_stdout() {
    /// From POSIX `<fcntl.h>`; the same on every Unix.
    const F_GETFD: c_int = 1;
    const STDOUT: c_int = 1;

    // std cannot ask whether a descriptor is open: its types assume so.
    // SAFETY: fcntl(2) with this command takes no further argument and accesses no memory. It
    // fails only if the descriptor is not open.
    let is_closed = unsafe { fcntl(STDOUT, F_GETFD) } == -1;
    STDOUT_WAS_CLOSED.store(is_closed, Ordering::Relaxed);
}
