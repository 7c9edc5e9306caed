//! Opens a run's recording and indexes it in one pass.

use std::path::{Path, PathBuf};

use hubcast::json::Json;
use hubcast::time::Instant;

use super::Recorded;
use crate::recording::event::RunEvent;
use crate::recording::stream::Stream;
use crate::recording::{HISTORY, MESSAGES};
use crate::support::failure::describe_path;

/// Lines longer than this many bytes are skipped when searching for [`RunEvent::Begin`].
const MAX_BEGIN_LINE: usize = 40;

/// A run's open files.
#[derive(Debug)]
pub struct Files {
    /// The run's directory, which also holds the node logs.
    pub directory: PathBuf,
    pub messages: Stream,
    pub history: Stream,
}

impl Files {
    /// Opens the recording in this directory.
    ///
    /// # Errors
    ///
    /// If the recording is missing or unreadable. The error names the file.
    pub fn read(dir: &Path) -> Result<Files, String> {
        let open = |name: &str| {
            let path = dir.join(name);
            Stream::open(&path).map_err(|error| {
                let path = describe_path(&path);
                format!("cannot read the recording {path}: {error}")
            })
        };
        Ok(Files {
            directory: dir.to_owned(),
            messages: open(MESSAGES)?,
            history: open(HISTORY)?,
        })
    }

    /// The combined size of both files, in bytes.
    pub fn size(&self) -> u64 {
        self.messages.size() + self.history.size()
    }

    /// Whether either file has reached its size limit.
    pub fn is_truncated(&self) -> bool {
        let mut marker = Vec::new();
        RunEvent::<&[u8]>::Truncated.encode(Instant::ZERO, &mut marker);

        [&self.messages, &self.history].iter().any(|stream| {
            let mut last = stream.lines(stream.size().saturating_sub(marker.len() as u64));
            matches!(last.next(), Some(Ok(line)) if line.text == marker)
        })
    }

    /// Ignores all but the start of the run, as far as about `bytes` of its messages go. Returns
    /// when that part ends, or `None` if it is the whole run.
    pub fn keep_start(&mut self, bytes: u64) -> Option<Instant> {
        // The first line from there is only the rest of one.
        let end = self.messages.lines(bytes).nth(1)?.ok()?.time()?;
        self.messages.end_before(end);
        self.history.end_before(end);
        Some(end)
    }

    /// When the story began; zero if the run is not a story.
    fn find_begin(&self) -> Instant {
        let is_begin = |json: Json<'_>| RunEvent::decode(&json) == Some(RunEvent::Begin);
        self.messages
            .lines(0)
            .map_while(Result::ok)
            .filter(|line| line.text.len() <= MAX_BEGIN_LINE)
            .find(|line| line.parse().is_some_and(is_begin))
            .and_then(|line| line.time())
            .unwrap_or(Instant::ZERO)
    }

    /// The events in `messages.jsonl`, or only in its first `max` bytes, as a JSON array. Times are
    /// relative to the story's start.
    pub fn events_as_json(&self, max: Option<u64>) -> String {
        let begin = self.find_begin();
        let is_within_max = |end: u64| max.is_none_or(|max| end <= max);
        let lines: Vec<String> = self
            .messages
            .lines(0)
            .map_while(Result::ok)
            .take_while(|line| is_within_max(line.span.offset + line.text.len() as u64))
            .filter(|line| line.text.ends_with(b"\n"))
            .map(|line| line.text_since(begin).trim_end().to_owned())
            .collect();
        format!("[{}]", lines.join(","))
    }

    /// Indexes the recording, with times relative to the story's start. If a file cannot be read in
    /// full, the result [is truncated](Recorded::is_truncated).
    pub fn parse(&self) -> Recorded<'_> {
        let mut run = Recorded {
            directory: self.directory.clone(),
            begin: self.find_begin() - Instant::ZERO,
            ..Recorded::default()
        };

        let messages = run.read_messages(&self.messages);
        let history = run.read_history(&self.history);
        run.is_truncated |= messages.is_err() || history.is_err();

        run.join_requests();
        run
    }
}
