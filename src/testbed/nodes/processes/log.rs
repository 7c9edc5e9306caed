//! Copies a node's stderr to its log.

use std::io::{self, ErrorKind, Read, Write};
use std::sync::Mutex;

use crate::nodes::diagnosis::Diagnosis;
use crate::nodes::{NodeLog, locked};
use crate::support::terminal::strip_controls;
use hubcast::time::Instant;

/// Bytes per read: the capacity of a Linux pipe.
const READ_SIZE: usize = 64 << 10;

/// Lines longer than this many bytes are split when forwarded to the testbed's stderr.
const MAX_LINE: usize = 64 << 10;

#[derive(Debug)]
pub struct StderrSink {
    pub file: NodeLog,
    pub run_start: std::time::Instant,
    /// If set, lines also go to the testbed's stderr, prefixed with this name.
    pub display_name: Option<String>,
}

impl StderrSink {
    /// Copies a node's stderr to the log until EOF, and passes it to `diagnosis`.
    pub fn copy_from(&mut self, mut stderr: impl Read, diagnosis: &Mutex<Diagnosis>) {
        let mut chunk = vec![0; READ_SIZE];
        let mut starts_line = true;
        let mut forwarded = self.display_name.take().map(|name| Lines::new(&name));
        loop {
            let count = match stderr.read(&mut chunk) {
                Err(error) if error.kind() == ErrorKind::Interrupted => continue,
                Ok(0) | Err(_) => break,
                Ok(count) => count,
            };
            let text = &chunk[..count];
            // Ignore errors: a full disk or a closed stderr must not stop the node.
            let now = Instant::ZERO + self.run_start.elapsed();
            let _ = self.file.write(now, text, starts_line);
            let _ = self.file.flush();
            if let Some(forwarded) = &mut forwarded {
                let _ = io::stderr().write_all(&forwarded.add(text));
            }
            starts_line = text.ends_with(b"\n");
            locked(diagnosis).read_at(now, text);
        }
        if let Some(forwarded) = &mut forwarded {
            let _ = io::stderr().write_all(&forwarded.end());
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

    use super::*;
    use crate::nodes::diagnosis::ProcessState;
    use crate::nodes::log_path;
    use crate::test_text::Text;
    use crate::tests::in_scratch_dir;

    #[test]
    #[ignore = "slow: ./run.sh test-long"]
    fn the_tail_of_a_huge_log_is_kept_on_disk_and_in_memory() {
        in_scratch_dir(|dir| {
            fs::create_dir_all(dir.join("node-logs")).unwrap();
            let mut log = StderrSink {
                file: NodeLog::open(dir, "n0").unwrap(),
                run_start: std::time::Instant::now(),
                display_name: None,
            };
            let flood = format!("{}\n", "word".repeat(250)).repeat(1 << 15) + "panic: the end\n";
            let last = Mutex::default();
            log.copy_from(flood.as_bytes(), &last);
            let text = fs::read(log_path(dir, "n0")).unwrap();
            assert!(text.len() <= 16 << 20);
            assert!(text.ends_with(&flood.as_bytes()[flood.len() - READ_SIZE..]));
            let quoted = locked(&last).describe_last_lines(ProcessState::Ended);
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
