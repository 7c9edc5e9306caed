//! [Stable latency](super): for how long reads kept missing a transaction's writes after it became
//! known.
//!
//! A read *misses* a write if it returns an older value of the same key.

use std::collections::BTreeMap;

use super::{Datum, HistoryAnalysis, Value};
use crate::workloads::Mark;

/// When the external reads of one version happened.
struct ReadTimes {
    /// The earliest end of such a read. The version is known from then on.
    first_ended: Mark,
    /// The latest start of such a read. Newer versions were missed until then.
    last_begun: Mark,
}

/// The versions that reads returned, by (key, value).
type ReadVersions = BTreeMap<(i64, Value), ReadTimes>;

impl HistoryAnalysis<'_> {
    /// Adds to the verdict the stable latency of each committed transaction that wrote something.
    /// If no read returned any of its writes, the transaction is counted as never read instead.
    pub(super) fn measure_latencies(&mut self) {
        let read_versions = self.read_versions();
        for (number, writes) in self.writes.iter().enumerate() {
            if writes.is_empty() || !self.committed[number] {
                continue;
            }
            // When reads returned this value of this key, or `None` if no read did.
            let read_times = |key, value| read_versions.get(&(key, Some(value)));

            // The latency starts when the transaction becomes known: at the end of the first read
            // that returned one of its writes, or at its own reply if that came earlier.
            let first_read = writes
                .iter()
                .filter_map(|(&key, &value)| read_times(key, value))
                .map(|times| times.first_ended)
                .min();
            let Some(first_read) = first_read else {
                self.verdict.never_read += 1;
                continue;
            };
            let reply = self.txns[number].reply();
            let known = reply.map_or(first_read, |reply| reply.ended.min(first_read));

            // The latency ends at the start of the last read that missed one of the writes, and is
            // 0 if no read did. Only the writes that some read returned are considered.
            let last_miss = writes
                .iter()
                .filter(|&(&key, &value)| read_times(key, value).is_some())
                .filter_map(|(&key, &value)| self.last_miss(&read_versions, key, value))
                .max();
            self.verdict.add_stable(number as i64, known, last_miss);
        }
    }

    /// Finds when each version was first and last read.
    fn read_versions(&self) -> ReadVersions {
        let mut versions = ReadVersions::new();
        for (txn, reads) in self.txns.iter().zip(&self.reads) {
            let Some(reply) = txn.reply() else { continue };
            for (&key, &value) in reads {
                let times = versions.entry((key, value)).or_insert(ReadTimes {
                    first_ended: reply.ended,
                    last_begun: reply.begun,
                });
                times.first_ended = times.first_ended.min(reply.ended);
                times.last_begun = times.last_begun.max(reply.begun);
            }
        }
        versions
    }

    /// The start of the last read of `key` that returned a version older than `value`.
    fn last_miss(&self, read_versions: &ReadVersions, key: i64, value: Datum) -> Option<Mark> {
        let versions_of_key = read_versions.range((key, None)..=(key, Some(Datum::MAX)));
        versions_of_key
            .filter(|&(&(_, returned), _)| self.is_older(key, returned, value))
            .map(|(_, times)| times.last_begun)
            .max()
    }
}
