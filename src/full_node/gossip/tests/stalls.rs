//! A stall must not lengthen later batches, while a slow network must.

use super::cluster::GossipCluster;
use super::*;

const NODES: usize = 5;

/// Gives the leaves these items in turn, `gap` apart. Returns how many messages the nodes sent.
fn load(cluster: &mut GossipCluster, items: std::ops::Range<u32>, gap: Duration) -> usize {
    let before = cluster.sent;
    for item in items {
        cluster.broadcast(1 + item as usize % (NODES - 1), item);
        cluster.run(gap);
    }
    cluster.sent - before
}

#[test]
fn values_meet_the_target_again_after_a_stall() {
    let target = Config::default().latency_target;
    for (latency, delay) in [(100, 300), (100, 800), (150, 800), (100, 3000)] {
        for start in 0..20 {
            let mut cluster = GossipCluster::with_latency(NODES, latency);
            load(&mut cluster, 0..start, ms(300));

            cluster.latency += delay;
            load(&mut cluster, 100..101, ms(300));
            cluster.latency = latency;
            cluster.run(ms(delay as u64));
            load(&mut cluster, 200..202, ms(1500));

            for item in 300..310 {
                load(&mut cluster, item..item + 1, target);
                assert!(
                    cluster.held().all(|(_, held)| held.contains(&item)),
                    "{item} is late: latency {latency} ms, {delay} ms more after {start} items"
                );
            }
        }
    }
}

#[test]
fn a_network_that_slows_for_good_gets_long_batches() {
    let messages = |first_latency| {
        let mut cluster = GossipCluster::with_latency(NODES, first_latency);
        load(&mut cluster, 0..100, ms(20));
        cluster.latency = 400;
        load(&mut cluster, 100..600, ms(20));
        load(&mut cluster, 600..1000, ms(20))
    };

    let (once_fast, always_slow) = (messages(190), messages(400));
    assert!(
        once_fast <= always_slow * 11 / 10,
        "expected about {always_slow} messages, got {once_fast}"
    );
}
