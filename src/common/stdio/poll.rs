//! poll(2), which waits until a stream is ready or a timeout expires.
#![allow(unsafe_code)]

use std::ffi::{c_int, c_short};
use std::io::{self, ErrorKind};
use std::os::fd::{AsRawFd, BorrowedFd};
use std::time::Duration;

/// `struct pollfd` from POSIX `<poll.h>`.
#[repr(C)]
struct PollFd {
    fd: c_int,
    /// What to wait for.
    events: c_short,
    /// What happened, filled in by the call. This includes errors and a closed pipe.
    revents: c_short,
}

#[cfg(target_os = "linux")]
type Nfds = std::ffi::c_ulong;
#[cfg(not(target_os = "linux"))]
type Nfds = std::ffi::c_uint;

unsafe extern "C" {
    fn poll(fds: *mut PollFd, count: Nfds, timeout: c_int) -> c_int;
}

/// Input is available. These values are the same on Linux, macOS and the BSDs.
pub const POLLIN: c_short = 1;
/// There is room for output.
pub const POLLOUT: c_short = 4;

/// The timeout that makes poll(2) wait forever. Any other is in milliseconds.
const NO_TIMEOUT: c_int = -1;

/// Waits up to `timeout` (forever if `None`) until one of `fds` is ready.
///
/// Returns which ones are ready. After a timeout or a signal, all are false.
pub fn wait_until_ready<const N: usize>(
    fds: [(BorrowedFd<'_>, c_short); N],
    timeout: Option<Duration>,
) -> io::Result<[bool; N]> {
    let timeout = match timeout {
        None => NO_TIMEOUT,
        // Round up: a node that wakes too early would just have to wait again.
        Some(time) => c_int::try_from(time.as_micros().div_ceil(1000)).unwrap_or(c_int::MAX),
    };
    let mut entries = fds.map(|(fd, events)| PollFd {
        fd: fd.as_raw_fd(),
        events,
        revents: 0,
    });

    // std cannot wait for a pipe with a timeout, or for several at once.
    // SAFETY: `entries` are N valid pollfds with the layout of <poll.h>, and the count is N. They
    // outlive the call, and nothing else uses them during the call.
    let ready = unsafe { poll(entries.as_mut_ptr(), N as Nfds, timeout) };
    if ready >= 0 {
        return Ok(entries.map(|entry| entry.revents != 0));
    }

    let error = io::Error::last_os_error();
    if error.kind() == ErrorKind::Interrupted {
        return Ok([false; N]);
    }
    Err(error)
}
