//! Writes the clients' requests, and reads the type of a message.

use super::addresses::RequestId;

use crate::nodes::wire;
use crate::run::options::Options;
use crate::workloads::Operation;
use hubcast::json;
use hubcast::json::{Json, Object, encode_str};

/// Writes the request `id` of type `kind` to `node`. `fields` writes the rest of its body.
pub fn encode(
    id: RequestId,
    node: &str,
    kind: &'static str,
    fields: impl FnOnce(&mut Object<'_>),
) -> Vec<u8> {
    wire::line(&id.address.to_string(), node, |body| {
        wire::write_request(body, kind, id.msg_id, fields);
    })
}

/// Writes each node's suggested neighbours. hubcast ignores them.
pub fn write_topology(options: &Options, body: &mut Object<'_>) {
    let names = options.node_ids();
    let nodes = names.len();
    let topology = options.nodes.topology;

    body.object("topology", |object| {
        if topology.is_empty(nodes) {
            return;
        }
        for (index, name) in names.iter().enumerate() {
            let neighbours = topology.neighbours(nodes, index);
            json::list(object.any_field(name), neighbours, |other, out| {
                encode_str(&names[other], out)
            });
        }
    });
}

/// Writes an operation's type and fields for the history.
pub fn write_operation(operation: &Operation, line: &mut Object<'_>) {
    line.word("op", operation.kind.name());
    write_fields(operation.recorded_fields(), line);
}

/// Copies the members of a JSON object.
pub fn write_members(source: &Json<'_>, object: &mut Object<'_>) {
    for (name, value) in source.as_object().unwrap_or_default() {
        value.encode(object.any_field(name));
    }
}

pub fn write_fields(fields: &[(&'static str, Json<'_>)], object: &mut Object<'_>) {
    for (name, value) in fields {
        object.value(name, value);
    }
}

pub fn type_of<'a>(body: &'a Json<'_>) -> Option<&'a str> {
    body.get("type")?.as_str()
}

/// The type of request that this body acknowledges: `read` for a `read_ok`. `None` if its type does
/// not end in `_ok`.
pub fn acknowledged_type<'a>(body: &'a Json<'_>) -> Option<&'a str> {
    type_of(body)?.strip_suffix("_ok")
}
