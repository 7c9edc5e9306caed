//! Clients that send a plan's [streams](crate::torture::plan::Stream).
//!
//! Each request gets its own client: `s0`, `s1` and so on. The workload's checker does not know
//! their keys. Replies and their timing are recorded for the progress checks.

use std::time::Duration;

use hubcast::json::{Json, Object};
use hubcast::message::{ErrorCode, Message};
use hubcast::time::Instant;
use hubcast::workload::Name;

use crate::sim::nodes::cluster;
use crate::support::rng::Rng;
use crate::torture::plan::{BULK_KEY_BYTES, Call, Plan};

/// The filler character for bulk values. It appears nowhere else, so copies can be counted.
pub const VALUE_FILLER: u8 = b'#';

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
    /// How long the reply took, and its error code, if any.
    pub reply: Option<(Duration, Option<i64>)>,
}

impl Exchange {
    /// How long the request took, if it succeeded.
    pub fn latency(&self) -> Option<Duration> {
        let (time, error) = self.reply?;
        error.is_none().then_some(time)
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
        let mut edge = || EDGES[rng.below(EDGES.len() as u64) as usize];
        let msg_id = if call == Call::Edge { edge() } else { 1 };
        self.exchanges.push(Exchange {
            sent: now,
            node,
            call,
            msg_id,
            reply: None,
        });
        cluster::line(&format!("s{number}"), &cluster::name(node), |body| {
            body.int("msg_id", msg_id);
            match call {
                Call::Edge => write_edge(plan.config.workload, number, edge, body),
                _ => write_call(plan.config.workload, number, call, body),
            }
        })
    }

    /// Records a reply. Returns false if it is for another kind of client.
    ///
    /// # Errors
    ///
    /// Explains why a correct node would never send this reply.
    pub fn handle_reply(&mut self, now: Instant, reply: &Message<'_>) -> Result<bool, String> {
        use ErrorCode::*;
        let Some(number) = reply.dest.strip_prefix('s') else {
            return Ok(false);
        };
        let number: Option<usize> = number.parse().ok();
        let exchange = number.and_then(|number| self.exchanges.get_mut(number));
        let msg_id = reply.body.int("in_reply_to")?;
        let exchange = exchange
            .filter(|exchange| exchange.reply.is_none() && exchange.msg_id == msg_id)
            .ok_or("no client waits for this reply")?;
        let is_error = reply.body.text("type")? == "error";
        let error = is_error.then(|| reply.body.int("code")).transpose()?;
        exchange.reply = Some((now - exchange.sent, error));
        let allowed: &[ErrorCode] = match exchange.call {
            // These may exceed the limits on what a client can store or read.
            Call::Edge | Call::HugeRead => return Ok(true),
            Call::Read => &[Timeout, TemporarilyUnavailable, KeyDoesNotExist],
            _ => &[Timeout, TemporarilyUnavailable],
        };
        match error {
            Some(code) if allowed.iter().all(|&allowed| allowed as i64 != code) => {
                Err("the request was valid".into())
            }
            _ => Ok(true),
        }
    }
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
    let kind = if workload == Name::Txn { "w" } else { "append" };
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

/// Writes a call by client `number` as a request of this workload.
fn write_call(workload: Name, number: usize, call: Call, body: &mut Object<'_>) {
    let (key, value) = key_and_value(number, call);
    match (workload, call, value.map(text)) {
        (_, Call::BulkKeys(keys), _) => {
            // The two numbers that make a key unique take up eight bytes.
            let prefix = filled(KEY_FILLER, BULK_KEY_BYTES - 8);
            body.word("type", "commit_offsets");
            body.object("offsets", |offsets| {
                for key in 0..keys {
                    let key = format!("{prefix}{number:04}{key:04}");
                    offsets.any_field(&key).push(b'1');
                }
            });
        }
        (Name::Kafka, _, Some(value)) => {
            body.word("type", "send");
            body.text("key", &key);
            body.value("msg", &value);
        }
        (Name::Kafka, _, None) => {
            body.word("type", "poll");
            body.object("offsets", |offsets| offsets.any_field(&key).push(b'0'));
        }
        (Name::Txn | Name::TxnListAppend, _, value) => {
            let reads = match call {
                Call::HugeRead => HUGE_READS,
                _ if value.is_none() => 1,
                _ => 0,
            };
            write_txn(workload, &text(key), value, reads, body);
        }
        (Name::LinKv, _, value) => {
            body.word("type", if value.is_some() { "write" } else { "read" });
            body.text("key", &key);
            if let Some(value) = value {
                body.value("value", &value);
            }
        }
        // Counter increments are always sent as `Call::Edge`.
        _ => body.word("type", "read"),
    }
}

fn write_edge(workload: Name, number: usize, mut edge: impl FnMut() -> i64, body: &mut Object<'_>) {
    // The workload's own clients number their keys from 0.
    let key = match edge() {
        0 => -2,
        key => key,
    };
    match (workload, number % 4) {
        (Name::Kafka, 0) => {
            body.word("type", "send");
            body.text("key", "edge");
            body.int("msg", edge());
        }
        (Name::Kafka, kind) => {
            body.word("type", if kind == 1 { "poll" } else { "commit_offsets" });
            body.object("offsets", |offsets| offsets.int("edge", edge()));
        }
        (Name::LinKv, kind) => {
            let (kind, fields): (_, &[_]) = match kind {
                0 => ("read", &[]),
                1 => ("cas", &["from", "to"]),
                _ => ("write", &["value"]),
            };
            body.word("type", kind);
            body.int("key", key);
            fields.iter().for_each(|field| body.int(field, edge()));
        }
        (Name::Txn | Name::TxnListAppend, _) => {
            write_txn(workload, &Json::Int(key), Some(Json::Int(edge())), 1, body);
        }
        _ => {
            body.word("type", "add");
            body.int("delta", edge());
        }
    }
}
