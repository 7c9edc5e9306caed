//! Writes to stdout and stderr, losing nothing even if our parent has made them non-blocking.
//!
//! Other errors are ignored: a closed stream must not end the testbed before it has stopped its nodes.

use std::io::{self, ErrorKind, Write};
use std::sync::Mutex;
use std::thread::{self, JoinHandle};
use std::time::Duration;

/// How long to wait before trying a full stream again.
const RETRY_INTERVAL: Duration = Duration::from_millis(2);

/// A thread that still has lines to write.
static EARLIER: Mutex<Option<JoinHandle<()>>> = Mutex::new(None);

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
    write_all(&mut io::stdout().lock(), text.as_bytes());
}

/// Writes `text` to stderr as it is.
pub fn write_stderr(text: &str) {
    replace_earlier(None);
    write_all(&mut io::stderr().lock(), text.as_bytes());
}

/// Writes to a stream without waiting for any [earlier writer](write_after).
pub fn write_all(stream: &mut dyn Write, mut bytes: &[u8]) {
    while !bytes.is_empty()
        && let Ok(count @ 1..) = retry(|| stream.write(bytes))
    {
        bytes = &bytes[count..];
    }
    let _ = retry(|| stream.flush());
}

fn retry<T>(mut call: impl FnMut() -> io::Result<T>) -> Result<T, ErrorKind> {
    loop {
        match call().map_err(|error| error.kind()) {
            Err(ErrorKind::WouldBlock | ErrorKind::Interrupted) => thread::sleep(RETRY_INTERVAL),
            result => return result,
        }
    }
}
