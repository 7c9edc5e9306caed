//! The order of polls and sends: each client must get the messages of a key in the order of the
//! log, without a gap.
//!
//! Maelstrom's rules compare the *positions* of two messages. A message's position is the number of
//! offsets below its own that have a message. Two messages of a key are compared in these cases:
//!
//! - They are neighbours in one answer.
//! - One is the last message in the answer to a client's poll. The other is the first message in
//!   the client's next answer that shows the key.
//! - One client sent them one after the other.
//!
//! There are two anomalies:
//!
//! - Nonmonotonic: the second message is not behind the first one.
//! - Skip (polls only): there is an entry between the two messages.
//!
//! A client that no longer has a key assigned, or that is replaced, loses its last message of the
//! key. So does a client whose last answer showed the key without entries. For these cases the
//! testbed has its own rule: an answer begins at the offset of the request.

use std::collections::{BTreeMap, BTreeSet};

use super::key::{KeyLog, item};
use crate::workloads::{AnomalyKind, Contradiction, OperationId, Pair, Problems};

/// The last messages of a client, by key.
#[derive(Debug, Default)]
pub struct LastMessages {
    /// The last poll that showed the key, with its last message; `None` if it showed no entries.
    pub polled: BTreeMap<i64, Option<(i64, OperationId)>>,
    /// The last acknowledged message.
    pub sent: BTreeMap<i64, i64>,
}

/// The order in which clients have sent and polled the messages of one key. The check comes at the
/// end, because some entries are not known earlier.
#[derive(Debug, Default)]
pub struct Order {
    /// Two messages that are compared, and where they first came in this order.
    pairs: BTreeMap<(Pair, i64, i64), Sighting>,
    /// Answers that do not begin at the offset of their request: the offset of the request, the
    /// first offset of the answer, and the node.
    starts: BTreeSet<(i64, i64, String)>,
}

/// The operations that showed two messages in some order.
#[derive(Debug)]
struct Sighting {
    /// The node that was polled, or the client that sent them.
    name: String,
    operation: OperationId,
    /// The client's previous poll, if that showed the first message.
    previous: Option<OperationId>,
    /// The offset that the poll asked for.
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
}

impl Order {
    /// A client begins to send `message`.
    pub fn add_send(&mut self, last: &LastMessages, send: OperationId, key: i64, message: i64) {
        if let Some(&before) = last.sent.get(&key) {
            let name = format!("c{}", send.client);
            self.add_pair((Pair::Sends, before, message), || {
                Sighting::new(&name, send)
            });
        }
    }

    /// `node` has shown these entries to a client. The client requested them from the offset
    /// `from`, or did not request the key.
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
        for two in entries.windows(2) {
            self.add_pair((Pair::WithinPoll, two[0].1, two[1].1), || {
                Sighting::new(node, poll)
            });
        }
    }

    fn add_pair(&mut self, pair: (Pair, i64, i64), sighting: impl FnOnce() -> Sighting) {
        self.pairs.entry(pair).or_insert_with(sighting);
    }

    /// Reports anomalies in the log of a key.
    pub fn check(&self, key: i64, log: &KeyLog, problems: &mut Problems) {
        let entries = log.entries();
        // The position and the offset of each message.
        let positions: BTreeMap<i64, (usize, i64)> = entries
            .iter()
            .enumerate()
            .map(|(position, (&offset, messages))| (messages[0], (position, offset)))
            .collect();
        // A node may skip the same entry within one answer and between two answers.
        let mut skips = BTreeMap::new();
        for ((pair, first, second), sighting) in &self.pairs {
            let Sighting {
                name, operation, ..
            } = sighting;
            let (Some(&(first_position, first_offset)), Some(&(second_position, second_offset))) =
                (positions.get(first), positions.get(second))
            else {
                continue;
            };
            if second_position <= first_position {
                let text = match pair {
                    Pair::Sends => format!(
                        "{name} sent message {first} to key {key} before message {second}, but their \
                         offsets are {first_offset} and {second_offset}"
                    ),
                    Pair::WithinPoll if first == second => {
                        format!("a poll at {name} returned message {first} of key {key} twice")
                    }
                    Pair::WithinPoll => format!(
                        "a poll at {name} returned offset {first_offset} of key {key} before \
                         offset {second_offset}"
                    ),
                    Pair::BetweenPolls => match sighting.from {
                        Some(from) if from > second_offset => {
                            describe_early_start(name, key, from, second_offset)
                        }
                        _ => format!(
                            "a poll at {name} returned offset {second_offset} of key {key}, after \
                             the client's previous poll had returned offset {first_offset}"
                        ),
                    },
                };
                let first_send = (*pair == Pair::Sends).then(|| log.send_of(*first));
                let earlier = sighting.previous.or(first_send);
                let item = item(key, *second);
                let kind = AnomalyKind::WrongOrder(*pair);
                problems.add_about(Contradiction::new(item, kind, earlier, *operation, text));
            } else if second_position > first_position + 1 && *pair != Pair::Sends {
                let offsets = (first_offset + 1, second_offset);
                let skip = find_skip(key, entries, name, offsets);
                skips.extend(skip.map(|skip| ((skip, *operation), *pair)));
            }
        }
        for (((message, text), poll), pair) in skips {
            let (item, kind) = (item(key, message), AnomalyKind::SkippedOffset(pair));
            let send = [log.send_of(message)];
            problems.add_about(Contradiction::new(item, kind, send, poll, text));
        }
        for (from, offset, node) in &self.starts {
            if offset < from {
                problems.add_stricter(describe_early_start(node, key, *from, *offset));
            } else if let Some((_, text)) = find_skip(key, entries, node, (*from, *offset)) {
                problems.add_stricter(text);
            }
        }
    }
}

fn describe_early_start(node: &str, key: i64, from: i64, first: i64) -> String {
    format!("a poll at {node} asked for key {key} from offset {from}, but got offset {first}")
}

/// The problem of an answer that shows the offset `shown` and no entry from the offset `from` up to
/// it, behind the skipped message. `None` if there is no entry between them.
fn find_skip(
    key: i64,
    entries: &BTreeMap<i64, Vec<i64>>,
    node: &str,
    (from, shown): (i64, i64),
) -> Option<(i64, String)> {
    let (offset, messages) = entries.range(from..shown).next()?;
    let message = messages[0];
    let text = format!(
        "a poll at {node} skipped offset {offset} of key {key} (message {message}) and returned \
         offset {shown}"
    );
    Some((message, text))
}
