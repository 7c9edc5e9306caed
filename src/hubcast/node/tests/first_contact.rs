//! A restarted voter cannot tell whether a neighbour restarted too, so it greets each one.

use super::*;
use crate::journal::memory_disk::MemoryDisk;
use crate::workload::lin_kv::LinKv;

/// Starts the first of two voters from this journal.
fn start(disk: &MemoryDisk) -> Node<LinKv> {
    let mut node = Node::new(Config {
        data_dir: Some("memory".into()),
        ..Config::default()
    });
    let init = r#""type":"init","node_id":"n0","node_ids":["n0","n1"]"#;
    node.handle_line(ms(0), line("c0", "n0", init).as_bytes());
    let journal = AnyNode::open_journal(&mut node, ms(0), Box::new(disk.clone()), 0);
    journal.expect("an intact journal");
    node
}

/// Ends a turn and returns whether the node sent a voter a plain greeting.
fn greets(node: &mut Node<LinKv>, now: Instant) -> bool {
    let mut out = Vec::new();
    node.end_turn(now);
    poll_output(node, &mut out);
    String::from_utf8_lossy(&out).contains(r#""hello":false"#)
}

#[test]
fn restored_voter_greets_a_neighbour_on_first_contact() {
    let mut node = start(&MemoryDisk::with([]));
    let write = r#""type":"write","msg_id":1,"key":1,"value":5"#;
    node.handle_line(ms(0), line("c0", "n0", write).as_bytes());
    [0, 1000].into_iter().for_each(|at| node.end_turn(ms(at)));
    let journal: Vec<u8> = node.short_form().flatten().collect();

    let mut node = start(&MemoryDisk::with(journal));
    assert!(!greets(&mut node, ms(0)));
    let ack = r#""type":"ack","epoch":7,"peer":0,"offset":0,"ack":0,"held":0"#;
    node.handle_line(ms(10), line("n1", "n0", ack).as_bytes());
    assert!(greets(&mut node, ms(10)));
}
