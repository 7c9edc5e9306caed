//! Maelstrom's error codes, from its `resources/errors.edn`.

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ErrorCode {
    pub code: i64,
    pub name: &'static str,
    /// Whether the operation definitely did not happen, and never will.
    pub is_definite: bool,
}

const fn error(code: i64, name: &'static str, is_definite: bool) -> ErrorCode {
    ErrorCode {
        code,
        name,
        is_definite,
    }
}

/// The predefined codes. Codes from 1000 up are application-defined, and indefinite.
pub const ERRORS: [ErrorCode; 11] = [
    error(0, "timeout", false),
    error(1, "node-not-found", true),
    error(10, "not-supported", true),
    error(11, "temporarily-unavailable", true),
    error(12, "malformed-request", true),
    error(13, "crash", false),
    error(14, "abort", true),
    error(20, "key-does-not-exist", true),
    error(21, "key-already-exists", true),
    error(22, "precondition-failed", true),
    error(30, "txn-conflict", true),
];

pub fn find_error(code: i64) -> Option<&'static ErrorCode> {
    ERRORS.iter().find(|error| error.code == code)
}
