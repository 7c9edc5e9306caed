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
    let cause = "it wrote nothing to stdout until its stdin was closed: read line by line, and \
                 flush each line";
    text.assert_contains(cause);
}

#[test]
fn nodes_resolve_relative_paths_against_the_run_directory() {
    let dir = empty_dir("log");
    fail_with_script(&dir, "echo hello >my.log; echo oops", ECHO);
    let log = dir.join("target/runs/workload-echo/my.log");
    assert_eq!(fs::read_to_string(log).unwrap(), "hello\n");
}

#[test]
fn a_missing_file_is_reported_with_the_working_directory() {
    let text = fail_with_script(&empty_dir("paths"), "exec ./other.sh", ECHO);
    text.assert_contains("target/runs/workload-echo\n");
}

#[test]
fn virtual_time_is_rejected_for_a_users_program() {
    for command in ["challenges", "workload echo"] {
        let args = format!("{command} --virtual --bin my.sh");
        let text = fail_with_script(&empty_dir("virtual"), "", &args);
        text.assert_contains("leave --virtual out to test the program of --bin");
    }
}

#[test]
fn messages_in_the_wrong_encoding_are_diagnosed() {
    let dir = empty_dir("encoding");
    let error = |reply| fail_with_script(&dir, &format!("read line; printf '{reply}'"), ECHO);
    error(r"\357\273\277{}\n").assert_contains("it begins with a byte-order mark");
    error(r"{\n}\n").assert_contains("; a message must be one line\nthe line was: {\n");
    error(r"{\000}\000\n\000").assert_contains("it contains NUL bytes and may be UTF-16");
}

#[test]
fn a_script_saved_on_windows_is_diagnosed() {
    let error = |script| fail_with_file(&empty_dir("windows"), script, ECHO);
    error("#!/bin/sh\r\nexit\r\n").assert_contains("it has Windows line endings (CRLF)");
    error("#!/usr/bin/env sh\r\nexit\r\n").assert_contains("it has Windows line endings (CRLF)");
    error("\u{feff}#!/bin/sh\nexit\n").assert_contains("a byte-order mark hides its #! line");
}
