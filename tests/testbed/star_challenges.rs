//! The star on the challenges that it is meant to solve. Its other tests are in `tests/star/`.

use crate::*;

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn star_solves_challenges_3a_to_3e() {
    let args = "challenges --only 3a,3b,3c,3d,3e --virtual --bin star";
    let stdout = run(0, "star-challenges", args).stdout;
    stdout.assert_contains("\nPASS: 5 of 5 passed");

    let args = "challenges --only 1 --virtual --bin star";
    let stdout = run(1, "star-challenges", args).stdout;
    stdout.assert_contains_all(&["error code=10", "FAIL: 0 of 1 passed"]);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn star_loses_no_values_to_partitions_or_packet_loss() {
    for args in ["partition", "efficient --loss 0.05"] {
        for seed in 1..=3 {
            let args = format!("{args} --virtual --bin star --seed {seed}");
            let stdout = run(0, "star-faults", &args).stdout;
            stdout.assert_contains("\nPASS: no values lost");
            stdout.assert_lacks("never read");
        }
    }
}
