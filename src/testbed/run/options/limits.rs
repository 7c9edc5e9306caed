//! How options affect the challenges' limits.

use std::time::Duration;

use super::{Concurrency, Job, Options};
use crate::nodes::tested::TestedNode;
use crate::world::network::NetworkConfig;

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
            TestedNode::Full => self.is_full_node_tuned(),
            TestedNode::Program(_) => !self.nodes.args.is_empty(),
        };
        has_node_settings
            || self.nodes.count != defaults.nodes.count
            || self.load.rate != defaults.load.rate
    }
}
