//! Tests what the lesson's Rust programs add to the star's JSON parser and writer.

#[path = "../../src/lesson/programs/json.rs"]
pub mod lesson_json;

use lesson_json::{Json, array, number, object, parse, string};

#[test]
fn the_lessons_file_is_the_stars_plus_helpers() {
    let of_lesson = include_str!("../../src/lesson/programs/json.rs");
    assert!(
        of_lesson.starts_with(include_str!("../../src/star/json.rs")),
        "src/lesson/programs/json.rs should begin with all of src/star/json.rs"
    );
}

#[test]
fn fields_are_found_by_key_and_missing_ones_are_null() {
    let body = parse(r#"{"ids":0,"ids":["n0"]}"#).unwrap();
    let ids = array(&[string("n0")]);
    assert_eq!(body, object([("ids", number(0)), ("ids", ids)]));
    assert_eq!(body["ids"].items()[0].text(), "n0");
    assert_eq!(number(12).count(), 12);
    assert_eq!(body["other"]["deeper"], Json::Null);
}
