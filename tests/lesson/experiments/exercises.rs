//! The cluster's tests pass the exercises' solutions, and hand over a story for each wrong star.

use std::fs;

use super::{Project, edit_link, find_solution};
use crate::text::Text;

const BACKOFF: &str = "A capped backoff";
const GO_BACK_N: &str = "Send each value once";

/// Stars that lose a value: a section, a piece of its diff, and what replaces that piece.
const WRONG_STARS: [(&str, &str, &str); 6] = [
    (BACKOFF, ".min(2)", ""),
    (BACKOFF, ".min(2)", ".min(3)"),
    (GO_BACK_N, "if delta.", "if false && delta."),
    (
        GO_BACK_N,
        "if delta.",
        "if !delta.values.is_empty() && delta.",
    ),
    (GO_BACK_N, ".max(delta.acked)", ""),
    ("Incarnations", "", ""),
];

impl Project {
    /// Runs a test that must fail. Returns what it prints, its story, and what its `trace` prints.
    fn fail(&self, diff: &str, command: &str) -> [String; 3] {
        let printed = self.run(diff, command);
        let trace = printed.lines().find(|it| it.contains("./run.sh trace "));
        let trace = trace.unwrap_or_else(|| panic!("no story for:\n{diff}\n{printed}"));

        let path = trace.split(' ').find(|it| it.ends_with(".story")).unwrap();
        let story = fs::read_to_string(self.0.join(path)).unwrap();
        printed.assert_contains(&story);

        let traced = self.run(diff, trace);
        [printed, story, traced]
    }
}

#[test]
#[ignore = "builds the star's tests three times: ./run.sh lesson"]
fn the_clusters_tests_pass_each_solution() {
    let project = Project::copy("exercises");
    for title in [BACKOFF, GO_BACK_N, "A second hub"] {
        let printed = project.run(&find_solution(title), "./run.sh test --test star cluster");
        assert!(printed.contains("result: ok. 4 "), "{title}:\n{printed}");
    }
    assert!(!project.0.join("target/stories").exists());
    assert!(!project.0.join("target/quick").exists());
}

#[test]
#[ignore = "builds the star's tests for each wrong star: ./run.sh lesson"]
fn each_wrong_star_leaves_a_short_story_with_a_missing_value() {
    let home = Project::export("wrong-stars");
    for (title, right, wrong) in WRONG_STARS {
        let diff = find_solution(title).replace(right, wrong);
        let [_, story, traced] = home.fail(&diff, "cargo test survived");

        let events = story.lines().filter(|it| it.starts_with(char::is_numeric));
        assert!(events.count() <= 10, "{story}");
        assert_ne!(story.contains(" kill "), story.contains("\nexpect all\n"));
        assert!(traced.contains("missing"), "{wrong}:\n{story}\n{traced}");
    }
}

/// The README's "half a repair".
#[test]
#[ignore = "builds the star's tests: ./run.sh lesson"]
fn only_the_clusters_tests_fail_leaves_that_never_retransmit() {
    let home = Project::export("half-a-repair");
    let at_the_hub = "(count > 0 && self.always_batches).then_some(now + RETRANSMIT_AFTER)";
    let diff = &find_solution("Retransmission").replace("None", at_the_hub);

    let printed = home.run(diff, "./run.sh partition --virtual");
    printed.assert_contains("\nPASS: ");

    let [.., traced] = home.fail(diff, "./run.sh test --test star cluster");
    traced.assert_contains("\nFAIL: ");
}

#[test]
#[ignore = "builds the star's tests: ./run.sh lesson"]
fn a_panic_shows_its_line_once_and_its_seed_repeats_it() {
    let home = Project::export("panicking-star");
    let diff = &edit_link("self.acked = ack;", "self.acked = ack; assert!(ack < 3);");

    let [printed, story, traced] = home.fail(diff, "cargo test cluster::random");
    printed.assert_count("panicked at", 1);
    printed.assert_contains("src/star/link.rs:");
    let events = story.lines().filter(|it| it.starts_with(char::is_numeric));
    assert_eq!(events.count(), 3 + 1, "{story}");
    traced.assert_contains("ack < 3");

    let seed = story.split_whitespace().find(|it| it.starts_with("SEED="));
    let command = format!("{} cargo test cluster::random", seed.unwrap());
    assert_eq!(home.fail(diff, &command)[1], story);
}

#[test]
#[ignore = "builds the star's tests: ./run.sh lesson"]
fn each_failing_test_keeps_its_own_story_and_its_panic() {
    let home = Project::export("renamed-field");
    let diff = &edit_link(r#"("offset", &self.offset),"#, r#"("seq", &self.offset),"#);

    let [printed, ..] = home.fail(diff, "cargo test -- cluster a_leaf_sends_a_new_value");
    printed.assert_contains("ignored: offset is missing");
    printed.assert_count("panicked at", 4 + 1);
    assert_eq!(home.0.join("target/stories").read_dir().unwrap().count(), 4);
}

#[test]
#[ignore = "builds the star's tests: ./run.sh lesson"]
fn the_story_of_a_wrong_read_ends_with_that_read() {
    let diff = "# src/star.rs\n+ self.values.clear();\n  for value in neighbour.receive(now, body, &self.values)? {";
    let [_, story, _] =
        Project::export("forgetful-star").fail(diff, "cargo test cluster::every_fate");
    story.assert_contains("0 broadcast n1 500\n1201 read n1\n1201 say ");
}

#[test]
#[ignore = "builds the star's tests twice: ./run.sh lesson"]
fn a_star_that_spins_or_sends_huge_lines_is_stopped() {
    let home = Project::export("runaway-star");
    let spins = &edit_link("self.flush_at = None;", "self.flush_at = Some(now);");
    let padded = r#"("ack", &format!("{:40000}", self.ack)),"#;
    let pads = &edit_link(r#"("ack", &self.ack),"#, padded);

    for (diff, reason) in [(spins, " turns in one second"), (pads, " bytes")] {
        let printed = home.run(diff, "cargo test cluster::every_fate");
        let verdict = printed.lines().find(|it| it.starts_with("failed at "));
        assert!(verdict.is_some_and(|it| it.ends_with(reason)), "{printed}");
    }
}

#[test]
#[ignore = "builds the star's tests: ./run.sh lesson"]
fn a_sleepless_star_gets_no_pass_and_logs_only_its_replay() {
    let only_new = "if dbg!(offset + values.len()) > self.received { eprintln!(\"new\");";
    let diff = edit_link("if !values.is_empty() {", only_new);
    let [printed, story, traced] =
        Project::export("sleepless-star").fail(&diff, "cargo test asleep");

    let reason = story.after(" say ");
    assert!(
        reason.contains("n0 ") && reason.contains(" 34690 "),
        "if the star's timers have changed, update this test:\n{story}"
    );
    traced.assert_contains("awake");
    traced.assert_lacks("PASS");

    for log in ["values.len() = ", "\nnew\n"] {
        assert!((1..40).contains(&printed.matches(log).count()), "{printed}");
    }
}

#[test]
#[ignore = "builds the star's tests three times: ./run.sh lesson"]
fn a_missing_repeated_or_mistyped_reply_fails() {
    let home = Project::export("rude-star");
    let reply = r#"message.reply(out, &self.id, "broadcast_ok", &[]);"#;

    for wrong in ["", &reply.repeat(2), &reply.replace("broadcast", "init")] {
        let diff = format!("# src/star.rs\n- {reply}\n+ {wrong}");
        let [_, story, traced] = home.fail(&diff, "cargo test cluster::every_fate");
        story.assert_contains(" reply ");
        traced.assert_lacks("PASS");
    }
}
