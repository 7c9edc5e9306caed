//! A grow-only set of any JSON values: challenges 3a to 3e (`broadcast`), and Maelstrom's `g-set`.
//!
//! | `broadcast` request | reply |
//! |---|---|
//! | `broadcast`, `message`: a value | `broadcast_ok`: the node has it and will not lose it |
//! | `read` | `read_ok`, `messages`: all the node's values in any order, each once |
//! | `topology` | `topology_ok`; hubcast ignores the suggested neighbours |
//!
//! A `g-set` (*G* means grow-only) is the same set with different message names:
//!
//! | `g-set` request | reply |
//! |---|---|
//! | `add`, `element`: a value | `add_ok` |
//! | `read` | `read_ok`, `value`: all elements in any order, each once |
//!
//! Merging is set union, the simplest join. Values cannot be removed: the next merge with a node
//! that still has one would restore it.
//!
//! It is two sets side by side. Maelstrom's clients send only integers, which have their own
//! compact set. Every other value is kept as text, in its
//! [canonical](crate::json::Json::to_canonical) spelling, and within the limits of a [`Verbatim`].

mod integers;
mod others;
#[cfg(test)]
mod tests;
mod wire;

use std::collections::BTreeSet;

use super::listing::Listing;
use super::{Workload, unknown_request};
use crate::interval_set::IntervalSet;
use crate::item::verbatim::Verbatim;
use crate::item::{Buckets, Effects, Run};
use crate::json::{Json, encode_int};
use crate::limits::Limits;
use crate::message::{Message, Refusal};
use integers::Integers;
use others::Others;
pub use wire::{SetDigest, Value};

/// All values the node has received. It serves `g-set` if `G_SET` is true, and `broadcast`
/// otherwise.
#[derive(Clone, Debug, Default)]
pub struct JsonSet<const G_SET: bool> {
    integers: Integers,
    others: Others,
    listing: Listing,
}

/// The `broadcast` workload.
pub type JsonBroadcast = JsonSet<false>;

/// The `g-set` workload.
pub(crate) type JsonGSet = JsonSet<true>;

/// The wire names that differ between the two workloads.
struct Names {
    /// The request that adds a value.
    add: &'static str,
    /// The request field that holds the value.
    value: &'static str,
    add_ok: &'static str,
    /// The `read_ok` field that holds all values.
    all_values: &'static str,
}

impl<const G_SET: bool> JsonSet<G_SET> {
    const NAMES: Names = if G_SET {
        Names {
            add: "add",
            value: "element",
            add_ok: "add_ok",
            all_values: "value",
        }
    } else {
        Names {
            add: "broadcast",
            value: "message",
            add_ok: "broadcast_ok",
            all_values: "messages",
        }
    };

    /// The values that are signed 64-bit integers.
    pub fn integers(&self) -> &IntervalSet {
        &self.integers.values
    }

    /// All other values, in their canonical spelling.
    pub fn others(&self) -> &BTreeSet<Verbatim> {
        self.others.values()
    }

    fn add(
        &mut self,
        request: &Message<'_>,
        effects: &mut Effects<'_, Value>,
    ) -> Result<(), Refusal> {
        let names = Self::NAMES;
        let value = match request.body.read(names.value, "any JSON value", Some)? {
            Json::Int(int) => Value::Int(*int),
            other => Value::Other(Verbatim::from_client(names.value, &other.to_canonical())?),
        };
        if self.merge(&value) {
            effects.spread(value);
        }
        effects.reply(request, names.add_ok, |_| ());
        Ok(())
    }

    fn reply_to_read(&mut self, request: &Message<'_>, effects: &mut Effects<'_, Value>) {
        let start = effects.replies.len();
        let mut long_list_at = None;
        effects.reply(request, "read_ok", |body| {
            let out = body.field(Self::NAMES.all_values);
            let is_written = self
                .listing
                .write(&self.integers.values, self.others.values(), out);
            long_list_at = (!is_written).then_some(out.len());
        });

        // A list that was too long to write has left a gap in the reply. The listing takes the text
        // on both sides of the gap, and sends the list between them, in parts.
        if let Some(gap) = long_list_at {
            let after = effects.replies.split_off(gap);
            let before = effects.replies.split_off(start);
            self.listing.send_parts(before, after);
        }
    }

    /// Adds an integer. Returns whether it is new.
    fn merge_integer(&mut self, value: i64) -> bool {
        let is_new = self.integers.values.insert(value);
        if is_new {
            self.listing.add(|out| encode_int(value, out));
        }
        is_new
    }

    /// Adds a value that is not an integer. Returns whether it is new.
    fn merge_other(&mut self, value: &Verbatim) -> bool {
        let is_new = self.others.insert(value);
        if is_new {
            let text = value.text().as_bytes();
            self.listing.add(|out| out.extend_from_slice(text));
        }
        is_new
    }

    /// The `integers` that a neighbour lacks, followed by the other values that it may lack.
    fn with_missing_others(&self, integers: Vec<i64>, have: &SetDigest) -> Vec<Value> {
        let others = self.others.missing(have.others.as_ref()).map(Value::Other);
        integers.into_iter().map(Value::Int).chain(others).collect()
    }
}

impl<const G_SET: bool> Workload for JsonSet<G_SET> {
    type Item = Value;
    type Piece = Value<Run>;
    type Digest = SetDigest;

    const REQUESTS: &'static [&'static str] = if G_SET {
        &["add", "read"]
    } else {
        &["broadcast", "read", "topology"]
    };

    fn request(
        &mut self,
        kind: &str,
        request: &Message<'_>,
        effects: &mut Effects<'_, Value>,
    ) -> Result<(), Refusal> {
        match kind {
            _ if kind == Self::NAMES.add => self.add(request, effects)?,
            "read" => self.reply_to_read(request, effects),
            "topology" if !G_SET => effects.reply(request, "topology_ok", |_| ()),
            _ => return Err(unknown_request(kind, Self::REQUESTS)),
        }
        Ok(())
    }

    fn poll_reply(&mut self, out: &mut Vec<u8>) -> bool {
        self.listing.poll_part(out)
    }

    fn merge(&mut self, item: &Value) -> bool {
        match item {
            Value::Int(int) => self.merge_integer(*int),
            Value::Other(value) => self.merge_other(value),
        }
    }

    fn set_limits(&mut self, limits: &Limits) {
        self.integers.limits = limits.clone();
    }

    fn digest(&self) -> SetDigest {
        SetDigest {
            integers: self.integers.digest(),
            others: self.others.digest(),
        }
    }

    fn missing(&self, have: &SetDigest) -> Vec<Value> {
        self.with_missing_others(self.integers.missing(&have.integers), have)
    }

    fn buckets(&self) -> Option<Buckets> {
        self.integers.buckets()
    }

    fn missing_from_buckets(&self, have: &SetDigest, buckets: &Buckets) -> Vec<Value> {
        let integers = self.integers.missing_from_buckets(&have.integers, buckets);
        self.with_missing_others(integers, have)
    }

    fn pieces(&self) -> impl Iterator<Item = Value<Run>> {
        let others = self.others().iter().cloned().map(Value::Other);
        let runs = self
            .integers()
            .ranges()
            .map(|(first, last)| Run(first, last));
        runs.map(Value::Int).chain(others)
    }

    fn restore(&mut self, piece: &Value<Run>) {
        match piece {
            Value::Int(Run(first, last)) => {
                self.integers.values.insert_range(*first, *last);
                self.listing = Listing::default();
            }
            Value::Other(value) => {
                self.merge_other(value);
            }
        }
    }

    fn len(&self) -> u64 {
        self.integers()
            .len()
            .saturating_add(self.others().len() as u64)
    }
}
