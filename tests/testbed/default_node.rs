//! Without `--bin`, `broadcast` runs the star, and other workloads run the full node. What the star
//! cannot do is refused. The project that `examples` writes has only the star.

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

/// Runs a command that must be refused before it tests anything. Returns the arguments of the
/// commands that it offers instead.
#[track_caller]
fn refuse(mut command: Command) -> Vec<String> {
    let Exited { stdout, stderr, .. } = run_command(2, &mut command);
    assert_eq!(stdout, "");
    for runs in ["target", "store"] {
        assert!(!command.get_current_dir().unwrap().join(runs).exists());
    }

    let offers = stderr.lines().filter_map(|line| line.strip_prefix("  "));
    offers.map(|it| it.after(" ").to_owned()).collect()
}

/// Writes the star's project, and returns its root.
fn export_project(name: &str) -> PathBuf {
    let dir = empty_dir(name);
    run_command(0, installed(&dir, "examples lesson"));
    dir.join("lesson/star")
}

#[test]
fn a_refusal_offers_commands_that_run_the_node_they_name() {
    const TINY: &str = "--virtual --node-count 2 --rate 10 --time-limit 1";
    let (full_node, both) = (&["hubcast"][..], &["hubcast", "star"][..]);
    for (args, nodes) in [
        ("efficient TINY --log warn", full_node),
        ("efficient TINY --stall-ms 5", full_node),
        ("efficient TINY -- --hubs 1", both),
        ("efficient TINY -- --mine", &["star"]),
        ("test -w broadcast TINY --nemesis kill", both),
        ("crash TINY", both),
        ("torture --runs 1", full_node),
    ] {
        let dir = empty_dir("default-refused");
        let args = args.replace("TINY", TINY);
        let offers = refuse(testbed(&dir, &args));
        assert_eq!(offers.len(), nodes.len(), "for `{args}`: {offers:?}");

        for node in nodes {
            let option = format!(" --bin {node}");
            let offer = offers.iter().find(|it| it.contains(&option)).expect(node);
            assert_eq!(offer.replace(&option, ""), args);

            // Such a short run may prove too little to pass.
            let exited = output(testbed(&dir, offer));
            assert!(matches!(exited.status, Some(0 | 1)), "{exited:?}");
            assert_named(&exited.stdout, node, offer);
        }
    }
}

/// Checks that `hubcast ARGS` fails the project's star, and that `--bin hubcast` passes.
#[track_caller]
fn assert_only_full_node_passes(dir: &Path, args: &str) {
    let stdout = run_command(1, installed(dir, args)).stdout;
    assert_named(&stdout, "star", args);
    stdout.assert_lacks("PASS");

    let args = format!("{args} --virtual --bin hubcast");
    let stdout = run_command(0, installed(dir, &args)).stdout;
    assert_named(&stdout, "hubcast", &args);
}

#[test]
fn an_exported_star_without_echo_fails_that_workload() {
    let project = export_project("default-project-echo");
    assert_only_full_node_passes(&project.join("src/star"), TEST_ECHO);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn an_exported_star_without_echo_fails_the_first_challenge() {
    let project = export_project("default-project-challenge");
    for place in [".", "src/star"] {
        assert_only_full_node_passes(&project.join(place), "challenges 1");
    }
}

#[test]
fn an_exported_star_that_does_not_compile_passes_nothing() {
    let project = export_project("default-project-broken");
    star_edit::apply(&project.join("src"), &[star_edit::SYNTAX_ERROR]);

    for place in [".", "src/star"] {
        for args in [TEST_ECHO, "challenges 1"] {
            let exited = run_command(2, installed(&project.join(place), args));
            exited.stderr.assert_contains("link.rs:");
            assert_eq!(exited.stdout, "");
        }
    }
}

#[test]
fn an_exported_project_refuses_a_story_for_the_full_node() {
    let project = export_project("default-project-story");
    for (place, setting) in [(".", "journal"), ("src", "within 400")] {
        let dir = project.join(place);
        let story = format!("nodes 2\n{setting}\n0 broadcast n1 11");
        fs::write(dir.join("my.story"), story).unwrap();

        let offers = refuse(installed(&dir, "trace my.story"));
        let args = "trace my.story --bin hubcast";
        assert!(offers.iter().any(|it| it == args), "{offers:?}");
        assert_named(
            &run_command(0, installed(&dir, args)).stdout,
            "hubcast",
            args,
        );
    }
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
        ("hubcast", "partition SMALL -w g-set --nemesis kill"),
        ("hubcast", "workload g-set SMALL --stall-ms 5 --log warn"),
        ("hubcast", "workload g-set SMALL -- --hubs 1"),
        (
            "hubcast",
            "crash SMALL --nemesis-interval 0.5 --bin hubcast",
        ),
        ("hubcast", "efficient SMALL --bin hubcast -- --hubs 1"),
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
        ("star", "0 broadcast n1 11\n900 kill n2\nexpect all", ""),
        ("star", "warm\n0 broadcast n1 11", ""),
        ("star", "journal\n0 broadcast n1 11", "--bin star"),
        ("hubcast", "0 broadcast n1 11", "--bin hubcast"),
        ("hubcast", "within 400\n0 broadcast n1 11", ""),
        ("hubcast", "journal\n0 broadcast n1 11", ""),
        ("hubcast", "warm\n0 broadcast n1 11", "--bin hubcast"),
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
    for (node, args) in [
        ("star", "torture"),
        ("hubcast", "torture --runs 1 --bin hubcast"),
        ("hubcast", "torture --runs 1 -w g-set"),
    ] {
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
