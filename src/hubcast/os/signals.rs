//! Signals for the first process of a container.
#![allow(unsafe_code)]

use std::ffi::c_int;

unsafe extern "C" {
    fn signal(number: c_int, handler: extern "C" fn(c_int)) -> usize;
    fn _exit(status: c_int) -> !;
}

extern "C" fn exit(number: c_int) {
    // SAFETY: a signal handler may call _exit(2), which never returns.
    unsafe { _exit(128 + number) }
}

/// Lets SIGHUP, SIGINT (Ctrl-C), SIGQUIT and SIGTERM end this process if it is process 1. The exit
/// status is that of a shell for such an end, 128 and the signal's number.
///
/// The kernel keeps all signals without a handler from process 1, so `docker stop` would wait for ten
/// seconds and then kill it. Any other process ends without a handler.
pub fn end_on_signals_as_process_1() {
    if std::process::id() != 1 {
        return;
    }
    for number in [1, 2, 3, 15] {
        // SAFETY: the handler only calls _exit(2). The numbers are the same on every Unix.
        unsafe { signal(number, exit) };
    }
}
