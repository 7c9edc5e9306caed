//! Describes stories of the replicated log (the `kafka` workload).
//!
//! One of the log's [voters](hubcast::consensus) is its leader. Each [item](hubcast::workload) in a
//! message between nodes is a JSON object such as a vote or some log entries.
//!
//! Link-level messages, which hold only acks or digests, are sent but not described.

use hubcast::event::Event;
use hubcast::json::Json;
use hubcast::workload::log::Log;

use super::{LaneMark, Style, Tracer, join, spaced};
use crate::story::KEY;

impl Tracer<'_> {
    /// Describes the events that a node logged about its peers and its journal.
    pub(super) fn describe_log_events(&mut self, node: usize, events: &[Event]) {
        for event in events {
            let words = match event {
                Event::Suspect { .. } | Event::Healthy { .. } | Event::BackupLink { .. } => {
                    self.describe_event(node, event)
                }
                Event::Restored { .. } => Some(format!(
                    "n{node} reads its log and its term from its journal"
                )),
                _ => None,
            };
            if let Some(words) = words {
                self.line(Style::Plain, &[(node, LaneMark::Event)], &words);
            }
        }
    }

    /// The messages in a node's log.
    pub(super) fn log(&self, node: usize) -> impl Iterator<Item = &str> {
        let log = self.simulation.cluster.node::<Log>(node).workload();
        log.entries(KEY, 0).map(|(_, message)| message.text())
    }

    /// Describes every node's log for the closing summary.
    pub(super) fn logs(&self) -> String {
        let logs: Vec<(usize, String)> = (0..self.story.nodes)
            .filter(|node| !self.is_down(*node))
            .map(|node| (node, spaced(self.log(node))))
            .collect();
        let first = logs.first().map_or("", |(_, log)| log);
        if logs.iter().any(|(_, log)| log != first) {
            let logs = logs.iter().map(|(node, log)| format!("n{node} has {log}"));
            join(logs, ", ")
        } else if logs.len() == self.story.nodes {
            format!("all nodes have the log {first}")
        } else {
            format!("all running nodes have the log {first}")
        }
    }
}

/// Describes the items in a message to `hop`, naming an item's final destination if it differs.
pub fn describe(items: &[Json<'_>], hop: usize) -> String {
    let describe = |item: &Json<'_>| match item.get("to").and_then(Json::as_int) {
        Some(to) if to != hop as i64 => format!("{} (for n{to})", describe_item(item)),
        _ => describe_item(item),
    };
    join(items.iter().map(describe), "; ")
}

/// The items whose contents are not shown: the field that identifies each, and its description.
const FIXED_DESCRIPTIONS: [(&str, &str); 13] = [
    ("roll", "hello"),
    ("founders", "the founders"),
    ("absent", "the absent voters"),
    ("hello", "hello"),
    ("complete", "hello"),
    ("admit", "a request for admission"),
    ("gaps", "its gaps"),
    ("ping", "ping"),
    ("pong", "pong"),
    ("way_back", "the way back"),
    ("answers", "the reply for its client"),
    ("index", "a part of a long message"),
    ("receipt", "a receipt"),
];

/// Describes one item, such as `result 3:[11]` for the message 11 at offset 3. An item is
/// recognised by the fields that it has.
fn describe_item(item: &Json<'_>) -> String {
    if item.get("entry").is_some() {
        let (offset, message) = (integer(item, "offset"), integer(item, "msg"));
        return format!("result {offset}:[{message}]");
    }

    for (field, words) in FIXED_DESCRIPTIONS {
        if item.get(field).is_some() {
            return words.into();
        }
    }

    describe_consensus(item).unwrap_or_else(|| "committed offset".into())
}

/// Describes an item with which the voters agree on the log; `None` for any other item. `commit`
/// says how much of the log is [committed](hubcast::consensus). A *command* is a client's request
/// to append a value. `4:[11]` means that the entry at index 4 holds the value 11.
///
/// ```text
/// append 4:[11], commit 5, term 0
/// vote with log 3:[2], term 1
/// ```
fn describe_consensus(item: &Json<'_>) -> Option<String> {
    let term = integer(item, "term");

    // A node that is not a voter forwards its client's command.
    if let Some(command) = item.get("propose") {
        return Some(format!("command {}", values(std::slice::from_ref(command))));
    }

    // The leader sends a voter the entries that the voter has not acknowledged, if there are any.
    if let Some(fragment) = item.get("append") {
        let (start, entries) = entries(fragment);
        let progress = format!("commit {}, term {term}", integer(item, "commit"));
        if entries.is_empty() {
            return Some(progress);
        }
        return Some(format!("append {start}:[{entries}], {progress}"));
    }

    // A voter votes for the leader of a new term, and includes the end of its own log.
    if let Some(fragment) = item.get("vote") {
        let (start, entries) = entries(fragment);
        return Some(format!("vote with log {start}:[{entries}], term {term}"));
    }

    // A voter tells the leader how much of the log it has stored, and passes on any new commands.
    if item.get("ack").is_some() {
        let ack = format!("ack {}, term {term}", integer(item, "ack"));
        let commands = item.get("commands").and_then(Json::as_array);
        return Some(match commands.unwrap_or_default() {
            [] => ack,
            commands => format!("command {}, {ack}", values(commands)),
        });
    }

    // Any other item with a term is a question: the leader asks for a vote or an ack, or a voter
    // asks for the leader's log.
    let is_question = item.get("term").is_some();
    is_question.then(|| format!("question, term {term}"))
}

/// An integer field of an item, or 0 if it is missing.
fn integer(item: &Json<'_>, name: &str) -> i64 {
    item.get(name).and_then(Json::as_int).unwrap_or_default()
}

/// Returns a log fragment's first index and its messages.
fn entries(part: &Json<'_>) -> (i64, String) {
    let entries = part.get("entries").and_then(Json::as_array);
    (integer(part, "start"), values(entries.unwrap_or_default()))
}

/// Formats the messages in these commands. Admissions carry none.
fn values(commands: &[Json<'_>]) -> String {
    let value = |command: &Json<'_>| match command.get("msg").and_then(Json::as_int) {
        Some(value) => value.to_string(),
        None => "admission".into(),
    };
    spaced(commands.iter().map(value))
}
