//! What a node tells its neighbours about the part of the cluster that it reaches.
//!
//! The fields ride on every segment, and are omitted while all is well:
//!
//! ```text
//! {"type":"ack",...,"group":1,"joined":[0],"unreached":[[7,7],[12,24]]}
//! ```

use std::time::Duration;

use crate::item::{Digest, Ranges};
use crate::json::{self, Object};
use crate::limits::{Limit, Limits};
use crate::link::MAX_ANNOUNCED;
use crate::message::Fields;

/// The root's group. A group is named after its first node's position.
pub(super) const ROOT_GROUP: usize = 0;

/// A node's [group](super::backup_hub), and who is still missing from it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Reach {
    /// The position of the group's first node.
    pub(super) group: usize,
    /// The other groups that this node or one above it has a bridge to.
    pub(super) joined: Vec<usize>,
    /// The positions that the receiver should [search](super::search) for. To the parent, these are
    /// the descendants that the sender has lost.
    pub(super) unreached: Ranges,
    /// To the node above: the positions that hang below the sender by a backup link.
    pub(super) adopted: Ranges,
    /// For how much longer backup links should defer large items (`backup_hub/deferrals.rs`).
    pub(super) deferral: Duration,
}

impl Reach {
    /// Whether items travel between this node and `group`.
    pub(super) fn includes(&self, group: usize) -> bool {
        self.group == group || self.joined.contains(&group)
    }

    pub(super) fn includes_root(&self) -> bool {
        self.includes(ROOT_GROUP)
    }

    /// Reads the fields from a segment's body.
    pub(crate) fn read(body: Fields<'_>) -> Result<Reach, String> {
        let joined = body.optional("joined", |body, name| {
            body.list(name, "a position", |json| Some(json.as_count()? as usize))
        })?;
        let defer_ms = body.optional("defer", Fields::count)?.unwrap_or(0);

        Ok(Reach {
            group: body.optional("group", Fields::count)?.unwrap_or(0) as usize,
            joined: joined.unwrap_or_default(),
            unreached: body.optional("unreached", read_ranges)?.unwrap_or_default(),
            adopted: body.optional("adopted", read_ranges)?.unwrap_or_default(),
            deferral: Duration::from_millis(defer_ms).min(MAX_ANNOUNCED),
        })
    }

    /// Appends the fields to a segment's body, leaving out those with default values.
    pub(crate) fn write(&self, body: &mut Object<'_>) {
        if self.group != ROOT_GROUP {
            body.count("group", self.group);
        }
        if !self.joined.is_empty() {
            body.list("joined", self.joined.iter().copied(), json::encode_count);
        }
        if !self.unreached.0.is_empty() {
            self.unreached.write(body.field("unreached"));
        }
        if !self.adopted.0.is_empty() {
            self.adopted.write(body.field("adopted"));
        }
        if !self.deferral.is_zero() {
            body.count("defer", super::as_millis(self.deferral));
        }
    }
}

fn read_ranges(body: Fields<'_>, name: &str) -> Result<Ranges, String> {
    body.read(name, Ranges::WHAT, Ranges::read)
}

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
