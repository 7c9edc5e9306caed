//! Finds the event loop's [stalls](super) where the OS reports no waits for a CPU.
//!
//! The loop can stall while the sampling thread is on time. So it checks in before and after each
//! poll, and any time beyond the poll's timeout is a stall. That includes a long piece of its own
//! work, which holds up the messages just as much. Waiting for a slow node makes it no later.

use std::time::Duration;

use super::{MARGIN, Stall};
use hubcast::time::Instant;

#[derive(Debug, Default)]
pub struct Lateness {
    /// When the loop should check in next; `None` until it has begun.
    due: Option<Instant>,
    stalls: Vec<Stall>,
}

impl Lateness {
    /// Notes that the loop is running `now`, and that it may then `wait` for this long.
    pub fn check_in(&mut self, now: Instant, wait: Duration) {
        let time = now - self.due.unwrap_or(now);
        if time > MARGIN {
            let (node, end) = (None, now);
            self.stalls.push(Stall { node, end, time });
        }
        self.due = Some(now + wait);
    }

    /// Adds the loop's stalls to the sampling thread's. Both threads see a stop of the whole
    /// testbed, so where their stalls overlap, only the longer measurement counts.
    pub fn merge_with(&self, mut stalls: Vec<Stall>) -> Vec<Stall> {
        stalls.extend(&self.stalls);
        stalls.sort_by_key(|stall| stall.end);

        let mut merged: Vec<Stall> = Vec::new();
        for stall in stalls {
            let earlier = merged.partition_point(|it| it.end <= stall.end - stall.time);
            let overlapping: Duration = merged[earlier..].iter().map(|it| it.time).sum();
            if stall.time > overlapping {
                merged.truncate(earlier);
                merged.push(stall);
            }
        }
        merged
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Stalls with these ends and lengths, in milliseconds.
    fn stalls(times: &[(u64, u64)]) -> Vec<Stall> {
        let stall = |&(end, time)| Stall {
            node: None,
            end: Instant::from_millis(end),
            time: Duration::from_millis(time),
        };
        times.iter().map(stall).collect()
    }

    /// A loop that checks in at these times, and may wait for 50 ms after each.
    fn check_in_at(times: &[u64]) -> Lateness {
        let mut lateness = Lateness::default();
        for &now in times {
            lateness.check_in(Instant::from_millis(now), Duration::from_millis(50));
        }
        lateness
    }

    #[test]
    fn only_the_time_beyond_a_wait_is_a_stall() {
        let found = check_in_at(&[900, 940, 1000, 1400, 1450, 3500]).merge_with(Vec::new());
        assert_eq!(found, stalls(&[(1400, 350), (3500, 2000)]));
    }

    #[test]
    fn a_stall_that_both_threads_saw_counts_once() {
        let merge = |sampled: &[_]| check_in_at(&[950, 3000]).merge_with(stalls(sampled));
        assert_eq!(merge(&[(3005, 1990)]), stalls(&[(3000, 2000)]));
        assert_eq!(merge(&[(2995, 2020)]), stalls(&[(2995, 2020)]));
        assert_eq!(merge(&[(1500, 30), (2500, 30)]), stalls(&[(3000, 2000)]));

        let apart = [(1000, 30), (3000, 2000), (3030, 30)];
        assert_eq!(merge(&[apart[0], apart[2]]), stalls(&apart));
    }
}
