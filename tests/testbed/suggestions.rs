//! The paths and commands that a screen suggests. Every process test checks them, and these tests
//! also follow each kind of suggestion.

use std::os::unix::fs::symlink;

use crate::processes::screens::{Reader, find_suggestions};
use crate::*;

/// A user in a project of their own.
struct User {
    dir: PathBuf,
    /// How they call the testbed.
    program: &'static str,
}

impl User {
    /// One user who has installed hubcast, and one who calls `run.sh` in another directory.
    fn both(name: &str) -> [User; 2] {
        [("installed", "hubcast"), ("cloned", "../clone/run.sh")].map(|(kind, program)| {
            let home = empty_dir(&format!("{name}-{kind}"));
            for dir in ["bin", "clone", "project"] {
                fs::create_dir(home.join(dir)).unwrap();
            }

            // This does what `run.sh` does after its build.
            let testbed = quote(env!("CARGO_BIN_EXE_testbed"));
            let script = format!(r#"cd ../clone && exec {testbed} "$@""#);
            write_script(&home.join("clone/run.sh"), &script);
            symlink(env!("CARGO_BIN_EXE_hubcast"), home.join("bin/hubcast")).unwrap();

            let dir = home.join("project");
            User { dir, program }
        })
    }

    /// The user's shell, with this line pasted into it.
    fn shell(&self, line: &str) -> Command {
        let mut command = shell(line, self.program);
        command.current_dir(&self.dir);
        let path = std::env::var("PATH").unwrap();
        command.env("PATH", format!("../bin:{path}"));
        if self.program != "hubcast" {
            command.env("RUN_SH", self.program);
            command.env("RUN_SH_FROM", &self.dir);
        }
        command
    }

    #[track_caller]
    fn run(&self, status: i32, args: &str) -> String {
        let line = format!("{} {args}", self.program);
        run_command(status, self.shell(&line)).printed()
    }

    /// Runs the suggestion on `screen` whose arguments begin with `args`.
    #[track_caller]
    fn follow(&self, status: i32, screen: &str, args: &str) -> String {
        run_command(status, self.shell(self.find(screen, args))).printed()
    }

    #[track_caller]
    fn find<'a>(&self, screen: &'a str, args: &str) -> &'a str {
        let start = format!("{} {args}", self.program);
        let mut commands = find_suggestions(screen).into_iter();
        let command = commands.find(|command| command.starts_with(&start));
        command.unwrap_or_else(|| panic!("expected {start:?} in:\n{screen}"))
    }
}

#[test]
fn the_check_finds_missing_paths_and_invalid_commands() {
    let dir = empty_dir("screen-check");
    run_command(0, installed(&dir, "trace --bin star"));
    let logs = dir.join("store/trace/latest/node-logs");
    fs::create_dir_all(&logs).unwrap();
    fs::write(logs.join("n0.log"), "no /its/file\n").unwrap();

    let reader = Reader::of(&installed(&dir, "trace ./typed")).unwrap();
    for (screen, problems) in [
        ("report: store/trace/latest/report.html", 0),
        ("        store/trace/latest-gone/report.html", 1),
        ("reports: store/*/latest/report.html store/*/report.html", 1),
        ("(kept in target/runs/trace).", 1),
        ("no /its/file, and no ./typed", 0),
        ("it last logged: no /it...ile", 0),
        ("no /our...ile, and no /it...report", 2),
        ("trace:  hubcast trace store/trace/latest 11", 0),
        ("trace:  hubcast trace store/trace/latest 99", 1),
        ("rerun:  hubcast challenges 3b --bin star", 0),
        ("rerun:  hubcast challenges 3b --test-count 2", 1),
        ("rerun:  hubcast challenge 3b", 1),
        ("try `hubcast torture -w kafka --bin gone` next", 1),
        ("see ./run.sh help node", 2),
    ] {
        let found = reader.find_problems(screen);
        assert_eq!(found.len(), problems, "{screen:?} has {found:?}");
    }
}

#[test]
fn the_commands_in_usage_errors_work() {
    for user in User::both("suggested-usage") {
        let help = user.follow(0, &user.run(2, "jump"), "help");
        help.assert_contains("<command>");

        let screen = user.run(2, "efficient --bin hubcast -- --version");
        let help = user.follow(0, &screen, "help node");
        help.assert_contains("--within-ms");

        user.follow(0, &user.run(2, "examples"), "examples");
        assert!(user.dir.join("lesson").is_dir());
    }
}

#[test]
fn the_commands_that_trace_a_failed_run_work() {
    let lossy = "test -w broadcast --virtual --bin flood --node-count 2 --time-limit 2 --loss 1";
    for user in User::both("suggested-trace") {
        for screen in [user.run(1, lossy), user.run(0, "trace --bin star")] {
            user.follow(0, &screen, "trace ").assert_contains("dropped");
        }
    }
}

#[test]
fn the_commands_that_replay_a_tortured_story_work() {
    let node = shell_node(r#"*'"topology"'*) body='"type":"topology_ok"' ;; *) exit 1 ;;"#);
    for user in User::both("suggested-story") {
        write_script(&user.dir.join("my node"), &node);
        let screen = user.run(1, "torture broadcast --bin './my node'");
        user.follow(1, &screen, "trace ").assert_contains("died");

        let mut play = user.shell(&format!("exec {}", user.find(&screen, "play ")));
        Server::start(play.env("BROWSER", "true"));
    }
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn the_commands_that_start_a_run_work() {
    for user in User::both("suggested-run") {
        let screen = user.follow(0, &user.run(2, "trace 6"), "efficient");
        screen.assert_contains("/report.html");

        let screen = user.run(1, "challenges 3a 3c --virtual --bin flood");
        user.follow(0, &screen, "trace ");
        user.follow(1, &screen, "challenges 3c");
    }
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn the_commands_after_a_passed_challenge_work() {
    let [user, _] = User::both("suggested-next");
    symlink(env!("CARGO_BIN_EXE_star"), user.dir.join("node")).unwrap();

    let screen = user.run(0, "challenges 3a --bin ./node");
    let screen = user.follow(0, &screen, "challenges 3b");
    user.follow(0, &screen, "torture -w broadcast");
}
