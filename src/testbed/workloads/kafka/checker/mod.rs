//! The checker of `kafka`: each key must be a log.
//!
//! An *entry* of a log is a message at an offset. Each message has one offset, and each offset has
//! at most one message. Clients see the entries in the order of their offsets, and no acknowledged
//! message is lost. Messages are integers, and unique for their keys. Offsets without a message are
//! allowed, and a note counts them. A poll may show fewer entries than the log has, even none.
//!
//! # How the checker decides
//!
//! The checker takes the answers in as they arrive, and builds the log of each key from all entries
//! that they show. In the end it compares this log with what each client has seen. An entry is
//! *known* after its `send_ok`, or after a poll that shows it. A poll whose commit failed shows
//! nothing.
//!
//! These are the rules of Maelstrom's `kafka` workload (`jepsen.tests.kafka`):
//!
//! - Unseen messages and lost writes: no poll shows an acknowledged message. The final polls read
//!   all logs from the beginning, so they should show it.
//! - Inconsistent offsets: two messages have the same offset of a key.
//! - Duplicates: one message has two offsets.
//! - Nonmonotonic polls, nonmonotonic sends and skips: see [`order`].
//! - Aborted reads: a poll shows a message whose send was refused with a definite error.
//! - Unknown messages: a poll shows a message that no client had sent to that key. Maelstrom's
//!   checker then ends with an error, and the run is not valid.
//!
//! The testbed's own rules are stricter:
//!
//! - The final polls of *every* node show every known message: see [`final_polls`].
//! - An answer begins at the offset of the request: see [`order`].
//! - Committed offsets, which Maelstrom does not check: see [`committed`].
//!
//! # Cost
//!
//! Each entry of an answer needs a few searches in sorted maps. The verdict is one pass over all
//! logs. The memory grows with the number of messages, not with the number of polls.
//!
//! # Stable latency
//!
//! The *stable latency* of a message is a metric of the testbed, and at least 0. It begins when the
//! message is known. It ends with the beginning of the last poll that asked for the message and
//! whose answer ended before it. Clients poll only the keys that they have assigned, so few polls
//! ask for a new message. The metric is a lower bound of the time until all nodes show the message.
//! An answer can also end early because it is full, which no client can see. Therefore an answer
//! with as many entries as the longest answer proves no absence.

mod committed;
mod final_polls;
mod key;
mod order;

use std::collections::BTreeMap;

use crate::workloads::{Mark, OperationId, Problems, Verdict, name_some, plural};
use committed::Committed;
use final_polls::FinalPolls;
use key::KeyLog;
use order::{LastMessages, Order};

/// An offset for each key: the first offset to poll, or the offset to commit.
pub type Offsets = BTreeMap<i64, i64>;

/// The entries in the answer to a poll: for each key, pairs of an offset and a message.
pub type Entries = BTreeMap<i64, Vec<(i64, i64)>>;

/// The checker's state. Its methods take the operations in the order in which they happen.
#[derive(Debug, Default)]
pub struct Log {
    keys: BTreeMap<i64, KeyLog>,
    /// The order in which clients have sent and polled the messages of each key.
    orders: BTreeMap<i64, Order>,
    /// The last messages of each client.
    clients: BTreeMap<usize, LastMessages>,
    committed: Committed,
    final_polls: FinalPolls,
    /// The maximum number of entries of one key in an answer.
    longest: usize,
    problems: Problems,
}

impl Log {
    /// A client begins to send `message` to `key`.
    pub fn begin_send(&mut self, send: OperationId, key: i64, message: i64) {
        self.keys.entry(key).or_default().begin_send(send, message);
        let last = self.clients.entry(send.client).or_default();
        let order = self.orders.entry(key).or_default();
        order.add_send(last, send, key, message);
    }

    /// The `send_ok` for `message` has arrived, with this offset.
    pub fn handle_send_ok(
        &mut self,
        answered: Mark,
        client: usize,
        (key, message): (i64, i64),
        offset: i64,
    ) {
        let log = self.keys.entry(key).or_default();
        if log.handle_send_ok(answered, key, (offset, message), &mut self.problems) {
            let last = self.clients.entry(client).or_default();
            last.sent.insert(key, message);
        }
    }

    /// The definite error `code` has answered the send of `message`.
    pub fn handle_refusal(&mut self, key: i64, message: i64, code: i64) {
        let log = self.keys.entry(key).or_default();
        log.handle_refusal(message, code);
    }

    /// A client has assigned itself these keys, and no others.
    pub fn handle_assign(&mut self, client: usize, keys: &Offsets) {
        let last = self.clients.entry(client).or_default();
        last.polled.retain(|key, _| keys.contains_key(key));
        last.sent.retain(|key, _| keys.contains_key(key));
    }

    /// A client deliberately polls `key` from the beginning again.
    pub fn handle_rewind(&mut self, client: usize, key: i64) {
        self.clients.entry(client).or_default().polled.remove(&key);
    }

    /// A new client has replaced this one.
    pub fn handle_replacement(&mut self, client: usize) {
        self.clients.remove(&client);
    }

    /// A poll at `node` shows a key or a message that is no integer. Clients use only integers.
    pub fn handle_unknown_item(&mut self, node: &str, item: &str) {
        self.problems.add(format!(
            "a poll at {node} returned {item}, which no client sent"
        ));
    }

    /// A client begins to poll from these offsets.
    pub fn begin_poll(&mut self, poll: OperationId, requested: &Offsets) {
        for (&key, &from) in requested {
            self.keys.entry(key).or_default().begin_poll(from, poll);
        }
    }

    /// `node` has answered a poll from the offsets in `requested` with the entries in `shown`.
    pub fn handle_poll_ok(
        &mut self,
        [begun, answered]: [Mark; 2],
        (client, node): (usize, &str),
        requested: &Offsets,
        shown: &Entries,
    ) {
        let poll = OperationId { begun, client };
        for (&key, entries) in shown {
            let log = self.keys.entry(key).or_default();
            if !requested.contains_key(&key) {
                log.was_unrequested = true;
                self.problems.add_stricter(format!(
                    "a poll at {node} returned key {key}, which was not requested"
                ));
            }
            log.was_empty |= entries.is_empty();
            for &entry in entries {
                log.handle_poll(answered, (poll, node), key, entry, &mut self.problems);
            }
            let last = self.clients.entry(client).or_default();
            let order = self.orders.entry(key).or_default();
            let from = requested.get(&key).copied();
            order.add_poll(last, (poll, node), key, from, entries);
        }
        for (&key, &from) in requested {
            self.keys.entry(key).or_default().add_request(from, poll);
            let entries = shown.get(&key).map_or(&[][..], Vec::as_slice);
            let highest = entries.iter().map(|(offset, _)| *offset).max();
            if entries.is_empty() || entries.len() < self.longest {
                let end = highest.map_or(from, |offset| offset.saturating_add(1));
                self.keys.entry(key).or_default().add_end(end, begun);
            }
            self.longest = self.longest.max(entries.len());
        }
    }

    /// `node` has answered a final poll. The caller also passes this poll to
    /// [`Log::handle_poll_ok`].
    pub fn handle_final_poll(&mut self, node: &str, shown: &Entries) {
        self.final_polls.add(node, shown);
    }

    /// A client of `node` has lost its keys during its final polls, because one of them failed.
    pub fn interrupt_final_polls(&mut self, node: &str) {
        self.final_polls.interrupt(node);
    }

    /// A client begins to commit these offsets.
    pub fn begin_commit(&mut self, offsets: &Offsets) {
        self.committed.begin_commit(offsets);
    }

    /// `node` has acknowledged a commit.
    pub fn handle_commit_ok(&mut self, when: [Mark; 2], node: &str, offsets: &Offsets) {
        self.committed.handle_commit_ok(when, node, offsets);
    }

    /// `node` has answered a request for the committed offsets of `keys`. A key that is not in
    /// `listed` has none. `is_final` means that the request came after everything else.
    pub fn handle_list_ok(
        &mut self,
        when: [Mark; 2],
        (node, is_final): (&str, bool),
        keys: impl Iterator<Item = i64>,
        listed: &Offsets,
    ) {
        for key in keys {
            let offset = listed.get(&key).copied();
            let problems = &mut self.problems;
            (self.committed).handle_list_ok(when, (node, is_final), key, offset, problems);
        }
    }

    /// The verdict on all operations so far.
    pub fn verdict(&self) -> Verdict {
        let mut verdict = Verdict {
            item: "message",
            final_readers: Some(self.final_polls.nodes()),
            ..Verdict::default()
        };
        let mut problems = Problems::default();
        for (&key, log) in &self.keys {
            log.check_lost(key, &mut problems, &mut verdict);
        }
        problems.append(&self.problems);
        let mut gaps = 0;
        for (&key, log) in &self.keys {
            if let Some(order) = self.orders.get(&key) {
                order.check(key, log, &mut problems);
            }
            log.check_refused(key, &mut problems);
            log.measure_latencies(&mut verdict);
            gaps += log.count_gaps();
        }
        self.final_polls.check(&self.keys, &mut problems);
        let keys = self.keys.iter();
        let empty = keys.filter(|(key, log)| log.check_empty(**key, &mut problems));
        let empty: Vec<i64> = empty.map(|(key, _)| *key).collect();
        if !empty.is_empty() {
            let keys = if empty.len() == 1 { "key" } else { "keys" };
            verdict.notes.push(format!(
                "polls returned no messages for {keys} {}, which would crash Maelstrom's checker; \
                 this is not a bug in the node",
                name_some(&empty)
            ));
        }
        verdict.lost.sort_unstable();
        verdict.stable.sort_unstable();
        if gaps > 0 {
            let text = format!(
                "{} skipped, leaving gaps in the log",
                plural(gaps, "offset")
            );
            verdict.notes.push(text);
        }
        verdict.problems = problems;
        verdict
    }
}

#[cfg(test)]
mod tests;
