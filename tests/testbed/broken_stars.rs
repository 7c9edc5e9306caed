//! Edits of the star. Every way to break retransmit-until-ack has a command that shows it.

use crate::star_edit::*;
use crate::test_size::full_or_reduced;
use crate::*;

pub const STEPPER: &str = "-o star-stepper src/testbed/nodes/built_in/stepper.rs";
pub const PROCESS: &str = "-o star src/star.rs";

/// Optimising doubles the time to compile, which only many long runs make up for.
const OPTIMISED_STEPPER: &str =
    "-Copt-level=1 -o star-stepper src/testbed/nodes/built_in/stepper.rs";

/// Copies the source, edits the star, and compiles a `program`: the [`STEPPER`] or the [`PROCESS`].
/// Returns the directory.
pub fn compile_edit(name: &str, edit: Patch, program: &str) -> PathBuf {
    compile_edits(name, &[edit], program)
}

/// The same with several edits.
pub fn compile_edits(name: &str, edits: &[Patch], program: &str) -> PathBuf {
    let dir = empty_dir(&format!("broken-star-{name}"));
    let mut copy = Command::new("cp");
    run_command(0, copy.arg("-R").arg(root().join("src")).arg(&dir));
    star_edit::apply(&dir.join("src"), edits);

    let mut rustc = Command::new("rustc");
    rustc.args([
        "--edition",
        "2024",
        // A bug must show in what the star sends, and not trip its assertions first.
        "-Cdebug-assertions=off",
        "-Cdebuginfo=line-tables-only",
    ]);
    run_command(0, rustc.args(program.split(' ')).current_dir(&dir));
    dir
}

/// Traces the built-in story with an edited star, and checks the exit status.
#[track_caller]
pub fn trace_edit(status: i32, name: &str, edit: Patch) -> Exited {
    let dir = compile_edit(name, edit, STEPPER);
    run_command(status, testbed_beside(&dir, "trace --bin star"))
}

/// Runs `partition` with an edited star on each seed. Checks the exit status and the screen.
fn check_partition(name: &str, edit: Patch, status: i32, expected: &str) {
    let dir = compile_edit(name, edit, OPTIMISED_STEPPER);
    for seed in full_or_reduced(1..=20, 1..=2) {
        let args = format!("partition --virtual --bin star --seed {seed}");
        let stdout = run_command(status, testbed_beside(&dir, &args)).stdout;
        stdout.unwrapped().assert_contains(expected);
    }
}

fn assert_partition_fails(name: &str, edit: Patch) {
    check_partition(name, edit, 1, " acknowledged values were lost");
}

/// For bugs that a steady load can hide, because later deltas and acks carry the value.
fn assert_torture_fails(name: &str, edit: Patch) {
    let dir = compile_edit(name, edit, PROCESS);
    let stdout = run_command(1, testbed(&dir, "torture -w broadcast --bin ./star")).stdout;
    stdout.assert_contains_all(&["\nFAIL: in '", " missing "]);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn partition_fails_a_star_without_deadlines() {
    let reason = "until the final reads, and only then sent it";
    check_partition("no-deadlines", NO_DEADLINES, 1, reason);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn torture_fails_a_star_that_loses_values_during_its_handshake() {
    let dir = compile_edit("hello-values", DROPS_VALUES_OF_HELLOS, STEPPER);
    let stdout = run_command(1, testbed_beside(&dir, "torture --bin star")).stdout;
    stdout.assert_contains_all(&["\nFAIL: in 'stream'", " missing ", "before the story"]);
    stdout.unwrapped().assert_lacks("at 0.000 s");
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn challenge_3c_fails_a_star_without_a_timer() {
    let dir = compile_edit("challenge", NEVER_RETRANSMITS, STEPPER);
    let command = testbed_beside(&dir, "challenges 3c --virtual --bin star");
    run_command(1, command);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn the_trace_of_a_low_ack_has_only_waits_that_happened() {
    let stdout = trace_edit(0, "low-ack", ACKS_ONE_TOO_FEW).stdout;

    let waits = Vec::from_iter(stdout.split("after waiting ").skip(1));
    assert!(waits.len() > 2, "expected several lone acks in:\n{stdout}");
    assert!(waits.iter().all(|it| it.starts_with("1000")), "{stdout}");
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn partition_fails_a_star_that_retransmits_once() {
    assert_partition_fails("once", RETRANSMITS_ONCE);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn partition_fails_a_star_that_forgets_what_it_sent() {
    assert_partition_fails("forgets", FORGETS_WHAT_IT_SENT);
}

/// Plays torture's story `deaf` in virtual time, in which n1 must end up `missing` these values.
fn assert_deaf_fails(name: &str, edit: Patch, missing: &str) {
    let dir = compile_edit(name, edit, STEPPER);

    let story = quote(root().join("src/testbed/commands/torture/stories/broadcast/deaf.story"));
    let trace = testbed_beside(&dir, &format!("trace {story} --bin star"));
    let stdout = run_command(1, trace).stdout;
    stdout.assert_contains(&format!("n1 is missing {missing}"));
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_story_of_torture_fails_a_star_that_counts_duplicates() {
    assert_deaf_fails("duplicates", COUNTS_DUPLICATES, "16, 17 and 18");
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_story_of_torture_fails_a_hub_whose_timer_any_ack_stops() {
    assert_deaf_fails(
        "hub-any-ack",
        ANY_ACK_STOPS_HUBS_TIMER,
        "16, 17, 18, 19 and 20",
    );
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn torture_fails_a_star_whose_timer_any_ack_stops() {
    assert_torture_fails("any-ack", ANY_ACK_STOPS_TIMER);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn torture_fails_a_star_in_which_only_the_hub_retransmits() {
    assert_torture_fails("only-hub", ONLY_HUB_RETRANSMITS);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn torture_fails_a_star_in_which_only_leaves_retransmit() {
    assert_torture_fails("only-leaves", ONLY_LEAVES_RETRANSMIT);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_star_that_never_acks_passes_with_a_warning() {
    check_partition("no-ack", NEVER_ACKS, 0, "was still retransmitting to");
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn the_story_for_ports_passes_in_silence_only_without_their_bugs() {
    let story = quote(root().join("src/lesson/stories/port.story"));
    let args = format!("trace {story} --bin star");
    run(0, "port", &args).stdout.assert_contains("silence");

    let trace = |status: i32, edit: Patch| {
        let dir = compile_edit("port", edit, STEPPER);
        run_command(status, testbed_beside(&dir, &args)).stdout
    };
    trace(1, NEVER_RETRANSMITS).assert_contains(" missing ");
    trace(1, TAKES_STALE_ACKS).assert_contains("n1 is missing 13");
    trace(1, SENDS_ONLY_NEW_VALUES)
        .unwrapped()
        .assert_contains_all(&[
            "n0, n2 and n3 are missing 15",
            "n0 sent n2 [11] at offset 1, ack 0, where the star would send [12,11] at offset 0",
        ]);
    trace(1, NEVER_ACKS_DUPLICATE).assert_contains("FAIL: the nodes never fell silent");

    let dir = compile_edits("port", &[PUBLIC_RECEIVED, ACKS_ONLY_NEW_VALUES], STEPPER);
    let stdout = run_command(1, testbed_beside(&dir, &args)).stdout;
    stdout.assert_contains("FAIL: the nodes never fell silent");

    // A timer that stops too soon: at a full, a repeated or a stale ack.
    for stop in [
        FULL_ACK_STOPS_BATCH,
        REPEATED_ACK_STOPS_TIMER,
        STALE_ACK_STOPS_TIMER,
    ] {
        trace(1, stop).assert_contains("n2 is missing 19");
    }
    trace(1, LONE_ACK_STOPS_TIMERS).assert_contains("n1 is missing 18");

    let dir = compile_edit("port", NO_TIMER_IF_ACK_IS_DUE, STEPPER);
    let punctual = run_command(1, testbed_beside(&dir, &args));
    punctual.stdout.assert_contains("n3 is missing 19");

    // That trap also holds for a real process, whose batch may be late.
    let story = include_str!("../../src/lesson/stories/port.story");
    let late = story.replace("12200 broadcast", "12290 broadcast");
    fs::write(dir.join("late.story"), late).unwrap();
    let late = run_command(1, testbed_beside(&dir, "trace late.story --bin star"));
    late.stdout.assert_contains("n3 is missing 19");

    // Other timers are no bug.
    for timer in [BATCH_50_MS, ACK_100_MS, RETRANSMIT_2000_MS] {
        trace(0, timer).assert_contains("silence");
    }
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn both_correct_nodes_pass_without_a_warning() {
    for node in ["star", "hubcast"] {
        for seed in full_or_reduced(1..=20, 2..=3) {
            let args = format!("partition --virtual --seed {seed} --bin {node}");
            let stdout = run(0, "correct-stars", &args).stdout;
            stdout.assert_lacks("warning");
            assert!(stdout.lines().count() < 24, "too long:\n{stdout}");

            // The node has recovered from losing its hub.
            let row = stdout.lines().rfind(|it| it.starts_with("hub "));
            row.expect(&stdout).assert_contains(" ms ");
        }
    }
}
