//! Golden tests for hubcast's own nodes. `testbed trace` runs each `tests/stories/NAME.story`, and
//! its transcript must equal `NAME.txt`. If there is a `NAME.svg`, the picture must match byte for
//! byte.
//!
//! After an intended change in behaviour, regenerate the files and review the diff:
//!
//! ```text
//! REFRESH=1 cargo test --test stories && git diff tests/stories
//! ```

use std::path::{Path, PathBuf};
use std::process::Output;
use std::sync::atomic::{AtomicUsize, Ordering};

#[path = "support/processes.rs"]
mod processes;
#[path = "support/text.rs"]
mod text;
use processes::{empty_dir, testbed, text};
use text::Text;

/// The maximum width of a transcript, in characters.
const MAX_WIDTH: usize = 80;

fn stories() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/stories")
}

/// The story that `trace` plays by default.
fn default_story() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("src/testbed/sim/story/default.story")
}

fn trace(args: &[&Path]) -> Output {
    trace_in_dir(args).0
}

/// Runs `testbed trace`, and returns its output and working directory.
fn trace_in_dir(args: &[&Path]) -> (Output, PathBuf) {
    static CALLS: AtomicUsize = AtomicUsize::new(0);
    // Tests run in parallel, and the testbed allows only one trace per directory at a time.
    let call = CALLS.fetch_add(1, Ordering::Relaxed);
    let dir = empty_dir(&call.to_string());
    let mut command = testbed(&dir, "trace");
    let output = command.args(args).env("RUN_SH", "./run.sh").output();
    (output.unwrap(), dir)
}

/// Like [`trace_in_dir`], for a story given as a string.
fn trace_text(story: &str, args: &[&str]) -> (Output, PathBuf) {
    static STORIES: AtomicUsize = AtomicUsize::new(0);
    let story_number = STORIES.fetch_add(1, Ordering::Relaxed);
    let file = empty_dir(&format!("story-{story_number}")).join("my.story");
    std::fs::write(&file, story).unwrap();
    let args = args.iter().map(Path::new);
    trace_in_dir(&[&*file].into_iter().chain(args).collect::<Vec<_>>())
}

/// Returns the sorted paths of the files with this extension.
fn find_files(extension: &str) -> Vec<PathBuf> {
    let mut files: Vec<PathBuf> = std::fs::read_dir(stories())
        .unwrap()
        .map(|file| file.unwrap().path())
        .collect();
    files.retain(|path| path.extension().is_some_and(|end| end == extension));
    files.sort();
    files
}

/// Runs every story, and returns each one's name, path and transcript.
fn run_stories() -> Vec<(String, PathBuf, String)> {
    let mut files = find_files("story");
    files.push(default_story());
    assert!(files.len() >= 10, "{files:?}");
    let run = |path: PathBuf| {
        let name = path.file_stem().unwrap().to_string_lossy();
        let output = trace(&[&path]);
        assert_eq!(output.status.code(), Some(0), "{}", text(&output.stderr));
        (name.into_owned(), path.clone(), text(&output.stdout))
    };
    files.into_iter().map(run).collect()
}

#[test]
fn tracing_a_value_before_any_run_reports_that_none_exist() {
    let output = trace(&[Path::new("6")]);
    let error = text(&output.stderr);
    assert_eq!(output.status.code(), Some(2), "{error}");
    error.assert_contains("cannot trace 6: there are no runs in");
}

#[test]
fn transcripts_match_their_golden_files_and_fit_80_columns() {
    let refresh = std::env::var_os("REFRESH").is_some();
    let mut changed = Vec::new();
    for (name, path, actual) in run_stories() {
        let too_long = actual.lines().find(|line| line.chars().count() > MAX_WIDTH);
        assert_eq!(too_long, None, "{name}");
        let path = stories()
            .join(path.file_name().unwrap())
            .with_extension("txt");
        if refresh {
            std::fs::write(&path, &actual).unwrap();
            continue;
        }
        let golden = std::fs::read_to_string(&path).unwrap_or_default();
        if golden != actual {
            let first = actual
                .lines()
                .zip(golden.lines())
                .find(|(actual, golden)| actual != golden);
            let (actual, golden) = first.unwrap_or(("(its end)", "(its end)"));
            changed.push(format!("{name}, before:\n{golden}\nnow:\n{actual}"));
        }
    }
    assert!(
        changed.is_empty(),
        "{}\nIf this is intended: REFRESH=1 cargo test --test stories",
        changed.join("\n")
    );
}

#[test]
fn pictures_match_their_golden_files_and_are_legible_in_a_readme() {
    let pictures = find_files("svg");
    assert!(!pictures.is_empty(), "found no golden pictures");
    for path in pictures {
        let story = path.with_extension("story");
        let (_, dir) = trace_in_dir(&[&story]);
        let actual = dir.join("target/runs/trace/story.svg");
        let actual = std::fs::read_to_string(actual).unwrap();
        if std::env::var_os("REFRESH").is_some() {
            std::fs::write(&path, &actual).unwrap();
        }
        let golden = std::fs::read_to_string(&path).unwrap();
        let name = path.display();
        assert!(
            golden == actual,
            "{name} has changed. If this is intended: \
             REFRESH=1 cargo test --test stories"
        );
        // A README shows the picture 900 pixels wide, as an image that cannot load other files.
        let width = actual.split("width=\"").nth(1).unwrap().split('"').next();
        let width: f64 = width.unwrap().parse().unwrap();
        assert!(width <= 900.0, "{name} is too wide: {width}");
        for size in actual.split("font-size=\"").skip(1) {
            let size = size.split('"').next().and_then(|size| size.parse().ok());
            assert!(
                size.is_some_and(|size: f64| size >= 14.0),
                "{name}: {size:?}"
            );
        }
        for word in ["<script", "href", "url(", "@import", "<foreignObject"] {
            assert!(!actual.contains(word), "{name}: {word}");
        }
    }
}

#[test]
fn a_restarted_node_gets_its_topology_again() {
    let story = "nodes 3\nexpect all\n0 kill n1\n100 start n1\n500 broadcast n1 11\n";
    let (output, _) = trace_text(story, &["--bin", "flood"]);
    assert_eq!(output.status.code(), Some(0), "{output:?}");
}

#[test]
fn an_invalid_story_is_rejected_with_its_line_number() {
    let invalid = empty_dir("invalid").join("invalid.story");
    std::fs::write(&invalid, "0 broadcast n1 11\n5 heal\n").unwrap();
    let output = trace(&[&invalid]);
    let stderr = text(&output.stderr);
    assert_eq!(
        (output.status.code(), text(&output.stdout).as_str()),
        (Some(2), "")
    );
    stderr.assert_contains("invalid.story, line 2: nothing is cut");
    let output = trace(&[Path::new("nowhere.story")]);
    assert_eq!(output.status.code(), Some(2));
    text(&output.stderr).assert_contains("cannot read the story nowhere.story");
}

#[test]
fn a_log_story_ends_with_polls_that_reveal_missing_entries() {
    let story = "nodes 3\n0 send n1 11\n1000 cut n2\n1500 send n0 12\n2500 end\nexpect all\n";
    let (output, dir) = trace_text(story, &[]);
    assert_eq!(output.status.code(), Some(1), "{output:?}");
    let transcript = text(&output.stdout);
    for part in ["n0 sends n1 commit 2, term 0", "FAIL: n2 is missing 12\n"] {
        transcript.assert_contains(part);
    }
    let page = std::fs::read_to_string(dir.join("target/runs/trace/report.html")).unwrap();
    let why = "It is missing from n2's last poll.";
    assert!(page.contains(why), "the page should say why n2 lacks 12");
    let (_, rest) = page.split_once(r#""event":"end""#).unwrap();
    assert!(
        rest.contains(r#""type":"poll""#),
        "the final polls should come after the story"
    );
}

#[test]
fn end_stops_a_story_for_other_programs_too() {
    let story = "nodes 3\n0 broadcast n1 11\n150 end\nexpect all\n";
    let (output, _) = trace_text(story, &["--bin", "star"]);
    assert_eq!(output.status.code(), Some(1), "{output:?}");
    text(&output.stdout).assert_contains("\nFAIL: n2 is missing 11\n");
}

#[test]
fn warming_up_does_not_shift_a_storys_step_times() {
    let story = "nodes 3\nwarm\n300 broadcast n1 11\n";
    let (output, _) = trace_text(story, &["--bin", "star"]);
    let request = "0.300 s  |    @    |     c1 sends it to n1";
    assert!(text(&output.stdout).contains(request), "{output:?}");
}

#[test]
fn lesson_nodes_reject_stories_for_other_workloads() {
    let (output, _) = trace_text("0 send n1 11\n", &["--bin", "star"]);
    assert_eq!(output.status.code(), Some(2), "{output:?}");
    let reason = "star only supports broadcast, but the story is for kafka";
    assert!(text(&output.stderr).contains(reason), "{output:?}");
}

#[test]
fn a_transaction_story_reports_no_anomalies() {
    let (output, _) = trace_text("nodes 3\n0 txn n1 r 1 w 1 6\n500 txn n2 r 1\n", &[]);
    let summary = "T1: n2 acknowledged it, and it is in none of the reported anomalies.";
    assert!(text(&output.stdout).contains(summary), "{output:?}");
}

#[test]
fn each_workload_has_a_built_in_story() {
    for (workload, part) in [
        ("kafka", "returns 12 11"),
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
fn the_help_lists_the_story_commands() {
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
fn values_are_traced_for_other_programs_too() {
    let story = stories().join("hole.story");
    let output = trace(&[&story, Path::new("--bin"), Path::new("flood")]);
    assert_eq!(output.status.code(), Some(0), "{}", text(&output.stderr));
    let summary = "value 11: reached all 5 nodes in 200 ms; n3 was last, via n1 -> n4 -> n3.";
    assert!(text(&output.stdout).contains(summary), "{output:?}");
}

#[test]
fn trace_explains_a_lost_value_after_a_failed_run() {
    let dir = empty_dir("lost");
    let run = |args: &str| testbed(&dir, args).output().unwrap();
    let options = "--virtual --bin flood --node-count 5 --time-limit 4 --rate 10 --quiet 1";
    let failed = text(&run(&format!("partition {options}")).stdout);
    let cause = failed
        .lines()
        .find(|line| line.starts_with("trace: "))
        .unwrap();
    let item = cause.rsplit(' ').next().unwrap();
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
    error.assert_contains("no client sent the value 9999");
}
