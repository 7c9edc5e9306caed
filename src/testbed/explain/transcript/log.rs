//! Narrates log stories: the voters' messages, the leader, and the offsets returned to clients.
//!
//! Link-level messages, which hold only acks or digests, are sent but not described.

use hubcast::event::Event;
use hubcast::json::Json;
use hubcast::workload::log::Log;

use super::{Style, Tracer, join, spaced};
use crate::sim::story::KEY;

impl Tracer<'_> {
    /// Describes the events that a node logged about its peers and its journal.
    pub(super) fn describe_log_events(&mut self, node: usize, events: &[Event]) {
        for event in events {
            let words = match event {
                Event::Suspect(..) | Event::Healthy(_) | Event::StandIn(_) => {
                    self.describe_event(node, event, events)
                }
                Event::Restored(..) => Some(format!(
                    "n{node} reads its log and its term from its journal"
                )),
                _ => None,
            };
            if let Some(words) = words {
                self.line(Style::Plain, &[(node, '!')], &words);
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
const FIXED_DESCRIPTIONS: [(&str, &str); 9] = [
    ("hello", "hello"),
    ("admit", "a request for admission"),
    ("gaps", "its gaps"),
    ("ping", "ping"),
    ("pong", "pong"),
    ("way_back", "the way back"),
    ("answers", "the reply for its client"),
    ("index", "a part of a long message"),
    ("receipt", "a receipt"),
];

/// Describes one item, which is recognised by the fields that it has.
fn describe_item(item: &Json<'_>) -> String {
    let int = |name: &str| item.get(name).and_then(Json::as_int).unwrap_or_default();
    let term = int("term");
    let commit = int("commit");

    if item.get("entry").is_some() {
        return format!("result {}:[{}]", int("offset"), int("msg"));
    }

    if let Some((_, words)) = FIXED_DESCRIPTIONS
        .iter()
        .find(|(field, _)| item.get(field).is_some())
    {
        return (*words).into();
    }

    if let Some(command) = item.get("propose") {
        return format!("command {}", values(std::slice::from_ref(command)));
    }
    if let Some(part) = item.get("append") {
        return match entries(part) {
            (_, entries) if entries.is_empty() => format!("commit {commit}, term {term}"),
            (start, entries) => format!("append {start}:[{entries}], commit {commit}, term {term}"),
        };
    }
    if let Some(part) = item.get("vote") {
        let (start, entries) = entries(part);
        return format!("vote with log {start}:[{entries}], term {term}");
    }
    if item.get("ack").is_some() {
        let commands = item.get("commands").and_then(Json::as_array);
        let ack = format!("ack {}, term {term}", int("ack"));
        return match commands.unwrap_or_default() {
            [] => ack,
            commands => format!("command {}, {ack}", values(commands)),
        };
    }

    match item.get("term") {
        // Either a vote request from the term's leader or a log request from another voter.
        Some(_) => format!("question, term {term}"),
        None => "committed offset".into(),
    }
}

/// Returns a log fragment's first index and its messages.
fn entries(part: &Json<'_>) -> (i64, String) {
    let start = part.get("start").and_then(Json::as_int);
    let entries = part.get("entries").and_then(Json::as_array);
    let entries = values(entries.unwrap_or_default());
    (start.unwrap_or_default(), entries)
}

/// Formats the messages in these commands. Admissions carry none.
fn values(commands: &[Json<'_>]) -> String {
    let value = |command: &Json<'_>| match command.get("msg").and_then(Json::as_int) {
        Some(value) => value.to_string(),
        None => "admission".into(),
    };
    spaced(commands.iter().map(value))
}
