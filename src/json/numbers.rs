//! Numbers. Integers are parsed exactly, and other numbers are kept as text. Writing has to be
//! fast, because a reply may contain a million integers.

use std::borrow::Cow;

use super::parser::Parser;
use super::{Json, JsonError, list};

impl<'a> Parser<'a> {
    /// Parses at least one digit. Returns the number modulo 2^64.
    fn parse_digits(&mut self) -> Result<u64, JsonError> {
        let start = self.position;
        let mut number: u64 = 0;
        while let Some(digit @ b'0'..=b'9') = self.peek() {
            number = number.wrapping_mul(10).wrapping_add((digit - b'0') as u64);
            self.position += 1;
        }
        if self.position == start {
            return Err(self.error("a digit"));
        }
        Ok(number)
    }

    pub fn parse_number(&mut self) -> Result<Json<'a>, JsonError> {
        let start = self.position;
        let is_negative = self.skip(b'-');
        let first = self.position;
        let magnitude = self.parse_digits()?;
        let digits = self.position - first;
        if digits > 1 && self.text.as_bytes()[first] == b'0' {
            self.position = first + 1;
            return Err(self.error("no digit after a leading zero"));
        }
        if self.skip(b'.') {
            self.parse_digits()?;
        }
        if self.skip(b'e') || self.skip(b'E') {
            let _ = self.skip(b'+') || self.skip(b'-');
            self.parse_digits()?;
        }
        // Any integer of up to 18 digits fits in an `i64`.
        if self.position == first + digits && digits <= 18 {
            let int = magnitude as i64;
            return Ok(Json::Int(if is_negative { -int } else { int }));
        }
        // `parse` rejects fractions, exponents and integers that overflow.
        let text = &self.text[start..self.position];
        let int = text.parse().map(Json::Int);
        Ok(int.unwrap_or(Json::Number(Cow::Borrowed(text))))
    }
}

/// Appends `int` in decimal.
///
/// A `read` reply may hold a million integers, so this writes eight digits at a time, which is more
/// than twice as fast as one by one. Without inlining, call overhead would be 7% of the time to
/// write such a reply.
#[inline(always)]
pub fn encode_int(int: i64, out: &mut Vec<u8>) {
    if int < 0 {
        out.push(b'-');
    }
    let magnitude = int.unsigned_abs();
    let (high, low) = (magnitude / EIGHT_DIGITS, magnitude % EIGHT_DIGITS);
    if high == 0 {
        encode_leading_digits(low, out);
    } else if high < EIGHT_DIGITS {
        encode_leading_digits(high, out);
        out.extend_from_slice(&eight_digits(low));
    } else {
        encode_leading_digits(high / EIGHT_DIGITS, out);
        out.extend_from_slice(&eight_digits(high % EIGHT_DIGITS));
        out.extend_from_slice(&eight_digits(low));
    }
}

/// The smallest nine-digit number.
const EIGHT_DIGITS: u64 = 100_000_000;

/// `0000` to `9999`, in 40 kB. A two-digit table makes formatting almost 50% slower.
static FOUR_DIGITS: [[u8; 4]; 10_000] = {
    let mut digits = [[b'0'; 4]; 10_000];
    let mut number = 0;
    while number < digits.len() {
        digits[number][0] += (number / 1000) as u8;
        digits[number][1] += (number / 100 % 10) as u8;
        digits[number][2] += (number / 10 % 10) as u8;
        digits[number][3] += (number % 10) as u8;
        number += 1;
    }
    digits
};

/// The digits of `number`, which is below [`EIGHT_DIGITS`], with leading zeros.
fn eight_digits(number: u64) -> [u8; 8] {
    let [a, b, c, d] = FOUR_DIGITS[(number / 10_000) as usize];
    let [e, f, g, h] = FOUR_DIGITS[(number % 10_000) as usize];
    [a, b, c, d, e, f, g, h]
}

/// Appends `number`, which is below [`EIGHT_DIGITS`], without leading zeros.
///
/// The digits form a `u64` with the first in its lowest byte, so a shift removes the zeros. All
/// eight bytes are copied at once, and the excess is truncated.
fn encode_leading_digits(number: u64, out: &mut Vec<u8>) {
    let text = u64::from_le_bytes(eight_digits(number));
    let non_zero_digits = text ^ u64::from_le_bytes(*b"00000000");
    // Always keep the last digit, so that 0 is written.
    let zeros = (non_zero_digits | 1 << 56).trailing_zeros() / 8;
    let end = out.len() + 8 - zeros as usize;
    out.extend_from_slice(&(text >> (8 * zeros)).to_le_bytes());
    out.truncate(end);
}

/// Appends all integers in the inclusive `ranges` as one array.
pub fn encode_ranges(ranges: impl Iterator<Item = (i64, i64)>, out: &mut Vec<u8>) {
    list(
        out,
        ranges.flat_map(|(first, last)| first..=last),
        encode_int,
    );
}
