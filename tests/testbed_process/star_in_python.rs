//! The star in Python, on the real clock. The programs of the lesson have tests of their own.

use crate::processes::{empty_folder, require, testbed, write_program};
use crate::run_command;

#[test]
fn the_star_in_python_loses_no_value_while_the_network_is_cut() {
    if require("python3", "the test of star.py") {
        let folder = empty_folder("star-python");
        write_program(&folder.join("star.py"), include_str!("../../src/star.py"));
        let args = "test -w broadcast --node-count 4 --rate 20 --time-limit 4 --latency 10 \
                    --nemesis partition --nemesis-interval 1 --bin ./star.py";
        let (stdout, _) = run_command(0, testbed(&folder, args));
        assert!(stdout.contains("\nPASS: no values lost"), "{stdout}");
        assert!(stdout.contains(" dropped"), "nothing was cut: {stdout}");
    }
}
