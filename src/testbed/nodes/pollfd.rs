//! The types of poll(2), which the testbed and the stepper share.

use std::ffi::{c_int, c_short};

/// C's `struct pollfd`. The testbed calls `poll`, and the stepper defines it.
#[repr(C)]
pub struct PollFd {
    pub fd: c_int,
    pub events: c_short,
    pub revents: c_short,
}

/// The event "there is something to read".
pub const POLLIN: c_short = 1;

/// C's `nfds_t`.
#[cfg(target_os = "linux")]
pub type Nfds = std::ffi::c_ulong;
#[cfg(not(target_os = "linux"))]
pub type Nfds = std::ffi::c_uint;
