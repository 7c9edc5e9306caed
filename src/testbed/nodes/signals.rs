//! Signals, process groups and pipes. With signals the testbed ends its nodes whenever it ends
//! itself.
//!
//! This module needs `unsafe` code, because std cannot handle signals, kill a process group or look
//! into a pipe.
#![allow(unsafe_code)]

use std::collections::BTreeSet;
use std::ffi::{c_int, c_ulong};
use std::fs::File;
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::process::CommandExt;
use std::process::{Child, ChildStderr, ChildStdin, ChildStdout, Command, ExitStatus};
use std::sync::atomic::{AtomicI32, Ordering};
use std::sync::{Mutex, MutexGuard, Once, PoisonError};
use std::thread;
use std::time::Duration;

unsafe extern "C" {
    fn signal(number: c_int, handler: usize) -> usize;
    fn kill(process: c_int, number: c_int) -> c_int;
    fn ioctl(file: c_int, request: c_ulong, ...) -> c_int;
}

/// SIGKILL, the same on every Unix.
pub const KILL: c_int = 9;

/// Whether SIGSTOP and SIGCONT have Linux's numbers. On macOS and the BSDs they have others.
const IS_LINUX: bool = cfg!(any(target_os = "linux", target_os = "android"));

/// SIGSTOP.
const STOP: c_int = if IS_LINUX { 19 } else { 17 };

/// SIGCONT.
const CONTINUE: c_int = if IS_LINUX { 18 } else { 19 };

/// FIONREAD of Linux: how many bytes a pipe has.
const PIPE_LENGTH: c_ulong = 0x541b;

/// The number of the last signal, or 0.
static SIGNAL: AtomicI32 = AtomicI32::new(0);

extern "C" fn store_signal(number: c_int) {
    SIGNAL.store(number, Ordering::Relaxed);
}

/// SIGHUP.
const HANG_UP: c_int = 1;

/// SIG_IGN: the signal is ignored.
const IGNORED: usize = 1;

/// From now on SIGHUP, SIGINT (Ctrl-C) and SIGTERM do not end the process. They are stored for
/// [`signal_received`]. After `nohup`, SIGHUP is still ignored.
pub fn store_signals() {
    let handler = store_signal as extern "C" fn(c_int) as usize;
    for number in [HANG_UP, 2, 15] {
        // SAFETY: the handler only stores to an atomic, which a signal handler may do. The three
        // numbers and SIG_IGN are the same on every Unix.
        unsafe {
            if signal(number, handler) == IGNORED && number == HANG_UP {
                signal(number, IGNORED);
            }
        }
    }
}

/// How long the process has to react to a stored signal before the watchdog ends it.
const GRACE: Duration = Duration::from_millis(350);

/// How often the watchdog checks for a signal.
const WATCHDOG_INTERVAL: Duration = Duration::from_millis(25);

/// The groups whose leaders have not been reaped.
fn live_groups() -> MutexGuard<'static, BTreeSet<u32>> {
    static GROUPS: Mutex<BTreeSet<u32>> = Mutex::new(BTreeSet::new());
    GROUPS.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Like [`store_signals`], but also bounds how long a signal can go unheeded, since checkers and
/// explanations do not poll for it. After [`GRACE`], a watchdog kills every [`Group`], calls
/// `last_words` with the signal's number, and exits with status 1.
pub fn store_signals_with_watchdog(last_words: fn(i32)) {
    static WATCHDOG: Once = Once::new();
    store_signals();
    let watch = move || {
        let number = loop {
            match signal_received() {
                Some(number) => break number,
                None => thread::sleep(WATCHDOG_INTERVAL),
            }
        };
        thread::sleep(GRACE);
        // While this lock is held, no group is started or reaped.
        let groups = live_groups();
        for &id in groups.iter() {
            signal_group(id, KILL);
        }
        // Writing to stderr may block.
        let speaker = thread::spawn(move || last_words(number));
        for _ in 0..8 {
            if !speaker.is_finished() {
                thread::sleep(WATCHDOG_INTERVAL);
            }
        }
        std::process::exit(1);
    };
    WATCHDOG.call_once(|| drop(thread::spawn(watch)));
}

/// Sends a signal to a [`Group`] whose leader has not been reaped.
fn signal_group(id: u32, number: c_int) {
    if let Ok(id @ 2..) = c_int::try_from(id) {
        // SAFETY: kill(2) does not access this process's memory. The ID is never 0, 1 or negative,
        // which would mean other processes. The leader is not reaped, so no other group has it.
        unsafe { kill(-id, number) };
    }
}

/// Sends SIGTERM to this process. After [`store_signals`], that lets a run stop its nodes first.
pub fn terminate_self() {
    if let Ok(id) = c_int::try_from(std::process::id()) {
        // SAFETY: kill(2) does not access this process's memory, and the ID is its own.
        unsafe { kill(id, 15) };
    }
}

/// How many bytes wait in this pipe until the other process reads them. `None` if the system does not
/// tell: on macOS and the BSDs only the reader can ask.
pub fn pipe_length(pipe: &File) -> Option<usize> {
    let mut length: c_int = 0;
    // SAFETY: FIONREAD stores an integer at this address, and the file is open during the call.
    let result = IS_LINUX.then(|| unsafe { ioctl(pipe.as_raw_fd(), PIPE_LENGTH, &mut length) });
    usize::try_from(length).ok().filter(|_| result == Some(0))
}

/// A child process that leads its own process group.
///
/// The order at the end matters: first the group is killed, *then* the leader is reaped. Until the
/// leader is reaped, its process number belongs to it, even if it has exited. Afterwards the system
/// may give the number to another process, and a late kill would end that one's group. No other
/// code can reap the child, because this type owns it.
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

    /// The leader's process number.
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

    /// The leader's exit status, if it has exited by itself. In this case it is reaped, and the
    /// rest of its group can no longer be killed.
    ///
    /// # Errors
    ///
    /// If the system does not report the status.
    #[allow(dead_code)] // For the tests.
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

    fn send_signal(&self, number: c_int) {
        if self.status.is_none() {
            signal_group(self.id(), number);
        }
    }

    /// Kills the whole group, and reaps the leader. Returns the leader's exit status: that of this
    /// kill, or an earlier one if the leader had ended before. A second call only returns it again.
    ///
    /// # Errors
    ///
    /// If the system does not report the status.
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
        // A caller that needs the status has called `end` before.
        let _ = self.end();
    }
}

/// The number of the last signal since [`store_signals`]; `None` if there was none.
pub fn signal_received() -> Option<i32> {
    match SIGNAL.load(Ordering::Relaxed) {
        0 => None,
        number => Some(number),
    }
}
