//! Randomised tests with large values. Whatever clients store, nodes must be able to parse their
//! own messages and journals.

use hubcast::config::Config;
use hubcast::json::Json;
use hubcast::node::Node;
use hubcast::stdio::MAX_LINE;
use hubcast::workload::Workload;
use hubcast::workload::counter::{GCounter, PnCounter};
use hubcast::workload::json_set::{JsonBroadcast, JsonGSet};
use hubcast::workload::lin_kv::LinKv;
use hubcast::workload::list_append::TxnListAppend;
use hubcast::workload::log::Log;
use hubcast::workload::txn::Txn;
use hubcast::workload::unique_ids::UniqueIds;

use crate::LocalCluster;
use crate::memory_disk::MemoryDisk;
use crate::test_random::Random;
use crate::test_size::full_or_reduced;

impl Random {
    /// Random JSON of roughly, and often exactly, this length.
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

    /// Usually a short length, but sometimes one just below or above `limit`.
    fn length(&mut self, limit: usize) -> usize {
        match self.below(8) {
            0 => limit - self.below(40),
            1 => limit + 1 + self.below(40),
            2 => limit / 2,
            _ => 2 + self.below(20),
        }
    }
}

/// Stores random values in a cluster, then reopens each journal.
fn check<W: Workload>(seed: u64, mut request: impl FnMut(&mut Random) -> String) {
    println!("{}, seed {seed}", std::any::type_name::<W>());
    let mut random = Random(seed);
    let disks: Vec<MemoryDisk> = (0..3).map(|_| MemoryDisk::with([])).collect();
    let mut cluster = LocalCluster::<W>::with_journals(Config::default(), &disks);
    for _ in 0..20 {
        for _ in 0..=random.below(5) {
            cluster.send(random.below(3), &request(&mut random));
        }
        cluster.run_ms(100);
    }
    assert!(cluster.take_replies().concat().contains("_ok"));
    cluster.run_ms(20_000);
    // Every line stays well below the length that a reader accepts.
    let assert_short = |bytes| {
        assert!(
            bytes < MAX_LINE / 4,
            "a line should be well below the limit of {MAX_LINE} bytes, but has {bytes}"
        )
    };
    assert_short(cluster.longest_line);
    assert!(
        cluster.faults.is_empty(),
        "expected no rejected or torn input, got {:?}",
        cluster.faults
    );
    for disk in &disks {
        for line in disk.file.borrow().split_inclusive(|&byte| byte == b'\n') {
            assert_short(line.len());
            assert!(line.get(9..).is_none_or(|text| Json::parse(text).is_ok()));
        }
    }
    let restarted = LocalCluster::<W>::with_journals(Config::default(), &disks);
    let pieces = |node: &Node<W>| node.workload().pieces().collect::<Vec<_>>();
    for (after, before) in restarted.nodes.iter().zip(&cluster.nodes) {
        assert!(
            pieces(after) == pieces(before),
            "a restart should preserve the state"
        );
    }
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn values_are_sent_and_stored_in_short_lines() {
    check_all(1);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn values_are_sent_and_stored_in_short_lines_across_many_seeds() {
    full_or_reduced(2..30, 2..3).for_each(check_all);
}

fn check_all(seed: u64) {
    const VALUE: usize = 1 << 20;
    const COMMAND: usize = 128 << 10;
    let integer = |random: &mut Random| random.below(1 << 40);
    check::<JsonBroadcast>(seed, |random| {
        format!(r#""type":"broadcast","message":{}"#, integer(random))
    });
    check::<JsonGSet>(seed, |random| {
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
