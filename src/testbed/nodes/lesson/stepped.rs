//! The testbed's side of the *stepper*, the program that `stepper.rs` describes.

use std::cell::RefCell;
use std::io::{self, BufRead, BufReader, ErrorKind, Read, Write};
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::path::PathBuf;
use std::process::{Child, Command};
use std::rc::Rc;
use std::time::Duration;

use hubcast::time::Instant;

use crate::nodes::sans_io::Node;
use crate::support::failure::with_path;

/// How much real time a turn may take. An ordinary one takes less than a millisecond.
const MAX_TURN: Duration = Duration::from_secs(10);

/// The stepper is installed next to the testbed.
#[cfg(not(test))]
fn locate() -> io::Result<PathBuf> {
    let testbed = std::env::current_exe()?.canonicalize()?;
    Ok(testbed.with_file_name("star-stepper"))
}

/// Cargo builds no other programs for unit tests, so they compile their own stepper.
#[cfg(test)]
fn locate() -> io::Result<PathBuf> {
    static PATH: std::sync::LazyLock<PathBuf> = std::sync::LazyLock::new(|| {
        // Other processes may be running these tests too, so the file is replaced in one step.
        let path = std::env::current_exe().unwrap().with_extension("stepper");
        let dir = path.with_extension(std::process::id().to_string());
        let mut rustc = Command::new("rustc");
        rustc
            .args(["--edition", "2024", "-O", "--out-dir"])
            .arg(&dir);
        rustc.arg(concat!(
            env!("CARGO_MANIFEST_DIR"),
            "/src/testbed/nodes/lesson/stepper.rs"
        ));
        assert!(rustc.status().unwrap().success());

        std::fs::rename(dir.join("stepper"), &path).unwrap();
        let _ = std::fs::remove_dir_all(dir);
        path
    });
    Ok(PATH.clone())
}

/// The text of one of the star's source files, such as `star/json.rs`, when the stepper was built.
pub fn read_source(file: &str) -> Option<Vec<u8>> {
    let output = Command::new(locate().ok()?).arg(file).output().ok()?;
    output.status.success().then_some(output.stdout)
}

/// A running stepper.
pub struct Stepper {
    child: Child,
    socket: BufReader<UnixStream>,
    /// How many stars it has started.
    stars: u64,
}

impl Stepper {
    /// Starts a stepper without any stars.
    ///
    /// # Errors
    ///
    /// If the program is missing or cannot be started.
    pub fn start() -> io::Result<Stepper> {
        let (ours, theirs) = UnixStream::pair()?;
        ours.set_read_timeout(Some(MAX_TURN))?;
        ours.set_write_timeout(Some(MAX_TURN))?;

        let path = locate()?;
        let child = Command::new(&path).stdin(OwnedFd::from(theirs)).spawn();
        Ok(Stepper {
            child: child.map_err(with_path(&path))?,
            socket: BufReader::new(ours),
            stars: 0,
        })
    }

    /// Appends a turn's output to `out`, and returns the next deadline. An error says how the
    /// process ended instead.
    fn run_turn(&mut self, requests: &[u8], out: &mut Vec<u8>) -> Result<Option<Instant>, String> {
        // Any other I/O error means that the process has ended, and then there is no header.
        let mut header = String::new();
        let _ = self.socket.get_mut().write_all(requests);
        if let Err(error) = self.socket.read_line(&mut header)
            && matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::TimedOut)
        {
            let _ = self.child.kill();
            return Err(format!(
                "it was killed after {} s in a single turn, which looks like an endless loop",
                MAX_TURN.as_secs()
            ));
        }

        let mut numbers = header.split_whitespace().map_while(|it| it.parse().ok());
        let Some(length) = numbers.next() else {
            return Err(self.describe_end(header));
        };
        let _ = self.socket.by_ref().take(length).read_to_end(out);
        Ok(numbers.next().map(Instant::from_micros))
    }

    /// Returns the process's last words, which begin with `text`, or else its exit status.
    fn describe_end(&mut self, mut text: String) -> String {
        let _ = self.socket.read_to_string(&mut text);
        match self.child.wait() {
            Ok(status) if text.is_empty() => format!("it ended with {status}"),
            _ => text,
        }
    }
}

impl Drop for Stepper {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// One of a stepper's stars.
pub struct SteppedStar {
    stepper: Rc<RefCell<Stepper>>,
    id: u64,
    /// The requests of the current turn.
    requests: Vec<u8>,
    /// The star's next deadline, or else how the stepper ended during its turn.
    state: Result<Option<Instant>, String>,
}

impl SteppedStar {
    /// Adds an empty star to the stepper.
    pub fn start(stepper: Rc<RefCell<Stepper>>) -> SteppedStar {
        stepper.borrow_mut().stars += 1;
        let id = stepper.borrow().stars;
        SteppedStar {
            stepper,
            id,
            requests: Vec::new(),
            state: Ok(None),
        }
    }
}

impl Node for SteppedStar {
    fn handle_line(&mut self, now: Instant, line: &[u8], _out: &mut Vec<u8>) {
        let start = format!("{} {} ", self.id, now.as_micros());
        self.requests
            .extend([start.as_bytes(), line, b"\n"].concat());
    }

    fn end_turn(&mut self, now: Instant, out: &mut Vec<u8>) {
        let mut requests = std::mem::take(&mut self.requests);
        requests.extend(format!("{} {}\n", self.id, now.as_micros()).bytes());

        if self.state.is_ok() {
            self.state = self.stepper.borrow_mut().run_turn(&requests, out);
        }
    }

    fn poll_timeout(&self) -> Option<Instant> {
        *self.state.as_ref().ok()?
    }

    fn has_exited(&self) -> bool {
        self.state.is_err()
    }

    fn exit_report(&self) -> Option<String> {
        self.state.clone().err()
    }
}

impl Drop for SteppedStar {
    fn drop(&mut self) {
        let _ = writeln!(self.stepper.borrow_mut().socket.get_mut(), "{}", self.id);
    }
}
