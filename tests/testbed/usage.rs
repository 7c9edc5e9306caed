//! Bad options, missing programs and concurrent runs.

use crate::*;

const BRIEF: &str = "efficient --virtual --time-limit 1 --node-count 2 --bin hubcast";

#[test]
fn bad_usage_exits_with_status_2_and_lists_the_valid_values() {
    let error = |args| run(2, "usage", args).stderr;
    error("efficient --loss 7").assert_contains("--loss takes a number from 0 to 1");
    error("efficient --bin hubcast -- --within-ms x")
        .assert_contains("--within-ms takes a whole number");
    error("fly").assert_contains("unknown command 'fly'");
    error("workload fly").assert_contains("unknown workload 'fly'; choose from broadcast, echo");
    let help = |args| run(0, "usage", args).stdout;
    help("").assert_contains("Usage: testbed <command>");
    assert_eq!(help("help efficient"), help("efficient --help"));
}

#[test]
fn a_missing_program_is_reported_by_name() {
    let stderr = run(2, "missing", "efficient --bin /nowhere/node").stderr;
    stderr.assert_contains("no node program at /nowhere/node");
    let stderr = run(2, "missing", "efficient --bin sh").stderr;
    stderr.assert_contains("; --bin needs a path, such as /");
}

#[test]
fn a_mistyped_program_is_rejected_and_the_last_report_is_kept() {
    run(0, "mistyped", BRIEF);
    let dir = dir("mistyped");
    let stderr = run_command(2, testbed(&dir, "efficient --bin ./nodee")).stderr;
    let place = format!("(relative to {}): ", dir.display());
    stderr.assert_contains(&format!("no node program at ./nodee {place}"));
    let stdout = run_command(2, testbed(&dir, "challenges --bin ./nodee")).stdout;
    assert_eq!(stdout, "", "no table should be printed");
    assert!(!read("mistyped/target/runs/efficient/report.html").is_empty());
    let stderr = run_command(2, testbed(&dir, "trace no.story")).stderr;
    stderr.assert_contains(&format!("the story no.story {place}"));
}

#[test]
fn suggests_a_fix_when_a_program_fails_to_start() {
    let programs = empty_dir("no-start-bin");
    fs::write(programs.join("plain"), "#!/bin/sh\n").unwrap();
    write_program(&programs.join("no-interpreter"), "#!/nowhere/python3\n");
    write_program(&programs.join("no-first-line"), "import sys\n");
    for name in ["main.go", "main.rs", "Main.java"] {
        fs::write(programs.join(name), "[dependencies]\n").unwrap();
    }
    fs::write(programs.join("script.rs"), "#!/usr/bin/env rust-script\n").unwrap();
    write_program(&programs.join("executable.go"), "package main\n");
    let go_build = "it is Go source code; compile it with `go build` and pass the binary to --bin";
    let error = |status, name| {
        let args = format!("efficient --bin {}", quote(programs.join(name)));
        let stderr = run(status, "no-start", &args).stderr;
        stderr.assert_lacks("ulimit");
        stderr
    };
    error(2, "plain").assert_contains("it is not executable; run chmod +x on it");
    error(2, "main.go").assert_contains(go_build);
    error(1, "executable.go").assert_contains(go_build);
    error(2, "main.rs").assert_contains("cannot compile ");
    error(2, "Main.java").assert_contains("`javac` and pass a script that starts it");
    error(2, "script.rs").assert_contains("run chmod +x on it");
    error(1, "no-interpreter").assert_contains("; the interpreter in its #! line does not exist");
    let run_by_sh = "; it was run by sh because it has no #! line, such as #!/usr/bin/env python3";
    error(1, "no-first-line").assert_contains(run_by_sh);
    error(2, ".").assert_contains("it is a directory");
}

#[test]
fn a_concurrent_run_is_rejected_and_a_killed_run_leaves_no_lock() {
    let dir = empty_dir("twice");
    let endless = "efficient --node-count 3 --time-limit 3600 --bin hubcast";
    let mut first = spawn_with_pipes(testbed(&dir, endless));
    let log = dir.join("target/runs/efficient/node-logs/n2.log");
    wait_until(|| log.exists());
    let stderr = run_command(1, testbed(&dir, BRIEF)).stderr;
    stderr.assert_contains("'efficient' is already running here");
    // A different command has its own files.
    run_command(0, testbed(&dir, "workload echo --virtual --time-limit 1"));
    first.kill().unwrap();
    first.wait().unwrap();
    run_command(0, testbed(&dir, BRIEF));
}

#[test]
fn suggested_commands_are_quoted() {
    let stderr = run_command(2, hubcast(&["--data-dir", "my data", "crash"])).stderr;
    stderr.assert_ends_with(": hubcast crash --bin hubcast --data-dir 'my data'\n");

    let dir = empty_dir("quoted");
    write_script(&dir.join("Al's node"), "");
    let stderr = run_command(2, testbed(&dir, "efficient").arg("Al's node")).stderr;
    stderr.assert_contains(r"did you mean --bin 'Al'\''s node'?");
}

#[test]
fn suggests_moving_a_node_option_after_the_command() {
    let command = hubcast(&["--data-dir", "test", "efficient", "--virtual"]);
    let stderr = run_command(2, command).stderr;
    stderr.assert_ends_with(": hubcast efficient --virtual --bin hubcast --data-dir test\n");
}
