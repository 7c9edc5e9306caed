//! A node's messages, and how a bug can alter them.

use std::borrow::Cow;
use std::fmt::Display;
use std::time::Duration;

use hubcast::json::Json;

use crate::tests::lines::{addresses, send};

/// A message that a node receives or sends.
pub struct Message<'a> {
    pub line: &'a [u8],
    json: &'a Json<'a>,
    /// The body's `type`, or an empty string.
    pub kind: &'a str,
    /// Time elapsed since `init`.
    pub age: Duration,
    /// The number of lines that the node has received so far.
    pub received: u64,
}

/// What a bug does to a message.
pub enum Effect {
    /// The message is delivered, possibly modified.
    Deliver(Vec<u8>),
    /// The message is delivered twice.
    Duplicate(Vec<u8>),
    Delay(Duration, Vec<u8>),
    Drop,
    /// The node does not receive the message, and writes this line instead.
    Write(Vec<u8>),
    /// The node exits instead of receiving the message.
    Exit,
}

impl From<Json<'static>> for Effect {
    fn from(message: Json<'static>) -> Effect {
        Effect::Deliver(message.to_string().into_bytes())
    }
}

impl<'a> Message<'a> {
    pub fn new(line: &'a [u8], json: &'a Json<'a>, age: Duration, received: u64) -> Message<'a> {
        let kind = json.get("body").and_then(|body| body.get("type")?.as_str());
        Message {
            line,
            json,
            kind: kind.unwrap_or_default(),
            age,
            received,
        }
    }

    pub fn get(&self, field: &str) -> Option<&'a Json<'a>> {
        self.json.get("body")?.get(field)
    }

    /// Returns an integer body field, or 0.
    pub fn int(&self, field: &str) -> i64 {
        self.get(field).and_then(Json::as_int).unwrap_or(0)
    }

    /// Returns an array body field, or an empty slice.
    pub fn list(&self, field: &str) -> &'a [Json<'a>] {
        self.get(field).and_then(Json::as_array).unwrap_or(&[])
    }

    /// Returns a copy of a body field, or null.
    pub fn copy(&self, field: &str) -> Json<'static> {
        self.get(field).map_or(Json::Null, Json::to_static)
    }

    pub fn has_id(&self) -> bool {
        self.json.get("id").and_then(Json::as_int).is_some()
    }

    /// Delivers the message unchanged.
    pub fn deliver(&self) -> Effect {
        Effect::Deliver(self.line.to_vec())
    }

    /// Applies `effect` if the bug is triggered, and otherwise delivers the message unchanged.
    pub fn deliver_unless(&self, is_triggered: bool, effect: Effect) -> Effect {
        if is_triggered { effect } else { self.deliver() }
    }

    pub fn delay(&self, time: Duration) -> Effect {
        Effect::Delay(time, self.line.to_vec())
    }

    /// Delivers the message with a body field set to `value`.
    pub fn deliver_with(&self, field: &str, value: Json<'static>) -> Effect {
        with_field(self.json, field, value).into()
    }

    /// Delivers the message after applying `change` to an array in its body.
    pub fn change_list(&self, field: &str, change: impl FnOnce(&mut Vec<Json<'static>>)) -> Effect {
        let mut list = self.list(field).iter().map(Json::to_static).collect();
        change(&mut list);
        self.deliver_with(field, Json::Array(list))
    }

    /// Delivers the message with `start` in place of its opening brace.
    pub fn deliver_with_prefix(&self, start: &str) -> Effect {
        Effect::Deliver([start.as_bytes(), &self.line[1..]].concat())
    }

    /// Replies with an error, without passing the request to the node. `code` may be any JSON.
    pub fn reject(&self, code: impl Display) -> Effect {
        let ([client, node], id) = (addresses(self.json), self.int("msg_id"));
        let fields = format!(r#""type":"error","in_reply_to":{id},"code":{code},"text":"no""#);
        let mut reply = Vec::new();
        send(&mut reply, &node, &client, &fields);
        Effect::Write(reply.trim_ascii_end().into())
    }

    pub fn deliver_without(&self, field: &str) -> Effect {
        change_body(self.json, |body| body.retain(|(name, _)| name != field)).into()
    }

    /// Delivers the message with another `src` or `dest`.
    pub fn deliver_with_address(&self, field: &str, address: &str) -> Effect {
        let Json::Object(mut members) = self.json.to_static() else {
            panic!("a message should be an object");
        };
        for (name, value) in &mut members {
            if name == field {
                *value = Json::String(address.to_owned().into());
            }
        }
        Json::Object(members).into()
    }

    /// Replaces the node's reply with an error.
    pub fn deliver_as_error(&self, code: i64) -> Effect {
        let error = with_field(self.json, "type", Json::String("error".into()));
        with_field(&error, "code", Json::Int(code)).into()
    }
}

/// Returns a copy of the message with a body field set to `value`.
fn with_field(message: &Json<'_>, field: &str, value: Json<'static>) -> Json<'static> {
    change_body(message, |body| {
        match body.iter_mut().find(|(name, _)| name == field) {
            Some((_, old)) => *old = value,
            None => body.push((field.to_owned().into(), value)),
        }
    })
}

/// The members of a JSON object.
pub type Members = Vec<(Cow<'static, str>, Json<'static>)>;

/// Returns a copy of the message with `change` applied to its body.
fn change_body(message: &Json<'_>, change: impl FnOnce(&mut Members)) -> Json<'static> {
    let mut message = message.to_static();
    if let Json::Object(members) = &mut message
        && let Some((_, Json::Object(body))) = members.iter_mut().find(|(name, _)| name == "body")
    {
        change(body);
    }
    message
}
