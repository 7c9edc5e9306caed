//! Reads and writes messages for the nodes that tests implement. Reading is lenient: whatever is
//! missing or has another type counts as empty.

use hubcast::json::Json;

/// Returns a body field, or null.
pub fn field<'a, 'b>(message: &'a Json<'b>, name: &str) -> &'a Json<'b> {
    let value = message.get("body").and_then(|body| body.get(name));
    value.unwrap_or(&Json::Null)
}

/// Returns a message's `src` and `dest`.
pub fn addresses(message: &Json<'_>) -> [String; 2] {
    ["src", "dest"].map(|name| message.get(name).map(text).unwrap_or_default())
}

pub fn text(json: &Json<'_>) -> String {
    json.as_str().unwrap_or_default().to_owned()
}

pub fn int(json: &Json<'_>) -> i64 {
    json.as_int().unwrap_or(0)
}

pub fn list<'a, 'b>(json: &'a Json<'b>) -> &'a [Json<'b>] {
    json.as_array().unwrap_or_default()
}

/// Appends a line to `out`. `fields` are the members of its body.
pub fn send(out: &mut Vec<u8>, src: &str, dest: &str, fields: &str) {
    let line = format!(r#"{{"src":"{src}","dest":"{dest}","body":{{{fields}}}}}"#);
    out.extend(line.bytes().chain(*b"\n"));
}
