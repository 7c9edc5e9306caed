//! Which neighbours watch a node, and for how long.

use super::cluster::{GossipCluster, Packet};
use super::*;

/// The nodes asked to watch the root, in ascending order.
fn guards(packets: &[Packet]) -> Vec<usize> {
    let asked = packets.iter().filter(|p| p.src == 0 && p.segment.watch);
    let guards: BTreeSet<usize> = asked.map(|p| p.dest).collect();
    guards.into_iter().collect()
}

/// When `src` pings `dest`, in whole seconds since the first packet.
fn ping_times(src: usize, dest: usize, packets: &[Packet]) -> Vec<u64> {
    let start = packets[0].sent_at;
    packets
        .iter()
        .filter(|p| (p.src, p.dest) == (src, dest))
        .filter(|p| p.segment.probe && !p.segment.digest)
        .map(|p| (p.sent_at - start).as_secs())
        .collect()
}

#[test]
fn hub_asks_its_first_three_children_and_the_sender_to_watch() {
    let guards_after_item_from = |source| {
        let mut cluster = GossipCluster::warm(7, 1, 0);
        cluster.broadcast(source, 1);
        guards(&cluster.run(secs(60)))
    };
    assert_eq!(guards_after_item_from(0), [1, 2, 3]);
    assert_eq!(guards_after_item_from(2), [1, 2, 3]);
    assert_eq!(guards_after_item_from(5), [1, 2, 3, 5]);
}

#[test]
fn unresponsive_guard_is_replaced_by_the_next_child() {
    let mut cluster = GossipCluster::warm(7, 1, 0);
    cluster.kill(2);
    cluster.broadcast(0, 1);
    cluster.run(secs(60));
    cluster.broadcast(0, 2);
    assert_eq!(guards(&cluster.run(secs(60))), [1, 3, 4]);
}

#[test]
fn one_ack_per_guard_ends_the_watch_after_delivery() {
    let mut cluster = GossipCluster::warm(7, 1, 0);
    cluster.broadcast(0, 1);
    let packets = cluster.run(secs(60));
    let acks: Vec<(usize, bool)> = packets
        .iter()
        .filter(|p| p.src == 0 && p.segment.items.is_empty())
        .map(|p| (p.dest, p.segment.watch))
        .collect();
    assert_eq!(acks, [(1, false), (2, false), (3, false)]);
    assert_eq!(cluster.next_event(), None);
}

#[test]
fn a_node_that_is_down_for_good_causes_ever_fewer_pings() {
    let mut cluster = GossipCluster::warm(7, 1, 0);
    // The hub cannot end the watch, because one node never gets the item.
    cluster.kill(6);
    cluster.broadcast(0, 1);
    let packets = cluster.run(secs(600));
    for node in 1..6 {
        let times = ping_times(node, 0, &packets);
        let late = times.iter().filter(|time| **time >= 300).count();
        assert!(
            late <= 5,
            "n{node} should rarely ping after 300 s, but pinged at {times:?} s"
        );
    }
    let first = ping_times(1, 0, &packets)[0];
    assert!(first < 10, "expected an early first ping, got {first} s");
}

/// Each of the 24 other nodes gets the item and acknowledges it. Three or four acks end the watch.
#[test]
fn cluster_of_25_goes_quiet_after_at_most_52_messages() {
    for (source, messages) in [(0, 51), (1, 51), (9, 52)] {
        let mut cluster = GossipCluster::warm(25, 1, 0);
        cluster.broadcast(source, 1);
        assert_eq!(
            cluster.run(secs(4)).len(),
            messages,
            "messages sent for a broadcast from n{source}"
        );
        assert_eq!(cluster.next_event(), None);
    }
}

#[test]
fn idle_node_notices_that_its_backup_hub_died() {
    let mut cluster = GossipCluster::warm(5, 1, 0);
    cluster.kill(0);
    cluster.broadcast(4, 1);
    cluster.run(secs(60));
    cluster.kill(1);
    let packets = cluster.run(secs(100));
    // The later nodes exchange digests with their next backup hub.
    for node in [3, 4] {
        let mut packets = packets.iter().filter(|p| (p.src, p.dest) == (node, 2));
        assert!(
            packets.any(|p| p.segment.digest),
            "n{node} should send a digest to n2, its next backup hub"
        );
    }
}

#[test]
fn leaves_notice_when_a_hub_cut_off_from_the_root_dies() {
    let mut cluster = GossipCluster::warm(6, 2, 0);
    // The root cannot reach hub n1, so it alerts n1's leaves, n3 and n5, which still can.
    (0..1000).for_each(|_| cluster.drop_next(0, 1));
    cluster.broadcast(0, 1);
    cluster.run(secs(10));
    cluster.kill(1);
    cluster.run(secs(60));
    assert!(cluster.is_settled());
}

#[test]
fn root_stops_watching_leaves_when_their_hub_recovers() {
    let mut cluster = GossipCluster::warm(6, 2, 0);
    (0..10_000).for_each(|_| cluster.drop_next(0, 1));
    cluster.broadcast(0, 1);
    let pings = ping_times(0, 3, &cluster.run(secs(170)));
    assert!(
        pings.len() > 4,
        "the root should keep pinging, but pinged only at {pings:?} s"
    );
    cluster.heal();
    cluster.run(secs(15));
    assert!(cluster.is_settled());
    assert_eq!(cluster.next_event(), None);
}

#[test]
fn root_keeps_its_guards_while_pinging_a_dead_hub() {
    let mut cluster = GossipCluster::warm(6, 2, 0);
    // The item reaches the root but not n1's leaves.
    cluster.broadcast(1, 1);
    cluster.kill(1);
    // The root replies to its guards' pings while its own ping to n1 is outstanding.
    cluster.run(ms(5131));
    cluster.kill(0);
    cluster.run(secs(150));
    assert!(cluster.is_settled());
}

#[test]
fn hub_keeps_its_guards_while_its_parent_is_unresponsive() {
    let mut cluster = GossipCluster::new(7, 3, 0);
    // The item reaches only n5, which is n2's leaf.
    cluster.broadcast(2, 1);
    cluster.kill(0);
    cluster.run(ms(1200));
    // The hub suspects the root during this time.
    let packets = cluster.run(secs(6));
    let to_guard = Vec::from_iter(packets.iter().filter(|p| (p.src, p.dest) == (2, 5)));
    assert!(!to_guard.is_empty() && to_guard.iter().all(|p| p.segment.watch));
    cluster.kill(2);
    cluster.run(secs(150));
    assert!(cluster.is_settled());
}

#[test]
fn empty_leaf_notices_when_its_empty_hub_dies() {
    // Only the last node keeps its items, and it never hears from the restarted hub.
    for (nodes, delay) in [3, 7].into_iter().flat_map(|n| [(n, 0), (n, 1100)]) {
        let mut cluster = GossipCluster::warm(nodes, 1, 0);
        let leaf = nodes - 2;
        (1..leaf).for_each(|guard| cluster.kill(guard));
        cluster.cut(&[(0, nodes - 1)]);

        cluster.restart(0);
        cluster.run(ms(delay));
        cluster.restart(leaf);
        cluster.run(ms(1250));
        cluster.kill(0);

        cluster.run(secs(60));
        assert!(cluster.is_settled(), "{nodes} nodes, {delay} ms apart");
    }
}

#[test]
fn a_read_reveals_a_hub_that_died_with_all_its_guards() {
    // With two hubs, n1 has the odd leaves, and n2 hears of its death only through the root.
    for (hubs, hub, guards, reader) in [(1, 0, [1, 2, 3], 9), (2, 1, [0, 3, 5], 2)] {
        let mut cluster = GossipCluster::warm(10, hubs, 0);
        let unreached = guards.into_iter().chain([9]);
        cluster.cut(&Vec::from_iter(unreached.map(|node| (hub, node))));
        cluster.broadcast(hub, 1);
        cluster.run(secs(1));
        cluster.kill(hub);
        cluster.run(secs(60));

        cluster.read(reader);
        cluster.run(secs(60));
        assert!(cluster.is_settled(), "with {hubs} hubs");
    }
}

#[test]
fn reads_cost_a_healthy_leaf_one_ping_in_20_s() {
    let mut cluster = GossipCluster::warm(7, 1, 0);
    let sent_before = cluster.sent;
    for _ in 0..60 {
        (0..7).for_each(|node| cluster.read(node));
        cluster.run(secs(1));
    }

    let (leaves, pings) = (6, 3);
    assert_eq!(cluster.sent - sent_before, leaves * pings * 2);
    assert_eq!(cluster.next_event(), None);
}
