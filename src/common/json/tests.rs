//! What the parser and the writer produce. `tests/star/grammar.rs` lists the inputs that
//! the parser must accept and reject.

use std::borrow::Cow;

use super::*;

fn parse(text: &str) -> Result<Json<'_>, JsonError> {
    Json::parse(text.as_bytes())
}

fn value(text: &str) -> Json<'_> {
    parse(text).unwrap_or_else(|error| panic!("{text:?} should parse: {error}"))
}

/// The error's position, and what the parser expected.
fn rejection(text: &str) -> (usize, &'static str) {
    let error = parse(text).unwrap_err();
    (error.at, error.expected)
}

#[test]
fn every_kind_of_value_is_parsed() {
    assert_eq!(value("null"), Json::Null);
    assert_eq!(value(" true\t"), Json::Bool(true));
    assert_eq!(value("false"), Json::Bool(false));
    assert_eq!(value("-12"), Json::Int(-12));
    assert_eq!(value("\"a\""), Json::String("a".into()));
    assert_eq!(value("[]"), Json::Array(vec![]));
    assert_eq!(
        value("[ 1 ,[ ] ]"),
        Json::Array(vec![Json::Int(1), Json::Array(vec![])])
    );
    assert_eq!(value("{ }"), Json::Object(vec![]));
    assert_eq!(
        value(r#"{"a" : {"b":1} }"#).get("a").unwrap().get("b"),
        Some(&Json::Int(1))
    );
}

#[test]
fn i64_is_exact_and_other_numbers_keep_their_text() {
    assert_eq!(value("9223372036854775807"), Json::Int(i64::MAX));
    assert_eq!(value("-9223372036854775808"), Json::Int(i64::MIN));
    assert_eq!(value("-0"), Json::Int(0));
    for text in [
        "9223372036854775808",
        "-9223372036854775809",
        "1.0",
        "1e2",
        "-0.0",
        "1E+2",
        "0e-400",
    ] {
        assert_eq!(value(text), Json::Number(text.into()));
        assert_eq!(value(text).as_int(), None, "for the input {text}");
        assert_eq!(value(text).to_string(), text);
    }
}

#[test]
fn escapes_are_decoded() {
    assert_eq!(
        value(r#""\"\\\/\b\f\n\r\t""#).as_str(),
        Some("\"\\/\u{8}\u{c}\n\r\t")
    );
    assert_eq!(
        value(r#""\u0041\u00e9\u20AC\u0000""#).as_str(),
        Some("Aé€\0")
    );
    assert_eq!(value(r#""\ud83d\ude00!""#).as_str(), Some("😀!"));
}

#[test]
fn half_a_surrogate_pair_is_rejected() {
    for half in [r"\ud800", r"\udc00", r"\ud800\n", r"\ud800\u0041"] {
        let (_, expected) = rejection(&format!("\"{half}\""));
        assert_eq!(
            expected, "a surrogate pair, not half of one",
            "for the escape {half}"
        );
    }
}

#[test]
fn invalid_utf8_is_rejected_at_the_first_bad_byte() {
    let error = Json::parse(b"\"ab\xff\"").unwrap_err();
    assert_eq!((error.at, error.expected), (3, "UTF-8"));
}

#[test]
fn errors_give_the_position_and_what_was_expected() {
    assert_eq!(rejection(""), (0, "a value"));
    assert_eq!(rejection("{1:2}"), (1, "a quoted key"));
    assert_eq!(rejection(r#"{"a" 2}"#), (5, "':'"));
    assert_eq!(rejection("[1 2]"), (3, "',' or ']'"));
    assert_eq!(rejection("[1,]"), (3, "a value"));
    assert_eq!(rejection(r#"{"a":1,}"#), (7, "a quoted key"));
    assert_eq!(rejection("1 2"), (2, "the end of the line"));
    assert_eq!(rejection("[01]"), (2, "no digit after a leading zero"));
    assert_eq!(rejection("1."), (2, "a digit"));
    assert_eq!(rejection("nul"), (0, "true, false or null"));
    assert_eq!(
        parse("]").unwrap_err().to_string(),
        "not JSON at byte 0: expected a value"
    );
}

#[test]
fn arrays_may_be_nested_up_to_the_limit() {
    let nested = |depth| "[".repeat(depth) + &"]".repeat(depth);
    assert!(parse(&nested(MAX_DEPTH)).is_ok());
    assert_eq!(rejection(&nested(MAX_DEPTH + 1)).0, MAX_DEPTH);
    assert!(parse(&"[".repeat(1_000_000)).is_err());
    assert!(parse(&"{\"a\":".repeat(1_000_000)).is_err());
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn value_count_is_limited() {
    let list = |count: usize| "[".to_owned() + &"0,".repeat(count - 2) + "0]";
    assert!(parse(&list(MAX_VALUES)).is_ok());
    assert_eq!(rejection(&list(MAX_VALUES + 1)).1, "at most 2097152 values");
}

#[test]
fn parsed_values_round_trip() {
    for text in [
        "null",
        "[true,false,[],{}]",
        r#"{"a":1,"b":{"c":[1.5e300,"x"]},"a":2}"#,
        r#""tab\t quote\" back\\ bell\u0007 é€😀""#,
        "-9223372036854775808",
    ] {
        assert_eq!(value(text).to_string(), text);
        assert_eq!(value(text).to_static(), value(text));
    }
}

#[test]
fn text_without_escapes_is_borrowed() {
    std::assert_matches!(
        value(r#"{"name":"value"}"#).as_object(),
        Some([(Cow::Borrowed("name"), Json::String(Cow::Borrowed("value")))])
    );
}

#[test]
fn integers_of_every_length_match_to_string() {
    let ints: Vec<i64> = (0..19)
        .map(|power| 10i64.pow(power))
        .flat_map(|power| [power - 1, power, power + 1, power * 9 / 2])
        .flat_map(|int| [int, -int])
        .chain([i64::MIN, i64::MIN + 1, i64::MAX])
        .collect();
    for int in ints {
        let mut out = Vec::new();
        encode_int(int, &mut out);
        assert_eq!(String::from_utf8(out), Ok(int.to_string()));
    }
}

#[test]
fn every_spelling_of_a_value_has_the_same_canonical_form() {
    let canonical = |text: &str| value(text).to_canonical().to_string();
    for (text, expected) in [
        ("1e3", "1000.0"),
        ("1000", "1000"),
        ("1.0E21", "1e21"),
        ("0.10", "0.1"),
        ("1e400", "1e400"),
        ("18446744073709551615", "18446744073709551615"),
        (
            r#"[{"b":0, "\u0061":[15e-1], "b":2}]"#,
            r#"[{"a":[1.5],"b":2}]"#,
        ),
    ] {
        assert_eq!(canonical(text), expected);
        assert_eq!(canonical(expected), expected);
    }
}
