//! Catching up on a lossless network with limited bandwidth.

use super::JsonBroadcast;
use super::network::{Network, ms};
use crate::json::Json;
use crate::workload_name::Name;

/// A state to transfer, and the links that carry it.
#[derive(Clone, Copy, Debug)]
struct Case {
    workload: Name,
    items: usize,
    item_bytes: usize,
    bytes_per_second: u64,
    latency_ms: u64,
    is_shared: bool,
}

const SLOW: Case = Case {
    workload: Name::Txn,
    items: 400,
    item_bytes: 5000,
    bytes_per_second: 100_000,
    latency_ms: 2,
    is_shared: false,
};

/// Runs until the cluster is quiet and every node has `items` items. Returns the bytes sent.
fn settle(network: &mut Network, items: usize) -> f64 {
    let quiet = (0..3600).find(|_| {
        network.run(ms(1000));
        network.is_quiet()
    });
    assert!(quiet.is_some(), "the network should fall silent");
    for node in &network.nodes {
        assert_eq!(node.items(), items as u64);
    }
    network.bytes.iter_mut().map(std::mem::take).sum::<usize>() as f64
}

impl Case {
    fn cluster(self, nodes: usize) -> Network {
        let mut network = Network::new(self.workload, nodes, ms(self.latency_ms));
        network.is_shared = self.is_shared;
        settle(&mut network, 0);
        network
    }

    fn write(self, network: &mut Network, node: usize) {
        let keys = node * self.items..(node + 1) * self.items;
        network.write_all(node, keys, self.item_bytes);
    }

    /// A cluster where `node` has just lost its state and the links have just slowed down. Also
    /// returns the wire size of one copy of the state, in bytes.
    fn after_restart(self, nodes: usize, node: usize) -> (Network, f64) {
        let mut network = self.cluster(nodes);
        self.write(&mut network, 0);
        let copy = settle(&mut network, self.items) / (nodes - 1) as f64;
        network.bandwidth = Some(self.bytes_per_second);
        network.restart(node);
        (network, copy)
    }

    /// How many copies of the state are sent when a leaf restarts, when the hub restarts, and when
    /// both ends of a link send a full state at once.
    fn copies_sent(self) -> [f64; 3] {
        let (mut leaf, copy) = self.after_restart(4, 2);
        let (mut hub, _) = self.after_restart(4, 0);
        let mut both = self.cluster(2);
        both.bandwidth = Some(self.bytes_per_second);
        (0..2).for_each(|node| self.write(&mut both, node));
        [
            settle(&mut leaf, self.items) / copy,
            settle(&mut hub, self.items) / copy,
            settle(&mut both, 2 * self.items) / (2.0 * copy),
        ]
    }
}

#[test]
fn state_is_sent_roughly_once_over_a_slow_link() {
    let copies = Case { items: 100, ..SLOW }.copies_sent();
    assert!(
        copies.iter().all(|copies| *copies <= 1.5),
        "expected at most 1.5 copies of the state in each scenario, got {copies:?}"
    );
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn items_are_sent_about_once_at_any_size_and_speed() {
    let mut worst = 0.0_f64;
    for (workload, items, item_bytes) in [
        (Name::Broadcast, 50_000, 0),
        (Name::Txn, 20_000, 10),
        (Name::Txn, 1000, 5000),
        (Name::Txn, 6, 900_000),
    ] {
        for (bytes_per_second, latency_ms, is_shared) in [
            (100_000, 2, true),
            (100_000, 200, false),
            (1_000_000, 2, false),
            (1_000_000, 200, true),
            (10_000_000, 200, false),
        ] {
            let case = Case {
                workload,
                items,
                item_bytes,
                bytes_per_second,
                latency_ms,
                is_shared,
            };
            let copies = case.copies_sent();
            println!("{copies:.2?} {case:?}");
            worst = copies.into_iter().fold(worst, f64::max);
        }
    }
    assert!(worst <= 1.5, "expected at most 1.5 copies, got {worst}");
}

#[test]
fn small_segments_are_merged_once_the_window_is_full() {
    let mut network = SLOW.cluster(2);
    network.bandwidth = Some(SLOW.bytes_per_second);
    // A leaf with no flush schedule yet sends each write immediately.
    for key in 0..5000 {
        network.write(1, key, 10);
    }
    settle(&mut network, 5000);
    let sent = network.messages;
    assert!(sent < 1500, "expected under 1500 messages, got {sent}");
}

#[test]
fn a_new_write_overtakes_a_backlog() {
    let (mut network, _) = SLOW.after_restart(2, 1);
    network.run(ms(4000));
    network.write(0, 777, 1);
    network.run(ms(2000));
    let read = network.request(1, r#""type":"txn","txn":[["r",777,null]]"#);
    let expected = Json::parse(br#"[["r",777,"x"]]"#).ok();
    let reply = network.reply(read).unwrap();
    assert_eq!(reply.body.get("txn"), expected.as_ref());
    assert!(
        network.nodes[1].items() < 200,
        "the new write should arrive before half of the backlog"
    );
    settle(&mut network, 401);
}

#[test]
fn high_latency_is_measured_despite_timeouts() {
    let mut network = Network::new(Name::Broadcast, 3, ms(1500));
    network.write(1, 0, 0);
    settle(&mut network, 1);
    for node in 0..3 {
        let link = network.node::<JsonBroadcast>(node).links().next();
        assert_eq!(link.unwrap().1.round_trip().smoothed(), ms(3000));
    }
}
