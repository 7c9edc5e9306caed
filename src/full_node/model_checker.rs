//! A model checker for tests. It explores every state reachable within given bounds, breadth first
//! and without sampling, and checks two properties:
//!
//! - Safety: no state or step violates an invariant or panics.
//! - Convergence: from every state, the system reaches a final state if no further faults occur.
//!
//! States with the same [fingerprint] are considered equal. A failed check comes with the shortest
//! path to the offending state.

use std::collections::hash_map::Entry;
use std::collections::{HashMap, HashSet};
use std::fmt::{Debug, Display};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::panic::{AssertUnwindSafe, catch_unwind};

/// How many fault-free rounds to print after the path to a violation.
const SHOWN_ROUNDS: usize = 12;

/// A description of what went wrong.
pub type Violation = String;

/// The system under test, and the bounds of the search.
pub trait Model: Debug + Sync {
    type State: Clone + Display + Send + Sync;
    type Step: Copy + Debug;

    /// A state that needs more rounds than this to converge counts as a livelock.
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

    /// Checks a state's invariants.
    fn check(&self, _state: &Self::State) -> Result<(), Violation> {
        Ok(())
    }

    /// A fingerprint covering only the state that affects later rounds.
    fn fingerprint_for_rounds(&self, state: &Self::State) -> u128 {
        self.fingerprint(state)
    }

    /// The state after one fault-free round. If `state` is final, checks it and returns `None`.
    fn after_round(&self, state: &Self::State) -> Result<Option<Self::State>, Violation>;
}

/// 128 bits of a value's hash. The chance of a collision among a million values is about 1 in 10^27.
pub fn fingerprint(value: &impl Hash) -> u128 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    let high = hasher.finish();

    // SipHash has 256 bits of state, so one more byte yields 64 independent ones.
    hasher.write_u8(1);
    u128::from(high) << 64 | u128::from(hasher.finish())
}

#[derive(Default)]
struct Visited {
    /// Maps each state to the one it was first reached from.
    predecessors: HashMap<u128, u128>,
    /// States known to converge, cached so that each path is followed only once.
    converging: HashSet<u128>,
}

/// A state that one step has led to.
struct Successor<S> {
    state: S,
    /// The state's fingerprint.
    id: u128,
    /// The fingerprint of the state before the step.
    predecessor: u128,
}

/// One worker's results for its share of the frontier.
struct Findings<S> {
    /// The states that no earlier depth has reached.
    next: Vec<Successor<S>>,
    converging: HashSet<u128>,
    /// The first violation and the state that led to it.
    failure: Option<(u128, Violation)>,
}

impl<S> Findings<S> {
    /// Records a violation in the state with fingerprint `id`, unless there is an earlier one.
    fn fail(&mut self, id: u128, violation: Violation) {
        self.failure.get_or_insert((id, violation));
    }
}

/// A failed check, and the shortest path to it.
pub struct Counterexample<M: Model> {
    pub violation: Violation,
    /// Each step from the initial state, with the state that it leads to.
    pub path: Vec<(M::Step, M::State)>,
}

/// Visits every reachable state, and returns how many there are.
///
/// # Panics
///
/// If a check fails.
pub fn check_all_states<M: Model>(model: &M, initial: M::State) -> usize {
    let states = search(model, &initial).unwrap_or_else(|Counterexample { violation, path }| {
        let path = describe_path(model, initial, path);
        panic!("{violation}\n{model:?}\n{path}")
    });
    println!("{states} states: {model:?}");
    states
}

/// Like [`check_all_states`], but prints nothing, and returns a failed check as an error.
pub fn search<M: Model>(model: &M, initial: &M::State) -> Result<usize, Counterexample<M>> {
    let mut visited = Visited::default();
    let id = model.fingerprint(initial);
    visited.predecessors.insert(id, id);
    let workers = std::thread::available_parallelism().map_or(1, usize::from);

    // The search is breadth-first, so the first path to a state is a shortest one. The frontier
    // holds the states at the current depth.
    let mut frontier = vec![(id, initial.clone())];
    while !frontier.is_empty() {
        let findings = visited.visit_in_parallel(model, &frontier, workers);
        frontier.clear();
        for part in findings {
            if let Some((state, violation)) = part.failure {
                let path = visited.replay_path(model, initial, state);
                return Err(Counterexample { violation, path });
            }
            visited.converging.extend(part.converging);

            // Several steps may have led to the same new state. Only the first counts.
            for next in part.next {
                if let Entry::Vacant(entry) = visited.predecessors.entry(next.id) {
                    entry.insert(next.predecessor);
                    frontier.push((next.id, next.state));
                }
            }
        }
    }

    Ok(visited.predecessors.len())
}

impl Visited {
    /// Divides `frontier` among up to `workers` threads, and returns their findings in order.
    fn visit_in_parallel<M: Model>(
        &self,
        model: &M,
        frontier: &[(u128, M::State)],
        workers: usize,
    ) -> Vec<Findings<M::State>> {
        std::thread::scope(|scope| {
            let threads: Vec<_> = frontier
                .chunks(frontier.len().div_ceil(workers))
                .map(|part| scope.spawn(|| self.visit(model, part)))
                .collect();
            threads
                .into_iter()
                .map(|thread| thread.join().unwrap())
                .collect()
        })
    }

    /// Checks `states` and expands them.
    fn visit<M: Model>(&self, model: &M, states: &[(u128, M::State)]) -> Findings<M::State> {
        let mut findings = Findings {
            next: Vec::new(),
            converging: HashSet::new(),
            failure: None,
        };

        for (id, state) in states {
            if let Err(violation) = catch(|| model.check(state)) {
                findings.fail(*id, violation);
            }

            let convergence =
                catch(|| self.check_convergence(model, state, &mut findings.converging));
            if let Err(violation) = convergence {
                findings.fail(*id, format!("without further faults, {violation}"));
            }

            self.expand(model, *id, state, &mut findings);
        }
        findings
    }

    /// Takes every possible step from `state`, whose fingerprint is `id`, and notes the new states.
    fn expand<M: Model>(
        &self,
        model: &M,
        id: u128,
        state: &M::State,
        findings: &mut Findings<M::State>,
    ) {
        for step in model.steps(state) {
            match catch(|| model.after(state, step)) {
                Err(violation) => findings.fail(id, format!("{violation}, after {step:?}")),
                // The step leaves the bounds of the search.
                Ok(None) => {}
                Ok(Some(next)) => {
                    let next_id = model.fingerprint(&next);
                    if !self.predecessors.contains_key(&next_id) {
                        findings.next.push(Successor {
                            state: next,
                            id: next_id,
                            predecessor: id,
                        });
                    }
                }
            }
        }
    }

    /// Checks that a state converges if no more faults occur. Adds the states along the way to
    /// `converging`.
    fn check_convergence<M: Model>(
        &self,
        model: &M,
        state: &M::State,
        converging: &mut HashSet<u128>,
    ) -> Result<(), Violation> {
        // Run fault-free rounds until the state is final, or already known to converge.
        let mut path = Vec::new();
        let mut last = None;
        loop {
            let state = last.as_ref().unwrap_or(state);
            let id = model.fingerprint_for_rounds(state);
            if self.converging.contains(&id) || converging.contains(&id) {
                break;
            }

            path.push(id);
            last = model.after_round(state)?;
            if last.is_none() {
                break;
            }
            if path.len() > M::MAX_ROUNDS {
                return Err("it never settles, so there is no final state".to_owned());
            }
        }

        converging.extend(path);
        Ok(())
    }

    /// The fingerprints on the shortest path to `id`, without the initial state.
    fn path_to(&self, mut id: u128) -> Vec<u128> {
        let mut path = Vec::new();
        // The initial state is its own predecessor.
        while let Some(&before) = self.predecessors.get(&id)
            && before != id
        {
            path.push(id);
            id = before;
        }
        path.reverse();
        path
    }

    /// The steps and states on the shortest path to the state with this fingerprint.
    fn replay_path<M: Model>(
        &self,
        model: &M,
        initial: &M::State,
        id: u128,
    ) -> Vec<(M::Step, M::State)> {
        // Only fingerprints were stored, so find each step again by trying them all.
        let mut path = Vec::new();
        for id in self.path_to(id) {
            let state = path.last().map_or(initial, |(_, state)| state);
            let found = model
                .steps(state)
                .into_iter()
                .filter_map(|step| Some((step, model.after(state, step).ok()??)))
                .find(|(_, next)| model.fingerprint(next) == id)
                .expect("the model should be deterministic, so that a path can be replayed");
            path.push(found);
        }
        path
    }
}

/// Describes a path from `state`, and the fault-free rounds that follow.
fn describe_path<M: Model>(
    model: &M,
    mut state: M::State,
    path: Vec<(M::Step, M::State)>,
) -> String {
    let mut text = format!("{state}\n");
    for (step, next) in path {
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

/// Turns a panic into a violation, so that the path to it is printed.
fn catch<T>(act: impl FnOnce() -> Result<T, Violation>) -> Result<T, Violation> {
    catch_unwind(AssertUnwindSafe(act)).unwrap_or_else(|_| Err("a panic".to_owned()))
}

/// A number from 1 to 9. A step adds 1 or jumps to 3. A round doubles the number.
#[derive(Debug)]
struct Numbers {
    forbidden: u8,
    /// Numbers at or above this are final.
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
fn panics_are_reported_with_the_shortest_path() {
    check_numbers(5, 9);
}

#[test]
#[should_panic(expected = "no final state")]
fn livelock_is_a_violation() {
    check_numbers(0, u8::MAX);
}
