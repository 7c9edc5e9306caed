//! Multi-node tests for ordered services, using `lin-kv`.

use std::collections::BTreeSet;

use super::*;
use crate::limits::Limit;
use crate::ordered::StateMachine;
use crate::ordered::test_cluster::LogCluster;
use crate::stdio::MAX_LINE;
use crate::test_text::Text;
use crate::workload::lin_kv::{self, LinKv};
use crate::workload::tests::{read_item, write_item};

impl LogCluster<LinKv> {
    /// Starts a cluster whose nodes have measured a round trip of this many milliseconds.
    fn with_round_trip(nodes: usize, millis: u64) -> LogCluster<LinKv> {
        let mut cluster = LogCluster::<LinKv>::start(nodes, Vec::new());
        for node in &mut cluster.nodes {
            node.set_round_trip(Duration::from_millis(millis));
        }
        cluster
    }

    /// Sends a request to a node. Returns the reply bodies that arrive within 500 ms.
    fn ask(&mut self, node: usize, body: &str) -> String {
        self.submit(node, body);
        self.wait(500)
    }

    /// Sends a request to a node and asserts that there is no immediate reply.
    fn submit(&mut self, node: usize, body: &str) {
        let reply = self.request(node, &format!(r#"{body},"msg_id":7"#));
        assert_eq!(reply, Ok(String::new()));
    }

    /// Advances the clock. Returns the reply bodies.
    fn wait(&mut self, millis: u64) -> String {
        let now = self.now.as_micros() / 1000;
        self.run_until(now + millis)
            .lines()
            .map(|line| {
                let (_, body) = line.split_once(r#""body":"#).unwrap();
                body.strip_suffix('}').unwrap()
            })
            .collect()
    }
}

const WRITE: &str = r#""type":"write","key":1,"value":1"#;
const READ: &str = r#""type":"read","key":1"#;
const CAS: &str = r#""type":"cas","key":1,"from":1,"to":2"#;
const WRITTEN: &str = r#"{"type":"write_ok","in_reply_to":7}"#;
const SWAPPED: &str = r#"{"type":"cas_ok","in_reply_to":7}"#;

fn value(value: u64) -> String {
    format!(r#"{{"type":"read_ok","in_reply_to":7,"value":{value}}}"#)
}

#[test]
fn every_node_reads_the_latest_write() {
    for nodes in [1, 2, 5, 7] {
        let mut cluster = LogCluster::<LinKv>::start(nodes, Vec::new());
        for writer in 0..nodes as u64 {
            let write = format!(r#""type":"write","key":1,"value":{writer}"#);
            assert_eq!(cluster.ask(writer as usize, &write), WRITTEN);
            for reader in 0..nodes {
                let reply = cluster.ask(reader, READ);
                assert_eq!(reply, value(writer), "wrong read on n{reader} of {nodes}");
            }
        }
    }
}

/// Voter 2 still holds the value 1, which the others have since overwritten.
#[test]
fn isolated_voter_does_not_serve_stale_reads() {
    let mut cluster = LogCluster::with_round_trip(3, 1000);
    cluster.ask(0, WRITE);
    cluster.wait(1000);
    cluster.away = vec![2];
    assert_eq!(cluster.ask(0, CAS), SWAPPED);
    assert_eq!(cluster.ask(2, READ), "");
    cluster.away.clear();
    assert_eq!(cluster.wait(3000), value(2));
}

/// A cluster that has executed a `cas` from node 5, a non-voter, but has dropped the reply.
fn after_dropped_reply() -> LogCluster<LinKv> {
    let mut cluster = LogCluster::with_round_trip(6, 1000);
    cluster.ask(0, WRITE);
    cluster.submit(5, CAS);
    cluster.deliver_all();
    cluster.away = vec![5];
    assert_eq!(cluster.wait(500), "");
    cluster
}

#[test]
fn retried_command_runs_once_and_gets_the_cached_reply() {
    let mut cluster = after_dropped_reply();
    cluster.away.clear();
    assert_eq!(cluster.wait(1000), SWAPPED);
    assert_eq!(cluster.ask(5, READ), value(2));
}

#[test]
fn another_voter_replies_if_the_first_one_dies() {
    let mut cluster = after_dropped_reply();
    cluster.away = vec![0];
    assert_eq!(cluster.wait(2000), SWAPPED);
}

/// Voter 2 is cut off while the others compact the log. Its own command has reached them, and it
/// gets the reply with the snapshot.
#[test]
#[ignore = "slow: ./run.sh test-long"]
fn voter_recovers_its_reply_from_a_snapshot() {
    let mut cluster = LogCluster::with_round_trip(3, 1000);
    cluster.ask(0, WRITE);
    cluster.submit(2, CAS);
    // The leader has received the command but not forwarded it yet.
    cluster.wait(0);
    cluster.away = vec![2];
    // The entries since the second-to-last snapshot stay in the log, so there must be several.
    for _ in 0..3 {
        for _ in 0..3000 {
            cluster.submit(0, WRITE);
        }
        cluster.wait(1000);
    }
    cluster.away.clear();
    // The voter's retry may commit a second time, but the reply must not depend on that.
    let stored = cluster.journals[2].len();
    let reply = (0..3000).find_map(|_| {
        let reply = cluster.wait(1);
        (cluster.journals[2].len() > stored).then_some(reply)
    });
    assert_eq!(reply.as_deref(), Some(SWAPPED));
    assert_eq!(cluster.ask(2, READ), value(1));
}

fn command(number: u64, first_waiting: u64, body: &str) -> Command<lin_kv::Command> {
    Command {
        origin: crate::ordered::Origin::new(3, 17, number),
        first_waiting,
        equality: Equality::Value,
        command: read_item(&format!("{{{body}}}")),
    }
}

#[test]
fn command_logged_twice_is_executed_once() {
    let mut state = State::<lin_kv::Registers>::default();
    let write = command(0, 0, WRITE);
    let first = state.apply(&write);
    assert!(first.is_some());
    state.apply(&command(1, 0, CAS));
    assert_eq!(state.apply(&write), None);
    assert_eq!(state.recall(&write), first);
    assert_eq!(write_item(&state.service), "[[1,2]]");
}

#[test]
fn replies_are_cached_only_while_a_client_may_be_waiting() {
    let mut state = State::<lin_kv::Registers>::default();
    state.apply(&command(0, 0, WRITE));
    state.apply(&command(2, 2, READ));
    assert_eq!(state.recall(&command(0, 0, WRITE)), None);
    assert!(state.recall(&command(2, 2, READ)).is_some());
    // This command's client has already received an error.
    assert_eq!(state.apply(&command(1, 0, CAS)), None);
}

#[test]
fn request_without_a_majority_times_out_with_the_reason() {
    let mut cluster = LogCluster::<LinKv>::start(3, Vec::new());
    cluster.away = vec![1, 2];
    cluster.submit(0, WRITE);
    assert_eq!(cluster.wait(989), "");
    cluster.wait(1).assert_contains("no reply from n1, n2,");
    cluster.away.clear();
    cluster.wait(4000);
    cluster.away = vec![1, 2];
    cluster.submit(0, WRITE);
    assert_eq!(cluster.wait(900), "");
    let error = r#"{"type":"error","in_reply_to":7,"code":0,"text":"the request has not been executed yet, but may still take effect: 1 of 3 votes; 2 are needed"}"#;
    assert_eq!(cluster.wait(100), error);
    cluster.away.clear();
    cluster.wait(6000);
    assert_eq!(cluster.ask(1, READ), value(1));
}

#[test]
fn no_reply_follows_a_timeout_error() {
    for (round_trip, deadline) in [(0, 990), (10, 990), (1000, 4250), (2000, 4500)] {
        // Node 2 is a voter, and node 5 is not.
        for node in [2, 5] {
            let mut cluster = LogCluster::with_round_trip(6, round_trip);
            cluster.ask(0, WRITE);
            cluster.away = vec![node];
            cluster.submit(node, CAS);
            assert_eq!(cluster.wait(deadline - 1), "");
            cluster.wait(1).assert_contains(r#""code":0"#);
            cluster.away.clear();
            assert_eq!(cluster.wait(10_000), "");
        }
    }
}

#[test]
fn replies_on_a_slow_network_are_timely_or_not_sent() {
    for (round_trip, away, reply) in [
        (12, 990, ""),
        (200, 990, ""),
        (400, 1990, ""),
        (900, 1990, SWAPPED),
        (900, 4490, ""),
    ] {
        let mut cluster = LogCluster::with_round_trip(3, round_trip);
        cluster.ask(0, WRITE);
        cluster.away = vec![2];
        cluster.submit(2, CAS);
        assert_eq!(cluster.wait(away), "");
        cluster.away.clear();
        let case = format!("a {away} ms outage with a {round_trip} ms round trip");
        assert_eq!(cluster.wait(10_000), reply, "wrong reply after {case}");
        assert_eq!(
            cluster.ask(2, READ),
            value(2),
            "the cas should take effect after {case}"
        );
    }
}

/// The deadline comes before the first retry, which is what moves node 5 on to the next voter.
#[test]
fn non_voter_fails_over_even_after_the_request_times_out() {
    let mut cluster = LogCluster::<LinKv>::start(6, Vec::new());
    cluster.ask(0, WRITE);
    cluster.away = vec![0];
    cluster.submit(5, READ);
    cluster.wait(5000).assert_contains(r#""code":0"#);
    assert_eq!(cluster.ask(5, READ), value(1));
}

#[test]
fn restart_with_journals_loses_nothing() {
    let mut cluster = LogCluster::<LinKv>::start(3, Vec::new());
    cluster.ask(0, WRITE);
    cluster.ask(1, CAS);
    (0..3).for_each(|node| cluster.restart(node, 200));
    assert_eq!(cluster.nodes[0].len(), 1);
    assert_eq!(cluster.ask(2, READ), value(2));
}

#[test]
fn rejection_names_the_exceeded_limit() {
    let mut cluster = LogCluster::<LinKv>::start(1, Vec::new());
    let refusal = cluster
        .request(0, &sized_write(0, MAX_COMMAND))
        .unwrap_err();
    refusal.text.assert_contains("limit is 131072");
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_full_store_rejects_only_new_keys_and_names_its_limit() {
    let mut registers = lin_kv::Registers::default();
    let mut write = |key: usize, length: usize| {
        let command = command(0, 0, &sized_write(key, length)).command;
        execute(&mut registers, &command, Equality::Value).map(drop)
    };
    let mut keys = 0..;
    let refusal = keys
        .find_map(|key| write(key, MAX_COMMAND - 10).err())
        .unwrap();
    let count = MAX_STATE / MAX_COMMAND;
    assert_eq!(keys.start, count + 1);
    refusal.text.assert_contains("limit is 67108864");
    // Existing keys can still be overwritten.
    assert_eq!(write(0, 1), Ok(()));
    assert_eq!(write(count, 1), Ok(()));
}

fn sized_write(key: usize, length: usize) -> String {
    let value = "x".repeat(length);
    format!(r#""type":"write","key":{key},"value":"{value}""#)
}

/// How many snapshots node 0 has stored. A long one spans several records with the same index.
fn count_snapshots(cluster: &LogCluster<LinKv>) -> usize {
    cluster.journals[0]
        .iter()
        .filter_map(|item| match item {
            ServiceItem::Record(record) => match **record {
                Record::Compaction { index, .. } => Some(index),
                _ => None,
            },
            ServiceItem::Packet(_) => None,
        })
        .collect::<BTreeSet<_>>()
        .len()
}

/// Starts a single node with one limit overridden.
fn single_node_with(limit: Limit, value: usize) -> LogCluster<LinKv> {
    let mut cluster = LogCluster::<LinKv>::start(1, Vec::new());
    cluster.nodes[0].set_limits(&Limits::with_one(limit, value));
    cluster
}

#[test]
fn log_is_compacted_when_it_exceeds_the_state_by_half() {
    let mut cluster = single_node_with(Limit::CompactionBytes, 10_000);
    // Twenty keys are created, and then overwritten.
    for (keys, snapshots) in [(0..20, 0), (0..9, 0), (9..12, 1), (12..18, 1), (0..4, 2)] {
        for key in keys.clone() {
            assert_eq!(cluster.ask(0, &sized_write(key, 10_000)), WRITTEN);
        }
        assert_eq!(
            count_snapshots(&cluster),
            snapshots,
            "snapshots after writing the keys {keys:?}"
        );
    }
}

#[test]
fn small_state_is_compacted_after_enough_bytes_or_commands() {
    for (length, writes) in [(120_000, 10), (1, 1024)] {
        let mut cluster = LogCluster::<LinKv>::start(1, Vec::new());
        (1..writes).for_each(|_| drop(cluster.ask(0, &sized_write(1, length))));
        assert_eq!(
            count_snapshots(&cluster),
            0,
            "expected no snapshot yet, with writes of {length} bytes"
        );
        cluster.ask(0, &sized_write(1, length));
        assert_eq!(
            count_snapshots(&cluster),
            1,
            "expected a snapshot after {writes} writes of {length} bytes"
        );
    }
}

/// Otherwise, replay would build a thousand large replies.
#[test]
fn large_reads_trigger_earlier_compaction() {
    let mut cluster = single_node_with(Limit::CompactionBytes, 10_000);
    cluster.ask(0, &sized_write(1, 64_000));
    (0..100).for_each(|_| drop(cluster.ask(0, READ)));
    assert_eq!(count_snapshots(&cluster), 0);
    (0..20).for_each(|_| drop(cluster.ask(0, READ)));
    assert_eq!(count_snapshots(&cluster), 1);
}

#[test]
fn only_pending_requests_count_against_the_limit() {
    let mut cluster = LogCluster::with_round_trip(6, 1000);
    cluster.nodes[5].set_limits(&Limits::with_one(Limit::WaitingRequestBytes, 10_000));
    cluster.ask(0, WRITE);
    // This request is dropped, so one is always waiting.
    cluster.away = vec![5];
    cluster.submit(5, READ);
    cluster.deliver_all();
    cluster.away.clear();
    for _ in 0..20 {
        cluster.submit(5, &sized_write(1, 4000));
        assert_eq!(cluster.wait(10), WRITTEN);
    }
    (0..3).for_each(|_| cluster.submit(5, &sized_write(1, 4000)));
    let refusal = cluster.request(5, READ).unwrap_err();
    refusal.text.assert_starts_with("4 requests");
}

/// A delta carries several items, and its line must stay under 16 MiB, so each item must be small.
#[test]
#[ignore = "slow: ./run.sh test-long"]
fn large_state_and_commands_are_split_into_small_items() {
    let mut cluster = LogCluster::<LinKv>::start(25, Vec::new());
    let write = |key| sized_write(key, MAX_COMMAND - 10);
    cluster.ask(0, WRITE);
    cluster.away = vec![4];
    let keys = MAX_LINE / MAX_COMMAND + 1;
    for key in 0..keys {
        assert_eq!(cluster.ask(0, &write(key)), WRITTEN);
    }
    for node in 0..25 {
        while cluster.request(node, &write(node)).is_ok() {}
    }
    cluster.away = vec![0];
    cluster.wait(1500);
    cluster.away.clear();
    cluster.wait(5000);
    assert_eq!(cluster.nodes[4].state(), cluster.nodes[1].state());
    assert_eq!(cluster.nodes[4].len(), keys as u64);
    let bytes = cluster.longest;
    assert!(bytes < 1 << 20, "expected items < 1 MiB, got {bytes} B");
}
