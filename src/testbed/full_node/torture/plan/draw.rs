//! Draws a random plan from a seed.
//!
//! Each feature has its own random sequence, so that adding one does not change the rest of a plan.

use std::collections::BTreeMap;
use std::time::Duration;

use hubcast::config::{BatchMode, Config};
use hubcast::consensus::MAX_VOTERS;
use hubcast::event::Level;
use hubcast::link;
use hubcast::time::Instant;
use hubcast::workload_name::Name;

use super::{Fault, FaultEffect, Kill, MAX_DELAY, Plan, Request, Restart, Traits};
use crate::support::rng::Rng;
use crate::workloads::entry;
use crate::world::nemesis::Kind;
use crate::world::network::{Distribution, NetworkConfig};

/// Enough for a tree of eight hubs.
const MAX_NODES: u64 = 60;

/// The request cap for workloads other than `broadcast`. A node's whole state is checked after each
/// step, so more would take too long.
const MAX_REQUESTS: usize = 80;

/// Extra time for a run with a long partition: enough for an uncapped backoff to grow from 1.5 s to
/// over a minute.
const LONG_PARTITION: Duration = Duration::from_secs(100);

/// Every node's initial epoch, in microseconds. It is far from 0, so that clocks can be set back.
const FIRST_EPOCH: u64 = 1 << 40;

/// The time between two values during a simple partition, in microseconds: 20 values per second.
const VALUE_INTERVAL_MICROS: u64 = 50_000;

/// How the values of a request or a burst are chosen.
#[derive(Clone, Copy)]
enum Values {
    /// Any integer.
    Sparse,
    /// From -99 to 0.
    Negative,
    /// Near the ends of the range of integers.
    Huge,
    /// The value of an earlier request.
    Repeated,
    /// 1, 2, 3 and so on, counting across the whole plan.
    Dense,
}

impl Values {
    const ALL: [Values; 5] = [
        Values::Sparse,
        Values::Negative,
        Values::Huge,
        Values::Repeated,
        Values::Dense,
    ];
}

/// Draws one of the `choices`. Listing a choice several times makes it more likely.
pub(super) fn pick<T: Clone>(rng: &mut Rng, choices: &[T]) -> T {
    choices[rng.below(choices.len() as u64) as usize].clone()
}

/// Draws how many requests arrive at once. One arrival in a hundred is a burst. Some bursts are
/// larger than a batch, and one in ten is larger than a link's window.
fn draw_burst_size(rng: &mut Rng) -> u64 {
    match rng.below(1000) {
        0 => 20_000,
        1..=9 => 1 + rng.below(3000),
        _ => 1,
    }
}

/// Draws a duration between `min` and `max` milliseconds.
pub(super) fn draw_ms(rng: &mut Rng, min: u64, max: u64) -> Duration {
    Duration::from_millis(min + rng.below(max - min + 1))
}

/// Draws a probability: 0 in half of the plans, and up to `max` in the rest.
fn draw_chance(rng: &mut Rng, max: f64) -> f64 {
    if rng.chance(0.5) {
        rng.fraction() * max
    } else {
        0.0
    }
}

/// Draws until the fault has an effect. A partition of a small cluster may cut nothing, and a
/// random subset of the nodes may be empty.
fn draw_effective(draw: impl FnMut() -> FaultEffect) -> FaultEffect {
    std::iter::repeat_with(draw)
        .find(FaultEffect::has_effect)
        .expect("an endless iterator should not run out")
}

/// Draws the nodes' settings, except for the workload.
fn draw_config(nodes: usize, rng: &mut Rng) -> Config {
    let has_defaults = rng.chance(0.3);
    let mut config = Config {
        // The journals are in memory, so the directory is never created.
        data_dir: rng.chance(0.5).then(|| "memory".into()),
        epoch: FIRST_EPOCH,
        log: Level::Warn,
        ..Config::default()
    };

    if !has_defaults {
        config.latency_target = draw_ms(rng, 0, 2000);
        let modes = [BatchMode::Cheaper, BatchMode::Lazy, BatchMode::Timetable];
        config.batch_mode = pick(rng, &modes);
        let has_hubs = rng.chance(0.5);
        config.hubs = has_hubs.then(|| 1 + rng.below(nodes as u64) as usize);
    }
    config
}

impl Plan {
    /// Draws a plan for `workload`, or for a random workload if `None`.
    ///
    /// Each `draw_` step changes the plan in place, and most apply to only some plans. A step with
    /// a named random sequence of its own does not shift the numbers that the other steps draw.
    pub fn draw_for(workload: Option<Name>, seed: u64) -> Plan {
        let rng = &mut Rng::new(seed, "torture");
        let mut plan = Plan::draw_cluster(seed, rng);

        // Four kinds of plan return early, so that no other faults loosen their limits: steady
        // runs, a single partition, links that keep changing, and slow links.
        let is_steady = plan.draw_steady(workload, &mut Rng::new(seed, "steady"));
        if is_steady {
            return plan;
        }
        if rng.chance(0.1) && workload.is_none() {
            plan.make_simple_partition(rng);
            return plan;
        }

        plan.draw_workload(workload, &mut Rng::new(seed, "workload"));
        let has_changing_links = plan.draw_changing_links(&mut Rng::new(seed, "changing links"));
        if has_changing_links || plan.draw_slow_links(&mut Rng::new(seed, "slow links")) {
            return plan;
        }

        plan.draw_small_cluster(&mut Rng::new(seed, "voters"));
        plan.draw_requests(rng);

        // The order matters: later steps alter the faults and requests of earlier ones.
        plan.draw_faults(rng);
        plan.draw_crashes(&mut Rng::new(seed, "crashes"));
        plan.draw_large_state(&mut Rng::new(seed, "large state"));
        plan.draw_restarts(&mut Rng::new(seed, "clocks"));
        plan.draw_stalls_and_jvm_delays(&mut Rng::new(seed, "machine"));
        plan.draw_disk_faults(&mut Rng::new(seed, "disks"));
        plan.draw_rolling_restart(&mut Rng::new(seed, "rolling restart"));
        plan.draw_small_limits(&mut Rng::new(seed, "limits"));
        plan.draw_partial_partition(&mut Rng::new(seed, "graph"));
        plan.draw_deaths(&mut Rng::new(seed, "deaths"));
        plan.draw_late_requests(&mut Rng::new(seed, "late requests"));
        plan.draw_old_copies(&mut Rng::new(seed, "old copies"));
        plan.draw_earlier_journals(&mut Rng::new(seed, "wipes"));
        plan.draw_operations(&mut Rng::new(seed, "operator"));
        plan.draw_substitutes(&mut Rng::new(seed, "substitutes"));
        plan
    }

    /// Draws the nodes and the network, with no requests or faults yet.
    fn draw_cluster(seed: u64, rng: &mut Rng) -> Plan {
        let nodes = 1 + rng.below(MAX_NODES) as usize;
        let config = draw_config(nodes, rng);
        let heal = Instant::ZERO + draw_ms(rng, 2000, 20_000);

        Plan {
            seed,
            nodes,
            config,
            min_compaction_length: 1 << rng.below(12),
            network: NetworkConfig {
                latency: draw_ms(rng, 0, 300),
                // The fourth distribution, JVM-like delays, is drawn in a later step.
                latency_dist: pick(rng, &Distribution::ALL[..3]),
                loss: draw_chance(rng, 0.2),
                duplicate: draw_chance(rng, 0.2),
                service: Duration::ZERO,
            },
            reorder: draw_chance(rng, 0.2),
            heal,
            ..Plan::default()
        }
    }

    /// Turns the plan into one with a [simple partition](Plan::is_simple_partition): values arrive
    /// at a regular rate, and the only fault cuts off the single hub, which relays all values. Such
    /// a plan tests how quickly the nodes converge after a partition.
    fn make_simple_partition(&mut self, rng: &mut Rng) {
        self.is_simple_partition = true;
        self.nodes = self.nodes.max(3);
        self.config = Config {
            hubs: Some(1),
            log: Level::Warn,
            ..Config::default()
        };

        // The time limit for such a plan assumes a reliable network with at most this latency.
        self.network.latency = self.network.latency.min(Duration::from_millis(100));
        self.network.latency_dist = Distribution::Constant;
        self.network.loss = 0.0;
        self.network.duplicate = 0.0;
        self.reorder = 0.0;

        self.heal = self.heal.max(Instant::from_millis(6000));
        self.draw_regular_values(rng);

        // The partition lasts until the network heals, and for at least four seconds.
        let latest_start_micros = self.heal.as_micros() - 4_000_000;
        let start = Instant::from_micros(rng.below(latest_start_micros));
        let effect = self.draw_partition(Kind::Hub, rng);
        let end = self.heal;
        self.faults.push(Fault { start, end, effect });
    }

    /// Adds one new value per interval until the network heals. Every other one goes to the hub: a
    /// hub with nothing new to send would never suspect or probe its leaves.
    fn draw_regular_values(&mut self, rng: &mut Rng) {
        let hub = 0;
        for index in 0..self.heal.as_micros() / VALUE_INTERVAL_MICROS {
            let micros = index * VALUE_INTERVAL_MICROS + rng.below(VALUE_INTERVAL_MICROS);
            let node = if index.is_multiple_of(2) {
                hub
            } else {
                self.draw_node(rng)
            };
            self.requests.push(Request {
                time: Instant::from_micros(micros),
                node,
                value: index as i64,
            });
        }
        self.requests.sort_by_key(|request| request.time);
    }

    pub(super) fn add_kill(&mut self, start: Instant, end: Instant, kill: Kill) {
        let effect = FaultEffect::Kill(kill);
        self.faults.push(Fault { start, end, effect });
    }

    pub(super) fn kills_mut(&mut self) -> impl Iterator<Item = &mut Kill> {
        self.faults
            .iter_mut()
            .map(|fault| &mut fault.effect)
            .filter_map(|effect| match effect {
                FaultEffect::Kill(kill) => Some(kill),
                _ => None,
            })
    }

    pub(super) fn draw_node(&self, rng: &mut Rng) -> usize {
        rng.below(self.nodes as u64) as usize
    }

    /// Draws a time before the network heals.
    pub(super) fn draw_time(&self, rng: &mut Rng) -> Instant {
        Instant::from_micros(rng.below(self.heal.as_micros()))
    }

    fn draw_partition(&self, kind: Kind, rng: &mut Rng) -> FaultEffect {
        FaultEffect::Partition(kind.name(), kind.directions(self.nodes, rng))
    }

    /// Draws up to 200 arrivals before the network heals. Each is a single request, or a burst of
    /// requests to one node, with one kind of value.
    ///
    /// Workloads other than `broadcast` are slow to check, so they keep at most [`MAX_REQUESTS`].
    fn draw_requests(&mut self, rng: &mut Rng) {
        let arrivals = 1 + rng.below(200);
        let mut last_dense = 0;
        for _ in 0..arrivals {
            let time = self.draw_time(rng);
            let node = self.draw_node(rng);
            let count = draw_burst_size(rng);
            let kind_of_value = pick(rng, &Values::ALL);

            for _ in 0..count {
                let value = match kind_of_value {
                    Values::Sparse => rng.next() as i64,
                    Values::Negative => -(rng.below(100) as i64),
                    Values::Huge => pick(rng, &[i64::MIN, i64::MAX, i64::MIN + 1, 1 << 62]),
                    Values::Repeated if !self.requests.is_empty() => {
                        pick(rng, &self.requests).value
                    }
                    Values::Repeated | Values::Dense => {
                        last_dense += 1;
                        last_dense
                    }
                };
                self.requests.push(Request { time, node, value });
            }
        }

        self.requests.sort_by_key(|request| request.time);
        if !self.entry().is_broadcast {
            self.keep_requests(MAX_REQUESTS);
        }
    }

    /// Draws up to five faults of up to 10 s each, which may overlap. One plan in twenty also gets
    /// a long partition.
    fn draw_faults(&mut self, rng: &mut Rng) {
        if rng.chance(0.05) && self.nodes > 1 {
            self.draw_long_partition(rng);
        }

        for _ in 0..rng.below(6) {
            let start = self.draw_time(rng);
            let end = (start + draw_ms(rng, 1, 10_000)).min(self.heal);
            let effect = draw_effective(|| self.draw_effect(rng));
            self.faults.push(Fault { start, end, effect });
        }
    }

    /// Extends the run by a partition long enough for an uncapped backoff to exceed the time
    /// limits.
    fn draw_long_partition(&mut self, rng: &mut Rng) {
        let start = self.draw_time(rng);
        let effect = draw_effective(|| {
            let kind = pick(rng, Kind::STRUCTURED);
            self.draw_partition(kind, rng)
        });

        self.heal = self.heal + LONG_PARTITION;
        let end = self.heal;
        self.faults.push(Fault { start, end, effect });
    }

    /// Draws a pause, a kill, a one-way partition, or one of the five structured partitions.
    fn draw_effect(&self, rng: &mut Rng) -> FaultEffect {
        match rng.below(8) {
            0 => FaultEffect::Pause(self.draw_node(rng)),
            1 => FaultEffect::Kill(self.draw_kill(rng)),
            // Most pairs of nodes are cut in at most one direction.
            2 => self.cut_where("one-way", |_, _| rng.chance(0.3)),
            drawn => self.draw_partition(Kind::STRUCTURED[drawn as usize - 3], rng),
        }
    }

    /// Adds a partial partition or a clean split to some plans. It lasts until the network heals.
    ///
    /// Most of these then drop nothing else, and go on for so long that each component must
    /// converge after the [last requests](Plan::draw_late_requests).
    fn draw_partial_partition(&mut self, rng: &mut Rng) {
        let start = self.draw_time(rng);
        let mut effect = self.draw_graph(rng);
        let chance = if self.has_replicated_log() { 0.1 } else { 0.25 };
        if !rng.chance(chance) || !effect.has_effect() {
            return;
        }

        if !self.has_replicated_log() && rng.chance(0.9) {
            self.network.loss = 0.0;
            if rng.chance(0.2) {
                effect = self.cut_where("halves", |a, b| a % 2 != b % 2);
            }
            // Nodes may still die for a few seconds after the last request.
            let time = self.heal + Duration::from_secs(10);
            let limit = self.component_sync_limit(time).unwrap_or_default();
            self.heal = time + limit.max(LONG_PARTITION);
        }
        let end = self.heal;
        self.faults.push(Fault { start, end, effect });
    }

    /// If a fault outlasts everything else by far, sends one node a few more requests. They find
    /// the other nodes idle, and must reach the node's whole component all the same.
    fn draw_late_requests(&mut self, rng: &mut Rng) {
        let changes = self
            .faults
            .iter()
            .flat_map(|fault| [fault.start, fault.end]);
        let requests = self.requests.iter().map(|request| request.time);
        let last = changes
            .chain(requests)
            .filter(|time| *time < self.heal)
            .max();
        let time = last.unwrap_or_default() + MAX_DELAY;

        let limit = self.component_sync_limit(time);
        let has_time_to_converge = limit.is_some_and(|limit| time + limit <= self.heal);
        if !has_time_to_converge {
            return;
        }

        // In some workloads, not every request writes.
        let node = self.draw_node(rng);
        for value in (1 << 20..).take(3) {
            self.requests.push(Request { time, node, value });
        }
    }

    /// Adds frequent crashes to a quarter of the plans with journals. A faulty recovery only shows
    /// up at the node's next restart.
    fn draw_crashes(&mut self, rng: &mut Rng) {
        // Enough room for the shortest journals, but not for those with many values.
        self.compaction_room = rng.chance(0.25).then(|| 1 << (6 + rng.below(6)));
        if !self.has_journals() || !rng.chance(0.25) {
            return;
        }
        let mut start = Instant::ZERO;
        loop {
            start = start + Duration::from_millis(100 + rng.below(4000));
            let end = start + Duration::from_millis(1 + rng.below(1500));
            if end > self.heal {
                return;
            }
            self.add_kill(start, end, self.draw_kill(rng));
        }
    }

    /// Draws a kill of all nodes, of a random subset, or (half of the time) of a single node.
    pub(super) fn draw_kill(&self, rng: &mut Rng) -> Kill {
        let victim = self.draw_node(rng);
        let mut nodes: Vec<usize> = match rng.below(4) {
            0 => (0..self.nodes).collect(),
            1 => (0..self.nodes).filter(|_| rng.chance(0.4)).collect(),
            _ => vec![victim],
        };
        if nodes.is_empty() {
            nodes.push(victim);
        }
        Kill {
            nodes,
            // A turn writes and syncs. A compaction needs about seven more operations.
            crash_after: rng.chance(0.7).then(|| rng.below(20)),
            disk_seed: rng.next(),
            ..Kill::default()
        }
    }

    /// Sets the workload. If none is given, half of the plans use `broadcast`.
    fn draw_workload(&mut self, workload: Option<Name>, rng: &mut Rng) {
        let is_broadcast = rng.chance(0.5);
        if workload.map_or(is_broadcast, |workload| entry(workload).is_broadcast) {
            return;
        }
        let others: Vec<Name> = Name::ALL
            .iter()
            .map(|(_, workload)| *workload)
            .filter(|&workload| !entry(workload).is_broadcast && !Traits::of(workload).is_stateless)
            .collect();
        let drawn = pick(rng, &others);
        self.config.workload = workload.unwrap_or(drawn);
    }

    /// Shrinks half of the clusters that use a replicated log. In most of those, every node votes.
    fn draw_small_cluster(&mut self, rng: &mut Rng) {
        if self.has_replicated_log() && rng.chance(0.5) {
            self.nodes = self.nodes.min(2 + rng.below(5) as usize);
            self.config.hubs = self.config.hubs.map(|hubs| hubs.min(self.nodes));
        }
    }

    /// Gives some small replicated-log clusters a large state, and adds kills that often hit a
    /// voter in the middle of a state transfer.
    fn draw_large_state(&mut self, rng: &mut Rng) {
        if !self.has_replicated_log() || self.nodes > MAX_VOTERS || !rng.chance(0.05) {
            return;
        }
        self.has_large_state = true;
        self.keep_requests(MAX_REQUESTS / 4);
        for _ in 0..4 {
            let mut start = self.draw_time(rng);
            for _ in 0..2 {
                let end = start + draw_ms(rng, 1, 500);
                if end > self.heal {
                    break;
                }
                let kill = Kill {
                    nodes: vec![self.draw_node(rng)],
                    ..self.draw_kill(rng)
                };
                self.add_kill(start, end, kill);
                start = end + draw_ms(rng, 0, 1000);
            }
        }
    }

    /// Keeps at most `max` requests, spread over the whole run.
    pub(super) fn keep_requests(&mut self, max: usize) {
        let step = self.requests.len().div_ceil(max).max(1);
        self.requests = self.requests.iter().step_by(step).copied().collect();
    }

    /// Makes some restarts set the clock back or lose the journal. The new clock values are random
    /// microsecond counts, so no epoch repeats.
    fn draw_restarts(&mut self, rng: &mut Rng) {
        let is_loss_possible = self.has_journals();
        for kill in self.kills_mut() {
            kill.is_journal_lost = is_loss_possible && rng.chance(0.2);
            kill.earlier_epoch = rng.chance(0.5).then(|| 1 + rng.below(FIRST_EPOCH - 1));
        }
    }

    /// Turns some crashes into disk errors, and lets some plans compact their journals at any
    /// moment.
    fn draw_disk_faults(&mut self, rng: &mut Rng) {
        if !self.has_journals() {
            return;
        }
        for kill in self.kills_mut() {
            kill.is_disk_error = kill.crash_after.is_some() && rng.chance(0.3);
        }
        if rng.chance(0.3) {
            // Large snapshots are slow to write.
            let max = if self.requests.len() > MAX_REQUESTS {
                0.01
            } else {
                0.5
            };
            self.compaction_chance = max * rng.fraction();
        }
    }

    /// Adds a rolling restart once the faults are over. The restarted nodes lose their memory, and
    /// some have their clocks set back.
    fn draw_rolling_restart(&mut self, rng: &mut Rng) {
        if self.nodes == 1 || !rng.chance(if self.has_replicated_log() { 0.7 } else { 0.2 }) {
            return;
        }
        // The first nodes are the voters and the hubs.
        let first = self.nodes.min(MAX_VOTERS) as u64;
        for _ in 0..1 + rng.below(2 * first) {
            let kill = Kill {
                nodes: vec![rng.below(first) as usize],
                disk_seed: rng.next(),
                earlier_epoch: rng.chance(0.3).then(|| 1 + rng.below(FIRST_EPOCH - 1)),
                is_journal_lost: self.has_journals(),
                ..Kill::default()
            };
            let pause = draw_ms(rng, 0, 3000);
            self.restarts.push(Restart { pause, kill });
        }
    }

    /// Adds long-lasting kills to a third of the plans. The victims stay dead until the survivors
    /// have been checked, long after the network heals.
    ///
    /// Most die soon after the last request, while messages are still being dropped, so no later
    /// message reveals what a node lacks. Hubs and their successors are the likeliest victims.
    fn draw_deaths(&mut self, rng: &mut Rng) {
        let Some(last) = self.requests.last().copied() else {
            return;
        };
        if self.nodes < 3 || !rng.chance(0.35) {
            return;
        }

        // Enough time to flush the last value, and for the hub to get the last acks.
        let spread_time = self.config.latency_target + link::ack_delay(self.config.latency_target);
        self.heal = self.heal.max(last.time + spread_time);

        let end = self.heal + self.survivors_limit();
        for (node, start) in self.draw_times_of_death(last, spread_time, rng) {
            self.add_kill(start, end, Kill::draw_plain(vec![node], rng));
        }
    }

    /// Draws up to three nodes to kill and leave dead, and returns when each dies. Most die within
    /// `spread_time` after the `last` request, while its value may have reached only some nodes.
    fn draw_times_of_death(
        &self,
        last: Request,
        spread_time: Duration,
        rng: &mut Rng,
    ) -> BTreeMap<usize, Instant> {
        let mut deaths = BTreeMap::new();
        let attempts = pick(rng, &[1, 1, 1, 2, 2, 3]);
        for _ in 0..attempts {
            let node = self.draw_death_victim(last.node, rng);
            let time = if rng.chance(0.8) {
                last.time + spread_time.mul_f64(rng.fraction())
            } else {
                self.draw_time(rng)
            };
            deaths.insert(node, time);

            // Spare the node unless two survivors remain, whose states can be compared. If the
            // workload uses consensus, the survivors must also include a majority of its voters.
            let is_alive = |node: &usize| !deaths.contains_key(node);
            let survivors = (0..self.nodes).filter(is_alive).count();
            if survivors < 2 || !self.has_majority(is_alive) {
                deaths.remove(&node);
            }
        }
        deaths
    }

    /// Draws a node to die. `last_asked` is the node that receives the last request.
    fn draw_death_victim(&self, last_asked: usize, rng: &mut Rng) -> usize {
        let hubs = self.hubs() as u64;
        let hubs_and_successors = (hubs + 3).min(self.nodes as u64);
        match rng.below(10) {
            0..4 => 0,
            4..6 => rng.below(hubs) as usize,
            6..8 => rng.below(hubs_and_successors) as usize,
            8 => last_asked,
            _ => self.draw_node(rng),
        }
    }

    /// Adds stalls to some plans, as on a busy machine, and JVM-like delays to others.
    fn draw_stalls_and_jvm_delays(&mut self, rng: &mut Rng) {
        if rng.chance(0.3) {
            self.max_stall = Duration::from_millis(1 + rng.below(50));
            self.mean_stall_gap = Duration::from_millis(100 + rng.below(3000));
        }
        if rng.chance(0.25) {
            self.network.latency_dist = Distribution::Jvm;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[ignore = "slow: ./run.sh test-long"]
    fn every_fault_has_an_effect() {
        for workload in [None, Some(Name::Kafka)] {
            for seed in 0..1000 {
                let plan = Plan::draw_for(workload, seed);
                let has_effect =
                    |fault: &Fault| fault.effect.has_effect() && fault.start < fault.end;
                assert!(
                    plan.faults.iter().all(has_effect),
                    "every fault should have an effect and a duration, with seed {seed}: {plan}"
                );
            }
        }
    }

    #[test]
    #[ignore = "slow: ./run.sh test-long"]
    fn at_least_two_nodes_and_a_voter_majority_survive() {
        let mut deaths = 0;
        for workload in [Name::Broadcast, Name::Kafka] {
            for seed in 0..1000 {
                let plan = Plan::draw_for(Some(workload), seed);
                let dead = (0..plan.nodes)
                    .filter(|&node| plan.stays_dead(node))
                    .count();
                let has_majority = plan.has_majority(|&node| !plan.stays_dead(node));
                assert!(
                    has_majority,
                    "a majority of voters should survive with seed {seed}: {plan}"
                );
                assert!(
                    dead == 0 || dead + 2 <= plan.nodes,
                    "at least two nodes should survive with seed {seed}: {plan}"
                );
                deaths += dead;
            }
        }
        assert!(deaths > 500, "expected over 500 dead nodes, got {deaths}");
    }
}
