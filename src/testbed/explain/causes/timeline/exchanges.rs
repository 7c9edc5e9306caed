//! Pairs a run's requests with their replies, and counts them.

use std::cell::OnceCell;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use hubcast::json::Json;
use hubcast::time::Instant;

use super::body::clip;
use super::ledger::Ledger;
use crate::recording::reader::{Completion, Message, Operation, Party, Recorded};
use crate::sim::world::services::NAMES;
use crate::support::words::{join, list, plural};

/// The maximum number of message types to name in a sentence.
const MAX_KINDS: usize = 4;

/// A run's requests and replies. Messages are indices into [`Recorded::messages`].
#[derive(Debug)]
pub struct Exchanges<'a> {
    pub run: &'a Recorded<'a>,
    /// Maps each request to its reply, and vice versa.
    partners: Vec<Option<u32>>,
    totals: OnceCell<Vec<String>>,
    ledger: OnceCell<Ledger>,
}

impl<'a> Exchanges<'a> {
    /// Pairs the messages in one pass, without loading their bodies.
    pub fn new(run: &'a Recorded<'a>) -> Exchanges<'a> {
        let mut partners = vec![None; run.messages.len()];
        let mut open = BTreeMap::new();
        // A service also replies to a call without an ID, as soon as that arrives.
        let mut calls_by_arrival = BTreeMap::new();

        for (index, message) in run.messages.iter().enumerate() {
            let (src, dest) = (message.src, message.dest);
            let request = if let Some(id) = message.body.get("in_reply_to") {
                open.remove(&(dest, src, id.to_string()))
            } else if let Some(id) = message.body.get("msg_id") {
                open.insert((src, dest, id.to_string()), index);
                None
            } else if let Party::Service(_) = src {
                let arrived = (dest, src, None)..(dest, src, Some(message.sent));
                let last = calls_by_arrival.range(arrived).next_back();
                last.map(|(_, call)| *call)
            } else {
                if matches!(dest, Party::Service(_)) && message.arrived.is_some() {
                    calls_by_arrival.insert((src, dest, message.arrived), index);
                }
                None
            };

            if let Some(request) = request.filter(|request| partners[*request].is_none()) {
                partners[index] = Some(request as u32);
                partners[request] = Some(index as u32);
            }
        }

        Exchanges {
            run,
            partners,
            totals: OnceCell::new(),
            ledger: OnceCell::new(),
        }
    }

    /// The first reply to a message.
    pub fn reply(&self, request: usize) -> Option<usize> {
        Some(self.partners[request]? as usize).filter(|reply| *reply > request)
    }

    /// The message that this one replies to.
    pub fn request(&self, reply: usize) -> Option<usize> {
        Some(self.partners[reply]? as usize).filter(|request| *request < reply)
    }

    /// The messages sent from `start` to `end`, inclusive.
    pub fn between(&self, start: Instant, end: Instant) -> Range<usize> {
        let messages = &self.run.messages;
        messages.partition_point(|message| message.sent.time < start)
            ..messages.partition_point(|message| message.sent.time <= end)
    }

    /// The client's request, and the node's reply or whatever else it sent the client meanwhile.
    pub fn of_operation(&self, operation: &Operation<'_>) -> [Option<usize>; 2] {
        let (messages, client) = (&self.run.messages, Party::Client(operation.src));
        let begun = operation.begun;
        let request = self
            .between(begun.time, begun.time)
            .filter(|&index| messages[index].src == client)
            .min_by_key(|&index| messages[index].sent.index.abs_diff(begun.index));
        let reply = request.and_then(|request| {
            self.reply(request).or_else(|| {
                let end = self.between(begun.time, operation.ended?.time).end;
                (request..end).find(|&index| messages[index].dest == client)
            })
        });
        [request, reply]
    }

    /// The messages that follow an unsuccessful poll: its commit and the reply to that commit.
    pub fn follow_up_messages(&self, operation: &Operation<'_>) -> Vec<usize> {
        let ([_, Some(reply)], Some(ended)) = (self.of_operation(operation), operation.ended)
        else {
            return Vec::new();
        };
        if operation.outcome == Completion::Ok || self.run.messages[reply].kind() != "poll_ok" {
            return Vec::new();
        }
        let client = Party::Client(operation.src);
        let commit = (reply..self.between(ended.time, ended.time).end)
            .find(|&index| self.run.messages[index].src == client);
        let reply = commit.and_then(|commit| self.reply(commit));
        commit.into_iter().chain(reply).collect()
    }

    /// The calls that an operation's node made to peers and services, from the request until
    /// `grace` after the reply. Concurrent operations on a node share these messages.
    pub fn sent_during(&self, operation: &Operation<'_>, grace: Duration) -> Vec<usize> {
        let messages = &self.run.messages;
        let ([Some(request), reply], Some(node)) = (self.of_operation(operation), operation.node)
        else {
            return Vec::new();
        };
        let gave_up = operation.ended.map_or(messages.len(), |ended| {
            self.between(ended.time, ended.time).end
        });
        let mut end = reply.unwrap_or(gave_up);
        if let Some(reply) = reply.filter(|_| !grace.is_zero()) {
            // Whatever follows the node's next client request belongs to that request.
            let at = messages[reply].sent.time;
            let limit = self.between(at, at + grace).end;
            let is_next = |message: &Message<'_>| {
                message.dest == Party::Node(node) && !message.is_between_servers()
            };
            let next = (reply..limit).find(|&index| is_next(&messages[index]));
            end = next.unwrap_or(limit);
        }
        (request..end)
            .filter(|&index| self.is_call_from(index, node))
            .collect()
    }

    /// Whether this is a call (not a reply) from `node` to a peer or service.
    pub fn is_call_from(&self, index: usize, node: usize) -> bool {
        let message = &self.run.messages[index];
        message.src == Party::Node(node)
            && message.is_between_servers()
            && self.request(index).is_none()
    }

    /// The reply to a message, if it is an error.
    pub fn error(&self, request: usize) -> Option<&Message<'a>> {
        Some(&self.run.messages[self.reply(request)?]).filter(|reply| reply.kind() == "error")
    }

    /// The services' state over time, and the calls to annotate.
    pub fn ledger(&self) -> &Ledger {
        self.ledger.get_or_init(|| Ledger::new(self))
    }

    /// Sentences with whole-run totals: messages sent by nodes, and calls rejected by services.
    pub fn totals(&self) -> &[String] {
        self.totals.get_or_init(|| self.count())
    }

    fn count(&self) -> Vec<String> {
        // The receiver is a service, or `None` for any node.
        let mut sent: BTreeMap<Option<usize>, BTreeMap<&str, usize>> = BTreeMap::new();
        let mut rejected: BTreeMap<(usize, &str), (usize, BTreeSet<i64>)> = BTreeMap::new();
        for (index, message) in self.run.messages.iter().enumerate() {
            let service = match (message.src, message.dest) {
                (Party::Node(_), Party::Service(service)) => Some(service),
                (Party::Node(_), Party::Node(_)) => None,
                _ => continue,
            };
            let kinds = sent.entry(service).or_default();
            *kinds.entry(message.kind()).or_default() += 1;
            if let Some((service, error)) = service.zip(self.error(index)) {
                let (count, codes) = rejected.entry((service, message.kind())).or_default();
                *count += 1;
                codes.extend(error.body.load().get("code").and_then(Json::as_int));
            }
        }
        if sent.is_empty() {
            let fact = "The nodes sent no messages to each other or to a service.";
            return Vec::from_iter((self.run.nodes.len() > 1).then(|| fact.into()));
        }
        let traffic = sent.iter().map(|(service, kinds)| {
            let receiver = service.map_or("each other", |service| NAMES[service]);
            format!("{} to {receiver}", list_kinds(kinds))
        });
        let traffic = join(traffic, "; ");
        let mut totals = vec![format!("In the whole run, the nodes sent {traffic}.")];
        for ((service, kind), (count, codes)) in rejected.into_iter().take(MAX_KINDS) {
            let calls = plural(sent[&Some(service)][kind], &format!("{} call", clip(kind)));
            let (service, codes) = (NAMES[service], list(codes));
            totals.push(format!(
                "{service} rejected {count} of {calls} (error {codes})."
            ));
        }
        totals
    }
}

/// The number of messages of each type.
pub fn count_kinds<'a>(
    messages: impl Iterator<Item = &'a Message<'a>>,
) -> BTreeMap<&'a str, usize> {
    let mut counts = BTreeMap::new();
    for message in messages {
        *counts.entry(message.kind()).or_default() += 1;
    }
    counts
}

/// Lists the most frequent message types: "7 read and 2 cas messages".
pub fn list_kinds(counts: &BTreeMap<&str, usize>) -> String {
    let mut counts: Vec<(&str, usize)> = counts.clone().into_iter().collect();
    counts.sort_by_key(|(_, count)| Reverse(*count));
    if counts.len() > MAX_KINDS {
        let others = counts.drain(MAX_KINDS..).map(|(_, count)| count).sum();
        counts.push(("other", others));
    }
    let is_single = matches!(counts[..], [(_, 1)]);
    let noun = if is_single { "message" } else { "messages" };
    let kinds = counts
        .iter()
        .map(|(kind, count)| format!("{count} {}", clip(kind)));
    format!("{} {noun}", list(kinds))
}
