//! Starts the *stepper*, the program that `stepper.rs` describes, and runs its turns.

use std::io::{self, BufRead, BufReader, PipeReader, Read, Write};
use std::iter;
use std::os::fd::{AsRawFd, OwnedFd};
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus};
use std::time::Duration;

use hubcast::time::Instant;

use super::protocol::{NEEDS_REAL_TIME, NEVER, PROJECT, VERSION, read_number};
use crate::nodes::NODE_FILES;
use crate::nodes::poll::{self, POLLIN, PollFd};
use crate::nodes::processes::error_hint;
use crate::support::failure::Failure;

/// How much real time a turn may take. An ordinary one takes less than a millisecond.
pub const MAX_TURN: Duration = Duration::from_secs(10);

/// The longest single wait. No more counts towards [`MAX_TURN`], so that Ctrl-Z fails no star.
const MAX_WAIT: Duration = Duration::from_secs(1);

/// How many bytes of a turn's output are read. A star that writes more blocks, and runs out of time.
const MAX_OUTPUT: usize = 256 << 20;

const REINSTALL: &str = "install all of hubcast's programs together, or use run.sh";

/// How many bytes are quoted of what a stepper logs if it dies before it begins.
const MAX_LAST_WORDS: u64 = 1000;

/// The stepper of our own star.
///
/// # Errors
///
/// [`Failure`] if the testbed cannot find itself.
#[cfg(not(test))]
pub fn installed_stepper() -> Result<PathBuf, Failure> {
    crate::support::args::caller::own_program("star-stepper")
}

/// Compiles a stepper for the unit tests, which cannot rely on `star-stepper` having been built.
#[cfg(test)]
pub fn installed_stepper() -> Result<PathBuf, Failure> {
    static PATH: std::sync::LazyLock<PathBuf> = std::sync::LazyLock::new(|| {
        // Other processes may be running these tests too, so the file is replaced in one step.
        let path = std::env::current_exe().unwrap().with_extension("stepper");
        let dir = path.with_extension(std::process::id().to_string());
        let mut rustc = Command::new("rustc");
        rustc
            .args([
                "--edition",
                "2024",
                "-O",
                "--cfg=feature=\"project\"",
                "--out-dir",
            ])
            .arg(&dir);
        rustc.arg(concat!(
            env!("CARGO_MANIFEST_DIR"),
            "/src/testbed/nodes/built_in/stepper.rs"
        ));
        assert!(rustc.status().unwrap().success());

        std::fs::rename(dir.join("stepper"), &path).unwrap();
        let _ = std::fs::remove_dir_all(dir);
        path
    });
    Ok(PATH.clone())
}

/// The path and the text of each file of the star and its tests, when our stepper was built.
///
/// # Errors
///
/// A usage [`Failure`] if the stepper is missing or does not have them.
pub fn read_star_project() -> Result<Vec<(String, String)>, Failure> {
    let path = installed_stepper()?;
    let read = || {
        let mut stepper = Stepper::spawn(Command::new(&path))?;
        stepper.channel.write_all(PROJECT.as_bytes())?;
        io::read_to_string(&stepper.channel)
    };

    let reason = match read() {
        Ok(text) if text.ends_with('\0') => {
            let mut parts = text.split_terminator('\0').map(String::from);
            return Ok(iter::from_fn(|| parts.next().zip(parts.next())).collect());
        }
        Ok(_) => "it does not have them".into(),
        Err(error) => error.to_string(),
    };
    Err(Failure::usage(format!(
        "cannot get the star's files from {}: {reason}; {REINSTALL}",
        path.display()
    )))
}

/// How a turn ended.
pub enum TurnEnd {
    /// The star waits for input, and for this deadline.
    Asleep(Option<Instant>),
    /// The process has ended, with this status.
    Exited(String),
    /// It did not end within [`MAX_TURN`].
    Stuck,
    /// The star waits where virtual time cannot wake it.
    NeedsRealTime,
}

/// A running stepper. Dropping it ends the process.
pub struct Stepper {
    child: Child,
    channel: UnixStream,
    /// The star's stdout and stderr.
    pipes: [PipeReader; 2],
}

impl Stepper {
    /// Starts the stepper at `path`. Its star gets `args` and random bytes from `seed`, and works in
    /// `dir`.
    ///
    /// # Errors
    ///
    /// A usage [`Failure`] if the program is missing, is of another version or cannot run here.
    pub fn start(
        path: &Path,
        args: &[String],
        seed: u64,
        dir: Option<&Path>,
    ) -> Result<Stepper, Failure> {
        let refuse = |reason: &str| {
            Failure::usage(format!(
                "cannot simulate the star: {}: {reason}",
                path.display()
            ))
        };
        if let Err(error) = path.metadata() {
            return Err(refuse(&format!("{error}; {REINSTALL}")));
        }

        // Without a backtrace, a panic inside std would not name the star's line.
        let mut command = Command::new(path);
        command.args(args).env("RUST_BACKTRACE", "1");
        command.current_dir(dir.map_or(".".into(), |dir| dir.join(NODE_FILES)));
        let mut stepper = Stepper::spawn(command)
            .map_err(|error| refuse(&format!("{error}{}", error_hint(&error))))?;

        // After an I/O error, the greeting is wrong too.
        let mut greeting = String::new();
        let _ = stepper.channel.write_all(VERSION.as_bytes());
        let _ = BufReader::new(&stepper.channel).read_line(&mut greeting);
        match greeting.strip_prefix("error: ") {
            Some(reason) => Err(refuse(reason.trim_end())),
            None if greeting == VERSION => {
                // If this fails, the process has ended, which its first turn shows.
                let _ = stepper.channel.write_all(&seed.to_le_bytes());
                Ok(stepper)
            }
            None if greeting.is_empty() => Err(refuse(&stepper.describe_early_end())),
            None => Err(refuse(&format!("it is from another version; {REINSTALL}"))),
        }
    }

    /// The status and the log of a stepper that has not greeted the testbed.
    fn describe_early_end(&mut self) -> String {
        let status = match self.stop() {
            Ok(status) => status.to_string(),
            Err(error) => error.to_string(),
        };

        let mut log = Vec::new();
        let _ = (&self.pipes[1]).take(MAX_LAST_WORDS).read_to_end(&mut log);
        let log = String::from_utf8_lossy(&log);
        let quoted = String::from_iter(log.lines().map(|line| format!("\n  {line}")));
        format!("it did not start ({status}){quoted}")
    }

    /// Ends the process, unless it has ended by itself.
    fn stop(&mut self) -> io::Result<ExitStatus> {
        let _ = self.child.kill();
        self.child.wait()
    }

    fn spawn(mut command: Command) -> io::Result<Stepper> {
        let (channel, stdin) = UnixStream::pair()?;
        channel.set_read_timeout(Some(MAX_TURN))?;
        channel.set_write_timeout(Some(MAX_TURN))?;

        let (stdout, their_stdout) = io::pipe()?;
        let (stderr, their_stderr) = io::pipe()?;
        command
            .stdin(OwnedFd::from(stdin))
            .stdout(their_stdout)
            .stderr(their_stderr);
        Ok(Stepper {
            child: command.spawn()?,
            channel,
            pipes: [stdout, stderr],
        })
    }

    /// Wakes the star at `now` with this `input`. Appends what it writes to stdout and stderr to the
    /// two `outputs`.
    pub fn run_turn(
        &mut self,
        now: Instant,
        input: &[u8],
        mut outputs: [&mut Vec<u8>; 2],
    ) -> TurnEnd {
        // If this fails, the process has ended, which the next read shows.
        let header = [now.as_micros(), input.len() as u64].map(u64::to_le_bytes);
        let _ = self
            .channel
            .write_all(&[header.as_flattened(), input].concat());

        // `poll` checks these in order, so it sees whatever was written before the turn's end.
        let [stdout, stderr] = self.pipes.each_ref().map(AsRawFd::as_raw_fd);
        let mut entries =
            [self.channel.as_raw_fd(), stdout, stderr].map(|fd| poll::entry(Some(&fd), POLLIN));

        let mut elapsed = Duration::ZERO;
        while elapsed < MAX_TURN {
            let start = std::time::Instant::now();
            let ready = match poll::wait(&mut entries, MAX_WAIT) {
                Ok(ready) => ready,
                Err(error) => return TurnEnd::Exited(format!("cannot wait for it: {error}")),
            };

            if ready == 1 && entries[0].revents != 0 {
                return self.end_turn();
            }
            if ready > 0 {
                self.read_outputs(&mut entries[1..], &mut outputs);
            }
            elapsed += start.elapsed().min(MAX_WAIT);
        }

        let _ = self.child.kill();
        TurnEnd::Stuck
    }

    /// Reads once from each pipe that is ready. Switches off the entry of one that has ended.
    fn read_outputs(&mut self, entries: &mut [PollFd], outputs: &mut [&mut Vec<u8>; 2]) {
        let mut chunk = [0; 16 << 10];
        for ((entry, pipe), output) in entries.iter_mut().zip(&mut self.pipes).zip(outputs) {
            if entry.revents == 0 {
                continue;
            }

            let count = pipe.read(&mut chunk).unwrap_or(0);
            output.extend_from_slice(&chunk[..count]);
            if count == 0 || output.len() > MAX_OUTPUT {
                entry.fd = -1;
            }
        }
    }

    fn end_turn(&mut self) -> TurnEnd {
        match read_number(&self.channel) {
            Ok(NEVER) => TurnEnd::Asleep(None),
            Ok(deadline) => TurnEnd::Asleep(Some(Instant::from_micros(deadline))),
            Err(_) => match self.child.wait() {
                Ok(status) if status.code() == Some(NEEDS_REAL_TIME) => TurnEnd::NeedsRealTime,
                Ok(status) => TurnEnd::Exited(status.to_string()),
                Err(error) => TurnEnd::Exited(error.to_string()),
            },
        }
    }
}

impl Drop for Stepper {
    fn drop(&mut self) {
        let _ = self.stop();
    }
}
