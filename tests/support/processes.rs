//! Helpers for tests that start real processes: directories, programs and node messages.

#![allow(dead_code)] // No test file needs all of them.

use std::io::{BufRead, BufReader, Lines, Write};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdin, ChildStdout, Command, Output, Stdio};
use std::time::{Duration, Instant};

/// Returns a test's directory. Each test binary has its own namespace, so names do not collide.
pub fn dir(name: &str) -> PathBuf {
    let dirs = Path::new(env!("CARGO_TARGET_TMPDIR"))
        .canonicalize()
        .unwrap();
    dirs.join(env!("CARGO_CRATE_NAME")).join(name)
}

/// Creates or empties a test's directory.
pub fn empty_dir(name: &str) -> PathBuf {
    let dir = dir(name);
    let _ = std::fs::remove_dir_all(&dir);
    std::fs::create_dir_all(&dir).unwrap();
    dir
}

/// Returns whether a tool is installed. If not, reports that `what` is skipped.
///
/// # Panics
///
/// If the tool is missing and `CI` is set, since CI must run every test.
pub fn require(tool: &str, what: &str) -> bool {
    let mut command = Command::new(tool);
    command.arg(if tool == "go" { "version" } else { "--version" });
    let is_installed = command.output().is_ok_and(|output| output.status.success());
    if !is_installed {
        let is_ci = std::env::var_os("CI").is_some_and(|value| !value.is_empty());
        assert!(!is_ci, "{what} needs {tool}, and CI may not skip it");
        // The harness would capture `eprintln!`, and hide it when the test passes.
        let notice = format!("SKIPPED: {what} needs {tool}, which is not installed\n");
        let _ = std::io::stderr().write_all(notice.as_bytes());
    }
    is_installed
}

/// Writes an executable file.
///
/// The write happens in a child process. Otherwise a process spawned by another test at the same
/// moment would inherit the open file, and a file that is open for writing can't be executed.
pub fn write_program(path: &Path, text: &str) {
    let mut shell = Command::new("sh")
        .args(["-c", r#"cat >"$0" && chmod 755 "$0""#])
        .arg(path)
        .stdin(Stdio::piped())
        .spawn()
        .unwrap();
    let mut stdin = shell.stdin.take().unwrap();
    stdin.write_all(text.as_bytes()).unwrap();
    drop(stdin);
    assert!(shell.wait().unwrap().success());
}

pub fn write_script(path: &Path, text: &str) {
    write_program(path, &format!("#!/bin/sh\n{text}\n"));
}

/// Returns a shell script for a node that replies to `init`. `cases` holds the `case` branches for
/// all other messages. Each sets `$body` to the reply's fields, and can use the message, `$line`,
/// and its `msg_id`, `$id`.
pub fn shell_node(cases: &str) -> String {
    let script = r#"
while read -r line; do
    id=$(printf %s "$line" | sed 's/.*"msg_id":\([0-9]*\).*/\1/')
    client=$(printf %s "$line" | sed 's/.*"src":"\(c[0-9]*\)".*/\1/')
    case $line in
    *'"init"'*)
        node=$(printf %s "$line" | sed 's/.*"node_id":"\([^"]*\)".*/\1/')
        body='"type":"init_ok"'
        ;;
    CASES
    esac
    printf '{"src":"%s","dest":"%s","body":{%s,"in_reply_to":%s}}\n' "$node" "$client" "$body" "$id"
done"#;
    script.replace("CASES", cases)
}

/// Returns a shell script for an `echo` node.
pub fn echo_node() -> String {
    shell_node(
        r#"*)
        echo=$(printf %s "$line" | sed 's/.*"echo":\("[^"]*"\).*/\1/')
        body="\"type\":\"echo_ok\",\"echo\":$echo"
        ;;"#,
    )
}

/// Decodes a process's output, which must be UTF-8.
pub fn text(bytes: &[u8]) -> String {
    String::from_utf8(bytes.to_vec()).unwrap()
}

/// Returns the command `testbed ARGS`, with no stdin and `MAELSTROM` unset.
pub fn testbed(dir: &Path, args: &str) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_testbed"));
    command
        .arg0("testbed")
        .args(args.split_whitespace())
        .current_dir(dir)
        .env_remove("MAELSTROM")
        .stdin(Stdio::null());
    command
}

/// Returns the command that starts a node.
pub fn hubcast(args: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_hubcast"));
    command.args(args);
    command
}

/// Starts a process with pipes for stdin, stdout and stderr.
pub fn spawn_with_pipes(command: &mut Command) -> Child {
    command
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap()
}

/// Runs a process with this input until it exits.
pub fn run_with_input(command: &mut Command, input: &[u8]) -> Output {
    let mut child = spawn_with_pipes(command);
    let mut stdin = child.stdin.take().unwrap();
    let input = input.to_vec();
    // Write from a thread, because the process may stop reading until its output is drained. The
    // write fails if the process exits early.
    let writer = std::thread::spawn(move || drop(stdin.write_all(&input)));
    let output = child.wait_with_output().unwrap();
    writer.join().unwrap();
    output
}

/// Returns the `init` line for a single-node cluster.
pub fn init(node: &str) -> String {
    format!(
        "{{\"src\":\"c0\",\"dest\":\"{node}\",\"body\":{{\"type\":\"init\",\"msg_id\":1,\"node_id\":\"{node}\",\"node_ids\":[\"{node}\"]}}}}\n"
    )
}

/// n1's reply to `init`.
pub const INIT_OK: &str = r#"{"src":"n1","dest":"c0","body":{"type":"init_ok","in_reply_to":1}}"#;

/// Returns a client request to n1. `body` holds every field except `msg_id`.
pub fn request(id: i64, body: &str) -> String {
    format!("{{\"src\":\"c0\",\"dest\":\"n1\",\"body\":{{\"msg_id\":{id},{body}}}}}\n")
}

/// A running n1 that has replied to `init`.
pub struct RunningNode {
    pub child: Child,
    /// The node exits when this is dropped.
    pub stdin: ChildStdin,
    pub replies: Lines<BufReader<ChildStdout>>,
}

impl RunningNode {
    pub fn start(command: &mut Command) -> RunningNode {
        let mut child = spawn_with_pipes(command);
        let stdin = child.stdin.take().unwrap();
        let replies = BufReader::new(child.stdout.take().unwrap()).lines();
        let mut node = RunningNode {
            child,
            stdin,
            replies,
        };
        node.send(init("n1").as_bytes());
        assert_eq!(node.next_reply(), INIT_OK);
        node
    }

    /// Writes raw input, which may end mid-line.
    pub fn send(&mut self, input: &[u8]) {
        self.stdin.write_all(input).unwrap();
    }

    pub fn next_reply(&mut self) -> String {
        self.replies.next().unwrap().unwrap()
    }
}

/// Waits for a killed process to disappear. That takes a moment, or longer if its parent exited
/// first and `init` has to reap it.
pub fn wait_for_exit(pid: &str) {
    let deadline = Instant::now() + Duration::from_secs(20);
    let probe = || Command::new("kill").args(["-0", pid]).output();
    while probe().unwrap().status.success() {
        assert!(Instant::now() < deadline, "process {pid} is still running");
        std::thread::sleep(Duration::from_millis(20));
    }
}
