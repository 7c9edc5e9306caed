//! The JSON encoding of transactions. Each step consists of a kind, a key and a value:
//! `[["r",1,null],["w",2,5]]`.

use hubcast::json::Json;

use crate::support::words::abridge;
use crate::workloads::elements;

pub fn encode<'a>(steps: impl Iterator<Item = (&'static str, i64, Json<'a>)>) -> Json<'a> {
    let steps = steps.map(|(kind, key, value)| {
        Json::Array(vec![Json::String(kind.into()), Json::Int(key), value])
    });
    Json::Array(steps.collect())
}

/// The steps in a request or reply.
#[derive(Debug)]
pub struct Decoded<Step> {
    /// The steps whose keys are integers.
    pub steps: Vec<Step>,
    /// The first non-integer key, if any. Maelstrom accepts any JSON value as a key.
    pub other_key: Option<String>,
}

/// Decodes the steps in `body`. `decode` builds a step from its kind, key and value, or returns
/// `None` if they are malformed.
///
/// # Errors
///
/// Fails if the list is missing or a step is malformed.
pub fn decode<Step>(
    body: &Json<'_>,
    decode: impl Fn(&str, i64, &Json<'_>) -> Option<Step>,
) -> Result<Decoded<Step>, String> {
    let (mut steps, mut other_key) = (Vec::new(), None);
    let encoded = body.get("txn").and_then(elements);
    for step in encoded.ok_or("replied to a transaction without a txn list")? {
        match step.as_array() {
            Some([Json::String(kind), Json::Int(key), value]) => {
                steps.push(decode(kind, *key, value).ok_or_else(|| describe_malformed_step(step))?);
            }
            Some([Json::String(_), key, _]) => other_key = other_key.or(Some(key.to_string())),
            _ => return Err(describe_malformed_step(step)),
        }
    }
    Ok(Decoded { steps, other_key })
}

/// Describes a malformed step, phrased to follow the node's name.
fn describe_malformed_step(step: &Json<'_>) -> String {
    let reason = match step.as_array() {
        Some([_, _]) => "has no value; use null for a missing key",
        Some([..]) => "is not of the form [kind, key, value]",
        None => "is not a list",
    };
    format!(
        "replied to a transaction with the step {}, which {reason}",
        abridge(step)
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_error_names_the_malformed_step() {
        for (step, reason) in [
            (r#"["r",7]"#, "has no value; use null for a missing key"),
            (r#"["x",7,1]"#, "is not of the form [kind, key, value]"),
            ("5", "is not a list"),
        ] {
            let body = format!(r#"{{"txn":[["r",8,null],{step}]}}"#);
            let body = Json::parse(body.as_bytes()).unwrap();
            let decode_read = |kind: &str, _: i64, _: &Json<'_>| (kind == "r").then_some(());
            assert_eq!(
                decode(&body, decode_read).unwrap_err(),
                format!("replied to a transaction with the step {step}, which {reason}")
            );
        }
    }
}
