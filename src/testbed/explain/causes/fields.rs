//! Finds the fields of an unknown protocol that carry items.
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
//! were not, the items must use another encoding, such as a bitmap, and all fields are discarded.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use hubcast::json::Json;

use super::item_index::ItemIndex;
use crate::recording::event::read_pair;
use crate::recording::reader::{Message, Party, Recorded, content};
use crate::recording::shown::Shown;
use crate::sim::world::services;
use crate::workloads::Mark;

/// The fraction of a field's numbers that may break a rule, since nodes have bugs.
const MAX_CONTRADICTIONS: f64 = 0.002;

/// A looser limit for when no field passes, which suggests that items are also sent in an
/// unrecognised encoding.
const MAX_FALLBACK_CONTRADICTIONS: f64 = 0.3;

/// The fraction of items in final reads that may have arrived in another encoding. Above it, all
/// fields are discarded.
const MAX_UNEXPLAINED: f64 = 0.1;

/// How many distinct items are tracked per field.
const MAX_DISTINCT: usize = 50;

/// The maximum length of a string to search for embedded numbers.
const MAX_TEXT: usize = 200;

/// Field names for the elements of a tuple.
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
    /// An element that is not an integer, if the read returned one.
    pub other: Option<String>,
}

/// The messages that carry items.
#[derive(Clone, Debug, Default)]
pub struct Carriers {
    /// The inter-server messages that carry each item, as indices into [`Recorded::messages`].
    pub by_item: ItemIndex,
    /// Like `by_item`, but also includes messages that only mention an item.
    pub mentions: ItemIndex,
    /// The message types with fields that carry items; empty if none were found.
    pub kinds: BTreeSet<String>,
    /// How many items in final reads never arrived in a known field.
    pub unexplained: usize,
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
    /// How many numbers it holds in the current message, and the maximum in any message.
    length: usize,
    longest: usize,
    /// The last number seen on each link, and how many changes were +1 versus anything else.
    last: BTreeMap<(Party, Party), i64>,
    steps: [usize; 2],
    /// Its first [`MAX_DISTINCT`] distinct items.
    distinct: BTreeSet<usize>,
    is_candidate: bool,
    /// Whether it is included in [`Carriers::mentions`].
    is_mention: bool,
}

/// The numbers in a message, as (field, number) pairs.
type Numbers = Vec<(usize, i64)>;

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
    /// Merges (field, item) pairs.
    fn merge(mut pairs: Vec<(usize, usize)>) -> Box<[ItemRange]> {
        pairs.sort();
        let mut merged: Vec<ItemRange> = Vec::new();
        for same in pairs.chunk_by(|a, b| a == b) {
            let [field, item, times] = [same[0].0, same[0].1, same.len()].map(|each| each as u32);
            match merged.last_mut() {
                Some(found)
                    if (found.field, found.last + 1, found.times) == (field, item, times) =>
                {
                    found.last = item;
                }
                _ => merged.push(ItemRange {
                    field,
                    first: item,
                    last: item,
                    times,
                }),
            }
        }
        merged.into()
    }

    fn field(self) -> usize {
        self.field as usize
    }

    fn items(self) -> Range<usize> {
        self.first as usize..self.last as usize + 1
    }
}

#[derive(Debug)]
struct Search<'a> {
    run: &'a Recorded<'a>,
    items: &'a [Item],
    reads: &'a [Read],
    /// The index of each item.
    by_number: BTreeMap<i64, usize>,
    /// Sentinels just below and just above all items.
    limits: [i64; 2],
    /// The first field is the root, whose children are the message types.
    fields: Vec<Field>,
    /// The items in each message.
    found: Vec<Box<[ItemRange]>>,
    /// Item events, in chronological order.
    events: Vec<(u64, ItemEvent)>,
}

#[derive(Clone, Copy, Debug)]
enum ItemEvent {
    /// A client sends this item to this node.
    Given(usize, usize),
    Sent(usize),
    Arrived(usize),
    /// A client starts this read.
    Read(usize),
}

/// Whether the new items in one field showed up in the receiver's next read (rule 3).
#[derive(Clone, Copy, Default)]
struct Effect {
    /// The items that the read returned, and that only this field had delivered.
    hits: usize,
    misses: usize,
}

impl Effect {
    fn hit_rate(self) -> f64 {
        self.hits as f64 / (self.misses + self.hits).max(1) as f64
    }
}

impl<'a> Search<'a> {
    fn new(run: &'a Recorded<'a>, items: &'a [Item], reads: &'a [Read]) -> Search<'a> {
        let mut events = Vec::new();
        for (index, item) in items.iter().enumerate() {
            let given = item.given.iter();
            events.extend(given.map(|(at, node)| (at.index, ItemEvent::Given(index, *node))));
        }

        let numbers = || items.iter().map(|item| item.number);
        let mut search = Search {
            run,
            items,
            reads,
            by_number: numbers().zip(0..).collect(),
            limits: [
                numbers().min().unwrap_or(0).saturating_sub(1),
                numbers().max().unwrap_or(0).saturating_add(1),
            ],
            fields: vec![Field::default()],
            found: Vec::with_capacity(run.messages.len()),
            events,
        };
        search.read_messages();

        let reads = reads
            .iter()
            .zip(0..)
            .map(|(read, index)| (read.begun.index, ItemEvent::Read(index)));
        search.events.extend(reads);
        search.events.sort_by_key(|(at, _)| *at);
        search
    }

    /// Finds the items in every message between servers, and adds events for those that have any.
    fn read_messages(&mut self) {
        for (index, message) in self.run.messages.iter().enumerate() {
            let found = if message.is_between_servers() {
                ItemRange::merge(self.read_message(message))
            } else {
                Box::default()
            };

            if !found.is_empty() {
                self.events
                    .push((message.sent.index, ItemEvent::Sent(index)));
                if let Some(at) = message.arrived {
                    self.events.push((at.index, ItemEvent::Arrived(index)));
                }
            }
            self.found.push(found);
        }
    }

    /// Finds the items in a message, and updates its fields' statistics.
    fn read_message(&mut self, message: &Message<'_>) -> Vec<(usize, usize)> {
        let kind = self.child(0, message.kind());
        let mut numbers = Vec::new();
        let body = message.body.load();
        for (name, value) in content(&body) {
            let field = self.child(kind, name);
            self.read_numbers(value, field, &mut numbers);
        }
        let mut found = Vec::new();
        for (field, _) in &numbers {
            self.fields[*field].length = 0;
        }
        for (field, number) in numbers {
            let item = self.by_number.get(&number).copied().filter(|item| {
                let given = self.items[*item].given.first();
                given.is_some_and(|(at, _)| at.index < message.sent.index)
            });
            found.extend(item.map(|item| (field, item)));
            let stats = &mut self.fields[field];
            stats.numbers += 1;
            stats.has_arrived |= message.arrived.is_some();
            stats.unknown += usize::from(item.is_none());
            stats.length += 1;
            stats.longest = stats.longest.max(stats.length);
            let last = stats.last.insert((message.src, message.dest), number);
            if let Some(last) = last.filter(|last| *last != number) {
                stats.steps[usize::from(last.checked_add(1) != Some(number))] += 1;
            }
            if stats.distinct.len() < MAX_DISTINCT {
                stats.distinct.extend(item);
            }
        }
        found
    }

    /// Finds or creates the child field `name`.
    fn child(&mut self, parent: usize, name: &str) -> usize {
        if let Some(child) = self.fields[parent].children.get(name) {
            return *child;
        }
        let child = self.fields.len();
        let is_member = name.starts_with(|c: char| c.is_alphanumeric() || c == '_');
        let dot = if parent > 0 && is_member { "." } else { "" };
        self.fields.push(Field {
            name: format!("{}{dot}{name}", self.fields[parent].name),
            kind: if parent == 0 {
                child
            } else {
                self.fields[parent].kind
            },
            ..Field::default()
        });
        self.fields[parent].children.insert(name.into(), child);
        child
    }

    /// Collects every number in `value`.
    fn read_numbers(&mut self, value: &Json<'_>, field: usize, out: &mut Numbers) {
        match value {
            Json::Null | Json::Bool(_) => {}
            Json::Int(number) => out.push((field, *number)),
            Json::Number(text) => {
                // Some languages write 5 as 5.0.
                let number = text.strip_suffix(".0").and_then(|text| text.parse().ok());
                out.extend(number.map(|number| (field, number)));
            }
            Json::String(text) => self.read_text(text, field, out),
            Json::Array(elements) => self.read_array(elements, field, out),
            Json::Object(members) => {
                for (name, value) in members {
                    let nested = if let Ok(number) = name.parse() {
                        out.push((self.child(field, "{}"), number));
                        self.child(field, "{*}")
                    } else if self.run.nodes.iter().any(|node| node == name) {
                        self.child(field, "{node}")
                    } else {
                        self.child(field, name)
                    };
                    self.read_numbers(value, nested, out);
                }
            }
        }
    }

    fn read_array(&mut self, elements: &[Json<'_>], field: usize, out: &mut Numbers) {
        if let Some(ranges) = read_ranges(elements) {
            let field = self.child(field, "[first..last]");
            let [lowest, highest] = self.limits;
            for (first, last) in ranges {
                // Clamped, because one unknown number is enough to contradict the field.
                let numbers = first.clamp(lowest, highest)..=last.clamp(lowest, highest);
                out.extend(numbers.map(|number| (field, number)));
            }
        }
        let all = self.child(field, "[]");
        // A short list can be a tuple, such as an offset and a value.
        let is_tuple = (2..=4).contains(&elements.len());
        for element in elements {
            self.read_numbers(element, all, out);
        }
        for (element, name) in elements.iter().zip(POSITIONS).filter(|_| is_tuple) {
            let number = element.as_int();
            out.extend(number.map(|number| (self.child(field, name), number)));
        }
    }

    /// Collects the numbers in a string that holds a number, JSON, a list such as `1,2,3`, or short
    /// text.
    fn read_text(&mut self, text: &str, field: usize, out: &mut Numbers) {
        if let Ok(number) = text.parse() {
            return out.push((self.child(field, "\"\""), number));
        }
        if self.run.nodes.iter().any(|node| node == text) {
            return;
        }
        if text.starts_with(['[', '{'])
            && let Ok(json) = Json::parse(text.as_bytes())
        {
            let field = self.child(field, "\"json\"");
            return self.read_numbers(&json, field, out);
        }
        let numbers = text
            .split(|c: char| !c.is_ascii_digit())
            .filter_map(|word| word.parse::<i64>().ok());
        if !text.contains(char::is_alphabetic) {
            let field = self.child(field, "\"[]\"");
            out.extend(numbers.map(|number| (field, number)));
        } else if text.len() < MAX_TEXT {
            for (index, number) in numbers.take(4).enumerate() {
                out.push((self.child(field, &format!("\"#{index}\"")), number));
            }
        }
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
            .filter_map(|(index, message)| Some((index, message.delivery()?.0)))
            .flat_map(|(index, node)| {
                let items = self.candidate_items(index);
                items.map(move |(field, item)| (field, node, item))
            })
    }

    /// Rule 1. Also removes nearly constant fields, such as a node's index.
    fn remove_unknown_numbers(&mut self) {
        let max_distinct = self.fields.iter().map(|field| field.distinct.len()).max();
        let (max_distinct, has_many) = (max_distinct.unwrap_or_default(), self.items.len() > 5);
        for field in &mut self.fields {
            let is_constant =
                has_many && field.distinct.len() <= 2 && (field.numbers > 20 || max_distinct > 10);
            let allowed = field.numbers as f64 * MAX_CONTRADICTIONS;
            field.is_candidate =
                field.numbers > 0 && field.unknown as f64 <= allowed && !is_constant;
        }
    }

    /// Rule 2.
    fn remove_impossible_senders(&mut self) {
        let (all, first) = (self.candidates(), self.find_impossible());
        let mut fractions = first.clone();
        loop {
            let mut contradicted = self.candidates();
            contradicted.retain(|field| fractions[*field] > MAX_CONTRADICTIONS);
            if contradicted.is_empty() {
                break;
            }
            self.remove(&contradicted);
            fractions = self.find_impossible();
        }
        if self.candidates().is_empty() {
            for field in all {
                self.fields[field].is_candidate = first[field] < MAX_FALLBACK_CONTRADICTIONS;
            }
        }
    }

    fn remove(&mut self, fields: &[usize]) {
        for field in fields {
            self.fields[*field].is_candidate = false;
        }
    }

    /// A party's index in per-server tables. Nodes come first.
    fn party_index(&self, party: Party) -> usize {
        match party {
            Party::Node(node) => node,
            Party::Service(service) => self.run.nodes.len() + service,
            Party::Client(_) => self.run.nodes.len() + services::NAMES.len(),
        }
    }

    /// For each field, the fraction of its numbers that the sender could not have known if only the
    /// candidates carry items.
    fn find_impossible(&self) -> Vec<f64> {
        let mut impossible = vec![0; self.fields.len()];
        let parties = self.run.nodes.len() + services::NAMES.len() + 1;
        let mut known = vec![vec![false; self.items.len()]; parties];
        for (_, event) in &self.events {
            match event {
                ItemEvent::Given(item, node) => known[*node][*item] = true,
                ItemEvent::Arrived(message) => {
                    let known = &mut known[self.party_index(self.run.messages[*message].dest)];
                    for (_, item) in self.candidate_items(*message) {
                        known[item] = true;
                    }
                }
                ItemEvent::Sent(message) => {
                    let known = &known[self.party_index(self.run.messages[*message].src)];
                    for found in &self.found[*message] {
                        let missing = known[found.items()].iter().filter(|known| !**known).count();
                        impossible[found.field()] += missing * found.times as usize;
                    }
                }
                ItemEvent::Read(_) => {}
            }
        }
        self.fields
            .iter()
            .zip(impossible)
            .map(|(field, count)| count as f64 / field.numbers.max(1) as f64)
            .collect()
    }

    /// If a whole list is a candidate, its individual positions are not.
    fn remove_positions(&mut self) {
        for list in 0..self.fields.len() {
            let children = &self.fields[list].children;
            let all = children.get("[]");
            if all.is_some_and(|all| self.is_candidate(*all)) {
                let positions = POSITIONS.iter().filter_map(|name| children.get(*name));
                self.remove(&Vec::from_iter(positions.copied()));
            }
        }
    }

    /// Finds the fields that could carry items even if receivers ignore them. A count or a clock
    /// can stay within the items' range too, so a field must either hold lists longer than a vector
    /// clock, or have a suggestive name and not simply count up.
    fn find_mentions(&mut self) {
        let clock_length = self.run.nodes.len().max(POSITIONS.len());
        for field in self.candidates() {
            let Field { longest, steps, .. } = self.fields[field];
            let is_counter = longest == 1 && steps[0] > 2 && steps[1] == 0;
            self.fields[field].is_mention =
                longest > clock_length || (self.has_suggestive_name(field) && !is_counter);
        }
    }

    /// Rule 3.
    fn remove_ineffective(&mut self) {
        let candidates = self.candidates();
        if candidates.len() < 2 || self.reads.is_empty() {
            return;
        }
        let effects = self.count_effects();
        let best = candidates
            .iter()
            .map(|field| effects[*field].hit_rate())
            .fold(0.0, f64::max);
        if best <= 0.5 {
            return;
        }
        // If one field has this much evidence, assume that fields with no evidence carry no items.
        let is_certain = candidates.iter().any(|field| effects[*field].hits >= 30);
        for field in candidates {
            let Effect { hits, misses } = effects[field];
            let is_ineffective = match misses + hits {
                0 => is_certain && self.fields[field].has_arrived,
                all => (all >= 3 || hits == 0) && effects[field].hit_rate() < best / 2.0,
            };
            self.fields[field].is_candidate = !is_ineffective;
        }
    }

    /// For each field, how many new items the receiver's next read omitted, and how many it
    /// returned.
    fn count_effects(&self) -> Vec<Effect> {
        let mut effects = vec![Effect::default(); self.fields.len()];
        let mut known = vec![vec![false; self.items.len()]; self.run.nodes.len()];
        // Each node's new items since its last read: when they arrived, and in which fields.
        let mut new: Vec<BTreeMap<usize, (u64, Vec<usize>)>> = vec![BTreeMap::new(); known.len()];

        for (at, event) in &self.events {
            match event {
                ItemEvent::Given(item, node) => known[*node][*item] = true,
                ItemEvent::Sent(_) => {}

                ItemEvent::Arrived(message) => {
                    let Party::Node(node) = self.run.messages[*message].dest else {
                        continue;
                    };
                    for (field, item) in self.candidate_items(*message) {
                        if !known[node][item] {
                            known[node][item] = true;
                            new[node].insert(item, (*at, vec![field]));
                        } else if let Some((first, fields)) = new[node].get_mut(&item)
                            && !fields.contains(&field)
                        {
                            // If several fields carried it, none gets the credit.
                            if first == at {
                                fields.push(field);
                            } else {
                                new[node].remove(&item);
                            }
                        }
                    }
                }

                // A field that really carries items makes them show up in the next read.
                ItemEvent::Read(read) => {
                    let read = &self.reads[*read];
                    for (item, (_, fields)) in std::mem::take(&mut new[read.node]) {
                        let is_shown = read.shown.contains(self.items[item].number);
                        for field in &fields {
                            if is_shown && fields.len() == 1 {
                                effects[*field].hits += 1;
                            } else {
                                effects[*field].misses += 1;
                            }
                        }
                    }
                }
            }
        }
        effects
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

    /// Rule 4. Message types with no chosen field keep their plausible candidates.
    fn keep_fewest(&mut self) {
        let mut remaining = self.received_items();
        let candidates = self.candidates();
        if remaining.is_empty() || candidates.len() < 2 {
            return;
        }
        let mut delivered: BTreeMap<usize, BTreeSet<(usize, usize)>> = BTreeMap::new();
        for (field, node, item) in self.deliveries() {
            if remaining.contains(&(node, item)) {
                delivered.entry(field).or_default().insert((node, item));
            }
        }
        let mut chosen = BTreeSet::new();
        while !remaining.is_empty() {
            let explains = |field: &usize| {
                let items = delivered.get(field).into_iter().flatten();
                items.filter(|each| remaining.contains(each)).count()
            };
            let rank = |field: &&usize| (explains(field), self.has_suggestive_name(**field));
            // Ties go to the first field.
            let best = candidates.iter().rev().max_by_key(rank);
            let Some(best) = best.filter(|field| explains(field) > 0) else {
                // The fields do not explain everything, so keep them all.
                return;
            };
            chosen.insert(*best);
            remaining.retain(|item| !delivered[best].contains(item));
        }
        let kind = |field: usize| self.fields[field].kind;
        let kinds: BTreeSet<_> = chosen.iter().map(|field| kind(*field)).collect();
        let has_many = self.items.len() > 12;
        let mut removed = candidates;
        removed.retain(|field| {
            let is_plausible = has_many || self.fields[*field].is_mention;
            !chosen.contains(field) && (!is_plausible || kinds.contains(&kind(*field)))
        });
        self.remove(&removed);
    }

    /// Whether a field's name suggests that it holds values.
    fn has_suggestive_name(&self, field: usize) -> bool {
        let name = &self.fields[field].name;
        let (_, name) = name.split_once('.').unwrap_or_default();
        let words = ["val", "mes", "msg", "data", "elem", "item"];
        words.iter().any(|word| name.contains(word))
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

    fn carriers(mut self) -> Carriers {
        let mut has_arrived = vec![vec![false; self.items.len()]; self.run.nodes.len()];
        for (_, node, item) in self.deliveries() {
            has_arrived[node][item] = true;
        }
        let received = self.received_items();
        let is_unexplained = |&&(node, item): &&(usize, usize)| !has_arrived[node][item];
        let unexplained = received.iter().filter(is_unexplained).count();
        if unexplained as f64 > received.len() as f64 * MAX_UNEXPLAINED {
            for field in &mut self.fields {
                (field.is_candidate, field.is_mention) = (false, false);
            }
        }
        let fields = self.fields.iter().filter(|field| field.is_candidate);
        Carriers {
            by_item: self.find_messages(|field| field.is_candidate),
            mentions: self.find_messages(|field| field.is_candidate || field.is_mention),
            kinds: fields.map(|it| self.fields[it.kind].name.clone()).collect(),
            unexplained,
        }
    }
}

/// Parses a list of ascending integer ranges, such as `[[0,4],[7,7]]`.
fn read_ranges(elements: &[Json<'_>]) -> Option<Vec<(i64, i64)>> {
    let ranges: Vec<(i64, i64)> = elements.iter().map(read_pair).collect::<Option<_>>()?;
    let are_ranges = ranges.iter().all(|(first, last)| first <= last)
        && ranges.windows(2).all(|pair| pair[0].1 < pair[1].0);
    (!ranges.is_empty() && are_ranges).then_some(ranges)
}
