//! Divides the keys among the requests that the testbed adds at the end of a run.

use std::collections::BTreeMap;
use std::ops::Range;

/// Batches of keys for each reader `R`. None is larger than a request that the nodes have answered,
/// since a node may fetch its keys one after another.
#[derive(Debug)]
pub struct Batches<R> {
    /// The most keys in a batch.
    size: i64,
    /// For each reader, how many answers it had at its last request, and that request's keys.
    last: BTreeMap<R, (usize, Range<i64>)>,
}

impl<R> Default for Batches<R> {
    fn default() -> Self {
        Batches {
            size: 1,
            last: BTreeMap::new(),
        }
    }
}

impl<R: Ord> Batches<R> {
    /// Allows batches of this many keys.
    pub fn allow(&mut self, keys: usize) {
        self.size = self.size.max(keys as i64);
    }

    /// The next of the keys `0..count`, for a reader with this many `answers`. `None` once it has
    /// had them all. If a batch got no answer, its keys come again, one at a time.
    pub fn next(&mut self, reader: R, answers: usize, count: i64) -> Option<Range<i64>> {
        let (start, is_retry) = match self.last.get(&reader) {
            None => (0, false),
            Some((before, keys)) if *before == answers => (keys.start, true),
            Some((_, keys)) => (keys.end, keys.end % self.size != 0),
        };

        let size = if is_retry { 1 } else { self.size };
        let keys = start..count.min(start + size);
        self.last.insert(reader, (answers, keys.clone()));
        (!keys.is_empty()).then_some(keys)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unanswered_batch_comes_again_key_by_key() {
        let mut batches = Batches::default();
        batches.allow(3);
        batches.allow(2);

        let asked = [0, 1, 1, 1, 2, 3, 4, 5].map(|answers| batches.next("n0", answers, 8));
        let expected = [0..3, 3..6, 3..4, 3..4, 4..5, 5..6, 6..8];
        assert_eq!(asked[..7], expected.map(Some));
        assert_eq!(asked[7], None);
        assert_eq!(batches.next("n1", 0, 8), Some(0..3));
    }
}
