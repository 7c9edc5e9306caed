//! How the results of set reads are stored, in `history.jsonl` and in memory.
//!
//! A read is recorded as inclusive ranges. Sets are unordered, so the ranges are sorted, and
//! duplicate values follow in separate ranges:
//!
//! ```text
//! {"t":105210,"client":"c3","event":"ok","op":"read","ranges":[[0,4],[7,7]]}
//! {"t":905210,"client":"c3","event":"ok","op":"read","added":[[8,9]]}
//! ```
//!
//! A node that loses values accumulates gaps, and repeating them in every read would make the
//! history quadratic. So a read with many ranges lists only the values `added` since the client's
//! previous read, provided none have disappeared.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;

use hubcast::json::{self, Json, Object};

use super::event::read_pair;

/// Reads with up to this many ranges are always recorded in full.
const MAX_FULL_RANGES: usize = 64;

/// A (count, value) pair, where the count is how often the value occurred earlier in the read.
type Occurrence = (usize, i64);

/// Encodes a run's reads.
#[derive(Debug, Default)]
pub struct ReadEncoder {
    /// Each client's previous read, sorted, if it had many ranges.
    previous: BTreeMap<usize, Vec<Occurrence>>,
}

impl ReadEncoder {
    /// Adds the values a client read to its history line.
    pub fn encode(&mut self, client: usize, mut values: Vec<i64>, line: &mut Object<'_>) {
        values.sort();
        let mut read: Vec<Occurrence> = values
            .chunk_by(|a, b| a == b)
            .flat_map(|same| same.iter().copied().enumerate())
            .collect();
        read.sort_unstable();
        let (mut name, mut listed) = ("ranges", ranges(&read));
        let previous = self.previous.remove(&client);
        if listed.len() > MAX_FULL_RANGES {
            if let Some(added) = previous.and_then(|previous| find_added(&previous, &read)) {
                (name, listed) = ("added", ranges(&added));
            }
            self.previous.insert(client, read);
        }
        line.list(name, listed, |ends, out| {
            json::list(out, ends, json::encode_int)
        });
    }
}

/// The entries added between `old` and `new`, both sorted; `None` if any were removed.
fn find_added(old: &[Occurrence], new: &[Occurrence]) -> Option<Vec<Occurrence>> {
    let mut old = old.iter().peekable();
    let added = new
        .iter()
        .filter(|value| old.next_if_eq(value).is_none())
        .copied()
        .collect();
    old.peek().is_none().then_some(added)
}

fn ranges(sorted: &[Occurrence]) -> Vec<[i64; 2]> {
    sorted
        .chunk_by(|a, b| a.0 == b.0 && a.1.checked_add(1) == Some(b.1))
        .map(|run| [run[0].1, run[run.len() - 1].1])
        .collect()
}

/// The values a read returned. Shares storage with later reads that extend it.
#[derive(Clone, Debug, Default)]
pub struct Shown {
    series: Rc<RefCell<Series>>,
    /// How many ranges in the series belong to this read.
    length: usize,
}

/// A full read and the incremental reads that extend it.
#[derive(Debug, Default)]
struct Series {
    ranges: Vec<(i64, i64)>,
    /// Maps each range's first value to its position. Ranges of duplicates are excluded.
    positions: BTreeMap<i64, usize>,
}

impl Series {
    /// The position of the first range containing `value`.
    fn find(&self, value: i64) -> Option<usize> {
        let (_, &position) = self.positions.range(..=value).next_back()?;
        (value <= self.ranges[position].1).then_some(position)
    }
}

impl Shown {
    /// Whether the read returned this value.
    pub fn contains(&self, value: i64) -> bool {
        let position = self.series.borrow().find(value);
        position.is_some_and(|position| position < self.length)
    }

    /// The values in ascending order, including duplicates.
    pub fn values(&self) -> Vec<i64> {
        let ranges = &self.series.borrow().ranges[..self.length];
        let mut values: Vec<i64> = ranges
            .iter()
            .flat_map(|&(first, last)| first..=last)
            .collect();
        values.sort();
        values
    }
}

/// Decodes a history's reads, in order.
#[derive(Debug, Default)]
pub struct ReadDecoder {
    previous: BTreeMap<usize, Shown>,
}

impl ReadDecoder {
    /// Decodes the values on a client's history line; `None` if it is not a set read.
    pub fn decode(&mut self, client: usize, line: &Json<'_>) -> Option<Shown> {
        let (series, listed) = match line.get("added") {
            Some(added) => (Rc::clone(&self.previous.get(&client)?.series), added),
            None => (Rc::default(), line.get("ranges")?),
        };
        let mut all = series.borrow_mut();
        for (first, last) in listed.as_array()?.iter().filter_map(read_pair) {
            // Older recordings keep the node's order, so their ranges may partly overlap.
            let mut from = Some(first);
            while let Some(first) = from.filter(|first| *first <= last) {
                let position = all.ranges.len();
                let end = match all.find(first) {
                    Some(repeated) => all.ranges[repeated].1,
                    None => {
                        let next = all.positions.range(first..).next();
                        let end = next.map_or(last, |(next, _)| next - 1);
                        all.positions.insert(first, position);
                        end
                    }
                };
                all.ranges.push((first, end.min(last)));
                from = end.checked_add(1);
            }
        }
        let length = all.ranges.len();
        drop(all);
        let shown = Shown { series, length };
        self.previous.insert(client, shown.clone());
        Some(shown)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::support::rng::Rng;

    fn encode(encoder: &mut ReadEncoder, client: usize, values: &[i64]) -> String {
        let mut out = Vec::new();
        json::object(&mut out, |line| {
            encoder.encode(client, values.to_vec(), line)
        });
        String::from_utf8(out).unwrap()
    }

    fn decode(decoder: &mut ReadDecoder, client: usize, line: &str) -> Shown {
        let line = Json::parse(line.as_bytes()).unwrap();
        decoder.decode(client, &line).unwrap()
    }

    #[test]
    fn unordered_reads_encode_compactly_and_keep_duplicates() {
        let line = |values: &[i64]| encode(&mut ReadEncoder::default(), 0, values);
        assert_eq!(line(&[3, 0, 7, 2, 1]), r#"{"ranges":[[0,3],[7,7]]}"#);
        assert_eq!(
            line(&[2, 1, 0, 0, 1, 2, 1]),
            r#"{"ranges":[[0,2],[0,2],[1,1]]}"#
        );
    }

    #[test]
    fn reads_stay_short_when_every_other_value_is_lost() {
        let mut encoder = ReadEncoder::default();
        let values: Vec<i64> = (0..500).map(|value| value * 2).collect();
        encode(&mut encoder, 0, &values[..498]);
        let line = encode(&mut encoder, 0, &values);
        assert_eq!(line, r#"{"added":[[996,996],[998,998]]}"#);
    }

    #[test]
    fn decodes_unsorted_and_overlapping_ranges() {
        let line = r#"{"ranges":[[4,5],[0,9],[5,5],[9223372036854775807,9223372036854775807]]}"#;
        let shown = decode(&mut ReadDecoder::default(), 0, line);
        let expected = [0, 1, 2, 3, 4, 4, 5, 5, 5, 6, 7, 8, 9, i64::MAX];
        assert_eq!(shown.values(), expected);
        assert!((0..=9).all(|value| shown.contains(value)) && !shown.contains(10));
    }

    #[test]
    fn random_reads_round_trip() {
        let mut rng = Rng::new(1, "reads");
        let (mut encoder, mut decoder) = (ReadEncoder::default(), ReadDecoder::default());
        let (mut held, mut reads, mut added) = ([Vec::new(), Vec::new()], Vec::new(), 0);
        for _ in 0..300 {
            let client = rng.below(2) as usize;
            let values = &mut held[client];
            if rng.chance(0.1) {
                values.pop();
            }
            values.extend((0..rng.below(8)).map(|_| rng.below(400) as i64));
            let line = encode(&mut encoder, client, values);
            added += usize::from(line.contains("added"));
            reads.push((values.clone(), decode(&mut decoder, client, &line)));
        }
        assert!(
            (100..250).contains(&added),
            "expected 100 to 249 of 300 reads to be incremental, got {added}"
        );
        for (mut values, shown) in reads {
            values.sort_unstable();
            assert_eq!(shown.values(), values);
            assert!(
                (0..400).all(|value| shown.contains(value) == values.binary_search(&value).is_ok())
            );
        }
    }
}
