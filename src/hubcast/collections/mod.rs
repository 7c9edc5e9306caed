//! An ordered map, an ordered set and a stable sort that are quick to compile.
//!
//! The compiler generates a generic algorithm afresh for every type that it is used with. For
//! std's B-tree, that is dozens of functions per pair of key and value types, and for its sort,
//! dozens per closure. With over a hundred of each, they would be half of the testbed's code.
//!
//! Here the algorithms see only indices, and compare through a `dyn` closure, so they are compiled
//! once (`order.rs`). What remains per type is a `Vec` and a few short methods. The price is an
//! indirect call per comparison, so the hottest paths use std's collections.
//!
//! The methods behave like those of the same name in std.

mod map;
mod order;
mod set;
#[cfg(test)]
mod tests;

use std::cmp::Ordering;

pub use map::OrdMap;
pub use set::OrdSet;

/// Stable sorting for slices. Use std's `sort_unstable` for `usize`, `u64` and `i64`, and its
/// `sort` for the values of a read, which are nearly in order already.
pub trait Sort<T> {
    /// Like `sort_by`.
    fn order_by(&mut self, compare: &dyn Fn(&T, &T) -> Ordering);

    /// Like `sort_by_key`.
    fn order_by_key<K: Ord>(&mut self, key: impl Fn(&T) -> K) {
        self.order_by(&|one, other| key(one).cmp(&key(other)));
    }

    /// Like `sort_by_cached_key`.
    fn order_by_cached_key<K: Ord>(&mut self, key: impl Fn(&T) -> K);

    /// Like `sort`.
    fn order(&mut self)
    where
        T: Ord,
    {
        self.order_by(&T::cmp);
    }
}

impl<T> Sort<T> for [T] {
    fn order_by(&mut self, compare: &dyn Fn(&T, &T) -> Ordering) {
        let sorted = order::sort(self.len(), &|one, other| compare(&self[one], &self[other]));
        order::permute(sorted, &mut |one, other| self.swap(one, other));
    }

    fn order_by_cached_key<K: Ord>(&mut self, key: impl Fn(&T) -> K) {
        let keys: Vec<K> = self.iter().map(key).collect();
        let sorted = order::sort(self.len(), &|one, other| keys[one].cmp(&keys[other]));
        order::permute(sorted, &mut |one, other| self.swap(one, other));
    }
}
