//! Judges the end of a [story](crate::story) that has the line `expect all`.

use std::collections::BTreeSet;

use hubcast::json::Json;
use hubcast::workload::Name;

use super::kafka;
use super::replay::replay;
use crate::recording::reader::{Operation, Outcome, Recorded};
use crate::story::{Action, Story};
use crate::workloads::transactions::Consistency;
use crate::workloads::words::{list, plural};

/// The most findings about nodes that a verdict spells out.
const MAX_CLAUSES: usize = 2;

/// What was wrong with a story's run, and what it left untested.
#[derive(Clone, Debug, Default)]
pub struct Findings {
    /// The reasons to fail, one clause each.
    pub problems: Vec<String>,
    /// Limits on what the run shows, such as a fault that had no effect, one clause each.
    pub warnings: Vec<String>,
}

/// Checks `expect all`, given the findings of the workload's checker. The story passes if no
/// problems are returned.
pub fn judge(story: &Story, run: &Recorded<'_>, checked: Findings) -> Findings {
    let Findings {
        mut problems,
        mut warnings,
    } = checked;
    let values: BTreeSet<i64> = story.values().collect();
    if story.is_log() && values.len() < story.values().count() {
        problems.clear();
        warnings.push("offsets were not checked, because the story sends a message twice".into());
    }
    let is_write =
        |action: &Action| action.asked_node().is_some() && !matches!(action, Action::Read(_));
    let actions = story.actions.iter();
    let writes = actions.filter(|(_, action)| is_write(action)).count();
    // The requests that warm up a cluster have other values.
    let is_from_story = |operation: &&Operation<'_>| {
        let has_value = |field| {
            let value = operation.request.get(field).and_then(Json::as_int);
            value.is_some_and(|value| values.contains(&value))
        };
        operation.kind == "add" || has_value("value") || has_value("msg")
    };
    let own = run.operations.iter().filter(is_from_story);
    let acknowledged = own.filter(|each| each.outcome == Outcome::Ok).count();
    let missing = find_missing(run);
    if writes == 0 {
        problems =
            vec!["the story has no broadcast, send or add, so there is nothing to check".into()];
    } else if acknowledged == 0 {
        // The checker's first problem has the reason.
        problems.truncate(1);
        problems.insert(0, "nothing was acknowledged".into());
    } else if (0..run.nodes.len()).all(|node| is_down(run, node)) {
        problems = vec!["no node is running at the end, so there is nothing to check".into()];
    } else if !missing.is_empty() {
        // Except for a log, the checker would only say the same in more words.
        if !story.is_log() {
            problems.clear();
        }
        problems.insert(0, missing.join("; "));
    }
    if (1..writes).contains(&acknowledged) {
        warnings.push(format!(
            "only {acknowledged} of {} {} acknowledged; the nodes may lose the rest",
            plural(writes, "write"),
            if acknowledged == 1 { "was" } else { "were" }
        ));
    }
    Findings { problems, warnings }
}

fn is_down(run: &Recorded<'_>, node: usize) -> bool {
    run.outages[node].iter().any(|outage| outage.end.is_none())
}

/// What is wrong with a node's final read.
#[derive(PartialEq)]
enum Defect {
    NoReply,
    WrongSum(i64),
    /// It lacks these items.
    Missing(Vec<i64>),
}

/// What the final reads of running nodes are missing, one clause each: "n4 is missing 11". Nodes with
/// the same defect share a clause.
pub fn find_missing(run: &Recorded<'_>) -> Vec<String> {
    let sums = replay(run, Consistency::default()).sums;
    let ranges = sums.as_ref().map_or(&[][..], |sums| &sums.ranges);
    let mut groups: Vec<(Defect, Vec<usize>)> = Vec::new();
    for node in (0..run.nodes.len()).filter(|node| !is_down(run, *node)) {
        let Some(defect) = find_defect(run, node, ranges) else {
            continue;
        };
        match groups.iter_mut().find(|(other, _)| *other == defect) {
            Some((_, nodes)) => nodes.push(node),
            None => groups.push((defect, vec![node])),
        }
    }
    let right = sums.as_ref().map_or(0, |sums| sums.acknowledged);
    let describe = |(defect, nodes): &(Defect, Vec<usize>)| match defect {
        Defect::NoReply if nodes.len() == 1 => {
            format!("{} did not reply to its final read", run.names(nodes))
        }
        Defect::NoReply => format!("{} did not reply to their final reads", run.names(nodes)),
        Defect::WrongSum(sum) => format!("{} returned {sum} instead of {right}", run.names(nodes)),
        Defect::Missing(items) => format!(
            "{} missing {}",
            run.subject(nodes, ["is", "are"]),
            list(items)
        ),
    };
    let mut clauses: Vec<String> = groups.iter().take(MAX_CLAUSES).map(describe).collect();
    let others = groups.iter().skip(MAX_CLAUSES);
    let others: usize = others.map(|(_, nodes)| nodes.len()).sum();
    if others > 0 {
        clauses.push(format!("{} also failed", plural(others, "other node")));
    }
    clauses
}

/// Checks a node's final read. `sums` are the ranges of the values that a counter may have.
fn find_defect(run: &Recorded<'_>, node: usize, sums: &[(i64, i64)]) -> Option<Defect> {
    let lacks = |kind: &str, field: &str, is_shown: &dyn Fn(i64) -> bool| {
        let missing: Vec<i64> = (run.operations.iter())
            .filter(|each| each.kind == kind && each.outcome == Outcome::Ok)
            .filter_map(|each| each.request.get(field)?.as_int())
            .filter(|item| !is_shown(*item))
            .collect();
        (!missing.is_empty()).then_some(Defect::Missing(missing))
    };
    // Only the final read counts: an earlier one does not show what the node has kept.
    let last = run.operations.iter().rfind(|each| each.node == Some(node));
    let answered = last.filter(|each| each.outcome == Outcome::Ok);
    match run.workload() {
        Some(Name::GCounter) => {
            match answered.and_then(|each| each.answer.get("value")?.as_int()) {
                Some(sum) if sums.iter().any(|&(low, high)| (low..=high).contains(&sum)) => None,
                Some(sum) => Some(Defect::WrongSum(sum)),
                None => Some(Defect::NoReply),
            }
        }
        Some(Name::Kafka) => match find_final_polls(run, node) {
            shown if shown.is_empty() && answered.is_none() => Some(Defect::NoReply),
            shown => lacks("send", "msg", &|message| shown.contains(&message)),
        },
        _ => match answered.and_then(|read| read.shown.as_ref()) {
            Some(shown) => lacks("broadcast", "value", &|value| shown.contains(value)),
            None => Some(Defect::NoReply),
        },
    }
}

/// The messages in a node's final polls. These begin at the first message again, after a crash of the
/// client.
fn find_final_polls(run: &Recorded<'_>, node: usize) -> Vec<i64> {
    let mut shown = Vec::new();
    let is_own = |each: &&Operation<'_>| each.client % run.nodes.len() == node;
    for operation in run.operations.iter().filter(is_own) {
        match operation.kind.as_str() {
            "crash" => shown.clear(),
            "poll" => shown.extend(read_messages(operation)),
            _ => {}
        }
    }
    shown
}

/// The messages in the answer to a poll.
fn read_messages(poll: &Operation<'_>) -> Vec<i64> {
    let entries = kafka::read_entries(poll).into_values().flatten();
    entries.map(|(_, message)| message).collect()
}

/// What a read shows, as the end of a sentence: "the sum 3". `None` if the operation is no successful
/// read.
pub fn describe_read(read: &Operation<'_>) -> Option<String> {
    let (values, noun) = match read.kind.as_str() {
        "read" => {
            if let Some(sum) = read.answer.get("value").and_then(Json::as_int) {
                return Some(format!("the sum {sum}"));
            }
            let mut values = read.shown.as_ref()?.values();
            values.dedup();
            (values, "value")
        }
        "poll" if read.answer.get("msgs").is_some() => (read_messages(read), "message"),
        _ => return None,
    };
    if values.is_empty() {
        return Some(format!("no {noun}"));
    }
    let values: Vec<String> = values.iter().map(i64::to_string).collect();
    Some(values.join(" "))
}
