//! Splitting the replicated log's long messages and records into parts.
//!
//! A line is limited to 16 MiB, and a JSON document to two million values. States, logs and a busy
//! voter's commands have no such limits, so they are split into parts of about [`MAX_PART`] bytes,
//! which the receiver or the journal reader reassembles:
//!
//! ```text
//! part 0: some keys     | part 1: other keys   | the message without its 2 parts
//! a snapshot at index 8 | some keys at index 8 | other keys at index 8
//! ```
//!
//! - **Messages.** The [transport](super::transport) delivers the parts, and a message is handled
//!   only once it is complete.
//! - **Records.** The parts are records too, written in the same turn. Snapshots with the same
//!   index are merged, and entries are appended. The journal restores only whole turns.

use std::mem;

use super::wire::{Part, entry_weight};
use super::{Record, StateMachine};
use crate::consensus::{self, Body, Entry, LogPart, Message, Vote};
use crate::item::Item;
use crate::limits::{Limit, Limits};

/// The size of a part in bytes of JSON, excluding its last element.
///
/// An element holds at most one client value of 1 MiB, and a part shares its line with at most 1
/// MiB of other items. A line thus stays under 3 MiB, with at most half as many values, since each
/// takes two bytes including its comma.
pub const MAX_PART: usize = Limit::PartBytes.default_value();

/// The fields of a message or record that can grow large.
struct Content<'a, M: StateMachine> {
    state: Option<&'a mut M>,
    entries: Option<&'a mut Vec<Entry<M::Command>>>,
    commands: Option<&'a mut Vec<M::Command>>,
}

impl<'a, M: StateMachine> Content<'a, M> {
    const EMPTY: Content<'a, M> = Content {
        state: None,
        entries: None,
        commands: None,
    };

    fn of_log(part: &'a mut LogPart<M::Command, M>) -> Content<'a, M> {
        Content {
            state: part.snapshot.as_mut().map(|snapshot| &mut snapshot.state),
            entries: Some(&mut part.entries),
            commands: None,
        }
    }

    fn of_message(message: &'a mut Message<M::Command, M>) -> Content<'a, M> {
        match &mut message.body {
            Body::Vote(Vote { log, .. }) | Body::Append(log) => Content::of_log(log),
            Body::Ack { commands, .. } => Content {
                commands: Some(commands),
                ..Content::EMPTY
            },
            Body::NewTerm => Content::EMPTY,
        }
    }

    fn of_record(record: &'a mut Record<M>) -> Content<'a, M> {
        let mut content = Content::EMPTY;
        match record {
            consensus::Record::Log { part, .. } => content = Content::of_log(part),
            consensus::Record::Entries(entries) => content.entries = Some(entries),
            consensus::Record::Compaction { state, .. } => content.state = Some(state),
            _ => {}
        }
        content
    }

    fn weight(&self) -> usize {
        let state = self.state.as_ref().map_or(0, |state| state.weight());
        let entries = self.entries.iter().flat_map(|entries| entries.iter());
        let commands = self.commands.iter().flat_map(|commands| commands.iter());
        let weights = entries.map(entry_weight).chain(commands.map(Item::weight));
        state + weights.sum::<usize>()
    }

    /// Moves the content out in parts, or yields nothing if it fits in one.
    ///
    /// Parts are built lazily, because together they take as much memory as the content.
    fn take_parts(self, limits: &Limits) -> impl Iterator<Item = Part<M::Command, M>> + use<M> {
        let is_long = limits.is_exceeded(Limit::PartBytes, self.weight());
        let content = if is_long { self } else { Content::EMPTY };
        let state = content.state.map(mem::take);
        let entries = content.entries.map(mem::take).unwrap_or_default();
        let commands = content.commands.map(mem::take).unwrap_or_default();

        let size = limits.get(Limit::PartBytes);
        let states = state.into_iter().flat_map(M::into_parts).map(Part::State);
        let entries = group_by_size(size, entries, entry_weight).map(Part::Entries);
        let commands = group_by_size(size, commands, Item::weight).map(Part::Commands);
        states.chain(entries).chain(commands)
    }

    /// Puts the parts back, in order.
    fn add_parts(mut self, parts: impl IntoIterator<Item = Part<M::Command, M>>) {
        for part in parts {
            match (part, &mut self.state, &mut self.entries, &mut self.commands) {
                (Part::State(part), Some(state), _, _) => state.add_part(part),
                (Part::Entries(part), _, Some(entries), _) => entries.extend(part),
                (Part::Commands(part), _, _, Some(commands)) => commands.extend(part),
                _ => {}
            }
        }
    }
}

/// Splits elements into groups, starting a new one as soon as the last exceeds [`MAX_PART`].
pub fn group<T, G: FromIterator<T>>(
    elements: impl IntoIterator<Item = T>,
    weight: impl Fn(&T) -> usize,
) -> impl Iterator<Item = G> {
    group_by_size(MAX_PART, elements, weight)
}

/// Like [`group`], with groups of about `size` bytes.
fn group_by_size<T, G: FromIterator<T>>(
    size: usize,
    elements: impl IntoIterator<Item = T>,
    weight: impl Fn(&T) -> usize,
) -> impl Iterator<Item = G> {
    let mut elements = elements.into_iter().peekable();
    std::iter::from_fn(move || {
        // Stop when the elements run out, so that no group is empty.
        elements.peek()?;

        let mut total = 0;
        let group = std::iter::from_fn(|| {
            if total > size {
                return None;
            }
            let element = elements.next()?;
            total += weight(&element);
            Some(element)
        });
        Some(group.collect())
    })
}

/// Returns the record, followed by its parts if it is long.
pub fn split_record<M: StateMachine>(
    mut record: Record<M>,
    limits: &Limits,
) -> impl Iterator<Item = Record<M>> + use<M> {
    // The parts of a state repeat its index, which is how `add_record` recognises them.
    let index = match &record {
        consensus::Record::Log { part, .. } => part.start,
        consensus::Record::Compaction { index, .. } => *index,
        _ => 0,
    };

    let parts = Content::of_record(&mut record)
        .take_parts(limits)
        .filter_map(move |part| match part {
            Part::State(state) => Some(consensus::Record::Compaction { index, state }),
            Part::Entries(entries) => Some(consensus::Record::Entries(entries)),
            // Only messages contain commands.
            Part::Commands(_) => None,
        });
    [record].into_iter().chain(parts)
}

/// Adds a record read from the journal, reassembling split states and logs. A new state clears the
/// earlier ones to save memory, because a journal may hold several of similar size.
pub fn add_record<M: StateMachine>(records: &mut Vec<Record<M>>, record: &Record<M>) {
    if let (Some(consensus::Record::Log { part, .. }), consensus::Record::Entries(entries)) =
        (records.last_mut(), record)
    {
        // The log may start below a snapshot, and only the whole log shows which entries the
        // snapshot covers.
        part.entries.extend(entries.iter().cloned());
        return;
    }

    // A snapshot with the same index as the one just before it is another part of that state.
    if let consensus::Record::Compaction { index, state: part } = record
        && let Some(last) = records.last_mut()
        && let Some(state) = snapshot_at(last, *index)
    {
        state.add_part(part.clone());
        return;
    }

    let mut record = record.clone();
    let has_new_state = Content::of_record(&mut record).state.is_some();
    if has_new_state {
        for earlier in records.iter_mut() {
            if let Some(state) = Content::of_record(earlier).state {
                *state = M::default();
            }
        }
    }
    records.push(record);
}

/// The state in a record, if it is a snapshot of exactly the entries below `end`.
fn snapshot_at<M: StateMachine>(record: &mut Record<M>, end: u64) -> Option<&mut M> {
    match record {
        consensus::Record::Log { part, .. } => match &mut part.snapshot {
            Some(snapshot) if snapshot.index == end => Some(&mut snapshot.state),
            _ => None,
        },
        consensus::Record::Compaction { index, state } if *index == end => Some(state),
        _ => None,
    }
}

/// Moves a long message's content into parts. A short message yields none.
pub fn split_message<M: StateMachine>(
    message: &mut Message<M::Command, M>,
    limits: &Limits,
) -> Vec<Part<M::Command, M>> {
    Content::of_message(message).take_parts(limits).collect()
}

/// Reassembles a message from its parts, in order.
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

    /// A new leader sends entries that the journal's snapshot already covers.
    #[test]
    fn long_log_overlapping_the_snapshot_keeps_its_position() {
        let commands = long_commands(9, MAX_PART / 2).into_iter();
        let part = LogPart::new(0, commands.map(Entry::Command).collect());
        let record = consensus::Record::Log { term: 1, part };
        let parts: Vec<Record<M>> = split_record::<M>(record.clone(), &Limits::default()).collect();
        assert!(parts.len() > 2);
        let mut records = Vec::new();
        parts.iter().for_each(|part| add_record(&mut records, part));
        assert_eq!(records, [record]);
    }
}
