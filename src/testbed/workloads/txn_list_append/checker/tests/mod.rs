//! Histories use the [shorthand](crate::workloads::transactions::tests).

mod random;

use super::*;
use crate::test_text::Text;
use crate::workloads::Rule;
use crate::workloads::transactions::tests::{
    assert_forbidden, find_problems, parse_steps, record, txn_at,
};

const NONE: [&str; 0] = [];

fn steps(text: &str) -> Vec<ListOp> {
    parse_steps::<Lists>(text)
}

fn problems(models: &str, history: &str) -> Vec<String> {
    find_problems::<Lists>(models, history)
}

#[test]
fn each_model_forbids_exactly_the_expected_anomalies() {
    // Weakest first.
    let models = [
        "read-uncommitted",
        "read-committed",
        "cursor-stability",
        "read-atomic",
        "update-atomic",
        "consistent-view",
        "snapshot-isolation",
        "repeatable-read",
        "serializable",
        "strong-session-read-committed",
        "strong-session-snapshot-isolation",
        "strong-session-serializable",
        "strong-read-uncommitted",
        "strong-read-committed",
        "strong-snapshot-isolation",
        "strict-serializable",
    ];
    let cases = [
        ("................", "ax1; rx1 ax2; rx12 ay1; ry1"), // one transaction after another
        ("................", "ax1 | rx ay1 | rx1 ry1"), // overlapping transactions with an order
        ("xxxxxxxxxxxxxxxx", "ax1; rx11"),              // an element twice
        ("xxxxxxxxxxxxxxxx", "ax1; rx12"),              // an unknown element
        ("xxxxxxxxxxxxxxxx", "ax1 ay2 | ax2 ay1 | rx12 ry12"), // dirty write (G0)
        (".xxxxxxxxxxx.xxx", "ax1!; rx1; rx1 ay1; ry1"), // aborted read (G1a)
        (".xxxxxxxxxxx.xxx", "ax1 ax2 | rx1 | rx12"),   // intermediate read (G1b)
        (".xxxxxxxxxxx.xxx", "ax1 ry1 | ay1 rx1"),      // circular information flow (G1c)
        (".xxxxxxxxxxx.xxx", "ax1 | ax2 | rx12 | rx21"), // incompatible orders
        (".xxxxxxxxxxx.xxx", "rx1 ax1; rx1"),           // a read of its own later append
        ("...xx.x.x.xx..xx", "ax1; rx1 ax2 rx1; rx12"), // a read without the own append
        (".....xxxx.xx..xx", "ax1 ay1 | rx1 ry | ry1"), // read skew (G-single-item)
        ("..x.xxxxx.xx..xx", "ax1; rx1 ax2 | rx1 ax3; rx123"), // lost update
        ("......xxx.xx..xx", "ax1 | ay1 | rx1 ry | rx ry1"), // long fork (G-nonadjacent-item)
        (".......xx..x...x", "rx ay1 | ry ax1 | rx1 ry1"), // write skew (G2-item)
        ("..........xx..xx", ":ax1; :rx; rx1"),         // a client does not see its own append
        ("..........xx..xx", "ax1 | :rx1; :rx"),        // a client sees an older list
        ("..............xx", "ax1; rx; rx1"),           // a stale read of another client
        ("..............xx", "ax1; rx"),                // a lost append
        ("............xxxx", "ax2; ax1; rx12"),         // writes against real time
        (".........xxxxxxx", ":ax2; :ax1; rx12"),       // a client's writes in another order
    ];
    assert_forbidden::<Lists>(&models, &cases);
}

#[test]
fn each_anomaly_names_its_transactions() {
    let cases = [
        (
            "ax1; rx11",
            "element twice (duplicate-elements): T1 at n1 read 1 twice in one list of key 0, but \
             it was appended once",
        ),
        (
            "ax1; rx12",
            "unknown element: T1 read 2 from key 0, which no transaction appended",
        ),
        (
            "ax1!; rx1",
            "aborted read (G1a): T1 read 1 from key 0, which T0 appended, although T0 failed with \
             definite error 30",
        ),
        (
            "ax1!; ax2; rx12",
            "dirty update (dirty-update): T1 appended 2 to key 0 after T0's 1, although T0 failed \
             with definite error 30",
        ),
        (
            "ax1 ax2 | rx1 | rx12",
            "intermediate read (G1b): T1 read key 0 between two appends of T0: 1 is in the list, \
             and 2 is not",
        ),
        (
            "ax1 | ax2 | rx12 | rx21",
            "two orders (incompatible-order): element 1 of key 0 is 2 for T3 and 1 for T2",
        ),
        (
            "rx1 ax1",
            "future read (future-read): T0 at n1 read 1 from key 0 before it appended 1",
        ),
        (
            "ax1; ax2 rx1; rx12",
            "own steps (internal): T1 at n1 read [1] from key 0, but its own earlier steps require \
             a list that ends with [2]",
        ),
        (
            "ax1; rx1 ax2 | rx1 ax3; rx123",
            "lost update (lost-update): T1 and T2 both read [1] from key 0 and then appended to it",
        ),
        (
            "ax1 ay2 | ax2 ay1 | rx12 ry12",
            "dirty write (G0): T1 appended 2 to key 0 after T0's 1, so T0 came before T1, but T0 \
             appended 2 to key 1 after T1's 1, so T1 came before T0. T0 was \
             [[\"append\",0,1],[\"append\",1,2]] at n1. T1 was [[\"append\",0,2],[\"append\",1,1]] \
             at n1",
        ),
        (
            "ax1 ry1 | ay1 rx1",
            "circular information flow (G1c): T1 read T0's 1 from key 0, so T0 came before T1, but \
             T0 read T1's 1 from key 1, so T1 came before T0. \
             T0 was [[\"append\",0,1],[\"r\",1,[1]]] at n1. \
             T1 was [[\"append\",1,1],[\"r\",0,[1]]] at n1",
        ),
        (
            "ax1 ay1? | rx1 ry | ry1",
            "read skew (G-single-item): T1 read T0's 1 from key 0, so T0 came before T1, but T1 \
             read key 1 without T0's 1, so T1 came before T0. T0 was \
             [[\"append\",0,1],[\"append\",1,1]], which was not acknowledged. T1 was \
             [[\"r\",0,[1]],[\"r\",1,[]]] at n1",
        ),
        (
            "rx ay1 | ry ax1 | rx1 ry1",
            "write skew (G2-item): T0 read key 0 without T1's 1, so T0 came before T1, but T1 read \
             key 1 without T0's 1, so T1 came before T0. \
             T0 was [[\"r\",0,[]],[\"append\",1,1]] at n1. \
             T1 was [[\"r\",1,[]],[\"append\",0,1]] at n1",
        ),
        (
            ":ax1; :rx",
            "stale read (G-single-item-realtime): T0 ended before T1 began, but T1 read key 0 \
             without T0's 1, so T1 came before T0. T0 was [[\"append\",0,1]] at n1. T1 was \
             [[\"r\",0,[]]] at n1",
        ),
    ];
    for (history, expected) in cases {
        let problems = problems("strict-serializable", history);
        let is_reported = problems.iter().any(|problem| problem == expected);
        assert!(
            is_reported,
            "for the history {history:?}, expected {expected:?} among {problems:#?}"
        );
    }
    let session = problems("strong-session-serializable", ":ax1; :rx");
    let expected = "stale read (G-single-item-process): one client sent T0 before T1, but ";
    session[0].assert_starts_with(expected);
}

#[test]
fn a_timed_out_transaction_may_or_may_not_have_happened() {
    for history in [
        "ax1?; rx; rx1",
        "ax1?; rx; rx",
        "ax1 ay1?; rx; ry1; rx1",
        "rx ax1?; ax2; rx2",
    ] {
        let problems = problems("strict-serializable", history);
        assert_eq!(problems, NONE, "for the history {history:?}");
    }
    let half = problems("serializable", "ax1 ay1?; rx1 ry; ry1");
    half[0].assert_starts_with("read skew (G-single-item): ");
}

#[test]
fn a_rejected_transaction_has_no_effect() {
    assert_eq!(problems("strict-serializable", "ax1!; rx; ax2; rx2"), NONE);
}

#[test]
fn a_final_read_must_include_every_acknowledged_append() {
    let mut lists: Lists = record("strict-serializable", ":ax1; :ax2 ay1");
    let mut read = txn_at(lists.begin_txn(0, steps("rx ry")), "n2", 20);
    read.is_final = true;
    lists.handle_ok(&read, steps("rx1 ry1"));
    let expected = "n2's final read of key 0 is missing 2, which T1 appended";
    lists.verdict().assert_breaks(Rule::Stricter, expected);
}

#[test]
fn reports_a_reply_whose_steps_differ_from_the_request() {
    let mut lists = Lists::new(Consistency::STRICT_SERIALIZABLE);
    let number = lists.begin_txn(0, steps("rx ay1"));
    lists.handle_ok(&txn_at(number, "n1", 0), steps("rx ay2"));
    assert_eq!(
        lists.verdict().problems.select(&[Rule::Stricter]),
        [
            "n1 replied to T0, [[\"r\",0,[]],[\"append\",1,1]], with different steps: \
             [[\"r\",0,[]],[\"append\",1,2]]"
        ]
    );
}
