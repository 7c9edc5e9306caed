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
        assert!(
            !printed.contains("chmod") && !printed.contains("#!"),
            "{printed}"
        );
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
    let (_, warnings) = screen.split_once("warning:").unwrap();
    warnings.assert_contains_all(&["n0", "n1"]);
}
