//! A model checker for tests. It explores every state reachable within given bounds, breadth first
//! and without sampling, and checks two properties:
//!
//! - Safety: no state or step violates an invariant or panics.
//! - Convergence: from every state, the system reaches a final state if no further faults occur.
//!
//! States with the same [fingerprint] are considered equal. A failed check panics with the shortest
//! path to the offending state.

use std::collections::hash_map::Entry;
use std::collections::{HashMap, HashSet};
use std::fmt::{Debug, Display};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::panic::{AssertUnwindSafe, catch_unwind};

/// The number of rounds without faults that are shown after the path to a violation.
const SHOWN_ROUNDS: usize = 12;

/// What is wrong, in words.
pub type Violation = String;

/// A system with its bounds.
pub trait Model: Debug + Sync {
    type State: Clone + Display + Send + Sync;
    type Step: Copy + Debug;

    /// The maximum number of rounds from a state to the final one. More would be an endless loop.
    const MAX_ROUNDS: usize;

    /// The [fingerprint] of a state.
    fn fingerprint(&self, state: &Self::State) -> u128;

    /// All possible next steps.
    fn steps(&self, state: &Self::State) -> Vec<Self::Step>;

    /// The state after a step; `None` if it is beyond the bounds.
    fn after(
        &self,
        state: &Self::State,
        step: Self::Step,
    ) -> Result<Option<Self::State>, Violation>;

    /// Checks the invariants of a state.
    fn check(&self, _state: &Self::State) -> Result<(), Violation> {
        Ok(())
    }

    /// The fingerprint of what decides the rounds after a state.
    fn fingerprint_for_rounds(&self, state: &Self::State) -> u128 {
        self.fingerprint(state)
    }

    /// The state after one round without faults. If the state is final, it is checked, and the
    /// result is `None`.
    fn after_round(&self, state: &Self::State) -> Result<Option<Self::State>, Violation>;
}

/// A fingerprint: 128 bits from two independent hashes. The probability that two of a million
/// values have the same one is about 1 in 10^27.
pub fn fingerprint(value: &impl Hash) -> u128 {
    let hash = |salt: u64| {
        let mut hasher = DefaultHasher::new();
        (salt, value).hash(&mut hasher);
        u128::from(hasher.finish())
    };
    hash(1) << 64 | hash(2)
}

/// The states that were visited.
#[derive(Default)]
struct Visited {
    /// Each state, with the one from which it was reached first.
    predecessors: HashMap<u128, u128>,
    /// The states that are known to converge, so that each path is followed only once.
    converging: HashSet<u128>,
}

/// The results for some states of the same depth.
struct Findings<S> {
    /// New states, each with its fingerprint and that of the state before.
    next: Vec<(u128, u128, S)>,
    converging: HashSet<u128>,
    steps: u64,
    /// The first violation, with the state before it.
    failure: Option<(u128, Violation)>,
}

/// Visits all states that can be reached from the initial one. Returns their number.
///
/// # Panics
///
/// If a check fails.
pub fn check_all_states<M: Model>(model: &M, initial: M::State) -> usize {
    let mut visited = Visited::default();
    let print = model.fingerprint(&initial);
    visited.predecessors.insert(print, print);
    let workers = std::thread::available_parallelism().map_or(1, usize::from);
    let mut frontier = vec![(print, initial.clone())];
    let (mut steps, mut depth) = (0, 0);
    while !frontier.is_empty() {
        // Each processor visits a part of the frontier.
        let parts = frontier.chunks(frontier.len().div_ceil(workers));
        let findings: Vec<_> = std::thread::scope(|scope| {
            let threads = parts.map(|part| scope.spawn(|| visited.visit(model, part)));
            let threads: Vec<_> = threads.collect();
            let findings = threads.into_iter().map(|thread| thread.join());
            findings.map(|part| part.expect("no panic")).collect()
        });
        frontier.clear();
        for part in findings {
            if let Some((state, violation)) = part.failure {
                let path = visited.describe_path(model, initial, state);
                panic!("{violation}\n{model:?}\n{path}");
            }
            steps += part.steps;
            visited.converging.extend(part.converging);
            for (print, from, next) in part.next {
                if let Entry::Vacant(entry) = visited.predecessors.entry(print) {
                    entry.insert(from);
                    frontier.push((print, next));
                }
            }
        }
        depth += 1;
    }
    let states = visited.predecessors.len();
    println!("{states} states up to {depth} steps deep, {steps} steps between them: {model:?}");
    states
}

impl Visited {
    /// Checks some states, and takes all steps from them.
    fn visit<M: Model>(&self, model: &M, states: &[(u128, M::State)]) -> Findings<M::State> {
        let mut findings = Findings {
            next: Vec::new(),
            converging: HashSet::new(),
            steps: 0,
            failure: None,
        };
        for (print, state) in states {
            let mut fail = |violation| {
                findings.failure.get_or_insert((*print, violation));
            };
            catch(|| model.check(state)).unwrap_or_else(&mut fail);
            let converges = || self.check_convergence(model, state, &mut findings.converging);
            catch(converges)
                .unwrap_or_else(|violation| fail(format!("without further faults, {violation}")));
            for step in model.steps(state) {
                match catch(|| model.after(state, step)) {
                    Err(violation) => fail(format!("{violation}, after {step:?}")),
                    Ok(None) => {}
                    Ok(Some(next)) => {
                        findings.steps += 1;
                        let to = model.fingerprint(&next);
                        if !self.predecessors.contains_key(&to) {
                            findings.next.push((to, *print, next));
                        }
                    }
                }
            }
        }
        findings
    }

    /// Checks that a state leads to a final one without further faults. Adds the states on the way
    /// to `converging`.
    fn check_convergence<M: Model>(
        &self,
        model: &M,
        state: &M::State,
        converging: &mut HashSet<u128>,
    ) -> Result<(), Violation> {
        let mut path = Vec::new();
        let mut last = None;
        loop {
            let state = last.as_ref().unwrap_or(state);
            let print = model.fingerprint_for_rounds(state);
            if self.converging.contains(&print) || converging.contains(&print) {
                break;
            }
            path.push(print);
            last = model.after_round(state)?;
            if last.is_none() {
                break;
            }
            if path.len() > M::MAX_ROUNDS {
                return Err("there is no final state".to_owned());
            }
        }
        converging.extend(path);
        Ok(())
    }

    /// Describes the shortest path from the initial state to the one with this fingerprint, and the
    /// next rounds without faults.
    fn describe_path<M: Model>(&self, model: &M, initial: M::State, print: u128) -> String {
        let mut path = vec![print];
        while let Some(before) = self.predecessors.get(&path[path.len() - 1])
            && *before != path[path.len() - 1]
        {
            path.push(*before);
        }
        let mut state = initial;
        let mut text = format!("{state}\n");
        for print in path.iter().rev().skip(1) {
            let steps = model.steps(&state).into_iter();
            let mut next = steps.filter_map(|step| Some((step, model.after(&state, step).ok()??)));
            let next = next.find(|(_, next)| model.fingerprint(next) == *print);
            let (step, next) = next.expect("each state was reached from the one before");
            text += &format!("{step:?}\n{next}\n");
            state = next;
        }
        text += "from here on without faults\n";
        for _ in 0..SHOWN_ROUNDS {
            let Ok(Some(next)) = catch(|| model.after_round(&state)) else {
                break;
            };
            text += &format!("{next}\n");
            state = next;
        }
        text
    }
}

/// Turns a panic into a violation, so that the path to it is printed.
fn catch<T>(act: impl FnOnce() -> Result<T, Violation>) -> Result<T, Violation> {
    catch_unwind(AssertUnwindSafe(act)).unwrap_or_else(|_| Err("a panic".to_owned()))
}

/// A number from 1 to 9. A step adds 1, or leads to 3. A round doubles the number.
#[derive(Debug)]
struct Numbers {
    forbidden: u8,
    /// The first number without a next round.
    end: u8,
}

impl Model for Numbers {
    type State = u8;
    type Step = u8;

    const MAX_ROUNDS: usize = 20;

    fn fingerprint(&self, state: &u8) -> u128 {
        fingerprint(state)
    }

    fn steps(&self, state: &u8) -> Vec<u8> {
        vec![state + 1, 3]
    }

    fn after(&self, _: &u8, step: u8) -> Result<Option<u8>, Violation> {
        assert_ne!(step, self.forbidden);
        Ok((step < 10).then_some(step))
    }

    fn after_round(&self, state: &u8) -> Result<Option<u8>, Violation> {
        Ok((*state < self.end).then_some(state.saturating_mul(2).min(200)))
    }
}

fn check_numbers(forbidden: u8, end: u8) -> usize {
    check_all_states(&Numbers { forbidden, end }, 1)
}

#[test]
fn each_state_is_visited_once() {
    assert_eq!(check_numbers(0, 9), 9);
}

#[test]
#[should_panic(expected = "a panic, after 5\nNumbers { forbidden: 5, end: 9 }\n1\n3\n3\n4\n4\n")]
fn a_panic_is_shown_with_the_shortest_path_to_it() {
    check_numbers(5, 9);
}

#[test]
#[should_panic(expected = "no final state")]
fn an_endless_loop_without_faults_is_a_violation() {
    check_numbers(0, u8::MAX);
}
