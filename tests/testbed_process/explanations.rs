//! Explanations for common bugs in a user's first node.

use std::path::Path;

use crate::processes::{empty_dir, testbed, text, write_program};
use crate::text::Text;

/// Runs a shell script as the node, expects the run to fail, and returns stderr.
fn fail_with_script(dir: &Path, script: &str, args: &str) -> String {
    fail_with_file(dir, &format!("#!/bin/sh\n{script}\n"), args)
}

/// Like [`fail_with_script`], given the file's full contents.
fn fail_with_file(dir: &Path, contents: &str, args: &str) -> String {
    write_program(&dir.join("my.sh"), contents);
    let output = testbed(dir, args).output().unwrap();
    assert!(!output.status.success(), "{args}");
    text(&output.stderr)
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
    assert_eq!(std::fs::read_to_string(log).unwrap(), "hello\n");
}

#[test]
fn a_missing_file_is_reported_with_the_working_directory() {
    let text = fail_with_script(&empty_dir("paths"), "exec ./other.sh", ECHO);
    let cause = "target/runs/workload-echo\n";
    text.assert_contains(cause);
}

#[test]
fn virtual_time_is_rejected_for_a_users_program() {
    for command in ["challenges", "workload echo"] {
        let args = format!("{command} --virtual --bin my.sh");
        let text = fail_with_script(&empty_dir("virtual"), "", &args);
        let cause = "leave --virtual out to test the program of --bin";
        text.assert_contains(cause);
    }
}

#[test]
fn messages_in_the_wrong_encoding_are_diagnosed() {
    for (name, script, cause) in [
        (
            "mark",
            r"printf '\357\273\277{}\n'",
            "it begins with a byte-order mark",
        ),
        (
            "lines",
            r"printf '{\n}\n'",
            "; a message must be one line\nthe line was: {\n",
        ),
        (
            "utf16",
            r"printf '{\000}\000\n\000'",
            "it contains NUL bytes and may be UTF-16",
        ),
    ] {
        let script = format!("read line; {script}");
        let text = fail_with_script(&empty_dir(name), &script, ECHO);
        assert!(text.contains(cause), "{name}: {text}");
    }
}

#[test]
fn a_script_saved_on_windows_is_diagnosed() {
    for (name, text, cause) in [
        (
            "crlf",
            "#!/bin/sh\r\nexit\r\n",
            "it has Windows line endings (CRLF)",
        ),
        (
            "crlf-env",
            "#!/usr/bin/env sh\r\nexit\r\n",
            "it has Windows line endings (CRLF)",
        ),
        (
            "mark-file",
            "\u{feff}#!/bin/sh\nexit\n",
            "a byte-order mark hides its #! line",
        ),
    ] {
        let text = fail_with_file(&empty_dir(name), text, ECHO);
        assert!(text.contains(cause), "{name}: {text}");
    }
}
