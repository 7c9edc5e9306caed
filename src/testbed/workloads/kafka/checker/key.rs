//! One key's log, reconstructed from the entries in all replies.

use std::collections::BTreeMap;

use crate::workloads::{
    AnomalyKind, Contradiction, Mark, Operation, OperationId, Problems, Verdict,
};

#[derive(Debug, Default)]
pub struct KeyLog {
    messages: BTreeMap<i64, Message>,
    /// The messages at each offset. With a correct node, there is only one.
    entries: BTreeMap<i64, Vec<i64>>,
    highest_polled: Option<i64>,
    /// Whether a poll returned this key with no entries.
    pub was_empty: bool,
    /// Whether a poll returned this key even though it wasn't requested.
    pub was_unrequested: bool,
    /// For each offset, the start of the last poll that stopped just short of it.
    ends: BTreeMap<i64, Mark>,
    /// The latest poll from each offset. A poll supersedes earlier ones at or above its offset.
    polls: BTreeMap<i64, OperationId>,
    /// The polls that have not succeeded, with their requested offsets.
    open_polls: BTreeMap<OperationId, i64>,
    /// Each client's last successful poll.
    last_polls: BTreeMap<usize, LastPoll>,
}

/// How far a client has read a log.
#[derive(Debug)]
struct LastPoll {
    node: String,
    begun: Mark,
    /// The offset that it would poll next; `None` if the node had nothing more to return.
    next: Option<i64>,
    /// Whether it returned anything new for this key.
    has_advanced: bool,
}

/// The history of one message.
#[derive(Debug, Default)]
struct Message {
    sent: OperationId,
    /// When the message became known.
    known: Option<Mark>,
    is_acknowledged: bool,
    is_polled: bool,
    /// Its offsets, paired with the operation that first reported each. A correct node assigns only
    /// one.
    offsets: Vec<(i64, OperationId)>,
    /// The error code, if its send failed with a definite error.
    rejected: Option<i64>,
}

/// Formats a message's name as `trace` expects it.
pub fn item(key: i64, message: i64) -> String {
    format!("{key}/{message}")
}

/// A message at an offset.
#[derive(Clone, Copy)]
pub struct Entry {
    pub offset: i64,
    pub message: i64,
}

impl KeyLog {
    /// The messages at each occupied offset.
    pub fn entries(&self) -> &BTreeMap<i64, Vec<i64>> {
        &self.entries
    }

    /// The messages that every node must eventually return.
    pub fn required_messages(&self) -> impl Iterator<Item = i64> + '_ {
        self.messages
            .iter()
            .filter(|(_, sent)| sent.known.is_some() && sent.rejected.is_none())
            .map(|(&message, _)| message)
    }

    pub fn begin_send(&mut self, operation: OperationId, message: i64) {
        self.messages.entry(message).or_default().sent = operation;
    }

    pub fn send_of(&self, message: i64) -> OperationId {
        self.messages
            .get(&message)
            .map_or(OperationId::default(), |sent| sent.sent)
    }

    /// Records an acknowledged send. Returns `false` if no client sent the message.
    pub fn handle_send_ok(
        &mut self,
        replied: Mark,
        key: i64,
        entry: Entry,
        problems: &mut Problems,
    ) -> bool {
        let Some(sent) = self.messages.get_mut(&entry.message) else {
            return false;
        };
        sent.known.get_or_insert(replied);
        sent.is_acknowledged = true;
        let operation = sent.sent;
        self.insert(operation, key, entry, problems);
        true
    }

    /// Records that a send failed with a definite error.
    pub fn handle_rejection(&mut self, message: i64, code: i64) {
        self.messages.entry(message).or_default().rejected = Some(code);
    }

    /// Records one entry from a poll's reply.
    pub fn handle_poll(
        &mut self,
        poll: &Operation,
        key: i64,
        entry: Entry,
        problems: &mut Problems,
    ) {
        let (id, node) = (poll.operation_id(), &poll.node);
        let Entry { offset, message } = entry;
        self.highest_polled = self.highest_polled.max(Some(offset));
        let Some(sent) = self.messages.get_mut(&message) else {
            let text = format!(
                "a poll at {node} returned message {message} for key {key}, which no client had \
                 sent"
            );
            let (item, kind) = (item(key, message), AnomalyKind::UnknownMessage);
            return problems.add_about(Contradiction::new(item, kind, [], id, text));
        };
        sent.known.get_or_insert(poll.ended);
        sent.is_polled = true;
        self.insert(id, key, entry, problems);
    }

    /// Records that a poll's reply stopped short of `offset`.
    pub fn add_end(&mut self, offset: i64, begun: Mark) {
        let last = self.ends.entry(offset).or_insert(begun);
        *last = begun.max(*last);
    }

    pub fn begin_poll(&mut self, from: i64, poll: OperationId) {
        self.open_polls.insert(poll, from);
    }

    /// Records that a poll starting at offset `from` succeeded.
    pub fn add_request(&mut self, from: i64, poll: OperationId) {
        self.open_polls.remove(&poll);
        while let Some((&later, _)) = self.polls.range(from..).next_back() {
            self.polls.remove(&later);
        }
        self.polls.insert(from, poll);
    }

    /// Records the offset that a client polled `from`, and the one that it would poll `next`, which
    /// is `None` if it has reached the end.
    pub fn set_progress(&mut self, poll: &Operation, from: i64, next: Option<i64>) {
        let last = LastPoll {
            node: poll.node.clone(),
            begun: poll.begun,
            next,
            has_advanced: next > Some(from),
        };
        self.last_polls.insert(poll.client, last);
    }

    /// Whether the clients at `node`, or at all nodes, were still advancing towards a message when
    /// they stopped polling. If one found the end of the log first, or got past it, it is missing.
    pub fn is_unreached(&self, message: i64, node: Option<&str>) -> bool {
        let sent = &self.messages[&message];
        let offset = sent.offsets.first().map(|(offset, _)| *offset);

        let mut polls = self
            .last_polls
            .values()
            .filter(|poll| Some(poll.begun) > sent.known)
            .filter(|poll| node.is_none_or(|node| node == poll.node))
            .peekable();
        polls.peek().is_some() && polls.all(|poll| poll.next.is_some() && poll.next <= offset)
    }

    /// Inserts an entry reported by `operation`, and checks that neither the message nor the offset
    /// was already assigned elsewhere.
    fn insert(&mut self, operation: OperationId, key: i64, entry: Entry, problems: &mut Problems) {
        let Entry { offset, message } = entry;
        let sent = self.messages.entry(message).or_default();
        if sent.offsets.iter().any(|(recorded, _)| *recorded == offset) {
            return;
        }

        let send = sent.sent;
        let item = item(key, message);

        // A message must have only one offset.
        if let Some((other, first)) = sent.offsets.first() {
            let text =
                format!("message {message} of key {key} has two offsets, {other} and {offset}");
            let earlier = [send, *first];
            let found =
                Contradiction::new(&item, AnomalyKind::TwoOffsets, earlier, operation, text);
            problems.add_about(found);
        }
        sent.offsets.push((offset, operation));

        // An offset must hold only one message.
        let occupants = self.entries.entry(offset).or_default();
        occupants.push(message);
        if let [other, _, ..] = occupants[..] {
            let earlier = &self.messages[&other];
            let reported = earlier.offsets.iter().find(|(at, _)| *at == offset);
            let (_, reporter) =
                *reported.expect("a message at an offset should have recorded that offset");

            let is_first_send = reporter == earlier.sent;
            let is_second_send = operation == send;
            let text = if is_first_send && is_second_send {
                format!(
                    "offset {offset} of key {key} was assigned twice: to messages {other} and \
                     {message}"
                )
            } else {
                let first = if is_first_send { "a send_ok" } else { "a poll" };
                let second = if is_second_send {
                    "a send_ok"
                } else {
                    "a poll"
                };
                format!(
                    "offset {offset} of key {key} has two messages: {other} in {first}, and \
                     {message} in {second}"
                )
            };

            let earlier = [reporter, send];
            let found =
                Contradiction::new(item, AnomalyKind::SharedOffset, earlier, operation, text);
            problems.add_about(found);
        }
    }

    /// Reports acknowledged messages that no poll returned.
    pub fn check_lost(&self, key: i64, problems: &mut Problems, verdict: &mut Verdict) {
        for (&message, sent) in self.messages.iter().filter(|(_, sent)| !sent.is_polled) {
            if !sent.is_acknowledged {
                verdict.never_read += usize::from(sent.rejected.is_none());
                continue;
            }
            let offset = sent.offsets[0].0;

            if let Some((poll, reason)) = self.explain_unpolled(message, offset) {
                let text = format!(
                    "message {message} of key {key} was acknowledged but never polled: {reason}"
                );
                let (item, kind) = (item(key, message), AnomalyKind::UnpolledMessage);
                problems.add_about(Contradiction::new(item, kind, [sent.sent], poll, text));
                verdict.never_read += 1;
                continue;
            }

            // Jepsen only calls a message unseen if no poll got past it.
            let higher = self.highest_polled.filter(|polled| *polled > offset);
            let kind = higher.map_or(AnomalyKind::UnseenMessage, |_| AnomalyKind::LostMessage);
            let higher = higher.map_or(String::new(), |polled| {
                format!(", although polls reached offset {polled}")
            });
            let text = format!(
                "message {message} is lost: it was acknowledged at offset {offset} of key {key}, \
                 but no poll returned it{higher}"
            );

            let poll = self.polls.range(..=offset).next_back();
            let poll = poll.filter(|(_, poll)| Some(poll.begun) > sent.known);
            let last = poll.map_or(sent.sent, |(_, poll)| *poll);
            let item = item(key, message);
            let found = Contradiction::new(item, kind, [sent.sent], last, text);
            problems.add_about(found);
            verdict.lost.push(message);
        }
    }

    /// Why the polls do not show that a message at `offset` is lost, and the last poll that asked
    /// for it. `None` if they do.
    fn explain_unpolled(&self, message: i64, offset: i64) -> Option<(OperationId, String)> {
        if self.highest_polled > Some(offset) {
            return None;
        }

        let succeeded = self.polls.range(..=offset).next_back().map(|(_, id)| id);
        let failed = self
            .open_polls
            .iter()
            .rev()
            .take_while(|(open, _)| Some(*open) > succeeded)
            .find(|(_, from)| **from <= offset);
        if let Some((&poll, _)) = failed {
            let reason = "the last poll that asked for it, or that poll's commit, did not succeed";
            return Some((poll, reason.into()));
        }

        if self.highest_polled == Some(offset) || !self.is_unreached(message, None) {
            return None;
        }

        let known = self.messages[&message].known;
        let is_advancing = |poll: &LastPoll| poll.has_advanced && Some(poll.begun) > known;
        if !self.last_polls.values().any(is_advancing) {
            let reason = "the last polls returned only other keys, so it is either missing or did \
                          not fit into the replies";
            return Some((*succeeded?, reason.into()));
        }

        let reason = format!(
            "the final polls were still advancing, but ran out of time before offset {offset}; \
             return more messages per poll, or reply sooner"
        );
        Some((*succeeded?, reason))
    }

    /// Reports messages that a poll returned even though their send was rejected.
    pub fn check_rejected(&self, key: i64, problems: &mut Problems) {
        for (&message, sent) in self.messages.iter().filter(|(_, sent)| sent.is_polled) {
            if let (Some(code), Some((_, poll))) = (sent.rejected, sent.offsets.first()) {
                let text = format!(
                    "message {message} of key {key} was returned by a poll, although its send \
                     failed with definite error {code}"
                );
                let (item, kind) = (item(key, message), AnomalyKind::RejectedMessage);
                problems.add_about(Contradiction::new(item, kind, [sent.sent], *poll, text));
            }
        }
    }

    /// Checks for a key that polls only ever returned empty, which crashes Maelstrom's checker. If
    /// the key was not requested, the node is at fault and this reports a problem. Otherwise it
    /// returns `true`: the reply is allowed, and only unlucky, since nobody sent to the key.
    pub fn check_empty(&self, key: i64, problems: &mut Problems) -> bool {
        let is_empty = self.was_empty && self.highest_polled.is_none();
        if is_empty && self.was_unrequested {
            problems.add(format!(
                "polls returned key {key} with no messages although it was not requested, which \
                 crashes Maelstrom's checker"
            ));
        }
        is_empty && !self.was_unrequested
    }

    /// Adds the stable latency of each polled message.
    pub fn measure_latencies(&self, verdict: &mut Verdict) {
        let mut ends = self.ends.iter().peekable();
        let mut last_absent: Option<Mark> = None;
        for (offset, messages) in &self.entries {
            while let Some((_, &begun)) = ends.next_if(|end| end.0 <= offset) {
                last_absent = last_absent.max(Some(begun));
            }
            let message = messages[0];
            let sent = self.messages.get(&message).filter(|sent| sent.is_polled);
            if let Some(known) = sent.and_then(|sent| sent.known) {
                verdict.add_stable(message, known, last_absent);
            }
        }
    }

    /// Counts the empty offsets below the highest occupied one.
    pub fn count_gaps(&self) -> usize {
        let highest = self
            .entries
            .last_key_value()
            .map_or(-1, |(offset, _)| *offset);
        let filled = self.entries.range(0..).count();
        usize::try_from(highest.saturating_add(1)).map_or(0, |all| all.saturating_sub(filled))
    }
}
