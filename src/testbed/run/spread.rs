//! Defines how the spread of values during a fault is measured.
//!
//! **Components.** Two nodes are connected if both are up, neither is paused, and neither direction
//! between them is cut. A component is a set of nodes connected directly or indirectly. A one-way
//! cut separates two nodes completely, because no ack can arrive.
//!
//! **Metrics.** For each fault:
//!
//! | metric | meaning |
//! |---|---|
//! | accepted | How many values were accepted in a component of two or more nodes, with an `ok` at least [`DETECTION_TIME`] after the fault began and [`MAX_SPREAD`] before it ended. Reports call this `given`. |
//! | reached | How many of these values reached every node in the component before the fault ended. |
//! | median, maximum | The time from the `ok` until then, for the values that reached all nodes. |
//!
//! **Cutoff.** If another fault starts or ends, the components change, so the measurement stops.
//! Values accepted just before the cutoff had no time to spread, and are all excluded. Excluding
//! only those that did not arrive would flatter short faults.
//!
//! The times come from [the recording](crate::explain).

use std::collections::BTreeSet;
use std::time::Duration;

/// Values only count once a fault has lasted this long, by which time the nodes should have noticed
/// it.
pub const DETECTION_TIME: Duration = Duration::from_secs(2);

/// The longest a value may take to reach its component, under the worst kind of fault. Values
/// accepted less than this long before the fault ends do not count.
pub const MAX_SPREAD: Duration = Duration::from_millis(2500);

/// Groups these running nodes into components of two or more. `is_open` returns whether messages
/// can pass in a given direction.
pub fn components(
    mut remaining: BTreeSet<usize>,
    is_open: impl Fn(usize, usize) -> bool,
) -> Vec<BTreeSet<usize>> {
    let mut components = Vec::new();
    while let Some(first) = remaining.pop_first() {
        // A depth-first search moves every node that `first` can reach into its component.
        let mut component = BTreeSet::from([first]);
        let mut to_visit = vec![first];
        while let Some(node) = to_visit.pop() {
            let is_connected = |&other: &usize| is_open(node, other) && is_open(other, node);
            let neighbours: Vec<usize> = remaining.iter().copied().filter(is_connected).collect();
            for neighbour in neighbours {
                remaining.remove(&neighbour);
                component.insert(neighbour);
                to_visit.push(neighbour);
            }
        }

        if component.len() > 1 {
            components.push(component);
        }
    }
    components
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::support::rng::Rng;
    use crate::world::nemesis::Kind;

    /// Component sizes among 25 nodes, with these nodes down and this kind of partition.
    fn sizes(down: &[usize], kind: Option<Kind>) -> Vec<usize> {
        let rng = &mut Rng::new(7, "test");
        let cut = kind.map_or(Vec::new(), |kind| kind.directions(25, rng));
        let up = (0..25).filter(|node| !down.contains(node)).collect();
        let components = components(up, |src, dest| !cut.contains(&(src, dest)));
        let mut sizes: Vec<usize> = components.iter().map(BTreeSet::len).collect();
        sizes.sort_unstable();
        sizes
    }

    #[test]
    fn components_exclude_isolated_nodes() {
        assert_eq!(sizes(&[], None), [25]);
        assert_eq!(sizes(&[0, 3], None), [23]);
        assert_eq!(sizes(&[], Some(Kind::Hub)), [24]);
        assert_eq!(sizes(&[3], Some(Kind::FirstThree)), [3, 21]);
        assert_eq!(sizes(&[], Some(Kind::Majority)), [12, 13]);
        assert_eq!(sizes(&(0..25).collect::<Vec<_>>(), None), []);
    }

    #[test]
    fn a_ring_of_majorities_is_one_component() {
        assert_eq!(sizes(&[], Some(Kind::MajoritiesRing)), [25]);
    }

    #[test]
    fn a_one_way_cut_separates_nodes() {
        assert_eq!(sizes(&[], Some(Kind::FromHub)), [24]);
        assert_eq!(sizes(&[], Some(Kind::ToHub)), [24]);
        assert_eq!(sizes(&[], Some(Kind::OneWay)), [12, 13]);
    }
}
