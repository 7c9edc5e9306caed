//! The `kafka` load: clients append messages to logs, assign themselves keys, poll those keys, and
//! commit the offsets they have polled.
//!
//! The clients mirror Maelstrom's (`maelstrom.workload.kafka`, `jepsen.tests.kafka`):
//!
//! | operation | kind here | requests |
//! |---|---|---|
//! | send | `send` | `send` |
//! | poll | `poll` | `poll`, then `commit_offsets` if the reply has entries |
//! | assign | `list_committed_offsets` | `list_committed_offsets`; none before the final polls |
//! | crash | `crash` | none: the client is replaced by a new one with no keys |
//!
//! - One operation in 64 is an assign. It names one key and, with probability 1/3, also every key
//!   with *unseen* messages, which no poll has returned. The other operations are split evenly
//!   between sends and polls.
//! - A client polls only its assigned keys. Before its first assign, `offsets` is `{}`.
//! - A client keeps its position when it reassigns a key, and polls new keys from 0. Maelstrom's
//!   clients request the committed offsets but ignore them.
//! - An assign that times out counts as failed. Any other timeout is an unknown outcome, and the
//!   client is replaced.
//! - A poll fails if its commit does, but the client's positions still advance.
//! - After the quiet period, each client crashes, assigns all keys, and polls them from the start,
//!   five times a second on average. It stops once it has reached each key's highest known offset,
//!   or after 10 s. If a poll times out, the client has no keys for the rest of the run.
//!
//! All of these count towards messages per operation. Afterwards, the testbed lists all committed
//! offsets at each node to check its own rules. Those requests are not counted.

mod bodies;
mod known;

use std::collections::BTreeMap;
use std::time::Duration;

use hubcast::json::{Json, Object};
use hubcast::message::clip;

use crate::support::rng::Rng;
use crate::workloads::kafka::checker::{Entries, KafkaChecker, Offsets};
use crate::workloads::keys::Pool;
use crate::workloads::{
    AnomalyKind, Fields, KeyDistribution, Kind, Load, LocalEnd, Operation, Profile, Recovery,
    Repetition, Rule, Verdict,
};
use bodies::{
    encode_offsets, find_malformed_entry, list_request, read_entries, read_offsets,
    request_with_offsets, send_request, unknown_items,
};
use known::KnownOffsets;

/// The fraction of operations that are assigns, as in Maelstrom.
const ASSIGN_FRACTION: f64 = 1.0 / 64.0;

/// The fraction of assigns that also name all keys with unseen messages, as in Maelstrom.
const UNSEEN_ASSIGN_FRACTION: f64 = 1.0 / 3.0;

/// The mean time between a client's crashes, as in Maelstrom.
const CRASH_INTERVAL: Duration = Duration::from_secs(30);

/// The schedule of a client's final polls, as in Maelstrom.
const FINAL_POLLS: Repetition = Repetition {
    pause: Duration::from_millis(200),
    limit: Duration::from_secs(10),
};

/// Replies with more entries than this are abbreviated in the recording.
const MAX_RECORDED: usize = 40;

#[derive(Debug, Default)]
pub struct Kafka {
    pool: Pool,
    /// The operation postponed to make room for an assign: its key and, for a send, its message.
    postponed: Option<(i64, Option<i64>)>,
    clients: BTreeMap<usize, Client>,
    known: KnownOffsets,
    /// The highest acknowledged offset of each key.
    accepted: Offsets,
    /// A snapshot of `accepted` taken when a fault ends. A node with these entries also has all
    /// earlier ones.
    required: Offsets,
    checker: KafkaChecker,
}

#[derive(Debug, Default)]
struct Client {
    /// The next offset to poll for each assigned key.
    positions: Offsets,
    /// The offsets that the client's final polls have yet to reach.
    targets: Offsets,
}

/// The highest offset for each key, or -1 if it has no entries.
fn highest_offsets(returned: &Entries) -> Offsets {
    let highest = |entries: &Vec<(i64, i64)>| entries.iter().map(|entry| entry.0).max();
    returned
        .iter()
        .map(|(&key, entries)| (key, highest(entries).unwrap_or(-1)))
        .collect()
}

/// The offsets to commit after a poll: the highest offset of each key with entries.
fn offsets_to_commit(returned: &Entries) -> Offsets {
    let mut offsets = highest_offsets(returned);
    offsets.retain(|key, _| !returned[key].is_empty());
    offsets
}

fn sent_entry(send: &Operation) -> (i64, i64) {
    (send.id, send.fields[1].1.as_int().unwrap_or_default())
}

fn requested_offsets(operation: &Operation) -> Offsets {
    read_offsets(&operation.fields[0].1).unwrap_or_default()
}

fn raise(offsets: &mut Offsets, key: i64, offset: i64) {
    let last = offsets.entry(key).or_insert(offset);
    *last = offset.max(*last);
}

impl Kafka {
    pub fn new(distribution: KeyDistribution) -> Kafka {
        Kafka {
            pool: Pool::new(distribution),
            ..Kafka::default()
        }
    }

    /// Draws an assign to run in place of an operation on `key`.
    fn draw_assign(&self, key: i64, rng: &mut Rng) -> Operation {
        let mut keys = vec![key];
        if rng.chance(UNSEEN_ASSIGN_FRACTION) {
            keys.extend(self.known.unseen_keys().filter(|&unseen| unseen != key));
        }
        list_request(keys.into_iter())
    }

    fn handle_send_ok(&mut self, operation: &Operation, body: &Json<'_>) -> Result<(), String> {
        let Some(offset) = body.get("offset").and_then(Json::as_int) else {
            return Err("replied to a send without an integer offset".into());
        };
        let (key, message) = sent_entry(operation);
        self.checker.handle_send_ok(operation, key, message, offset);
        self.known.handle_send(key, offset);
        raise(&mut self.accepted, key, offset);
        Ok(())
    }

    fn handle_poll_ok(&mut self, operation: &Operation, body: &Json<'_>) -> Result<(), String> {
        let Some(returned) = read_entries(body) else {
            return Err(match find_malformed_entry(body) {
                Some(entry) => format!(
                    "returned {} in a poll instead of an [offset, message] pair",
                    clip(&entry.to_string())
                ),
                None => {
                    "replied to a poll without valid msgs (a list of pairs for each key)".into()
                }
            });
        };
        let from = requested_offsets(operation);
        for item in unknown_items(body) {
            self.checker.handle_unknown_item(&operation.node, &item);
        }
        self.checker.handle_poll_ok(operation, &from, &returned);
        let committed = offsets_to_commit(&returned);
        self.checker.handle_commit_ok(operation, &committed);
        let highest = highest_offsets(&returned);
        let targets = &mut self.clients.entry(operation.client).or_default().targets;
        targets.retain(|key, target| highest.get(key).is_none_or(|offset| offset < target));
        if operation.is_final {
            self.checker.handle_final_poll(&operation.node, &returned);
            if from.is_empty() {
                self.checker.interrupt_final_polls(&operation.node);
            }
            return Ok(());
        }
        for (key, offset) in highest {
            self.known.handle_poll(key, offset);
        }
        Ok(())
    }

    fn handle_assign_ok(&mut self, operation: &Operation, body: &Json<'_>) -> Result<(), String> {
        let Some(listed) = body.get("offsets").and_then(read_offsets) else {
            return Err(
                "replied to list_committed_offsets without valid offsets (an integer for each \
                 key)"
                    .into(),
            );
        };
        let keys: Vec<i64> = operation.fields[0]
            .1
            .as_array()
            .unwrap_or(&[])
            .iter()
            .filter_map(|key| key.as_str()?.parse().ok())
            .collect();
        self.checker.handle_list_ok(operation, &keys, &listed);
        let positions = &mut self.clients.entry(operation.client).or_default().positions;
        *positions = keys
            .iter()
            .map(|key| (*key, positions.get(key).copied().unwrap_or(0)))
            .collect();
        self.checker.handle_assign(operation.client, positions);
        Ok(())
    }
}

impl Load for Kafka {
    fn profile(&self) -> Profile {
        Profile {
            crash_interval: Some(CRASH_INTERVAL),
            repetition: Some(FINAL_POLLS),
            ..Profile::new(&[
                (Kind::Send, &["offset"]),
                (Kind::Poll, &["msgs"]),
                (Kind::CommitOffsets, &[]),
                (Kind::ListCommittedOffsets, &["offsets"]),
                (Kind::Crash, &[]),
            ])
        }
    }

    fn extra_request(&self) -> Option<Operation> {
        Some(list_request(0..self.pool.count()))
    }

    fn handle_replacement(&mut self, client: usize) {
        self.clients.entry(client).or_default().positions.clear();
        self.checker.handle_replacement(client);
    }

    fn next_operation(&mut self, client: usize, rng: &mut Rng) -> Operation {
        let (key, message) = self.postponed.take().unwrap_or_else(|| self.pool.draw(rng));
        if rng.chance(ASSIGN_FRACTION) {
            self.postponed = Some((key, message));
            return self.draw_assign(key, rng);
        }
        let Some(message) = message else {
            let client = self.clients.entry(client).or_default();
            return request_with_offsets(Kind::Poll, &client.positions);
        };
        send_request(key, message)
    }

    fn replay(&mut self, client: usize, kind: Kind, request: &Json<'_>) -> Option<Operation> {
        let int = |text: &Json<'_>| text.as_str()?.parse().ok();
        match kind {
            Kind::Send => Some(send_request(
                request.get("key").and_then(int)?,
                request.get("msg")?.as_int()?,
            )),
            Kind::Poll => {
                let offsets = read_offsets(request.get("offsets")?)?;
                // Every `read` in a story starts at offset 0.
                for (&key, _) in offsets.iter().filter(|(_, offset)| **offset == 0) {
                    self.checker.handle_rewind(client, key);
                }
                Some(request_with_offsets(Kind::Poll, &offsets))
            }
            Kind::CommitOffsets => Some(request_with_offsets(
                Kind::CommitOffsets,
                &read_offsets(request.get("offsets")?)?,
            )),
            Kind::ListCommittedOffsets => Some(list_request(
                request.get("keys")?.as_array()?.iter().filter_map(int),
            )),
            _ => None,
        }
    }

    fn handle_begin(&mut self, operation: &Operation) {
        let id = operation.operation_id();
        match operation.kind {
            Kind::Send => {
                let (key, message) = sent_entry(operation);
                self.checker.begin_send(id, key, message);
            }
            Kind::Poll => self.checker.begin_poll(id, &requested_offsets(operation)),
            // Only stories commit without polling first.
            Kind::CommitOffsets => self.checker.begin_commit(&requested_offsets(operation)),
            _ => {}
        }
    }

    fn final_operation(&mut self, client: usize, count: usize) -> Option<Operation> {
        let known = self.known.highest();
        let state = self.clients.entry(client).or_default();
        let without_request = |kind, end, recorded| Operation {
            recorded,
            local_end: Some(end),
            ..Operation::new(kind)
        };
        match count {
            0 if known.is_empty() => None,
            0 => {
                state.targets.clone_from(known);
                Some(without_request(Kind::Crash, LocalEnd::Crash, None))
            }
            1 => {
                state.positions = known.keys().map(|&key| (key, 0)).collect();
                self.checker.handle_assign(client, &state.positions);
                let recorded = list_request(known.keys().copied()).fields;
                Some(without_request(
                    Kind::ListCommittedOffsets,
                    LocalEnd::Done,
                    Some(recorded),
                ))
            }
            _ if state.targets.is_empty() => None,
            _ => Some(request_with_offsets(Kind::Poll, &state.positions)),
        }
    }

    fn next_request(&mut self, operation: &Operation, body: &Json<'_>) -> Option<Operation> {
        if operation.kind != Kind::Poll {
            return None;
        }
        let returned = read_entries(body)?;
        let client = self.clients.entry(operation.client).or_default();
        let positions = &mut client.positions;
        for (key, offset) in highest_offsets(&returned) {
            raise(positions, key, offset.saturating_add(1));
        }
        let offsets = offsets_to_commit(&returned);
        if offsets.is_empty() {
            return None;
        }
        self.checker.begin_commit(&offsets);
        Some(request_with_offsets(Kind::CommitOffsets, &offsets))
    }

    fn handle_ok(&mut self, operation: &Operation, body: &Json<'_>) -> Result<(), String> {
        match operation.kind {
            Kind::Send => self.handle_send_ok(operation, body),
            Kind::Poll => self.handle_poll_ok(operation, body),
            Kind::CommitOffsets => {
                let offsets = requested_offsets(operation);
                self.checker.handle_commit_ok(operation, &offsets);
                Ok(())
            }
            _ => self.handle_assign_ok(operation, body),
        }
    }

    fn handle_rejection(&mut self, operation: &Operation, code: i64) {
        if operation.kind == Kind::Send {
            let (key, message) = sent_entry(operation);
            self.checker.handle_rejection(key, message, code);
        }
    }

    fn write_reply(&self, body: &Json<'_>, line: &mut Object<'_>) {
        if let Some(offset) = body.get("offset") {
            line.value("offset", offset);
        }
        if let Some(returned) = body.get("msgs") {
            line.value("msgs", returned);
        }
        if let Some(listed) = body.get("offsets") {
            line.value("listed", listed);
        }
    }

    fn shorten(&self, body: &Json<'_>) -> Option<Json<'static>> {
        let count: usize = read_entries(body)?.values().map(Vec::len).sum();
        (count > MAX_RECORDED).then(|| crate::workloads::count("poll_ok", count))
    }

    fn recovery(&mut self) -> Option<&mut dyn Recovery> {
        Some(self)
    }

    fn shown_values(&self, body: &Json<'_>) -> Option<Vec<i64>> {
        Some(
            read_entries(body)?
                .into_values()
                .flatten()
                .map(|(_, message)| message)
                .collect(),
        )
    }

    fn verdict(&self) -> Verdict {
        let mut verdict = self.checker.verdict();
        if verdict.stable.is_empty() {
            let text = "no message was both acknowledged and polled";
            verdict
                .problems
                .add_anomaly(Rule::Stricter, AnomalyKind::NothingStable, text.into());
        }
        verdict
    }
}

impl Recovery for Kafka {
    fn require_accepted(&mut self) -> usize {
        self.required.clone_from(&self.accepted);
        self.required.len()
    }

    fn request(&self) -> (Kind, Fields) {
        (
            Kind::Poll,
            vec![("offsets", encode_offsets(&self.required))],
        )
    }

    fn has_required(&self, body: &Json<'_>) -> Option<bool> {
        let returned = read_entries(body)?;
        let is_returned = |(key, offset): (&i64, &i64)| {
            returned
                .get(key)
                .and_then(|entries| entries.first())
                .is_some_and(|(first, _)| first == offset)
        };
        Some(self.required.iter().all(is_returned))
    }
}

#[cfg(test)]
mod tests;
