//! Signal handling for PID 1 in a container.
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

/// Makes SIGHUP, SIGINT (Ctrl-C), SIGQUIT and SIGTERM terminate this process if it is PID 1. As in
/// a shell, the exit status is 128 plus the signal number.
///
/// PID 1 only receives signals that it handles, so `docker stop` would wait ten seconds and then
/// kill it. Other processes need no handler.
pub fn end_on_signals_as_process_1() {
    if std::process::id() != 1 {
        return;
    }
    for number in [1, 2, 3, 15] {
        // SAFETY: the handler only calls _exit(2). The numbers are the same on every Unix.
        unsafe { signal(number, exit) };
    }
}
