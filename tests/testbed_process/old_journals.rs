//! Journals left in the user's `--data-dir` by an earlier run.

use crate::*;

const WARNING: &str = "d holds journals from an earlier run";

#[test]
fn warns_about_old_journals_before_a_run_and_after_a_failure() {
    let dir = empty_dir("old-journals");
    // With this seed, the first request is an add. A slow node may get no other.
    let args = "test -w g-counter --node-count 1 --time-limit 1 --rate 30 --quiet 1 --test-count 2 \
                --seed 2 -- --data-dir=d";
    let stdout = output(testbed(&dir, args)).stdout;
    stdout.assert_contains("run 2 of 2");
    let (first, second) = stdout.split_once("run 2 of 2").unwrap();
    second.assert_contains("FAIL");
    let (before, after) = second.split_once("messages per operation").unwrap();
    first.assert_lacks(WARNING);
    before.assert_contains(WARNING);
    after.assert_contains(WARNING);
    read("old-journals/target/runs/test-g-counter/report.html").assert_contains(WARNING);
    assert!(dir.join("d/n0.journal").exists());
}

#[test]
fn a_wipe_keeps_the_old_journal_under_another_name() {
    let dir = empty_dir("stale-journal");
    let args = "test -w lin-kv --node-count 3 --concurrency 2n --time-limit 2 --rate 10 --quiet 1";
    let run = |data_dir| output(testbed(&dir, &format!("{args} -- --data-dir {data_dir}")));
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
