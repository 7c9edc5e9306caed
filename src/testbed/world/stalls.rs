//! Simulates stalls. A *stall* is a period in which a busy machine keeps a node or the testbed
//! waiting for a CPU.
//!
//! On a real machine stalls happen naturally, and the testbed [measures](crate::nodes::stalls)
//! them. In virtual time they depend only on the seed and the node's start times, so two versions
//! of a node see the same stalls.

use std::ops::Range;
use std::time::Duration;

use crate::support::rng::Rng;
use hubcast::time::Instant;

/// How long and how often a node stalls.
#[derive(Clone, Copy, Debug)]
pub struct StallTimes {
    /// Stall lengths are uniform from 0 to this.
    pub max_stall: Duration,
    /// The gaps between stalls are uniform from 0 to twice this, which must not be 0.
    pub mean_gap: Duration,
}

/// One node's stall schedule.
#[derive(Clone, Debug)]
pub struct Processor {
    times: StallTimes,
    rng: Rng,
    /// The current or next stall.
    stall: Range<Instant>,
}

impl Processor {
    /// Creates a node's schedule, and draws its first stall.
    pub fn new(node: usize, times: StallTimes, seed: u64) -> Processor {
        let mut processor = Processor {
            times,
            rng: Rng::new(seed, &format!("stalls of n{node}")),
            stall: Instant::ZERO..Instant::ZERO,
        };
        processor.draw_next_stall(Instant::ZERO);
        processor
    }

    /// Draws the next stall, given that the node is running at `now`.
    pub fn draw_next_stall(&mut self, now: Instant) {
        // 1 - fraction is never 0.
        let gap_factor = 2.0 * (1.0 - self.rng.fraction());
        let start = now + self.times.mean_gap.mul_f64(gap_factor);
        let length = self.times.max_stall.mul_f64(self.rng.fraction());
        self.stall = start..start + length;
    }

    /// When the current stall ends, or `None` if the node is running. `now` must never decrease.
    pub fn stall_end(&mut self, now: Instant) -> Option<Instant> {
        while self.stall.end <= now {
            self.draw_next_stall(self.stall.end);
        }
        self.stall.contains(&now).then_some(self.stall.end)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::assert_in;

    #[test]
    fn stalls_match_the_configuration_and_differ_per_node() {
        let stalls = |node| {
            let times = StallTimes {
                max_stall: Duration::from_millis(25),
                mean_gap: Duration::from_secs(2),
            };
            let mut processor = Processor::new(node, times, 1);
            let mut stalls: Vec<(Instant, Duration)> = (0..2_000_000)
                .map(Instant::from_millis)
                .filter_map(|now| processor.stall_end(now).map(|end| (end, end - now)))
                .collect();
            stalls.dedup_by_key(|(end, _)| *end);
            stalls
        };
        let node_3 = stalls(3);
        let count = node_3.len();
        assert_in(900..1100, count, "the number of stalls in 2000 s");
        let mean = node_3.iter().map(|(_, time)| *time).sum::<Duration>() / count as u32;
        assert_in(11..14, mean.as_millis(), "the mean stall in ms");
        let longest = node_3.iter().map(|(_, time)| time.as_millis()).max();
        assert_in(23..25, longest.unwrap(), "the longest stall in ms");
        assert_ne!(node_3[0], stalls(4)[0]);
    }
}
