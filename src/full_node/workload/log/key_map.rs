//! A memory-efficient map for the log's keys.

use std::sync::Arc;

/// The maximum number of keys in a block.
const MAX_KEYS: usize = 64;

/// A sorted map. Besides its key and value, an entry costs about 15 bytes. Roughly a third of the
/// memory is spare capacity. A `BTreeMap` of strings needs about 60 bytes more per entry.
///
/// Keys are stored in copy-on-write blocks.
#[derive(Clone, Debug, Default)]
pub struct KeyMap<V> {
    /// Sorted, non-empty blocks.
    blocks: Vec<Arc<Block<V>>>,
}

#[derive(Clone, Debug)]
struct Block<V> {
    /// The sorted keys, concatenated.
    text: String,
    /// Each key's end offset in `text`, and its value.
    entries: Vec<(usize, V)>,
}

impl<V> Block<V> {
    /// Where the key with this index starts in `text`.
    fn start(&self, index: usize) -> usize {
        index
            .checked_sub(1)
            .map_or(0, |before| self.entries[before].0)
    }

    fn key(&self, index: usize) -> &str {
        &self.text[self.start(index)..self.entries[index].0]
    }

    fn last_key(&self) -> &str {
        self.key(self.entries.len() - 1)
    }

    fn is_full(&self) -> bool {
        self.entries.len() >= MAX_KEYS
    }

    /// Looks up a key, like `slice::binary_search`.
    fn find(&self, key: &str) -> Result<usize, usize> {
        let mut start = 0;
        let mut end = self.entries.len();
        while start < end {
            let middle = usize::midpoint(start, end);
            match self.key(middle).cmp(key) {
                std::cmp::Ordering::Less => start = middle + 1,
                std::cmp::Ordering::Equal => return Ok(middle),
                std::cmp::Ordering::Greater => end = middle,
            }
        }
        Err(start)
    }

    fn insert(&mut self, index: usize, key: &str, value: V) {
        let start = self.start(index);
        self.text.insert_str(start, key);
        self.entries.insert(index, (start, value));

        // The new key and all later ones end that much further into the text.
        for (end, _) in &mut self.entries[index..] {
            *end += key.len();
        }
    }

    /// Moves the entries from `index` onwards to a new block.
    fn split_off(&mut self, index: usize) -> Block<V> {
        let start = self.start(index);
        let mut entries = self.entries.split_off(index);
        for (end, _) in &mut entries {
            *end -= start;
        }
        let text = self.text.split_off(start);
        Block { text, entries }
    }
}

impl<V: Clone + Default> KeyMap<V> {
    /// The block where `key` belongs, and its index there: `Ok` if the key is present, and `Err`
    /// with the place to insert it if not.
    fn find(&self, key: &str) -> (usize, Result<usize, usize>) {
        let index = self.blocks.partition_point(|block| block.last_key() < key);
        let found = self
            .blocks
            .get(index)
            .map_or(Err(0), |block| block.find(key));

        match index.checked_sub(1) {
            // `Err(0)` means that the key falls after one block and before the next, if any. It can
            // go in either, so use the earlier one if that has room.
            Some(before) if found == Err(0) && !self.blocks[before].is_full() => {
                (before, Err(self.blocks[before].entries.len()))
            }
            _ => (index, found),
        }
    }

    pub fn get(&self, key: &str) -> Option<&V> {
        match self.find(key) {
            (block, Ok(index)) => Some(&self.blocks[block].entries[index].1),
            (_, Err(_)) => None,
        }
    }

    /// Inserts the default value if the key is new.
    pub fn value_mut(&mut self, key: &str) -> &mut V {
        let (block, index) = match self.find(key) {
            (block, Ok(index)) => (block, index),
            (block, Err(index)) => self.insert(key, block, index),
        };
        &mut Arc::make_mut(&mut self.blocks[block]).entries[index].1
    }

    /// Inserts a key at the position from [`find`](KeyMap::find). Returns its final position.
    fn insert(&mut self, key: &str, mut block: usize, mut index: usize) -> (usize, usize) {
        let needs_room = self.blocks.get(block).is_none_or(|block| block.is_full());
        if needs_room && index == 0 {
            // Keys often arrive in order. In that case, leave full blocks full and start a new one.
            let empty = Block {
                text: String::new(),
                entries: Vec::new(),
            };
            self.blocks.insert(block, Arc::new(empty));
        } else if needs_room {
            // The key belongs inside a full block, so split that in two.
            let half = MAX_KEYS / 2;
            let upper_half = Arc::make_mut(&mut self.blocks[block]).split_off(half);
            self.blocks.insert(block + 1, Arc::new(upper_half));
            if index > half {
                block += 1;
                index -= half;
            }
        }

        Arc::make_mut(&mut self.blocks[block]).insert(index, key, V::default());
        (block, index)
    }

    /// All entries, sorted by key.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &V)> {
        self.blocks.iter().flat_map(|block| {
            block
                .entries
                .iter()
                .enumerate()
                .map(|(index, (_, value))| (block.key(index), value))
        })
    }
}

/// Equality ignores block boundaries.
impl<V: Clone + Default + PartialEq> PartialEq for KeyMap<V> {
    fn eq(&self, other: &KeyMap<V>) -> bool {
        self.iter().eq(other.iter())
    }
}

impl<V: Clone + Default + Eq> Eq for KeyMap<V> {}

impl<K: AsRef<str>, V: Clone + Default> Extend<(K, V)> for KeyMap<V> {
    fn extend<I: IntoIterator<Item = (K, V)>>(&mut self, entries: I) {
        for (key, value) in entries {
            *self.value_mut(key.as_ref()) = value;
        }
    }
}

impl<K: AsRef<str>, V: Clone + Default> FromIterator<(K, V)> for KeyMap<V> {
    fn from_iter<I: IntoIterator<Item = (K, V)>>(entries: I) -> KeyMap<V> {
        let mut map = KeyMap { blocks: Vec::new() };
        map.extend(entries);
        map
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeMap;

    #[test]
    fn matches_a_btree_map_in_any_insertion_order() {
        let orders: [fn(u64) -> u64; 4] = [
            |number| number,
            |number| 10_000 - number,
            // A permutation, because 10 007 is prime.
            |number| number * 5003 % 10_007,
            |number| number / 3,
        ];
        for order in orders {
            let mut map = KeyMap::default();
            assert_eq!(map.get("5"), None);
            let mut expected = BTreeMap::new();
            for number in 0..3000 {
                let key = order(number).to_string();
                *map.value_mut(&key) += number;
                *expected.entry(key).or_default() += number;
                if number == 1500 {
                    let earlier = map.clone();
                    *map.value_mut("5") = 7;
                    expected.insert("5".into(), 7);
                    assert_ne!(map, earlier);
                }
            }
            let entries = expected.iter().map(|(key, value)| (key.as_str(), value));
            assert!(map.iter().eq(entries));
            for (key, value) in &expected {
                assert_eq!(map.get(key), Some(value));
            }
            assert_eq!(map.get("x"), None);
            let fill = expected.len() / map.blocks.len();
            assert!(
                fill >= MAX_KEYS / 2,
                "blocks should be at least half full, but average {fill} keys"
            );
        }
    }
}
