//! The range of valid [epochs](crate::node), and how a node [raises](super#incarnations) its own.

/// The highest valid epoch; anything higher is rejected. Read as a timestamp in microseconds, it
/// falls in the year 148 000. Like all numbers on the wire, it fits in an `i64`.
pub(crate) const MAX_EPOCH: u64 = 1 << 62;

/// The number of possible step sizes when raising an epoch.
///
/// Two incarnations of a node may learn of the same higher epoch from different neighbours, yet
/// their new epochs must differ. So the step depends on the microsecond at which each started.
const EPOCH_STEPS: u64 = 1_000_000;

/// The epoch to adopt after a neighbour reports `seen` as this node's epoch, or `None` to keep
/// `epoch`. The node keeps its epoch if `seen` is no higher, or if the new one would exceed
/// [`MAX_EPOCH`].
pub fn epoch_above(epoch: u64, seen: u64) -> Option<u64> {
    let above = seen.saturating_add(1 + epoch % EPOCH_STEPS);
    (epoch < seen && above <= MAX_EPOCH).then_some(above)
}
