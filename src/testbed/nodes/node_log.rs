//! The log of a node: exactly what the node has written, and beside it the time of each line.
//!
//! `n0.log` has no other text, so `jq` can read a log in JSON. `n0.times` has a line for each line of
//! the log: the position of its first byte, and the time since the beginning of the run. Units: bytes
//! and microseconds.

use crate::terminal::strip_controls;
use std::fmt::Write as _;
use std::fs::{self, File};
use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};

use hubcast::time::Instant;

/// The path of a node's log, in the folder of its run.
pub fn log_path(folder: &Path, node: &str) -> PathBuf {
    folder.join("node-logs").join(format!("{node}.log"))
}

/// A log that is being written.
#[derive(Debug)]
pub struct NodeLog<W> {
    pub text: W,
    pub times: W,
    /// The length of the text so far. Unit: bytes.
    pub length: u64,
}

impl NodeLog<BufWriter<File>> {
    /// Opens the log of a node. If it exists, the new lines follow the present ones.
    ///
    /// # Errors
    ///
    /// An error of the file system.
    pub fn open(folder: &Path, node: &str) -> io::Result<NodeLog<BufWriter<File>>> {
        let path = log_path(folder, node);
        let open = |path| File::options().append(true).create(true).open(path);
        let text = open(path.clone())?;
        Ok(NodeLog {
            length: text.metadata()?.len(),
            text: BufWriter::new(text),
            times: BufWriter::new(open(path.with_extension("times"))?),
        })
    }
}

impl<W: Write> NodeLog<W> {
    /// Writes a piece of the node's text. `is_new` is whether it starts with a new line.
    ///
    /// # Errors
    ///
    /// An error of the file system.
    pub fn write(&mut self, now: Instant, piece: &[u8], is_new: bool) -> io::Result<()> {
        let mut times = String::new();
        for (index, line) in piece.split_inclusive(|&byte| byte == b'\n').enumerate() {
            if is_new || index > 0 {
                let _ = writeln!(times, "{} {}", self.length, now.as_micros());
            }
            self.length += line.len() as u64;
        }
        self.times.write_all(times.as_bytes())?;
        self.text.write_all(piece)
    }

    /// Writes everything that is still in memory.
    ///
    /// # Errors
    ///
    /// An error of the file system.
    pub fn flush(&mut self) -> io::Result<()> {
        self.times.flush()?;
        self.text.flush()
    }
}

/// Reads the log of a node: the time and the text of each line. A node that did not start has none.
pub fn read_log(folder: &Path, node: &str) -> Vec<(Instant, String)> {
    let path = log_path(folder, node);
    let text = fs::read(&path).unwrap_or_default();
    let times = fs::read_to_string(path.with_extension("times")).unwrap_or_default();
    let starts = times.lines().filter_map(|line| {
        let (start, micros) = line.split_once(' ')?;
        Some((start.parse().ok()?, micros.parse().ok()?))
    });
    let starts: Vec<(usize, u64)> = starts.collect();
    let ends = starts.iter().skip(1).map(|(start, _)| *start);
    let lines = starts.iter().zip(ends.chain([text.len()]));
    let lines = lines.filter_map(|((start, micros), end)| {
        let line = String::from_utf8_lossy(text.get(*start..end)?);
        let line = strip_controls(line.trim_end_matches(['\r', '\n']));
        Some((Instant::from_micros(*micros), line))
    });
    lines.collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::recording::writer::in_scratch_folder;

    #[test]
    fn a_log_has_only_the_nodes_text_and_each_line_keeps_its_time_after_a_restart() {
        in_scratch_folder(|folder| {
            fs::create_dir_all(folder.join("node-logs")).expect("a folder");
            let at = Instant::from_micros;
            let write = |pieces: &[(u64, &str, bool)]| {
                let mut log = NodeLog::open(folder, "n0").expect("a log");
                for (time, piece, is_new) in pieces {
                    log.write(at(*time), piece.as_bytes(), *is_new)
                        .expect("a disk");
                }
                log.flush().expect("a disk");
            };
            write(&[
                (5, "{\"a\":1}\ntw", true),
                (6, "o\n", false),
                (7, "killed in a", true),
            ]);
            write(&[(9, "again\n", true)]);
            let text = fs::read_to_string(log_path(folder, "n0")).expect("text");
            assert_eq!(text, "{\"a\":1}\ntwo\nkilled in aagain\n");
            let expected = [
                (5, "{\"a\":1}"),
                (5, "two"),
                (7, "killed in a"),
                (9, "again"),
            ];
            let expected = expected.map(|(time, line)| (at(time), line.to_owned()));
            assert_eq!(read_log(folder, "n0"), expected);
            assert_eq!(read_log(folder, "n1"), []);
        });
    }
}
