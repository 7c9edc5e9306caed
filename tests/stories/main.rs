//! Golden tests for hubcast's own nodes. `testbed trace` runs each `tests/stories/NAME.story`, and
//! its transcript must equal `NAME.txt`. If there is a `NAME.svg`, the picture must match byte for
//! byte.
//!
//! After an intended change in behaviour, regenerate the files and review the diff:
//!
//! ```text
//! REFRESH=1 ./run.sh test --test stories && git diff tests/stories
//! ```

use std::path::{Path, PathBuf};

#[path = "../support/processes.rs"]
mod processes;
#[path = "../support/text.rs"]
mod text;
use processes::{Exited, dir, empty_dir, root, run_command, testbed, trace_story};
use text::Text;

/// The maximum width of a transcript, in characters.
const MAX_WIDTH: usize = 80;

const FULL_NODE: &str = "--bin hubcast";

fn stories() -> PathBuf {
    root().join("tests/stories")
}

/// The story that `trace` plays on the full node by default.
fn default_story() -> PathBuf {
    root().join("src/testbed/story/default.story")
}

/// Runs `./run.sh trace ARGS STORY` in the directory `name`, and checks its exit status.
fn trace(status: i32, name: &str, args: &str, story: Option<&Path>) -> Exited {
    let mut command = testbed(&empty_dir(name), &format!("trace {args}"));
    run_command(status, command.args(story).env("RUN_SH", "./run.sh"))
}

/// Like [`trace`], for a story given as a string.
fn trace_text(status: i32, name: &str, args: &str, story: &str) -> Exited {
    run_command(status, trace_story(&empty_dir(name), story, args))
}

/// Reads a file that the trace in the directory `name` wrote.
fn read_result(name: &str, file: &str) -> String {
    std::fs::read_to_string(dir(name).join("target/runs/trace").join(file)).unwrap()
}

/// Returns the sorted paths of the files with this extension.
fn find_files(extension: &str) -> Vec<PathBuf> {
    let mut files = processes::files::list_visible(stories());
    files.retain(|path| path.extension().is_some_and(|end| end == extension));
    files
}

/// Returns a golden file's contents. With `REFRESH=1`, replaces them with `actual` first.
fn read_golden(path: &Path, actual: &str) -> String {
    if std::env::var_os("REFRESH").is_some() {
        std::fs::write(path, actual).unwrap();
    }
    std::fs::read_to_string(path).unwrap_or_default()
}

#[test]
fn tracing_a_value_before_any_run_reports_that_none_exist() {
    let error = trace(2, "no-runs", "6", None).stderr;
    error.assert_contains("cannot trace 6: there are no runs in");
}

#[test]
fn transcripts_match_their_golden_files_and_fit_80_columns() {
    let mut files = find_files("story");
    files.push(default_story());
    assert!(files.len() >= 10, "expected at least 10 stories: {files:?}");
    let mut runs = Vec::from_iter(files.into_iter().map(|story| (story, FULL_NODE)));
    runs.push((root().join("src/lesson/stories/tour.story"), "--bin star"));

    let mut changed = Vec::new();
    for (story, args) in &runs {
        let name = story.file_stem().unwrap().display();
        let actual = trace(0, "transcripts", args, Some(story)).stdout;
        let too_long = actual.lines().find(|line| line.chars().count() > MAX_WIDTH);
        assert_eq!(
            too_long, None,
            "the transcript of {name} should fit {MAX_WIDTH} columns"
        );
        let golden = read_golden(&stories().join(format!("{name}.txt")), &actual);
        if golden != actual {
            let mut lines = actual.lines().zip(golden.lines());
            let first = lines.find(|(actual, golden)| actual != golden);
            let (actual, golden) = first.unwrap_or(("(its end)", "(its end)"));
            changed.push(format!("{name}, before:\n{golden}\nnow:\n{actual}"));
        }
    }
    assert!(
        changed.is_empty(),
        "transcripts have changed:\n{}\nIf this is intended: REFRESH=1 ./run.sh test --test stories",
        changed.join("\n")
    );
}

#[test]
fn pictures_match_their_golden_files_and_are_legible_in_a_readme() {
    let pictures = find_files("svg");
    assert!(!pictures.is_empty(), "found no golden pictures");
    for path in pictures {
        let story = path.with_extension("story");
        trace(0, "pictures", FULL_NODE, Some(&story));
        let actual = read_result("pictures", "story.svg");
        let name = path.display();
        assert!(
            read_golden(&path, &actual) == actual,
            "{name} has changed. If this is intended: REFRESH=1 ./run.sh test --test stories"
        );
        // A README shows the picture 900 pixels wide, as an image that cannot load other files.
        let width = actual.split("width=\"").nth(1).unwrap().split('"').next();
        let width: f64 = width.unwrap().parse().unwrap();
        assert!(
            width <= 900.0,
            "{name} should be at most 900 pixels wide, not {width}"
        );
        for size in actual.split("font-size=\"").skip(1) {
            let size: f64 = size.split('"').next().unwrap().parse().unwrap();
            assert!(
                size >= 14.0,
                "{name} should have no font size below 14, but has {size}"
            );
        }
        for word in ["<script", "href", "url(", "@import", "<foreignObject"] {
            assert!(!actual.contains(word), "{name} should not contain {word:?}");
        }
    }
}

#[test]
fn late_messages_and_copies_are_shown_for_other_programs_too() {
    let story = stories().join("late-and-twice.story");
    for node in ["star", "flood"] {
        let actual = trace(0, "late", &format!("--bin {node}"), Some(&story)).stdout;
        let golden = story.with_extension(format!("{node}.txt"));
        let hint = "if this is intended: REFRESH=1 ./run.sh test --test stories";
        assert_eq!(read_golden(&golden, &actual), actual, "{hint}");
    }
}

#[test]
fn a_story_waits_for_a_late_message_unless_it_has_an_end() {
    let story = "nodes 2\n0 duplicate n1 n0 after 60000\n0 broadcast n1 11\n";
    for node in [FULL_NODE, "--bin star", "--bin flood"] {
        for (end, copies) in [("", 1), ("900 end", 0)] {
            trace_text(0, "waits", node, &format!("{story}{end}"));
            let messages = read_result("waits", "messages.jsonl");
            assert_eq!(messages.matches(r#""copy":true"#).count(), copies);

            // The extra time brings no requests beyond the broadcast and the final reads.
            let history = read_result("waits", "history.jsonl");
            assert_eq!(history.matches("invoke").count(), 3);
        }
    }
}

#[test]
fn nodes_get_time_to_pass_on_a_late_message() {
    let story =
        "nodes 3\nexpect all\n0 delay n1 n0 by 60000\n0 delay n0 n2 by 60000\n0 broadcast n1 11";
    trace_text(0, "pass-on", "--bin flood", story);
}

#[test]
fn a_restarted_hub_catches_up_although_its_source_dies() {
    let story = "nodes 3\nexpect all\n2000 kill n0\n2000 start n0\n2000 broadcast n1 1\n\
                 2150 kill n1\n2150 cut n2\n100000 heal\n600000 end";
    trace_text(0, "dead-source", FULL_NODE, story);
}

#[test]
fn a_restarted_hub_retransmits_while_it_holds_back_a_digest() {
    let story = "nodes 4\nexpect all\n2000 kill n0\n2000 start n0\n2000 lose n1 n0\n2000 cut n2\n\
                 2000 cut n3\n3150 broadcast n1 1\n3200 kill n1\n10000 heal n0 n3\n10000 kill n2\n\
                 20000 broadcast n0 2\n600000 end";
    trace_text(0, "held-link", FULL_NODE, story);
}

/// n1 reaches only n5, and opens a bridge to it. n5 misses 12, and then takes n1 as its backup hub,
/// on the link that is already open.
#[test]
fn a_log_entry_crosses_an_open_bridge() {
    let story = "nodes 6\nexpect all\n0 send n0 10\n\
                 2000 cut n1 n0\n2000 cut n1 n2\n2000 cut n1 n3\n2000 cut n1 n4\n2000 send n0 11\n\
                 6000 cut n0 n5\n6000 send n0 12\n7000 kill n0\n7000 heal\n\
                 30000 send n5 13\n100000 end";
    trace_text(0, "open-bridge", FULL_NODE, story);
}

#[test]
fn a_leaf_that_met_only_an_empty_hub_catches_up_without_a_request() {
    let story = "nodes 3\nexpect all\n0 broadcast n2 100\n2000 kill n0\n2000 start n0\n\
                 3100 kill n1\n3100 start n1\n3200 kill n0\n30000 end";
    trace_text(0, "empty-hub", FULL_NODE, story);
}

#[test]
fn a_read_recovers_a_value_that_missed_all_the_guards() {
    let story = "nodes 5\nexpect all\nwarm\n9000 lose n0 n1\n9000 lose n0 n2\n9000 lose n0 n3\n\
                 9000 broadcast n0 11\n10000 kill n0\n40000 read n2\n50000 end";
    trace_text(0, "no-guards", FULL_NODE, story);
}

#[test]
fn a_copy_gets_through_a_cut_that_dropped_its_original() {
    let story = "nodes 2\nexpect all\n0 duplicate n0 n1 either after 600\n0 cut n1\n\
                 0 broadcast n1 11\n300 heal";
    let traces = trace_text(0, "copy", "--bin flood", story).stdout;
    traces.assert_contains_all(&["a partition drops n1's", "n0 receives a copy of it"]);
}

#[test]
fn a_delay_or_duplicate_that_meets_no_message_is_reported() {
    for line in ["0 delay n0 n1 2 by 5", "0 duplicate n0 n1 either after 5"] {
        let transcript = trace_text(0, "unmet", "--bin star", &format!("warm\n{line}")).stdout;
        transcript.assert_contains(&format!("'{line}' had no effect"));
    }
}

#[test]
fn a_story_may_have_a_single_node() {
    let story = "nodes 1\nexpect all\n0 broadcast n0 11\n";
    trace_text(0, "single", FULL_NODE, story);
    read_result("single", "story.svg").assert_contains(">n0<");
}

#[test]
fn a_wide_picture_has_a_label_and_room_for_its_names() {
    trace_text(0, "wide", FULL_NODE, "nodes 25\n0 broadcast n0 123456789\n");
    let svg = read_result("wide", "story.svg");
    assert!(!(svg.contains(">n10<") && svg.contains(">n11<")));
    svg.assert_contains(">1 value<");
    svg.assert_lacks(r#"aria-label="""#);
}

#[test]
fn a_restarted_node_gets_its_topology_again() {
    let story = "nodes 3\nexpect all\n0 kill n1\n100 start n1\n500 broadcast n1 11\n";
    trace_text(0, "topology", "--bin flood", story);
}

#[test]
fn an_invalid_story_is_rejected_with_its_line_number() {
    let story = "0 broadcast n1 11\n5 heal\n";
    let Exited { stdout, stderr, .. } = trace_text(2, "invalid", FULL_NODE, story);
    assert_eq!(stdout, "");
    stderr.assert_contains("my.story, line 2: nothing is cut");
    let stderr = trace(2, "invalid", "nowhere.story", None).stderr;
    stderr.assert_contains("cannot read the story nowhere.story");
}

#[test]
fn a_log_story_ends_with_polls_that_reveal_missing_entries() {
    let story = "nodes 3\n0 send n1 11\n1000 cut n2\n1500 send n0 12\n2500 end\nexpect all\n";
    let transcript = trace_text(1, "log", FULL_NODE, story).stdout;
    transcript.assert_contains_all(&["n0 sends n1 commit 2, term 0", "FAIL: n2 is missing 12\n"]);
    let page = read_result("log", "report.html");
    let why = "It is missing from n2's last poll.";
    assert!(page.contains(why), "the page should say why n2 lacks 12");
    let (_, after_story) = page.split_once(r#""event":"end""#).unwrap();
    assert!(after_story.contains(r#""type":"poll""#));
}

#[test]
fn end_stops_a_story_for_other_programs_too() {
    let story = "nodes 3\n0 broadcast n1 11\n150 end\nexpect all\n";
    let transcript = trace_text(1, "end", "--bin star", story).stdout;
    transcript.assert_contains("\nFAIL: n2 is missing 11\n");
}

#[test]
fn warming_up_does_not_shift_a_storys_step_times() {
    let story = "nodes 3\nwarm\n300 broadcast n1 11\n";
    let traces = trace_text(0, "warm", "--bin flood", story).stdout;
    traces.assert_contains("0.300 s  |    @    |     c1 sends it to n1");
    let transcript = trace_text(0, "warm", "--bin star", story).stdout;
    transcript.assert_contains("0.300 s  |    @    |     a client sends n1 the value 11");
}

#[test]
fn a_transaction_story_reports_no_anomalies() {
    let story = "nodes 3\n0 txn n1 r 1 w 1 6\n500 txn n2 r 1\n";
    let summary = "T1: n2 acknowledged it, and it is in none of the reported anomalies.";
    trace_text(0, "txn", FULL_NODE, story)
        .stdout
        .assert_contains(summary);
}

#[test]
fn a_restarted_voter_hears_its_peers_before_its_init_ok() {
    let story = "nodes 3\n0 send n1 11\n2000 kill n0\n2500 start n0\n";
    let transcript = trace_text(0, "restarted-voter", FULL_NODE, story).stdout;
    let (_, after_start) = transcript.split_once("START").unwrap();
    after_start.assert_contains("n0 receives");
    after_start.assert_lacks("is down");
}

#[test]
fn each_workload_has_a_built_in_story() {
    let transcript = |args| trace(0, "built-in", args, None).stdout;
    transcript("-w kafka").assert_contains("returns 11 12");
    transcript("-w g-counter").assert_contains("the sum 3");
    transcript("-w pn-counter").assert_contains("the sum 3");
    transcript("-w txn-rw-register").assert_contains(r#"[["r",1,6]]"#);
}

#[test]
fn the_help_lists_the_story_commands() {
    let help = trace(0, "help", "--help", None).stdout;
    for word in "nodes latency within journal broadcast lose cut heal".split(' ') {
        help.assert_contains(&format!(" {word} "));
    }
    let too_long = help.lines().find(|line| line.chars().count() > MAX_WIDTH);
    assert_eq!(too_long, None);
}

#[test]
fn trace_without_a_file_runs_the_default_story() {
    let file = trace(0, "default", FULL_NODE, Some(&default_story()));
    assert_eq!(trace(0, "default", FULL_NODE, None).stdout, file.stdout);
}

#[test]
fn values_are_traced_for_other_programs_too() {
    let story = stories().join("hole.story");
    let transcript = trace(0, "flood", "--bin flood", Some(&story)).stdout;
    let summary = "value 11: reached all 5 nodes in 200 ms; n3 was last, via n1 -> n4 -> n3.";
    transcript.assert_contains(summary);
}

#[test]
fn trace_explains_a_lost_value_after_a_failed_run() {
    let dir = empty_dir("lost");
    let run = |status, args: &str| run_command(status, testbed(&dir, args));
    let options = "--virtual --bin flood --node-count 5 --time-limit 4 --rate 10 --quiet 1";
    let failed = run(1, &format!("partition {options}")).stdout;
    let command = failed.lines().find(|line| line.starts_with("trace: "));
    let item = command.unwrap().rsplit(' ').next().unwrap();
    for run_dir in ["", "target/runs/partition"] {
        let trace = run(0, &format!("trace {run_dir} {item}")).stdout;
        trace.assert_contains_all(&[format!("\nvalue {item}: ").as_str(), "a partition drops"]);
    }
    let error = run(2, "trace 9999").stderr;
    error.assert_contains("no client sent the value 9999");
}

#[test]
fn a_counters_summary_shows_every_late_message_and_copy() {
    let story = "nodes 3\n0 duplicate n0 n2 after 500\n0 delay n2 n0 by 700\n0 add n1 1\n";
    let summary = trace_text(0, "late-counter", FULL_NODE, story)
        .stdout
        .unwrapped();
    summary.assert_contains_all(&["a copy", "700 ms late"]);

    let again = testbed(&dir("late-counter"), "trace n1");
    let trace = run_command(0, again).stdout.unwrapped();
    trace.assert_contains_all(&["a copy", "700 ms late"]);
}

#[test]
fn a_delay_excuses_a_timeout_as_a_drop_does() {
    // The node tells its peer about the value 12, and never gets to reply.
    let node = r#"*'"hello"'*) continue ;;
        *'"message":12'*) echo '{"src":"n1","dest":"n0","body":{"type":"hello"}}'; continue ;;
        *'"topology"'*) body='"type":"topology_ok"' ;;
        *'"broadcast"'*) body='"type":"broadcast_ok"' ;;
        *) body='"type":"read_ok","messages":[11]' ;;"#;
    let dir = empty_dir("late-reply");
    processes::write_script(&dir.join("node"), &processes::shell_node(node));

    let story = "nodes 2\nexpect all\n0 delay n1 n0 by 6000\n\
                 0 broadcast n1 11\n0 broadcast n1 12\n5500 end\n";
    run_command(0, trace_story(&dir, story, "--bin ./node"));
    read_result("late-reply", "history.jsonl").assert_contains("timeout");
}

#[test]
fn a_summary_keeps_the_order_of_what_happens_at_one_instant() {
    // Both times, the copy waits for n0 to restart.
    for (killed_at, first, second) in [
        (50, "n0 receives it", "n0 receives a copy"),
        (200, "n0 receives a copy", "n0 retransmits"),
    ] {
        let story = format!(
            "nodes 3\n0 duplicate n1 n0 after 300\n0 broadcast n1 11\n\
             {killed_at} kill n0\n900 start n0\n"
        );
        let summary = trace_text(0, "one-instant", "--bin flood", &story).stdout;
        let (_, rest) = summary.split_once(first).expect(&summary);
        rest.assert_contains(second);
    }
}
