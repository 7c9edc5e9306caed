//! The log's items and their JSON encoding.

use std::borrow::Cow;
use std::sync::Arc;

use super::Offsets;
use super::key_map::KeyMap;
use crate::consensus::Record;
use crate::item::fnv;
use crate::item::verbatim::Verbatim;
use crate::item::{Digest, Item, Route, read_numbers, write_numbers};
use crate::json::{self, Json};
use crate::message::Fields;
use crate::ordered::Origin;
use crate::ordered::wire::{Packet, read_record, write_record};

/// A message awaiting an offset. Two commands are equal if they come from the same request.
#[derive(Clone, Debug)]
pub struct Command {
    /// The `send` request.
    pub(crate) origin: Origin,
    /// The key.
    pub(crate) key: Arc<str>,
    /// The message.
    pub(crate) msg: Verbatim,
    /// The minimum offset. Entries below it predate the replicated log.
    pub(crate) min_offset: u64,
}

impl PartialEq for Command {
    fn eq(&self, other: &Command) -> bool {
        self.origin == other.origin
    }
}

impl Eq for Command {}

impl Item for Command {
    const WHAT: &'static str = "a message awaiting an offset";

    fn write(&self, out: &mut Vec<u8>) {
        json::object(out, |out| {
            self.origin.write(out.field("send"));
            out.text("key", &self.key);
            if self.min_offset > 0 {
                out.count("from", self.min_offset);
            }
            out.field("msg")
                .extend_from_slice(self.msg.text().as_bytes());
        });
    }

    fn read(json: &Json<'_>) -> Option<Command> {
        let fields = Fields(json);
        Some(Command {
            origin: Origin::read(json.get("send")?)?,
            key: fields.text("key").ok()?.into(),
            msg: Verbatim::from_json(json.get("msg")?),
            min_offset: fields.optional("from", Fields::count).ok()?.unwrap_or(0),
        })
    }

    fn weight(&self) -> usize {
        COMMAND_OVERHEAD + json::string_length(&self.key) + self.msg.weight()
    }
}

/// A command's maximum size in bytes without its key and message: four numbers of up to 19 digits,
/// and the field names.
const COMMAND_OVERHEAD: usize = 128;

/// What nodes send each other and store in their journals.
#[derive(Clone, Debug, PartialEq)]
pub enum LogItem {
    /// Old journals only: a message waiting for the root. `{"send":[3,17,0],"key":"k","msg":8}`
    Send(Origin, Arc<str>, Verbatim),
    /// A message with its offset. `{"entry":[3,17,0],"key":"k","offset":5,"msg":8}`
    Entry(Origin, Arc<str>, u64, Verbatim),
    /// A client has processed a key's log up to this offset. `{"key":"k","committed":5}`
    Commit(Arc<str>, u64),
    /// A packet to a voter. `{"from":3,"to":0,...}`
    Packet(Box<Packet<Command, Offsets>>),
    /// A change to this node's replicated log, for the journal. `{"record":{"commit":5}}`
    Record(Box<Record<Command, Offsets>>),
}

impl From<Packet<Command, Offsets>> for LogItem {
    fn from(packet: Packet<Command, Offsets>) -> LogItem {
        LogItem::Packet(Box::new(packet))
    }
}

impl From<Record<Command, Offsets>> for LogItem {
    fn from(record: Record<Command, Offsets>) -> LogItem {
        LogItem::Record(Box::new(record))
    }
}

impl Item for LogItem {
    const WHAT: &'static str = "an entry, a committed offset or a packet";

    fn write(&self, out: &mut Vec<u8>) {
        json::object(out, |item| match self {
            LogItem::Send(origin, key, msg) => {
                origin.write(item.field("send"));
                item.text("key", key);
                item.field("msg").extend_from_slice(msg.text().as_bytes());
            }
            LogItem::Entry(origin, key, offset, msg) => {
                origin.write(item.field("entry"));
                item.text("key", key);
                item.count("offset", *offset);
                item.field("msg").extend_from_slice(msg.text().as_bytes());
            }
            LogItem::Commit(key, offset) => {
                item.text("key", key);
                item.count("committed", *offset);
            }
            LogItem::Packet(packet) => packet.write(item),
            LogItem::Record(record) => item.object("record", |item| write_record(record, item)),
        });
    }

    fn read(json: &Json<'_>) -> Option<LogItem> {
        // Items have no type field. Each kind is recognised by a field that only it has.
        if let Some(record) = json.get("record") {
            return read_record(record).map(|record| LogItem::Record(Box::new(record)));
        }
        if json.get("to").is_some() {
            return Packet::read(json).map(|packet| LogItem::Packet(Box::new(packet)));
        }

        let fields = Fields(json);
        let key = fields.text("key").ok()?.into();
        if let Ok(offset) = fields.count("committed") {
            return Some(LogItem::Commit(key, offset));
        }

        let msg = Verbatim::from_json(json.get("msg")?);
        match (json.get("send"), json.get("entry")) {
            (Some(origin), None) => Some(LogItem::Send(Origin::read(origin)?, key, msg)),
            (None, Some(origin)) => {
                let offset = fields.count("offset").ok()?;
                Some(LogItem::Entry(Origin::read(origin)?, key, offset, msg))
            }
            _ => None,
        }
    }

    fn route(&self) -> Route {
        match self {
            LogItem::Entry(origin, ..) => Route::Down(origin.process.node),
            LogItem::Commit(..) => Route::All,
            LogItem::Packet(packet) => packet.route(),
            LogItem::Send(..) | LogItem::Record(_) => Route::Journal,
        }
    }

    fn is_direct(&self) -> bool {
        matches!(self, LogItem::Packet(packet) if packet.detour.is_some())
    }

    fn checks_route(&self) -> bool {
        matches!(self, LogItem::Packet(packet) if packet.checks_route)
    }

    fn weight(&self) -> usize {
        match self {
            LogItem::Send(_, key, msg) | LogItem::Entry(_, key, _, msg) => {
                json::string_length(key) + msg.weight()
            }
            LogItem::Commit(key, _) => json::string_length(key),
            LogItem::Packet(packet) => packet.weight(),
            // The journal tracks its own line lengths.
            LogItem::Record(_) => 0,
        }
    }
}

/// Keys longer than this many bytes are hashed in a digest.
const MAX_NAME: usize = 31;

/// A key as it appears in a digest. Long keys are replaced by a 32-digit hash.
pub(super) fn digest_name(key: &str) -> Cow<'_, str> {
    if key.len() <= MAX_NAME {
        return key.into();
    }
    format!("{:032x}", fnv(key.bytes())).into()
}

/// The log's digest: for each key, the number of entries before the first gap, and one past the
/// committed offset. `{"a":[9,5],"b":2}`
///
/// The second number is omitted if nothing is committed. Once parsed, a number is 112 bytes smaller
/// than a list, which adds up over 100,000 keys.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Lengths(pub(super) KeyMap<[u64; 2]>);

impl Digest for Lengths {
    const WHAT: &'static str =
        "each key's log length, or a pair of that length and the committed offset plus one";

    fn write(&self, out: &mut Vec<u8>) {
        json::object(out, |keys| {
            for (key, numbers) in self.0.iter() {
                match numbers {
                    [length, 0] => json::encode_count(*length, keys.any_field(key)),
                    _ => write_numbers(numbers, keys.any_field(key)),
                }
            }
        });
    }

    fn read(json: &Json<'_>) -> Option<Lengths> {
        json.as_object()?
            .iter()
            .map(|(key, json)| {
                let length = json.as_count().map(|length| [length, 0]);
                Some((key, length.or_else(|| read_numbers(json))?))
            })
            .collect::<Option<_>>()
            .map(Lengths)
    }
}
