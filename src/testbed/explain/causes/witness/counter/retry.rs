//! Finds a message that a node got again after its reply was dropped, and may have counted twice.

use std::collections::{BTreeMap, BTreeSet};

use super::{Increments, delta, sum};
use crate::explain::causes::timeline::{Exchanges, Focus, mentions};
use crate::explain::causes::wakeup::MAX_REACTION;
use crate::recording::reader::{Party, content};
use crate::workloads::Mark;

/// A peer's message, the dropped reply to it, and its repeat, as indices into the run's messages.
struct Retry {
    first: usize,
    reply: usize,
    repeat: usize,
}

impl<'a> Increments<'a> {
    /// If the node's read in `focus` is too high, adds the rows of the first retry that it got.
    /// One that mentions an increment is preferred, since others may be heartbeats.
    pub(super) fn add_retry(&self, focus: &mut Focus<'a>, node: usize, exchanges: &Exchanges<'a>) {
        let expected: i64 = self.acknowledged().map(delta).sum();
        let high_read = focus.operations.iter().find(|it| sum(it) > Some(expected));
        let Some(end) = high_read.and_then(|read| read.ended) else {
            return;
        };

        let deltas: BTreeSet<i64> = self.acknowledged().map(delta).collect();
        let deltas: Vec<String> = deltas.iter().map(i64::to_string).collect();
        let has_increment = |retry: &&Retry| {
            let body = self.run.messages[retry.first].body.load();
            content(&body).any(|(_, value)| mentions(value, &deltas))
        };

        let retries = list_retries(exchanges, node, end);
        if let Some(it) = retries.iter().find(has_increment).or(retries.first()) {
            focus.messages.extend([it.first, it.repeat, it.reply]);
        }
    }
}

/// The retries with any content that reached `node` before `end`, in that order.
fn list_retries(exchanges: &Exchanges<'_>, node: usize, end: Mark) -> Vec<Retry> {
    let run = exchanges.run;
    let mut retries = Vec::new();
    // Each message whose reply was dropped, and that reply, by sender, type and content.
    let mut unanswered: BTreeMap<_, (usize, usize)> = BTreeMap::new();

    for (at, message) in run.list_arrivals(Party::Node(node)) {
        let fields: BTreeSet<String> = content(&message.body.load())
            .map(|(name, value)| format!("{name}={value}"))
            .collect();
        if at > end || message.link().is_none() || message.is_reply() || fields.is_empty() {
            continue;
        }

        let (index, key) = (run.index_of(message), (message.src, message.kind(), fields));
        if let Some(&(first, reply)) = unanswered.get(&key) {
            if index != first && at > run.messages[reply].sent {
                retries.push(Retry {
                    first,
                    reply,
                    repeat: index,
                });
            }
        } else if let Some(reply) = find_reply(exchanges, index, at)
            && run.messages[reply].dropped().is_some()
        {
            unanswered.insert(key, (index, reply));
        }
    }
    retries
}

/// The reply to the message `index`, which `arrived` at that point. Without a matching ID, that is
/// a message of another type that went straight back.
fn find_reply(exchanges: &Exchanges<'_>, index: usize, arrived: Mark) -> Option<usize> {
    let run = exchanges.run;
    let request = &run.messages[index];
    exchanges.reply(index).or_else(|| {
        run.messages_after(arrived)
            .iter()
            .take_while(|it| it.sent.time - arrived.time <= MAX_REACTION)
            .find(|it| (it.src, it.dest) == (request.dest, request.src))
            .filter(|it| it.kind() != request.kind())
            .map(|it| run.index_of(it))
            .filter(|&it| exchanges.request(it).is_none())
    })
}
