//! The moments of a history, and what must not decrease from one to the next.

use hubcast::time::Instant;

/// The moment at which an operation began or ended.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Mark {
    /// The number of beginnings and ends before this one in the run. It decides which of two
    /// operations was earlier, because several can have the same time.
    pub index: u64,
    /// The time, from which latencies are measured.
    pub time: Instant,
}

/// The highest value that a node has shown, for values that must never decrease.
#[derive(Clone, Copy, Debug)]
pub struct Peak {
    value: i64,
    /// The end of the first request whose answer showed the value.
    since: Mark,
}

impl Peak {
    /// Adds the answer `value` to a request that began and ended at these moments. If a higher
    /// value had been shown before the request began, the value has decreased, and the function
    /// returns the higher value.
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
