//! The static two-level hub tree: which nodes are neighbours.
//!
//! Every node but the *root* has a *parent*, the next node on its way to the root, and is that
//! node's *child*. A node's *neighbours* are its parent and its children. A node with children is a
//! *hub*, and a node without any is a *leaf*.
//!
//! A value must cross at least one edge to reach each of the other n - 1 nodes. So without
//! batching, a value costs at least n - 1 messages. A *spanning tree* achieves this minimum: it has
//! exactly n - 1 edges and no cycle, so no node gets a value twice. (The lesson's chapter is
//! `src/lesson/04-the-bill.md`.)
//!
//! **Why a star?** Every hop costs a network latency, so the best spanning tree is the shallowest
//! one. In a star, any two leaves are two hops apart. Also, the hub in the middle can collect
//! everyone's values and forward them together. Most of the saving comes from that.
//!
//! ```text
//!             n0                          n0                 root hub
//!       .--.--'|'--.--.              .----'|'----.
//!      n1 n2  ... n23 n24         ..n0    n1     n2          level one: hubs
//!                                        .'|'.  .'|'.
//!       25 nodes, one hub                 ...    ...         level two: leaves
//! ```
//!
//! **Why not several hubs?** A hub's work grows with its leaf count: with the default latency
//! target and occasional values, it sends each leaf about 5 messages a second. Several hubs share
//! that work, but that is the only gain. A value then takes two more hops, so a second round trip
//! comes out of the latency target, leaving less time for batching. `./run.sh scale` compares the
//! two; see `src/docs/measurements.md` for the results.
//!
//! So there is one hub for up to [`ONE_HUB_LIMIT`] nodes. Beyond that there are about sqrt(n) hubs
//! with about sqrt(n) leaves each. The first hub is the root, and has leaves of its own like every
//! hub. A value crosses at most four edges.
//!
//! **No agreement is needed.** The tree is a pure function of the node list, which Maelstrom sends
//! to all nodes in the same order. The same order also determines the [backup hub](crate::gossip)
//! while a hub is unresponsive. Maelstrom's own `topology` message is only advice, and its tree is
//! worse.

/// The largest cluster that uses a single hub.
///
/// Such a hub still uses a small part of one core: compare `./run.sh scale` with `./run.sh bench`.
/// A message costs the same with 2000 neighbours as with 25. With several hubs and 100 ms latency,
/// no time would be left for batching, and the cluster would send many times more messages.
pub const ONE_HUB_LIMIT: usize = 2000;

/// A node's place in the tree.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Place {
    /// The parent's index in the node list; `None` for the root.
    pub parent: Option<usize>,
    /// The children's indices in ascending order; empty for a leaf.
    pub(crate) children: Vec<usize>,
}

/// The default for `--hubs`: 1 up to [`ONE_HUB_LIMIT`] nodes, then the rounded square root.
pub fn default_hubs(nodes: usize) -> usize {
    if nodes <= ONE_HUB_LIMIT {
        1
    } else {
        (nodes as f64).sqrt().round() as usize
    }
}

/// Node `index`'s place in a tree with `nodes` nodes and `hubs` hubs.
///
/// Nodes 0 to hubs - 1 are the hubs, and node 0 is the root. The leaves are assigned to the hubs
/// round-robin, so hubs differ by at most one leaf. `hubs` is clamped to 1 ..= nodes.
///
/// # Panics
///
/// If `index` is not below `nodes`.
pub fn place(nodes: usize, hubs: usize, index: usize) -> Place {
    assert!(
        index < nodes,
        "there is no node {index} in a cluster of {nodes}"
    );
    let hubs = hubs.clamp(1, nodes);

    // Every node after the hubs is a leaf.
    if index >= hubs {
        return Place {
            parent: Some((index - hubs) % hubs),
            children: Vec::new(),
        };
    }

    // A hub has its share of the leaves. The root also has the other hubs as children.
    let other_hubs = if index == 0 { 1..hubs } else { 1..1 };
    let own_leaves = (hubs + index..nodes).step_by(hubs);
    Place {
        parent: (index > 0).then_some(0),
        children: other_hubs.chain(own_leaves).collect(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The hub counts to test for `nodes` nodes: the defaults and the extremes.
    fn hub_counts(nodes: usize) -> [usize; 5] {
        let root = (nodes as f64).sqrt().round() as usize;
        [1, 2, root, nodes / 2, nodes]
    }

    #[test]
    #[ignore = "slow: ./run.sh test-long"]
    fn builds_a_two_level_spanning_tree_up_to_2000_nodes() {
        for nodes in 1..=2000 {
            for hubs in hub_counts(nodes) {
                let places: Vec<Place> = (0..nodes).map(|i| place(nodes, hubs, i)).collect();
                let case = format!("{nodes} nodes, {hubs} hubs");
                assert_eq!(places[0].parent, None, "{case}: node 0 should be the root");
                let mut edges = 0;
                for (index, here) in places.iter().enumerate() {
                    edges += here.children.len();
                    for &child in &here.children {
                        // Both ends agree on the edge. All edges lead to larger indices, so there
                        // is no cycle.
                        let parent = places[child].parent;
                        assert_eq!(parent, Some(index), "{case}: wrong parent of {child}");
                        assert!(
                            child > index,
                            "{case}: child {child} should come after its parent {index}"
                        );
                    }
                    if let Some(parent) = here.parent {
                        let grandparent = places[parent].parent;
                        assert!(
                            grandparent.is_none_or(|root| root == 0),
                            "{case}: the tree should have at most two levels"
                        );
                    }
                }
                // A graph with n - 1 edges and no cycle is connected.
                assert_eq!(edges, nodes - 1, "edges in a tree of {case}");
            }
        }
    }

    #[test]
    fn hubs_differ_by_at_most_one_leaf() {
        for nodes in 1..=500 {
            for hubs in hub_counts(nodes) {
                let hubs = hubs.clamp(1, nodes);
                let mut leaves = vec![0; hubs];
                for leaf in hubs..nodes {
                    leaves[place(nodes, hubs, leaf).parent.unwrap()] += 1;
                }
                let (min, max) = (leaves.iter().min(), leaves.iter().max());
                assert!(
                    max.unwrap() - min.unwrap() <= 1,
                    "{nodes} nodes: the hubs should share the leaves evenly, got {leaves:?}"
                );
            }
        }
    }

    #[test]
    fn default_is_a_star_up_to_2000_nodes() {
        for nodes in 1..=2000 {
            assert_eq!(default_hubs(nodes), 1);
            let root = place(nodes, default_hubs(nodes), 0);
            assert_eq!(root.children, (1..nodes).collect::<Vec<_>>());
        }
    }

    #[test]
    fn uses_about_sqrt_n_hubs_above_2000_nodes() {
        assert_eq!(default_hubs(2001), 45);
        assert_eq!(default_hubs(10_000), 100);
    }

    #[test]
    fn every_hub_has_leaves_and_the_first_is_the_root() {
        let root = place(100, 10, 0);
        assert_eq!(root.children.len(), 9 + 9, "expected 9 hubs and 9 leaves");
        let leaves = [13, 23, 33, 43, 53, 63, 73, 83, 93];
        assert_eq!(place(100, 10, 3).children, leaves);
    }

    #[test]
    fn out_of_range_hub_count_is_clamped() {
        assert_eq!(place(5, 0, 0), place(5, 1, 0));
        assert_eq!(place(5, 99, 0), place(5, 5, 0));
        assert_eq!(place(1, 7, 0).children, []);
    }
}
