//! The known part of a register's version order, and the torn reads that it reveals.

use std::collections::BTreeSet;

use super::{Datum, HistoryAnalysis, Value, format_value};

/// The maximum number of predecessors to follow. A key has only a few dozen versions, so this limit
/// only matters if a node's replies form a cycle.
const MAX_CHAIN: usize = 1000;

/// A write that a reader did not see, because it read an older version of the key.
struct MissedWrite {
    key: i64,
    written: Datum,
    /// What the reader got instead.
    returned: Value,
}

impl HistoryAnalysis<'_> {
    /// The version of `key` that preceded `value`, or `None` if that is unknown. This is the
    /// version that its writer read or, failing that, the one held by the writer's node.
    pub(super) fn version_before(&self, key: i64, value: Datum) -> Option<Value> {
        let writer = self.version_writer(key, value)?;
        let read = self.reads[writer].get(&key).copied();
        read.or_else(|| self.held_at_start.get(&(writer, key)).copied())
    }

    /// Whether `older` is known to precede `value` in the version order for `key`.
    pub(super) fn is_older(&self, key: i64, older: Value, value: Datum) -> bool {
        // An empty key is older than every value.
        let Some(older) = older else {
            return true;
        };
        if older == value {
            return false;
        }

        // The version that all final reads returned is newer than every other one.
        let is_newest = self.newest.get(&key) == Some(&Some(value));
        if is_newest && self.version_writer(key, older).is_some() {
            return true;
        }

        self.descends_from(key, value, older)
    }

    /// Whether a chain of known predecessors leads from `value` back to `ancestor`.
    fn descends_from(&self, key: i64, value: Datum, ancestor: Datum) -> bool {
        // The chain ends where the predecessor is unknown, or is the empty key.
        let predecessor = |&value: &Datum| self.version_before(key, value).flatten();
        std::iter::successors(predecessor(&value), predecessor)
            .take(MAX_CHAIN)
            .any(|before| before == ancestor)
    }

    /// Reports torn reads, which see only part of another transaction. For example, T0 writes keys
    /// 0 and 1, and T1 reads T0's value from key 0 but finds key 1 still empty.
    pub(super) fn check_torn_reads(&mut self) {
        for (reader, reads) in self.reads.iter().enumerate() {
            let mut reported_writers = BTreeSet::new();
            for (&key, &value) in reads {
                let Some(value) = value else { continue };
                let Some(writer) = self.version_writer(key, value) else {
                    continue;
                };
                if writer == reader || reported_writers.contains(&writer) {
                    continue;
                }

                // The reader saw one of the writer's writes, so it must not have missed another.
                let Some(missed) = self.find_missed_write(reader, writer) else {
                    continue;
                };
                reported_writers.insert(writer);
                self.problems.add_stricter(format!(
                    "T{reader} at {node} is torn: it saw T{writer}'s write of {value} to key \
                     {key}, but in key {other_key} it saw {returned} instead of T{writer}'s \
                     {written}",
                    node = self.txns[reader].replying_node(),
                    other_key = missed.key,
                    returned = format_value(missed.returned),
                    written = missed.written,
                ));
            }
        }
    }

    /// Finds a key that `writer` wrote, and of which `reader` read an older version.
    fn find_missed_write(&self, reader: usize, writer: usize) -> Option<MissedWrite> {
        for (&key, &written) in &self.writes[writer] {
            if let Some(&returned) = self.reads[reader].get(&key)
                && self.is_older(key, returned, written)
            {
                return Some(MissedWrite {
                    key,
                    written,
                    returned,
                });
            }
        }
        None
    }
}
