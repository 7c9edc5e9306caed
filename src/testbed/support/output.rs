//! Writes to stdout and stderr, losing nothing even if our parent has made them non-blocking.
//!
//! No error ends the testbed, which must stop its nodes. It [checks](check_stdout) at the end.

use std::io::{self, ErrorKind, Write};
use std::sync::{Mutex, OnceLock};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use super::failure::Failure;

/// How long to wait before trying a full stream again.
const RETRY_INTERVAL: Duration = Duration::from_millis(2);

/// A thread that still has lines to write.
static EARLIER: Mutex<Option<JoinHandle<()>>> = Mutex::new(None);

/// The first error from writing to stdout.
static STDOUT_ERROR: OnceLock<io::Error> = OnceLock::new();

/// Makes our next output wait until this `writer` has ended. Other work goes on meanwhile.
pub fn write_after(writer: JoinHandle<()>) {
    replace_earlier(Some(writer));
}

fn replace_earlier(writer: Option<JoinHandle<()>>) {
    let earlier = EARLIER
        .lock()
        .map(|mut it| std::mem::replace(&mut *it, writer));
    if let Ok(Some(earlier)) = earlier {
        let _ = earlier.join();
    }
}

/// Writes `text` to stdout as it is.
pub fn write_stdout(text: &str) {
    replace_earlier(None);
    if let Err(error) = try_write_all(&mut io::stdout().lock(), text.as_bytes()) {
        let _ = STDOUT_ERROR.set(error);
    }
}

/// Fails if any output to stdout was lost, unless its reader had left, as `head` does.
pub fn check_stdout() -> Result<(), Failure> {
    let has_left = |kind| matches!(kind, ErrorKind::BrokenPipe | ErrorKind::ConnectionReset);
    match STDOUT_ERROR.get().filter(|error| !has_left(error.kind())) {
        Some(error) => Err(Failure::new(format!("cannot write to stdout: {error}"))),
        None => Ok(()),
    }
}

/// Writes `text` to stderr as it is.
pub fn write_stderr(text: &str) {
    replace_earlier(None);
    write_all(&mut io::stderr().lock(), text.as_bytes());
}

/// Writes to a stream without waiting for any [earlier writer](write_after). Ignores errors.
pub fn write_all(stream: &mut dyn Write, bytes: &[u8]) {
    let _ = try_write_all(stream, bytes);
}

fn try_write_all(stream: &mut dyn Write, mut bytes: &[u8]) -> io::Result<()> {
    while !bytes.is_empty() {
        match retry(|| stream.write(bytes))? {
            0 => return Err(ErrorKind::WriteZero.into()),
            count => bytes = &bytes[count..],
        }
    }
    retry(|| stream.flush())
}

fn retry<T>(mut call: impl FnMut() -> io::Result<T>) -> io::Result<T> {
    let is_temporary = |kind| matches!(kind, ErrorKind::WouldBlock | ErrorKind::Interrupted);
    loop {
        match call() {
            Err(error) if is_temporary(error.kind()) => thread::sleep(RETRY_INTERVAL),
            result => return result,
        }
    }
}
