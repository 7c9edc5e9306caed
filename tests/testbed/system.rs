//! Signals, process groups, terminals and stderr.

use std::collections::BTreeSet;
use std::io::{Write, read_to_string};
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::process::{ChildStdout, Stdio};

use crate::terminal::run_on_terminal;
use crate::*;

#[path = "../../src/testbed/nodes/group.rs"]
#[allow(dead_code)] // The testbed uses all of it.
mod group;
#[path = "../../src/testbed/nodes/guard.rs"]
mod guard;
use group::Group;

/// Terminates a run once its nodes are up. Returns it with their process IDs.
fn terminate_run(name: &str) -> (Exited, String) {
    let dir = empty_dir(name);
    let (file, hubcast) = (dir.join("pids"), quote(env!("CARGO_BIN_EXE_hubcast")));
    // The node outlasts its input, so only the testbed can stop it.
    let script = format!("echo $$ >>{}; {hubcast}; exec sleep 600", quote(&file));
    write_script(&dir.join("node"), &script);
    let child = spawn_with_pipes(testbed(&dir, "efficient --node-count 3 --bin ./node"));

    let pids = || fs::read_to_string(&file).unwrap_or_default();
    wait_until(|| pids().lines().count() == 3);

    send_signal("-TERM", child.id());
    (wait(child).with_signal(15), pids())
}

#[test]
fn a_signal_ends_the_run_and_all_its_nodes() {
    let (exited, pids) = terminate_run("signal");
    exited.printed().assert_lacks("FAIL");
    pids.lines().for_each(wait_for_exit);
}

/// Signals `challenges` once its nodes are up. Returns it with the IDs of its runs and their nodes.
fn signal_challenges(name: &str, signal: &str) -> (Exited, String) {
    let dir = empty_dir(name);
    // The node ignores EOF, so only the testbed can stop it.
    let script = "echo $$ $PPID >pids.new\nmv pids.new pids\nexec sleep 600";
    write_script(&dir.join("node"), script);
    let args = "challenges --only 1,3a,3b --jobs 2 --bin ./node";
    let parent = spawn_with_pipes(testbed(&dir, args));

    let files =
        ["1", "3a"].map(|id| dir.join(format!("target/runs/challenges/{id}/node-files/pids")));
    wait_until(|| files.iter().all(|file| file.exists()));
    let pids = files.map(|file| fs::read_to_string(file).unwrap());

    send_signal(signal, parent.id());
    (wait(parent), pids.concat())
}

#[test]
fn interrupting_challenges_prints_no_rows_and_leaves_no_node() {
    let (exited, pids) = signal_challenges("signal-challenges", "-INT");
    pids.split_whitespace().for_each(wait_for_exit);

    let stdout = exited.with_signal(2).stdout;
    assert_eq!(
        stdout.lines().count(),
        2,
        "not only the node and a header:\n{stdout}"
    );
}

#[test]
fn no_node_outlives_a_killed_challenges_run() {
    let (_, pids) = signal_challenges("killed-challenges", "-KILL");
    pids.split_whitespace().for_each(wait_for_exit);
}

/// What the testbed gets done before its watchdog ends it, 350 ms after a signal.
mod run_alone {
    use super::*;

    #[test]
    #[ignore = "needs an idle machine: ./run.sh test-long"]
    fn a_terminated_run_names_the_signal_and_outlives_its_nodes() {
        let (exited, pids) = terminate_run("named-signal");
        exited.stderr.assert_contains("interrupted by signal 15");
        for pid in pids.lines() {
            assert!(!try_signal("-0", pid), "node process {pid} should be gone");
        }
    }

    #[test]
    #[ignore = "needs an idle machine: ./run.sh test-long"]
    fn interrupted_challenges_are_named_and_end_before_the_command() {
        let (exited, pids) = signal_challenges("named-challenges", "-INT");
        assert!(pids.split_whitespace().all(has_exited), "running: {pids}");

        let message = "testbed: interrupted by signal 2 in challenges 1, 3a\n";
        assert_eq!(exited.stderr, message);
    }

    #[test]
    #[ignore = "needs an idle machine: ./run.sh test-long"]
    fn the_watchdog_names_the_signal() {
        let stderr = signal_stuck_report("watchdog", "-TERM");
        assert_eq!(stderr, "testbed: interrupted by signal 15\n");
    }
}

/// Starts a process group whose leader has exited, leaving a child that sleeps and then writes a
/// word to the returned stdout.
fn start_group_without_leader(seconds: u32) -> (Group, ChildStdout) {
    let script = format!("(sleep {seconds}; echo alive) 2>&- & exit 7");
    let mut command = shell(&script, "sh");
    let mut group = Group::start(command.stdout(Stdio::piped()).stderr(Stdio::piped())).unwrap();
    let (_, Some(stdout), Some(stderr)) = group.pipes() else {
        panic!("stdout and stderr should be piped");
    };
    // Only the leader holds this pipe, so it closes when the leader exits.
    assert_eq!(read_to_string(stderr).unwrap(), "");
    (group, stdout)
}

#[test]
fn a_group_is_killed_before_its_exited_leader_is_reaped() {
    let (mut group, stdout) = start_group_without_leader(30);
    let status = group.end().unwrap();
    assert_eq!(status.code(), Some(7), "expected the leader's status");
    let printed = read_to_string(stdout).unwrap();
    assert_eq!(printed, "", "the child should be killed before it prints");
    assert_eq!(group.end().unwrap(), status, "the status should not change");
}

#[test]
fn a_group_is_not_signalled_after_its_leader_is_reaped() {
    let (mut group, stdout) = start_group_without_leader(1);
    while group.exit_status().unwrap().is_none() {
        std::thread::yield_now();
    }
    assert_eq!(group.end().unwrap().code(), Some(7));
    drop(group);
    assert_eq!(read_to_string(stdout).unwrap(), "alive\n");
}

#[test]
fn progress_and_colours_appear_only_on_terminals_that_support_them() {
    let dir = empty_dir("terminal");
    let args = "efficient --virtual --time-limit 1 --node-count 2 --bin hubcast";
    let run = || testbed(&dir, args);
    let story = "nodes 2\n0 lose n1 n0\n0 broadcast n1 11";
    let trace = || trace_story(&dir, story, "--bin hubcast");
    let rendered = run_on_terminal(run(), "xterm");
    rendered.assert_contains("\rstarting [");
    rendered.assert_contains("PASS");

    // Only a drop has a colour. Green and blue are too faint on common themes.
    let rows = run_on_terminal(trace(), "xterm");
    let codes = rows
        .split("\x1b[")
        .skip(1)
        .flat_map(|it| it.split('m').next());
    assert_eq!(BTreeSet::from_iter(codes), ["0", "1", "31"].into());

    for command in [run(), trace()] {
        run_on_terminal(command, "dumb").assert_lacks("\x1b");
    }
    let stderr = run_command(0, run()).stderr;
    assert_eq!(stderr, "", "a pipe should get no progress line");
}

#[test]
fn log_stderr_prefixes_each_line_with_its_node() {
    let args = "workload echo --node-count 2 --time-limit 1 --quiet 0";
    let stderr = run(0, "log-stderr", &format!("{args} --log-stderr")).stderr;
    stderr.assert_contains_all(&["n0: level=info event=init", "n1: level=info event=init"]);
    stderr.assert_each_line(|line| line.starts_with("n0: ") || line.starts_with("n1: "));
    assert_eq!(run(0, "log-stderr", args).stderr, "");
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn an_unread_stderr_blocks_no_node_and_hides_no_crash() {
    const LINES: usize = 20_000;
    let flood = format!("yes $(printf %01000d 0) | head -n {LINES} >&2");
    let script = shell_node(&format!("*) {flood}; echo 'it broke' >&2; exit 3 ;;"));
    let (node, dir) = (write_node("unread", &script), empty_dir("unread-stderr"));
    let args = format!("test -w echo --node-count 1 --log-stderr --bin {node}");
    let mut command = testbed(&dir, &args);
    command.stdout(Stdio::null()).stderr(Stdio::piped());
    let mut process = Group::start(&mut command).unwrap();

    let run = dir.join("target/runs/test-echo");
    wait_until(|| run.join("results.json").exists());
    let stderr = read_to_string(process.pipes().2.unwrap()).unwrap();

    let shown = stderr.lines().filter(|it| it.starts_with("n0: ")).count();
    let notes = stderr.lines().filter(|it| it.ends_with("node-logs]"));
    let count = |note: &str| note[1..].split(' ').next()?.parse::<usize>().ok();
    let omitted: usize = notes.filter_map(count).sum();
    assert!(omitted > 0, "the queue should be bounded");
    assert_eq!(shown + omitted, LINES + 1);
    stderr.assert_contains_all(&["status: 3", "\n  it broke\n"]);
    read("unread-stderr/target/runs/test-echo/results.json").assert_contains("it broke");
}

#[test]
fn a_non_blocking_stream_loses_nothing() {
    let args = "test -w echo --virtual --time-limit 1 --rate 9000 --log-net-send";
    let (ours, theirs) = UnixStream::pair().unwrap();
    theirs.set_nonblocking(true).unwrap();
    // The socket is full before the testbed starts.
    while (&theirs).write(&[b'\n'; 999]).is_ok() {}

    let dir = empty_dir("non-blocking");
    let mut command = testbed(&dir, args);
    command.stdout(OwnedFd::from(theirs.try_clone().unwrap()));
    let _process = Group::start(command.stderr(OwnedFd::from(theirs))).unwrap();
    drop(command);
    std::thread::sleep(std::time::Duration::from_millis(500));

    let expected = run(0, "blocking", args).printed();
    let printed = read_to_string(ours).unwrap();
    assert_eq!(printed.trim_start().len(), expected.len());
}

#[test]
fn log_net_send_and_log_net_recv_show_each_message_on_stderr() {
    let args = "test -w unique-ids --virtual --node-count 1 --time-limit 2";
    let shown = |options: &str| run(0, "log-net", &format!("{args} {options}")).stderr;
    let (sent, received) = (shown("--log-net-send"), shown("--log-net-recv"));
    let messages = read("log-net/target/runs/test-unique-ids/messages.jsonl");
    let requests = |text: &str| text.matches(r#""type":"generate""#).count();
    for (shown, event) in [(&sent, " send {"), (&received, " recv {")] {
        assert_eq!(requests(shown), requests(&messages));
        shown.assert_contains(r#""src":"n0","dest":"c0","body":{"type":"generate_ok""#);
        shown.assert_each_line(|line| line.starts_with("net: t=") && line.contains(event));
    }
    let both = shown("--log-net-send --log-net-recv");
    assert_eq!(both.len(), sent.len() + received.len());
    assert_eq!(shown(""), "");
}

#[test]
fn a_signal_ends_the_testbed_while_it_writes_the_report() {
    signal_stuck_report("stuck-report", "-INT").assert_lacks("FAIL");
}

/// Signals a testbed that only its watchdog can end, and returns its stderr.
fn signal_stuck_report(name: &str, signal: &str) -> String {
    // Nobody reads this FIFO, so writing the report under its temporary name never finishes.
    let block = "mkfifo ../report.html.hubcast-part";
    let node = write_node(name, &format!("{block}\n{}", echo_node()));
    let dir = empty_dir(name);
    let mut command = testbed(&dir, &format!("{TEST_ECHO} --bin {node}"));
    command.stdout(Stdio::null()).stderr(Stdio::piped());
    let mut process = Group::start(&mut command).unwrap();
    wait_until(|| dir.join("target/runs/test-echo/results.json").exists());
    send_signal(signal, process.id());
    wait_until(|| process.exit_status().unwrap().is_some());
    assert_eq!(
        process.end().unwrap().code(),
        None,
        "it should die of the signal"
    );
    read_to_string(process.pipes().2.unwrap()).unwrap()
}
