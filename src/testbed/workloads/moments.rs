//! Points in a history, and a check that values never decrease.

use hubcast::time::Instant;

/// The point at which an operation began or ended.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Mark {
    /// The index in the run's sequence of starts and ends. Used for ordering, since timestamps can
    /// tie.
    pub index: u64,
    /// Used to measure latencies.
    pub time: Instant,
}

/// The highest value that a node has returned.
#[derive(Clone, Copy, Debug)]
pub struct Peak {
    value: i64,
    /// When the value was first returned.
    since: Mark,
}

impl Peak {
    /// Records that a request returned `value`. Returns the peak if it is higher and was set before
    /// the request began, which proves a decrease.
    pub fn update(peak: &mut Option<Peak>, [begun, ended]: [Mark; 2], value: i64) -> Option<i64> {
        match peak {
            Some(high) if value < high.value => (begun > high.since).then_some(high.value),
            Some(high) if value == high.value => None,
            _ => {
                *peak = Some(Peak {
                    value,
                    since: ended,
                });
                None
            }
        }
    }
}

/// The start or the end of an operation. They sort by time, and on a tie starts come first, so the
/// operations count as concurrent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Boundary {
    pub at: Mark,
    pub is_end: bool,
    /// The operation's position in the history.
    pub index: usize,
}

impl Boundary {
    /// The boundaries of an operation, which may not have ended.
    pub fn of(index: usize, begun: Mark, ended: Option<Mark>) -> impl Iterator<Item = Boundary> {
        let create = move |at, is_end| Boundary { at, is_end, index };
        std::iter::once(create(begun, false)).chain(ended.map(|at| create(at, true)))
    }
}
