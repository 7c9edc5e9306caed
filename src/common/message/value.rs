//! The values that `flood` broadcasts, and the limits on any value.

use std::sync::Arc;

use super::Fields;
use crate::json::{Json, encode_int};

/// The maximum length of a client's value, in bytes of JSON. Several must fit in one line.
pub(crate) const MAX_LENGTH: usize = 1 << 20;

/// The maximum depth of a client's value. It leaves room for the messages that carry the value.
const MAX_DEPTH: usize = 100;

/// Any JSON value, in a form that a set can hold. All spellings of a value are equal.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Value {
    /// An integer that fits in an `i64`.
    Int(i64),
    /// Any other value, as [canonical](Json::to_canonical) JSON. Clones share the text.
    Other(Arc<str>),
}

impl Value {
    /// Copies a value that another node has accepted. For a client's, use [`Fields::value`].
    pub(crate) fn new(json: &Json<'_>) -> Value {
        match json {
            Json::Int(int) => Value::Int(*int),
            other => Value::Other(other.to_canonical().to_string().into()),
        }
    }

    /// Appends the value as JSON.
    pub fn encode(&self, out: &mut Vec<u8>) {
        match self {
            Value::Int(int) => encode_int(*int, out),
            Value::Other(text) => out.extend_from_slice(text.as_bytes()),
        }
    }
}

impl Fields<'_> {
    /// A required value of any type.
    ///
    /// # Errors
    ///
    /// If it is missing, or too large to pass on: over 1 MiB long or 100 levels deep.
    #[doc(hidden)]
    pub fn value(self, name: &str) -> Result<Value, String> {
        let json = self.read(name, "any JSON value", Some)?;
        let value = Value::new(json);
        if let Value::Other(text) = &value {
            check_size(name, json, text.len())?;
        }
        Ok(value)
    }
}

/// Checks that nodes can pass on `json`, which is `length` bytes long. The error calls it `name`.
pub(crate) fn check_size(name: &str, json: &Json<'_>, length: usize) -> Result<(), String> {
    if length > MAX_LENGTH {
        return Err(format!(
            "{name} is too long: {length} bytes of JSON (the limit is {MAX_LENGTH})"
        ));
    }
    if depth(json) > MAX_DEPTH {
        return Err(format!(
            "{name} is nested too deeply (the limit is {MAX_DEPTH} levels)"
        ));
    }
    Ok(())
}

/// The depth of nested arrays and objects in `json`: 0 for a number, 1 for an empty array.
fn depth(json: &Json<'_>) -> usize {
    let inner = match json {
        Json::Array(elements) => elements.iter().map(depth).max(),
        Json::Object(members) => members.iter().map(|(_, value)| depth(value)).max(),
        _ => return 0,
    };
    1 + inner.unwrap_or(0)
}
