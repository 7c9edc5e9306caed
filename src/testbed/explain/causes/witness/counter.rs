//! Witnesses for `g-counter` and `pn-counter`. An item is either an increment's number (starting at
//! 1) or a node's name, which selects that node's last read.
//!
//! A wrong sum does not say which increment is missing, so the checker names only the read. The
//! witness follows the keys that the sum came from. Unless stale replies account for all of the
//! error, it adds the increments at which the sum first diverged.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use hubcast::json::Json;

use super::{Items, Witness, outcome};
use crate::explain::causes::replay::find_operation;
use crate::explain::causes::timeline::{Exchanges, Focus, Key, key_of};
use crate::recording::reader::{Completion, Message, Operation, Party, Recorded, content};
use crate::support::words::{duration, join};
use crate::workloads::{Contradiction, Problems};

/// The maximum number of nodes whose sums are listed.
const MAX_NODES: usize = 6;

/// For each wrong read, show the last message from at most this many peers.
const MAX_PEERS: usize = 2;

pub struct Increments<'a> {
    run: &'a Recorded<'a>,
    /// The increments, by start time.
    adds: Vec<&'a Operation<'a>>,
    /// The wrong final reads, each with its node, in the checker's order.
    wrong: Vec<(usize, Contradiction)>,
}

fn delta(add: &Operation<'_>) -> i64 {
    add.request.get("delta").and_then(Json::as_int).unwrap_or(0)
}

fn sum(read: &Operation<'_>) -> Option<i64> {
    read.answer.get("value")?.as_int()
}

/// The number that a service call stores, or that its reply returns.
fn number_in(message: &Message<'_>) -> Option<i64> {
    let body = message.body.load();
    body.get("to").or(body.get("value"))?.as_int()
}

/// The increments that were open during each service call, by the call's index.
type Owners<'a> = BTreeMap<usize, Vec<&'a Operation<'a>>>;

/// The successful writes that may be blamed.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Suspects {
    /// Those that changed the key's number.
    Changes,
    /// Also those that stored the same number again. That is usually harmless, but loses an
    /// increment if two nodes read 5 and write 6.
    AllWrites,
}

/// Like [`Increments::find_bad_update`], for one key's `calls` in the order they were served.
fn find_bad_call<'a>(
    exchanges: &Exchanges<'a>,
    owners: &Owners<'a>,
    calls: &[usize],
    suspects: Suspects,
) -> Option<(Option<&'a Operation<'a>>, Vec<usize>)> {
    let messages = &exchanges.run.messages;
    let positions: BTreeMap<usize, usize> = calls.iter().copied().zip(0..).collect();
    // The key's number, and the call that wrote it.
    let mut stored: Option<(i64, usize)> = None;

    for (position, &call) in calls.iter().enumerate() {
        if messages[call].kind() == "read" {
            continue;
        }
        // A call can only be attributed to an increment if no other was open.
        let add = match owners.get(&call).map(Vec::as_slice) {
            Some(&[add]) if add.outcome == Completion::Ok && delta(add) != 0 => Some(add),
            _ => None,
        };

        let before = stored;
        let has_failed = exchanges.error(call).is_some();
        let is_bad = if has_failed {
            // A failure is harmless if the node tried again.
            let is_retry = |later: &usize| *later > call && positions.get(later) > Some(&position);
            let sent = add.map(|add| exchanges.sent_during(add, Duration::ZERO));
            sent.is_some_and(|sent| !sent.iter().any(is_retry))
        } else {
            let new = number_in(&messages[call]);
            let step = before.zip(new).map(|((old, _), new)| new.wrapping_sub(old));
            if step == Some(0) && suspects == Suspects::Changes {
                continue;
            }

            stored = new.map(|new| (new, call));
            match (add, step) {
                (Some(add), Some(step)) => step != delta(add),
                _ => exchanges.ledger().overwrites.contains_key(&call),
            }
        };
        if !is_bad {
            continue;
        }

        let writes = [Some(call), before.map(|(_, write)| write)];
        let mut rows: Vec<usize> = writes.into_iter().flatten().collect();
        if let Some(read) = find_last_read(messages, &calls[..position], messages[call].src) {
            // The update was based on this read.
            rows.push(read);
            rows.extend(exchanges.reply(read));
        }
        if has_failed {
            rows.extend(exchanges.reply(call));
        }

        // If several increments were open, their requests show that they overlap.
        if add.is_none() {
            let requests: BTreeSet<usize> = writes
                .iter()
                .flatten()
                .filter_map(|write| owners.get(write))
                .flatten()
                .filter_map(|add| exchanges.of_operation(add)[0])
                .collect();
            rows.extend(requests.into_iter().take(2));
        }
        return Some((add, rows));
    }
    None
}

/// The last of `calls` that is a read by `node`.
fn find_last_read(messages: &[Message<'_>], calls: &[usize], node: Party) -> Option<usize> {
    calls
        .iter()
        .copied()
        .rfind(|&call| messages[call].kind() == "read" && messages[call].src == node)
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
        }
    }

    fn acknowledged(&self) -> impl DoubleEndedIterator<Item = &'a Operation<'a>> {
        self.adds
            .iter()
            .copied()
            .filter(|add| add.outcome == Completion::Ok && delta(add) != 0)
    }

    fn reads(&self, node: usize) -> impl DoubleEndedIterator<Item = &'a Operation<'a>> {
        self.run
            .operations
            .iter()
            .filter(move |each| each.node == Some(node) && each.kind == "read")
    }

    /// The node's last read, preferring one that succeeded.
    fn last_read(&self, node: usize) -> Option<&'a Operation<'a>> {
        let succeeded = self
            .reads(node)
            .rfind(|read| read.outcome == Completion::Ok);
        succeeded.or_else(|| self.reads(node).next_back())
    }

    /// The keys that a read's sum came from. If the node replied from memory, these are all the
    /// keys that it has read.
    fn find_keys(&self, exchanges: &Exchanges<'a>, read: &Operation<'_>) -> Vec<Key> {
        let messages = &self.run.messages;
        let during = exchanges.sent_during(read, Duration::ZERO).into_iter();
        let is_read = |call: &usize| messages[*call].kind() == "read";
        let keys: BTreeSet<Key> = during
            .filter(is_read)
            .filter_map(|call| key_of(self.run, call))
            .collect();
        if !keys.is_empty() {
            return keys.into_iter().collect();
        }
        let is_own = |call: &usize| Some(messages[*call].src) == read.node.map(Party::Node);
        let calls = exchanges.ledger().calls.iter();
        calls
            .filter(|(_, calls)| calls.iter().any(|call| is_read(call) && is_own(call)))
            .map(|(key, _)| key.clone())
            .collect()
    }

    /// Finds the followed keys whose last read before the node replied was stale. Returns those
    /// messages and how far behind their values were in total.
    fn find_stale_reads(&self, exchanges: &Exchanges<'a>, focus: &Focus<'a>) -> (Vec<usize>, i64) {
        let (messages, ledger, read) =
            (&self.run.messages, exchanges.ledger(), focus.operations[0]);
        let number = |index: usize| number_in(&messages[index]).unwrap_or(0);
        let (mut rows, mut lag) = (Vec::new(), 0_i64);
        for calls in focus
            .followed
            .iter()
            .filter_map(|key| ledger.calls.get(key))
        {
            let last = calls
                .iter()
                .rev()
                .filter_map(|&call| Some((call, exchanges.reply(call)?)))
                .find(|&(call, reply)| {
                    messages[call].kind() == "read"
                        && messages[reply].delivery().is_some_and(|(node, at)| {
                            Some(node) == read.node && Some(at) < read.ended
                        })
                });
            if let Some((call, reply)) = last
                && let Some(write) = ledger.stale.get(&reply).and_then(|note| note.write)
            {
                rows.extend([write, call, reply]);
                lag = lag.saturating_add(number(write).saturating_sub(number(reply)));
            }
        }
        (rows, lag)
    }

    /// Finds the first bad update to a followed key, and the write it replaced. An update is bad if
    /// it overwrote an unseen value, changed the number by the wrong amount, or failed even though
    /// the increment was acknowledged. Returns the increment (if unambiguous) and the calls.
    fn find_bad_update(
        &self,
        exchanges: &Exchanges<'a>,
        keys: &[Key],
    ) -> Option<(Option<&'a Operation<'a>>, Vec<usize>)> {
        let ledger = exchanges.ledger();
        let mut owners = Owners::new();
        for add in &self.adds {
            for index in exchanges.sent_during(add, Duration::ZERO) {
                owners.entry(index).or_default().push(add);
            }
        }

        let find_first = |suspects| {
            keys.iter()
                .filter_map(|key| ledger.calls.get(key))
                .filter_map(|calls| find_bad_call(exchanges, &owners, calls, suspects))
                .min_by_key(|(_, rows)| rows[0])
        };
        find_first(Suspects::Changes).or_else(|| find_first(Suspects::AllWrites))
    }

    /// Finds an increment made just after the node's last correct read, preferring one that
    /// accounts for the error in the next read.
    fn find_divergence(&self, node: usize) -> Option<&'a Operation<'a>> {
        let mut adds: Vec<&Operation<'_>> = self.acknowledged().collect();
        adds.sort_by_key(|add| add.ended);
        let (mut counted, mut expected) = (0, 0);
        let (mut last_correct, mut first_wrong) = (0, None);
        for read in self.reads(node) {
            while let Some(add) = adds.get(counted).filter(|add| add.ended < Some(read.begun)) {
                (counted, expected) = (counted + 1, expected + delta(add));
            }
            match sum(read) {
                Some(sum) if sum == expected => (last_correct, first_wrong) = (counted, None),
                Some(sum) => first_wrong = first_wrong.or(Some((counted, expected.abs_diff(sum)))),
                None => {}
            }
        }
        let (end, error) = first_wrong?;
        let suspects = &adds[last_correct.min(end.saturating_sub(1))..end];
        let matching = suspects
            .iter()
            .find(|add| delta(add).unsigned_abs() == error);
        matching.or(suspects.first()).copied()
    }

    /// Adds the last messages that the node got from peers before its wrong read, with round trips.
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
                witness.focus.facts.push(format!(
                    "{}'s last reply reached {} {} after the request.",
                    self.run.name(message.src),
                    self.run.name(message.dest),
                    duration(arrived.time - messages[request].sent.time)
                ));
            }
        }
    }

    /// The witness for the increment whose number is `item`.
    fn witness_increment(&self, item: &str) -> Result<Witness<'a>, String> {
        let index = item.parse::<usize>().ok().and_then(|n| n.checked_sub(1));
        let Some(&add) = index.and_then(|index| self.adds.get(index)) else {
            return Err(format!(
                "there is no increment {item}: they are numbered 1 to {}, and a node's name \
                 stands for its last read",
                self.adds.len()
            ));
        };
        let title = format!("increment {item} ({:+})", delta(add));
        Ok(Witness::new(title, outcome(self.run, add), vec![add]))
    }

    /// Adds the messages and increments that best explain the node's wrong read.
    fn add_cause(&self, witness: &mut Witness<'a>, node: usize, exchanges: &Exchanges<'a>) {
        let focus = &mut witness.focus;
        let Some(&read) = focus.operations.first() else {
            return;
        };
        focus.followed = self.find_keys(exchanges, read);

        // Stale replies are the cause only if they account for the whole error.
        let (stale, lag) = self.find_stale_reads(exchanges, focus);
        let expected: i64 = self.acknowledged().map(delta).sum();
        let is_explained =
            lag != 0 && sum(read).and_then(|sum| sum.checked_add(lag)) == Some(expected);

        if is_explained {
            focus.messages = stale;
        } else if let Some((add, rows)) = self.find_bad_update(exchanges, &focus.followed) {
            focus.messages = rows;
            witness.add_context(add);
        } else {
            focus.messages = stale;
            self.add_last_deliveries(witness, exchanges);
            if let Some(add) = self.find_divergence(node) {
                witness.add_context(Some(add));
                witness.focus.values.push(delta(add).to_string());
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
            join(values, ", ") + more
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
        self.wrong
            .iter()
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
            return self.witness_increment(item);
        };

        let title = format!("{item}'s last read");
        let Some((_, found)) = self.wrong.iter().find(|(other, _)| *other == node) else {
            let read = self
                .last_read(node)
                .ok_or_else(|| format!("no client read from {item}"))?;
            let summary = match sum(read) {
                Some(sum) => format!("{item} returned {sum}"),
                None => outcome(self.run, read),
            };
            return Ok(Witness::new(title, summary, vec![read]));
        };

        let mut witness = Witness::from_contradiction(self.run, title, found);
        witness.focus.facts = self.describe_sums(node);
        self.add_cause(&mut witness, node, exchanges);
        Ok(witness)
    }
}
