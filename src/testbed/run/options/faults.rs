//! Builds a run's fault schedule, and picks a seed whose faults hit something.

use std::time::Duration;

use super::{Job, Options};
use crate::support::rng::Rng;
use crate::world::nemesis::{FaultType, Kind, LastPartition, Nemesis, separates_nodes};

/// How many seeds `test` tries before giving up on finding one whose faults hit something.
const MAX_SEED_TRIES: u64 = 1000;

impl Options {
    /// Creates the nemesis that this run would have with `seed`.
    pub fn create_nemesis(&self, seed: u64) -> Nemesis {
        let faults = &self.faults;
        if faults.has_decisive_partitions {
            // The cluster is split in half, and stays so until the calm before the last partition.
            let never = self.load.time_limit * 2;
            return Nemesis::new(&faults.types, Some(Kind::Majority.name()), never, seed);
        }

        let mut nemesis = Nemesis::new(&faults.types, faults.kind, faults.interval, seed);
        if self.job == Job::Test {
            nemesis = nemesis.with_jepsen_pauses();
        }
        if self.has_jepsens_partitions() {
            nemesis.with_jepsen_partitions()
        } else {
            nemesis
        }
    }

    /// Plans the partition that ends this run; `None` if all of its faults are random.
    pub fn plan_last_partition(&self) -> Option<LastPartition> {
        let faults = &self.faults;
        let is_planned = self.job == Job::Partition || faults.has_decisive_partitions;
        if !is_planned || !faults.types.contains(&FaultType::Partition) {
            return None;
        }

        // The worst case for our own nodes is to lose their hub.
        let is_random = faults.has_decisive_partitions || self.has_jepsens_partitions();
        let name = faults.kind.unwrap_or(Kind::Hub.name());
        let kind = Kind::ALL.into_iter().find(|kind| kind.name() == name);
        let kind = kind.filter(|_| !is_random);

        let mut last = LastPartition::draw(kind, self.nodes.count, self.load.time_limit, self.seed);
        if faults.has_decisive_partitions {
            last.calm_from = self.first_partition_length();
        }
        Some(last)
    }

    /// A challenge's first partition lasts for 30 to 35% of the load, which is longer than a
    /// client's 5 s timeout.
    fn first_partition_length(&self) -> Duration {
        let share = 0.3 + 0.05 * Rng::new(self.seed, "nemesis").fraction();
        self.load.time_limit.mul_f64(share)
    }

    /// Whether to use only Jepsen's partition kinds. True if the run stands in for Maelstrom or
    /// tests somebody else's node. `--nemesis-kind` can select the others.
    pub fn has_jepsens_partitions(&self) -> bool {
        let mimics_maelstrom = matches!(self.job, Job::Test | Job::Challenge(_));
        self.faults.kind.is_none() && (mimics_maelstrom || !self.nodes.bin.is_ours())
    }

    /// The types of fault for which the seed is picked, so that they hit something. `test` does
    /// this, where possible, unless `--seed` is given.
    pub fn seed_goals(&self) -> Vec<FaultType> {
        if self.job != Job::Test || self.has_seed || self.maelstrom {
            return Vec::new();
        }

        let can_separate = |kind: Kind| {
            let cut = kind.directions(self.nodes.count, &mut Rng::new(self.seed, "nemesis"));
            separates_nodes(self.nodes.count, &cut)
        };
        let is_goal = |fault_type: &FaultType| match fault_type {
            FaultType::Partition => Kind::ALL
                .into_iter()
                .filter(|kind| self.faults.kind.is_none_or(|name| name == kind.name()))
                .any(can_separate),
            FaultType::Kill => true,
            FaultType::Pause => false,
        };
        self.faults.types.iter().copied().filter(is_goal).collect()
    }

    /// An endless sequence of seeds for `--test-count`.
    pub(super) fn seeds(&self) -> impl Iterator<Item = u64> {
        let goals = self.seed_goals();
        let find = move |from: u64, goals: &[FaultType]| {
            let mut seeds = (0..MAX_SEED_TRIES).map(|step| from.wrapping_add(step));
            seeds.find(|&seed| goals.iter().all(|&goal| self.hits_with(goal, seed)))
        };
        // A short run may have no room for both goals, so the last one is given up first.
        let choose = move |from: u64| {
            let mut counts = (1..=goals.len()).rev();
            let found = counts.find_map(|count| find(from, &goals[..count]));
            found.unwrap_or(from)
        };

        // Maelstrom has no seed.
        let step = u64::from(!self.maelstrom);
        std::iter::successors(Some(choose(self.seed)), move |seed| {
            Some(choose(seed.wrapping_add(step)))
        })
    }

    /// Whether this seed leaves enough time for writes that a fault of this type can hit: while a
    /// partition separates nodes, or before a kill, with all nodes up.
    fn hits_with(&self, fault_type: FaultType, seed: u64) -> bool {
        let (nodes, load) = (self.nodes.count, self.load.time_limit);
        let enough = self.faults.interval.min(load) / 2;
        let mut faults = self.create_nemesis(seed).simulate(fault_type, nodes, load);

        if fault_type == FaultType::Partition {
            return faults.any(|(fault, span)| {
                fault.is_separation(nodes) && span.end - span.start >= enough
            });
        }

        let mut up_since = Duration::ZERO;
        for (_, kill) in faults {
            if kill.start - up_since >= enough {
                return true;
            }
            up_since = kill.end;
        }
        false
    }
}
