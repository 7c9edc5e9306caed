//! On a jittery network that drops nothing, every timeout and retransmission is a false alarm.

use super::cluster::{GossipCluster, Packet};
use super::*;
use crate::test_random::Random;

const NODES: usize = 25;

/// Links that each learn the jitter on their own raise 30 or more false alarms.
const MAX_ALARMS: usize = 12;

/// Sends ten items a second for ten seconds, and returns the messages of the last seven seconds.
/// At this load, a link gets less than one round-trip sample a second.
fn light_load(seed: u64) -> Vec<Packet> {
    let mut cluster = GossipCluster::with_jitter(NODES, 250, seed);
    let mut random = Random::new(seed);
    let mut packets = Vec::new();
    for item in 0..100 {
        cluster.broadcast(random.below(NODES), item);
        packets.extend(cluster.run(ms(100)));
    }

    packets.retain(|packet| packet.sent_at >= Instant::from_millis(3000));
    packets
}

/// Counts the matching messages in the runs with seeds 1 to 8.
fn count(is_alarm: impl Fn(&Packet) -> bool) -> usize {
    (1..=8).flat_map(light_load).filter(is_alarm).count()
}

#[test]
fn a_hub_seldom_mistakes_a_slow_ack_for_a_fault() {
    let probes = count(|packet| packet.src == 0 && packet.segment.probe);
    assert!(
        probes <= MAX_ALARMS,
        "the hub sent {probes} probes in eight runs"
    );
}

#[test]
fn a_leaf_seldom_mistakes_a_slow_delta_for_a_loss() {
    let late = count(|packet| packet.dest == 0 && packet.segment.waited == WAITED_IF_LATE);
    assert!(
        late <= MAX_ALARMS,
        "the leaves retransmitted {late} times in eight runs"
    );
}
