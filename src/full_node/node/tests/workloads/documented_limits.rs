//! Checks the table of limits in `src/docs/options.md`.

use super::*;
use crate::limits::Limit;
use crate::stdio::MAX_LINE;
use crate::workload::service::MAX_STATE;

/// The table's rows, each with its limit as a plain number.
fn documented_limits() -> Vec<(&'static str, usize)> {
    let page = include_str!("../../../../docs/options.md");
    let (_, section) = page.split_once("## Limits\n").unwrap();
    section
        .lines()
        .take_while(|line| !line.starts_with('#'))
        .filter(|line| line.starts_with("| "))
        .skip(1)
        .map(|row| {
            let cells: Vec<&str> = row.split('|').map(str::trim).collect();
            let (number, unit) = cells[3].split_once(' ').unwrap_or((cells[3], ""));
            let number: usize = number.replace(',', "").parse().unwrap();
            let factor = match unit {
                "MiB" => 1 << 20,
                "KiB" => 1 << 10,
                _ => 1,
            };
            (cells[1], number * factor)
        })
        .collect()
}

/// The number after `words` in the error for this request.
fn number_in_error(workload: Name, body: &str, words: &str) -> usize {
    let reply = start(workload, 1).call(0, body, ms(1));
    assert!(
        reply.contains(r#""code":12"#),
        "expected error 12, got: {reply:.200}"
    );
    reply.assert_contains(words);
    let (_, rest) = reply.split_once(words).unwrap();
    let digits = rest.split(|c: char| !c.is_ascii_digit()).next();
    digits.unwrap().parse().unwrap()
}

#[test]
fn documented_limits_match_the_enforced_ones() {
    const LIMIT: &str = "the limit is ";
    let string = |length: usize| format!(r#""{}""#, "x".repeat(length));
    let send = |key: &str, msg: &str| format!(r#""type":"send","key":{key},"msg":{msg}"#);
    let txn = |operations: &[String]| format!(r#""type":"txn","txn":[{}]"#, operations.join(","));
    let write_and_read = |kind: &str| {
        let reads = [r#"["r",1,null]"#; 200].join(",");
        txn(&[format!(r#"["{kind}",1,{}]"#, string(100_000)), reads])
    };
    let limits = documented_limits();
    assert_eq!(limits.len(), 16);
    for (what, documented) in limits {
        let enforced = match what {
            "a line" => MAX_LINE,
            "an integer" => {
                let body = r#""type":"add","delta":9223372036854775808"#;
                number_in_error(Name::GCounter, body, "from -").ilog2() as usize + 1
            }
            "one node's increments" => {
                let body = format!(r#""type":"add","delta":{}"#, i64::MAX);
                number_in_error(Name::GCounter, &body, "up to ")
            }
            "nesting of a key or value" => {
                let msg = "[".repeat(110) + &"]".repeat(110);
                number_in_error(Name::Kafka, &send(&string(1), &msg), LIMIT)
            }
            "a message, key or value" => {
                number_in_error(Name::Kafka, &send(&string(1), &string(documented)), LIMIT)
            }
            "a log's key" => number_in_error(Name::Kafka, &send(&string(5000), "1"), LIMIT),
            "the messages in a poll" => Limit::PollBytes.default_value(),
            "a transaction's writes" => {
                let writes = [1, 2, 3].map(|key| format!(r#"["w",{key},{}]"#, string(700_000)));
                number_in_error(Name::Txn, &txn(&writes), "at most ")
            }
            "a transaction's reply" => {
                let body = write_and_read("w");
                let operations = body.len() - r#""type":"txn","txn":["#.len();
                number_in_error(Name::Txn, &body, LIMIT) + operations
            }
            "a request's keys and values" => {
                let body = format!(r#""type":"read","key":{}"#, string(documented));
                number_in_error(Name::LinKv, &body, LIMIT)
            }
            "a transaction's reads" => {
                number_in_error(Name::TxnListAppend, &write_and_read("append"), LIMIT)
            }
            "all keys and values" => MAX_STATE,
            "requests waiting on one node" => Limit::WaitingRequests.default_value(),
            "the size of the waiting sends" => Limit::WaitingSendBytes.default_value(),
            "the size of the waiting requests" => Limit::WaitingRequestBytes.default_value(),
            "replies kept for retries" => Limit::ReplyCacheBytes.default_value(),
            _ => panic!("this test needs a check for the documented limit on '{what}'"),
        };
        assert_eq!(
            enforced, documented,
            "the enforced limit on {what} (left) should be the documented one"
        );
    }
}
