//! The stories of `torture`, mostly with real processes on the real clock.

use crate::*;

/// An empty directory whose name no test of another command has.
fn own_dir(name: &str) -> PathBuf {
    empty_dir(&format!("torture-{name}"))
}

/// Runs the testbed in `dir`, checks its exit status, and returns stdout followed by stderr.
fn run(status: i32, dir: &Path, args: &str) -> String {
    run_command(status, testbed(dir, args)).printed()
}

/// Tortures a shell script as the node for a workload.
fn torture_script(status: i32, name: &str, workload: &str, script: &str) -> String {
    let dir = own_dir(name);
    write_script(&dir.join("node"), script);
    run(status, &dir, &format!("torture -w {workload} --bin ./node"))
}

/// Returns the command that traces a story on this program, given as its text.
fn trace_program(name: &str, story: &str, program: &str) -> Command {
    let dir = own_dir(name);
    write_program(&dir.join("node"), program);
    trace_story(&dir, story, "--bin ./node")
}

/// The last paragraph, on one line.
fn verdict(output: &str) -> String {
    output.rsplit("\n\n").next().unwrap().unwrapped()
}

#[test]
fn a_node_that_never_retries_fails_with_a_replayable_story() {
    let dir = own_dir("flood");
    let output = run(1, &dir, "torture -w broadcast --bin flood");
    verdict(&output).assert_starts_with("FAIL: in 'away' (partition), ");
    verdict(&output).assert_contains("in 8 of 8 replays. rerun: ");
    text::assert_verdict_in_view(&output, 50);
    let (before_replays, _) = output.split_once("Replaying").unwrap();
    before_replays.assert_contains_all(&["'away' failed: ", "rerun: "]);

    let verbose = run(1, &dir, "torture -w broadcast --bin flood --verbose");
    for part in [
        ", with 60 s of silence",
        "  stream   no fault          ok\n",
        "  expect all\n",
    ] {
        verbose.assert_contains(part);
        output.assert_lacks(part);
    }
    output.assert_each_line(|line| line.chars().count() <= 80 || line.contains(" --bin "));
    let trace = "trace target/runs/torture/broadcast/away.story --bin flood";
    output.assert_contains(trace);
    run(1, &dir, trace).assert_contains("\nFAIL: ");
}

#[test]
fn the_star_is_the_default_and_passes() {
    let dir = own_dir("sound");
    let output = run(0, &dir, "torture");
    output.assert_contains("\nPASS: 7 stories did not break star\n");
}

/// A log whose nodes share their files. `on_send` and `on_poll` run only in the story 'one'.
fn log_script(on_send: &str, on_poll: &str) -> String {
    let cases = r#"*'"hello"'*) continue ;;
        *'"send"'*)
            msg=${line##*\"msg\":}; msg=${msg%%[,\}]*}
            body="\"type\":\"send_ok\",\"offset\":$msg"
            case $PWD in *-one/node-files) ON_SEND ;; esac
            echo "[$msg,$msg]" >> log ;;
        *'"poll"'*)
            from=$(echo "$line" | sed -n 's/.*"0":\([0-9]*\).*/\1/p')
            case $PWD in *-one/node-files) ON_POLL ;; esac
            log=$(sort log | awk -F'[],]' "\$2 >= ${from:-0}" | paste -sd, -)
            body="\"type\":\"poll_ok\",\"msgs\":{\"0\":[$log]}" ;;
        *'"commit_offsets"'*)
            echo "$line" | grep -o '"0":[0-9]*' > committed
            body='"type":"commit_offsets_ok"' ;;
        *) body="\"type\":\"list_committed_offsets_ok\",\"offsets\":{$(cat committed)}" ;;"#;
    let cases = cases.replace("ON_SEND", on_send);
    let node = shell_node(&cases.replace("ON_POLL", on_poll));
    format!("born=$(date +%s)\ntouch committed\n{node}")
}

/// The verdict on a [`log_script`].
fn torture_log(status: i32, name: &str, on_send: &str, on_poll: &str) -> String {
    let script = log_script(on_send, on_poll);
    verdict(&torture_script(status, name, "kafka", &script))
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_log_that_lists_an_offset_before_any_commit_gets_a_warning() {
    let script = format!("echo '\"0\":0' > committed\n{}", log_script(":", ":"));
    let output = torture_script(0, "lists-zero", "kafka", &script);
    output.unwrapped().assert_contains(
        "warning: in 'commit', n1 listed offset 0 of key 0 as committed, but no client had",
    );
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_correct_but_delayed_node_is_reported_as_late() {
    let sends_hello = r#"echo '{"src":"n1","dest":"n0","body":{"type":"hello"}}'"#;
    let hides_for_30_s = "[ $(($(date +%s) - born)) -ge 30 ] || from=99";
    let verdict = torture_log(1, "late", sends_hello, hides_for_30_s);
    verdict.assert_starts_with("LATE: in 'one' (no fault), ");
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn timeouts_too_short_for_the_latency_are_reported_as_slow() {
    // The node gives up if 15 calls to lin-kv take more than a second or two.
    let short_timeout = r#"began=$(date +%s)
        for call in 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15; do
            echo '{"src":"n1","dest":"lin-kv","body":{"type":"read","key":0,"msg_id":1}}'
            read -r reply
        done
        [ $(($(date +%s) - began)) -lt 2 ] || body='"type":"error","code":0'"#;
    let verdict = torture_log(0, "slow", short_timeout, ":");
    verdict.assert_starts_with("SLOW: in 'one' (no fault), ");
}

#[test]
fn a_crash_fails_the_simplest_story_and_prints_quoted_commands() {
    let dir = own_dir("crash");
    let node = shell_node("*) echo oops >&2; exit 3 ;;");
    write_script(&dir.join("my node"), &node);
    let mut command = testbed(&dir, "torture -w kafka --verbose --bin");
    let stdout = run_command(1, command.arg("./my node")).stdout;
    verdict(&stdout).assert_starts_with("FAIL: in 'one' (no fault), n1 aborted");
    stdout.assert_contains("oops");
    stdout.assert_contains("failed (aborted by a node)\n");
    stdout.assert_contains("one.story --bin './my node'\n");
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_node_that_rejects_everything_fails() {
    let node = shell_node(r#"*) body='"type":"error","code":11' ;;"#);
    let output = torture_script(1, "rejects", "kafka", &node);
    verdict(&output).assert_starts_with("FAIL: in 'one' (no fault), nothing was acknowledged");
}

#[test]
fn a_node_that_cannot_start_fails_without_evicting_a_run() {
    let dir = own_dir("no-start");
    write_script(&dir.join("node"), "exit 1");
    run_command(0, installed(&dir, "test -w echo --virtual --time-limit 1"));
    let store = || {
        let list = fs::read_to_string(dir.join("store/runs.js")).unwrap();
        (list, fs::read_link(dir.join("store/latest")).unwrap())
    };
    let before = store();
    let stdout = run_command(1, installed(&dir, "torture -w g-counter --bin ./node")).stdout;
    assert_eq!(verdict(&stdout), "FAIL: a node failed during setup");
    assert_eq!(store(), before);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_node_that_never_replies_to_init_fails() {
    let output = torture_script(1, "mute", "kafka", "exec sleep 100");
    output.assert_contains("did not reply to init");
    output.unwrapped().assert_contains("plays were repeated");
    output.assert_contains("-attempt-1");
    verdict(&output).assert_starts_with("FAIL: a story could not be played");
}

#[test]
fn rejects_incompatible_options() {
    let dir = own_dir("usage");
    for (args, reason) in [
        ("--bin flood", "needs -w broadcast"),
        ("-w echo --bin star", "needs -w broadcast"),
        ("-w broadcast --bin star --runs 5", "takes --runs"),
        ("-w broadcast --bin ./missing", "no node program"),
    ] {
        run(2, &dir, &format!("torture {args}")).assert_contains(reason);
    }
}

#[test]
fn ctrl_c_leaves_no_processes_behind() {
    interrupt_torture("signal").printed().assert_lacks("FAIL");
}

/// On a slow machine, the watchdog exits without waiting for its message.
mod run_alone {
    use super::*;

    #[test]
    #[ignore = "needs an idle machine: ./run.sh test-long"]
    fn ctrl_c_is_reported() {
        let stderr = interrupt_torture("reported-signal").stderr;
        stderr.assert_contains("interrupted by signal 2");
    }
}

/// Interrupts `torture`, and waits until its nodes are gone.
fn interrupt_torture(name: &str) -> processes::Exited {
    let dir = own_dir(name);
    let pids = dir.join("pids");
    let node = shell_node(r#"*) sleep 100 ;;"#);
    let script = format!("echo $$ >> {}\n{node}", quote(&pids));
    write_script(&dir.join("node"), &script);
    let child = spawn_with_pipes(testbed(&dir, "torture -w kafka --bin ./node"));
    let nodes = || fs::read_to_string(&pids).unwrap_or_default();
    wait_until(|| nodes().lines().count() >= 8);
    send_signal("-INT", child.id());

    let exited = wait(child).with_signal(2);
    nodes().lines().for_each(wait_for_exit);
    exited
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_loss_that_no_replay_repeats_is_not_called_late() {
    let sends_hello = r#"echo '{"src":"n1","dest":"n0","body":{"type":"hello"}}'"#;
    let hides_once = "case $PWD in */running-*) from=99 ;; esac";
    let verdict = torture_log(1, "lost-once", sends_hello, hides_once);
    verdict.assert_starts_with("FAIL: in 'one' (no fault), ");
}

#[test]
fn a_crash_during_setup_is_not_retried() {
    let node = shell_node("*) exit 1 ;;");
    let script = format!("mkdir ../crashed 2>/dev/null && exit 1\n{node}");
    let output = torture_script(1, "crashes-once", "kafka", &script);
    assert_eq!(verdict(&output), "FAIL: a node failed during setup");
}

/// Tortures a counter whose nodes share a file. `on_read` runs before each read's reply.
fn torture_counter(status: i32, name: &str, on_read: &str) -> String {
    let cases = r#"*'"add"'*)
            delta=${line##*\"delta\":}; echo "${delta%%[,\}]*} +" >> sum
            body='"type":"add_ok"' ;;
        *) sum=$(($(cat sum) 0)); ON_READ
            body="\"type\":\"read_ok\",\"value\":$sum" ;;"#;
    let node = shell_node(&cases.replace("ON_READ", on_read));
    torture_script(status, name, "g-counter", &node)
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_counter_that_refreshes_only_once_fails() {
    let output = torture_counter(1, "refreshes-once", "sum=${first:=$sum}");
    verdict(&output).assert_starts_with("FAIL: in 'between'");
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_timeout_of_the_read_between_two_adds_is_only_a_warning() {
    let output = torture_counter(
        0,
        "skips-a-read",
        "case $PWD$sum in *-between/node-files1) continue ;; esac",
    );
    output.unwrapped().assert_contains("warning: in 'between'");
}

/// A counter that sends a node's one increment to each peer until it replies. Retries count too.
const COUNTS_RETRIES: &str = r#"*'"bump_ok"'*) touch "acked-$node-$client"; continue ;;
    *'"bump"'*) by=${line##*\"by\":}; sum=$((sum + ${by%%[!0-9]*})); body='"type":"bump_ok"' ;;
    *'"add"'*) by=${line##*\"delta\":}; by=${by%%[!0-9]*}; sum=$((sum + by))
        body='"type":"add_ok"'
        for peer in n0 n1 n2; do
            until [ $peer = $node ] || [ -e "acked-$node-$peer" ]; do
                echo '{"src":"'$node'","dest":"'$peer'","body":{"type":"bump","by":'$by',"msg_id":1}}'
                sleep 3
            done &
        done ;;
    *) body="\"type\":\"read_ok\",\"value\":${sum:-0}" ;;"#;

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_dropped_reply_fails_only_a_counter_that_counts_retries() {
    let story = include_str!("../../src/testbed/commands/torture/stories/counter/reply.story");
    let start = |name, story, program| spawn_with_pipes(trace_program(name, story, program));

    let reversed = story.replace("cut n1 n2", "cut n2 n1");
    let buggy = format!("#!/bin/sh{}", shell_node(COUNTS_RETRIES));
    let totals = include_str!("../../src/lesson/programs/09-totals.py");
    let seq_kv = include_str!("../../src/lesson/programs/13-counter.py");

    let failing = start("reply-dropped", story, &buggy);
    let passing = [
        start("request-dropped", &reversed, &buggy),
        start("reply-totals", story, totals),
        start("reply-seq-kv", story, seq_kv),
    ];

    let stdout = wait(failing).with_status(1).stdout;
    stdout.assert_contains_all(&["bump_ok  (DROPPED", "read_ok value=23"]);
    for child in passing {
        wait(child).with_status(0);
    }
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_counter_that_counts_equal_increments_once_fails() {
    let program = include_str!("../../src/lesson/programs/09-set.py");
    let story = include_str!("../../src/testbed/commands/torture/stories/counter/after.story");
    let exited = run_command(1, trace_program("equal-increments", story, program));
    exited.printed().assert_contains("instead of 767");
}

/// The correct nodes in `support/gallery.py`.
const DESIGNS: [&str; 7] = [
    "errors", "forever", "batches", "turns", "leader", "pulls", "asks",
];

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_correct_node_of_each_design_passes_the_stories_with_faults() {
    if !require("python3") {
        return;
    }

    std::thread::scope(|scope| {
        for design in DESIGNS {
            for workload in ["broadcast", "counter"] {
                scope.spawn(move || play_stories_with_faults(design, workload));
            }
        }
    });
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_design_that_never_retransmits_fails_or_gets_a_warning() {
    if !require("python3") {
        return;
    }

    std::thread::scope(|scope| {
        for (design, workload, status, expected) in [
            ("forever", "counter", 0, "warning: final reads differ"),
            ("forever", "broadcast", 1, "n1 is missing"),
            ("pulls", "counter", 1, "instead of 55"),
        ] {
            scope.spawn(move || {
                let dir = own_dir(&format!("{design}-once-{workload}"));
                write_design(&dir.join("node"), &format!("{design} once"));
                let story = format!("src/testbed/commands/torture/stories/{workload}/deaf.story");
                let args = format!("trace {} --bin ./node", quote(root().join(story)));
                let output = run(status, &dir, &args).unwrapped();
                output.assert_contains(expected);
                output.assert_lacks("the sum of all increments");
            });
        }
    });
}

/// Writes a script that runs the gallery's node with these `args`.
fn write_design(path: &Path, args: &str) {
    let gallery = quote(root().join("tests/support/gallery.py"));
    let python = quote(find_python());
    write_script(path, &format!("exec {python} {gallery} {args}"));
}

fn play_stories_with_faults(design: &str, workload: &str) {
    let dir = own_dir(&format!("{design}-{workload}"));
    write_design(&dir.join(design), design);

    // Their only faults are cuts, as a unit test checks.
    let mut stories = files::list_visible(
        root()
            .join("src/testbed/commands/torture/stories")
            .join(workload),
    );
    stories.retain(|path| fs::read_to_string(path).unwrap().contains(" cut n"));
    assert!(stories.len() >= 3, "too few stories: {stories:?}");

    for story in stories {
        run(0, &dir, &format!("trace {} --bin ./{design}", quote(story)))
            .assert_lacks("final reads differ");
    }
}
