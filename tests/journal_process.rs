//! Tests the node process with an on-disk journal: crash recovery, and rejection of bad journals.

use std::io::Write;
use std::ops::Range;
use std::path::PathBuf;
use std::process::{Command, Output};

#[path = "support/processes.rs"]
mod processes;
#[path = "support/text.rs"]
mod text;
use processes::{RunningNode, empty_dir, hubcast, init, request, run_with_input, text};
use text::Text;

fn broadcast(value: i64) -> String {
    request(value, &format!(r#""type":"broadcast","message":{value}"#))
}

/// A node's data directory. The node creates it and its parent.
struct DataDir(PathBuf);

impl DataDir {
    fn new(test: &str) -> DataDir {
        DataDir(empty_dir(test).join("nodes/data"))
    }

    /// Returns the command that starts a node in this directory.
    fn node(&self) -> Command {
        let mut command = hubcast(&["--data-dir"]);
        command.arg(&self.0);
        command
    }

    /// Runs n1 until it has processed `requests`.
    fn run_node(&self, requests: &str) -> Output {
        run_with_input(&mut self.node(), (init("n1") + requests).as_bytes())
    }

    fn journal(&self) -> PathBuf {
        self.0.join("n1.journal")
    }

    fn read_journal(&self) -> Vec<u8> {
        std::fs::read(self.journal()).unwrap()
    }

    fn write_journal(&self, bytes: &[u8]) {
        std::fs::write(self.journal(), bytes).unwrap();
    }

    /// Restarts the node, and returns the values it holds and its log.
    fn restart_node(&self) -> (String, String) {
        let output = self.run_node(&request(9, r#""type":"read""#));
        let (stdout, log) = (text(&output.stdout), text(&output.stderr));
        assert_eq!(output.status.code(), Some(0), "{log}");
        let values = stdout.split("\"messages\":").nth(1).unwrap();
        (values.trim_end_matches("}}\n").to_owned(), log)
    }

    /// Restarts the node on a damaged journal, and returns the surviving values and the warning.
    fn repair_journal(&self, damaged: &[u8]) -> (String, String) {
        self.write_journal(damaged);
        let (values, log) = self.restart_node();
        let warning = log
            .lines()
            .find(|line| line.contains("event=torn"))
            .unwrap_or_default()
            .to_owned();
        let (again, log) = self.restart_node();
        assert_eq!(again, values);
        assert!(
            !log.contains("event=torn"),
            "the warning should not be repeated"
        );
        (values, warning)
    }

    /// Starts a node that must reject its journal without replying, and returns the reason.
    fn expect_rejection(&self, node: &str) -> String {
        let output = run_with_input(&mut self.node(), init(node).as_bytes());
        let log = text(&output.stderr);
        assert_eq!(output.status.code(), Some(1), "{log}");
        assert_eq!(text(&output.stdout), "", "the node should not reply");
        log.lines()
            .find(|line| line.contains("event=exit"))
            .unwrap()
            .to_owned()
    }
}

/// Extracts the epoch from a node's log.
fn parse_epoch(log: &str) -> u64 {
    let restored = log.split("event=restored ").nth(1).unwrap();
    let epoch = restored.split("epoch=").nth(1).unwrap();
    epoch.split_whitespace().next().unwrap().parse().unwrap()
}

#[test]
fn acknowledged_values_survive_a_kill_and_the_epoch_increases() {
    let dir = DataDir::new("kill");
    let mut node = RunningNode::start(&mut dir.node());
    for value in [3, 4, 5, 8] {
        node.send(broadcast(value).as_bytes());
        node.next_reply().assert_contains("broadcast_ok");
    }
    node.child.kill().unwrap();
    node.child.wait().unwrap();
    let (values, first) = dir.restart_node();
    assert_eq!(values, "[3,4,5,8]");
    let (values, second) = dir.restart_node();
    assert_eq!(values, "[3,4,5,8]");
    assert!(parse_epoch(&second) > parse_epoch(&first));
}

/// A `broadcast` that expects no reply.
fn broadcast_without_reply(value: i64) -> String {
    broadcast(value).replace("\"msg_id\"", "\"id\"")
}

#[test]
fn an_unacknowledged_value_is_stored_before_a_read_or_an_exit() {
    let dir = DataDir::new("no-reply");
    let mut node = RunningNode::start(&mut dir.node());
    node.send(broadcast_without_reply(3).as_bytes());
    node.send(request(2, r#""type":"read""#).as_bytes());
    node.next_reply().assert_contains("[3]");
    node.child.kill().unwrap();
    node.child.wait().unwrap();
    assert_eq!(dir.restart_node().0, "[3]");
    let output = dir.run_node(&broadcast_without_reply(4));
    assert_eq!(text(&output.stdout).lines().count(), 1);
    assert_eq!(dir.restart_node().0, "[3,4]");
}

#[test]
fn each_turn_writes_one_record_and_long_journals_are_compacted() {
    let dir = DataDir::new("long");
    let values: String = (0..100_000).map(broadcast).collect();
    let output = dir.run_node(&values);
    assert_eq!(text(&output.stdout).lines().count(), 100_001);
    let journal = text(&dir.read_journal());
    assert!(
        journal.len() < 100_000,
        "the journal should be compacted, but has {} bytes",
        journal.len()
    );
    assert!(
        journal.contains(r#"{"holds":[[0,"#),
        "the journal should hold a snapshot"
    );
    assert!(!dir.0.join("n1.journal.new").exists());
    let (values, log) = dir.restart_node();
    assert_eq!(values.split(',').count(), 100_000);
    log.assert_contains("event=restored items=100000 ");
}

/// The size of a disk page, in bytes.
const PAGE: usize = 4096;

/// Returns a synced journal containing the value 3, and a multi-page record to append to it. A
/// crash before the next sync may leave any subset of those pages.
fn synced_journal_and_next_turn(test: &str) -> (DataDir, Vec<u8>, Vec<u8>) {
    let dir = DataDir::new(test);
    dir.run_node(&broadcast(3));
    let values: Vec<i64> = (1..=2000).map(|value| value * 1000).collect();
    let mut turn = Vec::new();
    hubcast::journal::write_items(&mut turn, &values);
    assert!(turn.len() > 3 * PAGE);
    let synced = dir.read_journal();
    (dir, synced, turn)
}

fn find_last(word: &str, bytes: &[u8]) -> usize {
    bytes
        .windows(word.len())
        .rposition(|part| part == word.as_bytes())
        .expect(word)
}

#[test]
fn an_incomplete_last_record_is_dropped_with_a_warning() {
    let (dir, synced, turn) = synced_journal_and_next_turn("torn");
    let truncated = [&synced, &turn[..17]].concat();
    let (values, warning) = dir.repair_journal(&truncated);
    assert_eq!(values, "[3]");
    let text = "level=warn event=torn journal=\"line 5: it does not end in a newline; the last 17 \
                bytes were discarded because no sync marker covers them\"";
    assert_eq!(warning, text);

    let zeros = [&synced[..], &[0; 3 * PAGE]].concat();
    let (values, warning) = dir.repair_journal(&zeros);
    assert_eq!(values, "[3]");
    warning.assert_contains("line 5: it does not end in a newline; the last 12288 bytes");
}

#[test]
fn tolerates_losing_any_page_written_after_the_last_sync() {
    let (dir, synced, turn) = synced_journal_and_next_turn("pages");
    let whole = [&synced[..], &turn, &turn].concat();
    let pages = whole.len() / PAGE;
    for missing in 0..pages {
        let mut on_disk = whole.clone();
        let start = (missing * PAGE).max(synced.len());
        on_disk[start..(missing + 1) * PAGE].fill(0);
        let (values, warning) = dir.repair_journal(&on_disk);
        // If a page of the second turn is missing, the first turn is complete.
        let is_first_complete = start >= synced.len() + turn.len();
        let expected = if is_first_complete { 2001 } else { 1 };
        assert_eq!(values.split(',').count(), expected);
        warning.assert_contains("it contains NUL bytes");
    }
}

#[test]
fn tolerates_any_data_loss_before_a_journals_first_sync() {
    let (dir, synced, turn) = synced_journal_and_next_turn("first");
    let mut lines = synced.split_inclusive(|&byte| byte == b'\n');
    let (head, start) = (lines.next().unwrap(), lines.next().unwrap());
    let first = [head, start, &turn].concat();
    let without = |range: Range<usize>| {
        let mut on_disk = first.clone();
        on_disk[range].fill(0);
        on_disk
    };
    for on_disk in [
        without(0..PAGE),
        without(0..first.len()),
        without(PAGE..2 * PAGE),
        without(10..20),
        first[..20].to_vec(),
        vec![0],
    ] {
        let (values, warning) = dir.repair_journal(&on_disk);
        assert_eq!(values, "[]");
        warning.assert_contains("level=warn");
        assert!(
            dir.read_journal().starts_with(head),
            "expected a new journal"
        );
    }
}

#[test]
fn damage_before_a_sync_marker_is_always_rejected() {
    let (dir, synced, turn) = synced_journal_and_next_turn("covered");
    let offset = find_last("items", &synced);
    for after in [&[][..], &turn[..100], &[0; PAGE]] {
        let mut on_disk = [&synced[..], after].concat();
        on_disk[offset] = 0;
        dir.write_journal(&on_disk);
        let reason = dir.expect_rejection("n1");
        let text = "n1.journal, line 3: it contains NUL bytes, but the sync marker at byte ";
        reason.assert_contains(text);
        assert_eq!(dir.read_journal(), on_disk, "the file should be unchanged");
    }
}

#[test]
fn a_flipped_bit_is_reported_with_its_file_and_line() {
    let dir = DataDir::new("bit");
    let values = broadcast(3) + &broadcast(4);
    dir.run_node(&values);
    let mut bytes = dir.read_journal();
    let offset = find_last("items", &bytes);
    bytes[offset] ^= 1;
    dir.write_journal(&bytes);
    let reason = dir.expect_rejection("n1");
    reason.assert_contains(
        "n1.journal, line 3: its checksum does not match, but the sync marker at \
                         byte",
    );
    reason.assert_contains("move the file away");
    assert_eq!(dir.read_journal(), bytes, "the file should be unchanged");
}

#[test]
fn a_format_1_journal_is_read_and_upgraded() {
    let dir = DataDir::new("format-1");
    std::fs::create_dir_all(&dir.0).unwrap();
    let format_1 = "1b92e28c {\"journal\":1,\"node\":\"n1\"}\n\
                  df2ff689 {\"epoch\":17}\n\
                  14c29a32 {\"items\":[3,5,8]}\n";
    let (values, warning) = dir.repair_journal(&[format_1, "14c2"].concat().into_bytes());
    assert_eq!(values, "[3,5,8]");
    warning.assert_contains("line 4: it does not end in a newline");
    let journal = text(&dir.read_journal());
    journal.assert_contains("{\"journal\":6,");
    let damaged = format_1.replace("17", "18");
    dir.write_journal(damaged.as_bytes());
    let reason = dir.expect_rejection("n1");
    reason.assert_contains("line 2: its checksum does not match.");
}

#[test]
fn rejects_a_journal_from_another_node() {
    let dir = DataDir::new("name");
    dir.run_node("");
    std::fs::rename(dir.journal(), dir.0.join("n2.journal")).unwrap();
    let reason = dir.expect_rejection("n2");
    reason.assert_contains("line 1: this journal belongs to n1, but this node is n2");
    let reason = dir.expect_rejection("../n1");
    reason.assert_contains("must be a valid file name");
}

#[test]
fn rejects_a_journal_from_another_workload_and_names_both() {
    let dir = DataDir::new("workload");
    let mut first = hubcast(&["--workload", "unique-ids", "--data-dir"]);
    let requests = init("n1") + &request(1, r#""type":"generate""#);
    let output = run_with_input(first.arg(&dir.0), requests.as_bytes());
    text(&output.stdout).assert_contains("generate_ok");
    let reason = dir.expect_rejection("n1");
    let expected = "n1.journal, line 1: this journal is for the unique-ids workload, but the node \
                    is running broadcast. Use a separate directory for each workload\"";
    reason.assert_ends_with(expected);
}

/// Tampers with a running node's directory, checks that it exits without acknowledging another
/// value, and returns the reason.
fn tamper_with_node(test: &str, change: impl Fn(&DataDir)) -> String {
    let dir = DataDir::new(test);
    let mut node = RunningNode::start(&mut dir.node());
    node.send(broadcast(3).as_bytes());
    node.next_reply().assert_contains("broadcast_ok");
    change(&dir);
    node.send(broadcast(4).as_bytes());
    assert!(node.replies.next().is_none(), "the node should not reply");
    let output = node.child.wait_with_output().unwrap();
    assert_eq!(output.status.code(), Some(1));
    text(&output.stderr).lines().last().unwrap().to_owned()
}

#[test]
fn a_node_exits_if_its_directory_is_removed() {
    let remove = |dir: &DataDir| std::fs::remove_dir_all(&dir.0).unwrap();
    let reason = tamper_with_node("folder-removed", remove);
    reason.assert_contains("nodes/data was removed");
    let reason = tamper_with_node("folder-empty", |dir| {
        remove(dir);
        std::fs::create_dir(&dir.0).unwrap();
    });
    reason.assert_contains("n1.journal was removed");
}

#[test]
fn a_node_exits_if_its_journal_or_lock_is_removed_or_replaced() {
    for name in ["n1.journal", "n1.lock"] {
        let reason = tamper_with_node("file-removed", |dir| {
            std::fs::remove_file(dir.0.join(name)).unwrap();
        });
        reason.assert_contains(&format!("{name} was removed"));
        let reason = tamper_with_node("file-replaced", |dir| {
            let (path, copy) = (dir.0.join(name), dir.0.join("copy"));
            std::fs::copy(&path, &copy).unwrap();
            std::fs::rename(&copy, &path).unwrap();
        });
        reason.assert_contains(&format!("{name} was replaced"));
    }
}

#[test]
fn a_node_exits_if_compaction_finds_its_directory_gone() {
    let dir = DataDir::new("compaction-removed");
    let mut node = RunningNode::start(&mut dir.node());
    node.send(broadcast(3).as_bytes());
    node.next_reply().assert_contains("broadcast_ok");
    std::fs::remove_dir_all(&dir.0).unwrap();
    // This many sparse values make the journal long enough to compact.
    let values: String = (0..20_000).map(|value| broadcast(value * 1000)).collect();
    let _ = node.stdin.write_all(values.as_bytes());
    assert!(node.replies.next().is_none(), "the node should not reply");
    let output = node.child.wait_with_output().unwrap();
    assert_eq!(output.status.code(), Some(1));
    let log = text(&output.stderr);
    log.assert_contains("nodes/data was removed");
}

#[test]
fn a_second_process_cannot_open_the_same_journal() {
    let dir = DataDir::new("two");
    let mut first = RunningNode::start(&mut dir.node());
    let reason = dir.expect_rejection("n1");
    reason.assert_contains("another process has locked");
    drop(first.stdin);
    assert_eq!(first.child.wait().unwrap().code(), Some(0));
    dir.restart_node();
}

#[test]
fn rejects_a_data_directory_that_is_a_file() {
    let dir = DataDir::new("file");
    std::fs::create_dir(dir.0.parent().unwrap()).unwrap();
    std::fs::write(&dir.0, "a file").unwrap();
    let reason = dir.expect_rejection("n1");
    reason.assert_contains("cannot create the directory");
}

#[test]
fn a_full_disk_stops_the_node_before_it_acknowledges() {
    let dir = DataDir::new("full");
    // Limit files to 16 blocks (512 bytes each in POSIX). Without the trap, a signal would kill the
    // node before it saw the error.
    let script = "trap '' XFSZ; ulimit -f 16; exec \"$0\" --data-dir \"$1\"";
    let mut command = Command::new("sh");
    command.args(["-c", script, env!("CARGO_BIN_EXE_hubcast")]);
    command.arg(&dir.0);
    let mut node = RunningNode::start(&mut command);
    let mut acknowledged = 0;
    // Waiting for each reply gives every value its own record.
    while node
        .stdin
        .write_all(broadcast(acknowledged * 1000).as_bytes())
        .is_ok()
        && let Some(Ok(reply)) = node.replies.next()
    {
        reply.assert_contains("broadcast_ok");
        acknowledged += 1;
    }
    let output = node.child.wait_with_output().unwrap();
    assert_eq!(output.status.code(), Some(1));
    let log = text(&output.stderr);
    log.assert_contains("cannot write");
    assert!(acknowledged > 100, "{acknowledged}");
    let (values, _) = dir.restart_node();
    let stored = values.split(',').count() as i64;
    assert!(
        (acknowledged..=acknowledged + 1).contains(&stored),
        "{acknowledged} values were acknowledged, but {stored} are stored"
    );
}

/// Broadcasts each value multiplied by 1000, in batches of 100. The values are so sparse that a
/// snapshot is barely shorter than the records.
#[cfg(target_os = "linux")]
fn broadcast_with_gaps(values: Range<i64>, node: &mut RunningNode) {
    let values: Vec<String> = values.map(|value| broadcast(value * 1000)).collect();
    for batch in values.chunks(100) {
        node.send(batch.concat().as_bytes());
        for _ in batch {
            node.next_reply().assert_contains("broadcast_ok");
        }
    }
}

#[test]
#[cfg(target_os = "linux")]
fn compaction_on_a_full_disk_warns_once_and_retries_later() {
    let dir = DataDir::new("rewrite");
    let mut node = RunningNode::start(&mut dir.node());
    // Writes to /dev/full fail as they would on a full disk.
    let new = dir.0.join("n1.journal.new");
    std::os::unix::fs::symlink("/dev/full", &new).unwrap();
    broadcast_with_gaps(0..9000, &mut node);
    assert!(
        std::fs::symlink_metadata(&new).is_err(),
        "the temporary file should be removed"
    );
    let length = dir.read_journal().len();
    assert!(length > 64 << 10 && !text(&dir.read_journal()).contains("holds"));
    broadcast_with_gaps(9000..18_000, &mut node);
    assert!(
        text(&dir.read_journal()).contains("holds"),
        "with enough room, the journal should hold a snapshot"
    );
    drop(node.stdin);
    let output = node.child.wait_with_output().unwrap();
    assert_eq!(output.status.code(), Some(0));
    let log = text(&output.stderr);
    let warnings: Vec<&str> = log
        .lines()
        .filter(|line| line.contains("level=warn"))
        .collect();
    let [warning] = warnings[..] else {
        panic!("expected one warning: {log}");
    };
    warning.assert_contains("event=not-rewritten reason=\"cannot write ");
    warning.assert_contains("n1.journal.new: No space left");
    let (values, _) = dir.restart_node();
    assert_eq!(values.split(',').count(), 18_000);
}

#[test]
#[cfg(target_os = "linux")]
fn starting_on_a_full_disk_fails_and_loses_nothing() {
    let dir = DataDir::new("full-start");
    dir.run_node(&broadcast(3));
    let journal = dir.read_journal();
    let new = dir.0.join("n1.journal.new");
    std::os::unix::fs::symlink("/dev/full", &new).unwrap();
    let reason = dir.expect_rejection("n1");
    reason.assert_contains("n1.journal.new: No space left");
    reason.assert_contains("The old file is unchanged");
    assert_eq!(dir.read_journal(), journal);
    assert!(
        std::fs::symlink_metadata(&new).is_err(),
        "the temporary file should be removed"
    );
    assert_eq!(dir.restart_node().0, "[3]");
}

#[test]
fn a_restart_cleans_up_an_unfinished_compaction() {
    let dir = DataDir::new("left");
    dir.run_node(&broadcast(3));
    let new = dir.0.join("n1.journal.new");
    std::fs::write(&new, vec![b'x'; 1 << 20]).unwrap();
    assert_eq!(dir.restart_node().0, "[3]");
    assert!(!new.exists());
}

#[test]
fn the_node_writes_no_files_without_a_data_directory() {
    let dir = DataDir::new("none");
    std::fs::create_dir_all(&dir.0).unwrap();
    let input = init("n1") + &broadcast(3);
    run_with_input(hubcast(&[]).current_dir(&dir.0), input.as_bytes());
    let mut files = std::fs::read_dir(&dir.0).unwrap();
    assert!(files.next().is_none());
}
