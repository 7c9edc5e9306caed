//! The rules for restarts, in timelines like those of `protocol.rs`.
//!
//! Incarnations are random, but these tests use small numbers. Unless a delta says otherwise, its
//! `incarnation` and `yours` are both 1. With `yours` 0, it is a hello.

use crate::timeline::Node;
use crate::wire::{delta, hello, only_ack};

// Hellos

#[test]
fn a_new_star_sends_hellos_until_it_gets_a_reply() {
    let mut leaf = Node::started("n1", 2);
    leaf.at(1400).sends("n0", hello());
    leaf.at(2800).sends("n0", hello());
    leaf.at(4000).receives("n0", only_ack(0));
    leaf.sleeps();
}

#[test]
fn a_value_does_not_wait_for_the_reply_to_a_hello() {
    let mut leaf = Node::started("n1", 2);
    leaf.at(0).accepts(7);
    leaf.at(0).sends("n0", delta([7]).yours(0));
    leaf.at(1200).receives("n0", only_ack(1));
    leaf.sleeps();
}

#[test]
fn a_star_replies_to_a_hello_before_it_sends_its_own() {
    let mut leaf = Node::started("n1", 2);
    leaf.at(0).receives("n0", hello());
    leaf.at(1000).sends("n0", only_ack(0));
    leaf.at(2400).sends("n0", hello());
}

#[test]
fn every_delta_postpones_the_next_hello() {
    let mut leaf = Node::started("n1", 2);
    leaf.at(1000).accepts(7);
    leaf.at(1000).sends("n0", delta([7]).yours(0));
    leaf.at(2400).sends("n0", delta([7]).yours(0));
}

#[test]
fn a_reply_stops_the_hellos_but_no_retransmission() {
    let mut leaf = Node::started("n1", 2);
    leaf.at(1400).sends("n0", hello());
    leaf.at(1500).accepts(7);
    leaf.at(1500).sends("n0", delta([7]).yours(0));
    leaf.at(2600).receives("n0", only_ack(0));
    leaf.at(2900).sends("n0", delta([7]));
}

#[test]
fn a_slow_write_postpones_the_next_hello() {
    let mut leaf = Node::started("n1", 2);
    leaf.at(1400).sends("n0", hello());
    leaf.at(1400).writes_for(2000);
    leaf.at(4800).sends("n0", hello());
}

#[test]
fn each_start_picks_another_incarnation() {
    assert_ne!(Node::leaf().incarnation, Node::leaf().incarnation);
}

// The star has restarted. Its neighbour still knows it as incarnation 9.

#[test]
fn an_ack_for_another_incarnation_is_ignored() {
    let mut leaf = Node::started("n1", 2);
    leaf.at(0).accepts(7);
    leaf.at(0).sends("n0", delta([7]).yours(0));
    leaf.at(100).receives("n0", only_ack(1).yours(9));
    leaf.at(1100).sends("n0", delta([7]));
}

#[test]
fn a_restarted_star_joins_a_stream_in_the_middle() {
    let mut leaf = Node::started("n1", 2);
    leaf.at(0).receives("n0", delta([7]).offset(50).yours(9));
    leaf.at(0).has([7]);
    leaf.at(1000).sends("n0", only_ack(51));
}

// The neighbour has restarted, as incarnation 2.

/// A leaf that has got 7 from the hub, has sent it 8, and at 2000 ms hears of its restart.
fn leaf_that_starts_over() -> Node {
    let mut leaf = Node::leaf();
    leaf.at(0).receives("n0", delta([7]));
    leaf.at(0).accepts(8);
    leaf.at(0).sends("n0", delta([8]).ack(1));
    leaf.at(1200).receives("n0", only_ack(1).offset(1));
    leaf.sleeps();

    // The offsets carry on, after a gap of one.
    leaf.at(2000).receives("n0", hello().incarnation(2));
    leaf.at(2000).sends("n0", delta([7, 8]).offset(2).yours(2));
    leaf
}

#[test]
fn a_restarted_neighbour_gets_all_values_until_it_acknowledges_them() {
    let mut leaf = leaf_that_starts_over();
    leaf.at(3400).sends("n0", delta([7, 8]).offset(2).yours(0));
    leaf.at(4600).receives("n0", only_ack(4).incarnation(2));
    leaf.sleeps();
}

#[test]
fn a_late_delta_from_a_dead_incarnation_starts_the_link_over_twice() {
    let mut leaf = leaf_that_starts_over();
    leaf.at(3200).receives("n0", only_ack(4).incarnation(2));

    // Only the dead hub had the 9.
    leaf.at(4000).receives("n0", delta([9]).offset(1).ack(1));
    leaf.at(4000).sends("n0", delta([7, 8]).offset(5).ack(2));

    leaf.at(5200).receives("n0", only_ack(7).incarnation(2));
    leaf.at(5200)
        .sends("n0", delta([7, 8, 9]).offset(8).yours(0));
    leaf.at(6400).receives("n0", only_ack(11).incarnation(2));
    leaf.sleeps();
}

#[test]
fn an_ack_from_before_starting_over_is_no_reply_to_the_hello() {
    let mut leaf = Node::leaf();
    leaf.at(0).receives("n0", only_ack(0).incarnation(2));
    leaf.at(1400).sends("n0", hello().offset(1));
    leaf.at(2600).receives("n0", only_ack(1).incarnation(2));
    leaf.sleeps();
}
