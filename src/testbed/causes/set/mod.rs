//! The explanations of the values of `broadcast` and `g-set`: how a value spread from node to node, and
//! where it stopped if it was lost.

pub mod bill;
mod cause;
mod counts;
pub mod flights;
#[cfg(test)]
mod tests;

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use hubcast::json::Json;
use hubcast::time::Instant;

use super::diagram::Sentence;
use super::fields::{Carriers, Item, Read, find_carriers};
use super::replay::replay;
use super::{Cause, Explainer, Explanation, MAX_ITEMS, count_mistakes};
use crate::recording::reader::{Message, Operation, Outcome, Party, Recorded};
use crate::workloads::transactions::Consistency;
use crate::workloads::words::{duration, seconds};
use crate::workloads::{Mark, plural};
use crate::world::network::DropReason;

/// The maximum time between events that are told in one sentence.
const TOGETHER: Duration = Duration::from_millis(5);

/// The minimum time that is told if a node kept a value before it sent it.
const KEPT: Duration = Duration::from_millis(20);

/// All values of a run.
pub struct Values<'a> {
    run: &'a Recorded<'a>,
    /// The values, ascending.
    items: Vec<Item>,
    /// For each value the operation that sent it first.
    operations: Vec<&'a Operation<'a>>,
    /// All reads, in the order in which they began.
    reads: Vec<Read>,
    /// Each node's last read.
    final_reads: BTreeMap<usize, Read>,
    carriers: Carriers,
    /// The pairs of nodes of which the first sends messages to the second.
    links: BTreeSet<(usize, usize)>,
    /// The result of [`Values::count_never_retried`].
    never_retried: OnceCell<Option<usize>>,
    /// Per node, for values that were carried and for those that were only mentioned: how many its
    /// final read returned, and how many it had received.
    returned: OnceCell<Vec<[(usize, usize); 2]>>,
}

/// The way of one value.
struct Way<'a> {
    values: &'a Values<'a>,
    run: &'a Recorded<'a>,
    item: &'a Item,
    operation: &'a Operation<'a>,
    /// The node to which the client sent the value.
    origin: usize,
    /// The messages with the value, in the order in which they were sent.
    carriers: Vec<usize>,
    /// The same, with those that only [mention](Carriers::mentions) it.
    mentions: Vec<usize>,
    /// When each node had the value for the first time, and the message that brought it: its index
    /// among the run's messages. There is none if a client did.
    arrivals: BTreeMap<usize, (Mark, Option<usize>)>,
    /// The last read of each node that was read after the client's request.
    last_reads: BTreeMap<usize, &'a Read>,
    /// The nodes whose last read lacks the value.
    missing: Vec<usize>,
}

/// The reason why a message did not arrive.
struct Drop {
    /// The subject: the network, a partition or a node.
    subject: String,
    /// What it does with the message, and what it did.
    verbs: [&'static str; 2],
    /// When the fault ended, and a clause that says so.
    end: Option<(Instant, String)>,
}

impl<'a> Values<'a> {
    /// Finds the values of a run, and the messages with them.
    pub fn new(run: &'a Recorded<'a>) -> Values<'a> {
        let mut items: BTreeMap<i64, (Item, &Operation<'_>)> = BTreeMap::new();
        let mut reads = Vec::new();
        for operation in &run.operations {
            let Some(node) = operation.node else { continue };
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
        Values {
            run,
            operations,
            final_reads: reads.iter().map(|read| (read.node, read.clone())).collect(),
            carriers: find_carriers(run, &items, &reads),
            items,
            reads,
            links: run.messages.iter().filter_map(Message::link).collect(),
            never_retried: OnceCell::new(),
            returned: OnceCell::new(),
        }
    }

    fn way(&'a self, index: usize) -> Way<'a> {
        let (run, item, operation) = (self.run, &self.items[index], self.operations[index]);
        let carriers = self.carriers.of_items.get(index);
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
        let lacks_it = |read: &&Read| !read.shown.contains(item.number);
        let later = self.final_reads.values().filter(is_later);
        Way {
            values: self,
            run,
            item,
            operation,
            origin: item.given[0].1,
            carriers,
            mentions: self.carriers.mentions.get(index),
            arrivals,
            last_reads: later.clone().map(|read| (read.node, read)).collect(),
            missing: later.filter(lacks_it).map(|read| read.node).collect(),
        }
    }

    /// The way of every value.
    fn ways(&'a self) -> impl Iterator<Item = Way<'a>> {
        (0..self.items.len()).map(|index| self.way(index))
    }
}

/// The end of an explanation: the mistake, the last sentence, and the nodes that matter for it.
fn conclude(mistake: Option<&'static str>, conclusion: String, nodes: &[usize]) -> Explanation {
    Explanation {
        mistake,
        conclusion,
        nodes: nodes.to_vec(),
        ..Explanation::default()
    }
}

/// Says how many items have the same mistake as the first of them. `all` are the numbers of the run.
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
        let slowest = self.ways().max_by_key(Way::duration);
        slowest.map(|way| way.item.number.to_string())
    }

    fn items(&self) -> Vec<i64> {
        self.items.iter().map(|item| item.number).collect()
    }

    fn carriers(&self, item: usize) -> Vec<usize> {
        self.carriers.of_items.get(item)
    }

    fn tell(&self, item: &str) -> Result<Explanation, String> {
        let find = |number| self.items.binary_search_by_key(&number, |item| item.number);
        let Some(index) = item.parse().ok().and_then(|number| find(number).ok()) else {
            let sent = match &self.items[..] {
                [] => "none".into(),
                [only] => only.number.to_string(),
                [first, .., last] => format!("{} to {}", first.number, last.number),
            };
            return Err(format!("no client sent the value {item}; they sent {sent}"));
        };
        let way = self.way(index);
        let mut sentences = vec![way.describe_request()];
        let arrivals = way.arrivals.values().filter_map(|(_, message)| *message);
        sentences.extend(way.describe_deliveries(arrivals, |message| way.describe_wait(message)));
        if way.missing.is_empty() {
            sentences.extend(way.describe_deliveries(way.refills(), |_| " again".into()));
        }
        sentences.extend(way.describe_drops());
        sentences.extend(way.describe_heal());
        sentences.extend(way.describe_last_delivery());
        sentences.extend(way.describe_last_reads());
        let number = way.item.number.to_string();
        Ok(Explanation {
            title: format!("value {number}"),
            word: Some(number.clone()),
            item: number,
            sentences,
            ..way.conclude()
        })
    }

    fn find_causes(&self, items: &[String], command: &str) -> Vec<Cause> {
        let mut wrong = items.to_vec();
        if wrong.is_empty() {
            let verdict = replay(self.run, Consistency::READ_COMMITTED);
            wrong = verdict.problems.items();
        }
        let told = wrong.iter().take(MAX_ITEMS).filter_map(|item| {
            let mut explanation = self.tell(item).ok()?;
            explanation.add_outages(self.run);
            Some(explanation)
        });
        count_mistakes(told, command, |items| describe_others(&self.items(), items))
    }
}

impl<'a> Way<'a> {
    fn name(&self, node: usize) -> &'a str {
        &self.run.nodes[node]
    }

    fn messages(&self, indices: &[usize]) -> impl Iterator<Item = &'a Message<'a>> {
        let run = self.run;
        indices.iter().map(|index| &run.messages[*index])
    }

    /// Those of some messages that were sent to this node.
    fn messages_to(&self, node: usize, indices: &[usize]) -> impl Iterator<Item = &'a Message<'a>> {
        let messages = self.messages(indices);
        messages.filter(move |each| each.dest == Party::Node(node))
    }

    /// The time from the client's request until the last node had the value.
    fn duration(&self) -> Duration {
        let last = self.arrivals.values().map(|(at, _)| at.time).max();
        last.map_or(Duration::ZERO, |last| last - self.operation.begun.time)
    }

    fn describe_request(&self) -> Sentence {
        let (client, origin) = (self.operation.client, self.name(self.origin));
        let answer = match (self.operation.outcome, self.operation.duration()) {
            (Outcome::Ok, Some(Duration::ZERO)) => "acknowledged immediately".into(),
            (Outcome::Ok, Some(time)) => format!("acknowledged after {}", duration(time)),
            (Outcome::Failed, _) => "rejected".into(),
            _ => "never acknowledged".into(),
        };
        let words = format!("c{client} sends it to {origin}; {answer}");
        Sentence::at_nodes(self.operation.begun.time, &[self.origin], '@', words)
    }

    /// For each node that was killed after it had the value, the first message that brought it back.
    fn refills(&self) -> impl Iterator<Item = usize> {
        self.arrivals.iter().filter_map(|(&node, (had, _))| {
            let killed = self.run.next_kill(node, *had)?;
            let later = self.carriers.iter().filter_map(|&index| {
                let (dest, at) = self.run.messages[index].delivery()?;
                (dest == node && at > killed).then_some((at, index))
            });
            Some(later.min()?.1)
        })
    }

    /// Describes the arrival of these messages, each followed by its `remark`. Nodes that got the
    /// value from the same one at the same time share a sentence.
    fn describe_deliveries(
        &self,
        messages: impl Iterator<Item = usize>,
        remark: impl Fn(usize) -> String,
    ) -> Vec<Sentence> {
        let arrivals = messages.filter_map(|index| {
            let message = &self.run.messages[index];
            let (src, dest) = message.link()?;
            Some((src, message.arrived?, dest, index))
        });
        let mut arrivals: Vec<(usize, Mark, usize, usize)> = arrivals.collect();
        arrivals.sort_unstable();
        let groups = arrivals.chunk_by(|a, b| a.0 == b.0 && b.1.time - a.1.time <= TOGETHER);
        let sentences = groups.map(|group| {
            let (src, at, _, message) = group[0];
            let mut nodes: Vec<usize> = group.iter().map(|(_, _, dest, _)| *dest).collect();
            nodes.sort_unstable();
            let receive = self.run.subject(&nodes, ["receives", "receive"]);
            let words = format!("{receive} it from {}{}", self.name(src), remark(message));
            Sentence::at_nodes(at.time, &nodes, '*', words).with_message(src, message)
        });
        sentences.collect()
    }

    /// Describes why a message did not bring the value earlier; empty if it came at once.
    fn describe_wait(&self, message: usize) -> String {
        let message = &self.run.messages[message];
        let earlier = self.messages(&self.carriers).filter(|each| {
            each.sent < message.sent && (each.src, each.dest) == (message.src, message.dest)
        });
        let had = message.link().and_then(|(src, _)| self.arrivals.get(&src));
        let kept = had.map_or(Duration::ZERO, |(had, _)| message.sent.time - had.time);
        match earlier.count() {
            0 if kept < KEPT => String::new(),
            0 => format!(" (held for {})", duration(kept)),
            failed => format!(" (attempt {})", failed + 1),
        }
    }

    /// Describes the dropped messages to nodes that did not have the value. Those that were dropped for
    /// the same reason share a sentence.
    fn describe_drops(&self) -> Vec<Sentence> {
        let mut drops: BTreeMap<String, Vec<(usize, usize, Instant, usize)>> = BTreeMap::new();
        for index in &self.carriers {
            let message = &self.run.messages[*index];
            if let Some((src, dest)) = message.link()
                && let Some((at, _)) = &message.dropped
                && let Some(Drop { subject, verbs, .. }) = self.find_drop(message)
                && (self.arrivals.get(&dest)).is_none_or(|(had, _)| *had > message.sent)
            {
                let messages = drops.entry(format!("{subject} {}", verbs[0])).or_default();
                messages.push((src, dest, at.time, *index));
            }
        }
        let sentences = drops.into_iter().map(|(drops, messages)| {
            let (src, _, at, first) = messages[0];
            let last = messages.iter().map(|(_, _, at, _)| *at).max();
            let until = last.filter(|last| *last - at > TOGETHER);
            let until = until.map_or(String::new(), |last| format!("until {}, ", seconds(last)));
            let sources: BTreeSet<usize> = messages.iter().map(|(src, ..)| *src).collect();
            let nodes: BTreeSet<usize> = messages.iter().map(|(_, dest, ..)| *dest).collect();
            let nodes: Vec<usize> = nodes.into_iter().collect();
            let (from, to) = (self.run.names(&sources), self.run.names(&nodes));
            let words = match messages.len() {
                1 => format!("{drops} {from}'s message to {to}"),
                count => format!("{until}{drops} {count} messages from {from} to {to}"),
            };
            Sentence::at_nodes(at, &nodes, 'x', words).with_message(src, first)
        });
        sentences.collect()
    }

    /// The reason why a message did not arrive; `None` if it arrived, or if nothing is known.
    fn find_drop(&self, message: &Message<'_>) -> Option<Drop> {
        let (at, why) = message.dropped.as_ref()?;
        let (subject, verbs, end) = match (why, message.dest) {
            (DropReason::Partition, _) => {
                let mut partitions = self.run.partitions.iter().rev();
                let partition = partitions.find(|partition| partition.start <= at.time);
                let end = partition
                    .and_then(|partition| Some((partition.end?, "the partition healed".into())));
                ("a partition".into(), ["drops", "dropped"], end)
            }
            (DropReason::Down, Party::Node(node)) => {
                let mut outages = self.run.outages[node].iter().rev();
                let outage = outages.find(|outage| outage.start <= *at);
                let is_paused = outage.is_some_and(|outage| !outage.is_kill);
                let end = outage.and_then(|outage| {
                    Some((outage.end?.time, format!("{} came back", self.name(node))))
                });
                let verbs = if is_paused {
                    ["is paused and misses", "was paused and missed"]
                } else {
                    ["is down and misses", "was down and missed"]
                };
                (self.name(node).into(), verbs, end)
            }
            _ => ("the network".into(), ["drops", "dropped"], None),
        };
        Some(Drop {
            subject,
            verbs,
            end,
        })
    }

    /// The last message with the value that reached a node before a final read without it.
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
        let words = format!("{to} receives it from {from} in a `{kind}` (last delivery)");
        Some(Sentence::at_nodes(at.time, &[dest], '*', words).with_message(src, index))
    }

    /// The end of the last partition that kept the value from a node that is still missing it.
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

    /// Describes the final reads without the value.
    fn describe_last_reads(&self) -> Option<Sentence> {
        let missing = &self.missing;
        let at = self.last_reads[missing.first()?].ended.time;
        let reads = if missing.len() == 1 { "read" } else { "reads" };
        let words = format!(
            "missing from the final {reads} of {}",
            self.run.names(missing)
        );
        Some(Sentence::at_nodes(at, missing, '@', words))
    }

    /// Finds the cause if something is wrong with the value, and otherwise how it spread.
    fn conclude(&self) -> Explanation {
        let missing = &self.missing;
        let is_shown = missing.len() < self.last_reads.len();
        if !missing.is_empty() && (self.operation.outcome == Outcome::Ok || is_shown) {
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
                let way: Vec<&str> = path.iter().map(|node| self.name(*node)).collect();
                let (last, way) = (self.name(*last), way.join(" -> "));
                let text = format!("reached {all}{nodes} in {time}; {last} was last, via {way}.");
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

    /// The nodes from the origin to this one, in the order in which the value came.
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
