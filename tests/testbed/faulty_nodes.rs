//! Nodes that misbehave as processes: they exit, write half a line, or never reply.
//!
//! Bad message contents are tested in virtual time, in `src/testbed/tests/misbehaving/`. Each test
//! here notes why it needs a real process.

use std::thread;

use crate::*;

/// A strict single-node run.
const ECHO: &str = "workload echo --node-count 1 --time-limit 1 --quiet 0 --strict";

/// Runs a shell script as the node, and checks the testbed's exit status and output.
fn expect(name: &str, node: &str, args: &str, status: i32, part: &str) {
    let exited = run_script(status, name, node, args);
    // Long lines are wrapped.
    if !exited.stdout.unwrapped().contains(part) {
        exited.printed().assert_contains(part);
    }
}

/// Only a process has an exit status and a stderr.
#[test]
fn a_node_exit_ends_the_run_and_shows_its_status_and_log_tail() {
    let node = "read line; echo 'something broke' >&2; exit 7";
    let text = "n0 died; exit status: 7; it last logged: something broke\n";
    expect("exits", node, ECHO, 1, text);
    let node = shell_node("*) exit 3 ;;");
    let text = "n0 died; exit status: 3; it wrote nothing to stderr";
    expect("exits-later", &node, ECHO, 1, text);
}

/// Only a process has a stderr.
#[test]
fn a_crash_report_shows_the_error_and_the_log_path() {
    let crash = "echo 'TypeError: b is undefined' >&2
        for frame in 1 2 3 4 5 6 7 8 9 10 11 12; do echo \"    at line $frame\" >&2; done
        exit 1";
    let node = shell_node(&format!("*) {crash} ;;"));
    let text = "n0 died; exit status: 1; TypeError: b is undefined\nfrom its stderr:\n  \
                TypeError: b is undefined\n      \
                at line 1\n";
    expect("crashes", &node, ECHO, 1, text);
    let log = "\nlog: target/runs/workload-echo/node-logs/n0.log\n";
    expect("crashes", &node, ECHO, 1, log);
}

/// Only a process writes to stderr in real time.
#[test]
fn a_crash_report_starts_at_the_last_burst_of_stderr() {
    let node = "read line; echo 'cannot open the cache' >&2; sleep 1
        printf '%s\\n' 'out of cheese' $(seq 30) bye >&2; exit 1";
    expect("burst", node, ECHO, 1, "stderr:\n  out of cheese\n");
}

/// Only a process has an exit status and sees EOF on stdin.
#[test]
fn node_exit_status_is_ignored_once_the_run_is_over() {
    let node = echo_node() + "\nexit 1";
    expect("exits-last", &node, ECHO, 0, "PASS: every echo matched");
}

/// Only a process can close its stdout and keep running.
#[test]
fn a_node_that_closes_its_stdout_ends_the_run() {
    let node = shell_node("*) exec >&-; exec sleep 60 ;;");
    let text = "n0 closed its stdout; the process is still running";
    expect("closes-stdout", &node, ECHO, 1, text);
}

/// Only a process can be reported as still running.
#[test]
fn a_malformed_line_ends_the_run_and_is_shown() {
    let node = "read line; echo 'I am ready'; cat >/dev/null";
    let text = "n0 wrote a malformed line: not JSON at byte 0: expected a value; stdout is for \
                messages only, so log to stderr\n\
                the offending line was: I am ready\n\
                the process is still running";
    expect("garbage", node, ECHO, 1, text);
}

/// An in-memory node writes whole lines. Only a process can leave one unterminated.
#[test]
fn an_endless_line_ends_the_run() {
    let node = shell_node("*) exec cat /dev/zero ;;");
    // A busy machine needs time to read that much.
    let args = ECHO.replace("--time-limit 1", "--time-limit 120");
    let text = "n0 wrote a malformed line: more than 16777216 bytes; the process is still running";
    expect("endless", &node, &args, 1, text);
}

/// Only a process has a stderr pipe, which blocks when nobody reads it.
#[test]
fn a_node_may_write_more_to_stderr_than_a_pipe_holds() {
    let node = "head -c 1100000 /dev/zero >&2\n".to_owned() + &echo_node();
    expect("fills-stderr", &node, ECHO, 0, "PASS: every echo matched");
}

/// The testbed must keep reading that pipe when the log is full.
#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_node_may_write_more_to_stderr_than_its_log_holds() {
    let node = "head -c 33000000 /dev/zero >&2\n".to_owned() + &echo_node();
    expect("floods-stderr", &node, ECHO, 0, "PASS: every echo matched");
}

/// Only a process can write half a line.
#[test]
fn an_unfinished_line_is_shown_if_the_node_then_waits_or_exits() {
    let unfinished =
        "it wrote 11 bytes with no trailing newline: {\"src\":\"n0\"; it wrote nothing to stderr";
    let silent = "did not reply to init within 10 s; the process is still running; it wrote \
                  nothing to stdout, even after its stdin was closed";
    // Only Linux can tell whether a process has read its input.
    let slow = if cfg!(target_os = "linux") {
        "the process is still running but has not read its stdin: it is slow to start"
    } else {
        silent
    };
    let final_read = "requests to n0 timed out; it wrote 12 bytes with no \
                      trailing newline: {\"src\":\"n0\",";
    let stops = shell_node(
        r#"*'"topology"'*) body='"type":"topology_ok"' ;;
    *) printf '{"src":"n0",'; exec sleep 60 ;;"#,
    );
    let no_load = ECHO.replace("echo", "broadcast --rate 0");
    let exits = "read line; printf '{\"src\":\"n0\"'; exit 0";
    let waits = "read line; printf '{\"src\":\"n0\"'; exec sleep 60";
    // Most of these runs wait out a reply timeout.
    thread::scope(|scope| {
        scope.spawn(|| expect("unfinished-exit", exits, ECHO, 1, unfinished));
        scope.spawn(|| expect("unfinished-wait", waits, ECHO, 1, unfinished));
        scope.spawn(|| expect("silent", "read line; exec sleep 60", ECHO, 1, silent));
        scope.spawn(|| expect("slow", "exec sleep 60", ECHO, 1, slow));
        scope.spawn(|| expect("unfinished-read", &stops, &no_load, 1, final_read));
    });
}
