//! Unique ids: challenge 2.
//!
//! | request | reply |
//! |---|---|
//! | `generate` | `generate_ok`, `id`: a string that no other reply contains |
//!
//! An id consists of three numbers, like an id of Twitter's Snowflake (2010):
//!
//! ```text
//! | 41 bits: milliseconds since 2020 | 10 bits: the node | 12 bits: a count |
//! ```
//!
//! **The id is a string, not an integer:** the 63 bits are written as 16 hexadecimal digits,
//! `"058a3c5e91402001"`. JavaScript reads JSON numbers into 64-bit floating point, which rounds
//! integers above 2^53 (RFC 8259, section 6). Of a thousand integer ids only nine different ones
//! were left. Twitter added `id_str` for the same reason. All ids have the same length, so the
//! ids of a node are also in order as text.
//!
//! **Different nodes** have different numbers in the middle of their ids. So a node asks no other
//! node, and continues when it is cut off from all others: *total availability*.
//!
//! **One node** must never repeat a combination of time and count:
//!
//! - It uses the monotonic clock of the process. It reads the wall clock only once, at the start
//!   ([`NodeInfo::epoch`]).
//! - When the ids of one millisecond are used up, 4096 of them, the node continues with those of
//!   the next one. It does not wait for that millisecond.
//! - After a restart the wall clock may be behind the last ids. So the node *reserves* ids in its
//!   journal before it uses them, and starts after the reserved ones. It reserves one second at a
//!   time, which costs one record a second.
//!
//! No item travels to other nodes.
//!
//! **Limitation.** Without a journal, only the wall clock separates the ids of two incarnations.
//! If it is set back before a restart, ids can repeat. The same is true with an old copy of a
//! journal, and if the nodes are listed in another order. Each start may also put the ids a second
//! ahead of the clock. So after several quick restarts, wait as many seconds before such a change.

#[allow(deprecated)]
pub use crate::hubcast::deprecated::Mark;
use crate::item::{Effects, Item, NodeInfo, Route};
use crate::json::{self, Json};
use crate::message::{Message, Refusal};
use crate::time::Instant;
use crate::workload::{self, Workload};

/// The start of the year 2020 in UTC, from which the ids count their milliseconds.
///
/// Unit: ms since 1970. The 41 bits of an id last until 2089.
const START_OF_2020_MS: u64 = 1_577_836_800_000;

/// The number of bits for the node and the count together.
const LOW_BITS: u32 = 22;

/// The maximum number of bits for the count. It has fewer if there are more than 1024 nodes.
const MAX_COUNT_BITS: u32 = 12;

/// The time for which one record of the journal reserves ids.
///
/// Unit: ms. A restart skips up to so many milliseconds of ids. A shorter time would cost more
/// records.
const RESERVED_MS: u64 = 1000;

/// The generator of ids. All times are in ms since 2020.
#[derive(Clone, Debug, Default)]
pub struct UniqueIds {
    /// The index of this node.
    node: u64,
    /// The number of bits for the count.
    count_bits: u32,
    /// The monotonic clock at the start of the node.
    started_at: Instant,
    /// The wall clock at the start of the node.
    start_ms: u64,
    /// The earliest time for the next id.
    next_ms: u64,
    /// The count of the next id, if its time is `next_ms`.
    next_count: u64,
    /// The end of the time whose ids are reserved in the journal.
    reserved_until: u64,
}

/// A record for the journal: all ids before this time are reserved. Unit: ms since 2020.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReservedUntil(u64);

impl Item for ReservedUntil {
    const WHAT: &'static str = "a time in ms";

    fn write(&self, out: &mut Vec<u8>) {
        json::encode_count(self.0, out);
    }

    fn read(json: &Json<'_>) -> Option<ReservedUntil> {
        json.as_count().map(ReservedUntil)
    }

    fn route(&self) -> Route {
        Route::Journal
    }
}

impl UniqueIds {
    fn generate(&mut self, effects: &mut Effects<'_, ReservedUntil>) -> u64 {
        let now = self.start_ms + (effects.now - self.started_at).as_millis() as u64;
        if now > self.next_ms {
            self.next_ms = now;
            self.next_count = 0;
        }
        let ms = self.next_ms;
        let count = self.next_count;
        self.next_count += 1;
        if self.next_count >> self.count_bits > 0 {
            self.next_ms += 1;
            self.next_count = 0;
        }
        if ms >= self.reserved_until {
            self.reserved_until = ms + RESERVED_MS;
            effects.spread(ReservedUntil(self.reserved_until));
        }
        ms << LOW_BITS | self.node << self.count_bits | count
    }
}

impl Workload for UniqueIds {
    type Item = ReservedUntil;
    type Piece = ReservedUntil;
    type Digest = ();

    const REQUESTS: &'static [&'static str] = &["generate"];

    fn begin(&mut self, info: NodeInfo, now: Instant) {
        let node_bits = usize::BITS - info.nodes.saturating_sub(1).leading_zeros();
        self.count_bits = LOW_BITS.saturating_sub(node_bits).min(MAX_COUNT_BITS);
        self.node = info.index as u64;
        self.started_at = now;
        self.start_ms = (info.epoch / 1000).saturating_sub(START_OF_2020_MS);
        self.next_ms = self.reserved_until;
        self.next_count = 0;
    }

    fn request(
        &mut self,
        kind: &str,
        request: &Message<'_>,
        effects: &mut Effects<'_, ReservedUntil>,
    ) -> Result<(), Refusal> {
        match kind {
            "generate" => {
                let id = self.generate(effects);
                effects.reply(request, "generate_ok", |body| {
                    let id = format!("\"{id:016x}\"");
                    body.field("id").extend_from_slice(id.as_bytes());
                });
            }
            _ => return Err(workload::unknown_request(kind, Self::REQUESTS)),
        }
        Ok(())
    }

    fn merge(&mut self, item: &ReservedUntil) -> bool {
        let is_later = item.0 > self.reserved_until;
        self.reserved_until = self.reserved_until.max(item.0);
        is_later
    }

    fn digest(&self) {}

    fn missing(&self, _have: &()) -> Vec<ReservedUntil> {
        Vec::new()
    }

    fn pieces(&self) -> impl Iterator<Item = ReservedUntil> {
        (self.reserved_until > 0)
            .then_some(ReservedUntil(self.reserved_until))
            .into_iter()
    }

    fn restore(&mut self, piece: &ReservedUntil) {
        self.merge(piece);
    }

    fn len(&self) -> u64 {
        self.reserved_until.min(1)
    }
}
