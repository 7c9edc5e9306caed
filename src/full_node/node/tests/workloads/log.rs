//! The `kafka` workload: one log per key.

use super::*;

/// Returns a request that appends a message to log `k`.
fn send(message: &str) -> String {
    format!(r#""type":"send","key":"k","msg":{message}"#)
}

/// Polls log `k` from the start.
const POLL: &str = r#""type":"poll","offsets":{"k":0}"#;

/// Checks that every node returns one of `logs` for `k`.
fn check_polls(cluster: &mut Network, logs: &[&str]) {
    for node in 0..cluster.nodes.len() {
        let polled = cluster.ask(node, POLL);
        let is_expected = |log: &&str| polled.contains(&format!(r#""msgs":{{"k":{log}}}"#));
        assert!(
            logs.iter().any(is_expected),
            "n{node}'s poll should return one of {logs:?}, got: {polled}"
        );
    }
}

#[test]
fn a_majority_assigns_offsets_and_all_nodes_agree() {
    let mut cluster = start(Name::Kafka, 3);
    cluster.run(ms(5));
    for (node, message, offset) in [(0, "1", r#""offset":0"#), (2, "[2,null]", r#""offset":1"#)] {
        let number = cluster.request(node, &send(message));
        assert!(cluster.reply(number).is_none(), "expected no reply yet");
        cluster.run(ms(50));
        cluster.reply_text(number).assert_contains(offset);
    }
    cluster.run(ms(1000));
    check_polls(&mut cluster, &["[[0,1],[1,[2,null]]]"]);
    let polled = cluster.ask(1, r#""type":"poll","offsets":{"k":1,"other":5}"#);
    polled.assert_contains(r#""msgs":{"k":[[1,[2,null]]]}"#);
}

#[test]
fn a_lower_commit_is_ignored_and_a_negative_one_is_rejected() {
    let mut cluster = start(Name::Kafka, 2);
    let commit = |offset: i64| format!(r#""type":"commit_offsets","offsets":{{"k":{offset}}}"#);
    let reply = cluster.ask(1, &commit(9));
    reply.assert_contains("commit_offsets_ok");
    cluster.run(ms(1000));
    cluster.request(0, &commit(4));
    let list = r#""type":"list_committed_offsets","keys":["k","x"]"#;
    cluster.assert_all_reply(list, r#""offsets":{"k":9}"#);
    let rejection = cluster.ask(0, &commit(-1));
    rejection.assert_contains(r#""code":12"#);
}

#[test]
fn a_send_to_a_cut_off_node_times_out_but_is_later_stored_once() {
    let mut cluster = start(Name::Kafka, 3);
    cluster.run(ms(2000));
    cluster.isolate(2);
    let reply = cluster.call(2, &send("5"), ms(8000));
    reply.assert_contains(r#""type":"error""#);
    cluster.cuts.clear();
    cluster.run(ms(6000));
    check_polls(&mut cluster, &["[[0,5]]"]);
}

#[test]
fn a_send_pending_during_an_epoch_change_takes_effect_once() {
    for node in [0, 1] {
        let mut cluster = start_with_clock(Name::Kafka, 3);
        let before = cluster.request(node, &send("1"));
        cluster.run(ms(2000));
        cluster.restart_with_epoch(node, EARLIER_CLOCK);
        let after = cluster.request(node, &send("2"));
        let elsewhere = cluster.request(2, &send("3"));
        cluster.run(ms(2500));

        for number in [before, after, elsewhere] {
            cluster.reply_text(number).assert_contains("send_ok");
        }
        let logs = ["[[0,1],[1,2],[2,3]]", "[[0,1],[1,3],[2,2]]"];
        check_polls(&mut cluster, &logs);
    }
}

#[test]
fn a_voter_that_lost_its_state_does_not_count_towards_a_majority() {
    let mut cluster = start(Name::Kafka, 3);
    for message in 0..5 {
        cluster.request(1, &send(&message.to_string()));
        cluster.run(ms(10));
    }
    cluster.run(ms(1000));
    cluster.restart_with_epoch(0, 2);
    cluster.isolate(0);
    cluster.request(0, &send("\"new\""));
    cluster.run(ms(100));
    cluster.cuts.clear();
    cluster.isolate(1);
    cluster.request(2, &send("\"newer\""));
    cluster.run(ms(4000));
    // A poll must not skip what n1 may still have.
    cluster.ask(0, POLL).assert_lacks("new");
    cluster.cuts.clear();
    cluster.run(ms(4000));
    let logs = [
        r#"[[0,0],[1,1],[2,2],[3,3],[4,4],[5,"new"],[6,"newer"]]"#,
        r#"[[0,0],[1,1],[2,2],[3,3],[4,4],[5,"newer"],[6,"new"]]"#,
    ];
    check_polls(&mut cluster, &logs);
}
