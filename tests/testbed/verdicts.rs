//! Every place that states a run's verdict gives the same one.

use std::thread;

use crate::*;

/// A node that is the star, except in a cluster of one or of nine. There it acknowledges every
/// value, and handles a read with the shell code `on_read`.
fn write_faulty_star(name: &str, on_read: &str) -> String {
    let faulty = broadcast_node(on_read);
    let star = quote(env!("CARGO_BIN_EXE_star"));
    let script = format!(
        r#"read -r init
{{ printf '%s\n' "$init"; cat; }} | case $init in
*'["n0"]'* | *'"n8"'*) {faulty} ;;
*) {star} ;;
esac"#
    );
    write_node(name, &script)
}

/// Checks the files of the run in `run`, and the list of runs in `store`.
fn check_files(store: &Path, run: &Path, label: &str, is_valid: bool) {
    let read = |file: &str| fs::read_to_string(run.join(file)).unwrap();
    let is_pass = label == "PASS";

    let json = read("results.json");
    json.assert_starts_with(&format!(r#"{{"valid":{is_valid},"#));
    json.assert_ends_with(&format!("\"verdict\":\"{label}\"}}\n"));
    assert_eq!(json.contains(r#""problems":[]"#), is_pass, "{json}");

    read("results.edn")
        .trim_end()
        .assert_ends_with(&format!(":valid? {is_pass}}}"));
    assert_eq!(
        read("jepsen.log").contains("Everything looks good"),
        is_pass
    );

    // A run's report has `"outcome":LABEL`, and a story's has `"verdict":[LABEL,REASON]`.
    let report = read("report.html");
    let fields = [r#""outcome":"#, r#""verdict":["#];
    let is_stated = |field| report.contains(&format!("{field}\"{label}\""));
    assert!(fields.iter().any(is_stated), "{run:?} should show {label}");

    let list = fs::read_to_string(store.join("index.html")).unwrap();
    let newest = list.after(r#"<td class="verdict">"#).split("<td").next();
    newest.unwrap().assert_contains(label);
}

/// Runs `hubcast ARGS`, and checks that it ends with this verdict everywhere. `run` is the run's
/// directory in the store, if it has one.
fn check(name: &str, args: &str, run: Option<&str>, label: &str, is_valid: bool) {
    let dir = empty_dir(name);
    let story = "nodes 1\nexpect all\n0 broadcast n0 11\n100 end";
    fs::write(dir.join("my.story"), story).unwrap();

    let status = i32::from(label != "PASS");
    let stdout = run_command(status, as_job(installed(&dir, args))).stdout;
    stdout.assert_contains(&format!("\n{label}: "));
    if let Some(run) = run {
        let store = dir.join("store");
        check_files(&store, &store.join(run), label, is_valid);
    }
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn every_command_states_one_verdict_in_every_place() {
    let stalls =
        r#"[ "$node" != n0 ] || { kill -STOP $PPID; sleep 2; kill -CONT $PPID; }; continue"#;
    let nodes = [
        ("PASS", "star".to_owned()),
        ("FAIL", write_faulty_star("verdicts-forgets", READS_NOTHING)),
        ("INCONCLUSIVE", write_faulty_star("verdicts-stalls", stalls)),
    ];
    let commands = [
        (
            "test -w broadcast --node-count 1 --time-limit 2 --rate 10 --quiet 1",
            Some("latest"),
        ),
        ("challenges 3a", Some("latest/3a")),
        ("trace my.story", Some("trace/latest")),
        ("torture -w broadcast", None),
    ];

    // The runs mostly wait, so they can overlap.
    thread::scope(|scope| {
        for (label, node) in &nodes {
            for (index, (command, run)) in commands.into_iter().enumerate() {
                let name = format!("verdicts-{label}-{index}");
                let args = format!("{command} --bin {node}");
                scope.spawn(move || check(&name, &args, run, label, *label == "PASS"));
            }
        }
    });

    // A missed limit fails a valid run, and too few successes make it invalid.
    let too_slow = "efficient --virtual --node-count 5 --rate 5 --time-limit 3 --bin hubcast \
                    --within-ms 5000";
    check("verdicts-limit", too_slow, Some("latest"), "FAIL", true);
    let paused = "test -w broadcast --virtual --bin star --nemesis pause --availability total \
                  --time-limit 30 --node-count 3";
    check(
        "verdicts-availability",
        paused,
        Some("latest"),
        "FAIL",
        false,
    );
}

#[test]
fn a_story_without_expectations_gets_no_verdict_anywhere() {
    let dir = empty_dir("verdicts-none");
    let story = "nodes 2\n0 lose n1 n0\n0 broadcast n1 11";
    run_command(0, trace_story(&dir, story, "--bin flood"))
        .stdout
        .assert_lacks("FAIL");

    let json = read("verdicts-none/target/runs/trace/results.json");
    json.assert_contains_all(&[r#"{"valid":false,"#, r#""verdict":"FINISHED""#]);
}

#[test]
fn a_run_that_loses_values_meets_no_challenge() {
    let args =
        "efficient --virtual --bin flood --topology line --node-count 3 --time-limit 2 --loss 0.5";
    run(1, "verdicts-lost", args);
    let json = read("verdicts-lost/target/runs/efficient/results.json");
    json.assert_contains(r#""limits":{"3d":false,"3e":false}"#);
}
