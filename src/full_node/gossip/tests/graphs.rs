//! A model of small clusters in which only some links work.
//!
//! **Invariant:** an item reaches every node that working links lead to, within a time limit. Once
//! all links work again, the cluster converges and falls silent.
//!
//! The search tries every graph, every node as the item's source, and a start with and without
//! round-trip samples. All other nodes are idle, so they have no reason to notice the fault.

use super::cluster::{Due, GossipCluster};
use super::*;
use crate::test_size::full_or_reduced;

/// How long an item may take if the graph does not change and no message is dropped.
const LIMIT: Duration = secs(15);

/// How long it may take otherwise. This is the minute that `protocol.md` allows.
const LONG_LIMIT: Duration = secs(60);

const ITEM: u32 = 1;

/// The links that are cut.
type Cuts = Vec<Pair>;

fn all_graphs(nodes: usize) -> impl Iterator<Item = Cuts> {
    let pairs: Cuts = all_links(nodes).collect();
    (0..1 << pairs.len()).map(move |bits: usize| {
        let cut = (0..pairs.len()).filter(|bit| bits >> bit & 1 == 1);
        cut.map(|bit| pairs[bit]).collect()
    })
}

/// Whether every node that is connected to `source` holds the item.
fn has_spread(cluster: &GossipCluster, source: usize) -> bool {
    let (mut component, mut next) = (BTreeSet::from([source]), vec![source]);
    while let Some(node) = next.pop() {
        for (other, _) in cluster.held() {
            if !cluster.is_cut(node, other) && component.insert(other) {
                next.push(other);
            }
        }
    }
    let mut members = cluster.held().filter(|(node, _)| component.contains(node));
    members.all(|(_, held)| held.contains(&ITEM))
}

/// Returns a copy of `start` in which only these links are cut, and `source` has just got the item.
fn broadcast_with_cuts(start: &GossipCluster, cuts: &Cuts, source: usize) -> GossipCluster {
    let mut cluster = start.clone();
    cluster.cut(cuts);
    cluster.broadcast(source, ITEM);
    cluster
}

/// Runs until the item has spread from `source`. Returns false if that takes longer than `limit`.
/// Before each event, `branch` sees the cluster.
fn spreads(
    cluster: &mut GossipCluster,
    source: usize,
    limit: Duration,
    mut branch: impl FnMut(&GossipCluster, Due),
) -> bool {
    let end = cluster.now + limit;
    while !has_spread(cluster, source) {
        let Some((_, event)) = cluster.next_event().filter(|(at, _)| *at <= end) else {
            return false;
        };
        branch(cluster, event);
        cluster.handle(event);
    }
    true
}

fn check_graphs(nodes: usize, hubs: usize) {
    check_some_graphs(nodes, hubs, |_| true);
}

fn check_some_graphs(nodes: usize, hubs: usize, is_selected: impl Fn(&Cuts) -> bool) {
    for is_warm in [false, true] {
        let start = GossipCluster::start(nodes, hubs, 0, is_warm);
        for cuts in all_graphs(nodes).filter(&is_selected) {
            for source in 0..nodes {
                let case = format!("{hubs} hubs, warm: {is_warm}, cut: {cuts:?}, from n{source}");
                let mut cluster = broadcast_with_cuts(&start, &cuts, source);
                assert!(
                    spreads(&mut cluster, source, LIMIT, |_, _| ()),
                    "the item should reach every node: {case}"
                );
                cluster.cut(&[]);
                cluster.run(secs(30));
                assert!(cluster.is_settled(), "every node should catch up: {case}");
                assert_eq!(cluster.next_event(), None, "expected silence: {case}");
            }
        }
    }
}

#[test]
fn an_item_reaches_its_component_in_every_graph_of_three_nodes() {
    check_graphs(3, 1);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn an_item_reaches_its_component_in_every_graph_of_four_nodes() {
    check_graphs(4, 1);
    check_graphs(4, 2);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn an_item_reaches_its_component_in_every_larger_graph() {
    let clusters = [(5, 1), (5, 2), (5, 3), (6, 1), (6, 2)];
    for &(nodes, hubs) in full_or_reduced(&clusters[..], &clusters[1..2]) {
        check_graphs(nodes, hubs);
    }
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn an_item_reaches_its_component_whichever_message_is_dropped() {
    let clusters = [(4, 1), (4, 2), (5, 1), (5, 2)];
    for &(nodes, hubs) in full_or_reduced(&clusters[..], &clusters[..2]) {
        let start = GossipCluster::warm(nodes, hubs, 0);
        for cuts in all_graphs(nodes) {
            for source in 0..nodes {
                let mut cluster = broadcast_with_cuts(&start, &cuts, source);
                spreads(&mut cluster, source, LIMIT, |cluster, event| {
                    if let Due::Arrival(_) = event {
                        let mut other = cluster.clone();
                        let dropped = other.take_packet();
                        assert!(
                            spreads(&mut other, source, LONG_LIMIT, |_, _| ()),
                            "the item from n{source} should spread: {hubs} hubs, cut {cuts:?}, \
                                 dropped {dropped:?}"
                        );
                    }
                });
            }
        }
    }
}

/// The first graph leaves groups and bridges behind that are wrong for the second.
#[test]
#[ignore = "slow: ./run.sh test-long"]
fn an_item_reaches_its_component_after_the_graph_changes() {
    for hubs in full_or_reduced(1..=2, 1..=1) {
        let start = GossipCluster::warm(4, hubs, 0);
        for before in all_graphs(4) {
            let mut adapted = start.clone();
            adapted.cut(&before);
            (0..4).for_each(|node| adapted.broadcast(node, 10 + node as u32));
            adapted.run(secs(20));
            for (after, source) in
                all_graphs(4).flat_map(|cuts| [0, 1, 2, 3].map(|n| (cuts.clone(), n)))
            {
                let mut cluster = broadcast_with_cuts(&adapted, &after, source);
                assert!(
                    spreads(&mut cluster, source, LONG_LIMIT, |_, _| ()),
                    "the item from n{source} should spread: {hubs} hubs, cut {before:?}, \
                     then {after:?}"
                );
            }
        }
    }
}

/// Chains are the slowest graphs, because each node learns of the fault from the one before it.
#[test]
#[ignore = "slow: ./run.sh test-long"]
fn an_item_reaches_the_end_of_every_chain_of_six_nodes() {
    // Five of the 15 links work, and at most two of any node's five.
    let is_chain = |cuts: &Cuts| {
        let count_cuts = |node| {
            cuts.iter()
                .filter(|(a, b)| *a == node || *b == node)
                .count()
        };
        cuts.len() == 10 && (0..6).all(|node| count_cuts(node) >= 3)
    };
    for hubs in 1..=2 {
        check_some_graphs(6, hubs, is_chain);
    }
}

#[test]
fn a_probe_from_the_roots_group_is_a_way_out() {
    // The idle hub n1 has not noticed that its leaf n3 is gone, so n5 does not look for n3.
    let links = [(0, 3), (3, 5), (1, 5), (2, 5), (4, 5)];
    let cuts = all_links(6).filter(|link| !links.contains(link)).collect();
    let mut cluster = broadcast_with_cuts(&GossipCluster::warm(6, 2, 0), &cuts, 3);
    assert!(spreads(&mut cluster, 3, LIMIT, |_, _| ()));
}

/// A leaf hears everyone but reaches only some nodes, so it opens backup links. Then the root sends
/// a log's entry down, which one leaf misses, and dies.
#[test]
#[ignore = "slow: ./run.sh test-long"]
fn an_entry_outlives_the_root_whichever_nodes_a_leaf_reaches() {
    const NODES: usize = 6;
    for (leaf, bits) in (1..NODES).flat_map(|leaf| (0..1 << NODES).map(move |bits| (leaf, bits))) {
        let unreached = Vec::from_iter((0..NODES).filter(|node| bits >> node & 1 == 1));
        if unreached.contains(&leaf) {
            continue;
        }

        let mut start = GossipCluster::warm(NODES, 1, 0);
        for &node in &unreached {
            start.cut_one_way(leaf, node);
        }
        start.broadcast(leaf, 10);
        start.run(secs(4));
        start.route = Route::Down(0);

        for missed in 1..NODES {
            let mut cluster = start.clone();
            cluster.cut_one_way(0, missed);
            cluster.broadcast(0, ITEM);
            cluster.run(secs(1));

            cluster.kill(0);
            cluster.cut(&[]);
            cluster.run(LONG_LIMIT);
            let case = format!("n{leaf} did not reach {unreached:?}, and n{missed} missed it");
            assert!(has_spread(&cluster, leaf), "{case}");
        }
    }
}
