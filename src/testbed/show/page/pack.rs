//! Makes the text on a page shorter, in two steps. `script/unpack.js` restores it.
//!
//! **Differences.** Each number becomes the difference to the last number behind the same text. So
//! times and offsets, which grow from line to line, become small, and many lines become the same.
//!
//! | number | form |
//! |---|---|
//! | 3 more than the last one | 6, twice the difference |
//! | 3 less | 5, one less than twice the difference |
//! | one with more than 15 digits, or with a zero before them | itself, with another zero before it |
//!
//! **Repetitions.** Text that occurs again is replaced by its distance and its length, as in LZ77.
//! First comes the length of the whole text. Then there are steps:
//!
//! | part of a step | content |
//! |---|---|
//! | number | the length of the new text |
//! | text | the new text |
//! | number | how far back the repeated text begins |
//! | number | the length of the repeated text |
//!
//! These numbers have letters as digits, to base 26, and the last digit is a capital: `bD` is 29. Lengths and
//! distances count bytes of UTF-8.

use std::collections::HashMap;

/// The maximum number of digits of a number that becomes a difference. JavaScript has all of them
/// without loss, and twice their difference, too.
const MAX_DIGITS: usize = 15;

/// The minimum length of a repeated text. Unit: bytes.
///
/// Its distance takes about four letters. The page of the standard run is the shortest with this
/// minimum.
const MIN_LENGTH: usize = 14;

/// The number of entries in the table of places.
const PLACES: usize = 1 << 16;

/// Packs a text.
pub fn pack(text: &str) -> String {
    replace_repetitions(&replace_numbers(text))
}

/// Replaces each number by its difference to the last one behind the same text.
fn replace_numbers(text: &str) -> String {
    let mut last_numbers: HashMap<&str, i64> = HashMap::new();
    let (mut out, mut rest) = (String::new(), text);
    while let Some(start) = rest.find(|c: char| c.is_ascii_digit()) {
        let (before, number) = rest.split_at(start);
        let end = number.find(|c: char| !c.is_ascii_digit());
        let (digits, after) = number.split_at(end.unwrap_or(number.len()));
        out += before;
        let is_plain = digits.len() <= MAX_DIGITS && (digits == "0" || !digits.starts_with('0'));
        match digits.parse::<i64>() {
            Ok(number) if is_plain => {
                let last = last_numbers.insert(before, number).unwrap_or(0);
                let difference = number - last;
                out += &(2 * difference.abs() - i64::from(difference < 0)).to_string();
            }
            _ => out.extend(["0", digits]),
        }
        rest = after;
    }
    out + rest
}

/// Replaces text that occurs again.
fn replace_repetitions(text: &str) -> String {
    let bytes = text.as_bytes();
    // For each text of the minimum length, the place where it has begun last. Several texts may share
    // an entry, so the bytes decide whether it is the same text.
    let mut places = vec![0; PLACES];
    let mut packed = String::new();
    push_number(&mut packed, bytes.len());
    // The new text goes from `new` to `at`, and the repeated one from there to `end`.
    let (mut new, mut end) = (0, 0);
    for at in 0..(bytes.len() + 1).saturating_sub(MIN_LENGTH) {
        let entry = hash(&bytes[at..at + MIN_LENGTH]) % PLACES;
        let place = std::mem::replace(&mut places[entry], at);
        if at < end {
            continue;
        }
        // Only ASCII is repeated, so that no character is cut.
        let pairs = bytes[at..].iter().zip(&bytes[place..]);
        let length = pairs
            .take_while(|(own, other)| own == other && own.is_ascii())
            .count();
        if place < at && length >= MIN_LENGTH {
            push_step(&mut packed, &text[new..at], at - place, length);
            end = at + length;
            new = end;
        }
    }
    push_step(&mut packed, &text[new..], 0, 0);
    packed
}

fn push_step(packed: &mut String, new: &str, distance: usize, length: usize) {
    push_number(packed, new.len());
    packed.push_str(new);
    push_number(packed, distance);
    push_number(packed, length);
}

fn push_number(packed: &mut String, number: usize) {
    let mut digits = vec![b'A' + (number % 26) as u8];
    let mut rest = number / 26;
    while rest > 0 {
        digits.push(b'a' + (rest % 26) as u8);
        rest /= 26;
    }
    packed.extend(digits.iter().rev().map(|&digit| char::from(digit)));
}

/// A number that is different for most texts.
fn hash(text: &[u8]) -> usize {
    let add = |sum: u64, &byte: &u8| (sum ^ u64::from(byte)).wrapping_mul(0x100_0000_01b3);
    let sum = text.iter().fold(0, add);
    (sum >> 32) as usize
}

#[cfg(test)]
pub use tests::unpack;

#[cfg(test)]
mod tests {
    use super::*;

    /// Restores a packed text, as `script/unpack.js` does.
    pub fn unpack(packed: &str) -> String {
        restore_numbers(&restore_repetitions(packed))
    }

    fn restore_repetitions(packed: &str) -> String {
        let mut rest = packed.bytes();
        let number = |rest: &mut std::str::Bytes<'_>| {
            let mut number = 0;
            loop {
                match rest.next().expect("a digit") {
                    digit @ b'a'..=b'z' => number = (number + usize::from(digit - b'a')) * 26,
                    digit => return number + usize::from(digit - b'A'),
                }
            }
        };
        let length = number(&mut rest);
        let mut text: Vec<u8> = Vec::new();
        while rest.len() > 0 {
            let new = number(&mut rest);
            text.extend(rest.by_ref().take(new));
            let place = text.len() - number(&mut rest);
            for at in place..place + number(&mut rest) {
                text.push(text[at]);
            }
        }
        assert_eq!(text.len(), length);
        String::from_utf8(text).expect("UTF-8")
    }

    fn restore_numbers(text: &str) -> String {
        let mut last_numbers: HashMap<&str, i64> = HashMap::new();
        let mut out = String::new();
        let mut rest = text;
        while let Some(start) = rest.find(|c: char| c.is_ascii_digit()) {
            let before = &rest[..start];
            let length = rest[start..].bytes().take_while(u8::is_ascii_digit).count();
            let digits = &rest[start..start + length];
            out += before;
            if digits.len() > 1 && digits.starts_with('0') {
                out += &digits[1..];
            } else {
                let twice: i64 = digits.parse().expect("a number");
                let last = last_numbers.entry(before).or_default();
                *last += if twice % 2 == 0 {
                    twice / 2
                } else {
                    -(twice + 1) / 2
                };
                out += &last.to_string();
            }
            rest = &rest[start + length..];
        }
        out + rest
    }

    use crate::world::rng::Rng;

    #[test]
    fn a_repeated_text_becomes_its_distance_and_its_length() {
        let text = "n3 event=suspect peer=n0, n4 event=suspect peer=n0";
        let packed = "bYbCn3 event=suspect peer=n0, n4bAWAAA";
        assert_eq!(replace_repetitions(text), packed);
        assert_eq!(restore_repetitions(packed), text);
    }

    #[test]
    fn a_number_becomes_its_difference_to_the_last_one_behind_the_same_text() {
        for (text, packed) in [
            (" t:5 t:8 t:6 id:6", " t:10 t:6 t:3 id:12"),
            ("t:0.050 x:-1", "t:0.0050 x:-2"),
            (
                "a0a999999999999999a0",
                "a0a1999999999999998a1999999999999997",
            ),
            ("1234567890123456", "01234567890123456"),
        ] {
            assert_eq!(replace_numbers(text), packed);
            assert_eq!(restore_numbers(packed), text);
        }
    }

    #[test]
    fn every_text_is_restored() {
        let mut rng = Rng::new(1, "texts");
        // Many repetitions, which may overlap, and characters of one to four bytes.
        let parts = [
            "",
            "a",
            "{\"t\":12,\"event\":\"recv\"}\n",
            "\u{e9}t\u{e9}",
            "\u{1F600}",
            "</script>\0",
            "007 ",
            "n12345678901234567",
        ];
        for length in 0..300 {
            let part = |_| parts[rng.below(parts.len() as u64) as usize];
            let text: String = (0..length).map(part).collect();
            assert_eq!(unpack(&pack(&text)), text);
        }
    }
}
