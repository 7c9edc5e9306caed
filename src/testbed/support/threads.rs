//! Starting threads.

use std::io;
use std::thread::{Builder, JoinHandle};

/// Runs `work` in a new thread. It is boxed so that std's thread code is compiled only once.
///
/// # Errors
///
/// If the system has no thread to spare.
pub fn spawn(work: impl FnOnce() + Send + 'static) -> io::Result<JoinHandle<()>> {
    Builder::new().spawn(Box::new(work) as Box<dyn FnOnce() + Send>)
}
