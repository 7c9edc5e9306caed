//! One key's log, which Kafka calls a *topic*.
//!
//! Entries arrive in any order. Those after a gap are kept aside until it closes.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use crate::item::verbatim::Verbatim;
use crate::ordered::Origin;

/// One key's log.
#[derive(Clone, Debug, Default)]
pub(super) struct Topic {
    /// The entries before the first gap. The index is the offset.
    entries: Vec<(Origin, Verbatim)>,
    /// The entries after the first gap, by offset. Boxed, because few keys ever have any.
    #[expect(
        clippy::box_collection,
        reason = "an empty map takes three times as much room"
    )]
    pub after_gap: Option<Box<BTreeMap<u64, (Origin, Verbatim)>>>,
    /// One past the last offset that a client has committed; 0 if there is none.
    pub committed_end: u64,
}

impl Topic {
    /// The first missing offset.
    pub fn end(&self) -> u64 {
        self.entries.len() as u64
    }

    /// The last offset that a client has committed.
    pub fn committed(&self) -> Option<u64> {
        self.committed_end.checked_sub(1)
    }

    pub fn get(&self, offset: u64) -> Option<&(Origin, Verbatim)> {
        self.entries
            .get(offset as usize)
            .or_else(|| self.after_gap.as_ref()?.get(&offset))
    }

    fn get_mut(&mut self, offset: u64) -> Option<&mut (Origin, Verbatim)> {
        self.entries
            .get_mut(offset as usize)
            .or_else(|| self.after_gap.as_mut()?.get_mut(&offset))
    }

    /// The offset of the entry from `origin`, if it is before the first gap.
    pub fn find_offset(&self, origin: Origin) -> Option<u64> {
        self.entries
            .iter()
            .rposition(|(other, _)| *other == origin)
            .map(|index| index as u64)
    }

    /// All entries at or above offset `first`, including those after a gap.
    pub fn entries_from(&self, first: u64) -> impl Iterator<Item = (u64, &(Origin, Verbatim))> {
        let start = first.min(self.end());
        let before_gap = (start..).zip(&self.entries[start as usize..]);
        let after_gap = self
            .after_gap
            .iter()
            .flat_map(move |entries| entries.range(first..))
            .map(|(&offset, entry)| (offset, entry));
        before_gap.chain(after_gap)
    }

    /// Adds an entry. Returns false if it is already present.
    ///
    /// Two entries can share an offset if the voters lost state, for example by restoring an old
    /// journal. All nodes must pick the same one: the entry submitted through the newer process,
    /// which was decided after the loss.
    pub fn add(&mut self, offset: u64, origin: Origin, msg: &Verbatim) -> bool {
        if let Some(known) = self.get_mut(offset) {
            let is_winner = rank(origin) > rank(known.0);
            if is_winner {
                *known = (origin, msg.clone());
            }
            return is_winner;
        }

        let entry = (origin, msg.clone());
        if offset == self.end() {
            self.append(entry);
        } else {
            self.after_gap.get_or_insert_default().insert(offset, entry);
        }
        true
    }

    /// Adds the entry at the first missing offset.
    fn append(&mut self, entry: (Origin, Verbatim)) {
        if self.entries.is_empty() {
            // Many keys have a single entry.
            self.entries.reserve_exact(1);
        }
        self.entries.push(entry);

        // If that closed a gap, the entries after it follow.
        while let Some(after_gap) = &mut self.after_gap
            && let Some(next) = after_gap.remove(&(self.entries.len() as u64))
        {
            self.entries.push(next);
        }
    }

    /// Records that a client has processed the log up to `offset`. Returns whether that is further
    /// than before.
    pub fn commit(&mut self, offset: u64) -> bool {
        let is_new = self.committed_end <= offset;
        if is_new {
            self.committed_end = offset + 1;
        }
        is_new
    }

    /// The number of items: one per entry, and one for the committed offset.
    pub fn count_items(&self) -> usize {
        let after_gap = self.after_gap.as_ref().map_or(0, |entries| entries.len());
        self.entries.len() + after_gap + usize::from(self.committed().is_some())
    }
}

/// Orders entries that share an offset. The higher epoch wins, and then the lower origin.
fn rank(origin: Origin) -> (u64, Reverse<Origin>) {
    (origin.process.epoch, Reverse(origin))
}
