//! Clusters on a lossless network with limited bandwidth.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use crate::config::Config;
use crate::limits::Limits;
use crate::node::{AnyNode, create_node_with_limits};
use crate::time::Instant;
use crate::workload::Name;

#[derive(Clone, Copy, Debug)]
struct Network {
    bytes_per_second: u64,
    latency: Duration,
    /// Whether all links to a node share the bandwidth.
    is_shared: bool,
}

/// What the clients write.
#[derive(Clone, Copy, Debug)]
enum Load {
    /// Consecutive integers of 18 digits.
    Integers,
    /// Registers with values of this many bytes.
    Registers(usize),
}

struct Cluster {
    nodes: Vec<Box<dyn AnyNode>>,
    load: Load,
    network: Network,
    now: Instant,
    /// The receivers and lines in transit, by arrival time and sequence number.
    in_transit: BTreeMap<(Instant, u64), (usize, Vec<u8>)>,
    /// When the queue from a sender (`None` if shared) to a receiver is empty.
    busy_until: BTreeMap<(Option<usize>, usize), Instant>,
    bytes_sent: u64,
}

impl Cluster {
    fn new(size: usize, load: Load, network: Network) -> Cluster {
        let mut cluster = Cluster {
            nodes: Vec::new(),
            load,
            network,
            now: Instant::from_millis(1),
            in_transit: BTreeMap::new(),
            busy_until: BTreeMap::new(),
            bytes_sent: 0,
        };
        cluster.nodes = (0..size).map(|id| cluster.start(id, size)).collect();
        cluster
    }

    fn start(&self, id: usize, size: usize) -> Box<dyn AnyNode> {
        let config = Config {
            workload: match self.load {
                Load::Integers => Name::Broadcast,
                Load::Registers(_) => Name::Txn,
            },
            epoch: self.now.as_micros(),
            ..Config::default()
        };
        let mut node = create_node_with_limits(config, Limits::default());
        let ids: Vec<_> = (0..size).map(|id| format!("n{id}")).collect();
        let init = format!(r#""type":"init","node_id":"n{id}","node_ids":{ids:?}"#);
        node.handle_line(self.now, request(id, &init).as_bytes());
        node
    }

    fn write(&mut self, id: usize, keys: Range<u64>) {
        for key in keys {
            let body = match self.load {
                Load::Integers => {
                    format!(r#""type":"broadcast","message":{}"#, (1 << 58) + key)
                }
                Load::Registers(bytes) => {
                    format!(
                        r#""type":"txn","txn":[["w",{key},"{}"]]"#,
                        "x".repeat(bytes)
                    )
                }
            };
            self.nodes[id].handle_line(self.now, request(id, &body).as_bytes());
        }
        self.end_turn(id);
    }

    fn end_turn(&mut self, id: usize) {
        self.nodes[id].end_turn(self.now);
        let mut out = Vec::new();
        while self.nodes[id].poll_transmit(&mut out) {}
        while self.nodes[id].poll_event().is_some() {}
        for line in String::from_utf8(out).expect("UTF-8").lines() {
            let dest = line.split('"').nth(7).expect("an envelope");
            let Some(to) = dest.strip_prefix('n').and_then(|to| to.parse().ok()) else {
                continue;
            };
            let (network, bytes) = (self.network, line.len() as u64);
            let queue = ((!network.is_shared).then_some(id), to);
            let busy_until = self.busy_until.entry(queue).or_insert(self.now);
            let transfer = Duration::from_micros(bytes * 1_000_000 / network.bytes_per_second);
            *busy_until = self.now.max(*busy_until) + transfer;
            self.bytes_sent += bytes;
            let key = (*busy_until + network.latency, self.bytes_sent);
            self.in_transit.insert(key, (to, line.into()));
        }
    }

    /// Handles the next message or timer. Returns false if there is none.
    fn step(&mut self) -> bool {
        let timers = self.nodes.iter().enumerate();
        let timers = timers.filter_map(|(id, node)| Some((node.poll_timeout()?, id)));
        let arrival = self.in_transit.keys().next().map(|(at, _)| *at);
        let timer = timers.filter(|(at, _)| arrival.is_none_or(|arrival| *at < arrival));
        if let Some((at, id)) = timer.min() {
            self.now = self.now.max(at);
            self.end_turn(id);
        } else if let Some(((at, _), (id, line))) = self.in_transit.pop_first() {
            self.now = at;
            self.nodes[id].handle_line(at, &line);
            self.end_turn(id);
        } else {
            return false;
        }
        assert!(self.now < Instant::from_millis(3_600_000), "never quiet");
        true
    }

    /// Runs until the cluster is quiet, and checks that every node has `items` items.
    fn settle(&mut self, items: u64) {
        while self.step() {}
        assert!(self.nodes.iter().all(|node| node.items() == items));
    }
}

fn request(id: usize, body: &str) -> String {
    format!(r#"{{"src":"c1","dest":"n{id}","body":{{"msg_id":1,{body}}}}}"#)
}

const FAST: Network = Network {
    bytes_per_second: 1 << 40,
    latency: Duration::from_millis(2),
    is_shared: false,
};

const SLOW: Network = Network {
    bytes_per_second: 100_000,
    ..FAST
};

/// A cluster with `count` items, in which node `id` has just restarted without them. Also returns
/// the bytes that one copy of the items takes on a fast link.
fn after_restart(
    size: usize,
    id: usize,
    load: Load,
    count: u64,
    network: Network,
) -> (Cluster, u64) {
    let fast = Network {
        latency: network.latency,
        ..FAST
    };
    let mut cluster = Cluster::new(size, load, fast);
    cluster.settle(0);
    cluster.write(0, 0..count);
    cluster.settle(count);
    let copy = std::mem::take(&mut cluster.bytes_sent) / (size as u64 - 1);
    cluster.network = network;
    cluster.nodes[id] = cluster.start(id, size);
    (cluster, copy)
}

/// How many times over the state is sent when a leaf or the hub restarts, and when both ends of a
/// link send as much at once.
fn copies_sent(load: Load, count: u64, network: Network) -> [f64; 3] {
    let [leaf, hub] = [2, 0].map(|id| {
        let (mut cluster, copy) = after_restart(4, id, load, count, network);
        cluster.settle(count);
        (cluster.bytes_sent as f64, copy as f64)
    });
    let mut cluster = Cluster::new(2, load, network);
    cluster.settle(0);
    cluster.write(0, 0..count);
    cluster.write(1, count..2 * count);
    cluster.settle(2 * count);
    let both = (cluster.bytes_sent as f64, 2.0 * leaf.1);
    [leaf, hub, both].map(|(sent, needed)| sent / needed)
}

#[test]
fn a_slow_link_carries_the_state_about_once() {
    let copies = copies_sent(Load::Registers(5000), 200, SLOW);
    assert!(copies.iter().all(|copies| *copies <= 1.5), "{copies:?}");
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn links_of_any_speed_carry_items_of_any_size_about_once() {
    let loads = [
        (Load::Integers, 200_000),
        (Load::Registers(10), 20_000),
        (Load::Registers(5000), 1000),
        (Load::Registers(900_000), 6),
    ];
    let mut worst = 0.0_f64;
    for (load, count) in loads {
        for (bytes_per_second, millis, is_shared) in [
            (100_000, 2, true),
            (100_000, 200, false),
            (1_000_000, 2, false),
            (1_000_000, 200, true),
            (10_000_000, 200, false),
        ] {
            let network = Network {
                bytes_per_second,
                latency: Duration::from_millis(millis),
                is_shared,
            };
            let copies = copies_sent(load, count, network);
            println!("{copies:.2?} {load:?} {network:?}");
            worst = copies.into_iter().fold(worst, f64::max);
        }
    }
    assert!(worst <= 1.5, "{worst}");
}

#[test]
fn a_new_write_overtakes_a_backlog() {
    let (mut cluster, _) = after_restart(2, 1, Load::Registers(5000), 400, SLOW);
    while cluster.nodes[1].items() < 50 {
        assert!(cluster.step());
    }
    cluster.write(0, 777_777..777_778);
    let has_write = |line: &[u8]| String::from_utf8_lossy(line).contains("[[777777,");
    let written_at = cluster.now;
    let arrives_at = loop {
        let mut in_transit = cluster.in_transit.iter();
        if let Some(((at, _), _)) = in_transit.find(|(_, (_, line))| has_write(line)) {
            break *at;
        }
        assert!(cluster.step());
    };
    let delay = arrives_at - written_at;
    assert!(delay < Duration::from_secs(2), "{delay:?} of 17 s");
    cluster.settle(401);
}

#[test]
fn a_network_with_long_latency_is_measured_although_links_time_out() {
    let network = Network {
        latency: Duration::from_millis(1500),
        ..FAST
    };
    let mut cluster = Cluster::new(3, Load::Integers, network);
    cluster.write(1, 0..1);
    cluster.settle(1);
    for node in &cluster.nodes {
        let node = node
            .as_any()
            .downcast_ref::<super::Node<super::Broadcast>>();
        let (_, link) = node
            .expect("a broadcast node")
            .links()
            .next()
            .expect("a link");
        assert_eq!(link.round_trip().smoothed(), 2 * network.latency);
    }
}
