//! Maelstrom's error codes, from its `resources/errors.edn`.

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ErrorCode {
    pub code: i64,
    pub name: &'static str,
    /// Whether the operation definitely did not happen, and never will.
    pub is_definite: bool,
}

const fn definite(code: i64, name: &'static str) -> ErrorCode {
    ErrorCode {
        code,
        name,
        is_definite: true,
    }
}

const fn indefinite(code: i64, name: &'static str) -> ErrorCode {
    ErrorCode {
        code,
        name,
        is_definite: false,
    }
}

/// The predefined codes. Codes from 1000 up are application-defined, and indefinite.
pub const ERRORS: [ErrorCode; 11] = [
    indefinite(0, "timeout"),
    definite(1, "node-not-found"),
    definite(10, "not-supported"),
    definite(11, "temporarily-unavailable"),
    definite(12, "malformed-request"),
    indefinite(13, "crash"),
    definite(14, "abort"),
    definite(20, "key-does-not-exist"),
    definite(21, "key-already-exists"),
    definite(22, "precondition-failed"),
    definite(30, "txn-conflict"),
];

pub fn find_error(code: i64) -> Option<&'static ErrorCode> {
    ERRORS.iter().find(|error| error.code == code)
}
