//! Finds the event loop's [stalls](super) where the OS reports no waits for a CPU.
//!
//! The loop can stall while the sampling thread is on time. So it checks in before and after each
//! poll, and any time beyond the poll's timeout and its own CPU time is a stall. Neither waiting for
//! a slow node nor working through a node's huge messages makes it late. The exceptions are
//! gVisor and the BSDs, where the loop cannot tell its work from waiting.
//!
//! This module needs `unsafe` code, because std has no clock for CPU time.
#![allow(unsafe_code)]

use std::ffi::{c_int, c_long};
use std::time::Duration;

use super::{MARGIN, Stall};
use crate::nodes::cpu::TICK;
use hubcast::time::Instant;

#[derive(Debug, Default)]
pub struct Lateness {
    /// When the loop should check in next; `None` until it has begun.
    due: Option<Instant>,
    /// Its CPU time when it last checked in.
    cpu_time: Duration,
    stalls: Vec<Stall>,
}

impl Lateness {
    /// Notes that the loop is running `now`, has used `cpu_time` in all, and may then `wait` for
    /// this long.
    pub fn check_in(&mut self, now: Instant, cpu_time: Duration, wait: Duration) {
        let work = cpu_time.saturating_sub(self.cpu_time);
        let time = now - (self.due.unwrap_or(now) + work);
        if time > MARGIN {
            let (node, end) = (None, now);
            self.stalls.push(Stall { node, end, time });
        }

        self.due = Some(now + wait);
        self.cpu_time = cpu_time;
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

/// The CPU time that the calling thread has used; zero if the OS does not measure it.
pub fn thread_cpu_time() -> Duration {
    unsafe extern "C" {
        fn clock_gettime(clock: c_int, time: &mut [c_long; 2]) -> c_int;
    }

    // CLOCK_THREAD_CPUTIME_ID.
    let clock = match std::env::consts::OS {
        "linux" => 3,
        "macos" => 16,
        _ => return Duration::ZERO,
    };
    let mut time = [0; 2];
    // SAFETY: `time` is laid out as C's `struct timespec`. A failed call leaves it unchanged.
    unsafe { clock_gettime(clock, &mut time) };
    let time = Duration::new(time[0] as u64, time[1] as u32);

    // gVisor only counts ticks, including those in which its host kept the thread waiting.
    let is_in_ticks = time.as_nanos().is_multiple_of(TICK.as_nanos());
    if is_in_ticks { Duration::ZERO } else { time }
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
            lateness.check_in(
                Instant::from_millis(now),
                Duration::ZERO,
                Duration::from_millis(50),
            );
        }
        lateness
    }

    #[test]
    fn only_the_time_beyond_a_wait_is_a_stall() {
        let found = check_in_at(&[900, 940, 1000, 1400, 1450, 3500]).merge_with(Vec::new());
        assert_eq!(found, stalls(&[(1400, 350), (3500, 2000)]));
    }

    #[test]
    fn the_loops_own_work_is_no_stall() {
        let mut lateness = Lateness::default();
        for (now, cpu_time) in [(100, 70), (1000, 970), (2000, 1670)] {
            let cpu_time = Duration::from_millis(cpu_time);
            lateness.check_in(Instant::from_millis(now), cpu_time, Duration::ZERO);
        }
        assert_eq!(lateness.merge_with(Vec::new()), stalls(&[(2000, 300)]));
    }

    #[test]
    fn work_takes_cpu_time() {
        let before = thread_cpu_time();
        if before.is_zero() && !crate::nodes::procfs::reports_waits() {
            return crate::test_skip::skip_unsupported("this system only estimates CPU time");
        }
        assert!((0..10_000_000).any(|_| thread_cpu_time() > before));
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
