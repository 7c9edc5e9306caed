//! Why operations contradict each other, whatever their workload is: what their nodes had seen.
//!
//! The checker of a workload finds operations that no order explains, and the last of them shows it.
//! The protocol of the nodes is unknown, so the reason can only be one of these facts, which are looked
//! for in this order:
//!
//! 1. A service answered with an error, and the node did nothing more.
//! 2. A service refused a `cas`, and the node confirmed the operation nevertheless.
//! 3. A `write` to a service replaced a change that its node had not seen.
//! 4. A service answered from an old state.
//! 5. The node was killed between the operations.
//! 6. The network dropped what could have told the node, or nobody sent anything.

use std::collections::BTreeMap;

use hubcast::json::Json;
use hubcast::workload::Name;

use super::diagram::Sentence;
use super::reach::last_known_moments;
use super::services::{Call, CallResult, Calls, Overwrite, count, spell_difference};
use crate::recording::reader::{Message, Operation, Outcome, Party, Recorded};
use crate::workloads::Mark;
use crate::workloads::words::{duration, seconds};
use crate::world::services::NAMES;

/// The reason for a contradiction.
#[derive(Clone, Debug)]
pub struct Evidence {
    /// The kind of the mistake, as in a [explanation](super::Explanation::mistake).
    pub mistake: &'static str,
    /// The reason, as sentences.
    pub why: String,
    /// The requests to services that it names.
    pub sentences: Vec<Sentence>,
}

impl Evidence {
    pub fn new(mistake: &'static str, why: String) -> Evidence {
        let sentences = Vec::new();
        Evidence {
            mistake,
            why,
            sentences,
        }
    }

    /// Adds these requests to services.
    pub fn with_calls(mut self, calls: &Calls<'_>, own: &[&Call<'_>]) -> Evidence {
        let sentences = own.iter().map(|call| call.describe(calls.run));
        self.sentences.extend(sentences);
        self
    }
}

/// A text that says what happened, and the reason if there is one. The requests that the reason names are
/// added to the explanation.
pub fn add_reason(what: &str, reason: Option<Evidence>, sentences: &mut Vec<Sentence>) -> String {
    let Some(reason) = reason else {
        return format!("{what}.");
    };
    sentences.extend(reason.sentences);
    format!("{what}: {}", reason.why)
}

/// Finds the reason why these operations contradict each other. The last one shows it.
pub fn explain<'a>(calls: &Calls<'a>, operations: &[&Operation<'a>]) -> Option<Evidence> {
    explain_loss(calls, operations)
        .or_else(|| find_old_answer(calls, operations))
        .or_else(|| find_restart(calls.run, operations))
        .or_else(|| find_silence(calls.run, operations))
}

/// Finds out whether a change that one of these operations made was lost in a service.
pub fn explain_loss<'a>(calls: &Calls<'a>, operations: &[&Operation<'a>]) -> Option<Evidence> {
    let latest_first = || operations.iter().rev();
    let error = latest_first().find_map(|operation| explain_ignored_error(calls, operation));
    if error.is_some() {
        return error;
    }
    let mut confirmed = latest_first().filter(|operation| operation.outcome == Outcome::Ok);
    if let Some(call) = confirmed.find_map(|each| calls.find_refusal(each)) {
        return Some(explain_error("was refused by the service", calls, call));
    }
    let own = latest_first().flat_map(|operation| calls.of_operation(operation));
    let mut overwrites = own.filter_map(|(index, _)| calls.find_overwrite(index));
    let overwrite =
        overwrites.find(|each| !is_write_of_client(calls.run, &calls.all[each.write]))?;
    Some(explain_overwrite(calls, overwrite, None))
}

/// A service answered with an error, and the node did nothing more for the operation.
pub fn explain_ignored_error(calls: &Calls<'_>, operation: &Operation<'_>) -> Option<Evidence> {
    let call = calls.find_ignored_error(operation)?;
    let mistake = "was not answered after an error of a service";
    Some(explain_error(mistake, calls, call))
}

/// A node has not reacted to this error of a service.
fn explain_error(mistake: &'static str, calls: &Calls<'_>, call: &Call<'_>) -> Evidence {
    let (node, service) = (&calls.run.nodes[call.node], NAMES[call.service]);
    let key = call.key_in_words();
    let why = match call.result {
        CallResult::Refused(..) => format!(
            "{service} had refused {node}'s cas of {key}, and {node} did not try again. Read the key again, \
             and repeat the cas."
        ),
        _ => format!(
            "{service} answered {node}'s read of {key} with the error 20, because the key did not exist, \
             and {node} did nothing after that. A missing key is an empty one."
        ),
    };
    Evidence::new(mistake, why).with_calls(calls, &[call])
}

/// Explains how a change got lost in a service. It has stored `number`, if that is given.
pub fn explain_overwrite(calls: &Calls<'_>, overwrite: Overwrite, number: Option<i64>) -> Evidence {
    let [write, lost] = [overwrite.write, overwrite.lost].map(|call| &calls.all[call]);
    let [writer, other] = [write, lost].map(|call| &calls.run.nodes[call.node]);
    let known = calls.known_value(write);
    let [known_words, _] = spell_difference([known, write.new_value()]);
    let has_seen = number.is_some_and(|number| count(known, number) > 0);
    let knowledge = match write.basis {
        Some(_) if has_seen => format!("which had read {known_words}"),
        Some(_) => format!("whose last known value was {known_words}"),
        None => "which had not read the key".into(),
    };
    let [new, old] = spell_difference([write, lost].map(Call::new_value));
    let whose = match write.node == lost.node {
        true => "its own".into(),
        false => format!("{other}'s"),
    };
    let end = match number.filter(|_| has_seen) {
        Some(number) => format!(", without the {number}."),
        None if NAMES[write.service] == "lww-kv" => ".".into(),
        None => ". A cas instead of the write prevents it.".into(),
    };
    let at = seconds(write.done.time);
    let why = format!("{writer}, {knowledge}, wrote {new} over {whose} {old} at {at}{end}");
    let basis = write.basis.map(|basis| &calls.all[basis]);
    let requests: Vec<&Call<'_>> = basis.into_iter().chain([lost, write]).collect();
    Evidence::new("was overwritten", why).with_calls(calls, &requests)
}

/// A service answered from an old state during one of the operations, and the node did not read the key
/// again.
fn find_old_answer<'a>(calls: &Calls<'a>, operations: &[&Operation<'a>]) -> Option<Evidence> {
    let old = operations.iter().rev().find_map(|operation| {
        let reads = calls.of_operation(operation).map(|(_, call)| call);
        let reads = reads.filter(|call| matches!(call.result, CallResult::Shown(_)));
        // For each key the last read.
        let last: BTreeMap<(usize, &str), &Call<'_>> = reads
            .map(|call| ((call.service, call.key.as_str()), call))
            .collect();
        last.into_values()
            .find_map(|call| Some((call, calls.missed_change(call)?)))
    });
    let (read, missed) = old?;
    let [reader, writer] = [read, missed].map(|call| &calls.run.nodes[call.node]);
    let shown = match read.result {
        CallResult::Shown(shown) => shown,
        _ => None,
    };
    let [old, new] = spell_difference([shown, missed.new_value()]);
    let service = NAMES[read.service];
    let hint = match (service, calls.run.workload()) {
        ("lin-kv", _) => "",
        // A sum needs only the newest value, and the writes of others may come in any order.
        ("seq-kv", Some(Name::GCounter | Name::GSet)) => {
            " A write of something new to seq-kv before the read prevents that."
        }
        _ => " lin-kv never answers with an old value.",
    };
    let why = format!(
        "{service} showed {reader} the old value {old} of {}, {} after {writer} had set it to {new}.{hint}",
        read.key_in_words(),
        duration(read.done.time - missed.done.time),
    );
    Some(Evidence::new("got an old value from a service", why).with_calls(calls, &[missed, read]))
}

/// Whether a node has only passed on a client's `write`, which may replace anything.
fn is_write_of_client(run: &Recorded<'_>, write: &Call<'_>) -> bool {
    run.operations.iter().any(|each| {
        let is_during = each.begun < write.done && each.ended.is_none_or(|end| write.done < end);
        is_during && each.kind == "write" && each.node == Some(write.node)
    })
}

/// The node of the last operation was killed after it had carried out another one.
fn find_restart(run: &Recorded<'_>, operations: &[&Operation<'_>]) -> Option<Evidence> {
    let (last, earlier) = operations.split_last()?;
    let own = earlier.iter().filter(|each| each.node == last.node);
    let first = own.map(|each| each.begun).min()?;
    find_kill(run, last.node?, [first, last.begun])
}

/// The node was killed between two operations.
pub fn find_kill(run: &Recorded<'_>, node: usize, [from, to]: [Mark; 2]) -> Option<Evidence> {
    let kill = run.next_kill(node, from).filter(|kill| *kill < to)?;
    let (name, at) = (&run.nodes[node], seconds(kill.time));
    let why = format!("{name} was killed at {at}, between the two.");
    Some(Evidence::new("was forgotten in a restart", why))
}

/// The node of the last operation could not know of another one.
pub fn find_silence(run: &Recorded<'_>, operations: &[&Operation<'_>]) -> Option<Evidence> {
    let mistake = "was not known to a node";
    let (last, earlier) = operations.split_last()?;
    let is_elsewhere = |each: &&Operation<'_>| each.node != last.node;
    if earlier.iter().any(is_elsewhere) && !run.messages.iter().any(Message::is_between_servers) {
        let why = "no node ever sent another one a message, nor a service, so each has only its own state.";
        return Some(Evidence::new(mistake, why.into()));
    }
    let (node, until) = (last.node?, last.ended.unwrap_or(last.begun));
    let known = last_known_moments(run, node, until);
    let unknown = earlier.iter().rev().find_map(|each| {
        let origin = each.node.filter(|origin| *origin != node)?;
        (known[origin] < Some(each.begun)).then_some((origin, each))
    });
    let (origin, other) = unknown?;
    let [name, src] = [node, origin].map(|node| &run.nodes[node]);
    let mut messages = run.messages.iter();
    let dropped = messages.find(|message| {
        let is_between = message.src == Party::Node(origin) && message.dest == Party::Node(node);
        is_between
            && message.dropped.is_some()
            && other.begun < message.sent
            && message.sent < until
    });
    let client = other.client;
    let what = other.request.get("name").and_then(Json::as_str);
    let what = what.map_or_else(|| format!("c{client}'s {}", other.kind), String::from);
    let what = format!("{what} at {src} ({})", seconds(other.begun.time));
    let why = match dropped {
        Some(message) => {
            let at = seconds(message.sent.time);
            format!("the network dropped {src}'s message to {name} of {at}, after {what}.")
        }
        None => format!("no message could have told {name} of {what}."),
    };
    Some(Evidence::new(mistake, why))
}
