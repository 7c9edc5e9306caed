use super::*;
use crate::workloads::Rule;

const NONE: [&str; 0] = [];

pub fn r(key: i64, value: i64) -> RegisterOp {
    RegisterOp::Read(key, Some(value))
}

/// A read of an empty key.
pub fn nil(key: i64) -> RegisterOp {
    RegisterOp::Read(key, None)
}

pub fn w(key: i64, value: i64) -> RegisterOp {
    RegisterOp::Write(key, Some(value))
}

/// Builds a history of transactions that start 10 ms apart, each at a different node. Final reads
/// at two nodes then return `last`.
fn history(txns: &[&[RegisterOp]], last: &[RegisterOp]) -> Registers {
    let mut registers = Registers::new(Consistency::READ_COMMITTED);
    for (index, steps) in txns.iter().enumerate() {
        let at = 10 * index as u64;
        run(
            &mut registers,
            [at, at + 1],
            &format!("n{index}"),
            false,
            steps,
        );
    }
    for node in ["n8", "n9"] {
        run(&mut registers, [1000, 1001], node, true, last);
    }
    registers
}

fn run(registers: &mut Registers, at: [u64; 2], node: &str, is_final: bool, steps: &[RegisterOp]) {
    let requested = steps.iter().map(|step| match *step {
        RegisterOp::Read(key, _) => RegisterOp::Read(key, None),
        write => write,
    });
    let number = registers.begin_txn(0, requested.collect());
    registers.handle_txn_ok(at.map(Mark::at), node, is_final, number, steps.to_vec());
}

fn problems(txns: &[&[RegisterOp]], last: &[RegisterOp]) -> Vec<String> {
    history(txns, last).verdict().problems.all()
}

#[test]
fn a_serial_history_is_valid() {
    let txns: [&[RegisterOp]; 4] = [
        &[nil(1), w(1, 1), r(1, 1), w(2, 1)],
        &[r(1, 1), r(2, 1), w(2, 2)],
        &[w(2, 3), w(2, 4), nil(3), nil(3)],
        &[r(2, 4), w(1, 2), r(1, 2)],
    ];
    let last = [r(1, 2), r(2, 4), nil(3)];
    let verdict = history(&txns, &last).verdict();
    assert_eq!(verdict.problems.all(), NONE);
    assert_eq!(verdict.lost, []);
}

#[test]
fn stale_reads_and_concurrent_blind_writes_are_valid() {
    // The two nodes start out knowing nothing of each other's writes.
    let txns: [&[RegisterOp]; 4] = [
        &[w(1, 1), nil(2)],
        &[w(2, 1), nil(1)],
        &[nil(1), nil(2)],
        &[w(1, 2), w(2, 2)],
    ];
    assert_eq!(problems(&txns, &[r(1, 2), r(2, 2)]), NONE);
}

#[test]
fn a_transaction_must_read_its_own_write() {
    assert_eq!(
        problems(&[&[w(1, 1)], &[w(1, 2), r(1, 1)]], &[r(1, 2)]),
        ["T1 at n1 wrote 2 to key 1 and then read 1 from it"]
    );
}

#[test]
fn two_reads_of_a_key_in_one_transaction_must_agree() {
    assert_eq!(
        problems(&[&[w(1, 1)], &[nil(1), r(1, 1)]], &[r(1, 1)]),
        ["T1 at n1 read key 1 twice with no write in between, but got nothing and then 1"]
    );
}

#[test]
fn reports_a_read_of_an_unknown_value() {
    assert_eq!(
        problems(&[&[w(1, 1)], &[r(1, 9)]], &[r(1, 1)]),
        ["T1 at n1 read 9 from key 1, which no transaction wrote"]
    );
}

#[test]
fn a_transaction_must_not_read_its_own_later_write() {
    assert_eq!(
        problems(&[&[r(1, 1), w(1, 1)]], &[r(1, 1)])[0],
        "T0 at n0 read 1 from key 1, which it wrote only later"
    );
}

#[test]
fn a_rejected_write_must_not_be_read() {
    let mut registers = history(&[&[w(2, 1)]], &[nil(1), r(2, 1)]);
    let number = registers.begin_txn(0, vec![w(1, 1)]);
    registers.handle_rejection(number, 30);
    assert_eq!(registers.verdict().problems.all(), NONE);
    run(&mut registers, [30, 31], "n2", false, &[r(1, 1)]);
    assert_eq!(
        registers.verdict().problems.all(),
        [
            "T4 at n2 read 1 from key 1, which T3 wrote, although T3 failed with definite error 30 \
          (G1a)"
        ]
    );
}

#[test]
fn a_timed_out_transaction_may_or_may_not_have_happened() {
    let with = |steps: &[RegisterOp]| {
        let mut registers = history(&[&[w(3, 1)]], &[r(3, 1)]);
        registers.begin_txn(0, vec![w(1, 1), w(2, 1)]);
        run(&mut registers, [2000, 2001], "n1", true, steps);
        registers.verdict().problems.all()
    };
    assert_eq!(with(&[nil(1), nil(2)]), NONE);
    assert_eq!(with(&[r(1, 1), r(2, 1)]), NONE);
    assert_eq!(
        with(&[r(1, 1), nil(2)]).len(),
        2,
        "expected a torn read and a lost write"
    );
}

#[test]
fn other_transactions_must_not_read_an_intermediate_value() {
    assert_eq!(
        problems(&[&[w(1, 1), r(1, 1), w(1, 2)], &[r(1, 1)]], &[r(1, 2)]),
        ["T1 at n1 read 1 from key 1, which T0 overwrote with 2 before it finished (G1b)"]
    );
}

#[test]
fn mutual_overwrites_are_a_dirty_write() {
    let txns: [&[RegisterOp]; 2] = [&[w(1, 1), r(2, 2), w(2, 1)], &[r(1, 1), w(1, 2), w(2, 2)]];
    assert_eq!(
        problems(&txns, &[r(1, 2), r(2, 1)]),
        [
            "dirty write (G0): T0 wrote 1 to key 1, which T1 read and overwrote with 2; \
             T1 wrote 2 to key 2, which T0 read and overwrote with 1"
        ]
    );
}

#[test]
fn final_reads_that_mix_two_transactions_are_a_dirty_write() {
    assert_eq!(
        problems(
            &[&[w(1, 1), w(2, 1)], &[w(1, 2), w(2, 2)]],
            &[r(1, 2), r(2, 1)]
        )[0],
        "dirty write (G0): T0 wrote 1 to key 1, but the final reads returned T1's 2; T1 wrote 2 \
         to key 2, but the final reads returned T0's 1"
    );
}

#[test]
fn reading_each_others_writes_is_circular_information_flow() {
    assert_eq!(
        problems(
            &[&[r(2, 1), w(1, 1)], &[r(1, 1), w(2, 1)]],
            &[r(1, 1), r(2, 1)]
        ),
        [
            "circular information flow (G1c): T0 wrote 1 to key 1, which T1 read; \
             T1 wrote 1 to key 2, which T0 read"
        ]
    );
}

#[test]
fn a_cycle_of_three_transactions_is_reported_once() {
    let txns: [&[RegisterOp]; 3] = [
        &[r(3, 1), w(1, 1)],
        &[r(1, 1), w(2, 1)],
        &[r(2, 1), w(3, 1)],
    ];
    assert_eq!(
        problems(&txns, &[r(1, 1), r(2, 1), r(3, 1)]),
        [
            "circular information flow (G1c): T0 wrote 1 to key 1, which T1 read; \
             T1 wrote 1 to key 2, which T2 read; T2 wrote 1 to key 3, which T0 read"
        ]
    );
}

#[test]
fn read_committed_allows_cycles_with_antidependencies() {
    // Write skew: each transaction read a version that the other one overwrote.
    let txns: [&[RegisterOp]; 2] = [&[nil(2), w(1, 1)], &[nil(1), w(2, 1)]];
    assert_eq!(problems(&txns, &[r(1, 1), r(2, 1)]), NONE);
}

#[test]
fn a_read_that_sees_one_of_two_writes_is_torn() {
    assert_eq!(
        problems(
            &[&[w(1, 1), w(2, 1)], &[r(1, 1), nil(2)]],
            &[r(1, 1), r(2, 1)]
        ),
        [
            "T1 at n1 is torn: it saw T0's write of 1 to key 1, but in key 2 it saw nothing instead \
          of T0's 1"
        ]
    );
}

#[test]
fn writes_follow_reads_order_can_reveal_a_torn_read() {
    let txns: [&[RegisterOp]; 4] = [
        &[w(2, 1)],
        &[r(2, 1), w(2, 2)],
        &[r(2, 2), w(1, 1), w(2, 3)],
        &[r(1, 1), r(2, 1)],
    ];
    assert_eq!(
        problems(&txns, &[r(1, 1), r(2, 3)]),
        [
            "T3 at n3 is torn: it saw T2's write of 1 to key 1, but in key 2 it saw 1 instead of \
          T2's 3"
        ]
    );
}

#[test]
fn final_reads_can_prove_that_a_read_is_torn() {
    let txns: [&[RegisterOp]; 3] = [&[w(2, 1)], &[w(1, 1), w(2, 2)], &[r(1, 1), r(2, 1)]];
    assert_eq!(
        problems(&txns, &[r(1, 1), r(2, 2)]),
        [
            "T2 at n2 is torn: it saw T1's write of 1 to key 1, but in key 2 it saw 1 instead of \
          T1's 2"
        ]
    );
}

#[test]
fn read_uncommitted_forbids_only_dirty_writes() {
    let check = |txns: &[&[RegisterOp]], last: &[RegisterOp]| {
        let mut registers = history(txns, last);
        registers.model = Consistency::parse("read-uncommitted").unwrap();
        registers.verdict().problems.all()
    };
    let torn: [&[RegisterOp]; 2] = [&[w(1, 1), w(2, 1)], &[r(1, 1), nil(2), r(2, 1)]];
    assert_eq!(check(&torn, &[r(1, 1), r(2, 1)]), NONE);
    let intermediate: [&[RegisterOp]; 2] = [&[w(1, 1), w(1, 2)], &[r(1, 1)]];
    assert_eq!(check(&intermediate, &[r(1, 2)]), NONE);
    let circular: [&[RegisterOp]; 2] = [&[r(2, 1), w(1, 1)], &[r(1, 1), w(2, 1)]];
    assert_eq!(check(&circular, &[r(1, 1), r(2, 1)]), NONE);
    let dirty: [&[RegisterOp]; 2] = [&[w(1, 1), w(2, 1)], &[w(1, 2), w(2, 2)]];
    assert_eq!(check(&dirty, &[r(1, 2), r(2, 1)]).len(), 1);
}

#[test]
fn a_read_of_a_possibly_newer_version_is_not_torn() {
    let txns: [&[RegisterOp]; 4] = [
        &[w(1, 1), w(2, 1)],
        &[w(2, 2)],
        &[r(1, 1), r(2, 2)],
        &[w(2, 3)],
    ];
    assert_eq!(problems(&txns, &[r(1, 1), r(2, 3)]), NONE);
}

#[test]
fn a_node_must_not_revert_to_an_overwritten_value() {
    let mut registers = history(&[], &[nil(2)]);
    let steps = [[w(1, 1)], [w(1, 2)], [r(1, 1)], [w(1, 3)]];
    for (at, steps) in (10..).step_by(10).zip(&steps) {
        run(&mut registers, [at, at + 1], "n1", false, steps);
    }
    assert_eq!(
        registers.verdict().problems.all(),
        ["T4 at n1 went back in time: it read 1 from key 1, but n1 already had the newer 2"]
    );
}

#[test]
fn reads_may_be_stale_if_concurrent_or_on_another_node() {
    let mut registers = history(&[&[w(1, 1)], &[w(1, 2)]], &[r(1, 2)]);
    run(&mut registers, [30, 31], "n0", false, &[r(1, 1)]);
    run(&mut registers, [5, 32], "n1", false, &[r(1, 1)]);
    assert_eq!(registers.verdict().problems.all(), NONE);
}

#[test]
fn final_reads_must_agree() {
    let mut registers = history(&[&[w(1, 1)], &[w(1, 2)]], &[r(1, 2)]);
    run(&mut registers, [2000, 2001], "n3", true, &[r(1, 1)]);
    assert_eq!(
        registers.verdict().problems.all(),
        ["final reads of key 1 differ: n8 returned 2, n3 returned 1"]
    );
}

#[test]
fn an_empty_final_read_of_a_written_key_breaks_only_a_stricter_rule() {
    let verdict = history(&[&[w(1, 1)]], &[nil(1)]).verdict();
    assert_eq!(verdict.problems.select(&[Rule::Maelstrom]), NONE);
    assert_eq!(
        verdict.problems.select(&[Rule::Stricter]),
        ["the final reads of key 1 returned nothing, but T0 wrote 1 to it"]
    );
    assert_eq!(verdict.lost, [0; 0]);
}

#[test]
fn a_final_read_of_an_overwritten_value_breaks_only_a_stricter_rule() {
    let verdict = history(&[&[w(1, 1)], &[r(1, 1), w(1, 2)]], &[r(1, 1)]).verdict();
    assert_eq!(
        verdict.problems.select(&[Rule::Stricter]),
        ["the final reads of key 1 returned 1, but T1 had overwritten it with 2"]
    );
    assert_eq!(verdict.problems.select(&[Rule::Maelstrom]), [""; 0]);
    assert_eq!(verdict.lost, [0; 0]);
}

#[test]
fn reports_a_reply_whose_steps_differ_from_the_request() {
    let mut registers = Registers::new(Consistency::READ_COMMITTED);
    let number = registers.begin_txn(0, vec![nil(1), w(2, 5)]);
    let when = [10, 11].map(Mark::at);
    registers.handle_txn_ok(when, "n1", false, number, vec![nil(1), w(2, 6)]);
    assert_eq!(
        registers.verdict().problems.all()[0],
        "n1 replied to T0, [[\"r\",1,null],[\"w\",2,5]], with different steps: \
         [[\"r\",1,null],[\"w\",2,6]]"
    );
}

#[test]
fn a_history_without_final_reads_is_valid() {
    let mut registers = Registers::new(Consistency::READ_COMMITTED);
    run(&mut registers, [10, 11], "n1", false, &[w(1, 1)]);
    run(&mut registers, [20, 21], "n1", false, &[r(1, 1)]);
    assert_eq!(registers.verdict().problems.all(), NONE);
}

#[test]
fn stable_latency_ends_when_the_last_stale_read_starts() {
    let txns: [&[RegisterOp]; 6] = [
        &[w(1, 1)],          // known at 1 ms
        &[nil(1)],           // begun at 10 ms
        &[r(1, 1), w(1, 2)], // known at 21 ms
        &[nil(1)],           // begun at 30 ms
        &[r(1, 1)],          // begun at 40 ms
        &[r(1, 2)],
    ];
    let verdict = history(&txns, &[r(1, 2)]).verdict();
    assert_eq!(verdict.problems.all(), NONE);
    let latencies = verdict
        .stable
        .iter()
        .map(|txn| (txn.value, txn.latency_ms()));
    assert!(latencies.eq([(0, 29), (2, 19)]), "{:?}", verdict.stable);
    assert_eq!((verdict.stale(), verdict.never_read), (2, 0));
}

#[derive(Clone, Copy)]
enum End {
    Acknowledged,
    Rejected,
    Unknown,
}

/// Sequential transactions.
type History<'a> = &'a [(End, &'a [RegisterOp])];

/// Whether Maelstrom accepts the history under read uncommitted and under read committed.
fn is_valid(txns: History<'_>) -> [bool; 2] {
    ["read-uncommitted", "read-committed"].map(|model| {
        let model = Consistency::parse(model).unwrap();
        let mut registers = Registers::new(model);
        for (at, (end, steps)) in (0..).step_by(10).zip(txns) {
            match end {
                End::Acknowledged => run(&mut registers, [at, at + 1], "n1", false, steps),
                End::Rejected => {
                    let number = registers.begin_txn(0, steps.to_vec());
                    registers.handle_rejection(number, 30);
                }
                End::Unknown => drop(registers.begin_txn(0, steps.to_vec())),
            }
        }
        registers
            .verdict()
            .problems
            .select(&[Rule::Maelstrom])
            .is_empty()
    })
}

#[test]
fn verdicts_match_elle() {
    use End::{Acknowledged as Ok, Rejected, Unknown};
    const VALID: [bool; 2] = [true, true];
    const ONLY_UNCOMMITTED: [bool; 2] = [true, false];
    const INVALID: [bool; 2] = [false, false];
    // Elle 0.2.2 gave these verdicts for the same histories.
    let cases: [(&str, History<'_>, [bool; 2]); 18] = [
        ("one write", &[(Ok, &[w(1, 1)])], INVALID),
        ("no steps", &[(Ok, &[]), (Ok, &[])], INVALID),
        ("an unknown value", &[(Ok, &[r(1, 9)])], INVALID),
        (
            "an unknown value beside others",
            &[(Ok, &[w(1, 1)]), (Ok, &[r(1, 9)]), (Ok, &[r(1, 1)])],
            VALID,
        ),
        (
            "nothing is stored",
            &[(Ok, &[w(1, 1)]), (Ok, &[nil(1)]), (Ok, &[w(1, 2), r(1, 2)])],
            VALID,
        ),
        ("an empty key", &[(Ok, &[nil(1)]), (Ok, &[w(1, 1)])], VALID),
        (
            "an empty key, and a write without an answer",
            &[(Ok, &[nil(1)]), (Unknown, &[w(1, 1)])],
            INVALID,
        ),
        (
            "an aborted read",
            &[(Rejected, &[w(1, 1)]), (Ok, &[r(1, 1), w(1, 2)])],
            ONLY_UNCOMMITTED,
        ),
        (
            "an aborted read after an own write",
            &[(Rejected, &[w(1, 1)]), (Ok, &[nil(1), w(1, 2), r(1, 1)])],
            ONLY_UNCOMMITTED,
        ),
        (
            "an intermediate read after another read",
            &[(Ok, &[w(1, 1), w(1, 2)]), (Ok, &[r(1, 2), r(1, 1)])],
            ONLY_UNCOMMITTED,
        ),
        (
            "a read before the write of the same value",
            &[(Ok, &[r(1, 1), w(1, 1)])],
            VALID,
        ),
        (
            "the same, and another transaction reads the value",
            &[(Ok, &[r(1, 1), w(1, 1)]), (Ok, &[r(1, 1)])],
            ONLY_UNCOMMITTED,
        ),
        (
            "the same as the second read of the key",
            &[(Ok, &[nil(1), r(1, 1), w(1, 1)]), (Ok, &[r(1, 1)])],
            VALID,
        ),
        (
            "two versions that overwrite each other",
            &[(Ok, &[r(1, 2), w(1, 1)]), (Ok, &[r(1, 1), w(1, 2)])],
            INVALID,
        ),
        (
            "circular information flow",
            &[(Ok, &[r(2, 1), w(1, 1)]), (Ok, &[r(1, 1), w(2, 1)])],
            ONLY_UNCOMMITTED,
        ),
        (
            "a lost update",
            &[
                (Ok, &[w(1, 1)]),
                (Ok, &[r(1, 1), w(1, 2)]),
                (Ok, &[r(1, 1), w(1, 3)]),
            ],
            VALID,
        ),
        (
            "a torn read",
            &[(Ok, &[w(1, 1), w(2, 1)]), (Ok, &[r(1, 1), nil(2)])],
            VALID,
        ),
        (
            "two transactions that wrote the same value",
            &[(Ok, &[w(1, 7)]), (Ok, &[w(1, 7)]), (Ok, &[r(1, 7)])],
            INVALID,
        ),
    ];
    for (name, txns, verdict) in cases {
        assert_eq!(is_valid(txns), verdict, "{name}");
    }
}
