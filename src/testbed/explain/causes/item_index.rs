//! An index from items to the messages that carry them.
//!
//! A node that gossips its whole state puts every item into every message, so a list per item would
//! grow quadratically with the run's length. Such messages hold long ranges of items, and a segment
//! tree stores each range in a logarithmic number of places.

use std::ops::Range;

/// The messages that carry each item. Both are identified by their indices.
#[derive(Clone, Debug, Default)]
pub struct ItemIndex {
    /// Segment `n` covers the items of segments `2n` and `2n + 1`. The second half of the list has
    /// one segment for each item.
    segments: Vec<Vec<u32>>,
}

impl ItemIndex {
    /// Creates an empty index for `items` items.
    pub fn new(items: usize) -> ItemIndex {
        ItemIndex {
            segments: vec![Vec::new(); 2 * items],
        }
    }

    /// Records that a message carries these items. Messages must be inserted in ascending order.
    pub fn insert(&mut self, items: Range<usize>, message: usize) {
        let leaves = self.segments.len() / 2;
        let (mut start, mut end) = (leaves + items.start, leaves + items.end);
        while start < end {
            if start % 2 == 1 {
                self.segments[start].push(message as u32);
            }
            if end % 2 == 1 {
                self.segments[end - 1].push(message as u32);
            }
            (start, end) = (start.div_ceil(2), end / 2);
        }
    }

    /// The segments that cover an item.
    fn segments_of(&self, item: usize) -> impl Iterator<Item = &Vec<u32>> {
        let leaf = self.segments.len() / 2 + item;
        std::iter::successors(Some(leaf), |&segment| (segment > 1).then_some(segment / 2))
            .map(|segment| &self.segments[segment])
    }

    /// The messages that carry an item, in ascending order.
    pub fn get(&self, item: usize) -> Vec<usize> {
        let mut messages: Vec<usize> = self
            .segments_of(item)
            .flatten()
            .map(|&message| message as usize)
            .collect();
        // The stable sort merges lists that are already sorted.
        messages.sort();
        messages.dedup();
        messages
    }

    /// Whether a message carries an item.
    pub fn contains(&self, item: usize, message: usize) -> bool {
        self.segments_of(item)
            .any(|segment| segment.binary_search(&(message as u32)).is_ok())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_exactly_the_messages_whose_ranges_contain_an_item() {
        for items in 1..20 {
            let ranges: Vec<Range<usize>> = (0..items)
                .flat_map(|start| (start..=items).map(move |end| start..end))
                .collect();
            let mut index = ItemIndex::new(items);
            for (message, range) in ranges.iter().enumerate() {
                index.insert(range.clone(), message);
            }
            for item in 0..items {
                let expected: Vec<usize> = (0..ranges.len())
                    .filter(|&message| ranges[message].contains(&item))
                    .collect();
                assert_eq!(
                    index.get(item),
                    expected,
                    "the messages that contain item {item} of {items}"
                );
            }
        }
    }

    #[test]
    fn a_full_state_message_takes_logarithmic_space() {
        let mut index = ItemIndex::new(10_000);
        index.insert(0..9_999, 7);
        assert!(index.segments.iter().flatten().count() <= 2 * 14);
    }
}
