//! Runs the checker of a workload again on a recorded history.
//!
//! The moments in the new verdict are those of [`Recorded::operations`]. So its
//! [contradictions](crate::workloads::Problems::contradictions) lead to the recorded operations and to
//! the messages between them.
//!
//! The history does not say which polls of `kafka` are final ones. So only Maelstrom's rules are
//! complete, and not those of the testbed.

use std::collections::BTreeMap;

use hubcast::json::Json;

use crate::recording::reader::{Operation, Outcome, Recorded};
use crate::workloads::transactions::Consistency;
use crate::workloads::{self, Draws, Load, Mark, OperationId, Verdict};

/// The checker's verdict on a recorded run. Transactions must follow these models. A run without a
/// workload has an empty verdict.
pub fn replay(run: &Recorded<'_>, consistency: Consistency) -> Verdict {
    replay_until(run, consistency, None)
}

/// Like [`replay`], but ignores everything after `limit`.
pub fn replay_until(run: &Recorded<'_>, consistency: Consistency, limit: Option<Mark>) -> Verdict {
    let Some(workload) = run.workload() else {
        return Verdict::default();
    };
    let mut load = workloads::create(workload, consistency, Draws::default(), run.nodes.len());
    let final_reads = find_final_reads(run, &*load);
    // The beginnings and the ends in the order in which they happened.
    let mut events: Vec<(Mark, bool, usize)> = Vec::new();
    for (index, operation) in run.operations.iter().enumerate() {
        events.push((operation.begun, false, index));
        let ended = operation.ended.filter(|_| operation.node.is_some());
        events.extend(ended.map(|ended| (ended, true, index)));
    }
    events.retain(|(at, ..)| limit.is_none_or(|limit| *at <= limit));
    events.sort_unstable();
    let mut open: BTreeMap<usize, workloads::Operation> = BTreeMap::new();
    for (at, is_end, index) in events {
        let recorded = &run.operations[index];
        if is_end {
            if let Some(mut operation) = open.remove(&index) {
                operation.ended = at;
                end(&mut *load, recorded, operation);
            }
            continue;
        }
        let kind = load.kinds().iter().position(|kind| *kind == recorded.kind);
        let operation = kind.and_then(|kind| load.replay(recorded.client, kind, &recorded.request));
        if let (Some(node), Some(operation)) = (recorded.node, operation) {
            let operation = workloads::Operation {
                client: recorded.client,
                node: run.nodes[node].clone(),
                is_final: final_reads.get(&recorded.client) == Some(&index),
                begun: at,
                ..operation
            };
            load.handle_begin(&operation);
            open.insert(index, operation);
        } else if recorded.outcome == Outcome::Unknown {
            // A crash of the client.
            load.handle_replacement(recorded.client);
        }
    }
    load.verdict()
}

/// Passes the end of an operation to the load.
fn end(load: &mut dyn Load, recorded: &Operation<'_>, operation: workloads::Operation) {
    let code = recorded.answer.get("code").and_then(Json::as_int);
    match (recorded.outcome, code) {
        (Outcome::Ok, _) => {
            let body = read_answer(load, operation.kind, recorded);
            load.next_request(&operation, &body);
            // The run's own checker has reported an answer in a wrong form.
            let _ = load.handle_ok(&operation, &body);
        }
        (Outcome::Failed, Some(code)) => load.handle_refusal(&operation, code),
        (Outcome::Unknown, _) if !operation.is_idempotent => {
            load.handle_replacement(recorded.client);
        }
        _ => {}
    }
}

/// The answer that [`Load::write_answer`] has written for this operation. An answer has at most
/// one field of its own.
fn read_answer(load: &dyn Load, kind: usize, recorded: &Operation<'_>) -> Json<'static> {
    let Some(name) = load.answer_fields(kind).first() else {
        return Json::Object(Vec::new());
    };
    let value = match &recorded.shown {
        Some(shown) => Some(Json::Array(
            shown.values().into_iter().map(Json::Int).collect(),
        )),
        None => ["shown", "listed", name]
            .into_iter()
            .find_map(|name| recorded.answer.get(name).map(Json::to_static)),
    };
    let field = value.map(|value| ((*name).into(), value));
    Json::Object(field.into_iter().collect())
}

/// For each client its final read, if the workload has any: its last operation, after the load of all
/// clients has ended.
fn find_final_reads(run: &Recorded<'_>, load: &dyn Load) -> BTreeMap<usize, usize> {
    if !load.has_final_phase() {
        return BTreeMap::new();
    }
    let operations = run.operations.iter().enumerate();
    let mut last: BTreeMap<usize, usize> = operations
        .map(|(index, operation)| (operation.client, index))
        .collect();
    let is_last = |(index, operation): &(usize, &Operation<'_>)| last[&operation.client] == *index;
    let load = run.operations.iter().enumerate();
    let load = load.filter(|each| !is_last(each) || each.1.kind != "read");
    let end = load.map(|(_, each)| each.ended.unwrap_or(each.begun)).max();
    last.retain(|_, index| {
        let operation = &run.operations[*index];
        operation.kind == "read" && Some(operation.begun) > end
    });
    last
}

/// The recorded operation with this name. It may come from a verdict on the recording, or from that of
/// the run itself, where only the times are the same.
pub fn find_operation<'a>(run: &'a Recorded<'_>, id: OperationId) -> Option<&'a Operation<'a>> {
    let first = (run.operations).partition_point(|each| each.begun.time < id.begun.time);
    let same_time = run.operations[first..].iter();
    let same_time = same_time.take_while(|each| each.begun.time == id.begun.time);
    let own = same_time.filter(|each| each.client == id.client && each.node.is_some());
    own.min_by_key(|each| each.begun.index != id.begun.index)
}
