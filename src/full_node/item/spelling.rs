//! Keys and values that can be spelled in several ways, such as `1e3` and `1000.0`.
//!
//! All spellings of a key are one key, which is stored in its [canonical](Json::to_canonical)
//! spelling. Journals up to format 7 compared keys as text, so they may have a key in any spelling,
//! or in several. Those keys stay as they are, and a [`JsonMap`] finds them.
//!
//! Replicas must agree on those spellings, although the network may re-encode messages. So JSON
//! that could be respelled travels [in a string](write_exact).

use std::collections::BTreeMap;
use std::ops::Deref;

use super::verbatim::{Verbatim, may_have_other_spellings};
use crate::json::{self, Json};

/// How a command compares keys and values.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Equality {
    /// All spellings of a value are equal.
    Value,
    /// Each spelling differs. A command from a journal up to format 7 is replayed in this way, so
    /// that it has the effect that its client was told of.
    Text,
}

impl Equality {
    pub(crate) fn is_equal(self, one: &Verbatim, other: &Verbatim) -> bool {
        one == other || (self == Equality::Value && one.to_canonical() == other.to_canonical())
    }
}

/// A map with JSON keys. Its methods take keys as stored; [`resolve`](JsonMap::resolve) finds those.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct JsonMap<V> {
    entries: BTreeMap<Verbatim, V>,
    /// The stored keys that are not canonical, by their canonical spelling. Of several it has the
    /// lowest, so that the order of insertion does not matter.
    old_spellings: BTreeMap<Verbatim, Verbatim>,
}

impl<V> JsonMap<V> {
    /// The spelling in which a client's key is stored, or would be. If it is stored in several, the
    /// client's own comes first, so that all of them stay readable.
    pub fn resolve(&self, key: &Verbatim, equality: Equality) -> Verbatim {
        if equality == Equality::Text {
            return key.clone();
        }

        let canonical = key.to_canonical();
        let Some(old) = self.old_spellings.get(&canonical) else {
            return canonical;
        };
        let stored = [key, &canonical]
            .into_iter()
            .find(|key| self.contains_key(key));
        stored.unwrap_or(old).clone()
    }

    pub fn insert(&mut self, key: Verbatim, value: V) {
        let canonical = key.to_canonical();
        if canonical != key {
            let lowest = self.old_spellings.entry(canonical).or_insert(key.clone());
            *lowest = key.clone().min(lowest.clone());
        }
        self.entries.insert(key, value);
    }

    pub fn get_mut(&mut self, key: &Verbatim) -> Option<&mut V> {
        self.entries.get_mut(key)
    }
}

impl<V> Default for JsonMap<V> {
    fn default() -> JsonMap<V> {
        JsonMap {
            entries: BTreeMap::new(),
            old_spellings: BTreeMap::new(),
        }
    }
}

impl<V> Deref for JsonMap<V> {
    type Target = BTreeMap<Verbatim, V>;

    fn deref(&self) -> &BTreeMap<Verbatim, V> {
        &self.entries
    }
}

/// Appends the array or object that `write` writes. If the network could respell its contents, puts
/// it in a string and returns true.
///
/// No weight counts the escapes. They at most double the length, and a line has room for that.
pub(crate) fn write_exact(out: &mut Vec<u8>, write: impl FnOnce(&mut Vec<u8>)) -> bool {
    let start = out.len();
    write(out);

    let contents = str::from_utf8(&out[start + 1..]);
    let needs_string = contents.is_ok_and(may_have_other_spellings);
    if needs_string {
        let text = out.split_off(start);
        json::encode_str(&String::from_utf8_lossy(&text), out);
    }
    needs_string
}

/// Passes what [`write_exact`] has written to `read`.
pub(crate) fn read_exact<T>(
    json: &Json<'_>,
    read: impl FnOnce(&Json<'_>) -> Option<T>,
) -> Option<T> {
    match json {
        Json::String(text) => read(&Json::parse(text.as_bytes()).ok()?),
        _ => read(json),
    }
}
