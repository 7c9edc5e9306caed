//! What each node held over time, and the check that no node goes back to an older version.
//!
//! The checker cannot look inside a node, but replies reveal its state: once a node has
//! acknowledged a transaction, it *holds* the versions that the transaction read and wrote.

use std::collections::BTreeMap;

use super::{HistoryAnalysis, Txn, Value, format_value};
use crate::workloads::{Boundary, FindingKind, Place, Rule};

/// The version that each node holds, by (node, key).
type HeldVersions<'a> = BTreeMap<(&'a str, i64), Value>;

/// An external read that returned another version than the one its node held. That is fine if the
/// version is newer, but the version order is only known later.
pub(super) struct ChangedRead {
    reader: usize,
    key: i64,
    held: Value,
    returned: Value,
}

/// The start and the end of every acknowledged transaction, in order of time, each with its node.
fn timeline(txns: &[Txn]) -> Vec<(Boundary, &str)> {
    let mut timeline = Vec::new();
    for (number, txn) in txns.iter().enumerate() {
        let Some(reply) = txn.reply() else { continue };
        for boundary in Boundary::of(number, reply.begun, Some(reply.ended)) {
            timeline.push((boundary, reply.node.as_str()));
        }
    }

    timeline.sort();
    timeline
}

impl<'a> HistoryAnalysis<'a> {
    /// Replays the history to find out what each node held when each of its transactions began.
    /// Fills `held_at_start` and `changed_reads`.
    ///
    /// A transaction's versions only count as held from its end, because a concurrent transaction
    /// may have run before it.
    pub(super) fn track_node_states(&mut self) {
        let mut held = HeldVersions::new();
        for (boundary, node) in timeline(self.txns) {
            let number = boundary.index;
            if boundary.is_end {
                self.update_held_versions(number, node, &mut held);
            } else {
                self.record_overwritten_versions(number, node, &held);
                self.record_changed_reads(number, node, &held);
            }
        }
    }

    /// Once a transaction has ended, its node holds what it wrote, or else what it read.
    fn update_held_versions(&self, number: usize, node: &'a str, held: &mut HeldVersions<'a>) {
        for (&key, &value) in &self.reads[number] {
            held.insert((node, key), value);
        }
        for (&key, &value) in &self.writes[number] {
            held.insert((node, key), Some(value));
        }
    }

    /// Records the versions that a starting transaction is about to overwrite at its node. This
    /// orders the versions even if the transaction writes a key without reading it.
    fn record_overwritten_versions(&mut self, writer: usize, node: &str, held: &HeldVersions<'_>) {
        for &key in self.writes[writer].keys() {
            if let Some(&version) = held.get(&(node, key)) {
                self.held_at_start.insert((writer, key), version);
            }
        }
    }

    /// Records the reads of a starting transaction that differ from what its node holds.
    fn record_changed_reads(&mut self, reader: usize, node: &str, held: &HeldVersions<'_>) {
        for (&key, &returned) in &self.reads[reader] {
            if let Some(&version) = held.get(&(node, key))
                && version != returned
            {
                self.changed_reads.push(ChangedRead {
                    reader,
                    key,
                    held: version,
                    returned,
                });
            }
        }
    }

    /// Reports nodes that go back in time: a read returns an older version than its node held.
    pub(super) fn check_node_states(&mut self) {
        for read in &self.changed_reads {
            // Nothing is older than an empty key.
            let Some(held) = read.held else { continue };
            if !self.is_older(read.key, read.returned, held) {
                continue;
            }

            let (reader, key) = (read.reader, read.key);
            let node = self.txns[reader].replying_node();
            let text = format!(
                "T{reader} at {node} went back in time: it read {} from key {key}, but {node} \
                 already had the newer {held}",
                format_value(read.returned)
            );
            let (kind, place) = (FindingKind::WrongReply, Place::new(node, key));
            self.problems
                .add_finding_at(Rule::Stricter, kind, place, text);
        }
    }
}
