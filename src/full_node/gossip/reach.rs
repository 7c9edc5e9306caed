//! Converts between sets of positions and the ranges in a [`Reach`](crate::link::Reach).

use crate::item::Ranges;
use crate::limits::{Limit, Limits};

/// The positions that are set, as ranges. Past the limit, the last range takes in all the rest,
/// which costs only some needless probes. With a limit of two ranges, positions 1, 2, 5 and 8
/// become 1-2 and 5-8.
pub(super) fn to_ranges(is_set: &[bool], limits: &Limits) -> Ranges {
    let mut ranges: Vec<(i64, i64)> = Vec::new();
    for (position, _) in (0..).zip(is_set).filter(|(_, is_set)| **is_set) {
        // Extend the last range if this position is next to it, or if no more ranges are allowed.
        let count = ranges.len();
        match ranges.last_mut() {
            Some((_, last))
                if *last + 1 == position || limits.is_reached(Limit::UnreachedRanges, count) =>
            {
                *last = position;
            }
            _ => ranges.push((position, position)),
        }
    }
    Ranges(ranges)
}

/// Like [`to_ranges`], but past the limit it leaves positions out instead of adding some.
pub(super) fn to_exact_ranges(is_set: &[bool], limits: &Limits) -> Ranges {
    let mut ranges = to_ranges(is_set, limits);

    // Only the last range can include positions that are not set. End it before the first of them.
    if let Some((first, last)) = ranges.0.last_mut() {
        let length = is_set[*first as usize..]
            .iter()
            .take_while(|it| **it)
            .count();
        *last = *first + length as i64 - 1;
    }
    ranges
}

/// Sets the positions in `ranges`.
pub(super) fn set_all(is_set: &mut [bool], ranges: &Ranges) {
    if ranges.0.is_empty() {
        return;
    }

    for (position, is_set) in (0..).zip(is_set) {
        if ranges.contains(position) {
            *is_set = true;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn past_the_limit_the_last_range_covers_the_rest() {
        let is_set = [true, true, false, true, false, true, false];
        let limits = Limits::new(|_| 2);
        assert_eq!(to_ranges(&is_set, &limits).0, [(0, 1), (3, 5)]);
        assert_eq!(to_exact_ranges(&is_set, &limits).0, [(0, 1), (3, 3)]);
        assert_eq!(to_ranges(&is_set, &Limits::default()).0.len(), 3);
    }
}
