//! Signal handling, mainly for PID 1 in a container. It is `unsafe` because std has no way to set
//! what a signal does.
#![allow(unsafe_code)]

use std::ffi::c_int;

// These numbers are the same on Linux, macOS and the BSDs.
const SIGHUP: c_int = 1;
const SIGINT: c_int = 2;
const SIGQUIT: c_int = 3;
const SIGPIPE: c_int = 13;
const SIGTERM: c_int = 15;

/// Passed in place of a handler's address, to ignore the signal.
const SIG_IGN: usize = 1;

unsafe extern "C" {
    fn signal(number: c_int, handler: usize) -> usize;
    fn _exit(status: c_int) -> !;
}

extern "C" fn exit(number: c_int) {
    // `std::process::exit` runs cleanup code, which is not safe inside a signal handler.
    // SAFETY: a signal handler may call _exit(2), which never returns.
    unsafe { _exit(128 + number) }
}

/// Makes SIGHUP, SIGINT (Ctrl-C), SIGQUIT and SIGTERM terminate this process if it is PID 1. As in
/// a shell, the exit status is 128 plus the signal number.
///
/// PID 1 only receives signals that it handles, so `docker stop` would wait ten seconds and then
/// kill it. Other processes need no handler.
pub fn end_on_signals_as_process_1() {
    if std::process::id() != 1 {
        return;
    }

    for number in [SIGHUP, SIGINT, SIGQUIT, SIGTERM] {
        // SAFETY: `exit` has the signature of a handler, and only calls _exit(2).
        unsafe { signal(number, exit as *const () as usize) };
    }
}

/// Makes a write to a closed pipe fail instead of killing the process, as std does at startup.
pub(super) fn ignore_broken_pipes() {
    // SAFETY: this installs no handler, and accesses no memory.
    unsafe { signal(SIGPIPE, SIG_IGN) };
}
