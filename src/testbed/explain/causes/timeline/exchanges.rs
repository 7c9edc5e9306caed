//! Pairs a run's requests with their replies, and counts them.

use std::cell::OnceCell;
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use hubcast::time::Instant;

use super::ledger::Ledger;
use crate::recording::body_text::clip;
use crate::recording::reader::{Completion, Message, Operation, Party, Recorded};
use crate::support::words::{join, list};
use crate::workloads::Mark;
use crate::world::services::NAMES;

/// The maximum number of message types to name in a sentence.
const MAX_KINDS: usize = 4;

/// A run's requests and replies. Messages are indices into [`Recorded::messages`].
#[derive(Debug)]
pub struct Exchanges<'a> {
    pub run: &'a Recorded<'a>,
    /// Maps each request to its reply, and vice versa.
    partners: Vec<Option<u32>>,
    /// The longest that any message or copy took to arrive.
    longest_transit: Duration,
    totals: OnceCell<Vec<String>>,
    ledger: OnceCell<Ledger>,
}

impl<'a> Exchanges<'a> {
    /// Pairs each request with its reply, so that `partners` maps either message's index to the
    /// other's. A reply's `in_reply_to` normally names its request's `msg_id`. The key-value
    /// services also reply to requests without a `msg_id`, and those are paired by time instead.
    pub fn new(run: &'a Recorded<'a>) -> Exchanges<'a> {
        let mut partners = vec![None; run.messages.len()];
        // Only a request's first reply counts.
        let mut pair = |request: usize, reply: usize| {
            if partners[request].is_none() {
                partners[request] = Some(reply as u32);
                partners[reply] = Some(request as u32);
            }
        };

        // The requests that await a reply, by (sender, receiver, `msg_id`).
        let mut open = BTreeMap::new();
        // The service calls without an ID, by (sender, receiver, time of arrival).
        let mut calls_without_id = BTreeMap::new();
        for (index, message) in run.messages.iter().enumerate() {
            let (src, dest) = (message.src, message.dest);
            if let Some(id) = message.body.get("in_reply_to") {
                if let Some(request) = open.remove(&(dest, src, id.to_string())) {
                    pair(request, index);
                }
            } else if let Some(id) = message.body.get("msg_id") {
                open.insert((src, dest, id.to_string()), index);
            } else if let Party::Service(_) = src {
                // A service replies as soon as a call arrives, so this reply belongs to the last
                // call that arrived from `dest`. The range starts at `None`, before all times.
                let arrived_earlier = (dest, src, None)..(dest, src, Some(message.sent));
                if let Some((_, &call)) = calls_without_id.range(arrived_earlier).next_back() {
                    pair(call, index);
                }
            } else if matches!(dest, Party::Service(_)) {
                calls_without_id
                    .extend(message.arrivals().map(|at| ((src, dest, Some(at)), index)));
            }
        }

        let transit = |it: &Message<'_>| Some(it.arrivals().max()?.time - it.sent.time);
        let longest_transit = run.messages.iter().filter_map(transit).max();
        Exchanges {
            run,
            partners,
            longest_transit: longest_transit.unwrap_or_default(),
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
        // The times of a warm-up all read as zero.
        let first = messages.partition_point(|message| message.sent.time < start);
        first.max(self.run.first_counted)
            ..messages.partition_point(|message| message.sent.time <= end)
    }

    /// The messages that were sent before `start`, and arrived between then and `end`.
    pub fn arriving_between(&self, start: Mark, end: Mark) -> impl Iterator<Item = usize> {
        let messages = &self.run.messages;
        let oldest =
            messages.partition_point(|it| it.sent.time + self.longest_transit < start.time);
        (oldest..messages.partition_point(|it| it.sent < start))
            .filter(move |&index| messages[index].last_arrival_before(end) > Some(start))
    }

    /// Of these `calls`, the one whose reply was the last to arrive before `end`.
    pub fn find_last_answered(
        &self,
        calls: impl Iterator<Item = usize>,
        end: Mark,
    ) -> Option<usize> {
        let arrival = |call| self.run.messages[self.reply(call)?].last_arrival_before(end);
        let (_, last) = calls.filter_map(|it| Some((arrival(it)?, it))).max()?;
        Some(last)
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
        let end = match (reply, operation.ended) {
            (Some(reply), _) if grace.is_zero() => reply,
            (Some(reply), _) => self.find_end_of_grace(node, reply, grace),
            (None, Some(gave_up)) => self.between(gave_up.time, gave_up.time).end,
            (None, None) => messages.len(),
        };
        (request..end)
            .filter(|&index| self.is_call_from(index, node))
            .collect()
    }

    /// The first message after the `grace` period that follows a node's `reply`. The node's next
    /// client request ends the period early, since whatever follows belongs to that request.
    fn find_end_of_grace(&self, node: usize, reply: usize, grace: Duration) -> usize {
        let messages = &self.run.messages;
        let at = messages[reply].sent.time;
        let limit = self.between(at, at + grace).end;
        let is_request = |message: &Message<'_>| {
            message.dest == Party::Node(node) && !message.is_between_servers()
        };
        let next_request = (reply..limit).find(|&index| is_request(&messages[index]));
        next_request.unwrap_or(limit)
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

    /// Sentences with whole-run totals: messages sent by nodes, and errors sent by services.
    pub fn totals(&self) -> &[String] {
        self.totals.get_or_init(|| self.describe_totals())
    }

    /// Writes one sentence that counts what the nodes sent to each other and to the key-value
    /// services, and one for the replies of each service that sent an error:
    ///
    /// ```text
    /// In the whole run, the nodes sent 30 cas messages to seq-kv.
    /// seq-kv replied with 20 error and 10 cas_ok messages.
    /// ```
    fn describe_totals(&self) -> Vec<String> {
        // Count the nodes' messages by receiver and type, and the replies by service and type.
        let mut sent: BTreeMap<Receiver, BTreeMap<&str, usize>> = BTreeMap::new();
        let mut replies: BTreeMap<usize, BTreeMap<&str, usize>> = BTreeMap::new();
        for message in &self.run.messages[self.run.first_counted..] {
            let kinds = match (message.src, message.dest) {
                (Party::Node(_), Party::Node(_)) => sent.entry(Receiver::AnyNode).or_default(),
                (Party::Node(_), Party::Service(to)) => {
                    sent.entry(Receiver::Service(to)).or_default()
                }
                (Party::Service(from), _) => replies.entry(from).or_default(),
                _ => continue,
            };
            *kinds.entry(message.kind()).or_default() += 1;
        }

        if sent.is_empty() {
            // A single node is expected to send nothing, so only say this if there are several.
            let fact = "The nodes sent no messages to each other or to a service.";
            return Vec::from_iter((self.run.nodes.len() > 1).then(|| fact.into()));
        }

        let traffic = sent
            .iter()
            .map(|(receiver, kinds)| format!("{} to {}", list_kinds(kinds), receiver.name()));
        let traffic = join(traffic, "; ");
        let mut totals = vec![format!("In the whole run, the nodes sent {traffic}.")];

        replies.retain(|_, kinds| kinds.contains_key("error"));
        for (service, kinds) in replies {
            let (service, kinds) = (NAMES[service], list_kinds(&kinds));
            totals.push(format!("{service} replied with {kinds}."));
        }
        totals
    }
}

/// Where a node's message went, as far as the totals distinguish.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Receiver {
    AnyNode,
    /// The service with this index in [`NAMES`].
    Service(usize),
}

impl Receiver {
    /// The end of "the nodes sent 3 messages to ...".
    fn name(self) -> &'static str {
        match self {
            Receiver::AnyNode => "each other",
            Receiver::Service(service) => NAMES[service],
        }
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
