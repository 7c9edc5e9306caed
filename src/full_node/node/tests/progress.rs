//! The replicated log keeps serving on broken, slow or low-bandwidth links, and catches up cheaply.

use std::time::Duration;

use super::network::{Network, config, ms, with_hubs};
use crate::consensus::Record;
use crate::json::Json;
use crate::limits::{Limit, Limits};
use crate::test_text::Text;
use crate::workload::Workload;
use crate::workload::lin_kv::LinKv;
use crate::workload::txn::Txn;
use crate::workload_name::Name;

const VOTERS: [usize; 5] = [0, 1, 2, 3, 4];

/// Lets a new cluster commit one command and go idle.
fn warm_up(mut network: Network) -> Network {
    assert!(network.time_writes(&[0], 1, ms(0))[0] < ms(1000));
    network
}

/// A warmed-up cluster with 10 ms latency and one limit lowered.
fn with_limit(workload: Name, nodes: usize, lowered: Limit, value: usize) -> Network {
    let limits = Limits::with_one(lowered, value);
    let network = Network::with_config(config(workload), limits, nodes, ms(10));
    warm_up(network)
}

fn slowest(times: &[Duration]) -> Duration {
    *times.iter().max().unwrap()
}

#[track_caller]
fn assert_faster(times: &[Duration], bound: Duration) {
    assert!(
        slowest(times) < bound,
        "these writes should take under {bound:?}, but took {times:?}"
    );
}

/// Gives the cluster six seconds to adapt, then asserts that writes on `nodes` are fast.
fn assert_adapts(network: &mut Network, nodes: &[usize]) {
    let times = network.time_writes(nodes, 120, ms(100));
    println!("cuts: {:?}", network.cuts);
    assert_faster(&times[60..], ms(200));
}

fn terms(network: &Network) -> Vec<u64> {
    let term = |node| {
        let mut records = network.node::<LinKv>(node).workload().records();
        records.find_map(|record| match record {
            Record::Term(term) => Some(term),
            _ => None,
        })
    };
    (0..network.nodes.len()).filter_map(term).collect()
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn voters_make_progress_on_any_connected_graph() {
    let graphs: [&[(usize, usize)]; 3] = [
        &[(0, 4), (1, 4), (2, 4), (3, 4)],
        &[(0, 1), (1, 2), (1, 3), (1, 4), (2, 3), (2, 4), (3, 4)],
        &[(0, 3), (3, 1), (1, 4), (4, 2)],
    ];
    for links in graphs {
        let mut network = warm_up(Network::new(Name::LinKv, 5, ms(5)));
        network.cut(&VOTERS, &VOTERS);
        let is_linked = |(a, b)| links.contains(&(a, b)) || links.contains(&(b, a));
        network.cuts.retain(|&pair| !is_linked(pair));
        assert_adapts(&mut network, &VOTERS);
    }
}

#[test]
fn voters_make_progress_on_a_one_way_ring() {
    let mut network = warm_up(Network::new(Name::LinKv, 5, ms(5)));
    network.cut(&VOTERS, &VOTERS);
    network.cuts.retain(|&(src, dest)| dest != (src + 1) % 5);
    assert_adapts(&mut network, &VOTERS);
}

#[test]
fn latency_returns_to_normal_after_a_detour() {
    let mut network = warm_up(Network::new(Name::LinKv, 5, ms(20)));
    let before = slowest(&network.time_writes(&[2], 5, ms(500)));
    network.cut(&[0], &[2]);
    let during = network.time_writes(&[2], 20, ms(500));
    let with_detour = before * 3 / 2..ms(200);
    assert!(
        with_detour.contains(&during[19]),
        "the last write over the detour should take {with_detour:?}, got {during:?}"
    );
    network.cuts.clear();
    let after = network.time_writes(&[2], 20, ms(500));
    assert_eq!(slowest(&after[10..]), before);
    network.run(ms(30_000));
    assert!(network.is_quiet());
}

#[test]
fn deaf_voter_does_not_depose_the_leader() {
    let mut network = warm_up(Network::new(Name::LinKv, 5, ms(5)));
    network.cuts.extend(VOTERS.map(|voter| (voter, 3)));
    network.write(3, 0, 1);
    assert_adapts(&mut network, &[0, 1, 2, 4]);
    assert_eq!(terms(&network), [0; 5]);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn elections_settle_on_a_network_with_seconds_of_latency() {
    for is_leader_isolated in [false, true] {
        let mut network = warm_up(Network::new(Name::LinKv, 5, ms(5)));
        network.latency = ms(2500);
        if is_leader_isolated {
            network.isolate(0);
        }
        network.time_writes(&[1, 2, 3], 3, ms(0));
        network.run(ms(90_000));
        // The first candidate needs extra time to find routes, and may be passed over.
        let max_term = if is_leader_isolated { 2 } else { 0 };
        let terms = terms(&network);
        let is_settled = terms[1..].iter().all(|term| *term == terms[1]);
        assert!(
            is_settled && terms[1] <= max_term,
            "voters 1 to 4 should agree on a term of at most {max_term}, got {terms:?}"
        );
    }
}

#[test]
fn leaf_makes_progress_while_its_hub_cannot_reach_the_root() {
    for workload in [Name::LinKv, Name::Kafka] {
        let config = with_hubs(workload, Some(6));
        let mut network = warm_up(Network::with_config(config, Limits::default(), 12, ms(5)));
        network.cut(&[0], &[5]);
        let times = network.time_writes(&[11], 20, ms(500));
        assert_faster(&times[10..], ms(500));
    }
}

#[test]
fn non_voter_routes_through_its_only_reachable_voter() {
    for workload in [Name::LinKv, Name::Kafka] {
        let mut network = warm_up(Network::new(workload, 6, ms(5)));
        network.cut(&[5], &[0, 1, 2, 4]);
        let times = network.time_writes(&[5], 60, ms(250));
        println!("{workload:?}");
        assert_faster(&times[40..], ms(1000));
    }
}

#[test]
fn reordering_does_not_stall_a_non_voters_writes() {
    let mut network = warm_up(Network::new(Name::LinKv, 7, ms(0)));
    network.jitter = [19, 2, 11, 0, 17, 5, 8].map(ms).into();
    let times = network.time_writes(&[6], 200, ms(5));
    assert_faster(&times, ms(200));
}

#[test]
fn non_voter_returns_to_the_leader_after_an_outage() {
    for workload in [Name::LinKv, Name::Kafka] {
        let mut network = warm_up(Network::new(workload, 7, ms(50)));
        let before = slowest(&network.time_writes(&[6], 5, ms(1000)));
        network.isolate(6);
        network.write(6, 0, 1);
        network.run(ms(700));
        network.cuts.clear();
        let after = network.time_writes(&[6], 10, ms(1000));
        assert_eq!(
            slowest(&after[5..]),
            before,
            "{workload:?}: writes should be as fast as before the outage"
        );
    }
}

#[test]
fn a_slow_first_round_trip_does_not_time_out_the_first_write() {
    for workload in [Name::Kafka, Name::TxnListAppend, Name::LinKv] {
        for (latency, delay) in [(10, 4000), (100, 2300), (100, 4000)] {
            // The nodes greet each other after a second. Only the replies are delayed.
            let mut network = Network::with_journals(workload, 1, &[b""; 2]);
            network.latency = ms(latency);
            network.run(ms(1001));
            network.latency += ms(delay);
            network.run(ms(latency));
            network.latency = ms(latency);
            network.run(ms(20_000));

            let time = slowest(&network.time_writes(&[1], 1, ms(0)));
            assert!(
                time < ms(1000),
                "{workload:?} took {time:?}: latency {latency} ms, once {delay} ms more"
            );
        }
    }
}

#[test]
fn timeout_errors_are_sent_in_time_to_reach_the_client() {
    for workload in [Name::Kafka, Name::TxnListAppend] {
        let mut network = Network::new(workload, 3, ms(600));
        network.time_writes(&[1], 10, ms(1000));
        network.isolate(1);
        let number = network.write(1, 0, 1);
        network.run(ms(6000));
        let reply = network.reply(number).unwrap();
        assert_eq!((reply.is_ok(), reply.took), (false, ms(4150)));

        // A node that was paused past the client's timeout stays silent.
        let number = network.write(1, 0, 1);
        network.now = network.now + ms(5000);
        network.run(ms(1000));
        assert!(network.reply(number).is_none());
    }
}

/// Sends a message to a three-node `kafka` cluster of which the first `present` nodes are left.
/// Returns the reply, which must come before the client gives up.
fn send_to_log(present: usize) -> String {
    let mut network = Network::new(Name::Kafka, 3, ms(1));
    network.run(ms(1100));
    (present..3).for_each(|node| network.isolate(node));
    let number = network.write(0, 0, 1);
    network.run(ms(4999));
    network.reply_text(number)
}

#[test]
fn a_send_succeeds_while_one_of_three_nodes_is_silent() {
    send_to_log(2).assert_contains(r#""type":"send_ok""#);
}

#[test]
fn send_without_a_majority_reports_the_missing_votes() {
    send_to_log(1).assert_contains_all(&[r#""type":"error""#, "1 of 3 votes"]);
}

#[test]
fn hub_gets_every_message_when_catching_up_by_snapshot() {
    let mut network = with_limit(Name::Kafka, 3, Limit::CompactionCommands, 4);
    network.isolate(0);
    assert!(slowest(&network.time_writes(&[1], 50, ms(100))) < ms(4500));
    network.cuts.clear();
    network.run(ms(20_000));
    let number = network.request(0, r#""type":"poll","offsets":{"0":0}"#);
    let reply = &network.reply(number).unwrap().body;
    let messages = reply.get("msgs").unwrap().get("0");
    assert_eq!(messages.and_then(Json::as_array).map(<[_]>::len), Some(51));
}

/// The leader replicates to its quorum first, which excludes the hub.
#[test]
fn follower_hub_gets_new_messages_ahead_of_the_log() {
    let mut network = warm_up(Network::new(Name::Kafka, 3, ms(50)));
    network.isolate(0);
    network.time_writes(&[1], 30, ms(100));
    network.run(ms(3000));
    network.cuts.clear();
    for _ in 0..3 {
        network.write(1, 0, 1);
        network.run(ms(200));
        assert!(
            network.nodes[0].items() > 30,
            "the hub should get new messages without waiting for the log"
        );
    }
    // The last message may wait for the hub's next slot.
    network.run(ms(200));
    assert_eq!(network.nodes[0].items(), 34);
}

/// A `lin-kv` cluster that stored 1 MB while `voter` was cut off. Transfers send a fifth of that
/// per round.
fn with_lagging_voter(voter: usize) -> Network {
    let mut network = with_limit(Name::LinKv, 5, Limit::TransferBytes, 200_000);
    network.isolate(voter);
    network.time_writes(&[3], 10, ms(300));
    for key in 1..=50 {
        network.write(3, key, 20_000);
        network.run(ms(50));
    }
    network.run(ms(5000));
    network.cuts.clear();
    network.bytes.fill(0);
    network
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn returning_voter_gets_the_state_once_while_others_serve() {
    for voter in [0, 2] {
        let mut network = with_lagging_voter(voter);
        network.bandwidth = Some(100_000);
        // Give it a client request, so that it also waits on the leader.
        network.write(voter, 0, 1);
        let times = network.time_writes(&[1, 3, 4], 100, ms(100));
        // Packets go through a returning hub until a retry finds the direct route.
        let bound = ms(if voter == 0 { 750 } else { 500 });
        println!("n{voter} catches up");
        assert_faster(&times, bound);
        network.run(ms(10_000));
        assert_eq!(network.nodes[voter].items(), 51);
        network.assert_received_less(&[voter], 1_200_000);
    }
}

#[test]
fn transfer_resends_only_the_parts_dropped_in_an_outage() {
    let mut network = with_lagging_voter(2);
    network.bandwidth = Some(100_000);
    network.write(2, 0, 1);
    network.run(ms(4000));
    let bytes = network.bytes[2];
    assert!(
        (200_000..900_000).contains(&bytes),
        "the 1 MB transfer should be partly done, but n2 got {bytes} bytes"
    );
    network.cuts.insert((0, 2));
    network.cut(&[2], &[1, 3, 4]);
    network.run(ms(5000));
    network.cuts.clear();
    network.run(ms(20_000));
    assert_eq!(network.nodes[2].items(), 51);
    network.assert_received_less(&[2], 1_400_000);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn leader_is_not_deposed_while_a_needed_voter_catches_up() {
    let mut network = with_lagging_voter(2);
    network.bandwidth = Some(100_000);
    network.isolate(3);
    network.isolate(4);
    network.write(1, 99, 1);
    network.run(ms(25_000));
    assert_eq!(network.nodes[1].items(), 52);
    assert_eq!(terms(&network), [0; 5]);
}

#[test]
fn large_commands_in_flight_are_not_resent_with_every_message() {
    let mut network = warm_up(Network::new(Name::LinKv, 3, ms(50)));
    network.bytes.fill(0);
    for key in 0..50 {
        network.write(1, key, 20_000);
        network.run(ms(10));
    }
    network.run(ms(5000));
    network.assert_received_less(&[0, 1, 2], 1_200_000);
}

#[test]
fn non_voter_does_not_swamp_a_slow_link_with_retries() {
    let mut network = warm_up(Network::new(Name::TxnListAppend, 6, ms(5)));
    network.bandwidth = Some(250_000);
    network.bytes.fill(0);
    let numbers: Vec<usize> = (0..6).map(|key| network.write(5, key, 50_000)).collect();
    network.run(ms(10_000));
    assert!(numbers.iter().all(|&write| network.is_acknowledged(write)));
    network.assert_received_less(&VOTERS, 450_000);
}

#[test]
fn non_voter_stops_retrying_when_results_are_merely_slow() {
    let mut network = Network::new(Name::TxnListAppend, 6, ms(400));
    network.time_writes(&[5], 3, ms(5000));
    network.bytes.fill(0);
    network.write(5, 0, 20_000);
    network.run(ms(10_000));
    network.assert_received_less(&[0], 30_000);
}

#[test]
fn dropped_large_command_is_retried_while_the_log_is_busy() {
    let mut network = warm_up(Network::new(Name::Kafka, 3, ms(5)));
    // This moves traffic to the direct route, where long packets are not retransmitted.
    network.write(1, 1, 100_000);
    network.run(ms(3000));
    network.cuts.insert((1, 0));
    let number = network.write(1, 1, 40_000);
    network.cuts.clear();
    network.time_writes(&[0], 100, ms(50));
    let reply = network.reply(number).unwrap();
    let took = reply.took;
    assert!(reply.is_ok());
    assert!(took < ms(1000), "expected a reply within 1 s, not {took:?}");
}

#[test]
fn forwarded_commands_do_not_crowd_out_local_ones() {
    let mut network = with_limit(Name::LinKv, 6, Limit::PendingCommands, 4);
    for key in 0..8 {
        network.write(5, key, 1);
    }
    network.run(ms(15));
    assert!(network.time_writes(&[0], 1, ms(0))[0] < ms(100));
}

#[test]
fn large_write_bursts_need_no_extra_round_trips() {
    let mut network = warm_up(Network::new(Name::LinKv, 3, ms(100)));
    let numbers: Vec<usize> = (0..15).map(|key| network.write(1, key, 100_000)).collect();
    network.run(ms(5000));
    assert!(numbers.iter().all(|&write| network.is_acknowledged(write)));
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn elections_skip_a_voter_that_is_far_behind() {
    let mut network = with_lagging_voter(1);
    network.bandwidth = Some(100_000);
    network.isolate(0);
    let times = network.time_writes(&[2, 3, 4], 50, ms(100));
    assert_faster(&times[25..], ms(500));
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn reads_do_not_make_a_transfer_obsolete() {
    let mut network = with_limit(Name::TxnListAppend, 3, Limit::CompactionBytes, 1);
    network.isolate(2);
    for _ in 0..4 {
        network.write(0, 1, 25_000);
        network.run(ms(500));
    }
    network.cuts.clear();
    network.bandwidth = Some(50_000);
    let reads = r#""type":"txn","txn":[["r",1,null],["r",1,null],["r",1,null],["r",1,null]]"#;
    for _ in 0..80 {
        network.request(0, reads);
        network.run(ms(100));
    }
    assert_eq!(network.nodes[2].items(), network.nodes[0].items());
}

#[test]
fn first_voter_regains_leadership_under_constant_load() {
    let mut network = warm_up(Network::new(Name::LinKv, 3, ms(50)));
    network.isolate(0);
    for step in 0..300 {
        if step == 100 {
            network.cuts.clear();
        }
        network.write(2, 0, 1);
        network.run(ms(40));
    }
    assert_eq!(terms(&network), [3; 3]);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn new_leader_does_not_resend_the_log_to_voters_that_have_it() {
    let mut network = with_lagging_voter(2);
    network.run(ms(10_000));
    network.bytes.fill(0);
    network.isolate(0);
    assert!(network.time_writes(&[1], 30, ms(100))[29] < ms(100));
    network.assert_received_less(&VOTERS, 200_000);
}

#[test]
fn commands_are_not_retried_while_entries_are_arriving() {
    let mut network = warm_up(Network::new(Name::LinKv, 3, ms(5)));
    network.bandwidth = Some(100_000);
    network.bytes.fill(0);
    network.write_all(1, 0..20, 20_000);
    network.run(ms(20_000));
    assert_eq!(network.nodes[1].items(), 20);
    network.assert_received_less(&[0], 430_000);
}

#[test]
fn changing_one_register_does_not_resend_the_rest() {
    let mut network = Network::new(Name::Txn, 1, ms(0));
    let registers = |network: &Network| network.node::<Txn>(0).workload().clone();
    network.write_all(0, 0..640, 1);
    let before = registers(&network).digest();
    assert_eq!(registers(&network).missing(&before), []);
    network.write(0, 7, 2);
    let missing = registers(&network).missing(&before).len();
    assert!(
        (1..40).contains(&missing),
        "expected a few of the 640 registers to be resent, got {missing}"
    );
}
