//! Runs a command as if a user had typed it.

use std::fs::File;
use std::io::Read;
use std::process::{Command, Stdio};

/// Runs a command on a pseudo-terminal, with `TERM` set to `kind`. Returns stdout and stderr
/// together.
pub fn run_on_terminal(mut command: Command, kind: &str) -> String {
    use std::ffi::{CStr, c_char, c_int};
    unsafe extern "C" {
        fn posix_openpt(flags: c_int) -> c_int;
        fn grantpt(terminal: c_int) -> c_int;
        fn unlockpt(terminal: c_int) -> c_int;
        fn ptsname(terminal: c_int) -> *const c_char;
    }
    // ptsname returns a buffer that all threads share.
    static PTSNAME: std::sync::Mutex<()> = std::sync::Mutex::new(());
    let guard = PTSNAME.lock().unwrap();
    // SAFETY: POSIX prescribes these calls in this order. O_RDWR is 2 on all systems. This function
    // owns the descriptor. The name is copied while no other thread calls ptsname.
    let (mut screen, name) = unsafe {
        let terminal = posix_openpt(2);
        assert!(terminal >= 0 && grantpt(terminal) == 0 && unlockpt(terminal) == 0);
        let name = CStr::from_ptr(ptsname(terminal)).to_owned();
        use std::os::fd::FromRawFd;
        (File::from_raw_fd(terminal), name)
    };
    let name = name.to_str().unwrap();
    let child_end = File::options().read(true).write(true).open(name).unwrap();
    drop(guard);
    command.env("TERM", kind).stdin(Stdio::null());
    command.stderr(child_end.try_clone().unwrap());
    let mut child = command.stdout(child_end).spawn().unwrap();
    // EOF only arrives once every handle to the terminal is closed, including those in `command`.
    drop(command);
    let mut rendered = String::new();
    // At EOF, Linux returns an error and other systems return zero bytes.
    let _ = screen.read_to_string(&mut rendered);
    assert!(
        child.wait().unwrap().success(),
        "the command should succeed; it printed:\n{rendered}"
    );
    assert_ne!(rendered, "");
    rendered
}
