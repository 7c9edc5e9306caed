//! Bad options, missing programs and concurrent runs.

use std::process::Stdio;

use crate::processes::{dir, empty_dir, testbed, write_program};
use crate::text::Text;
use crate::{read, run, run_command, wait_until};

#[test]
fn bad_usage_exits_with_status_2_and_lists_the_valid_values() {
    for (args, part) in [
        ("efficient --loss 7", "--loss takes a number from 0 to 1"),
        (
            "efficient -- --within-ms x",
            "--within-ms takes a whole number",
        ),
        ("fly", "unknown command 'fly'"),
        (
            "workload fly",
            "unknown workload 'fly'; choose from broadcast, echo",
        ),
    ] {
        let (_, stderr) = run(2, "usage", args);
        assert!(stderr.contains(part), "{args}: {stderr}");
    }
    let (stdout, _) = run(0, "usage", "");
    stdout.assert_contains("Usage: testbed <command>");
    let (command_help, _) = run(0, "usage", "help efficient");
    assert_eq!(command_help, run(0, "usage", "efficient --help").0);
}

#[test]
fn a_missing_program_is_reported_by_name() {
    let (_, stderr) = run(2, "missing", "efficient --bin /nowhere/node");
    stderr.assert_contains("no node program at /nowhere/node");
    let (_, stderr) = run(2, "missing", "efficient --bin sh");
    stderr.assert_contains("; --bin needs a path, such as /");
}

#[test]
fn a_mistyped_program_is_rejected_and_the_last_report_is_kept() {
    run(0, "mistyped", "efficient --virtual --time-limit 1");
    let dir = dir("mistyped");
    let (_, stderr) = run_command(2, testbed(&dir, "efficient --bin ./nodee"));
    let message = format!(
        "no node program at ./nodee (relative to {}): ",
        dir.display()
    );
    stderr.assert_contains(&message);
    let (stdout, _) = run_command(2, testbed(&dir, "challenges --bin ./nodee"));
    assert_eq!(stdout, "", "no table should be printed");
    read("mistyped/target/runs/efficient/report.html");
    let (_, stderr) = run_command(2, testbed(&dir, "trace no.story"));
    let message = format!("the story no.story (relative to {}): ", dir.display());
    stderr.assert_contains(&message);
}

#[test]
fn suggests_a_fix_when_a_program_fails_to_start() {
    let programs = empty_dir("no-start-bin");
    std::fs::write(programs.join("plain"), "#!/bin/sh\n").unwrap();
    write_program(&programs.join("no-interpreter"), "#!/nowhere/python3\n");
    write_program(&programs.join("no-first-line"), "import sys\n");
    for name in ["main.go", "main.rs", "Main.java"] {
        std::fs::write(programs.join(name), "source code\n").unwrap();
    }
    std::fs::write(programs.join("script.rs"), "#!/usr/bin/env rust-script\n").unwrap();
    write_program(&programs.join("executable.go"), "package main\n");
    let go_build = "it is Go source code; compile it with `go build` and pass the binary to --bin";
    for (status, name, message) in [
        (2, "plain", "it is not executable; run chmod +x on it"),
        (2, "main.go", go_build),
        (1, "executable.go", go_build),
        (2, "main.rs", "compile it with `cargo build`"),
        (2, "Main.java", "`javac` and pass a script that starts it"),
        (2, "script.rs", "run chmod +x on it"),
        (
            1,
            "no-interpreter",
            "; the interpreter in its #! line does not exist",
        ),
        (
            1,
            "no-first-line",
            "; it was run by sh because it has no #! line, such as #!/usr/bin/env python3",
        ),
        (2, ".", "it is a directory"),
    ] {
        let program = programs.join(name);
        let (_, stderr) = run(
            status,
            "no-start",
            &format!("efficient --bin {}", program.display()),
        );
        assert!(stderr.contains(message), "{name}: {stderr}");
        assert!(!stderr.contains("ulimit"), "{name}: {stderr}");
    }
}

#[test]
fn a_concurrent_run_is_rejected_and_a_killed_run_leaves_no_lock() {
    let dir = empty_dir("twice");
    let mut first = testbed(&dir, "efficient --node-count 3 --time-limit 3600")
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    let log = dir.join("target/runs/efficient/node-logs/n2.log");
    wait_until(|| log.exists());
    let (_, stderr) = run_command(1, testbed(&dir, "efficient --virtual"));
    stderr.assert_contains("'efficient' is already running here");
    // A different command has its own files.
    run_command(0, testbed(&dir, "partition --virtual --time-limit 1"));
    first.kill().unwrap();
    first.wait().unwrap();
    run_command(0, testbed(&dir, "efficient --virtual"));
}

#[test]
fn suggests_moving_a_node_option_after_the_command() {
    let command = crate::processes::hubcast(&["--data-dir", "test", "efficient", "--virtual"]);
    let (_, stderr) = crate::run_command(2, command);
    stderr.assert_ends_with(": hubcast efficient --virtual --data-dir test\n");
}
