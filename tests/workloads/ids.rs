//! The `unique-ids` workload.

use hubcast::json::Json;
use hubcast::workload::unique_ids::UniqueIds;

use crate::cluster::config;
use crate::memory_disk::MemoryDisk;
use crate::{CLOCK, EARLIER_CLOCK, LocalCluster};

/// Requests an ID. IDs are fixed-length strings, because some clients round large numbers.
fn generate(cluster: &mut LocalCluster<UniqueIds>, node: usize) -> String {
    let reply = cluster.request(node, r#""type":"generate""#);
    let json = Json::parse(reply.as_bytes()).unwrap();
    let id = json.get("id").and_then(Json::as_str);
    let id = id.unwrap_or_else(|| panic!("expected a string id in: {reply}"));
    assert_eq!(id.len(), 16, "wrong length of the id {id:?}");
    id.to_owned()
}

#[test]
fn ids_generated_in_the_same_millisecond_are_unique() {
    let mut cluster = LocalCluster::new(3);
    let mut ids = Vec::new();
    // More than the 4096 that a node can count in a millisecond.
    for _ in 0..4200 {
        for node in 0..3 {
            ids.push(generate(&mut cluster, node));
        }
    }
    cluster.run_ms(5);
    ids.push(generate(&mut cluster, 0));
    let count = ids.len();
    ids.sort_unstable();
    ids.dedup();
    assert_eq!(ids.len(), count);
}

#[test]
fn a_journal_keeps_ids_increasing_when_the_clock_is_set_back() {
    let disks = [MemoryDisk::with([])];
    let mut ids = Vec::new();
    for clock in [CLOCK, EARLIER_CLOCK, 1] {
        let mut cluster = LocalCluster::with_journals(config(clock), &disks);
        for _ in 0..5000 {
            ids.push(generate(&mut cluster, 0));
        }
    }
    assert!(ids.is_sorted_by(|a, b| a < b));
}

#[test]
fn ids_continue_to_increase_when_the_epoch_is_raised() {
    let mut cluster = LocalCluster::with_clock(3, CLOCK);
    cluster.run_ms(2000);
    cluster.restart(1, EARLIER_CLOCK);
    let mut ids = Vec::new();
    for _ in 0..3000 {
        ids.push(generate(&mut cluster, 1));
        cluster.run_ms(1);
    }
    let (_, link) = cluster.nodes[1].links().next().unwrap();
    assert!(link.epochs().0 > CLOCK, "the epoch should have been raised");
    assert!(ids.is_sorted_by(|a, b| a < b));
}
