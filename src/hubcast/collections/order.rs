//! The algorithms, on the indices of elements that are stored elsewhere. Nothing here is generic.

use std::cmp::Ordering;
use std::ops::Bound;

/// The most indices in a block. An insertion moves half a block on average.
const MAX_BLOCK_LEN: usize = 256;

/// The position of an element, or else the position at which to insert it.
pub type Found = Result<Position, Position>;

/// Returns the indices below `len`, stably sorted.
pub fn sort(len: usize, compare: &dyn Fn(usize, usize) -> Ordering) -> Vec<usize> {
    let mut indices: Vec<usize> = (0..len).collect();
    indices.sort_by(|&one, &other| compare(one, other));
    indices
}

/// Moves the element at `sources[i]` to `i`, for all `i`, by following each cycle.
pub fn permute(mut sources: Vec<usize>, swap: &mut dyn FnMut(usize, usize)) {
    for start in 0..sources.len() {
        let mut at = start;
        loop {
            let source = std::mem::replace(&mut sources[at], at);
            if source == start || source == at {
                break;
            }
            swap(at, source);
            at = source;
        }
    }
}

/// A place in an [`Order`]. The end is the start of the block after the last.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Position {
    block: usize,
    offset: usize,
}

/// Indices, sorted by their elements: a B-tree with only two levels. No block is empty.
#[derive(Clone, Debug, Default)]
pub struct Order(Vec<Vec<usize>>);

impl Order {
    pub const fn new() -> Order {
        Order(Vec::new())
    }

    /// The order of `len` elements that are stored in ascending order.
    pub fn ascending(len: usize) -> Order {
        let mut order = Order::new();
        (0..len).for_each(|index| order.insert(order.end(), index));
        order
    }

    fn end(&self) -> Position {
        let block = self.0.len();
        Position { block, offset: 0 }
    }

    /// The index at a position before the end.
    pub fn get(&self, at: Position) -> usize {
        self.0[at.block][at.offset]
    }

    pub fn set(&mut self, at: Position, index: usize) {
        self.0[at.block][at.offset] = index;
    }

    /// `compare` compares the element at an index with the one that is sought.
    pub fn search(&self, compare: &dyn Fn(usize) -> Ordering) -> Found {
        let is_before = |block: &Vec<usize>| compare(block[block.len() - 1]).is_lt();
        // Keys often arrive in ascending order.
        if self.0.last().is_none_or(is_before) {
            return Err(self.end());
        }
        let block = self.0[..self.0.len() - 1].partition_point(is_before);
        match self.0[block].binary_search_by(|&index| compare(index)) {
            Ok(offset) => Ok(Position { block, offset }),
            Err(offset) => Err(Position { block, offset }),
        }
    }

    pub fn insert(&mut self, at: Position, index: usize) {
        if at == self.end() {
            match self.0.last_mut() {
                Some(last) if last.len() < MAX_BLOCK_LEN => last.push(index),
                _ => self.0.push(vec![index]),
            }
            return;
        }
        let block = &mut self.0[at.block];
        block.insert(at.offset, index);
        if block.len() > MAX_BLOCK_LEN {
            let upper_half = block.split_off(MAX_BLOCK_LEN / 2);
            self.0.insert(at.block + 1, upper_half);
        }
    }

    pub fn remove(&mut self, at: Position) {
        self.0[at.block].remove(at.offset);
        if self.0[at.block].is_empty() {
            self.0.remove(at.block);
        }
    }

    fn after(&self, Position { block, offset }: Position) -> Position {
        if offset + 1 < self.0[block].len() {
            let offset = offset + 1;
            Position { block, offset }
        } else {
            let block = block + 1;
            Position { block, offset: 0 }
        }
    }

    fn before(&self, at: Position) -> Position {
        let (block, end) = match at.offset {
            0 => (at.block - 1, self.0[at.block - 1].len()),
            offset => (at.block, offset),
        };
        let offset = end - 1;
        Position { block, offset }
    }

    pub fn all(&self) -> Indices<'_> {
        Indices {
            order: self,
            start: Position::default(),
            end: self.end(),
        }
    }

    pub fn range(&self, start: Bound<Found>, end: Bound<Found>) -> Indices<'_> {
        let resolve = |found, skips_match| match found {
            Ok(at) if skips_match => self.after(at),
            Ok(at) | Err(at) => at,
        };
        let start = match start {
            Bound::Included(found) => resolve(found, false),
            Bound::Excluded(found) => resolve(found, true),
            Bound::Unbounded => Position::default(),
        };
        let end = match end {
            Bound::Included(found) => resolve(found, true),
            Bound::Excluded(found) => resolve(found, false),
            Bound::Unbounded => self.end(),
        };
        let order = self;
        Indices { order, start, end }
    }

    /// All indices, in order.
    pub fn to_vec(&self) -> Vec<usize> {
        self.0.concat()
    }
}

/// The indices between two positions.
#[derive(Clone, Debug)]
pub struct Indices<'a> {
    order: &'a Order,
    start: Position,
    end: Position,
}

impl Iterator for Indices<'_> {
    type Item = usize;

    fn next(&mut self) -> Option<usize> {
        if self.start >= self.end {
            return None;
        }
        let index = self.order.get(self.start);
        self.start = self.order.after(self.start);
        Some(index)
    }
}

impl DoubleEndedIterator for Indices<'_> {
    fn next_back(&mut self) -> Option<usize> {
        if self.start >= self.end {
            return None;
        }
        self.end = self.order.before(self.end);
        Some(self.order.get(self.end))
    }
}
