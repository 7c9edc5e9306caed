//! JSON encoding of the replicated log's messages, entries and records.
//!
//! Optional fields are left out, and a reader tells the variants of an enum apart by the fields
//! that are present. Every `read_` function returns `None` for malformed input.

use super::Part;
use crate::cluster::ClusterId;
use crate::consensus::{Body, Configuration, Entry, LogPart, Message, Record, Snapshot, Vote};
use crate::item::{Item, crc32, read_numbers, write_numbers};
use crate::json::{self, Json, Object};
use crate::message::Fields;

/// Writes a message as object fields. `lives` holds the sender's and the receiver's incarnations,
/// and `counts` says whether a vote comes from an admitted voter.
pub(super) fn write_message<C: Item, S: Item>(message: &Message<C, S>, out: &mut Object<'_>) {
    out.count("term", message.term);
    out.count("commit", message.commit);
    write_numbers(&[message.incarnation, message.peer], out.field("lives"));
    if message.is_everywhere {
        out.value("everywhere", &Json::Bool(true));
    }

    match &message.body {
        Body::NewTerm => {}
        Body::Vote(vote) => {
            match vote.log_term {
                Some(term) => out.count("log_term", term),
                None => out.value("log_term", &Json::Null),
            }
            out.value("counts", &Json::Bool(vote.is_admitted));
            write_log(&vote.log, out.field("vote"));
        }
        Body::Append(part) => write_log(part, out.field("append")),
        Body::Ack { end, commands } => {
            out.count("ack", *end);
            out.list("commands", commands, C::write);
        }
    }
}

/// Reads the fields that [`write_message`] writes. A message with no `append`, `vote` or `ack`
/// field is a [`Body::NewTerm`].
pub(super) fn read_message<C: Item, S: Item>(json: &Json<'_>) -> Option<Message<C, S>> {
    let fields = Fields(json);
    let [incarnation, peer] = read_numbers(json.get("lives")?)?;

    let body = if let Some(part) = json.get("append") {
        Body::Append(read_log(part)?)
    } else if let Some(log) = json.get("vote") {
        Body::Vote(Vote {
            log_term: fields.optional("log_term", Fields::count).ok()?,
            log: read_log(log)?,
            is_admitted: fields.flag("counts").ok()?,
        })
    } else if json.get("ack").is_some() {
        Body::Ack {
            end: fields.count("ack").ok()?,
            commands: fields.list("commands", C::WHAT, C::read).ok()?,
        }
    } else {
        Body::NewTerm
    };

    Some(Message {
        incarnation,
        peer,
        term: fields.count("term").ok()?,
        commit: fields.count("commit").ok()?,
        is_everywhere: fields.flag("everywhere").ok()?,
        body,
    })
}

/// Writes part of a long message as an object field.
pub(super) fn write_part<C: Item, S: Item>(part: &Part<C, S>, out: &mut Object<'_>) {
    match part {
        Part::State(state) => state.write(out.field("state")),
        Part::Entries(entries) => out.list("entries", entries, write_entry),
        Part::Commands(commands) => out.list("commands", commands, C::write),
    }
}

/// Reads a part. Returns `None` if it is missing or malformed.
pub(super) fn read_part<C: Item, S: Item>(json: &Json<'_>) -> Option<Part<C, S>> {
    let fields = Fields(json);
    Some(if let Some(state) = json.get("state") {
        Part::State(S::read(state)?)
    } else if json.get("entries").is_some() {
        Part::Entries(fields.list("entries", "an entry", read_entry).ok()?)
    } else {
        Part::Commands(fields.list("commands", C::WHAT, C::read).ok()?)
    })
}

fn write_log<C: Item, S: Item>(part: &LogPart<C, S>, out: &mut Vec<u8>) {
    json::object(out, |out| {
        out.count("start", part.start);
        if let Some(snapshot) = &part.snapshot {
            write_numbers(&snapshot.admitted, out.field("admitted"));
            snapshot.state.write(out.field("state"));
        }
        if let Some(configuration) = &part.configuration {
            write_configuration(configuration, out);
        }
        out.list("entries", &part.entries, write_entry);
    });
}

fn read_log<C: Item, S: Item>(json: &Json<'_>) -> Option<LogPart<C, S>> {
    let fields = Fields(json);
    let start = fields.count("start").ok()?;
    let snapshot = match json.get("state") {
        None => None,
        Some(state) => Some(Snapshot {
            index: start,
            admitted: fields.list("admitted", "a number", Json::as_count).ok()?,
            state: S::read(state)?,
        }),
    };

    Some(LogPart {
        snapshot,
        start,
        entries: fields.list("entries", "an entry", read_entry).ok()?,
        configuration: match json.get("voters") {
            None => None,
            Some(_) => Some(read_configuration(&fields)?),
        },
    })
}

fn write_configuration(configuration: &Configuration, out: &mut Object<'_>) {
    out.count("voters", configuration.voters);
    if !configuration.former.is_empty() {
        write_nodes(&configuration.former, out.field("former"));
        out.count("since", configuration.start);
    }
}

fn read_configuration(fields: &Fields<'_>) -> Option<Configuration> {
    let mut former = Vec::new();
    let mut start = 0;
    if let Some(sizes) = fields.0.get("former") {
        former = read_nodes(sizes)?;
        start = fields.count("since").ok()?;
    }

    Some(Configuration {
        voters: fields.count("voters").ok()? as usize,
        former,
        start,
    })
}

pub(super) fn write_nodes(nodes: &[usize], out: &mut Vec<u8>) {
    json::list(out, nodes, |node, out| json::encode_count(*node, out));
}

pub(super) fn read_nodes(json: &Json<'_>) -> Option<Vec<usize>> {
    json.as_array()?
        .iter()
        .map(|node| Some(node.as_count()? as usize))
        .collect()
}

fn write_entry<C: Item>(entry: &Entry<C>, out: &mut Vec<u8>) {
    // The founding entry is an admission in memory, but has its own form in JSON.
    if let Some(id) = entry.cluster() {
        return json::object(out, |out| out.text("found", &ClusterId(id).to_string()));
    }

    match entry {
        Entry::Command(command) => command.write(out),
        Entry::Admission { voter, incarnation } => json::object(out, |out| {
            write_numbers(&[*voter as u64, *incarnation], out.field("admit"));
        }),
    }
}

fn read_entry<C: Item>(json: &Json<'_>) -> Option<Entry<C>> {
    if let Some(id) = json.get("found") {
        return Some(Entry::founding(ClusterId::read(id)?.0));
    }

    let Some(admission) = json.get("admit") else {
        return C::read(json).map(Entry::Command);
    };
    let [voter, incarnation] = read_numbers(admission)?;
    Some(Entry::Admission {
        voter: voter as usize,
        incarnation,
    })
}

/// An entry's checksum, which voters use to compare their logs.
pub fn checksum<C: Item>(entry: &Entry<C>) -> u64 {
    let mut text = Vec::new();
    write_entry(entry, &mut text);
    u64::from(crc32(&text))
}

/// Writes a journal record as object fields.
pub fn write_record<C: Item, S: Item>(record: &Record<C, S>, out: &mut Object<'_>) {
    match record {
        Record::Incarnation { voter, incarnation } => {
            write_numbers(&[*voter as u64, *incarnation], out.field("incarnation"));
        }
        Record::MemoryLoss => out.value("memory_loss", &Json::Bool(true)),
        Record::Term(term) => out.count("term", *term),
        Record::Log { term, part } => {
            out.count("log_term", *term);
            write_log(part, out.field("log"));
        }
        Record::Entries(entries) => out.list("entries", entries, write_entry),
        Record::Commit(index) => out.count("commit", *index),
        Record::Compaction { index, state } => {
            out.count("compacted", *index);
            state.write(out.field("state"));
        }
    }
}

/// Reads a record. Returns `None` if it is malformed.
pub fn read_record<C: Item, S: Item>(json: &Json<'_>) -> Option<Record<C, S>> {
    let fields = Fields(json);
    Some(if let Some(numbers) = json.get("incarnation") {
        let [voter, incarnation] = read_numbers(numbers)?;
        Record::Incarnation {
            voter: voter as usize,
            incarnation,
        }
    } else if json.get("memory_loss").is_some() {
        Record::MemoryLoss
    } else if let Some(log) = json.get("log") {
        Record::Log {
            term: fields.count("log_term").ok()?,
            part: read_log(log)?,
        }
    } else if json.get("term").is_some() {
        Record::Term(fields.count("term").ok()?)
    } else if json.get("entries").is_some() {
        Record::Entries(fields.list("entries", "an entry", read_entry).ok()?)
    } else if json.get("commit").is_some() {
        Record::Commit(fields.count("commit").ok()?)
    } else {
        Record::Compaction {
            index: fields.count("compacted").ok()?,
            state: S::read(json.get("state")?)?,
        }
    })
}
