//! Long messages and records of the replicated log, in parts.
//!
//! A line may have 16 MiB, and a JSON text two million values. A state, a log and the commands of
//! a busy voter have no such limits. So what is long leaves this node in parts of about
//! [`MAX_PART`] bytes each, and the receiver or the reader of the journal joins them:
//!
//! ```text
//! part 0: some keys     | part 1: other keys   | the message without its 2 parts
//! a snapshot at index 8 | some keys at index 8 | other keys at index 8
//! ```
//!
//! - **Messages.** The [transport](super::transport) delivers the parts, and a message counts only
//!   as a whole.
//! - **Records.** The parts are records, too, and follow in the same turn. Snapshots at one index are
//!   one state, and entries are appended. The journal restores whole turns only.

use std::mem;

use super::voter::{Part, entry_weight};
use super::{Record, StateMachine};
use crate::consensus::{self, Body, Entry, LogPart, Message};
use crate::item::Item;
use crate::limits::{Limit, Limits};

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

/// Takes the content out of a message, in parts. Returns none if the message is short.
pub fn divide_message<M: StateMachine>(
    message: &mut Message<M::Command, M>,
    limits: &Limits,
) -> Vec<Part<M::Command, M>> {
    Content::of_message(message).take_parts(limits).collect()
}

/// Puts the parts of a message back, in their order.
pub fn join_message<M: StateMachine>(
    message: &mut Message<M::Command, M>,
    parts: impl IntoIterator<Item = Part<M::Command, M>>,
) {
    Content::of_message(message).add_parts(parts);
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ordered::test_cluster::long_commands;
    use crate::workload::lin_kv::Registers;
    use crate::workload::service::State;

    type M = State<Registers>;

    /// The leader of a new term sends entries that a snapshot has replaced in the journal.
    #[test]
    fn long_log_that_begins_below_the_snapshot_keeps_its_place() {
        let commands = long_commands(9, MAX_PART / 2).into_iter();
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
}
