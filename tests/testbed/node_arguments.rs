//! The arguments after `--` reach the `--bin` program, and suggested commands repeat them.

use crate::*;

/// The end of a command line, with arguments that need quoting or look like the testbed's options.
const NODE: &str = r"--bin ./node -- --help 'it'\''s $HOME' '' --seed=2";

/// What the node of [`dir_with_node`] records if it gets those arguments.
const RECEIVED: &str = "[--help][it's $HOME][][--seed=2]\n";

/// Creates a directory with a `node` that records its arguments, and then runs `script`.
fn dir_with_node(name: &str, script: &str) -> PathBuf {
    let dir = empty_dir(name);
    let file = quote(dir.join("received"));
    let record = format!(r#"echo "$(printf '[%s]' "$@")" >> {file}"#);
    write_script(&dir.join("node"), &format!("{record}\n{script}"));
    dir
}

/// Asserts that some node has started, and that each one got the arguments of [`NODE`].
#[track_caller]
fn assert_received(dir: &Path) {
    let received = fs::read_to_string(dir.join("received")).expect("a node should have started");
    assert!(!received.is_empty());
    assert_eq!(received.replace(RECEIVED, ""), "");
}

/// A command as it appears in a JSON string.
fn in_json(command: &str) -> String {
    format!("{}\"", command.replace('\\', r"\\"))
}

#[test]
fn challenges_pass_the_arguments() {
    let dir = dir_with_node("arguments-challenges", "exit 1");
    run_command(1, testbed(&dir, &format!("challenges 1 {NODE}")));
    assert_received(&dir);
}

#[test]
fn challenges_pass_the_arguments_to_maelstrom() {
    let name = "arguments-maelstrom";
    let dir = dir_with_node(name, "exit 1");
    let maelstrom = write_bin(name, r#"printf '[%s]' "$@" > arguments; echo >> arguments"#);
    let mut command = testbed(&dir, &format!("challenges 1 --maelstrom {NODE}"));
    run_command(1, command.env("MAELSTROM", maelstrom));

    let arguments = read(&format!("{name}/target/runs/challenges/1/arguments"));
    arguments.assert_ends_with(&format!("[--]{RECEIVED}"));
}

#[test]
fn torture_passes_and_repeats_the_arguments() {
    let node = shell_node(r#"*'"topology"'*) body='"type":"topology_ok"' ;; *) exit 1 ;;"#);
    let dir = dir_with_node("arguments-torture", &node);
    let exited = run_command(1, testbed(&dir, &format!("torture broadcast {NODE}")));

    assert_received(&dir);
    for label in ["rerun:  testbed trace ", "watch:  testbed play "] {
        let line = exited.stdout.between(&format!("\n{label}"), "\n");
        line.assert_ends_with(&format!(".story {NODE}"));
    }
}

#[test]
fn trace_passes_and_repeats_the_arguments() {
    let dir = dir_with_node("arguments-trace", &shell_node("*) exit 1 ;;"));
    run_command(1, trace_story(&dir, "nodes 1\n0 add n0 1\n", NODE));

    assert_received(&dir);
    let trace = in_json(&format!("trace my.story {NODE}"));
    let play = in_json(&format!("play --story my.story {NODE}"));
    read("arguments-trace/target/runs/trace/report.html").assert_contains_all(&[&trace, &play]);
    read("arguments-trace/target/runs/trace/.entry.json").assert_contains(&trace);
}

#[test]
fn play_passes_and_repeats_the_arguments() {
    let dir = dir_with_node("arguments-play", &echo_node());
    let mut command = testbed(&dir, &format!("play {NODE}"));
    let _server = Server::start(command.env("BROWSER", "true"));
    wait_until(|| fs::metadata(dir.join("received")).is_ok_and(|file| file.len() > 0));

    assert_received(&dir);
    let play = in_json(&format!("play {NODE}"));
    read("arguments-play/target/runs/play/.entry.json").assert_contains(&play);
}

#[test]
fn a_node_in_memory_ignores_its_arguments() {
    let trace = |args| run(0, "arguments-memory", args).stdout;
    assert_eq!(trace("trace --bin star -- --x"), trace("trace --bin star"));
}

#[test]
fn arguments_without_a_program_are_a_usage_error() {
    for command in ["challenges", "torture", "trace", "play"] {
        let exited = run(2, "arguments-no-bin", &format!("{command} -- --hubs 2"));
        let expected = format!("{command} takes arguments after -- only with --bin");
        exited.stderr.assert_contains(&expected);
    }
}

#[test]
fn an_option_of_the_run_gets_a_note_if_only_the_node_got_it() {
    let dir = dir_with_node("arguments-misplaced", "exit 1");
    for (args, notes) in [
        ("-- --nemesis partition --rate=5", 2),
        ("--latency=5 -- --latency 5", 0),
        ("-- --workload x --topology tree --seed 2 --rate-limit 5", 0),
    ] {
        let exited = output(testbed(&dir, &format!("test -w echo --bin ./node {args}")));
        assert_eq!(exited.stdout.matches(" after --").count(), notes, "{args}");
    }
}
