//! Limits for untrusted input: nesting depth bounds stack use, and value count bounds memory use.

/// The maximum nesting depth. It protects the stack, where each level takes under 1 KiB.
/// Maelstrom's messages need at most 4 (`topology`).
pub(crate) const MAX_DEPTH: usize = 128;

/// The maximum number of values (numbers, strings, arrays, ...) in one document.
///
/// Each takes 32 bytes, and a small array or object about twice that. The worst known inputs cost a
/// node about 100 MiB, or twice that for an `echo`, which is copied once. A `read_ok` with this
/// many integers roughly fills a line.
pub(crate) const MAX_VALUES: usize = 2 << 20;

/// After this many values, arrays and objects no longer get [`INITIAL_CAPACITY`]. A normal message
/// has two objects and an array or two, but with a million arrays the spare capacity would add up.
const MAX_PREALLOCATED_VALUES: usize = 64;

/// Enough for the members of any usual message. Growing a `Vec` to that size would cost as much
/// as parsing two of them.
const INITIAL_CAPACITY: usize = 12;

/// The limits for one document, and its value count so far.
pub(crate) struct Limits {
    values: usize,
    max_values: usize,
    max_depth: usize,
}

impl Default for Limits {
    fn default() -> Limits {
        Limits {
            values: 0,
            max_values: MAX_VALUES,
            max_depth: MAX_DEPTH,
        }
    }
}

impl Limits {
    pub fn with_depth(max_depth: usize) -> Limits {
        Limits {
            max_depth,
            ..Limits::default()
        }
    }

    /// No limit on values, for JSON that this program wrote.
    pub fn trusted() -> Limits {
        Limits {
            max_values: usize::MAX,
            ..Limits::default()
        }
    }

    /// Counts a value. The error states the limit.
    #[inline]
    pub fn count_value(&mut self) -> Result<(), &'static str> {
        self.values += 1;
        if self.values > self.max_values {
            return Err("at most 2097152 values");
        }
        Ok(())
    }

    /// Checks that another array or object may be opened at `depth`. The error states the limit.
    pub fn check_depth(&self, depth: usize) -> Result<(), &'static str> {
        if depth != self.max_depth {
            Ok(())
        } else if depth == MAX_DEPTH {
            Err("at most 128 nested arrays and objects")
        } else {
            Err("fewer nested arrays and objects")
        }
    }

    /// Allocates for an array or object. A line may hold a million small arrays, so only the first
    /// few get spare capacity.
    pub fn allocate_list<T>(&self) -> Vec<T> {
        let is_early = self.values <= MAX_PREALLOCATED_VALUES;
        Vec::with_capacity(if is_early { INITIAL_CAPACITY } else { 1 })
    }
}
