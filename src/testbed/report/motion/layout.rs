//! Positions the nodes, so that a grid, a tree or a star looks like one.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::f64::consts::TAU;
use std::iter::repeat;

use crate::world::topology::Topology;

/// The fraction of messages that must fit a shape. The rest may be looking for a backup hub.
const MIN_SHARE: f64 = 0.9;

/// A point in the unit square.
pub type Point = (f64, f64);

/// The shape of a network.
#[derive(Clone, Debug, PartialEq)]
pub struct Layout {
    pub points: Vec<Point>,
    /// Neighbouring pairs, lower index first.
    pub edges: BTreeSet<(usize, usize)>,
}

/// Infers the network's shape from its messages, given as (source, destination). It is the first
/// shape that most messages fit: a star, one of Maelstrom's grid and trees, or else a circle.
pub fn layout(nodes: usize, messages: &[(usize, usize)]) -> Layout {
    let hub = busiest(nodes, messages);
    // Two nodes have no centre.
    if nodes > 2 && is_true_of_most(messages, |src, dest| src == hub || dest == hub) {
        return Layout {
            points: star(nodes, hub),
            edges: fit_edges((0..nodes).map(|leaf| (hub, leaf)), messages),
        };
    }

    let trees = [2, 3, 4].map(Topology::Tree);
    for topology in [Topology::Grid].into_iter().chain(trees) {
        let links = BTreeSet::from_iter(links(topology, nodes));
        if is_true_of_most(messages, |src, dest| links.contains(&(src, dest))) {
            let points = match topology {
                Topology::Tree(fanout) => tree(nodes, fanout),
                _ => grid(nodes),
            };
            let edges = fit_edges(links, messages);
            return Layout { points, edges };
        }
    }

    Layout {
        points: circle(nodes),
        edges: edges(messages.iter().copied()),
    }
}

/// Whether `fits` accepts the source and destination of at least [`MIN_SHARE`] of the messages.
fn is_true_of_most(messages: &[(usize, usize)], fits: impl Fn(usize, usize) -> bool) -> bool {
    let fitting = messages.iter().filter(|(src, dest)| fits(*src, *dest));
    let share = fitting.count() as f64 / messages.len().max(1) as f64;
    share >= MIN_SHARE
}

/// Every link of a topology, in both directions. Flooding sends a message along each.
fn links(topology: Topology, nodes: usize) -> Vec<(usize, usize)> {
    (0..nodes)
        .flat_map(|node| repeat(node).zip(topology.neighbours(nodes, node)))
        .collect()
}

/// The undirected edges of these links, without self-loops.
fn edges(links: impl IntoIterator<Item = (usize, usize)>) -> BTreeSet<(usize, usize)> {
    links
        .into_iter()
        .filter(|(one, other)| one != other)
        .map(|(one, other)| (one.min(other), one.max(other)))
        .collect()
}

/// The edges of a `shape`. A node whose `messages` all take other links gets those instead.
fn fit_edges(
    shape: impl IntoIterator<Item = (usize, usize)>,
    messages: &[(usize, usize)],
) -> BTreeSet<(usize, usize)> {
    let (shape, used) = (edges(shape), edges(messages.iter().copied()));
    let mut strays = BTreeSet::from_iter(used.iter().flat_map(|&(one, other)| [one, other]));
    for (one, other) in shape.intersection(&used) {
        strays.remove(one);
        strays.remove(other);
    }

    let has_stray = |(one, other): &(usize, usize)| strays.contains(one) || strays.contains(other);
    let kept = shape.into_iter().filter(|edge| !has_stray(edge));
    kept.chain(used.into_iter().filter(has_stray)).collect()
}

/// The distance between the two closest points; infinite if there are fewer than two.
pub fn min_distance(points: &[Point]) -> f64 {
    let mut nearest = f64::INFINITY;
    for (index, (x, y)) in points.iter().enumerate() {
        for (other_x, other_y) in &points[..index] {
            nearest = nearest.min((x - other_x).hypot(y - other_y));
        }
    }
    nearest
}

/// The node with the most messages.
fn busiest(nodes: usize, messages: &[(usize, usize)]) -> usize {
    let mut counts = vec![0; nodes];
    for (src, dest) in messages {
        counts[*src] += 1;
        counts[*dest] += 1;
    }
    (0..nodes)
        .min_by_key(|&node| Reverse(counts[node]))
        .unwrap_or_default()
}

fn grid(nodes: usize) -> Vec<Point> {
    let side = (nodes as f64).sqrt().ceil() as usize;
    let part = |index: usize| index as f64 / (side - 1).max(1) as f64;
    (0..nodes)
        .map(|node| (part(node % side), part(node / side)))
        .collect()
}

/// A point on the inscribed circle. `turn` runs clockwise from 0 at the top to 1.
fn on_circle(turn: f64) -> Point {
    let angle = turn * TAU;
    (0.5 + 0.5 * angle.sin(), 0.5 - 0.5 * angle.cos())
}

fn circle(nodes: usize) -> Vec<Point> {
    (0..nodes)
        .map(|node| on_circle(node as f64 / nodes as f64))
        .collect()
}

/// Puts the hub in the centre, with the leaves in order around it.
fn star(nodes: usize, hub: usize) -> Vec<Point> {
    let mut points = circle(nodes - 1);
    points.insert(hub, (0.5, 0.5));
    points
}

/// Puts the root at the top, and centres each node above its children.
fn tree(nodes: usize, fanout: usize) -> Vec<Point> {
    let mut points = vec![(0.0, 0.0); nodes];
    let mut leaves = 0.0;
    place_subtree(0, 0.0, fanout, &mut leaves, &mut points);
    let max_depth = points.iter().map(|(_, depth)| *depth).fold(1.0, f64::max);
    let last = f64::max(leaves - 1.0, 1.0);
    for (x, y) in &mut points {
        (*x, *y) = (*x / last, *y / max_depth);
    }
    points
}

/// Positions a subtree. `leaves` counts the leaves placed so far.
fn place_subtree(node: usize, depth: f64, fanout: usize, leaves: &mut f64, points: &mut [Point]) {
    let children = node * fanout + 1..(node * fanout + fanout + 1).min(points.len());
    if children.is_empty() {
        points[node] = (*leaves, depth);
        *leaves += 1.0;
        return;
    }

    for child in children.clone() {
        place_subtree(child, depth + 1.0, fanout, leaves, points);
    }
    let (left, _) = points[children.start];
    let (right, _) = points[children.end - 1];
    points[node] = ((left + right) / 2.0, depth);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lays_out_grids_trees_and_stars() {
        let points = |topology, nodes| layout(nodes, &links(topology, nodes)).points;
        let grid = points(Topology::Grid, 25);
        let diagonal = [(0.0, 0.0), (0.25, 0.25), (1.0, 1.0)];
        assert_eq!([grid[0], grid[6], grid[24]], diagonal);
        let tree = points(Topology::Tree(2), 7);
        let corners = [(0.5, 0.0), (0.0, 1.0), (1.0, 1.0)];
        assert_eq!([tree[0], tree[3], tree[6]], corners);
        let star = points(Topology::Tree(24), 25);
        assert_eq!((star[0], star[1]), ((0.5, 0.5), (0.5, 0.0)));
    }

    #[test]
    fn edges_follow_the_shape_rather_than_the_messages() {
        let mut messages = links(Topology::Tree(4), 25);
        messages.retain(|pair| ![(5, 24), (24, 5)].contains(pair));
        messages.push((3, 9));
        let edges = layout(25, &messages).edges;
        assert_eq!(edges.len(), 24);
        assert!(edges.contains(&(5, 24)) && !edges.contains(&(3, 9)));
    }

    #[test]
    fn a_leaf_of_a_leaf_gets_no_edge_to_the_hub() {
        let mut messages = Vec::from_iter((1..24).map(|leaf| (0, leaf)));
        messages.push((1, 24));
        assert_eq!(layout(25, &messages).edges, BTreeSet::from_iter(messages));
    }

    #[test]
    fn nodes_never_overlap() {
        for (_, topology) in Topology::ALL {
            let points = layout(25, &links(topology, 25)).points;
            let gap = min_distance(&points);
            assert!(
                gap >= 0.04,
                "nodes should not overlap in {topology:?}, but two are {gap} apart"
            );
        }
    }
}
