//! A builder for small test recordings.

use crate::explain::causes::{Explanation, explain};
use crate::recording::reader::{Files, Recorded};
use hubcast::collections::Sort;

/// A recording under construction. All times are in milliseconds.
pub struct Sample {
    /// The lines of `messages.jsonl` and `history.jsonl`, each with its time.
    messages: Vec<(u64, String)>,
    history: Vec<(u64, String)>,
}

impl Sample {
    /// An empty recording with these nodes.
    pub fn new(nodes: &[&str]) -> Sample {
        let mut sample = Sample {
            messages: Vec::new(),
            history: Vec::new(),
        };
        let names = nodes.join("\",\"");
        sample.send(
            [0, 0],
            "c0",
            nodes[0],
            &format!(r#""type":"init","node_ids":["{names}"]"#),
        );
        sample
    }

    pub fn send(&mut self, [sent, arrived]: [u64; 2], src: &str, dest: &str, body: &str) {
        let id = self.messages.len();
        self.messages.push((
            sent,
            format!(
                r#"{{"t":{},"event":"send","id":{id},"message":{{"src":"{src}","dest":"{dest}","body":{{{body}}}}}}}"#,
                sent * 1000
            ),
        ));
        let arrival = format!(r#"{{"t":{},"event":"recv","id":{id}}}"#, arrived * 1000);
        self.messages.push((arrived, arrival));
    }

    /// Adds a message that a partition drops.
    pub fn drop(&mut self, at: u64, src: &str, dest: &str, body: &str) {
        self.send([at, at], src, dest, body);
        let (_, arrival) = self.messages.last_mut().unwrap();
        *arrival = arrival.replace("\"recv\"", "\"drop\",\"why\":\"partition\"");
    }

    /// Adds a node's call to a service, with an immediate reply.
    pub fn call_service(&mut self, at: u64, node: &str, service: &str, request: &str, reply: &str) {
        let id = self.messages.len();
        self.send(
            [at, at],
            node,
            service,
            &format!(r#"{request},"msg_id":{id}"#),
        );
        self.send(
            [at, at],
            service,
            node,
            &format!(r#"{reply},"in_reply_to":{id}"#),
        );
    }

    /// Adds a successful operation. `request` and `reply` are history fields.
    pub fn add_op(
        &mut self,
        times: [u64; 2],
        client_and_node: (usize, &str),
        request: &str,
        reply: &str,
    ) {
        self.add_op_with_outcome(times, client_and_node, request, ("ok", reply));
    }

    /// Adds an operation that ends with `ok`, `fail` or `info`.
    pub fn add_op_with_outcome(
        &mut self,
        [begun, ended]: [u64; 2],
        (client, node): (usize, &str),
        request: &str,
        end: (&str, &str),
    ) {
        let name = format!("c{client}");
        let kind = request
            .split(',')
            .find(|field| field.starts_with(r#""op":"#))
            .unwrap()
            .replace(r#""op""#, r#""type""#);
        self.send([begun, begun], &name, node, &kind);
        self.send([ended, ended], node, &name, r#""type":"answer""#);
        for (at, event, fields) in [(begun, "invoke", request), (ended, end.0, end.1)] {
            let fields = match fields {
                "" => String::new(),
                fields => format!(",{fields}"),
            };
            let line = format!(
                r#"{{"t":{},"client":"{name}","event":"{event}"{fields}}}"#,
                at * 1000
            );
            self.history.push((at, line));
        }
    }

    pub fn read<T>(mut self, read: impl FnOnce(&Recorded<'_>) -> T) -> T {
        self.messages.order_by_key(|(at, _)| *at);
        self.history.order_by_key(|(at, _)| *at);
        let text = |lines: Vec<(u64, String)>| {
            let lines: Vec<String> = lines.into_iter().map(|(_, line)| line).collect();
            lines.join("\n").into_bytes()
        };
        let files = Files::from_text(text(self.messages), text(self.history));
        read(&files.parse())
    }

    /// Explains an item, or the most instructive one.
    pub fn explain(self, item: Option<&str>) -> Explanation {
        self.read(|run| explain(run, item).unwrap())
    }
}
