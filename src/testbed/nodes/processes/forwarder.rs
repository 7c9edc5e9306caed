//! Shows the nodes' logs on the testbed's stderr, for `--log-stderr`.
//!
//! A pager or Ctrl-S can block that for as long as it likes, so a thread of its own does the
//! writing. Lines wait for it in a bounded queue, and those that do not fit are counted.

use std::io;
use std::mem;
use std::path::PathBuf;
use std::sync::mpsc::{self, SyncSender};
use std::sync::{Arc, Mutex};
use std::thread::{self, JoinHandle};

use crate::nodes::locked;
use crate::support::output;
use crate::support::terminal::strip_controls;
use crate::support::words::plural;

/// Lines longer than this many bytes are split.
const MAX_LINE: usize = 64 << 10;

/// How many bytes may wait for the printer: half of what a log keeps on disk.
const MAX_QUEUED: usize = 8 << 20;

#[derive(Debug, Default)]
struct Queue {
    text: String,
    /// How many lines were left out after `text`.
    omitted: usize,
}

/// Takes one node's output, and queues it in whole lines, so that two nodes' do not interleave.
#[derive(Clone, Debug)]
pub struct Forwarder {
    /// The node's name, which begins each line.
    pub name: String,
    partial: Vec<u8>,
    queue: Arc<Mutex<Queue>>,
    /// Wakes the printer.
    bell: SyncSender<()>,
}

impl Forwarder {
    /// Starts the printer, which ends once all clones of the forwarder are gone and the queue is
    /// empty. The directory `logs` has the lines that it leaves out.
    pub fn start(logs: PathBuf) -> io::Result<(Forwarder, JoinHandle<()>)> {
        let (bell, rings) = mpsc::sync_channel(1);
        let queue = Arc::<Mutex<Queue>>::default();
        let forwarder = Forwarder {
            name: String::new(),
            partial: Vec::new(),
            queue: Arc::clone(&queue),
            bell,
        };

        let printer = thread::Builder::new().spawn(move || {
            for () in rings {
                let Queue { mut text, omitted } = mem::take(&mut *locked(&queue));
                if omitted > 0 {
                    let (lines, logs) = (plural(omitted, "line"), logs.display());
                    text += &format!("[{lines} left out to keep up; see {logs}]\n");
                }
                output::write_all(&mut io::stderr().lock(), text.as_bytes());
            }
        })?;
        Ok((forwarder, printer))
    }

    /// Adds a chunk of output.
    pub fn add(&mut self, chunk: &[u8]) {
        for part in chunk.split_inclusive(|&byte| byte == b'\n') {
            self.partial.extend_from_slice(part);
            if part.ends_with(b"\n") || self.partial.len() > MAX_LINE {
                self.end_line();
            }
        }
    }

    /// Queues the line so far, if there is one.
    pub fn end_line(&mut self) {
        if self.partial.is_empty() {
            return;
        }
        let line = strip_controls(&String::from_utf8_lossy(&self.partial));
        self.partial.clear();

        let mut queue = locked(&self.queue);
        if queue.text.len() < MAX_QUEUED {
            let parts = [&self.name, ": ", line.trim_end_matches('\n'), "\n"];
            queue.text.extend(parts);
        } else {
            queue.omitted += 1;
        }
        let _ = self.bell.try_send(());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn forwarded_lines_are_whole_and_prefixed_with_the_node() {
        let mut forwarder = Forwarder {
            name: "n0".into(),
            partial: Vec::new(),
            queue: Arc::default(),
            bell: mpsc::sync_channel(1).0,
        };
        let queue = Arc::clone(&forwarder.queue);
        let take = || mem::take(&mut locked(&queue).text);
        let mut add = |chunk: &str| {
            forwarder.add(chunk.as_bytes());
            take()
        };

        assert_eq!(add("one"), "");
        assert_eq!(add("\n\x1b[32mtwo\x1b[0m\nthr"), "n0: one\nn0: two\n");
        let long = "x".repeat(MAX_LINE);
        assert_eq!(add(&long), format!("n0: thr{long}\n"));
        assert_eq!(add("crash"), "");

        forwarder.end_line();
        forwarder.end_line();
        assert_eq!(take(), "n0: crash\n");
    }
}
