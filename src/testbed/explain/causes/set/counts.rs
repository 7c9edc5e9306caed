//! Totals across a run's values, which show whether one loss is the exception or the rule.

use std::collections::{BTreeMap, BTreeSet};

use super::{Spread, Values};
use crate::recording::reader::Message;
use crate::workloads::Mark;

/// How a message brought a value to a node.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Receipt {
    /// In a field that is known to carry values.
    Carried,
    /// Only in a field that [mentions](crate::explain::causes::fields::Carriers::mentions) values,
    /// which the node may ignore.
    Mentioned,
}

/// How many values a node received before its final read, and how many of them that read returned.
#[derive(Clone, Copy, Default)]
pub(super) struct Tally {
    received: usize,
    returned: usize,
}

/// A tally for each node and each way of receiving values.
pub(super) type Tallies = BTreeMap<(usize, Receipt), Tally>;

impl Values<'_> {
    /// Whether all values that the nodes returned arrived in recognised messages.
    pub(super) fn are_recognised(&self) -> bool {
        !self.carriers.kinds.is_empty() && self.carriers.hidden.is_empty()
    }

    /// The same for all values but 0, which Go's `omitempty` leaves out of messages.
    pub(super) fn are_recognised_except_zero(&self) -> bool {
        !self.carriers.kinds.is_empty() && self.carriers.hidden.iter().all(|it| *it == 0)
    }

    /// How many value-carrying messages were dropped, or `None` if any was retransmitted.
    pub(super) fn count_never_retried(&self) -> Option<usize> {
        *self.never_retried.get_or_init(|| {
            let mut dropped = BTreeSet::new();
            for item in 0..self.items.len() {
                let mut dropped_links = Vec::new();
                for index in &self.carriers.mentions.get(item) {
                    let Message { src, dest, .. } = &self.run.messages[*index];
                    let is_retry = dropped_links.contains(&(src, dest));
                    if is_retry {
                        return None;
                    }
                    if self.run.messages[*index].dropped().is_some() {
                        dropped_links.push((src, dest));
                        dropped.insert(*index);
                    }
                }
            }
            Some(dropped.len())
        })
    }

    /// Says how many of the values that a node received in this way are in its final read: " Its
    /// final read has 0 of the 2 values it received only this way."
    pub(super) fn describe_returned(&self, node: usize, receipt: Receipt) -> String {
        let tallies = self.tallies.get_or_init(|| self.count_returned());
        let tally = tallies.get(&(node, receipt)).copied().unwrap_or_default();
        let Tally { received, returned } = tally;
        // The count adds nothing if no value is missing, or there is only one. It may also be partial.
        if returned == received || received == 1 || !self.are_recognised() {
            return String::new();
        }

        let last = self.name_last_reads(&[node]);
        let how = match receipt {
            Receipt::Carried => "",
            Receipt::Mentioned => " only this way",
        };
        format!(" Its {last} read has {returned} of the {received} values it received{how}.")
    }

    fn count_returned(&self) -> Tallies {
        let mut tallies = Tallies::new();
        for spread in self.spreads() {
            for (&node, read) in &spread.last_reads {
                if let Some((at, receipt)) = spread.find_receipt(node)
                    && at < read.begun
                {
                    let tally = tallies.entry((node, receipt)).or_default();
                    tally.received += 1;
                    tally.returned += usize::from(read.shown.contains(spread.item.number));
                }
            }
        }
        tallies
    }
}

impl Spread<'_> {
    /// Whether the testbed can see this value in every message that carries it.
    pub(super) fn is_path_known(&self) -> bool {
        let is_hidden = self.values.carriers.hidden.contains(&self.item.number);
        self.values.are_recognised_except_zero() && !is_hidden
    }

    /// When and how a message brought the value to `node`. Returns `None` if no message did, or if
    /// a client was first.
    fn find_receipt(&self, node: usize) -> Option<(Mark, Receipt)> {
        if let Some(arrival) = self.arrivals.get(&node) {
            return arrival.message.map(|_| (arrival.at, Receipt::Carried));
        }
        let (at, _) = self.find_mention(node, Mark::default())?;
        Some((at, Receipt::Mentioned))
    }
}
