//! Compares hubcast with the star in four situations: when does the full node pay off?
//!
//! The minimalist node `star.rs` is nearly as good in a healthy network. The full node is for all
//! others. `./run.sh efficient --virtual --verbose` prints this table.

use std::path::Path;

use super::series::{efficient, measure};
use crate::nodes::Failure;
use crate::nodes::program::Program;
use crate::recording::cleanup;
use crate::run::options::{Job, Options};
use crate::run::result::RunResult;
use crate::world::nemesis::Tool;

/// The latency target in the second row. Unit: milliseconds.
const LONG_TARGET: u64 = 1700;

/// The time of the load in a run with faults, which is enough for two of them. Unit: seconds.
const FAULTS_TIME: u64 = 5;

/// Returns the table for the results of hubcast's own verbose virtual run; `None` after any other run, or
/// with other settings. The files of the runs go to `folder`, which is deleted at the end.
///
/// # Errors
///
/// [`Failure`] if a run or its files fail.
pub fn table(result: &RunResult, folder: &Path) -> Result<Option<String>, Failure> {
    let options = &result.options;
    if !options.verbose || options.job != Job::Efficient || options.typed != ["--virtual"] {
        return Ok(None);
    }
    let seed = options.seed;
    let run = |options: Options| measure(&Options { seed, ..options }, folder);
    let run_star = |options: Options| {
        let bin = Some(Program::built_in_star());
        run(Options { bin, ..options })
    };
    let both = |options: Options| Ok::<_, Failure>([run_star(options.clone())?, run(options)?]);
    let star = run_star(efficient(""))?;
    let cuts = both(with_faults(Tool::Partition, "majority"))?;
    let kills = both(with_faults(Tool::Kill, "one"))?;
    let patient = run(efficient(&format!("--within-ms {LONG_TARGET}")))?;

    cleanup::delete(folder, &[]);

    let messages = |result: &RunResult| match result.messages_per_op {
        Some(messages) => format!("{messages:.2}"),
        None => "-".into(),
    };
    let recovery = |result: &RunResult| match result.median_recovery() {
        Some(time) => format!("{} ms", time.as_millis()),
        None => "-".into(),
    };
    let lost = |result: &RunResult| result.verdict.lost.len().to_string();
    let heading = ["star".into(), "hubcast".into()];
    let long_target = format!("messages per op, {LONG_TARGET} ms latency target");
    let (cuts, kills) = (cuts.each_ref().map(recovery), kills.each_ref().map(lost));
    let rows = [
        ("hubcast compared with the minimal node", heading),
        ("messages per op", [messages(&star), messages(result)]),
        // The star always waits for the same time.
        (&long_target, [messages(&star), messages(&patient)]),
        ("median recovery from a majority partition", cuts),
        ("values lost in two kills (no journals)", kills),
    ];
    let rows = rows.map(|(name, [star, own])| format!("{name:<47}{star:>11}{own:>11}\n"));
    Ok(Some(rows.concat()))
}

/// A short run with faults of this kind.
fn with_faults(tool: Tool, kind: &'static str) -> Options {
    let job = match tool {
        Tool::Partition => Job::Partition,
        Tool::Kill | Tool::Pause => Job::Crash,
    };
    Options {
        virtual_time: true,
        nemesis: vec![tool],
        nemesis_kind: Some(kind),
        time_limit: std::time::Duration::from_secs(FAULTS_TIME),
        // The star has no journal, so hubcast gets none either.
        volatile: tool == Tool::Kill,
        ..Options::new(job)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::in_scratch_folder;

    fn table_of(options: &Options) -> Option<String> {
        in_scratch_folder(|folder| {
            let result = measure(options, folder).expect("a run");
            table(&result, &folder.join("comparison")).expect("a table")
        })
    }

    #[test]
    #[ignore = "slow: ./run.sh test-long"]
    fn the_full_node_pays_off_with_a_longer_promise_after_a_cut_and_after_kills() {
        let typed = vec!["--virtual".into()];
        let table = table_of(&Options {
            typed,
            verbose: true,
            ..efficient("")
        })
        .expect("a table");
        let rows = table.lines().skip(1).map(|row| {
            let cells = row[47..].split_whitespace();
            let numbers: Vec<f64> = cells.filter_map(|cell| cell.parse().ok()).collect();
            (row, numbers)
        });
        let rows: Vec<_> = rows.collect();
        assert_eq!(rows.len(), 4, "{table}");
        for (row, numbers) in rows {
            assert!(numbers[1] < numbers[0], "{row}");
        }
    }

    #[test]
    fn other_settings_have_no_such_table() {
        let typed = ["--virtual", "--rate", "1"].map(String::from).into();
        assert_eq!(
            table_of(&Options {
                typed,
                verbose: true,
                rate: 1.0,
                ..efficient("")
            }),
            None
        );
    }
}
