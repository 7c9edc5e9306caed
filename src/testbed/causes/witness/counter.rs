//! The witnesses of `g-counter` and `pn-counter`. An item is an increment's number, counted from 1,
//! or a node's name, which stands for its last read.
//!
//! A wrong sum does not say which increment is missing, so the checker names only the read. The
//! increments shown with it are those at which the sum first went astray.

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use hubcast::json::Json;

use super::{Items, Witness, outcome};
use crate::causes::replay::find_operation;
use crate::causes::timeline::Exchanges;
use crate::recording::reader::{Operation, Outcome, Party, Recorded, content};
use crate::workloads::words::duration;
use crate::workloads::{Contradiction, Problems};

/// The maximum number of nodes whose sums are listed.
const MAX_NODES: usize = 6;

/// The maximum number of peers whose last message to a wrong reader is shown.
const MAX_PEERS: usize = 2;

pub struct Increments<'a> {
    run: &'a Recorded<'a>,
    /// The increments, in the order in which they began.
    adds: Vec<&'a Operation<'a>>,
    /// The wrong final reads, each with its node, in the checker's order.
    wrong: Vec<(usize, Contradiction)>,
    stray: OnceCell<Option<Vec<&'a Operation<'a>>>>,
}

fn delta(add: &Operation<'_>) -> i64 {
    add.request.get("delta").and_then(Json::as_int).unwrap_or(0)
}

fn sum(read: &Operation<'_>) -> Option<i64> {
    read.answer.get("value")?.as_int()
}

impl<'a> Increments<'a> {
    pub fn new(run: &'a Recorded<'a>, problems: Problems) -> Increments<'a> {
        let wrong = problems.contradictions().iter().filter_map(|found| {
            let read = find_operation(run, *found.operations.last()?)?;
            Some((read.node?, found.clone()))
        });
        let sent = run.operations.iter().filter(|each| each.node.is_some());
        Increments {
            run,
            adds: sent.filter(|each| each.kind == "add").collect(),
            wrong: wrong.collect(),
            stray: OnceCell::new(),
        }
    }

    fn acknowledged(&self) -> impl DoubleEndedIterator<Item = &'a Operation<'a>> {
        let adds = self.adds.iter().copied();
        adds.filter(|add| add.outcome == Outcome::Ok && delta(add) != 0)
    }

    fn reads(&self, node: usize) -> impl DoubleEndedIterator<Item = &'a Operation<'a>> {
        let operations = self.run.operations.iter();
        operations.filter(move |each| each.node == Some(node) && each.kind == "read")
    }

    /// The node's last read, preferring one that succeeded.
    fn last_read(&self, node: usize) -> Option<&'a Operation<'a>> {
        let answered = self.reads(node).rfind(|read| read.outcome == Outcome::Ok);
        answered.or_else(|| self.reads(node).next_back())
    }

    /// The first acknowledged increment that did not move a number in a service by its delta, after
    /// the increment that set this number before.
    fn find_stray_update(&self, exchanges: &Exchanges<'a>) -> Option<Vec<&'a Operation<'a>>> {
        let messages = &self.run.messages;
        let key = |index: usize| Some(messages[index].body.load().get("key")?.to_string());
        // The increments that were open during each call to a service.
        let mut calls: BTreeMap<usize, Vec<&Operation<'_>>> = BTreeMap::new();
        for add in &self.adds {
            for index in exchanges.sent_during(add, Duration::ZERO) {
                if matches!(messages[index].dest, Party::Service(_)) {
                    calls.entry(index).or_default().push(add);
                }
            }
        }
        let is_read = |index: &usize| messages[*index].kind() == "read";
        let read_keys: BTreeSet<String> = (0..messages.len())
            .filter(|index| is_read(index) && matches!(messages[*index].dest, Party::Service(_)))
            .filter_map(key)
            .collect();
        let mut updates: Vec<usize> = calls.keys().copied().filter(|at| !is_read(at)).collect();
        updates.retain(|&index| exchanges.reply(index).is_some());
        updates.sort_by_key(|&index| exchanges.reply(index));
        let mut stored: BTreeMap<String, (i64, &Operation<'_>)> = BTreeMap::new();
        for index in updates {
            let Some(key) = key(index).filter(|key| read_keys.contains(key)) else {
                continue;
            };
            let (add, body) = (calls[&index][0], messages[index].body.load());
            let before = stored.get(&key).copied();
            let is_stray = if exchanges.error(index).is_some() {
                exchanges.sent_during(add, Duration::ZERO).last() == Some(&index)
            } else if let Some(new) = body.get("to").or(body.get("value")).and_then(Json::as_int) {
                stored.insert(key, (new, add));
                before.is_some_and(|(old, _)| old.checked_add(delta(add)) != Some(new))
            } else {
                false
            };
            if is_stray && calls[&index].len() == 1 && add.outcome == Outcome::Ok && delta(add) != 0
            {
                let earlier = before.map(|(_, earlier)| earlier);
                return Some(earlier.into_iter().chain([add]).collect());
            }
        }
        None
    }

    /// An increment from just after the node's last exact read: if possible, one that accounts for
    /// the error in the next read.
    fn find_divergence(&self, node: usize) -> Option<&'a Operation<'a>> {
        let mut adds: Vec<&Operation<'_>> = self.acknowledged().collect();
        adds.sort_by_key(|add| add.ended);
        let (mut counted, mut due) = (0, 0);
        let (mut exact, mut first_wrong) = (0, None);
        for read in self.reads(node) {
            while let Some(add) = adds.get(counted).filter(|add| add.ended < Some(read.begun)) {
                (counted, due) = (counted + 1, due + delta(add));
            }
            match sum(read) {
                Some(sum) if sum == due => (exact, first_wrong) = (counted, None),
                Some(sum) => first_wrong = first_wrong.or(Some((counted, due.abs_diff(sum)))),
                None => {}
            }
        }
        let (end, error) = first_wrong?;
        let suspects = &adds[exact.min(end.saturating_sub(1))..end];
        let matching = suspects
            .iter()
            .find(|add| delta(add).unsigned_abs() == error);
        matching.or(suspects.first()).copied()
    }

    /// Adds what the reader last heard from its peers before the wrong read, and how long it had
    /// waited for that.
    fn add_last_deliveries(&self, witness: &mut Witness<'a>, exchanges: &Exchanges<'a>) {
        let Some(&read) = witness.focus.operations.last() else {
            return;
        };
        let (messages, mut peers) = (&self.run.messages, BTreeSet::new());
        let deliveries = messages.iter().enumerate().rev().filter(|(_, each)| {
            each.link().is_some_and(|(_, dest)| Some(dest) == read.node)
                && each.arrived.is_some_and(|at| at < read.begun)
                && !peers.contains(&each.src)
                && content(&each.body.load()).next().is_some()
                && peers.insert(each.src)
        });
        for (index, message) in deliveries.take(MAX_PEERS) {
            witness.focus.messages.push(index);
            if let (Some(request), Some(arrived)) = (exchanges.request(index), message.arrived) {
                witness.focus.messages.push(request);
                witness.facts.push(format!(
                    "{}'s last reply reached {} {} after the request.",
                    self.run.name(message.src),
                    self.run.name(message.dest),
                    duration(arrived.time - messages[request].sent.time)
                ));
            }
        }
    }

    fn describe_sums(&self, node: usize) -> Vec<String> {
        let count = self.run.nodes.len();
        let nodes: BTreeSet<usize> = (0..count.min(MAX_NODES)).chain([node]).collect();
        let list = |value: &dyn Fn(usize) -> Option<i64>| {
            let values = nodes
                .iter()
                .filter_map(|&node| Some(format!("{}={}", self.run.nodes[node], value(node)?)));
            let more = if nodes.len() < count { ", ..." } else { "" };
            values.collect::<Vec<_>>().join(", ") + more
        };
        let added = list(&|node| {
            let own = self.acknowledged().filter(|add| add.node == Some(node));
            Some(own.map(delta).sum())
        });
        let read = list(&|node| sum(self.last_read(node)?));
        vec![
            format!("Sum of the increments that each node acknowledged: {added}."),
            format!("Final reads: {read}."),
        ]
    }
}

impl<'a> Items<'a> for Increments<'a> {
    fn wrong(&self) -> Vec<String> {
        let nodes = self.wrong.iter();
        nodes
            .map(|(node, _)| self.run.nodes[*node].clone())
            .collect()
    }

    /// The slowest increment.
    fn example(&self) -> Option<String> {
        let slowest = (0..self.adds.len()).max_by_key(|&at| self.adds[at].duration())?;
        Some((slowest + 1).to_string())
    }

    fn witness(&self, item: &str, exchanges: &Exchanges<'a>) -> Result<Witness<'a>, String> {
        let Some(node) = self.run.nodes.iter().position(|name| name == item) else {
            let index = item.parse::<usize>().ok().and_then(|n| n.checked_sub(1));
            let Some(&add) = index.and_then(|index| self.adds.get(index)) else {
                return Err(format!(
                    "there is no increment {item}: they are numbered 1 to {}, and a node's name \
                     stands for its last read",
                    self.adds.len()
                ));
            };
            let title = format!("increment {item} ({:+})", delta(add));
            return Ok(Witness::new(title, outcome(self.run, add), vec![add]));
        };
        let title = format!("{item}'s last read");
        let Some((_, found)) = self.wrong.iter().find(|(other, _)| *other == node) else {
            let read = self.last_read(node);
            let read = read.ok_or_else(|| format!("no client read from {item}"))?;
            let summary = match sum(read) {
                Some(sum) => format!("{item} returned {sum}"),
                None => outcome(self.run, read),
            };
            return Ok(Witness::new(title, summary, vec![read]));
        };
        let mut witness = Witness::of(self.run, title, found);
        witness.facts = self.describe_sums(node);
        // Every wrong node has the same stray update, so it is searched for only once.
        if let Some(adds) = self.stray.get_or_init(|| self.find_stray_update(exchanges)) {
            // The stray increment goes last, so that its calls get the most room.
            witness.focus.operations.extend(adds);
        } else {
            self.add_last_deliveries(&mut witness, exchanges);
            if let Some(add) = self.find_divergence(node) {
                witness.add_context(Some(add));
                witness.focus.values.push(delta(add).to_string());
            }
        }
        Ok(witness)
    }
}
