//! Valid and invalid JSON, ordered by section of RFC 8259. Each case is classified according to the
//! RFC or the limits in the `hubcast::json` docs.

use hubcast::json::Json;

const VALID_JSON: &[&[u8]] = &[
    // Structure and whitespace.
    b"[]",
    b"{}",
    b" [ ] ",
    b"\t{\n}\r",
    b"[1,2,3]",
    b"[[[]]]",
    b"[[],{}]",
    b"null",
    b"true",
    b"false",
    b"0",
    b"\"\"",
    b"{\"a\":[{\"b\":null}]}",
    b"[ 1 , 2 ]",
    b"{\"a\" : 1 , \"b\" : 2}",
    b"{\"\":0}",
    b"{\"a\":1,\"a\":2}",
    b"{\"a\":1,\"a\":1}",
    b"[null,1,\"1\",{}]",
    b"{\"a\\u0000b\":1}",
    // Numbers.
    b"-0",
    b"-1",
    b"1.5",
    b"-0.5",
    b"0.0",
    b"1e5",
    b"1E5",
    b"1e+5",
    b"1e-5",
    b"0e0",
    b"0e+1",
    b"-0e-1",
    b"123456789012345678901234567890",
    b"1e400",
    b"-1e-400",
    b"0.1e1",
    b"20e1",
    b"9223372036854775807",
    b"-9223372036854775808",
    b"9223372036854775808",
    b"0.00000000000000000000000000000000000001",
    // Strings.
    b"\"a\"",
    b"\"\\\"\"",
    b"\"\\\\\"",
    b"\"\\/\"",
    b"\"\\b\\f\\n\\r\\t\"",
    b"\"\\u0000\"",
    b"\"\\u001f\"",
    b"\"\\uABCD\"",
    b"\"\\uabcd\"",
    b"\"\\ud83d\\ude00\"",
    b"\"\\uDBFF\\uDFFF\"",
    b"\"\\uFFFF\"",
    b"\"\\ufeff\"",
    b"\"\x7f\"",
    "\"\u{80}\u{7ff}\u{800}\u{ffff}\u{10000}\u{10ffff}\"".as_bytes(),
    "\"\u{2028}\u{2029}\"".as_bytes(),
    b"\"\\\\u0000\"",
    b"\"/\"",
    b"\"/* no comment */\"",
    b"\"\\u0022\"",
];

const INVALID_JSON: &[&[u8]] = &[
    // Missing parts.
    b"",
    b" ",
    b"[",
    b"{",
    b"]",
    b"}",
    b"[1",
    b"[1,",
    b"{\"a\"",
    b"{\"a\":",
    b"{\"a\":1",
    b"{\"a\":1,",
    b"\"",
    b"\"a",
    b"n",
    b"nul",
    b"t",
    b"tru",
    b"f",
    b"fals",
    b"-",
    // Extra or misplaced parts.
    b"[]]",
    b"{}}",
    b"[][]",
    b"1 2",
    b"nulll",
    b"truefalse",
    b"[1]x",
    b"{\"a\":1}#",
    b"[,]",
    b"[1,]",
    b"[,1]",
    b"[1,,2]",
    b"[1 2]",
    b"{,}",
    b"{\"a\":1,}",
    b"{\"a\":1,,\"b\":2}",
    b"{\"a\" 1}",
    b"{\"a\"::1}",
    b"{:1}",
    b"{a:1}",
    b"{1:1}",
    b"{'a':1}",
    b"{null:1}",
    b"{\"a\":1 \"b\":2}",
    b"[1}",
    b"{\"a\":1]",
    b"{[]:1}",
    b"[\"a\":1]",
    b"{\"a\"}",
    b"[(1)]",
    b"<null>",
    b"[*]",
    b"{\"a\":/*c*/1}",
    b"// c\n1",
    b"1;",
    b"[1]\x00",
    b"\x00",
    b"[\x0c]",
    b"\xc2\xa01",
    b"\xe2\x81\xa0[]",
    // Literals.
    b"True",
    b"NULL",
    b"nil",
    b"undefined",
    b"NaN",
    b"Infinity",
    b"-Infinity",
    b"-NaN",
    b"inf",
    // Numbers.
    b"01",
    b"-01",
    b"00",
    b"+1",
    b"++1",
    b"--1",
    b"1.",
    b".1",
    b"-.1",
    b"-1.",
    b"1.e1",
    b"1e",
    b"1E+",
    b"1e1.5",
    b"1ee1",
    b"0x1",
    b"1x",
    b"1_000",
    b"1,000",
    b"0e",
    b"1 000",
    b"- 1",
    b"1e 1",
    b"\xef\xbc\x91",
    b"1f",
    b"0b1",
    b"1.2.3",
    b".5",
    b"1e+",
    b"0x10",
    // Strings.
    b"'a'",
    b"\"\\\"",
    b"\"\\x41\"",
    b"\"\\a\"",
    b"\"\\0\"",
    b"\"\\'\"",
    b"\"\\u\"",
    b"\"\\u1\"",
    b"\"\\u12\"",
    b"\"\\u123\"",
    b"\"\\u123g\"",
    b"\"\\u 123\"",
    b"\"\\u-123\"",
    b"\"\\u+123\"",
    b"\"\\u12g4\"",
    b"\"\\u",
    b"\"\\",
    b"\"\\x\"",
    b"\"a\nb\"",
    b"\"\\U0041\"",
    b"\"\n\"",
    b"\"\t\"",
    b"\"\x00\"",
    b"\"\x1f\"",
    b"\"a\" b",
    b"\"\\ud800\"",
    b"\"\\udfff\"",
    b"\"\\ud800\\ud800\"",
    b"\"\\ud800x\"",
    b"\"\\ud800\\\"",
    b"\"\\ud800\\u\"",
    b"\"\\udc00\\ud800\"",
    b"a",
    b"\\u0022a\\u0022",
    b"\"\\\xc3\xa9\"",
    // Encodings: lone continuation bytes, overlong forms, surrogates, code points beyond Unicode,
    // truncated characters, UTF-16 and byte-order marks.
    b"\"\x80\"",
    b"\"\xc0\x80\"",
    b"\"\xe0\x80\x80\"",
    b"\"\xed\xa0\x80\"",
    b"\"\xf4\x90\x80\x80\"",
    b"\"\xf8\x88\x80\x80\x80\"",
    b"\"\xe2\x82\"",
    b"\"\xff\"",
    b"\xfe\xff\x00[\x00]",
    b"\xff\xfe[\x00]\x00",
    b"\xef\xbb\xbf[]",
    b"\xef\xbb\xbf1",
    b"\"\xc3\"",
    b"[\xe9]",
];

#[test]
fn valid_json_round_trips() {
    for text in VALID_JSON {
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
    for text in INVALID_JSON {
        let shown = text.escape_ascii();
        assert!(Json::parse(text).is_err(), "`{shown}` should be rejected");
    }
}

#[test]
fn every_truncation_of_valid_json_is_rejected() {
    let text = br#"{"a":[1,-2.5e3,"x\u00e9\ud83d\ude00\n"],"b":{"c":null,"d":[true,false]}}"#;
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
    for part in ["[", "{\"\":", "[[],", "[{\"a\":", "{\"a\":["] {
        let text = part.repeat((16 << 20) / part.len());
        let error = Json::parse(text.as_bytes()).expect_err("deep nesting should be rejected");
        assert!(
            error.expected.contains("128 nested"),
            "repeating `{part}` should hit the nesting limit, got: {error}"
        );
    }
}
