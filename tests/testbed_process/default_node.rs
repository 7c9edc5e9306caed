//! A command runs the star, unless it needs the full node. `sources.rs` has the star's own project.

use std::io::{BufRead, BufReader};

use crate::*;

const SMALL: &str = "--virtual --node-count 3 --rate 20 --time-limit 3";

/// Checks that the screen of `testbed ARGS` names `node` on its first line, and no other.
#[track_caller]
fn assert_named(screen: &str, node: &str, args: &str) {
    let first = screen.lines().next().unwrap_or_default();
    let names = ["star", "hubcast"].into_iter();
    let named = Vec::from_iter(names.filter(|name| first.contains(name)));
    assert_eq!(named, [node], "for `{args}`: {first}");
}

/// Runs `testbed ARGS`, which must pass on `node` alone. Returns the run's report.
#[track_caller]
fn run_on(dir: &Path, node: &str, args: &str) -> String {
    let _ = fs::remove_dir_all(dir.join("target"));
    assert_named(&run_command(0, testbed(dir, args)).stdout, node, args);

    let mut run = dir.join("target/runs");
    while !run.join("results.json").exists() {
        let mut runs = files::list_visible(&run);
        runs.retain(|path| path.is_dir());
        assert_eq!(runs.len(), 1, "`{args}` should make one run: {runs:?}");
        run = runs.remove(0);
    }

    let read = |file| fs::read_to_string(run.join(file)).unwrap();
    read("results.json").assert_contains(&format!(r#""program":"{node}""#));
    read("report.html")
}

/// The first line that `testbed ARGS` prints before it serves the playground.
fn start_playing(dir: &Path, args: &str) -> String {
    let mut child = spawn_with_pipes(testbed(dir, args).env("BROWSER", "true"));
    let mut lines = BufReader::new(child.stdout.take().unwrap()).lines();
    let first = lines.next();

    send_signal("-INT", child.id());
    child.wait().unwrap();
    first.expect(args).unwrap()
}

/// The arguments of the command in a field of a report's data.
fn find_command<'a>(report: &'a str, field: &str) -> &'a str {
    report.between(&format!(r#""{field}":"testbed "#), "\"")
}

#[test]
fn a_run_and_its_reports_command_test_the_same_one_node() {
    let dir = empty_dir("default-run");
    for (node, args) in [
        ("star", "efficient SMALL"),
        ("star", "partition SMALL"),
        ("star", "workload broadcast SMALL"),
        ("star", "test -w broadcast SMALL --nemesis pause"),
        ("star", "challenges 3a --virtual"),
        ("hubcast", "efficient SMALL --bin hubcast"),
        ("hubcast", "challenges 3a --virtual --bin hubcast"),
        ("hubcast", "challenges 1 --virtual"),
        ("hubcast", "partition SMALL -w g-set"),
        ("hubcast", "partition SMALL --nemesis kill"),
        ("hubcast", "crash SMALL --nemesis-interval 0.5"),
        ("hubcast", "efficient SMALL --within-ms 500"),
        ("hubcast", "efficient SMALL -- --hubs 1"),
        ("hubcast", "efficient SMALL --stall-ms 5"),
    ] {
        let report = run_on(&dir, node, &args.replace("SMALL", SMALL));
        run_on(&dir, node, find_command(&report, "command"));
    }
}

#[test]
fn a_story_and_its_reports_commands_test_the_same_one_node() {
    let dir = empty_dir("default-story");
    for (node, story, option) in [
        ("star", "0 broadcast n1 11\nexpect all", ""),
        ("star", "0 broadcast n1 11\n900 kill n2", ""),
        ("star", "warm\n0 broadcast n1 11", "--bin star"),
        ("hubcast", "0 broadcast n1 11", "--bin hubcast"),
        ("hubcast", "0 broadcast n1 11\n900 kill n2\nexpect all", ""),
        ("hubcast", "within 400\n0 broadcast n1 11", ""),
        ("hubcast", "journal\n0 broadcast n1 11", ""),
        ("hubcast", "warm\n0 broadcast n1 11", ""),
        ("hubcast", "0 add n1 11", ""),
    ] {
        fs::write(dir.join("my.story"), format!("nodes 3\n{story}")).unwrap();
        let report = run_on(&dir, node, &format!("trace my.story {option}"));
        run_on(&dir, node, find_command(&report, "trace"));

        let typed = format!("play --story my.story {option}");
        for args in [&typed, find_command(&report, "play")] {
            assert_named(&start_playing(&dir, args), node, args);
        }
    }
    run_on(&dir, "star", "trace");
}

#[test]
fn a_reports_command_avoids_a_users_file_with_our_nodes_name() {
    let dir = empty_dir("default-hidden");
    for (node, setting) in [("star", "nodes 3"), ("hubcast", "journal")] {
        write_script(&dir.join(node), "exit 1");
        let story = format!("{setting}\n0 broadcast n1 11");
        fs::write(dir.join("my.story"), story).unwrap();

        let report = run_on(&dir, node, "trace my.story");
        let again = run_command(0, testbed(&dir, find_command(&report, "trace")));
        assert_named(&again.stdout, node, "the report's command");
    }
}

#[test]
fn torture_gives_stories_to_the_star_and_random_runs_to_hubcast() {
    for (node, args) in [("star", "torture"), ("hubcast", "torture --runs 1")] {
        assert_named(&run(0, "default-torture", args).stdout, node, args);
    }
}

#[test]
fn challenges_gives_only_broadcast_to_the_star() {
    let stdout = run(0, "default-challenges", "challenges 1 3a --virtual").stdout;
    let first = stdout.lines().next().unwrap();

    for (id, node) in [("1", "hubcast"), ("3a", "star")] {
        first.assert_contains(node);
        let path = format!("default-challenges/target/runs/challenges/{id}/results.json");
        read(&path).assert_contains(&format!(r#""program":"{node}""#));
    }
}

#[test]
fn an_installed_hubcast_says_that_its_star_has_no_edits() {
    let dir = empty_dir("default-installed");
    for args in ["trace", "torture", &format!("efficient {SMALL}")] {
        let stdout = run_command(0, installed(&dir, args)).stdout;
        let first = stdout.lines().next().unwrap();
        first.assert_contains("the installed star");
    }
}

#[test]
fn a_missing_star_is_an_error_and_no_other_node_runs() {
    let dir = empty_dir("default-missing");
    let stderr = run_command(2, testbed_beside(&dir, "efficient")).stderr;
    stderr.assert_contains_all(&["no node program at ", "/star: "]);
    assert!(!dir.join("target").exists());
}
