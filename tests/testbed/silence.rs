//! `expect silence`, mostly with edited stars in `port.story`.

use crate::broken_stars::{STEPPER, compile_edits};
use crate::star_edit::*;
use crate::*;

const PORT: &str = include_str!("../../src/lesson/stories/port.story");

/// Traces `story` in `dir`, checks the exit status, and that the screen and the files agree with it.
#[track_caller]
fn trace(status: i32, dir: &Path, story: &str, bin: &str) -> String {
    fs::write(dir.join("a.story"), story).unwrap();
    let command = testbed_beside(dir, &format!("trace a.story --bin {bin}"));
    let stdout = run_command(status, command).stdout;

    let verdict = if status == 0 { "PASS" } else { "FAIL" };
    stdout.assert_contains(&format!("\n{verdict}: "));
    let stdout = stdout.unwrapped();

    let read = |name| fs::read_to_string(dir.join("target/runs/trace").join(name)).unwrap();
    read("results.json").assert_contains(&format!("\"{verdict}\""));
    for name in ["results.json", "report.html"] {
        let has_chatter = read(name).contains("were still sending 90 s");
        assert_eq!(has_chatter, status == 1, "in {name}");
    }
    stdout
}

#[test]
fn the_star_passes_the_story_for_ports_in_silence() {
    let dir = empty_dir("silent-star");
    fs::hard_link(env!("CARGO_BIN_EXE_star-stepper"), dir.join("star-stepper")).unwrap();
    let stdout = trace(0, &dir, PORT, "star");
    stdout.assert_contains_all(&["silence after", "all values, and fell silent"]);
}

#[test]
fn ten_times_slower_timers_pass() {
    let retransmission = TEN_TIMES_SLOWER_RETRANSMIT;
    let all = [TEN_TIMES_SLOWER_BATCH, TEN_TIMES_SLOWER_ACK, retransmission];
    // With that timer alone, nothing before the story's end shows that the star is slow.
    for edits in [&all[..], &[retransmission]] {
        let dir = compile_edits("slow", edits, STEPPER);
        trace(0, &dir, PORT, "star").assert_contains("silence after");

        let restart = "nodes 2\n0 broadcast n0 11\n40000 kill n1\n40000 start n1\n";
        let story = format!("{restart}expect all\nexpect silence");
        trace(0, &dir, &story, "star");
    }
}

#[test]
fn acks_of_acks_fail_with_evidence() {
    let dir = compile_edits("chatter", &[ACKS_AN_ACK], STEPPER);
    let stdout = trace(1, &dir, PORT, "star");
    stdout.assert_contains_all(&["still active", "n0, n1, n2 and n3 sent", "\"delta\""]);
    stdout.assert_lacks("missing");

    // The rows end soon after the last event, and the others are only counted.
    let rows = stdout.matches(" receives ").count();
    let hidden: usize = stdout.between("Not shown: ", " ").parse().unwrap();
    assert!(0 < rows && rows < 200 && hidden > 4 * rows, "{stdout}");

    let story = "nodes 2\nlatency 0\nexpect silence\n0 broadcast n1 11";
    trace(1, &dir, story, "star").assert_contains("still active");
}

#[test]
fn a_heartbeat_every_minute_fails() {
    let dir = compile_edits("heartbeat", &[HUB_HAS_HEARTBEAT], STEPPER);
    let stdout = trace(1, &dir, PORT, "star");
    stdout.assert_contains_all(&["still active", ": n0 sent"]);

    // The rows go on to the first heartbeat.
    let rows = stdout.between("", "Not shown");
    let times = rows
        .split(" s ")
        .filter_map(|it| it.rsplit(' ').next()?.parse().ok());
    assert!(times.fold(0.0, f64::max) > 60.0, "{stdout}");
}

#[test]
fn a_timer_that_ticks_without_sending_passes() {
    let dir = compile_edits("idle-tick", &[TICKS_WHILE_IDLE], STEPPER);
    trace(0, &dir, PORT, "star").assert_contains("fell silent");
}

#[test]
fn deltas_that_the_final_reads_cause_are_no_activity() {
    let dir = compile_edits("sends-on-read", &[SENDS_ON_READ], STEPPER);

    let story = "nodes 2\nexpect silence\n0 broadcast n1 11";
    trace(0, &dir, story, "star").assert_contains("silence after");
}

#[test]
fn silence_alone_is_a_test_in_any_workload() {
    let dir = empty_dir("silence-alone");
    for request in ["broadcast n1 11", "send n1 11", "add n1 1", "txn n1 w 1 6"] {
        let story = format!("nodes 3\nexpect silence\n0 {request}\n");
        trace(0, &dir, &story, "hubcast").assert_lacks("still active");

        let stdout = trace(1, &dir, &format!("{story}0 cut n2"), "hubcast");
        stdout.assert_contains("FAIL: the nodes never fell silent");
    }

    // A flood loses the value, but sends nothing more.
    let story = "nodes 2\nexpect silence\n0 cut n1\n0 broadcast n1 11";
    trace(0, &dir, story, "flood");
}
