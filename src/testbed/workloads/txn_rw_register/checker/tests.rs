//! Histories use the [shorthand](crate::workloads::transactions::tests).

use super::*;
use crate::workloads::Rule;
use crate::workloads::transactions::tests::{
    assert_forbidden, find_problems, parse_steps, record, txn_at,
};

const NONE: [&str; 0] = [];

fn steps(text: &str) -> Vec<RegisterOp> {
    parse_steps::<Registers>(text)
}

/// Builds a history of transactions that start 10 ms apart, each at a different node. Final reads
/// at two nodes then return `last`.
fn history(txns: &str, last: &str) -> Registers {
    let mut registers = Registers::new(Consistency::READ_COMMITTED);
    for (index, txn) in (0..).zip(txns.split_terminator(';')) {
        run(&mut registers, &format!("n{index}"), 10 * index, txn);
    }
    for node in ["n8", "n9"] {
        read_finally(&mut registers, node, 1000, last);
    }
    registers
}

fn verdict(txns: &str, last: &str) -> Verdict {
    history(txns, last).verdict()
}

/// Begins a transaction, and returns it with the steps of its reply.
fn begin(
    registers: &mut Registers,
    node: &str,
    at: u64,
    txn: &str,
) -> (Operation, Vec<RegisterOp>) {
    let requested = steps(txn).into_iter().map(|step| match step {
        RegisterOp::Read(key, _) => RegisterOp::Read(key, None),
        write => write,
    });
    let number = registers.begin_txn(0, requested.collect());
    (txn_at(number, node, at), steps(txn))
}

fn run(registers: &mut Registers, node: &str, at: u64, txn: &str) {
    let (txn, steps) = begin(registers, node, at, txn);
    registers.handle_ok(&txn, steps);
}

fn read_finally(registers: &mut Registers, node: &str, at: u64, txn: &str) {
    let (mut txn, steps) = begin(registers, node, at, txn);
    txn.is_final = true;
    registers.handle_ok(&txn, steps);
}

#[test]
fn a_serial_history_is_valid() {
    let verdict = verdict(
        "rx wx1 rx1 wy1; rx1 ry1 wy2; wy3 wy4 rz rz; ry4 wx2 rx2",
        "rx2 ry4 rz",
    );
    verdict.assert_problems(&[]);
    assert_eq!(verdict.lost, []);
}

#[test]
fn stale_reads_and_concurrent_blind_writes_are_valid() {
    // The two nodes start out knowing nothing of each other's writes.
    verdict("wx1 ry; wy1 rx; rx ry; wx2 wy2", "rx2 ry2").assert_problems(&[]);
}

#[test]
fn a_transaction_must_read_its_own_write() {
    verdict("wx1; wx2 rx1", "rx2")
        .assert_problems(&["T1 at n1 wrote 2 to key 0 and then read 1 from it"]);
}

#[test]
fn two_reads_of_a_key_in_one_transaction_must_agree() {
    verdict("wx1; rx rx1", "rx1").assert_problems(&[
        "T1 at n1 read key 0 twice with no write in between, but got nothing and then 1",
    ]);
}

#[test]
fn a_transaction_must_not_read_its_own_later_write() {
    let expected = "T0 at n0 read 1 from key 0, which it wrote only later";
    let problems = verdict("rx1 wx1", "rx1").problems.all();
    assert_eq!(problems[0], expected);
}

#[test]
fn a_rejected_write_must_not_be_read() {
    let mut registers = history("wy1", "rx ry1");
    let number = registers.begin_txn(0, steps("wx1"));
    registers.handle_rejection(number, 30);
    registers.verdict().assert_problems(&[]);
    run(&mut registers, "n2", 30, "rx1");
    registers.verdict().assert_problems(&[
        "T4 at n2 read 1 from key 0, which T3 wrote, although T3 failed with definite error 30 \
         (G1a)",
    ]);
}

#[test]
fn a_timed_out_transaction_may_or_may_not_have_happened() {
    let with = |last: &str| {
        let mut registers = history("wz1", "rz1");
        registers.begin_txn(0, steps("wx1 wy1"));
        read_finally(&mut registers, "n1", 2000, last);
        registers.verdict().problems.all()
    };
    assert_eq!(with("rx ry"), NONE);
    assert_eq!(with("rx1 ry1"), NONE);
    assert_eq!(
        with("rx1 ry").len(),
        2,
        "expected a torn read and a lost write"
    );
}

#[test]
fn other_transactions_must_not_read_an_intermediate_value() {
    verdict("wx1 rx1 wx2; rx1", "rx2").assert_problems(&[
        "T1 at n1 read 1 from key 0, which T0 overwrote with 2 before it finished (G1b)",
    ]);
}

#[test]
fn mutual_overwrites_are_a_dirty_write() {
    verdict("wx1 ry2 wy1; rx1 wx2 wy2", "rx2 ry1").assert_problems(&[
        "dirty write (G0): T0 wrote 1 to key 0, which T1 read and overwrote with 2; T1 wrote 2 to \
         key 1, which T0 read and overwrote with 1",
    ]);
}

#[test]
fn final_reads_that_mix_two_transactions_are_a_dirty_write() {
    let expected = "dirty write (G0): T0 wrote 1 to key 0, but the final reads returned T1's 2; T1 \
                    wrote 2 to key 1, but the final reads returned T0's 1";
    let problems = verdict("wx1 wy1; wx2 wy2", "rx2 ry1").problems.all();
    assert_eq!(problems[0], expected);
}

#[test]
fn reading_each_others_writes_is_circular_information_flow() {
    verdict("ry1 wx1; rx1 wy1", "rx1 ry1").assert_problems(&[
        "circular information flow (G1c): T0 wrote 1 to key 0, which T1 read; T1 wrote 1 to key 1, \
         which T0 read",
    ]);
}

#[test]
fn a_cycle_of_three_transactions_is_reported_once() {
    verdict("rz1 wx1; rx1 wy1; ry1 wz1", "rx1 ry1 rz1").assert_problems(&[
        "circular information flow (G1c): T0 wrote 1 to key 0, which T1 read; T1 wrote 1 to key 1, \
         which T2 read; T2 wrote 1 to key 2, which T0 read",
    ]);
}

#[test]
fn read_committed_allows_cycles_with_antidependencies() {
    // Write skew: each transaction read a version that the other one overwrote.
    verdict("ry wx1; rx wy1", "rx1 ry1").assert_problems(&[]);
}

#[test]
fn a_read_that_sees_one_of_two_writes_is_torn() {
    verdict("wx1 wy1; rx1 ry", "rx1 ry1").assert_problems(&[
        "T1 at n1 is torn: it saw T0's write of 1 to key 0, but in key 1 it saw nothing instead of \
         T0's 1",
    ]);
}

#[test]
fn writes_follow_reads_order_can_reveal_a_torn_read() {
    verdict("wy1; ry1 wy2; ry2 wx1 wy3; rx1 ry1", "rx1 ry3").assert_problems(&[
        "T3 at n3 is torn: it saw T2's write of 1 to key 0, but in key 1 it saw 1 instead of T2's \
         3",
    ]);
}

#[test]
fn final_reads_can_prove_that_a_read_is_torn() {
    verdict("wy1; wx1 wy2; rx1 ry1", "rx1 ry2").assert_problems(&[
        "T2 at n2 is torn: it saw T1's write of 1 to key 0, but in key 1 it saw 1 instead of T1's \
         2",
    ]);
}

#[test]
fn read_uncommitted_forbids_only_dirty_writes() {
    let check = |txns: &str, last: &str| {
        let mut registers = history(txns, last);
        registers.model = Consistency::parse("read-uncommitted").unwrap();
        registers.verdict().problems.all()
    };
    assert_eq!(check("wx1 wy1; rx1 ry ry1", "rx1 ry1"), NONE); // torn read
    assert_eq!(check("wx1 wx2; rx1", "rx2"), NONE); // intermediate read
    assert_eq!(check("ry1 wx1; rx1 wy1", "rx1 ry1"), NONE); // circular information flow
    assert_eq!(check("wx1 wy1; wx2 wy2", "rx2 ry1").len(), 1); // dirty write
}

#[test]
fn a_read_of_a_possibly_newer_version_is_not_torn() {
    verdict("wx1 wy1; wy2; rx1 ry2; wy3", "rx1 ry3").assert_problems(&[]);
}

#[test]
fn a_node_must_not_revert_to_an_overwritten_value() {
    let mut registers = history("", "ry");
    for (at, steps) in (10..).step_by(10).zip(["wx1", "wx2", "rx1", "wx3"]) {
        run(&mut registers, "n1", at, steps);
    }
    registers.verdict().assert_problems(&[
        "T4 at n1 went back in time: it read 1 from key 0, but n1 already had the newer 2",
    ]);
}

#[test]
fn reads_may_be_stale_if_concurrent_or_on_another_node() {
    let mut registers = history("wx1; wx2", "rx2");
    run(&mut registers, "n0", 30, "rx1");
    let (mut slow, steps) = begin(&mut registers, "n1", 5, "rx1");
    slow.ended = Mark::at(32);
    registers.handle_ok(&slow, steps);
    registers.verdict().assert_problems(&[]);
}

#[test]
fn final_reads_must_agree() {
    let mut registers = history("wx1; wx2", "rx2");
    read_finally(&mut registers, "n3", 2000, "rx1");
    registers
        .verdict()
        .assert_problems(&["final reads of key 0 differ: n8 returned 2, n3 returned 1"]);
}

#[test]
fn an_empty_final_read_of_a_written_key_breaks_only_a_stricter_rule() {
    let verdict = verdict("wx1", "rx");
    let expected = "the final reads of key 0 returned nothing, but T0 wrote 1 to it";
    verdict.assert_breaks(Rule::Stricter, expected);
    assert_eq!(verdict.lost, [0; 0]);
}

#[test]
fn a_final_read_of_an_overwritten_value_breaks_only_a_stricter_rule() {
    let verdict = verdict("wx1; rx1 wx2", "rx1");
    let expected = "the final reads of key 0 returned 1, but T1 had overwritten it with 2";
    verdict.assert_breaks(Rule::Stricter, expected);
    assert_eq!(verdict.lost, [0; 0]);
}

#[test]
fn reports_a_reply_whose_steps_differ_from_the_request() {
    let mut registers = Registers::new(Consistency::READ_COMMITTED);
    let number = registers.begin_txn(0, steps("rx wy5"));
    registers.handle_ok(&txn_at(number, "n1", 10), steps("rx wy6"));
    assert_eq!(
        registers.verdict().problems.all()[0],
        "n1 replied to T0, [[\"r\",0,null],[\"w\",1,5]], with different steps: \
         [[\"r\",0,null],[\"w\",1,6]]"
    );
}

#[test]
fn a_history_without_final_reads_is_valid() {
    let registers: Registers = record("read-committed", ":wx1; :rx1");
    registers.verdict().assert_problems(&[]);
}

#[test]
fn stable_latency_ends_when_the_last_stale_read_starts() {
    // T0 is known at 1 ms and T2 at 21 ms. The stale reads begin at 10, 30 and 40 ms.
    let verdict = verdict("wx1; rx; rx1 wx2; rx; rx1; rx2", "rx2");
    verdict.assert_problems(&[]);
    let latencies = verdict
        .stable
        .iter()
        .map(|txn| (txn.value, txn.latency_ms()));
    assert_eq!(Vec::from_iter(latencies), [(0, 29), (2, 19)]);
    assert_eq!((verdict.stale(), verdict.never_read), (2, 0));
}

#[test]
fn verdicts_match_elle() {
    // Elle 0.2.2 gave these verdicts for the same histories.
    let cases = [
        ("xx", "wx1"),                   // one write
        ("xx", ";"),                     // no steps
        ("xx", "rx9"),                   // an unknown value
        ("..", "wx1; rx9; rx1"),         // an unknown value beside others
        ("..", "wx1; rx; wx2 rx2"),      // nothing is stored
        ("..", "rx; wx1"),               // an empty key
        ("xx", "rx; wx1?"),              // an empty key, and a write without an answer
        (".x", "wx1!; rx1 wx2"),         // an aborted read
        (".x", "wx1!; rx wx2 rx1"),      // an aborted read after an own write
        (".x", "wx1 wx2; rx2 rx1"),      // an intermediate read after another read
        ("..", "rx1 wx1"),               // a read before the write of the same value
        (".x", "rx1 wx1; rx1"),          // the same, and another transaction reads the value
        ("..", "rx rx1 wx1; rx1"),       // the same as the second read of the key
        ("xx", "rx2 wx1; rx1 wx2"),      // two versions that overwrite each other
        (".x", "ry1 wx1; rx1 wy1"),      // circular information flow
        ("..", "wx1; rx1 wx2; rx1 wx3"), // a lost update
        ("..", "wx1 wy1; rx1 ry"),       // a torn read
        ("xx", "wx7; wx7; rx7"),         // two transactions that wrote the same value
    ];
    assert_forbidden::<Registers>(&["read-uncommitted", "read-committed"], &cases);
}

#[test]
fn each_model_forbids_exactly_the_expected_anomalies() {
    let models = [
        "read-committed",
        "read-atomic",
        "cursor-stability",
        "consistent-view",
        "snapshot-isolation",
        "repeatable-read",
        "serializable",
        "strong-session-serializable",
        "strict-serializable",
    ];
    let cases = [
        (".........", ":wx1; :rx1 wx2; :rx2"), // one transaction after another
        ("xxxxxxxxx", "wx1 ry1 | wy1 rx1"),    // circular information flow (G1c)
        (".x..x.xxx", ":wx1; :wx2 rx1; :rx2"), // a read that contradicts its own write
        ("..xxxxxxx", ":wx1; :rx1 wx2 | rx1 wx3"), // lost update
        ("...xxxxxx", "wx1 wy1 | rx1 ry"),     // read skew (G-single)
        (".....xxxx", "ry wx1 | rx wy1"),      // write skew (G2-item)
        (".......xx", ":wx1; :rx"),            // a client does not read what it wrote
        ("........x", ":wy1 | wx1; :rx"),      // a stale read of another client
    ];
    assert_forbidden::<Registers>(&models, &cases);
}

#[test]
fn a_cycle_description_lists_its_transactions() {
    let problems = find_problems::<Registers>("strict-serializable", ":wx1; :rx");
    let expected = "stale read (G-single-item-realtime): T0 ended before T1 began, but T1 read \
                    nothing from key 0, to which T0 wrote, so T1 came before T0. T0 was \
                    [[\"w\",0,1]] at n1. T1 was [[\"r\",0,null]] at n1";
    assert_eq!(problems, [expected]);
}
