//! Compresses a report's data in two steps, which `script/unpack.js` reverses. A packed string
//! starts with the original length in decimal, and a space. Lengths and distances count bytes.
//!
//! **Delta encoding.** Each number is replaced by its difference from the last number that followed
//! the same text, or text with the same [`hash`]. Times and offsets, which grow from line to line,
//! become small, and many lines become identical.
//!
//! | number | encoding |
//! |---|---|
//! | 3 more than the last one | 6, twice the difference |
//! | 3 less | 5, one less than twice the difference |
//! | more than 15 digits, or a leading zero | itself, with another zero in front |
//!
//! **Repetitions.** Repeated text is replaced by its distance and length, as in LZ77. The output is
//! the length of this step's input, followed by a sequence of:
//!
//! | field | content |
//! |---|---|
//! | number | the length of the literal text |
//! | text | the literal text |
//! | number | how far back the repeated text begins |
//! | number | the length of the repeated text |
//!
//! These numbers are in base 26, written in letters, with the last one capitalised: `bD` is 29.

/// The maximum number of digits in a delta-encoded number. JavaScript can represent such numbers,
/// and twice their difference, exactly.
const MAX_DIGITS: usize = 15;

/// The minimum match length, in bytes.
///
/// A distance takes about four letters. This value gives the smallest report for the standard run.
const MIN_MATCH: usize = 14;

/// The number of values that [`hash`] can return.
const TABLE_SIZE: usize = 1 << 16;

/// Compresses a string.
pub fn pack(text: &str) -> String {
    let packed = replace_repetitions(&replace_numbers(text));
    format!("{} {packed}", text.len())
}

/// Replaces each number with its difference from the last one that followed the same text.
fn replace_numbers(text: &str) -> String {
    let mut last_numbers = vec![0; TABLE_SIZE];
    let (mut out, mut rest) = (String::new(), text);
    loop {
        let (before, number) = split_run(rest, false);
        let (digits, after) = split_run(number, true);
        if digits.is_empty() {
            return out + rest;
        }

        out += before;
        let is_plain = digits.len() <= MAX_DIGITS && (digits == "0" || !digits.starts_with('0'));
        match digits.parse::<i64>() {
            Ok(number) if is_plain => {
                let slot = hash(before.as_bytes());
                let difference = number - last_numbers[slot];
                last_numbers[slot] = number;
                // The lowest bit holds the sign: 3 becomes 6, and -3 becomes 5.
                out += &(2 * difference.abs() - i64::from(difference < 0)).to_string();
            }
            _ => out.extend(["0", digits]),
        }
        rest = after;
    }
}

/// Splits `text` after its leading digits, or after whatever precedes its first digit. Like the other
/// loops here, this one avoids iterators, which are several times slower in an unoptimised build.
fn split_run(text: &str, of_digits: bool) -> (&str, &str) {
    let bytes = text.as_bytes();
    let mut end = 0;
    while end < bytes.len() && bytes[end].is_ascii_digit() == of_digits {
        end += 1;
    }
    text.split_at(end)
}

/// Replaces repeated text with back-references. For example, `n3 event=suspect, n4 event=suspect`
/// becomes the literal `n3 event=suspect, n4`, then "14 bytes from 18 bytes back".
fn replace_repetitions(text: &str) -> String {
    let bytes = text.as_bytes();
    let mut packed = String::new();
    push_number(&mut packed, bytes.len());

    // Where each sequence of `MIN_MATCH` bytes was last seen, by hash. That is only a candidate for
    // a match, because hashes can collide, and an unused slot points at the start.
    let mut last_seen = vec![0; TABLE_SIZE];
    // The text before this position has been packed.
    let mut packed_until = 0;
    let mut at = 1;
    while at + MIN_MATCH <= bytes.len() {
        let slot = hash(&bytes[at..at + MIN_MATCH]);
        let candidate = last_seen[slot];
        last_seen[slot] = at;

        let length = common_ascii_length(&bytes[at..], &bytes[candidate..]);
        if length >= MIN_MATCH {
            push_step(&mut packed, &text[packed_until..at], at - candidate, length);
            at += length;
            packed_until = at;
        } else {
            at += 1;
        }
    }

    // The rest of the text is a literal that no repetition follows.
    push_step(&mut packed, &text[packed_until..], 0, 0);
    packed
}

/// How many leading bytes are the same. Only ASCII counts, so that a match splits no character.
fn common_ascii_length(one: &[u8], other: &[u8]) -> usize {
    let max = one.len().min(other.len());
    let mut length = 0;
    while length < max && one[length] == other[length] && one[length].is_ascii() {
        length += 1;
    }
    length
}

fn push_step(packed: &mut String, literal: &str, distance: usize, length: usize) {
    push_number(packed, literal.len());
    packed.push_str(literal);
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

/// The top 16 bits of a 32-bit FNV-1a hash that starts from 0. `script/unpack.js` must agree.
fn hash(text: &[u8]) -> usize {
    let (mut sum, mut rest) = (0_u32, text);
    while let [byte, later @ ..] = rest {
        (sum, rest) = ((sum ^ *byte as u32).wrapping_mul(0x0100_0193), later);
    }
    (sum >> 16) as usize
}

#[cfg(test)]
pub use tests::unpack;

#[cfg(test)]
mod tests {
    use super::*;
    use crate::support::rng::Rng;

    /// Unpacks a string, as `script/unpack.js` does.
    pub fn unpack(packed: &str) -> String {
        let (length, packed) = packed.split_once(' ').unwrap();
        let text = restore_numbers(&restore_repetitions(packed));
        assert_eq!(length, text.len().to_string());
        text
    }

    fn restore_repetitions(packed: &str) -> String {
        let mut rest = packed.bytes();
        let number = |rest: &mut std::str::Bytes<'_>| {
            let mut number = 0;
            loop {
                match rest.next().unwrap() {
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
            let position = text.len() - number(&mut rest);
            for at in position..position + number(&mut rest) {
                text.push(text[at]);
            }
        }
        assert_eq!(text.len(), length);
        String::from_utf8(text).unwrap()
    }

    fn restore_numbers(text: &str) -> String {
        let mut last_numbers = vec![0; TABLE_SIZE];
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
                let twice: i64 = digits.parse().unwrap();
                let last = &mut last_numbers[hash(before.as_bytes())];
                let sign = if twice % 2 == 0 { 1 } else { -1 };
                *last += sign * ((twice + 1) / 2);
                out += &last.to_string();
            }
            rest = &rest[start + length..];
        }
        out + rest
    }

    #[test]
    fn repeated_text_becomes_a_back_reference() {
        let text = "n3 event=suspect peer=n0, n4 event=suspect peer=n0";
        let packed = "bYbCn3 event=suspect peer=n0, n4bAWAAA";
        assert_eq!(replace_repetitions(text), packed);
        assert_eq!(restore_repetitions(packed), text);
    }

    #[test]
    fn numbers_are_delta_encoded_by_their_preceding_text() {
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
    fn any_string_round_trips() {
        let mut rng = Rng::new(1, "texts");
        // Overlapping repetitions, extreme numbers, and characters of one to four bytes.
        let parts = [
            "",
            "a",
            "{\"t\":12,\"event\":\"recv\"}\n",
            "\u{e9}t\u{e9}",
            "\u{1F600}",
            "</script>\0",
            "007 ",
            "n12345678901234567",
            "999999999999999 ",
            "0",
            "7",
        ];
        for length in 0..300 {
            let part = |_| parts[rng.below(parts.len() as u64) as usize];
            let text: String = (0..length).map(part).collect();
            assert_eq!(unpack(&pack(&text)), text);
        }
    }
}
