//! Random runs: all kinds of faults, followed by a fault-free period.

use super::super::{MAX_REPEATED, min_voters};
use super::cluster::{Violation, is_majority};
use super::node::{LARGE, Mode};
use super::world::{Random, World};
use crate::test_size::full_or_reduced;

/// The length of the faulty phase, in steps.
const STEPS: usize = 250;

/// Runs random steps. A majority keeps its memory unless `may_wipe_majority` is set.
fn run(
    world: &mut World,
    mode: Mode,
    random: &mut Random,
    may_wipe_majority: bool,
) -> Result<usize, Violation> {
    let voters = world.cluster.nodes.len();
    // Only a node weighs commands, waits for data or deliveries, and asks for admissions.
    let is_node = mode == Mode::Node;
    let fault_rate = [2, 10, 20][random.below(3)];
    let timeout_rate = [5, 20][random.below(2)];
    let loss_rate = [0, 0, 30][random.below(3)];
    // Occasionally send a burst too large to retransmit in one message.
    let burst = if random.chance(3) {
        MAX_REPEATED as usize
    } else {
        1
    };
    // A voter whose clock was set back loses its memory again when it finds out.
    let mut may_lose_again = false;
    let mut is_cut = vec![false; voters * voters];
    let mut commands = 0;
    let has_majority_without = |world: &World, without: usize| {
        let admitted = (0..voters).filter(|&voter| world.cluster.is_admitted(voter));
        is_majority(voters, admitted.filter(|voter| *voter != without))
    };
    for _ in 0..STEPS {
        let voter = random.below(voters);
        let roll = random.below(100);
        let end = if random.chance(10) { " &" } else { "" };
        if is_node && random.chance(6) {
            let verb = ["behind", "catch-up", "delivered", "retry"][random.below(4)];
            world.step(&format!("{verb} {voter}{end}"))?;
        } else if roll < fault_rate {
            match random.below(6) {
                0 | 1 => {
                    let share = [0, 30, 60][random.below(3)];
                    is_cut.fill_with(|| random.chance(share));
                }
                2 => world.step(&format!("restart {voter}{end}"))?,
                3 if may_wipe_majority || has_majority_without(world, voter) => {
                    let is_set_back = may_wipe_majority && random.chance(30);
                    let verb = if is_set_back { "rewind" } else { "forget" };
                    may_lose_again |= is_set_back;
                    world.step(&format!("{verb} {voter}{end}"))?;
                }
                4 => world.step(&format!("compact {voter}"))?,
                5 => world.step(&format!("rewrite {voter}"))?,
                _ => {}
            }
        } else if roll < fault_rate + 5 {
            for _ in 1..burst {
                commands += 1;
                world.step(&format!("client {voter} {commands} &"))?;
            }
            commands += 1;
            let is_large = is_node && random.chance(20);
            let command = if is_large { LARGE + commands } else { commands };
            world.step(&format!("client {voter} {command}{end}"))?;
        } else if roll < fault_rate + 5 + timeout_rate {
            world.step(&format!("timeout {voter}{end}"))?;
        } else if !world.in_flight.is_empty() {
            let index = random.below(world.in_flight.len());
            let name = world.in_flight[index].clone();
            let (from, to) = World::endpoints(&name);
            let is_lost = is_cut[from * voters + to];
            // A message left in flight is delayed or duplicated.
            if random.chance(if is_lost { loss_rate } else { 90 }) {
                world.in_flight.swap_remove(index);
            }
            if !is_lost {
                let is_split = is_node && random.chance(10);
                let part = if is_split {
                    [" bare", " request"][random.below(2)]
                } else {
                    ""
                };
                world.step(&(name + part + end))?;
            }
        }
    }
    for voter in 0..voters {
        world.step(&format!("end {voter}"))?;
    }
    let away = random.below(voters);
    if has_majority_without(world, away) && !may_lose_again {
        world.settle(random, Some(away))?;
    }
    world.settle(random, None)
}

/// Runs clusters of one to five voters for each seed.
fn run_all(mode: Mode, seeds: std::ops::Range<u64>) {
    let (mut steps, mut max_rounds) = (0, 0);
    for seed in seeds.clone() {
        for voters in 1..=5 {
            let mut world = World::new(mode, voters);
            let mut random = Random::new(seed * 10 + voters as u64);
            match run(&mut world, mode, &mut random, seed % 2 == 1) {
                Ok(rounds) => max_rounds = max_rounds.max(rounds),
                Err(violation) => panic!(
                    "{mode:?} mode, seed {seed}, {voters} voters: {violation}\nafter the steps: {}",
                    world.steps.join(", ")
                ),
            }
            steps += world.steps.len();
        }
    }
    println!("seeds {seeds:?}: {steps} steps, at most {max_rounds} timeouts before going idle");
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn invariants_hold_under_random_faults() {
    run_all(Mode::Node, 0..150);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn invariants_hold_under_random_faults_in_the_public_mode() {
    run_all(Mode::Public, 0..full_or_reduced(2000, 40));
}

/// Repeatedly changes the node list while voters are cut off and restarted. No voter loses its
/// memory, and new ones are never a majority.
fn reconfigure_repeatedly(world: &mut World, random: &mut Random) -> Result<usize, Violation> {
    let mut old = world.cluster.nodes.len();
    let mut undecided = Vec::new();
    let mut commands = 0;
    for _ in 0..6 {
        let voters = world.cluster.nodes.len();
        for voter in 0..voters {
            world.step(&format!("end {voter}"))?;
        }
        if random.chance(30) {
            world.settle(random, None)?;
            undecided.clear();
        }
        undecided.push(voters);
        let is_cut: Vec<bool> = (0..voters).map(|_| random.chance(30)).collect();
        for _ in 0..random.below(80) {
            let voter = random.below(voters);
            match random.below(20) {
                0 => world.step(&format!("restart {voter}"))?,
                1 => world.step(&format!("compact {voter}"))?,
                2 => world.step(&format!("rewrite {voter}"))?,
                3 | 4 => {
                    commands += 1;
                    world.step(&format!("client {voter} {commands}"))?;
                }
                5 | 6 => world.step(&format!("timeout {voter}"))?,
                _ if !world.in_flight.is_empty() => {
                    let index = random.below(world.in_flight.len());
                    let name = world.in_flight[index].clone();
                    let (from, to) = World::endpoints(&name);
                    if random.chance(90) {
                        world.in_flight.swap_remove(index);
                    }
                    if !is_cut[from] && !is_cut[to] {
                        world.step(&name)?;
                    }
                }
                _ => {}
            }
        }
        let next = 1 + random.below(5);
        let is_new_majority = is_majority(next, old..next);
        if !is_new_majority && undecided.iter().all(|former| next >= min_voters(*former)) {
            old = old.max(next);
            world.step(&format!("list {next}"))?;
        }
    }
    world.settle(random, None)
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn invariants_hold_across_node_list_changes() {
    for seed in 0..2000 {
        let mode = if seed < 1800 {
            Mode::Node
        } else {
            Mode::Public
        };
        let mut world = World::new(mode, 1 + seed as usize % 5);
        if let Err(violation) = reconfigure_repeatedly(&mut world, &mut Random::new(seed)) {
            panic!(
                "seed {seed}: {violation}\nafter the steps: {}",
                world.steps.join(", ")
            );
        }
    }
}

/// `SEEDS=1000-20000 cargo test consensus::tests::random -- --ignored --nocapture`
#[test]
#[ignore = "slow: ./run.sh test-long"]
fn invariants_hold_under_many_random_faults() {
    let default = full_or_reduced("1000-20000", "1000-1200");
    let seeds = std::env::var("SEEDS").unwrap_or(default.to_owned());
    let (first, last) = seeds.split_once('-').unwrap();
    run_all(Mode::Node, first.parse().unwrap()..last.parse().unwrap());
}
