//! The protocol, as one node sees it. Each test is a timeline in milliseconds, and shows every
//! message to and from the node. n0 is the hub, and n1 and n2 are leaves. They have already
//! greeted each other, as `restart.rs` shows.
//!
//! These tests know the star's timers, so they need an update when you change its design.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use crate::Star;
use crate::timeline::Node;
use crate::wire::{self, Body, READ, broadcast, delta, hello, init, only_ack};

// Spreading values

#[test]
fn a_leaf_sends_a_new_value_to_the_hub_at_once() {
    let mut leaf = Node::leaf();
    leaf.at(0).accepts(7);
    leaf.at(0).has([7]);
    leaf.at(0).sends("n0", delta([7]));
    leaf.at(1200).receives("n0", only_ack(1));
    leaf.sleeps();
}

#[test]
fn the_hub_flushes_a_batch_190_ms_after_its_first_value() {
    let mut hub = Node::hub();
    hub.at(0).accepts(7);
    hub.at(189).accepts(8);
    hub.at(190).sends("n1", delta([7, 8]));
    hub.at(190).sends("n2", delta([7, 8]));

    hub.at(200).accepts(9);
    hub.at(390).sends("n1", delta([7, 8, 9]));
    hub.at(390).sends("n2", delta([7, 8, 9]));
}

#[test]
fn no_leaf_gets_its_own_value_back() {
    let mut hub = Node::hub();
    hub.at(0).receives("n1", delta([11]));
    hub.at(50).receives("n2", delta([12]));
    hub.at(100).accepts(13);
    hub.at(190).sends("n2", delta([11, 13]).ack(1));
    hub.at(240).sends("n1", delta([12, 13]).ack(1));
    hub.at(240).has([11, 12, 13]);
}

#[test]
fn a_known_value_is_not_passed_on_again() {
    let mut leaf = Node::leaf();
    leaf.at(0).receives("n0", delta([7]));
    leaf.at(100).accepts(7);
    leaf.at(100).has([7]);
    leaf.at(1000).sends("n0", only_ack(1));
    leaf.sleeps();
}

#[test]
fn a_known_value_still_takes_its_place_in_the_stream() {
    let mut hub = Node::hub();
    hub.at(0).receives("n1", delta([7]));
    hub.at(10).receives("n2", delta([7]));
    hub.at(190).sends("n2", delta([7]).ack(1));
    hub.at(1000).sends("n1", only_ack(1));
}

// Acks

#[test]
fn each_delta_carries_all_unacknowledged_values() {
    let mut leaf = Node::leaf();
    leaf.at(0).accepts(7);
    leaf.at(0).sends("n0", delta([7]));
    leaf.at(100).accepts(8);
    leaf.at(100).sends("n0", delta([7, 8]));

    leaf.at(200).receives("n0", only_ack(1));
    leaf.at(200).accepts(9);
    leaf.at(200).sends("n0", delta([8, 9]).offset(1));

    leaf.at(300).receives("n0", only_ack(2));
    leaf.at(300).accepts(10);
    leaf.at(300).sends("n0", delta([9, 10]).offset(2));
}

#[test]
fn an_ack_rides_on_the_next_delta() {
    let mut leaf = Node::leaf();
    leaf.at(0).receives("n0", delta([1, 2]));
    leaf.at(500).accepts(7);
    leaf.at(500).sends("n0", delta([7]).ack(2));
    leaf.at(1700).receives("n0", only_ack(1).offset(2));
    leaf.sleeps();
}

#[test]
fn an_ack_goes_alone_a_second_after_the_first_value() {
    let mut leaf = Node::leaf();
    leaf.at(0).receives("n0", delta([1]));
    leaf.at(900).receives("n0", delta([1, 2]));
    leaf.at(1000).sends("n0", only_ack(2));

    leaf.at(2000).receives("n0", delta([3]).offset(2));
    leaf.at(3000).sends("n0", only_ack(3));
    leaf.sleeps();
}

#[test]
fn an_ack_that_is_due_takes_the_unacknowledged_values_along() {
    let mut leaf = Node::leaf();
    leaf.at(0).accepts(7);
    leaf.at(0).sends("n0", delta([7]));
    leaf.at(100).receives("n0", delta([1]));
    leaf.at(1100).sends("n0", delta([7]).ack(1));
    leaf.at(2500).sends("n0", delta([7]).ack(1));
}

#[test]
fn an_ack_does_not_cancel_the_next_batch() {
    let mut hub = Node::hub();
    hub.at(0).receives("n1", delta([7]));
    hub.at(190).sends("n2", delta([7]));
    hub.at(300).receives("n1", delta([7, 8]));
    hub.at(400).receives("n2", only_ack(1));
    hub.at(490).sends("n2", delta([8]).offset(1));
}

#[test]
fn an_ack_of_all_that_was_sent_lets_a_late_batch_run_its_time() {
    let mut hub = Node::hub();
    hub.at(0).receives("n1", delta([7]));
    hub.at(190).sends("n2", delta([7]));
    hub.at(1000).sends("n1", only_ack(1));
    hub.at(1500).receives("n1", delta([8]).offset(1));
    hub.at(1550).receives("n2", only_ack(1));
    hub.at(1690).sends("n2", delta([8]).offset(1));
}

// Dropped, duplicated and reordered messages

#[test]
fn a_value_is_retransmitted_until_it_is_acknowledged() {
    let mut leaf = Node::leaf();
    leaf.at(0).accepts(7);
    leaf.at(0).sends("n0", delta([7]));
    leaf.at(1400).sends("n0", delta([7]));
    leaf.at(2800).sends("n0", delta([7]));
    leaf.at(3000).receives("n0", only_ack(1));
    leaf.sleeps();
}

#[test]
fn an_ack_of_some_values_leaves_the_rest_to_retransmit() {
    let mut leaf = Node::leaf();
    leaf.at(0).accepts(7);
    leaf.at(0).sends("n0", delta([7]));
    leaf.at(100).accepts(8);
    leaf.at(100).sends("n0", delta([7, 8]));
    leaf.at(1200).receives("n0", only_ack(1));
    leaf.at(1500).sends("n0", delta([8]).offset(1));
}

#[test]
fn the_hub_retransmits_only_to_the_leaf_that_is_silent() {
    let mut hub = Node::hub();
    hub.at(0).accepts(7);
    hub.at(190).sends("n1", delta([7]));
    hub.at(190).sends("n2", delta([7]));
    hub.at(1390).receives("n1", only_ack(1));
    hub.at(1590).sends("n2", delta([7]));
}

#[test]
fn a_new_value_does_not_put_off_a_retransmission() {
    let mut hub = Node::hub();
    hub.at(0).receives("n1", delta([7]));
    hub.at(190).sends("n2", delta([7]));
    hub.at(1000).sends("n1", only_ack(1));
    hub.at(1500).receives("n1", delta([8]).offset(1));
    hub.at(1590).sends("n2", delta([7, 8]));
}

#[test]
fn a_duplicate_is_acknowledged_again() {
    let mut leaf = Node::leaf();
    leaf.at(0).receives("n0", delta([1]));
    leaf.at(1000).sends("n0", only_ack(1));
    leaf.at(1400).receives("n0", delta([1]));
    leaf.at(2400).sends("n0", only_ack(1));
    leaf.at(2400).has([1]);
    leaf.sleeps();
}

#[test]
fn an_overtaken_delta_takes_nothing_back() {
    let mut leaf = Node::leaf();
    leaf.at(0).accepts(7);
    leaf.at(0).accepts(8);
    leaf.at(0).sends("n0", delta([7, 8]));
    leaf.at(200).receives("n0", delta([1, 2]).ack(2));
    leaf.at(300).receives("n0", delta([1]).ack(1));
    leaf.at(1200).sends("n0", only_ack(2).offset(2));
    leaf.at(1200).has([1, 2, 7, 8]);
    leaf.sleeps();
}

#[test]
fn an_ack_of_more_than_was_sent_removes_no_value() {
    let mut hub = Node::hub();
    hub.at(0).accepts(7);
    hub.at(10).receives("n1", only_ack(1));
    hub.at(10).receives("n2", only_ack(50));
    hub.at(190).sends("n1", delta([7]));
    hub.at(190).sends("n2", delta([7]));
}

// Heavy load

const MIB: usize = 1 << 20;

/// A number that takes this many bytes.
fn long(bytes: usize) -> String {
    "9".repeat(bytes)
}

#[test]
fn a_leaf_batches_while_256_bytes_await_an_ack() {
    let (mut leaf, long) = (Node::leaf(), long(255));
    leaf.at(0).accepts(&long);
    leaf.at(0).sends("n0", delta([&long]));
    leaf.at(10).accepts(6);
    leaf.at(10).sends("n0", delta([&long, "6"]));

    leaf.at(20).accepts(7);
    leaf.at(209).accepts(8);
    leaf.at(210).sends("n0", delta([&long, "6", "7", "8"]));

    leaf.at(300).receives("n0", only_ack(3));
    leaf.at(300).accepts(9);
    leaf.at(300).sends("n0", delta([8, 9]).offset(3));
}

#[test]
fn a_leaf_that_is_no_longer_busy_ends_its_batch_with_the_next_value() {
    let (mut leaf, long) = (Node::leaf(), long(256));
    leaf.at(0).accepts(&long);
    leaf.at(0).sends("n0", delta([&long]));
    leaf.at(200).accepts(7);
    leaf.at(250).receives("n0", only_ack(1));
    leaf.at(300).accepts(8);
    leaf.at(300).sends("n0", delta([7, 8]).offset(1));
}

#[test]
fn a_full_delta_is_acknowledged_at_once() {
    let (mut leaf, long) = (Node::leaf(), long(MIB - 1));
    leaf.at(0).receives("n0", delta([&long]));
    leaf.at(100).receives("n0", delta([&long, "7"]));
    leaf.at(100).sends("n0", only_ack(2));
    leaf.sleeps();
}

#[test]
fn a_slow_write_postpones_a_retransmission_but_no_batch() {
    let mut hub = Node::hub();
    hub.at(0).receives("n1", delta([7]));
    hub.at(100).receives("n2", delta([8]));
    hub.at(190).sends("n2", delta([7]).ack(1));
    hub.at(190).writes_for(50);
    hub.at(290).sends("n1", delta([8]).ack(1));
    hub.at(290).writes_for(2000);

    hub.at(3640).sends("n2", delta([7]).ack(1));
    hub.at(3690).sends("n1", delta([8]).ack(1));
}

#[test]
fn a_delta_takes_values_until_it_holds_a_mebibyte() {
    let (mut leaf, long) = (Node::leaf(), long(MIB - 1));
    leaf.at(0).accepts(&long);
    leaf.at(0).accepts(7);
    leaf.at(0).accepts(8);
    leaf.at(0).sends("n0", delta([&long, "7"]));

    // The 8 starts no batch timer: it waits for an ack.
    leaf.at(0).writes_for(2000);
    leaf.at(3400).sends("n0", delta([&long, "7"]));
}

#[test]
fn a_backlog_waits_for_an_ack_that_makes_progress_or_a_timeout() {
    let (mut leaf, long) = (Node::leaf(), long(MIB));
    leaf.at(0).accepts(&long);
    leaf.at(0).accepts(7);
    leaf.at(0).sends("n0", delta([&long]));

    leaf.at(10).accepts(8);
    leaf.at(20).receives("n0", only_ack(0));
    leaf.at(30).receives("n0", only_ack(2));
    leaf.at(1400).sends("n0", delta([&long]));

    leaf.at(1500).receives("n0", only_ack(1));
    leaf.at(1500).sends("n0", delta([7, 8]).offset(1));
    leaf.at(1600).accepts(9);
    leaf.at(1600).sends("n0", delta([7, 8, 9]).offset(1));
}

// Only progress makes the star send at once. Each duplicate here is a full delta, which is the
// only kind that is acknowledged at once.

#[test]
fn a_duplicate_gets_no_reply_at_once_on_an_idle_link() {
    let (mut leaf, full) = (Node::leaf(), delta([long(MIB)]));
    leaf.at(0).receives("n0", full.clone());
    leaf.at(0).sends("n0", only_ack(1));
    leaf.at(10).receives("n0", full);
    leaf.at(1010).sends("n0", only_ack(1));
}

#[test]
fn a_duplicate_does_not_flush_a_pending_batch() {
    let mut hub = Node::linked("n0", 2, &["n1"]);
    let full = delta([long(MIB)]);
    hub.at(0).receives("n1", full.clone());
    hub.at(0).sends("n1", only_ack(1));

    hub.at(10).accepts(7);
    hub.at(20).receives("n1", full);
    hub.at(200).sends("n1", delta([7]).ack(1));
}

#[test]
fn a_duplicate_gets_no_reply_at_once_on_a_busy_link() {
    let (mut leaf, full, own) = (Node::leaf(), delta([long(MIB)]), long(256));
    leaf.at(0).accepts(&own);
    leaf.at(0).receives("n0", full.clone());
    leaf.at(0).sends("n0", delta([&own]).ack(1));
    leaf.at(10).receives("n0", full);
    leaf.at(1010).sends("n0", delta([&own]).ack(1));
}

#[test]
fn a_duplicate_does_not_move_a_backlog_on() {
    let (mut leaf, [first, second]) = (Node::leaf(), [MIB, MIB - 1].map(long));
    for value in [&first, &second, "7", "8"] {
        leaf.at(0).accepts(value);
    }
    leaf.at(0).sends("n0", delta([&first]));

    let full = delta([long(MIB + 1)]).ack(1);
    let next = delta([&second, "7"]).offset(1).ack(1);
    leaf.at(10).receives("n0", full.clone());
    leaf.at(10).sends("n0", next.clone());
    leaf.at(20).receives("n0", full);
    leaf.at(1020).sends("n0", next);
}

#[test]
fn duplicates_do_not_multiply_a_backlog_in_both_directions() {
    const COUNT: usize = 3;
    let now = Instant::now();
    let mut stars = [0, 1].map(|node| with_backlog(now, node, COUNT));

    // The clock then stands still, and every message arrives twice.
    let now = now + Duration::from_secs(1);
    let mut inboxes = [VecDeque::new(), VecDeque::new()];
    let mut bytes = 0;
    for node in [0, 1].repeat(50) {
        let mut out = Vec::new();
        if let Some(line) = inboxes[node].pop_front() {
            stars[node]
                .handle_line(now, String::as_bytes(&line), &mut out)
                .unwrap();
        }
        stars[node].end_turn(now, &mut out);

        bytes += out.len();
        assert!(bytes < 2 * 2 * COUNT * MIB, "a value is sent twice at most");
        for line in str::from_utf8(&out).unwrap().lines() {
            inboxes[1 - node].extend([line.to_owned(), line.to_owned()]);
        }
    }

    for star in &mut stars {
        let (read, mut out) = (wire::request("n", 2, READ), Vec::new());
        star.handle_line(now, read.as_bytes(), &mut out).unwrap();
        assert_eq!(out.len() / MIB, 2 * COUNT, "every value should arrive");
    }
}

/// One of two stars, to which a client has given `count` values that each fill a delta.
fn with_backlog(now: Instant, node: usize, count: usize) -> Star {
    let id = format!("n{node}");
    let values = (0..count).map(|index| format!("{}{node}{index}", long(MIB - 2)));
    let mut star = Star::default();
    for fields in [init(&id, 2)].into_iter().chain(values.map(broadcast)) {
        let line = wire::request(&id, 1, &fields);
        star.handle_line(now, line.as_bytes(), &mut Vec::new())
            .unwrap();
    }
    star
}

// Setting up

#[test]
fn requests_before_init_are_rejected_and_have_no_effect() {
    let mut leaf = Node::before_init("n1");
    leaf.replies(&broadcast(7), Body::Error(11));
    leaf.replies(READ, Body::Error(11));
    leaf.ignores(wire::line("n0", "n1", &delta([8]).fields()));
    leaf.replies(&init("n1", 0), Body::Error(12));
    leaf.replies(&init("", 3), Body::Error(12));

    leaf.replies(&init("n1", 3), Body::InitOk);
    leaf.has([0; 0]);
    leaf.at(1400).sends("n0", hello());
}

#[test]
fn a_second_init_changes_nothing() {
    let mut hub = Node::hub();
    hub.at(0).accepts(7);
    hub.at(10).replies(&init("n0", 3), Body::InitOk);
    hub.at(20).accepts(8);
    hub.at(190).sends("n1", delta([7, 8]));
    hub.at(190).sends("n2", delta([7, 8]));
    hub.at(1000).has([7, 8]);
}

#[test]
fn the_hub_is_the_first_in_the_list_whatever_its_name() {
    let mut leaf = Node::before_init("n0");
    let init = r#""type":"init","node_id":"n0","node_ids":["z","n0","a"]"#;
    leaf.at(0).replies(init, Body::InitOk);
    leaf.at(0).accepts(7);
    leaf.at(0).sends("z", delta([7]).yours(0));
}

#[test]
fn a_node_that_is_alone_sends_nothing() {
    let mut node = Node::before_init("n0");
    node.replies(&init("n0", 1), Body::InitOk);
    node.accepts(7);
    node.has([7]);
    node.sleeps();
}

#[test]
fn a_leaf_talks_only_to_the_hub_whatever_the_topology() {
    let mut leaf = Node::leaf();
    let topology = r#""type":"topology","topology":{"n1":["n2"]}"#;
    leaf.at(0).replies(topology, Body::TopologyOk);
    leaf.at(0)
        .ignores(wire::line("n2", "n1", &delta([8]).fields()));
    leaf.at(0).accepts(7);
    leaf.at(0).sends("n0", delta([7]));
    leaf.at(1000).has([7]);
}
