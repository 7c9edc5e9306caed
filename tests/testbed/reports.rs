//! Each command's verdicts, tables and files.

use std::collections::BTreeSet;

use hubcast::json::Json;

use crate::*;

#[test]
fn a_pass_says_if_its_latencies_were_measured_with_quirks() {
    for (quirks, is_said) in [("yes", true), ("no", false)] {
        let args = format!("efficient --virtual --node-count 3 --time-limit 2 --quirks {quirks}");
        let stdout = run(0, "quirks-note", &args).stdout;
        assert_eq!(stdout.contains("--quirks no"), is_said, "{stdout}");
    }
}

#[test]
fn a_small_run_passes_and_writes_its_files() {
    let args = format!("efficient --node-count 5 {SHORT} --bin hubcast");
    let stdout = run(0, "small", &args).stdout;
    stdout.assert_contains("\nPASS: ");
    stdout.assert_ends_with("\nreport: target/runs/efficient/report.html\n");
    let read = |name: &str| read(&format!("small/target/runs/efficient/{name}"));
    read("results.json").assert_starts_with(r#"{"valid":true,"command":"efficient","seed":1,"#);
    read("messages.jsonl").assert_contains(r#""type":"delta""#);
    read("history.jsonl").assert_contains(r#""event":"invoke","op":"broadcast","value":0"#);
    read("node-logs/n4.log").assert_contains("event=init node=n4");
}

/// Runs `efficient` on five nodes, and returns the messages between them per broadcast.
fn messages_per_value(name: &str, args: &str) -> f64 {
    // Batches must fill even if the machine pauses, or makes the clients wait.
    let args = format!("efficient --node-count 5 {SHORT} --time-limit 3 --concurrency 8n {args}");
    run(0, name, &args).stdout.assert_contains("\nPASS: ");
    let results = read(&format!("{name}/target/runs/efficient/results.json"));
    let results = Json::parse(results.as_bytes()).unwrap();
    let count = |json: Option<&Json<'_>>| json.and_then(Json::as_int).unwrap() as f64;
    count(results.get("server_messages").unwrap().get("total")) / count(results.get("broadcasts"))
}

#[test]
fn flooding_five_nodes_costs_four_messages_per_value() {
    let flood = quote(env!("CARGO_BIN_EXE_flood"));
    for time in ["", "--virtual"] {
        let args = format!("{time} --bin {flood} --topology line");
        // In a line topology, each of the other four nodes receives each value once.
        assert_eq!(messages_per_value("flood", &args), 4.0);
    }
}

#[test]
fn star_needs_under_two_messages_per_value() {
    let star = quote(env!("CARGO_BIN_EXE_star"));
    for time in ["", "--virtual"] {
        let messages = messages_per_value("star", &format!("{time} --bin {star}"));
        assert!(
            messages < 2.0,
            "expected under 2 messages per value, got {messages}"
        );
    }
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn reports_the_latency_target_on_slow_nodes_and_networks() {
    let target = |args: &str| {
        let args = format!("efficient --verbose --virtual --node-count 25 --bin hubcast {args}");
        let stdout = run(0, "promise", &args).stdout;
        stdout.after("\nlatency target").trim_start().to_owned()
    };
    target("").assert_starts_with("400 ms  met\n");
    target("--service-ms 0.5").assert_starts_with(
        "400 ms  met\n  highest that passes      412 ms  the target, plus 12 ms for slow machines\n",
    );
    // A slot announcement takes four periods to arrive, so children target slots that have already
    // passed.
    target("--latency 400 --seed 3 -- --within-ms 1000").assert_starts_with("1000 ms  met\n");
    target("--latency 201").assert_starts_with("400 ms  impossible: the network takes 402 ms\n");
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn the_seed_determines_the_messages_in_a_virtual_run() {
    let messages = |name: &str, seed: u64| {
        let args = format!(
            "partition --virtual --loss 0.05 --latency-dist uniform --seed {seed} --bin hubcast"
        );
        run(0, name, &args);
        read(&format!("{name}/target/runs/partition/messages.jsonl"))
    };
    let first = messages("virtual-1", 5);
    assert!(first.len() > 100_000);
    assert_eq!(first, messages("virtual-2", 5));
    assert_ne!(first, messages("virtual-3", 6));
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn partition_shows_recovery_per_fault_kind_and_the_median() {
    let stdout = run(0, "several", "partition --virtual --verbose --bin hubcast").stdout;
    let rows: Vec<&str> = stdout
        .lines()
        .skip_while(|line| !line.starts_with("partition  "))
        .skip(1)
        .take_while(|line| !line.starts_with("reached: "))
        .collect();
    let [earlier @ .., last, median] = &rows[..] else {
        panic!("expected a table of partitions:\n{stdout}");
    };
    last.assert_starts_with("hub ");
    median.assert_starts_with("median ");
    median.assert_ends_with(" ms");
    earlier[0].assert_starts_with("one-way ");
    earlier[0].assert_ends_with("  n0's side ->");
    let kinds = BTreeSet::from_iter(earlier.iter().map(|row| row.split(' ').next()));
    assert!(
        kinds.len() >= 3 && kinds.len() == earlier.len(),
        "expected at least 3 fault kinds, with one row each:\n{stdout}"
    );
    assert!(
        earlier
            .iter()
            .chain([last])
            .all(|row| row.contains(" ms  ")),
        "each fault's row should give a time before who was cut off:\n{stdout}"
    );
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn counts_values_that_spread_within_a_long_partition() {
    let args = "partition --virtual --nemesis-kind one --nemesis-interval 8 --seed 8 --verbose --bin hubcast";
    let stdout = run(0, "spread", args).stdout;
    let row = stdout.lines().find(|line| line.starts_with("one  "));
    let cells: Vec<&str> = row.unwrap().split_whitespace().collect();
    let [.., reached, took, "ms", "n13"] = cells[..] else {
        panic!("the row should end in counts, times and the node that was cut off: {stdout}");
    };
    let numbers =
        |text: &str| -> Vec<u64> { text.split('/').map(|part| part.parse().unwrap()).collect() };
    let (counts, times) = (numbers(reached), numbers(took));
    assert_eq!(counts[0], counts[1], "every value should spread:\n{stdout}");
    assert!(
        times[0] <= times[1] && times[1] < 500,
        "expected median <= maximum < 500 ms for the spread times:\n{stdout}"
    );
    stdout.assert_contains("from 2 s after its start to 2.5 s before its end");
    let results = read("spread/target/runs/partition/results.json");
    let fields = format!(
        r#""given":{},"reached":{},"spread_median_ms":{}."#,
        counts[1], counts[0], times[0]
    );
    results.assert_contains(&fields);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn crash_loses_values_only_without_journals() {
    let stdout = run(0, "crash", "crash --virtual --bin hubcast").stdout;
    stdout.assert_contains("\nPASS: no values lost");
    for fault in ["\nkill ", "\npause ", "\npartition "] {
        assert!(
            stdout.matches(fault).count() > 1,
            "expected {fault:?} more than once in:\n{stdout}"
        );
    }
    let results = read("crash/target/runs/crash/results.json");
    results.assert_contains(r#"{"fault":"kill","nodes":["#);
    let args = "crash --virtual --bin hubcast --volatile --seed 2";
    let stdout = run(1, "volatile", args).stdout;
    stdout.assert_contains("values were lost: ");
}

#[test]
fn real_nodes_survive_kills_and_pauses() {
    let args = "crash --node-count 3 --time-limit 4 --latency 10 --quiet 4 --nemesis kill,pause \
                --nemesis-interval 0.4 --bin hubcast";
    run(0, "killed", args);
    let read = |name: &str| read(&format!("killed/target/runs/crash/{name}"));
    assert!(!read("node-files/data/n2.journal").is_empty());
    let starts: usize = (0..3)
        .map(|node| read(&format!("node-logs/n{node}.log")))
        .map(|log| log.matches("event=restored").count())
        .sum();
    assert!(
        starts > 3,
        "expected a restart, but the 3 nodes logged only {starts} starts"
    );
    let messages = read("messages.jsonl");
    for event in ["kill", "start", "pause", "resume"] {
        messages.assert_contains(&format!(r#""event":"{event}""#));
    }
}

#[test]
fn recovery_is_not_measured_if_replies_cannot_reveal_it() {
    let args =
        "workload echo --virtual --node-count 3 --rate 5 --nemesis partition --nemesis-interval 2";
    let stdout = run(0, "unjudged", args).stdout;
    stdout.assert_contains("  from      to  cut off\n");
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn reports_fit_80_columns() {
    let check = |status, args: &str| {
        let stdout = run(status, "columns", &format!("{args} --virtual")).stdout;
        // Commands are never wrapped, so that they can be pasted.
        stdout.assert_each_line(|line| line.chars().count() <= 80 || line.starts_with("trace: "));
    };
    check(0, "efficient --verbose --time-limit 3 --bin hubcast");
    check(0, "crash --verbose --nemesis-interval 8 --bin hubcast");
    check(0, "workload kafka --verbose");
    check(1, "efficient --time-limit 3 --bin flood");
    check(1, "test -w broadcast --bin flood --nemesis partition");
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_passing_efficient_run_prints_a_short_summary() {
    let stdout = run(0, "short", "efficient --virtual").stdout;
    assert_eq!(
        stdout,
        "\
broadcast: 25 nodes running star, 100 ms latency,
  100 ops/s for 20 s (simulated, seed 1)

                           result      3d limit        3e limit
messages per operation       1.70      30    ok        20    ok
stable latency, median     304 ms     400 ms ok      1000 ms ok
stable latency, maximum    390 ms     600 ms ok      2000 ms ok
bytes per operation           354

976 broadcasts, 1031 reads, 3412 messages between nodes

PASS: meets 3d and 3e; no values lost
report: target/runs/efficient/report.html
"
    );

    let stdout = run(0, "short", "efficient --virtual --verbose --bin hubcast").stdout;
    let (details, _) = stdout.split_once("\nPASS: ").unwrap();
    details.assert_contains_all(&["1.66", "277 ms", "392 ms", "3340 messages"]);
    details.assert_contains_all(&["link counters: ", "median reply", " star "]);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn partition_keeps_the_rows_that_scripts_read() {
    for (node, messages, median, maximum) in
        [("star", 1.67, 540, 3459), ("hubcast", 2.44, 544, 3208)]
    {
        let args = format!("partition --virtual --bin {node}");
        let stdout = run(0, "nothing-lost", &args).stdout;
        stdout.assert_contains_all(&[
            format!("\nmessages per operation       {messages}\n"),
            format!("\nstable latency, median     {median} ms\n"),
            format!("\nstable latency, maximum   {maximum} ms\n"),
        ]);
        stdout.assert_contains(
            "\nPASS: no values lost; all 976 reached all 25 nodes despite 5 partitions\n",
        );

        let row = stdout.after("\ndeltas with no new value");
        let count = row.split_whitespace().next().unwrap();
        read("nothing-lost/target/runs/partition/results.json")
            .assert_contains(&format!(r#""retransmitted":{count},"#));
    }
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn challenges_prints_a_row_and_writes_files_per_challenge() {
    let all = [
        "1", "2", "3a", "3b", "3c", "3d", "3e", "4", "5a", "5b", "5c", "6a", "6b", "6c",
    ];
    // The documentation tests run them all anyway.
    let (only, ids) = crate::test_size::full_or_reduced(("", &all[..]), (" --only 3", &all[2..7]));
    let args = format!("challenges --virtual{only} --bin hubcast");
    let stdout = run(0, "challenges", &args).stdout;
    stdout.assert_contains(&format!("\nPASS: {0} of {0} passed\n", ids.len()));
    for id in ids {
        stdout.assert_contains(&format!("\nPASS          {id} "));
    }
    stdout.assert_contains("\nPASS          3e-partition (validity only) ");
    let read = |name: &str| read(&format!("challenges/target/runs/challenges/{name}"));
    read("3d/results.json").assert_contains(r#""limits":{"3d":true}"#);
    let command = "testbed challenges --only 3c --virtual --bin hubcast --seed 1";
    assert!(read("3c/report.html").contains(command));
}

#[test]
fn test_prints_a_verdict_and_the_maelstrom_footer_after_a_crash() {
    let args = "test -w echo --node-count 1";
    let stdout = run_script(1, "aborted", "read line; exit 7", args).stdout;
    stdout.assert_contains("\nFAIL: n0 ");
    let last = stdout.lines().next_back().unwrap_or_default();
    last.assert_starts_with("Analysis invalid!");
}
