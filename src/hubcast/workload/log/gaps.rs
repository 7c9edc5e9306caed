//! Gaps: offsets that the replicated log has assigned, but whose messages this voter lacks.
//!
//! A snapshot holds offsets but no messages, so it leaves gaps until gossip has filled them. A
//! voter that has lost its memory asks for its admission only once it has none.
//!
//! If the last copy of a message is lost, its gap would hide every later message from consumers,
//! and keep voters from ever counting again. So a voter whose gaps have stopped shrinking reports
//! their fingerprint to the others. If *every* voter reports the same one, none has the messages,
//! and it fills the gaps with *tombstones*: entries that spread like any other, but that polls
//! skip. Should a message turn up after all, it replaces its tombstone.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use super::{Log, LogItem, Origin, Topic};
use crate::item::verbatim::Verbatim;
use crate::item::{Effects, fnv};
use crate::json::{self, Json};
use crate::ordered::Letter;
use crate::time::Instant;
use crate::workload::Workload;

/// The origin of a tombstone. No process has epoch 0, so any real entry outranks it.
pub(super) const TOMBSTONE: Origin = [0; 3];

/// How long the gaps must stay the same before they are reported, and the time between reports.
const REPORT_INTERVAL: Duration = Duration::from_secs(2);

/// A voter's gaps, and what the other voters have said about theirs.
#[derive(Clone, Debug, Default)]
pub(super) struct Gaps {
    keys: BTreeSet<Arc<str>>,
    /// When to look at the gaps again; `None` if there are none.
    pub due: Option<Instant>,
    /// Their fingerprint at the last look.
    fingerprint: u64,
    /// The last fingerprint from each other voter.
    pub reports: BTreeMap<usize, u64>,
}

impl LogItem {
    /// Whether this entry stands in for a message that every voter has lost.
    pub fn is_tombstone(&self) -> bool {
        matches!(self, LogItem::Entry(TOMBSTONE, ..))
    }
}

impl Log {
    /// Notes whether a key has a gap, after it gained an offset or an entry.
    pub(super) fn update_gaps(&mut self, now: Instant, key: &Arc<str>) {
        if self.topics.get(key).map_or(0, Topic::end) < self.sends.machine().next_offset(key) {
            self.gaps.keys.insert(key.clone());
            self.gaps.due.get_or_insert(now + REPORT_INTERVAL);
        } else if self.gaps.keys.remove(key) && self.gaps.keys.is_empty() {
            self.gaps.due = Some(now);
        }
    }

    /// Finds all gaps if a snapshot has replaced the offsets, and tells the voter if there are any.
    pub(super) fn find_gaps(&mut self, now: Instant) {
        if std::mem::take(&mut self.sends.has_new_machine) {
            self.gaps = Gaps::default();
            let offsets = self.sends.machine().clone();
            offsets
                .keys()
                .for_each(|key| self.update_gaps(now, &key.into()));
        }
        if self.gaps.keys.is_empty() {
            self.gaps = Gaps::default();
        }
        self.sends.set_caught_up(now, self.gaps.keys.is_empty());
    }

    /// Reports the gaps if they have not changed since the last look, and fills them if every other
    /// voter has reported the same ones.
    pub(super) fn handle_gap_timeout(&mut self, effects: &mut Effects<'_, LogItem>) {
        let now = effects.now;
        if self.gaps.due.take_if(|due| *due <= now).is_none() {
            return;
        }
        if self.gaps.keys.is_empty() {
            return self.find_gaps(now);
        }
        self.gaps.due = Some(now + REPORT_INTERVAL);
        let ranges = self.missing_ranges();
        let bytes = ranges.iter().flat_map(|(key, range)| {
            let numbers = [range.start, range.end].map(u64::to_le_bytes);
            key.bytes().chain(numbers.into_iter().flatten())
        });
        let fingerprint = fnv(bytes) as u64 & json::MAX_COUNT;
        if std::mem::replace(&mut self.gaps.fingerprint, fingerprint) != fingerprint {
            return;
        }
        let others = self
            .sends
            .send_to_voters(&Letter::<super::Offsets>::Gaps(fingerprint), effects);
        let reports = self.gaps.reports.values();
        if reports.filter(|other| **other == fingerprint).count() < others {
            return;
        }
        effects.may_parent_lack_items = true;
        let null = Verbatim::from_json(&Json::Null);
        for (key, range) in ranges {
            for offset in range {
                let tombstone = LogItem::Entry(TOMBSTONE, key.clone(), offset, null.clone());
                self.merge(&tombstone);
                effects.spread(tombstone);
            }
            self.update_gaps(now, &key);
        }
        self.find_gaps(now);
    }

    /// The missing offsets, by key and then in order.
    fn missing_ranges(&self) -> Vec<(Arc<str>, Range<u64>)> {
        let mut ranges = Vec::new();
        for key in &self.gaps.keys {
            let (topic, next) = (self.topics.get(key), self.sends.machine().next_offset(key));
            let after_gap = topic.iter().flat_map(|topic| &topic.after_gap);
            let held = after_gap.flat_map(|entries| entries.range(..next).map(|(at, _)| *at));
            let mut start = topic.map_or(0, Topic::end);
            for end in held.chain([next]) {
                if start < end {
                    ranges.push((key.clone(), start..end));
                }
                start = end + 1;
            }
        }
        ranges
    }
}
