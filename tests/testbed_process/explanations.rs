//! Explanations for common mistakes in a user's first node.

use std::path::Path;

use crate::processes::{empty_folder, testbed, text, write_program};

/// Runs the testbed with a node that is this shell script. The run must fail. Returns its stderr.
fn fail_with_script(folder: &Path, script: &str, args: &str) -> String {
    fail_with_file(folder, &format!("#!/bin/sh\n{script}\n"), args)
}

/// Runs the testbed with a node whose file has this text. The run must fail. Returns its stderr.
fn fail_with_file(folder: &Path, text_of_file: &str, args: &str) -> String {
    write_program(&folder.join("my.sh"), text_of_file);
    let output = testbed(folder, args).output().expect("the testbed starts");
    assert!(!output.status.success(), "{args}");
    text(&output.stderr)
}

const ECHO: &str = "workload echo --node-count 1 --time-limit 1 --bin my.sh";

#[test]
fn a_node_that_does_not_flush_its_replies_gets_the_advice_to_flush_them() {
    let text = fail_with_script(&empty_folder("flush"), "cat >rest; echo '{}'", ECHO);
    let cause = "it wrote nothing to stdout until its stdin was closed: read line by line, and \
                 flush each line";
    assert!(text.contains(cause), "{text}");
}

#[test]
fn a_relative_path_of_a_node_begins_in_the_folder_of_the_run() {
    let folder = empty_folder("log");
    fail_with_script(&folder, "echo hello >my.log; echo oops", ECHO);
    let log = folder.join("target/runs/workload-echo/my.log");
    assert_eq!(std::fs::read_to_string(log).expect("a log"), "hello\n");
}

#[test]
fn a_node_that_does_not_find_its_files_is_reported_with_the_folder_in_which_it_ran() {
    let text = fail_with_script(&empty_folder("paths"), "exec ./other.sh", ECHO);
    let cause = "target/runs/workload-echo\n";
    assert!(text.contains(cause), "{text}");
}

#[test]
fn virtual_time_is_refused_for_a_users_own_program_with_the_remedy() {
    for command in ["challenges", "workload echo"] {
        let args = format!("{command} --virtual --bin my.sh");
        let text = fail_with_script(&empty_folder("virtual"), "", &args);
        let cause = "leave --virtual out to test the program of --bin";
        assert!(text.contains(cause), "{text}");
    }
}

#[test]
fn messages_in_a_wrong_text_format_are_refused_with_the_name_of_the_format() {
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
        let text = fail_with_script(&empty_folder(name), &script, ECHO);
        assert!(text.contains(cause), "{name}: {text}");
    }
}

#[test]
fn a_script_saved_on_windows_is_refused_with_the_cause() {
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
        let text = fail_with_file(&empty_folder(name), text, ECHO);
        assert!(text.contains(cause), "{name}: {text}");
    }
}
