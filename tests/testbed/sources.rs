//! `--bin FILE.rs`, and the star's project that `examples` writes.

use std::collections::BTreeSet;

use crate::star_edit::*;
use crate::*;

/// The star's project, moved away from the other examples, in a path with a space.
struct Home(PathBuf);

impl Home {
    fn new(name: &str) -> Home {
        let dir = empty_dir(&format!("at home-{name}"));
        run_command(0, installed(&dir, "examples lesson"));
        fs::create_dir(dir.join("tmp")).unwrap();

        fs::rename(dir.join("lesson/star"), dir.join("my star")).unwrap();
        Home(dir.join("my star"))
    }

    fn edit(&self, edit: Patch) {
        star_edit::apply(&self.0.join("src"), &[edit]);
    }

    fn command(&self, args: &str) -> Command {
        let mut command = installed(&self.0, args);
        command.env("TMPDIR", self.0.join("../tmp"));
        command
    }

    /// The command `SCRIPT ARGS`, typed in the subdirectory `place`, with hubcast installed.
    fn run_sh(&self, place: &str, script: &str, args: &str) -> Command {
        let installed = Path::new(env!("CARGO_BIN_EXE_hubcast")).parent().unwrap();
        let path = format!("{}:{}", installed.display(), std::env::var("PATH").unwrap());
        let mut command = as_typed(clean_command(script), script, &self.0.join(place), args);
        command.env("PATH", path);
        command
    }

    /// Runs `hubcast ARGS`, which must leave no build behind.
    #[track_caller]
    fn run(&self, status: i32, args: &str) -> Exited {
        let exited = run_command(status, self.command(args));
        assert_eq!(self.count_builds(), 0);
        exited
    }

    fn count_builds(&self) -> usize {
        fs::read_dir(self.0.join("../tmp")).unwrap().count()
    }

    /// Runs a shell script here, with `hubcast` as `$0`.
    #[track_caller]
    fn shell(&self, script: &str) -> Exited {
        let mut command = shell(script, env!("CARGO_BIN_EXE_hubcast"));
        run_command(0, command.current_dir(&self.0))
    }
}

#[test]
fn run_sh_at_home_gives_only_its_own_tests_to_cargo() {
    let home = Home::new("run-sh");
    let tools = empty_dir("at home-tools");
    let echo = r#"printf '%s|' "${PWD##*/}" "${0##*/}" "$@""#;
    let hubcast = quote(env!("CARGO_BIN_EXE_hubcast"));
    let help = format!(r#"[ "$*" = 'help options' ] && exec {hubcast} "$@""#);
    write_script(&tools.join("cargo"), echo);
    write_script(&tools.join("hubcast"), &format!("{help}\n{echo}"));

    std::os::unix::fs::symlink("my star/run.sh", home.0.with_file_name("link")).unwrap();
    let run = |script, path: &str, args| output(home.run_sh("..", script, args).env("PATH", path));
    let path = format!("{}:{}", tools.display(), std::env::var("PATH").unwrap());
    for (program, args) in [
        ("cargo", "test"),
        ("cargo", "test --test star cluster --quiet -- --nocapture"),
        ("hubcast", "test -w echo"),
        ("hubcast", "test --bin=./node"),
        ("hubcast", "test --time-limit 3"),
        ("hubcast", "serve"),
        ("hubcast", "crash --bin ./a -- --bin star"),
        ("hubcast", "play src/lesson/stories/lost.story"),
    ] {
        let expected = format!("my star|{program}|{}|", args.replace(' ', "|"));
        assert_eq!(run("./link", &path, args).stdout, expected);
    }

    run("./link", &path, "test --bin star").with_status(2);
    let exited = run("my star/run.sh", "/nowhere", "trace").with_status(127);
    exited.stderr.assert_contains("cargo install");
}

#[test]
fn the_project_stands_alone() {
    let home = Home::new("alone");
    fs::remove_dir_all(home.0.with_file_name("lesson")).unwrap();
    let run = |args| run_command(0, home.run_sh(".", "./run.sh", args)).stdout;

    run("help trace").assert_contains("Usage: ./run.sh trace");
    run("trace src/lesson/stories/port.story").assert_starts_with("node: star.rs\n");
    for file in ["src/star.py", "src/lesson/take-the-star-apart.md"] {
        let [copy, original] = [&home.0, &root()].map(|dir| fs::read(dir.join(file)).unwrap());
        assert!(copy == original, "{file} should be a copy");
    }
}

#[test]
fn a_star_without_retransmission_fails_however_it_is_called() {
    let home = Home::new("no-timer");
    home.edit(NEVER_RETRANSMITS);

    let here = |args| home.run_sh(".", "./run.sh", args);
    let elsewhere = |args| home.run_sh("tests", "../run.sh", args);
    let trace = "trace src/lesson/stories/port.story";
    for (mut command, run) in [
        (here("partition --virtual --node-count 5"), "latest"),
        (elsewhere("challenges 3c --virtual"), "latest/3c"),
        (elsewhere(trace), "trace/latest"),
        (home.command(trace), "trace/latest"),
        (home.command(&format!("{trace} --bin star")), "trace/latest"),
    ] {
        let stdout = run_command(1, &mut command).stdout;
        stdout.lines().next().unwrap().assert_contains(" star.rs");

        let store = command.get_current_dir().unwrap().join("store");
        let results = fs::read_to_string(store.join(run).join("results.json")).unwrap();
        results.assert_contains_all(&[r#"star.rs","#, r#""verdict":"FAIL""#]);
    }
}

#[test]
fn a_source_that_is_no_longer_known_as_a_star_is_not_simulated() {
    let home = Home::new("renamed");
    for file in ["src/star.rs", "src/star/stdio.rs"].map(|path| home.0.join(path)) {
        let source = fs::read_to_string(&file).unwrap();
        fs::write(file, source.replace("wait_and_read", "wait_for_lines")).unwrap();
    }

    let refused = home.run(2, "partition --virtual");
    refused.stderr.assert_contains("wait_and_read");
    assert_eq!(refused.stdout, "");
}

#[test]
fn under_a_clones_src_an_installed_hubcast_tests_the_clones_star() {
    let clone = empty_dir("clone-subdirectory");
    star_edit::copy(&clone.join("src"), &[SYNTAX_ERROR]);
    fs::copy(root().join("Cargo.toml"), clone.join("Cargo.toml")).unwrap();
    for dir in ["src/testbed", "lesson"] {
        fs::create_dir(clone.join(dir)).unwrap();
    }

    for place in [".", "src/star", "src/testbed"] {
        let broken = run_command(2, installed(&clone.join(place), "trace"));
        broken.stderr.assert_contains("link.rs:");
    }
    let elsewhere = run_command(0, installed(&clone.join("lesson"), "trace"));
    elsewhere.stdout.assert_contains("the installed star");
}

#[test]
fn a_star_has_the_same_rules_installed_and_as_a_source() {
    let home = Home::new("rules");
    let run = |place: &str, args: &str| {
        let dir = home.0.join(place);
        let args = format!("efficient --node-count 2 {args}");
        run_command(1, installed(&dir, &args));
        fs::read_to_string(dir.join("store/latest/results.json")).unwrap()
    };

    for (place, program) in [("..", "star"), (".", "star.rs")] {
        // Maelstrom's rules would allow the requests that time out during a pause.
        let pauses = "--virtual --nemesis pause --nemesis-interval 6 --time-limit 30 --rate 3";
        let results = run(place, pauses);
        results.assert_contains(&format!("{program}\","));
        results.assert_contains_all(&[r#""valid":false"#, r#""lost":[]"#, r#""stricter":[]"#]);

        // With quirks, requests would queue behind the first delta, and time out.
        let results = run(place, "--latency 60000 --time-limit 1 --quiet 0");
        results.assert_contains(r#""timeouts":0,"#);
        results.assert_lacks(r#""delta":0,"#);
    }
}

#[test]
fn an_experiment_at_home_gets_the_verdict_on_the_latest_edit() {
    let home = Home::new("experiment");
    let partition = "partition --virtual --node-count 3 --rate 20 --time-limit 5 --bin";
    let messages = |dir: &Path| fs::read(dir.join("store/latest/messages.jsonl")).unwrap();

    let outside = home.0.parent().unwrap();
    run_command(0, installed(outside, &format!("{partition} star")));
    home.run(0, &format!("{partition} src/star.rs"));
    assert!(
        messages(&home.0) == messages(outside),
        "a copy should run as our star"
    );

    // The unused variable gets a warning, which must be shown once.
    home.edit(NEVER_RETRANSMITS_WITH_WARNING);
    fs::rename(home.0.join("src/star.rs"), home.0.join("src/my node.rs")).unwrap();
    let sources = files::list_visible(home.0.join("src"));
    let failed = home.run(1, &format!("{partition} 'src/my node.rs'"));
    failed.stdout.assert_contains(" lost");
    failed.stderr.assert_count("--> src/star/link.rs:", 1);
    assert_eq!(files::list_visible(home.0.join("src")), sources);
}

#[test]
fn a_simulated_star_has_its_own_random_numbers_and_a_date() {
    let home = Home::new("random");
    home.edit(LOGS_RANDOM_NUMBER_AND_CHECKS_DATE);

    let [first, again, other] = [1, 1, 2].map(|seed| {
        let run = "crash --virtual --node-count 2 --rate 5 --nemesis kill --nemesis-kind all";
        output(home.command(&format!("{run} --seed {seed} --bin src/star.rs")));
        home.shell("cat store/latest/node-logs/*.log").stdout
    });
    assert_eq!(first, again);

    let both = first + &other;
    let numbers = BTreeSet::<u64>::from_iter(both.lines().map(|it| it.parse().unwrap()));
    assert!(numbers.len() > 4, "the nodes should have restarted");
    assert_eq!(numbers.len(), both.lines().count());
}

#[test]
fn the_simulated_wall_clock_never_shows_the_same_time_twice() {
    let home = Home::new("wall-clock");
    home.edit(LOGS_BOTH_CLOCKS_TWICE);
    home.run(0, "efficient --virtual --node-count 3 --time-limit 2");

    let logs = home.shell("cat store/latest/node-logs/*.log").stdout;
    let readings = logs.lines().map(|line| line.split_once(' ').unwrap());
    let (wall, timers): (BTreeSet<_>, BTreeSet<_>) = readings.unzip();
    assert_eq!((wall.len(), timers), (6, ["0"].into()));
}

#[test]
fn a_story_gives_a_star_with_a_thread_the_real_clock() {
    let home = Home::new("clocks");
    home.shell("printf 'nodes 1\nexpect all\n0 broadcast n0 11\n50 end' >a.story");
    let find_clock = || {
        let stdout = home.run(0, "trace a.story").stdout;
        let heading = stdout.lines().nth(1).unwrap().strip_prefix("clock: ");
        heading.map(|text| text.split([',', ';']).next().unwrap().to_owned())
    };

    assert_eq!(find_clock(), None);
    home.edit(EXTRA_FIELD);
    assert_eq!(find_clock().unwrap(), "simulated");
    home.edit(THREAD_DOES_NOTHING);
    assert_eq!(find_clock().unwrap(), "real");
}

#[test]
fn a_storm_ends_as_a_fail_that_quotes_a_message() {
    let dir = empty_dir("storm");
    let source = quote(root().join("tests/designs/counter.rs"));
    let mut trace = installed(&dir, &format!("trace -w g-counter --bin {source}"));
    let stdout = run_command(1, trace.env("DESIGN", "counter-forwards")).stdout;

    let verdict = stdout.lines().find(|line| line.starts_with("FAIL"));
    verdict.unwrap().assert_contains("`increment delta=");
    let recording = dir.join("store/trace/latest/messages.jsonl");
    assert!(recording.metadata().unwrap().len() < 20 << 20);
}

#[test]
fn the_transcript_has_extra_fields() {
    let home = Home::new("additions");
    home.edit(EXTRA_FIELD);
    home.edit(OWN_MODULE);

    // Every file has the execute bit on many shared folders.
    home.shell("chmod +x src/star.rs; printf 'nodes 2\\n0 broadcast n1 11' >a.story");
    let stdout = home.run(0, "trace a.story --bin src/star.rs").stdout;
    // The delta and its ack have two rows each.
    stdout.assert_count("run=77", 4);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_star_has_assertions_and_overflow_checks_on_either_clock() {
    for bug in [FAILS_DEBUG_ASSERTION, OVERFLOWS] {
        let home = Home::new("checks");
        home.edit(bug);
        for clock in ["", "--virtual"] {
            let args = format!("efficient --node-count 1 {SHORT} {clock} --bin src/star.rs");
            home.run(1, &args).stderr.assert_contains("panic");
        }
    }
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_star_that_has_learnt_another_workload_runs_it() {
    let home = Home::new("counter");
    home.edit(REPLIES_TO_ADD);
    home.edit(READS_7);
    home.shell("printf 'nodes 1\\nexpect all\\n0 add n0 7\\n500 end' >a.story");
    home.run(0, "trace a.story --bin src/star.rs");
}

#[test]
fn a_star_that_answers_no_read_is_not_said_to_lose_values() {
    let home = Home::new("no-reads");
    home.edit(NO_READ_REPLY);
    home.shell("printf 'nodes 2\\n0 broadcast n1 11' >a.story");

    let stdout = home.run(0, "trace a.story --bin src/star.rs").stdout;
    stdout.unwrapped().assert_contains("read failed");
    stdout.assert_lacks("lost");
}

#[test]
fn a_missing_source_is_missing_whatever_the_options() {
    for args in ["partition --virtual", "challenges --virtual", "torture"] {
        let stderr = run(2, "no-source", &format!("{args} --bin gone.rs")).stderr;
        stderr.assert_contains_all(&["gone.rs", "No such file"]);
    }
}

#[test]
fn a_source_is_not_blamed_if_rustc_finds_no_error_in_it() {
    let dir = empty_dir("rustc-trouble");
    fs::write(dir.join("node.rs"), "fn main() {}").unwrap();
    for (rustc, cause) in [
        ("kill -KILL $$", "SIGKILL"),
        ("kill -XFSZ $$", "ulimit -f"),
        ("echo 'error: no linker' >&2; exit 1", "no linker"),
    ] {
        write_script(&dir.join("rustc"), rustc);
        let mut command = testbed_with_ulimit(&dir, "-f 9000", "trace --bin node.rs");
        let path = format!("{}:/bin:/usr/bin", dir.display());
        let stderr = run_command(2, command.env("PATH", path)).stderr.unwrapped();
        stderr.assert_contains(cause);
        stderr.assert_lacks("crates");
    }
}

#[test]
fn a_source_that_cannot_be_compiled_is_a_usage_error() {
    let home = Home::new("errors");
    let mut without_rustc = home.command("trace --bin src/star.rs");
    let stderr = run_command(2, without_rustc.env("PATH", "/nowhere")).stderr;
    stderr.assert_contains("rustup.rs");

    let old = write_bin("old-rust", "[ \"$1\" = -V ] && echo rustc 1.99.0");
    fs::rename(&old, old.with_file_name("rustc")).unwrap();
    let mut with_old_rustc = home.command("trace --bin src/star.rs");
    let stderr = run_command(2, with_old_rustc.env("PATH", old.parent().unwrap())).stderr;
    stderr.assert_contains(env!("CARGO_PKG_RUST_VERSION"));

    home.edit(SYNTAX_ERROR);
    for command in ["trace", "play", "challenges", "torture", "test -w echo"] {
        let stderr = home.run(2, &format!("{command} --bin src/star.rs")).stderr;
        stderr.assert_contains_all(&["--> src/star/link.rs:", "cargo build"]);
    }
    assert!(!home.0.join("store").exists());
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_star_that_cannot_be_simulated_is_told_what_to_do() {
    for (edit, advice) in [
        (PRIVATE_MAIN, "`pub fn main`"),
        (SLEEPS, "real time"),
        (THREAD_SLEEPS, "real time"),
        (THREAD_WAITS_FOR_CHANNEL, "real time"),
        (THREAD_DOES_NOTHING, "real time"),
    ] {
        let home = Home::new("not-simulated");
        home.edit(edit);
        let args = "efficient --virtual --node-count 3 --bin src/star.rs";
        home.run(2, args).stderr.assert_contains(advice);
    }
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_seed_repeats_with_a_hash_set() {
    let home = Home::new("hash-set");
    home.edit(HASHES_NEIGHBOURS);

    let args = "partition --virtual --node-count 9 --time-limit 4 --loss 0.1 --bin src/star.rs";
    let [first, second] = [(); 2].map(|()| home.run(0, args));
    assert_eq!(first.stdout, second.stdout);
    second.stderr.assert_contains("previous run: ");
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn child_runs_share_the_commands_build() {
    let home = Home::new("children");
    let script = r#"
        mkdir tools && printf '#!/bin/sh\necho >>calls; exec "$REAL" "$@"' >tools/rustc
        chmod +x tools/rustc && export REAL="$(command -v rustc)"
        PATH=$PWD/tools:$PATH "$0" challenges 3a 3b 3c --virtual --bin src/star.rs"#;
    home.shell(script).stdout.assert_contains("PASS: 3 of 3");

    // One call identifies the program, and one builds its stepper.
    assert_eq!(fs::read(home.0.join("calls")).unwrap().len(), 2);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn any_other_source_runs_in_real_time() {
    let home = Home::new("other");
    let args = format!("test -w broadcast --node-count 1 {SHORT} --bin ../lesson/01-alone.rs");
    home.run(0, &args);
    let stderr = home.run(2, &format!("{args} --virtual")).stderr;
    stderr.assert_contains("leave --virtual out");
}

#[test]
fn a_node_that_borrows_only_json_and_message_is_not_simulated() {
    let home = Home::new("borrowed");
    let node = "mod json; mod message; pub fn main() {}";
    fs::write(home.0.join("src/star/node.rs"), node).unwrap();

    let exited = home.run(2, "efficient --virtual --bin src/star/node.rs");
    exited.stderr.assert_contains("leave --virtual out");
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_killed_command_leaves_no_build() {
    let home = Home::new("killed");
    let mut play = home.command("play --bin src/star.rs");
    let mut play = spawn_with_pipes(play.env("BROWSER", "true"));
    std::io::Read::read_exact(play.stdout.as_mut().unwrap(), &mut [0]).unwrap();
    assert_eq!(home.count_builds(), 1);

    play.kill().unwrap();
    play.wait().unwrap();
    let is_gone = (0..300).any(|_| {
        std::thread::sleep(std::time::Duration::from_millis(100));
        home.count_builds() == 0
    });
    assert!(is_gone);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn an_extended_project_passes_its_tests_and_is_not_the_installed_star() {
    let home = Home::new("cargo");
    home.edit(OWN_MODULE);

    let readme = fs::read_to_string(home.0.join("README.md")).unwrap();
    let (echo, rest) = readme.after("```rust\n").split_once("```").unwrap();
    let check = rest.lines().find_map(|it| it.strip_prefix("./run.sh "));

    // The README's arm goes above the one for reads.
    let wrong = format!("{echo} {}", NO_READ_REPLY.right).leak();
    home.edit(Patch {
        wrong,
        ..NO_READ_REPLY
    });
    run_command(0, home.run_sh(".", "./run.sh", check.unwrap()));

    let cargo = "cargo test --target-dir target && cargo clippy --all-targets -- -D warnings";
    home.shell(cargo).stdout.assert_contains("tests::cluster::");

    home.run(2, "efficient --virtual --bin target/debug/star");
    let args = format!("efficient --node-count 2 {SHORT} --bin target/debug/star");
    home.run(0, &args).stdout.assert_lacks("installed");
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn the_readmes_second_node_runs_beside_the_star() {
    let home = Home::new("second-node");
    let readme = fs::read_to_string(home.0.join("README.md")).unwrap();
    let list_blocks = |heading| {
        let blocks = readme.after(heading).split("```");
        blocks.filter_map(|it| it.strip_prefix("sh\n"))
    };
    let run_each = |commands: &str| {
        for command in commands.lines() {
            run_command(0, home.run_sh(".", "./run.sh", command.after("./run.sh ")));
        }
    };
    run_each(list_blocks("## A second node").next().unwrap());

    let mut blocks = list_blocks("## A node with links");
    home.shell(blocks.next().unwrap());
    COUNTER.apply_to_file(&home.0.join("src/bin/counter.rs"));
    run_each(blocks.next().unwrap());

    // On the real clock, the challenge itself would take half a minute.
    for (node, quiet) in [("kv-counter", 0), ("counter", 3)] {
        let short = format!("--node-count 3 --rate 50 --time-limit 1 --quiet {quiet}");
        home.run(
            0,
            &format!("test -w g-counter {short} --bin src/bin/{node}.rs"),
        );
    }

    // Cargo accepts all programs, and still knows which one to run.
    home.shell("cargo check --target-dir target --bins && cargo run --target-dir target");
}
