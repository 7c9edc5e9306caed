//! Dependency-free JSON (RFC 8259): a value type, a parser and a writer.
//!
//! [`Json::parse`] turns a line into a [`Json`] value that borrows from it: keys and strings
//! without escapes are slices of the input. A small message therefore costs two allocations, one
//! per object, and no copies.
//!
//! `object`, `list` and `encode_int` write straight to the output, without building a value.
//!
//! Read `parser.rs` and `write.rs` next. The rest can wait: `strings.rs` handles escapes,
//! `numbers.rs` writes a million integers quickly, `canonical.rs` makes values comparable, and
//! `limits.rs` bounds memory use.

mod canonical;
mod limits;
mod numbers;
mod parser;
mod strings;
#[cfg(test)]
mod tests;
mod write;

#[cfg(test)]
pub(crate) use limits::{MAX_DEPTH, MAX_VALUES};
#[doc(hidden)]
pub use numbers::encode_int;
pub use parser::JsonError;
#[doc(hidden)]
pub use parser::JsonErrorKind;
#[doc(hidden)]
pub use strings::encode_str;
pub(crate) use strings::string_length;
pub(crate) use write::{MAX_COUNT, encode_count};
#[doc(hidden)]
pub use write::{Object, list, object};

use std::borrow::Cow;

/// A JSON value. Text is borrowed from the input where it has no escapes.
#[derive(Clone, Debug, PartialEq)]
pub enum Json<'a> {
    /// `null`
    Null,
    /// `true` or `false`
    Bool(bool),
    /// A number with no fraction or exponent that fits in an `i64`. `-0` is 0.
    Int(i64),
    /// Any other number, such as `1.0`, `1e2` or 9223372036854775808, kept as text so that nothing
    /// is rounded and `echo` returns it unchanged. It cannot be an offset or an ID.
    Number(Cow<'a, str>),
    /// A string, unquoted and unescaped. `\u0000` gets no special treatment.
    String(Cow<'a, str>),
    /// `[...]`
    Array(Vec<Json<'a>>),
    /// `{...}`: members in source order. If a name is repeated, the last one wins, as in most
    /// parsers.
    Object(Vec<(Cow<'a, str>, Json<'a>)>),
}

impl<'a> Json<'a> {
    /// The last member called `name`, if this is an object that has one.
    pub fn get(&self, name: &str) -> Option<&Json<'a>> {
        // Search from the end. A slice pattern, unlike an iterator, needs no calls in an
        // unoptimised build.
        let mut members = self.as_object()?;
        while let [earlier @ .., (key, value)] = members {
            if key == name {
                return Some(value);
            }
            members = earlier;
        }
        None
    }

    /// The integer, if this value is one.
    pub fn as_int(&self) -> Option<i64> {
        match self {
            Json::Int(int) => Some(*int),
            _ => None,
        }
    }

    /// The value as a non-negative integer, if it is one.
    pub fn as_count(&self) -> Option<u64> {
        u64::try_from(self.as_int()?).ok()
    }

    /// The text, if this value is a string.
    pub fn as_str(&self) -> Option<&str> {
        match self {
            Json::String(text) => Some(text),
            _ => None,
        }
    }

    /// The elements, if this value is an array.
    pub fn as_array(&self) -> Option<&[Json<'a>]> {
        match self {
            Json::Array(elements) => Some(elements),
            _ => None,
        }
    }

    /// The members in source order, if this value is an object.
    pub fn as_object(&self) -> Option<&[(Cow<'a, str>, Json<'a>)]> {
        match self {
            Json::Object(members) => Some(members),
            _ => None,
        }
    }

    /// Returns a copy that does not borrow from the parsed text.
    pub fn to_static(&self) -> Json<'static> {
        let to_owned = |text: &Cow<'a, str>| Cow::Owned(text.clone().into_owned());
        match self {
            Json::Null => Json::Null,
            Json::Bool(bool) => Json::Bool(*bool),
            Json::Int(int) => Json::Int(*int),
            Json::Number(text) => Json::Number(to_owned(text)),
            Json::String(text) => Json::String(to_owned(text)),
            Json::Array(elements) => Json::Array(elements.iter().map(Json::to_static).collect()),
            Json::Object(members) => {
                let members = members
                    .iter()
                    .map(|(name, value)| (to_owned(name), value.to_static()));
                Json::Object(members.collect())
            }
        }
    }
}
