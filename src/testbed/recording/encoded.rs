//! Decodes JSON that a node has stored inside a string, directly or as base64.
//!
//! Some languages store bytes rather than JSON, so that `[1,2]` becomes `"WzEsMl0="`. Without
//! decoding, we would search those letters for numbers.

use hubcast::json::Json;

/// Shorter strings are not treated as base64, since they may be words.
const MIN_BASE64: usize = 4;

/// The array or object encoded in this string, if any.
pub fn decode(value: &Json<'_>) -> Option<Json<'static>> {
    let text = value.as_str()?;
    let parse = |text: &[u8]| {
        let json = Json::parse(text).ok()?;
        let is_container = json.as_array().is_some() || json.as_object().is_some();
        is_container.then(|| json.to_static())
    };
    parse(text.as_bytes()).or_else(|| parse(&decode_base64(text)?))
}

/// Decodes base64, with or without padding.
fn decode_base64(text: &str) -> Option<Vec<u8>> {
    let digits = text.trim_end_matches('=');
    if text.len() < MIN_BASE64 {
        return None;
    }
    let (mut bytes, mut bits, mut length) = (Vec::new(), 0_u32, 0);
    for digit in digits.bytes() {
        let digit = match digit {
            b'A'..=b'Z' => digit - b'A',
            b'a'..=b'z' => digit - b'a' + 26,
            b'0'..=b'9' => digit - b'0' + 52,
            b'+' | b'-' => 62,
            b'/' | b'_' => 63,
            _ => return None,
        };
        bits = bits << 6 | u32::from(digit);
        length += 6;
        if length >= 8 {
            length -= 8;
            bytes.push((bits >> length) as u8);
        }
    }
    Some(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn decodes_only_strings_that_hold_an_array_or_object() {
        for (text, value) in [
            ("[1,2]", Some("[1,2]")),
            ("WzEsMl0=", Some("[1,2]")),
            ("WzEsMl0", Some("[1,2]")),
            ("eyJsb2ciOls3XX0=", Some(r#"{"log":[7]}"#)),
            ("MTI=", None),
            ("12", None),
            ("sum", None),
            ("a text", None),
        ] {
            let decoded = decode(&Json::String(text.into())).map(|json| json.to_string());
            assert_eq!(decoded.as_deref(), value, "for the string {text:?}");
        }
    }
}
