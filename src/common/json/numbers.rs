//! Numbers. Integers are parsed exactly, and other numbers are kept as text. Writing has to be
//! fast, because a reply may contain a million integers.

use std::borrow::Cow;

use super::parser::Parser;
use super::{Json, JsonError};

/// Any integer of up to this many digits fits in an `i64`.
const MAX_SAFE_DIGITS: usize = 18;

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

    /// Parses a number: an optional minus, digits, an optional fraction and an optional exponent.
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

        let integer_end = self.position;
        self.skip_fraction_and_exponent()?;
        let is_integer = self.position == integer_end;

        // Most numbers are short integers, whose value is known by now.
        if is_integer && digits <= MAX_SAFE_DIGITS {
            let int = magnitude as i64;
            return Ok(Json::Int(if is_negative { -int } else { int }));
        }

        // `parse` rejects fractions, exponents and integers that overflow.
        let text = &self.text[start..self.position];
        match text.parse() {
            Ok(int) => Ok(Json::Int(int)),
            Err(_) => Ok(Json::Number(Cow::Borrowed(text))),
        }
    }

    /// Consumes the `.5` and the `e-3` of `1.5e-3`. Either may be absent.
    #[inline(always)]
    fn skip_fraction_and_exponent(&mut self) -> Result<(), JsonError> {
        if self.skip(b'.') {
            self.parse_digits()?;
        }

        if matches!(self.peek(), Some(b'e' | b'E')) {
            self.position += 1;
            if matches!(self.peek(), Some(b'+' | b'-')) {
                self.position += 1;
            }
            self.parse_digits()?;
        }
        Ok(())
    }
}

/// Appends `int` in decimal.
///
/// A `read` reply may hold a million integers, so this writes eight digits at a time, and is
/// inlined into the loop that calls it.
#[inline(always)]
pub fn encode_int(int: i64, out: &mut Vec<u8>) {
    if int < 0 {
        out.push(b'-');
    }

    // Up to 19 digits make up to three groups. Only the first drops its leading zeros.
    let magnitude = int.unsigned_abs();
    let high = magnitude / EIGHT_DIGITS;
    let low = magnitude % EIGHT_DIGITS;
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

/// `0000` to `9999`, in 40 kB. Looking digits up saves a division for each.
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
/// This is `extend_from_slice(&digits[zeros..])`, but with the eight digits held in a `u64`. That
/// needs no loop to count the zeros, and no call to copy a varying number of bytes.
fn encode_leading_digits(number: u64, out: &mut Vec<u8>) {
    const ALL_ZEROS: u64 = u64::from_le_bytes(*b"00000000");
    const LAST_DIGIT: u64 = u64::from_le_bytes([0, 0, 0, 0, 0, 0, 0, 1]);

    // For 42 this is "00000042", with the first digit in the lowest byte.
    let text = u64::from_le_bytes(eight_digits(number));

    // XOR clears each byte that is a '0', so each leading zero becomes eight low zero bits. The
    // last digit never counts, so that 0 is written.
    let significant = (text ^ ALL_ZEROS) | LAST_DIGIT;
    let zeros = significant.trailing_zeros() / u8::BITS;

    // Shift the zeros out, which leaves "42" and six unused bytes. Append all, and drop the unused.
    let shifted = text >> (zeros * u8::BITS);
    let end = out.len() + 8 - zeros as usize;
    out.extend_from_slice(&shifted.to_le_bytes());
    out.truncate(end);
}
