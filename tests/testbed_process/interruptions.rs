//! Suspension, fatal signals and memory limits.

use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;
use std::os::unix::process::ExitStatusExt;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use crate::processes::{empty_dir, shell_node, testbed, text, wait_for_exit};
use crate::text::Text;
use crate::{run_command, wait_until, write_script};

fn start(command: &mut Command) -> Child {
    command
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap()
}

fn send_signal(signal: &str, child: &Child) {
    let status = Command::new("kill")
        .args([signal, &child.id().to_string()])
        .status();
    assert!(status.unwrap().success());
}

/// Plays a story, and suspends the testbed for longer than the story has left to run. Returns the
/// exit status and stdout.
fn trace_with_suspension(name: &str, node: &str) -> (Option<i32>, String) {
    let dir = empty_dir(name);
    let story = "nodes 3\nlatency 700\nexpect all\n0 broadcast n1 11\n4000 end\n";
    fs::write(dir.join("my.story"), story).unwrap();
    let script = format!("tee -a {}/input | {{\n{node}\n}}", dir.display());
    let args = format!("trace my.story --bin {}", write_script(name, &script));
    let child = start(&mut testbed(&dir, &args));
    wait_until(|| {
        fs::read_to_string(dir.join("input")).is_ok_and(|input| input.contains("\"broadcast\""))
    });
    send_signal("-STOP", &child);
    std::thread::sleep(Duration::from_secs(6));
    send_signal("-CONT", &child);
    let output = child.wait_with_output().unwrap();
    (output.status.code(), text(&output.stdout))
}

#[test]
fn a_suspended_story_resumes_where_it_left_off() {
    let (status, stdout) = trace_with_suspension("suspended", env!("CARGO_BIN_EXE_hubcast"));
    assert!(status == Some(0) && stdout.contains("\nPASS: "), "{stdout}");
}

#[test]
fn a_missing_value_after_a_suspension_is_inconclusive() {
    let node = shell_node(
        r#"*'"topology"'*) body='"type":"topology_ok"' ;;
        *'"broadcast"'*) body='"type":"broadcast_ok"' ;;
        *) body='"type":"read_ok","messages":[]' ;;"#,
    );
    let (status, stdout) = trace_with_suspension("suspended-loss", &node);
    assert_eq!(status, Some(1), "{stdout}");
    stdout.assert_contains("\nINCONCLUSIVE: ");
    stdout.assert_contains("suspended");
}

#[test]
fn no_node_outlives_a_fatal_signal() {
    for signal in ["-QUIT", "-ALRM", "-USR1", "-XCPU", "-ABRT"] {
        let dir = empty_dir(&format!("fatal{signal}"));
        let pids = dir.join("pids");
        // The node ignores EOF, so only the testbed can stop it.
        let script = format!("echo $$ >>{}; exec sleep 600", pids.display());
        let node = write_script("fatal", &script);
        let args = format!("torture -w broadcast --bin {node}");
        let mut child = start(&mut testbed_with_ulimit(&dir, "-c 0", &args));
        wait_until(|| pids.exists());
        send_signal(signal, &child);
        assert!(!child.wait().unwrap().success());
        for pid in fs::read_to_string(pids).unwrap().lines() {
            wait_for_exit(pid);
        }
    }
}

#[test]
fn interrupting_play_leaves_no_temporary_files() {
    let dir = empty_dir("play-interrupted");
    let mut command = testbed(&dir, "play");
    let mut child = start(command.env("TMPDIR", &dir).env("BROWSER", "true"));
    let mut line = String::new();
    BufReader::new(child.stdout.as_mut().unwrap())
        .read_line(&mut line)
        .unwrap();
    let address = line.split('/').nth(2).unwrap();
    let steps = (0..2000).map(|k| format!("{} broadcast n{} {k}\n", k * 250, k % 25));
    let story = "nodes 25\n".to_owned() + &steps.collect::<String>();
    let length = story.len();
    let mut stream = TcpStream::connect(address).unwrap();
    write!(
        stream,
        "POST /story HTTP/1.1\r\nHost: {address}\r\nContent-Length: {length}\r\n\r\n{story}"
    )
    .unwrap();
    let count_files = || fs::read_dir(&dir).unwrap().count();
    wait_until(|| count_files() > 0);
    send_signal("-INT", &child);
    assert_eq!(child.wait().unwrap().signal(), Some(2));
    assert_eq!(count_files(), 0);
}

/// The command `testbed ARGS` after `ulimit LIMIT`, without core dumps.
fn testbed_with_ulimit(dir: &Path, limit: &str, args: &str) -> Command {
    let script = format!("ulimit -c 0; ulimit {limit}; exec \"$0\" {args}");
    let mut command = Command::new("sh");
    command.args(["-c", &script, env!("CARGO_BIN_EXE_testbed")]);
    command
        .current_dir(dir)
        .env_remove("MAELSTROM")
        .stdin(Stdio::null());
    command
}

#[test]
#[cfg(target_os = "linux")] // Other systems do not enforce the limit.
fn reports_a_memory_limit_that_is_too_low() {
    let dir = empty_dir("memory-limit");
    let args = "test -w echo --node-count 25 --time-limit 1";
    run_command(0, testbed_with_ulimit(&dir, "-v 1000000", args));
    let node = write_script("memory-limit", "exit 1");
    for args in [
        args,
        "efficient --virtual --node-count 10000",
        &format!("test -w echo --node-count 1 --bin {node}"),
    ] {
        let output = testbed_with_ulimit(&dir, "-v 80000", args)
            .output()
            .unwrap();
        let stderr = text(&output.stderr);
        assert!(
            !output.status.success() && stderr.contains("ulimit -v 80000"),
            "{args}: {stderr}"
        );
    }
}
