//! Tests journaling without file I/O: which records a node produces, and what state it restores
//! from them.

use std::collections::BTreeSet;

use hubcast::config::Config;
use hubcast::journal::{Journal, MIN_COMPACTION_LENGTH};
use hubcast::node::{AnyNode, Node};
use hubcast::time::Instant;
use hubcast::workload::broadcast::Broadcast;

#[path = "../src/hubcast/journal/memory_disk.rs"]
mod memory_disk;
use hubcast::journal::Disk;
use memory_disk::MemoryDisk;

fn config(has_journal: bool) -> Config {
    Config {
        data_dir: has_journal.then(|| "data".into()),
        ..Config::default()
    }
}

fn send(node: &mut Node<Broadcast>, src: &str, body: &str) {
    let line = format!(r#"{{"src":"{src}","dest":"n0","body":{{{body}}}}}"#);
    node.handle_line(Instant::ZERO, line.as_bytes());
}

const INIT: &str = r#""type":"init","msg_id":1,"node_id":"n0","node_ids":["n0","n1"]"#;

/// Starts a node and restores its state from the journal in `memory`.
fn start_node(config: Config, memory: &MemoryDisk) -> Node<Broadcast> {
    let mut node = Node::new(config);
    assert_eq!(
        node.wants_journal(),
        None,
        "a node should want no journal before init"
    );
    send(&mut node, "c0", INIT);
    assert_eq!(node.wants_journal(), Some("n0"));
    let Ok((_, state)) = Journal::open(Box::new(memory.clone()), "n0", MIN_COMPACTION_LENGTH)
    else {
        panic!("the node should want a journal");
    };
    node.restore(Instant::ZERO, state);
    assert_eq!(node.wants_journal(), None);
    node
}

/// Drains the node's pending journal records, and strips their checksums.
fn take_records(node: &mut Node<Broadcast>) -> String {
    let mut out = Vec::new();
    while node.poll_persist(&mut out) {}
    let text = String::from_utf8(out).unwrap();
    text.lines()
        .map(|line| &line[9..])
        .collect::<Vec<_>>()
        .join(" ")
}

/// Ends the turn and drains the outgoing messages.
fn take_messages(node: &mut Node<Broadcast>) -> String {
    let mut out = Vec::new();
    node.end_turn(Instant::ZERO);
    while node.poll_transmit(&mut out) {}
    String::from_utf8(out).unwrap()
}

#[test]
fn startup_persists_the_epoch_and_each_turn_writes_one_record() {
    let mut node = start_node(config(true), &MemoryDisk::with([]));
    let start = r#"{"journal":6,"node":"n0","workload":"broadcast"} {"epoch":1}"#;
    assert_eq!(take_records(&mut node), start);
    send(
        &mut node,
        "c0",
        r#""type":"broadcast","msg_id":2,"message":7"#,
    );
    let delta = r#""type":"delta","epoch":1,"peer":0,"offset":0,"values":[7,8],"ack":0,"held":0"#;
    send(&mut node, "n1", delta);
    send(
        &mut node,
        "c0",
        r#""type":"broadcast","msg_id":3,"message":8"#,
    );
    send(&mut node, "c0", r#""type":"read","msg_id":4"#);
    assert_eq!(take_records(&mut node), r#"{"items":[7,8]}"#);
    assert_eq!(
        take_records(&mut node),
        "",
        "records should be written only once"
    );
    send(&mut node, "c0", r#""type":"read","msg_id":5"#);
    assert_eq!(take_records(&mut node), "", "a read should cause no write");
}

#[test]
fn a_restart_restores_items_and_sends_a_digest_immediately() {
    let mut first = start_node(config(true), &MemoryDisk::with([]));
    send(&mut first, "c0", r#""type":"broadcast","message":7"#);
    let memory = MemoryDisk::with([]);
    while first.poll_persist(&mut memory.file.borrow_mut()) {}
    let mut second = start_node(config(true), &memory);
    assert!(second.workload().values().iter().eq([7]));
    assert_eq!(take_records(&mut second), r#"{"epoch":2}"#);
    let messages = take_messages(&mut second);
    assert!(messages.contains(r#""type":"init_ok""#), "{messages}");
    let sync = r#""type":"sync","epoch":2,"peer":0,"#;
    assert!(
        messages.contains(sync) && messages.contains("[[7,7]]"),
        "{messages}"
    );
}

#[test]
fn epochs_always_increase_and_never_lag_the_clock() {
    let mut epochs = BTreeSet::new();
    let memory = MemoryDisk::with([]);
    for clock in [1000, 5, 3000] {
        let config = Config {
            epoch: clock,
            ..config(true)
        };
        let mut node = start_node(config, &memory);
        while node.poll_persist(&mut memory.file.borrow_mut()) {}
        epochs.insert(node.links().next().unwrap().1.epochs().0);
    }
    assert_eq!(epochs, BTreeSet::from([1000, 1001, 3000]));
}

#[test]
fn a_node_without_a_journal_neither_stores_nor_awaits_state() {
    let mut node = Node::new(config(false));
    send(&mut node, "c0", INIT);
    assert_eq!(node.wants_journal(), None);
    send(&mut node, "c0", r#""type":"broadcast","message":7"#);
    assert_eq!(take_records(&mut node), "");
}
