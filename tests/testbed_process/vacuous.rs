//! Runs that contradict no checker, but show nothing: presets fail them, and `test` warns.

use crate::processes::{empty_dir, testbed, write_program};
use crate::run_command;

const SHORT: &str = "--time-limit 1 --rate 100 --quiet 0.5";

/// Runs `vacuous.py` with a flaw, and returns the report as one line.
fn report(status: i32, flaw: &str, args: &str) -> String {
    let dir = empty_dir(&format!("vacuous-{flaw}"));
    write_program(&dir.join(flaw), include_str!("vacuous.py"));
    let (stdout, _) = run_command(status, testbed(&dir, &format!("{args} --bin ./{flaw}")));
    stdout.split_whitespace().collect::<Vec<_>>().join(" ")
}

fn assert_fails(flaw: &str, args: &str, reason: &str) {
    let text = report(1, flaw, args);
    assert!(text.contains("FAIL") && text.contains(reason), "{text}");
}

/// The preset must fail for this reason, and `test` must pass with it as a warning.
fn assert_unproven(flaw: &str, workload: &str, reason: &str) {
    let args = format!("{workload} {SHORT} --latency 0");
    assert_fails(flaw, &format!("efficient -w {args}"), reason);
    let text = report(0, flaw, &format!("test -w {args}"));
    let (_, warnings) = text.split_once("warning").expect(&text);
    assert!(warnings.contains(reason), "{text}");
}

#[test]
fn a_node_whose_final_read_fails_is_not_checked() {
    assert_unproven(
        "n1-never-reads",
        "broadcast --node-count 2",
        "no final read succeeded on n1",
    );
}

#[test]
fn a_counter_that_is_only_read_while_it_is_zero_is_not_checked() {
    assert_unproven(
        "cannot-count",
        "g-counter --node-count 1",
        "no final read succeeded on n0",
    );
}

#[test]
fn one_accepted_broadcast_is_too_few() {
    assert_unproven(
        "accepts-one",
        "broadcast --node-count 2",
        "broadcast requests succeeded",
    );
}

#[test]
fn a_register_that_always_reads_null_is_not_checked() {
    assert_unproven("reads-null", "lin-kv --node-count 1", "no read was checked");
}

#[test]
fn transactions_that_never_read_a_value_are_not_checked() {
    for workload in ["txn-rw-register", "txn-list-append"] {
        let workload = format!("{workload} --node-count 1 --consistency-models read-committed");
        assert_unproven("stores-nothing", &workload, "no read was checked");
    }
}

#[test]
fn transactions_must_be_replicated() {
    let workload = "txn-rw-register --node-count 2 --consistency-models read-committed";
    assert_unproven("never-replicates", workload, "nothing was replicated");
}

#[test]
fn the_limits_cannot_be_met_by_rejecting_requests() {
    let args = format!("efficient --node-count 2 {SHORT}");
    assert_fails("rejects-broadcasts", &args, "were never delivered");
    assert_fails("rejects-reads", &args, "read requests succeeded");
    report(0, "none", &args);
}

#[test]
fn the_echo_challenge_needs_every_echo() {
    assert_fails("echoes-three", "challenges 1", "echo requests succeeded");
}

#[test]
fn a_run_without_requests_checks_nothing() {
    let args = "efficient -w echo --node-count 1 --time-limit 1 --rate 0.01 --quiet 0";
    assert_fails("idle", args, "no echo was sent");
}

#[test]
fn crash_needs_a_kill() {
    let args = "crash --virtual --node-count 3 --time-limit 1 --nemesis-interval 100 --seed";
    let reports = (1..=6).map(|seed| {
        let mut command = testbed(&empty_dir("no-kill"), &format!("{args} {seed}"));
        crate::processes::text(&command.output().expect("a testbed").stdout)
    });
    let (passed, failed): (Vec<_>, Vec<_>) = reports.partition(|text| text.contains("\nPASS"));
    assert!(
        passed.iter().all(|text| text.contains("1 kill")),
        "{passed:?}"
    );
    assert!(
        failed
            .iter()
            .any(|text| text.contains("no node was killed"))
    );
}
