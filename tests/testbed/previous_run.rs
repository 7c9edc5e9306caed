//! The line that shows what the last change to a node bought.

use crate::*;

const STAR: &str = "efficient --virtual --bin star --node-count 5 --time-limit 1";

/// The line that should follow a run with this output.
fn describe(stdout: &str) -> String {
    let figure = |row: &str| {
        let rest = stdout.lines().find_map(|line| line.strip_prefix(row));
        rest.unwrap().split_whitespace().next().unwrap()
    };
    format!(
        "previous run: {} messages per operation, median {} ms, maximum {} ms,\n  \
         {} bytes per operation\n",
        figure("messages per operation"),
        figure("stable latency, median"),
        figure("stable latency, maximum"),
        figure("bytes per operation")
    )
}

#[test]
fn a_second_run_shows_the_figures_of_the_first_on_stderr() {
    let dir = empty_dir("previous");
    for command in [testbed, installed] {
        let first = run_command(0, command(&dir, STAR));
        first.stderr.assert_lacks("previous run");

        let retyped = "efficient --time-limit 1 --seed 1 --node-count 5 --bin star --virtual";
        let second = run_command(0, command(&dir, retyped));
        second.stderr.assert_starts_with(&describe(&first.stdout));
        assert_eq!(second.stdout, first.stdout);
    }
}

#[test]
fn only_a_run_with_the_same_options_is_shown() {
    let dir = empty_dir("previous-options");
    let run = |args: &str| output(installed(&dir, args));
    let first = run(STAR);

    for other in [
        format!("{STAR} --seed 2"),
        format!("{STAR} --rate 50"),
        STAR.replace("star", "flood"),
        STAR.replace("efficient", "partition"),
    ] {
        run(&other).stderr.assert_lacks("previous run");
    }
    run(STAR)
        .stderr
        .assert_starts_with(&describe(&first.stdout));
}

#[test]
fn a_program_is_known_by_its_path_and_arguments() {
    let dir = empty_dir("previous-program");
    let node = broadcast_node(READS_NOTHING);
    fs::create_dir(dir.join("other")).unwrap();
    write_script(&dir.join("node"), &node);
    write_script(&dir.join("other/node"), &node);
    let run = |bin: &str| {
        let args = format!("efficient --node-count 1 --time-limit 1 --quiet 0 --bin {bin}");
        output(installed(&dir, &args)).stderr
    };

    for bin in ["./node", "other/node", "./node -- fast"] {
        assert_eq!(run(bin), "", "for {bin}");
    }
    write_script(&dir.join("node"), &format!("# edited\n{node}"));
    run(&quote(dir.join("node"))).assert_starts_with("previous run: 0.00 messages per operation");
}

#[test]
fn the_previous_run_leaves_a_failures_screen_unchanged() {
    let dir = empty_dir("previous-full");
    let args = "partition --virtual --bin flood --time-limit 3 --rate 20";
    let [first, second] = [(); 2].map(|()| run_command(1, testbed(&dir, args)));
    assert_eq!(second.stdout, first.stdout);

    let screen = second.stderr + &second.stdout;
    screen.assert_contains_all(&["previous run: ", "\nmore:   --verbose "]);
    screen.assert_contains("a partition drops");
    text::assert_verdict_in_view(&screen, 50);
}
