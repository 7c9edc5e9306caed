//! Picks the messages to show in a timeline.
//!
//! The operations' own requests and replies come first, with their *sources*: the nodes' calls to
//! key-value services that produced their results. Next come their other calls that failed or were
//! stale. The remaining rows go to the messages that [score](super::candidates) highest. Each
//! additional message of the same kind scores lower.

use std::cell::LazyCell;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::candidates::{Candidate, Kind, drop_middle, find_candidates};
use super::{Exchanges, Focus, Key, MAX_MESSAGES, key_of};
use crate::recording::body_text::mentions;
use crate::recording::reader::{Operation, content};

/// The minimum score for a message to get a row.
const MIN_SCORE: u32 = 15;

/// The maximum number of service calls shown as the source of one result.
const MAX_SOURCES: usize = 3;

/// The client requests that only read.
const READ_OPERATIONS: [&str; 3] = ["read", "poll", "list_committed_offsets"];

/// The messages picked for a timeline, at most [`MAX_MESSAGES`] in all.
pub struct Selection {
    /// The messages that are shown however little room there is.
    required: BTreeSet<usize>,
    /// Groups of messages that are shown or left out together, most informative first.
    optional: Vec<Vec<usize>>,
}

/// A request to a service and its reply.
struct ServiceCall {
    request: usize,
    reply: usize,
    key: Key,
}

/// Picks the messages for the operations in `focus`. The last operation exposes the problem, and
/// the earlier ones are what it contradicts.
///
/// The `required` messages are always shown. The `optional` ones are added in groups, such as a
/// call with its reply, most informative first. A group is skipped if it would take the total above
/// [`MAX_MESSAGES`].
pub fn select(exchanges: &Exchanges<'_>, focus: &Focus<'_>) -> Selection {
    // The service calls that produced the last operation's result, most informative first.
    let last_sources = match focus.operations.last() {
        Some(last) => find_sources(exchanges, focus, last),
        None => Vec::new(),
    };
    let mut selection = Selection {
        required: find_required(exchanges, focus, last_sources.first().copied()),
        optional: Vec::new(),
    };

    // A contradiction has two sides, so next show where each earlier result came from.
    for earlier in focus.operations.iter().rev().skip(1) {
        if let Some(&call) = find_sources(exchanges, focus, earlier).first() {
            selection.add(rows_for(exchanges, focus, call));
        }
    }
    for &call in last_sources.iter().skip(1) {
        selection.add(rows_for(exchanges, focus, call));
    }

    for operation in focus.operations.iter().rev() {
        for call in find_failed_or_stale(exchanges, focus, operation) {
            selection.add(rows_for(exchanges, focus, call));
        }
    }

    // Fill any remaining rows with other traffic from the same period.
    if let (Some(&first), Some(&last)) = (selection.required.first(), selection.required.last()) {
        let candidates = find_candidates(exchanges, focus, first, last);
        selection.fill(exchanges, focus, candidates);
    }
    selection
}

/// The messages that a timeline must show, up to [`MAX_MESSAGES`]. In order of importance:
///
/// 1. each operation's request and reply;
/// 2. `source`, the main service call behind the last operation's result, with related messages;
/// 3. if the last operation is an unsuccessful `kafka` poll, its commit. A poll and the commit of
///    its entries are one operation, so the commit may be what failed;
/// 4. the extra messages that `focus` asks for.
fn find_required(
    exchanges: &Exchanges<'_>,
    focus: &Focus<'_>,
    source: Option<usize>,
) -> BTreeSet<usize> {
    let mut wanted = Vec::new();
    for operation in &focus.operations {
        wanted.extend(exchanges.of_operation(operation).into_iter().flatten());
    }
    if let Some(call) = source {
        wanted.extend(rows_for(exchanges, focus, call));
    }
    if let Some(last) = focus.operations.last() {
        wanted.extend(exchanges.follow_up_messages(last));
    }
    wanted.extend(&focus.messages);

    let mut required = BTreeSet::new();
    for index in wanted {
        if required.len() < MAX_MESSAGES {
            required.insert(index);
        }
    }
    required
}

/// An operation's calls whose replies reached its node before it replied, newest first.
fn find_answered_calls(exchanges: &Exchanges<'_>, operation: &Operation<'_>) -> Vec<ServiceCall> {
    let [_, response] = exchanges.of_operation(operation);
    let messages = &exchanges.run.messages;
    let end = response.map(|response| messages[response].sent);
    let is_in_time = |reply: &usize| messages[*reply].arrivals().any(|at| Some(at) < end);
    drop_middle(exchanges.sent_during(operation, Duration::ZERO))
        .into_iter()
        .rev()
        .filter_map(|request| {
            let reply = exchanges.reply(request).filter(is_in_time)?;
            let key = key_of(exchanges.run, request)?;
            Some(ServiceCall {
                request,
                reply,
                key,
            })
        })
        .collect()
}

/// The requests of the service calls that produced an operation's result, most informative first.
fn find_sources(
    exchanges: &Exchanges<'_>,
    focus: &Focus<'_>,
    operation: &Operation<'_>,
) -> Vec<usize> {
    if let Some(update) = find_update(exchanges, focus, operation) {
        return vec![update.request];
    }

    // The operation only reads, so its result comes from the node's last `read` call for each key.
    // If there are no `read` calls, the node may be reading with a `cas`, so all calls count.
    let is_read = |call: &ServiceCall| exchanges.run.messages[call.request].kind() == "read";
    let mut calls = find_answered_calls(exchanges, operation);
    calls.retain(|call| !focus.excludes(&call.key));
    if calls.iter().any(is_read) {
        calls.retain(is_read);
    }

    // Without a key in focus, the result may combine several keys, as a counter's sum does.
    let limit = if focus.keys.is_empty() {
        MAX_SOURCES
    } else {
        1
    };
    pick_calls(exchanges, focus, calls, limit)
}

/// The one source of an operation that changes data. A `write` or `cas` call is preferred to a
/// `read`, even if it went to the wrong key. Then come a key and a value in focus, and the latest.
fn find_update(
    exchanges: &Exchanges<'_>,
    focus: &Focus<'_>,
    operation: &Operation<'_>,
) -> Option<ServiceCall> {
    if READ_OPERATIONS.contains(&operation.kind.as_str()) {
        return None;
    }
    let calls = find_answered_calls(exchanges, operation).into_iter();
    calls.max_by_key(|call| {
        let is_write = exchanges.run.messages[call.request].kind() != "read";
        let has_key = !focus.excludes(&call.key);
        let has_value = call.has_value_in_focus(exchanges, focus);
        (is_write, has_key, has_value, call.request)
    })
}

/// The requests of an operation's service calls that failed or were stale, most informative first.
fn find_failed_or_stale(
    exchanges: &Exchanges<'_>,
    focus: &Focus<'_>,
    operation: &Operation<'_>,
) -> Vec<usize> {
    let mut calls = find_answered_calls(exchanges, operation);
    calls.retain(|call| {
        let reply = &exchanges.run.messages[call.reply];
        (reply.is_stale || reply.kind() == "error") && !focus.excludes(&call.key)
    });
    pick_calls(exchanges, focus, calls, MAX_SOURCES)
}

/// The requests of up to `limit` of these `calls`, of which only the first for each key counts.
///
/// A stale reply is the likeliest reason for a wrong result. Then come an error for a key that an
/// operation in focus updated, a value in focus, and any other error.
fn pick_calls(
    exchanges: &Exchanges<'_>,
    focus: &Focus<'_>,
    mut calls: Vec<ServiceCall>,
    limit: usize,
) -> Vec<usize> {
    let mut seen_keys = BTreeSet::new();
    calls.retain(|call| seen_keys.insert(call.key.clone()));

    let find_key = |it: &&Operation<'_>| Some(find_update(exchanges, focus, it)?.key);
    let updated = LazyCell::new(|| Vec::from_iter(focus.operations.iter().filter_map(find_key)));
    calls.sort_by_cached_key(|call| {
        let reply = &exchanges.run.messages[call.reply];
        let has_failed = reply.kind() == "error";
        let has_missed_update = has_failed && updated.contains(&call.key);
        let has_value = call.has_value_in_focus(exchanges, focus);
        Reverse((reply.is_stale, has_missed_update, has_value, has_failed))
    });
    calls.iter().take(limit).map(|call| call.request).collect()
}

impl ServiceCall {
    /// Whether the request or the reply contains a value in focus. A key that happens to contain
    /// the same number does not count.
    fn has_value_in_focus(&self, exchanges: &Exchanges<'_>, focus: &Focus<'_>) -> bool {
        let messages = &exchanges.run.messages;
        let bodies = [self.request, self.reply].map(|index| messages[index].body.load());
        bodies
            .iter()
            .flat_map(content)
            .any(|(name, value)| name != "key" && mentions(value, &focus.values))
    }
}

/// The rows for a message: the message, its reply if that is stale, dropped or has content, and any
/// write cited in a note.
fn rows_for(exchanges: &Exchanges<'_>, focus: &Focus<'_>, index: usize) -> Vec<usize> {
    let run = exchanges.run;
    let is_informative = |reply: &usize| {
        let reply = &run.messages[*reply];
        reply.is_stale || reply.dropped().is_some() || content(&reply.body.load()).next().is_some()
    };
    let mut rows = vec![index];
    rows.extend(exchanges.reply(index).filter(is_informative));

    let is_followed = key_of(run, index).is_some_and(|key| focus.follows(&key));
    let cited_writes: Vec<usize> = rows
        .iter()
        .filter(|&&row| is_followed || run.messages[row].is_stale)
        .filter_map(|&row| Some(focus.note(exchanges, row)?.write))
        .collect();
    rows.extend(cited_writes);
    rows
}

impl Selection {
    /// All the messages, required and optional.
    pub fn messages(&self) -> BTreeSet<usize> {
        let optional = self.optional.iter().flatten();
        self.required.iter().chain(optional).copied().collect()
    }

    /// Removes the least informative optional group, and returns whether there was one.
    pub fn shrink(&mut self) -> bool {
        self.optional.pop().is_some()
    }

    /// Adds a group of rows if all of them fit, and returns whether they did.
    fn add(&mut self, rows: Vec<usize>) -> bool {
        let shown = self.messages();
        let new = rows.iter().filter(|row| !shown.contains(row)).count();
        if shown.len() + new > MAX_MESSAGES {
            return false;
        }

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
            if self.add(rows_for(exchanges, focus, best.index)) {
                *repeats.entry(best.kind).or_default() += 1;
            }
        }
    }
}
