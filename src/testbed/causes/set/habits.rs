//! What the nodes of a run do with all values. It shows whether the loss of one value is an exception
//! or the rule.

use std::cell::OnceCell;
use std::collections::BTreeSet;

use hubcast::interval_set::IntervalSet;

use super::Values;
use crate::recording::reader::{Message, Outcome};
use crate::workloads::Mark;

/// How many reads are compared with the messages before them, at most.
const MAX_READS: usize = 60;

/// The number of cases after which a habit counts as proven.
const PROOFS: usize = 3;

/// The habits of the nodes. Each one is found when an explanation needs it for the first time.
#[derive(Debug, Default)]
pub(super) struct Habits {
    lost: OnceCell<Option<usize>>,
    replace_values: OnceCell<bool>,
    shown: OnceCell<Vec<[Shown; 2]>>,
}

/// How many of some values the last read of a node shows, and how many there are.
pub(super) type Shown = (usize, usize);

impl Values<'_> {
    /// Whether messages of this type carry values.
    pub(super) fn has_values(&self, message: &Message<'_>) -> bool {
        let mut fields = self.carriers.fields.iter();
        fields.any(|field| field.split('.').next() == Some(message.kind()))
    }

    /// Whether all values that the nodes show have come in messages that are recognised.
    pub(super) fn are_recognised(&self) -> bool {
        !self.carriers.fields.is_empty() && self.carriers.unexplained == 0
    }

    /// Whether a node answered no request that a client sent after this moment, although there was one.
    pub(super) fn is_silent_after(&self, node: usize, at: Mark) -> bool {
        let later = self.run.operations.iter().rev();
        let later = later.take_while(|each| each.begun > at);
        let mut own = later.filter(|each| each.node == Some(node)).peekable();
        own.peek().is_some() && own.all(|each| each.outcome == Outcome::Unknown)
    }

    /// How many messages with values were lost, if no node ever sent such a value again. `None` if one
    /// did.
    pub(super) fn count_lost_for_good(&self) -> Option<usize> {
        *self.habits.lost.get_or_init(|| {
            let mut all = BTreeSet::new();
            for item in 0..self.items.len() {
                let mut lost = Vec::new();
                for index in &self.carriers.mentions.get(item) {
                    let Message { src, dest, .. } = &self.run.messages[*index];
                    if lost.contains(&(src, dest)) {
                        return None;
                    }
                    if self.run.messages[*index].dropped.is_some() {
                        lost.push((src, dest));
                        all.insert(*index);
                    }
                }
            }
            Some(all.len())
        })
    }

    /// Whether a node shows only the values of the last message that it received, and those that its
    /// clients have sent since then.
    pub(super) fn replace_values(&self) -> bool {
        *self.habits.replace_values.get_or_init(|| {
            let step = self.reads.len() / MAX_READS + 1;
            // What the earlier reads of each node have shown.
            let mut earlier = vec![IntervalSet::new(); self.run.nodes.len()];
            let (mut replaced, mut merged) = (0, 0);
            for (index, read) in self.reads.iter().enumerate() {
                let earlier = &mut earlier[read.node];
                if index % step == 0
                    && let received = self.received(read.node).filter(|(at, _)| *at < read.begun)
                    && let Some((arrived, last)) = received.max()
                {
                    let items = self.items.iter().zip(0..);
                    let older = items.filter(|(item, index)| {
                        let mut given = item.given.iter();
                        earlier.contains(item.number)
                            && !self.carriers.of_items.contains(*index, last)
                            && !given.any(|(at, node)| *node == read.node && *at > arrived)
                    });
                    let shown = older.map(|(item, _)| read.shown.contains(item.number));
                    let shown: BTreeSet<bool> = shown.collect();
                    match shown.last() {
                        Some(true) => merged += 1,
                        Some(false) => replaced += 1,
                        None => {}
                    }
                }
                for (first, last) in read.shown.ranges() {
                    earlier.insert_range(first, last);
                }
            }
            replaced >= PROOFS && merged <= replaced / 10
        })
    }

    /// The messages that a node received from others, and when. They have a type that carries values,
    /// and may have any number of them, also none.
    pub(super) fn received(&self, node: usize) -> impl Iterator<Item = (Mark, usize)> {
        let messages = self.run.messages.iter().zip(0..);
        let own = messages.filter(move |(each, _)| {
            let link = each.link();
            link.is_some_and(|(_, dest)| dest == node) && self.has_values(each)
        });
        own.filter_map(|(each, index)| Some((each.arrived?, index)))
    }

    /// Of the values that a node received before its last read: how many that read shows. The second
    /// figures are those of values that messages only mentioned.
    pub(super) fn count_shown(&self, node: usize) -> [Shown; 2] {
        let shown = self.habits.shown.get_or_init(|| {
            let mut counts = vec![[(0, 0); 2]; self.run.nodes.len()];
            for way in (0..self.items.len()).map(|index| self.way(index)) {
                for (node, read) in &way.last_reads {
                    let received = match way.arrivals.get(node) {
                        Some((_, None)) => continue,
                        Some((at, _)) => Some((*at, 0)),
                        None => {
                            let mention = way.find_mention(*node, Mark::default());
                            mention.map(|(at, _)| (at, 1))
                        }
                    };
                    if let Some((_, kind)) = received.filter(|(at, _)| *at < read.begun) {
                        let (shown, all) = &mut counts[*node][kind];
                        *shown += usize::from(read.shown.contains(way.item.number));
                        *all += 1;
                    }
                }
            }
            counts
        });
        shown[node]
    }
}
