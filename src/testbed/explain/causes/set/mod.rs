//! Explains `broadcast` and `g-set` values: how each spread from node to node, and where a lost one
//! stopped.
//!
//! An [`Item`] is one value, with when and to which nodes clients *gave* it. Its *origin* is the
//! first of those nodes, and it is *missing* from each node whose last read lacks it. The nodes'
//! protocol is unknown, so the testbed infers which messages hold the value in a field that the
//! nodes take values from. These are its *carriers*. Its [mentions](super::fields) also include
//! messages that hold it in a field which the receiver may ignore, such as a digest.

mod backlog;
pub mod breakdown;
mod cause;
mod counts;
pub mod flights;
pub mod holdings;
pub mod journey;
pub mod retransmissions;
mod route;
#[cfg(test)]
mod tests;
mod trace;
mod traffic;
pub mod wire;

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use hubcast::json::Json;
use hubcast::time::Instant;

use super::fields::{Carriers, Item, Read, find_carriers};
use super::{Cause, Explainer, Explanation, MAX_ITEMS, group_by_failure};
use crate::recording::reader::{Message, Operation, Party, Recorded};
use crate::recording::replay::replay;
use crate::workloads::Mark;
use crate::workloads::transactions::Consistency;
use backlog::Handovers;
use counts::Tallies;
use traffic::Traffic;

/// All values of a run.
pub struct Values<'a> {
    run: &'a Recorded<'a>,
    /// The values, in ascending order.
    items: Vec<Item>,
    /// The operation that first sent each value.
    operations: Vec<&'a Operation<'a>>,
    /// All reads, by start time.
    reads: Vec<Read>,
    /// Each node's last read.
    final_reads: BTreeMap<usize, Read>,
    /// The messages that carry each value.
    pub carriers: Arc<Carriers>,
    /// The (sender, receiver) pairs that exchanged values. A probe or an ack makes nobody a peer.
    links: BTreeSet<(usize, usize)>,
    /// All messages.
    traffic: Traffic<'a>,
    /// The messages of the types that carry values.
    value_traffic: Traffic<'a>,
    /// The result of [`Values::count_never_retried`].
    never_retried: OnceCell<Option<usize>>,
    /// How many of the values that each node received are in its final read.
    tallies: OnceCell<Tallies>,
    /// When each node passed values on.
    handovers: OnceCell<Handovers>,
}

/// How one value spread. Messages are indices into [`Recorded::messages`].
struct Spread<'a> {
    values: &'a Values<'a>,
    run: &'a Recorded<'a>,
    item: &'a Item,
    operation: &'a Operation<'a>,
    /// The node that the client sent it to.
    origin: usize,
    /// The messages that carry the value, in send order.
    carriers: Vec<usize>,
    /// Like `carriers`, but includes messages that only [mention](Carriers::mentions) it.
    mentions: Vec<usize>,
    /// How each node first got the value.
    arrivals: BTreeMap<usize, Arrival>,
    /// Each node's last read, if it started after the client's request.
    last_reads: BTreeMap<usize, &'a Read>,
    /// The nodes whose last read lacks the value.
    missing: Vec<usize>,
}

/// A value's arrival at a node. Arrivals are ordered by time.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Arrival {
    at: Mark,
    /// The index of the message that delivered the value, or `None` if a client did.
    message: Option<usize>,
}

impl<'a> Values<'a> {
    /// Collects the values that clients sent and the reads that succeeded, and infers from them
    /// which messages carry each value. Also indexes the messages by sender and receiver: all of
    /// them in `traffic`, and those of the types that carry values in `value_traffic`.
    pub fn new(run: &'a Recorded<'a>) -> Values<'a> {
        Values::with_carriers(run, None)
    }

    /// Like [`Values::new`], but skips the search if the run's `carriers` are already known.
    pub fn with_carriers(run: &'a Recorded<'a>, carriers: Option<Arc<Carriers>>) -> Values<'a> {
        let mut by_number: BTreeMap<i64, (Item, &Operation<'_>)> = BTreeMap::new();
        let mut reads = Vec::new();
        for operation in &run.operations {
            let Some(node) = operation.node else { continue };
            // Several clients may send the same value. The first operation stands for them all.
            if let Some(number) = operation.request.get("value").and_then(Json::as_int) {
                let new = Item {
                    number,
                    given: Vec::new(),
                };
                let (item, _) = by_number.entry(number).or_insert((new, operation));
                item.given.push((operation.begun, node));
            } else if let (Some(shown), Some(ended)) = (operation.shown.clone(), operation.ended) {
                // Only a successful read has `shown`, the integers that it returned.
                let other = operation.answer.get("other").map(Json::to_static);
                reads.push(Read {
                    node,
                    begun: operation.begun,
                    ended,
                    shown,
                    other,
                });
            }
        }

        let (items, operations): (Vec<_>, Vec<_>) = by_number.into_values().unzip();
        let carriers = carriers.unwrap_or_else(|| find_carriers(run, &items, &reads).into());
        let with_values: Vec<&Message<'_>> = run
            .messages
            .iter()
            .filter(|message| carriers.kinds.contains(message.kind()))
            .collect();

        Values {
            run,
            items,
            operations,
            // A later read replaces an earlier one, which leaves each node's last.
            final_reads: reads.iter().map(|read| (read.node, read.clone())).collect(),
            reads,
            carriers,
            links: with_values.iter().filter_map(|each| each.link()).collect(),
            traffic: Traffic::new(run.messages.iter()),
            value_traffic: Traffic::new(with_values.into_iter()),
            never_retried: OnceCell::new(),
            tallies: OnceCell::new(),
            handovers: OnceCell::new(),
        }
    }

    /// The (sender, receiver) pairs that exchanged values.
    pub fn links(&self) -> impl Iterator<Item = (usize, usize)> {
        self.links.iter().copied()
    }

    /// What to call the last reads of `nodes`: they are not final if a later one failed.
    fn name_last_reads(&self, nodes: &[usize]) -> &'static str {
        let has_later_read = |node: &usize| {
            let last = self.final_reads.get(node).map(|read| read.begun);
            let operations = self.run.operations.iter().rev();
            operations
                .take_while(|op| Some(op.begun) > last)
                .any(|op| op.kind == "read" && op.node == Some(*node))
        };
        if nodes.iter().any(has_later_read) {
            "last successful"
        } else {
            "final"
        }
    }

    /// Works out how the value `self.items[index]` spread: which messages carried it, when it first
    /// arrived at each node, and which nodes are `missing` it in their last read.
    fn spread(&'a self, index: usize) -> Spread<'a> {
        let item = &self.items[index];
        let operation = self.operations[index];
        let (_, origin) = item.given[0];
        let carriers = self.carriers.by_item.get(index);

        // A read that began before the value was sent cannot be expected to return it.
        let last_reads: BTreeMap<usize, &Read> = self
            .final_reads
            .values()
            .filter(|read| read.begun > operation.begun)
            .map(|read| (read.node, read))
            .collect();
        let missing = last_reads
            .values()
            .filter(|read| !read.shown.contains(item.number))
            .map(|read| read.node)
            .collect();

        Spread {
            values: self,
            run: self.run,
            item,
            operation,
            origin,
            arrivals: self.find_arrivals(item, &carriers),
            carriers,
            mentions: self.carriers.mentions.get(index),
            last_reads,
            missing,
        }
    }

    /// When clients' requests brought `item` to nodes, and to which.
    fn find_given(&self, item: &Item, carriers: &[usize]) -> impl Iterator<Item = (Mark, usize)> {
        item.given.iter().filter_map(|&(sent, node)| {
            let mut messages = carriers.iter().map(|&index| &self.run.messages[index]);
            let copy = messages.find(|it| it.src == Party::Node(node) && it.sent > sent);
            Some((self.run.given_at(node, sent, copy.map(|it| it.sent))?, node))
        })
    }

    /// Each node's earliest arrival of `item`, from a client or in one of the `carriers`.
    fn find_arrivals(&self, item: &Item, carriers: &[usize]) -> BTreeMap<usize, Arrival> {
        let mut arrivals = BTreeMap::new();
        for (at, node) in self.find_given(item, carriers) {
            let from_client = Arrival { at, message: None };
            arrivals.entry(node).or_insert(from_client);
        }

        // The carriers are in send order, but a later one may overtake an earlier one.
        for &carrier in carriers {
            for (node, at) in self.run.messages[carrier].deliveries() {
                let message = Some(carrier);
                let arrival = Arrival { at, message };
                let earliest = arrivals.entry(node).or_insert(arrival);
                *earliest = arrival.min(*earliest);
            }
        }
        arrivals
    }

    fn spreads(&'a self) -> impl Iterator<Item = Spread<'a>> {
        (0..self.items.len()).map(|index| self.spread(index))
    }

    /// The position in `self.items` of the value that the user typed.
    fn find_index(&self, item: &str) -> Option<usize> {
        self.find_number(item.parse().ok()?)
    }

    /// The position in `self.items` of this value.
    fn find_number(&self, number: i64) -> Option<usize> {
        let position = self.items.binary_search_by_key(&number, |each| each.number);
        position.ok()
    }
}

/// Creates an explanation with just a conclusion.
fn conclude(failure: Option<&'static str>, conclusion: String, nodes: &[usize]) -> Explanation {
    Explanation {
        failure,
        conclusion,
        nodes: nodes.to_vec(),
        ..Explanation::default()
    }
}

impl Explainer for Values<'_> {
    /// The value that took longest to reach its last node.
    fn find_example(&self) -> Option<String> {
        let slowest = self.spreads().max_by_key(Spread::duration);
        slowest.map(|spread| spread.item.number.to_string())
    }

    fn items(&self) -> Vec<i64> {
        self.items.iter().map(|item| item.number).collect()
    }

    fn carriers(&self, item: usize) -> Vec<usize> {
        self.carriers.by_item.get(item)
    }

    fn explain(&self, item: &str) -> Result<Explanation, String> {
        let Some(index) = self.find_index(item) else {
            let sent = match &self.items[..] {
                [] => "none".into(),
                [only] => only.number.to_string(),
                [first, .., last] => format!("{} to {}", first.number, last.number),
            };
            return Err(format!("no client sent the value {item}; they sent {sent}"));
        };

        let spread = self.spread(index);
        let number = spread.item.number.to_string();

        // A story's clock stands at 0 during its warm-up.
        let mut sentences = spread.describe_events();
        if spread.operation.begun < self.run.began {
            let early = sentences.iter_mut().filter(|it| it.at == Instant::ZERO);
            early.for_each(|row| row.words += " (before the story)");
        }

        Ok(Explanation {
            title: format!("value {number}"),
            word: Some(number.clone()),
            item: number,
            sentences,
            ..spread.conclude()
        })
    }

    fn find_causes(&self, items: &[String], command: &str) -> Vec<Cause> {
        let mut wrong = items.to_vec();
        if wrong.is_empty() {
            let verdict = replay(self.run, Consistency::READ_COMMITTED);
            wrong = verdict.problems.items();
        }
        let explained = wrong.iter().take(MAX_ITEMS).filter_map(|item| {
            let mut explanation = self.explain(item).ok()?;
            explanation.add_outages(self.run);
            Some(explanation)
        });
        group_by_failure(explained, command, |items| {
            format!(" (one of {} such values)", items.len())
        })
    }
}

impl<'a> Spread<'a> {
    fn name(&self, node: usize) -> &'a str {
        &self.run.nodes[node]
    }

    fn messages(&self, indices: &[usize]) -> impl Iterator<Item = &'a Message<'a>> {
        let run = self.run;
        indices.iter().map(|index| &run.messages[*index])
    }

    /// The messages in `indices` that were sent to `node`.
    fn messages_to(&self, node: usize, indices: &[usize]) -> impl Iterator<Item = &'a Message<'a>> {
        self.messages(indices)
            .filter(move |each| each.dest == Party::Node(node))
    }

    /// The message types that are meant to deliver the value: those of its first carrier and its
    /// first deliveries. An ack that names the value may pass for a carrier too.
    fn delivering_kinds(&self) -> impl Iterator<Item = &'a str> {
        let (run, first) = (self.run, self.carriers.first().copied());
        let messages = self.first_deliveries().chain(first);
        messages.map(|index| run.messages[index].kind())
    }

    /// The carriers of these types.
    fn find_copies(&self, kinds: &BTreeSet<&str>) -> Vec<usize> {
        let mut copies = self.carriers.clone();
        copies.retain(|index| kinds.contains(self.run.messages[*index].kind()));
        copies
    }

    /// When the value first reached `node`, if it ever did.
    fn arrived_at(&self, node: usize) -> Option<Mark> {
        self.arrivals.get(&node).map(|arrival| arrival.at)
    }

    /// How long the value took to reach its last node.
    fn duration(&self) -> Duration {
        let last = self.arrivals.values().map(|arrival| arrival.at.time).max();
        last.map_or(Duration::ZERO, |last| last - self.operation.begun.time)
    }
}
