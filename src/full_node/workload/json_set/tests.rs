use super::*;
use crate::item::buckets::MAX_BUCKETS;
use crate::item::{Digest, Item};
use crate::test_text::Text;
use crate::time::Instant;
use crate::workload::tests::{Random, read_item, write_item};

/// Returns the reply to a request with these further fields.
fn call(set: &mut JsonBroadcast, kind: &str, fields: &str) -> Result<String, Refusal> {
    let line = format!(r#"{{"src":"c1","dest":"n1","body":{{"msg_id":1{fields}}}}}"#);
    let json = Json::parse(line.as_bytes()).unwrap();
    let mut out = Vec::new();
    let mut effects = Effects::new(Instant::ZERO, "n1", &mut out);
    set.request(kind, &Message::read(&json).unwrap(), &mut effects)?;
    while set.poll_reply(&mut out) {}
    Ok(String::from_utf8(out).unwrap())
}

fn add(set: &mut JsonBroadcast, value: &str) -> Result<String, Refusal> {
    call(set, "broadcast", &format!(r#","message":{value}"#))
}

fn strings(count: usize, length: usize) -> JsonBroadcast {
    let mut set = JsonBroadcast::default();
    for number in 0..count {
        let text = Json::String(format!("{number:length$}").into());
        set.merge(&Value::Other(Verbatim::from_json(&text)));
    }
    set
}

#[test]
fn a_read_returns_each_value_once_however_it_was_spelled() {
    let mut set = JsonBroadcast::default();
    for value in ["1e3", "1000.0", r#"{"b":1,"a":2}"#, r#"{"a":2,"b":1}"#] {
        add(&mut set, value).unwrap();
    }
    call(&mut set, "read", "").unwrap();

    for value in [
        "1000",
        r#""1000""#,
        "null",
        "18446744073709551615",
        "[1,5]",
        "null",
    ] {
        add(&mut set, value).unwrap();
    }
    let expected = r#":[1000.0,{"a":2,"b":1},1000,"1000",null,18446744073709551615,[1,5]]}}"#;
    call(&mut set, "read", "")
        .unwrap()
        .assert_contains(expected);
}

#[test]
fn a_value_past_a_limit_is_rejected_with_the_limit() {
    let mut set = JsonBroadcast::default();
    let long = format!("\"{}\"", "x".repeat(1 << 20));
    let deep = "[".repeat(101) + &"]".repeat(101);
    for (value, limit) in [(long, "1048576"), (deep, "100 levels")] {
        let refusal = add(&mut set, &value).unwrap_err();
        assert_eq!(refusal.code as u8, 12);
        refusal.text.assert_contains(limit);
    }
    assert!(set.is_empty());
}

#[test]
fn a_snapshot_tells_a_pair_from_a_run_of_integers() {
    let mut set = JsonBroadcast::default();
    for value in ["1", "2", "[1,5]"] {
        add(&mut set, value).unwrap();
    }

    let mut restored = JsonBroadcast::default();
    for piece in set.pieces() {
        restored.restore(&read_item(&write_item(&piece)));
    }
    call(&mut restored, "read", "")
        .unwrap()
        .assert_contains(":[1,2,[1,5]]}}");
}

#[test]
fn an_item_must_hold_a_value_that_a_read_can_return() {
    for text in ["hello", "1,2", "7", ""] {
        assert_eq!(<Value>::read(&Json::String(text.into())), None);
    }
}

#[test]
fn a_neighbour_that_lacks_a_few_values_is_sent_few() {
    for (count, length, most) in [(3000, 8, 50), (20, 10_000, 4)] {
        let mut behind = strings(count - 3, length);
        let ahead = strings(count, length);
        let mut digest = Vec::new();
        behind.digest().write(&mut digest);

        let missing = ahead.missing(&Digest::read(&Json::parse(&digest).unwrap()).unwrap());
        assert!(
            missing.len() <= most,
            "expected at most {most}, got {}",
            missing.len()
        );

        for value in &missing {
            behind.merge(value);
        }
        assert_eq!(behind.len(), ahead.len());
        assert_eq!(ahead.missing(&behind.digest()), []);
        assert_eq!(ahead.missing(&SetDigest::default()).len(), count);
    }
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn the_digest_stops_growing_at_its_limit() {
    let digest = strings(5000, 2000).digest().others.unwrap();
    assert_eq!(digest.hashes().len(), MAX_BUCKETS);
}

/// The integers that a `read` returns, sorted.
fn read(set: &mut JsonBroadcast) -> Vec<i64> {
    let reply = call(set, "read", "").unwrap();
    let reply = Json::parse(reply.as_bytes()).unwrap();
    let body = Message::read(&reply).unwrap().body;
    assert_eq!(body.int("in_reply_to"), Ok(1));
    let mut values = body.list("messages", "an integer", Json::as_int).unwrap();
    values.sort_unstable();
    values
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn reads_list_each_value_once_across_merges_and_restarts() {
    let mut random = Random(0x2545_f491_4f6c_dd1d);
    let mut state = JsonBroadcast::default();
    for _ in 0..20_000 {
        match random.below(100) {
            0 => {
                // A restart restores the state from its snapshot, or loses it.
                let pieces: Vec<_> = state.pieces().collect();
                state = JsonBroadcast::default();
                pieces
                    .iter()
                    .filter(|_| random.below(20) > 0)
                    .for_each(|piece| state.restore(piece));
            }
            1..20 => {
                let expected: Vec<i64> =
                    state.integers().ranges().flat_map(|(a, b)| a..=b).collect();
                assert_eq!(read(&mut state), expected);
            }
            _ => {
                state.merge(&Value::Int(random.below(3000) as i64 - 1000));
            }
        }
    }
}
