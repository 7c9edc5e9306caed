//! Rewrites a node's JSON as Maelstrom's parser reads it, where that differs from
//! [ours](hubcast::json). The checkers see only the result.

use std::collections::BTreeSet;

use hubcast::json::{Json, JsonError, JsonErrorKind};

/// The nesting limit of Maelstrom's JSON parser.
pub const MAX_DEPTH: usize = 1000;

/// Rewrites the line the way Maelstrom's parser reads it, if it tolerates this error. Each call
/// removes one kind of error, so repeated calls terminate.
pub fn repair(line: &[u8], error: &JsonError) -> Option<Vec<u8>> {
    let is_object = line.trim_ascii_start().starts_with(b"{");
    match error.kind() {
        JsonErrorKind::InvalidUtf8 => Some(String::from_utf8_lossy(line).into_owned().into_bytes()),
        // A log line may start with a number, which is not a message.
        JsonErrorKind::TrailingText if is_object => Some(line[..error.at].to_vec()),
        JsonErrorKind::LoneSurrogate => Some(replace_lone_surrogates(line)).filter(|it| it != line),
        _ if is_object => Some(escape_controls(line)).filter(|it| it.len() > line.len()),
        _ => None,
    }
}

/// Escapes each control character inside a string. A line break stays, since Maelstrom ends the
/// line there.
fn escape_controls(line: &[u8]) -> Vec<u8> {
    let mut escaped = Vec::with_capacity(line.len());
    let (mut is_in_string, mut follows_backslash) = (false, false);
    for &byte in line {
        if is_in_string && !follows_backslash && byte < b' ' && !b"\r\n".contains(&byte) {
            escaped.extend(format!("\\u{byte:04x}").bytes());
        } else {
            escaped.push(byte);
        }
        is_in_string ^= byte == b'"' && !follows_backslash;
        follows_backslash = byte == b'\\' && !follows_backslash;
    }
    escaped
}

/// Replaces each escaped lone surrogate with U+FFFD.
///
/// JSON escapes a character above U+FFFF as a pair of *surrogates*: one from D800 to DBFF, then one
/// from DC00 to DFFF. Either is meaningless alone.
fn replace_lone_surrogates(line: &[u8]) -> Vec<u8> {
    const ESCAPE_LENGTH: usize = r"\u0000".len();
    let unit = |at: usize| -> Option<u16> {
        let digits = line.get(at..at + ESCAPE_LENGTH)?.strip_prefix(b"\\u")?;
        u16::from_str_radix(std::str::from_utf8(digits).ok()?, 16).ok()
    };

    let mut repaired = line.to_vec();
    let mut at = 0;
    while let Some(offset) = line[at..].iter().position(|&byte| byte == b'\\') {
        at += offset;
        at += match (unit(at), unit(at + ESCAPE_LENGTH)) {
            // A valid pair.
            (Some(0xd800..0xdc00), Some(0xdc00..0xe000)) => 2 * ESCAPE_LENGTH,
            (Some(0xd800..0xe000), _) => {
                repaired[at..at + ESCAPE_LENGTH].copy_from_slice(b"\\ufffd");
                ESCAPE_LENGTH
            }
            // Skip the escaped character, which may be another backslash.
            _ => 2.min(line.len() - at),
        };
    }
    repaired
}

/// Keeps only the last of an object's members with the same name, at any depth. Returns whether
/// it removed any.
pub fn remove_repeated_members(json: &mut Json<'_>) -> bool {
    let mut has_removed = false;
    match json {
        Json::Array(elements) => {
            for element in elements {
                has_removed |= remove_repeated_members(element);
            }
        }
        Json::Object(members) => {
            let mut names = BTreeSet::new();
            members.reverse();
            members.retain_mut(|(name, value)| {
                let is_last = names.insert(name.clone());
                has_removed |= !is_last || remove_repeated_members(value);
                is_last
            });
            members.reverse();
        }
        _ => {}
    }
    has_removed
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The JSON that Maelstrom reads from this line.
    fn read(line: &[u8]) -> Result<String, JsonError> {
        let mut line = line.to_vec();
        loop {
            let error = match Json::parse_nested(&line, MAX_DEPTH) {
                Ok(json) => return Ok(json.to_string()),
                Err(error) => error,
            };
            line = repair(&line, &error).ok_or(error)?;
        }
    }

    #[test]
    fn text_after_the_first_value_is_ignored() {
        for line in [
            &b"{\"a\":1};"[..],
            b"{\"a\":1}\0",
            b"{\"a\":1}{\"b\":2}",
            b"{\"a\":1} done \xff",
        ] {
            assert_eq!(
                read(line).as_deref(),
                Ok("{\"a\":1}"),
                "for the bytes {line:?}"
            );
        }
    }

    #[test]
    fn invalid_unicode_becomes_the_replacement_character() {
        for (line, text) in [
            (&b"[\"a\xffb\"]"[..], "a\u{fffd}b"),
            (br#"["\ud800"]"#, "\u{fffd}"),
            (br#"["\udc00\ud83d\ude00"]"#, "\u{fffd}\u{1f600}"),
            (br#"["\\ud800\ud800"]"#, "\\\\ud800\u{fffd}"),
        ] {
            assert_eq!(
                read(line),
                Ok(format!("[\"{text}\"]")),
                "for the bytes {line:?}"
            );
        }
    }

    #[test]
    fn messages_may_nest_a_thousand_levels_deep() {
        let nested = |depth| "[".repeat(depth) + &"]".repeat(depth);
        assert!(read(nested(MAX_DEPTH).as_bytes()).is_ok());
        assert!(read(nested(MAX_DEPTH + 1).as_bytes()).is_err());
    }

    #[test]
    fn a_string_may_contain_raw_controls_but_no_line_break() {
        let repaired = read(b"{\"a\\\"\t\":\t\"\x1b\"}");
        assert_eq!(repaired, read(br#"{"a\"\t":"\u001b"}"#));
        assert!(repaired.is_ok());
        assert!(read(b"{\"a\":\"\r\"}").is_err());
    }

    #[test]
    fn the_last_of_a_repeated_member_counts_at_any_depth() {
        let mut json = Json::parse(br#"{"a":1,"b":[{"a":2,"a":3}],"\u0061":4}"#).unwrap();
        assert!(remove_repeated_members(&mut json));
        assert_eq!(json.to_string(), r#"{"b":[{"a":3}],"a":4}"#);
        assert!(!remove_repeated_members(&mut json));
    }
}
