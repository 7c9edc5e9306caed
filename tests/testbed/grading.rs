//! What a teacher's script relies on: no stray nodes, and no blame for the teacher's own limits.

use std::os::unix::fs::PermissionsExt;
use std::thread;
use std::time::Duration;

use crate::*;

#[test]
fn a_killed_testbed_leaves_no_child_of_a_node_that_has_signalled_its_group() {
    let dir = empty_dir("killed-testbed");
    let pids = dir.join("pids");
    let script = format!(
        "trap '' HUP TERM; kill 0; read -r init; kill 0; sleep 600 & echo $$ $! >{}; wait",
        quote(&pids)
    );
    let args = format!(
        "{TEST_ECHO} --bin {}",
        write_node("killed-testbed", &script)
    );
    let mut child = spawn_with_pipes(testbed(&dir, &args));

    let read_pids = || fs::read_to_string(&pids).unwrap_or_default();
    wait_until(|| read_pids().ends_with('\n'));
    send_signal("-KILL", child.id());
    child.wait().unwrap();
    read_pids().split_whitespace().for_each(wait_for_exit);
}

#[test]
fn a_chatty_node_gets_a_verdict_under_a_limit_on_file_size() {
    // It writes 600 kB, and the limit is 500 blocks of at most 1 KiB. The latency keeps the node
    // from having to read all that, which takes a shell seconds.
    let line = "x".repeat(9999);
    let chat = format!(r#"{{"src":"n0","dest":"n1","body":{{"type":"chat","text":"{line}"}}}}"#);
    let args = "test -w unique-ids --node-count 2 --time-limit 1 --latency 60000";

    for (redirect, file) in [(">&2", "node-logs/n0.log"), ("", "messages.jsonl")] {
        let chatter = format!("yes '{chat}' | head -n 60 {redirect}");
        let cases = format!(
            r#"*) [ $node$is_done = n0 ] && {chatter}; is_done=1
            body='"type":"generate_ok","id":"'$node$client-$id'"' ;;"#
        );
        let args = format!("{args} --bin {}", write_node("chatty", &shell_node(&cases)));
        let command = testbed_with_ulimit(&empty_dir("file-size"), "-f 500", &args);
        run_command(0, command).stdout.assert_contains("\nPASS");

        let written = read(&format!("file-size/target/runs/test-unique-ids/{file}"));
        assert!(
            (20..60).contains(&written.matches(&line).count()),
            "{file} should be cut"
        );
    }
}

#[test]
fn files_that_do_not_fit_are_an_error_and_no_verdict() {
    for (limit, args) in [
        ("-f 100", "challenges 3a --virtual --bin hubcast"),
        ("-f 100", "trace --bin hubcast"),
        ("-f 4", "torture -w broadcast --bin star"),
    ] {
        let command = testbed_with_ulimit(&empty_dir("no-room"), limit, args);
        let screen = run_command(1, command).printed();
        screen.assert_contains("ulimit -f");
        screen.assert_lacks("FAIL");
    }
}

#[test]
fn a_fail_stands_if_the_runs_files_do_not_fit() {
    let values = ["-1"; 4000].join(",");
    let on_read = format!(r#"body='"type":"read_ok","messages":[{values}]'"#);
    let node = write_node("no-room-to-fail", &broadcast_node(&on_read));
    let dir = empty_dir("no-room-to-fail");
    let story = "nodes 1\nexpect all\n0 broadcast n0 11\n100 end";
    fs::write(dir.join("my.story"), story).unwrap();

    let test = "test -w broadcast --node-count 1 --time-limit 1 --quiet 1 --verbose";
    for args in ["trace my.story", test] {
        let command = testbed_with_ulimit(&dir, "-f 8", &format!("{args} --bin {node}"));
        let stdout = run_command(1, command).stdout;
        stdout.assert_contains_all(&["\nFAIL: ", "lost", "ulimit"]);
        stdout.assert_lacks("no reads");
    }
}

#[test]
fn a_size_limit_does_not_excuse_a_node_without_a_journal() {
    let node = write_node("own-file", &shell_node("*) kill -XFSZ $$ ;;"));
    let args = format!("{TEST_ECHO} --bin {node}");
    let command = testbed_with_ulimit(&empty_dir("own-file"), "-f 10000", &args);
    run_command(1, command).printed().assert_contains("FAIL");
}

#[test]
fn a_challenge_without_a_verdict_stops_no_other() {
    let dir = empty_dir("challenge-without-verdict");
    write_script(&dir.join("1"), "kill -KILL $PPID");
    write_script(&dir.join("2"), "exit 3");

    let stdout = run_command(1, testbed(&dir, "challenges 1 2 --jobs 1 --bin .")).stdout;
    stdout.assert_contains_all(&[
        "\nNO VERDICT ",
        "\nFAIL: 0 of 2 passed, 1 without a verdict",
    ]);
    let stdout = run_command(1, testbed(&dir, "challenges 1 --bin .")).stdout;
    stdout.assert_contains("\nNO VERDICT: 0 of 1 passed");
}

#[test]
#[cfg(target_os = "linux")]
fn lost_output_is_an_error_unless_its_reader_has_left() {
    let dir = empty_dir("lost-output");
    let full = fs::File::create("/dev/full").unwrap();
    let stderr = run_command(1, testbed(&dir, "help").stdout(full)).stderr;
    stderr.assert_contains("cannot write to stdout");

    let (_, unread) = std::io::pipe().unwrap();
    let stderr = run_command(0, testbed(&dir, "help").stdout(unread)).stderr;
    assert_eq!(stderr, "");
}

#[test]
fn a_program_that_cannot_start_fails_only_its_own_challenge() {
    let dir = empty_dir("challenge-without-start");
    write_program(&dir.join("1"), "#!/bin/sh\r\n");
    write_script(&dir.join("2"), "exit 3");
    let stdout = run_command(1, testbed(&dir, "challenges 1 2 --jobs 1 --bin .")).stdout;
    stdout.assert_contains_all(&["CRLF", "exit status: 3", "\nFAIL: 0 of 2 passed"]);
}

#[test]
#[cfg(target_os = "linux")]
fn only_a_node_that_has_read_nothing_is_told_of_its_stdin() {
    for (script, is_told) in [("cat & wait", true), ("exit 3", false)] {
        let screen = run_script(1, "unread-init", script, TEST_ECHO).printed();
        assert_eq!(screen.contains("stdin"), is_told, "{screen}");
    }
}

#[test]
#[cfg(target_os = "linux")]
fn the_memory_limit_is_named_only_if_the_crash_may_be_its_fault() {
    for (error, is_named) in [("KeyError: 1", false), ("MemoryError", true)] {
        let trace =
            format!(r#"Traceback (most recent call last):\n  File "a.py", line 1\n{error}\n"#);
        let node = write_node("memory-hint", &format!("printf '{trace}' >&2; exit 1"));
        let args = format!("{TEST_ECHO} --bin {node}");
        let command = testbed_with_ulimit(&empty_dir("memory-hint"), "-v 4000000", &args);
        let screen = run_command(1, command).printed();
        assert_eq!(screen.contains("ulimit -v"), is_named, "{screen}");
    }
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_pager_that_blocks_the_net_log_fails_no_correct_node() {
    let args = "efficient --bin star --node-count 5 --time-limit 6 --quiet 1 --log-net-send";
    let child = spawn_with_pipes(testbed(&empty_dir("net-pager"), args));
    thread::sleep(Duration::from_secs(8));
    wait(child).stdout.assert_lacks("FAIL");
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn the_manuals_script_grades_a_class_and_repeats_no_old_grade() {
    let manual = include_str!("../../src/docs/ci.md");
    let script = manual.after("## Grading a class").between("```sh", "```");

    let dir = empty_dir("class");
    let star = format!("exec {}", quote(env!("CARGO_BIN_EXE_star")));
    let node = |name| dir.join("submissions").join(name).join("node");
    for (name, text) in [("a b", star.as_str()), ("c", "exit 1")] {
        fs::create_dir_all(node(name).parent().unwrap()).unwrap();
        write_script(&node(name), text);
    }

    let grade = || {
        // With -C, the shell cannot replace an earlier grade's file.
        let script = format!(r#"set -C; PATH="${{0%/*}}:$PATH"{script}"#);
        let mut command = shell(&script, env!("CARGO_BIN_EXE_hubcast"));
        run_command(0, command.current_dir(&dir)).stdout
    };
    grade().assert_contains_all(&["PASS: ./submissions/a b/", "FAIL: ./submissions/c/"]);
    fs::set_permissions(node("a b"), fs::Permissions::from_mode(0o644)).unwrap();
    grade().assert_contains("NO VERDICT: ./submissions/a b/");
}
