//! Parses and describes the messages between hubcast's nodes, which are mostly the segments and
//! digests of a [link](hubcast::link).

use std::fmt::Write;

use hubcast::json::Json;
use hubcast::link::Segment;
use hubcast::message::{Fields, Message};

use super::text::describe_delta;
use super::{Kind, log, wire};
use crate::recording::event::read_pair;
use crate::story::Subject;
use crate::world::network::Timing;

/// A message in flight between two nodes, with its description.
#[derive(Clone, Debug, Default)]
pub struct Packet {
    /// The message's index in [`Transcript::messages`](super::Transcript::messages).
    pub index: usize,
    pub timing: Timing,
    pub src: usize,
    pub dest: usize,
    /// Whether it is queued for a node that is down.
    pub is_queued: bool,
    /// A short description: the type, the first offset, the items and the ack.
    pub description: String,
    pub kind: Kind,
    pub items: Vec<i64>,
    /// One past the last item's offset; `None` if it carries no stream items.
    pub end: Option<u64>,
    /// Whether this is a bare ack, with no items, digest or gap report.
    pub is_bare_ack: bool,
    pub is_probe: bool,
    /// Whether the sender needs this link, because one end is the other's backup hub.
    pub needs_link: bool,
    /// Whether the sender asks the receiver to watch it.
    pub asks_to_watch: bool,
    /// Whether the sender is outside the root's group.
    pub is_cut_off: bool,
    /// Whether it lists nodes for the receiver to look for.
    pub names_unreached: bool,
}

impl Packet {
    /// Whether the transcript mentions this message. A log story leaves out bare acks and digests.
    pub fn is_narrated(&self) -> bool {
        !self.description.is_empty()
    }

    /// This packet as it arrives with `timing`. One that is late or a copy is always narrated.
    pub fn with_timing(&self, timing: Timing) -> Packet {
        let contents = match self.kind {
            _ if self.is_narrated() || timing == Timing::OnTime => &self.description,
            Kind::Digest => "a digest",
            _ => "an ack",
        };
        Packet {
            timing,
            description: timing.describe(contents),
            ..self.clone()
        }
    }
}

/// Whether a line that `src` sends in a `broadcast` story carries values.
pub(super) fn has_items(src: usize, line: &[u8]) -> bool {
    read_packet(src, line, Subject::Broadcast).is_ok_and(|packet| !packet.items.is_empty())
}

/// Parses a line that `src` sent to another node. The packet includes a description for the user,
/// such as `delta [11] at offset 1, ack 4`, whose ack covers the offsets below 4.
///
/// For a log, the packet's `items` and its boolean fields keep their defaults.
pub fn read_packet(src: usize, line: &[u8], subject: Subject) -> Result<Packet, String> {
    let json = Json::parse(line).map_err(|error| error.to_string())?;
    let message = Message::read(&json)?;
    let wire_type = message.kind()?;
    let dest = wire::index(message.dest).ok_or("its destination is not a node")?;

    let values = message.body.get("values").and_then(Json::as_array);
    let values = values.unwrap_or_default();
    let mut packet = Packet {
        src,
        dest,
        kind: classify(wire_type, &message, values),
        ..Packet::default()
    };

    // `end` is the offset after the last item. A `direct` message is never acknowledged, so its
    // items have no offsets.
    if !values.is_empty() && wire_type != "direct" {
        packet.end = Some(message.body.count("offset")? + values.len() as u64);
    }

    if wire_type == "census" {
        // With a `census`, nodes check that they belong to the same cluster.
        packet.description = format!("cluster {}", message.body.text("cluster")?);
    } else if subject == Subject::Log {
        packet.description = log::describe(values, dest);
    } else if packet.kind == Kind::Digest {
        read_digest(&mut packet, &message)?;
    } else {
        read_segment(&mut packet, wire_type, &message)?;
    }
    append_flags_to_description(&mut packet);
    Ok(packet)
}

/// The kind of a message that carries `values`. On its own, a retransmission looks like a delta.
fn classify(wire_type: &str, message: &Message<'_>, values: &[Json<'_>]) -> Kind {
    if wire_type == "sync" {
        Kind::Digest
    } else if !values.is_empty() {
        Kind::Delta
    } else if message.body.get("missing").is_some() {
        Kind::GapReport
    } else {
        Kind::Ack
    }
}

/// Fills in `packet` from a digest, which lists the ranges of values that its sender has.
fn read_digest(packet: &mut Packet, message: &Message<'_>) -> Result<(), String> {
    packet.is_probe = message.body.flag("probe")?;
    let need = message.body.optional("need", Fields::count)?;
    packet.needs_link = need.is_some_and(is_needed);

    if message.body.get("hash").is_some() {
        packet.description = "sync hash".to_owned();
        return Ok(());
    }

    let have = message.body.list("have", "a range", |range| {
        let (first, last) = read_pair(range)?;
        Some(format!("{first}-{last}"))
    })?;
    packet.description = format!("sync [{}]", have.join(" "));
    Ok(())
}

/// Fills in `packet` from a segment, which carries a link's items and acks.
fn read_segment(packet: &mut Packet, kind: &str, message: &Message<'_>) -> Result<(), String> {
    let segment = Segment::read(kind, message.body)?;
    packet.description = describe_segment(&segment);
    packet.is_bare_ack = segment.items.is_empty() && segment.missing.is_empty();
    packet.is_probe = segment.probe;
    packet.needs_link = is_needed(segment.need);
    packet.asks_to_watch = segment.watch;
    packet.is_cut_off = message.body.get("group").is_some();
    packet.names_unreached = message.body.get("unreached").is_some();
    packet.items = segment.items;
    Ok(())
}

/// The `need` version is odd while the sender needs the link.
fn is_needed(version: u64) -> bool {
    version % 2 == 1
}

fn append_flags_to_description(packet: &mut Packet) {
    if packet.is_probe {
        packet.description.push_str(", probe");
    }
    if packet.needs_link {
        packet.description.push_str(", need");
    }
    // Under load, some nodes get this flag on every delta, so only mention it on bare acks.
    if packet.asks_to_watch && packet.is_bare_ack {
        packet.description.push_str(", watch");
    }
}

/// Describes a segment: its first offset, items, ack and reported gaps.
fn describe_segment(segment: &Segment<i64>) -> String {
    let mut text = describe_delta(segment.offset, &segment.items, segment.ack);
    if !segment.items.is_empty() {
        text.insert_str(0, "delta ");
    }
    let next_flush_ms = segment.next_flush.map(|flush| flush.due_in_ms);
    if let Some(next) = next_flush_ms.or(segment.transfer_ms) {
        let _ = write!(text, ", next {next}");
    }
    for (first, last) in &segment.missing {
        let _ = write!(text, ", missing {first}-{last}");
    }
    text
}
