//! Reads the full node's messages, in any recording. That takes its own parser, since a copy would
//! drift.

use hubcast::gossip::WAITED_IF_LATE;
use hubcast::json::Json;
use hubcast::link::Segment;
use hubcast::message::Fields;

/// The values in a message of type `kind`, if it is in the full node's format.
pub fn read_known_values(kind: &str, body: &Json<'_>) -> Option<Vec<i64>> {
    if !matches!(kind, "delta" | "ack" | "sync") {
        return None;
    }
    Some(Segment::read(kind, Fields(body)).ok()?.items)
}

/// If `body` is the full node's, names its mark for late items in `text`, where it follows `label`.
pub fn name_late_mark(body: &Json<'_>, text: String, label: &str) -> String {
    let waited = body.get("waited").and_then(Json::as_count);
    if waited != Some(WAITED_IF_LATE) || body.get("epoch").is_none() {
        return text;
    }
    text.replace(&format!("{label}{WAITED_IF_LATE}"), &format!("{label}late"))
}
