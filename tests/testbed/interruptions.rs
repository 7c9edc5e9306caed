//! Suspension, fatal signals and memory limits.

use std::io::Write;
use std::net::TcpStream;
use std::os::unix::process::ExitStatusExt;

use crate::*;

/// Plays a story that lasts `seconds`, and suspends the testbed for longer than that.
fn trace_with_suspension(name: &str, node: &str, seconds: u64) -> Exited {
    // The node does it before it replies to the broadcast, so the story cannot end first.
    let pause = seconds + 2;
    let script = format!(
        r#"while read -r line; do
            case $line in *'"broadcast"'*) kill -STOP $PPID; sleep {pause}; kill -CONT $PPID ;; esac
            printf '%s\n' "$line"
        done | {{ {node}; }}"#
    );

    let story = format!("nodes 3\nlatency 700\nexpect all\n0 broadcast n1 11\n{seconds}000 end\n");
    output(as_job(trace_script(name, &script, &story)))
}

#[test]
fn a_suspended_story_resumes_where_it_left_off() {
    let traced = trace_with_suspension("suspended", &quote(env!("CARGO_BIN_EXE_hubcast")), 4);
    traced.with_status(0).stdout.assert_contains("\nPASS: ");
}

#[test]
fn a_missing_value_after_a_suspension_is_inconclusive() {
    let traced = trace_with_suspension("suspended-loss", &broadcast_node(READS_NOTHING), 2);
    let stdout = traced.with_status(1).stdout;
    stdout.assert_contains_all(&["\nINCONCLUSIVE: ", "suspended"]);
}

#[test]
fn a_suspension_excuses_only_the_errors_that_it_can_have_caused() {
    let accept = r#"body='"type":"send_ok","offset":0'"#;
    let reject = r#"body='"type":"error","code":11'"#;
    let empty = r#"body='"type":"poll_ok","msgs":{}'"#;
    let suspend = "[ $was ] || { kill -STOP $PPID; sleep 2; kill -CONT $PPID; }; was=1";
    let trace = |send: &[&str], poll: &[&str]| {
        let [send, poll] = [send, poll].map(|steps| steps.join("; "));
        let node = shell_node(&format!(r#"*'"send"'*) {send} ;; *) {poll} ;;"#));
        let story = "nodes 1\nexpect all\n0 send n0 11\n2000 end";
        run_command(1, as_job(trace_script("suspended-errors", &node, story))).stdout
    };

    trace(&[suspend, reject], &[empty]).assert_contains("\nINCONCLUSIVE: ");
    trace(&[accept], &[suspend, reject]).assert_contains("\nINCONCLUSIVE: ");
    trace(&[suspend, &reject.replace("11", "10")], &[empty]).assert_contains("\nFAIL: ");
}

/// Interrupts a run in the directory `name`.
fn interrupt_run(name: &str) -> Exited {
    let dir = empty_dir(name);
    let started = dir.join("started");
    let node = write_node(name, &format!(": >{}; cat >/dev/null", quote(&started)));
    let args = format!("test -w echo --node-count 1 --bin {node}");

    let child = spawn_with_pipes(installed(&dir, &args));
    wait_until(|| started.exists());
    send_signal("-INT", child.id());
    wait(child)
}

#[test]
fn an_interrupted_run_is_not_called_a_failure() {
    interrupt_run("no-verdict").printed().assert_lacks("FAIL");

    // The watchdog may have ended the testbed before it updated the index, but the next run does.
    let traced = run_command(0, installed(&dir("no-verdict"), "trace -w g-counter"));
    traced.stdout.assert_lacks("which failed");
    read("no-verdict/store/index.html").assert_contains("interrupted<");
}

/// Stops a command once it writes `file` among the runs, and edits that. Asserts that `repeat`
/// keeps the edit, and replaces the rest. Returns the signal that ended the command, if any.
fn check_note_survives(signal: &str, args: &str, file: &str, repeat: &str) -> Option<i32> {
    let dir = empty_dir(&format!("sealed-{}", file.replace('/', "-")));
    let file = dir.join("target/runs").join(file);
    let run = file.parent().unwrap();
    fs::write(
        dir.join("a.story"),
        "nodes 25\nlatency 700\n".to_owned() + &list_steps(),
    )
    .unwrap();

    // A terminal signals the whole job, which includes any simulated stars.
    let mut child = spawn_with_pipes(as_job(testbed(&dir, args)));
    wait_until(|| file.metadata().is_ok_and(|file| file.len() > 0));
    send_signal(signal, format!("-{}", child.id()));
    let status = child.wait().unwrap();
    wait(child).printed().assert_lacks("FAIL");
    assert!(!status.success(), "the run has ended too soon");

    fs::write(&file, "mine").unwrap();
    fs::write(run.join("node-files/notes.md"), "mine").unwrap();
    run_command(0, testbed(&dir, repeat));
    for kept in [
        file.with_added_extension("1"),
        run.join("node-files.1/notes.md"),
    ] {
        assert_eq!(fs::read_to_string(kept).unwrap(), "mine");
    }
    for name in ["messages.jsonl.1", "history.edn.1"] {
        assert!(!run.join(name).exists(), "{name} is not the user's");
    }
    status.signal()
}

/// The steps of a story that takes long to simulate.
fn list_steps() -> String {
    let steps = (0..2000).map(|k| format!("{} broadcast n{} {k}\n", k * 250, k % 25));
    steps.collect()
}

#[test]
fn a_signal_seals_a_simulated_run_and_still_ends_a_shells_loop() {
    for (signal, number, node) in [
        ("-INT", 2, "star"),
        ("-TERM", 15, "flood"),
        ("-HUP", 1, "hubcast"),
    ] {
        let args = format!("efficient --virtual --node-count 3 --bin {node} --time-limit");
        let (long, short) = (format!("{args} 9000"), format!("{args} 1"));
        let ended_by = check_note_survives(signal, &long, "efficient/history.jsonl", &short);
        assert_eq!(ended_by, Some(number));
    }
}

#[test]
fn a_signal_seals_a_simulated_story() {
    check_note_survives(
        "-INT",
        "trace a.story --bin hubcast",
        "trace/history.jsonl",
        "trace",
    );
}

#[test]
fn a_signal_seals_a_simulated_challenge() {
    let args = "challenges 2 --virtual";
    check_note_survives("-INT", args, "challenges/2/history.jsonl", args);
}

/// What the testbed gets done before its watchdog ends it, 350 ms after a signal.
mod run_alone {
    use super::*;

    /// Writing Maelstrom's files does not look for signals, so the watchdog has to end it.
    #[test]
    #[ignore = "needs an idle machine: ./run.sh test-long"]
    fn a_signal_seals_a_run_that_is_writing_its_results() {
        let args = "workload unique-ids --virtual --node-count 1 --rate 1000 --time-limit";
        let (long, short) = (format!("{args} 60"), format!("{args} 1"));
        check_note_survives("-TERM", &long, "workload-unique-ids/history.txt", &short);
    }

    #[test]
    #[ignore = "needs an idle machine: ./run.sh test-long"]
    fn an_interrupted_run_gets_a_report_that_says_so() {
        let stderr = interrupt_run("interrupted").stderr;
        stderr.assert_contains("interrupted by signal 2");
        read("interrupted/store/index.html").assert_contains(">interrupted<");

        let report = read("interrupted/store/latest/report.html");
        report.assert_contains(r#""outcome":"INTERRUPTED""#);
        report.assert_lacks("FAIL:");
    }
}

#[test]
fn no_node_outlives_a_fatal_signal() {
    for signal in ["-QUIT", "-ALRM", "-USR1", "-XCPU", "-ABRT", "-KILL"] {
        let dir = empty_dir(&format!("fatal{signal}"));
        let pids = dir.join("pids");
        // The node ignores EOF, so only the testbed can stop it.
        let mut script = format!("echo $$ >>{}; exec sleep 600", quote(&pids));
        if signal == "-KILL" {
            // Then only its guard can, which is promised from `init` on.
            script.insert_str(0, "read -r init || exit; ");
        }
        let node = write_node("fatal", &script);
        let args = format!("torture -w broadcast --bin {node}");
        let mut child = spawn_with_pipes(testbed_with_ulimit(&dir, "-c 0", &args));
        wait_until(|| pids.exists());
        send_signal(signal, child.id());
        assert!(!child.wait().unwrap().success());
        for pid in fs::read_to_string(pids).unwrap().lines() {
            wait_for_exit(pid);
        }
    }
}

#[test]
fn interrupting_play_leaves_no_temporary_files() {
    let dir = empty_dir("play-interrupted");
    let mut command = testbed(&dir, "play --bin hubcast");
    let mut server = Server::start(command.env("TMPDIR", &dir).env("BROWSER", "true"));
    let Server { child, address } = &mut server;
    let story = "nodes 25\n".to_owned() + &list_steps();
    let length = story.len();
    let head = format!("POST /story HTTP/1.1\r\nHost: {address}\r\nContent-Length: {length}\r\n");
    let mut stream = TcpStream::connect(&*address).unwrap();
    write!(stream, "{head}\r\n{story}").unwrap();
    let count_files = || fs::read_dir(&dir).unwrap().count();
    wait_until(|| count_files() > 0);
    send_signal("-INT", child.id());
    assert_eq!(child.wait().unwrap().signal(), Some(2));
    assert_eq!(count_files(), 0);
}

#[test]
fn reports_a_memory_limit_that_is_too_low() {
    if !skip::require_linux("a memory limit") {
        return;
    }
    let dir = empty_dir("memory-limit");
    let args = "test -w echo --node-count 25 --time-limit 1";
    run_command(0, testbed_with_ulimit(&dir, "-v 1000000", args));
    let node = write_node("memory-limit", "exit 1");
    for args in [
        "efficient --virtual --node-count 10000 --bin hubcast",
        &format!("test -w echo --node-count 1 --bin {node}"),
    ] {
        let exited = output(testbed_with_ulimit(&dir, "-v 80000", args));
        assert_ne!(exited.status, Some(0));
        exited.stderr.assert_contains("ulimit -v 80000");
    }
}
