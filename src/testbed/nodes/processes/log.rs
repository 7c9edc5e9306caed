//! Copies a node's stderr to its log.

use std::io::{self, ErrorKind, Read, Write};
use std::sync::Mutex;

use crate::nodes::{NodeLog, locked};
use crate::terminal::strip_controls;
use hubcast::time::Instant;

/// How much of a node's stderr is read at once. Unit: bytes. It is the size of a Linux pipe.
const READ_SIZE: usize = 64 << 10;

/// How much of the end of a node's stderr is kept in memory for that. Unit: bytes. Ten lines of a
/// stack trace take 1 kB.
pub const MAX_LAST: usize = 16 << 10;

/// The maximum length of a line on the testbed's stderr. A longer one is divided. Unit: bytes.
const MAX_LINE: usize = 64 << 10;

/// The log of a node: a copy of its stderr.
#[derive(Debug)]
pub struct Log {
    pub file: NodeLog,
    pub run_began: std::time::Instant,
    /// The node's name if its lines also go to the testbed's stderr, with this name before each.
    pub shown_as: Option<String>,
}

impl Log {
    /// Copies a node's stderr to the log until it is closed.
    /// `stderr_end` always has the last [`MAX_LAST`] bytes.
    pub fn copy_from(&mut self, mut stderr: impl Read, stderr_end: &Mutex<Vec<u8>>) {
        let mut piece = vec![0; READ_SIZE];
        let mut is_new = true;
        let mut shown = self.shown_as.take().map(|name| Lines::new(&name));
        loop {
            let count = match stderr.read(&mut piece) {
                Err(error) if error.kind() == ErrorKind::Interrupted => continue,
                Ok(0) | Err(_) => break,
                Ok(count) => count,
            };
            let text = &piece[..count];
            // Errors are ignored: a full disk, or the testbed's closed stderr, must not stop the
            // node.
            let now = Instant::ZERO + self.run_began.elapsed();
            let _ = self.file.write(now, text, is_new);
            let _ = self.file.flush();
            if let Some(shown) = &mut shown {
                let _ = io::stderr().write_all(&shown.add(text));
            }
            is_new = text.ends_with(b"\n");
            let mut last = locked(stderr_end);
            last.extend_from_slice(&text[count.saturating_sub(MAX_LAST)..]);
            let extra = last.len().saturating_sub(MAX_LAST);
            last.drain(..extra);
        }
        if let Some(shown) = &mut shown {
            let _ = io::stderr().write_all(&shown.end());
        }
    }
}

/// The lines of a node for a reader who sees those of all nodes. Each has the node's name before it,
/// and is written as a whole, because the other nodes write at the same time.
#[derive(Debug)]
struct Lines {
    head: String,
    /// The beginning of a line whose end is still missing.
    begun: Vec<u8>,
}

impl Lines {
    fn new(name: &str) -> Lines {
        Lines {
            head: format!("{name}: "),
            begun: Vec::new(),
        }
    }

    /// Adds a piece of the node's text. Returns the lines that are complete now.
    fn add(&mut self, piece: &[u8]) -> Vec<u8> {
        let mut complete = Vec::with_capacity(2 * piece.len());
        for part in piece.split_inclusive(|&byte| byte == b'\n') {
            self.begun.extend_from_slice(part);
            if part.ends_with(b"\n") {
                complete.extend_from_slice(self.head.as_bytes());
                complete.extend(strip_controls(&String::from_utf8_lossy(&self.begun)).bytes());
                self.begun.clear();
            } else if self.begun.len() > MAX_LINE {
                complete.append(&mut self.end());
            }
        }
        complete
    }

    /// Ends the line that has begun, and returns it.
    fn end(&mut self) -> Vec<u8> {
        match self.begun.is_empty() {
            true => Vec::new(),
            false => self.add(b"\n"),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use crate::nodes::log_path;
    use crate::tests::in_scratch_folder;

    #[test]
    fn a_flood_keeps_its_end_on_disk_and_in_memory() {
        in_scratch_folder(|folder| {
            fs::create_dir_all(folder.join("node-logs")).expect("a folder");
            let mut log = Log {
                file: NodeLog::open(folder, "n0").expect("a log"),
                run_began: std::time::Instant::now(),
                shown_as: None,
            };
            let flood = "many words\n".repeat(3 << 20) + "panic: the end\n";
            let last = Mutex::default();
            log.copy_from(flood.as_bytes(), &last);
            let text = fs::read(log_path(folder, "n0")).expect("a log");
            assert!(text.len() <= 16 << 20);
            let end = &flood.as_bytes()[flood.len() - MAX_LAST..];
            assert!(text.ends_with(end) && *locked(&last) == end);
        });
    }

    #[test]
    fn the_lines_of_several_nodes_are_shown_as_a_whole_with_the_nodes_name() {
        let mut lines = Lines::new("n0");
        let mut add = |piece: &str| String::from_utf8(lines.add(piece.as_bytes())).expect("text");
        assert_eq!(add("one"), "");
        assert_eq!(add("\n\x1b[32mtwo\x1b[0m\nthr"), "n0: one\nn0: two\n");
        let long = "x".repeat(MAX_LINE);
        assert_eq!(add(&long), format!("n0: thr{long}\n"));
        assert_eq!(add("crash"), "");
        assert_eq!(lines.end(), b"n0: crash\n");
        assert_eq!(lines.end(), b"");
    }
}
