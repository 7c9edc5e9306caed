//! The log of one key, built from all entries that answers have shown.

use std::collections::BTreeMap;

use crate::workloads::{AnomalyKind, Contradiction, Mark, OperationId, Problems, Verdict};

/// The messages and the entries of one key.
#[derive(Debug, Default)]
pub struct KeyLog {
    messages: BTreeMap<i64, Message>,
    /// The messages at each offset. A correct node has one.
    entries: BTreeMap<i64, Vec<i64>>,
    /// The highest offset that a poll has shown.
    highest_polled: Option<i64>,
    /// Whether a poll has shown the key without entries.
    pub was_empty: bool,
    /// Whether a poll has shown the key although it was not in the request.
    pub was_unrequested: bool,
    /// The offsets before which answers ended. For each one, the beginning of the last such poll.
    ends: BTreeMap<i64, Mark>,
    /// The last poll from each offset. One that was followed by a poll from the same or a lower offset
    /// is left out.
    polls: BTreeMap<i64, OperationId>,
    /// The polls that have not succeeded, with the offset that each asked for.
    open_polls: BTreeMap<OperationId, i64>,
}

/// The history of one message.
#[derive(Debug, Default)]
struct Message {
    sent: OperationId,
    /// The moment from which on the message is known.
    known: Option<Mark>,
    is_acknowledged: bool,
    is_polled: bool,
    /// The message's offsets, each with the first operation whose answer has it. A correct node has
    /// one.
    offsets: Vec<(i64, OperationId)>,
    /// The code of the definite error that answered its send.
    refused: Option<i64>,
}

/// The name of a message in `trace`.
pub fn item(key: i64, message: i64) -> String {
    format!("{key}/{message}")
}

impl KeyLog {
    /// The messages at each offset. There is at least one.
    pub fn entries(&self) -> &BTreeMap<i64, Vec<i64>> {
        &self.entries
    }

    /// The messages that every node must show in the end.
    pub fn required_messages(&self) -> impl Iterator<Item = i64> + '_ {
        self.messages
            .iter()
            .filter(|(_, sent)| sent.known.is_some() && sent.refused.is_none())
            .map(|(&message, _)| message)
    }

    /// A client begins to send `message`.
    pub fn begin_send(&mut self, operation: OperationId, message: i64) {
        self.messages.entry(message).or_default().sent = operation;
    }

    /// The send of `message`.
    pub fn send_of(&self, message: i64) -> OperationId {
        let sent = self.messages.get(&message);
        sent.map_or(OperationId::default(), |sent| sent.sent)
    }

    /// A send was acknowledged with this entry. Returns whether a client had sent the message.
    pub fn handle_send_ok(
        &mut self,
        answered: Mark,
        key: i64,
        (offset, message): (i64, i64),
        problems: &mut Problems,
    ) -> bool {
        let Some(sent) = self.messages.get_mut(&message) else {
            return false;
        };
        sent.known.get_or_insert(answered);
        sent.is_acknowledged = true;
        let operation = sent.sent;
        self.insert(operation, key, (offset, message), problems);
        true
    }

    /// The definite error `code` has answered the send of `message`.
    pub fn handle_refusal(&mut self, message: i64, code: i64) {
        self.messages.entry(message).or_default().refused = Some(code);
    }

    /// A poll at `node` shows this entry.
    pub fn handle_poll(
        &mut self,
        answered: Mark,
        (poll, node): (OperationId, &str),
        key: i64,
        (offset, message): (i64, i64),
        problems: &mut Problems,
    ) {
        self.highest_polled = self.highest_polled.max(Some(offset));
        let Some(sent) = self.messages.get_mut(&message) else {
            let text = format!(
                "a poll at {node} returned message {message} for key {key}, which no client had \
                 sent"
            );
            let (item, kind) = (item(key, message), AnomalyKind::UnknownMessage);
            return problems.add_about(Contradiction::new(item, kind, [], poll, text));
        };
        sent.known.get_or_insert(answered);
        sent.is_polled = true;
        self.insert(poll, key, (offset, message), problems);
    }

    /// The answer to a poll that began at `begun` ended before this offset.
    pub fn add_end(&mut self, offset: i64, begun: Mark) {
        let last = self.ends.entry(offset).or_insert(begun);
        *last = begun.max(*last);
    }

    /// A poll begins that asks for the entries from this offset on.
    pub fn begin_poll(&mut self, from: i64, poll: OperationId) {
        self.open_polls.insert(poll, from);
    }

    /// A successful poll has asked for the entries from this offset on.
    pub fn add_request(&mut self, from: i64, poll: OperationId) {
        self.open_polls.remove(&poll);
        self.polls.split_off(&from);
        self.polls.insert(from, poll);
    }

    /// Inserts an entry from the answer to this operation. Reports a second offset of the message, and
    /// a second message at the offset.
    fn insert(
        &mut self,
        operation: OperationId,
        key: i64,
        (offset, message): (i64, i64),
        problems: &mut Problems,
    ) {
        let sent = self.messages.entry(message).or_default();
        if sent.offsets.iter().any(|(shown, _)| *shown == offset) {
            return;
        }
        let (send, item) = (sent.sent, item(key, message));
        if let Some((other, first)) = sent.offsets.first() {
            let text =
                format!("message {message} of key {key} has two offsets, {other} and {offset}");
            let earlier = [send, *first];
            let found =
                Contradiction::new(&item, AnomalyKind::TwoOffsets, earlier, operation, text);
            problems.add_about(found);
        }
        sent.offsets.push((offset, operation));
        let here = self.entries.entry(offset).or_default();
        here.push(message);
        if let [other, _, ..] = here[..] {
            let earlier = &self.messages[&other];
            let reported = earlier.offsets.iter().find(|(at, _)| *at == offset);
            let (_, reporter) = *reported.expect("an entry has its offset");
            let source = |is_send| if is_send { "a send_ok" } else { "a poll" };
            let text = match (reporter == earlier.sent, operation == send) {
                (true, true) => format!(
                    "offset {offset} of key {key} was assigned twice: to messages {other} and \
                     {message}"
                ),
                (first, second) => format!(
                    "offset {offset} of key {key} has two messages: {other} in {}, and {message} \
                     in {}",
                    source(first),
                    source(second)
                ),
            };
            let earlier = [reporter, send];
            let found =
                Contradiction::new(item, AnomalyKind::SharedOffset, earlier, operation, text);
            problems.add_about(found);
        }
    }

    /// Reports acknowledged messages that no poll has shown.
    pub fn check_lost(&self, key: i64, problems: &mut Problems, verdict: &mut Verdict) {
        for (&message, sent) in self.messages.iter().filter(|(_, sent)| !sent.is_polled) {
            if !sent.is_acknowledged {
                verdict.never_read += usize::from(sent.refused.is_none());
                continue;
            }
            let offset = sent.offsets[0].0;
            let higher = self.highest_polled.filter(|polled| *polled > offset);
            let poll = self.polls.range(..=offset).next_back();
            let failed = self.open_polls.iter().rev();
            let mut failed = failed.take_while(|(open, _)| Some(*open) > poll.map(|(_, id)| id));
            if higher.is_none()
                && let Some((&poll, _)) = failed.find(|(_, from)| **from <= offset)
            {
                let text = format!(
                    "message {message} of key {key} was acknowledged but never polled: the last \
                     poll that asked for it, or that poll's commit, did not succeed"
                );
                let (item, kind) = (item(key, message), AnomalyKind::UnpolledMessage);
                problems.add_about(Contradiction::new(item, kind, [sent.sent], poll, text));
                verdict.never_read += 1;
                continue;
            }
            // Of a message behind all that polls show, Jepsen says only that it is unseen.
            let kind = higher.map_or(AnomalyKind::UnseenMessage, |_| AnomalyKind::LostMessage);
            let higher = higher.map_or(String::new(), |polled| {
                format!(", although polls reached offset {polled}")
            });
            let text = format!(
                "message {message} is lost: it was acknowledged at offset {offset} of key {key}, \
                 but no poll returned it{higher}"
            );
            let poll = poll.filter(|(_, poll)| Some(poll.begun) > sent.known);
            let last = poll.map_or(sent.sent, |(_, poll)| *poll);
            let item = item(key, message);
            let found = Contradiction::new(item, kind, [sent.sent], last, text);
            problems.add_about(found);
            verdict.lost.push(message);
        }
    }

    /// Reports messages that a poll has shown although their send was refused.
    pub fn check_refused(&self, key: i64, problems: &mut Problems) {
        for (&message, sent) in self.messages.iter().filter(|(_, sent)| sent.is_polled) {
            if let (Some(code), Some((_, poll))) = (sent.refused, sent.offsets.first()) {
                let text = format!(
                    "message {message} of key {key} was returned by a poll, although its send \
                     failed with definite error {code}"
                );
                let (item, kind) = (item(key, message), AnomalyKind::RefusedMessage);
                problems.add_about(Contradiction::new(item, kind, [sent.sent], *poll, text));
            }
        }
    }

    /// Whether polls have shown the key without any message. Maelstrom's checker then ends with an
    /// error. That is the node's mistake only if no client had requested the key; then it is reported.
    /// Otherwise it depends on chance: a client may poll a key to which no client has sent a message.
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

    /// Adds the stable latencies of all messages that a poll has shown.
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

    /// The number of offsets without a message below the highest offset with one.
    pub fn count_gaps(&self) -> usize {
        let highest = (self.entries.last_key_value()).map_or(-1, |(offset, _)| *offset);
        let filled = self.entries.range(0..).count();
        usize::try_from(highest.saturating_add(1)).map_or(0, |all| all.saturating_sub(filled))
    }
}
