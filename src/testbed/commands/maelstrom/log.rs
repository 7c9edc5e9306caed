//! Shows what `--log-stderr`, `--log-net-send` and `--log-net-recv` make Maelstrom log.

use std::fs::File;
use std::io::{self, BufRead, BufReader};
use std::path::Path;

use crate::support::output::write_stderr;
use crate::support::terminal::strip_controls;

/// Follows Maelstrom's log as it grows.
pub struct Follower {
    file: BufReader<File>,
    /// The part of the next line that has been written so far.
    line: Vec<u8>,
}

impl Follower {
    pub fn open(path: &Path) -> io::Result<Follower> {
        Ok(Follower {
            file: BufReader::new(File::open(path)?),
            line: Vec::new(),
        })
    }

    /// Copies any new lines about the nodes' stderr or messages to stderr.
    pub fn show_new_lines(&mut self) {
        while self.file.read_until(b'\n', &mut self.line).is_ok() && self.line.ends_with(b"\n") {
            if let Some(text) = shorten(String::from_utf8_lossy(&self.line).trim_end()) {
                write_stderr(&(strip_controls(&text) + "\n"));
            }
            self.line.clear();
        }
    }
}

/// Strips the logger's prefix from a line that one of the options asked for.
fn shorten(line: &str) -> Option<String> {
    let (_, entry) = line.split_once("] ")?;
    if let Some((node, text)) = entry.split_once(" stderr - maelstrom.process ") {
        return Some(format!("{node}: {text}"));
    }

    let (_, event) = entry.split_once(" - maelstrom.net :")?;
    let (direction, message) = event.split_once(' ')?;
    Some(format!("net: {direction} {}", super::edn::parse(message)?))
}
