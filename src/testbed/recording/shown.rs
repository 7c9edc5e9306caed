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

/// One appearance of a value in a read. Sorting puts all first appearances before any duplicates.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Occurrence {
    /// How often the value occurred earlier in the read.
    repeats: usize,
    value: i64,
}

impl Occurrence {
    /// Whether `next` extends a range that ends here.
    fn is_followed_by(&self, next: &Occurrence) -> bool {
        self.repeats == next.repeats && self.value.checked_add(1) == Some(next.value)
    }
}

/// Encodes a run's reads.
#[derive(Debug, Default)]
pub struct ReadEncoder {
    /// Each client's previous read, sorted, if it had many ranges.
    previous: BTreeMap<usize, Vec<Occurrence>>,
}

impl ReadEncoder {
    /// Adds the values a client read to its history line.
    pub fn encode(&mut self, client: usize, values: Vec<i64>, line: &mut Object<'_>) {
        let read = sort_occurrences(values);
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

/// Sorts a read's values, with the duplicates last: 2 1 0 1 becomes 0 1 2 1.
fn sort_occurrences(mut values: Vec<i64>) -> Vec<Occurrence> {
    values.sort();

    let (mut read, mut duplicates) = (Vec::with_capacity(values.len()), Vec::new());
    let (mut previous, mut repeats) = (None, 0);
    for value in values {
        if previous == Some(value) {
            repeats += 1;
            duplicates.push(Occurrence { repeats, value });
        } else {
            repeats = 0;
            read.push(Occurrence { repeats, value });
        }
        previous = Some(value);
    }

    duplicates.sort_unstable();
    read.append(&mut duplicates);
    read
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

/// The first and last value of each run of consecutive values.
fn ranges(sorted: &[Occurrence]) -> Vec<[i64; 2]> {
    sorted
        .chunk_by(Occurrence::is_followed_by)
        .map(|run| [run[0].value, run[run.len() - 1].value])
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
        let (_, last) = self.ranges[position];
        (value <= last).then_some(position)
    }

    /// Appends the values from `first` to `last` to `ranges`, split into pieces that hold only new
    /// values or only duplicates. If `ranges` has 4-5, then 0-9 is appended as 0-3, 4-5 and 6-9.
    ///
    /// Only the new pieces are added to `positions`, which maps a piece's first value to its index
    /// in `ranges`. So the pieces in that map never overlap, and `find` needs just one look-up.
    ///
    /// Such splits are only needed for recordings from older versions, which did not sort a read.
    fn push(&mut self, mut first: i64, last: i64) {
        while first <= last {
            // If an earlier range contains `first`, this piece ends with that range. Otherwise, it
            // ends just before the next value that is already known. It never goes past `last`.
            let containing_range = self.find(first);
            let boundary = match containing_range {
                Some(position) => {
                    let (_, known_last) = self.ranges[position];
                    known_last
                }
                None => {
                    let next_known = self.positions.range(first..).next();
                    next_known.map_or(last, |(known_first, _)| known_first - 1)
                }
            };

            if containing_range.is_none() {
                self.positions.insert(first, self.ranges.len());
            }
            self.ranges.push((first, boundary.min(last)));

            let Some(next) = boundary.checked_add(1) else {
                return;
            };
            first = next;
        }
    }
}

impl Shown {
    /// Whether the read returned this value.
    pub fn contains(&self, value: i64) -> bool {
        let position = self.series.borrow().find(value);
        position.is_some_and(|position| position < self.length)
    }

    /// Those of the sorted `values` that the read lacks, by their positions.
    pub fn find_missing(&self, values: &[i64]) -> Vec<usize> {
        let series = self.series.borrow();
        let mut missing = Vec::new();
        let mut next = 0;
        for &position in series.positions.values().filter(|it| **it < self.length) {
            let (first, last) = series.ranges[position];
            missing.extend(next..values.partition_point(|value| *value < first));
            next = values.partition_point(|value| *value <= last);
        }
        missing.extend(next..values.len());
        missing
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
        // An incremental read extends the client's previous series, and a full one starts anew.
        let (series, listed) = match line.get("added") {
            Some(added) => (Rc::clone(&self.previous.get(&client)?.series), added),
            None => (Rc::default(), line.get("ranges")?),
        };
        for (first, last) in listed.as_array()?.iter().filter_map(read_pair) {
            series.borrow_mut().push(first, last);
        }

        let length = series.borrow().ranges.len();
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
