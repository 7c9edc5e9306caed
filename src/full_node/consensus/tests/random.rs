//! Random runs: all kinds of faults, followed by a fault-free period.

use super::super::min_voters;
use super::cluster::{Violation, is_majority};
use super::node::LARGE;
use super::world::{Random, World};
use crate::limits::Limit;
use crate::test_size::{full_or_reduced, seeds};

/// The length of the faulty phase, in steps.
const STEPS: usize = 250;

/// Makes one of the moves that depend on a node's clock, links and data.
fn make_node_move(
    world: &mut World,
    random: &mut Random,
    voter: usize,
    end: &str,
) -> Result<(), Violation> {
    const VERBS: [&str; 10] = [
        "behind",
        "catch-up",
        "delivered",
        "retry",
        "repeat",
        "stand",
        "hand-back",
        "trust",
        "transfer",
        "transferred",
    ];

    let verb = VERBS[random.below(VERBS.len())];
    if !verb.starts_with("transfer") {
        return world.step(&format!("{verb} {voter}{end}"));
    }

    let to = random.below(world.cluster.nodes.len());
    if to == voter {
        return Ok(());
    }
    world.step(&format!("{verb} {voter} {to}{end}"))
}

/// Ends a restarted voter's first turn. A node first has its disk verified, unless it is alone.
fn rejoin(
    world: &mut World,
    random: &mut Random,
    voter: usize,
    end: &str,
) -> Result<(), Violation> {
    let verb = if world.cluster.nodes.len() > 1 {
        ["verified", "resume"][random.below(2)]
    } else {
        "end"
    };
    world.step(&format!("{verb} {voter}{end}"))
}

/// Whether the first `voters` voters have a majority that counts, even `without` one of them.
fn has_majority_without(world: &World, voters: usize, without: usize) -> bool {
    let cluster = &world.cluster;
    let counts = |&voter: &usize| cluster.is_admitted(voter) && !cluster.is_new(voter);
    is_majority(
        voters,
        (0..voters).filter(counts).filter(|voter| *voter != without),
    )
}

/// Runs random steps. A majority keeps its memory unless `may_wipe_majority` is set.
fn run(
    world: &mut World,
    random: &mut Random,
    may_wipe_majority: bool,
) -> Result<usize, Violation> {
    let voters = world.cluster.nodes.len();
    let fault_rate = [2, 10, 20][random.below(3)];
    let timeout_rate = [5, 20][random.below(2)];
    let loss_rate = [0, 0, 30][random.below(3)];
    // Occasionally send a burst too large to retransmit in one message.
    let burst = if random.chance(3) {
        Limit::RepeatedEntries.default_value()
    } else {
        1
    };
    // A voter whose clock was set back loses its memory again when it finds out.
    let mut may_lose_again = false;
    let mut is_cut = vec![false; voters * voters];
    let mut commands = 0;
    for _ in 0..STEPS {
        let voter = random.below(voters);
        let roll = random.below(100);
        let end = if random.chance(10) { " &" } else { "" };
        if random.chance(12) {
            make_node_move(world, random, voter, end)?;
        } else if roll < fault_rate {
            match random.below(6) {
                0 | 1 => {
                    let share = [0, 30, 60][random.below(3)];
                    is_cut.fill_with(|| random.chance(share));
                }
                2 => {
                    world.step(&format!("restart {voter} &"))?;
                    rejoin(world, random, voter, end)?;
                }
                3 if may_wipe_majority || has_majority_without(world, voters, voter) => {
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
            let is_large = random.chance(20);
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
                let is_split = random.chance(10);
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
    if has_majority_without(world, voters, away) && !may_lose_again {
        world.settle(random, Some(away))?;
    }
    world.settle(random, None)
}

/// Runs clusters of one to five voters for each seed.
fn run_all(seeds: std::ops::Range<u64>) {
    let (mut steps, mut max_rounds) = (0, 0);
    for seed in seeds.clone() {
        for voters in 1..=5 {
            let mut world = World::new(voters);
            let mut random = Random::new(seed * 10 + voters as u64);
            let result = run(&mut world, &mut random, seed % 2 == 1);
            let result = result.map_err(|error| format!("seed {seed}, {voters} voters: {error}"));
            max_rounds = max_rounds.max(world.expect_ok(result));
            steps += world.steps.len();
        }
    }
    println!("seeds {seeds:?}: {steps} steps, at most {max_rounds} timeouts before going idle");
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn invariants_hold_under_random_faults() {
    run_all(0..150);
}

/// Repeatedly changes the node list while voters are cut off, restart and lose their memory. New
/// voters are never a majority.
fn reconfigure_repeatedly(world: &mut World, random: &mut Random) -> Result<usize, Violation> {
    // In a cluster with an ID, a voter learns from the others that it has lost its memory.
    let has_id = random.chance(50);
    let loss = if has_id { "wipe" } else { "forget" };
    if has_id {
        world.step("journals")?;
    }

    // The lists that the log may depend on.
    let mut undecided = vec![world.cluster.nodes.len()];
    let mut commands = 0;
    for voter in 0..world.cluster.nodes.len() {
        world.step(&format!("end {voter}"))?;
    }

    for _ in 0..6 {
        if random.chance(30) {
            world.settle(random, None)?;
            undecided = vec![world.cluster.nodes.len()];
        }
        run_with_list(world, random, &undecided, loss, &mut commands)?;

        let next = 1 + random.below(5);
        let is_new_majority =
            is_majority(next, (0..next).filter(|&voter| world.cluster.is_new(voter)));
        if !is_new_majority && undecided.iter().all(|former| next >= min_voters(*former)) {
            undecided.push(next);
            world.step(&format!("list {next}"))?;
            for voter in 0..next {
                rejoin(world, random, voter, "")?;
            }
        }
    }
    world.settle(random, None)
}

/// Runs random steps between two changes of the node list. A voter loses its memory, in the step
/// `loss`, only if the others are a majority of all `undecided` lists. So no command may be lost.
fn run_with_list(
    world: &mut World,
    random: &mut Random,
    undecided: &[usize],
    loss: &str,
    commands: &mut usize,
) -> Result<(), Violation> {
    let voters = world.cluster.nodes.len();
    let is_cut: Vec<bool> = (0..voters).map(|_| random.chance(30)).collect();
    for _ in 0..random.below(100) {
        let voter = random.below(voters);
        let is_spare = |list: &usize| has_majority_without(world, *list, voter);
        match random.below(25) {
            0 => {
                world.step(&format!("restart {voter} &"))?;
                rejoin(world, random, voter, "")?;
            }
            1 => world.step(&format!("compact {voter}"))?,
            2 => world.step(&format!("rewrite {voter}"))?,
            3 | 4 => {
                *commands += 1;
                world.step(&format!("client {voter} {commands}"))?;
            }
            5 | 6 => world.step(&format!("timeout {voter}"))?,
            7 => make_node_move(world, random, voter, "")?,
            8 if undecided.iter().all(is_spare) && random.chance(30) => {
                world.step(&format!("{loss} {voter}"))?;
            }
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
    Ok(())
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn invariants_hold_across_node_list_changes() {
    for seed in seeds(full_or_reduced("0-10000", "0-2000")) {
        let mut world = World::new(1 + seed as usize / 10 % 5);
        let result = reconfigure_repeatedly(&mut world, &mut Random::new(seed));
        world.expect_ok(result.map_err(|error| format!("seed {seed}: {error}")));
    }
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn invariants_hold_under_many_random_faults() {
    run_all(seeds(full_or_reduced("1000-20000", "1000-1200")));
}
