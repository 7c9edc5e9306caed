//! What a fault costs, in messages and in time.

use super::cluster::{GossipCluster, Packet};
use super::*;

/// Sends the leaves an item every `pause` for `time`, and returns the messages delivered.
fn load(cluster: &mut GossipCluster, pause: Duration, time: Duration) -> Vec<Packet> {
    let leaves = cluster.held().count() - 1;
    let mut packets = Vec::new();
    for _ in 0..time.as_millis() / pause.as_millis() {
        let item = (cluster.now.as_micros() / 1000) as u32 + 10_000;
        let leaf = 1 + (cluster.now.as_micros() / pause.as_micros() as u64) as usize % leaves;
        cluster.broadcast(leaf, item);
        packets.extend(cluster.run(pause));
    }
    packets
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn one_broken_link_costs_at_most_half_as_much_again() {
    for (hubs, pause) in [(1, 50), (1, 500), (3, 50)] {
        let start = GossipCluster::warm(10, hubs, 0);
        let cost = |cuts: &[(usize, usize)]| {
            let mut cluster = start.clone();
            cluster.cut(cuts);
            load(&mut cluster, ms(pause), ms(pause * 100));
            let messages = cluster.sent - start.sent;
            cluster.run(ms(2000));
            assert!(
                cluster.is_settled(),
                "the cluster should settle with the links {cuts:?} cut"
            );
            messages
        };
        let healthy = cost(&[]);
        for child in [1, 2, 9] {
            let parent = tree::place(10, hubs, child).parent.unwrap();
            let broken = cost(&[(parent, child)]);
            let case = format!("{hubs} hubs, an item every {pause} ms, n{child} cut off");
            assert!(
                2 * broken <= 3 * healthy,
                "{case}: expected at most 1.5 times {healthy} messages, got {broken}"
            );
        }
    }
}

#[test]
fn under_load_failover_takes_1200_ms_plus_the_target() {
    for target in [400, 1000, 5000].map(ms) {
        let mut start = GossipCluster::with_target(9, target);
        load(&mut start, ms(20), target * 3 + ms(1000));
        for _ in 0..3 {
            load(&mut start, ms(20), target / 3);
            let mut cluster = start.clone();
            cluster.cut(&Vec::from_iter((1..9).map(|leaf| (0, leaf))));
            cluster.broadcast(5, 1);
            load(&mut cluster, ms(20), ms(1200) + target);
            let late = cluster.held().filter(|(_, held)| !held.contains(&1));
            let late = Vec::from_iter(late.map(|(node, _)| node));
            assert_eq!(
                late,
                [0],
                "with a target of {target:?}, only the hub should lack the item"
            );
        }
    }
}

#[test]
fn a_member_probes_a_limited_number_of_nodes_per_round() {
    // n1 and n2 form a group. Its only way out leads from n2 to n49, the last to be probed.
    let mut cluster = GossipCluster::warm(50, 1, 0);
    let others = (0..50).filter(|node| ![1, 2].contains(node));
    let cuts = others.flat_map(|node| [(1, node), (2, node)]);
    cluster.cut(&Vec::from_iter(cuts.filter(|cut| *cut != (2, 49))));
    cluster.broadcast(2, 1);
    let packets = cluster.run(ms(15_000));
    assert!(cluster.is_settled());
    let first_to = |dest| packets.iter().find(|p| (p.src, p.dest) == (2, dest));
    let delay = first_to(49).unwrap().sent_at - first_to(1).unwrap().sent_at;
    assert!(
        delay >= ms(2000),
        "n49 should be probed at least 2 s after n1, not {delay:?}"
    );
}

#[test]
fn if_only_the_hub_is_dead_the_leaves_do_not_probe_each_other() {
    let mut cluster = GossipCluster::warm(12, 1, 0);
    cluster.kill(0);
    cluster.broadcast(5, 1);
    let packets = cluster.run(ms(60_000));
    assert!(cluster.is_settled());
    let strays = packets.iter().filter(|p| p.src > 1 && p.dest > 1);
    assert_eq!(strays.count(), 0);
}

#[test]
fn a_slow_network_is_not_mistaken_for_a_dead_hub() {
    for latency in [800, 1000, 1200] {
        let mut cluster = GossipCluster::with_latency(6, latency);
        let packets = load(&mut cluster, ms(20), ms(8000));
        let failover = packets.iter().find(|packet| packet.segment.need != 0);
        assert!(
            failover.is_none(),
            "with a latency of {latency} ms, expected no failover, got {failover:?}"
        );
    }
}
