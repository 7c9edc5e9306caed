//! Messages as typed values, and their lines of JSON.

use std::fmt::{self, Debug, Display, Formatter};

use crate::json::Json;
use crate::message::{self, Message};

/// The body of a message that the star sends. Values are the text of their JSON.
#[derive(Clone, Debug, PartialEq)]
pub enum Body {
    InitOk,
    TopologyOk,
    BroadcastOk,
    ReadOk(Vec<String>),
    /// An error, with Maelstrom's code.
    Error(usize),
    Delta(Delta),
}

impl Body {
    pub fn decode(body: message::Fields<'_>) -> Result<Body, String> {
        let has_text = matches!(body.get("text"), Some(Json::String(text)) if !text.is_empty());
        Ok(match body.text("type")? {
            "init_ok" => Body::InitOk,
            "topology_ok" => Body::TopologyOk,
            "broadcast_ok" => Body::BroadcastOk,
            "read_ok" => read_ok(body.items("messages")?),
            "error" if has_text => Body::Error(body.count("code")?),
            "delta" => {
                let (offset, ack) = (body.count("offset")?, body.count("ack")?);
                let delta = delta(body.items("values")?).offset(offset).ack(ack);
                Body::Delta(delta.yours(body.count("yours")?))
            }
            other => return Err(format!("an unexpected message of type {other}")),
        })
    }
}

/// The star's own incarnation is random, so here it is always called 1.
#[derive(Clone, PartialEq)]
pub struct Delta {
    offset: usize,
    values: Vec<String>,
    ack: usize,
    incarnation: usize,
    pub yours: usize,
}

/// A delta with these values, at offset 0 and with ack 0. Both ends are in incarnation 1.
pub fn delta(values: impl IntoIterator<Item = impl Display>) -> Delta {
    Delta {
        offset: 0,
        values: to_strings(values),
        ack: 0,
        incarnation: 1,
        yours: 1,
    }
}

/// A delta without values, at offset 0.
pub fn only_ack(ack: usize) -> Delta {
    delta([0; 0]).ack(ack)
}

/// A delta without values that asks for a reply, at offset 0.
pub fn hello() -> Delta {
    only_ack(0).yours(0)
}

pub fn read_ok(values: impl IntoIterator<Item = impl Display>) -> Body {
    Body::ReadOk(to_strings(values))
}

fn to_strings(values: impl IntoIterator<Item = impl Display>) -> Vec<String> {
    values.into_iter().map(|value| value.to_string()).collect()
}

impl Delta {
    pub fn offset(self, offset: usize) -> Delta {
        Delta { offset, ..self }
    }

    pub fn ack(self, ack: usize) -> Delta {
        Delta { ack, ..self }
    }

    pub fn incarnation(self, incarnation: usize) -> Delta {
        Delta {
            incarnation,
            ..self
        }
    }

    pub fn yours(self, yours: usize) -> Delta {
        Delta { yours, ..self }
    }

    pub fn fields(&self) -> String {
        let (offset, values, ack) = (self.offset, self.values.join(","), self.ack);
        let label = format!(
            r#""incarnation":{},"yours":{}"#,
            self.incarnation, self.yours
        );
        format!(r#""type":"delta","offset":{offset},"values":[{values}],"ack":{ack},{label}"#)
    }
}

/// Writes a delta as `trace` does. Long values are cut short.
impl Debug for Delta {
    fn fmt(&self, out: &mut Formatter<'_>) -> fmt::Result {
        let values = Vec::from_iter(self.values.iter().map(|value| format!("{value:.20}")));
        let (values, offset, ack) = (values.join(" "), self.offset, self.ack);
        write!(out, "[{values}] at offset {offset}, ack {ack}")?;
        write!(out, " (yours {})", self.yours)
    }
}

/// The fields of a `read` request.
pub const READ: &str = r#""type":"read""#;

/// The fields of a `broadcast` request.
pub fn broadcast(value: impl Display) -> String {
    format!(r#""type":"broadcast","message":{value}"#)
}

/// The fields of an `init` request, for a cluster of `count` nodes from n0 on.
pub fn init(id: &str, count: usize) -> String {
    let ids = Vec::from_iter((0..count).map(|node| format!("n{node}")));
    format!(r#""type":"init","node_id":"{id}","node_ids":{ids:?}"#)
}

/// The fields of a `topology` request with Maelstrom's default, a square grid.
pub fn topology(count: usize) -> String {
    let side = (count - 1).isqrt() + 1;
    let distance =
        |a: usize, b: usize| (a / side).abs_diff(b / side) + (a % side).abs_diff(b % side);
    let entries = Vec::from_iter((0..count).map(|node| {
        let neighbours = (0..count).filter(|other| distance(node, *other) == 1);
        let names = Vec::from_iter(neighbours.map(|other| format!("n{other}")));
        format!(r#""n{node}":{names:?}"#)
    }));
    format!(r#""type":"topology","topology":{{{}}}"#, entries.join(","))
}

/// A message whose body has these `fields`, without a line break.
pub fn line(src: &str, dest: &str, fields: &str) -> String {
    format!(r#"{{"src":"{src}","dest":"{dest}","body":{{{fields}}}}}"#)
}

/// A request from the client c1.
pub fn request(dest: &str, msg_id: usize, fields: &str) -> String {
    line("c1", dest, &format!(r#""msg_id":{msg_id},{fields}"#))
}

/// The random number in a line of the star's output, if that is a delta.
pub fn read_incarnation(line: &str) -> Option<usize> {
    let json = crate::json::parse(line).ok()?;
    Message::read(&json).ok()?.body.count("incarnation").ok()
}

/// A message that the star has sent.
#[derive(Debug, PartialEq)]
pub struct Sent {
    pub src: String,
    pub dest: String,
    pub in_reply_to: Option<usize>,
    pub body: Body,
}

impl Sent {
    /// Reads a line of the star's output.
    pub fn decode(line: &str) -> Result<Sent, String> {
        let json = crate::json::parse(line)?;
        let Message { src, dest, body } = Message::read(&json)?;
        Ok(Sent {
            src: src.into(),
            dest: dest.into(),
            in_reply_to: body.count("in_reply_to").ok(),
            body: Body::decode(body)?,
        })
    }

    /// The reply from `src` to a [`request`].
    pub fn reply(src: &str, msg_id: usize, body: Body) -> Sent {
        Sent {
            src: src.into(),
            dest: "c1".into(),
            in_reply_to: Some(msg_id),
            body,
        }
    }

    pub fn delta(src: &str, dest: &str, delta: Delta) -> Sent {
        Sent {
            src: src.into(),
            dest: dest.into(),
            in_reply_to: None,
            body: Body::Delta(delta),
        }
    }
}
