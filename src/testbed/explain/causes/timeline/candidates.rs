//! Scores the messages that compete for a timeline's spare rows.
//!
//! A message scores for being sent during an operation in focus, for containing a key or value in
//! focus, and for *informing* (bringing data to) such an operation's node. A message's *owner* is
//! the operation in focus that it was sent for, if any, given as an index into the focus.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use hubcast::json::Json;

use super::{Exchanges, Focus, key_of};
use crate::recording::body_text::{has_number, mentions};
use crate::recording::reader::{Message, Operation, Party, content};

/// How long after its reply a node's messages still count as part of an operation.
const GRACE: Duration = Duration::from_millis(20);

/// How many messages to examine at each end of a period, to limit how many bodies are loaded.
const MAX_EXAMINED: usize = 200;

/// How many messages to search for what a peer did about a call. This loads no bodies.
const MAX_SEARCHED: usize = 10 * MAX_EXAMINED;

/// The extra score for the last message of each [`Kind`].
const LAST_OF_KIND_BONUS: u32 = 5;

/// What similar messages have in common.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Kind<'a> {
    /// The owner's position in the focus.
    owner: Option<usize>,
    src: Party,
    message_type: &'a str,
    has_met_fault: bool,
    informs_focus: bool,
}

/// A message that may get a row.
pub struct Candidate<'a> {
    pub index: usize,
    pub kind: Kind<'a>,
    pub score: u32,
}

/// What ties a message to the operations in focus.
struct Clues {
    /// Its owner's position in the focus, if it has one.
    owner: Option<usize>,
    /// Whether it or its reply contains a value in focus.
    has_value: bool,
    /// Whether it contains a key in focus.
    has_key: bool,
    /// Whether it is meant to tell a node in focus something, itself or by its reply.
    informs_focus: bool,
    /// The same, for the node of the last operation, which exposes the problem.
    informs_last_node: bool,
    /// Whether it or its reply was delayed or duplicated, or never arrived.
    has_met_fault: bool,
    /// Whether its reply is an error.
    is_rejected: bool,
}

/// Scores the messages that have an owner, and the calls from or to a node in focus between the
/// messages `first` and `last`. Returns the relevant ones, in the order they were sent. If there
/// are very many calls, only the earliest and the latest are examined, to save time.
pub fn find_candidates<'a>(
    exchanges: &Exchanges<'a>,
    focus: &Focus<'_>,
    first: usize,
    last: usize,
) -> Vec<Candidate<'a>> {
    let messages = &exchanges.run.messages;
    let nodes: Vec<Party> = focus.nodes().map(Party::Node).collect();
    let owners = find_owners(exchanges, focus);
    let (start, end) = (messages[first].sent, messages[last].sent);

    let nearby = (first..last).filter(|&index| {
        let message = &messages[index];
        let is_call = message.is_between_servers() && exchanges.request(index).is_none();
        let involves_focus = nodes.contains(&message.src) || nodes.contains(&message.dest);
        // A call ends with its reply, or with the call itself if it has none. To have affected the
        // message `last`, that ending must have been dropped, or have arrived before `last` left.
        let ending = &messages[exchanges.reply(index).unwrap_or(index)];
        let is_in_time = ending.dropped().is_some() || ending.arrivals().any(|at| at < end);
        is_call && involves_focus && is_in_time
    });
    // A peer's older message may reach the node that exposes the problem only now.
    let older = exchanges
        .arriving_between(start, end)
        .filter(|&it| messages[it].link().is_some() && nodes.last() == Some(&messages[it].dest))
        .map(|index| exchanges.request(index).unwrap_or(index));
    let mut indices = BTreeSet::from_iter(drop_middle(older.chain(nearby).collect()));
    indices.extend(owners.keys());

    let mut candidates = Vec::new();
    for index in indices {
        let (message, owner) = (&messages[index], owners.get(&index).copied());
        if let Some(clues) = Clues::find(exchanges, focus, &nodes, index, owner)
            && clues.is_relevant(message, focus)
        {
            let kind = Kind {
                owner,
                src: message.src,
                message_type: message.kind(),
                has_met_fault: clues.has_met_fault,
                informs_focus: clues.informs_focus,
            };
            let score = clues.score(focus);
            candidates.push(Candidate { index, kind, score });
        }
    }

    // Similar messages, such as one node's retries of a `cas`, have the same `kind`. The last to
    // arrive gets a bonus, because it had the last word or is the attempt that decided the result.
    let mut by_arrival = Vec::from_iter(&mut candidates);
    by_arrival.sort_by_key(|it| messages[it.index].last_arrival_before(end));
    let mut seen = BTreeSet::new();
    for candidate in by_arrival.into_iter().rev() {
        let is_last = seen.insert(candidate.kind);
        if is_last {
            candidate.score += LAST_OF_KIND_BONUS;
        }
    }
    candidates
}

/// Drops the middle of a long list.
pub fn drop_middle(mut indices: Vec<usize>) -> Vec<usize> {
    if indices.len() > 2 * MAX_EXAMINED {
        indices.drain(MAX_EXAMINED..indices.len() - MAX_EXAMINED);
    }
    indices
}

/// Maps each message sent during an operation to that operation's position in the focus. This
/// covers messages from the operation's node and from any peer it was waiting for.
fn find_owners(exchanges: &Exchanges<'_>, focus: &Focus<'_>) -> BTreeMap<usize, usize> {
    let mut owners = BTreeMap::new();
    for (position, operation) in focus.operations.iter().enumerate() {
        let calls = drop_middle(exchanges.sent_during(operation, GRACE));
        let reactions = calls
            .iter()
            .flat_map(|&call| find_reactions(exchanges, operation, call))
            .collect();
        for index in calls.into_iter().chain(drop_middle(reactions)) {
            owners.entry(index).or_insert(position);
        }
    }
    owners
}

/// What a peer sent after receiving `call`, which was made for `operation`: its own calls before it
/// replied, or else its next message to the caller.
fn find_reactions(exchanges: &Exchanges<'_>, operation: &Operation<'_>, call: usize) -> Vec<usize> {
    let messages = &exchanges.run.messages;
    let Some((peer, arrived)) = messages[call].deliveries().min() else {
        return Vec::new();
    };
    let is_later_call =
        |&index: &usize| messages[index].sent > arrived && exchanges.is_call_from(index, peer);
    if let Some(reply) = exchanges.reply(call) {
        let meanwhile = (call..reply).take(MAX_SEARCHED);
        return meanwhile.filter(is_later_call).collect();
    }

    // In a protocol without `in_reply_to`, the peer's next message may be the reply.
    let Some(ended) = operation.ended else {
        return Vec::new();
    };
    let next_to_caller = exchanges
        .between(arrived.time, ended.time)
        .take(MAX_SEARCHED)
        .filter(is_later_call)
        .find(|&index| messages[index].dest == messages[call].src);
    Vec::from_iter(next_to_caller)
}

impl Clues {
    /// Collects the facts about message `index` and its reply from which its score is computed.
    /// Returns `None` if the message is about a key that is not in focus. `nodes` are the nodes of
    /// the operations in focus, in order, so the last node is the one that exposed the problem.
    fn find(
        exchanges: &Exchanges<'_>,
        focus: &Focus<'_>,
        nodes: &[Party],
        index: usize,
        owner: Option<usize>,
    ) -> Option<Clues> {
        let messages = &exchanges.run.messages;
        let message = &messages[index];
        let body = message.body.load();
        let service_key = key_of(exchanges.run, index);
        if is_about_other_key(&body, focus) || service_key.is_some_and(|key| focus.excludes(&key)) {
            return None;
        }
        let reply = exchanges.reply(index);
        let reply_body = reply.map_or(Json::Null, |reply| messages[reply].body.load());

        // A message usually informs its receiver. But if n0 sends n1 a bare request (only a type
        // and ids) and the reply has data, then n0 is the one that is informed.
        let is_query = is_bare(&body) && !is_bare(&reply_body);
        let informed = if is_query { message.src } else { message.dest };
        // The last node is also informed by the reply to any call of its own that has no owner.
        let is_answered_call_from_last_node =
            owner.is_none() && reply.is_some() && nodes.last() == Some(&message.src);

        let has_met_fault =
            |it: usize| messages[it].is_late_or_copied() || messages[it].first_arrival().is_none();
        Some(Clues {
            owner,
            has_value: contains(&body, &focus.values) || contains(&reply_body, &focus.values),
            has_key: contains(&body, &focus.keys),
            informs_focus: nodes.contains(&informed),
            informs_last_node: nodes.last() == Some(&informed) || is_answered_call_from_last_node,
            has_met_fault: has_met_fault(index) || reply.is_some_and(has_met_fault),
            is_rejected: exchanges.error(index).is_some(),
        })
    }

    /// Whether `message`, which these clues describe, can have anything to do with the problem. An
    /// irrelevant message gets no row, whatever its score.
    fn is_relevant(&self, message: &Message<'_>, focus: &Focus<'_>) -> bool {
        let is_to_service = matches!(message.dest, Party::Service(_));
        let is_dropped = message.dropped().is_some();

        if let Some(owner) = self.owner {
            // An operation also owns what its node sends just after replying. A service call at
            // that time may be for other work, so it must have a value in focus, if there are any.
            let ended = focus.operations[owner].ended;
            let is_after_end = ended.is_some_and(|ended| ended.time < message.sent.time);
            if is_to_service && is_after_end {
                return self.has_value || focus.values.is_empty();
            }

            // If several operations are in focus, a dropped message only matters if it was meant
            // for one of their nodes, or had a value in focus.
            let is_only_operation = focus.nodes().count() == 1;
            return !is_dropped || is_only_operation || self.informs_focus || self.has_value;
        }

        // The message has no owner. A service call then only matters if it updates a key in focus
        // with a value in focus, and a dropped message if a node in focus missed such a value.
        if is_to_service {
            self.has_value && self.has_key && message.kind() != "read"
        } else if is_dropped {
            self.has_value && self.informs_focus
        } else {
            // If the problem is about a key, a message without it is about something else.
            self.has_value || (self.informs_focus && (self.has_key || focus.keys.is_empty()))
        }
    }

    /// Adds up points for the clues. The last operation exposes the problem, so what happened
    /// during it and what its node learned count extra.
    fn score(&self, focus: &Focus<'_>) -> u32 {
        let is_last = |owner| owner + 1 == focus.operations.len();
        let merits = [
            (self.owner.is_some(), 40),
            (self.has_value, 30),
            (self.informs_last_node, 20),
            (self.owner.is_some_and(is_last), 15),
            (self.has_key, 10),
            (self.informs_focus, 10),
            (self.has_met_fault || self.is_rejected, 10),
        ];
        merits
            .iter()
            .filter(|(applies, _)| *applies)
            .map(|(_, points)| points)
            .sum()
    }
}

/// Whether a body has nothing but its type and IDs.
fn is_bare(body: &Json<'_>) -> bool {
    content(body).next().is_none()
}

/// Whether any field of a body, other than its type and IDs, contains one of these words.
fn contains(body: &Json<'_>, words: &[String]) -> bool {
    content(body).any(|(_, value)| mentions(value, words))
}

/// Whether a message names a numbered key, such as `log-7`, that is not in focus.
fn is_about_other_key(body: &Json<'_>, focus: &Focus<'_>) -> bool {
    let is_other = |key| !focus.keys.is_empty() && has_number(key) && !mentions(key, &focus.keys);
    body.get("key").is_some_and(is_other)
}
