//! Strings and escapes.
//!
//! A lone surrogate (`"\ud800"`) is rejected: it is not valid Unicode, and replacing it would
//! change the client's data.

use std::borrow::Cow;
use std::ops::Range;

use super::JsonError;
use super::parser::{Parser, SURROGATE_PAIR};

/// The bytes below this are control characters, which a string must escape.
const FIRST_PRINTABLE: u8 = b' ';

/// UTF-16 writes a character above U+FFFF as two units, a *surrogate pair*. These start one.
const HIGH_SURROGATES: Range<u16> = 0xd800..0xdc00;

impl<'a> Parser<'a> {
    /// Parses a string, starting at its opening quote.
    pub fn parse_string(&mut self) -> Result<Cow<'a, str>, JsonError> {
        self.position += 1;

        // A string without escapes needs no copy.
        let plain = self.parse_plain_text()?;
        if self.skip(b'"') {
            return Ok(Cow::Borrowed(plain));
        }

        // Otherwise escapes and plain text alternate up to the closing quote.
        let mut text = plain.to_owned();
        while !self.skip(b'"') {
            text.push(self.parse_escape()?);
            text.push_str(self.parse_plain_text()?);
        }
        Ok(Cow::Owned(text))
    }

    /// Parses the text up to the next quote or backslash. Both are ASCII, so this is a character
    /// boundary.
    #[inline]
    fn parse_plain_text(&mut self) -> Result<&'a str, JsonError> {
        let start = self.position;
        while let Some(byte) = self.peek()
            && byte != b'"'
            && byte != b'\\'
            && byte >= FIRST_PRINTABLE
        {
            self.position += 1;
        }

        match self.peek() {
            Some(b'"' | b'\\') => Ok(&self.text[start..self.position]),
            Some(_) => Err(self.error("an escape instead of a control character")),
            None => Err(self.error("'\"'")),
        }
    }

    /// Parses an escape, starting at its backslash.
    fn parse_escape(&mut self) -> Result<char, JsonError> {
        let at = self.position;
        self.position += 1;

        let character = match self.peek() {
            Some(b'u') => {
                return self
                    .parse_unicode_escape()
                    .map_err(|expected| JsonError { at, expected });
            }
            Some(byte @ (b'"' | b'\\' | b'/')) => char::from(byte),
            Some(b'b') => '\u{8}',
            Some(b'f') => '\u{c}',
            Some(b'n') => '\n',
            Some(b'r') => '\r',
            Some(b't') => '\t',
            _ => return Err(self.error("one of \" \\ / b f n r t u after a backslash")),
        };
        self.position += 1;
        Ok(character)
    }

    /// Parses `uXXXX`, or a surrogate pair `uXXXX\uXXXX` (RFC 8259, section 7).
    fn parse_unicode_escape(&mut self) -> Result<char, &'static str> {
        let mut units = vec![self.parse_hex4()?];
        if HIGH_SURROGATES.contains(&units[0]) && self.text[self.position..].starts_with("\\u") {
            self.position += 1;
            units.push(self.parse_hex4()?);
        }

        char::decode_utf16(units)
            .next()
            .and_then(Result::ok)
            .ok_or(SURROGATE_PAIR)
    }

    /// Parses `uXXXX`.
    fn parse_hex4(&mut self) -> Result<u16, &'static str> {
        let digits = self
            .text
            .get(self.position + 1..self.position + 5)
            .unwrap_or("?");
        self.position += 5;

        // `from_str_radix` alone would accept a sign.
        let is_hex = digits.bytes().all(|digit| digit.is_ascii_hexdigit());
        let number = u16::from_str_radix(digits, 16).ok().filter(|_| is_hex);
        number.ok_or("four hexadecimal digits after \\u")
    }
}

/// The length of `text` as a JSON string, in bytes, including its two quotes.
pub fn string_length(text: &str) -> usize {
    let length = |byte| match byte {
        b'"' | b'\\' | b'\n' | b'\r' | b'\t' => 2,
        0..FIRST_PRINTABLE => 6, // As in \u001f.
        _ => 1,
    };
    2 + text.bytes().map(length).sum::<usize>()
}

/// Appends `text` as a JSON string. Only quotes, backslashes and control characters are escaped.
pub fn encode_str(text: &str, out: &mut Vec<u8>) {
    out.push(b'"');

    // Copy the text between two escapes in one piece.
    let mut rest = text.as_bytes();
    while let Some(at) = rest
        .iter()
        .position(|&byte| byte < FIRST_PRINTABLE || byte == b'"' || byte == b'\\')
    {
        out.extend_from_slice(&rest[..at]);
        match rest[at] {
            b'"' => out.extend_from_slice(b"\\\""),
            b'\\' => out.extend_from_slice(b"\\\\"),
            b'\n' => out.extend_from_slice(b"\\n"),
            b'\r' => out.extend_from_slice(b"\\r"),
            b'\t' => out.extend_from_slice(b"\\t"),
            byte => out.extend_from_slice(format!("\\u{byte:04x}").as_bytes()),
        }
        rest = &rest[at + 1..];
    }

    out.extend_from_slice(rest);
    out.push(b'"');
}
