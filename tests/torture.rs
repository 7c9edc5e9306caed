//! `torture --bin`, with real processes on the real clock.

#[path = "support/processes.rs"]
mod processes;
#[path = "support/text.rs"]
mod text;

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use processes::{empty_dir, shell_node, testbed, text, write_script};
use text::Text;

/// Runs the testbed in `dir`, checks its exit status, and returns stdout followed by stderr.
fn run(status: i32, dir: &Path, args: &str) -> String {
    let output = testbed(dir, args).output().unwrap();
    let printed = text(&output.stdout) + &text(&output.stderr);
    assert_eq!(output.status.code(), Some(status), "{printed}");
    printed
}

/// The last paragraph, on one line.
fn verdict(output: &str) -> String {
    let last = output.rsplit("\n\n").next().unwrap();
    last.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn a_node_that_never_retries_fails_with_a_replayable_story() {
    let dir = empty_dir("flood");
    let output = run(1, &dir, "torture -w broadcast --bin flood");
    let verdict = verdict(&output);
    assert!(
        verdict.starts_with("FAIL: in 'away' (partition), "),
        "{output}"
    );
    assert!(verdict.ends_with("in 8 of 8 replays."), "{output}");
    assert!(output.lines().count() < 24, "{output}");
    let verbose = run(1, &dir, "torture -w broadcast --bin flood --verbose");
    for part in [
        ", with 60 s of silence",
        "  stream   no fault          ok\n",
        "  expect all\n",
    ] {
        assert!(
            verbose.contains(part) && !output.contains(part),
            "only --verbose should show {part}: {verbose}"
        );
    }
    assert!(
        output
            .lines()
            .all(|line| line.chars().count() <= 80 || line.contains(" --bin "))
    );
    let trace = "trace target/runs/torture/broadcast/away.story --bin flood";
    output.assert_contains(trace);
    run(1, &dir, trace).assert_contains("\nFAIL: ");
}

#[test]
fn a_correct_node_passes() {
    let dir = empty_dir("sound");
    let output = run(0, &dir, "torture -w broadcast --bin star");
    assert_eq!(verdict(&output), "PASS: 6 stories did not break star");
}

/// Tortures a log whose nodes share a file. `on_send` and `on_poll` run only in the story 'one'.
fn torture_log(name: &str, on_send: &str, on_poll: &str) -> String {
    let cases = r#"*'"hello"'*) continue ;;
        *'"send"'*)
            msg=${line##*\"msg\":}; msg=${msg%%[,\}]*}
            body="\"type\":\"send_ok\",\"offset\":$msg"
            case $PWD in *-one) ON_SEND ;; esac
            echo "[$msg,$msg]" >> log ;;
        *'"poll"'*)
            from=$(echo "$line" | sed -n 's/.*"0":\([0-9]*\).*/\1/p')
            case $PWD in *-one) ON_POLL ;; esac
            log=$(sort log | awk -F'[],]' "\$2 >= ${from:-0}" | paste -sd, -)
            body="\"type\":\"poll_ok\",\"msgs\":{\"0\":[$log]}" ;;
        *'"commit_offsets"'*)
            echo "$line" | grep -o '"0":[0-9]*' > committed
            body='"type":"commit_offsets_ok"' ;;
        *) body="\"type\":\"list_committed_offsets_ok\",\"offsets\":{$(cat committed)}" ;;"#;
    let node = shell_node(
        &cases
            .replace("ON_SEND", on_send)
            .replace("ON_POLL", on_poll),
    );
    let dir = empty_dir(name);
    write_script(&dir.join("node"), &format!("born=$(date +%s)\n{node}"));
    verdict(&run(0, &dir, "torture -w kafka --bin ./node"))
}

#[test]
fn a_correct_but_delayed_node_is_reported_as_late() {
    let sends_hello = r#"echo '{"src":"n1","dest":"n0","body":{"type":"hello"}}'"#;
    let hides_for_30_s = "[ $(($(date +%s) - born)) -ge 30 ] || from=99";
    let verdict = torture_log("late", sends_hello, hides_for_30_s);
    verdict.assert_starts_with("LATE: in 'one' (no fault), ");
}

#[test]
fn timeouts_too_short_for_the_latency_are_reported_as_slow() {
    // The node gives up if 15 calls to lin-kv take more than a second or two.
    let short_timeout = r#"began=$(date +%s)
        for call in 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15; do
            echo '{"src":"n1","dest":"lin-kv","body":{"type":"read","key":0,"msg_id":1}}'
            read -r reply
        done
        [ $(($(date +%s) - began)) -lt 2 ] || body='"type":"error","code":0'"#;
    let verdict = torture_log("slow", short_timeout, ":");
    verdict.assert_starts_with("SLOW: in 'one' (no fault), ");
}

#[test]
fn a_crash_fails_the_simplest_story_and_prints_quoted_commands() {
    let dir = empty_dir("crash");
    write_script(
        &dir.join("my node"),
        &shell_node("*) echo oops >&2; exit 3 ;;"),
    );
    let mut command = testbed(&dir, "torture -w kafka --verbose --bin");
    let output = command.arg("./my node").output().unwrap();
    let stdout = text(&output.stdout);
    assert_eq!(output.status.code(), Some(1), "{stdout}");
    assert!(
        verdict(&stdout).starts_with("FAIL: in 'one' (no fault), n1 aborted"),
        "{stdout}"
    );
    stdout.assert_contains("oops");
    stdout.assert_contains("failed (aborted by a node)\n");
    stdout.assert_contains("one.story --bin './my node'\n");
}

#[test]
fn a_node_that_rejects_everything_fails() {
    let dir = empty_dir("rejects");
    let node = shell_node(r#"*) body='"type":"error","code":11' ;;"#);
    write_script(&dir.join("node"), &node);
    let output = run(1, &dir, "torture -w kafka --bin ./node");
    let expected = "FAIL: in 'one' (no fault), nothing was acknowledged";
    assert!(verdict(&output).starts_with(expected), "{output}");
}

#[test]
fn a_node_that_cannot_start_fails_without_evicting_a_run() {
    let dir = empty_dir("no-start");
    write_script(&dir.join("node"), "exit 1");
    let hubcast = |args: &str| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_hubcast"));
        command
            .args(args.split(' '))
            .current_dir(&dir)
            .output()
            .unwrap()
    };
    hubcast("test -w echo --virtual --time-limit 1");
    let store = || {
        let list = fs::read_to_string(dir.join("store/runs.js")).unwrap();
        (list, fs::read_link(dir.join("store/latest")).unwrap())
    };
    let before = store();
    let output = hubcast("torture -w g-counter --bin ./node");
    assert_eq!(output.status.code(), Some(1));
    let expected = "FAIL: a node failed during setup";
    assert_eq!(verdict(&text(&output.stdout)), expected);
    assert_eq!(store(), before);
}

#[test]
fn a_node_that_never_replies_to_init_is_inconclusive() {
    let dir = empty_dir("mute");
    write_script(&dir.join("node"), "exec sleep 100");
    let output = run(1, &dir, "torture -w kafka --bin ./node");
    output.assert_contains("did not reply to init");
    assert!(verdict(&output).starts_with("INCONCLUSIVE: "), "{output}");
}

#[test]
fn rejects_incompatible_options() {
    let dir = empty_dir("usage");
    for (args, reason) in [
        ("--bin star", "needs -w broadcast"),
        ("-w echo --bin star", "needs -w broadcast"),
        ("-w kafka --bin star", "only supports broadcast"),
        ("-w broadcast --bin star --runs 5", "takes no --runs"),
        ("-w broadcast --bin ./missing", "no node program"),
    ] {
        let output = run(2, &dir, &format!("torture {args}"));
        assert!(output.contains(reason), "{args}: {output}");
    }
}

#[test]
fn ctrl_c_leaves_no_processes_behind() {
    let dir = empty_dir("signal");
    let pids = dir.join("pids");
    let node = shell_node(r#"*) sleep 100 ;;"#);
    write_script(
        &dir.join("node"),
        &format!("echo $$ >> '{}'\n{node}", pids.display()),
    );
    let mut command = testbed(&dir, "torture -w kafka --bin ./node");
    let child = command
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    let nodes = || fs::read_to_string(&pids).unwrap_or_default();
    let started = Instant::now();
    while nodes().lines().count() < 8 {
        assert!(started.elapsed() < Duration::from_secs(60));
        std::thread::sleep(Duration::from_millis(20));
    }
    let pid = child.id().to_string();
    let kill = Command::new("kill").args(["-INT", &pid]).status();
    assert!(kill.unwrap().success());
    let output = child.wait_with_output().unwrap();
    assert_eq!(output.status.code(), Some(1));
    text(&output.stderr).assert_contains("interrupted by signal 2");
    nodes().lines().for_each(processes::wait_for_exit);
}
