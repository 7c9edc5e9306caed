//! Multi-node tests. Single-node tests are in `node`.
//!
//! | module | content |
//! |---|---|
//! | `cluster` | a small cluster in virtual time |
//! | `faults` | what a fault costs |
//! | `graphs` | every choice of working links |
//! | `jitter` | false alarms on a network that delays messages but drops none |
//! | `long_faults` | how soon a new route is used once the probes have become rare |
//! | `model` | every choice of dropped messages, and every moment at which a hub dies |
//! | `splits` | what a clean split or a flapping hub costs under load |
//! | `stalls` | telling a few slow round trips from a slow network |
//! | `watch` | who watches a node, and for how long |

mod cluster;
mod faults;
mod graphs;
mod jitter;
mod long_faults;
mod model;
mod splits;
mod stalls;
mod watch;

use std::collections::BTreeSet;

use super::*;
use crate::item::Route;
use crate::link::Segment;
use crate::time::test_units::{ms, secs};

/// A link, with the earlier node first.
type Pair = (usize, usize);

fn all_links(nodes: usize) -> impl Iterator<Item = Pair> {
    (0..nodes).flat_map(|b| (0..b).map(move |a| (a, b)))
}

/// An item that spreads only downwards.
#[derive(Clone, Debug, PartialEq)]
struct Entry;

impl Item for Entry {
    const WHAT: &'static str = "an entry";

    fn write(&self, _out: &mut Vec<u8>) {}

    fn read(_json: &crate::json::Json<'_>) -> Option<Entry> {
        Some(Entry)
    }

    fn route(&self) -> Route {
        Route::Down(0)
    }
}

/// Every node has lost its state except one of this hub's children.
#[test]
fn item_recovered_from_below_also_goes_to_the_parent() {
    let config = Config {
        hubs: Some(2),
        ..Config::default()
    };
    let ids: Vec<String> = (0..9).map(|node| format!("n{node}")).collect();
    for (from, to_parent) in [(None, 0), (Some(0), 0), (Some(1), 1)] {
        let mut hub = Gossip::new(&config, Default::default(), Instant::ZERO, "n1", &ids).unwrap();
        let delivery = from.map(|from| Delivery {
            from,
            ..Delivery::default()
        });
        hub.spread(Instant::ZERO, &Entry, delivery);
        let queued: Vec<usize> = hub.links().map(|(_, link)| link.unacked()).collect();
        assert_eq!(
            queued[0], to_parent,
            "items queued for the parent, with the sender {from:?}"
        );
        assert_eq!(
            queued[2], 1,
            "items queued for a child, with the sender {from:?}"
        );
    }
}
