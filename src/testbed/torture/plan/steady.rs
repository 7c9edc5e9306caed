//! Draws a [steady run](Plan::is_steady).
//!
//! ```text
//! | warm-up | window | fault: settle, window | settle | window | last replies | heal
//! ```
//!
//! The load never stops, and each window has several requests for every node.

use std::time::Duration;

use hubcast::consensus::MAX_VOTERS;
use hubcast::time::Instant;
use hubcast::workload::Name;

use super::load::{BULK_KEY_BYTES, Call, Stream};
use super::time_limits::CLIENT_TIMEOUT;
use super::{Bandwidth, Fault, FaultEffect, Kill, Plan, Request};
use crate::sim::world::network::{Distribution, NetworkConfig};
use crate::support::rng::Rng;

/// The workloads for steady runs, with their weights. Other runs cover edge values and bursts for
/// sets.
const WORKLOADS: [(Name, usize); 6] = [
    (Name::Kafka, 6),
    (Name::LinKv, 6),
    (Name::TxnListAppend, 4),
    (Name::Txn, 3),
    (Name::GCounter, 1),
    (Name::PnCounter, 1),
];

/// Requests per node in each window.
const WINDOW_REQUESTS: u32 = 8;

/// The length of a bulk value, in bytes.
const BULK_VALUE_BYTES: usize = 20_000;

/// What a steady run tests.
#[derive(Clone, Copy, PartialEq)]
enum Focus {
    /// The load is within the limits, so it must be served.
    Progress,
    /// Like `Progress`, but a returning node must catch up on a large state over slow links.
    CatchUp,
    /// The load exceeds the limits, which must keep the nodes' memory use bounded.
    Overload,
}

fn pick<T: Copy>(rng: &mut Rng, choices: &[T]) -> T {
    choices[rng.below(choices.len() as u64) as usize]
}

impl Plan {
    /// Turns a quarter of the plans into steady ones. Returns whether it did.
    pub(super) fn draw_steady(&mut self, workload: Option<Name>, rng: &mut Rng) -> bool {
        let names: Vec<Name> = WORKLOADS
            .iter()
            .flat_map(|&(name, weight)| std::iter::repeat_n(name, weight))
            .filter(|&name| workload.is_none_or(|wanted| wanted == name))
            .collect();
        if !rng.chance(0.25) || names.is_empty() {
            return false;
        }
        self.config.workload = pick(rng, &names);
        let focus = match rng.below(10) {
            _ if self.is_counter() => Focus::Overload,
            0..5 if self.has_replicated_log() => Focus::Progress,
            0..2 | 5..7 => Focus::CatchUp,
            _ => Focus::Overload,
        };
        self.draw_steady_cluster(focus, rng);
        self.draw_steady_load(focus, rng);
        match focus {
            Focus::Overload => self.draw_tight_limits(rng),
            Focus::Progress | Focus::CatchUp => self.draw_sufficient_limits(),
        }
        true
    }

    /// Draws the nodes, and a network that drops nothing.
    fn draw_steady_cluster(&mut self, focus: Focus, rng: &mut Rng) {
        self.nodes = match focus {
            Focus::Progress => pick(rng, &[2, 3, 4, 5, 5, 6, 7, 7, 9, 12]),
            Focus::CatchUp => pick(rng, &[2, 3, 3, 5, 6]),
            Focus::Overload => pick(rng, &[1, 2, 3, 3, 4, 5, 7]),
        };
        let has_hubs = focus != Focus::CatchUp && self.nodes > 5 && rng.chance(0.5);
        self.config.hubs = has_hubs.then(|| 2 + rng.below(self.nodes as u64 / 2) as usize);
        self.config.within = self.config.within.min(Duration::from_millis(400));
        let latency = match rng.below(10) {
            _ if focus == Focus::CatchUp => 1 + rng.below(20),
            0..6 => 1 + rng.below(35),
            6..8 => 35 + rng.below(100),
            8 => 300 + rng.below(1201),
            _ => 1500,
        };
        if latency >= 300 {
            // These runs are long, and every voter retransmits its messages many times.
            self.nodes = self.nodes.min(pick(rng, &[3, 3, 6]));
            self.config.hubs = self.config.hubs.filter(|&hubs| hubs < self.nodes);
        }
        // Reordering matters most to non-voters, whose requests travel one by one.
        let chance = if self.nodes > MAX_VOTERS { 0.5 } else { 0.3 };
        let has_jitter = focus != Focus::CatchUp && latency < 300 && rng.chance(chance);
        self.network = NetworkConfig {
            latency: Duration::from_millis(latency),
            ..NetworkConfig::default()
        };
        if has_jitter {
            self.network.latency_dist = Distribution::Uniform;
        }
        self.reorder = 0.0;
    }

    /// Draws the streams and the fault.
    fn draw_steady_load(&mut self, focus: Focus, rng: &mut Rng) {
        let gap = Duration::from_secs(1) + self.max_latency() * 4;
        let window = gap * WINDOW_REQUESTS;
        let warmed_up = self.warm_up_end();
        let start = warmed_up + window;
        let is_long = focus == Focus::CatchUp || rng.chance(0.7);
        let end = if is_long {
            start + self.settle_time() + window
        } else {
            start + Duration::from_millis(100 + rng.below(3000))
        };
        if let Some(effect) = self.draw_steady_fault(focus, is_long, rng) {
            self.faults.push(Fault { start, end, effect });
        }
        let size = match (focus, self.config.workload) {
            (Focus::CatchUp, _) => 10,
            (Focus::Overload, Name::LinKv | Name::Txn) => pick(rng, &[10, 2000, 8000]),
            _ => pick(rng, &[10, 10, 500]),
        };
        if focus == Focus::CatchUp {
            let bulk_start = pick(rng, &[warmed_up, start + self.settle_time()]);
            self.draw_bulk(bulk_start, window / 2, end, rng);
        }
        let last = end + self.settle_time() + window;
        self.heal = last + CLIENT_TIMEOUT;

        // An extreme delta can max out a counter, which then rejects ordinary deltas too.
        let write = if self.is_counter() {
            Call::Edge
        } else {
            Call::Write(size)
        };
        let interval = gap / self.nodes as u32;
        self.streams.push(Stream {
            start: Instant::ZERO,
            interval,
            count: (last - Instant::ZERO).div_duration_f64(interval) as u32,
            node: None,
            call: write,
        });
        let nodes = self.nodes;
        let mut add = |rng: &mut Rng, start, interval, count, call| {
            // The last node is the most likely to be a non-voter.
            let random_node = rng.below(nodes as u64) as usize;
            let node = Some(pick(rng, &[random_node, nodes - 1, nodes - 1]));
            self.streams.push(Stream {
                start,
                interval,
                count,
                node,
                call,
            });
        };
        // Each request is sent before the previous reply can arrive. With jitter they
        // are even closer together, so many overtake each other.
        let has_jitter = self.network.latency_dist != Distribution::Constant;
        let overlap = self.network.latency.min(window / 100) / if has_jitter { 4 } else { 1 };
        if focus != Focus::CatchUp && (rng.chance(0.6) || has_jitter) {
            add(rng, warmed_up, overlap, 90, write);
        }
        if focus != Focus::CatchUp && rng.chance(0.5) {
            add(rng, Instant::ZERO, gap / 2, 2 * WINDOW_REQUESTS, Call::Edge);
        }
        if focus == Focus::Overload {
            let during = start + (end - start) / 2;
            add(rng, during, overlap, 100, write);
            if rng.chance(0.5) {
                add(rng, warmed_up, Duration::ZERO, 100, Call::Read);
            }
            if matches!(self.config.workload, Name::Txn | Name::TxnListAppend) && rng.chance(0.15) {
                add(rng, last, Duration::ZERO, 1, Call::HugeRead);
            }
        }
        if self.is_counter() {
            return;
        }
        // The workload's own clients take part too, so that its checker has a history.
        for value in 0..30 {
            let (time, node) = (rng.below(last.as_micros()), rng.below(nodes as u64));
            let (time, node) = (Instant::from_micros(time), node as usize);
            self.requests.push(Request { time, node, value });
        }
        self.requests.sort_by_key(|request| request.time);
    }

    fn draw_steady_fault(&self, focus: Focus, is_long: bool, rng: &mut Rng) -> Option<FaultEffect> {
        let random_node = rng.below(self.nodes as u64) as usize;
        let node = pick(rng, &[0, random_node, random_node, self.nodes - 1]);
        let has_graph = focus != Focus::CatchUp && rng.chance(if is_long { 0.6 } else { 0.2 });
        let effect = match rng.below(5) {
            _ if has_graph => self.draw_graph(rng),
            0 if focus != Focus::CatchUp => FaultEffect::Pause(node),
            0..3 => FaultEffect::Kill(Kill {
                nodes: vec![node],
                is_journal_lost: self.has_journals() && rng.chance(0.3),
                ..Kill::default()
            }),
            _ => self.cut_where("one", |a, b| a == node || b == node),
        };
        // Even a short outage makes a non-voter turn to other voters.
        let last = self.nodes - 1;
        if !is_long && last >= MAX_VOTERS && Rng::new(self.seed, "outage").chance(0.7) {
            return Some(self.cut_where("one", |a, b| a == last || b == last));
        }
        effect.has_effect().then_some(effect)
    }

    /// Builds up a large state over `time`, beginning at `start`. After `slow_from`, the links are
    /// too slow to transfer it within their timeouts.
    fn draw_bulk(&mut self, start: Instant, time: Duration, slow_from: Instant, rng: &mut Rng) {
        let bandwidth = Bandwidth {
            start: slow_from,
            ..Bandwidth::draw(rng)
        };
        self.bandwidth = Some(bandwidth);
        let bytes = bandwidth.bytes_per_second as usize;
        let (call, bytes) = if self.config.workload == Name::Kafka && rng.chance(0.5) {
            (Call::BulkKeys(BULK_VALUE_BYTES / BULK_KEY_BYTES), bytes / 3)
        } else {
            let seconds = 2 + rng.below(3) as usize;
            (Call::BulkValue(BULK_VALUE_BYTES), bytes * seconds)
        };
        let count = bytes.div_ceil(BULK_VALUE_BYTES) as u32;
        self.streams.push(Stream {
            start,
            interval: time / count,
            count,
            node: None,
            call,
        });
    }
}
