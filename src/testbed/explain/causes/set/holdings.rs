//! Finds out since when each node has held each value, without asking the node.
//!
//! A node holds a value from the arrival of a message that carries it. The reads keep that honest.
//! If one lacks the value after it has arrived, the next arrival counts, or else the last such read,
//! as in Maelstrom's stable latency. A read that returns the value before any arrival shows only
//! that it came in some other way. A value is followed at a node until that node is killed.

use hubcast::time::Instant;

use super::Values;
use crate::explain::causes::fields::Read;
use crate::recording::reader::Completion;
use crate::workloads::Mark;

/// Since when a node has held a value. The greatest of several says when they all held theirs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Held {
    Since {
        time: Instant,
        /// If false, the value came at some unknown point before `time`.
        is_exact: bool,
    },
    Never,
}

/// A value that a node has acknowledged to a client.
pub struct Accepted {
    pub at: Instant,
    pub node: usize,
    /// An entry for every node.
    pub held: Vec<Held>,
}

/// What one node's reads show.
#[derive(Clone)]
struct NodeReads<'a> {
    /// The reads, by start time.
    all: Vec<&'a Read>,
    /// For each value, the start of the last read that lacked it, or else when a client sent it.
    lacked_at: Vec<Mark>,
}

impl Values<'_> {
    /// Follows each acknowledged value of a random load, whose values are sent in ascending order.
    /// Returns `None` if they cannot be found in the nodes' messages.
    pub fn follow_accepted(&self) -> Option<Vec<Accepted>> {
        if self.run.is_truncated || (self.carriers.kinds.is_empty() && self.run.nodes.len() > 1) {
            return None;
        }

        let reads = self.sort_reads();
        let accepted = self
            .operations
            .iter()
            .enumerate()
            .filter_map(|(item, operation)| {
                let ended = operation
                    .ended
                    .filter(|_| operation.outcome == Completion::Ok)?;
                Some(Accepted {
                    at: ended.time,
                    node: operation.node?,
                    held: self.find_holders(item, &reads),
                })
            });
        Some(accepted.collect())
    }

    /// Sorts the reads by node, and notes what they lack.
    fn sort_reads(&self) -> Vec<NodeReads<'_>> {
        let numbers: Vec<i64> = self.items.iter().map(|item| item.number).collect();
        let sent: Vec<Mark> = self.operations.iter().map(|it| it.begun).collect();
        let unread = NodeReads {
            all: Vec::new(),
            lacked_at: sent.clone(),
        };

        let mut nodes = vec![unread; self.run.nodes.len()];
        for read in &self.reads {
            nodes[read.node].all.push(read);

            let earlier = sent.partition_point(|at| *at < read.begun);
            for item in read.shown.find_missing(&numbers[..earlier]) {
                let kill = self.run.next_kill(read.node, sent[item]);
                if kill.is_none_or(|kill| read.ended < kill) {
                    nodes[read.node].lacked_at[item] = read.begun;
                }
            }
        }
        nodes
    }

    /// Since when each node has held the value `self.items[item]`.
    fn find_holders(&self, item: usize, reads: &[NodeReads<'_>]) -> Vec<Held> {
        let operation = self.operations[item];
        let from_client = operation.node.zip(operation.ended);
        let carriers = self.carriers.by_item.get(item).into_iter();
        let deliveries = carriers.flat_map(|index| self.run.messages[index].deliveries());

        let mut arrivals: Vec<Option<Mark>> = vec![None; reads.len()];
        let mut was_missed = vec![false; reads.len()];
        for (node, at) in deliveries.chain(from_client) {
            if at <= reads[node].lacked_at[item] {
                was_missed[node] |= at > operation.begun;
            } else if arrivals[node].is_none_or(|first| at < first) {
                arrivals[node] = Some(at);
            }
        }

        let number = self.items[item].number;
        (0..reads.len())
            .map(|node| reads[node].confirm(item, number, arrivals[node], was_missed[node]))
            .collect()
    }
}

impl NodeReads<'_> {
    /// Compares a value's `arrival` with the first of the reads that no longer lack it.
    /// `was_missed` says whether a read lacked it after an earlier arrival.
    fn confirm(&self, item: usize, number: i64, arrival: Option<Mark>, was_missed: bool) -> Held {
        let next = self
            .all
            .partition_point(|read| read.begun <= self.lacked_at[item]);
        // After a kill, that read may lack it all the same.
        let read = self
            .all
            .get(next)
            .filter(|read| read.shown.contains(number));
        let returned = read.map(|read| read.ended);

        match arrival.into_iter().chain(returned).min() {
            Some(first) if was_missed && arrival != Some(first) => Held::Since {
                time: self.lacked_at[item].time,
                is_exact: true,
            },
            Some(first) => Held::Since {
                time: first.time,
                is_exact: arrival == Some(first),
            },
            None => Held::Never,
        }
    }
}
