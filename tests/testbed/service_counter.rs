//! A test node: a counter in one key of `seq-kv`, on the star's modules and poll loop.
//!
//! If the variable `RACY` is set, it stores its sum with `write`, and so loses increments.

#![allow(dead_code)]

#[path = "../../src/star/json.rs"]
pub mod json;
#[path = "../../src/star/message.rs"]
pub mod message;
#[path = "../../src/star/stdio.rs"]
pub mod stdio;

use std::collections::BTreeMap;
use std::io;

use message::{Field, Message};

/// A client's request. A read adds 0, which proves that its sum is fresh.
struct Job {
    client: String,
    msg_id: usize,
    delta: Option<usize>,
    sum: usize,
}

#[derive(Default)]
struct Node {
    calls: usize,
    waiting: BTreeMap<usize, Job>,
}

impl Node {
    fn handle(&mut self, line: &[u8], out: &mut Vec<u8>) -> Result<(), String> {
        let json = message::parse(line)?;
        let message = Message::read(&json)?;
        let (id, body) = (message.dest, message.body);

        let kind = body.text("type")?;
        if kind == "init" {
            eprintln!("{id} is up");
            // A call that is sent before a story begins.
            message::write(out, id, "lin-tso", "ts", &[("msg_id", &0)]);
            message.reply(out, id, "init_ok", &[]);
        } else if kind == "ts_ok" {
        } else if let Ok(call) = body.count("in_reply_to") {
            let job = self.waiting.remove(&call).ok_or("an unknown reply")?;
            self.resume(out, &message, job)?;
        } else {
            eprintln!("{id} got {kind}");
            let job = Job {
                client: message.src.into(),
                msg_id: body.count("msg_id")?,
                delta: body.count("delta").ok(),
                sum: 0,
            };
            self.call(out, id, "read", &[], job);
        }
        Ok(())
    }

    /// Takes a job's next step, now that the service has sent this `reply`.
    fn resume(&mut self, out: &mut Vec<u8>, reply: &Message<'_>, job: Job) -> Result<(), String> {
        let (id, body) = (reply.dest, reply.body);
        match (body.text("type")?, body.count("code")) {
            ("read_ok", _) | (_, Ok(20)) => {
                let old = body.count("value").unwrap_or(0);
                let sum = old + job.delta.unwrap_or(0);
                let job = Job { sum, ..job };

                if job.delta.is_some() && std::env::var("RACY").is_ok() {
                    self.call(out, id, "write", &[("value", &sum)], job);
                } else {
                    let create: Field<'_> = ("create_if_not_exists", &true);
                    self.call(out, id, "cas", &[("from", &old), ("to", &sum), create], job);
                }
            }
            ("error", _) => self.call(out, id, "read", &[], job),
            _ => {
                let to: Field<'_> = ("in_reply_to", &job.msg_id);
                let (kind, fields) = match job.delta {
                    Some(_) => ("add_ok", vec![to]),
                    None => ("read_ok", vec![to, ("value", &job.sum)]),
                };
                message::write(out, id, &job.client, kind, &fields);
            }
        }
        Ok(())
    }

    fn call(&mut self, out: &mut Vec<u8>, id: &str, kind: &str, more: &[Field<'_>], job: Job) {
        self.calls += 1;
        let fields: &[Field<'_>] = &[("msg_id", &self.calls), ("key", &0)];
        message::write(out, id, "seq-kv", kind, &[fields, more].concat());
        self.waiting.insert(self.calls, job);
    }
}

pub fn main() -> io::Result<()> {
    let (mut node, mut out) = (Node::default(), Vec::new());
    let mut input = stdio::Input::stdin()?;
    let output = stdio::unbuffered(io::stdout())?;

    while !input.has_ended {
        for line in input.wait_and_read(None)? {
            if let Err(reason) = line.and_then(|bytes| node.handle(&bytes, &mut out)) {
                stdio::log(&reason);
            }
        }
        stdio::drain(&mut out, &output)?;
    }
    Ok(())
}
