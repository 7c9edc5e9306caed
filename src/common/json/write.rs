//! Writing JSON. These functions append to the output directly, without building a [`Json`] value.
//! All of a node's JSON output goes through them.

use std::fmt;

use super::{Json, encode_int, encode_str};

/// The largest count [`Json::as_count`] accepts: 2^63 - 1.
pub(crate) const MAX_COUNT: u64 = i64::MAX.unsigned_abs();

/// Appends an unsigned integer so that [`Json::as_count`] can read it.
///
/// A count above [`MAX_COUNT`] is a bug in the caller. Debug builds panic. Release builds write
/// `MAX_COUNT`, because one unreadable number would invalidate its whole message or journal.
pub(crate) fn encode_count(count: impl TryInto<u64>, out: &mut Vec<u8>) {
    let count = count.try_into().ok().filter(|count| *count <= MAX_COUNT);
    debug_assert!(count.is_some(), "a count should be from 0 to 2^63 - 1");
    encode_int(count.map_or(i64::MAX, u64::cast_signed), out);
}

/// Appends an object. `members` writes its members.
pub fn object(out: &mut Vec<u8>, members: impl FnOnce(&mut Object<'_>)) {
    out.push(b'{');
    let start = out.len();
    members(&mut Object { out, start });
    out.push(b'}');
}

/// An object under construction. Each method appends one member.
#[derive(Debug)]
pub struct Object<'a> {
    out: &'a mut Vec<u8>,
    /// The position of the first member in `out`.
    start: usize,
}

impl Object<'_> {
    /// Appends a key that needs no escaping. The caller writes the value to the returned buffer.
    pub fn field(&mut self, name: &'static str) -> &mut Vec<u8> {
        let is_first = self.out.len() == self.start;
        let opening: &[u8] = if is_first { b"\"" } else { b",\"" };
        self.out.extend_from_slice(opening);
        self.out.extend_from_slice(name.as_bytes());
        self.out.extend_from_slice(b"\":");
        self.out
    }

    /// Appends an arbitrary key. The caller writes the value to the returned buffer.
    pub fn any_field(&mut self, name: &str) -> &mut Vec<u8> {
        if self.out.len() > self.start {
            self.out.push(b',');
        }
        encode_str(name, self.out);
        self.out.push(b':');
        self.out
    }

    /// Appends an integer.
    pub fn int(&mut self, name: &'static str, value: i64) {
        encode_int(value, self.field(name));
    }

    /// Appends an unsigned integer. See [`encode_count`].
    pub fn count(&mut self, name: &'static str, count: impl TryInto<u64>) {
        encode_count(count, self.field(name));
    }

    /// Appends a string.
    pub fn text(&mut self, name: &'static str, value: &str) {
        encode_str(value, self.field(name));
    }

    /// Appends a string that needs no escaping.
    pub fn word(&mut self, name: &'static str, value: &'static str) {
        let out = self.field(name);
        out.push(b'"');
        out.extend_from_slice(value.as_bytes());
        out.push(b'"');
    }

    /// Appends any value.
    pub fn value(&mut self, name: &'static str, value: &Json<'_>) {
        value.encode(self.field(name));
    }

    /// Appends an object.
    pub fn object(&mut self, name: &'static str, members: impl FnOnce(&mut Object<'_>)) {
        object(self.field(name), members);
    }

    /// Appends an array.
    pub fn list<T>(
        &mut self,
        name: &'static str,
        elements: impl IntoIterator<Item = T>,
        write_element: impl FnMut(T, &mut Vec<u8>),
    ) {
        list(self.field(name), elements, write_element);
    }
}

/// Appends an array. `write_element` writes each element.
pub fn list<T>(
    out: &mut Vec<u8>,
    elements: impl IntoIterator<Item = T>,
    mut write_element: impl FnMut(T, &mut Vec<u8>),
) {
    out.push(b'[');
    let start = out.len();
    for element in elements {
        if out.len() > start {
            out.push(b',');
        }
        write_element(element, out);
    }
    out.push(b']');
}

impl Json<'_> {
    /// Appends the value as compact JSON.
    pub fn encode(&self, out: &mut Vec<u8>) {
        match self {
            Json::Null => out.extend_from_slice(b"null"),
            Json::Bool(true) => out.extend_from_slice(b"true"),
            Json::Bool(false) => out.extend_from_slice(b"false"),
            Json::Int(int) => encode_int(*int, out),
            Json::Number(text) => out.extend_from_slice(text.as_bytes()),
            Json::String(text) => encode_str(text, out),
            Json::Array(elements) => list(out, elements, Json::encode),
            Json::Object(members) => object(out, |object| {
                for (name, value) in members {
                    value.encode(object.any_field(name));
                }
            }),
        }
    }
}

/// Writes the value as compact JSON.
impl fmt::Display for Json<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut out = Vec::new();
        self.encode(&mut out);
        f.write_str(&String::from_utf8_lossy(&out))
    }
}
