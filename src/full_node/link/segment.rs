//! The wire format of the messages between two neighbours. A delta, two acks and a digest look
//! like this:
//!
//! ```text
//! {"type":"delta","epoch":17,"peer":23,"offset":120,"values":[3,5,8],"ack":88,"ts":8446120,"echo":4031877,"held":40,"next":193,"every":386}
//! {"type":"ack","epoch":17,"peer":23,"offset":123,"ack":90,"echo":4031877,"held":12}
//! {"type":"ack","epoch":17,"peer":23,"offset":123,"ack":94,"held":3,"missing":[[94,97],[99,99]]}
//! {"type":"sync","epoch":17,"peer":0,"offset":0,"ack":0,"ts":1000213,"held":0,"probe":true,"have":[[0,812],[815,900]]}
//! ```

use crate::item::{Item, read_numbers, write_numbers};
use crate::json::{Json, Object};
use crate::link::{MAX_EPOCH, Range, Reach};
use crate::message::Fields;

/// A message between two neighbours: a delta (with items), an ack or a digest.
///
/// The workload writes the digest itself, as the field `have` after these fields.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Segment<I> {
    /// The sender's epoch; at least 1.
    pub epoch: u64,
    /// The receiver's epoch, or 0 if the sender has not heard from it yet.
    pub peer: u64,
    /// The receiver needs nothing below this offset in the sender's stream. Omitted if equal to
    /// `offset`.
    pub una: u64,
    /// The offset of the first item. In an empty segment, the sender's next offset, or else that of
    /// the segment that it announces.
    pub offset: u64,
    /// Consecutive items, starting at `offset`.
    pub items: Vec<I>,
    /// The cumulative ack: every item of the receiver's stream below this offset has arrived.
    pub ack: u64,
    /// The sender's clock in microseconds, on deltas, probes and sync requests. The receiver
    /// returns it as `echo` without interpreting it (RFC 7323, 3.2).
    pub ts: Option<u64>,
    /// The `ts` of the last segment from the receiver, unless already echoed.
    pub echo: Option<u64>,
    /// Whole milliseconds since that segment arrived.
    pub held: u64,
    /// To a hub or on a backup link: the age of the oldest item, in whole milliseconds. Omitted
    /// when 0.
    pub waited: u64,
    /// In a delta to a child: the parent's flush schedule, if it has one. Written as `next` and
    /// `every`.
    pub next_flush: Option<NextFlush>,
    /// In an ack that announces a large segment: how long that may take to arrive. Written as
    /// `next`, with an `every` of 0.
    pub transfer_ms: Option<u64>,
    /// Whether the segment carries a digest.
    pub digest: bool,
    /// With a digest: where the sender's stream ends, including everything the receiver is missing.
    /// Omitted until those items are queued. In other segments: the new end, if new items have
    /// overtaken them.
    pub end: Option<u64>,
    /// On a backup link: a version number that is odd while the sender needs the link. The receiver
    /// is then its backup hub, or the far end of a bridge. The number is incremented on each
    /// change, so a lower number marks a late segment. Omitted when 0.
    pub need: u64,
    /// Whether the receiver must watch the sender, because another of the sender's neighbours may
    /// still be missing an item. Omitted when false.
    pub watch: bool,
    /// The gaps in the receiver's stream, to be retransmitted. Omitted when empty.
    pub missing: Vec<Range>,
    /// Whether the segment asks for an immediate reply. With a digest, the reply is the receiver's
    /// digest with its `end`. Omitted when false.
    pub probe: bool,
    /// The part of the cluster that the sender reaches.
    pub reach: Reach,
}

/// A parent's flush schedule, as it tells its children.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct NextFlush {
    /// The time until items must arrive for the next flush.
    pub due_in_ms: u64,
    /// The flush interval.
    pub period_ms: u64,
}

impl<I> Segment<I> {
    /// The message type on the wire.
    pub(crate) fn kind(&self) -> &'static str {
        if self.digest {
            "sync"
        } else if self.items.is_empty() {
            "ack"
        } else {
            "delta"
        }
    }

    /// One past the offset of the last item.
    pub(crate) fn items_end(&self) -> u64 {
        self.offset.saturating_add(self.items.len() as u64)
    }
}

impl<I: Item> Segment<I> {
    /// Reads the body of a message of type `kind`: `delta`, `ack` or `sync`. The workload reads
    /// the field `have`.
    ///
    /// # Errors
    ///
    /// A message naming the invalid field.
    pub fn read(kind: &str, body: Fields<'_>) -> Result<Segment<I>, String> {
        let offset = body.count("offset")?;
        let mut segment = Segment {
            epoch: read_epoch(body, "epoch", 1)?,
            peer: read_epoch(body, "peer", 0)?,
            una: body.optional("una", Fields::count)?.unwrap_or(offset),
            offset,
            items: match kind {
                "delta" => body.list("values", I::WHAT, I::read)?,
                _ => Vec::new(),
            },
            ack: body.count("ack")?,
            ts: body.optional("ts", Fields::count)?,
            echo: body.optional("echo", Fields::count)?,
            held: body.optional("held", Fields::count)?.unwrap_or(0),
            waited: body.optional("waited", Fields::count)?.unwrap_or(0),
            next_flush: None,
            transfer_ms: None,
            digest: kind == "sync",
            end: body.optional("end", Fields::count)?,
            missing: body.optional("missing", read_missing)?.unwrap_or_default(),
            need: body.optional("need", Fields::count)?.unwrap_or(0),
            watch: body.flag("watch")?,
            probe: body.flag("probe")?,
            reach: Reach::read(body)?,
        };

        if let Some(next) = body.optional("next", Fields::count)? {
            let period_ms = body.count("every")?;
            if segment.items.is_empty() {
                segment.transfer_ms = Some(next);
            } else {
                segment.next_flush = Some(NextFlush {
                    due_in_ms: next,
                    period_ms,
                });
            }
        }
        Ok(segment)
    }

    /// Writes the body, except the field `have`.
    pub fn write(&self, body: &mut Object<'_>) {
        body.word("type", self.kind());
        write(body, "epoch", self.epoch);
        write(body, "peer", self.peer);

        // The two streams.
        write(body, "una", (self.una != self.offset).then_some(self.una));
        write(body, "offset", self.offset);
        if !self.items.is_empty() {
            body.list("values", &self.items, I::write);
        }
        write(body, "ack", self.ack);

        // Round trips and the flush schedule.
        write(body, "ts", self.ts);
        write(body, "echo", self.echo);
        write(body, "held", self.held);
        write(body, "waited", (self.waited > 0).then_some(self.waited));
        if let Some(flush) = self.next_flush {
            write(body, "next", flush.due_in_ms);
            write(body, "every", flush.period_ms);
        } else if let Some(transfer_ms) = self.transfer_ms {
            write(body, "next", transfer_ms);
            write(body, "every", 0);
        }

        // Recovery and failure detection.
        write(body, "end", self.end);
        if !self.missing.is_empty() {
            body.list("missing", &self.missing, |&(first, last), out| {
                write_numbers(&[first, last], out);
            });
        }
        write(body, "need", (self.need > 0).then_some(self.need));
        if self.watch {
            body.value("watch", &Json::Bool(true));
        }
        if self.probe {
            body.value("probe", &Json::Bool(true));
        }
        self.reach.write(body);
    }
}

/// Writes a number field, or nothing for `None`.
fn write(body: &mut Object<'_>, name: &'static str, number: impl Into<Option<u64>>) {
    if let Some(number) = number.into() {
        body.count(name, number);
    }
}

fn read_epoch(body: Fields<'_>, name: &str, min: u64) -> Result<u64, String> {
    let what = format_args!("an integer from {min} to {MAX_EPOCH}");
    let is_valid = |epoch: &u64| (min..=MAX_EPOCH).contains(epoch);
    body.read(name, what, |json| json.as_count().filter(is_valid))
}

fn read_missing(body: Fields<'_>, name: &str) -> Result<Vec<Range>, String> {
    body.list(name, "a pair of offsets in ascending order", |range| {
        let [first, last] = read_numbers(range)?;
        (first <= last).then_some((first, last))
    })
}
