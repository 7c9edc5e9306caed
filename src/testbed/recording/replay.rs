//! Reruns a workload's [checker](crate::workloads) on a recorded history.
//!
//! The new verdict uses the marks from [`Recorded::operations`], so its
//! [contradictions](crate::workloads::Problems::contradictions) point to recorded operations and
//! the messages between them.
//!
//! The history lacks the extra requests, so the testbed's own rules cannot be fully checked.
//! Maelstrom's can.

use std::collections::BTreeMap;

use hubcast::json::Json;

use super::reader::{Completion, Operation, Recorded};
use crate::workloads::transactions::Consistency;
use crate::workloads::{self, Boundary, KeyDistribution, Kind, Load, Mark, OperationId, Verdict};

/// The checker's verdict on a recorded run; empty if the run has no workload. Transactions are
/// checked against `consistency`.
pub fn replay(run: &Recorded<'_>, consistency: Consistency) -> Verdict {
    replay_until(run, consistency, None)
}

/// Feeds the recorded operations to a new checker, and returns its verdict, which is empty if the
/// run has no workload. If there is a `limit`, everything after that point in the run is ignored.
/// Transactions are checked against `consistency`.
pub fn replay_until(run: &Recorded<'_>, consistency: Consistency, limit: Option<Mark>) -> Verdict {
    let Some(workload) = run.workload() else {
        return Verdict::default();
    };
    // The requests come from the recording here, so any distribution of keys will do.
    let keys = KeyDistribution::default();
    let mut load = workloads::create(workload, consistency, keys, run.nodes.len());
    // In a story, every operation is a single request. In other runs, a `kafka` poll can be
    // followed by a commit.
    if run.is_story {
        load.disable_follow_ups();
    }
    let unmarked_reads = find_unmarked_final_reads(run, load.as_ref());

    // Operations overlap, and the checker must see them begin and end in the original order.
    let mut open: BTreeMap<usize, workloads::Operation> = BTreeMap::new();
    for Boundary { at, is_end, index } in list_boundaries(run, limit) {
        let recorded = &run.operations[index];
        if is_end {
            if let Some(mut operation) = open.remove(&index) {
                operation.ended = at;
                complete(load.as_mut(), recorded, operation);
            }
        } else if let Some(mut operation) = rebuild_request(load.as_mut(), run, recorded) {
            operation.is_final |= unmarked_reads.get(&recorded.client) == Some(&index);
            load.handle_begin(&operation);
            open.insert(index, operation);
        } else if recorded.outcome == Completion::Unknown {
            // This entry is not a request: it records that the client crashed and was replaced.
            load.handle_replacement(recorded.client);
        }
    }
    load.verdict()
}

/// The beginnings and ends of the run's operations up to `limit`, in order. An operation that sent
/// no request only has a beginning.
fn list_boundaries(run: &Recorded<'_>, limit: Option<Mark>) -> Vec<Boundary> {
    let mut boundaries = Vec::new();
    for (index, operation) in run.operations.iter().enumerate() {
        let ended = operation.ended.filter(|_| operation.node.is_some());
        boundaries.extend(Boundary::of(index, operation.begun, ended));
    }
    boundaries.retain(|boundary| limit.is_none_or(|limit| boundary.at <= limit));
    boundaries.sort();
    boundaries
}

/// Has the load create a recorded operation again. Returns `None` if the operation is not one of
/// its requests.
fn rebuild_request(
    load: &mut dyn Load,
    run: &Recorded<'_>,
    recorded: &Operation<'_>,
) -> Option<workloads::Operation> {
    let kind = load.profile().find_kind(&recorded.kind)?;
    let operation = load.replay(recorded.client, kind, &recorded.request)?;
    Some(workloads::Operation {
        client: recorded.client,
        node: run.nodes[recorded.node?].clone(),
        is_final: recorded.is_final,
        begun: recorded.begun,
        ..operation
    })
}

/// Reports a completed operation to the load.
fn complete(load: &mut dyn Load, recorded: &Operation<'_>, operation: workloads::Operation) {
    let code = recorded.answer.get("code").and_then(Json::as_int);
    match (recorded.outcome, code) {
        (Completion::Ok, _) => {
            let body = rebuild_reply(load, operation.kind, recorded);
            load.next_request(&operation, &body);
            // The original run's checker already reported malformed replies.
            let _ = load.handle_ok(&operation, &body);
        }
        (Completion::Failed, Some(code)) => load.handle_rejection(&operation, code),
        (Completion::Unknown, _) if !operation.is_idempotent => {
            load.handle_replacement(recorded.client);
        }
        _ => {}
    }
}

/// Rebuilds a reply recorded by [`Load::write_reply`]. It has at most one workload field.
fn rebuild_reply(load: &dyn Load, kind: Kind, recorded: &Operation<'_>) -> Json<'static> {
    let Some(name) = load.profile().reply_fields(kind).first() else {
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

/// Finds each client's final read in an old recording, which marks none: a last read that starts
/// after all load has ended.
fn find_unmarked_final_reads(run: &Recorded<'_>, load: &dyn Load) -> BTreeMap<usize, usize> {
    if !load.profile().has_final_phase || run.operations.iter().any(|it| it.is_final) {
        return BTreeMap::new();
    }
    let mut last: BTreeMap<usize, usize> = run
        .operations
        .iter()
        .enumerate()
        .map(|(index, operation)| (operation.client, index))
        .collect();
    last.retain(|_, index| run.operations[*index].kind == "read");

    let end_of_load = run
        .operations
        .iter()
        .enumerate()
        .filter(|(index, each)| last.get(&each.client) != Some(index))
        .map(|(_, each)| each.ended.unwrap_or(each.begun))
        .max();
    last.retain(|_, index| Some(run.operations[*index].begun) > end_of_load);
    last
}

/// Looks up a recorded operation. `id` may come from a replayed verdict, or from the original
/// verdict, in which case only the timestamps match.
pub fn find_operation<'a>(run: &'a Recorded<'_>, id: OperationId) -> Option<&'a Operation<'a>> {
    let first = run
        .operations
        .partition_point(|each| each.begun.time < id.begun.time);
    run.operations[first..]
        .iter()
        .take_while(|each| each.begun.time == id.begun.time)
        .filter(|each| each.client == id.client && each.node.is_some())
        .min_by_key(|each| each.begun.index != id.begun.index)
}
