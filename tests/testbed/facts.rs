//! A screen gives the facts that the run has, in each command where they apply.

use crate::*;

/// Runs a shell node with these `cases`, and returns the screen with each sentence on one line.
fn run_node(status: i32, name: &str, cases: &str, args: &str) -> String {
    let dir = empty_dir(name);
    write_script(&dir.join("node"), &shell_node(cases));
    let command = testbed(&dir, &format!("{args} --bin ./node"));
    run_command(status, command).stdout.unwrapped()
}

#[test]
fn silent_nodes_without_a_topology_are_told_where_their_peers_are() {
    let counter = r#"*'"add"'*) body='"type":"add_ok"' ;;
        *) body='"type":"read_ok","value":0' ;;"#;
    let story = empty_dir("silent-story").join("my.story");
    fs::write(&story, "nodes 2\nexpect all\n0 add n1 1\n1000 end\n").unwrap();

    for args in [
        // With this seed, the first request is an add. A slow node may get no other.
        "test -w g-counter --node-count 2 --rate 20 --time-limit 1 --quiet 0 --seed 2",
        &format!("trace {}", quote(story)),
    ] {
        run_node(1, "silent-counter", counter, args).assert_contains("node_ids");
    }
}

#[test]
fn a_dead_nodes_last_line_is_in_the_results_after_a_long_log() {
    let dies = "*) for line in 1 2 3 4 5 6 7 8 9; do echo $line $(seq 100 130) >&2; done
        echo giving up >&2; exit 1 ;;";
    run_node(1, "last-line", dies, "test -w echo --node-count 1");
    read("last-line/target/runs/test-echo/results.json").assert_contains("giving up");
}

#[test]
fn a_program_without_bin_gets_the_hint_wherever_it_stands() {
    let dir = empty_dir("no-bin");
    write_script(&dir.join("3b.sh"), "");
    for args in [
        "partition --virtual 3b.sh",
        "efficient --verbose star",
        "challenges --verbose 3b.sh",
        "torture --verbose 3b.sh",
    ] {
        let hint = format!("--bin {}", args.rsplit(' ').next().unwrap());
        run_command(2, testbed(&dir, args))
            .stderr
            .unwrapped()
            .assert_contains(&hint);
    }

    let stderr = run_command(2, testbed(&dir, "efficient --maelstrom 3b.sh")).stderr;
    stderr.assert_contains("MAELSTROM=3b.sh");
}

#[test]
fn an_option_that_only_test_takes_leads_there() {
    let error = |args| run(2, "fixed-settings", args).stderr.unwrapped();
    for args in [
        "challenges 3c --time-limit 5",
        "challenges --rate=5",
        "torture --latency 5",
    ] {
        error(args).assert_contains("testbed test");
    }
    error("challenges --no-such-option").assert_lacks("testbed test");
}

#[test]
fn a_jar_is_told_that_it_needs_a_start_script() {
    let dir = empty_dir("jar");
    fs::write(dir.join("plain.jar"), "PK\x03\x04\0").unwrap();
    write_program(&dir.join("executable.jar"), "PK\x03\x04\0");

    for name in ["plain.jar", "executable.jar"] {
        let command = testbed(&dir, &format!("test -w echo --bin ./{name}"));
        let printed = output(command).printed().unwrapped();
        printed.assert_contains("java -jar");
        printed.assert_lacks("chmod");
        printed.assert_lacks("#!");
    }
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn every_node_with_a_timeout_is_named() {
    // n0 ignores its second and third request, and n1 only its fourth.
    let echo = r#"*) count=$((count + 1))
        case $node$count in n02 | n03 | n14) continue ;; esac
        echo=${line##*\"echo\":\"}; body="\"type\":\"echo_ok\",\"echo\":\"${echo%%\"*}\"" ;;"#;
    let args = "test -w echo --node-count 2 --rate 4 --time-limit 9";
    let screen = run_node(0, "two-time-out", echo, args);
    screen.after("warning:").assert_contains_all(&["n0", "n1"]);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn only_a_body_that_stops_maelstrom_is_said_to() {
    for (body, stops) in [("null", false), ("[]", false), ("7", true)] {
        let cases = format!(r#"*) echo '{{"src":"n0","dest":"c0","body":{body}}}'; continue ;;"#);
        for (args, is_aborted) in [(TEST_ECHO, false), ("challenges 1", true)] {
            let screen = run_node(1, "odd-body", &cases, args);
            assert_eq!(screen.contains("stop reading"), stops, "{screen}");
            assert_eq!(screen.contains("aborted"), is_aborted, "{screen}");
        }
    }
}

#[test]
fn a_story_has_the_same_warnings_on_the_screen_and_in_its_results() {
    let dir = empty_dir("story-warnings");
    let port = include_str!("../../src/lesson/stories/port.story");
    run_command(0, trace_story(&dir, port, "--bin star"));
    read("story-warnings/target/runs/trace/results.json").assert_lacks("retransmitting");

    let survives = r#"*) printf "thread 'a' panicked at a.rs:3:5:\noops\n" >&2
        body='"type":"read_ok","value":0' ;;"#;
    write_script(&dir.join("node"), &shell_node(survives));
    let story = "workload g-counter\nnodes 1\n0 read n0\n100 end\n";
    let screen = run_command(0, trace_story(&dir, story, "--bin ./node")).stdout;
    screen.assert_contains("warning: n0 logged");
    read("story-warnings/target/runs/trace/results.json").assert_contains("n0 logged");
}

#[test]
fn trace_suggests_no_run_that_it_cannot_trace() {
    let dir = empty_dir("untraceable");
    write_script(&dir.join("node"), &shell_node("*) exit 1 ;;"));
    run_command(1, testbed(&dir, "test -w broadcast --bin ./node"));
    let screen = run_command(0, testbed(&dir, "trace --bin hubcast")).stdout;
    screen.assert_lacks("your latest run");
}

#[test]
fn a_few_cas_requests_may_all_fail_by_chance() {
    let test = |seed| format!("test -w lin-kv --virtual --time-limit 5 --seed {seed}");
    let screens = (1..20).map(|seed| output(testbed(&empty_dir("few-cas"), &test(seed))));
    let mut failures = screens.map(|it| it.stdout.unwrapped());
    let failure = failures.find(|it| it.contains("no cas succeeded"));
    failure.unwrap().assert_contains("raise --time-limit");
}

#[test]
fn an_unsupported_cas_is_not_put_down_to_chance() {
    let cases = r#"*'"cas"'*) body='"type":"error","code":10' ;;
        *'"write"'*) body='"type":"write_ok"' ;;
        *) body='"type":"error","code":20' ;;"#;
    let args = "test -w lin-kv --node-count 1 --concurrency 2 --rate 10 --time-limit 3";
    let screen = run_node(1, "unsupported-cas", cases, args);
    screen.assert_contains("no cas succeeded");
    screen.assert_lacks("by chance");
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn an_init_ok_to_a_peer_is_mentioned_even_without_in_reply_to() {
    let node =
        r#"read -r line; echo '{"src":"n0","dest":"n0","body":{"type":"init_ok"}}'; cat >&2"#;
    let screen = run_script(1, "peer-ok", node, "test -w echo --node-count 1").printed();
    screen.unwrapped().assert_contains("sent its init_ok to n0");
}
