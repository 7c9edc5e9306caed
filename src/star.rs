//! A broadcast node small enough to read in one sitting and port to any language.
//!
//! The first node is the hub and the rest are leaves. A leaf forwards each new value to the hub.
//! The hub batches values briefly, then sends each leaf one message:
//!
//! ```text
//! client -> leaf -> hub (collects for up to 190 ms) -> all other leaves
//! ```
//!
//! The network can drop, duplicate and reorder messages, so the values from one node to another
//! form a numbered stream, as in TCP, and each is retransmitted until it is acknowledged. A single
//! message type carries both values and acks:
//!
//! ```text
//! {"src": "n3", "dest": "n0",
//!  "body": {"type": "delta", "offset": 7, "values": [41, 42], "ack": 12}}
//! ```
//!
//! This says: "You have acknowledged my first 7 values. Here is everything after them, including
//! any I have already sent. I have your first 12." Each message thus supersedes all earlier ones,
//! whether or not they arrived. A value is any JSON. `src/docs/star.md` lists every rule, for a port.
//!
//! The star solves challenges 3a to 3e and loses no values to dropped messages or partitions. It
//! has five limitations, and the lesson (`src/lesson`) shows how hubcast, this project's full
//! node, overcomes them:
//!
//! - It does not adapt: its timers are tuned for 100 ms of latency (`src/lesson/timetable.md`).
//! - It resends every unacknowledged value in every delta, so under load each value travels several
//!   times (chapter 6).
//! - It never gives up on a neighbour. An unreachable one gets the same values forever (chapter 6).
//! - Values stop spreading while the hub is cut off (chapter 7).
//! - A restarted node comes back empty, and its neighbours do not notice (chapter 8). They still
//!   acknowledge its old stream, so it can lose later values too, or retransmit them forever.
//!
//! To watch it work, `trace` prints a short story message by message, and `play` lets you drop the
//! messages yourself. Its tests, in `tests/star/`, take a few seconds:
//!
//! ```text
//! ./run.sh trace --bin star
//! ./run.sh play --bin star
//! ./run.sh efficient --bin star
//! ./run.sh partition --bin star --virtual
//! ./run.sh test --test star
//! ```
//!
//! `src/flood.rs` is the naive node that this one improves on, and `src/star.py` is
//! this node in Python. Afterwards, read the three modules in `src/star/`, which are all it needs.

// Without `path`, Rust would look for the modules beside this file. They and `main` are `pub`
// so that another program can include this one.
#[path = "star/json.rs"]
pub mod json;
#[path = "star/message.rs"]
pub mod message;
#[path = "star/stdio.rs"]
pub mod stdio;

use std::collections::BTreeSet;
use std::io;
use std::time::{Duration, Instant};

use json::Json;
use message::{ErrorCode, Field, Message, Refusal, Value};
use stdio::Input;

/// How long a node batches values. With two hops of 100 ms and no drops, a value takes at most
/// 390 ms, or 580 ms if its leaf batches too. Challenge 3d allows a median of 400 ms and a maximum
/// of 600 ms.
const BATCH_TIME: Duration = Duration::from_millis(190);

/// How long an ack waits to piggyback on a message with new values. After that, it is sent on its
/// own.
const ACK_DELAY: Duration = Duration::from_millis(1000);

/// How long a node waits for an ack before retransmitting. This must exceed one round trip
/// (200 ms) plus [`ACK_DELAY`].
const RETRANSMIT_AFTER: Duration = Duration::from_millis(1400);

/// A delta takes no more values once it holds this many bytes of them, so that it fits in a line.
const FULL_DELTA: usize = 1 << 20;

/// While this many bytes of values await an ack, a leaf is *busy* and batches too, much as in
/// Nagle's algorithm. A delta per value would repeat them all, so bytes would grow quadratically.
const BUSY_LINK: usize = 256;

/// A neighbour, and the streams to and from it.
///
/// At all times, `acked <= sent <= acked + unacked.len()`: we send only what we have queued, and the
/// neighbour can acknowledge only what we have sent.
///
/// Only progress makes us send at once: a new value, or an ack that is higher than before. If a
/// duplicate did, the reply could be duplicated in turn, and messages would multiply.
#[derive(Debug, Default)]
struct Link {
    neighbour: String,
    /// How many of our values the neighbour has acknowledged. This is the offset of `unacked[0]`.
    acked: usize,
    /// The values after those. We keep each one until it is acknowledged.
    unacked: Vec<Value>,
    /// How many of our values we have sent at least once. No true ack can be higher.
    sent: usize,
    /// How many values we have received from the neighbour. This is our ack.
    received: usize,
    /// The batch timer: when to send the values that we have not sent yet.
    flush_at: Option<Instant>,
    /// The retransmission timer: when to stop waiting for an ack of those that we have sent.
    retransmit_at: Option<Instant>,
    /// The ack timer: when to send our ack, if no delta has carried it by then.
    ack_at: Option<Instant>,
    /// Whether the last delta left values out. The next one then waits for an ack or a timeout.
    has_backlog: bool,
}

impl Link {
    /// When the first of the running timers expires.
    fn deadline(&self) -> Option<Instant> {
        let timers = [self.flush_at, self.retransmit_at, self.ack_at];
        timers.into_iter().flatten().min()
    }

    /// The unacknowledged values, or as many of them as fill a delta.
    fn next_values(&self) -> &[Value] {
        let count = count_to_fill(&self.unacked, FULL_DELTA);
        &self.unacked[..count.unwrap_or(self.unacked.len())]
    }
}

/// How many of `values` it takes to fill `size` bytes, or `None` if even all of them do not.
fn count_to_fill(values: &[Value], size: usize) -> Option<usize> {
    let (mut count, mut bytes) = (0, 0);
    while bytes < size {
        bytes += values.get(count)?.length();
        count += 1;
    }
    Some(count)
}

/// The node. It has no clock and does no I/O: the caller passes in the time and the messages.
#[derive(Debug, Default)]
pub struct Star {
    id: String,
    is_hub: bool,
    links: Vec<Link>,
    /// Every value the node has seen, for `read`.
    values: BTreeSet<Value>,
}

impl Star {
    /// Handles one message. Replies to clients are written to `out` immediately.
    ///
    /// # Errors
    ///
    /// Returns the reason if the message is ignored.
    pub fn handle_line(
        &mut self,
        now: Instant,
        line: &[u8],
        out: &mut Vec<u8>,
    ) -> Result<(), String> {
        let json = message::parse(line)?;
        let message = Message::read(&json)?;
        // Replying to a reply could start an endless exchange.
        if message.body.get("in_reply_to").is_some() {
            return Err("a reply, but this node sends no requests".into());
        }

        let result = self.handle_message(now, &message, out);
        result.or_else(|refusal| message.refuse(out, &self.id, refusal))
    }

    /// Acts on a message and replies to it. A missing or invalid field is refused with error 12.
    fn handle_message(
        &mut self,
        now: Instant,
        message: &Message<'_>,
        out: &mut Vec<u8>,
    ) -> Result<(), Refusal> {
        let Message { src, body, .. } = *message;
        match body.text("type")? {
            // A repeated `init` must not add the links again.
            "init" if !self.id.is_empty() => message.reply(out, &self.id, "init_ok", &[]),
            "init" => {
                let nodes = body.texts("node_ids")?;
                self.init(body.text("node_id")?, &nodes)?;
                message.reply(out, &self.id, "init_ok", &[]);
            }
            _ if self.id.is_empty() => {
                return Err(ErrorCode::TemporarilyUnavailable.because("init must come first"));
            }
            // Ignore the suggested topology: every link leads to the hub.
            "topology" => message.reply(out, &self.id, "topology_ok", &[]),
            "broadcast" => {
                self.add_value(now, &body.value("message")?, src);
                message.reply(out, &self.id, "broadcast_ok", &[]);
            }
            "read" => {
                let values = message::list(&self.values);
                message.reply(out, &self.id, "read_ok", &[("messages", &values)]);
            }
            "delta" => {
                let offset = body.count("offset")?;
                let values = body.items("values")?;
                let ack = body.count("ack")?;
                self.handle_delta(now, src, offset, values, ack)?;
                // Nodes send no `msg_id`, so they never get this.
                message.reply(out, &self.id, "delta_ok", &[]);
            }
            _ => return Err(ErrorCode::NotSupported.because("unknown message type")),
        }
        Ok(())
    }

    /// Links the hub to every leaf, or a leaf to the hub.
    fn init(&mut self, id: &str, nodes: &[&str]) -> Result<(), String> {
        if id.is_empty() {
            return Err("node_id is empty".into());
        }
        let (hub, leaves) = nodes.split_first().ok_or("node_ids is empty")?;
        self.id = id.into();
        self.is_hub = *hub == id;

        let neighbours = if self.is_hub { leaves } else { &nodes[..1] };
        for neighbour in neighbours {
            self.links.push(Link {
                neighbour: neighbour.to_string(),
                ..Link::default()
            });
        }
        Ok(())
    }

    /// Stores a value and, if it is new, queues it for every neighbour except the sender.
    fn add_value(&mut self, now: Instant, value: &Value, sender: &str) {
        if !self.values.insert(value.clone()) {
            return;
        }

        for link in &mut self.links {
            if link.neighbour != sender {
                let is_batching = self.is_hub || count_to_fill(&link.unacked, BUSY_LINK).is_some();
                let flush_at = if is_batching { now + BATCH_TIME } else { now };
                link.unacked.push(value.clone());
                // A new value never postpones a batch.
                if !link.has_backlog && link.flush_at.is_none_or(|time| time > flush_at) {
                    link.flush_at = Some(flush_at);
                }
            }
        }
    }

    /// Handles a neighbour's delta: first its ack of our values, then its own values.
    fn handle_delta(
        &mut self,
        now: Instant,
        sender: &str,
        offset: usize,
        values: &[Json],
        ack: usize,
    ) -> Result<(), String> {
        let link = self.links.iter_mut().find(|link| link.neighbour == sender);
        let link = link.ok_or("a delta from a node that is not a neighbour")?;

        // A delayed message carries a stale ack, so keep the highest. An ack for values that we
        // have not sent was meant for an earlier run of this node.
        if link.acked < ack && ack <= link.sent {
            link.unacked.drain(..ack - link.acked);
            link.acked = ack;
            if link.acked == link.sent {
                link.retransmit_at = None;
            }
            if link.has_backlog {
                link.flush_at = Some(now);
            }
        }

        // A delta starts at the last ack its sender got from us, so we already have every earlier
        // value, unless we have restarted since.
        let is_progress = offset + values.len() > link.received;
        link.received = link.received.max(offset + values.len());
        // Acknowledge duplicates too, in case the first ack was dropped.
        if !values.is_empty() && link.ack_at.is_none() {
            link.ack_at = Some(now + ACK_DELAY);
        }

        // The sender of a full delta can send nothing new until it has our ack.
        let values = Vec::from_iter(values.iter().map(Value::new));
        if is_progress && count_to_fill(&values, FULL_DELTA).is_some() {
            link.ack_at = Some(now);
        }

        for value in &values {
            self.add_value(now, value, sender);
        }
        Ok(())
    }

    /// Sends whatever is due, at most one message per neighbour. Call this after handling new
    /// messages, and at the time returned by [`Star::poll_timeout`].
    pub fn end_turn(&mut self, now: Instant, out: &mut Vec<u8>) {
        for link in &mut self.links {
            debug_assert!((link.acked..=link.acked + link.unacked.len()).contains(&link.sent));
            if link.deadline().is_none_or(|time| time > now) {
                continue;
            }

            // Include the unacknowledged values, even if only our ack is due. The message then
            // supersedes all earlier ones, so it does not matter whether they arrived.
            let values = link.next_values();
            let fields: [Field<'_>; 3] = [
                ("offset", &link.acked),
                ("values", &message::list(values)),
                ("ack", &link.received),
            ];
            message::write(out, &self.id, &link.neighbour, "delta", &fields);

            let count = values.len();
            link.sent = link.acked + count;
            link.has_backlog = count < link.unacked.len();
            link.flush_at = None;
            link.retransmit_at = (count > 0).then_some(now + RETRANSMIT_AFTER);
            link.ack_at = None;
        }
    }

    /// Call this with the `time` that it took to write the deltas. The node could read no acks
    /// meanwhile, so a slow write would otherwise cause a needless retransmission.
    pub fn postpone_retransmissions(&mut self, time: Duration) {
        for link in &mut self.links {
            link.retransmit_at = link.retransmit_at.map(|deadline| deadline + time);
        }
    }

    /// Returns the *tick deadline*: when the next message is due, so that the loop must wake even
    /// without input. It is `None` if there is nothing to send.
    pub fn poll_timeout(&self) -> Option<Instant> {
        self.links.iter().filter_map(Link::deadline).min()
    }
}

/// Runs the event loop. Each turn sleeps until a line arrives or the tick deadline passes, replies
/// to the lines that one read completes, and sends whatever is due.
///
/// In other languages, `select` with a timeout can wait for both.
pub fn main() -> io::Result<()> {
    let mut star = Star::default();
    let mut out = Vec::new();
    let mut input = Input::stdin()?;
    let output = stdio::unbuffered(io::stdout())?;

    while !input.has_ended {
        let deadline = star.poll_timeout();
        let wait = deadline.map(|deadline| deadline.saturating_duration_since(Instant::now()));
        let lines = input.wait_and_read(wait)?;

        let now = Instant::now();
        for line in lines {
            let result = line.and_then(|bytes| star.handle_line(now, &bytes, &mut out));
            if let Err(reason) = result {
                stdio::log(&format!("ignored: {reason}"));
            }
            stdio::drain_if_full(&mut out, &output)?;
        }
        stdio::drain(&mut out, &output)?;

        let now = Instant::now();
        star.end_turn(now, &mut out);
        stdio::drain(&mut out, &output)?;
        star.postpone_retransmissions(now.elapsed());
    }
    Ok(())
}
