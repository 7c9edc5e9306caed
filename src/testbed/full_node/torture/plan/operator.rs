//! What the manual lets an operator do to a [replicated log](hubcast::consensus): replace disks,
//! and change the node list (a *resize*). Neither may lose anything, whatever else fails meanwhile.

use std::collections::BTreeMap;
use std::fmt;
use std::ops::RangeInclusive;

use hubcast::consensus::MAX_VOTERS;
use hubcast::limits::Limit;
use hubcast::time::Instant;

use super::draw::{draw_ms, pick};
use super::shrink::keep_nodes;
use super::{Fault, FaultEffect, Kill, Plan, Request};
use crate::support::rng::Rng;

/// A cluster may go from any size to any other within one of these ranges: the smallest includes a
/// majority of the largest.
const SIZES: [RangeInclusive<usize>; 6] = [1..=2, 2..=4, 3..=4, 3..=5, 3..=5, 3..=7];

/// The minimum number of requests while an operator is at work.
const MIN_REQUESTS: usize = 80;

/// A change of the node list. It is skipped unless every voter counts towards a majority when it
/// begins.
#[derive(Clone, Debug, PartialEq)]
pub struct Resize {
    /// The new number of nodes.
    pub nodes: usize,
    /// When each node is down.
    pub outages: Vec<Outage>,
}

/// The time for which a resize stops one node.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Outage {
    pub stop: Instant,
    /// When the node restarts with the new list, if it is still on it.
    pub restart: Instant,
}

impl Resize {
    /// When the first node stops.
    pub fn start(&self) -> Instant {
        let stops = self.outages.iter().map(|outage| outage.stop);
        stops.min().unwrap_or(Instant::ZERO)
    }

    /// When the last node restarts.
    fn end(&self) -> Instant {
        let restarts = self.outages.iter().map(|outage| outage.restart);
        restarts.max().unwrap_or(Instant::ZERO)
    }
}

impl fmt::Display for Resize {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (start, end, nodes) = (self.start(), self.end(), self.nodes);
        write!(f, "{start} s to {end} s: resized to {nodes} nodes")?;
        if self.outages.iter().all(|outage| outage.stop == start) {
            return f.write_str(", with all nodes stopped");
        }

        for (node, Outage { stop, restart }) in self.outages.iter().enumerate() {
            write!(f, "\n    n{node} from {stop} s to {restart} s")?;
        }
        Ok(())
    }
}

/// Draws one of these `sizes`, usually the smallest or the largest.
fn draw_size(sizes: &RangeInclusive<usize>, rng: &mut Rng) -> usize {
    match rng.below(5) {
        0 | 1 => *sizes.start(),
        2 | 3 => *sizes.end(),
        _ => sizes.start() + rng.below(sizes.clone().count() as u64) as usize,
    }
}

/// Draws a size other than the `current` one. Each of the [`SIZES`] has at least two.
fn draw_other_size(current: usize, sizes: &RangeInclusive<usize>, rng: &mut Rng) -> usize {
    loop {
        let size = draw_size(sizes, rng);
        if size != current {
            return size;
        }
    }
}

impl Plan {
    /// Adds resizes, disk replacements or both to some plans with a replicated log and journals.
    /// Such a plan gets a small cluster and a longer run. Its other faults no longer lose or
    /// restore journals, or leave nodes dead.
    pub(super) fn draw_operations(&mut self, rng: &mut Rng) {
        if !self.has_replicated_log() || !self.has_journals() || !rng.chance(0.35) {
            return;
        }
        self.remove_deaths_and_journal_faults();

        // Resizes stay within one range of cluster sizes. The plan needs the nodes of the largest
        // size, and its hubs must fit in the smallest.
        let sizes = pick(rng, &SIZES);
        keep_nodes(self, *sizes.end());
        self.config.hubs = self.config.hubs.map(|hubs| hubs.min(*sizes.start()));

        // Make time for several resizes or replacements.
        self.stretch_to(Instant::ZERO + draw_ms(rng, 20_000, 50_000));

        // During a resize, some nodes have the old node list and some the new one. A bug in that
        // phase shows only if both groups get requests, so the plan needs many.
        self.top_up_requests(rng);

        // A voter that catches up can miss `kafka` messages only once a snapshot has replaced their
        // log entries. So most plans take a snapshot every few commands.
        if rng.chance(0.6) {
            let commands = 1 + rng.below(6) as usize;
            self.small_limits
                .insert(Limit::CompactionCommands, commands);
        }

        match rng.below(5) {
            0 | 1 => self.draw_resizes(&sizes, rng),
            2 => {
                self.draw_resizes(&sizes, rng);
                self.draw_replacements(rng);
            }
            _ => self.draw_replacements(rng),
        }

        for resize in self.resizes.clone() {
            if rng.chance(0.5) {
                self.draw_lost_disk(&resize, rng);
            }
        }
    }

    /// Removes the kills that outlast the healing, and makes the others leave the journals alone.
    fn remove_deaths_and_journal_faults(&mut self) {
        self.faults.retain(|fault| fault.end <= self.heal);
        for kill in self.kills_mut() {
            kill.is_journal_lost = false;
            kill.stale_at = None;
            kill.copies.clear();
        }
    }

    /// Delays the healing until at least `min_heal`, and spreads the requests over the longer run.
    fn stretch_to(&mut self, min_heal: Instant) {
        let old_length = self.heal - Instant::ZERO;
        self.heal = self.heal.max(min_heal);

        let factor = (self.heal - Instant::ZERO).div_duration_f64(old_length);
        for request in &mut self.requests {
            request.time = Instant::ZERO + (request.time - Instant::ZERO).mul_f64(factor);
        }
    }

    /// Adds random requests until there are [`MIN_REQUESTS`], unless the state is large already.
    fn top_up_requests(&mut self, rng: &mut Rng) {
        while self.requests.len() < MIN_REQUESTS && !self.has_large_state {
            let time = self.draw_time(rng);
            let node = self.draw_node(rng);
            let value = rng.next() as i64;
            self.requests.push(Request { time, node, value });
        }
        self.requests.sort_by_key(|request| request.time);
    }

    /// Adds resizes in both directions, one after another, as many as end before the network heals.
    fn draw_resizes(&mut self, sizes: &RangeInclusive<usize>, rng: &mut Rng) {
        let mut nodes = draw_size(sizes, rng);
        self.first_nodes = Some(nodes);

        let mut previous_end = Instant::ZERO;
        loop {
            let start = previous_end + draw_ms(rng, 1000, 8000);
            nodes = draw_other_size(nodes, sizes, rng);
            let outages = self.draw_outages(start, rng);
            let resize = Resize { nodes, outages };

            if resize.end() > self.heal {
                return;
            }
            previous_end = resize.end();
            self.resizes.push(resize);
        }
    }

    /// Draws each node's outage in a resize. Two thirds of the resizes are rolling: the nodes stop
    /// one after another, in random order. In the rest, all nodes stop at `start`.
    fn draw_outages(&self, start: Instant, rng: &mut Rng) -> Vec<Outage> {
        let is_rolling = rng.chance(0.67);
        let mut outages = BTreeMap::new();
        let mut waiting: Vec<usize> = (0..self.nodes).collect();

        let mut stop = start;
        while !waiting.is_empty() {
            let node = waiting.swap_remove(rng.below(waiting.len() as u64) as usize);
            let restart = stop + draw_ms(rng, 1, 2000);
            outages.insert(node, Outage { stop, restart });
            if is_rolling {
                stop = restart + draw_ms(rng, 0, 4000);
            }
        }
        outages.into_values().collect()
    }

    /// Makes a voter that stays on the list lose its disk, while the resize has it stopped or just
    /// after. The other voters that stay are often cut off before, so that it takes their only copy
    /// of some writes with it.
    fn draw_lost_disk(&mut self, resize: &Resize, rng: &mut Rng) {
        let voters = resize.nodes.min(MAX_VOTERS);
        let voter = rng.below(voters as u64) as usize;

        let Outage { stop, restart } = resize.outages[voter];
        let start = pick(rng, &[stop, stop, restart]) + draw_ms(rng, 1, 300);
        let end = start + draw_ms(rng, 1, 500);
        if end > self.heal {
            return;
        }
        let kill = Kill {
            nodes: vec![voter],
            is_journal_lost: true,
            is_planned: true,
            ..Kill::default()
        };
        self.add_kill(start, end, kill);

        let lead = draw_ms(rng, 2000, 6000).min(resize.start() - Instant::ZERO);
        for other in (0..voters).filter(|other| *other != voter) {
            if rng.chance(0.7) {
                self.add_isolation(other, resize.start() - lead, resize.end());
            }
        }
    }

    /// Replaces disks in turn. Meanwhile the voters are often restarted or cut off, so that a new
    /// disk meets voters that lag, or nobody at all.
    fn draw_replacements(&mut self, rng: &mut Rng) {
        let mut start = Instant::ZERO;
        while start < self.heal {
            let end = (start + draw_ms(rng, 500, 7000)).min(self.heal);
            for voter in 0..self.nodes.min(MAX_VOTERS) {
                self.draw_restart_or_replacement(voter, start, end, rng);
                if rng.chance(0.2) {
                    self.add_isolation(voter, start, end);
                }
            }
            start = end;
        }
    }

    /// May add a fault that stops `voter` at `start`, and restarts it soon after, by `end` at the
    /// latest. One call in eight adds a plain restart, and two in eight a disk replacement.
    ///
    /// A replacement is marked `is_planned`, which makes the run skip it if it would be unsafe.
    fn draw_restart_or_replacement(
        &mut self,
        voter: usize,
        start: Instant,
        end: Instant,
        rng: &mut Rng,
    ) {
        let kill = Kill::draw_plain(vec![voter], rng);
        let restart = (start + draw_ms(rng, 1, 500)).min(end);

        match rng.below(8) {
            0 => self.add_kill(start, restart, kill),
            1 | 2 => {
                let replacement = Kill {
                    is_journal_lost: true,
                    is_planned: true,
                    ..kill
                };
                self.add_kill(start, restart, replacement);
            }
            _ => {}
        }
    }

    /// Cuts a node off from all others, in both directions.
    fn add_isolation(&mut self, node: usize, start: Instant, end: Instant) {
        let others = (0..self.nodes).filter(|other| *other != node);
        let cut = others.flat_map(|other| [(node, other), (other, node)]);
        let effect = FaultEffect::Partition("isolate", cut.collect());
        self.faults.push(Fault { start, end, effect });
    }
}
