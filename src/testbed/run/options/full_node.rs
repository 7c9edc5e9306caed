//! What a run's options mean for the full node: its tree and its latency target. The node's own
//! parser reads its arguments, so that the two cannot disagree.

use std::time::Duration;

use hubcast::config::{self, Config};
use hubcast::tree;
use hubcast::usage::UsageError;

use super::{Job, Options};
use crate::nodes::stalls;
use crate::support::args::caller;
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

/// Parses hubcast's arguments.
pub fn node_config(args: &[String]) -> Result<Config, UsageError> {
    match config::parse_args(args) {
        Ok(config::Command::Run(config)) => Ok(config),
        Ok(_) => Err(UsageError(caller::adapt_text(
            "only node options may follow --; see ./run.sh help node",
        ))),
        Err(UsageError(text)) => Err(UsageError(format!("node option: {text}"))),
    }
}

impl Options {
    /// Whether the arguments change the latency target or the number of hubs.
    pub(super) fn is_full_node_tuned(&self) -> bool {
        node_config(&self.nodes.args).is_ok_and(|config| {
            let default = Config::default();
            (config.latency_target, config.hubs) != (default.latency_target, default.hubs)
        })
    }

    /// Each node's parent in hubcast's tree; `None` for the root.
    pub fn parents(&self) -> impl Iterator<Item = Option<usize>> {
        let (nodes, hubs) = (self.nodes.count, self.hubs());
        (0..nodes).map(move |node| tree::place(nodes, hubs, node).parent)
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
