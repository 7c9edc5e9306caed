//! A broadcast node that can be read in one sitting, and rewritten in any language.
//!
//! The first node is the hub, all others are leaves. A leaf sends a new value to the hub at once.
//! The hub collects values for a moment, then sends them to each leaf in one message:
//!
//! ```text
//! client -> leaf -> hub (collects for up to 190 ms) -> all other leaves
//! ```
//!
//! The network can lose, repeat and reorder messages. So the values from one node to another form
//! a numbered stream, as in TCP, and each value is sent again until it is acknowledged. There is
//! one type of message between nodes, for values and for acks:
//!
//! ```text
//! {"src": "n3", "dest": "n0",
//!  "body": {"type": "delta", "offset": 7, "values": [41, 42], "ack": 12}}
//! ```
//!
//! It means: "You have acknowledged my first 7 values. Here are all values after them, also those
//! that I have sent before. I have your first 12 values." So each message makes up for all messages
//! before it, whether they were lost or not.
//!
//! The star solves challenges 3a to 3e, and loses no value when messages are lost or the network
//! is cut. It cannot do four things. The lesson (`src/lesson`) shows how hubcast, the full node of
//! this project, does them:
//!
//! - It does not adapt. Its times are constants for a latency of 100 ms (`timetable.md`).
//! - It never gives up a neighbour. While one is away, the messages for it grow (chapter 6).
//! - It spreads no values while the hub is cut off (chapter 7).
//! - A restarted node is empty, and its neighbours do not notice (chapter 8).
//!
//! ```text
//! ./run.sh efficient --bin target/release/star
//! ./run.sh partition --bin target/release/star --virtual
//! ```
//!
//! Read `src/flood.rs` first: it is simpler. `star.py`, beside this file, is the same node in
//! Python. After the star, read the four small modules that it uses: [`message`],
//! [`json`](hubcast::json), [`stdio`](hubcast::stdio) and [`time`](hubcast::time).

use std::collections::BTreeSet;
use std::io::{self, Write};
use std::time::Duration;

use hubcast::json::{Json, encode_int};
use hubcast::message::{self, Message};
use hubcast::stdio::{Arrival, Input, Line, LogOutput};
use hubcast::time::Instant;

/// How long the hub collects values. Two hops take 100 ms each. So a value takes at most 390 ms if
/// no message is lost. Challenge 3d allows a median of 400 ms, and a maximum of 600 ms.
const BATCH_TIME: Duration = Duration::from_millis(190);

/// How long an ack waits for the next message with new values, which takes it along. After that the
/// ack gets a message of its own.
const ACK_DELAY: Duration = Duration::from_millis(1000);

/// How long a node waits for an ack before it sends the same values again. It must be longer than a
/// round trip (200 ms) and [`ACK_DELAY`] together.
const RETRANSMIT_AFTER: Duration = Duration::from_millis(1400);

/// One neighbour, and the two streams between it and this node.
#[derive(Debug, Default)]
struct Link {
    neighbour: String,
    /// All values for the neighbour. A value's index is its number in the stream.
    stream: Vec<i64>,
    /// How many values of `stream` the neighbour has acknowledged.
    acked: usize,
    /// How many values of the neighbour's stream have arrived. This is our ack.
    received: usize,
    /// When `stream[acked..]` is sent next, for the first time or again.
    send_at: Option<Instant>,
    /// When our ack is sent, at the latest.
    ack_at: Option<Instant>,
}

/// The node. It reads no clock and does no I/O: its caller passes in the time and the messages.
#[derive(Debug, Default)]
pub struct Star {
    id: String,
    is_hub: bool,
    links: Vec<Link>,
    /// All values that the node has, for `read`.
    values: BTreeSet<i64>,
}

impl Star {
    /// Handles one message. Replies to clients go to `out` at once.
    ///
    /// # Errors
    ///
    /// The reason why the message is ignored.
    pub fn handle_line(
        &mut self,
        now: Instant,
        line: &[u8],
        out: &mut Vec<u8>,
    ) -> Result<(), String> {
        let json = Json::parse(line).map_err(|error| error.to_string())?;
        let message = Message::read(&json)?;
        let (src, kind, body) = (message.src, message.kind()?, message.body);
        if self.id.is_empty() && kind != "init" {
            return Err(format!("{kind} before init"));
        }
        // Only the reply to `read` has values.
        let (reply, values) = match kind {
            "init" => {
                let to_string = |name: &Json| name.as_str().map(String::from);
                let nodes = body.list("node_ids", "a string", to_string)?;
                self.init(body.text("node_id")?, &nodes)?;
                ("init_ok", None)
            }
            // The star ignores Maelstrom's proposal: all links lead to the hub.
            "topology" => ("topology_ok", None),
            "broadcast" => {
                self.add_value(now, body.int("message")?, src);
                ("broadcast_ok", None)
            }
            "read" => ("read_ok", Some(&self.values)),
            "delta" => {
                let offset = body.count("offset")? as usize;
                let values = body.list("values", "an integer", Json::as_int)?;
                let ack = body.count("ack")? as usize;
                return self.handle_delta(now, src, offset, &values, ack);
            }
            _ => ("error", None),
        };
        let msg_id = message.msg_id.ok_or("no msg_id to reply to")?;
        message::write(out, &self.id, src, |body| {
            body.word("type", reply);
            body.value("in_reply_to", msg_id);
            if reply == "error" {
                body.int("code", 10); // Maelstrom's "not supported"
            }
            if let Some(values) = values {
                body.list("messages", values, |value, out| encode_int(*value, out));
            }
        });
        Ok(())
    }

    /// The hub gets a link to each leaf. A leaf gets one link, to the hub.
    fn init(&mut self, id: &str, nodes: &[String]) -> Result<(), String> {
        let (hub, leaves) = nodes.split_first().ok_or("node_ids is empty")?;
        self.id = id.into();
        self.is_hub = hub == id;
        let neighbours = if self.is_hub { leaves } else { &nodes[..1] };
        let link = |neighbour: &String| Link {
            neighbour: neighbour.clone(),
            ..Link::default()
        };
        self.links = neighbours.iter().map(link).collect();
        Ok(())
    }

    /// Stores a value. A new value goes to all neighbours except its sender.
    fn add_value(&mut self, now: Instant, value: i64, sender: &str) {
        if !self.values.insert(value) {
            return;
        }
        let send_at = if self.is_hub { now + BATCH_TIME } else { now };
        for link in &mut self.links {
            if link.neighbour != sender {
                link.stream.push(value);
                // The first value of a batch sets the time for the whole batch. If only old values
                // wait to be sent again, the new value brings that forward.
                if link.send_at.is_none_or(|time| time > send_at) {
                    link.send_at = Some(send_at);
                }
            }
        }
    }

    /// Handles a neighbour's message: its ack for our values, then its own values.
    fn handle_delta(
        &mut self,
        now: Instant,
        sender: &str,
        offset: usize,
        values: &[i64],
        ack: usize,
    ) -> Result<(), String> {
        let link = self.links.iter_mut().find(|link| link.neighbour == sender);
        let link = link.ok_or("a delta from a node that is not a neighbour")?;

        // A late message has an old ack, so the highest one counts. An ack beyond the stream is for an
        // earlier run of this node.
        if ack <= link.stream.len() {
            link.acked = link.acked.max(ack);
        }
        if link.acked == link.stream.len() {
            link.send_at = None;
        }

        // A delta begins after the last ack that its sender has from this node. So this node has all
        // values before it, unless it was restarted since then.
        link.received = link.received.max(offset + values.len());
        // Repeated values need an ack, too, because the first ack may be lost.
        if !values.is_empty() && link.ack_at.is_none() {
            link.ack_at = Some(now + ACK_DELAY);
        }
        for &value in values {
            self.add_value(now, value, sender);
        }
        Ok(())
    }

    /// Sends what is due: at most one message to each neighbour. The caller calls this after new
    /// messages, and at the time that [`Star::poll_timeout`] returns.
    pub fn end_turn(&mut self, now: Instant, out: &mut Vec<u8>) {
        let is_due = |time: Option<Instant>| time.is_some_and(|time| time <= now);
        for link in &mut self.links {
            if !is_due(link.send_at) && !is_due(link.ack_at) {
                continue;
            }
            // Each message has all values without an ack, even if only our own ack is due. So it
            // replaces all messages before it, and it does not matter whether they were lost.
            let values = &link.stream[link.acked..];
            message::write(out, &self.id, &link.neighbour, |body| {
                body.word("type", "delta");
                body.int("offset", link.acked as i64);
                body.list("values", values, |value, out| encode_int(*value, out));
                body.int("ack", link.received as i64);
            });
            link.ack_at = None;
            link.send_at = if values.is_empty() {
                None
            } else {
                Some(now + RETRANSMIT_AFTER)
            };
        }
    }

    /// When the next message is due; `None` if there is nothing to send.
    pub fn poll_timeout(&self) -> Option<Instant> {
        let links = self.links.iter();
        let times = links.flat_map(|link| [link.send_at, link.ack_at]);
        times.flatten().min()
    }
}

/// Works in turns: sleeps until a line arrives or a message is due, handles all lines that have
/// arrived, and sends what is due.
///
/// In another language, `select` with a timeout can wait for both.
fn main() -> io::Result<()> {
    let (mut star, mut out) = (Star::default(), Vec::new());
    let (mut input, mut log) = (Input::stdin()?, LogOutput::stderr()?);
    // The library's `Instant` counts from the start of the node. So tests can invent the time.
    let start = std::time::Instant::now();
    let clock = || Instant::ZERO + start.elapsed();
    loop {
        let wait = star.poll_timeout().map(|deadline| deadline - clock());
        let arrival = input.wait_and_read(wait, &mut log)?;
        let now = clock();
        while let Some(line) = input.lines.next_line() {
            let result = match line {
                Line::Complete(line) => star.handle_line(now, line, &mut out),
                Line::TooLong => Err("the line is too long".into()),
            };
            if let Err(reason) = result {
                log.push(&format!("ignored: {reason}"));
            }
        }
        star.end_turn(now, &mut out);
        io::stdout().write_all(&out)?;
        io::stdout().flush()?;
        out.clear();
        log.flush(Duration::ZERO);
        if arrival == Arrival::End {
            return Ok(());
        }
    }
}
