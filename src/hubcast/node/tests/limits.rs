//! What nodes write, they can read, whatever clients store: random clusters with long values.

use std::collections::VecDeque;

use super::*;
use crate::journal::memory_disk::MemoryDisk;
use crate::stdio::MAX_LINE;
use crate::test_size::full_or_reduced;
use crate::workload::broadcast::{Broadcast, GSet};
use crate::workload::counter::{GCounter, PnCounter};
use crate::workload::lin_kv::LinKv;
use crate::workload::list_append::TxnListAppend;
use crate::workload::log::Log;
use crate::workload::tests::Random;
use crate::workload::txn::Txn;
use crate::workload::unique_ids::UniqueIds;

impl Random {
    /// JSON of any kind with about this length, and often exactly this one.
    fn json(&mut self, length: usize) -> String {
        let list = |element: &str| {
            let count = length.saturating_sub(2) / (element.len() + 1);
            format!("[{}]", vec![element; count].join(","))
        };
        match self.below(6) {
            0 => format!("\"{}\"", "x".repeat(length.saturating_sub(2))),
            1 => format!("\"{}\"", "\\u0001".repeat(length.saturating_sub(2) / 6)),
            2 => list("0"),
            3 => list("[]"),
            4 => list(r#"{"":1.0}"#),
            _ => "[".repeat(100) + &"]".repeat(100),
        }
    }

    /// A length: mostly a short one, sometimes one just below or above a limit.
    fn length(&mut self, limit: usize) -> usize {
        match self.below(8) {
            0 => limit - self.below(40),
            1 => limit + 1 + self.below(40),
            2 => limit / 2,
            _ => 2 + self.below(20),
        }
    }
}

/// Three nodes with journals. Messages arrive at once.
struct Cluster<W: Workload> {
    nodes: Vec<Node<W>>,
    journals: Vec<Journal>,
    now: Instant,
    in_transit: VecDeque<(usize, Vec<u8>)>,
    replies: String,
}

/// Starts node `index` with its journal.
fn start<W: Workload>(index: usize, now: Instant, disk: MemoryDisk) -> (Node<W>, Journal) {
    let mut node = Node::new(Config {
        data_dir: Some("unused".into()),
        ..Config::default()
    });
    let ids = r#""n0","n1","n2""#;
    let body = format!(r#""type":"init","msg_id":1,"node_id":"n{index}","node_ids":[{ids}]"#);
    let line = format!(r#"{{"src":"c","dest":"n{index}","body":{{{body}}}}}"#);
    node.handle_line(now, line.as_bytes());
    for line in disk.file.borrow().split_inclusive(|&byte| byte == b'\n') {
        // Written lines are far shorter than those that the reader accepts.
        assert!(line.len() < MAX_LINE / 4, "{} bytes", line.len());
        assert!(line.get(9..).is_none_or(|text| Json::parse(text).is_ok()));
    }
    let disk = Box::new(MemoryDisk {
        room: usize::MAX,
        ..disk
    });
    let journal = AnyNode::open_journal(&mut node, now, disk, 1 << 20);
    (node, journal.expect("an intact journal"))
}

impl<W: Workload> Cluster<W> {
    /// Ends the turn of a node, stores its records and sends its messages.
    fn end_turn(&mut self, index: usize) {
        let node = &mut self.nodes[index];
        node.end_turn(self.now);
        let mut records = Vec::new();
        if node.poll_persist(&mut records) {
            let stored = self.journals[index].store(&records, || node.short_form());
            assert!(stored.expect("stored").is_none());
        }
        let mut out = Vec::new();
        poll_output(node, &mut out);
        for line in out.split(|&byte| byte == b'\n').filter(|l| !l.is_empty()) {
            assert!(line.len() < MAX_LINE / 4, "{} bytes", line.len());
            let (_, dest) = line.split_at(r#"{"src":"n0","dest":""#.len());
            match dest {
                [b'n', digit, ..] => {
                    let to = usize::from(digit - b'0');
                    self.in_transit.push_back((to, line.to_vec()));
                }
                _ => self.replies += &String::from_utf8_lossy(&line[..line.len().min(300)]),
            }
        }
        while let Some(event) = node.poll_event() {
            let is_fault = matches!(event, Event::Refused(..) | Event::Torn(..));
            assert!(!is_fault, "{event:?}");
        }
    }

    fn run(&mut self, millis: u64) {
        let end = self.now + std::time::Duration::from_millis(millis);
        loop {
            while let Some((to, line)) = self.in_transit.pop_front() {
                self.nodes[to].handle_line(self.now, &line);
                self.end_turn(to);
            }
            let due = self.nodes.iter().filter_map(Node::poll_timeout).min();
            let Some(at) = due.filter(|at| *at <= end) else {
                break;
            };
            self.now = self.now.max(at);
            (0..self.nodes.len()).for_each(|index| self.end_turn(index));
        }
        self.now = end;
    }
}

/// Stores random values in a cluster, and opens each journal again.
fn check<W: Workload>(seed: u64, mut request: impl FnMut(&mut Random) -> String) {
    println!("{}, seed {seed}", std::any::type_name::<W>());
    let mut random = Random(seed);
    let disks: Vec<MemoryDisk> = (0..3).map(|_| MemoryDisk::with([])).collect();
    let members = disks.iter().enumerate();
    let members = members.map(|(index, disk)| start(index, Instant::ZERO, disk.clone()));
    let (nodes, journals) = members.unzip();
    let mut cluster = Cluster::<W> {
        nodes,
        journals,
        now: Instant::ZERO,
        in_transit: VecDeque::new(),
        replies: String::new(),
    };
    for _ in 0..20 {
        for number in 0..=random.below(5) {
            let (node, body) = (random.below(3), request(&mut random));
            let body = format!(r#"{{"msg_id":{number},{body}}}"#);
            let line = format!(r#"{{"src":"c","dest":"n{node}","body":{body}}}"#);
            cluster.in_transit.push_back((node, line.into_bytes()));
        }
        cluster.run(100);
    }
    assert!(cluster.replies.contains("_ok"), "{}", cluster.replies);
    cluster.run(20_000);
    for (index, disk) in disks.iter().enumerate() {
        let (node, _) = start::<W>(index, cluster.now, disk.clone());
        let pieces = |node: &Node<W>| node.workload.pieces().collect::<Vec<_>>();
        assert!(pieces(&node) == pieces(&cluster.nodes[index]));
    }
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn whatever_clients_store_is_sent_stored_and_read_in_short_lines() {
    check_all(1);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn whatever_clients_store_with_many_seeds_is_sent_stored_and_read_in_short_lines() {
    full_or_reduced(2..30, 2..3).for_each(check_all);
}

/// Checks all workloads.
fn check_all(seed: u64) {
    const VALUE: usize = 1 << 20;
    const COMMAND: usize = 128 << 10;
    let integer = |random: &mut Random| random.below(1 << 40);
    check::<Broadcast>(seed, |random| {
        format!(r#""type":"broadcast","message":{}"#, integer(random))
    });
    check::<GSet>(seed, |random| {
        format!(r#""type":"add","element":{}"#, integer(random))
    });
    check::<GCounter>(seed, |random| {
        format!(r#""type":"add","delta":{}"#, integer(random))
    });
    check::<PnCounter>(seed, |random| {
        format!(r#""type":"add","delta":-{}"#, integer(random))
    });
    check::<UniqueIds>(seed, |_| r#""type":"generate""#.into());
    check::<Log>(seed, |random| {
        let length = random.length(4096);
        let key = ["x", "\\u0001", "\\\""][random.below(3)].repeat(length);
        let length = random.length(VALUE);
        let msg = random.json(length);
        match random.below(9) {
            0 => format!(r#""type":"commit_offsets","offsets":{{"{key}":7}}"#),
            _ => format!(r#""type":"send","key":"{key}","msg":{msg}"#),
        }
    });
    check::<Txn>(seed, |random| {
        let length = random.length(VALUE);
        let (key, value) = (random.json(10), random.json(length));
        let writes = [format!(r#"["w",{key},{value}]"#), r#"["w",1,2]"#.into()];
        let many = vec![writes[1].clone(); random.length(VALUE / 8)];
        let writes = [&writes[..], &many][random.below(2)].join(",");
        format!(r#""type":"txn","txn":[{writes}]"#)
    });
    check::<LinKv>(seed, |random| {
        let length = random.length(COMMAND);
        let (key, value) = (random.json(10), random.json(length));
        match random.below(5) {
            0 => format!(r#""type":"read","key":{key}"#),
            _ => format!(r#""type":"write","key":{key},"value":{value}"#),
        }
    });
    check::<TxnListAppend>(seed, |random| {
        let length = random.length(COMMAND);
        let element = random.json(length);
        let key = random.below(3);
        format!(r#""type":"txn","txn":[["append",{key},{element}],["r",{key},null]]"#)
    });
}
