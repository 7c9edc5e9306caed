//! Unique IDs: challenge 2.
//!
//! | request | reply |
//! |---|---|
//! | `generate` | `generate_ok`, `id`: a globally unique string |
//!
//! An ID names the incarnation that made it, and counts within it. It has four hexadecimal numbers:
//!
//! ```text
//! 0006651728988000-9e3779b97f4a7c15-2-000000000000002a
//! epoch            nonce            node  count
//! ```
//!
//! - **Different nodes** have different indices, so a node needs no coordination, and keeps working
//!   when it is cut off: *total availability*.
//! - **Different incarnations** normally have different [epochs](NodeInfo::epoch). But an epoch
//!   comes from the clock or the journal, and both can be set back. The random
//!   [nonce](crate::config::Config::nonce) depends on neither: two incarnations with the same
//!   epoch share it with a chance of 2^-64.
//!
//! A node's IDs sort as text for as long as its epochs increase. Nothing is stored, and nothing is
//! sent to other nodes.

use crate::item::{Effects, Item, NodeInfo, Route};
use crate::json::{self, Json};
use crate::message::{Message, Refusal};
use crate::time::Instant;
use crate::workload::{self, Workload};

/// The ID generator.
#[derive(Clone, Debug, Default)]
pub struct UniqueIds {
    node: NodeInfo,
    nonce: u64,
    /// The number of IDs that this incarnation has generated.
    count: u64,
}

/// A record in old journals, which reserved 16-digit IDs up to this time. It has no effect, because
/// IDs of another length cannot repeat those.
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

impl Workload for UniqueIds {
    type Item = ReservedUntil;
    type Piece = ReservedUntil;
    type Digest = ();

    const REQUESTS: &'static [&'static str] = &["generate"];

    fn set_nonce(&mut self, nonce: u64) {
        self.nonce = nonce;
    }

    fn begin(&mut self, info: NodeInfo, _now: Instant) {
        self.node = info;
    }

    fn request(
        &mut self,
        kind: &str,
        request: &Message<'_>,
        effects: &mut Effects<'_, ReservedUntil>,
    ) -> Result<(), Refusal> {
        if kind != "generate" {
            return Err(workload::unknown_request(kind, Self::REQUESTS));
        }

        let UniqueIds { node, nonce, count } = *self;
        let NodeInfo { epoch, index, .. } = node;
        let id = format!("{epoch:016x}-{nonce:016x}-{index:x}-{count:016x}");
        self.count += 1;

        effects.reply(request, "generate_ok", |body| body.text("id", &id));
        Ok(())
    }

    fn merge(&mut self, _item: &ReservedUntil) -> bool {
        false
    }

    fn digest(&self) {}

    fn missing(&self, _have: &()) -> Vec<ReservedUntil> {
        Vec::new()
    }

    fn pieces(&self) -> impl Iterator<Item = ReservedUntil> {
        std::iter::empty()
    }

    fn restore(&mut self, _piece: &ReservedUntil) {}

    fn len(&self) -> u64 {
        0
    }
}
