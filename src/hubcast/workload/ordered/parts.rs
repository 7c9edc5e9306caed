//! Long messages and records of the replicated log, in parts.
//!
//! A line may have 16 MiB, and a JSON text two million values. A state, a log and the commands of
//! a busy voter have no such limits. So what is long leaves this node in parts of about
//! [`MAX_PART`] bytes each, and the receiver or the reader of the journal joins them:
//!
//! ```text
//! packet 9, part 0: some keys | packet 9, part 1: other keys | packet 9: the message, 2 parts
//! a snapshot at index 8       | some keys at index 8         | other keys at index 8
//! ```
//!
//! - **Messages.** All packets of a message have one number, and may arrive in any order. The
//!   latest long message of each sender counts, and only as a whole. The log repeats what matters.
//! - **Records.** The parts are records, too, and follow in the same turn. Snapshots at one index are
//!   one state, and entries are appended. The journal restores whole turns only.

use std::collections::{BTreeMap, BTreeSet};
use std::mem;

use super::voter::{Part, entry_weight};
use super::{Letter, Packet, Record, StateMachine};
use crate::consensus::{self, Body, Entry, LogPart, Message};
use crate::limits::{Limit, Limits};
use crate::workload::Item;

/// The size of a part, without its last element.
///
/// Unit: bytes of JSON. An element has at most one value of a client, of 1 MiB. A part shares its
/// line with at most 1 MiB of other items. So a line has less than 3 MiB, and at most half as many
/// values, because each value takes two bytes with its comma.
pub const MAX_PART: usize = Limit::PartBytes.default_value();

/// What may be long in a message or in a record.
struct Content<'a, M: StateMachine> {
    state: Option<&'a mut M>,
    entries: Option<&'a mut Vec<Entry<M::Command>>>,
    commands: Option<&'a mut Vec<M::Command>>,
}

impl<'a, M: StateMachine> Content<'a, M> {
    fn of_log(part: &'a mut LogPart<M::Command, M>) -> Content<'a, M> {
        let snapshot = part.snapshot.as_mut();
        Content {
            state: snapshot.map(|snapshot| &mut snapshot.state),
            entries: Some(&mut part.entries),
            commands: None,
        }
    }

    fn of_message(message: &'a mut Message<M::Command, M>) -> Content<'a, M> {
        match &mut message.body {
            Body::Vote { log, .. } | Body::Append(log) => Content::of_log(log),
            Body::Ack { commands, .. } => Content {
                state: None,
                entries: None,
                commands: Some(commands),
            },
            Body::NewTerm => Content {
                state: None,
                entries: None,
                commands: None,
            },
        }
    }

    fn of_record(record: &'a mut Record<M>) -> Content<'a, M> {
        let (state, entries) = match record {
            consensus::Record::Log { part, .. } => return Content::of_log(part),
            consensus::Record::Entries(entries) => (None, Some(entries)),
            consensus::Record::Compaction { state, .. } => (Some(state), None),
            _ => (None, None),
        };
        Content {
            state,
            entries,
            commands: None,
        }
    }

    fn weight(&self) -> usize {
        let state = self.state.as_ref().map_or(0, |state| state.weight());
        let entries = self.entries.iter().flat_map(|entries| entries.iter());
        let commands = self.commands.iter().flat_map(|commands| commands.iter());
        let weights = entries.map(entry_weight).chain(commands.map(Item::weight));
        state + weights.sum::<usize>()
    }

    /// Takes everything out, in parts. Returns none if all of it fits into one part.
    ///
    /// A part is made when it is needed, because all of them together take as much memory as the
    /// content.
    fn take_parts(self, limits: &Limits) -> impl Iterator<Item = Part<M::Command, M>> + use<M> {
        let is_long = limits.is_exceeded(Limit::PartBytes, self.weight());
        let content = is_long.then_some(self);
        let size = limits.get(Limit::PartBytes);
        let (state, entries, commands) = content.map_or_else(Default::default, |content| {
            (
                content.state.map(mem::take),
                content.entries.map(mem::take).unwrap_or_default(),
                content.commands.map(mem::take).unwrap_or_default(),
            )
        });
        let states = state.into_iter().flat_map(M::into_parts).map(Part::State);
        let entries = group_by_size(size, entries, entry_weight).map(Part::Entries);
        let commands = group_by_size(size, commands, Item::weight).map(Part::Commands);
        states.chain(entries).chain(commands)
    }

    /// Puts the parts back, in their order.
    fn add_parts(mut self, parts: impl IntoIterator<Item = Part<M::Command, M>>) {
        for part in parts {
            match (part, &mut self) {
                (
                    Part::State(part),
                    Content {
                        state: Some(to), ..
                    },
                ) => to.add_part(part),
                (
                    Part::Entries(part),
                    Content {
                        entries: Some(to), ..
                    },
                ) => to.extend(part),
                (
                    Part::Commands(part),
                    Content {
                        commands: Some(to), ..
                    },
                ) => to.extend(part),
                _ => {}
            }
        }
    }
}

/// Divides elements into groups. The last element of a group makes it heavier than [`MAX_PART`],
/// or there are no more.
pub fn group<T, G: FromIterator<T>>(
    elements: impl IntoIterator<Item = T>,
    weight: impl Fn(&T) -> usize,
) -> impl Iterator<Item = G> {
    group_by_size(MAX_PART, elements, weight)
}

/// As [`group`], with groups of about `size` bytes.
fn group_by_size<T, G: FromIterator<T>>(
    size: usize,
    elements: impl IntoIterator<Item = T>,
    weight: impl Fn(&T) -> usize,
) -> impl Iterator<Item = G> {
    let mut elements = elements.into_iter().peekable();
    std::iter::from_fn(move || {
        elements.peek()?;
        let mut total = 0;
        let group = std::iter::from_fn(|| {
            let element = elements.next_if(|_| total <= size)?;
            total += weight(&element);
            Some(element)
        });
        Some(group.collect())
    })
}

/// Returns the records that store a record: itself, and its parts if it is long.
pub fn divide_record<M: StateMachine>(
    mut record: Record<M>,
    limits: &Limits,
) -> impl Iterator<Item = Record<M>> + use<M> {
    let index = match &record {
        consensus::Record::Log { part, .. } => part.start,
        consensus::Record::Compaction { index, .. } => *index,
        _ => 0,
    };
    let parts = Content::of_record(&mut record).take_parts(limits);
    let parts = parts.filter_map(move |part| match part {
        Part::State(state) => Some(consensus::Record::Compaction { index, state }),
        Part::Entries(entries) => Some(consensus::Record::Entries(entries)),
        // Only messages have commands.
        Part::Commands(_) => None,
    });
    [record].into_iter().chain(parts)
}

/// Adds the next record to those that were read. Joins the parts of a state, and those of a log. Drops
/// the states that a new one replaces, because a journal may have several, and each is as long as the
/// last one.
pub fn add_record<M: StateMachine>(records: &mut Vec<Record<M>>, record: &Record<M>) {
    if let (Some(consensus::Record::Log { part, .. }), consensus::Record::Entries(entries)) =
        (records.last_mut(), record)
    {
        // The log may begin below a snapshot. Only as a whole it shows which of its entries that has.
        part.entries.extend(entries.iter().cloned());
        return;
    }
    let snapshot = match records.last_mut() {
        Some(consensus::Record::Log { part, .. }) => part
            .snapshot
            .as_mut()
            .map(|snapshot| (snapshot.index, &mut snapshot.state)),
        Some(consensus::Record::Compaction { index, state }) => Some((*index, state)),
        _ => None,
    };
    match (snapshot, record) {
        (Some((at, state)), consensus::Record::Compaction { index, state: part })
            if at == *index =>
        {
            state.add_part(part.clone());
        }
        _ => {
            let mut record = record.clone();
            if Content::of_record(&mut record).state.is_some() {
                let earlier = records.iter_mut().map(Content::of_record);
                let states = earlier.filter_map(|content| content.state);
                states.for_each(|state| *state = M::default());
            }
            records.push(record);
        }
    }
}

/// Returns the packets that carry a packet: itself, or several if it is long.
pub fn divide_packet<M: StateMachine>(mut packet: Packet<M>, limits: &Limits) -> Vec<Packet<M>> {
    let Letter::<M>::Log(message) = &mut packet.letter else {
        return vec![packet];
    };
    let parts: Vec<_> = Content::of_message(message).take_parts(limits).collect();
    if parts.is_empty() {
        return vec![packet];
    }
    let end = Letter::<M>::End {
        parts: parts.len() as u64,
        message: message.clone(),
    };
    let letters = parts.into_iter().zip(0..);
    let letters = letters.map(|(part, index)| Letter::<M>::Part { index, part });
    let letters = letters.chain([end]);
    let with_letter = |letter| Packet::<M> { letter, ..packet };
    letters.map(with_letter).collect()
}

/// The long messages that pass this node or arrive here.
#[derive(Clone, Debug)]
pub struct LongMessages<M: StateMachine> {
    /// The latest one from each node to each other one.
    messages: BTreeMap<(usize, usize), LongMessage<M>>,
}

#[derive(Clone, Debug)]
struct LongMessage<M: StateMachine> {
    /// The epoch of the sender, and the number of the packets.
    id: (u64, u64),
    /// The packets that have arrived, by their places in the message.
    seen: BTreeSet<u64>,
    /// Those for this node that wait for the others.
    packets: BTreeMap<u64, Packet<M>>,
}

impl<M: StateMachine> Default for LongMessages<M> {
    fn default() -> LongMessages<M> {
        LongMessages {
            messages: BTreeMap::new(),
        }
    }
}

impl<M: StateMachine> LongMessages<M> {
    /// Merges a packet. Returns whether it is new, and belongs to the latest long message of its
    /// sender. `None` if it is a whole message.
    pub fn merge(&mut self, packet: &Packet<M>) -> Option<bool> {
        let place = place(packet)?;
        let id = (packet.epoch, packet.number);
        let new = || LongMessage {
            id,
            seen: BTreeSet::new(),
            packets: BTreeMap::new(),
        };
        let addresses = (packet.from, packet.to);
        let message = self.messages.entry(addresses).or_insert_with(new);
        if message.id.0 != id.0 || message.id.1 < id.1 {
            *message = new();
        }
        Some(message.id == id && message.seen.insert(place))
    }

    /// Adds a packet for this node. Returns the whole message when it is complete.
    pub fn join(&mut self, packet: &Packet<M>) -> Option<Packet<M>> {
        let message = self.messages.get_mut(&(packet.from, packet.to))?;
        message.packets.insert(place(packet)?, packet.clone());
        let last = message.packets.last_key_value()?.1;
        let Letter::<M>::End { parts, .. } = last.letter else {
            return None;
        };
        if message.packets.len() as u64 <= parts {
            return None;
        }
        let mut packets = mem::take(&mut message.packets).into_values();
        let packet = packets.next_back()?;
        let Letter::<M>::End { mut message, .. } = packet.letter else {
            return None;
        };
        let parts = packets.filter_map(|packet| match packet.letter {
            Letter::<M>::Part { part, .. } => Some(part),
            _ => None,
        });
        Content::of_message(&mut message).add_parts(parts);
        Some(Packet::<M> {
            letter: Letter::<M>::Log(message),
            ..packet
        })
    }
}

/// The place of a packet in a long message: the parts come first. `None` for a whole message.
fn place<M: StateMachine>(packet: &Packet<M>) -> Option<u64> {
    match &packet.letter {
        Letter::<M>::Part { index, .. } => Some(*index),
        Letter::<M>::End { parts, .. } => Some(*parts),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::workload::lin_kv::Registers;
    use crate::workload::service::State;

    type M = State<Registers>;

    /// The packets of a message with a long command, and of the next one with another.
    fn long_packets(number: u64) -> Vec<Packet<M>> {
        let value = format!("\"{}\"", "x".repeat(MAX_PART / 2));
        let command = |index: u64| {
            let body = format!(r#"{{"type":"write","key":{number},"value":{value}}}"#);
            let command = format!(r#"{{"origin":[1,17,{index}],"first":0,"command":{body}}}"#);
            let json = crate::json::Json::parse(command.as_bytes()).expect("JSON");
            Item::read(&json).expect("a command")
        };
        let body = Body::Ack {
            end: number,
            commands: (0..9).map(command).collect(),
        };
        divide_packet::<M>(
            Packet::<M> {
                from: 1,
                to: 0,
                epoch: 17,
                peer: 0,
                number,
                checks_route: false,
                letter: Letter::<M>::Log(Message {
                    incarnation: 0,
                    peer: 0,
                    term: 0,
                    commit: 0,
                    is_everywhere: false,
                    body,
                }),
            },
            &Limits::default(),
        )
    }

    /// Passes packets to a node. Returns the messages that it has joined: the number of each, and
    /// of its commands.
    fn receive(packets: &[Packet<M>]) -> Vec<(u64, usize)> {
        let mut messages = LongMessages::<M>::default();
        let new = packets.iter().filter_map(|packet| {
            let is_new = messages.merge(packet).expect("a part of a message");
            is_new.then(|| messages.join(packet)).flatten()
        });
        let mut joined = Vec::new();
        for mut packet in new {
            joined.push((packet.number, packet.letter.commands_mut().len()));
        }
        joined
    }

    /// The leader of a new term sends entries that a snapshot has replaced in the journal.
    #[test]
    fn long_log_that_begins_below_the_snapshot_keeps_its_place() {
        let packets = long_packets(5);
        let packets = packets.into_iter();
        let commands = packets.flat_map(|mut packet| packet.letter.commands_mut().to_vec());
        let part = LogPart {
            snapshot: None,
            start: 0,
            entries: commands.map(Entry::Command).collect(),
            configuration: None,
        };
        let record = consensus::Record::Log { term: 1, part };
        let parts: Vec<Record<M>> =
            divide_record::<M>(record.clone(), &Limits::default()).collect();
        assert!(parts.len() > 2);
        let mut records = Vec::new();
        parts.iter().for_each(|part| add_record(&mut records, part));
        assert_eq!(records, [record]);
    }

    #[test]
    fn packets_of_a_long_message_may_arrive_twice_and_in_any_order() {
        let packets = long_packets(5);
        assert_eq!(packets.len(), 6);
        assert!(packets.iter().all(|packet| packet.weight() < 2 * MAX_PART));
        assert_eq!(receive(&packets), [(5, 9)]);
        let mut reversed = packets.clone();
        reversed.reverse();
        reversed.extend(packets);
        assert_eq!(receive(&reversed), [(5, 9)]);
    }

    #[test]
    fn incomplete_message_is_dropped_when_the_next_one_begins() {
        let (first, second) = (long_packets(5), long_packets(6));
        let packets = [&first[1..], &second[1..], &first[..1]].concat();
        assert_eq!(receive(&packets), []);
        assert_eq!(receive(&[packets, second].concat()), [(6, 9)]);
    }
}
