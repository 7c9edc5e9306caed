//! The places of the nodes: a grid as a grid, a tree as a tree, and a star as a star.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::f64::consts::TAU;
use std::iter::repeat;

use crate::world::topology::Topology;

/// The share of the messages that must fit a shape. A few others may look for a backup hub.
const MIN_SHARE: f64 = 0.9;

/// A place in a square whose sides are 1.
pub type Place = (f64, f64);

/// The shape of a network.
#[derive(Clone, Debug, PartialEq)]
pub struct Layout {
    pub places: Vec<Place>,
    /// The pairs of neighbours, the lower node first.
    pub edges: BTreeSet<(usize, usize)>,
}

/// The shape of a network in which so many nodes send each other these messages (source,
/// destination).
pub fn layout(nodes: usize, messages: &[(usize, usize)]) -> Layout {
    let share = |fits: &dyn Fn(usize, usize) -> bool| {
        let count = messages
            .iter()
            .filter(|(src, dest)| fits(*src, *dest))
            .count();
        count as f64 / messages.len().max(1) as f64
    };
    let hub = busiest(nodes, messages);
    if nodes > 2 && share(&|src, dest| src == hub || dest == hub) >= MIN_SHARE {
        return Layout {
            places: star(nodes, hub),
            edges: edges((0..nodes).map(|leaf| (hub, leaf))),
        };
    }
    for topology in [Topology::Grid]
        .into_iter()
        .chain((2..=4).map(Topology::Tree))
    {
        let links: BTreeSet<(usize, usize)> = (0..nodes)
            .flat_map(|node| repeat(node).zip(topology.neighbours(nodes, node)))
            .collect();
        if share(&|src, dest| links.contains(&(src, dest))) >= MIN_SHARE {
            let places = match topology {
                Topology::Tree(fan) => tree(nodes, fan),
                _ => grid(nodes),
            };
            let edges = edges(links);
            return Layout { places, edges };
        }
    }
    Layout {
        places: circle(nodes),
        edges: edges(messages.iter().copied()),
    }
}

/// The undirected edges of these links, without loops.
fn edges(links: impl IntoIterator<Item = (usize, usize)>) -> BTreeSet<(usize, usize)> {
    links
        .into_iter()
        .filter(|(one, other)| one != other)
        .map(|(one, other)| (one.min(other), one.max(other)))
        .collect()
}

/// The node with most messages.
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

fn grid(nodes: usize) -> Vec<Place> {
    let side = (nodes as f64).sqrt().ceil() as usize;
    let part = |index: usize| index as f64 / (side - 1).max(1) as f64;
    (0..nodes)
        .map(|node| (part(node % side), part(node / side)))
        .collect()
}

/// A point on the circle in the square. `turn` is 0 at the top, and goes clockwise to 1.
fn on_circle(turn: f64) -> Place {
    let angle = turn * TAU;
    (0.5 + 0.5 * angle.sin(), 0.5 - 0.5 * angle.cos())
}

fn circle(nodes: usize) -> Vec<Place> {
    (0..nodes)
        .map(|node| on_circle(node as f64 / nodes as f64))
        .collect()
}

/// The hub in the middle, and the leaves around it in their order.
fn star(nodes: usize, hub: usize) -> Vec<Place> {
    let mut places = circle(nodes - 1);
    places.insert(hub, (0.5, 0.5));
    places
}

/// The root above, and each node in the middle above its children.
fn tree(nodes: usize, fan: usize) -> Vec<Place> {
    let mut places = vec![(0.0, 0.0); nodes];
    let mut leaves = 0.0;
    place_branch(0, 0.0, fan, &mut leaves, &mut places);
    let lowest = places.iter().map(|(_, depth)| *depth).fold(1.0, f64::max);
    let last = f64::max(leaves - 1.0, 1.0);
    for (x, y) in &mut places {
        (*x, *y) = (*x / last, *y / lowest);
    }
    places
}

/// Places a node and all below it. `leaves` counts the nodes without children so far.
fn place_branch(node: usize, depth: f64, fan: usize, leaves: &mut f64, places: &mut [Place]) {
    let children = node * fan + 1..(node * fan + fan + 1).min(places.len());
    let x = match children.is_empty() {
        true => {
            *leaves += 1.0;
            *leaves - 1.0
        }
        false => {
            let (first, last) = (children.start, children.end - 1);
            children.for_each(|child| place_branch(child, depth + 1.0, fan, leaves, places));
            (places[first].0 + places[last].0) / 2.0
        }
    };
    places[node] = (x, depth);
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The messages of a flood through this network.
    fn flood(topology: Topology, nodes: usize) -> Vec<(usize, usize)> {
        let edges = |node| {
            let neighbours = topology.neighbours(nodes, node).into_iter();
            neighbours.map(move |other| (node, other))
        };
        (0..nodes).flat_map(edges).collect()
    }

    #[test]
    fn the_nodes_of_a_grid_a_tree_and_a_star_have_their_usual_places() {
        let places = |nodes, messages: &[_]| layout(nodes, messages).places;
        let grid = places(25, &flood(Topology::Grid, 25));
        assert_eq!(
            (grid[0], grid[6], grid[24]),
            ((0.0, 0.0), (0.25, 0.25), (1.0, 1.0))
        );
        let tree = places(7, &flood(Topology::Tree(2), 7));
        assert_eq!(
            (tree[0], tree[3], tree[6]),
            ((0.5, 0.0), (0.0, 1.0), (1.0, 1.0))
        );
        let star = places(25, &flood(Topology::Tree(24), 25));
        assert_eq!((star[0], star[1]), ((0.5, 0.5), (0.5, 0.0)));
    }

    #[test]
    fn an_edge_without_a_message_is_there_and_one_that_does_not_fit_is_not() {
        let mut messages = flood(Topology::Tree(4), 25);
        messages.retain(|pair| ![(5, 24), (24, 5)].contains(pair));
        messages.push((3, 9));
        let edges = layout(25, &messages).edges;
        assert_eq!(edges.len(), 24);
        assert!(edges.contains(&(5, 24)) && !edges.contains(&(3, 9)));
    }

    #[test]
    fn no_two_nodes_share_a_place() {
        for (_, topology) in Topology::ALL {
            let places = layout(25, &flood(topology, 25)).places;
            for (index, one) in places.iter().enumerate() {
                let is_near = |other: &Place| (one.0 - other.0).hypot(one.1 - other.1) < 0.04;
                assert!(
                    !places[..index].iter().any(is_near),
                    "{topology:?}: node {index}"
                );
            }
        }
    }
}
