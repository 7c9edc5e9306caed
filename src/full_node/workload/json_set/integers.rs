//! The values that are signed 64-bit integers. They compress into ranges, where a million take a
//! few bytes.

use crate::interval_set::IntervalSet;
use crate::item::buckets::mix;
use crate::item::{Buckets, Ranges};
use crate::limits::{Limit, Limits};

/// A set of integers.
#[derive(Clone, Debug, Default)]
pub struct Integers {
    pub values: IntervalSet,
    pub limits: Limits,
}

impl Integers {
    /// The lowest ranges. Dense values need few, but for sparse ones a complete list would be
    /// longer than the values themselves.
    pub fn digest(&self) -> Ranges {
        let count = self
            .limits
            .cap(Limit::DigestRanges, self.values.count_ranges());
        Ranges(self.values.ranges().take(count).collect())
    }

    /// The values that a neighbour with this digest lacks.
    pub fn missing(&self, have: &Ranges) -> Vec<i64> {
        self.values.without(&have.0)
    }

    /// Hashes of the values above the digest's ranges.
    pub fn buckets(&self) -> Option<Buckets> {
        let rest = self.values.without(&self.digest().0);
        (!rest.is_empty()).then(|| hash_values(&rest))
    }

    /// Like [`missing`](Integers::missing), for a neighbour that has sent its buckets too.
    pub fn missing_from_buckets(&self, have: &Ranges, buckets: &Buckets) -> Vec<i64> {
        let mut values = self.missing(have);

        // The neighbour's ranges are exact as far as they go. Its buckets cover the values above
        // them, so of those, send only the ones whose bucket differs.
        let is_hashed = |value: &i64| have.0.last().is_none_or(|(_, last)| value > last);
        let rest = &values[values.partition_point(|value| !is_hashed(value))..];
        let differs = hash_values(rest).compare(buckets);
        values.retain(|value| !is_hashed(value) || differs(mix(*value as u64)));
        values
    }
}

/// Summarises `values` in buckets. One hash picks a value's bucket, and a second is added to it.
fn hash_values(values: &[i64]) -> Buckets {
    let mut buckets = Buckets::new(values.len());
    for value in values {
        let key = mix(*value as u64);
        buckets.add(key, mix(key));
    }
    buckets
}
