//! Journals left in the user's `--data-dir` by an earlier run.

use crate::*;

#[test]
fn a_run_on_old_journals_is_rejected_and_they_are_kept() {
    let dir = empty_dir("old-journals");
    let test = "test -w g-counter --node-count 1 --time-limit 1 --rate 30 --quiet 1";
    run_command(0, testbed(&dir, &format!("{test} -- --data-dir=d")));
    let journal = read("old-journals/d/n0.journal");

    let hubcast = quote(env!("CARGO_BIN_EXE_hubcast"));
    for args in [
        format!("{test} -- --data-dir=d"),
        format!("{test} -- --data-dir new --data-dir d"),
        format!("trace --bin {hubcast} -- --data-dir d"),
        format!("challenges 4 --bin {hubcast} -- --data-dir d"),
    ] {
        let screen = run_command(2, testbed(&dir, &args)).printed();
        screen.assert_contains("d holds journals from an earlier run");
        screen.assert_lacks("FAIL");
    }
    assert_eq!(read("old-journals/d/n0.journal"), journal);
}

#[test]
fn each_of_several_runs_gets_an_empty_directory() {
    let dir = empty_dir("journals-of-runs");
    let test = "test -w g-counter --node-count 1 --time-limit 1 --rate 30 --quiet 0 --test-count 2";
    run_command(0, testbed(&dir, &format!("{test} --data-dir d")));
    run_command(0, testbed(&dir, &format!("{test} -- --data-dir=d")));

    for run in 1..=4 {
        assert!(dir.join(format!("d/run-{run}/n0.journal")).exists());
    }
    assert!(!dir.join("d/n0.journal").exists());
}

#[test]
fn each_challenge_gets_an_empty_directory() {
    let dir = empty_dir("journals-of-challenges");
    let node = write_node("journals-of-challenges", r#"touch "$2/started""#);
    let args = format!("challenges 1 3a --bin {node} -- --data-dir d");
    run_command(1, testbed(&dir, &args));

    for run in 1..=2 {
        assert!(dir.join(format!("d/run-{run}/started")).exists());
    }
}

#[test]
fn a_wipe_keeps_the_old_journal_under_another_name() {
    let dir = empty_dir("stale-journal");
    let args = "test -w lin-kv --node-count 3 --concurrency 2n --time-limit 2 --rate 10 --quiet 1";
    // The testbed would reject a used directory, so a script hides it.
    let hubcast = quote(env!("CARGO_BIN_EXE_hubcast"));
    let script = format!(
        "exec {hubcast} --workload lin-kv --data-dir {}/$1",
        quote(&dir)
    );
    let node = write_node("stale-journal", &script);
    let run = |data_dir| output(testbed(&dir, &format!("{args} --bin {node} -- {data_dir}")));
    run("old");
    run("new");
    fs::copy(dir.join("old/n2.journal"), dir.join("new/n2.journal")).unwrap();
    run("new");
    let id = |path: &str| {
        let journal = fs::read_to_string(dir.join(path)).expect(path);
        journal.split("{\"cluster\":\"").nth(1).unwrap()[..12].to_owned()
    };
    let (old, new) = (id("old/n2.journal"), id("new/n0.journal"));
    assert_ne!(old, new);
    assert_eq!(id("new/n2.journal"), new);
    assert_eq!(id(&format!("new/n2.journal.{old}")), old);
}
