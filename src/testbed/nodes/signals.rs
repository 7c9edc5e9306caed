//! Signals, process groups and pipes. These let the testbed stop its nodes whenever it exits.
//!
//! This module needs `unsafe` code, because std cannot handle signals, kill a process group or look
//! into a pipe.
#![allow(unsafe_code)]

use std::collections::BTreeSet;
use std::ffi::{c_int, c_ulong, c_void};
use std::fs::File;
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::process::CommandExt;
use std::process::{Child, ChildStderr, ChildStdin, ChildStdout, Command, ExitStatus};
use std::sync::atomic::{AtomicI32, Ordering};
use std::sync::{Mutex, MutexGuard, Once, OnceLock, PoisonError};
use std::thread;
use std::time::Duration;

unsafe extern "C" {
    fn signal(number: c_int, handler: usize) -> usize;
    fn kill(process: c_int, number: c_int) -> c_int;
    safe fn getpgid(process: c_int) -> c_int;
    fn raise(number: c_int) -> c_int;
    fn write(file: c_int, bytes: *const c_void, length: usize) -> isize;
    fn ioctl(file: c_int, request: c_ulong, ...) -> c_int;
}

/// SIGKILL, the same on every Unix.
pub const KILL: c_int = 9;

/// SIGQUIT, the same on every Unix.
const QUIT: c_int = 3;

/// SIGINT, the same on every Unix.
const INTERRUPT: c_int = 2;

/// SIGTERM, the same on every Unix.
const TERMINATE: c_int = 15;

/// The file descriptor of stderr.
const STDERR: c_int = 2;

/// Signal numbers differ between Linux and macOS or the BSDs.
const IS_LINUX: bool = cfg!(any(target_os = "linux", target_os = "android"));

/// SIGSTOP.
const STOP: c_int = if IS_LINUX { 19 } else { 17 };

/// SIGCONT.
const CONTINUE: c_int = if IS_LINUX { 18 } else { 19 };

/// Linux's FIONREAD, which returns the number of unread bytes in a pipe.
const PIPE_LENGTH: c_ulong = 0x541b;

/// The number of the last signal, or 0.
static SIGNAL: AtomicI32 = AtomicI32::new(0);

extern "C" fn store_signal(number: c_int) {
    SIGNAL.store(number, Ordering::Relaxed);
}

/// SIGINT (Ctrl-C), SIGQUIT (Ctrl-\\) and SIGTERM. A shell ignores the first two for a script's
/// background jobs, but they must still be able to stop a run.
const STOP_REQUESTS: [c_int; 3] = [INTERRUPT, QUIT, TERMINATE];

/// Other fatal signals that do not indicate a crash: SIGHUP, SIGALRM, SIGXCPU, SIGXFSZ, SIGVTALRM,
/// SIGPROF, SIGUSR1 and SIGUSR2.
const OTHER_FATAL: [c_int; 8] = if IS_LINUX {
    [1, 14, 24, 25, 26, 27, 10, 12]
} else {
    [1, 14, 24, 25, 26, 27, 30, 31]
};

/// SIGABRT, which Rust also raises when it runs out of memory.
const ABORT: c_int = 6;

/// SIG_DFL.
const DEFAULT: usize = 0;

/// SIG_IGN.
const IGNORED: usize = 1;

/// Catches fatal signals and stores them for [`signal_received`]. Under `nohup`, SIGHUP stays
/// ignored.
pub fn store_signals() {
    let handler = store_signal as extern "C" fn(c_int) as usize;
    for number in STOP_REQUESTS.into_iter().chain(OTHER_FATAL) {
        // std cannot install a signal handler.
        // SAFETY: the handler only stores to an atomic, which is async-signal-safe.
        unsafe {
            let previous = signal(number, handler);
            if previous == IGNORED && OTHER_FATAL.contains(&number) {
                signal(number, IGNORED);
            }
        }
    }
}

/// Waits until a signal has been stored, and returns its number.
pub fn wait_for_signal() -> i32 {
    loop {
        match signal_received() {
            Some(number) => return number,
            None => thread::sleep(WATCHDOG_INTERVAL),
        }
    }
}

/// Terminates the process as if this signal had not been caught.
pub fn die_of(number: i32) -> ! {
    raise_unhandled(number);
    // PID 1 in a container is immune to unhandled signals.
    std::process::exit(128 + number)
}

fn raise_unhandled(number: c_int) {
    // std can neither restore a signal's default action nor raise it.
    // SAFETY: neither call accesses this process's memory, and both are async-signal-safe.
    unsafe {
        signal(number, DEFAULT);
        raise(number);
    }
}

/// What [`on_abort`] writes to stderr.
static ABORT_MESSAGE: OnceLock<String> = OnceLock::new();

/// Installs an abort handler that kills every [`Group`] and writes `exit_message` to stderr.
pub fn handle_abort(exit_message: String) {
    let _ = ABORT_MESSAGE.set(exit_message);
    // std has no hook for an abort.
    // SAFETY: the handler only uses atomics and async-signal-safe system calls.
    unsafe { signal(ABORT, on_abort as extern "C" fn(c_int) as usize) };
}

/// Handles SIGABRT. This must neither allocate nor block: the aborting thread may hold any lock.
extern "C" fn on_abort(number: c_int) {
    if let Some(text) = ABORT_MESSAGE.get() {
        // std's stderr takes a lock, which a signal handler must not do.
        // SAFETY: the pointer and length come from a string that is never dropped.
        unsafe { write(STDERR, text.as_ptr().cast(), text.len()) };
    }

    let Some(groups) = try_live_groups() else {
        // This thread may hold the lock, to start a node. If it called abort(3), the process ends
        // anyway. If the signal came from outside, the watchdog handles it.
        store_signal(number);
        return;
    };
    for &id in groups.iter() {
        signal_group(id, KILL);
    }

    // Never release the lock, so that no other thread can start a node now.
    std::mem::forget(groups);
    raise_unhandled(number);
}

/// How long the process has to react to a stored signal before the watchdog ends it.
const GRACE: Duration = Duration::from_millis(350);

/// For how many of its intervals the watchdog waits for the exit message to be written.
const MESSAGE_INTERVALS: usize = 8;

/// How often the watchdog checks for a signal.
const WATCHDOG_INTERVAL: Duration = Duration::from_millis(25);

/// The groups whose leaders have not been reaped.
static GROUPS: Mutex<BTreeSet<u32>> = Mutex::new(BTreeSet::new());

fn live_groups() -> MutexGuard<'static, BTreeSet<u32>> {
    GROUPS.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Like [`live_groups`], but gives up after about 100 ms, since this thread may hold the lock.
fn try_live_groups() -> Option<MutexGuard<'static, BTreeSet<u32>>> {
    for _ in 0..100 {
        match GROUPS.try_lock() {
            Ok(groups) => return Some(groups),
            Err(_) => thread::sleep(Duration::from_millis(1)),
        }
    }
    None
}

/// Like [`store_signals`], but also bounds how long a signal can go unhandled, since checkers and
/// explanations do not poll for it. After [`GRACE`], a watchdog kills every [`Group`], calls
/// `exit_message` with the signal's number, and exits with status 1.
pub fn store_signals_with_watchdog(exit_message: fn(i32)) {
    static WATCHDOG: Once = Once::new();
    store_signals();

    WATCHDOG.call_once(|| {
        // If no thread can be spawned, starting the nodes fails too, and says why.
        let _ = thread::Builder::new().spawn(move || run_watchdog(exit_message));
    });
}

/// Waits for a signal, and ends the process unless it ends by itself within [`GRACE`].
fn run_watchdog(exit_message: fn(i32)) {
    let number = wait_for_signal();
    thread::sleep(GRACE);

    // While this lock is held, no group is started or reaped.
    let groups = live_groups();
    for &id in groups.iter() {
        signal_group(id, KILL);
    }

    // Writing to stderr may block for ever, so another thread does it, with a time limit.
    if let Ok(printer) = thread::Builder::new().spawn(move || exit_message(number)) {
        for _ in 0..MESSAGE_INTERVALS {
            if printer.is_finished() {
                break;
            }
            thread::sleep(WATCHDOG_INTERVAL);
        }
    }
    std::process::exit(1);
}

/// Sends a signal to a [`Group`] whose leader has not been reaped.
fn signal_group(id: u32, number: c_int) {
    if let Ok(id @ 2..) = c_int::try_from(id) {
        // std can only kill a single child. A negated ID addresses the whole group.
        // SAFETY: kill(2) does not access this process's memory. The ID is never 0, 1 or negative,
        // which would target other processes, and cannot be reused until the leader is reaped.
        unsafe { kill(-id, number) };
    }
}

/// The group of a process; `None` if there is no such process.
pub fn find_group(process: u32) -> Option<u32> {
    getpgid(process.try_into().ok()?).try_into().ok()
}

/// Sends SIGTERM to this process. After [`store_signals`], that lets a run stop its nodes first.
pub fn terminate_self() {
    if let Ok(id) = c_int::try_from(std::process::id()) {
        // std cannot send SIGTERM.
        // SAFETY: kill(2) does not access this process's memory, and the ID is its own.
        unsafe { kill(id, TERMINATE) };
    }
}

/// How many unread bytes are in this pipe. `None` if the OS cannot tell: on macOS and the BSDs this
/// only works on the read end.
pub fn pipe_length(pipe: &File) -> Option<usize> {
    if !IS_LINUX {
        return None;
    }

    let mut length: c_int = 0;
    // std cannot count a pipe's bytes without reading them.
    // SAFETY: FIONREAD stores an integer at this address, and the file is open during the call.
    let status = unsafe { ioctl(pipe.as_raw_fd(), PIPE_LENGTH, &mut length) };
    if status != 0 {
        return None;
    }
    usize::try_from(length).ok()
}

/// A child process that leads its own process group.
///
/// The group must be killed *before* the leader is reaped. Until then the leader keeps its PID,
/// even if it has exited. Afterwards the OS may reuse the PID, and a late kill would hit an
/// unrelated group. This type owns the child, so nothing else can reap it.
#[derive(Debug)]
pub struct Group {
    leader: Child,
    /// The leader's exit status; `None` until it is reaped.
    status: Option<ExitStatus>,
}

impl Group {
    /// Starts the leader of a new group.
    ///
    /// # Errors
    ///
    /// If the program cannot be started.
    pub fn start(command: &mut Command) -> io::Result<Group> {
        let mut groups = live_groups();
        let leader = command.process_group(0).spawn()?;
        groups.insert(leader.id());
        Ok(Group {
            leader,
            status: None,
        })
    }

    /// The leader's PID.
    pub fn id(&self) -> u32 {
        self.leader.id()
    }

    /// Takes the leader's pipes: stdin, stdout and stderr. A second call returns `None` for each.
    pub fn pipes(&mut self) -> (Option<ChildStdin>, Option<ChildStdout>, Option<ChildStderr>) {
        let leader = &mut self.leader;
        (
            leader.stdin.take(),
            leader.stdout.take(),
            leader.stderr.take(),
        )
    }

    /// The leader's exit status, if it has exited on its own. This reaps it, so the rest of its
    /// group can no longer be killed.
    ///
    /// # Errors
    ///
    /// If waiting for the leader fails.
    pub fn exit_status(&mut self) -> io::Result<Option<ExitStatus>> {
        if self.status.is_none() {
            let mut groups = live_groups();
            self.status = self.leader.try_wait()?;
            if self.status.is_some() {
                groups.remove(&self.id());
            }
        }
        Ok(self.status)
    }

    /// Pauses the whole group. Does nothing if the leader was reaped.
    pub fn pause(&self) {
        self.send_signal(STOP);
    }

    /// Resumes the whole group. Does nothing if the leader was reaped.
    pub fn resume(&self) {
        self.send_signal(CONTINUE);
    }

    /// Sends SIGQUIT to a process that has just been seen in this group.
    pub fn quit(&self, member: u32) {
        if let (None, Ok(id @ 2..)) = (self.status, c_int::try_from(member)) {
            // std cannot send SIGQUIT, or signal a process that is not its child.
            // SAFETY: kill(2) does not access this process's memory.
            unsafe { kill(id, QUIT) };
        }
    }

    fn send_signal(&self, number: c_int) {
        if self.status.is_none() {
            signal_group(self.id(), number);
        }
    }

    /// Kills the whole group, reaps the leader and returns its exit status, which may predate the
    /// kill. Later calls return the same status.
    ///
    /// # Errors
    ///
    /// If waiting for the leader fails.
    pub fn end(&mut self) -> io::Result<ExitStatus> {
        if let Some(status) = self.status {
            return Ok(status);
        }
        self.send_signal(KILL);
        live_groups().remove(&self.id());
        let status = self.leader.wait()?;
        self.status = Some(status);
        Ok(status)
    }
}

impl Drop for Group {
    fn drop(&mut self) {
        // A caller that needs the status has already called `end`.
        let _ = self.end();
    }
}

/// The number of the last signal since [`store_signals`]; `None` if there was none.
pub fn signal_received() -> Option<i32> {
    Some(SIGNAL.load(Ordering::Relaxed)).filter(|number| *number != 0)
}
