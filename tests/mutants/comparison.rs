//! Compares a mutant with the original. Some mutants have a command that shows their effect;
//! `./run.sh mutants` runs it on both versions and prints the lines that differ.

use crate::patched::{self, Copy, Patch};

/// A mutant's name, and a command that shows its effect, without `./run.sh`. A name that starts
/// with `flood:` or `star:` changes that simpler node instead of hubcast.
pub const DEMOS: &[(&str, &str)] = &[
    (
        "flood: values go back to their sender",
        "efficient --virtual --bin flood --topology grid",
    ),
    (
        "nodes send values back to their sender",
        "efficient --virtual --bin hubcast -- --within-ms 0",
    ),
    (
        "star: the hub does not collect values",
        "efficient --virtual --bin star",
    ),
    (
        "star: each value is sent once",
        "partition --virtual --bin star",
    ),
    (
        "star: a link never starts over",
        "crash --virtual --bin star",
    ),
    (
        "star: an ack does not wait for values",
        "efficient --virtual --bin star",
    ),
    (
        "nodes send values back to their sender",
        "trace tests/stories/one-value.story --bin hubcast",
    ),
    ("a batch does not wait", "efficient --virtual --bin hubcast"),
    ("acks are not delayed", "efficient --virtual --bin hubcast"),
    (
        "the delay of an ack counts as round trip",
        "efficient --virtual --bin hubcast --latency 10",
    ),
    (
        "the children ignore the timetable",
        "efficient --virtual --bin hubcast -- --within-ms 1700",
    ),
    (
        "a hole counts as received",
        "trace tests/stories/hole.story --bin hubcast",
    ),
    (
        "no retransmission",
        "trace tests/stories/timeout.story --bin hubcast",
    ),
    (
        "the recovery of a suspect triggers no probes",
        "partition --virtual --bin hubcast --seed 4",
    ),
    (
        "no backup hubs",
        "partition --virtual --bin hubcast --nemesis-kind hub --rate 40 --time-limit 20 --nemesis-interval 8 --seed 8",
    ),
    (
        "any message counts as the recovery of a suspect",
        "trace tests/stories/one-way.story --bin hubcast",
    ),
    (
        "a neighbour's new epoch is ignored",
        "trace tests/stories/restart-leaf.story --bin hubcast",
    ),
    (
        "a restarted node catches up with all nodes at once",
        "trace tests/stories/restart-hub.story --bin hubcast",
    ),
    (
        "replies are sent before the sync",
        "torture --bin hubcast --runs 200 --seed 1",
    ),
    (
        "a merge adds two counters instead of taking the maximum",
        "workload pn-counter --virtual --duplicate 0.1 --loss 0.1",
    ),
    (
        "the last arrival wins between writes of equal time",
        "workload txn-rw-register --virtual",
    ),
    (
        "a read is answered from the state of its node",
        "workload lin-kv --virtual --node-count 5 --latency 50",
    ),
    (
        "the timer runs although no answer is expected",
        "efficient --virtual --bin hubcast --quiet 60",
    ),
    (
        "the latency ends with the last read that shows the value",
        "efficient --virtual --bin hubcast --rate 1",
    ),
    (
        "an ack counts one item too many",
        "torture --bin hubcast --runs 200 --seed 1",
    ),
];

/// Returns the arguments that the lesson passes to `./run.sh mutants`. Each is a substring of a
/// mutant's name.
pub fn names_in_lesson() -> Vec<String> {
    let text: String = patched::files::list_visible(patched::root().join("src/lesson"))
        .into_iter()
        .filter(|path| path.is_file())
        .chain([patched::root().join("src/docs/mechanisms.md")])
        .map(|path| std::fs::read_to_string(path).unwrap())
        .collect();
    text.split("./run.sh mutants \"")
        .skip(1)
        .filter_map(|rest| rest.split('"').next())
        .filter(|name| *name != "...")
        .map(str::to_owned)
        .collect()
}

/// Prints how the mutant changes its commands' output: the original's lines on the left, the
/// mutant's on the right.
pub fn print_comparison(copy: &Copy, mutant: &Patch) {
    let commands: Vec<&str> = DEMOS
        .iter()
        .filter(|(name, _)| *name == mutant.name)
        .map(|(_, command)| *command)
        .collect();
    if commands.is_empty() {
        return;
    }
    let run_all = |copy: &Copy| -> Vec<String> {
        let stepper = copy.build(&["build", "--bin", "star-stepper"]);
        stepper.expect("the star should compile");
        let testbed = copy.testbed().expect("the testbed should compile");
        let run = |command: &&str| {
            let args = Vec::from_iter(command.split_whitespace());
            let output = copy.run_testbed(&testbed, &args);
            let output = output.unwrap_or_else(|error| panic!("{error}"));
            String::from_utf8_lossy_owned(output.stdout)
        };
        commands.iter().map(run).collect()
    };
    let (original, mutated) = (run_all(copy), copy.with(mutant, run_all));
    for (command, (original, mutated)) in commands.iter().zip(original.iter().zip(&mutated)) {
        print_differences(command, original, mutated);
    }
}

fn print_differences(command: &str, original: &str, mutated: &str) {
    let missing_from = |other: &str, text: &str| -> Vec<String> {
        text.lines()
            .filter(|&line| other.lines().all(|other_line| other_line != line))
            .map(str::to_owned)
            .collect()
    };
    let left = missing_from(mutated, original);
    let right = missing_from(original, mutated);
    let width = left
        .iter()
        .map(|line| line.chars().count() + 2)
        .max()
        .unwrap_or_default()
        .max(12);
    println!("./run.sh {command}\n{:<width$}with the mistake", "as it is");
    for index in 0..left.len().max(right.len()) {
        let [left, right] = [&left, &right].map(|lines| lines.get(index).map_or("", |line| line));
        println!("{left:<width$}{right}");
    }
    println!();
}
