//! The versions of lists that reads have shown.
//!
//! A version consists of the version before it and one more element. So the versions of a key form
//! a tree, and the checker stores one number for each read instead of a list. If every append went
//! to the end of one list, the tree is a single path, and the path is the order of the appends.

use std::collections::BTreeMap;

/// The index of a version in [`Versions`].
pub type VersionId = usize;

/// A list that is not empty.
#[derive(Debug)]
pub struct Version {
    pub key: i64,
    /// The version without the last element. `None` if that list is empty.
    pub before: Option<VersionId>,
    pub last: i64,
    /// The number of elements.
    pub length: usize,
    /// The first transaction that read this list, or a longer one that begins with it.
    pub reader: usize,
}

/// All versions that reads have shown. The index of a version is higher than that of the version
/// before it.
#[derive(Debug, Default)]
pub struct Versions {
    all: Vec<Version>,
    /// For a version and an element, the version after an append of this element.
    next: BTreeMap<(i64, Option<VersionId>, i64), VersionId>,
}

impl Versions {
    /// Transaction `reader` read these elements of `key`. Returns the version, or `None` if there
    /// are no elements.
    pub fn insert(&mut self, reader: usize, key: i64, elements: &[i64]) -> Option<VersionId> {
        let mut before = None;
        for (place, &last) in elements.iter().enumerate() {
            let next = *self.next.entry((key, before, last)).or_insert_with(|| {
                self.all.push(Version {
                    key,
                    before,
                    last,
                    length: place + 1,
                    reader,
                });
                self.all.len() - 1
            });
            before = Some(next);
        }
        before
    }

    /// The version with this index.
    pub fn get(&self, id: VersionId) -> &Version {
        &self.all[id]
    }

    /// All versions with their indices. The version before each one comes earlier.
    pub fn iter(&self) -> impl Iterator<Item = (VersionId, &Version)> {
        self.all.iter().enumerate()
    }

    /// The last element of a version. `None` for the empty list.
    pub fn last(&self, id: Option<VersionId>) -> Option<i64> {
        id.map(|id| self.all[id].last)
    }

    /// A version and all versions before it, newest first.
    pub fn ancestors(&self, id: Option<VersionId>) -> impl Iterator<Item = VersionId> {
        std::iter::successors(id, |&id| self.all[id].before)
    }

    /// The elements of a version, in order.
    pub fn elements(&self, id: Option<VersionId>) -> Vec<i64> {
        let mut elements: Vec<i64> = self.ancestors(id).map(|id| self.all[id].last).collect();
        elements.reverse();
        elements
    }

    /// The longest version of each key. If there are several, it is the first one that was read.
    pub fn longest(&self) -> BTreeMap<i64, VersionId> {
        let mut longest: BTreeMap<i64, VersionId> = BTreeMap::new();
        for (id, version) in self.iter() {
            let best = longest.entry(version.key).or_insert(id);
            if version.length > self.all[*best].length {
                *best = id;
            }
        }
        longest
    }
}
