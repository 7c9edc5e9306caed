//! Tests the node process over pipes: split lines, malformed lines, slow readers and closed pipes.

use std::io::{BufRead, BufReader, Write};
use std::time::Duration;

use crate::processes::*;
use crate::text::Text;

/// Runs a node with default options on this input.
fn run_node(input: impl Into<Vec<u8>>) -> Exited {
    run_with_input(hubcast(&[]), input)
}

fn echo(id: i64) -> String {
    request(id, r#""type":"echo","echo":1"#)
}

#[test]
fn a_message_may_arrive_in_pieces() {
    let mut node = RunningNode::start(hubcast(&["--log", "error"]));
    let echo = request(2, r#""type":"echo","echo":"häppchen""#);
    // Split once inside a key, and once inside a two-byte character.
    let split = echo.find('ä').unwrap() + 1;
    for piece in [0..9, 9..split, split..echo.len()] {
        node.send(&echo.as_bytes()[piece]);
        std::thread::sleep(Duration::from_millis(20));
    }
    assert_eq!(
        node.next_reply(),
        r#"{"src":"n1","dest":"c0","body":{"type":"echo_ok","in_reply_to":2,"echo":"häppchen"}}"#
    );
}

#[test]
fn many_messages_may_arrive_in_one_write() {
    let requests: String = (2..10_002).map(|id| broadcast(id, id)).collect();
    let stdout = run_node(init("n1") + &requests).with_status(0).stdout;
    let replies: Vec<&str> = stdout.lines().collect();
    assert_eq!(replies.len(), 10_001);
    for (line, id) in replies[1..].iter().zip(2..) {
        line.assert_ends_with(&format!(r#""in_reply_to":{id}}}}}"#));
    }
}

#[test]
fn the_node_exits_at_end_of_input_even_without_a_final_newline() {
    let output = run_node(init("n1") + read_request(2).trim_end()).with_status(0);
    let read_ok =
        r#"{"src":"n1","dest":"c0","body":{"type":"read_ok","in_reply_to":2,"messages":[]}}"#;
    assert_eq!(output.stdout, format!("{INIT_OK}\n{read_ok}\n"));
    run_node("").with_status(0);
}

#[test]
fn a_closed_stdout_is_an_error_not_a_panic() {
    let mut node = RunningNode::start(hubcast(&["--log", "error"]));
    drop(node.replies);
    for id in 2..100 {
        if node.stdin.write_all(read_request(id).as_bytes()).is_err() {
            // The node has exited.
            break;
        }
        std::thread::sleep(Duration::from_millis(1));
    }
    drop(node.stdin);
    let stderr = wait(node.child).with_status(1).stderr;
    stderr.assert_contains("event=exit");
    stderr.assert_lacks("panicked");
}

#[test]
fn a_node_without_stdout_fails_and_says_why() {
    for script in ["exec \"$0\" >&-", "exec \"$0\" --version >&-"] {
        let stderr = run_command(1, shell(script, env!("CARGO_BIN_EXE_hubcast"))).stderr;
        stderr.assert_contains("stdout is closed");
    }
}

#[test]
fn redirecting_stdout_to_dev_null_is_not_an_error() {
    for script in ["exec \"$0\" >/dev/null", "exec \"$0\" 1<>/dev/null"] {
        let stderr = run_command(0, shell(script, env!("CARGO_BIN_EXE_hubcast"))).stderr;
        assert_eq!(stderr, "");
    }
}

/// Returns whether a pipe that `poll` calls writable has room for a short line. If not, skips the
/// test. gVisor's pipes are writable up to their last byte.
fn require_room_in_writable_pipes() -> bool {
    use std::ffi::{c_int, c_short, c_ulong};
    #[repr(C)]
    struct PollFd(c_int, c_short, c_short);
    unsafe extern "C" {
        fn poll(entries: &mut PollFd, count: c_ulong, timeout: c_int) -> c_int;
    }
    const POLLOUT: c_short = 4;

    let (_reader, mut writer) = std::io::pipe().unwrap();
    let mut entry = PollFd(std::os::fd::AsRawFd::as_raw_fd(&writer), POLLOUT, 0);
    let mut written = 0;
    // SAFETY: there is one entry.
    while unsafe { poll(&mut entry, 1, 0) } == 1 {
        written += writer.write(&[0; 256]).unwrap();
    }

    // A pipe's capacity is a power of two. Linux and macOS stop short of it.
    let is_full = written.is_power_of_two();
    if is_full {
        skip::skip_unsupported("this system calls a nearly full pipe writable");
    }
    !is_full
}

#[test]
fn drops_log_records_instead_of_blocking_on_an_unread_stderr() {
    if !require_room_in_writable_pipes() {
        return;
    }
    // Their warnings overflow the node's queue and a pipe, which holds 1 MiB with 64 KiB pages.
    const MALFORMED: usize = 10_000;
    let mut child = spawn_with_pipes(hubcast(&[]));
    let mut stdin = child.stdin.take().unwrap();
    let mut stdout = BufReader::new(child.stdout.take().unwrap());
    let stderr = child.stderr.take().unwrap();
    let (sender, reply) = std::sync::mpsc::channel();
    std::thread::spawn(move || {
        let mut line = String::new();
        let _ = stdout.read_line(&mut line);
        let _ = sender.send((line, stdout));
    });
    let malformed = "x".repeat(150) + "\n";
    let writer = std::thread::spawn(move || {
        let input = malformed.repeat(MALFORMED) + &init("n1");
        stdin.write_all(input.as_bytes()).unwrap();
        stdin
    });
    let (line, _stdout) = reply.recv_timeout(Duration::from_secs(60)).unwrap();
    assert_eq!(line.trim_end(), INIT_OK);
    // Once stderr is drained, the node reports the dropped records without needing more input.
    let mut log = BufReader::new(stderr).lines().map(Result::unwrap);
    let mut rejected = 0;
    let dropped: usize = loop {
        let line = log.next().expect("expected a count of dropped records");
        if let Some(records) = line.strip_prefix("level=warn event=dropped records=") {
            break records.parse().unwrap();
        }
        line.assert_starts_with("level=warn event=refused ");
        rejected += 1;
    };
    assert_eq!(
        rejected + dropped,
        MALFORMED + 1,
        "every record should be logged or among the {dropped} dropped"
    );
    drop(writer.join().unwrap());
    assert_eq!(log.next(), None);
    assert_eq!(child.wait().unwrap().code(), Some(0));
}

#[test]
fn an_unread_stderr_does_not_keep_the_node_from_exiting() {
    if !require_room_in_writable_pipes() {
        return;
    }
    let mut child = spawn_with_pipes(hubcast(&[]));
    let mut stdin = child.stdin.take().unwrap();
    stdin.write_all("x\n".repeat(30_000).as_bytes()).unwrap();
    drop(stdin);
    let _unread = child.stderr.take();
    wait_until(|| child.try_wait().unwrap().is_some());
    assert_eq!(child.wait().unwrap().code(), Some(0));
}

/// Returns whether [`peak_memory`] works here. If not, as on a Mac or in gVisor, skips the test.
fn require_peak_memory() -> bool {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let is_shown = status.contains("VmHWM:");
    if !is_shown {
        skip::skip_unsupported("/proc does not show a process's peak memory");
    }
    is_shown
}

/// Returns a process's peak memory so far, in KiB.
fn peak_memory(child: &std::process::Child) -> u64 {
    let status = std::fs::read_to_string(format!("/proc/{}/status", child.id())).unwrap();
    status.between("VmHWM:", "kB").trim().parse().unwrap()
}

/// Makes the hub of a 500-node cluster forward 8000 values under this latency target. Returns the
/// extra memory in KiB, or `None` if the machine was so slow that the hub flushed before it had
/// every value.
fn measure_forwarding(within_ms: u64) -> Option<u64> {
    const VALUES: i64 = 8000;
    let within_ms = within_ms.to_string();
    let mut child = spawn_with_pipes(hubcast(&["--log", "error", "--within-ms", &within_ms]));
    let mut stdin = child.stdin.take().unwrap();
    let mut stdout = BufReader::new(child.stdout.take().unwrap());
    let ids = Vec::from_iter((0..500).map(|id| format!("n{}", (id + 1) % 500)));
    let mut input = init("n1").replace(r#"["n1"]"#, &format!("{ids:?}"));
    for value in 0..VALUES {
        // Long, sparse values, so that they cannot be compressed into ranges.
        input += &broadcast(2, i64::MIN + value * 1_000_003);
    }
    let writer = std::thread::spawn(move || stdin.write_all(input.as_bytes()).map(|()| stdin));
    let mut line = String::new();
    // Read every reply, and the first delta, which measures the network.
    for _ in 0..=VALUES + 1 {
        stdout.read_line(&mut line).unwrap();
    }
    if line.matches(r#""type":"delta""#).count() > 1 {
        child.kill().unwrap();
        child.wait().unwrap();
        return None;
    }
    let before = peak_memory(&child);
    // No leaf acknowledges anything, so the hub stops once each link's initial window is full. That
    // takes at least six deltas of 1024 values.
    for _ in 1..499 * 6 {
        line.clear();
        stdout.read_line(&mut line).unwrap();
        line.assert_contains("delta");
    }
    let added = peak_memory(&child) - before;
    drop(writer.join().unwrap());
    drop(stdout);
    child.wait().unwrap();
    Some(added)
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_500_node_hub_forwards_8000_values_in_under_16_mib() {
    if !require_peak_memory() {
        return;
    }
    // A busy machine needs a longer latency target.
    let added = [3_000, 12_000, 48_000, 192_000]
        .into_iter()
        .find_map(measure_forwarding)
        .expect("8000 values should arrive within three minutes");
    assert!(
        added < 16 << 10,
        "forwarding should need less than 16 MiB, but needed {added} KiB"
    );
}

/// Writes many keys to a node with a journal, then restarts it. `body` builds the request for a
/// key. Checks that the node stays below `limit` bytes per key.
fn check_bytes_per_key(workload: &str, limit: u64, body: impl Fn(i64) -> String) {
    const KEYS: i64 = 20_000;
    const TURN: i64 = 500;
    let dir = empty_dir(workload);
    let start = || {
        let mut command = hubcast(&["--workload", workload, "--data-dir"]);
        RunningNode::start(command.arg(&dir))
    };
    let end = |node: RunningNode| {
        let peak = peak_memory(&node.child);
        node.stop();
        peak
    };
    let mut node = start();
    let before = peak_memory(&node.child);
    for first in (0..KEYS).step_by(TURN as usize) {
        let requests = (first..first + TURN).map(|key| request(key, &body(key)));
        node.send(requests.collect::<String>());
        for _ in 0..TURN {
            node.next_reply().assert_contains("_ok");
        }
    }
    let peaks = [end(node), end(start())];
    let [loaded, restarted] = peaks.map(|peak| (peak - before) * 1024 / KEYS as u64);
    assert!(
        loaded < limit,
        "{workload} should use under {limit} bytes per key, but uses {loaded}"
    );
    // Reading the longest journal lines takes about 2 MB, however many keys there are.
    assert!(
        restarted < limit + 150,
        "{workload} should use under {limit} + 150 bytes per key after a restart, not {restarted}"
    );
}

/// For comparison, a `BTreeMap` of the same strings takes 150 bytes per key, 260 with a list per
/// key, and 210 if it also stores each log entry's origin.
#[test]
#[ignore = "slow: ./run.sh test-long"]
fn keys_use_at_most_about_twice_the_memory_of_a_plain_map() {
    if !require_peak_memory() {
        return;
    }
    let append = |key| format!(r#""type":"txn","txn":[["append",{key},7]]"#);
    let set = |key| format!(r#""type":"write","key":{key},"value":7"#);
    let send = |key| format!(r#""type":"send","key":"{key}","msg":7"#);
    check_bytes_per_key("lin-kv", 350, set);
    check_bytes_per_key("txn-list-append", 550, append);
    check_bytes_per_key("kafka", 450, send);
}

#[test]
fn registers_use_at_most_about_twice_the_memory_of_a_plain_map() {
    if !require_peak_memory() {
        return;
    }
    let write = |key| format!(r#""type":"txn","txn":[["w",{key},7]]"#);
    check_bytes_per_key("txn-rw-register", 350, write);
}

#[test]
fn a_slow_reader_gets_all_replies_as_complete_lines() {
    let mut input = init("n1");
    for id in 2..1002 {
        input += &(broadcast(id, id) + &read_request(id + 10_000));
    }
    let mut child = spawn_with_pipes(hubcast(&[]));
    let mut stdin = child.stdin.take().unwrap();
    let writer = std::thread::spawn(move || stdin.write_all(input.as_bytes()).unwrap());
    // The replies total two megabytes, so the pipe fills long before the first read.
    std::thread::sleep(Duration::from_millis(200));
    let stdout = wait(child).stdout;
    writer.join().unwrap();
    assert_eq!(stdout.lines().count(), 2001);
    stdout.assert_each_line(|line| line.starts_with(r#"{"src":"n1""#) && line.ends_with("}}"));
    let last = stdout.lines().last().unwrap();
    last.assert_contains("\"messages\":[2,3,4,");
    last.assert_contains(",1000,1001]");
}

#[test]
fn malformed_lines_are_logged_and_valid_ones_still_get_replies() {
    let mut input = init("n1").into_bytes();
    let malformed: [&[u8]; 8] = [
        b"hello",
        b"{\"src\":",
        b"\xff\xfe\x00",
        b"[1,2,3]",
        b"{}",
        b"{\"src\":\"n9\",\"dest\":\"n1\",\"body\":{\"type\":\"delta\",\"offset\":0,\"values\":[1],\"ack\":0}}",
        b"{\"src\":\"c0\",\"dest\":\"n1\",\"body\":{\"type\":\"delta\"}}",
        &[b'['; 100_000],
    ];
    for line in malformed {
        input.extend_from_slice(line);
        input.extend_from_slice(format!("\n{}\r\n\n", echo(2)).as_bytes());
    }
    let Exited { stdout, stderr, .. } = run_node(input).with_status(0);
    let count = malformed.len();
    stdout.assert_count("echo_ok", count);
    let replies = stdout.lines().count();
    assert_eq!(replies, 1 + count, "expected no extra reply:\n{stdout}");
    stderr.assert_count("level=warn", count);
    assert!(stderr.len() < 5000, "the log should clip a long line");
}

#[test]
fn an_overlong_line_is_dropped_and_the_next_gets_a_reply() {
    let mut input = init("n1").into_bytes();
    input.resize(input.len() + hubcast::stdio::MAX_LINE + 1, b' ');
    input.extend_from_slice(format!("\n{}", echo(2)).as_bytes());
    let Exited { stdout, stderr, .. } = run_node(input);
    assert_eq!(stdout.lines().count(), 2);
    stderr.assert_contains("a line may have at most 16777216 bytes");
}

#[test]
fn bad_arguments_print_one_line_and_exit_with_status_2() {
    let error = |args: &[&str]| {
        let Exited { stdout, stderr, .. } = run_command(2, hubcast(args));
        assert_eq!(stdout, "");
        assert_eq!(stderr.lines().count(), 1, "expected one line:\n{stderr}");
        stderr
    };
    error(&["--fast"]).assert_contains("unknown option '--fast'");
    error(&["--within-ms", "soon"])
        .assert_contains("--within-ms takes a whole number from 0 to 3600000, not 'soon'");
}

#[test]
fn rejects_a_non_utf_8_argument() {
    use std::os::unix::ffi::OsStrExt;

    let directory = empty_dir("not-utf-8").join(std::ffi::OsStr::from_bytes(b"a\xff"));
    let stderr = run_command(2, hubcast(&["--data-dir"]).arg(directory)).stderr;
    stderr.assert_contains(r#"a\xFF" is not valid UTF-8"#);
}

#[test]
fn help_and_version_go_to_stdout() {
    let help = run_command(0, hubcast(&["help", "node"])).stdout;
    help.assert_contains("--within-ms");
    let version = run_command(0, hubcast(&["--version"])).stdout;
    assert_eq!(version, format!("hubcast {}\n", env!("CARGO_PKG_VERSION")));
}

#[test]
fn pid_1_in_a_container_exits_on_a_signal() {
    if !skip::require_linux("/proc") {
        return;
    }
    let unshare = |program: &str| {
        let mut command = clean_command("unshare");
        command.args(["--user", "--map-root-user", "--pid", "--fork", program]);
        command
    };
    match unshare("true").output() {
        Ok(output) if output.status.success() => {}
        Ok(_) => return skip::skip_unsupported("unshare may not create a container"),
        Err(_) => return skip::skip("unshare is not installed"),
    }
    if !std::path::Path::new("/proc/thread-self/children").exists() {
        return skip::skip_unsupported("/proc does not list the children of a process");
    }

    for signal in ["-HUP", "-INT", "-QUIT", "-TERM"] {
        let mut node = RunningNode::start(unshare(env!("CARGO_BIN_EXE_hubcast")));
        let id = node.child.id();
        let children = std::fs::read_to_string(format!("/proc/{id}/task/{id}/children")).unwrap();
        send_signal(signal, children.trim());
        // Stdin is still open, so only the signal can stop the node.
        assert!(
            node.replies.next().is_none(),
            "the node should exit silently on kill {signal}"
        );
        let status = wait(node.child).status;
        assert!(
            status > Some(128),
            "expected an exit status above 128 after kill {signal}, got {status:?}"
        );
    }
}
