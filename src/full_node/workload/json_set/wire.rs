//! How the set's values and its digest are written, in messages and in the journal.

use crate::item::verbatim::Verbatim;
use crate::item::{Buckets, Digest, Item, Ranges};
use crate::json::{self, Json};

/// A value of the set. In a snapshot, `I` is a whole [run](crate::workload::Run) of integers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Value<I = i64> {
    /// A signed 64-bit integer, which is written as it is.
    Int(I),
    /// Any other value. Its text is written as a string: `[1,5]` becomes `"[1,5]"`. That way
    /// nothing between two nodes can re-encode it, and it cannot be mistaken for a run.
    Other(Verbatim),
}

impl<I: Item> Item for Value<I> {
    const WHAT: &'static str = "an integer, or another JSON value in a string";

    fn write(&self, out: &mut Vec<u8>) {
        match self {
            Value::Int(int) => int.write(out),
            Value::Other(value) => json::encode_str(value.text(), out),
        }
    }

    #[inline]
    fn read(json: &Json<'_>) -> Option<Self> {
        match json {
            Json::String(text) => read_other(text).map(Value::Other),
            _ => I::read(json).map(Value::Int),
        }
    }

    /// Escapes are not counted. They at most double the length, and a line has room for that.
    fn weight(&self) -> usize {
        match self {
            Value::Int(_) => 0,
            Value::Other(value) => value.weight(),
        }
    }
}

/// Checks the text of a value, because a `read` copies it straight into its reply.
fn read_other(text: &str) -> Option<Verbatim> {
    match Json::parse(text.as_bytes()).ok()? {
        Json::Int(_) => None,
        other => Verbatim::from_client("a value", &other).ok(),
    }
}

/// The set's digest: `{"integers":[[0,812]],"others":"..."}`, or just the ranges if the set has
/// only integers.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SetDigest {
    pub(super) integers: Ranges,
    pub(super) others: Option<Buckets>,
}

impl Digest for SetDigest {
    const WHAT: &'static str = "disjoint [first, last] ranges in ascending order, alone or as \
                                \"integers\" beside the hashes of \"others\"";

    fn write(&self, out: &mut Vec<u8>) {
        match &self.others {
            None => self.integers.write(out),
            Some(others) => json::object(out, |digest| {
                self.integers.write(digest.field("integers"));
                others.write(digest.field("others"));
            }),
        }
    }

    fn read(json: &Json<'_>) -> Option<SetDigest> {
        Some(match json.get("others") {
            None => SetDigest {
                integers: Ranges::read(json)?,
                others: None,
            },
            Some(others) => SetDigest {
                integers: Ranges::read(json.get("integers")?)?,
                others: Some(Buckets::read(others)?),
            },
        })
    }
}
