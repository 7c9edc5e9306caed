//! Decides which messages of an unknown protocol are copies of each other.

use std::hash::{DefaultHasher, Hash, Hasher};

use hubcast::json::Json;

use crate::recording::event::text_of;
use crate::recording::reader::content;

/// The maximum length of an excerpt, in characters.
const MAX_EXCERPT: usize = 70;

/// How many elements of an array count towards its fingerprint, besides its length.
const MAX_ELEMENTS: usize = 256;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Purpose {
    /// Anything but a reply, whether or not it expects one.
    Request,
    /// A reply with fields of its own. It could be gossip with a type such as `read_ok`.
    Reply,
    /// A reply that cannot be gossip: an error, an ok without fields, or an ok to an ok.
    MereReply,
}

/// What a message says, regardless of its IDs.
pub struct Content {
    pub purpose: Purpose,
    /// The fingerprint of the type alone.
    pub kind: u64,
    /// Equal for copies. Replies of one type are all copies, since an error may quote its cause.
    pub fingerprint: u64,
    /// Whether it holds a number, unlike a heartbeat or a bare ack.
    pub has_data: bool,
}

impl Content {
    pub fn of(body: &Json<'_>) -> Content {
        // Nodes that reply to everything add an `_ok` to the type each time.
        let full_kind = text_of(body, "type");
        let kind = full_kind.trim_end_matches("_ok");
        // Some encoders write a missing ID as null or 0.
        let in_reply_to = body.get("in_reply_to").and_then(Json::as_int);
        let is_reply = full_kind.ends_with("_ok") || in_reply_to.is_some_and(|id| id != 0);
        let is_bare = content(body).next().is_none();
        let purpose = if kind == "error" || full_kind.ends_with("_ok_ok") || is_reply && is_bare {
            Purpose::MereReply
        } else if is_reply {
            Purpose::Reply
        } else {
            Purpose::Request
        };

        let fields = content(body).map(|(name, value)| hash((name, fingerprint(value))));
        let fields = (purpose == Purpose::Request).then(|| combine(fields));
        Content {
            purpose,
            kind: hash(kind),
            fingerprint: hash((kind, purpose, fields)),
            has_data: content(body).any(|(_, value)| has_number(value)),
        }
    }
}

/// Whether a body may just say that there is nothing new: a field is empty or, unless
/// `is_zero_data`, zero.
pub fn may_be_idle(body: &Json<'_>, is_zero_data: bool) -> bool {
    content(body).any(|(_, value)| match value {
        Json::Null => true,
        Json::Int(0) => !is_zero_data,
        Json::String(text) => text.is_empty(),
        Json::Array(elements) => elements.is_empty(),
        Json::Object(members) => members.is_empty() || may_be_idle(value, is_zero_data),
        Json::Bool(_) | Json::Int(_) | Json::Number(_) => false,
    })
}

/// A body's type and fields, shortened: `copy message=6`.
pub fn excerpt(body: &Json<'_>) -> String {
    let kind = text_of(body, "type");
    let mut text = match kind.split_once("_ok_ok_ok") {
        Some((first_kind, _)) => format!("{first_kind}_ok_ok..."),
        None => kind.to_owned(),
    };
    text.extend(content(body).map(|(name, value)| format!(" {name}={value}")));

    if let Some((end, _)) = text.char_indices().nth(MAX_EXCERPT) {
        text.replace_range(end.., "...");
    }
    text.trim_start().replace(char::is_control, " ")
}

fn hash(value: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}

/// Combines hashes in any order, because sets and maps are often encoded in a random one.
fn combine(hashes: impl Iterator<Item = u64>) -> u64 {
    hashes.fold(0, u64::wrapping_add)
}

fn fingerprint(value: &Json<'_>) -> u64 {
    match value {
        Json::Null => 0,
        Json::Bool(flag) => hash(flag),
        Json::Int(number) => hash(number),
        Json::Number(text) | Json::String(text) => hash(text),
        Json::Array(elements) => {
            let sample = elements.iter().take(MAX_ELEMENTS).map(fingerprint);
            hash((elements.len(), combine(sample)))
        }
        Json::Object(members) => combine(
            members
                .iter()
                .map(|(name, value)| hash((name, fingerprint(value)))),
        ),
    }
}

fn has_number(value: &Json<'_>) -> bool {
    // A node's name is not data.
    let is_in = |text: &str| !text.starts_with('n') && text.contains(|c: char| c.is_ascii_digit());

    match value {
        Json::Null | Json::Bool(_) => false,
        Json::Int(_) | Json::Number(_) => true,
        Json::String(text) => is_in(text),
        Json::Array(elements) => elements.iter().any(has_number),
        Json::Object(members) => members
            .iter()
            .any(|(name, value)| is_in(name) || has_number(value)),
    }
}
