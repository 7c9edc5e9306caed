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

/// The phases of a steady run, as in the module's diagram.
struct Timeline {
    /// The time between two of the main stream's requests to the same node.
    gap: Duration,
    window: Duration,
    warmed_up: Instant,
    fault_start: Instant,
    fault_end: Instant,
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
        let is_long = focus == Focus::CatchUp || rng.chance(0.7);
        let timeline = self.draw_timeline(is_long, rng);
        if let Some(effect) = self.draw_steady_fault(focus, is_long, rng) {
            self.faults.push(Fault {
                start: timeline.fault_start,
                end: timeline.fault_end,
                effect,
            });
        }

        let size = match (focus, self.config.workload) {
            (Focus::CatchUp, _) => 10,
            (Focus::Overload, Name::LinKv | Name::Txn) => pick(rng, &[10, 2000, 8000]),
            _ => pick(rng, &[10, 10, 500]),
        };
        if focus == Focus::CatchUp {
            // The large state is written either before the fault or during it.
            let settled = timeline.fault_start + self.settle_time();
            let bulk_start = pick(rng, &[timeline.warmed_up, settled]);
            self.draw_bulk(bulk_start, timeline.window / 2, timeline.fault_end, rng);
        }

        // Only now is the bandwidth known, on which the time to settle depends.
        let load_end = timeline.fault_end + self.settle_time() + timeline.window;
        self.heal = load_end + CLIENT_TIMEOUT;

        // An extreme delta can max out a counter, which then rejects ordinary deltas too.
        let write = if self.is_counter() {
            Call::Edge
        } else {
            Call::Write(size)
        };
        self.add_main_stream(timeline.gap, load_end, write);
        if focus != Focus::CatchUp {
            self.draw_extra_streams(focus, &timeline, load_end, write, rng);
        }
        if !self.is_counter() {
            self.draw_checked_requests(load_end, rng);
        }
    }

    /// Draws the phases. A long fault lasts until the nodes have settled, and a window more.
    fn draw_timeline(&self, is_long: bool, rng: &mut Rng) -> Timeline {
        let gap = Duration::from_secs(1) + self.max_latency() * 4;
        let window = gap * WINDOW_REQUESTS;
        let warmed_up = self.warm_up_end();

        let fault_start = warmed_up + window;
        let fault_end = if is_long {
            fault_start + self.settle_time() + window
        } else {
            fault_start + Duration::from_millis(100 + rng.below(3000))
        };
        Timeline {
            gap,
            window,
            warmed_up,
            fault_start,
            fault_end,
        }
    }

    /// Adds the stream that sends each node a `write` every `gap`.
    fn add_main_stream(&mut self, gap: Duration, load_end: Instant, write: Call) {
        let interval = gap / self.nodes as u32;
        self.streams.push(Stream {
            start: Instant::ZERO,
            interval,
            count: (load_end - Instant::ZERO).div_duration_f64(interval) as u32,
            node: None,
            call: write,
        });
    }

    /// Draws short streams that each go to a single node.
    fn draw_extra_streams(
        &mut self,
        focus: Focus,
        timeline: &Timeline,
        load_end: Instant,
        write: Call,
        rng: &mut Rng,
    ) {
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
        let spacing = self.network.latency.min(timeline.window / 100);
        let overlap = if has_jitter { spacing / 4 } else { spacing };
        if rng.chance(0.6) || has_jitter {
            add(rng, timeline.warmed_up, overlap, 90, write);
        }

        if rng.chance(0.5) {
            let interval = timeline.gap / 2;
            add(
                rng,
                Instant::ZERO,
                interval,
                2 * WINDOW_REQUESTS,
                Call::Edge,
            );
        }

        if focus == Focus::Overload {
            let mid_fault = timeline.fault_start + (timeline.fault_end - timeline.fault_start) / 2;
            add(rng, mid_fault, overlap, 100, write);
            if rng.chance(0.5) {
                add(rng, timeline.warmed_up, Duration::ZERO, 100, Call::Read);
            }
            if matches!(self.config.workload, Name::Txn | Name::TxnListAppend) && rng.chance(0.15) {
                add(rng, load_end, Duration::ZERO, 1, Call::HugeRead);
            }
        }
    }

    /// Lets the workload's own clients take part too, so that its checker has a history.
    fn draw_checked_requests(&mut self, load_end: Instant, rng: &mut Rng) {
        for value in 0..30 {
            let time = Instant::from_micros(rng.below(load_end.as_micros()));
            let node = rng.below(self.nodes as u64) as usize;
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
