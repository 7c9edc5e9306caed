//! Draws the plan of a [steady run](Plan::is_steady).
//!
//! ```text
//! | warm-up | window | fault: settle, window | settle | window | last replies | heal
//! ```
//!
//! The load consists of [streams](Stream). The nodes get time to *settle* when the fault starts and
//! when it ends. At the time `heal`, the checks look back at the *windows*, each with several
//! requests for every node.
//!
//! A run has one *focus*: that the nodes make progress, that a node catches up after the fault at a
//! modest cost, or that overloaded nodes keep their memory use bounded.

use std::time::Duration;

use hubcast::consensus::MAX_VOTERS;
use hubcast::time::Instant;
use hubcast::workload_name::Name;

use super::draw::{draw_ms, pick};
use super::load::{BULK_KEY_BYTES, Call, Stream};
use super::time_limits::CLIENT_TIMEOUT;
use super::{Bandwidth, Fault, FaultEffect, Kill, Plan, Request};
use crate::support::rng::Rng;
use crate::world::network::{Distribution, NetworkConfig};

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

/// A network with this latency or more counts as slow.
const SLOW_LATENCY: Duration = Duration::from_millis(300);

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

/// Draws the network's latency. It is usually low, and always so if the bandwidth is what matters.
fn draw_latency(focus: Focus, rng: &mut Rng) -> Duration {
    let drawn = rng.below(10);
    if focus == Focus::CatchUp {
        return draw_ms(rng, 1, 20);
    }
    match drawn {
        0..6 => draw_ms(rng, 1, 35),
        6..8 => draw_ms(rng, 35, 134),
        8 => draw_ms(rng, 300, 1500),
        _ => Duration::from_millis(1500),
    }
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

        let focus = self.draw_focus(rng);
        self.draw_steady_nodes(focus, rng);
        self.draw_steady_network(focus, rng);
        self.draw_steady_load(focus, rng);
        match focus {
            Focus::Overload => self.draw_tight_limits(rng),
            Focus::Progress | Focus::CatchUp => self.draw_sufficient_limits(),
        }
        true
    }

    /// Draws what the run tests. Progress is tested only with a replicated log, and counters are
    /// only overloaded.
    fn draw_focus(&self, rng: &mut Rng) -> Focus {
        let drawn = rng.below(10);
        if self.traits().is_counter {
            return Focus::Overload;
        }
        match drawn {
            0..5 if self.has_replicated_log() => Focus::Progress,
            0..2 | 5..7 => Focus::CatchUp,
            _ => Focus::Overload,
        }
    }

    /// Draws the number of nodes and hubs, and caps the latency target.
    fn draw_steady_nodes(&mut self, focus: Focus, rng: &mut Rng) {
        self.nodes = match focus {
            Focus::Progress => pick(rng, &[2, 3, 4, 5, 5, 6, 7, 7, 9, 12]),
            Focus::CatchUp => pick(rng, &[2, 3, 3, 5, 6]),
            Focus::Overload => pick(rng, &[1, 2, 3, 3, 4, 5, 7]),
        };
        let has_hubs = focus != Focus::CatchUp && self.nodes > 5 && rng.chance(0.5);
        self.config.hubs = has_hubs.then(|| 2 + rng.below(self.nodes as u64 / 2) as usize);
        self.config.latency_target = self.config.latency_target.min(Duration::from_millis(400));
    }

    /// Draws a network that drops nothing. A slow one also shrinks the cluster.
    fn draw_steady_network(&mut self, focus: Focus, rng: &mut Rng) {
        let latency = draw_latency(focus, rng);
        self.network = NetworkConfig {
            latency,
            ..NetworkConfig::default()
        };
        self.reorder = 0.0;

        let is_slow = latency >= SLOW_LATENCY;
        if is_slow {
            // These runs are long, and every voter retransmits its messages many times.
            self.nodes = self.nodes.min(pick(rng, &[3, 3, 6]));
            self.config.hubs = self.config.hubs.filter(|&hubs| hubs < self.nodes);
        }

        // Jitter reorders messages. That matters most to non-voters, whose requests travel one by
        // one.
        let has_non_voters = self.nodes > MAX_VOTERS;
        let jitter_chance = if has_non_voters { 0.5 } else { 0.3 };
        if focus != Focus::CatchUp && !is_slow && rng.chance(jitter_chance) {
            self.network.latency_dist = Distribution::Uniform;
        }
    }

    /// Adds the fault, and the requests that arrive before, during and after it. Sets `heal` to
    /// when the last request has had time for its reply.
    fn draw_steady_load(&mut self, focus: Focus, rng: &mut Rng) {
        let is_fault_long = focus == Focus::CatchUp || rng.chance(0.7);
        let timeline = self.draw_timeline(is_fault_long, rng);
        if let Some(effect) = self.draw_steady_fault(focus, is_fault_long, rng) {
            self.faults.push(Fault {
                start: timeline.fault_start,
                end: timeline.fault_end,
                effect,
            });
        }

        let write = self.draw_write(focus, rng);
        if focus == Focus::CatchUp {
            self.draw_large_catch_up(&timeline, rng);
        }

        // The time to settle depends on the bandwidth, which a large catch-up has just limited.
        let load_end = timeline.fault_end + self.settle_time() + timeline.window;
        self.heal = load_end + CLIENT_TIMEOUT;

        // The main stream sends `write` to every node in turn. Those below go to one node each.
        self.add_main_stream(timeline.gap, load_end, write);
        if focus != Focus::CatchUp {
            self.draw_extra_streams(&timeline, write, rng);
        }
        if focus == Focus::Overload {
            self.draw_overload_streams(&timeline, load_end, write, rng);
        }

        // The workload's checker does not see the streams, so it gets requests of its own. It
        // cannot check a counter, whose sum the streams change.
        if !self.traits().is_counter {
            self.draw_checked_requests(load_end, rng);
        }
    }

    /// Draws the request that the streams use to write.
    fn draw_write(&self, focus: Focus, rng: &mut Rng) -> Call {
        let bytes = match focus {
            Focus::CatchUp => 10,
            Focus::Overload if self.traits().has_registers => pick(rng, &[10, 2000, 8000]),
            _ => pick(rng, &[10, 10, 500]),
        };

        // An extreme delta can max out a counter, which then rejects ordinary deltas too.
        if self.traits().is_counter {
            Call::Edge
        } else {
            Call::Write(bytes)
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

    /// May add two short streams before the fault, each to a single node: one of writes that
    /// overlap, and one of requests with extreme integers.
    fn draw_extra_streams(&mut self, timeline: &Timeline, write: Call, rng: &mut Rng) {
        if rng.chance(0.6) || self.has_jitter() {
            let interval = self.overlapping_interval(timeline);
            self.draw_stream(90, write, timeline.warmed_up, interval, rng);
        }

        if rng.chance(0.5) {
            let count = 2 * WINDOW_REQUESTS;
            self.draw_stream(count, Call::Edge, Instant::ZERO, timeline.gap / 2, rng);
        }
    }

    /// Adds short streams that overload a single node each.
    fn draw_overload_streams(
        &mut self,
        timeline: &Timeline,
        load_end: Instant,
        write: Call,
        rng: &mut Rng,
    ) {
        // Writes in the middle of the fault, when they may pile up in the node's queues. They
        // overlap: each is sent before the reply to the previous one can arrive.
        let fault_length = timeline.fault_end - timeline.fault_start;
        let start = timeline.fault_start + fault_length / 2;
        self.draw_stream(100, write, start, self.overlapping_interval(timeline), rng);

        // Many reads that arrive all at once.
        if rng.chance(0.5) {
            self.draw_stream(100, Call::Read, timeline.warmed_up, Duration::ZERO, rng);
        }

        // One transaction whose reply would exceed the maximum length of a message.
        let has_transactions = self.entry().consistency.is_some();
        if has_transactions && rng.chance(0.15) {
            self.draw_stream(1, Call::HugeRead, load_end, Duration::ZERO, rng);
        }
    }

    /// Adds a stream of `count` calls to a random node. That is usually the last, which is the most
    /// likely to be a non-voter.
    fn draw_stream(
        &mut self,
        count: u32,
        call: Call,
        start: Instant,
        interval: Duration,
        rng: &mut Rng,
    ) {
        let random_node = self.draw_node(rng);
        let last = self.nodes - 1;
        self.streams.push(Stream {
            start,
            interval,
            count,
            node: Some(pick(rng, &[random_node, last, last])),
            call,
        });
    }

    fn has_jitter(&self) -> bool {
        self.network.latency_dist != Distribution::Constant
    }

    /// An interval so short that each request is sent before the previous reply can arrive. With
    /// jitter the requests are even closer together, so that many overtake each other.
    fn overlapping_interval(&self, timeline: &Timeline) -> Duration {
        let interval = self.network.latency.min(timeline.window / 100);
        if self.has_jitter() {
            interval / 4
        } else {
            interval
        }
    }

    /// Lets the workload's own clients take part too, so that its checker has a history.
    fn draw_checked_requests(&mut self, load_end: Instant, rng: &mut Rng) {
        for value in 0..30 {
            let time = Instant::from_micros(rng.below(load_end.as_micros()));
            let node = self.draw_node(rng);
            self.requests.push(Request { time, node, value });
        }
        self.requests.sort_by_key(|request| request.time);
    }

    /// Draws a partial partition, or a fault that pauses, kills or isolates one node. Returns
    /// `None` if the partition cuts nothing.
    fn draw_steady_fault(&self, focus: Focus, is_long: bool, rng: &mut Rng) -> Option<FaultEffect> {
        let last = self.nodes - 1;
        let random_node = self.draw_node(rng);
        let node = pick(rng, &[0, random_node, random_node, last]);

        let graph_chance = if is_long { 0.6 } else { 0.2 };
        let has_graph = focus != Focus::CatchUp && rng.chance(graph_chance);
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
        if !is_long && last >= MAX_VOTERS && Rng::new(self.seed, "outage").chance(0.7) {
            return Some(self.cut_where("one", |a, b| a == last || b == last));
        }
        effect.has_effect().then_some(effect)
    }

    /// Makes it expensive for a node to catch up after the fault. Adds a stream of
    /// [bulk](Call::is_bulk) writes that lasts half a window, either before the fault or during it.
    /// Also limits the bandwidth from the end of the fault on, so that the written state is slow to
    /// transfer.
    fn draw_large_catch_up(&mut self, timeline: &Timeline, rng: &mut Rng) {
        let settled = timeline.fault_start + self.settle_time();
        let start = pick(rng, &[timeline.warmed_up, settled]);

        let bandwidth = Bandwidth {
            start: timeline.fault_end,
            ..Bandwidth::draw(rng)
        };
        self.bandwidth = Some(bandwidth);

        // The state is either many keys, which a link carries in a third of a second, or long
        // values, which take it two to four seconds. Each request adds about `BULK_VALUE_BYTES`.
        let rate = bandwidth.bytes_per_second as usize;
        let (call, state_bytes) = if self.traits().has_key_digests && rng.chance(0.5) {
            let keys_per_request = BULK_VALUE_BYTES / BULK_KEY_BYTES;
            (Call::BulkKeys(keys_per_request), rate / 3)
        } else {
            let seconds = 2 + rng.below(3) as usize;
            (Call::BulkValue(BULK_VALUE_BYTES), rate * seconds)
        };

        let count = state_bytes.div_ceil(BULK_VALUE_BYTES) as u32;
        self.streams.push(Stream {
            start,
            interval: timeline.window / 2 / count,
            count,
            node: None,
            call,
        });
    }
}
