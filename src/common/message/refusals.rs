//! How a node reports rejected requests and lines.

use crate::json::JsonError;

/// The Maelstrom error codes that the node uses. All of them except [`Timeout`] are *definite
/// errors*: the operation has not happened, and never will.
///
/// [`Timeout`]: ErrorCode::Timeout
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ErrorCode {
    /// The operation timed out. It may still take effect.
    Timeout = 0,
    /// The node does not support this type of request.
    NotSupported = 10,
    /// The node cannot execute the request yet, for example before `init`.
    TemporarilyUnavailable = 11,
    /// A field is missing or invalid.
    MalformedRequest = 12,
    /// The key does not exist.
    KeyDoesNotExist = 20,
    /// The key does not have the expected value.
    PreconditionFailed = 22,
}

impl ErrorCode {
    /// A refusal with this code and `text`.
    pub fn because(self, text: &str) -> Refusal {
        let text = text.into();
        Refusal { code: self, text }
    }
}

/// Why a request was rejected. A rejected request changes no state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refusal {
    /// The error code to reply with.
    pub(crate) code: ErrorCode,
    /// What was wrong and what was expected.
    pub(crate) text: String,
}

/// An error from a field reader means that the request is malformed.
impl From<String> for Refusal {
    fn from(text: String) -> Refusal {
        let code = ErrorCode::MalformedRequest;
        Refusal { code, text }
    }
}

/// The maximum number of input characters quoted in a log line or error. A message can be 16 MiB,
/// and people have to read the log.
const MAX_QUOTED: usize = 200;

/// Returns `text`, or its first 200 characters and `...` if it is longer.
pub fn clip(text: &str) -> String {
    match text.char_indices().nth(MAX_QUOTED) {
        Some((end, _)) => format!("{}...", &text[..end]),
        None => text.to_owned(),
    }
}

/// The UTF-8 byte-order mark, which some programs prepend to their output.
pub const BYTE_ORDER_MARK: &[u8] = b"\xef\xbb\xbf";

/// Guesses why a line is not JSON, from common encoding and formatting problems.
pub fn likely_cause(line: &[u8], error: &JsonError) -> Option<&'static str> {
    let rest = line.get(error.at..).unwrap_or_default();
    let text = line.trim_ascii();

    if line.contains(&0) {
        return Some("it contains NUL bytes and may be UTF-16; messages must be UTF-8");
    }
    if line.starts_with(BYTE_ORDER_MARK) {
        return Some("it begins with a byte-order mark, which JSON does not allow");
    }
    if text.contains(&b'\r') {
        return Some("its lines end in a bare CR; messages must end in LF");
    }
    if rest.starts_with("\u{201c}".as_bytes()) || rest.starts_with("\u{201d}".as_bytes()) {
        return Some("it uses curly quotes; JSON requires straight quotes");
    }
    if text.starts_with(b"{") && starts_with_non_finite_number(rest) {
        return Some("JSON has no NaN or Infinity; send null or a string instead");
    }

    // Pretty-printed JSON arrives in pieces: a first line that ends too early, and then lines that
    // start in the middle of an object.
    let is_fragment = match text.first() {
        Some(b'{' | b'[') => error.at >= line.trim_ascii_end().len(),
        first => matches!(first, Some(b'}' | b']' | b'"')),
    };
    is_fragment.then_some("a message must be one line")
}

/// Whether `text` starts with a float that JSON cannot express, as some language prints it.
fn starts_with_non_finite_number(text: &[u8]) -> bool {
    let unsigned = text.strip_prefix(b"+").unwrap_or(text);
    let mut words = unsigned.split(|byte| !byte.is_ascii_alphanumeric());
    let word = words.next().unwrap_or_default();

    ["nan", "inf", "infinity"]
        .iter()
        .any(|name| word.eq_ignore_ascii_case(name.as_bytes()))
}
