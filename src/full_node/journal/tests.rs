use super::memory_disk::MemoryDisk;
use super::records::{
    CHECKSUM_LENGTH, MARKER_START, MAX_MARKER_LENGTH, VERSION, VERSION_OF_FORMATS_2_AND_3,
    VERSION_WITHOUT_MARKERS, write_record,
};
use super::*;
use crate::json;
use crate::test_text::Text;
use crate::workload::json_set::{JsonBroadcast, Value};
use crate::workload_name::Name;

fn header(node: &str) -> Header<'_> {
    Header {
        node,
        workload: Name::Broadcast,
        voters: &[],
    }
}

fn open(disk: MemoryDisk, node: &str, min: u64) -> io::Result<Opened<MemoryDisk, JsonBroadcast>> {
    Journal::open(Box::new(disk), header(node), min)
}

/// `node`'s journal after starting as incarnation 17 and storing `turns`.
fn journal(node: &str, turns: &[&[i64]]) -> Vec<u8> {
    let disk = MemoryDisk::default();
    let (mut journal, _) = open(disk, node, MIN_COMPACTION_LENGTH).unwrap();
    let mut start = header_record(header(node));
    write_epoch(&mut start, 17);
    store(&mut journal, &start).unwrap();
    for items in turns {
        store(&mut journal, &items_record(items)).unwrap();
    }
    journal.disk.file.take()
}

fn header_record(header: Header<'_>) -> Vec<u8> {
    let mut out = Vec::new();
    header.write(&mut out);
    out
}

/// n3's header in a `version` that does not name the workload.
fn old_header(version: i64) -> Vec<u8> {
    let mut out = Vec::new();
    header("n3").write_version(version, &mut out);
    out
}

fn items_record(items: &[i64]) -> Vec<u8> {
    let mut out = Vec::new();
    write_items(&mut out, items);
    out
}

/// Stores records in a journal whose snapshot is empty. Returns any compaction error.
fn store(journal: &mut Journal<MemoryDisk>, records: &[u8]) -> io::Result<Option<String>> {
    let empty = JsonBroadcast::default();
    let error = journal.store(records, || snapshot(header("n3"), 17, &empty))?;
    Ok(error.map(|error| error.to_string()))
}

fn read(bytes: &[u8]) -> Result<RecoveredState<JsonBroadcast>, CorruptRecord> {
    read_in_parts(bytes, None)
}

/// Reads n3's journal, at most `max_read` bytes at a time. Checks that reading does not change the
/// file.
fn read_in_parts(
    bytes: &[u8],
    max_read: Option<usize>,
) -> Result<RecoveredState<JsonBroadcast>, CorruptRecord> {
    let disk = MemoryDisk {
        max_read,
        ..MemoryDisk::with(bytes)
    };
    match open(disk, "n3", MIN_COMPACTION_LENGTH) {
        Ok((journal, state)) => {
            assert_eq!(*journal.disk.file.borrow(), bytes);
            Ok(state)
        }
        Err(error) => Err(error.downcast().unwrap()),
    }
}

/// The offset of the last line.
fn last_line(bytes: &[u8]) -> usize {
    let length = bytes.iter().rev().skip(1).position(|&byte| byte == b'\n');
    bytes.len() - 1 - length.unwrap()
}

fn values(state: &RecoveredState<JsonBroadcast>) -> Vec<i64> {
    state.workload.integers().iter().collect()
}

fn rejection(bytes: &[u8]) -> String {
    read(bytes).unwrap_err().to_string()
}

#[test]
fn the_checksum_is_crc_32() {
    assert_eq!(crc32(b"123456789"), 0xcbf4_3926);
    assert_eq!(crc32(b""), 0);
}

#[test]
fn written_records_restore_the_state() {
    let bytes = journal("n3", &[&[3, 5, 8], &[4]]);
    let state = read(&bytes).unwrap();
    assert_eq!(values(&state), [3, 4, 5, 8]);
    assert_eq!((state.epoch, state.length), (17, bytes.len() as u64));
    assert_eq!(state.torn, None);
}

#[test]
fn doc_examples_match_what_the_node_writes() {
    let bytes = journal("n3", &[&[3, 5, 8], &[4]]);
    let compacted = compacted_journal(&[3, 4, 5, 8]);
    let written = [bytes, compacted].concat();
    let documented: Vec<&str> = include_str!("mod.rs")
        .lines()
        .filter_map(|line| line.strip_prefix("//! "))
        .filter(|line| line.contains(" {\""))
        .map(|line| line.split("  ").next().unwrap_or_default())
        .collect();
    let written = String::from_utf8_lossy(&written);
    assert_eq!(documented, written.lines().collect::<Vec<_>>());
}

#[test]
fn an_empty_file_is_a_new_journal() {
    let state = read(b"").unwrap();
    assert_eq!((state.epoch, state.length, state.torn), (0, 0, None));
}

/// The files that a crash could leave once `synced` bytes are synced: the rest may be truncated or
/// zeroed anywhere.
fn torn(bytes: &[u8], synced: usize) -> impl Iterator<Item = Vec<u8>> {
    let positions = move |from: usize, to: usize| (from..=to).step_by(3);
    positions(synced, bytes.len())
        .flat_map(move |length| {
            positions(synced, length).flat_map(move |start| {
                positions(start, length).map(move |end| (length, start, end))
            })
        })
        .map(|(length, start, end)| {
            let mut file = bytes[..length].to_vec();
            file[start..end].fill(0);
            file
        })
}

#[test]
fn unsynced_tail_is_dropped_from_the_first_damaged_record() {
    let synced = journal("n3", &[&[3]]);
    let turn = [items_record(&[4, 5]), items_record(&[6])].concat();
    let whole = [&synced[..], &turn].concat();
    for file in torn(&whole, synced.len()) {
        let state = read(&file).expect("the journal should count as torn, not corrupt");
        let intact = whole.iter().zip(&file).take_while(|(a, b)| a == b).count();
        let last_break = whole[..intact].iter().rposition(|&byte| byte == b'\n');
        assert_eq!(state.length, last_break.map_or(0, |at| at as u64 + 1));
        assert_eq!(state.torn.is_some(), state.length < file.len() as u64);
        assert!([3, 4, 5, 6].starts_with(&values(&state)));
    }
}

#[test]
fn a_torn_first_write_is_dropped() {
    let mut whole = header_record(header("n3"));
    write_epoch(&mut whole, 17);
    whole.extend(items_record(&[3]));
    for file in torn(&whole, 0) {
        let state = read(&file).expect("the journal should count as torn, not corrupt");
        assert!(whole.starts_with(&file[..state.length as usize]));
    }
    let mut page = vec![0; 4096];
    page.extend(b"67,68]}\n");
    page.extend(items_record(&[3]));
    let state = read(&page).unwrap();
    assert_eq!((state.length, values(&state)), (0, vec![]));
    assert_eq!(
        state.torn.unwrap().to_string(),
        "line 1: it contains NUL bytes; the last 4127 bytes were discarded because no sync marker \
         covers them"
    );
}

#[test]
fn bit_flips_are_rejected_except_in_the_last_marker() {
    let whole = journal("n3", &[&[3], &[4, 5]]);
    for bit in 0..whole.len() * 8 {
        let mut bytes = whole.clone();
        bytes[bit / 8] ^= 1 << (bit % 8);
        if let Ok(state) = read(&bytes) {
            // Only damage to the last marker passes for a torn write.
            assert!(
                bit / 8 >= last_line(&whole),
                "a flip of bit {bit}, before the last marker, should be rejected"
            );
            assert!(
                state.torn.is_some(),
                "a flip of bit {bit} should count as a torn write"
            );
            assert_eq!(values(&state), [3, 4, 5], "with bit {bit} flipped");
        }
    }
}

#[test]
fn zeros_in_synced_records_are_rejected() {
    let whole = journal("n3", &[&[3], &[4, 5], &[6]]);
    let synced = last_line(&whole);
    for start in 0..synced {
        for end in start + 1..=synced {
            let mut bytes = whole.clone();
            bytes[start..end].fill(0);
            rejection(&bytes).assert_ends_with(" shows that it was synced");
        }
    }
    let mut bytes = whole.clone();
    bytes[113..118].fill(0);
    assert_eq!(
        rejection(&bytes),
        "line 4: it contains NUL bytes, but the sync marker at byte 126 shows that it was synced"
    );
}

#[test]
fn finds_a_marker_after_damage_despite_partial_reads() {
    let many: Vec<i64> = (1000..1300).collect();
    let mut bytes = journal("n3", &[&many]);
    let (start, marker) = (journal("n3", &[]).len(), last_line(&bytes));
    bytes[start..marker].fill(0);
    // Disks always return the header in one piece.
    let header = bytes.iter().position(|&byte| byte == b'\n');
    for max_read in header.unwrap() + 1..3 * MAX_MARKER_LENGTH {
        let rejected = read_in_parts(&bytes, Some(max_read)).unwrap_err();
        assert_eq!(
            rejected.line, 4,
            "the corrupt line, with reads of up to {max_read} bytes: {rejected}"
        );
    }
}

#[test]
fn damage_that_moves_the_markers_is_rejected() {
    let whole = String::from_utf8(journal("n3", &[&[3], &[4, 5]])).unwrap();
    for at in 0..last_line(whole.as_bytes()) {
        let (head, rest) = whole.split_at(at);
        let crlf = rest.replace('\n', "\r\n");
        for rest in [&format!("#{rest}"), &rest[1..], &crlf] {
            let file = format!("{head}{rest}");
            assert!(read(file.as_bytes()).is_err(), "should reject {file:?}");
        }
    }
}

#[test]
fn a_marker_that_covers_only_intact_records_does_not_count() {
    let whole = journal("n3", &[&[3]]);
    let stale = [&whole[..], b"14c2", &whole].concat();
    for file in [&whole[..whole.len() - 1], &stale] {
        assert_eq!(values(&read(file).unwrap()), [3]);
    }
}

#[test]
fn items_cannot_imitate_a_marker() {
    let text = String::from_utf8(sync_marker(9999)).unwrap();
    let mut file = journal("n3", &[&[3]]);
    file.push(0);
    write_record(&mut file, |body| {
        body.text("text", &text);
        json::object(body.field("json"), |value| value.count("synced", 9999));
    });
    assert_eq!(values(&read(&file).unwrap()), [3]);
}

/// The same journal in format 1, which had no sync markers.
fn without_markers(bytes: &[u8]) -> Vec<u8> {
    let mut out = old_header(VERSION_WITHOUT_MARKERS);
    let lines = bytes.split_inclusive(|&byte| byte == b'\n').skip(1);
    let is_marker = |line: &&[u8]| line[CHECKSUM_LENGTH - 1..].starts_with(MARKER_START);
    out.extend(lines.filter(|line| !is_marker(line)).flatten());
    out
}

#[test]
fn without_markers_only_the_last_line_may_be_torn() {
    let old = without_markers(&journal("n3", &[&[3], &[4, 5]]));
    let state = read(&old).unwrap();
    assert_eq!((state.epoch, values(&state)), (17, vec![3, 4, 5]));
    let last = last_line(&old);
    for length in last + 1..old.len() {
        let state = read(&old[..length]).expect("the journal should count as torn, not corrupt");
        assert_eq!(values(&state), [3]);
    }
    let mut zeros = old.clone();
    zeros[last..last + 3].fill(0);
    assert_eq!(values(&read(&zeros).unwrap()), [3]);
    let mut flipped = old.clone();
    flipped[last + 20] ^= 1;
    assert_eq!(rejection(&flipped), "line 4: its checksum does not match");
    let mut earlier_zeros = old.clone();
    earlier_zeros[last - 5..last - 3].fill(0);
    assert_eq!(rejection(&earlier_zeros), "line 3: it contains NUL bytes");
}

#[test]
fn format_1_follows_the_normal_rules_after_its_first_marker() {
    let mut torn = without_markers(&journal("n3", &[&[3], &[4, 5]]));
    torn.extend(items_record(&[6]));
    torn.extend(sync_marker(torn.len() as u64));
    torn.extend([items_record(&[7]), items_record(&[8])].concat());
    let position = torn.len() - 40;
    torn[position] = 0;
    assert_eq!(values(&read(&torn).unwrap()), [3, 4, 5, 6]);
}

#[test]
fn corruption_is_rejected_with_a_reason() {
    let whole = journal("n3", &[&[3], &[4, 5]]);
    let mut lines: Vec<&[u8]> = whole.split_inclusive(|&byte| byte == b'\n').collect();
    lines.remove(3);
    assert_eq!(
        rejection(&lines.concat()),
        "line 4: the sync marker at byte 103 claims to be at byte 126"
    );
    let no_journal = "line 1: this is not the journal of n3, or it is damaged";
    assert_eq!(rejection(b"my shopping list\n"), no_journal);
    assert_eq!(rejection(b"my shopping list"), no_journal);
}

/// Returns the error that n3, running broadcast, gives for an intact but foreign journal.
fn foreign(bytes: &[u8]) -> String {
    let disk = MemoryDisk::with(bytes);
    let error = open(disk, "n3", 0).unwrap_err();
    let kind = error.kind();
    assert_eq!(kind, io::ErrorKind::InvalidInput, "wrong kind: {error}");
    error.to_string()
}

/// Writes a header with the `former` voters, then opens it with the `current` ones.
fn change_voters(former: &[&str], current: &[&str]) -> io::Result<()> {
    let [former, current] = [former, current]
        .map(|names| -> Vec<String> { names.iter().map(ToString::to_string).collect() });
    let with = |voters| Header {
        voters,
        ..header("n0")
    };
    let disk = MemoryDisk::with(header_record(with(&former)));
    Journal::open::<JsonBroadcast>(Box::new(disk), with(&current), 0).map(|_| ())
}

#[test]
fn node_list_may_change_only_at_the_end() {
    change_voters(&["n0", "n1", "n2"], &["n0", "n1", "n2", "n3"]).unwrap();
    change_voters(&["n0", "n1", "n2"], &["n0", "n1"]).unwrap();
    let error = change_voters(&["n0", "n1", "n2"], &["n0", "n2", "n1"]).unwrap_err();
    assert_eq!(
        error.to_string(),
        "line 1: its log was replicated on n0, n1, n2, but would now be replicated on n0, n2, n1. \
         List the nodes in their original order: nodes can only be added or removed at the end"
    );
    let five = ["n0", "n1", "n2", "n3", "n4"];
    let error = change_voters(&five, &five[..2]).unwrap_err();
    assert_eq!(
        error.to_string(),
        "line 1: its log was replicated on n0, n1, n2, n3, n4, but would now be replicated on n0, \
         n1. Start at least the first 3 of the original nodes; with fewer, part of the log may be \
         missing"
    );
}

#[test]
fn foreign_journal_is_rejected_but_not_reported_as_corrupt() {
    assert_eq!(
        foreign(&journal("n4", &[])),
        "line 1: this journal belongs to n4, but this node is n3"
    );
    let bytes = header_record(Header {
        workload: Name::UniqueIds,
        ..header("n3")
    });
    assert_eq!(
        foreign(&bytes),
        "line 1: this journal is for the unique-ids workload, but the node is running \
         broadcast. Use a separate directory for each workload"
    );
    let mut bytes = Vec::new();
    write_record(&mut bytes, |body| body.int("journal", 3));
    let text = "line 1: its format is version 3, but this node reads only 1, 2 and 4 to 8";
    assert_eq!(foreign(&bytes), text);
    let mut bytes = Vec::new();
    write_record(&mut bytes, |body| {
        body.int("journal", VERSION);
        body.text("node", "n3");
        body.text("workload", "broadcast");
        body.text("colour", "blue");
    });
    assert_eq!(
        foreign(&bytes),
        r#"line 1: its header has the field "colour", which this version of hubcast does not support"#
    );
    let mut bytes = journal("n3", &[]);
    write_record(&mut bytes, |body| {
        body.list("items", ["x"], json::encode_str);
    });
    assert_eq!(
        foreign(&bytes),
        "line 4: \"x\" is not an integer, or another JSON value in a string: is this another \
         workload's journal?"
    );
}

#[test]
fn restart_adds_the_workload_to_an_old_header() {
    let mut old = old_header(4);
    assert!(old.ends_with(b" {\"journal\":4,\"node\":\"n3\"}\n"));
    old.extend(items_record(&[3]));
    let disk = MemoryDisk::with(old).with_room(1000);
    let (mut journal, state) = open(disk, "n3", 1000).unwrap();
    assert_eq!(values(&state), [3]);
    store(&mut journal, &items_record(&[5])).unwrap();
    let named = header_record(header("n3"));
    assert!(journal.disk.file.borrow().starts_with(&named));
}

#[test]
fn a_snapshot_restores_the_same_state() {
    let mut workload = JsonBroadcast::default();
    for value in 0..100_000 {
        workload.merge(&Value::Int(value * 3 / 2));
    }
    let snapshot: Vec<u8> = snapshot(header("n3"), 4, &workload).flatten().collect();
    let state = read(&snapshot).unwrap();
    assert_eq!(state.workload.integers(), workload.integers());
    assert_eq!((state.epoch, state.length), (4, snapshot.len() as u64));
    let longest = snapshot.split(|&byte| byte == b'\n').map(<[u8]>::len).max();
    assert!(
        longest < Some(100_000),
        "records should be short, but the longest has {longest:?} bytes"
    );
}

/// n3's compacted journal, holding `items`.
fn compacted_journal(items: &[i64]) -> Vec<u8> {
    let disk = MemoryDisk::default().with_room(usize::MAX);
    let (mut journal, _) = open(disk, "n3", 0).unwrap();
    let mut workload = JsonBroadcast::default();
    for item in items {
        workload.merge(&Value::Int(*item));
    }
    let snapshot = || snapshot(header("n3"), 17, &workload);
    let error = journal.store(&items_record(items), snapshot);
    assert!(error.unwrap().is_none());
    assert_eq!(journal.length, journal.disk.file.borrow().len() as u64);
    journal.disk.file.take()
}

#[test]
fn any_damage_to_a_snapshot_is_rejected() {
    let whole = compacted_journal(&[3, 5, 8]);
    assert_eq!(values(&read(&whole).unwrap()), [3, 5, 8]);
    let lines = whole.split_inclusive(|&byte| byte == b'\n');
    let start = lines.take(2).flatten().count();
    for length in start + 1..whole.len() {
        let zeros = [&whole[..length], &vec![0; whole.len() - length]].concat();
        rejection(&zeros).assert_ends_with("synced as a whole");
    }
    assert_eq!(
        rejection(&whole[..whole.len() - 1]),
        "line 5: it does not end in a newline, but a snapshot is synced as a whole"
    );
}

#[test]
fn a_torn_record_after_a_snapshot_is_dropped() {
    let whole = compacted_journal(&[3, 5, 8]);
    let torn = [&whole[..], &items_record(&[9])[..20]].concat();
    assert_eq!(values(&read(&torn).unwrap()), [3, 5, 8]);
}

#[test]
fn failed_compaction_is_retried_once_the_journal_doubles() {
    let disk = MemoryDisk::default().with_room(50);
    let (mut journal, _) = open(disk, "n3", 200).unwrap();
    // For each compaction, the journal's length beforehand and any error.
    let mut attempts = Vec::new();
    for item in 0..30 {
        if attempts.len() == 2 {
            journal.disk.room = 1000;
        }
        let length = journal.length;
        let error = store(&mut journal, &items_record(&[item])).unwrap();
        assert_eq!(journal.disk.second_file, None);
        if error.is_some() || journal.length < length {
            attempts.push((length, error));
        }
    }
    let (lengths, errors): (Vec<u64>, Vec<_>) = attempts.into_iter().unzip();
    let no_room = Some("no room".to_owned());
    assert_eq!(errors[..3], [no_room.clone(), no_room, None]);
    let turn_length = 60;
    for [before, after] in lengths[..3].array_windows() {
        let difference = after.abs_diff(before * 2);
        assert!(
            difference < 2 * turn_length,
            "the journal should double between attempts to compact, but had {lengths:?} bytes"
        );
    }
}

/// Opens a journal holding 3, with `room` bytes free for a second file, and stores 5.
fn restart(room: usize) -> (Journal<MemoryDisk>, io::Result<Option<io::Error>>) {
    let disk = MemoryDisk {
        second_file: Some(b"a part of an interrupted compaction".to_vec()),
        room,
        ..MemoryDisk::with(journal("n3", &[&[3]]))
    };
    let (mut journal, state) = open(disk, "n3", MIN_COMPACTION_LENGTH).unwrap();
    let mut workload = state.workload;
    workload.merge(&Value::Int(5));
    let snapshot = || snapshot(header("n3"), 18, &workload);
    let result = journal.store(&items_record(&[5]), snapshot);
    (journal, result)
}

#[test]
fn a_restart_replaces_the_journal_once() {
    let (mut journal, result) = restart(1000);
    assert!(result.unwrap().is_none());
    assert_eq!(journal.disk.second_file, None);
    let file = journal.disk.file.borrow().clone();
    let state = read(&file).unwrap();
    assert_eq!((state.epoch, values(&state)), (18, vec![3, 5]));
    String::from_utf8_lossy(&file).assert_contains(r#"{"holds":[]}"#);
    store(&mut journal, &items_record(&[6])).unwrap();
    assert!(journal.disk.file.borrow().starts_with(&file));
}

#[test]
fn restart_on_a_full_disk_fails_and_keeps_the_journal() {
    let (restarted, result) = restart(50);
    assert_eq!(
        result.unwrap_err().to_string(),
        "no room. The node must copy its journal to a new file before it can start. The old file \
         is unchanged"
    );
    assert_eq!(restarted.disk.second_file, None);
    assert_eq!(*restarted.disk.file.borrow(), journal("n3", &[&[3]]));
}

#[test]
fn long_turn_is_restored_atomically() {
    let synced = journal("n3", &[&[3]]);
    let many: Vec<i64> = (0..40_000).map(|value| 10 * value).collect();
    let turn = items_record(&many);
    let whole = [&synced[..], &turn].concat();
    assert_eq!(values(&read(&whole).unwrap()).len(), 40_001);
    let ends: Vec<usize> = (1..turn.len())
        .filter(|&end| turn[end - 1] == b'\n')
        .collect();
    assert!(ends.len() > 2, "the turn should span several records");
    for length in ends.into_iter().chain([1, 70_000]) {
        let state = read(&whole[..synced.len() + length]).unwrap();
        assert_eq!(
            values(&state),
            [3],
            "with only {length} bytes of the turn on disk"
        );
        assert_eq!(state.length, synced.len() as u64);
        assert!(state.torn.is_some());
    }
}

/// Format 3 had lines this long. The disk returns them in parts.
#[test]
#[ignore = "slow: ./run.sh test-long"]
fn old_journal_lines_may_exceed_the_message_limits() {
    let mut old = old_header(VERSION_OF_FORMATS_2_AND_3);
    let count = json::MAX_VALUES as i64 + 1;
    write_record(&mut old, |body| {
        body.list("items", 10_000_000..10_000_000 + count, json::encode_int);
    });
    assert!(old.len() > crate::stdio::MAX_LINE);
    let state = read_in_parts(&old, Some(crate::stdio::MAX_LINE)).unwrap();
    assert_eq!(state.workload.len(), count as u64);
}
