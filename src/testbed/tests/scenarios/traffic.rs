//! Message counts for bursts, slow networks and idle clusters.

use super::*;

/// Sends a leaf 100,000 values at once. Returns the number of values transmitted, and the time to
/// converge.
fn run_burst(distribution: Distribution) -> (u64, Duration) {
    let mut test = Scenario::new(25, ms(100), distribution);
    for _ in 0..100_000 {
        test.send_value(LEAF);
    }
    let time = test.converge();
    test.run_until_quiet();
    (test.count_all_sent().values, time)
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn reordering_adds_little_to_the_cost_of_a_burst() {
    let (min, constant) = run_burst(Distribution::Constant);
    let (sent, time) = run_burst(Distribution::Uniform);
    let ratio = sent as f64 / min as f64;
    println!(
        "constant latency: {min} values in {constant:?}; uniform latency: {sent} values in \
         {time:?}, {ratio:.3} times as many (bound 1.1) in {:.2} times the time (bound 2)",
        time.as_secs_f64() / constant.as_secs_f64()
    );
    assert_eq!(min, 24 * 100_000);
    assert!(ratio <= 1.1 && time <= constant * 2);
}

/// The last value's delay depends on a few draws of the latency, so it varies by seconds.
#[test]
#[ignore = "slow: ./run.sh test-long"]
fn heavy_load_with_2_s_of_jitter_needs_few_retransmissions() {
    let mut test = Scenario::new(25, secs(1), Distribution::Uniform);
    test.add_load(10_000, secs(10), 1..25);
    test.run_for(secs(10));
    let total = test.all_values.len();
    let time = test.converge();
    test.run_until_quiet();
    let needed = 24 * total;
    let sent = test.count_all_sent();
    let ratio = sent.values as f64 / needed as f64;
    println!(
        "10 000 values a second, latency 0 to 2 s: {} values sent, {needed} needed, ratio \
         {ratio:.3} (bound 1.3); all nodes have all values {time:?} after the load (bound 10 s); \
         {sent:?}",
        sent.values
    );
    assert!(ratio <= 1.3 && time <= secs(10));
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn constant_latency_never_causes_retransmissions() {
    let mut failed = Vec::new();
    for latency in [10, 100, 300, 1000, 2000] {
        let mut test = Scenario::new(25, ms(latency), Distribution::Constant);
        test.add_load(50, secs(30), 0..25);
        test.settle();
        // Acknowledging the first delta takes a round trip plus the ack delay. Acknowledging the
        // items sent in the meantime takes as long again.
        let early = ms(latency) * 4 + secs(1);
        let late = test
            .retransmission_ages
            .iter()
            .filter(|&&age| age > early)
            .count();
        println!(
            "{latency} ms: {} retransmissions, the last {:?} after the first delta of its link; \
             {late} (bound 0) later than {early:?} after it",
            test.retransmission_ages.len(),
            test.retransmission_ages.iter().max(),
        );
        if late > 0 {
            failed.push(latency);
        }
    }
    assert_eq!(failed, [], "late retransmissions at these latencies in ms");
}

#[test]
fn a_cluster_sends_digests_only_at_startup_and_only_when_idle() {
    for latency in [10, 100, 1000] {
        let mut test = Scenario::new(25, ms(latency), Distribution::Constant);
        test.run_until_quiet();
        let sent = test.count_all_sent();
        println!(
            "no load, {latency} ms: {sent:?}, the last message at {} s",
            test.last_message
        );
        assert!(test.cluster.due().is_none());
        let nodes = test.cluster.nodes();
        assert!(nodes.iter().all(|node| node.poll_timeout().is_none()));
        // Both ends of a link send a digest, and both reply. A late ack then ends the leaf's watch.
        // An unmeasured link waits 1.25 s. If the reply takes longer, the leaves look for a backup
        // hub until it arrives, and a second round trip confirms that the network is slow.
        let (bound, trips) = if latency * 2 > 1250 { (45, 3) } else { (5, 2) };
        assert!(sent.messages() <= bound * 24);
        assert!(test.last_message <= Instant::ZERO + ms(2400) + ms(latency) * 2 * trips);
    }
    let mut test = Scenario::standard();
    test.add_load(50, secs(20), 0..25);
    test.run_until_quiet();
    println!("with load: {:?}", test.count_all_sent());
    assert_eq!(test.count_all_sent().syncs, 0);
}
