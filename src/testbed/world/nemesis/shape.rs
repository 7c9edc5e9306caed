//! Works out who a partition cuts off, from the links that it cuts.

use std::collections::BTreeSet;

/// A summary of the links that a partition cuts. Nodes are given by index.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Shape {
    /// No messages pass between these nodes, the smaller side, and the rest.
    Split(Vec<usize>),
    /// No messages pass from one side to the other, but they do the other way.
    OneWay { from: Vec<usize>, to: Vec<usize> },
    /// Every node stops hearing from this many others.
    Ring(usize),
    /// This many one-way links, in no particular pattern. May be 0.
    Links(usize),
}

impl Shape {
    /// The shape of these (source, destination) pairs, in a cluster of `nodes`.
    pub fn of(nodes: usize, cut: &[(usize, usize)]) -> Shape {
        let cut: BTreeSet<(usize, usize)> = cut.iter().copied().collect();
        if cut.is_empty() {
            return Shape::Links(0);
        }

        Shape::find_sides(nodes, &cut)
            .or_else(|| Shape::find_ring(nodes, &cut))
            .unwrap_or(Shape::Links(cut.len()))
    }

    /// Recognises a cut of all links between two sides, in one or both directions, and no others.
    fn find_sides(nodes: usize, cut: &BTreeSet<(usize, usize)>) -> Option<Shape> {
        // If there are two sides, the source of any cut link is on one, and the nodes that it
        // cannot reach make up the other.
        let &(source, _) = cut.first()?;
        let (far, near): (Vec<usize>, Vec<usize>) =
            (0..nodes).partition(|&node| cut.contains(&(source, node)));
        if !cuts_all_links(cut, &near, &far) {
            return None;
        }

        let links_each_way = near.len() * far.len();
        let smaller = if far.len() < near.len() { &far } else { &near };
        if cut.len() == links_each_way {
            Some(Shape::OneWay {
                from: near,
                to: far,
            })
        } else if cut.len() == 2 * links_each_way && cuts_all_links(cut, &far, &near) {
            Some(Shape::Split(smaller.clone()))
        } else {
            None
        }
    }

    /// Recognises a cut in which every node stops hearing from the same number of others.
    fn find_ring(nodes: usize, cut: &BTreeSet<(usize, usize)>) -> Option<Shape> {
        let mut unheard = vec![0; nodes];
        for &(_, dest) in cut {
            unheard[dest] += 1;
        }

        let is_uniform = unheard.iter().all(|&count| count == unheard[0]);
        is_uniform.then_some(Shape::Ring(unheard[0]))
    }
}

/// Whether `cut` has the link from each of the `sources` to each of the `destinations`.
fn cuts_all_links(
    cut: &BTreeSet<(usize, usize)>,
    sources: &[usize],
    destinations: &[usize],
) -> bool {
    let reaches_none = |&src: &usize| destinations.iter().all(|&dest| cut.contains(&(src, dest)));
    sources.iter().all(reaches_none)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::support::rng::Rng;
    use crate::world::nemesis::Kind;

    fn shape(kind: Kind, nodes: usize) -> Shape {
        Shape::of(nodes, &kind.directions(nodes, &mut Rng::new(7, "test")))
    }

    #[test]
    fn every_kind_of_partition_has_its_shape() {
        assert_eq!(shape(Kind::Hub, 25), Shape::Split(vec![0]));
        assert_eq!(shape(Kind::FirstThree, 25), Shape::Split(vec![0, 1, 2]));
        assert_eq!(shape(Kind::FirstThree, 5), Shape::Split(vec![3, 4]));
        let one_way = |from, to| Shape::OneWay { from, to };
        assert_eq!(shape(Kind::FromHub, 3), one_way(vec![0], vec![1, 2]));
        assert_eq!(shape(Kind::ToHub, 3), one_way(vec![1, 2], vec![0]));
        assert_eq!(shape(Kind::MajoritiesRing, 25), Shape::Ring(12));
        assert_eq!(shape(Kind::MinorityThird, 3), Shape::Links(0));

        for (kind, size) in [
            (Kind::One, 1),
            (Kind::MinorityThird, 8),
            (Kind::Majority, 12),
        ] {
            std::assert_matches!(shape(kind, 25), Shape::Split(side) if side.len() == size);
        }
        std::assert_matches!(shape(Kind::OneWay, 25), Shape::OneWay { from, .. } if from.len() == 12);
    }

    #[test]
    fn a_single_cut_link_isolates_nobody() {
        assert_eq!(Shape::of(3, &[(0, 1), (1, 0)]), Shape::Links(2));
        assert_eq!(Shape::of(3, &[(2, 1)]), Shape::Links(1));
    }
}
