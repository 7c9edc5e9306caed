//! Reruns a workload's checker on a recorded history.
//!
//! The new verdict uses the marks from [`Recorded::operations`], so its
//! [contradictions](crate::workloads::Problems::contradictions) point to recorded operations and
//! the messages between them.
//!
//! The history does not say which `kafka` polls are final, so the testbed's extra rules cannot be
//! fully checked. Maelstrom's can.

use std::collections::BTreeMap;

use hubcast::json::Json;

use crate::recording::reader::{Completion, Operation, Recorded};
use crate::workloads::transactions::Consistency;
use crate::workloads::{self, Boundary, KeyDistribution, Kind, Load, Mark, OperationId, Verdict};

/// The checker's verdict on a recorded run; empty if the run has no workload. Transactions are
/// checked against `consistency`.
pub fn replay(run: &Recorded<'_>, consistency: Consistency) -> Verdict {
    replay_until(run, consistency, None)
}

/// Like [`replay`], but ignores everything after `limit`.
pub fn replay_until(run: &Recorded<'_>, consistency: Consistency, limit: Option<Mark>) -> Verdict {
    let Some(workload) = run.workload() else {
        return Verdict::default();
    };
    let keys = KeyDistribution::default();
    let mut load = workloads::create(workload, consistency, keys, run.nodes.len());
    let final_reads = find_final_reads(run, &*load);

    // Operations overlap, and the checker must see them begin and end in the original order.
    let mut events: Vec<Boundary> = Vec::new();
    for (index, operation) in run.operations.iter().enumerate() {
        let ended = operation.ended.filter(|_| operation.node.is_some());
        events.extend(Boundary::of(index, operation.begun, ended));
    }
    events.retain(|event| limit.is_none_or(|limit| event.at <= limit));
    events.sort();

    let mut open: BTreeMap<usize, workloads::Operation> = BTreeMap::new();
    for Boundary { at, is_end, index } in events {
        let recorded = &run.operations[index];
        if is_end {
            if let Some(mut operation) = open.remove(&index) {
                operation.ended = at;
                complete(&mut *load, recorded, operation);
            }
            continue;
        }

        let kind = load.profile().find_kind(&recorded.kind);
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
        } else if recorded.outcome == Completion::Unknown {
            // The client crashed.
            load.handle_replacement(recorded.client);
        }
    }
    load.verdict()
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

/// Finds each client's final read, if any: a last read that starts after all load has ended.
fn find_final_reads(run: &Recorded<'_>, load: &dyn Load) -> BTreeMap<usize, usize> {
    if !load.profile().has_final_phase {
        return BTreeMap::new();
    }
    let mut last: BTreeMap<usize, usize> = run
        .operations
        .iter()
        .enumerate()
        .map(|(index, operation)| (operation.client, index))
        .collect();
    let is_last = |(index, operation): &(usize, &Operation<'_>)| last[&operation.client] == *index;
    let end = run
        .operations
        .iter()
        .enumerate()
        .filter(|each| !is_last(each) || each.1.kind != "read")
        .map(|(_, each)| each.ended.unwrap_or(each.begun))
        .max();
    last.retain(|_, index| {
        let operation = &run.operations[*index];
        operation.kind == "read" && Some(operation.begun) > end
    });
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
