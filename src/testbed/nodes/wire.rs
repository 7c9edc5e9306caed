//! The nodes' names, and the lines that they are sent.

use hubcast::json::{Object, encode_str};
use hubcast::message;

pub fn name(index: usize) -> String {
    format!("n{index}")
}

/// The inverse of [`name`].
pub fn index(name: &str) -> Option<usize> {
    name.strip_prefix('n')?.parse().ok()
}

/// Encodes a message, without a newline.
pub fn line(src: &str, dest: &str, body: impl FnOnce(&mut Object<'_>)) -> Vec<u8> {
    let mut line = Vec::new();
    message::write(&mut line, src, dest, body);
    line.pop();
    line
}

/// Writes the body of a client's request in Maelstrom's order, which some parsers depend on.
///
/// Maelstrom appends `type` and `msg_id` to the request's own `fields` (`defrpc` in client.clj),
/// unless the workload's client has already put `type` first.
pub fn write_request(
    body: &mut Object<'_>,
    kind: &'static str,
    msg_id: i64,
    fields: impl FnOnce(&mut Object<'_>),
) {
    if matches!(kind, "init" | "topology" | "broadcast") {
        body.word("type", kind);
        fields(body);
    } else {
        fields(body);
        body.word("type", kind);
    }
    body.int("msg_id", msg_id);
}

/// Writes the `node_id` and `node_ids` fields of this node's `init`.
pub fn write_names(body: &mut Object<'_>, node: usize, names: &[String]) {
    body.text("node_id", &names[node]);
    body.list("node_ids", names, |name, out| encode_str(name, out));
}
