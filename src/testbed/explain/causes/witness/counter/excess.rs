//! Finds where a counter's sum first became too high.
//!
//! However a node batches its writes, no sum can exceed its *ceiling*: all positive increments that
//! have begun so far, acknowledged or not.

use std::collections::BTreeMap;

use super::{
    BadUpdate, Increments, Witness, delta, find_last_read, find_sole_owner, is_lookup, number_in,
    sum,
};
use crate::explain::causes::timeline::{Exchanges, Focus, Key};
use crate::recording::reader::Operation;
use crate::support::words::seconds;
use crate::workloads::Mark;

/// A successful `write` or `cas` of a number to one of a group of keys.
#[derive(Clone, Copy)]
pub(super) struct Write<'e> {
    call: usize,
    key: &'e Key,
    /// The call that stored the key's previous number.
    previous: Option<usize>,
    /// What the group's numbers then added up to.
    total: i128,
    /// When the newest write so far was sent, which is this one unless another overtook it.
    at: Mark,
}

/// The writes to a group of `keys` that were served before `end`, in that order.
fn list_writes<'e>(exchanges: &Exchanges<'_>, keys: &[&'e Key], end: Mark) -> Vec<Write<'e>> {
    let messages = &exchanges.run.messages;
    let mut served = BTreeMap::new();
    for &key in keys {
        for &call in &exchanges.ledger().calls[key] {
            if let Some(reply) = exchanges.reply(call).filter(|it| messages[*it].sent < end)
                && exchanges.error(call).is_none()
                && !is_lookup(exchanges, call)
                && let Some(number) = number_in(&messages[call])
            {
                served.insert(reply, (key, call, i128::from(number)));
            }
        }
    }

    let mut writes = Vec::new();
    let mut stored = BTreeMap::new();
    let (mut total, mut at) = (0, Mark::default());
    for (key, call, number) in served.into_values() {
        let (previous, old) = stored.insert(key, (call, number)).unzip();
        total += number - old.unwrap_or(0);
        at = at.max(messages[call].sent);
        writes.push(Write {
            call,
            key,
            previous,
            total,
            at,
        });
    }
    writes
}

impl<'a> Increments<'a> {
    /// Returns a function that gives the ceiling at any point of the run.
    fn ceiling(&self) -> impl Fn(Mark) -> i128 {
        let mut sums = vec![0];
        for (count, add) in self.adds.iter().enumerate() {
            sums.push(sums[count] + i128::from(delta(add).max(0)));
        }
        move |at| sums[self.adds.partition_point(|add| add.begun < at)]
    }

    /// The node's first read that returned more than the ceiling.
    pub(super) fn find_excessive_read(&self, node: usize) -> Option<&'a Operation<'a>> {
        let ceiling = self.ceiling();
        self.reads(node)
            .find(|read| sum(read).map(i128::from) > read.ended.map(&ceiling))
    }

    /// The first write that took the stored sum behind `read` above the ceiling.
    pub(super) fn find_excess<'e>(
        &self,
        exchanges: &'e Exchanges<'a>,
        focus: &Focus<'_>,
        read: &Operation<'_>,
    ) -> Option<Write<'e>> {
        let (returned, end) = (i128::from(sum(read)?), read.ended?);
        let ceiling = self.ceiling();
        let find_first =
            |writes: &Vec<Write<'e>>| writes.iter().copied().find(|it| it.total > ceiling(it.at));

        let all = Vec::from_iter(exchanges.ledger().calls.keys());
        let mut followed = all.clone();
        followed.retain(|key| focus.followed.is_empty() || focus.followed.contains(key));
        let singles = Vec::from_iter(
            followed
                .chunks(1)
                .map(|key| list_writes(exchanges, key, end)),
        );
        let groups = [followed, all].map(|keys| list_writes(exchanges, &keys, end));

        // The sum is stored in the key, or the group of keys, that holds what the read returned.
        let holds_sum =
            |writes: &&Vec<Write<'_>>| writes.last().is_some_and(|it| it.total == returned);
        let holders = singles.iter().filter(holds_sum);
        if let Some(first) = holders.filter_map(find_first).min_by_key(|it| it.call) {
            return Some(first);
        }
        if let Some(writes) = groups.iter().find(holds_sum) {
            return find_first(writes);
        }

        // The read may lag behind a sum that keeps growing, so try each key. But one of several may
        // count decrements, and a number above the read's may be a time or an ID.
        if singles.len() > 1 && !focus.is_too_high {
            return None;
        }

        // A key that was too high before the first increment counts something else.
        let first_add = self.adds.iter().find(|add| delta(add) != 0)?;
        singles
            .iter()
            .filter_map(find_first)
            .filter(|it| it.total <= returned && it.at > first_add.begun)
            .min_by_key(|it| it.call)
    }

    /// Adds a `write` above the ceiling to the witness, with what led up to it.
    pub(super) fn show_excess(
        &self,
        witness: &mut Witness<'a>,
        exchanges: &Exchanges<'a>,
        write: &Write<'_>,
    ) {
        let message = &self.run.messages[write.call];
        let owners = self.find_owners(exchanges);
        let update = BadUpdate {
            call: write.call,
            add: find_sole_owner(&owners, write.call),
            previous_write: write.previous,
            last_read: find_last_read(exchanges, &exchanges.ledger().calls[write.key], message),
        };
        witness.add_context(update.add);
        witness.focus.messages = update.evidence(exchanges, &owners);
        witness.focus.is_too_high = true;

        let what = if number_in(message).map(i128::from) == Some(write.total) {
            format!("key {}", write.key)
        } else {
            format!("the total of key {} and others", write.key)
        };
        let fact = format!(
            "{}'s {} at {} took {what} to {}, but all positive increments begun by then add up \
             to {}.",
            self.run.name(message.src),
            message.kind(),
            seconds(message.sent.time),
            write.total,
            self.ceiling()(write.at)
        );
        witness.focus.facts.insert(0, fact);
    }
}
