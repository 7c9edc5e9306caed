//! Deprecated names for std's ordered collections and sorts.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};

/// An ordered map.
#[deprecated(note = "use `std::collections::BTreeMap`")]
pub type OrdMap<K, V> = BTreeMap<K, V>;

/// An ordered set.
#[deprecated(note = "use `std::collections::BTreeSet`")]
pub type OrdSet<T> = BTreeSet<T>;

/// Stable sorting for slices.
#[deprecated(note = "use the `sort` methods of slices")]
pub trait Sort<T> {
    /// Forwards to `sort_by`.
    fn order_by(&mut self, compare: &dyn Fn(&T, &T) -> Ordering);

    /// Like `sort_by_key`.
    fn order_by_key<K: Ord>(&mut self, key: impl Fn(&T) -> K) {
        self.order_by(&|one, other| key(one).cmp(&key(other)));
    }

    /// Forwards to `sort_by_cached_key`.
    fn order_by_cached_key<K: Ord>(&mut self, key: impl Fn(&T) -> K);

    /// Like `sort`.
    fn order(&mut self)
    where
        T: Ord,
    {
        self.order_by(&T::cmp);
    }
}

#[allow(deprecated)]
impl<T> Sort<T> for [T] {
    fn order_by(&mut self, compare: &dyn Fn(&T, &T) -> Ordering) {
        self.sort_by(compare);
    }

    fn order_by_cached_key<K: Ord>(&mut self, key: impl Fn(&T) -> K) {
        self.sort_by_cached_key(key);
    }
}
