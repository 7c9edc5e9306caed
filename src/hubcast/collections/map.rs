//! The ordered map.

use std::borrow::Borrow;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::ops::{Bound, Index, RangeBounds};

use super::order::{self, Found, Indices, Order, Position};

/// A map that iterates in key order, like `BTreeMap`.
#[derive(Clone)]
pub struct OrdMap<K, V> {
    /// In no particular order.
    entries: Vec<(K, V)>,
    order: Order,
}

impl<K, V> OrdMap<K, V> {
    pub const fn new() -> OrdMap<K, V> {
        OrdMap {
            entries: Vec::new(),
            order: Order::new(),
        }
    }

    pub fn len(&self) -> usize {
        self.entries.len()
    }

    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    pub fn clear(&mut self) {
        *self = OrdMap::new();
    }

    pub fn iter(&self) -> Iter<'_, K, V, (&K, &V)> {
        self.select(self.order.all(), |(key, value)| (key, value))
    }

    pub fn keys(&self) -> Iter<'_, K, V, &K> {
        self.select(self.order.all(), |(key, _)| key)
    }

    pub fn values(&self) -> Iter<'_, K, V, &V> {
        self.select(self.order.all(), |(_, value)| value)
    }

    pub fn iter_mut(&mut self) -> impl DoubleEndedIterator<Item = (&K, &mut V)> {
        self.sort_entries();
        self.entries.iter_mut().map(|(key, value)| (&*key, value))
    }

    pub fn values_mut(&mut self) -> impl DoubleEndedIterator<Item = &mut V> {
        self.sort_entries();
        self.entries.iter_mut().map(|(_, value)| value)
    }

    pub fn into_keys(self) -> impl DoubleEndedIterator<Item = K> + ExactSizeIterator {
        self.into_iter().map(|(key, _)| key)
    }

    pub fn into_values(self) -> impl DoubleEndedIterator<Item = V> + ExactSizeIterator {
        self.into_iter().map(|(_, value)| value)
    }

    pub fn first_key_value(&self) -> Option<(&K, &V)> {
        self.iter().next()
    }

    pub fn last_key_value(&self) -> Option<(&K, &V)> {
        self.iter().next_back()
    }

    pub fn retain(&mut self, mut keep: impl FnMut(&K, &mut V) -> bool) {
        self.sort_entries();
        let mut kept = 0;
        for index in 0..self.len() {
            let (key, value) = &mut self.entries[index];
            if keep(key, value) {
                self.entries.swap(kept, index);
                kept += 1;
            }
        }
        if kept < self.len() {
            self.entries.truncate(kept);
            self.order = Order::ascending(kept);
        }
    }

    fn select<'a, T>(
        &'a self,
        indices: Indices<'a>,
        pick: fn(&'a (K, V)) -> T,
    ) -> Iter<'a, K, V, T> {
        let entries = &self.entries;
        Iter {
            entries,
            indices,
            pick,
        }
    }

    #[inline(never)]
    fn sort_entries(&mut self) {
        if !self.order.all().is_sorted() {
            let swap = &mut |one, other| self.entries.swap(one, other);
            order::permute(self.order.to_vec(), swap);
            self.order = Order::ascending(self.len());
        }
    }
}

impl<K: Ord, V> OrdMap<K, V> {
    #[inline(never)]
    fn search<Q: Ord + ?Sized>(&self, key: &Q) -> Found
    where
        K: Borrow<Q>,
    {
        let entries = self.entries.as_slice();
        self.order
            .search(&|index| entries[index].0.borrow().cmp(key))
    }

    pub fn contains_key<Q: Ord + ?Sized>(&self, key: &Q) -> bool
    where
        K: Borrow<Q>,
    {
        self.search(key).is_ok()
    }

    pub fn get<Q: Ord + ?Sized>(&self, key: &Q) -> Option<&V>
    where
        K: Borrow<Q>,
    {
        Some(self.get_key_value(key)?.1)
    }

    pub fn get_key_value<Q: Ord + ?Sized>(&self, key: &Q) -> Option<(&K, &V)>
    where
        K: Borrow<Q>,
    {
        let (key, value) = &self.entries[self.order.get(self.search(key).ok()?)];
        Some((key, value))
    }

    pub fn get_mut<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<&mut V>
    where
        K: Borrow<Q>,
    {
        let at = self.search(key).ok()?;
        Some(self.value_at(at))
    }

    pub fn insert(&mut self, key: K, value: V) -> Option<V> {
        match self.search(&key) {
            Ok(at) => Some(std::mem::replace(self.value_at(at), value)),
            Err(at) => {
                self.insert_at(at, key, value);
                None
            }
        }
    }

    pub fn entry(&mut self, key: K) -> Entry<'_, K, V> {
        let found = self.search(&key);
        let map = self;
        Entry { map, key, found }
    }

    pub fn remove<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<V>
    where
        K: Borrow<Q>,
    {
        let at = self.search(key).ok()?;
        Some(self.remove_at(at).1)
    }

    pub fn pop_first(&mut self) -> Option<(K, V)> {
        (!self.is_empty()).then(|| self.remove_at(Position::default()))
    }

    pub fn range(&self, range: impl RangeBounds<K>) -> Iter<'_, K, V, (&K, &V)> {
        let indices = self.find_range(range.start_bound(), range.end_bound());
        self.select(indices, |(key, value)| (key, value))
    }

    pub(super) fn range_keys(&self, range: impl RangeBounds<K>) -> Iter<'_, K, V, &K> {
        let indices = self.find_range(range.start_bound(), range.end_bound());
        self.select(indices, |(key, _)| key)
    }

    fn find_range(&self, start: Bound<&K>, end: Bound<&K>) -> Indices<'_> {
        let search = |bound: Bound<&K>| bound.map(|key| self.search(key));
        self.order.range(search(start), search(end))
    }

    fn value_at(&mut self, at: Position) -> &mut V {
        &mut self.entries[self.order.get(at)].1
    }

    fn insert_at(&mut self, at: Position, key: K, value: V) -> &mut V {
        let index = self.len();
        self.order.insert(at, index);
        self.entries.push((key, value));
        &mut self.entries[index].1
    }

    fn remove_at(&mut self, at: Position) -> (K, V) {
        // The last entry fills the gap.
        let index = self.order.get(at);
        let (Ok(moved) | Err(moved)) = self.search(&self.entries[self.len() - 1].0);
        self.order.set(moved, index);
        self.order.remove(at);
        self.entries.swap_remove(index)
    }
}

/// A key's place in a map, which may be vacant.
pub struct Entry<'a, K, V> {
    map: &'a mut OrdMap<K, V>,
    key: K,
    found: Found,
}

impl<'a, K: Ord, V> Entry<'a, K, V> {
    pub fn or_insert_with(self, create: impl FnOnce() -> V) -> &'a mut V {
        match self.found {
            Ok(at) => self.map.value_at(at),
            Err(at) => self.map.insert_at(at, self.key, create()),
        }
    }

    pub fn or_insert(self, value: V) -> &'a mut V {
        self.or_insert_with(|| value)
    }

    pub fn or_default(self) -> &'a mut V
    where
        V: Default,
    {
        self.or_insert_with(V::default)
    }
}

/// Iterates over a map in key order, and yields a part `T` of each entry.
pub struct Iter<'a, K, V, T> {
    entries: &'a [(K, V)],
    indices: Indices<'a>,
    pick: fn(&'a (K, V)) -> T,
}

impl<K, V, T> Clone for Iter<'_, K, V, T> {
    fn clone(&self) -> Self {
        let indices = self.indices.clone();
        Iter { indices, ..*self }
    }
}

impl<K, V, T> Iterator for Iter<'_, K, V, T> {
    type Item = T;

    fn next(&mut self) -> Option<T> {
        Some((self.pick)(&self.entries[self.indices.next()?]))
    }
}

impl<K, V, T> DoubleEndedIterator for Iter<'_, K, V, T> {
    fn next_back(&mut self) -> Option<T> {
        Some((self.pick)(&self.entries[self.indices.next_back()?]))
    }
}

impl<'a, K, V> IntoIterator for &'a OrdMap<K, V> {
    type Item = (&'a K, &'a V);
    type IntoIter = Iter<'a, K, V, Self::Item>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter()
    }
}

impl<K, V> IntoIterator for OrdMap<K, V> {
    type Item = (K, V);
    type IntoIter = std::vec::IntoIter<(K, V)>;

    fn into_iter(mut self) -> Self::IntoIter {
        self.sort_entries();
        self.entries.into_iter()
    }
}

impl<K: Ord, V> Extend<(K, V)> for OrdMap<K, V> {
    fn extend<I: IntoIterator<Item = (K, V)>>(&mut self, entries: I) {
        for (key, value) in entries {
            self.insert(key, value);
        }
    }
}

impl<K: Ord, V> FromIterator<(K, V)> for OrdMap<K, V> {
    fn from_iter<I: IntoIterator<Item = (K, V)>>(entries: I) -> OrdMap<K, V> {
        let mut map = OrdMap::new();
        map.extend(entries);
        map
    }
}

impl<K: Ord, V, const N: usize> From<[(K, V); N]> for OrdMap<K, V> {
    fn from(entries: [(K, V); N]) -> OrdMap<K, V> {
        entries.into_iter().collect()
    }
}

impl<K: Ord + Borrow<Q>, Q: Ord + ?Sized, V> Index<&Q> for OrdMap<K, V> {
    type Output = V;

    fn index(&self, key: &Q) -> &V {
        self.get(key).expect("the key should be in the map")
    }
}

impl<K, V> Default for OrdMap<K, V> {
    fn default() -> OrdMap<K, V> {
        OrdMap::new()
    }
}

impl<K: PartialEq, V: PartialEq> PartialEq for OrdMap<K, V> {
    fn eq(&self, other: &OrdMap<K, V>) -> bool {
        self.iter().eq(other)
    }
}

impl<K: Eq, V: Eq> Eq for OrdMap<K, V> {}

impl<K: Hash, V: Hash> Hash for OrdMap<K, V> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.len().hash(state);
        self.iter().for_each(|entry| entry.hash(state));
    }
}

impl<K: fmt::Debug, V: fmt::Debug> fmt::Debug for OrdMap<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self).finish()
    }
}
