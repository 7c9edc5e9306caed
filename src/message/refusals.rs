//! What a node says about requests and lines that it refuses.

use crate::json::JsonError;

/// The error codes of Maelstrom that the node uses. All of them except [`Timeout`] are *definite*:
/// the operation has not happened, and never will.
///
/// [`Timeout`]: ErrorCode::Timeout
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ErrorCode {
    /// The operation has not finished in time. It may still happen.
    Timeout = 0,
    /// The node does not support this type of request.
    NotSupported = 10,
    /// The node cannot execute the request yet, for example before `init`.
    TemporarilyUnavailable = 11,
    /// A field is missing or invalid.
    MalformedRequest = 12,
    /// The key does not exist.
    KeyDoesNotExist = 20,
    /// The key has another value than the one that the request names.
    PreconditionFailed = 22,
}

/// The reason why a request was refused. A refused request has changed no state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refusal {
    /// The code of the error reply.
    pub code: ErrorCode,
    /// What is wrong, and what would be valid.
    pub text: String,
}

/// A field reader returns its error as text. Such an error means that the request is malformed.
impl From<String> for Refusal {
    fn from(text: String) -> Refusal {
        let code = ErrorCode::MalformedRequest;
        Refusal { code, text }
    }
}

/// The maximum length of a received text that the log or a refusal repeats.
///
/// Unit: characters. A message may have 16 MiB, and people have to read the log.
const MAX_QUOTED: usize = 200;

/// Returns `text`, or its first 200 characters and `...` if it is longer.
pub fn clip(text: &str) -> String {
    match text.char_indices().nth(MAX_QUOTED) {
        Some((end, _)) => format!("{}...", &text[..end]),
        None => text.to_owned(),
    }
}

/// The byte-order mark of UTF-8, with which some programs begin their output.
pub const BYTE_ORDER_MARK: &[u8] = b"\xef\xbb\xbf";

/// The likely reason why a line is not JSON, if its form shows one: the program or the editor
/// that wrote the line has another idea of text than the protocol.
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
    let is_part = match text.first() {
        Some(b'{' | b'[') => error.at >= line.trim_ascii_end().len(),
        first => matches!(first, Some(b'}' | b']' | b'"')),
    };
    is_part.then_some("a message must be one line")
}
