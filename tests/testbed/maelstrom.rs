//! Tests runs that use Maelstrom instead of the testbed's own network.

use crate::*;

/// A Maelstrom stub that records its arguments and writes some results.
const MAELSTROM: &str = r#"
echo "$@" > arguments
mkdir -p store/latest
cat > store/latest/results.edn <<'END'
{:net {:servers {:send-count 3404, :msgs-per-op 1.72}, :valid? true},
 :workload {:stable-latencies {0 0, 0.5 268, 0.95 340, 0.99 350, 1 371}},
 :valid? true}
END
"#;

/// Returns the command `testbed ARGS` for the full node, with this script as Maelstrom.
fn testbed_with_maelstrom(name: &str, args: &str, script: &str) -> Command {
    let mut command = testbed(&empty_dir(name), &format!("{args} --bin hubcast"));
    command.env("MAELSTROM", write_bin(name, script));
    command
}

/// Runs that command, and checks its exit status.
#[track_caller]
fn run_on_stub(status: i32, name: &str, args: &str, script: &str) -> Exited {
    run_command(status, testbed_with_maelstrom(name, args, script))
}

#[test]
fn the_maelstrom_verdict_appears_in_the_usual_table() {
    let stdout = run_on_stub(0, "maelstrom", "efficient --maelstrom", MAELSTROM).stdout;
    stdout.assert_contains_all(&["for 20 s (on Maelstrom)\n", "1.72", "268 ms", "371 ms"]);
    stdout.assert_lacks("seed");
    let arguments = read("maelstrom/target/runs/maelstrom/arguments");
    assert!(arguments.contains("test -w broadcast") && arguments.contains("--latency 100"));
}

#[test]
fn challenges_pass_options_to_maelstrom_and_show_its_metrics() {
    let name = "maelstrom-challenges";
    let command = testbed_with_maelstrom(name, "challenges --maelstrom", MAELSTROM);
    let stdout = output(command).stdout;
    let row = "PASS          3c fault-tolerant broadcast       1.72     268 ms     371 ms\n";
    stdout.assert_contains(row);
    let arguments = read(&format!("{name}/target/runs/challenges/3c/arguments"));
    arguments.assert_contains_all(&[
        "test -w broadcast --bin",
        "--node-count 5 --time-limit 20 --rate 10 --latency 0",
        "--nemesis partition --nemesis-interval 10",
    ]);
}

#[test]
fn reports_a_crashed_or_missing_maelstrom() {
    let script = "echo 'No such workload'; exit 255";
    let stderr = run_on_stub(1, "no-results", "efficient", script).stderr;
    stderr.assert_contains("produced no results (exit status: 255)");
    stderr.assert_contains("No such workload");

    let dir = empty_dir("no-results");
    let mut command = testbed(&dir, "efficient --bin hubcast");
    let stderr = output(command.env("MAELSTROM", "maelstrom/maelstrom")).stderr;
    stderr.assert_contains("cannot use MAELSTROM=maelstrom/maelstrom (");

    let mut command = testbed(&dir, "efficient --maelstrom --bin hubcast");
    let stderr = run_command(1, command.env("PATH", "/nowhere")).stderr;
    stderr.assert_contains("Maelstrom was not found: unpack");
}

#[test]
fn a_crash_of_the_checker_is_quoted() {
    let script = r#"mkdir -p store/latest
        echo '{:valid? :unknown, :error {:trace [[a b "A.java" 1]], :cause "no writer"}}' > store/latest/results.edn"#;
    let stderr = run_on_stub(1, "checker-crash", "efficient", script).stderr;
    stderr.assert_contains("checker crashed: no writer");
}

#[test]
fn names_the_request_whose_timeout_ended_the_run() {
    let timeout = "Client read timeout\n\tat maelstrom.client$rpc_BANG_.invoke(client.clj:140)";
    for (exception, expected) in [
        (
            format!("{timeout}\n\tat maelstrom.workload.broadcast$fn__1$topology_BANG___2.invoke"),
            "a node did not reply to topology within 5 s",
        ),
        (
            format!("{timeout}\n\tat maelstrom.db$db$reify__3.setup_BANG_(db.clj:48)"),
            "a node did not reply to init within 10 s",
        ),
        (
            "Expected node n1 to respond to an init message, but node did not respond.".into(),
            "n1 did not reply to init within 10 s",
        ),
    ] {
        let script = format!("cat <<'END'\nHere's why:\n{exception}\nEND\nexit 255");
        let stderr = run_on_stub(1, "maelstrom-unanswered", "efficient", &script).stderr;
        stderr.unwrapped().assert_contains(expected);
    }
}

#[test]
fn explains_when_maelstrom_rejects_kill_and_pause() {
    let error = r#"Failed to validate "--nemesis partition,kill,pause": Must be one of partition"#;
    let script = format!("echo '{error}'; exit 254");
    let stderr = run_on_stub(1, "old-maelstrom", "crash --maelstrom", &script).stderr;
    let parts = ["newer than 0.2.4", "Add --nemesis partition", error];
    stderr.unwrapped().assert_contains_all(&parts);
}

#[test]
fn options_unsupported_by_maelstrom_are_rejected_up_front() {
    let name = "maelstrom-options";
    for (command, option) in [
        ("efficient", "--latency-dist jvm"),
        ("efficient --maelstrom", "--latency-dist jvm"),
        ("efficient", "--quirks no"),
        ("efficient", "--loss 0.1"),
        ("efficient", "--strict"),
        ("efficient", "--verbose"),
        ("efficient", "--seed 1"),
        ("partition", "--nemesis-kind hub"),
        ("challenges", "--seed 7"),
        ("challenges --maelstrom", "--seed 7"),
    ] {
        let args = format!("{command} {option}");
        let Exited { stdout, stderr, .. } = run_on_stub(2, name, &args, MAELSTROM);
        let flag = option.split(' ').next().unwrap();
        stderr.assert_contains(&format!("Maelstrom has no {flag}"));
        assert_eq!(stdout, "");
        assert!(!dir(&format!("{name}/target/runs")).exists());
    }
}

#[test]
fn maelstroms_lin_kv_gets_at_most_ten_nodes() {
    for args in ["workload lin-kv", "test -w lin-kv --node-count 11"] {
        let refused = run_on_stub(2, "maelstrom-lin-kv", args, MAELSTROM);
        refused.stderr.assert_contains("--node-count 10");
    }
    for args in [
        "test -w lin-kv --node-count 10",
        "test -w g-set --node-count 11",
    ] {
        run_on_stub(0, "maelstrom-lin-kv", args, MAELSTROM);
    }
}

#[test]
fn a_peer_that_maelstrom_has_not_started_is_not_called_unknown() {
    for (dest, is_known) in [("n0", true), ("n00", false)] {
        let error = format!(r#"Invalid dest for message {{:id 3, :src "n1", :dest "{dest}"}}"#);
        let script = format!("echo '{error}'; exit 255");
        let output = run_on_stub(1, "maelstrom-early", "efficient", &script).printed();

        assert_eq!(output.contains("not started"), is_known, "{output}");
        assert_eq!(output.contains("unknown"), !is_known, "{output}");
    }
}

#[test]
fn a_run_on_maelstrom_does_not_inherit_journals() {
    let name = "maelstrom-journals";
    // The last argument is the data directory.
    let node = r#"for data; do :; done
case $data in /*) ;; *) exit 255 ;; esac
[ -e "$data/n0.journal" ] && exit 255
mkdir -p "$data"; echo value > "$data/n0.journal""#;
    let script = write_bin(name, &format!("{node}{MAELSTROM}"));
    let directory = empty_dir(name);
    for _ in 0..2 {
        let mut command = testbed(&directory, "crash --maelstrom --bin hubcast");
        run_command(0, command.env("MAELSTROM", &script));
        let journal = read("maelstrom-journals/target/runs/maelstrom/node-files/data/n0.journal");
        assert!(!journal.is_empty());
    }
}

#[test]
fn reports_when_maelstrom_stops_reading_from_a_node() {
    let log = r#"echo 'WARN [2026-12-26 09:51:12,778] n3 stdout - maelstrom.process Error!'
echo 'Assert failed: Invalid dest for message {:id 9, :src "n3", :dest "c7"}'
printf '\377\n'"#;
    let invalid = MAELSTROM.replace("\n :valid? true", "\n :valid? false");
    for (status, results) in [(0, MAELSTROM), (1, &invalid), (1, "\nexit 255")] {
        let script = format!("{log}{results}");
        let output = run_on_stub(status, "maelstrom-unread", "crash", &script).printed();
        output.assert_contains("Maelstrom stopped reading n3 after a reply");
    }
}

#[test]
fn nodes_without_a_client_are_initialised_but_get_no_operations() {
    for workload in ["echo", "broadcast", "g-counter", "kafka", "txn-list-append"] {
        let options = "--virtual --node-count 3 --concurrency 2 --latency 10 --time-limit 4";
        let args = format!("test -w {workload} {options} --bin hubcast");
        run(0, "few-clients", &args);
        let file = |name| read(&format!("few-clients/target/runs/test-{workload}/{name}"));
        file("messages.jsonl").assert_contains(r#""node_id":"n2""#);
        let history = file("history.jsonl");
        let has_client = |name| history.contains(&format!(r#""client":"{name}""#));
        assert_eq!(["c0", "c1", "c2"].map(has_client), [true, true, false]);
    }
}

#[test]
fn custom_node_names_are_used_for_nodes_and_their_logs() {
    for time in ["--virtual", "--quiet 3"] {
        let args = format!(
            "test -wbroadcast --nodes a,c,db-1 --time-limit 1 --rate 20 {time} --bin hubcast"
        );
        run(0, "names", &args);
        let file = |name: &str| read(&format!("names/target/runs/test-broadcast/{name}"));
        file("messages.jsonl").assert_contains(r#""node_id":"c","node_ids":["a","c","db-1"]"#);
        file("node-logs/db-1.log").assert_contains("db-1");
    }
}

#[test]
fn the_maelstrom_variable_may_point_to_hubcast_itself() {
    let run = |status, args: &str| {
        let mut command = testbed(&empty_dir("itself"), args);
        command.env("MAELSTROM", env!("CARGO_BIN_EXE_hubcast"));
        run_command(status, command)
    };
    for args in ["test -w echo --virtual --time-limit 1", TEST_ECHO] {
        run(0, args).stdout.assert_lacks("on Maelstrom");
    }
    let stderr = run(1, &format!("{TEST_ECHO} --maelstrom")).stderr;
    stderr.assert_contains("is hubcast itself");
}

#[test]
fn a_virtual_run_ignores_the_maelstrom_variable() {
    let args = "partition --virtual --node-count 2 --time-limit 1";
    run_on_stub(0, "ignored-variable", args, "exit 1");
}

#[test]
fn writes_maelstrom_files_when_symlinked_as_maelstrom() {
    let dir = empty_dir("link");
    let args = "test -w broadcast --virtual --node-count 5 --rate 10 --time-limit 2 --bin hubcast";
    let stdout = run_command(0, linked(&dir, "maelstrom", args)).stdout;
    stdout.assert_ends_with("Everything looks good! ヽ(‘ー`)ノ\n");
    let results = read("link/store/latest/results.edn");
    stdout.assert_contains(&format!("\n{results}\n\nEverything"));
    let path = stdout.between("] jepsen results - jepsen.store Wrote ", "\n");
    path.assert_lacks("latest");
    assert_eq!(fs::read_to_string(dir.join(path)).unwrap(), results);
    for run in ["latest", "current", "broadcast/latest"] {
        let file = |name: &str| read(&format!("link/store/{run}/{name}"));
        file("results.edn").assert_ends_with("\n :valid? true}\n");
        file("jepsen.log").assert_ends_with("\n\n\nEverything looks good! ヽ(‘ー`)ノ\n");
        file("history.txt").assert_contains("\t:invoke\t:broadcast\t0\n");
        file("history.edn").assert_starts_with("{:index 0, :time ");
    }
}

#[test]
fn jepsen_log_and_history_txt_have_the_operations_and_the_faults() {
    let args = "test -w broadcast --virtual --time-limit 6 --nemesis partition --bin hubcast";
    run(0, "nemesis-ops", args);
    let file = |name| read(&format!("nemesis-ops/target/runs/test-broadcast/{name}"));

    let history = file("history.txt");
    history.assert_contains_all(&[
        ":nemesis\t:info\t:start-partition\t[:isolated {\"n",
        ":nemesis\t:info\t:stop-partition\t:network-healed\n",
    ]);

    let log = file("jepsen.log");
    let (prefixes, ops): (Vec<_>, Vec<_>) = log
        .lines()
        .filter_map(|line| line.split_once("] jepsen.util: "))
        .unzip();
    assert_eq!(ops, Vec::from_iter(history.lines()));
    let times = prefixes.iter().map(|it| it.split_once("{GMT}").unwrap().0);
    assert!(times.is_sorted(), "the log should be in order of time");
}

#[test]
fn an_aborted_run_leaves_its_verdict_and_its_operations_so_far() {
    let cases = r#"*'"topology"'*) body='"type":"topology_ok"' ;; *) echo oops >&2; exit 3 ;;"#;
    for (args, run) in [
        ("test -w broadcast --node-count 1", "test-broadcast"),
        ("efficient --node-count 1", "efficient"),
        ("challenges 3a", "challenges/3a"),
    ] {
        run_script(1, "died", &shell_node(cases), args);
        let file = |name| read(&format!("died/target/runs/{run}/{name}"));

        let results = file("results.json");
        results.assert_contains_all(&[
            r#""problems":["n0 died"#,
            r#""aborted":true"#,
            r#""msgs_per_op":null"#,
        ]);
        results.assert_contains(r#""warnings":[]"#);
        results.assert_lacks("no value became stable");
        results.assert_ends_with("\"verdict\":\"FAIL\"}\n");

        let log = file("jepsen.log");
        let (operations, reason) = log.split_once("\nn0 died").expect(&log);
        operations.assert_contains("jepsen.util: 0\t:invoke\t");
        reason.assert_contains("oops");
        assert!(!dir(&format!("died/target/runs/{run}/results.edn")).exists());
    }
}

/// Runs `test -w WORKLOAD` on one shell node with these `cases`, which must fail. Returns a reader
/// of the run's files.
fn run_shell_node(name: &str, workload: &str, cases: &str) -> impl Fn(&str) -> String {
    let args = format!("test -w {workload} --node-count 1 --time-limit 1 --rate 50 --quiet 0");
    run_script(1, name, &shell_node(cases), &args);

    let dir = format!("{name}/target/runs/test-{workload}");
    move |file| read(&format!("{dir}/{file}"))
}

#[test]
fn the_history_and_the_results_agree_on_each_outcome() {
    // A read cannot have changed anything, but only some of Maelstrom's clients know that.
    for (workload, reply, outcome) in [
        ("broadcast", r#""type":"error","code":13"#, "fail"),
        ("broadcast", r#""type":"error""#, "fail"),
        ("broadcast", r#""type":"read_ok""#, "info"),
        ("g-counter", r#""type":"error","code":11"#, "info"),
    ] {
        let cases = format!(
            r#"*'"topology"'*) body='"type":"topology_ok"' ;;
            *'"broadcast"'*) body='"type":"broadcast_ok"' ;;
            *'"add"'*) body='"type":"add_ok"' ;;
            *) body='{reply}' ;;"#
        );
        let file = run_shell_node("outcomes", workload, &cases);

        let history = file("history.txt");
        history.assert_contains(&format!("\t:{outcome}\t:read\t"));
        let [ok, fail, info] =
            [":ok\t", ":fail\t", ":info\t"].map(|it| history.matches(it).count());
        let counts = format!(":ok-count {ok}, :fail-count {fail}, :info-count {info}, :by-f");
        file("results.edn").unwrapped().assert_contains(&counts);
    }
}

#[test]
fn a_counters_errors_are_its_impossible_final_reads() {
    let cases = r#"*'"add"'*) body='"type":"add_ok"' ;; *) body='"type":"read_ok","value":-1' ;;"#;
    let file = run_shell_node("counter-errors", "g-counter", cases);

    let history = file("history.edn");
    let last = history.lines().last().unwrap();
    last.assert_ends_with(":type :ok, :process 0, :f :read, :value -1, :final? true}");
    let errors = format!(":errors (#jepsen.history.Op{last}), :final-reads (-1)");
    file("results.edn").unwrapped().assert_contains(&errors);
}

#[test]
fn final_reads_are_marked_where_maelstrom_marks_them() {
    for (workload, marked_ops) in [("broadcast", 4), ("pn-counter", 4), ("g-set", 0)] {
        let args =
            format!("test -w {workload} --virtual --node-count 2 --time-limit 2 --bin hubcast");
        run(0, "final-reads", &args);
        let path = format!("final-reads/target/runs/test-{workload}/history.edn");
        read(&path).assert_count(":final? true", marked_ops);
    }
}

#[test]
fn an_errors_text_stays_on_one_line_without_terminal_escapes() {
    let cases = r#"*) body='"type":"error","code":13,"text":"\u001b[1mno\u001b[m\r\n\tluck"' ;;"#;
    let file = run_shell_node("error-text", "echo", cases);

    for name in ["history.txt", "history.edn", "jepsen.log"] {
        file(name).assert_contains(r#"[:crash "no\n\tluck"]"#);
        file(name).assert_lacks("\x1b");
    }
}

#[test]
fn a_crashed_node_or_checker_on_maelstrom_is_named() {
    let crash = r"echo 'Node n0 crashed with exit status 1. Before crashing, it wrote to STDOUT:'
printf '\nAnd to STDERR:\n\nKeyError: oops\n\nFull STDERR logs are available in n0.log\n'
for i in $(seq 45); do printf '\tat jepsen.core.invoke(core.clj:1)\n'; done; exit 255";
    let Exited { stdout, stderr, .. } = run_on_stub(1, "jvm-crash", "efficient", crash);
    stdout.assert_contains("FAIL: n0 aborted the run");
    stderr.assert_contains_all(&[
        "n0 crashed with exit status 1; KeyError: oops\n",
        "runs/maelstrom/maelstrom.log",
    ]);
    read("jvm-crash/target/runs/maelstrom/results.json").assert_contains(r#""verdict":"FAIL""#);
}

#[test]
fn a_checkers_exception_fails_a_node_only_if_it_may_be_the_cause() {
    let thrown =
        |name| format!(r#":valid? :unknown, :error {{:via [{{:type {name}}}], :cause "{name}"}}"#);
    let (memory, assertion) = (thrown("OutOfMemoryError"), thrown("AssertionError"));
    let plot = format!(
        ":perf {{:valid? :unknown, :rate-graph {{{}}}}}",
        thrown("gnuplot")
    );
    let results = |workload: &str, others: &str| {
        MAELSTROM
            .replace(":workload {", &format!("{others} :workload {{{workload}, "))
            .replace("\n :valid? true", "\n :valid? :unknown")
    };
    let alone =
        |error| format!("mkdir -p store/latest; echo '{{{error}}}' >store/latest/results.edn");

    let valid = results(":valid? true", &plot);
    for (script, cause, has_failed) in [
        (valid.clone(), "gnuplot", false),
        (valid.replace("1.72", "99.5"), "99.5", true),
        (results(":valid? false, :lost (7)", &plot), "lost [7]", true),
        (results(&memory, ""), "OutOfMemoryError", false),
        (results(&assertion, &plot), "AssertionError", true),
        (alone(&memory), "OutOfMemoryError", false),
        (alone(&assertion), "AssertionError", true),
    ] {
        let screen = run_on_stub(1, "jvm-threw", "challenges 3d", &script).printed();
        screen.unwrapped().assert_contains(cause);
        assert_eq!(screen.contains("FAIL"), has_failed, "{screen}");
    }
}

#[test]
fn a_missed_limit_is_inconclusive_if_maelstrom_fell_short_of_the_load() {
    for (operations, verdict) in [(900, "INCONCLUSIVE: "), (1900, "FAIL: ")] {
        let stats = format!("{{:stats {{:valid? true, :count {operations}}}, :net");
        let script = MAELSTROM
            .replace("{:net", &stats)
            .replace("1 371", "1 2287");
        let stdout = run_on_stub(1, "jvm-busy", "efficient", &script).stdout;
        stdout.assert_contains(verdict);
    }
}

#[test]
fn runs_on_maelstrom_are_listed_with_their_figures() {
    let mut command = installed(&empty_dir("jvm-listed"), "efficient --bin hubcast");
    command.env("MAELSTROM", write_bin("jvm-listed", MAELSTROM));
    run_command(0, command);
    let list = read("jvm-listed/store/index.html");
    list.assert_contains_all(&["on Maelstrom", ">PASS<", "268 ms"]);
    list.assert_contains("store/latest/results.edn");
}

#[test]
fn a_signal_stops_maelstrom_and_its_nodes() {
    for args in ["efficient", "challenges 3b"] {
        let pids = empty_dir("jvm-pids").join("pids");
        let script = format!("sleep 100 & echo $$ $! >{}; wait", quote(&pids));
        let child = spawn_with_pipes(testbed_with_maelstrom("jvm-signal", args, &script));
        let pids = || fs::read_to_string(&pids).unwrap_or_default();
        wait_until(|| pids().ends_with('\n'));
        send_signal("-INT", child.id());
        wait(child).with_signal(2);
        pids().split_whitespace().for_each(wait_for_exit);
    }
}

/// A stub whose run is valid, with `ok` of 1000 broadcasts succeeding, and with this history.
fn stub_with_history(ok: u32, history: &str) -> String {
    let counts = format!(":count 1000, :ok-count {ok}, :fail-count {}", 1000 - ok);
    let stats = format!("{{:stats {{:count 2000, :by-f {{:broadcast {{{counts}}}}}}}, :net");
    let results = MAELSTROM.replace("{:net", &stats);
    format!("{results}cat > store/latest/history.edn <<'END'\n{history}\nEND\n")
}

#[test]
fn a_valid_run_on_maelstrom_that_proves_too_little_fails() {
    let refusal = r#"{:type :fail, :f :broadcast, :error [:temporarily-unavailable "busy"]}"#;
    let final_reads = "{:type :ok, :process 2, :f :read, :final? true}\n\
                       {:type :fail, :process 1, :f :read, :final? true}";
    for (ok, history, reason) in [
        (
            50,
            refusal,
            r#"too few to check the node: the first error was ["temporarily-unavailable","busy"]"#,
        ),
        (1000, final_reads, "no final read succeeded on n1,"),
    ] {
        let script = stub_with_history(ok, history);
        for (status, command) in [(1, "partition"), (0, "test -w broadcast")] {
            let args = format!("{command} --node-count 2");
            let stdout = run_on_stub(status, "jvm-evidence", &args, &script).stdout;
            stdout.unwrapped().assert_contains(reason);
        }
    }
    run_on_stub(0, "jvm-evidence", "crash", &stub_with_history(1000, ""));
}

#[test]
fn a_reply_that_maelstrom_rejects_is_shown_as_json() {
    let message = r"... but instead received\n\n{:a nil}\n\nThis is malformed because:\n\n{:a disallowed-key, :type missing-required-key}";
    let operation = format!(r#"{{:f :broadcast, :error "", :exception {{:cause "{message}"}}}}"#);
    let crash = format!("echo \"Here's why:\"; printf '{message}'; exit 255");
    for (status, script) in [(0, stub_with_history(999, &operation)), (1, crash)] {
        let output = run_on_stub(status, "jvm-rejected", "partition", &script).printed();
        output.unwrapped().assert_contains(
            r#"{"a":null}, because the field a is not allowed and the field type is missing"#,
        );
    }
}

#[test]
fn a_rejection_leads_only_if_it_accounts_for_the_failure() {
    let message = r"... but instead received\n\n{}\n\nThis is malformed because:\n\n{}";
    let rejection = format!(r#"{{:f :broadcast, :error "", :exception {{:cause "{message}"}}}}"#);
    let final_rejection = rejection.replace(":error", ":final? true, :error");
    let error = "{:f :broadcast, :error [:crash]}\n";

    for (ok, history, cause) in [
        (999, rejection.clone(), "lost [7]"),
        (999, final_rejection, "rejected the reply"),
        (0, format!("{rejection}\n") + &error.repeat(999), "crash"),
        (0, format!("{rejection}\n").repeat(999) + error, "rejected"),
    ] {
        let script = stub_with_history(ok, &history)
            .replace(":workload {", ":workload {:valid? false, :lost (7), ")
            .replace("\n :valid? true", "\n :valid? false");
        let stdout = run_on_stub(1, "jvm-cause", "partition", &script).stdout;
        let (_, verdict) = stdout.rsplit_once("FAIL: ").expect(&stdout);
        let sentence = verdict.split("\n\n").next().unwrap();
        sentence.unwrapped().assert_contains(cause);
    }
}

#[test]
fn logging_options_work_on_maelstrom() {
    let log = r#"echo 'INFO [12:00] n0 stderr - maelstrom.process hello'
echo 'INFO [12:00] n0 stdout - maelstrom.net :send #maelstrom.net.message.Message{:src "n0"}'"#;
    let args = "efficient --log-stderr --log-net-send";
    let stderr = run_on_stub(0, "jvm-logs", args, &format!("{log}{MAELSTROM}")).stderr;
    assert_eq!(stderr, "n0: hello\nnet: send {\"src\":\"n0\"}\n");
}

#[test]
fn trace_and_picture_point_to_maelstroms_own_files() {
    // The second run reuses the directory of the first, whose recording must not be traced.
    let dir = empty_dir("jvm-trace");
    run_command(0, testbed(&dir, "challenges 3a --virtual --bin hubcast"));
    let mut command = testbed(&dir, "challenges 3a --bin hubcast");
    command.env("MAELSTROM", write_bin("jvm-trace", MAELSTROM));
    run_command(0, command)
        .stdout
        .assert_contains("3a/store/latest/");

    for args in [
        "trace 3",
        "trace target/runs/challenges/3a",
        "picture target/runs/challenges/3a",
    ] {
        let stderr = run_command(2, testbed(&dir, args)).stderr.unwrapped();
        stderr.assert_contains_all(&["on the real Maelstrom", "3a/store/latest"]);
    }
}

#[test]
fn a_challenge_fails_only_if_the_node_made_maelstrom_end_early() {
    // Maelstrom's fifth argument is the node's program.
    let start = |program, error| format!(r#"Here's why: Cannot run program "{program}": {error}"#);
    for (log, has_failed) in [
        ("Here's why: {:type :rpc-error}".into(), true),
        (start("$5", "error=8, Exec format error"), true),
        (start("$5", "Exec failed, error: 2 (No such file)"), true),
        (start("$5", "error=24, Too many open files"), false),
        (start("git", "error=2, No such file"), false),
        ("Here's why: No space left".into(), false),
        (
            "Here's why: oops\nWARN [1] {:type :rpc-error}".into(),
            false,
        ),
        ("Process 1 crashed {:type :rpc-error}".into(), false),
    ] {
        let script = format!("cat <<END\n{log}\nEND\nexit 255");
        let screen = run_on_stub(1, "maelstrom-ends", "challenges 1", &script).printed();
        assert_eq!(screen.contains("FAIL"), has_failed, "{screen}");
    }
}
