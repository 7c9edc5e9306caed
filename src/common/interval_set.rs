//! A set of integers stored as ranges.
//!
//! Most broadcast values are consecutive: 0, 1, 2, ... Storing only each range's endpoints fits a
//! million of them in a few bytes instead of tens of megabytes.
//!
//! ```
//! use hubcast::interval_set::IntervalSet;
//!
//! let mut set = IntervalSet::new();
//! assert!(set.insert(1) && set.insert(3));
//! assert_eq!(set.ranges().count(), 2);
//! assert!(set.insert(2), "2 should count as new");
//! assert!(!set.insert(2), "2 should not count as new twice");
//! assert_eq!(set.ranges().collect::<Vec<_>>(), [(1, 3)]);
//! ```

use std::collections::BTreeMap;

use crate::json;

/// The maximum number of ranges in a block. Each takes 16 bytes, so an insertion moves at most 2
/// KiB. Smaller blocks would cause more cache misses on reads.
const MAX_BLOCK_LEN: usize = 128;

/// A set of `i64`, stored as non-adjacent ranges.
#[derive(Clone, Debug, Default)]
pub struct IntervalSet {
    /// Inclusive ranges in ascending order, grouped into blocks. No two ranges touch.
    ///
    /// A block's ranges start at or above its key, and below the next key. No block is empty.
    ///
    /// A `BTreeMap` of single ranges would be simpler, but scatters them in memory. Reading 300,000
    /// ranges would take 70% more CPU time, mostly in cache misses.
    blocks: BTreeMap<i64, Vec<(i64, i64)>>,
    /// The number of values.
    len: u64,
}

impl IntervalSet {
    /// Creates an empty set.
    pub fn new() -> IntervalSet {
        IntervalSet::default()
    }

    /// Adds `value`. Returns whether it is new.
    pub fn insert(&mut self, value: i64) -> bool {
        self.insert_range(value, value)
    }

    /// Adds all values in `first..=last`. Returns whether any of them were new.
    ///
    /// The cost depends on how many ranges are merged, not on the number of values.
    pub(crate) fn insert_range(&mut self, first: i64, mut last: i64) -> bool {
        // Absorb the ranges that the new one overlaps or touches, highest first.
        while let Some(range) = self.last_range_up_to(last.saturating_add(1))
            && range.1 >= first.saturating_sub(1)
        {
            let (start, end) = *range;
            if start <= first {
                // The existing range starts first, so it only has to grow.
                range.1 = last.max(end);
                let added = range.1.abs_diff(end);
                self.len = self.len.saturating_add(added);
                return added > 0;
            }

            // The existing range starts later. Remove it, and let the new one cover its values.
            self.len -= start.abs_diff(end) + 1;
            last = last.max(end);
            self.remove_range(start);
        }

        self.add_range(first, last);
        let added = first.abs_diff(last).saturating_add(1);
        self.len = self.len.saturating_add(added);
        true
    }

    /// The last range that starts at or below `value`.
    fn last_range_up_to(&mut self, value: i64) -> Option<&mut (i64, i64)> {
        // If every range in a block starts above `value`, the result is in the previous block.
        self.blocks
            .range_mut(..=value)
            .rev()
            .find_map(|(_, block)| {
                let count = ranges_up_to(block, value).len();
                block[..count].last_mut()
            })
    }

    /// Adds a range that does not touch any other.
    fn add_range(&mut self, first: i64, last: i64) {
        let Some((_, block)) = self.blocks.range_mut(..=first).next_back() else {
            // No block starts this low. With the lowest key, the new one takes any lower range too.
            self.blocks.insert(i64::MIN, vec![(first, last)]);
            return;
        };

        let index = ranges_up_to(block, first).len();
        if block.len() < MAX_BLOCK_LEN {
            block.insert(index, (first, last));
        } else if index == MAX_BLOCK_LEN {
            // Leave this block full, so that ascending values use the least memory.
            self.blocks.insert(first, vec![(first, last)]);
        } else {
            // The range belongs inside a full block. Split the block, and try again.
            let upper_half = block.split_off(MAX_BLOCK_LEN / 2);
            self.blocks.insert(upper_half[0].0, upper_half);
            self.add_range(first, last);
        }
    }

    /// Removes the range that starts at `first`.
    fn remove_range(&mut self, first: i64) {
        if let Some((&key, block)) = self.blocks.range_mut(..=first).next_back() {
            block.remove(ranges_up_to(block, first).len() - 1);
            if block.is_empty() {
                self.blocks.remove(&key);
            }
        }
    }

    /// Whether `value` is in the set.
    pub fn contains(&self, value: i64) -> bool {
        self.blocks
            .range(..=value)
            .rev()
            .find_map(|(_, block)| ranges_up_to(block, value).last())
            .is_some_and(|&(_, last)| value <= last)
    }

    /// The number of values.
    pub fn len(&self) -> u64 {
        self.len
    }

    /// Whether the set has no values.
    pub fn is_empty(&self) -> bool {
        self.blocks.is_empty()
    }

    /// The inclusive ranges, in ascending order.
    pub fn ranges(&self) -> impl Iterator<Item = (i64, i64)> + '_ {
        self.blocks.values().flatten().copied()
    }

    /// The number of ranges.
    pub(crate) fn count_ranges(&self) -> usize {
        self.blocks.values().map(Vec::len).sum()
    }

    /// The values in ascending order.
    pub fn iter(&self) -> impl Iterator<Item = i64> + '_ {
        self.ranges().flat_map(|(first, last)| first..=last)
    }

    /// Returns the values in this set that fall outside `ranges`, which must be sorted and must not
    /// overlap. For example, 1 to 9 without `[(3, 4), (7, 12)]` leaves 1, 2, 5 and 6.
    pub fn without(&self, ranges: &[(i64, i64)]) -> Vec<i64> {
        let mut values = Vec::new();
        'own_ranges: for (mut first, last) in self.ranges() {
            // Walk through the ranges that overlap this one, and keep the values between them.
            // `first` is the lowest value that is still undecided.
            let next = ranges.partition_point(|&(_, end)| end < first);
            for &(start, end) in ranges[next..]
                .iter()
                .take_while(|(start, _)| *start <= last)
            {
                values.extend(first..start);
                if end >= last {
                    continue 'own_ranges;
                }
                first = end + 1;
            }

            // No range covers the rest.
            values.extend(first..=last);
        }
        values
    }

    /// Appends the values as a JSON array, in ascending order.
    pub fn encode(&self, out: &mut Vec<u8>) {
        json::list(out, self.iter(), json::encode_int);
    }
}

/// The ranges in `block` that start at or below `value`.
fn ranges_up_to(block: &[(i64, i64)], value: i64) -> &[(i64, i64)] {
    &block[..block.partition_point(|&(first, _)| first <= value)]
}

/// Equality ignores block boundaries.
impl PartialEq for IntervalSet {
    fn eq(&self, other: &IntervalSet) -> bool {
        self.ranges().eq(other.ranges())
    }
}

impl Eq for IntervalSet {}

impl FromIterator<i64> for IntervalSet {
    fn from_iter<I: IntoIterator<Item = i64>>(values: I) -> IntervalSet {
        let mut set = IntervalSet::new();
        for value in values {
            set.insert(value);
        }
        set
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_random::Random;
    use std::collections::BTreeSet;

    fn set(values: &[i64]) -> IntervalSet {
        values.iter().copied().collect()
    }

    #[test]
    fn consecutive_values_merge_in_any_insertion_order() {
        for order in [[1, 2, 3, 4], [4, 3, 2, 1], [1, 3, 2, 4], [4, 1, 3, 2]] {
            assert_eq!(set(&order).ranges().collect::<Vec<_>>(), [(1, 4)]);
        }
    }

    #[test]
    fn set_can_be_rebuilt_from_its_ranges() {
        let mut random = Random::new(7);
        let values: Vec<i64> = (0..3000).map(|_| random.below(9000) as i64 - 99).collect();
        let set = set(&values);
        let mut restored = IntervalSet::new();
        for (first, last) in set.ranges() {
            restored.insert_range(first, last);
        }
        assert_eq!(restored, set);
        let mut shuffled = IntervalSet::new();
        for (first, last) in set.ranges().chain(set.ranges()).skip(99) {
            shuffled.insert_range(first, last);
        }
        assert_eq!(shuffled, set, "order and repetition should not matter");
    }

    #[test]
    fn ranges_are_written_as_a_flat_array() {
        let lists: [&[(i64, i64)]; 6] = [
            &[],
            &[(0, 0)],
            &[(-3, 2), (5, 5)],
            &[(i64::MAX - 1, i64::MAX)],
            &[(i64::MIN, i64::MIN + 400), (0, 5000), (9998, 123_456)],
            &[(i64::MAX - 3000, i64::MAX)],
        ];
        for list in lists {
            let values = list.iter().flat_map(|&(first, last)| first..=last);
            let mut out = Vec::new();
            IntervalSet::from_iter(values.clone()).encode(&mut out);

            let digits: Vec<String> = values.map(|int| int.to_string()).collect();
            let expected = format!("[{}]", digits.join(","));
            assert!(
                String::from_utf8(out) == Ok(expected),
                "the ranges {list:?} should be written as an array of all their integers"
            );
        }
    }

    #[test]
    fn clone_is_independent() {
        let mut set = set(&[1, 2, 9]);
        let before = set.clone();
        assert!(set.insert(3));
        assert_eq!(before.ranges().collect::<Vec<_>>(), [(1, 2), (9, 9)]);
        assert_eq!(set.ranges().collect::<Vec<_>>(), [(1, 3), (9, 9)]);
    }

    #[test]
    fn filling_gaps_merges_ranges() {
        for is_descending in [false, true] {
            let order = |index: i64| if is_descending { 4999 - index } else { index };
            let even = (0..5000).map(|index| 2 * order(index));
            let mut set: IntervalSet = even.clone().collect();
            assert_eq!(set.ranges().count(), 5000);
            even.for_each(|value| assert!(set.insert(value + 1)));
            assert_eq!(set.ranges().collect::<Vec<_>>(), [(0, 9999)]);
        }
    }

    #[test]
    fn duplicate_insert_returns_false() {
        let mut set = set(&[5, 6, 7]);
        assert!(!set.insert(5) && !set.insert(6) && !set.insert(7));
        assert_eq!(set.len(), 3);
    }

    #[test]
    fn the_lowest_and_highest_i64_can_be_inserted() {
        let mut set = set(&[i64::MAX, i64::MIN]);
        assert!(!set.insert(i64::MAX) && !set.insert(i64::MIN));
        assert!(set.insert(i64::MAX - 1) && set.insert(i64::MIN + 1));
        assert_eq!(
            set.ranges().collect::<Vec<_>>(),
            [(i64::MIN, i64::MIN + 1), (i64::MAX - 1, i64::MAX)]
        );
        assert_eq!(set.iter().last(), Some(i64::MAX));
    }

    #[test]
    fn without_is_equivalent_to_filtering() {
        for seed in 0..200 {
            let mut random = Random::new(seed);
            let held: IntervalSet = (0..60).map(|_| random.below(100) as i64).collect();
            let other: IntervalSet = (0..60).map(|_| random.below(100) as i64).collect();
            let ranges: Vec<_> = other.ranges().collect();
            let expected = Vec::from_iter(held.iter().filter(|&value| !other.contains(value)));
            assert_eq!(held.without(&ranges), expected, "seed {seed}");
        }
        let limits = set(&[i64::MIN, 0, i64::MAX]);
        assert_eq!(limits.without(&[(i64::MIN, 5)]), [i64::MAX]);
        assert_eq!(limits.without(&[(i64::MIN, i64::MAX)]), []);
        assert_eq!(limits.without(&[(1, i64::MAX)]), [i64::MIN, 0]);
    }

    #[test]
    fn wide_range_replaces_the_blocks_it_covers() {
        let odd = || (0..5000).map(|value| 2 * value + 1);
        for (first, last) in [
            (1000, 9000),
            (i64::MIN, 5000),
            (5000, i64::MAX),
            (0, 10_000),
        ] {
            let mut set: IntervalSet = odd().rev().collect();
            assert!(set.insert_range(first, last));
            let outside = odd().filter(|value| !(first..=last).contains(value));
            assert_eq!(set.without(&[(first, last)]), outside.collect::<Vec<_>>());
            assert!(set.contains(first) && set.contains(last));
            assert!(set.insert(-1) != (first < 0) && set.contains(-1));
        }
    }

    #[test]
    fn behaves_like_a_btree_set() {
        for seed in 0..50 {
            let mut random = Random::new(seed);
            // A low bound makes ranges merge often; a high one keeps them apart.
            let bound = [8, 64, 10_000, usize::MAX][(seed % 4) as usize];
            let mut set = IntervalSet::new();
            let mut expected = BTreeSet::new();
            for _ in 0..[400, 400, 2000, 5000][(seed % 4) as usize] {
                let value = random.below(bound) as i64;
                assert_eq!(
                    set.insert(value),
                    expected.insert(value),
                    "seed {seed}: whether {value} is new"
                );
                assert_eq!(set.len(), expected.len() as u64, "seed {seed}");
                let next = value.wrapping_add(1);
                assert_eq!(
                    set.contains(next),
                    expected.contains(&next),
                    "seed {seed}: whether the set contains {next}"
                );
            }
            assert!(
                set.iter().eq(expected.iter().copied()),
                "seed {seed}: the set should list the same values as a BTreeSet"
            );
            let ranges: Vec<_> = set.ranges().collect();
            assert!(
                ranges.array_windows().all(|[a, b]| a.1 + 1 < b.0),
                "seed {seed}: adjacent ranges should be merged: {ranges:?}"
            );
        }
    }
}
