//! The `lin-kv`, `txn-list-append` and `txn-rw-register` workloads.

use super::*;

/// Returns a request that executes these operations as one transaction.
fn txn(operations: &str) -> String {
    format!(r#""type":"txn","txn":[{operations}]"#)
}

/// Two of the seven nodes are non-voters.
#[test]
fn every_lin_kv_node_reads_an_acknowledged_write() {
    let mut cluster = start(Name::LinKv, 7);
    // The value is nested as deeply as the node accepts.
    let value = format!("{}{}", "[".repeat(100), "]".repeat(100));
    cluster.run(ms(1));
    for writer in [6, 0, 3] {
        let write = format!(r#""type":"write","key":"k{writer}","value":{value}"#);
        let reply = cluster.call(writer, &write, ms(1500));
        reply.assert_contains("write_ok");
        for reader in 0..7 {
            let read = format!(r#""type":"read","key":"k{writer}""#);
            let reply = cluster.call(reader, &read, ms(100));
            reply.assert_contains(&format!(r#""value":{value}"#));
        }
    }
}

#[test]
fn a_transaction_reads_all_previously_acknowledged_appends() {
    let mut cluster = start(Name::TxnListAppend, 7);
    cluster.run(ms(1));
    let mut list = Vec::new();
    for node in 0..7 {
        let append = txn(&format!(r#"["append",1,{node}],["r",1,null]"#));
        let reply = cluster.call(node, &append, ms(1500));
        list.push(node.to_string());
        let read = format!(r#"["r",1,[{}]]"#, list.join(","));
        reply.assert_contains(&read);
    }
}

#[test]
fn a_transaction_reads_its_own_writes_and_publishes_only_the_last() {
    let mut cluster = start(Name::Txn, 2);
    let operations = r#"["r",1,null],["w",1,"a"],["r",1,null],["w",1,"b"],["w",[2],{"c":1.50}]"#;
    let reply = cluster.ask(0, &txn(operations));
    let expected =
        r#""txn":[["r",1,null],["w",1,"a"],["r",1,"a"],["w",1,"b"],["w",[2],{"c":1.50}]]"#;
    reply.assert_contains(expected);
    cluster.run(ms(1000));
    let reply = cluster.ask(1, &txn(r#"["r",[2],null],["r",1,null]"#));
    reply.assert_contains(r#""txn":[["r",[2],{"c":1.50}],["r",1,"b"]]"#);
}

#[test]
fn one_invalid_operation_fails_the_whole_transaction() {
    let mut cluster = start(Name::Txn, 2);
    cluster.request(0, &txn(r#"["w",1,"b"]"#));
    let rejection = cluster.ask(0, &txn(r#"["w",1,5],["append",1,2]"#));
    rejection.assert_contains(r#""code":12"#);
    let reply = cluster.ask(0, &txn(r#"["r",1,null]"#));
    reply.assert_contains(r#"["r",1,"b"]"#);
}

#[test]
fn the_highest_node_id_wins_among_concurrent_writes() {
    let mut cluster = start(Name::Txn, 3);
    for node in 0..3 {
        cluster.request(node, &txn(&format!(r#"["w","k",{node}]"#)));
    }
    cluster.run(ms(1000));
    cluster.assert_all_reply(&txn(r#"["r","k",null]"#), r#"["r","k",2]"#);
    cluster.request(1, &txn(r#"["r","k",null],["w","k","later"]"#));
    cluster.run(ms(1000));
    let reply = cluster.ask(2, &txn(r#"["r","k",null]"#));
    reply.assert_contains("later");
}

/// Starts two nodes that agree on the value 3, after three writes, and then cuts them off.
fn start_apart() -> Network {
    let mut cluster = start_with_clock(Name::Txn, 2);
    for value in 1..=3 {
        cluster.ask(1, &txn(&format!(r#"["w",1,{value}]"#)));
    }
    cluster.run(ms(2000));
    cluster.isolate(1);
    cluster
}

/// Heals the network, and checks the value that the nodes agree on.
#[track_caller]
fn assert_winner(mut cluster: Network, value: u8) {
    cluster.cuts.clear();
    cluster.run(ms(20_000));
    cluster.assert_all_reply(&txn(r#"["r",1,null]"#), &format!(r#"["r",1,{value}]"#));
}

#[test]
fn a_write_after_a_restart_beats_the_forgotten_ones() {
    let mut cluster = start_apart();
    cluster.restart_with_epoch(1, CLOCK + 1);
    cluster.ask(1, &txn(r#"["w",1,4]"#));
    assert_winner(cluster, 4);
}

#[test]
fn a_write_after_a_restart_loses_to_a_later_one_elsewhere() {
    let mut cluster = start_apart();
    cluster.restart_with_epoch(1, CLOCK + 1);
    cluster.ask(1, &txn(r#"["w",1,4]"#));
    cluster.run(ms(1));
    cluster.ask(0, &txn(r#"["w",1,5]"#));
    assert_winner(cluster, 5);
}

#[test]
fn a_node_with_a_slow_clock_overwrites_what_it_has_seen() {
    let mut cluster = start_apart();
    cluster.cuts.clear();
    cluster.restart_with_epoch(1, EARLIER_CLOCK);
    cluster.run(ms(5000));
    let reply = cluster.ask(1, &txn(r#"["r",1,null],["w",1,4]"#));
    reply.assert_contains(r#"["r",1,3]"#);
    assert_winner(cluster, 4);
}

#[test]
fn a_transaction_with_an_oversized_reply_writes_nothing() {
    let mut cluster = start(Name::Txn, 1);
    let value = format!(r#""{}""#, "x".repeat(99_998));
    cluster.ask(0, &txn(&format!(r#"["w",1,{value}]"#)));
    let reads = |key: u8| vec![format!(r#"["r",{key},null]"#); 160].join(",");
    // Key 1 is already stored; key 2 is written by the transaction itself.
    for key in [1, 2] {
        let reply = cluster.ask(0, &txn(&format!(r#"["w",2,{value}],{}"#, reads(key))));
        assert!(
            reply.contains("reads too much: 16000000 bytes"),
            "reading key {key} should be rejected as too large, got: {reply:.200}"
        );
    }
    let reply = cluster.ask(0, &txn(r#"["r",2,null]"#));
    reply.assert_contains(r#"["r",2,null]"#);
    // The limit applies to the value at the time of the read.
    let reply = cluster.ask(0, &txn(&format!(r#"["w",1,5],{}"#, reads(1))));
    assert_eq!(reply.matches(r#"["r",1,5]"#).count(), 160);
}
