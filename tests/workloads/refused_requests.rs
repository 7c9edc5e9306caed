//! Requests with a missing or invalid field. The node rejects them with error 12, and says what the
//! field must be.

use hubcast::workload::Workload;
use hubcast::workload::lin_kv::LinKv;
use hubcast::workload::log::Log;
use hubcast::workload::txn::Txn;

use crate::LocalCluster;

/// Checks that a node rejects each request with the given message.
fn check_rejections<W: Workload>(cases: &[(&str, &str)]) {
    let mut cluster = LocalCluster::<W>::new(1);
    for (request, text) in cases {
        let rejection = cluster.request(0, request);
        let expected = format!(r#""code":12,"text":"{text}""#);
        assert!(rejection.contains(&expected), "{request}: {rejection}");
    }
}

/// Returns the error messages for a missing field and for an invalid one.
fn error_messages(field: &str, must_be: &str) -> [String; 2] {
    [
        format!("{field} is missing; it must be {must_be}"),
        format!("{field} must be {must_be}"),
    ]
}

#[test]
fn kafka_errors_name_the_missing_or_invalid_field() {
    let object = "an object that maps keys to non-negative integer offsets";
    let [missing, invalid] = error_messages("offsets", object);
    check_rejections::<Log>(&[
        (r#""type":"poll""#, &missing),
        (r#""type":"poll","offsets":[1]"#, &invalid),
        (r#""type":"poll","offsets":null"#, &invalid),
        (r#""type":"commit_offsets","offsets":{"k":"1"}"#, &invalid),
        (
            r#""type":"list_committed_offsets""#,
            "keys is missing; it must be an array in which each element is a string",
        ),
        (
            r#""type":"list_committed_offsets","keys":[1]"#,
            "an element of keys must be a string",
        ),
        (
            r#""type":"send","key":"k""#,
            "msg is missing; it must be any JSON value",
        ),
        (
            r#""type":"send","msg":1"#,
            "key is missing; it must be a string",
        ),
    ]);
}

#[test]
fn txn_rw_register_errors_name_the_missing_or_invalid_field() {
    let operation = r#"[\"r\", key, null] or [\"w\", key, value]"#;
    let [missing, invalid] = error_messages(
        "txn",
        &format!("an array in which each element is {operation}"),
    );
    check_rejections::<Txn>(&[
        (r#""type":"txn""#, &missing),
        (r#""type":"txn","txn":{}"#, &invalid),
        (
            r#""type":"txn","txn":[["append",1,2]]"#,
            &format!("an element of txn must be {operation}"),
        ),
    ]);
}

#[test]
fn lin_kv_errors_name_the_missing_field() {
    let missing = |field| error_messages(field, "any JSON value")[0].clone();
    check_rejections::<LinKv>(&[
        (r#""type":"read""#, &missing("key")),
        (r#""type":"write","key":1"#, &missing("value")),
        (r#""type":"cas","key":1,"from":1"#, &missing("to")),
    ]);
}
