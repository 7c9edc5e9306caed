//! The `unique-ids` workload.

use std::collections::BTreeSet;

use super::*;
use crate::workload::unique_ids::UniqueIds;

/// Requests an ID. IDs are strings, because some clients round large numbers.
fn generate(cluster: &mut Network, node: usize) -> String {
    let reply = cluster.ask(node, r#""type":"generate""#);
    let json = Json::parse(reply.as_bytes()).unwrap();
    let id = json.get("id").and_then(Json::as_str);
    let id = id.unwrap_or_else(|| panic!("expected a string id in: {reply}"));
    id.to_owned()
}

#[test]
fn ids_generated_in_the_same_millisecond_are_unique() {
    let mut cluster = start(Name::UniqueIds, 3);
    let mut ids = Vec::new();
    for _ in 0..300 {
        for node in 0..3 {
            ids.push(generate(&mut cluster, node));
        }
    }
    cluster.run(ms(5));
    ids.push(generate(&mut cluster, 0));
    let count = ids.len();
    ids.sort_unstable();
    ids.dedup();
    assert_eq!(ids.len(), count);
}

#[test]
fn ids_do_not_repeat_if_the_clock_and_the_journal_do() {
    let with_journal = Network::with_journals(Name::UniqueIds, CLOCK, &[b""]);
    for mut cluster in [start_with_clock(Name::UniqueIds, 1), with_journal] {
        let copy = cluster.disks.first().map(|_| cluster.journal(0));
        let mut ids = BTreeSet::new();
        for nonce in 1..4 {
            if let Some(copy) = &copy {
                cluster.disks[0].file.replace(copy.clone());
            }
            cluster.config.nonce = nonce;
            cluster.restart_with_epoch(0, CLOCK);

            assert!(ids.insert(generate(&mut cluster, 0)));
        }
    }
}

#[test]
fn a_journal_keeps_ids_increasing_when_the_clock_is_set_back() {
    let mut journal = Vec::new();
    let mut ids = Vec::new();
    for clock in [CLOCK, EARLIER_CLOCK, 1] {
        let mut cluster = Network::with_journals(Name::UniqueIds, clock, &[&journal]);
        for _ in 0..300 {
            ids.push(generate(&mut cluster, 0));
        }
        journal = cluster.journal(0);
    }
    assert!(ids.is_sorted_by(|a, b| a < b));
}

#[test]
fn ids_continue_to_increase_when_the_epoch_is_raised() {
    let mut cluster = start_with_clock(Name::UniqueIds, 3);
    cluster.run(ms(2000));
    cluster.restart_with_epoch(1, EARLIER_CLOCK);
    let mut ids = Vec::new();
    for _ in 0..3000 {
        ids.push(generate(&mut cluster, 1));
        cluster.run(ms(1));
    }
    let (_, link) = cluster.node::<UniqueIds>(1).links().next().unwrap();
    assert!(link.epochs().0 > CLOCK, "the epoch should have been raised");
    assert!(ids.is_sorted_by(|a, b| a < b));
}
