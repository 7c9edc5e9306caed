//! The links change after a fault has lasted for minutes, when probes have become rare.
//!
//! **Invariant:** if the new links connect all nodes, each has every item within a minute.

use super::cluster::GossipCluster;
use super::*;
use crate::test_random::Random;
use crate::test_size::full_or_reduced;

/// The limit in `protocol.md`.
const MINUTE: Duration = secs(60);

/// Long enough for the nodes to form groups.
const SETTLE_TIME: Duration = secs(20);

/// Long enough for every pause between probes and pings to reach its maximum.
const LONG_FAULT: Duration = secs(280);

/// Cuts all but these `links`, and gives each of the `sources` a new item.
fn change_links(cluster: &mut GossipCluster, links: &[Pair], sources: &[usize]) {
    let nodes = cluster.held().count();
    let cuts: Vec<Pair> = all_links(nodes).filter(|it| !links.contains(it)).collect();
    cluster.cut(&cuts);

    let millis = (cluster.now.as_micros() / 1000) as u32;
    for &source in sources {
        cluster.broadcast(source, millis + source as u32);
    }
}

fn settles_within(cluster: &mut GossipCluster, limit: Duration) -> bool {
    (0..limit.as_secs()).any(|_| {
        cluster.run(secs(1));
        cluster.is_settled()
    })
}

/// Changes the links of an `old` fault at every other second of a minute. Returns the times at
/// which the cluster then takes longer than `limit` to settle.
fn find_slow_changes(
    mut old: GossipCluster,
    links: &[Pair],
    sources: &[usize],
    limit: Duration,
) -> Vec<Instant> {
    let mut slow = Vec::new();
    for _ in 0..30 {
        old.run(secs(2));
        let mut cluster = old.clone();
        change_links(&mut cluster, links, sources);
        if !settles_within(&mut cluster, limit) {
            slow.push(old.now);
        }
    }
    slow
}

/// Six nodes whose hub has long been cut off. All use n1 as their backup hub, except that n5 uses
/// n2. So n1 is in contact with n5 only through its probes.
fn cluster_with_a_probed_member() -> GossipCluster {
    let mut cluster = GossipCluster::warm(6, 1, 0);
    let among_leaves: Vec<Pair> = all_links(6).filter(|link| link.0 != 0).collect();
    let mut at_first = among_leaves.clone();
    at_first.retain(|link| *link != (1, 5));

    change_links(&mut cluster, &at_first, &[1, 5]);
    cluster.run(SETTLE_TIME);
    change_links(&mut cluster, &among_leaves, &[]);
    cluster.run(LONG_FAULT);
    cluster
}

#[test]
fn a_probe_from_a_group_joined_to_the_roots_is_a_way_out() {
    // n5 joins the root's group through n3, and probes n4. That is usually enough, although n1
    // still tells n4 not to look for n5. Waiting for n1's next probe takes up to half a minute.
    let links = [(0, 3), (3, 5), (4, 5), (1, 4), (2, 5)];
    let old = cluster_with_a_probed_member();
    let slow = find_slow_changes(old.clone(), &links, &[1, 2, 3], secs(15));
    assert!(slow.len() <= 6, "too many slow changes: {slow:?}");

    assert_eq!(find_slow_changes(old, &links, &[1, 2, 3], MINUTE), []);
}

#[test]
fn a_node_that_stops_replying_is_searched_for_after_one_pause() {
    let mut old = cluster_with_a_probed_member();
    for _ in 0..15 {
        old.run(secs(2));
        let mut cluster = old.clone();
        change_links(&mut cluster, &[(1, 3), (1, 4), (2, 5)], &[1]);

        // One pause until n1's next probe, and a few seconds to repeat it and tell the others.
        let packets = cluster.run(secs(40));
        let news = packets.iter().rfind(|it| (it.src, it.dest) == (1, 4));
        let is_unreached = news.is_some_and(|news| news.segment.reach.unreached.contains(5));
        assert!(is_unreached, "n4 should look for n5 after {}", old.now);
    }
}

#[test]
fn a_broken_bridge_is_noticed_although_it_is_watched() {
    // n2 is a group of its own, with a bridge to n3. Later only n4 can reach it.
    let mut old = GossipCluster::warm(5, 1, 0);
    let before = [(0, 3), (1, 3), (2, 3), (2, 4), (3, 4)];
    change_links(&mut old, &before, &[0, 1, 2, 3, 4]);
    old.run(LONG_FAULT);

    let after = [(0, 4), (1, 3), (2, 4), (3, 4)];
    assert_eq!(find_slow_changes(old, &after, &[3], MINUTE), []);
}

#[test]
fn a_ping_from_below_makes_a_node_check_a_parent_that_it_watches() {
    // n3 has a bridge to n4, which watches n0 for as long as n0 cannot reach n1.
    let mut old = GossipCluster::warm(5, 2, 0);
    let before = [(0, 2), (0, 4), (1, 2), (3, 4)];
    change_links(&mut old, &before, &[0, 1, 2, 3, 4]);
    old.run(LONG_FAULT);

    // One pause until n3's next ping, and a few seconds for the failovers.
    let after = [(0, 1), (0, 2), (0, 3), (3, 4)];
    let limit = secs(40);
    assert_eq!(find_slow_changes(old, &after, &[1], limit), []);
}

/// Draws a random graph. In half of them, the root has no links.
fn draw_links(nodes: usize, random: &mut Random) -> Vec<Pair> {
    let first = random.below(2);
    let percent = 10 + random.below(70);
    all_links(nodes)
        .filter(|link| link.0 >= first && random.below(100) < percent)
        .collect()
}

/// Draws just enough links to connect all nodes.
fn draw_spanning_tree(nodes: usize, random: &mut Random) -> Vec<Pair> {
    let mut order: Vec<usize> = (0..nodes).collect();
    for index in 1..nodes {
        order.swap(index, random.below(index + 1));
    }

    (1..nodes)
        .map(|index| (order[index], order[random.below(index)]))
        .map(|(a, b)| (a.min(b), a.max(b)))
        .collect()
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn any_change_of_links_is_followed_within_a_minute() {
    let mut slow = Vec::new();
    for seed in 0..full_or_reduced(5000, 1000) {
        let random = &mut Random::new(seed);
        let nodes = 4 + random.below(6);
        let everybody: Vec<usize> = (0..nodes).collect();
        let mut cluster = GossipCluster::warm(nodes, 1 + random.below(2), 0);

        // Links that are added later carry only probes.
        let mut links = draw_links(nodes, random);
        change_links(&mut cluster, &links, &everybody);
        cluster.run(SETTLE_TIME);
        links.extend(draw_links(nodes, random));
        change_links(&mut cluster, &links, &everybody);
        cluster.run(LONG_FAULT + ms(random.below(120_000) as u64));

        // With a single source, the other nodes have no reason to notice the change.
        let tree = draw_spanning_tree(nodes, random);
        change_links(&mut cluster, &tree, &[random.below(nodes)]);
        if !settles_within(&mut cluster, MINUTE) {
            slow.push(seed);
        }
    }
    assert!(slow.is_empty(), "these seeds took too long: {slow:?}");
}
