//! The values of registers. Clients write integers, but Maelstrom checks any JSON in a reply alike.

use std::fmt;
use std::hash::{DefaultHasher, Hash, Hasher};

use hubcast::json::Json;

/// A value other than null.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Datum {
    Int(i64),
    /// A string that spells this integer.
    Quoted(i64),
    /// Any other JSON, by its hash.
    Other(u64),
}

impl Datum {
    /// Sorts after all others.
    pub const MAX: Datum = Datum::Other(u64::MAX);

    /// Returns `None` for null.
    pub fn decode(value: &Json<'_>) -> Option<Datum> {
        match value {
            Json::Null => return None,
            Json::Int(number) => return Some(Datum::Int(*number)),
            _ => {}
        }

        let quoted = value.as_str().and_then(|text| {
            let number: i64 = text.parse().ok()?;
            (number.to_string() == text).then_some(Datum::Quoted(number))
        });
        quoted.or_else(|| {
            let mut hasher = DefaultHasher::new();
            value.to_canonical().to_string().hash(&mut hasher);
            Some(Datum::Other(hasher.finish()))
        })
    }

    pub fn is_integer(self) -> bool {
        matches!(self, Datum::Int(_))
    }
}

impl fmt::Display for Datum {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Datum::Int(number) => write!(out, "{number}"),
            Datum::Quoted(number) => write!(out, "\"{number}\""),
            Datum::Other(_) => write!(out, "a non-integer"),
        }
    }
}
