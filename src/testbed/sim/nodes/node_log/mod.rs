//! A node's log: its stderr output, plus an index of timestamps.
//!
//! `n0.log` contains only the node's own output, so `jq` can read JSON logs. The exception is a log
//! that outgrows [`MAX_LOG`]: its middle is replaced by a line saying how much was omitted.
//!
//! Each line of `n0.times` is an [`Entry`].

mod reader;

use std::fmt;
use std::fs::File;
use std::io::{self, BufRead, BufReader, BufWriter, Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};

use hubcast::time::Instant;
pub use reader::{log_warnings, read_log, read_log_since};

/// The maximum combined size of a log and its index, in bytes.
const MAX_LOG: u64 = 16 << 20;

/// The number of bytes between entries within a long line, so that it can be read and truncated in
/// parts.
const MAX_LINE: u64 = 64 << 10;

/// The path of a node's log in a run's directory.
pub fn log_path(dir: &Path, node: &str) -> PathBuf {
    dir.join("node-logs").join(format!("{node}.log"))
}

/// The timestamp for all lines from one offset up to the next entry.
#[derive(Clone, Copy, Debug)]
struct Entry {
    /// The byte offset in the log.
    start: u64,
    /// The time since the run began, written in microseconds.
    at: Instant,
    /// The number of bytes omitted, if this entry marks a gap. Otherwise 0, which is not written.
    omitted: u64,
}

impl Entry {
    fn parse(line: &str) -> Option<Entry> {
        let mut numbers = line.split(' ').map(|number| number.parse().ok());
        Some(Entry {
            start: numbers.next()??,
            at: Instant::from_micros(numbers.next()??),
            omitted: numbers.next().unwrap_or(Some(0))?,
        })
    }
}

impl fmt::Display for Entry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.start, self.at.as_micros())?;
        if self.omitted > 0 {
            write!(f, " {}", self.omitted)?;
        }
        writeln!(f)
    }
}

/// Reads a log's index entries, along with their offsets in the index.
fn read_entries(log: &Path) -> impl Iterator<Item = (u64, Entry)> + use<> {
    let mut next = 0;
    File::open(log.with_extension("times"))
        .into_iter()
        .flat_map(|file| BufReader::new(file).lines())
        .map_while(move |line| {
            let (line, position) = (line.ok()?, next);
            next += line.len() as u64 + 1;
            Some((position, Entry::parse(&line)?))
        })
}

/// A log open for writing.
#[derive(Debug)]
pub struct NodeLog {
    path: PathBuf,
    text: BufWriter<File>,
    times: BufWriter<File>,
    /// The sizes of the two files, in bytes.
    text_length: u64,
    times_length: u64,
    /// Bytes written since the last entry.
    since_entry: u64,
    limit: u64,
}

impl NodeLog {
    /// Opens a node's log for appending.
    ///
    /// # Errors
    ///
    /// If an I/O operation fails.
    pub fn open(dir: &Path, node: &str) -> io::Result<NodeLog> {
        let path = log_path(dir, node);
        let open = |path: &Path| File::options().append(true).create(true).open(path);
        let (text, times) = (open(&path)?, open(&path.with_extension("times"))?);
        Ok(NodeLog {
            path,
            text_length: text.metadata()?.len(),
            times_length: times.metadata()?.len(),
            text: BufWriter::new(text),
            times: BufWriter::new(times),
            since_entry: 0,
            limit: MAX_LOG,
        })
    }

    /// Appends a chunk of output. `starts_line` is true if it starts a line.
    ///
    /// # Errors
    ///
    /// If an I/O operation fails.
    pub fn write(&mut self, now: Instant, chunk: &[u8], starts_line: bool) -> io::Result<()> {
        let first_line = if starts_line || self.since_entry >= MAX_LINE {
            Some(0)
        } else {
            chunk
                .iter()
                .position(|&byte| byte == b'\n')
                .map(|end| end + 1)
        };
        self.since_entry += chunk.len() as u64;
        if let Some(offset) = first_line.filter(|&offset| offset < chunk.len()) {
            let start = self.text_length + offset as u64;
            let entry = Entry {
                start,
                at: now,
                omitted: 0,
            }
            .to_string();
            self.times.write_all(entry.as_bytes())?;
            self.times_length += entry.len() as u64;
            self.since_entry = (chunk.len() - offset) as u64;
        }
        self.text.write_all(chunk)?;
        self.text_length += chunk.len() as u64;
        if self.text_length + self.times_length > self.limit {
            self.truncate()?;
        }
        Ok(())
    }

    /// Flushes the log and its index.
    ///
    /// # Errors
    ///
    /// If an I/O operation fails.
    pub fn flush(&mut self) -> io::Result<()> {
        self.times.flush()?;
        self.text.flush()
    }

    /// Keeps a quarter of the limit at each end and removes the rest. This is done in place, so the
    /// node's latest lines are on disk no matter how the run ends.
    fn truncate(&mut self) -> io::Result<()> {
        self.flush()?;
        let kept = self.limit / 4;
        let total = self.text_length + self.times_length;
        let mut entries = read_entries(&self.path).peekable();

        // The gap starts after the first quarter; if there is already one, extend it. The limit
        // covers both files, so an entry's `position` in the index adds to its `start` in the log.
        let gap =
            entries.find(|(position, entry)| entry.omitted > 0 || position + entry.start >= kept);
        let Some((position, gap)) = gap else {
            return Ok(());
        };
        let omitted_from = match entries.peek() {
            Some((_, after_marker)) if gap.omitted > 0 => after_marker.start,
            _ => gap.start,
        };

        let tail: Vec<Entry> = entries
            .filter(|(position, entry)| position + entry.start + kept >= total)
            .map(|(_, entry)| entry)
            .collect();
        let Some(tail_start) = tail.first().map(|entry| entry.start) else {
            return Ok(());
        };
        let omitted = gap.omitted + tail_start - omitted_from;
        let marker = format!("[log truncated: {omitted} bytes omitted here]\n");

        // In the log, overwrite the middle with the marker and the tail.
        let mut source = File::open(&self.path)?;
        source.seek(SeekFrom::Start(tail_start))?;
        let mut target = File::options().write(true).open(&self.path)?;
        target.seek(SeekFrom::Start(gap.start))?;
        target.write_all(marker.as_bytes())?;
        io::copy(&mut source.take(self.text_length - tail_start), &mut target)?;
        self.text_length = target.stream_position()?;
        target.set_len(self.text_length)?;

        // In the index, point the tail's entries at their new places.
        self.times.get_ref().set_len(position)?;
        write!(self.times, "{}", Entry { omitted, ..gap })?;
        for entry in tail {
            let start = gap.start + marker.len() as u64 + (entry.start - tail_start);
            write!(self.times, "{}", Entry { start, ..entry })?;
        }
        self.times.flush()?;
        self.times_length = self.times.get_ref().metadata()?.len();
        Ok(())
    }
}

#[cfg(test)]
mod tests;
