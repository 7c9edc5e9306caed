//! Works out who a partition cuts off, from the links that it cuts.

use std::collections::BTreeSet;

/// A summary of the links that a partition cuts. Nodes are given by index.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Shape {
    /// No messages pass between these nodes, the smaller side, and the rest.
    Split(Vec<usize>),
    /// The same, in one direction only.
    OneWay(Vec<usize>),
    /// Every node stops hearing from this many others.
    Ring(usize),
    /// This many one-way links, in no particular pattern. May be 0.
    Links(usize),
}

impl Shape {
    /// The shape of these (source, destination) pairs, in a cluster of `nodes`.
    pub fn of(nodes: usize, cut: &[(usize, usize)]) -> Shape {
        let cut: BTreeSet<(usize, usize)> = cut.iter().copied().collect();
        let Some(&(first, _)) = cut.first() else {
            return Shape::Links(0);
        };

        // If there are two sides, the far one consists of those that `first` cannot reach.
        let (far, near): (Vec<usize>, Vec<usize>) =
            (0..nodes).partition(|&node| cut.contains(&(first, node)));
        let is_cut = |from: &[usize], to: &[usize]| {
            let is_cut_from = |&src: &usize| to.iter().all(|&dest| cut.contains(&(src, dest)));
            from.iter().all(is_cut_from)
        };
        let links_each_way = near.len() * far.len();
        let smaller = if far.len() < near.len() { &far } else { &near };
        if is_cut(&near, &far) && cut.len() == links_each_way {
            return Shape::OneWay(smaller.clone());
        }
        if is_cut(&near, &far) && is_cut(&far, &near) && cut.len() == 2 * links_each_way {
            return Shape::Split(smaller.clone());
        }

        let mut unheard = vec![0; nodes];
        for &(_, dest) in &cut {
            unheard[dest] += 1;
        }
        if unheard.iter().all(|&count| count == unheard[0]) {
            Shape::Ring(unheard[0])
        } else {
            Shape::Links(cut.len())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sim::world::nemesis::Kind;
    use crate::support::rng::Rng;

    fn shape(kind: Kind, nodes: usize) -> Shape {
        Shape::of(nodes, &kind.directions(nodes, &mut Rng::new(7, "test")))
    }

    #[test]
    fn every_kind_of_partition_has_its_shape() {
        assert_eq!(shape(Kind::Hub, 25), Shape::Split(vec![0]));
        assert_eq!(shape(Kind::FirstThree, 25), Shape::Split(vec![0, 1, 2]));
        assert_eq!(shape(Kind::FirstThree, 5), Shape::Split(vec![3, 4]));
        assert_eq!(shape(Kind::FromHub, 25), Shape::OneWay(vec![0]));
        assert_eq!(shape(Kind::ToHub, 25), Shape::OneWay(vec![0]));
        assert_eq!(shape(Kind::MajoritiesRing, 25), Shape::Ring(12));
        assert_eq!(shape(Kind::MinorityThird, 3), Shape::Links(0));

        for (kind, size) in [
            (Kind::One, 1),
            (Kind::MinorityThird, 8),
            (Kind::Majority, 12),
        ] {
            assert!(matches!(shape(kind, 25), Shape::Split(side) if side.len() == size));
        }
        assert!(matches!(shape(Kind::OneWay, 25), Shape::OneWay(side) if side.len() == 12));
    }

    #[test]
    fn a_single_cut_link_isolates_nobody() {
        assert_eq!(Shape::of(3, &[(0, 1), (1, 0)]), Shape::Links(2));
        assert_eq!(Shape::of(3, &[(2, 1)]), Shape::Links(1));
    }
}
