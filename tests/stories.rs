//! The stories of hubcast's own nodes. A story, `tests/stories/NAME.story`, is a script of events.
//! `testbed trace` runs it and prints a transcript, which must be equal to `NAME.txt` beside it. If
//! a story has a picture, `NAME.svg`, it must be the same byte for byte.
//!
//! If the nodes are meant to behave differently now, write the files again and review the changes:
//!
//! ```text
//! REFRESH=1 cargo test --test stories && git diff tests/stories
//! ```

use std::collections::HashMap;
use std::path::{Path, PathBuf};
use std::process::Output;
use std::sync::atomic::{AtomicUsize, Ordering};

#[path = "support/processes.rs"]
mod processes;
use processes::{empty_folder, testbed, text};

/// The maximum length of a transcript's line. Unit: characters.
const MAX_WIDTH: usize = 80;

fn stories() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/stories")
}

/// The story that `trace` plays if it is given none.
fn default_story() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("src/testbed/story/default.story")
}

/// Runs `testbed trace` with these arguments.
fn trace(args: &[&Path]) -> Output {
    trace_in_folder(args).0
}

/// Runs `testbed trace` with these arguments. Returns its output and the folder of the run.
fn trace_in_folder(args: &[&Path]) -> (Output, PathBuf) {
    static CALLS: AtomicUsize = AtomicUsize::new(0);
    // The tests run in parallel, and the testbed refuses two traces at a time in one folder.
    let call = CALLS.fetch_add(1, Ordering::Relaxed);
    let folder = empty_folder(&call.to_string());
    let mut command = testbed(&folder, "trace");
    let output = command.args(args).env("RUN_SH", "./run.sh").output();
    (output.expect("the testbed starts"), folder)
}

/// Runs `testbed trace` with a story of this text, and with these further arguments. Returns its output and
/// the folder of the run.
fn trace_text(story: &str, args: &[&str]) -> (Output, PathBuf) {
    static STORIES: AtomicUsize = AtomicUsize::new(0);
    let story_number = STORIES.fetch_add(1, Ordering::Relaxed);
    let file = empty_folder(&format!("story-{story_number}")).join("my.story");
    std::fs::write(&file, story).expect("a file");
    let args = args.iter().map(Path::new);
    trace_in_folder(&[&*file].into_iter().chain(args).collect::<Vec<_>>())
}

/// Returns the paths of all files with this ending, sorted.
fn find_files(ending: &str) -> Vec<PathBuf> {
    let files = std::fs::read_dir(stories()).expect("the stories");
    let mut files: Vec<PathBuf> = files.map(|file| file.expect("a file").path()).collect();
    files.retain(|path| path.extension().is_some_and(|end| end == ending));
    files.sort();
    files
}

/// Runs all stories. Returns the name, the file and the transcript of each.
fn run_stories() -> Vec<(String, PathBuf, String)> {
    let mut files = find_files("story");
    files.push(default_story());
    assert!(files.len() >= 10, "{files:?}");
    let run = |path: PathBuf| {
        let name = path.file_stem().expect("a name").to_string_lossy();
        let output = trace(&[&path]);
        assert_eq!(output.status.code(), Some(0), "{}", text(&output.stderr));
        (name.into_owned(), path.clone(), text(&output.stdout))
    };
    files.into_iter().map(run).collect()
}

#[test]
fn tracing_a_value_before_any_run_says_that_there_is_no_run() {
    let output = trace(&[Path::new("6")]);
    let error = text(&output.stderr);
    assert_eq!(output.status.code(), Some(2), "{error}");
    assert!(
        error.contains("cannot trace 6: there are no runs in"),
        "{error}"
    );
}

#[test]
fn each_transcript_equals_its_file_and_fits_80_columns() {
    let refresh = std::env::var_os("REFRESH").is_some();
    let mut changed = Vec::new();
    for (name, path, now) in run_stories() {
        let too_long = now.lines().find(|line| line.chars().count() > MAX_WIDTH);
        assert_eq!(too_long, None, "{name}");
        let path = stories()
            .join(path.file_name().expect("a name"))
            .with_extension("txt");
        if refresh {
            std::fs::write(&path, &now).expect("a file");
            continue;
        }
        let before = std::fs::read_to_string(&path).unwrap_or_default();
        if before != now {
            let lines = now.lines().zip(before.lines());
            let first = lines.into_iter().find(|(now, before)| now != before);
            let (now, before) = first.unwrap_or(("(its end)", "(its end)"));
            changed.push(format!("{name}, before:\n{before}\nnow:\n{now}"));
        }
    }
    assert!(
        changed.is_empty(),
        "{}\nIf this is intended: REFRESH=1 cargo test --test stories",
        changed.join("\n")
    );
}

#[test]
fn each_picture_equals_its_file_and_is_readable_in_a_readme() {
    let pictures = find_files("svg");
    assert!(!pictures.is_empty(), "the protocol page shows one");
    for path in pictures {
        let story = path.with_extension("story");
        let (_, folder) = trace_in_folder(&[&story]);
        let now = folder.join("target/runs/trace/story.svg");
        let now = std::fs::read_to_string(now).expect("trace draws it");
        if std::env::var_os("REFRESH").is_some() {
            std::fs::write(&path, &now).expect("a file");
        }
        let before = std::fs::read_to_string(&path).expect("a picture");
        let name = path.display();
        assert!(
            before == now,
            "{name} has changed. If this is intended: \
             REFRESH=1 cargo test --test stories"
        );
        // A README shows the picture 900 pixels wide. As an image, it can load no other file.
        let width = number_after("width=", &now.replace('"', " ").replace("= ", "="));
        assert!(width.is_some_and(|width| width <= 900.0), "{name}");
        for size in now.split("font-size=\"").skip(1) {
            let size = size.split('"').next().and_then(|size| size.parse().ok());
            assert!(
                size.is_some_and(|size: f64| size >= 14.0),
                "{name}: {size:?}"
            );
        }
        for word in ["<script", "href", "url(", "@import", "<foreignObject"] {
            assert!(!now.contains(word), "{name}: {word}");
        }
    }
}

/// A line of a transcript in which a node does or decides something.
struct Action {
    /// Unit: seconds.
    at: f64,
    node: usize,
    /// The sign in the node's column.
    mark: char,
    /// The explanation, which may continue on the next lines.
    text: String,
}

/// Returns the decisions of the nodes in a transcript, and the events of its story.
fn parse_actions(transcript: &str) -> Vec<Action> {
    // The explanations begin in the column in which the header names the hub.
    let column = transcript
        .lines()
        .find_map(|line| line.find("n0 is the hub"));
    let column = column.expect("a header");
    let mut actions: Vec<Action> = Vec::new();
    let mut may_continue = false;
    for line in transcript.lines() {
        let (lanes, text) = line.split_at_checked(column).unwrap_or((line, ""));
        let clock = lanes.split_once(" s ").map(|(clock, _)| clock.trim());
        let at = clock.and_then(|clock| clock.parse().ok());
        match (at, lanes.find(['!', '[', '#']), actions.last_mut()) {
            (Some(at), Some(position), _) => {
                actions.push(Action {
                    at,
                    node: (position - 11) / 5,
                    mark: lanes[position..].chars().next().expect("it was found"),
                    text: text.trim().into(),
                });
                may_continue = true;
            }
            (None, _, Some(last)) if may_continue => last.text += &format!(" {}", text.trim()),
            _ => may_continue = false,
        }
    }
    actions
}

/// Returns the number that follows these words.
fn number_after(words: &str, text: &str) -> Option<f64> {
    let (_, rest) = text.split_once(words)?;
    rest.split(' ').next()?.parse().ok()
}

#[test]
fn each_batch_departs_at_the_time_that_was_announced_last() {
    let (mut departures, mut changes) = (0, 0);
    for (name, _, transcript) in run_stories() {
        let mut announced: Option<f64> = None;
        for Action { at, mark, text, .. } in hub_actions(&transcript) {
            if let Some(time) = number_after("departs at ", &text) {
                changes += usize::from(announced.is_some());
                announced = Some(time);
            } else if text.contains("'s batch departs: ") {
                let time = announced.take();
                departures += 1;
                assert!(
                    time.is_some_and(|time| (time - at).abs() < 0.0015),
                    "{name}: a batch departs at {at} s, and {time:?} was announced last"
                );
            } else if mark == '#' && text.starts_with("KILL") {
                announced = None;
            }
        }
        assert_eq!(announced, None, "{name}: an announced batch did not depart");
    }
    assert!(
        departures > 12 && changes > 0,
        "{departures} departures, {changes} changes"
    );
}

/// Returns the actions of n0.
fn hub_actions(transcript: &str) -> impl Iterator<Item = Action> {
    let actions = parse_actions(transcript).into_iter();
    actions.filter(|action| action.node == 0)
}

#[test]
fn each_probe_is_sent_at_the_announced_time_or_names_the_reason_to_be_early() {
    let mut probes = 0;
    for (name, _, transcript) in run_stories() {
        // For each node and peer: when the next probe is due.
        let mut announced: HashMap<(usize, String), f64> = HashMap::new();
        for Action { at, node, text, .. } in parse_actions(&transcript) {
            let Some((_, probe)) = text.split_once(" probes ") else {
                continue;
            };
            probes += 1;
            let peer = probe.split(' ').next().expect("a name").to_owned();
            let reason = probe.split_once('(').expect(&text).1;
            if let Some(due) = announced.remove(&(node, peer.clone())) {
                let may_be_early = ["can send", "after a recovery", "round-robin"]
                    .iter()
                    .any(|early| reason.contains(early));
                assert!(
                    at < due + 0.011,
                    "{name}: {at} s is later than the announced {due} s: {text}"
                );
                assert!(
                    at >= due - 0.011 || may_be_early,
                    "{name}: {at} s is earlier than {due} s without such a reason: {text}"
                );
            }
            if let Some(pause) = number_after("next probe in ", &text) {
                announced.insert((node, peer), at + pause);
            }
        }
    }
    assert!(probes > 20, "{probes}");
}

#[test]
fn an_invalid_story_is_refused_with_its_line_and_no_transcript() {
    let invalid = empty_folder("invalid").join("invalid.story");
    std::fs::write(&invalid, "0 broadcast n1 11\n5 heal\n").expect("a file");
    let output = trace(&[&invalid]);
    let stderr = text(&output.stderr);
    assert_eq!(
        (output.status.code(), text(&output.stdout).as_str()),
        (Some(2), "")
    );
    assert!(
        stderr.contains("invalid.story, line 2: nothing is cut"),
        "{stderr}"
    );
    let output = trace(&[Path::new("nowhere.story")]);
    assert_eq!(output.status.code(), Some(2));
    assert!(text(&output.stderr).contains("cannot read the story nowhere.story"));
}

#[test]
fn the_story_of_a_log_ends_with_polls_which_show_who_lacks_what() {
    let story = "nodes 3\n0 send n1 11\n1000 cut n2\n1500 send n0 12\n2500 end\nexpect all\n";
    let (output, folder) = trace_text(story, &[]);
    assert_eq!(output.status.code(), Some(1), "{output:?}");
    let transcript = text(&output.stdout);
    for part in ["n0 sends n1 commit 2, term 0", "FAIL: n2 is missing 12\n"] {
        assert!(transcript.contains(part), "{part}:\n{transcript}");
    }
    let page = std::fs::read_to_string(folder.join("target/runs/trace/report.html"));
    let page = page.expect("trace writes it");
    let why = "It is missing from n2's last poll.";
    assert!(page.contains(why), "the page says why n2 lacks 12");
    let (_, rest) = page.split_once(r#""event":"end""#).expect("an end");
    assert!(
        rest.contains(r#""type":"poll""#),
        "the polls are no part of the story"
    );
}

#[test]
fn a_story_ends_with_its_end_for_other_programs_too() {
    let story = "nodes 3\n0 broadcast n1 11\n150 end\nexpect all\n";
    let (output, _) = trace_text(story, &["--bin", "star"]);
    assert_eq!(output.status.code(), Some(1), "{output:?}");
    assert!(text(&output.stdout).contains("\nFAIL: n2 is missing 11\n"));
}

#[test]
fn the_times_of_a_warm_story_are_those_of_its_steps() {
    let story = "nodes 3\nwarm\n300 broadcast n1 11\n";
    let (output, _) = trace_text(story, &["--bin", "star"]);
    let request = "0.300 s  |    @    |     c1 sends it to n1";
    assert!(text(&output.stdout).contains(request), "{output:?}");
}

#[test]
fn the_lessons_nodes_refuse_stories_of_other_workloads() {
    let (output, _) = trace_text("0 send n1 11\n", &["--bin", "star"]);
    assert_eq!(output.status.code(), Some(2), "{output:?}");
    let reason = "star only supports broadcast, but the story is for kafka";
    assert!(text(&output.stderr).contains(reason), "{output:?}");
}

#[test]
fn the_story_of_transactions_says_that_they_fit_together() {
    let (output, _) = trace_text("nodes 3\n0 txn n1 r 1 w 1 6\n500 txn n2 r 1\n", &[]);
    let way = "T1: n2 acknowledged it, and it is in none of the reported anomalies.";
    assert!(text(&output.stdout).contains(way), "{output:?}");
}

#[test]
fn each_workload_has_a_built_in_story() {
    for (workload, part) in [
        ("kafka", "returns 11 12"),
        ("g-counter", "the sum 3"),
        ("pn-counter", "the sum 3"),
        ("txn-rw-register", r#"[["r",1,6]]"#),
    ] {
        let output = trace(&[Path::new("-w"), Path::new(workload)]);
        assert_eq!(output.status.code(), Some(0), "{output:?}");
        assert!(text(&output.stdout).contains(part), "{output:?}");
    }
}

#[test]
fn the_help_lists_the_commands_of_a_story() {
    let help = trace(&[Path::new("--help")]);
    assert_eq!(help.status.code(), Some(0));
    let help = text(&help.stdout);
    for word in [
        "nodes",
        "latency",
        "within",
        "journal",
        "broadcast",
        "lose",
        "cut",
        "heal",
    ] {
        assert!(help.contains(&format!(" {word} ")), "{word}: {help}");
    }
    assert!(
        help.lines().all(|line| line.chars().count() <= 80),
        "{help}"
    );
}

#[test]
fn trace_without_a_file_runs_the_default_story() {
    let default = trace(&[]);
    let file = trace(&[&default_story()]);
    assert_eq!(text(&default.stdout), text(&file.stdout));
}

#[test]
fn another_program_can_run_a_story_and_the_way_of_each_value_is_told() {
    let story = stories().join("hole.story");
    let output = trace(&[&story, Path::new("--bin"), Path::new("flood")]);
    assert_eq!(output.status.code(), Some(0), "{}", text(&output.stderr));
    let way = "value 11: reached all 5 nodes in 200 ms; n3 was last, via n1 -> n4 -> n3.";
    assert!(text(&output.stdout).contains(way), "{output:?}");
}

#[test]
fn after_a_failed_run_trace_tells_the_story_of_a_lost_value() {
    let folder = empty_folder("lost");
    let run = |args: &str| testbed(&folder, args).output().expect("the testbed starts");
    let options = "--virtual --bin flood --node-count 5 --time-limit 4 --rate 10 --quiet 1";
    let failed = text(&run(&format!("partition {options}")).stdout);
    let cause = failed
        .lines()
        .find(|line| line.starts_with("trace: "))
        .expect("a cause");
    let item = cause.rsplit(' ').next().expect("an item");
    for args in [
        format!("trace {item}"),
        format!("trace target/runs/partition {item}"),
    ] {
        let story = text(&run(&args).stdout);
        assert!(
            story.contains(&format!("\nvalue {item}: ")),
            "{args}: {story}"
        );
        assert!(story.contains("a partition drops"), "{args}: {story}");
    }
    let unknown = run("trace 9999");
    assert_eq!(unknown.status.code(), Some(2));
    let error = text(&unknown.stderr);
    assert!(error.contains("no client sent the value 9999"), "{error}");
}
