//! What the commonest faults cost, next to a healthy run with the load of challenge 3d.

use super::cluster::GossipCluster;
use super::*;
use crate::test_random::Random;
use crate::test_size::full_or_reduced;

/// Sends 50 items a second to random nodes, and returns the number of messages.
fn load(cluster: &mut GossipCluster, millis: u64) -> usize {
    let before = cluster.sent;
    let nodes = cluster.held().count();
    let mut random = Random::new(cluster.now.as_micros());
    for _ in 0..millis / 20 {
        let item = (cluster.now.as_micros() / 1000) as u32;
        cluster.broadcast(random.below(nodes), item);
        cluster.run(ms(20));
    }
    cluster.sent - before
}

fn busy_cluster(nodes: usize) -> GossipCluster {
    let mut cluster = GossipCluster::warm(nodes, 1, 0);
    load(&mut cluster, 5000);
    cluster
}

/// The links between the nodes on the left and the others.
fn links_across(nodes: usize, is_left: impl Fn(usize) -> bool) -> Vec<Pair> {
    all_links(nodes)
        .filter(|&(a, b)| is_left(a) != is_left(b))
        .collect()
}

fn check_half_splits(nodes: usize) {
    let start = busy_cluster(nodes);
    let healthy = load(&mut start.clone(), 20_000);
    let by_parity = links_across(nodes, |node| node % 2 == 0);
    let by_half = links_across(nodes, |node| node < nodes / 2);
    for (name, cuts) in [("odd and even", by_parity), ("front and back", by_half)] {
        let mut cluster = start.clone();
        cluster.cut(&cuts);
        let split = load(&mut cluster, 20_000);

        let ratio = split as f64 / healthy as f64;
        let links = cluster.count_links();
        println!(
            "{nodes} nodes, {name}: {split} messages, {ratio:.2} times {healthy}; {links} links"
        );
        assert!(
            ratio <= 1.3,
            "a split should cost at most 1.3 times as much"
        );
        assert!(links <= 12 * nodes, "probes should leave no links behind");

        cluster.run(secs(1));
        let states: BTreeSet<_> = cluster.held().map(|(_, held)| held).collect();
        assert_eq!(states.len(), 2, "each half should converge");
    }
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_half_split_costs_little_more_than_a_healthy_run() {
    for &nodes in full_or_reduced(&[25, 100, 250][..], &[25, 100]) {
        check_half_splits(nodes);
    }
}

#[test]
fn a_small_half_split_is_cheap_too() {
    check_half_splits(10);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_flapping_hub_costs_at_most_half_as_much_again() {
    let start = busy_cluster(25);
    let healthy = load(&mut start.clone(), 24_000);
    for millis in [500, 800, 1000, 1200, 1500] {
        let mut cluster = start.clone();
        let mut messages = 0;
        for _ in 0..12_000 / millis {
            cluster.cut(&links_across(25, |node| node == 0));
            messages += load(&mut cluster, millis);
            cluster.cut(&[]);
            messages += load(&mut cluster, millis);
        }

        let ratio = messages as f64 / healthy as f64;
        println!("cut off every other {millis} ms: {ratio:.2} times {healthy} messages");
        assert!(ratio <= 1.5, "it should cost at most 1.5 times as much");
    }
}

#[test]
fn under_load_a_lost_backup_hub_is_noticed_like_a_lost_hub() {
    let mut cluster = busy_cluster(8);
    for hub in 0..3 {
        let mut cuts = links_across(8, |node| node <= hub);
        cuts.extend([(0, 1), (0, 2), (1, 2)].iter().filter(|cut| cut.1 <= hub));
        cluster.cut(&cuts);
        cluster.broadcast(5, hub as u32);
        load(&mut cluster, 1800);

        for (node, held) in cluster.held().skip(hub + 1) {
            assert!(
                held.contains(&(hub as u32)),
                "n{node} should have replaced n{hub}"
            );
        }
        load(&mut cluster, 3000);
    }
}

#[test]
fn an_old_fault_does_not_delay_the_search_after_a_new_one() {
    let mut start = GossipCluster::warm(6, 1, 0);
    start.cut(&[(0, 4)]);
    start.broadcast(3, 1);
    for _ in 0..5 {
        start.run(secs(70));
        let mut cluster = start.clone();
        cluster.cut(&[(0, 4), (1, 4)]);
        cluster.broadcast(3, 2);
        cluster.run(secs(5));
        assert!(
            cluster.is_settled(),
            "n4 should have the item at {}",
            cluster.now
        );
    }
}

#[test]
fn a_lone_link_is_found_within_two_thirds_of_a_second_per_node() {
    let mut cluster = GossipCluster::warm(30, 1, 0);
    let mut cuts = links_across(30, |node| node < 20);
    // n25 comes to n19 last.
    cuts.retain(|cut| *cut != (19, 25));
    cluster.cut(&cuts);
    cluster.broadcast(25, 1);

    let failover = secs(8);
    cluster.run(failover + secs(20));
    assert!(cluster.is_settled());
}

#[test]
fn a_member_probes_its_whole_scope_before_it_starts_again() {
    let mut cluster = GossipCluster::warm(30, 1, 0);
    (15..30).for_each(|node| cluster.kill(node));
    cluster.broadcast(0, 1);

    let packets = cluster.run(secs(25));
    let probed: BTreeSet<usize> = packets
        .iter()
        .filter(|packet| packet.src == 7 && packet.dest >= 15)
        .map(|packet| packet.dest)
        .collect();
    assert_eq!(probed, BTreeSet::from_iter(15..30));
}

#[test]
fn a_dead_distant_leaf_does_not_set_the_pace() {
    // The hub is 140 ms from n1, 180 ms from n2 and 300 ms from n5.
    let mut cluster = GossipCluster::warm(6, 1, 40);
    (3..6).for_each(|node| cluster.kill(node));
    for item in 0..8 {
        cluster.run(secs(2));
        cluster.broadcast(1, item);
    }

    cluster.run(Config::default().latency_target);
    assert!(cluster.is_settled());
}
