//! Items and digests: what nodes send each other, and the vocabulary that all layers share.
//!
//! Links, gossip and the replicated log carry [items](crate::workload) without knowing which
//! workload created them. The public types are exported from [`workload`](crate::workload).

pub(crate) mod buckets;
mod crc32;
mod effects;
pub(crate) mod spelling;
pub mod verbatim;

use crate::json::{self, Json};
pub use buckets::Buckets;
pub use crc32::crc32;
pub use effects::{Effects, NodeInfo};

/// An [item](crate::workload): how it is encoded, and where it is sent.
pub trait Item: Clone + std::fmt::Debug + PartialEq + 'static {
    /// A description of the JSON that [`read`](Item::read) accepts, for error messages.
    const WHAT: &'static str;

    /// Appends the item as JSON.
    fn write(&self, out: &mut Vec<u8>);

    /// Reads an item. Returns `None` if `json` is not one.
    fn read(json: &Json<'_>) -> Option<Self>;

    /// Where the item is sent.
    fn route(&self) -> Route {
        Route::All
    }

    /// Whether an item for [one node](Route::To) goes straight there instead of along the tree.
    fn is_direct(&self) -> bool {
        false
    }

    /// Whether each hop checks that the next hop is responsive. A sender sets this after a timeout,
    /// or if it has never had a reply.
    fn checks_route(&self) -> bool {
        false
    }

    /// The variable part of the item's JSON length, in bytes.
    ///
    /// Messages and records have a weight limit. Small fixed-size items weigh 0.
    fn weight(&self) -> usize {
        0
    }
}

/// Where an item is sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Route {
    /// To all other nodes, with the next batch.
    All,
    /// Only to the node with this index, immediately. An undeliverable item is dropped.
    To(usize),
    /// From a hub to all nodes below it: immediately along the path to the node with this index,
    /// and with the next batch elsewhere. It also crosses every open backup link.
    Down(usize),
    /// Nowhere: the item is only written to this node's journal.
    Journal,
}

/// A [digest](crate::link) of a node's state. A neighbour that receives it sends the missing items.
pub trait Digest: Sized {
    /// A description of the JSON that [`read`](Digest::read) accepts, for error messages.
    const WHAT: &'static str;

    /// Appends the digest as JSON.
    fn write(&self, out: &mut Vec<u8>);

    /// Reads a digest. Returns `None` if `json` is not one.
    fn read(json: &Json<'_>) -> Option<Self>;
}

/// 128-bit FNV-1a (draft-eastlake-fnv), for digests.
pub(crate) fn fnv(bytes: impl Iterator<Item = u8>) -> u128 {
    const OFFSET_BASIS: u128 = 0x6c62_272e_07bb_0142_62b8_2175_6295_c58d;
    const PRIME: u128 = (1 << 88) + 0x13b;

    bytes.fold(OFFSET_BASIS, |hash, byte| {
        (hash ^ u128::from(byte)).wrapping_mul(PRIME)
    })
}

/// For workloads whose state cannot be summarised: the neighbour sends all its items.
impl Digest for () {
    const WHAT: &'static str = "null";

    fn write(&self, out: &mut Vec<u8>) {
        Json::Null.encode(out);
    }

    fn read(json: &Json<'_>) -> Option<()> {
        matches!(json, Json::Null).then_some(())
    }
}

/// A digest of a set of integers: disjoint inclusive ranges, in ascending order.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Ranges(pub Vec<(i64, i64)>);

impl Ranges {
    /// Whether a range contains `value`.
    pub(crate) fn contains(&self, value: i64) -> bool {
        let index = self.0.partition_point(|(_, last)| *last < value);
        self.0.get(index).is_some_and(|(first, _)| *first <= value)
    }

    /// Whether each of the other's ranges lies within one of these.
    pub(crate) fn covers(&self, other: &Ranges) -> bool {
        other.0.iter().all(|(first, last)| {
            self.0
                .iter()
                .any(|(own_first, own_last)| own_first <= first && last <= own_last)
        })
    }
}

impl Digest for Ranges {
    const WHAT: &'static str = "disjoint [first, last] ranges in ascending order";

    fn write(&self, out: &mut Vec<u8>) {
        json::list(out, &self.0, |(first, last), out| {
            json::list(out, [*first, *last], json::encode_int);
        });
    }

    fn read(json: &Json<'_>) -> Option<Ranges> {
        let mut ranges: Vec<(i64, i64)> = Vec::new();
        for range in json.as_array()? {
            let [Json::Int(first), Json::Int(last)] = range.as_array()? else {
                return None;
            };
            let is_disjoint = ranges.last().is_none_or(|previous| previous.1 < *first);
            if first > last || !is_disjoint {
                return None;
            }
            ranges.push((*first, *last));
        }
        Some(Ranges(ranges))
    }
}

impl Item for i64 {
    const WHAT: &'static str = "an integer";

    #[inline]
    fn write(&self, out: &mut Vec<u8>) {
        json::encode_int(*self, out);
    }

    fn read(json: &Json<'_>) -> Option<i64> {
        json.as_int()
    }
}

/// An inclusive run of integers: `[0,812]`, or `815` for a single value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Run(pub i64, pub i64);

impl Item for Run {
    const WHAT: &'static str = "an integer or a [first, last] range";

    fn write(&self, out: &mut Vec<u8>) {
        let Run(first, last) = *self;
        if first == last {
            json::encode_int(first, out);
        } else {
            json::list(out, [first, last], json::encode_int);
        }
    }

    fn read(json: &Json<'_>) -> Option<Run> {
        if let Json::Int(value) = json {
            return Some(Run(*value, *value));
        }
        match json.as_array()? {
            [Json::Int(first), Json::Int(last)] if first <= last => Some(Run(*first, *last)),
            _ => None,
        }
    }
}

/// Appends numbers below 2^63 as an array.
pub(crate) fn write_numbers(numbers: &[u64], out: &mut Vec<u8>) {
    json::list(out, numbers, |number, out| json::encode_count(*number, out));
}

/// Reads an array of exactly `N` numbers. Returns `None` if `json` is not one.
pub(crate) fn read_numbers<const N: usize>(json: &Json<'_>) -> Option<[u64; N]> {
    let numbers: Vec<u64> = json
        .as_array()?
        .iter()
        .map(Json::as_count)
        .collect::<Option<_>>()?;
    numbers.try_into().ok()
}
