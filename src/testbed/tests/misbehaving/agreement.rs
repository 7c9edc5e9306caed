//! Checks a failed run's output: the timeline backs up the headline, and the verdict is in view.

use super::{Bug, Case, Fail, run_nodes};
use crate::commands::challenges::tests::show_as_challenge;
use crate::explain::ExplainedRun;
use crate::explain::causes::Cause;
use crate::run::options::Job;

/// A number that follows one of these words must appear in a timeline message.
const NOUNS: [&str; 7] = [
    "offset", "offsets", "message", "messages", "key", "returned", "value",
];

/// Checks each cause that has a timeline.
pub fn check_headline(result: &ExplainedRun) {
    for cause in &result.causes {
        let Some(timeline) = cause.timeline.as_ref().filter(|it| !it.rows.is_empty()) else {
            continue;
        };
        let missing = find_unsupported(cause, &timeline.text(usize::MAX));
        let text = timeline.text(200);
        assert!(
            missing.is_empty(),
            "the timeline should show {missing:?}, which the cause names: {cause}\n{text}"
        );
        let rows = timeline.rows.iter().map(|row| &row.words);
        let mut before_stale = rows.clone().take_while(|row| !row.contains("(stale: "));
        let has_write =
            before_stale.any(|row| row.contains("seq-kv  write") || row.contains("seq-kv  cas"));
        assert!(
            has_write || !text.contains("(stale: "),
            "the timeline should show the write that a stale read missed:\n{text}"
        );
        if let Some(sums) = &result.verdict.sums {
            check_increments(&timeline.facts, sums.acknowledged);
            let total = format!("add up to {}", sums.acknowledged);
            assert_eq!(
                cause.why.contains("add up to"),
                cause.why.contains(&total),
                "the cause should quote the checker's sum: {cause}"
            );
        }
    }
}

/// Checks that the increments listed for a counter add up to the checker's total.
fn check_increments(facts: &[String], total: i64) {
    let is_complete_list = |fact: &&String| fact.starts_with("Sum of") && !fact.contains("...");
    for fact in facts.iter().filter(is_complete_list) {
        let sums = fact.split(['=', ',', '.']).flat_map(str::parse::<i64>);
        assert_eq!(sums.sum::<i64>(), total, "wrong total in: {fact}");
    }
}

/// Finds the times, nodes and numbers that a cause mentions but its timeline omits.
fn find_unsupported(cause: &Cause, timeline: &str) -> Vec<String> {
    let split = |text: &str| -> Vec<String> {
        text.split(|c: char| !c.is_alphanumeric() && !".-".contains(c))
            .map(|word| word.trim_matches('.').to_owned())
            .filter(|word| !word.is_empty())
            .collect()
    };
    let (claim, shown) = (split(&cause.why), split(timeline));
    let is_number = |word: &str| word.parse::<f64>().is_ok();
    // The trace for a set element omits message bodies, and an error summary shows just one
    // example.
    let (has_bodies, is_summary) = (timeline.contains(" -> "), cause.item == "errors");
    let is_named = |at: usize| {
        let (word, before) = (&claim[at], at.checked_sub(1).map(|at| claim[at].as_str()));
        let is_node = word.strip_prefix(['n', 'c']).is_some_and(is_number);
        let is_time = before == Some("at") && claim.get(at + 1).is_some_and(|unit| unit == "s");
        let is_content = has_bodies && before.is_some_and(|noun| NOUNS.contains(&noun));
        is_node && !is_summary || is_number(word) && (is_time || is_content)
    };
    (0..claim.len())
        .filter(|&at| is_named(at))
        .map(|at| claim[at].clone())
        .filter(|word| !shown.contains(word))
        .collect()
}

/// Checks that each failure, run as a challenge, is short and ends with its verdict.
pub fn check_screens(cases: &'static [Case]) {
    for case in cases {
        let Bug::Program(start) = case.bug else {
            continue;
        };
        for run in case.runs.iter().filter(|run| run.verdict == Fail) {
            let mut options = run.options(1);
            options.job = Job::Challenge("5b");
            show_as_challenge("5b", &run_nodes(&options, start));
        }
    }
}
