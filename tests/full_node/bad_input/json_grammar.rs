//! The full node's parser, on the cases that it shares with the star's.

#[path = "../../star/grammar.rs"]
mod grammar;

use hubcast::json::Json;

#[test]
fn valid_json_round_trips() {
    for text in grammar::VALID {
        let shown = String::from_utf8_lossy(text);
        let value =
            Json::parse(text).unwrap_or_else(|error| panic!("{shown} should parse: {error}"));
        let mut encoded = Vec::new();
        value.encode(&mut encoded);
        assert_eq!(Json::parse(&encoded).as_ref(), Ok(&value), "for {shown}");
    }
}

#[test]
fn invalid_json_is_rejected() {
    for text in grammar::INVALID {
        let shown = text.escape_ascii();
        assert!(Json::parse(text).is_err(), "`{shown}` should be rejected");
    }
}

#[test]
fn every_truncation_of_valid_json_is_rejected() {
    let text = grammar::WHOLE.as_bytes();
    assert!(Json::parse(text).is_ok());
    for end in 0..text.len() {
        assert!(
            Json::parse(&text[..end]).is_err(),
            "the first {end} bytes alone should be rejected"
        );
    }
}

#[test]
fn deep_nesting_of_any_shape_is_rejected() {
    for part in grammar::OPENINGS {
        let text = part.repeat((16 << 20) / part.len());
        let error = Json::parse(text.as_bytes()).expect_err("deep nesting should be rejected");
        assert!(
            error.expected.contains("128 nested"),
            "repeating `{part}` should hit the nesting limit, got: {error}"
        );
    }
}
