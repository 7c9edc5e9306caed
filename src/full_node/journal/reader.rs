//! Reading a journal back, and telling torn writes from corruption.
//!
//! A crash can damage only unsynced records, which is called a *torn write*. The reader discards
//! those, and rejects a journal with any other damage. The [journal](super) explains why.

use std::fmt;
use std::io::{self, ErrorKind};

use super::records::{
    CHECKSUM_LENGTH, Header, MARKER_START, MAX_MARKER_LENGTH, VERSION_OF_FORMATS_2_AND_3,
    VERSION_WITHOUT_MARKERS, checksum,
};
use crate::cluster::ClusterId;
use crate::item::Item;
use crate::json::Json;
use crate::workload::Workload;

/// The state recovered from a journal.
#[derive(Clone, Debug, Default)]
pub(crate) struct RecoveredState<W> {
    /// The workload, with every journalled item merged.
    pub workload: W,
    /// The node's latest incarnation, or 0 if the node has never started.
    pub epoch: u64,
    /// The length of the intact part in bytes; 0 for a new journal.
    pub length: u64,
    /// The first damaged record, if a crash tore the journal's unsynced tail.
    pub torn: Option<CorruptRecord>,
}

/// A journal line that is not a valid record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CorruptRecord {
    /// The line number, starting at 1.
    pub(crate) line: u64,
    /// What is wrong with the line.
    pub(crate) reason: String,
}

impl fmt::Display for CorruptRecord {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "line {}: {}", self.line, self.reason)
    }
}

impl std::error::Error for CorruptRecord {}

/// The maximum length of a line after the header, in bytes. Format 3 put several snapshots on one
/// line, however long. A file that is not a journal is rejected at its first line, so it cannot
/// exhaust memory.
const MAX_OLD_LINE: usize = 1 << 30;

/// Reads a journal line by line.
pub(super) struct Reader<'a, W: Workload> {
    /// The expected header.
    header: Header<'a>,
    state: RecoveredState<W>,
    /// Items buffered until their turn's last record is read.
    turn: Vec<W::Item>,
    section: Section,
    /// Whether the header has the version of formats 2 and 3.
    may_be_format_3: bool,
    /// The line number of the last record read.
    line: u64,
    /// The byte offset after the last line read.
    end: u64,
    /// The most recent bytes read after a damaged line, up to [`MAX_MARKER_LENGTH`].
    tail: Vec<u8>,
}

/// The journal section being read, which determines what damage a crash could explain.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Section {
    /// Turn records, each turn followed by a sync marker. A crash can damage anything after the
    /// last marker.
    Turns,
    /// A snapshot up to its sync marker. It is synced as a whole before the rename, so a crash
    /// cannot damage it.
    Snapshot,
    /// Format 1 up to the first sync marker. A crash is assumed to damage only the last line.
    WithoutMarkers,
}

/// Why a line is not a valid record.
enum LineError {
    /// Possibly a torn write, unless the line was synced.
    Torn(&'static str),
    /// Damage that a crash cannot explain.
    Corrupt(String),
    /// The line is intact, but this node cannot use it.
    Foreign(String),
}

impl<'a, W: Workload> Reader<'a, W> {
    pub(super) fn new(header: Header<'a>) -> Reader<'a, W> {
        Reader {
            header,
            state: RecoveredState::default(),
            turn: Vec::new(),
            section: Section::Turns,
            may_be_format_3: false,
            line: 0,
            end: 0,
            tail: Vec::new(),
        }
    }

    /// Whether `line` is incomplete and could still be a valid record.
    pub(super) fn needs_rest(&self, line: &[u8]) -> bool {
        let is_intact = self.line > 0 && self.state.torn.is_none();
        is_intact && !line.ends_with(b"\n") && line.len() < MAX_OLD_LINE
    }

    /// Reads the next line, or a fragment of a line too long to be a record.
    ///
    /// # Errors
    ///
    /// A [`CorruptRecord`]: `InvalidData` for damage that a crash cannot explain, `InvalidInput`
    /// for another node's journal.
    pub(super) fn read_line(&mut self, line: &[u8]) -> io::Result<()> {
        self.end += line.len() as u64;

        let has_markers = self.section != Section::WithoutMarkers;
        match &self.state.torn {
            None => self.read_next_record(line)?,
            // Without markers, only the last line may be torn, and this line comes after it.
            Some(damage) if !has_markers => {
                return Err(io::Error::new(ErrorKind::InvalidData, damage.clone()));
            }
            Some(_) => {}
        }

        // From the damaged line on, nothing is restored. The rest is only searched for a marker.
        if self.state.torn.is_some() {
            // Line breaks may be damaged too, so look wherever a marker could end.
            for part in line.split_inclusive(|&byte| byte == b'}') {
                self.extend_tail(part);
                self.check_for_marker()?;
            }
        }
        Ok(())
    }

    /// Reads a line of a journal that is intact so far. A line that may be torn is only noted,
    /// because it takes the rest of the file to tell.
    fn read_next_record(&mut self, line: &[u8]) -> io::Result<()> {
        self.line += 1;
        match self.read_record(line) {
            Ok(()) => {
                // A turn is restored whole or not at all, so the intact part never ends inside one.
                if self.turn.is_empty() {
                    self.state.length = self.end;
                }
                Ok(())
            }
            Err(LineError::Torn(reason)) => {
                self.state.torn = Some(self.corrupt_record(reason.into()));
                Ok(())
            }
            Err(LineError::Corrupt(reason)) => Err(self.rejection(ErrorKind::InvalidData, reason)),
            Err(LineError::Foreign(reason)) => Err(self.rejection(ErrorKind::InvalidInput, reason)),
        }
    }

    /// Keeps the last bytes read. Damage may have erased the newline before a marker, which then
    /// ends a long line, and may even arrive in two fragments.
    fn extend_tail(&mut self, line: &[u8]) {
        let last_bytes = &line[line.len().saturating_sub(MAX_MARKER_LENGTH)..];
        self.tail.extend_from_slice(last_bytes);
        let excess = self.tail.len().saturating_sub(MAX_MARKER_LENGTH);
        self.tail.drain(..excess);
    }

    /// Fails if a sync marker covers more than the intact part. The damaged line had then been
    /// synced, so no crash can have torn it, and it may have held acknowledged items.
    ///
    /// The marker need not be in place: damage that adds or removes a byte moves all later ones.
    fn check_for_marker(&self) -> io::Result<()> {
        if let Some(damage) = &self.state.torn
            && let Some(position) = find_marker_at_end(&self.tail)
            && position > self.state.length
        {
            let reason = format!(
                "{}, but the sync marker at byte {position} shows that it was synced",
                damage.reason
            );
            return Err(self.rejection(ErrorKind::InvalidData, reason));
        }
        Ok(())
    }

    fn rejection(&self, kind: ErrorKind, reason: String) -> io::Error {
        io::Error::new(kind, self.corrupt_record(reason))
    }

    /// Builds an error for the last record read.
    fn corrupt_record(&self, reason: String) -> CorruptRecord {
        CorruptRecord {
            line: self.line,
            reason,
        }
    }

    /// Verifies a line, and applies its record. The first must be the header.
    fn read_record(&mut self, line: &[u8]) -> Result<(), LineError> {
        let Some(text) = verify_checksum(line) else {
            return Err(self.explain_damage(line));
        };

        // The checksum shows that a node wrote the line. So skip the parser's limit on the number
        // of values, which guards against input from others and which old journals may exceed.
        let json = Json::parse_own(text).map_err(|error| LineError::Corrupt(error.to_string()))?;
        if self.line > 1 {
            return self.apply_record(&json);
        }

        let version = self.header.check(&json).map_err(LineError::Foreign)?;
        if version == VERSION_WITHOUT_MARKERS {
            self.section = Section::WithoutMarkers;
        }
        self.may_be_format_3 = version == VERSION_OF_FORMATS_2_AND_3;
        Ok(())
    }

    /// Classifies a line with an invalid checksum.
    fn explain_damage(&self, line: &[u8]) -> LineError {
        let is_complete = line.ends_with(b"\n");
        // Bytes that did not reach the disk before a crash read as zeros.
        let has_zeros = line.contains(&0);
        let reason = if !is_complete {
            "it does not end in a newline"
        } else if has_zeros {
            "it contains NUL bytes"
        } else {
            "its checksum does not match"
        };

        // A torn line gets discarded, which must never happen to a file that is not ours.
        if self.line == 1 && !self.header.is_torn(line) {
            return LineError::Corrupt(format!(
                "this is not the journal of {}, or it is damaged",
                self.header.node
            ));
        }

        match self.section {
            Section::Snapshot => {
                LineError::Corrupt(format!("{reason}, but a snapshot is synced as a whole"))
            }

            // A crash shortens a line or leaves zeros in it. It does not alter bytes otherwise.
            Section::WithoutMarkers if is_complete && !has_zeros => {
                LineError::Corrupt(reason.into())
            }
            Section::WithoutMarkers | Section::Turns => LineError::Torn(reason),
        }
    }

    /// Applies any record but the header to the recovered state.
    fn apply_record(&mut self, json: &Json<'_>) -> Result<(), LineError> {
        let Json::Object(members) = json else {
            return Err(LineError::Corrupt("a record must be an object".into()));
        };

        // The name of a record's field is its type. `"more":true` says that the next continues it.
        let (name, value, has_more) = match &members[..] {
            [(name, value)] => (name, value, false),
            [(name, value), (more, Json::Bool(true))] if more == "more" => (name, value, true),
            _ => {
                let text = "a record must have exactly one field, apart from the continuation flag";
                return Err(LineError::Corrupt(text.into()));
            }
        };

        match (name.as_ref(), value) {
            ("epoch", Json::Int(epoch @ 1..)) => self.state.epoch = *epoch as u64,
            ("cluster", id) => self.apply_cluster(id)?,
            ("synced", position) => self.apply_marker(position)?,
            ("items", Json::Array(items)) => self.apply_items(items, has_more)?,
            ("holds", Json::Array(pieces)) => self.apply_snapshot(pieces)?,
            _ => {
                let text = format!("{name} is an unknown record type or has an invalid value");
                return Err(LineError::Corrupt(text));
            }
        }
        Ok(())
    }

    /// Adopts the stored cluster ID. Only workloads on the replicated log have one.
    fn apply_cluster(&mut self, id: &Json<'_>) -> Result<(), LineError> {
        let Some(id) = ClusterId::read(id) else {
            return Err(LineError::Corrupt("cluster has an invalid value".into()));
        };
        let Some(member) = self.state.workload.member_mut() else {
            let text = "it has a cluster ID: is this another workload's journal?";
            return Err(LineError::Foreign(text.into()));
        };

        member.adopt(id);
        Ok(())
    }

    /// Checks that a sync marker is where it was written. If not, lines were removed or added.
    fn apply_marker(&mut self, position: &Json<'_>) -> Result<(), LineError> {
        let actual = self.state.length;
        if position.as_count() != Some(actual) {
            return Err(LineError::Corrupt(format!(
                "the sync marker at byte {actual} claims to be at byte {position}"
            )));
        }

        // A marker ends a snapshot, and also the part of a journal that format 1 wrote.
        self.section = Section::Turns;
        Ok(())
    }

    /// Collects a turn's items, and merges them all once its last record has been read.
    fn apply_items(&mut self, items: &[Json<'_>], has_more: bool) -> Result<(), LineError> {
        for json in items {
            self.turn.push(read_item(json)?);
        }

        if !has_more {
            for item in self.turn.drain(..) {
                self.state.workload.merge(&item);
            }
        }
        Ok(())
    }

    /// Restores the pieces of state in one record of a snapshot.
    fn apply_snapshot(&mut self, pieces: &[Json<'_>]) -> Result<(), LineError> {
        for json in pieces {
            self.state.workload.restore(&read_item(json)?);
        }

        // In format 3, the records after a snapshot may repeat its last log entries.
        if self.may_be_format_3
            && let Some(member) = self.state.workload.member_mut()
        {
            member.end_format_3_snapshot();
        }

        if self.section != Section::WithoutMarkers {
            self.section = Section::Snapshot;
        }
        Ok(())
    }

    /// Returns the recovered state after the last line.
    pub(super) fn finish(mut self) -> RecoveredState<W> {
        if !self.turn.is_empty() && self.state.torn.is_none() {
            self.state.torn = Some(self.corrupt_record("the rest of its turn is missing".into()));
        }

        if let Some(damage) = &mut self.state.torn {
            let bytes = self.end - self.state.length;
            damage.reason += &format!(
                "; the last {bytes} bytes were discarded because no sync marker covers them"
            );
        }
        self.state
    }
}

/// Returns the JSON of `line`, if the line is complete and its checksum matches.
fn verify_checksum(line: &[u8]) -> Option<&[u8]> {
    let (stored, rest) = line.split_at_checked(CHECKSUM_LENGTH)?;
    let text = rest.strip_suffix(b"\n")?;
    (stored == checksum(text).as_bytes()).then_some(text)
}

/// Returns the position recorded by the sync marker whose closing brace ends `tail`, if any.
///
/// No other record can look like one: JSON escapes quotes in strings, and the node writes no spaces
/// outside them.
fn find_marker_at_end(tail: &[u8]) -> Option<u64> {
    // The marker starts with its checksum, whose closing space is part of `MARKER_START`.
    let start = tail
        .windows(MARKER_START.len())
        .rposition(|window| window == MARKER_START)?
        .checked_sub(CHECKSUM_LENGTH - 1)?;

    let line = [&tail[start..], b"\n"].concat();
    let marker = Json::parse(verify_checksum(&line)?).ok()?;
    marker.get("synced")?.as_count()
}

fn read_item<I: Item>(json: &Json<'_>) -> Result<I, LineError> {
    I::read(json).ok_or_else(|| {
        let text = crate::message::clip(&json.to_string());
        let expected = I::WHAT;
        LineError::Foreign(format!(
            "{text} is not {expected}: is this another workload's journal?"
        ))
    })
}
