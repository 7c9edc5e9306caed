//! Multi-node tests for `kafka`.

use super::*;
use crate::item::Item;
use crate::ordered::test_cluster::{LogCluster, node_info};
use crate::test_text::Text;
use crate::workload::tests::read_item;
use crate::workload_name::Name;

const MAX_WAITING: usize = Limit::WaitingRequests.default_value();

impl LogCluster<Log> {
    fn send(&mut self, node: usize, msg: u64) {
        let body = format!(r#""type":"send","msg_id":{msg},"key":"k","msg":{msg}"#);
        assert_eq!(self.request(node, &body), Ok(String::new()));
    }

    /// The messages that a node returns, as `[[offset,msg],...]`.
    fn poll(&mut self, node: usize) -> String {
        let body = r#""type":"poll","msg_id":1,"offsets":{"k":0}"#;
        let reply = self.request(node, body).unwrap();
        let (_, msgs) = reply
            .split_once(r#""msgs":{"#)
            .unwrap_or_else(|| panic!("expected messages in {reply}"));
        let msgs = msgs.trim_start_matches(r#""k":"#);
        msgs.trim_end().trim_end_matches('}').to_owned()
    }
}

/// The entry at this offset of key `k`, from the send with this origin.
fn entry(origin: [u64; 3], offset: u64, msg: u64) -> LogItem {
    let text = format!(r#"{{"entry":{origin:?},"key":"k","offset":{offset},"msg":{msg}}}"#);
    read_item(&text)
}

/// The number of entries in a voter's replicated log.
fn count_entries(log: &Log) -> usize {
    let entries = log.records().map(|record| match record {
        Record::Log { part, .. } => part.entries.len(),
        _ => 0,
    });
    entries.sum()
}

#[test]
fn sends_on_any_node_get_consecutive_offsets() {
    let mut cluster = LogCluster::<Log>::start(3, Vec::new());
    for (node, offset) in [(1, 0), (0, 1), (2, 2)] {
        cluster.send(node, 7 + offset);
        let replies = cluster.run_until(100 * (1 + offset));
        replies.assert_contains(r#""type":"send_ok""#);
        replies.assert_contains(&format!(r#""offset":{offset}}}"#));
    }
    for node in 0..3 {
        assert_eq!(cluster.poll(node), "[[0,7],[1,8],[2,9]]");
    }
}

/// Node 5 is a non-voter. Its command arrives, but the reply is dropped, so it retries.
#[test]
fn command_that_arrives_twice_gets_one_offset() {
    let mut cluster = LogCluster::<Log>::start(6, Vec::new());
    cluster.send(5, 7);
    cluster.deliver_all();
    cluster.away = vec![5];
    cluster.run_until(1000);
    assert_eq!(cluster.poll(1), "[[0,7]]");
    // The retry goes to the next voter.
    cluster.run_until(1999);
    cluster.away.clear();
    cluster.run_until(2100);
    cluster.send(0, 8);
    cluster.run_until(3000);
    assert_eq!(cluster.poll(1), "[[0,7],[1,8]]");
}

#[test]
fn non_voter_tries_the_next_voter_if_the_first_is_down() {
    let mut cluster = LogCluster::<Log>::start(6, Vec::new());
    cluster.run_until(1000);
    cluster.away = vec![0];
    cluster.send(5, 7);
    assert_eq!(cluster.run_until(2000), "");
    let replies = cluster.run_until(5499);
    replies.assert_contains(r#""offset":0}"#);
}

#[test]
fn node_cut_off_from_the_tree_reuses_its_detour() {
    let mut cluster = LogCluster::<Log>::start(6, Vec::new());
    cluster.off_tree = vec![5];
    cluster.send(5, 7);
    cluster.run_until(4000).assert_contains(r#""offset":0}"#);
    cluster.send(5, 8);
    cluster.run_until(4100).assert_contains(r#""offset":1}"#);
}

#[test]
fn non_voter_retries_only_while_its_client_waits() {
    let mut cluster = LogCluster::<Log>::start(6, Vec::new());
    cluster.away = vec![5];
    cluster.send(5, 7);
    cluster.run_until(7000);
    assert_eq!(cluster.nodes[5].poll_timeout(), None);
}

#[test]
fn entries_survive_leader_changes() {
    let mut cluster = LogCluster::<Log>::start(3, Vec::new());
    cluster.send(1, 7);
    cluster.run_until(1000);
    cluster.away = vec![0];
    cluster.send(0, 8);
    cluster.send(2, 9);
    cluster.run_until(4000);
    assert_eq!(cluster.poll(1), "[[0,7],[1,9]]");
    cluster.away.clear();
    cluster.run_until(20_000);
    for node in 0..3 {
        assert_eq!(cluster.poll(node), "[[0,7],[1,9],[2,8]]");
    }
}

#[test]
fn merging_does_not_overwrite_an_existing_entry() {
    let mut log = Log::default();
    assert!(log.merge(&entry([0, 17, 0], 0, 8)));
    assert!(!log.merge(&entry([1, 17, 0], 0, 9)));
    let messages: Vec<_> = log.entries("k", 0).map(|(_, msg)| msg.text()).collect();
    assert_eq!(messages, ["8"]);
}

/// The voters have lost the first entry, and have reassigned its offset to another message.
#[test]
fn newer_process_wins_an_offset_conflict() {
    let (old, new) = (entry([0, 17, 0], 0, 8), entry([1, 18, 0], 0, 9));
    for items in [[&old, &new], [&new, &old]] {
        let mut log = Log::default();
        for item in items {
            log.merge(item);
        }
        let messages: Vec<_> = log.entries("k", 0).map(|(_, msg)| msg.text()).collect();
        assert_eq!(messages, ["9"]);
    }
}

#[test]
fn send_without_a_majority_times_out_and_stays_invisible() {
    let mut cluster = LogCluster::<Log>::start(3, Vec::new());
    cluster.run_until(1010);
    cluster.away = vec![1, 2];
    cluster.send(0, 7);
    let replies = cluster.run_until(5510);
    replies.assert_contains_all(&[r#""type":"error""#, "1 of 3 votes; 2 are needed"]);
    assert_eq!(cluster.poll(0), "", "a poll should omit an empty key");
    cluster.away.clear();
    cluster.run_until(12_000);
    assert_eq!(cluster.poll(0), "[[0,7]]");
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn sends_over_the_limits_are_rejected_immediately() {
    let fill_queue = |node: usize, length: usize| {
        let mut cluster = LogCluster::<Log>::start(6, Vec::new());
        cluster.away = (0..6).collect();
        let msg = "x".repeat(length);
        let body = format!(r#""type":"send","msg_id":1,"key":"k","msg":"{msg}""#);
        let mut accepted = 0;
        while cluster.request(node, &body).is_ok() {
            accepted += 1;
        }
        // The clients get errors, but a voter's commands stay pending.
        cluster.run_until(5000);
        let is_rejected = cluster.request(node, &body).is_err();
        (accepted, is_rejected)
    };
    assert_eq!(fill_queue(5, 1), (MAX_WAITING, false));
    assert_eq!(fill_queue(0, 1).0, MAX_WAITING);
    let length = Limit::WaitingSendBytes.default_value() / 4;
    assert_eq!(fill_queue(5, length), (4, false));
    assert_eq!(fill_queue(0, length), (4, true));
}

#[test]
fn restarted_node_keeps_its_entries_and_appends_after_them() {
    let mut cluster = LogCluster::<Log>::start(1, Vec::new());
    cluster.send(0, 7);
    cluster.run_until(100);
    cluster.restart(0, 200);
    assert_eq!(cluster.poll(0), "[[0,7]]");
    cluster.send(0, 8);
    cluster.run_until(200);
    assert_eq!(cluster.poll(0), "[[0,7],[1,8]]");
}

/// These items are the same in formats 1 and 2, where a message could be waiting for the root to
/// assign its offset.
#[test]
fn entries_from_old_journals_keep_their_offsets() {
    let items = [
        r#"{"send":[0,17,0],"key":"k","msg":5}"#,
        r#"{"entry":[0,17,0],"key":"k","offset":0,"msg":5}"#,
        r#"{"entry":[2,17,0],"key":"k","offset":1,"msg":6}"#,
        r#"{"send":[0,17,1],"key":"k","msg":4}"#,
        r#"{"key":"k","committed":1}"#,
    ];
    let journal: Vec<LogItem> = items.into_iter().map(read_item).collect();
    let mut cluster = LogCluster::<Log>::start(3, vec![journal]);
    // Node 1 has no journal, and has not received node 0's entries yet.
    cluster.send(1, 7);
    let replies = cluster.run_until(1000);
    replies.assert_contains(r#""offset":2}"#);
    assert_eq!(cluster.poll(0), "[[0,5],[1,6],[2,7]]");
    let missing = cluster.nodes[0].missing(&cluster.nodes[1].digest());
    for item in &missing {
        cluster.nodes[1].merge(item);
    }
    assert_eq!(cluster.poll(1), "[[0,5],[1,6],[2,7]]");
    let body = r#""type":"list_committed_offsets","msg_id":1,"keys":["k"]"#;
    let reply = cluster.request(1, body).unwrap();
    reply.assert_contains(r#""offsets":{"k":1}"#);
}

/// Several items share a line of at most 16 MiB.
#[test]
#[ignore = "slow: ./run.sh test-long"]
fn large_sends_from_many_nodes_are_split_into_small_items() {
    let mut cluster = LogCluster::<Log>::start(25, Vec::new());
    let msg = "x".repeat(1 << 19);
    let body = format!(r#""type":"send","msg_id":1,"key":"k","msg":"{msg}""#);
    for node in 0..25 {
        for _ in 0..4 {
            cluster.request(node, &body).unwrap();
        }
    }
    cluster.run_until(1500);
    let bytes = cluster.longest;
    assert!(bytes < 2 << 20, "expected items < 2 MiB, got {bytes} B");
}

/// A client's offset commit can trigger compaction after a message arrives but before the leader's
/// turn ends.
#[test]
fn mid_turn_compaction_does_not_duplicate_entries() {
    let mut cluster = LogCluster::<Log>::start(3, Vec::new());
    cluster.send(1, 7);
    cluster.run_until(1000);
    cluster.send(1, 8);
    // The command has reached the leader, whose turn ends at 1002 ms (GATHERING_TIME).
    cluster.run_until(1001);
    cluster.journals[0] = cluster.nodes[0].pieces().collect();
    cluster.run_until(2000);
    cluster.restart(0, 200);
    let entries = count_entries(&cluster.nodes[0]);
    assert_eq!(entries, 3, "expected the founding entry and two messages");
}

/// A voter's state is 18 MB here, and a line is limited to 16 MiB.
#[test]
#[ignore = "slow: ./run.sh test-long"]
fn wiped_voter_recovers_a_state_longer_than_a_line() {
    let mut cluster = LogCluster::<Log>::start(3, Vec::new());
    for key in 0..4500 {
        let key = format!("{key:04}").repeat(1024);
        let body = format!(r#""type":"send","msg_id":1,"key":"{key}","msg":8"#);
        cluster.request(0, &body).unwrap();
        if key.ends_with("99") {
            cluster.run_until(cluster.now.as_micros() / 1000 + 10);
        }
    }
    cluster.journals[2].clear();
    cluster.restart(2, 200);
    let restarted_at = cluster.now.as_micros() / 1000;
    cluster.send(2, 9);
    cluster.run_until(restarted_at + 4000);
    // Voter 0 and the restarted voter form a majority.
    cluster.away = vec![1];
    cluster.send(2, 10);
    cluster.run_until(restarted_at + 8000);
    assert_eq!(cluster.poll(0), "[[0,9],[1,10]]");
    let offsets = |node: &Log| node.sends.machine().clone();
    assert!(offsets(&cluster.nodes[2]) == offsets(&cluster.nodes[0]));
    let bytes = cluster.longest;
    assert!(bytes < 1 << 20, "expected items < 1 MiB, got {bytes} B");
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn digest_of_100_000_keys_is_complete_and_fits_in_a_line() {
    let mut log = Log::default();
    for number in 0..100_000 {
        let key = format!("{number:05}").repeat(1 + 20 * (number % 2));
        let entry = format!(r#"{{"entry":[0,17,{number}],"key":"{key}","offset":0,"msg":8}}"#);
        log.merge(&read_item(&entry));
    }
    let mut text = Vec::new();
    crate::item::Digest::write(&log.digest(), &mut text);
    assert!(
        text.len() < 8 << 20,
        "the digest should be under 8 MiB, but has {} bytes",
        text.len()
    );
    let digest = Json::parse(&text).expect("the digest should be within the JSON limits");
    let digest = crate::item::Digest::read(&digest).unwrap();
    assert_eq!(log.missing(&digest), []);
    log.merge(&read_item(
        r#"{"entry":[0,17,9],"key":"00001","offset":1,"msg":9}"#,
    ));
    assert_eq!(log.missing(&digest).len(), 1);
}

/// A format 3 leader wrote the snapshot in the middle of a turn.
#[test]
fn duplicate_entry_in_an_old_journal_is_restored_once() {
    assert_eq!(count_restored_entries(2), 3);
}

/// A new leader may append a command again if its sender has a higher commit index.
#[test]
fn repeated_entry_in_a_current_journal_keeps_its_index() {
    assert_eq!(count_restored_entries(4), 4);
}

/// Opens a journal with this header version, whose first turn repeats the snapshot's last entry.
fn count_restored_entries(version: u8) -> usize {
    use crate::journal::memory_disk::MemoryDisk;
    use crate::journal::{Header, Journal, crc32};

    let entry = |number| format!(r#"{{"send":[2,17,{number}],"key":"k","msg":{number}}}"#);
    let (first, second, third) = (entry(0), entry(1), entry(2));
    let lines = [
        format!(r#"{{"journal":{version},"node":"n0"}}"#),
        r#"{"holds":[]}"#.into(),
        r#"{"epoch":17}"#.into(),
        format!(
            r#"{{"holds":[{{"record":{{"log_term":0,"log":{{"start":0,"entries":[{first},{second}]}}}}}},{{"record":{{"term":0}}}},{{"record":{{"commit":1}}}}]}}"#
        ),
        format!(r#"{{"items":[{{"record":{{"entries":[{second},{third}]}}}}]}}"#),
        r#"{"items":[{"record":{"commit":3}}]}"#.into(),
    ];
    let lines = lines.map(|text| format!("{:08x} {text}\n", crc32(text.as_bytes())));
    let disk = Box::new(MemoryDisk::with(lines.concat()));
    let header = Header {
        node: "n0",
        workload: Name::Kafka,
        voters: &[],
    };
    let (_, mut state) = Journal::open::<Log>(disk, header, 0).unwrap();
    state.workload.begin(node_info(0, 3, 18), Instant::ZERO);
    count_entries(&state.workload)
}

#[test]
fn poll_from_beyond_a_gap_returns_the_messages_there() {
    let mut log = Log::default();
    for offset in [0, 2, 3, 5] {
        log.merge(&entry([0, 17, offset], offset, 8));
    }
    let poll = |from| Vec::from_iter(log.entries("k", from).map(|(offset, _)| offset));
    assert_eq!([0, 1, 2].map(poll), [vec![0], vec![], vec![2, 3]]);
}

#[test]
fn digest_still_parses_after_committing_the_largest_offset() {
    let commit: LogItem = read_item(r#"{"key":"k","committed":9223372036854775807}"#);
    let cluster = LogCluster::<Log>::start(1, vec![vec![commit.clone()]]);
    let log = &cluster.nodes[0];
    let mut text = Vec::new();
    workload::Digest::write(&log.digest(), &mut text);
    let digest = workload::Digest::read(&Json::parse(&text).unwrap());
    assert_eq!(digest, Some(log.digest()));
    // The digest cannot tell this commit from the one before it.
    assert_eq!(log.missing(&log.digest()), [commit]);
}

#[test]
fn duplicate_key_is_listed_once() {
    let commit = read_item(r#"{"key":"a","committed":5}"#);
    let mut cluster = LogCluster::<Log>::start(1, vec![vec![commit]]);
    let body = r#""type":"list_committed_offsets","msg_id":1,"keys":["a","b","a"]"#;
    let reply = cluster.request(0, body).unwrap();
    reply.assert_contains(r#""offsets":{"a":5}"#);
}

#[test]
fn failed_send_does_not_create_its_key() {
    let mut cluster = LogCluster::<Log>::start(6, Vec::new());
    cluster.away = vec![5];
    cluster.send(5, 7);
    cluster.run_until(5000).assert_contains(r#""code":0"#);
    assert_eq!(cluster.nodes[5].digest(), Lengths::default());
}

#[test]
fn snapshots_cost_at_most_twice_the_commands() {
    let mut cluster = LogCluster::<Log>::start(1, Vec::new());
    cluster.nodes[0].set_limits(&Limits::with_one(Limit::CompactionBytes, 1));
    for number in 0..1000 {
        let body = format!(r#""type":"send","key":"{:0200}","msg":1"#, number % 100);
        cluster.request(0, &body).unwrap();
        cluster.run_until(number);
    }
    let (mut snapshots, mut commands) = (0, 0);
    for item in &cluster.journals[0] {
        match item {
            LogItem::Record(record) => match &**record {
                Record::Compaction { state, .. } => snapshots += state.weight(),
                _ => continue,
            },
            _ => commands += item.weight() + 128,
        }
    }
    assert!(
        (commands..=2 * commands).contains(&snapshots),
        "expected 1 to 2 times the commands' {commands} bytes in snapshots, got {snapshots}"
    );
}
