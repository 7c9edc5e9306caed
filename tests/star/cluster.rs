//! Real stars on a faulty network in memory. Whatever it does to their messages, and whenever they
//! restart, they promise that:
//!
//! - each request gets one reply, in the same turn;
//! - a read has every value that the node has accepted or shown since it started, once, and
//!   invents none;
//! - every value that a running node holds is at every node within 10 s of the last fault;
//! - soon after that, every node sleeps.
//!
//! These tests know nothing of the star's fields, timers or deltas, so a correct variation passes.
//! Only one of them checks the last promise, which a star with heartbeats does not make.
//!
//! Each run is a *story*: a list of writes and faults. One that fails is shrunk to a few events, and
//! saved for `trace` and `play`. Its seed repeats it: incarnations are random, but the star only asks
//! whether two are equal.

use std::collections::BTreeSet;
use std::ops::Range;

use crate::shrink::{Promise, check};
use crate::simulator::{Seen, Simulator};
use crate::story::{Event, Fault, Ms, Route, Story};
use crate::wire::Body;

/// How long the values may take after the last fault or write. Maelstrom waits as long.
const SPREAD_WITHIN: Ms = 10_000;

/// How long the nodes may stay awake after the last fault or write.
const SLEEP_WITHIN: Ms = 30_000;

#[test]
fn every_fate_of_the_first_four_messages_is_survived() {
    for story in [three_writes(), crossing_writes(0), crossing_writes(1)] {
        check_fates("fates", &story, 0..4, expect_spread);
    }
    check_idle_restarts("fates", expect_spread);
}

#[test]
fn random_faults_are_survived() {
    let mut stories = Vec::from_iter(seeds(600).map(two_nodes).chain(seeds(100).map(any_nodes)));
    stories.extend(seeds(1500).map(restarts));

    // The shorter the first story that fails, the less is left of it after shrinking.
    stories.sort_by_key(|story| story.events.len());
    for story in &stories {
        check("random", story, expect_spread);
    }
}

#[test]
fn a_burst_through_a_leaf_survives_drops() {
    check("burst", &burst(), expect_spread);
}

#[test]
fn every_node_falls_asleep_in_the_end() {
    check_fates("sleep", &three_writes(), 0..4, expect_sleep);
    check_idle_restarts("sleep", expect_sleep);

    let stories = seeds(50).map(two_nodes).chain(seeds(100).map(any_nodes));
    for story in stories.chain(seeds(300).map(restarts)) {
        check("sleep", &story, expect_sleep);
    }
}

// The promises

type Values = BTreeSet<String>;

/// Any value that a running node has must get everywhere in time.
fn expect_spread(simulator: &mut Simulator) {
    let known = expect_true_reads(simulator, SPREAD_WITHIN);

    let all = Values::from_iter(known.iter().flatten().cloned());
    for (node, values) in known.iter().enumerate() {
        if let Some(value) = all.difference(values).next() {
            simulator.has_missing_value = true;
            panic!("n{node} lacks the value {value}, {SPREAD_WITHIN} ms after the last fault");
        }
    }
}

fn expect_sleep(simulator: &mut Simulator) {
    expect_true_reads(simulator, SLEEP_WITHIN);

    if let Some((node, reason)) = simulator.find_awake() {
        panic!("n{node} is still awake {SLEEP_WITHIN} ms after the last fault: {reason}");
    }
}

/// Checks every reply until all has been calm for `patience`. Returns the values of each node.
fn expect_true_reads(simulator: &mut Simulator, patience: Ms) -> Vec<Values> {
    let mut known = vec![Values::new(); simulator.stars.len()];
    let mut written = Values::new();

    while let Some((node, seen)) = simulator.watch(patience) {
        match seen {
            Seen::Write(value) => {
                known[node].insert(value.clone());
                written.insert(value);
            }
            Seen::Reply(Body::ReadOk(values)) => {
                let read = Values::from_iter(values.iter().cloned());
                if let Some(value) = known[node].difference(&read).next() {
                    panic!("n{node} reads {values:?}, which loses the value {value}");
                }
                assert!(
                    read.len() == values.len(),
                    "n{node} reads {values:?}, which has a value twice"
                );
                assert!(
                    read.is_subset(&written),
                    "n{node} reads {values:?}, which invents a value"
                );
                known[node] = read;
            }
            Seen::Reply(Body::Error(code)) => panic!("n{node} replies with error {code}"),
            Seen::Reply(_) => {}
            Seen::Restart => known[node].clear(),
        }
    }
    known
}

// The runs

fn three_writes() -> Story {
    let mut story = Story::new("Shrunk from three writes.".into(), 3);
    story.write(0, 1);
    story.write(50, 1);
    story.write(400, 2);
    story
}

/// Values flow both ways on one link, so that acks travel with and between them. A later
/// write passes on any count that the faults have made wrong.
fn crossing_writes(first: usize) -> Story {
    let mut story = Story::new("Shrunk from writes that cross.".into(), 2);
    story.write(0, first);
    story.write(100, 1 - first);
    story.write(2000, 1 - first);
    story
}

/// The hub or a leaf restarts in a cluster that has fallen asleep, and no client writes again. The
/// first four messages after that meet every fate.
fn check_idle_restarts(name: &str, promise: Promise) {
    for node in [0, 1] {
        let mut story = Story::new("Shrunk from a restart in an idle cluster.".into(), 2);
        story.write(0, node);
        let before = check(name, &story, promise).len();

        story.add(10_020, Event::Restart(node));
        check_fates(name, &story, before..before + 4, promise);
    }
}

/// Each of these `messages`, counted from the story's first, is on time, dropped, late or
/// duplicated. Four of them make 256 runs.
fn check_fates(name: &str, story: &Story, messages: Range<usize>, promise: Promise) {
    let sent = check(name, story, promise);

    for (index, &route) in sent
        .iter()
        .enumerate()
        .take(messages.end)
        .skip(messages.start)
    {
        let skip = sent[..index].iter().filter(|it| **it == route).count();
        for fault in [Fault::Lose, Fault::Delay(2400), Fault::Duplicate(2400)] {
            let mut story = story.clone();
            story.add(0, Event::Hit { route, skip, fault });
            check_fates(name, &story, index + 1..messages.end, promise);
        }
    }
}

/// A write in every millisecond, which makes the leaf busy. Its first deltas suffer most.
fn burst() -> Story {
    let mut story = Story::new("Shrunk from a burst of writes.".into(), 3);
    for time in 0..150 {
        story.write(time, 1);
    }

    let mut random = Random(0);
    for _ in 0..20 {
        story.hit(random.below(75), (1, 0), Fault::Lose);
    }
    for _ in 0..10 {
        story.hit(random.time(3000), random.route(3), Fault::Lose);
    }
    story
}

/// Most bugs need two or three events to meet on one link, so these runs are short and dense.
fn two_nodes(seed: u64) -> Story {
    let mut random = Random(seed);
    let mut story = Story::new(format!("To repeat this failure, set SEED={seed}"), 2);
    let span = random.pick(&[300, 600, 2000]);

    for node in [0, 1] {
        story.write(random.time(span), node);
    }
    for _ in 0..random.below(4) {
        story.write(random.time(3000), random.node(2));
    }
    for route in [(0, 1), (1, 0)] {
        for skip in 0..4 {
            if random.below(5) < 2 {
                let fault = random.fault(3000);
                story.add(0, Event::Hit { route, skip, fault });
            }
        }
    }
    if seed % 5 == 4 {
        story.add(random.time(span), random.cut(2, 60_000));
    }
    story
}

/// Faults on every route, while one node is cut off. In every tenth run, that lasts for minutes.
fn any_nodes(seed: u64) -> Story {
    // The challenges have 1, 5 and 25 nodes.
    let mut random = Random(seed);
    let nodes = match seed % 50 {
        47 => 1,
        48 => 6 + random.node(10),
        49 => 25,
        _ => 3 + random.node(3),
    };
    let mut story = Story::new(format!("To repeat this failure, set SEED={seed}"), nodes);

    for _ in 0..8 {
        story.write(random.below(4000), random.node(nodes));
    }
    for _ in 0..3 * nodes * (nodes - 1) {
        story.hit(random.below(5000), random.route(nodes), random.fault(2000));
    }
    if nodes > 1 {
        let longest = if seed % 10 == 1 { 240_000 } else { 6000 };
        story.add(random.below(4000), random.cut(nodes, longest));
    }
    story
}

/// There are few writes, because a later one often repairs what a restart has broken.
fn restarts(seed: u64) -> Story {
    let mut random = Random(seed);
    let nodes = random.pick(&[2, 2, 2, 2, 3, 3, 4]);
    let mut story = Story::new(format!("To repeat this failure, set SEED={seed}"), nodes);
    let span = random.pick(&[1500, 4000, 9000]);

    for _ in 0..=random.below(5) {
        story.write(random.time(span), random.node(nodes));
    }
    for _ in 0..random.pick(&[0, 1, 2, 4]) * nodes * (nodes - 1) {
        story.hit(random.time(span), random.route(nodes), random.fault(6000));
    }
    if seed % 5 == 4 {
        let longest = random.pick(&[3000, 30_000, 240_000]);
        story.add(random.time(span), random.cut(nodes, longest));
    }
    // In `trace`, a start takes up to 50 ms, so it comes well before the next round time.
    for _ in 0..=random.below(3) {
        story.add(random.time(span) + 20, Event::Restart(random.node(nodes)));
    }
    story
}

fn seeds(count: u64) -> impl Iterator<Item = u64> {
    let chosen = std::env::var("SEED").map(|seed| seed.parse().expect("SEED is a number"));
    chosen.map_or(0..=count - 1, |seed| seed..=seed)
}

/// Pseudo-random numbers from a seed, by a linear congruential generator with Knuth's constants.
struct Random(u64);

impl Random {
    fn below(&mut self, bound: u64) -> u64 {
        self.0 = self.0.wrapping_mul(6364136223846793005);
        self.0 = self.0.wrapping_add(1442695040888963407);
        (self.0 >> 33) % bound
    }

    fn node(&mut self, nodes: usize) -> usize {
        self.below(nodes as u64) as usize
    }

    fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[self.below(choices.len() as u64) as usize]
    }

    /// A round time, so that events often coincide, and a story is easy to follow.
    fn time(&mut self, bound: Ms) -> Ms {
        100 * self.below(bound / 100)
    }

    fn route(&mut self, nodes: usize) -> Route {
        let src = self.node(nodes);
        (src, (src + 1 + self.node(nodes - 1)) % nodes)
    }

    fn fault(&mut self, longest: Ms) -> Fault {
        let time = 100 + self.time(longest);
        self.pick(&[
            Fault::Lose,
            Fault::Lose,
            Fault::Delay(time),
            Fault::Duplicate(time),
        ])
    }

    fn cut(&mut self, nodes: usize, longest: Ms) -> Event {
        let (node, length) = (self.node(nodes), longest - self.time(longest / 2));
        Event::Cut { node, length }
    }
}
