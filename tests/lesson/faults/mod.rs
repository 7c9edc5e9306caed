//! Runs the lesson's Python programs under seeded faults. `table.py` lists them.

/// CI runs this at the lowest priority.
mod cpu_bound {
    use std::process::Command;

    use crate::pages::root;
    use crate::processes::{output, require};

    #[test]
    #[ignore = "simulates thousands of runs: ./run.sh lesson"]
    fn python_programs_keep_their_promises_under_seeded_faults() {
        if !require("python3") {
            return;
        }

        let mut python = Command::new("python3");
        python.args(["-B", "tests/lesson/faults/check.py"]);
        let exited = output(python.current_dir(root())).with_status(0);
        print!("{}", exited.stdout);
    }
}
