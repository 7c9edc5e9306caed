//! A correct node passes every workload under random options, with the faults that it survives.

use std::path::Path;

use hubcast::workload_name::Name;

use crate::processes::testbed;
use crate::random::Random;
use crate::search::added;
use crate::search::recording::Recording;
use crate::search::traces::{Claim, find_false_claim};

/// A problem that a correct node may have: the parts that the command must contain, and a part of
/// the problem. Do not add one to make a seed pass; find out whose bug it is.
type Exception = (&'static [&'static str], &'static str);

/// Exceptions for a run that proves too little, as when a fault lasts for the whole load. A longer
/// run must not need them.
const TOO_LITTLE: &[Exception] = &[
    (&["--nemesis"], "was sent, so nothing was checked"),
    (&["--nemesis"], "no value became stable"),
    (
        &["--nemesis"],
        "no message was both acknowledged and polled",
    ),
    (&["--nemesis"], "no transaction depends on another"),
    (&["--nemesis"], "none returned another transaction's write"),
    // A short run can end before the nemesis gets to a kill, which a strict run requires.
    (&["kill", "--strict"], "no node was killed"),
];

/// The types of request that a workload's checker cannot do without.
const ESSENTIAL: [&str; 9] = [
    "add",
    "broadcast",
    "echo",
    "generate",
    "poll",
    "read",
    "send",
    "txn",
    "write",
];

/// Draws the arguments of a run.
pub fn draw(seed: u64) -> String {
    let mut random = Random::new(seed);
    let is_star = random.chance(15);
    let (workload, _) = random.pick(&Name::ALL);
    let (workload, node) = if is_star {
        ("broadcast", "star")
    } else {
        (workload, "hubcast")
    };

    // `workload` adds our rules on plainly wrong data and on nodes that hang.
    let command = ["test", "workload"][seed as usize % 2];
    let mut args = format!(
        "{command} -w {workload} --bin {node} --virtual --seed {seed} --node-count {} --rate {} \
         --time-limit {} --latency {}",
        random.pick(&[1, 2, 3, 3, 5, 5, 7]),
        random.pick(&[5, 10, 20]),
        random.pick(&[5, 10, 20]),
        random.pick(&[0, 10, 100, 100, 300]),
    );

    // A kill can take the only star that has a value. Two workloads survive it without a journal.
    let is_volatile = ["echo", "unique-ids"].contains(&workload) && random.chance(60);
    let mut faults = vec!["partition", "pause"];
    faults.retain(|_| random.chance(40));
    if is_volatile || !is_star && random.chance(40) {
        faults.push("kill");
    }
    if !faults.is_empty() {
        let interval = random.pick(&["0.3", "1", "3", "10"]);
        args += &format!(
            " --nemesis {} --nemesis-interval {interval}",
            faults.join(",")
        );
    }
    if is_volatile {
        args += " --volatile";
    }

    let spread = random.pick(&["--latency-dist uniform", "--latency-dist exponential"]);
    for option in [
        spread,
        "--loss 0.05",
        "--duplicate 0.2",
        "--concurrency 4n",
        "--strict",
    ] {
        if random.chance(25) {
            args += &format!(" {option}");
        }
    }
    args
}

/// Runs the testbed in `dir` with the arguments from [`draw`]. The error says what is wrong.
pub fn check(dir: &Path, args: &str) -> Result<(), String> {
    let run = record(dir, args)?;
    let lacks_successes = lacks_successes(&run, args);
    let is_right = |problem: &&str| {
        is_among(TOO_LITTLE, args, problem) || (lacks_successes && problem.contains(" succeeded, "))
    };
    if let Some(problem) = run.problems().find(|it| !is_right(it)) {
        return Err(format!("a correct node fails: {problem}"));
    }
    if run.has_passed() {
        return Ok(());
    }

    // A node that has stopped replying also proves too little, but more time does not help it.
    // Faults must be rare enough for a correct node to recover between them.
    let longer = "--time-limit 300 --nemesis-interval 10";
    match record(dir, &format!("{args} {longer}"))?.problems().next() {
        Some(problem) => Err(format!("a correct node fails with {longer}: {problem}")),
        None => Ok(()),
    }
}

/// Whether the manual fails a run for its few successes: faults left under a tenth of an
/// [`ESSENTIAL`] type, or `test` applies Maelstrom's rule that some `cas` must succeed.
fn lacks_successes(run: &Recording, args: &str) -> bool {
    let is_below = |kind: &str, share: f64| {
        let mut requests = run.operations(&[kind]);
        requests.retain(|it| kind == "poll" || it.invoke.get("final").is_none());
        let successes = requests.iter().filter(|it| it.ok.is_some()).count();
        !requests.is_empty()
            && (successes == 0 || (successes as f64) < share * requests.len() as f64)
    };
    (args.contains("--nemesis") && ESSENTIAL.iter().any(|kind| is_below(kind, 0.1)))
        || (args.starts_with("test") && is_below("cas", 0.0))
}

/// Runs the testbed, and checks all that does not depend on the verdict.
fn record(dir: &Path, args: &str) -> Result<Recording, String> {
    let workload = args.split(' ').nth(2).unwrap();
    let command = args.split(' ').next().unwrap();
    let run = Recording::of(&mut testbed(dir, args), &format!("{command}-{workload}"))?;
    if !run.has_one_verdict() {
        return Err("the screen, the exit code and results.json disagree".into());
    }
    if ["broadcast", "g-set"].contains(&workload)
        && let Some(Claim { value, rule, .. }) = find_false_claim(dir, &run)
    {
        return Err(format!("`trace {value}` breaks the rule that {rule}"));
    }
    if let Some(rule) = added::find_broken_rule(&run) {
        return Err(format!("the run breaks the rule that {rule}"));
    }
    Ok(run)
}

fn is_among(exceptions: &[Exception], args: &str, problem: &str) -> bool {
    exceptions
        .iter()
        .any(|(options, part)| options.iter().all(|it| args.contains(it)) && problem.contains(part))
}

#[test]
fn heavy_loss_does_not_decide_the_final_reads() {
    let dir = crate::processes::empty_dir("final-reads-under-loss");
    for seed in 1..=6 {
        let run = "test -w lin-kv --virtual --node-count 3 --rate 10 --time-limit 10 --latency 100";
        assert_eq!(
            check(&dir, &format!("{run} --loss 0.2 --seed {seed}")),
            Ok(())
        );
    }
}

#[test]
fn a_final_read_may_find_that_an_unwritten_key_does_not_exist() {
    let args = "test -w lin-kv --bin hubcast --virtual --seed 270576 --node-count 2 --rate 20 \
                --time-limit 5 --latency 300 --nemesis partition --loss 0.05";
    let dir = crate::processes::empty_dir("unwritten-key");
    let run = record(&dir, args).unwrap();
    let problems = Vec::from_iter(run.problems());

    let has = |part| problems.iter().any(|it| it.contains(part));
    assert!(has("no cas succeeded"), "{problems:?}");
    assert!(!has("final read"), "{problems:?}");
}
