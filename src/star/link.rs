//! Gets values to one neighbour, although the network can drop, duplicate and reorder messages.
//!
//! The values from one node to another form a numbered *stream*, as in TCP, and each is
//! retransmitted until it is acknowledged. One message type, the *delta*, carries values and acks:
//!
//! ```text
//! {"src": "n3", "dest": "n0",
//!  "body": {"type": "delta", "offset": 7, "values": [41, 42], "ack": 12}}
//! ```
//!
//! This says: "You have acknowledged my first 7 values. Here is everything after them, including
//! any I have already sent. I have your first 12." Each delta thus supersedes all earlier ones,
//! whether or not they arrived.
//!
//! A value passes through [`Link::queue`] and [`Link::transmit`], and then through the neighbour's
//! [`Link::receive`]. On a first reading, skip whatever is marked "Heavy load".

use std::time::{Duration, Instant};

use super::message::{self, Field, Fields, Value};

/// How long a batch collects values. With two hops of 100 ms and no drops, a value takes at most
/// 390 ms. Challenge 3d allows a median of 400 ms and a maximum of 600 ms.
const BATCH_TIME: Duration = Duration::from_millis(190);

/// How long an ack waits for a delta to ride on. After that, a delta is sent just to carry it.
const ACK_DELAY: Duration = Duration::from_millis(1000);

/// How long a node waits for an ack before retransmitting. This must exceed one round trip
/// (200 ms) plus [`ACK_DELAY`].
const RETRANSMIT_AFTER: Duration = Duration::from_millis(1400);

/// Heavy load: a delta stops taking values at this many bytes, so that it fits in a line.
const FULL_DELTA: usize = 1 << 20;

/// Heavy load: while this many bytes of values await an ack, a leaf is *busy* and batches too, much
/// as in Nagle's algorithm. A delta per value would repeat them all, so bytes would grow
/// quadratically. A value can then take 580 ms.
const BUSY_LINK: usize = 256;

/// The one message between nodes.
#[derive(Debug)]
pub struct Delta {
    /// The position of `values[0]` in the sender's stream.
    offset: usize,
    values: Vec<Value>,
    /// How many values of the opposite stream the sender has received.
    ack: usize,
}

impl Delta {
    /// Reads a message's body. The error names a field that is missing or invalid.
    pub fn read(body: Fields<'_>) -> Result<Delta, String> {
        Ok(Delta {
            offset: body.count("offset")?,
            values: body.items("values")?.iter().map(Value::new).collect(),
            ack: body.count("ack")?,
        })
    }

    /// Appends the message to `out`, as one line.
    pub fn write(&self, out: &mut Vec<u8>, src: &str, dest: &str) {
        let fields: &[Field<'_>] = &[
            ("offset", &self.offset),
            ("values", &message::list(&self.values)),
            ("ack", &self.ack),
        ];
        message::write(out, src, dest, "delta", fields);
    }
}

/// A neighbour, and the streams to and from it.
///
/// At all times, `acked <= sent <= acked + unacked.len()`: we send only what we have queued, and
/// the neighbour can acknowledge only what we have sent.
#[derive(Clone, Debug, Default)]
pub struct Link {
    pub neighbour: String,
    /// Whether a new value waits for others to share its delta, instead of leaving at once.
    always_batches: bool,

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

    /// Heavy load: whether the last delta left values out. The next waits for an ack or a timeout.
    has_backlog: bool,
}

impl Link {
    /// A link with both streams empty, and no timer running.
    pub fn new(neighbour: &str, always_batches: bool) -> Link {
        Link {
            neighbour: neighbour.into(),
            always_batches,
            ..Link::default()
        }
    }

    /// Appends a value to our stream, and sets the batch timer. It sends nothing.
    pub fn queue(&mut self, now: Instant, value: &Value) {
        let wait = self.batch_time();
        self.unacked.push(value.clone());

        // Heavy load: during a backlog, another delta would have no room for this value.
        if self.has_backlog {
            return;
        }

        expire_by(&mut self.flush_at, now + wait);
    }

    /// How long a value that is about to be queued may wait for others.
    fn batch_time(&self) -> Duration {
        if self.always_batches {
            return BATCH_TIME;
        }

        // Heavy load: a busy leaf batches too.
        if count_to_fill(&self.unacked, BUSY_LINK).is_some() {
            return BATCH_TIME;
        }

        Duration::ZERO
    }

    /// When the first of the running timers expires.
    pub fn deadline(&self) -> Option<Instant> {
        let timers = [self.flush_at, self.retransmit_at, self.ack_at];
        timers.into_iter().flatten().min()
    }

    /// Returns a delta if any timer has expired, and counts it as sent.
    pub fn transmit(&mut self, now: Instant) -> Option<Delta> {
        debug_assert!((self.acked..=self.acked + self.unacked.len()).contains(&self.sent));
        let is_due = self.deadline().is_some_and(|time| time <= now);
        if !is_due {
            return None;
        }

        let values = self.next_values();
        let count = values.len();
        let delta = Delta {
            offset: self.acked,
            values: values.to_vec(),
            ack: self.received,
        };
        self.sent = self.acked + count;

        // Whichever timer has expired, this delta does the work of all three.
        self.flush_at = None;
        self.retransmit_at = (count > 0).then_some(now + RETRANSMIT_AFTER);
        self.ack_at = None;

        // Heavy load: some values may not have fitted.
        self.has_backlog = count < self.unacked.len();

        Some(delta)
    }

    /// The values for the next delta: all that are unacknowledged, even if only our ack is due.
    fn next_values(&self) -> &[Value] {
        // Heavy load: only as many as fill a delta.
        if let Some(count) = count_to_fill(&self.unacked, FULL_DELTA) {
            return &self.unacked[..count];
        }

        &self.unacked
    }

    /// Handles a delta from the neighbour, and returns its values. Some may have arrived before.
    pub fn receive(&mut self, now: Instant, delta: Delta) -> Vec<Value> {
        self.handle_ack(now, delta.ack);
        self.handle_values(now, delta.offset, &delta.values);
        delta.values
    }

    /// Forgets the values that the neighbour has acknowledged.
    fn handle_ack(&mut self, now: Instant, ack: usize) {
        // An ack can be old news, or even go backwards if its delta was delayed. An ack beyond
        // `sent` counts the stream that this node sent before it restarted.
        if ack <= self.acked || ack > self.sent {
            return;
        }

        self.unacked.drain(..ack - self.acked);
        self.acked = ack;
        if self.acked == self.sent {
            self.retransmit_at = None;
        }

        // Heavy load: the ack has made room for values that the last delta left out.
        if self.has_backlog {
            self.flush_at = Some(now);
        }
    }

    /// Sets the ack timer, and counts the neighbour's values as received.
    fn handle_values(&mut self, now: Instant, offset: usize, values: &[Value]) {
        let end = offset + values.len();

        // Acknowledge duplicates too, in case the first ack was dropped.
        if !values.is_empty() {
            expire_by(&mut self.ack_at, now + ACK_DELAY);
        }

        // Heavy load: the sender of a full delta can send nothing new until it has our ack. Only
        // new values get that at once. If a duplicate did, the reply could be duplicated in turn,
        // and messages would multiply.
        if end > self.received && count_to_fill(values, FULL_DELTA).is_some() {
            self.ack_at = Some(now);
        }

        // Jumping to `end` is safe only because `offset` is a count that we acknowledged earlier.
        // So we already have every value before it, unless we have restarted since.
        self.received = self.received.max(end);
    }

    /// Heavy load: gives the neighbour this much more time for its ack.
    pub fn postpone_retransmission(&mut self, time: Duration) {
        self.retransmit_at = self.retransmit_at.map(|deadline| deadline + time);
    }
}

/// Makes a timer expire no later than `time`. If it is due sooner, it is not postponed.
fn expire_by(timer: &mut Option<Instant>, time: Instant) {
    *timer = Some(timer.map_or(time, |deadline| deadline.min(time)));
}

/// Heavy load: how many of `values` fill `size` bytes, or `None` if even all of them do not.
fn count_to_fill(values: &[Value], size: usize) -> Option<usize> {
    let (mut count, mut bytes) = (0, 0);
    while bytes < size {
        bytes += values.get(count)?.length();
        count += 1;
    }
    Some(count)
}
