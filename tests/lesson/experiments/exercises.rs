//! The cluster's tests pass the exercises' solutions, and hand over a story for each wrong star.

use std::fs;
use std::sync::{LazyLock, Mutex, MutexGuard, PoisonError};

use super::{ACK_SKIPS_GAP, BACKOFF, GO_BACK_N, HIGH_CAP, Project, find_solution};
use crate::star_edit::*;
use crate::text::Text;

/// Makes the build after an edit as short as possible, whatever our own builds use.
const QUICKLY: &str = "export CARGO_INCREMENTAL=1 CARGO_PROFILE_DEV_DEBUG=false";

/// Waits for the star's project. The tests take turns in it, so that only the first builds it all.
fn lock_home() -> MutexGuard<'static, Project> {
    static HOME: LazyLock<Mutex<Project>> = LazyLock::new(|| Project::export("exercises").into());

    let home = HOME.lock().unwrap_or_else(PoisonError::into_inner);
    let _ = fs::remove_dir_all(home.0.join("target/stories"));
    home
}

impl Project {
    /// Returns what a command that runs the star's tests prints.
    fn test(&self, command: &str) -> String {
        self.run(&format!("{QUICKLY}; {command}"))
    }

    /// Runs a test that must fail. Returns what it prints, its story, and the command to trace that.
    fn fail(&self, command: &str) -> [String; 3] {
        let printed = self.test(command);
        let trace = printed.lines().find(|it| it.contains("./run.sh trace "));
        let trace = trace.unwrap_or_else(|| panic!("no story in:\n{printed}"));

        let path = trace.split(' ').find(|it| it.ends_with(".story")).unwrap();
        let story = fs::read_to_string(self.0.join(path)).unwrap();
        printed.assert_contains(&story);

        let trace = trace.to_owned();
        [printed, story, trace]
    }
}

#[test]
#[ignore = "builds the star's tests three times: ./run.sh lesson"]
fn the_clusters_tests_pass_each_solution() {
    let check = |project: &Project, title| {
        let solved = project.with_diff(&find_solution(title));
        let printed = solved.test("./run.sh test --test star cluster");
        assert!(printed.contains("result: ok. 4 "), "{title}:\n{printed}");
        assert!(!project.0.join("target/stories").exists());
    };

    let clone = Project::copy("exercise-in-clone");
    check(&clone, BACKOFF);
    assert!(!clone.0.join("target/quick").exists());

    let home = lock_home();
    check(&home, GO_BACK_N);
    check(&home, "A second hub");
}

/// These stars lose a value after a long partition, a gap and a restart.
#[test]
#[ignore = "builds the star's tests for each wrong star: ./run.sh lesson"]
fn each_wrong_star_leaves_a_short_story_with_a_missing_value() {
    let home = lock_home();
    for diff in [
        HIGH_CAP.to_diff(),
        ACK_SKIPS_GAP.to_diff(),
        find_solution("Incarnations"),
    ] {
        let [_, story, trace] = home.with_diff(&diff).fail("cargo test survived");

        let events = story.lines().filter(|it| it.starts_with(char::is_numeric));
        assert!(events.count() <= 10, "{story}");
        assert_ne!(story.contains(" kill "), story.contains("\nexpect all\n"));

        let traced = home.run(&trace);
        assert!(traced.contains("missing"), "{diff}\n{story}\n{traced}");
    }
}

/// The README's "half a repair".
#[test]
#[ignore = "builds the star's tests: ./run.sh lesson"]
fn only_the_clusters_tests_fail_leaves_that_never_retransmit() {
    let home = lock_home();
    home.with_edits(&[ONLY_HUB_RETRANSMITS]);

    let printed = home.run("./run.sh partition --virtual");
    printed.assert_contains("\nPASS: ");

    let [.., trace] = home.fail("./run.sh test --test star cluster");
    home.run(&trace).assert_contains("\nFAIL: ");
}

#[test]
#[ignore = "builds the star's tests: ./run.sh lesson"]
fn a_panic_shows_its_line_once_and_its_seed_repeats_it() {
    let home = lock_home();
    home.with_edits(&[PANICS_AT_ACK_3]);

    let [printed, story, trace] = home.fail("cargo test cluster::random");
    printed.assert_count("panicked at", 1);
    printed.assert_contains("src/star/link.rs:");
    let events = story.lines().filter(|it| it.starts_with(char::is_numeric));
    assert_eq!(events.count(), 3 + 1, "{story}");
    home.run(&trace).assert_contains("ack < 3");

    let seed = story.split_whitespace().find(|it| it.starts_with("SEED="));
    let command = format!("{} cargo test cluster::random", seed.unwrap());
    assert_eq!(home.fail(&command)[1], story);
}

#[test]
#[ignore = "builds the star's tests: ./run.sh lesson"]
fn each_failing_test_keeps_its_own_story_and_its_panic() {
    let home = lock_home();
    home.with_edits(&[RENAMES_OFFSET]);

    let [printed, ..] = home.fail("cargo test -- cluster a_leaf_sends_a_new_value");
    printed.assert_contains("ignored: offset is missing");
    printed.assert_count("panicked at", 4 + 1);
    assert_eq!(home.0.join("target/stories").read_dir().unwrap().count(), 4);
}

#[test]
#[ignore = "builds the star's tests: ./run.sh lesson"]
fn the_story_of_a_wrong_read_ends_with_that_read() {
    let home = lock_home();
    home.with_edits(&[FORGETS_VALUES_ON_DELTA]);

    let [_, story, _] = home.fail("cargo test cluster::every_fate");
    story.assert_contains("0 broadcast n1 500\n1201 read n1\n1201 say ");
}

#[test]
#[ignore = "builds the star's tests twice: ./run.sh lesson"]
fn a_star_that_spins_or_sends_huge_lines_is_stopped() {
    let home = lock_home();
    for (edit, reason) in [(SPINS, " turns in one second"), (PADS_DELTAS, " bytes")] {
        let printed = home
            .with_edits(&[edit])
            .test("cargo test cluster::every_fate");
        let verdict = printed.lines().find(|it| it.starts_with("failed at "));
        assert!(verdict.is_some_and(|it| it.ends_with(reason)), "{printed}");
    }
}

#[test]
#[ignore = "builds the star's tests: ./run.sh lesson"]
fn a_sleepless_star_gets_no_pass_and_logs_only_its_replay() {
    let home = lock_home();
    home.with_edits(&[NEVER_ACKS_DUPLICATE_AND_LOGS]);
    let [printed, story, trace] = home.fail("cargo test asleep");

    let reason = story.after(" say ");
    assert!(
        reason.contains("n0 ") && reason.contains(" 34690 "),
        "if the star's timers have changed, update this test:\n{story}"
    );

    let traced = home.run(&trace);
    traced.assert_contains("awake");
    traced.assert_lacks("PASS");

    for log in ["values.len() = ", "\nnew\n"] {
        assert!((1..40).contains(&printed.matches(log).count()), "{printed}");
    }
}

#[test]
#[ignore = "builds the star's tests: ./run.sh lesson"]
fn a_missing_repeated_or_mistyped_reply_fails() {
    let home = lock_home();
    home.with_edits(&[REPLIES_AS_TOLD]);

    for replies in ["", "broadcast_ok broadcast_ok", "init_ok"] {
        let told = format!("export REPLIES='{replies}'");
        let [_, story, trace] = home.fail(&format!("{told}; cargo test cluster::every_fate"));
        story.assert_contains(" reply ");

        let traced = home.run(&format!("{told}; {trace}"));
        traced.assert_lacks("PASS");
        traced.assert_lacks("panicked");
    }
}
