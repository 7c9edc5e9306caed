//! Explanations for common bugs in a user's first node.

use crate::*;

/// Runs a shell script as the node, expects the run to fail, and returns stderr.
fn fail_with_script(dir: &Path, script: &str, args: &str) -> String {
    fail_with_file(dir, &format!("#!/bin/sh\n{script}\n"), args)
}

/// Like [`fail_with_script`], given the file's full contents.
fn fail_with_file(dir: &Path, contents: &str, args: &str) -> String {
    write_program(&dir.join("my.sh"), contents);
    let exited = output(testbed(dir, args));
    assert_ne!(exited.status, Some(0), "`{args}` should fail");
    exited.stderr
}

const ECHO: &str = "workload echo --node-count 1 --time-limit 1 --bin my.sh";

#[test]
fn suggests_flushing_when_a_node_buffers_its_output() {
    let text = fail_with_script(&empty_dir("flush"), "cat >rest; echo '{}'", ECHO);
    text.assert_contains_all(&[
        "it wrote nothing to stdout until its stdin was closed: ",
        "read line by line, and flush each line",
    ]);
}

#[test]
fn nodes_resolve_relative_paths_against_their_own_directory() {
    let dir = empty_dir("log");
    fail_with_script(&dir, "echo hello >my.log; echo oops", ECHO);
    let log = dir.join("target/runs/workload-echo/node-files/my.log");
    assert_eq!(fs::read_to_string(log).unwrap(), "hello\n");
}

#[test]
fn a_missing_file_is_reported_with_the_working_directory() {
    let text = fail_with_script(&empty_dir("paths"), "exec ./other.sh", ECHO);
    text.assert_contains("target/runs/workload-echo/node-files\n");
}

#[test]
fn virtual_time_is_rejected_for_a_users_program() {
    for command in ["challenges", "workload echo"] {
        let args = format!("{command} --virtual --bin my.sh");
        let text = fail_with_script(&empty_dir("virtual"), "", &args);
        text.assert_contains("leave --virtual out");
    }
}

#[test]
fn messages_in_the_wrong_encoding_are_diagnosed() {
    let dir = empty_dir("encoding");
    let error = |reply| fail_with_script(&dir, &format!("read line; printf '{reply}'"), ECHO);
    error(r"\357\273\277{}\n").assert_contains("it begins with a byte-order mark");
    error(r"{\n}\n").assert_contains("; a message must be one line\nthe offending line was: {\n");
    error(r"{\000}\000\n\000").assert_contains("it contains NUL bytes and may be UTF-16");
}

#[test]
fn a_script_saved_on_windows_is_diagnosed() {
    let error = |script| fail_with_file(&empty_dir("windows"), script, ECHO);
    error("#!/bin/sh\r\nexit\r\n").assert_contains("it has Windows line endings (CRLF)");
    error("#!/usr/bin/env sh\r\nexit\r\n").assert_contains("it has Windows line endings (CRLF)");
    error("\u{feff}#!/bin/sh\nexit\n").assert_contains("a byte-order mark hides its #! line");
}

#[test]
fn a_failure_quotes_a_log_in_any_language_unless_it_is_routine() {
    let run = |name, start: &str| {
        let node = shell_node(r#"*) body='"type":"echo_ok","echo":"wrong"' ;;"#);
        let node = write_node(name, &format!("{start}\n{node}"));
        let args = ECHO.replace("my.sh", &node);
        let stdout = crate::run(1, name, &args).stdout;

        text::assert_verdict_in_view(&stdout, 50);
        stdout
    };

    let short = run(
        "short-log",
        r#"printf 'Thread 1 killed\ngot {"src":"c9"}\n' >&2"#,
    );
    short.assert_contains(
        "n0's log: target/runs/workload-echo/node-logs/n0.log\n    Thread 1 killed\n",
    );
    short.assert_lacks("c9\"}");
    run("routine-log", "echo 'Node n0 initialized' >&2").assert_lacks("n0's log");
}

#[test]
fn a_long_crash_log_is_bounded() {
    let script = "read line; printf '%0180d\\n' $(seq 30) >&2; exit 1";
    let text = fail_with_script(&empty_dir("long-crash"), script, ECHO);
    text.assert_contains("00000000");

    let height: usize = text.lines().map(|line| line.len().div_ceil(80)).sum();
    assert!(height <= 45, "too long:\n{text}");
}

#[test]
fn backtraces_are_left_to_the_user() {
    let script = r#"echo "[$RUST_BACKTRACE]" >&2"#;
    fail_with_script(&empty_dir("backtraces"), script, ECHO).assert_contains("it last logged: []");
}

/// Only Linux shows what a process is doing.
#[test]
#[cfg(target_os = "linux")]
#[ignore = "slow: ./run.sh test-long"]
fn a_node_that_computes_through_init_is_called_slow() {
    let script = "read line; while :; do :; done & cat >/dev/null; echo '{}'";
    let text = fail_with_script(&empty_dir("computes"), script, ECHO);
    text.assert_contains_all(&["the process is slow", "of CPU time"]);
    text.assert_lacks("flush");
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_run_that_only_misses_a_limit_quotes_no_log() {
    let flood = quote(env!("CARGO_BIN_EXE_flood"));
    let script = format!("echo 'no cache' >&2; exec {flood}");
    let args = "efficient --topology line --time-limit 4 --quiet 4 --verbose";
    let stdout = run_script(1, "limit-log", &script, args).stdout;
    stdout.unwrapped().assert_contains("median latency of ");
    stdout.assert_lacks("no cache");
}

#[test]
fn a_huge_reply_cannot_flood_the_screen() {
    for (workload, fields) in [
        ("echo", r#""type":"echo_ok","echo":"HUGE""#),
        ("echo", r#""type":"echo_ok","echo":1,"HUGE":1"#),
        ("echo", r#""type":"HUGE""#),
        ("unique-ids", r#""type":"generate_ok","id":"HUGE""#),
    ] {
        let body = fields.replace("HUGE", &"word ".repeat(1000));
        let node = shell_node(&format!("*) body='{body}' ;;"));
        // With two clients, the node repeats its id however slow it is.
        let args = format!("test -w {workload} --node-count 1 --concurrency 2n --time-limit 1");
        let stdout = run_script(1, "huge", &node, &args).stdout;
        text::assert_verdict_in_view(&stdout, 50);
    }
}

#[test]
fn a_death_in_a_story_has_its_time() {
    let story = "nodes 1\n1000 add n0 1\n60000 end";
    let command = trace_script("timed-death", &shell_node("*) exit 3 ;;"), story);
    let stderr = run_command(1, command).stderr;
    stderr.assert_contains("n0 died at ");
}

#[test]
fn a_storys_verdict_leads_with_its_wrong_sum_and_ignores_its_traffic() {
    let cases = r#"*'"add"'*) body='"type":"add_ok"'
        yes '{"src":"'$node'","dest":"n1","body":{"type":"chat"}}' | head -n 400 ;;
        *'"chat"'*) continue ;;
        *) body='"type":"read_ok","value":0' ;;"#;
    let init_twice = r#"*'"init_ok"'*) printf '%s\n' "$line" ;; esac; printf '%s\n' "$line"; done"#;
    let script = format!(
        "{{ {}\n}} | while read -r line; do case $line in {init_twice}",
        shell_node(cases)
    );
    let story = "nodes 2\nexpect all\n0 add n0 4242\n1000 end";

    let stdout = replay_if_stalled(|| output(trace_script("two-bugs", &script, story))).stdout;
    let verdict = stdout.after("\nFAIL: ").split("init_ok").next();
    verdict.unwrap().assert_contains("4242");
    stdout.assert_contains("init_ok");
    stdout.assert_lacks("per operation");
}

#[test]
fn the_printed_trace_tells_of_the_anomaly_in_the_verdict() {
    let crash = "crash -w txn-rw-register --bin hubcast --virtual --volatile --time-limit 3 \
                 --nemesis kill";
    let forgets = "--nemesis-kind all --node-count 5 --rate 1 --seed 2 \
                   --consistency-models read-uncommitted";
    let goes_back = "--nemesis-kind one --nemesis-interval 0.3 --node-count 3 --rate 50 --seed 1";

    for (options, words) in [
        (forgets, "no final read has a value"),
        (goes_back, "went back in time"),
    ] {
        let dir = empty_dir("named-anomaly");
        let screen = run_command(1, testbed(&dir, &format!("{crash} {options}"))).stdout;
        screen.after("\nFAIL:").unwrapped().assert_contains(words);

        let args = screen.after("\ntrace:").between(" trace ", "\n");
        let traced = run_command(0, testbed(&dir, &format!("trace {args}"))).stdout;
        traced.unwrapped().assert_contains(words);
    }
}

#[test]
fn the_report_and_the_terminal_count_a_logs_lists_alike() {
    let args = "workload kafka --bin hubcast --virtual --node-count 2 --time-limit 3 --rate 100";
    let screen = run(0, "list-counts", args).stdout.unwrapped();
    let (figures, _) = screen.split_once(" list_committed_offsets").unwrap();
    let count = figures.rsplit(' ').next().unwrap();

    let report = read("list-counts/target/runs/workload-kafka/report.html");
    report.assert_contains(&format!(
        r#""name":"list_committed_offsets","count":{count},"#
    ));
}
