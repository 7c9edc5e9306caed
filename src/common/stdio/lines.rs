//! Splitting a byte stream into lines.

use std::io::{self, BufRead, Read};

/// The maximum line length in bytes. Longer lines are dropped.
///
/// Most messages take a few hundred bytes. 16 MiB leaves room for a huge cluster's `topology`, or
/// a `delta` with a million values after a long partition.
pub const MAX_LINE: usize = 16 << 20;

/// The maximum number of bytes per read. A Linux pipe holds 64 KiB.
const READ_SIZE: usize = 64 << 10;

/// A line of input.
#[derive(Debug, PartialEq, Eq)]
pub enum Line<'a> {
    /// A line, without its line break.
    Complete(&'a [u8]),
    /// A line of more than [`MAX_LINE`] bytes, which was dropped.
    TooLong,
}

/// Splits a stream of bytes into lines.
#[derive(Debug, Default)]
pub struct Lines {
    buffer: Vec<u8>,
    /// Where reads land. It is kept, because clearing it anew would cost more than most reads.
    chunk: Vec<u8>,
    /// How much of `buffer` has been returned as lines.
    taken: usize,
    /// How much of `buffer` has been searched for a newline, so that a long line arriving in pieces
    /// is scanned only once.
    searched: usize,
    /// Whether the rest of an overlong line is being discarded.
    is_dropping: bool,
}

impl Lines {
    /// Reads once and returns the byte count. 0 means end of input, which also completes any
    /// unterminated last line.
    ///
    /// # Errors
    ///
    /// Errors from `source`. No input is lost.
    pub fn read_from(&mut self, source: &mut impl Read) -> io::Result<usize> {
        // Forget the lines that have been returned.
        self.buffer.drain(..self.taken);
        self.searched -= self.taken;
        self.taken = 0;

        if self.chunk.is_empty() {
            self.chunk = vec![0; READ_SIZE];
        }
        let count = source.read(&mut self.chunk)?;
        self.buffer.extend_from_slice(&self.chunk[..count]);

        let has_partial_line = self.is_dropping || !self.buffer.is_empty();
        if count == 0 && has_partial_line {
            self.buffer.push(b'\n');
        }
        Ok(count)
    }

    /// Takes the next complete line, if there is one.
    pub fn next_line(&mut self) -> Option<Line<'_>> {
        // This searches many bytes at a time, and cannot fail on a slice.
        let skipped = (&self.buffer[self.searched..]).skip_until(b'\n').ok()?;
        self.searched += skipped;

        let has_newline = skipped > 0 && self.buffer[self.searched - 1] == b'\n';
        if !has_newline {
            // Discard an overlong line as it arrives, so that it cannot exhaust memory.
            if self.is_dropping || self.buffer.len() - self.taken > MAX_LINE {
                self.is_dropping = true;
                self.taken = self.buffer.len();
            }
            return None;
        }

        let start = self.taken;
        let end = self.searched - 1;
        self.taken = self.searched;
        if self.is_dropping || end - start > MAX_LINE {
            self.is_dropping = false;
            return Some(Line::TooLong);
        }

        let line = &self.buffer[start..end];
        Some(Line::Complete(line.strip_suffix(b"\r").unwrap_or(line)))
    }

    /// The incomplete line buffered so far.
    pub fn partial_line(&self) -> &[u8] {
        &self.buffer[self.taken..]
    }
}
