//! The replicated log survives replaced disks and resizes, and tells its operator what happens.

use super::clusters::{assert_writes, id, read, run_cluster, start};
use super::deployment::{Deployment, Failure, MACHINES, Outcome};
use super::network::{Network, config, ms};
use super::take_error;
use crate::consensus::{MAX_VOTERS, min_voters};
use crate::event::{Event, describe_blocked_shrink};
use crate::limits::{Limit, Limits};
use crate::test_size::full_or_reduced;
use crate::test_text::Text;
use crate::workload_name::Name;

/// Starts a cluster with journals, and writes "x" to key 0.
fn founded(workload: Name, nodes: usize) -> Network {
    let mut network = start(workload, 1, &vec![b""; nodes]);
    assert_writes(&mut network, 0, 1);
    network.run(ms(2000));
    network
}

/// Takes a node's events for the operator, without their levels and reasons.
fn notices(network: &mut Network, node: usize) -> Vec<String> {
    let lines =
        std::iter::from_fn(|| network.nodes[node].poll_event()).filter(Event::is_for_operator);
    let shorten = |line: String| {
        let (_, event) = line.split_once("event=").unwrap();
        event.split(" reason=").next().unwrap().to_owned()
    };
    lines.map(|notice| shorten(notice.to_string())).collect()
}

fn poll(network: &mut Network, node: usize, from: u64) -> String {
    let reply = network.ask(node, &format!(r#""type":"poll","offsets":{{"0":{from}}}"#));
    reply.replace(&"x".repeat(50_000), "long")
}

fn replace_disk(network: &mut Network, node: usize) {
    network.disks[node].file.take();
    network.restart(node);
}

/// n2 misses the last write, which only n0 has once n1's disk is gone.
#[test]
fn new_disk_does_not_vote_whoever_it_meets_and_however_it_restarts() {
    for (has_met, is_restarted) in [(true, false), (true, true), (false, false), (false, true)] {
        println!("has met: {has_met}, is restarted: {is_restarted}");
        let mut network = start(Name::LinKv, 1, &[b""; 3]);
        network.run(ms(1100));
        if !has_met {
            network.isolate(1);
        }
        assert!(network.write_patiently(0, 1));
        network.run(ms(2000));
        network.cuts.clear();
        network.cut(&[1], &[2]);
        network.run(ms(10_000));
        network.isolate(2);
        assert!(network.write_patiently(0, 2));
        network.isolate(0);
        replace_disk(&mut network, 1);
        read(&mut network, 1);
        if is_restarted {
            network.restart(1);
        }
        network.cuts.clear();
        network.isolate(0);
        for _ in 0..4 {
            read(&mut network, 2).assert_lacks("read_ok");
        }
        network.cuts.clear();
        network.run(ms(20_000));
        read(&mut network, 2).assert_contains(r#""xx""#);
    }
}

#[test]
fn log_shows_the_leader_a_lost_memory_and_the_admission() {
    let mut network = founded(Name::LinKv, 3);
    let expected = ["leader node=n0 term=0", "admitted"];
    assert_eq!(notices(&mut network, 1), expected);
    replace_disk(&mut network, 1);
    network.run(ms(5000));
    let expected = ["memory-lost", "leader node=n0 term=0", "admitted"];
    assert_eq!(notices(&mut network, 1), expected);
    network.isolate(0);
    assert!(network.write_patiently(1, 2));
    assert_eq!(notices(&mut network, 1), ["leader node=n1 term=1"]);
}

/// n0 and n1 go back to old copies, and carry on without n2.
#[test]
fn voter_that_discards_committed_entries_keeps_its_journal() {
    let old = run_cluster(Name::LinKv, 1, 3, 1);
    let mut network = start(Name::LinKv, 2, &old);
    assert!(network.write_patiently(0, 7));
    network.run(ms(2000));
    let mut network = start(Name::LinKv, 3, &[&old[0], &old[1], &network.journal(2)]);
    network.isolate(2);
    assert!(network.write_patiently(0, 2));
    network.cuts.clear();
    network.run(ms(20_000));
    let error = take_error(&mut *network.nodes[2]).unwrap();
    std::assert_matches!(error, Event::LogDiscarded { entries: 3, .. });
    let start = "level=error event=log-discarded file=\"journal.discarded\" ";
    error.to_string().assert_starts_with(start);
    let kept = network.disks[2].copies.take().concat();
    String::from_utf8_lossy(&kept).assert_contains("xxxxxxx");
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn rolling_shrink_loses_no_acknowledged_write() {
    let mut network = founded(Name::TxnListAppend, 5);
    let mut acknowledged = Vec::new();
    let mut bytes = 1;
    for restarted in [2, 0, 1] {
        network.restart_with_list(restarted, 3);
        network.run(ms(4000));
        for node in [2, 1, 0, 4, 3] {
            bytes += 1;
            acknowledged.extend(network.write_patiently(node, bytes).then_some(bytes));
        }
    }
    let reply = read(&mut network, 0);
    assert!(
        acknowledged.len() > 6,
        "expected over 6 acknowledged writes, got {}",
        acknowledged.len()
    );
    for bytes in acknowledged {
        reply.assert_contains(&format!("\"{}\"", "x".repeat(bytes)));
    }
}

/// Writes "xx" while the `absent` voters are cut off. Then voter `lost` loses its disk, and the
/// list shrinks. Checks that the cluster refuses and says why, and returns all journals.
fn block_shrink(nodes: usize, absent: &[usize], lost: usize, shrunk: usize) -> Vec<Vec<u8>> {
    let mut network = founded(Name::TxnListAppend, nodes);
    absent.iter().for_each(|&node| network.isolate(node));
    assert!(network.write_patiently(lost, 2));
    let mut journals: Vec<_> = (0..nodes).map(|node| network.journal(node)).collect();
    journals[lost].clear();

    let mut network = start(Name::TxnListAppend, 2, &journals[..shrunk]);
    network.run(ms(10_000));
    for (node, journal) in journals[..shrunk].iter_mut().enumerate() {
        read(&mut network, node).assert_contains(&describe_blocked_shrink(nodes));
        let notices = notices(&mut network, node);
        assert!(!notices.contains(&"admitted".to_owned()));
        assert!(node > 0 || notices.contains(&"shrink-blocked".to_owned()));
        *journal = network.journal(node);
    }

    network.run(ms(10_000));
    assert_eq!(take_error(&mut *network.nodes[0]), None, "only once");
    journals
}

#[test]
fn shrink_after_a_lost_disk_is_refused_until_the_old_list_is_back() {
    let cases: [(_, &[_], _, _); _] = [
        (3, &[0], 1, 2),
        (3, &[1], 0, 2),
        (4, &[0], 1, 2),
        (4, &[1, 2], 0, 3),
        (5, &[0, 1], 2, 3),
    ];
    for (nodes, absent, lost, shrunk) in cases {
        println!("from {nodes} to {shrunk} nodes, without n{lost}'s disk");
        let journals = block_shrink(nodes, absent, lost, shrunk);

        let mut network = start(Name::TxnListAppend, 3, &journals);
        network.run(ms(5000));
        for node in 0..nodes {
            assert!(notices(&mut network, node).contains(&"admitted".to_owned()));
        }

        let journals: Vec<_> = (0..shrunk).map(|node| network.journal(node)).collect();
        let mut network = start(Name::TxnListAppend, 4, &journals);
        read(&mut network, 0).assert_contains(r#"["x","xx"]"#);
    }
}

#[test]
fn blocked_cluster_serves_what_is_left_if_the_removed_disk_is_gone_too() {
    let mut journals = block_shrink(3, &[0], 1, 2);
    journals[2].clear();

    let mut network = start(Name::TxnListAppend, 3, &journals);
    network.run(ms(5000));
    read(&mut network, 0).assert_contains(r#"["x"]"#);
}

#[test]
fn idle_log_does_not_grow_after_resizes() {
    let mut journals = run_cluster(Name::LinKv, 1, 3, 1);
    journals.resize(5, Vec::new());
    for (day, nodes) in [(2, 5), (3, 3), (4, 5)] {
        let mut network = start(Name::LinKv, day, &journals[..nodes]);
        if day == 4 {
            network.isolate(4);
        }
        assert!(network.write_patiently(0, 1));
        network.run(ms(10_000));
        (0..nodes).for_each(|node| journals[node] = network.journal(node));
        network.run(ms(10_000));
        assert_eq!(
            network.journal(0).len(),
            journals[0].len(),
            "an idle journal should not grow on day {day}"
        );
    }
}

/// The leader compacts its log several times during each of n2's round trips.
#[test]
fn distant_voter_serves_its_clients_under_a_heavy_load() {
    let limits = Limits::with_one(Limit::CompactionBytes, 10_000);
    let mut network = Network::with_config(config(Name::Kafka), limits, 3, ms(1));
    network.distances.insert(2, ms(400));
    assert!(network.write_patiently(2, 1));
    let mut distant = Vec::new();
    for step in 0..100 {
        network.write(0, 1, 4000);
        distant.extend((step % 10 == 5).then(|| network.write(2, 0, 1)));
        network.run(ms(125));
    }
    let is_served = |number: &&usize| network.is_acknowledged(**number);
    // The last two may still be on their way.
    assert_eq!(distant[..8].iter().filter(is_served).count(), 8);
}

/// Starts three `kafka` nodes whose 3 MB of messages have been compacted away, on slow links.
fn compacted_kafka() -> Network {
    let mut network = founded(Name::Kafka, 3);
    (0..60).for_each(|_| assert_writes(&mut network, 0, 50_000));
    network.run(ms(2000));
    network.bandwidth = Some(300_000);
    network
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn kafka_voter_is_admitted_only_once_it_has_the_messages() {
    let mut network = compacted_kafka();
    replace_disk(&mut network, 2);
    let is_admitted = |network: &Network| {
        let journal = network.journal(0);
        String::from_utf8_lossy(&journal).contains("\"admit\":[2,")
    };
    network.run(ms(5000));
    let expected = ["memory-lost", "leader node=n0 term=0"];
    assert_eq!(notices(&mut network, 2), expected);
    assert!(network.nodes[2].items() < 61 && !is_admitted(&network));
    network.run(ms(20_000));
    assert_eq!(notices(&mut network, 2), ["admitted"]);
    assert!(network.nodes[2].items() == 61 && is_admitted(&network));
}

/// The operator does not wait for the admissions.
#[test]
fn kafka_consumers_get_past_messages_that_every_voter_has_lost() {
    let mut network = compacted_kafka();
    for node in [2, 1, 0] {
        replace_disk(&mut network, node);
        network.run(ms(3000));
    }
    network.bandwidth = None;
    network.run(ms(20_000));
    assert_writes(&mut network, 0, 3);
    network.run(ms(10_000));
    for node in 0..3 {
        let reply = poll(&mut network, node, 30);
        reply.assert_contains(r#"[61,"xxx"]"#);
        reply.assert_lacks("[30,");
        assert!(notices(&mut network, node).contains(&"admitted".to_owned()));
    }
    assert!(network.is_quiet());
}

/// n2 has every message, so the others must wait for it, however long it is away.
#[test]
#[ignore = "slow: ./run.sh test-long"]
fn kafka_gaps_stay_while_an_absent_voter_may_have_the_messages() {
    let mut network = compacted_kafka();
    for (node, wait) in [(1, ms(3000)), (0, ms(3600))] {
        replace_disk(&mut network, node);
        network.run(wait);
    }
    network.isolate(2);
    network.run(ms(30_000));
    // Without the log, n0 would not know of any gap.
    notices(&mut network, 0).concat().assert_contains("leader");
    poll(&mut network, 0, 40).assert_lacks("long");
    network.cuts.clear();
    network.run(ms(60_000));
    poll(&mut network, 0, 40).assert_contains(r#"[[40,"long"]"#);
}

/// A procedure of `replicated-log.md` or `journals.md`.
#[derive(Clone, Copy, Debug)]
enum Procedure {
    RestartWithoutJournals,
    StartAfresh,
    ReplaceDisk {
        node: usize,
    },
    Resize {
        to: usize,
    },
    /// Goes back to a backup from before a resize.
    Restore {
        resized_to: usize,
    },
    /// Ends a conflict with a second cluster, which was founded with a list of this length.
    EndConflict {
        other: usize,
    },
}

/// Every procedure that the pages allow for a cluster of this size.
fn allowed_procedures(size: usize) -> Vec<Procedure> {
    use Procedure::*;

    let mut table = vec![(RestartWithoutJournals, size >= 2), (StartAfresh, true)];
    for node in 0..size {
        table.push((ReplaceDisk { node }, size >= 3 || node == 1));
    }
    for to in 1..=MACHINES {
        table.extend([
            (Resize { to }, to != size),
            (Restore { resized_to: to }, true),
            (EndConflict { other: to }, to < size),
        ]);
    }
    table.retain(|(_, is_allowed)| *is_allowed);
    table.into_iter().map(|(procedure, _)| procedure).collect()
}

/// Steps 3 and 4 of a resize. After the first write, only the leader may know that it is complete.
fn finish_resize(it: &mut Deployment) -> Outcome {
    it.wait("step 3", |it| it.is_admitted(0..it.size))?;
    it.await_write()?;
    it.await_write()
}

fn replace_disk_while_running(it: &mut Deployment, node: usize) -> Outcome {
    it.serve_past_laggards()?;
    it.stop(node);
    it.wipe(node);
    it.start(node..node + 1, Deployment::serve);
    it.wait("step 2", |it| it.is_admitted(node..node + 1))
}

/// Gives the first `size` nodes empty disks, and stops the rest.
fn start_afresh(it: &mut Deployment, size: usize) -> Outcome {
    it.stop_all();
    it.abandoned = 0..it.count_writes();
    it.size = size;

    (0..size).for_each(|node| it.wipe(node));
    it.start(0..size, Deployment::serve);
    it.await_write()
}

/// Resizes in as few steps as the page allows.
fn resize(it: &mut Deployment, to: usize) -> Outcome {
    while it.size != to {
        let next = to.max(min_voters(it.size.min(MAX_VOTERS)));
        it.wait("step 1", |it| it.is_admitted(0..it.size))?;
        it.serve_past_laggards()?;

        let mut meanwhile: fn(&mut Deployment) = Deployment::serve;
        if next < it.size && it.network.config.workload == Name::Kafka {
            it.wait("the data to spread", |it| it.check_reads(0).is_ok())?;
            meanwhile = Deployment::idle;
        }

        it.size = next;
        it.start(0..next, meanwhile);
        (next..MACHINES).for_each(|node| it.stop(node));
        finish_resize(it)?;
    }
    Ok(())
}

fn restore(it: &mut Deployment, resized_to: usize) -> Outcome {
    it.stop_all();
    let (backup, writes) = (it.back_up(), it.count_writes());
    it.start(0..it.size, Deployment::serve);
    resize(it, resized_to)?;

    it.restore(&backup);
    it.abandoned = writes..it.count_writes();
    it.start(0..it.size, Deployment::serve);
    it.await_write()
}

fn end_conflict(it: &mut Deployment, other: usize) -> Outcome {
    let size = it.size;
    start_afresh(it, other)?;
    it.stop_all();
    let kept_id = (0..other).find_map(|node| id(&it.network.journal(node)));

    it.size = size;
    it.start(0..size, Deployment::idle);
    it.wait("the conflict", |it| it.has_error || it.is_admitted(0..size))?;

    it.stop_all();
    for node in 0..size {
        if id(&it.network.journal(node)) != kept_id {
            it.wipe(node);
        }
    }
    it.start(0..size, Deployment::idle);
    finish_resize(it)
}

/// Follows a procedure on a cluster with a random past, and checks every node's data.
fn follow(procedure: Procedure, workload: Name, size: usize, seed: u64) -> Outcome {
    let it = &mut Deployment::new(workload, size, seed);
    let has_journals = !matches!(procedure, Procedure::RestartWithoutJournals);
    if !has_journals {
        it.network.config.data_dir = None;
    }

    it.start(0..size, Deployment::idle);
    for _ in 0..1 + it.random.below(3) {
        it.serve_past_laggards()?;
    }

    match procedure {
        Procedure::RestartWithoutJournals => {
            (0..size).try_for_each(|node| replace_disk_while_running(it, node))
        }
        Procedure::StartAfresh => start_afresh(it, size),
        Procedure::ReplaceDisk { node } => replace_disk_while_running(it, node),
        Procedure::Resize { to } => resize(it, to),
        Procedure::Restore { resized_to } => restore(it, resized_to),
        Procedure::EndConflict { other } => end_conflict(it, other),
    }?;

    // The next change may follow at once.
    if has_journals && it.size >= 3 && it.random.chance(50) {
        let node = it.random.below(it.size);
        replace_disk_while_running(it, node)?;
    }

    it.serve_past_laggards()?;
    it.network.cuts.clear();
    it.network.run(ms(60_000));
    (0..it.size).try_for_each(|node| it.check_reads(node))
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn the_manuals_procedures_end_and_lose_nothing_at_any_size() {
    let mut seeds = 0..;
    let mut failures = Vec::new();
    for workload in [Name::LinKv, Name::Kafka, Name::TxnListAppend] {
        for size in 1..=MACHINES {
            for procedure in allowed_procedures(size) {
                for seed in seeds.by_ref().take(full_or_reduced(10, 1)) {
                    if let Err(failure) = follow(procedure, workload, size, seed) {
                        let case = format!("{procedure:?}, {workload:?}, {size} nodes");
                        failures.push(format!("{case}, seed {seed}: {failure:?}"));
                    }
                }
            }
        }
    }
    assert!(failures.is_empty(), "{failures:#?}");
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_write_can_die_with_the_disk_of_the_first_of_two_voters() {
    let replace = |seed| follow(Procedure::ReplaceDisk { node: 0 }, Name::LinKv, 2, seed);
    assert!((0..200).any(|seed| replace(seed) == Err(Failure::LostWrite)));
}
