//! Tests what `trace` infers from a node's messages: the star's transcript, or any node's traces.

use crate::patch::Patch;
use crate::processes::{empty_dir, require, root, run_command, testbed, trace_story, write_python};
use crate::star_edit::{self, *};
use crate::text::Text;

/// Runs a story that must pass in the directory `name`, and returns what it prints.
fn trace(name: &str, args: &str, story: &str) -> String {
    run_command(0, trace_story(&empty_dir(name), story, args)).stdout
}

/// Runs a story, and returns the sentences of its transcript, each on one line after its time.
fn narrate(name: &str, story: &str) -> String {
    sentences(&trace(name, "--bin star", story))
}

/// Writes a star with these `edits`, and returns a function like [`narrate`] for it, which takes
/// the expected exit status and a story.
fn edit_star(name: &str, edits: &[Patch]) -> impl Fn(i32, &str) -> String + use<> {
    let dir = empty_dir(name);
    star_edit::copy(&dir, edits);

    move |status, story| {
        let mut command = trace_story(&dir, story, "--bin star.rs");
        sentences(&run_command(status, command.env("HUBCAST_BUILDS", &dir)).stdout)
    }
}

/// Reads a file that the latest trace in the directory `name` wrote.
fn read_result(name: &str, file: &str) -> String {
    std::fs::read_to_string(
        crate::processes::dir(name)
            .join("target/runs/trace")
            .join(file),
    )
    .unwrap()
}

/// Removes the diagram from a transcript, and joins its wrapped lines.
fn sentences(transcript: &str) -> String {
    let heading = transcript.lines().find(|it| it.starts_with("   clock"));
    let start = heading
        .and_then(|it| it.rfind("  "))
        .map_or(27, |at| at + 2);

    let mut text = String::new();
    for line in transcript.lines() {
        match (line.get(..11), line.get(start..)) {
            (Some(clock), Some(words)) if clock.ends_with(" s  ") => {
                text += &format!("\n{} {words}", clock.trim());
            }
            (Some(clock), Some(words)) if clock.trim().is_empty() => text += &format!(" {words}"),
            _ => text += &format!("\n{line}"),
        }
    }
    text + "\n"
}

#[test]
fn the_built_in_story_fits_one_screen_and_is_in_the_readme() {
    let mut command = testbed(&empty_dir("built-in"), "trace");
    let printed = run_command(0, command.env("RUN_SH", "./run.sh")).stdout;

    // The command and the next prompt take the other two lines.
    assert!(printed.lines().count() <= 22, "too long:\n{printed}");
    assert!(printed.lines().all(|line| line.len() <= 80));
    let readme = std::fs::read_to_string(root().join("README.md")).unwrap();
    readme.assert_contains(&format!("```text\n{printed}```"));
}

#[test]
fn a_story_without_a_restart_has_no_hello_at_any_latency() {
    for latency in [0, 100, 199, 200, 700, 1399, 1400, 2000] {
        for warm in ["", "warm"] {
            let story = format!("nodes 3\nlatency {latency}\n{warm}\n0 broadcast n1 11\n");
            let text = narrate("plain-trace", &story);
            for words in ["hello", "incarnation", "n1a", "a reply"] {
                text.assert_lacks(words);
            }
        }
    }
    narrate("plain-trace", "nodes 2\n").assert_contains("0.000 s silence after 0 messages");
}

#[test]
fn the_transcript_and_the_files_count_the_same_messages() {
    for (events, count) in [
        ("0 broadcast n1 11", 4),
        ("warm\n0 broadcast n1 11", 4),
        ("0 lose n1 n0\n0 broadcast n1 11", 5),
        ("0 kill n1\n0 start n1", 4),
    ] {
        let text = narrate("counts", &format!("nodes 3\n{events}\n"));
        text.assert_contains(&format!("silence after {count} messages"));
        assert_eq!(
            text.matches(" receives ").count() + text.matches("dropped").count(),
            count
        );
        let total = format!(r#""server_messages":{{"total":{count},"#);
        read_result("counts", "results.json").assert_contains(&total);
    }
}

#[test]
fn the_handshake_is_in_no_figure_or_timeline_of_a_failure() {
    let narrate = edit_star("no-reply", &[NO_BROADCAST_REPLY]);
    let text = narrate(1, "nodes 3\nexpect all\n0 broadcast n1 11\n6500 cut n2\n");
    text.assert_contains_all(&["after 4 messages", "the nodes sent 4 delta messages"]);
    text.assert_lacks("yours=0");

    let results = read_result("no-reply", "results.json");
    results.assert_contains_all(&[r#""start_s":6.5"#, r#""others":2}"#]);
}

#[test]
fn a_passing_trace_has_the_first_logs_and_the_first_difference() {
    let narrate = edit_star("first-words", &[LOGS_AT_START, ECHOES_VALUES]);
    let text = narrate(0, "nodes 3\nexpect all\n0 broadcast n1 11\n");
    text.assert_count("before the story: zebra", 3);
    text.assert_contains_all(&["First difference", "PASS"]);
}

#[test]
fn no_message_of_the_handshake_explains_a_loss() {
    let narrate = edit_star("skips-n2", &[SKIPS_N2]);
    let text = narrate(1, "nodes 3\nexpect all\n1000 broadcast n0 11\n");
    text.assert_contains("n2 is missing 11");
    text.unwrapped().assert_lacks("0.000 s");
}

#[test]
fn a_star_without_retransmission_loses_a_dropped_value() {
    let narrate = edit_star("no-retransmission", &[NEVER_RETRANSMITS]);

    let lost = include_str!("../../src/lesson/stories/lost.story");
    narrate(1, &format!("{lost}expect all\n")).assert_contains_all(&["after 1 message:", "FAIL"]);
    narrate(1, include_str!("../../src/lesson/stories/port.story")).assert_contains("is missing");
}

#[test]
fn a_panic_is_placed_before_the_story_or_in_it() {
    let narrate = edit_star("hello-panic", &[PANICS_AT_HELLO_FROM_N2_OR_ANY_ACK]);
    let count = |total| format!(r#""server_messages":{{"total":{total},"#);

    let text = narrate(1, "nodes 3\n0 say unreached\n");
    text.assert_contains_all(&["before the story begins", "n2's hello", "panicked", "FAIL"]);
    text.assert_lacks("unreached");
    read_result("hello-panic", "results.json").assert_contains(&count(4));

    let text = narrate(1, "nodes 2\n0 broadcast n1 11\n");
    text.assert_contains("1.200 s n1's log: panicked");
    text.assert_lacks("before the story");
    read_result("hello-panic", "results.json").assert_contains(&count(2));
}

#[test]
fn a_dropped_delta_is_one_row_with_all_its_values() {
    let story =
        "nodes 3\n0 lose n0 n2\n0 broadcast n1 71\n60 broadcast n1 72\n150 broadcast n1 73\n";
    let text = narrate("batch", story);
    text.assert_contains_all(&[
        "\n0.100 s n0 starts a batch for n2\n",
        "\n0.290 s n0 flushes the batch after 190 ms\n\
         0.290 s n0 sends n2 [71 72 73] at offset 0, ack 0; it is dropped\n",
        "\n1.690 s n0 retransmits [71 72 73] at offset 0, ack 0 to n2 (still unacknowledged after 1400 ms",
        "\n2.890 s silence after 7 messages: all nodes have 71 72 73\n",
    ]);
    assert_eq!(text.matches("dropped").count(), 1);
}

#[test]
fn a_retransmission_with_an_owed_ack_gives_both_waits() {
    // The ack timer sends the first, and the retransmission timer the second.
    for (events, waits) in [
        (
            "0 broadcast n0 11\n200 broadcast n1 12",
            ["1000 ms", "1090 ms"],
        ),
        (
            "0 lose n1 n0\n0 broadcast n1 12\n800 broadcast n0 11",
            ["310 ms", "1400 ms"],
        ),
    ] {
        let text = narrate("both-waits", &format!("nodes 3\n{events}\n"));
        let row = text.lines().find(|row| row.contains("n1 retransmits"));
        row.unwrap().assert_contains_all(&waits);
    }
}

#[test]
fn each_leaf_has_its_own_batch() {
    let story = "nodes 3\n0 broadcast n1 11\n150 broadcast n0 12\n";
    narrate("batches", story).assert_contains_all(&[
        "\n0.100 s n0 starts a batch for n2\n",
        "\n0.150 s n0 starts a batch for n1\n",
        "\n0.290 s n0 flushes the batch after 190 ms\n0.290 s n0 sends n2 [11 12] at offset 0, ack 0\n",
        "\n0.340 s n0 flushes the batch after 190 ms\n0.340 s n0 sends n1 [12] at offset 0, ack 1 (ack rides along)\n",
        "\n0.440 s n1 receives [12] at offset 0, ack 1 (acknowledges 11)\n",
    ]);

    let text = narrate("batches", "nodes 3\n0 broadcast n0 11\n");
    text.assert_contains("n0 starts a batch for n1 and n2\n");
    assert_eq!(text.matches("flushes").count(), 1);
}

#[test]
fn a_busy_leaf_has_a_batch_too() {
    // The first 32 of these values take 256 bytes.
    let steps = (0..40).map(|ms| format!("{ms} broadcast n1 {}\n", 10_000_000 + ms));
    let text = narrate("busy", &format!("nodes 3\n{}", String::from_iter(steps)));
    text.assert_contains_all(&["\n0.032 s n1 starts a batch", "\n0.222 s n1 flushes"]);
    assert_eq!(text.matches("n1 starts").count(), 1);
}

#[test]
fn faults_captions_and_reads_appear_in_time_order() {
    let story = "nodes 3\n0 say Look.\n0 cut n2\n0 broadcast n2 11\n500 read n2\n1000 heal\n";
    narrate("cut", story).assert_contains(
        "\n0.000 s Look.\n\
         0.000 s PARTITION: n2 is cut off from all other nodes\n\
         0.000 s a client sends n2 the value 11; n2 replies ok\n\
         0.000 s n2 sends n0 [11] at offset 0, ack 0\n\
         0.100 s n0 does not receive [11] at offset 0, ack 0: the link is cut\n\
         0.500 s a client sends n2 a read; n2 returns 11\n\
         1.000 s HEAL: all links are restored; the nodes are not notified\n\
         1.400 s n2 retransmits [11] at offset 0, ack 0 to n0",
    );
}

#[test]
fn a_node_that_stays_cut_off_is_not_called_silent() {
    let text = narrate("forever", "nodes 3\n0 cut n2\n0 broadcast n0 11\n");
    text.assert_contains("the nodes are still active after ");
    text.assert_contains("of the values 11, n2 is missing 11\n");
}

#[test]
fn a_restarted_node_is_shown_to_catch_up() {
    let story = "nodes 3\nexpect all\njournal\n0 broadcast n1 11\n0 broadcast n0 12\n\
                 3000 kill n1\n3100 broadcast n0 13\n3100 broadcast n1 14\n4000 start n1\n";
    narrate("restart", story).assert_contains_all(&[
        "\n3.000 s KILL: n1 crashes and loses its memory\n",
        "a client sends n1 the value 14; n1 is down and does not reply\n",
        "n1b receives the queued value 14 from its client; n1b replies ok\n",
        "n1b receives [13] at offset 1, ack 1 for n1a (queued while it was down; n1b has not \
         received offset 0; the ack does not count)\n",
        "n0 receives [14] at offset 0, ack 2 from n1b (n0 last heard from n1a)\n",
        " s n0 starts over with n1b: 3 values from offset 3\n",
        "n0 sends n1 [11 12 13] at offset 3, ack 1",
        "(acknowledges 11, 12 and 13)\n",
    ]);
}

#[test]
fn a_delta_from_a_dead_incarnation_starts_its_link_over_twice() {
    let story = "nodes 2\nexpect all\n3000 delay n1 n0 by 4000\n3000 broadcast n1 11\n\
                 3100 kill n1\n3200 start n1\n3300 broadcast n0 12\n";
    narrate("dead", story).assert_contains_all(&[
        "4.690 s n0 starts over with n1b: 1 value from offset 2\n",
        "from n1a, 4000 ms late (n0 last heard from n1b)\n\
         7.100 s n0 starts over with n1a: 1 value from offset 4\n",
        "7.480 s n0 starts over with n1b: 2 values from offset 6\n",
        "8.490 s silence",
    ]);

    // The streams: n0 replaces one value with two, which begin at offset 6.
    read_result("dead", "report.html").assert_contains_all(&[
        ",1,[],[6,6,0,6],",
        ",0,[11,12],[6,6,0,6],",
        r#""end":null"#,
    ]);
}

#[test]
fn a_hello_is_sent_in_a_row_and_keeps_its_sender_active() {
    let text = narrate("hello", "nodes 2\n0 kill n1\n0 start n1\n");
    text.assert_contains_all(&[
        "n1b sends n0 a hello",
        "n0 sends n1 a hello",
        "after 4 messages",
    ]);
    assert_eq!(text.matches("the reply to its hello").count(), 2);
    read_result("hello", "story.svg").assert_contains(">hello<");

    narrate("hello", "nodes 2\n0 kill n0\n0 kill n1\n0 start n1\n").assert_contains("still active");
}

#[test]
fn the_first_example_of_restarts_names_each_life_within_80_columns() {
    let printed = trace(
        "lives",
        "--bin star",
        include_str!("../../src/lesson/stories/restarts.story"),
    );
    assert!(printed.lines().all(|line| line.len() <= 80));

    let (legend, _) = printed.split_once("   clock").unwrap();
    legend.assert_contains_all(&["n1a, n1b", "for n1a", "start over", "hello"]);
    legend.assert_lacks("I have 1");

    // Each caption follows the event that it is about, while that message is in flight.
    let text = sentences(&printed);
    text.assert_contains_all(&[
        "n1b sends n0 a hello\n3.550 s",
        "n0 starts over with n1b",
        "n1b sends n0 ack 2 (alone, after waiting 1000 ms)\n4.950 s",
        "n0 sends n1 ack 1 for n1b (alone, after waiting 1000 ms)\n7.120 s",
        "n1c receives ack 1 for n1b",
    ]);
}

#[test]
fn a_difference_after_a_restart_is_printed_after_a_pass() {
    let narrate = edit_star("lucky", &[HELLO_TAKES_NO_OFFSET]);
    let story = "nodes 2\nexpect all\n0 broadcast n1 11\n3000 kill n1\n3000 start n1\n";
    narrate(0, story).assert_contains_all(&["First difference", "PASS"]);
}

#[test]
fn later_steps_overtake_a_request_that_waits_for_a_restart() {
    let story = "nodes 3\n0 kill n1\n1000 start n1\n1000 broadcast n1 11\n\
                 1001 broadcast n2 12\n1002 cut n2\n1003 kill n0\n1500 end\n";
    let text = narrate("overtaken", story);
    let (before, after) = text.split_once("\n1.003 s KILL").unwrap();
    before.assert_contains_all(&[
        "1.001 s a client sends n2 the value 12",
        "1.002 s PARTITION",
    ]);
    after.assert_contains("a client sends n1 the value 11; n1b replies ok");
}

#[test]
fn a_queued_request_comes_before_one_that_waited_for_the_restart() {
    let story = "nodes 3\n0 kill n1\n0 broadcast n1 11\n1000 start n1\n1000 broadcast n1 12\n";
    let text = narrate("queued-first", story);
    let (_, after) = text.split_once("the queued value 11").unwrap();
    after.assert_contains_all(&["sends n1 the value 12", "n1b sends n0 [11 12]"]);
}

#[test]
fn simultaneous_events_follow_the_order_in_which_a_node_acted() {
    let text = narrate("timer", "nodes 3\nlatency 200\n0 broadcast n0 11\n");
    assert_eq!(text.matches("acknowledges 11").count(), 2);
    text.assert_lacks("already acknowledged");

    let story = "nodes 3\n0 broadcast n1 11\n0 broadcast n1 12\n0 kill n1\n0 start n1\n\
                 500 broadcast n1 13\n";
    narrate("kill", story).assert_contains_all(&[
        "0.000 s a client sends n1 the value 12; n1 replies ok\n\
         0.000 s n1 sends n0 [11 12] at offset 0, ack 0\n\
         0.000 s KILL",
        "0.500 s n1b sends n0 [13] at offset 0, ack 0 (also a hello)\n",
    ]);
}

#[test]
fn a_star_without_rules_for_restarts_is_checked_by_the_others() {
    let narrate = edit_star(
        "unlabelled",
        &[
            HELLO_TIMER_NEVER_STARTS,
            SENDS_NO_INCARNATIONS,
            READS_NO_INCARNATIONS,
        ],
    );
    let text = narrate(1, STALE_ACK);
    text.assert_contains("(acknowledges 21, but n0 had not received 21)\n");
    for words in ["hello", "incarnation", "starts over", "First difference"] {
        text.assert_lacks(words);
    }
}

/// n0 acknowledges the value of n1's first incarnation, just after the second has lost one of its own.
const STALE_ACK: &str = "nodes 3\nexpect all\n0 broadcast n1 11\n5000 kill n1\n5100 start n1\n\
                         5200 lose n1 n0\n5200 broadcast n1 21\n5250 broadcast n2 31\n";

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_wrong_rule_for_restarts_is_the_first_difference() {
    for (edit, difference) in [
        (BELIEVES_EVERY_ACK, "send [21] at offset 0"),
        (HELLO_TAKES_NO_OFFSET, "at offset 2"),
        (NEVER_STARTS_OVER, "at offset 2"),
        (CONSTANT_INCARNATION, "a new number"),
        (HELLO_COMES_BEFORE_ACK, ", yours "),
    ] {
        let story = STALE_ACK.replace("expect all\n", "");
        let text = edit_star("wrong-rule", &[edit])(0, &story).replace('\n', " ");
        let (_, right) = text.split_once("where the star would").expect(edit.name);
        right.assert_contains(difference);
    }
}

#[test]
fn any_tree_is_narrated_over_the_links_that_it_uses() {
    // In the mesh of three nodes, nobody relays 111.
    let narrate = edit_star("trees", &[OTHER_TREES, RELAYS_ONLY_SHORT_VALUES]);

    for (nodes, value, links) in [
        (3, 111, "n0-n1, n0-n2, n1-n2;"),
        (4, 11, "n0-n1, n0-n2, n0-n3, n1-n2, n1-n3;"),
        (5, 11, "n0-n1, n0-n2, n1-n3, n1-n4;"),
    ] {
        let events = format!("0 broadcast n2 {value}\n5000 kill n1\n5100 start n1\n");
        let text = narrate(0, &format!("nodes {nodes}\nexpect all\n{events}"));
        text.assert_contains_all(&[links, "n0 starts over with n1", "silence after"]);
        text.assert_lacks("hub");

        let report = read_result("trees", "report.html");
        report.assert_contains_all(&["[[0,1],[0,2],", r#""hasHub":false"#, r#""end":null"#]);
        read_result("trees", "story.svg").assert_contains("n0 starts over with n1");
    }
}

#[test]
fn what_waits_for_a_dead_node_is_shown_as_queued() {
    let story = "nodes 3\n0 kill n1\n0 broadcast n1 11\n5900 broadcast n0 12\n7000 start n1\n";
    narrate("queue", story).assert_contains_all(&[
        "\n6.190 s n1 is down, so this is queued: [12] at offset 0, ack 0\n",
        "n1b receives the queued value 11 from its client; n1b replies, but the client has given up",
    ]);

    let story = "nodes 3\nwarm\n0 broadcast n1 11\n500 kill n1\n";
    narrate("last-ack", story).assert_contains("silence after 4 messages");
}

#[test]
fn the_picture_tells_a_queued_message_from_a_dropped_one() {
    for options in ["--bin hubcast", "--bin star"] {
        let story = "nodes 3\n0 kill n2\n0 broadcast n1 11\n3500 end\n";
        trace("picture", options, story);

        let picture = read_result("picture", "story.svg");
        picture.assert_contains(">queued<");
        picture.assert_lacks(">dropped<");
    }
}

#[test]
fn the_streams_of_a_burst_add_little_to_the_report() {
    let writes = (0..300).map(|at| format!("{at} broadcast n{} {at}\n", at % 25));
    let story = format!("nodes 25\n{}", String::from_iter(writes));
    trace("burst-trace", "--bin star", &story);

    let report = read_result("burst-trace", "report.html");
    let (_, streams) = report.split_once(r#""streams":"#).unwrap();
    assert!(3 * streams.find("</script>").unwrap() < report.len());
}

#[test]
fn a_long_delta_is_abbreviated() {
    let steps = (1..=40).map(|value| format!("0 broadcast n0 {value}\n"));
    let story = format!("nodes 3\n{}", steps.collect::<String>());
    narrate("long-delta", &story)
        .assert_contains("n0 sends n1 [1 2 ... 40], 40 values at offset 0,");
}

#[test]
fn other_nodes_get_the_stars_story_and_its_values_can_be_traced() {
    let dir = empty_dir("flood-trace");
    let printed = run_command(0, testbed(&dir, "trace --bin flood")).stdout;
    printed.assert_contains_all(&["value 11: n0 sent it to n2", "value 12: reached all 3"]);
    assert!(printed.lines().count() <= 22, "too long:\n{printed}");

    let printed = run_command(0, testbed(&dir, "trace 12")).stdout;
    printed.assert_contains("value 12: reached all 3");
}

#[test]
fn a_story_does_not_hide_the_values_of_an_earlier_test() {
    let dir = empty_dir("earlier");
    let test = "workload broadcast --bin hubcast --virtual --node-count 4 --time-limit 1 --rate 20";
    run_command(0, testbed(&dir, test));
    run_command(0, testbed(&dir, "trace --bin flood"));

    let printed = run_command(0, testbed(&dir, "trace 1")).stdout;
    printed.assert_contains("value 1: reached all 4");
}

/// Like [`narrate`], for a Python program. Returns `None` if Python is missing.
fn narrate_python(name: &str, source: &str, story: &str) -> Option<String> {
    require("python3").then(|| {
        let dir = empty_dir(name);
        write_python(&dir.join("node.py"), source);
        let play = || crate::processes::output(trace_story(&dir, story, "--bin ./node.py"));
        sentences(
            &crate::processes::replay_if_stalled(play)
                .with_status(0)
                .stdout,
        )
    })
}

/// A node that never retransmits. Its deltas have an extra field, and `null` for no values. It acks
/// one value too many, and takes 300 ms to reply to the value 12.
const BUGGY_PORT: &str = r#"#!/usr/bin/env python3
import json, sys, time
seen = []
for line in sys.stdin:
    message = json.loads(line)
    src, body = message["src"], message["body"]
    def send(dest, **body):
        print(json.dumps({"src": message["dest"], "dest": dest, "body": body}), flush=True)
    if body["type"] == "broadcast":
        time.sleep(0.3 if body["message"] == 12 else 0)
        send("n0", type="delta", offset=len(seen), values=[body["message"]], ack=0, hops=1)
        seen.append(body["message"])
    if body["type"] != "delta":
        reply = {"messages": seen + ["x"]} if body["type"] == "read" else {}
        send(src, type=body["type"] + "_ok", in_reply_to=body["msg_id"], **reply)
    elif body["values"]:
        send(src, type="delta", offset=0, values=None, ack=body["offset"] + 2)
"#;

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_port_with_the_same_wire_format_gets_a_transcript() {
    let story = "nodes 3\n0 lose n0 n2\n0 broadcast n1 11\n";
    if let Some(text) = narrate_python("port-trace", include_str!("../../src/star.py"), story) {
        text.assert_contains("n0 retransmits [11] at offset 0, ack 0 to n2 (");
    }
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_buggy_ports_transcript_says_only_what_happened() {
    let story = "nodes 3\n0 broadcast n1 11\n500 lose n1 n0\n500 broadcast n1 12\n900 read n1\n";
    let Some(text) = narrate_python("buggy", BUGGY_PORT, story) else {
        return;
    };

    text.assert_contains_all(&[
        "; n0 has not received offset 1)\n",
        "n1 receives ack 2 (n1 has not sent offset 1)\n",
        "a client sends n1 the value 12\n",
        " ms after the value 12 was sent, n1 replies ok\n",
        "11 12 and the non-integer \"x\"\n",
        "silence after 3 messages",
    ]);
    text.assert_lacks("starts a batch");
}

/// A node that sends n0 the value 10 + k, k times over. Each copy gets an ack with a count.
const INSISTENT_NODE: &str = r#"#!/usr/bin/env python3
import json, sys
seen = set()
for line in sys.stdin:
    message = json.loads(line)
    src, body = message["src"], message["body"]
    def send(dest, **body):
        print(json.dumps({"src": message["dest"], "dest": dest, "body": body}), flush=True)
    if body["type"] == "broadcast":
        seen.add(body["message"])
        for _ in range(body["message"] - 10):
            send("n0", type="copy", value=body["message"])
    if body["type"] == "copy":
        seen.add(body["value"])
        send(src, type="ack", count=len(seen))
    if "msg_id" in body:
        reply = {"messages": list(seen)} if body["type"] == "read" else {}
        send(src, type=body["type"] + "_ok", in_reply_to=body["msg_id"], **reply)
"#;

#[test]
fn any_nodes_trace_has_its_acks_duplicates_and_retransmissions() {
    let story = "nodes 3\n0 lose n0 n1\n0 broadcast n1 12\n2000 end\n";
    if let Some(text) = narrate_python("rows", INSISTENT_NODE, story) {
        text.assert_contains_all(&[
            "n1 retransmits it to n0\n",
            "n0 receives a duplicate from n1\n",
            "the network drops n0's `ack` count=1 to n1\n",
            "n1 receives `ack` count=1 from n0\n",
        ]);
    }
}

/// The lesson's node whose acks ride on its values.
const RIDING_ACKS: &str = include_str!("../../src/lesson/programs/05-acks.py");

#[test]
fn an_ack_that_rides_on_another_value_is_in_the_trace() {
    let story = "nodes 3\n0 broadcast n1 11\n500 broadcast n2 12\n2500 end\n";
    // The ack must wait for 12, even on a busy machine.
    let patient = RIDING_ACKS
        .replace("(src, 1)", "(src, 8)")
        .replace("1.4", "9");
    if let Some(text) = narrate_python("riding", &patient, story) {
        text.assert_contains("n1 receives `values` ack=[11] values=[12] from n0");
    }
}

#[test]
fn an_ack_is_no_retransmission_even_if_no_node_needed_a_message() {
    let story = "nodes 3\n0 broadcast n0 11\n0 broadcast n1 11\n0 broadcast n2 11\n4000 end\n";
    // The leaves' values must reach the hub before it sends its own, even on a busy machine.
    let patient = RIDING_ACKS.replace("0.19", "1").replace("1.4", "9");
    if let Some(text) = narrate_python("needless", &patient, story) {
        text.assert_contains("n0 receives `values` ack=[11] values=[] from n1");
    }
}

#[test]
fn a_request_that_outlasts_its_client_is_accepted_and_not_held() {
    let story = "nodes 3\n0 kill n2\n10 broadcast n2 11\n6000 start n2\n";
    narrate("outlasts", story).assert_contains(": all nodes have 11\n");

    let text = sentences(&trace("outlasts-flood", "--bin flood", story));
    text.assert_contains("n2 is killed\n");
    text.assert_lacks("held for");
}

#[test]
fn a_trace_counts_surplus_messages_but_shows_every_scripted_drop() {
    let story = "nodes 3\n0 lose n0 n1 30\n0 broadcast n1 40\n2000 end\n";
    if let Some(text) = narrate_python("surplus", INSISTENT_NODE, story) {
        assert_eq!(text.matches("retransmits it").count(), 10);
        text.assert_contains_all(&[
            "not shown: 48 more messages",
            "the network drops n0's `ack` count=1 to n1\n",
        ]);
    }
}

#[test]
fn without_a_transcript_captions_come_before_the_evidence() {
    let story = "nodes 3\n0 say First.\n0 broadcast n1 4711\n500 read n2\n600 say Second.\n";
    let printed = trace("captions", "--bin flood", story);

    let (before, evidence) = printed.split_once("4711").unwrap();
    before.assert_contains_all(&["First.", "Second."]);
    evidence.assert_lacks("Second.");
    evidence.assert_contains("0.500 s");
}

#[test]
fn wide_and_unbroken_text_fits_the_picture() {
    // Each character's width is in ems, in Arial or its usual fallback.
    for (character, ems) in [('丢', 1.0), ('W', 0.94), ('$', 0.56), ('🙂', 1.25)] {
        let word = character.to_string().repeat(5);
        let text = word.repeat(30) + &format!(" {word}").repeat(30);
        let story = format!("# {text}\nnodes 3\n0 say {text}\n0 broadcast n1 11\n");
        let dir = empty_dir("wide-trace");
        let printed = run_command(0, trace_story(&dir, &story, "--bin star")).stdout;
        let report = printed.lines().find_map(|it| it.strip_prefix("report:"));
        let path = dir.join(report.unwrap().trim()).with_file_name("story.svg");
        let svg = std::fs::read_to_string(path).unwrap();

        let mut total = 0;
        for line in svg.lines().filter(|line| line.starts_with("<text")) {
            let number = |name: &str| -> Option<f64> {
                line.split_once(name)?.1.split('"').nth(1)?.parse().ok()
            };
            let count = line.matches(character).count();
            let width = count as f64 * ems * number("font-size=").unwrap_or(14.0);
            assert!(number(" x=").unwrap() + width <= 900.0, "too wide: {line}");
            total += count;
        }
        assert_eq!(total, 600, "the title and the caption should be complete");
    }
}
