//! A builder for small test recordings.

use crate::explain::causes::{Explanation, explain};
use crate::recording::reader::Files;
use crate::support::words::join;

/// The history fields of a read without a key.
pub const READ: &str = r#""op":"read""#;

/// A recording under construction. All times are in milliseconds, and bodies and fields are JSON
/// objects without their braces.
#[derive(Default)]
pub struct Sample {
    /// The lines of `messages.jsonl` and `history.jsonl`, each with its time.
    messages: Vec<(u64, String)>,
    history: Vec<(u64, String)>,
}

fn line(at: u64, event: &str, fields: &str) -> (u64, String) {
    let (t, fields) = (at * 1000, fields.trim_end_matches(','));
    (at, format!(r#"{{"t":{t},"event":"{event}",{fields}}}"#))
}

impl Sample {
    /// An empty recording with these nodes.
    pub fn new(nodes: &[&str]) -> Sample {
        let mut sample = Sample::default();
        let init = format!(r#""type":"init","node_ids":{nodes:?}"#);
        sample.begin_send(0, "c0", nodes[0], &init);
        sample
    }

    pub fn add_event(&mut self, at: u64, event: &str, fields: &str) {
        self.messages.push(line(at, event, fields));
    }

    pub fn add_to_history(&mut self, at: u64, client: &str, event: &str, fields: &str) {
        let fields = format!(r#""client":"{client}",{fields}"#);
        self.history.push(line(at, event, &fields));
    }

    /// Adds a message without its arrival, and returns the field that identifies it.
    pub fn begin_send(&mut self, at: u64, src: &str, dest: &str, body: &str) -> String {
        let id = format!(r#""id":{}"#, self.messages.len());
        let message = format!(r#"{{"src":"{src}","dest":"{dest}","body":{{{body}}}}}"#);
        self.add_event(at, "send", &format!(r#"{id},"message":{message}"#));
        id
    }

    pub fn send(&mut self, [sent, arrived]: [u64; 2], src: &str, dest: &str, body: &str) {
        let id = self.begin_send(sent, src, dest, body);
        self.add_event(arrived, "recv", &id);
    }

    /// Adds a message that a partition drops.
    pub fn drop(&mut self, at: u64, src: &str, dest: &str, body: &str) {
        let id = self.begin_send(at, src, dest, body);
        self.add_event(at, "drop", &format!(r#"{id},"why":"partition""#));
    }

    /// Adds a node's call to a service, with an immediate reply.
    pub fn call_service(&mut self, at: u64, node: &str, service: &str, request: &str, reply: &str) {
        let id = self.messages.len();
        let request = format!(r#"{request},"msg_id":{id}"#);
        let reply = format!(r#"{reply},"in_reply_to":{id}"#);
        self.send([at, at], node, service, &request);
        self.send([at, at], service, node, &reply);
    }

    /// Adds a successful operation. `request` and `reply` are history fields, starting with `op`.
    pub fn add_op(
        &mut self,
        [begun, ended]: [u64; 2],
        (client, node): (usize, &str),
        request: &str,
        reply: &str,
    ) {
        let client = format!("c{client}");
        let op = request.split(',').next().unwrap();
        self.begin_send(begun, &client, node, &op.replace(r#""op""#, r#""type""#));
        self.begin_send(ended, node, &client, r#""type":"answer""#);
        self.add_to_history(begun, &client, "invoke", request);
        self.add_to_history(ended, &client, "ok", reply);
    }

    pub fn into_files(self) -> Files {
        let text = |mut lines: Vec<(u64, String)>| {
            lines.sort_by_key(|(at, _)| *at);
            join(lines.into_iter().map(|(_, line)| line), "\n")
        };
        Files::from_text(text(self.messages), text(self.history))
    }

    /// Explains an item, or the most instructive one.
    pub fn explain(self, item: Option<&str>) -> Explanation {
        explain(&self.into_files().parse(), item).unwrap()
    }
}
