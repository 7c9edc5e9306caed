//! Judges the end of a [story](crate::story) that has the line `expect all`.

use std::collections::BTreeSet;

use hubcast::json::Json;
use hubcast::workload::Name;

use super::kafka;
use super::replay::replay;
use crate::recording::reader::{Operation, Outcome, Recorded};
use crate::story::{Action, Story};
use crate::workloads::plural;
use crate::workloads::transactions::Consistency;
use crate::workloads::words::list;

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
    let writes = story
        .actions
        .iter()
        .filter(|(_, action)| is_write(action))
        .count();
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

/// What the final reads of running nodes are missing, one clause each: "n4 is missing 11". Nodes with
/// the same finding share a clause.
pub fn find_missing(run: &Recorded<'_>) -> Vec<String> {
    let sums = replay(run, Consistency::default()).sums;
    let confirmed = |kind: &str, field: &str| {
        let all = run.operations.iter();
        let own = all.filter(|each| each.kind == kind && each.outcome == Outcome::Ok);
        let items = own.filter_map(|each| each.request.get(field)?.as_int());
        items.collect::<Vec<i64>>()
    };
    let mut findings: Vec<([String; 2], Vec<&str>)> = Vec::new();
    let mut add = |name, [one, many]: [&str; 2], rest: &str| {
        let predicate = [one, many].map(|verb| format!("{verb} {rest}").trim_end().to_owned());
        match findings.iter_mut().find(|(other, _)| *other == predicate) {
            Some((_, names)) => names.push(name),
            None => findings.push((predicate, vec![name])),
        }
    };
    for (node, name) in run.nodes.iter().map(String::as_str).enumerate() {
        if is_down(run, node) {
            continue;
        }
        // Only the final read counts: an earlier one does not show what the node has kept.
        let last = run.operations.iter().rfind(|each| each.node == Some(node));
        let answered = last.filter(|each| each.outcome == Outcome::Ok);
        let missing = match run.workload() {
            Some(Name::GCounter) => {
                let read = answered.and_then(|each| each.answer.get("value")?.as_int());
                let is_possible = |sum: &i64| {
                    let mut ranges = sums.iter().flat_map(|sums| &sums.ranges);
                    ranges.any(|(first, last)| (*first..=*last).contains(sum))
                };
                if let Some(sum) = read.filter(|sum| !is_possible(sum)) {
                    let right = sums.as_ref().map_or(0, |sums| sums.acknowledged);
                    add(name, ["returned"; 2], &format!("{sum} instead of {right}"));
                }
                read.map(|_| Vec::new())
            }
            Some(Name::Kafka) => {
                let shown = find_final_polls(run, node);
                let messages = confirmed("send", "msg").into_iter();
                let missing: Vec<i64> = messages.filter(|each| !shown.contains(each)).collect();
                (answered.is_some() || !shown.is_empty()).then_some(missing)
            }
            _ => answered.and_then(|read| read.shown.as_ref()).map(|shown| {
                let values = confirmed("broadcast", "value").into_iter();
                values.filter(|value| !shown.contains(*value)).collect()
            }),
        };
        let Some(missing) = missing else {
            add(
                name,
                [
                    "did not reply to its final read",
                    "did not reply to their final reads",
                ],
                "",
            );
            continue;
        };
        if !missing.is_empty() {
            add(name, ["is missing", "are missing"], &list(missing));
        }
    }
    let describe = |([one, many], names): &([String; 2], Vec<&str>)| {
        format!(
            "{} {}",
            list(names),
            if names.len() == 1 { one } else { many }
        )
    };
    let mut clauses: Vec<String> = findings.iter().take(MAX_CLAUSES).map(describe).collect();
    let others = findings.iter().skip(MAX_CLAUSES);
    let others: usize = others.map(|(_, names)| names.len()).sum();
    if others > 0 {
        clauses.push(format!("{} also failed", plural(others, "other node")));
    }
    clauses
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
    let list = |values: Vec<i64>, what: &str| match values.is_empty() {
        true => format!("no {what}"),
        false => {
            let values: Vec<String> = values.iter().map(i64::to_string).collect();
            values.join(" ")
        }
    };
    let shown = match read.kind.as_str() {
        "read" => match read.answer.get("value").and_then(Json::as_int) {
            Some(sum) => format!("the sum {sum}"),
            None => {
                let mut values = read.shown.as_ref()?.values();
                values.dedup();
                list(values, "value")
            }
        },
        "poll" => {
            read.answer.get("msgs")?;
            list(read_messages(read), "message")
        }
        _ => return None,
    };
    Some(shown)
}
