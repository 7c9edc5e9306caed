//! Requests with a missing or invalid field. The node rejects them with error 12, and says what the
//! field must be.

use super::*;

const ANY: &str = "any JSON value";

/// Sends a request that the node must reject with error 12, and returns the error's text.
fn rejection(workload: Name, request: &str) -> String {
    let reply = start(workload, 1).ask(0, request);
    let reply = Json::parse(reply.as_bytes()).unwrap();
    assert_eq!(
        reply.get("code"),
        Some(&Json::Int(12)),
        "wrong code in {reply}"
    );
    reply.get("text").and_then(Json::as_str).unwrap().to_owned()
}

fn missing(field: &str, must_be: &str) -> String {
    format!("{field} is missing; it must be {must_be}")
}

#[test]
fn kafka_errors_name_the_missing_or_invalid_field() {
    let error = |request: &str| rejection(Name::Kafka, request);
    let object = "an object that maps keys to non-negative integer offsets";
    assert_eq!(error(r#""type":"poll""#), missing("offsets", object));
    for request in [
        r#""type":"poll","offsets":[1]"#,
        r#""type":"poll","offsets":null"#,
        r#""type":"commit_offsets","offsets":{"k":"1"}"#,
    ] {
        assert_eq!(error(request), format!("offsets must be {object}"));
    }
    let list = r#""type":"list_committed_offsets""#;
    let array = "an array in which each element is a string";
    assert_eq!(error(list), missing("keys", array));
    let text = error(&format!(r#"{list},"keys":[1]"#));
    assert_eq!(text, "an element of keys must be a string");
    assert_eq!(error(r#""type":"send","key":"k""#), missing("msg", ANY));
    assert_eq!(
        error(r#""type":"send","msg":1"#),
        missing("key", "a string")
    );
}

#[test]
fn txn_rw_register_errors_name_the_missing_or_invalid_field() {
    let error = |fields| rejection(Name::Txn, &format!(r#""type":"txn"{fields}"#));
    let operation = r#"["r", key, null] or ["w", key, value]"#;
    let array = format!("an array in which each element is {operation}");
    assert_eq!(error(""), missing("txn", &array));
    assert_eq!(error(r#","txn":{}"#), format!("txn must be {array}"));
    let text = error(r#","txn":[["erase",1,2]]"#);
    assert_eq!(text, format!("an element of txn must be {operation}"));
}

#[test]
fn lin_kv_errors_name_the_missing_field() {
    for (request, field) in [
        (r#""type":"write","value":1"#, "key"),
        (r#""type":"write","key":1"#, "value"),
        (r#""type":"cas","key":1,"from":1"#, "to"),
    ] {
        assert_eq!(rejection(Name::LinKv, request), missing(field, ANY));
    }
}

#[test]
fn a_lin_kv_read_without_a_key_may_be_meant_for_another_workload() {
    let text = rejection(Name::LinKv, r#""type":"read""#);
    text.assert_contains("needs --workload broadcast");
    text.assert_contains(&missing("key", ANY));
}
