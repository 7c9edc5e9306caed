//! Finds the fields of an unknown protocol that carry items, the numbers that clients send.
//!
//! A *field* is a JSON path in one message type, such as `gossip.entries[][2]`. Numbers are also
//! found in strings, object keys and `[first, last]` ranges. A field carries items if the run is
//! consistent with these rules:
//!
//! 1. A client had already sent every number in the field.
//! 2. The sender could have known each number, from a client or from a delivered message. This is
//!    applied to all fields together until no contradiction is left. It removes ids, offsets,
//!    counters and times.
//! 3. A node that receives a new number returns it in its next read. This removes digests ("I have
//!    2 to 5").
//! 4. Only the smallest set of fields that explains all final reads is kept. This matters in runs
//!    with few items.
//!
//! Fields that fail only rules 3 and 4 still *mention* items, since a node may ignore what it
//! receives. We search these too before claiming that an item was never retransmitted.
//!
//! Finally, every item in a node's final read must have been delivered to that node. If too many
//! were not, the nodes use another encoding, such as a bitmap, or make items up. No field then
//! counts as carrying them, and only the mentions remain. The number 0 alone is no sign of another
//! encoding, because Go's `omitempty` leaves it out of messages.
//!
//! [`scan`] finds the fields and their numbers, and [`rules`] narrows them down.

mod rules;
mod scan;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use hubcast::json::Json;

use super::item_index::ItemIndex;
use crate::recording::reader::{Message, Party, Recorded};
use crate::recording::shown::Shown;
use crate::workloads::Mark;

/// The fraction of items in final reads that may have arrived in another encoding. Above it, no
/// field counts as carrying items.
const MAX_UNEXPLAINED: f64 = 0.1;

/// The field whose children are the message types.
const ROOT: usize = 0;

/// The path segment for any element of a list.
const ANY_ELEMENT: &str = "[]";

/// The path segments for the elements of a tuple.
const POSITIONS: [&str; 4] = ["[0]", "[1]", "[2]", "[3]"];

/// A number that clients send to nodes.
#[derive(Clone, Debug)]
pub struct Item {
    pub number: i64,
    /// When and to which node clients sent it, earliest first.
    pub given: Vec<(Mark, usize)>,
}

/// A successful read of all items.
#[derive(Clone, Debug)]
pub struct Read {
    pub node: usize,
    pub begun: Mark,
    pub ended: Mark,
    /// The items returned.
    pub shown: Shown,
    /// An element that is not an `i64`, if the read returned one.
    pub other: Option<Json<'static>>,
}

/// The messages that carry items.
#[derive(Clone, Debug, Default)]
pub struct Carriers {
    /// The inter-server messages that carry each item, as indices into [`Recorded::messages`].
    pub by_item: ItemIndex,
    /// Like `by_item`, but also includes messages that only mention an item.
    pub mentions: ItemIndex,
    /// Like `mentions`, but also includes any list that could consist of items, such as an ack's.
    pub references: ItemIndex,
    /// The message types with fields that carry items; empty if none were found.
    pub kinds: BTreeSet<String>,
    /// The numbers in final reads that never arrived in a known field, and 0 if messages omit it.
    pub hidden: BTreeSet<i64>,
}

/// Finds the messages that carry these items. `reads` are sorted by start time, and may be empty.
pub fn find_carriers(run: &Recorded<'_>, items: &[Item], reads: &[Read]) -> Carriers {
    let mut search = Search::new(run, items, reads);
    search.remove_unknown_numbers();
    search.remove_impossible_senders();
    search.remove_positions();
    search.find_mentions();
    search.remove_ineffective();
    search.keep_fewest();
    search.carriers()
}

/// A field that may carry items.
#[derive(Clone, Debug, Default)]
struct Field {
    /// Its path, starting with the message type.
    name: String,
    /// The field that stands for its message type.
    kind: usize,
    /// Whether any message with this field arrived.
    has_arrived: bool,
    /// Nested fields, by their last path segment.
    children: BTreeMap<String, usize>,
    /// How many numbers it held across all messages.
    numbers: usize,
    /// How many of those had not yet been sent by a client.
    unknown: usize,
    /// How many numbers it holds in the message that is being scanned.
    length: usize,
    /// The most numbers that it held in one message.
    longest: usize,
    /// The last number seen on each link.
    last: BTreeMap<(Party, Party), i64>,
    /// How often a number was one more than the last on its link.
    increments: usize,
    /// How often it changed in any other way.
    jumps: usize,
    /// Its first few distinct items.
    distinct: BTreeSet<usize>,
    /// Whether it is the `values` of our own protocol, which need not pass rule 1.
    is_known: bool,
    /// Whether it has passed the rules so far.
    is_candidate: bool,
    /// Whether it is included in [`Carriers::mentions`].
    is_mention: bool,
    /// Whether it is included in [`Carriers::references`].
    is_reference: bool,
}

/// Consecutive items in one field of a message. A node's whole state is usually a few of these.
#[derive(Clone, Copy, Debug)]
struct ItemRange {
    field: u32,
    first: u32,
    last: u32,
    /// How many times each item occurs.
    times: u32,
}

impl ItemRange {
    /// Merges (field, item) pairs into as few ranges as possible.
    fn merge(mut pairs: Vec<(usize, usize)>) -> Box<[ItemRange]> {
        pairs.sort();
        let mut merged: Vec<ItemRange> = Vec::new();
        for copies in pairs.chunk_by(|a, b| a == b) {
            let (field, item) = copies[0];
            let next = ItemRange {
                field: field as u32,
                first: item as u32,
                last: item as u32,
                times: copies.len() as u32,
            };
            match merged.last_mut() {
                Some(range) if range.is_continued_by(next) => range.last = next.last,
                _ => merged.push(next),
            }
        }
        merged.into()
    }

    fn is_continued_by(self, next: ItemRange) -> bool {
        self.field == next.field && self.times == next.times && self.last + 1 == next.first
    }

    fn field(self) -> usize {
        self.field as usize
    }

    fn items(self) -> Range<usize> {
        self.first as usize..self.last as usize + 1
    }
}

/// The state of a search for the fields that carry items. Fields, items, reads and messages are
/// identified by their indices in `fields`, `items`, `reads` and [`Recorded::messages`].
#[derive(Debug)]
struct Search<'a> {
    run: &'a Recorded<'a>,
    items: &'a [Item],
    reads: &'a [Read],
    /// The index of each item.
    by_number: BTreeMap<i64, usize>,
    /// A number just below all items.
    below_items: i64,
    /// A number just above all items.
    above_items: i64,
    /// The first field is the root, whose children are the message types.
    fields: Vec<Field>,
    /// The items in each message.
    found: Vec<Box<[ItemRange]>>,
    /// What happened to the items, in chronological order. Each event has its [`Mark::index`].
    events: Vec<(u64, ItemEvent)>,
}

#[derive(Clone, Copy, Debug)]
enum ItemEvent {
    /// A client sends an item to a node.
    Given { item: usize, node: usize },
    /// A message with items is sent.
    Sent { message: usize },
    /// A message with items arrives.
    Arrived { message: usize },
    /// A client starts a read.
    Read { read: usize },
}

impl<'a> Search<'a> {
    /// Prepares a search: collects every field that occurs in the run's messages, and lists in time
    /// order the events that the rules replay. These are a client giving an item to a node, a
    /// message with items being sent or arriving, and a read beginning. No rule is applied yet.
    fn new(run: &'a Recorded<'a>, items: &'a [Item], reads: &'a [Read]) -> Search<'a> {
        let numbers = || items.iter().map(|item| item.number);
        let mut search = Search {
            run,
            items,
            reads,
            by_number: numbers().zip(0..).collect(),
            below_items: numbers().min().unwrap_or(0).saturating_sub(1),
            above_items: numbers().max().unwrap_or(0).saturating_add(1),
            fields: vec![Field::default()],
            found: Vec::with_capacity(run.messages.len()),
            events: Vec::new(),
        };

        for (item, Item { given, .. }) in items.iter().enumerate() {
            for &(at, node) in given {
                search.add_event(at, ItemEvent::Given { item, node });
            }
        }
        search.scan_messages();
        for (read, Read { begun, .. }) in reads.iter().enumerate() {
            search.add_event(*begun, ItemEvent::Read { read });
        }
        search.events.sort_by_key(|(at, _)| *at);
        search
    }

    fn add_event(&mut self, at: Mark, event: ItemEvent) {
        self.events.push((at.index, event));
    }

    /// The fields that may carry items.
    fn candidates(&self) -> Vec<usize> {
        let mut fields: Vec<usize> = (0..self.fields.len()).collect();
        fields.retain(|field| self.is_candidate(*field));
        fields
    }

    fn is_candidate(&self, field: usize) -> bool {
        self.fields[field].is_candidate
    }

    /// The (field, item) pairs in a message's candidate fields.
    fn candidate_items(&self, message: usize) -> impl Iterator<Item = (usize, usize)> {
        self.found[message]
            .iter()
            .filter(|found| self.is_candidate(found.field()))
            .flat_map(|found| found.items().map(|item| (found.field(), item)))
    }

    /// Every delivery through a candidate field, as (field, node, item).
    fn deliveries(&self) -> impl Iterator<Item = (usize, usize, usize)> {
        self.run
            .messages
            .iter()
            .enumerate()
            .filter_map(|(index, message)| {
                message.deliveries().next().map(|(node, _)| (index, node))
            })
            .flat_map(|(index, node)| {
                let items = self.candidate_items(index);
                items.map(move |(field, item)| (field, node, item))
            })
    }

    /// The (node, item) pairs in final reads that did not come straight from a client.
    fn received_items(&self) -> BTreeSet<(usize, usize)> {
        let final_reads: BTreeMap<usize, &Read> =
            self.reads.iter().map(|read| (read.node, read)).collect();
        let mut received = BTreeSet::new();
        for (node, read) in final_reads {
            for (index, item) in self.items.iter().enumerate() {
                let is_given = item.given.iter().any(|(_, to)| *to == node);
                if !is_given && read.shown.contains(item.number) {
                    received.insert((node, index));
                }
            }
        }
        received
    }

    /// The messages that may carry the item 0 by leaving it out. Each lacks a top-level candidate
    /// field of its type that has held only other items.
    fn find_omitted_zeros(&self) -> impl Iterator<Item = &Message<'a>> {
        let zero = self.by_number.get(&0);
        let may_omit_zero = move |field: &Field| {
            field.is_candidate && zero.is_some_and(|zero| !field.distinct.contains(zero))
        };

        let messages = self.run.messages.iter().zip(&self.found);
        messages.filter_map(move |(message, found)| {
            let kind = self.fields[ROOT].children.get(message.kind())?;
            let lacks_field = self.fields[*kind].children.values().any(|&field| {
                may_omit_zero(&self.fields[field]) && found.iter().all(|it| it.field() != field)
            });
            (lacks_field && message.link().is_some()).then_some(message)
        })
    }

    /// Indexes messages by the items they carry in the chosen fields.
    fn find_messages(&self, is_chosen: impl Fn(&Field) -> bool) -> ItemIndex {
        let mut index = ItemIndex::new(self.items.len());
        for (message, all) in self.found.iter().enumerate() {
            for found in all {
                if is_chosen(&self.fields[found.field()]) {
                    index.insert(found.items(), message);
                }
            }
        }
        index
    }

    /// Ends the search, and returns the messages that carry each item in a field that has passed
    /// all the rules.
    ///
    /// An item is *unexplained* if a node's final read has it, although neither a client nor a
    /// candidate delivered it to that node. If too many are, the result lists only mentions.
    fn carriers(mut self) -> Carriers {
        let mut has_arrived = vec![vec![false; self.items.len()]; self.run.nodes.len()];
        for (_, node, item) in self.deliveries() {
            has_arrived[node][item] = true;
        }
        let received = self.received_items();
        let unexplained: Vec<i64> = received
            .iter()
            .filter(|&&(node, item)| !has_arrived[node][item])
            .map(|&(_, item)| self.items[item].number)
            .collect();

        // A hidden 0 is excused if a message omits it, or if other items arrived in known fields.
        let is_zero_omitted = self.find_omitted_zeros().next().is_some();
        let is_excused = unexplained.iter().all(|number| *number == 0)
            && (is_zero_omitted || unexplained.len() < received.len());
        if !is_excused && unexplained.len() as f64 > received.len() as f64 * MAX_UNEXPLAINED {
            for field in &mut self.fields {
                field.is_candidate = false;
            }
        }

        let mut hidden = BTreeSet::from_iter(unexplained);
        hidden.extend(is_zero_omitted.then_some(0));

        let candidates = self.fields.iter().filter(|field| field.is_candidate);
        let message_type = |field: &Field| self.fields[field.kind].name.clone();
        Carriers {
            by_item: self.find_messages(|field| field.is_candidate),
            mentions: self.find_messages(|field| field.is_candidate || field.is_mention),
            references: self.find_messages(|field| field.is_candidate || field.is_reference),
            kinds: candidates.map(message_type).collect(),
            hidden,
        }
    }
}
