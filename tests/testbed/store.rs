//! What runs delete, and what they leave alone.

use std::time::{Duration, UNIX_EPOCH};

use crate::*;

const STORY: &str = "nodes 2\n0 broadcast n1 11";

/// Fails if the testbed writes a file that it later doesn't recognise as its own.
#[test]
fn an_evicted_run_keeps_only_its_results_and_the_users_files() {
    let dir = empty_dir("evicted");
    let run = |status, args: &str| run_command(status, installed(&dir, args));
    let script = format!("mkdir db; : >db/a; : >../notes.md\n{}", echo_node());
    let node = write_node("evicted", &script);
    run(0, &format!("{TEST_ECHO} --bin {node}"));
    let first = dir.join("store/latest").canonicalize().unwrap();
    assert!(first.join("node-files/db/a").exists());
    for _ in 0..10 {
        let stderr = run(0, &format!("{TEST_ECHO} --virtual --bin hubcast")).stderr;
        assert_eq!(stderr, "");
    }

    let files = fs::read_dir(&first).unwrap();
    let mut names = Vec::from_iter(files.map(|file| file.unwrap().file_name()));
    names.sort();
    assert_eq!(
        names,
        [".entry.json", "notes.md", "results.edn", "results.json"]
    );

    let index = read("evicted/store/index.html");
    index.assert_count(">PASS<", 11);
    index.assert_count("/report.html", 10);

    let relative = first.strip_prefix(dir.canonicalize().unwrap()).unwrap();
    let trace = run(2, &format!("trace {}", relative.display()));
    trace.stderr.assert_contains("only its results");
}

#[test]
fn picture_replaces_only_a_picture_that_nobody_has_edited() {
    let dir = empty_dir("own-picture");
    let run = |args: &str| run_command(0, testbed(&dir, args)).stdout;
    run("trace --bin hubcast");
    for _ in 0..2 {
        run("picture target/runs/trace").assert_contains(" picture.svg");
    }

    let edited = read("own-picture/picture.svg").replace("<svg ", "<svg id='mine' ");
    fs::write(dir.join("picture.svg"), &edited).unwrap();
    run("picture target/runs/trace").assert_contains(" picture-2.svg");
    assert_eq!(read("own-picture/picture.svg"), edited);
}

#[test]
fn examples_leaves_no_partial_file_behind() {
    let dir = empty_dir("partial-example");
    run_command(1, testbed_with_ulimit(&dir, "-f 1", "examples ."));
    let mut files = fs::read_dir(&dir).unwrap().flatten();
    let is_cut = |file: fs::DirEntry| [512, 1024].contains(&file.metadata().unwrap().len());
    assert!(!files.any(is_cut));
}

#[test]
fn examples_adds_nothing_to_another_stars_project() {
    let dir = empty_dir("older-project");
    let missing = ["src/star/restart.rs", "src/lesson/stories/one.story"];
    for older in ["src/star.rs", "src/star.py", "tests/star/main.rs"] {
        let _ = fs::remove_dir_all(dir.join("star"));
        run_command(0, testbed(&dir, "examples ."));
        fs::write(dir.join("star").join(older), "older").unwrap();
        for name in missing {
            fs::remove_file(dir.join("star").join(name)).unwrap();
        }
        fs::remove_file(dir.join("one.story")).unwrap();

        let stdout = run_command(0, testbed(&dir, "examples .")).stdout;
        assert!(!missing.iter().any(|it| dir.join("star").join(it).exists()));
        assert!(dir.join("one.story").exists());
        stdout.assert_contains_all(&[older, "testbed examples "]);
    }
}

#[test]
fn examples_adds_no_rust_program_beside_another_json_module() {
    let dir = empty_dir("older-json");
    fs::write(dir.join("json.rs"), "older").unwrap();

    let stdout = run_command(0, testbed(&dir, "examples .")).stdout;
    assert!(!dir.join("01-alone.rs").exists() && dir.join("01-alone.py").exists());
    stdout.assert_contains_all(&["json.rs", "testbed examples "]);
}

#[test]
fn examples_completes_a_project_that_it_left_unfinished() {
    let dir = empty_dir("unfinished-project");
    run_command(0, testbed(&dir, "examples ."));
    fs::remove_dir_all(dir.join("star/tests")).unwrap();
    fs::remove_file(dir.join("star/Cargo.toml")).unwrap();

    run_command(0, testbed(&dir, "examples ."));
    assert!(dir.join("star/tests/star/main.rs").exists() && dir.join("star/Cargo.toml").exists());
}

/// Changes a file's modification time, in nanoseconds.
fn change_time(path: &Path, change: impl Fn(u64) -> u64) {
    let file = fs::File::open(path).unwrap();
    let time = file.metadata().unwrap().modified().unwrap();
    let nanos = change(time.duration_since(UNIX_EPOCH).unwrap().as_nanos() as u64);
    let time = UNIX_EPOCH + Duration::from_nanos(nanos);
    file.set_modified(time).unwrap();
}

#[test]
fn a_file_whose_time_an_archive_has_rounded_is_still_the_testbeds() {
    const SECOND: u64 = 1_000_000_000;
    let dir = empty_dir("rounded-times");
    let run = dir.join("target/runs/test-echo");
    let repeat = || run_command(0, testbed(&dir, &format!("{TEST_ECHO} --virtual")));
    let is_kept = |change: &dyn Fn(u64) -> u64| {
        change_time(&run.join("history.txt"), change);
        repeat();
        fs::remove_file(run.join("history.txt.1")).is_ok()
    };
    repeat();

    for unit in [SECOND, 2 * SECOND, 10_000_000, 1_000_000, 1000, 100] {
        assert!(!is_kept(&|time| time - time % unit), "down to {unit} ns");
        assert!(!is_kept(&|time| time.next_multiple_of(unit)), "{unit} ns");
    }
    // Some archivers keep times as floating-point numbers.
    assert!(!is_kept(&|time| time as f64 as u64));

    // An edit that keeps the length: right after the run, or later and before archiving.
    assert!(is_kept(&|time| time - time % 1_000_000 + 4_500_000));
    assert!(is_kept(&|time| time - time % SECOND + 3 * SECOND));
}

#[test]
fn a_command_that_only_the_report_has_outlasts_the_report() {
    let dir = empty_dir("older-entry");
    let run = |args: &str| run_command(0, installed(&dir, &format!("{TEST_ECHO} {args}")));
    run("--virtual --seed 77");

    // Earlier versions wrote no such member. The file keeps its length and its time.
    let entry = dir.join("store/latest/.entry.json").canonicalize().unwrap();
    let time = entry.metadata().unwrap().modified().unwrap();
    let text = fs::read_to_string(&entry).unwrap();
    fs::write(&entry, text.replace("command_line", "unknown_name")).unwrap();
    fs::File::open(&entry).unwrap().set_modified(time).unwrap();

    for _ in 0..10 {
        run("--virtual");
        read("older-entry/store/index.html").assert_contains("--virtual --seed 77<");
    }
    assert!(!entry.with_file_name("report.html").exists());
}

#[test]
fn reusing_a_directory_preserves_the_story_being_played() {
    let dir = empty_dir("story-in-run");
    let story = dir.join("target/runs/trace/my.story");
    run_command(0, testbed(&dir, "trace --bin hubcast"));
    fs::write(&story, STORY).unwrap();
    let args = "trace target/runs/trace/my.story --bin hubcast";
    run_command(0, testbed(&dir, args));
    assert!(story.exists());
}

#[test]
fn node_files_do_not_carry_over_between_runs() {
    let script = format!("mkdir state || exit 1; touch state/a\n{}", echo_node());
    let node = write_node("stateful", &script);
    let dir = empty_dir("stateful-run");
    for _ in 0..2 {
        run_command(0, testbed(&dir, &format!("{TEST_ECHO} --bin {node}")));
    }
}

#[test]
fn repeating_a_challenge_keeps_what_the_user_saved_in_its_directory() {
    let dir = empty_dir("own-challenge");
    let run = || run_command(0, testbed(&dir, "challenges 1 --virtual"));
    let names = ["history.txt", "node-logs/n0.log", "node-files/notes.md"];
    run();
    for name in names {
        fs::write(dir.join("target/runs/challenges/1").join(name), "mine").unwrap();
    }

    run();
    for name in [
        "history.txt.1",
        "node-logs/n0.log.1",
        "node-files.1/notes.md",
    ] {
        let path = format!("own-challenge/target/runs/challenges/1/{name}");
        assert_eq!(read(&path), "mine");
    }
    assert!(!dir.join("target/runs/challenges/1/report.html.1").exists());
}

#[test]
fn a_file_saved_during_a_run_survives_under_the_name_of_a_result() {
    let dir = empty_dir("own-results");
    fs::write(dir.join("thesis"), "mine").unwrap();
    let save = "echo mine >../story.svg; ln -s ../../../thesis ../report.html";
    let node = write_node("saving", &format!("{save}\n{}", echo_node()));
    run_command(0, testbed(&dir, &format!("{TEST_ECHO} --bin {node}")));
    run_command(
        0,
        testbed(&dir, &format!("{TEST_ECHO} --virtual --bin hubcast")),
    );

    assert_eq!(read("own-results/thesis"), "mine");
    assert_eq!(
        read("own-results/target/runs/test-echo/story.svg.1"),
        "mine\n"
    );
}

#[test]
fn a_failed_write_leaves_no_file_that_would_pass_for_the_users() {
    let dir = empty_dir("partial-files");
    run_command(0, testbed(&dir, "trace --bin hubcast"));
    let draw = "picture target/runs/trace";
    run_command(0, testbed(&dir, draw));
    let picture = read("partial-files/picture.svg");

    run_command(1, testbed_with_ulimit(&dir, "-f 1", draw));
    assert_eq!(read("partial-files/picture.svg"), picture);

    let echo = format!("{TEST_ECHO} --virtual --bin hubcast");
    run_command(1, testbed_with_ulimit(&dir, "-f 0", &echo));
    run_command(0, testbed(&dir, &echo));
    assert!(!dir.join("target/runs/test-echo/messages.jsonl.1").exists());
}

#[test]
fn a_failed_write_leaves_the_list_of_runs_whole() {
    let dir = empty_dir("whole-list");
    run_command(0, installed(&dir, "trace"));
    let list = read("whole-list/store/runs.js");

    let mut trace = shell(
        "ulimit -f 0; exec \"$0\" trace",
        env!("CARGO_BIN_EXE_hubcast"),
    );
    assert_ne!(output(trace.current_dir(&dir)).status, Some(0));
    assert_eq!(read("whole-list/store/runs.js"), list);
}
