//! Tests of whole clusters: restarts, partitions, bursts, slow networks, idle clusters.
//!
//! They run in virtual time, so they are deterministic. Each test prints its measurements and their
//! bounds. The long ones are ignored by default:
//!
//! ```text
//! $ cargo test --bin testbed scenarios -- --include-ignored --nocapture
//! ```

mod claims;
mod deadline;
mod failover;
mod limits;
mod outages;
mod partitions;
mod reference;
mod restarts;
mod targets;
mod traffic;

use std::collections::BTreeMap;
use std::time::Duration;

use hubcast::config::Config;
use hubcast::event::{Event, Level};
use hubcast::interval_set::IntervalSet;
use hubcast::json::Json;
use hubcast::message::Message;
use hubcast::time::Instant;
use hubcast::workload::json_set::JsonBroadcast;

use crate::full_node::cluster::{self, Cluster, Next};
use crate::nodes::wire;
use crate::run::options::{Job, Options};
use crate::run::result::RunResult;
use crate::support::rng::Rng;
use crate::test_size::full_or_reduced;
use crate::tests::simulate;
use crate::workloads::quantile;
use crate::world::nemesis::FaultType;
use crate::world::network::{Distribution, Network};

const fn secs(seconds: u64) -> Duration {
    Duration::from_secs(seconds)
}

const fn ms(millis: u64) -> Duration {
    Duration::from_millis(millis)
}

/// Message counts by type, and the values they carry.
#[derive(Clone, Copy, Debug, Default)]
struct Count {
    deltas: u64,
    acks: u64,
    syncs: u64,
    values: u64,
}

impl Count {
    fn messages(&self) -> u64 {
        self.deltas + self.acks + self.syncs
    }
}

/// A network or client event in the cluster's queue.
enum TestEvent {
    /// A line arrives, as (source, destination, line).
    Line(usize, usize, Vec<u8>),
    /// A client sends the next value to this node.
    Value(usize),
}

/// A value that a client has sent.
struct Value {
    /// When the client sent it.
    start: Instant,
    /// For each node, whether the value has arrived there.
    arrivals: Vec<bool>,
    /// The time from the send to the latest arrival.
    spread_time: Duration,
}

/// A cluster on a simulated network that counts every message.
struct Scenario {
    cluster: Cluster<TestEvent>,
    network: Network,
    /// The traffic on each directed link, indexed by `source * nodes + destination`.
    counts: Vec<Count>,
    /// When the last message was sent.
    last_message: Instant,
    /// Every value sent so far: 0, 1, 2 and so on.
    all_values: IntervalSet,
    /// When each link carried its first delta, indexed like `counts`.
    first_deltas: Vec<Option<Instant>>,
    /// For each retransmission, the time since its link's first delta.
    retransmission_ages: Vec<Duration>,
    /// How many times a node raised its epoch because a neighbour had seen a higher one.
    raised_epochs: usize,
    /// Indexed by value.
    values: Vec<Value>,
    rng: Rng,
}

impl Scenario {
    /// Creates a cluster with the given mean latency.
    fn new(nodes: usize, latency: Duration, distribution: Distribution) -> Scenario {
        Scenario::build(nodes, latency, distribution, Config::default())
    }

    /// Creates a cluster with a constant latency of 100 ms.
    fn with_config(nodes: usize, config: Config) -> Scenario {
        Scenario::build(nodes, ms(100), Distribution::Constant, config)
    }

    fn build(nodes: usize, latency: Duration, dist: Distribution, config: Config) -> Scenario {
        let mut options = Options::new(Job::Efficient);
        (options.nodes.count, options.network.latency) = (nodes, latency);
        options.network.latency_dist = dist;
        let config = Config {
            log: Level::Debug,
            ..config
        };
        let mut test = Scenario {
            cluster: Cluster::new(nodes, &config),
            network: Network::new(options.nodes.count, options.network, options.seed),
            counts: vec![Count::default(); nodes * nodes],
            last_message: Instant::ZERO,
            first_deltas: vec![None; nodes * nodes],
            all_values: IntervalSet::new(),
            retransmission_ages: Vec::new(),
            raised_epochs: 0,
            values: Vec::new(),
            rng: Rng::new(options.seed, "load"),
        };
        test.cluster.init();
        test
    }

    /// Creates the standard cluster: 25 nodes with a constant latency of 100 ms.
    fn standard() -> Scenario {
        Scenario::new(25, ms(100), Distribution::Constant)
    }

    /// Restarts a killed node.
    fn start(&mut self, node: usize) {
        self.cluster.start(node);
        self.cluster.init_one(node);
    }

    /// Kills a node, and starts it again after `downtime`.
    fn restart(&mut self, node: usize, downtime: Duration) {
        self.cluster.kill(node, 0);
        self.run_for(downtime);
        self.start(node);
    }

    fn nodes(&self) -> usize {
        self.cluster.nodes().len()
    }

    fn now(&self) -> Instant {
        self.cluster.now()
    }

    /// Schedules `rate` values per second for a duration of `time`, each to a random one of
    /// `nodes`.
    fn add_load(&mut self, rate: u64, time: Duration, nodes: std::ops::Range<usize>) {
        let count = rate * time.as_micros() as u64 / 1_000_000;
        for step in 0..count {
            let at = self.now() + Duration::from_micros(step * 1_000_000 / rate);
            let node = nodes.start + self.rng.below(nodes.len() as u64) as usize;
            self.cluster.schedule(at, TestEvent::Value(node));
        }
    }

    /// Sends the next value to a node, unless it is down.
    fn send_value(&mut self, node: usize) {
        if !self.cluster.is_down(node) {
            let value = self.all_values.len() as i64;
            self.all_values.insert(value);
            let mut arrivals = vec![false; self.nodes()];
            arrivals[node] = true;
            self.values.push(Value {
                start: self.now(),
                arrivals,
                spread_time: Duration::ZERO,
            });
            self.cluster.deliver(node, &cluster::broadcast(node, value));
        }
    }

    fn step(&mut self) {
        let Some(step) = self.cluster.next() else {
            return;
        };
        let node = match step {
            Next::Event(TestEvent::Value(node)) => {
                self.send_value(node);
                node
            }
            Next::Event(TestEvent::Line(src, dest, line)) => {
                if !self.network.is_cut(src, dest) {
                    self.record_arrivals(dest, &line);
                    self.cluster.deliver(dest, &line);
                }
                dest
            }
            Next::Timer(node) => node,
            Next::Sent(node, line) => {
                self.send(node, line);
                node
            }
        };
        while let Some(event) = self.cluster.poll_event(node) {
            self.raised_epochs += usize::from(matches!(event, Event::EpochRaised { .. }));
            if let Event::Retransmitted { peer, .. } = event {
                let peer = wire::index(&peer).unwrap();
                let first = self.first_deltas[node * self.nodes() + peer];
                self.retransmission_ages.push(self.now() - first.unwrap());
            }
        }
    }

    /// Records the values that reach `dest` for the first time in this message.
    fn record_arrivals(&mut self, dest: usize, line: &[u8]) {
        let json = Json::parse(line).unwrap();
        let message = Message::read(&json).unwrap();
        let values = message.body.get("values").and_then(Json::as_array);
        for value in values.into_iter().flatten().filter_map(Json::as_int) {
            let now = self.cluster.now();
            let value = &mut self.values[value as usize];
            if !std::mem::replace(&mut value.arrivals[dest], true) {
                value.spread_time = now - value.start;
            }
        }
    }

    /// The longest any value took to reach all nodes.
    fn longest_spread_time(&self) -> Duration {
        self.values
            .iter()
            .map(|value| value.spread_time)
            .max()
            .unwrap_or_default()
    }

    /// Counts a node's message and puts it on the network.
    fn send(&mut self, src: usize, line: Vec<u8>) {
        let json = Json::parse(&line).unwrap();
        let message = Message::read(&json).unwrap();
        let Some(dest) = wire::index(message.dest) else {
            return;
        };
        let now = self.now();
        let pair = src * self.nodes() + dest;
        let count = &mut self.counts[pair];
        match message.kind().unwrap() {
            "delta" => {
                let values = message.body.get("values").and_then(Json::as_array);
                count.values += values.map_or(0, |values| values.len() as u64);
                count.deltas += 1;
                self.first_deltas[pair].get_or_insert(now);
            }
            "ack" => count.acks += 1,
            _ => count.syncs += 1,
        }
        self.last_message = now;
        for delay in self.network.send().into_iter().flatten() {
            self.cluster
                .schedule(now + delay, TestEvent::Line(src, dest, line.clone()));
        }
    }

    /// Runs until `until`, or until there are no more events.
    fn run(&mut self, until: Instant) {
        while self.cluster.due().is_some_and(|due| due <= until) {
            self.step();
        }
        self.cluster.advance_clock(until);
    }

    fn run_for(&mut self, time: Duration) {
        self.run(self.now() + time);
    }

    /// Runs until there are no more events, and fails if that takes over ten minutes.
    fn run_until_quiet(&mut self) {
        let limit = self.now() + secs(600);
        while self.cluster.due().is_some() {
            assert!(self.now() < limit, "the cluster should fall silent");
            self.step();
        }
    }

    /// Runs until there are no more events, and checks that every node has every value.
    #[track_caller]
    fn settle(&mut self) {
        self.run_until_quiet();
        assert_eq!(self.count_incomplete(), 0, "no node should miss a value");
    }

    /// Runs until every node has every value sent so far, and returns how long that took.
    fn converge(&mut self) -> Duration {
        self.run_until_complete(&self.all_nodes(), &self.all_values.clone())
    }

    /// Runs until each of `nodes` has all of `values`, and returns how long that took.
    fn run_until_complete(&mut self, nodes: &[usize], values: &IntervalSet) -> Duration {
        let start = self.now();
        while !nodes.iter().all(|&node| self.has_all(node, values)) {
            let is_stuck = self.cluster.due().is_none() || self.now() - start > secs(600);
            assert!(!is_stuck, "nodes {nodes:?} should get every value");
            self.step();
        }
        self.now() - start
    }

    fn has_all(&self, node: usize, values: &IntervalSet) -> bool {
        let held = self
            .cluster
            .node::<JsonBroadcast>(node)
            .workload()
            .integers();
        // The cheap length check usually settles it.
        held.len() >= values.len() && {
            let held: Vec<_> = held.ranges().collect();
            values.without(&held).is_empty()
        }
    }

    /// Counts the nodes that are missing a value.
    fn count_incomplete(&self) -> usize {
        (0..self.nodes())
            .filter(|&node| !self.has_all(node, &self.all_values))
            .count()
    }

    fn all_nodes(&self) -> Vec<usize> {
        (0..self.nodes()).collect()
    }

    /// Sums the traffic since [`Scenario::reset_counts`] over the (source, destination) pairs that
    /// `is_counted` accepts.
    fn count_sent(&self, is_counted: impl Fn(usize, usize) -> bool) -> Count {
        let nodes = self.nodes();
        let mut sum = Count::default();
        for (pair, count) in self.counts.iter().enumerate() {
            if is_counted(pair / nodes, pair % nodes) {
                sum.deltas += count.deltas;
                sum.acks += count.acks;
                sum.syncs += count.syncs;
                sum.values += count.values;
            }
        }
        sum
    }

    fn count_all_sent(&self) -> Count {
        self.count_sent(|_, _| true)
    }

    fn reset_counts(&mut self) {
        self.counts.fill(Count::default());
    }
}

/// An idle cluster after ten seconds at 50 values per second.
fn after_load() -> Scenario {
    let mut test = Scenario::standard();
    test.add_load(50, secs(10), 0..25);
    test.settle();
    test
}

const LEAF: usize = 7;
const HUB: usize = 0;

/// Runs in virtual time, and deletes the run's files afterwards.
fn run_without_loss(options: &Options) -> RunResult {
    let result = simulate(options, crate::explain::ExplainedRun::new).result;
    let seed = options.seed;
    assert_eq!(result.verdict.lost, [], "values were lost with seed {seed}");
    result
}
