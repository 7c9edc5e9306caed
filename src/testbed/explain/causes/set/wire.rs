//! Adds the other messages to a value's trace in a [story](crate::story), for any protocol.
//!
//! A trace shows how the value first reached each node. The other messages are its retransmissions,
//! its duplicates, and those that do not deliver it, such as acks:
//!
//! ```text
//!   0.100 s  |---x|    |     the network drops n0's `ack` values=[11] to n1
//!   1.000 s  |    o    |     n1 retransmits it to n0
//!   1.100 s  *<---|    |     n0 receives a duplicate from n1
//!   1.200 s  |--->*    |     n1 receives `ack` values=[11] from n0
//! ```
//!
//! A message is *about* the values that it mentions. One that mentions none is about the same
//! values as its request or, failing that, as the previous message between the same two nodes.

use std::collections::{BTreeMap, BTreeSet};

use hubcast::json::Json;

use super::trace::Hop;
use super::{Spread, Values};
use crate::explain::causes::diagram::Sentence;
use crate::explain::causes::{Explanation, LaneMark};
use crate::recording::body_text::{Keep, describe_fields};
use crate::recording::reader::{Message, Passage, Recorded};
use crate::support::words::{list, plural, seconds};
use crate::world::network::{MessageFault, Timing};

/// How many rows a trace gains before the remaining messages are only counted. Those that a
/// step has taken are exempt.
const MAX_ROWS: usize = 20;

/// The messages between the nodes of a `broadcast` story, sorted by what they are about.
pub struct Wire<'a> {
    values: Values<'a>,
    /// The values that each message is about, by their indices in the run and in `values`.
    subjects: BTreeMap<usize, BTreeSet<usize>>,
}

impl<'a> Wire<'a> {
    pub fn new(run: &'a Recorded<'a>) -> Wire<'a> {
        let values = Values::new(run);
        let subjects = find_subjects(&values);
        Wire { values, subjects }
    }

    /// Adds the other messages to those of `traces` that follow a value. A message that a `lose`
    /// step dropped goes into the first trace if it is about none of their values.
    pub fn add_rows(&self, traces: &mut [Explanation]) {
        let mut traces: Vec<(usize, &mut Explanation)> = traces
            .iter_mut()
            .filter_map(|trace| Some((self.values.find_index(&trace.item)?, trace)))
            .collect();
        let traced: BTreeSet<usize> = traces.iter().map(|(value, _)| *value).collect();

        for (position, (value, trace)) in traces.iter_mut().enumerate() {
            let is_stray_loss = |index: usize, about: &BTreeSet<usize>| {
                let fault = self.values.run.messages[index].fault();
                fault == Some(MessageFault::Lose) && about.is_disjoint(&traced)
            };
            let messages = self.subjects.iter().filter(|(index, about)| {
                about.contains(value) || (position == 0 && is_stray_loss(**index, about))
            });

            let spread = self.values.spread(*value);
            spread.add_other_messages(trace, messages.map(|(index, _)| *index));
        }
    }
}

/// The values that each of the story's messages between nodes is about.
fn find_subjects(values: &Values<'_>) -> BTreeMap<usize, BTreeSet<usize>> {
    let run = values.run;
    let mut mentioned: BTreeMap<usize, BTreeSet<usize>> = BTreeMap::new();
    for value in 0..values.items.len() {
        for index in values.carriers.references.get(value) {
            mentioned.entry(index).or_default().insert(value);
        }
    }

    let mut subjects = BTreeMap::new();
    // The index of each request by link and `msg_id`, and of the last message between two nodes.
    let mut requests = BTreeMap::new();
    let mut last_messages = BTreeMap::new();
    for (index, message) in run.messages.iter().enumerate() {
        let Some((src, dest)) = message.link().filter(|_| message.sent >= run.began) else {
            continue;
        };

        let id = |name| message.body.get(name).map(Json::to_string);
        let request = id("in_reply_to").and_then(|id| requests.get(&(dest, src, id)).copied());
        let previous = last_messages.insert((src.min(dest), src.max(dest)), index);
        requests.extend(id("msg_id").map(|id| ((src, dest, id), index)));

        let inherited = || {
            let about: &BTreeSet<usize> = &subjects[&request.or(previous)?];
            (!about.is_empty()).then(|| about.clone())
        };
        let about = mentioned.remove(&index).or_else(inherited);
        let about = about.unwrap_or_else(|| find_newest_value(values, message));
        subjects.insert(index, about);
    }
    subjects
}

/// The last value that a client sent before `message`, or else the story's first.
fn find_newest_value(values: &Values<'_>, message: &Message<'_>) -> BTreeSet<usize> {
    let sent = |value: &usize| values.operations[*value].begun;
    let all = (0..values.items.len()).filter(|value| sent(value) >= values.run.began);
    let earlier = all.clone().filter(|value| sent(value) < message.sent);
    let newest = earlier.max_by_key(sent).or_else(|| all.min_by_key(sent));
    newest.into_iter().collect()
}

/// A message's type and fields, which are sorted because their order differs between languages.
/// The star's incarnations are left out, since they say nothing about a value.
fn quote(message: &Message<'_>) -> String {
    let mut body = message.body.load();
    let has_label = ["incarnation", "yours"].map(|it| body.get(it).is_some()) == [true; 2];
    if let Json::Object(fields) = &mut body {
        fields.retain(|(name, _)| !(has_label && ["incarnation", "yours"].contains(&&**name)));
        fields.sort_by(|one, other| one.0.cmp(&other.0));
    }
    let fields = describe_fields(&body, Keep::default());
    format!("`{}`{fields}", message.kind())
}

impl Spread<'_> {
    /// Adds rows about these `messages` to the value's `trace`, as far as it lacks them.
    fn add_other_messages(&self, trace: &mut Explanation, messages: impl Iterator<Item = usize>) {
        let shown = BTreeSet::from_iter(self.described_passages());
        let copies = self.find_copies(&self.delivering_kinds().collect());
        let mut rows = Vec::new();
        let mut omitted = Vec::new();
        let mut late_arrivals = BTreeSet::new();
        for index in messages {
            let message = &self.run.messages[index];
            let is_shown = |passage: &Passage| shown.contains(&(index, passage.timing));
            let is_taken = message.fault().is_some();
            if rows.len() < MAX_ROWS || is_taken {
                let retransmission = self.describe_retransmission(index, &copies);
                let has_sending_row = retransmission.is_some();
                rows.extend(retransmission);

                for passage in message.passages().iter().filter(|it| !is_shown(it)) {
                    // A message that never ends has a row only for its sending.
                    if passage.end.is_some() || passage.timing.is_copy() || !has_sending_row {
                        rows.extend(self.describe_fate(index, passage, &copies));
                    }
                }
            } else if !is_shown(message.main_passage()) {
                omitted.push(index);
            }

            if is_taken {
                let late = message
                    .passages()
                    .iter()
                    .filter(|it| it.timing != Timing::OnTime);
                late_arrivals.extend(late.filter_map(|it| Some(it.arrived()?.time)));

                // In a large cluster, only some nodes get a lane.
                trace
                    .nodes
                    .splice(..0, message.link().map(|(_, dest)| dest));
            }
        }

        // A message is sent before it arrives, even if both happen at the same time. But it stays
        // after a late message or a copy that may have caused it.
        let (sendings, others) = rows.into_iter().partition(|row| {
            row.mark() == Some(LaneMark::Sent) && !late_arrivals.contains(&row.at)
        });
        let is_request = |row: &Sentence| row.mark() == Some(LaneMark::Client);
        let start = trace.sentences.iter().position(is_request).unwrap_or(0) + 1;
        trace.sentences.splice::<_, Vec<_>>(start..start, sendings);
        trace.sentences.extend::<Vec<_>>(others);
        let summary = self.summarize_omitted(&omitted, &copies);
        trace.sentences.extend(summary);
        trace.add_outages(self.run);
        trace.sentences.sort_by_key(|row| row.at);
    }

    /// Describes the sending of a message, if it is one of the `copies` and not its link's first.
    fn describe_retransmission(&self, index: usize, copies: &[usize]) -> Option<Sentence> {
        let message = &self.run.messages[index];
        let (src, dest) = message.link()?;
        let earlier = &copies[..copies.binary_search(&index).ok()?];
        self.messages(earlier)
            .find(|each| each.link() == message.link())?;

        let mut words = format!("{} retransmits it to {}", self.name(src), self.name(dest));
        let companions = self.find_companions(index);
        if !companions.is_empty() {
            words += &format!(", with {}", list(companions));
        }
        if message.dropped().is_some() {
            words += "; it is dropped";
        }

        let at = message.sent.time;
        Some(Sentence::at_nodes(at, &[src], LaneMark::Sent, words))
    }

    /// The other values that a message carries.
    fn find_companions(&self, message: usize) -> Vec<i64> {
        let by_item = &self.values.carriers.by_item;
        let items = self.values.items.iter().enumerate();
        items
            .filter(|(index, _)| by_item.contains(*index, message))
            .map(|(_, item)| item.number)
            .filter(|number| *number != self.item.number)
            .collect()
    }

    /// Describes what became of a `passage` that was not the first to deliver the value.
    fn describe_fate(&self, index: usize, passage: &Passage, copies: &[usize]) -> Option<Sentence> {
        let message = &self.run.messages[index];
        let (src, dest) = message.link()?;
        let (from, to, body) = (self.name(src), self.name(dest), quote(message));
        let row = |at, mark, words| Sentence::at_nodes(at, &[dest], mark, words);

        let timing = passage.timing;
        let named = timing.describe(&format!("{from}'s {body} to {to}"));
        if let Some((at, why)) = passage.dropped() {
            let reason = self.explain_drop(message, at, why).reason();
            let words = format!("{reason} {named}");
            return Some(row(at.time, LaneMark::Dropped, words).with_message(src, index));
        }

        let Some(at) = passage.arrived() else {
            let words = match (timing, self.run.describe_final_outage(message.dest)) {
                (_, Some(outage)) => format!("not delivered by the end, when {outage}: {named}"),
                (Timing::OnTime, None) => {
                    format!("{from} sends {to} {body}, which has not arrived by the end")
                }
                _ => format!("not delivered by the end: {named}"),
            };
            let sent = message.sent.time;
            return Some(Sentence::at_nodes(sent, &[src], LaneMark::Sent, words));
        };

        // A node that was killed may have forgotten its first copy.
        let is_first_copy_safe = |first| self.run.next_kill(dest, first).is_none_or(|it| at < it);
        let what = if !copies.contains(&index) || timing != Timing::OnTime {
            format!("{body} from {from}")
        } else if self.arrived_at(dest).is_some_and(is_first_copy_safe) {
            format!("a duplicate from {from}")
        } else {
            format!("it from {from} again")
        };
        let queued = self.describe_queueing(index, dest, at);
        let words = format!("{to} receives {}{queued}", timing.describe(&what));
        Some(row(at.time, LaneMark::Received, words).with_message(src, index))
    }

    /// Counts the messages that get no row, and says where any were dropped. Shows a single one.
    fn summarize_omitted(&self, omitted: &[usize], copies: &[usize]) -> Vec<Sentence> {
        let [first, .., last] = omitted else {
            let describe = |&index: &usize| {
                self.describe_fate(index, self.run.messages[index].main_passage(), copies)
            };
            return omitted.iter().filter_map(describe).collect();
        };

        let sent = |index: &usize| self.run.messages[*index].sent.time;
        let (count, until) = (plural(omitted.len(), "more message"), seconds(sent(last)));
        let words = format!("not shown: {count}, sent from now until {until}");
        let mut rows = vec![Sentence::at_nodes(sent(first), &[], LaneMark::Sent, words)];

        let drops = omitted
            .iter()
            .filter_map(|index| Hop::of_dropped(self.run, *index));
        rows.extend(self.describe_drops(drops));
        rows
    }
}
