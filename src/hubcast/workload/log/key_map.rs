//! A map from the keys of the log that takes little memory.

use std::sync::Arc;

/// The maximum number of keys in a block.
const MAX_KEYS: usize = 64;

/// A sorted map. A key takes its text, its value and some 15 bytes, and about a third of that is
/// free room. In a `BTreeMap` of strings it takes about 60 bytes more.
///
/// The keys are in blocks. Clones share each block until one of them changes it.
#[derive(Clone, Debug, Default)]
pub struct KeyMap<V> {
    /// The blocks in the order of their keys. None is empty.
    blocks: Vec<Arc<Block<V>>>,
}

#[derive(Clone, Debug)]
struct Block<V> {
    /// The keys in their order, one directly after the other.
    text: String,
    /// For each key, where it ends in the text, and its value.
    entries: Vec<(usize, V)>,
}

impl<V> Block<V> {
    /// The position at which a key begins.
    fn start(&self, index: usize) -> usize {
        index
            .checked_sub(1)
            .map_or(0, |before| self.entries[before].0)
    }

    fn key(&self, index: usize) -> &str {
        &self.text[self.start(index)..self.entries[index].0]
    }

    fn is_full(&self) -> bool {
        self.entries.len() >= MAX_KEYS
    }

    /// The index of a key, or as an error the index that it would have.
    fn find(&self, key: &str) -> Result<usize, usize> {
        let (mut start, mut end) = (0, self.entries.len());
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
        for (end, _) in &mut self.entries[index..] {
            *end += key.len();
        }
    }

    /// Removes the keys from an index on, and returns them.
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
    /// The index of the block that has a key or would get it, and the key's index there.
    fn find(&self, key: &str) -> (usize, Result<usize, usize>) {
        let is_before = |block: &Arc<Block<V>>| block.key(block.entries.len() - 1) < key;
        let index = self.blocks.partition_point(is_before);
        let found = self
            .blocks
            .get(index)
            .map_or(Err(0), |block| block.find(key));
        match index.checked_sub(1) {
            // Between two blocks, the key fits into both.
            Some(before) if found == Err(0) && !self.blocks[before].is_full() => {
                (before, Err(self.blocks[before].entries.len()))
            }
            _ => (index, found),
        }
    }

    /// The value of a key.
    pub fn get(&self, key: &str) -> Option<&V> {
        match self.find(key) {
            (block, Ok(index)) => Some(&self.blocks[block].entries[index].1),
            (_, Err(_)) => None,
        }
    }

    /// The value of a key, to change it. A new key gets the default value.
    pub fn value_mut(&mut self, key: &str) -> &mut V {
        let (block, index) = match self.find(key) {
            (block, Ok(index)) => (block, index),
            (block, Err(index)) => self.insert(key, block, index),
        };
        &mut Arc::make_mut(&mut self.blocks[block]).entries[index].1
    }

    /// Inserts a key at the place that [`find`](KeyMap::find) has returned. Returns its new place.
    fn insert(&mut self, key: &str, mut block: usize, mut index: usize) -> (usize, usize) {
        if self.blocks.get(block).is_none_or(|block| block.is_full()) {
            // Keys often arrive in their order. Then full blocks stay full.
            let at = if index == 0 { 0 } else { MAX_KEYS / 2 };
            let first = match self.blocks.get_mut(block) {
                Some(next) if at > 0 => {
                    let rest = Arc::make_mut(next).split_off(at);
                    std::mem::replace(next, Arc::new(rest))
                }
                _ => Arc::new(Block {
                    text: String::new(),
                    entries: Vec::new(),
                }),
            };
            self.blocks.insert(block, first);
            if index > at {
                (block, index) = (block + 1, index - at);
            }
        }
        Arc::make_mut(&mut self.blocks[block]).insert(index, key, V::default());
        (block, index)
    }

    /// All keys with their values, in the order of the keys.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &V)> {
        self.blocks.iter().flat_map(|block| {
            let entries = block.entries.iter().enumerate();
            entries.map(|(index, (_, value))| (block.key(index), value))
        })
    }
}

/// Two maps may have the same keys in other blocks.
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
    fn map_has_the_same_entries_as_a_btree_map_whatever_their_order() {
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
            assert!(
                expected
                    .iter()
                    .all(|(key, value)| map.get(key) == Some(value))
            );
            assert_eq!(map.get("x"), None);
            let fill = expected.len() / map.blocks.len();
            assert!(fill >= MAX_KEYS / 2, "{fill} keys in a block");
        }
    }
}
