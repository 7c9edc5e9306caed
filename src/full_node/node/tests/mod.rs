//! Whole-node tests: a driver feeds in lines and time, and checks the output. `formats` tests that
//! nodes can read each other's output.

mod backlog;
mod clusters;
mod deployment;
mod durability;
mod formats;
mod founding;
mod large_failover;
mod network;
mod operator;
mod options;
mod progress;
mod races;
mod slow_links;
mod workloads;
mod wrong_workload;

use super::*;
use crate::gossip::PROBE_INTERVAL;
use crate::json::Json;
use crate::test_text::Text;
use crate::workload::json_set::JsonBroadcast;
use crate::workload_name::Name;
use std::time::Duration;

// Helpers that drive a node.

fn ms(millis: u64) -> Instant {
    Instant::from_millis(millis)
}

/// An initialised node `id` with default settings, in a cluster of `nodes`.
fn node(nodes: usize, id: &str) -> Node<JsonBroadcast> {
    node_with(Config::default(), nodes, id)
}

fn node_with(config: Config, nodes: usize, id: &str) -> Node<JsonBroadcast> {
    let ids: Vec<String> = (0..nodes).map(|n| format!("n{n}")).collect();
    let mut node = Node::new(config);
    let body = format!(r#""type":"init","msg_id":1,"node_id":"{id}","node_ids":{ids:?}"#);
    node.handle_line(ms(0), line("c0", id, &body).as_bytes());
    assert_eq!(take_output(&mut node), [message("c0", INIT_OK)]);
    take_events(&mut node);
    node
}

const INIT_OK: &str = r#""type":"init_ok","in_reply_to":1"#;

/// An outgoing message.
#[derive(Debug, PartialEq)]
struct Sent {
    to: String,
    /// The body, without its braces.
    body: String,
}

impl Sent {
    /// Whether the message goes to this node, and its body contains `part`.
    fn matches(&self, to: &str, part: &str) -> bool {
        self.to == to && self.body.contains(part)
    }
}

fn message(to: &str, body: &str) -> Sent {
    let (to, body) = (to.into(), body.into());
    Sent { to, body }
}

fn receivers(sent: &[Sent]) -> Vec<&str> {
    sent.iter().map(|sent| sent.to.as_str()).collect()
}

/// Asserts that the node has sent `to` a message whose body contains `part`.
#[track_caller]
fn assert_sent(sent: &[Sent], to: &str, part: &str) {
    assert!(
        sent.iter().any(|sent| sent.matches(to, part)),
        "expected a message to {to} that contains {part:?}, got {sent:?}"
    );
}

fn line(src: &str, dest: &str, body: &str) -> String {
    format!(r#"{{"src":"{src}","dest":"{dest}","body":{{{body}}}}}"#)
}

/// Delivers a message from `src`. Returns any replies sent before the turn ends.
fn receive(node: &mut Node<JsonBroadcast>, now: Instant, src: &str, body: &str) -> Vec<Sent> {
    let id = node.running().map_or("n0", |node| &node.id).to_owned();
    node.handle_line(now, line(src, &id, body).as_bytes());
    take_output(node)
}

/// Delivers a client's request, which must get one immediate reply. Returns the reply's body.
#[track_caller]
fn call(node: &mut Node<JsonBroadcast>, now: Instant, body: &str) -> String {
    let mut sent = receive(node, now, "c0", body);
    assert_eq!(receivers(&sent), ["c0"], "expected one reply to {body}");
    sent.remove(0).body
}

/// Passes a `broadcast` request to the node, and checks the reply.
fn broadcast(node: &mut Node<JsonBroadcast>, now: Instant, value: i64) {
    let body = format!(r#""type":"broadcast","msg_id":9,"message":{value}"#);
    let ok = r#""type":"broadcast_ok","in_reply_to":9"#;
    assert_eq!(call(node, now, &body), ok);
}

/// Ends a turn and returns the messages sent.
///
/// Omits the `watch` field, which is tested separately in `gossip`.
fn end_turn(node: &mut Node<JsonBroadcast>, now: Instant) -> Vec<Sent> {
    node.end_turn(now);
    let mut sent = take_output(node);
    for Sent { body, .. } in &mut sent {
        *body = body.replace(r#","watch":true"#, "");
    }
    sent
}

/// Makes [`run_until`] stop at any message.
const ANY: &str = "";

/// Runs the node from `now` until it sends `peer` a message whose body contains `part`. Returns
/// when it was sent, and all messages so far.
fn run_until(
    node: &mut Node<JsonBroadcast>,
    mut now: Instant,
    peer: &str,
    part: &str,
) -> (Instant, Vec<Sent>) {
    let mut sent = Vec::new();
    for _ in 0..50 {
        sent.extend(end_turn(node, now));
        if sent.iter().any(|sent| sent.matches(peer, part)) {
            return (now, sent);
        }
        now = node.poll_timeout().unwrap();
    }
    panic!("expected a message to {peer} that contains {part:?}, got {sent:?}");
}

/// Takes the node's messages, and checks their sender.
fn take_output(node: &mut Node<JsonBroadcast>) -> Vec<Sent> {
    let text = take_text(node);
    let parse = |line: &str| {
        let json = Json::parse(line.as_bytes()).expect("the node should send valid JSON");
        let sent = Message::read(&json).expect("the node should send valid messages");
        if let Some(node) = node.running() {
            assert_eq!(sent.src, node.id);
        }
        let body = sent.body.0.to_string();
        message(sent.dest, &body[1..body.len() - 1])
    };
    text.lines().map(parse).collect()
}

/// Takes a node's output as it is.
fn take_text(node: &mut dyn AnyNode) -> String {
    let mut out = Vec::new();
    let has_stopped = (0..100_000).any(|_| !node.poll_transmit(&mut out));
    assert!(has_stopped, "the node should stop sending");
    String::from_utf8(out).unwrap()
}

/// Takes a node's events, and returns its last error.
fn take_error(node: &mut dyn AnyNode) -> Option<Event> {
    std::iter::from_fn(|| node.poll_event())
        .filter(|event| event.level() == crate::event::Level::Error)
        .last()
}

fn take_events(node: &mut Node<JsonBroadcast>) -> Vec<Event> {
    std::iter::from_fn(|| node.poll_event()).collect()
}

/// Checks that the node has ignored exactly one message or line. Returns the logged reason.
fn ignored_reason(node: &mut Node<JsonBroadcast>) -> String {
    match take_events(node).as_slice() {
        [Event::Ignored { reason, .. } | Event::Rejected { reason, .. }] => reason.clone(),
        events => panic!("expected one event about an ignored message, got {events:?}"),
    }
}

fn values(node: &Node<JsonBroadcast>) -> Vec<i64> {
    node.workload().integers().iter().collect()
}

// Segment bodies. All nodes have epoch 1 unless a test says otherwise.

/// A digest from a node that holds nothing and needs nothing.
const EMPTY_DIGEST: &str =
    r#""type":"sync","epoch":1,"peer":1,"offset":0,"ack":0,"end":0,"have":[]"#;

/// A digest from a node that needs the receiver as its backup hub.
const DIGEST_WITH_NEED: &str =
    r#""type":"sync","epoch":1,"peer":1,"offset":0,"ack":0,"need":1,"probe":true,"have":[]"#;

/// A delta to a neighbour whose epoch is known.
fn delta(offset: u64, values: &[i64], ack: u64) -> String {
    let values = format!("{values:?}").replace(' ', "");
    format!(
        r#""type":"delta","epoch":1,"peer":1,"offset":{offset},"values":{values},"ack":{ack},"held":0"#
    )
}

/// A delta to a neighbour whose epoch is not known yet.
fn first_delta(values: &[i64]) -> String {
    delta(0, values, 0).replace(r#""peer":1"#, r#""peer":0"#)
}

fn ack(offset: u64, ack: u64) -> String {
    format!(r#""type":"ack","epoch":1,"peer":1,"offset":{offset},"ack":{ack},"held":0"#)
}

/// An ack to the incarnation with epoch `peer`.
fn ack_to(peer: u64) -> String {
    ack(0, 0).replace(r#""peer":1"#, &format!(r#""peer":{peer}"#))
}

/// A probe to a node whose epoch is not known yet.
fn first_probe() -> String {
    ack_to(0).replace(r#""held":0"#, r#""held":0,"probe":true"#)
}

/// Adds the offset of the oldest unacknowledged item to a delta.
fn with_una(una: u64, delta: &str) -> String {
    delta.replace(r#""offset""#, &format!(r#""una":{una},"offset""#))
}

/// Stamps a delta as sent at `now`.
fn with_timestamp(now: Instant, delta: &str) -> String {
    let stamp = format!(r#""ts":{},"held""#, now.as_micros());
    delta.replace(r#""held""#, &stamp)
}

/// Adds the timestamp, and the flag that requests an immediate ack.
fn with_probe(now: Instant, delta: &str) -> String {
    with_timestamp(now, delta) + r#","probe":true"#
}

// Initialisation.

#[test]
fn requests_before_init_get_a_temporary_error() {
    let mut node = Node::new(Config::default());
    for kind in ["read", "topology", "stats", "broadcast", "delta"] {
        let request = format!(r#""type":"{kind}","msg_id":1"#);
        call(&mut node, ms(0), &request).assert_contains(r#""in_reply_to":1,"code":11"#);
    }
    call(&mut node, ms(0), r#""type":"fly","msg_id":1"#).assert_contains(r#""code":10"#);
    assert!(end_turn(&mut node, ms(0)).is_empty() && node.poll_timeout().is_none());
}

#[test]
fn invalid_init_is_rejected_and_can_be_retried() {
    let mut node = Node::<JsonBroadcast>::new(Config::default());
    for (id, ids) in [
        ("n0", r#"["n1"]"#),
        ("n0", "[]"),
        ("n0", r#"["n0","n1","n1"]"#),
        ("n0", r#"["n0",7]"#),
        ("n2", r#"["n0","n1"]"#),
    ] {
        let init = format!(r#""type":"init","msg_id":1,"node_id":"{id}","node_ids":{ids}"#);
        call(&mut node, ms(0), &init).assert_contains(r#""code":12"#);
    }
    let init = r#""type":"init","msg_id":1,"node_id":"n0","node_ids":["n0"]"#;
    assert_eq!(call(&mut node, ms(0), init), INIT_OK);
}

#[test]
fn duplicate_init_must_match_and_changes_nothing() {
    let mut node = node(3, "n2");
    broadcast(&mut node, ms(5), 7);
    let before = format!("{node:?}");
    let init = r#""type":"init","msg_id":2,"node_ids": ["n0","n\u0031","n2"],"node_id":"n2""#;
    let reply = call(&mut node, ms(6), init);
    assert_eq!(reply, r#""type":"init_ok","in_reply_to":2"#);
    let mut rejection = |id: &str, ids: &str| {
        let init = format!(r#""type":"init","msg_id":3,"node_id":"{id}","node_ids":{ids}"#);
        let reply = call(&mut node, ms(6), &init);
        reply.assert_contains(r#""code":12"#);
        ignored_reason(&mut node);
        reply
    };
    rejection("n2", r#"["n0","n2"]"#).assert_contains(
        r#"node_ids was [\"n0\", \"n1\", \"n2\"] in the first init and cannot change to [\"n0\", \"n2\"]"#,
    );
    rejection("n1", r#"["n0","n1","n2"]"#)
        .assert_contains("node_id was n2 in the first init and cannot change");
    rejection("n2", "[]").assert_contains("node_ids was");
    assert_eq!(format!("{node:?}"), before);
}

#[test]
fn mismatched_init_is_rejected_under_the_original_name() {
    let mut node = node(8, "n7");
    let init = r#""type":"init","msg_id":2,"node_id":"n7","node_ids":["n7"]"#;
    node.handle_line(ms(1), line("c0", "n0", init).as_bytes());
    // `take_output` checks that n7 is the sender.
    assert!(take_output(&mut node)[0].matches("c0", r#""type":"error""#));
    assert_eq!(node.running().unwrap().id, "n7");
}

// Requests and replies.

#[test]
fn requests_get_immediate_replies() {
    let mut node = node(1, "n0");
    broadcast(&mut node, ms(1), 7);
    let read = r#""type":"read","msg_id":3"#;
    let ok = r#""type":"read_ok","in_reply_to":3,"messages":[7]"#;
    assert_eq!(receive(&mut node, ms(2), "c5", read), [message("c5", ok)]);
    let without_msg_id = r#""type":"broadcast","message":8"#;
    assert_eq!(receive(&mut node, ms(3), "c5", without_msg_id), []);
    assert_eq!(values(&node), [7, 8]);
    assert_eq!(node.poll_timeout(), None, "a lone node should set no timer");
}

#[test]
fn init_takes_the_name_from_node_id_not_dest() {
    let mut node = Node::<JsonBroadcast>::new(Config::default());
    let init = r#""type":"init","msg_id":1,"node_id":"n3","node_ids":["n1","n2","n3"]"#;
    for _ in 0..2 {
        node.handle_line(ms(0), line("c0", "n1", init).as_bytes());
        assert_eq!(take_output(&mut node), [message("c0", INIT_OK)]);
        assert_eq!(node.running().map(|node| &*node.id), Some("n3"));
    }
}

#[test]
fn a_query_without_msg_id_is_logged() {
    let mut node = node(1, "n0");
    assert_eq!(receive(&mut node, ms(0), "c0", r#""type":"read""#), []);
    ignored_reason(&mut node).assert_starts_with("msg_id is missing");
}

#[test]
fn messages_for_other_nodes_and_replies_are_ignored() {
    let mut node = node(2, "n0");
    for body in [
        r#""type":"broadcast","msg_id":9,"message":7"#,
        r#""msg_id":9"#,
    ] {
        node.handle_line(ms(1), line("c0", "n1", body).as_bytes());
        let reason = "this node is n0, but the message is addressed to n1";
        assert_eq!(ignored_reason(&mut node), reason);
    }
    for body in [
        r#""type":"error","in_reply_to":1,"msg_id":2,"code":13,"text":"oh""#,
        r#""type":"broadcast","in_reply_to":"x","msg_id":3,"message":7"#,
    ] {
        assert_eq!(receive(&mut node, ms(1), "c0", body), []);
        ignored_reason(&mut node).assert_starts_with("it is a reply");
    }
    assert_eq!((values(&node), take_output(&mut node)), (vec![], vec![]));
}

#[test]
fn non_integer_msg_id_is_rejected_and_echoed() {
    let mut node = node(1, "n0");
    for id in ["3.0", r#""x""#, "9223372036854775808", "[1]"] {
        let body = format!(r#""type":"broadcast","msg_id":{id},"message":7"#);
        call(&mut node, ms(1), &body).assert_contains(&format!(r#""in_reply_to":{id},"code":12"#));
        let reason = ignored_reason(&mut node);
        reason.assert_starts_with("msg_id must be an integer from");
        reason.assert_contains("with no fraction or exponent");
    }
    assert_eq!(values(&node), []);
}

#[test]
fn null_means_absent_in_optional_fields() {
    let mut node = node(2, "n0");
    let body = r#""type":"broadcast","msg_id":1,"in_reply_to":null,"message":7"#;
    let ok = r#""type":"broadcast_ok","in_reply_to":1"#;
    assert_eq!(call(&mut node, ms(0), body), ok);
    let body = r#""type":"broadcast","msg_id":null,"message":8"#;
    assert_eq!(receive(&mut node, ms(0), "c0", body), []);
    let absent =
        r#""held":null,"una":null,"ts":null,"echo":null,"waited":null,"next":null,"missing":null"#;
    let first = delta(0, &[9], 0).replace(r#""held":0"#, absent);
    receive(&mut node, ms(0), "n1", &format!(r#"{first},"probe":null"#));
    let sync = r#""type":"sync","epoch":1,"peer":1,"offset":1,"ack":0,"have":[],"end":null"#;
    receive(&mut node, ms(0), "n1", &format!(r#"{sync},"probe":null"#));
    assert_eq!(values(&node), [7, 8, 9]);
    assert_eq!(take_events(&mut node), []);
    let echo = r#""type":"echo","msg_id":2,"echo":null"#;
    let ok = message("c0", r#""type":"echo_ok","in_reply_to":2,"echo":null"#);
    assert_eq!(receive(&mut node, ms(0), "c0", echo), [ok]);
}

#[test]
fn errors_for_invalid_messages_list_the_valid_values() {
    let mut node = node(1, "n0");
    let mut error = |body: &str| call(&mut node, ms(1), &format!(r#"{body},"msg_id":1"#));
    error(r#""type":"fly""#)
        .assert_contains(r#""code":10,"text":"unknown request type \"fly\"; supported types:"#);
    error(r#""type":"broadcast""#).assert_contains("message is missing; it must be any JSON");
    error(r#""type":"ack","offset":"x""#).assert_contains("offset must be a non-negative integer");
    error(r#""type":"echo""#).assert_contains("echo is missing; it must be any JSON");
    error(r#""type":"delta","epoch":0,"offset":1"#)
        .assert_contains("epoch must be an integer from 1 to 4611686018427387904");
    error(r#""type":"ack","epoch":1,"peer":9223372036854775807,"offset":0,"ack":0"#)
        .assert_contains("peer must be an integer from 0 to 4611686018427387904");
    error(r#""type":"delta","epoch":1,"peer":0,"offset":-1,"values":[],"ack":0"#)
        .assert_contains("offset must be a non-negative integer");
    error(r#""type":"delta","epoch":1,"peer":0,"offset":1,"values":[1.5],"ack":0"#)
        .assert_contains("an element of values must be an integer");
    error(r#""type":"ack","epoch":1,"peer":0,"offset":1,"ack":0,"held":0,"probe":1"#)
        .assert_contains("probe must be true or false");
    error(r#""type":"ack","epoch":1,"peer":0,"offset":1,"ack":0,"held":0,"missing":[[2,1]]"#)
        .assert_contains("an element of missing must be a pair of offsets");
    let no_values = "values is missing; it must be an array in which each element is an integer";
    error(r#""type":"delta","epoch":1,"peer":0,"offset":1,"ack":0"#).assert_contains(no_values);
    error(r#""type":"sync","epoch":1,"peer":0,"offset":0,"ack":0,"have":[[3,1]]"#)
        .assert_contains("have must be disjoint [first, last] ranges in ascending order");
    error(r#""type":"sync","epoch":1,"peer":0,"offset":0,"ack":0"#)
        .assert_contains("have is missing; it must be disjoint [first, last] ranges");
    error(r#""type":7"#).assert_contains("type must be a string");
    error(r#""kind":7"#).assert_contains("type is missing; it must be a string");
}

#[test]
fn invalid_lines_are_logged_and_get_no_reply() {
    let mut node = node(25, "n3");
    for bad in [
        "",
        "7",
        "{}",
        "{\"src\":\n\"oops",
        r#"{"src":"c1","dest":"n3"}"#,
        r#"{"src":1,"dest":"n3","body":{"msg_id":1}}"#,
    ] {
        node.handle_line(ms(1), bad.as_bytes());
        let events = take_events(&mut node);
        let is_rejected = matches!(events[..], [Event::Rejected { .. }]);
        assert!(
            is_rejected,
            "expected one rejection of the line {bad:?}, got {events:?}"
        );
    }
    assert_eq!(take_output(&mut node), []);
}

#[test]
fn stats_report_per_link_counters() {
    let (mut node, start) = hub_with_suspects();
    let stats = call(&mut node, start, r#""type":"stats","msg_id":5"#);
    let link = r#"{"peer":"n1","sent":2,"acks":0,"syncs":0,"received":0,"retransmitted":1,"holes":0,"duplicates":0,"unacked":1}"#;
    stats.assert_contains_all(&[link, r#""values":1,"#, r#""totals":{"sent":6,"#]);
}

// Items and batches.

#[test]
fn leaf_sends_values_to_the_hub_when_the_turn_ends() {
    let mut node = node(25, "n3");
    broadcast(&mut node, ms(5), 7);
    broadcast(&mut node, ms(5), 8);
    let delta = with_timestamp(ms(5), &first_delta(&[7, 8]));
    assert_eq!(end_turn(&mut node, ms(5)), [message("n0", &delta)]);
}

#[test]
fn leaf_times_its_batch_for_the_hubs_next_flush() {
    let mut node = node(3, "n1");
    broadcast(&mut node, ms(0), 7);
    assert_eq!(end_turn(&mut node, ms(0)).len(), 1);
    // The delta echoes the first delta's timestamp, so the round trip is 200 ms.
    let from_hub = delta(0, &[8], 1) + r#","echo":0,"next":594,"every":386"#;
    receive(&mut node, ms(200), "n0", &from_hub);
    end_turn(&mut node, ms(200));
    broadcast(&mut node, ms(210), 9);
    let (at, sent) = run_until(&mut node, ms(210), "n0", "delta");
    assert_eq!(
        at,
        ms(200 + 594 - 200),
        "the batch should leave just in time for the hub's flush: {sent:?}"
    );
}

#[test]
fn first_item_goes_to_one_child_early_to_sample_the_round_trip() {
    let mut node = node(4, "n0");
    broadcast(&mut node, ms(0), 1);
    let first = with_probe(ms(0), &first_delta(&[1]));
    assert_eq!(end_turn(&mut node, ms(0)), [message("n1", &first)]);
    let reply = format!(r#"{},"echo":0"#, ack(0, 1));
    receive(&mut node, ms(20), "n1", &reply);
    assert_eq!(end_turn(&mut node, ms(373)), []);
    assert_eq!(receivers(&end_turn(&mut node, ms(374))), ["n2", "n3"]);
    // Later items wait for their batch.
    broadcast(&mut node, ms(900), 2);
    assert_eq!(end_turn(&mut node, ms(900)), []);
}

#[test]
fn hub_flushes_a_batch_to_all_leaves_together() {
    let mut node = node(4, "n0");
    broadcast(&mut node, ms(0), 1);
    end_turn(&mut node, ms(0));
    receive(&mut node, ms(50), "n2", &delta(0, &[2], 0));
    assert_eq!(end_turn(&mut node, ms(65)), []);
    // Each leaf gets only the values that it lacks.
    let only_2 = with_una(0, &delta(1, &[2], 0)).replace(r#""peer":1"#, r#""peer":0"#);
    let only_1 = delta(0, &[1], 1).replace(r#""held":0"#, r#""held":16"#);
    let expected = [("n1", only_2), ("n2", only_1), ("n3", first_delta(&[1, 2]))]
        .map(|(to, delta)| message(to, &with_timestamp(ms(66), &delta)));
    assert_eq!(end_turn(&mut node, ms(66)), expected);
}

#[test]
fn values_from_the_parent_go_to_the_children_at_once() {
    let config = network::with_hubs(Name::Broadcast, Some(2));
    let mut node = node_with(config, 8, "n1");
    broadcast(&mut node, ms(0), 1);
    receive(&mut node, ms(10), "n0", &delta(0, &[2], 0));
    let sent = end_turn(&mut node, ms(10));
    let options = r#","w":0,"hubs":2"#;
    let down = with_timestamp(ms(10), &first_delta(&[1, 2])) + options;
    let to_leaves = sent.iter().filter(|sent| sent.to != "n0");
    assert_eq!(Vec::from_iter(to_leaves.map(|sent| &sent.body)), [&down; 3]);
    let up = with_timestamp(ms(10), &delta(0, &[1], 1)) + r#","waited":10"# + options;
    assert!(
        sent.contains(&message("n0", &up)),
        "expected a message to n0 with {up}, got {sent:?}"
    );
}

#[test]
fn value_from_the_only_leaf_is_not_forwarded() {
    let mut node = node(2, "n0");
    receive(&mut node, ms(0), "n1", &delta(0, &[5], 0));
    assert_eq!(end_turn(&mut node, ms(0)), []);
    assert_eq!(
        node.poll_timeout(),
        Some(ms(1000)),
        "only an ack should be due"
    );
}

#[test]
fn duplicate_value_is_not_forwarded() {
    let mut node = node(4, "n0");
    receive(&mut node, ms(0), "n1", &delta(0, &[5], 0));
    end_turn(&mut node, ms(150));
    receive(&mut node, ms(200), "n2", &delta(0, &[5], 1));
    broadcast(&mut node, ms(200), 5);
    let sent = end_turn(&mut node, ms(400));
    assert!(sent.iter().all(|sent| !sent.body.contains("delta")));
}

#[test]
fn idle_node_sets_no_timer() {
    let mut node = node(25, "n3");
    broadcast(&mut node, ms(5), 7);
    end_turn(&mut node, ms(5));
    receive(&mut node, ms(205), "n0", &ack(0, 1));
    // A hub that has replied gets no greeting.
    assert_eq!(end_turn(&mut node, ms(1000)), []);
    assert_eq!(node.poll_timeout(), None);
}

// Drops and invalid segments.

#[test]
fn a_retransmission_is_marked_as_late() {
    let mut node = node(25, "n3");
    broadcast(&mut node, ms(5), 7);
    end_turn(&mut node, ms(5));
    end_turn(&mut node, ms(1000));
    let (_, sent) = run_until(&mut node, ms(1001), "n0", ANY);
    let retransmission = &sent.iter().find(|sent| sent.to == "n0").unwrap().body;
    retransmission.assert_contains(r#""waited":4294967296"#);
}

#[test]
fn values_after_a_gap_are_merged_and_the_gap_is_reported() {
    let mut node = node(4, "n0");
    receive(&mut node, ms(0), "n1", &with_una(0, &delta(2, &[7], 0)));
    assert_eq!(values(&node), [7]);
    let value = with_probe(ms(0), &first_delta(&[7]));
    // The gap is not reported at once.
    assert_eq!(end_turn(&mut node, ms(0)), [message("n2", &value)]);
    end_turn(&mut node, ms(150));
    let due = node.poll_timeout().expect("the link should report a gap");
    let ack = ack(0, 0).replace(r#""held":0"#, r#""held":250"#);
    let report = format!(r#"{ack},"missing":[[0,1]]"#);
    assert_eq!(
        end_turn(&mut node, due),
        [message("n1", &report)],
        "expected a gap report at {due}"
    );
}

#[test]
fn segments_with_unknown_senders_or_bad_offsets_are_ignored() {
    let mut node = node(25, "n3");
    for (src, body) in [
        ("n25", delta(0, &[66], 0)),
        ("c1", delta(0, &[66], 0)),
        ("n0", delta(0, &[66], 1)),
        ("n0", with_una(10, &delta(9, &[66], 0))),
        ("n0", with_una(1, &delta(1 << 40, &[66], 0))),
    ] {
        receive(&mut node, ms(1), src, &body);
        ignored_reason(&mut node);
    }
    assert_eq!((values(&node), take_output(&mut node)), (vec![], vec![]));
    assert_eq!(
        node.poll_timeout(),
        Some(ms(1000)),
        "only a greeting should be due"
    );
}

#[test]
fn a_segment_with_impossible_offsets_opens_no_backup_link() {
    let mut node = node(4, "n2");
    end_turn(&mut node, ms(0));
    let impossible = with_una(10, &delta(9, &[66], 0)) + r#","need":1"#;
    receive(&mut node, ms(1), "n3", &impossible);
    ignored_reason(&mut node);
    assert_eq!(values(&node), []);
    assert_eq!(end_turn(&mut node, ms(1)), []);
}

// Suspects.

/// A hub whose three leaves are all suspect, and the time of the first probes.
fn hub_with_suspects() -> (Node<JsonBroadcast>, Instant) {
    let mut node = node(4, "n0");
    broadcast(&mut node, ms(0), 1);
    assert_eq!(end_turn(&mut node, ms(150)).len(), 3);
    assert_eq!(end_turn(&mut node, ms(1000)), [], "expected no greeting");
    let start = node.poll_timeout().expect("a retransmission should be due");
    assert_eq!(end_turn(&mut node, start).len(), 3, "expected three probes");
    assert!(node.links().all(|(_, link)| link.is_suspect()));
    (node, start)
}

#[test]
fn suspicion_and_recovery_are_logged() {
    let (mut node, start) = hub_with_suspects();
    let is_suspect =
        |event: &Event| matches!(event, Event::Suspect { peer, unacked: 1, .. } if peer == "n2");
    assert!(take_events(&mut node).iter().any(is_suspect));
    receive(&mut node, start, "n2", &ack(0, 1));
    assert_eq!(
        take_events(&mut node),
        [Event::Healthy { peer: "n2".into() }]
    );
}

#[test]
fn a_hub_sends_round_robin_probes_to_its_suspects() {
    let (mut node, start) = hub_with_suspects();
    let mut probed = Vec::new();
    for count in 1..=4 {
        for Sent { to, body } in end_turn(&mut node, start + PROBE_INTERVAL * count) {
            body.assert_contains(r#""probe":true"#);
            probed.push(to);
        }
    }
    assert_eq!(probed, ["n1", "n2", "n3", "n1"]);
}

#[test]
fn hub_probes_all_suspects_when_one_recovers() {
    let (mut node, start) = hub_with_suspects();
    let now = start + Duration::from_millis(600);
    end_turn(&mut node, now);
    let now = now + Duration::from_millis(600);
    receive(&mut node, now, "n2", &ack(0, 1));
    assert_eq!(receivers(&end_turn(&mut node, now)), ["n1", "n3"]);
}

#[test]
fn duplicate_ack_triggers_a_probe_but_no_recovery() {
    let (mut node, start) = hub_with_suspects();
    let now = start + Duration::from_millis(600);
    end_turn(&mut node, now);
    let now = now + Duration::from_millis(600);
    receive(&mut node, now, "n2", &ack(0, 0));
    assert!(receivers(&end_turn(&mut node, now)).contains(&"n2"));
    assert!(node.links().all(|(_, link)| link.is_suspect()));
}

// Backup hubs.

/// A reply to a probe that was sent at `at`, from a node of this group.
fn reply(at: Instant, group: usize) -> String {
    format!(r#"{},"echo":{},"group":{group}"#, ack(0, 0), at.as_micros())
}

#[test]
fn probe_from_another_leaf_prompts_a_ping_but_opens_no_link() {
    let mut node = node(5, "n3");
    receive(&mut node, ms(1), "n4", &first_probe());
    let sent = end_turn(&mut node, ms(1));
    assert_sent(&sent[..1], "n0", "probe");
    assert_eq!(sent[1..], [message("n4", &ack(0, 0))]);
    broadcast(&mut node, ms(2), 7);
    let (_, sent) = run_until(&mut node, ms(2), "n0", "[7]");
    assert!(
        sent.iter().all(|sent| sent.to == "n0"),
        "expected messages to the hub only, got {sent:?}"
    );
}

#[test]
fn leaf_cut_off_at_startup_probes_another_leaf_after_1250_ms() {
    let mut node = node(25, "n3");
    broadcast(&mut node, ms(5), 7);
    end_turn(&mut node, ms(5));
    let sent = end_turn(&mut node, ms(1000));
    assert_eq!(receivers(&sent), ["n0"]);
    assert_sent(&sent, "n0", "probe");
    let (now, _) = run_until(&mut node, ms(1001), "n1", ANY);
    assert_eq!(now, ms(1250));
}

#[test]
fn idle_leaf_cut_off_at_startup_notices_after_2250_ms() {
    let mut node = node(25, "n3");
    let sent = end_turn(&mut node, ms(1000));
    assert_eq!(receivers(&sent), ["n0"]);
    assert_sent(&sent, "n0", "sync");
    let (now, _) = run_until(&mut node, ms(1001), "n1", ANY);
    assert_eq!(now, ms(2250));
}

#[test]
fn lower_numbered_leaf_acts_as_backup_until_the_hub_recovers() {
    let mut node = node(5, "n2");
    broadcast(&mut node, ms(0), 7);
    // The hub is unresponsive, so n2 searches for a backup hub.
    let (now, sent) = run_until(&mut node, ms(0), "n1", ANY);
    let probes: Vec<_> = sent.iter().filter(|sent| sent.to == "n1").collect();
    assert_eq!(probes.len(), 1);
    // A probe has no digest.
    probes[0].body.assert_contains(r#""type":"ack""#);
    assert!(
        !receivers(&sent).contains(&"n3"),
        "expected no message to n3, got {sent:?}"
    );

    // When n1 responds, both nodes exchange digests, and n1 gets all values.
    receive(&mut node, now, "n1", &reply(now, 1));
    let (_, sent) = run_until(&mut node, now, "n1", "sync");
    assert!(take_events(&mut node).contains(&Event::BackupLink { peer: "n1".into() }));
    assert_sent(&sent, "n1", r#""need":1,"#);
    receive(&mut node, now, "n1", EMPTY_DIGEST);
    run_until(&mut node, now, "n1", r#""values":[7]"#);
    receive(&mut node, now, "n1", &ack(0, 1));
    broadcast(&mut node, now, 8);
    run_until(&mut node, now, "n1", r#""values":[8]"#);

    receive(&mut node, now, "n1", &ack(0, 2));
    end_turn(&mut node, now);

    // When the hub recovers, the backup link closes.
    receive(&mut node, now, "n0", &ack(0, 1));
    let sent = end_turn(&mut node, now);
    let to_n1 = sent.iter().find(|sent| sent.to == "n1");
    let release = to_n1.expect("the node should release its backup link to n1");
    release.body.assert_contains(r#""need":2"#);
    broadcast(&mut node, now, 9);
    let (_, sent) = run_until(&mut node, now, "n0", "9]");
    assert!(
        !sent.iter().any(|sent| sent.matches("n1", "9]")),
        "n1 should get no more values once the hub is back, but the node sent {sent:?}"
    );
}

/// Returns n1 of four nodes, once it has given up on the hub and probed the others, and the time.
fn first_leaf_without_hub() -> (Node<JsonBroadcast>, Instant) {
    let mut node = node(4, "n1");
    broadcast(&mut node, ms(0), 7);
    let (now, _) = run_until(&mut node, ms(0), "n2", ANY);
    receive(&mut node, now, "n2", &reply(now, 2));
    let (now, _) = run_until(&mut node, now, "n3", r#""group":1"#);
    (node, now)
}

#[test]
fn first_leaf_serves_as_backup_hub_for_all_that_need_it() {
    let (mut node, now) = first_leaf_without_hub();
    for peer in ["n2", "n3"] {
        receive(&mut node, now, peer, DIGEST_WITH_NEED);
        run_until(&mut node, now, peer, r#""values":[7]"#);
    }
}

#[test]
fn first_leaf_opens_only_one_bridge_to_the_roots_group() {
    let (mut node, now) = first_leaf_without_hub();
    for peer in ["n2", "n3"] {
        receive(&mut node, now, peer, &reply(now, 0));
    }
    let mut sent = end_turn(&mut node, now);
    sent.retain(|sent| sent.body.contains("sync"));
    assert_eq!(sent.len(), 1, "expected one sync, got {sent:?}");
    sent[0].body.assert_contains(r#""joined":[0]"#);
}

#[test]
fn backup_hub_keeps_probing_its_parent() {
    let (mut node, now) = first_leaf_without_hub();
    let probes = (1..=8)
        .map(|turn| {
            let now = now + PROBE_INTERVAL * turn;
            receive(&mut node, now, "n3", DIGEST_WITH_NEED);
            end_turn(&mut node, now)
        })
        .filter(|sent| sent.iter().any(|sent| sent.matches("n0", "probe")))
        .count();
    assert!(
        probes >= 4,
        "expected at least 4 probes in 2 s, got {probes}"
    );
}

#[test]
fn a_leaf_probes_the_nodes_that_its_hub_cannot_reach() {
    let mut node = node(5, "n2");
    let report = ack(0, 0) + r#","unreached":[[3,4]]"#;
    receive(&mut node, ms(1), "n0", &report);
    assert_eq!(receivers(&end_turn(&mut node, ms(1))), ["n3", "n4"]);
}

#[test]
fn a_leaf_that_nobody_answers_needs_two_timeouts_to_form_a_group() {
    let mut node = node(5, "n2");
    broadcast(&mut node, ms(0), 7);
    end_turn(&mut node, ms(0));
    let (at, sent) = run_until(&mut node, ms(0), "n0", "group");
    assert_eq!(
        at,
        ms(6650),
        "the group should form at the second timeout: {sent:?}"
    );
}

#[test]
fn a_leaf_whose_first_item_is_overdue_pings_its_hub() {
    let mut node = node(5, "n2");
    broadcast(&mut node, ms(0), 7);
    end_turn(&mut node, ms(0));
    receive(&mut node, ms(251), "n0", &first_delta(&[8]));
    let sent = end_turn(&mut node, ms(251));
    assert_sent(&sent, "n0", "probe");
}

// Incarnations.

#[test]
fn a_restarted_hub_syncs_with_one_leaf_before_the_others() {
    for senders in [&["n1"][..], &["n1", "n2", "n3"]] {
        let config = Config {
            epoch: 9,
            ..Config::default()
        };
        let mut node = node_with(config, 4, "n0");
        // The leaves still send to the incarnation with epoch 1.
        for leaf in senders {
            receive(&mut node, ms(100), leaf, &ack(0, 0));
        }
        for (now, expected) in [(ms(100), &["n1"][..]), (ms(300), &["n2", "n3"])] {
            let mut digests = end_turn(&mut node, now);
            digests.retain(|sent| sent.body.contains("have") && sent.body.contains("probe"));
            assert_eq!(
                receivers(&digests),
                expected,
                "who gets a digest at {now}, after acks from {senders:?}"
            );
            let reply = EMPTY_DIGEST.replace(r#""peer":1"#, r#""peer":9"#);
            receive(&mut node, now, "n1", &reply);
        }
    }
}

#[test]
fn node_raises_its_epoch_above_what_a_neighbour_has_seen() {
    let mut node = node(4, "n2");
    broadcast(&mut node, ms(0), 7);
    end_turn(&mut node, ms(0));
    // n4 is not in the cluster, and the other two epochs are too high to be real.
    for (src, peer) in [
        ("n4", 41),
        ("n0", i64::MAX as u64),
        ("n0", crate::link::MAX_EPOCH),
    ] {
        receive(&mut node, ms(1), src, &ack_to(peer));
        let is_raised = |event: &Event| matches!(event, Event::EpochRaised { .. });
        let events = take_events(&mut node);
        assert!(
            !events.iter().any(is_raised),
            "epoch {peer} from {src} should not raise the node's epoch, got {events:?}"
        );
    }
    receive(&mut node, ms(200), "n0", &ack_to(41));
    let raised = Event::EpochRaised {
        peer: "n0".into(),
        seen: 41,
        epoch: 43,
    };
    assert_eq!(take_events(&mut node), [raised]);
    let sent = end_turn(&mut node, ms(200));
    let sync = r#""type":"sync","epoch":43,"peer":1,"offset":0,"ack":0,"ts":200000,"held":0,"probe":true,"w":0,"have":[[7,7]]"#;
    assert_eq!(
        sent[0],
        message("n0", sync),
        "expected a sync, as after a restart"
    );
    let late = EMPTY_DIGEST.replace(r#""peer":1"#, r#""peer":41"#);
    receive(&mut node, ms(201), "n0", &late);
    assert_eq!(
        take_events(&mut node),
        [],
        "the epoch should be raised only once"
    );
}

#[test]
fn stale_segment_gets_one_ack_with_the_current_epoch() {
    let mut node = node(4, "n0");
    let ack_from = |epoch| ack_to(1).replace(r#""epoch":1"#, &format!(r#""epoch":{epoch}"#));
    receive(&mut node, ms(0), "n2", &ack_from(9));
    end_turn(&mut node, ms(0));
    receive(&mut node, ms(1), "n2", &ack_from(8));
    assert_eq!(end_turn(&mut node, ms(1)), [message("n2", &ack_to(9))]);
    assert_eq!(end_turn(&mut node, ms(500)), []);
}
