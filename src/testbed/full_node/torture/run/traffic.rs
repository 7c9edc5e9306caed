//! Clients that send a plan's [streams](crate::full_node::torture::plan::Stream).
//!
//! Each request gets its own client: `s0`, `s1` and so on. The workload's checker does not know
//! their keys. Replies and their timing are recorded for the progress checks.

use std::time::Duration;

use hubcast::json::{Json, Object};
use hubcast::message::{ErrorCode, Fields, Message};
use hubcast::time::Instant;
use hubcast::workload_name::Name;

use crate::full_node::torture::plan::{BULK_KEY_BYTES, Call, Plan, Traits, VALUE_FILLER};
use crate::full_node::torture::violation::Violation;
use crate::nodes::wire;
use crate::support::rng::Rng;

/// The filler character for bulk keys.
pub const KEY_FILLER: u8 = b'%';

/// The number of reads in a [`Call::HugeRead`]. Together they return 18 MB.
const HUGE_READS: usize = 180;

/// Integers at which arithmetic overflows, a cast wraps or a float rounds.
const EDGES: [i64; 10] = [
    i64::MIN,
    i64::MIN + 1,
    -1,
    0,
    1 << 32,
    (1 << 53) + 1,
    i64::MAX / 1000,
    i64::MAX - 1,
    i64::MAX,
    i64::MAX,
];

/// A request and its outcome.
#[derive(Clone, Copy, Debug)]
pub struct Exchange {
    pub sent: Instant,
    pub node: usize,
    pub call: Call,
    msg_id: i64,
    pub reply: Option<Reply>,
}

/// What the progress checks need to know about a reply.
#[derive(Clone, Copy, Debug)]
pub struct Reply {
    /// How long after its request it came.
    pub delay: Duration,
    /// Its code, if it is an error.
    pub error: Option<i64>,
}

impl Exchange {
    /// How long the request took, if it succeeded.
    pub fn latency(&self) -> Option<Duration> {
        let reply = self.reply?;
        reply.error.is_none().then_some(reply.delay)
    }
}

/// All stream requests so far, indexed by client number.
#[derive(Debug, Default)]
pub struct Traffic {
    pub exchanges: Vec<Exchange>,
}

impl Traffic {
    /// Records a new request, and returns its line.
    pub fn begin(&mut self, plan: &Plan, now: Instant, node: usize, call: Call) -> Vec<u8> {
        let number = self.exchanges.len();
        let rng = &mut Rng::new(plan.seed ^ number as u64, "edges");
        let msg_id = if call == Call::Edge {
            draw_edge(rng)
        } else {
            1
        };
        self.exchanges.push(Exchange {
            sent: now,
            node,
            call,
            msg_id,
            reply: None,
        });

        wire::line(&format!("s{number}"), &wire::name(node), |body| {
            body.int("msg_id", msg_id);
            match call {
                Call::Edge => write_edge(plan.config.workload, number, rng, body),
                _ => write_call(plan.config.workload, number, call, body),
            }
        })
    }

    /// Records a reply. Returns false if it is for another kind of client.
    ///
    /// # Errors
    ///
    /// Explains why a correct node would never send this reply.
    pub fn handle_reply(&mut self, now: Instant, reply: &Message<'_>) -> Result<bool, Violation> {
        let Some(client_number) = reply.dest.strip_prefix('s') else {
            return Ok(false);
        };
        let msg_id = reply
            .body
            .int("in_reply_to")
            .map_err(Violation::MalformedMessage)?;
        let exchange = self
            .find_waiting(client_number, msg_id)
            .ok_or(Violation::UnexpectedStreamReply)?;

        let error = read_error_code(reply.body).map_err(Violation::MalformedMessage)?;
        let delay = now - exchange.sent;
        exchange.reply = Some(Reply { delay, error });

        if error.is_some_and(|code| !is_error_allowed(exchange.call, code)) {
            return Err(Violation::ValidRequestRejected);
        }
        Ok(true)
    }

    /// This client's exchange, if it is still waiting for a reply to `msg_id`.
    fn find_waiting(&mut self, client_number: &str, msg_id: i64) -> Option<&mut Exchange> {
        let index: usize = client_number.parse().ok()?;
        let exchange = self.exchanges.get_mut(index)?;
        let is_waiting = exchange.reply.is_none() && exchange.msg_id == msg_id;
        is_waiting.then_some(exchange)
    }
}

/// A reply's error code, or `None` if it is not an error. Fails if a field is missing.
fn read_error_code(body: Fields<'_>) -> Result<Option<i64>, String> {
    if body.text("type")? != "error" {
        return Ok(None);
    }
    body.int("code").map(Some)
}

/// Whether a correct node may reply to `call` with this error.
fn is_error_allowed(call: Call, code: i64) -> bool {
    use ErrorCode::{KeyDoesNotExist, TemporarilyUnavailable, Timeout};
    let allowed: &[ErrorCode] = match call {
        // These may exceed the limits on what a client can store or read.
        Call::Edge | Call::HugeRead => return true,
        Call::Read => &[Timeout, TemporarilyUnavailable, KeyDoesNotExist],
        _ => &[Timeout, TemporarilyUnavailable],
    };
    allowed.iter().any(|&allowed| allowed as i64 == code)
}

fn draw_edge(rng: &mut Rng) -> i64 {
    EDGES[rng.below(EDGES.len() as u64) as usize]
}

fn text(text: String) -> Json<'static> {
    Json::String(text.into())
}

/// Writes a transaction with one optional write and some reads, all on one key.
fn write_txn(
    workload: Name,
    key: &Json<'static>,
    value: Option<Json<'static>>,
    reads: usize,
    body: &mut Object<'_>,
) {
    let operation = |kind: &str, value| Json::Array(vec![text(kind.into()), key.clone(), value]);
    let kind = if Traits::of(workload).has_registers {
        "w"
    } else {
        "append"
    };
    let write = value.map(|value| operation(kind, value));
    let reads = std::iter::repeat_n(operation("r", Json::Null), reads);
    body.word("type", "txn");
    body.value(
        "txn",
        &Json::Array(write.into_iter().chain(reads).collect()),
    );
}

/// A string of `length` copies of `filler`.
fn filled(filler: u8, length: usize) -> String {
    char::from(filler).to_string().repeat(length)
}

/// The key that client `number` uses for a call, and the value that it writes, if any.
fn key_and_value(number: usize, call: Call) -> (String, Option<String>) {
    match call {
        Call::Read => ("hot".into(), None),
        Call::Write(bytes) => ("hot".into(), Some(filled(b'x', bytes))),
        Call::HugeRead => ("huge".into(), Some(filled(b'x', call.bytes()))),
        _ => {
            let value = filled(VALUE_FILLER, call.bytes());
            (format!("bulk {number}"), Some(value))
        }
    }
}

/// Translates a [`Call`] into this workload's fields in `body`. For example, `Call::Write(3)`, a
/// write of three bytes, becomes `"type":"send","key":"hot","msg":"xxx"` in `kafka`. Calls that
/// need new keys derive them from the client's `number`.
fn write_call(workload: Name, number: usize, call: Call, body: &mut Object<'_>) {
    if let Call::BulkKeys(count) = call {
        write_bulk_keys(number, count, body);
        return;
    }

    // A call with a value is a write, and one without is a read.
    let (key, value) = key_and_value(number, call);
    match (workload, value.map(text)) {
        (Name::Kafka, Some(value)) => {
            body.word("type", "send");
            body.text("key", &key);
            body.value("msg", &value);
        }
        (Name::Kafka, None) => {
            body.word("type", "poll");
            body.object("offsets", |offsets| offsets.any_field(&key).push(b'0'));
        }
        (Name::LinKv, Some(value)) => {
            body.word("type", "write");
            body.text("key", &key);
            body.value("value", &value);
        }
        (Name::LinKv, None) => {
            body.word("type", "read");
            body.text("key", &key);
        }
        (Name::Txn | Name::TxnListAppend, value) => {
            // The transaction writes the value, if any, and then reads the key this many times.
            let reads = match call {
                Call::HugeRead => HUGE_READS,
                Call::Read => 1,
                _ => 0,
            };
            write_txn(workload, &text(key), value, reads, body);
        }
        // `write_edge` writes a counter's increments.
        (Name::GCounter | Name::PnCounter, _) => body.word("type", "read"),
        (Name::Broadcast | Name::GSet | Name::Echo | Name::UniqueIds, _) => {
            unreachable!("{workload:?} has no steady runs")
        }
    }
}

/// Writes a request by client `number` that commits offset 1 for `count` new `kafka` keys.
fn write_bulk_keys(number: usize, count: usize, body: &mut Object<'_>) {
    // The two numbers that make a key unique take up eight bytes.
    let prefix = filled(KEY_FILLER, BULK_KEY_BYTES - 8);
    body.word("type", "commit_offsets");
    body.object("offsets", |offsets| {
        for index in 0..count {
            let key = format!("{prefix}{number:04}{index:04}");
            offsets.any_field(&key).push(b'1');
        }
    });
}

/// Writes a request of this workload whose integers are drawn from [`EDGES`]. Clients take turns
/// among the workload's types of request, by their `number`.
fn write_edge(workload: Name, number: usize, rng: &mut Rng, body: &mut Object<'_>) {
    // The workload's own clients number their keys from 0, so that key is taken.
    let key = match draw_edge(rng) {
        0 => -2,
        key => key,
    };

    match workload {
        Name::Kafka => write_kafka_edge(number, rng, body),
        Name::LinKv => write_lin_kv_edge(number, key, rng, body),
        Name::Txn | Name::TxnListAppend => {
            let value = Json::Int(draw_edge(rng));
            write_txn(workload, &Json::Int(key), Some(value), 1, body);
        }
        Name::GCounter | Name::PnCounter => {
            body.word("type", "add");
            body.int("delta", draw_edge(rng));
        }
        Name::Broadcast | Name::GSet | Name::Echo | Name::UniqueIds => {
            unreachable!("{workload:?} has no steady runs")
        }
    }
}

fn write_kafka_edge(number: usize, rng: &mut Rng, body: &mut Object<'_>) {
    let types = ["send", "poll", "commit_offsets", "commit_offsets"];
    let turn = number % types.len();
    body.word("type", types[turn]);

    let is_send = turn == 0;
    if is_send {
        body.text("key", "edge");
        body.int("msg", draw_edge(rng));
    } else {
        body.object("offsets", |offsets| offsets.int("edge", draw_edge(rng)));
    }
}

fn write_lin_kv_edge(number: usize, key: i64, rng: &mut Rng, body: &mut Object<'_>) {
    let (kind, fields): (_, &[_]) = match number % 4 {
        0 => ("read", &[]),
        1 => ("cas", &["from", "to"]),
        _ => ("write", &["value"]),
    };
    body.word("type", kind);
    body.int("key", key);
    for field in fields {
        body.int(field, draw_edge(rng));
    }
}
