//! Measures what each protocol mechanism contributes, by repeating the same runs on a copy of the
//! source with one mechanism disabled. `./run.sh ablation` measures them all, and `./run.sh
//! ablation slot` those with "slot" in their names. All of them take about half an hour.

mod metrics;
#[path = "../support/patch.rs"]
mod patch;
#[path = "../support/patched/mod.rs"]
mod patched;
mod runs;
mod table;

use std::path::Path;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Instant;

use hubcast::json::Json;
use patched::{Copy, MECHANISMS, Patch};
use runs::{Group, WITH_FAULTS, WITHOUT_FAULTS};
use table::{Cell, Row, format_table};

/// Each command runs with seeds 1 through this. Message counts and medians are averaged across
/// seeds; for maxima, the worst is shown.
const SEEDS: u64 = 3;

const TORTURE_RUNS: u32 = 150;

/// Measures one row using the copy's current source. The row is empty if the build fails.
fn measure_row(copy: &Copy) -> Vec<Cell> {
    let testbed = match copy.testbed() {
        Ok(testbed) => testbed,
        Err(reason) => {
            eprintln!("{reason}");
            return Vec::new();
        }
    };
    let mut cells: Vec<Cell> = WITHOUT_FAULTS
        .iter()
        .chain(WITH_FAULTS)
        .flat_map(|group| group.measure(copy, &testbed))
        .collect();
    let first_failure = copy.torture_test(&testbed, TORTURE_RUNS);
    let passed = match first_failure.unwrap_or_else(|error| panic!("{error}")) {
        Some(failure) => failure.run.map_or(0, |run| run - 1),
        None => TORTURE_RUNS,
    };
    cells.push(Cell {
        value: Some(f64::from(passed)),
        is_invalid: false,
    });
    cells
}

impl Group {
    /// Runs the command with each seed, and returns a cell per column.
    fn measure(&self, copy: &Copy, testbed: &Path) -> Vec<Cell> {
        let subcommand = self.args.split(' ').next().unwrap_or_default();
        let results = copy
            .dir
            .join(format!("target/runs/{subcommand}/results.json"));
        let mut values = vec![Vec::new(); self.columns.len()];
        let mut is_invalid = false;
        for seed in 1..=SEEDS {
            let _ = std::fs::remove_file(&results);
            let mut args: Vec<&str> = self.args.split(' ').collect();
            let seed = seed.to_string();
            args.splice(1..1, ["--bin", "hubcast", "--virtual", "--seed", &seed]);
            let output = copy.run_testbed(testbed, &args);
            output.unwrap_or_else(|error| panic!("{error}"));
            let text = std::fs::read(&results).unwrap_or_default();
            let json = Json::parse(&text).unwrap_or(Json::Null);
            is_invalid |= json.get("valid") != Some(&Json::Bool(true));
            if json.get("aborted") == Some(&Json::Bool(true)) {
                continue;
            }
            for (values, column) in values.iter_mut().zip(self.columns) {
                values.extend(column.read(&json));
            }
        }
        values
            .iter()
            .zip(self.columns)
            .map(|(values, column)| Cell {
                value: column.combine(values),
                is_invalid,
            })
            .collect()
    }
}

#[test]
#[ignore = "takes half an hour: ./run.sh ablation"]
fn measure_the_runs_without_each_mechanism() {
    let patches = patched::selected(MECHANISMS.iter(), |patch| patch);
    let patches: Vec<Option<&Patch>> = std::iter::once(None).chain(patches.map(Some)).collect();
    let (next, started) = (AtomicUsize::new(0), Instant::now());
    // Two copies work in parallel, because builds and runs are both mostly single-threaded.
    let work = |copy: Copy| {
        let mut rows = Vec::new();
        while let index = next.fetch_add(1, Ordering::Relaxed)
            && let Some(patch) = patches.get(index)
        {
            let (name, cells) = match patch {
                Some(patch) => (patch.name, copy.with(patch, measure_row)),
                None => ("nothing", measure_row(&copy)),
            };
            rows.push((index, (name, cells)));
            let (done, seconds) = (index + 1, started.elapsed().as_secs());
            eprintln!("{done} of {} after {seconds} s: {name}", patches.len());
        }
        rows
    };
    let mut rows: Vec<(usize, Row)> = std::thread::scope(|scope| {
        let copies = ["ablation/0", "ablation/1"].map(Copy::new);
        let workers = copies.map(|copy| scope.spawn(|| work(copy)));
        workers
            .into_iter()
            .flat_map(|worker| worker.join().unwrap())
            .collect()
    });
    rows.sort_by_key(|(index, _)| *index);
    let rows: Vec<Row> = rows.into_iter().map(|(_, row)| row).collect();
    let second_table_start = WITHOUT_FAULTS.iter().map(|group| group.columns.len()).sum();
    println!("{}", format_table(WITHOUT_FAULTS, "", 0, &rows));
    println!(
        "{}",
        format_table(WITH_FAULTS, "  runs", second_table_start, &rows)
    );
    println!("msgs: messages per operation. back, max: median and maximum recovery, in ms.");
    println!("hub, ring: the slowest value while the hub is away. inf: some never arrive.");
    println!("runs: of the torture test, up to {TORTURE_RUNS}. =: within 2 % of the first row.");
    println!("!: a value was lost or late, unlike in the first row. -: no result.");
}
