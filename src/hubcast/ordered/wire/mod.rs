//! JSON encoding of the packets between voters and the records in the journal.
//!
//! ```text
//! {"from":2,"to":0,"epoch":17,"number":5,"term":0,"commit":8,"lives":[0,0],"ack":9,"commands":[]}
//! {"from":0,"to":2,"epoch":23,"number":9,"term":0,"commit":9,"lives":[0,0],"append":{"start":9,"entries":[]}}
//! ```

use super::Origin;
use crate::cluster::ClusterId;
use crate::consensus::{Body, Configuration, Entry, LogPart, Memory, Message, Record, Snapshot};
use crate::item::crc32;
use crate::item::verbatim::Verbatim;
use crate::item::{Digest, Item, Ranges, Route, read_numbers, write_numbers};
use crate::json::{self, Json, Object};
use crate::message::Fields;
use crate::time::Instant;

/// An addressed [`Letter`].
#[derive(Clone, Debug, PartialEq)]
pub struct Packet<C, S> {
    /// The sender's index.
    pub from: usize,
    /// The receiver's index.
    pub to: usize,
    /// The sender's epoch.
    pub epoch: u64,
    /// The sender's sequence number for the packet.
    pub number: u64,
    /// Whether the sender has missed a reply, or has never had one. See [`Item::checks_route`].
    pub checks_route: bool,
    /// The route, unless the packet follows the tree.
    pub detour: Option<Detour>,
    /// The content.
    pub letter: Letter<C, S>,
}

/// The route of a packet that does not follow the tree.
#[derive(Clone, Debug, PartialEq)]
pub struct Detour {
    /// The next hop for this copy.
    pub next: usize,
    /// The nodes between sender and receiver, in order. In a discovery, the ones visited so far.
    pub relays: Vec<usize>,
    /// Whether every voter relays the packet.
    pub is_flood: bool,
}

/// The content of a packet.
#[derive(Clone, Debug, PartialEq)]
pub enum Letter<C, S> {
    /// Announces the sender.
    Hello {
        /// Whether the sender wants a reply, to learn whether the cluster exists.
        asks: bool,
        /// A summary of the sender's log, if it has restarted and needs it verified. A reply
        /// that finds something missing echoes it.
        memory: Option<Memory>,
        /// In reply to such a summary: true unless something is known to be missing.
        is_complete: Option<bool>,
    },
    /// Asks the leader to admit this incarnation of the sender, which has caught up.
    Admit(u64),
    /// A fingerprint of the `kafka` messages that the sender lacks.
    Gaps(u64),
    /// A client's command, forwarded by a non-voter.
    Propose(C),
    /// A command's result, for the non-voter that forwarded it.
    Answer {
        /// The command's origin.
        origin: Origin,
        /// The body of the reply.
        reply: Verbatim,
        /// The leader, which is the fastest place to send the next command.
        leader: usize,
    },
    /// A message for the replicated log.
    Log(Message<C, S>),
    /// A part of a long message. See [`parts`](crate::ordered::parts).
    Part {
        /// The transfer ID, assigned by the sender.
        transfer: u64,
        /// The part's zero-based position.
        index: u64,
        /// The content.
        part: Part<C, S>,
    },
    /// The end marker of each round: the long message without its parts.
    End {
        /// The transfer ID, assigned by the sender.
        transfer: u64,
        /// The round number, starting at 1.
        round: u64,
        /// The number of parts.
        parts: u64,
        /// The message.
        message: Message<C, S>,
    },
    /// Acknowledges a part or an end marker.
    Receipt {
        /// The epoch of the node sending the transfer.
        epoch: u64,
        /// The transfer ID, assigned by that sender.
        transfer: u64,
        /// The round being acknowledged; 0 for a part.
        round: u64,
        /// The indices of the parts that have arrived.
        have: Ranges,
    },
    /// A route probe, stamped with the sender's clock.
    Ping(Instant),
    /// The reply to a ping.
    Pong {
        /// The ping's timestamp.
        sent_at: Instant,
        /// The relays that the ping passed through.
        relays: Vec<usize>,
        /// Whether the sender is in the middle of a transfer.
        is_busy: bool,
    },
    /// The relays that a pong passed through.
    WayBack(Vec<usize>),
}

/// A part of a long message or record.
#[derive(Clone, Debug, PartialEq)]
pub enum Part<C, S> {
    /// Part of a snapshot's state.
    State(S),
    /// Some log entries.
    Entries(Vec<Entry<C>>),
    /// Some commands for the leader.
    Commands(Vec<C>),
}

impl<C, S> Letter<C, S> {
    /// A plain hello, which requests a reply if `asks`.
    pub fn hello(asks: bool) -> Letter<C, S> {
        Letter::Hello {
            asks,
            memory: None,
            is_complete: None,
        }
    }

    /// The commit index that the letter mentions, or else 0.
    pub fn commit(&self) -> u64 {
        match self {
            Letter::Log(message) => message.commit,
            Letter::Hello { memory, .. } => memory.as_ref().map_or(0, |memory| memory.commit),
            _ => 0,
        }
    }

    /// The new commands in the letter.
    pub fn commands_mut(&mut self) -> &mut [C] {
        match self {
            Letter::Propose(command) => std::slice::from_mut(command),
            Letter::Log(Message {
                body: Body::Ack { commands, .. },
                ..
            }) => commands,
            _ => &mut [],
        }
    }
}

impl<C: Item, S: Item> Packet<C, S> {
    /// Writes the packet as object fields.
    pub fn write(&self, out: &mut Object<'_>) {
        out.count("from", self.from);
        out.count("to", self.to);
        out.count("epoch", self.epoch);
        out.count("number", self.number);
        if self.checks_route {
            out.value("check", &Json::Bool(true));
        }
        if let Some(detour) = &self.detour {
            out.count("next", detour.next);
            write_nodes(&detour.relays, out.field("via"));
            if detour.is_flood {
                out.value("flood", &Json::Bool(true));
            }
        }
        match &self.letter {
            Letter::Hello {
                asks,
                memory,
                is_complete,
            } => {
                out.value("hello", &Json::Bool(*asks));
                if let Some(memory) = memory {
                    let numbers = [memory.log_term, memory.end, memory.commit];
                    write_numbers(&numbers, out.field("log"));
                    if let Some(last) = memory.last {
                        out.count("last", last);
                    }
                }
                if let Some(is_complete) = is_complete {
                    out.value("complete", &Json::Bool(*is_complete));
                }
            }
            Letter::Admit(incarnation) => out.count("admit", *incarnation),
            Letter::Gaps(fingerprint) => out.count("gaps", *fingerprint),
            Letter::Propose(command) => command.write(out.field("propose")),
            Letter::Answer {
                origin,
                reply,
                leader,
            } => {
                write_numbers(origin, out.field("answers"));
                out.count("leader", *leader);
                out.field("reply")
                    .extend_from_slice(reply.text().as_bytes());
            }
            Letter::Log(message) => write_message(message, out),
            Letter::Part {
                transfer,
                index,
                part,
            } => {
                out.count("transfer", *transfer);
                out.count("index", *index);
                write_part(part, out);
            }
            Letter::End {
                transfer,
                round,
                parts,
                message,
            } => {
                out.count("transfer", *transfer);
                out.count("round", *round);
                out.count("parts", *parts);
                write_message(message, out);
            }
            Letter::Receipt {
                epoch,
                transfer,
                round,
                have,
            } => {
                write_numbers(&[*epoch, *transfer, *round], out.field("receipt"));
                have.write(out.field("have"));
            }
            Letter::Ping(sent_at) => out.count("ping", sent_at.as_micros()),
            Letter::Pong {
                sent_at,
                relays,
                is_busy,
            } => {
                out.count("pong", sent_at.as_micros());
                write_nodes(relays, out.field("came_via"));
                if *is_busy {
                    out.value("busy", &Json::Bool(true));
                }
            }
            Letter::WayBack(relays) => write_nodes(relays, out.field("way_back")),
        }
    }

    /// Reads a packet. Returns `None` if it is malformed.
    pub fn read(json: &Json<'_>) -> Option<Packet<C, S>> {
        let fields = Fields(json);
        let letter = if json.get("hello").is_some() {
            let memory = match json.get("log") {
                None => None,
                Some(log) => {
                    let [log_term, end, commit] = read_numbers(log)?;
                    Some(Memory {
                        log_term,
                        end,
                        commit,
                        last: fields.optional("last", Fields::count).ok()?,
                    })
                }
            };
            Letter::Hello {
                asks: fields.flag("hello").ok()?,
                memory,
                is_complete: json.get("complete").map(|json| *json == Json::Bool(true)),
            }
        } else if let Some(incarnation) = json.get("admit") {
            Letter::Admit(incarnation.as_count()?)
        } else if let Some(fingerprint) = json.get("gaps") {
            Letter::Gaps(fingerprint.as_count()?)
        } else if let Some(command) = json.get("propose") {
            Letter::Propose(C::read(command)?)
        } else if let Some(origin) = json.get("answers") {
            Letter::Answer {
                origin: read_numbers(origin)?,
                reply: Verbatim::from_json(json.get("reply")?),
                leader: fields.count("leader").ok()? as usize,
            }
        } else if let Some(receipt) = json.get("receipt") {
            let [epoch, transfer, round] = read_numbers(receipt)?;
            let have = Ranges::read(json.get("have")?)?;
            Letter::Receipt {
                epoch,
                transfer,
                round,
                have,
            }
        } else if let Some(time) = json.get("ping") {
            Letter::Ping(Instant::from_micros(time.as_count()?))
        } else if let Some(time) = json.get("pong") {
            Letter::Pong {
                sent_at: Instant::from_micros(time.as_count()?),
                relays: read_nodes(json.get("came_via")?)?,
                is_busy: fields.flag("busy").ok()?,
            }
        } else if let Some(relays) = json.get("way_back") {
            Letter::WayBack(read_nodes(relays)?)
        } else if json.get("index").is_some() {
            Letter::Part {
                transfer: fields.count("transfer").ok()?,
                index: fields.count("index").ok()?,
                part: read_part(json)?,
            }
        } else if json.get("parts").is_some() {
            Letter::End {
                transfer: fields.count("transfer").ok()?,
                round: fields.count("round").ok()?,
                parts: fields.count("parts").ok()?,
                message: read_message(json)?,
            }
        } else {
            Letter::Log(read_message(json)?)
        };
        let detour = match json.get("next") {
            None => None,
            Some(next) => Some(Detour {
                next: next.as_count()? as usize,
                relays: read_nodes(json.get("via")?)?,
                is_flood: fields.flag("flood").ok()?,
            }),
        };
        Some(Packet {
            from: fields.count("from").ok()? as usize,
            to: fields.count("to").ok()? as usize,
            epoch: fields.count("epoch").ok()?,
            number: fields.count("number").ok()?,
            checks_route: fields.flag("check").ok()?,
            detour,
            letter,
        })
    }

    /// Where the packet goes next, via the tree or directly.
    pub fn route(&self) -> Route {
        Route::To(self.detour.as_ref().map_or(self.to, |detour| detour.next))
    }

    /// The packet's size in bytes, excluding fixed overhead.
    pub fn weight(&self) -> usize {
        match &self.letter {
            Letter::Propose(command) => command.weight(),
            Letter::Answer { reply, .. } => reply.weight(),
            Letter::Log(message) | Letter::End { message, .. } => message_weight(message),
            Letter::Part { part, .. } => part.weight(),
            _ => 0,
        }
    }
}

impl<C: Item, S: Item> Part<C, S> {
    /// The part's size in bytes, excluding fixed overhead.
    pub fn weight(&self) -> usize {
        match self {
            Part::State(state) => state.weight(),
            Part::Entries(entries) => entries.iter().map(entry_weight).sum(),
            Part::Commands(commands) => commands.iter().map(Item::weight).sum(),
        }
    }
}

fn write_nodes(nodes: &[usize], out: &mut Vec<u8>) {
    json::list(out, nodes, |node, out| json::encode_count(*node, out));
}

fn read_nodes(json: &Json<'_>) -> Option<Vec<usize>> {
    json.as_array()?
        .iter()
        .map(|node| Some(node.as_count()? as usize))
        .collect()
}

/// A message's size in bytes, excluding fixed overhead.
pub fn message_weight<C: Item, S: Item>(message: &Message<C, S>) -> usize {
    match &message.body {
        Body::Ack { commands, .. } => commands.iter().map(Item::weight).sum(),
        Body::Append(log) | Body::Vote { log, .. } => {
            let snapshot = log.snapshot.iter().map(|snapshot| snapshot.state.weight());
            snapshot.chain(log.entries.iter().map(entry_weight)).sum()
        }
        Body::NewTerm => 0,
    }
}

/// An entry's size in bytes, excluding fixed overhead.
pub fn entry_weight<C: Item>(entry: &Entry<C>) -> usize {
    match entry {
        Entry::Command(command) => command.weight(),
        Entry::Admission { .. } => 0,
    }
}

/// An entry's checksum, which voters use to compare their logs.
pub fn checksum<C: Item>(entry: &Entry<C>) -> u64 {
    let mut text = Vec::new();
    write_entry(entry, &mut text);
    u64::from(crc32(&text))
}

/// Writes part of a long message as an object field.
fn write_part<C: Item, S: Item>(part: &Part<C, S>, out: &mut Object<'_>) {
    match part {
        Part::State(state) => state.write(out.field("state")),
        Part::Entries(entries) => out.list("entries", entries, write_entry),
        Part::Commands(commands) => out.list("commands", commands, C::write),
    }
}

/// Reads a part. Returns `None` if it is missing or malformed.
fn read_part<C: Item, S: Item>(json: &Json<'_>) -> Option<Part<C, S>> {
    let fields = Fields(json);
    Some(if let Some(state) = json.get("state") {
        Part::State(S::read(state)?)
    } else if json.get("entries").is_some() {
        Part::Entries(fields.list("entries", "an entry", read_entry).ok()?)
    } else {
        Part::Commands(fields.list("commands", C::WHAT, C::read).ok()?)
    })
}

fn write_message<C: Item, S: Item>(message: &Message<C, S>, out: &mut Object<'_>) {
    out.count("term", message.term);
    out.count("commit", message.commit);
    write_numbers(&[message.incarnation, message.peer], out.field("lives"));
    if message.is_everywhere {
        out.value("everywhere", &Json::Bool(true));
    }
    match &message.body {
        Body::NewTerm => {}
        Body::Vote {
            log_term,
            log,
            is_admitted,
        } => {
            match log_term {
                Some(term) => out.count("log_term", *term),
                None => out.value("log_term", &Json::Null),
            }
            out.value("counts", &Json::Bool(*is_admitted));
            write_log(log, out.field("vote"));
        }
        Body::Append(part) => write_log(part, out.field("append")),
        Body::Ack { end, commands } => {
            out.count("ack", *end);
            out.list("commands", commands, C::write);
        }
    }
}

fn read_message<C: Item, S: Item>(json: &Json<'_>) -> Option<Message<C, S>> {
    let fields = Fields(json);
    let [incarnation, peer] = read_numbers(json.get("lives")?)?;
    let body = if let Some(part) = json.get("append") {
        Body::Append(read_log(part)?)
    } else if let Some(log) = json.get("vote") {
        Body::Vote {
            log_term: fields.optional("log_term", Fields::count).ok()?,
            log: read_log(log)?,
            is_admitted: fields.flag("counts").ok()?,
        }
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
    let (former, start) = match fields.0.get("former") {
        None => (Vec::new(), 0),
        Some(former) => (read_nodes(former)?, fields.count("since").ok()?),
    };
    Some(Configuration {
        voters: fields.count("voters").ok()? as usize,
        former,
        start,
    })
}

fn write_entry<C: Item>(entry: &Entry<C>, out: &mut Vec<u8>) {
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
    let has = |name: &str| json.get(name).is_some();
    Some(if has("incarnation") {
        let [voter, incarnation] = read_numbers(json.get("incarnation")?)?;
        Record::Incarnation {
            voter: voter as usize,
            incarnation,
        }
    } else if has("memory_loss") {
        Record::MemoryLoss
    } else if has("log") {
        Record::Log {
            term: fields.count("log_term").ok()?,
            part: read_log(json.get("log")?)?,
        }
    } else if has("term") {
        Record::Term(fields.count("term").ok()?)
    } else if has("entries") {
        Record::Entries(fields.list("entries", "an entry", read_entry).ok()?)
    } else if has("commit") {
        Record::Commit(fields.count("commit").ok()?)
    } else {
        Record::Compaction {
            index: fields.count("compacted").ok()?,
            state: S::read(json.get("state")?)?,
        }
    })
}
