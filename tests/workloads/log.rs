//! The `kafka` workload: one log per key.

use crate::text::Text;
use hubcast::workload::log::Log;

use crate::{CLOCK, EARLIER_CLOCK, LocalCluster};

/// Returns a request that appends a message to log `k`.
fn send(message: &str) -> String {
    format!(r#""type":"send","key":"k","msg":{message}"#)
}

/// Polls log `k` from the start.
const POLL: &str = r#""type":"poll","offsets":{"k":0}"#;

/// Checks that every node returns one of `logs` for `k`.
fn check_polls(cluster: &mut LocalCluster<Log>, logs: &[&str]) {
    for node in 0..cluster.nodes.len() {
        let polled = cluster.request(node, POLL);
        let is_expected = |log: &&str| polled.contains(&format!(r#""msgs":{{"k":{log}}}"#));
        assert!(
            logs.iter().any(is_expected),
            "n{node}'s poll should return one of {logs:?}, got: {polled}"
        );
    }
}

#[test]
fn a_majority_assigns_offsets_and_all_nodes_agree() {
    let mut cluster = LocalCluster::<Log>::new(3);
    cluster.run_ms(5);
    for (node, message, offset) in [(0, "1", r#""offset":0"#), (2, "[2,null]", r#""offset":1"#)] {
        cluster.take_replies();
        cluster.send(node, &send(message));
        assert!(cluster.take_replies().is_empty(), "expected no reply yet");
        cluster.run_ms(50);
        let replies = cluster.take_replies();
        replies[0].assert_contains(offset);
    }
    cluster.run_ms(1000);
    check_polls(&mut cluster, &["[[0,1],[1,[2,null]]]"]);
    let polled = cluster.request(1, r#""type":"poll","offsets":{"k":1,"other":5}"#);
    polled.assert_contains(r#""msgs":{"k":[[1,[2,null]]]}"#);
}

#[test]
fn a_lower_commit_is_ignored_and_a_negative_one_is_rejected() {
    let mut cluster = LocalCluster::<Log>::new(2);
    let commit = |offset: i64| format!(r#""type":"commit_offsets","offsets":{{"k":{offset}}}"#);
    let reply = cluster.request(1, &commit(9));
    reply.assert_contains("commit_offsets_ok");
    cluster.run_ms(1000);
    cluster.send(0, &commit(4));
    let list = r#""type":"list_committed_offsets","keys":["k","x"]"#;
    cluster.assert_all_reply(list, r#""offsets":{"k":9}"#);
    let rejection = cluster.request(0, &commit(-1));
    rejection.assert_contains(r#""code":12"#);
}

#[test]
fn a_send_to_a_cut_off_node_times_out_but_is_later_stored_once() {
    let mut cluster = LocalCluster::<Log>::new(3);
    cluster.run_ms(2000);
    cluster.take_replies();
    cluster.cut_off = vec![2];
    cluster.send(2, &send("5"));
    cluster.run_ms(8000);
    let replies = cluster.take_replies();
    let [error] = &replies[..] else {
        panic!("expected one reply: {replies:?}");
    };
    error.assert_contains(r#""type":"error""#);
    cluster.cut_off.clear();
    cluster.run_ms(6000);
    check_polls(&mut cluster, &["[[0,5]]"]);
}

#[test]
fn a_send_pending_during_an_epoch_change_takes_effect_once() {
    for node in [0, 1] {
        let mut cluster = LocalCluster::<Log>::with_clock(3, CLOCK);
        cluster.send(node, &send("1"));
        cluster.run_ms(2000);
        cluster.restart(node, EARLIER_CLOCK);
        cluster.send(node, &send("2"));
        cluster.send(2, &send("3"));
        cluster.run_ms(2500);
        let replies = cluster.take_replies().concat();
        assert_eq!(
            replies.matches("send_ok").count(),
            3,
            "every send should succeed when n{node} restarts, got: {replies}"
        );
        let logs = ["[[0,1],[1,2],[2,3]]", "[[0,1],[1,3],[2,2]]"];
        check_polls(&mut cluster, &logs);
    }
}

#[test]
fn a_voter_that_lost_its_state_does_not_count_towards_a_majority() {
    let mut cluster = LocalCluster::<Log>::new(3);
    for message in 0..5 {
        cluster.send(1, &send(&message.to_string()));
        cluster.run_ms(10);
    }
    cluster.run_ms(1000);
    cluster.restart(0, 2);
    cluster.cut_off = vec![0];
    cluster.send(0, &send("\"new\""));
    cluster.run_ms(100);
    cluster.cut_off = vec![1];
    cluster.send(2, &send("\"newer\""));
    cluster.run_ms(4000);
    // A poll must not skip what n1 may still have.
    cluster.request(0, POLL).assert_lacks("new");
    cluster.cut_off.clear();
    cluster.run_ms(4000);
    let logs = [
        r#"[[0,0],[1,1],[2,2],[3,3],[4,4],[5,"new"],[6,"newer"]]"#,
        r#"[[0,0],[1,1],[2,2],[3,3],[4,4],[5,"newer"],[6,"new"]]"#,
    ];
    check_polls(&mut cluster, &logs);
}
