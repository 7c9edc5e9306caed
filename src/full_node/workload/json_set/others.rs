//! The values that are not integers, and the [`Buckets`] that summarise them.

use std::collections::BTreeSet;

use crate::item::buckets::{Buckets, MAX_BUCKETS, mix};
use crate::item::verbatim::Verbatim;

/// If a neighbour lacks one value, its whole bucket is resent. The cost of that is in bytes, so the
/// number of buckets follows the values' size rather than their number. At this many bytes each,
/// the digest is at most a quarter of the size of what it summarises.
const BYTES_PER_BUCKET: usize = 128;

/// With this many buckets for each value, few values share one, and more would gain little.
const MAX_BUCKETS_PER_VALUE: usize = 16;

/// A set of JSON values, compared as text.
#[derive(Clone, Debug, Default)]
pub struct Others {
    values: BTreeSet<Verbatim>,
    /// The values' total length.
    bytes: usize,
    /// Each new value updates these, so a digest is quick.
    buckets: Buckets,
}

impl Others {
    pub fn values(&self) -> &BTreeSet<Verbatim> {
        &self.values
    }

    /// Adds a value. Returns whether it is new.
    pub fn insert(&mut self, value: &Verbatim) -> bool {
        if !self.values.insert(value.clone()) {
            return false;
        }
        self.bytes += value.weight();

        let count = (self.bytes / BYTES_PER_BUCKET)
            .min(self.values.len() * MAX_BUCKETS_PER_VALUE)
            .min(MAX_BUCKETS)
            .next_power_of_two();
        if count == self.buckets.hashes().len() {
            add_hash(&mut self.buckets, value);
        } else {
            // The count is a power of two, so this happens only a few times.
            self.buckets = Buckets::from_hashes(&vec![0; count]);
            for value in &self.values {
                add_hash(&mut self.buckets, value);
            }
        }
        true
    }

    /// The summary for a neighbour; `None` if there are no values.
    pub fn digest(&self) -> Option<Buckets> {
        (!self.values.is_empty()).then(|| self.buckets.clone())
    }

    /// The values that a neighbour with this digest may lack.
    pub fn missing(&self, have: Option<&Buckets>) -> impl Iterator<Item = Verbatim> {
        let differs = have.map(|have| self.buckets.compare(have));
        self.values
            .iter()
            .filter(move |value| differs.as_ref().is_none_or(|differs| differs(value.hash())))
            .cloned()
    }
}

fn add_hash(buckets: &mut Buckets, value: &Verbatim) {
    let key = value.hash();
    buckets.add(key, mix(key));
}
