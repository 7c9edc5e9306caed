//! Picks the messages to show in a timeline.
//!
//! The operations' own requests and replies come first, with the service calls that produced the
//! wrong result. The remaining rows go to the exchanges that score highest: those that were sent
//! during an operation, contain its key or value, or reach the node in question. Each additional
//! message of the same kind scores lower.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use hubcast::json::Json;

use super::body::{has_number, mentions};
use super::{Exchanges, Focus, Key, MAX_MESSAGES, key_of};
use crate::recording::reader::{Operation, Party, content};

/// How long after its reply a node's messages still count as part of an operation.
const GRACE: Duration = Duration::from_millis(20);

/// How many messages to examine at each end of a period, to limit how many bodies are loaded.
const MAX_EXAMINED: usize = 200;

/// The minimum score for a message to get a row.
const MIN_SCORE: u32 = 15;

/// The extra score for the last message of each [`Kind`].
const LAST_OF_KIND_BONUS: u32 = 5;

/// The key for grouping similar messages: operation, sender, type, whether the message was dropped,
/// and whether it informs a node in focus.
type Kind<'a> = (Option<usize>, Party, &'a str, bool, bool);

struct Candidate<'a> {
    index: usize,
    kind: Kind<'a>,
    score: u32,
}

/// The maximum number of service calls shown as the source of one result.
const MAX_SOURCES: usize = 3;

/// A request to a service and its reply, as indices into the run's messages.
struct ServiceCall {
    request: usize,
    reply: usize,
    key: Key,
}

/// An operation's calls for keys in focus that were answered before its node replied, newest first.
fn find_answered_calls(
    exchanges: &Exchanges<'_>,
    focus: &Focus<'_>,
    operation: &Operation<'_>,
) -> Vec<ServiceCall> {
    let [_, response] = exchanges.of_operation(operation);
    drop_middle(exchanges.sent_during(operation, Duration::ZERO))
        .into_iter()
        .rev()
        .filter_map(|request| {
            let reply = exchanges
                .reply(request)
                .filter(|reply| Some(*reply) < response)?;
            let key = key_of(exchanges.run, request)?;
            Some(ServiceCall {
                request,
                reply,
                key,
            })
        })
        .filter(|call| !is_other_key(focus, &call.key))
        .collect()
}

/// The service calls that produced an operation's result, stale ones first. For a read, that is the
/// last read of each key. Otherwise it is the last attempt to change a key in focus, or else the
/// last call.
fn find_sources(
    exchanges: &Exchanges<'_>,
    focus: &Focus<'_>,
    operation: &Operation<'_>,
) -> Vec<usize> {
    let run = exchanges.run;
    let calls = find_answered_calls(exchanges, focus, operation);
    let is_read = |call: &ServiceCall| run.messages[call.request].kind() == "read";
    let is_informative = |call: &ServiceCall| {
        let bodies = [call.request, call.reply].map(|index| run.messages[index].body.load());
        bodies
            .iter()
            .flat_map(content)
            .any(|(name, value)| name != "key" && mentions(value, &focus.values))
    };

    if !["read", "poll", "list_committed_offsets"].contains(&&*operation.kind) {
        let last = calls
            .iter()
            .max_by_key(|call| (!is_read(call), is_informative(call), call.request));
        return Vec::from_iter(last.map(|call| call.request));
    }

    // A node may also read with a `cas`.
    let has_reads = calls.iter().any(is_read);
    let mut keys = BTreeSet::new();
    let mut sources = Vec::new();
    for call in calls.iter().filter(|call| is_read(call) || !has_reads) {
        let is_newest = keys.insert(&call.key);
        if is_newest {
            sources.push(call);
        }
    }

    sources.sort_by_cached_key(|call| (!run.messages[call.reply].is_stale, !is_informative(call)));
    let count = if focus.keys.is_empty() {
        MAX_SOURCES
    } else {
        1
    };
    sources
        .iter()
        .take(count)
        .map(|call| call.request)
        .collect()
}

/// The rows for a message: the message, any non-empty reply, and any write cited in a note.
fn rows_for(exchanges: &Exchanges<'_>, focus: &Focus<'_>, index: usize) -> Vec<usize> {
    let run = exchanges.run;
    let is_informative = |reply: &usize| {
        let reply = &run.messages[*reply];
        reply.is_stale || content(&reply.body.load()).next().is_some()
    };
    let mut rows = vec![index];
    rows.extend(exchanges.reply(index).filter(is_informative));
    let is_followed = key_of(run, index).is_some_and(|key| is_followed(focus, &key));
    let noted = rows
        .iter()
        .filter(|row| is_followed || run.messages[**row].is_stale);
    let writes = noted.filter_map(|row| exchanges.ledger().note(*row)?.write);
    rows.extend(Vec::from_iter(writes));
    rows
}

/// Returns the required messages and the optional groups, most informative first. Together they
/// hold at most [`MAX_MESSAGES`].
pub fn select(exchanges: &Exchanges<'_>, focus: &Focus<'_>) -> (BTreeSet<usize>, Vec<Vec<usize>>) {
    let operations = focus.operations.iter();
    let own = operations.flat_map(|each| exchanges.of_operation(each));
    let (sources, follow_ups) = match focus.operations.last() {
        Some(last) => (
            find_sources(exchanges, focus, last),
            exchanges.follow_up_messages(last),
        ),
        None => Default::default(),
    };
    let (first_source, other_sources) = sources.split_at(sources.len().min(1));
    let source_rows = first_source
        .iter()
        .flat_map(|call| rows_for(exchanges, focus, *call));

    let mut required = BTreeSet::new();
    let extra = follow_ups.iter().chain(&focus.messages).copied();
    for index in own.flatten().chain(source_rows).chain(extra) {
        if required.len() < MAX_MESSAGES {
            required.insert(index);
        }
    }
    let mut selection = Selection {
        shown: required.clone(),
        optional: Vec::new(),
    };

    // The calls behind the other operations' results are the other half of a contradiction.
    let earlier = focus
        .operations
        .iter()
        .rev()
        .skip(1)
        .filter_map(|each| find_sources(exchanges, focus, each).first().copied());
    for call in earlier.chain(other_sources.iter().copied()) {
        selection.add(rows_for(exchanges, focus, call));
    }

    if let (Some(&first), Some(&last)) = (required.first(), required.last()) {
        let candidates = find_candidates(exchanges, focus, first, last);
        selection.fill(exchanges, focus, candidates);
    }
    (required, selection.optional)
}

/// The messages picked so far.
struct Selection {
    /// All of them, including the required ones.
    shown: BTreeSet<usize>,
    /// The groups that were added, in order.
    optional: Vec<Vec<usize>>,
}

impl Selection {
    /// Adds a group of rows if all of them fit, and returns whether they did.
    fn add(&mut self, rows: Vec<usize>) -> bool {
        let new = rows.iter().filter(|row| !self.shown.contains(row)).count();
        if self.shown.len() + new > MAX_MESSAGES {
            return false;
        }

        self.shown.extend(&rows);
        self.optional.push(rows);
        true
    }

    /// Gives the remaining rows to the best candidates. For variety, the second of a kind counts
    /// half, the third a third, and so on. The earlier message wins a tie.
    fn fill(
        &mut self,
        exchanges: &Exchanges<'_>,
        focus: &Focus<'_>,
        mut candidates: Vec<Candidate<'_>>,
    ) {
        let mut repeats: BTreeMap<Kind<'_>, u32> = BTreeMap::new();
        loop {
            let weight =
                |each: &Candidate<'_>| each.score / (1 + repeats.get(&each.kind).unwrap_or(&0));
            let best = (0..candidates.len())
                .rev()
                .max_by_key(|&at| weight(&candidates[at]));
            let Some(best) = best.filter(|&at| weight(&candidates[at]) >= MIN_SCORE) else {
                break;
            };

            let best = candidates.remove(best);
            let was_added = self.add(rows_for(exchanges, focus, best.index));
            if was_added {
                *repeats.entry(best.kind).or_default() += 1;
            }
        }
    }
}

/// Drops the middle of a long list.
fn drop_middle(mut indices: Vec<usize>) -> Vec<usize> {
    if indices.len() > 2 * MAX_EXAMINED {
        indices.drain(MAX_EXAMINED..indices.len() - MAX_EXAMINED);
    }
    indices
}

/// Maps each message sent during an operation to that operation's position in the focus. This
/// covers messages from the operation's node and from any peer it was waiting for.
fn find_owners(exchanges: &Exchanges<'_>, focus: &Focus<'_>) -> BTreeMap<usize, usize> {
    let messages = &exchanges.run.messages;
    let mut owners = BTreeMap::new();
    for (position, operation) in focus.operations.iter().enumerate() {
        let direct = drop_middle(exchanges.sent_during(operation, GRACE));
        let mut indirect = Vec::new();
        for &index in &direct {
            let call = &messages[index];
            let Some((peer, arrived)) = call.delivery() else {
                continue;
            };
            if let Some(reply) = exchanges.reply(index) {
                let calls = (index..reply).take(10 * MAX_EXAMINED);
                indirect.extend(calls.filter(|&other| {
                    messages[other].sent > arrived && exchanges.is_call_from(other, peer)
                }));
            } else if let Some(ended) = operation.ended {
                // In a protocol without `in_reply_to`, the peer's next message may be the reply.
                let later = exchanges.between(arrived.time, ended.time);
                indirect.extend(later.take(10 * MAX_EXAMINED).find(|&other| {
                    let back = &messages[other];
                    (back.src, back.dest) == (call.dest, call.src)
                        && back.sent > arrived
                        && exchanges.request(other).is_none()
                }));
            }
        }
        for index in direct.into_iter().chain(drop_middle(indirect)) {
            owners.entry(index).or_insert(position);
        }
    }
    owners
}

/// Scores the messages that may matter between `first` and `last`, in the order they were sent.
fn find_candidates<'a>(
    exchanges: &Exchanges<'a>,
    focus: &Focus<'_>,
    first: usize,
    last: usize,
) -> Vec<Candidate<'a>> {
    let messages = &exchanges.run.messages;
    let nodes: Vec<Party> = focus.nodes().map(Party::Node).collect();
    let owners = find_owners(exchanges, focus);

    // Besides the operations' own messages, consider exchanges that involve a node in focus.
    let nearby = (first..last).filter(|&index| {
        let message = &messages[index];
        let outcome = &messages[exchanges.reply(index).unwrap_or(index)];
        let is_in_time =
            outcome.dropped.is_some() || outcome.arrived.is_some_and(|at| at < messages[last].sent);
        message.is_between_servers()
            && exchanges.request(index).is_none()
            && (nodes.contains(&message.src) || nodes.contains(&message.dest))
            && is_in_time
    });
    let mut indices: BTreeSet<usize> = drop_middle(nearby.collect()).into_iter().collect();
    indices.extend(owners.keys());

    let mut candidates: Vec<Candidate<'a>> = indices
        .into_iter()
        .filter_map(|index| {
            let owner = owners.get(&index).copied();
            score_message(exchanges, focus, &nodes, index, owner)
        })
        .collect();

    // The last message of a kind has the newest state, or is the attempt that counted.
    let mut seen = BTreeSet::new();
    for candidate in candidates.iter_mut().rev() {
        let is_last = seen.insert(candidate.kind);
        if is_last {
            candidate.score += LAST_OF_KIND_BONUS;
        }
    }
    candidates
}

/// Scores message `index`, or returns `None` if it is irrelevant. `nodes` are the nodes in focus,
/// and `owner` is the position of the operation that the message was sent for, if any.
fn score_message<'a>(
    exchanges: &Exchanges<'a>,
    focus: &Focus<'_>,
    nodes: &[Party],
    index: usize,
    owner: Option<usize>,
) -> Option<Candidate<'a>> {
    let messages = &exchanges.run.messages;
    let message = &messages[index];
    let body = message.body.load();
    let key = key_of(exchanges.run, index);
    if is_about_other_key(&body, focus) || key.is_some_and(|key| is_other_key(focus, &key)) {
        return None;
    }

    let reply = exchanges.reply(index);
    let reply_body = reply.map_or(Json::Null, |reply| messages[reply].body.load());
    let has = |body, words| content(body).any(|(_, value)| mentions(value, words));
    let has_value = has(&body, &focus.values) || has(&reply_body, &focus.values);
    let has_key = has(&body, &focus.keys);
    let is_dropped = message.dropped.is_some();

    let is_bare = |body| content(body).next().is_none();
    // A bare request tells its receiver nothing: what matters is where the reply goes.
    let is_query = is_bare(&body) && !is_bare(&reply_body);
    let informed = if is_query { message.src } else { message.dest };
    let is_to_witness = nodes.contains(&informed);

    let ended = owner.and_then(|owner| focus.operations[owner].ended);
    let is_after_end = ended.is_some_and(|ended| ended.time < message.sent.time);
    let is_relevant = match message.dest {
        Party::Service(_) if is_after_end => has_value || focus.values.is_empty(),
        _ if owner.is_some() => !is_dropped || is_to_witness || has_value || nodes.len() == 1,
        Party::Service(_) => has_value && has_key && message.kind() != "read",
        _ if is_dropped => has_value && is_to_witness,
        _ => has_value || is_to_witness,
    };

    // The last operation exposes the problem, so what its node learned counts extra.
    let is_last_informed = nodes.last() == Some(&informed)
        || owner.is_none() && nodes.last() == Some(&message.src) && !is_query && reply.is_some();
    let is_in_last_operation = owner.is_some_and(|owner| owner + 1 == focus.operations.len());
    let has_failed = is_dropped || exchanges.error(index).is_some();
    let merits = [
        (owner.is_some(), 40),
        (has_value, 30),
        (is_last_informed, 20),
        (is_in_last_operation, 15),
        (has_key, 10),
        (is_to_witness, 10),
        (has_failed, 10),
    ];
    let score = merits
        .iter()
        .filter(|(applies, _)| *applies)
        .map(|(_, points)| points)
        .sum();

    let kind = message.kind();
    is_relevant.then_some(Candidate {
        index,
        kind: (owner, message.src, kind, is_dropped, is_to_witness),
        score,
    })
}

/// Whether a message names a numbered key, such as `log-7`, that is not in focus.
fn is_about_other_key(body: &Json<'_>, focus: &Focus<'_>) -> bool {
    let is_other = |key| !focus.keys.is_empty() && has_number(key) && !mentions(key, &focus.keys);
    body.get("key").is_some_and(is_other)
}

/// Whether a service key is in `focus.followed`, or contains a focused key's number.
pub fn is_followed(focus: &Focus<'_>, key: &Key) -> bool {
    focus.followed.contains(key) || mentions(&Json::String(key.1.as_str().into()), &focus.keys)
}

/// Whether a service's key has nothing to do with the focus.
fn is_other_key(focus: &Focus<'_>, key: &Key) -> bool {
    let is_numbered = has_number(&Json::String(key.1.as_str().into()));
    !is_followed(focus, key)
        && (!focus.followed.is_empty() || is_numbered && !focus.keys.is_empty())
}
