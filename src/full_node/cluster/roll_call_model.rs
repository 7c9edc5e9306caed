//! Explores every course of a roll call in which any voters restart without their memory.
//!
//! A letter is never consumed: it may arrive at any later time, any number of times or never, and
//! also at a later process.

use std::collections::BTreeSet;
use std::fmt;

use super::roll_call::{Roll, RollCall, Standing};
use crate::full_node::model_checker::{Model, Violation, check_all_states, fingerprint};
use crate::test_size::full_or_reduced;

#[derive(Debug)]
struct Bounds {
    restarts: u64,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Letter {
    Greeting { epoch: u64, roll: Roll },
    Founders(Roll),
}

#[derive(Clone, Debug, Hash)]
enum Process {
    Joining(u64, RollCall),
    /// `data` names the cluster whose data the process holds, by its founders.
    Active {
        founders: Roll,
        data: Option<Roll>,
    },
}

#[derive(Clone, Debug, Hash)]
struct State {
    processes: Vec<Process>,
    /// Every letter that has been sent, with its sender.
    letters: BTreeSet<(usize, Letter)>,
    restarts: u64,
}

#[derive(Clone, Copy, Debug)]
enum Step {
    /// The letter at this index reaches this voter.
    Deliver(usize, usize),
    Restart(usize),
    /// The first voter, a latecomer, catches up with the second.
    Copy(usize, usize),
}

impl fmt::Display for State {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut processes = self.processes.iter();
        processes.try_for_each(|process| writeln!(f, "    {process:?}"))
    }
}

impl Process {
    /// What the process sends, on its timer or in reply to a greeting.
    fn letter(&self) -> Letter {
        match self {
            Process::Joining(epoch, call) => Letter::Greeting {
                epoch: *epoch,
                roll: call.roll(),
            },
            Process::Active { founders, .. } => Letter::Founders(founders.clone()),
        }
    }

    fn data(&self) -> Option<&Roll> {
        match self {
            Process::Joining(..) => None,
            Process::Active { data, .. } => data.as_ref(),
        }
    }

    fn is_joining(&self) -> bool {
        matches!(self, Process::Joining(..))
    }
}

impl State {
    fn set(&mut self, voter: usize, process: Process) {
        self.letters.insert((voter, process.letter()));
        self.processes[voter] = process;
    }

    fn start(&mut self, voter: usize) {
        let call = RollCall::new(voter, self.processes.len(), self.restarts);
        self.set(voter, Process::Joining(self.restarts, call));
    }

    fn deliver(&mut self, from: usize, letter: &Letter, to: usize) {
        let Process::Joining(own_epoch, mut call) = self.processes[to].clone() else {
            return;
        };
        match letter {
            Letter::Greeting { epoch, roll } => call.handle_greeting(from, *epoch, roll),
            Letter::Founders(founders) => call.handle_founders(founders),
        }

        // The greeting with the complete roll is sent even if the roll call ends with it.
        let standing = call.standing();
        self.set(to, Process::Joining(own_epoch, call));
        let data = match standing {
            None => return,
            Some(Standing::Founder(roll)) => Some(roll),
            Some(Standing::Latecomer) => None,
        };
        let founders = data.clone().unwrap_or_default();
        self.set(to, Process::Active { founders, data });
    }

    /// All pairs of different voters.
    fn pairs(&self) -> impl Iterator<Item = (usize, usize)> + use<> {
        let voters = self.processes.len();
        let pairs = (0..voters).flat_map(move |a| (0..voters).map(move |b| (a, b)));
        pairs.filter(|(a, b)| a != b)
    }
}

impl Model for Bounds {
    type State = State;
    type Step = Step;

    const MAX_ROUNDS: usize = 4;

    fn fingerprint(&self, state: &State) -> u128 {
        fingerprint(state)
    }

    fn steps(&self, state: &State) -> Vec<Step> {
        let mut steps = Vec::new();
        for (to, process) in state.processes.iter().enumerate() {
            for (index, (from, _)) in state.letters.iter().enumerate() {
                steps.extend(
                    (*from != to && process.is_joining()).then_some(Step::Deliver(index, to)),
                );
            }
            steps.extend((state.restarts < self.restarts).then_some(Step::Restart(to)));
        }

        let may_copy = |&(to, from): &(usize, usize)| {
            matches!(state.processes[to], Process::Active { data: None, .. })
                && state.processes[from].data().is_some()
        };
        let copies = state.pairs().filter(may_copy);
        steps.extend(copies.map(|(to, from)| Step::Copy(to, from)));
        steps
    }

    fn after(&self, state: &State, step: Step) -> Result<Option<State>, Violation> {
        let mut next = state.clone();
        match step {
            Step::Deliver(index, to) => {
                let (from, letter) = state.letters.iter().nth(index).unwrap();
                next.deliver(*from, letter, to);
            }
            Step::Restart(voter) => {
                next.restarts += 1;
                next.start(voter);
            }
            Step::Copy(to, from) => {
                let data = state.processes[from].data().cloned();
                let founders = Roll::new();
                next.set(to, Process::Active { founders, data });
            }
        }
        Ok(Some(next))
    }

    fn check(&self, state: &State) -> Result<(), Violation> {
        let clusters: BTreeSet<&Roll> = state.processes.iter().filter_map(Process::data).collect();
        if clusters.len() > 1 {
            return Err(format!("running voters hold the data of {clusters:?}"));
        }

        let is_latecomer = |process: &Process| !process.is_joining() && process.data().is_none();
        if state.restarts == 0 && state.processes.iter().any(is_latecomer) {
            return Err("a voter is a latecomer, although none has restarted".into());
        }
        Ok(())
    }

    fn fingerprint_for_rounds(&self, state: &State) -> u128 {
        fingerprint(&state.processes)
    }

    fn after_round(&self, state: &State) -> Result<Option<State>, Violation> {
        if !state.processes.iter().any(Process::is_joining) {
            return Ok(None);
        }

        let mut next = state.clone();
        for (from, to) in state.pairs() {
            next.deliver(from, &state.processes[from].letter(), to);
        }
        Ok(Some(next))
    }
}

fn check(voters: usize, restarts: u64) {
    let placeholder = Process::Joining(0, RollCall::new(0, voters, 0));
    let mut initial = State {
        processes: vec![placeholder; voters],
        letters: BTreeSet::new(),
        restarts: 0,
    };
    (0..voters).for_each(|voter| initial.start(voter));
    check_all_states(&Bounds { restarts }, initial);
}

#[test]
fn no_cluster_is_founded_beside_a_running_one() {
    check(2, 3);
    check(3, 0);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn roll_call_of_three_survives_any_restarts_and_late_letters() {
    check(3, full_or_reduced(2, 1));
}
