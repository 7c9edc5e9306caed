//! Finds the replies that Maelstrom rejected (`check-body` in its client.clj), and says why.

use hubcast::json::Json;

use super::edn;
use crate::recording::event::text_of;
use crate::support::words::abridge;
use crate::workloads::Profile;

/// Whether a failed operation's exception holds a rejected reply.
pub fn is_in_operation(operation: &Json<'_>) -> bool {
    operation.get("exception").is_some_and(|exception| {
        find_body(exception).is_some() || describe_in_text(text_of(exception, "cause")).is_some()
    })
}

/// Describes the rejected reply in a failed operation, if its exception holds one.
pub fn describe_in_operation(operation: &Json<'_>, profile: Profile) -> Option<String> {
    let exception = operation.get("exception")?;
    if let Some(text) = describe_in_text(text_of(exception, "cause")) {
        return Some(text);
    }

    // Without Maelstrom's explanation, the workload still says which fields are allowed.
    let body = find_body(exception)?;
    let mut faults = Vec::new();
    if let Some(kind) = profile.find_kind(text_of(body, "type").trim_end_matches("_ok")) {
        let allowed = [
            &["type", "in_reply_to", "msg_id"],
            profile.reply_fields(kind),
        ]
        .concat();
        for (field, _) in body.as_object()? {
            if !allowed.contains(&&**field) {
                faults.push(describe_fault(field, Some("disallowed-key")));
            }
        }
    }
    Some(describe(body, &faults))
}

/// Describes the first rejected reply in an exception's message, or in a log that quotes one.
pub fn describe_in_text(text: &str) -> Option<String> {
    if let Some((_, reply)) = text.split_once("init_ok message, but node responded with ") {
        return Some(describe(
            &edn::parse(reply)?,
            &["init needs the reply init_ok".into()],
        ));
    }

    let (_, reply) = text.split_once("... but instead received\n")?;
    let (_, errors) = reply.split_once("This is malformed because:")?;
    let faults: Vec<String> = edn::parse(errors)?
        .as_object()?
        .iter()
        .map(|(field, error)| describe_fault(field, error.as_str()))
        .collect();
    Some(describe(&edn::parse(reply)?, &faults))
}

/// Searches an exception and its causes for the reply.
fn find_body<'a>(json: &'a Json<'a>) -> Option<&'a Json<'a>> {
    match json {
        _ if text_of(json, "type") == "malformed-rpc-response" => json.get("body"),
        Json::Object(members) => members.iter().find_map(|(_, value)| find_body(value)),
        Json::Array(elements) => elements.iter().find_map(find_body),
        _ => None,
    }
}

/// Translates one field's error from Clojure's Schema library.
fn describe_fault(field: &str, error: Option<&str>) -> String {
    let fault = match error {
        Some("disallowed-key") => "is not allowed",
        Some("missing-required-key") => "is missing",
        _ => "has the wrong type or value",
    };
    format!("the field {} {fault}", abridge(field))
}

fn describe(body: &Json<'_>, faults: &[String]) -> String {
    let mut text = format!("Maelstrom rejected the reply {}", abridge(body));
    if !faults.is_empty() {
        text += &format!(", because {}", faults.join(" and "));
    }
    text
}
