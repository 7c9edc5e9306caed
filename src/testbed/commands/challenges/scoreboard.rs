//! The scoreboard: a row for each challenge, then the warnings and the reasons of all failures, and
//! the verdict.

use std::fmt::Write;

use super::Challenges;
use super::list::Challenge;
use crate::nodes::{Failure, signals};
use crate::run::caller;
use crate::run::options::{DEFAULT_SEED, Options};
use crate::run::result::RunResult;
use crate::show::report::Layout;

/// Runs the chosen challenges, and prints the scoreboard with `print`, row after row. `run` carries
/// out one run. Returns whether all challenges have passed.
///
/// # Errors
///
/// [`Failure`] if the testbed receives a signal. It ends all further challenges, too.
pub fn run(
    challenges: &Challenges,
    run: impl Fn(&Options) -> Result<RunResult, Failure>,
    mut print: impl FnMut(&str),
) -> Result<bool, Failure> {
    print(&row(
        "challenge",
        ["workload", "nodes", "rate"],
        ["verdict", "messages/op", "median", "maximum"],
    ));
    let (mut passed, mut failed, mut left_out) = (0, Vec::new(), 0);
    let mut reasons = String::new();
    for challenge in challenges.chosen() {
        let (id, setup) = (challenge.id, challenge.setup());
        if challenges.is_program_missing(id) {
            left_out += 1;
            print(&row(id, setup, ["left out", "-", "-", "-"]));
            continue;
        }
        let options = challenge.options(challenges);
        match options.and_then(|options| run(&options)) {
            Ok(result) => {
                print(&result_row(challenge, &result));
                if let Some(reason) = result.why_not_judged() {
                    let _ = writeln!(reasons, "{id}: latency not judged: {reason}");
                }
                if result.passes() {
                    passed += 1;
                    for warning in result.warnings() {
                        let _ = writeln!(reasons, "{id}: warning: {warning}");
                    }
                    continue;
                }
                failed.push(id);
                let verdict = result.verdict_text(Layout {
                    is_verbose: false,
                    ..Layout::FILE
                });
                for line in verdict.lines().filter(|line| !line.is_empty()) {
                    let _ = writeln!(reasons, "{id}: {line}");
                }
            }
            Err(failure) => {
                if let Some(number) = signals::signal_received() {
                    return Err(Failure::new(format!(
                        "interrupted by signal {number} in challenge {id}"
                    )));
                }
                failed.push(id);
                print(&row(id, setup, ["FAIL", "-", "-", "-"]));
                let _ = writeln!(reasons, "{id}: {failure}");
            }
        }
    }
    print("median and maximum: for broadcast of the stable latency, for the others of the\n");
    print("latency of the first kind of operation\n");
    if left_out > 0 {
        print("left out: the folder has no program with the name of the challenge\n");
    }
    print(&format!("\n{reasons}"));
    let has_passed = failed.is_empty() && passed > 0;
    let verdict = if has_passed { "PASS" } else { "FAIL" };
    let all = passed + failed.len();
    print(&format!("{verdict}: {passed} of {all} passed"));
    print(&match left_out {
        0 => "\n".into(),
        count => format!(", {count} left out\n"),
    });
    if !failed.is_empty() {
        print(&format!(
            "to repeat those that failed: {}\n",
            repeat_command(challenges, &failed)
        ));
    }
    Ok(has_passed)
}

/// The command that runs only the challenges with these ids again, with the same settings.
fn repeat_command(challenges: &Challenges, ids: &[&str]) -> String {
    let mut text = format!("./run.sh challenges --only {}", ids.join(","));
    text += &challenges.run_options();
    if challenges.seed != DEFAULT_SEED {
        text += &format!(" --seed {}", challenges.seed);
    }
    if let Some(bin) = &challenges.bin {
        text += &format!(" --bin {}", caller::quote(&bin.display().to_string()));
    }
    caller::adapt_text(&text)
}

/// The row of a challenge whose run has a result.
fn result_row(challenge: &Challenge, result: &RunResult) -> String {
    let latency = match (result.shown_latency(), result.client_latency()) {
        // The figures are the machine's, not the node's.
        _ if result.why_not_judged().is_some() => ["", "not judged"].map(String::from),
        (Some([_, median, _, _, maximum]), _) if challenge.is_broadcast() => {
            [median, maximum].map(|time| format!("{time} ms"))
        }
        (None, _) if challenge.is_broadcast() => ["-", "-"].map(String::from),
        (_, Some(latency)) => latency.map(|time| format!("{:.1} ms", time.as_secs_f64() * 1e3)),
        (_, None) => ["-", "-"].map(String::from),
    };
    let [median, maximum] = &latency;
    let messages = result.messages_per_op;
    let messages = messages.map_or("-".into(), |count| format!("{count:.2}"));
    let cells = [result.pass_or_fail(), &messages, median, maximum];
    row(challenge.id, challenge.setup(), cells)
}

fn row(id: &str, [workload, nodes, rate]: [&str; 3], cells: [&str; 4]) -> String {
    let [verdict, messages, median, maximum] = cells;
    format!(
        "{id:<10}{workload:<16}{nodes:>6}{rate:>6}  {verdict:<8}{messages:>12}{median:>10}{maximum:>10}\n"
    )
}
