//! The installed `hubcast` command, run from a user's own project directory.

use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};

use crate::processes::{
    clean_command, echo_node, empty_dir, installed, linked, quote, run_command, testbed,
    write_program, write_script,
};
use crate::text::Text;

/// Runs `hubcast ARGS`, which must succeed, and returns its stdout.
fn hubcast(dir: &Path, args: &str) -> String {
    run_command(0, installed(dir, args)).stdout
}

/// Arguments for a short echo run. The node's path follows.
const ECHO: &str = "test -w echo --node-count 1 --time-limit 1 --quiet 0 --bin";

#[test]
fn hubcast_test_runs_a_users_node_and_writes_only_to_store() {
    let dir = empty_dir("own");
    write_script(&dir.join("node.sh"), &echo_node());
    let stdout = hubcast(&dir, &format!("{ECHO} ./node.sh"));
    stdout.assert_contains("\nPASS: every echo matched its request\n");
    let latest = dir.join("store/latest");
    let run = std::fs::read_link(&latest).unwrap();
    stdout.assert_contains(&format!("\nreport: store/{}/report.html\n", run.display()));
    let page = std::fs::read_to_string(latest.join("report.html")).unwrap();
    page.assert_contains("hubcast test -w echo --node-count 1");
    assert!(latest.join("node-logs/n0.log").exists());
    // The run index lists both reports.
    hubcast(&dir, "trace --bin hubcast");
    let list = std::fs::read_to_string(dir.join("store/index.html")).unwrap();
    page.assert_contains("data-index=\"index.html\"");
    list.assert_contains_all(&[">node.sh, 1 node", ">PASS<", ">finished<"]);
    list.assert_count("/report.html\">", 2);
    let entries = std::fs::read_dir(&dir).unwrap().count();
    assert_eq!(entries, 2, "expected only the node and the store");
}

#[test]
fn challenges_in_one_run_share_a_directory() {
    let dir = empty_dir("challenges");
    let stdout = hubcast(&dir, "challenges --virtual --only 1,3a --bin hubcast");
    stdout.assert_ends_with("\nreports: store/index.html\n");
    let read = |name: &str| std::fs::read_to_string(dir.join("store").join(name)).expect(name);
    for id in ["1", "3a"] {
        assert!(!read(&format!("latest/{id}/report.html")).is_empty());
        // They appear in the same index as all other runs.
        let link = format!("/{id}/report.html\">challenges --only {id}</a>");
        read("index.html").assert_contains(&link);
    }
    read("index.html").assert_count(">PASS<", 2);
}

#[test]
fn a_mistyped_program_leaves_no_directory_behind() {
    let dir = empty_dir("mistyped-command");
    for command in [
        "test -w echo",
        "challenges 3a",
        "trace",
        "play",
        "torture -w kafka",
    ] {
        let stderr = run_command(2, installed(&dir, &format!("{command} --bin ./nodee"))).stderr;
        stderr.assert_starts_with("hubcast: no node program at ./nodee");
    }
    assert!(!dir.join("store").exists());
}

#[test]
fn help_and_errors_use_the_program_name_as_typed() {
    let dir = empty_dir("texts");
    for (program, command) in ["hubcast", "testbed"].into_iter().zip([installed, testbed]) {
        for args in ["help", "efficient --help", "test --help", "trace --help"] {
            let help = run_command(0, command(&dir, args)).stdout;
            if args == "help" {
                help.assert_contains(&format!("Usage: {program} <command>"));
            }
            for word in ["run.sh", "mutants", "cargo test"] {
                help.assert_lacks(word);
            }
            let writes_to_target = program == "testbed" && args != "help";
            assert_eq!(
                help.contains("target/"),
                writes_to_target,
                "only the help for a command of `testbed` should mention target/, \
                 but `{program} {args}` prints:\n{help}"
            );
        }
        let message =
            format!("{program}: unknown command 'jump'; {program} help lists all commands\n");
        assert_eq!(run_command(2, command(&dir, "jump")).stderr, message);
    }
    assert_eq!(hubcast(&dir, "--help"), hubcast(&dir, "help"));
    hubcast(&dir, "help node").assert_contains("\n  --within-ms MS ");
    for command in ["test", "challenges", "trace", "play", "picture"] {
        let help = hubcast(&dir, &format!("help {command}"));
        help.assert_lacks("target/");
        help.assert_each_line(|line| line.len() <= 80);
    }
}

#[test]
fn hubcast_reports_a_missing_testbed_binary() {
    let dir = empty_dir("alone");
    let program = dir.join("hubcast");
    std::fs::hard_link(env!("CARGO_BIN_EXE_hubcast"), &program).unwrap();
    let stderr = run_command(2, clean_command(&program).args(["challenges", "--virtual"])).stderr;
    stderr.assert_starts_with("hubcast: 'challenges' needs the testbed program");
    stderr.assert_contains("use ./run.sh instead of `cargo run --`");
    let help = run_command(0, clean_command(&program).arg("--help")).stdout;
    assert_eq!(help, hubcast::config::HELP);
}

#[test]
fn an_empty_testbed_binary_is_an_error() {
    let dir = empty_dir("empty-testbed");
    let program = dir.join("hubcast");
    std::fs::hard_link(env!("CARGO_BIN_EXE_hubcast"), &program).unwrap();
    write_program(&dir.join("testbed"), "");

    let stderr = run_command(2, clean_command(&program).arg("challenges")).stderr;
    stderr.assert_contains("the file is empty");
}

#[test]
fn hubcast_finds_the_testbed_through_a_symlink() {
    let dir = empty_dir("linked");
    symlink(env!("CARGO_BIN_EXE_hubcast"), dir.join("hubcast")).unwrap();
    let help = run_command(0, clean_command("./hubcast").arg("help").current_dir(&dir)).stdout;
    help.assert_contains("Usage: ./hubcast <command>");
}

#[test]
fn as_maelstrom_transactions_must_be_strictly_serializable() {
    let dir = empty_dir("drop-in-default");
    let args = "test -w txn-rw-register --virtual --node-count 2 --time-limit 2 --rate 200";

    run_command(1, linked(&dir, "maelstrom", args));
    hubcast(&dir, "trace store/latest")
        .unwrapped()
        .assert_contains("This violates");

    let weaker = format!("{args} --consistency-models read-committed");
    run_command(0, linked(&dir, "maelstrom", &weaker));
    run_command(0, linked(&dir, "hubcast", args));
}

#[test]
fn run_sh_resolves_paths_in_the_callers_directory_first() {
    let (sources, caller) = (empty_dir("sources"), empty_dir("called-here"));
    // `run.sh` runs the testbed in the source directory, on behalf of a user in `caller`.
    let run = |status, args: &str| {
        let mut command = testbed(&sources, args);
        command.env("RUN_SH", "../hubcast/run.sh");
        run_command(status, command.env("RUN_SH_FROM", &caller))
    };
    write_script(&caller.join("own.sh"), &echo_node());
    write_script(&sources.join("theirs.sh"), &echo_node());
    std::fs::write(caller.join("own.story"), "0 broadcast n1 11\n").unwrap();
    for node in ["own.sh", "./theirs.sh"] {
        let stdout = run(0, &format!("{ECHO} {node}")).stdout;
        let page = sources.join("target/runs/test-echo/report.html");
        stdout.assert_contains(&format!("report: {}\n", page.display()));
        let page = std::fs::read_to_string(page).unwrap();
        page.assert_contains("../hubcast/run.sh test -w echo");
    }
    run(0, "trace own.story --bin hubcast");
    let stderr = run(2, &format!("{ECHO} nowhere.sh")).stderr;
    let message = "run.sh: no node program at nowhere.sh";
    stderr.assert_starts_with(&format!("{message} (relative to {})", caller.display()));
    assert!(!caller.join("target").exists() && !caller.join("store").exists());
}

#[test]
fn maelstrom_gets_a_random_seed_unless_the_run_must_repeat() {
    let dir = empty_dir("random-seed");
    write_script(&dir.join("node.sh"), &echo_node());
    let seed = |args: &str| {
        let stdout = run_command(0, linked(&dir, "maelstrom", args)).stdout;
        let last = stdout.lines().last().unwrap();
        last.assert_starts_with("Everything looks good!");
        stdout.between("seed ", ")").to_owned()
    };

    let echo = format!("{ECHO} ./node.sh");
    assert_ne!(seed(&echo), seed(&echo));
    assert_eq!(seed(&format!("{echo} --seed 7")), "7");
    assert_eq!(seed("test -w echo --virtual --time-limit 1"), "1");
}

/// The lines of the code block in this language under "In your CI".
fn read_recipe(language: &str) -> Vec<&'static str> {
    let section = include_str!("../../src/docs/ci.md").after("## In your CI");
    let block = section.between(&format!("```{language}\n"), "```");
    block.lines().collect()
}

#[test]
fn the_workflow_runs_the_recipe_and_saves_the_cache_before_the_test() {
    let (commands, workflow) = (read_recipe("sh"), read_recipe("yaml"));
    let steps = workflow.iter().filter_map(|line| line.strip_prefix("- "));

    // `actions/cache` itself would save only after a job that has succeeded.
    let expected = [
        "uses: actions/cache/restore@v6",
        &format!("run: {}", commands[0]),
        "uses: actions/cache/save@v6",
        &format!("run: {}", commands[1]),
        "uses: actions/upload-artifact@v7",
    ];
    assert_eq!(Vec::from_iter(steps), expected);
}

/// Creates a Go module that has a dependency, and a copy of hubcast in `source`. Its node is the
/// lesson's, but the dependency makes it crash if `CRASH` is set.
fn create_go_project(source: &str) -> PathBuf {
    let dir = empty_dir("go-project");
    let script = r#"set -e
mkdir -p lib "$1"
cp -R "$0/Cargo.toml" "$0/src" "$0/tests" "$1"
cp "$0/src/lesson/programs/05-acks.go" main.go
echo 'package main; import _ "example.org/lib"' >imports.go
printf 'module example.org/node\ngo 1.19\nrequire example.org/lib v0.0.0\n' >go.mod
echo 'replace example.org/lib => ./lib' >>go.mod
printf 'module example.org/lib\ngo 1.19\n' >lib/go.mod
echo 'package lib; import "os"; func init() { if os.Getenv("CRASH") != "" { panic(1) } }' >lib/lib.go"#;

    let mut create = crate::processes::shell(script, env!("CARGO_MANIFEST_DIR"));
    run_command(0, create.arg(source).current_dir(&dir));
    dir
}

/// Returns a directory with a `cargo` that installs the binaries under test, and says so.
fn create_cargo_stub() -> PathBuf {
    let dir = empty_dir("cargo-stub");
    let binaries = [env!("CARGO_BIN_EXE_hubcast"), env!("CARGO_BIN_EXE_testbed")].map(quote);
    let script = format!(
        r#"set -e
[ "$1 $2 $4" = "install --path --root" ]
grep -q '^name = "hubcast"' "$3/Cargo.toml"
mkdir -p "$5/bin"
ln {} "$5/bin"
echo Installed"#,
        binaries.join(" ")
    );
    write_script(&dir.join("cargo"), &script);
    dir
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn the_recipe_for_ci_works_in_a_go_project() {
    if !crate::processes::require("go") {
        return;
    }

    let recipe = read_recipe("sh").join("\n");
    let mut words = recipe.split(' ').skip_while(|word| *word != "--path");
    let project = create_go_project(words.nth(1).unwrap());
    let cargo = quote(create_cargo_stub());
    let job = |status, variables: &str| {
        let build = "go build -o node . && go build ./... || exit 2";
        let script =
            format!("set -e; export PATH={cargo}:\"$PATH\" {variables}\n{build}\n{recipe}");
        let mut job = crate::processes::shell(&script, "sh");
        job.current_dir(&project);
        job.env("GOCACHE", crate::processes::dir("go-cache"));
        // The project lies inside our checkout, which is not its repository.
        job.env("GOPROXY", "off").env("GOFLAGS", "-buildvcs=false");
        run_command(status, job).stdout
    };
    let assert_verdicts = |verdict: &str| {
        for challenge in ["3b", "3c"] {
            let run = project.join("store/latest").join(challenge);
            let results = std::fs::read_to_string(run.join("results.json")).unwrap();
            results.assert_contains(&format!(r#""verdict":"{verdict}""#));
            let uploaded = project.join("store/challenges");
            let report = run.join("report.html").canonicalize().unwrap();
            assert!(report.starts_with(uploaded), "{report:?} is not uploaded");
        }
    };

    job(1, "CRASH=1").assert_starts_with("Installed\n");
    assert_verdicts("FAIL");

    job(0, "").assert_lacks("Installed");
    assert_verdicts("PASS");
}
