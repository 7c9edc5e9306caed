//! Tests the node process with an on-disk journal: crash recovery, and rejection of bad journals.

use std::io::Write;
use std::ops::Range;
use std::path::PathBuf;
use std::process::Command;

use hubcast::json::Json;
use hubcast::message::Message;

use crate::processes::{
    Exited, RunningNode, empty_dir, hubcast, init, read_request, request, run_with_input, skip,
};
use crate::text::Text;

/// Limits files to 16 blocks (512 bytes each in POSIX). Without the trap, a signal would kill the
/// node before it saw the error.
const SMALL_DISK: &str = "trap '' XFSZ; ulimit -f 16";

fn broadcast(value: i64) -> String {
    crate::processes::broadcast(value, value)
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

    /// Like [`node`](DataDir::node), but runs the shell commands in `setup` first.
    fn node_after(&self, setup: &str) -> Command {
        let script = format!("{setup}; exec \"$0\" \"$@\"");
        let mut command = crate::processes::shell(&script, env!("CARGO_BIN_EXE_hubcast"));
        command.arg("--data-dir").arg(&self.0);
        command
    }

    /// Runs n1 until it has processed `requests`.
    fn run_node(&self, requests: &str) -> Exited {
        run_with_input(self.node(), init("n1") + requests)
    }

    fn journal(&self) -> PathBuf {
        self.0.join("n1.journal")
    }

    fn read_journal(&self) -> Vec<u8> {
        std::fs::read(self.journal()).unwrap()
    }

    fn journal_text(&self) -> String {
        String::from_utf8(self.read_journal()).unwrap()
    }

    fn write_journal(&self, bytes: &[u8]) {
        std::fs::write(self.journal(), bytes).unwrap();
    }

    fn restart_node(&self) -> Restarted {
        let exited = self.run_node(&read_request(9)).with_status(0);
        let reply = Json::parse(exited.stdout.lines().last().unwrap().as_bytes()).unwrap();
        let body = Message::read(&reply).unwrap().body;
        Restarted {
            values: body.list("messages", "an integer", Json::as_int).unwrap(),
            log: exited.stderr,
        }
    }

    /// Restarts the node on a damaged journal, and returns the surviving values and the warning.
    fn repair_journal(&self, damaged: &[u8]) -> (Vec<i64>, String) {
        self.write_journal(damaged);
        let (first, second) = (self.restart_node(), self.restart_node());
        assert_eq!(second.values, first.values);
        second.log.assert_lacks("event=torn");
        (first.values, find_event(&first.log, "torn"))
    }

    /// Starts a node that must reject its journal without replying, and returns the reason.
    fn expect_rejection(&self, node: &str) -> String {
        let exited = run_with_input(self.node(), init(node)).with_status(1);
        assert_eq!(exited.stdout, "", "the node should not reply");
        find_event(&exited.stderr, "exit")
    }

    /// Starts a node that must reject this journal and leave it unchanged. Returns the reason.
    fn reject_journal(&self, damaged: &[u8]) -> String {
        self.write_journal(damaged);
        let reason = self.expect_rejection("n1");
        assert_eq!(self.read_journal(), damaged, "the file should be unchanged");
        reason
    }
}

/// What a node holds after a restart, and what it has logged.
struct Restarted {
    values: Vec<i64>,
    log: String,
}

impl Restarted {
    fn epoch(&self) -> u64 {
        let restored = find_event(&self.log, "restored");
        let epoch = restored.after(" epoch=").split(' ').next();
        epoch.unwrap().parse().unwrap()
    }
}

/// Returns the first line of a log that has this event.
fn find_event(log: &str, event: &str) -> String {
    let field = format!("event={event}");
    log.assert_contains(&field);
    log.lines()
        .find(|line| line.contains(&field))
        .unwrap()
        .into()
}

#[test]
fn acknowledged_values_survive_a_kill_and_the_epoch_increases() {
    let dir = DataDir::new("kill");
    let mut node = RunningNode::start(dir.node());
    for value in [3, 4, 5, 8] {
        node.send(broadcast(value));
        node.next_reply().assert_contains("broadcast_ok");
    }
    node.child.kill().unwrap();
    node.child.wait().unwrap();
    let (first, second) = (dir.restart_node(), dir.restart_node());
    assert_eq!([&first.values, &second.values], [&[3, 4, 5, 8]; 2]);
    assert!(second.epoch() > first.epoch());
}

/// A `broadcast` that expects no reply.
fn broadcast_without_reply(value: i64) -> String {
    broadcast(value).replace("\"msg_id\"", "\"id\"")
}

#[test]
fn an_unacknowledged_value_is_stored_before_a_read_or_an_exit() {
    let dir = DataDir::new("no-reply");
    let mut node = RunningNode::start(dir.node());
    node.send(broadcast_without_reply(3));
    node.send(read_request(2));
    node.next_reply().assert_contains("[3]");
    node.child.kill().unwrap();
    node.child.wait().unwrap();
    assert_eq!(dir.restart_node().values, [3]);
    let output = dir.run_node(&broadcast_without_reply(4));
    assert_eq!(output.stdout.lines().count(), 1);
    assert_eq!(dir.restart_node().values, [3, 4]);
}

/// An `init` that needs no reply. A sole voter is admitted in the same turn.
fn silent_init() -> String {
    init("n1").replace("\"msg_id\"", "\"id\"")
}

#[test]
fn an_admission_is_stored_before_it_is_logged() {
    let dir = DataDir::new("admitted");
    let log = crate::processes::dir("admitted").join("n1.log");
    let mut node = dir.node_after(&format!("exec 2>{}", crate::processes::quote(&log)));
    let mut child = crate::processes::spawn_with_pipes(node.args(["--workload", "lin-kv"]));
    let stdin = child.stdin.as_mut().unwrap();
    stdin.write_all(silent_init().as_bytes()).unwrap();

    let read_log = || std::fs::read_to_string(&log).unwrap_or_default();
    crate::processes::wait_until(|| read_log().contains("event=admitted"));
    child.kill().unwrap();
    child.wait().unwrap();
    dir.journal_text().assert_contains(r#"{"cluster":"#);
}

#[test]
fn an_admission_that_cannot_be_stored_is_not_logged() {
    let dir = DataDir::new("not-admitted");
    let mut node = dir.node_after("trap '' XFSZ; ulimit -f 0");
    let exited = run_with_input(node.args(["--workload", "lin-kv"]), silent_init());
    let log = exited.with_status(1).stderr;
    log.assert_contains("cannot write");
    log.assert_lacks("event=admitted");
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn each_turn_writes_one_record_and_long_journals_are_compacted() {
    let dir = DataDir::new("long");
    let values: String = (0..100_000).map(broadcast).collect();
    let output = dir.run_node(&values);
    assert_eq!(output.stdout.lines().count(), 100_001);
    let journal = dir.journal_text();
    let bytes = journal.len();
    assert!(
        bytes < 100_000,
        "the journal should be compacted, but has {bytes} bytes"
    );
    journal.assert_contains(r#"{"holds":[[0,"#);
    assert!(!dir.0.join("n1.journal.new").exists());
    let Restarted { values, log } = dir.restart_node();
    assert_eq!(values.len(), 100_000);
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
        .unwrap_or_else(|| panic!("expected {word:?} in the journal"))
}

#[test]
fn an_incomplete_last_record_is_dropped_with_a_warning() {
    let (dir, synced, turn) = synced_journal_and_next_turn("torn");
    let truncated = [&synced, &turn[..17]].concat();
    let (values, warning) = dir.repair_journal(&truncated);
    assert_eq!(values, [3]);
    let text = "level=warn event=torn journal=\"line 5: it does not end in a newline; the last 17 \
                bytes were discarded because no sync marker covers them\"";
    assert_eq!(warning, text);

    let zeros = [&synced[..], &[0; 3 * PAGE]].concat();
    let (values, warning) = dir.repair_journal(&zeros);
    assert_eq!(values, [3]);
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
        assert_eq!(values.len(), expected);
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
        assert_eq!(values, []);
        warning.assert_contains("level=warn");
        assert!(dir.read_journal().starts_with(head));
    }
}

#[test]
fn damage_before_a_sync_marker_is_always_rejected() {
    let (dir, synced, turn) = synced_journal_and_next_turn("covered");
    let offset = find_last("items", &synced);
    for after in [&[][..], &turn[..100], &[0; PAGE]] {
        let mut on_disk = [&synced[..], after].concat();
        on_disk[offset] = 0;
        let text = "n1.journal, line 3: it contains NUL bytes, but the sync marker at byte ";
        dir.reject_journal(&on_disk).assert_contains(text);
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
    let reason = dir.reject_journal(&bytes);
    let text = "n1.journal, line 3: its checksum does not match, but the sync marker at byte";
    reason.assert_contains_all(&[text, "move the file away"]);
}

#[test]
fn a_format_1_journal_is_read_and_upgraded() {
    let dir = DataDir::new("format-1");
    std::fs::create_dir_all(&dir.0).unwrap();
    let format_1 = "1b92e28c {\"journal\":1,\"node\":\"n1\"}\n\
                  df2ff689 {\"epoch\":17}\n\
                  14c29a32 {\"items\":[3,5,8]}\n";
    let (values, warning) = dir.repair_journal(&[format_1, "14c2"].concat().into_bytes());
    assert_eq!(values, [3, 5, 8]);
    warning.assert_contains("line 4: it does not end in a newline");
    dir.journal_text().assert_contains("{\"journal\":8,");
    let reason = dir.reject_journal(format_1.replace("17", "18").as_bytes());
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
    let requests = init("n1") + &request(1, r#""type":"generate""#);
    let output = run_with_input(dir.node().args(["--workload", "unique-ids"]), requests);
    output.stdout.assert_contains("generate_ok");
    let reason = dir.expect_rejection("n1");
    let expected = "n1.journal, line 1: this journal is for the unique-ids workload, but the node \
                    is running broadcast. Use a separate directory for each workload\"";
    reason.assert_ends_with(expected);
}

/// Tampers with a running node's directory, checks that it exits without acknowledging any of
/// `requests`, and returns the reason.
fn tamper_with_node(test: &str, requests: &str, change: impl Fn(&DataDir)) -> String {
    let dir = DataDir::new(test);
    let mut node = RunningNode::start(dir.node());
    node.send(broadcast(3));
    node.next_reply().assert_contains("broadcast_ok");
    change(&dir);
    let _ = node.stdin.write_all(requests.as_bytes());
    assert!(node.replies.next().is_none(), "the node should not reply");
    let log = node.stop().with_status(1).stderr;
    log.lines().last().unwrap().to_owned()
}

#[test]
fn a_node_exits_if_its_directory_is_removed() {
    let remove = |dir: &DataDir| std::fs::remove_dir_all(&dir.0).unwrap();
    let reason = tamper_with_node("folder-removed", &broadcast(4), remove);
    reason.assert_contains("nodes/data was removed");
    let reason = tamper_with_node("folder-empty", &broadcast(4), |dir| {
        remove(dir);
        std::fs::create_dir(&dir.0).unwrap();
    });
    reason.assert_contains("n1.journal was removed");
}

#[test]
fn a_node_exits_if_its_journal_or_lock_is_removed_or_replaced() {
    for name in ["n1.journal", "n1.lock"] {
        let reason = tamper_with_node("file-removed", &broadcast(4), |dir| {
            std::fs::remove_file(dir.0.join(name)).unwrap();
        });
        reason.assert_contains(&format!("{name} was removed"));
        let reason = tamper_with_node("file-replaced", &broadcast(4), |dir| {
            let (path, copy) = (dir.0.join(name), dir.0.join("copy"));
            std::fs::copy(&path, &copy).unwrap();
            std::fs::rename(&copy, &path).unwrap();
        });
        reason.assert_contains(&format!("{name} was replaced"));
    }
}

#[test]
fn a_node_exits_if_compaction_finds_its_directory_gone() {
    // This many sparse values make the journal long enough to compact.
    let values: String = (0..20_000).map(|value| broadcast(value * 1000)).collect();
    let remove = |dir: &DataDir| std::fs::remove_dir_all(&dir.0).unwrap();
    let reason = tamper_with_node("compaction-removed", &values, remove);
    reason.assert_contains("nodes/data was removed");
}

#[test]
fn a_second_process_cannot_open_the_same_journal() {
    let dir = DataDir::new("two");
    let first = RunningNode::start(dir.node());
    let reason = dir.expect_rejection("n1");
    reason.assert_contains("another process has locked");
    first.stop().with_status(0);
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
    let mut node = RunningNode::start(dir.node_after(SMALL_DISK));
    let mut acknowledged = 0;
    // Waiting for each reply gives every value its own record.
    while let Ok(()) = write!(node.stdin, "{}", broadcast(acknowledged * 1000))
        && let Some(Ok(reply)) = node.replies.next()
    {
        reply.assert_contains("broadcast_ok");
        acknowledged += 1;
    }
    let log = node.stop().with_status(1).stderr;
    log.assert_contains("cannot write");
    assert!(
        acknowledged > 100,
        "over 100 values should fit before the disk is full, got {acknowledged}"
    );
    let stored = dir.restart_node().values.len() as i64;
    assert!(
        (acknowledged..=acknowledged + 1).contains(&stored),
        "expected the {acknowledged} acknowledged values and at most one more, got {stored}"
    );
}

/// Broadcasts each value multiplied by 1000, in batches of 100. The values are so sparse that a
/// snapshot is barely shorter than the records.
fn broadcast_with_gaps(values: Range<i64>, node: &mut RunningNode) {
    let values: Vec<String> = values.map(|value| broadcast(value * 1000)).collect();
    for batch in values.chunks(100) {
        node.send(batch.concat());
        for _ in batch {
            node.next_reply().assert_contains("broadcast_ok");
        }
    }
}

#[test]
fn compaction_on_a_full_disk_warns_once_and_retries_later() {
    if !skip::require_linux("/dev/full") {
        return;
    }
    let dir = DataDir::new("rewrite");
    let mut node = RunningNode::start(dir.node());
    // Writes to /dev/full fail as they would on a full disk.
    let new = dir.0.join("n1.journal.new");
    std::os::unix::fs::symlink("/dev/full", &new).unwrap();
    broadcast_with_gaps(0..9000, &mut node);
    assert!(!new.exists(), "the temporary file should be removed");
    let has_snapshot = || dir.journal_text().contains("holds");
    assert!(dir.read_journal().len() > 64 << 10 && !has_snapshot());
    broadcast_with_gaps(9000..18_000, &mut node);
    assert!(has_snapshot(), "the second compaction should succeed");
    let log = node.stop().with_status(0).stderr;
    let warnings = Vec::from_iter(log.lines().filter(|line| line.contains("level=warn")));
    let [warning] = warnings[..] else {
        panic!("expected one warning: {log}");
    };
    warning.assert_contains("event=not-rewritten reason=\"cannot write ");
    warning.assert_contains("n1.journal.new: No space left");
    assert_eq!(dir.restart_node().values.len(), 18_000);
}

#[test]
fn starting_on_a_full_disk_fails_and_loses_nothing() {
    if !skip::require_linux("/dev/full") {
        return;
    }
    let dir = DataDir::new("full-start");
    dir.run_node(&broadcast(3));
    let journal = dir.read_journal();
    let new = dir.0.join("n1.journal.new");
    std::os::unix::fs::symlink("/dev/full", &new).unwrap();
    let reason = dir.expect_rejection("n1");
    reason.assert_contains("n1.journal.new: No space left");
    reason.assert_contains("The old file is unchanged");
    assert_eq!(dir.read_journal(), journal);
    assert!(!new.exists(), "the temporary file should be removed");
    assert_eq!(dir.restart_node().values, [3]);
}

#[test]
fn a_restart_cleans_up_an_unfinished_compaction() {
    let dir = DataDir::new("left");
    dir.run_node(&broadcast(3));
    let new = dir.0.join("n1.journal.new");
    std::fs::write(&new, vec![b'x'; 1 << 20]).unwrap();
    assert_eq!(dir.restart_node().values, [3]);
    assert!(!new.exists());
}

#[test]
fn the_node_writes_no_files_without_a_data_directory() {
    let dir = DataDir::new("none");
    std::fs::create_dir_all(&dir.0).unwrap();
    let input = init("n1") + &broadcast(3);
    run_with_input(hubcast(&[]).current_dir(&dir.0), input);
    let mut files = std::fs::read_dir(&dir.0).unwrap();
    assert!(files.next().is_none());
}
