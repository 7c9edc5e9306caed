use std::collections::VecDeque;

use super::*;
use crate::test_text::Text;

const SERVICE: usize = 3;

const ERROR: &str = r#""type":"error","code":10"#;

/// Three nodes and a service, whose messages the test makes up.
struct Cluster {
    floods: Floods,
    sent: u64,
    operations: u64,
    is_cut_off: bool,
}

impl Cluster {
    fn new() -> Cluster {
        let names = ["n0", "n1", "n2", "seq-kv"].map(String::from);
        Cluster {
            floods: Floods::new(names.into(), 3, Name::Broadcast),
            sent: 0,
            operations: 10,
            is_cut_off: false,
        }
    }

    fn send(&mut self, millis: u64, src: usize, dest: usize, fields: &str) {
        self.sent += 1;
        let (id, at) = (self.sent, Instant::from_millis(millis));
        let text = format!(r#"{{{fields},"msg_id":{id}}}"#);
        let body = &Json::parse(text.as_bytes()).unwrap();

        self.floods.add(
            Sent {
                id,
                at,
                src,
                dest,
                is_cut_off: self.is_cut_off,
                body,
            },
            self.operations,
        );
    }

    /// Sends a message from n0 to n1, and the same one back.
    fn exchange(&mut self, millis: u64, fields: &str) {
        self.send(millis, 0, 1, fields);
        self.send(millis, 1, 0, fields);
    }

    /// The finding if a request timed out meanwhile.
    fn finding(&self) -> String {
        let timeout = Timeout {
            node: 0,
            period: Instant::ZERO..Instant::from_millis(5_000_000),
            is_final: false,
        };
        self.floods
            .find(&[timeout])
            .map_or(String::new(), Flood::to_string)
    }
}

fn copy(value: u64) -> String {
    format!(r#""type":"copy","message":{value}"#)
}

/// The finding for nodes that forward every copy of these values, and take `millis` for each.
fn forward_every_copy(values: u64, millis: u64) -> String {
    let mut cluster = Cluster::new();
    let mut queue: VecDeque<_> = (0..values).map(|value| (0, value)).collect();

    for step in 0..2000 {
        let (node, value) = queue.pop_front().unwrap();
        for peer in [(node + 1) % 3, (node + 2) % 3] {
            cluster.send(step * millis, node, peer, &copy(value));
            queue.push_back((peer, value));
        }
    }
    cluster.finding()
}

#[test]
fn forwarding_every_copy_is_a_flood_however_slow_the_machine_is() {
    for (values, millis) in [(1, 1), (2, 1000)] {
        let finding = forward_every_copy(values, millis);
        finding.assert_contains_all(&["the nodes flood each other: ", "`copy message="]);
    }
}

#[test]
fn one_old_value_that_crowds_out_the_new_ones_is_a_flood() {
    let mut cluster = Cluster::new();
    for second in 0..200 {
        let value = if second % 20 == 0 { second } else { 0 };
        cluster.exchange(second * 1000, &copy(value));
    }
    cluster
        .finding()
        .assert_contains("n0 sent `copy message=0` to n1 191 times");
}

#[test]
fn errors_that_bounce_are_a_flood() {
    let (mut peers, mut service) = (Cluster::new(), Cluster::new());
    for second in 0..150 {
        peers.exchange(second * 1000, ERROR);
        service.send(second * 1000, 0, SERVICE, ERROR);
    }

    let rest = "flood each other with replies to replies, in a loop: n0 sent 150 like \
                `error code=10`";
    assert_eq!(peers.finding(), format!("n0 and n1 {rest}"));
    assert_eq!(service.finding(), format!("n0 and seq-kv {rest}"));
}

/// The finding after one request, and five seconds of replies that take 100 ms each.
fn reply_to_every_reply(fields_of_reply: impl Fn(usize) -> String) -> String {
    let mut cluster = Cluster::new();
    cluster.send(0, 0, 1, &copy(6));
    for hop in 1..50 {
        let src = hop % 2;
        cluster.send(hop as u64 * 100, src, 1 - src, &fields_of_reply(hop));
    }
    cluster.finding()
}

#[test]
fn oks_that_bounce_are_a_loop_within_one_story() {
    let growing = |hop| format!(r#""type":"copy{}","in_reply_to":null"#, "_ok".repeat(hop));
    let findings = [
        reply_to_every_reply(growing),
        reply_to_every_reply(|hop| growing(hop) + r#","message":6"#),
        reply_to_every_reply(|_| r#""type":"copy_ok""#.into()),
        reply_to_every_reply(|hop| format!(r#""type":"ack","in_reply_to":{hop}"#)),
        reply_to_every_reply(|_| ERROR.into()),
    ];
    findings[0].assert_ends_with("like `copy_ok_ok...`");
    for finding in findings {
        finding.assert_contains("replies to replies, in a loop");
    }
}

#[test]
fn a_handshake_and_gossip_that_looks_like_a_reply_are_no_loop() {
    let mut cluster = Cluster::new();
    for tick in 0..500 {
        cluster.exchange(tick * 10, r#""type":"read_ok","messages":[]"#);
        cluster.exchange(tick * 10, r#""type":"read_ok_ok""#);
    }
    for value in 0..500 {
        cluster.send(5000, 0, 1, &copy(value));
        cluster.send(5000, 1, 0, r#""type":"copy_ok""#);
        cluster.send(5000, 0, 1, r#""type":"copy_ok_ok""#);
    }
    assert_eq!(cluster.finding(), "");
}

#[test]
fn rejecting_every_request_is_no_flood() {
    let mut cluster = Cluster::new();
    for value in 0..500 {
        cluster.exchange(0, &copy(value));
        cluster.exchange(0, ERROR);
    }
    assert_eq!(cluster.finding(), "");
}

#[test]
fn retrying_is_a_flood_only_without_waiting() {
    let (mut eager, mut patient) = (Cluster::new(), Cluster::new());
    for _ in 0..2500 {
        eager.send(0, 0, 1, &copy(6));

        patient.send(0, 0, 1, &copy(6));
        patient.send(0, 1, 0, ERROR);
        patient.send(0, 0, SERVICE, r#""type":"cas","from":0,"to":1"#);
    }

    assert_eq!(
        eager.finding(),
        "n0 floods n1: it sent `copy message=6` 2500 times"
    );
    assert_eq!(patient.finding(), "");
}

#[test]
fn retransmitting_to_a_slow_or_paused_peer_is_no_flood() {
    let mut cluster = Cluster::new();
    for tick in 0..2500 {
        for value in 0..3 {
            cluster.exchange(tick * 10, &copy(value));
        }
    }
    assert_eq!(cluster.finding(), "");
}

#[test]
fn gossip_that_a_starved_testbed_reads_all_at_once_is_no_flood() {
    let mut cluster = Cluster::new();
    for tick in 0..2000 {
        let news = Vec::from_iter((tick % 10 == 0).then_some(tick));
        cluster.exchange(
            20_000,
            &format!(r#""type":"gossip","ttl":2,"news":{news:?}"#),
        );
        cluster.exchange(20_000, r#""type":"heartbeat","term":1"#);
    }
    assert_eq!(cluster.finding(), "");
}

#[test]
fn one_copy_per_operation_is_no_flood() {
    let mut cluster = Cluster::new();
    for operation in 0..1000 {
        cluster.operations += 1;
        cluster.exchange(0, &copy(operation / 5 % 3));
    }
    assert_eq!(cluster.finding(), "");
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn the_number_of_tracked_messages_is_bounded() {
    let mut cluster = Cluster::new();
    for value in 0..=MAX_TRACKED as u64 {
        cluster.send(0, 0, 1, &copy(value));
    }
    assert_eq!(cluster.floods.copies.len(), 1);
}

#[test]
fn retrying_the_oldest_value_from_both_ends_is_no_flood() {
    let retry = |is_cut_off| {
        let mut cluster = Cluster {
            is_cut_off,
            ..Cluster::new()
        };
        for tick in 0..200 {
            let value = if tick % 20 == 0 { tick } else { 0 };
            cluster.exchange(tick * 100, &copy(value));
        }
        cluster
    };

    assert_eq!(retry(true).finding(), "");
    assert!(retry(false).floods.find(&[]).is_none());
}
