//! Tests `run.sh` from various directories, with a stub in place of cargo.

use std::fs::File;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::OnceLock;
use std::time::{Duration, UNIX_EPOCH};

use crate::processes::{
    clean_command, empty_dir, output, quote, root, run_command, write_program, write_script,
};
use crate::text::Text;

/// The command lines that are simulated without `--virtual`.
const SIMULATED: [&str; 3] = ["trace", "trace --bin hubcast", "play --bin flood"];

/// The calls of cargo that build `profile`, and then the testbed's command line.
fn expected_calls(profile: &str, line: &str) -> Vec<String> {
    let options = format!("--quiet --target-dir target --profile {profile}");
    let mut lines = "-Cdebuginfo=line-tables-only -Cstrip=none -Cforce-unwind-tables".to_owned();
    if line != "bench" {
        lines += " -Cdebug-assertions -Coverflow-checks";
    }
    let plain = "--remap-path-prefix=src/testbed/nodes/built_in/../../..=src";
    let mut calls = vec![
        format!("build {options} --bin hubcast --bin flood --bin testbed"),
        format!("rustc {options} --bin star-stepper -- {lines} {plain}"),
        format!("rustc {options} --bin star -- {lines} -Copt-level=2"),
        line.to_owned(),
    ];

    // The testbed compiles a source itself, and only real processes need the optimised star.
    if line.ends_with(".rs") {
        calls.drain(1..3);
    } else if line.contains("--virtual") || SIMULATED.contains(&line) {
        calls.remove(2);
    }
    calls
}

/// Creates a `PATH` directory with every tool the script needs except cargo.
fn make_tools_dir(name: &str) -> PathBuf {
    let tools = empty_dir(&format!("{name}-tools"));
    // Prefer the system's own tools. NixOS has them only on the PATH.
    let dirs = format!("/bin:/usr/bin:{}", std::env::var("PATH").unwrap());
    for tool in [
        "sh", "dirname", "readlink", "find", "touch", "sed", "grep", "cat", "stty",
    ] {
        let mut paths = std::env::split_paths(&dirs).map(|dir| dir.join(tool));
        let found = paths.find(|path| path.exists());
        let found = found.unwrap_or_else(|| panic!("{tool} should be on the PATH"));
        symlink(found, tools.join(tool)).unwrap();
    }
    write_script(&tools.join("uname"), "echo FreeBSD");
    tools
}

/// Returns the command `SCRIPT ARGS`, with a cargo stub that prints its directory and arguments.
fn command(name: &str, script: &Path, args: &[&str]) -> Command {
    let mut command = command_with_cargo(name, script, args, "echo \"$(pwd -P): cargo $*\"");
    // Otherwise the choice would depend on what has been built in this tree.
    command.env("RUN_SH_PROFILE", "stub");
    command
}

/// Like [`command_with_cargo`], for the real script and a fixed profile.
fn run_sh(name: &str, args: &[&str], stub: &str) -> Command {
    let mut command = command_with_cargo(name, &root().join("run.sh"), args, stub);
    command.env("RUN_SH_PROFILE", "stub");
    command
}

/// Like [`command`], with the shell line `stub` as cargo, and as the testbed that it names.
fn command_with_cargo(name: &str, script: &Path, args: &[&str], stub: &str) -> Command {
    let tools = make_tools_dir(name);
    let real_script = root().parent().unwrap().join(script).canonicalize();
    let testbed = format!("target/stubs/{name}");
    let testbed = real_script.unwrap().with_file_name(testbed);
    std::fs::create_dir_all(testbed.parent().unwrap()).unwrap();
    write_script(&testbed, stub);

    let json = quote(format!(r#"{{"executable":"{}"}}"#, testbed.display()));
    let cargo = format!("case $* in build*json) echo {json} ;; *) {stub} ;; esac");
    write_script(&tools.join("cargo"), &cargo);
    write_script(&tools.join("rustc"), "echo rustc");
    let mut command = clean_command(script);
    command.args(args).env("PATH", tools).current_dir("/");
    command
}

/// Runs the real script, which must succeed without calling cargo, and returns its stdout.
fn run_without_cargo(name: &str, args: &[&str]) -> String {
    let stdout = run_command(0, command(name, &root().join("run.sh"), args)).stdout;
    // The stub's lines start with a path.
    stdout.assert_each_line(|line| !(line.starts_with('/') && line.contains(": cargo ")));
    stdout
}

/// What the stub prints for `./run.sh trace`, wherever it is called from.
fn calls_for_trace() -> String {
    let root = root().display().to_string();
    let calls = expected_calls("stub", "trace").into_iter();
    calls
        .map(|call| format!("{root}: cargo {call}\n"))
        .collect()
}

#[test]
fn cargo_shows_its_progress_on_a_terminal_whatever_the_file_times() {
    let run = || {
        let stub = r#"echo "$1: ${CARGO_TERM_PROGRESS_WHEN-no} progress""#;
        let mut command = run_sh("progress", &["trace"], stub);
        command.env_remove("CARGO_TERM_PROGRESS_WHEN");
        command
    };

    // The testbed, and so the nodes, get the caller's environment.
    let screen = crate::terminal::run_on_terminal(run(), "xterm");
    screen.assert_contains_all(&["build: always", "rustc: always", "trace: no progress"]);
    crate::terminal::run_on_terminal(run(), "dumb").assert_lacks("always");
    run_command(0, run()).stdout.assert_lacks("always");

    let mut command = run();
    command.env("CARGO_TERM_PROGRESS_WHEN", "never");
    crate::terminal::run_on_terminal(command, "xterm").assert_contains("build: never");
}

#[test]
fn the_progress_bar_fits_a_narrow_terminal() {
    let stub = r#"echo "$1: ${CARGO_TERM_PROGRESS_WIDTH-no} wide""#;
    let run = run_sh("narrow", &[], stub);
    let mut command = clean_command("/bin/sh");
    command.args(["-c", r#"stty cols 50 <&2; exec "$0" trace"#]);
    command.arg(run.get_program());
    command.env("PATH", crate::processes::dir("narrow-tools"));
    command.env("RUN_SH_PROFILE", "stub");
    command.env_remove("CARGO_TERM_PROGRESS_WIDTH");
    crate::terminal::run_on_terminal(command, "xterm").assert_contains("build: 50 wide");
}

#[test]
fn a_terminal_is_not_blank_while_cargo_waits_for_its_lock() {
    let run = || run_sh("locked", &["trace"], r#"echo "<$1>""#);

    let screen = crate::terminal::run_on_terminal(run(), "xterm");
    let (before, after) = screen.split_once("<build>").unwrap();
    before.assert_ends_with("waiting for cargo\r");
    after.assert_contains("\x1b[K");
    run_command(0, run()).stderr.assert_lacks("waiting");
}

#[test]
fn run_sh_builds_and_then_starts_the_testbed_that_cargo_names() {
    let command = command("plain", &root().join("run.sh"), &["trace"]);
    assert_eq!(run_command(0, command).stdout, calls_for_trace());
}

#[test]
fn run_sh_finds_its_sources_through_two_symbolic_links() {
    let links = empty_dir("links");
    std::fs::create_dir(links.join("a folder")).unwrap();
    symlink(root().join("run.sh"), links.join("a folder/absolute")).unwrap();
    symlink("a folder/absolute", links.join("relative")).unwrap();
    let command = command("linked", &links.join("relative"), &["trace"]);
    assert_eq!(run_command(0, command).stdout, calls_for_trace());
}

#[test]
fn run_sh_quotes_its_own_name() {
    let link = empty_dir("it's here").join("run.sh");
    symlink(root().join("run.sh"), &link).unwrap();
    for args in [&["help"][..], &["wrong"]] {
        let printed = output(command("quoted", &link, args)).printed();
        printed.assert_contains(&quote(&link));
    }

    let tree = Tree::with_runner("it's a tree");
    let stderr = run_command(2, tree.command("mutants --wrong", "")).stderr;
    stderr.assert_contains_all(&["'--wrong'", &quote(tree.dir.join("run.sh"))]);
}

#[test]
fn run_sh_ignores_cdpath() {
    let elsewhere = empty_dir("cdpath");
    let root = root();
    let name = root.file_name().unwrap();
    std::fs::create_dir(elsewhere.join(name)).unwrap();
    let script = Path::new(name).join("run.sh");
    let mut command = command("cdpath", &script, &["trace"]);
    command.current_dir(root.parent().unwrap());
    let stdout = output(command.env("CDPATH", elsewhere)).stdout;
    assert_eq!(stdout, calls_for_trace());
}

#[test]
fn run_sh_works_with_a_grep_that_always_colours() {
    let command = command("colours", &root().join("run.sh"), &["trace"]);
    let grep = crate::processes::dir("colours-tools").join("grep");
    let real = quote(grep.read_link().unwrap());
    std::fs::remove_file(&grep).unwrap();
    write_script(&grep, &format!("exec {real} --color=always \"$@\""));
    assert_eq!(run_command(0, command).stdout, calls_for_trace());
}

#[test]
fn run_sh_without_cargo_points_to_rustup() {
    let mut command = clean_command(root().join("run.sh"));
    command.arg("efficient").env("PATH", make_tools_dir("bare"));
    let stderr = run_command(127, command).stderr;
    stderr.assert_contains("https://rustup.rs");
    assert_eq!(stderr.lines().count(), 1, "expected one line:\n{stderr}");
}

#[test]
fn listing_commands_and_usage_errors_need_no_build() {
    let script = root().join("run.sh");
    for args in [&[][..], &["help"], &["-h"], &["mutants", "--help"]] {
        run_without_cargo("list", args).assert_contains(" mutants");
    }

    let overview = run_command(0, command("wrong", &script, &["help"])).stdout;
    for word in ["efficien", "playground", "usage:", "*"] {
        for args in [&[word][..], &["help", word], &[word, "--help"]] {
            let exited = run_command(2, command("wrong", &script, args));
            let expected = format!("{overview}run.sh: unknown command '{word}'\n");
            assert_eq!(exited.stderr, expected);
            assert_eq!(exited.stdout, "");
        }
    }
}

/// A copy of the script, with stand-ins for the sources and nothing built.
struct Tree {
    name: String,
    dir: PathBuf,
}

impl Tree {
    fn new(name: &str) -> Tree {
        let tree = Tree {
            name: name.into(),
            dir: empty_dir(name),
        };
        for file in [
            "Cargo.toml",
            "src/launcher/arguments.sh",
            "src/launcher/build.sh",
            "src/launcher/help.sh",
            "tests/runner/main.rs",
            "tests/runner/request.rs",
            "tests/runner/suite.rs",
            "tests/runner/tally.rs",
            "src/testbed/cli/usage.txt",
            "src/testbed/cli/run-options.txt",
            "src/testbed/cli/development.txt",
        ] {
            tree.write(file, &std::fs::read_to_string(root().join(file)).unwrap());
            tree.touch(file, 0);
        }
        write_program(&tree.dir.join("run.sh"), include_str!("../../run.sh"));
        tree
    }

    /// A tree whose test runner is built already.
    fn with_runner(name: &str) -> Tree {
        static RUNNER: OnceLock<PathBuf> = OnceLock::new();
        let runner = RUNNER.get_or_init(|| {
            // Under nextest, each test is a process that builds its own, so this needs its name.
            let dir = Tree::new(&format!("{name}-runner")).dir;
            run_command(2, clean_command(dir.join("run.sh")).args(["lesson", "x"]));
            dir.join("target/test-runner")
        });

        let tree = Tree::new(name);
        tree.touch("target/.keep", 0);
        std::fs::hard_link(runner, tree.dir.join("target/test-runner")).unwrap();
        tree
    }

    /// The script with a command line, and the shell line `stub` as cargo.
    fn command(&self, line: &str, stub: &str) -> Command {
        let args: Vec<&str> = line.split(' ').collect();
        command_with_cargo(&self.name, &self.dir.join("run.sh"), &args, stub)
    }

    /// Writes a file, and creates its directory if needed.
    fn write(&self, file: &str, text: &str) {
        self.touch(file, 0);
        std::fs::write(self.dir.join(file), text).unwrap();
    }

    /// Creates a file if needed, and dates it `day` days after 1970.
    fn touch(&self, file: &str, day: u64) {
        let path = self.dir.join(file);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        let file = File::options().append(true).create(true).open(path);
        let time = UNIX_EPOCH + Duration::from_secs(day * 86_400);
        file.unwrap().set_modified(time).unwrap();
    }

    /// The calls of cargo for a command line.
    fn calls(&self, line: &str) -> Vec<String> {
        let command = self.command(line, "echo \"$*\"");
        let stdout = output(command).stdout;
        stdout.lines().map(str::to_owned).collect()
    }

    /// Checks that each command line builds `profile`, runs it, and does nothing else.
    fn check(&self, profile: &str, lines: &[&str]) {
        for line in lines {
            assert_eq!(self.calls(line), expected_calls(profile, line));
        }
    }
}

#[test]
fn one_unoptimised_build_serves_the_first_steps() {
    Tree::new("first-steps").check(
        "first",
        &[
            "efficient",
            "partition",
            "crash",
            "crash --virtual",
            "crash --bin star",
            "efficient --virtual --bin flood",
            "efficient --virtual --bin star",
            "efficient --rate=100 --node-count 25 --seed 1000",
            "efficient -- --rate 1000",
            "test --bin hubcast --topology line",
            "trace",
            "trace --bin hubcast",
            "trace --bin src/star.rs",
            "test -w echo --bin node.rs",
            "play --bin flood",
        ],
    );
}

#[test]
fn heavy_work_gets_an_optimised_build() {
    let tree = Tree::new("heavy");
    tree.check(
        "release",
        &[
            "bench",
            "scale",
            "challenges --virtual",
            "efficient --rate 1000.5",
            "efficient --virtual --node-count=26",
            "partition --test-count 2",
            "partition --time-limit 600",
            "efficient --maelstrom",
            "efficient --bin=./target/release/hubcast",
        ],
    );
}

#[test]
fn only_the_full_nodes_torture_gets_the_build_with_assertions() {
    let tree = Tree::new("torture");
    tree.check(
        "release",
        &[
            "torture",
            "torture --verbose",
            "torture broadcast",
            "torture -w broadcast",
            "torture --workload=broadcast",
            "torture --bin star",
            "torture kafka --bin node.py -- --bin hubcast",
        ],
    );
    tree.check(
        "dev",
        &[
            "torture --bin hubcast",
            "torture -w broadcast --bin=hubcast",
            "torture kafka",
            "torture -w kafka",
            "torture -wkafka",
            "torture --workload g-set --runs 5",
            "torture --workload=lin-kv",
        ],
    );
}

#[test]
fn running_another_node_builds_one_optimised_testbed() {
    Tree::new("own-node").check(
        "release",
        &[
            "test -w echo --bin node.py",
            "test --bin ./node",
            "test --bin=node.py",
            "test -wecho --bin node.py",
            "test --bin node.py --node-count 3",
            "efficient --bin=node.py -- --bin x",
            "efficient --bin ./star",
            "torture -w kafka --bin node.py",
            "play --bin ./flood",
        ],
    );
}

#[test]
fn an_optimised_build_is_preferred_while_it_is_up_to_date() {
    let tree = Tree::new("fresh");
    tree.touch("target/debug/testbed", 1);
    tree.check("dev", &["efficient"]);
    tree.touch("target/release/testbed", 1);
    tree.touch("src/common/json/.DS_Store", 100_000);
    tree.check("release", &["efficient --virtual"]);
    tree.touch("src/common/json/mod.rs", 100_000);
    tree.check("first", &["efficient --virtual"]);
}

#[test]
fn the_testbed_is_touched_after_the_last_call_of_cargo() {
    let tree = Tree::new("mac-dates");
    let testbed = "target/stubs/mac-dates";
    let command = tree.command("efficient", "true");
    tree.touch(testbed, 0);

    // Only the last call of cargo names this file.
    run_command(0, command);
    let metadata = tree.dir.join(testbed).metadata().unwrap();
    assert!(metadata.modified().unwrap() > UNIX_EPOCH);
}

/// The command in the star's page of the manual.
const STAR: &str = "rustc --edition 2024 -O src/star.rs";

#[test]
fn an_edit_of_the_star_keeps_the_optimised_testbed() {
    let tree = Tree::new("edited-star");
    tree.touch("target/release/testbed", 1);
    for file in ["src/star.rs", "src/star.rs~", "src/star/link.rs"] {
        tree.touch(file, 100_000);
    }
    tree.check("release", &["efficient", "partition --virtual --bin star"]);
}

#[test]
fn the_testbed_does_not_contain_the_star() {
    let error = "a delta from a node that is not a neighbour";
    let has_star = |program| {
        let bytes = std::fs::read(program).unwrap();
        String::from_utf8_lossy(&bytes).contains(error)
    };
    assert!(has_star(env!("CARGO_BIN_EXE_star")));
    assert!(!has_star(env!("CARGO_BIN_EXE_testbed")));
}

#[test]
fn the_star_needs_only_its_own_modules() {
    assert!(include_str!("../../README.md").contains(STAR));
    assert!(include_str!("../../src/docs/star.md").contains(STAR));
    let dir = empty_dir("star-alone");
    let unoptimised = STAR.replace(" -O ", " ");
    let script = format!(
        "mkdir src && cp -R \"$0/src/star.rs\" \"$0/src/star\" src && {unoptimised} -D warnings"
    );
    let mut build = crate::processes::shell(&script, env!("CARGO_MANIFEST_DIR"));
    run_command(0, build.current_dir(&dir));
    let star = crate::processes::run_with_input(
        clean_command(dir.join("star")),
        crate::processes::init("n1"),
    );
    star.stdout.assert_contains("init_ok");
}

/// Returns the testbed as `run.sh` starts it with this profile. A repeat only prints its arguments.
fn testbed_with_profile(dir: &Path, profile: &str, args: &str) -> Command {
    write_program(&dir.join("script"), "echo \"again: $RUN_SH_PROFILE $*\"\n");
    let mut testbed = crate::processes::testbed(dir, args);
    testbed
        .env("RUN_SH", "./script")
        .env("RUN_SH_PROFILE", profile);
    testbed
}

#[test]
fn a_crash_or_a_lost_value_is_never_repeated() {
    let dir = empty_dir("no-repeat");
    write_script(&dir.join("node"), "exit 1");
    for args in [
        "test -w echo --bin ./node",
        "partition --node-count 3 --time-limit 1 --quiet 1 --loss 1 --bin hubcast",
    ] {
        let stdout = run_command(1, testbed_with_profile(&dir, "first", args)).stdout;
        stdout.assert_lacks("again:");
    }
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_missed_limit_of_an_optimised_node_is_not_repeated() {
    let dir = empty_dir("optimised-node");
    let args = "efficient --bin flood --topology total --rate 5 --time-limit 3 --quiet 5";
    let stdout = run_command(1, testbed_with_profile(&dir, "first", args)).stdout;
    stdout.assert_contains("\nFAIL: ");
    stdout.assert_lacks("again:");
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_missed_limit_is_shown_and_kept_before_it_is_repeated() {
    let dir = empty_dir("repeat");
    let args = "efficient --bin hubcast --rate 5 --time-limit 3 --quiet 5 --node-count 5 \
                --within-ms 5000";
    // A run is not repeated if stalls have made data go missing.
    let mut runs = (0..5).map(|_| output(testbed_with_profile(&dir, "first", args)).stdout);
    let stdout = runs.find(|it| it.contains("again:")).unwrap();
    stdout.assert_contains("messages per operation");
    stdout.assert_contains("report: target/runs/efficient-attempt-1/report.html\n");
    stdout.assert_ends_with(&format!("again: release {args}\n"));
    let kept = dir.join("target/runs/efficient-attempt-1");
    assert!(kept.join("node-logs/n0.log").exists());

    run_command(1, testbed_with_profile(&dir, "release", args));
    // Virtual time does not depend on the build's speed.
    let simulated = format!("{args} --virtual");
    run_command(1, testbed_with_profile(&dir, "first", &simulated));
}

#[test]
#[ignore = "compiles a small project: ./run.sh test-long"]
fn the_suite_runs_every_binary_and_ends_with_its_total() {
    let tree = Tree::new("a 'small' \"project\"");
    let manifest = "[package]\nname = 'small'\nedition = '2024'\n[workspace]\n";
    let library = "//! ```\n//! ```\n#[test] fn fails() { panic!(\"the cause\") }";
    tree.write("Cargo.toml", manifest);
    tree.write("src/lib.rs", library);
    tree.write("tests/other.rs", "#[test] fn passes() {}");

    let test = |args: [&str; 2]| {
        let mut command = clean_command(tree.dir.join("run.sh"));
        command.args(["test", "--profile", "dev", "--"]).args(args);
        command
    };
    let run = |status, filter| run_command(status, test(["--skip", filter])).stdout;

    let stdout = run(101, "::tests::");
    stdout.assert_contains("the cause");
    stdout.assert_ends_with("FAILED  small fails\nFAIL: 2 passed, 1 failed, 0 skipped\n");
    run(0, "fails").assert_contains("\nPASS: ");
    for output in ["--exact", "--nocapture"] {
        run_command(101, test(["mistyped", output]).current_dir(&tree.dir))
            .printed()
            .assert_contains("No test ran");
    }

    tree.write("src/lib.rs", "not Rust");
    run(101, "fails").assert_lacks("PASS");
}

#[test]
fn the_suite_names_a_test_while_it_hangs() {
    let tree = Tree::with_runner("hangs");
    let notice = "test stuck has been running for over 60 seconds";
    let hang = format!("echo {notice}; read -r line <release");
    write_script(&tree.dir.join("binary"), &hang);
    run_command(0, Command::new("mkfifo").arg(tree.dir.join("release")));

    let screen = tree.dir.join("screen");
    let mut command = tree.command("test", r"printf '\000./binary\n'");
    command.stdout(std::fs::File::create(&screen).unwrap());
    let mut suite = command.spawn().unwrap();
    crate::processes::wait_until(|| std::fs::read_to_string(&screen).unwrap().contains(notice));

    std::fs::write(tree.dir.join("release"), "\n").unwrap();
    suite.wait().unwrap();
}

#[test]
fn test_commands_do_not_start_the_testbed() {
    let tree = Tree::with_runner("tests");
    assert_eq!(
        tree.calls("test --bin testbed --no-run"),
        ["test --profile quick --bin testbed --no-run"]
    );
    assert_eq!(
        tree.calls("test -- --list"),
        ["test --profile quick -- --list"]
    );
    tree.calls("mutants")[0].assert_contains("test --quiet --target-dir target --test mutants");
}

#[test]
fn the_stars_tests_bypass_cargo_and_need_a_match() {
    let tree = Tree::with_runner("star-tests");
    tree.touch("target/star-tests/.keep", 0);
    let harness =
        "case $* in *mistyped*) ;; *--list) echo 'one: test' ;; *) echo \"main $*\" ;; esac";
    write_script(&tree.dir.join("target/star-tests/main"), harness);

    assert_eq!(
        tree.calls("test --test star a"),
        ["rustc", "rustc", "main a"]
    );
    run_command(101, tree.command("test --test star mistyped", ""));
}

#[test]
fn test_long_skips_only_tests_that_have_their_own_command() {
    let stdout = Tree::with_runner("long").calls("test-long").concat();
    let mut parts = stdout.trim_end().split(" --skip ");
    let call = parts.next().unwrap();
    call.assert_ends_with(" --tests --no-fail-fast -- --ignored");
    let sources = [
        include_str!("../mutants/main.rs"),
        include_str!("../ablation/main.rs"),
        include_str!("../lesson/programs.rs"),
    ];
    let skipped: Vec<&str> = parts.collect();
    assert_eq!(
        skipped.len(),
        sources.len(),
        "expected one source file for each skipped test in {skipped:?}"
    );
    for (name, source) in skipped.iter().zip(sources) {
        assert!(
            source.contains(&format!("fn {name}()")),
            "test-long skips {name}, which is not a test in the expected file"
        );
    }
}

#[test]
fn test_long_rejects_a_filter_that_matches_nothing() {
    let (tree, stub) = (Tree::with_runner("filter"), "echo 'link::slow: test'");
    run_command(0, tree.command("test-long link:: --skip x", stub));
    run_command(2, tree.command("test-long link:: moved::", stub));
}

#[test]
fn the_testbed_fails_if_the_callers_directory_is_gone() {
    let mut testbed = crate::processes::testbed(&empty_dir("gone"), "trace");
    let stderr = run_command(1, testbed.env("RUN_SH_FROM", "/no/such/place")).stderr;
    stderr.assert_contains("/no/such/place");
}

#[test]
fn command_help_needs_no_build_and_names_the_script_as_typed() {
    let script = root().join("run.sh");
    let typed = quote(&script);
    let help = |args: &[&str]| run_without_cargo("options", args);
    help(&["crash", "--help"]).assert_contains("\n  --volatile ");
    help(&["workload", "echo", "-h"]).assert_contains(&format!("{typed} workload <NAME>"));
    help(&["test", "-w", "echo", "--help"]).assert_contains("`cargo test`");
    help(&["--help", "torture"]).assert_contains("\n  --runs N ");
    help(&["lesson", "--help"]).assert_contains(&format!("{typed} lesson [challenges]\n"));
    help(&["--version"]).assert_contains(concat!(" ", env!("CARGO_PKG_VERSION"), "\n"));
    help(&[]).assert_contains(&format!("Usage: {typed} <command>"));
}

#[test]
fn run_sh_prints_the_same_help_as_the_testbed() {
    let script = root().join("run.sh");
    let usage = include_str!("../../src/testbed/cli/usage.txt");
    let topics = usage.lines().filter_map(|line| line.strip_prefix("@ "));
    for topic in topics.chain(["node"]) {
        let from_script = output(command("same", &script, &["help", topic])).stdout;
        let mut testbed = clean_command(env!("CARGO_BIN_EXE_testbed"));
        testbed.args(["help", topic]).env("RUN_SH", &script);
        let from_testbed = output(testbed).stdout;
        let (start, end) = from_testbed.split_at(from_testbed.rfind("\nManual: ").unwrap());
        let extra = from_script.strip_circumfix(start, end).unwrap_or_else(|| {
            panic!("run.sh's help for {topic} should have all of the testbed's")
        });
        // Only these two help topics mention development commands.
        let has_extra = ["help", "test"].contains(&topic);
        assert_eq!(
            !extra.is_empty(),
            has_extra,
            "run.sh should extend only the topics help and test; to {topic} it adds {extra:?}"
        );
    }
}

#[test]
fn the_testbed_gets_the_script_name_and_the_callers_directory() {
    let caller = empty_dir("called from here");
    let script = root().join("run.sh");
    let stub = "echo \"$RUN_SH from $RUN_SH_FROM\"";
    let mut command = run_sh("variables", &["trace", "my.story"], stub);
    let stdout = output(command.current_dir(&caller)).stdout;
    let variables = format!("{} from {}", script.display(), caller.display());
    let last = stdout.lines().last();
    assert_eq!(last, Some(variables.as_str()), "last line of:\n{stdout}");
}

#[test]
fn the_testbed_gets_the_callers_environment_and_not_cargos() {
    let tree = Tree::new("environment");
    let manifest = "[package]\nname = 'small'\nedition = '2024'\n[workspace]";
    tree.write("Cargo.toml", manifest);
    let program =
        r#"fn main() { for (name, value) in std::env::vars() { println!("{name}={value}") } }"#;
    for name in ["hubcast", "flood", "testbed"] {
        tree.write(&format!("src/bin/{name}.rs"), program);
    }

    let config = "[target.'cfg(unix)']\nrunner = 'env'";
    tree.write(".cargo/config.toml", config);

    let mut command = clean_command(tree.dir.join("run.sh"));
    command
        .args(["trace", "--bin", "a.rs"])
        .env("RUN_SH_PROFILE", "dev");
    let own = [
        "CARGO_BUILD_TARGET",
        "LD_LIBRARY_PATH",
        "name",
        "profile",
        "script",
    ];
    command.envs(own.map(|name| (name, "mine")));
    let stdout = run_command(0, command.env_remove("CARGO_PKG_NAME")).stdout;

    stdout.assert_count("=mine\n", own.len());
    stdout.assert_lacks("CARGO_PKG_NAME");
}

#[test]
fn run_sh_stops_if_cargo_fails_or_names_no_testbed() {
    let tree = Tree::new("no-testbed");
    for (cargo, status) in [
        ("exit 7", 7),
        ("case $* in *json) exit 8 ;; esac", 8),
        (":", 101),
    ] {
        let command = tree.command("trace", "echo started");
        write_script(
            &crate::processes::dir("no-testbed-tools").join("cargo"),
            cargo,
        );
        let exited = run_command(status, command);
        assert_eq!(exited.stdout, "");
        assert_eq!(exited.stderr.contains("no testbed"), status == 101);
    }
}

#[test]
fn testing_a_small_node_by_its_name_gives_both_commands() {
    let tree = Tree::with_runner("small-node");
    for line in ["test --bin star", "test --bin=star --verbose"] {
        // `run_command` would try the second command on the testbed, which does not run our tests.
        let exited = tree.command(line, "").output().unwrap();
        assert_eq!(exited.status.code(), Some(2));
        let stderr = String::from_utf8(exited.stderr).unwrap();
        stderr.assert_contains_all(&["test -w broadcast --bin star", "test --test star"]);
    }
}

#[test]
fn every_command_names_the_rust_that_it_needs() {
    let tree = Tree::with_runner("old-rust");
    let old = tree.dir.join("old-rustc");
    write_script(&old, "echo 'rustc 1.99.0'");
    for line in ["efficient", "test", "test --test star", "lesson"] {
        let stderr = run_command(101, tree.command(line, "").env("RUSTC", &old)).stderr;
        stderr.assert_contains(env!("CARGO_PKG_RUST_VERSION"));
    }
}
