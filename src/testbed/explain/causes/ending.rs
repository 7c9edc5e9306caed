//! Checks the end state of a [story](crate::sim::story) that says `expect all`.

use std::collections::BTreeSet;

use hubcast::json::Json;
use hubcast::time::Instant;
use hubcast::workload::Name;

use super::replay::replay;
use super::timeline::{Exchanges, Focus, shorten_json};
use super::witness::{kafka, successes};
use crate::recording::reader::{Completion, Operation, Recorded};
use crate::run::result::{Delays, Finding, Ranking, RunResult, Source};
use crate::sim::story::{KEY, Story};
use crate::support::words::{duration, join, list, plural, seconds, was_or_were};
use crate::workloads::transactions::Consistency;
use crate::workloads::{AnomalyKind, FindingKind};

/// The maximum number of per-node findings to list in a verdict.
const MAX_CLAUSES: usize = 2;

/// What was wrong with a story's run, and what it left untested.
#[derive(Clone, Debug, Default)]
pub struct Findings {
    pub problems: Vec<Finding>,
    /// Caveats, such as a fault that had no effect, one clause each.
    pub warnings: Vec<String>,
    pub delays: Delays,
}

impl Findings {
    /// The findings of the workload's checker and the engine. A story has no limits.
    pub fn of(result: &RunResult) -> Findings {
        let mut problems = result.findings();
        problems.retain(|problem| !problem.kind.is_limit());
        Findings {
            problems,
            warnings: result.verdict.warnings.clone(),
            delays: result.delays(),
        }
    }
}

/// Checks `expect all`, given the findings of the workload's checker. Returns the story's ranking
/// and its warnings.
pub fn check_ending(
    story: &Story,
    run: &Recorded<'_>,
    checked: Findings,
) -> (Ranking, Vec<String>) {
    let Findings {
        mut problems,
        mut warnings,
        delays,
    } = checked;

    let values: BTreeSet<i64> = story.values().collect();
    if story.is_log() && values.len() < story.values().count() {
        problems.retain(|problem| problem.source == Source::Warning);
        warnings.push("offsets were not checked, because the story sends a message twice".into());
    }

    let writes = story
        .actions
        .iter()
        .filter(|(_, action)| action.is_write())
        .count();
    let acknowledged = count_acknowledged(run, &values);
    let missing = find_missing(run);

    // A story must not pass just because there was nothing to lose.
    let unchecked = |text: &str| vec![Finding::new(FindingKind::Unchecked, text)];
    if writes == 0 {
        problems =
            unchecked("the story has no broadcast, send or add, so there is nothing to check");
    } else if acknowledged == 0 {
        lead_with_no_acknowledgement(&mut problems);
    } else if (0..run.nodes.len()).all(|node| is_down(run, node)) {
        problems = unchecked("no node is running at the end, so there is nothing to check");
    } else if !missing.is_empty() {
        lead_with_final_reads(story, &mut problems, missing.join("; "));
    } else if problems
        .iter()
        .all(|problem| problem.source == Source::Warning)
    {
        problems.extend(find_hang(run).map(|text| Finding::new(FindingKind::NoReply, text)));
    }

    warnings.extend(find_stale_commit(run));
    if (1..writes).contains(&acknowledged) {
        warnings.push(format!(
            "only {acknowledged} of {} {} acknowledged; the nodes may lose the rest",
            plural(writes, "write"),
            was_or_were(acknowledged)
        ));
    }

    let ranking = Ranking::new(problems, &delays);
    warnings.retain(|warning| {
        !ranking
            .findings
            .iter()
            .any(|it| it.finding.text == *warning)
    });
    (ranking, warnings)
}

/// Says that nothing was acknowledged, in front of the checker's first problem, which says why.
fn lead_with_no_acknowledgement(problems: &mut Vec<Finding>) {
    let mut lead = Finding::new(FindingKind::NoReply, "nothing was acknowledged");
    if let Some(why) = problems.first().filter(|it| it.source != Source::Warning) {
        lead.kind = why.kind.min(lead.kind);
        lead.text += &format!("; {}", why.text);
    }

    problems.retain(|problem| problem.source == Source::Warning);
    problems.insert(0, lead);
}

/// Adds `text`, which says what is wrong with the final reads, in place of the checker's problems
/// that would only repeat it.
fn lead_with_final_reads(story: &Story, problems: &mut Vec<Finding>, text: String) {
    let is_excess = |it: &Finding| matches!(it.source, Source::Rule { check, .. } if check.is_one_of(&[AnomalyKind::ExcessSum]));
    let kind = if problems.iter().any(is_excess) {
        FindingKind::WrongReply
    } else {
        FindingKind::MissingData
    };

    // A log's checker says more than which messages are missing.
    if !story.is_log() {
        problems.retain(|it| {
            let is_repeat =
                it.kind.is_absence() || it.kind == FindingKind::NoReplication || is_excess(it);
            it.source == Source::Warning || !is_repeat
        });
    }
    problems.insert(0, Finding::new(kind, text).with_time(Instant::ZERO));
}

/// How many of a story's writes succeeded. `values` are those that it broadcasts or sends.
fn count_acknowledged(run: &Recorded<'_>, values: &BTreeSet<i64>) -> usize {
    // Warm-up requests use different values.
    let is_from_story = |operation: &&Operation<'_>| {
        let has_value = |field| {
            let value = operation.request.get(field).and_then(Json::as_int);
            value.is_some_and(|value| values.contains(&value))
        };
        operation.kind == "add" || has_value("value") || has_value("msg")
    };

    run.operations
        .iter()
        .filter(is_from_story)
        .filter(|each| each.outcome == Completion::Ok)
        .count()
}

/// Whether the testbed dropped a message or killed a node.
pub fn had_fault(run: &Recorded<'_>) -> bool {
    run.messages.iter().any(|each| each.dropped.is_some())
        || run.outages.iter().any(|outages| !outages.is_empty())
}

/// Describes the first request that timed out in a fault-free run.
fn find_hang(run: &Recorded<'_>) -> Option<String> {
    let hung = run
        .operations
        .iter()
        .filter(|_| !had_fault(run))
        .find(|each| {
            each.outcome != Completion::Ok && matches!(run.find_exchange(each), Some((_, None)))
        })?;
    let (node, at) = (&run.nodes[hung.node?], seconds(hung.begun.time));
    let timeout = hung.duration()?.as_secs_f64();
    Some(format!(
        "{node} did not reply within {timeout:.0} s to the {} at {at}",
        hung.kind
    ))
}

/// Describes the first case where a node failed to list a commit acknowledged by another node.
pub fn find_stale_commit(run: &Recorded<'_>) -> Option<String> {
    let (offset, [commit, list]) = kafka::find_missed_commit(run, |a, b| a != b)?;
    let (node, other) = (&run.nodes[list.node?], &run.nodes[commit.node?]);
    let delay = duration(list.begun.time - commit.begun.time);
    Some(format!(
        "{node} did not list offset {offset} as committed {delay} after {other} was given it"
    ))
}

/// Whether incomplete final reads might have passed given more time: nothing was overwritten, and
/// the nodes are exchanging messages.
pub fn may_be_late(run: &Recorded<'_>) -> bool {
    let exchanges = Exchanges::new(run);
    let ledger = exchanges.ledger();
    let has_lost_update = ledger.calls.values().any(|calls| {
        let is_read = |call: &usize| run.messages[*call].kind() == "read";
        let overwrites = |call: &usize| ledger.overwrites.contains_key(call);
        calls.iter().any(is_read) && calls.iter().any(overwrites)
    });
    !find_missing(run).is_empty() && run.has_server_traffic() && !has_lost_update
}

/// Whether any final read got an incomplete or wrong reply, as opposed to no reply.
pub fn has_wrong_read(run: &Recorded<'_>) -> bool {
    let sums = replay(run, Consistency::default()).sums;
    let ranges = sums.as_ref().map_or(&[][..], |sums| &sums.ranges);
    (0..run.nodes.len())
        .filter_map(|node| find_defect(run, node, ranges))
        .any(|defect| !matches!(defect, Defect::Failed(_)))
}

fn is_down(run: &Recorded<'_>, node: usize) -> bool {
    run.outages[node].iter().any(|outage| outage.end.is_none())
}

/// What is wrong with a node's final read.
#[derive(PartialEq)]
enum Defect {
    /// It did not succeed, for [this reason](describe_failure).
    Failed(String),
    WrongSum(i64),
    /// These items are missing.
    Missing(Vec<i64>),
}

/// Describes what is missing from each running node's final read: "n4 is missing 11". Nodes with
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
    let expected = sums.as_ref().map_or(0, |sums| sums.acknowledged);
    let describe = |(defect, nodes): &(Defect, Vec<usize>)| match defect {
        Defect::Failed(why) => format!("the final read of {} {why}", run.names(nodes)),
        Defect::WrongSum(sum) => {
            format!("{} returned {sum} instead of {expected}", run.names(nodes))
        }
        Defect::Missing(items) => format!(
            "{} missing {}",
            run.subject(nodes, ["is", "are"]),
            list(items)
        ),
    };
    let (named, rest) = groups.split_at(groups.len().min(MAX_CLAUSES));
    let mut clauses: Vec<String> = named.iter().map(describe).collect();
    let others: usize = rest.iter().map(|(_, nodes)| nodes.len()).sum();
    if others > 0 {
        clauses.push(format!("{} also failed", plural(others, "other node")));
    }
    clauses
}

/// Checks a node's final read. `sums` are the ranges of valid counter values.
fn find_defect(run: &Recorded<'_>, node: usize, sums: &[(i64, i64)]) -> Option<Defect> {
    let check_missing = |kind: &str, field: &str, is_shown: &dyn Fn(i64) -> bool| {
        let missing: Vec<i64> = successes(run, kind)
            .filter_map(|each| each.request.get(field)?.as_int())
            .filter(|item| !is_shown(*item))
            .collect();
        (!missing.is_empty()).then_some(Defect::Missing(missing))
    };
    // Only the final read counts: the node may have lost data since an earlier one.
    let last = run.operations.iter().rfind(|each| each.node == Some(node));
    let succeeded = last.filter(|each| each.outcome == Completion::Ok);
    let failed = |read| Some(Defect::Failed(describe_failure(run, read)));
    match run.workload() {
        Some(Name::GCounter) => {
            match succeeded.and_then(|each| each.answer.get("value")?.as_int()) {
                Some(sum) if sums.iter().any(|&(low, high)| (low..=high).contains(&sum)) => None,
                Some(sum) => Some(Defect::WrongSum(sum)),
                None => failed(last),
            }
        }
        Some(Name::Kafka) => {
            let (shown, failure) = find_final_polls(run, node);
            let missing = check_missing("send", "msg", &|message| shown.contains(&message));
            match failure {
                Some(_) if missing.is_some() || shown.is_empty() => failed(failure),
                _ => missing,
            }
        }
        _ => match succeeded.and_then(|read| read.shown.as_ref()) {
            Some(shown) => check_missing("broadcast", "value", &|value| shown.contains(value)),
            None => failed(last),
        },
    }
}

/// Says what became of an unsuccessful operation: "got no reply", or "got the reply {...}".
pub fn describe_failure(run: &Recorded<'_>, operation: Option<&Operation<'_>>) -> String {
    let Some(reply) = operation.and_then(|it| run.find_exchange(it)?.1) else {
        return "got no reply".into();
    };
    let fields = reply.body.as_object().unwrap_or_default().iter();
    let fields = fields.filter(|(name, _)| !["in_reply_to", "msg_id"].contains(&&**name));
    let body = Json::Object(fields.cloned().collect());
    format!("got the reply {}", shorten_json(&body, &Focus::default()))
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
fn read_messages(poll: &Operation<'_>) -> Vec<i64> {
    kafka::read_entries(poll)
        .into_values()
        .flatten()
        .map(|(_, message)| message)
        .collect()
}

/// Describes a successful read's result, such as "the sum 3". Returns `None` for anything else.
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
        "list_committed_offsets" => {
            let offset = read.answer.get("listed")?.get(KEY);
            return Some(offset.map_or("no committed offset".into(), |offset| {
                format!("the committed offset {offset}")
            }));
        }
        "poll" if read.answer.get("msgs").is_some() => (read_messages(read), "message"),
        _ => return None,
    };
    if values.is_empty() {
        return Some(format!("no {noun}"));
    }
    Some(join(values, " "))
}
