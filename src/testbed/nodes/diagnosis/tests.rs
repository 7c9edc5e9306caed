use super::*;
use crate::test_text::Text;

fn diagnose(stderr: &str) -> Diagnosis {
    let mut diagnosis = Diagnosis::default();
    for chunk in stderr.as_bytes().chunks(61) {
        diagnosis.read(chunk);
    }
    diagnosis
}

/// Describes a process that wrote this and exited.
pub(super) fn last_lines(stderr: &str) -> String {
    diagnose(stderr).describe_last_lines(ProcessState::Ended)
}

/// The excerpt of this log.
fn quote(log: &str) -> Vec<String> {
    Excerpt::of(log.as_bytes()).quote()
}

/// A goroutine's stack, given as "function@line", innermost first.
fn stack(id: usize, reason: &str, frames: &[&str]) -> String {
    let frame = |frame: &&str| {
        let (function, line) = frame.split_once('@').unwrap();
        let file = match function.split_once('.').unwrap().0 {
            package @ ("runtime" | "sync" | "syscall" | "time") => {
                format!("/usr/local/go/src/{package}/{package}.go")
            }
            "github" => "/go/pkg/mod/maelstrom@v1/node.go".into(),
            _ => "/my src/node.go".into(),
        };
        format!("{function}(0xc000010000)\n\t{file}:{line} +0x25\n")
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
    let text = last_lines(&stderr);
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

#[test]
fn a_lone_goroutine_is_reported_however_many_places_wait_for_a_lock() {
    let wait_at = |line| {
        let frame = format!("main.read@{line}");
        stack(9, "semacquire", &["sync.(*Mutex).Lock@5", &frame])
    };
    let mut stacks: Vec<String> = (20..30).map(wait_at).collect();
    stacks.push(stack(7, "sleep", &["main.gossip@9"]));

    let lines = stuck(&stacks);
    assert_eq!(lines.len(), 6);
    lines[5].assert_ends_with("node.go:9");
}

#[test]
fn a_wait_within_a_library_names_the_function_that_was_called() {
    let send = "github.com/jepsen-io/maelstrom/demo/go.(*Node).Send@4";
    let frames = ["sync.(*Mutex).Lock@5", send, "main.gossip@9"];
    stuck(&[stack(7, "semacquire", &frames)])[0].assert_contains("Node.Send");
}

/// The start and the end of AddressSanitizer's report. "|" marks where it looks up the frames.
const SANITIZER: &str = "=========
==7==ERROR: AddressSanitizer: heap-buffer-overflow on address 0x6020
WRITE of size 4 at 0x6020 thread T0
|    #0 0x55d0 in store /me/node.c:16
    #1 0x55e0 in main /me/node.c:30
0x6020 is located 0 bytes to the right of 16-byte region
allocated by thread T0 here:
    #0 0x7f10 in malloc
    #1 0x55f0 in main /me/node.c:21
SUMMARY: AddressSanitizer: heap-buffer-overflow
Shadow bytes around the buggy address:
  0x0c04: 00 00 00 00
=>0x0c05: fa fa[fa]fa
Shadow byte legend:
  Addressable: 00
  Heap left redzone: fa
==7==ABORTING
";

/// Describes a process that wrote these chunks, each after a pause in milliseconds, and exited.
fn describe_exit(chunks: &[(u64, &str)]) -> String {
    let mut diagnosis = Diagnosis::default();
    let mut now = 0;
    for (pause, chunk) in chunks {
        now += pause;
        diagnosis.read_at(Instant::from_millis(now), chunk.as_bytes());
    }
    diagnosis.describe_last_lines(ProcessState::Ended)
}

#[test]
fn a_long_report_is_quoted_from_its_start_whatever_surrounds_it() {
    let (heading, frames) = SANITIZER.split_once('|').unwrap();
    let chatter = [(10, "send to n1 failed\n"); 30];
    let report = [(0, heading), (2000, frames)];
    let stale = [(0, "Error: no cache\n")];

    for chunks in [
        report.to_vec(),
        [&[(0, "cannot open cache\nhandling 1\n")], &report[..]].concat(),
        [&stale[..], &[(900, "")], &report].concat(),
        [&stale[..], &chatter, &report].concat(),
        [&report[..1], &chatter, &report[1..]].concat(),
        [&report[..], &[(2000, "start.sh: line 3: 7 Aborted\n")]].concat(),
    ] {
        let text = describe_exit(&chunks);
        let clause = text.lines().next().unwrap();
        clause.assert_contains("heap-buffer-overflow on address");
        text.assert_contains("node.c:16");
        assert!(text.lines().count() <= 3 + TAIL_LINES, "too long: {text}");
    }

    let untimed = format!("Error: no cache\ngot 1\ngot 2\n{heading}{frames}");
    let text = last_lines(&untimed);
    text.assert_contains_all(&["ERROR: AddressSanitizer", "node.c:16"]);
}

#[test]
fn an_exit_is_not_blamed_on_an_error_that_the_node_outlived() {
    let stale = [(0, "Error: no cache\n")];
    let chatter = [(10, "handling 1\n"); 99];
    let last = [(0, "out of cheese\n")];

    for (chunks, expected) in [
        ([&stale[..], &[(900, "")], &last].concat(), "out of cheese"),
        ([&stale[..], &chatter, &last].concat(), "out of cheese"),
        ([&stale[..], &chatter].concat(), "handling 1"),
    ] {
        let text = describe_exit(&chunks);
        text.lines().next().unwrap().assert_ends_with(expected);
    }
}

#[test]
fn an_error_just_before_an_exit_does_not_hide_the_last_line() {
    let clause = |earlier: &str| {
        let text = describe_exit(&[(0, earlier), (1, "no handler for add\nexit status 1\n")]);
        text.lines().next().unwrap().to_owned()
    };
    clause("loading failed\n").assert_lacks("loading");

    for earlier in [
        "loading failed\n",
        &format!("loading failed\n{}", "starting\n".repeat(20)),
        "loading failed:\n  no such file\n",
        "Error: no cache\n",
        "Traceback (most recent call last):\n  File \"a.py\", line 5, in f\nKeyError: 1\n",
    ] {
        clause(earlier).assert_ends_with("no handler for add");
    }
}

#[test]
fn our_note_in_a_truncated_log_is_not_the_nodes() {
    let note = "[log truncated: 9 bytes omitted here]\n";
    assert_eq!(count_evidence(note), 0);
    assert_eq!(quote(note), [""; 0]);
}

/// Each sample starts with a line that has the expected severity and summary.
#[test]
fn a_stack_trace_is_reduced_to_its_error_and_the_users_line() {
    for sample in include_str!("traces.txt").split("=== ").skip(1) {
        let (expected, trace) = sample.split_once('\n').unwrap();
        let found = diagnose(&format!("{trace}{}", "all is well\n".repeat(100)));
        let found = found.exception().expect(expected);
        assert_eq!(format!("{:?}: {found}", found.severity()), expected);

        let crash = last_lines(trace);
        assert_eq!(crash.lines().next(), Some(&*format!("; {found}")));
        crash.assert_lacks("stack backtrace:");
        for library in ["/lib/python", "java.base", "node:internal", "core::"] {
            crash.assert_lacks(library);
        }
    }
}

#[test]
fn a_crash_also_quotes_the_panic_that_led_to_it() {
    let stderr = "thread 'a' panicked at src/a.rs:3:5:\nno peers\n\
                  thread 'main' panicked at src/main.rs:9:1:\npoisoned\n";
    last_lines(stderr).assert_starts_with(
        "; panic: poisoned (at src/main.rs:9)\nit had logged panic: no peers (at src/a.rs:3)\n",
    );
}

#[test]
fn one_uncaught_exception_outranks_many_logged_ones() {
    let logged = |line| format!("java.io.IOException\n\tat A.f(A.java:{line})\n");
    let mut stderr: String = (1..50).map(logged).collect();
    stderr += &format!("Exception in thread \"t\" {}{}", logged(77), logged(1));

    let found = diagnose(&stderr).exception().unwrap();
    assert_eq!(found.to_string(), "java.io.IOException (at A.java:77)");
}

fn count_evidence(log: &str) -> usize {
    select_evidence(&Vec::from_iter(log.lines()), |line| line).len()
}

#[test]
fn a_copy_of_a_message_is_neither_an_error_nor_evidence() {
    for copy in [
        r#"2026/12/25 09:00:00 Received {c1 n1 {"type":"error"}}"#,
        r#"[INPUT] {"body":{"code":0,"text":"timed out","type":"error"},"src":"n1"}"#,
        r#"{"level":"info","msg":"in","line":"{\"type\":\"error\"}"}"#,
        r#"→ Message { src: "n1", dst: "n2", body: Error { code: 20 } }"#,
        r#"{:src "n1", :body {:type "error"}}"#,
        "ERROR:root:Received {'type': 'read'}",
        "got error reply {'type': 'error', 'code': 20}",
        "Message(src='n1', dest='n2', body=Body(type='error'))",
        "INFO: Message[src=n1, dest=n2, body=Error[code=20]]",
        "got Broadcast { message: 11 }",
        "handling map[code:20 text:unknown key type:error]",
        "msg: {lin-kv n1 [123 34 11]}",
        "msg: &{Src:c1 Dest:n1 Body:[123 34]} err=<nil>",
        "INFO message src=n1 dest=n2 type=error",
        "got {\n  src: 'c1',\n  body: {\n    type: 'error',\n    code: 1\n  }\n}",
        "[src/main.rs:9:5] m = Message {\n    src: \"n1\",\n    body: Error(\n        1,\n    ),\n}",
        "{'body': {'text': 'failed',\n          'type': 'error'},\n 'src': 'n1'}",
    ] {
        let log = format!("{copy}\nstored 11\n").repeat(6);
        assert_eq!(count_evidence(&log), 6, "{copy}");
        assert_eq!(diagnose(&log).repeated_error(), None, "{copy}");
    }
}

#[test]
fn a_complaint_about_a_message_is_evidence_and_so_is_state() {
    for line in [
        r#"no handler for {"type":"sync"}"#,
        r#"error sending {"type":"sync"}"#,
        r#"sending {"type":"sync"}: deadline exceeded"#,
        r#"{"level":"error","type":"sync","msg":"queue is full"}"#,
        r#"parsing gave ("invalid type: null", line: 1)"#,
        "RPCError: {'type': 'error'}",
        "sending {11, 12}",
        "pending: {'n1': [11]}",
        "11 goes to [n1 n2 n3]",
    ] {
        assert_eq!(count_evidence(line), 1, "{line}");
    }
}

#[test]
fn a_requested_goroutine_dump_is_not_evidence() {
    assert_eq!(count_evidence("got 11\nSIGQUIT: quit\ngoroutine 11"), 1);
}

#[test]
fn an_entry_that_is_still_open_is_counted() {
    let diagnosis = diagnose(&"send failed,\n  giving up\n".repeat(5));
    assert_eq!(diagnosis.repeated_error().unwrap().0, 5);
}

#[test]
fn a_bug_is_recognised_by_its_line_and_not_its_message() {
    let signature = |line, text| {
        let stderr = format!("thread 'a' panicked at src/a.rs:{line}:5:\n{text}\n");
        diagnose(&stderr).bug_signature()
    };
    assert_eq!(signature(3, "no key 1"), signature(3, "no key 2"));
    assert_ne!(signature(3, "no key 1"), signature(4, "no key 1"));
}

#[test]
fn the_standard_library_of_go_is_recognised_by_its_path() {
    let is_skipped = |function: &str, path: &str| {
        let stack = format!("{function}()\n\t{path}:7\nmain.list()\n\t/me/list.go:15\n");
        let stderr = format!("panic: oops\n\ngoroutine 1 [running]:\n{stack}");
        let text = last_lines(&stderr);
        text.starts_with("; panic: oops (at list.go:15)")
    };

    let inlined = "main.list.Keys[...].func1";
    for (function, path) in [
        (inlined, "/usr/lib/go-1.23/src/maps/iter.go"),
        (
            inlined,
            "/opt/homebrew/Cellar/go/1.23.4/libexec/src/maps/iter.go",
        ),
        (inlined, "maps/iter.go"),
        ("regexp.MustCompile", "/sdk/src/regexp/regexp.go"),
        ("panic", "/sdk/src/runtime/panic.go"),
    ] {
        assert!(is_skipped(function, path), "{path} is Go's");
    }
    for (function, path) in [
        ("log/store.Append", "/me/log/store/store.go"),
        (
            "node/src/internal/set.Add",
            "/me/node/src/internal/set/set.go",
        ),
        ("main.add", "/home/me/go/src/node/set.go"),
        ("main.add", "/home/me/go/node/src/log.go"),
        ("main.add", "unique/main.go"),
        ("main.add", "go.example.com/node/set.go"),
    ] {
        assert!(!is_skipped(function, path), "{path} is the user's");
    }
}

#[test]
fn a_thrown_object_is_quoted_as_a_whole() {
    let text = last_lines("{\n  code: 13,\n  text: 'no'\n}\n\nNode.js v20.1.0\n");
    text.assert_starts_with("; it last logged: { code: 13, text: 'no' }\n");
}

#[test]
fn an_excerpt_has_all_but_start_up_lines_and_copies_of_messages() {
    let copies = "got {\n  src: 'c1',\n  body: {}\n}\nSent {\"src\":\"n0\",\"type\":\"error\"}\n";
    let routine = format!("starting\nNode n0 initialized\nMy neighbors are [n1]\n{copies}");
    assert_eq!(quote(&format!("{routine}SIGQUIT: quit\nPC=0x1\n")), [""; 0]);

    for line in [
        "'list' object has no attribute 'add'",
        "'seen'",
        "not ready",
    ] {
        assert_eq!(quote(&format!("{routine}{line}\n")), [line]);
    }
    assert_eq!(
        quote(&"'topology'\n".repeat(2)),
        ["'topology' (2 like this)"]
    );
}

#[test]
fn chatter_does_not_crowd_a_rare_line_out_of_an_excerpt() {
    let rounds: String = (0..50).map(|round| format!("round {round}\n")).collect();
    let log = format!("{rounds}Thread 1 killed\n\tin gossip\n");
    let expected = ["round 0 (50 like this)", "Thread 1 killed", "  in gossip"];
    assert_eq!(quote(&log), expected);

    let log = format!("{log}failed\nfailed");
    let expected = ["Thread 1 killed", "  in gossip", "failed (2 like this)"];
    assert_eq!(quote(&log), expected);
}

#[test]
fn an_excerpt_has_the_line_above_a_stack_trace() {
    let log = "started\nnode: empty list\nCallStack (from HasCallStack):\n  head, called at A.hs:2";
    assert_eq!(quote(log)[0], "node: empty list");
}

#[test]
fn an_excerpt_of_a_long_log_comes_from_both_ends() {
    crate::tests::in_scratch_dir(|dir| {
        let rounds = "round\n".repeat(100);
        let log = format!("early error\n{rounds}middle error\n{rounds}late error\n");
        std::fs::create_dir_all(dir).unwrap();
        let path = dir.join("n0.log");
        std::fs::write(&path, log).unwrap();

        let excerpt = Excerpt::read(&path, &Diagnosis::of_file(&path), 100);
        assert_eq!(excerpt.quote(), ["early error", "late error"]);
    });
}

#[test]
fn a_crash_does_not_quote_that_the_node_was_initialized() {
    last_lines("2026/01/02 03:04:05 Node n0 initialized\n").assert_lacks("initialized");
    last_lines("node n0 not initialized\n").assert_contains("not initialized");
}

#[test]
fn a_line_about_a_crash_hides_no_other() {
    let log =
        "request 1ab2 stored\nrequest c3d4 stored\nodd\nFATAL gossip crashed while starting\n";
    let expected = [
        "request 1ab2 stored (2 like this)",
        "odd",
        "FATAL gossip crashed while starting",
    ];
    assert_eq!(quote(log), expected);
}

#[test]
fn an_excerpt_is_picked_by_rank_and_quoted_in_the_logs_order() {
    let log = "one\n two\n three\nfour\n five\n six\nfailed\nFATAL\n";
    let expected = ["one", " two", " three", "four", "failed", "FATAL"];
    assert_eq!(quote(log), expected);
}
