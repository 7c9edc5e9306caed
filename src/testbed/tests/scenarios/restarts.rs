//! How long recovery from a restart takes, and how many messages it costs.

use super::*;

/// Checks that an idle cluster is back to normal: new values reach every node in time.
fn check_new_values_spread(test: &mut Scenario) {
    for node in [LEAF, HUB, 3] {
        test.send_value(node);
    }
    let time = test.converge();
    println!("all nodes have three new values after {time:?} (bound 0.6 s)");
    assert!(time <= ms(600));
}

#[test]
fn a_briefly_stopped_leaf_catches_up_within_2500_ms_when_idle() {
    check_idle_catch_up(&[("leaf", LEAF)], &[5]);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_restarted_node_catches_up_within_2500_ms_when_idle() {
    check_idle_catch_up(&[("leaf", LEAF), ("hub", HUB)], &[5, 600]);
}

fn check_idle_catch_up(nodes: &[(&str, usize)], outages_s: &[u64]) {
    for &(name, node) in nodes {
        for &age in outages_s {
            let mut test = after_load();
            test.restart(node, secs(age));
            let values = test.all_values.clone();
            let time = test.run_until_complete(&[node], &values);
            println!(
                "idle cluster, {name} down for {age} s: it has all values after {time:?} (bound \
                 2.5 s)"
            );
            assert!(time <= ms(2500));
            test.run_until_quiet();
            check_new_values_spread(&mut test);
        }
    }
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_restarted_node_catches_up_within_1_s_under_load() {
    for (name, node) in [("leaf", LEAF), ("hub", HUB)] {
        let mut worst = Duration::ZERO;
        for down in [200, 1000, 3000, 5000, 5500, 6000, 20_000] {
            let mut test = Scenario::standard();
            test.add_load(50, secs(60), 1..25);
            test.run_for(secs(10));
            test.restart(node, ms(down));
            // If the hub is the one restarting, some of these values exist only on one leaf.
            let values = test.all_values.clone();
            let time = test.run_until_complete(&[node], &values);
            let all = test.run_until_complete(&test.all_nodes(), &values);
            println!(
                "busy cluster, {name} down for {down} ms: it has all values after {time:?}, and \
                 all nodes {all:?} later"
            );
            worst = worst.max(time);
            test.settle();
        }
        println!("busy cluster, {name}: maximum {worst:?} (bound 1 s)");
        assert!(worst <= secs(1));
    }
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn values_held_only_by_a_restarted_node_reach_all_others() {
    for node in [LEAF, HUB] {
        let idle = [0, 50, 500, 1150, 1250].map(|wait| (false, wait));
        let busy = [0, 50, 500].map(|wait| (true, wait));
        for (is_busy, wait) in idle.into_iter().chain(busy) {
            let mut test = after_load();
            if is_busy {
                test.add_load(50, secs(20), 1..25);
            }
            test.restart(node, secs(3));
            test.run_for(ms(wait));
            test.send_value(node);
            let time = test.converge();
            println!(
                "n{node}, busy {is_busy}, a value {wait} ms after its start: on all nodes after \
                 {time:?}"
            );
            assert!(time <= ms(2500));
            test.settle();
        }
    }
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn the_cluster_converges_after_a_leaf_and_the_hub_restart() {
    for is_busy in [false, true] {
        for (first, second) in [(LEAF, HUB), (HUB, LEAF)] {
            for gap in [0, 100, 1000, 4000] {
                let mut test = after_load();
                if is_busy {
                    test.add_load(50, secs(20), 8..25);
                }
                test.cluster.kill(LEAF, 0);
                test.run_for(ms(gap));
                test.cluster.kill(HUB, 0);
                test.run_for(ms(3000));
                test.start(first);
                test.run_for(ms(gap));
                test.start(second);
                let time = test.converge();
                println!(
                    "busy {is_busy}, n{first} first, gap {gap} ms: all nodes have all \
                     values after {time:?}"
                );
                assert!(time <= ms(3500));
                test.settle();
            }
        }
    }
}

/// The nodes' initial clock reading, in microseconds.
const CLOCK: u64 = 1_700_000_000_000_000;

/// The clock reading after the clocks are set back, in microseconds.
const SET_BACK: u64 = 1_600_000_000_000_000;

/// What happens to the restarted nodes' journals.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Journals {
    None,
    Kept,
    Lost,
}

/// Restarts `nodes` with their clocks set back. With `has_new_value`, the first one immediately
/// gets a new value. Returns the time to converge and the number of epochs raised.
fn restart_with_earlier_clocks(
    nodes: &[usize],
    journals: Journals,
    is_busy: bool,
    has_new_value: bool,
) -> (Duration, usize) {
    let config = Config {
        epoch: CLOCK,
        data_dir: (journals != Journals::None).then(|| "memory".into()),
        ..Config::default()
    };
    let mut test = Scenario::with_config(25, config);
    test.add_load(50, secs(10), 0..25);
    test.run_until_quiet();
    if is_busy {
        test.add_load(50, secs(20), 8..25);
    }
    nodes.iter().for_each(|&node| test.cluster.kill(node, 0));
    test.run_for(secs(3));
    for &node in nodes {
        if journals == Journals::Lost {
            test.cluster.lose_journal(node);
        }
        test.cluster.start_at(node, SET_BACK);
        test.cluster.init_one(node);
    }
    if has_new_value {
        test.send_value(nodes[0]);
    }
    let time = test.converge();
    test.settle();
    check_new_values_spread(&mut test);
    test.run_until_quiet();
    (time, test.raised_epochs)
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn the_cluster_converges_within_2500_ms_after_a_clock_is_set_back() {
    for nodes in [&[LEAF][..], &[HUB], &[LEAF, HUB]] {
        for journals in [Journals::None, Journals::Kept, Journals::Lost] {
            for (is_busy, has_new_value) in
                [(false, false), (false, true), (true, false), (true, true)]
            {
                let (time, raised_epochs) =
                    restart_with_earlier_clocks(nodes, journals, is_busy, has_new_value);
                let case = format!(
                    "{nodes:?}, journals {journals:?}, busy {is_busy}, new value {has_new_value}"
                );
                println!(
                    "{case}: all nodes have all values after {time:?} (bound 2.5 s), \
                     {raised_epochs} epochs raised"
                );
                assert!(time <= ms(2500));
                // If the hub restarts too, it forgets the leaf's last incarnation, so only one
                // epoch is raised.
                let expected = usize::from(journals != Journals::Kept);
                assert_eq!(
                    raised_epochs, expected,
                    "wrong number of raised epochs with restarted nodes {case}"
                );
            }
        }
    }
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn no_leaf_value_is_lost_no_matter_when_the_hub_is_killed() {
    let mut worst = Duration::ZERO;
    for has_old_values in [false, true] {
        for kill_time in (0..2600).step_by(50) {
            for down in [0, 500, 5000] {
                let mut test = if has_old_values {
                    after_load()
                } else {
                    Scenario::standard()
                };
                for _ in 0..30 {
                    test.send_value(LEAF);
                }
                test.run_for(ms(kill_time));
                test.restart(HUB, ms(down));
                worst = worst.max(test.converge());
                test.run_until_quiet();
            }
        }
    }
    println!(
        "312 runs in which the hub is killed while it gets 30 values: all nodes have them at most \
         {worst:?} after the restart (bound 4.5 s)"
    );
    assert!(worst <= ms(4500));
}

/// An idle cluster in which every node holds the same 100,000 values.
fn with_100_000_values() -> Scenario {
    let mut test = Scenario::standard();
    for _ in 0..100_000 {
        test.send_value(HUB);
    }
    test.settle();
    test
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn after_a_restart_nodes_exchange_only_missing_values() {
    for (name, node) in [("leaf", LEAF), ("hub", HUB)] {
        for is_busy in [false, true] {
            let mut test = with_100_000_values();
            test.cluster.kill(node, 0);
            test.run_for(secs(5));
            test.reset_counts();
            let before: Vec<u64> = test
                .cluster
                .nodes()
                .iter()
                .map(|node| node.items())
                .collect();
            if is_busy {
                test.add_load(50, secs(10), 1..25);
            }
            test.start(node);
            let values = test.all_values.clone();
            let time = test.run_until_complete(&[node], &values);
            test.settle();
            let to_node = test.count_sent(|_, dest| dest == node).values;
            let to_others = test.count_sent(|_, dest| dest != node).values;
            let total = test.all_values.len();
            let needed: u64 = (0..25)
                .filter(|&other| other != node)
                .map(|other| total - before[other])
                .sum();
            println!(
                "{name}, busy {is_busy}: {to_node} values to it, {:.3} times {total} (bound 1.1)",
                to_node as f64 / total as f64,
            );
            println!(
                "  {to_others} values to the others, which needed at most {needed}; it has all \
                 values after {time:?}; {} syncs",
                test.count_all_sent().syncs,
            );
            assert!(to_node * 10 <= total * 11);
            assert!(
                to_others <= needed + 300,
                "the other nodes should get little more than the {needed} values they lacked, \
                 but got {to_others}"
            );
        }
    }
}
