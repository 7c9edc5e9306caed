//! Tests `run.sh` from various directories, with a stub in place of cargo.

use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

#[path = "support/processes.rs"]
mod processes;
use processes::{empty_dir, text, write_program};

fn root() -> PathBuf {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    root.canonicalize().expect("the sources")
}

/// Creates a `PATH` directory with every tool the script needs except cargo.
fn make_tools_dir(name: &str) -> PathBuf {
    let tools = empty_dir(&format!("{name}-tools"));
    for tool in ["sh", "dirname", "readlink", "find"] {
        let found = ["/bin", "/usr/bin"]
            .map(|dir| Path::new(dir).join(tool))
            .into_iter()
            .find(|path| path.exists())
            .expect(tool);
        symlink(found, tools.join(tool)).expect("a link");
    }
    tools
}

/// Returns the command `SCRIPT ARGS`, with a cargo stub that prints its directory and arguments.
fn command(name: &str, script: &Path, args: &[&str]) -> Command {
    command_with_cargo(name, script, args, "echo \"$(pwd -P): cargo $*\"")
}

/// Like [`command`], with the shell line `stub` as cargo.
fn command_with_cargo(name: &str, script: &Path, args: &[&str], stub: &str) -> Command {
    let tools = make_tools_dir(name);
    write_program(&tools.join("cargo"), &format!("#!/bin/sh\n{stub}\n"));
    let mut command = Command::new(script);
    command.args(args).env("PATH", tools).current_dir("/");
    // The caller may have chosen another profile for virtual runs.
    command.env_remove("VIRTUAL_PROFILE");
    command
}

fn run(mut command: Command) -> Output {
    command.output().expect("sh runs")
}

/// Whether the stub printed anything. Its lines start with a path.
fn has_called_cargo(stdout: &str) -> bool {
    stdout
        .lines()
        .any(|line| line.starts_with('/') && line.contains(": cargo "))
}

/// What the stub prints for `./run.sh trace`, wherever it is called from.
fn calls_for_trace() -> String {
    let root = root().display().to_string();
    format!(
        "{root}: cargo build --quiet --target-dir target --profile quick --bin testbed\n\
         {root}: cargo run --quiet --target-dir target --profile quick --bin testbed -- trace\n"
    )
}

#[test]
fn run_sh_starts_the_testbed_through_cargo() {
    let output = run(command("plain", &root().join("run.sh"), &["trace"]));
    assert_eq!(text(&output.stdout), calls_for_trace());
}

#[test]
fn run_sh_finds_its_sources_through_two_symbolic_links() {
    let links = empty_dir("links");
    std::fs::create_dir(links.join("a folder")).expect("a directory");
    symlink(root().join("run.sh"), links.join("a folder/absolute")).expect("a link");
    symlink("a folder/absolute", links.join("relative")).expect("a link");
    let output = run(command("linked", &links.join("relative"), &["trace"]));
    assert_eq!(
        text(&output.stdout),
        calls_for_trace(),
        "{}",
        text(&output.stderr)
    );
}

#[test]
fn run_sh_ignores_cdpath() {
    let elsewhere = empty_dir("cdpath");
    let root = root();
    let name = root.file_name().expect("a name");
    std::fs::create_dir(elsewhere.join(name)).expect("a directory");
    let script = Path::new(name).join("run.sh");
    let mut command = command("cdpath", &script, &["trace"]);
    command
        .current_dir(root.parent().expect("a parent"))
        .env("CDPATH", elsewhere);
    assert_eq!(text(&run(command).stdout), calls_for_trace());
}

#[test]
fn run_sh_without_cargo_points_to_rustup() {
    let mut command = Command::new(root().join("run.sh"));
    command.arg("efficient").env("PATH", make_tools_dir("bare"));
    let output = run(command);
    assert_eq!(output.status.code(), Some(127));
    let stderr = text(&output.stderr);
    assert!(
        stderr.contains("https://rustup.rs") && stderr.lines().count() == 1,
        "{stderr}"
    );
}

#[test]
fn listing_commands_and_usage_errors_need_no_build() {
    let script = root().join("run.sh");
    for args in [&[][..], &["help"], &["-h"], &["mutants", "--help"]] {
        let output = run(command("list", &script, args));
        assert_eq!(output.status.code(), Some(0));
        let stdout = text(&output.stdout);
        assert!(stdout.contains(" mutants"), "{args:?}: {stdout}");
        assert!(!has_called_cargo(&stdout), "{args:?}: {stdout}");
    }
    for (args, message) in [
        (
            &["efficien"][..],
            "unknown command 'efficien'; did you mean efficient?",
        ),
        (&["help", "tortue"], "did you mean torture?"),
        (&["x"], "unknown command 'x'; "),
        (&["usage:"], "unknown command 'usage:'"),
        (&["*"], "unknown command '*'"),
        (&["mutants", "--fast"], "unexpected argument '--fast'"),
        (&["mutants", "backup", "hubs"], "unexpected argument 'hubs'"),
        (&["ablation", "--fast"], "unexpected argument '--fast'"),
        (&["lesson", "links"], "unexpected argument 'links'"),
    ] {
        let output = run(command("wrong", &script, args));
        assert_eq!(output.status.code(), Some(2), "{args:?}");
        assert!(text(&output.stderr).contains(message), "{args:?}");
        assert_eq!(text(&output.stdout), "", "{args:?}");
    }
}

#[test]
fn each_command_builds_only_what_it_needs() {
    let script = root().join("run.sh");
    let built = |args: &[&str]| {
        let stdout = text(&run(command("builds", &script, args)).stdout);
        let lines: Vec<String> = stdout
            .lines()
            .filter_map(|line| line.split(": cargo ").last())
            .map(str::to_owned)
            .collect();
        lines
    };
    let quick = "build --quiet --target-dir target --profile quick --bin testbed";
    let testbed = "build --quiet --target-dir target --profile dev --bin testbed";
    let node = "build --quiet --target-dir target --release --bin hubcast";
    for args in [
        &["efficient", "--virtual"][..],
        &["efficient", "--bin", "target/release/flood", "--virtual"],
        &["efficient", "--bin", "target/release/star", "--virtual"],
    ] {
        assert_eq!(built(args)[0], quick, "{args:?}");
    }
    // These are long runs, so the testbed itself must be fast.
    for args in [&["scale"][..], &["torture"], &["challenges", "--virtual"]] {
        assert_eq!(built(args)[0], testbed, "{args:?}");
    }
    for args in [
        &["efficient"][..],
        &["crash", "--", "--virtual"],
        &["efficient", "--bin=./target/release/hubcast"],
    ] {
        assert_eq!(built(args)[..2], [node, testbed], "{args:?}");
    }
    for program in ["flood", "star"] {
        let args = &["efficient", "--bin", &format!("target/release/{program}")];
        let node = format!("build --quiet --target-dir target --release --bin {program}");
        assert_eq!(built(args)[..2], [&node, testbed]);
    }
    assert_eq!(built(&["test", "--lib"]), ["test --profile quick --lib"]);
    assert_eq!(built(&["test", "--profile", "dev"]), ["test --profile dev"]);
    let bench = built(&["bench"]);
    assert!(bench[0].ends_with("--release --bins") && bench[1].contains("run --release"));
    assert!(built(&["mutants"])[0].contains("test --quiet --target-dir target --test mutants"));
}

#[test]
fn test_long_skips_only_tests_that_have_their_own_command() {
    let output = run(command("long", &root().join("run.sh"), &["test-long"]));
    let stdout = text(&output.stdout);
    let mut parts = stdout.trim_end().split(" --skip ");
    let call = parts.next().expect("a call of cargo");
    assert!(
        call.ends_with(" --tests --no-fail-fast -- --ignored"),
        "{call}"
    );
    let sources = [
        include_str!("mutants/main.rs"),
        include_str!("ablation/main.rs"),
        include_str!("lesson/programs.rs"),
    ];
    let skipped: Vec<&str> = parts.collect();
    assert_eq!(skipped.len(), sources.len(), "{skipped:?}");
    for (name, source) in skipped.iter().zip(sources) {
        assert!(source.contains(&format!("fn {name}()")), "no test {name}");
    }
}

#[test]
fn test_long_rejects_a_filter_that_matches_nothing() {
    let status = |args: &[&str]| {
        let stub = "echo 'link::slow: test'";
        run(command_with_cargo(
            "filter",
            &root().join("run.sh"),
            args,
            stub,
        ))
        .status
        .code()
    };
    assert_eq!(status(&["test-long", "link::", "--skip", "x"]), Some(0));
    assert_eq!(status(&["test-long", "link::", "moved::"]), Some(2));
}

#[test]
fn running_another_node_builds_only_the_testbed() {
    let script = root().join("run.sh");
    for args in [
        &["test", "-w", "echo", "--bin", "node.py"][..],
        &["test", "-wecho", "--bin", "node.py"],
        &["test", "--bin", "node.py", "--node-count", "3"],
        &["efficient", "--bin=node.py", "--", "--bin", "x"],
        &["challenges", "--only", "1,3a", "--bin", "a folder"],
    ] {
        let stdout = text(&run(command("own-node", &script, args)).stdout);
        let builds = stdout.matches(": cargo build ").count();
        assert!(
            builds == 1 && stdout.contains(" --bin testbed\n"),
            "{stdout}"
        );
    }
}

#[test]
fn command_help_needs_no_build_and_names_the_script_as_typed() {
    let script = root().join("run.sh");
    for (args, message) in [
        (&["crash", "--help"][..], "\n  --volatile "),
        (&["workload", "echo", "-h"], "/run.sh workload <NAME>"),
        (&["test", "-w", "echo", "--help"], "`cargo test`"),
        (&["--help", "torture"], "\n  --runs N "),
        (&["lesson", "--help"], "/run.sh lesson [challenges]\n"),
        (
            &["--version"],
            concat!(" ", env!("CARGO_PKG_VERSION"), "\n"),
        ),
    ] {
        let output = run(command("options", &script, args));
        let stdout = text(&output.stdout);
        assert_eq!(output.status.code(), Some(0), "{args:?}");
        assert!(stdout.contains(message), "{args:?}: {stdout}");
        assert!(!has_called_cargo(&stdout), "{args:?}: {stdout}");
    }
    let list = text(&run(command("as-called", &script, &[])).stdout);
    assert!(list.contains(&format!("Usage: {} <command>", script.display())));
}

#[test]
fn run_sh_prints_the_same_help_as_the_testbed() {
    let script = root().join("run.sh");
    let usage = include_str!("../src/testbed/cli/usage.txt");
    let topics = usage.lines().filter_map(|line| line.strip_prefix("@ "));
    for topic in topics.chain(["node"]) {
        let from_script = text(&run(command("same", &script, &["help", topic])).stdout);
        let mut testbed = Command::new(env!("CARGO_BIN_EXE_testbed"));
        testbed.args(["help", topic]).env("RUN_SH", &script);
        let from_testbed = text(&run(testbed).stdout);
        let extra = from_script.strip_prefix(&from_testbed).expect(topic);
        // Only these two help topics mention development commands.
        assert_eq!(
            extra.is_empty(),
            !["help", "test"].contains(&topic),
            "{topic}"
        );
    }
}

#[test]
fn the_testbed_gets_the_script_name_and_the_callers_directory() {
    let caller = empty_dir("called from here");
    let script = root().join("run.sh");
    let stub = "echo \"$RUN_SH|$RUN_SH_FROM\"";
    let mut command = command_with_cargo("variables", &script, &["trace", "my.story"], stub);
    command.current_dir(&caller);
    let stdout = text(&run(command).stdout);
    let variables = format!("{}|{}", script.display(), caller.display());
    assert_eq!(stdout.lines().last(), Some(variables.as_str()), "{stdout}");
}
