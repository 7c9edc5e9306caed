//! Ordering checks: each client must see a key's messages in log order, without skipping any.
//!
//! Maelstrom compares messages by *position*: the number of occupied offsets below their own. Two
//! messages of a key are compared if:
//!
//! - They are adjacent in one reply.
//! - One is last in a poll reply, and the other is first in the same client's next reply for that
//!   key.
//! - One client sent them consecutively.
//!
//! There are two anomalies:
//!
//! - Nonmonotonic: the second message does not come after the first.
//! - Skip (polls only): there is an entry between the two messages.
//!
//! A client forgets its last message for a key when it unassigns the key, is replaced, or gets the
//! key back without entries. The testbed covers these cases with its own rule: a reply must start
//! at the requested offset.

use std::collections::{BTreeMap, BTreeSet};

use super::key::{Entry, KeyLog, item};
use crate::workloads::{AnomalyKind, Contradiction, OperationId, Pair, Problems};

/// A client's last messages, by key.
#[derive(Debug, Default)]
pub struct LastMessages {
    /// The last message polled per key and the poll that returned it. `None` after an empty poll.
    pub polled: BTreeMap<i64, Option<(i64, OperationId)>>,
    /// The last acknowledged message.
    pub sent: BTreeMap<i64, i64>,
}

/// The order in which clients sent and polled one key's messages. It is checked at the end, because
/// some entries are not known until then.
#[derive(Debug, Default)]
pub struct Order {
    /// The pairs of messages to compare, and where each was first seen.
    pairs: BTreeMap<(Pair, i64, i64), Sighting>,
    /// Replies that started at the wrong offset, as (requested offset, first offset, node).
    starts: BTreeSet<(i64, i64, String)>,
}

/// Where two messages were seen in a particular order.
#[derive(Debug)]
struct Sighting {
    /// The node that was polled, or "one client" for two sends.
    name: String,
    operation: OperationId,
    /// The client's previous poll, if it returned the first message.
    previous: Option<OperationId>,
    /// The offset that the poll requested.
    from: Option<i64>,
}

impl Sighting {
    fn new(name: &str, operation: OperationId) -> Sighting {
        Sighting {
            name: name.to_owned(),
            operation,
            previous: None,
            from: None,
        }
    }

    /// Says that `first` was seen before `second`, which does not come after it in the log.
    fn describe_wrong_order(&self, key: i64, pair: Pair, first: Entry, second: Entry) -> String {
        let name = &self.name;
        match pair {
            Pair::Sends => format!(
                "{name} sent message {} to key {key} before message {}, but their offsets are {} \
                 and {}",
                first.message, second.message, first.offset, second.offset
            ),
            Pair::WithinPoll if first.message == second.message => format!(
                "a poll at {name} returned message {} of key {key} twice",
                first.message
            ),
            Pair::WithinPoll => format!(
                "a poll at {name} returned offset {} of key {key} before offset {}",
                first.offset, second.offset
            ),
            Pair::BetweenPolls => match self.from {
                Some(from) if from > second.offset => {
                    describe_early_start(name, key, from, second.offset)
                }
                _ => format!(
                    "a poll at {name} returned offset {} of key {key}, after the client's \
                     previous poll had returned offset {}",
                    second.offset, first.offset
                ),
            },
        }
    }
}

impl Order {
    pub fn add_send(&mut self, last: &LastMessages, send: OperationId, key: i64, message: i64) {
        if let Some(&before) = last.sent.get(&key) {
            self.add_pair((Pair::Sends, before, message), || {
                Sighting::new("one client", send)
            });
        }
    }

    /// Records the entries that a poll returned for `key`. `from` is the requested offset, or
    /// `None` if the key was not requested.
    pub fn add_poll(
        &mut self,
        last: &mut LastMessages,
        (poll, node): (OperationId, &str),
        key: i64,
        from: Option<i64>,
        entries: &[(i64, i64)],
    ) {
        let newest = entries.last().map(|(_, message)| (*message, poll));
        let before = last.polled.insert(key, newest).flatten();
        let Some(&(offset, first)) = entries.first() else {
            return;
        };
        match (before, from) {
            (Some((before, previous)), _) => {
                self.add_pair((Pair::BetweenPolls, before, first), || Sighting {
                    previous: Some(previous),
                    from,
                    ..Sighting::new(node, poll)
                });
            }
            (None, Some(from)) if from != offset => {
                self.starts.insert((from, offset, node.to_owned()));
            }
            _ => {}
        }
        for window in entries.windows(2) {
            self.add_pair((Pair::WithinPoll, window[0].1, window[1].1), || {
                Sighting::new(node, poll)
            });
        }
    }

    fn add_pair(&mut self, pair: (Pair, i64, i64), sighting: impl FnOnce() -> Sighting) {
        self.pairs.entry(pair).or_insert_with(sighting);
    }

    /// Reports ordering anomalies.
    pub fn check(&self, key: i64, log: &KeyLog, problems: &mut Problems) {
        self.check_pairs(key, log, problems);
        self.check_starts(key, log, problems);
    }

    /// Reports the pairs of messages that are out of order, or that skip an entry.
    fn check_pairs(&self, key: i64, log: &KeyLog, problems: &mut Problems) {
        // Offsets may have gaps, so only positions show whether two messages are adjacent.
        let mut positions = BTreeMap::new();
        for (position, (&offset, messages)) in log.entries().iter().enumerate() {
            let message = messages[0];
            positions.insert(message, (position, Entry { offset, message }));
        }

        // A node may skip the same entry both within a reply and between replies.
        let mut skips = BTreeMap::new();
        for (&(pair, first, second), sighting) in &self.pairs {
            let Some(&(first_position, first)) = positions.get(&first) else {
                continue;
            };
            let Some(&(second_position, second)) = positions.get(&second) else {
                continue;
            };
            let operation = sighting.operation;

            if second_position <= first_position {
                let text = sighting.describe_wrong_order(key, pair, first, second);
                let first_send = (pair == Pair::Sends).then(|| log.send_of(first.message));
                let earlier = sighting.previous.or(first_send);
                let item = item(key, second.message);
                let kind = AnomalyKind::WrongOrder(pair);
                problems.add_about(Contradiction::new(item, kind, earlier, operation, text));
            } else if second_position > first_position + 1 && pair != Pair::Sends {
                let from = first.offset + 1;
                if let Some(skip) = find_skip(key, log, &sighting.name, from, second.offset) {
                    skips.insert((skip, operation), pair);
                }
            }
        }

        for (((message, text), poll), pair) in skips {
            let item = item(key, message);
            let kind = AnomalyKind::SkippedOffset(pair);
            let send = [log.send_of(message)];
            problems.add_about(Contradiction::new(item, kind, send, poll, text));
        }
    }

    /// Reports the replies that start before the requested offset, or after an entry that was due.
    fn check_starts(&self, key: i64, log: &KeyLog, problems: &mut Problems) {
        for (from, offset, node) in &self.starts {
            if offset < from {
                problems.add_stricter(describe_early_start(node, key, *from, *offset));
            } else if let Some((_, text)) = find_skip(key, log, node, *from, *offset) {
                problems.add_stricter(text);
            }
        }
    }
}

fn describe_early_start(node: &str, key: i64, from: i64, first: i64) -> String {
    format!("a poll at {node} asked for key {key} from offset {from}, but got offset {first}")
}

/// Finds the first message skipped by a reply that jumps from offset `from` to `returned`.
/// Returns it with a description.
fn find_skip(
    key: i64,
    log: &KeyLog,
    node: &str,
    from: i64,
    returned: i64,
) -> Option<(i64, String)> {
    let (offset, messages) = log.entries().range(from..returned).next()?;
    let message = messages[0];
    let text = format!(
        "a poll at {node} skipped offset {offset} of key {key} (message {message}) and returned \
         offset {returned}"
    );
    Some((message, text))
}
