//! Operations that did not succeed: which errors, on which nodes, and during which partitions.

use std::collections::{BTreeMap, BTreeSet};

use hubcast::json::Json;

use super::Explanation;
use super::text::shorten;
use super::timeline::{Exchanges, Focus, Timeline};
use super::unanswered::Interference;
use crate::recording::reader::{Operation, Outcome, Recorded};
use crate::workloads::plural;
use crate::workloads::words::{list, seconds};

/// The item that stands for these operations in `trace`.
pub const ITEM: &str = "errors";

/// The most reasons that are spelled out.
const MAX_REASONS: usize = 3;

/// Why an operation did not succeed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Reason {
    Replaced,
    Interference(Interference),
    Timeout,
    Error(i64),
    Unusable,
}

/// Counts the unsuccessful operations by reason, with the first example of the most common one.
/// Returns `None` if all succeeded.
pub fn explain(run: &Recorded<'_>) -> Option<Explanation> {
    let mut groups: BTreeMap<Reason, Vec<&Operation<'_>>> = BTreeMap::new();
    for (index, operation) in run.operations.iter().enumerate() {
        if operation.outcome == Outcome::Ok || operation.ended.is_none() {
            continue;
        }
        let reason = match run.find_exchange(operation) {
            _ if run.replaced_clients.contains(&index) => Reason::Replaced,
            Some((_, Some(reply))) => {
                let code = reply.body.get("code").and_then(Json::as_int);
                code.map_or(Reason::Unusable, Reason::Error)
            }
            _ => run
                .find_interference(operation)
                .map_or(Reason::Timeout, Reason::Interference),
        };
        groups.entry(reason).or_default().push(operation);
    }
    let mut groups: Vec<_> = groups.into_iter().collect();
    groups.sort_by_key(|(_, operations)| std::cmp::Reverse(operations.len()));
    let mut facts: Vec<String> = (groups.iter().take(MAX_REASONS))
        .map(|(reason, operations)| describe(run, *reason, operations))
        .collect();
    let others: usize = groups
        .iter()
        .skip(MAX_REASONS)
        .map(|(_, all)| all.len())
        .sum();
    facts.extend((others > 0).then(|| format!("{others} more failed for other reasons.")));
    let (reason, operations) = groups.first()?;
    let first = operations[0];
    let Timeline {
        rows,
        facts: totals,
    } = match reason {
        Reason::Replaced => Timeline::default(),
        _ => {
            let focus = Focus {
                operations: vec![first],
                ..Focus::default()
            };
            Timeline::around(&Exchanges::new(run), &focus)
        }
    };
    let (nodes, conclusion) = (
        first.node.into_iter().collect(),
        (Some("did not succeed"), facts.join(" ")),
    );
    Some(Explanation {
        facts: totals,
        ..Explanation::new([ITEM, "unsuccessful operations"], rows, nodes, conclusion)
    })
}

/// One sentence about the operations that failed for the same reason.
fn describe(run: &Recorded<'_>, reason: Reason, operations: &[&Operation<'_>]) -> String {
    let what = match reason {
        Reason::Replaced => {
            return format!(
                "The testbed replaced {}, as Maelstrom does. Each replacement counts as an \
                 unsuccessful operation, whatever the nodes do.",
                plural(operations.len(), "client")
            );
        }
        Reason::Interference(Interference::Unread) => {
            "timed out after the testbed stopped reading the node".into()
        }
        Reason::Interference(Interference::Kill) => {
            "timed out because the testbed killed the node".into()
        }
        Reason::Interference(Interference::Pause) => {
            "timed out while the testbed had paused the node".into()
        }
        Reason::Interference(Interference::Stall) => {
            "timed out while the machine was starved of CPU".into()
        }
        Reason::Timeout => "timed out".into(),
        Reason::Unusable => "got an unusable reply".into(),
        Reason::Error(code) => {
            let reply = run
                .find_exchange(operations[0])
                .and_then(|(_, reply)| reply);
            let text = reply.and_then(|reply| reply.body.get("text")?.as_str());
            let text = text.map_or(String::new(), |text| format!(" (\"{}\")", shorten(text)));
            format!("got error {code}{text}")
        }
    };
    let kinds: BTreeSet<&str> = operations.iter().map(|each| each.kind.as_str()).collect();
    let nodes: BTreeSet<usize> = operations.iter().filter_map(|each| each.node).collect();
    let is_alike = |each: &&Operation<'_>| {
        kinds.contains(each.kind.as_str()) && each.node.is_some_and(|node| nodes.contains(&node))
    };
    format!(
        "{} of {} {} requests to {} {what}{}.",
        operations.len(),
        run.operations.iter().filter(is_alike).count(),
        list(&kinds),
        list(nodes.iter().map(|node| &run.nodes[*node])),
        describe_partitions(run, operations)
    )
}

/// Says how many of these operations overlapped a partition; empty if the run had none.
fn describe_partitions(run: &Recorded<'_>, operations: &[&Operation<'_>]) -> String {
    let during: Vec<usize> = (operations.iter())
        .filter_map(|operation| {
            let (begun, ended) = (operation.begun.time, operation.ended?.time);
            let mut partitions = run.partitions.iter();
            partitions
                .position(|each| each.start <= ended && each.end.is_none_or(|end| begun <= end))
        })
        .collect();
    let Some(first) = during.first().map(|index| run.partitions[*index]) else {
        let none = if run.partitions.is_empty() {
            ""
        } else {
            ", none during a partition"
        };
        return none.into();
    };
    let share = if during.len() == operations.len() {
        "all".into()
    } else {
        during.len().to_string()
    };
    let which = match during.iter().collect::<BTreeSet<_>>().len() {
        1 => "the partition".into(),
        count => format!("{count} partitions, the first"),
    };
    let end = first.end.map_or("the end".into(), seconds);
    format!(
        ", {share} during {which} from {} to {end}",
        seconds(first.start)
    )
}
