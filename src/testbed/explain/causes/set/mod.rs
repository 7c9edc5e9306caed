//! Explains `broadcast` and `g-set` values: how each spread from node to node, and where a lost one
//! stopped.

pub mod breakdown;
mod cause;
mod counts;
pub mod flights;
pub mod retransmissions;
#[cfg(test)]
mod tests;
mod traffic;

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use hubcast::json::Json;
use hubcast::time::Instant;

use super::diagram::Sentence;
use super::fields::{Carriers, Item, Read, find_carriers};
use super::replay::replay;
use super::{Cause, Explainer, Explanation, MAX_ITEMS, group_by_failure};
use crate::recording::reader::{Completion, Message, Operation, Party, Recorded};
use crate::sim::world::network::DropReason;
use crate::support::words::{article, duration, join, plural, seconds};
use crate::workloads::Mark;
use crate::workloads::transactions::Consistency;
use traffic::Traffic;

/// Events within this window are merged into one sentence.
const MERGE_WINDOW: Duration = Duration::from_millis(5);

/// The shortest forwarding delay worth mentioning.
const MIN_HOLD: Duration = Duration::from_millis(20);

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
    carriers: Carriers,
    /// The (sender, receiver) pairs that exchanged values. A probe or an ack makes nobody a peer.
    links: BTreeSet<(usize, usize)>,
    /// All messages.
    traffic: Traffic<'a>,
    /// The messages of the types that carry values.
    value_traffic: Traffic<'a>,
    /// The result of [`Values::count_never_retried`].
    never_retried: OnceCell<Option<usize>>,
    /// Per node, how many values its final read returned and how many it received. The first pair
    /// counts carried values; the second, values that were only mentioned.
    returned: OnceCell<Vec<[(usize, usize); 2]>>,
}

/// How one value spread.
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
    /// When each node first had the value, and the index of the message that delivered it (`None`
    /// if a client did).
    arrivals: BTreeMap<usize, (Mark, Option<usize>)>,
    /// Each node's last read, if it started after the client's request.
    last_reads: BTreeMap<usize, &'a Read>,
    /// The nodes whose last read lacks the value.
    missing: Vec<usize>,
}

/// Why a message did not arrive.
struct DropCause {
    /// The subject: the network, a partition or a node.
    subject: String,
    /// The verb phrase, in the present and past tense.
    verbs: [&'static str; 2],
    /// When the fault ended, and a clause that says so.
    end: Option<(Instant, String)>,
}

impl<'a> Values<'a> {
    /// Finds a run's values and the messages that carry them.
    pub fn new(run: &'a Recorded<'a>) -> Values<'a> {
        let mut items: BTreeMap<i64, (Item, &Operation<'_>)> = BTreeMap::new();
        let mut reads = Vec::new();
        for operation in &run.operations {
            let Some(node) = operation.node else { continue };
            // Several clients may send the same value. The first operation stands for them all.
            if let Some(number) = operation.request.get("value").and_then(Json::as_int) {
                let new = Item {
                    number,
                    given: Vec::new(),
                };
                let (item, _) = items.entry(number).or_insert((new, operation));
                item.given.push((operation.begun, node));
            } else if let (Some(shown), Some(ended)) = (operation.shown.clone(), operation.ended) {
                reads.push(Read {
                    node,
                    begun: operation.begun,
                    ended,
                    shown,
                    other: operation.answer.get("other").map(Json::to_string),
                });
            }
        }

        let (items, operations): (Vec<_>, Vec<_>) = items.into_values().unzip();
        let mut values = Values {
            run,
            operations,
            // A later read replaces an earlier one, which leaves each node's last.
            final_reads: reads.iter().map(|read| (read.node, read.clone())).collect(),
            carriers: find_carriers(run, &items, &reads),
            items,
            reads,
            links: BTreeSet::new(),
            traffic: Traffic::new(run.messages.iter()),
            value_traffic: Traffic::default(),
            never_retried: OnceCell::new(),
            returned: OnceCell::new(),
        };

        // These two fields depend on the carriers.
        let with_values: Vec<_> = run
            .messages
            .iter()
            .filter(|each| values.has_values(each))
            .collect();
        values.links = with_values.iter().filter_map(|each| each.link()).collect();
        values.value_traffic = Traffic::new(with_values.into_iter());
        values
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

    fn spread(&'a self, index: usize) -> Spread<'a> {
        let (run, item, operation) = (self.run, &self.items[index], self.operations[index]);
        let carriers = self.carriers.by_item.get(index);
        let mut arrivals = BTreeMap::new();
        for (at, node) in &item.given {
            arrivals.entry(*node).or_insert((*at, None));
        }
        for &carrier in &carriers {
            if let Some((node, at)) = run.messages[carrier].delivery() {
                let first = arrivals.entry(node).or_insert((at, Some(carrier)));
                *first = (*first).min((at, Some(carrier)));
            }
        }
        let is_later = |read: &&Read| read.begun > operation.begun;
        let lacks_value = |read: &&Read| !read.shown.contains(item.number);
        let later = self.final_reads.values().filter(is_later);
        Spread {
            values: self,
            run,
            item,
            operation,
            origin: item.given[0].1,
            carriers,
            mentions: self.carriers.mentions.get(index),
            arrivals,
            last_reads: later.clone().map(|read| (read.node, read)).collect(),
            missing: later.filter(lacks_value).map(|read| read.node).collect(),
        }
    }

    fn spreads(&'a self) -> impl Iterator<Item = Spread<'a>> {
        (0..self.items.len()).map(|index| self.spread(index))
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

/// Says how many other items failed in the same way. `all` lists the run's values.
fn describe_others(all: &[i64], items: &[String]) -> String {
    let count = items.len() - 1;
    let numbers: Option<Vec<i64>> = items.iter().map(|item| item.parse().ok()).collect();
    match numbers {
        Some(numbers) if count > 1 && all.ends_with(&numbers) => {
            format!(", and all {count} above it")
        }
        _ => format!(", and {count} more like it"),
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
        let find = |number| self.items.binary_search_by_key(&number, |item| item.number);
        let Some(index) = item.parse().ok().and_then(|number| find(number).ok()) else {
            let sent = match &self.items[..] {
                [] => "none".into(),
                [only] => only.number.to_string(),
                [first, .., last] => format!("{} to {}", first.number, last.number),
            };
            return Err(format!("no client sent the value {item}; they sent {sent}"));
        };
        let spread = self.spread(index);
        let mut sentences = vec![spread.describe_request()];
        let arrivals = spread.arrivals.values().filter_map(|(_, message)| *message);
        sentences
            .extend(spread.describe_deliveries(arrivals, |message| spread.describe_wait(message)));
        if spread.missing.is_empty() {
            sentences
                .extend(spread.describe_deliveries(spread.redeliveries(), |_| " again".into()));
        }
        sentences.extend(spread.describe_drops());
        sentences.extend(spread.describe_heal());
        sentences.extend(spread.describe_last_delivery());
        sentences.extend(spread.describe_last_reads());
        let number = spread.item.number.to_string();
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
            describe_others(&self.items(), items)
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

    /// How long the value took to reach its last node.
    fn duration(&self) -> Duration {
        let last = self.arrivals.values().map(|(at, _)| at.time).max();
        last.map_or(Duration::ZERO, |last| last - self.operation.begun.time)
    }

    fn describe_request(&self) -> Sentence {
        let (client, origin) = (self.operation.src, self.name(self.origin));
        let status = match (self.operation.outcome, self.operation.duration()) {
            (Completion::Ok, Some(Duration::ZERO)) => "acknowledged immediately".into(),
            (Completion::Ok, Some(time)) => format!("acknowledged after {}", duration(time)),
            (Completion::Failed, _) => "rejected".into(),
            _ => "never acknowledged".into(),
        };
        let words = format!("c{client} sends it to {origin}; {status}");
        Sentence::at_nodes(self.operation.begun.time, &[self.origin], '@', words)
    }

    /// The messages that restored the value to nodes killed after receiving it.
    fn redeliveries(&self) -> impl Iterator<Item = usize> {
        self.arrivals
            .iter()
            .filter_map(|(&node, (received_at, _))| {
                let killed = self.run.next_kill(node, *received_at)?;
                let later = self.carriers.iter().filter_map(|&index| {
                    let (dest, at) = self.run.messages[index].delivery()?;
                    (dest == node && at > killed).then_some((at, index))
                });
                Some(later.min()?.1)
            })
    }

    /// Describes the delivery of these messages, each followed by its `remark`. Nodes that got the
    /// value from the same sender at the same time share a sentence.
    fn describe_deliveries(
        &self,
        messages: impl Iterator<Item = usize>,
        remark: impl Fn(usize) -> String,
    ) -> Vec<Sentence> {
        let mut arrivals: Vec<(usize, Mark, usize, usize)> = messages
            .filter_map(|index| {
                let message = &self.run.messages[index];
                let (src, dest) = message.link()?;
                Some((src, message.arrived?, dest, index))
            })
            .collect();
        arrivals.sort();
        arrivals
            .chunk_by(|a, b| a.0 == b.0 && b.1.time - a.1.time <= MERGE_WINDOW)
            .map(|group| {
                let (src, at, _, message) = group[0];
                let mut nodes: Vec<usize> = group.iter().map(|(_, _, dest, _)| *dest).collect();
                nodes.sort_unstable();
                let receive = self.run.subject(&nodes, ["receives", "receive"]);
                let words = format!("{receive} it from {}{}", self.name(src), remark(message));
                Sentence::at_nodes(at.time, &nodes, '*', words).with_message(src, message)
            })
            .collect()
    }

    /// Says why a message did not deliver the value sooner; empty if there was no delay.
    fn describe_wait(&self, message: usize) -> String {
        let message = &self.run.messages[message];
        let earlier = self.messages(&self.carriers).filter(|each| {
            each.sent < message.sent && (each.src, each.dest) == (message.src, message.dest)
        });
        let arrival = message.link().and_then(|(src, _)| self.arrivals.get(&src));
        let held = arrival.map_or(Duration::ZERO, |(at, _)| message.sent.time - at.time);
        match earlier.count() {
            0 if held < MIN_HOLD => String::new(),
            0 => format!(" (held for {})", duration(held)),
            failed => format!(" (attempt {})", failed + 1),
        }
    }

    /// Describes the dropped messages to nodes that lacked the value, with one sentence per reason.
    fn describe_drops(&self) -> Vec<Sentence> {
        let mut drops: BTreeMap<String, Vec<(usize, usize, Instant, usize)>> = BTreeMap::new();
        for index in &self.mentions {
            let message = &self.run.messages[*index];
            if let Some((src, dest)) = message.link()
                && let Some((at, _)) = &message.dropped
                && let Some(DropCause { subject, verbs, .. }) = self.find_drop(message)
                && self
                    .arrivals
                    .get(&dest)
                    .is_none_or(|(received_at, _)| *received_at > message.sent)
            {
                let messages = drops.entry(format!("{subject} {}", verbs[0])).or_default();
                messages.push((src, dest, at.time, *index));
            }
        }
        drops
            .into_iter()
            .map(|(drops, messages)| {
                let (src, _, at, first) = messages[0];
                let last = messages.iter().map(|(_, _, at, _)| *at).max();
                let until = last.filter(|last| *last - at > MERGE_WINDOW);
                let until =
                    until.map_or(String::new(), |last| format!("until {}, ", seconds(last)));
                let sources: BTreeSet<usize> = messages.iter().map(|(src, ..)| *src).collect();
                let nodes: BTreeSet<usize> = messages.iter().map(|(_, dest, ..)| *dest).collect();
                let nodes: Vec<usize> = nodes.into_iter().collect();
                let (from, to) = (self.run.names(&sources), self.run.names(&nodes));
                let words = match messages.len() {
                    1 => format!("{drops} {from}'s message to {to}"),
                    count => format!("{until}{drops} {count} messages from {from} to {to}"),
                };
                Sentence::at_nodes(at, &nodes, 'x', words).with_message(src, first)
            })
            .collect()
    }

    /// Why a message did not arrive; `None` if it did, or if the reason is unknown.
    fn find_drop(&self, message: &Message<'_>) -> Option<DropCause> {
        let (at, why) = message.dropped.as_ref()?;
        let mut cause = DropCause {
            subject: "the network".into(),
            verbs: ["drops", "dropped"],
            end: None,
        };
        match (why, message.dest) {
            (DropReason::Partition, _) => {
                let partition = self.run.partitions.iter().rfind(|it| it.start <= at.time);
                cause.subject = "a partition".into();
                cause.end = partition.and_then(|it| Some((it.end?, "the partition healed".into())));
            }
            (DropReason::Down, Party::Node(node)) => {
                let outage = self.run.outages[node].iter().rfind(|it| it.start <= *at);
                cause.subject = self.name(node).into();
                cause.verbs = if outage.is_some_and(|outage| !outage.is_kill) {
                    ["is paused and misses", "was paused and missed"]
                } else {
                    ["is down and misses", "was down and missed"]
                };
                let came_back = format!("{} came back", cause.subject);
                cause.end = outage.and_then(|it| Some((it.end?.time, came_back)));
            }
            _ => {}
        }
        Some(cause)
    }

    /// Describes the last delivery of the value to a node whose final read still missed it.
    fn describe_last_delivery(&self) -> Option<Sentence> {
        let deliveries = self.mentions.iter().filter_map(|index| {
            let message = &self.run.messages[*index];
            let (link, at) = (message.link()?, message.arrived?);
            let is_first = self.arrivals.get(&link.1).map(|(first, _)| *first) == Some(at);
            let is_ignored = self.missing.contains(&link.1) && at < self.last_reads[&link.1].begun;
            (is_ignored && !is_first).then_some((at, link, *index))
        });
        let (at, (src, dest), index) = deliveries.max()?;
        let (from, to) = (self.name(src), self.name(dest));
        let kind = self.run.messages[index].kind();
        let article = article(kind);
        let words = format!("{to} receives it from {from} in {article} `{kind}` (last delivery)");
        Some(Sentence::at_nodes(at.time, &[dest], '*', words).with_message(src, index))
    }

    /// Reports when the last partition that blocked the value healed, if the value is missing.
    fn describe_heal(&self) -> Option<Sentence> {
        let last = self.messages(&self.carriers).filter(|each| {
            matches!(each.dropped, Some((_, DropReason::Partition)))
                && each
                    .link()
                    .is_some_and(|(_, to)| self.missing.contains(&to))
        });
        let (at, _) = self.find_drop(last.last()?)?.end?;
        let words = "the partition heals".into();
        Some(Sentence::at_nodes(at, &[], '#', words))
    }

    /// Describes the final reads that missed the value.
    fn describe_last_reads(&self) -> Option<Sentence> {
        let missing = &self.missing;
        let at = self.last_reads[missing.first()?].ended.time;
        let reads = if missing.len() == 1 { "read" } else { "reads" };
        let names = self.run.names(missing);
        let last = self.values.name_last_reads(missing);
        let words = format!("missing from the {last} {reads} of {names}");
        Some(Sentence::at_nodes(at, missing, '@', words))
    }

    /// Finds the cause if the value was lost, and otherwise describes how it spread.
    fn conclude(&self) -> Explanation {
        let missing = &self.missing;
        let is_shown = missing.len() < self.last_reads.len();
        if !missing.is_empty() && (self.operation.outcome == Completion::Ok || is_shown) {
            return self.find_cause();
        }
        let origin = self.name(self.origin);
        let last = self.arrivals.iter().max_by_key(|(_, (at, _))| *at);
        let text = match last {
            _ if !missing.is_empty() => {
                format!("{origin} never acknowledged it, so losing it is allowed.")
            }
            _ if self.last_reads.is_empty() => {
                format!("{origin} received it, and there were no reads afterwards.")
            }
            Some((last, (_, Some(_)))) => {
                let nodes = plural(self.arrivals.len(), "node");
                let is_all = self.arrivals.len() == self.run.nodes.len();
                let (all, time) = (if is_all { "all " } else { "" }, duration(self.duration()));
                let path = self.find_path(*last);
                let route = join(path.iter().map(|node| self.name(*node)), " -> ");
                let last = self.name(*last);
                let text = format!("reached {all}{nodes} in {time}; {last} was last, via {route}.");
                return conclude(None, text, &path);
            }
            _ if self.run.nodes.len() == 1 => {
                format!("{origin} is the only node, and returned it.")
            }
            _ => "all nodes returned it. Its path is unknown, because the testbed cannot find the \
                  values in these nodes' messages."
                .into(),
        };
        conclude(None, text, &[self.origin])
    }

    /// The value's path from its origin to `node`.
    fn find_path(&self, node: usize) -> Vec<usize> {
        let mut path = vec![node];
        while let Some((_, Some(message))) = self.arrivals.get(&path[path.len() - 1])
            && let Party::Node(src) = self.run.messages[*message].src
            && !path.contains(&src)
        {
            path.push(src);
        }
        path.reverse();
        path
    }
}
