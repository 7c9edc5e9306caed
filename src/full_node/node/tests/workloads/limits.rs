//! Randomised tests with large values. Whatever clients store, nodes must be able to parse their
//! own messages and journals.

use super::*;
use crate::event::Event;
use crate::stdio::MAX_LINE;
use crate::test_random::Random;
use crate::test_size::full_or_reduced;
use crate::workload::Workload;
use crate::workload::counter::{GCounter, PnCounter};
use crate::workload::json_set::{JsonBroadcast, JsonGSet};
use crate::workload::lin_kv::LinKv;
use crate::workload::list_append::TxnListAppend;
use crate::workload::log::Log;
use crate::workload::txn::Txn;
use crate::workload::unique_ids::UniqueIds;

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
fn check<W: Workload + 'static>(
    workload: Name,
    seed: u64,
    mut request: impl FnMut(&mut Random) -> String,
) {
    println!("{workload:?}, seed {seed}");
    let mut random = Random(seed);
    let mut cluster = Network::with_journals(workload, CLOCK, &[b""; 3]);

    let mut numbers = Vec::new();
    for _ in 0..20 {
        for _ in 0..=random.below(5) {
            numbers.push(cluster.request(random.below(3), &request(&mut random)));
        }
        cluster.run(ms(100));
    }
    assert!(
        numbers
            .iter()
            .any(|&number| cluster.is_acknowledged(number))
    );
    cluster.run(ms(20_000));
    assert_short(cluster.longest_line);
    assert_no_bad_input(&mut cluster);

    let journals = [0, 1, 2].map(|node| cluster.journal(node));
    for line in journals.concat().split_inclusive(|&byte| byte == b'\n') {
        assert_short(line.len());
        assert!(line.get(9..).is_none_or(|text| Json::parse(text).is_ok()));
    }

    // No time passes here, so all of a restarted node's state comes from its journal.
    for node in 0..3 {
        let before = Vec::from_iter(cluster.node::<W>(node).workload().pieces());
        cluster.restart(node);
        let after = Vec::from_iter(cluster.node::<W>(node).workload().pieces());
        assert!(after == before, "a restart should preserve the state");
    }
    assert_no_bad_input(&mut cluster);
}

fn assert_short(bytes: usize) {
    assert!(
        bytes < MAX_LINE / 4,
        "a line should be well below the limit of {MAX_LINE} bytes, but has {bytes}"
    );
}

fn assert_no_bad_input(cluster: &mut Network) {
    for node in &mut cluster.nodes {
        while let Some(event) = node.poll_event() {
            let is_bad = matches!(event, Event::Rejected { .. } | Event::TornWrite { .. });
            assert!(!is_bad, "expected no rejected or torn input, got {event:?}");
        }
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
    check::<JsonBroadcast>(Name::Broadcast, seed, |random| {
        format!(r#""type":"broadcast","message":{}"#, integer(random))
    });
    check::<JsonGSet>(Name::GSet, seed, |random| {
        format!(r#""type":"add","element":{}"#, integer(random))
    });
    check::<GCounter>(Name::GCounter, seed, |random| {
        format!(r#""type":"add","delta":{}"#, integer(random))
    });
    check::<PnCounter>(Name::PnCounter, seed, |random| {
        format!(r#""type":"add","delta":-{}"#, integer(random))
    });
    check::<UniqueIds>(Name::UniqueIds, seed, |_| r#""type":"generate""#.into());
    check::<Log>(Name::Kafka, seed, |random| {
        let length = random.length(4096);
        let key = ["x", "\\u0001", "\\\""][random.below(3)].repeat(length);
        let length = random.length(VALUE);
        let msg = random.json(length);
        match random.below(9) {
            0 => format!(r#""type":"commit_offsets","offsets":{{"{key}":7}}"#),
            _ => format!(r#""type":"send","key":"{key}","msg":{msg}"#),
        }
    });
    check::<Txn>(Name::Txn, seed, |random| {
        let length = random.length(VALUE);
        let (key, value) = (random.json(10), random.json(length));
        let writes = [format!(r#"["w",{key},{value}]"#), r#"["w",1,2]"#.into()];
        let many = vec![writes[1].clone(); random.length(VALUE / 8)];
        let writes = [&writes[..], &many][random.below(2)].join(",");
        format!(r#""type":"txn","txn":[{writes}]"#)
    });
    check::<LinKv>(Name::LinKv, seed, |random| {
        let length = random.length(COMMAND);
        let (key, value) = (random.json(10), random.json(length));
        match random.below(5) {
            0 => format!(r#""type":"read","key":{key}"#),
            _ => format!(r#""type":"write","key":{key},"value":{value}"#),
        }
    });
    check::<TxnListAppend>(Name::TxnListAppend, seed, |random| {
        let length = random.length(COMMAND);
        let element = random.json(length);
        let key = random.below(3);
        format!(r#""type":"txn","txn":[["append",{key},{element}],["r",{key},null]]"#)
    });
}
