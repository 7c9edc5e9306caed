//! Draws a plan in which one large value crosses [slow links](Plan::large_value_bytes).
//!
//! A link is silent for seconds while it carries the value. Small values keep arriving, so the
//! nodes notice that silence, and open backup links. In a third of these plans, the value's first
//! link is cut during the transfer, so that the backup links are really needed.

use std::time::Duration;

use hubcast::config::Config;
use hubcast::time::Instant;
use hubcast::tree;

use super::draw::{draw_ms, pick};
use super::{Bandwidth, Fault, FaultEffect, Plan, Request};
use crate::support::rng::Rng;
use crate::world::network::NetworkConfig;

/// The filler character for bulk values. It appears nowhere else, so copies can be counted.
pub const VALUE_FILLER: u8 = b'#';

/// How many times the load outlasts the value's transfer: once for each hop, and once to spare.
const TRANSFERS: u32 = 5;

/// The least size of a value whose upload is cut. It takes over 6 s, and is announced for over 12.
const MIN_CUT_BYTES: u64 = 800_000;

impl Plan {
    /// Replaces 6% of the plans for a set with such a plan. Returns whether it did.
    pub(super) fn draw_slow_links(&mut self, rng: &mut Rng) -> bool {
        if !self.entry().is_set || !rng.chance(0.06) {
            return false;
        }

        // The nodes expect a link to carry at least 64 KiB a second. If links shared that, a
        // transfer would silence the receiver's other links with no announcement.
        let bandwidth = Bandwidth {
            bytes_per_second: 1000 * (70 + rng.below(60)),
            is_shared: false,
            start: Instant::ZERO,
        };
        let is_cut = rng.chance(1.0 / 3.0);
        let bytes = if is_cut {
            MIN_CUT_BYTES + rng.below(200_000)
        } else {
            bandwidth.bytes_per_second * (2 + rng.below(7))
        } as usize;
        let sent_at = Instant::ZERO + draw_ms(rng, 4000, 6000);

        *self = Plan {
            seed: self.seed,
            nodes: 3 + rng.below(10) as usize,
            config: Config {
                workload: self.config.workload,
                hubs: Some(pick(rng, &[1, 1, 2, 3])),
                log: self.config.log,
                ..Config::default()
            },
            network: NetworkConfig {
                latency: draw_ms(rng, 0, 100),
                ..NetworkConfig::default()
            },
            bandwidth: Some(bandwidth),
            heal: sent_at + bandwidth.time_for(bytes) * TRANSFERS,
            large_value_bytes: Some(bytes),
            ..Plan::default()
        };
        self.draw_regular_load(rng);

        let large = self.find_request_after(sent_at);
        let filler = char::from(VALUE_FILLER).to_string().repeat(bytes);
        self.substitutes
            .insert(large as i64, format!(r#""{filler}""#));
        if is_cut {
            self.draw_cut_upload(large, rng);
        }
        true
    }

    /// Adds values at a regular rate until the end. Each value is its request's index.
    fn draw_regular_load(&mut self, rng: &mut Rng) {
        let interval = Duration::from_millis(pick(rng, &[20, 100, 100, 500, 2000]));
        let mut time = Instant::ZERO;
        while time < self.heal {
            let (node, value) = (self.draw_node(rng), self.requests.len() as i64);
            self.requests.push(Request { time, node, value });
            time = time + interval;
        }
    }

    /// Moves the request with the index `large` to a leaf, and cuts the leaf's link to its parent
    /// after the announcement, in one direction or both. The leaf gets a small value just then.
    fn draw_cut_upload(&mut self, large: usize, rng: &mut Rng) {
        let leaf = self.nodes - 1;
        let small = self.find_request_after(self.requests[large].time + draw_ms(rng, 1000, 3000));
        self.requests[large].node = leaf;
        self.requests[small].node = leaf;

        let parent = tree::place(self.nodes, self.hubs(), leaf).parent;
        let parent = parent.expect("the last of several nodes should have a parent");
        let mut directions = vec![(leaf, parent)];
        if rng.chance(0.5) {
            directions.push((parent, leaf));
        }
        self.faults.push(Fault {
            start: self.requests[small].time,
            end: self.heal,
            effect: FaultEffect::Partition("upload", directions),
        });
    }

    /// The index of the first request at `time` or later.
    fn find_request_after(&self, time: Instant) -> usize {
        self.requests.partition_point(|it| it.time < time)
    }
}
