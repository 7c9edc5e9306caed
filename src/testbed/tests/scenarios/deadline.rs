//! `lin-kv` gives up on a request just before its client does. On a slow but healthy network, it
//! must not give up on one that the client would still have accepted.

use super::run_without_loss;
use crate::cli::run_options;

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn the_lin_kv_deadline_preserves_availability_on_a_slow_network() {
    // Each bound was measured with a node that always waits 4.5 s. A failed `cas` counts as a
    // failure.
    for (network, seed, bound) in [
        ("--latency 300 --latency-dist exponential", 1, 0.54),
        ("--latency 600", 2, 0.31),
    ] {
        let line = format!(
            "workload lin-kv --virtual --node-count 5 --time-limit 30 --rate 10 --seed {seed} \
             {network}"
        );
        let availability = run_without_loss(&run_options(&line)).availability.unwrap();
        assert!(
            availability >= bound,
            "expected an availability of at least {bound}, got {availability} from `{line}`"
        );
    }
}
