//! Witnesses for `kafka`. An item is a message, written `KEY/MESSAGE`.

use std::collections::BTreeMap;

use hubcast::json::Json;

use super::{Items, Witness, outcome, unquoted};
use crate::explain::causes::timeline::Exchanges;
use crate::recording::reader::{Operation, Recorded};
use crate::recording::story_end::{find_missed_commit, read_entries};
use crate::story::KEY;
use crate::support::words::{duration, plural};
use crate::workloads::{AnomalyKind, Contradiction, Problems};

/// The maximum number of offset ranges to list.
const MAX_RANGES: usize = 6;

/// The item name for a commit that a node forgot during a story.
const COMMITTED: &str = "committed";

pub struct Logs<'a> {
    run: &'a Recorded<'a>,
    /// The sends to each key, by start time.
    sends: BTreeMap<String, Vec<&'a Operation<'a>>>,
    /// Each message's first contradiction, ordered by [`rank`].
    anomalies: BTreeMap<String, Contradiction>,
}

fn message_of(send: &Operation<'_>) -> Option<i64> {
    send.request.get("msg")?.as_int()
}

fn offset_of(send: &Operation<'_>) -> Option<i64> {
    send.answer.get("offset")?.as_int()
}

/// Whether a poll returned the message of a `send` to `key`.
fn has_returned(poll: &Operation<'_>, key: &str, send: &Operation<'_>) -> bool {
    let entries = read_entries(poll).remove(key).unwrap_or_default();
    entries
        .into_iter()
        .any(|(_, message)| Some(message) == message_of(send))
}

/// Whether an operation is a poll of `key` that had not ended when a `send` began.
fn is_later_poll(operation: &Operation<'_>, key: &str, send: &Operation<'_>) -> bool {
    let requested = operation.request.get("offsets");
    let has_key = requested.is_some_and(|all| all.get(key).is_some());
    let is_later = operation.ended.is_none_or(|ended| ended > send.begun);
    operation.kind == "poll" && has_key && is_later
}

/// Whether a poll began after a `send` to `key` was acknowledged, and asked for its offset, but
/// returned nothing that high.
fn has_missed(poll: &Operation<'_>, key: &str, send: &Operation<'_>) -> bool {
    let requested = poll.request.get("offsets").and_then(|all| all.get(key));
    let (Some(from), Some(offset)) = (requested.and_then(Json::as_int), offset_of(send)) else {
        return false;
    };
    let entries = read_entries(poll).remove(key).unwrap_or_default();
    let stops_short = entries.iter().all(|(returned, _)| *returned < offset);
    send.ended < Some(poll.begun) && from <= offset && stops_short
}

/// Ranks anomalies so that likely causes come before their consequences.
fn rank(found: &Contradiction) -> usize {
    match found.kind {
        AnomalyKind::UnknownMessage => 0,
        AnomalyKind::SharedOffset => 1,
        AnomalyKind::RejectedMessage => 2,
        AnomalyKind::TwoOffsets => 3,
        AnomalyKind::SkippedOffset(_) => 4,
        AnomalyKind::LostMessage | AnomalyKind::UnseenMessage => 5,
        AnomalyKind::UnpolledMessage => 7,
        _ => 6,
    }
}

/// Lists the offsets that were acknowledged for a key, as ranges.
fn describe_offsets(key: &str, sends: &[&Operation<'_>]) -> String {
    let mut offsets: Vec<i64> = sends.iter().filter_map(|send| offset_of(send)).collect();
    let count = offsets.len();
    offsets.sort_unstable();
    offsets.dedup();
    let mut ranges = offsets
        .chunk_by(|a, b| a + 1 == *b)
        .map(|range| match range {
            [first, .., last] => format!("{first} to {last}"),
            _ => range[0].to_string(),
        });
    let listed: Vec<String> = ranges.by_ref().take(MAX_RANGES).collect();
    let (listed, more) = (listed.join(", "), ranges.next().map_or("", |_| " and more"));

    let sends = plural(count, "acknowledged send");
    match offsets.len() {
        0 => format!("No send to key {key} was acknowledged."),
        1 if count > 1 => format!("The {sends} to key {key} all got offset {listed}."),
        1 => format!("The only acknowledged send to key {key} got offset {listed}."),
        _ => format!("The {sends} to key {key} got offsets {listed}{more}."),
    }
}

impl<'a> Logs<'a> {
    pub fn new(run: &'a Recorded<'a>, problems: Problems) -> Logs<'a> {
        let mut sends: BTreeMap<String, Vec<_>> = BTreeMap::new();
        for send in run.operations.iter().filter(|each| each.kind == "send") {
            if let Some(key) = send.request.get("key") {
                sends.entry(unquoted(key)).or_default().push(send);
            }
        }
        let mut found: Vec<&Contradiction> = problems.contradictions().iter().collect();
        found.sort_by_key(|found| rank(found));
        let found = found.into_iter().rev();
        let anomalies = found.filter_map(|found| Some((found.item.clone()?, found.clone())));
        Logs {
            run,
            sends,
            anomalies: anomalies.collect(),
        }
    }

    /// Builds the witness for a send with no anomaly of its own. It includes the first poll that
    /// returned the message, and a node's last poll if it asked for the message but missed it.
    fn follow(&self, title: String, key: &str, send: &'a Operation<'a>) -> Witness<'a> {
        let history = &self.run.operations;
        let polls = || self.run.successes("poll");
        let mut operations = vec![send];
        let mut summary = outcome(self.run, send);

        let first_poll = polls().find(|poll| has_returned(poll, key, send));
        operations.extend(first_poll);
        if let Some(returned) = first_poll.and_then(|poll| poll.ended) {
            let delay = duration(returned.time - send.begun.time);
            summary += &format!(", and a poll returned it {delay} after it was sent");
        } else if history.iter().any(|it| is_later_poll(it, key, send)) {
            summary += ", and no poll returned it";
        } else {
            summary += ", and no client polled its key afterwards";
        }

        // A later poll replaces an earlier one, which leaves each node's last.
        let last_polls: BTreeMap<usize, _> = polls()
            .filter_map(|poll| Some((poll.node?, poll)))
            .collect();
        let mut last_polls = last_polls.into_iter();
        if let Some((node, poll)) = last_polls.find(|(_, poll)| has_missed(poll, key, send)) {
            operations.push(poll);
            summary += &format!(". It is missing from {}'s last poll", self.run.nodes[node]);
        }
        Witness::new(title, summary, operations)
    }

    /// The witness for a node that acknowledged a commit and then did not list it, if any did.
    fn witness_forgotten_commit(&self) -> Option<Witness<'a>> {
        let (offset, operations) = find_missed_commit(self.run, |a, b| a == b)?;
        let summary = format!("the node acknowledged offset {offset}, but did not list it");
        let title = format!("the commit of key {KEY}");
        Some(Witness {
            anomaly: Some(AnomalyKind::ForgottenCommit),
            ..Witness::new(title, summary, operations.into())
        })
    }

    /// The witness for a message that a client sent, or `None` if no client sent `item`. If the
    /// checker found an anomaly for the message, the witness has the operations that contradict
    /// each other. Otherwise it has the send, and polls that returned or missed the message.
    fn witness_sent_message(&self, item: &str) -> Option<Witness<'a>> {
        let (key, message) = item.split_once('/')?;
        let message: i64 = message.parse().ok()?;
        let sends = self.sends.get(key)?;
        let has_message = |send: &&Operation<'_>| message_of(send) == Some(message);
        let send = sends.iter().copied().find(has_message)?;

        let title = format!("message {message} of key {key}");
        let mut witness = match self.anomalies.get(item) {
            Some(found) => Witness::from_contradiction(self.run, title, found),
            None => self.follow(title, key, send),
        };

        let has_offsets = || sends.iter().any(|send| offset_of(send).is_some());
        if witness.anomaly.is_some() && has_offsets() {
            witness.focus.facts.push(describe_offsets(key, sends));
        }

        // The timeline should prefer traffic about this key and the messages of the shown sends.
        let focus = &mut witness.focus;
        let others = focus.operations.iter().filter_map(|each| message_of(each));
        let messages = [message].into_iter().chain(others);
        focus.values = messages.map(|message| message.to_string()).collect();
        focus.keys.push(key.into());
        Some(witness)
    }
}

impl<'a> Items<'a> for Logs<'a> {
    fn wrong(&self) -> Vec<String> {
        let mut found: Vec<_> = self.anomalies.iter().collect();
        found.sort_by_key(|(_, found)| {
            let ids = &found.operations;
            (rank(found), ids.iter().min(), ids.last())
        });
        let forgotten = find_missed_commit(self.run, |a, b| a == b).map(|_| COMMITTED.into());
        found
            .into_iter()
            .map(|(item, _)| item.clone())
            .chain(forgotten)
            .collect()
    }

    /// The message that took longest to send.
    fn example(&self) -> Option<String> {
        let sends = self
            .sends
            .iter()
            .flat_map(|(key, sends)| sends.iter().map(move |send| (key, send)));
        let (key, slowest) = sends.max_by_key(|(_, send)| send.duration())?;
        Some(format!("{key}/{}", message_of(slowest)?))
    }

    fn witness(&self, item: &str, _: &Exchanges<'a>) -> Result<Witness<'a>, String> {
        if item == COMMITTED
            && let Some(witness) = self.witness_forgotten_commit()
        {
            return Ok(witness);
        }

        // A poll may have returned a message that no client sent to this key.
        if let Some(found) = self.anomalies.get(item)
            && let Some((key, message)) = item.split_once('/')
            && found.kind == AnomalyKind::UnknownMessage
        {
            let title = format!("message {message} of key {key}");
            let mut witness = Witness::from_contradiction(self.run, title, found);
            witness.focus.keys.push(key.into());
            witness.focus.values.push(message.into());
            return Ok(witness);
        }

        self.witness_sent_message(item).ok_or_else(|| {
            let example = self.example().unwrap_or_else(|| "7/1".into());
            format!("no client sent {item}; a message is called KEY/MESSAGE, such as {example}")
        })
    }
}
