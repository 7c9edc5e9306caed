//! Journals from different clusters never mix.

use std::collections::BTreeSet;

use super::network::{Network, ms};
use super::take_error;
use crate::event::Event;
use crate::journal::crc32;
use crate::json::Json;
use crate::test_text::Text;
use crate::workload_name::Name;

/// Starts a cluster from these journals, with the clocks set to day `generation`.
pub fn start(workload: Name, generation: u64, journals: &[impl AsRef<[u8]>]) -> Network {
    Network::with_journals(workload, generation * 86_400_000_000, journals)
}

/// Stores `writes` values, each `generation` bytes long, in a new cluster. Returns its journals.
pub fn run_cluster(workload: Name, generation: u64, nodes: usize, writes: usize) -> Vec<Vec<u8>> {
    let mut network = start(workload, generation, &vec![b""; nodes]);
    for _ in 0..writes {
        assert_writes(&mut network, 0, generation as usize);
    }
    network.run(ms(10_000));
    (0..nodes).map(|node| network.journal(node)).collect()
}

/// Waits for the reply to this request.
pub fn await_reply(network: &mut Network, number: usize) -> String {
    for _ in 0..5000 {
        if let Some(reply) = network.reply(number) {
            return reply.body.to_string();
        }
        network.run(ms(1));
    }
    "no reply".into()
}

pub fn assert_writes(network: &mut Network, node: usize, bytes: usize) {
    let number = network.write(node, 0, bytes);
    let reply = await_reply(network, number);
    assert!(
        reply.contains("_ok\""),
        "a write on n{node} should succeed, got {reply}"
    );
}

pub fn read(network: &mut Network, node: usize) -> String {
    read_key(network, node, 0)
}

/// Waits for a node to read what [`Network::write`] has stored under `key`.
pub fn read_key(network: &mut Network, node: usize, key: usize) -> String {
    let fields = match network.config.workload {
        Name::Kafka => format!(r#""type":"poll","offsets":{{"{key}":0}}"#),
        Name::LinKv => format!(r#""type":"read","key":{key}"#),
        _ => format!(r#""type":"txn","txn":[["r",{key},null]]"#),
    };
    let number = network.request(node, &fields);
    await_reply(network, number)
}

/// Asserts that every node returns only the writes from run `generation`.
fn assert_reads(network: &mut Network, generation: usize) {
    for node in 0..network.nodes.len() {
        let reply = read(network, node);
        let values = reply.split('"').filter(|text| text.starts_with('x'));
        let generations = BTreeSet::from_iter(values.map(str::len));
        assert_eq!(
            generations,
            [generation].into(),
            "the runs whose writes n{node} returns in {reply}"
        );
    }
}

/// The cluster ID in a journal.
pub fn id(journal: &[u8]) -> Option<String> {
    journal
        .split(|byte| *byte == b'\n')
        .filter_map(|line| Json::parse(line.get(9..)?).ok())
        .find_map(|record| Some(record.get("cluster")?.as_str()?.to_owned()))
}

#[test]
fn all_journals_share_the_cluster_id() {
    let journals = run_cluster(Name::LinKv, 1, 8, 1);
    assert!(id(&journals[0]).is_some());
    assert!(journals.iter().all(|other| id(other) == id(&journals[0])));
    assert_ne!(id(&run_cluster(Name::LinKv, 2, 8, 1)[0]), id(&journals[0]));
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn stale_minority_sets_its_journals_aside_and_rejoins() {
    let cases: [(usize, &[usize]); 5] = [(2, &[1]), (3, &[0]), (3, &[2]), (5, &[0, 1]), (7, &[6])];
    for workload in [Name::LinKv, Name::Kafka, Name::TxnListAppend] {
        for (nodes, stale) in cases {
            let old = run_cluster(workload, 1, nodes, 8);
            let new = run_cluster(workload, 2, nodes, 2);
            let pick = |node| &(if stale.contains(&node) { &old } else { &new })[node][..];
            let mut network = start(workload, 3, &Vec::from_iter((0..nodes).map(pick)));
            network.run(ms(10_000));
            assert_reads(&mut network, 2);
            for node in 0..nodes {
                let error = take_error(&mut *network.nodes[node]);
                let kept: Vec<_> = network.disks[node].copies.take();
                assert_eq!(id(&network.journal(node)), id(&new[0]));
                if !stale.contains(&node) {
                    assert_eq!((error, kept.len()), (None, 0));
                    continue;
                }
                let line = error.unwrap().to_string();
                let [old_id, new_id] = [&old, &new].map(|generation| id(&generation[0]).unwrap());
                line.assert_contains(&format!("file=\"journal.{old_id}\""));
                line.assert_contains(&new_id);
                assert_eq!((kept.len(), id(&kept[0])), (1, Some(old_id)));
            }
            network.run(ms(60_000));
            assert!(network.is_quiet());
        }
    }
}

#[test]
fn first_acked_write_survives_the_return_of_an_old_journal() {
    let old = run_cluster(Name::LinKv, 1, 3, 8);
    let mut network = start(Name::LinKv, 2, &[b""; 3]);
    assert_writes(&mut network, 0, 2);
    // All nodes stop at once, and n1 hears from the stale node first.
    let (first, second) = (network.journal(0), network.journal(1));
    let mut network = start(Name::LinKv, 3, &[&first, &second, &old[2]]);
    network.isolate(0);
    network.run(ms(20_000));
    let reply = read(&mut network, 1);
    reply.assert_contains("\"code\":11");
    network.cuts.clear();
    network.run(ms(20_000));
    assert_reads(&mut network, 2);
}

#[test]
fn stale_majority_after_a_resize_stops_every_node() {
    for workload in [Name::LinKv, Name::Kafka] {
        let old = run_cluster(workload, 1, 5, 8);
        let new = run_cluster(workload, 2, 2, 2);
        let ids = [&old, &new].map(|generation| id(&generation[0]).unwrap());
        let mut journals: Vec<Vec<u8>> = [&new[..], &old[2..]].concat();
        // A second start must not forget that the new cluster had only two voters.
        for generation in [3, 4] {
            let mut network = start(workload, generation, &journals);
            network.run(ms(30_000));
            for (node, journal) in journals.iter_mut().enumerate() {
                let reply = read(&mut network, node);
                reply.assert_contains_all(&ids);
                let error = take_error(&mut *network.nodes[node]);
                std::assert_matches!(error, Some(Event::ClusterConflict { .. }));
                assert!(network.disks[node].copies.borrow().is_empty());
                *journal = network.journal(node);
            }
        }
        journals[2..].fill(Vec::new());
        let mut network = start(workload, 5, &journals);
        network.run(ms(10_000));
        assert_reads(&mut network, 2);
    }
}

#[test]
fn a_conflict_ends_soon_after_the_operator_has_resolved_it() {
    let old = run_cluster(Name::LinKv, 1, 5, 2);
    let new = run_cluster(Name::LinKv, 2, 2, 2);
    // By then, the rounds of the census are eight seconds apart.
    for wait in [16_000, 17_500] {
        let mut network = start(Name::LinKv, 3, &[&new[..], &old[2..]].concat());
        network.run(ms(wait));
        read(&mut network, 0).assert_contains(r#""code":11"#);
        network.run(ms(500));

        for node in 2..5 {
            network.disks[node] = Default::default();
            network.restart(node);
        }
        // The first rejection makes n1 ask again.
        read(&mut network, 1);
        network.run(ms(200));
        read(&mut network, 1).assert_lacks(&id(&old[0]).unwrap());

        network.run(ms(4000));
        assert_reads(&mut network, 2);
    }
}

#[test]
fn old_journals_get_an_id_even_if_a_lagging_node_is_down() {
    let write = |number: usize| {
        let value = "x".repeat(number);
        let command = format!(r#"{{"type":"write","key":0,"value":"{value}"}}"#);
        format!(r#"{{"origin":[0,17,{number}],"first":0,"command":{command}}}"#)
    };
    let journal = |node: usize| {
        let writes = if node == 2 { 1 } else { 2 };
        let entries = Vec::from_iter((1..=writes).map(write)).join(",");
        let log =
            format!(r#"{{"log_term":0,"log":{{"start":0,"voters":3,"entries":[{entries}]}}}}"#);
        let lines = [
            format!(r#"{{"journal":5,"node":"n{node}","workload":"lin-kv"}}"#),
            format!(r#"{{"items":[{{"record":{log}}},{{"record":{{"commit":{writes}}}}}]}}"#),
        ];
        let lines = lines.map(|text| format!("{:08x} {text}\n", crc32(text.as_bytes())));
        lines.concat().into_bytes()
    };
    assert_eq!(id(&journal(0)), None);
    let mut network = start(Name::LinKv, 1, &[0, 1, 2].map(journal));
    network.isolate(2);
    network.run(ms(20_000));
    assert!(id(&network.journal(0)).is_some() && id(&network.journal(2)).is_none());
    network.cuts.clear();
    network.run(ms(20_000));
    assert_reads(&mut network, 2);
    assert_eq!(id(&network.journal(2)), id(&network.journal(0)));
    assert_eq!(take_error(&mut *network.nodes[2]), None);
}

#[test]
fn restart_reports_the_restored_keys() {
    let journals = run_cluster(Name::LinKv, 1, 1, 2);
    let mut network = start(Name::LinKv, 2, &journals);
    let mut events = std::iter::from_fn(|| network.nodes[0].poll_event());
    assert!(events.any(|event| event.to_string().contains("event=restored items=1 ")));
}
