//! Tests the transcript that `trace` infers from the star's messages.

#[path = "support/processes.rs"]
mod processes;
#[path = "support/text.rs"]
mod text;
use processes::{empty_dir, require, root, run_command, testbed, trace_story, write_program};
use text::Text;

/// Runs a story, and returns the sentences of its transcript, each on one line after its time.
fn narrate(status: i32, name: &str, story: &str) -> String {
    let command = trace_story(&empty_dir(name), story, "--bin star");
    sentences(&run_command(status, command).stdout)
}

/// Removes the diagram of three lanes from a transcript, and joins its wrapped lines.
fn sentences(transcript: &str) -> String {
    let mut text = String::new();
    for line in transcript.lines() {
        match (line.get(..11), line.get(27..)) {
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
    let mut command = testbed(&empty_dir("built-in"), "trace --bin star");
    let printed = run_command(0, command.env("RUN_SH", "./run.sh")).stdout;

    // The command and the next prompt take the other two lines.
    assert!(printed.lines().count() <= 22, "too long:\n{printed}");
    assert!(printed.lines().all(|line| line.len() <= 80));
    let readme = std::fs::read_to_string(root().join("README.md")).unwrap();
    readme.assert_contains(&format!("```text\n{printed}```"));
}

#[test]
fn a_dropped_delta_is_one_row_with_all_its_values() {
    let story =
        "nodes 3\n0 lose n0 n2\n0 broadcast n1 71\n60 broadcast n1 72\n150 broadcast n1 73\n";
    let text = narrate(0, "batch", story);
    text.assert_contains_all(&[
        "\n0.100 s n0 starts a batch for n2\n",
        "\n0.290 s n0 flushes the batch after 190 ms\n\
         0.290 s n0 sends n2 delta 0:[71 72 73], ack 0; it is dropped\n",
        "\n1.690 s n0 retransmits delta 0:[71 72 73], ack 0 to n2 (still unacknowledged after 1400 ms)\n",
        "\n2.890 s silence after 7 messages: all nodes have 71 72 73\n",
    ]);
    assert_eq!(text.matches("dropped").count(), 1);
}

#[test]
fn each_leaf_has_its_own_batch() {
    let story = "nodes 3\n0 broadcast n1 11\n150 broadcast n0 12\n";
    narrate(0, "batches", story).assert_contains_all(&[
        "\n0.100 s n0 starts a batch for n2\n",
        "\n0.150 s n0 starts a batch for n1\n",
        "\n0.290 s n0 flushes the batch after 190 ms\n0.290 s n0 sends n2 delta 0:[11 12], ack 0\n",
        "\n0.340 s n0 flushes the batch after 190 ms\n0.340 s n0 sends n1 delta 0:[12], ack 1\n",
        "\n0.440 s n1 receives delta 0:[12], ack 1 (acknowledges 11)\n",
    ]);

    let text = narrate(0, "batches", "nodes 3\n0 broadcast n0 11\n");
    text.assert_contains("n0 starts a batch for n1 and n2\n");
    assert_eq!(text.matches("flushes").count(), 1);
}

#[test]
fn faults_captions_and_reads_appear_in_time_order() {
    let story = "nodes 3\n0 say Look.\n0 cut n2\n0 broadcast n2 11\n500 read n2\n1000 heal\n";
    narrate(0, "cut", story).assert_contains(
        "\n0.000 s Look.\n\
         0.000 s PARTITION: n2 is cut off from all other nodes\n\
         0.000 s a client sends n2 the value 11; n2 replies ok\n\
         0.000 s n2 sends n0 delta 0:[11], ack 0\n\
         0.100 s n0 does not receive delta 0:[11], ack 0: the link is cut\n\
         0.500 s a client sends n2 a read; n2 returns 11\n\
         1.000 s HEAL: all links are restored; the nodes are not notified\n\
         1.400 s n2 retransmits delta 0:[11], ack 0 to n0",
    );
}

#[test]
fn a_node_that_stays_cut_off_is_not_called_silent() {
    let text = narrate(0, "forever", "nodes 3\n0 cut n2\n0 broadcast n0 11\n");
    text.assert_contains("the nodes are still active after ");
    text.assert_contains("of the values 11, n2 is missing 11\n");
}

#[test]
fn a_restarted_node_is_shown_to_miss_its_old_values() {
    let story = "nodes 3\nexpect all\njournal\n0 broadcast n1 11\n0 broadcast n0 12\n\
                 3000 kill n1\n3100 broadcast n0 13\n3100 broadcast n1 14\n4000 start n1\n";
    narrate(1, "restart", story).assert_contains_all(&[
        "\n3.000 s KILL: n1 crashes and loses its memory\n",
        "a client sends n1 the value 14; n1 is down and does not reply\n",
        "n1 receives the queued value 14 from its client; n1 replies ok\n",
        "n1 receives delta 1:[13], ack 1 (queued while it was down; n1 lacks the values before offset 1",
        "of the values 11 12 13 14, n1 is missing 11 12\n",
        "\nFAIL: n1 is missing 11 and 12\n",
    ]);
}

#[test]
fn other_nodes_get_the_built_in_story_without_its_captions() {
    let own = run_command(0, testbed(&empty_dir("captions"), "trace")).stdout;
    own.assert_contains("epoch");

    let dir = empty_dir("captions");
    let printed = run_command(0, testbed(&dir, "trace --bin flood")).stdout;
    printed.assert_contains("value 16: ");
    let page = std::fs::read_to_string(dir.join("target/runs/trace/report.html")).unwrap();
    for caption in ["higher epoch", "next probe arrives", "reports this hole"] {
        printed.unwrapped().assert_lacks(caption);
        page.assert_lacks(caption);
    }
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_port_with_the_same_wire_format_gets_a_transcript() {
    if !require("python3") {
        return;
    }
    let dir = empty_dir("port");
    write_program(&dir.join("port.py"), include_str!("../src/star.py"));
    let story = "nodes 3\n0 lose n0 n2\n0 broadcast n1 11\n";
    let printed = run_command(0, trace_story(&dir, story, "--bin ./port.py")).stdout;
    sentences(&printed).assert_contains("n0 retransmits delta 0:[11], ack 0 to n2 (");
}
