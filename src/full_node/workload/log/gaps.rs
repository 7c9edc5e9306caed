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
pub(super) const TOMBSTONE: Origin = Origin::new(0, 0, 0);

/// How long the gaps must stay the same before they are reported, and the time between reports.
const REPORT_INTERVAL: Duration = Duration::from_secs(2);

/// A key, and a range of offsets in its log.
type KeyRange = (Arc<str>, Range<u64>);

/// A voter's gaps, and what the other voters have said about theirs.
#[derive(Clone, Debug, Default)]
pub(super) struct Gaps {
    keys: BTreeSet<Arc<str>>,
    /// When to look at the gaps again; `None` once there are none and the voter has been told.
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
        let first_missing = self.topics.get(key).map_or(0, Topic::end);
        if first_missing < self.sends.machine().next_offset(key) {
            self.gaps.keys.insert(key.clone());
            self.gaps.due.get_or_insert(now + REPORT_INTERVAL);
            return;
        }

        let had_gap = self.gaps.keys.remove(key);
        if had_gap && self.gaps.keys.is_empty() {
            // The last gap has closed. The timer tells the voter, at the end of this turn.
            self.gaps.due = Some(now);
        }
    }

    /// Finds all gaps if a snapshot has replaced the offsets, and tells the voter if there are any.
    pub(super) fn find_gaps(&mut self, now: Instant) {
        if self.sends.has_new_machine {
            self.sends.has_new_machine = false;
            self.gaps = Gaps::default();
            let offsets = self.sends.machine().clone();
            for key in offsets.keys() {
                self.update_gaps(now, &key.into());
            }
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
        if self.gaps.due.is_none_or(|due| due > now) {
            return;
        }

        // `update_gaps` also sets the timer when the last gap closes. `find_gaps` then tells the
        // voter that it has caught up.
        if self.gaps.keys.is_empty() {
            self.gaps.due = None;
            self.find_gaps(now);
            return;
        }
        self.gaps.due = Some(now + REPORT_INTERVAL);

        // As long as the gaps keep changing, gossip may yet fill them.
        let ranges = self.missing_ranges();
        let fingerprint = hash_ranges(&ranges);
        if fingerprint != self.gaps.fingerprint {
            self.gaps.fingerprint = fingerprint;
            return;
        }

        // A majority is not enough: a single voter may hold the last copy of a message.
        let report = Letter::<super::Offsets>::Gaps(fingerprint);
        let other_voters = self.sends.send_to_voters(&report, effects);
        let agreeing = self
            .gaps
            .reports
            .values()
            .filter(|other| **other == fingerprint)
            .count();
        if agreeing >= other_voters {
            self.fill_with_tombstones(ranges, effects);
        }
    }

    /// Gives up on the messages in `ranges`, and spreads a tombstone for each.
    fn fill_with_tombstones(&mut self, ranges: Vec<KeyRange>, effects: &mut Effects<'_, LogItem>) {
        let now = effects.now;
        // Entries normally spread only down the tree, but this voter need not be the root.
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
    fn missing_ranges(&self) -> Vec<KeyRange> {
        let mut ranges = Vec::new();
        for key in &self.gaps.keys {
            let topic = self.topics.get(key);
            let next = self.sends.machine().next_offset(key);
            let held = topic
                .iter()
                .flat_map(|topic| &topic.after_gap)
                .flat_map(|entries| entries.range(..next))
                .map(|(offset, _)| *offset);

            // Each gap ends at an entry that this node holds, or at the first unassigned offset.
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

/// The fingerprint of a voter's gaps. It has 63 bits, like every number on the wire.
fn hash_ranges(ranges: &[KeyRange]) -> u64 {
    let bytes = ranges.iter().flat_map(|(key, range)| {
        key.bytes()
            .chain(range.start.to_le_bytes())
            .chain(range.end.to_le_bytes())
    });
    fnv(bytes) as u64 & json::MAX_COUNT
}
