//! Compares what both pages say with the recording, on random runs and stories.

mod playground;
mod report;

use crate::page::Page;
use crate::test_size::{full_or_reduced, seeds};

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn the_pages_say_only_what_the_recording_shows() {
    let page = &mut Page::start();
    let mut coverage = report::Coverage::new();
    for seed in seeds(full_or_reduced("200", "46")) {
        println!("\nSEEDS={seed}-{} ./run.sh test-long statements", seed + 1);
        report::check(page, seed, &mut coverage);
        playground::check(page, seed);
    }

    // A range of the user's own may be too short to reach every kind of statement.
    if std::env::var_os("SEEDS").is_none() {
        coverage.check(page);
    }
}
