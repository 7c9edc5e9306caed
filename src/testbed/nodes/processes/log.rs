//! Copies one node's stderr to its log.
//!
//! A line gets the time at which it is read. Waking for each one costs more than routing the
//! messages does, so a node that logs all the time is *batched*: it is read at intervals.

use std::fs::File;
use std::io::{self, ErrorKind, Read, Write};
use std::mem;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use crate::nodes::diagnosis::Diagnosis;
use crate::nodes::{NodeLog, locked};
use crate::support::terminal::strip_controls;
use hubcast::time::Instant;

/// Lines longer than this many bytes are split when forwarded to the testbed's stderr.
const MAX_LINE: usize = 64 << 10;

/// A log is batched if it has needed this many reads between two [reviews](Log::review).
const MANY_READS: usize = 8;

/// After a read of this many bytes, the node may have been waiting for room: a Mac's pipe starts
/// at 16 KiB. So its log is not batched for [`CHATTY_TIME`].
const LARGE_READ: usize = 15 << 10;
const CHATTY_TIME: Duration = Duration::from_secs(5);

/// What has been read from one process's stderr.
#[derive(Debug, Default)]
pub struct Stderr {
    pub diagnosis: Diagnosis,
    pub is_closed: bool,
}

/// A node's log, across restarts.
#[derive(Debug)]
pub struct Log {
    pub pipe: Option<File>,
    stderr: Arc<Mutex<Stderr>>,
    file: NodeLog,
    starts_line: bool,
    forwarded: Option<Lines>,
    pub is_batched: bool,
    /// How many reads there have been since the last review.
    reads: usize,
    chatty_until: Instant,
}

impl Log {
    /// With a `display_name`, lines also go to the testbed's stderr, prefixed with that name.
    pub fn new(file: NodeLog, display_name: Option<&str>) -> Log {
        Log {
            pipe: None,
            stderr: Arc::default(),
            file,
            starts_line: true,
            forwarded: display_name.map(Lines::new),
            is_batched: false,
            reads: 0,
            chatty_until: Instant::ZERO,
        }
    }

    /// Goes on with the `pipe` of the node's next process, whose findings go to `stderr`.
    pub fn follow(&mut self, pipe: File, stderr: Arc<Mutex<Stderr>>) {
        locked(&stderr)
            .diagnosis
            .inherit(&locked(&self.stderr).diagnosis);
        self.pipe = Some(pipe);
        self.stderr = stderr;
        self.starts_line = true;
    }

    /// Reads once, by way of `chunk`. Returns whether there was any text.
    pub fn read(&mut self, now: Instant, chunk: &mut [u8]) -> bool {
        let result = self.pipe.as_mut().map(|pipe| pipe.read(chunk));
        match &result {
            None => {}
            Some(Ok(count @ 1..)) => self.append(now, &chunk[..*count]),
            Some(Err(error)) if error.kind() == ErrorKind::WouldBlock => {}
            Some(_) => self.close(),
        }
        matches!(result, Some(Ok(1..)))
    }

    /// Ignores errors, because a full disk or a closed stderr must not stop the node.
    fn append(&mut self, now: Instant, text: &[u8]) {
        self.reads += 1;
        self.note_batching(now);
        if text.len() >= LARGE_READ {
            self.is_batched = false;
            self.chatty_until = now + CHATTY_TIME;
        }

        let _ = self.file.write(now, text, self.starts_line);
        self.starts_line = text.ends_with(b"\n");
        if let Some(forwarded) = &mut self.forwarded {
            let _ = io::stderr().write_all(&forwarded.add(text));
        }
        locked(&self.stderr).diagnosis.read_at(now, text);
    }

    fn close(&mut self) {
        self.flush();
        if let Some(forwarded) = &mut self.forwarded {
            let _ = io::stderr().write_all(&forwarded.end());
        }
        self.pipe = None;
        locked(&self.stderr).is_closed = true;
    }

    /// Writes out the lines that have been read.
    pub fn flush(&mut self) {
        let _ = self.file.flush();
    }

    /// Flushes the log, and decides whether to batch it from `now` on.
    pub fn review(&mut self, now: Instant) {
        self.flush();
        let reads = mem::take(&mut self.reads);
        self.is_batched = reads >= MANY_READS && now >= self.chatty_until;
        self.note_batching(now);
    }

    fn note_batching(&self, now: Instant) {
        if self.is_batched {
            let batched = &mut locked(&self.stderr).diagnosis.batched;
            *batched = Some((batched.map_or(now, |(first, _)| first), now));
        }
    }
}

/// Prefixes a node's lines with its name, and buffers partial ones so that they do not interleave
/// with other nodes' output.
#[derive(Debug)]
struct Lines {
    prefix: String,
    partial: Vec<u8>,
}

impl Lines {
    fn new(name: &str) -> Lines {
        Lines {
            prefix: format!("{name}: "),
            partial: Vec::new(),
        }
    }

    /// Adds a chunk of output and returns the lines that it completes.
    fn add(&mut self, chunk: &[u8]) -> Vec<u8> {
        let mut complete = Vec::with_capacity(2 * chunk.len());
        for part in chunk.split_inclusive(|&byte| byte == b'\n') {
            self.partial.extend_from_slice(part);
            if part.ends_with(b"\n") {
                complete.extend_from_slice(self.prefix.as_bytes());
                complete.extend(strip_controls(&String::from_utf8_lossy(&self.partial)).bytes());
                self.partial.clear();
            } else if self.partial.len() > MAX_LINE {
                complete.append(&mut self.end());
            }
        }
        complete
    }

    /// Terminates and returns the partial line, if any.
    fn end(&mut self) -> Vec<u8> {
        if self.partial.is_empty() {
            Vec::new()
        } else {
            self.add(b"\n")
        }
    }
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::path::Path;

    use super::*;
    use crate::nodes::diagnosis::ProcessState;
    use crate::nodes::log_path;
    use crate::test_text::Text;
    use crate::tests::in_scratch_dir;

    fn open(dir: &Path) -> Log {
        fs::create_dir_all(dir.join("node-logs")).unwrap();
        Log::new(NodeLog::open(dir, "n0").unwrap(), None)
    }

    #[test]
    fn only_frequent_small_writes_are_batched() {
        in_scratch_dir(|dir| {
            let mut log = open(dir);
            let mut is_batched_after = |second: u64, writes, size| {
                let now = Instant::from_millis(second * 1000);
                (0..writes).for_each(|_| log.append(now, &vec![b'x'; size]));
                log.review(now);
                log.is_batched
            };
            assert!(!is_batched_after(0, 3, 100));
            assert!(is_batched_after(1, 30, 100));
            assert!(!is_batched_after(2, 30, 16 << 10));
            assert!(!is_batched_after(3, 30, 100));
            assert!(is_batched_after(9, 30, 100));
            assert!(!is_batched_after(10, 1, 100));
            assert!(!is_batched_after(11, 1, 100));

            // The period outlasts a restart.
            log.follow(File::open("/dev/null").unwrap(), Arc::default());
            let period = [1000, 10_000].map(Instant::from_millis);
            assert_eq!(locked(&log.stderr).diagnosis.batched, Some(period.into()));
        });
    }

    #[test]
    #[ignore = "slow: ./run.sh test-long"]
    fn the_tail_of_a_huge_log_is_kept_on_disk_and_in_memory() {
        in_scratch_dir(|dir| {
            let mut log = open(dir);
            let flood = format!("{}\n", "word".repeat(250)).repeat(1 << 15) + "panic: the end\n";
            for chunk in flood.as_bytes().chunks(MAX_LINE) {
                log.append(Instant::ZERO, chunk);
            }
            log.close();

            let text = fs::read(log_path(dir, "n0")).unwrap();
            assert!(text.len() <= 16 << 20);
            assert!(text.ends_with(&flood.as_bytes()[flood.len() - MAX_LINE..]));
            let quoted = locked(&log.stderr)
                .diagnosis
                .describe_last_lines(ProcessState::Ended);
            quoted.assert_starts_with("; panic: the end\n");
        });
    }

    #[test]
    fn forwarded_lines_are_whole_and_prefixed_with_the_node() {
        let mut lines = Lines::new("n0");
        let mut add = |chunk: &str| String::from_utf8(lines.add(chunk.as_bytes())).unwrap();
        assert_eq!(add("one"), "");
        assert_eq!(add("\n\x1b[32mtwo\x1b[0m\nthr"), "n0: one\nn0: two\n");
        let long = "x".repeat(MAX_LINE);
        assert_eq!(add(&long), format!("n0: thr{long}\n"));
        assert_eq!(add("crash"), "");
        assert_eq!(lines.end(), b"n0: crash\n");
        assert_eq!(lines.end(), b"");
    }
}
