//! Parsing text into a [`Json`] value.
//!
//! This is a recursive-descent parser, with one function per grammar rule. It looks at each byte a
//! constant number of times, so it runs in linear time.

use std::borrow::Cow;
use std::fmt;

use super::Json;
use super::limits::Limits;

impl<'a> Json<'a> {
    /// Parses `text`, which must be a single JSON value, optionally surrounded by whitespace.
    ///
    /// # Errors
    ///
    /// [`JsonError`] if `text` is not JSON, exceeds `MAX_DEPTH` or
    /// `MAX_VALUES`, or has trailing characters. The encoding must be UTF-8
    /// without a byte order mark.
    pub fn parse(text: &'a [u8]) -> Result<Json<'a>, JsonError> {
        Json::parse_with_limits(Limits::default(), text)
    }

    /// Like [`parse`](Json::parse), but with `max_depth` in place of
    /// `MAX_DEPTH`.
    ///
    /// Each level needs up to 1 KiB of the thread's stack.
    ///
    /// # Errors
    ///
    /// See [`parse`](Json::parse).
    #[doc(hidden)]
    pub fn parse_nested(text: &'a [u8], max_depth: usize) -> Result<Json<'a>, JsonError> {
        Json::parse_with_limits(Limits::with_depth(max_depth), text)
    }

    /// Parses JSON that this program wrote, with no limit on values.
    pub(crate) fn parse_own(text: &'a [u8]) -> Result<Json<'a>, JsonError> {
        Json::parse_with_limits(Limits::trusted(), text)
    }

    fn parse_with_limits(limits: Limits, text: &'a [u8]) -> Result<Json<'a>, JsonError> {
        let text = std::str::from_utf8(text).map_err(|error| JsonError {
            at: error.valid_up_to(),
            expected: UTF_8,
        })?;

        let mut parser = Parser {
            text,
            position: 0,
            limits,
        };
        parser.skip_whitespace();
        let value = parser.parse_value(0)?;
        parser.skip_whitespace();

        if parser.position < text.len() {
            return Err(parser.error(END_OF_LINE));
        }
        Ok(value)
    }
}

/// Why the input is not valid JSON. The parser returns no partial value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JsonError {
    /// The offset of the first invalid byte.
    pub at: usize,
    /// What the parser expected at that position.
    pub expected: &'static str,
}

const UTF_8: &str = "UTF-8";
const END_OF_LINE: &str = "the end of the line";
pub const SURROGATE_PAIR: &str = "a surrogate pair, not half of one";

/// The errors that a more lenient reader could recover from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum JsonErrorKind {
    /// The input is not UTF-8.
    InvalidUtf8,
    /// Text follows a complete value.
    TrailingText,
    /// A `\u` escape is half of a surrogate pair.
    LoneSurrogate,
    /// Any other error.
    Other,
}

impl JsonError {
    /// Classifies the error.
    #[doc(hidden)]
    pub fn kind(&self) -> JsonErrorKind {
        match self.expected {
            UTF_8 => JsonErrorKind::InvalidUtf8,
            END_OF_LINE => JsonErrorKind::TrailingText,
            SURROGATE_PAIR => JsonErrorKind::LoneSurrogate,
            _ => JsonErrorKind::Other,
        }
    }
}

impl fmt::Display for JsonError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "not JSON at byte {}: expected {}",
            self.at, self.expected
        )
    }
}

impl std::error::Error for JsonError {}

/// A cursor into the text. Each method consumes exactly one grammar rule.
pub struct Parser<'a> {
    pub text: &'a str,
    pub position: usize,
    limits: Limits,
}

impl<'a> Parser<'a> {
    /// The next byte. Every byte passes through here, so it avoids calls that only an optimised
    /// build would inline.
    #[inline(always)]
    pub fn peek(&self) -> Option<u8> {
        let bytes = self.text.as_bytes();
        if self.position < bytes.len() {
            Some(bytes[self.position])
        } else {
            None
        }
    }

    /// Consumes the next byte if it is `byte`, and returns whether it did.
    #[inline(always)]
    pub fn skip(&mut self, byte: u8) -> bool {
        let is_next = matches!(self.peek(), Some(next) if next == byte);
        if is_next {
            self.position += 1;
        }
        is_next
    }

    /// An error at the current position.
    pub fn error(&self, expected: &'static str) -> JsonError {
        JsonError {
            at: self.position,
            expected,
        }
    }

    #[inline]
    fn skip_whitespace(&mut self) {
        while matches!(self.peek(), Some(b' ' | b'\t' | b'\n' | b'\r')) {
            self.position += 1;
        }
    }

    /// Parses a value inside `depth` nested arrays and objects.
    fn parse_value(&mut self, depth: usize) -> Result<Json<'a>, JsonError> {
        self.limits
            .count_value()
            .map_err(|expected| self.error(expected))?;

        // The first byte decides the type, so the parser never has to backtrack.
        match self.peek() {
            Some(b'{') => {
                let members = self.parse_list(depth, b'}', "',' or '}'", Parser::parse_member)?;
                Ok(Json::Object(members))
            }
            Some(b'[') => {
                let elements = self.parse_list(depth, b']', "',' or ']'", Parser::parse_value)?;
                Ok(Json::Array(elements))
            }
            Some(b'"') => self.parse_string().map(Json::String),
            Some(b'-' | b'0'..=b'9') => self.parse_number(),
            Some(b't') => self.parse_literal("true", Json::Bool(true)),
            Some(b'f') => self.parse_literal("false", Json::Bool(false)),
            Some(b'n') => self.parse_literal("null", Json::Null),
            _ => Err(self.error("a value")),
        }
    }

    /// Consumes `word`, and returns the `value` that it stands for.
    fn parse_literal(
        &mut self,
        word: &'static str,
        value: Json<'a>,
    ) -> Result<Json<'a>, JsonError> {
        if !self.text[self.position..].starts_with(word) {
            return Err(self.error("true, false or null"));
        }
        self.position += word.len();
        Ok(value)
    }

    /// Parses an array or object up to `close`, calling `parse_one` for each element. `expected` is
    /// the error if anything but `close` or a comma follows one.
    fn parse_list<T>(
        &mut self,
        depth: usize,
        close: u8,
        expected: &'static str,
        parse_one: impl Fn(&mut Parser<'a>, usize) -> Result<T, JsonError>,
    ) -> Result<Vec<T>, JsonError> {
        self.limits
            .check_depth(depth)
            .map_err(|expected| self.error(expected))?;

        // Step over the opening bracket. An empty list needs no allocation.
        self.position += 1;
        self.skip_whitespace();
        if self.skip(close) {
            return Ok(Vec::new());
        }

        let mut list = self.limits.allocate_list();
        loop {
            list.push(parse_one(self, depth + 1)?);

            self.skip_whitespace();
            if self.skip(close) {
                return Ok(list);
            }
            if !self.skip(b',') {
                return Err(self.error(expected));
            }
            self.skip_whitespace();
        }
    }

    /// Parses one `"name": value` of an object.
    fn parse_member(&mut self, depth: usize) -> Result<(Cow<'a, str>, Json<'a>), JsonError> {
        if self.peek() != Some(b'"') {
            return Err(self.error("a quoted key"));
        }
        let name = self.parse_string()?;

        self.skip_whitespace();
        if !self.skip(b':') {
            return Err(self.error("':'"));
        }

        self.skip_whitespace();
        Ok((name, self.parse_value(depth)?))
    }
}
