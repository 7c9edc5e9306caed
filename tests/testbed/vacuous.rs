//! Runs that pass every checker but prove nothing: presets fail them, and `test` warns.

use crate::*;

/// About a hundred requests, at a rate that a shell node can handle on a slow machine.
const SHORT: &str = "--time-limit 3 --rate 35 --quiet 1.5";

/// Runs `vacuous.sh` with a flaw, and returns the report as one line.
fn report(status: i32, flaw: &str, args: &str) -> String {
    let dir = empty_dir(&format!("vacuous-{flaw}"));
    write_program(&dir.join(flaw), include_str!("vacuous.sh"));
    let command = testbed(&dir, &format!("{args} --bin ./{flaw}"));
    run_command(status, command).stdout.unwrapped()
}

fn assert_fails(flaw: &str, args: &str, reason: &str) {
    report(1, flaw, args).assert_contains_all(&["FAIL", reason]);
}

/// Asserts that the preset fails for this reason, and that `test` passes but warns about it.
fn assert_unproven(flaw: &str, workload: &str, reason: &str) {
    let args = format!("{SHORT} --latency 0 -w {workload}");
    assert_fails(flaw, &format!("efficient {args}"), reason);
    let text = report(0, flaw, &format!("test {args}"));
    text.after("warning").assert_contains(reason);
}

#[test]
fn a_failed_final_read_makes_the_run_vacuous() {
    let reason = "no final read succeeded on n1";
    assert_unproven("n1-never-reads", "broadcast --node-count 2", reason);
}

#[test]
fn reading_a_counter_only_at_zero_is_vacuous() {
    // With this seed, two reads precede the first add. The 24 final reads alone outweigh them.
    let workload = "g-counter --node-count 1 --concurrency 24n --rate 10 --seed 6";
    assert_unproven("cannot-count", workload, "too few to check the node");

    // The refused reads lead, and fill the screen.
    let reason = "no final read succeeded on n0";
    assert_unproven("cannot-count", &format!("{workload} --verbose"), reason);
}

#[test]
fn one_accepted_broadcast_is_not_enough() {
    let reason = "broadcast requests succeeded";
    // With this many clients, even a slow node gets the eleven broadcasts that it takes.
    let workload = "broadcast --node-count 2 --concurrency 20n";
    assert_unproven("accepts-one", workload, reason);
}

#[test]
fn a_register_that_always_reads_null_is_vacuous() {
    // Some cas must succeed, even on a busy machine. With this seed, the third operation can.
    let workload = "lin-kv --node-count 1 --seed 8";
    assert_unproven("reads-null", workload, "no read was checked");
}

#[test]
fn transactions_that_never_read_a_value_are_vacuous() {
    for workload in ["txn-rw-register", "txn-list-append"] {
        let workload = format!("{workload} --node-count 1 --consistency-models read-committed");
        assert_unproven("stores-nothing", &workload, "no read was checked");
    }
}

#[test]
fn reads_of_the_wrong_type_are_named_in_the_verdict() {
    let workload = "txn-rw-register --node-count 1 --consistency-models read-committed";
    let args = format!("efficient {SHORT} --latency 0 -w {workload}");
    let text = report(1, "reads-strings", &args);
    text.after("FAIL").assert_contains("integer");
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
    // The load must get past the early reads, even on a busy machine.
    let slowly = format!("{args} --time-limit 4 --rate 25");
    assert_fails("rejects-reads", &slowly, "read requests succeeded");
    report(0, "none", &args);
}

#[test]
fn the_echo_challenge_requires_a_reply_to_every_request() {
    assert_fails("echoes-three", "challenges 1", "echo requests succeeded");
}

#[test]
fn a_run_without_requests_is_vacuous() {
    let args = "efficient -w echo --node-count 1 --time-limit 1 --rate 0.01 --quiet 0";
    assert_fails("idle", args, "no echo was sent");
}

#[test]
fn the_crash_preset_fails_if_no_node_was_killed() {
    let args = "crash --bin hubcast --virtual --node-count 3 --time-limit 1 --rate 20 \
                --nemesis-interval 100 --seed";
    let run = |seed| output(testbed(&empty_dir("no-kill"), &format!("{args} {seed}"))).stdout;
    let (passed, failed): (Vec<_>, Vec<_>) =
        (1..=6).map(run).partition(|text| text.contains("\nPASS"));
    for report in passed {
        report.assert_contains("\nkill ");
    }
    failed.concat().assert_contains("no node was killed");
}
