//! How options affect the challenges' limits and hubcast's latency target.

use std::time::Duration;

use hubcast::config::Config;
use hubcast::tree;

use super::{Concurrency, Job, Options, node_config};
use crate::nodes::stalls;
use crate::nodes::tested::TestedNode;
use crate::world::network::{Distribution, NetworkConfig};

/// Until it has measured the network, the hub batches for the target divided by this. It is a copy
/// of the node's figure, so that a node which gets it wrong fails the check instead of moving it.
const FIRST_BATCH_DIVISOR: u64 = 6;

/// hubcast's latency target, and the limits that follow from it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LatencyTarget {
    /// How long a value may take to reach all nodes.
    pub within: Duration,
    /// The network's share of that time, from leaf to leaf.
    pub network: Duration,
    /// The highest latency that passes; `None` if it is not checked. The target holds only on a
    /// fast enough network with constant latency and no faults or stalls.
    pub allowed: Option<Duration>,
    /// Like `allowed`, for values sent during the first round trip. The hub has not measured the
    /// network yet, so it may batch for a sixth of the target even if the network leaves less time
    /// than that.
    pub allowed_at_first: Option<Duration>,
}

impl LatencyTarget {
    /// Whether the network alone takes longer than the target.
    pub fn is_impossible(&self) -> bool {
        self.within < self.network
    }
}

impl Options {
    /// The options that turn off the limits of challenges 3d and 3e in this run, by changing the
    /// workload, the network or its faults.
    pub fn limit_waivers(&self) -> Vec<&'static str> {
        let NetworkConfig {
            latency,
            latency_dist,
            loss,
            duplicate,
            service,
        } = self.network;
        let usual = Options::new(Job::Efficient).network;

        let differences = [
            ("-w", !self.is_broadcast()),
            ("--latency", latency != usual.latency),
            ("--latency-dist", latency_dist != usual.latency_dist),
            ("--loss", loss != usual.loss),
            ("--duplicate", duplicate != usual.duplicate),
            ("--service-ms", service != usual.service),
            ("--nemesis", !self.faults.types.is_empty()),
            ("--stall-ms", !self.faults.stall.is_zero()),
        ];
        let differing = differences.into_iter().filter(|(_, differs)| *differs);
        differing.map(|(name, _)| name).collect()
    }

    /// The options in which the nodes or the load differ from those of challenges 3d and 3e, each
    /// with the challenges' value. Such a run can compare its figures with their limits, but it
    /// neither meets nor misses them.
    pub fn load_differences(&self) -> Vec<(&'static str, String)> {
        let Options { nodes, load, .. } = Options::new(Job::Efficient);
        let seconds = |time: Duration| time.as_secs().to_string();
        let same_clients = [load.concurrency, Concurrency::All(nodes.count)];

        let mut differences = Vec::new();
        if self.nodes.count != nodes.count {
            differences.push(("--node-count", nodes.count.to_string()));
        }
        if !same_clients.contains(&self.load.concurrency) {
            differences.push(("--concurrency", load.concurrency.name()));
        }
        if self.load.rate != load.rate {
            differences.push(("--rate", load.rate.to_string()));
        }
        if self.load.time_limit != load.time_limit {
            differences.push(("--time-limit", seconds(load.time_limit)));
        }
        if self.load.quiet != load.quiet {
            differences.push(("--quiet", seconds(load.quiet)));
        }
        differences
    }

    /// Whether the nodes or the load have non-default settings. If so, only challenge 3e's limits
    /// decide the verdict, though the report also shows 3d's.
    ///
    /// hubcast's log level and data directory do not count. For any other program, every argument
    /// counts, since its meaning is unknown.
    pub fn is_tuned(&self) -> bool {
        let defaults = Options::new(Job::Efficient);
        let has_node_settings = match self.nodes.bin {
            TestedNode::Full => node_config(&self.nodes.args).is_ok_and(|config| {
                let default = Config::default();
                (config.latency_target, config.hubs) != (default.latency_target, default.hubs)
            }),
            TestedNode::Program(_) => !self.nodes.args.is_empty(),
        };
        has_node_settings
            || self.nodes.count != defaults.nodes.count
            || self.load.rate != defaults.load.rate
    }

    /// The number of hubs in hubcast's tree.
    pub fn hubs(&self) -> usize {
        let forced = node_config(&self.nodes.args)
            .ok()
            .and_then(|config| config.hubs);
        forced.unwrap_or_else(|| tree::default_hubs(self.nodes.count))
    }

    /// Returns the time within which hubcast aims to get each value to all nodes, and the limits
    /// that the run checks for it. `None` for programs other than hubcast.
    pub fn latency_target(&self) -> Option<LatencyTarget> {
        if !self.nodes.bin.has_known_internals() {
            return None;
        }
        let within = node_config(&self.nodes.args).ok()?.latency_target;
        let network = self.network.latency * self.longest_path();

        // Messages from all other nodes may reach one inbox at once, and have to queue there.
        let inbox_delay = self.network.service * (self.nodes.count as u32 - 1);
        let tolerance = inbox_delay + self.scheduling_margin();

        let first_batch = Duration::from_millis(within.as_millis() as u64 / FIRST_BATCH_DIVISOR);
        let within_at_first = within.max(network + first_batch);

        let is_checked = self.is_target_checked(within);
        Some(LatencyTarget {
            within,
            network,
            allowed: is_checked.then_some(within + tolerance),
            allowed_at_first: is_checked.then_some(within_at_first + tolerance),
        })
    }

    /// How many hops a value takes at most on its way through hubcast's tree.
    fn longest_path(&self) -> u32 {
        let hubs = self.hubs().min(self.nodes.count);
        match (hubs, self.nodes.count) {
            (1, 1) => 0,
            (1, 2) => 1,
            // From a leaf to the hub, and on to another leaf.
            (1, _) => 2,
            // From a leaf to its hub, to the root, to another hub and to its leaf.
            _ => 4,
        }
    }

    /// Whether the run holds hubcast to this latency `target`. Only `efficient` does, and only on a
    /// network that makes it possible. The real Maelstrom's threads can lag too much for it.
    fn is_target_checked(&self, target: Duration) -> bool {
        // `latency_target` allows for the service time.
        let NetworkConfig {
            latency,
            latency_dist,
            loss,
            duplicate,
            service: _,
        } = self.network;
        let is_steady = latency_dist == Distribution::Constant
            && loss == 0.0
            && duplicate == 0.0
            && self.faults.stall.is_zero()
            && self.faults.types.is_empty();

        let is_fast_enough = match self.longest_path() {
            0 => true,
            // Even two nodes expect a reply within the target, although a value takes only one hop.
            hops => target >= latency * hops.max(2) + self.scheduling_margin(),
        };

        self.job == Job::Efficient && !self.maelstrom && is_steady && is_fast_enough
    }

    /// How late the nodes may run just because they are real processes.
    fn scheduling_margin(&self) -> Duration {
        if self.virtual_time {
            Duration::ZERO
        } else {
            stalls::MARGIN
        }
    }
}
