//! Bucket hashes: a summary of a state that is too large or too scattered to list.
//!
//! Each element belongs to a bucket, by the hash of its key. A bucket's hash is the sum of its
//! elements' hashes, so their order does not matter. A neighbour sends the elements of the buckets
//! that differ. With about [`BUCKET_SIZE`] elements per bucket, the summary takes a byte or two per
//! element, and each real difference drags along one bucket.
//!
//! The number of buckets is a power of two, so two summaries of different sizes can be compared by
//! folding the larger one.

use super::Digest;
use crate::json::{self, Json};

/// The number of elements per bucket to aim for.
const BUCKET_SIZE: usize = 16;

/// The most buckets: 1 MiB of text. Beyond a million elements, the buckets grow instead.
pub(crate) const MAX_BUCKETS: usize = 1 << 16;

/// Hexadecimal digits per bucket.
const DIGITS: usize = 16;

/// A hash for each bucket of a state.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Buckets(Vec<u64>);

/// Scrambles a number (the finaliser of SplitMix64).
pub(crate) fn mix(number: u64) -> u64 {
    let number = number.wrapping_add(0x9e37_79b9_7f4a_7c15);
    let number = (number ^ (number >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let number = (number ^ (number >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    number ^ (number >> 31)
}

impl Buckets {
    /// Empty buckets for this many elements.
    pub(crate) fn new(elements: usize) -> Buckets {
        Buckets(vec![0; Buckets::count_for(elements)])
    }

    /// How many buckets suit this many elements.
    pub(crate) fn count_for(elements: usize) -> usize {
        (elements / BUCKET_SIZE)
            .min(MAX_BUCKETS)
            .next_power_of_two()
    }

    pub(crate) fn hashes(&self) -> &[u64] {
        &self.0
    }

    pub(crate) fn from_hashes(hashes: &[u64]) -> Buckets {
        Buckets(hashes.to_vec())
    }

    /// Adds an element's hash to the bucket of its key. Adding the negation removes it.
    pub(crate) fn add(&mut self, key: u64, hash: u64) {
        // The length is a power of two, so this is `key % length`.
        let index = key as usize & (self.0.len() - 1);
        self.0[index] = self.0[index].wrapping_add(hash);
    }

    /// The same state in `count` buckets, which must be a power of two and not more than now.
    /// Folding 8 into 4 adds bucket 5 to bucket 1, which is where its keys belong modulo 4.
    pub(crate) fn fold(&self, count: usize) -> Buckets {
        let mut folded = Buckets(vec![0; count]);
        for (index, hash) in (0..).zip(&self.0) {
            folded.add(index, *hash);
        }
        folded
    }

    /// Returns a test for whether the two states differ in the bucket of a key.
    pub(crate) fn compare(&self, other: &Buckets) -> impl Fn(u64) -> bool + use<> {
        let count = self.0.len().min(other.0.len()).max(1);
        let own = self.fold(count);
        let other = other.fold(count);

        move |key| {
            let index = key as usize & (count - 1);
            own.0[index] != other.0[index]
        }
    }
}

impl Digest for Buckets {
    const WHAT: &'static str = "16 hexadecimal digits for each of 2^n buckets";

    fn write(&self, out: &mut Vec<u8>) {
        let digits: String = self.0.iter().map(|hash| format!("{hash:016x}")).collect();
        json::encode_str(&digits, out);
    }

    fn read(json: &Json<'_>) -> Option<Buckets> {
        let text = json.as_str()?;
        let count = text.len() / DIGITS;
        if count * DIGITS != text.len() || !count.is_power_of_two() {
            return None;
        }

        (0..count)
            .map(|index| {
                let digits = text.get(index * DIGITS..(index + 1) * DIGITS)?;
                u64::from_str_radix(digits, 16).ok()
            })
            .collect::<Option<_>>()
            .map(Buckets)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn buckets(size: usize, elements: std::ops::Range<u64>) -> Buckets {
        let mut buckets = Buckets::new(size);
        elements.map(mix).for_each(|hash| buckets.add(hash, hash));
        buckets
    }

    #[test]
    fn summaries_of_different_sizes_show_the_one_bucket_that_differs() {
        let differs = buckets(1000, 0..1000).compare(&buckets(usize::MAX, 0..1001));
        assert!(differs(mix(1000)));
        assert_eq!((0..64).filter(|key| differs(*key)).count(), 1);
        assert_eq!(Buckets::count_for(usize::MAX), MAX_BUCKETS);
    }

    #[test]
    fn only_a_power_of_two_of_whole_hashes_is_read() {
        let (original, mut text) = (buckets(100, 0..100), Vec::new());
        original.write(&mut text);
        assert_eq!(Buckets::read(&Json::parse(&text).unwrap()), Some(original));
        for wrong in [String::new(), "0".repeat(17), "0".repeat(48), "é".repeat(8)] {
            assert_eq!(Buckets::read(&Json::String(wrong.into())), None);
        }
    }
}
