//! Feeds a node mutated messages, and random bytes between valid ones.

use hubcast::config::Config;
use hubcast::event::{Event, Level};
use hubcast::json::Json;
use hubcast::node::{AnyNode, Node};
use hubcast::time::Instant;
use hubcast::workload::{Workload, json_set::JsonBroadcast};

use crate::random::Random;

/// The default number of mutated messages. `MUTATIONS=50000000` tries more.
const MUTATIONS: u64 = 1_000_000;

/// One valid message of each type. The first one initialises the node.
const VALID_MESSAGES: &[&str] = &[
    r#"{"id":1,"src":"c1","dest":"n1","body":{"type":"init","msg_id":1,"node_id":"n1","node_ids":["n0","n1","n2"]}}"#,
    r#"{"src":"c1","dest":"n1","body":{"type":"topology","msg_id":2,"topology":{"n1":["n0"],"n0":["n1"]}}}"#,
    r#"{"src":"c1","dest":"n1","body":{"type":"broadcast","msg_id":3,"message":1000}}"#,
    r#"{"src":"c1","dest":"n1","body":{"type":"read","msg_id":4}}"#,
    r#"{"src":"c1","dest":"n1","body":{"type":"echo","msg_id":5,"echo":{"a":[1.5,"\u00e9\ud83d\ude00"]}}}"#,
    r#"{"src":"c1","dest":"n1","body":{"type":"stats","msg_id":6}}"#,
    r#"{"src":"n0","dest":"n1","body":{"type":"delta","epoch":7,"peer":0,"offset":0,"values":[3,-5,8],"ack":0,"ts":5,"next":193,"every":386}}"#,
    r#"{"src":"n0","dest":"n1","body":{"type":"ack","epoch":7,"peer":0,"offset":3,"ack":0,"echo":5,"held":12}}"#,
    r#"{"src":"n0","dest":"n1","body":{"type":"sync","epoch":7,"peer":0,"offset":0,"ack":0,"probe":true,"have":[[0,8],[15,90]]}}"#,
];

/// Fragments to insert, chosen because the parser or the node treats them specially.
const INSERTIONS: &[&str] = &[
    "{",
    "}",
    "[",
    "]",
    ":",
    ",",
    "\"",
    "\\",
    "\\u",
    "\\ud800",
    "-",
    "0",
    "9223372036854775808",
    "1e999",
    ".",
    "e",
    "null",
    "true",
    "\n",
    "\0",
    " ",
    "é",
    "\u{10ffff}",
    "\"type\":\"delta\"",
    "\"missing\":[[0,1]]",
    "\"ack\":9223372036854775807",
    "\"offset\":9223372036854775807",
    "\"values\":[]",
    "n0",
    "n1",
];

/// Returns a valid message with one to four random changes.
fn mutate_message(rng: &mut Random) -> Vec<u8> {
    let mut line = Vec::from(VALID_MESSAGES[rng.below(VALID_MESSAGES.len())]);
    for _ in 0..1 + rng.below(4) {
        let at = rng.below(line.len() + 1);
        let to = at + rng.below(line.len() - at + 1).min(12);
        match rng.below(5) {
            0 if at < line.len() => line[at] = rng.below(256) as u8,
            1 if at < line.len() => line[at] ^= 1 << rng.below(8),
            2 => drop(line.drain(at..to)),
            3 => {
                let copy = line[at..to].to_vec();
                drop(line.splice(at..at, copy));
            }
            _ => {
                let text = INSERTIONS[rng.below(INSERTIONS.len())];
                drop(line.splice(at..at, text.bytes()));
            }
        }
    }
    line
}

/// Starts a node in a cluster of three.
fn start_node() -> Node<JsonBroadcast> {
    let mut node = Node::new(Config {
        log: Level::Warn,
        ..Config::default()
    });
    node.handle_line(Instant::ZERO, VALID_MESSAGES[0].as_bytes());
    assert!(take_messages(&mut node).contains("init_ok"));
    node
}

/// Drains the node's outgoing messages.
fn take_messages(node: &mut Node<JsonBroadcast>) -> String {
    let mut out = Vec::new();
    while node.poll_transmit(&mut out) {}
    String::from_utf8(out).unwrap()
}

/// Returns the maximum number of values that a line can add to a node.
fn max_new_values(line: &[u8]) -> u64 {
    let Ok(json) = Json::parse(line) else {
        return 0;
    };
    let body = json.get("body");
    let values = body.and_then(|body| body.get("values")?.as_array());
    1.max(values.map_or(0, |values| values.len() as u64))
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn mutated_messages_cause_no_panic_and_invent_no_values() {
    let mutations = std::env::var("MUTATIONS").map_or(MUTATIONS, |count| count.parse().unwrap());
    let rng = &mut Random(1);
    let mut node = start_node();
    let (mut rejected, mut from_deltas) = (0, 0);
    for number in 0..mutations {
        // A mutated epoch or offset makes the link ignore most later deltas.
        if number % 100 == 0 {
            node = start_node();
        }

        let line = mutate_message(rng);
        let now = Instant::from_millis(number);
        let before = node.workload().len();
        node.handle_line(now, &line);
        rejected += u64::from(matches!(node.poll_event(), Some(Event::Rejected { .. })));
        let (added, shown) = (node.workload().len() - before, line.escape_ascii());
        assert!(
            added <= max_new_values(&line),
            "the node should not invent values, but stored {added} from {shown}"
        );
        from_deltas += u64::from(added > 1);

        node.end_turn(now);
        while node.poll_event().is_some() {}
        for line in take_messages(&mut node).lines() {
            let json = Json::parse(line.as_bytes());
            assert!(json.is_ok(), "the node should send only JSON: {line}");
        }
        assert!(node.poll_timeout().is_none_or(|next| next > now));
    }

    assert!(from_deltas > 0, "some mutated deltas should be accepted");
    let share = rejected as f64 / mutations as f64;
    assert!(
        (0.3..0.95).contains(&share),
        "expected 30% to 95% of the messages to be rejected, got a share of {share}"
    );
}

fn check_replies_between_random_bytes(count: u64) {
    let rng = &mut Random(2);
    let mut node = start_node();
    for number in 0..count {
        let mut bytes: Vec<u8> = (0..rng.below(60)).map(|_| rng.below(256) as u8).collect();
        bytes.retain(|&byte| byte != b'\n');
        node.handle_line(Instant::ZERO, &bytes);
        assert_eq!(take_messages(&mut node), "", "expected no reply");
        let valid = format!(
            r#"{{"src":"c1","dest":"n1","body":{{"type":"broadcast","msg_id":{number},"message":{number}}}}}"#
        );
        node.handle_line(Instant::ZERO, valid.as_bytes());
        let reply = take_messages(&mut node);
        let number = format!(r#""in_reply_to":{number}}}"#);
        assert!(reply.contains(&number), "expected {number} in: {reply}");
    }
    assert_eq!(node.workload().len(), count);
}

#[test]
fn a_few_valid_messages_between_random_bytes_get_replies() {
    check_replies_between_random_bytes(2000);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn valid_messages_between_random_bytes_get_replies() {
    check_replies_between_random_bytes(100_000);
}
