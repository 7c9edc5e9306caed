use super::*;
use crate::test_text::Text;

fn diagnose(stderr: &str) -> Diagnosis {
    let mut diagnosis = Diagnosis::default();
    for chunk in stderr.as_bytes().chunks(61) {
        diagnosis.read(chunk);
    }
    diagnosis
}

/// A goroutine's stack, given as "function@line", innermost first.
fn stack(id: usize, reason: &str, frames: &[&str]) -> String {
    let frame = |frame: &&str| {
        let (function, line) = frame.split_once('@').unwrap();
        format!("{function}(0xc000010000)\n\t/my src/node.go:{line} +0x25\n")
    };
    let frames: String = frames.iter().map(frame).collect();
    format!("\ngoroutine {id} [{reason}]:\n{frames}")
}

fn stuck(stacks: &[String]) -> Vec<String> {
    diagnose(&format!("SIGQUIT: quit\n{}\nrax 0x0\n", stacks.concat())).stuck_goroutines(3)
}

const HANDLER: &str = "github.com/jepsen-io/maelstrom/demo/go.(*Node).handleMessage@1";
const SYNC_RPC: &str = "github.com/jepsen-io/maelstrom/demo/go.(*Node).SyncRPC@2";
const RUN: &str = "github.com/jepsen-io/maelstrom/demo/go.(*Node).Run@3";

#[test]
fn idle_loops_are_not_reported_as_stuck() {
    let wait_for_handlers = ["sync.(*WaitGroup).Wait@4", RUN, "main.main@10"];
    let stacks = [
        stack(1, "syscall", &["syscall.read@4", RUN, "main.main@10"]),
        stack(1, "semacquire", &wait_for_handlers),
        stack(2, "force gc (idle)", &["runtime.gopark@5"]),
        stack(6, "sleep", &["time.Sleep@6", "main.main.func1@20"]),
        stack(7, "chan receive", &["runtime.chanrecv2@7", "main.tick@30"]),
        stack(8, "select", &["main.(*Server).loop@40"]).repeat(2),
    ];
    assert_eq!(stuck(&stacks), [""; 0]);
}

#[test]
fn a_lone_goroutine_is_reported_if_others_may_be_waiting_for_it() {
    let lock = [
        "sync.(*Mutex).lockSlow@4",
        "sync.(*Mutex).Lock@5",
        "my-node/set.Add@20",
    ];
    let holders = [
        ("chan receive", &["main.flush@30"][..], "chan receive"),
        ("select, 2 minutes", &[SYNC_RPC, "main.flush@30"], "SyncRPC"),
        ("sleep", &["main.retry@30", "main.flush@9"], "sleep"),
    ];
    for (reason, frames, shown) in holders {
        let crowd = stack(9, "semacquire", &lock).repeat(11);
        let lone = format!("1 goroutine waits in {shown} at node.go:30");
        let expected = ["11 goroutines wait in Mutex.Lock at node.go:20", &lone];
        assert_eq!(stuck(&[stack(7, reason, frames), crowd]), expected);
    }
    assert!(stuck(&[stack(7, "chan receive", &["main.flush@30"])]).is_empty());
}

#[test]
fn waiting_handlers_are_reported_with_or_without_the_library() {
    let with_library = stack(9, "chan receive", &["main.main.func2@20", HANDLER]);
    let expected = "1 goroutine waits in chan receive at node.go:20";
    assert_eq!(stuck(&[with_library]), [expected]);
    let without = stack(9, "select", &["main.handle@20"]).repeat(4);
    let expected = "4 goroutines wait in select at node.go:20";
    assert_eq!(stuck(&[without]), [expected]);
}

#[test]
fn a_fatal_error_is_quoted_however_many_stacks_follow() {
    let first = stack(7, "running", &["runtime.throw@4", "main.store@31"]);
    let others = stack(8, "sleep", &["main.retry@58"]).repeat(2000);
    let stderr = format!("fatal error: concurrent map writes\n{first}{others}");
    let text = diagnose(&stderr).describe_last_lines(true);
    text.assert_starts_with("; fatal error: concurrent map writes (at node.go:31)\n");
}

#[test]
fn a_race_report_is_reduced_to_its_two_lines() {
    let report = "WARNING: DATA RACE\nWrite at 0x00c0 by goroutine 9:\n  runtime.mapassign()\n      \
        /go/src/runtime/map.go:5 +0x0\n  main.add()\n      /a/main.go:20 +0x4e\n\n\
        Previous read at 0x00c0 by main goroutine:\n  main.list()\n      /a/set.go:27 +0x3c\n\n\
        Goroutine 9 (running) created at:\n  main.main()\n      /a/main.go:9 +0x1\n==========\n";
    let expected = "write at main.go:20 and previous read at set.go:27";
    assert_eq!(diagnose(&report.repeat(2)).race().unwrap(), expected);
}

#[test]
fn the_most_frequent_error_is_found_among_other_lines() {
    let mut stderr = String::new();
    for round in 0..300 {
        let letter = |digit: u8| char::from(digit - b'0' + b'a');
        let word: String = round.to_string().bytes().map(letter).collect();
        stderr += &format!(
            "Received {{n1 n0 {{\"type\":\"error\"}}}}\nall is well\nerr=<nil>\nerror {word}\n\
             Exception handling maelstrom.Message{{Src:\"c1\"}}:\nno key {round}\n"
        );
    }
    let diagnosis = diagnose(&stderr);
    let (count, line) = diagnosis.repeated_error().unwrap();
    assert_eq!(line, "no key 0");
    assert!(
        (290..=300).contains(&count),
        "expected the error to be counted nearly 300 times, got {count}"
    );
    assert_eq!(diagnose(&"send failed\n".repeat(4)).repeated_error(), None);
}

#[test]
fn recognises_crash_messages_in_many_languages() {
    for line in [
        "panic: assignment to entry in nil map",
        "fatal error: all goroutines are asleep - deadlock!",
        "TypeError: Cannot read properties of undefined (reading 'length')",
        "KeyError: 'node_id'",
        "json.decoder.JSONDecodeError: Expecting value: line 1 column 1 (char 0)",
        "thread 'main' panicked at src/main.rs:3:5:",
        "Exception in thread \"main\" java.lang.NullPointerException",
        "Caused by: java.io.IOException: no such file",
        "node.rb:3:in `block': undefined method `[]' for nil (NoMethodError)",
        "** (RuntimeError) no such key",
        "AssertionError",
    ] {
        assert!(is_fatal(line), "{line:?} should count as a crash");
    }
    for line in [
        "got 5 from n1",
        "    at Object.<anonymous> (/home/me/node.js:7:3)",
        "no error: all is well",
        "retrying after an Error of n1",
    ] {
        assert!(!is_fatal(line), "{line:?} should not count as a crash");
    }
}
