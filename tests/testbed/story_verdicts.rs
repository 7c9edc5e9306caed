//! A story passes only if the node ran, received only the story's requests, and was checked.

use std::path::{Path, PathBuf};

use crate::processes::{empty_dir, output, quote, shell_node, testbed, trace_story, write_script};
use crate::text::Text;

/// The exit status of `trace`, its output as one line, and its working directory.
struct TraceResult {
    status: Option<i32>,
    output: String,
    dir: PathBuf,
}

impl TraceResult {
    #[track_caller]
    fn assert(&self, status: i32, words: &str) {
        self.output.assert_contains(words);
        let output = &self.output;
        assert_eq!(self.status, Some(status), "wrong exit status:\n{output}");
    }

    /// Reads one of the run's files.
    fn read(&self, file: &str) -> String {
        std::fs::read_to_string(self.dir.join("target/runs/trace").join(file)).unwrap()
    }

    /// The types of the requests that a shell node received after `init`.
    fn requests(&self, node: &str) -> Vec<String> {
        let log = std::fs::read_to_string(self.dir.join(node)).unwrap();
        let kind = |line: &str| Some(line.split_once(r#""type":""#)?.1.split('"').next()?.into());
        log.lines().filter_map(kind).collect()
    }
}

/// Traces a story on hubcast, or on a shell node with these `case` branches.
fn trace(name: &str, story: &str, cases: Option<&str>) -> TraceResult {
    let exited = crate::processes::replay_if_stalled(|| {
        let dir = empty_dir(name);
        let args = match cases {
            Some(cases) => {
                write_node(&dir, cases);
                "--bin ./node"
            }
            None => "--bin hubcast",
        };
        output(trace_story(&dir, story, args))
    });
    TraceResult {
        status: exited.status,
        output: exited.printed().unwrapped(),
        dir: crate::processes::dir(name),
    }
}

/// Writes a node that logs its requests to a file named after the node.
fn write_node(dir: &Path, cases: &str) {
    let cases = format!(
        r#"*) printf '%s\n' "$line" >>{}/"$node"
        case $line in
        *'"topology"'*) body='"type":"topology_ok"' ;;
        {cases}
        esac ;;"#,
        quote(dir)
    );
    write_script(&dir.join("node"), &shell_node(&cases));
}

const ACCEPTS: &str = r#"*'"broadcast"'*) body='"type":"broadcast_ok"' ;;"#;
const READS_11: &str = r#"*) body='"type":"read_ok","messages":[11]' ;;"#;
const REJECTS: &str = r#"*) body='"type":"error","code":11' ;;"#;

#[test]
fn a_node_gets_only_scripted_requests_and_one_final_read() {
    let story = "nodes 2\nexpect all\n0 cut n1\n0 broadcast n0 11\n0 broadcast n0 11\n\
                 1200 heal\n1500 end";
    let traced = trace("requests", story, Some(&[ACCEPTS, READS_11].concat()));
    traced.assert(0, "warning: '0 cut n1' had no effect");
    let expected = ["topology", "broadcast", "broadcast", "read"];
    assert_eq!(traced.requests("n0"), expected);
    assert_eq!(traced.requests("n1"), ["topology", "read"]);
}

#[test]
fn clients_wait_until_a_restarted_node_is_ready() {
    for (node, steps) in [
        // The node's queue is full.
        (
            "star",
            "0 kill n1\n100 broadcast n0 11\n20000 start n1\n20001 broadcast n1 12",
        ),
        (
            "star",
            "0 kill n0\n100 broadcast n1 11\n1000 start n0\n1001 broadcast n0 12",
        ),
        // Flood needs its topology.
        ("flood", "0 kill n1\n1000 start n1\n1001 broadcast n1 12"),
        // The final read waits too.
        (
            "star",
            "0 kill n1\n0 broadcast n0 11\n900 start n1\n900 end",
        ),
        // The request outlasts a second kill.
        (
            "star",
            "0 kill n1\n5 start n1\n5 broadcast n1 11\n5 kill n1\n900 start n1",
        ),
    ] {
        let story = format!("nodes 3\nexpect all\n{steps}");
        let command = trace_story(&empty_dir("ready"), story, &format!("--bin {node}"));
        output(command)
            .with_status(0)
            .stdout
            .assert_lacks("warning");
    }
}

#[test]
fn a_node_that_rejects_everything_fails() {
    let story = "nodes 2\nexpect all\n0 broadcast n0 11\n100 end";
    trace("refuses", story, Some(REJECTS)).assert(1, "FAIL: nothing was acknowledged");
}

#[test]
fn a_log_gets_its_final_read_even_if_nothing_was_acknowledged() {
    let polls = r#"*'"poll"'*) body='"type":"poll_ok","msgs":{}' ;;"#;
    let cases = [polls, REJECTS].concat();
    let traced = trace("empty-log", "nodes 1\n0 send n0 11\n100 end", Some(&cases));
    assert_eq!(traced.requests("n0"), ["send", "poll"]);
}

#[test]
fn an_earlier_read_does_not_stand_in_for_the_final_one() {
    let story = "nodes 2\nexpect all\n0 broadcast n0 11\n0 read n1\n500 end";
    let once = r#"*) body='"type":"read_ok","messages":[11]'
        [ -n "$seen" ] && body='"type":"error","code":11'; seen=1 ;;"#;
    let traced = trace("final", story, Some(&[ACCEPTS, once].concat()));
    let verdict = r#"FAIL: the final read of n1 got the reply {"type":"error","code":11}"#;
    traced.assert(1, verdict);
}

#[test]
fn a_missing_value_that_two_clients_sent_is_named_once() {
    let story =
        "nodes 1\nexpect all\n0 broadcast n0 8\n0 broadcast n0 8\n0 broadcast n0 9\n100 end";
    let cases = [ACCEPTS, &READS_11.replace("11", "")].concat();
    trace("missing-twice", story, Some(&cases)).assert(1, "n0 is missing 8 and 9");
}

#[test]
fn the_checker_rejects_a_shared_offset_but_not_a_second_read() {
    let cases = r#"*'"send"'*) body='"type":"send_ok","offset":0' ;;
        *) body='"type":"poll_ok","msgs":{"0":[[0,11],[1,12]]}' ;;"#;
    let story = "nodes 2\nexpect all\n0 send n0 11\n0 send n1 12\n100 end";
    let traced = trace("offset", story, Some(cases));
    traced.assert(1, "offset 0 of key 0 was assigned twice");

    let story = "nodes 2\nexpect all\n0 send n0 11\n1000 read n0\n2000 read n0\n3000 end";
    let traced = trace("reads", story, Some(&cases.replace(",[1,12]", "")));
    traced.assert(0, "PASS");
    assert_eq!(traced.requests("n0"), ["send", "poll", "poll", "poll"]);
}

#[test]
fn an_oversized_offset_ends_a_story() {
    let cases = r#"*'"send"'*) body='"type":"send_ok","offset":18446744073709551615' ;;
        *) body='"type":"poll_ok","msgs":{"0":[[18446744073709551615,11]]}' ;;"#;
    let story = "nodes 1\nexpect all\n0 send n0 11\n100 end";
    let traced = trace("oversized", story, Some(cases));
    traced.assert(1, "FAIL: n0 returned offset 18446744073709551615");
}

#[test]
fn a_value_that_nobody_sent_fails_a_story() {
    let story = "nodes 1\nexpect all\n0 broadcast n0 11\n100 end";
    let cases = [ACCEPTS, &READS_11.replace("[11]", "[11,99]")].concat();
    let traced = trace("invented", story, Some(&cases));
    traced.assert(1, "FAIL: ");
    traced.assert(1, "99");
}

#[test]
fn a_wrong_reply_is_reported_whatever_else_the_story_does() {
    let invents = [ACCEPTS, &READS_11.replace("[11]", "[99]")].concat();
    let story = "nodes 1\nexpect all\n0 read n0\n100 end";
    let traced = trace("no-write", story, Some(&invents));
    traced.assert(1, "nothing to check");
    traced.output.after("FAIL: ").assert_contains("99");

    let invents = r#"*'"send"'*) body="\"type\":\"send_ok\",\"offset\":${next-0}"; next=1 ;;
        *) body='"type":"poll_ok","msgs":{"0":[[0,11],[1,11],[2,999]]}' ;;"#;
    let story = "nodes 1\nexpect all\n0 send n0 11\n50 send n0 11\n100 end";
    let traced = trace("sent-twice", story, Some(invents));
    traced.assert(1, "warning: offsets were not checked");
    traced.output.after("FAIL: ").assert_contains("999");
}

#[test]
fn a_story_that_a_node_aborts_fails_even_without_expectations() {
    let traced = trace("aborts", "nodes 1\n0 broadcast n0 11", Some("*) exit 3 ;;"));
    traced.assert(1, "FAIL: n0 aborted the story");
}

#[test]
fn a_transcribed_story_leaves_its_verdict_in_the_results() {
    let story = "nodes 2\nexpect all\n0 cut n1\n0 broadcast n1 11\n500 end";
    let traced = trace("transcribed", story, None);
    traced.assert(1, "FAIL: ");

    let (results, log) = (traced.read("results.json"), traced.read("jepsen.log"));
    results.assert_contains(r#""verdict":"FAIL""#);
    log.assert_contains("\nFAIL: n0 is missing 11\n");
}

#[test]
fn a_request_that_hangs_without_a_fault_fails_a_story() {
    let story = "nodes 1\nexpect all\n0 broadcast n0 11\n1100 broadcast n0 12\n6500 end";
    let cases = [r#"*'"message":12'*) continue ;;"#, ACCEPTS, READS_11].concat();
    let words = "FAIL: n0 did not reply within 5 s to the broadcast at 1.";
    trace("hanging-request", story, Some(&cases)).assert(1, words);
}

#[test]
fn the_verdict_and_its_evidence_put_a_hung_write_before_a_read() {
    let story = "nodes 1\nexpect all\n0 broadcast n0 11\n0 read n0\n100 broadcast n0 12\n5500 end";
    let hangs = r#"*'"message":12'*) continue ;;
        *'"read"'*) [ "$was_read" ] || { was_read=1; continue; }
            body='"type":"read_ok","messages":[11]' ;;"#;

    let traced = trace("two-hangs", story, Some(&[hangs, ACCEPTS].concat()));
    traced.assert(1, "FAIL: n0 did not reply within 5 s to the broadcast");
    traced.assert(1, "message=12 (no reply)");
}

/// Sends n1 a message for each write, to which n1 replies.
const GREETS: &str = r#"*'"hello_ok"'*) continue ;;
    *'"hello"'*) echo '{"src":"n1","dest":"n0","body":{"type":"hello_ok"}}'; continue ;;
    *'"broadcast"'* | *'"txn"'*) echo '{"src":"n0","dest":"n1","body":{"type":"hello"}}' ;;
    esac; case $line in *'"topology"'*) ;;"#;

#[test]
fn a_drop_or_a_delay_excuses_a_timeout_but_a_duplicate_does_not() {
    let hangs = r#"*'"message":12'*) continue ;;"#;
    let cases = &[GREETS, hangs, ACCEPTS, READS_11].concat();
    let start = "nodes 2\nexpect all\n0 broadcast n0 11\n0 broadcast n0 12";

    std::thread::scope(|scope| {
        for (name, fault, status) in [
            ("copy", "0 duplicate n1 n0 after 300", 1),
            ("cut-copy", "0 duplicate n1 n0 after 4000\n3000 cut n1", 1),
            (
                "only-copy",
                "0 duplicate n1 n0 after 4000\n0 duplicate n1 n0 after 4000\n\
                 0 cut n1 n0\n3000 heal",
                0,
            ),
            ("delayed", "0 delay n1 n0 by 4900", 0),
        ] {
            let story = format!("{start}\n{fault}\n5500 end");
            let words = if status == 0 {
                "PASS"
            } else {
                "FAIL: n0 did not reply"
            };
            scope.spawn(move || trace(name, &story, Some(cases)).assert(status, words));
        }
    });
}

#[test]
fn a_fault_excuses_only_the_timeouts_that_expire_after_it() {
    let hangs = r#"*'"message":12'* | *'"message":13'*) continue ;;"#;
    let cases = &[GREETS, hangs, ACCEPTS, READS_11].concat();
    let start = "nodes 2\nexpect all\n0 broadcast n0 11\n0 broadcast n0 12";

    // The request for 12 expires at 5 s. The one for 13 is always excused.
    std::thread::scope(|scope| {
        for fault in ["lose n0 n1", "delay n0 n1 by 3000", "cut n1", "kill n0"] {
            for (at, status, words) in [(3000, 0, "PASS"), (6500, 1, "message=12 (no reply)")] {
                let name = format!("{at} {fault}").replace(' ', "-");
                let story = format!("{start}\n{at} {fault}\n{at} broadcast n0 13\n7000 end");
                scope.spawn(move || trace(&name, &story, Some(cases)).assert(status, words));
            }
        }
    });
}

#[test]
fn a_kill_excuses_a_timeout_even_if_no_message_follows_it() {
    let story = "nodes 2\njournal\nexpect all\n0 send n0 11\n3000 send n1 12\n\
                 3050 kill n0\n3050 kill n1\n9000 start n0\n9000 start n1";
    let traced = trace("quiet-kill", story, None);
    traced.assert(0, "PASS");

    let errors = output(testbed(&traced.dir, "trace target/runs/trace errors"));
    errors.stdout.unwrapped().assert_contains("node was down");
}

#[test]
fn a_story_without_final_reads_gives_the_nodes_time_to_settle() {
    let cases = [GREETS, r#"*) body='"type":"txn_ok","txn":[["w",1,5]]' ;;"#].concat();
    let story = "nodes 2\n0 delay n0 n1 by 300\n0 txn n0 w 1 5";
    let traced = trace("settles", story, Some(&cases));
    assert_eq!(traced.requests("n0"), ["txn", "hello_ok"]);
}

#[test]
fn a_copy_or_a_late_message_that_never_arrives_gets_a_warning() {
    for fault in ["0 duplicate n1 n0 after 2000", "0 delay n1 n0 by 2000"] {
        for (rest, has_warning) in [
            ("2000 end", true),
            ("1900 cut n1", true),
            ("1900 kill n0", true),
            ("1900 kill n0\n2500 start n0", false),
            ("4000 end", false),
        ] {
            let story = format!("nodes 2\n{fault}\n0 broadcast n1 11\n{rest}");
            let output = trace("undelivered", &story, None).output;
            let warning = format!("warning: '{fault}'");
            assert_eq!(output.contains(&warning), has_warning, "{story}\n{output}");
        }
    }
}

#[test]
fn a_forgotten_commit_fails_on_its_own_node_but_warns_on_others() {
    let forgets = r#"*'"send"'*) body='"type":"send_ok","offset":0' ;;
        *'"poll"'*) body='"type":"poll_ok","msgs":{"0":[[0,11]]}' ;;
        *'"commit_offsets"'*) body='"type":"commit_offsets_ok"' ;;
        *) body='"type":"list_committed_offsets_ok","offsets":{}' ;;"#;
    let story = |node| {
        format!(
            "nodes 2\nexpect all\n0 send n0 11\n1000 commit n0 0\n2000 committed {node}\n2500 end"
        )
    };
    let traced = trace("forgets", &story("n0"), Some(forgets));
    traced.assert(1, "n0 listed no committed offset for key 0");
    traced.assert(1, r#"c0 -> n0 commit_offsets offsets={"0":0}"#);
    traced.assert(1, "n0 -> c0 list_committed_offsets_ok offsets={}");
    let sends_hello = r#"*'"hello"'*) continue ;; *'"send"'*) body='"type":"send_ok","offset":0'
        echo '{"src":"n0","dest":"n1","body":{"type":"hello"}}' ;;"#;
    let words = "warning: n1 did not list offset 0 as committed";
    let cases = [sends_hello, forgets].concat();
    trace("stale", &story("n1"), Some(&cases)).assert(0, words);
    trace("commits", &story("n0"), None).assert(0, "the committed offset 0");
}

#[test]
fn a_transcript_counts_one_node_and_one_message_in_the_singular() {
    let alone = trace("one-node", "nodes 1\n0 broadcast n0 11", None);
    alone.assert(0, "n0 is the hub and has no leaves;");

    let story = "nodes 2\n0 broadcast n1 11\n50 end";
    trace("single", story, None).assert(0, "after 1 message:");
}

#[test]
fn a_value_that_clients_gave_to_both_nodes_has_no_unknown_path() {
    let story = "nodes 2\n0 broadcast n0 11\n0 broadcast n0 12\n50 broadcast n1 11\n2000 end";
    let command = trace_story(&empty_dir("both"), story, "--bin flood");

    let printed = output(command).printed().unwrapped();
    printed.assert_contains("n1 was last, and got it from a client");
    printed.assert_lacks("path is unknown");
}

#[test]
fn a_poll_in_a_story_commits_nothing() {
    let story = "nodes 2\nexpect all\n0 send n0 11\n500 read n0\n1000 committed n0\n1500 end";
    trace("polls", story, None).assert(0, "returns no committed offset");

    let invents = r#"*'"send"'*) body='"type":"send_ok","offset":0' ;;
        *'"poll"'*) body='"type":"poll_ok","msgs":{"0":[[0,11]]}' ;;
        *) body='"type":"list_committed_offsets_ok","offsets":{"0":0}' ;;"#;
    let story = story.replace("nodes 2", "nodes 1");
    let warning = "warning: n0 listed offset 0 of key 0 as committed, but no client had committed";
    trace("invents", &story, Some(invents)).assert(0, warning);
}

#[test]
fn an_impossible_reply_is_a_warning_unless_it_fails_the_story() {
    let first_read_is_wrong = r#"*'"add"'*) body='"type":"add_ok"' ;;
        *) body="\"type\":\"read_ok\",\"value\":${sum-1001}"; sum=1 ;;"#;
    for (settings, status, label) in [("expect all", 1, "FAIL: "), ("", 0, "warning: ")] {
        let story = format!("nodes 1\n{settings}\n0 add n0 1\n300 read n0\n600 end");
        let traced = trace("impossible", &story, Some(first_read_is_wrong));
        traced.assert(status, label);
        traced
            .output
            .after(label)
            .assert_contains("allow only 0 to 1");
    }
}

#[test]
fn a_story_with_nothing_to_check_fails() {
    let trace = |story| trace("vacuous", &format!("nodes 2\nexpect all\n{story}"), None);
    trace("0 read n1").assert(1, "FAIL: the story has no broadcast, send or add");
    let unacknowledged = "FAIL: nothing was acknowledged";
    trace("warm\n0 kill n1\n1 broadcast n1 2").assert(1, unacknowledged);
    trace("warm\n0 kill n1\n1 broadcast n1 2\n2 read n0").assert(1, unacknowledged);
    trace("0 broadcast n1 11\n900 kill n0\n900 kill n1")
        .assert(1, "FAIL: no node is running at the end");
}

#[test]
fn reports_what_a_story_left_untested() {
    let trace = |story| trace("warnings", &format!("expect all\n{story}"), None);
    trace("0 lose n1 n2\n0 broadcast n1 11").assert(0, "warning: '0 lose n1 n2' had no effect");
    trace("0 broadcast n1 11\n5 cut n1 n2 both")
        .assert(0, "warning: '5 cut n1 n2 both' had no effect");
    trace("0 kill n4\n0 broadcast n4 11\n0 broadcast n1 12")
        .assert(0, "warning: only 1 of 2 writes was acknowledged");
    trace("0 send n1 11\n0 send n2 11").assert(0, "warning: offsets were not checked");
}

#[test]
fn hubcast_passes_without_warnings_when_the_faults_take_effect() {
    for story in [
        "0 lose n1 n0\n0 broadcast n1 11",
        "nodes 25\nseed 7\nwarm\n0 cut n24\n0 broadcast n24 11\n900 heal",
        "warm\n0 send n1 1\n0 send n2 12",
        "warm\n0 send n1 1\n900 read n2\n1000 read n2\n2000 kill n4",
        "0 add n1 1\n0 add n1 -3\n2000 kill n4",
        "0 broadcast n1 11\n2000 kill n4\n2000 read n0",
    ] {
        let traced = trace("sound", &format!("expect all\n{story}"), None);
        traced.assert(0, "PASS");
        traced.output.assert_lacks("warning");
    }
}

#[test]
fn the_run_uses_the_seed_from_the_story() {
    let traced = trace("seed", "seed 77\n0 add n1 1", None);
    traced.read("results.json").assert_contains(r#""seed":77"#);
}

#[test]
fn a_story_with_25_nodes_fits_in_80_columns() {
    let story = "nodes 25\n0 broadcast n24 11";
    let printed = output(trace_story(&empty_dir("wide"), story, "--bin hubcast")).stdout;
    printed.assert_contains("all nodes have 11");
    assert!(
        printed.lines().all(|line| line.len() <= 80),
        "the transcript should fit 80 columns:\n{printed}"
    );
}

#[test]
fn a_correct_counters_trace_shows_the_drop_and_blames_no_read() {
    // n1 replies first. Otherwise the drop might happen during the `add`, and be part of its trace.
    let cases = r#"*'"add"'*)
            echo '{"src":"n1","dest":"c1","body":{"type":"add_ok","in_reply_to":'"$id"'}}'
            echo '{"src":"n1","dest":"n0","body":{"type":"total","sum":3}}'; continue ;;
        *'"total"'*) echo '{"src":"n0","dest":"n2","body":{"type":"hello"}}'; continue ;;
        *) body='"type":"read_ok","value":3' ;;"#;
    for (fault, mention) in [("lose", "hello (DROPPED"), ("cut", "1 dropped message")] {
        let story = format!("nodes 3\nlatency 0\n0 {fault} n0 n2\n0 add n1 3\n2000 end");
        let traced = trace("counter-drop", &story, Some(cases));
        traced.assert(0, mention);
        traced.output.assert_lacks("sent no message");
    }
}

#[test]
fn a_story_of_transactions_ends_with_one_read_of_each_node() {
    let dir = empty_dir("single-final-read");
    crate::run_command(
        0,
        trace_story(&dir, "nodes 3\n0 txn n1 w 1 6", "--bin hubcast"),
    );

    let history = crate::read("single-final-read/target/runs/trace/history.jsonl");
    history.assert_count(r#""final":true"#, 3);
}
