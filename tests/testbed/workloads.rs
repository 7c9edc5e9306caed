//! Workloads other than `broadcast`.

use crate::*;

#[test]
fn a_workload_uses_its_own_directory_and_spreads_out_clients() {
    let args = "workload echo --node-count 3 --concurrency 2n --time-limit 1 --quiet 0";
    let stdout = run(0, "echo", args).stdout;
    stdout.assert_starts_with("echo: 3 nodes running hubcast, ");
    stdout.assert_contains_all(&["PASS: every echo matched its request\n", " echoes, "]);
    let read = |name: &str| read(&format!("echo/target/runs/workload-echo/{name}"));
    read("results.json").assert_contains(r#""workload":"echo""#);
    let messages = read("messages.jsonl");
    messages.assert_contains_all(&[r#""src":"c0","dest":"n0""#, r#""src":"c5","dest":"n2""#]);
    messages.assert_lacks("topology");
}

/// Returns a node that replies to `generate` with this id, where `$id` expands to the request's
/// `msg_id`.
fn id_node(id: &str) -> String {
    let reply = format!(r#"*'"generate"'*) body="\"type\":\"generate_ok\",\"id\":{id}" ;;"#);
    shell_node(&format!("{reply}\n    *) continue ;;"))
}

#[test]
fn ids_from_another_program_are_valid_unless_duplicated() {
    let args = "workload unique-ids --node-count 1 --time-limit 1 --rate 20 --quiet 0";
    let stdout = run_script(0, "ids", &id_node("[$id]"), args).stdout;
    stdout.assert_contains(" generates, ");
    // With two clients, the node gets two requests however slow it is.
    let args = format!("{args} --concurrency 2n");
    let stdout = run_script(1, "same-id", &id_node("7"), &args).stdout;
    stdout.assert_contains(" generate_ok id=7\n");
    stdout.assert_contains("\nFAIL: n0 returned the id 7 twice");
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn every_workload_passes_with_partitions_kills_and_pauses() {
    for (workload, _) in hubcast::workload_name::Name::ALL {
        let args = format!(
            "workload {workload} --virtual --node-count 5 --nemesis partition,kill,pause \
             --nemesis-interval 1.5 --seed 2 --bin hubcast"
        );
        run(0, "every", &args);
        let path = format!("every/target/runs/workload-{workload}/results.json");
        read(&path).assert_contains(r#"{"fault":"kill","#);
    }
}

#[test]
fn a_late_reply_after_a_pause_silences_a_node_in_quirks_mode() {
    let report = |fault: &str, quirks: &str| {
        let args = format!(
            "workload broadcast --virtual --node-count 2 --time-limit 30 --rate 3 \
             --nemesis {fault} --nemesis-interval 6 --seed 1 --bin hubcast {quirks}"
        );
        output(testbed(&empty_dir("late"), &args))
            .stdout
            .unwrapped()
    };
    report("pause", "--quirks yes").assert_contains("'s output");
    for stdout in [report("pause", ""), report("kill", "--quirks yes")] {
        stdout.assert_contains("PASS");
        stdout.assert_lacks("'s output");
    }
}

#[test]
fn real_nodes_restart_from_their_journals_in_other_workloads() {
    let args = "workload g-set --node-count 3 --time-limit 3 --rate 30 --latency 10 --quiet 4 \
                --nemesis kill --nemesis-interval 0.4";
    let stdout = run(0, "killed-set", args).stdout;
    stdout.assert_contains("\nPASS: no values lost");
    assert!(!read("killed-set/target/runs/workload-g-set/node-files/data/n2.journal").is_empty());
}

#[test]
fn test_count_repeats_the_run_with_new_seeds_until_one_fails() {
    let args = "--virtual --time-limit 2 --test-count 3";
    let stdout = run(0, "test-count", &format!("test -w echo {args}")).stdout;
    for seed in 1..=3 {
        stdout.assert_contains(&format!("run {seed} of 3\necho: 5 nodes running hubcast, "));
        stdout.assert_contains(&format!(", seed {seed})\n"));
    }
    stdout.assert_count("\nPASS: ", 3);
    // This fails, because no value is sent and so none becomes stable.
    let args = format!("test -w broadcast --rate 0 {args} --bin hubcast");
    let stdout = run(1, "test-count", &args).stdout;
    stdout.assert_contains("run 1 of 3\n");
    stdout.assert_lacks("run 2 of 3\n");
}
