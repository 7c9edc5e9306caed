//! Journals and recordings that earlier versions wrote still open, with all that they hold.
//!
//! Never rewrite these files. A recording's directory is named after the commit that wrote it.

use std::fs;

#[path = "../support/processes.rs"]
mod processes;
#[path = "../support/text.rs"]
mod text;
use processes::*;
use text::Text;

/// Each journal is that of a single node. Most got one write for each of these numbers, in order.
const WRITES: std::ops::Range<i64> = 2..300;

/// Asserts that a node with this journal replies to `request` with the field `expected`. It asks
/// twice, because the first start rewrites the journal in the current format.
#[track_caller]
fn check_journal(format: u32, workload: &str, request: &str, expected: &str) {
    let name = format!("format{format}-{workload}.journal");
    let dir = empty_dir(&name);
    let stored = root().join("tests/stored/journals").join(name);
    fs::copy(stored, dir.join("n0.journal")).unwrap();

    let input = init("n0") + &processes::request(2, request).replace("n1", "n0");
    for _ in 0..2 {
        let mut node = hubcast(&["--workload", workload, "--data-dir", "."]);
        let exited = run_with_input(node.current_dir(&dir), &*input).with_status(0);
        exited
            .stdout
            .assert_ends_with(&format!(",{expected}}}}}\n"));
    }
}

const READ: &str = r#""type":"read""#;
const READ_FIVE_KEYS: &str =
    r#""type":"txn","txn":[["r",0,null],["r",1,null],["r",2,null],["r",3,null],["r",4,null]]"#;

fn json_array(elements: impl Iterator<Item = impl ToString>) -> String {
    let elements = Vec::from_iter(elements.map(|it| it.to_string()));
    format!("[{}]", elements.join(","))
}

/// As written by commit a396e78.
#[test]
fn format_1_has_every_broadcast_value() {
    let values = json_array(WRITES.map(|number| number * 7));
    check_journal(1, "broadcast", READ, &format!(r#""messages":{values}"#));
}

/// As written by commit 7b75e2b.
#[test]
fn format_2_has_every_increment() {
    let sum: i64 = WRITES.sum();
    check_journal(2, "g-counter", READ, &format!(r#""value":{sum}"#));
}

/// As written by commit c07f742. It has the replicated log's records, under the header of format 2.
#[test]
fn format_3_has_every_append_in_order() {
    let list = |key| json_array(WRITES.filter(|number| number % 5 == key));
    let reads = json_array((0..5).map(|key| format!(r#"["r",{key},{}]"#, list(key))));
    let expected = format!(r#""txn":{reads}"#);
    check_journal(3, "txn-list-append", READ_FIVE_KEYS, &expected);
}

/// As written by commit b44a712.
#[test]
fn format_4_has_every_increment_and_decrement() {
    let sum: i64 = WRITES.map(|it| if it % 2 == 1 { it } else { -it }).sum();
    check_journal(4, "pn-counter", READ, &format!(r#""value":{sum}"#));
}

/// As written by commit 83ae02b.
#[test]
fn format_5_has_the_last_write_to_each_register() {
    let expected = r#""txn":[["r",0,295],["r",1,296],["r",2,297],["r",3,298],["r",4,299]]"#;
    check_journal(5, "txn-rw-register", READ_FIVE_KEYS, expected);
}

/// As written by commit e1a22c8f.
#[test]
fn format_6_has_the_last_write_to_each_key() {
    for number in WRITES.rev().take(7) {
        let read = format!(r#"{READ},"key":{}"#, number % 7);
        check_journal(6, "lin-kv", &read, &format!(r#""value":[{number}]"#));
    }
}

/// As written by commit 1ab54f1.
#[test]
fn format_7_has_every_element_of_any_type() {
    let scalars = "\"7\",\"hello\",\"é\u{2028}\\\"\",-0.25,1.5,18446744073709551615,1e21";
    let others = r#"[1,[2,"x"]],[],null,true,{"a":{"c":null},"b":1}"#;
    let integers = WRITES.map(|number| number.to_string());
    let elements = json_array(integers.chain([scalars.into(), others.into()]));
    check_journal(7, "g-set", READ, &format!(r#""value":{elements}"#));
}

/// Two equal keys, which got the values 1 and 2 in this order.
const EQUAL_KEYS: [&str; 2] = [r#"{"b":2,"a":1}"#, r#"{"a":1,"b":2}"#];

/// Checks the `lin-kv` journal that got [`EQUAL_KEYS`], then `1e0` for the key `1e3`, and then a
/// `cas` of that key from `1.0` to 9.
#[track_caller]
fn check_spellings(format: u32, values: [&str; 3]) {
    let [one, two] = EQUAL_KEYS;
    for (key, value) in [one, two, "1000.0"].into_iter().zip(values) {
        let read = format!(r#"{READ},"key":{key}"#);
        check_journal(format, "lin-kv", &read, &format!(r#""value":{value}"#));
    }
}

/// As written by commit 1202e891.
#[test]
fn format_7_keeps_equal_keys_apart_and_a_rejected_cas_rejected() {
    check_spellings(7, ["1", "2", "1e0"]);

    let [one, two] = EQUAL_KEYS;
    let txn = |first, second| format!(r#""txn":[["r",{one},{first}],["r",{two},{second}]]"#);
    let read = format!(r#""type":"txn",{}"#, txn("null", "null"));
    check_journal(7, "txn-rw-register", &read, &txn("1", "2"));
    check_journal(7, "txn-list-append", &read, &txn("[1]", "[2]"));
}

/// As written by commit 1ccab4fa.
#[test]
fn format_8_has_one_key_for_all_its_spellings() {
    check_spellings(8, ["2", "2", "9"]);
}

/// Traces a value in the recording that `commit` wrote.
fn trace(commit: &str, value: u32) -> String {
    let run = quote(root().join("tests/stored/runs").join(commit));
    let command = testbed(&empty_dir(commit), &format!("trace {run} {value}"));
    run_command(0, command).stdout.unwrapped()
}

#[test]
fn a_run_of_the_full_node_has_every_value_and_its_route() {
    for value in 0..=30 {
        trace("c42e1ea5", value).assert_contains(&format!("value {value}: reached all 5 nodes"));
    }
    trace("c42e1ea5", 30).assert_contains_all(&["2.907 s", "in 306 ms", "n1 -> n0 -> n4"]);
}

#[test]
fn a_story_of_the_star_has_its_late_and_duplicated_messages() {
    trace("bfd628c9", 11).assert_contains_all(&[
        "all 3 nodes in 990 ms",
        "n1 -> n0 -> n2",
        "600 ms late",
        "copy arrived at 2.700 s",
    ]);
    trace("bfd628c9", 12).assert_contains_all(&["all 3 nodes in 390 ms", "n2 -> n0 -> n1"]);
}

/// Its final reads are not marked as final.
#[test]
fn a_story_of_the_full_node_has_its_restart() {
    trace("86a3ff72", 11).assert_contains_all(&[
        "n2 is killed",
        "n2 is restarted",
        "all 3 nodes in 900 ms",
        "n1 -> n0 -> n2",
    ]);
}
