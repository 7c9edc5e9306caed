//! Tracks what `lin-kv` and `seq-kv` stored over time, to find the calls worth annotating.
//!
//! The testbed runs the services, so it records which replies were stale. Current values are
//! derived from the successful writes.

use std::collections::BTreeMap;

use hubcast::json::Json;
use hubcast::workload::Name;

use super::Exchanges;
use super::body::clip;
use crate::recording::reader::{Operation, Party, Recorded};
use crate::sim::world::services::NAMES;
use crate::support::words::seconds;
use crate::workloads::Mark;

/// How far back to search, in operations or in a node's reads of one key.
const MAX_SEARCHED: usize = 64;

/// Identifies a stored value by service index and JSON key.
pub type Key = (usize, String);

/// An annotation on a message, and the earlier write that it refers to.
#[derive(Debug)]
pub struct Note {
    pub text: String,
    pub write: Option<usize>,
}

/// A run's annotations. Messages are indices into [`Recorded::messages`].
#[derive(Debug, Default)]
pub struct Ledger {
    /// Replies served from an old state.
    pub stale: BTreeMap<usize, Note>,
    /// Writes that overwrote a value their sender had not seen, or lowered one that only grows.
    pub overwrites: BTreeMap<usize, Note>,
    /// The requests for each key, in the order they were served.
    pub calls: BTreeMap<Key, Vec<usize>>,
}

/// The parts of a key's history needed for annotations. Values are JSON.
#[derive(Default)]
struct Register {
    latest: Option<Stored>,
    /// The values that each node has read, and when they reached it.
    read: BTreeMap<Party, Vec<(String, Option<Mark>)>>,
    /// The last value that each node changed the key to.
    written: BTreeMap<Party, String>,
}

/// A key's current value.
struct Stored {
    value: String,
    /// The last write that stored it.
    last_write: usize,
    /// The reply to the first write that did.
    first_reply: usize,
}

/// The key named in a service request.
pub fn key_of(run: &Recorded<'_>, index: usize) -> Option<Key> {
    let message = &run.messages[index];
    let Party::Service(service) = message.dest else {
        return None;
    };
    Some((service, message.body.load().get("key")?.to_string()))
}

/// A field's JSON text, or `null` if it is absent.
fn field(body: &Json<'_>, name: &str) -> String {
    body.get(name).unwrap_or(&Json::Null).to_string()
}

impl Ledger {
    /// Replays the services' replies in the order they were sent.
    pub fn new(exchanges: &Exchanges<'_>) -> Ledger {
        let run = exchanges.run;
        let is_grow_only = is_grow_only(run);
        let mut ledger = Ledger::default();
        let mut registers: BTreeMap<Key, Register> = BTreeMap::new();
        for (index, reply) in run.messages.iter().enumerate() {
            let (Party::Service(service), Some(call)) = (reply.src, exchanges.request(index))
            else {
                continue;
            };

            let node = reply.dest;
            let body = run.messages[call].body.load();
            let key = (service, field(&body, "key"));
            ledger.calls.entry(key.clone()).or_default().push(call);

            // `lww-kv` has no single latest value.
            if NAMES[service] == "lww-kv" {
                continue;
            }
            let register = registers.entry(key).or_default();
            if reply.is_stale
                && let Some(latest) = &register.latest
            {
                let since = seconds(run.messages[latest.first_reply].sent.time);
                let text = format!("stale: {} since {since}", clip(&latest.value));
                let write = exchanges.request(latest.first_reply);
                ledger.stale.insert(index, Note { text, write });
            }

            // Only a successful write to the current state gets past this, with its value.
            let value = match reply.kind() {
                // An error means that the key has no value yet.
                _ if run.messages[call].kind() == "read" => {
                    let reads = register.read.entry(node).or_default();
                    reads.drain(..reads.len().saturating_sub(MAX_SEARCHED));
                    reads.push((field(&reply.body.load(), "value"), reply.arrived));
                    continue;
                }
                _ if reply.is_stale => continue,
                "cas_ok" => field(&body, "to"),
                "write_ok" => {
                    let value = field(&body, "value");
                    let note = register.describe_overwrite(exchanges, call, &value);
                    let note = note.or_else(|| {
                        let decrease = register.describe_decrease(exchanges, call, &value);
                        decrease.filter(|_| is_grow_only)
                    });
                    ledger.overwrites.extend(note.map(|note| (call, note)));
                    value
                }
                _ => continue,
            };

            // Writing the same value again changes neither who stored it nor since when.
            let same = register.latest.take().filter(|old| old.value == value);
            if same.is_none() {
                register.written.insert(node, value.clone());
            }
            register.latest = Some(Stored {
                value,
                last_write: call,
                first_reply: same.map_or(index, |old| old.first_reply),
            });
        }
        ledger
    }

    pub fn note(&self, index: usize) -> Option<&Note> {
        self.stale.get(&index).or(self.overwrites.get(&index))
    }
}

impl Register {
    /// Describes the value that `call` overwrites with `new`, unless that is harmless.
    fn describe_overwrite(
        &self,
        exchanges: &Exchanges<'_>,
        call: usize,
        new: &str,
    ) -> Option<Note> {
        let run = exchanges.run;
        let latest = self.latest.as_ref()?;
        let (old, earlier) = (&latest.value, latest.last_write);
        let (first, second) = (&run.messages[earlier], &run.messages[call]);
        let reads = self.read.get(&second.src).map_or(&[][..], Vec::as_slice);
        let has_read = reads
            .iter()
            .any(|(value, arrived)| value == old && arrived.is_some_and(|at| at < second.sent));

        // Writing the same value loses an update only if both writers derived it from a read, as
        // when two nodes read 5 and write 6.
        let is_mere_copy = new == old && reads.is_empty();
        if has_read || is_mere_copy {
            return None;
        }

        let (shown, name) = (clip(old), run.name(second.src));
        if self.written.get(&second.src) != Some(old) {
            return Some(Note {
                text: format!("replaces {shown}, which {name} had not read"),
                write: exchanges.request(latest.first_reply),
            });
        }

        let has_raced_itself = first.src == second.src
            && !reads.is_empty()
            && were_concurrent(run, second.src, [first.sent, second.sent]);
        has_raced_itself.then(|| Note {
            text: format!("replaces {shown}, written for a concurrent request"),
            write: Some(earlier),
        })
    }

    /// Describes the number that `call` lowers to `new`, if another node stored it. A node that
    /// lowers its own number may be releasing a lock.
    fn describe_decrease(&self, exchanges: &Exchanges<'_>, call: usize, new: &str) -> Option<Note> {
        let latest = self.latest.as_ref()?;
        let (old, new): (i64, i64) = (latest.value.parse().ok()?, new.parse().ok()?);
        let write = exchanges.request(latest.first_reply)?;

        let messages = &exchanges.run.messages;
        (new < old && messages[write].src != messages[call].src).then(|| Note {
            text: format!("replaces {old} with a lower number"),
            write: Some(write),
        })
    }
}

/// Whether the workload's numbers only ever grow, as offsets and sums of increments do.
fn is_grow_only(run: &Recorded<'_>) -> bool {
    let is_decrement = |operation: &Operation<'_>| {
        let delta = operation.request.get("delta").and_then(Json::as_int);
        delta.is_some_and(|delta| delta < 0)
    };
    let has_numbers = matches!(run.workload(), Some(Name::GCounter | Name::Kafka));
    has_numbers && !run.operations.iter().any(is_decrement)
}

/// Whether a node had two updates in progress at `first`, and one was still open at `second`.
fn were_concurrent(run: &Recorded<'_>, node: Party, [first, second]: [Mark; 2]) -> bool {
    let begun = run.operations.partition_point(|each| each.begun < first);
    let is_open = |each: &Operation<'_>, at| each.ended.is_none_or(|ended| ended > at);
    let open: Vec<&Operation<'_>> = run.operations[..begun]
        .iter()
        .rev()
        .take(MAX_SEARCHED)
        .filter(|each| each.node.map(Party::Node) == Some(node) && each.kind != "read")
        .filter(|each| is_open(each, first))
        .collect();
    open.len() > 1 && open.iter().any(|each| is_open(each, second))
}
