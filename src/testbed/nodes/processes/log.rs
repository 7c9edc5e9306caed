//! Copies one node's stderr to its log. A line gets the time at which it is read.

use std::fs::File;
use std::io::{ErrorKind, Read};
use std::sync::{Arc, Mutex};

use super::forwarder::Forwarder;
use crate::nodes::diagnosis::Diagnosis;
use crate::nodes::{NodeLog, locked};
use hubcast::time::Instant;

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
    forwarder: Option<Forwarder>,
}

impl Log {
    /// With a `forwarder`, lines also go to the testbed's stderr.
    pub fn new(file: NodeLog, forwarder: Option<Forwarder>) -> Log {
        Log {
            pipe: None,
            stderr: Arc::default(),
            file,
            starts_line: true,
            forwarder,
        }
    }

    /// Goes on with the `pipe` of the node's next process, whose findings go to `stderr`.
    pub fn follow(&mut self, pipe: File, stderr: Arc<Mutex<Stderr>>) {
        self.close();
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

    /// Ignores errors, because a full disk must not stop the node.
    fn append(&mut self, now: Instant, text: &[u8]) {
        let _ = self.file.write(now, text, self.starts_line);
        self.starts_line = text.ends_with(b"\n");
        if let Some(forwarder) = &mut self.forwarder {
            forwarder.add(text);
        }
        locked(&self.stderr).diagnosis.read_at(now, text);
    }

    /// Stops reading the current process's stderr.
    pub fn close(&mut self) {
        self.flush();
        if let Some(forwarder) = &mut self.forwarder {
            forwarder.end_line();
        }
        self.pipe = None;
        locked(&self.stderr).is_closed = true;
    }

    /// Writes out the lines that have been read.
    pub fn flush(&mut self) {
        let _ = self.file.flush();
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

    const CHUNK: usize = 64 << 10;

    fn open(dir: &Path) -> Log {
        fs::create_dir_all(dir.join("node-logs")).unwrap();
        Log::new(NodeLog::open(dir, "n0").unwrap(), None)
    }

    #[test]
    #[ignore = "slow: ./run.sh test-long"]
    fn the_tail_of_a_huge_log_is_kept_on_disk_and_in_memory() {
        in_scratch_dir(|dir| {
            let mut log = open(dir);
            let flood = format!("{}\n", "word".repeat(250)).repeat(1 << 15) + "panic: the end\n";
            for chunk in flood.as_bytes().chunks(CHUNK) {
                log.append(Instant::ZERO, chunk);
            }
            log.close();

            let text = fs::read(log_path(dir, "n0")).unwrap();
            assert!(text.len() <= 16 << 20);
            assert!(text.ends_with(&flood.as_bytes()[flood.len() - CHUNK..]));
            let quoted = locked(&log.stderr)
                .diagnosis
                .describe_last_lines(ProcessState::Ended);
            quoted.assert_starts_with("; panic: the end\n");
        });
    }
}
