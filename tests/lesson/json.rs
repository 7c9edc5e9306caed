//! Tests the JSON parser and writer that the star and the lesson's Rust programs share.

#[path = "../../src/lesson/programs/json.rs"]
pub mod lesson_json;

use lesson_json::{Json, MAX_DEPTH, MAX_VALUES, array, number, object, parse, string};

fn rewrite(text: &str) -> String {
    parse(text).expect(text).to_string()
}

#[test]
fn the_lessons_file_is_the_stars_plus_helpers() {
    let of_lesson = include_str!("../../src/lesson/programs/json.rs");
    assert!(
        of_lesson.starts_with(include_str!("../../src/star/json.rs")),
        "src/lesson/programs/json.rs should begin with all of src/star/json.rs"
    );
}

#[test]
fn compact_json_survives_a_round_trip() {
    let texts = r#"
        null true false 0 -0 11 -1.50 1e5 1E+5 2.5e-3 0e0 1e999 9007199254740993
        -123456789012345678901234567890.000000000000000000001
        "" "a,b}" "é🐈" "\"\\" "\u0000\u001f" "\n\r\t" [] {} [[],{}] [1,"2",[null]]
        {"":0,"a\"":{"type":[true]}}"#;
    for text in texts.split_whitespace() {
        assert_eq!(rewrite(text), text);
    }
}

#[test]
fn spaces_may_surround_every_token() {
    let text = " \t{ \"a\" : [ 1 , [ ] , { } ] ,\r\n\"b\" : \" \" } \n";
    assert_eq!(rewrite(text), r#"{"a":[1,[],{}],"b":" "}"#);
}

#[test]
fn escapes_stand_for_their_characters() {
    for (text, expected) in [
        (r#""\"\\\/\b\f\n\r\t""#, "\"\\/\x08\x0c\n\r\t"),
        (r#""\u00e9\u00E9\uffff""#, "éé\u{ffff}"),
        (r#""\ud83d\udc08\uDBFF\uDFFF""#, "🐈\u{10ffff}"),
    ] {
        assert_eq!(parse(text), Ok(string(expected)));
        assert_eq!(parse(&rewrite(text)), Ok(string(expected)));
    }
}

#[test]
fn invalid_json_is_rejected() {
    let words = r#"
        nul True nullx NaN - +1 01 -01 1. .5 1.e1 1e 1e+ 1e+-1 0x1 ١ é 'a'
        " "a "\ "\" "\x" "\u12" "\u+123" "\u12é4" [ ] [1 [1, [,] [,1] [1,] [1,,2] [1} []]
        { {,} {1:2} {a:1} {"a"} {"a":} {"a":1 {"a":1,} {"a":1"b":2} {"a":1]"#;
    let spaced = ["", " ", "1 2", "[1 2]", "- 1", "\"\n\"", "\"\t\"", "\x0c1"];
    for text in words.split_whitespace().chain(spaced) {
        assert!(parse(text).is_err(), "{text:?} should be rejected");
    }
    assert_eq!(parse("[1,]"), Err("expected a value at byte 3".into()));
}

#[test]
fn half_a_surrogate_pair_is_rejected() {
    for text in [r#""\ud83d""#, r#""\udc08""#, r#""\ud83dx\udc08""#] {
        let error = format!("half a surrogate pair at byte {}", text.len());
        assert_eq!(parse(text), Err(error));
    }
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn values_are_accepted_up_to_the_limit() {
    // The array is a value too.
    let list = |values: usize| format!("[{}0]", "0,".repeat(values - 2));
    assert!(parse(&list(MAX_VALUES)).is_ok());
    let error = parse(&list(MAX_VALUES + 1)).err().unwrap();
    assert!(error.starts_with("too many values"), "got: {error}");
}

#[test]
fn nesting_is_accepted_up_to_the_limit() {
    for (open, close) in [("[", "]"), (r#"{"a":"#, "}")] {
        let nest = |depth| open.repeat(depth) + "0" + &close.repeat(depth);
        assert_eq!(rewrite(&nest(MAX_DEPTH)), nest(MAX_DEPTH));

        let error = format!("nested too deeply at byte {}", MAX_DEPTH * open.len());
        assert_eq!(parse(&nest(MAX_DEPTH + 1)), Err(error.clone()));
        assert_eq!(parse(&nest(100_000)), Err(error));
    }
}

#[test]
fn fields_are_found_by_key_and_missing_ones_are_null() {
    let body = parse(r#"{"ids":0,"ids":["n0"]}"#).unwrap();
    assert_eq!(body, object([("ids", array(&[string("n0")]))]));
    assert_eq!(body["ids"].items()[0].text(), "n0");
    assert_eq!(number(12).count(), 12);
    assert_eq!(body["other"]["deeper"], Json::Null);
}
