//! A node's log: its stderr output, plus an index of timestamps.
//!
//! `n0.log` contains only the node's own output, so `jq` can read JSON logs. The exception is a log
//! that outgrows [`MAX_LOG`]: its middle is replaced by a line saying how much was omitted.
//!
//! The index is `n0.times`. Each of its lines is an [`Entry`]: a byte offset in the log (`start`),
//! and the time at which the output from there on was written.

mod reader;

use std::fmt;
use std::fs::File;
use std::io::{self, BufRead, BufReader, BufWriter, Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};

use hubcast::time::Instant;

use crate::support::own_files;
pub use reader::{is_log_truncated, read_log, read_log_since};

/// The maximum combined size of a log and its index, in bytes.
const MAX_LOG: u64 = 16 << 20;

/// The number of bytes between entries within a long line, so that it can be read and truncated in
/// parts.
const MAX_LINE: u64 = 64 << 10;

/// The path of a node's log in a run's directory.
pub fn log_path(dir: &Path, node: &str) -> PathBuf {
    dir.join("node-logs").join(format!("{node}.log"))
}

/// How the notes start that stand for the part of a log that we left out.
pub const GAP_NOTE: &str = "[log truncated: ";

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

    /// Whether it points at the line that replaces the middle of a truncated log.
    fn is_gap(&self) -> bool {
        self.omitted > 0
    }
}

impl fmt::Display for Entry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.start, self.at.as_micros())?;
        if self.is_gap() {
            write!(f, " {}", self.omitted)?;
        }
        writeln!(f)
    }
}

/// An entry that has been read from the index.
struct StoredEntry {
    /// Its byte offset in the index.
    position: u64,
    entry: Entry,
}

impl StoredEntry {
    /// How many bytes come before it in the log and the index together. The limit covers both.
    fn bytes_before(&self) -> u64 {
        self.position + self.entry.start
    }
}

/// Reads a log's index, up to the first line that is not an entry.
fn read_entries(log: &Path) -> impl Iterator<Item = StoredEntry> + use<> {
    let mut bytes_read = 0;
    File::open(log.with_extension("times"))
        .into_iter()
        .flat_map(|file| BufReader::new(file).lines())
        .map_while(move |line| {
            let line = line.ok()?;
            let position = bytes_read;
            bytes_read += line.len() as u64 + 1;
            let entry = Entry::parse(&line)?;
            Some(StoredEntry { position, entry })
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
        let open = |extension: &str| {
            let path = own_files::claim(dir, &format!("node-logs/{node}.{extension}"))?;
            File::options().append(true).create(true).open(path)
        };
        let (text, times) = (open("log")?, open("times")?);
        Ok(NodeLog {
            path: log_path(dir, node),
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
        // A line has the time of its first byte. So the chunk's entry points at the first line that
        // starts in it, and a chunk in the middle of a line has none, unless that line is long.
        let is_entry_due = starts_line || self.since_entry >= MAX_LINE;
        let offset = if is_entry_due { 0 } else { skip_line(chunk) };
        self.since_entry += chunk.len() as u64;
        if offset < chunk.len() {
            self.add_entry(self.text_length + offset as u64, now)?;
            self.since_entry = (chunk.len() - offset) as u64;
        }

        self.text.write_all(chunk)?;
        self.text_length += chunk.len() as u64;

        if self.text_length + self.times_length > self.limit {
            self.truncate()?;
        }
        Ok(())
    }

    /// Notes in the index that the log from byte `start` on was written at this time.
    fn add_entry(&mut self, start: u64, at: Instant) -> io::Result<()> {
        let entry = Entry {
            start,
            at,
            omitted: 0,
        };
        let line = entry.to_string();
        self.times.write_all(line.as_bytes())?;
        self.times_length += line.len() as u64;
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
        let Some(truncation) = self.plan_truncation() else {
            return Ok(());
        };

        let omitted = truncation.gap.omitted;
        let marker = format!("{GAP_NOTE}{omitted} bytes omitted here]\n");
        self.truncate_text(&truncation, &marker)?;
        self.truncate_index(&truncation, &marker)
    }

    /// Decides which part of an oversized log to remove. The *head* and the *tail* are kept, and
    /// each is about a quarter of the size limit, which covers the log and its index together. The
    /// *gap* between them will be replaced by a marker line that says how many bytes were omitted.
    ///
    /// The log is only cut where an index entry starts. Returns `None` if no entries are suitable.
    fn plan_truncation(&self) -> Option<Truncation> {
        let quarter = self.limit / 4;
        let total = self.text_length + self.times_length;
        let mut entries = read_entries(&self.path).peekable();

        // The gap starts after the first quarter. If an earlier truncation has left a gap, that gap
        // is extended instead.
        let head_end = entries.find(|it| it.entry.is_gap() || it.bytes_before() >= quarter)?;
        let mut gap = head_end.entry;
        // Only the node's own output counts as omitted, so the count skips an earlier marker line.
        let omitted_from = match entries.peek() {
            Some(after_marker) if gap.is_gap() => after_marker.entry.start,
            _ => gap.start,
        };

        let tail: Vec<Entry> = entries
            .filter(|it| it.bytes_before() + quarter >= total)
            .map(|it| it.entry)
            .collect();
        let tail_start = tail.first()?.start;
        gap.omitted += tail_start - omitted_from;

        Some(Truncation {
            gap,
            gap_position: head_end.position,
            tail,
            tail_start,
        })
    }

    /// Overwrites the middle of the log with the marker and the tail.
    fn truncate_text(&mut self, truncation: &Truncation, marker: &str) -> io::Result<()> {
        let mut source = File::open(&self.path)?;
        source.seek(SeekFrom::Start(truncation.tail_start))?;
        let mut tail = source.take(self.text_length - truncation.tail_start);

        let mut target = File::options().write(true).open(&self.path)?;
        target.seek(SeekFrom::Start(truncation.gap.start))?;
        target.write_all(marker.as_bytes())?;
        io::copy(&mut tail, &mut target)?;

        self.text_length = target.stream_position()?;
        target.set_len(self.text_length)
    }

    /// Rewrites the index from the gap on, with the tail's entries pointing at their new places.
    fn truncate_index(&mut self, truncation: &Truncation, marker: &str) -> io::Result<()> {
        self.times.get_ref().set_len(truncation.gap_position)?;
        write!(self.times, "{}", truncation.gap)?;

        let new_tail_start = truncation.gap.start + marker.len() as u64;
        for &entry in &truncation.tail {
            let start = new_tail_start + (entry.start - truncation.tail_start);
            write!(self.times, "{}", Entry { start, ..entry })?;
        }

        self.times.flush()?;
        self.times_length = self.times.get_ref().metadata()?.len();
        Ok(())
    }
}

/// How a log is shortened to its head, a line that marks the gap, and its tail.
struct Truncation {
    /// The entry for the marker, which starts where the head ends.
    gap: Entry,
    /// The byte offset of that entry in the index.
    gap_position: u64,
    /// The tail's entries, and its byte offset in the log, before it is moved.
    tail: Vec<Entry>,
    tail_start: u64,
}

/// The offset after the chunk's first newline, or its length if it has none.
fn skip_line(chunk: &[u8]) -> usize {
    let newline = chunk.iter().position(|&byte| byte == b'\n');
    newline.map_or(chunk.len(), |at| at + 1)
}

#[cfg(test)]
mod tests;
