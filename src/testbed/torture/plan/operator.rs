//! What the manual lets an operator do to a replicated log: replace disks, and change the node
//! list. Neither may lose anything, whatever else fails meanwhile.

use std::fmt;
use std::ops::RangeInclusive;

use hubcast::consensus::MAX_VOTERS;
use hubcast::limits::Limit;
use hubcast::time::Instant;

use super::draw::draw_ms;
use super::shrink::keep_nodes;
use super::{Fault, FaultEffect, Kill, Plan, Request};
use crate::support::rng::Rng;

/// A cluster may go from any size to any other within one of these ranges: the smallest includes a
/// majority of the largest.
const SIZES: [RangeInclusive<usize>; 6] = [1..=2, 2..=4, 3..=4, 3..=5, 3..=5, 3..=7];

/// The minimum number of requests while an operator is at work.
const MIN_REQUESTS: usize = 80;

/// A change of the node list. It is skipped unless every voter counts when it begins.
#[derive(Clone, Debug, PartialEq)]
pub struct Resize {
    /// The new number of nodes.
    pub nodes: usize,
    /// When each node stops, and when it restarts with the new list if it is still on it.
    pub outages: Vec<[Instant; 2]>,
}

impl Resize {
    /// When the first node stops.
    pub fn start(&self) -> Instant {
        let stops = self.outages.iter().map(|[stop, _]| *stop);
        stops.min().unwrap_or(Instant::ZERO)
    }

    /// When the last node restarts.
    fn end(&self) -> Instant {
        let restarts = self.outages.iter().map(|[_, restart]| *restart);
        restarts.max().unwrap_or(Instant::ZERO)
    }
}

impl fmt::Display for Resize {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (start, end, nodes) = (self.start(), self.end(), self.nodes);
        write!(f, "{start} s to {end} s: resized to {nodes} nodes")?;
        if self.outages.iter().all(|[stop, _]| *stop == start) {
            return f.write_str(", with all nodes stopped");
        }
        let mut outages = self.outages.iter().enumerate();
        outages.try_for_each(|(node, [stop, restart])| {
            write!(f, "\n    n{node} from {stop} s to {restart} s")
        })
    }
}

impl Plan {
    /// Turns some plans with a replicated log and journals into a small cluster that an operator
    /// works on. No journal is lost or restored in any other way.
    pub(super) fn draw_operations(&mut self, rng: &mut Rng) {
        if !self.has_replicated_log() || !self.has_journals() || !rng.chance(0.35) {
            return;
        }
        let heal = self.heal;
        self.faults.retain(|fault| fault.end <= heal);
        for kill in self.kills_mut() {
            (kill.is_journal_lost, kill.stale_at) = (false, None);
            kill.copies.clear();
        }
        let sizes = SIZES[rng.below(SIZES.len() as u64) as usize].clone();
        keep_nodes(self, *sizes.end());
        self.config.hubs = self.config.hubs.map(|hubs| hubs.min(*sizes.start()));
        self.heal = heal.max(Instant::ZERO + draw_ms(rng, 20_000, 50_000));
        let stretch = (self.heal - Instant::ZERO).div_duration_f64(heal - Instant::ZERO);
        for request in &mut self.requests {
            request.time = Instant::ZERO + (request.time - Instant::ZERO).mul_f64(stretch);
        }
        // Mixed node lists only show with requests on both sides, and missing messages only after
        // a snapshot.
        while self.requests.len() < MIN_REQUESTS && !self.has_large_state {
            let (time, node) = (self.draw_time(rng), rng.below(self.nodes as u64) as usize);
            let value = rng.next() as i64;
            self.requests.push(Request { time, node, value });
        }
        self.requests.sort_by_key(|request| request.time);
        if rng.chance(0.6) {
            let commands = 1 + rng.below(6) as usize;
            self.small_limits
                .insert(Limit::CompactionCommands, commands);
        }
        let kind = rng.below(5);
        if kind < 3 {
            self.draw_resizes(sizes, rng);
        }
        if kind > 1 {
            self.draw_replacements(rng);
        }
    }

    /// Adds resizes in both directions, one after another. Two thirds of them are rolling.
    fn draw_resizes(&mut self, sizes: RangeInclusive<usize>, rng: &mut Rng) {
        let draw_size = |rng: &mut Rng| match rng.below(5) {
            0 | 1 => *sizes.start(),
            2 | 3 => *sizes.end(),
            _ => sizes.start() + rng.below(sizes.clone().count() as u64) as usize,
        };

        let mut size = draw_size(rng);
        self.first_nodes = Some(size);

        let mut time = Instant::ZERO;
        loop {
            time = time + draw_ms(rng, 1000, 8000);
            size = std::iter::repeat_with(|| draw_size(rng))
                .find(|other| *other != size)
                .unwrap_or(size);

            let is_rolling = rng.chance(0.67);
            let mut outages = vec![[time; 2]; self.nodes];
            let mut waiting: Vec<usize> = (0..self.nodes).collect();
            while !waiting.is_empty() {
                let node = waiting.swap_remove(rng.below(waiting.len() as u64) as usize);
                outages[node] = [time, time + draw_ms(rng, 1, 2000)];
                if is_rolling {
                    time = outages[node][1] + draw_ms(rng, 0, 4000);
                }
            }

            let resize = Resize {
                nodes: size,
                outages,
            };
            time = resize.end();
            if time > self.heal {
                return;
            }
            self.resizes.push(resize);
        }
    }

    /// Replaces disks in turn. Meanwhile the voters are often restarted or cut off, so that a new
    /// disk meets voters that lag, or nobody at all.
    fn draw_replacements(&mut self, rng: &mut Rng) {
        let mut start = Instant::ZERO;
        while start < self.heal {
            let end = (start + draw_ms(rng, 500, 7000)).min(self.heal);
            for node in 0..self.nodes.min(MAX_VOTERS) {
                let kill = Kill {
                    nodes: vec![node],
                    disk_seed: rng.next(),
                    ..Kill::default()
                };
                let restart = (start + draw_ms(rng, 1, 500)).min(end);
                match rng.below(8) {
                    0 => self.add_kill(start, restart, kill),
                    1 | 2 => {
                        let kill = Kill {
                            is_journal_lost: true,
                            is_planned: true,
                            ..kill
                        };
                        self.add_kill(start, restart, kill);
                    }
                    _ => {}
                }
                if rng.chance(0.2) {
                    let others = (0..self.nodes).filter(|other| *other != node);
                    let cut = others.flat_map(|other| [(node, other), (other, node)]);
                    let effect = FaultEffect::Partition("isolate", cut.collect());
                    self.faults.push(Fault { start, end, effect });
                }
            }
            start = end;
        }
    }
}
