use std::time::Duration;

use super::*;
use crate::nodes::wire::index;
use crate::test_text::Text;
use hubcast::json::Json;
use hubcast::message::Message;
use hubcast::workload::json_set::JsonBroadcast;
use hubcast::workload_name::Name;

/// A client's `broadcast` request. It has no `msg_id`, so the node does not reply.
pub fn broadcast(node: usize, value: i64) -> Vec<u8> {
    line("c0", &name(node), |body| {
        body.word("type", "broadcast");
        body.int("message", value);
    })
}

/// A cluster whose events are deliveries of a line to a node.
type TestCluster = Cluster<(usize, Vec<u8>)>;

fn cluster(nodes: usize, config: &Config) -> TestCluster {
    let mut cluster = Cluster::new(nodes, config);
    cluster.init();
    cluster
}

fn with_journals(workload: Name) -> Config {
    Config {
        workload,
        data_dir: Some("memory".into()),
        ..Config::default()
    }
}

fn values(cluster: &TestCluster, node: usize) -> Vec<i64> {
    let workload = cluster.node::<JsonBroadcast>(node).workload();
    workload.integers().iter().collect()
}

/// Expects the next step to be a line from n0, and returns it.
fn next_line(cluster: &mut TestCluster) -> String {
    match cluster.next() {
        Some(Next::Sent(0, line)) => String::from_utf8(line).unwrap(),
        other => panic!("expected n0 to send a message, got {other:?}"),
    }
}

/// Delivers messages with 100 ms latency until the cluster is idle. Returns the number of
/// inter-node messages, when the last one was sent, and the last reply to a client.
fn deliver_all(cluster: &mut TestCluster) -> (usize, Instant, String) {
    let (mut sent, mut last, mut reply) = (0, Instant::ZERO, String::new());
    while let Some(step) = cluster.next() {
        match step {
            Next::Event((node, line)) => cluster.deliver(node, &line),
            Next::Timer(_) => {}
            Next::Sent(_, line) => {
                let json = Json::parse(&line).unwrap();
                match index(Message::read(&json).unwrap().dest) {
                    Some(dest) => {
                        (sent, last) = (sent + 1, cluster.now());
                        cluster.schedule(last + Duration::from_millis(100), (dest, line));
                    }
                    None => reply = String::from_utf8_lossy_owned(line),
                }
            }
        }
    }
    (sent, last, reply)
}

/// Like [`deliver_all`], but expects no replies to clients.
fn run_until_quiet(cluster: &mut TestCluster) -> (usize, Instant) {
    let (sent, last, reply) = deliver_all(cluster);
    assert_eq!(reply, "");
    (sent, last)
}

#[test]
fn one_value_takes_24_deltas_24_acks_and_4_monitoring_messages() {
    let mut cluster = cluster(25, &Config::default());
    run_until_quiet(&mut cluster);
    let start = cluster.now();
    cluster.deliver(7, &broadcast(7, 42));
    let (sent, last) = run_until_quiet(&mut cluster);
    assert!((0..25).all(|node| values(&cluster, node) == [42]));
    // Up: one delta and its ack. Down: 23 deltas and 23 acks. The value's sender and three other
    // nodes were monitoring the hub.
    assert_eq!(sent, 2 * 24 + 4);
    assert_eq!(
        last - start,
        Duration::from_millis(400 - 6 + 1400 + 100 + 1400),
        "the cluster should fall idle after two delayed acks"
    );
    let mut links = cluster.nodes().iter().flat_map(|node| node.links());
    assert!(links.all(|(_, link)| link.is_quiet));
}

/// Returns a two-node cluster in which node 0 is stalled with two values queued, and the stall's
/// end time.
fn cluster_with_a_stall() -> (TestCluster, Instant) {
    let mut cluster = cluster(2, &Config::default());
    let times = StallTimes {
        max_stall: Duration::from_millis(40),
        mean_gap: Duration::from_secs(2),
    };
    cluster.set_stalls(times, 1);
    while !cluster.is_held(0) {
        cluster.advance_clock(cluster.now() + Duration::from_millis(1));
    }
    cluster.deliver(0, &broadcast(0, 7));
    cluster.deliver(0, &broadcast(0, 8));
    let end = cluster.due().unwrap();
    assert!(end > cluster.now());
    (cluster, end)
}

#[test]
fn input_is_queued_until_a_stall_ends() {
    let (mut cluster, end) = cluster_with_a_stall();
    cluster.advance_clock(end);
    cluster.deliver(0, &broadcast(0, 9));
    next_line(&mut cluster).assert_contains("[7,8,9]");
}

#[test]
fn timers_are_deferred_until_a_stall_ends() {
    let (mut cluster, end) = cluster_with_a_stall();
    cluster.waiting.clear();
    cluster.set_timer(0, Some(cluster.now()));
    let begun = cluster.now();
    std::assert_matches!(cluster.next(), Some(Next::Timer(0)));
    assert_eq!((cluster.now(), cluster.due()), (begun, Some(end)));
}

#[test]
fn a_paused_or_killed_node_does_not_run_when_its_stall_ends() {
    let (mut cluster, end) = cluster_with_a_stall();
    cluster.pause(0);
    assert_eq!(cluster.timer_of[0], None);
    cluster.resume(0);
    assert_eq!(cluster.timer_of[0], Some(end), "the stall should go on");
    cluster.kill(0, 0);
    cluster.advance_clock(end);
    assert_eq!(cluster.timer_of[0], None);
    cluster.start(0);
    assert!(!cluster.is_held(0), "a node should not start in a stall");
    cluster.init_one(0);
    assert!(cluster.waiting.is_empty() && cluster.node::<JsonBroadcast>(0).items() == 0);
}

#[test]
fn a_pause_defers_input_and_timers() {
    let mut cluster = cluster(2, &Config::default());
    cluster.deliver(0, &broadcast(0, 0));
    run_until_quiet(&mut cluster);
    cluster.deliver(0, &broadcast(0, 1));
    cluster.pause(0);
    cluster.deliver(0, &broadcast(0, 2));
    assert_eq!(cluster.due(), None, "a paused node should set no timer");
    cluster.advance_clock(cluster.now() + Duration::from_millis(500));
    cluster.resume(0);
    next_line(&mut cluster).assert_contains("[1,2]");
    std::assert_matches!(cluster.next(), Some(Next::Timer(0)));
}

#[test]
fn a_journal_error_is_fatal_but_a_compaction_error_is_not() {
    // A turn appends its records, syncs them, and appends a marker. A compaction has six steps.
    let run = |is_compacted: bool, step: u64| {
        let mut cluster = cluster(1, &with_journals(Name::Broadcast));
        cluster.fail_disk_after(0, step);
        if is_compacted {
            assert!(!cluster.compact_journal(0));
        } else {
            cluster.deliver(0, &broadcast(0, 7));
        }
        assert_eq!(cluster.disk_errors(), 1);
        cluster.is_down(0)
    };
    assert_eq!([0, 1, 2].map(|step| run(false, step)), [true; 3]);
    let create_and_write = (0..3).map(|step| run(true, step));
    assert!(create_and_write.eq([false; 3]));
}

/// Sends a request, runs until idle, and returns the last reply to a client.
fn ask(cluster: &mut TestCluster, node: usize, body: &str) -> String {
    let request =
        format!("{{\"src\":\"c1\",\"dest\":\"n{node}\",\"body\":{{\"msg_id\":1,{body}}}}}");
    cluster.deliver(node, request.as_bytes());
    let (_, _, reply) = deliver_all(cluster);
    reply
}

/// Broadcasts a value at n0, and returns whether it was acknowledged.
fn is_acknowledged(cluster: &mut TestCluster, value: i64) -> bool {
    let body = format!(r#""type":"broadcast","message":{value}"#);
    ask(cluster, 0, &body).contains("broadcast_ok")
}

/// Crashes n0 and starts it again. `seed` decides which unsynced data survives.
fn restart(cluster: &mut TestCluster, seed: u64) {
    cluster.kill(0, seed);
    cluster.start(0);
    cluster.init_one(0);
}

#[test]
fn acks_after_a_failed_sync_and_restart_survive_power_loss() {
    for seed in 0..100 {
        let cluster = &mut cluster(1, &with_journals(Name::Broadcast));
        assert!(is_acknowledged(cluster, 3));
        cluster.crash_after(0, 1);
        assert!(!is_acknowledged(cluster, 5), "the sync should fail");
        restart(cluster, seed);
        assert!(is_acknowledged(cluster, 5) && is_acknowledged(cluster, 7));
        restart(cluster, seed + 1);
        assert!(!cluster.is_down(0));
        assert_eq!(values(cluster, 0), [3, 5, 7]);
    }
}

#[test]
fn a_crash_during_startup_loses_nothing() {
    for steps in 0..10 {
        for seed in 0..100 {
            let cluster = &mut cluster(1, &with_journals(Name::Broadcast));
            assert!(is_acknowledged(cluster, 3));
            cluster.crash_after(0, steps);
            cluster.start(0);
            cluster.init_one(0);
            // Startup creates a file, writes three times, syncs it, renames it, and syncs the
            // directory.
            assert_eq!(
                cluster.is_down(0),
                steps < 7,
                "whether n0 is down if its disk crashes after {steps} operations"
            );
            restart(cluster, seed);
            assert!(!cluster.is_down(0));
            assert_eq!(values(cluster, 0), [3]);
        }
    }
}

#[test]
fn a_wiped_voter_recovers_the_log_when_all_nodes_restart() {
    let mut cluster = cluster(3, &with_journals(Name::LinKv));
    run_until_quiet(&mut cluster);
    let written = ask(&mut cluster, 1, r#""type":"write","key":1,"value":5"#);
    written.assert_contains("write_ok");
    // Only the first restart leaves a copy on disk. After the second, only node 0 has it.
    for (restarted, lost) in [(0..3, 0..1), (1..3, 1..3)] {
        restarted.clone().for_each(|node| cluster.kill(node, 0));
        lost.for_each(|node| cluster.lose_journal(node));
        for node in restarted {
            cluster.start(node);
            cluster.init_one(node);
        }
        run_until_quiet(&mut cluster);
    }
    let read = ask(&mut cluster, 0, r#""type":"read","key":1"#);
    read.assert_contains(r#""value":5"#);
}
