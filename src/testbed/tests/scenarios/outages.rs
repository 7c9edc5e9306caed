//! Partitions and hub outages.

use super::*;

/// Cuts these directed links for 60 s at 50 values per second. Returns the message counts when the
/// links heal and when the cluster is idle again.
fn run_partition(nodes: usize, cut_links: &[(usize, usize)]) -> [u64; 2] {
    let mut test = Scenario::new(nodes, ms(100), Distribution::Constant);
    test.add_load(50, secs(80), 0..nodes);
    test.run_for(secs(10));
    test.reset_counts();
    test.network.cut(cut_links);
    test.run_for(secs(60));
    let during_outage = test.count_all_sent().messages();
    test.network.heal(cut_links);
    test.settle();
    [during_outage, test.count_all_sent().messages()]
}

/// Checks that a one-way partition between the hub and its leaves costs at most 50% more messages
/// than a two-way one.
fn check_one_way_partitions(nodes: usize) {
    let from_hub: Vec<_> = (1..nodes).map(|leaf| (HUB, leaf)).collect();
    let to_hub: Vec<_> = (1..nodes).map(|leaf| (leaf, HUB)).collect();
    let both = run_partition(nodes, &[from_hub.clone(), to_hub.clone()].concat());
    for (name, cut_links) in [("from the hub", from_hub), ("to the hub", to_hub)] {
        let one = run_partition(nodes, &cut_links);
        for (at, period) in ["in 60 s", "until idle again"].iter().enumerate() {
            let (one, both) = (one[at], both[at]);
            let ratio = one as f64 / both as f64;
            println!(
                "{nodes} nodes, no messages {name}: {one} messages {period}; cut in both \
                 directions: {both}; ratio {ratio:.2} (bound 1.5)"
            );
            assert!(ratio <= 1.5);
        }
    }
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_one_way_partition_costs_at_most_50_percent_more() {
    check_one_way_partitions(25);
    check_one_way_partitions(100);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_one_way_partition_of_hundreds_of_nodes_costs_at_most_50_percent_more() {
    check_one_way_partitions(full_or_reduced(500, 200));
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn values_reach_all_connected_nodes_quickly_during_a_fault() {
    let partitions = ["one", "hub", "first-three", "hub-unheard", "hub-deaf"];
    let even_splits = ["majority", "majorities-ring"];
    let victims = ["one", "hub", "first-three"];
    let faults = [
        (FaultType::Partition, &partitions[..], ms(1500)),
        (FaultType::Partition, &even_splits, ms(2500)),
        (FaultType::Kill, &victims, ms(1500)),
        (FaultType::Pause, &victims, ms(1500)),
    ];
    for (fault_type, kinds, bound) in faults {
        for &kind in kinds {
            check_spread_during(fault_type, kind, bound);
        }
    }
}

/// Checks that values reach all connected nodes within `bound` during a fault.
fn check_spread_during(fault_type: FaultType, kind: &'static str, bound: Duration) {
    let mut options = Options::new(match fault_type {
        FaultType::Partition => Job::Partition,
        FaultType::Kill | FaultType::Pause => Job::Crash,
    });
    (options.faults.types, options.faults.kind) = (vec![fault_type], Some(kind));
    // Half of the operations add a value. The first fault lasts 8.9 s.
    (options.load.rate, options.load.time_limit) = (40.0, secs(20));
    (options.faults.interval, options.seed) = (secs(8), 8);
    options.nodes.data_dir = (fault_type != FaultType::Partition).then(|| "memory".into());
    let counts = run_without_loss(&options).counts;
    let fault = counts.faults.first().unwrap();
    let (reached, accepted) = (fault.spread_times.len(), fault.accepted);
    let [median, maximum] = [0.5, 1.0].map(|p| quantile(&fault.spread_times, p).unwrap());
    let name = fault_type.name();
    println!(
        "{name} {kind}: {reached} of {accepted} values, median {median:?} (bound 800 ms), maximum \
         {maximum:?} (bound {bound:?})"
    );
    assert!(accepted > 50 && reached == accepted);
    assert!(median <= ms(800) && maximum <= bound);
}

/// The links between the hub and its 24 leaves, in both directions.
fn hub_links() -> Vec<(usize, usize)> {
    (1..25)
        .flat_map(|leaf| [(HUB, leaf), (leaf, HUB)])
        .collect()
}

/// A cluster receiving 20 values per second, just after its hub returns from being killed or cut
/// off for `time`.
fn after_hub_outage(is_killed: bool, time: Duration) -> Scenario {
    let mut test = Scenario::standard();
    test.add_load(20, secs(20) + time, 1..25);
    test.run_for(secs(5));
    if is_killed {
        test.restart(HUB, time);
    } else {
        test.network.cut(&hub_links());
        test.run_for(time);
        test.network.heal(&hub_links());
    }
    test
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_backup_takes_over_if_the_hub_is_cut_off_before_any_load() {
    for idle in [0, 500, 3000] {
        let mut test = Scenario::standard();
        test.run_for(ms(idle));
        test.network.cut(&hub_links());
        test.add_load(20, secs(8), 1..25);
        test.run_for(secs(8));
        let counted = ms(idle + 2000)..ms(idle + 6500);
        let values = test
            .values
            .iter()
            .filter(|value| counted.contains(&(value.start - Instant::ZERO)));
        let time = |value: &Value| {
            let is_everywhere = value.arrivals[1..].iter().all(|arrived| *arrived);
            is_everywhere.then_some(value.spread_time)
        };
        let times: Vec<Option<Duration>> = values.map(time).collect();
        let longest = times.iter().map(|time| time.unwrap_or(Duration::MAX)).max();
        println!("the hub is cut off after {idle} ms: maximum {longest:?} (bound 1.5 s)");
        assert!(
            times.len() > 50 && longest <= Some(ms(1500)),
            "expected over 50 values, each on every leaf within 1.5 s, got these times: {times:?}"
        );
    }
}

#[test]
fn idle_leaves_get_new_values_while_their_lower_hub_is_down() {
    let config = Config {
        hubs: Some(5),
        ..Config::default()
    };
    let mut test = Scenario::with_config(25, config);
    test.add_load(20, secs(5), 0..25);
    test.run_until_quiet();
    let lower_hub = 1;
    test.cluster.kill(lower_hub, 0);
    test.run_for(secs(1));
    test.send_value(HUB);
    test.run_for(secs(4));
    // Only the dead node is missing the value.
    assert_eq!(test.count_incomplete(), 1);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn backup_links_close_within_10_s_of_the_hubs_return() {
    for is_killed in [false, true] {
        let mut test = after_hub_outage(is_killed, secs(8));
        let is_between_leaves = |src, dest| src != HUB && dest != HUB;
        let during_outage = test.count_sent(is_between_leaves);
        println!("killed {is_killed}, during the outage: {during_outage:?} between leaves");
        assert!(
            during_outage.deltas > 100,
            "a backup hub should have sent deltas"
        );
        test.run_for(secs(10));
        test.reset_counts();
        test.run_until_quiet();
        let afterwards = test.count_sent(is_between_leaves);
        assert_eq!(
            afterwards.messages(),
            0,
            "the leaves should have stopped talking to each other: {afterwards:?}"
        );
        assert_eq!(test.count_incomplete(), 0);
        let mut links = test.cluster.nodes().iter().flat_map(|node| node.links());
        assert!(links.all(|(_, link)| link.is_quiet && link.due.is_none()));
    }
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn the_hub_catches_up_within_3_s_of_a_ten_minute_partition() {
    let mut test = Scenario::standard();
    let cut_links = hub_links();
    test.add_load(50, secs(620), 1..25);
    test.run_for(secs(5));
    test.network.cut(&cut_links);
    test.run_for(secs(600));
    let unacknowledged: u64 = test
        .cluster
        .nodes()
        .iter()
        .flat_map(|node| node.links())
        .map(|(_, link)| link.nxt - link.una)
        .sum();
    let values = test.all_values.clone();
    test.network.heal(&cut_links);
    let mut time = 0;
    while !test.has_all(HUB, &values) && time < 3000 {
        test.run_for(ms(100));
        time += 100;
    }
    let count = values.len();
    println!(
        "{count} values; {unacknowledged} unacknowledged items on all links (bound 2000); the hub \
         has all values after {time} ms (bound 3000)"
    );
    assert!(count > 30_000 && unacknowledged < 2000 && time < 3000);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn an_idle_leaf_probes_its_backup_hub_five_times_a_minute() {
    let mut test = Scenario::standard();
    test.add_load(20, secs(15), 1..25);
    test.run_for(secs(5));
    test.cluster.kill(HUB, 0);
    test.run_for(secs(20));
    test.reset_counts();
    test.run_for(secs(60));
    let sent = test.count_all_sent();
    let between_leaves = test.count_sent(|src, dest| src != HUB && dest != HUB);
    println!("60 s without load and hub: {sent:?}, {between_leaves:?} between leaves");
    assert_eq!(between_leaves.messages(), between_leaves.acks);
    assert!(
        between_leaves.acks <= 24 * 5 * 2,
        "expected at most 5 probes and replies per leaf, but the leaves sent {between_leaves:?}"
    );
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn median_recovery_from_a_partition_takes_at_most_750_ms() {
    let mut kinds: BTreeMap<&str, Vec<Duration>> = BTreeMap::new();
    for seed in 1..=full_or_reduced(600, 5) {
        let mut options = Options::new(Job::Partition);
        (options.load.time_limit, options.seed) = (secs(60), seed);
        for fault in run_without_loss(&options).counts.faults {
            let recovery = fault.recovery.time();
            kinds.entry(fault.kind).or_default().extend(recovery);
        }
    }
    println!("kind               count   median      p99  maximum");
    for (kind, times) in kinds.iter_mut() {
        times.sort_unstable();
        let [median, p99, maximum] =
            [0.5, 0.99, 1.0].map(|p| quantile(times, p).unwrap().as_millis());
        let count = times.len();
        println!("{kind:<18}{count:>6}{median:>6} ms{p99:>6} ms{maximum:>6} ms");
        assert!(median <= 750);
    }
}
