//! Recognises requests that are meant for another workload.
//!
//! The command lines in Fly.io's challenges pass no options to the node, so a missing `--workload`
//! is a common mistake. Several workloads share `read`, `add` and `txn`; their fields tell them
//! apart. A request that the node's own workload accepts too, such as a plain `read`, goes unnoticed.

use crate::json::Json;
use crate::message::{ErrorCode, Fields, Message, Refusal};
use crate::workload::Workload;
use crate::workload::counter::{GCounter, PnCounter};
use crate::workload::echo::Echo;
use crate::workload::json_set::{JsonBroadcast, JsonGSet};
use crate::workload::lin_kv::LinKv;
use crate::workload::list_append::TxnListAppend;
use crate::workload::log::Log;
use crate::workload::txn::Txn;
use crate::workload::unique_ids::UniqueIds;
use crate::workload_name::Name;

/// Rejects a keyed `read` in a keyless workload, where it would otherwise succeed.
pub(super) fn reject_keyed_read(own: Name, message: &Message<'_>) -> Result<(), Refusal> {
    let is_keyed_read = message.kind() == Ok("read") && message.body.get("key").is_some();
    if is_keyed_read && !intended_workloads(own, message).is_empty() {
        return Err(Refusal {
            code: ErrorCode::NotSupported,
            text: "it cannot read a key".into(),
        });
    }
    Ok(())
}

/// Suggests the right `--workload` for a rejected request, unless it is already in use.
pub(super) fn add_workload_hint(own: Name, message: &Message<'_>, refusal: &mut Refusal) {
    let names = match intended_workloads(own, message).as_slice() {
        [] => return,
        [only] => (*only).to_owned(),
        [others @ .., last] => format!("{} or {last}", others.join(", ")),
    };

    let own = own.name();
    let reason = &refusal.text;
    refusal.text =
        format!("this request needs --workload {names}, but the node runs {own}: {reason}");
}

/// The workloads a request might be meant for. Empty if they include this node's `own`.
fn intended_workloads(own: Name, message: &Message<'_>) -> Vec<&'static str> {
    let kind = message.kind().unwrap_or_default();
    let accepts = |name| request_types(name).contains(&kind) && fits(name, kind, message.body);

    if accepts(own) {
        return Vec::new();
    }

    Name::ALL
        .into_iter()
        .filter(|(_, name)| accepts(*name))
        .map(|(text, _)| text)
        .collect()
}

fn request_types(workload: Name) -> &'static [&'static str] {
    match workload {
        Name::Broadcast => JsonBroadcast::REQUESTS,
        Name::Echo => Echo::REQUESTS,
        Name::UniqueIds => UniqueIds::REQUESTS,
        Name::GSet => JsonGSet::REQUESTS,
        Name::GCounter => GCounter::REQUESTS,
        Name::PnCounter => PnCounter::REQUESTS,
        Name::Kafka => Log::REQUESTS,
        Name::Txn => Txn::REQUESTS,
        Name::LinKv => LinKv::REQUESTS,
        Name::TxnListAppend => TxnListAppend::REQUESTS,
    }
}

/// Whether a request's fields match what `workload` expects. `kind` is one of its request types.
fn fits(workload: Name, kind: &str, body: Fields<'_>) -> bool {
    let has = |field| body.get(field).is_some();
    match workload {
        Name::LinKv => kind != "read" || has("key"),
        Name::Broadcast | Name::GSet | Name::GCounter | Name::PnCounter if kind == "read" => {
            !has("key")
        }

        // An `add` with neither field fits both sets and counters: it is malformed, and another
        // workload would not help.
        Name::GSet => has("element") || !has("delta"),
        Name::GCounter if body.int("delta").is_ok_and(i64::is_negative) => false,
        Name::GCounter | Name::PnCounter => has("delta") || !has("element"),

        Name::Txn => !has_operation(body, "append"),
        Name::TxnListAppend => !has_operation(body, "w"),

        // No two workloads share any of the remaining request types.
        Name::Broadcast | Name::Echo | Name::UniqueIds | Name::Kafka => true,
    }
}

/// Whether the request's transaction has an operation called `wanted`.
fn has_operation(body: Fields<'_>, wanted: &str) -> bool {
    body.get("txn")
        .and_then(Json::as_array)
        .unwrap_or_default()
        .iter()
        .filter_map(|operation| operation.as_array()?.first()?.as_str())
        .any(|name| name == wanted)
}
