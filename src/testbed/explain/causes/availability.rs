//! Operations that did not succeed: which errors, on which nodes, and during which partitions.

use std::collections::{BTreeMap, BTreeSet};

use hubcast::json::Json;

use super::Explanation;
use super::timeline::{Exchanges, Focus};
use super::unanswered::{Reason, find_mismatched_operations};
use crate::recording::reader::{Completion, Operation, Recorded};
use crate::support::words::{list, plural, seconds, shorten_to};

/// The item name that selects these operations in `trace`.
pub const ITEM: &str = "errors";

/// The maximum number of reasons to describe individually.
const MAX_REASONS: usize = 3;

/// Counts the unsuccessful operations by reason, and shows an example of the most common. Returns
/// `None` if all succeeded.
pub fn explain(run: &Recorded<'_>) -> Option<Explanation> {
    let mut groups = group_by_reason(run);
    // Replacements are routine, so they only matter if they are the main reason.
    let main = groups.first()?.0;
    groups.retain(|(reason, _)| *reason != Reason::Replaced || main == Reason::Replaced);

    let (named, rest) = groups.split_at(groups.len().min(MAX_REASONS));
    let named = named.iter().map(|(why, all)| describe(run, *why, all));
    let mut facts: Vec<String> = named.collect();
    let others: usize = rest.iter().map(|(_, all)| all.len()).sum();
    if others > 0 {
        facts.push(format!("{others} more failed for other reasons."));
    }

    let (reason, operations) = groups.first()?;
    let first = operations[0];
    let evidence = match reason {
        Reason::Replaced => Explanation::default(),
        _ => Explanation::around(&Exchanges::new(run), &Focus::on(vec![first])),
    };
    Some(Explanation {
        item: ITEM.into(),
        title: "unsuccessful operations".into(),
        nodes: first.node.into_iter().collect(),
        failure: Some("did not succeed"),
        kind: reason.finding_kind(),
        is_hang: matches!(reason, Reason::Timeout | Reason::Stall),
        conclusion: facts.join(" "),
        ..evidence
    })
}

/// The operations that did not succeed, grouped by reason. As in a verdict, what slowness cannot
/// explain comes first. Then the largest group does.
fn group_by_reason<'a>(run: &'a Recorded<'a>) -> Vec<(Reason, Vec<&'a Operation<'a>>)> {
    let mut groups: BTreeMap<Reason, Vec<&Operation<'_>>> = BTreeMap::new();
    let replaced: BTreeSet<&usize> = run.replaced_clients.iter().collect();
    let mismatched = find_mismatched_operations(run);
    for (index, operation) in run.operations.iter().enumerate() {
        if operation.outcome == Completion::Ok {
            continue;
        }
        let reason = match run.find_exchange(operation) {
            _ if replaced.contains(&index) => Reason::Replaced,
            _ if operation.ended.is_none() => Reason::Pending,
            _ if mismatched.contains(&operation.begun) => Reason::Unusable,
            Some((_, Some(reply))) => {
                let code = reply.body.get("code").and_then(Json::as_int);
                code.map_or(Reason::Unusable, Reason::Error)
            }
            _ => run.find_interference(operation).unwrap_or(Reason::Timeout),
        };
        groups.entry(reason).or_default().push(operation);
    }

    let mut groups: Vec<_> = groups.into_iter().collect();
    groups.sort_by_key(|(reason, operations)| {
        (reason.finding_kind(), std::cmp::Reverse(operations.len()))
    });
    groups
}

/// Summarises, in one sentence, operations that failed for the same reason.
fn describe(run: &Recorded<'_>, reason: Reason, operations: &[&Operation<'_>]) -> String {
    let what = match reason {
        Reason::Replaced => {
            return format!(
                "The testbed replaced {}, as Maelstrom does. Each replacement counts as an \
                 unsuccessful operation, whatever the nodes do.",
                plural(operations.len(), "client")
            );
        }
        Reason::Unread => "timed out after the testbed stopped reading the node",
        Reason::Kill => "timed out because the testbed killed the node",
        Reason::Pause => "timed out while the testbed had paused the node",
        Reason::Stall => "timed out while the machine was starved of CPU",
        Reason::Timeout => "timed out",
        Reason::Pending => "had no reply yet when the recording ended",
        Reason::Unusable => "got an unusable reply",
        Reason::Error(code) => {
            let exchange = run.find_exchange(operations[0]);
            let text = exchange
                .and_then(|(_, reply)| reply?.body.get("text")?.as_str())
                .map_or(String::new(), |text| {
                    format!(" (\"{}\")", shorten_to(text, 60))
                });
            &format!("got error {code}{text}")
        }
    };
    let kinds: BTreeSet<&str> = operations.iter().map(|each| each.kind.as_str()).collect();
    let nodes: BTreeSet<usize> = operations.iter().filter_map(|each| each.node).collect();
    let is_similar = |each: &&Operation<'_>| {
        kinds.contains(each.kind.as_str()) && each.node.is_some_and(|node| nodes.contains(&node))
    };
    let total = run.operations.iter().filter(is_similar).count();
    let partitions = if operations.len() < total {
        describe_partitions(run, operations)
    } else {
        String::new()
    };
    let (count, kinds, nodes) = (operations.len(), list(&kinds), run.names(&nodes));
    format!("{count} of {total} {kinds} requests to {nodes} {what}{partitions}.")
}

/// Whether a partition was in place at any time during an operation.
fn overlaps_partition(run: &Recorded<'_>, operation: &Operation<'_>) -> bool {
    let (begun, ended) = (operation.begun, operation.ended.unwrap_or(operation.begun));
    run.partitions
        .iter()
        .any(|each| each.start <= ended.time && each.end.is_none_or(|end| begun.time <= end))
}

/// Says how many of these operations began during a partition, unless some failed without one.
/// Empty if the run had none.
fn describe_partitions(run: &Recorded<'_>, operations: &[&Operation<'_>]) -> String {
    if run.partitions.is_empty() {
        return String::new();
    }
    let during: Vec<usize> = operations
        .iter()
        .filter_map(|operation| {
            let begun = operation.begun.time;
            run.partitions
                .iter()
                .position(|each| each.start <= begun && each.end.is_none_or(|end| begun <= end))
        })
        .collect();
    let Some(first) = during.first().map(|index| run.partitions[*index]) else {
        return ", none sent during a partition".into();
    };

    let healthy = operations
        .iter()
        .filter(|each| !overlaps_partition(run, each))
        .count();
    if healthy > 0 {
        return format!(", {healthy} of them while no link was cut");
    }

    let share = if during.len() == operations.len() {
        "all".into()
    } else {
        during.len().to_string()
    };
    let which = match during.iter().collect::<BTreeSet<_>>().len() {
        1 => "the partition".into(),
        count => format!("{count} partitions, the first"),
    };
    let start = seconds(first.start);
    let end = first.end.map_or("the end".into(), seconds);
    format!(", {share} sent during {which} from {start} to {end}")
}
