//! Wrong options, missing programs, and a second run at the same time.

use std::process::Stdio;

use crate::processes::{empty_folder, folder, testbed, write_program};
use crate::{read, run, run_command, wait_until};

#[test]
fn wrong_usage_causes_exit_status_2_and_names_the_valid_values() {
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
    assert!(stdout.contains("Usage: testbed <command>"));
    let (of_command, _) = run(0, "usage", "help efficient");
    assert_eq!(of_command, run(0, "usage", "efficient --help").0);
}

#[test]
fn a_missing_program_is_named() {
    let (_, stderr) = run(2, "missing", "efficient --bin /nowhere/node");
    assert!(stderr.contains("no node program at /nowhere/node"));
    let (_, stderr) = run(2, "missing", "efficient --bin sh");
    assert!(
        stderr.contains("; --bin needs a path, such as /"),
        "{stderr}"
    );
}

#[test]
fn a_mistyped_program_is_refused_and_the_last_report_stays() {
    run(0, "mistyped", "efficient --virtual --time-limit 1");
    let folder = folder("mistyped");
    let (_, stderr) = run_command(2, testbed(&folder, "efficient --bin ./nodee"));
    let message = format!(
        "no node program at ./nodee (relative to {}): ",
        folder.display()
    );
    assert!(stderr.contains(&message), "{stderr}");
    let (stdout, _) = run_command(2, testbed(&folder, "challenges --bin ./nodee"));
    assert_eq!(stdout, "", "no table");
    read("mistyped/target/runs/efficient/report.html");
    let (_, stderr) = run_command(2, testbed(&folder, "trace no.story"));
    let message = format!("the story no.story (relative to {}): ", folder.display());
    assert!(stderr.contains(&message), "{stderr}");
}

#[test]
fn a_program_that_does_not_start_is_reported_with_the_remedy() {
    let programs = empty_folder("no-start-bin");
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
fn a_second_run_at_the_same_time_is_refused_and_a_killed_run_leaves_no_lock() {
    let folder = empty_folder("twice");
    let mut first = testbed(&folder, "efficient --node-count 3 --time-limit 3600")
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    let log = folder.join("target/runs/efficient/node-logs/n2.log");
    wait_until(|| log.exists());
    let (_, stderr) = run_command(1, testbed(&folder, "efficient --virtual"));
    assert!(
        stderr.contains("'efficient' is already running here"),
        "{stderr}"
    );
    // Another command has files of its own.
    run_command(0, testbed(&folder, "partition --virtual --time-limit 1"));
    first.kill().unwrap();
    first.wait().unwrap();
    run_command(0, testbed(&folder, "efficient --virtual"));
}

#[test]
fn a_node_option_before_the_command_is_shown_in_its_place() {
    let command = crate::processes::hubcast(&["--data-dir", "test", "efficient", "--virtual"]);
    let (_, stderr) = crate::run_command(2, command);
    assert!(
        stderr.ends_with(": hubcast efficient --virtual --data-dir test\n"),
        "{stderr}"
    );
}
