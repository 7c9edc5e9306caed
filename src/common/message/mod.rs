//! The message envelope, and accessors for the fields of a body.
//!
//! In Maelstrom's protocol (see its `doc/protocol.md`), a message is a single-line JSON object with
//! a source, a destination and a body. Every body has a type. A request also carries a number,
//! `msg_id`, which the reply echoes as `in_reply_to`:
//!
//! ```text
//! {"src":"c1","dest":"n3","body":{"type":"broadcast","msg_id":7,"message":42}}
//! {"src":"n3","dest":"c1","body":{"type":"broadcast_ok","in_reply_to":7}}
//! {"src":"n3","dest":"n0","body":{"type":"delta","offset":9,"values":[42],"ack":120}}
//! ```
//!
//! The last line is a message between nodes. It has no `msg_id`, so it gets no reply.
//!
//! [`Message::read`] parses the envelope and `write()` writes it. Other modules read the rest of
//! the body with [`Fields`] and write it with `json::Object`.
//!
//! `refusals.rs` defines how a node reports what it rejects, and which errors are
//! [definite](ErrorCode). `value.rs` defines what it can broadcast.

mod refusals;
pub(crate) mod value;

#[doc(hidden)]
pub use refusals::{BYTE_ORDER_MARK, ErrorCode, Refusal, clip, likely_cause};
#[doc(hidden)]
pub use value::Value;

use std::fmt;

use crate::json::{self, Json};

/// A received message. It borrows from the parsed line.
#[derive(Clone, Copy, Debug)]
pub struct Message<'a> {
    /// The sender's name: `n3` for a node, `c7` for a client.
    pub src: &'a str,
    /// The receiver's name.
    pub dest: &'a str,
    /// The request's ID, exactly as received; `None` if the sender wants no reply.
    pub msg_id: Option<&'a Json<'a>>,
    /// Whether the body has `in_reply_to`, which makes it a reply whatever its type.
    pub is_reply: bool,
    /// The body's fields.
    pub body: Fields<'a>,
}

impl<'a> Message<'a> {
    /// Reads the envelope from a parsed line.
    ///
    /// # Errors
    ///
    /// If `src`, `dest` or `body` is missing or invalid. The error says what was expected.
    pub fn read(line: &'a Json<'a>) -> Result<Message<'a>, String> {
        if !matches!(line, Json::Object(_)) {
            return Err("a message must be an object with src, dest and body".into());
        }

        let envelope = Fields(line);
        let body = envelope.object("body")?;
        Ok(Message {
            src: envelope.text("src")?,
            dest: envelope.text("dest")?,
            msg_id: body.get("msg_id"),
            is_reply: body.get("in_reply_to").is_some(),
            body,
        })
    }

    /// The body's `type`.
    ///
    /// # Errors
    ///
    /// If the type is missing or not a string.
    pub fn kind(&self) -> Result<&'a str, String> {
        self.body.text("type")
    }

    /// Appends a reply of type `kind` from the node `id`, unless the message has no `msg_id`.
    /// `fields` writes the rest of the body. If `id` is empty, the reply comes from `dest`.
    #[doc(hidden)]
    pub fn reply(
        &self,
        out: &mut Vec<u8>,
        id: &str,
        kind: &'static str,
        fields: impl FnOnce(&mut json::Object<'_>),
    ) {
        let Some(msg_id) = self.msg_id else { return };
        let id = if id.is_empty() { self.dest } else { id };

        write(out, id, self.src, |body| {
            body.word("type", kind);
            body.value("in_reply_to", msg_id);
            fields(body);
        });
    }

    /// Appends an error as the [reply](Message::reply).
    ///
    /// # Errors
    ///
    /// Returns the refusal's text, for the log, if the message has no `msg_id` to reply to.
    #[doc(hidden)]
    pub fn refuse(&self, out: &mut Vec<u8>, id: &str, refusal: Refusal) -> Result<(), String> {
        if self.msg_id.is_none() {
            return Err(refusal.text);
        }

        self.reply(out, id, "error", |body| {
            body.int("code", refusal.code as i64);
            body.text("text", &refusal.text);
        });
        Ok(())
    }
}

/// Parses a line of input. Editors and PowerShell put a byte-order mark before the first one.
///
/// # Errors
///
/// Says where the line stops being JSON.
#[doc(hidden)]
pub fn parse(line: &[u8]) -> Result<Json<'_>, String> {
    let text = line.strip_prefix(BYTE_ORDER_MARK).unwrap_or(line);
    Json::parse(text).map_err(|error| error.to_string())
}

/// Appends a message and a newline to `out`. `fields` writes the body.
#[doc(hidden)]
pub fn write(out: &mut Vec<u8>, src: &str, dest: &str, fields: impl FnOnce(&mut json::Object<'_>)) {
    json::object(out, |envelope| {
        envelope.text("src", src);
        envelope.text("dest", dest);
        envelope.object("body", fields);
    });
    out.push(b'\n');
}

/// The fields of a JSON object.
///
/// All errors have the same form: "x is missing; it must be ..." or "x must be ...".
#[derive(Clone, Copy, Debug)]
pub struct Fields<'a>(pub &'a Json<'a>);

/// The valid values of an integer field, for error messages.
const INTEGER: &str = "an integer from -9223372036854775808 to 9223372036854775807, with no \
                       fraction or exponent";

impl<'a> Fields<'a> {
    /// Reads a required field with `read`, which returns `None` for an invalid value.
    ///
    /// # Errors
    ///
    /// If the field is missing or invalid. The error names the field and uses `expected` to
    /// describe its valid values. The other readers fail the same way.
    pub(crate) fn read<T>(
        self,
        name: &str,
        expected: impl fmt::Display,
        read: impl FnOnce(&'a Json<'a>) -> Option<T>,
    ) -> Result<T, String> {
        let Some(value) = self.0.get(name) else {
            return Err(format!("{name} is missing; it must be {expected}"));
        };
        read(value).ok_or_else(|| format!("{name} must be {expected}"))
    }

    /// A required string.
    pub fn text(self, name: &str) -> Result<&'a str, String> {
        self.read(name, "a string", Json::as_str)
    }

    /// A required integer that fits in an `i64`.
    pub fn int(self, name: &str) -> Result<i64, String> {
        self.read(name, INTEGER, Json::as_int)
    }

    /// A required non-negative integer. It fits in an `i64`, so the sum of two cannot overflow a
    /// `u64`.
    pub fn count(self, name: &str) -> Result<u64, String> {
        self.read(name, "a non-negative integer", Json::as_count)
    }

    /// The fields of a required object.
    pub fn object(self, name: &str) -> Result<Fields<'a>, String> {
        self.read(name, "an object", |value| {
            matches!(value, Json::Object(_)).then_some(Fields(value))
        })
    }

    /// Reads a required array, and each of its elements with `read_element`. `expected` describes
    /// a valid element.
    pub fn list<T>(
        self,
        name: &str,
        expected: &str,
        read_element: impl Fn(&'a Json<'a>) -> Option<T>,
    ) -> Result<Vec<T>, String> {
        let array = format_args!("an array in which each element is {expected}");
        let elements = self.read(name, array, Json::as_array)?;

        let mut list = Vec::with_capacity(elements.len());
        for element in elements {
            let Some(element) = read_element(element) else {
                return Err(format!("an element of {name} must be {expected}"));
            };
            list.push(element);
        }
        Ok(list)
    }

    /// An optional field; `None` if it is absent or null, which client libraries write for "none".
    /// In a required field `null` is a value like any other, and an `echo` returns it.
    pub fn get(self, name: &str) -> Option<&'a Json<'a>> {
        self.0
            .get(name)
            .filter(|value| !matches!(value, Json::Null))
    }

    /// Reads an optional field with `read`, one of the other readers.
    pub fn optional<T>(
        self,
        name: &str,
        read: impl FnOnce(Self, &str) -> Result<T, String>,
    ) -> Result<Option<T>, String> {
        match self.get(name) {
            Some(_) => read(self, name).map(Some),
            None => Ok(None),
        }
    }

    /// An optional boolean; false if it is absent.
    pub fn flag(self, name: &str) -> Result<bool, String> {
        match self.get(name) {
            None => Ok(false),
            Some(Json::Bool(flag)) => Ok(*flag),
            Some(_) => Err(format!("{name} must be true or false")),
        }
    }
}

/// Linked into every program that uses this module, so that the testbed can tell our nodes from a
/// user's program with the same name.
#[doc(hidden)]
#[used]
pub static SIGNATURE: [u8; 23] = *b"hubcast-library-4f1c9a7";
