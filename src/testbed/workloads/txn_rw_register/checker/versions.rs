//! The known part of a register's version order. It is used to detect torn reads and nodes that go
//! back in time, and to measure stable latency.

use std::collections::{BTreeMap, BTreeSet};

use super::{Change, HistoryAnalysis, Reply, format_value};
use crate::workloads::{Boundary, Mark};

/// The maximum number of predecessors to follow. A key has only a few dozen versions, so this limit
/// only matters if a node's replies form a cycle.
const MAX_CHAIN: usize = 1000;

impl HistoryAnalysis<'_> {
    /// Determines the value that each node held at the start of each of its transactions.
    pub(super) fn track_node_states(&mut self) {
        // Put the start and the end of every committed transaction in order of time.
        let mut events: Vec<(Boundary, &str)> = Vec::new();
        for (number, txn) in self.txns.iter().enumerate() {
            if let Some(Reply { node, when, .. }) = txn.done() {
                events.extend(Boundary::of(number, when[0], Some(when[1])).map(|at| (at, &**node)));
            }
        }
        events.sort();

        let mut node_values: BTreeMap<(&str, i64), Option<i64>> = BTreeMap::new();
        for (event, node) in events {
            let number = event.index;
            let (reads, writes) = (&self.reads[number], &self.writes[number]);

            // Once a transaction has ended, its node holds what it wrote, or else what it read.
            if event.is_end {
                node_values.extend(reads.iter().map(|(&key, &value)| ((node, key), value)));
                for (&key, &value) in writes {
                    node_values.insert((node, key), Some(value));
                }
                continue;
            }

            // A write replaces the version that its node held when the transaction started.
            for &key in writes.keys() {
                if let Some(&value) = node_values.get(&(node, key)) {
                    self.previous.insert((number, key), value);
                }
            }

            // A read of any other version may be a step back in time. That is decided later, when
            // the version order is known.
            for (&key, &returned) in reads {
                if let Some(&held) = node_values
                    .get(&(node, key))
                    .filter(|&&held| held != returned)
                {
                    self.changes.push(Change {
                        number,
                        key,
                        held,
                        returned,
                    });
                }
            }
        }
    }

    /// Reports each read that returned an older version than its node already held.
    pub(super) fn check_node_states(&mut self) {
        for change in std::mem::take(&mut self.changes) {
            let (number, key, returned) = (change.number, change.key, change.returned);
            let Some(version) = change
                .held
                .filter(|&held| self.is_older(key, returned, held))
            else {
                continue;
            };
            let node = self.txns[number].done().map_or("", |done| &done.node);
            self.problems.add_stricter(format!(
                "T{number} at {node} went back in time: it read {} from key {key}, but {node} \
                 already had the newer {version}",
                format_value(returned)
            ));
        }
    }

    /// The version of `key` that preceded `value`, if known. This is the version that its writer
    /// read or, failing that, the one held by the writer's node.
    pub(super) fn version_before(&self, key: i64, value: i64) -> Option<Option<i64>> {
        let writer = self.version(key, value)?;
        let read = self.reads[writer].get(&key);
        read.or_else(|| self.previous.get(&(writer, key))).copied()
    }

    /// Whether `older` is known to precede `value` in the version order for `key`.
    pub(super) fn is_older(&self, key: i64, older: Option<i64>, value: i64) -> bool {
        let Some(older) = older else {
            return true;
        };
        if older == value {
            return false;
        }
        if self.last.get(&key) == Some(&Some(value)) && self.version(key, older).is_some() {
            return true;
        }
        let mut newer = value;
        for _ in 0..MAX_CHAIN {
            match self.version_before(key, newer) {
                Some(Some(before)) if before == older => return true,
                Some(Some(before)) => newer = before,
                _ => return false,
            }
        }
        false
    }

    /// Reports torn reads, which see only part of another transaction.
    pub(super) fn check_torn_reads(&mut self) {
        for (number, reads) in self.reads.iter().enumerate() {
            let mut reported = BTreeSet::new();
            for (&key, value) in reads {
                let Some(value) = *value else { continue };
                let Some(writer) = self.version(key, value).filter(|&other| other != number) else {
                    continue;
                };
                let torn = self.writes[writer].iter().find_map(|(&other, &missing)| {
                    let returned = *reads.get(&other)?;
                    (returned != Some(missing) && self.is_older(other, returned, missing))
                        .then_some((other, missing, returned))
                });
                if let Some((other, missing, returned)) = torn.filter(|_| reported.insert(writer)) {
                    let node = self.txns[number].done().map_or("", |done| &done.node);
                    self.problems.add_stricter(format!(
                        "T{number} at {node} is torn: it saw T{writer}'s write of {value} to key \
                         {key}, but in key {other} it saw {} instead of T{writer}'s {missing}",
                        format_value(returned)
                    ));
                }
            }
        }
    }

    /// Measures the stable latency of each transaction with at least one write that was read.
    pub(super) fn measure_latencies(&mut self) {
        // For each version, the end of its first read and the start of its last.
        let mut returned: BTreeMap<(i64, Option<i64>), (Mark, Mark)> = BTreeMap::new();
        for (txn, reads) in self.txns.iter().zip(&self.reads) {
            let Some([begun, ended]) = txn.done().map(|done| done.when) else {
                continue;
            };
            for (&key, &value) in reads {
                let (first, last) = returned.entry((key, value)).or_insert((ended, begun));
                (*first, *last) = (ended.min(*first), begun.max(*last));
            }
        }
        for (number, writes) in self.writes.iter().enumerate() {
            if writes.is_empty() || !self.committed[number] {
                continue;
            }
            let read = writes
                .iter()
                .filter_map(|(&k, &v)| Some(returned.get(&(k, Some(v)))?.0));
            let replied = self.txns[number].done().map(|done| done.when[1]);
            let Some(first) = read.min() else {
                self.verdict.never_read += 1;
                continue;
            };
            let known = replied.map_or(first, |replied| replied.min(first));
            let last_absent = writes
                .iter()
                .filter(|&(&key, &value)| returned.contains_key(&(key, Some(value))))
                .filter_map(|(&key, &value)| self.last_absent(&returned, key, value))
                .max();
            self.verdict.add_stable(number as i64, known, last_absent);
        }
    }

    /// The start of the last read of `key` that returned a version older than `value`.
    fn last_absent(
        &self,
        returned: &BTreeMap<(i64, Option<i64>), (Mark, Mark)>,
        key: i64,
        value: i64,
    ) -> Option<Mark> {
        returned
            .range((key, None)..=(key, Some(i64::MAX)))
            .filter(|((_, other), _)| self.is_older(key, *other, value))
            .map(|(_, (_, last))| *last)
            .max()
    }
}
