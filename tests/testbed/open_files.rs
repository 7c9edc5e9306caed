//! The limit on open files: the testbed raises it, or says what it needs.

use super::*;

#[test]
fn raises_a_soft_limit_that_is_too_low() {
    let dir = empty_dir("soft-limit");
    let args = "test -w echo --node-count 10 --time-limit 1";
    run_command(0, testbed_with_ulimit(&dir, "-Sn 32", args));
}

#[test]
fn a_run_needs_no_more_files_than_it_asks_for() {
    let dir = empty_dir("hard-limit");
    let args = "test -w echo --node-count 10 --time-limit 1";

    let rejected = run_command(1, testbed_with_ulimit(&dir, "-n 67", args));
    let reason = "a run of 10 nodes needs 68 open files (5 per node), but the limit is 67";
    rejected.stderr.unwrapped().assert_contains(reason);
    let files = fs::read_dir(&dir).unwrap().count();
    assert_eq!(files, 0, "nothing should have started");

    run_command(0, testbed_with_ulimit(&dir, "-n 68", args));
}

#[test]
fn commands_with_many_runs_check_the_limit_before_the_first() {
    let dir = empty_dir("hard-limit-many");
    let node = quote(env!("CARGO_BIN_EXE_hubcast"));
    for (args, nodes) in [
        ("challenges 1 3d --bin hubcast".into(), 25),
        (format!("torture -w g-counter --bin {node}"), 3),
    ] {
        let rejected = run_command(1, testbed_with_ulimit(&dir, "-n 30", &args));
        rejected
            .stderr
            .assert_contains(&format!("a run of {nodes} nodes needs"));
        assert_eq!(rejected.stdout, "");
    }
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn torture_runs_fewer_plays_at_once_under_a_low_hard_limit() {
    let dir = empty_dir("hard-limit-torture");
    let node = quote(env!("CARGO_BIN_EXE_hubcast"));
    let args = format!("torture -w kafka --bin {node}");
    let passed = run_command(0, testbed_with_ulimit(&dir, "-n 100", &args));
    passed.stdout.assert_contains("PASS");
}
