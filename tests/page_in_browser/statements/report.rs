//! Makes a random run, and lets `report.js` check its report.

use std::fs;
use std::path::Path;

use hubcast::workload::Name;

use crate::page::{DIR, Page};
use crate::processes::{installed, quote, root};
use crate::random::Random;

/// The checks go before this line of the report's script, where they can call its functions.
const END_OF_SCRIPT: &str = "window.hubcast = {";

pub fn check(page: &mut Page, seed: u64) {
    let command = draw_command(seed);
    let dir = Path::new(DIR).join(format!("statements-{seed}"));
    fs::create_dir_all(&dir).unwrap();
    let output = installed(&dir, &command).output().unwrap();
    assert_ne!(output.status.code(), Some(2), "{command}: {output:?}");

    let read = |name| fs::read_to_string(dir.join("store/latest").join(name)).unwrap();
    let [messages, history] =
        ["messages.jsonl", "history.jsonl"].map(|it| read(it).replace('\n', ","));
    let checks = format!("{{\n{}\n}}\n{END_OF_SCRIPT}", include_str!("report.js"));
    let copy = dir.join("report.html");
    fs::write(&copy, read("report.html").replace(END_OF_SCRIPT, &checks)).unwrap();

    page.navigate(&format!("file://{}", copy.display()));
    page.eval("until(() => document.readyState === 'complete')");
    page.check_none(
        &command,
        &format!("findFalseStatements([{messages}], [{history}])"),
    );
    page.check_console();
}

/// The nodes and workloads take turns, so that a few seeds cover them all.
fn draw_command(seed: u64) -> String {
    // One node uses a service. It needs the real clock, so its turn comes rarely.
    if seed % 40 == 7 {
        let node = quote(root().join("src/lesson/programs/13-log.py"));
        return format!(
            "test -w kafka --node-count 2 --time-limit 2 --rate 30 --quiet 0 --seed {seed} --bin {node}"
        );
    }

    let turn = seed as usize / 2;
    let subject = match seed % 2 {
        0 => Name::ALL[turn % Name::ALL.len()].0,
        _ => [
            "broadcast --bin star",
            "broadcast",
            "broadcast --bin star",
            "broadcast --bin flood",
            "broadcast",
        ][turn % 5],
    };

    let random = &mut Random::new(seed);
    let choices: [&[&str]; 6] = [
        &["--node-count 2", "--node-count 3", "--node-count 5"],
        &[
            "--latency 0",
            "--latency 100",
            "--latency 250",
            "--latency 50 --latency-dist exponential",
        ],
        &["", "", "--loss 0.2", "--duplicate 0.2"],
        &[
            "",
            "--nemesis partition",
            "--nemesis kill",
            "--nemesis partition,kill,pause",
        ],
        &["--nemesis-interval 1", "--nemesis-interval 3"],
        &["--quirks yes", "--quirks no"],
    ];
    // Some nodes may have no client, where the workload allows that.
    let clients = if seed % 4 == 3 { "2" } else { "2n" };
    let options = choices.map(|it| random.pick(it)).join(" ");
    format!(
        "test -w {subject} --virtual --time-limit 8 --rate 15 --concurrency {clients} --seed {seed} {options}"
    )
}
