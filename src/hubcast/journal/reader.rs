//! Reading a journal back, and telling torn writes from corruption.
//!
//! A crash can damage only unsynced records. The reader discards those, and rejects a journal with
//! any other damage. The [journal](super) explains why.

use std::fmt;
use std::io::{self, ErrorKind};

use super::records::{
    CHECKSUM_LENGTH, EARLIER_VERSION, Header, MARKER_START, MAX_MARKER_LENGTH, VERSION,
    VERSION_WITHOUT_CLUSTER, VERSION_WITHOUT_MARKERS, VERSION_WITHOUT_WORKLOAD, checksum,
    sync_marker,
};
use crate::cluster::ClusterId;
use crate::consensus::min_voters;
use crate::item::{Item, Name};
use crate::json::Json;
use crate::workload::Workload;

/// The state recovered from a journal.
#[derive(Clone, Debug, Default)]
pub struct RecoveredState<W> {
    /// The workload, with every journalled item merged.
    pub workload: W,
    /// The node's latest incarnation, or 0 if the node has never started.
    pub epoch: u64,
    /// The length of the intact part in bytes; 0 for a new journal.
    pub length: u64,
    /// The length of the leading snapshot in bytes.
    pub short: u64,
    /// The first damaged record, if a crash tore the journal's unsynced tail.
    pub torn: Option<CorruptRecord>,
}

/// A journal line that is not a valid record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CorruptRecord {
    /// The line number, starting at 1.
    pub line: u64,
    /// What is wrong with the line.
    pub reason: String,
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

impl From<String> for LineError {
    fn from(reason: String) -> LineError {
        LineError::Corrupt(reason)
    }
}

impl Header<'_> {
    /// Whether `line` is a fragment of this node's header, as left by a crash during the first
    /// write. The workload does not matter, because such a journal has no items.
    ///
    /// Any other line may belong to a file that is not a journal, and must not be discarded.
    fn is_torn(&self, line: &[u8]) -> bool {
        Name::ALL
            .iter()
            .map(|(_, workload)| Some(*workload))
            .flat_map(|name| {
                (VERSION_WITHOUT_CLUSTER..=VERSION).map(move |version| (version, name))
            })
            .chain([(VERSION_WITHOUT_WORKLOAD, None)])
            .any(|(version, workload)| {
                let mut header = Vec::new();
                let is_own = workload == self.workload;
                let own = Header {
                    workload,
                    voters: if is_own { self.voters } else { &[] },
                    ..*self
                };
                own.write_version(version, &mut header);
                line.iter()
                    .zip(&header)
                    .all(|(&byte, &expected)| byte == 0 || byte == expected)
            })
    }

    /// Checks that a journal with the header `json` belongs to this node. Returns its first
    /// section.
    fn check(self, json: &Json<'_>) -> Result<Section, String> {
        const NO_HEADER: &str = "a journal must begin with its version, node and workload";
        let (Json::Object(fields), Some(Json::Int(version))) = (json, json.get("journal")) else {
            return Err(NO_HEADER.into());
        };
        let section = match *version {
            EARLIER_VERSION | VERSION_WITHOUT_WORKLOAD..=VERSION => Section::Turns,
            VERSION_WITHOUT_MARKERS => Section::WithoutMarkers,
            _ => {
                return Err(format!(
                    "its format is version {version}, but this node reads only \
                     {VERSION_WITHOUT_MARKERS}, {EARLIER_VERSION} and {VERSION_WITHOUT_WORKLOAD} to \
                     {VERSION}"
                ));
            }
        };
        if let Some(name) = fields
            .iter()
            .map(|(name, _)| &**name)
            .find(|name| !Header::FIELDS.contains(name))
        {
            let name = crate::message::clip(name);
            return Err(format!(
                "its header has the field \"{name}\", which this version of hubcast does not \
                 support"
            ));
        }
        let Header {
            node,
            workload,
            voters,
        } = self;
        match json.get("node") {
            Some(Json::String(name)) if name == node => {}
            Some(Json::String(name)) => {
                return Err(format!(
                    "this journal belongs to {name}, but this node is {node}"
                ));
            }
            _ => return Err(NO_HEADER.into()),
        }
        match (json.get("workload"), workload.map(Name::name)) {
            (None, _) if *version <= VERSION_WITHOUT_WORKLOAD => Ok(section),
            (Some(Json::String(_)), None) => Ok(section),
            (Some(Json::String(name)), Some(own)) if name == own => match json.get("voters") {
                None => Ok(section),
                Some(Json::Array(former)) => check_voters(former, voters).map(|()| section),
                Some(_) => Err(NO_HEADER.into()),
            },
            (Some(Json::String(name)), Some(own)) => Err(format!(
                "this journal is for the {name} workload, but the node is running {own}. Use a \
                 separate directory for each workload"
            )),
            _ => Err(NO_HEADER.into()),
        }
    }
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
        if let Some(damage) = &self.state.torn {
            if self.section == Section::WithoutMarkers {
                // The damaged line was not the last one.
                return Err(io::Error::new(ErrorKind::InvalidData, damage.clone()));
            }
        } else {
            self.line += 1;
            match self.read_record(line) {
                Ok(()) => {
                    if self.turn.is_empty() {
                        self.state.length = self.end;
                    }
                    return Ok(());
                }
                Err(LineError::Torn(reason)) => {
                    self.state.torn = Some(self.corrupt_record(reason.into()));
                }
                Err(LineError::Corrupt(reason)) => {
                    return Err(self.rejection(ErrorKind::InvalidData, reason));
                }
                Err(LineError::Foreign(reason)) => {
                    return Err(self.rejection(ErrorKind::InvalidInput, reason));
                }
            }
        }
        let last_bytes = &line[line.len().saturating_sub(MAX_MARKER_LENGTH)..];
        self.tail.extend_from_slice(last_bytes);
        let excess = self.tail.len().saturating_sub(MAX_MARKER_LENGTH);
        self.tail.drain(..excess);
        self.check_for_marker()
    }

    /// Fails if a sync marker follows the damage, which proves that it had been synced.
    fn check_for_marker(&self) -> io::Result<()> {
        if let Some(damage) = &self.state.torn
            && let Some(position) = find_marker_at_end(&self.tail, self.end)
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

    fn read_record(&mut self, line: &[u8]) -> Result<(), LineError> {
        let (start, text) = line.split_at(CHECKSUM_LENGTH.min(line.len()));
        let text = text.strip_suffix(b"\n");
        let Some(text) = text.filter(|text| *start == *checksum(text).as_bytes()) else {
            return Err(self.explain_damage(line));
        };
        // The checksum shows that a node wrote the line.
        let json = Json::parse_own(text).map_err(|error| LineError::Corrupt(error.to_string()))?;
        if self.line == 1 {
            self.section = self.header.check(&json).map_err(LineError::Foreign)?;
            self.may_be_format_3 = json.get("journal") == Some(&Json::Int(EARLIER_VERSION));
            Ok(())
        } else {
            self.apply_record(&json)
        }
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
            Section::WithoutMarkers if is_complete && !has_zeros => {
                LineError::Corrupt(reason.into())
            }
            Section::WithoutMarkers | Section::Turns => LineError::Torn(reason),
        }
    }

    /// Applies any record but the header to the recovered state.
    fn apply_record(&mut self, json: &Json<'_>) -> Result<(), LineError> {
        let Json::Object(members) = json else {
            return Err("a record must be an object".to_owned().into());
        };
        let (name, value, has_more) = match &members[..] {
            [(name, value)] => (name, value, false),
            [(name, value), (more, Json::Bool(true))] if more == "more" => (name, value, true),
            _ => {
                let text = "a record must have exactly one field, apart from the continuation \
                            flag";
                return Err(text.to_owned().into());
            }
        };
        let state = &mut self.state;
        match (&**name, value) {
            ("epoch", Json::Int(epoch @ 1..)) => state.epoch = *epoch as u64,
            ("cluster", id) => match (ClusterId::read(id), state.workload.member_mut()) {
                (Some(id), Some(member)) => member.adopt(id),
                (None, _) => return Err(format!("{name} has an invalid value").into()),
                (_, None) => {
                    let text = "it has a cluster ID: is this another workload's journal?";
                    return Err(LineError::Foreign(text.into()));
                }
            },
            ("synced", Json::Int(position)) if *position as u64 == state.length => {
                self.section = Section::Turns;
            }
            ("synced", _) => {
                return Err(format!(
                    "the sync marker at byte {} claims to be at byte {value}",
                    state.length
                )
                .into());
            }
            ("items", Json::Array(items)) => {
                for json in items {
                    self.turn.push(read_item(json)?);
                }
                if !has_more {
                    for item in self.turn.drain(..) {
                        state.workload.merge(&item);
                    }
                }
            }
            ("holds", Json::Array(pieces)) => {
                for json in pieces {
                    state.workload.restore(&read_item(json)?);
                }
                if let Some(member) = state.workload.member_mut().filter(|_| self.may_be_format_3) {
                    member.end_format_3_snapshot();
                }
                // A snapshot is always at the start of the journal.
                state.short = self.end;
                if self.section != Section::WithoutMarkers {
                    self.section = Section::Snapshot;
                }
            }
            _ => {
                return Err(
                    format!("{name} is an unknown record type or has an invalid value").into(),
                );
            }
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

/// Returns the offset of the sync marker at the end of `tail`, if any. `end` is the file offset
/// just past `tail`.
///
/// No other record can look like one: JSON escapes quotes in strings, and the node writes no spaces
/// outside them.
pub(super) fn find_marker_at_end(tail: &[u8], end: u64) -> Option<u64> {
    let start = tail
        .windows(MARKER_START.len())
        .rposition(|window| window == MARKER_START)?
        .checked_sub(CHECKSUM_LENGTH - 1)?;
    let position = end - (tail.len() - start) as u64;
    (tail[start..] == sync_marker(position)).then_some(position)
}

/// Checks that the current voters are compatible with the log, which refers to them by index.
fn check_voters(former: &[Json<'_>], current: &[String]) -> Result<(), String> {
    let former: Vec<&str> = former
        .iter()
        .filter_map(|name| match name {
            Json::String(name) => Some(&**name),
            _ => None,
        })
        .collect();
    let lists = || {
        let (former, current) = (former.join(", "), current.join(", "));
        format!("its log was replicated on {former}, but would now be replicated on {current}")
    };
    let min = min_voters(former.len());
    if former.iter().zip(current).any(|(name, own)| name != own) {
        Err(format!(
            "{}. List the nodes in their original order: nodes can only be added or removed at \
             the end",
            lists()
        ))
    } else if current.len() < min {
        Err(format!(
            "{}. Start at least the first {min} of the original nodes; with fewer, part of the \
             log may be missing",
            lists()
        ))
    } else {
        Ok(())
    }
}

fn read_item<I: Item>(json: &Json<'_>) -> Result<I, LineError> {
    I::read(json).ok_or_else(|| {
        let (text, expected) = (crate::message::clip(&json.to_string()), I::WHAT);
        LineError::Foreign(format!(
            "{text} is not {expected}: is this another workload's journal?"
        ))
    })
}
