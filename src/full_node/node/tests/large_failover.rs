//! A failover takes no longer with a large value or set, and does not abandon a slow link.

use std::sync::Arc;

use super::JsonBroadcast;
use super::network::{Network, config, ms, with_hubs};
use crate::limits::{Limit, Limits};
use crate::link::Link;
use crate::workload::json_set::Value;
use crate::workload_name::Name;

/// The size of a value that earns a grace period of 12 s.
const LARGE: usize = 800_000;

/// An idle cluster that has measured its links, and holds one value.
fn cluster(nodes: usize) -> Network {
    let mut network = Network::new(Name::Broadcast, nodes, ms(10));
    broadcast(&mut network, 1, 1);
    network.run(ms(10_000));
    network
}

/// Broadcasts a string of this length.
fn broadcast(network: &mut Network, node: usize, bytes: usize) {
    let value = "x".repeat(bytes);
    network.request(node, &format!(r#""type":"broadcast","message":"{value}""#));
}

/// The link from `node` to `peer`, if there is one.
fn link<'a>(network: &'a Network, node: usize, peer: &str) -> Option<&'a Link<Value>> {
    let mut links = network.node::<JsonBroadcast>(node).links();
    links.find(|(name, _)| *name == peer).map(|(_, link)| link)
}

#[track_caller]
fn assert_holds_after(network: &mut Network, millis: u64, node: usize, values: u64) {
    network.run(ms(millis));
    assert_eq!(network.nodes[node].items(), values, "values on n{node}");
}

#[test]
fn a_large_value_gets_round_a_dead_hub() {
    let mut network = cluster(4);
    network.isolate(0);
    broadcast(&mut network, 2, LARGE);
    assert_holds_after(&mut network, 5000, 3, 2);
}

#[test]
fn a_large_value_reaches_an_idle_leaf_that_is_cut_off_from_its_hub() {
    let mut network = cluster(4);
    network.cut(&[0], &[3]);
    broadcast(&mut network, 0, LARGE);
    assert_holds_after(&mut network, 5000, 3, 2);
}

#[test]
fn a_large_value_gets_round_a_dead_backup_hub() {
    let mut network = cluster(4);
    network.isolate(0);
    broadcast(&mut network, 3, 2);
    assert_holds_after(&mut network, 6000, 2, 2);

    network.cut(&[1], &[3]);
    broadcast(&mut network, 3, LARGE);
    assert_holds_after(&mut network, 5000, 2, 3);
}

#[test]
fn a_large_value_gets_round_a_dead_bridge() {
    // n1 reaches no earlier node, so it needs a bridge to n2 or n3.
    for cut in [2, 3] {
        let mut network = cluster(4);
        network.cut(&[0], &[1]);
        broadcast(&mut network, 1, 2);
        assert_holds_after(&mut network, 6000, 0, 2);

        network.cut(&[1], &[cut]);
        broadcast(&mut network, 1, LARGE);
        assert_holds_after(&mut network, 8000, 0, 3);
    }
}

/// A cluster whose hub announces a large value to all but n1, and dies. It takes a minute to
/// arrive.
fn after_last_announcement() -> Network {
    let mut network = cluster(9);
    network.cut(&[0], &[1]);
    network.bandwidth = Some(LARGE as u64 / 60);
    broadcast(&mut network, 0, LARGE);
    network.run(ms(500));
    network.isolate(0);
    network
}

#[test]
fn an_announcement_does_not_hold_up_the_receivers_values() {
    let mut network = after_last_announcement();
    broadcast(&mut network, 2, 2);
    assert_holds_after(&mut network, 5000, 1, 2);
}

#[test]
fn an_announcement_does_not_hold_up_another_nodes_values() {
    let mut network = after_last_announcement();
    broadcast(&mut network, 1, 2);
    // Bridges from n1 would reach the others too, but only one by one.
    network.run(ms(6000));
    (2..9).for_each(|node| assert_holds_after(&mut network, 0, node, 2));
}

#[test]
fn a_deferred_value_is_sent_once_the_announced_time_is_over() {
    let mut network = after_last_announcement();
    network.bandwidth = None;
    broadcast(&mut network, 2, 2);
    assert_holds_after(&mut network, 5000, 1, 2);

    broadcast(&mut network, 2, LARGE + 1);
    assert_holds_after(&mut network, 5000, 1, 2);
    assert_holds_after(&mut network, 4000, 1, 3);
}

/// A cluster in which n2 has been sending a large value to the hub for 2 s. It has announced
/// 12.2 s, and the hub has replied. Other messages are fast from now on.
fn during_upload() -> Network {
    let mut network = cluster(4);
    network.bandwidth = Some(LARGE as u64 / 60);
    broadcast(&mut network, 2, LARGE);
    network.run(ms(2000));
    network.bandwidth = None;
    network
}

#[test]
fn only_the_large_value_waits_if_the_hub_dies_during_its_upload() {
    let mut network = during_upload();
    network.isolate(0);
    broadcast(&mut network, 2, 2);
    assert_holds_after(&mut network, 3000, 3, 2);

    assert_holds_after(&mut network, 7000, 3, 2);
    assert_holds_after(&mut network, 1500, 3, 3);
}

#[test]
fn a_small_value_gets_round_a_one_way_cut_during_an_upload() {
    let mut network = during_upload();
    network.cuts.insert((2, 0));
    broadcast(&mut network, 2, 2);

    // The hub's deltas keep reaching n2.
    for number in 0..15 {
        network.write(0, number, 0);
        network.run(ms(200));
    }
    assert_holds_after(&mut network, 500, 3, 17);
}

#[test]
fn a_small_value_gets_round_a_one_way_cut_during_a_download() {
    let mut network = cluster(4);
    broadcast(&mut network, 0, LARGE);
    assert_holds_after(&mut network, 5000, 3, 2);

    // After a restart, only n3 needs the large value.
    network.bandwidth = Some(LARGE as u64 / 60);
    network.restart(3);
    network.run(ms(1500));
    let to_hub = link(&network, 3, "n0").unwrap();
    assert!(to_hub.announced_until(network.now).is_some());

    network.bandwidth = None;
    network.cuts.insert((0, 3));
    broadcast(&mut network, 0, 2);
    assert_holds_after(&mut network, 4000, 3, 2);
}

#[test]
fn a_large_value_gets_round_a_hub_that_only_sends() {
    let mut network = cluster(4);
    network.cuts.insert((2, 0));
    broadcast(&mut network, 2, LARGE);
    for number in 0..25 {
        network.write(0, number, 0);
        network.run(ms(200));
    }
    assert_holds_after(&mut network, 500, 3, 27);
}

#[test]
fn slow_links_carry_a_large_value_about_once_under_load() {
    const NODES: usize = 7;
    // With two hubs, the leaves of the second search for bridges.
    let cases = [(1, 0, false), (1, 5, false), (1, 5, true), (2, 2, false)];
    for (hubs, origin, is_shared) in cases {
        let config = with_hubs(Name::Broadcast, Some(hubs));
        let mut network = Network::with_config(config, Limits::default(), NODES, ms(5));
        network.bandwidth = Some(100_000);
        network.is_shared = is_shared;

        for number in 0..400 {
            if number == 50 {
                broadcast(&mut network, origin, LARGE);
            }
            network.write(number % NODES, number, 0);
            network.run(ms(100));
        }
        (0..NODES).for_each(|node| assert_holds_after(&mut network, 1000, node, 401));

        let copies = Vec::from_iter(network.bytes.iter().map(|bytes| bytes / LARGE));
        let most = if hubs == 1 { 1 } else { 2 };
        assert!(
            copies.iter().all(|copies| *copies <= most),
            "{hubs} hubs, from n{origin}, shared {is_shared}: the nodes got {copies:?} copies"
        );
    }
}

/// n1 stalls while it gets the value, so its leaves open bridges. They are too idle to stall in
/// their turn, and learn that n1 has recovered only after they have got the value from it. If
/// their deferrals had ended by then, the bridges would carry it too.
#[test]
fn idle_leaves_do_not_send_a_large_value_across_their_bridges() {
    const BYTES: usize = LARGE / 2;
    for (origin, too_many_copies) in [(0, 2), (2, 3)] {
        let config = with_hubs(Name::Broadcast, Some(2));
        let mut network = Network::with_config(config, Limits::default(), 12, ms(13));
        network.bandwidth = Some(100_000);

        for number in 0..15 {
            if number == 3 {
                broadcast(&mut network, origin, BYTES);
            }
            network.write(3, number, 0);
            network.run(ms(2000));
        }
        (0..12).for_each(|node| assert_holds_after(&mut network, 0, node, 16));
        network.assert_received_less(&Vec::from_iter(0..12), too_many_copies * BYTES);
    }
}

#[test]
fn an_announced_value_is_not_fetched_twice() {
    let mut network = cluster(3);
    network.bandwidth = Some(100_000);
    broadcast(&mut network, 1, LARGE);
    network.run(ms(60_000));
    network.assert_received_less(&[0, 2], LARGE * 3 / 2);

    network.restart(2);
    network.bytes.fill(0);
    assert_holds_after(&mut network, 60_000, 2, 2);
    network.assert_received_less(&[2], LARGE * 3 / 2);
}

#[test]
fn a_slow_backup_link_stays_open_while_it_is_stalled() {
    let mut network = cluster(3);
    network.isolate(0);
    broadcast(&mut network, 2, 2);
    assert_holds_after(&mut network, 6000, 1, 2);

    network.bandwidth = Some(100_000);
    broadcast(&mut network, 2, LARGE);
    for _ in 0..100 {
        network.run(ms(100));
        let is_in_flight = link(&network, 2, "n1").unwrap().unacked() == 1;
        assert!(is_in_flight || network.nodes[1].items() == 3);
    }
    assert_holds_after(&mut network, 30_000, 1, 3);
    network.assert_received_less(&[1], LARGE * 3 / 2);
}

/// How many values a large set has. Its digest takes over 10 kB.
const SET: u64 = 600;

/// An idle cluster of four, whose nodes hold the same large set of `value`s, and whose hub is dead.
fn large_set(latency_ms: u64, value: fn(u64) -> String) -> Network {
    let limits = Limits::with_one(Limit::DigestUnaskedBytes, 1000);
    let mut network = Network::with_config(config(Name::Broadcast), limits, 4, ms(latency_ms));
    for number in 0..SET {
        let fields = format!(r#""type":"broadcast","message":{}"#, value(number));
        network.request(0, &fields);
    }
    assert_holds_after(&mut network, 20_000, 3, SET);

    network.isolate(0);
    network.bytes.fill(0);
    network.longest_line = 0;
    network
}

fn string(number: u64) -> String {
    format!(r#""{number:0200}""#)
}

fn sparse_integer(number: u64) -> String {
    (number << 50).to_string()
}

#[test]
fn sets_that_differ_only_in_new_values_exchange_no_digests() {
    for value in [string, sparse_integer] {
        let mut network = large_set(10, value);
        broadcast(&mut network, 3, 1);
        broadcast(&mut network, 2, 2);
        network.run(ms(5000));

        (1..4).for_each(|node| assert_holds_after(&mut network, 0, node, SET + 2));
        let longest = network.longest_line;
        assert!(longest < 1000, "a message has {longest} bytes");
    }
}

#[test]
fn a_hash_that_differs_is_followed_by_the_digest() {
    for value in [string, sparse_integer] {
        let mut network = large_set(10, value);
        network.isolate(3);
        broadcast(&mut network, 2, 1);
        broadcast(&mut network, 3, 2);
        // By then, neither value is recent.
        network.run(ms(10_000));

        network.cuts.clear();
        network.isolate(0);
        network.run(ms(10_000));
        (1..4).for_each(|node| assert_holds_after(&mut network, 0, node, SET + 2));
        network.assert_received_less(&[1, 2, 3], 100_000);
    }
}

#[test]
fn new_values_do_not_wait_for_a_comparison() {
    let mut network = large_set(100, string);
    broadcast(&mut network, 3, 1);
    while network.nodes[1].items() == SET {
        assert!(network.now.as_micros() < 30_000_000, "n1 should get it");
        network.run(ms(10));
    }

    let link = link(&network, 3, "n1").unwrap();
    assert!(link.needs_digest(), "n3 should still be comparing");
}

#[test]
fn a_new_backup_hub_gets_time_to_compute_its_digest() {
    let mut network = cluster(3);
    network.isolate(0);
    broadcast(&mut network, 2, 2);
    while !link(&network, 2, "n1").is_some_and(Link::needs_digest) {
        assert!(network.now.as_micros() < 20_000_000, "n2 should find n1");
        network.run(ms(1));
    }

    // The reply takes five round trips, as if n1 were computing.
    network.distances.insert(1, ms(100));
    network.run(ms(100));
    let link = link(&network, 2, "n1").unwrap();
    assert!(link.needs_digest(), "the link should still be open");
    assert_eq!(link.stats().syncs, 1);
}

/// Three idle nodes with journals, whose digests are long enough to be hashed.
fn large_set_with_journals() -> Network {
    let mut network = Network::with_journals(Name::Broadcast, 1, &[b"", b"", b""]);
    for number in 0..SET {
        let value = sparse_integer(number);
        network.request(0, &format!(r#""type":"broadcast","message":{value}"#));
    }
    assert_holds_after(&mut network, 10_000, 2, SET);
    network
}

#[test]
fn a_neighbour_gets_time_to_compute_a_hash() {
    let mut network = large_set_with_journals();
    network.restart(1);
    network.distances.insert(1, ms(100));
    for _ in 0..100 {
        network.run(ms(10));
        assert!(!link(&network, 0, "n1").unwrap().is_suspect());
    }
}

#[test]
fn a_digest_is_computed_only_after_a_change() {
    let mut network = large_set_with_journals();
    let sync_hub = |network: &mut Network| {
        network.restart(1);
        network.run(ms(5000));
        let hub = network.node::<JsonBroadcast>(0).running().unwrap();
        hub.own_digest.clone().expect("the hub should have synced")
    };

    let mut last = sync_hub(&mut network);
    assert!(Arc::ptr_eq(&last, &sync_hub(&mut network)));

    // One new value comes from a client, and one from a neighbour.
    for node in [0, 2] {
        broadcast(&mut network, node, node);
        network.run(ms(1000));
        let next = sync_hub(&mut network);
        assert!(next.hash != last.hash, "a value from n{node} should count");
        last = next;
    }
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_sync_finishes_although_every_backup_link_stalls() {
    let mut network = cluster(12);
    for bytes in 2000..2600 {
        broadcast(&mut network, 0, bytes);
    }
    assert_holds_after(&mut network, 20_000, 11, 601);

    // The value is too large to count as recent, and each digest takes 3 s to arrive.
    network.isolate(0);
    network.bandwidth = Some(80_000);
    network.bytes.fill(0);
    broadcast(&mut network, 11, 40_000);
    assert_holds_after(&mut network, 20_000, 1, 602);

    network.run(ms(60_000));
    (1..12).for_each(|node| assert_holds_after(&mut network, 0, node, 602));
    network.assert_received_less(&[11], 1_500_000);
}
