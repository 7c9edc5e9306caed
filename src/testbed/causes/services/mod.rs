//! What the nodes asked Maelstrom's key-value services, and which changes they lost there.
//!
//! The protocol of these services is known. So an explanation can say more about them than about the messages
//! between nodes. It knows which value a node has read, which newer one there was, and whose change it
//! wrote over.

mod explain;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use hubcast::json::Json;

use crate::recording::reader::{Message, Operation, Outcome, Party, Recorded};
use crate::workloads::Mark;
use crate::world::services::{self, NAMES};
pub use explain::spell_difference;

/// The number of a node's last requests among which the read is searched that led to a write.
const MAX_OPEN: usize = 100;

/// How long after a refusal a node may try the same again.
const RETRY: Duration = Duration::from_secs(5);

/// A node that sends nothing for this time after an answer has done nothing with it.
const REACTION: Duration = Duration::from_millis(50);

/// A request of a node to a key-value service, with its answer.
#[derive(Debug)]
pub struct Call<'a> {
    pub node: usize,
    /// The index of the service in [`NAMES`].
    pub service: usize,
    /// The key as JSON.
    pub key: String,
    /// When the service carried it out.
    pub done: Mark,
    pub sent: Mark,
    /// When the answer reached the node; `None` if it was dropped.
    pub answered: Option<Mark>,
    pub result: CallResult<'a>,
    /// The node's last request before this one that had shown it a value of the key, or had set one:
    /// its index in [`Calls::all`]. For a write whose read is known, it is that read.
    pub basis: Option<usize>,
    /// The number of changes of the key that the node knew after this request.
    known: usize,
    /// Whether this `write` may have changed nothing: `seq-kv` can carry it out on an old state in which
    /// the key already had the value.
    pub may_be_no_op: bool,
}

/// What a request to a service has led to.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum CallResult<'a> {
    /// A read has shown this value; `None` if the key did not exist.
    Shown(Option<&'a Json<'a>>),
    /// A `write` has stored this value.
    Written(&'a Json<'a>),
    /// A `cas` has replaced the first value by the second one.
    Replaced(&'a Json<'a>, &'a Json<'a>),
    /// The service has refused to do that.
    Refused(&'a Json<'a>, &'a Json<'a>),
}

/// A change of a key that was lost because of a later one.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Overwrite {
    /// The lost change. This and the next number are indices in [`Calls::all`].
    pub lost: usize,
    /// The later change.
    pub write: usize,
}

/// How often a number stands in a value, also in the names of members.
pub fn count(value: Option<&Json<'_>>, number: i64) -> usize {
    match value {
        Some(Json::Int(own)) => usize::from(*own == number),
        Some(Json::String(text)) => usize::from(text.parse() == Ok(number)),
        Some(Json::Array(elements)) => elements.iter().map(|each| count(Some(each), number)).sum(),
        Some(Json::Object(members)) => members
            .iter()
            .map(|(_, value)| count(Some(value), number))
            .sum(),
        _ => 0,
    }
}

/// All requests to the key-value services.
#[derive(Debug)]
pub struct Calls<'a> {
    pub run: &'a Recorded<'a>,
    /// The requests, in the order in which the services carried them out.
    pub all: Vec<Call<'a>>,
    /// For each service and key, the changes in this order: indices in `all`.
    changes: BTreeMap<(usize, String), Vec<usize>>,
    /// For each node its requests in this order.
    of_nodes: Vec<Vec<usize>>,
    /// For each change that a node has replaced without having seen it, the first such `write`.
    overwrites: BTreeMap<usize, usize>,
}

/// What a change has added to a number or to a list; `None` if it cannot be seen.
fn addition(from: &Json<'_>, to: &Json<'_>) -> Option<String> {
    match (from, to) {
        (Json::Array(from), Json::Array(to)) => {
            let new: Vec<String> = to.get(from.len()..)?.iter().map(Json::to_string).collect();
            Some(new.join(","))
        }
        _ => Some((to.as_int()? - from.as_int()?).to_string()),
    }
}

/// Whether two values, which may be missing, are equal for a service.
fn are_same(one: Option<&Json<'_>>, other: Option<&Json<'_>>) -> bool {
    match (one, other) {
        (Some(one), Some(other)) => services::are_equal(one, other),
        (one, other) => one.is_none() && other.is_none(),
    }
}

impl<'a> Call<'a> {
    /// Joins a request with its answer. `None` if it is no request to a key-value service, or if the
    /// service has not answered in the way that such a service does.
    fn new(request: &'a Message<'a>, answer: &'a Message<'a>) -> Option<Call<'a>> {
        let (Party::Node(node), Party::Service(service)) = (request.src, request.dest) else {
            return None;
        };
        let body = &request.body;
        let kind = body.get("type")?.as_str()?;
        let code = answer.body.get("code").and_then(Json::as_int);
        let change = || Some((body.get("from")?, body.get("to")?));
        let result = match (kind, answer.body.get("type")?.as_str()?) {
            ("read", "read_ok") => CallResult::Shown(Some(answer.body.get("value")?)),
            ("read", "error") if code == Some(20) => CallResult::Shown(None),
            ("write", "write_ok") => CallResult::Written(body.get("value")?),
            ("cas", "cas_ok") => CallResult::Replaced(change()?.0, change()?.1),
            ("cas", "error") => CallResult::Refused(change()?.0, change()?.1),
            _ => return None,
        };
        Some(Call {
            node,
            service,
            key: body.get("key")?.to_string(),
            done: request.arrived?,
            sent: request.sent,
            answered: answer.arrived,
            result,
            basis: None,
            known: 0,
            may_be_no_op: false,
        })
    }

    /// The key in words: `"sum"`, or `key 7`.
    pub fn key_in_words(&self) -> String {
        services::key_in_words(&self.key)
    }

    /// The value that the key has after this request, if the request has changed it.
    pub fn new_value(&self) -> Option<&'a Json<'a>> {
        match self.result {
            CallResult::Written(value) | CallResult::Replaced(_, value) => Some(value),
            CallResult::Shown(_) | CallResult::Refused(..) => None,
        }
    }
}

impl<'a> Calls<'a> {
    /// Finds all requests to key-value services.
    pub fn new(run: &'a Recorded<'a>) -> Calls<'a> {
        let requests = run.messages.iter();
        let requests = requests.filter(|each| matches!(each.dest, Party::Service(_)));
        let calls = requests.filter_map(|each| Call::new(each, run.find_answer(each)?));
        let mut all: Vec<Call<'_>> = calls.collect();
        all.sort_by_key(|call| call.done);
        let mut calls = Calls {
            run,
            all,
            changes: BTreeMap::new(),
            of_nodes: vec![Vec::new(); run.nodes.len()],
            overwrites: BTreeMap::new(),
        };
        for (index, call) in calls.all.iter().enumerate() {
            calls.of_nodes[call.node].push(index);
        }
        let reads = calls.relate_writes();
        calls.find_overwrites(&reads);
        calls.forget_unread_keys();
        calls
    }

    /// Finds the reads from which nodes have computed what they wrote within one operation. A node may
    /// have several requests of clients open at the same time, so it need not be the last one.
    fn relate_writes(&self) -> BTreeMap<usize, usize> {
        let mut reads = BTreeMap::new();
        for operation in &self.run.operations {
            let own: Vec<(usize, &Call<'_>)> = self.of_operation(operation).collect();
            for (place, (write, call)) in own.iter().enumerate() {
                let earlier = own[..place].iter().rev().take(MAX_OPEN);
                let earlier = earlier.filter(|(_, read)| {
                    let is_read = matches!(read.result, CallResult::Shown(_));
                    let is_same = (read.service, &read.key) == (call.service, &call.key);
                    is_read && is_same && read.answered.is_some_and(|at| at < call.sent)
                });
                let last = earlier.max_by_key(|(_, read)| read.answered);
                if let (CallResult::Written(_), Some((read, _))) = (call.result, last) {
                    reads.insert(*write, *read);
                }
            }
        }
        reads
    }

    /// Follows the changes of all keys, and what each node has seen of them. `reads` has the reads of
    /// some writes.
    fn find_overwrites(&mut self, reads: &BTreeMap<usize, usize>) {
        // For each node, service and key: the number of changes that the node knows, and the request
        // that told it so.
        let mut seen: BTreeMap<(usize, usize, String), (usize, usize)> = BTreeMap::new();
        for index in 0..self.all.len() {
            let key = self.all[index].key.clone();
            let place = (self.all[index].node, self.all[index].service, key.clone());
            let before = match reads.get(&index) {
                Some(read) => Some((self.all[*read].known, *read)),
                None => seen.get(&place).copied(),
            };
            self.all[index].basis = before.map(|(_, basis)| basis);
            let call = &self.all[index];
            let changes = self.changes.entry((call.service, key)).or_default();
            let mut may_be_no_op = false;
            let known = match call.result {
                // The service may have answered from an old state. If several are equal, this is the
                // newest one that it can have been.
                CallResult::Shown(shown) => {
                    let is_shown = |change: &usize| are_same(self.all[*change].new_value(), shown);
                    let newest = changes.iter().rposition(is_shown);
                    let newest = newest.filter(|_| shown.is_some());
                    newest.map_or(0, |newest| newest + 1)
                }
                CallResult::Refused(..) => continue,
                CallResult::Written(value) => {
                    let known = before.map_or(0, |(known, _)| known);
                    let has_value =
                        |change: &usize| are_same(self.all[*change].new_value(), Some(value));
                    may_be_no_op = NAMES[call.service] == "seq-kv"
                        && !changes.last().is_some_and(has_value)
                        && changes[known.saturating_sub(1)..].iter().any(has_value);
                    let newer = changes[known..].iter().copied();
                    // Two nodes may write the same. But if both have read 5 and added 1, a 6 is lost.
                    let is_lost = |change: &usize| {
                        let change = &self.all[*change];
                        let is_other =
                            change.node != call.node && !are_same(change.new_value(), Some(value));
                        is_other || reads.contains_key(&index)
                    };
                    for lost in newer.filter(is_lost) {
                        self.overwrites.entry(lost).or_insert(index);
                    }
                    changes.len() + 1
                }
                CallResult::Replaced(..) => changes.len() + 1,
            };
            if call.new_value().is_some() {
                changes.push(index);
            }
            self.all[index].known = known;
            self.all[index].may_be_no_op = may_be_no_op;
            seen.insert(place, (known, index));
        }
    }

    /// Removes the overwrites of keys that no node ever reads. They matter to nobody.
    fn forget_unread_keys(&mut self) {
        let reads = self.all.iter();
        let reads = reads.filter(|call| !matches!(call.result, CallResult::Written(_)));
        let read: BTreeSet<(usize, &str)> = reads
            .map(|call| (call.service, call.key.as_str()))
            .collect();
        self.overwrites.retain(|_, write| {
            let call = &self.all[*write];
            read.contains(&(call.service, call.key.as_str()))
        });
    }

    /// The requests of a node that the services carried out in this time, each with its index.
    fn of_node(
        &self,
        node: usize,
        [from, to]: [Mark; 2],
    ) -> impl Iterator<Item = (usize, &Call<'a>)> {
        let calls = &self.of_nodes[node];
        let first = calls.partition_point(|call| self.all[*call].done < from);
        let calls = calls[first..].iter().map(|call| (*call, &self.all[*call]));
        calls.take_while(move |(_, call)| call.done <= to)
    }

    /// The requests of the operation's node during the operation. Some can belong to other operations.
    pub fn of_operation(
        &self,
        operation: &Operation<'_>,
    ) -> impl Iterator<Item = (usize, &Call<'a>)> {
        let times = operation.node.zip(operation.ended);
        let calls = times.map(|(node, ended)| self.of_node(node, [operation.begun, ended]));
        calls.into_iter().flatten()
    }

    /// The change during this operation that added a number to the value of a key, whichever node made
    /// it.
    pub fn find_storage(&self, operation: &Operation<'_>, number: i64) -> Option<&Call<'a>> {
        let ended = operation.ended?;
        let begin = self.all.partition_point(|call| call.done < operation.begun);
        let later = self.all[begin..].iter();
        let mut during = later.take_while(|call| call.done <= ended);
        during.find(|call| {
            let before = self.last_change(call).and_then(Call::new_value);
            count(call.new_value(), number) > count(before, number)
        })
    }

    /// The first later change that has removed the number which an operation had stored.
    pub fn find_removal(&self, operation: &Operation<'_>, number: i64) -> Option<Overwrite> {
        let stored = self.find_storage(operation, number)?;
        let changes = &self.changes[&(stored.service, stored.key.clone())];
        let count_after = |change: usize| count(self.all[change].new_value(), number);
        let later = changes[self.changes_before(stored).len()..].windows(2);
        let mut removals = later.filter(|pair| count_after(pair[1]) < count_after(pair[0]));
        let [lost, write] = *removals.next()? else {
            return None;
        };
        Some(Overwrite { lost, write })
    }

    /// The last `cas` of an operation that was refused, if its node did not try the same again: neither
    /// during the operation nor later.
    pub fn find_refusal(&self, operation: &Operation<'_>) -> Option<&Call<'a>> {
        let own = self.of_operation(operation).map(|(_, call)| call);
        let refused = own.filter(|call| matches!(call.result, CallResult::Refused(..)));
        let refused = refused.last()?;
        let CallResult::Refused(from, to) = refused.result else {
            return None;
        };
        let wanted = addition(from, to);
        let until = Mark {
            index: u64::MAX,
            time: refused.done.time + RETRY,
        };
        let mut later = self.of_node(refused.node, [refused.done, until]);
        let is_retry = |call: &Call<'_>| {
            let change = match call.result {
                CallResult::Replaced(from, to) => addition(from, to),
                CallResult::Written(_) => None,
                CallResult::Shown(_) | CallResult::Refused(..) => return false,
            };
            // If it cannot be seen what a change has added, it may be the same. During the operation any
            // change may be for it.
            let is_during = Some(call.done) < operation.ended;
            call.key == refused.key && (is_during || change.is_none() || change == wanted)
        };
        (!later.any(|(_, call)| is_retry(call))).then_some(refused)
    }

    /// The error of a service after which a node did nothing more for an operation, so that its client
    /// waited in vain.
    pub fn find_ignored_error(&self, operation: &Operation<'_>) -> Option<&Call<'a>> {
        if operation.outcome != Outcome::Unknown {
            return None;
        }
        // Requests to a service belong to the operation if no other one came before them.
        let (node, operations) = (operation.node?, &self.run.operations);
        let later = operations.partition_point(|other| other.begun <= operation.begun);
        let mut later = operations[later..].iter();
        let next = later.find(|other| other.node == Some(node));
        let until = next.map(|next| next.begun).or(operation.ended)?;
        let (_, last) = self.of_node(node, [operation.begun, until]).last()?;
        let is_error = matches!(
            last.result,
            CallResult::Shown(None) | CallResult::Refused(..)
        );
        let answered = last.answered.filter(|_| is_error)?;
        let after = self.run.messages_after(answered).iter();
        let mut soon = after.take_while(|message| message.sent.time < answered.time + REACTION);
        let has_reacted = soon.any(|message| message.src == Party::Node(node));
        (!has_reacted).then_some(last)
    }

    /// The loss to which this request belongs: of its own change, or of one that it has replaced, or that
    /// is missing in the value that it shows.
    pub fn find_overwrite(&self, request: usize) -> Option<Overwrite> {
        if let Some(write) = self.overwrites.get(&request) {
            let (lost, write) = (request, *write);
            return Some(Overwrite { lost, write });
        }
        let write = match self.all[request].result {
            CallResult::Written(_) => request,
            CallResult::Shown(Some(_)) => *self.changes_before(&self.all[request]).last()?,
            _ => return None,
        };
        let mut overwrites = self.overwrites.iter().rev();
        let (lost, _) = overwrites.find(|(_, by)| **by == write)?;
        Some(Overwrite { lost: *lost, write })
    }

    /// The value of the key that the node knew before this request; `None` if it knew none.
    pub fn known_value(&self, call: &Call<'a>) -> Option<&'a Json<'a>> {
        if let CallResult::Replaced(from, _) = call.result {
            return Some(from);
        }
        let basis = &self.all[call.basis?];
        match basis.result {
            CallResult::Shown(shown) => shown,
            _ => basis.new_value(),
        }
    }

    /// The changes of the same key before this request.
    fn changes_before(&self, call: &Call<'_>) -> &[usize] {
        let changes = self.changes.get(&(call.service, call.key.clone()));
        let changes = changes.map_or(&[][..], Vec::as_slice);
        &changes[..changes.partition_point(|change| self.all[*change].done < call.done)]
    }

    fn last_change(&self, call: &Call<'_>) -> Option<&Call<'a>> {
        let last = self.changes_before(call).last();
        last.map(|last| &self.all[*last])
    }

    /// The change that was the newest one if this read shows an older value.
    pub fn missed_change(&self, read: &Call<'_>) -> Option<&Call<'a>> {
        let CallResult::Shown(shown) = read.result else {
            return None;
        };
        let changes = self.changes_before(read).iter().rev();
        let mut changes = changes.map(|change| &self.all[*change]);
        let last = changes.next()?;
        // If the last changes may have changed nothing, the value before them is not old either.
        let certain = match last.may_be_no_op {
            true => changes.find(|change| !change.may_be_no_op),
            false => None,
        };
        let mut newest = [Some(last), certain].into_iter().flatten();
        let is_newest = newest.any(|change| are_same(change.new_value(), shown));
        (!is_newest).then_some(last)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::causes::tests::sample::Sample;

    const READ: &str = r#""type":"read","key":"sum""#;
    const FIVE: &str = r#""type":"read_ok","value":5"#;
    const WRITTEN: &str = r#""type":"write_ok""#;

    #[test]
    fn a_write_from_an_old_value_overwrites_the_changes_that_its_node_has_not_seen() {
        let mut sample = Sample::new(&["n0", "n1"]);
        let write = |value| format!(r#""type":"write","key":"sum","value":{value}"#);
        sample.ask(1, "n0", "seq-kv", &write(5), WRITTEN);
        sample.ask(2, "n0", "seq-kv", READ, FIVE);
        sample.ask(3, "n1", "seq-kv", READ, FIVE);
        sample.ask(4, "n0", "seq-kv", &write(7), WRITTEN);
        sample.ask(5, "n1", "seq-kv", &write(6), WRITTEN);
        sample.read(|run| {
            let calls = Calls::new(run);
            let overwrite = Overwrite { lost: 3, write: 4 };
            assert_eq!(calls.overwrites, BTreeMap::from([(3, 4)]));
            assert_eq!(calls.find_overwrite(4), Some(overwrite));
            assert_eq!(calls.all[4].basis, Some(2));
        });
    }

    #[test]
    fn a_read_of_an_old_value_has_missed_the_newest_change() {
        let mut sample = Sample::new(&["n0", "n1"]);
        let write = r#""type":"write","key":"sum","value":7"#;
        sample.ask(10, "n0", "seq-kv", write, WRITTEN);
        sample.ask(30, "n1", "seq-kv", READ, FIVE);
        sample.ask(40, "n0", "seq-kv", READ, r#""type":"read_ok","value":7"#);
        sample.read(|run| {
            let calls = Calls::new(run);
            let missed = calls.missed_change(&calls.all[1]).expect("an old value");
            assert_eq!(missed.new_value(), Some(&Json::Int(7)));
            assert!(calls.missed_change(&calls.all[2]).is_none());
        });
    }

    #[test]
    fn a_write_that_seq_kv_may_have_carried_out_on_an_old_state_is_no_newer_value() {
        let mut sample = Sample::new(&["n0", "n1", "n2"]);
        for (at, node, value) in [(10, "n0", 1), (20, "n1", 5), (30, "n2", 1)] {
            let write = format!(r#""type":"write","key":"sum","value":{value}"#);
            sample.ask(at, node, "seq-kv", &write, WRITTEN);
        }
        sample.ask(40, "n0", "seq-kv", READ, FIVE);
        sample.read(|run| {
            let calls = Calls::new(run);
            let read = &calls.all[3];
            assert!(calls.missed_change(read).is_none());
        });
    }

    #[test]
    fn an_object_with_its_members_in_another_order_is_no_old_value() {
        let mut sample = Sample::new(&["n0", "n1"]);
        let write = r#""type":"write","key":"root","value":{"9":"b","10":["a"]}"#;
        let shown = r#""type":"read_ok","value":{"10":["a"],"9":"b"}"#;
        sample.ask(10, "n0", "lin-kv", write, WRITTEN);
        sample.ask(30, "n1", "lin-kv", r#""type":"read","key":"root""#, shown);
        sample.read(|run| {
            let calls = Calls::new(run);
            assert!(calls.missed_change(&calls.all[1]).is_none());
        });
    }
}
