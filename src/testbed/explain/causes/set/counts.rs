//! Totals across a run's values, which show whether one loss is the exception or the rule.

use std::collections::BTreeSet;

use super::Values;
use crate::recording::reader::Message;
use crate::workloads::Mark;

impl Values<'_> {
    /// Whether messages of this type carry values.
    pub(super) fn has_values(&self, message: &Message<'_>) -> bool {
        self.carriers.kinds.contains(message.kind())
    }

    /// Whether all values that the nodes returned arrived in recognised messages.
    pub(super) fn are_recognised(&self) -> bool {
        !self.carriers.kinds.is_empty() && self.carriers.unexplained == 0
    }

    /// How many value-carrying messages were dropped, or `None` if any was retransmitted.
    pub(super) fn count_never_retried(&self) -> Option<usize> {
        *self.never_retried.get_or_init(|| {
            let mut all = BTreeSet::new();
            for item in 0..self.items.len() {
                let mut dropped_links = Vec::new();
                for index in &self.carriers.mentions.get(item) {
                    let Message { src, dest, .. } = &self.run.messages[*index];
                    if dropped_links.contains(&(src, dest)) {
                        return None;
                    }
                    if self.run.messages[*index].dropped.is_some() {
                        dropped_links.push((src, dest));
                        all.insert(*index);
                    }
                }
            }
            Some(all.len())
        })
    }

    /// Says how many of the values that a node received are in its final read; empty if all are. If
    /// `are_mentions` is set, counts values that were only mentioned instead.
    pub(super) fn describe_returned(&self, node: usize, are_mentions: bool) -> String {
        let counts = self.returned.get_or_init(|| {
            let mut counts = vec![[(0, 0); 2]; self.run.nodes.len()];
            for spread in self.spreads() {
                for (node, read) in &spread.last_reads {
                    let received = match spread.arrivals.get(node) {
                        Some((_, None)) => continue,
                        Some((at, _)) => Some((*at, 0)),
                        None => {
                            let mention = spread.find_mention(*node, Mark::default());
                            mention.map(|(at, _)| (at, 1))
                        }
                    };
                    if let Some((_, kind)) = received.filter(|(at, _)| *at < read.begun) {
                        let (shown, all) = &mut counts[*node][kind];
                        *shown += usize::from(read.shown.contains(spread.item.number));
                        *all += 1;
                    }
                }
            }
            counts
        });
        let how = if are_mentions { " only this way" } else { "" };
        match counts[node][usize::from(are_mentions)] {
            (returned, all) if returned == all || all == 1 => String::new(),
            (returned, all) => {
                let last = self.name_last_reads(&[node]);
                format!(" Its {last} read has {returned} of the {all} values it received{how}.")
            }
        }
    }
}
