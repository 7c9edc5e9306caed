//! How the testbed records its own actions, and how much memory reading a recording takes.

use crate::*;

/// Runs a `g-set` node that runs the shell command `bug` before it acknowledges its first `add`.
/// Returns the `stop-reading` event, and the run's trace on one line.
fn stop_reading(name: &str, bug: &str) -> (String, String) {
    let node = shell_node(&format!(
        r#"*'"add"'*) [ "$done" ] || {{ done=1; {bug}; }}; body='"type":"add_ok"' ;;
        *) body='"type":"read_ok","value":[]' ;;"#
    ));
    // With this seed, the first request is an add. A slow node may get no other.
    let args = "test -w g-set --node-count 1 --time-limit 1 --rate 20 --quiet 0 --seed 2";
    run_script(1, name, &node, args);

    let messages = read(&format!("{name}/target/runs/test-g-set/messages.jsonl"));
    let event = messages.lines().find(|line| line.contains("stop-reading"));
    let trace = run_command(0, testbed(&dir(name), "trace target/runs/test-g-set")).stdout;
    messages.assert_contains("stop-reading");
    (event.unwrap().into(), trace.unwrapped())
}

#[test]
fn records_the_line_that_got_a_node_ignored() {
    let (event, trace) = stop_reading("unread-malformed", "echo oops");
    event.assert_contains(r#""node":0,"why":"malformed","line":"oops""#);
    trace.assert_contains("the testbed ignored n0's output");
    trace.assert_contains("n0 wrote a malformed line");
    trace.assert_contains("the offending line was: oops");
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn records_the_late_reply_that_got_a_node_ignored() {
    let (event, trace) = stop_reading("unread-late", "sleep 5.5");
    event.assert_contains(r#""node":0,"why":"late-reply""#);
    trace.assert_contains("the testbed ignored n0's output");
    trace.assert_contains("n0 replied to c0's add ");
    trace.assert_contains("when the client had given up");
}

#[test]
fn a_kafka_trace_counts_replaced_clients() {
    let args = "test -w kafka --virtual --node-count 2 --rate 1 --time-limit 30 --seed 1";
    run(0, "replaced", args);
    let history = read("replaced/target/runs/test-kafka/history.jsonl");
    let count = history.matches(r#""event":"info","op":"crash""#).count();
    let trace = run_command(0, testbed(&dir("replaced"), "trace target/runs/test-kafka")).stdout;
    trace.assert_contains(&format!("replaced {count} client"));
}

/// Writes a run in which n0 gets `count` values and gossips its full state to n1 after each one.
fn write_full_state_run(dir: &Path, count: usize) {
    let (mut messages, mut history, mut state) = (Vec::new(), Vec::new(), String::new());
    let mut send = |t: usize, id: usize, src: &str, dest: &str, body: &str| {
        let message = format!(r#"{{"src":"{src}","dest":"{dest}","body":{{{body}}}}}"#);
        messages.push(format!(
            r#"{{"t":{t},"event":"send","id":{id},"message":{message}}}"#
        ));
        messages.push(format!(r#"{{"t":{t},"event":"recv","id":{id}}}"#));
    };
    send(0, 0, "c0", "n0", r#""type":"init","node_ids":["n0","n1"]"#);
    for value in 1..=count {
        state += &format!(",{value}");
        let broadcast = format!(r#""type":"broadcast","message":{value}"#);
        send(value, 2 * value, "c0", "n0", &broadcast);
        let gossip = format!(r#""type":"gossip","values":[{}]"#, &state[1..]);
        send(value, 2 * value + 1, "n0", "n1", &gossip);
        for event in ["invoke", "ok"] {
            let operation = format!(r#""event":"{event}","op":"broadcast","value":{value}"#);
            history.push(format!(r#"{{"t":{value},"client":"c0",{operation}}}"#));
        }
    }
    fs::write(dir.join("messages.jsonl"), messages.join("\n") + "\n").unwrap();
    fs::write(dir.join("history.jsonl"), history.join("\n") + "\n").unwrap();
}

/// Traces a value in a [full-state run](write_full_state_run), with at most `kib` KiB of heap.
fn trace_full_state(count: usize, kib: usize) {
    if !skip::require_linux("a ulimit -d that covers the heap") {
        return;
    }
    let dir = empty_dir(&format!("full-state-{count}"));
    write_full_state_run(&dir, count);

    let script = format!("ulimit -d {kib}; exec \"$0\" trace . 7");
    let mut command = shell(&script, env!("CARGO_BIN_EXE_testbed"));
    let trace = run_command(0, command.current_dir(&dir)).stdout;
    trace.assert_contains("n1 receives it from n0");
}

#[test]
fn tracing_full_state_gossip_finds_the_first_delivery() {
    trace_full_state(100, 30_000);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn tracing_full_state_gossip_uses_under_8_bytes_per_value() {
    // The messages hold 4.5 million values in all.
    trace_full_state(3000, 30_000);
}
