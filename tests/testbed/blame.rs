//! A failure names the line in a Go program, quotes what the node has said, and does not blame the
//! node for the machine.

use crate::*;

/// Builds `stuck.go` as a program called `bug`, and returns its quoted path; `None` without Go.
fn build(bug: &str, flags: &[&str]) -> Option<String> {
    if !require("go") {
        return None;
    }
    let source = root().join("tests/testbed/stuck.go");
    let program = empty_dir(&format!("{bug}-bin")).join(bug);
    let mut go = Command::new("go");
    go.arg("build").args(flags);
    go.arg("-o").args([&program, &source]);
    // `-race` needs cgo, which some builds of Go disable because they expect another compiler.
    go.env("CGO_ENABLED", "1").env("CC", "cc");
    run_command(0, go.env("GOCACHE", dir("go-cache")));
    Some(quote(program))
}

/// The place in `stuck.go` that has this comment.
fn place(comment: &str) -> String {
    let mut lines = include_str!("stuck.go").lines();
    let index = lines.position(|line| line.ends_with(&format!("// {comment}")));
    format!("at stuck.go:{}", index.unwrap() + 1)
}

/// Runs a command that must fail and name these waits.
fn expect_waits(name: &str, args: &str, waits: &[(&str, &str)]) -> String {
    let stdout = run(1, name, args).stdout;
    for (reason, comment) in waits {
        stdout.assert_contains(&format!(" in {reason} {}\n", place(comment)));
    }
    // The goroutines take the place of the message rows.
    stdout.assert_lacks(" -> ");
    stdout
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn test_names_both_lines_of_a_lock_order_deadlock() {
    let Some(node) = build("lock-order", &[]) else {
        return;
    };
    let options = "--node-count 1 --time-limit 6 --rate 20 --quiet 0 --strict";
    let args = format!("test -w broadcast {options} --bin {node}");
    let waits = ["values, then peers", "peers, then values"].map(|it| ("Mutex.Lock", it));
    expect_waits("lock-order", &args, &waits);
    let log = read("lock-order/target/runs/test-broadcast/node-logs/n0.log");
    log.assert_contains("SIGQUIT");
    log.assert_contains("main.main()");
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_challenge_names_the_lock_that_is_never_released() {
    let Some(node) = build("missing-unlock", &[]) else {
        return;
    };
    let args = format!("challenges 3a --bin {node}");
    let stdout = expect_waits("missing-unlock", &args, &[("Mutex.Lock", "read locks")]);
    text::assert_verdict_in_view(&stdout, 50);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn torture_names_the_full_channel_behind_a_wrapper_script() {
    let Some(node) = build("full-channel", &[]) else {
        return;
    };
    let wrapper = write_node("wrapper", &format!("{node}; exit"));
    let waits = [
        ("chan send", "nobody receives"),
        ("Mutex.Lock", "read locks"),
    ];
    let args = format!("torture -w broadcast --bin {wrapper}");
    let stdout = expect_waits("full-channel", &args, &waits);
    text::assert_verdict_in_view(&stdout, 50);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_data_race_is_a_warning_in_a_run_that_passes() {
    let Some(node) = build("race", &["-race"]) else {
        return;
    };
    let options = "--node-count 1 --time-limit 2 --rate 20 --quiet 0 --strict";
    let args = format!("test -w broadcast {options} --bin {node}");
    let stdout = run(0, "race", &args).stdout.unwrapped();
    stdout.assert_contains_all(&[
        "warning: n0 reported a data race",
        &place("first write"),
        &place("second write"),
    ]);
}

#[test]
fn another_program_gets_no_sigquit_but_its_repeated_error_is_quoted() {
    // A busy machine could excuse the missing replies, but not the wrong one before them.
    let hangs = shell_node(
        r#"*) [ "$has_replied" ] && continue
        for i in 1 2 3 4 5 6; do echo "cannot encode $i" >&2; done
        has_replied=yes body='"type":"echo_ok","echo":"wrong"' ;;"#,
    );
    let script = format!("trap 'echo SIGQUIT >&2' QUIT\n{hangs}");
    let stdout = run_script(1, "not-go", &script, &format!("{TEST_ECHO} --rate 20")).stdout;
    stdout.assert_contains("n0 logged 6 errors like this: cannot encode 1\n");
    read("not-go/target/runs/test-echo/node-logs/n0.log").assert_lacks("SIGQUIT");
}

#[test]
fn a_panic_that_the_process_survives_is_quoted_whatever_the_verdict() {
    let panic = r#"printf "thread 'a' panicked at a.rs:3:5:\nno peers\n" >&2"#;
    let wrong = shell_node(r#"*) body='"type":"echo_ok","echo":"wrong"' ;;"#);

    for (status, node) in [(0, echo_node()), (1, wrong)] {
        let args = format!("{TEST_ECHO} --rate 20");
        let stdout = run_script(status, "survives", &format!("{panic}\n{node}"), &args).stdout;
        stdout.assert_contains("n0 logged an uncaught error: panic: no peers (at a.rs:3)\n");
    }
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_node_that_still_replies_has_its_stuck_gossip_named() {
    let Some(node) = build("stuck-gossip", &[]) else {
        return;
    };
    let options = "--node-count 2 --time-limit 2 --rate 20 --quiet 1";
    let args = format!("test -w broadcast {options} --bin {node}");
    let stdout = run(1, "stuck-gossip", &args).stdout;
    stdout.assert_contains(&place("never unlocked"));
}

/// The node replies at once, but after more output than the testbed can read in time.
#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_starved_testbed_does_not_blame_the_node() {
    let noise = r#"yes '{"src":"n0","dest":"n0","body":{"type":"noise"}}' | head -n 1000000"#;
    let node = echo_node().replace(
        "do\n",
        &format!("do\ncase $line in *noise*) continue ;; *'\"echo\"'*) : >busy; {noise} ;; esac\n"),
    );
    let node = write_node("starved", &node);
    let dir = empty_dir("starved");
    let args = format!("{TEST_ECHO} --rate 20 --bin {node}");
    let child = spawn_with_pipes(as_job(testbed(&dir, &args)));
    wait_until(|| dir.join("target/runs/test-echo/node-files/busy").exists());
    // Each stop is too short to count as a suspension, which would postpone the timeout.
    // But three of them, all that count, exceed a second even if the sampler misses 40 ms of each.
    let script = format!(
        "for i in $(seq 16); do kill -STOP {0}; sleep 0.42; kill -CONT {0}; sleep 0.01; done",
        child.id()
    );
    Command::new("sh").args(["-c", &script]).status().unwrap();
    let stdout = wait(child).stdout;
    stdout.assert_contains("\nINCONCLUSIVE: ");
    stdout.assert_lacks("FAIL");
}

#[test]
fn a_death_is_excused_only_if_the_machine_rejected_a_write() {
    let full_node = format!("exec {} \"$@\"", quote(env!("CARGO_BIN_EXE_hubcast")));
    // Descriptor 3 keeps the node's stdout open until it dies, however long that takes.
    let large_write = "exec head -c 9999999 /dev/zero 3>&1 >journal";
    for (script, cause) in [
        (large_write, Some("ulimit -f")),
        ("head -c 9999999 /dev/zero >journal", Some("ulimit -f")),
        (&full_node, Some("file/data: Not a directory")),
        ("echo No space left on device >&2; exit 1", None),
        ("exit 3", None),
    ] {
        let dir = empty_dir("rejected-write");
        fs::write(dir.join("file"), "").unwrap();
        let node = write_node("rejected-write", script);
        let data = if script == full_node {
            "file/data"
        } else {
            "data"
        };
        let args = format!("test -w echo --node-count 1 --bin {node} -- --data-dir {data}");

        let screen = run_command(1, testbed_with_ulimit(&dir, "-f 9000", &args)).printed();
        assert_eq!(screen.contains("FAIL"), cause.is_none(), "{screen}");
        screen
            .unwrapped()
            .assert_contains(cause.unwrap_or("n0 died"));
    }
}

#[test]
#[cfg(target_os = "linux")]
fn a_node_that_reads_nothing_is_told_only_that() {
    let exited = run_script(1, "no-loop", "exit 0", "challenges 1");
    let screen = exited.printed().unwrapped();
    screen.assert_contains("it read nothing from its stdin");
    screen.assert_lacks("&");
}
