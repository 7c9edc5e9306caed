//! One key's log, reconstructed from the entries in all replies.
//!
//! An [entry](super)'s *reporter* is the send or poll whose reply contained it.

mod lost;

use std::collections::BTreeMap;

use crate::workloads::{
    AnomalyKind, Contradiction, Mark, Operation, OperationId, Problems, Verdict,
};

#[derive(Debug, Default)]
pub struct KeyLog {
    /// The history of each message that a client has sent.
    messages: BTreeMap<i64, Message>,
    /// The message at each offset. If several share an offset, only the first has a place here.
    entries: BTreeMap<i64, i64>,
    /// The highest offset that any poll returned.
    highest_polled: Option<i64>,
    /// Whether a poll returned this key with no entries.
    pub was_empty: bool,
    /// Whether a poll returned this key even though it wasn't requested.
    pub was_unrequested: bool,
    /// For each offset, the start of the last poll that stopped just short of it.
    ends: BTreeMap<i64, Mark>,
    /// The latest successful poll from each offset. A poll supersedes earlier ones at or above its
    /// offset.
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
    /// The operation that sent it.
    send: OperationId,
    /// When the message became known: its `send_ok` arrived, or a poll returned it.
    known: Option<Mark>,
    /// The offset in its `send_ok`.
    acknowledged: Option<i64>,
    is_polled: bool,
    /// Where replies have placed it in the log. A correct node assigns only one offset.
    placements: Vec<Placement>,
    /// The error code, if its send failed with a definite error.
    rejected: Option<i64>,
}

/// An offset of a message.
#[derive(Clone, Copy, Debug)]
struct Placement {
    offset: i64,
    /// The send or poll whose reply first gave the message this offset.
    reporter: OperationId,
}

impl Message {
    fn placement_at(&self, offset: i64) -> Option<&Placement> {
        self.placements.iter().find(|each| each.offset == offset)
    }
}

/// Formats a message's name as `trace` expects it.
pub fn message_name(key: i64, message: i64) -> String {
    format!("{key}/{message}")
}

/// A message at an offset.
#[derive(Clone, Copy)]
pub struct Entry {
    pub offset: i64,
    pub message: i64,
}

impl KeyLog {
    /// The message at each occupied offset.
    pub fn entries(&self) -> &BTreeMap<i64, i64> {
        &self.entries
    }

    /// The highest occupied offset.
    pub fn last_offset(&self) -> Option<i64> {
        self.entries.keys().next_back().copied()
    }

    /// The messages that every node must eventually return.
    pub fn required_messages(&self) -> impl Iterator<Item = i64> + '_ {
        self.messages
            .iter()
            .filter(|(_, history)| history.known.is_some() && history.rejected.is_none())
            .map(|(&message, _)| message)
    }

    pub fn begin_send(&mut self, operation: OperationId, message: i64) {
        self.messages.entry(message).or_default().send = operation;
    }

    pub fn send_of(&self, message: i64) -> OperationId {
        self.messages
            .get(&message)
            .map_or(OperationId::default(), |history| history.send)
    }

    /// The offset that a message's send got. Without a `send_ok`, the highest that a poll gave it.
    pub fn offset_of_send(&self, message: i64) -> Option<i64> {
        let history = self.messages.get(&message)?;
        let offsets = history.placements.iter().map(|it| it.offset);
        history.acknowledged.or(offsets.max())
    }

    /// Records an acknowledged send.
    pub fn handle_send_ok(
        &mut self,
        replied: Mark,
        key: i64,
        entry: Entry,
        problems: &mut Problems,
    ) {
        let history = self.messages.entry(entry.message).or_default();
        history.known.get_or_insert(replied);
        history.acknowledged = Some(entry.offset);
        let send = history.send;
        self.insert(send, key, entry, problems);
    }

    /// Records that a send failed with a definite error.
    pub fn handle_rejection(&mut self, message: i64, code: i64) {
        self.messages.entry(message).or_default().rejected = Some(code);
    }

    /// Records one entry from a poll's reply, or reports it if no client had sent its message.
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

        let Some(history) = self.messages.get_mut(&message) else {
            let text = format!(
                "a poll at {node} returned message {message} for key {key}, which no client had \
                 sent"
            );
            let (name, kind) = (message_name(key, message), AnomalyKind::UnknownMessage);
            problems.add_contradiction(Contradiction::new(name, kind, [], id, text));
            return;
        };
        history.known.get_or_insert(poll.ended);
        history.is_polled = true;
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
        while let Some((&superseded, _)) = self.polls.range(from..).next_back() {
            self.polls.remove(&superseded);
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

    /// Adds an entry to the log, and to its message's *placements*: the offsets that replies have
    /// given the message. Does nothing if an earlier reply contained the same entry. Reports a
    /// message that already has another offset, and an offset that already holds another message.
    fn insert(&mut self, reporter: OperationId, key: i64, entry: Entry, problems: &mut Problems) {
        let Entry { offset, message } = entry;
        let history = self.messages.entry(message).or_default();
        if history.placement_at(offset).is_some() {
            return;
        }

        // Duplicate: a message must have only one offset.
        if let Some(first) = history.placements.first() {
            let text = format!(
                "message {message} of key {key} has two offsets, {} and {offset}",
                first.offset
            );
            let (name, kind) = (message_name(key, message), AnomalyKind::TwoOffsets);
            let earlier = [history.send, first.reporter];
            problems.add_contradiction(Contradiction::new(name, kind, earlier, reporter, text));
        }
        history.placements.push(Placement { offset, reporter });

        // Inconsistent offsets: an offset must hold only one message.
        let other = *self.entries.entry(offset).or_insert(message);
        if other != message {
            problems.add_contradiction(self.explain_shared_offset(reporter, key, entry, other));
        }
    }

    /// Builds the contradiction for an `entry` whose offset already holds the message `other`. It
    /// says which replies gave the offset, as in "offset 1 of key 1 has two messages: 11 in a poll,
    /// and 12 in a poll".
    fn explain_shared_offset(
        &self,
        reporter: OperationId,
        key: i64,
        Entry { offset, message }: Entry,
        other: i64,
    ) -> Contradiction {
        let other_reporter = self.messages[&other]
            .placement_at(offset)
            .expect("a message at an offset should have recorded that offset")
            .reporter;
        let send = self.send_of(message);

        // Each message's offset was given either by the reply to its own send, or by a poll.
        let is_other_from_send = other_reporter == self.send_of(other);
        let is_from_send = reporter == send;
        let source = |is_from_send| if is_from_send { "a send_ok" } else { "a poll" };

        let text = if is_other_from_send && is_from_send {
            format!(
                "offset {offset} of key {key} was assigned twice: to messages {other} and {message}"
            )
        } else {
            format!(
                "offset {offset} of key {key} has two messages: {other} in {}, and {message} in {}",
                source(is_other_from_send),
                source(is_from_send)
            )
        };
        let (name, kind) = (message_name(key, message), AnomalyKind::SharedOffset);
        Contradiction::new(name, kind, [other_reporter, send], reporter, text)
    }

    /// Reports aborted reads: messages that a poll returned even though their send was rejected.
    pub fn check_rejected(&self, key: i64, problems: &mut Problems) {
        for (&message, history) in &self.messages {
            if history.is_polled
                && let Some(code) = history.rejected
                && let Some(&Placement { reporter: poll, .. }) = history.placements.first()
            {
                let text = format!(
                    "message {message} of key {key} was returned by a poll, although its send \
                     failed with definite error {code}"
                );
                let (name, kind) = (message_name(key, message), AnomalyKind::RejectedMessage);
                let found = Contradiction::new(name, kind, [history.send], poll, text);
                problems.add_contradiction(found);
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
        let mut last_miss: Option<Mark> = None;
        for (offset, &message) in &self.entries {
            // A poll that stopped short of an offset missed all higher ones too.
            while let Some((_, &begun)) = ends.next_if(|&(end, _)| end <= offset) {
                last_miss = last_miss.max(Some(begun));
            }

            if let Some(history) = self.messages.get(&message)
                && history.is_polled
                && let Some(known) = history.known
            {
                verdict.add_stable(message, known, last_miss);
            }
        }
    }

    /// Counts the empty offsets from 0 up to the highest occupied one.
    pub fn count_gaps(&self) -> usize {
        let Some(highest) = self.last_offset() else {
            return 0;
        };
        let offsets = usize::try_from(highest.saturating_add(1)).unwrap_or(0);
        let occupied = self.entries.range(0..).count();
        offsets.saturating_sub(occupied)
    }
}
