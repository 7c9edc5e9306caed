//! Edits of the star. Every way to break retransmit-until-ack has a command that shows it.

use crate::test_size::full_or_reduced;
use crate::*;

/// The line of `transmit` that sets the retransmission timer.
pub const TIMER: &str = "self.retransmit_at = (count > 0).then_some(now + RETRANSMIT_AFTER);";

pub const NO_TIMER: &str = "self.retransmit_at = None;";

/// The line of `handle_ack` that accepts a new ack.
const ACKED: &str = "self.acked = ack;";

pub const STEPPER: &str = "-o star-stepper src/testbed/nodes/built_in/stepper.rs";
pub const PROCESS: &str = "-o star src/star.rs";

/// Copies the source, replaces the first text with the second in the star, and compiles a `program`: the
/// [`STEPPER`] or the [`PROCESS`]. Returns the directory.
pub fn compile_edit(name: &str, edit: (&str, &str), program: &str) -> PathBuf {
    compile_edits(name, &[edit], program)
}

/// The same with several edits.
pub fn compile_edits(name: &str, edits: &[(&str, &str)], program: &str) -> PathBuf {
    let dir = empty_dir(&format!("broken-star-{name}"));
    let mut copy = Command::new("cp");
    run_command(0, copy.arg("-R").arg(root().join("src")).arg(&dir));
    for (right, wrong) in edits {
        star_edit::replace(&dir.join("src"), right, wrong);
    }

    let mut rustc = Command::new("rustc");
    rustc.args([
        "--edition",
        "2024",
        "-Copt-level=1",
        "-Cdebuginfo=line-tables-only",
    ]);
    run_command(0, rustc.args(program.split(' ')).current_dir(&dir));
    dir
}

/// Traces the built-in story with an edited star, and checks the exit status.
#[track_caller]
pub fn trace_edit(status: i32, name: &str, edit: (&str, &str)) -> Exited {
    let dir = compile_edit(name, edit, STEPPER);
    run_command(status, testbed_beside(&dir, "trace --bin star"))
}

/// Runs `partition` with an edited star on each seed. Checks the exit status and the screen.
fn check_partition(name: &str, edit: (&str, &str), status: i32, expected: &str) {
    let dir = compile_edit(name, edit, STEPPER);
    for seed in full_or_reduced(1..=20, 1..=2) {
        let args = format!("partition --virtual --bin star --seed {seed}");
        let stdout = run_command(status, testbed_beside(&dir, &args)).stdout;
        stdout.unwrapped().assert_contains(expected);
    }
}

fn assert_partition_fails(name: &str, edit: (&str, &str)) {
    check_partition(name, edit, 1, " acknowledged values were lost");
}

/// For bugs that a steady load can hide, because later deltas and acks carry the value.
fn assert_torture_fails(name: &str, edit: (&str, &str)) {
    let dir = compile_edit(name, edit, PROCESS);
    let stdout = run_command(1, testbed(&dir, "torture -w broadcast --bin ./star")).stdout;
    stdout.assert_contains_all(&["\nFAIL: in '", " missing "]);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn partition_fails_a_star_without_deadlines() {
    let edit = ("(Neighbour::deadline)", "(|_| None)");
    let reason = "until the final reads, and only then sent it";
    check_partition("no-deadlines", edit, 1, reason);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn challenge_3c_fails_a_star_without_a_timer() {
    let dir = compile_edit("challenge", (TIMER, NO_TIMER), STEPPER);
    let command = testbed_beside(&dir, "challenges 3c --virtual --bin star");
    run_command(1, command);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn the_trace_of_a_low_ack_has_only_waits_that_happened() {
    let edit = ("ack: self.received", "ack: self.received.saturating_sub(1)");
    let stdout = trace_edit(0, "low-ack", edit).stdout;

    let waits = Vec::from_iter(stdout.split("after waiting ").skip(1));
    assert!(waits.len() > 2, "expected several lone acks in:\n{stdout}");
    assert!(waits.iter().all(|it| it.starts_with("1000")), "{stdout}");
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn partition_fails_a_star_that_retransmits_once() {
    let is_timeout = "self.retransmit_at.is_some_and(|time| time <= now)";
    let wrong = TIMER.replace("count > 0", &format!("count > 0 && !{is_timeout}"));
    assert_partition_fails("once", (TIMER, &wrong));
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn partition_fails_a_star_that_forgets_what_it_sent() {
    let forget = "self.unacked.drain(..count); self.acked += count;";
    assert_partition_fails("forgets", (TIMER, &format!("{TIMER} {forget}")));
}

/// Plays torture's story `deaf` in virtual time, in which n1 must end up `missing` these values.
fn assert_deaf_fails(name: &str, edit: (&str, &str), missing: &str) {
    let dir = compile_edit(name, edit, STEPPER);

    let story = quote(root().join("src/testbed/commands/torture/stories/broadcast/deaf.story"));
    let trace = testbed_beside(&dir, &format!("trace {story} --bin star"));
    let stdout = run_command(1, trace).stdout;
    stdout.assert_contains(&format!("n1 is missing {missing}"));
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_story_of_torture_fails_a_star_that_counts_duplicates() {
    let right = "self.received = self.received.max(offset + values.len());";
    let wrong = "self.received += values.len();";
    assert_deaf_fails("duplicates", (right, wrong), "16, 17 and 18");
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_story_of_torture_fails_a_hub_whose_timer_any_ack_stops() {
    let wrong = format!("{ACKED} if self.always_batches {{ {NO_TIMER} }}");
    assert_deaf_fails("hub-any-ack", (ACKED, &wrong), "16, 17, 18, 19 and 20");
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn torture_fails_a_star_whose_timer_any_ack_stops() {
    assert_torture_fails("any-ack", (ACKED, &format!("{ACKED} {NO_TIMER}")));
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn torture_fails_a_star_in_which_only_the_hub_retransmits() {
    let wrong = TIMER.replace("count > 0", "count > 0 && self.always_batches");
    assert_torture_fails("only-hub", (TIMER, &wrong));
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn torture_fails_a_star_in_which_only_leaves_retransmit() {
    let wrong = TIMER.replace("count > 0", "count > 0 && !self.always_batches");
    assert_torture_fails("only-leaves", (TIMER, &wrong));
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_star_that_never_acks_passes_with_a_warning() {
    let edit = ("ack: self.received", "ack: 0");
    check_partition("no-ack", edit, 0, "was still retransmitting to");
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn the_story_for_ports_passes_in_silence_only_without_their_bugs() {
    let story = quote(root().join("src/lesson/stories/port.story"));
    let args = format!("trace {story} --bin star");
    run(0, "port", &args).stdout.assert_contains("silence");

    // As in Python, going backwards does not crash.
    let takes_stale_acks = (
        "if ack <= self.acked",
        "self.acked = self.acked.min(ack); if ack <= self.acked",
    );
    let sends_only_new_values = (
        "self.sent = self.acked + count;",
        "let mut delta = delta;
        if self.retransmit_at.is_some_and(|at| now < at) {
            delta.values.drain(..self.sent - self.acked);
            delta.offset = self.sent;
        }
        self.sent = self.acked + count;",
    );
    let ignores_duplicates = (
        "!values.is_empty()",
        "offset + values.len() > self.received",
    );
    let trace = |status: i32, edit: (&str, &str)| {
        let dir = compile_edit("port", edit, STEPPER);
        run_command(status, testbed_beside(&dir, &args)).stdout
    };
    trace(1, (TIMER, NO_TIMER)).assert_contains(" missing ");
    trace(1, takes_stale_acks).assert_contains("n1 is missing 13");
    trace(1, sends_only_new_values)
        .unwrapped()
        .assert_contains_all(&[
            "n0, n2 and n3 are missing 15",
            "n0 sent n2 [11] at offset 1, ack 0, where the star would send [12,11] at offset 0",
        ]);
    trace(1, ignores_duplicates).assert_contains("FAIL: the nodes never fell silent");

    // A timer that stops too soon: at a full, a repeated or a stale ack.
    let old_news = "if ack <= self.acked";
    for stop in [
        "if ack > self.acked && ack == self.sent { self.flush_at = None; }",
        "if ack == self.acked { self.retransmit_at = None; }",
        "if ack < self.acked { self.retransmit_at = None; }",
    ] {
        trace(1, (old_news, &format!("{stop} {old_news}"))).assert_contains("n2 is missing 19");
    }
    let take = "let count = self.count_for_delta();";
    let acks_without_values = format!(
        "if [self.flush_at, self.retransmit_at].into_iter().flatten().all(|at| now < at) {{
            let (offset, ack) = (self.acked, self.received);
            (self.flush_at, self.retransmit_at, self.ack_at) = (None, None, None);
            return Some(Delta {{ offset, values: Vec::new(), ack }});
        }}
        {take}"
    );
    trace(1, (take, &acks_without_values)).assert_contains("n1 is missing 18");

    let unless_ack_is_due = TIMER.replace("count > 0", "count > 0 && self.ack_at != Some(now)");
    trace(1, (TIMER, &unless_ack_is_due)).assert_contains("n3 is missing 19");

    // That trap also holds for a real process, whose batch may be late.
    let dir = compile_edit("port", (TIMER, &unless_ack_is_due), STEPPER);
    let story = include_str!("../../src/lesson/stories/port.story");
    let late = story.replace("12200 broadcast", "12290 broadcast");
    fs::write(dir.join("late.story"), late).unwrap();
    let late = run_command(1, testbed_beside(&dir, "trace late.story --bin star"));
    late.stdout.assert_contains("n3 is missing 19");

    // Other timers are no bug.
    for timer in [("(190)", "(50)"), ("(1000)", "(100)"), ("(1400)", "(2000)")] {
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
