//! Reads a recording file line by line, so memory use is independent of its size.
//!
//! The file may still be growing, or end mid-line. Unreadable lines are skipped.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Read};
use std::os::unix::fs::FileExt;
use std::path::Path;

use hubcast::json::Json;
use hubcast::time::Instant;

use super::event::RunEvent;

/// The maximum nesting depth: Maelstrom's limit for a message, plus one for the event.
const MAX_DEPTH: usize = 1001;

/// The text before an event's timestamp.
const TIME: &str = "{\"t\":";

/// `messages.jsonl` or `history.jsonl`, ignoring anything appended after it was opened. It stays
/// readable after its directory is deleted.
#[derive(Debug)]
pub struct Stream {
    file: File,
    length: u64,
}

/// A line's byte range in its file.
#[derive(Clone, Copy, Debug)]
pub struct Span {
    pub offset: u64,
    length: usize,
}

/// A line from a file, including any newline.
#[derive(Debug)]
pub struct Line {
    pub span: Span,
    pub text: Vec<u8>,
}

/// An event, and where it was found.
#[derive(Debug)]
pub struct Entry<'a> {
    /// The zero-based line number.
    pub index: u64,
    pub span: Span,
    /// The time since the run began.
    pub time: Instant,
    pub event: RunEvent<'a, &'a Json<'a>>,
}

/// A position in a file. Each reader has its own.
struct Cursor<'a> {
    file: &'a File,
    offset: u64,
}

impl Read for Cursor<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.file.read_at(buffer, self.offset)?;
        self.offset += count as u64;
        Ok(count)
    }
}

impl Stream {
    /// Opens a recording file.
    ///
    /// # Errors
    ///
    /// If an I/O operation fails.
    pub fn open(path: &Path) -> io::Result<Stream> {
        let file = File::open(path)?;
        let length = file.metadata()?.len();
        Ok(Stream { file, length })
    }

    /// The file's size in bytes.
    pub fn size(&self) -> u64 {
        self.length
    }

    /// Ignores the file from the first line that is at least as late as `end`.
    pub fn end_before(&mut self, end: Instant) {
        let mut lines = self.lines(0).map_while(Result::ok);
        let first_ignored = lines.find(|line| line.time() >= Some(end));
        drop(lines);
        self.length = first_ignored.map_or(self.length, |line| line.span.offset);
    }

    /// The raw lines from `offset` onwards. Reports embed them verbatim.
    pub fn lines(&self, mut offset: u64) -> impl Iterator<Item = io::Result<Line>> {
        let (file, remaining) = (&self.file, self.length.saturating_sub(offset));
        let mut reader = BufReader::new(Cursor { file, offset }.take(remaining));
        std::iter::from_fn(move || {
            let mut text = Vec::new();
            let length = match reader.read_until(b'\n', &mut text) {
                Ok(0) => return None,
                Ok(length) => length,
                Err(error) => return Some(Err(error)),
            };
            let span = Span { offset, length };
            offset += length as u64;
            Some(Ok(Line { span, text }))
        })
    }

    /// Passes each event to `handle`, in order.
    ///
    /// # Errors
    ///
    /// The first I/O error, or the first error from `handle`.
    pub fn for_each(&self, mut handle: impl FnMut(Entry<'_>) -> io::Result<()>) -> io::Result<()> {
        for (index, line) in (0..).zip(self.lines(0)) {
            let line = line?;
            if let Some(json) = line.parse()
                && let Some(event) = RunEvent::decode(&json)
            {
                handle(Entry {
                    index,
                    span: line.span,
                    time: line.time().unwrap_or(Instant::ZERO),
                    event,
                })?;
            }
        }
        Ok(())
    }

    /// Rereads a single line.
    ///
    /// # Errors
    ///
    /// If an I/O operation fails.
    pub fn line_at(&self, span: Span) -> io::Result<Line> {
        let mut text = vec![0; span.length];
        self.file.read_exact_at(&mut text, span.offset)?;
        Ok(Line { span, text })
    }
}

impl Line {
    /// The line as JSON; `None` if it is not valid.
    pub fn parse(&self) -> Option<Json<'_>> {
        Json::parse_nested(&self.text, MAX_DEPTH).ok()
    }

    /// The event's timestamp, read without parsing the rest of the line.
    pub fn time(&self) -> Option<Instant> {
        Some(self.split_time()?.0)
    }

    /// Whether this line of `messages.jsonl` has the event `name`, without parsing all of it.
    pub fn is_event(&self, name: &str) -> bool {
        self.split_time()
            .and_then(|(_, rest)| rest.strip_prefix(b",\"event\":\""))
            .and_then(|rest| rest.strip_prefix(name.as_bytes()))
            .is_some_and(|rest| rest.starts_with(b"\""))
    }

    /// The line's text, with its timestamp and any deadline made relative to `begin`. An earlier
    /// time is negative.
    pub fn text_since(&self, begin: Instant) -> String {
        let Some((time, rest)) = self.split_time() else {
            return String::from_utf8_lossy(&self.text).into_owned();
        };
        let shift = |micros: u64| micros as i64 - begin.as_micros() as i64;

        let mut rest = String::from_utf8_lossy(rest);
        if self.is_event("sleep")
            && let Some(until) = self.parse().and_then(|it| it.get("until")?.as_count())
        {
            let shifted = format!("\"until\":{}", shift(until));
            rest = rest.replace(&format!("\"until\":{until}"), &shifted).into();
        }
        format!("{TIME}{}{rest}", shift(time.as_micros()))
    }

    fn split_time(&self) -> Option<(Instant, &[u8])> {
        let rest = self.text.strip_prefix(TIME.as_bytes())?;
        let (digits, rest) = rest.split_at(rest.iter().position(|byte| !byte.is_ascii_digit())?);
        let micros = std::str::from_utf8(digits).ok()?.parse().ok()?;
        Some((Instant::from_micros(micros), rest))
    }
}
