//! Tests journaling without file I/O: which records a node produces, and what state it restores
//! from them.

use std::collections::BTreeSet;

use super::*;
use crate::journal::MIN_COMPACTION_LENGTH;
use crate::journal::memory_disk::MemoryDisk;

const INIT: &str = r#""type":"init","msg_id":1,"node_id":"n0","node_ids":["n0","n1"]"#;

/// Starts a node whose clock reads `epoch`, and restores its state from the journal on `disk`.
fn start_node(epoch: u64, disk: &MemoryDisk) -> Node<JsonBroadcast> {
    let mut node = Node::new(Config {
        epoch,
        data_dir: Some("data".into()),
        ..Config::default()
    });
    assert_eq!(
        node.wants_journal(),
        None,
        "the node should not ask for a journal before init"
    );
    request(&mut node, INIT);
    assert_eq!(node.wants_journal(), Some("n0"));
    let disk = Box::new(disk.clone());
    node.open_journal(ms(0), disk, MIN_COMPACTION_LENGTH)
        .unwrap();
    assert_eq!(node.wants_journal(), None);
    node
}

/// Passes a client's request to the node, and leaves the reply queued.
fn request(node: &mut Node<JsonBroadcast>, body: &str) {
    node.handle_line(ms(0), line("c0", "n0", body).as_bytes());
}

/// Drains the node's pending journal records, and strips their checksums.
fn take_records(node: &mut Node<JsonBroadcast>) -> String {
    let mut out = Vec::new();
    while node.poll_persist(&mut out) {}
    let text = String::from_utf8(out).unwrap();
    Vec::from_iter(text.lines().map(|line| &line[9..])).join(" ")
}

#[test]
fn startup_persists_the_epoch_and_each_turn_writes_one_record() {
    let mut node = start_node(1, &MemoryDisk::default());
    let start = r#"{"journal":8,"node":"n0","workload":"broadcast"} {"epoch":1}"#;
    assert_eq!(take_records(&mut node), start);
    request(&mut node, r#""type":"broadcast","msg_id":2,"message":7"#);
    node.handle_line(ms(0), line("n1", "n0", &first_delta(&[7, 8])).as_bytes());
    request(&mut node, r#""type":"broadcast","msg_id":3,"message":8"#);
    request(&mut node, r#""type":"read","msg_id":4"#);
    assert_eq!(take_records(&mut node), r#"{"items":[7,8]}"#);
    assert_eq!(
        take_records(&mut node),
        "",
        "no record should be written twice"
    );
    request(&mut node, r#""type":"read","msg_id":5"#);
    assert_eq!(take_records(&mut node), "", "a read should cause no write");
}

#[test]
fn a_restart_restores_items_and_sends_a_digest_immediately() {
    let mut first = start_node(1, &MemoryDisk::default());
    request(&mut first, r#""type":"broadcast","message":7"#);
    let memory = MemoryDisk::with([]);
    while first.poll_persist(&mut memory.file.borrow_mut()) {}
    let mut second = start_node(1, &memory);
    assert_eq!(values(&second), [7]);
    assert_eq!(take_records(&mut second), r#"{"epoch":2}"#);
    let sent = end_turn(&mut second, ms(0));
    sent[0].body.assert_contains(r#""type":"init_ok""#);
    let sync = r#""type":"sync","epoch":2,"peer":0,"#;
    sent[1].body.assert_contains_all(&[sync, "[[7,7]]"]);
}

#[test]
fn epochs_always_increase_and_never_lag_the_clock() {
    let mut epochs = BTreeSet::new();
    let memory = MemoryDisk::with([]);
    for clock in [1000, 5, 3000] {
        let mut node = start_node(clock, &memory);
        while node.poll_persist(&mut memory.file.borrow_mut()) {}
        epochs.insert(node.links().next().unwrap().1.epochs().0);
    }
    assert_eq!(epochs, BTreeSet::from([1000, 1001, 3000]));
}

#[test]
fn a_node_without_a_journal_neither_stores_nor_awaits_state() {
    let mut node = node(2, "n0");
    assert_eq!(node.wants_journal(), None);
    broadcast(&mut node, ms(0), 7);
    assert_eq!(take_records(&mut node), "");
}

#[test]
fn raised_epoch_is_persisted() {
    let mut node = start_node(1, &MemoryDisk::default());
    assert_ne!(take_records(&mut node), "");
    receive(&mut node, ms(5), "n1", &ack_to(41));
    for sent in end_turn(&mut node, ms(5)) {
        sent.body.assert_contains(r#""epoch":43"#);
    }
    take_records(&mut node).assert_contains(r#"{"epoch":43}"#);
}
