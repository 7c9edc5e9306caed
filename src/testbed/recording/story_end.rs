//! Finds what is amiss at the end of a recorded [story](crate::story).
//!
//! A story's *writes* are broadcasts, additions to a counter, or messages sent to a `kafka` log.
//! When it ends, a client reads from each node once more: that is the node's
//! [final read](crate::workloads).

use std::collections::{BTreeMap, BTreeSet};

use hubcast::json::Json;
use hubcast::time::Instant;

use super::body_text::{Keep, shorten_json};
use super::event::read_pair;
use super::reader::{Completion, Message, Operation, Recorded};
use super::replay::replay;
use crate::story::{KEY, Subject};
use crate::support::words::{duration, list, plural};
use crate::workloads::transactions::Consistency;
use crate::world::network::Timing;

/// The maximum number of per-node findings to list in a verdict.
const MAX_CLAUSES: usize = 2;

/// What is wrong with a node's final read.
#[derive(PartialEq)]
enum Defect {
    /// It did not succeed, for [this reason](describe_failure).
    Failed(String),
    WrongSum(i64),
    /// These items are missing.
    Missing(Vec<i64>),
}

/// Describes each running node's final read that failed, has a wrong sum or lacks values: "n4 is
/// missing 11". Nodes with the same defect share a clause, and after [`MAX_CLAUSES`] clauses the
/// remaining nodes are only counted. The result is empty if all the reads are correct.
pub fn find_missing(run: &Recorded<'_>) -> Vec<String> {
    // For a counter, rerun the checker to learn which sums are valid, and what the acknowledged
    // increments add up to. Other workloads have no `sums`, and use neither result.
    let sums = replay(run, Consistency::default()).sums;
    let ranges = sums.as_ref().map_or(&[][..], |sums| &sums.ranges);
    let expected = sums.as_ref().map_or(0, |sums| sums.acknowledged);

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

    let (described, rest) = groups.split_at(groups.len().min(MAX_CLAUSES));
    let mut clauses: Vec<String> = described
        .iter()
        .map(|(defect, nodes)| describe_defect(run, defect, nodes, expected))
        .collect();
    let others: usize = rest.iter().map(|(_, nodes)| nodes.len()).sum();
    if others > 0 {
        clauses.push(format!("{} also failed", plural(others, "other node")));
    }
    clauses
}

/// Whether any final read got an incomplete or wrong reply, as opposed to no reply.
pub fn has_wrong_read(run: &Recorded<'_>) -> bool {
    let sums = replay(run, Consistency::default()).sums;
    let ranges = sums.as_ref().map_or(&[][..], |sums| &sums.ranges);
    (0..run.nodes.len())
        .filter_map(|node| find_defect(run, node, ranges))
        .any(|defect| !matches!(defect, Defect::Failed(_)))
}

/// Whether the node has been killed, and not restarted.
pub fn is_down(run: &Recorded<'_>, node: usize) -> bool {
    run.outages[node].iter().any(|outage| outage.end.is_none())
}

/// The clause for a defect that these `nodes` share. `expected` is a counter's acknowledged sum.
fn describe_defect(run: &Recorded<'_>, defect: &Defect, nodes: &[usize], expected: i64) -> String {
    let names = run.names(nodes);
    match defect {
        Defect::Failed(why) => format!("the final read of {names} {why}"),
        Defect::WrongSum(sum) => format!("{names} returned {sum} instead of {expected}"),
        Defect::Missing(items) => {
            let nodes_are = run.subject(nodes, ["is", "are"]);
            format!("{nodes_are} missing {}", list(items))
        }
    }
}

/// Checks a node's final read. `sums` are the ranges of valid counter values.
fn find_defect(run: &Recorded<'_>, node: usize, sums: &[(i64, i64)]) -> Option<Defect> {
    let subject = run.workload().and_then(Subject::of);
    if subject == Some(Subject::Log) {
        return find_defect_in_log(run, node);
    }

    // Only the final read counts: the node may have lost data since an earlier one.
    let last = run.operations.iter().rfind(|each| each.node == Some(node));
    let succeeded = last.filter(|each| each.outcome == Completion::Ok);
    let failed = || Some(Defect::Failed(describe_failure(run, last)));

    if subject == Some(Subject::Counter) {
        let Some(sum) = succeeded.and_then(|read| read.answer.get("value")?.as_int()) else {
            return failed();
        };
        let is_valid = sums.iter().any(|&(low, high)| (low..=high).contains(&sum));
        return (!is_valid).then_some(Defect::WrongSum(sum));
    }

    let Some(shown) = succeeded.and_then(|read| read.shown.as_ref()) else {
        return failed();
    };
    let mut missing = list_acknowledged(run, "broadcast", "value");
    missing.retain(|value| !shown.contains(*value));
    (!missing.is_empty()).then_some(Defect::Missing(missing))
}

/// Checks that a node's final polls returned every acknowledged message.
fn find_defect_in_log(run: &Recorded<'_>, node: usize) -> Option<Defect> {
    let (shown, failed_poll) = find_final_polls(run, node);
    let mut missing = list_acknowledged(run, "send", "msg");
    missing.retain(|message| !shown.contains(message));

    // A failed poll does no harm if the other polls returned the whole log.
    let has_whole_log = missing.is_empty() && !shown.is_empty();
    if failed_poll.is_some() && !has_whole_log {
        return Some(Defect::Failed(describe_failure(run, failed_poll)));
    }
    (!missing.is_empty()).then_some(Defect::Missing(missing))
}

/// The numbers in this `field` of the successful requests of this `kind`.
fn list_acknowledged(run: &Recorded<'_>, kind: &str, field: &str) -> Vec<i64> {
    let mut seen = BTreeSet::new();
    run.successes(kind)
        .filter_map(|each| each.request.get(field)?.as_int())
        .filter(|item| seen.insert(*item))
        .collect()
}

/// Says what became of an unsuccessful operation: "got no reply", or "got the reply {...}".
pub fn describe_failure(run: &Recorded<'_>, operation: Option<&Operation<'_>>) -> String {
    let Some((_, Some(reply))) = operation.and_then(|it| run.find_exchange(it)) else {
        return "got no reply".into();
    };
    format!("got the reply {}", quote_reply(reply))
}

/// A reply's body, shortened and without its IDs.
pub fn quote_reply(reply: &Message<'_>) -> String {
    let fields = reply.body.as_object().unwrap_or_default().iter();
    let fields = fields.filter(|(name, _)| !["in_reply_to", "msg_id"].contains(&&**name));
    let body = Json::Object(fields.cloned().collect());
    shorten_json(&body, Keep::default())
}

/// The messages in a node's final polls, and the first of those polls that failed. After a client
/// crash, polling restarts from the first message.
fn find_final_polls<'a>(
    run: &'a Recorded<'a>,
    node: usize,
) -> (Vec<i64>, Option<&'a Operation<'a>>) {
    let (mut shown, mut failure) = (Vec::new(), None);
    let is_own = |each: &&Operation<'_>| each.client % run.nodes.len() == node;
    for operation in run.operations.iter().filter(is_own) {
        match operation.kind.as_str() {
            "crash" => (shown, failure) = (Vec::new(), None),
            "poll" => {
                shown.extend(read_messages(operation));
                failure = failure.or((operation.outcome != Completion::Ok).then_some(operation));
            }
            _ => {}
        }
    }
    (shown, failure)
}

/// The messages that a poll returned.
pub fn read_messages(poll: &Operation<'_>) -> Vec<i64> {
    read_entries(poll)
        .into_values()
        .flatten()
        .map(|(_, message)| message)
        .collect()
}

/// The offsets and messages that a poll returned, by key.
pub fn read_entries<'a>(poll: &'a Operation<'_>) -> BTreeMap<&'a str, Vec<(i64, i64)>> {
    poll.answer
        .get("msgs")
        .and_then(Json::as_object)
        .unwrap_or_default()
        .iter()
        .map(|(key, entries)| {
            let entries = entries.as_array().unwrap_or_default().iter();
            (&**key, entries.filter_map(read_pair).collect())
        })
        .collect()
}

/// Describes the first case where a node failed to list a commit acknowledged by another node.
pub fn find_stale_commit(run: &Recorded<'_>) -> Option<String> {
    let (offset, [commit, list]) = find_missed_commit(run, |a, b| a != b)?;
    let (node, other) = (&run.nodes[list.node?], &run.nodes[commit.node?]);
    let delay = duration(list.begun.time - commit.begun.time);
    Some(format!(
        "{node} did not list offset {offset} as committed {delay} after {other} was given it"
    ))
}

/// Finds the first `list_committed_offsets` in a story that misses an earlier commit.
/// `are_compared` selects which pairs of nodes to check. Returns the offset, the commit and the
/// list.
pub fn find_missed_commit<'a>(
    run: &'a Recorded<'a>,
    are_compared: impl Fn(Option<usize>, Option<usize>) -> bool,
) -> Option<(i64, [&'a Operation<'a>; 2])> {
    let commits: Vec<_> = run
        .successes("commit_offsets")
        .filter_map(|commit| {
            let offset = commit.request.get("offsets")?.get(KEY)?.as_int()?;
            Some((offset, commit))
        })
        .collect();

    run.successes("list_committed_offsets").find_map(|list| {
        // An offset that does not fit in an `i64` is an invented commit, not a missed one.
        let listed = match list.answer.get("listed")?.get(KEY) {
            Some(offset) => Some(offset.as_int()?),
            None => None,
        };
        commits.iter().rev().find_map(|&(offset, commit)| {
            let is_missed = commit.ended < Some(list.begun) && listed < Some(offset);
            (is_missed && are_compared(commit.node, list.node)).then_some((offset, [commit, list]))
        })
    })
}

/// A story's first request that timed out before any fault could excuse that. Reads come last,
/// because `torture` allows them to time out.
pub fn find_hang<'a>(run: &'a Recorded<'a>) -> Option<&'a Operation<'a>> {
    // Compare times, because a timeout's mark orders it only among the messages.
    let excuse = find_first_excuse(run);
    let is_excused = |expiry: Instant| excuse.is_some_and(|at| at < expiry);

    run.timeouts()
        .filter(|it| it.ended.is_some_and(|end| !is_excused(end.time)))
        .min_by_key(|it| it.kind == "read")
}

/// The time of the first fault that may have kept a node waiting: a kill, or the sending of a message
/// that was dropped or delayed. A copy cannot have, even if it was dropped.
fn find_first_excuse(run: &Recorded<'_>) -> Option<Instant> {
    let is_withheld = |message: &&Message<'_>| {
        message.passages().iter().any(|it| match it.timing {
            Timing::OnTime => it.dropped().is_some(),
            Timing::Late(_) => true,
            Timing::Copy(_) => false,
        })
    };
    let withheld = run.messages.iter().filter(is_withheld).map(|it| it.sent);
    let kills = run.outages.iter().flatten().map(|outage| outage.start);
    withheld.chain(kills).map(|at| at.time).min()
}
