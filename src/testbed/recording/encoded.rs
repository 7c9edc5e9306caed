//! Values that a node has stored as a text: JSON in a text, or in base64.
//!
//! Some languages store bytes where others store JSON. Then `"WzEsMl0="` is `[1,2]`. Without this, a
//! number would be looked for in the letters of such a text.

use hubcast::json::Json;

/// The shortest text that is read as base64. A shorter one may be a word.
const MIN_BASE64: usize = 4;

/// The value for which this one stands; `None` if it is no such text.
pub fn decode(value: &Json<'_>) -> Option<Json<'static>> {
    let text = value.as_str()?;
    let parse = |text: &[u8]| {
        let json = Json::parse(text).ok()?;
        let is_composed = json.as_array().is_some() || json.as_object().is_some();
        is_composed.then(|| json.to_static())
    };
    parse(text.as_bytes()).or_else(|| parse(&decode_base64(text)?))
}

/// The bytes of a text in base64, with or without its padding; `None` if it is none.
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
    fn a_list_or_an_object_in_a_text_is_decoded_and_any_other_text_stays() {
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
            assert_eq!(decoded.as_deref(), value, "{text}");
        }
    }
}
