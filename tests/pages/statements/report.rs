//! Makes a random run, and lets `report.js` check its report.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use hubcast::workload_name::Name;

use crate::page::{DIR, Page};
use crate::processes::{installed, quote, root, write_script};
use crate::random::Random;

const CHECKS: &str = concat!(
    include_str!("report_recording.js"),
    include_str!("report_messages.js"),
    include_str!("report_links.js"),
    include_str!("report_values.js"),
    include_str!("report_moments.js"),
    include_str!("report_restarts.js"),
    include_str!("report_diagram.js"),
    include_str!("report_charts.js"),
    include_str!("report_results.js"),
    include_str!("report.js"),
);

/// The checks go before this line of the report's script, where they can call its functions.
const END_OF_SCRIPT: &str = "window.hubcast = {";

/// For each kind of statement, the number of runs in which it was checked.
pub struct Coverage(BTreeMap<String, usize>);

impl Coverage {
    /// The kinds are the first arguments of `expect` and `wordIf` in the checks.
    pub fn new() -> Coverage {
        let calls = ["expect(", "wordIf("].map(|name| CHECKS.split(name).skip(1));
        let kinds = calls.into_iter().flatten().map(|arguments| {
            let kind = arguments.split('\'').nth(1);
            kind.expect("a kind should be in single quotes").to_owned()
        });
        Coverage(kinds.map(|kind| (kind, 0)).collect())
    }

    pub fn check(&self, page: &mut Page) {
        for (kind, runs) in &self.0 {
            page.record(
                &format!("runs that check {kind}"),
                *runs > 0,
                &runs.to_string(),
            );
        }
    }
}

pub fn check(page: &mut Page, seed: u64, coverage: &mut Coverage) {
    let dir = Path::new(DIR).join(format!("statements-{seed}"));
    fs::create_dir_all(&dir).unwrap();
    let command = format!("test {} --seed {seed}", draw_options(seed, &dir));
    let output = installed(&dir, &command).output().unwrap();
    assert_ne!(output.status.code(), Some(2), "{command}: {output:?}");

    let read = |name| fs::read_to_string(dir.join("store/latest").join(name)).unwrap();
    let [messages, history] =
        ["messages.jsonl", "history.jsonl"].map(|it| read(it).replace('\n', ","));
    let files = format!("[{messages}], [{history}], {}", read("results.json"));
    let checks = format!("{{\n{CHECKS}\n}}\n{END_OF_SCRIPT}");
    let copy = dir.join("report.html");
    fs::write(&copy, read("report.html").replace(END_OF_SCRIPT, &checks)).unwrap();

    page.visit(&format!("file://{}", copy.display()));
    page.check_none(&command, &format!("findFalseStatements({files})"));
    page.check_console();

    for kind in page.eval("checkedKinds()").as_array().unwrap() {
        *coverage.0.get_mut(kind.as_str().unwrap()).unwrap() += 1;
    }
}

/// The real clock and a long recording take seconds, so their turns come rarely.
fn draw_options(seed: u64, dir: &Path) -> String {
    let run_briefly = |options, path| {
        let node = quote(root().join(path));
        format!("-w {options} --node-count 2 --time-limit 1 --quiet 0 --bin {node}")
    };
    match seed % 46 {
        7 => run_briefly("kafka --rate 60", "src/lesson/programs/13-log.py"),
        40..43 => run_briefly(
            "lin-kv --rate 150 --latency 1",
            "tests/pages/statements/stale_store.py",
        ),
        17 | 43 | 44 => prepare_crash(dir, env!("CARGO_BIN_EXE_flood")),
        27 => prepare_crash(dir, env!("CARGO_BIN_EXE_star")),
        37 => TOO_LONG.to_owned(),
        45 => format!("{KILLED} --bin {}", quote(root().join(DISK_NODE))),
        _ => draw_virtual_options(seed),
    }
}

/// A user's node that survives kills, and a short run with some.
const DISK_NODE: &str = "tests/pages/statements/disk_node.py";
const KILLED: &str = "-w broadcast --node-count 3 --rate 40 --time-limit 3 --quiet 0 \
    --nemesis kill --nemesis-interval 0.5";

/// A run whose report is truncated, with faults and lost values on both sides of the cut.
const TOO_LONG: &str = "-w broadcast --bin flood --topology total --virtual --node-count 25 \
    --latency 100 --rate 26 --time-limit 14 --nemesis partition --nemesis-interval 1";

/// Writes a script whose node exits after 50 lines, and returns the options of a run with it.
fn prepare_crash(dir: &Path, node: &str) -> String {
    let path = dir.join(Path::new(node).file_name().unwrap());
    let lines = r#"for _ in $(seq 50); do read -r line && printf '%s\n' "$line"; done"#;
    write_script(&path, &format!("{lines} | {}", quote(node)));

    let options = "-w broadcast --node-count 3 --rate 60 --latency 30";
    format!("{options} --bin {}", quote(path))
}

/// The faults that take turns. Long ones fill the queue of a node that is down or paused.
const FAULTS: [&str; 7] = [
    "--nemesis partition --nemesis-interval 6",
    "--nemesis kill --nemesis-interval 1",
    "--nemesis pause --nemesis-interval 6 --loss 0.1",
    "--nemesis kill,pause --nemesis-interval 6",
    "--nemesis partition --nemesis-kind one-way --nemesis-interval 2",
    "--loss 0.2 --duplicate 0.2",
    "--nemesis partition,kill,pause --nemesis-interval 2",
];

/// Only a run on the network of challenge 3d is compared with its limits.
const LIMITED: &str = "--virtual --node-count 25 --latency 100 --rate 30 --time-limit 2";

/// Nodes and faults take turns, so that a few seeds reach every kind of statement.
fn draw_virtual_options(seed: u64) -> String {
    let random = &mut Random::new(seed);
    let turn = seed as usize / 4;
    let fault = FAULTS[turn % FAULTS.len()];
    let (workload, node, fault) = match (seed % 4, turn % 10) {
        // `broadcast` has the other turns, and only `lin-kv` often replies with errors.
        (0, 0) => ("lin-kv", "hubcast", fault),
        (0, _) => (
            Name::ALL[turn % Name::ALL.len()].0,
            "hubcast",
            random.pick(&FAULTS),
        ),
        (1, _) => ("broadcast", "star", fault),
        (2, 1..=3) => ("broadcast", "flood --topology total", fault),
        (2, 4) => return format!("-w broadcast --bin hubcast {LIMITED}"),
        (2, 5 | 6) => return format!("-w broadcast --bin flood --topology line {LIMITED}"),
        (2, 8) => {
            return format!("-w broadcast --bin hubcast --hubs 5 --within-ms 1200 {LIMITED}");
        }
        (2, 9) => (
            "broadcast",
            "star",
            "--nemesis kill --nemesis-kind hub --nemesis-interval 1",
        ),
        // The report has the full node's batches only in a run without faults.
        (2, _) => (random.pick(&["broadcast", "g-set"]), "hubcast", ""),
        (3, 3) => ("broadcast", "hubcast --volatile", fault),
        _ => ("broadcast", "hubcast", fault),
    };

    let has_several_hubs = seed % 4 == 3 && turn % 3 == 1;
    let nodes = random.pick(&["2", "3", "5", "5"]);
    let nodes = if has_several_hubs {
        "7 --hubs 3"
    } else {
        nodes
    };
    let latency = random.pick(&["0", "100", "250", "50 --latency-dist exponential"]);
    let quirks = random.pick(&["yes", "no"]);
    // Some nodes may have no client, where the workload allows that.
    let clients = if seed % 8 == 3 { "2" } else { "2n" };
    format!(
        "-w {workload} --bin {node} --virtual --time-limit 10 --rate 15 --node-count {nodes} \
         --latency {latency} --quirks {quirks} --concurrency {clients} {fault}"
    )
}
