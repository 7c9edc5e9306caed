//! Virtual time runs the whole star, and every edit of it gets an answer.

use crate::broken_stars::{PROCESS, STEPPER, compile_edit, trace_edit};
use crate::star_edit::*;
use crate::*;

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_panic_names_its_line_in_virtual_time() {
    let place = locate(PANICS_INSIDE_STD);
    let dir = compile_edit("panic", PANICS_INSIDE_STD, STEPPER);

    let traced = run_command(1, testbed_beside(&dir, "trace --bin star"));
    traced.stdout.assert_contains("flushes the batch");
    traced.stdout.assert_lacks("silence");
    let row = traced.stdout.lines().find(|it| it.contains("panicked"));
    row.unwrap().assert_contains("0.290 s");
    traced
        .stderr
        .assert_contains_all(&[place.as_str(), "out of range"]);

    // After a panic in the warm-up, none of the story has happened.
    fs::write(dir.join("a.story"), "nodes 3\nwarm\n50 say unreached\n").unwrap();
    let traced = run_command(1, testbed_beside(&dir, "trace a.story --bin star"));
    traced.stdout.assert_lacks("unreached");

    for args in [
        "efficient --virtual --verbose --bin star",
        "challenges 3b --virtual --bin star",
    ] {
        let printed = run_command(1, testbed_beside(&dir, args)).printed();
        printed.assert_contains_all(&["FAIL", &place]);

        // The run leaves the same files as on the real clock.
        let report = printed.lines().find_map(|it| it.strip_prefix("report: "));
        for file in ["report.html", "jepsen.log", "history.txt"] {
            assert!(dir.join(report.unwrap()).with_file_name(file).exists());
        }
    }
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_panic_names_its_line_in_a_real_process() {
    let place = locate(PANICS_INSIDE_STD);
    let dir = compile_edit("real-panic", PANICS_INSIDE_STD, PROCESS);
    let command = testbed_beside(&dir, "efficient --bin star --node-count 3");
    let printed = run_command(1, command).printed();
    printed.assert_contains(&place);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_star_that_never_rests_or_exits_is_stopped_with_the_reason() {
    let due = "has a deadline that is always due";
    for (edit, reason) in [
        (RETRANSMIT_1_NS, due),
        (NEVER_ENDS_TURN, due),
        (NEVER_SLEEPS, "never sleeps"),
        (LOOPS_FOREVER, "looks like an endless loop"),
        (EXITS_WITH_3, "exit status: 3"),
    ] {
        let printed = trace_edit(1, "restless", edit).printed();
        printed.unwrapped().assert_contains(reason);
        assert!(printed.lines().count() < 50, "too long:\n{printed}");
    }
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_built_star_that_starts_a_thread_is_refused_with_advice_for_its_command() {
    let dir = compile_edit("thread", THREAD_DOES_NOTHING, STEPPER);
    for command in ["trace", "torture", "efficient --virtual"] {
        let refused = run_command(2, testbed_beside(&dir, &format!("{command} --bin star")));
        refused.stderr.unwrapped().assert_contains("real time");
        let has_option = command.contains("--virtual");
        assert_eq!(refused.stderr.contains("--virtual"), has_option);
    }
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_log_line_is_a_row_at_its_node_and_time() {
    let stdout = trace_edit(0, "log", LOGS_EACH_DELTA).stdout;
    stdout.assert_contains("ok\n  0.020 s  |    !    |     n1's log: 1 for n0\n  0.020 s  |    o ");
    stdout.assert_count("'s log: ", 6);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_huge_log_cannot_flood_a_trace() {
    let stdout = trace_edit(0, "huge-log", FLOODS_LOG).stdout;
    stdout.assert_count("n0's log: again", 499);
    assert!(stdout.matches('x').count() < 3 * 600);
    stdout.assert_contains("the rest is in node-logs/n0.log");
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_turn_that_logs_forever_keeps_only_its_end() {
    let printed = trace_edit(1, "endless-log", LOGS_FOREVER).printed();

    let log = read("broken-star-endless-log/target/runs/trace/node-logs/n0.log");
    let bytes: usize = log.split(' ').find_map(|it| it.parse().ok()).unwrap();
    assert!(bytes < 257 << 20 && printed.len() < 5000, "{printed}");
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn stars_that_keep_each_other_awake_are_stopped() {
    let dir = compile_edit("ping-pong", ACKS_EVERYTHING_AT_ONCE, STEPPER);
    let args = "test -w broadcast --virtual --bin star --node-count 2 --latency 0";
    let printed = run_command(1, testbed_beside(&dir, args)).printed();
    printed
        .unwrapped()
        .assert_contains("woke 5000 times at one instant");
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn the_log_names_a_field_that_was_renamed_at_one_end() {
    let dir = compile_edit("renamed", RENAMES_OFFSET, STEPPER);
    for args in ["trace", "efficient --virtual --node-count 3 --rate 5"] {
        let stdout = output(testbed_beside(&dir, &format!("{args} --bin star"))).stdout;
        stdout.unwrapped().assert_contains("offset is missing");
    }
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_trace_without_a_transcript_quotes_the_reason() {
    let dir = compile_edit("other-type", RENAMES_DELTA, STEPPER);
    let stdout = output(testbed_beside(&dir, "trace --bin star")).stdout;
    let quote = r#"because n1 sent n0 {"type":"gossip""#;
    stdout.unwrapped().assert_contains(quote);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn lines_longer_than_a_pipe_holds_change_nothing() {
    let stdout = trace_edit(0, "long", DELTAS_AND_LOGS_OVERFILL_PIPE).stdout;
    assert_eq!(stdout, run(0, "short-lines", "trace --bin star").stdout);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_star_in_an_endless_loop_does_not_outlive_the_testbed() {
    // Opening a FIFO waits for its other end, and reading it ends when the writer has gone.
    let dir = compile_edit("orphan", OPENS_FIFO_AND_HANGS, STEPPER);
    let path = dir.join("fifo");
    run_command(0, Command::new("mkfifo").arg(&path));

    let mut command = testbed_beside(&dir, "trace --bin star");
    let mut testbed = command.env("FIFO", &path).spawn().unwrap();
    let fifo = fs::File::open(path).unwrap();
    testbed.kill().unwrap();
    testbed.wait().unwrap();

    let (sender, ended) = std::sync::mpsc::channel();
    std::thread::spawn(move || sender.send(std::io::read_to_string(fifo).is_ok()));
    assert_eq!(
        ended.recv_timeout(std::time::Duration::from_secs(10)),
        Ok(true)
    );
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn five_hundred_stars_run_under_a_macs_soft_limit() {
    let dir = empty_dir("many-stars");
    let args = "workload broadcast --virtual --bin star --node-count 500 --time-limit 1 --rate 10";
    run_command(0, testbed_with_ulimit(&dir, "-Sn 256", args));

    let stderr = run_command(1, testbed_with_ulimit(&dir, "-n 256", args)).stderr;
    stderr.assert_contains_all(&["a run of 500 nodes needs 2518 open files", "--bin hubcast"]);
}

#[test]
fn a_stepper_that_dies_shows_its_status_and_its_log() {
    let dir = empty_dir("dying-stepper");
    write_script(&dir.join("star-stepper"), "echo 'no symbol' >&2; exit 7");
    let stderr = run_command(2, testbed_beside(&dir, "trace --bin star")).stderr;
    stderr.assert_contains_all(&["exit status: 7", "no symbol"]);
}

#[test]
fn a_broken_installation_is_no_verdict_on_the_star() {
    let dir = empty_dir("no-stepper");
    for reason in ["No such file", "it is from another version"] {
        for args in [
            "trace --bin star",
            "efficient --virtual --bin star",
            "challenges 3a --virtual --bin star",
            "torture -w broadcast --bin star",
        ] {
            let stderr = run_command(2, testbed_beside(&dir, args)).stderr;
            stderr
                .unwrapped()
                .assert_contains(&format!("/star-stepper: {reason}"));
        }
        write_script(&dir.join("star-stepper"), "echo star-stepper 1 >&0");
    }
}
