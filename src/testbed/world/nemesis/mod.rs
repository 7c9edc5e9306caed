//! The *nemesis* decides which faults happen during a run, and when.
//!
//! A fault's *type* is partition, kill or pause (`--nemesis`). Its *kind* says how the links or
//! nodes that it hits are chosen, such as `one` or `majorities-ring` (`--nemesis-kind`).
//!
//! **Timing.** Faults alternately start and end, with a random pause between steps. In `test`, it
//! lasts 0 to 2 intervals, as in Jepsen. Elsewhere it lasts 0.5 to 1.5, so that the nodes notice
//! each fault and have time to recover from it.
//!
//! **Kinds.** The kinds are shuffled, and each is used once before any repeats, so even a short run
//! sees many. Four of the six random partitions are Jepsen's. We add `hub`, the worst case for a
//! tree with a hub, and `one-way`, which models a half-broken cable or a bad firewall rule.
//! Third-party nodes get only Jepsen's kinds, because Maelstrom would not test them with the
//! others.
//!
//! **The end.** A random schedule may never separate any nodes, and later requests repair what it
//! drops. So `partition` and the challenges end with a planned [`LastPartition`].
//!
//! **Multiple fault types.** The types take turns, and one fault in four overlaps with a fault of
//! another type. (Jepsen schedules each type independently, so some fault is nearly always active
//! and recovery can't be observed.)

mod kinds;
mod last_partition;
mod shape;

use std::ops::Range;
use std::time::Duration;

use crate::support::rng::Rng;
pub use kinds::{Kind, Victims, separates_nodes};
pub use last_partition::{LastPartition, OUTLAST};
pub use shape::Shape;

/// What a fault does. Its kind ([`Kind`] or [`Victims`]) says which nodes it hits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum FaultType {
    Partition,
    /// Nodes are killed, and restarted when the fault ends.
    Kill,
    /// Nodes are paused, and resumed when the fault ends.
    Pause,
}

impl FaultType {
    pub const ALL: [FaultType; 3] = [FaultType::Partition, FaultType::Kill, FaultType::Pause];

    /// The name on the command line, as in Maelstrom.
    pub fn name(self) -> &'static str {
        match self {
            FaultType::Partition => "partition",
            FaultType::Kill => "kill",
            FaultType::Pause => "pause",
        }
    }

    /// The `--nemesis-kind` names that this fault type supports.
    pub fn kinds(self) -> Vec<&'static str> {
        match self {
            FaultType::Partition => Kind::ALL.map(Kind::name).into(),
            FaultType::Kill | FaultType::Pause => Victims::ALL.map(Victims::name).into(),
        }
    }
}

/// A fault that begins, with its kind and the directions or nodes that it hits.
#[derive(Clone, Debug, PartialEq)]
pub enum FaultStart {
    /// Messages in these directions are dropped.
    Partition(Kind, Vec<(usize, usize)>),
    Kill(Victims, Vec<usize>),
    Pause(Victims, Vec<usize>),
}

impl FaultStart {
    pub fn fault_type(&self) -> FaultType {
        match self {
            FaultStart::Partition(..) => FaultType::Partition,
            FaultStart::Kill(..) => FaultType::Kill,
            FaultStart::Pause(..) => FaultType::Pause,
        }
    }

    pub fn kind(&self) -> &'static str {
        match self {
            FaultStart::Partition(kind, _) => kind.name(),
            FaultStart::Kill(victims, _) | FaultStart::Pause(victims, _) => victims.name(),
        }
    }

    /// Whether this is a partition that [separates](separates_nodes) any of `nodes` nodes.
    pub fn is_separation(&self, nodes: usize) -> bool {
        matches!(self, FaultStart::Partition(_, cut) if separates_nodes(nodes, cut))
    }
}

/// One entry of the fault schedule. At most one fault of each type is active at a time.
#[derive(Clone, Debug, PartialEq)]
pub enum FaultStep {
    Begin(FaultStart),
    End(FaultType),
}

/// An endless shuffle. Each value appears once per round, and never twice in a row.
#[derive(Debug)]
struct ShuffledValues<T> {
    all: Vec<T>,
    /// The next values, in reverse order.
    upcoming: Vec<T>,
    last: Option<T>,
}

impl<T: Copy + PartialEq> ShuffledValues<T> {
    fn new(all: &[T]) -> ShuffledValues<T> {
        ShuffledValues {
            all: all.to_vec(),
            upcoming: Vec::new(),
            last: None,
        }
    }

    fn draw(&mut self, rng: &mut Rng) -> T {
        // A single value has to repeat.
        if let [only] = self.all[..] {
            return only;
        }

        loop {
            if self.upcoming.is_empty() {
                self.upcoming.clone_from(&self.all);
                rng.shuffle(&mut self.upcoming);
            }

            match self.upcoming.pop() {
                Some(value) if self.last != Some(value) => {
                    self.last = Some(value);
                    return value;
                }
                // The new round would start with the previous value, so reshuffle.
                _ => self.upcoming.clear(),
            }
        }
    }
}

/// The probability that a second fault starts before the first ends, if several types are enabled.
/// It is low enough that most faults get their own recovery.
const OVERLAP_CHANCE: f64 = 0.25;

/// A run's fault schedule.
#[derive(Debug)]
pub struct Nemesis {
    interval: Duration,
    /// The range of a pause between steps, in intervals.
    pause: Range<f64>,
    rng: Rng,
    types: ShuffledValues<FaultType>,
    partitions: ShuffledValues<Kind>,
    kills: ShuffledValues<Victims>,
    pauses: ShuffledValues<Victims>,
    /// The active faults, oldest first.
    active: Vec<FaultType>,
}

impl Nemesis {
    /// `types` must not be empty if any steps are drawn. `kind` restricts all faults to one kind,
    /// which every type must [support](FaultType::kinds).
    pub fn new(types: &[FaultType], kind: Option<&str>, interval: Duration, seed: u64) -> Nemesis {
        let kinds = match Kind::ALL.iter().position(|each| Some(each.name()) == kind) {
            Some(index) => &Kind::ALL[index..=index],
            None => &Kind::ALL[..Kind::RANDOM_KINDS],
        };
        let victims = match Victims::ALL
            .iter()
            .position(|each| Some(each.name()) == kind)
        {
            Some(index) => &Victims::ALL[index..=index],
            None => &Victims::ALL[..Victims::RANDOM_KINDS],
        };

        Nemesis {
            interval,
            pause: 0.5..1.5,
            rng: Rng::new(seed, "nemesis"),
            types: ShuffledValues::new(types),
            partitions: ShuffledValues::new(kinds),
            kills: ShuffledValues::new(victims),
            pauses: ShuffledValues::new(victims),
            active: Vec::new(),
        }
    }

    /// Restricts partitions to Jepsen's kinds.
    pub fn with_jepsen_partitions(mut self) -> Nemesis {
        self.partitions = ShuffledValues::new(&Kind::ALL[..Kind::JEPSEN_KINDS]);
        self
    }

    /// Draws the pauses between steps from Jepsen's range.
    pub fn with_jepsen_pauses(mut self) -> Nemesis {
        self.pause = 0.0..2.0;
        self
    }

    /// Simulates the schedule for a `load` of this length, without running any nodes. Yields each
    /// fault of this type with its time span, measured from the start of the load.
    pub fn simulate(
        mut self,
        fault_type: FaultType,
        nodes: usize,
        load: Duration,
    ) -> impl Iterator<Item = (FaultStart, Range<Duration>)> {
        let mut clock = Duration::ZERO;
        std::iter::from_fn(move || {
            let mut begun = None;
            while clock < load {
                // A real run draws the pause first and the step second. The random numbers must be
                // drawn in the same order here, or the faults would differ from that run's.
                let now = clock;
                clock += self.draw_pause();

                match self.next_step(nodes) {
                    FaultStep::Begin(fault) if fault.fault_type() == fault_type => {
                        begun = Some((fault, now));
                    }
                    FaultStep::End(ended) if ended == fault_type => {
                        return begun.map(|(fault, start)| (fault, start..now));
                    }
                    _ => {}
                }
            }

            // A fault that is still active ends with the load.
            begun.map(|(fault, start)| (fault, start..load))
        })
    }

    /// Draws the time until the next step.
    pub fn draw_pause(&mut self) -> Duration {
        let Range { start, end } = self.pause;
        let intervals = start + (end - start) * self.rng.fraction();
        self.interval.mul_f64(intervals)
    }

    /// Draws the next step in a cluster of `nodes` nodes.
    pub fn next_step(&mut self, nodes: usize) -> FaultStep {
        let is_start = match self.active.len() {
            0 => true,
            1 => self.types.all.len() > 1 && self.rng.chance(OVERLAP_CHANCE),
            _ => false,
        };
        if !is_start {
            let oldest = self.active.remove(0);
            return FaultStep::End(oldest);
        }

        // No type is drawn twice in a row, so overlapping faults differ in type.
        let fault_type = self.types.draw(&mut self.rng);
        self.active.push(fault_type);
        FaultStep::Begin(self.draw_fault(fault_type, nodes))
    }

    /// Draws a fault's kind, and then the directions or nodes that it hits.
    fn draw_fault(&mut self, fault_type: FaultType, nodes: usize) -> FaultStart {
        let rng = &mut self.rng;
        match fault_type {
            FaultType::Partition => {
                let kind = self.partitions.draw(rng);
                FaultStart::Partition(kind, kind.directions(nodes, rng))
            }
            FaultType::Kill => {
                let victims = self.kills.draw(rng);
                FaultStart::Kill(victims, victims.draw(nodes, rng))
            }
            FaultType::Pause => {
                let victims = self.pauses.draw(rng);
                FaultStart::Pause(victims, victims.draw(nodes, rng))
            }
        }
    }

    /// Ends the oldest active fault, if any.
    pub fn end_oldest(&mut self) -> Option<FaultType> {
        if self.active.is_empty() {
            return None;
        }
        Some(self.active.remove(0))
    }

    /// Whether no fault is active.
    pub fn is_idle(&self) -> bool {
        self.active.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    const INTERVAL: Duration = Duration::from_secs(2);

    fn partitions(seed: u64) -> Nemesis {
        Nemesis::new(&[FaultType::Partition], None, INTERVAL, seed)
    }

    fn directions(kind: Kind, nodes: usize) -> Vec<(usize, usize)> {
        kind.directions(nodes, &mut Rng::new(7, "test"))
    }

    /// The nodes that each node hears from, including itself.
    fn senders(kind: Kind, nodes: usize) -> Vec<Vec<usize>> {
        let mut senders = vec![Vec::from_iter(0..nodes); nodes];
        for (src, dest) in directions(kind, nodes) {
            senders[dest].retain(|sender| *sender != src);
        }
        senders
    }

    #[test]
    fn rings_and_empty_minorities_separate_no_nodes() {
        for nodes in 1..=25 {
            for kind in Kind::ALL {
                let expected = match kind {
                    Kind::MajoritiesRing => false,
                    Kind::MinorityThird | Kind::FirstThree => nodes >= 4,
                    _ => nodes >= 2,
                };
                let separates = separates_nodes(nodes, &directions(kind, nodes));
                assert_eq!(
                    separates, expected,
                    "whether {kind:?} separates any of {nodes} nodes"
                );
            }
        }
    }

    #[test]
    fn jepsen_partitions_are_symmetric() {
        let mut nemesis = partitions(1).with_jepsen_partitions();
        let mut kinds = BTreeSet::new();
        for _ in 0..40 {
            if let FaultStep::Begin(FaultStart::Partition(kind, cut)) = nemesis.next_step(5) {
                kinds.insert(kind.name());
                assert!(cut.iter().all(|&(src, dest)| cut.contains(&(dest, src))));
            }
        }
        let names = ["majorities-ring", "majority", "minority-third", "one"];
        assert!(kinds.into_iter().eq(names));
    }

    #[test]
    fn partition_sizes_match_their_names() {
        let sorted = |kind| {
            let mut sizes: Vec<usize> = senders(kind, 25).iter().map(Vec::len).collect();
            sizes.sort_unstable();
            sizes
        };
        assert_eq!(sorted(Kind::One)[..2], [1, 24]);
        assert_eq!(sorted(Kind::MinorityThird)[7..9], [8, 17]);
        assert_eq!(sorted(Kind::Majority)[11..13], [12, 13]);
        let with_hub_cut_off = senders(Kind::Hub, 25);
        assert_eq!(with_hub_cut_off[..2], [vec![0], (1..25).collect()]);
    }

    #[test]
    fn each_node_in_a_ring_hears_from_a_different_majority() {
        for nodes in 3..30 {
            let views = senders(Kind::MajoritiesRing, nodes);
            assert!(views.iter().all(|view| view.len() == nodes / 2 + 1));
        }
        let views: BTreeSet<_> = senders(Kind::MajoritiesRing, 25).into_iter().collect();
        assert_eq!(views.len(), 25);
    }

    #[test]
    fn a_one_way_partition_never_cuts_both_directions() {
        let cut = directions(Kind::OneWay, 25);
        assert_eq!(cut.len(), 12 * 13);
        assert!(cut.iter().all(|&(src, dest)| !cut.contains(&(dest, src))));
    }

    #[test]
    fn kinds_appear_once_per_round_and_never_twice_in_a_row() {
        for seed in 0..100 {
            let mut nemesis = partitions(seed);
            let kinds: Vec<&str> = (0..120)
                .map(|_| nemesis.next_step(25))
                .filter_map(|step| match step {
                    FaultStep::Begin(fault) => Some(fault.kind()),
                    FaultStep::End(_) => None,
                })
                .collect();
            assert_eq!(kinds.len(), 60, "every other step should start a fault");
            for round in kinds.chunks(Kind::RANDOM_KINDS) {
                let names: BTreeSet<_> = round.iter().collect();
                assert_eq!(
                    names.len(),
                    Kind::RANDOM_KINDS,
                    "expected each kind once per round with seed {seed}, got {round:?}"
                );
            }
            assert!(kinds.array_windows().all(|[a, b]| a != b));
        }
    }

    #[test]
    fn only_test_has_jepsens_range_of_pauses() {
        for (command, expected) in [
            ("test -w broadcast", [0.0, 1.0, 2.0]),
            ("test -w broadcast --nemesis-kind one", [0.0, 1.0, 2.0]),
            ("workload broadcast", [0.5, 1.0, 1.5]),
            ("partition", [0.5, 1.0, 1.5]),
        ] {
            let line = format!("{command} --bin hubcast --nemesis partition --nemesis-interval 1");
            let mut nemesis = crate::cli::run_options(&line).create_nemesis(1);
            let mut pauses: Vec<Duration> = (0..10_000).map(|_| nemesis.draw_pause()).collect();
            pauses.sort();

            let round = |pause: Duration| (pause.as_secs_f64() * 10.0).round() / 10.0;
            let found = [pauses[0], pauses[5000], pauses[9999]].map(round);
            assert_eq!(
                found, expected,
                "the minimum, median and maximum in {command}"
            );
        }
    }

    #[test]
    fn partitioning_a_single_node_cluster_cuts_nothing() {
        for kind in Kind::ALL {
            assert_eq!(directions(kind, 1), []);
        }
    }

    #[test]
    fn fault_types_take_turns_and_at_most_two_overlap() {
        let mut nemesis = Nemesis::new(&FaultType::ALL, None, Duration::from_secs(1), 7);
        let (mut active, mut begun, mut overlaps) = (Vec::new(), Vec::new(), 0);
        for _ in 0..600 {
            match nemesis.next_step(25) {
                FaultStep::Begin(fault) => {
                    let new = fault.fault_type();
                    assert!(!active.contains(&new), "{new:?} should not overlap itself");
                    active.push(new);
                    begun.push(new);
                }
                FaultStep::End(fault_type) => active.retain(|other| *other != fault_type),
            }
            assert!(active.len() <= 2);
            overlaps += usize::from(active.len() == 2);
            assert_eq!(nemesis.is_idle(), active.is_empty());
        }
        for fault_type in FaultType::ALL {
            let count = begun.iter().filter(|other| **other == fault_type).count();
            let is_a_third = count.abs_diff(begun.len() / 3) <= 1;
            assert!(
                is_a_third,
                "expected a third of {} faults to be {fault_type:?}, got {count}",
                begun.len()
            );
        }
        assert!(overlaps > 30, "expected over 30 overlaps, got {overlaps}");
    }

    #[test]
    fn victim_counts_match_their_names() {
        let count = |victims: Victims, nodes| victims.draw(nodes, &mut Rng::new(1, "test")).len();
        let counts = |nodes| Victims::ALL.map(|victims| count(victims, nodes));
        assert_eq!(counts(25), [1, 8, 13, 25, 1, 3]);
        assert_eq!(counts(1), [1; 6]);
    }

    #[test]
    fn only_the_requested_kind_is_used() {
        let mut nemesis = Nemesis::new(&FaultType::ALL, Some("first-three"), INTERVAL, 1);
        for _ in 0..50 {
            match nemesis.next_step(25) {
                FaultStep::Begin(FaultStart::Partition(kind, cut)) => {
                    assert_eq!((kind, cut.len()), (Kind::FirstThree, 2 * 3 * 22));
                }
                FaultStep::Begin(FaultStart::Kill(_, nodes) | FaultStart::Pause(_, nodes)) => {
                    assert_eq!(nodes, [0, 1, 2]);
                }
                FaultStep::End(_) => {}
            }
        }
    }
}
