//! Draws a plan in which the [working links change](Plan::has_changing_links) again and again. A
//! *cycle* has three phases:
//!
//! ```text
//! | any graph | some links added | sparse graph | any graph | some links added | ...
//!     short           long            checked
//! ```
//!
//! In the first phase, nodes that cannot reach their hub form groups over the links that work. In
//! the second, more links work than those groups use, and the nodes probe for links less and less
//! often. In the third, the nodes converge only if they find every working link.

use std::time::Duration;

use hubcast::config::Config;

use super::draw::draw_ms;
use super::time_limits::CHANGED_LINKS_LIMIT;
use super::{Fault, Plan, Request};
use crate::support::rng::Rng;
use crate::world::network::NetworkConfig;

/// How many times a run goes through the three phases.
const CYCLES: usize = 8;

/// Long enough for the nodes to form groups.
const SHORT_PHASE: Duration = Duration::from_secs(20);

/// How long after a change its requests arrive.
const REQUEST_DELAY: Duration = Duration::from_millis(1);

/// The links that work, each in both directions.
type Links = Vec<(usize, usize)>;

impl Plan {
    /// If this is a `broadcast` plan without journals, replaces it one time in four with a plan
    /// whose links change. Returns whether it did.
    pub(super) fn draw_changing_links(&mut self, rng: &mut Rng) -> bool {
        if !self.entry().is_broadcast || self.has_journals() || !rng.chance(0.25) {
            return false;
        }

        // Start afresh with five to eight nodes, one or two hubs and a fast network. Then the only
        // thing that takes time is the nodes' search for links that still work.
        *self = Plan {
            seed: self.seed,
            nodes: 5 + rng.below(4) as usize,
            config: Config {
                hubs: Some(1 + rng.below(2) as usize),
                log: self.config.log,
                ..Config::default()
            },
            network: NetworkConfig {
                latency: draw_ms(rng, 1, 100),
                ..NetworkConfig::default()
            },
            has_changing_links: true,
            ..Plan::default()
        };

        for _ in 0..CYCLES {
            self.draw_cycle(rng);
        }
        true
    }

    /// Adds the three phases of the module's diagram.
    fn draw_cycle(&mut self, rng: &mut Rng) {
        let everybody: Vec<usize> = (0..self.nodes).collect();
        let mut links = self.draw_links(rng);
        self.add_phase(&links, SHORT_PHASE, &everybody);

        // The probes slow down for four minutes. After that, a change may come at any point between
        // two of them.
        links.extend(self.draw_links(rng));
        self.add_phase(&links, draw_ms(rng, 240_000, 360_000), &everybody);

        // With a single request, the other nodes have no reason to notice the change.
        let one = [rng.below(self.nodes as u64) as usize];
        let asked = if rng.chance(0.5) {
            &one[..]
        } else {
            &everybody
        };
        let length = CHANGED_LINKS_LIMIT + Duration::from_secs(1);
        self.add_phase(&self.draw_spanning_tree(rng), length, asked);
    }

    /// Draws a random graph. More often than not, the root has no links.
    fn draw_links(&self, rng: &mut Rng) -> Links {
        let first = usize::from(rng.chance(0.7));
        let density = 0.1 + 0.7 * rng.fraction();
        (first..self.nodes)
            .flat_map(|b| (first..b).map(move |a| (a, b)))
            .filter(|_| rng.chance(density))
            .collect()
    }

    /// Draws just enough links to connect all nodes.
    fn draw_spanning_tree(&self, rng: &mut Rng) -> Links {
        let mut order: Vec<usize> = (0..self.nodes).collect();
        rng.shuffle(&mut order);
        (1..self.nodes)
            .map(|index| (order[index], order[rng.below(index as u64) as usize]))
            .collect()
    }

    /// Extends the fault by `length`, with only these `links`. Each node in `asked` gets a new
    /// value.
    fn add_phase(&mut self, links: &Links, length: Duration, asked: &[usize]) {
        let start = self.heal;
        let end = start + length;
        self.heal = end;

        let effect = self.cut_where("changing-links", |a, b| {
            !links.contains(&(a, b)) && !links.contains(&(b, a))
        });
        if effect.has_effect() {
            self.faults.push(Fault { start, end, effect });
        }

        for &node in asked {
            self.requests.push(Request {
                time: start + REQUEST_DELAY,
                node,
                value: self.requests.len() as i64,
            });
        }
    }
}
